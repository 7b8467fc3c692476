"""The clog of 0.4.0 beside level 5: it backs up what it can hold, and it is refused where a new feature would be lost.

    backups.py build/cmd/clogd
"""

import concurrent.futures
import datetime
import json
import os
import re

import from_040
import versions
from versions import NEW, OLD, program, read, until

HOUR = datetime.timedelta(hours=1)
QUEUE = """
    clog log create jobs
    printf '%s\\n' first second third | clog --log jobs append --lines
    clog --log jobs reader create crew
    clog --log jobs reader delivery crew in_flight=4 retry=1h
    clog --log jobs reader skip crew 1
"""


class Backups(from_040.From040):
    def back_up(self, version, folder, status=0):
        self.run_program([program(version), "--server", from_040.SERVER, "backup", folder], status=status)

    def restore(self, version, folder):
        self.wipe()
        self.run_program([program(version), "restore", folder, "data", "--name", "one"], quiet=False)
        self.start(version)

    def test_failed_jobs_at_level_4_stay_restorable_by_0_4_0(self):
        self.start(NEW)
        self.script(NEW, QUEUE)
        self.take(b"first", b"retry")
        for taker in NEW, OLD:
            self.back_up(taker, taker)
        for folder in NEW, OLD:
            self.restore(OLD, folder)
            self.assertRegex(read(self.member.path("jobs/readers/crew/failing")), b"^offset=0 attempts=1 ")
            self.take(b"third", b"ok")

    def test_its_folder_is_repaired_and_stays_its_own(self):
        folder = self.member.folder + "/old"
        self.start(OLD)
        self.script(OLD, QUEUE)
        self.back_up(OLD, "old")
        for harm in "sed -i s/first/FIRST/ old/log/*", "rm old/log/*", "echo >> old/state":
            self.script(NEW, f"{harm}; clog backup old")
            self.assertIn("repaired", self.complaint)
            self.assertIn(b"all whole", self.script(OLD, f"{program(OLD)} verify old"))
        self.script(OLD, "echo last > mnt/jobs/lines")
        self.back_up(OLD, "old")
        self.assertFalse(os.path.exists(folder + "/state.new"), "the copy of the state would be outdated")
        self.restore(OLD, "old")
        self.assertEqual(read(self.member.path("jobs/stream")), b"first\nsecond\nthird\nlast\n")

    def failing(self):
        """The attempts of each failed job, and the hours until it is due, by offset."""
        text = read(self.member.path("jobs/readers/crew/failing")).decode()
        rows = re.findall(r"offset=(\d+) attempts=(\d+) next=(\S+)Z", text)
        now = datetime.datetime.now(datetime.timezone.utc)
        return {int(offset): (int(attempts), round((datetime.datetime.fromisoformat(due + "+00:00") - now) / HOUR))
                for offset, attempts, due in rows}

    def answer(self, log, word):
        with open(self.member.path(log, "readers/crew/take"), "r+b", buffering=0) as take:
            take.read()
            take.write(word)

    def fail_many(self, log, count):
        """After each thousand failures a job succeeds, which lifts the brake."""
        self.shell(f"cd mnt; mkdir -p {log}/readers/crew; echo in_flight=32 > {log}/readers/crew/delivery; "
                   f"seq {count + count // 1000} > {log}/lines")
        with concurrent.futures.ThreadPoolExecutor(16) as pool:
            for done in range(0, count, 1000):
                list(pool.map(self.answer, [log] * min(1000, count - done), [b"retry 5h"] * 1000))
                if count - done >= 1000:
                    self.answer(log, b"ok")

    def status_warning(self):
        self.run_program([program(NEW), "--server", from_040.SERVER, "status"], quiet=False)
        return self.complaint

    def test_at_level_5_it_gets_attempts_and_pauses(self):
        self.start(NEW)
        self.script(NEW, QUEUE + "printf '%s\\n' fourth fifth sixth > mnt/jobs/lines")
        self.take(b"first", b"retry 3h")  # a failed mark of level 4
        self.script(NEW, "clog cluster raise")
        self.take(b"third", b"retry 9h")
        self.script(NEW, "echo 2 > mnt/jobs/readers/crew/wake")
        self.take(b"third", b"retry 7h")
        self.take(b"fourth", b"retry")
        self.take(b"fifth", b"fail")
        self.script(NEW, "mkdir mnt/jobs/readers/before mnt/jobs/readers/later")
        expected = {0: (1, 3), 2: (2, 7), 3: (1, 1), 4: (1, 1)}
        self.assertEqual(self.failing(), expected)
        self.back_up(OLD, "old")
        self.assertEqual(self.status_warning(), "")
        for version in OLD, NEW:
            self.restore(version, "old")
            self.take(b"sixth", b"ok")
            self.assertEqual(self.failing(), expected)

    def test_failed_jobs_without_room_cost_no_other_mark_and_are_reported(self):
        self.start(NEW)
        self.script(NEW, "clog cluster raise")
        for log, count in ("a", 4100), ("b", 4000), ("c", 4000), ("d", 1000):
            self.fail_many(log, count)
        self.script(NEW, QUEUE)
        self.back_up(OLD, "old")
        self.assertIn("the attempt counts and retry times of so many failed jobs", self.status_warning())
        self.assert_told(self.member, "event=backup_incomplete")
        for version in OLD, NEW:
            self.restore(version, "old")
            for job in b"first", b"third":
                self.take(job, b"ok")
            readers = [json.loads(self.script(version, f"clog --log {log} reader list --json")) for log in "abcd"]
            self.assertEqual([reader["failing"] for reader in readers], [4091, 4000, 4000, 183])
            self.assertEqual([reader["lag"] for reader in readers], [4100, 4000, 4000, 1000])

    def test_at_level_5_it_works_unless_a_job_is_put_off(self):
        self.start(NEW)
        self.script(NEW, QUEUE + "clog cluster raise")
        self.back_up(OLD, "old")
        self.take(b"first", b"retry")
        self.back_up(OLD, "old")
        before = read(self.member.folder + "/old/state")
        self.take(b"third", b"release 1h")
        self.back_up(OLD, "old", status=1)
        self.assertIn("too old to back up postponed jobs (they would run early", self.complaint)
        self.assertEqual(read(self.member.folder + "/old/state"), before)

        self.back_up(NEW, "old")
        self.script(NEW, "clog backup - > stream")
        for words in "verify old", "restore old other", "verify - < stream", "restore - other < stream":
            self.assertIn(b"written by a newer version", self.script(OLD, f"! {program(OLD)} {words} 2>&1"))

        self.script(NEW, "for job in 0 2; do clog --log jobs reader skip crew $job; done; echo last > mnt/jobs/lines")
        until(lambda: b"records copied" in self.script(OLD, "clog backup again || :"), what="nothing waits any more")
        self.back_up(NEW, "old")
        self.restore(OLD, "old")
        self.take(b"last", b"ok")


if __name__ == "__main__":
    versions.main("0.4.0")
