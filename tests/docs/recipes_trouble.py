"""The commands of docs/operate/trouble.md work on a member that is in trouble."""

import os
import signal

import machines
from machines import member, until


class Trouble(machines.MachinesTest):
    page = "docs/operate/trouble.md"

    def test_the_commands_work_when_the_member_does_not(self):
        self.found_cluster()
        self.wait_for_health()
        self.n1 = self.machines["n1"]
        self.abort_a_hung_mount()
        self.report_without_a_leader()

    def report_without_a_leader(self):
        token = self.n1.shell("clog token create ci --grant read").strip()
        self.n1.shell("echo confidential >> /mnt/clog/append")
        self.n1.shell("echo maybe > /mnt/clog/log/compact", status=1)
        for name in ("n2", "n3"):
            self.machines[name].cut_power()
        self.n1.wait_for_health("the cluster has no leader")
        said, = self.follow("Trouble")
        self.assertRegex(said, r"(?s)no leader.*invalid value 'maybe'.*event=peer_unreachable")
        self.follow("Reporting a bug")
        report = self.n1.shell("cat report.txt")
        self.assertRegex(report, r"(?s)## status\n.*## member n1\n.*/var/lib/clog.*n2:7400")
        for secret in (token, "confidential", "PRIVATE KEY"):
            self.assertNotIn(secret, report)

    def abort_a_hung_mount(self):
        self.n1.shell("mountpoint -q /sys/fs/fuse/connections || mount -t fusectl none /sys/fs/fuse/connections")
        minor = os.minor(os.stat(self.n1.path("/mnt/clog")).st_dev)
        pid = int(member.read(self.n1.folder + "/units/clogd/pids").split()[1])
        os.kill(pid, signal.SIGSTOP)
        until(lambda: b") T " in member.read(f"/proc/{pid}/stat"), 60, "clogd has stopped")
        self.n1.shell("touch ended; { cat /mnt/clog/status/health || echo failed > ended; } &")
        until(lambda: int(self.n1.shell(f"cat /sys/fs/fuse/connections/{minor}/waiting")) > 0, 60, "a call waits")
        self.follow("Mounts")
        until(lambda: self.n1.shell("cat ended") == "failed\n", 60, "the call has failed")
        os.kill(pid, signal.SIGCONT)
        self.n1.shell("systemctl restart clogd")
        self.wait_for_health()


if __name__ == "__main__":
    machines.main()
