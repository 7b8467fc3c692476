"""Named readers and times, and the pace of a Watch, over gRPC, on three members."""

import os
import queue
import subprocess
import sys

import grpc
from grpc import StatusCode

import search_path
from cluster import clog
from member import main
from served import ServedTest
from stubs import clog_pb2, log_pb2

TRIM = 1
POSITION, LOCATE, SEEK = 4, 5, 6
FREEZES = """
import os, queue, signal, sys
from stubs import Client, log_pb2
client, requests = Client(*sys.argv[1:]), queue.Queue()
requests.put(log_pb2.ConsumeReaderRequest(reader="r"))
for response in client.log.ConsumeReader(iter(requests.get, None)):
    os.kill(os.getpid(), signal.SIGSTOP)
"""


def named(name="r", **more):
    return clog_pb2.ReaderRequest(reader=name, **more)


def code(call, *arguments):
    try:
        call(*arguments)
    except grpc.RpcError as error:
        return error.code()
    return StatusCode.OK


class Subscription:
    def __init__(self, client, reader="r", **more):
        self.requests = queue.Queue()
        self.send(reader=reader, **more)
        self.stream = client.log.ConsumeReader(iter(self.requests.get, None), timeout=60)

    def send(self, **fields):
        self.requests.put(log_pb2.ConsumeReaderRequest(**fields))

    def take(self, count):
        return [next(self.stream).record.offset for _ in range(count)]

    def close(self):
        """Gives what was still on its way."""
        self.requests.put(None)
        return list(self.stream)


class ReadersTest(ServedTest):
    def setUp(self):
        super().setUp()
        self.admin = self.clients[0].clog
        for number in range(6):
            self.clients[0].produce(b"%d\n" % number)


class Readers(ReadersTest):
    def test_calls_take_turns_within_their_windows(self):
        self.admin.CreateReader(named())
        first = Subscription(self.clients[1], window=2)
        self.assertEqual(first.take(2), [0, 1])
        second = Subscription(self.clients[2])
        first.send(next_offset=1)
        self.assertEqual((first.take(1), first.close()), ([2], []))
        self.assertEqual(self.admin.ListReaders(named()).readers[0].offset, 1)
        self.assertEqual(second.take(5), [1, 2, 3, 4, 5])
        self.admin.MoveReader(named(offset=0))
        self.assertEqual(code(second.take, 1), StatusCode.ABORTED)
        self.admin.Command(clog_pb2.CommandRequest(kind=TRIM, offset=4))
        third = Subscription(self.clients[0], window=1)
        self.assertEqual(third.take(1), [4])
        third.send(next_offset=6)
        self.assertEqual(code(third.take, 1), StatusCode.INVALID_ARGUMENT)
        frozen = self.spawn([sys.executable, "-Bc", FREEZES, self.served(2), self.folder("app")],
                            cwd=search_path.LIB,
                            env={**os.environ, "TMPDIR": self.authority.name})
        self.assertTrue(os.WIFSTOPPED(os.waitpid(frozen.pid, os.WUNTRACED)[1]))
        last = Subscription(self.clients[2])
        self.assertEqual(last.take(2), [4, 5])
        frozen.kill()
        self.admin.RemoveReader(named())
        self.assertEqual(code(last.take, 1), StatusCode.NOT_FOUND)
        self.assertEqual(code(Subscription(self.clients[0]).take, 1), StatusCode.NOT_FOUND)

    def test_times_and_positions(self):
        client = self.clients[1]
        time_ns = client.log.Consume(log_pb2.ConsumeRequest(offset=3)).record.time_ns
        stream = client.log.ConsumeStream(log_pb2.ConsumeRequest(since="@%d.%09d" % divmod(time_ns, 10**9)))
        self.assertEqual([next(stream).record.value for _ in range(3)], [b"3\n", b"4\n", b"5\n"])
        for fields in ({"kind": POSITION, "offset": 3}, {"kind": LOCATE, "position": 7},
                       {"kind": SEEK, "time_ns": time_ns}):
            found = client.clog.ReadFrom(clog_pb2.ReadRequest(**fields))
            self.assertEqual((found.offset, found.position), (3, 6))
        for fields in ({"since": "soon"}, {"since": "1h", "offset": 1}):
            self.assertEqual(code(client.log.Consume, log_pb2.ConsumeRequest(**fields)), StatusCode.INVALID_ARGUMENT)

    def test_a_quiet_watcher_skips_appends_but_learns_the_end(self):
        client = self.clients[0]
        watch = client.clog.Watch(clog_pb2.WatchRequest(pace="QUIET"), timeout=60)
        next(watch)
        for _ in range(100):
            client.produce(b"x")
        self.assertLess(next(count for count, state in enumerate(watch) if state.next_offset == 106), 60)

    def test_a_hold_outlives_its_server(self):
        self.admin.CreateReader(named())
        gate = self.folder("gate")
        os.mkfifo(gate)
        command = [clog(), "--server", ",".join(map(self.served, (1, 2, 3))), "--tls", self.folder("app")]
        with self.spawn([*command, "read", "--reader=r", "--exec", f"cat; [ $CLOG_OFFSET != 2 ] || cat {gate}"],
                        stdout=subprocess.PIPE) as holder:
            with open(gate, "wb"):
                self.leading().kill()
                self.run_program([*command, "append"], b"late")
            # Under a new grant record 2 would come again.
            self.assertEqual((holder.stdout.read(), holder.wait(30)), (b"0\n1\n2\n3\n4\n5\n", 0))
        self.assertEqual(self.run_program([*command, "read", "--reader=r"]), b"late")


class FirstLevel(ReadersTest):
    level = 1  # only admin may create the reader that raises it

    def test_rights(self):
        self.cert("client", self.folder("ca"), "shop", "--out", self.folder("shop"))
        self.set("acl", b"p, cert:app, *, admin\np, cert:app, *, consume\np, cert:shop, log, consume\n")
        client, denied = self.client(1, "shop"), StatusCode.PERMISSION_DENIED
        shop = client.clog
        self.assertEqual(code(shop.CreateReader, named()), denied)
        self.admin.CreateLog(clog_pb2.LogRequest(log="secret"))
        hidden = self.admin.CreateReader(named(log="secret")).value
        for call in (shop.CreateReader, shop.MoveReader, shop.ListReaders, shop.RemoveReader, shop.CreateReader):
            self.assertEqual([code(call, named()), code(call, named(log="secret"))], [StatusCode.OK, denied])
        self.assertEqual(code(shop.KeepReader, named(keep=True)), denied)
        self.assertEqual([code(shop.SetFlag, named(flag="keep")), code(shop.SetFlag, named("", flag="whole_parts")),
                          code(self.admin.SetFlag, named("", flag="keep"))],
                         [denied, denied, StatusCode.INVALID_ARGUMENT])
        for on in (True, False):
            log = self.admin.SetFlag(named("", flag="whole_parts", on=on)).log
            reader = self.admin.SetFlag(named(flag="keep", on=on)).readers[0]
            self.assertEqual([log.whole_parts, log.flags, reader.keep, reader.flags], [on] * 4)
        self.clients[2].clog.KeepReader(named(keep=True))
        self.assertEqual([code(shop.MoveReader, named()), code(shop.RemoveReader, named()),
                          code(shop.SetWholeParts, clog_pb2.LogRequest()),
                          code(shop.HoldReader, clog_pb2.HoldRequest(log="secret", reader_id=hidden, token=1)),
                          code(Subscription(client, log="secret").take, 1)], [denied] * 5)
        self.assertEqual([code(shop.HoldReader, clog_pb2.HoldRequest(reader_id=hidden, token=1)),
                          code(shop.RemoveReader, named(reader_id=hidden))], [StatusCode.NOT_FOUND] * 2)
        self.assertEqual(code(shop.CreateReader, named("x" * 300)), StatusCode.INVALID_ARGUMENT)
        self.assertEqual(Subscription(client).take(1), [0])


if __name__ == "__main__":
    main()
