"""A loaded cluster whose daemons log to its spools is upgraded, and goes back to 0.8.0 by the steps of upgrading.md.
The daemons keep their files open, and one log refuses its lines during each hand-over.

    way_back_080.py build/cmd/clogd
"""

import os

import versions  # before the next ones: it puts tests/system on the path
import way_back_070
from scribe import metric
from versions import OLD, read, until


class WayBack(way_back_070.WayBack):
    def configure(self, member, version):
        """0.8.0 has a default for the spool's size, which the way back must lift."""
        with open(member.folder + "/clogd.yaml", "w", encoding="utf-8") as file:
            file.write(f"spool: {member.folder}/spool\n" + "spool-size: 1024TiB\n" * (version == OLD))

    def test_the_steps_of_the_manual_lose_nothing(self):
        self.shell("mkdir old mnt/app mnt/held")
        until(lambda: all(os.path.exists(one.path("held")) for one in self.members), what="all members have the logs")
        loggers = {log: [way_back_070.Logger(member, log) for member in self.members] for log in ("app", "held")}
        loads = [*loggers["app"], *loggers["held"]]
        for logger in loads:
            self.addCleanup(logger.stopping.set)
        loads += self.use_mounts(self.members)
        for member, version in self.steps():
            self.configure(member, version)
            self.shell("echo yes > mnt/held/compact")
            until(lambda: metric(member.mount, "clog_spool_held_bytes") > 0, 60, "it has unsent lines")
            self.hand_over(member, version)
            self.shell("echo no > mnt/held/compact")
            until(lambda: not any(metric(one.mount, "clog_spool_held_bytes") for one in self.members), 60, "they go on")
            self.assert_going_on(loads)
            self.clog("history", "save", "old", "app", "--now")
        for load in loads:
            load.stop()
        self.clog("trim", "app", read(self.member.path("app/readers/clog.history/offset")).decode().strip())
        for log, its_loggers in loggers.items():
            self.assert_logged(its_loggers, log)
        self.assert_nothing_lost_or_repeated()


if __name__ == "__main__":
    versions.main("0.8.0")
