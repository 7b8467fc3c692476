"""jobs_check.py must notice each broken promise, and accept what faults explain."""

import errno
import tempfile
import unittest

from jobs_check import CAUGHT_UP_COUNT, NONE, OK, RELEASE, RETRY, Checker, load
from jobs_client import note

DUE_S = 100


def ns(seconds):
    return round(seconds * 1e9)


def delivery(got_s, attempt, word, pause_s=0, error=0, waited_s=0.01, job=0):
    return ("delivery", job, attempt, word, ns(pause_s), error, ns(got_s - waited_s), ns(got_s), ns(got_s + 0.001),
            ns(got_s + 0.002))


def fault(begin_s, end_s):
    return "fault", ns(begin_s), ns(end_s)


def others(first_job, got_s, late_s, count):
    """More jobs, one each ms, that are all so late."""
    for number in range(count):
        job, got = first_job + number, got_s + number / 1000
        yield from (("due", job, ns(got - late_s), ns(got - late_s)), delivery(got, 1, OK, job=job))


class Check(unittest.TestCase):
    def assert_found(self, kinds, *notes, missing=0):
        """Job 0 is due at DUE_S. The notes go through a file."""
        notes = [("due", 0, ns(DUE_S), ns(DUE_S)), *notes]
        with tempfile.TemporaryDirectory() as folder:
            with open(f"{folder}/1.history", "wb") as history:
                for words in notes:
                    note(history, *words)
            checker = Checker(sum(kind == "due" for kind, *_ in notes) + missing, load(folder))
        broken = checker.check()
        self.assertEqual((broken, sorted(checker.complaints)), (len(kinds.split()), kinds.split()), checker.complaints)

    def test_a_job_that_is_put_off_and_fails_twice(self):
        self.assert_found("", delivery(100, 1, RELEASE, 5), delivery(105.1, 1, RETRY), delivery(106.2, 2, RETRY, 7),
                          delivery(113.3, 3, OK))

    def test_lost_jobs(self):
        self.assert_found("lost")
        self.assert_found("lost", delivery(100, 1, RETRY))
        self.assert_found("", delivery(100, 1, OK, error=errno.ETIMEDOUT))

    def test_jobs_that_nobody_has_appended(self):
        self.assert_found("foreign", delivery(100, 1, OK), delivery(100, 1, OK, job=1))
        self.assert_found("idle", delivery(100, 1, OK), missing=1)

    def test_a_job_that_is_done_comes_again(self):
        self.assert_found("repeated", delivery(100, 1, OK), delivery(100.5, 1, OK))
        self.assert_found("", delivery(100, 1, OK, error=errno.ECANCELED), delivery(100.5, 1, OK))

    def test_early_jobs(self):
        self.assert_found("early", delivery(99.999, 1, OK))
        self.assert_found("early", delivery(100, 1, RETRY), delivery(100.8, 2, OK))
        self.assert_found("early", delivery(100, 1, RETRY), delivery(101, 2, RETRY), delivery(102.5, 3, OK))
        self.assert_found("early", delivery(100, 1, RETRY, 5), delivery(104, 2, OK))
        self.assert_found("early", delivery(100, 1, RELEASE, 5), delivery(104, 1, OK))

    def test_a_waiting_worker_gets_a_released_job_at_once(self):
        self.assert_found("early", delivery(100, 1, RELEASE, 5), delivery(100.0015, 1, OK, waited_s=0.5))

    def test_no_fault_excuses_an_early_job(self):
        self.assert_found("early", fault(101, 103), delivery(100, 1, RETRY, 5), delivery(104, 2, OK))

    def test_a_word_with_an_error_may_take_effect_or_not(self):
        for got_s, attempt in (100.1, 1), (101.1, 2), (105.1, 2):
            self.assert_found("", delivery(100, 1, RETRY, 5, errno.ETIMEDOUT), delivery(got_s, attempt, OK))
        self.assert_found("early", delivery(100, 1, RETRY, 5, errno.ETIMEDOUT), delivery(100.5, 2, OK))
        self.assert_found("", delivery(100, 1, RELEASE, 5, errno.ENOSPC), delivery(100.1, 1, OK))
        for attempt in 1, 2:
            self.assert_found("", delivery(100, 0, NONE, error=errno.ENOTCONN), delivery(101.1, attempt, OK))

    def test_attempts_that_are_forgotten(self):
        self.assert_found("attempt_lost", delivery(100, 1, RETRY), delivery(101.1, 1, OK))
        self.assert_found("attempt_lost", delivery(100, 1, RETRY, error=errno.ETIMEDOUT),
                          delivery(101.1, 2, RELEASE, 1), delivery(102.2, 1, OK))

    def test_attempts_at_which_nobody_has_failed(self):
        self.assert_found("attempt_added", delivery(100, 2, OK))
        self.assert_found("attempt_added", delivery(100, 1, RETRY), delivery(101.1, 3, OK))
        self.assert_found("attempt_added", delivery(100, 1, RELEASE, 1), delivery(101.1, 2, OK))
        self.assert_found("attempt_added", delivery(100, 1, OK, error=errno.ECANCELED), delivery(101.1, 2, OK))

    def test_a_member_that_stood_still_shows_an_old_delivery(self):
        self.assert_found("", fault(99, 105), delivery(103, 1, RETRY), delivery(104.1, 2, OK),
                          delivery(105, 1, RETRY, error=errno.ECANCELED, waited_s=6))

    def test_late_jobs(self):
        self.assert_found("", delivery(100.9, 1, OK))
        self.assert_found("late", delivery(101.1, 1, OK))
        self.assert_found("late", delivery(100, 1, RETRY), delivery(102.2, 2, OK))
        self.assert_found("late", delivery(100, 1, RELEASE, 5), delivery(106.1, 1, OK))

    def test_a_pause_that_begins_again_after_an_election(self):
        self.assert_found("late", delivery(100, 1, RETRY, 20), fault(110, 111), delivery(131, 2, OK))

    def test_an_overloaded_machine_has_more_time(self):
        self.assert_found("", ("overload", 2.5), delivery(102.4, 1, OK))
        self.assert_found("late", ("overload", 2.5), delivery(102.6, 1, OK))

    def test_a_fault_explains_its_own_time_and_a_lease(self):
        caught_up = list(others(1, 113.1, 0, CAUGHT_UP_COUNT))
        self.assert_found("", fault(99, 110), *caught_up, delivery(113.9, 1, OK))
        self.assert_found("late", fault(99, 110), *caught_up, delivery(114.1, 1, OK))
        self.assert_found("late", fault(90, 96), *others(1, 99.1, 0, CAUGHT_UP_COUNT), delivery(101.1, 1, OK))

    def test_the_calm_times_between_faults_add_up(self):
        self.assert_found("late", fault(99, 110), *others(1, 113.1, 0, CAUGHT_UP_COUNT), fault(113.6, 120),
                          *others(1 + CAUGHT_UP_COUNT, 123.1, 0, CAUGHT_UP_COUNT), delivery(123.6, 1, OK))

    def test_a_backlog_may_take_as_long_again(self):
        self.assert_found("", fault(99, 110), delivery(127.9, 1, OK))
        self.assert_found("late", fault(99, 110), delivery(128.1, 1, OK))


if __name__ == "__main__":
    unittest.main()
