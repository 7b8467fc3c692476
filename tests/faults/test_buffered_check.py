"""The checker of loggers finds each broken promise, made from a good run by one change."""

import unittest

import records
from buffered_check import LEAST, Checker

MANY = [f"1.0:{number} x\n" for number in range(LEAST["lines synced"])]
LONG = "2.0:1 " + "a" * (records.SIZE_MAX - 7) + "b\n"
HEAD, REST = LONG[:-2] + "\n", "b\n"
OPENED, CLOSED = 100, 200  # the times of the file 3.0, to which the cases add calls


class Promises(unittest.TestCase):
    def setUp(self):
        """Two files are closed, and have left all kinds of records. A third one has accepted a line."""
        self.calls = [("1.0", "open", 1, 2, "ok", "n1"), ("1.0", "write", 3, 4, "ok", "".join(MANY) + "1.0:100 a"),
                      ("1.0", "write", 5, 6, "ENOSPC", "1.0:101 b\n1.0:102 c\n"),
                      ("1.0", "write", 7, 8, "ok", "1.0:103 d\n1.0:104 e"), ("1.0", "fsync", 9, 10, "ok", ""),
                      ("1.0", "write", 11, 12, "ok", "1.0:105 f\n1.0:106 g"), ("1.0", "close", 13, 14, "ok", ""),
                      ("1.0", "next", 15, 16, "ok", "200\n"),
                      ("2.0", "open", 1, 2, "ok", "n2"), ("2.0", "sync_write", 3, 4, "ok", "2.0:0 h\n" + LONG),
                      ("2.0", "close", 5, 6, "ok", ""), ("2.1", "open", 7, 8, "ENOTCONN", "n2"),
                      ("3.0", "open", OPENED, OPENED, "ok", "n3"), ("3.0", "write", OPENED, OPENED, "ok", "3.0:0 i\n")]
        self.log = [*MANY, "2.0:0 h\n", HEAD, "1.0:100 a1.0:103 d\n", REST, "1.0:104 e\n", "1.0:105 f\n",
                    "1.0:106 g\n", "3.0:0 i\n"]
        self.mounts = []

    def call(self, kind, result, text=""):
        self.calls.append(("3.0", kind, CLOSED, CLOSED, result, text))

    def replace(self, old, *new):
        place = self.log.index(old)
        self.log[place:place + 1] = new

    def assert_found(self, *kinds):
        """Also puts the good run back."""
        checker = Checker(self.calls, self.mounts)
        broken = checker.check(record.encode() for record in self.log)
        self.assertEqual((bool(broken), set(checker.complaints)), (bool(kinds), set(kinds)))
        self.setUp()

    def test_a_good_run(self):
        self.assert_found()

    def test_no_crash_excuses_the_loss_of_a_synced_line(self):
        for record in (MANY[0], MANY[50], REST, "1.0:104 e\n", "1.0:105 f\n"):
            self.mounts = [(mount, "down", 0, CLOSED) for mount in ("n1", "n2")]
            self.replace(record)
            self.assert_found("lost")

    def test_no_sync_succeeds_after_a_loss(self):
        for kind, text in (("fsync", ""), ("close", ""), ("sync_write", "3.0:1 j\n")):
            self.mounts = [("n3", "down", OPENED, CLOSED)]
            self.call("fsync", "EIO")
            self.call(kind, "ok", text)
            self.replace("3.0:0 i\n", *filter(None, [text]))
            self.assert_found("lost")

    def test_a_sync_returns_only_once_its_lines_are_in_the_log(self):
        for kind, short_by, kinds in (("fsync", 0, []), ("fsync", 1, ["early"]), ("close", 1, ["early"])):
            self.call(kind, "ok")
            self.call("next", "ok", str(len(self.log) - short_by))
            self.assert_found(*kinds)

    def test_only_fsync_confirms_an_unfinished_line(self):
        for kind, kinds in (("close", []), ("fsync", ["lost"])):
            self.mounts = [("n3", "down", CLOSED, CLOSED)]
            self.call("sync_write", "ok", "3.0:1 j")
            self.call(kind, "ok")
            self.assert_found(*kinds)
        self.replace("1.0:106 g\n")
        self.assert_found("dropped")

    def test_the_loss_of_an_accepted_line_needs_a_cause(self):
        empty, late = ("n3", "empty", CLOSED + 1, CLOSED + 1), ("n3", "down", CLOSED + 2, CLOSED + 3)
        lost = ("n3", "lost", OPENED, CLOSED)
        for mounts, kinds in (([], ["dropped"]), ([empty], ["dropped"]), ([("n1", "down", 0, CLOSED)], ["dropped"]),
                              ([("n3", "down", 0, OPENED - 1)], ["dropped"]), ([empty, late], ["dropped"]),
                              ([late], []), ([("n3", "down", 0, OPENED), empty], []),
                              ([lost, empty], ["reported"]), ([lost, empty, ("n1", "down", 0, CLOSED)], [])):
            self.mounts = mounts
            self.call("close", "ETIMEDOUT")
            self.replace("3.0:0 i\n")
            self.assert_found(*kinds)

    def test_a_failed_write_needs_a_cause(self):
        for result in ("ETIMEDOUT", "EHOSTUNREACH"):
            self.call("write", result, "3.0:1 j\n")
            self.assert_found("failed")
        self.mounts = [("n3", "down", CLOSED, CLOSED)]
        self.call("write", "ENOTCONN", "3.0:1 j\n")
        self.assert_found()

    def test_a_write_with_an_unknown_outcome_may_be_in_the_log(self):
        for found in (["3.0:1 j\n"], ["3.0:1 j3.0:2 k\n"], ["3.0:1 j3.0:2 k\n", "3.0:3 l\n"]):
            self.call("sync_write", "ok", "3.0:1 j")
            self.call("sync_write", "ETIMEDOUT", "3.0:2 k\n3.0:3 l")
            self.call("close", "ok")
            self.log += found
            self.assert_found()

    def test_records_that_must_not_be_there(self):
        for kind, record in (("twice", MANY[3]), ("twice", REST), ("refused", "1.0:102 c\n"), ("garbled", "\n"),
                             ("garbled", "1.0:107 z\n"), ("garbled", "4.0:0 z\n"), ("garbled", "z\n")):
            self.log.append(record)
            self.assert_found(kind)

    def test_lines_keep_their_order(self):
        self.log[:2] = MANY[1], MANY[0]
        self.assert_found("order")

    def test_a_record_ends_in_a_newline(self):
        self.replace("1.0:106 g\n", "1.0:106 g")
        self.assert_found("unended")

    def test_a_record_joins_only_adjacent_bytes_of_one_line(self):
        for joined in ("1.0:106 g3.0:0 i\n", "1.0:100 a1.0:101 b\n", "1.0:100 a1.0:105 f\n", MANY[0] + MANY[1]):
            self.log.append(joined)
            self.assert_found("garbled")

    def test_only_a_sync_or_the_size_limit_cuts_a_line(self):
        self.replace("1.0:100 a1.0:103 d\n", "1.0:100 a\n", "1.0:103 d\n")
        self.assert_found("cut")

    def test_fsync_ends_an_unfinished_line(self):
        self.replace("1.0:104 e\n")
        self.replace("1.0:105 f\n", "1.0:104 e1.0:105 f\n")
        self.assert_found("held")

    def test_a_run_must_prove_something(self):
        self.calls, self.log = [], []
        self.assert_found("idle")
        self.calls = [call for call in self.calls if not call[0].startswith("2.")]
        self.log = [record for record in self.log if record not in ("2.0:0 h\n", HEAD, REST)]
        self.assert_found("idle")


if __name__ == "__main__":
    unittest.main()
