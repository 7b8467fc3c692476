"""`release TIME`, `waiting` and `wake` by gRPC, HTTP, libclog and clog, and the figures of a reader whose jobs wait."""

import concurrent.futures
import ctypes
import errno
import json
import queue
import re
import time

import grpc
from grpc import StatusCode

import search_path  # noqa: F401
from clog_client import ADDRESS, ClientTest
from clog_logs import U64, LogsTest, Options, Record
from cluster import ClusterTest
from grpc_readers import code, named
from grpc_work import Worker, library, which
from http_client import Door
from jobs_network import CLEAN_REASON, HOUR_NS, ODD_REASON, READER, JobsTest
from member import main, read
from stubs import clog_pb2, clog_pb2_grpc, log_pb2
from wait import until

JSON = "application/json"
PAGE = 4096
WAKE_ALL = U64(2**64 - 1)


class Row(ctypes.Structure):
    _fields_ = [("offset", U64), ("attempts", ctypes.c_uint32), ("next_ns", U64), ("reason", ctypes.c_char_p),
                ("why", ctypes.c_char_p)]


def list_by_library(call, log, most=None):
    """Gives the result of clog_reader_waiting or clog_reader_failing, and the rows. It stops after `most`."""
    rows = []

    @ctypes.CFUNCTYPE(ctypes.c_int, ctypes.POINTER(Row), ctypes.c_void_p)
    def each(row, _):
        rows.append((row[0].offset, row[0].attempts, row[0].why.decode(), row[0].reason.decode()))
        return 7 if len(rows) == most else 0
    return call(log, b"r", each, None), rows


class WaitingTest(JobsTest):
    def schedule(self, count, due=b"1h"):
        record = {"value": b"later\n", "attributes": {"headers": [{"name": b"clog.due", "value": due}]}}
        self.client.log.ProduceAttributed(log_pb2.ProduceRequest(records=[record] * count))

    def open_log(self, lib):
        log = ctypes.c_void_p()
        self.assertEqual(lib.clog_open(ctypes.byref(log), ctypes.byref(Options(ADDRESS.encode())), None), 0)
        self.addCleanup(lib.clog_close, log)
        return log

    def listed(self, verb):
        return list(map(json.loads, self.clog("reader", verb, "r", "--json").splitlines()))


class Interfaces(WaitingTest):
    def test_by_grpc_and_clog(self):
        self.schedule(1)
        worker = Worker(self.client, take=4)
        a, b, c, d = sorted((worker.next() for _ in range(4)), key=which)
        before_ns = time.time_ns()
        self.assertEqual([worker.event(unseen=a.receipt, pause_ns=HOUR_NS, reason=ODD_REASON, confirm=True),
                          worker.event(failed=b.receipt, pause_ns=HOUR_NS, confirm=True)], ["HANDED_BACK"] * 2)
        worker.send(unseen=c.receipt, pause_ns=HOUR_NS)  # unconfirmed, and so unanswered
        self.assertEqual(worker.event(ok=d.receipt), "ACKNOWLEDGED")
        until(lambda: (self.reader().waiting, self.reader().failing) == (4, 1), what="all are counted")
        rows = self.admin.ListWaiting(named()).failing
        self.assertEqual([(row.offset, row.attempts, row.Cause.Name(row.cause), row.reason) for row in rows],
                         [(0, 0, "RELEASE", CLEAN_REASON), (1, 1, "RETRY", ""), (2, 0, "RELEASE", ""),
                          (4, 0, "DUE", "")])
        for due_ns in rows[0].next_ns, rows[0].since_ns + rows[0].pause_ns:
            self.assertTrue(before_ns + HOUR_NS * 0.99 < due_ns < time.time_ns() + HOUR_NS * 1.01, due_ns)
        self.assertEqual([row.offset for row in self.admin.ListWaiting(named(offset=2)).failing], [2, 4])
        self.assertEqual([row[0] for row in self.failing()], [1])
        for stray in ({"reason": "without a pause"}, {"pause_ns": 1, "final": True}):
            self.assertEqual(code(Worker(self.client, unseen=a.receipt, **stray).next), StatusCode.INVALID_ARGUMENT)
        self.assertEqual(code(self.admin.WakeRecords, named(offset=2**64 - 1)), StatusCode.INVALID_ARGUMENT)

        self.assertRegex(self.clog("reader", "waiting", "r").decode(),
                         r'^offset=0 attempts=0 next=\d{4}-\S+Z why=release reason="say \\"no\\"\\\\ \[2J<b>é"\n'
                         r'offset=1 attempts=1 \S+ why=retry reason=""\n.*\n'
                         r'offset=4 attempts=0 \S+ why=due reason=""\n$')
        self.assertEqual(self.listed("waiting"), self.door.get(READER + "/waiting").json["waiting"])
        for words, sentence in (("", "wake [LOG/]NAME OFFSET... | all"), ("all 1", "usage: clog reader wake"),
                                ("1 all", "invalid offset 'all'"), (str(2**64 - 1), "invalid offset")):
            self.fails("reader wake r " + words, sentence, 2)
        self.assertEqual(self.clog("reader", "wake", "r", "all"), b"woke 1 failed record\n")
        self.assertEqual(which(worker.next(take=1)), (b"b\n", 2))
        self.assertEqual((self.clog("reader", "wake", "r", "0", "3", quiet=False), self.complaint),
                         (b"woke 1 record\n", "clog: nothing to wake at offset 3: that job is not scheduled for later "
                                              "or awaiting a retry\n"))
        self.assertEqual(which(worker.next(take=1)), (b"a\n", 1))
        self.fails("reader wake r 2 5 4", "offset 5:")
        self.assertIn("jobs listed before this one were woken", self.complaint)
        self.assertIn("the log has no record at that offset yet", self.complaint)
        self.assertEqual([which(worker.next(take=1)), worker.event(take=1, at_once=True)], [(b"c\n", 1), "EMPTY"])
        self.assertEqual(json.loads(self.clog("reader", "wake", "r", "4", "--json")), {"woken": 1})
        for fields in ("all=1 woken=1", "offset=0 woken=1", "offset=3 woken=0"):
            self.assertRegex(self.member.told(), "event=admin_done .*command=wake key=r log=log " + fields)

    def test_by_http(self):
        def say(word, job, **body):
            return self.post(f"/{word}?receipt={job.headers['Clog-Receipt']}", json.dumps(body)).status

        def take():
            headers = self.post("/take?wait=0").headers
            return headers["Clog-Offset"], headers["Clog-Attempt"]
        a, b, c, _ = (self.post("/take") for _ in range(4))
        for body in ({}, {"reason": "x"}, {"pause_ms": 0, "reason": "x"}, {"pause_ms": -1}, {"pause_ms": "soon"},
                     {"pause_ms": 2**63 - 1}, {"pause_ms": 1, "final": True}):
            self.assertEqual(say("release", a, **body), 400, body)
        self.assertEqual([say("release", a, pause_ms=3600000, reason=ODD_REASON), say("release", a, pause_ms=1),
                          say("retry", b, pause_ms=3600000), say("release", c, pause_ms=0)], [204, 409, 204, 204])
        self.assertEqual([take(), take()], [("2", "1"), (None, None)])
        first = self.door.get(READER + "/waiting?limit=1").json
        self.assertGreater(first["waiting"][0].pop("next"), time.strftime("%FT%TZ", time.gmtime(time.time() + 1800)))
        self.assertEqual(first, {"waiting": [{"offset": 0, "attempts": 0, "why": "release", "reason": CLEAN_REASON}],
                                 "next_offset": 1})
        self.assertEqual(list(self.door.get(READER + "/waiting?from=1&limit=1").json), ["waiting"])
        self.assertEqual(self.door.get(READER + "/failing?from=2").json, {"failing": []})
        for query in ("limit=0", "from=x", "after=1"):
            self.assertEqual(self.door.get(f"{READER}/waiting?{query}").status, 400, query)
        for body in ("", "4", "-1", "every", "0 1", str(2**64 - 1)):
            self.assertEqual(self.post("/wake", body).status, 400, body)
        self.assertEqual([self.post("/wake", '"all"').json, take(), take()], [{"woken": 1}, ("1", "2"), (None, None)])
        woken = self.post("/wake", "0")
        self.assertEqual([woken.status, woken.json, take(), self.post("/wake", "0").json],
                         [200, {"woken": 1}, ("0", "1"), {"woken": 0}])

    def test_by_the_library(self):
        lib, ref, record, attempt, woken = library(), ctypes.byref, Record(), ctypes.c_uint32(), U64()
        log, worker = self.open_log(lib), ctypes.c_void_p()
        self.assertEqual(lib.clog_worker_open(ref(worker), ref(Options(ADDRESS.encode())), None, b"r", None), 0)
        self.addCleanup(lib.clog_worker_close, worker)

        def take():
            return -lib.clog_worker_take(worker, 30000, ref(record), ref(attempt)) or (record.numbers[0], attempt.value)

        def wake(offset):
            return -lib.clog_reader_wake(log, b"r", offset, ref(woken)), woken.value
        self.assertEqual([take(), lib.clog_worker_release_for(worker, U64(0), b"at once"),
                          take(), lib.clog_worker_release_for(worker, U64(HOUR_NS), ODD_REASON.encode()),
                          take(), lib.clog_worker_retry(worker, U64(HOUR_NS), b"503")],
                         [(0, 1), 0, (0, 1), 0, (1, 1), 0])
        self.assertEqual(list_by_library(lib.clog_reader_waiting, log),
                         (0, [(0, 0, "release", CLEAN_REASON), (1, 1, "retry", "503")]))
        self.assertEqual([lib.clog_reader_skip(log, b"r", U64(offset)) for offset in (2, 3)], [0, 0])
        self.assertEqual([wake(WAKE_ALL), take(), lib.clog_worker_ok(worker), wake(U64(4)),
                          lib.clog_reader_wake(log, b"r", U64(0), None), take()],
                         [(0, 1), (1, 2), 0, (errno.EINVAL, 0), 0, (0, 1)])
        self.assertEqual(-lib.clog_reader_wake(log, b"none", U64(0), None), errno.ENOENT)


class Pages(WaitingTest):
    def fail_most(self, count):
        """Nine of ten records fail, so the reader does not brake. Returns their offsets."""
        self.admin.SetDelivery(named(delivery={"in_flight": 200}))
        self.append(*[b"job\n"] * (count - 4))
        worker = Worker(self.client, take=200)
        self.addCleanup(worker.stream.cancel)
        jobs = (answer for answer in worker.stream if answer.HasField("record"))
        for receipt in (next(jobs).receipt for _ in range(count)):
            word = {"failed": receipt, "pause_ns": HOUR_NS} if receipt.offset % 10 else {"ok": receipt}
            worker.send(**word, take=1)
        return [offset for offset in range(count) if offset % 10]

    def by_http(self, name):
        pages = [self.door.get(f"{READER}/{name}").json]
        while "next_offset" in pages[-1]:
            pages.append(self.door.get(f"{READER}/{name}?from={pages[-1]['next_offset']}").json)
        self.assertEqual({len(page[name]) for page in pages[:-1]}, {PAGE})
        return [row["offset"] for page in pages for row in page[name]]

    def test_both_lists_go_on_after_a_full_page(self):
        self.clog("cluster", "raise")
        count = 4600
        failed = self.fail_most(count)
        scheduled = list(range(count, count + 2 * PAGE - len(failed)))  # the last page is empty
        self.schedule(len(scheduled))
        until(lambda: self.reader().waiting == 2 * PAGE, what="all are counted")
        for name, offsets in ("failing", failed), ("waiting", failed + scheduled):
            self.assertEqual([row["offset"] for row in self.listed(name)], offsets)
            self.assertEqual(self.by_http(name), offsets)
        lib = library()
        log = self.open_log(lib)
        for call, most, result, offsets in ((lib.clog_reader_failing, None, 0, failed),
                                            (lib.clog_reader_waiting, None, 0, failed + scheduled),
                                            (lib.clog_reader_waiting, PAGE, 7, failed[:PAGE])):
            status, rows = list_by_library(call, log, most)
            self.assertEqual((status, [row[0] for row in rows]), (result, offsets))


class Follower(ClientTest, ClusterTest):
    level = 1
    certificates = False

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.{number}:8400", "--http", f"{self.net}.{number}:7480")

    def test_the_first_use_needs_every_member(self):
        leader, own, other = sorted(self.members, key=lambda one, leader=self.leading(): one is not leader)
        self.target, door = ("--server", f"{self.net}.{own.name[1:]}:8400"), Door(f"{self.net}.{own.name[1:]}:7480")

        def hand_back(word):
            receipt = door.ask("POST", READER + "/take").headers["Clog-Receipt"]
            return door.post(f"{READER}/{word}?receipt={receipt}", '{"pause_ms":3600000,"reason":"later"}', JSON)
        self.clog("append", "--lines", feed=b"a\nb\n")
        self.clog("reader", "create", "r")
        self.clog("reader", "delivery", "r", "retry=1h", "in_flight=2")
        other.kill()
        until(lambda: all(read(one.path("cluster", other.name, "state")) == b"unreachable\n" for one in (leader, own)),
              what="both miss it")
        self.assertEqual(hand_back("retry").status, 204)
        self.assertEqual([row["why"] for row in door.get(READER + "/waiting").json["waiting"]], ["retry"])
        self.clog("reader", "wake", "r", "all", status=1)
        self.assertIn(f"'{other.name}' is unreachable; start or remove it (all members must be online the first time "
                      "you use the commands 'wake'", self.complaint)
        refusal = hand_back("release")
        self.assertEqual((refusal.status, refusal.json["error"]["message"][:23]), (409, "cannot postpone the job"))
        self.assertEqual(door.get("/v1/level").json, 4)

        other.launch()
        until(lambda: door.post(READER + "/wake", "1", JSON).status == 200, what="all members can raise the level")
        self.assertEqual(hand_back("release").status, 204)
        self.assertEqual([(row["why"], row["reason"]) for row in door.get(READER + "/waiting").json["waiting"]],
                         [("retry", "later"), ("release", "later")])
        until(lambda: door.get(READER).json["waiting"] == 2, what="the follower counts it")


class OlderServer(LogsTest, clog_pb2_grpc.ClogServicer):
    """As 0.4.0, it lists all failing records whatever the offset, and lacks the newer calls."""

    def setUp(self):
        super().setUp()
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(4))
        clog_pb2_grpc.add_ClogServicer_to_server(self, server)
        server.add_insecure_port(ADDRESS)
        server.start()
        self.addCleanup(lambda: server.stop(0).wait())

    def Watch(self, request, context):
        ended = queue.Queue()
        context.add_callback(lambda: ended.put(None))
        yield clog_pb2.State()
        ended.get(timeout=60)

    def ListReaders(self, request, context):
        return clog_pb2.CommandResponse(readers=[{"id": 1, "name": "r", "failing": PAGE, "activity": {}}])

    def ListFailing(self, request, context):
        return clog_pb2.CommandResponse(failing=[{"offset": 2 * i, "attempts": 1} for i in range(PAGE)])

    def ListWaiting(self, request, context):
        context.abort(StatusCode.UNIMPLEMENTED, "there is no such method")

    WakeRecords = ListWaiting

    def test_a_full_list_ends_and_the_rest_is_refused(self):
        self.assertEqual(re.findall(rb"^offset=(\d+)", self.clog("reader", "failing", "r"), re.M),
                         [b"%d" % (2 * i) for i in range(PAGE)])
        self.assertEqual(json.loads(self.clog("reader", "list", "--json"))["waiting"], PAGE)
        for words in ("reader waiting r", "reader wake r 0", "reader wake r all"):
            self.fails(words, "does not support the commands 'wake' and 'waiting'; upgrade it")


if __name__ == "__main__":
    main()
