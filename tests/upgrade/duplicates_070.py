"""Beside 0.7.0, a restart on a slow link is not taken for a duplicate, and a true duplicate is still shut out.

    duplicates_070.py build/cmd/clogd
"""

import os

import versions  # before the next ones: it puts tests/system on the path
import slow_restart
from copied_disk import copy, health
from slow_links import run
from versions import NEW, OLD, UpgradeTest, until


class Restarts(UpgradeTest, slow_restart.SlowRestart):
    def test_an_old_member_comes_back_to_a_new_leader(self):
        self.hand_over(self.member, NEW)
        self.let_lead(self.member)
        self.congest()
        self.members[2].kill()
        self.members[2].launch()
        self.assert_back()

    def test_a_new_member_waits_until_an_old_leader_has_all_bytes(self):
        third = self.members[2]
        self.congest()
        third.kill()
        third.put(NEW)
        third.launch()
        until(lambda: "waiting for member 'n1'" in health(third), 60, "n3 says what it waits for")
        enough = self.crossed() + slow_restart.UNSENT_SIZE
        until(lambda: self.crossed() > enough or self.unsent() == 0, 60, "the wait has been long")
        run("nft flush table ip narrow")
        self.assert_back()


class Copies(UpgradeTest):
    certificates = False

    def assert_shut_out(self, original, version):
        twin = self.new_member("n2", "--peer", self.address(4))
        until(lambda: os.path.exists(original.data + "/log/prepared.store"), 30, "no file is being renamed")
        copy(original.data, twin.data)
        twin.put(version)
        twin.launch()
        self.assert_told(twin, "event=duplicate_shut_out", 1)
        self.assertEqual(twin.stop(), 0)
        self.members.pop().close()
        self.shell(f"echo on >> {original.path('append')}")
        self.assertNotIn("protocol error", original.told())
        self.assertNotIn("event=duplicate_shut_out", original.told())

    def test_a_new_copy_among_old_members(self):
        self.assert_shut_out(self.members[1], NEW)

    def test_either_copy_of_either_original_among_new_members(self):
        for member in self.members[0], self.members[2]:
            self.hand_over(member, NEW)
        for version in OLD, NEW:
            self.assert_shut_out(self.members[1], version)
        self.hand_over(self.members[1], NEW)
        self.assert_shut_out(self.members[1], OLD)


if __name__ == "__main__":
    versions.main("0.7.0")
