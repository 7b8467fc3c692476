"""The mounts go on while the program behind them is replaced: by SIGUSR2, and by systemd after a crash."""

import collections
import contextlib
import errno
import os
import select
import shutil
import signal
import subprocess
import sys
import threading

import search_path  # noqa: F401
import kernel
import member
from effort import by_effort
from keeper import ENDED, KeptMember
from wait import until
from writing import WritingTest

TIMES = by_effort(7, 20, 100)  # that the program is replaced
CRASHES = by_effort(4, 10, 50)
RESENDS = kernel.RELEASE >= (6, 9)  # it sends again what was not answered, so the mount outlives a crash

NGINX = """
daemon off;
master_process off;
pid {folder}/nginx.pid;
error_log {mount}/append error;
events {{ }}
http {{
  log_format short 'nginx $request_uri';
  access_log {mount}/log/lines short;
  client_body_temp_path {folder}/t1; proxy_temp_path {folder}/t2; fastcgi_temp_path {folder}/t3;
  uwsgi_temp_path {folder}/t4; scgi_temp_path {folder}/t5;
  server {{ listen unix:{folder}/nginx; return 204; }}
}}
"""
RSYSLOG = """
module(load="imuxsock" SysSock.Use="off")
input(type="imuxsock" Socket="{folder}/rsyslog" RateLimit.Interval="0")
template(name="line" type="string" string="%msg:R,ERE,1,FIELD:(rsyslog [0-9]+)--end%\\n")
action(type="omfile" file="{mount}/log/lines" template="line")
"""
# Each gets on by one line a turn. Shells with the file open, and a container that has a mount table of its own.
WRITERS = {
    "nginx": "curl -sf --unix-socket nginx http://localhost/$i || exit 1",
    "rsyslog": "logger -u rsyslog -t test rsyslog $i || exit 1",
    "shell": "echo shell $i >&5 || exit 1",
    "opening": "echo opening $i >> mnt/append || exit 1",
    "printf": "printf 'printf %s\\n' $i >&6 || exit 1",
    "python": None,
    "container": "echo container $i >> mnt/append || exit 1",
}
# Copies a follow to stderr, and says on stdout when it is about to wait.
WAITER = """
import os, select, sys
file, waiter = os.open(sys.argv[1], os.O_RDONLY | os.O_NONBLOCK), getattr(select, sys.argv[2])()
waiter.register(file, select.POLLIN)
while True:
    print("waits")
    waiter.poll()
    os.write(2, os.read(file, 100))
"""


def has_open(process, name):
    """Whether a process has a file of that name open."""
    folder = f"/proc/{process.pid}/fd/"
    with contextlib.suppress(FileNotFoundError):
        return any(os.readlink(folder + number).endswith("/" + name) for number in os.listdir(folder))
    return False


def replace(one):
    """Has a member's program replaced by a new file, and tells it."""
    new = one.program + ".new"
    shutil.copy(os.environ["CLOGD"], new)
    os.rename(new, one.program)
    one.hand_over()


class Replaced(member.Member):
    """A member whose program has a path of its own."""

    def __init__(self, name="one", *options):
        super().__init__(name, *options)
        self.program = self.folder + "/clogd"
        shutil.copy(os.environ["CLOGD"], self.program)

    def command(self):
        return [self.program, *super().command()[1:]]


class Programs(member.MemberTest):
    """Programs that others wrote go on with the files that they have open."""

    limit_s = 120

    def new_member(self, name="one", *options):
        self.members.append(Replaced(name, *options))
        return self.members[-1]

    def write(self, name, text):
        with open(f"{self.member.folder}/{name}", "w", encoding="ascii") as file:
            file.write(text.format(folder=self.member.folder, mount=self.mount))

    def begin(self, name, line):
        """A loop that writes until there is a file called stop, and says how much it wrote."""
        loop = f"i=0; while [ ! -e stop ]; do {line}; i=$((i + 1)); done; echo $i"
        unshare = ["unshare", "-m", "--propagation", "private"] if name == "container" else []
        with open(f"{self.member.folder}/{name}.count", "wb") as count:
            return self.spawn([*unshare, "bash", "-c", "exec 5>>mnt/append 6>>mnt/log/lines; " + loop], stdout=count)

    def names(self):
        """What tells the files apart, for all that an agent could remember."""
        found = {}
        for path in ("", "log", "log/next", "log/stream", "append", "log/lines", "records/0", "cluster", "status/term"):
            status = os.stat(self.member.path(path))
            found[path] = status.st_dev, status.st_ino
        return found

    def test_nothing_that_is_open_notices(self):
        self.shell("echo first > mnt/append")
        self.write("nginx.conf", NGINX)
        self.write("rsyslog.conf", RSYSLOG)
        folder = self.member.folder
        self.spawn(["nginx", "-p", folder, "-c", folder + "/nginx.conf", "-e", "stderr"])
        self.spawn(["rsyslogd", "-n", "-f", folder + "/rsyslog.conf", "-i", folder + "/rsyslog.pid"])
        until(lambda: os.path.exists(folder + "/nginx") and os.path.exists(folder + "/rsyslog"), 60, "both listen")
        readers = [self.spawn(["bash", "-c", command]) for command in (
            "tail -s 0.1 -n +1 -f mnt/log/stream > tailed", "exec > followed; echo first; exec cat mnt/log/follow")]
        until(lambda: has_open(readers[1], "follow"), 60, "cat follows")
        writers = {name: self.begin(name, line) for name, line in WRITERS.items() if line}
        python = Python(self.member.path("append"))
        names = self.names()
        for _ in range(TIMES):
            replace(self.member)
            self.assertEqual(self.names(), names)
        with open(folder + "/stop", "w", encoding="ascii"):
            pass
        expected = collections.Counter({b"first\n": 1})
        for name, writer in writers.items():
            self.assertEqual(writer.wait(60), 0, name)
            count = int(member.read(f"{folder}/{name}.count"))
            self.assertGreater(count, 0, name)
            expected.update(f"{name} {'/' if name == 'nginx' else ''}{i}\n".encode() for i in range(count))
        expected.update(python.end())
        until(lambda: self.next() >= sum(expected.values()), 60, "rsyslogd has written all")
        log = member.read(self.member.path("log/stream"))
        self.assertEqual(collections.Counter(log.splitlines(keepends=True)) - expected, {})
        self.assertEqual(expected - collections.Counter(log.splitlines(keepends=True)), {})
        for name in ("tailed", "followed"):
            until(lambda n=name: os.path.getsize(f"{folder}/{n}") >= len(log), 60, name + " has it all")
            self.assert_same(member.read(f"{folder}/{name}"), log, name)
        print(f"{TIMES} programs, {sum(expected.values())} records", flush=True)

    def test_what_is_half_done_goes_on(self):
        answer = os.open(self.member.path("append"), os.O_RDWR)
        os.write(answer, b"one\n")
        lines = os.open(self.member.path("log/lines"), os.O_RDWR)
        os.write(lines, b"begun ")
        claim = os.open(self.member.path("records/2"), os.O_WRONLY | os.O_CREAT | os.O_EXCL)
        policy = os.open(self.member.path("log/retention"), os.O_RDWR)
        shown = os.open(self.member.path("log/next"), os.O_RDONLY)
        self.assertEqual(os.read(answer, 1), b"0")
        os.write(policy, b"bytes=1G")
        for _ in range(2):
            replace(self.member)
        self.assertEqual(os.read(answer, 10), b"\n")
        self.assertEqual(os.read(shown, 10), b"1\n")
        os.write(lines, b"ended\n")
        self.assertEqual(os.read(lines, 10), b"1 1\n")
        os.write(claim, b"two\n")
        os.close(policy)
        self.assert_log([b"one\n", b"begun ended\n", b"two\n"])
        self.assertEqual(member.read(self.member.path("log/retention")), b"bytes=1GiB\n")
        for file in (answer, lines, claim, shown):
            os.close(file)

    def test_signals_between_two_programs_kill_neither(self):
        python = Python(self.member.path("append"))

        def replaced_often():
            self.assertIsNone(self.member.process.poll())
            self.member.process.send_signal(signal.SIGUSR2)
            return self.member.told().count("event=started") > TIMES
        until(replaced_often, 60, "one program follows the other")
        self.assertTrue(python.thread.is_alive())
        written = python.end()
        self.assert_same(member.read(self.member.path("log/stream")), b"".join(written), "the log")

    def test_a_stop_during_a_handover_is_not_lost(self):
        self.member.process.send_signal(signal.SIGUSR2)
        until(lambda: "event=stopping" in self.member.told(), 60, "the handover has begun")
        self.assertEqual(self.member.stop(), 0)
        self.assertEqual(member.mounts(self.mount), [])

    def test_the_check_before_a_handover_reads_the_certificates(self):
        check = subprocess.run([*self.member.command(), "--tls", self.member.folder + "/none", "--check"],
                               capture_output=True, timeout=60, check=False)
        self.assertEqual(check.returncode, 2)
        self.assertIn(b"/none/", check.stderr)

    def test_a_program_that_would_not_start_is_refused(self):
        with open(self.member.program + ".new", "w", encoding="ascii") as script:
            script.write("#!/bin/sh\necho this is no clogd >&2; exit 1\n")
        os.chmod(self.member.program + ".new", 0o755)
        os.rename(self.member.program + ".new", self.member.program)
        self.member.process.send_signal(signal.SIGUSR2)
        self.assert_told(self.member, "event=handover_refused", 1)
        self.shell("echo data >> mnt/append")
        self.assert_log([b"data\n"])
        self.assertEqual(self.member.stop(), 0)
        self.assertEqual(member.mounts(self.mount), [])


class Python:
    """A thread that writes, and fails with the first error."""

    def __init__(self, path):
        self.file = os.open(path, os.O_WRONLY | os.O_APPEND)
        self.written = []
        self.stopping = False
        self.thread = threading.Thread(target=self.write, daemon=True)
        self.thread.start()

    def write(self):
        while not self.stopping:
            record = b"python %d\n" % len(self.written)
            os.write(self.file, record)
            self.written.append(record)

    def end(self):
        self.stopping = True
        self.thread.join(60)
        os.close(self.file)
        return self.written


class Members(WritingTest):
    """In a cluster of three no writer sees an error, whichever member is replaced."""

    limit_s = 120

    def new_member(self, name="one", *options):
        self.members.append(Replaced(name, *options))
        return self.members[-1]

    def test_each_is_replaced_in_turn_under_load(self):
        writers = self.writers(self.members)
        for one in self.members * 2:
            replace(one)
            self.wait_for_more(writers)
        self.assert_written(writers)


class Crash(member.MemberTest):
    """With its descriptors kept, a mount outlives kill -9."""

    limit_s = 120

    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, *options))
        return self.members[-1]

    def give_up(self):
        super().give_up()
        self.member.keeper.drop()

    def crash(self):
        """Kills it and starts the next."""
        times = self.member.told().count("event=started")
        self.member.kill()
        self.member.launch()
        until(lambda: self.member.told().count("event=started") > times, 60, "the next process has started")

    def test_acknowledged_records_are_there_once_and_others_at_most_once(self):
        writers = [Survivor(self.member.path("append"), number) for number in range(100)]
        for _ in range(CRASHES):
            marks = [len(writer.written) for writer in writers]
            until(lambda m=marks: all(len(writer.written) > mark for writer, mark in zip(writers, m)), 60, "all get on")
            self.crash()
        for writer in writers:
            writer.end()
        log = collections.Counter(member.read(self.member.path("log/stream")).splitlines(keepends=True))
        written = [record for writer in writers for record in writer.written]
        unknown = [record for writer in writers for record in writer.unknown]
        self.assertEqual([record for record in written if log[record] != 1], [])
        self.assertEqual([record for record in unknown if log[record] > 1], [])
        self.assertEqual(set(log) - set(written) - set(unknown), set())
        if RESENDS:
            self.assertEqual(self.member.told().count("event=mount_continued"), CRASHES)
            self.assertLessEqual({writer.error for writer in writers}, {None, errno.ETIMEDOUT})
        else:
            self.assertEqual(self.member.told().count("event=mount_not_continued"), CRASHES)
        print(f"{CRASHES} crashes, {len(written)} records acknowledged, {len(unknown)} unknown", flush=True)

    def test_waiters_in_poll_and_epoll_wake_for_the_next_record(self):
        os.mkdir(self.member.path("log/readers/billing"))
        waiters = [self.spawn([sys.executable, "-u", "-c", WAITER, path, kind], stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE)
                   for path, kind in (("mnt/log/follow", "poll"), ("mnt/log/follow", "epoll"),
                                      ("mnt/log/readers/billing/follow", "epoll"))]
        crash = [self.crash] * RESENDS
        for record, restarts in ((b"a\n", crash), (b"b\n", [*crash, self.member.hand_over, *crash])):
            for waiter in waiters:
                self.assertEqual(waiter.stdout.readline(), b"waits\n")
                until(lambda w=waiter: b"poll" in kernel.sleeps_in(w.pid), what="it sleeps in poll")
            for restart in restarts:
                restart()
            self.shell("cat >> mnt/append", feed=record)
            for waiter in waiters:
                self.assertTrue(select.select([waiter.stderr], [], [], 20)[0], f"{waiter.args[-2:]} wakes")
                self.assertEqual(waiter.stderr.read1(), record)
        if not RESENDS:
            self.crash()
            for waiter in waiters:
                self.assertRegex(waiter.communicate()[1], ENDED)

    def test_a_failed_start_leaves_no_dead_mount_to_the_next(self):
        until(lambda: len(self.member.keeper.kept) == 4, what="the mount is stored")
        self.member.kill()
        failed = subprocess.run([*self.member.command(), "--tls", self.member.folder + "/none"],
                                pass_fds=self.member.inherited(), capture_output=True, timeout=60, check=False)
        self.assertEqual(failed.returncode, 1, failed.stderr)
        until(lambda: not self.member.keeper.kept, what="the store is empty")
        self.member.start()
        self.shell("echo data >> mnt/append")
        self.assert_log([b"data\n"])

    def test_what_only_the_dead_process_had_is_told_to_be_lost(self):
        # In a process of its own: this one starts others, which close what is open here, and that waits for an answer.
        script = "exec >>mnt/log/lines; printf 'whole\\n'; printf 'begun '; exec 5>&2; read; echo ended; echo another"
        writer = self.spawn(["bash", "-c", script], stdin=subprocess.PIPE, stderr=subprocess.PIPE)
        until(lambda: os.path.exists(f"/proc/{writer.pid}/fd/5"), 60, "it has begun the second line")
        self.crash()
        _, said = writer.communicate(b"\n", 60)
        self.assertRegex(said, b"Input/output error" if RESENDS else ENDED)
        self.assert_log([b"whole\n"] + [b"another\n"] * RESENDS)


class Survivor:
    """A thread that goes on after errors, with the next record."""

    def __init__(self, path, number):
        self.path = path
        self.number = number
        self.written, self.unknown = [], []
        self.error = None
        self.stopping = False
        self.thread = threading.Thread(target=self.write, daemon=True)
        self.thread.start()

    def write(self):
        file, count = os.open(self.path, os.O_WRONLY | os.O_APPEND), 0
        while not self.stopping:
            record = b"%d %d\n" % (self.number, count)
            count += 1
            try:
                os.write(file, record)
                self.written.append(record)
            except OSError as error:
                self.error = error.errno
                self.unknown.append(record)
                if error.errno in (errno.ENOTCONN, errno.ECONNABORTED):
                    os.close(file)
                    file = self.open_again()
        os.close(file)

    def open_again(self):
        """Once there is another mount."""
        while True:
            with contextlib.suppress(OSError):
                return os.open(self.path, os.O_WRONLY | os.O_APPEND)

    def end(self):
        self.stopping = True
        self.thread.join(60)


if __name__ == "__main__":
    member.main()
