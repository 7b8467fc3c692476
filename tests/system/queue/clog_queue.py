"""clog queue create and clog queue list, and what the queue with their defaults survives."""

import json
import os
import pathlib
import shlex
import signal
import subprocess

from kafka.protocol.commit import OffsetCommitRequest

import search_path  # noqa: F401
from clog_client import ADDRESS
from clog_logs import LogsTest
from cluster import ClusterTest, clog
from kafka_raw import PORT, Raw
from member import main, read, sanitized
from wait import Deadline, until

DELIVERY = "in_flight=16 timeout=5m retry=10s..10m attempts=15 dead_letter=mail-failed"
COMPLETE = {"delivery": DELIVERY, "keep": "1", "retention": "age=3d"}
NO_RETENTION = ("clog: the existing log has the retention 'all' instead of 'age=3d'; to change that, use "
                "'clog retain LOG --change'\n")
EXPOSED = "without 'keep', the retention also deletes jobs that are not done"
FAKETIME = "/usr/$LIB/faketime/libfaketimeMT.so.1"


class QueueTest(LogsTest):
    def text(self, path):
        return read(self.member.path(path)).decode().strip()

    def settings(self, log="mail", reader="workers"):
        return {"delivery": self.text(f"{log}/readers/{reader}/delivery"),
                "keep": self.text(f"{log}/readers/{reader}/keep"), "retention": self.text(f"{log}/retention")}

    def create(self, words="mail", **more):
        """Gives the settings that differ, and leaves the warnings in self.complaint."""
        return json.loads(self.clog("queue", "create", "--json", *shlex.split(words), quiet=False, **more))["differs"]

    def queues(self, *more):
        listed = self.clog("queue", "list", "--json", *more, quiet=False).splitlines()
        return {f"{queue['log']}/{queue['name']}": queue for queue in map(json.loads, listed)}


class AloneTest(QueueTest):
    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", ADDRESS, "--kafka", f"127.0.0.1:{PORT}")
        self.member.start()

    def token(self, name, grants):
        path = f"{self.member.folder}/{name}"
        self.clog("token", "create", grants.replace(",", "-"), "--grant", grants, "--out", path)
        return path


class Creating(AloneTest):
    def test_the_defaults_and_a_second_run(self):
        line = f"{clog()} --server {ADDRESS} read --reader mail/workers --follow --jobs 4 --exec ./handler\n"
        self.assertEqual(self.clog("queue", "create", "mail").decode(), line)
        self.assertEqual((self.settings(), self.text("mail-failed/retention")), (COMPLETE, "all"))
        entries = self.text("status/commit")
        self.assertEqual(json.loads(self.clog("queue", "create", "mail", "--json")),
                         {"log": "mail", "name": "workers", "differs": [], "worker": line.strip()})
        self.assertEqual(self.text("status/commit"), entries)

    def test_options_change_each_setting(self):
        for _ in range(2):
            self.assertEqual(self.create("a/b --in-flight 1 --timeout '1h 30m' --retry 1s --delay 2s --attempts 3 "
                                         "--dead-letter log --age 9d --bytes 1GiB --cap 2GiB"), [])
            self.assertEqual(self.create("c --reader d --attempts none --timeout none --retry none --keep no"), [])
        self.assertEqual(self.settings("a", "b"), {
            "delivery": "in_flight=1 timeout=90m retry=1s delay=2s attempts=3 dead_letter=log", "keep": "1",
            "retention": "bytes=1GiB age=9d cap=2GiB"})
        self.assertEqual(self.settings("c", "d"), {"delivery": "in_flight=16", "keep": "0", "retention": "all"})
        self.assertEqual(list(self.logs()), ["a", "c", "log"])
        self.assertEqual(self.create("e --keep no --age 1d"), [])
        self.assertIn(EXPOSED, self.complaint)

    def test_invalid_options_are_refused_before_anything_is_made(self):
        for words, cause in (("mail --timeout 5", "'timeout'"), ("mail --timeout=", "'timeout'"),
                             ("mail --retry 1m..1s", "retry range"), ("mail --in-flight 1025", "1 to 1024"),
                             ("mail --attempts 0", "'attempts'"), ("mail --age 0s", "cannot be 0"),
                             ("mail --bytes 1Gb", "'bytes'"), ("mail --keep=maybe", "--keep"),
                             ("mail --timeout '1m attempts=1'", "more than once"),
                             ("mail --attempts none --dead-letter x", "together"),
                             ("mail --dead-letter mail", "own log"), ("mail --dead-letter .x", "a log name"),
                             ("mail --keep no --age 1h --delay 1h", "shorter than --age"),
                             ("mail/a --reader b", "conflicting"), ("mail/", "a reader name"), ("/a", "is empty"),
                             ("mail/a/b", "a reader name"), ("status", "reserved"), ("m" * 256, "255"),
                             ("m" * 249, "--dead-letter"), ("", "missing LOG"), ("a b", "unexpected argument"),
                             ("a --log b", "--log")):
            self.clog("queue", "create", *shlex.split(words), status=2)
            self.assertIn(cause, self.complaint, words)
        self.fails("queue list --age 1d", "does not accept --age", 2)
        self.assertEqual(list(self.logs()), ["log"])

    def test_the_longest_names_the_default_log_and_a_partition(self):
        log, reader, dead = "l" * 255, "r" * 255, "d" * 255
        for words in f"{log}/{reader} --dead-letter {dead}", "m" * 248, "t@1":
            self.assertEqual(self.create(words), [])
        self.assertEqual(self.settings(log, reader), COMPLETE | {"delivery": DELIVERY.replace("mail-failed", dead)})
        self.assertEqual(self.create(f"{log} --dead-letter {'e' * 255}"), ["dead_letter"])
        self.assertRegex(self.complaint, f"{dead}.*{'e' * 255}.*delivery --change'\n$")
        self.assertEqual(self.create("log"), ["retention"])
        self.assertEqual(list(self.queues()), [f"{log}/{reader}", "log/workers", "m" * 248 + "/workers", "t@1/workers"])

    def test_the_printed_line_works_and_takes_no_job_without_a_handler(self):
        token = self.token("it's a $(token)", "admin,consume,produce")
        line = self.clog("queue", "create", "mail/send", "--token-file", token).decode()
        self.assertEqual(shlex.split(line)[1:5], ["--server", ADDRESS, "--token-file", token])
        self.clog("append", "--log", "mail", feed=b"hello")
        self.shell(line, status=1)
        self.assertEqual((self.text("mail/readers/send/lag"), self.text("mail/readers/send/failing")), ("1", ""))
        self.shell("printf '#!/bin/sh\\ncat > done\\n' > handler; chmod +x handler")
        self.spawn(["sh", "-c", "exec " + line])
        until(lambda: self.text("mail/readers/send/lag") == "0")
        self.assertEqual(read(self.member.folder + "/done"), b"hello")


class Existing(AloneTest):
    def test_a_log_keeps_its_retention_and_its_records_become_jobs(self):
        self.shell("cd mnt; mkdir mail; seq 3 > mail/lines; echo 1 > mail/first; echo bytes=1GiB > mail/retention")
        self.assertEqual(self.create(), ["retention"])
        self.assertRegex(self.complaint, "already has 2 records.*\n.*'bytes=1GiB' instead of 'age=3d'")
        self.assertEqual(self.settings(), COMPLETE | {"retention": "bytes=1GiB"})
        self.assertEqual(self.text("mail/readers/workers/lag"), "2")

    def test_a_queue_keeps_its_name_and_its_settings(self):
        self.shell("cd mnt; mkdir mail mail/readers/{audit,send}; echo age=3d > mail/retention\n"
                   "echo in_flight=16 timeout=1m retry=10s..1h > mail/readers/send/delivery")
        entries = self.text("status/commit")
        self.assertCountEqual(self.create(), ["timeout", "retry", "attempts", "dead_letter", "keep"])
        self.assertIn(f"has 'in_flight=16 timeout=1m retry=10s..1h' instead of '{DELIVERY}'", self.complaint)
        self.assertIn("run 'clog reader keep mail/send yes'", self.complaint)
        self.assertIn(EXPOSED, self.complaint)
        self.assertEqual(self.text("status/commit"), entries)
        self.assertEqual(self.create("mail/archive"), [])
        self.fails("queue create mail", "the log has several queues")
        self.assertEqual([self.create("mail/workers"), self.create()], [[], []])

    def test_the_reader_of_another_consumer_is_refused(self):
        self.shell("cd mnt; mkdir mail mail/readers/{used,held}; seq 2 > mail/lines; echo 1 > mail/readers/used/offset")
        raw = Raw()
        self.addCleanup(raw.close)
        until(lambda: raw.ask(OffsetCommitRequest[0]("group", [("mail", [(0, 0, "")])])).topics == [("mail", [(0, 0)])])
        with open(self.member.path("mail/readers/held/pending"), "rb", buffering=0) as held:
            held.read(1)
            for name, cause in ("used", "other consumers"), ("held", "other consumers"), ("group", "Kafka group"):
                self.fails("queue create mail/" + name, cause)
                self.assertEqual(self.settings(reader=name),
                                 {"delivery": "in_flight=1", "keep": "0", "retention": "all"})
        self.assertEqual(list(self.logs()), ["log", "mail"])

    def test_a_dead_letter_log_that_drops_records_is_reported(self):
        self.shell("cd mnt; mkdir a-failed b-failed; echo age=1h > a-failed/retention; echo 1 > b-failed/compact")
        for name, remedy in ("a", "--all"), ("b", "--compact no"):
            self.assertEqual(self.create(name), ["dead_letter_log"])
            self.assertIn(f"run 'clog retain {name}-failed {remedy}'", self.complaint)
        self.assertEqual((self.text("a-failed/retention"), self.text("b-failed/compact")), ("age=1h", "1"))


class Interrupted(AloneTest):
    def test_a_second_run_completes_one_that_was_killed_after_any_step(self):
        """clog is killed when it confirms the step."""
        said = pathlib.Path(self.member.folder, "confirmations")
        for steps in range(1, 7):
            with said.open("wb") as stderr:
                killed = self.spawn(["strace", "-qq", "-o", "/dev/null", "-P", said, "-e",
                                     f"inject=write:signal=KILL:when={steps}", clog(), *self.target, "queue", "create",
                                     "mail"], stderr=stderr, env=os.environ | {"CLOG_TERMINAL": "1"})
            self.assertEqual(killed.wait(60), -signal.SIGKILL)
            retention = "age=3d" if steps >= 4 else "all"
            self.assertEqual(self.text("mail/retention"), retention)
            self.assertEqual(steps >= 2 and self.settings()["keep"] == "1", steps >= 3)
            self.create()
            self.assertEqual(self.complaint, "" if steps >= 4 else NO_RETENTION)
            self.assertEqual(self.settings(), COMPLETE | {"retention": retention})
            self.clog("log", "remove", "mail")
            self.clog("log", "remove", "mail-failed")

    def test_runs_at_once_make_one_complete_queue(self):
        for log in "abcde":
            runs = [self.begin("queue", "create", log, "--dead-letter", "mail-failed", stdout=subprocess.DEVNULL,
                               stderr=subprocess.DEVNULL) for _ in range(4)]
            self.assertEqual([run.wait(60) for run in runs], [0] * 4)
            self.assertEqual(self.settings(log), COMPLETE)

    def test_a_missing_right_names_the_steps_that_remain(self):
        self.fails("queue create mail --token-file " + self.token("a", "consume,produce"), "cannot create the log")
        self.assertEqual(list(self.logs()), ["log"])
        self.fails("queue create news --token-file " + self.token("d", "admin"),
                   "(steps not done: reader, keep, retention, dead-letter log, delivery settings)")
        self.fails("queue create mail --token-file " + self.token("b", "admin,consume"),
                   "the queue is incomplete (steps not done: delivery settings)")
        self.assertRegex(self.complaint, "cannot set the delivery settings: .*produce")
        self.assertEqual((self.create(), self.settings()), ([], COMPLETE))
        self.assertEqual(self.create("mail --token-file " + self.token("c", "consume")), [])
        self.fails(f"queue create mail/more --token-file {self.member.folder}/c",
                   "(steps not done: keep, dead-letter log, delivery settings)")


class LowLevel(AloneTest):
    level = 1

    def test_the_level_rises_only_as_far_as_the_settings_need(self):
        self.assertEqual((self.create("old --retry none"), self.text("status/level")), ([], "3"))
        self.assertEqual((self.create(), self.settings(), self.text("status/level")), ([], COMPLETE, "4"))


class Listing(AloneTest):
    def test_it_shows_the_queues_of_all_logs_and_no_other_readers(self):
        self.assertEqual(self.queues(), {})
        self.create()
        self.shell("cd mnt; mkdir mail/readers/audit {due,busy,failing}{,/readers/r}; seq 3 > mail/lines\n"
                   "echo a >> due/due/1d; echo a >> busy/append; echo a >> failing/append\n"
                   "{ cat && echo retry 1h >&0; } <> failing/readers/r/take\n"
                   "{ cat && echo retry 1h >&0; } <> mail/readers/workers/take\n"
                   "{ cat && echo fail >&0; } <> mail/readers/workers/take")
        with open(self.member.path("busy/readers/r/take"), "rb", buffering=0) as job:
            job.read(1)
            self.assertEqual(list(self.queues()), ["busy/r", "due/r", "failing/r", "mail/workers"])
        until(lambda: [self.queues()["mail/workers"][key] for key in ("lag", "failing", "dead")] == [2, 1, 1])
        head, *rows = (line.split() for line in self.clog("queue", "list").decode().splitlines())
        row = dict(zip(head, rows[-1], strict=True))
        self.assertEqual([row[key] for key in ("LOG", "NAME", "LAG", "DEAD", "WAITING")], "mail workers 2 1 1".split())
        self.assertEqual(self.queues("--token-file", self.token("a", "produce")), {})
        self.assertIn("withheld", self.complaint)


class Survival(QueueTest, ClusterTest):
    """Both clocks of all three members are ahead by what the file `clock` says."""

    certificates = False
    limit_s = 120

    def setUp(self):
        if sanitized():
            self.skipTest("libfaketime and AddressSanitizer both replace clock_gettime")
        super().setUp()
        self.target = ("--server", ",".join(f"{self.net}.{number}:8400" for number in (1, 2, 3)))

    def add_member(self, number, *more):
        member = super().add_member(number, "--grpc", f"{self.net}.{number}:8400", *more)
        self.clock = pathlib.Path(self.members[0].folder, "clock")
        self.clock.write_text("+0\n")
        command = member.command
        member.command = lambda: ["env", f"LD_PRELOAD={FAKETIME}", f"FAKETIME_TIMESTAMP_FILE={self.clock}",
                                  "FAKETIME_NO_CACHE=1", *command()]
        return member

    def work(self, line):
        worker = self.spawn(["sh", "-c", "exec " + line], stderr=subprocess.DEVNULL, start_new_session=True)
        self.addCleanup(self.kill, worker)
        return worker

    @staticmethod
    def kill(worker):
        if worker.poll() is None:
            os.killpg(worker.pid, signal.SIGKILL)
        worker.wait(60)

    def add(self, *jobs, log="mail"):
        self.clog("append", "--log", log, "--lines", feed="".join(job + "\n" for job in jobs).encode())

    def runs(self):
        return read(self.member.folder + "/runs").decode().split()

    def figures(self, *keys):
        queue = self.queues()["mail/workers"]
        return [queue[key] for key in keys]

    def outlast_a_job_that_always_fails(self):
        """`wake` ends each pause, and keeps the count of attempts."""
        self.add("bad", "a")
        until(lambda: "a" in self.runs(), 60)
        until(lambda: self.clog("reader", "wake", "mail/workers", "all") and self.figures("lag", "dead") == [0, 1], 60)
        letter = json.loads(self.clog("read", "mail-failed", "0", "--json", "--text"))
        self.assertIn({"name": "clog.attempts", "text": "15"}, letter["headers"])
        self.assertEqual(letter["text"], "bad\n")

    def outlast_a_worker_that_hangs(self):
        """The only setting that the test shortens: a leap of five minutes would also end the worker's lease."""
        self.add("hangs", "b")
        until(lambda: {"hangs", "b"} <= set(self.runs()), 60)
        until(lambda: self.figures("lag", "in_flight") == [1, 1], 60)
        self.clog("reader", "delivery", "mail/workers", "--change", "timeout=1s")
        until(lambda: b"attempts=" in self.clog("reader", "failing", "mail/workers"), 60, "the job has timed out")
        self.clog("reader", "delivery", "mail/workers", "--change", "timeout=5m")
        until(lambda: self.clog("reader", "wake", "mail/workers", "all") and self.figures("lag") == [0], 60)
        self.assertGreater(self.runs().count("hangs"), 1)

    def outlast_a_week_without_workers(self):
        """The log `bare` shows what the same retention does without `keep`."""
        self.clog("log", "create", "bare")
        self.clog("retain", "bare", "--age", "3d")
        self.add("c", "d")
        self.clog("append", "--log", "mail", "--due", "5d", feed=b"due\n")
        self.add("lost", log="bare")
        # Members date records by sampling the log's end, so a leap right after an append does not count for it. The
        # default log shows when the leader has taken its sample. Another leader may need another leap.
        self.clog("retain", "log", "--age", "1ms")
        self.add("probe", log="log")
        until(lambda: self.logs()["log"][0] == 1, 60)
        for days in range(7, 140, 7):
            self.clock.with_suffix(".new").write_text(f"+{days}d\n")
            self.clock.with_suffix(".new").replace(self.clock)
            deadline = Deadline(2)
            until(lambda: self.firsts() == [1, 4] or deadline.passed(), 60)
            if self.firsts() == [1, 4]:
                break
        self.assertEqual(self.firsts(), [1, 4], "of the queue's jobs, the four finished ones expire")

    def firsts(self):
        logs = self.logs()
        return [logs["bare"][0], logs["mail"][0]]

    def test_the_default_queue_loses_nothing(self):
        line = self.clog("queue", "create", "mail").decode()
        self.assertEqual(self.settings(), COMPLETE)
        self.shell("touch runs; cat > handler <<'END'; chmod +x handler\n#!/bin/sh\nread -r job; echo $job >> runs\n"
                   "if [ $job = hangs ] && mkdir hung; then exec tail -f /dev/null; fi\n"
                   "[ $job != bad ] || [ -e fixed ] || exit 1\necho $job >> done\nEND")
        worker = self.work(line)
        self.outlast_a_job_that_always_fails()
        self.outlast_a_worker_that_hangs()
        self.kill(worker)
        self.outlast_a_week_without_workers()
        self.shell("touch fixed")
        self.clog("reader", "redrive", "mail/workers")
        self.work(line)
        until(lambda: self.figures("lag", "dead", "skipped") == [0, 0, 0], 60)
        self.assertEqual(set(read(self.member.folder + "/done").decode().split()),
                         {"bad", "a", "hangs", "b", "c", "d", "due"})
        self.assertEqual(self.settings(), COMPLETE)


if __name__ == "__main__":
    main()
