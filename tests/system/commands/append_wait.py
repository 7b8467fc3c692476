"""`clog append --lines --wait` outlasts outages, and appends each line once or says which ones are in doubt."""

import os
import re
import signal
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor

import search_path  # noqa: F401
from cluster import ClusterTest, clog
from effort import thorough_only
from member import main, read
from stubs import Client, clog_pb2
from users import write
from wait import until

PORT = 8400
SESSIONS = 600  # the state machine has room for 512
IN_DOUBT = "1 lines were appended, the next 2 may or may not have been appended.*"
BULK = b"".join(b"%099d\n" % number for number in range(60_000))  # several batches, and more than clog reads ahead


class Appending(ClusterTest):
    certificates = False
    limit_s = 90

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.{number}:{PORT}", *more)

    def begin(self, *options):
        """Starts the command on a pipe. Without --server it finds the members on this machine."""
        with tempfile.NamedTemporaryFile(dir=self.member.folder, delete=False) as said:
            command = self.spawn([clog(), "append", "--lines", *options], stdin=subprocess.PIPE, stderr=said,
                                 stdout=subprocess.DEVNULL, bufsize=0)
        self.addCleanup(command.stdin.close)
        command.said = lambda: read(said.name).decode()
        return command

    def connected(self, *options):
        """The same, once it has appended a line."""
        command, before = self.begin(*options), self.next()
        command.stdin.write(b"first\n")
        until(lambda: self.next() > before, what=command.said)
        return command

    def feed(self, command, text):
        """Writes the rest of the input in the background."""
        pool = ThreadPoolExecutor(1)
        self.addCleanup(pool.shutdown, wait=False)
        pool.submit(command.communicate, text)

    def await_notice(self, command, pattern):
        until(lambda: re.search("(?m)^clog: waiting " + pattern, command.said()), 30, command.said)

    def suspend(self, process):
        process.send_signal(signal.SIGSTOP)
        until(lambda: b") T " in read(f"/proc/{process.pid}/stat"))

    def assert_ends(self, command, status):
        until(lambda: command.poll() is not None, 60, command.said)
        self.assertEqual(command.returncode, status, command.said())

    def assert_waited_once(self, command, text, log="log"):
        self.assert_ends(command, 0)
        awaited = re.findall(r"(?m)^clog: waiting ([^:]*):", command.said())  # a busy machine may delay other lines
        self.assertEqual(len(set(awaited)), command.said().count("\n"), command.said())
        self.assert_same(read(self.leading().path(log, "stream")), text, "the stream")


class ThreeMembers(Appending):
    def test_it_outlasts_an_outage_that_ends_a_command_without_the_option(self):
        server = ("--server", f"{self.net}.1:{PORT}")
        for name in "late", "plain":
            os.mkdir(self.member.path(name))
        plain = self.begin("--log", "plain", *server)
        plain.stdin.write(b"first\n")
        until(lambda: read(self.member.path("plain/next")) == b"1\n")
        command = self.connected("--wait", *server)
        leader = self.leading()
        for member in self.members:
            if member is not leader:
                member.kill()
        self.feed(command, BULK)  # the leader stores the first batches, and cannot commit them
        self.await_notice(command, "to append line 2 of stdin")
        leader.kill()
        late = self.begin("--wait", "--log", "late", *server)
        self.feed(late, BULK)
        self.await_notice(late, "for a server")
        plain.stdin.write(b"second\n")
        self.assert_ends(plain, 1)
        for member in self.members:
            member.launch()
        self.assert_waited_once(command, b"first\n" + BULK)
        self.assert_waited_once(late, BULK, "late")

    @thorough_only("it waits for two deadlines")
    def test_at_its_start_it_waits_for_a_leader_that_can_look_up_the_log(self):
        for member in self.members[1:]:
            member.kill()
        until(lambda: self.leader(self.member) is None)
        command = self.begin("--wait", "--log", "missing", "--server", f"{self.net}.1:{PORT}")
        self.await_notice(command, "for a server: cannot look up the log")
        self.members[1].launch()
        self.assert_ends(command, 1)
        self.assertIn("no such log 'missing'", command.said())


class OneMember(Appending):
    count = 1

    def unanswered(self):
        """A command whose second and third line lie in the socket of a stopped member."""
        command = self.connected("--wait")
        self.suspend(self.member.process)
        command.stdin.write(b"second\nthird\n")
        self.await_notice(command, "to append line 2")
        return command

    def restart(self):
        self.member.kill()
        self.member.start()

    def test_it_finds_the_local_member_again_after_a_restart(self):
        command = self.unanswered()
        self.restart()
        self.feed(command, b"last\n")
        self.assert_waited_once(command, b"first\nsecond\nthird\nlast\n")

    def test_it_waits_for_room_below_a_cap(self):
        write(self.member.path("log/retention"), b"cap=2MiB")
        command = self.begin("--wait")
        self.feed(command, BULK)
        self.await_notice(command, ".*size cap")
        write(self.member.path("log/retention"), b"cap=1GiB")
        self.assert_waited_once(command, BULK)

    def test_it_does_not_repeat_a_batch_whose_session_is_forgotten(self):
        command = self.unanswered()
        self.suspend(command)
        self.restart()
        client = Client(f"{self.net}.1:{PORT}")
        self.addCleanup(client.close)
        for key in range(1, SESSIONS):
            client.clog.OpenSession(clog_pb2.OpenSessionRequest(key=key))
        os.mkdir(self.member.path("other"))
        # A start replays only the last segment, so this hides the session's end.
        self.run_program([clog(), "append", "--lines", "--log", "other"], 3 * BULK)
        self.restart()
        command.send_signal(signal.SIGCONT)
        self.assert_ends(command, 1)
        self.assertRegex(command.said(), IN_DOUBT + "session has expired")
        self.assert_log([b"first\n"])

    def test_a_signal_ends_the_wait_and_it_says_what_is_in_doubt(self):
        command = self.unanswered()
        command.send_signal(signal.SIGINT)
        self.assert_ends(command, -signal.SIGINT)
        self.assertRegex(command.said(), IN_DOUBT + "stopped by SIGINT")

    def test_after_a_signal_it_appends_the_whole_lines_that_have_arrived(self):
        for number in signal.SIGTERM, signal.SIGHUP:
            command = self.connected("--wait")
            self.suspend(command)
            command.stdin.write(b"second\nhalf")
            command.send_signal(number)
            command.send_signal(signal.SIGCONT)
            self.assert_ends(command, -number)
            self.assertIn(f"clog: stdin: 2 lines were appended; stopped by {number.name}\n", command.said())
        self.assert_log([b"first\n", b"second\n"] * 2)

    def test_records_in_json_wait_too(self):
        command = self.begin("--json", "--wait")
        command.stdin.write(b'{"value": "b25l"}\n')
        until(lambda: self.next() == 1, what=command.said)
        self.member.kill()
        self.feed(command, b'{"value": "dHdv"}\n')
        self.await_notice(command, "to append ")
        self.member.start()
        self.assert_waited_once(command, b"onetwo")

    def test_it_does_not_wait_for_a_removed_log(self):
        os.mkdir(self.member.path("gone"))
        command = self.begin("--wait", "--log", "gone")
        command.stdin.write(b"first\n")
        until(lambda: read(self.member.path("gone/next")) == b"1\n")
        self.run_program([clog(), "log", "remove", "gone", "--force"])
        command.stdin.write(b"second\n")
        self.assert_ends(command, 1)
        self.assertIn("the log was removed", command.said())


@thorough_only("it fills 640 MB")
class FullDisk(Appending):
    count = 1

    def add_member(self, number, *more):
        member = super().add_member(number, *more)
        os.mkdir(member.data)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=640m", "none", member.data], check=True, timeout=20)
        return member

    def test_it_waits_for_space_also_at_its_start(self):
        self.shell("mkdir mnt/other; ! cat /dev/zero > data/other && ! cat /dev/zero >> mnt/other/append", quiet=False)
        command = self.begin("--wait")
        self.feed(command, BULK)
        self.await_notice(command, ".*out of disk space")
        os.remove(self.member.data + "/other")
        self.assert_waited_once(command, BULK)


if __name__ == "__main__":
    main()
