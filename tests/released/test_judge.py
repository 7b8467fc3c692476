"""An exception covers one failure of one case, and nothing else."""

import subprocess
import sys
import unittest

import judge

LIST = """[[exception]]
tests = ["t"]
case = "Old.test_a"
fails_with = "1 != 2"
kind = "an addition"
reason = "why"
"""
LISTED = "self.assertEqual(1, 2)"


def faults(a, ab="pass", listed=LIST):
    script = (f"import atexit, os, unittest\nclass Old(unittest.TestCase):\n def test_a(self):\n  {a}\n"
              f" def test_ab(self):\n  {ab}\nunittest.main(verbosity=2)")
    done = subprocess.run([sys.executable, "-c", script], capture_output=True, text=True, check=False)
    return [" ".join(fault.split()[:2]) for fault in judge.faults(judge.parse(listed), done.returncode, done.stderr)]


class Judge(unittest.TestCase):
    def test_the_listed_failure_passes(self):
        self.assertEqual(faults(LISTED), [])

    def test_a_case_that_does_not_fail_is_stale(self):
        for body in "pass", "self.skipTest('')":
            self.assertEqual(faults(body), ["stale exception:"])

    def test_a_case_that_races_may_pass_but_not_fail_in_another_way(self):
        self.assertEqual([faults(body, listed=LIST + "races = true") for body in ("pass", LISTED, "1 / 0")],
                         [[], [], ["no exception"]])

    def test_other_failures_count(self):
        self.assertEqual(faults(LISTED, LISTED), ["no exception"])
        self.assertEqual(faults("1 / 0"), ["no exception", "stale exception:"])
        self.assertEqual(faults("self.addCleanup(self.fail); " + LISTED), ["no exception"])
        self.assertEqual(faults("for i in 2, 3:\n   with self.subTest(i): self.assertEqual(1, i)"), ["no exception"])

    def test_a_crash_counts(self):
        for body in "os._exit(0)", "os._exit(1)", "atexit.register(os._exit, 3)":
            self.assertEqual(faults(LISTED, body), ["the test"])

    def test_a_row_needs_its_case_its_kind_and_its_reason(self):
        judge.load()
        for old, new in ("an addition", "a break"), ("why", ""), (".test_a", ""), ("exception", "exceptions"):
            self.assertRaises(ValueError, judge.parse, LIST.replace(old, new))


if __name__ == "__main__":
    unittest.main(verbosity=2)
