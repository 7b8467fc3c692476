"""The manual's tables of rights, tried with every right on every interface. access_calls.py has the calls."""

import contextlib
import errno
import fcntl
import http.client
import os
import pathlib
import queue
import re
import select
import shlex
import struct
import subprocess
import unittest

import grpc
import yaml
from kafka.protocol.admin import ApiVersionRequest

import search_path  # noqa: F401
import member
import stubs
import users
from access_calls import DEAD_LETTER, DELIVERY, GIVEN, IN_SPOOL, LOG_FLAGS, R, RAISING, ROWS, SET, commit_at
from cluster import clog
from kafka_raw import ADDRESS, InitProducerRequest, Raw
from kafka_tables import ask
from stubs import clog_pb2, log_pb2
from users import GROUP, OWNER, OWNING, User
from wait import until

ROOT = pathlib.Path(__file__).resolve().parents[3]
SERVER, HTTP = "127.0.0.1:8400", "127.0.0.1:7480"
OLD_RIGHTS = ("produce", "consume", "observe", "admin")  # a grant of these leaves the level alone
PAIRS = ("produce,read", "produce,consume", "read,admin", "consume,admin")
METHODS = {method.name: method for module in (log_pb2, clog_pb2)
           for service in module.DESCRIPTOR.services_by_name.values() for method in service.methods}
STREAMING = ("ProduceStream", "ConsumeReader", "Work", "Lock")
OF_MEMBERS = ROWS["change the members or the leader"]
# clog mount answers these from what the server tells every client, as the manual says.
KNOWN_TO_CLIENTS = re.compile(r"cat (status|cluster)/.*|ls (leader|self|LOG/(records|parts))|poll LOG/follow|"
                              f"cat LOG/(first|retention|{'|'.join(LOG_FLAGS)})")


def found_in(path, pattern):
    found = re.findall(pattern, (ROOT / path).read_text(), re.MULTILINE)
    assert found, f"{path} has nothing like {pattern}"
    return found


NEEDS = {to: need for table in found_in("docs/reference/rights.md", r"^\| to \| you need.*\n.*\n((?:\|.*\n)+)")
         for to, need in re.findall(r"\| (.*) \| (.*) \|", table)}
NEEDS |= {feature: found_in("docs/operate/upgrading.md", rf"^\| \d \| .*{feature}.* \| yes, with (`\w+`)")[0]
          for feature in RAISING}


def allows(need, grants):
    rights = grants.replace("consume", "consume,read").split(",")
    return need == "any right" or any(set(re.findall(r"`(\w+)`", way)) <= set(rights) for way in need.split(" or "))


def filled(value, words):
    """A call with the words in place of their placeholders."""
    if isinstance(value, str):
        return words[value] if value in words else re.sub("LOG|RULES|GRANTS", lambda found: words[found[0]], value)
    if isinstance(value, dict):
        return {key: filled(part, words) for key, part in value.items()}
    return type(value)(filled(part, words) for part in value) if isinstance(value, (list, tuple)) else value


def calls_of(interface):
    return [call for row in ROWS.values() for call in getattr(row, interface)]


def use_file(verb, path, text=""):
    if verb in ("echo", "create"):
        users.write(path, text.encode() + b"\n", os.O_CREAT | os.O_TRUNC if verb == "create" else 0)
    elif verb in ("cat", "poll"):
        with open(path, "rb", buffering=0) as file:
            # A follower that has lost its right is woken, although there is no new record.
            if verb == "poll" and select.select([file], [], [], 0)[0]:
                raise OSError(errno.EACCES, "woken")
            file.read(1 if verb == "cat" else 0)
    elif verb == "flock":
        try:
            file = open(path, "rb")
        except OSError:  # a producer can only create a key
            file = open(path + "2", "wb")
        with file:
            fcntl.flock(file, fcntl.LOCK_EX)
    elif verb == "mv":
        os.rename(path, path + "2")
    else:
        {"ls": os.listdir, "mkdir": os.mkdir, "rmdir": os.rmdir}[verb](path)


class Kafka(Raw):
    """Gives only the error codes."""

    keys = set()  # of the requests that were sent

    def frame(self, key, version, body):
        self.keys.add(key)
        return super().frame(key, version, body)

    def by_hand(self, key, version, body):
        self.socket.sendall(self.frame(key, version, body))
        return self.receive(self.number)

    def log_dirs(self):
        return 0 if self.by_hand(35, 0, struct.pack(">i", -1))[4:8] != bytes(4) else 31

    def describe_cluster(self):
        return struct.unpack_from(">h", self.by_hand(60, 0, bytes(3)), 5)

    def reassign(self, topic):
        """It asks for no replicas, so a permitted request gets INVALID_REPLICATION_FACTOR."""
        topics = [{"name": topic, "partitions": [{"replicas": []}]}]
        error = ask(self, "AlterPartitionReassignments", topics=topics).topics[0].partitions[0].error
        return 0 if error == 38 else error

    def reassignments(self):
        return ask(self, "ListPartitionReassignments").error

    def new_producer(self):
        return self.ask(InitProducerRequest(None, 0)).error

    def delete_offset(self, group, topic):
        group, topic = (struct.pack(">h", len(name)) + name.encode() for name in (group, topic))
        answer = self.by_hand(47, 0, group + struct.pack(">i", 1) + topic + struct.pack(">ii", 1, 0))
        return max(struct.unpack(">hh", answer[:2] + answer[-2:]))

    def code(self, kind, *arguments):
        if not isinstance(kind, str):
            return max(map(int, re.findall(r"error_code=(-?\d+)", repr(self.ask(kind(*arguments))))), key=abs)
        found = getattr(self, kind)(*arguments)
        while not isinstance(found, int):
            found = found[0]
        return found


class Rights(member.MemberTest):
    """Each set of grants has a token, a clog mount with that token, and a user of the member's mount. The user for
    admin is the owner, who has all rights."""

    starts = False
    level = 1  # some rows are about the first use of a feature
    limit_s = 110

    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", SERVER, "--http", HTTP, "--kafka", ADDRESS,
                               "--owner", f"{OWNER}:{GROUP}", "--mode", "0660", "--allow-other",
                               "--spool", self.member.folder + "/spool")
        os.chmod(self.member.folder, 0o755)
        self.member.start()
        self.client = stubs.Client(SERVER)
        self.addCleanup(self.client.close)
        self.client.produce(b"x")
        self.tokens, self.users, self.rules = {}, {}, ""
        self.logs, self.log_count, self.interface = {"default": {"LOG": "log"}}, 0, None
        self.grant(*OLD_RIGHTS)

    # ---- Preparing ----

    def grant(self, *sets):
        for grants in sets:
            self.run_program([clog(), "--server", SERVER, "token", "create", grants.replace(",", "-"),
                              "--grant", grants, "--out", grants + ".token"], quiet=False)
            self.tokens[grants] = member.read(f"{self.member.folder}/{grants}.token").decode().strip()
            user = self.users[grants] = OWNING if "admin" in grants else User(61100 + len(self.users), GROUP)
            self.rules += "".join(f"p, user:{user.uid}, *, {right}\n" for right in grants.split(","))
        self.call("Command", kind=SET, key="acl", setting=self.rules.encode())

    def call(self, method, metadata=(), **fields):
        """A call of gRPC, by default as root. Of a stream it gives the first answer."""
        stub, module = (self.client.clog, clog_pb2) if hasattr(self.client.clog, method) else (self.client.log, log_pb2)
        request, requests = getattr(module, METHODS[method].input_type.name)(**fields), queue.Queue()
        requests.put(request)
        answer = getattr(stub, method)(iter(requests.get, None) if method in STREAMING else request, timeout=60,
                                       metadata=metadata)
        if not isinstance(answer, grpc.Call):
            return answer
        try:
            return next(answer)
        finally:
            requests.put(None)
            answer.cancel()

    def prepare(self, given):
        """Gives the placeholders of a log in that state, which no call has changed yet."""
        if given in self.logs:
            return self.logs[given]
        self.log_count += 1
        name = f"a{self.log_count}"
        words = self.logs[given] = {"LOG": name, "r": name if self.interface == "kafka" else "r"}  # groups span logs
        self.call("CreateLog", log=name)
        if given == "empty":
            return words
        attributes = None if given == "early" else {"key": b"k"}  # which would raise the level
        self.call("ProduceAttributed", log=name, records=[{"value": b"x", "attributes": attributes}] * 3)
        if self.interface == "kafka":
            self.assertEqual(self.by_kafka("consume", filled(commit_at(1), words)), "done")
        else:
            offset = 3 if given == "compact" else 1  # so that it holds no compaction back
            words["ID"] = self.call("CreateReader", log=name, reader="r", offset=offset).value
        if given in ("compact", "keep", "paused"):
            self.call("SetFlag", log=name, reader="" if given == "compact" else words["r"], flag=given, on=True)
        if given == "dead_letter":
            self.call("SetDelivery", log=name, reader=words["r"], delivery={"attempts": 2, "dead_letter": "log"})
        if given == "saved":
            self.call("CreateReader", log=name, reader="clog.history")
            self.call("SetFlag", log=name, reader="clog.history", flag="keep", on=True)
        if given == "locked":
            words["TOKEN"], requests = 1000 + self.log_count, queue.Queue()
            requests.put(clog_pb2.LockRequest(log=name, key=b"k", token=words["TOKEN"]))
            answers = self.client.clog.Lock(iter(requests.get, None))
            self.addCleanup(answers.cancel)
            self.addCleanup(requests.put, None)
            self.assertEqual(next(answers).event, clog_pb2.LockResponse.HELD)
        return words

    # ---- The interfaces: each gives "done", "denied" or another outcome ----

    def in_folder(self, folder, user, verb, path, *text):
        call = (use_file, verb, f"{folder}/{path}", *text)
        code, = user.outcomes([call]) if user else [users.outcome(*call)]
        hidden = code == errno.ENOENT and "/keys/" in path  # a producer sees an empty folder
        return "denied" if code == errno.EACCES or hidden else errno.errorcode.get(code, "done")

    def by_mount(self, grants, call):
        return self.in_folder(self.member.path(), self.users[grants], *call)

    def by_clog_mount(self, grants, call):
        folder = f"{self.member.folder}/{grants}"
        if not member.mounts(folder):
            self.spawn([clog(), "--server", SERVER, "--token-file", grants + ".token", "mount", folder],
                       stderr=subprocess.DEVNULL)
            until(lambda: member.mounts(folder), 60, "clog has mounted")
        return self.in_folder(folder, None, *call)

    def request(self, grants, method, path, body=None):
        with contextlib.closing(http.client.HTTPConnection(HTTP, timeout=60)) as connection:
            headers = {"Content-Type": "application/json"} if body else {}
            connection.request(method, path, body, {"Authorization": "Bearer " + self.tokens[grants], **headers})
            with connection.getresponse() as response:
                return response

    def by_http(self, grants, call):
        status = self.request(grants, *call.split(" ", 2)).status
        return "done" if status < 300 else "denied" if status == 403 else status

    def by_grpc(self, grants, call):
        try:
            self.call(call[0], [("authorization", "Bearer " + self.tokens[grants])], **call[1])
            return "done"
        except grpc.RpcError as error:
            return "denied" if error.code() == grpc.StatusCode.PERMISSION_DENIED else error.details()

    def by_kafka(self, grants, call):
        with contextlib.closing(Kafka()) as kafka:
            self.assertEqual(kafka.log_in("PLAIN", "\0any\0" + self.tokens[grants])[0], 0)
            code = kafka.code(*call)
        # 25: the group has no such member. 29 to 31: no right on the topic, the group or the cluster.
        return "done" if code in (0, 25) else "denied" if code in (29, 30, 31) else code

    def by_clog(self, grants, call):
        ended = subprocess.run([clog(), "--server", SERVER, "--token-file", grants + ".token", *call.split()],
                               cwd=self.member.folder, input=self.rules.encode(), capture_output=True, check=False)
        denied = re.search(rb" lacks the right |locking a key needs the right ", ended.stderr)
        return "done" if ended.returncode == 0 else "denied" if denied else ended.stderr

    # ---- Trying ----

    def events(self, start, name):
        """The fields of the events since a position in the member's output whose names begin so."""
        lines = [line for line in self.member.told()[start:].splitlines() if " event=" + name in line]
        return [dict(field.split("=", 1) for field in shlex.split(line)) for line in lines]

    def check_events(self, row, grants, words, events):
        """A change has one event, which says who did what."""
        if self.interface == "kafka" and [event["command"] for event in events[1:]] == ["configure"]:
            self.check_events(row._replace(events="configure"), grants, words, [events.pop()])  # it is stored, too
        door = "grpc" if self.interface.startswith("clog") else self.interface
        principal = f"user:{self.users[grants].uid}" if door == "mount" else "token:" + grants.replace(",", "-")
        if door != self.interface:  # a client may need several commands
            events = events[-1:]
        self.assertEqual([(event["door"], event["principal"]) for event in events], [(door, principal)])
        event, command = events[0], events[0]["command"]
        self.assertIn(command, row.events.split())
        of_cluster = row is OF_MEMBERS or command in ("set", "raise", "compression", "ids", "override_stray")
        self.assertRegex(event["log"], "^log$" if of_cluster else f"^{words['LOG']}(-new|@1)?$")
        fields = {"create_reader": {"key": "new"}, "move_reader": {"offset": "0"}, "remove_reader": {"offset": "1"},
                  "skip": {"offset": "2"}, "raise": {"to": "3"}, "ids": {"seconds": "300"},
                  "break_locks": {"key": "k", "broken": "1"}}.get(command, {})
        if command.endswith("_reader") or command in ("skip", "wake", "delivery", "redrive"):
            fields = {"key": words.get("r")} | fields
        if command == "delivery":
            aside = DEAD_LETTER in row.clog[0]
            fields |= {"in_flight": "1" if aside else "2", "dead_letter": "log" if aside else ""}
        if row is not OF_MEMBERS:
            fields["event"] = "admin_done"
        self.assertEqual(event, event | fields)

    def attempt(self, row, call, need, grants):
        """Makes one call, and checks its outcome and its events."""
        allowed = allows(need, grants) or (self.interface == "mount" and "admin" in grants)
        words = self.prepare(row.given)
        call = filled(call, words | {"RULES": self.rules, "GRANTS": grants})
        if allowed and not (allows(need, "read,observe") or row.given == "default"):
            del self.logs[row.given]
        for word, route in ("HELD", "/next"), ("TAKEN", "/take"):
            if word in call:
                call = call.replace(word, self.receipt(route, words) if allowed else "1" * 56)
        start = len(self.member.told())
        outcome = getattr(self, "by_" + self.interface)(grants, call)
        if allowed and row is OF_MEMBERS:
            self.assertNotEqual(outcome, "denied")
        else:
            self.assertEqual(outcome, "done" if allowed else "denied")
        events = self.events(start, "admin_")
        if allowed and row.events and call[0] not in (commit_at(0)[0], "delete_offset"):
            self.check_events(row, grants, words, events)
        elif (self.interface, grants) == ("mount", "consume") and DEAD_LETTER in call:  # its errno cannot say why
            self.assertIn("cannot use the dead-letter log", events[0]["reason"])
        else:
            self.assertEqual(events, [])
        if row.given == "paused" and "admin" not in grants:
            self.assertEqual(member.read(self.member.path(words["LOG"], "readers", words["r"], "paused")), b"1\n")

    def receipt(self, route, words):
        return self.request("consume", "POST", filled(R + route, words)).headers["Clog-Receipt"]

    def try_rows(self, rows, sets):
        for to, row in rows.items():
            for call in getattr(row, self.interface.removeprefix("clog_")):
                far = self.interface == "clog_mount"
                need = "any right" if far and KNOWN_TO_CLIENTS.fullmatch(" ".join(call)) else NEEDS[to]
                # At a client `acl` is write-only, and only a batch from spool/ is refused (spool_outages.py).
                for grants in () if far and call in (("cat", "acl"), IN_SPOOL) else sets:
                    with self.subTest(to=to, call=call, grants=grants):
                        self.attempt(row, call, need, grants)

    def try_all(self, interface):
        self.interface = interface
        self.try_rows(RAISING, OLD_RIGHTS)
        self.grant("read", *PAIRS)
        self.call("SetIdWindow", window_ms=300_000)
        for given in GIVEN:
            self.prepare(given)
        commit = member.read(self.member.path("status/commit"))
        self.try_rows(ROWS, ["read"])
        self.assertEqual(member.read(self.member.path("status/commit")), commit, "read has changed something")
        self.try_rows({to: row for to, row in ROWS.items() if " and " in NEEDS[to]}, PAIRS)
        self.try_rows(ROWS, OLD_RIGHTS)

    def test_the_mount(self):
        self.try_all("mount")

    def test_clog_mount(self):
        self.try_all("clog_mount")

    def test_http(self):
        self.try_all("http")

    def test_grpc(self):
        self.try_all("grpc")
        changing = found_in("service/commands.def",
                            r'^COMMAND\(\w+, "(\w+)", [^,]+, \w+, (?!NOBODY|PRODUCE)\w+, (?![^()]*READ_ONLY)')
        self.assertEqual(set(changing) - {event["command"] for event in self.events(0, "admin_")}, {"configure"})

    def test_kafka(self):
        self.try_all("kafka")
        self.assert_told(self.member, "command=configure")
        with contextlib.closing(Kafka()) as kafka:
            self.assertEqual({key for key, _, _ in kafka.ask(ApiVersionRequest[0]()).api_versions}, Kafka.keys)

    def test_clog(self):
        self.try_all("clog")

    def test_denials_are_recorded_alike(self):
        self.assertEqual(self.by_http("consume", "PUT /v1/logs/c"), "denied")
        self.assertEqual(self.by_grpc("consume", ("CreateLog", {"log": "c"})), "denied")
        self.tokens["none"] = "invalid"
        for path in ("/v1/logs/c", "/v1/logs"):
            self.assertEqual(self.by_http("none", "GET " + path), 401)
        self.assertEqual(self.by_mount("consume", ("echo", "append")), "denied")
        self.assertEqual(self.by_http("produce", "GET /v1/records"), "denied")
        found = [(event["door"], event["principal"], event["action"], event["log"], "address" in event)
                 for event in self.events(0, "denied")]
        self.assertEqual(found, [("http", "token:consume", "admin", "c", True),
                                 ("grpc", "token:consume", "admin", "log", True),
                                 ("http", "nobody", "any", "c", True), ("http", "nobody", "any", "log", True),
                                 ("mount", f"user:{self.users['consume'].uid}", "produce", "log", False),
                                 ("http", "token:produce", "read", "log", True)])
        self.assertIn(b'clog_denied_total{interface="http",action="read"} 1\n',
                      member.read(self.member.path("status/metrics")))


class Completeness(unittest.TestCase):
    """What an interface offers has a call in some row. Rights.test_grpc and test_kafka check theirs as they go."""

    def test_the_rows_are_those_of_the_manual(self):
        self.assertEqual({*RAISING, *ROWS}, set(NEEDS))

    def test_every_setting_is_changed(self):
        written = {os.path.basename(call[1]) for call in calls_of("mount") if call[0] == "echo"}
        self.assertEqual(set(found_in("service/flags.h", r"^\tFLAG\(\w+, (\w+),")) - written, set())
        self.assertEqual(set(found_in("service/readers/delivery.h", r'^\t\w+\(.*?"(\w+)"')),
                         set(re.findall(r"(\w+)=", f"{DELIVERY} {DEAD_LETTER}")))

    def test_every_file_of_the_mount_is_used(self):
        used = {name for call in calls_of("mount") for name in call[1].lower().split("/")}
        self.assertEqual(set(found_in("fs/node.c", r'^\t\[NODE_\w+\] = \{"(\w+)"')) - used, set())

    def test_every_route_of_http_is_asked(self):
        asked = [re.match(r"\w+ [^ ?]+", call)[0] for call in calls_of("http")]
        asked += [call.replace("/logs/LOG/", "/") for call in asked]  # the default log's short paths
        paths = yaml.load((ROOT / "docs/openapi.yaml").read_text(), yaml.CSafeLoader)["paths"]
        routes = [f"{method.upper()} {path}" for path in paths for method in paths[path] if method != "parameters"]
        missing = {route for route in routes
                   if not any(re.fullmatch(re.sub(r"{\w+}", "[^/]+", route), call) for call in asked)}
        self.assertEqual(missing, {"GET /ui", "GET /livez", "GET /readyz"})  # which are open to all

    def test_every_method_of_grpc_is_called(self):
        self.assertEqual({method for method, _ in calls_of("grpc")}, set(METHODS))
        self.assertEqual({fields["kind"] for method, fields in calls_of("grpc") if method == "Topics"},
                         set(clog_pb2.TopicRequest.Kind.keys()))

    def test_every_command_of_clog_is_run(self):
        run = [call.removeprefix("--log LOG ") + " " for call in calls_of("clog")]
        commands = found_in("cmd/tool/commands.def", r'^COMMAND\(\w+, "(\w+)", \w+, REMOTE.*\n((?:(?!COMMAND).*\n)*)')
        forms = {f"{name} {verb}".strip() for name, rest in commands for verb in re.findall(r'FORM\("([a-z]*)', rest)}
        missing = {form for form in forms if not any(call.startswith(form + " ") for call in run)}
        # mount, report and spool send have their own tests of rights, and bench takes seconds. history check needs no
        # right, since it asks no server: history_saving.py runs it without one.
        self.assertEqual(missing, {"mount", "report", "spool send", "bench", "history check"})


if __name__ == "__main__":
    member.main()
