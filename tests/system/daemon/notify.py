"""What a service manager hears of clogd: when it serves, how it is, that it lives, and when it stops."""

import os
import socket

import search_path  # noqa: F401
import member
from wait import until


class Notify(member.MemberTest):
    """A member that systemd seems to have started: the test has the socket."""

    starts = False

    def setUp(self):
        super().setUp()
        self.heard = []
        self.manager = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.addCleanup(self.manager.close)
        path = self.member.folder + "/manager"
        self.manager.bind(path)
        self.manager.setblocking(False)
        command = self.member.command()
        self.member.command = lambda: ["env", "NOTIFY_SOCKET=" + path, "WATCHDOG_USEC=200000", *command]

    def hears(self, line):
        """Whether the member has sent this line."""
        while True:
            try:
                lines = self.manager.recv(4096).decode().splitlines()
                self.heard += [line for line in lines if not line.startswith("FD")]  # descriptors are another matter
            except BlockingIOError:
                return line in self.heard

    def test_a_service_manager_hears_of_a_member_from_its_start_to_its_end(self):
        self.member.launch()
        until(lambda: self.hears("READY=1"), what="it is ready")
        self.assertEqual(self.heard[0], "READY=1")
        self.assertIn("log", os.listdir(self.mount))
        until(lambda: self.hears("STATUS=ok"), what="its health is told")
        for _ in range(3):
            self.heard.clear()
            until(lambda: self.hears("WATCHDOG=1"), what="it gives a sign of life")
        self.assertNotIn("STATUS=ok", self.heard)  # only what has changed
        self.member.process.terminate()
        until(lambda: self.hears("STOPPING=1"), what="it stops")
        self.assertEqual(self.member.ended(), 0)

    def test_a_service_manager_that_hears_nothing_stops_no_member(self):
        self.member.launch()
        until(lambda: self.hears("STATUS=ok"), what="its health is told")
        until(self.is_deaf, what="the socket is full")
        with open(self.member.path("append"), "w", encoding="ascii") as append:
            append.write("record")
        self.assertEqual(self.member.stop(), 0)

    def is_deaf(self):
        """Whether a message to the socket would have to wait."""
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as probe:
            try:
                probe.sendto(b"", socket.MSG_DONTWAIT, self.manager.getsockname())
            except BlockingIOError:
                return True
        return False


if __name__ == "__main__":
    member.main()
