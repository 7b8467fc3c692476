"""`clog append --lines` has many batches in flight. What it has appended is still a prefix of its input."""

import base64
import re
import signal
import subprocess

import search_path  # noqa: F401
from cluster import clog
from member import main, read
from users import write
from wait import until
from writing import WritingTest

PORT = 8400
COUNT = 40_000
TEXT = b"".join(b"%0499d\n" % number for number in range(COUNT))


class Chains:
    """tests/upgrade/chains_050.py runs these with older members."""

    certificates = False
    limit_s = 100

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.{number}:{PORT}", *more)

    def begin(self, *options, text=TEXT, at=1):
        """Starts the command. Without a text, it reads a pipe."""
        with open(self.member.folder + "/input", "w+b") as file:
            file.write(text)
            file.seek(0)
            return self.spawn([clog(), "append", "--server", f"{self.net}.{at}:{PORT}", *options],
                              stdin=file if text else subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)

    def finish(self, command, status=0, feed=None):
        said, complaint = command.communicate(feed)
        self.assertEqual(command.returncode, status, complaint)
        return complaint if status else said

    def assert_stream(self, text):
        self.assert_same(read(self.leading().path("log/stream")), text, "the stream")

    def assert_refused_prefix(self, command, text):
        count = int(re.search(rb"(\d+) lines were appended, but the rest were refused", self.finish(command, 1))[1])
        self.assertIn(count, range(1, COUNT))
        self.assert_stream(b"".join(text.splitlines(True)[:count]))

    def test_it_keeps_its_order_beside_other_writers(self):
        writers = self.writers(self.members[:2])
        runs = [map(int, line.split()) for line in self.finish(self.begin("--lines", at=2)).splitlines()]
        others = sum(len(writer.stop()) for writer in writers)
        lines = read(self.member.path("log/stream")).splitlines(True)
        self.assert_same(b"".join(b"".join(lines[first:first + count]) for first, count in runs), TEXT, "its runs")
        self.assertEqual(len(lines), COUNT + others)

    def test_at_an_offset_it_stops_at_another_writer(self):
        self.assertEqual(self.finish(self.begin("--lines", "--at", "0")), b"0 %d\n" % COUNT)
        command = self.begin("--lines", "--at", str(COUNT), text=b"")
        command.stdin.write(TEXT)
        write(self.member.path("append"), b"other\n")
        self.assertIn(b"a record already exists at offset", self.finish(command, 1, TEXT))
        self.assert_stream((TEXT + TEXT)[:(self.next() - 1) * 500] + b"other\n")

    def test_a_cap_ends_it(self):
        write(self.member.path("log/retention"), b"cap=8MiB")
        self.assert_refused_prefix(self.begin("--lines"), TEXT)

    def test_good_batches_do_not_pass_a_refused_one(self):
        write(self.member.path("log/compact"), b"1")
        lines = [b'{"key":"aw==","value":"%s"}\n' % base64.b64encode(line) for line in TEXT.splitlines(True)]
        lines[COUNT // 2] = b'{"value":"YQo="}\n'
        self.assert_refused_prefix(self.begin("--json", text=b"".join(lines)), TEXT)

    def test_leaders_that_die_or_hang_lose_and_repeat_nothing(self):
        command = self.begin("--lines", text=b"")
        command.stdin.write(TEXT)
        leader = self.leading()
        leader.kill()
        leader.launch()
        self.wait_for_voters(self.count)
        leader = self.leading()
        other = next(member for member in self.members if member is not leader)
        command.stdin.write(TEXT)
        leader.process.send_signal(signal.SIGSTOP)
        until(lambda: self.leader(other) not in (None, leader.name), 60, "another member leads")
        leader.process.send_signal(signal.SIGCONT)
        self.assertEqual(self.finish(command, feed=TEXT), b"0 %d\n" % (3 * COUNT))
        self.assert_stream(3 * TEXT)


class Today(Chains, WritingTest):
    pass


if __name__ == "__main__":
    main()
