"""Named readers and ?since= over HTTP."""

import contextlib
import json
import pathlib
import re
import tempfile
import urllib.parse

import search_path  # noqa: F401
import member
from http_calls import HttpTest
from http_client import Events, WebSocket, encode
from http_logs import ORDERS, MembersTest

READER = ORDERS + "/readers/billing"
BYTES = {"Accept": "application/octet-stream"}


def fill(door):
    door.create_log("orders")
    for record in "abcd":
        door.post(ORDERS + "/records", record)
    assert door.ask("PUT", READER).status == 201


def ack(answer):
    return "?ack=" + (answer.headers["Clog-Receipt"] if answer else "")


def take(door, last=None, query=""):
    return door.ask("POST", f"{READER}/next{ack(last)}{query}", **BYTES)


def work(door, query="wait=0"):
    return door.ask("POST", f"{READER}/take?{query}")


def say(door, word, job, query=""):
    return door.ask("POST", f"{READER}/{word}?receipt={job.headers['Clog-Receipt']}{query}")


def holders(door):
    return [(row["offset"], row["attempt"], row["worker"]) for row in door.get(READER + "/holders").json["holders"]]


@contextlib.contextmanager
def waiting(door, last=None):
    """A connection on which a consumer waits."""
    with contextlib.closing(door.connect()) as connection:
        connection.request("POST", f"{READER}/next{ack(last)}&wait=600", None, BYTES)
        door.get(READER)  # is answered after the consumer's lookup
        yield connection


class Readers(HttpTest):
    """One member with four records and a reader."""

    def setUp(self):
        super().setUp()
        fill(self.door)

    def test_since_finds_the_first_record_of_a_time(self):
        door = self.door
        when = door.get(ORDERS + "/records/2", Accept="application/json").json["time"]
        for since, records in ((when, b"cd"), (when + "&limit=1", b"c"), (when.replace("Z", "+00:00"), b"cd"),
                               (urllib.parse.quote_plus(when.replace("T", " ").replace("Z", " +0000")), b"cd"),
                               ("2+days", b"abcd"), ("0", b"abcd"), ("2500-01-01", b"")):
            self.assertEqual(door.get(f"{ORDERS}/records?since={since}", **BYTES).body, records, since)
        for headers, first in (({}, "2"), ({"Last-Event-ID": "0"}, "1")):
            with contextlib.closing(Events(door, f"{ORDERS}/tail?since={when}", **headers)) as events:
                self.assertEqual(events.next()["id"], first)
        with contextlib.closing(WebSocket(door, f"{ORDERS}/tail?since={when}")) as socket:
            self.assertEqual(json.loads(socket.next()[1])["value"], encode(b"c"))
        door.ask("PUT", f"{READER}/offset?since={when}")
        self.assertEqual(door.get(READER + "/offset").json, 2)
        with contextlib.closing(Events(door, ORDERS + "/tail?since=2500-01-01")) as events:
            door.post(ORDERS + "/records", b"early")
            door.remove_log("orders")
            self.assertEqual(events.next().get("event"), "removed")

    def test_readers_are_listed_changed_and_measured(self):
        door = self.door
        self.assertEqual(door.ask("PUT", ORDERS + "/readers/audit?from=3", If_None_Match="*").status, 201)
        door.ask("PUT", READER + "/offset", "1\n")
        door.ask("PUT", READER + "/keep", "true")
        self.assertEqual([dict(list(row.items())[:5]) for row in door.get(ORDERS + "/readers").json["readers"]],
                         [{"name": "audit", "offset": 3, "lag": 1, "keep": False, "skipped": 0},
                          {"name": "billing", "offset": 1, "lag": 3, "keep": True, "skipped": 0}])
        self.assertEqual(door.get("/v1/logs/log/readers").json, {"readers": []})
        self.assertIn(b'\nclog_reader_lag_records{log="orders",reader="billing"} 3\n', door.get("/metrics").body)
        for setting, first in ((True, 0), (False, 1)):
            door.ask("PUT", ORDERS + "/whole_parts", json.dumps(setting))
            self.assertIs(door.get(ORDERS + "/whole_parts").json, setting)
            self.assertEqual(door.ask("DELETE", ORDERS + "/records?below=1").json, {"first_offset": first})

    def test_mistakes_are_refused_and_move_nothing(self):
        receipt = ack(take(self.door))
        for method, rest, body in (
                ("PUT", "/offset", "5"), ("PUT", "/offset", "-1"), ("PUT", "/offset", ""), ("PUT", "/offset", "1\0x"),
                ("PUT", "/offset?since=1h", "1"), ("PUT", "/offset?since=soon", ""), ("PUT", "2?since=1h&from=0", ""),
                ("PUT", "2?since=" + "0" * 99, ""), ("PUT", "/keep", "maybe"), ("PUT", "%22", ""),
                ("PUT", "x" * 256, ""), ("PUT", "2", "{}"), ("POST", "/next?wait=601", ""),
                ("POST", "/next?lease=601", ""), ("POST", "/next", "x"), ("POST", "/release", ""),
                ("POST", "/next" + receipt[:-1], ""), ("POST", "/next" + receipt[:-1] + "f", "")):
            self.refuse(self.door.ask(method, READER + rest, body), 400, "EINVAL")
        self.refuse(self.door.post(READER + "/next", "", "text/plain", User_Agent="Mozilla/5.0"), 415, "EINVAL")
        self.refuse(self.door.ask("PUT", READER), 409, "EEXIST")
        self.refuse(self.door.ask("POST", READER + "2/next"), 404, "ENOENT")
        self.assertEqual(self.door.get(READER + "/offset").json, 0)

    def test_only_a_current_receipt_acknowledges(self):
        door = self.door
        first = take(door)
        lost, again = take(door, first, "&limit=2"), take(door, first, "&limit=2")
        self.assertEqual((first.body, lost.body, again.body), (b"a", b"bc", b"bc"))
        self.assertEqual(door.get(READER + "/offset").json, 1)
        door.ask("PUT", READER + "/offset", "0")
        moved = take(door, again)
        self.assertEqual(moved.body, b"a")
        door.ask("DELETE", ORDERS + "/records?below=3")
        last = take(door, moved)
        self.assertEqual((last.body, last.headers["Clog-Trimmed"]), (b"d", "2"))
        door.ask("DELETE", READER)
        door.ask("PUT", READER)
        self.refuse(take(door, last), 410, "EIDRM")

    def test_a_lease_keeps_others_out_until_the_release(self):
        first = take(self.door, None, "&lease=600")
        self.refuse(take(self.door, None, "&wait=4"), 409, "EBUSY")
        with waiting(self.door) as other:
            self.assertEqual(self.door.ask("POST", READER + "/release" + ack(first)).json, {"offset": 1})
            self.assertEqual(other.getresponse().read(), b"b")

    def test_what_a_vanished_client_had_comes_again(self):
        take(self.door, take(self.door, None, "&lease=600"), "&lease=1")
        self.assertEqual(take(self.door).body, b"b")

    def test_a_wait_ends_with_a_record_a_removal_or_a_stop(self):
        door = self.door
        with waiting(door, take(door, None, "&limit=9")) as connection:
            door.post(ORDERS + "/records", b"e")
            last = connection.getresponse()
            self.assertEqual(last.read(), b"e")
        with waiting(door, last) as connection:
            door.ask("DELETE", READER)
            self.assertEqual(connection.getresponse().status, 410)
        door.ask("PUT", READER)
        take(door, None, "&lease=600")
        with waiting(door) as connection:
            self.member.stop()
            self.assertEqual(connection.getresponse().status, 503)

    def test_the_loop_in_the_manual_works(self):
        manual = (pathlib.Path(__file__).resolve().parents[3] / "docs/reference/http.md").read_text()
        loop = re.search(r"    while :; do\n.*?    done\n", manual, re.S).group()
        with tempfile.TemporaryDirectory() as folder:
            self.shell(f"cd {folder}; receipt=; reader=http://{self.address}{READER}\n"
                       f"handle() {{ cat >> all; ! grep -q d all || exit 0; }}\n{loop}")
            self.assertEqual(pathlib.Path(folder, "all").read_text(), "abcd")
        self.assertEqual(self.door.get(READER + "/offset").json, 3)


class Workers(HttpTest):
    """Work queues at one member."""

    def setUp(self):
        super().setUp()
        fill(self.door)
        self.door.create_log("failed")

    def deliver(self, settings):
        self.assertEqual(self.door.ask("PUT", READER + "/delivery", settings).status, 200)

    def test_settings_are_text_or_json_and_mistakes_change_nothing(self):
        door, wanted = self.door, {"in_flight": 2, "timeout_ms": 90000, "attempts": 3, "dead_letter": "failed"}
        default = door.get(READER + "/delivery").body
        for settings in (json.dumps(wanted), json.dumps(wanted | {"timeout_ms": "90s"}),
                         "in_flight=2 timeout=1.5m attempts=3 dead_letter=failed\n"):
            self.deliver(default)
            self.assertEqual(door.get(READER + "/delivery").body, default)
            self.deliver(settings)
            self.assertEqual(door.get(READER + "/delivery").json, wanted)
        for settings in ("", "{", '{"x":1}', '{"in_flight":1025}', '{"timeout_ms":-1}', '{"attempts":1}',
                         '{"attempts":1,"dead_letter":"failed in_flight=9"}', "attempts=1 dead_letter=orders"):
            self.refuse(door.ask("PUT", READER + "/delivery", settings), 400, "EINVAL")
        self.refuse(door.ask("PUT", READER + "/delivery", "attempts=1 dead_letter=missing"), 404, "ENOENT")
        self.assertEqual(door.get(READER + "/delivery").json, wanted)
        job, held = work(door), "?receipt=" + "0" * 7 + "1" * 49
        for path in "/ok", "/ok?receipt=x", "/ok" + held, "/take?wait=601", "/take" + held, "/working?wait=1":
            self.refuse(door.ask("POST", READER + path), 400, "EINVAL")
        self.assertEqual(door.ask("DELETE", READER).status, 200)
        door.ask("PUT", READER)
        self.refuse(say(door, "ok", job), 410, "EIDRM")

    def test_a_consumer_gets_only_what_workers_have_left(self):
        door = self.door
        self.deliver("in_flight=3")
        jobs = [work(door) for _ in range(4)]
        self.assertEqual([(job.status, job.body) for job in jobs], [(200, b"a"), (200, b"b"), (200, b"c"), (204, b"")])
        self.assertEqual(holders(door), [(offset, 1, "user:0") for offset in range(3)])
        self.assertEqual([say(door, *words).status for words in (("ok", jobs[1]), ("ok", jobs[1]), ("fail", jobs[0]),
                                                                 ("fail", jobs[2]), ("ok", jobs[0]))],
                         [204, 409, 204, 204, 409])
        self.assertEqual(door.get(READER).json["lag"], 3)
        first = take(door, None, "&limit=9")
        self.assertEqual((first.body, holders(door)), (b"a", [(0, 0, "user:0")]))
        self.assertEqual(take(door, first, "&limit=9").body, b"cd")
        door.ask("DELETE", ORDERS + "/records?below=4")
        self.assertEqual(door.get(READER + "/skipped").json, 2)

    def test_a_vanished_worker_and_a_slow_consumer_lose_their_record(self):
        door = self.door
        lost = work(door, "wait=20")
        self.assertEqual(say(door, "working", lost, "&lease=0").status, 204)
        again = work(door, "wait=20")
        self.assertEqual((again.body, again.headers["Clog-Attempt"]), (b"a", "2"))
        self.refuse(say(door, "ok", lost), 409, "EBUSY")
        self.assertEqual([work(door, "wait=1").status, say(door, "ok", again).status], [204, 204])
        self.deliver("timeout=200ms")
        self.assertEqual([take(door, None, "&lease=600").body, work(door, "wait=15").body], [b"b", b"b"])

    def test_the_manuals_worker(self):
        self.deliver("attempts=2 dead_letter=failed")
        manual = (pathlib.Path(__file__).resolve().parents[3] / "docs/reference/http.md").read_text()
        loop = re.findall(r"    while :; do\n.*?    done\n", manual, re.S)[1]
        with tempfile.TemporaryDirectory() as folder:
            self.shell(f"cd {folder}; reader=http://{self.address}{READER}\n"
                       f"handle() {{ cat >> all; ! grep -q d all || exit 0; ! grep -q b record; }}\n{loop}")
            self.assertEqual(pathlib.Path(folder, "all").read_text(), "abbcd")
        self.assertEqual(self.door.get("/v1/logs/failed/records", **BYTES).body, b"b")


class Members(MembersTest):
    """Readers across members, and rights."""
    level = 1  # the first reader raises it, which takes admin

    def test_a_consumer_goes_from_member_to_member_and_is_replaced(self):
        tls, leader, last = self.client("ops"), self.leading(), None
        fill(self.door(leader, tls))
        members = sorted(self.members, key=lambda one: one is not leader)
        for one, record, lease in zip(members, (b"a", b"b", b"c"), (600, 600, 0)):
            last = take(self.door(one, tls), last, f"&lease={lease}")
            self.assertEqual(last.body, record)
        members[-1].kill()
        self.assertEqual(take(self.door(leader, tls)).body, b"c")

    def test_a_workers_requests_go_to_any_member(self):
        tls = self.client("ops")
        fill(self.door(self.leading(), tls))
        doors = [self.door(one, tls) for one in self.members]
        for number, record in enumerate((b"a", b"b", b"c")):
            first, second, third = doors[number:] + doors[:number]
            self.assertEqual(say(third, "release", work(second, "wait=15")).status, 204)
            job = work(first, "wait=15")
            self.assertEqual((job.body, job.headers["Clog-Attempt"]), (record, "1"))
            self.assertEqual(say(second, "working", job).status, 204)
            self.assertEqual(holders(first), [(number, 1, "cert:ops")])
            self.assertEqual(say(third, "ok", job).status, 204)
        self.assertEqual((doors[0].get(READER + "/offset").json, holders(doors[0])), (3, []))

    def test_what_changes_retention_or_the_format_takes_admin(self):
        ops, ann, eve = (self.door(self.member, self.client(name)) for name in ("ops", "ann", "eve"))
        rules = "p, ops, *, *\np, eve, *, produce\np, eve, log, consume\n"
        ops.ask("PUT", "/v1/acl", rules + "p, ann, orders, consume\n")
        self.assertEqual(eve.ask("PUT", "/v1/logs/log/readers/first").status, 403)
        fill(ops)
        ops.ask("PUT", READER + "/keep", "true")
        for method, path, body, status in (
                ("GET", ORDERS + "/readers", None, 200), ("GET", READER, None, 200),
                ("POST", READER + "/next", None, 200),
                ("PUT", READER + "2", None, 201), ("PUT", READER + "2/offset", "1", 200),
                ("PUT", READER + "2/keep", "true", 403), ("DELETE", READER + "2", None, 200),
                ("PUT", READER + "/offset", "1", 403), ("DELETE", READER, None, 403),
                ("PUT", ORDERS + "/whole_parts", "true", 403)):
            self.assertEqual([one.ask(method, path, body).status for one in (eve, ann)], [403, status], (method, path))
        with waiting(ann) as connection:
            ops.ask("PUT", "/v1/acl", rules)
            self.assertEqual(connection.getresponse().status, 403)
        self.assertEqual(ops.ask("DELETE", READER).status, 200)


if __name__ == "__main__":
    member.main()
