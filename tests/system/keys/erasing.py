"""Erasing a value: a compaction fails if, and only if, a reader keeps the value readable."""

import errno

import search_path  # noqa: F401
from client_keys import open_library
from clog_client import ADDRESS
from clog_logs import LogsTest
from http_client import Door
from member import main

HTTP = "127.0.0.1:7480"
LOG = "/v1/logs/cfg"


class Erasing(LogsTest):
    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", ADDRESS, "--http", HTTP)
        self.member.start()
        self.door = Door(HTTP)
        self.clog("log", "create", "cfg", "--compact")

    def cfg(self, *commands):
        return b"".join(self.clog("--log", "cfg", *words.split()) for words in commands)

    def compact(self, query=""):
        return self.door.ask("POST", LOG + "/compaction" + query)

    def assert_fails(self, *words):
        self.clog("log", "compact", "cfg", status=1)
        answer = self.compact()
        self.assertEqual((answer.status, answer.json["error"]["code"]), (409, "ETXTBSY"))
        for word in words:
            self.assertIn(word, self.complaint.splitlines()[-1])
            self.assertIn(word, answer.json["error"]["message"])
        self.assertIn(b"secret", self.cfg("read --kept"))

    def assert_erases(self):
        self.clog("log", "compact", "cfg", quiet=False)
        self.assertNotIn("readable", self.complaint)
        self.assertEqual(self.compact().status, 200)
        self.assertNotIn(b"secret", self.cfg("read --kept"))

    def test_a_reader_that_catches_up_frees_the_value(self):
        name = "w" * 249
        self.cfg("key put ann secret", f"reader create {name} 1", "key put bob other", "key remove ann")
        self.assert_fails(f"reader '{name}' is at offset 1; let it catch up", "and compact again")
        # A caller that cannot wait learns of the failure when it repeats the request.
        while (answer := self.compact("?wait=0&below=3")).status == 202:
            self.assertEqual((answer.json["cut"], answer.json["below"]), (1, 3))
        self.assertEqual(answer.status, 409)
        self.cfg(f"read --reader {name}", "key put cat new", "key put dan new")
        self.assert_erases()
        self.assertEqual(self.door.get(LOG).json["first_offset"], 3)  # the reader lags again

    def test_a_waiting_job_is_woken(self):
        self.cfg("reader create r", "key put ann secret", "key remove ann")
        receipt = self.door.ask("POST", LOG + "/readers/r/take").headers["Clog-Receipt"]
        answer = self.door.post(f"{LOG}/readers/r/release?receipt={receipt}", '{"pause_ms":"1h"}', "application/json")
        self.assertEqual(answer.status, 204)
        self.assert_fails("wake its waiting jobs")
        self.cfg("reader wake r 0")
        for _ in range(2):
            receipt = self.door.ask("POST", LOG + "/readers/r/take?wait=60").headers["Clog-Receipt"]
            self.door.ask("POST", f"{LOG}/readers/r/ok?receipt={receipt}")
        self.assert_erases()

    def test_dead_letters_are_given_up(self):
        self.clog("reader", "create", "r")
        self.clog("reader", "delivery", "r", "attempts=1", "dead_letter=cfg", quiet=False)
        self.cfg("key put ann secret", "key remove ann")
        self.assert_fails("reader 'clog.redrive'", "redrive the dead letters, or move it to the end")
        self.cfg("reader move clog.redrive 2")
        self.assert_erases()

    def test_a_partial_compaction_succeeds_with_a_warning(self):
        self.cfg("key put bob old", "key put bob new", "reader create r 2", "key put ann secret", "key remove ann")
        self.assertIn(b"compacted 2 records", self.clog("log", "compact", "cfg", "--partial", "--quiet", quiet=False))
        self.assertRegex(self.complaint, "warning: .*reader 'r'")
        self.assertNotIn(b"old", self.cfg("read --kept"))
        self.assert_fails()
        self.clog("log", "compact", "log", "--partial", status=1)
        self.clog("log", "remove", "cfg", "--partial", status=2)

    def test_the_library_fails_too(self):
        lib, log = open_library(self, ADDRESS)
        self.cfg("reader create r", "key put ann secret", "key put bob other")
        self.assertEqual(lib.clog_compact_now(log, None), 0)
        self.cfg("key remove ann")
        self.assertEqual(lib.clog_compact_now(log, None), -errno.ETXTBSY)

    def test_the_right_admin_is_enough_and_others_learn_nothing(self):
        self.cfg("reader create weekly", "key put ann secret", "key put bob other")
        for name, right, status, named in ("a", "admin", 0, True), ("b", "admin", 1, True), ("c", "produce", 1, False):
            token = f"{self.member.folder}/{name}.token"
            self.clog("token", "create", name, "--grant", right, "--out", token, quiet=False)
            self.clog("log", "compact", "cfg", "--token-file", token, status=status, quiet=False)
            self.assertEqual("weekly" in self.complaint, named)
            self.cfg("key put ann new")

    def test_whole_parts_are_a_warning(self):
        self.cfg("retain --whole-parts yes", "key put ann secret", "key remove ann")
        self.clog("log", "compact", "cfg", quiet=False)
        self.assertIn("may still be readable", self.complaint)
        self.assertIn("may still be readable", self.compact().json["warning"])


if __name__ == "__main__":
    main()
