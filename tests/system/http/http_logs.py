"""Named logs over HTTP: their lives, caches, tails and rights."""

import contextlib
import json
import shutil
import signal
import struct

import search_path  # noqa: F401
import member
from cluster import ClusterTest
from http_calls import HttpTest
from http_client import Door, Events, WebSocket, client_context, encode
from wait import until

ORDERS = "/v1/logs/orders"


def names(door, query="", **headers):
    return [log["name"] for log in door.get("/v1/logs" + query, **headers).json["logs"]]


class Logs(HttpTest):
    """One member with the log orders."""

    def setUp(self):
        super().setUp()
        self.first_id = self.door.create_log("orders")

    def test_a_request_may_insist_on_its_cluster(self):
        pin = "?cluster=" + self.door.get("/v1/records").headers["Clog-Cluster"]
        self.assertEqual(self.door.post("/v1/records" + pin, b"old").status, 201)
        self.refuse(self.door.get("/v1/records?cluster=x"), 400, "EINVAL")
        old = self.door.ask("PUT", "/v1/logs/log/keys/a", "old")
        self.assertEqual(self.member.stop(), 0)
        shutil.rmtree(self.member.data)
        self.member.start()
        self.refuse(self.door.post("/v1/records" + pin, b"old"), 410, "EREMCHG")
        self.refuse(self.door.get("/v1/tail" + pin, Last_Event_ID="0"), 410, "EREMCHG")
        self.assertEqual(self.door.get("/v1/records").body, b"")
        # A key's tag insists on it, too.
        self.door.ask("PUT", "/v1/logs/log/compact", "true")
        self.assertEqual([self.door.ask("PUT", "/v1/logs/log/keys/a", "new").json for _ in "12"][-1], old.json)
        self.refuse(self.door.ask("DELETE", "/v1/logs/log/keys/a", If_Match=old.headers["ETag"]), 412, "EEXIST")

    def test_a_log_has_its_own_records_and_bounds(self):
        door = self.door
        door.post("/v1/records", b"default")
        made = door.post(ORDERS + "/records", json.dumps([encode(b"a"), encode(b"b")]), "application/json")
        self.assertEqual((made.json, made.headers["Location"]), ({"offset": 0, "count": 2}, ORDERS + "/records/0"))
        self.refuse(door.post(ORDERS + "/records", b"c", Clog_Expected_Offset="1"), 412, "EEXIST")
        self.assertEqual(door.post(ORDERS + "/records", b"c", Clog_Expected_Offset="2").status, 201)
        self.assertEqual(door.get(ORDERS + "/records?from=1", Accept="application/octet-stream").body, b"bc")
        self.assertEqual(door.ask("DELETE", ORDERS + "/records?below=1").status, 200)
        self.refuse(door.get(ORDERS + "/records/0"), 410, "ESTALE")
        kept = {"bytes": 1 << 30, "seconds": 3600}
        door.ask("PUT", ORDERS + "/retention", json.dumps(kept), Content_Type="application/json")
        self.assertEqual(door.get(ORDERS + "/retention").json, kept)
        self.assertEqual(door.get(ORDERS).json, {"name": "orders", "id": self.first_id, "first_offset": 1,
                                                 "next_offset": 3, "bytes": 2, "retention": kept})
        self.assertEqual(door.get("/v1/retention").json, {"bytes": 0, "seconds": 0})
        self.assertEqual(door.get("/v1/logs/log/records/0").body, b"default")
        self.refuse(door.post("/v1/logs/none/records", b"x"), 404, "ENOENT")
        metrics = door.get("/metrics").body.decode().splitlines()
        for line in ("clog_logs 2", "clog_kept_bytes 9", 'clog_log_next_offset{log="orders"} 3', "clog_next_offset 1",
                     'clog_append_errors_total{reason="no_log"} 1'):
            self.assertIn(line, metrics)

    def test_logs_are_created_listed_and_removed(self):
        door = self.door
        self.assertIn(b" 201 ", door.raw(b"PUT /v1/logs/old HTTP/1.0\r\n\r\n"), "curl sends no length")
        door.create_log("A" * 63)
        self.assertEqual(names(door), ["A" * 63, "log", "old", "orders"])
        self.assertEqual(names(door, "?prefix=o&limit=1"), ["old"])
        self.assertEqual(door.get("/v1/logs?prefix=o&limit=1").json["count"], 2)
        self.refuse(door.ask("PUT", ORDERS), 409, "EEXIST")
        self.refuse(door.ask("PUT", ORDERS, If_None_Match="*"), 412, "EINVAL")
        self.refuse(door.ask("PUT", "/v1/logs/new", "{}"), 400, "EINVAL")
        for name in ("", ".x", "a%20b", "a%22", "a%0d%0ab", "status", "log", "Log", "A" * 256):
            self.refuse(door.ask("PUT", "/v1/logs/" + name), 400, "EINVAL")
        self.refuse(door.ask("DELETE", "/v1/logs/log"), 403, "EPERM")
        door.post(ORDERS + "/records", b"x")
        self.refuse(door.ask("DELETE", ORDERS), 409, "ENOTEMPTY")
        door.remove_log("orders")
        self.assert_told(self.member, 'command=remove_log key="" log=orders')
        for rest in ("", "/records", "/records/0", "/tail", "/retention"):
            self.refuse(door.get(ORDERS + rest), 404, "ENOENT")
        self.refuse(door.ask("DELETE", ORDERS), 404, "ENOENT")
        with contextlib.closing(WebSocket(door, ORDERS + "/tail")) as socket:
            self.assertIn(" 404 ", socket.status)

    def test_no_cache_takes_a_new_log_for_the_old_one(self):
        door, path, pin = self.door, ORDERS + "/records/0", f"?id={self.first_id}"
        door.post(ORDERS + "/records", b"same")
        old = door.get(path).headers
        self.assertEqual((old["Cache-Control"], old["Last-Modified"]), ("private, no-cache", None))
        self.assertEqual(door.get(path, If_None_Match=old["ETag"]).status, 304)
        self.assertIn("immutable", door.get(path + pin).headers["Cache-Control"])
        door.remove_log("orders")
        self.refuse(door.get(path + pin), 410, "EIDRM")
        second_id = door.create_log("orders")
        self.refuse(door.ask("DELETE", ORDERS + pin), 410, "EIDRM")
        self.refuse(door.post(ORDERS + "/records" + pin, b"x"), 410, "EIDRM")
        door.post(ORDERS + "/records", b"same")
        new = door.get(path, If_None_Match=old["ETag"])
        self.assertEqual((new.status, new.body, new.headers["Clog-Log-Id"]), (200, b"same", str(second_id)))
        self.assertEqual(door.get(path, If_Modified_Since=new.headers["Date"]).status, 200)
        self.refuse(door.get(path + pin), 410, "EIDRM")

    def test_tails_follow_their_log_until_it_is_removed(self):
        events, socket = Events(self.door, ORDERS + "/tail"), WebSocket(self.door, ORDERS + "/tail")
        self.addCleanup(events.close)
        self.addCleanup(socket.close)
        self.door.post("/v1/records", b"other")
        self.door.post(ORDERS + "/records", b"own")
        for text in (events.next()["data"], socket.next()[1]):
            self.assertEqual(json.loads(text)["value"], encode(b"own"))
        self.door.remove_log("orders")
        last = events.next()
        self.assertEqual((last["event"], json.loads(last["data"])["code"], events.next()), ("removed", "EIDRM", None))
        self.assertEqual(json.loads(socket.next()[1])["event"], "removed")
        self.assertEqual(socket.next(), (8, struct.pack(">H", 4410) + b"the log was removed"))
        self.door.create_log("orders")
        self.refuse(self.door.get(ORDERS + "/tail", Last_Event_ID=last["id"]), 410, "EIDRM")


class MembersTest(ClusterTest):
    """Three members with certificates."""

    def add_member(self, number, *more):
        return super().add_member(number, "--http", f"{self.net}.{number}:7480", *more)

    def client(self, name):
        folder = f"{self.authority.name}/{name}"
        self.cert("client", self.authority.name + "/ca", name, "--out", folder)
        return client_context(folder)

    def door(self, one, tls):
        return Door(f"{self.net}.{one.name[1:]}:7480", tls)


class Members(MembersTest):
    """Logs across members, and rights."""

    def test_a_member_that_is_behind_finds_a_new_log(self):
        tls, leader = self.client("ops"), self.leading()
        behind = next(one for one in self.members if one is not leader)
        self.door(leader, tls).create_log("first")
        with contextlib.closing(self.door(behind, tls).connect()) as connection:
            connection.connect()
            for number in range(10):
                behind.process.send_signal(signal.SIGSTOP)
                self.door(leader, tls).create_log(f"l{number}")
                connection.request("POST", f"/v1/logs/l{number}/records", '[""]', {"Content-Type": "application/json"})
                behind.process.send_signal(signal.SIGCONT)
                self.assertEqual(json.load(connection.getresponse()), {"offset": 0, "count": 1})

    def test_rights_on_one_log_give_nothing_else(self):
        ops, ann, eve = (self.door(self.member, self.client(name)) for name in ("ops", "ann", "eve"))
        ops.create_log("secret")
        inbox = ops.create_log("inbox")
        rules = "p, ops, *, *\np, ann, inbox, produce\n"
        ops.ask("PUT", "/v1/acl", rules + "p, ann, orders, *\n")
        ann.create_log("orders")
        self.assertEqual(names(ann), ["inbox", "orders"])
        self.assertEqual(ann.get("/v1/logs").json["logs"][0],
                         ops.get("/v1/logs/inbox").json | {"withheld": ["readers"]})
        self.assertEqual(ann.get("/v1/logs/inbox").json["id"], inbox)
        self.assertEqual((ann.get("/v1/logs").json["count"], eve.get("/v1/logs").status), (2, 403))
        self.assertEqual(ann.post("/v1/logs/inbox/records", b"x").status, 201)
        for reader in ("done?from=1", "slow"):
            ops.ask("PUT", "/v1/logs/inbox/readers/" + reader)
        ann.ask("PUT", ORDERS + "/readers/own")
        self.assertEqual(ops.get("/v1/logs/inbox").json["readers"],
                         {"count": 2, "max_lag": 1, "slowest": "slow", "failing": 0, "paused": 0})
        self.assertEqual([log.get("readers") for log in ann.get("/v1/logs").json["logs"]],
                         [None, {"count": 1, "max_lag": 0, "slowest": "own", "failing": 0, "paused": 0}],
                         "a producer sees no readers")
        for path in ("/v1/acl", "/v1/tokens", "/v1/members", "/v1/status", "/metrics", "/v1/records",
                     "/v1/logs/inbox/records"):
            self.assertEqual(ann.get(path).status, 403, path)
        for log in ("secret", "missing", "log"):
            for method, rest in (("GET", ""), ("PUT", ""), ("DELETE", ""), ("GET", "/records"), ("POST", "/records"),
                                 ("DELETE", "/records?below=0"), ("GET", "/records/0"), ("GET", "/tail"),
                                 ("GET", "/retention"), ("PUT", "/retention")):
                self.assertEqual(ann.ask(method, f"/v1/logs/{log}{rest}").code, "EACCES", (log, method, rest))
        self.assertEqual(ann.get(f"{ORDERS}/records/0?id={inbox}").status, 410, "an id selects no other log")
        self.assertEqual(ann.get("/v1/logs/inbox/tail").json["error"]["message"],
                         "the certificate 'ann' lacks the right 'read' on the log 'inbox'")

        token = ops.post("/v1/tokens", '{"name":"ci","grants":["observe"]}', "application/json").json["token"]
        self.assertEqual(names(eve, Authorization="Bearer " + token), ["inbox", "log", "orders", "secret"])
        self.assertEqual(eve.get("/v1/logs/inbox", Authorization="Bearer " + token).json["next_offset"], 1)

        with contextlib.closing(Events(ann, ORDERS + "/tail")) as events:
            self.assertEqual(events.answer.status, 200)
            ops.ask("PUT", "/v1/acl", rules + "p, ann, log, consume\n")
            self.assertIsNone(events.next())
        until(lambda: names(ann) == ["inbox", "log"], what="the listing follows the access list")


if __name__ == "__main__":
    member.main()
