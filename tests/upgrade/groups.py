"""Kafka's groups among members of 0.3.0, which carry their rosters without knowing it, and form groups without them.

    groups.py build/cmd/clogd      keeps that release's build in build-released-0.3.0
"""

import os
import sys

sys.path.insert(1, os.path.join(os.path.dirname(os.path.realpath(__file__)), "..", "system"))
import hand_over  # noqa: E402
import released  # noqa: E402
from cluster import ClusterTest  # noqa: E402
from kafka_groups import UNKNOWN_MEMBER, Group, Steps  # noqa: E402
from kafka_raw import PORT  # noqa: E402
from kafka_rosters import again  # noqa: E402
from member import main, read  # noqa: E402
from wait import until  # noqa: E402


class Versions(ClusterTest, Steps):
    certificates = False

    def new_member(self, name="one", *options):
        self.members.append(hand_over.Installed(name, *options))
        return self.members[-1]

    def add_member(self, number, *more):
        return super().add_member(number, "--kafka", f"{self.net}.{number}:{PORT}", *more)

    def change(self, member, version):
        member.put(version)
        member.hand_over()
        until(lambda: all(read(one.path("status/health")) == b"ok\n" for one in self.members), 60, "all are ok")

    def at(self, number, group):
        """Lets a member lead, and gives the group's member as it reaches that one."""
        def leads():
            self.shell(f"echo leader > mnt/cluster/n{number}/role 2>/dev/null || :")
            return all(self.leader(member) == f"n{number}" for member in self.members)

        until(leads, 60, f"n{number} leads")
        return again(self, group, f"{self.net}.{number}")

    def joined(self, number):
        group = self.at(number, Group(self, host=f"{self.net}.{number}"))
        self.assertEqual((group.join(), group.commit(1)), (0, [0]))
        return group


class Mixed(Versions):
    def test_rosters_last_among_new_members_and_end_when_an_old_one_leads(self):
        self.fill_topic(1)
        for member in self.members[:2]:
            self.change(member, "new")
        group = self.at(2, self.joined(1))
        self.assertEqual(group.commit(2), [0])
        self.members[2].kill()
        self.members[2].launch()
        self.wait_for_voters(3)
        self.assertEqual(self.at(3, group).commit(3), [UNKNOWN_MEMBER])
        self.assertEqual(self.at(1, group).commit(3), [UNKNOWN_MEMBER])
        self.joined(1)
        for member in self.members[:2]:
            self.change(member, "old")
        self.assertEqual(self.joined(2).offset(), (1, 0))


class Alone(Versions):
    count = 1

    def test_rosters_end_when_the_old_version_has_run(self):
        self.fill_topic(1)
        self.change(self.member, "new")
        group = self.joined(1)
        self.change(self.member, "old")
        self.assertEqual(self.at(1, group).heartbeat(), UNKNOWN_MEMBER)
        self.change(self.member, "new")
        self.assertEqual(self.at(1, group).heartbeat(), UNKNOWN_MEMBER)
        group = self.joined(1)
        self.change(self.member, "new")
        self.assertEqual(self.at(1, group).commit(2), [0])


if __name__ == "__main__":
    _, build = released.build(os.path.realpath(released.ROOT) + "/build-released-0.3.0", "70faffe", ["cmd/clogd"])
    hand_over.PROGRAMS.update(old=build + "/cmd/clogd", new=os.path.realpath(sys.argv[1]))
    main()
