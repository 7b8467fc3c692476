"""Real loggers on `buffered` go through a killed leader, an outage, a reload and their own rotation.

They have their default settings, except that they rotate every second. Each runs at a member's mount or at a
`clog mount`; at both when thorough. In the end each log has every message once and whole.
"""

import signal
import subprocess
import sys

from loggers import ACCESS_LINE, JAVA, LONG, NGINX, NODE, PINO_LINE, PYTHON, Logger, LoggersTest, Server

import member  # of tests/system, which loggers puts on the path
from effort import by_effort, in_turn, thorough
from member import read
from wait import until

STDIO = r"""#include <stdio.h>
int main(int argc, char **argv)
{
    char line[4096];
    FILE *log = fopen(argv[1], "a");
    while (log != NULL && fgets(line, sizeof line, stdin) != NULL)
        if (fprintf(log, "%s", line) < 0 || fputs(line, stdout) < 0 || fflush(stdout) != 0)
            return 1;
    return log == NULL || fclose(log) != 0;
}
"""
PINO = """const pino = require('pino'), file = pino.destination(process.argv[1]), logger = pino(file);
process.on('SIGHUP', () => file.reopen());
"""
LOGBACK = """<configuration>
  <appender name="file" class="ch.qos.logback.core.rolling.RollingFileAppender">
    <file>{path}</file>
    <rollingPolicy class="ch.qos.logback.core.rolling.TimeBasedRollingPolicy">
      <fileNamePattern>{path}.%d{{yyyy-MM-dd_HH-mm-ss}}</fileNamePattern>
    </rollingPolicy>
    <encoder><pattern>%level %msg%n</pattern></encoder>
  </appender>
  <root level="info"><appender-ref ref="file"/></root>
</configuration>
"""
SUPERVISORD = """[supervisord]
nodaemon=true
silent=true
childlogdir=.
[program:shop]
command=sh -c 'tee /proc/$PPID/fd/1 < /proc/$PPID/fd/0; kill $PPID'
autorestart=false
stdout_logfile={path}
stdout_logfile_maxbytes={size}
"""
APACHE = r"""LoadModule mpm_event_module /usr/lib/apache2/modules/mod_mpm_event.so
LoadModule authz_core_module /usr/lib/apache2/modules/mod_authz_core.so
LoadModule alias_module /usr/lib/apache2/modules/mod_alias.so
ServerName localhost
Listen 127.0.0.1:{port}
User www-data
Group www-data
PidFile apache.pid
ErrorLog errors
Redirect 204 /
CustomLog {path} "%h %l %u %t \"%r\" %>s %b \"%{{Referer}}i\" \"%{{User-Agent}}i\""
"""
LOGROTATE = """{path} {{
  rotate 14
  compress
  delaycompress
  postrotate
    kill -{number} {pid}
  endscript
}}
"""


class Rotating:
    """It closes its file and renames it, again and again."""


class Reopening:
    """It opens its file again at a signal, which logrotate sends after the rename."""

    ordered = False
    reopens_at = signal.SIGUSR1

    def rotate(self):
        rules = self.put("rules", LOGROTATE.format(path=self.path, number=int(self.reopens_at), pid=self.child.pid))
        self.test.run_program(["logrotate", "--force", "--state", self.folder + "/state", rules])


class Tee(Logger):
    def command(self):
        return ["tee", "-a", self.path]


class Stdio(Logger):
    def command(self):
        self.test.run_program(["cc", "-o", self.folder + "/stdio", self.put("stdio.c", STDIO)])
        return ["./stdio", self.path]


class Python(Logger):
    handler = "FileHandler(sys.argv[1])"

    def command(self):
        setup = f"import logging.handlers, sys; logging.getLogger().addHandler(logging.{self.handler})"
        return [sys.executable, "-c", setup + PYTHON, self.path]


class PythonBySize(Rotating, Python):
    handler = f"handlers.RotatingFileHandler(sys.argv[1], maxBytes={LONG}, backupCount=3)"


class PythonByTime(Rotating, Python):
    handler = "handlers.TimedRotatingFileHandler(sys.argv[1], when='S', backupCount=3)"


class Pino(Reopening, Logger):
    shape = PINO_LINE
    reopens_at = signal.SIGHUP

    def command(self):
        return ["node", "-e", PINO + NODE, self.path]


class Logback(Rotating, Logger):
    shape = "INFO MESSAGE"

    def command(self):
        self.put("logback.xml", LOGBACK.format(path=self.path))
        jars = [f"/usr/share/java/{name}.jar" for name in ("logback-classic", "logback-core", "slf4j-api")]
        source = self.put("Main.java", JAVA.replace("LOGGER", 'org.slf4j.LoggerFactory.getLogger("shop")'))
        return ["java", "-cp", ":".join([".", *jars]), source]


class Php(Logger):
    """It opens and closes the file for each message."""

    shape = r"\[[^]]*\] MESSAGE"

    def command(self):
        return ["php", "-d", "error_log=" + self.path, "-r",
                "while ($line = fgets(STDIN)) { error_log(trim($line)); echo $line; }"]


class Supervisord(Rotating, Logger):
    """Its child writes whole lines. Otherwise supervisord could rotate in the middle of one."""

    def command(self):
        return ["supervisord", "-c", self.put("supervisord.conf", SUPERVISORD.format(path=self.path, size=LONG))]


class Nginx(Reopening, Server):
    shape = ACCESS_LINE

    def command(self):
        """Its workers reopen the file themselves, and by default the mount admits only its own user."""
        settings = NGINX.format(user="root", logging=f"access_log {self.path};", port=self.port)
        return ["nginx", "-p", self.folder, "-e", "stderr", "-c", self.put("nginx.conf", settings)]


class Apache(Reopening, Server):
    shape = ACCESS_LINE

    def command(self):
        settings = self.put("apache.conf", APACHE.format(path=self.path, port=self.port))
        return ["apache2", "-d", self.folder, "-f", settings, "-DNO_DETACH"]


USUAL = [Tee, Stdio, Python, PythonBySize, PythonByTime, Pino, Nginx]
PROGRAMS = by_effort(USUAL, USUAL + [Logback, Php, Supervisord, Apache])


class Daemons(LoggersTest):
    def having(self, *kinds):
        return [logger for logger in self.loggers if isinstance(logger, kinds)]

    def run_logrotate(self):
        for logger in self.having(Reopening) if thorough() else ():
            logger.rotate()

    def see_all_rotate(self):
        """The kernel reports each rename that has succeeded."""
        rotating = self.having(Rotating, Reopening) if thorough() else self.having(Rotating)
        folders, path = {logger.log + "/" for logger in rotating}, self.member.folder + "/renamed"
        with open(path, "wb") as renamed:
            watcher = self.spawn(["inotifywait", "-m", "-e", "moved_from", "--format", "%w", *folders],
                                 stdout=renamed, stderr=subprocess.PIPE)
        self.assertIn(b"Watches established.\n", watcher.stderr)
        self.run_logrotate()

        def waiting():
            return folders - set(read(path).decode().split())
        until(lambda: not waiting(), 60, lambda: f"a rename in {waiting()}")
        watcher.terminate()
        watcher.communicate()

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

        for logger in self.loggers:
            with self.subTest(logger.name):
                logger.finish()
                self.assertEqual(logger.complaints(), "", logger.name)
        self.assertNotIn("buffered_lost", self.member.told() + self.far_said())


if __name__ == "__main__":
    member.main()
