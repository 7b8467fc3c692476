"""docs/operate/proxies.md: its examples, as they stand there, serve all that the page says by nginx and HAProxy."""

import asyncio
import contextlib
import json
import os
import re
import socket
import ssl
import subprocess
import unittest.mock

import grpc
import websockets.client

import search_path  # noqa: F401
import member
import proxy
from http_client import Door, Events, encode
from stubs import Client

PAGE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..", "docs/operate/proxies.md")
NAME = "log.example.com"
ORIGIN = "https://" + NAME
JSON = "application/json"
# What Debian's configuration has around the examples.
NGINX = "user www-data; daemon off; pid nginx.pid; error_log stderr; events {}\n" \
        "http { access_log off; include clog.conf; }"
HAPROXY = "global\n    user haproxy\n    crt-base %s\ndefaults\n    timeout connect 5s\n    timeout client 50s\n" \
          "    timeout server 50s\n"


def resolve(host, *more, **options):
    """The name leads to this machine."""
    return RESOLVE("127.0.0.1" if host == NAME else host, *more, **options)


RESOLVE = socket.getaddrinfo


class Examples(member.MemberTest):
    """A member that is started as the page says, and a proxy before it."""

    def new_member(self, name="one", *options):
        with open(PAGE, encoding="utf-8") as page:
            text = page.read()
        self.nginx, self.haproxy = re.findall("```(?:nginx|text)\n(.*?)```", text, re.S)
        words = re.search("(?m)^    (clogd --data /var/lib/clog .*)", text).group(1).split()
        return super().new_member(name, *words[3:], *options)

    def setUp(self):
        super().setUp()
        patch = unittest.mock.patch("socket.getaddrinfo", resolve)
        patch.start()
        self.addCleanup(patch.stop)
        self.folder = self.member.folder
        os.chmod(self.folder, 0o755)
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                        "-subj", "/CN=" + NAME, "-addext", "subjectAltName=DNS:" + NAME, "-keyout", "key.pem", "-out",
                        "ca.pem"], cwd=self.folder, check=True, capture_output=True, timeout=20)
        both = member.read(self.folder + "/ca.pem") + member.read(self.folder + "/key.pem")
        self.write(NAME + ".pem", both.decode())
        made = Door("127.0.0.1:8080").post("/v1/tokens", '{"name":"app","grants":["produce","consume"]}', JSON)
        self.token = made.json["token"]
        self.bearer = "Bearer " + self.token
        self.tls = ssl.create_default_context(cafile=self.folder + "/ca.pem")
        self.door = Door(NAME + ":443", self.tls)

    def write(self, name, text):
        with open(f"{self.folder}/{name}", "w", encoding="ascii") as file:
            file.write(text)

    def test_nginx(self):
        self.write("clog.conf", self.nginx)
        self.write("nginx.conf", NGINX)
        proxy.start(self, self.folder, ["nginx", "-p", self.folder, "-c", "nginx.conf"], self.door)
        self.use_all()

    def test_haproxy(self):
        self.write("haproxy.cfg", HAPROXY % self.folder + self.haproxy)
        proxy.start(self, self.folder, ["haproxy", "-db", "-f", "haproxy.cfg"], self.door)
        self.use_all()

    def use_all(self):
        """Uses each way in through the proxy."""
        self.assertEqual(self.door.get("/readyz").status, 200)
        self.assertEqual(self.door.get("/v1/records").status, 403, "the proxy's own user has no rights")
        large = self.door.get("/v1/records", Authorization="Bearer " + "x" * 12000)
        self.assertEqual((large.status, large.code), (401, "EKEYREJECTED"))  # with large_client_header_buffers in nginx
        records = [bytes([number]) * 1_000_000 for number in range(8)]
        batch = json.dumps([encode(record) for record in records])
        made = self.door.post("/v1/records", batch, JSON, Authorization=self.bearer, Origin=ORIGIN)
        self.assertEqual((made.status, made.body), (201, b'{"offset":0,"count":8}\n'))
        for origin in ("https://evil.example", ORIGIN + ":8443"):
            refused = self.door.post("/v1/records", b"x", Authorization=self.bearer, Origin=origin)
            self.assertEqual((refused.status, refused.code), (403, "EACCES"))
        joined = self.door.get("/v1/records", Authorization=self.bearer, Accept="application/octet-stream")
        self.assert_same(joined.body, b"".join(records), "all records")
        with contextlib.closing(Events(self.door, "/v1/tail?from=8", Authorization=self.bearer)) as events:
            asyncio.run(self.use_websocket())
            self.assertEqual(json.loads(events.next()["data"])["value"], encode(b"told"))
        self.use_grpc()
        proxy.stop(self)

    async def use_websocket(self):
        options = {"ssl": self.tls, "origin": ORIGIN, "extra_headers": {"Authorization": self.bearer}}
        async with websockets.client.connect(f"wss://{NAME}/v1/tail", **options) as tail:
            made = await asyncio.to_thread(self.door.post, "/v1/records", b"told", Authorization=self.bearer)
            self.assertEqual(made.status, 201)
            self.assertEqual(json.loads(await tail.recv())["value"], encode(b"told"))

    def use_grpc(self):
        with contextlib.closing(Client("127.0.0.1:443", self.folder, NAME, self.token)) as client:
            self.assertEqual(client.produce(b"by gRPC"), 9)
            stream = client.follow(8)
            self.assertEqual([next(stream).record.value for _ in range(2)], [b"told", b"by gRPC"])
            self.assertEqual(client.produce(b"while it is followed"), 10)
            self.assertEqual(next(stream).record.value, b"while it is followed")
            stream.cancel()
        with contextlib.closing(Client("127.0.0.1:443", self.folder, NAME, bare=True)) as nobody:
            with self.assertRaises(grpc.RpcError) as raised:
                nobody.consume(0)
            self.assertEqual(raised.exception.code(), grpc.StatusCode.PERMISSION_DENIED)


if __name__ == "__main__":
    member.main()
