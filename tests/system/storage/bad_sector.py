"""A page that a real filesystem cannot read costs only its own records."""

import mmap
import os
import subprocess

import search_path  # noqa: F401
from cluster import clog
from member import MemberTest, main

COUNT = 4000  # enough for the kernel to read ahead in its largest units
SIZE = 4096   # so a page has parts of at most two records


def line(number):
    return (b"<%07d>" % number).ljust(SIZE - 1, b".") + b"\n"


class Btrfs(MemberTest):
    """It refuses to read a page in which a bit has changed."""

    starts = False

    def attach(self):
        subprocess.run(["mount", "-o", "loop", self.image, self.member.data], check=True, timeout=20)

    def setUp(self):
        super().setUp()
        self.image = self.member.folder + "/image"
        with open(self.image, "wb") as file:
            file.truncate(700 << 20)
        subprocess.run(["mkfs.btrfs", "-q", self.image], check=True, timeout=20, capture_output=True)
        os.mkdir(self.member.data)
        self.attach()
        self.member.start()

    def spoil(self, needle):
        """Changes a bit of these bytes behind the filesystem's back."""
        subprocess.run(["umount", self.member.data], check=True, timeout=60)
        with open(self.image, "r+b") as file, mmap.mmap(file.fileno(), 0) as medium:
            position = 0
            while (position := medium.find(needle, position + 1)) > 0:
                medium[position] ^= 1
        self.attach()

    def test_the_records_around_it_stay_readable(self):
        self.run_program([clog(), "append", "--lines"], b"".join(map(line, range(COUNT))))
        self.assertEqual(self.member.stop(), 0)
        self.spoil(line(3000)[:9])
        report = self.run_program([clog(), "verify", self.member.data, "--json"], status=1)
        self.assertRegex(report, b"found [12] damaged record")


if __name__ == "__main__":
    main()
