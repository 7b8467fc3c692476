"""parts/ as log shippers follow it, and since/."""

import contextlib
import datetime
import errno
import glob
import mmap
import os
import subprocess

import search_path  # noqa: F401
import member
from cluster import clog
from member import read
from users import outcome, write
from wait import until
from watcher import Watcher

PART = 16 << 20
SIZE = 60_000  # of a record: parts begin at the offsets 279, 559 and 838

RSYSLOG = """
global(workDirectory="{folder}" maxMessageSize="64k")
module(load="imfile" mode="polling" pollingInterval="1")
input(type="imfile" File="{mount}/log/parts/*.log" Tag="clog")
template(name="line" type="string" string="%msg%\\n")
action(type="omfile" file="{folder}/shipped" template="line")
"""


def lines(first, end, size=SIZE):
    return b"".join((b"%d " % offset).ljust(size - 1, b"x") + b"\n" for offset in range(first, end))


@contextlib.contextmanager
def stale_allowed():
    try:
        yield
    except OSError as error:
        if error.errno not in (errno.ESTALE, errno.ENOENT):
            raise


class Parts(member.MemberTest):
    def new_member(self, name="one", *options):
        return super().new_member(name, "--grpc", "127.0.0.1:8400", *options)

    def grow(self, end, size=SIZE):
        with open(self.member.path("log/lines"), "wb") as log:
            log.write(lines(self.next(), end, size))

    def trim(self, offset):
        write(self.member.path("log/first"), b"%d" % offset)

    def part(self, offset):
        return self.member.path(f"log/parts/{offset:020}.log")

    def parts(self):
        """The inode of each part, by its offset."""
        entries = list(os.scandir(self.member.path("log/parts")))
        self.assertEqual([entry.inode() for entry in entries], [entry.stat().st_ino for entry in entries])
        return {int(entry.name[:-4]): entry.inode() for entry in entries}

    def assert_parts(self, *borders, size=SIZE):
        self.assertEqual(tuple(self.parts()), borders[:-1])
        for first, end in zip(borders, borders[1:]):
            self.assert_same(read(self.part(first)), lines(first, end, size), f"part {first}")
            self.assertEqual(os.path.getsize(self.part(first)), (end - first) * size)

    def test_parts_stay_until_a_trim_replaces_them(self):
        self.assert_parts(0, 0)
        empty = self.parts()
        self.grow(600)
        self.assert_parts(0, 279, 559, 600)
        before = self.parts()
        self.assertEqual(before[0], empty[0])
        self.trim(279)
        self.member.stop()
        self.member.start()
        self.assertEqual(self.parts(), {279: before[279], 559: before[559]})
        with open(self.part(279), "rb", buffering=0) as old:
            self.trim(300)
            self.assertEqual(outcome(old.read, 1), errno.ESTALE)
        self.assert_parts(300, 559, 600)
        self.assertNotIn(self.parts()[300], before.values())
        for path in (*map(self.part, (0, 279, 301, 600, 10 ** 20 - 1)), self.part(300) + "x",
                     self.member.path("log/parts/300.log")):
            self.assertEqual(outcome(os.open, path, os.O_RDONLY), errno.ENOENT, path)
        self.trim(600)
        self.assert_parts(600, 600)

    def test_only_full_parts_are_cached_and_mapped(self):
        def served():
            return read(self.member.path("status/metrics")).split(b"\nclog_read_bytes_total ")[1].split()[0]

        def is_cached():
            before = served()
            self.assert_same(read(self.part(0)), lines(0, 279), "the full part")
            return served() == before
        self.grow(270)
        with open(self.part(0), "rb", buffering=0) as early:
            self.assertEqual(len(early.read()), 270 * SIZE)
            self.grow(300)
            self.assert_same(early.read(), lines(270, 279), "what came after the opening")
        until(is_cached, what="the kernel serves it")
        self.assert_parts(0, 279, 300)
        self.grow(310)
        self.assert_parts(0, 279, 310)
        with open(self.part(0), "rb", buffering=0) as part, mmap.mmap(part.fileno(), 0, prot=mmap.PROT_READ) as mapped:
            self.member.hand_over()
            self.assert_same(mapped[:], lines(0, 279), "the mapped part")
            self.trim(1)
            until(lambda: outcome(os.pread, part.fileno(), 1, 0) == errno.ESTALE, what="it learns of the trim")
        self.assert_parts(1, 279, 310)

    def test_damage_in_a_full_part_is_an_error_and_not_its_end(self):
        self.grow(300)
        self.assertEqual(self.member.stop(), 0)
        with open(sorted(glob.glob(self.member.data + "/log/*.store"))[0], "r+b") as store:
            os.pwrite(store.fileno(), b"rot", store.read().index(b"100 x") + 100)
        self.member.start()
        for _ in range(2):
            self.assertEqual(outcome(read, self.part(0)), errno.EIO)
        with open(self.part(0), "rb", buffering=0) as part:
            self.assert_same(os.pread(part.fileno(), SIZE, 278 * SIZE), lines(278, 279), "the last record")

    def test_a_record_that_ends_at_a_border_begins_no_part(self):
        self.grow(256, PART // 256)
        self.assert_parts(0, 256, size=PART // 256)
        self.grow(257, PART // 256)
        self.assert_parts(0, 256, 257, size=PART // 256)

    def wait_for_file(self, name, end):
        path = f"{self.member.folder}/{name}"
        until(lambda: os.path.exists(path) and os.path.getsize(path) >= end * SIZE, 60, f"{name} has {end} records")
        found = sorted(read(path).splitlines(True), key=lambda line: int(line.split()[0]))
        self.assert_same(b"".join(found), lines(0, end), name)

    def ship(self, positions):
        """One round of a shipper that remembers a position for each inode."""
        with open(self.member.folder + "/copied", "ab") as copy:
            for offset, inode in self.parts().items():
                with open(self.part(offset), "rb") as part:
                    part.seek(positions.get(inode, 0))
                    copy.write(part.read())
                    positions[inode] = part.tell()

    @member.default_only
    def test_shippers_get_each_record_once_over_trims_and_restarts(self):
        folder, positions = self.member.folder, {}
        self.shell("echo 1 > mnt/log/whole_parts; cat > conf",
                   feed=RSYSLOG.format(folder=folder, mount=self.mount).encode())
        command = ["rsyslogd", "-n", "-f", folder + "/conf", "-i", folder + "/pid"]
        rsyslog = self.spawn(command)
        for end, first, restart in ((100, 0, None), (300, 279, "handover"), (320, 279, "both"),
                                    (600, 559, None), (610, 559, None)):
            self.grow(end)
            self.ship(positions)
            self.wait_for_file("copied", end)
            self.wait_for_file("shipped", end)
            self.trim(end - 5)
            self.assertEqual(list(self.parts()), [first])
            if restart == "handover":
                self.member.hand_over()
            elif restart == "both":
                rsyslog.terminate()
                rsyslog.wait(20)
                self.member.kill()
                self.member.start()
                rsyslog = self.spawn(command)

    @member.default_only
    def test_tail_follows_its_parts_over_a_trim_and_a_handover(self):
        self.shell("echo 1 > mnt/log/whole_parts")
        self.grow(300)
        self.spawn(["bash", "-c", "exec tail -q -s 0.05 -n +1 -F mnt/log/parts/* > tailed 2> complaints"])
        self.wait_for_file("tailed", 300)
        self.trim(290)
        self.member.hand_over()
        self.grow(320)
        self.wait_for_file("tailed", 320)

    @member.default_only
    def test_a_slow_log_expires_and_its_shippers_get_each_record_once(self):
        far = self.spawn([clog(), "mount", "far"], stderr=subprocess.DEVNULL)
        self.addCleanup(far.wait, 30)
        self.addCleanup(far.terminate)
        until(lambda: member.mounts(self.member.folder + "/far"))
        self.shell("mkdir far/slow; echo 1 > far/slow/whole_parts; seq 3 >> far/slow/lines")
        self.run_program([clog(), "--log", "slow", "trim", "2"], status=1)
        self.assertIn("nothing was trimmed", self.complaint)
        self.shell("cd far/slow; echo 3 > first; mkdir readers/hold; echo 1 > readers/hold/keep;"
                   "echo age=1s > retention")
        shipped, written = {"mnt": {}, "far": {}}, []

        def trickle():
            written.append(b"%d\n" % (len(written) + 3))
            write(self.member.folder + "/far/slow/append", written[-1])
            for mount, parts in shipped.items():
                for entry in os.scandir(f"{self.member.folder}/{mount}/slow/parts"):
                    with stale_allowed():
                        key, text = (entry.name, entry.inode()), read(entry.path)
                        self.assertTrue(text.startswith(parts.get(key, b"")), f"{entry.path} has only grown")
                        parts[key] = text
        watchers = [self.enterContext(Watcher(f"{self.member.folder}/{mount}/slow/parts")) for mount in shipped]
        until(lambda: trickle() or len(shipped["far"]) > 1, 60, "a second part begins")
        self.assertEqual(list(shipped["mnt"]), list(shipped["far"]))
        for watcher in watchers:
            watcher.wait_for(f"create {max(shipped['far'])[0]}")
        os.rmdir(self.member.path("slow/readers/hold"))
        until(lambda: trickle() or int(read(self.member.path("slow/first"))) > 3, 60, "the first part expires")
        trickle()
        for watcher in watchers:
            watcher.wait_for(f"delete {3:020}.log")
        for mount, parts in shipped.items():
            seen = [line for key in sorted(parts) for line in parts[key].splitlines(keepends=True)]
            self.assertEqual(seen, [line for line in written if line in seen], f"{mount}: in order, and once")
            self.assertLessEqual(len(written) - len(seen), 2, "only a stalled test misses a record")

    def test_since_begins_at_the_first_record_from_that_time_on(self):
        def since(when):
            return read(self.member.path("log/since", when))
        self.assertEqual(since("1h"), b"")
        self.shell("echo a >> mnt/log/append")
        first_ns = os.stat(self.member.path("log/records/0")).st_mtime_ns
        until(lambda: since("0.05s") == b"")
        self.shell("echo b >> mnt/log/append")
        later = datetime.datetime.fromtimestamp(first_ns / 1e9 + 0.001, datetime.timezone.utc).isoformat()
        for when in ("1h", "2 days ago", "2001-02-03T09:00Z", "@%d.%09d" % divmod(first_ns, 10 ** 9)):
            self.assertEqual(since(when), b"a\nb\n", when)
        self.assertEqual(since(later), b"b\n")
        with open(self.member.path("log/since/2400-01-01"), "rb", buffering=0) as growing:
            self.shell("echo c >> mnt/log/append")
            self.assertEqual(growing.read(), b"c\n")
        self.trim(2)
        self.assertEqual(since("1h"), b"c\n")
        self.assertEqual({outcome(since, when) for when in ("soon", "2026-02-30", "1" * 200)}, {errno.ENOENT})


if __name__ == "__main__":
    member.main(segment_mib=8)  # a case damages a record in the first segment
