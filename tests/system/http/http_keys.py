"""Keys, headers, the producer's time, null values and the newline, over HTTP and in the mount."""

import contextlib
import errno
import json
import os
import subprocess
import urllib.parse

import search_path  # noqa: F401
import member
import mount_queue
from http_calls import HttpTest
from http_client import Door, Events, WebSocket, encode
from keeper import KeptMember
from member import read
from remote_mount import RemoteMount
from users import outcome, write
from wait import until

RECORDS, READER = "/v1/logs/log/records", "/v1/logs/log/readers/billing"
JSON, BYTES = "application/json", "application/octet-stream"
ALL = bytes(range(256))
MARKUP = b'\r\nCache-Control: public\r\n\r\ndata: <b>"\\'
TIME = "2001-02-03T04:05:06.123456789Z"
SAMPLES = [
    {"value": encode(b"plain\n")},
    {"value": encode(b"tea"), "key": encode(ALL), "producer_time": TIME, "newline": True, "headers": [
        {"name": "a", "value": encode(b"1")}, {"name": "b", "value": None}, {"name": "a", "value": ""},
        {"name": "a;2", "value": encode(ALL)}, {"name": "", "value": None}, {"name": "a", "value": None},
        {"name": MARKUP.decode() + "é", "value": encode(MARKUP)}, {"name_base64": encode(b"\xff\0"), "value": ""}]},
    {"value": None, "key": ""},
    {"value": "", "key": encode(b"%null"), "newline": True}]
VALUES = [b"plain\n", b"tea", b"", b""]
JOINED = b"plain\ntea\n\n"
XATTRS = [
    [],
    [("key", ALL), ("producer_time", TIME.encode()), ("newline", b"true"), ("header.a", b"1"), ("header.b;null", b""),
     ("header.a;2", b""), ("header.a%3B2", ALL), ("header.;null", b""), ("header.a;3;null", b""),
     ("header." + urllib.parse.quote(MARKUP + "é".encode()), MARKUP), ("header.%FF%00", b"")],
    [("key", b""), ("null", b"true")],
    [("key", b"%null"), ("newline", b"true")]]
CARRIERS = ("Clog-Key", "Clog-Headers", "Clog-Producer-Time", "Clog-Null", "Clog-Newline", "Clog-Omitted")


def fields(record):
    return {name: value for name, value in record.items() if name not in ("offset", "time")}


def carried(answer):
    return {name: answer.headers[name] for name in CARRIERS if name in answer.headers}


def xattrs(file, own):
    return [(name.removeprefix("user.clog."), os.getxattr(file, name)) for name in os.listxattr(file)[own:]]


class KeysTest(HttpTest):
    """One member with the samples and a reader."""

    def setUp(self):
        super().setUp()
        self.assertEqual(self.append(*SAMPLES).json, {"offset": 0, "count": 4})
        os.mkdir(self.path("readers/billing"))

    def append(self, *records):
        return self.door.post(RECORDS, json.dumps(records), JSON)

    def path(self, name):
        return self.member.path("log", name)

    def get(self, offset):
        return fields(self.door.get(f"{RECORDS}/{offset}", Accept=JSON).json)


@member.default_only
class Http(KeysTest):
    def test_every_way_to_append_and_to_read_keeps_them(self):
        door = self.door
        door.post(RECORDS, "\n".join(map(json.dumps, SAMPLES)), "application/x-ndjson")
        for offset, sample in enumerate(SAMPLES):
            door.post("/", json.dumps({"record": sample}), JSON)
            self.assertEqual(fields(door.ask("GET", "/", json.dumps({"offset": offset})).json["record"]), sample)
        for offset, value in enumerate(VALUES):
            answer = door.get(f"{RECORDS}/{offset}")
            self.assertEqual((answer.body, answer.headers.get_all("Cache-Control")),
                             (value, ["private, max-age=31536000, immutable"]))
            self.assertEqual(door.post(RECORDS, value, **carried(answer)).status, 201)
        expected = 4 * SAMPLES
        self.assertEqual([self.get(offset) for offset in range(16)], expected)
        for answer in (door.get(RECORDS), door.ask("POST", READER + "/next?limit=16&lease=0")):
            self.assertEqual([fields(json.loads(line)) for line in answer.body.splitlines()], expected)
        self.assertEqual(door.get(RECORDS, Accept=BYTES).body, 4 * JOINED)
        with contextlib.closing(Events(door, "/v1/tail?from=0")) as events:
            self.assertEqual([fields(json.loads(events.next()["data"])) for _ in expected], expected)
        with contextlib.closing(WebSocket(door, "/v1/tail?from=0")) as socket:
            self.assertEqual([fields(json.loads(socket.next()[1])) for _ in expected], expected)

    def test_the_lines_of_a_range_can_be_appended_as_they_are(self):
        self.assertEqual(self.door.post(RECORDS, self.door.get(RECORDS).body, "application/x-ndjson").status, 201)
        self.assertEqual([self.get(offset) for offset in range(8)], 2 * SAMPLES)

    def test_a_worker_gets_them_and_no_newline(self):
        for offset in range(8):
            sample, as_json = SAMPLES[offset % 4], offset >= 4
            self.append(sample)
            job = self.door.ask("POST", READER + "/take", Accept=JSON if as_json else BYTES)
            if as_json:
                self.assertEqual(fields(job.json), sample)
            else:
                self.assertEqual((job.body, carried(job)),
                                 (VALUES[offset], carried(self.door.get(f"{RECORDS}/{offset}"))))
            self.door.ask("POST", f"{READER}/ok?receipt={job.headers['Clog-Receipt']}")

    def test_headers_as_people_write_them_and_their_mistakes(self):
        self.run_program(["curl", "-sf", "-H", "Content-Type: " + BYTES, "-H", "clog-key: a b+é", "-H",
                          "Clog-Headers: a = x=y ,, b=%2c", "-H", "Clog-Headers: a=%null", "-H",
                          "Clog-Producer-Time: 1700000000123", "-d", "tea", self.address + RECORDS])
        self.assertEqual(carried(self.door.get(RECORDS + "/4")),
                         {"Clog-Key": "a%20b%2B%C3%A9", "Clog-Headers": "a=x%3Dy, b=%2C, a=%null",
                          "Clog-Producer-Time": "2023-11-14T22:13:20.123000000Z"})
        for name, text in (("Key", "100%"), ("Key", "%4"), ("Headers", "a"), ("Headers", "%null=1"), ("Header", "a=1"),
                           ("Producer-Time", "soon"), ("Producer-Time", "1960-01-01"), ("Null", "true"),
                           ("Newline", "2"), ("Omitted", "key")):
            self.refuse(self.door.post(RECORDS, b"x", **{"Clog-" + name: text}), 400, "EINVAL")
        self.refuse(self.door.post(RECORDS, b"x", **{"Clog-Key": "a", "clog-key": "b"}), 400, "EINVAL")
        self.refuse(self.door.post(RECORDS, b"", Clog_Null="true", Clog_Newline="true"), 400, "EINVAL")
        self.refuse(self.door.post(RECORDS, '[""]', JSON, Clog_Key="a"), 400, "EINVAL")
        self.refuse(self.door.post(RECORDS, b"x", Clog_Headers="a=," * 65), 413, "E2BIG")
        self.refuse(self.append({"value": "", "key": encode(bytes(65536))}), 413, "E2BIG")
        self.refuse(self.door.post(RECORDS, bytes(1044480), Clog_Newline="true"), 413, "EMSGSIZE")
        self.assertEqual(read(self.path("stream")), JOINED + b"tea")

    def test_large_attributes_are_whole_in_json_and_the_mount(self):
        names = [f"{number % 32:02}" + "x" * (222 + number % 2) for number in range(64)]
        many = {"value": "", "key": "aw==", "headers": [{"name": name, "value": "dg=="} for name in names]}
        large = {"value": "", "key": encode(bytes(65000)), "headers": [{"name": "a", "value": ""}]}
        self.append(many, large)
        self.assertEqual([self.get(4), self.get(5)], [many, large])
        self.assertEqual([carried(self.door.get(f"{RECORDS}/{offset}")) for offset in (4, 5)],
                         [{"Clog-Key": "k", "Clog-Omitted": "headers"}, {"Clog-Headers": "a=", "Clog-Omitted": "key"}])
        expected = [("key", b"k")]
        for number, name in enumerate(names, 1):
            expected += ([(f"header;{number};name", name.encode()), (f"header;{number}", b"v")] if len(name) > 224
                         else [("header." + name + (";2" if number > 32 else ""), b"v")])
        self.assertEqual(xattrs(self.path("records/4"), 4), expected)
        self.assertEqual(xattrs(self.path("records/5"), 4), [("key", bytes(65000)), ("header.a", b"")])


@member.default_only
class Mount(KeysTest):
    def new_member(self, name="one", *options):
        return super().new_member(name, "--grpc", "127.0.0.1:8400")

    def open(self, name):
        return open(self.path("readers/billing/" + name), "r+b", buffering=0)

    def test_single_records_have_extended_attributes_and_no_newline(self):
        for offset, (value, expected) in enumerate(zip(VALUES, XATTRS)):
            path = self.path(f"records/{offset}")
            self.assertEqual((read(path), os.stat(path).st_size, xattrs(path, 4)), (value, len(value), expected))
            with self.open("take") as take:
                self.assertEqual((xattrs(take.fileno(), 2), os.fstat(take.fileno()).st_size, take.read()),
                                 (expected, len(value), value))
                self.assertEqual(outcome(os.getxattr, take.fileno(), "user.clog.header.c"), errno.ENODATA)
                take.write(b"ok")
        self.assertEqual(outcome(os.getxattr, self.path("records/0"), "user.clog.key"), errno.ENODATA)
        self.assertIn(b'\nuser.clog.header.a="1"\n', self.shell("getfattr -d mnt/log/records/1"))
        idle = os.open(self.path("readers/billing/take"), os.O_RDWR | os.O_NONBLOCK)
        self.addCleanup(os.close, idle)
        self.assertEqual(os.listxattr(idle), ["user.clog.offset", "user.clog.attempt"])

    def test_a_mount_over_the_network_shows_the_same(self):
        far = RemoteMount(self).mount
        paths = [f"{far}/log/records/{offset}" for offset in range(4)]
        self.assertEqual([(read(path), os.stat(path).st_size, xattrs(path, 4)) for path in paths],
                         list(zip(VALUES, map(len, VALUES), XATTRS)))
        script = """cd far/log; cat stream readers/billing/pending; cd readers/billing; head -c 11 follow
            echo 1 > offset; getfattr --absolute-names --only-values -n user.clog.header.a /dev/stdin <> take"""
        self.assertEqual(self.shell(script), 3 * JOINED + b"1")

    def test_joined_views_show_and_count_the_newline(self):
        part, = (self.path("parts/" + name) for name in os.listdir(self.path("parts")))
        for path in (self.path("stream"), self.path("since/1h"), part):
            self.assertEqual((read(path), os.stat(path).st_size), (JOINED, len(JOINED)), path)
        offset = self.path("readers/billing/offset")
        for size, place in ((9, b"1\n"), (4, b"3\n"), (1, b"4\n")):  # a record is handled only with its newline
            with self.open("pending") as pending:
                rest = JOINED[-os.fstat(pending.fileno()).st_size:]
                self.assertEqual((len(rest), pending.read(size)), ({9: 11, 4: 5, 1: 1}[size], rest[:size]))
                pending.write(b"ok")
            until(lambda expected=place: read(offset) == expected)
        for size in (1, 3, 100):
            write(offset, b"0")
            with open(self.path("readers/billing/follow"), "rb", buffering=0) as follow:
                got = b""
                while len(got) < len(JOINED):
                    got += follow.read(size)
            self.assertEqual(got, JOINED)


@member.default_only
class Continuing(KeysTest):
    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, "--http", "127.0.0.1:7480"))
        self.door = Door("127.0.0.1:7480")
        return self.members[-1]

    def test_a_wait_for_a_long_name_survives_a_hand_over(self):
        name = "n" * 200
        write(self.path("readers/billing/offset"), b"4")
        take = os.open(self.path("readers/billing/take"), os.O_RDWR)
        script = f"import os; os.write(1, os.getxattr({take}, 'user.clog.header.{name}'))"
        waiter = self.spawn(["python3", "-c", script], pass_fds=[take], stdout=subprocess.PIPE)
        os.close(take)
        until(lambda: mount_queue.waits(waiter))
        self.member.hand_over()
        self.append({"value": "", "headers": [{"name": name, "value": encode(b"found")}]})
        self.assertEqual(waiter.communicate(timeout=20)[0], b"found")


if __name__ == "__main__":
    member.main()
