"""Ids and keys that do not fit into a member's memory are refused by name, and it serves all else."""

import json
import re
import socket

import search_path  # noqa: F401
from cluster import clog
from crowd import GRPC_PORT, HOST, HTTP_PORT, LISTENERS, CrowdTest, http_request
from http_client import Door
from member import main, read, sanitized

SMALL = (*LISTENERS, "--memory", "64MiB")
LINKS, DEPTH = 200, 25


class Tables(CrowdTest):
    limit_s = 240

    def setUp(self):
        if sanitized():
            self.skipTest("a sanitizer needs more memory than the limit")
        super().setUp()
        self.door = Door(f"{HOST}:{HTTP_PORT}", None, 60)

    def restart(self, options):
        self.disconnect()
        self.assertEqual(self.member.stop(), 0)
        self.member.options = options
        self.member.start()

    def clog(self, *words):
        return self.run_program([clog(), "--server", f"{HOST}:{GRPC_PORT}", *words], quiet=False).decode()

    def metric(self, name):
        return float(re.search(rf"^clog_{name} (\S+)$", read(self.member.path("status/metrics")).decode(), re.M)[1])

    def post(self, token, name):
        return self.door.post("/v1/records", b"x", Authorization=f"Bearer {token}", Idempotency_Key=name)

    def use_ids(self, token, first, count):
        """Returns whether one was refused."""
        form = http_request("/v1/records", "POST", f"Authorization: Bearer {token}\r\nContent-Length: 1\r\n"
                            "Content-Type: application/octet-stream\r\nIdempotency-Key: %d\r\n") + b"x"
        links = [socket.create_connection((HOST, HTTP_PORT), 60) for _ in range(LINKS)]
        self.sockets += links
        refused = False
        for begin in range(first, first + count, LINKS * DEPTH):
            for number, link in enumerate(links):
                link.sendall(b"".join(form % (begin + DEPTH * number + i) for i in range(DEPTH)))
            for link in links:
                answers = b""
                while answers.count(b"HTTP/1.1 ") < DEPTH or not answers.rstrip().endswith(b"}"):
                    answers += link.recv(65536) or self.fail("the member has closed a connection")
                refused |= b"TOO_MANY_IDS" in answers
        return refused

    def test_ids(self):
        self.member.options = SMALL
        self.member.start()
        shop, bulk = (self.clog("token", "create", name, "--grant", "produce").strip() for name in ("shop", "bulk"))
        self.clog("ids", "1h")
        most = int(self.metric("ids_max"))
        self.assertIn(most, range(100_000, 300_000))
        self.assertTrue(self.use_ids(bulk, 0, most + 1))
        self.assertEqual((self.metric("ids"), json.loads(self.clog("status", "--json"))["ids"]), (most, most))
        self.clog("status")
        self.assertIn(f"append ids: {most} of at most {most}", self.complaint)
        self.assertEqual([self.post(bulk, "new").status, self.post(bulk, "7").status, self.post(shop, "a").status],
                         [503, 201, 201])
        self.assertIn(f"principal=token:bulk holder=token:bulk held={most}", self.member.told())

        self.restart(SMALL)  # It has not seen the holder since.
        self.assertTrue(self.use_ids(shop, 0, most // 20))
        self.assertIn("principal=token:shop holder=token:bulk", self.member.told())

        self.restart(LISTENERS)
        self.assertFalse(self.use_ids(bulk, 10 * most, most // 10))
        self.restart(SMALL)
        self.assertEqual(self.post(shop, "b").headers["clog-refusal"], "TOO_MANY_IDS")
        self.assertIn("event=limit_reached pool=memory", self.member.told())
        self.assertEqual((self.door.post("/v1/records", b"x").status, read(self.member.path("status/health"))),
                         (201, b"ok\n"))
        self.assert_peak(32)
        self.clog("ids", "off")
        self.clog("ids", "on")
        self.assertEqual(self.post(shop, "b").status, 201)

    def test_keys(self):
        self.member.start()
        self.shell("mkdir mnt/many mnt/few; echo yes > mnt/many/compact; echo yes > mnt/few/compact; "
                   "echo blue > mnt/few/keys/colour")
        for first in range(0, 400_000, 20_000):
            body = b"".join(b'{"key_text":"%0200d","value":"eA=="}\n' % key for key in range(first, first + 20_000))
            self.assertEqual(self.door.post("/v1/logs/many/records", body, "application/x-ndjson").status, 201)
        self.restart(SMALL)
        self.assertEqual(self.door.get("/v1/logs/many/keys/%0200d" % 7).headers["clog-refusal"], "TOO_MANY_KEYS")
        self.assertIn("event=limit_reached pool=memory", self.member.told())
        self.assertEqual(read(self.member.path("few/keys/colour")), b"blue\n")
        again = b"".join(body.splitlines(keepends=True)[:1000])
        self.assertEqual(self.door.post("/v1/logs/many/records", again, "application/x-ndjson").status, 201)
        self.clog("log", "compact", "many")
        self.assertEqual(self.clog("read", "many", "0..", "--kept"), "x" * 400_000)
        self.assert_peak(64)


if __name__ == "__main__":
    main(real_segments=True)
