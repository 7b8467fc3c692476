"""Only a saver consumes from the reader clog.history, whatever the interface and the caller's rights."""

import contextlib
import ctypes
import errno
import itertools
import os

import grpc
from kafka.protocol import commit

import search_path  # noqa: F401
import http2
import member
from clog_client import ADDRESS
from cluster import clog
from history_case import HistoryTest, lines
from http_client import Door
from kafka_raw import Raw
from kept_readers import Options
from member import read, sanitized
from remote_mount import RemoteMount
from stubs import Client, clog_pb2, log_pb2
from wait import until

HTTP, KAFKA = "127.0.0.1:8480", "127.0.0.1:9092"
NAME, RESERVED = "clog.history", "reader .*is reserved for 'clog history save'"
GROUP_AUTHORIZATION_FAILED = 30


class ReaderTest(HistoryTest):
    """Ten records are saved, and ten wait. All calls come from root, unless they have a token."""

    options = ("--http", HTTP, "--kafka", KAFKA)

    def setUp(self):
        super().setUp()
        self.put(0, 10)
        self.save()
        self.put(10, 20)
        self.client = Client(ADDRESS)
        self.addCleanup(self.client.close)

    def assert_nothing_was_freed(self):
        self.assertEqual(self.reader(), 10)
        self.assertIn("10 records saved", self.save())
        self.assertEqual(self.plain(), lines(0, 20))


class Consumers(ReaderTest):
    def test_the_files_of_both_mounts(self):
        for mount in self.member.mount, RemoteMount(self, *self.target).mount:
            for command in "cat follow", "cat pending", "cat take", "echo 10 > skip":
                self.shell(f"cd {mount}/orders/readers/{NAME}; {command}", status=1)
                self.assertIn("Operation not permitted", self.complaint, command)
                self.assertRegex(read(mount + "/status/errors").decode().splitlines()[-1],
                                 f"{command.split()[-1]}.*{RESERVED}")
        self.assert_nothing_was_freed()

    def test_the_commands(self):
        for words in "", "-f", "--exec true", "--jobs 1 --exec true":
            self.assertEqual(self.say(f"read --reader orders/{NAME} {words}", status=1,
                                      warns=f"the {RESERVED}; .*clog read --history.*"), b"")
        self.say(f"reader skip orders/{NAME} 10", status=1, warns=f".*{RESERVED}.*")
        self.assert_nothing_was_freed()

    def test_http(self):
        for step, body in ("next", None), ("take", None), ("skip", "10"):
            answer = Door(HTTP).ask("POST", f"/v1/logs/orders/readers/{NAME}/{step}", body)
            self.assertEqual((answer.status, answer.headers["Clog-Refusal"]), (403, "HISTORY_READER"), step)
        self.assert_nothing_was_freed()

    def test_grpc(self):
        reader, = self.client.clog.ListReaders(clog_pb2.ReaderRequest(log="orders")).readers
        for call in (lambda: next(self.client.log.ConsumeReader(iter([
                         log_pb2.ConsumeReaderRequest(log="orders", reader=NAME)]))),
                     lambda: next(self.client.log.Work(iter([log_pb2.WorkRequest(log="orders", reader=NAME, take=1)]))),
                     lambda: self.client.clog.HoldReader(
                         clog_pb2.HoldRequest(log="orders", reader_id=reader.id, token=7))):
            with self.assertRaises(grpc.RpcError) as raised:
                call()
            self.assertIn(("clog-refusal", "HISTORY_READER"), raised.exception.trailing_metadata())
        self.assert_nothing_was_freed()

    def test_clog_0_8_0_passes_for_a_saver_only_until_it_hands_out_a_record(self):
        reader, = self.client.clog.ListReaders(clog_pb2.ReaderRequest(log="orders")).readers
        streams = itertools.count(1, 2)
        with contextlib.closing(http2.Connection(ADDRESS)) as connection:
            def refusal(**fields):
                stream = next(streams)
                request = clog_pb2.HoldRequest(log="orders", reader_id=reader.id, token=7, **fields)
                connection.send(http2.call(stream, "/clog.v1.Clog/HoldReader", request.SerializeToString()))
                return connection.await_trailers(stream).get("clog-refusal")

            self.assertEqual((refusal(), refusal(progress=1, acknowledged=20), refusal(release=True)),
                             (None, "HISTORY_READER", None))
        self.assert_nothing_was_freed()

    def test_libclog(self):
        if sanitized():
            self.skipTest("Python cannot load a library with a sanitizer")
        library = ctypes.CDLL(os.path.join(os.path.dirname(clog()), "../client/lib/libclog.so"))
        library.clog_worker_refusal.restype = ctypes.c_char_p
        made, sentence = ctypes.c_void_p(), ctypes.create_string_buffer(1024)
        words = ctypes.byref(made), ctypes.byref(Options(ADDRESS.encode())), b"orders", NAME.encode(), sentence
        self.assertEqual(library.clog_reader_open(*words), -errno.EPERM)
        self.assertRegex(sentence.value.decode(), RESERVED)
        self.assertEqual(library.clog_worker_open(*words), 0)
        self.assertEqual(library.clog_worker_take(made, -1, (ctypes.c_uint64 * 5)(), None), -errno.EPERM)
        self.assertEqual(library.clog_worker_refusal(made), b"HISTORY_READER")
        library.clog_worker_close(made)
        self.assert_nothing_was_freed()

    def test_a_kafka_group(self):
        with contextlib.closing(Raw()) as kafka:
            for log, offset in ("orders", 20), ("orders", -1), ("log", 0):
                request = commit.OffsetCommitRequest[2](NAME, -1, "", -1, [(log, [(0, offset, "")])])
                until(lambda: kafka.ask(request).topics[0][1] == [(0, GROUP_AUTHORIZATION_FAILED)], 20, "it refuses")
            answer = kafka.ask(commit.OffsetFetchRequest[1](NAME, [("orders", [0])]))
            self.assertEqual(answer.topics[0][1][0][:2], (0, 10), "tools still see its lag")
        self.assertRegex(self.member.told(), f"event=kafka_refused .*{RESERVED}")
        self.assertEqual(os.listdir(self.member.path("log/readers")), [])
        self.assert_nothing_was_freed()


class Rights(ReaderTest):
    def target_with(self, grants):
        token = f"{self.member.folder}/{grants}"
        self.say(f"token create {grants.replace(',', '-')} --grant {grants} --out {token}")
        return "--server", "plaintext://" + ADDRESS, "--token-file", token

    def test_every_run_needs_admin(self):
        consumer = self.target_with("consume")
        self.save(status=1, warns=".*: cannot hold the reader 'clog.history': .*admin.*", target=consumer)
        self.save("log", status=1, warns=".*: cannot set up the reader 'clog.history': .*admin.*", target=consumer)
        self.assertEqual((self.reader(), len(self.files())), (10, 1))
        self.assertIn("10 records saved", self.save(target=self.target_with("consume,admin")))

    def test_a_consumer_cannot_create_or_change_the_reader_even_without_keep(self):
        consumer = self.target_with("consume")
        self.say(f"reader keep orders/{NAME} no")
        for words in (f"reader create log/{NAME}", f"reader move orders/{NAME} end", f"reader remove orders/{NAME}",
                      f"reader delivery orders/{NAME} in_flight=2", f"group move orders {NAME} end",
                      f"group remove orders {NAME}"):
            self.say(words, status=1, warns=".*admin.*", target=consumer)
        self.assert_nothing_was_freed()


if __name__ == "__main__":
    member.main()
