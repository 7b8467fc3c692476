"""The clog of 0.4.0 beside level 5: it backs up what it can hold, and it is refused where a new feature would be lost.

    backups.py build/cmd/clogd
"""

import from_040
import versions
from versions import NEW, OLD, program, read, until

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

    def test_at_level_5_it_works_unless_a_job_is_put_off(self):
        self.start(NEW)
        self.script(NEW, QUEUE + "clog cluster raise")
        self.back_up(OLD, "old")
        self.take(b"first", b"retry")
        self.back_up(OLD, "old")
        self.assert_told(self.member, "too old to back up the attempt counts and retry times of failed jobs")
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
