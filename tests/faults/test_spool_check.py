"""The checker of loggers on spool/ finds each broken promise, made from a good run by one change."""

import math
import unittest

from spool_check import GREEDY_FILE, LEAST, ROTATIONS, Checker

MANY = [f"1.0:{number} x\n" for number in range(LEAST["lines synced"])]
OPENED, WRITTEN, LATER = 100, 110, 200  # times of the file 3.0, to which the cases add calls
FIRST, SECOND = "3.0:0 first\n", "3.0:1 second\n"
HEADERS = {"1": ("n1", "a.log"), "2": ("n2", "shared.log"), "3": ("n3", "a.log")}  # by client
CUT, DOWN = ("n3", "cut", LATER, LATER + 1), ("n3", "down", LATER, LATER + 1)
GREEDY = {"clog.host": "n3", "clog.file": GREEDY_FILE}


def writes(name, kind, time, text, result="ok"):
    return [(name, "begin", time, time, "ok", text), (name, kind, time, time, result, text)]


def record(text, time=1, client=None):
    return text, time, dict(zip(("clog.host", "clog.file"), HEADERS[client or text[0]]))


class Promises(unittest.TestCase):
    def setUp(self):
        """Three files are closed, two of them under one name. A fourth one has accepted two lines."""
        self.calls = [("1.0", "open", 1, 2, "ok", ["n1", "a.log", "1/0"]),
                      *writes("1.0", "append_write", 3, "".join(MANY) + "1.0:100 a"), ("1.0", "fsync", 4, 5, "ok", ""),
                      *writes("1.0", "append_write", 6, "b\n1.0:101 c"), ("1.0", "close", 7, 8, "ok", ""),
                      ("1.1", "open", 9, 10, "ok", ["n1", "a.log", "1/0"]), *writes("1.1", "write", 11, "1.1:102 d\n"),
                      *(("1.1", kind, 12, 13, "ok", "") for kind in (*ROTATIONS, "close")),
                      ("2.0", "open", 1, 2, "ENOENT", ["n2", "shared.log", "2.0"]),
                      ("2.2", "visit", 4, 4, "ok", ["n2", "shared.log", "2.2"]),
                      ("2.1", "open", 3, 4, "ok", ["n2", "shared.log", "2.1"]),
                      *writes("2.1", "sync_write", 5, "2.1:0 e\n"), ("2.1", "rename", 6, 7, "ENOENT", ""),
                      ("3.0", "open", OPENED, OPENED, "ok", ["n3", "a.log", "3/0"]),
                      *writes("3.0", "append_write", WRITTEN, FIRST + SECOND)]
        self.log = [record(text) for text in (*MANY, "2.1:0 e\n", "1.0:100 ab\n", "1.0:101 c\n", "1.1:102 d\n",
                                              FIRST, SECOND)]
        self.mounts, self.overflows = [], [("n3", "overflowed", 0, math.inf)]

    def call(self, kind, result="ok", time=WRITTEN + 1):
        self.calls.append(("3.0", kind, time, time, result, ""))

    def replace(self, old, *new):
        place = self.log.index(record(old))
        self.log[place:place + 1] = [record(one) if isinstance(one, str) else one for one in new]

    def assert_found(self, *kinds):
        """Also puts the good run back."""
        checker = Checker(self.calls, self.mounts + self.overflows)
        broken = checker.check((text.encode(), *attributes) for text, *attributes in self.log)
        self.assertEqual((bool(broken), set(checker.complaints)), (bool(kinds), set(kinds)))
        self.setUp()

    def test_a_good_run(self):
        self.assert_found()

    def test_no_power_cut_excuses_the_loss_of_a_synced_line(self):
        for text in (MANY[0], MANY[50], "1.0:100 ab\n", "2.1:0 e\n"):
            self.mounts = [(mount, "cut", LATER, LATER) for mount in ("n1", "n2")]
            self.replace(text)
            self.assert_found("lost")

    def test_a_failed_fsync_confirms_nothing(self):
        for result, kinds in (("ok", ["lost"]), ("EIO", [])):
            self.mounts = [CUT, DOWN]
            self.call("fsync", result, LATER)
            self.replace(SECOND)
            self.assert_found(*kinds)

    def test_only_a_power_cut_excuses_the_loss_of_an_accepted_line(self):
        flushed = ("n3", "flushed", WRITTEN + 1, WRITTEN + 2)
        for mounts, kinds in (([], ["dropped"]), ([DOWN], ["dropped"]), ([CUT], []),
                              ([("n1", "cut", LATER, LATER)], ["dropped"]), ([("n3", "cut", 0, OPENED)], ["dropped"]),
                              ([flushed, CUT], ["dropped"]), ([("n3", "flushed", OPENED, WRITTEN + 2), CUT], []),
                              ([CUT, ("n3", "flushed", LATER + 2, LATER + 3)], [])):
            self.mounts = mounts
            self.replace(SECOND)
            self.assert_found(*kinds)

    def test_the_close_ends_an_unfinished_line(self):
        self.replace("1.0:101 c\n")
        self.assert_found("dropped")
        self.replace("1.0:101 c\n", "1.0:101 c")
        self.assert_found("unended")

    def test_a_removed_member_keeps_only_the_end_of_a_file(self):
        for text, kinds in ((SECOND, []), (FIRST, ["lost"])):
            self.mounts = [("n3", "removed", 0, math.inf)]
            self.call("fsync")
            self.replace(text)
            self.assert_found(*kinds)

    def test_a_power_cut_may_tear_the_last_line(self):
        for torn in ("3\n", "3.0:1\n", "3.0:1 sec\n"):
            for mounts, kinds in (([CUT], []), ([DOWN], ["torn", "dropped"])):
                self.mounts = mounts
                self.replace(SECOND, torn)
                self.assert_found(*kinds)

    def test_a_power_cut_tears_no_other_line(self):
        for first, second in (("3.0:0 fi\n", SECOND), ("3.0:0 fi\n", "3.0:1 s\n"), (FIRST, "3.0:0 fi\n")):
            self.mounts = [CUT]
            self.replace(FIRST, first)
            self.replace(SECOND, second)
            self.assert_found("torn")

    def test_a_power_cut_tears_nothing_that_was_synced(self):
        for torn, kinds in (("3.0:2 thi\n", []), ("3.0:2 t\n", ["torn", "lost"])):
            self.mounts = [CUT]
            self.calls += writes("3.0", "append_write", WRITTEN, "3.0:2 th")
            self.call("fsync")
            self.calls += writes("3.0", "append_write", WRITTEN + 2, "ird\n")
            self.log.append(record(torn))
            self.assert_found(*kinds)

    def test_a_write_that_was_cut_off_may_arrive(self):
        rest = writes("3.0", "write", LATER, "ird\n3.0:3 fourth\n", "ENOTCONN")
        for calls in (rest, rest[:1]):  # the logger may have been killed within it
            for found, kinds in ((["3.0:2 th\n"], []), (["3.0:2 third\n"], []), ([], ["dropped"]),
                                 (["3.0:2 third\n", "3.0:3 fourth\n"], []),
                                 (["3.0:2 third\n", "3.0:3 fo\n"], ["torn"])):
                self.mounts = [DOWN]
                self.calls += writes("3.0", "write", WRITTEN, "3.0:2 th") + calls
                self.log += map(record, found)
                self.assert_found(*kinds)

    def test_nothing_but_the_close_ends_a_line(self):
        self.replace("1.0:100 ab\n", "1.0:100 a\n", record("b\n", client="1"))
        self.assert_found("torn", "garbled", "lost")

    def test_records_that_must_not_be_there(self):
        for text in ("\n", "3.0:2 z\n", FIRST + SECOND, "3.0:1 sec3.1:0 z\n"):
            self.mounts = [CUT]
            self.replace(SECOND, record(text, client="3"))
            self.assert_found("garbled")
        for text in ("\0\0\n", "3.0:1 se\0\0\n"):
            self.mounts = [CUT]
            self.replace(SECOND, record(text, client="3"))
            self.assert_found("zeros")
        self.log.append(('{"lines":1}\n', 1, {"clog.lost": "1"}))
        self.assert_found("reported")

    def test_only_the_greedy_user_loses_lines_to_a_full_spool(self):
        loss = {"clog.lost": "1"}
        self.log += [("GGG\n", 1, GREEDY), ("G\n", 1, GREEDY), ('{"lines":1}\n', 1, GREEDY | loss)]
        self.assert_found()
        for headers in record(FIRST)[2], {"clog.host": "n3"}:  # the second is for the lines of several files
            self.replace(FIRST, ('{"lines":1}\n', 1, headers | loss))
            self.assert_found("reported", "dropped")
        self.mounts = [("n3", "crowded", 0, math.inf), CUT]  # the power cut would excuse the loss
        self.replace(SECOND)
        self.assert_found("crowded")

    def test_no_record_mixes_two_users(self):
        for new, kinds in (((SECOND, 1, GREEDY), ["mixed", "dropped"]),
                           (("GG" + SECOND, 1, GREEDY), ["mixed", "dropped"]),
                           (record("3.0:1 secGG\n"), ["garbled", "dropped"])):
            self.replace(SECOND, new)
            self.assert_found(*kinds)
        self.log.append(("G\0\0G\n", 1, GREEDY))
        self.assert_found("mixed")

    def test_root_may_miss_another_users_file_but_is_never_refused(self):
        for result, kinds in ("ENOENT", []), ("EIO", ["failed"]), ("ESTALE", ["failed"]):
            self.calls.append(("3.1", "visit", LATER, LATER, result, ["n3", "shared.log", "3.1"]))
            self.assert_found(*kinds)

    def test_a_repeat_needs_an_event_and_the_same_time(self):
        repeated = ("n3", "repeated", WRITTEN, LATER)
        for mounts, time, kinds in (([CUT, DOWN], 1, ["twice"]), ([("n1", "repeated", 0, LATER)], 1, ["twice"]),
                                    ([("n3", "repeated", 0, OPENED)], 1, ["twice"]), ([repeated], 1, []),
                                    ([repeated], 2, ["changed"])):
            self.mounts = mounts
            self.log += [record(FIRST, time), record(SECOND, time)]
            self.assert_found(*kinds)

    def test_lines_keep_their_order(self):
        self.log[:2] = self.log[1], self.log[0]
        self.assert_found("order")
        self.replace("1.1:102 d\n")
        self.log.insert(0, record("1.1:102 d\n"))
        self.assert_found("order of opens")

    def test_a_record_says_where_and_when_it_was_written(self):
        right = record(FIRST)[2]
        for headers in ({}, right | {"clog.host": "n1"}, right | {"clog.file": "a.log.1"}, right | {"other": ""}):
            self.replace(FIRST, (FIRST, 1, headers))
            self.assert_found("headers")
        self.replace(FIRST, record(FIRST, time=0))
        self.assert_found("timeless")

    def test_a_call_fails_only_if_its_mount_has_ended(self):
        for kind in ("write", "append_write", "fsync", "close", *ROTATIONS):
            for mounts, kinds in (([], ["failed"]), ([("n3", "down", 0, OPENED - 1)], ["failed"]), ([DOWN], [])):
                self.mounts = mounts
                self.call(kind, "EIO", LATER)
                self.assert_found(*kinds)

    def test_only_a_new_member_may_not_know_the_log(self):
        for result in "ENOENT", "EHOSTUNREACH":
            for time, kinds in (OPENED - 1, []), (LATER, ["failed"]):
                self.setUp()
                self.calls.append(("3.1", "open", time, time, result, ["n3", "a.log", "3/0"]))
                self.assert_found(*kinds)

    def test_a_write_with_passthrough_fails_only_without_power(self):
        for cause, kinds in ((DOWN, ["failed"]), (CUT, [])):
            self.mounts = [("n3", "passthrough", 0, math.inf), cause]
            self.call("append_write", "EIO", LATER)
            self.assert_found(*kinds)

    def test_the_end_of_a_run_waits_for_the_lines_that_must_arrive(self):
        bodies = [text.encode().removesuffix(b"\n") for text, *_ in self.log[:-1]]
        for mounts, missing in (([], [b"3.0:1 second"]), ([CUT], []), ([("n3", "removed", 0, math.inf)], [])):
            self.assertEqual([line.body for line in Checker(self.calls, mounts).missing(bodies)], missing)

    def test_a_run_must_prove_something(self):
        self.calls, self.log = [], []
        self.assert_found("idle")
        for kind in "rename", "visit":
            self.calls = [call for call in self.calls if call[1] != kind]
            self.assert_found("idle")
        self.overflows = []
        self.assert_found("idle")


if __name__ == "__main__":
    unittest.main()
