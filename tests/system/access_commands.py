"""Every command, tried with every right on the mount, over HTTP, gRPC and Kafka's protocol."""

import collections
import contextlib
import errno
import http.client
import os
import random
import shlex

import grpc

import member
import stubs
import users
from cluster import clog
from kafka_raw import PORT, Raw, batch, record
from stubs import clog_pb2, log_pb2
from users import GROUP, OWNER, OWNING, User
from wait import until

RIGHTS = ("produce", "consume", "observe", "admin")
USERS = {right: User(61100 + number, GROUP) for number, right in enumerate(RIGHTS[:3])}
LIST = "".join(f"p, user:{user.uid}, *, {right}\n" for right, user in USERS.items()).encode()
END, TRIM, RETAIN, SET_ROLE, REMOVE, TRANSFER, SET = range(7)
NO_MEMBER = 7


def on(kind, **fields):
    return "CommandOn", clog_pb2.CommandRequest(kind=kind, **fields)


def log(method, name, **fields):
    return method, clog_pb2.LogRequest(log=name, **fields)


def reader(method, name="", **fields):
    return method, clog_pb2.ReaderRequest(log="a", reader=name, **fields)


def key(method, **fields):
    return method, getattr(log_pb2, method + "Request")(log="a", **fields)


def write(text):
    return lambda path: users.write(path, text)


# command: its name in events; None if it changes nothing. rights: each of them suffices. mount, http, grpc, kafka: the
# call, or None if that interface has none. The log a has the reader r, and the reader k with keep; the log b is empty.
Row = collections.namedtuple("Row", "command rights mount http grpc kafka", defaults=[None])
A = "/v1/logs/a"
DEAD_LETTER = b"attempts=2 dead_letter=log"
CREATE_READER = ((os.mkdir, "a/readers/new"), ("PUT", A + "/readers/new"), reader("CreateReader", "new"))
# These reveal something of a key, and so take both produce and consume.
READ_AND_CHANGE = [key("PutKey", key=b"new", condition={"exists": False}), key("PutKey", key=b"new", append=True),
                   key("RenameKey", key=b"new", new_key=b"newer"),
                   key("DeleteKey", key=b"newer", condition={"exists": True}),
                   ("ProduceByKey", log_pb2.ProduceRequest(log="a", records=[{"attributes": {"key": b"k"}}]))]
ROWS = [
    Row(None, "consume", (users.read, "a/next"), ("GET", A + "/records?limit=1"), on(END, log="a"),
        ("offset", "a", -1)),
    Row(None, "produce", None, None, None, ("produce", "a", batch(record(b"x")))),
    Row(None, "consume", (os.listdir, "a/readers"), ("GET", A + "/readers"), reader("ListReaders")),
    Row(None, "produce", None, None, ("OpenSession", clog_pb2.OpenSessionRequest(key=7))),
    Row(None, "produce consume observe admin", (os.listdir, "a"), None, log("FindLog", "a"), ("topic", "a")),
    Row("trim", "admin", (write(b"0"), "a/first"), ("DELETE", A + "/records?below=0"), on(TRIM, log="a"),
        ("delete_records", "a", 0)),
    Row("retain", "admin", (write(b"all\n"), "a/retention"), ("PUT", A + "/retention", b'{"bytes":0,"seconds":0}'),
        on(RETAIN, log="a"), ("edit", "a", ("retention.ms", 0, "3600000"))),
    Row("retain", "admin", None, ("PATCH", A + "/retention", b'{"bytes":0}'),
        log("ChangeRetention", "a", lift=["bytes"])),
    Row("whole_parts", "admin", (write(b"1"), "a/whole_parts"), ("PUT", A + "/whole_parts", b"true"),
        log("SetWholeParts", "a", whole_parts=True)),
    Row("create_log", "admin", (os.mkdir, "c"), ("PUT", "/v1/logs/c"), log("CreateLog", "c"),
        ("create_topic", "c")),
    Row("remove_log", "admin", (os.rmdir, "b"), ("DELETE", "/v1/logs/b"), log("RemoveLog", "b"),
        ("delete_topic", "b")),
    Row("create_reader", "consume", *CREATE_READER),
    Row("move_reader", "consume", (write(b"1"), "a/readers/r/offset"), ("PUT", A + "/readers/r/offset", b"1"),
        reader("MoveReader", "r", offset=1)),
    Row("move_reader", "admin", (write(b"1"), "a/readers/k/offset"), ("PUT", A + "/readers/k/offset", b"1"),
        reader("MoveReader", "k", offset=1)),
    Row("keep_reader", "admin", (write(b"0"), "a/readers/r/keep"), ("PUT", A + "/readers/r/keep", b"false"),
        reader("KeepReader", "r")),
    # The first delivery raises the cluster's format.
    *(Row("delivery", rights, (write(b"in_flight=2\n"), f"a/readers/{name}/delivery"),
          ("PUT", f"{A}/readers/{name}/delivery", b"in_flight=2"),
          reader("SetDelivery", name, delivery=clog_pb2.Delivery(in_flight=2)))
      for rights, name in (("admin", "r"), ("consume", "r"), ("admin", "k"))),
    *(Row("delivery", rights, None, ("PATCH", f"{A}/readers/{name}/delivery", b"in_flight=3"),
          reader("ChangeDelivery", name, delivery={"in_flight": 3}))
      for rights, name in (("consume", "r"), ("admin", "k"))),
    # A dead-letter log takes produce there besides, so no single right suffices.
    Row("delivery", "", (write(DEAD_LETTER), "a/readers/r/delivery"), ("PUT", A + "/readers/r/delivery", DEAD_LETTER),
        reader("SetDelivery", "r", delivery={"attempts": 2, "dead_letter": "log"})),
    Row("redrive", "", None, ("POST", A + "/readers/r/redrive"), reader("Redrive", "r")),  # likewise
    Row(None, "consume", (users.read, "a/readers/r/holders"), ("GET", A + "/readers/r/holders"),
        reader("ListHolders", "r")),
    Row(None, "consume", None, ("POST", A + "/readers/r/take?wait=5"), None),
    Row(None, "consume", (users.read, "a/readers/r/failing"), ("GET", A + "/readers/r/failing"),
        reader("ListFailing", "r")),
    # The first skip raises the format again.
    *(Row("skip", rights, (write(b"2"), f"a/readers/{name}/skip"), ("POST", f"{A}/readers/{name}/skip", b"2"),
          reader("SkipRecord", name, offset=2)) for rights, name in (("admin", "k"), ("consume", "r"))),
    Row("paused_reader", "admin", (write(b"1"), "a/readers/r/paused"), ("PUT", A + "/readers/r/paused", b"true"),
        reader("SetFlag", "r", flag="paused", on=True)),
    *(Row(flag, "admin", (write(b"1"), "a/" + flag), ("PUT", f"{A}/{flag}", b"true"),
          reader("SetFlag", flag=flag, on=True)) for flag in ("compact", "expire_keys")),
    Row(None, "produce", None, ("DELETE", A + "/keys/k"), key("DeleteKey", key=b"k")),
    Row(None, "produce", None, ("PUT", A + "/keys/k", b"v"), key("PutKey", key=b"k")),
    *(Row(None, "consume", None, ("GET", A + path), None) for path in ("/keys/k", "/keys")),
    Row(None, "", None, ("POST", A + "/keys/k?to=new"), None),
    *(Row(None, "consume", None, None, call)
      for call in (key("GetKey", key=b"k"), key("ListKeys"), ("ReadCompacted", clog_pb2.ReadRequest(log="a", kind=7)))),
    *(Row(None, "", None, None, call) for call in READ_AND_CHANGE),
    Row("compact_now", "admin", None, ("POST", A + "/compaction?below=0"), log("CompactLog", "a", below=0)),
    Row("remove_reader", "consume", (os.rmdir, "a/readers/r"), ("DELETE", A + "/readers/r"),
        reader("RemoveReader", "r")),
    Row("remove_reader", "admin", (os.rmdir, "a/readers/k"), ("DELETE", A + "/readers/k"),
        reader("RemoveReader", "k")),
    Row(None, "observe", (users.read, "status/level"), ("GET", "/v1/level"), None),
    Row("raise", "admin", (write(b"3\n"), "status/level"), ("PUT", "/v1/level", b"3"),
        ("RaiseLevel", clog_pb2.RaiseLevelRequest(level=3))),
    Row(None, "observe", (users.read, "status/compression"), ("GET", "/v1/compression"), None),
    Row("compression", "admin", (write(b"zstd\n"), "status/compression"), ("PUT", "/v1/compression", b"zstd"),
        ("SetCompression", clog_pb2.CompressionRequest(codec="zstd"))),
    Row("set", "admin", (lambda path: users.write(path, LIST, os.O_TRUNC), "acl"), ("PUT", "/v1/acl", LIST),
        on(SET, key="acl", setting=LIST)),
    # The only member refuses these, but only to a caller who passed the gate.
    Row("set_role", "admin", (write(b"spare"), "cluster/one/role"), None, on(SET_ROLE, member=NO_MEMBER)),
    Row("transfer", "admin", (write(b"leader"), "cluster/one/role"), None, on(TRANSFER, member=NO_MEMBER)),
    Row("remove_member", "admin", (os.rmdir, "cluster/one"), None, on(REMOVE, member=NO_MEMBER)),
]
OF_MEMBERS = ("set_role", "transfer", "remove_member")
# The first reader raises the cluster's format.
FIRST_READER = Row("create_reader", "admin", (os.mkdir, "log/readers/new"), ("PUT", "/v1/logs/log/readers/new"),
                   ("CreateReader", clog_pb2.ReaderRequest(reader="new")))


class Commands(member.MemberTest):
    """Each right has a token and a user of the mount. The user for admin is the owner, who has all rights."""

    starts = False
    limit_s = 90

    def setUp(self):
        super().setUp()
        self.host = f"127.{random.randint(1, 254)}.{random.randint(0, 254)}.1"
        self.member.options = ("--grpc", self.host + ":8400", "--http", self.host + ":7480",
                               "--kafka", f"{self.host}:{PORT}",
                               "--owner", f"{OWNER}:{GROUP}", "--mode", "0660", "--allow-other")
        os.chmod(self.member.folder, 0o755)
        self.member.start()
        self.client = stubs.Client(self.host + ":8400")
        self.addCleanup(self.client.close)
        self.tokens = {right: self.run_program([clog(), "token", "create", right, "--grant", right, "--server",
                                                self.host + ":8400"]).decode().split()[-1] for right in RIGHTS}
        self.as_root(*on(SET, key="acl", setting=LIST))

    def as_root(self, method, request):
        return getattr(self.client.clog, method)(request, timeout=20)

    def by_mount(self, right, call, path):
        code, = USERS.get(right, OWNING).outcomes([(call, self.member.path(path))])
        return {0: "done", errno.EACCES: "denied"}.get(code, errno.errorcode.get(code))

    def by_http(self, right, method, path, body=None):
        connection = http.client.HTTPConnection(self.host, 7480, timeout=20)
        try:
            connection.request(method, path, body, {"Authorization": "Bearer " + self.tokens[right],
                                                    "Content-Type": "application/json"})
            status = connection.getresponse().status
            return {200: "done", 201: "done", 403: "denied"}.get(status, status)
        finally:
            connection.close()

    def by_grpc(self, right, method, request):
        metadata = [("authorization", "Bearer " + self.tokens[right])]
        stub = self.client.clog if hasattr(self.client.clog, method) else self.client.log
        try:
            getattr(stub, method)(request, timeout=20, metadata=metadata)
            return "done"
        except grpc.RpcError as error:
            return "denied" if error.code() == grpc.StatusCode.PERMISSION_DENIED else error.code()

    def by_kafka(self, right, method, *arguments):
        with contextlib.closing(Raw(self.host)) as raw:
            self.assertEqual(raw.log_in("PLAIN", "\0any\0" + self.tokens[right])[0], 0)
            found = getattr(raw, method)(*arguments)
        error = found if isinstance(found, int) else found[0]
        return {0: "done", 29: "denied"}.get(error, error)

    def events(self, start, name):
        """The fields of the events since a position in the member's output whose names begin so."""
        lines = [line for line in self.member.told()[start:].splitlines() if " event=" + name in line]
        return [dict(field.split("=", 1) for field in shlex.split(line)) for line in lines]

    def check_event(self, door, row, right, events):
        """A change has one event, which says who did what."""
        principal = f"user:{USERS.get(right, OWNING).uid}" if door == "mount" else "token:" + right
        self.assertEqual([(event["door"], event["principal"], event["command"]) for event in events],
                         [(door, principal, row.command)])
        event, request = events[0], row.grpc[1]
        self.assertEqual(event["log"], getattr(request, "log", "") or "log")
        self.assertEqual(event["key"], getattr(request, "reader", getattr(request, "key", "")))
        if row.command not in OF_MEMBERS:
            self.assertEqual(event["event"], "admin_done")
        if row.command == "delivery":
            self.assertEqual((event["in_flight"], event["dead_letter"]),
                             (str(request.delivery.in_flight or 1), request.delivery.dead_letter))
        if row.command == "raise":
            self.assertEqual(event["to"], "3")
        if row.command in ("move_reader", "remove_reader"):
            self.assertEqual(event["offset"], "1")  # the new place, or the last one
        if row.command == "skip":
            self.assertEqual(event["offset"], "2")

    def attempt(self, door, row, right):
        """Makes one call, and checks its outcome and its events."""
        start = len(self.member.told())
        allowed = right in row.rights.split() or (door, right) == ("mount", "admin")
        outcome = getattr(self, "by_" + door)(right, *getattr(row, door))
        with self.subTest(door=door, call=getattr(row, door), right=right):
            if allowed and row.command in OF_MEMBERS:
                self.assertNotEqual(outcome, "denied")
            else:
                self.assertEqual(outcome, "done" if allowed else "denied")
            if allowed and row.command:
                self.check_event(door, row, right, self.events(start, "admin_"))
            elif (door, right, row.rights) == ("mount", "consume", ""):  # its errno cannot name the cause
                self.assertIn("dead-letter log is forbidden", self.events(start, "admin_refused")[0]["reason"])
            else:
                self.assertEqual(self.events(start, "admin_"), [])
        return outcome

    def prepare(self):
        """Undoes what the rows change."""
        for name in "ab":
            self.as_root(*log("CreateLog", name, exist_ok=True))
        for name in "rk":
            self.as_root(*reader("CreateReader", name, offset=1, exist_ok=True))
        self.as_root(*reader("KeepReader", "k", keep=True))
        for method, request in log("RemoveLog", "c"), reader("RemoveReader", "new"):
            try:
                self.as_root(method, request)
            except grpc.RpcError as error:
                self.assertEqual(error.code(), grpc.StatusCode.NOT_FOUND)
        until(lambda: not any(os.path.exists(self.member.path(path)) for path in ("c", "a/readers/new")),
              what="they are gone")

    def try_all(self, door):
        for right in RIGHTS if getattr(FIRST_READER, door) else ():
            self.attempt(door, FIRST_READER, right)
        self.as_root(*log("CreateLog", "a"))
        for _ in range(3):
            self.client.produce(b"x", log="a")
        self.prepare()
        for row in ROWS:
            for right in RIGHTS if getattr(row, door) else ():
                if self.attempt(door, row, right) == "done" and (row.command or "").startswith(("create_", "remove_")):
                    self.prepare()

    def test_denials_are_recorded_alike(self):
        row = next(row for row in ROWS if row.command == "create_log")
        for door in ("http", "grpc"):
            self.attempt(door, row, "consume")
        self.tokens["none"] = "invalid"
        for path in ("/v1/logs/c", "/v1/logs"):
            self.assertEqual(self.by_http("none", "GET", path), 401)
        self.assertEqual(self.by_mount("consume", write(b"x"), "append"), "denied")
        found = [(event["door"], event["principal"], event["action"], event["log"], "address" in event)
                 for event in self.events(0, "denied")]
        self.assertEqual(found, [("http", "token:consume", "admin", "c", True),
                                 ("grpc", "token:consume", "admin", "log", True),
                                 ("http", "nobody", "any", "c", True), ("http", "nobody", "any", "log", True),
                                 ("mount", f"user:{USERS['consume'].uid}", "produce", "log", False)])

    def test_the_mount(self):
        self.try_all("mount")

    def test_http(self):
        self.try_all("http")

    def test_grpc(self):
        self.try_all("grpc")
        self.tokens["both"] = self.run_program([clog(), "token", "create", "both", "--grant", "produce,consume",
                                                "--server", self.host + ":8400"]).decode().split()[-1]
        self.assertEqual({self.by_grpc("both", *call) for call in READ_AND_CHANGE}, {"done"})

    def test_kafka(self):
        self.try_all("kafka")


if __name__ == "__main__":
    member.main()
