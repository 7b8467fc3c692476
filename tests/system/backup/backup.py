"""A backup of three members under load, and what is restored from it."""

import base64
import glob
import json
import os
import signal
import subprocess

import search_path  # noqa: F401
import cluster
from cluster import ClusterTest
from member import main, read
from wait import until

ODD = [b"", b"\0\xff\n\r", b"x" * 1_044_480, "äöü\n".encode()]


class BackupTest(ClusterTest):
    """Clients reach all members."""

    limit_s = 90
    certificates = False

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.{number}:8400", *more)

    def clog(self, *words, status=0, feed=b"", number=1):
        """Runs clog for the member with a number, and gives what it printed."""
        environment = {key: value for key, value in os.environ.items() if not key.startswith("CLOG_")}
        done = subprocess.run([cluster.clog(), *words], input=feed, capture_output=True, timeout=60, check=False,
                              env=environment | {"CLOG_SERVER": f"{self.net}.{number}:8400"})
        self.complaint = done.stderr.decode(errors="replace")
        self.assertEqual(done.returncode, status, f"{words}: {done.stdout[:1000]!r} {self.complaint}")
        return done.stdout

    def load(self):
        """Appends until it is killed."""
        return self.spawn([cluster.clog(), "--server", f"{self.net}.2:8400", "bench", "--seconds", "1h", "--rate",
                           "2000"], stdout=subprocess.DEVNULL)

    def kill_in_the_middle(self, folder):
        """Begins a backup, and kills it once it has written records."""
        child = self.spawn([cluster.clog(), "--server", f"{self.net}.1:8400", "backup", folder],
                           stdout=subprocess.DEVNULL)
        until(lambda: glob.glob(folder + "/log/*.pack"), what="the backup has begun")
        child.send_signal(signal.SIGKILL)
        child.wait(20)

    def found_anew(self, backup):
        """Three new members on what a backup has, with the names and addresses of the old ones."""
        old = list(self.members)
        for member in old:
            self.assertEqual(member.stop(), 0)
        self.members[:] = []
        for number in (1, 2, 3):
            self.add_member(number)
        self.clog("restore", backup, self.members[0].data, "--name", "n1")
        self.members[0].start()
        old[2].launch()
        until(lambda: "belong to different clusters" in old[2].told(), what="an old member is refused, and says why")
        old[2].kill()
        for member in self.members[1:]:
            member.launch()
        self.wait_for_voters(3)


class AllInterfacesTest(BackupTest):
    """Members also serve HTTP and Kafka's protocol."""

    def add_member(self, number, *more):
        host = f"{self.net}.{number}"
        return super().add_member(number, "--http", host + ":7480", "--kafka", host + ":9092", *more)


class Backup(BackupTest):
    """One log."""

    def test_a_backup_under_load_is_restored_as_it_was(self):
        folder = self.member.folder + "/backup"
        old = list(self.members)
        for member in old:
            self.addCleanup(member.close)
        for record in ODD:
            self.clog("append", "--json", feed=json.dumps({"value": base64.b64encode(record).decode()}).encode())
        load = self.load()
        self.clog("acl", "set", "-", feed=b"p, ops, *, *\n")
        self.clog("token", "create", "ci", "--grant", "produce")
        self.kill_in_the_middle(folder)
        self.clog("backup", folder)
        until(lambda: int(read(self.member.path("log/next"))) > 3000, what="there is more")
        with open(self.member.path("log/first"), "wb", buffering=0) as first:
            first.write(b"2")
        with open(self.member.path("log/retention"), "wb", buffering=0) as retention:
            retention.write(b"age=30d")
        self.clog("backup", folder)
        load.kill()
        load.wait(20)
        self.clog("append", feed=b"last\n", number=2)  # it commits after the appends that were under way
        self.assertIn(b"all whole", self.clog("verify", folder))
        self.clog("backup", folder)

        asked = ("read", "2..", "--json"), ("acl", "show"), ("token", "list")
        before = [self.clog(*words) for words in asked]
        self.found_anew(folder)
        self.assertEqual([self.clog(*words, number=3) for words in asked], before)
        self.assertEqual(self.clog("read", "0..1", number=1), ODD[0] + ODD[1])
        self.assertEqual(read(self.members[0].path("log/retention")), b"age=30d\n")
        self.clog("append", feed=b"after\n", number=2)
        self.wait_for_equal_logs()
        self.clog("backup", folder, number=2)  # the same log goes on

        for member in self.members:
            self.assertEqual(member.stop(), 0)
        said = self.clog("verify", folder, *[member.data for member in old[:1] + self.members]).decode()
        self.assertEqual(said.count(", the same\n"), 4, said)
        said = self.clog("verify", old[0].data, self.members[0].data, status=1).decode()
        self.assertIn("belong to different clusters", said)
        self.assertIn(", the same\n", self.clog("verify", "--any-cluster", old[0].data, self.members[0].data).decode())


if __name__ == "__main__":
    main()
