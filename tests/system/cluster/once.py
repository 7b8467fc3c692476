"""Appending once by id: through each interface, for different callers, and over elections, restarts and restores."""

import base64
import ctypes
import errno
import http.client
import http.server
import json
import os
import pathlib
import re
import threading

import grpc

import search_path  # noqa: F401
import stubs
import users
from backup import AllInterfacesTest
from client_attributes import Bytes
from client_keys import open_library
from cluster import clog
from http_client import Door, together
from member import main, read, sanitized
from remote_mount import RemoteMount
from served import ServedTest
from stubs import clog_pb2, log_pb2

OFF = "append ids are off in this cluster"
CURL, = re.findall("`(curl .*Idempotency-Key.*?)`", (pathlib.Path(__file__).resolve().parents[3]
                                                     / "docs/guide/writing.md").read_text(encoding="utf-8"))


def write_once(path, record):
    """Gives the offset, and whether it was a repeat."""
    with open(path, "w+b", buffering=0) as file:
        file.write(record)
        offset, *rest = file.read().split()
    assert rest in ([], [b"repeated"]), rest
    return int(offset), bool(rest)


class OnceTest(AllInterfacesTest):
    """Each way appends a record with an id to the log cfg, and gives the offset and whether it was a repeat."""

    def setUp(self):
        super().setUp()
        self.shell("mkdir mnt/cfg")

    def host(self, number):
        return f"{self.net}.{number}"

    def post(self, path, body, number=1, kind="application/octet-stream", **headers):
        return Door(self.host(number) + ":7480").post("/v1/logs/cfg/" + path, body, kind, **headers)

    def produce(self, number=1, **fields):
        client = stubs.Client(self.host(number) + ":8400")
        self.addCleanup(client.close)
        return client.log.ProduceOnce(log_pb2.ProduceRequest(log="cfg", **fields), timeout=60)

    def append(self, *words, **options):
        return self.clog("append", "--log", "cfg", *words, **options)

    def stream(self):
        return read(self.members[0].path("cfg/stream"))

    def by_http(self, name, record, number=1):
        answer = self.post("records", record, number, Idempotency_Key=name)
        self.assertEqual((answer.status, answer.headers["clog-id-window"]), (201, "300"))
        return answer.json["offset"], answer.headers.get("clog-repeated") == "true"

    def by_grpc(self, name, record, number=1):
        answer = self.produce(number, id=name.encode(), record={"value": record})
        self.assertEqual(answer.id_window_s, 300)
        return answer.offset, answer.repeated

    def by_clog(self, name, record, number=1):
        return int(self.append("--id", name, feed=record, number=number)), "repeated" in self.complaint

    def library_call(self, name, record, number=1):
        lib, log = open_library(self, self.host(number) + ":8400")
        texts = [ctypes.create_string_buffer(text, len(text)) for text in (name.encode(), record)]
        named, value = (Bytes(ctypes.addressof(text), len(text)) for text in texts)
        offset, repeated = ctypes.c_uint64(), ctypes.c_int(7)
        status = lib.clog_append_once(log, named, ctypes.byref(value), None, ctypes.c_size_t(1), ctypes.byref(offset),
                                      ctypes.byref(repeated))
        return status, offset.value, repeated.value

    def by_library(self, name, record, number=1):
        status, *answer = self.library_call(name, record, number)
        self.assertEqual(status, 0)
        return tuple(answer)

    def by_mount(self, name, record, number=1):
        return write_once(self.members[number - 1].path("cfg/once", name), record)

    def ways(self):
        return [self.by_http, self.by_grpc, self.by_clog, self.by_mount, *([] if sanitized() else [self.by_library])]


class Alone(OnceTest):
    count = 1

    def add_member(self, number, *more):
        return super().add_member(number, "--allow-other", "--mode", "0666", *more)

    def test_a_repeat_gets_the_first_offset_and_other_content_is_appended(self):
        far = RemoteMount(self, "--server", self.host(1) + ":8400")
        ways = [*self.ways(), lambda name, record: write_once(f"{far.mount}/cfg/once/{name}", record)]
        for turn, way in enumerate(ways):
            with self.subTest(way=way.__name__):
                a, b, first = f"a{turn}", f"b{turn}", 3 * turn
                self.assertEqual([way(a, b"x\n"), way(b, b"x\n"), way(a, b"y\n"), way(a, b"x\n"), way(a, b"y\n")],
                                 [(first, 0), (first + 1, 0), (first + 2, 0), (first, 1), (first + 2, 1)])
        self.assertEqual(self.stream(), b"x\nx\ny\n" * len(ways))
        self.assertIn(b"\nclog_repeated_appends_total %d\n" % (2 * len(ways)), read(self.member.path("status/metrics")))
        self.assertEqual(write_once(self.member.path("log/once/a3"), b"x\n"), (0, False))
        self.assertEqual(sorted(line.split()[0] for line in self.clog("log", "list").splitlines()[1:]),
                         [b"cfg", b"log"])
        self.assertEqual([name for name in os.listdir(self.member.mount) if "ids" in name], [])

    def test_a_retry_may_take_another_interface(self):
        ways = self.ways()  # on loopback, each of them is the local user
        self.assertEqual([way("a", b"x") for way in ways], [(0, False)] + [(0, True)] * (len(ways) - 1))
        self.assertEqual(self.by_http('"a"', b"x"), (0, True))

    def test_concurrent_tries_make_one_record(self):
        answers = []
        together(*[lambda: answers.append(self.by_http("a", b"x"))] * 16)
        self.assertEqual((sorted(answers), self.stream()), ([(0, False)] + [(0, True)] * 15, b"x"))

    def test_curl_retries_after_a_lost_answer(self):
        test, statuses = self, [504, None, 502]

        class Gateway(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                answer = test.post("records", self.rfile.read(int(self.headers["Content-Length"])),
                                   Idempotency_Key=self.headers["Idempotency-Key"])
                body = b"" if statuses else answer.body
                if status := statuses.pop() if statuses else answer.status:  # or else the member has died
                    self.send_response_only(status)
                    self.end_headers()
                    self.wfile.write(body)

        with http.server.HTTPServer((self.host(1), 8080), Gateway) as gateway:
            threading.Thread(target=gateway.serve_forever, daemon=True).start()
            said = self.shell(f"{CURL} -s --noproxy '*' -d x {self.host(1)}:8080")
            gateway.shutdown()
        self.assertEqual((json.loads(said), statuses, self.stream()), ({"offset": 0, "count": 1}, [], b"x"))
        self.shell(f"{CURL} --retry 1 -s --noproxy '*' -d x {self.host(1)}:7480/v1/logs/nowhere/lines", status=22)

    def test_an_id_covers_a_batch(self):
        values = [b"a\n", b"a\n", b"b\n"]
        lines = [json.dumps({"value": base64.b64encode(value).decode()}) for value in values]
        self.assertEqual(self.append("--id", "n", "--lines", feed=b"".join(values)), b"0 3\n")
        self.assertEqual(self.append("--id", "n", "--json", feed="\n".join(lines).encode()), b"0 3\n")
        self.assertEqual(self.post("lines", b"".join(values), Idempotency_Key="n").json, {"offset": 0, "count": 3})
        answer = self.post("records", f"[{','.join(lines)}]", kind="application/json", Idempotency_Key="n")
        self.assertEqual((answer.json, self.produce(id=b"n", values=values).repeated), ({"offset": 0, "count": 3}, 1))
        self.assertEqual(self.produce(id=b"n", values=[b"a\na\n", b"b\n"]).offset, 3)
        largest = (b"x" * 27 + b"\n") * 65_536
        self.assertEqual([self.append("--id", "n", "--lines", feed=largest) for _ in "12"], [b"5 65536\n"] * 2)
        for feed in (b"x" * 31 + b"\n") * 65_536, (b"x" * 99 + b"\n") * 21_000, b"\n" * 65_537:
            self.append("--id", "n", "--lines", feed=feed, status=1)
            self.assertIn("nothing was appended: the input is too large for one id", self.complaint)
        self.assertEqual(read(self.member.path("cfg/next")), b"65541\n")

    def test_attributes_count_as_content(self):
        self.shell("mkdir mnt/cfg/readers/r")
        choices = [(), ("--key", "k"), ("--key", "l"), ("--header", "k=v"), ("--due", "1h"), ("--due", "2h"),
                   ("--time", "2020-01-01"), ("--time", "2020-01-02")]
        for _ in "12":
            self.assertEqual([int(self.append("--id", "a", *words, feed=b"x")) for words in choices],
                             list(range(len(choices))))
        self.assertEqual(self.post("records", b"x", Idempotency_Key="a", Clog_Headers="clog.due=1h").json["offset"], 4)
        self.assertEqual(self.clog("reader", "waiting", "r", "--log", "cfg", "--json").count(b"\n"), 2)
        self.append("--id", "a", "--time", "1h", feed=b"x", status=2)
        self.assertIn("--time needs a date", self.complaint)

    def test_a_repeat_outlasts_a_trim_and_passes_a_cap(self):
        large = b"x" * 1_000_000
        self.assertEqual([self.by_http("a", b"x"), self.by_http("b", large)], [(0, False), (1, False)])
        self.shell("echo 1 > mnt/cfg/first; echo cap=1MiB > mnt/cfg/retention")
        self.assertEqual([self.post("records", large, Idempotency_Key=name).status for name in "cd"], [201, 507])
        self.assertEqual([self.by_http("a", b"x"), self.by_http("b", large)], [(0, True), (1, True)])

    def test_a_new_log_of_the_same_name_knows_no_ids(self):
        self.by_http("a", b"x")
        self.shell("echo 1 > mnt/cfg/first; rmdir mnt/cfg; mkdir mnt/cfg")
        self.assertEqual((self.by_http("a", b"x"), self.stream()), ((0, False), b"x"))

    def test_bad_ids_and_combinations_are_refused(self):
        self.assertEqual([way("i" * 255, b"x")[0] for way in (self.by_http, self.by_grpc, self.by_clog)], [0, 0, 0])
        for name in "", "i" * 256:
            self.append("--id", name, feed=b"x", status=2)
            self.assertIn("1 to 255 bytes", self.complaint)
        for fields in {"id": b"i" * 256}, {"id": b"a", "expected_offset": 1}, {"id": b"a", "locks": [7]}:
            with self.assertRaises(grpc.RpcError) as refusal:
                self.produce(record={"value": b"x"}, **fields)
            self.assertEqual(refusal.exception.code(), grpc.StatusCode.INVALID_ARGUMENT)
        self.append("--id", "a", "--at", "1", feed=b"x", status=2)
        answer = self.post("records", b"y", Idempotency_Key="a", Clog_Expected_Offset="1")
        self.assertEqual((answer.status, answer.headers.get("clog-id-window"), self.stream()), (201, None, b"xy"))
        self.assertIn("was ignored", answer.headers["clog-warning"])

    def raw_post(self, headers, body=b"x\n", kind="text/plain", meanwhile=lambda: None):
        """The answer's status and headers. `meanwhile` runs once the member has the request's headers."""
        with Door(self.host(1) + ":7480").socket() as wire, wire.makefile("rb") as answer:
            wire.sendall(f"POST /v1/logs/cfg/lines HTTP/1.1\r\nHost: {self.host(1)}\r\nExpect: 100-continue\r\n"
                         f"Content-Type: {kind}\r\nContent-Length: {len(body)}\r\n{headers}\r\n\r\n".encode())
            self.assertEqual(answer.readline() + answer.readline(), b"HTTP/1.1 100 Continue\r\n\r\n")
            meanwhile()
            wire.sendall(body)
            return int(answer.readline().split()[1]), http.client.parse_headers(answer)

    def assert_unprotected(self, answer, warning):
        self.assertEqual((answer[0], answer[1]["clog-id-window"]), (201, None))
        self.assertIn(warning, answer[1]["clog-warning"])

    def test_every_form_of_the_header_appends(self):
        long = "Idempotency-Key: " + "i" * 5000
        for headers in long + "a", long + "b", 'Idempotency-Key: c\r\nidempotency-key: "c"':
            answers = [self.raw_post(headers) for _ in range(2)]
            self.assertEqual([(status, fields["clog-repeated"], fields["clog-warning"]) for status, fields in answers],
                             [(201, None, None), (201, "true", None)])
        for value, warning in ("", "empty"), ('""', "empty"), ("d\r\nIdempotency-Key: e", "two different"):
            self.assert_unprotected(self.raw_post("Idempotency-Key: " + value), warning)
        self.assertEqual(self.stream(), b"x\n" * 6)

    def test_http_appends_while_ids_are_being_turned_off(self):
        body = b'[{"a":\n   1},\n{"b":\n  [2]}]'
        self.assert_unprotected(self.raw_post("Idempotency-Key: a", body, "application/json",
                                              lambda: self.clog("ids", "off")), OFF)
        self.assertEqual(self.stream(), b'{"a":1}\n{"b":[2]}\n')

    def assert_not_once(self, name, cause, **headers):
        for path in "records", "lines":
            answer = self.post(path + "?once=true", b"refused", **headers)
            self.assertEqual((answer.headers["clog-refusal"], answer.json["error"]["unknown"]), (name, False))
            self.assertIn(cause, answer.json["error"]["message"])

    def test_http_refuses_an_unprotected_append_on_request(self):
        for _ in range(2):
            answer = self.post("records?once=true", b"x", Idempotency_Key="a")
            self.assertEqual((answer.json["offset"], answer.headers["clog-id-window"]), (0, "300"))
        for headers in ({}, {"Idempotency_Key": ""}, {"Idempotency_Key": "a", "Clog_Expected_Offset": "1"},
                        {"Idempotency_Key": "a", "Clog_Producer_Time": "now"}):
            self.assert_not_once("INVALID_REQUEST", "once=true needs", **headers)

        def slow_body():
            self.clog("ids", "off")
            yield b"under way"
        answer = self.post("records?once=true", slow_body(), Idempotency_Key="b")
        self.assertEqual((answer.status, answer.headers["clog-refusal"]), (409, "IDS_OFF"))
        self.assert_not_once("IDS_OFF", OFF, Idempotency_Key="a")
        self.assertEqual(self.post("records?once=false", b"y", Idempotency_Key="a").status, 201)
        self.assertEqual(self.stream(), b"xy")

    def test_http_appends_at_the_limit_of_logs(self):
        def create(first):
            for number in range(first, 10_000, 16):
                users.outcome(os.mkdir, self.member.path(f"l{number}"))
        together(*(lambda first=first: create(first) for first in range(16)))
        self.assert_unprotected(self.raw_post("Idempotency-Key: a"), "too many logs")
        self.assert_not_once("IDS_OFF", "too many logs", Idempotency_Key="a")
        self.assertEqual(self.stream(), b"x\n")

    def test_a_relative_time_gets_a_warning(self):
        relative = "now", "1h", "09:00"
        for time in *relative, "2027-01-01T09:00Z", "1797584400":
            warns = time in relative
            line = json.dumps({"value": "eA==", "producer_time": time}).encode()
            answers = (self.post("records", b"x", Idempotency_Key=time, Clog_Producer_Time=time),
                       self.post("records", line, kind="application/x-ndjson", Idempotency_Key=time))
            self.append("--json", "--id", time, feed=line)
            said = [answer.headers.get("clog-warning", "") for answer in answers] + [self.complaint]
            self.assertEqual(["time is relative" in text for text in said], [warns] * 3, time)
            self.assertEqual(["clog-id-window" in answer.headers for answer in answers], [not warns] * 2)
        self.assertNotIn("clog-warning", self.post("records", b"x", Clog_Producer_Time="now").headers)

    def test_a_file_with_a_hole_is_appended_whole_or_fails(self):
        self.shell("printf %04096d 1 > page; truncate -s 64K hole; cp page end; truncate -s 64K end; "
                   "dd if=page of=start bs=4K seek=4 status=none; cp start middle; "
                   "dd if=page of=middle conv=notrunc status=none")
        for name in "hole", "start", "end", "middle":
            self.shell(f"cp --sparse=always {name} mnt/cfg/once/{name}", status=1)
            self.assertIn("dd bs=1M", read(self.member.path("status/errors")).decode().splitlines()[-1])
            self.shell(f"dd bs=1M status=none if={name} of=mnt/cfg/once/{name}; "
                       f"cmp {name} mnt/cfg/records/$(($(cat mnt/cfg/next) - 1))")
        with open(self.member.path("cfg/once/sized"), "wb", buffering=0) as file:
            file.truncate(3)
            file.write(b"tea")
            file.truncate(3)
        self.assertEqual(self.stream()[-3:], b"tea")

    def test_the_file_takes_one_write_also_over_a_hand_over(self):
        self.shell("head -c 1000000 /dev/urandom > order; for _ in 1 2; do cp order mnt/cfg/once/a; done; "
                   "cmp order mnt/cfg/stream; for _ in 1 2; do echo x > mnt/cfg/once/b; done; ls mnt/cfg/once")
        with open(self.member.path("cfg/once/b"), "w+b", buffering=0) as early, \
                open(self.member.path("cfg/once/c"), "wb", buffering=0) as written:
            written.write(b"y\n")
            self.member.hand_over()
            self.assert_told(self.member, "event=mount_continued")
            early.write(b"x\n")
            self.assertEqual(early.read(), b"1 repeated\n")
            self.assertEqual([users.outcome(file.write, b"y\n") for file in (early, written)], [errno.EPERM] * 2)
        self.shell("head -c 1100000 /dev/zero > order; cp order mnt/cfg/once/d", status=1)
        self.assertEqual(self.stream()[1_000_000:], b"x\ny\n")

    def test_local_users_do_not_share_ids(self):
        far = RemoteMount(self, "--server", self.host(1) + ":8400", "--allow-other", "--mode", "0666")
        os.chmod(self.member.folder, 0o755)
        for count, mount in (2, self.member.mount), (4, far.mount):
            for user in [users.OWNING, users.OTHER] * 2:
                self.assertEqual(user.outcomes([(users.write, mount + "/cfg/once/a", b"x", os.O_CREAT)]), [0])
            self.assertEqual(self.stream(), b"x" * count)

    def test_an_administrator_sets_the_window(self):
        door = Door(self.host(1) + ":7480")

        def shown():
            return self.clog("ids").decode(), read(self.member.path("status/ids")).decode(), door.get("/v1/ids").json

        self.assertEqual(shown(), ("5m\n", "5m\n", "5m"))
        self.by_http("a", b"x")
        for window, seconds, change in (("1d", "86400", lambda: self.clog("ids", "24h")),
                                        ("1h", "3600", lambda: self.shell("echo 1h > mnt/status/ids")),
                                        ("1h", "3600", lambda: self.clog("ids", "on")),
                                        ("5m", "300", lambda: door.ask("PUT", "/v1/ids", "5m"))):
            change()
            self.assertEqual(shown(), (window + "\n", window + "\n", window))
            headers = self.post("records", b"x", Idempotency_Key="a").headers
            self.assertEqual((headers["clog-id-window"], headers["clog-repeated"]), (seconds, "true"))
        for window in "299s", "25h", "soon":
            self.clog("ids", window, status=2)
            self.shell(f"echo {window} > mnt/status/ids", status=1)
            self.assertEqual(door.ask("PUT", "/v1/ids", window).status, 400)
        client = stubs.Client(self.host(1) + ":8400")
        self.addCleanup(client.close)
        for window_ms in 299_999, 86_400_001, 2**32 + 300_000:
            with self.assertRaises(grpc.RpcError):
                client.clog.SetIdWindow(clog_pb2.IdWindowRequest(window_ms=window_ms), timeout=60)
        self.assertEqual(shown()[2], "5m")
        self.assertNotIn("access_changed", self.member.told())

    def test_while_ids_are_off_only_http_appends_and_it_warns(self):
        self.by_http("a", b"x")
        self.assertEqual(self.clog("ids", "off"), b"off\n")
        answer = self.post("records", b"x", Idempotency_Key="a")
        self.assertEqual((answer.status, answer.json["offset"], answer.headers.get("clog-id-window")), (201, 1, None))
        self.assertIn(OFF, answer.headers["clog-warning"])
        self.append("--id", "a", feed=b"x", status=1)
        self.assertIn(OFF, self.complaint)
        with self.assertRaises(grpc.RpcError) as refusal:
            self.by_grpc("a", b"x")
        self.assertIn(OFF, refusal.exception.details())
        self.assertEqual(users.outcome(self.by_mount, "a", b"x"), errno.EOPNOTSUPP)
        self.assertIn(OFF, read(self.member.path("status/errors")).decode())
        if not sanitized():
            self.assertEqual(self.library_call("a", b"x")[0], -errno.ENOPROTOOPT)
        self.assertEqual(self.clog("ids", "on"), b"5m\n")
        self.assertEqual([self.by_http("a", b"x"), self.by_http("a", b"x")], [(2, False), (2, True)])

    def test_a_user_may_have_a_log_named_clog_ids(self):
        self.shell("mkdir mnt/clog.ids; echo mine >> mnt/clog.ids/append")
        self.assertEqual(write_once(self.member.path("clog.ids/once/a"), b"x\n"), (1, False))
        self.clog("ids", "off")
        self.assertEqual(self.shell("cat mnt/clog.ids/{stream,retention}"), b"mine\nx\nall\n")


class Three(OnceTest):
    def assert_repeats(self, number):
        self.assertEqual([way(way.__name__, b"x", number) for way in self.ways()],
                         [(offset, True) for offset in range(len(self.ways()))])

    def append_firsts(self):
        for number, way in enumerate(self.ways()):
            self.assertEqual(way(way.__name__, b"x", 1 + number % 3), (number, False))

    def test_ids_hold_at_every_member_after_an_election_and_a_crash_of_all(self):
        self.append_firsts()
        for number in 1, 2, 3:
            self.assert_repeats(number)
        old = self.leading()
        old.kill()
        self.assert_repeats(1 + self.members.index(self.leading()))
        for member in self.members:
            if member.process:
                member.kill()
        for member in self.members:
            member.launch()
        self.wait_for_voters(3)
        self.assert_repeats(1 + self.members.index(old))
        self.assertEqual(self.stream(), b"x" * len(self.ways()))

    def test_a_backup_has_the_window_but_no_ids(self):
        folder = self.member.folder + "/backup"
        for member in self.members:
            self.addCleanup(member.close)
        self.append_firsts()
        self.clog("backup", folder)
        self.assertEqual([name for name in os.listdir(folder) if "ids" in name], [])
        self.assertIn(b"all whole", self.clog("verify", folder))
        old = [member.data for member in self.members]
        self.found_anew(folder)
        self.clog("verify", folder, *old)
        count = len(self.ways())
        self.assertEqual([self.by_http("by_http", b"x", number) for number in (2, 3)], [(count, False), (count, True)])


class Principals(ServedTest):
    count = 1

    def test_a_token_needs_only_produce_and_its_name_owns_the_id(self):
        def append(token):
            pathlib.Path(self.folder("token")).touch(0o600)
            pathlib.Path(self.folder("token")).write_text(token, encoding="ascii")
            return int(self.run_program([clog(), "--server", self.served(1), "--tls", self.folder("bare"),
                                         "--token-file", self.folder("token"), "append", "--id", "a"], b"x",
                                        quiet=False))

        os.mkdir(self.folder("bare"))
        os.link(self.folder("app/ca.pem"), self.folder("bare/ca.pem"))
        shop, other = self.make_token("shop", "produce"), self.make_token("other", "produce")
        self.assertEqual([append(shop), append(other), append(shop), append(other)], [0, 1, 0, 1])
        self.assertEqual(append(self.make_token("shop", "produce")), 0)
        self.assertEqual(self.next(), 2)


if __name__ == "__main__":
    main()
