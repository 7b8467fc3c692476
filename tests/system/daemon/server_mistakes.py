"""A newcomer's mistakes with curl and clogd: each answer names the cause and the next step, and the advice is safe."""

import os
import shlex
import shutil
import subprocess
import urllib.request

import search_path  # noqa: F401
import member

# gRPC avoids its usual port, so that clog uses the local socket, which reveals groups.
HTTP, GRPC, KAFKA, PEER = (f"127.0.0.1:{port}" for port in (7480, 8401, 9092, 7400))
LOG = HTTP + "/v1/logs/orders"
READER = LOG + "/readers/mail"
JSON = "-H Content-Type:application/json"
NOBODY = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]

# Each row has the mistake, words of the cause, and words of the next step.
CURL = [
    (f"{HTTP}/", "the URL has no path", "GET /v1/logs lists"),
    (f"{HTTP}/ -d hi", "Content-Type", "/lines appends"),
    (f"{GRPC}/v1/logs", "--grpc port", "--http"),
    (f"{GRPC}/v1/logs --http2-prior-knowledge", "--grpc port", "--http"),
    (f"{KAFKA}/v1/lines -d hi", "--kafka port", "--http"),
    (f"{PEER}/metrics", "--peer port", "--http"),
    (f"{HTTP}/health", "no such path", "/readyz"),
    (f"{HTTP}/status", "no such path", "mean /v1/status?"),
    (f"{HTTP}/api/v1/logs", "no such path", "mean /v1/logs?"),
    (f"{HTTP}/v2/logs/orders/records", "no such path", "mean /v1/logs/orders/records?"),
    (f"{HTTP}/orders/lines -d hi", "no such path", "POST /v1/logs/{log}/lines"),
    (f"{HTTP}/v1/queues/jobs -X PUT", "no such path", "PUT /v1/logs/{log}"),
    (f"{HTTP}/{'x' * 3000}", "no such path", "/ui"),
    (f"{HTTP}/v1/logs/", "name", "mean /v1/logs?"),
    (f"{LOG}/", "no such path", "mean /v1/logs/orders?"),
    (f"{READER}/ -X DELETE", "no such path", "All paths"),
    (f"{LOG}/append -d hi", "no such path", "POST /lines appends"),
    (f"{LOG}/config", "no such path", "/append_time"),
    (f"{READER}/ack -X POST", "no such path", "POST /ok?receipt="),
    (f"{READER}/pause -X POST", "no such path", "/paused"),
    (f"{HTTP}/v1/topics/orders/messages", "no such path", "/v1/logs/{topic}/records"),
    (f"{HTTP}/v1/logs -X POST", "POST is not allowed", "PUT /v1/logs/{log} creates"),
    (f"{LOG} -d hi", "POST is not allowed", "POST /lines"),
    (f"{LOG}/lines", "GET is not allowed", "GET /records"),
    (f"{READER}/take", "GET is not allowed", "use one of POST"),
    (f"{LOG}/records/0 -X DELETE", "cannot be changed", "append a new one"),
    (f"{LOG}/lines -X post", "malformed", "capitals"),
    (f"{LOG}/lines -X POST", "needs a body", "--data-binary"),
    (f"{LOG}/lines -d ''", "no records", "a record on each line"),
    (f"{LOG}/lines -F a=b", "Content-Type", "--data-binary"),
    (f"{LOG}/records -d hi", "Content-Type", "/lines"),
    (f"{LOG}/records {JSON} -d '{{\"a\":1}}'", "invalid body", "/lines"),
    (f"{LOG}/retention -X PUT -d 7d", "Content-Type", "-H 'Content-Type: application/json'"),
    (f"{LOG}/retention -X PUT {JSON} -d '{{a'", "invalid", "seconds"),
    (f"{LOG}/compact -X PUT", "invalid body", "true or false"),
    (f"{LOG}2 -X PUT -d x", "must not have a body", "without one"),
    (f"{READER}/skip -d 0", "Content-Type", "an offset"),
    (f"{READER}/take -d wait=1", "Content-Type", "wait, lease; body: none"),
    (f"{READER}/ok -X POST", "'receipt'", "/take returned"),
    (f"{LOG}/records?offset=1", "parameter 'offset'", "from, since"),
    (f"{LOG}/records?{'x' * 33}=1", f"'{'x' * 32}'", "from, since"),
    (f"{LOG}/records?from", "no value", "NAME=VALUE"),
    (f"{LOG}/lines?key=a -d hi", "parameter 'key'", "Clog-Key"),
    (f"{HTTP}/v1/lines?log=orders -d hi", "belongs in the path", "/v1/logs/NAME/lines"),
    (f"{LOG}/records/last", "invalid offset", "next_offset - 1"),
    (f"{LOG}/records?", "empty query parameter", "remove"),
    (f"{LOG}/records?follow=true", "'follow'", "/tail"),
    (f"{LOG}/lines -d hi -H Content-Encoding:gzip", "decompress", "omit Content-Encoding"),
    (f"{HTTP}/v1/logs/status -X PUT", "reserved", "another name"),
    (f"{READER}/offset -X PUT -d 9", "past the end", "GET /v1/logs"),
    (f"{LOG}/records/9", "no record", "next_offset"),
    (f"{LOG}/keys/50%", "percent-encoding", "%25"),
    (f"{LOG}s/records", "no such log 'orderss'", "GET /v1/logs"),
    (f"{READER}s/take -X POST", "no such reader", "PUT"),
    (f"{LOG}/keys/a", "not compacted", "check the log's name"),
    (f"{LOG} -u me:secret", "Authorization", "clog token create"),
    (f"{LOG} -X DELETE", "not empty", "removes the whole log, so check the path"),
    (f"{HTTP}/v1/records -X DELETE", "'below'", "of the log 'log'"),
]
CLOGD = [
    ("start", "argument 'start'", "--data DIR"),
    ("stop", "argument 'stop'", "SIGTERM"),
    ("-data new", "option '-data'", "mean '--data'?"),
    ("--data-dir new", "option '--data-dir'", "mean '--data'?"),
    ("--data new --muont m", "option '--muont'", "mean '--mount'?"),
    ("--data new --port 80", "option '--port'", "'http'"),
    ("--data new --http 8080", "invalid address", "127.0.0.1:8080"),
    (f"--data new --http {HTTP}", "already in use", "another port"),
    ("--data new --http 127.0.0.1:81 --grpc 127.0.0.1:81", "in use by --grpc", "its own port"),
    ("--data no/new", "No such file", "mkdir -p"),
    ("--data said", "said: Not a directory", "not a file"),
    ("--data .", "not a clog data folder", "check --data"),
    ("--data data --name two", "belongs to member 'one'", "its own --data"),
    ("--data new --mount new", "the same folder", "separate folder"),
    ("--data new --mount mnt", "already a mount point", "another folder"),
    ("--data new --mount data", "not empty", "another folder"),
    ("--data new --mount said", "Not a directory", "not a file"),
    ("--data new --mount no/mnt", "No such file", "mkdir -p"),
    ("--data new --tls no", "No such file", "clog help cert"),
    ("--data new --jwt-keys no", "No such file", "public keys"),
    ("--data new --owner no-such-user", "unknown user", "getent passwd"),
    ("--config no.yaml", "No such file", "--config"),
    ("--data new --allow-other no", "argument 'no'", "--NAME=no"),
    ("--reload clogd", "not a process id", "pidof"),
]
CONFIG = [
    ("allow_other: yes", "unknown key", "mean 'allow-other'?"),
    ("--data: new", "unknown key", "mean 'data'?"),
    ("retention: 7d", "unknown key", "clog help retain"),
    ("background: yes", "unknown key", "only on the command line"),
    ("colour: blue", "unknown key", "clogd --help"),
    ("join: [a, b]", "not a list", "join: HOST:PORT,HOST:PORT"),
    ("data: new\n  name: a", "line 2", "unindented"),
]


class Mistakes(member.MemberTest):
    """One member with all listeners, a log with a record, and a reader."""

    def new_member(self, name="one", *options):
        return super().new_member(name, "--http", HTTP, "--grpc", GRPC, "--kafka", KAFKA, "--peer", PEER,
                                  "--allow-other", "--mode", "660", *options)

    def setUp(self):
        super().setUp()
        self.assert_told(self.member, "event=started")
        self.shell("mkdir mnt/orders mnt/orders/readers/mail && echo job >> mnt/orders/append")
        self.clogd = [os.environ["CLOGD"]]
        self.clog = os.path.join(os.path.dirname(self.clogd[0]), "clog")
        self.curl = ["curl", "-sS", "--noproxy", "*", "--fail-with-body"]

    def check(self, program, words, cause, step):
        with self.subTest(words[:100], cause=cause):
            child = self.spawn(program + shlex.split(words), stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
            said = child.communicate()[0].decode()
            self.assertGreater(child.returncode, 0, said)
            self.assertIn(cause, said)
            self.assertIn(step, said)

    def test_requests(self):
        for row in CURL:
            self.check(self.curl, *row)
        self.assertEqual(self.shell("cat mnt/orders/stream mnt/log/stream"), b"job\n")

    def test_starts(self):
        for row in CLOGD:
            self.check(self.clogd, *row)
        for text, cause, step in CONFIG:
            self.shell("cat > c.yaml", feed=text.encode() + b"\n")
            self.check(self.clogd, "--config c.yaml", cause, step)
        self.check(self.clogd, "--data data --mount mnt", f"(process {self.member.process.pid})", "with SIGTERM\n")
        self.assertFalse(os.path.exists(self.member.folder + "/new"))

    def test_joining_at_the_wrong_port(self):
        second = super().new_member("two", "--peer", "127.0.0.1:7401", "--join", HTTP)
        second.launch()
        self.assert_told(second, "starting as a new member")
        self.assert_told(second, "--join names the --peer address")

    def test_a_device_that_the_user_may_not_open(self):
        closed = ["unshare", "--mount", "sh", "-c", 'touch shut && chmod 0 shut && mount --bind shut /dev/fuse && "$@"',
                  "sh", "setpriv", "--bounding-set=-dac_override", "--inh-caps=-all"]
        for program, words in ((self.clogd[0], "--data new --mount other"),
                               (self.clog, f"mount --server {GRPC} other")):
            self.check(closed + [program], words, "/dev/fuse: Permission denied", "chmod 666 /dev/fuse")

    def test_a_rule_for_a_user_whom_the_mode_excludes(self):
        self.run_program(self.curl + [HTTP + "/v1/acl", "-X", "PUT", "-d", "p, user:65534, *, *"])
        for path in (LOG, LOG + "/records"):
            self.check(NOBODY + self.curl, path, "--mode excludes this user", "clog token create")
        self.check(NOBODY + self.curl, LOG + "2 -X PUT", "only root and clogd's --owner", "token")
        os.chmod(self.member.folder, 0o755)
        clog = shutil.copy(self.clog, self.member.folder)
        self.check(NOBODY + [clog], "read orders 0", "--mode excludes this user", "--owner USER:GROUP")
        self.assertEqual(self.member.stop(), 0)
        self.member.options += ("--owner", "0:65534")
        self.member.start()
        self.assert_told(self.member, "event=started", 2)
        self.assertEqual(self.run_program(NOBODY + [clog, "read", "orders", "0"]), b"job\n")
        self.assert_told(self.member, "creating a new, empty cluster", 1)

    def test_an_empty_form_is_no_body_unless_a_browser_sends_it(self):
        self.check(self.curl, f"{READER}/take -d '' -A Mozilla/5.0", "Content-Type", "body: none")
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(f"http://{READER}/take", b"") as answer:
            self.assertEqual(answer.read(), b"job\n")


if __name__ == "__main__":
    member.main()
