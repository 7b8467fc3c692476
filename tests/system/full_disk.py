"""A small filesystem that another program has filled to the last byte: commands fit, and dead space returns."""

import errno
import os
import subprocess

from member import MemberTest, main, read
from wait import until

MIB = 1 << 20
RECORD = 512 << 10


def write(path, data):
    """One write(2)."""
    with open(path, "ab", buffering=0) as file:
        file.write(data)


def fill(path, data):
    """Writes the data again and again, until there is no room."""
    try:
        while True:
            write(path, data)
    except OSError as error:
        if error.errno != errno.ENOSPC:
            raise


class FullDisk(MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        os.mkdir(self.member.data)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=640m", "none", self.member.data], check=True, timeout=20)
        self.member.start()

    def free(self):
        """Bytes that are free on the member's disk."""
        disk = os.statvfs(self.member.data)
        return disk.f_bavail * disk.f_frsize

    def take_the_rest(self):
        """As another program."""
        for size in (MIB, 1):
            fill(self.member.data + "/other", bytes(size))
        self.assertEqual(self.free(), 0)

    def set(self, name, text):
        """Writes one of a log's settings."""
        with open(self.member.path(name), "wb", buffering=0) as file:
            file.write(text)

    def test_dead_segments_behind_live_ones_return(self):
        member = self.member
        for name in ("kept", "flood"):
            os.mkdir(member.path(name))
        kept = [bytes([i]) * RECORD for i in range(140)]
        for record in kept:
            write(member.path("kept/append"), record)
        for size in (RECORD, 16 << 10, 1 << 10):
            fill(member.path("flood/append"), bytes(size))
        self.take_the_rest()
        # More commands than the end of a segment holds.
        for i in range(600):
            self.set("kept/retention", b"bytes=%dGB\n" % (i + 1))
        self.take_the_rest()
        member.kill()
        member.start()
        self.assertRaises(OSError, write, member.path("flood/append"), b"x")

        self.set("flood/first", read(member.path("flood/next")))
        os.rmdir(member.path("flood"))
        until(lambda: self.free() > 128 * MIB and read(member.path("status/health")) == b"ok\n", 30,
              "the space returns")
        for record in kept:
            write(member.path("kept/append"), record)
        self.assertTrue(read(member.path("kept/stream")) == 2 * b"".join(kept), "the kept records are whole")


if __name__ == "__main__":
    main()
