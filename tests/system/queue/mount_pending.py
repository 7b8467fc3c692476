"""Loops over the lines of a reader's pending: `ok N`, and the warning about a bare `ok`."""

import errno
import os
import re

import search_path  # noqa: F401
import handover
import member
from caller_setting import UNSEEN
from keeper import KeptMember
from member import read
from mount_queue import PENDING, SHELLS, QueueTest
from remote_mount import RemoteMount
from users import outcome, write
from wait import until

MANUAL = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..", "docs", "reference", "readers.md")
WARNING = "event=acknowledged_ahead"
# What the manual's loops call: it prints its line, and fails at the one in $FATAL.
HANDLERS = {
    "sh": 'handle() { [ "$1" != "$FATAL" ] && echo "$1"; }\n',
    "python": "import os\ndef handle(line):\n"
              "    if line[:-1] == os.environb[b'FATAL']: os._exit(1)\n    os.write(1, line)\n",
    "perl": 'sub handle { exit 1 if $_[0] eq "$ENV{FATAL}\\n"; syswrite STDOUT, $_[0] }\n',
    "js": "const fs = require('fs');\n"
          "function handle(line) { if (line === process.env.FATAL) process.exit(1); fs.writeSync(1, line + '\\n'); }\n",
}
RUNNERS = {"sh": [[*shell, "-c"] for shell in SHELLS], "python": [["python3", "-c"]], "perl": [["perl", "-e"]],
           "js": [["node", "-e"]]}


def loops():
    """The commands that run each loop of the manual's section on pending."""
    section = read(MANUAL).decode().split("\n## pending\n")[1].split("\n## ")[0]
    found = dict(re.findall(r"```(\w+)\n(.*?)```", section, re.DOTALL))
    assert found.keys() == HANDLERS.keys(), found
    return [[*runner, HANDLERS[kind] + (text if kind != "js" else f"(async () => {{ {text} }})();")]
            for kind, text in found.items() for runner in RUNNERS[kind]]


@member.default_only
class Counted(QueueTest):
    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, "--grpc", "127.0.0.1:8400", "--http", "127.0.0.1:7480"))
        return self.members[-1]

    def test_the_manuals_loops_lose_and_repeat_nothing_when_they_fail(self):
        RemoteMount(self)
        for mount in "mnt", "far":
            for loop in loops():
                with self.subTest(loop[0], mount=mount):
                    # More than one buffer, but for the shells that read byte by byte.
                    padding = b"" if loop[0] in ("dash", "busybox") else b"." * 2000
                    lines = [b"%d%s\n" % (number, number % 7 * padding) for number in range(21)]
                    first = self.next()
                    self.append(*lines[:8], b"".join(lines[8:15]), *lines[15:])
                    run = ["env", "-C", mount]
                    self.assertEqual(self.run_program([*run, "FATAL=7", *loop], status=1), b"".join(lines[:7]))
                    self.assertEqual(self.place(), first + 7)
                    # A record of several lines is acknowledged with its last one.
                    self.assertEqual(self.run_program([*run, "FATAL=14", *loop], status=1), b"".join(lines[7:14]))
                    self.assertEqual(self.place(), first + 8)
                    self.assertEqual(self.run_program([*run, "FATAL=none", *loop]), b"".join(lines[8:]))
                    self.assertEqual(self.place(), self.next())
        self.assertNotIn(WARNING, self.member.told())

    def test_a_bare_ok_after_each_buffered_line_is_warned_of_once(self):
        far = RemoteMount(self)
        loop = ("python3 -c 'import os, sys\nfor line in sys.stdin: os.write(0, b\"ok\")'"
                " <> %s/log/readers/billing/pending")
        self.append(b"a\n", b"b\n", b"c\nd\n")
        self.shell(f"while read -r line; do echo ok >&0; done <> {PENDING}; seq 9 >> mnt/log/lines;"
                   f"{{ cat && echo ok >&0; }} <> {PENDING}; seq 9 >> mnt/log/lines;"
                   f"{{ cat && echo ok 9 >&0 && echo ok >&0; }} <> {PENDING}")
        for mount, told in ("mnt", self.member.told), ("far", far.told):
            self.shell("seq 9 >> mnt/log/lines;" + loop % mount)
            until(lambda told=told: WARNING in told())
            pid = "0" if UNSEEN else "[1-9]"
            self.assertRegex(told(), f"{WARNING} file=log/readers/billing/pending pid={pid}.*'ok 1'")
            self.assertEqual(told().count(WARNING), 1)

    def test_only_lines_that_were_read_to_their_end_count(self):
        self.append(b"a\n", b"b\n", b"c\n", b"d\n")
        pending = self.open("pending")
        self.assertEqual(outcome(pending.write, b"ok 1"), errno.ENODATA)
        self.assertEqual(pending.read(5), b"a\nb\nc")
        self.assertEqual((outcome(pending.write, b"ok 3"), pending.write(b"ok 0"), self.place()), (errno.ENODATA, 4, 0))
        self.assertEqual((pending.write(b"ok  2\r\n"), self.place(), pending.read()), (7, 2, b"\nd\n"))
        for text in b"ok1", b"ok -1", b"ok 1 1", b"ok 1x", b"ok 1\nok 1\n", b"ok " + b"9" * 20:
            self.assertEqual(outcome(pending.write, text), errno.EINVAL, text)
        self.assertEqual((outcome(pending.write, b"ok 3"), pending.write(b"ok 2"), self.place()), (errno.ENODATA, 4, 4))
        self.assertEqual(outcome(pending.write, b"ok 1"), errno.ENODATA)
        pending.close()
        self.append(b"e\nf\n")
        take = self.open()
        self.assertEqual((take.read(), outcome(take.write, b"ok 1")), (b"e\nf\n", errno.EINVAL))

    def test_a_record_without_a_newline_is_a_line_and_an_empty_one_is_none(self):
        self.shell("curl -sf -H 'Content-Type: application/json' -d @- 127.0.0.1:7480/v1/records",
                   feed=b'["", "YQ==", "", "Yg==", {"value": "Yw==", "newline": true}, "ZAo=", ""]')
        pending = self.open("pending")
        self.assertEqual(pending.read(), b"abc\nd\n")
        self.assertEqual([pending.write(b"ok 1") and self.place() for _ in range(4)], [3, 4, 5, 7])

    def test_a_loop_that_splits_at_carriage_returns_is_not_overtaken(self):
        self.append(b"a\rb\r\n", b"c\r\n", b"d\n")
        with open(self.path("pending"), "r+", encoding="ascii") as pending:
            places = [os.write(pending.fileno(), b"ok 1") and self.place() for _ in pending]
        self.assertEqual(places, [0, 1, 2, 3])

    def test_counting_passes_over_what_workers_have_acknowledged(self):
        self.deliver("in_flight=9")
        self.append(*(b"%d\n" % number for number in range(7)))
        files = [self.open() for _ in range(6)]
        for file in files:
            if int(file.read()) in (1, 2, 4):
                file.write(b"ok")
        for file in files:
            file.close()
        pending = self.open("pending")
        self.assertEqual((pending.read(), pending.write(b"ok 3"), self.place()), (b"0\n3\n5\n6\n", 4, 6))

    def test_a_large_count_and_a_bare_ok_go_on_from_each_other(self):
        self.shell("seq -w 100000 >> mnt/log/lines")
        pending = self.open("pending")
        self.assertEqual((len(pending.read(70)), pending.write(b"ok"), self.place()), (70, 2, 10))
        pending.read()
        self.assertEqual((pending.write(b"ok 99980"), self.place()), (8, 99990))

    def test_lines_that_were_trimmed_cannot_be_counted(self):
        self.append(b"a\n", b"b\n", b"c\n", b"d\n")
        pending = self.open("pending")
        pending.read()
        write(self.member.path("log/first"), b"2")
        self.assertEqual(outcome(pending.write, b"ok 1"), errno.ESTALE)
        pending.close()
        self.assertEqual(self.open("pending").read(), b"c\nd\n")

    def count_across(self, restart, mount="mnt"):
        first = self.next()
        self.append(b"a\n", b"b1\nb2\nb3\n", b"c\n")
        with open(f"{self.member.folder}/{mount}/log/readers/billing/pending", "r+b", buffering=0) as pending:
            pending.read()
            for place in 1, 1, 1, 2, 3:
                self.assertEqual((pending.write(b"ok 1"), self.place()), (4, first + place))
                if place == 1:
                    restart()

    def test_the_count_survives_hand_overs(self):
        self.count_across(self.member.hand_over)
        self.count_across(RemoteMount(self).hand_over, "far")

    def test_the_count_survives_a_crash_under_systemd(self):
        if handover.RESENDS:
            self.count_across(lambda: (self.member.kill(), self.member.start()))
        else:
            self.append(b"a\n", b"b\n")
            self.member.crash_and_mount_anew(self, self.path("pending"), b"a")
            self.assertEqual(self.open("pending").read(), b"a\nb\n")


if __name__ == "__main__":
    member.main()
