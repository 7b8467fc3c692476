"""splice(2) and sendfile(2) from files whose reads wait. Such a call locks its pipe, so it must not wait."""

import os
import subprocess
import sys

import search_path  # noqa: F401
import kernel
import member
import unit_user
from member import read
from mount_queue import QueueTest
from wait import until

# Copies a file to stdout by one call for as long as that works, says why it has stopped, and goes on with read(2).
COPIER = """
import errno, os, sys
file = os.open(sys.argv[1], int(sys.argv[2]))
calls = {"splice": lambda: os.splice(file, 1, 1 << 20), "sendfile": lambda: os.sendfile(1, file, None, 1 << 20)}
try:
    while calls[sys.argv[3]]():
        pass
    os.write(2, b"the end\\n")
except OSError as error:
    os.write(2, errno.errorcode[error.errno].encode() + b"\\n")
while data := os.read(file, 1 << 16):
    os.write(1, data)
"""
# With these, a splice reaches clogd as an ordinary read.
DISGUISES = (os.O_DIRECT,) if kernel.RELEASE >= (6, 5) else (os.O_DIRECT, 0)
PAGE = os.sysconf("SC_PAGESIZE")
PIPE = 16 * PAGE


class Splicing(QueueTest):
    def copier(self, path, flags, call):
        process = self.spawn([sys.executable, "-ISc", COPIER, path, str(flags), call], stdout=subprocess.PIPE,
                             stderr=subprocess.PIPE, bufsize=0)
        self.addCleanup(process.stdout.close)
        self.addCleanup(process.stderr.close)
        return process

    def settled_place(self):
        """The reader's offset, once the acknowledgements so far are committed."""
        self.member.hand_over()
        until(self.member.leads)
        return self.place()


@member.root_only
class Traced(Splicing):
    """clogd can see which call it is."""

    def test_they_are_refused_before_they_wait_and_the_records_arrive(self):
        for path in self.member.path("log/follow"), self.path("follow"), self.path("take"):
            for flags, call in [(flags, call) for flags in DISGUISES for call in ("splice", "sendfile")]:
                with self.subTest(path=path, flags=flags, call=call):
                    self.shell(f"cat mnt/log/next > {self.path('offset')}")
                    copier = self.copier(path, flags, call)
                    self.assertEqual(copier.stderr.readline(), b"EINVAL\n")
                    self.append(b"one\n")
                    self.assertEqual(copier.stdout.readline(), b"one\n")
                    copier.kill()
                    copier.wait()

    def test_pending_does_not_wait_for_its_reader(self):
        self.append(b"one\n")
        for flags in DISGUISES:
            with self.open("pending") as holder:
                self.assertEqual(holder.read(), b"one\n")
                copier = self.copier(self.path("pending"), flags, "splice")
                self.assertEqual(copier.stderr.readline(), b"EINVAL\n")
            self.assertEqual(copier.communicate(), (b"one\n", b""))


class Hidden(Splicing):
    """clogd may not trace its callers."""

    def new_member(self, name="one", *options):
        one = super().new_member(name, *options)
        if not unit_user.WANTED:
            command = one.command
            one.command = lambda: ["setpriv", "--bounding-set=-sys_ptrace", *command()]
        return one

    def notes(self):
        return read(self.member.path("status/errors")).count(b"billing/follow: a program seems to use splice")

    def test_records_in_a_locked_pipe_are_not_acknowledged_and_the_user_is_told(self):
        for flags in DISGUISES:
            self.shell(f"cat mnt/log/next > {self.path('offset')}")
            first, notes = self.next(), self.notes()
            copier = self.copier(self.path("follow"), flags, "splice")
            self.append(b"one\n")
            until(lambda: self.notes() > notes)
            copier.kill()
            copier.wait()
            self.assertEqual(self.settled_place(), first)

    def test_a_program_that_only_reads_like_a_splice_gets_all_and_acknowledges_later(self):
        self.append(*[b"x" * PAGE] * 40)
        follow = os.open(self.path("follow"), os.O_RDONLY | DISGUISES[-1])
        self.addCleanup(os.close, follow)
        self.assertEqual([len(os.read(follow, size)) for size in [PIPE] + [PAGE] * 18], [PIPE] + [PAGE] * 18)
        until(lambda: self.place() == 16, what="it has acknowledged what a pipe cannot hold any more")
        self.assertEqual(len(os.read(follow, 100)), 100)
        until(lambda: self.place() == 34)


if __name__ == "__main__":
    member.main()
