"""A member at the limits of its process: a stderr that nobody reads, too few descriptors, a limit on files' sizes."""

import contextlib
import os
import re
import socket
import subprocess
import urllib.request

import search_path  # noqa: F401
import member
from http_client import read_all
from wait import until

LARGEST = 1044480          # bytes of a record
SEGMENT = 64 << 20         # bytes of a store
PIPE = 64 << 10            # bytes that a pipe holds
SERVED = ("127.77.1.1", 8400)


def first_record():
    """None while sealing a segment and preparing the next one take the last descriptors."""
    url = "http://%s:%d/v1/records/0" % SERVED
    with contextlib.suppress(OSError), urllib.request.urlopen(url, timeout=20) as answer:
        return answer.read()
    return None


class Limited(member.Member):
    """A member under limits that a test chooses."""

    wrapper = ()
    stderr = None

    def command(self):
        return [*self.wrapper, *super().command()]

    def launch(self):
        if self.stderr is None:
            super().launch()
            return
        kept = os.dup(2)
        os.dup2(self.stderr, 2)
        try:
            self.process = subprocess.Popen(self.command(), stdin=subprocess.DEVNULL)
        finally:
            os.dup2(kept, 2)
            os.close(kept)


class Limits(member.MemberTest):
    """A member that is not started yet."""

    starts = False

    def new_member(self, name="one", *options):
        new = Limited(name, *options)
        self.members.append(new)
        return new

    def test_a_reader_of_events_that_has_stopped_stops_nobody(self):
        reader, self.member.stderr = os.pipe()
        self.addCleanup(os.close, reader)
        os.write(self.member.stderr, b"-" * PIPE)
        self.member.start()
        self.shell("seq 100 >> mnt/log/lines")
        self.assert_log([b"%d\n" % i for i in range(1, 101)], each=False)
        os.close(self.member.stderr)
        self.member.process.terminate()
        said = b""
        while piece := os.read(reader, PIPE):
            said += piece
        self.assertEqual(self.member.ended(), 0)
        self.assertEqual(re.findall(rb" event=(\w+) ", said),
                         [b"data_folder_new", b"mounted", b"started", b"stopping", b"unmounted", b"stopped"])

    def test_connections_leave_the_log_its_files(self):
        self.member.wrapper = ("prlimit", "--nofile=256:300")
        self.member.options = ("--grpc", "%s:%d" % SERVED)
        self.member.start()
        with contextlib.ExitStack() as stack:
            crowd = [stack.enter_context(socket.create_connection(SERVED, 20)) for _ in range(400)]
            until(lambda: "event=connections_refused" in self.member.told(), what="connections are refused")
            read_all(crowd[-9])  # it is closed; only the last 8 may still show that they belong to another user
            descriptors = [int(file.name) for file in os.scandir(f"/proc/{self.member.process.pid}/fd")]
            self.assertLess(max(descriptors), 300 - 128)
            with open(self.member.path("append"), "ab", buffering=0) as log:
                for _ in range(SEGMENT // LARGEST + 2):  # into the next segment
                    self.assertEqual(log.write(bytes(LARGEST)), LARGEST)
        self.assertEqual(self.member.stop(), 0)

    def test_a_member_that_may_open_few_files_works_and_warns(self):
        # An idle member has 24 descriptors. Jobs of the log run side by side, and each takes up to two more.
        for number, (limit, warned) in enumerate(((32, True), (100, True), (255, True), (256, False))):
            with self.subTest(limit=limit):
                few = self.new_member(f"few{number}", "--http", "%s:%d" % SERVED)
                few.wrapper = ("prlimit", f"--nofile={limit}")
                few.start()
                with open(few.path("append"), "ab", buffering=0) as log:
                    for _ in range(SEGMENT // LARGEST + 2):  # into the next segment
                        self.assertEqual(log.write(bytes(LARGEST)), LARGEST)
                self.assertEqual(until(first_record), bytes(LARGEST))
                self.assertEqual(few.stop(), 0)
                self.assertEqual(f"event=few_open_files limit={limit} wanted=256 " in few.told(), warned)

    def test_files_that_may_not_be_large_enough_are_refused_with_a_sentence(self):
        self.member.wrapper = ("prlimit", "--fsize=1000000")
        self.member.launch()
        self.assertEqual(self.member.ended(), 1)
        self.assertRegex(self.member.told(),
                         r"\Aclogd: [^\n]*the file size limit \(ulimit -f\) is 1000000 bytes[^\n]*\n\Z")


if __name__ == "__main__":
    member.main(real_segments=True)
