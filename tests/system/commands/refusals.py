"""A command with several parts leaves nothing behind if a later part is refused."""

import os

import grpc

import search_path  # noqa: F401
from backup import AllInterfacesTest
from cluster import clog
from http_client import Door
from member import main, read
from stubs import Client, clog_pb2

READER = "/v1/logs/jobs/readers/r"


class Refusals(AllInterfacesTest):
    count = 1

    def setUp(self):
        super().setUp()
        self.shell("mkdir -p out mnt/jobs/readers/r; cd mnt/jobs; seq 3 > lines; echo delay=1h > readers/r/delivery")
        self.out = self.member.folder + "/out"
        self.before = self.state()

    def state(self):
        return (self.clog("log", "list"), self.clog("token", "list"), os.listdir(self.out),
                os.listdir(self.member.path("jobs/readers")),
                [read(self.member.path("jobs/readers/r", name)) for name in ("delivery", "offset", "skipped")])

    def test_commands_of_clog(self):
        for status, words in ((1, "retain --bytes 1MB --cap 2MB --age 1m"), (2, "retain --bytes 1MB --compact yes"),
                              (2, "retain --compact yes --expire-keys yes"), (1, "reader create new 4"),
                              (1, "reader delivery r in_flight=2 attempts=2 dead_letter=missing"),
                              (1, "reader delivery r --change in_flight=2 attempts=2 dead_letter=jobs"),
                              (1, "read --reader r --exec true --jobs 2 --attempts 2 --dead-letter missing")):
            self.clog("--log", "jobs", *words.split(), status=status)
            self.assertEqual(self.state(), self.before, words)

    def test_a_token_that_cannot_be_printed(self):
        self.shell(f"{clog()} --server {self.net}.1:8400 token create t --grant produce > /dev/full", status=1)
        self.assertIn("cannot write the token to stdout", self.complaint)
        self.assertEqual(self.state(), self.before)

    def test_requests_of_http_and_grpc(self):
        door, client = Door(self.net + ".1:7480"), Client(self.net + ".1:8400")
        self.addCleanup(client.close)
        for path, body in (("/v1/logs/jobs/retention", '{"bytes":1000000,"cap":2000000,"seconds":60}'),
                           (READER + "/delivery", '{"in_flight":2,"attempts":2,"dead_letter":"jobs"}'),
                           (READER + "2", '{"offset":4}'), (READER + "2", '{"offset":1,"keep":7}'),
                           ("/v1/logs/new", '{"compact":7}')):
            self.assertEqual(door.ask("PUT", path, body, Content_Type="application/json").status, 400, body)
        for call, request in (
                (client.clog.ChangeRetention, clog_pb2.LogRequest(log="jobs", cap=2000000, retain_ns=60 * 10**9)),
                (client.clog.CreateReader, clog_pb2.ReaderRequest(log="jobs", reader="new", offset=4)),
                (client.clog.ChangeDelivery,
                 clog_pb2.ReaderRequest(log="jobs", reader="r", delivery={"in_flight": 2, "attempts": 2}))):
            with self.assertRaises(grpc.RpcError) as refused:
                call(request, timeout=30)
            self.assertEqual(refused.exception.code(), grpc.StatusCode.INVALID_ARGUMENT)
        self.assertEqual(self.state(), self.before)

    def test_a_first_backup(self):
        token = self.member.folder + "/token"
        self.clog("token", "create", "t", "--grant", "read", "--out", token)
        self.clog("--token-file", token, "backup", self.out + "/new", status=1)
        self.assertEqual(os.listdir(self.out), [])

    def test_a_restore(self):
        stream = self.clog("backup", "-")
        for folder in (self.out, self.out + "/new"):
            for words, feed in ((("--log", "missing"), stream), ((), stream[:-1]), (("--cluster", "a b"), stream)):
                self.clog("restore", "-", folder, "--name", "n1", *words, feed=feed, status=1)
                self.assertEqual(os.listdir(self.out), [], words)
        self.clog("restore", "-", self.out, "--name", "n1", feed=stream)
        self.clog("restore", "-", self.out, "--name", "n1", feed=stream[:-1], status=1)
        self.clog("verify", self.out)

    def test_a_compacted_log_that_has_room_for_only_one_half(self):
        client = Client(self.net + ".1:8400")
        self.addCleanup(client.close)
        for first in range(0, 9998, 64):
            for call in [client.clog.CreateLog.future(clog_pb2.LogRequest(log=f"l{number}"), timeout=60)
                         for number in range(first, min(first + 64, 9998))]:
                call.result()
        self.clog("log", "create", "cfg", "--compact", status=1)
        self.assertRegex(self.complaint, "the log was not created.*10,000")
        self.clog("log", "create", "cfg")


if __name__ == "__main__":
    main()
