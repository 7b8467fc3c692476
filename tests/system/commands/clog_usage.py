"""What makes clog usable without the manual: JSON, limits on reads, warnings, progress, and backups of one log."""

import json
import os
import pty
import subprocess

import search_path  # noqa: F401
from backup import BackupTest
from cluster import clog
from member import main
from wait import until

COMPLETION = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..", "docs", "clog.bash")


class Usage(BackupTest):
    count = 1

    def objects(self, *words, **more):
        return [json.loads(line) for line in self.clog(*words, "--json", **more).splitlines()]

    def ends(self):
        return {log["name"]: (log["first"], log["next"]) for log in self.objects("log", "list")}

    def run_with(self, variables, *words, **more):
        environment = os.environ | {"CLOG_SERVER": f"{self.net}.1:8400"} | variables
        return subprocess.run([clog(), *words], env=environment, stdout=subprocess.PIPE, timeout=60, check=True,
                              **({"stderr": subprocess.PIPE} | more))

    def test_reads_end_at_a_count_or_a_time(self):
        for letter in b"abcde":
            self.clog("append", feed=bytes([letter]))
        times = [record["time"] for record in self.objects("read", "0..")]
        self.clog("trim", "1")
        self.clog("reader", "create", "r")
        for words, printed in (("-n 2", b"bc"), ("2.. -n 9", b"cde"), ("2..3 -n 1", b"c"), ("1.. -n 0 -f", b""),
                               ("3.. -n 2 -f", b"de"), (f"--until {times[2]}", b"bc"), ("3.. --until now", b"de"),
                               (f"--since {times[2]} --until {times[3]}", b"cd"), (f"4.. --until {times[2]}", b""),
                               ("--reader r -n 3", b"bcd"), ("--reader r -f -n 1", b"e"), ("--reader r", b"")):
            self.assertEqual((self.clog("read", *words.split()), self.complaint), (printed, ""), words)
        for words in ("--since 1h --until 2h", "0.. --until now -f", "--reader r --exec true -n 1", "1 --text"):
            self.clog("read", *words.split(), status=2)
            self.assertIn("see 'clog help read'", self.complaint)

    def test_text_in_json_loses_nothing(self):
        records = ['"ä"\n'.encode(), b"\0a", b"\xff", b"\xed\xa0\x80", b"\xc0\xaf", b"\1" * 1_044_480]
        for record in records:
            self.clog("append", feed=record)
        printed = self.clog("read", "0..", "--json", "--text")
        self.assertRegex(self.complaint, r"\Aclog: record 2 is not valid UTF-8[^\n]*\n\Z")
        self.assertEqual([(line.get("text"), line.get("value")) for line in map(json.loads, printed.splitlines())][:4],
                         [('"ä"\n', None), ("\0a", None), (None, "/w=="), (None, "7aCA")])
        self.assertEqual((self.clog("append", "--json", feed=printed), self.complaint), (b"6 6\n", ""))
        self.assert_same(self.clog("read", "6.."), b"".join(records), "the copies")
        for line in (b'{"sensor":"a","value":"high"}', b'{"text":"hello","user":"a"}', b'{"value":"b25l\\u0000"}'):
            self.clog("append", "--json", feed=line, status=1)
            self.assertIn("use --lines", self.complaint)
        self.assertEqual(self.clog("append", "--json", feed=b'{"key":1,"value":"b25l"}\n' * 2), b"12 2\n")
        self.assertEqual(self.complaint.count("use --lines"), 1)

    def test_surprises_are_said(self):
        self.clog("append", "--lines", feed=b"a\nb\n")
        for zone, when, said in (("UTC0", "2027", "seconds since 1970"), ("UTC0", "2400-01-01", "in the future"),
                                 ("CET-1", "2020-01-01 09:00",
                                  "2020-01-01 10:00:00 CET in your time zone); if you meant local time, append +0100"),
                                 ("CET-1", "20200101", "read as UTC"), ("UTC0", "2020-01-01", ""), ("CET-1", "0", ""),
                                 ("CET-1", "2020-01-01T09:00-05:00", ""), ("CET-1", "2020-01-01Z", ""),
                                 ("CET-1", "-1h", ""), ("CET-1", "yesterday 09:00", ""), ("CET-1", "1577869200", "")):
            complaint = self.run_with({"TZ": zone}, "read", "--since", when).stderr.decode()
            self.assertEqual(complaint.count("\n"), 1 if said else 0, when)
            self.assertIn(said, complaint)
        self.clog("reader", "create", "r")
        self.clog("reader", "move", "r", "--since", "2400-01-01")
        self.assertIn("will skip records 0 to 1; to undo this, run 'clog reader move log/r 0'", self.complaint)
        for words, said in (("--bytes 1MB", r"\A\Z"), ("--age 1h", "removed the size limit of 1MB"),
                            ("--bytes 1MB", "removed the age limit of 1h"), ("--bytes 2MB --age 1h", r"\A\Z"),
                            ("--all", "size limit of 2MB\n.*age limit of 1h\n")):
            self.clog("retain", "--quiet", *words.split())
            self.assertRegex(self.complaint, said)

    def test_a_log_is_named_as_an_argument(self):
        self.shell("cd mnt && mkdir orders 1 && seq 5 > orders/lines && echo plain > log/lines && echo one > 1/lines")
        self.clog("reader", "create", "orders/r", "3")
        for words, printed in (("tail orders -n 1", b"5\n"), ("read orders 1..2", b"2\n3\n"), ("read 0", b"plain\n"),
                               ("read -n 1 orders", b"1\n"), ("read orders 0 --log orders", b"1\n"),
                               ("read 1 -n 0", b""), ("tail 1", b"one\n"), ("read --reader orders/r -n 1", b"4\n"),
                               ("read orders --reader r", b"5\n")):
            self.assertEqual(self.run_with({"CLOG_LOG": "log"}, *words.split()).stdout, printed, words)
        self.clog("trim", "1")
        self.clog("trim", "orders", "2")
        self.clog("bench", "orders", "--records", "3")
        self.assertEqual(self.ends(), {"log": (1, 1), "1": (0, 1), "orders": (2, 8)})
        self.assertEqual(self.objects("status", "orders")[0]["next"], 8)
        self.assertEqual([(row["name"], row["offset"]) for row in self.objects("reader", "list", "orders")], [("r", 5)])

    def test_bash_completes_a_log_as_an_argument(self):
        self.clog("log", "create", "orders")
        self.clog("reader", "create", "orders/billing")
        script = '. "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _clog; echo "${COMPREPLY[@]}"'
        for words, offered in (("tail or", b"orders"), ("retain --compact yes or", b"orders"),
                               ("reader list or", b"orders"), ("reader pause orders/b", b"orders/billing"),
                               ("read --reader orders/", b"orders/billing")):
            self.assertEqual(self.run_program(["bash", "-c", script, COMPLETION, clog(), f"--server={self.net}.1:8400",
                                               *words.split()]), offered + b"\n", words)

    def test_each_change_is_reported_to_people_unless_clog_is_quiet(self):
        self.shell("cd mnt && seq 3 > log/lines")
        folder, reader, group = self.member.folder, "the reader 'log/r'", "the group 'r' of the topic 'log'"
        for words, said in (
                ("trim 2", "trimmed 2 records from the log 'log', which now starts at offset 2"),
                ("trim 1", "nothing to trim: the log 'log' starts at offset 2"),
                ("retain --age 7d", "set the retention of the log 'log' to age=7d"),
                ("retain --bytes 50MiB --change", "set the retention of the log 'log' to bytes=50MiB age=7d"),
                ("retain --append-time", "set append-time=yes for the log 'log'"),
                ("log create a", "created the log 'a'"), ("log remove a", "removed the log 'a'"),
                ("log create c --compact", "created the compacted log 'c'"),
                ("--log c key remove k", "removed the key 'k' from the log 'c'"),
                ("log remove c --force", "removed the log 'c' and its records"),
                ("reader create r", f"created {reader} at offset 2"),
                ("reader skip r 2", f"marked 1 job as done for {reader}"),
                ("reader move r first", f"moved {reader} to offset 2"),
                ("reader keep r on", f"set keep=yes for {reader}"),
                ("reader delivery r --change timeout=5m",
                 f"set the delivery settings of {reader} to in_flight=1 timeout=5m"),
                ("reader pause r", f"paused {reader}"), ("group resume log r", f"resumed {group}"),
                ("group keep log r false", f"set keep=no for {group}"),
                ("group move log r end", f"moved {group} to the end"), ("reader remove r", f"removed {reader}"),
                ("topic create t --partitions 2", "the topic 't' now has 2 partitions"),
                ("topic retain t --age 1h", "set the retention of the topic 't' to age=1h"),
                ("topic trim t --all", "trimmed all records from the topic 't'"),
                ("topic remove t", "removed the topic 't'"), ("compression zstd", "turned compression on for all logs"),
                (f"token create k --grant read --out {folder}/k", f"created the token 'k' and wrote it to {folder}/k"),
                ("token revoke k", "revoked the token 'k'"), ("acl unset", "removed the access list"),
                ("--quiet log create q", ""), ("log --quiet remove q", ""), ("trim --all --quiet", "")):
            done = self.run_with({"CLOG_TERMINAL": "1"}, *words.split())
            self.assertEqual((done.returncode, done.stderr.decode()), (0, said and f"clog: {said}\n"), words)
        self.assertEqual(self.run_with({"CLOG_TERMINAL": "1", "CLOG_QUIET": "yes"}, "log", "create", "q").stderr, b"")
        self.assertEqual(self.run_with({}, "log", "create", "piped").stderr, b"")
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        subprocess.run([clog(), "--server", f"{self.net}.1:8400", "log", "create", "seen"], stderr=terminal,
                       timeout=60, check=True)
        os.close(terminal)
        self.assertIn(b"clog: created the log 'seen'", os.read(screen, 4096))
        self.clog("log", "create", "q", "--quiet", status=1)
        self.assertRegex(self.complaint, r"\Aclog: nothing was changed[^\n]*\n\Z")
        self.clog("append", "--key", "--quiet", feed=b"x")
        self.assertEqual(self.objects("tail", "--text")[0]["key_text"], "--quiet")

    def test_a_switch_takes_a_value_or_none(self):
        for words in ("log create a --compact", "log create --compact off b", "log create c --compact=TRUE",
                      "log create --compact no", "log create d", "retain --compact d", "log create e --compact 1",
                      "retain e --compact no", "topic create f --partitions 2 --compact",
                      "topic create --compact no g"):
            self.clog(*words.split())
        self.assertEqual({log["name"]: "compact" in log for log in self.objects("log", "list")},
                         {name: name in ("a", "c", "no", "d", "f", "f@1")
                          for name in ("log", "a", "b", "c", "no", "d", "e", "f", "f@1", "g")})

    def test_people_see_settings_as_they_typed_them_and_scripts_as_before(self):
        self.clog("retain", "--bytes", "50MiB", "--age", "7d", "--cap", "1GB")
        typed, plain = b" bytes=50MiB age=7d cap=1GB", b" bytes=52428800 age=604800s cap=1000000000"
        for words in "log list", "topic list", "topic show log":
            for variables, shown in ({}, plain), ({"CLOG_TERMINAL": "1"}, typed):
                self.assertIn(shown + b"\n", self.run_with(variables, *words.split()).stdout)
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        subprocess.run([clog(), "--server", f"{self.net}.1:8400", "log", "list"], stdout=terminal, timeout=60,
                       check=True)
        os.write(terminal, b"$")
        os.close(terminal)
        seen = b""
        while not seen.endswith(b"$"):
            seen += os.read(screen, 4096)
        self.assertIn(typed, seen)

    def test_a_work_queue_is_not_an_empty_group(self):
        def cells(variables):
            return self.run_with(variables, "group", "list").stdout.split()[-2:]
        self.clog("reader", "create", "r")
        self.assertEqual((cells({}), cells({"CLOG_TERMINAL": "1"})), ([b"0", b"empty"], [b"0", b"reader"]))
        self.spawn([clog(), "--server", f"{self.net}.1:8400", "read", "--reader=r", "-f", "--jobs=1", "--exec=true"])
        until(lambda: cells({}) == [b"1", b"reader"])

    def test_force_drops_no_records_of_a_log_that_stays(self):
        self.shell("cd mnt && mkdir failed && seq 3 > failed/lines && seq 2 > log/lines")
        self.clog("reader", "create", "r")
        self.clog("reader", "delivery", "r", "attempts=1", "dead_letter=failed")
        for name in ("log", "failed"):
            self.clog("log", "remove", name, "--force", status=1)
        self.assertEqual(self.ends(), {"log": (0, 2), "failed": (0, 3)})
        self.clog("reader", "remove", "r")
        self.clog("log", "remove", "failed", "--force")
        self.assertEqual(self.ends(), {"log": (0, 2)})

    def test_what_is_shown_comes_in_json(self):
        self.clog("append", feed=b"abc")
        status, = self.objects("status")
        self.assertEqual([status[key] for key in ("leader", "first", "next", "bytes", "health")], ["n1", 0, 1, 3, "ok"])
        for words in ((), ("--mount", self.member.folder + "/mnt")):
            member, = self.objects("member", "list", *words)
            self.assertEqual([member[key] for key in ("name", "role", "id")],
                             ["n1", "voter", status["members"][0]["id"]])
        self.assertEqual(self.objects("acl", "show"), [{"text": None}])
        self.clog("token", "create", "t", "--grant", "produce,observe")
        token, = self.objects("token", "list")
        self.assertEqual((token["name"], token["grants"], token["ends"]), ("t", ["produce", "observe"], None))
        self.assertEqual(self.member.stop(), 0)
        found, = self.objects("verify", self.member.data)
        self.assertEqual((found["ok"], found["sources"]),
                         (True, [{"name": self.member.data, "logs": 1, "records": 1, "damage": 0}]))
        self.assertFalse(self.objects("verify", "-", status=1)[0]["ok"])
        remains, = self.objects("recover", self.member.data)
        self.assertEqual((remains["member"], remains["next_offset"], len(remains["warnings"])), ("n1", 1, 1))

    def test_progress_is_shown_on_a_terminal_and_erased(self):
        self.clog("append", "--lines", feed=2 * (1_040_000 * b"a" + b"\n"))  # a block each
        folder = self.member.folder
        for words, shown in ((("backup", folder + "/b"), b"copying: 50%, 1 records"),
                             (("verify", folder + "/b"), b"checking records: "),
                             (("restore", folder + "/b", folder + "/d"), b"restoring: 50%")):
            screen, terminal = pty.openpty()
            self.run_with({"TERM": "xterm"}, *words, stderr=terminal)
            os.write(terminal, b"$")
            os.close(terminal)
            seen = b""
            while not seen.endswith(b"$"):
                seen += os.read(screen, 4096)
            os.close(screen)
            self.assertIn(shown, seen)
            self.assertRegex(seen, rb"\r\x1b\[K(clog: .*\n)?\$\Z")
        self.assertEqual(self.run_with({"TERM": "xterm"}, "verify", folder + "/b").stderr, b"")

    def restored(self, source, *words, feed=b""):
        """Replaces the member by a restored one, and gives the ends of its logs."""
        self.assertEqual(self.member.stop(), 0)
        self.shell(f"rm -r {self.member.data}")
        self.clog("restore", source, self.member.data, "--name", "n1", *words, feed=feed)
        self.member.start()
        return self.ends()

    def test_one_log_is_backed_up_and_restored(self):
        whole, one = self.member.folder + "/whole", self.member.folder + "/one"
        self.shell("cd mnt && mkdir orders other gone && seq 2 > log/lines && seq 3 > orders/lines && "
                   "seq 4 > other/lines && seq 1 > gone/lines")
        for log in ("log", "orders", "other"):
            self.clog("--log", log, "reader", "create", "r", "1")
        self.assertRegex(self.run_with({"CLOG_LOG": "orders"}, "backup", whole).stdout, b"^10 records copied")
        self.assertRegex(self.clog("backup", one, "--log", "orders"), b"^3 records copied")
        self.clog("backup", one, "--log", "missing", status=1)
        self.clog("log", "remove", "gone", "--force")
        self.shell("cd mnt && echo 4 > orders/lines && echo 5 > other/lines")
        self.assertEqual(self.clog("backup", whole, "--log", "orders", "--trim"),
                         b"1 records copied; the backup has 11 records in 4 logs\n")
        stream, alone = self.clog("backup", "-"), self.clog("backup", "-", "--log", "orders")
        self.clog("restore", whole, self.member.folder + "/never", "--log", "missing", status=1)
        self.assertFalse(os.path.exists(self.member.folder + "/never"))
        for source, feed, *words in ((whole, b"", "--log", "orders"), ("-", stream, "--log", "orders"), ("-", alone)):
            self.assertEqual(self.restored(source, *words, feed=feed), {"log": (0, 0), "orders": (0, 4)})
            self.assertEqual(self.clog("--log", "orders", "read", "--reader", "r"), b"2\n3\n4\n")
            self.assertEqual((self.objects("reader", "list"), self.clog("append", feed=b"x")), ([], b"0\n"))
        self.assertEqual(self.restored("-", "--log", "log", feed=stream), {"log": (0, 2)})
        self.assertEqual(self.restored(whole), {"log": (0, 2), "orders": (0, 4), "other": (0, 4), "gone": (0, 1)})
        self.assertEqual(self.clog("--log", "other", "read", "--reader", "r"), b"2\n3\n4\n")
        self.assertRegex(self.clog("backup", one, "--same-cluster"), b"^8 records copied")

    def test_a_restored_log_brings_its_fragments(self):
        folder = self.member.folder + "/backup"
        self.shell("cd mnt && mkdir a b && seq 2 > a/lines && seq 2 > b/lines")
        self.clog("backup", folder)
        self.shell("cd mnt && for log in a b; do seq 3 > $log/lines && echo 4 > $log/first; done")
        self.clog("backup", folder, status=1)
        self.assertEqual({name.split("-")[0]: ends for name, ends in self.restored(folder, "--log", "a").items()},
                         {"log": (0, 0), "a": (4, 5), "a.old": (0, 2)})
        if os.geteuid() == 0:
            data = self.member.folder + "/theirs"
            os.mkdir(data)
            os.chown(data, 65534, 65534)
            self.clog("restore", folder, data)
            self.assertIn(f"chown -R nobody: {data}\n", self.complaint)


if __name__ == "__main__":
    main()
