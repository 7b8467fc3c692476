"""`clog spool send`: lines that a removed log or a restore has stranded."""

import glob
import os
import signal
import socket
import struct
import time

import search_path  # noqa: F401
import member
import users
from cluster import clog
from member import MemberTest, read
from spool_outages import ClientTest
from spooled import PASSES, Spooling, add, queues, seconds_of
from wait import until

ALICE = users.User(users.MATE, users.GROUP)
SEQUENCE_AT, FLAGS_AT = 24, 300  # in a state file


def has_batch(spool):
    state = max(map(read, glob.glob(spool + "/*/state.*")), key=lambda one: struct.unpack_from("<Q", one, SEQUENCE_AT))
    return state[FLAGS_AT] & 1


class Removed(Spooling, MemberTest):
    def new_member(self, name="one", *options):
        return super().new_member(name, "--grpc", self.server(), *options)

    def setUp(self):
        super().setUp()
        os.mkdir(self.mount + "/app")

    def send(self, *words, status=0):
        self.clog("spool", "send", self.mount, *words, status=status)
        return self.complaint

    def test_open_files_go_on_in_the_new_log_beside_those_that_use_it_already(self):
        files = [self.open("a", log="app"), self.open("b", os.O_RDWR, log="app")]
        files[0].write(b"sent\n")
        self.await_stream(b"sent\n", "app")
        self.shell("echo 1 > mnt/app/first; rmdir mnt/app")
        before = time.time()
        files[0].write(b"one\nthr")
        files[1].write(b"two\n")
        until(lambda: "run 'clog spool send'" in self.status(), what=self.status)
        self.await_gauge("clog_spool_held_bytes", 11)
        after = time.time()
        self.assertIn("run 'clog spool send'", self.member.told())
        self.assertRegex(self.send(status=1), "bytes for 'app' stay in the spool: .* create it")
        os.mkdir(self.mount + "/app")
        add(self.at("a", "app"), b"new\n")
        self.await_stream(b"new\n", "app")
        self.send("--log", "other")
        self.assertEqual(self.stream("app"), b"new\n")
        for _ in range(2):
            self.assertEqual((self.send(), self.stream("app")), ("", b"new\none\ntwo\n"))
        for record, name in zip(self.records("app")[1:], "ab", strict=True):
            self.assertEqual((record["clog.host"], record["clog.file"]), (socket.gethostname(), name))
            self.assertTrue(before <= seconds_of(record["producer_time"]) <= after)
        self.member.hand_over()
        files[0].write(b"ee\n")
        files[1].write(b"four\n")
        for file in files:
            os.fsync(file.fileno())
            self.assertEqual(os.fstat(file.fileno()).st_size, 0)
        self.await_stream(b"new\none\ntwo\nthree\nfour\n", "app")
        self.assertEqual(os.listdir(self.at("", "app")), ["a"])
        for file in files:
            file.close()
        until(lambda: len(glob.glob(self.member.spool + "/app.*")) == 1, what="the old folder is gone")

    def test_each_line_needs_the_right_of_its_own_user(self):
        with users.acting_as(ALICE.uid):
            alices = self.open("alice", log="app")
        roots = self.open("root", log="app")
        self.shell("rmdir mnt/app; mkdir mnt/app; echo 'p, user:*, *, observe' > mnt/acl")
        alices.write(b"alice\n")
        roots.write(b"root\n")
        self.await_gauge("clog_spool_held_bytes", 11)
        self.shell(f"install -m 755 {clog()} clog")
        self.run_program(["setpriv", f"--reuid={ALICE.uid}", "./clog", "spool", "send", self.mount], status=1)
        self.assertIn("only root and the user who runs the mount", self.complaint)
        self.assertIn("6 bytes for 'app' stay in the spool: their user lacks the right", self.send(status=1))
        self.assertEqual(self.stream("app"), b"root\n")
        self.shell("echo 'p, user:*, *, produce' > mnt/acl")
        self.send()
        self.assertEqual(self.stream("app"), b"root\nalice\n")

    def test_it_goes_on_after_a_crash_of_both_the_command_and_the_mount(self):
        logs = [f"app{number}" for number in range(12)]
        for log in logs:
            os.mkdir(f"{self.mount}/{log}")
            with self.open("a", log=log) as file:
                self.shell(f"rmdir mnt/{log}; mkdir mnt/{log}")
                file.write(b"one\n")
        self.await_gauge("clog_spool_held_bytes", 4 * len(logs))
        sending = self.spawn([clog(), "spool", "send", self.mount])
        until(lambda: self.stream(logs[0]))
        for process in sending, self.member:
            process.kill()
        self.member.keeper.drop()
        self.member.start()
        self.send()
        self.assertEqual({self.stream(log) for log in logs}, {b"one\n"})

    def test_without_a_folder_it_takes_the_mounts_of_the_machine(self):
        """Its table of mounts is replaced, because other tests' mounts may be in the real one."""
        def send(pattern, status):
            script = f"""grep -F '{pattern} ' /proc/self/mounts > table; mount --bind table /proc/$$/mounts &&
                exec {clog()} spool send"""
            self.run_program(["unshare", "--mount", "sh", "-c", script], status=status)
        file = self.open("a", log="app")
        self.shell("rmdir mnt/app; mkdir mnt/app")
        file.write(b"one\n")
        send("/proc", 1)
        self.assertIn("found no mount with a spool", self.complaint)
        send(self.mount, 0)
        self.await_stream(b"one\n", "app")

    def test_a_folder_that_is_being_removed_is_left_alone(self):
        """`rm -r` fails if a file appears or vanishes meanwhile. These are its steps, with time to notice each."""
        file = self.open("a", log="app")
        os.rmdir(self.mount + "/app")
        os.mkdir(self.mount + "/app")
        file.write(b"one\n")
        self.await_gauge("clog_spool_held_bytes", 4)
        folder = os.path.dirname(queues(self.member.spool)[0])
        until(lambda: os.readlink(folder + "/log").endswith(" 4"), what="the log is saved as gone")
        self.shell(f"rm {folder}/*.times {folder}/state.*")
        file.write(b"two\n")
        self.await_gauge("clog_spool_held_bytes", 8)
        self.assertEqual(glob.glob(folder + "/*.times"), [])
        file.close()
        self.member.hand_over()
        self.await_gauge("clog_spool_held_bytes", 8)
        self.shell(f"rm {folder}/*-*")
        rest = sorted(os.listdir(folder))
        self.await_gauge("clog_spool_held_bytes", 0)
        self.assertEqual(self.send(), "")
        self.assertEqual(self.member.stop(), 0)
        self.assertEqual(sorted(os.listdir(folder)), rest)
        self.assertTrue(os.readlink(folder + "/log").endswith(" 4"), "the command has found a forgotten folder")
        self.member.restart()
        until(lambda: not os.path.exists(folder), what="the next start removes the rest")

    def test_the_marks_of_removed_lines_go_with_the_next_batch_of_a_log_that_exists(self):
        file = self.open("a", log="app")
        self.shell("echo yes > mnt/app/compact")
        file.write(b"old\n")
        file.close()
        self.await_gauge("clog_spool_held_bytes", 4)
        [marks] = glob.glob(self.member.spool + "/*/*.times")
        os.unlink(queues(self.member.spool)[0])
        self.await_gauge("clog_spool_held_bytes", 0)
        self.shell("echo no > mnt/app/compact")
        add(self.at("a", "app"), b"new\n")
        self.await_stream(b"new\n", "app")
        until(lambda: not os.path.exists(marks), what="the marks are removed")

    def test_mistakes_are_named(self):
        self.assertEqual(self.send(), "")
        for words, status, sentence in ((["send", self.member.spool], 1, "give the mount point"), ([], 2, "send"),
                                        (["send", "a", "b"], 2, "unexpected argument 'b'")):
            self.clog("spool", *words, status=status)
            self.assertIn(sentence, self.complaint)


class Restored(ClientTest):
    count = 1

    def restore(self):
        self.shell("rm -r data")
        self.run_program([clog(), "restore", "copy", "data", "--name", self.member.name], quiet=False)
        self.member.start()

    def test_a_running_daemon_goes_on(self):
        file = self.open("a", log="app")
        file.write(b"before\n")
        self.await_stream(b"before\n", "app")
        self.clog("backup", "copy")
        self.member.kill()
        file.write(b"during\n")
        self.restore()
        self.clog("spool", "send", self.mount)  # before the mount has noticed
        self.await_stream(b"before\nduring\n", "app")
        if PASSES:
            file.write(b"after\n")
            self.await_stream(b"before\nduring\nafter\n", "app")

    def strand_a_batch(self, is_in_backup):
        """The mount never learns that its batch was stored. An earlier batch has the same lines."""
        add(self.at("a", "app"), b"same\nsame\n")
        self.await_stream(b"same\n" * 2, "app")
        until(lambda: not has_batch(self.spool), what="the answer is saved")
        self.clog("backup", "copy")
        self.member.process.send_signal(signal.SIGSTOP)
        try:
            add(self.at("a", "app"), b"same\nsame\n")
            until(lambda: has_batch(self.spool), what="the batch is on its way")
            self.shell(f"cp -a {self.spool} earlier")
        finally:
            self.member.process.send_signal(signal.SIGCONT)
        self.await_stream(b"same\n" * 4, "app")
        self.assertEqual(self.owner.stop(), 0)
        self.last = self.clog("read", "app", "3", "--json")
        self.shell(f"echo other >> mnt/app/lines; rm -r {self.spool}; mv earlier {self.spool}")
        add(queues(self.spool)[-1], b"last\n")
        if is_in_backup:
            self.clog("backup", "copy")
        self.assertEqual(self.member.stop(), 0)
        self.restore()
        self.owner.launch()

    def test_a_batch_that_the_backup_has_is_left_out(self):
        self.strand_a_batch(is_in_backup=True)
        self.clog("spool", "send", self.mount)
        self.assertEqual(self.stream("app"), b"same\n" * 4 + b"other\nlast\n")

    def test_a_batch_that_the_backup_lacks_is_sent(self):
        self.strand_a_batch(is_in_backup=False)
        self.clog("spool", "send", self.mount)
        self.assertEqual(self.stream("app"), b"same\n" * 4 + b"last\n")
        self.assertNotIn("spool_repeated", self.owner.told())

    def test_equal_lines_of_the_same_moment_are_not_taken_for_the_batch(self):
        self.strand_a_batch(is_in_backup=False)
        with open(self.member.folder + "/three", "wb") as file:
            file.write(self.last * 3)
        self.shell(f"{clog()} --server {self.server()} append --log app --json < three")
        self.assertEqual(len({(one["time"], one["producer_time"]) for one in self.records("app")[2:]}), 1)
        self.clog("spool", "send", self.mount)
        self.assertEqual(self.stream("app"), b"same\n" * 7 + b"last\n")

    def test_a_batch_that_cannot_be_checked_stays_until_a_repeat_is_accepted(self):
        self.strand_a_batch(is_in_backup=True)
        self.shell(f"umask 77; {clog()} --server {self.server()} token create t --grant produce > t", quiet=False)
        self.clog("--token-file", "t", "spool", "send", self.mount, status=1)
        self.assertIn("--unchecked sends them, and may repeat 2", self.complaint)
        self.clog("spool", "send", self.mount, "--unchecked")
        self.assertEqual(self.stream("app"), b"same\n" * 4 + b"other\nsame\nsame\nlast\n")
        self.assert_told(self.owner, "event=spool_repeated log=app lines=2", 1)


if __name__ == "__main__":
    member.main()
