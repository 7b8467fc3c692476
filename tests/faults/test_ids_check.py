"""The checker of blind retriers finds each broken promise, made from a good run by one change."""

import unittest

from ids_check import LEAST, Checker


class Promises(unittest.TestCase):
    def setUp(self):
        """A batch that was retried, a record without an answer's details, and enough others with repeats."""
        self.log = [b"a 0\n", b"a 1\n", b"b 0\n"]
        self.answers = [["a", 2, 3, 0, True], ["b", 1, 0, None, None]]
        for number in range(LEAST["ids"]):
            self.answers += [[f"c{number}", 1, 0, len(self.log), False], [f"c{number}", 1, 1, len(self.log), True]]
            self.log.append(b"c%d 0\n" % number)

    def assert_found(self, *kinds):
        checker = Checker(self.answers)
        broken = checker.check(self.log)
        found = {kind for kind, sentences in checker.complaints.items() if sentences}
        self.assertEqual((bool(broken), found), (bool(kinds), set(kinds)))

    def test_a_good_run(self):
        self.assert_found()

    def test_a_lost_record(self):
        self.answers.append(["d", 1, 0, None, None])
        self.assert_found("lost")

    def test_a_duplicate(self):
        self.log.append(b"a 1\n")
        self.assert_found("doubled")

    def test_a_torn_batch(self):
        self.log[1:3] = b"b 0\n", b"a 1\n"
        self.assert_found("torn")

    def test_a_repeat_with_another_offset(self):
        self.answers[-1][3] += 1
        self.assert_found("offset")

    def test_a_first_try_that_is_called_a_repeat(self):
        self.answers[2][4] = True
        self.assert_found("told")

    def test_a_repeat_that_is_called_new(self):
        self.answers[3][4] = False
        self.assert_found("told")

    def test_a_record_that_nobody_wrote(self):
        self.log.append(b"e 0\n")
        self.assert_found("foreign")

    def test_a_run_without_repeats(self):
        del self.answers[3::2]
        self.assert_found("idle")


if __name__ == "__main__":
    unittest.main()
