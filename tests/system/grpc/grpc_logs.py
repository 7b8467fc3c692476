"""Many logs over gRPC, with its stock client, on three members."""

import queue

import grpc
from grpc import StatusCode

import search_path  # noqa: F401
from member import main
from served import ServedTest
from stubs import clog_pb2, log_pb2, request
from wait import until

END, TRIM, RETAIN, TRANSFER = 0, 1, 2, 5
RECORD = 1
SLOTS = 16384


def named(name, **more):
    return clog_pb2.LogRequest(log=name, **more)


def listed(client):
    """The names of all pages."""
    names, page = [], 0
    while True:
        answer = client.clog.ListLogs(clog_pb2.ListLogsRequest(page=page))
        names += [log.name for log in answer.logs]
        page = answer.next_page
        if page == 0:
            return sorted(names)


class Table:
    """The logs as a Watch reports them."""

    def __init__(self, client, **what):
        self.stream = client.clog.Watch(clog_pb2.WatchRequest(**what), timeout=60)
        self.slots = {}

    def reach(self, ends):
        """Reads until the logs have these next offsets, and gives the names reported on the way."""
        names = []
        while {log.name: log.next_offset for log in self.slots.values()} != ends:
            changes = next(self.stream).changes
            for slot in changes.vacated:
                del self.slots[slot]
            self.slots.update({log.id % SLOTS: log for log in changes.logs})
            names += [log.name for log in changes.logs]
        return names


class Logs(ServedTest):
    def refused(self, code, call, *arguments, **more):
        """Checks the code that a call fails with; gives its sentence and trailers."""
        with self.assertRaises(grpc.RpcError) as caught:
            call(*arguments, **more)
        error = caught.exception
        self.assertEqual(error.code(), code, error.details())
        return {"said": error.details(), **dict(error.trailing_metadata())}

    def create(self, *names):
        calls = [self.clients[0].clog.CreateLog.future(named(name)) for name in names]
        return [call.result().log.id for call in calls]

    def test_a_log_from_its_creation_to_its_successor(self):
        client = self.clients[1]
        first, = self.create("orders")
        self.refused(StatusCode.ALREADY_EXISTS, client.clog.CreateLog, named("orders"))
        again = client.clog.CreateLog(named("orders", exist_ok=True))
        self.assertEqual((again.existed, again.log.id), (True, first))
        self.assertEqual([client.produce(b"plain", log=name) for name in ("", "log")], [0, 1])
        self.assertEqual(client.produce(b"one", log="orders", expected_offset=0), 0)
        self.assertEqual(client.clog.Read(clog_pb2.ReadRequest(kind=RECORD, log="orders")).data, b"one")
        followed = self.clients[2].log.ConsumeStream(log_pb2.ConsumeRequest(log="orders"))
        self.assertEqual(next(followed).record.value, b"one")
        self.refused(StatusCode.OUT_OF_RANGE, client.log.Consume, log_pb2.ConsumeRequest(log="orders", offset=1))
        self.refused(StatusCode.FAILED_PRECONDITION, client.clog.RemoveLog, named("orders"))
        self.refused(StatusCode.INVALID_ARGUMENT, client.clog.RemoveLog, named("log"))
        client.clog.Command(clog_pb2.CommandRequest(kind=TRIM, offset=1, log="orders"))
        client.clog.RemoveLog(named("orders"))
        self.refused(StatusCode.NOT_FOUND, next, followed)
        self.refused(StatusCode.NOT_FOUND, client.clog.FindLog, named("orders"))
        second, = self.create("orders")
        self.refused(StatusCode.NOT_FOUND, client.produce, b"x", log="orders", log_id=first)
        self.refused(StatusCode.NOT_FOUND, client.produce, b"x", log_id=second)
        self.refused(StatusCode.NOT_FOUND, client.clog.RemoveLog, named("orders", log_id=first))
        self.assertEqual(client.produce(b"x", log="orders", log_id=second), 0)
        plain = client.clog.FindLog(named("log")).log
        self.assertEqual((plain.first_offset, plain.next_offset), (0, 2))
        for name in ("a/b", ".a", "x" * 256, "x" * 100000, "cluster", "orders\0x", "a\nb", "é"):
            self.refused(StatusCode.INVALID_ARGUMENT, client.clog.CreateLog, named(name))
            self.refused(StatusCode.INVALID_ARGUMENT, client.produce, b"x", log=name)
            self.refused(StatusCode.INVALID_ARGUMENT, next, Table(client, log=name).stream)

    def test_new_logs_work_everywhere_at_once_and_a_stream_keeps_its_order(self):
        names = [f"l{number}" for number in range(20)]
        for name in names:
            self.create(name)
            self.assertIn(name, listed(self.clients[2]))
            self.assertEqual(self.clients[1].produce(b"first", log=name), 0)
        order = [name for name in names for _ in range(2)] * 10
        answers = self.clients[2].produce_all(request(name.encode(), log=name) for name in [*order, "none", "l0"])
        for place, name in enumerate(order):
            self.assertEqual(next(answers).offset, 1 + order[:place].count(name))
        self.assertEqual(self.refused(StatusCode.NOT_FOUND, next, answers),
                         {"said": "the log 'none' does not exist", "clog-outcome": "refused", "clog-errno": "EIDRM",
                          "clog-refusal": "NO_SUCH_LOG"})
        for name in names:
            self.assertEqual(self.clients[1].clog.Command(clog_pb2.CommandRequest(kind=END, log=name)).value, 21)
            found = self.clients[1].log.Consume(log_pb2.ConsumeRequest(log=name, offset=20))
            self.assertEqual(found.record.value, name.encode())

    def test_a_watch_gets_the_table_once_and_then_only_changes(self):
        client = self.clients[0]
        ends = {f"{number:063}": 0 for number in range(600)}
        one, other = min(ends), max(ends)
        self.create(*ends)
        self.assertEqual(listed(client), sorted([*ends, "log"]))
        whole, single = Table(client, all_logs=True), Table(client, log=one)
        self.assertEqual(len(whole.reach(ends)), 600)
        self.assertEqual(single.reach({one: 0}), [one])
        self.assertFalse(next(Table(client).stream).HasField("changes"))
        client.produce(b"x", log=other)
        client.clog.RemoveLog(named(one))
        del ends[one]
        self.assertEqual(whole.reach({**ends, other: 1}), [other])
        self.assertEqual(single.reach({}), [])

    def test_rights_are_judged_on_the_log_that_is_named(self):
        self.create("orders", "secret", "spare")
        self.clients[0].produce(b"hidden", log="log")
        self.cert("client", self.folder("ca"), "shop", "--out", self.folder("shop"))
        base = b"p, cert:app, log, admin\np, cert:shop, spare, produce\np, cert:shop, spare, consume\n"
        self.set("acl", base + b"p, cert:shop, orders, produce\np, cert:shop, orders, consume\n"
                 b"p, cert:shop, own, admin\n")
        shop = self.client(1, "shop")
        until(lambda: listed(shop) == ["orders", "spare"])
        self.assertEqual(len(shop.servers()), 3)
        self.assertTrue(shop.clog.OpenSession(clog_pb2.OpenSessionRequest(key=7)).session)
        self.assertEqual(next(Table(shop).stream).next_offset, 0)
        self.assertFalse(next(Table(shop, log="secret").stream).changes.logs)
        denied = StatusCode.PERMISSION_DENIED
        for name in ("", "secret", "absent"):
            for calls, message in (((shop.log.Produce, shop.log.ProduceTo), request(b"x", log=name)),
                                   ((shop.log.Consume,), log_pb2.ConsumeRequest(log=name)),
                                   ((shop.clog.Read, shop.clog.ReadFrom), clog_pb2.ReadRequest(log=name)),
                                   ((shop.clog.Command, shop.clog.CommandOn), clog_pb2.CommandRequest(log=name)),
                                   ((shop.clog.CreateLog, shop.clog.RemoveLog, shop.clog.FindLog), named(name))):
                for call in calls:
                    self.refused(denied, call, message)
        shop.clog.CreateLog(named("own"))
        for kind, name in ((TRIM, "orders"), (RETAIN, "orders"), (END, "own"), (TRANSFER, "own")):
            self.refused(denied, shop.clog.Command, clog_pb2.CommandRequest(kind=kind, log=name))
        self.refused(denied, shop.clog.GetSettings, clog_pb2.GetSettingsRequest())
        shop.clog.RemoveLog(named("own"))
        answers = shop.produce_all(request(b"x", log=name) for name in ("orders", "secret"))
        self.assertEqual(next(answers).offset, 0)
        self.assertEqual(self.refused(denied, next, answers)["said"],
                         "the certificate 'shop' lacks the right 'produce' on the log 'secret'")
        # Streams end with the right on their own log, though one on another log is left.
        requests = queue.Queue()
        self.addCleanup(requests.put, None)
        requests.put(request(b"y", log="orders"))
        streams = [shop.produce_all(iter(requests.get, None)),
                   shop.log.ConsumeStream(log_pb2.ConsumeRequest(log="orders", offset=1))]
        for stream in streams:
            next(stream)
        table = Table(shop, all_logs=True)
        table.reach({"orders": 2, "spare": 0})
        self.set("acl", base + b"p, cert:shop, secret, observe\n")
        self.assertEqual(table.reach({"secret": 0, "spare": 0}), ["secret"])
        for stream in streams:
            self.refused(denied, next, stream)


if __name__ == "__main__":
    main()
