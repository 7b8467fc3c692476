"""Calls from members of 0.8.0 stop an empty founder, 0.8.0's clients go on, and 0.8.0 opens a stray member's folder.

    stray_080.py build/cmd/clogd
"""

import versions  # before the next ones: it puts tests/system on the path
import stray
from versions import NEW, OLD, UpgradeTest, program, read, until


class Stray(UpgradeTest, stray.StrayTest):
    def test_an_empty_founder_is_stray_also_after_the_way_back(self):
        first, second, third = self.members
        self.lose_disk(first)
        first.put(NEW)
        first.start()
        self.await_health(stray.STRAY, first)
        self.await_leader(second)
        for _ in range(6):  # a client begins with any server
            self.run_program([program(OLD), *self.command([1, 2, 3], "append")[1:]], b"a")
        self.assertEqual(read(second.path("log/stream")), b"aaaaaa")
        for member in self.members:
            self.assertEqual(member.stop(), 0)
        for version, health in (OLD, "ok"), (NEW, stray.STRAY):
            first.put(version)
            first.start()
            self.await_health(health, first)
            self.assertEqual(first.stop(), 0)

    def test_a_recovered_member_is_stopped_by_its_join_list_but_not_by_their_calls(self):
        third = self.members[2]
        self.recover(third, listen_ms=1)
        third.put(NEW)
        third.options, join = third.options[:-2], third.options[-2:]
        third.start()
        until(lambda: "members 'n1' and 'n3' belong to different clusters" in third.told(), what="n1 has called")
        self.await_health("ok", third)
        self.assertEqual(third.stop(), 0)
        third.options += join
        third.start()
        self.await_health(stray.STRAY, third)


if __name__ == "__main__":
    versions.main("0.8.0")
