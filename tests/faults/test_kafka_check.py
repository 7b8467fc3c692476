"""Kafka's checker finds what it is for: each broken promise, made from a good run by one change, is found and named."""

import tempfile
import unittest

import records
from kafka_check import PARTITIONS, Checker, digest


def value(number, partition=0, client=1):
    return records.payload(client, number, partition, records.SIZE_MIN)


def reads(client, *offsets):
    """Events in partition 0."""
    return [(client, "read", 0, offset, digest(value(offset))) for offset in offsets]


class Run:
    """Each partition has four records. In partition 0, consumer 4 takes over from 3 and repeats an uncommitted one."""

    def __init__(self):
        self.streams = {(member, partition): [value(number, partition) for number in range(4)]
                        for member in ("n1", "n2") for partition in range(PARTITIONS)}
        self.acknowledged = [(1, "acknowledged", partition, offset, digest(value(offset, partition)))
                             for partition in range(PARTITIONS) for offset in range(4)]
        self.others = [(5, "assigned", partition) for partition in range(1, PARTITIONS)]
        self.others += [(5, "read", *event[2:]) for event in self.acknowledged[4:]] + [(5, "delayed", "timed out")]
        self.first = [(3, "assigned", 0), *reads(3, 0), (3, "committed", 0, 1), *reads(3, 1)]
        self.second = [(4, "assigned", 0), *reads(4, 1, 2, 3)]

    def store(self, *values):
        """What all members have in partition 0."""
        self.streams["n1", 0] = self.streams["n2", 0] = values

    def complaints(self):
        with tempfile.TemporaryDirectory() as folder:
            for (member, partition), values in self.streams.items():
                with open(f"{folder}/{member}.{partition}.stream", "wb") as file:
                    file.writelines(values)
            for when, (client, kind, *words) in enumerate(self.acknowledged + self.others + self.first + self.second):
                with open(f"{folder}/{client}.history", "a", encoding="utf-8") as file:
                    print(kind, when, *words, file=file)
            checker = Checker(folder)
            broken = checker.check()
        assert bool(broken) == bool(checker.complaints)
        return set(checker.complaints)


class Promises(unittest.TestCase):
    def setUp(self):
        self.good = Run()

    def assert_found(self, *kinds):
        self.assertEqual(self.good.complaints(), set(kinds))

    def test_a_good_run_breaks_none(self):
        self.assert_found()

    def test_an_acknowledged_record_is_lost(self):
        self.good.store(*map(value, range(3)))
        self.good.second.pop()
        self.assert_found("lost")

    def test_a_record_is_acknowledged_at_another_offset(self):
        self.good.acknowledged[0] = (1, "acknowledged", 0, 1, digest(value(0)))
        self.assert_found("lost", "unanswered")

    def test_a_record_that_is_acknowledged_without_an_offset_must_be_there(self):
        self.good.acknowledged[0] = (1, "acknowledged", 0, -1, digest(value(0)))
        self.assert_found()
        self.good.acknowledged.append((1, "acknowledged", 0, -1, digest(value(4))))
        self.assert_found("lost")

    def test_a_record_is_doubled(self):
        self.good.store(*map(value, (0, 1, 2, 3, 3)))
        self.assert_found("doubled", "unanswered", "stuck")

    def test_records_are_reordered(self):
        self.good.store(*map(value, (0, 1, 3, 2)))
        self.assert_found("reordered", "lost", "wrong")

    def test_a_record_is_one_that_nobody_sent(self):
        self.good.store(*map(value, range(3)), value(3, partition=1))
        self.assert_found("alien", "lost", "wrong")

    def test_members_differ(self):
        self.good.streams["n2", 3].pop()
        self.assert_found("differs")

    def test_a_consumer_begins_below_the_commit(self):
        self.good.second[1:1] = reads(4, 0)
        self.assert_found("reset")

    def test_a_consumer_goes_back(self):
        self.good.second += reads(4, 3)
        self.assert_found("reset")

    def test_a_consumer_begins_past_unread_records(self):
        del self.good.second[1:3]
        self.assert_found("skipped")

    def test_a_consumer_jumps_ahead(self):
        del self.good.second[2]
        self.assert_found("skipped")

    def test_a_consumer_reads_without_an_assignment(self):
        del self.good.second[0]
        self.assert_found("unassigned")

    def test_the_group_is_stuck(self):
        self.good.second.pop()
        self.assert_found("stuck")

    def test_a_client_has_an_error(self):
        self.good.others.append((5, "error", "no previously committed offset available"))
        self.assert_found("error")

    def test_nothing_was_produced(self):
        self.good.store()
        self.good.acknowledged[:4] = self.good.first = self.good.second = []
        self.assert_found("unanswered")


if __name__ == "__main__":
    unittest.main(verbosity=2)
