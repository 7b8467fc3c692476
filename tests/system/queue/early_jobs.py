"""Nobody gets a job early without a warning: not a reader's holder, and not the author of a date without a zone."""

import json
import os
import re
import subprocess
from unittest import mock

import search_path  # noqa: F401
import member
from cluster import clog
from http_client import Door
from member import read
from mount_later import Mounts
from stubs import Client, clog_pb2
from wait import until

GRPC, HTTP, KAFKA = "127.0.0.1:8400", "127.0.0.1:8480", "127.0.0.1:9092"
DUE, DELAY, PAUSES = "due times", "the reader's 'delay' setting", "the pauses of waiting jobs"
FAIL = "echo a >> $L/append; { cat > /dev/null; echo %s >&0; } <> $R/take"
# Scripts that leave the job "a" waiting, and the wait that a holder then ignores. A log never forgets its due times.
WAITS = ((FAIL % "retry 1h", PAUSES), (FAIL % "release 1h", PAUSES),
         ("echo delay=1h > $R/delivery; echo a >> $L/append", DELAY),
         ("echo default > $R/delivery; echo a >> $L/due/1h", DUE))


class Command(Mounts):
    def new_member(self, name="one", *options):
        return super().new_member(name, "--http", HTTP, "--kafka", KAFKA, *options)

    def read(self, *options):
        """The output of clog read --reader, and the waits of which it has warned."""
        printed = self.run_program([clog(), "read", "--reader=billing", *options], quiet=False)
        waits = re.findall(r"^clog: warning: ignoring (.*): .* 'billing' early", self.complaint, re.M)
        self.assertEqual(len(waits), self.complaint.count("\n"), self.complaint)
        return printed, waits

    def follow(self):
        follower = self.spawn([clog(), "read", "--reader=billing", "-f"], stdout=subprocess.PIPE,
                              stderr=subprocess.PIPE)
        self.addCleanup(follower.stdout.close)
        self.addCleanup(follower.stderr.close)
        return follower

    def test_read_warns_once_and_only_of_a_job_that_still_waits(self):
        for script, wait in WAITS:
            self.sh(script + "; echo b >> $L/append")
            self.assertEqual(self.read("--quiet"), (b"a\nb\n", [wait]))
            self.sh("echo default > $R/delivery; echo c >> $L/append")
            self.assertEqual(self.read(), (b"c\n", []))
        self.sh("echo d >> $L/due/2020-01-01Z; echo e >> $L/due/0; echo f >> $L/due/1h")
        self.assertEqual([self.read("-n2"), self.read()], [(b"d\ne\n", []), (b"f\n", [DUE])])

    def test_exec_warns_while_it_holds_the_reader(self):
        self.sh(FAIL % "retry 1h")
        self.assertEqual(self.read("--exec=cat"), (b"a\n", [PAUSES]))
        self.assertIn("use --jobs", self.complaint)

    def test_a_follower_warns_of_a_job_that_arrives(self):
        follower = self.follow()
        self.sh("echo a >> $L/append")
        self.assertEqual(follower.stdout.readline(), b"a\n")
        self.sh("echo b >> $L/due/1h")
        self.assertIn(DUE, follower.stderr.readline().decode())
        self.assertEqual(follower.stdout.readline(), b"b\n")

    def test_a_follower_warns_of_a_job_that_failed_while_it_waited_for_the_reader(self):
        self.sh("echo a >> $L/append")
        with self.open() as take:
            take.read()
            follower = self.follow()
            until(lambda: self.asks(follower), what="it waits for the reader")
            take.write(b"retry 1h")
        self.assertIn(PAUSES, follower.stderr.readline().decode())

    def asks(self, process):
        """Whether clog has looked up its reader: it then catches SIGHUP."""
        return int(re.search(rb"SigCgt:\s*(\w+)", read(f"/proc/{process.pid}/status"))[1], 16) & 1

    def notes(self):
        notes = json.loads(self.run_program([clog(), "status", "--json"], quiet=False))["reader_notes"]
        return [(note["kind"], note["reader"], note["urgent"]) for note in notes]

    def test_status_names_a_reader_while_it_is_held(self):
        self.sh("echo a >> $L/append")
        with self.open("pending") as pending:
            pending.read()
            self.assertEqual(self.notes(), [])
            self.sh("echo b >> $L/due/1h")
            self.assertEqual(self.notes(), [("early", "billing", False)])
            self.sh("echo in_flight=4 > $R/delivery")
            self.run_program([clog(), "status"], quiet=False)
            self.assertIn("holds the reader 'billing' of 'log': this consumer ignores due times", self.complaint)
        with self.open() as take:
            take.read()
            self.assertEqual(self.notes(), [])

    def test_status_does_not_name_the_reader_of_history(self):
        self.sh("echo a >> $L/due/1h; mkdir $R/../clog.history")
        client = Client(GRPC)
        self.addCleanup(client.close)
        reader = client.clog.ListReaders(clog_pb2.ReaderRequest(log="log")).readers[-1]
        request = clog_pb2.HoldRequest(log="log", reader_id=reader.id, token=7, saves=True)
        until(lambda: client.clog.HoldReader(request).held)
        self.assertEqual((reader.name, self.notes()), ("clog.history", []))

    def test_status_names_a_reader_that_a_kafka_group_holds(self):
        self.sh("echo in_flight=4 > $R/delivery; echo a >> $L/due/1h")
        self.spawn(["kcat", "-q", "-b", KAFKA, "-G", "billing", "log"], stdout=subprocess.DEVNULL)
        until(lambda: self.notes() == [("early", "billing", True)], what="the group holds the reader")

    def test_http_has_a_header(self):
        door, reader = Door(HTTP), "/v1/logs/log/readers/billing"
        for script, warning in (("echo a >> $L/append", None),
                                ("echo a >> $L/due/1h",
                                 "this consumer ignores due times, so it can get jobs early; use 'take' instead")):
            self.sh(script)
            answer = door.ask("POST", reader + "/next")
            self.assertEqual((answer.status, answer.headers.get("Clog-Warning")), (200, warning))
            self.assertEqual(door.ask("POST", f"{reader}/release?ack={answer.headers['Clog-Receipt']}").status, 200)

    def test_append_warns_of_a_time_that_it_reads_as_utc(self):
        for zone, words, advice in (("EST5", "--due=2127-01-01 09:00", "04:00:00 EST in your time zone"),
                                    ("EST5", "--due=2127-01-01", "append a space and -0500"),
                                    ("EST5", "--header=clog.due=2127-01-01T09:00", "append -0500"),
                                    ("EST5", "--header=clog.due=tomorrow 09:00", "04:00:00 EST"),
                                    ("EST5", "--due=2127-01-01 -0500", ""), ("EST5", "--due=tomorrow 09:00", ""),
                                    ("EST5", "--header=clog.due=09:00-0500", ""), ("EST5", "--due=20270101s", ""),
                                    ("EST5", "--header=clog.due=1h", ""), ("UTC0", "--due=2127-01-01 09:00", ""),
                                    ("UTC0", "--header=clog.due=09:00", "")):
            self.run_program([clog(), "append", words], feed=b"a\n", quiet=False, env=os.environ | {"TZ": zone})
            self.assertEqual(self.complaint.count("\n"), 1 if advice else 0, words)
            self.assertIn(advice, self.complaint)


class AtAMember(Mounts):
    zone = "EST5"

    def setUp(self):
        with mock.patch.dict(os.environ, TZ=self.zone):
            super().setUp()

    def errors(self):
        return [line.split(" ", 1)[1] for line in read(self.at("status/errors")).decode().splitlines()]

    def test_a_holder_finds_one_line_for_each_file(self):
        consume = "head -n 1 $R/follow; { cat && echo ok >&0; } <> $R/pending"
        self.assertEqual((self.sh("echo a >> $L/append; " + consume), self.errors()), ("a\na\n", []))
        for script, wait in WAITS:
            self.assertEqual(self.sh(f"{script}; {consume}"), "a\na\n")
            self.assertEqual(self.errors(), [f"log/readers/billing/{name}: this consumer ignores {wait}, so it can get "
                                             "jobs early; use 'take' instead" for name in ("follow", "pending")])

    def test_a_date_without_a_zone_gets_a_line(self):
        self.sh("for due in 1h 09:00 2127-01-01T09:00Z; do echo a >> $L/due/$due; done")
        self.assertEqual(self.errors(), [])
        self.sh("for day in 1 2; do echo a >> $L/due/2127-01-0${day}T09:00; done")
        self.assertEqual(os.getxattr(self.at("log/records/4"), "user.clog.header.clog.due"), b"2127-01-02T09:00:00Z")
        (line,) = self.errors()
        self.assertRegex(line, "^log/due: 2127-01-02T09:00 has no time zone, so it is read as UTC")
        self.assertEqual("04:00:00 EST" in line, self.zone == "EST5")
        self.sh("! echo a 2> /dev/null >> $L/due/never")
        self.assert_says("event=due_refused")
        self.assertEqual(self.told().count("event=due_lacks_zone log=log"), 1 if self.zone == "EST5" else 0)


@member.default_only
class OverTheNetwork(AtAMember):
    top = "far"
    zone = "UTC0"


if __name__ == "__main__":
    member.main()
