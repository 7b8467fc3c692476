"""A mount that cannot tell which close is the last publishes no part, hides no refusal, and keeps the order."""

import errno
import fcntl
import json
import os
import signal
import socket
import subprocess
from concurrent.futures import ThreadPoolExecutor

import search_path  # noqa: F401
import kernel
import member
import unit_user
from caller_setting import UNSEEN
from cluster import clog
from keys_folder import Keys
from member import read
from remote_mount import RemoteMount
from users import outcome, write
from wait import stretched, until

ADDRESS = "127.0.0.1:8400"
SHELLS = ("dash", "bash", "busybox sh", "zsh", "ksh", "mksh")
FOREIGN = "cannot see callers outside its PID namespace"


class Unseen(member.MemberTest):
    """self.here is the mount under test, and self.member.mount is the member's."""

    remote = False

    def new_member(self, name="one", *options):
        return super().new_member(name, "--grpc", ADDRESS, *options)

    def setUp(self):
        super().setUp()
        Keys(self.mount, "cfg").create().put("a", b"old")
        Keys(self.mount, "jobs").create(compact=False)
        self.far = RemoteMount(self, "--server", ADDRESS)
        self.server = self.far if self.remote else self.member
        self.here, self.there = (self.far.mount, self.mount) if self.remote else (self.mount, self.far.mount)
        self.keys, self.jobs = Keys(self.here, "cfg"), Keys(self.here, "jobs")
        self.keys.news()
        self.shell(f"ln -s {self.here} here; ln -s here/cfg/keys keys; ln -s here/jobs/keys jobs; echo job > file")

    def fill(self):
        write(self.mount + "/jobs/retention", b"cap=1KiB\n")
        write(self.mount + "/jobs/append", bytes(2000))
        self.jobs.seen += 1

    def make_room(self):
        write(self.mount + "/jobs/first", read(self.mount + "/jobs/next"))

    def redirected(self, path, value, flags=os.O_CREAT | os.O_TRUNC):
        """Opens and writes a file as dd does."""
        first = os.open(path, os.O_WRONLY | flags)
        file = os.dup(first)
        os.close(first)
        os.write(file, value)
        return file

    def promise(self, name):
        """Closes a job, and gives a socket whose end lets the kernel release it."""
        here, there = socket.socketpair()
        file = self.redirected(self.jobs.path(name), name.encode())
        socket.send_fds(here, [b"x"], [file])
        here.close()
        os.close(file)
        return there


class Closes(Unseen):
    def test_children_and_inner_redirections_publish_no_part(self):
        body = "echo 1; /bin/echo 2; echo note > /dev/null; cat keys/a >&3; echo 3"
        for shell in SHELLS:
            with self.subTest(shell=shell):
                script = f"exec 3>&1; {{ {body}; }} > keys/a; {{ {body}; }} >> keys/a; {{ {body}; }} > jobs/a"
                self.keys.put("a", b"old")
                whole = b"1\n2\n3\n"
                self.assertEqual(self.run_program([*shell.split(), "-c", script]), b"old" + whole * 3)
                self.assertEqual(self.keys.news(), [("a", b"old"), ("a", whole), ("a", whole * 2)])
                self.assertEqual(self.jobs.news(), [("a", whole)])
        self.assertIn(b"\nclog_refused_appends_total 0\n", read(self.mount + "/status/metrics"))

    def test_they_put_no_part_of_a_list_or_a_setting_in_force(self):
        rules = [f"p, user:{uid}, *, admin" for uid in (0, unit_user.UID, 61001)]
        script = ("{{ echo '{}'; echo '{}'; /bin/true; cat mnt/acl >&3; echo '{}'; }} 3>&1 > here/acl;".format(*rules) +
                  "{ echo age=1d; /bin/true; cat here/log/retention >&3; echo bytes=1GiB; } 3>&1 > here/log/retention")
        before = read(self.here + "/log/retention")
        self.assertEqual(self.shell(script), before)
        self.assertEqual(read(self.mount + "/acl").decode().splitlines(), rules)
        self.assertEqual(read(self.here + "/log/retention").split(), [b"bytes=1GiB", b"age=1d"])

    def test_a_write_through_dev_stdout_goes_to_the_same_file(self):
        self.shell("stat keys/a; { echo 1; echo 2 >> /dev/stdout; echo 3; } >> keys/a;"
                   "{ echo 1; echo 2 > /dev/stdout; } > keys/b; { echo 1; echo 2 >> /dev/stdout; } > jobs/c")
        self.assertEqual(self.keys.news(), [("a", b"old1\n2\n3\n"), ("b", b"2\n")])
        self.assertEqual(self.jobs.news(), [("c", b"1\n2\n")])

    def test_writers_by_path_or_through_a_bind_mount_keep_their_own_files(self):
        self.shell("touch bound; mount --bind keys/a bound; cat bound bound")
        self.addCleanup(self.shell, "umount bound")
        for path in self.keys.path("a"), self.keys.path("new"), self.member.folder + "/bound":
            files = [self.redirected(path, value) for value in (b"first", b"2nd")]
            for file in files:
                os.close(file)
            self.assertEqual([value for _, value in self.keys.news()], [b"first", b"2nd"])

    def test_a_close_under_the_keys_lock_is_tried_without_an_event(self):
        before = self.member.told()
        self.shell("flock keys/a dd if=file of=keys/a status=none")
        self.assertEqual(self.keys.news(), [("a", b"job\n")])
        self.assertEqual(self.member.told()[len(before):].count("level=warning"), 0)

    def test_a_stop_commits_a_file_whose_release_it_has_not_read(self):
        holder = self.promise("a")
        self.server.process.send_signal(signal.SIGSTOP)
        until(lambda: b"State:\tT" in read(f"/proc/{self.server.process.pid}/status"))
        self.server.process.terminate()
        holder.close()
        self.server.process.send_signal(signal.SIGCONT)
        self.assertEqual(self.server.process.wait(stretched(60)), 0)
        if not self.remote:
            self.member.start()
        self.assertEqual(Keys(self.mount, "jobs").news(), [("a", b"a")])

    def test_a_sole_writer_commits_at_its_close(self):
        file = os.open(self.keys.path("a"), os.O_WRONLY | os.O_TRUNC)
        os.write(file, b"new")
        os.close(os.dup(file))
        self.assertEqual(read(self.there + "/cfg/keys/a"), b"new")
        os.close(file)

    def test_a_hand_over_does_not_make_a_shell_a_sole_writer(self):
        first = os.open(self.keys.path("a"), os.O_WRONLY | os.O_TRUNC)
        file = os.dup(first)
        os.close(first)
        self.server.hand_over()
        os.write(file, b"1")
        os.close(os.dup(file))
        os.write(file, b"2")
        os.close(file)
        self.assertEqual(self.keys.news(), [("a", b"12")])

    def test_a_race_of_writes_in_place_is_decided_at_the_close(self):
        files = [self.redirected(self.keys.path("a"), value, 0) for value in (b"one", b"two")]
        self.assertEqual([outcome(os.close, file) for file in files], [0, errno.EEXIST])
        self.assertEqual(self.keys.news(), [("a", b"one")])


class Refusals(Unseen):
    def test_programs_hear_of_a_full_queue(self):
        self.fill()
        for script in ("dd if=file of=jobs/a", "cat file > jobs/a", "cp file jobs/a", "tee jobs/a < file",
                       "sort -o jobs/a file", "cat file >> jobs/a"):
            with self.subTest(script=script):
                self.assertIn(b"quota exceeded", self.shell(f"! {{ {script}; }} 2>&1"))
        self.make_room()
        self.shell("dd if=file of=jobs/b status=none")
        self.assertEqual(self.jobs.news(), [("b", b"job\n")])

    def test_a_close_fails_for_a_value_that_has_grown_too_large_and_for_a_removed_log(self):
        file = self.redirected(self.keys.path("a"), bytes(600000), os.O_APPEND)
        Keys(self.there, "cfg").put("a", bytes(600000))
        self.assertEqual(outcome(os.close, file), errno.EMSGSIZE)
        file = self.redirected(self.jobs.path("a"), b"job")
        os.rmdir(self.there + "/jobs")
        self.assertEqual(outcome(os.close, file), errno.EIDRM)

    def test_a_close_fails_for_a_list_that_is_incomplete(self):
        self.assertEqual(outcome(os.close, self.redirected(self.here + "/acl", b"p, user:1, log")), errno.EINVAL)
        self.assertEqual(read(self.mount + "/acl"), b"")

    def overtake(self, *names):
        """Another writer fills the queue between the close of these jobs and their commit."""
        sockets = [self.promise(name) for name in names]
        self.fill()
        before = read(self.here + "/status/errors").count(b"keeps the job")
        for count, holder in enumerate(sockets, before + 1):
            holder.close()
            until(lambda: read(self.here + "/status/errors").count(b"keeps the job") == count)

    def test_a_job_whose_close_has_succeeded_waits_for_room(self):
        self.overtake("a")
        write(self.here + "/append", b"others go on")
        self.server.hand_over()
        self.make_room()
        until(lambda: int(read(self.jobs.log + "/next")) > self.jobs.seen)
        self.assertEqual(self.jobs.news(), [("a", b"a")])

    def test_it_stays_ahead_of_later_jobs(self):
        self.overtake("a")
        self.make_room()
        self.jobs.put("b", b"b")
        self.assertEqual(self.jobs.news(), [("a", b"a"), ("b", b"b")])

    def test_a_stop_reports_it_as_lost(self):
        self.overtake("a")
        self.assertEqual(self.server.stop(), 0)
        self.assertEqual(self.server.told().count("event=key_failed"), 2)


class FullDisk(Unseen):
    def new_member(self, name="one", *options):
        made = super().new_member(name, *options)
        os.mkdir(made.data)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=200m", "none", made.data], check=True, timeout=20)
        return made

    def test_a_close_fails(self):
        file = self.redirected(self.jobs.path("a"), b"job")
        for size in 512 << 10, 4096, 1:
            while outcome(write, self.mount + "/append", bytes(size)) == 0:
                pass
        self.assertEqual(outcome(os.close, file), errno.ENOSPC)
        self.assertEqual(self.jobs.news(), [])


class Order(Unseen):
    """Emptying a key is late in every setting but root's, and it takes longer than a plain append."""

    def empty(self, name="a"):
        os.close(os.open(self.keys.path(name), os.O_WRONLY | os.O_TRUNC))

    def rounds(self):
        for number in range(40):
            self.keys.put("a", b"full")
            yield number

    def test_the_next_holder_of_a_lock_sees_it(self):
        self.keys.put("lock", b"1")
        theirs = Keys(self.there, "cfg")
        for number in self.rounds():
            with open(self.keys.path("lock")) as lock:
                fcntl.flock(lock, fcntl.LOCK_EX)
                waiter = self.spawn(["flock", theirs.path("lock"), "cat", theirs.path("a")], stdout=subprocess.PIPE)
                until(lambda: b"state=waiting" in read(self.mount + "/cfg/locks"))
                self.empty()
                if number % 2:
                    fcntl.flock(lock, fcntl.LOCK_UN)
            self.assertEqual(waiter.communicate()[0], b"")

    def test_flock_opens_a_lock_file_that_a_shell_has_just_created(self):
        self.assertEqual(self.shell("exec 9> keys/new; flock 9; flock -n keys/new true || echo $?"), b"1\n")

    def test_a_later_change_of_a_key_follows_it(self):
        for _ in self.rounds():
            with open(self.keys.path("b"), "wb", buffering=0) as later:
                later.write(b"later")
                self.empty()
            self.assertEqual(self.keys.news(), [("a", b"full"), ("a", b""), ("b", b"later")])

    def assert_follows(self, prepare, act):
        """Whoever sees the effect of `act` sees the empty key."""
        for _ in self.rounds():
            prepared, before = prepare(), int(read(self.keys.log + "/next"))
            self.empty()
            act(prepared)
            self.assertEqual(self.committed_keys(), before + 1)
            os.close(prepared)

    def committed_keys(self):
        """As the member has applied them: a metric waits for nothing."""
        metrics = read(self.mount + "/status/metrics")
        return int(metrics.split(b'clog_log_next_offset{log="cfg"} ')[1].split()[0])

    def test_an_append_follows_it(self):
        self.assert_follows(lambda: os.open(self.here + "/append", os.O_WRONLY), lambda file: os.write(file, b"1"))

    def test_an_ok_follows_it(self):
        def take():
            write(self.jobs.log + "/append", b"job")
            file = os.open(self.jobs.log + "/readers/w/take", os.O_RDWR)
            self.assertEqual(os.read(file, 100), b"job")
            return file
        os.mkdir(self.jobs.log + "/readers/w")
        self.assert_follows(take, lambda file: os.write(file, b"ok"))

    def test_its_writer_finds_it_in_the_log(self):
        for number in range(40):
            self.assertEqual(self.shell("echo job > jobs/a; cat here/jobs/next"), b"%d\n" % (number + 1))

    def test_a_signal_does_not_fail_a_call_that_waits_for_it(self):
        program = ("import ctypes, os, signal; libc = ctypes.CDLL(None); signal.signal(signal.SIGALRM, lambda *_: 0);"
                   "log = os.open('here/append', os.O_WRONLY); signal.setitimer(signal.ITIMER_REAL, 1e-4, 1e-4)\n"
                   "for n in range(100): open(f'keys/{n}', 'w').close(); assert libc.write(log, b'1', 1) == 1\n"
                   "signal.setitimer(signal.ITIMER_REAL, 0)")
        self.run_program(["/usr/bin/python3", "-c", program])
        self.assertEqual(self.next(), 100)


class Telling(Unseen):
    def status(self, *options, **environment):
        return subprocess.run([clog(), "--server", ADDRESS, "status", *options], capture_output=True, check=True,
                              text=True, timeout=60, env=os.environ | environment)

    def test_the_mount_says_once_that_it_cannot_see_its_callers(self):
        for mount, server in (self.mount, self.member), (self.far.mount, self.far):
            self.assertEqual(read(mount + "/status/errors").decode().count(FOREIGN), UNSEEN)
            until(lambda: server.told().count("event=callers_foreign") == UNSEEN)
            self.assertEqual("shareProcessNamespace" in server.told(), UNSEEN)

    def test_clog_status_shows_the_rows_that_apply(self):
        rows = json.loads(self.status("--json").stdout)["mount_caveats"]
        names = [row.split(":")[0] for row in rows]
        self.assertEqual([name for name in names if not name.startswith("linux-")], ["foreign"] * UNSEEN + ["untraced"])
        shown = self.status(CLOG_TERMINAL="1").stdout.splitlines()
        self.assertEqual([line.split(maxsplit=1)[1] for line in shown if line.startswith("mount ")], rows)
        piped = self.status()
        self.assertNotIn("mount ", piped.stdout)
        self.assertEqual(FOREIGN in piped.stderr, UNSEEN)


class RemoteCloses(Closes):
    remote = True


class RemoteRefusals(Refusals):
    remote = True

    def test_a_close_fails_in_an_outage_and_stores_nothing(self):
        file = self.redirected(self.keys.path("a"), b"new")
        self.member.kill()
        self.assertIn(outcome(os.close, file), (errno.EHOSTUNREACH, errno.ETIMEDOUT))
        self.member.start()
        until(lambda: outcome(self.keys.get, "a") == 0)
        self.assertEqual(self.keys.get("a"), b"old")


class RemoteOrder(Order):
    remote = True

    def test_a_lock_that_waits_for_it_ends_with_the_mount(self):
        self.keys.put("lock", b"1")
        with open(self.keys.path("lock")) as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            key = os.open(self.keys.path("a"), os.O_WRONLY | os.O_TRUNC)
            self.member.process.send_signal(signal.SIGSTOP)
            os.close(key)
        os.statvfs(self.here)  # the mount has read both releases
        self.far.process.terminate()
        until(lambda: not member.mounts(self.here), what="the mount is detached while its commit waits")
        self.member.process.send_signal(signal.SIGCONT)
        self.assertEqual(self.far.process.wait(stretched(60)), 0, self.far.told())
        self.assertEqual(self.shell("flock mnt/cfg/keys/lock cat mnt/cfg/keys/a"), b"")

    def test_more_writes_than_can_wait_for_it_all_succeed(self):
        files = [os.open(self.here + "/append", os.O_WRONLY) for _ in range(40)]
        key = os.open(self.keys.path("a"), os.O_WRONLY | os.O_TRUNC)
        self.member.process.send_signal(signal.SIGSTOP)
        os.close(key)
        with ThreadPoolExecutor(len(files)) as pool:
            sizes = pool.map(lambda file: os.write(file, bytes(1000000)), files)
            until(lambda: all(kernel.sleeps_in(thread.native_id) == b"request_wait_answer" for thread in pool._threads))
            self.member.process.send_signal(signal.SIGCONT)
            self.assertEqual(list(sizes), [1000000] * len(files))
        for file in files:
            os.close(file)
        self.assertEqual((self.next(), self.keys.news()), (len(files), [("a", b"")]))


if __name__ == "__main__":
    member.main()
