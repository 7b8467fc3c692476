"""The guide's recipes for loggers, taken from its page, go through an outage and a stop of clogd.

No program may end. The outage costs no message, and after the stop each logs again in the way that the page names.
"""

import glob
import os
import re
import shutil
import socket
import sys

from loggers import ACCESS_LINE, HERE, JAVA, NGINX, NODE, PACE_S, PINO_LINE, PYTHON, Logger, LoggersTest, Server

import member  # of tests/system, which loggers puts on the path
from effort import by_effort
from wait import until

sys.path.insert(0, os.path.join(HERE, "..", "docs"))

from pages import blocks, program, text  # noqa: E402

PAGE = "docs/guide/writing.md"
RSYSLOG = """module(load="imuxsock" SysSock.Use="off")
input(type="imuxsock" Socket="{folder}/socket")
"""
JOB = """#!/bin/sh -e
while read -r line; do echo "$line"; echo "$line" >&3; done
"""


def code(row, column=1):
    """The pieces of code in a cell of the page's tables."""
    line, = re.findall(rf"^\| {row} \|.*", text(PAGE), re.M)
    return [piece.replace("\\|", "|") for piece in re.findall("`(.*?)`", line.split(" | ")[column])]


class Recipe:
    def local(self, recipe):
        """The recipe with this program's own log and folder."""
        return re.sub(r"/var/log/\w+", self.folder, recipe).replace("/mnt/clog/log", self.log)

    def link(self, name):
        (_, links), = blocks(PAGE, "PostgreSQL and java.util.logging")
        if not os.path.islink(f"{self.folder}/{name}"):
            self.test.shell(self.local(next(line for line in links.splitlines() if line.endswith(name))))

    def revive(self):
        """Does what the page says makes it log again."""


class Python(Recipe, Logger):
    def command(self):
        return [sys.executable, "-c", self.local(program(PAGE, "logging.FileHandler):")) + PYTHON]


class Pino(Recipe, Logger):
    library, shape = "pino", PINO_LINE

    def command(self):
        rest = f"const {self.library} = require('{self.library}'), logger = {code(self.library)[0]};{NODE}"
        return ["node", self.put("main.js", self.local(program(PAGE, "new Writable")) + rest)]


class Winston(Pino):
    library, shape = "winston", r'\{"level":"info","message":"MESSAGE"\}'


class Nginx(Recipe, Server):
    shape, other = ACCESS_LINE, r"\S+ \S+ \[(alert|emerg)\] .*"

    def command(self):
        settings = NGINX.format(user="www-data", logging=self.local(" ".join(code("nginx"))), port=self.port)
        self.options = ["-p", self.folder, "-e", "stderr", "-c", self.put("nginx.conf", settings)]
        return ["nginx", *self.options]

    def revive(self):
        self.test.run_program(code("nginx", 2)[0].split() + self.options, quiet=False)


class Rsyslog(Recipe, Server):
    shape, other = r"\S+ \S+ shop: MESSAGE", r"\S+ \S+ rsyslogd: .*"

    def command(self):
        settings = RSYSLOG.format(folder=self.folder) + self.local(code("rsyslog")[0])
        return ["rsyslogd", "-n", "-i", "NONE", "-f", self.put("rsyslog.conf", settings)]

    def listens(self):
        return os.path.exists(self.folder + "/socket")

    def say(self, text):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            sender.sendto(f"<14>shop: {text}".encode(), self.folder + "/socket")


class Cron(Recipe, Logger):
    """The crontab's command, run by sh. The job ends at a failed write. Like cron, the test ignores the status."""

    def command(self):
        os.chmod(self.put("job", JOB), 0o755)
        return ["sh", "-c", f"exec 3>&1; PATH=.:$PATH; {self.local(code('cron')[0]).split(maxsplit=5)[5]}; true"]

    def revive(self):
        self.restart()


class Postgres(Recipe, Server):
    shape, other = r'''\{"timestamp":.*,"message":"statement: SELECT 'MESSAGE';",[^{]*\}''', r'\{"timestamp":[^{]*\}'

    def command(self):
        tools = os.path.dirname(max(glob.glob("/usr/lib/postgresql/*/bin/initdb")))
        as_postgres = ["setpriv", "--reuid=postgres", "--regid=postgres", "--clear-groups"]
        shutil.chown(self.folder, "postgres")
        self.test.run_program([*as_postgres, tools + "/initdb", "--no-sync", "--auth=trust", "--no-locale", "data"],
                              cwd=self.folder)
        self.link("clog.json")
        self.put("data/postgresql.conf", self.local(program(PAGE, "logging_collector")) + "log_statement = all\n")
        self.psql = [tools + "/psql", "-XAt", "-h", self.folder, "-U", "postgres"]
        return [*as_postgres, tools + "/postgres", "-D", "data", "-h", "", "-k", self.folder]

    def listens(self):
        probe = self.spawn([*self.psql, "-c", ""])
        probe.communicate()
        return probe.returncode == 0

    def start(self):
        super().start()
        self.client = self.spawn(self.psql)
        self.test.addCleanup(self.client.kill)  # the server's stop waits for its clients

    def say(self, text):
        self.client.stdin.write(f"SELECT '{text}';\n".encode())
        self.await_echo(self.client, text)

    def end(self):
        self.client.communicate()
        super().end()

    def revive(self):
        self.test.run_program([*self.psql, "-c", code("PostgreSQL", 2)[0]])


class Java(Recipe, Logger):
    shape = r"\S+ INFO MESSAGE"

    def command(self):
        self.link("clog.log")
        settings = self.put("logging.properties", self.local(program(PAGE, "FileHandler.pattern")))
        source = self.put("Main.java", JAVA.replace("LOGGER", "java.util.logging.Logger.getGlobal()"))
        return ["java", "-Djava.util.logging.config.file=" + settings, source]

    def revive(self):
        self.restart()


USUAL = [Python, Pino, Winston, Nginx, Rsyslog, Cron]
RECIPES = by_effort(USUAL, USUAL + [Postgres, Java])


class Recipes(LoggersTest):
    options = ("--allow-other", "--mode", "666")

    def test_no_program_ends_and_each_logs_again(self):
        os.chmod(self.member.folder, 0o755)
        self.loggers = [recipe(self) for recipe in RECIPES]
        self.let_log()
        for other in self.members[1:]:
            other.kill()
        self.await_outage()
        self.let_log()
        self.end_outage()
        self.member.hand_over()
        self.await_health()
        self.let_log()
        before = {logger: logger.count for logger in self.loggers}
        for logger, count in before.items():
            logger.await_stored(range(count))

        self.assertEqual(self.member.stop(), 0)
        self.let_log(int(1.5 / PACE_S))  # nginx writes once a second
        self.loggers[RECIPES.index(Cron)].restart()
        self.let_log()

        self.member.launch()
        self.await_health()
        for logger in self.loggers:
            logger.revive()
        for logger, count in [(logger, logger.count) for logger in self.loggers]:
            until(lambda: max(logger.stored()) >= count, 60, lambda: f"new messages of {logger}")
        after = {logger: logger.count for logger in self.loggers}
        self.let_log()
        for logger in self.loggers:
            with self.subTest(logger.name):
                logger.finish(may_lack=range(before[logger], after[logger]))


if __name__ == "__main__":
    member.main()
