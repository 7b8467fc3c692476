"""damage_check.py must notice each broken promise, and excuse nothing but what a torn write can leave."""

import struct
import unittest

from crc32c import crc32c

import store_bytes
from damage_check import (Answer, History, breaches, event_breaches, is_ambiguous, last_write, outcome,
                          required_events)
from store_bytes import HEADER, PAGE, RECORDS, SECTOR

BOTH = {"log_end_dropped", "probation"}


def sealed(data):
    return data + struct.pack("<I", crc32c(data))


def mark(generation, position, near=False):
    value = struct.pack("<5QIIQ", 0, 0, 0, 0, 0, 0, store_bytes.NEAR * near, position)
    return sealed((b"CELL" + struct.pack("<IQ", len(value), generation) + value).ljust(SECTOR - 4, b"\0"))


def frames(first_entry, *sizes):
    """Frames of these sizes, each with one record at offset 0."""
    data, chain = b"", 0
    for entry, size in enumerate(sizes, first_entry):
        record = b"r" * (size - HEADER.size - 8)
        header = HEADER.pack(b"CLGF", 1, RECORDS, 0, entry, 1, 0, 0, 0, 0, size, 1, len(record), 0, 0, chain, 0, 0)[:-4]
        data, chain = data + sealed(header) + struct.pack("<II", len(record), crc32c(record)) + record, crc32c(header)
    return data


def put(data, at, new):
    return data[:at] + new + data[at + len(new):]


def flip(data, at):
    return put(data, at, bytes([data[at] ^ 1]))


# The last write begins within the second page, and ends within the fourth.
BEGIN, END = PAGE + 1000, PAGE + 10_000
BEFORE = put(put(bytes(6 * PAGE), 1024, mark(1, PAGE)), PAGE, frames(1, 1000))
WRITTEN = put(put(BEFORE, 512, mark(2, BEGIN)), PAGE, frames(1, 1000, 9000))


class Answers(unittest.TestCase):
    def setUp(self):
        self.history = History()
        self.history.acknowledged += [(0, "a"), (1, "b")]

    def answer(self, member, records, confirmed=True, first=0):
        found = {offset: value for offset, value in enumerate(records, first) if value != "?"}
        self.history.answers.append(Answer(member, confirmed, first, first + len(records), found,
                                           self.history.floor()))

    def assert_breaches(self, *kinds, members=("n1",)):
        found = list(breaches(self.history, members, self.history.trimmed))
        self.assertEqual([text.split(":")[0] for text in found], list(kinds), found)

    def test_an_unconfirmed_answer_may_lag_and_an_unknown_append_may_be_stored(self):
        self.answer("n1", "a", confirmed=False)
        self.answer("n1", "abx")
        self.assert_breaches()

    def test_an_acknowledged_record_is_replaced(self):
        self.answer("n1", "ax")
        self.assert_breaches("two contents at offset 1", "lost records")

    def test_an_offset_is_acknowledged_twice(self):
        self.answer("n1", "ab")
        self.history.acknowledged.append((1, "x"))
        self.assert_breaches("two contents at offset 1", "lost records")

    def test_a_member_has_once_served_other_bytes(self):
        self.answer("n2", "abx", confirmed=False)
        self.answer("n1", "aby")
        self.assert_breaches("two contents at offset 2")

    def test_an_old_end_is_confirmed(self):
        self.answer("n1", "a")
        self.answer("n1", "ab")
        self.assert_breaches("stale answer")

    def test_a_trim_is_forgotten(self):
        self.history.trimmed = 1
        self.answer("n1", "ab")
        self.assert_breaches("stale answer")

    def test_records_are_trimmed_that_nobody_has_given_up(self):
        self.answer("n1", "b", first=1)
        self.assert_breaches("lost records")

    def test_the_last_answer_is_missing_or_unconfirmed_or_has_a_gap(self):
        self.answer("n2", "ab", confirmed=False)
        self.answer("n3", "?b")
        self.assert_breaches(*["no complete answer"] * 3, members=("n1", "n2", "n3"))

    def test_a_history_without_records_proves_nothing(self):
        self.history = History()
        self.answer("n1", "")
        self.assert_breaches("nothing to check")

    def test_a_doubtful_record_may_stay_or_be_replaced_once(self):
        self.history.doubt(1)
        self.answer("n1", "ab")
        self.assertFalse(self.history.lost_doubtful())
        self.answer("n1", "ax")
        self.assertTrue(self.history.lost_doubtful())
        self.assert_breaches()
        self.answer("n1", "ay")
        self.assert_breaches("two contents at offset 1")

    def test_doubt_does_not_cover_earlier_records(self):
        self.history.doubt(1)
        self.answer("n1", "xb")
        self.assert_breaches("two contents at offset 0", "lost records")


class Damage(unittest.TestCase):
    def judge(self, damaged, unreadable=False, before=BEFORE, written=WRITTEN):
        ambiguous = is_ambiguous(before, written, damaged, unreadable)
        return ambiguous, required_events(written, damaged, ambiguous)

    def test_the_last_write_lies_past_the_newest_mark(self):
        self.assertEqual(last_write(WRITTEN), range(BEGIN, END))
        near = put(put(WRITTEN, 512, mark(2, BEGIN, near=True)), 3 * PAGE - SECTOR, mark(1, END))
        self.assertEqual(store_bytes.newest_mark(near).position, END)

    def test_a_sector_of_the_last_write_that_is_as_before_is_ambiguous(self):
        for damaged in (put(WRITTEN, 2 * PAGE, bytes(SECTOR)), put(WRITTEN, 3 * PAGE, bytes(PAGE)),
                        put(WRITTEN, PAGE, BEFORE[PAGE:2 * PAGE])):
            self.assertEqual(self.judge(damaged), (True, {"log_end_dropped"}))

    def test_so_are_the_old_bytes_of_a_reused_store(self):
        old = b"o" * PAGE
        self.assertTrue(self.judge(put(WRITTEN, 2 * PAGE, old), before=put(BEFORE, 2 * PAGE, old))[0])
        self.assertFalse(self.judge(put(WRITTEN, 2 * PAGE, old))[0])

    def test_a_bit_or_a_read_error_or_a_part_of_a_sector_is_proven_damage(self):
        self.assertEqual(self.judge(flip(WRITTEN, 2 * PAGE)), (False, BOTH))
        self.assertEqual(self.judge(put(WRITTEN, 2 * PAGE, bytes(PAGE)), unreadable=True), (False, BOTH))
        self.assertEqual(self.judge(put(WRITTEN, 2 * PAGE + 8, bytes(SECTOR))), (False, BOTH))

    def test_a_bit_is_proven_damage_even_if_it_leaves_a_sector_of_zeros(self):
        written = put(WRITTEN, 2 * PAGE, b"\1".ljust(SECTOR, b"\0"))
        self.assertEqual(self.judge(flip(written, 2 * PAGE), written=written), (False, BOTH))

    def test_damage_that_also_hits_an_earlier_write_is_proven(self):
        self.assertEqual(self.judge(put(WRITTEN, PAGE, bytes(PAGE))), (False, BOTH))

    def test_damage_that_spares_the_last_write_requires_no_event(self):
        for damaged in (WRITTEN, flip(WRITTEN, PAGE + 200), put(WRITTEN, 0, bytes(PAGE)), flip(WRITTEN, END)):
            self.assertEqual(self.judge(damaged), (False, set()))

    def test_without_its_mark_the_last_write_cannot_be_named(self):
        self.assertEqual(self.judge(flip(flip(WRITTEN, 2 * PAGE), 600)), (False, {"probation"}))

    def test_events_are_missing_or_needless_or_incomplete(self):
        found = event_breaches([{"event": "log_end_dropped"}, {"event": "log_mended"}], BOTH, {"log_mended"})
        self.assertEqual([text.split(":")[0] for text in found], ["missing event", "needless event", "missing fields"])

    def test_the_outcome_is_the_gravest_that_applies(self):
        events = [{"event": name} for name in ("started", "log_mended", "probation")]
        self.assertEqual([outcome(events[:count], False, False) for count in (1, 2, 3)],
                         ["unharmed", "repaired", "probation"])
        self.assertEqual([outcome(events, False, True), outcome(events, True, True)], ["ambiguous", "refused"])

    def test_a_torn_write_and_a_reused_store_are_recognized(self):
        self.assertEqual([store_bytes.is_torn(one) for one in (WRITTEN, put(WRITTEN, 2 * PAGE, bytes(SECTOR)))],
                         [False, True])
        later = put(WRITTEN, 16, struct.pack("<Q", 7))
        self.assertEqual([store_bytes.is_reused(put(later, 5 * PAGE, frames(entry, 200))) for entry in (7, 8)],
                         [True, False])


if __name__ == "__main__":
    unittest.main()
