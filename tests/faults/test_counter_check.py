"""counter_check.py must notice each broken promise."""

import tempfile
import unittest

from counter_check import BEGUN, DONE, FIRST, REFUSED, UNKNOWN, Attempt, breaches, load

ATTEMPTS = {"1-1": Attempt(DONE, ""), "2-1": Attempt(DONE, ""), "3-1": Attempt(REFUSED, "No locks available"),
            "4-1": Attempt(UNKNOWN, "Connection timed out"), "5-1": Attempt(BEGUN, "")}


def judge(*values):
    return list(breaches([FIRST, *(f"  {value}\n" for value in values)], ATTEMPTS))


class Check(unittest.TestCase):
    def assert_breach(self, text, *values):
        self.assertEqual([text in sentence for sentence in judge(*values)], [True], judge(*values))

    def test_unknown_and_killed_attempts_may_count_or_not(self):
        self.assertEqual(judge("1 2-1", "2 1-1"), [])
        self.assertEqual(judge("1 5-1", "2 1-1", "3 4-1", "4 2-1"), [])

    def test_two_holders_write_the_same_count(self):
        self.assert_breach("has written 1 after 1", "1 1-1", "1 2-1")

    def test_a_former_holder_sets_the_counter_back(self):
        self.assert_breach("has written 1 after 2", "1 1-1", "2 2-1", "1 4-1")

    def test_a_count_is_skipped(self):
        self.assert_breach("has written 3 after 1", "1 1-1", "3 2-1")

    def test_an_acknowledged_increment_is_missing(self):
        self.assert_breach("2-1 is stored 0 times", "1 1-1")

    def test_a_refused_increment_is_stored(self):
        self.assert_breach("3-1 is stored 1 times", "1 1-1", "2 2-1", "3 3-1")

    def test_an_increment_is_stored_twice(self):
        self.assert_breach("4-1 is stored 2 times", "1 1-1", "2 2-1", "3 4-1", "4 4-1")

    def test_a_value_is_empty_or_foreign(self):
        self.assert_breach("nobody has written", "1 1-1", "", "2 2-1")
        self.assert_breach("nobody has written", "1 1-1", "2 2-1", "3 9-1")

    def test_the_beginning_is_missing(self):
        self.assertEqual(list(breaches([], {})), ["the history does not begin with 0"])

    def test_the_last_whole_note_of_an_attempt_counts(self):
        with tempfile.NamedTemporaryFile("w", encoding="utf-8") as file:
            file.write("1-1 begun\n1-1 refused File exists\n1-2 begun\n1-2 do")
            file.flush()
            self.assertEqual(load(file.name), {"1-1": Attempt(REFUSED, "File exists"), "1-2": Attempt(BEGUN, "")})


if __name__ == "__main__":
    unittest.main()
