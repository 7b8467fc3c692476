"""Programs with threads, in Go, Node and Python, use every kind of file in every way, and no mount hangs."""

import os
import sys

import search_path  # noqa: F401
from cluster import clog
from member import MemberTest, holds, main, soak
from wait import until

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../..", "faults"))
from threads_run import exercise  # noqa: E402

ADDRESS = "127.0.0.1:7500"
ROUNDS = 20 if soak() else 1


class Threads(MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", ADDRESS, "--spool", self.member.folder + "/spool")
        self.member.start()

    def test_the_mount_of_clogd(self):
        exercise(self.mount, ROUNDS, self.member.process.pid)

    def test_clog_mount(self):
        mount = self.member.folder + "/elsewhere"
        process = self.spawn([clog(), "mount", mount, "--server", ADDRESS, "--spool", mount + ".spool"])
        until(lambda: holds(mount + "/log/first", b"0\n"))
        exercise(mount, ROUNDS, process.pid)


if __name__ == "__main__":
    main()
