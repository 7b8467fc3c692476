"""Programs that have mapped a part or a record while the log is trimmed."""

import contextlib
import hashlib
import mmap
import os
import signal
import subprocess

import search_path  # noqa: F401
import handover
import member
from cluster import clog
from keeper import KeptMember
from member import read
from mount_parts import SIZE, lines
from users import write
from wait import until
from watcher import Watcher

COPIES_MAX = 4  # of full parts
# Maps a file. For each line it prints the digest of a range; with `cold` it first has the kernel drop the pages.
MAPPER = """
import hashlib, mmap, os, resource, sys
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
fd = os.open(sys.argv[1], os.O_RDONLY)
mapped = mmap.mmap(fd, 0, mmap.MAP_SHARED, mmap.PROT_READ)
print(len(mapped), flush=True)
for begin, end, cache in map(str.split, sys.stdin):
    if cache == "cold":
        mapped.madvise(mmap.MADV_DONTNEED)
        os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
    print(hashlib.sha1(mapped[int(begin):int(end)]).hexdigest(), flush=True)
"""


class Mapping:
    """Another process that has mapped a file with this content, and has not touched it yet."""

    def __init__(self, test, path, content):
        self.test, self.content = test, content
        self.process = test.spawn(["python3", "-c", MAPPER, path], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                  bufsize=0)
        test.addCleanup(self.process.stdin.close)
        test.addCleanup(self.process.stdout.close)
        test.assertEqual(self.process.stdout.readline(), b"%d\n" % len(content))

    def reads(self, begin=0, end=None, cache="cold"):
        """False if it dies of SIGBUS. Wrong bytes fail the test."""
        end = len(self.content) if end is None else end
        self.process.stdin.write(f"{begin} {end} {cache}\n".encode())
        digest = self.process.stdout.readline().strip().decode()
        if not digest:
            self.test.assertEqual(self.process.wait(30), -signal.SIGBUS)
            return False
        self.test.assertEqual(digest, hashlib.sha1(self.content[begin:end]).hexdigest())
        return True

    def close(self):
        self.process.stdin.close()
        self.process.wait(30)


def page_after(position):
    return -(-position // mmap.PAGESIZE) * mmap.PAGESIZE


@member.default_only
class Mapped(member.MemberTest):
    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, "--grpc", "127.0.0.1:8400"))
        return self.members[-1]

    def grow(self, end):
        with open(self.member.path("log/lines"), "wb") as log:
            log.write(lines(self.next(), end))

    def part(self, offset, mount="mnt"):
        return f"{self.member.folder}/{mount}/log/parts/{offset:020}.log"

    def map(self, first, end, mount="mnt"):
        return Mapping(self, self.part(first, mount), lines(first, end))

    def touched(self, first, end, mount="mnt"):
        mapping = self.map(first, end, mount)
        self.assertTrue(mapping.reads(0, 1))
        return mapping

    def trim(self, offset, removed, mount="mnt"):
        """Trims, and waits until the mount has told watchers that a part is removed."""
        os.listdir(os.path.dirname(self.part(removed, mount)))
        with Watcher(os.path.dirname(self.part(removed, mount))) as watcher:
            write(self.member.path("log/first"), b"%d" % offset)
            watcher.wait_for(f"delete {removed:020}.log")

    @contextlib.contextmanager
    def events_held(self):
        """Stops the member's child that raises inotify events."""
        pid = self.member.process.pid
        children = map(int, read(f"/proc/{pid}/task/{pid}/children").split())
        toucher, = (child for child in children if read(f"/proc/{child}/comm") == b"clog-inotify\n")
        os.kill(toucher, signal.SIGSTOP)
        try:
            yield
        finally:
            os.kill(toucher, signal.SIGCONT)

    def served(self):
        return int(read(self.member.path("status/metrics")).split(b"\nclog_read_bytes_total ")[1].split()[0])

    def mount_far(self):
        far = self.spawn([clog(), "mount", "far"], stderr=subprocess.DEVNULL)
        self.addCleanup(far.wait, 30)
        self.addCleanup(far.terminate)
        until(lambda: member.mounts(self.member.folder + "/far"))

    def test_ripgrep_finishes(self):
        self.grow(600)
        for first, end, trim in (0, 279, 10), (10, 279, 200), (279, 559, 600):
            search = self.spawn(["rg", "--mmap", "x", self.part(first)], stdout=subprocess.PIPE, bufsize=0)
            head = search.stdout.read(1)
            self.assertIn(self.part(first).encode(), read(f"/proc/{search.pid}/maps"))
            self.trim(trim, first)
            self.assert_same(head + search.communicate()[0], lines(first, end), f"its output after a trim to {trim}")
            self.assertEqual(search.returncode, 0)

    def test_a_mapping_outlasts_trims_and_hand_overs(self):
        self.grow(300)
        mapping = self.touched(0, 279)
        read(self.part(0))  # another close
        self.trim(100, 0)
        self.assertTrue(mapping.reads())
        self.member.hand_over()
        self.trim(300, 279)
        self.member.hand_over()
        self.assertTrue(mapping.reads())

    def test_so_it_does_at_a_clog_mount(self):
        self.mount_far()
        self.grow(300)
        mapping = self.touched(0, 279, "far")
        self.trim(275, 0, "far")
        self.assertTrue(mapping.reads())
        short = self.touched(275, 279, "far")
        self.trim(300, 275, "far")
        self.assertTrue(mapping.reads() and short.reads())

    def test_it_outlasts_a_retention_and_a_compaction_pass(self):
        self.grow(600)
        mappings = self.touched(0, 279), self.touched(279, 559)
        self.shell("echo bytes=16MiB > mnt/log/retention")
        until(lambda: int(read(self.member.path("log/first"))) >= 279, 60, "the retention trims")
        self.assertTrue(mappings[0].reads())
        self.shell("echo all > mnt/log/retention; echo 1 > mnt/log/compact")
        self.run_program([clog(), "log", "compact", "log"])
        until(lambda: int(read(self.member.path("log/first"))) >= 559, 60, "the pass trims")
        self.assertTrue(mappings[1].reads())

    def test_a_part_is_copied_while_its_opener_is_idle(self):
        self.grow(300)
        before, mapping = self.served(), self.map(0, 279)
        until(lambda: self.served() - before >= 279 * SIZE, what="the part is copied")
        self.member.hand_over()  # which waits for the last piece
        self.trim(300, 0)
        self.assertTrue(mapping.reads())

    def test_reads_copy_nothing(self):
        self.grow(300)

        def read_pieces():
            """A reader that stalls after its open causes a copy, so one round without any suffices."""
            before = self.served()
            with open(self.part(0), "rb", buffering=0) as part:
                os.posix_fadvise(part.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            for skip in 1, 50, 100, 150:
                self.shell(f"dd if={self.part(0)} bs=64K skip={skip} count=1 status=none")
            return 0 < self.served() - before < 279 * SIZE
        until(read_pieces, what="they fetch less than the part")

    def test_a_trim_through_the_same_mount_spares_a_new_mapping(self):
        self.grow(300)
        mapping = self.map(0, 279)
        self.trim(10, 0)
        self.assertTrue(mapping.reads())

    def test_past_the_limit_a_mapping_has_the_pages_that_are_kept_or_cached(self):
        self.grow(1410)
        borders = sorted(int(name[:-4]) for name in os.listdir(self.member.path("log/parts")))
        before = self.member.anonymous_kib()
        others = [self.touched(*borders[number:number + 2]) for number in range(1, COPIES_MAX + 1)]
        cached, cold = self.touched(0, 279), self.touched(0, 279)
        self.assertTrue(cached.reads())
        self.assertLess(self.member.anonymous_kib() - before, 72 << 10)
        with Watcher(os.path.dirname(self.part(0))) as watcher:
            self.shell("echo more >> mnt/log/lines")
            watcher.wait_for(f"modify {borders[-1]:020}.log")  # the first event starts that child
            with self.events_held():  # so that the kernel drops the name first, and the event needs a lookup
                write(self.member.path("log/first"), b"100")
                until(lambda: not os.path.exists(self.part(0)))
            watcher.wait_for(f"delete {0:020}.log")
        self.assertTrue(cached.reads(cache="warm"))
        cached.close()
        self.assertTrue(cold.reads(page_after(100 * SIZE)))

        others.pop().close()  # which makes room for the rest of the part
        self.assertTrue(cold.reads(page_after(100 * SIZE)))
        self.trim(279, 100)
        self.assertTrue(cold.reads(page_after(100 * SIZE)))
        self.assertFalse(cold.reads(100 * SIZE - 1, 100 * SIZE), "trimmed bytes are never made up")

    def test_after_a_crash_it_has_the_pages_that_are_kept(self):
        self.grow(600)
        mappings = self.touched(279, 559), self.touched(0, 279)
        if handover.RESENDS:
            self.member.kill()
            self.member.start()
            self.assertTrue(mappings[1].reads())  # and is copied again
            self.trim(300, 279)
            self.assertTrue(mappings[0].reads(page_after(21 * SIZE)))
            self.assertTrue(mappings[1].reads())
        else:
            self.member.crash_and_mount_anew(self)
            self.assertFalse(mappings[0].reads())
            self.assertTrue(self.map(279, 559).reads())

    def test_a_record_outlasts_any_trim(self):
        values = [os.urandom(1_000_000) for _ in range(3)]
        for value in values:
            write(self.member.path("log/append"), value)
        own, other = (Mapping(self, self.member.path(f"log/records/{offset}"), values[offset]) for offset in (1, 2))
        self.assertTrue(own.reads(0, 1))
        self.trim(2, 0)
        self.member.hand_over()
        self.assertTrue(own.reads() and other.reads())

    def test_every_finished_part_can_be_mapped(self):
        self.mount_far()
        self.grow(280)
        self.trim(278, 0)
        for mount in "mnt", "far":
            until(lambda mount=mount: os.path.exists(self.part(278, mount)))
            self.assertTrue(self.map(278, 279, mount).reads())

        self.shell("mkdir mnt/slow; cd mnt/slow; echo 1 > whole_parts; mkdir readers/hold; echo 1 > readers/hold/keep;"
                   "echo age=1s > retention")
        until(lambda: self.shell("echo x >> mnt/slow/append; ls mnt/slow/parts").count(b"\n") > 1, 60, "a part ends")
        for mount in "mnt", "far":
            folder = f"{self.member.folder}/{mount}/slow/parts/"
            first, *_, last = (folder + name for name in sorted(os.listdir(folder)))
            self.assertTrue(Mapping(self, first, read(first)).reads())
            with open(last, "rb", buffering=0) as growing:
                growing.read()
                self.assertRaises(OSError, mmap.mmap, growing.fileno(), 0, prot=mmap.PROT_READ)


if __name__ == "__main__":
    member.main()
