"""The programs of daemons.py and recipes.py. Each has its default settings, and those of its row in the guide."""

import contextlib
import glob
import http.client
import os
import shutil
import signal
import socket
import subprocess
import sys

from loggers import LONG, Logger, Server, guide_cell

from effort import thorough  # of tests/system, which loggers puts on the path
from wait import until

GROUP = "www-data"  # which recipes.py admits to its mounts
ACCESS_LINE = r'127\.0\.0\.1 - - \[[^]]*\] "GET /\?MESSAGE HTTP/1\.1" 204 \S+ "-" "-"'
# Programs that log the lines of their stdin. Each lacks the set-up of its logger.
PYTHON = """
for line in open(0):
    logging.error(line.strip())
    print(line, end="", flush=True)
"""
NODE = """
require('readline').createInterface(process.stdin).on('line', (line) => { logger.info(line); console.log(line); });
"""
JAVA = """public class Main {
    public static void main(String[] arguments) {
        for (var lines = new java.util.Scanner(System.in); lines.hasNextLine();) {
            String line = lines.nextLine();
            LOGGER.info(line);
            System.out.println(line);
        }
    }
}
"""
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
JOB = """#!/bin/sh -e
while read -r line; do echo "$line"; echo "$line" >&3; done
"""
LOGBACK = """<configuration>
  <appender name="file" class="ch.qos.logback.core.{appender}">
    {settings}
    <encoder><pattern>%level %msg%n</pattern></encoder>
  </appender>
  <root level="info"><appender-ref ref="file"/></root>
</configuration>
"""
LOGBACK_POLICY = """<rollingPolicy class="ch.qos.logback.core.rolling.TimeBasedRollingPolicy">
  <fileNamePattern>{path}.%d{{yyyy-MM-dd_HH-mm-ss}}</fileNamePattern>
</rollingPolicy>
"""
SUPERVISORD = """[supervisord]
nodaemon=true
silent=true
childlogdir=.
[program:shop]
command=sh -c 'tee /proc/$PPID/fd/1 < /proc/$PPID/fd/0; kill $PPID'
autorestart=false
"""
NGINX = """daemon off; pid nginx.pid; user {user}; events {{ }}
http {{
  client_body_temp_path t1; proxy_temp_path t2; fastcgi_temp_path t3; uwsgi_temp_path t4; scgi_temp_path t5;
  {settings}
  server {{ listen 127.0.0.1:{port}; return 204; }}
}}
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
LogFormat "%h %l %u %t \"%r\" %>s %b \"%{{Referer}}i\" \"%{{User-Agent}}i\"" combined
"""
HAPROXY = """global
  user haproxy
  {setting}
frontend shop
  bind 127.0.0.1:{port}
  mode http
  log global
  option httplog
  option dontlognull
  timeout client 1h
  http-request return status 204
"""
WSGI = """def application(environment, respond):
    respond("204 No Content", [])
    return []
"""
RSYSLOG = """module(load="imuxsock" SysSock.Use="off")
input(type="imuxsock" Socket="{folder}/socket")
"""


def as_user(logger, user):
    """Gives the user the program's folder. Returns a prefix that runs a command as that user, with GROUP."""
    shutil.chown(logger.folder, user)
    return ["setpriv", "--reuid", user, "--regid", GROUP if user == GROUP else user, "--groups", GROUP]


def java_main(logger, call, jars=()):
    """Compiles a program that logs to this logger, once for all its starts. Returns the arguments that run it."""
    class_path = ["-cp", ":".join([".", *jars])]
    if not os.path.exists(logger.folder + "/Main.class"):
        source = logger.put("Main.java", JAVA.replace("LOGGER", call))
        logger.test.run_program(["javac", *class_path, source], cwd=logger.folder)
    return [*class_path, "Main"]


class Rotating:
    """It closes its file and begins another, again and again."""

    stays_up = False


class Reopening:
    """It opens its file again when logrotate tells it to, after the rename."""

    ordered = False
    reopens_at = signal.SIGUSR1

    def postrotate(self):
        return f"kill -{int(self.reopens_at)} {self.child.pid}"

    def run_logrotate(self, *directives, **options):
        lines = [self.path + " {", "rotate 14", *directives, "postrotate", self.postrotate(), "endscript", "}\n"]
        rules = self.put("rules", "\n".join(lines))
        self.test.run_program(["logrotate", "--force", "--state", self.folder + "/state", rules], **options)

    def rotate(self):
        """For spool/. The gate has no logrotate, and takes its steps itself."""
        if thorough():
            # On any disk, a program that opened the new file before logrotate's chown would be refused.
            self.run_logrotate("su root root", "nocreate" if isinstance(self, Closing) else "create")
        else:
            os.rename(self.path, self.path + ".1")
            self.test.shell(self.postrotate())
        until(lambda: self.has_taken(0) and self.has_reopened(), 60, lambda: f"a new file is opened by {self}")

    def has_reopened(self):
        """Not by the link's text, which ends in "(deleted)" once another user has opened the file, as a worker does."""
        for link in glob.glob(f"/proc/{self.child.pid}/fd/*"):
            with contextlib.suppress(OSError):  # it is closed, its mount has ended, or there is no new file yet
                if os.path.samefile(link, self.path):
                    return True
        return False


class Closing:
    """It opens and closes its file for each message."""

    stays_up = False


class Tee(Logger):
    def command(self):
        return ["tee", "-a", self.path]


class Stdio(Logger):
    def command(self):
        self.test.run_program(["cc", "-o", self.folder + "/stdio", self.put("stdio.c", STDIO)])
        return ["./stdio", self.path]


class Cron(Logger):
    """The crontab's command, run by sh. The job ends at a failed write. Like cron, the test ignores the status."""

    row = "cron"

    def command(self):
        os.chmod(self.put("job", JOB), 0o755)
        return ["sh", "-c", f"exec 3>&1; PATH=.:$PATH; {self.settings[0].split(maxsplit=5)[5]}; true"]


class Python(Logger):
    row = "Python"
    handler = None  # in place of the guide's

    def command(self):
        setup = f"import logging.handlers, sys; logging.getLogger().addHandler({self.handler or self.settings[0]})"
        return [sys.executable, "-c", setup + PYTHON, self.path]


class PythonBySize(Rotating, Python):
    handler = f"logging.handlers.RotatingFileHandler(sys.argv[1], maxBytes={LONG}, backupCount=3)"


class PythonByTime(Rotating, Python):
    handler = "logging.handlers.TimedRotatingFileHandler(sys.argv[1], when='S', backupCount=3)"


class Pino(Reopening, Logger):
    row, shape = "pino", r'\{"level":30,"time":\d+,"pid":\d+,"hostname":"[^"]*","msg":"MESSAGE"\}'
    reopens_at = signal.SIGHUP

    def command(self):
        return ["node", "-e", f"const pino = require('pino'), file = {self.settings[0]}, logger = pino(file);"
                f"process.on('SIGHUP', () => file.reopen());{NODE}"]


class Winston(Logger):
    row, shape = "winston", r'\{"level":"info","message":"MESSAGE"\}'

    def command(self):
        return ["node", "-e", "const winston = require('winston');"
                f"const logger = winston.createLogger({{ transports: [{self.settings[0]}] }});{NODE}"]


class Logback(Logger):
    row, shape = "logback", "INFO MESSAGE"
    appender, policy = "FileAppender", ""

    def command(self):
        settings = self.settings[0] + self.policy.format(path=self.path)
        self.put("logback.xml", LOGBACK.format(appender=self.appender, settings=settings))
        jars = [f"/usr/share/java/{name}.jar" for name in ("logback-classic", "logback-core", "slf4j-api")]
        return ["java", *java_main(self, 'org.slf4j.LoggerFactory.getLogger("shop")', jars)]


class LogbackByTime(Rotating, Logback):
    appender, policy = "rolling.RollingFileAppender", LOGBACK_POLICY


class Java(Logger):
    """java.util.logging, as the guide sets it up to stay up. By default it writes XML."""

    row, shape = "java.util.logging", "  <message>MESSAGE</message>"
    other = r"<\?xml .*\?>|<!DOCTYPE .*>|</?(log|record)>|  <(?!message)(\w+)>[^<]*</\2>"

    def properties(self):
        return guide_cell(self.row, 2)

    def command(self):
        lines = ["handlers = java.util.logging.FileHandler", *self.settings,
                 *("java.util.logging.FileHandler." + line for line in self.properties())]
        settings = self.put("logging.properties", "\n".join(lines))
        return ["java", "-Djava.util.logging.config.file=" + settings,
                *java_main(self, "java.util.logging.Logger.getGlobal()")]


class JavaBySize(Rotating, Java):
    """It does not append, so its writes come as requests."""

    def properties(self):
        return [f"limit = {LONG}", "count = 3"]


class Php(Closing, Logger):
    row, shape = "PHP", r"\[[^]]*\] MESSAGE"

    def command(self):
        return ["php", "-c", self.put("php.ini", self.settings[0]), "-r",
                "while ($line = fgets(STDIN)) { error_log(trim($line)); echo $line; }"]


class Supervisord(Logger):
    """Its child prints the messages, and supervisord copies them to the stdout_logfile."""

    row = "supervisord"
    size = 0

    def command(self):
        rotation = f"stdout_logfile_maxbytes={self.size}" if self.size else self.settings[1]
        settings = f"{self.settings[0]}\n{rotation}\n"
        return ["supervisord", "-c", self.put("supervisord.conf", SUPERVISORD + settings)]


class SupervisordBySize(Rotating, Supervisord):
    """Its child writes whole lines. Otherwise supervisord could rotate in the middle of one."""

    size = LONG


class Nginx(Reopening, Server):
    row, shape = "nginx", ACCESS_LINE

    def command(self):
        """Its workers reopen the file themselves, and the mounts of daemons.py admit only root."""
        settings = NGINX.format(user=GROUP if self.test.spooled else "root", settings=" ".join(self.settings),
                                port=self.port)
        return ["nginx", "-p", self.folder, "-e", "stderr", "-c", self.put("nginx.conf", settings)]


class Apache(Reopening, Server):
    row, shape = "Apache", ACCESS_LINE

    def command(self):
        settings = self.put("apache.conf", APACHE.format(port=self.port) + self.settings[0])
        return ["apache2", "-d", self.folder, "-f", settings, "-DNO_DETACH"]


class Haproxy(Server):
    """It clears O_APPEND on its stdout before the first line.

    On any file, a thread drops its line if another thread's write takes long. One connection stays with one thread.
    """

    row, shape = "HAProxy", r'127\.0\.0\.1:\d+ \[[^]]*\] shop [^"]* 204 [^"]* "GET /\?MESSAGE HTTP/1\.1"'
    other = r"Proxy \S+ stopped .*"
    chatter = r"(\[WARNING\] .* Proxy \S+ stopped .*\n)*"
    long = 800
    ends_at = signal.SIGUSR1

    def command(self):
        self.put("haproxy.cfg", HAPROXY.format(setting=self.settings[0], port=self.port))
        return ["sh", "-c", "exec haproxy -db -f haproxy.cfg " + self.settings[1]]

    def start(self):
        super().start()
        self.connection = http.client.HTTPConnection("127.0.0.1", self.port)
        self.test.addCleanup(self.connection.close)

    def say(self, text):
        self.connection.request("GET", "/?" + text)
        with self.connection.getresponse() as response:
            self.test.assertEqual(response.status, 204)

    def end(self):
        self.connection.close()
        super().end()


class Gunicorn(Reopening, Server):
    """The messages go to its --access-logfile, and its other lines to the --error-logfile."""

    row, shape, other = "Gunicorn", ACCESS_LINE, r"\[[^]]*\] \[\d+\] \[INFO\] .*"

    def command(self):
        self.put("shop.py", WSGI)
        options = ["--bind", f"127.0.0.1:{self.port}", *self.settings[0].split()]
        return [*as_user(self, GROUP), "gunicorn", *options, "shop"]


class Rsyslog(Reopening, Server):
    row, shape, other = "rsyslog", r"\S+ \S+ shop: MESSAGE", r"\S+ \S+ rsyslogd: +\[origin .*"
    reopens_at = signal.SIGHUP

    def command(self):
        settings = RSYSLOG.format(folder=self.folder) + self.settings[0] + "\n"
        return ["rsyslogd", "-n", "-i", "NONE", "-f", self.put("rsyslog.conf", settings)]

    def listens(self):
        return os.path.exists(self.folder + "/socket")

    def say(self, text):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            sender.sendto(f"<14>shop: {text}".encode(), self.folder + "/socket")


class Database(Server):
    """A server whose own client sends it a statement for each message. The statement returns the message."""

    statement = "SELECT 'MESSAGE';"

    def client_command(self):
        raise NotImplementedError

    def listens(self):
        probe = self.test.spawn(self.client_command(), stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                stderr=subprocess.DEVNULL)
        return probe.communicate(self.statement.replace("MESSAGE", "up").encode() + b"\n")[0] == b"up\n"

    def start(self):
        super().start()
        self.client = self.spawn(self.client_command())
        self.test.addCleanup(self.client.kill)  # the server's stop may wait for its clients

    def say(self, text):
        self.client.stdin.write(self.statement.replace("MESSAGE", text).encode() + b"\n")
        self.await_echo(self.client, text)

    def end(self):
        self.client.communicate()
        super().end()


class Redis(Closing, Reopening, Database):
    row, shape, other = "Redis", r"\d+:M [\w :.]+ # MESSAGE", r"\d+:([CM] [\w :.]+ [#*]|signal-handler) (?!.*line-\d).*"
    statement = """EVAL "redis.log(redis.LOG_WARNING, ARGV[1]); return ARGV[1]" 0 MESSAGE"""
    long = 800

    def command(self):
        settings = self.put("redis.conf", f"port 0\nunixsocket socket\n{self.settings[0]}\n")
        return [*as_user(self, "redis"), "redis-server", settings]

    def client_command(self):
        return ["redis-cli", "-s", self.folder + "/socket"]

    def postrotate(self):
        """Redis needs no signal. A snapshot makes its child log, too."""
        return " ".join([*self.client_command(), "BGSAVE", "SCHEDULE", "> /dev/null"])

    def has_reopened(self):
        return os.path.exists(self.path)


class Postgres(Database):
    """Its logging_collector names the files in log_directory by their time."""

    row, shape = "PostgreSQL", r"\S+ \S+ \S+ \[\d+\] LOG:  statement: SELECT 'MESSAGE';"
    other = r"\S+ \S+ \S+ \[\d+\] (LOG:  (?!.*line-\d).*|FATAL:  the database system is starting up)"
    chatter = r"(.* LOG:  redirecting log output .*\n.* HINT:  Future log output .*\n)*"

    def tool(self, name):
        return max(glob.glob("/usr/lib/postgresql/*/bin/" + name))

    def command(self):
        user = as_user(self, "postgres")
        if not os.path.exists(self.folder + "/data"):
            self.test.run_program([*user, self.tool("initdb"), "--no-sync", "--auth=trust", "--no-locale", "data"],
                                  cwd=self.folder)
        self.put("data/postgresql.conf", "\n".join([*self.settings, "log_statement = all\n"]))
        return [*user, self.tool("postgres"), "-D", "data", "-h", "", "-k", self.folder]

    def client_command(self):
        return [self.tool("psql"), "-XAt", "-h", self.folder, "-U", "postgres"]

    def rotate(self):
        """The name of its file changes only with the second."""
        names = set(os.listdir(self.files))
        until(lambda: self.test.run_program(self.client_command(), b"SELECT pg_rotate_logfile();")
              and set(os.listdir(self.files)) - names, 60, lambda: f"a new file of {self}")


class Mariadb(Reopening, Database):
    """The messages go to its general_log_file, and most other lines to log_error."""

    row, shape = "MariaDB", r"(?:\d+ +[\d:]+|\t)\t +\d+ Query\tSELECT 'MESSAGE'"
    other = r"(?!.*(line-\d|\[ERROR\])).*"
    chatter = r"(.* \[Warning\] .*(MAC address|max_open_files).*\n)*"  # before it has opened its log

    def command(self):
        user = as_user(self, GROUP)
        places = [f"--datadir={self.folder}/data", f"--tmpdir={self.folder}"]
        if not os.path.exists(self.folder + "/data"):
            self.test.run_program([*user, "mariadb-install-db", "--no-defaults", *places, "--skip-name-resolve"],
                                  cwd=self.folder, quiet=False)
        settings = self.put("my.cnf", "\n".join(["[mariadbd]", "general_log", *self.settings, ""]))
        return [*user, "mariadbd", "--defaults-file=" + settings, *places, f"--socket={self.folder}/socket",
                "--skip-networking"]

    def client_command(self):
        return ["mariadb", "--no-defaults", "--unbuffered", "--skip-column-names", "--socket", self.folder + "/socket"]

    def postrotate(self):
        return " ".join([*self.client_command(), "-e", "'FLUSH LOCAL ERROR LOGS, GENERAL LOGS'"])
