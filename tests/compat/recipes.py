"""Real programs log to `spool/` as the guide says, through an outage, their rotation, crashes, a reload and a stop.

None stalls or ends, and in the end each log has every message once and whole. Each program runs at a member's mount or
at a `clog mount`; at both when thorough. The mounts admit one group, as the package's do, and a keeper stands in for
systemd's store of descriptors.
"""

import contextlib
import os
import signal
import sys

import programs
from loggers import LoggersTest
from programs import GROUP, Closing, Postgres, Reopening, Rotating

import cluster  # of tests/system, which loggers puts on the path
import member
from effort import by_effort, in_turn, thorough_only
from keeper import KeptMember
from member import read
from spooled import PASSES
from wait import until

OPTIONS = ("--allow-other", "--mode", "660", "--owner", "root:" + GROUP)


class Client(member.Member):
    """A `clog mount`, with what a member has for starting and ending."""

    def command(self):
        return [cluster.clog(), "mount", self.mount, *self.options]


class KeptClient(KeptMember, Client):
    pass


class SpoolTest(LoggersTest):
    spooled = True
    options = OPTIONS

    def new_member(self, name="one", *options):
        one = KeptMember(name, *options)
        one.options += ("--spool", one.folder + "/spool")
        os.chmod(one.folder, 0o755)
        self.members.append(one)
        return one


class Recipes(SpoolTest):
    """The programs come in groups, each of which an emulated processor can carry."""

    kinds = [programs.Tee, programs.Stdio, programs.Python, programs.PythonByTime, programs.PythonBySize, programs.Pino,
             programs.Nginx, programs.Winston, programs.Haproxy, programs.Rsyslog, programs.Cron]
    pace_s = by_effort(0.02, 0.1)

    def setUp(self):
        super().setUp()
        self.far = KeptClient("far", "--server", f"{self.net}.1:8400", *OPTIONS)
        self.far.options += ("--spool", self.far.folder + "/spool")
        self.far.mount = self.member.folder + "/far"
        self.addCleanup(self.far.close)
        self.addCleanup(lambda: print("---- clog mount said:\n" + self.far.told(), file=sys.stderr))
        self.mounts = (self.member, self.far)
        self.launch(self.far)

    def give_up(self):
        self.far.kill()
        super().give_up()

    def awaiting_mount(self, one):
        def mounted():
            return sum(one.told().count(f"event={name} ") for name in ("mounted", "mount_continued"))
        times = mounted()
        return lambda: until(lambda: mounted() > times, 60, f"{one.name} has its mount")

    def launch(self, one):
        await_mount = self.awaiting_mount(one)
        one.launch()
        await_mount()

    def crash(self):
        for one in self.mounts:
            one.kill()
            self.launch(one)

    def reload(self):
        for one in self.mounts:
            await_mount = self.awaiting_mount(one)
            one.process.send_signal(signal.SIGUSR2)
            await_mount()

    def rotate(self):
        with self.seeing("moved_from,create", self.having(Rotating, Reopening, Postgres)):
            for logger in self.having(Reopening, Postgres):
                logger.rotate()
        self.let_log()

    @contextlib.contextmanager
    def without(self, loggers):
        """As under the drop-in, these programs end before the mount does, and start after it."""
        for logger in loggers:
            logger.suspend()
        yield
        self.await_health()
        for logger in loggers:
            logger.resume()
        self.let_log()

    def go_through_an_outage(self):
        for other in self.members[1:]:
            other.kill()
        self.let_log()
        self.rotate()
        self.await_outage()
        self.let_log()
        if PASSES:
            self.crash()
            self.rotate()
        self.end_outage()
        self.let_log()

    def go_through_a_stop(self):
        closing = self.having(Closing)
        staying = closing + [logger for logger in self.loggers if logger.stays_up and PASSES]
        with self.without([logger for logger in self.loggers if logger not in staying]):
            before = {logger: logger.count for logger in closing}
            for one in reversed(self.mounts):
                self.assertEqual(one.stop(), 0)
                one.keeper.settle()
                one.keeper.drop()
            for logger in self.having(programs.Php):
                logger.chatter = r"(line-.*\n)*"  # the messages that it could not log
            if staying:
                self.let_log(loggers=staying)
            for one in self.mounts:
                self.launch(one)
            for logger, count in before.items():
                logger.may_lack = range(count, logger.count + 1)

    def test_no_program_stalls_and_every_line_is_stored_once(self):
        for one in self.mounts:
            mode = read(one.path("status/spool")).decode().splitlines()[0]
            self.assertEqual("as requests" in mode, not PASSES, mode)
        self.loggers = [kind(self, mount) for turn, mount in enumerate(("mnt", "far"))
                        for kind in in_turn(self.kinds, turn, 2)]
        self.let_log()
        self.go_through_an_outage()
        with self.without([] if PASSES else self.loggers):
            self.crash()
        self.reload()
        self.rotate()
        self.go_through_a_stop()
        self.rotate()
        self.finish_all()
        self.assertNotRegex(self.member.told() + self.far.told(), "event=spool_(lost|repeated|held|failed)")


@thorough_only("needs dev/deps loggers")
class Servers(Recipes):
    kinds = [programs.Php, programs.Supervisord, programs.SupervisordBySize, programs.Apache, programs.Gunicorn]


@thorough_only("needs dev/deps loggers")
class Java(Recipes):
    kinds = [programs.Java, programs.JavaBySize, programs.Logback, programs.LogbackByTime]


@thorough_only("needs dev/deps loggers")
class Databases(Recipes):
    kinds = [programs.Redis, programs.Postgres, programs.Mariadb]


@thorough_only("needs logrotate")
class Logrotate(SpoolTest):
    """What docs/reference/programs.md says of it."""

    count = 1

    def test_no_rule_harms_the_daemons_lines(self):
        nginx = programs.Nginx(self)
        self.loggers = [nginx]

        def rotate(*directives, **options):
            self.let_log(5)
            nginx.run_logrotate(*directives, **options)
            return sorted(set(os.listdir(nginx.files)) - {"access.log", "error.log"})

        self.assertEqual(rotate(status=1), [])
        self.assertIn("insecure permissions", self.complaint)
        self.assertEqual(rotate("su root root", "notifempty", "compress", "create"), [])
        self.assertEqual(rotate("su root root", "create 0640 www-data adm"), ["access.log.1"])
        self.assertEqual(rotate("su root root", "copytruncate"), ["access.log.1", "access.log.2"])
        rotate("su root root", "compress", status=1)
        self.assertIn("Operation not permitted", self.complaint)
        self.let_log()
        self.finish_all()


if __name__ == "__main__":
    member.main()
