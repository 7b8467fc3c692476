"""locked_check.py notices each kind of broken promise."""

import unittest

from locked_check import breaches


class Breaches(unittest.TestCase):
    def test_runs_in_turn_with_rising_tokens_pass(self):
        self.assertEqual(list(breaches(["a 1", "a 1", "b 9", "c 10", "c 10"])), [])

    def test_an_overlap_is_noticed(self):
        self.assertEqual(list(breaches(["a 1", "b 2", "a 1"])), ["a was still running after b had begun"])

    def test_a_token_that_does_not_rise_is_noticed(self):
        for token in 5, 4, 0:
            self.assertEqual(list(breaches(["a 5", f"b {token}"])), [f"b got the token {token}, after a had 5"])

    def test_a_run_without_work_is_noticed(self):
        self.assertEqual(list(breaches([])), ["no command has run"])


if __name__ == "__main__":
    unittest.main()
