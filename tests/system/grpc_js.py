"""gRPC's client for Node.js at a member: calls, streams, errors, and a member that ends, dies or hangs."""

import os
import signal
import subprocess

from member import MemberTest, main

ADDRESS = "127.0.0.1:8403"
PROGRAM = os.path.join(os.path.dirname(os.path.realpath(__file__)), "grpc_js.js")


class Node(MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", ADDRESS)
        self.member.start()

    def play(self, part):
        """Runs a part of the program, and does to the member what it says."""
        with self.spawn(["node", PROGRAM, ADDRESS, part], stdout=subprocess.PIPE, text=True) as program:
            for line in program.stdout:
                getattr(self, line.strip())()
            self.assertEqual(program.wait(30), 0)

    def restart(self):
        self.assertEqual(self.member.stop(), 0)
        self.member.start()

    def crash(self):
        self.member.kill()
        self.member.start()

    def hang(self):
        self.member.process.send_signal(signal.SIGSTOP)

    def wake(self):
        self.member.process.send_signal(signal.SIGCONT)

    def test_calls_and_their_errors(self):
        self.play("calls")

    def test_streams(self):
        self.play("streams")

    def test_a_work_queue(self):
        os.mkdir(self.member.path("log/readers/r"))
        self.play("work")

    def test_health_is_watched_over_a_restart(self):
        self.play("health")

    def test_it_connects_again(self):
        self.play("reconnect")

    def test_keepalives_find_a_member_that_hangs(self):
        self.play("keepalive")

    def test_too_many_pings_are_answered_with_the_reason(self):
        self.play("pings")
        self.assert_told(self.member, "reason=too_many_pings")


if __name__ == "__main__":
    main()
