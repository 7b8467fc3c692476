"""clog read and clog tail with --merge, --label, --where and --written."""

import base64
import glob
import json
import os
import pty
import random
import re
import subprocess
import time

import search_path  # noqa: F401
import member
from clog_client import ADDRESS, ClientTest
from cluster import ClusterTest, clog
from compacted import TO_HEADER, rot
from member import MemberTest, sanitized
from wait import until

SECOND_NS = 10**9
HOUR_NS = 3600 * SECOND_NS
PIPES = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE}


def encoded(data):
    return base64.b64encode(data).decode()


def record(value, written_ns=0, **headers):
    """A line for `clog append --json`. The headers' names get `clog.` in front."""
    fields = {"offset": 0, "value": encoded(value),
              "headers": [{"name": "clog." + name, "value": encoded(text)} for name, text in headers.items()]}
    return json.dumps(fields | ({"producer_time": str(written_ns)} if written_ns else {})).encode() + b"\n"


class SearchTest(ClientTest, MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", ADDRESS)
        self.member.start()

    def create(self, *logs):
        for log in logs:
            os.mkdir(self.member.path(log))

    def put(self, log, data, name="lines"):
        with open(self.member.path(log, name), "ab", buffering=0) as file:
            self.assertEqual(file.write(data), len(data))

    def import_(self, log, *records):
        self.clog("append", "--log", log, "--json", feed=b"".join(records))

    def words(self, command, **options):
        return self.clog(*command.split(), **options).decode().split()

    def warns(self, command, pattern, status=0):
        """Gives the words that the command prints. All that it says must match the pattern."""
        output = self.words(command, status=status, quiet=False)
        self.assertRegex(self.complaint, rf"\Aclog: {pattern}\n\Z", command)
        return output

    def expect(self, stream, *lines):
        self.assertEqual([stream.readline().decode().rstrip("\n") for _ in lines], list(lines))


class Merging(SearchTest):
    def test_names_patterns_and_topics_give_the_order_of_the_appends(self):
        self.create("web1", "web2", "db", "orders", "orders@1", "orders@2", "quiet")
        order = ["web2", "orders@2", "db", "web1", "orders", "log", "web1", "orders@1", "db"]
        for number, log in enumerate(order):
            self.put(log, b"%d\n" % number)
        for logs, expected in (("web1,web2,db", "0 2 3 6 8"), ("db,web*,web1,quiet", "0 2 3 6 8"), ("orders", "1 4 7"),
                               ("orders@0", "4"), ("orders@2,log", "1 5"), ("orders@[12]", "1 7"), ("?rder?", "1 4 7"),
                               ("*@0", "0 2 3 4 5 6 8"), ("*", "0 1 2 3 4 5 6 7 8"), ("quiet", "")):
            self.assertEqual(self.words(f"read --merge {logs} 0.."), expected.split(), logs)
        self.assertEqual(self.warns("read orders 0..", ".* partition 0 .* use 'clog read --merge orders'"), ["4"])
        self.assertEqual(self.words("read --merge * -n 3"), ["0", "1", "2"])
        self.assertEqual(self.words("read --merge * -n 0"), [])
        self.assertEqual([self.words(f"tail --merge * -n {count}") for count in (0, 2, 99)],
                         [[], ["7", "8"], list("012345678")])
        rows = [json.loads(line) for line in self.clog("tail", "--merge", "*", "--json", "--text").splitlines()]
        self.assertEqual([(row["log"], row["text"]) for row in rows], [(log, f"{n}\n") for n, log in enumerate(order)])
        self.assertEqual(self.clog("read", "--merge", "web*", "0..", "--offsets"),
                         b"web2\t0\t0\nweb1\t0\t3\nweb1\t1\t6\n")
        self.assertEqual(self.words(f"read --merge * --since {rows[2]['time']} --until {rows[6]['time']}"),
                         list("23456"))
        self.import_("quiet", self.clog("read", "--merge", "web*", "0..", "--json"))
        self.assertEqual(self.words("read quiet 0.."), ["0", "3", "6"])
        self.assertNotIn(b'"log"', self.clog("read", "db", "0..", "--json"))

    def test_records_of_different_logs_never_share_a_line(self):
        self.create("a", "b")
        self.put("a", b"one", "append")
        self.put("b", b"two\n", "append")
        self.import_("a", record(b""))
        self.assertEqual(self.clog("read", "--merge", "a,b", "0.."), b"one\ntwo\n\n")

    def test_mistakes_are_refused_with_their_cause(self):
        self.create("web")
        self.put("web", b"one\n")
        for command, status, pattern in (
                ("read --merge web,wbe 0..", 1, "no such log 'wbe'"), ("read --merge x* 0..", 1, "no log matches 'x"),
                ("read --merge web, 0..", 2, "a name is empty"), ("read --merge mnt/web 0..", 2, "without paths"),
                (f"read --merge {'x' * 256} 0..", 2, "too long"), ("read --merge web", 2, "missing --since"),
                ("read --merge web app 0..", 2, "argument 'app'; join the logs"), ("read --merge web 5..", 2, "offset"),
                ("tail --merge web --from 3", 2, "offset"), ("tail --merge web --log web", 2, "--merge and --log"),
                ("read web 0.. --written -f", 2, "--written cannot be used with --follow"),
                ("tail --merge web --written -f", 2, "--written cannot be used with --follow"),
                ("tail web --written", 2, "--written needs a range"), ("tail web --label --json", 2, "--label cannot"),
                ("tail web --where clog.host", 2, "expected NAME=VALUE"),
                ("tail web" + " --where a=b" * 65, 2, r"too many --where options \(at most 64"),
                ("read --reader web/r --where a=b", 2, "--reader cannot be used with")):
            self.assertEqual(self.warns(command, f".*{pattern}.*", status), [])
        self.assertEqual(self.warns("read --merge web,x* 0..", r"no log matches 'x\*'"), ["one"])
        self.assertEqual(self.warns("tail --merge log --merge web", ".* 'log' is ignored"), ["one"])

    def test_random_records_keep_their_order_also_from_the_archive(self):
        """With so many logs, a record of 400 kB is larger than a log's buffer."""
        dice, logs, expected = random.Random(110), [f"l{number}" for number in range(150)], []
        self.clog("compression", "on")
        self.create("filler", *logs)
        for turn in range(1200):
            log = logs[turn] if turn < len(logs) else dice.choice(logs[:dice.choice((3, 150))])
            size, count = dice.choices(((10, 1), (100, 400), (3, 5000), (400_000, 2)), (20, 8, 1, 1))[0]
            lines = [b"%d.%d %s\n" % (turn, n, b"x" * dice.randint(size // 2, size)) for n in range(count)]
            self.put(log, b"".join(lines))
            expected += lines
        # The newest four sealed segments are not archived.
        segment_size = int(os.environ.get(member.SEGMENT_VARIABLE, 64)) << 20
        for _ in range(sum(map(len, expected)), 6 * segment_size, 1_000_000):
            self.put("filler", b"x" * 1_000_000, "append")
        until(lambda: glob.glob(self.member.data + "/**/*.pack", recursive=True), 60, "records are archived")
        self.assert_same(self.clog("read", "--merge", "l*", "0.."), b"".join(expected), "the merge")
        for count in 1, 777, 100_000:
            self.assert_same(self.clog("tail", "--merge", "l*", "-n", str(count)), b"".join(expected[-count:]), "tail")

    def test_memory_does_not_grow_with_the_logs_and_their_records(self):
        logs, line = [f"l{number}" for number in range(320)], b"x" * 1_000_000 + b"\n"
        self.create(*logs)
        for log in logs:
            self.put(log, line)
        for more in (), ("--written",):
            script = "import os, sys; print(os.wait4(os.spawnv(os.P_NOWAIT, sys.argv[1], sys.argv[1:]), 0)[2][2], " \
                     "file=sys.stderr)"
            command = f"python3 -c '{script}' {clog()} --server {ADDRESS} read --merge 'l*' 0.. {' '.join(more)}"
            self.assertEqual(int(self.shell(command + " | wc -c", quiet=False)), len(logs) * len(line))
            self.assertTrue(int(self.complaint) < 256 << 10 or sanitized(), self.complaint)

    def test_compacted_records_come_with_kept(self):
        self.create("cfg", "web")
        self.put("cfg", b"yes\n", "compact")
        for number, key in enumerate("abab"):
            self.clog("--log", "cfg", "key", "put", key, f"{key}{number}")
            self.put("web", b"w%d\n" % number)
        self.clog("log", "compact", "cfg", quiet=False)
        self.assertEqual(self.words("read --merge cfg,web --kept"), "w0 w1 a2 w2 b3 w3".split())
        self.assertEqual(self.warns("read --merge cfg,web --since 1h", ".*'cfg' .* were compacted; .*--kept.*"),
                         "w0 w1 w2 b3 w3".split())


class Meanwhile(SearchTest):
    def begin_blocked(self):
        """Starts a merge of two large logs, which cannot go on until its output is read."""
        self.create("a", "b")
        self.lines = {log: [b"%s %06d %s\n" % (log.encode(), n, b"." * 90) for n in range(50_000)] for log in "ab"}
        for first in range(0, 50_000, 5000):
            for log in "ab":
                self.put(log, b"".join(self.lines[log][first:first + 5000]))
        merge = self.begin("read", "--merge", "a,b", "0..", bufsize=0, **PIPES)
        self.assertEqual(merge.stdout.read(1), b"a")
        return merge

    def finish(self, merge):
        """Gives the lines of the log `a`, and what the merge has said. It must have all of `b`, and fail."""
        output, said = merge.communicate()
        lines = (b"a" + output).splitlines(keepends=True)
        self.assertTrue([line for line in lines if line[:1] == b"b"] == self.lines["b"])
        self.assertEqual(merge.returncode, 1)
        self.assertIn(b"the output is incomplete", said)
        return [line for line in lines if line[:1] == b"a"], said.decode()

    def test_a_trim_is_reported_with_its_offsets(self):
        merge = self.begin_blocked()
        self.put("a", b"45000\n", "first")
        lines, said = self.finish(merge)
        first = int(re.search(r"records (\d+) to 44999 of the log 'a' were trimmed before they could be read", said)[1])
        self.assertTrue(lines == self.lines["a"][:first] + self.lines["a"][45000:])

    def test_a_removal_is_reported(self):
        merge = self.begin_blocked()
        self.clog("log", "remove", "a", "--force")
        lines, said = self.finish(merge)
        self.assertIn("the log 'a' was removed", said)
        self.assertTrue(lines == self.lines["a"][:len(lines)])

    def test_damage_ends_the_output_and_names_the_record(self):
        self.create("a")
        lines = [b"line %05d\n" % number for number in range(3000)]
        self.put("a", b"".join(lines))
        for path in glob.glob(self.member.data + "/log/*"):
            with open(path, "r+b") as file:
                if (at := file.read().find(lines[2900])) >= 0:
                    file.seek(at)
                    file.write(b"L")
        self.assertEqual(self.clog("read", "--merge", "a", "0..", status=1), b"".join(lines[:2900]))
        self.assertIn("cannot read record 2900 of the log 'a'", self.complaint)

    def test_damage_never_cuts_a_period_short(self):
        self.create("a")
        times = []  # after each record
        for line in b"early\n", b"rotten\n", b"late\n":
            self.put("a", line)
            times.append(str(time.time_ns()))
        rot(self.member.data, b"rotten\n", TO_HEADER)
        for way in ("a",), ("--merge", "a"):
            self.assertEqual(self.clog("read", *way, "--until", times[2], status=1), b"early\n")
            self.assertIn("record 1", self.complaint)
            self.assertEqual(self.clog("read", *way, "--until", times[1], status=1), b"")
            self.assertRegex(self.complaint, "(time|cannot read the log 'a'): .* corrupt on this member")
            self.assertEqual(self.clog("read", *way, "--since", times[2]), b"")

    def test_following_goes_on_with_quiet_new_and_removed_logs(self):
        self.create("web1", "web2", "web-quiet", "orders")
        self.put("web1", b"older\nold\n")
        tail = self.begin("tail", "--merge", "web*,orders", "-n", "1", "-f", "--offsets", **PIPES)
        self.expect(tail.stdout, "web1\t1\told")
        self.put("web2", b"a\n")
        self.expect(tail.stdout, "web2\t0\ta")
        self.shell("mkdir mnt/web3 mnt/db mnt/orders@1; for log in web3 db orders@1; do echo b >> mnt/$log/lines; done")
        self.expect(tail.stdout, "web3\t0\tb", "orders@1\t0\tb")
        self.clog("log", "remove", "web2", "--force")
        self.expect(tail.stderr, "clog: the log 'web2' was removed while it was being read")
        self.shell("mkdir mnt/web2; for n in $(seq 200); do echo $n >> mnt/web$((n % 3 + 1))/lines; done")
        self.assertEqual([int(tail.stdout.readline().split()[2]) for _ in range(200)], list(range(1, 201)))
        self.assertEqual(self.member.stop(), 0)
        self.member.start()
        self.put("orders", b"c\n")
        self.expect(tail.stdout, "orders\t0\tc")

    def test_following_waits_for_a_first_log_and_ends_with_the_last(self):
        tail = self.begin("tail", "--merge", "web*", "-f", **PIPES)
        self.expect(tail.stderr, "clog: no log matches 'web*' yet")
        self.shell("mkdir mnt/web; echo a >> mnt/web/lines")
        self.expect(tail.stdout, "a")
        self.clog("log", "remove", "web", "--force")
        self.assertIn(b"no log is left to follow", tail.communicate()[1])
        self.assertEqual(tail.returncode, 1)

    def test_a_range_that_a_trim_may_have_cut_says_so(self):
        self.create("web")
        times = []
        for number in range(4):
            times.append(time.time_ns())
            self.put("web", b"%d\n" % number)
        cut = "the range may be incomplete: the records of 'web' before offset 2 were trimmed"
        self.assertEqual(self.words("read web --since 1h"), list("0123"))
        self.put("web", b"2\n", "first")
        for start in "read web", "read --merge web", "read web --written":
            self.assertEqual(self.warns(f"{start} --since {times[1]}", cut), ["2", "3"])
            self.assertEqual(self.warns(f"{start} --since {times[0]} --until {times[1]}", cut), [])
            self.assertEqual(self.warns(f"{start} --until {times[1]}", cut), [])
            self.assertEqual(self.words(f"{start} --since {times[3]}"), ["3"])
            self.assertEqual(self.words(f"{start} --until {times[3]}"), ["2"])
        hint = self.shell(f"CLOG_TERMINAL=1 {clog()} --server {ADDRESS} read web --since {times[0]} 2>&1")
        self.assertIn(b"were trimmed; 'clog read --history PLACE'", hint)
        self.warns(f"reader create web/r --since {times[0]}", cut)
        self.clog("reader", "remove", "web/r")
        self.put("web", b"4\n", "first")
        self.assertEqual(self.words(f"read web --since {time.time_ns()}"), [])
        self.shell("for n in $(seq 7); do mkdir mnt/x$n; seq 2 >> mnt/x$n/lines; echo 1 > mnt/x$n/first; done")
        self.warns("read --merge x* --since 1h", r"(.*were trimmed\nclog: ){5}the same holds for 2 more of the logs")


class Rights(SearchTest):
    def setUp(self):
        MemberTest.setUp(self)
        folder = self.member.folder
        self.shell(f"{clog()} cert init ca --cluster c && {clog()} cert client ca reader --out reader &&"
                   f"{clog()} cert member ca one --host 127.0.0.1 --out own", quiet=False)
        self.member.options = ("--grpc", ADDRESS, "--tls", folder + "/own")
        self.member.start()
        self.target = ("--server", ADDRESS, "--tls", folder + "/reader")
        self.shell("for log in web1 web2 web-secret web-inbox; do mkdir mnt/$log; echo $log >> mnt/$log/lines; done")
        self.allow("web1", "web2")

    def allow(self, *logs):
        rules = "".join(f"p, cert:reader, {log}, read\n" for log in logs) + "p, cert:reader, web-inbox, produce\n"
        self.shell("cat > policy; cp policy mnt/acl", feed=(rules + "p, user:0, *, *\n").encode())

    def test_a_name_is_refused_and_a_pattern_warns_without_names(self):
        self.assertEqual(self.words("read --merge web1,web2 0.."), ["web1", "web2"])
        for log in "web-secret", "web-inbox", "log":
            self.assertEqual(self.warns(f"tail --merge web1,{log}", f".*'{log}'.*permission denied.*", 1), [])
        for pattern in "web*", "*":
            self.assertEqual(self.warns(f"tail --merge {pattern}", "[^']* others are withheld"), ["web1", "web2"])

    def test_a_lost_right_ends_a_follow_of_that_name_but_not_of_a_pattern(self):
        named, matched = (self.begin("tail", "--merge", logs, "-f", **PIPES) for logs in ("web1,web2", "web?"))
        for tail in named, matched:
            self.expect(tail.stdout, "web1", "web2")
        self.allow("web1", "web-secret")
        self.assertRegex(named.communicate()[1], b"cannot read the log 'web2': permission denied")
        self.assertEqual(named.returncode, 1)
        self.assertIn(b"withheld", matched.stderr.readline())
        self.assertIn(b"'web2' may no longer be read", matched.stderr.readline())
        self.put("web1", b"more\n")
        self.expect(matched.stdout, "more")


class Labels(SearchTest):
    AT_NS = 1797584400_123456789

    def labelled(self, *words, stdout=subprocess.PIPE, **variables):
        command = [clog(), *self.target, "read", "log", "0..", "--label", "--written", *words]
        return subprocess.run(command, env={"TZ": "UTC"} | variables, stdout=stdout, check=True).stdout

    def on_a_terminal(self, **variables):
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        self.labelled(stdout=terminal, **variables)
        os.close(terminal)
        return os.read(screen, 4096)

    def test_each_line_has_the_time_log_host_and_file(self):
        self.import_("log", record(b"one\ntwo", self.AT_NS, host=b"web3", file=b"a.log"), record(b"", self.AT_NS))
        self.assertEqual(self.labelled(), b"2026-12-18T09:00:00.123456Z log web3 a.log one\n"
                                          b"2026-12-18T09:00:00.123456Z log web3 a.log two\n"
                                          b"2026-12-18T09:00:00.123456Z log - - \n")
        for zone, shown in ("CET-1", b"10:00:00.123456+01:00"), ("NST+3:30", b"05:30:00.123456-03:30"):
            self.assertEqual(self.labelled(TZ=zone).split()[0], b"2026-12-18T" + shown)
        appended = json.loads(self.clog("read", "0", "--json"))["time"][:26] + "Z"
        for command in "read 0..0", "tail", "tail --merge log":
            self.assertEqual(self.shell(f"TZ=UTC {clog()} --server {ADDRESS} {command} --label").decode().split()[:5],
                             [appended, "log", "web3", "a.log", "one"])

    def test_a_writer_can_neither_forge_a_label_nor_steer_the_terminal(self):
        self.import_("log", record(b"x\r2026 db db1 a \x1b[2J\xe2\x80\xae\xff\nfake", self.AT_NS,
                                   host=b"a b\n\x1b[31m\xc2\xa0", file=b"-"),
                     record(b"y\n", self.AT_NS, host=b"h" * 256, file=b""))
        label = b"2026-12-18T09:00:00.123456Z log a%20b%0A%1B%5B31m%C2%A0 %2D "
        plain = (label + rb"x\u000d2026 db db1 a \u001b[2J\u202e\xff" + b"\n" + label + b"fake\n" +
                 b"2026-12-18T09:00:00.123456Z log " + b"h" * 255 + b"... - y\n")
        self.assertEqual([self.labelled(), self.labelled(CLOG_TERMINAL="1")], [plain] * 2, "no colours in a pipe")
        plain = plain.replace(b"\n", b"\r\n")
        self.assertEqual(re.subn(rb"\x1b\[(?:2|3\d)m([^\x1b ]+)\x1b\[0m", rb"\1", self.on_a_terminal()), (plain, 12))
        self.assertEqual([self.on_a_terminal(NO_COLOR="1"), self.on_a_terminal(TERM="dumb")], [plain] * 2)


class Selecting(SearchTest):
    def test_where_needs_each_name_and_one_of_its_values(self):
        self.import_("log", record(b"0\n", host=b"a", file=b"x"), record(b"1\n", host=b"b", file=b"x"), record(b"2\n"),
                     record(b"3\n", host=b"a", file=b"y=z"), record(b"4\n", host=b"ab", file=b""))
        for wheres, expected in (("host=a", "03"), ("host=a host=b", "013"), ("host=a host=b file=x", "01"),
                                 ("file=y=z", "3"), ("file=", "4"), ("host=c", "")):
            options = "".join(" --where clog." + where for where in wheres.split())
            for command in "read 0..", "read --since 1h", "read --merge log 0..", "tail", "tail --from 0":
                self.assertEqual(self.words(command + options), list(expected), command + options)
        self.assertEqual(self.words("read 1.. -n 1 --where clog.host=a"), ["3"])
        self.assertEqual(self.words("read -n 1 --where clog.host=b"), ["1"])

    def test_tail_counts_only_the_selected_records(self):
        dice, expected = random.Random(7), []
        self.create("a", "b", "c")
        for turn in range(30):
            log = dice.choice("abc")
            hosts = dice.choices((b"rare", b"usual"), (1, 300), k=dice.choice((1, 40, 900)))
            self.import_(log, *(record(b"%d.%d\n" % (turn, n), host=host) for n, host in enumerate(hosts)))
            expected += [(log, f"{turn}.{n}") for n, host in enumerate(hosts) if host == b"rare"]
        for count in 1, 2, 5, len(expected) - 1, len(expected) + 1:
            options = f"-n {count} --where clog.host=rare"
            self.assertEqual(self.words("tail --merge ? " + options), [line for _, line in expected[-count:]])
            self.assertEqual(self.words("tail a " + options), [line for log, line in expected if log == "a"][-count:])
        tail = self.begin("tail", "a", "-n", "0", "-f", "--where", "clog.host=rare", stdout=subprocess.PIPE)
        os.set_blocking(tail.stdout.fileno(), False)

        def is_followed():
            self.import_("a", record(b"no\n", host=b"usual"), record(b"yes\n", host=b"rare"))
            return tail.stdout.readline()
        self.assertEqual(until(is_followed), b"yes\n")

    def test_written_selects_and_sorts_by_the_producers_time(self):
        self.create("a", "b")
        past_ns = time.time_ns() - 100 * HOUR_NS
        self.import_("a", *(record(b"%d\n" % n, past_ns + n * SECOND_NS) for n in (5, 1, 9)))
        self.put("b", b"plain\n")
        self.import_("b", *(record(b"%s\n" % text, past_ns + int(text[:1]) * SECOND_NS)
                            for text in (b"7", b"5b", b"3", b"5c", b"0")))
        self.assertEqual(self.words("read --merge a,b 0.. --written"), "0 1 3 5 5b 5c 7 9 plain".split())
        span = f"--since {past_ns + SECOND_NS} --until {past_ns + 7 * SECOND_NS}"
        self.assertEqual(self.words(f"read --merge a,b {span} --written"), "1 3 5 5b 5c 7".split())
        self.assertEqual(self.words(f"read --merge a,b {span} --written -n 2"), ["1", "3"])
        self.assertEqual(self.words(f"read b {span} --written"), "3 5b 5c 7".split())
        self.assertEqual(self.words(f"read b 2.. --until {past_ns + 4 * SECOND_NS} --written"), ["0", "3"])
        self.assertEqual(self.words("read b --since 1h --written"), ["plain"])
        for command in "read a", "read --merge a":
            self.assertEqual(self.words(f"{command} {span}"), [])
            self.shell(f"CLOG_TERMINAL=1 {clog()} --server {ADDRESS} {command} {span}", quiet=False)
            self.assertIn("no records found; add --written", self.complaint)


class Clocks(SearchTest):
    def test_written_goes_back_as_far_as_a_producers_clock_is_ahead(self):
        """A host's clock is five hours ahead. Its first line was appended that long ago."""
        if sanitized():
            self.skipTest("libfaketime and AddressSanitizer both replace clock_gettime")
        self.assertEqual(self.member.stop(), 0)
        library, = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        other = self.new_member("other", "--grpc", ADDRESS)
        plain = other.command
        other.command = lambda: ["env", "LD_PRELOAD=" + library, "FAKETIME=-5h", "FAKETIME_DONT_FAKE_MONOTONIC=1",
                                 *plain()]
        other.start()
        now_ns = time.time_ns()
        self.import_("log", record(b"early\n", now_ns))
        self.assertEqual(other.stop(), 0)
        other.command = plain
        other.start()
        self.import_("log", record(b"late\n", now_ns + 5 * HOUR_NS), record(b"right\n", now_ns + 1))
        self.assertEqual(self.words("read --since 1h"), ["late", "right"])
        self.assertEqual(self.words(f"read --since {now_ns} --until {now_ns + SECOND_NS} --written"),
                         ["early", "right"])


class Outage(ClientTest, ClusterTest):
    certificates = False

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.{number}:8400")

    def test_a_follow_outlasts_the_leader_and_a_search_needs_none(self):
        self.target = ("--server", f"{self.net}.2:8400")
        self.shell("mkdir mnt/a mnt/b; echo 0 >> mnt/a/lines")
        tail = self.begin("tail", "--merge", "a,b", "-f", stdout=subprocess.PIPE)
        self.assertEqual(tail.stdout.readline(), b"0\n")
        survivor = self.members[1]
        for number in range(1, 41):
            with open(survivor.path("ab"[number % 2], "lines"), "ab", buffering=0) as file:
                file.write(b"%d\n" % number)
            if number == 20:
                self.member.kill()
        self.assertEqual([int(tail.stdout.readline()) for _ in range(40)], list(range(1, 41)))
        self.members[2].kill()
        until(lambda: not os.path.lexists(survivor.path("leader")), 60, "it knows of the outage")
        self.assertEqual(self.clog("read", "--merge", "a,b", "--since", "1h", quiet=False).split(),
                         [b"%d" % number for number in range(41)])
        self.assertIn("has no leader, so the newest records may be missing", self.complaint)


if __name__ == "__main__":
    member.main()
