"""Living writers go on when the leader crashes, however many commands have opened sessions meanwhile.
Each line is in the log once."""

import collections
import resource
import signal
import subprocess

import search_path  # noqa: F401
from cluster import ClusterTest, clog
from effort import by_effort
from member import main, read
from stubs import Client, clog_pb2, request
from wait import until

PORT = 8400
WRITERS = by_effort(10, 2000)
COMMANDS = by_effort(600, 20_000)  # the state machine has room for 512 sessions
AT_ONCE = 50
# A real fleet has machines of its own. Here it must not take the members' processors.
YIELDING = by_effort([], ["chrt", "--idle", "0"])
KEY = 7


class Fleet(ClusterTest):
    certificates = False
    limit_s = by_effort(100, 900)

    def setUp(self):
        hard = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        resource.setrlimit(resource.RLIMIT_NOFILE, (hard, hard))
        super().setUp()
        self.writers = []
        self.complaints = self.member.folder + "/complaints"
        self.sent = collections.Counter()

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.{number}:{PORT}", *more)

    def served(self, member):
        return f"{self.net}.{self.members.index(member) + 1}:{PORT}"

    def client(self):
        client = Client(self.served(self.leading()))
        self.addCleanup(client.close)
        return client

    def start_writers(self):
        command = [*YIELDING, clog(), "append", "--lines", "--server", ",".join(map(self.served, self.members))]
        with open(self.complaints, "ab") as complaints:
            while len(self.writers) < WRITERS:
                more = [self.spawn(command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL, stderr=complaints,
                                   bufsize=0) for _ in range(min(AT_ONCE, WRITERS))]
                self.writers += more
                self.write(more, b"first")
                self.await_lines()

    def write(self, writers, word):
        for writer in writers:
            line = b"%s %d\n" % (word, writer.pid)
            writer.stdin.write(line)
            self.sent[line] += 1

    def await_lines(self):
        def are_there():
            self.assertEqual({writer.poll() for writer in self.writers}, {None}, read(self.complaints)[-1000:])
            return int(read(self.leading().path("log/next"))) >= self.sent.total()
        until(are_there, 120, "all lines are in the log")

    def run_commands(self):
        """Makes the calls of so many runs of `clog append`, without their processes."""
        client, line = self.client(), b"command\n"
        for _ in range(COMMANDS // AT_ONCE):
            opened = [client.clog.OpenSession.future(clog_pb2.OpenSessionRequest(key=KEY)) for _ in range(AT_ONCE)]
            requests = [request(line, session=one.result().session, session_key=KEY, sequence=1) for one in opened]
            for call in [client.log.Produce.future(one) for one in requests]:
                call.result()
        self.sent[line] += COMMANDS
        client.close()

    def crash_before_reading(self):
        """The leader's machine dies: the writers' lines stay in its sockets, and they cannot know that."""
        leader = self.leading()
        others = [member for member in self.members if member is not leader]
        leader.process.send_signal(signal.SIGSTOP)
        self.write(self.writers, b"unread")
        until(lambda: any(self.leader(member) == member.name for member in others), 30, "another member leads")
        leader.kill()
        return leader

    def crash_while_appending(self):
        leader = self.leading()
        self.write(self.writers, b"busy")
        leader.kill()

    def assert_each_line_once(self):
        found = collections.Counter(read(self.leading().path("log/stream")).splitlines(True))
        self.assertEqual((self.sent - found, found - self.sent), ({}, {}), "lost and doubled")

    def test_writers_survive_two_crashes(self):
        self.start_writers()
        self.run_commands()
        crashed = self.crash_before_reading()
        self.await_lines()
        crashed.launch()
        self.wait_for_voters(self.count)
        self.wait_for_equal_logs()
        self.crash_while_appending()
        self.await_lines()
        for writer in self.writers:
            writer.stdin.close()
        self.assertEqual({writer.wait(120) for writer in self.writers}, {0}, read(self.complaints)[-1000:])
        self.assert_each_line_once()

    def test_a_client_that_keeps_its_session_can_repeat_its_request(self):
        client = self.client()
        session = client.clog.OpenSession(clog_pb2.OpenSessionRequest(key=KEY)).session
        self.assertEqual(client.produce(b"first\n", session=session, session_key=KEY, sequence=1), 0)
        self.run_commands()
        self.leading().kill()
        client = self.client()
        for sequence, line, offset in [(1, b"first\n", 0), (2, b"second\n", COMMANDS + 1)] * 2:
            self.assertEqual(client.produce(line, session=session, session_key=KEY, sequence=sequence), offset)
        self.sent.update([b"first\n", b"second\n"])
        self.assert_each_line_once()


if __name__ == "__main__":
    main()
