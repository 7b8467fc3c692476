"""The checker of deliveries finds each broken promise, made from a good run by one change."""

import tempfile
import unittest

import records
from delivery_check import POISON, READERS, Checker

GOOD, BAD, UNKNOWN = "1.0.0", f"1.1.{POISON}", "1.2.0"


def record(job):
    return records.payload(*map(int, job.split(".")), records.SIZE_MIN)


class Promises(unittest.TestCase):
    def setUp(self):
        """The worker of "take" gets the good job twice, because it had asked before the other one was done."""
        self.events = [("acknowledged", 1, GOOD), ("acknowledged", 2, BAD), ("refused", 3, "1.3.0"),
                       *(("received", 5, job, reader, 4) for reader in READERS for job in (GOOD, BAD)),
                       ("done", 7, GOOD, "take"), ("received", 8, GOOD, "take", 6), ("received", 9, UNKNOWN, "take", 8)]
        self.dead = [record(BAD)]

    def assert_found(self, *kinds):
        with tempfile.TemporaryDirectory() as folder:
            with open(f"{folder}/1.history", "w", encoding="utf-8") as file:
                for event in self.events:
                    print(*event, file=file)
            with open(f"{folder}/dead", "wb") as file:
                file.writelines(self.dead)
            checker = Checker(folder)
        self.assertEqual((checker.check(), set(checker.complaints)), (len(kinds), set(kinds)))

    def test_a_good_run(self):
        self.assert_found()

    def test_each_kind_of_consumer_must_get_each_job(self):
        for reader in READERS:
            self.setUp()
            self.events.remove(("received", 5, BAD, reader, 4))
            self.assert_found("missed")

    def test_wrong_deliveries(self):
        for kind, event in (("refused", ("received", 9, "1.3.0", "follow", 8)),
                            ("repeated", ("received", 9, GOOD, "take", 8)), ("garbled", ("garbled", 9, "x", "take"))):
            self.setUp()
            self.events.append(event)
            self.assert_found(kind)

    def test_wrong_dead_letters(self):
        for kind, dead in (("blamed", record(GOOD)), ("blamed", record(BAD)[:-2] + b"\n"), ("doubled", record(BAD))):
            self.dead[1:] = [dead]
            self.assert_found(kind)
        self.dead = []
        self.assert_found("dropped", "idle")


if __name__ == "__main__":
    unittest.main()
