"""Every setting of a log and of a reader survives every kind of backup and restore. The tables in service/ say which
settings there are."""

import os
import shutil

import grpc

import search_path  # noqa: F401
from backup import BackupTest
from effort import thorough_only
from member import main, read
from service_tables import LOG_FLAGS, READER_FLAGS, table
from stubs import Client, clog_pb2

LIMITS = {"bytes": "bytes=1GB", "time_ns": "age=30d", "cap": "cap=2GB"}
FORMS = {"WIDTH": "{}", "COUNT": "{}", "TIME": "{}m", "MOST": "..{}h", "LOG": "failed"}


def settings(number):
    """A value for each file of settings. Different numbers give different deliveries."""
    delivery = {}
    rows = table("readers/delivery.h", "#define SERVICE_DELIVERY_FIELDS", r'FIELD\(\w+, "(\w+)", \d+, (\w+)')
    for value, (key, form) in enumerate(rows, number):
        delivery[key] = delivery.get(key, key + "=") + FORMS[form].format(value)
    limits = table("change.h", "struct service_retention {", r"(\w+)[,;]")
    files = {"retention": " ".join(LIMITS[field] for field in limits),
             "readers/r/delivery": " ".join(delivery.values())}
    return files | dict.fromkeys([*LOG_FLAGS, *("readers/r/" + flag for flag in READER_FLAGS)], "1")


class Settings(BackupTest):
    count = 1

    def setUp(self):
        super().setUp()
        self.folder = self.member.folder + "/backup"
        self.shell("cd mnt; mkdir failed other; seq 5 > failed/lines; echo 2 > failed/first; mkdir failed/readers/own")

    def set(self, log, files):
        self.shell(f"set -e; cd mnt/{log}; " + "; ".join(f"echo {text} > {name}" for name, text in files.items()))

    def fill(self, log):
        self.shell(f"mkdir -p mnt/{log}/readers/r; echo v | tee mnt/{log}/keys/k")

    def shown(self, logs):
        return {(log, name): read(self.member.path(log, name)) for log in logs for name in [*settings(2), "stream"]}

    def restore(self, source, *only):
        self.assertEqual(self.member.stop(), 0)
        shutil.rmtree(self.member.data)
        path, feed = ("-", source) if isinstance(source, bytes) else (source, b"")
        self.clog(*only, "restore", path, self.member.data, "--name", "n1", feed=feed)
        self.member.start()

    def check(self, logs):
        """logs has the settings of each partition of a topic."""
        only, sources = ("--log", next(iter(logs))), []
        for log in logs:
            self.fill(log)
        for scope in ((), only):
            self.clog(*scope, "backup", f"{self.folder}-continued-{len(scope)}")
        for log, files in logs.items():
            self.set(log, files)
        before = self.shown(logs)
        for scope in ((), only):
            sources.append((scope, self.clog(*scope, "backup", "-")))
            for kind in ("continued", "new"):
                sources.append((scope, f"{self.folder}-{kind}-{len(scope)}"))
                self.clog(*scope, "backup", sources[-1][1])
        for scope, source in sources:
            for narrowed in ((), only):
                with self.subTest(backup=scope, source=source[-12:], restore=narrowed):
                    self.restore(source, *narrowed)
                    self.assertEqual(self.shown(logs), before)
                    whole = not scope and not narrowed
                    self.assertEqual(os.path.exists(self.member.path("other")), whole)
                    self.assertEqual(os.listdir(self.member.path("failed/readers")), ["own"] * whole)
                    self.shell("echo letter > mnt/failed/lines")
                    self.assertEqual(self.clog("--log", "failed", "read", "2.."), b"3\n4\n5\n" * whole + b"letter\n")

    def test_all_together_and_each_alone(self):
        self.check({"jobs": settings(2)} |
                   {f"jobs@{number}": dict([row]) for number, row in enumerate(settings(3).items(), 1)})

    @thorough_only("it is a rarer case")
    def test_the_default_log(self):
        self.check({"log": settings(2)})

    def test_a_client_gets_no_backup_without_a_setting_above_its_level(self):
        client = Client(f"{self.net}.1:8400")
        self.addCleanup(client.channel.close)

        def ask(log, level):
            request = clog_pb2.ReaderRequest(log=log, with_marks=True, with_pauses=True, backup_level=level)
            return client.clog.ListReaders(request, timeout=60)

        for log, (name, text) in enumerate({"append_time": 1, "readers/r/paused": 1,
                                            "readers/r/delivery": "delay=1s"}.items()):
            with self.subTest(name):
                self.fill(log)
                ask(str(log), 3)
                self.set(log, {name: text})
                with self.assertRaisesRegex(grpc.RpcError, "too old to back up (one of|some) .* settings"):
                    ask(str(log), 3)
                self.assertEqual([len(ask(str(log), level).readers) for level in (0, 4, 5)], [1, 1, 1])

    def test_a_later_backup_fills_the_dead_letter_log(self):
        self.fill("jobs")
        self.set("jobs", settings(2))
        self.set("failed", {"compact": 1})
        self.clog("log", "compact", "failed")
        self.clog("--log", "jobs", "backup", self.folder)
        self.assertIn("the records and settings of the dead-letter log 'failed' were not copied", self.complaint)
        self.clog("--log", "failed", "backup", self.folder)
        self.clog("verify", self.folder)
        before = self.shown(["jobs"])
        self.restore(self.folder)
        self.assertEqual(self.clog("--log", "failed", "read", "2..", "--kept"), b"3\n4\n5\n")
        self.restore(self.folder, "--log", "jobs")
        self.assertEqual(self.shown(["jobs"]), before)


class Rights(BackupTest):
    count = 1
    certificates = True

    def test_a_hidden_dead_letter_log_is_reported(self):
        tls = self.authority.name + "/ops"
        self.cert("client", self.authority.name + "/ca", "ops", "--out", tls)
        self.shell("cd mnt; mkdir -p failed jobs/readers/r; echo p, ops, jobs, read > acl; "
                   "echo attempts=2 dead_letter=failed > jobs/readers/r/delivery")
        self.clog("--tls", tls, "--log", "jobs", "backup", "-", "--records-only")
        self.assertIn("reader 'r' of the log 'jobs' was saved without its 'attempts' and 'dead_letter'", self.complaint)


if __name__ == "__main__":
    main()
