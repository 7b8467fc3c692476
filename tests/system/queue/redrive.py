"""Dead letters say where they came from, and go back once: by clog, HTTP, gRPC and libclog."""

import base64
import ctypes
import errno
import http.client
import json
import os
import subprocess

import search_path  # noqa: F401
import stubs
from clog_client import ADDRESS, GRPC_PORT, HTTP_ADDRESS, ClientTest
from clog_logs import U64, LogsTest, Options
from cluster import ClusterTest, clog
from member import main, sanitized
from stubs import clog_pb2
from wait import until

USER = 61100
ROUTE = "/v1/logs/jobs/readers/r/redrive"


def letters(count, reader="r"):
    """Numbered dead letters of a reader of the log jobs, as lines for clog append --json."""
    headers = [{"name": name, "value": base64.b64encode(text.encode()).decode()}
               for name, text in (("clog.log", "jobs"), ("clog.reader", reader))]
    return "".join(json.dumps({"value": base64.b64encode(b"%d\n" % number).decode(), "headers": headers}) + "\n"
                   for number in range(count)).encode()


class Queue(ClientTest):
    def create_queue(self):
        for words in ("log create jobs", "log create failed", "--log jobs reader create r",
                      "--log jobs reader delivery r attempts=1 dead_letter=failed"):
            self.clog(*words.split())

    def add_letters(self, count, reader="r"):
        self.clog("--log", "failed", "append", "--json", feed=letters(count, reader))

    def redrive(self, *words, **options):
        return self.clog("--log", "jobs", "reader", "redrive", *words, **options)

    def jobs(self):
        return self.clog("--log", "jobs", "read", "0..")


class Redrive(ctypes.Structure):
    _fields_ = [("dead_letter", ctypes.c_char_p), ("first", U64), ("end", U64), ("with_unlabelled", ctypes.c_int),
                ("counts", U64 * 4)]


class Alone(Queue, LogsTest):
    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", ADDRESS, "--http", HTTP_ADDRESS, "--allow-other", "--mode", "0666")
        self.member.start()
        self.create_queue()

    def post(self, body):
        connection = http.client.HTTPConnection(HTTP_ADDRESS, timeout=20)
        self.addCleanup(connection.close)
        connection.request("POST", ROUTE, body and json.dumps(body), {"Content-Type": "application/json"})
        answer = connection.getresponse()
        return answer.status, json.load(answer)

    def test_a_failed_job_says_why_and_goes_back(self):
        self.clog("--log", "jobs", "append", feed=b"tea\n")
        self.shell("""{ cat > /dev/null; echo 'fail no "shop"' >&0; } <> mnt/jobs/readers/r/take""")
        self.assert_told(self.member, r'offset=0 attempts=1 dead_letter=failed reason="no \"shop\""')
        letter = json.loads(self.clog("--log", "failed", "read", "0", "--json", "--text"))
        self.assertEqual([(header["name"], header["text"]) for header in letter["headers"]],
                         [("clog.log", "jobs"), ("clog.reader", "r"), ("clog.offset", "0"), ("clog.attempts", "1"),
                          ("clog.reason", 'no "shop"')])
        self.add_letters(1, "other")
        self.clog("--log", "failed", "append", feed=b"old\n")
        command = f"{clog()} --server {ADDRESS} --log jobs reader redrive r"
        self.assertRegex(self.shell(command + " 2>&1"),
                         b"^sent 1 dead letter back to the log jobs\nclog: skipped 1 dead letter from other readers\n"
                         b"clog: skipped 1 dead letter with no headers .* --unlabelled")
        self.assert_told(self.member, "command=redrive key=r log=jobs dead_letter=failed offset=3 sent=1")
        self.assertEqual(json.loads(self.shell(command + " 0..1 2 --unlabelled --json 2> /dev/null")),
                         {"sent": 1, "foreign": 1, "unlabelled": 0, "damaged": 0, "outdated": 0})
        self.assertEqual(self.jobs(), b"tea\ntea\nold\n")
        self.assertEqual(self.shell("cat mnt/failed/readers/clog.redrive/lag"), b"1\n")

        self.clog("--log", "jobs", "reader", "create", "other")
        for words, sentence, status in (("r 3", "3 is past the end", 1), ("other", "--dead-letter LOG", 1),
                                        ("r --dead-letter jobs", "cannot be the reader's own log", 1),
                                        ("r --dead-letter none", "no such log 'none'", 1),
                                        ("r 2..1", "invalid offset or range", 2)):
            self.fails("--log jobs reader redrive " + words, sentence, status)
        self.fails("--log jobs reader remove r --unlabelled", "usage: clog reader remove", 2)
        self.assertIn(b"sent 1 ", self.redrive("other", "--dead-letter", "failed"))
        self.shell(f"{clog()} --server {ADDRESS} --log jobs read --reader other --attempts 1 --dead-letter failed "
                   "--exec 'grep -v old' > /dev/null 2>&1")
        self.assertIn(b"sent 1 ", self.redrive("other", "--dead-letter", "failed"))
        self.assertEqual(self.jobs(), b"tea\ntea\nold\n0\nold\n")

    def test_the_other_interfaces(self):
        self.add_letters(600)
        self.assertEqual(self.post({"last": 1}),
                         (200, {"sent": 2, "foreign": 0, "unlabelled": 0, "damaged": 0, "outdated": 0}))
        bodies = {"first": -1}, {"first": 2, "last": 1}, {"all": True}, {"dead_letter": "jobs"}, {"dead_letter": "no"}
        self.assertEqual([self.post(body)[0] for body in bodies], [400, 400, 400, 400, 404])

        client = stubs.Client(ADDRESS)
        self.addCleanup(client.close)
        progress, sent = clog_pb2.RedriveProgress(dead_letter="failed", end=300), []
        while progress.offset < progress.end:
            progress = client.clog.Redrive(clog_pb2.ReaderRequest(log="jobs", reader="r", redrive=progress), 20).redrive
            sent.append(progress.sent)
        self.assertEqual(sent, [0, 256, 42])
        # A client that knows no attributes can still read and back up the letters of plain records.
        entry, = client.clog.ReadFrom(clog_pb2.ReadRequest(kind=3, log="failed", size=1), 20).entries
        self.assertEqual((entry.values, entry.attributes), ([b"0\n"], []))

        if not sanitized():  # Python cannot load such a library
            lib = ctypes.CDLL(os.path.join(os.path.dirname(clog()), "../client/lib/libclog.so.0.1.0"))
            log, asked, ref = ctypes.c_void_p(), Redrive(b"failed", 0, 310), ctypes.byref
            self.assertEqual(lib.clog_open_log(ref(log), ref(Options(ADDRESS.encode())), b"jobs", None), 0)
            self.addCleanup(lib.clog_close, log)
            self.assertEqual((lib.clog_reader_redrive(log, b"r", ref(asked)), *asked.counts), (0, 10, 0, 0, 0))
            self.assertEqual(lib.clog_reader_redrive(log, b"r", ref(Redrive(b"none"))), -errno.ENOENT)
        self.assertEqual(self.post(None)[0], 200)
        self.assertEqual(self.jobs(), b"".join(b"%d\n" % number for number in range(600)))

    def test_every_interface_counts_outdated_letters(self):
        self.shell("cd mnt/jobs && echo 1 > compact")
        for value in "old", "new":
            self.clog("--log", "jobs", "key", "put", "price", value)
        self.clog("log", "compact", "jobs", status=1)
        self.assertIn("reader 'r' has unhandled records, so compaction stopped at offset 0", self.complaint)
        self.shell("{ cat > /dev/null; echo fail >&0; } <> mnt/jobs/readers/r/take")
        self.assert_told(self.member, "offset=0 attempts=1 dead_letter=failed")
        self.assertIn(b"sent 0 ", self.redrive("r", quiet=False))
        self.assertIn("skipped 1 dead letter whose key was updated or removed", self.complaint)
        self.assertEqual(self.post(None)[1]["outdated"], 1)
        if not sanitized():
            lib = ctypes.CDLL(os.path.join(os.path.dirname(clog()), "../client/lib/libclog.so.0.1.0"))
            log, outdated, ref = ctypes.c_void_p(), U64(), ctypes.byref
            self.assertEqual(lib.clog_open_log(ref(log), ref(Options(ADDRESS.encode())), b"jobs", None), 0)
            self.addCleanup(lib.clog_close, log)
            self.assertEqual(lib.clog_reader_redrive_keys(log, b"r", ref(Redrive()), ref(outdated)), 0)
            self.assertEqual(outdated.value, 1)
        self.assertEqual(self.clog("--log", "jobs", "key", "get", "price"), b"new")
        self.clog("--log", "failed", "reader", "create", "own")
        self.clog(*"--log failed read --reader own --attempts 1 --dead-letter jobs --exec cat".split(), quiet=False)
        self.assertIn("the log 'jobs' is compacted", self.complaint)

    def test_it_takes_rights_on_both_logs(self):
        self.add_letters(1)
        self.clog("--log", "jobs", "reader", "keep", "r", "yes")
        needed = ["jobs, consume", "jobs, produce", "failed, consume"]
        # Without any right on the dead-letter log, the caller does not learn whether it exists.
        cases = [(needed[1:], 403), (needed[::2], 403), (needed[:2], 404), ([*needed[:2], "failed, produce"], 403),
                 (needed, 200)]
        rules = [f"p, user:{USER + number}, {right}\n" for number, (rights, _) in enumerate(cases) for right in rights]
        self.clog("acl", "set", "/dev/stdin", feed="".join(rules).encode())
        for number, (rights, status) in enumerate(cases):
            answer = self.run_program(["curl", "-sw", "%{http_code}", "-XPOST", f"http://{HTTP_ADDRESS}{ROUTE}"],
                                      user=USER + number)
            self.assertEqual((int(answer[-3:]), b'"sent":1' in answer), (status, status == 200), answer)


class Three(Queue, ClusterTest):
    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.{number}:{GRPC_PORT}", *more)

    def test_each_letter_goes_back_once_though_clog_and_the_leader_die(self):
        self.cert("client", self.authority.name + "/ca", "someone", "--out", self.authority.name + "/someone")
        self.target = ("--server", ",".join(f"{self.net}.{number}:{GRPC_PORT}" for number in (1, 2, 3)),
                       "--tls", self.authority.name + "/someone")
        self.create_queue()
        self.add_letters(5000)
        leader = self.leading()
        runs = [self.begin("--log", "jobs", "reader", "redrive", "r", stdout=subprocess.DEVNULL) for _ in range(3)]
        until(lambda: "sent=256" in leader.told())
        runs.pop().kill()
        leader.kill()
        self.assertEqual([run.wait(30) for run in runs], [0, 0])
        self.assertEqual(self.jobs(), b"".join(b"%d\n" % number for number in range(5000)))


if __name__ == "__main__":
    main()
