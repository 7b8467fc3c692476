"""A natural mistake that succeeds with clog says what it did on stderr, and the correct way says nothing."""

import os
import shlex

import search_path  # noqa: F401
import member
from backup import AllInterfacesTest
from cluster import clog
from http_client import Door


class Warnings(AllInterfacesTest):
    count = 1

    def said(self, script, person=False, status=0):
        """What a script writes to stderr, which may pass for a person's terminal."""
        environment = {"PATH": f"{os.path.dirname(clog())}:{os.environ['PATH']}", "CLOG_SERVER": f"{self.net}.1"}
        self.shell(script, quiet=False, status=status,
                   env=os.environ | environment | {"CLOG_TERMINAL": str(int(person))})
        return self.complaint

    def test_printing_a_queue_says_how_to_get_its_jobs_back(self):
        self.said("clog queue create mail; echo 1 >> mnt/mail/lines")
        self.assertEqual(self.said("clog tail mail; clog read --reader mail/workers --exec cat"), "")
        self.said("seq 2 3 >> mnt/mail/lines")
        warning = self.said("clog read --reader mail/workers > /dev/null")
        self.assertRegex(warning, "^clog: warning: without --exec, this marks the queue's jobs as done.*\n$")
        self.clog(*shlex.split(warning.split("run 'clog ")[1].split("'")[0]))
        self.assertEqual(self.clog("read", "--reader", "mail/workers", "--exec", "cat"), b"2\n3\n")

    def test_the_advice_at_a_cap_names_the_log(self):
        self.said("clog log create web && clog retain web --cap 1KiB && head -c 1024 /dev/zero | clog append --log web")
        self.assertIn("'clog retain web --cap SIZE'", self.said("echo x | clog append --log web", status=1))

    def test_the_last_voter_gets_its_own_advice(self):
        advice = "it is the last voter"
        for command in "clog member role n1 spare", "CLOG_SERVER= clog member remove n1 --mount mnt":
            self.assertIn(advice, self.said(command, status=1))
        self.assertIn(advice, self.said("rmdir mnt/cluster/n1 2> /dev/null; cat mnt/status/errors >&2"))

    def test_a_byte_order_mark_before_json_is_no_mistake(self):
        for option in "", "--id a":
            self.assertEqual(self.said(f"""printf '\\357\\273\\277%s\\r\\n' '' '"eA=="' '"eQ=="' |
                                           clog append --json {option}"""), "")
        self.assertEqual(self.shell("cat mnt/log/stream"), b"xyxy")

    def test_printing_to_a_pipe(self):
        self.said("clog reader create log/r; seq 200000 >> mnt/log/lines")
        self.assertEqual(self.said("clog read --reader log/r -n 1 | cat"), "")
        typed = "unset CLOG_TERMINAL; script -qec 'clog read --reader log/r -n 1 {}' /dev/null >&2"
        self.assertEqual(self.said(typed.format("> file")), "")
        self.assertIn("done once they are in the pipe", self.said(typed.format("| cat")))
        self.assertRegex(self.said("clog read --reader log/r | read line"), r"has left \d+ bytes in the pipe")

    def test_an_option_that_is_given_twice(self):
        self.said("clog reader create log/a; clog reader create log/b")
        self.assertEqual(self.said("clog read --reader log/a --reader log/b"),
                         "clog: warning: only the last --reader counts, so 'log/a' is ignored\n")
        self.assertEqual(self.said("clog read --reader log/a --reader log/a"), "")
        self.assertEqual(self.said("clog tail -n 1 -n 2"), "")  # a script may override its own default
        self.assertIn("'1' is ignored", self.said("clog tail -n 1 -n 2", person=True))

    def test_a_lock_says_which_log_it_belongs_to(self):
        self.assertIn("in the default log", self.said("clog key lock a -- true", person=True))
        self.assertEqual(self.said("clog key lock a -- true"), "")
        self.assertEqual(self.said("clog key lock --log log a -- true", person=True), "")

    def test_a_redrive_says_that_other_readers_get_the_records_too(self):
        self.said("clog queue create mail --attempts 1")
        redrive = ("echo job >> mnt/mail/append; clog read --reader mail/workers --exec false 2>&-;"
                   "clog reader redrive mail/workers")
        self.assertNotIn("other readers", self.said(redrive, person=True))
        self.said("clog reader create mail/audit")
        self.assertIn("the other readers of the log 'mail' get these records again", self.said(redrive, person=True))

    def test_turning_compaction_off_says_that_the_keys_are_gone(self):
        self.said("clog log create cfg --compact; clog key put a 1 --log cfg")
        self.assertIn("keys", self.said("clog retain cfg --compact no"))
        self.assertEqual(self.said("clog retain cfg --compact no"), "")

    def test_a_restore_says_that_offsets_are_used_again(self):
        self.said("echo x >> mnt/log/append; clog backup copy")
        self.assertIn("reuse the offsets", self.said("clog restore copy new --name n1", person=True))

    def test_a_receipt_that_has_acknowledged_nothing(self):
        door, reader = Door(f"{self.net}.1:7480"), "/v1/logs/log/readers/r"
        self.said("clog reader create log/r; seq 3 >> mnt/log/lines")
        first = door.ask("POST", reader + "/next?limit=1")
        second = door.ask("POST", f"{reader}/next?limit=1&ack={first.headers['Clog-Receipt']}")
        self.assertIsNone(second.headers["Clog-Warning"])
        self.clog("reader", "move", "log/r", "0")
        third = door.ask("POST", f"{reader}/next?limit=1&ack={second.headers['Clog-Receipt']}")
        self.assertEqual(third.status, 200)
        self.assertIn("acknowledged nothing", third.headers["Clog-Warning"])


if __name__ == "__main__":
    member.main()
