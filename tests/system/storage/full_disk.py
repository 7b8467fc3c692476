"""A small filesystem that another program has filled to the last byte: commands fit, and dead space returns."""

import contextlib
import errno
import os
import subprocess

import search_path  # noqa: F401
from cluster import ClusterTest, clog
from effort import thorough_only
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


def mount(member, *arguments):
    """Gives the member's data folder a filesystem of its own."""
    os.mkdir(member.data)
    subprocess.run(["mount", *arguments, member.data], check=True, timeout=20)


class FullDisk(MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        self.make_disk()
        self.member.start()

    def make_disk(self):
        mount(self.member, "-t", "tmpfs", "-o", "size=640m", "none")

    def free(self):
        """Bytes that are free on the member's disk."""
        disk = os.statvfs(self.member.data)
        return disk.f_bavail * disk.f_frsize

    def take_the_rest(self):
        """As another program."""
        for size in (MIB, 1):
            fill(self.member.data + "/other", bytes(size))
        self.assertEqual(self.free(), 0)

    def prepare_segment(self):
        """Appends, and waits until the next segment is prepared. If the disk filled meanwhile, clogd would delete the
        unfinished file, and the disk would have room again."""
        for _ in range(150):
            write(self.member.path("append"), bytes(RECORD))
        until(lambda: os.path.exists(self.member.data + "/log/prepared.store"), 30, "the next segment is prepared")

    def set(self, name, text):
        """Writes one of a log's settings."""
        with open(self.member.path(name), "wb", buffering=0) as file:
            file.write(text)

    def test_a_shell_hears_what_becomes_of_its_settings_and_jobs(self):
        self.shell("mkdir mnt/log/readers/r; echo a >> mnt/log/due/1h")
        self.prepare_segment()
        self.take_the_rest()
        for size in (RECORD, 16 << 10, 1 << 10, 1):
            fill(self.member.path("log/append"), bytes(size))
        self.shell("echo b >> mnt/log/due/1h", status=1)
        self.assertIn("No space left", self.complaint)
        self.assertEqual(self.shell(r"""cd mnt/log; printf 'in_flight=2\ndelay=1h\n' > readers/r/delivery &&
            printf 'bytes=9GiB\nage=9d\n' > retention && cat readers/r/delivery retention"""),
                         b"in_flight=2 delay=1h\nbytes=9GiB age=9d\n")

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


class Clog(MemberTest):
    starts = False

    def test_its_own_dead_letters_do_not_stop_it(self):
        member = self.new_member("two", "--grpc", "127.0.0.1:8400")
        mount(member, "-t", "tmpfs", "-o", "size=360m", "none")
        member.start()
        for name in ("dead", "log/readers/r"):
            os.mkdir(member.path(name))
        write(member.path("append"), b"poison")
        for size in (1000000, 50000, 1000, 1):
            fill(member.path("append"), bytes(size))
        said = subprocess.run([clog(), "--server", "127.0.0.1:8400", "read", "--reader", "r", "--attempts", "1",
                               "--dead-letter", "dead", "--exec", 'test "$CLOG_OFFSET" != 0'],
                              capture_output=True, timeout=60, check=False)
        self.assertEqual(said.returncode, 0, said.stderr)
        self.assertIn(b"temporarily setting attempts=1 dead_letter=dead on the reader", said.stderr)
        self.assertEqual(read(member.path("dead/stream")), b"poison")
        self.assertEqual(read(member.path("log/readers/r/lag")), b"0\n")
        self.assertNotIn(b"attempts", read(member.path("log/readers/r/delivery")))


class Btrfs(FullDisk):
    """It needs new space even to overwrite a file."""

    def make_disk(self):
        image = self.member.folder + "/image"
        with open(image, "wb") as file:
            file.truncate(700 * MIB)
        subprocess.run(["mkfs.btrfs", "-q", image], check=True, timeout=20, capture_output=True)
        mount(self.member, "-o", "loop", image)

    def take_the_rest(self):
        """Btrfs finds some more after each sync."""
        with open(self.member.data + "/other", "ab") as other, contextlib.suppress(OSError):
            while True:
                os.posix_fallocate(other.fileno(), os.fstat(other.fileno()).st_size, 16 * MIB)
        for size in (MIB, 64 << 10, 4096, 4096):
            fill(self.member.data + "/other", bytes(size))
            subprocess.run(["sync", "-f", self.member.data], check=True, timeout=60)

    @thorough_only("it is slow on Btrfs")
    def test_dead_segments_behind_live_ones_return(self):
        super().test_dead_segments_behind_live_ones_return()

    def test_records_leave_the_reserve_to_restarts_and_trims(self):
        member, reserve = self.member, self.member.data + "/log/reserve"
        self.prepare_segment()
        self.take_the_rest()
        fill(member.path("append"), bytes(RECORD))
        self.assertGreater(os.path.getsize(reserve), 128 * MIB)
        for _ in range(2):
            self.assertEqual(member.stop(), 0)
            self.take_the_rest()
            member.start()
        self.assertRaises(OSError, write, member.path("append"), b"x")
        self.assert_told(member, "event=copy_on_write", 1)
        self.set("log/first", read(member.path("log/next")))
        until(lambda: not os.path.exists(member.data + "/log/00000000000000000001.store"), 30, "the first segment goes")


class ThreeFullDisks(ClusterTest):
    certificates = False

    def add_member(self, number, *more):
        member = super().add_member(number, *more)
        mount(member, "-t", "tmpfs", "-o", "size=360m", "none")
        return member

    def test_a_worker_that_starts_then_frees_them_past_poison_records(self):
        path = self.members[1].path
        os.mkdir(path("dead"))
        fill(path("append"), bytes(1000000))
        for member in self.members:
            fill(member.data + "/other", bytes(MIB))
        os.mkdir(path("log/readers/r"))
        for name, text in (("readers/r/keep", b"1"), ("retention", b"bytes=1MiB"),
                           ("readers/r/delivery", b"in_flight=8 attempts=1 dead_letter=dead")):
            write(path("log", name), text)
        count = int(read(path("log/next")))
        for offset in range(count):
            with open(path("log/readers/r/take"), "r+b", buffering=0) as take:
                take.read()
                if offset % 2 == 1:
                    take.write(b"ok")
        until(lambda: read(path("log/readers/r/lag")) == b"0\n", 60, "all records are handled")
        self.assertEqual(int(read(path("dead/next"))), (count + 1) // 2)
        until(lambda: int(read(path("log/first"))) >= count - 2, 30, "retention follows")


class OneFullDisk(ClusterTest):
    """A consumer with `keep` returns to the mount of a member that has fallen behind meanwhile."""

    certificates = False
    limit_s = 120
    RECORDS = 500

    def add_member(self, number, *more):
        member = super().add_member(number, *more)
        if number == 3:
            mount(member, "-t", "tmpfs", "-o", "size=260m", "none")
        return member

    def consume(self, script):
        full = self.members[2]
        self.shell("cd mnt; mkdir jobs jobs/readers/r; echo 1 > jobs/readers/r/keep; echo bytes=10MiB > jobs/retention")
        for number in range(self.RECORDS):
            write(self.member.path("jobs/append"), b"%d\n" % number + bytes(RECORD) + b"\n")
        until(lambda: read(full.path("status/health")).startswith(b"out of disk space"), 30, "n3 is full")
        got = full.folder + "/got"
        self.spawn(["bash", "-c", f"cd mnt/jobs/readers/r; {script} | tr -d '\\0' > {got}"], cwd=full.folder)
        until(lambda: read(self.member.path("jobs/readers/r/lag")) == b"0\n", 120, "all records are handled")
        until(lambda: read(full.path("status/health")) == b"ok\n", 60, "n3 has recovered")
        self.assertEqual(full.stop(), 0)
        self.children[0].wait()
        self.assertEqual(set(map(int, read(got).split())), set(range(self.RECORDS)))

    @thorough_only("it differs from test_take only in the file")
    def test_follow(self):
        self.consume("cat follow 2> /dev/null")

    @thorough_only("it differs from test_take only in the file")
    def test_pending(self):
        self.consume("while { cat && echo ok >&0; } <> pending || test -e lag; do :; done 2> /dev/null")

    def test_take(self):
        self.consume("while { cat && echo ok >&0; } <> take || test -e lag; do :; done 2> /dev/null")


if __name__ == "__main__":
    main()
