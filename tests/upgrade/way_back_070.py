"""A loaded cluster that uses the new options, its spools and history goes back to 0.7.0 by the steps of upgrading.md.
Lines that were unsent arrive after the next upgrade.

    way_back_070.py build/cmd/clogd
"""

import os

import under_load
import versions  # before the next ones: it puts tests/system on the path
from scribe import metric
from spooled import APPEND, PASSES
from versions import NEW, OLD, program, read, until


class Logger(under_load.Load):
    """A daemon that keeps its file open."""

    def __init__(self, member, log):
        self.name = member.name
        self.file = os.open(member.path(log, "spool/app.log"), APPEND | os.O_CREAT, 0o644)
        super().__init__()

    def step(self):
        line = f"{self.name} {len(self.written)}\n".encode()
        os.write(self.file, line)
        self.written.append(line)
        self.stopping.wait(under_load.PAUSE_S)

    def finish(self):
        try:
            os.close(self.file)
        except OSError:
            pass  # its mount has ended


class WayBack(under_load.UnderLoad):
    test_by_restarts = test_by_hand_overs_with_open_files = None

    def configure(self, member, version):
        keys = f"memory: 512MiB\nspool: {member.folder}/spool\nspool-size: 64MiB\n"
        with open(member.folder + "/clogd.yaml", "w", encoding="utf-8") as file:
            file.write("guard: yes\n" + keys * (version == NEW))

    def new_member(self, name="one", *options):
        member = super().new_member(name, *options)
        member.options += ("--config", member.folder + "/clogd.yaml")
        self.configure(member, OLD)
        return member

    def replace(self, member, version):
        """By a stop and a start, while the others are in use."""
        loads = self.use_mounts([other for other in self.members if other is not member])
        self.configure(member, version)
        self.restart(member, version)
        self.assert_going_on(loads)
        for load in loads:
            load.stop()

    def clog(self, *words):
        return self.run_program([program(NEW), "--server", self.servers(8400), *words], quiet=False)

    def assert_logged(self, loggers, log):
        count = sum(len(logger.written) for logger in loggers)
        until(lambda: int(read(self.member.path(log, "next"))) >= count, 60, "all lines have arrived")
        lines = self.clog("read", log, "0..", "--history", "old").splitlines(keepends=True)
        self.assertEqual(sorted(lines, key=lambda line: line.split()[0]),
                         [line for logger in loggers for line in logger.written])

    def test_the_steps_of_the_manual_lose_nothing(self):
        *drained, stopped = self.members
        self.shell("mkdir old mnt/app mnt/held")
        for member in self.members:
            self.replace(member, NEW)
        loggers, late = [Logger(member, "app") for member in drained], Logger(stopped, "held")
        for logger in *loggers, late:
            self.addCleanup(logger.stopping.set)
        self.wait_for_more([*loggers, late], 20)
        until(lambda: read(self.member.path("app/stream")), what="there are lines to save")
        self.clog("history", "save", "old", "app", "--now")
        self.clog("trim", "app", read(self.member.path("app/readers/clog.history/offset")).decode().strip())
        self.clog("reader", "remove", "app/clog.history")

        loads = self.use_mounts(drained)
        for member, logger in zip(drained, loggers):
            logger.stop()
            until(lambda: metric(member.mount, "clog_spool_bytes") == 0, 60, "its spool is empty")
            member.put(OLD)
            self.run_program([program(OLD, "clogd"), "--reload", str(member.process.pid)], status=2)
            self.assertIn("memory", self.complaint)
            self.configure(member, OLD)
            self.hand_over(member, OLD)
            self.assert_going_on(loads)
        for load in loads:
            load.stop()

        # The last member's lines cannot be sent. With passthrough, its logger even goes on under the old version.
        self.shell("echo yes > mnt/held/compact")
        self.wait_for_more([late], 20)
        if not PASSES:
            late.stop()
        self.replace(stopped, OLD)
        self.shell("echo no > mnt/held/compact")
        self.wait_for_more([late] * PASSES + self.clients, 20)
        late.stop()
        self.assertLessEqual(int(read(self.member.path("held/next"))), len(late.written) - 20)
        self.assert_logged(loggers, "app")

        self.replace(stopped, NEW)
        self.assert_logged([late], "held")
        self.assert_nothing_lost_or_repeated()


if __name__ == "__main__":
    versions.main("0.7.0")
