"""A cluster of 0.2.0, with many logs and a reader, is upgraded by hand-overs while all its mounts are in use. One
member goes back the same way, and leads. Work queues need the last upgrade.

    hand_over.py build/cmd/clogd
"""

import errno
import os
import subprocess

import versions
from versions import NEW, OLD, UpgradeTest, read, until

LINES = b"".join(b"%d\n" % i for i in range(1, 1001))


class HandOver(UpgradeTest):
    limit_s = 150

    def change(self, member, version, writers):
        self.hand_over(member, version)
        self.assertEqual(b"clog_scrubbed_bytes_total" in read(member.path("status/metrics")), version == NEW)
        self.wait_for_more(writers, 10)

    def test_open_files_writers_and_a_reader_go_on(self):
        self.shell("mkdir mnt/orders mnt/orders/readers/billing && seq 1000 > mnt/orders/lines &&"
                   "echo bytes=1GB > mnt/orders/retention")
        last = self.members[-1]
        until(lambda: os.path.exists(last.path("orders/records/999")), what="the last member has the log")
        reader = self.enterContext(open(last.path("orders/readers/billing/follow"), "rb", buffering=0))
        lines = self.enterContext(open(last.path("orders/lines"), "ab", buffering=0))
        lines.write(b"10")
        writers, got = self.writers(self.members), b""
        self.wait_for_more(writers, 10)
        steps = [(one, NEW) for one in reversed(self.members)] + [(last, OLD)]
        for member, version in steps:
            got += reader.read(3)
            self.change(member, version, writers)
        self.let_lead(last)
        self.wait_for_more(writers, 10)
        self.change(last, NEW, writers)
        lines.write(b"01\n")
        while not got.endswith(b"1001\n"):
            got += reader.read(1 << 16)
        self.assertEqual(got, LINES + b"1001\n")
        self.assert_written(writers)
        for member in self.members:
            self.assertEqual(read(member.path("orders/stream")), LINES + b"1001\n")
            self.assertEqual(read(member.path("orders/retention")), read(self.member.path("orders/retention")))
            self.assertNotIn("event=probation", member.told())

    def test_a_process_from_before_the_upgrade_keeps_the_inode_number_of_stream(self):
        self.shell("seq 1000 > mnt/log/lines; echo 10 > mnt/log/first")
        path = self.member.path("log/stream")
        files = [self.enterContext(open(path, "rb", buffering=0))]
        before = os.stat(path).st_ino
        self.member.put(NEW)
        self.member.hand_over()
        self.shell("echo 20 > mnt/log/first")
        self.assertEqual({os.stat(path).st_ino, os.fstat(files[0].fileno()).st_ino}, {before})
        until(lambda: int(self.shell("stat -c %i mnt/log/stream")) != before, what="a new process sees the trim")
        files += [self.enterContext(open(path, "rb", buffering=0)) for _ in range(2)]
        self.member.put(OLD)
        self.member.hand_over()
        self.assert_told(self.member, "event=mount_continued", 2)
        self.assertEqual([os.pread(file.fileno(), 3, 30) for file in files], [b"21\n", b"31\n", b"31\n"])

    def test_work_queues_wait_for_the_last_upgrade_and_end_the_way_back(self):
        self.shell("mkdir mnt/jobs mnt/jobs/readers/resize && seq 3 > mnt/jobs/lines")
        writers, last = self.writers(self.members), self.members[-1]
        delivery = self.member.path("jobs/readers/resize/delivery")

        def set_delivery():
            with open(delivery, "wb", buffering=0) as file:
                file.write(b"in_flight=2\n")

        for member in self.members[:-1]:
            self.change(member, NEW, writers)
        with self.assertRaises(OSError) as refusal:
            set_delivery()
        self.assertEqual(refusal.exception.errno, errno.EPROTONOSUPPORT)
        self.assertEqual(read(self.member.path("jobs/readers/resize/holders")).count(b"\n"), 0)
        self.change(last, NEW, writers)
        set_delivery()
        with open(last.path("jobs/readers/resize/take"), "r+b", buffering=0) as take:
            self.assertEqual(take.read(), b"1\n")
            take.write(b"ok\n")
        self.assert_written(writers)
        last.stop()
        last.put(OLD)
        old = subprocess.run(last.command(), capture_output=True, timeout=60, check=False)
        self.assertNotEqual(old.returncode, 0, old.stderr)
        self.assertIn(b"written in a newer format", old.stderr)
        last.put(NEW)
        last.start()
        until(lambda: read(last.path("jobs/readers/resize/offset")) == b"1\n", what="the place has survived")


if __name__ == "__main__":
    versions.main("0.2.0")
