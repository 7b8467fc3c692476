"""Large bodies, which a member decodes in steps and one at a time, and long runs of empty records."""

import contextlib
import functools
import gzip
import http.client
import signal

import search_path  # noqa: F401
import member
from cluster import ClusterTest
from http_client import Door, client_context, encode, together
from wait import until

COUNT = 10_000
NDJSON = "application/x-ndjson"


def values(name):
    return [b"%s %d\n" % (name.encode(), number) for number in range(COUNT)]


def strings(name):
    return [f'"{encode(value)}"' for value in values(name)]


class Batches(ClusterTest):
    """One member with TLS, where a client that hangs up ends its connection."""

    count = 1

    def add_member(self, number, *more):
        return super().add_member(number, "--http", f"{self.net}.{number}:7480", *more)

    def setUp(self):
        super().setUp()
        self.door = self.door_of("ann")

    def door_of(self, name):
        folder = f"{self.authority.name}/{name}"
        self.cert("client", self.authority.name + "/ca", name, "--out", folder)
        return Door(f"{self.net}.1:7480", client_context(folder))

    def joined(self, query=""):
        return self.door.get("/v1/records" + query, Accept="application/octet-stream").body

    def logged_in(self, door):
        connection = self.enterContext(contextlib.closing(door.connect()))
        connection.request("GET", "/v1/logs/log")
        connection.getresponse().read()
        return connection

    def send_packed(self, connection, name):
        body = gzip.compress(b'""\n' * (COUNT - 1) + f'"{encode(name.encode())}"'.encode())
        connection.request("POST", "/v1/records", body, {"Content-Type": NDJSON, "Content-Encoding": "gzip"})

    def test_each_of_many_bodies_is_appended_whole_or_not_at_all(self):
        def post(name, path, body, kind, **headers):
            answers[name] = self.door.post(path, body, kind, **headers)
        answers, bind = {}, functools.partial
        together(bind(post, "ndjson", "/v1/records", "\n".join(strings("ndjson")), NDJSON),
                 bind(post, "flawed", "/v1/records", "\n".join([*strings("flawed"), "1"]), NDJSON),
                 bind(post, "array", "/v1/records", f"[{','.join(strings('array'))}]", "application/json"),
                 bind(post, "lines", "/v1/lines", b"".join(values("lines")), "text/plain"),
                 bind(post, "gzip", "/v1/lines", gzip.compress(b"".join(values("gzip"))), "text/plain",
                      Content_Encoding="gzip"))
        self.assertIn(f"record {COUNT}: ", answers.pop("flawed").json["error"]["message"])
        order = sorted(answers, key=lambda name: answers[name].json["offset"])
        self.assertEqual(len(order), 4)
        self.assertEqual(self.joined(), b"".join(value for name in order for value in values(name)))

    def test_a_whole_body_is_appended_although_its_client_hangs_up(self):
        for name in "ab":
            connection = self.logged_in(self.door)
            self.send_packed(connection, name)
            connection.close()
        until(lambda: sorted(self.joined()) == list(b"ab"), what="both bodies are appended")

    def test_many_bodies_of_one_principal_let_that_of_another_pass(self):
        connections = [self.logged_in(self.door) for _ in range(10)] + [self.logged_in(self.door_of("bob"))]
        self.member.process.send_signal(signal.SIGSTOP)
        for connection in connections:
            self.send_packed(connection, "b" if connection is connections[-1] else "a")
        self.member.process.send_signal(signal.SIGCONT)
        self.assertEqual({connection.getresponse().status for connection in connections}, {http.client.CREATED})
        self.assertEqual(sorted(self.joined()), list(b"a" * 10 + b"b"))
        self.assertNotEqual(self.joined()[-1:], b"b")

    def test_a_member_stops_while_bodies_wait(self):
        for connection in [self.logged_in(self.door) for _ in range(10)]:
            self.send_packed(connection, "a")
            connection.close()
        self.assertEqual(self.member.stop(), 0)

    def test_a_read_goes_on_after_many_empty_records(self):
        for _ in range(3):
            self.assertEqual(self.door.post("/v1/lines", b"\n", "text/plain").status, 201)
            for _ in range(2):
                self.assertEqual(self.door.post("/v1/records", '""\n' * 50_000, NDJSON).status, 201)
        self.assertEqual(self.joined(), b"\n" * 3)


if __name__ == "__main__":
    member.main()
