"""A cluster of 0.3.0 with a work queue is upgraded. Plain queues and changes of single settings leave the way back
open. Retries, delays, pauses and skips need the last upgrade, and end it.

    level_4.py build/cmd/clogd
"""

import errno
import os

import versions
from versions import NEW, OLD, Installed, UpgradeTest, program, read, until

QUEUE = "jobs/readers/r/"
OLD_MEMBER = ("member 'n3' runs an old version of clog that does not support retry and delay settings, "
              "pausing readers or skipping records; upgrade it")


class Serving(Installed):
    def __init__(self, name, *options):
        super().__init__(name, *options)
        self.grpc = options[options.index("--peer") + 1].split(":")[0] + ":8400" if options else None

    def command(self):
        return [*super().command(), "--grpc", self.grpc]


class Level4(UpgradeTest):
    certificates = False
    limit_s = 150
    member_class = Serving

    def clog(self, version, member, *words, **options):
        return self.run_program([program(version), "--server", member.grpc, "--log", "jobs", *words], **options)

    def add(self, member, name, text):
        file = os.open(member.path(name), os.O_WRONLY | os.O_APPEND)
        try:
            os.write(file, text + b"\n")
        finally:
            os.close(file)

    def assert_all_show(self, name, text):
        until(lambda: all(read(one.path(name)) == text + b"\n" for one in self.members), what=f"{name} is {text}")

    def assert_plain_queue_works(self):
        """A job fails at one member, and succeeds at the next."""
        for first, second in zip(self.members, self.members[1:] + self.members[:1]):
            self.add(first, "jobs/append", first.name.encode())
            for member, attempt in (first, b"1"), (second, b"2"):
                with open(member.path(QUEUE + "take"), "r+b", buffering=0) as take:
                    self.assertEqual(take.read(), first.name.encode() + b"\n")
                    self.assertEqual(os.getxattr(take.fileno(), "user.clog.attempt"), attempt)
                    if member is second:
                        take.write(b"ok\n")

    def assert_single_settings_change(self, number):
        """Whoever leads, as long as the member that is asked is new."""
        self.add(self.members[1], QUEUE + "delivery", b"timeout=%dh" % number)
        self.assert_all_show(QUEUE + "delivery", b"in_flight=2 timeout=%dh" % number)
        self.add(self.members[1], "jobs/retention", b"age=%dd" % number)
        self.assert_all_show("jobs/retention", b"bytes=1GiB age=%dd" % number)

    def assert_new_features_are_refused(self):
        new, told = self.members[1], self.members[1].told().count(OLD_MEMBER)
        self.add(new, "jobs/append", b"waits")
        waiting = read(new.path(QUEUE + "offset")).strip()
        for name, text in ("delivery", b"retry=1s"), ("delivery", b"delay=1s"), ("paused", b"1"), ("skip", waiting):
            with self.assertRaises(OSError) as refusal:
                self.add(new, QUEUE + name, text)
            self.assertEqual(refusal.exception.errno, errno.EPROTONOSUPPORT)
        self.assert_told(new, OLD_MEMBER, told + 4)
        # Through a new member, and straight at the old one, which would ignore unknown fields.
        for words in ("delivery", "r", "in_flight=2", "retry=1s"), ("pause", "r"), ("skip", "r", waiting.decode()):
            for member in new, self.members[2]:
                self.clog(NEW, member, "reader", *words, status=1)
                self.assertRegex(self.complaint, "runs an old version of clog that .*; upgrade it")
        for words in "retain --compact yes", "key get k", "key list", "key put k v --if-absent":
            self.clog(NEW, self.members[2], *words.split(), status=1)
            self.assertRegex(self.complaint, "runs an old version of clog that .*; upgrade it|is not compacted")
        for name, text in ("status/compression", b"zstd"), ("jobs/retention", b"cap=1GiB"):
            with self.assertRaises(OSError) as refusal:
                self.add(new, name, text)
            self.assertEqual(refusal.exception.errno, errno.EPROTONOSUPPORT)
        for words in "compression zstd", "--log jobs retain --cap 1GiB", "--log jobs retain --age 9d --cap 1GiB":
            for member in new, self.members[2]:
                self.run_program([program(NEW), "--server", member.grpc, *words.split()], status=1)
                self.assertRegex(self.complaint, "runs an old version of clog that .*; upgrade it")
        self.clog(NEW, new, "reader", "move", "r", "end")
        self.assertEqual(read(new.path("status/level")), b"3\n")

    def assert_is_newer(self, *words):
        self.run_program(words, status=1)
        self.assertRegex(self.complaint, "written (in|by) a newer")

    def assert_old_programs_lose_nothing(self):
        folder = self.member.folder
        self.clog(OLD, self.member, "backup", "-", status=1)
        self.assertIn("too old to back up a reader that is paused or has a 'retry' or 'delay' setting", self.complaint)
        self.clog(NEW, self.member, "backup", folder + "/jobs")
        self.assert_is_newer(program(OLD), "verify", folder + "/jobs")
        self.assert_is_newer(program(OLD), "restore", folder + "/jobs", folder + "/never", "--name", "n1")
        self.run_program([program(NEW), "restore", folder + "/jobs", folder + "/restored", "--name", "n1"])
        self.assert_is_newer(program(OLD, "clogd"), "--data", folder + "/restored", "--mount", folder + "/unused")

        self.clog(OLD, self.member, "reader", "delivery", "r", "in_flight=3")
        until(lambda: any("lifted=timeout,retry " in one.told() for one in self.members), what="the event tells")
        self.clog(NEW, self.member, "backup", folder + "/jobs")
        self.run_program([program(OLD), "restore", folder + "/jobs", folder + "/plain", "--name", "n1"])

    def test_only_the_first_retry_ends_the_way_back(self):
        self.shell("cd mnt && mkdir jobs jobs/readers/r && echo bytes=1GiB > jobs/retention && "
                   "echo in_flight=2 > jobs/readers/r/delivery")
        last = self.members[2]
        for member in self.members[:2]:
            self.hand_over(member, NEW)
        for number, leader in enumerate((last, self.member), 1):
            self.let_lead(leader)
            self.assert_single_settings_change(number)
            self.assert_new_features_are_refused()
            self.assert_plain_queue_works()

        self.hand_over(last, NEW)
        self.assert_plain_queue_works()
        self.add(last, QUEUE + "delivery", b"retry=none delay=none")
        self.add(last, QUEUE + "paused", b"0")
        for version in OLD, NEW:
            self.restart(self.member, version)
            self.assert_plain_queue_works()

        self.add(last, QUEUE + "delivery", b"retry=1ms")
        self.assert_all_show("status/level", b"4")
        self.assert_old_programs_lose_nothing()
        self.assertEqual(last.stop(), 0)
        before = self.shell(f"cksum {last.data}/log/0*")
        last.put(OLD)
        self.assert_is_newer(*last.command())
        self.assert_is_newer(program(OLD), "verify", last.data)
        self.assertEqual(self.shell(f"cksum {last.data}/log/0*"), before)
        last.put(NEW)
        last.launch()
        self.wait_for_voters(3)
        self.assert_plain_queue_works()


if __name__ == "__main__":
    versions.main("0.3.0")
