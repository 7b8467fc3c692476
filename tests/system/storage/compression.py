"""Compression: the switch, the same bytes in every view, damage, full disks, catching up and backups."""

import errno
import glob
import hashlib
import json
import mmap
import os
import random
import struct

import search_path  # noqa: F401
from backup import AllInterfacesTest
from cluster import clog
from effort import by_effort
from full_disk import MIB, fill, mount, write
from http_client import Door
from kafka_raw import Raw
from member import main, mounts, read
from users import outcome
from wait import until

SEGMENT = by_effort(4, 8, 64) * MIB
PLAIN_SEGMENTS = 4
LINE_SIZE = 1000


def lines(first, end):
    """Lines that shrink to about a tenth."""
    heads = (f"{offset} {hashlib.shake_128(b'%d' % offset).hexdigest(60)} " for offset in range(first, end))
    return "".join(head.ljust(LINE_SIZE - 1, ".") + "\n" for head in heads).encode()


def metric(member, name):
    return int(read(member.path("status/metrics")).split(b"\n%s " % name.encode())[1].split()[0])


def files(member, kind):
    return sorted(glob.glob(f"{member.data}/log/*.{kind}"))


def size_of(folder):
    return sum(map(os.path.getsize, filter(os.path.isfile, glob.glob(folder + "/**", recursive=True))))


def compressed_blocks(folder):
    """The stored bytes of those in a folder's packs."""
    found = set()
    for pack in map(read, glob.glob(folder + "/log/*.pack")):
        version, count = struct.unpack_from("<II", pack, 8)
        place = 40 + 44 * count
        for row in range(count if version == 2 else 0):
            size, = struct.unpack_from("<I", pack, 68 + 44 * row)
            found.add(pack[place:place + size])
            place += size
    return found


def chunks(stream):
    """The version and the contents of each."""
    while stream:
        version, _, size = struct.unpack_from("<HHI", stream, 8)
        yield version, stream[32:32 + size]
        stream = stream[32 + size:]


class Compressing(AllInterfacesTest):
    def setUp(self):
        super().setUp()
        self.text = b""

    def grow(self, segments):
        first = len(self.text) // LINE_SIZE
        more = lines(first, first + segments * SEGMENT // LINE_SIZE)
        with open(self.member.path("log/lines"), "wb") as log:
            log.write(more)
        self.text += more

    def line(self, offset):
        return self.text[offset * LINE_SIZE:(offset + 1) * LINE_SIZE]

    def wait_until_shrunk(self, *members):
        """Besides the sealed segments there are the current one and the one that is allocated ahead."""
        for member in members:
            until(lambda: len(files(member, "store")) <= PLAIN_SEGMENTS + 2 and
                  metric(member, "clog_archive_plain_bytes") > len(self.text) - (PLAIN_SEGMENTS + 1) * SEGMENT,
                  90, f"{member.name} has packed its old segments")
            self.assertLess(5 * metric(member, "clog_archive_stored_bytes"), metric(member, "clog_archive_plain_bytes"))

    def assert_whole(self, member):
        until(lambda: os.path.getsize(member.path("log/stream")) == len(self.text), 60, "it has all records")
        self.assert_same(read(member.path("log/stream")), self.text, f"the stream at {member.name}")


class Switch(Compressing):
    count = 1
    level = 1  # which switching it on raises

    def test_the_switch_is_the_same_on_all_interfaces(self):
        door, far = Door(f"{self.net}.1:7480"), self.member.folder + "/far"
        self.spawn([clog(), "--server", f"{self.net}.1:8400", "mount", far])
        until(lambda: mounts(far), 60, "clog mounts the log")

        def assert_is(word):
            self.assertEqual((read(self.member.path("status/compression")), self.clog("compression")), (word, word))
            self.assertEqual(door.get("/v1/compression").json, word.decode().strip())
            self.assertEqual(metric(self.member, "clog_compression"), word == b"zstd\n")
            until(lambda: read(far + "/status/compression") == word)

        self.assertEqual(self.clog("compression", "none"), b"none\n")
        self.assertEqual(read(self.member.path("status/level")), b"1\n")
        for path in self.member.path("status/compression"), far + "/status/compression":
            self.assertEqual(outcome(write, path, b"gzip\n"), errno.EINVAL)
            for word in b"zstd\n", b"none\n":
                write(path, word.upper().replace(b"\n", b"\r\n"))
                assert_is(word)
        self.assertEqual(read(self.member.path("status/level")), b"4\n")
        self.assertEqual(door.ask("PUT", "/v1/compression", "gzip").status, 400)
        self.clog("compression", "gzip", status=2)
        self.assertIn("unknown compression 'gzip': expected zstd or none", self.complaint)
        self.assertEqual(door.ask("PUT", "/v1/compression", "zstd").json, "zstd")
        self.member.kill()
        self.member.start()
        assert_is(b"zstd\n")


class Alone(Compressing):
    count = 1

    def assert_views(self, stamped):
        member, raw = self.member, Raw(f"{self.net}.1")
        self.addCleanup(raw.close)
        self.assert_whole(member)
        parts = sorted(glob.glob(member.path("log/parts/*")))
        self.assert_same(b"".join(map(read, parts)), self.text, "the parts")
        with open(parts[0], "rb") as part, mmap.mmap(part.fileno(), 0, prot=mmap.PROT_READ) as mapped:
            self.assert_same(mapped[:], self.text[:len(mapped)], "the mapped part")
        for offset in 0, *random.Random(1).sample(range(len(self.text) // LINE_SIZE), 50):
            self.assertEqual(read(member.path(f"records/{offset}")), self.line(offset))
            self.assertEqual(Door(f"{self.net}.1:7480").get(f"/v1/records/{offset}").body, self.line(offset))
            self.assertEqual(raw.fetch("log", offset, each=1)[0][2][0].value, self.line(offset))
        self.assertEqual(self.clog("read", "0..3000", "--json"), stamped)
        self.assertEqual(self.clog("--log", "keyed", "key", "get", "colour"), b"blue")

    def test_every_view_shows_the_same_bytes(self):
        self.clog("log", "create", "keyed", "--compact")
        self.clog("--log", "keyed", "key", "put", "colour", "blue")
        self.grow(7)
        stamped = self.clog("read", "0..3000", "--json")
        self.assertEqual(files(self.member, "pack"), [])
        self.clog("compression", "zstd")
        self.member.hand_over()
        self.wait_until_shrunk(self.member)
        self.assert_views(stamped)
        self.clog("compression", "none")
        self.member.kill()
        self.member.start()
        self.assert_views(stamped)
        write(self.member.path("log/first"), b"%d" % (len(self.text) // LINE_SIZE))
        until(lambda: metric(self.member, "clog_archive_plain_bytes") < SEGMENT // 4, 60, "trimmed packs are removed")

    def test_backups_shrink_and_restore_the_switch(self):
        folder = self.member.folder
        self.clog("compression", "zstd")
        self.grow(3)
        self.clog("backup", folder + "/backup")
        self.grow(3)
        self.clog("backup", folder + "/backup")
        stream = self.clog("backup", "-")
        self.assertLess(5 * max(len(stream), size_of(folder + "/backup")), len(self.text))
        self.clog("restore", "-", folder + "/never", "--name", "n1", status=1,
                  feed=stream[:len(stream) // 2] + b"rot" + stream[len(stream) // 2 + 3:])
        for number, (source, feed) in enumerate(((folder + "/backup", b""), ("-", stream))):
            self.assertEqual(self.member.stop(), 0)
            os.rename(self.member.data, f"{folder}/old{number}")
            self.clog("restore", source, self.member.data, "--name", "n1", feed=feed)
            said = self.clog("verify", "--any-cluster", self.member.data, f"{folder}/old0")
            self.assertIn(b"compared, the same", said)
            self.member.start()
            self.assertEqual(self.clog("compression"), b"zstd\n")
            self.assertLess(5 * sum(map(os.path.getsize, files(self.member, "pack"))), len(self.text))
            self.assert_whole(self.member)


class Blocks(Compressing):
    count = 1
    level = 4

    def setUp(self):
        super().setUp()
        self.clog("compression", "zstd")
        self.grow(7)
        self.wait_until_shrunk(self.member)
        self.stored = compressed_blocks(self.member.data)

    def assert_restores(self, source, feed=b""):
        target = f"{self.member.folder}/restored{random.getrandbits(32)}"
        self.clog("restore", source, target, "--name", "n1", feed=feed)
        self.assertIn(b"compared, the same", self.clog("verify", "--any-cluster", target, self.member.data))

    def test_backups_carry_compressed_blocks_as_they_are(self):
        folder = self.member.folder + "/backup"
        self.clog("backup", folder)
        self.assertGreater(len(self.stored), 50)
        self.assertEqual(len(self.stored - compressed_blocks(folder)), 0)
        self.assert_restores(folder)
        self.assertNotIn(13, [version for version, _ in chunks(self.clog("backup", "-"))], "0.4.0 restores level 4")
        self.clog("cluster", "raise")
        stream = self.clog("backup", "-")
        self.assertEqual(len(self.stored - {data[44:] for version, data in chunks(stream) if version == 13}), 0)
        self.assert_restores("-", stream)

    def test_reads_and_backups_begin_and_end_within_blocks(self):
        self.clog("cluster", "raise")
        self.assert_same(self.clog("read", "7..5000"), self.text[7 * LINE_SIZE:5001 * LINE_SIZE], "a range")
        write(self.member.path("log/first"), b"333")
        self.assert_same(self.clog("read", "333.."), self.text[333 * LINE_SIZE:], "all after a trim")
        self.assert_restores("-", self.clog("backup", "-"))
        self.clog("compression", "none")
        self.clog("backup", self.member.folder + "/plain")
        self.assertEqual(compressed_blocks(self.member.folder + "/plain"), set())
        self.assert_restores(self.member.folder + "/plain")


class FullDisk(Compressing):
    count = 1

    def add_member(self, number, *more):
        member = super().add_member(number, *more)
        mount(member, "-t", "tmpfs", "-o", "size=700m", "none")
        return member

    def test_switching_it_on_frees_a_disk_that_is_full_to_the_last_byte(self):
        block = lines(0, 1000)
        fill(self.member.path("append"), block)
        for size in MIB, 1:
            fill(self.member.data + "/other", bytes(size))
        count = self.next()
        self.clog("compression", "zstd")
        for _ in range(100):
            until(lambda: outcome(write, self.member.path("append"), block) == 0, 60, "compression has made room")
        with open(self.member.path("log/stream"), "rb") as stream:
            self.assertEqual([part == block for part in iter(lambda: stream.read(len(block)), b"")],
                             [True] * (count + 100))


class Three(Compressing):
    election_ms = 3000

    def test_members_catch_up_and_repair_in_compressed_packs(self):
        leader, rotten, away = self.members
        self.assertEqual(away.stop(), 0)
        self.clog("compression", "zstd")
        self.grow(8)
        self.wait_until_shrunk(leader, rotten)
        policies = [os.sched_getscheduler(int(thread)) for thread in os.listdir(f"/proc/{leader.process.pid}/task")]
        self.assertEqual(policies.count(os.SCHED_BATCH), 1, "one thread compresses at a low priority")
        away.launch()
        self.wait_for_voters(3)
        self.assert_whole(away)
        self.wait_until_shrunk(away)

        self.assertEqual(rotten.stop(), 0)
        for path in files(rotten, "pack")[:2]:
            with open(path, "r+b") as pack:
                os.pwrite(pack.fileno(), b"rot", os.path.getsize(path) // 2)
        self.clog("verify", rotten.data, status=1)
        rotten.launch()
        self.wait_for_voters(3)

        def is_repaired():
            try:
                self.assert_whole(rotten)
            except OSError as error:
                self.assertEqual(error.errno, errno.EIO)
                return False
            return json.loads(self.clog("status", "--json", number=2))["health"] == "ok"
        until(is_repaired, 90, "the others have repaired it")
        self.assert_told(rotten, "event=records_missing")
        self.wait_until_shrunk(rotten)
        self.let_lead(rotten)
        self.assertEqual(self.clog("compression", number=3), b"zstd\n")
        self.assertRegex(self.clog("verify", leader.data, rotten.data), b"compared, the same\n$")


if __name__ == "__main__":
    main(segment_mib=SEGMENT // MIB)
