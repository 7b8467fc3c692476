"""Readers whose `keep` holds records past the retention: who is told, and how early."""

import errno
import json
import os
import re
import textwrap

import grpc

import search_path  # noqa: F401
import stubs
from backup import AllInterfacesTest
from cluster import clog
from full_disk import MIB, RECORD, fill, mount, write
from http_client import Door
from member import main, mounts, read
from users import outcome
from wait import until

DUE = "2099-01-30T09:00:00Z"
NAMED = r"reader 'send' of log 'mail' keeps \d+[KM]?i?B past the retention, because it has not finished offset 0"
NAMED_DUE = f"{NAMED}, which is due at {DUE}"
UNNAMED = "a reader keeps records past the retention"
MANUAL = os.path.join(os.path.dirname(__file__), "../../../docs/operate/disks.md")


class ExcessTest(AllInterfacesTest):
    count = 1

    def make_queue(self, retention):
        """Its first job is due in the far future."""
        self.shell(f"cd mnt && mkdir mail mail/readers/send && echo in_flight=16 > mail/readers/send/delivery && "
                   f"echo 1 > mail/readers/send/keep && echo {retention} > mail/retention")
        self.clog("append", "--log=mail", "--key=k", "--header=a=b", "--due", DUE, feed=b"far\0\xff")

    def finish_jobs(self, count, size):
        for _ in range(count):
            write(self.member.path("mail/append"), bytes(size))
            with open(self.member.path("mail/readers/send/take"), "r+b", buffering=0) as take:
                take.read()
                take.write(b"ok")

    def notes(self, number=1):
        return json.loads(self.clog("status", "--json", number=number))["reader_notes"]

    def await_note(self, number=1, **fields):
        return until(lambda: next((note for note in self.notes(number) if fields.items() <= note.items()), None), 60,
                     f"a note has {fields}")

    def on_terminal(self, *words):
        return self.run_program(["env", "CLOG_TERMINAL=1", clog(), "--server", f"{self.net}.1:8400", *words]).decode()

    def metrics(self):
        return read(self.member.path("status/metrics")).decode()

    def mount_far(self):
        far = self.member.folder + "/far"
        self.spawn([clog(), "--server", f"{self.net}.1:8400", "mount", far])
        until(lambda: mounts(far), 60, "clog mounts the log")
        return far

    def assert_refusals(self, code, pattern):
        """Every interface refuses an append to mail, and says so."""
        data = bytes(RECORD)
        for top in self.member.path(), self.mount_far():
            self.assertEqual(outcome(write, top + "/mail/append", data), code)
            self.assertRegex(read(top + "/status/errors").decode().splitlines()[-1], pattern)
        self.assertRegex(Door(f"{self.net}.1:7480").post("/v1/logs/mail/records", data).json["error"]["message"],
                         pattern)
        client = stubs.Client(f"{self.net}.1:8400")
        self.addCleanup(client.close)
        with self.assertRaises(grpc.RpcError) as refusal:
            client.log.ProduceTo(stubs.request(data, log="mail"), timeout=20)
        self.assertRegex(refusal.exception.details(), pattern)
        self.clog("append", "--log=mail", feed=data, status=1)
        self.assertRegex(self.complaint, pattern)


class Alone(ExcessTest):
    def test_a_far_job_is_named_before_the_cap_and_the_manual_moves_it(self):
        self.make_queue("bytes=1kB cap=100kB")
        lines = self.clog("status").count(b"\n")
        self.finish_jobs(2, 1000)
        note = self.await_note(due=DUE)
        self.assertRegex(note.pop("text"), NAMED_DUE + "$")
        self.assertEqual(note, {"kind": "excess", "log": "mail", "reader": "send", "offset": 0, "due": DUE,
                                "urgent": False})
        self.assertEqual((self.clog("status").count(b"\n"), self.complaint), (lines, ""))
        self.assertRegex(self.on_terminal("status"), "\nnote     " + NAMED_DUE)
        self.assertRegex(self.on_terminal("reader", "list", "mail"), "\nnote: " + NAMED_DUE)
        self.assertEqual(self.clog("reader", "list", "mail").count(b"\n"), 2)
        excess = {"bytes": 1005, "offset": 0, "due": DUE, "urgent": False}
        until(lambda: json.loads(self.clog("reader", "list", "mail", "--json"))["excess"] == excess)
        self.assertEqual(Door(f"{self.net}.1:7480").get("/v1/logs/mail/readers/send").json["excess"], excess)
        self.assertIn('\nclog_reader_excess_bytes{log="mail",reader="send"} 1005\n', self.metrics())
        self.assertIn('\nclog_reader_excess_urgent{log="mail",reader="send"} 0\n', self.metrics())
        self.assertNotIn("retention_blocked", self.member.told())

        self.finish_jobs(2, 10_000)
        self.await_note(urgent=True)
        self.assertEqual(self.clog("status").count(b"\n"), lines)
        self.assertRegex(self.complaint, NAMED_DUE + "; space is running out: .* move the job")
        self.assertIn('\nclog_reader_excess_urgent{log="mail",reader="send"} 1\n', self.metrics())
        self.assert_told(self.member, "event=retention_blocked log=mail reader=send offset=0")
        self.assertEqual(read(self.member.path("status/health")), b"ok\n")

        self.finish_jobs(1, 80_000)
        self.assert_refusals(errno.EDQUOT, "size cap.*; " + NAMED_DUE)
        until(lambda: re.search("event=append_capped .*" + NAMED_DUE, self.member.told()))
        self.move_by_the_manual()
        self.assertEqual(self.member.told().count("event=retention_blocked"), 1)

    def move_by_the_manual(self):
        recipe = textwrap.dedent(re.search(r"\n    log=mail .*\n((    .*\n)+)", read(MANUAL).decode())[1])
        script = (f'clog() {{ {clog()} --server {self.net}.1:8400 "$@"; }}\n'
                  f"log=mail reader=send offset=0 due={DUE} to=mail\n{recipe}")
        before = json.loads(self.clog("read", "mail", "0", "--json"))
        self.shell(script, status=1)  # at the cap
        self.assertEqual(read(self.member.path("mail/readers/send/offset")), b"0\n")
        self.clog("retain", "--log=mail", "--cap=200kB")
        self.shell(script)
        until(lambda: read(self.member.path("mail/first")) == b"5\n", 60, "retention has trimmed the finished jobs")
        until(lambda: self.notes() == [])
        self.assertNotIn("clog_reader_excess_bytes{", self.metrics())
        job, = map(json.loads, self.clog("reader", "waiting", "mail/send", "--json").splitlines())
        self.assertEqual((job["offset"], job["next"]), (6, DUE))
        after = json.loads(self.clog("read", "mail", "6", "--json"))
        for record in before, after:
            del record["offset"], record["time"]
        self.assertEqual(after, before)

    def test_every_cause_is_named_with_its_remedy_and_urgent_notes_come_first(self):
        self.shell("""cd mnt && mkdir a dead quiet quiet/readers/r$(seq -s ' quiet/readers/r' 20) &&
            cd a && mkdir readers/idle readers/paused readers/failing readers/free readers/dies &&
            for name in idle paused failing; do echo 1 > readers/$name/keep; done && echo 1 > readers/paused/paused &&
            echo retry=1h > readers/failing/delivery && echo attempts=1 dead_letter=dead > readers/dies/delivery &&
            echo job >> append && for name in failing dies; do { cat; echo fail >&0; } <> readers/$name/take; done &&
            cd .. && for reader in quiet/readers/r*; do echo 1 > $reader/keep; done && echo x >> quiet/append""")
        until(lambda: read(self.member.path("dead/next")) == b"1\n")
        self.shell("""cd mnt && mkdir -p dead/readers/clog.redrive && echo 1 > dead/readers/clog.redrive/keep &&
            echo age=1s > quiet/retention && for log in a dead; do echo age=1s cap=10 > $log/retention; done""")

        def has_all():
            status = json.loads(self.clog("status", "--json"))
            return status["reader_notes_omitted"] == 4 and status["reader_notes"]
        notes = until(has_all, 60, "24 readers have a note")
        self.assertEqual([note["urgent"] for note in notes], [True] * 4 + [False] * 16)
        remedies = {"idle": "consumers run", "paused": "reader resume", "failing": "due at .*reader failing",
                    "clog.redrive": "reader redrive"}
        for note in notes[:4]:
            self.assertRegex(note["text"], remedies.pop(note["reader"]))
        self.assertIn("\nnote     and 4 more\n", self.on_terminal("status"))
        self.shell("cd mnt && for log in a dead quiet; do echo all > $log/retention; done")
        until(lambda: self.notes() == [], 60, "the notes have gone with the last retention")

    def test_a_job_whose_time_has_come_waits_only_for_a_worker(self):
        self.make_queue("cap=10kB")
        self.finish_jobs(1, 5000)
        self.clog("reader", "wake", "mail/send", "0")
        self.clog("retain", "--log=mail", "--bytes=1kB")
        self.assertRegex(self.await_note(urgent=True)["text"], NAMED + "; .*consumers run")

    def test_only_a_caller_who_may_list_the_reader_learns_its_name(self):
        self.make_queue("bytes=1kB cap=10kB")
        self.finish_jobs(1, 10_000)
        self.await_note(urgent=True, due=DUE)
        path = self.member.folder + "/token"
        self.clog("token", "create", "producer", "--grant", "produce", "--out", path)
        self.assertEqual(json.loads(self.clog("--token-file", path, "status", "--json"))["reader_notes"], [])
        answer = Door(f"{self.net}.1:7480").ask("POST", "/v1/logs/mail/records", b"x",
                                                Content_Type="application/octet-stream",
                                                Authorization="Bearer " + read(path).decode().strip())
        message = answer.json["error"]["message"]
        self.clog("--token-file", path, "append", "--log=mail", feed=b"x", status=1)
        for text in message, self.complaint:
            self.assertIn(UNNAMED, text)
            self.assertNotIn("send", text)


class SmallDisk(ExcessTest):
    def add_member(self, number, *more):
        member = super().add_member(number, *more)
        mount(member, "-t", "tmpfs", "-o", "size=448m", "none")
        return member

    def test_the_reader_is_named_before_the_disk_is_full_and_then_in_every_refusal(self):
        self.make_queue("bytes=1MiB")
        self.finish_jobs(4 * MIB // RECORD, RECORD)
        self.await_note(due=DUE, urgent=False)
        for _ in range(60 * MIB // RECORD):
            write(self.member.path("mail/append"), bytes(RECORD))
        self.await_note(urgent=True)
        self.assertEqual(read(self.member.path("status/health")), b"ok\n")
        fill(self.member.path("mail/append"), bytes(RECORD))
        self.assert_refusals(errno.ENOSPC, "out of disk space; " + NAMED_DUE)
        door = Door(f"{self.net}.1:7480")
        for text in (read(self.member.path("status/health")).decode(), door.get("/v1/status").json["health_text"],
                     read(self.member.folder + "/far/status/health").decode(), self.clog("status").decode()):
            self.assertRegex(text, "until you free some space; " + NAMED_DUE)
        self.assertNotIn(b"send", door.get("/health").body)


class Three(ExcessTest):
    count = 3

    def test_followers_know_the_due_time_and_a_restarted_leader_learns_it(self):
        self.make_queue("age=1s cap=10kB")
        self.finish_jobs(1, 5000)
        for number in 1, 2, 3:
            self.await_note(number, due=DUE, urgent=True)
        leader = self.leading()
        leader.kill()
        leader.start()
        for number in 1, 2, 3:
            self.assertRegex(self.await_note(number, due=DUE, urgent=True)["text"], NAMED_DUE)


if __name__ == "__main__":
    main()
