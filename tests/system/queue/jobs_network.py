"""The words of workers, `failing`, `skip` and `paused` at one member: by gRPC, HTTP, libclog and clog."""

import ctypes
import errno
import json
import os
import select
import shlex
import subprocess
import time

from grpc import StatusCode

import search_path  # noqa: F401
import stubs
from clog_client import ADDRESS
from clog_logs import U64, LogsTest, Options, Record
from cluster import clog
from grpc_readers import Subscription, code, named
from grpc_work import Worker, library, which
from http_client import Door
from member import main, read
from stubs import clog_pb2, log_pb2
from wait import until

HTTP = "127.0.0.1:7480"
READER = "/v1/logs/log/readers/r"
HOUR_NS = 3600 * 10**9
ODD_REASON = ' say "no"\\\r\n\x1b[2J<b>é '
CLEAN_REASON = 'say "no"\\ [2J<b>é'


class Failing(ctypes.Structure):
    _fields_ = [("offset", U64), ("attempts", ctypes.c_uint32), ("next_ns", U64), ("reason", ctypes.c_char_p)]


class JobsTest(LogsTest):
    """The reader r has four records before it, and the dead-letter log `failed`."""

    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", ADDRESS, "--http", HTTP)
        self.member.start()
        self.client, self.door = stubs.Client(ADDRESS), Door(HTTP)
        self.addCleanup(self.client.close)
        self.admin = self.client.clog
        self.append(b"a\n", b"b\n", b"c\n", b"d\n")
        self.admin.CreateReader(named())
        self.admin.CreateLog(clog_pb2.LogRequest(log="failed"))
        self.admin.SetDelivery(named(delivery={"in_flight": 4, "attempts": 9, "dead_letter": "failed"}))

    def append(self, *values):
        self.client.log.Produce(log_pb2.ProduceRequest(values=values))

    def reader(self):
        return self.admin.ListReaders(named()).readers[0]

    def failing(self):
        """Offset, attempts, reason, and whether the record waits for about an hour."""
        return [(row.offset, row.attempts, row.reason, row.next_ns > time.time_ns() + HOUR_NS // 2)
                for row in self.admin.ListFailing(named()).failing]

    def dead_letter(self):
        until(lambda: self.admin.FindLog(clog_pb2.LogRequest(log="failed")).log.next_offset, what="a dead letter")
        record = self.client.log.Consume(log_pb2.ConsumeRequest(log="failed")).record
        return record.value, {header.name: header.value for header in record.attributes.headers}[b"clog.reason"]

    def post(self, path, body=None):
        return self.door.ask("POST", READER + path, body, Content_Type="application/json",
                             Accept="application/octet-stream")

    def pause(self, on=True):
        self.admin.SetFlag(named(flag="paused", on=on))


class Words(JobsTest):
    def test_by_grpc_and_clog(self):
        worker = Worker(self.client, take=4)
        a, b, c, d = sorted((worker.next() for _ in range(4)), key=which)
        self.assertEqual([worker.event(failed=a.receipt, reason=ODD_REASON, pause_ns=HOUR_NS, confirm=True),
                          worker.event(unseen=c.receipt, confirm=True)], ["HANDED_BACK"] * 2)
        self.assertEqual(which(worker.next(take=1)), (b"c\n", 1))
        worker.send(failed=b.receipt, final=True, reason="x" * 5000)  # unconfirmed, and so unanswered
        self.assertEqual(self.dead_letter(), (b"b\n", b"x" * 200))
        other = Worker(self.client, failed=d.receipt, pause_ns=HOUR_NS, confirm=True)
        self.assertEqual(other.close(), ["RESUMED", "HANDED_BACK"])
        self.assertEqual((self.failing(), self.reader().failing), ([(0, 1, CLEAN_REASON, True), (3, 1, "", True)], 2))
        self.assertEqual(worker.event(failed=a.receipt, confirm=True), "LOST")
        self.assertEqual(code(Worker(self.client, ok=a.receipt, final=True).next), StatusCode.INVALID_ARGUMENT)

        self.assertRegex(self.clog("reader", "failing", "r").decode(),
                         r'^offset=0 attempts=1 next=\d{4}-\S+Z reason="say \\"no\\"\\\\ \[2J<b>é"\noffset=3 .*=""\n$')
        rows = list(map(json.loads, self.clog("reader", "failing", "r", "--json").splitlines()))
        self.assertEqual((rows, rows[0]["reason"]), (self.door.get(READER + "/failing").json["failing"], CLEAN_REASON))
        self.fails("reader skip r 0 x", "invalid offset 'x'", 2)
        self.fails("reader pause", "usage: clog reader pause [LOG/]NAME", 2)
        self.fails("reader skip r 0 4 3", "offset 4:")
        self.assertIn("the offsets listed before it were marked as done", self.complaint)
        self.assertEqual(([row[0] for row in self.failing()], self.reader().skipped), ([3], 1))
        self.assertRegex(self.member.told(), r"event=admin_done .*command=skip key=r log=log offset=0")

    def test_by_http(self):
        def say(word, job, **body):
            return self.post(f"/{word}?receipt={job.headers['Clog-Receipt']}", json.dumps(body) if body else None)
        a, b, c, d = (self.post("/take") for _ in range(4))
        for word, body in (("retry", {"final": True}), ("retry", {"pause_ms": -1}), ("retry", {"pause_ms": "soon"}),
                           ("retry", {"pause_ms": 2**63 - 1}), ("fail", {"pause_ms": 1}), ("fail", {"reason": 1}),
                           ("release", {"reason": ""}), ("ok", {"reason": ""})):
            self.assertEqual(say(word, a, **body).status, 400, (word, body))
        self.assertEqual([say("retry", a, pause_ms=3600000, reason=ODD_REASON).status, say("retry", a).status,
                          say("fail", b, final=True, reason="bad").status, say("release", c).status],
                         [204, 409, 204, 204])
        self.assertEqual((self.dead_letter(), self.post("/take").headers["Clog-Attempt"]), ((b"b\n", b"bad"), "1"))
        self.assertEqual(say("fail", d, reason="not final").status, 204)
        self.assertEqual(self.post("/take").headers["Clog-Attempt"], "2")
        self.assertEqual(self.failing(), [(0, 1, CLEAN_REASON, True), (3, 1, "not final", False)])
        self.assertIsNone(self.door.get(READER + "/failing").json["failing"][1]["next"])
        self.assertEqual([self.post("/skip", body).status for body in ("0", "0", "4", "-1", "")],
                         [200, 200, 400, 400, 400])

    def test_by_the_library(self):
        lib, ref, record, attempt, rows = library(), ctypes.byref, Record(), ctypes.c_uint32(), []
        options, log, worker = ref(Options(ADDRESS.encode())), ctypes.c_void_p(), ctypes.c_void_p()
        self.assertEqual([lib.clog_open(ref(log), options, None),
                          lib.clog_worker_open(ref(worker), options, None, b"r", None)], [0, 0])
        self.addCleanup(lib.clog_close, log)
        self.addCleanup(lib.clog_worker_close, worker)

        def take(timeout_ms=30000):
            return (-lib.clog_worker_take(worker, timeout_ms, ref(record), ref(attempt))
                    or (record.numbers[0], attempt.value))

        @ctypes.CFUNCTYPE(ctypes.c_int, ctypes.POINTER(Failing), ctypes.c_void_p)
        def each(row, _):
            rows.append((row[0].offset, row[0].attempts, row[0].reason.decode()))
            return 0
        self.assertEqual([take(), lib.clog_worker_release(worker), -lib.clog_worker_release(worker),
                          take(), lib.clog_worker_retry(worker, U64(HOUR_NS), ODD_REASON.encode() + b"\xff"),
                          take(), lib.clog_worker_fail(worker, b"bad")],
                         [(0, 1), 0, errno.EINVAL, (0, 1), 0, (1, 1), 0])
        self.assertEqual(self.dead_letter(), (b"b\n", b"bad"))
        until(lambda: self.reader().failing == 1, what="the dead letter is done")
        self.assertEqual((lib.clog_reader_failing(log, b"r", each, None), rows), (0, [(0, 1, CLEAN_REASON + " ?")]))
        self.assertEqual([lib.clog_reader_skip(log, b"r", U64(2)), lib.clog_reader_pause(log, b"r", 1), take(0),
                          lib.clog_reader_pause(log, b"r", 0), take()], [0, 0, errno.EAGAIN, 0, (3, 1)])
        self.admin.SetDelivery(named(delivery={"in_flight": 4, "timeout_ns": 10**6}))
        until(lambda: not self.admin.ListHolders(named()).holders, what="the timeout passes")
        self.assertEqual(lib.clog_worker_ok(worker), 0)

    def test_a_late_ok_counts_unless_another_worker_has_the_record(self):
        self.admin.SetDelivery(named(delivery={"timeout_ns": 50 * 10**6}))
        worker = Worker(self.client, take=1)
        job, lost = worker.next(), worker.next()
        self.assertEqual((lost.ok_may_pass, worker.event(ok=job.receipt)), (True, "ACKNOWLEDGED"))
        job = self.post("/take")
        until(lambda: not self.admin.ListHolders(named()).holders, what="the timeout passes")
        self.assertEqual(self.post("/ok?receipt=" + job.headers["Clog-Receipt"]).status, 204)
        job = worker.next(take=1)
        self.assertEqual((worker.event(), self.post("/take").body), ("LOST", b"c\n"))
        lost = worker.next(ok=job.receipt)
        self.assertEqual((lost.event, lost.ok_may_pass, self.reader().offset), (lost.LOST, False, 2))


class Holders(JobsTest):
    def path(self, name):
        return self.member.path("log/readers/r", name)

    def test_the_mount(self):
        with open(self.path("follow"), "rb", buffering=0) as follow:
            self.assertEqual(follow.read(1), b"a")
            self.clog("reader", "pause", "r")
            os.set_blocking(follow.fileno(), False)
            self.assertEqual([follow.read(99), follow.read(99)], [b"\n", None])  # the record that was begun
            until(lambda: self.reader().offset == 1, what="it is acknowledged")
            self.clog("reader", "skip", "r", "2")
            self.clog("reader", "resume", "r")
            os.set_blocking(follow.fileno(), True)
            self.assertEqual([follow.read(99), follow.read(99)], [b"b\n", b"d\n"])
        self.admin.MoveReader(named(offset=1))
        with open(self.path("pending"), "r+b", buffering=0) as pending:
            self.assertEqual(pending.read(2), b"b\n")
            self.pause()
            pending.write(b"working")
            pending.write(b"ok 1")
        self.assertEqual(self.shell(f"{{ cat && echo ok >&0; }} <> {self.path('pending')}"), b"")
        self.assertEqual(self.reader().offset, 2)
        self.pause(False)
        self.admin.SkipRecord(named(offset=3))
        self.assertEqual(read(self.path("pending")), b"c\n")

    def test_grpc_and_http(self):
        holder = Subscription(self.client, window=1)
        self.assertEqual(holder.take(1), [0])
        self.pause()
        holder.send(next_offset=1)
        self.assertEqual((holder.close(), self.reader().offset), ([], 1))
        nothing = self.post("/next?wait=0")
        ack = "?ack=" + nothing.headers["Clog-Receipt"]
        self.assertEqual((nothing.status, self.post("/release" + ack).json), (204, {"offset": 1}))

        def hold(**more):
            answer = self.admin.HoldReader(clog_pb2.HoldRequest(reader_id=self.reader().id, token=7, **more))
            return answer.held, answer.paused
        until(lambda: hold(pauses=True) == (True, True), what="it is held")
        self.assertEqual(hold(), (False, True))  # how an older client is stopped
        hold(release=True)
        self.admin.SkipRecord(named(offset=1))
        holder = Subscription(self.client)
        until(lambda: self.admin.ListHolders(named()).holders, what="it is held")
        self.assertEqual(self.door.ask("PUT", READER + "/paused", "false").status, 200)
        self.assertEqual(holder.take(2), [2, 3])
        self.admin.SkipRecord(named(offset=3))
        self.assertEqual(code(holder.take, 1), StatusCode.ABORTED)
        self.assertEqual(self.post("/next?limit=9").body, b"c\n")

    def test_the_client(self):
        self.pause()
        self.assertRegex(self.shell(shlex.join([clog(), *self.target, "read", "--reader", "r"]) + " 2>&1"),
                         rb"\Aclog: the reader 'r' is paused.*\n\Z")
        follower = self.begin("read", "--reader", "r", "-f", stdout=subprocess.PIPE, stderr=subprocess.DEVNULL,
                              bufsize=0)
        self.addCleanup(follower.stdout.close)
        until(lambda: [row.pid for row in self.admin.ListHolders(named()).holders] == [follower.pid], what="it holds")
        self.clog("reader", "skip", "r", "0", "2")
        self.assertEqual(select.select([follower.stdout], [], [], 0)[0], [])
        self.pause(False)
        self.assertEqual([follower.stdout.readline() for _ in range(2)], [b"b\n", b"d\n"])


if __name__ == "__main__":
    main()
