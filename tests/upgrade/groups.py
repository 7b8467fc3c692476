"""Kafka's groups among members of 0.3.0, which carry their rosters without knowing it, and form groups without them.

    groups.py build/cmd/clogd
"""

import os

import versions  # first: it puts tests/system on the path
from kafka.protocol.admin import CreateTopicsRequest
from kafka_groups import UNKNOWN_MEMBER, Group, Steps
from kafka_raw import PORT
from kafka_rosters import again
from versions import NEW, OLD, UpgradeTest


class Versions(UpgradeTest, Steps):
    certificates = False

    def add_member(self, number, *more):
        return super().add_member(number, "--kafka", f"{self.net}.{number}:{PORT}", *more)

    def at(self, number, group):
        """Lets a member lead, and gives the group's member as it reaches that one."""
        self.let_lead(self.members[number - 1])
        return again(self, group, f"{self.net}.{number}")

    def joined(self, number):
        group = self.at(number, Group(self, host=f"{self.net}.{number}"))
        self.assertEqual((group.join(), group.commit(1)), (0, [0]))
        return group


class Mixed(Versions):
    def assert_compacted_topics_are_refused_whole(self, raw):
        for partitions in 1, 3:
            asked = CreateTopicsRequest[1]([("c", partitions, 1, [], [("cleanup.policy", "compact")])], 0, False)
            (_, code, reason), = raw.ask(asked).topic_errors
            self.assertEqual(code, 44)
            self.assertIn("member 'n3' runs an old version of clog that does not support compaction", reason)
            self.assertFalse({"c", "c@1", "c@2"} & set(os.listdir(self.members[1].mount)))

    def test_rosters_last_among_new_members_and_end_when_an_old_one_leads(self):
        self.fill_topic(1)
        for member in self.members[:2]:
            self.hand_over(member, NEW)
        group = self.at(2, self.joined(1))
        self.assertEqual(group.commit(2), [0])
        self.assert_compacted_topics_are_refused_whole(group.raw)
        self.members[2].kill()
        self.members[2].launch()
        self.wait_for_voters(3)
        self.assertEqual(self.at(3, group).commit(3), [UNKNOWN_MEMBER])
        self.assertEqual(self.at(1, group).commit(3), [UNKNOWN_MEMBER])
        self.joined(1)
        for member in self.members[:2]:
            self.hand_over(member, OLD)
        self.assertEqual(self.joined(2).offset(), (1, 0))


class Alone(Versions):
    count = 1

    def test_rosters_end_when_the_old_version_has_run(self):
        self.fill_topic(1)
        self.hand_over(self.member, NEW)
        group = self.joined(1)
        self.hand_over(self.member, OLD)
        self.assertEqual(self.at(1, group).heartbeat(), UNKNOWN_MEMBER)
        self.hand_over(self.member, NEW)
        self.assertEqual(self.at(1, group).heartbeat(), UNKNOWN_MEMBER)
        group = self.joined(1)
        self.hand_over(self.member, NEW)
        self.assertEqual(self.at(1, group).commit(2), [0])


if __name__ == "__main__":
    versions.main("0.3.0")
