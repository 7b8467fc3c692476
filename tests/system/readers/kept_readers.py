"""A holder whose offset lies below a compacted log's first offset reads the kept records, on every interface."""

import base64
import ctypes
import errno
import json
import os

import search_path  # noqa: F401
import cluster
from compacted import CompactedTest
from grpc_readers import Subscription
from http_client import Door
from member import main, read, sanitized
from remote_mount import RemoteMount
from stubs import Client
from users import outcome, write
from wait import until

READER = "cfg/readers/cache"
NEXT = "/v1/logs/" + READER + "/next?wait=10"
# The kept records are 1, 4, 5, 7 (a removal) and 9. The last record stays in the log.
HISTORY = [(b"a", b"a0\n"), (b"b", b"b1\n"), (b"gone", b"g2\n"), (b"a", b"a3\n"), (b"c", b"c4\n"), (b"d", b"d5\n"),
           (b"e", b"e6\n"), (b"gone", None), (b"a", b"a8\n"), (b"e", b"e9\n"), (b"f", b"f10\n"), (b"a", b"a11\n")]
KEPT = [1, 4, 5, 7, 9, 10, 11]
VALUES = b"b1\nc4\nd5\ne9\nf10\na11\n"


class Options(ctypes.Structure):
    _fields_ = [("servers", ctypes.c_char_p), ("tls_folder", ctypes.c_char_p), ("token_file", ctypes.c_char_p),
                ("deadline_ms", ctypes.c_uint32)]


class KeptTest(CompactedTest):
    """The log cfg with HISTORY, compacted, and its reader at offset 0."""

    count = 1
    limit_s = 15

    def add_member(self, number, *more):
        return super().add_member(number, "--http", f"{self.net}.{number}:7480", *more)

    def setUp(self):
        super().setUp()
        self.server = f"{self.net}.1:8400"
        self.clog("log", "create", "--compact", "cfg")
        self.put(*HISTORY)
        self.compact()
        os.mkdir(self.path())
        self.rewind()

    def path(self, *names):
        return self.member.path(READER, *names)

    def number(self, name):
        return int(read(self.path(name)))

    def rewind(self):
        write(self.path("offset"), b"0\n")

    def wait_for_offset(self, offset):
        until(lambda: self.number("offset") == offset, what=f"the reader is at {offset}")

    def overtake(self, *records):
        """Appends the records, and lets a retention compact all but the last, whatever the reader has handled."""
        self.put(*records, (b"filler", b"." * 4096), (b"filler", b"."))
        write(self.member.path("cfg/retention"), b"bytes=1\n")
        until(lambda: self.listed()["first"] == len(self.records) - 1, what="a pass has overtaken the reader")
        write(self.member.path("cfg/retention"), b"bytes=none\n")

    def follow(self, mount=None):
        file = open(os.path.join(mount or self.member.mount, READER, "follow"), "rb", buffering=0)
        self.addCleanup(file.close)
        return file

    def read_to(self, file, end):
        data = b""
        while not data.endswith(end):
            data += file.read(4096).strip(b".")
        return data

    def offsets(self, *more, **options):
        lines = self.cfg("read", "--reader", "cache", "--json", *more, **options).splitlines()
        return [json.loads(line)["offset"] for line in lines]


class Mount(KeptTest):
    def mounts(self):
        return self.member.mount, RemoteMount(self, "--server", self.server).mount

    def test_follow_gives_all_current_values_and_then_the_changes(self):
        expected = VALUES
        for mount in self.mounts():
            self.rewind()
            with self.follow(mount) as follow:
                self.assertEqual(self.read_to(follow, expected[-7:]), expected)
                self.put((b"b", b"new%d\n" % len(self.records)))
                self.assertEqual(follow.read(100), self.records[-1][1])
                expected += self.records[-1][1]

    def test_a_loop_that_is_killed_resumes_among_the_kept_records(self):
        loop = 'while read -r line; do echo $line; [ $line != %s ] || kill -9 $$; done < mnt/' + READER + "/follow"
        for shell in "bash", "dash":
            self.rewind()
            for fatal, handled in ("b1", b"b1"), ("d5", b"b1 c4 d5"), ("e9", b"d5 e9"), ("a11", b"e9 f10 a11"):
                self.assertEqual(self.shell(loop % fatal, shell, status=-9).split(), handled.split(), shell)

    def test_a_half_read_record_is_finished_or_stale(self):
        """The hand-over empties the mount's buffer, so that it must fetch the record again."""
        follow = self.follow()
        self.assertEqual(follow.read(1), b"b")
        self.member.hand_over()
        self.assertEqual((follow.read(2), follow.read(1)), (b"1\n", b"c"))
        self.overtake((b"c", b"c12\n"))
        self.member.hand_over()
        self.assertEqual(outcome(follow.read, 100), errno.ESTALE)
        self.assertEqual(self.read_to(follow, b"c12\n"), b"d5\ne9\nf10\na11\nc12\n")

    def test_a_seek_back_behind_a_dropped_record_is_stale(self):
        """The bytes of the dropped record must not count against the next one."""
        follow = self.follow()
        self.assertEqual((follow.read(100), follow.read(100)), (b"b1\n", b"c4\nd5\n"))
        self.overtake((b"c", b"c12\n"))
        self.member.hand_over()
        follow.seek(-3, os.SEEK_CUR)
        self.assertEqual(outcome(follow.read, 100), errno.ESTALE)
        self.assertEqual(self.read_to(follow, b"c12\n"), b"d5\ne9\nf10\na11\nc12\n")

    def test_pending_and_take_begin_at_first_and_say_so(self):
        for name in "pending", "take":
            self.rewind()
            with open(self.path(name), "r+b", buffering=0) as file:
                self.assertEqual(file.read(), b"a11\n")
                file.write(b"ok")
            self.assertRegex(read(self.member.path("status/errors")).decode(),
                             f"cache/{name}: this file skips the current values .* below offset 11; .* offset to 0 ")
            self.assertEqual((self.number("offset"), self.number("lag")), (12, 0))


class Commands(KeptTest):
    def test_an_overtaken_reader_gets_every_current_value_and_removal(self):
        self.assertEqual((self.number("lag"), self.offsets(), self.complaint), (len(KEPT), KEPT, ""))
        self.overtake((b"x", b"1"), (b"y", b"1"), (b"b", None), (b"x", b"2"))
        first = self.listed()["first"]
        self.assertEqual((self.number("offset"), self.number("skipped")), (12, first - 12))
        self.assertGreaterEqual(self.number("lag"), 4)
        got = self.offsets()
        self.assertEqual((got[:3], got[-1], self.number("lag")), ([13, 14, 15], 17, 0))

    def test_a_reader_continues_among_the_kept_records_after_a_restart_and_a_restore(self):
        self.assertEqual(self.offsets("-n", "1", "--follow"), KEPT[:1])
        self.assertEqual(self.member.stop(), 0)
        self.member.start()
        self.assertEqual(self.offsets("-n", "2"), KEPT[1:3])
        folder = self.member.folder + "/backup"
        self.clog("backup", folder)
        self.assertEqual(self.member.stop(), 0)
        os.rename(self.member.data, self.member.data + ".old")
        self.clog("restore", folder, self.member.data, "--name", "n1")
        self.member.start()
        self.assertEqual(self.offsets(), KEPT[3:])

    def test_only_values_that_a_trim_has_dropped_are_reported_missing(self):
        write(self.member.path("cfg/expire_keys"), b"yes\n")
        write(self.member.path("cfg/first"), b"5\n")
        answer = Door(f"{self.net}.1:7480").ask("POST", NEXT + "&lease=1ms")
        self.assertEqual((answer.headers["Clog-Trimmed"], answer.headers["Clog-First-Offset"]), ("5", "5"))
        Door(f"{self.net}.1:7480").ask("POST", f"/v1/logs/{READER}/release?ack={answer.headers['Clog-Receipt']}")
        self.rewind()
        self.assertEqual(self.offsets(), KEPT[2:])
        self.assertIn("before offset 5 were trimmed", self.complaint)

    def test_a_new_reader_starts_at_first_and_clog_says_so(self):
        for words in ["create", "new"], ["create", "other", "3"], ["move", "new", "first"]:
            self.cfg("reader", *words)
            self.assertIn(f"starts at offset 11, after the values that compaction has kept; to get those too, run "
                          f"'clog reader move cfg/{words[1]} 0'", self.complaint)
        self.cfg("reader", "move", "new", "0")
        self.assertEqual((self.complaint, self.cfg("read", "--reader", "new")), ("", VALUES))

    def test_a_command_that_holds_gets_kept_records_and_one_that_takes_is_warned(self):
        mark = self.member.folder + "/once"
        once = f"[ -e {mark} ] || {{ : > {mark}; echo release 1ms >&0; exit; }}; cat"
        self.assertEqual(self.cfg("read", "--reader", "cache", "--exec", once), VALUES)
        self.assertNotIn("skip", self.complaint)
        self.rewind()
        self.assertEqual(self.cfg("read", "--reader", "cache", "--jobs", "1", "--exec", "cat"), b"a11\n")
        self.assertIn("workers skip the current values that compaction has kept below offset 11", self.complaint)
        self.assertEqual(self.clog(*self.complaint.split("'")[1].split()[1:]), VALUES)

    def test_libclog_gives_the_kept_records(self):
        if sanitized():
            self.skipTest("Python cannot load a library with a sanitizer")
        library = ctypes.CDLL(os.path.join(os.path.dirname(cluster.clog()), "../client/lib/libclog.so"))
        reader, record, got = ctypes.c_void_p(), (ctypes.c_uint64 * 5)(), []
        options = ctypes.byref(Options(self.server.encode()))
        self.assertEqual(library.clog_reader_open(ctypes.byref(reader), options, b"cfg", b"cache", None), 0)
        for _ in KEPT:
            self.assertEqual(library.clog_reader_next(reader, -1, record), 0)
            got.append(record[0])
        library.clog_reader_acknowledge(reader)
        self.assertEqual((got, library.clog_reader_close(reader), self.number("offset")), (KEPT, 0, 12))


class Network(KeptTest):
    def subscribe(self, window):
        client = Client(self.server)
        self.addCleanup(client.close)
        return Subscription(client, "cache", log="cfg", window=window)

    def test_the_window_of_grpc_counts_records_and_not_offsets(self):
        call = self.subscribe(3)
        self.assertEqual(call.take(3), KEPT[:3])
        call.send(next_offset=5)
        self.assertEqual((call.take(2), call.close(), self.number("offset")), (KEPT[3:5], [], 5))
        call = self.subscribe(1)
        for offset in KEPT[2:]:
            self.assertEqual(call.take(1), [offset])
            call.send(next_offset=offset + 1)
        self.assertEqual((call.close(), self.number("offset")), ([], 12))

    def test_a_window_with_more_gaps_than_the_member_remembers_never_stalls(self):
        self.offsets()
        self.put(*((b"%d" % (i // 2), b"") for i in range(20000)))
        self.cfg("reader", "move", "cache", "end")
        self.compact()
        self.cfg("reader", "move", "cache", "12")
        call, expected = self.subscribe(5000), list(range(13, 20012, 2))
        self.assertEqual((call.take(5000), call.close()), (expected[:5000], []))
        call = self.subscribe(5000)
        for begin in 0, 4900:
            self.assertEqual(call.take(4900), expected[begin:begin + 4900])
            call.send(next_offset=expected[begin + 4899] + 1)
        self.assertEqual(call.take(200), expected[9800:])

    def test_http_counts_records_towards_its_limit(self):
        door, ack, pages = Door(f"{self.net}.1:7480"), "", []
        for limit in 1, 2, 2, 100, 100:
            answer = door.ask("POST", f"{NEXT}&limit={limit}{ack}")
            lines = [json.loads(line) for line in answer.body.splitlines()]
            pages.append([line["offset"] for line in lines])
            self.assertEqual([base64.b64decode(line["value"] or "") for line in lines],
                             [HISTORY[offset][1] or b"" for offset in pages[-1]])
            figures = [int(answer.headers["Clog-" + name]) for name in ("First-Offset", "Next-Offset", "Trimmed")]
            self.assertEqual(figures, [pages[-1][0], pages[-1][-1] + 1, 0])
            ack = "&ack=" + answer.headers["Clog-Receipt"]
        self.assertEqual((pages, self.number("offset")), ([[1], [4, 5], [7, 9], [10], [11]], 11))


class Election(KeptTest):
    count = 3

    def test_a_holder_goes_on_through_an_election_and_a_second_pass(self):
        leader = self.leading()
        self.member = next(member for member in self.members if member is not leader)
        follow = self.follow()
        self.assertEqual((follow.read(3), follow.read(3)), (b"b1\n", b"c4\n"))
        self.wait_for_offset(4)
        self.overtake((b"b", b"b12\n"))
        leader.kill()
        until(lambda: self.leader(self.member) not in (None, leader.name), what="another member leads")
        self.assertEqual(self.read_to(follow, b"b12\n"), b"d5\ne9\nf10\na11\nb12\n")


if __name__ == "__main__":
    main()
