"""Real loggers on `buffered` go through a killed leader, an outage, a reload and their own rotation.

They have their default settings, except that they rotate every second. Each runs at a member's mount or at a
`clog mount`; at both when thorough. In the end each log has every message once and whole.
"""

import signal

from loggers import LoggersTest
from programs import (Apache, LogbackByTime, Nginx, Php, Pino, Python, PythonBySize, PythonByTime, Reopening, Rotating,
                      Stdio, SupervisordBySize, Tee)

import member  # of tests/system, which loggers puts on the path
from effort import by_effort, in_turn, thorough
from wait import until

USUAL = [Tee, Stdio, Python, PythonBySize, PythonByTime, Pino, Nginx]
PROGRAMS = by_effort(USUAL, USUAL + [LogbackByTime, Php, SupervisordBySize, Apache])


class Daemons(LoggersTest):
    def run_logrotate(self):
        for logger in self.having(Reopening) if thorough() else ():
            logger.run_logrotate("compress", "delaycompress")

    def see_all_rotate(self):
        with self.seeing("moved_from", self.having(Rotating, Reopening) if thorough() else self.having(Rotating)):
            self.run_logrotate()

    def test_every_line_is_stored_once_and_whole(self):
        far = self.mount_far("far")
        self.loggers = [program(self, mount) for turn, mount in enumerate(("mnt", "far"))
                        for program in in_turn(PROGRAMS, turn, 2)]
        self.let_log()

        self.let_lead(self.members[1])
        self.members[1].kill()
        self.leading()
        self.let_log()

        self.members[2].kill()
        self.await_outage()
        closing = self.having(Rotating, Php)  # a close waits for the majority
        self.let_log(loggers=[logger for logger in self.loggers if logger not in closing])
        self.run_logrotate()
        self.end_outage()
        self.let_log()

        for process in (self.member.process, far):
            process.send_signal(signal.SIGUSR2)
        until(lambda: all("event=mount_continued" in said for said in (self.member.told(), self.far_said())), 60)
        self.see_all_rotate()
        self.let_log()

        self.finish_all()
        self.assertNotIn("buffered_lost", self.member.told() + self.far_said())


if __name__ == "__main__":
    member.main()
