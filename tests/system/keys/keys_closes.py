"""What a program was told of a key is what happened: at closes, after kills, and at removals."""

import contextlib
import errno
import os
import shlex
import shutil
import signal
import subprocess
import sys
import unittest

import search_path  # noqa: F401
import member
import users
from caller_setting import KNOWS_NAMES, SEES_FILES, UNSEEN, by_setting
from keeper import KeptMember
from keys_folder import Keys
from loop_trace import LoopTrace
from member import read
from users import outcome, write
from wait import stretched, until

SHELLS = ("dash", "bash", "busybox", "zsh", "ksh", "mksh")
KILLED = "was killed before it closed the file"
# Writes the first half of a file, says so, and hangs.
RENDER = "/bin/echo head; sh -c 'echo > begun; exec sleep 600'; /bin/echo tail\n"
# Runs the lines of its input, and answers each with 0 or an errno.
PUPPET = """
import os, sys
def put(path, value):
    with open(path, "xb") as file:
        file.write(value)
for line in sys.stdin:
    try:
        exec(line)
        print(0, flush=True)
    except OSError as error:
        print(error.errno, flush=True)
"""
OLD_LIST, NEW_LIST = b"p, user:1, log, produce\n", b"p, user:2, log, produce\n"


class Closes(member.MemberTest):
    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, "--allow-other", "--mode", "666"))
        os.chmod(self.members[-1].folder, 0o755)
        return self.members[-1]

    def setUp(self):
        super().setUp()
        self.folder = self.member.folder
        self.keys = Keys(self.mount, "cfg").create()
        self.jobs = Keys(self.mount, "jobs").create(compact=False)
        self.shell("ln -s mnt/cfg/keys keys; ln -s mnt/jobs/keys jobs; mkfifo go")
        self.keys.put("a", b"old")
        self.keys.news()

    def renamed(self, shell):
        """The command of a copy of the shell under a name that says nothing."""
        copy = f"{self.folder}/copy{SHELLS.index(shell)}"
        if not os.path.exists(copy):
            shutil.copy(shutil.which(shell, path=os.defpath), copy)
        # busybox needs the applet's name, as its own or as the first argument.
        return ["bash", "-c", f'exec -a ash {copy} "$@"', "-"] if shell == "busybox" else [copy]

    def each_shell(self):
        for shell in SHELLS:
            for command in [shell, "sh"] if shell == "busybox" else [shell], self.renamed(shell):
                yield command

    def puppet(self, name):
        """Gives a process that is called so, and a function that has it run a line of Python."""
        child = self.spawn([name, "-c", PUPPET], executable=self.link(name), stdin=subprocess.PIPE,
                           stdout=subprocess.PIPE, text=True, env={"PYTHONHOME": sys.base_prefix})
        self.enterContext(child.stdin)
        self.enterContext(child.stdout)

        def run(line):
            print(line, file=child.stdin, flush=True)
            return int(child.stdout.readline())
        return child, run

    def link(self, name):
        with contextlib.suppress(FileExistsError):
            os.symlink(sys.executable, f"{self.folder}/{name}")
        return f"{self.folder}/{name}"

    def end_of(self, child):
        child.stdin.close()
        self.assertEqual(child.wait(stretched(30)), 0)


class Shells(Closes):
    def test_no_result_depends_on_a_shells_name(self):
        inner = "echo 1; echo note >&2; echo 2"
        write(self.folder + "/inner", inner.encode(), os.O_CREAT)
        script = (f"echo 1 > keys/plain; : > keys/empty; /bin/echo 1 > keys/child@none; {{ {inner}; }} > keys/inner;"
                  f"{{ {inner}; }} > jobs/inner; exec 3> jobs/open; echo 1 >&3; echo 2 >&3; exec 3>&-;"
                  f"(exec > jobs/all; {inner}); (exec >&-; exec > jobs/only; {inner}); cat keys/plain; rm keys/child")
        both = b"1\n2\n"
        halves = [] if SEES_FILES else by_setting([("inner", b"1\n")], unseen=[])
        created = by_setting([], unseen=[("child", b"")])  # a condition cannot wait for what a child may write
        # A shell that gets the descriptor that it wants closes nothing before it writes, and so looks like tee.
        early = by_setting([], unseen=[("open", b"1\n"), ("only", b"1\n")])
        for command in self.each_shell():
            with self.subTest(command=command):
                self.assertEqual(self.run_program([*command, "-c", script], quiet=False), b"1\n")
                self.assertEqual(self.keys.news(), [("plain", b"1\n"), ("empty", b""), *created, ("child", b"1\n"),
                                                    *halves, ("inner", both), ("child", None)])
                # mksh keeps a duplicate after `exec 3>&-`, so that file comes last.
                jobs = [job for job in self.jobs.news() if job not in early]
                self.assertCountEqual(jobs, [(name, both) for name in ("inner", "open", "all", "only")])
                self.run_program(["sh", "-c", 'exec "$@" > keys/script', "-", *command, "inner"], quiet=False)
                self.assertEqual(self.keys.news(), [("script", both)])

    def test_a_program_that_catches_sigchld_hears_of_a_failed_close(self):
        _, run = self.puppet("worker")
        self.assertEqual(run("import signal; signal.signal(signal.SIGCHLD, print)"), 0)
        self.assertEqual(run("file = open('keys/a', 'r+b', 0); file.write(b'x')"), 0)
        self.keys.put("a", b"other")
        self.assertEqual(run("file.close()"), errno.EEXIST)
        self.shell("timeout 600 sh -c 'echo 1; echo 2 > keys/a' > keys/a@1", status=by_setting(125, unseen=0))
        self.assertEqual(self.keys.get("a"), b"2\n")
        self.assertEqual(run("file = open('jobs/a', 'wb', 0); file.write(b'x')"), 0)
        os.rmdir(self.jobs.log)
        self.assertEqual(run("file.close()"), errno.EIDRM)

    def test_so_does_one_whose_descriptors_tell_nothing(self):
        """Before Linux 6.2 they never do."""
        write(self.jobs.log + "/retention", b"cap=1KiB\n")
        fill = "head -c 2000 /dev/zero >> mnt/jobs/append"
        perl = (f'$SIG{{CHLD}} = sub {{}}; open F, ">jobs/b"; open G, "<", "/dev/null"; syswrite F, "job";'
                f'system "{fill}"; close F or exit 3')
        for script, status in ((f"exec timeout 600 sh -c 'echo job; {fill}' > jobs/a 5< /dev/null", 125),
                               (f"perl -e '{perl}'", 3)):
            self.shell(script, status=status)
            self.jobs.seen += 1
            write(self.jobs.log + "/first", b"%d" % self.jobs.seen)
            self.assertEqual(self.jobs.news(), [])

    def test_a_script_outlasts_a_refusal_at_an_inner_redirection(self):
        write(self.jobs.log + "/retention", b"cap=1KiB\n")
        write(self.folder + "/script", b"echo 1; head -c 2000 /dev/zero | tee mnt/jobs/append > /dev/null;"
              b"echo 1 > mnt/jobs/first; echo 2", os.O_CREAT)
        self.shell("exec dash script > jobs/a", status=by_setting(0, unseen=1))
        self.jobs.seen += 1
        self.assertEqual(self.jobs.news(), by_setting([("a", b"1\n2\n")], unseen=[]))

    def test_an_execve_that_closes_the_file_commits_it_without_a_wait(self):
        program = ("import os, signal; signal.signal(signal.SIGCHLD, print);"
                   "os.write(os.open('keys/a', os.O_WRONLY | os.O_TRUNC), b'new'); os.execvp('true', ['true'])")
        self.run_program([sys.executable, "-c", program])
        self.shell("exec 3> keys/b; /bin/echo new >&3; exec /bin/true", "mksh")
        self.assertEqual(self.keys.news(), [("a", b"new"), ("b", b"new\n")])
        self.assertNotIn("caller_unknown", self.member.told())

    def test_a_shell_that_writes_keys_takes_few_probes(self):
        with LoopTrace(self, self.member.process.pid) as trace:
            self.shell("for i in {1..50}; do echo $i > keys/a; done")
        probes = sum(line.startswith("sendmsg") for line in trace.lines)
        self.assertEqual((len(self.keys.news()), probes // 50), (50, 1 if SEES_FILES else by_setting(2, unseen=0)))


class Kills(Closes):
    def setUp(self):
        super().setUp()
        write(self.folder + "/render", RENDER.encode(), os.O_CREAT)

    def await_render(self):
        until(lambda: outcome(os.unlink, self.folder + "/begun") == 0, what="the script has begun")

    def interrupt(self, script, shell="bash", meanwhile=lambda: None):
        """Runs a script in which timeout(1) expires once `render` has begun. `limit` stands for it."""
        limit = 'echo $$ > pid; exec timeout "$@"'
        write(self.folder + "/limit", limit.encode(), os.O_CREAT)
        child = self.spawn([shell, "-c", script.replace("limit", "sh limit")], stderr=subprocess.DEVNULL)
        self.await_render()
        meanwhile()
        pid = int(read(self.folder + "/pid"))
        # Until its fork(2) has returned, timeout(1) would exit without killing the script.
        until(lambda: b"State:\tS" in read(f"/proc/{pid}/status"), what="timeout waits for its command")
        os.kill(pid, signal.SIGALRM)
        return child.wait(stretched(30))

    def assert_dropped(self, count, unseen=b"head\n"):
        """Nothing is stored. A mount that cannot see the kill stores the value `unseen`, once all writers are gone."""
        if UNSEEN:
            self.assertEqual(until(lambda: self.keys.news() + self.jobs.news()), [("a", unseen)])
            return
        self.assert_told(self.member, KILLED, count)
        self.assertEqual((self.keys.news(), self.jobs.news()), ([], []))

    def test_a_script_that_timeout_kills_changes_nothing(self):
        uses = ["limit 600 sh render > keys/a", "limit -s KILL 600 sh render > keys/a",
                "limit 600 sh render >> keys/a", "limit 600 sh render > jobs/a",
                "limit 600 sh -c 'sh render; true' > keys/a", "{ echo first; limit 600 sh render; } > keys/a",
                "limit 600 sh -c '/bin/echo head | cat; sh render > /dev/null; true' > keys/a",
                "limit 600 sh -c 'sh render | cat' > keys/a"]
        count = 0
        for shell in "bash", "dash":  # one redirects in the child, the other in itself
            for use in uses[:-1]:
                with self.subTest(shell=shell, use=use):
                    self.assertEqual(self.interrupt(use + "; exit $?", shell), 137 if "KILL" in use else 124)
                    before = b"head\n" if ">>" in use else b"first\n" if "first" in use else b""
                    self.assert_dropped(count := count + 1, unseen=before + b"head\n")
        for shell in "bash", "dash":  # cat may have written nothing yet, or end late: its event cannot be counted
            self.interrupt(uses[-1], shell)
            self.assertIn(until(self.keys.news) if UNSEEN else self.keys.news(),
                          by_setting([[]], unseen=[[("a", b"")], [("a", b"head\n")]]))

    def test_whatever_the_killed_shell_is(self):
        for count, command in enumerate(self.each_shell(), 1):
            with self.subTest(command=command):
                is_mksh = command in (["mksh"], self.renamed("mksh"))  # it catches SIGTERM, and exits by itself
                self.interrupt(f"limit -s {'USR1' if is_mksh else 'TERM'} 600 {shlex.join(command)} render > keys/a")
                self.assert_dropped(count)

    def test_the_file_counts_if_the_script_carries_on(self):
        self.interrupt("{ limit 600 sh render || echo failed; } > keys/a")
        self.interrupt("{ limit 600 sh render || /bin/echo failed; } > keys/b", "dash")
        self.interrupt("{ limit 600 sh -c 'echo > begun; exec sleep 600' || echo failed; } > keys/c")
        self.shell("{ /bin/echo 1; sleep 600 & kill $!; wait; } > keys/d", quiet=False)
        self.assertEqual(self.keys.news(), [("a", b"head\nfailed\n"), ("b", b"head\nfailed\n"), ("c", b"failed\n"),
                                            ("d", b"1\n")])

    def test_orphans_do_not_carry_on_for_a_killed_script(self):
        """The script's last command never runs, whatever the one before writes."""
        waits = "echo > begun; read x < go"
        for count, orphan in enumerate([f"echo 1; {waits}; echo 2", f"{waits}; echo 2", f"{waits}; /bin/echo 2; :"], 1):
            for redirection, left in (">", 1), (">>", 0):
                self.interrupt(f"limit --foreground 600 sh -c '({orphan}); echo 3' {redirection} keys/a")
                write(self.folder + "/go", b"\n")
                self.assert_dropped(2 * count - left, unseen=(b"1\n2\n" if count == 1 else b"2\n") * (2 - left))
                until(lambda: outcome(write, self.folder + "/go", b"", os.O_NONBLOCK) == errno.ENXIO,
                      what="the orphan has closed the FIFO, and cannot take the next one's line")

    def test_a_temporary_file_of_a_killed_script_cannot_be_renamed(self):
        self.interrupt("limit 600 sh render > jobs/a.tmp")
        self.assertEqual(outcome(os.rename, self.jobs.path("a.tmp"), self.jobs.path("a")),
                         by_setting(errno.EIO, unseen=0))
        self.assert_dropped(1)

    def test_a_hand_over_does_not_hide_the_kill(self):
        self.interrupt("limit 600 sh render > keys/a", meanwhile=self.member.hand_over)
        self.assert_dropped(1)

    def test_fsync_fails_and_a_close_waits_for_the_script(self):
        with open(self.keys.path("a"), "wb") as file:
            script = self.spawn(["sh", "render"], stdout=file, start_new_session=True)
            self.await_render()
            os.close(os.dup(file.fileno()))
            os.killpg(script.pid, signal.SIGKILL)
            script.wait()
            self.assertEqual(outcome(os.fsync, file.fileno()), by_setting(errno.EIO, unseen=0))
        self.assert_dropped(1)

    def test_a_threaded_parent_counts_as_killed_only_if_it_was(self):
        parent = ("import os, signal, subprocess, threading;"
                  "threading.Thread(target=lambda: (subprocess.run(['echo', 'new']), {})).start(); signal.pause()")
        command = ["dash", "-c", '"$@" > keys/a; true', "-", sys.executable, "-c"]
        for _ in range(5):
            self.run_program([*command, parent.format("os._exit(0)")], quiet=False)
        self.assertEqual(self.keys.news(), [("a", b"new\n")] * 5)
        self.run_program([*command, parent.format("os.kill(os.getpid(), 15)")], quiet=False)
        self.assert_dropped(1, unseen=b"new\n")

    def test_half_a_list_does_not_come_into_force(self):
        write(self.member.path("acl"), OLD_LIST)
        write(self.folder + "/render", RENDER.replace("head", NEW_LIST.decode().strip()).encode())
        self.interrupt("limit 600 sh render > mnt/acl")
        self.assert_told(self.member, *by_setting([KILLED], unseen=["event=access_changed", 2]))
        self.assertEqual(read(self.member.path("acl")), by_setting(OLD_LIST, unseen=NEW_LIST))


class Removals(Closes):
    def test_replacing_a_key_makes_one_record(self):
        self.shell("echo 1 > a; tar -cf a.tar a a; tar -xf a.tar -C keys/; install a keys/; tar -xf a.tar -C jobs/;"
                   "cp --remove-destination a keys/; cp a b; busybox mv b keys/a; mv a keys/")
        each = [("a", b"1\n")] if KNOWS_NAMES else [("a", None), ("a", b"1\n")]
        self.assertEqual(self.keys.news()[-4 * len(each):], each * 4)

    def test_tar_removes_an_empty_key_which_it_never_opens(self):
        self.keys.put("empty", b"")
        self.assertEqual(self.shell("tar -C keys/ --remove-files -cf a.tar empty; ls keys/"), b"a\n")
        self.assertEqual(self.keys.news(), [("empty", b""), ("empty", None)])

    def test_a_removal_takes_effect_though_its_process_goes_on(self):
        _, run = self.puppet("tar")
        self.assertEqual([run("os.unlink('keys/a')"), run("os.stat('keys/a')")], [0, errno.ENOENT])
        until(lambda: self.keys.names() == [])
        self.assertEqual(run("put('keys/a', b'new')"), 0)
        self.assertEqual(self.keys.news(), [("a", None), ("a", b"new")])

    def test_a_process_that_has_read_removes_at_once_also_after_a_hand_over(self):
        _, run = self.puppet("tar")
        self.assertEqual(run("open('keys/a').close()"), 0)
        self.member.hand_over()
        self.assertEqual(run("os.unlink('keys/a'); assert os.listdir('keys') == []"), 0)

    def test_a_removal_spares_a_later_value(self):
        tar, run = self.puppet("tar")
        self.assertEqual(run("os.unlink('keys/a')"), 0)
        self.keys.put("a", b"later")
        self.end_of(tar)
        self.assertEqual(self.keys.get("a"), b"later")

    def test_a_removal_outlasts_a_hand_over_and_the_mount(self):
        for key in "bc":
            self.keys.put(key, b"old")
        tar, run = self.puppet("tar")
        self.assertEqual(run("os.unlink('keys/a'); os.unlink('keys/b')"), 0)
        self.member.hand_over()
        self.assertEqual(run("put('keys/b', b'new')"), 0)
        until(lambda: self.keys.names() == ["b", "c"])
        self.assertEqual(run("os.unlink('keys/c')"), 0)
        self.assertEqual(self.member.stop(), 0)
        self.member.start()
        self.assertEqual((self.keys.names(), self.keys.get("b")), (["b"], b"new"))

    def test_more_removals_than_the_mount_holds_back_all_take_effect(self):
        tar, run = self.puppet("tar")
        self.assertEqual(run("[put(f'keys/{n}', b'1') for n in range(300)]"), 0)
        self.assertEqual(run("[os.unlink(f'keys/{n}') for n in range(300)]"), 0)
        self.end_of(tar)
        self.assertEqual(self.keys.names(), ["a"])

    @unittest.skipIf(UNSEEN, "it has no names; callers.py shows what mv does to the list then")
    def test_a_list_is_removed_by_its_reader_and_replaced_by_others(self):
        acl = self.member.path("acl")
        write(acl, OLD_LIST)
        (first, run_first), (_, run_second), (_, run_reader) = (self.puppet(name) for name in ("mv", "install", "tar"))
        self.assertEqual([run_reader("open('mnt/acl').close()"), run_first("os.unlink('mnt/acl')"),
                          run_second("os.unlink('mnt/acl'); os.unlink('mnt/log/retention')")], [0] * 3)
        self.end_of(first)
        self.assert_told(self.member, "this file cannot be deleted, only overwritten", 1)
        self.assertEqual(read(acl), OLD_LIST)
        self.member.hand_over()
        self.assertEqual(run_second(f"put('mnt/acl', {NEW_LIST}); put('mnt/log/retention', b'age=1d')"), 0)
        self.assertEqual(read(acl), NEW_LIST)
        self.assertNotIn("list=no", self.member.told())
        self.assertEqual([run_reader("os.unlink('mnt/log/retention')"), run_reader("os.unlink('mnt/acl')")],
                         [errno.EPERM, 0])
        self.assert_told(self.member, "list=no")


class Renames(Closes):
    def test_a_new_file_that_appends_replaces_its_target(self):
        for value in b"new", b"":
            with open(self.keys.path("b"), "ab", buffering=0) as file:
                file.write(value)
                os.rename(self.keys.path("b"), self.keys.path("a"))
            self.assertEqual(self.keys.news(), [("a", value)])

    def test_such_a_file_can_be_set_aside_after_its_commit_has_failed(self):
        half = b"x" * 600000
        file = os.open(self.keys.path("b"), os.O_WRONLY | os.O_CREAT | os.O_APPEND)
        os.write(file, half)
        self.shell("cat >> keys/b", feed=half)
        self.assertEqual([outcome(os.fsync, file), outcome(os.rename, self.keys.path("b"), self.keys.path("c")),
                          outcome(os.close, file)], [errno.EMSGSIZE, 0, errno.EMSGSIZE])
        self.assertEqual((self.keys.names(), self.keys.get("c")), (["a", "c"], half))

    def test_a_draft_that_leaves_a_name_does_not_bring_its_old_value_back(self):
        path = self.keys.path
        with open(path("b"), "wb", buffering=0) as file:
            file.write(b"new")
            for source, target in "ba", "ac", "cd":
                os.rename(path(source), path(target))
        with open(path("b"), "wb", buffering=0):
            os.rename(path("b"), path("d"))
            os.unlink(path("d"))
        with open(path("b"), "wb", buffering=0):
            os.rename(path("b"), path("e"))
            os.unlink(path("e"))
        self.assertEqual(self.keys.news(), [("a", None), ("d", b"new"), ("d", None)])

    def test_a_rename_takes_the_name_from_the_callers_draft(self):
        for source, target, mode in ("a", "b", "wb"), ("b", "c", "xb"):
            with open(self.keys.path(target), mode, buffering=0) as file:
                file.write(b"draft")
                os.rename(self.keys.path(source), self.keys.path(target))
            self.assertEqual(self.keys.news(), [(target, b"old"), (source, None)])
        with open(self.keys.path("c"), "wb") as displaced, open(self.keys.path("d"), "wb") as file:
            displaced.write(b"draft")
            file.write(b"new")
            os.rename(self.keys.path("d"), self.keys.path("c"))
        self.assertEqual(self.keys.news(), [("c", b"new")])


class Rights(Closes):
    def as_user(self, uid, script, status):
        self.run_program(["setpriv", f"--reuid={uid}", f"--regid={uid}", "--clear-groups", "sh", "-c", script],
                         status=status)

    def test_a_removal_or_a_rename_without_the_rights_fails(self):
        rights = {61011: "produce", 61012: "consume", 61013: "read", 61014: "observe"}
        rules = "".join(f"p, user:{uid}, *, {right}\n" for uid, right in rights.items())
        write(self.member.path("acl"), rules.encode())
        for uid, right in rights.items():
            for script in ("rm -f keys/a", "rm -rf keys/a", "busybox rm -f keys/a", "unlink keys/a", "rm -f keys/a@0",
                           "mv -f keys/a keys/b", "mv -f keys/a keys/b@none"):
                # Only an rm that the mount recognizes gets another error than ENOENT, which -f hides.
                is_hidden = "@0" in script or right in ("produce", "observe")
                with self.subTest(right=right, script=script):
                    self.as_user(uid, script, 0 if "rm -" in script and is_hidden and not KNOWS_NAMES else 1)
        self.as_user(61011, "echo 1 > keys/b.tmp; mv keys/b.tmp keys/b; rm -f keys/b.tmp jobs/a", 0)
        self.assertEqual(self.keys.news(), [("b", b"1\n")])

    def test_a_refused_removal_or_rename_loses_nothing(self):
        write(self.member.path("acl"), b"p, user:61011, *, produce\n")
        path, files = self.keys.path, []
        calls = [(lambda: files.append(os.open(path("a"), os.O_WRONLY | os.O_CREAT | os.O_TRUNC)),),
                 (lambda: (os.write(files[0], b"1"), os.fsync(files[0])),), (self.keys.put, "b.tmp", b"kept"),
                 (os.unlink, path("a")), (os.rename, path("a"), path("b.tmp")),
                 (lambda: (os.write(files[0], b"2"), os.close(files[0])),), (os.rename, path("b.tmp"), path("b"))]
        self.assertEqual(users.User(61011, 61011).outcomes(calls), [0, 0, 0, errno.EACCES, errno.EACCES, 0, 0])
        self.assertEqual(self.keys.news(), [("a", b"1"), ("a", b"12"), ("b", b"kept")])

    def test_a_name_with_a_condition_is_removed_only_if_nothing_was_stored(self):
        self.shell("rm -f keys/a@0", status=1 if KNOWS_NAMES else 0)
        self.keys.put("a@0", b"1")
        self.assertEqual(outcome(os.unlink, self.keys.path("a@0")), errno.EPERM)
        loser = open(self.keys.path("a@1"), "wb")
        loser.write(b"lost")
        self.shell("echo 2 > keys/a")
        self.assertEqual([outcome(loser.close), outcome(os.unlink, self.keys.path("a@1"))], [errno.EEXIST, 0])
        current = self.keys.path(f"a@{self.keys.version('a')}")
        with open(current, "wb") as file:
            file.write(b"regretted")
            os.unlink(current)
        emptied = by_setting([], unseen=[("a", b"")])  # the shell's execve closes `loser`, as its opener might
        self.assertEqual(self.keys.news(), [("a", b"1"), *emptied, ("a", b"2\n")])


class Editors(Closes):
    def vim(self, path, *commands):
        self.run_program(["vim", "-Nes", "-u", "NONE", "-i", "NONE", *(f"+{line}" for line in commands), path])

    def assert_saves(self, keys, name, value, backup=None):
        """Unless the mount recognizes vim, its own files are keys for a while."""
        news = keys.news()
        if KNOWS_NAMES or keys is self.jobs:
            self.assertEqual(news, [(name, value)])
            return
        self.assertEqual([found for key, found in news if key == name and found is not None], [value])
        self.assertEqual({key: found for key, found in dict(news).items() if found is not None},
                         {name: value} | (backup or {}))

    def test_vim_saves_files_that_are_named_like_its_own(self):
        names = ["notes~", ".swagger.json", ".a.swp", "4913"]
        for name in names:
            for keys in self.keys, self.jobs:
                self.vim(keys.path(name), "normal ix", "wq")
                self.assert_saves(keys, name, b"x\n")

    def test_files_that_vim_leaves_behind_become_keys_but_no_jobs(self):
        self.vim("keys/a", "set backup backupskip=", "normal ix", "wq")
        self.assert_saves(self.keys, "a", b"xold\n", backup={"a~": b"old"})
        _, run = self.puppet("vim")
        for folder in "keys", "jobs":
            self.assertEqual(run(f"os.close(os.open('{folder}/.a.swp', os.O_RDWR | os.O_CREAT | os.O_EXCL, 0o600))"), 0)
        self.assertEqual(self.member.stop(), 0)
        self.member.start()
        swap, backup = [(".a.swp", b"")], [("a~", b"old")] if KNOWS_NAMES else []
        self.assertEqual((sorted(self.keys.news()), self.jobs.news()), (swap + backup, []))


if __name__ == "__main__":
    member.main()
