"""Servers on loopback that keep history, as rclone's remote `store`. Their keys are made up and their endpoint is
explicit, so rclone looks for no cloud's credentials."""

import asyncio
import base64
import collections
import hashlib
import http.server
import json
import os
import re
import socket
import subprocess
import threading
import urllib.parse

from wait import until

WEED = "/opt/clog-tests/seaweedfs/bin/weed"  # from `dev/deps s3`
PORT, COUNTED_PORT = 8333, 8334


def listens(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


class Store:
    """`place` names it to clog, in a process with `environment`. Its files outlast a kill."""

    place = "rclone:store:bucket/clog"

    def __init__(self, folder):
        self.folder, self.process = folder, None
        os.makedirs(folder + "/data")
        self.environment = {"RCLONE_CONFIG": folder + "/rclone.conf", "HOME": folder, "AWS_CA_BUNDLE": "",
                            "AWS_EC2_METADATA_DISABLED": "true", "NO_PROXY": "127.0.0.1"}
        self.use_port(PORT)

    def use_port(self, port):
        with open(self.environment["RCLONE_CONFIG"], "w", encoding="ascii") as file:
            file.write("[store]\n" + self.remote(f"http://127.0.0.1:{port}"))

    def rclone(self, *words):
        """Whether it succeeds."""
        return subprocess.run(["rclone", "--retries=1", "--low-level-retries=1", *words], capture_output=True,
                              env=os.environ | self.environment, timeout=600, check=False).returncode == 0

    def start(self):
        with open(self.folder + "/said", "ab") as said:
            self.process = subprocess.Popen(self.command(), stdin=subprocess.DEVNULL, stdout=said, stderr=said,
                                            cwd=self.folder, env=os.environ | self.environment)
        until(lambda: listens(PORT) and self.rclone("copyto", "-I", self.folder + "/rclone.conf", "store:bucket/ready")
              and self.rclone("cat", "store:bucket/ready"), 90, "the store takes a file, and gives it back")

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait(20)
        self.process = None

    def download(self, folder):
        """Copies the place."""
        assert self.rclone("copy", self.place.removeprefix("rclone:"), folder)


class WebDav(Store):
    """Debian's rclone as the server. It writes in place, so a killed upload leaves a part of a file."""

    def remote(self, url):
        return f"type = webdav\nurl = {url}\n"

    def command(self):
        os.makedirs(self.folder + "/data/bucket/clog", exist_ok=True)
        return ["rclone", "serve", "webdav", "--addr", f"127.0.0.1:{PORT}", "--dir-cache-time=0", "data"]


class S3(Store):
    """SeaweedFS."""

    def remote(self, url):
        return (f"type = s3\nprovider = Other\nenv_auth = false\naccess_key_id = made-up\n"
                f"secret_access_key = made-up-too\nendpoint = {url}\n")

    def command(self):
        assert os.path.exists(WEED), "SeaweedFS is missing: run 'dev/deps s3'"
        with open(self.folder + "/s3.json", "w", encoding="ascii") as file:
            json.dump({"identities": [{"name": "test", "actions": ["Admin", "Read", "Write", "List"], "credentials": [
                {"accessKey": "made-up", "secretKey": "made-up-too"}]}]}, file)
        return [WEED, "server", "-ip=127.0.0.1", "-dir=data", "-s3", f"-s3.port={PORT}", "-s3.config=s3.json",
                "-master.telemetry=false", "-master.peers=none", "-master.volumeSizeLimitMB=2048", "-volume.max=64"]


class AmazonRequest(http.server.BaseHTTPRequestHandler):
    """Answers for an Amazon, with ids as long as the real ones."""

    protocol_version = "HTTP/1.1"

    def log_message(self, *_):
        pass

    def answer(self, status, body=b"", **headers):
        self.send_response(status)
        headers |= {"Content-Length": len(body), "x-amz-request-id": "R" * 16, "x-amz-id-2": "h" * 76,
                    "Last-Modified": "Fri, 01 Jan 2027 00:00:00 GMT"}
        for name, value in headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body if self.command != "HEAD" else b"")

    def refuse(self, status, code, message):
        self.answer(status, f"<Error><Code>{code}</Code><Message>{message}</Message></Error>".encode())

    def tag(self, data):
        return f'"{hashlib.md5(data + b"." * self.server.store.encrypts).hexdigest()}"'

    def list(self, prefix):
        objects = dict(self.server.store.objects)
        names = {prefix + "".join(key[len(prefix):].partition("/")[:2]) for key in objects if key.startswith(prefix)}
        rows = (f"<CommonPrefixes><Prefix>{name}</Prefix></CommonPrefixes>" if name.endswith("/") else
                f"<Contents><Key>{name}</Key><Size>{len(objects[name])}</Size>"
                "<LastModified>2027-01-01T00:00:00Z</LastModified></Contents>" for name in sorted(names))
        self.answer(200, f"<ListBucketResult>{''.join(rows)}</ListBucketResult>".encode())

    def join(self, key, query):
        """Begins or completes a multipart upload of one part."""
        if "uploadId" in query:
            self.server.store.objects[key] = self.server.store.parts.pop(key)
        self.answer(200, b"<Result><UploadId>1</UploadId></Result>")

    def serve(self):
        store, url = self.server.store, urllib.parse.urlparse(self.path)
        query = dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True))
        key = urllib.parse.unquote(url.path).partition("/bucket/")[2]
        data = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        verb = self.command if key else "LIST"
        store.requests[verb] += 1
        if verb in store.refusals:
            self.refuse(403, *store.refusals[verb])
        elif verb == "LIST":
            self.list(query.get("prefix", ""))
        elif verb == "POST":
            self.join(key, query)
        elif verb == "PUT" and self.headers["Content-MD5"] != base64.b64encode(hashlib.md5(data).digest()).decode():
            self.refuse(400, "InvalidRequest", "a bucket with Object Lock needs a checksum with each upload")
        elif verb == "PUT":
            (store.parts if "uploadId" in query else store.objects)[key] = data
            self.answer(200, ETag=self.tag(data))
        elif key in store.objects:
            self.answer(200, store.objects[key], ETag=self.tag(store.objects[key]))
        else:
            self.refuse(404, "NoSuchKey", "The specified key does not exist.")

    do_GET = do_HEAD = do_POST = do_PUT = do_DELETE = serve


class Amazon(S3):
    """A stand-in for a bucket with Object Lock. `refusals` maps PUT, GET, HEAD or LIST to a code and a message. If it
    `encrypts`, an ETag is not the MD5 that it seems to be, as with SSE-KMS."""

    def start(self):
        self.objects, self.parts, self.requests, self.encrypts = {}, {}, collections.Counter(), False
        self.refusals = {"DELETE": ("AccessDenied", "Access Denied")}
        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", PORT), AmazonRequest)
        self.server.store = self
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def kill(self):
        self.server.shutdown()
        self.server.server_close()


class Counter:
    """A proxy in front of a store, which counts the requests by their methods, and delays each."""

    def __init__(self, store, delay_s=0.0):
        self.requests, self.delay_s = collections.Counter(), delay_s
        self.loop = asyncio.new_event_loop()
        self.server = self.loop.run_until_complete(asyncio.start_server(self.serve, "127.0.0.1", COUNTED_PORT))
        threading.Thread(target=self.loop.run_forever, daemon=True).start()
        store.use_port(COUNTED_PORT)

    def close(self):
        self.loop.call_soon_threadsafe(self.server.close)
        until(lambda: not listens(COUNTED_PORT))

    def take(self):
        """The counts since the last call."""
        counts, self.requests = self.requests, collections.Counter()
        return counts

    async def copy(self, source, sink, counts):
        """A client sends no request before the last one's answer, so each begins a read."""
        try:
            while data := await source.read(1 << 20):
                if counts and (request := re.match(rb"([A-Z]+) /\S* HTTP/1\.1\r\n", data)):
                    self.requests[request[1].decode()] += 1
                    due = self.loop.create_future()
                    self.loop.call_later(self.delay_s, due.set_result, None)
                    await due
                sink.write(data)
                await sink.drain()
        except ConnectionError:
            pass
        sink.close()

    async def serve(self, from_client, to_client):
        from_store, to_store = await asyncio.open_connection("127.0.0.1", PORT, limit=1 << 20)
        await asyncio.gather(self.copy(from_client, to_store, True), self.copy(from_store, to_client, False))
