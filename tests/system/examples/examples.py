"""The producers and workers of examples/, with TLS and tokens. Each case runs all four languages side by side."""

import json
import os
import signal
import subprocess
import sys
import tempfile
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import search_path  # noqa: F401
from cluster import ClusterTest
from http_client import Door, client_context
from member import main, read
from relay import Relay, Request, refusal
from wait import until

EXAMPLES = Path(__file__).resolve().parents[3] / "examples"
BUILT = tempfile.TemporaryDirectory(prefix="clog-examples.")
COMMANDS = {
    "shell": ["sh", f"{EXAMPLES}/shell/ROLE.sh"],
    "python": [sys.executable, f"{EXAMPLES}/python/ROLE.py"],
    "node": ["node", f"{EXAMPLES}/node/ROLE.mjs"],
    "go": [f"{BUILT.name}/ROLE"],
}
GRANTS = {"producer": "produce", "worker": "consume"}
LINES = [f'order-{number} {number} × "tea" at 5% \\n $HOME * \n' for number in range(6)]
WAIT_S = 60


def build(name, source):
    subprocess.run(["go", "build", "-o", name, source], cwd=BUILT.name, check=True,
                   env=os.environ | {"GOCACHE": BUILT.name + "/cache", "GOPROXY": "off"})


def setUpModule():
    for role in GRANTS:
        build(role, f"{EXAMPLES}/go/{role}/main.go")


def tearDownModule():
    BUILT.cleanup()


def offsets(lines):
    """What a producer prints for the first lines of a log."""
    return [f"{line.split()[0]} {offset}\n" for offset, line in enumerate(lines)]


class Program:
    """A running example, in a process group of its own. It uses the log that is named after its language."""

    def __init__(self, test, language, role, urls, stdout=None, command=None, **changes):
        self.name = f"the {language} {role}"
        self.folder = Path(tempfile.mkdtemp(dir=test.folder))
        environment = {"PATH": os.environ["PATH"], "TMPDIR": self.folder, "CLOG_URLS": ",".join(urls),
                       "CLOG_CA_FILE": test.folder + "/admin/ca.pem", "CLOG_TOKEN_FILE": f"{test.folder}/{role}",
                       "CLOG_LOG": language, "CLOG_READER": "workers"} | changes
        command = command or [word.replace("ROLE", role) for word in COMMANDS[language]]
        with open(self.folder / "out", "wb") as out, open(self.folder / "err", "wb") as err:
            self.process = test.spawn(command, env=environment, stdin=subprocess.PIPE, stdout=stdout or out, stderr=err,
                                      start_new_session=True)
        test.addCleanup(self.process.stdin.close)

    def feed(self, lines, end=False):
        try:
            os.write(self.process.stdin.fileno(), os.fsencode("".join(lines)))
        except BrokenPipeError:  # it has failed already
            pass
        if end:
            self.process.stdin.close()
        return self

    def printed(self):
        return read(self.folder / "out").decode(errors="replace").splitlines(keepends=True)

    def said(self):
        return read(self.folder / "err").decode(errors="replace")

    def wait_for(self, condition, what):
        def reached():
            ended = self.process.poll() is not None
            assert (found := condition()) or not ended, f"{self.name} ended before {what}. It said:\n{self.said()}"
            return found
        until(reached, WAIT_S, lambda: f"{self.name}: {what}. It said:\n{self.said()}")

    def is_idle(self):
        """A shell misses a signal that comes just before it begins to wait for input."""
        return read(f"/proc/{self.process.pid}/stat").rpartition(b") ")[2].startswith(b"S")

    def expect_end(self, status=0):
        self.wait_for(lambda: self.process.poll() is not None, "it ends")
        assert self.process.returncode == status, f"{self.name} ended with {self.process.returncode}:\n{self.said()}"
        assert sorted(os.listdir(self.folder)) == ["err", "out"], f"{self.name} left a temporary file"
        return self

    def stop(self):
        self.process.terminate()
        return self.expect_end()


class ExampleTest(ClusterTest):
    """Members with a token for each role, and a queue for each language."""

    limit_s = 120
    election_ms = 1000

    def add_member(self, number, *more):
        return super().add_member(number, "--http", f"{self.net}.{number}:7480", *more)

    def setUp(self):
        super().setUp()
        self.folder = self.authority.name
        self.cert("client", self.folder + "/ca", "admin", "--out", self.folder + "/admin")
        self.admin = self.door(self.member, client_context(self.folder + "/admin"))
        self.anonymous = client_context(authority=self.folder + "/admin")
        for role in GRANTS:
            self.make_token(role)
        for language in COMMANDS:
            self.admin.create_log(language)
            self.ask("PUT", language, "/readers/workers")
            self.ask("PUT", language, "/readers/workers/delivery", "in_flight=4 timeout=30s retry=10ms..10ms")
        until(self.is_committed, 30, "all members know the tokens and the queues")

    def make_token(self, role):
        made = self.admin.post("/v1/tokens", json.dumps({"name": role, "grants": [GRANTS[role]]}), "application/json")
        Path(self.folder, role).write_text(made.json["token"] + "\n")

    def door(self, member, tls):
        return Door(f"{self.net}.{member.name[1:]}:7480", tls, WAIT_S)

    def url(self, member):
        return f"https://{self.net}.{member.name[1:]}:7480"

    def relay(self, member, rule=Request.forward):
        relay = Relay(self.door(member, self.anonymous), f"{self.folder}/{member.name}", rule)
        self.addCleanup(relay.close)
        return relay

    def ask(self, method, log, path, body=None):
        def answered():
            answer = self.admin.ask(method, f"/v1/logs/{log}{path}", body, Accept="application/octet-stream, */*")
            return answer.status not in (503, 504) and answer
        answer = until(answered, WAIT_S, "there is a leader")
        self.assertLess(answer.status, 300, answer.body)
        return answer

    def fill(self, log, jobs):
        for job in jobs:
            self.assertEqual(self.admin.post(f"/v1/logs/{log}/records", job.encode()).status, 201)

    def records(self, log):
        return self.ask("GET", log, "/records?from=0").body.decode().splitlines(keepends=True)

    def reader(self, log, file):
        """A number from the queue's folder, or None during an election. Polling with TLS would cost far more."""
        try:
            return int(read(self.member.path(log, "readers/workers", file)))
        except OSError:
            return None

    def in_each_language(self, case):
        with ThreadPoolExecutor(len(COMMANDS)) as pool:
            runs = {language: pool.submit(case, language) for language in COMMANDS}
        for language, run in runs.items():
            with self.subTest(language):
                run.result()


class ThreeMembers(ExampleTest):
    def test_a_killed_leader_neither_doubles_a_record_nor_loses_a_job(self):
        leader = self.leading()
        others = [member for member in self.members if member is not leader]
        killed = threading.Event()
        self.addCleanup(killed.set)
        appends, receipts = {}, {}

        def start(language):
            """At the kill, the producer's third record is committed but not confirmed, and the worker owes an ok."""
            def rule(request):
                if "/ok?" in request.path:
                    receipts[language] = request.path
                elif request.body == LINES[2].encode():
                    appends[language] = request.forward().status
                else:
                    return request.forward()
                killed.wait()
                return None

            second = self.relay(others[0])
            urls = [self.relay(leader, rule).url, second.url, self.url(others[1])]
            producer, worker = (Program(self, language, role, urls) for role in GRANTS)
            return producer.feed(LINES), worker, second

        running = {language: start(language) for language in COMMANDS}
        for language, (producer, worker, _) in running.items():
            producer.wait_for(lambda: language in appends, "it sends its third record")
            worker.wait_for(lambda: language in receipts, "it has done a job")
        victim = self.leading()
        victim.kill()
        killed.set()
        survivors = [member for member in self.members if member.process]
        self.member = survivors[0]
        self.admin = self.door(self.member, self.admin.tls)

        def finish(language):
            producer, worker, second = running[language]
            producer.wait_for(lambda: len(producer.printed()) == len(LINES) and producer.is_idle(), "all is appended")
            producer.stop()
            self.assertEqual(self.records(language), LINES)
            self.assertEqual(producer.printed(), offsets(LINES))
            self.assertNotIn("WARNING", producer.said())

            worker.wait_for(lambda: self.reader(language, "offset") == len(LINES), "the queue is empty")
            worker.stop()
            self.assertEqual(set(worker.printed()), set(LINES))
            self.assertIn(receipts[language], second.paths, "the receipt goes to the next member")

            # A crashed producer is run again on its whole input.
            again = Program(self, language, "producer", map(self.url, [victim, *reversed(survivors)]))
            self.assertEqual(again.feed(LINES, end=True).expect_end().printed(), offsets(LINES))
            self.assertEqual(self.records(language), LINES)

        self.in_each_language(finish)

    def test_a_job_outlasts_its_timeout_a_revoked_token_and_a_member_that_hangs(self):
        """The handler waits, because its job is larger than the pipe that it writes to."""
        job, first = "x" * 200_000, next(member for member in self.members if member is not self.leading())
        others = [member for member in self.members if member is not first]
        self.member, self.admin = others[0], self.door(others[0], self.admin.tls)

        def start(language):
            self.ask("PUT", language, "/readers/workers/delivery", "in_flight=4 timeout=8s retry=10ms")
            self.fill(language, [job])
            worker = Program(self, language, "worker", map(self.url, [first, *others]), stdout=subprocess.PIPE)
            self.addCleanup(worker.process.stdout.close)
            self.assertEqual(worker.process.stdout.read(1), b"x")
            workers[language] = worker

        def witness():
            """Waits until a job that nobody renews has come again."""
            self.fill("log", ["witness"])
            for _ in range(2):
                taken = until(lambda: self.ask("POST", "log", "/readers/workers/take").headers["Clog-Receipt"], WAIT_S)
            self.ask("POST", "log", "/readers/workers/ok?receipt=" + taken)

        def finish(language):
            worker = workers[language]
            holder, = self.ask("GET", language, "/readers/workers/holders").json["holders"]
            self.assertEqual((holder["attempt"], holder["member"] == first.name), (1, False), worker.said())
            self.assertEqual(len(worker.process.stdout.read(len(job) - 1)), len(job) - 1)
            worker.wait_for(lambda: self.reader(language, "offset") == 1, "the job is done")
            self.assertEqual(worker.stop().process.stdout.read(), b"")

        workers = {}
        self.ask("PUT", "log", "/readers/workers")
        self.ask("PUT", "log", "/readers/workers/delivery", "timeout=12s retry=10ms")
        self.in_each_language(start)
        self.assertEqual(self.admin.ask("DELETE", "/v1/tokens/worker").status, 200)
        for worker in workers.values():
            worker.wait_for(lambda: "401" in worker.said(), "its token is refused")
        self.make_token("worker")
        first.process.send_signal(signal.SIGSTOP)
        witness()
        self.in_each_language(finish)


class OneMember(ExampleTest):
    count = 1

    def interrupted(self, language, role, interrupt, path):
        """Starts a program that is interrupted during its first request, and must then repeat the first one to path."""
        started, programs = threading.Event(), []

        def rule(request):
            if len(relay.paths) == 1:
                started.wait()
                interrupt(programs[0].process.pid)
            if path in request.path and sum(path in earlier for earlier in relay.paths) == 1:
                return refusal(503)
            return request.forward()

        relay = self.relay(self.member, rule)
        programs.append(Program(self, language, role, [relay.url]))
        started.set()
        return programs[0]

    def finishes_first(self, interrupt):
        def case(language):
            producer = self.interrupted(language, "producer", interrupt, "/records").feed(LINES)
            self.assertEqual(producer.expect_end().printed(), offsets(LINES[:1]))
            self.assertEqual(self.records(language), LINES[:1])
            self.fill(language, LINES[1:2])
            worker = self.interrupted(language, "worker", interrupt, "/ok?")
            self.assertEqual(worker.expect_end().printed(), LINES[:1])
            self.assertEqual(self.reader(language, "lag"), 1)

        self.in_each_language(case)

    def test_sigterm_lets_the_record_and_the_job_finish(self):
        self.finishes_first(lambda pid: os.kill(pid, signal.SIGTERM))

    def test_so_does_ctrl_c_which_reaches_the_children_too(self):
        self.finishes_first(lambda pid: os.killpg(pid, signal.SIGINT))

    def test_a_worker_outlasts_an_outage_and_stops_during_one(self):
        def case(language):
            self.fill(language, LINES[:1])
            worker = Program(self, language, "worker", [f"https://{self.net}.1:7481", self.url(self.member)])
            worker.wait_for(lambda: self.reader(language, "offset") == 1, "the job is done")
            workers[language] = worker, worker.said()

        def stop(language):
            worker, said = workers[language]
            worker.wait_for(lambda: worker.said() != said, "it reports the outage")
            worker.stop()

        workers = {}
        self.in_each_language(case)
        self.member.kill()
        self.in_each_language(stop)

    def test_temporary_refusals_are_retried_and_missing_ids_are_reported(self):
        def rule(statuses, request):
            if statuses:
                return refusal(statuses.pop())
            answer = request.forward()
            del answer.headers["Clog-Id-Window"]
            return answer

        def case(language):
            def start(role):
                statuses = [408, 429, 504]
                return Program(self, language, role, [self.relay(self.member, lambda it: rule(statuses, it)).url])

            producer, worker = start("producer").feed([LINES[0].rstrip("\n")], end=True), start("worker")
            self.assertIn("WARNING: ids are off", producer.expect_end().said())
            worker.wait_for(lambda: self.reader(language, "offset") == 1, "the job is done")
            self.assertEqual(worker.stop().printed(), LINES[:1])

        self.in_each_language(case)

    def test_a_worker_goes_on_after_a_failed_job_and_a_lost_lease(self):
        def case(language):
            def rule(request):
                if "/ok?" in request.path and not released:
                    released.append(request.path.replace("/ok?", "/release?"))
                    self.admin.ask("POST", released[0])
                    return refusal(409)
                return request.forward()

            released = []
            self.ask("PUT", language, "/readers/workers/delivery", "in_flight=4 retry=1h..1h")
            self.fill(language, ["", LINES[0]])
            worker = Program(self, language, "worker", [self.relay(self.member, rule).url])
            worker.wait_for(lambda: self.reader(language, "lag") == 1, "the good job is done")
            self.assertEqual(worker.stop().printed(), LINES[:1] * 2)
            self.assertIn("not confirmed", worker.said())
            self.assertRegex(self.ask("GET", language, "/readers/workers/failing").body.decode(),
                             "the job is empty|exit status 1")

        self.in_each_language(case)

    def test_a_hung_handler_fails_at_the_limit_in_shell_and_go(self):
        shell, go = Path(BUILT.name, "hasty.sh"), Path(BUILT.name, "hasty.go")
        shell.write_text((EXAMPLES / "shell/worker.sh").read_text().replace("limit=3600", "limit=1"))
        go.write_text((EXAMPLES / "go/worker/main.go").read_text().replace("time.Hour", "time.Second"))
        build("hasty", go)
        for language, command in ("shell", ["sh", shell]), ("go", [BUILT.name + "/hasty"]):
            self.ask("PUT", language, "/readers/workers/delivery", "in_flight=4 retry=1h..1h")
            self.fill(language, ["x" * 200_000])  # more than the pipe holds
            worker = Program(self, language, "worker", [self.url(self.member)], subprocess.PIPE, command)
            self.addCleanup(worker.process.stdout.close)
            failing = self.member.path(language, "readers/workers/failing")
            worker.wait_for(lambda: b"did not finish within 1" in read(failing), "the attempt has failed")
            worker.stop()

    def test_a_producer_keeps_the_bytes_of_its_lines(self):
        lines = [b"\xef\xbb\xbfa-0 after a mark\r\n", b"a-1\r\n", b"a-2\tone\rtwo \r\r\n", b"a-3 caf\xe9\n",
                 b"a-4 " + bytes(range(256)).replace(b"\n", b"") + b"\n", "a-5 \u2028 \\ ".encode() + b"\n",
                 b"a-6 " + "\u00d7".encode() * 70_000 + b"\n", b"a-7 last\r"]

        def case(language):
            producer = Program(self, language, "producer", [self.url(self.member)], LANG="C.UTF-8")
            producer.feed(map(os.fsdecode, lines), end=True).expect_end()
            self.assertEqual(producer.printed(), [f"a-{offset} {offset}\n" for offset in range(len(lines))])
            self.assert_same(read(self.member.path(language, "stream")), b"".join(lines) + b"\n", "the log")

        self.in_each_language(case)

    def test_a_producer_waits_for_a_new_token(self):
        producers = [Program(self, language, "producer", [self.url(self.member)]) for language in COMMANDS]
        for producer in producers:
            producer.feed(LINES[:1]).wait_for(producer.printed, "it has appended")
        self.assertEqual(self.admin.ask("DELETE", "/v1/tokens/producer").status, 200)
        for producer in producers:
            producer.feed(LINES[1:], end=True)
        for producer in producers:
            producer.wait_for(lambda: "401" in producer.said(), "its token is refused")
        self.make_token("producer")
        for producer in producers:
            self.assertEqual(producer.expect_end().printed(), offsets(LINES))

    def test_a_token_is_replaced_while_the_first_request_is_on_its_way(self):
        def start(language, role):
            def replace(request):
                if fresh.exists():
                    fresh.rename(token)
                return request.forward()

            token, fresh = Path(self.folder, f"{language}-{role}"), Path(self.folder, f"{language}-{role}.new")
            token.write_text("clog_" + "A" * 43 + "\n")
            fresh.write_text(Path(self.folder, role).read_text())
            return Program(self, language, role, [self.relay(self.member, replace).url], CLOG_TOKEN_FILE=str(token))

        def case(language):
            producer = start(language, "producer").feed(LINES[:1], end=True)
            self.assertEqual(producer.expect_end().printed(), offsets(LINES[:1]))
            worker = start(language, "worker")
            worker.wait_for(lambda: self.reader(language, "offset") == 1, "its job is done")
            self.assertEqual(worker.stop().printed(), LINES[:1])

        self.in_each_language(case)

    def test_mistakes_end_the_program_with_their_cause(self):
        Path(self.folder, "wrong").write_text("clog_" + "A" * 43 + "\n")
        self.cert("init", self.member.folder + "/other", "--cluster", "other")
        mistakes = {"401 .*token": {"CLOG_TOKEN_FILE": self.folder + "/wrong"},
                    "certificate": {"CLOG_CA_FILE": self.member.folder + "/other/ca.pem"},
                    "404 .*nowhere": {"CLOG_LOG": "nowhere"},
                    "/missing": {"CLOG_TOKEN_FILE": self.folder + "/missing"}}

        def case(language):
            urls = [self.url(self.member)]
            for role in GRANTS:
                for cause, changes in mistakes.items():
                    program = Program(self, language, role, urls, **changes).feed(LINES)
                    self.assertRegex(program.expect_end(1).said(), cause)
            program = Program(self, language, "producer", urls).feed([" has no id\n"])
            self.assertIn("invalid line", program.expect_end(1).said())
            self.assertEqual(self.records(language), [])

        self.in_each_language(case)


if __name__ == "__main__":
    main()
