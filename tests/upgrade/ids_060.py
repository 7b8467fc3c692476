"""Append ids in a cluster that comes from 0.6.0: off until an administrator turns them on, and the way back.

    ids_060.py build/cmd/clogd
"""

import os
import shutil

import versions  # before the next ones: it puts tests/system on the path
from http_client import Door
from versions import NEW, OLD, UpgradeTest, program, read, until


class Ids(UpgradeTest):
    certificates = False
    limit_s = 120

    def add_member(self, number, *more):
        host = f"{self.net}.{number}"
        return super().add_member(number, "--grpc", host + ":8400", "--http", host + ":7480", *more)

    def clog(self, *words, number=1, version=NEW, **options):
        return self.run_program([program(version), "--server", f"{self.net}.{number}:8400", *words], quiet=False,
                                **options)

    def post(self, number):
        """Gives the offset, the window, and whether there is a warning."""
        answer = Door(f"{self.net}.{number}:7480").post("/v1/records", b"x\n", Idempotency_Key="a")
        self.assertEqual(answer.status, 201, answer.body)
        return answer.json["offset"], answer.headers.get("clog-id-window"), "clog-warning" in answer.headers

    def logs(self, member):
        return sorted(name for name in os.listdir(member.mount) if os.path.exists(member.path(name, "first")))

    def upgrade_and_turn_on(self):
        for member in self.members:
            self.hand_over(member, NEW)
        self.assertEqual(self.clog("ids", "on"), b"5m\n")
        until(lambda: all(read(member.path("status/ids")) == b"5m\n" for member in self.members))

    def test_an_upgrade_changes_no_result_and_keeps_the_level(self):
        first, second, third = self.members
        self.assertEqual([self.post(1), self.post(1)], [(0, None, False), (1, None, False)])
        self.clog("append", "--id", "a", feed=b"x\n", status=1)
        for member in first, second:
            self.restart(member, NEW)
        self.let_lead(first)
        self.clog("ids", "on", status=1)
        self.assertIn("n3", self.complaint)
        self.restart(third, NEW)
        self.assertEqual([self.post(1), self.post(2)], [(2, None, True), (3, None, True)])
        self.clog("append", "--id", "a", feed=b"x\n", status=1)
        self.assertIn("clog ids on", self.complaint)
        self.assertEqual((self.clog("ids"), read(first.path("status/level"))), (b"off\n", b"1\n"))

    def test_after_turning_ids_off_the_old_version_finds_no_trace(self):
        self.shell("mkdir mnt/clog.ids; echo mine >> mnt/clog.ids/append")
        self.upgrade_and_turn_on()
        self.assertEqual([self.post(number) for number in (1, 2, 3)], [(0, "300", False)] * 3)
        self.assertEqual(self.clog("log", "list", version=OLD).count(b"clog.ids"), 1)
        self.clog("backup", "with", version=OLD)
        self.clog("ids", "off")
        for member in self.members:
            self.hand_over(member, OLD)
        self.assertEqual([self.logs(member) for member in self.members], [["clog.ids", "log"]] * 3)
        self.assertEqual(self.shell("cat mnt/clog.ids/stream mnt/log/stream"), b"mine\nx\n")
        self.clog("backup", "with", version=OLD)
        self.assertIn(b"all whole", self.run_program([program(OLD), "verify", "with"]))

    def test_an_old_leader_gets_no_ids_and_a_new_one_still_knows_them(self):
        first, _, third = self.members
        self.upgrade_and_turn_on()
        self.assertEqual(self.post(1), (0, "300", False))
        self.restart(third, OLD)
        self.let_lead(third)
        self.assertEqual(self.post(1), (1, None, True))
        self.clog("append", "--id", "a", feed=b"x\n", status=1)
        self.assertIn("nothing was appended", self.complaint)
        self.let_lead(first)
        self.assertEqual(self.post(2), (0, "300", False))
        self.assertEqual(self.next(), 2)

    def test_going_back_with_ids_on_leaves_a_log_that_can_be_removed(self):
        self.upgrade_and_turn_on()
        self.post(1)
        with open(self.member.path("log/once/b"), "wb", buffering=0) as once:
            for member in self.members:
                self.hand_over(member, OLD)
            self.assertRaises(OSError, once.write, b"y\n")
        hidden, _ = self.logs(self.member)
        self.assertRegex(hidden, r"^clog\.ids\.[0-9a-f]{16}$")
        self.clog("log", "remove", hidden, "--force", version=OLD)
        self.assertEqual((self.logs(self.member), self.next()), (["log"], 1))
        for member in self.members:
            self.hand_over(member, NEW)
        self.assertEqual([self.post(1), self.post(2)], [(1, "300", False)] * 2)


class NewCluster(UpgradeTest):
    certificates = False

    def window_of(self, *chosen):
        """Founds a cluster anew, with members of these versions."""
        for member in self.members:
            self.assertEqual(member.stop(), 0)
            shutil.rmtree(member.data)
        for member, version in zip(self.members, chosen):
            member.put(version)
            member.level = None
            member.options = ("--peer", self.address(int(member.name[1:])), "--bootstrap", "--join",
                              ",".join(map(self.address, (1, 2, 3))))
            member.launch()
        self.wait_for_voters(3)
        self.shell("echo x >> mnt/append")
        return read(self.member.path("status/ids"))

    def test_ids_are_on_only_if_all_first_members_know_them(self):
        self.assertEqual([self.window_of(NEW, NEW, NEW), self.window_of(NEW, NEW, OLD)], [b"5m\n", b"off\n"])


if __name__ == "__main__":
    versions.main("0.6.0")
