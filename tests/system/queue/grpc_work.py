"""Work queues over gRPC, by a stock client and by libclog, on three members."""

import concurrent.futures
import ctypes
import errno
import json
import os
import queue
import signal
import subprocess
import unittest

import grpc
from grpc import StatusCode

import search_path  # noqa: F401
from clog_logs import Record
from cluster import clog
from effort import thorough
from grpc_readers import Subscription, code, named
from member import main
from served import ServedTest
from stubs import clog_pb2, clog_pb2_grpc, log_pb2, log_pb2_grpc
from wait import until

Event = log_pb2.WorkResponse.Event


class Worker:
    def __init__(self, client, reader="r", **more):
        self.requests = queue.Queue()
        self.send(reader=reader, **more)
        self.stream = client.log.Work(iter(self.requests.get, None), timeout=60)

    def send(self, **fields):
        self.requests.put(log_pb2.WorkRequest(**fields))

    def next(self, **fields):
        if fields:
            self.send(**fields)
        return next(self.stream)

    def event(self, **fields):
        return Event.Name(self.next(**fields).event)

    def close(self):
        self.requests.put(None)
        return [Event.Name(response.event) for response in self.stream]


class Options(ctypes.Structure):
    _fields_ = [("servers", ctypes.c_char_p), ("tls_folder", ctypes.c_char_p), ("token_file", ctypes.c_char_p),
                ("deadline_ms", ctypes.c_uint32)]


class Holder(ctypes.Structure):
    _fields_ = [("offset", ctypes.c_uint64), ("attempt", ctypes.c_uint32), ("pid", ctypes.c_uint32),
                ("since_ns", ctypes.c_uint64), ("worker", ctypes.c_char_p), ("member", ctypes.c_char_p)]


def refusal(call, *arguments):
    try:
        call(*arguments)
    except grpc.RpcError as error:
        return error.code(), error.details()
    return StatusCode.OK, ""


def library():
    path = os.path.join(os.path.dirname(clog()), "../client/lib/libclog.so.0.1.0")
    if b"san_" in subprocess.check_output(["nm", "-D", path]):
        raise unittest.SkipTest("Python cannot load a library with a sanitizer")
    return ctypes.CDLL(path)


def which(job):
    return job.record.value, job.receipt.attempt


class WorkTest(ServedTest):
    def setUp(self):
        super().setUp()
        self.admin = self.clients[0].clog
        self.clients[0].log.Produce(log_pb2.ProduceRequest(values=[b"%d" % number for number in range(6)]))
        self.admin.CreateReader(named())
        self.admin.CreateLog(clog_pb2.LogRequest(log="failed"))
        self.command = [clog(), "--server", ",".join(map(self.served, (1, 2, 3))), "--tls", self.folder("app")]

    def deliver(self, **delivery):
        self.admin.SetDelivery(named(delivery=delivery))

    def reader(self):
        return self.admin.ListReaders(named()).readers[0]

    def share(self):
        """Acknowledges the records 1, 3 and 4."""
        self.deliver(in_flight=8)
        worker = Worker(self.clients[1], take=6, pid=77)
        jobs = sorted((worker.next() for _ in range(6)), key=which)
        self.assertEqual(list(map(which, jobs)), [(b"%d" % number, 1) for number in range(6)])
        self.assertEqual([(row.offset, row.attempt, row.worker, row.pid, row.whole)
                          for row in self.clients[2].clog.ListHolders(named()).holders],
                         [(number, 1, "cert:app", 77, False) for number in range(6)])
        self.assertEqual(worker.event(take=1, at_once=True), "EMPTY")
        other = Worker(self.clients[2], ok=jobs[1].receipt)  # a receipt is valid in any call
        self.assertEqual(other.close(), ["RESUMED", "ACKNOWLEDGED"])
        self.assertEqual(worker.event(), "LOST")
        for number in 0, 2, 5:
            worker.send(unseen=jobs[number].receipt)
        for number in 3, 4:
            worker.send(ok=jobs[number].receipt)
        self.assertEqual(worker.close(), ["ACKNOWLEDGED"] * 2)
        self.assertEqual((self.reader().offset, self.reader().handled), (0, 3))


class Work(WorkTest):
    def test_the_leader_counts_the_workers_of_a_group(self):
        def counts():
            request = clog_pb2.TopicRequest(kind="LIST_GROUPS")
            groups = [json.loads(client.clog.Topics(request).json)["groups"][0] for client in self.clients]
            self.assertEqual({(one["kafka"], one["state"], one["member_count"]) for one in groups},
                             {(False, "empty", 0)})
            return [one["workers"] for one in groups if "workers" in one]

        self.deliver(in_flight=8)
        until(lambda: counts() == [0], what="only the leader knows that there is no worker")
        workers = [Worker(client, take=1) for client in self.clients[:2]]
        jobs = [worker.next() for worker in workers]
        until(lambda: counts() == [2], what="it counts both")
        for worker, job in zip(workers, jobs):
            worker.send(ok=job.receipt)
            self.assertEqual(worker.close(), ["ACKNOWLEDGED"])
        until(lambda: counts() == [0], what="they are gone")

    def test_a_stock_client(self):
        self.share()
        holder = Subscription(self.clients[2], window=3)
        self.assertEqual(holder.take(3), [0, 2, 5])
        until(lambda: [(row.whole, row.worker) for row in self.admin.ListHolders(named()).holders]
              == [(True, "cert:app")], what="the leader names the holder")
        holder.close()
        self.assertEqual(self.run_program([*self.command, "read", "--reader=r"], quiet=False), b"025")

        self.admin.MoveReader(named(offset=4))
        self.deliver(attempts=3, dead_letter="failed", timeout_ns=300 * 10**6)
        self.assertEqual(self.reader().delivery.dead_letter, "failed")
        worker = Worker(self.clients[1], take=1)
        first = worker.next()
        second = worker.next(failed=first.receipt, take=1)
        self.assertEqual((which(first), which(second), worker.event()), ((b"4", 1), (b"4", 2), "LOST"))
        self.assertEqual(worker.event(working=second.receipt), "LOST")
        self.assertEqual((which(worker.next(take=1)), worker.close()), ((b"4", 3), []))
        worker = Worker(self.clients[0], take=1)
        self.assertEqual(which(worker.next()), (b"5", 1))
        self.assertEqual(self.clients[0].log.Consume(log_pb2.ConsumeRequest(log="failed")).record.value, b"4")
        worker.close()

        stuck = Subscription(self.clients[1])
        self.assertEqual(stuck.take(1), [5])
        next_one = Subscription(self.clients[2])
        self.assertEqual(next_one.take(1), [5])  # after the timeout
        next_one.close()
        stuck.stream.cancel()

        self.assertEqual([code(Worker(self.clients[0], **fields).next)
                          for fields in ({"ok": {"token": 1}}, {"take": 2, "token": 1}, {"reader": "none"})],
                         [StatusCode.INVALID_ARGUMENT] * 2 + [StatusCode.NOT_FOUND])
        worker = Worker(self.clients[1], take=2)
        worker.next()
        self.admin.RemoveReader(named())
        self.assertEqual(code(list, worker.stream), StatusCode.NOT_FOUND)

    def test_the_library_keeps_its_record_when_members_fail(self):
        lib, ref, record, attempt = library(), ctypes.byref, Record(), ctypes.c_uint32()
        options = ref(Options(self.command[2].encode(), self.folder("app").encode(), None, 30000))
        log, one, two, holders = ctypes.c_void_p(), ctypes.c_void_p(), ctypes.c_void_p(), []
        self.assertEqual(lib.clog_open(ref(log), options, None), 0)
        self.addCleanup(lib.clog_close, log)
        for worker in one, two:
            self.assertEqual(lib.clog_worker_open(ref(worker), options, None, b"r", None), 0)
            self.addCleanup(lib.clog_worker_close, worker)

        def take(worker, timeout_ms=30000):
            return (-lib.clog_worker_take(worker, timeout_ms, ref(record), ref(attempt))
                    or (ctypes.string_at(record.data, record.size), attempt.value))

        @ctypes.CFUNCTYPE(ctypes.c_int, ctypes.POINTER(Holder), ctypes.c_void_p)
        def each(row, _):
            holders.append((row[0].offset, row[0].attempt, row[0].pid, row[0].worker, row[0].member))
            return 0
        self.assertEqual([-lib.clog_worker_ok(one), take(one), take(one), take(two, 0), take(two, 50)],
                         [errno.EINVAL, (b"0", 1), errno.EBUSY, errno.EAGAIN, errno.EAGAIN])
        self.assertEqual((lib.clog_reader_holders(log, b"r", each, None), holders),
                         (0, [(0, 1, os.getpid(), b"cert:app", b"n1")]))
        self.members[0].kill()
        self.assertEqual([lib.clog_worker_release(one), take(one), lib.clog_worker_working(one),
                          lib.clog_worker_ok(one), take(two)], [0, (b"0", 1), 0, 0, (b"1", 1)])
        if thorough():
            self.members[0].launch()
            self.wait_for_voters(3)
            hung = self.leading().process
            hung.send_signal(signal.SIGSTOP)
            self.addCleanup(hung.send_signal, signal.SIGCONT)
            self.assertEqual([take(one, 8000), lib.clog_worker_working(two)], [errno.EAGAIN, 0])
        lib.clog_worker_hand_back(two)
        self.assertEqual(take(one), (b"1", 2))
        self.assertEqual(lib.clog_reader_move(log, b"r", ctypes.c_uint64(5)), 0)
        until(lambda: lib.clog_worker_working(one) == -errno.ECANCELED, what="the worker learns of the move")
        self.assertEqual((take(one), lib.clog_reader_remove(log, b"r"), take(two)), ((b"5", 1), 0, errno.EIDRM))


class Scripted(unittest.TestCase, clog_pb2_grpc.ClogServicer, log_pb2_grpc.LogServicer):
    """libclog at a server that has one reader, and whose Work calls follow the test's scripts in turn."""

    def Watch(self, request, context):
        ended = queue.Queue()
        context.add_callback(lambda: ended.put(None))
        yield clog_pb2.State()
        ended.get(timeout=60)

    def ListReaders(self, request, context):
        return clog_pb2.CommandResponse(readers=[{"id": 1, "name": "r"}])

    def Work(self, requests, context):
        if not self.scripts:
            context.abort(StatusCode.UNIMPLEMENTED, "there is no such method")
        for answer, request in zip(self.scripts.pop(0), requests):
            action = request.WhichOneof("action")
            self.heard.append((action or "take") + (" later" if action == "unseen" and request.pause_ns else ""))
            if answer is None:
                context.abort(StatusCode.UNAVAILABLE, "the member is stopping")
            receipt = getattr(request, action) if action else {"token": request.token, "attempt": 1}
            yield log_pb2.WorkResponse(**{"receipt": receipt, **answer})
        for _ in requests:  # as a real server: if the call ended with the last answer, the outcome would be unknown
            pass

    def outcome(self, *scripts, word=("ok",)):
        """Takes a record and says the word; gives the first error, its sentence, and what the server heard."""
        self.scripts, self.heard = list(scripts), []
        lib, worker = library(), ctypes.c_void_p()
        lib.clog_worker_sentence.restype = ctypes.c_char_p
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(4))
        clog_pb2_grpc.add_ClogServicer_to_server(self, server)
        log_pb2_grpc.add_LogServicer_to_server(self, server)
        options = Options(b"127.0.0.1:%d" % server.add_insecure_port("127.0.0.1:0"))
        server.start()
        self.addCleanup(server.stop, 0)
        self.assertEqual(lib.clog_worker_open(ctypes.byref(worker), ctypes.byref(options), None, b"r", None), 0)
        self.addCleanup(lib.clog_worker_close, worker)
        error = (-lib.clog_worker_take(worker, 30000, ctypes.byref(Record()), None)
                 or -getattr(lib, "clog_worker_" + word[0])(worker, *word[1:]))
        return error, lib.clog_worker_sentence(worker).decode(), self.heard

    def test_a_server_without_work_queues(self):
        error, sentence, _ = self.outcome()
        self.assertEqual((error, sentence.split(": ", 1)[1]),
                         (errno.EPROTONOSUPPORT,
                          "the server runs an old version of clog that does not support work queues; upgrade it"))

    def test_what_was_not_answered_is_repeated(self):
        record = {"record": {"value": b"x"}}
        self.assertEqual(self.outcome([None], [record, None], [{"event": "ACKNOWLEDGED"}])[::2],
                         (0, ["take", "take", "ok", "ok"]))
        self.assertEqual(self.outcome([record, None], [{"event": "LOST"}])[0], errno.ETIMEDOUT)
        self.assertEqual(self.outcome([record, {"event": "LOST"}])[0], errno.ECANCELED)

    def test_a_job_that_the_last_call_has_displaced_is_resumed(self):
        record, lost = {"record": {"value": b"x"}}, {"event": "LOST", "ok_may_pass": True}
        self.outcome([None], [record, lost, {"event": "RESUMED"}], word=("working",))
        until(lambda: self.heard == ["take", "take", "working", "resume"], what="the worker asks for its job again")

    def test_a_word_is_repeated_and_never_becomes_an_acknowledgement(self):
        record, fail = {"record": {"value": b"x"}, "confirms": True}, ("fail", b"why")
        self.assertEqual(self.outcome([record, None], [{"event": "HANDED_BACK", "confirms": True}], word=fail)[::2],
                         (0, ["take", "failed", "failed"]))
        self.assertEqual(self.outcome([record, {"event": "ACKNOWLEDGED"}], word=fail)[0], errno.EPROTO)
        self.assertEqual(self.outcome([record, {"event": "HANDED_BACK"}])[0], errno.EPROTO)

    def test_a_server_without_confirms_only_hands_back(self):
        record, resumed = {"record": {"value": b"x"}}, {"event": "RESUMED"}
        for word, error, action in ((("release",), 0, "unseen"), (("retry", ctypes.c_uint64(0), b"why"), 0, "failed"),
                                    (("retry", ctypes.c_uint64(1), None), errno.EPROTONOSUPPORT, "failed"),
                                    (("fail", None), errno.EPROTONOSUPPORT, "failed")):
            self.assertEqual(self.outcome([record, resumed], word=word)[0], error, word)
            until(lambda wanted=["take", action]: self.heard == wanted, what="the server hears it")
        error, sentence, _ = self.outcome([{**record, "confirms": True}, None], [resumed], word=("fail", None))
        self.assertEqual((error, sentence.split("; ")[-1]), (errno.EPROTONOSUPPORT, "upgrade clogd"))

    def test_only_a_server_that_knows_it_hears_of_a_pause_in_release(self):
        record, handed_back, resumed = {"record": {"value": b"x"}}, {"event": "HANDED_BACK"}, {"event": "RESUMED"}
        older, newer = {"confirms": True}, {"confirms": True, "puts_off": True}
        for scripts, heard in (
                ([[record | newer, handed_back | newer]], ["unseen later"]),
                ([[record | older, handed_back | older]], ["unseen"]),
                ([[record, resumed]], ["unseen"]),
                ([[record | older, None], [resumed | newer, handed_back | newer]],
                 ["unseen", "resume", "unseen later"]),
                ([[record | newer, None], [resumed | older, handed_back | older]],
                 ["unseen later", "resume", "unseen"])):
            error, sentence, _ = self.outcome(*scripts, word=("release_for", ctypes.c_uint64(1), b"why"))
            until(lambda wanted=["take", *heard]: self.heard == wanted, what="the server hears it")
            self.assertEqual((error, "without the requested delay because the server is too old" in sentence),
                             (0, False) if heard[-1] == "unseen later" else (errno.EPROTONOSUPPORT, True), heard)

    def test_refusals_and_malformed_answers(self):
        self.assertEqual(self.outcome([{"event": "REFUSED", "error": "ENOSPC"}])[0], errno.ENOSPC)
        for answer in ({}, {"receipt": None}, {"record": {"offset": 1}}, {"event": 99}, {"event": "ACKNOWLEDGED"}):
            self.assertEqual(self.outcome([answer])[0], errno.EPROTO, answer)


class FirstLevel(WorkTest):
    level = 1

    def test_rights(self):
        rules = b"p, cert:app, *, *\np, cert:shop, failed, observe\np, cert:shop, later, produce\n"
        self.cert("client", self.folder("ca"), "shop", "--out", self.folder("shop"))
        self.set("acl", rules + b"p, cert:shop, log, consume\n")
        secret = self.admin.CreateLog(clog_pb2.LogRequest(log="secret")).value
        client, denied = self.client(2, "shop"), StatusCode.PERMISSION_DENIED

        def deliver(**delivery):
            return refusal(client.clog.SetDelivery, named(delivery=delivery))
        self.assertEqual((code(client.clog.ListReaders, named()), deliver()[0]), (StatusCode.OK, denied))
        self.assertIn("an administrator must start the first one", refusal(Worker(client, take=1).next)[1])
        self.deliver(attempts=9, dead_letter="secret")
        self.assertEqual(client.clog.ListReaders(named()).readers[0].delivery.dead_letter, "")
        status, sentence = deliver(attempts=1, dead_letter="secret")
        self.assertEqual((status, sentence.split(":")[0]), (denied, "cannot use the dead-letter log"))
        self.assertEqual(deliver(attempts=1, dead_letter="absent"), (denied, sentence.replace("secret", "absent")))
        self.assertEqual(deliver(attempts=1, dead_letter_id=secret), deliver(attempts=1, dead_letter_id=999))
        self.assertEqual(deliver(attempts=1, dead_letter="failed")[0], denied)
        self.assertEqual(deliver(attempts=1, dead_letter="later"),
                         (StatusCode.NOT_FOUND, "the dead-letter log 'later' does not exist; create it first"))
        self.admin.CreateLog(clog_pb2.LogRequest(log="later"))
        for wrong in ({"attempts": 1}, {"dead_letter": "later"}, {"attempts": 1, "dead_letter": "later\0x"},
                      {"attempts": 1, "dead_letter": "a/b"}, {"in_flight": 1025}):
            self.assertEqual(deliver(**wrong)[0], StatusCode.INVALID_ARGUMENT, wrong)
        self.assertEqual(deliver(attempts=9, dead_letter="later")[0], StatusCode.OK)
        self.assert_told(self.members[1], "in_flight=1 timeout_ms=0 attempts=9 dead_letter=later")

        worker = Worker(client, take=1)
        self.assertEqual(which(worker.next()), (b"0", 1))
        self.set("acl", rules)
        self.assertEqual(code(worker.next), denied)
        self.assertEqual(which(Worker(self.clients[2], take=1).next()), (b"0", 2))


if __name__ == "__main__":
    main()
