"""The header clog.due: how each interface appends it, and refuses it."""

import base64
import ctypes
import errno
import json
import os
import subprocess
import time

import confluent_kafka
import grpc

import search_path  # noqa: F401
import stubs
from backup import AllInterfacesTest
from client_attributes import Bytes, LibraryAttributes
from client_keys import open_library
from cluster import clog
from grpc_work import Worker
from http_client import Door
from kafka_raw import PORT
from member import main, read, sanitized
from stubs import clog_pb2, log_pb2

POLICY_VIOLATION, INVALID_RECORD = 44, 87
HOUR_NS = 3600 * 10**9
MALFORMED, OVERTAKEN = "'clog.due': expected a duration", "before it is due"


def as_json(value, due):
    return {"value": base64.b64encode(value).decode(), "headers": [{"name": "clog.due", "text": due}]}


def as_request(value, due):
    headers = [log_pb2.Header(name=b"clog.due", value=due.encode())]
    return log_pb2.ProduceRequest(log="cfg", record={"value": value, "attributes": {"headers": headers}})


class DueTest(AllInterfacesTest):
    """The log cfg has the reader r. Each way to append returns the complaint, or None."""

    def setUp(self):
        super().setUp()
        self.host = f"{self.net}.1"
        self.door, self.client = Door(self.host + ":7480"), stubs.Client(self.host + ":8400")
        self.addCleanup(self.client.close)
        self.shell("mkdir mnt/cfg mnt/cfg/readers/r")

    def info(self):
        return self.client.clog.FindLog(clog_pb2.LogRequest(log="cfg")).log

    def waiting(self):
        return self.client.clog.ListWaiting(clog_pb2.ReaderRequest(log="cfg", reader="r")).failing

    def header(self, offset):
        return os.getxattr(self.member.path(f"cfg/records/{offset}"), "user.clog.header.clog.due").decode()

    def by_program(self, words, feed, **environment):
        done = subprocess.run(words, input=feed, capture_output=True, timeout=60, check=False,
                              env=os.environ | environment)
        return (done.stdout + done.stderr).decode() if done.returncode != 0 else None

    def by_clog(self, feed, *words, **environment):
        return self.by_program([clog(), "--server", self.host + ":8400", "--log", "cfg", "append", *words], feed,
                               **environment)

    def by_clog_json(self, value, due):
        return self.by_clog(json.dumps(as_json(value, due)).encode(), "--json")

    def by_curl(self, value, due):
        return self.by_program(["curl", "-s", "--fail-with-body", "-H", "Content-Type: application/octet-stream", "-H",
                                "Clog-Headers: clog.due=" + due, "--data-binary", "@-",
                                f"http://{self.host}:7480/v1/logs/cfg/records"], value)

    def by_http_json(self, value, due):
        answer = self.door.post("/v1/logs/cfg/records", json.dumps([as_json(value, due)]), "application/json")
        return None if answer.status == 201 else answer.json["error"]["message"]

    def by_http_lines(self, value, due):
        answer = self.door.post("/v1/logs/cfg/lines", value, "text/plain", Clog_Headers="clog.due=" + due)
        return None if answer.status == 201 else answer.json["error"]["message"]

    def by_grpc(self, value, due):
        try:
            self.client.log.ProduceFenced(as_request(value, due), timeout=60)
        except grpc.RpcError as refusal:
            return refusal.details()
        return None

    def by_library(self, value, due):
        lib, log = open_library(self, self.host + ":8400")
        lib.clog_sentence.restype = ctypes.c_char_p
        texts = [ctypes.create_string_buffer(text, len(text)) for text in (b"clog.due", due.encode(), value)]
        fields = (Bytes * 3)(*[Bytes(ctypes.addressof(text), len(text)) for text in texts])
        attributes = LibraryAttributes(headers=fields, header_count=1)
        status = lib.clog_append_with(log, ctypes.c_uint64(2**64 - 1), ctypes.byref(fields[2]),
                                      ctypes.byref(attributes), ctypes.c_size_t(1), None)
        self.assertIn(-status, (0, errno.EDOM, errno.ERANGE))
        return lib.clog_sentence(log).decode() if status != 0 else None

    def by_kcat(self, value, due, idempotent="true"):
        return self.by_program(["kcat", "-b", f"{self.host}:{PORT}", "-P", "-t", "cfg", "-H", "clog.due=" + due, "-X",
                                "enable.idempotence=" + idempotent], value)

    def ways(self):
        ways = [self.by_clog_json, self.by_curl, self.by_http_json, self.by_http_lines, self.by_grpc]
        return ways + ([] if sanitized() else [self.by_library])


class Alone(DueTest):
    count = 1
    level = 1  # the first due time raises it

    def test_a_job_of_any_interface_waits_and_holds_back_no_other(self):
        self.assertFalse(self.info().has_due)
        ways = [*self.ways(), self.by_kcat, lambda value, due: self.by_kcat(value, due, "false"),
                lambda value, due: self.by_clog(value, "--due", due)]
        begun_ns = time.time_ns()
        self.assertEqual([way(b"later\n", "1h") for way in ways], [None] * len(ways))
        self.assertEqual((self.info().has_due, read(self.member.path("status/level"))), (True, b"5\n"))
        self.assertIsNone(self.by_curl(b"past\n", "2020-01-01"))
        worker = Worker(self.client, log="cfg", take=1)
        self.assertEqual(worker.next().record.value, b"past\n")
        rows = self.waiting()
        self.assertEqual([(row.offset, row.next_ns >= begun_ns + HOUR_NS) for row in rows],
                         [(offset, True) for offset in range(len(ways))])

    def test_a_job_comes_once_it_is_due(self):
        worker = Worker(self.client, log="cfg", take=1)
        due_ns = time.time_ns() + 10**9
        self.assertIsNone(self.by_kcat(b"job\n", str(due_ns)))
        self.assertEqual(worker.next().record.value, b"job")
        self.assertGreaterEqual(time.time_ns(), due_ns)

    def test_every_interface_refuses_and_names_the_cause(self):
        self.shell("echo age=1h > mnt/cfg/retention")
        for level in b"2\n", b"5\n":
            for way in self.ways():
                with self.subTest(way=way.__name__, level=level):
                    self.assertIn(MALFORMED, way(b"x\n", "600"))
                    self.assertIn(OVERTAKEN, way(b"x\n", "2h"))
            self.assertEqual(read(self.member.path("status/level")), level)
            self.assertIn("failed to validate record", self.by_kcat(b"x\n", "soon"))
            self.assertIn("Policy violation", self.by_kcat(b"x\n", "2h"))
            self.clog("cluster", "raise")
        self.assert_told(self.member, OVERTAKEN)
        for due, status, code in ("", 400, "EDOM"), ("%null", 400, "EDOM"), ("1h", 409, "ERANGE"):
            answer = self.door.post("/v1/logs/cfg/records", b"x", Clog_Headers="clog.due=" + due)
            self.assertEqual((answer.status, answer.code), (status, code))
        self.assertEqual((self.info().next_offset, self.info().has_due), (0, False))
        self.shell("echo 1 > mnt/cfg/readers/r/keep")
        self.assertIsNone(self.by_curl(b"x\n", "2h"))

    def test_a_refusal_loses_no_other_record(self):
        good, bad = as_json(b"good\n", "1h"), as_json(b"bad\n", "1 hour later")
        answer = self.door.post("/v1/logs/cfg/records", json.dumps([good, bad]), "application/json")
        self.assertEqual((answer.status, self.info().next_offset), (400, 0))
        complaint = self.by_clog("\n".join(map(json.dumps, (good, bad, good))).encode(), "--json")
        self.assertRegex(complaint, "line 2 .*" + MALFORMED)
        answers = self.client.log.ProduceStream(iter([as_request(b"good\n", "1h"), as_request(b"bad\n", "")]))
        self.assertEqual(next(answers).offset, 1)
        self.assertRaisesRegex(grpc.RpcError, MALFORMED, next, answers)
        self.assertEqual(read(self.member.path("cfg/stream")), b"good\n" * 2)

    def test_an_idempotent_producer_goes_on_after_a_refusal(self):
        self.shell("echo age=1h > mnt/cfg/retention")
        producer = confluent_kafka.Producer({"bootstrap.servers": f"{self.host}:{PORT}", "enable.idempotence": True})
        codes = []
        for due in "1m", "2h", "2m", "never", "3m":
            producer.produce("cfg", due + "\n", headers={"clog.due": due},
                             on_delivery=lambda error, _: codes.append(error and error.code()))
            self.assertEqual(producer.flush(60), 0)
        self.assertEqual(codes, [None, POLICY_VIOLATION, None, INVALID_RECORD, None])
        self.assertEqual(read(self.member.path("cfg/stream")), b"1m\n2m\n3m\n")

    def test_clog_writes_a_header_that_needs_no_zone(self):
        self.assertIsNone(self.by_clog(b"a\nb\n", "--lines", "--key", "k", "--due", "in 1h 30min"))
        self.assertIsNone(self.by_clog(b"c\n", "--due", "09:00", TZ="AAA-3"))
        self.assertEqual([self.header(0), self.header(1)], ["90m"] * 2)
        self.assertRegex(self.header(2), "T06:00:00Z$")
        for words, cause in ((["--due", "600"], "needs a unit"), (["--due", ""], "a duration such as"),
                             (["--header", "clog.due=2026-02-30"], "date does not exist"),
                             (["--due", "1h", "--header", "clog.due=1h"], "cannot be used together with --header"),
                             (["--due", "1h", "--json"], "these values are read from each JSON line")):
            self.clog("--log", "cfg", "append", *words, feed=b"x\n", status=2)
            self.assertIn(cause, self.complaint)
        self.assertEqual(self.info().next_offset, 3)


class Three(DueTest):
    def test_a_follower_takes_it_and_the_flag_outlasts_hand_overs_and_elections(self):
        first, second, third = self.members
        self.let_lead(second)
        self.assertIsNone(self.by_curl(b"later\n", "1h"))
        first.hand_over()
        second.kill()
        self.let_lead(first)
        third.hand_over()
        self.shell("echo now >> mnt/cfg/append")
        client = stubs.Client(self.host + ":8400")
        self.addCleanup(client.close)
        self.assertEqual(Worker(client, log="cfg", take=1).next().record.value, b"now\n")


if __name__ == "__main__":
    main()
