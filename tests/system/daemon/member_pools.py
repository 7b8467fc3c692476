"""One principal fills a pool of a member or of a `clog mount`. The others are still served, and learn why if not."""

import contextlib
import os
import queue
import select

import grpc

import search_path  # noqa: F401
from http_client import Door, client_context
from member import main, read
from remote_mount import RemoteMount
from served import ServedTest
from stubs import SERVING, clog_pb2, log_pb2
from users import STRANGER, write
from wait import until

TAKES_MAX, CALL_TAKES_MAX, CLIENT_READERS_MAX = 16384, 4096, 64
FULL = "too many takes in progress at this member (at most 16,384)"
OPEN = ("--allow-other", "--mode", "0666")
ACL = "p, cert:app, *, *\n"


@contextlib.contextmanager
def as_stranger():
    os.seteuid(STRANGER)
    try:
        yield
    finally:
        os.seteuid(0)


def read_once(path):
    """Unlike Python's files, reports EAGAIN."""
    with open(path, "rb", buffering=0) as file:
        return os.read(file.fileno(), 100)


class MemberPools(ServedTest):
    """The pools that fill are those of n2, a follower."""

    count = 2

    def add_member(self, number, *more):
        return super().add_member(number, "--http", f"{self.net}.{number}:7480", *OPEN, *more)

    def setUp(self):
        super().setUp()
        self.follower = self.members[1]
        for one in self.members:
            os.chmod(one.folder, 0o755)
        self.clients[1].clog.CreateReader(clog_pb2.ReaderRequest(reader="idle"), timeout=30)
        self.http = Door(f"{self.net}.2:7480", client_context(self.folder("app")))

    def token_client(self, name):
        token = self.make_token(name, "consume")
        until(lambda: self.http.get("/v1/logs", Authorization="Bearer " + token).status == 200, 30, "n2 has the token")
        return self.client(2, token=token)

    def work(self, client, *requests):
        """Starts a call that waits for jobs until the test ends."""
        pending = queue.Queue()
        for request in requests:
            pending.put(log_pb2.WorkRequest(reader="idle", **request))
        self.addCleanup(pending.put, None)
        call = client.log.Work(iter(pending.get, None))
        self.addCleanup(call.cancel)
        return call

    def take_all(self, client, count):
        """Asks for `count` jobs and one more, and waits for the first refusal."""
        call = self.work(client, {"take": count, "refusals": True}, {"take": 1})
        self.assertEqual(next(call).error, "EAGAIN")

    def assert_owner_is_served(self, mount):
        until(lambda: read(mount + "/status/health") == b"ok\n", 30, "the owner reads that the cluster is healthy")
        write(mount + "/acl", ACL.encode(), os.O_TRUNC)
        self.assertEqual(self.http.get("/v1/acl").body, ACL.encode())
        self.assertEqual(self.http.get("/readyz").status, 200)
        self.assertEqual(self.http.ask("PUT", "/v1/acl", ACL + "# over HTTP\n").status, 200)
        self.assertEqual(self.clients[1].check(), SERVING)
        self.clients[1].clog.Command(clog_pb2.CommandRequest(kind=6, key="acl", setting=ACL.encode()), timeout=30)

    def test_takes(self):
        hog = self.token_client("hog")
        for _ in range(TAKES_MAX // CALL_TAKES_MAX):
            self.take_all(hog, CALL_TAKES_MAX)
        with self.assertRaises(grpc.RpcError) as refused:
            next(self.work(hog, {"take": 1}))
        self.assertEqual((refused.exception.code(), refused.exception.details()),
                         (grpc.StatusCode.RESOURCE_EXHAUSTED, FULL + "; 'token:hog' uses the most"))
        self.assert_told(self.follower, "event=limit_reached pool=takes")
        self.assertIn("principal=token:hog holder=token:hog held=16384", self.follower.told())
        self.assertIn(b'clog_limit_refusals_total{pool="takes"} 1\n', self.http.get("/metrics").body)
        self.assertEqual(self.http.post("/v1/logs/log/readers/idle/take?wait=0", b"", "application/json").status, 204)

        for number in range(12):  # each gets half of what is left of the reserve
            crowd = self.token_client(f"crowd{number}")
            self.take_all(crowd, CALL_TAKES_MAX)
        with self.assertRaises(grpc.RpcError) as refused:
            next(self.work(crowd, {"take": 1}))
        self.assertEqual(refused.exception.details(), FULL + "; another user uses the most")
        answer = self.http.post("/v1/logs/log/readers/idle/take?wait=0", b"", "application/json")
        self.assertEqual((answer.status, answer.json["error"]["message"]), (503, FULL + "; 'token:hog' uses the most"))
        with as_stranger():
            self.assertRaises(BlockingIOError, read_once, self.follower.path("log/readers/idle/take"))
            self.assertIn(f"log/readers/idle/take: {FULL}; 'token:hog' uses the most",
                          read(self.follower.path("status/errors")).decode())

        self.clients[0].clog.CreateReader(clog_pb2.ReaderRequest(reader="roots"), timeout=30)
        self.clients[1].produce(b"job")
        self.assertEqual(read(self.follower.path("log/readers/roots/take")), b"job")
        self.assert_owner_is_served(self.follower.mount)

    def test_takes_of_a_clog_mount(self):
        far = RemoteMount(self, "--server", self.served(2), "--tls", self.folder("app"), *OPEN)
        for number in range(CLIENT_READERS_MAX + 1):
            os.mkdir(f"{far.mount}/log/readers/r{number}")
        with as_stranger():
            for number in range(CLIENT_READERS_MAX):
                take = os.open(f"{far.mount}/log/readers/r{number}/take", os.O_RDONLY | os.O_NONBLOCK)
                self.addCleanup(os.close, take)
                select.select([take], [], [], 0)  # asks for a job
            last = f"{far.mount}/log/readers/r{CLIENT_READERS_MAX}/take"
            self.assertRaises(BlockingIOError, read_once, last)
            self.assertIn(f"too many readers with takes in progress (at most 64); 'user:{STRANGER}' uses the most",
                          read(far.mount + "/status/errors").decode())
        self.assert_told(far, "event=limit_reached pool=client_take_readers")
        self.clients[1].produce(b"job")
        self.assertEqual(read(last), b"job")
        self.assert_owner_is_served(far.mount)


if __name__ == "__main__":
    main()
