"""docs/operate/backup.md leads from an hourly backup to a restored cluster."""

import shutil

import machines
from machines import until


class Cluster(machines.MachinesTest):
    page = "docs/operate/backup.md"

    def test_the_hourly_backup_restores_three_members_or_one_log(self):
        admin, first = self.machines["admin"], self.machines["n1"]
        self.found_cluster()
        admin.shell("mkdir -p /mnt/backup /etc/cron.d; clog token create ci --grant consume --out ci.token")
        self.follow("Every hour")
        job = admin.shell("cat /etc/cron.d/clog-backup").split(" root ")[1]
        admin.shell("echo later | clog append; clog reader create billing")
        self.assertEqual(admin.shell(job), "", "cron has nothing to mail")
        self.assertIn("2 records", self.follow("As a stream")[0])
        admin.shell("gunzip < clog.gz | head -c -1 | clog verify -", status=1)
        admin.shell("echo lost | clog append; clog token revoke ci")
        shutil.copytree(admin.path("/mnt/backup"), first.path("/mnt/backup"))

        self.follow("Restoring")
        until(lambda: self.voters() == 3, 60, "three members vote")
        self.wait_for_health()
        self.assertEqual(admin.shell("echo new | clog append"), "2\n")
        for name in ("n1", "n2", "n3"):
            self.assertEqual(self.machines[name].shell("cat /mnt/clog/log/stream; ls /mnt/clog/log/readers"),
                             "hello\nlater\nnew\nbilling\n")
        self.assertEqual(admin.shell("clog --token-file ci.token read 0"), "hello\n")
        self.assertIn("3 records", admin.shell(job + "clog verify /mnt/backup/clog"))

        admin.shell("clog log create orders; seq 3 | clog append --log orders --lines --key k")
        admin.shell("clog trim orders 1; clog backup /mnt/backup/clog; clog retain orders --bytes 1")
        admin.shell("clog backup /mnt/backup/clog; clog log remove orders --force")
        self.follow("One log")
        self.assertEqual(admin.shell("clog read orders-restored 0.."), "2\n3\n")
        self.assertIn('"key_text":"k"', admin.shell("clog read orders-restored 0 --json --text"))


if __name__ == "__main__":
    machines.main()
