"""A log's cap: how each interface sets it, shows it and refuses appends beyond it."""

import ctypes
import errno
import json
import os

import grpc

import search_path  # noqa: F401
import stubs
from backup import AllInterfacesTest
from client_keys import open_library
from cluster import clog
from full_disk import write
from http_client import Door
from kafka_raw import PORT, Raw, batch, record
from member import main, mounts, read
from users import outcome
from wait import until

POLICY_VIOLATION = 44


class Capped(AllInterfacesTest):
    def setUp(self):
        super().setUp()
        self.door = Door(f"{self.net}.1:7480")
        os.mkdir(self.member.path("a"))

    def retention(self, log="a"):
        return read(self.member.path(log, "retention")).decode().strip()

    def append(self, data, log="a", member=None):
        return outcome(write, (member or self.member).path(log, "append"), data)


class Alone(Capped):
    count = 1

    def test_it_changes_only_when_it_is_named(self):
        for script, shown in (("echo cap=1MiB > mnt/a/retention", "all cap=1MiB"),
                              ("echo age=1d > mnt/a/retention", "age=1d cap=1MiB"),
                              ("echo cap=2MiB >> mnt/a/retention", "age=1d cap=2MiB"),
                              ("cat mnt/a/retention > saved; echo all > mnt/a/retention", "all cap=2MiB"),
                              ("echo cap=none >> mnt/a/retention", "all"),
                              ("cat saved > mnt/a/retention", "age=1d cap=2MiB")):
            self.shell(script)
            self.assertEqual(self.retention(), shown, script)
        for text in b"cap=", b"cap=0", b"cap=-1", b"cap=1 cap=2", b"cap=99999999999999999999":
            self.assertEqual(outcome(write, self.member.path("a/retention"), text), errno.EINVAL, text)
        for words, shown in ("--cap 3MiB", "age=1d cap=3MiB"), ("--bytes 1MiB", "bytes=1MiB cap=3MiB"):
            self.clog("--log", "a", "retain", *words.split())
            self.assertEqual(self.retention(), shown)
        self.assertEqual(json.loads(self.clog("log", "list", "--json").splitlines()[0])["cap"], 3 << 20)
        self.assertEqual(self.door.ask("PATCH", "/v1/logs/a/retention", '{"cap": 4194304}').json,
                         {"bytes": 1 << 20, "seconds": 0, "cap": 4 << 20})
        self.door.ask("PUT", "/v1/logs/a/retention", '{"bytes": 0, "seconds": 0}', Content_Type="application/json")
        self.assertEqual(self.retention(), "all cap=4MiB")
        self.clog("--log", "a", "retain", "--cap", "none")
        self.assertEqual(self.retention(), "all")

    def test_every_interface_refuses_and_names_the_cause(self):
        server, far = f"{self.net}.1:8400", self.member.folder + "/far"
        self.spawn([clog(), "--server", server, "mount", far])
        until(lambda: mounts(far), 60, "clog mounts the log")
        write(far + "/a/retention", b"cap=10")
        self.assertEqual([self.append(data) for data in (b"12345678", b"last one", b"x")], [0, 0, errno.EDQUOT])
        self.assert_told(self.member, "event=append_capped")
        for path in self.member.path("a/lines"), far + "/a/append":
            self.assertEqual(outcome(write, path, b"x\n"), errno.EDQUOT, path)
        self.shell("set -C; echo x > mnt/a/records/2", status=1)
        self.assertIn("quota exceeded", self.complaint)
        answer = self.door.post("/v1/logs/a/records", b"x")
        self.assertEqual((answer.status, answer.code), (507, "EDQUOT"))
        self.assertIn("cap", answer.json["error"]["message"])
        self.clog("--log", "a", "append", feed=b"x", status=1)
        self.assertEqual(self.complaint.count("has reached its size cap"), 1)
        self.assertIn("clog retain a --cap", self.complaint)
        client, raw = stubs.Client(server), Raw(f"{self.net}.1")
        self.addCleanup(client.close)
        self.addCleanup(raw.close)
        with self.assertRaises(grpc.RpcError) as refusal:
            client.log.ProduceTo(stubs.request(b"x", log="a"), timeout=20)
        self.assertEqual(refusal.exception.code(), grpc.StatusCode.RESOURCE_EXHAUSTED)
        self.assertEqual([text for key, text in refusal.exception.trailing_metadata() if key == "clog-errno"],
                         ["EDQUOT"])
        producer = raw.producer()
        for who in (-1, -1, -1), (producer, 0, 0):
            self.assertEqual(raw.produce("a", batch(record(b"x"), producer=who))[0], POLICY_VIOLATION)
        metrics = read(self.member.path("status/metrics"))
        self.assertIn(b'\nclog_log_cap_used_ratio{log="a"} 1.6', metrics)
        self.assertRegex(metrics, b'\nclog_append_errors_total{reason="capped"} [1-9]')

        self.assertEqual(self.append(b"others go on", "log"), 0)
        self.assertEqual(read(self.member.path("status/health")), b"ok\n")
        write(self.member.path("a/first"), b"2")
        self.assertEqual(raw.produce("a", batch(record(b"k"), producer=(producer, 0, 0))), (0, 2))
        self.assertEqual([self.append(b"m"), outcome(write, far + "/a/append", b"f")], [0, 0])
        self.assertEqual(read(self.member.path("a/stream")), b"k\nmf")

    def test_the_library_sets_and_lifts_it(self):
        self.shell("mkdir mnt/cfg && echo age=1d > mnt/cfg/retention")
        lib, log = open_library(self, f"{self.net}.1:8400")
        for cap, outcomes, shown in (1, [0, -errno.EDQUOT], "age=1d cap=1"), (0, [0, 0], "age=1d"):
            self.assertEqual(lib.clog_cap(log, ctypes.c_uint64(cap)), 0)
            self.assertEqual([lib.clog_append(log, b"x", ctypes.c_size_t(1), None) for _ in outcomes], outcomes)
            self.assertEqual(self.retention("cfg"), shown)

    def test_a_topic_gets_it_by_default_and_kcat_reports_it(self):
        self.assertEqual(self.member.stop(), 0)
        self.member.options = (*self.member.options, "--kafka-retention", "cap=4")
        self.member.start()
        kcat = ["kcat", "-b", f"{self.net}.1:{PORT}", "-P", "-t", "t", "-X", "enable.idempotence=true"]
        self.run_program(kcat, feed=b"full\n")
        self.run_program(kcat, feed=b"more\n", status=1)
        self.assertIn("Policy violation", self.complaint)
        self.assertEqual((self.retention("t"), read(self.member.path("t/stream"))), ("all cap=4", b"full\n"))

    def test_a_stopped_reader_with_keep_stops_only_its_log(self):
        self.shell("cd mnt/a && mkdir readers/r && echo 1 > readers/r/keep && echo bytes=1kB cap=5kB > retention")
        self.assertEqual([self.append(bytes(1000)) for _ in range(6)], [0] * 5 + [errno.EDQUOT])
        self.clog("--log", "a", "reader", "move", "r", "end")
        until(lambda: self.append(b"x") == 0, 60, "retention has made room")

    def test_dead_letters_and_redrives_pass(self):
        self.shell("cd mnt && mkdir log/readers/r && echo attempts=1 dead_letter=a > log/readers/r/delivery && "
                   "echo full >> a/append && echo cap=1 > a/retention && echo job >> append && "
                   "{ cat > /dev/null; echo fail >&0; } <> log/readers/r/take")
        until(lambda: read(self.member.path("a/stream")) == b"full\njob\n")
        write(self.member.path("log/retention"), b"cap=1")
        self.assertEqual(self.append(b"x", "log"), errno.EDQUOT)
        self.clog("reader", "redrive", "r")
        self.assertEqual(read(self.member.path("log/stream")), b"job\njob\n")

    def test_a_compacted_log_makes_its_own_room_and_takes_removals(self):
        self.shell("cd mnt/a && echo 1 > compact && echo cap=100kB > retention")

        def put(key):
            def store():
                with open(self.member.path("a/keys", key), "wb") as file:
                    file.write(bytes(10_000))
            return outcome(store)
        for _ in range(14):
            until(lambda: put("hot") == 0, 60, "a pass has made room")
        for number in range(9):
            until(lambda: put(str(number)) == 0, 60, "a pass has made room")
        self.assertEqual(put("new"), errno.EDQUOT)
        os.unlink(self.member.path("a/keys/hot"))
        until(lambda: put("new") == 0, 60, "a pass has made room")

    def test_new_partitions_get_it_and_backups_keep_it(self):
        self.clog("topic", "create", "t", "--partitions", "2")
        self.clog("topic", "retain", "t", "--cap", "1MiB")
        self.clog("topic", "create", "t", "--partitions", "3")
        self.assertEqual([self.retention(log) for log in ("t", "t@1", "t@2")], ["all cap=1MiB"] * 3)
        self.shell("echo x >> mnt/a/append && echo cap=1 > mnt/a/retention")
        self.clog("backup", self.member.folder + "/backup")
        self.assertEqual(self.member.stop(), 0)
        os.rename(self.member.data, self.member.folder + "/old")
        self.clog("restore", self.member.folder + "/backup", self.member.data, "--name", "n1")
        self.member.start()
        self.assertEqual((self.retention("t@2"), self.append(b"y")), ("all cap=1MiB", errno.EDQUOT))


class Three(Capped):
    def test_it_holds_at_followers_and_over_a_hand_over_and_an_election(self):
        first, second, third = self.members
        write(first.path("a/retention"), b"cap=4")
        self.assertEqual(self.append(b"full"), 0)
        until(lambda: all(os.path.exists(one.path("a/records/0")) for one in self.members))
        second.hand_over()
        self.assertEqual([self.append(b"x", member=one) for one in self.members], [errno.EDQUOT] * 3)
        first.kill()
        self.let_lead(second)
        self.assertEqual(self.append(b"x", member=third), errno.EDQUOT)
        write(third.path("a/retention"), b"cap=5")
        self.assertEqual([self.append(b"y", member=third) for _ in range(2)], [0, errno.EDQUOT])
        self.assertEqual(read(third.path("a/stream")), b"fully")


if __name__ == "__main__":
    main()
