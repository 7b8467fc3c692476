"""clog key lock: its options and exit statuses, the command's processes and terminal, and the loss of its lock."""

import contextlib
import fcntl
import os
import pty
import re
import shlex
import signal
import subprocess
import termios

import search_path  # noqa: F401
from cluster import clog
from member import MemberTest, main, read
from served import ServedTest
from wait import until

ADDRESS = "127.0.0.1:8400"
NOT_STORED, LOST, NOT_RUN = 123, 124, 125
NOBODY = ["setpriv", "--reuid", "65534", "--regid", "65534", "--clear-groups"]
WITHOUT_CAP_KILL = ["setpriv", "--bounding-set", "-kill"]
HOLD = "echo $$ $PPID; read line"  # prints its pid and the guard's, and succeeds when the test sends a line
FOR_EVER = "tail -f /dev/null"
PIPES = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}


def state(pid):
    """The letter that ps shows; Z also for a process that is gone."""
    try:
        return read(f"/proc/{pid}/stat").rsplit(b") ", 1)[1][:1].decode()
    except (FileNotFoundError, ProcessLookupError):
        return "Z"


class Commands:
    """Helpers for a test whose self.target has the options that lead clog to the log."""

    def line(self, *words):
        return [clog(), *self.target, "key", *words]

    def key(self, *words, **options):
        return self.run_program(self.line(*words), **options).decode()

    def launch(self, *words, before=(), **options):
        child = self.spawn([*before, *self.line("lock", *words)], start_new_session=True, **PIPES | options)
        for stream in filter(None, (child.stdin, child.stdout, child.stderr)):
            self.addCleanup(stream.close)
        return child

    def hold(self, *words, script=HOLD, **options):
        """Gives clog once its command runs."""
        child = self.launch(*words, "--", "sh", "-c", script, **options)
        child.command, child.guard = map(int, child.stdout.readline().split())
        return child

    def enqueue(self, key, *words, **options):
        """Gives clog once it waits for the lock."""
        child = self.launch(key, *words, **options)
        until(lambda: re.search(rf"state=waiting .*pid={child.pid} ", self.key("locks")), what="it waits")
        return child

    def outcome(self, child, feed="\n"):
        """Its status and output, once all processes have closed that."""
        output, complaint = child.communicate(feed)
        return child.returncode, output, complaint


class AtOneMember(Commands, MemberTest):
    starts = False
    target = ("--server", ADDRESS, "--log", "cfg")

    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", ADDRESS)
        self.member.start()
        self.shell("mkdir mnt/cfg; echo 1 > mnt/cfg/compact")


class Options(AtOneMember):
    def test_the_command_gets_its_words_streams_and_status_and_the_key_stays(self):
        script = 'cat; echo "$@"; cat /dev/fd/7; echo oops >&2; exit 7'
        words = shlex.join(self.line("lock", "k", "--", "sh", "-c", script, "sh", "--log", "--help", "--", "-n"))
        self.assertEqual(self.shell(words + " 7< <(echo seven)", feed=b"in\n", status=7),
                         b"in\n--log --help -- -n\nseven\n")
        self.assertEqual(self.complaint, "oops\n")
        for command, status in (["no-such-program"], 127), (["/etc/passwd"], 126), (["sh", "-c", "kill -9 $$"], 137):
            self.key("lock", "k", "--", *command, status=status)
            self.assertEqual("cannot run" in self.complaint, status != 137)
        self.key("lock", "k", "--", "sh", "-c", "kill $$", status=-signal.SIGTERM)
        self.assertEqual(self.key("lock", "--", "-k", "--", "cut", "-d=", "-f1-2", "mnt/cfg/locks"),
                         "mode=exclusive state\n")
        self.assertEqual(read(self.member.path("cfg/next")), b"0\n")

    def test_the_command_inherits_nothing_of_clog(self):
        show = ["sh", "-c", "ls /proc/self/fd; exec grep -E '^Sig(Blk|Ign)' /proc/self/status"]
        self.assertEqual(self.run_program(["nohup", *self.line("lock", "k", "--", *show)]),
                         self.run_program(["nohup", *show]))

    def test_invalid_words_are_refused(self):
        for words, text in (("k true", "usage"), ("k --", "usage"), ("-- true", "usage"),
                            ("cfg k -- true", "--log cfg"),
                            ("k -w soon -- true", "invalid --timeout"), ("k -E 256 -- true", "0 to 255"),
                            ("k --once '' -- true", "invalid label"), ("k --once 'a\nb' -- true", "invalid label"),
                            (f"k --once {'a' * 256} -- true", "invalid label"), ("k -s --once a -- true", "--shared"),
                            ("k" * 256 + " -- true", "too long"), ("k --stale -- true", "unknown option")):
            self.key("lock", *shlex.split(words), status=2)
            self.assertIn(text, self.complaint)

    def test_it_waits_gives_up_or_shares(self):
        first = self.hold("k", "-s")
        self.assertEqual(self.key("lock", "-sn", "k", "--", "echo", "shared"), "shared\n")
        for words, status in ("-n", 1), ("-w 0.1", 1), ("-w 0 -E 42", 42), ("--timeout 50ms -E 0", 0):
            self.assertEqual((self.key("lock", "k", *words.split(), "--", "echo", "ran", status=status),
                              self.complaint), ("", ""))
        impatient, patient = self.enqueue("k", "--", "echo", "ran"), self.enqueue("k", "-w", "1h", "--", "echo", "ran")
        impatient.terminate()
        self.assertEqual(self.outcome(impatient), (-signal.SIGTERM, "", ""))
        self.assertEqual([self.outcome(first), self.outcome(patient)], [(0, "", ""), (0, "ran\n", "")])

    def test_it_excludes_flock_and_the_reverse(self):
        self.key("lock", "k", "--", "flock", "-n", "-E", "9", "mnt/cfg/keys/k", "true", status=9)
        self.run_program(["flock", "mnt/cfg/keys/k", *self.line("lock", "k", "-n", "-E", "9", "--", "true")], status=9)

    def test_fencing_tokens_rise_in_any_log_and_are_not_inherited(self):
        self.target = ("--server", ADDRESS)
        tokens = [int(self.key("lock", "k", "--", "printenv", "CLOG_FENCE", env=os.environ | {"CLOG_FENCE": "1"}))
                  for _ in range(3)]
        self.assertTrue(1 < tokens[0] < tokens[1] < tokens[2], tokens)
        self.assertEqual(self.next(), 0)

    def test_a_low_level_or_a_missing_log_runs_nothing(self):
        old = self.new_member("old", "--grpc", "127.0.0.1:8401")
        old.level = 4
        old.start()
        for self.target, text in ((("--server", "127.0.0.1:8401"), "clog cluster raise"),
                                  (("--server", ADDRESS, "--log", "missing"), "no such log")):
            self.assertEqual(self.key("lock", "k", "-n", "-E", "0", "--", "echo", "ran", status=NOT_RUN), "")
            self.assertIn(text, self.complaint)


class Once(AtOneMember):
    def once(self, label, script="echo ran", **options):
        return self.key("lock", "k", "--once", label, "--", "sh", "-c", script, **options)

    def test_another_waiter_runs_only_after_a_failure(self):
        first = self.hold("k", "--once", "monday")
        waiters = [self.enqueue("k", "--once", "monday", "--", "sh", "-c", script)
                   for script in ("exit 3", "echo ran", "echo again")]
        self.assertEqual([self.outcome(child, "")[:2] for child in (first, *waiters)],
                         [(1, ""), (3, ""), (0, "ran\n"), (0, "")])
        self.assertEqual(self.key("get", "k"), "monday\n")

    def test_a_late_run_of_an_earlier_label_repeats_nothing(self):
        self.assertEqual([self.once(label) for label in ("day1", "day2", "day1", "day2", "day", "ay1")],
                         ["ran\n", "ran\n", "", "", "ran\n", "ran\n"])

    def test_the_oldest_labels_make_room(self):
        labels = [f"{number:07}" for number in range(512)]
        self.key("put", "k", "\n".join(labels))
        self.assertEqual([self.once(labels[-1]), self.once("n" * 255)], ["", "ran\n"])
        self.assertEqual(self.key("get", "k").split(), [*labels[32:], "n" * 255])

    def test_nothing_runs_unless_the_label_can_be_stored(self):
        self.key("put", "k", "x" * 4097)
        self.assertEqual(self.once("a", status=NOT_RUN), "")
        self.assertIn("not a list of labels", self.complaint)
        self.key("remove", "k")
        for grant, text in ("consume", "store its label: permission denied"), ("produce", "cannot read the key"):
            self.shell(f"umask 077; {clog()} --server local token create {grant} --grant {grant} > {grant}")
            self.target = ("--server", "plaintext://" + ADDRESS, "--token-file", grant, "--log", "cfg")
            self.assertEqual(self.once("a", status=NOT_RUN), "")
            self.assertIn(text, self.complaint)
        self.target = ("--server", "local")
        self.assertEqual(self.once("a", status=NOT_RUN), "")
        self.assertIn("needs a compacted log", self.complaint)

    def test_a_label_that_is_not_stored_is_reported(self):
        self.once("a", f"{clog()} --server local retain cfg --cap 1 && echo old > mnt/cfg/keys/other",
                  status=NOT_STORED)
        self.assertIn("may run again", self.complaint)


class Processes(AtOneMember):
    def test_signals_reach_the_group_or_only_the_command(self):
        script = f"{FOR_EVER} & for s in HUP USR1 USR2; do trap \"echo $s\" $s; done; trap 'wait; exit 9' TERM; " \
                 "echo $$ $!; while :; do wait; done"
        child = self.hold("k", script=script)
        for name in "HUP", "USR1", "USR2":
            child.send_signal(signal.Signals["SIG" + name])
            self.assertEqual(child.stdout.readline(), name + "\n")
        self.assertNotEqual(state(child.guard), "Z", "the background job has survived")
        child.terminate()
        self.assertEqual(self.outcome(child), (9, "", ""))

    def test_background_jobs_keep_the_lock_and_daemons_are_ended(self):
        script = f"exec 3<&0; setsid {FOR_EVER} & (read line <&3; echo job) & echo $$ $PPID; exit 5"
        child = self.hold("k", "--quiet", script=script)
        until(lambda: state(child.command) == "Z")
        self.key("lock", "k", "-w", "0.3", "--", "true", status=1)
        self.assertEqual(self.outcome(child),
                         (5, "job\n", "clog: warning: the command has exited; ending the processes that it left "
                                      "behind. To wait for them, use --wait-all\n"))

    def test_it_warns_of_a_process_that_it_cannot_signal(self):
        child = self.hold("k", script=f"echo $$ $PPID; exec {shlex.join(NOBODY)} head -n 1", before=WITHOUT_CAP_KILL)
        self.assertIn(f"process {child.command} belongs to another user", child.stderr.readline())
        self.assertEqual(self.outcome(child)[0], 0)

    def test_it_names_a_process_that_outlives_the_lock(self):
        script = f"exec {shlex.join(NOBODY)} sh -c '{HOLD}'"
        hidepid = ["unshare", "--mount", "sh", "-c", 'mount -t proc -o hidepid=2,gid=1 proc /proc && exec "$@"', "sh",
                   "setpriv", "--bounding-set", "-kill,-sys_ptrace"]
        broken = self.hold("broken", "--quiet", script=script, before=WITHOUT_CAP_KILL)
        hidden = self.hold("hidden", script=script, before=hidepid)
        unguarded = self.hold("unguarded", script=f"exec 3<&0; {shlex.join(NOBODY)} setsid sh -c "
                              '"echo \\$\\$ $PPID; read line" <&3 & wait', before=WITHOUT_CAP_KILL)
        self.key("unlock", "broken")
        self.key("unlock", "hidden")
        os.kill(unguarded.guard, signal.SIGKILL)
        for child in broken, hidden, unguarded:
            line = next(line for line in child.stderr if "still running without the lock" in line)
            self.assertIn("/proc hides" if child is hidden else f"process {child.command},", line)
            self.assertEqual(self.outcome(child)[0], LOST)

    def test_it_can_be_the_first_process_of_a_container(self):
        container = ["unshare", "--pid", "--fork", "--kill-child"]
        child = self.hold("k", script=f"(true &); echo $$ $PPID; {FOR_EVER}", before=[*container, "--mount-proc"])
        os.kill(int(self.run_program(["pgrep", "-P", str(child.pid)])), signal.SIGTERM)
        self.assertEqual(self.outcome(child), (128 + signal.SIGTERM, "", ""))
        child = self.hold("k", before=container)
        self.assertIn("without /proc", child.stderr.readline())
        self.assertEqual(self.outcome(child)[0], 0)


class WaitAll(AtOneMember):
    def detach(self, key, how="setsid", options=("--wait-all",)):
        """Gives clog once its command has succeeded, and has left a job that waits for a line."""
        job = f'exec 3<&0; {how} sh -c "echo $$ $PPID; exec head -n 1" <&3 &'
        child = self.hold(key, "--once", "a", *options, script=job)
        until(lambda: not os.path.exists(f"/proc/{child.command}"))
        return child

    def test_the_lock_and_the_label_wait_for_a_job_outside_the_group(self):
        for key, how in ("session", "setsid"), ("group", "timeout 1h"):
            child = self.detach(key, how)
            self.key("lock", key, "-w", "0.3", "--", "true", status=1)
            self.key("get", key, status=3)
            self.assertEqual((self.outcome(child, "done\n"), self.key("get", key)), ((0, "done\n", ""), "a\n"))

    def test_a_signal_or_a_loss_ends_the_job_and_stores_no_label(self):
        for key, harm, status in (("term", lambda child: child.terminate(), -signal.SIGTERM),
                                  ("usr1", lambda child: child.send_signal(signal.SIGUSR1), 128 + signal.SIGUSR1),
                                  ("kill", lambda child: child.kill(), -signal.SIGKILL),
                                  ("broken", lambda child: self.key("unlock", "broken"), LOST)):
            child = self.detach(key)
            harm(child)
            self.assertEqual((child.stdout.read(), child.wait()), ("", status), key)
            self.key("get", key, status=3)

    def test_without_it_an_interrupted_background_job_counts_with_a_warning(self):
        child = self.detach("k", how="", options=["--quiet"])
        child.terminate()
        self.assertIn("use --wait-all", child.stderr.read())
        self.assertEqual((child.wait(), self.key("get", "k")), (0, "a\n"))


class Terminal(AtOneMember):
    """An interactive bash on a pseudo-terminal. Expected texts are computed, so that their echo does not match."""

    def setUp(self):
        super().setUp()
        self.terminal, other = pty.openpty()
        self.addCleanup(os.close, self.terminal)
        self.spawn(["bash", "--norc", "--noediting", "-i"], stdin=other, stdout=other, stderr=other,
                   start_new_session=True,
                   env=os.environ | {"LOCK": shlex.join(self.line("lock", "k", "--")), "HISTFILE": "/dev/null"},
                   preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0))
        os.close(other)
        os.set_blocking(self.terminal, False)
        self.screen = ""

    def type(self, keys, expected):
        def shown():
            with contextlib.suppress(BlockingIOError):
                self.screen += os.read(self.terminal, 4096).decode()
            return expected in self.screen
        self.screen = ""
        os.write(self.terminal, keys.encode())
        until(shown, what=lambda: f"{expected!r} in {self.screen!r}")

    def foreground(self):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            return read(f"/proc/{os.tcgetpgrp(self.terminal)}/comm")

    def test_the_command_reads_it_and_cannot_be_suspended(self):
        ask = "sh -c 'echo n$((6*7)); read a; echo got $a; read a; echo got $a'"
        for line in f"$LOCK {ask}", f"$LOCK {ask} | cat":
            self.type(f"sh -c {shlex.quote(line + '; read b; echo then $b')}\n", "n42")
            self.type("one\n", "got one")
            self.type("\x1a", "cannot suspend")
            self.type("two\n", "got two")
            self.type("three\n", "then three")

    def test_a_pager_keeps_it(self):
        self.type(f"$LOCK sh -c 'echo n$((6*7)); {FOR_EVER}' | sh -c 'head -n 1; read a < /dev/tty; echo got $a'\n",
                  "n42")
        self.type("one\n", "got one")
        self.type("\x03", "^C")
        self.type("echo n$((7*8))\n", "n56")

    def test_a_background_job_gets_it_after_fg(self):
        self.type("$LOCK sh -c 'echo $$ > pid; echo n$((6*7)); read a; echo got $a' &\n", "n42")
        until(lambda: state(int(read(self.member.folder + "/pid"))) == "T")
        self.type("fg\none\n", "got one")

    def test_ctrl_c_ends_the_calling_script(self):
        self.type(f"bash -c 'while :; do $LOCK sh -c \"echo n$((6*7)); exec {FOR_EVER}\"; done'\n", "n42")
        self.type("\x03", "^C")
        self.type("echo status $?\n", "status 130")

    def test_ctrl_c_reaches_the_jobs_that_it_waits_for(self):
        lock = shlex.join(self.line("lock", "k", "--wait-all", "--"))
        for waits in "--wait", "":
            self.type(f"{lock} setsid {waits} sh -c 'echo n$((6*7)); exec {FOR_EVER}'\n", "n42")
            until(lambda: waits or self.foreground() == b"clog\n")
            self.type("\x03", "^C")
            self.type("echo status $?\n", "status 130")


class Losses(AtOneMember):
    """All processes of a command share a lock on a local file. So the next holder can tell whether one is left."""

    def stubborn(self, key, more="", **options):
        """A holder that outlives SIGTERM, and a waiter that fails if it meets a process of the holder."""
        script = f"exec 9> {key}; flock 9; trap '' TERM; {FOR_EVER} & {more} trap 'echo TERM' TERM; " \
                 "echo $$ $PPID; while :; do wait; done"
        return self.hold(key, script=script, **options), self.enqueue(key, "--", "flock", "-n", key, "true")

    def test_the_command_ends_before_the_next_one_starts_whatever_happens_to_clog(self):
        daemon = f"setsid {FOR_EVER} &"
        harms = {"kill": (daemon, lambda child: child.kill()),
                 "kill_group": (daemon, lambda child: os.killpg(child.pid, signal.SIGKILL)),
                 "stop_group": (daemon, lambda child: os.killpg(child.pid, signal.SIGSTOP)),
                 "kill_guard": (daemon, lambda child: os.kill(child.guard, signal.SIGKILL)),
                 "stop_guard": (daemon, lambda child: os.kill(child.guard, signal.SIGSTOP)),
                 "stop_both": ("", lambda child: [os.kill(pid, signal.SIGSTOP) for pid in (child.guard, child.pid)]),
                 "kill_both": ("", lambda child: [os.kill(pid, number) for number in (signal.SIGSTOP, signal.SIGKILL)
                                                  for pid in (child.guard, child.pid)])}
        pairs = {}
        for key, (more, harm) in harms.items():
            pairs[key] = self.stubborn(key, more)
            harm(pairs[key][0])
        self.assertEqual({key: self.outcome(waiter) for key, (_, waiter) in pairs.items()},
                         dict.fromkeys(harms, (0, "", "")))
        for key in "stop_group", "kill_guard", "stop_guard", "stop_both":
            pairs[key][0].send_signal(signal.SIGCONT)
            status, output, complaint = self.outcome(pairs[key][0])
            self.assertEqual((status, output), (LOST, "TERM\n" if key == "stop_group" else ""), key)
            self.assertIn(f"clog: lost the lock '{key}'", complaint)

    def test_a_broken_lock_ends_the_command_even_if_stderr_is_full(self):
        unread, full = os.pipe()
        os.write(full, bytes(fcntl.fcntl(full, fcntl.F_GETPIPE_SZ)))
        pairs = {"told": self.stubborn("told"), "full": self.stubborn("full", stderr=full)}
        self.addCleanup(os.close, unread)
        os.close(full)
        graceful = self.hold("once", "--once", "a", script=f"{FOR_EVER} & trap 'exit 0' TERM; echo $$ $PPID; wait")
        for key in *pairs, "once":
            self.key("unlock", key)
        for holder, waiter in pairs.values():
            self.assertEqual((holder.stdout.readline(), self.outcome(waiter)), ("TERM\n", (0, "", "")))
        self.assertEqual(self.outcome(pairs["told"][0]),
                         (LOST, "", "clog: lost the lock 'told': an administrator broke it; ending the command\n"))
        self.assertEqual(self.outcome(graceful)[0], LOST)
        self.key("get", "once", status=3)


class InACluster(Commands, ServedTest):
    def setUp(self):
        super().setUp()
        self.target = ("--server", ",".join(map(self.served, (1, 2, 3))), "--tls", self.folder("app"))

    def test_the_command_outlasts_the_failure_of_a_member_but_not_an_outage(self):
        holder = self.hold("k", script="echo $$ $PPID; cat")

        def assert_runs(fault):
            """A lock whose holder has died passes on only after a whole lease, so the wait for it outlasts one."""
            victim = self.hold("lease")
            victim.kill()
            fault()
            self.key("lock", "lease", "--", "true", quiet=False)
            print("alive", file=holder.stdin, flush=True)
            self.assertEqual(holder.stdout.readline(), "alive\n")

        leader = self.leading()
        assert_runs(lambda: (leader.hand_over(), self.leading().process.send_signal(signal.SIGSTOP)))
        for member in self.members:
            member.process.send_signal(signal.SIGCONT)
        self.wait_for_voters(3)
        assert_runs(lambda: self.leading().kill())
        waiter = self.enqueue("k", "-w", "3", "-E", "0", "--", "echo", "ran")
        self.leading().kill()
        self.assertIn("lost the lock 'k': its lease was not renewed in time", holder.stderr.readline())
        self.assertEqual([self.outcome(holder)[0], self.outcome(waiter)[:2]], [LOST, (NOT_RUN, "")])


if __name__ == "__main__":
    main()
