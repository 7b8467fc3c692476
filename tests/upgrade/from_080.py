"""What 0.8.0 has stored opens whole, its clients go on working, and members and mounts can go back: with spools and
history.

    from_080.py build/cmd/clogd
"""

import os

import from_040
import from_070
import versions  # before the next ones: it puts tests/system on the path
from from_070 import Clients, Data, Formats  # noqa: F401
from scribe import metric
from spooled import APPEND, queues
from users import MATE, acting_as
from versions import NEW, OLD, read, until


class HandOvers(from_070.HandOvers):
    test_the_old_version_refuses_an_open_range_of_time_and_passes_it_on = None


class Mixed(from_070.Mixed):
    test_history_is_saved_from_either_version_with_a_warning_while_an_older_member_remains = None


class Spool(from_070.WithIds, from_040.From040):
    """A compacted log refuses the lines, which keeps them in the spool."""

    def setUp(self):
        super().setUp()
        self.spool = self.member.folder + "/spool"
        self.member.options += ("--spool", self.spool)
        self.member.level = 5

    def open(self, name):
        file = os.open(self.member.path("log/spool", name), APPEND | os.O_CREAT, 0o644)
        return self.enterContext(open(file, "wb", buffering=0))

    def hold(self, holds):
        self.shell(f"echo {'yes' if holds else 'no'} > mnt/log/compact")

    def await_stream(self, lines):
        until(lambda: len(read(self.member.path("log/stream"))) >= len(lines), 60, f"the log has {lines}")
        until(lambda: metric(self.mount, "clog_spool_bytes") == 0, 60, "the spool is empty")
        self.assertEqual(read(self.member.path("log/stream")), lines)

    def test_each_version_sends_just_the_lines_that_the_other_has_left(self):
        for writer, sender in (OLD, NEW), (NEW, OLD):
            self.start(writer)
            with self.open("a.log") as file:
                file.write(b"sent\n")
                self.await_stream(b"sent\n")
                self.hold(True)
                file.write(b"unsent\nunfinished")
                os.fsync(file.fileno())
            self.member.kill()
            self.start(sender)
            self.hold(False)
            self.await_stream(b"sent\nunsent\nunfinished\n")
            self.assertEqual(self.script(sender, "clog read 0.. --where clog.file=a.log | wc -l"), b"3\n")
            self.assertEqual(os.listdir(self.member.path("log/spool")), ["a.log"])
            until(lambda: not queues(self.spool), what="nothing is left")
            self.wipe()
            self.shell("rm -r spool")

    def test_open_files_go_both_ways(self):
        """Each version opens a file, and both go on with both."""
        self.start(OLD)
        files, lines = [], b""
        for turn, version in enumerate((NEW, OLD, NEW)):
            files.append(self.open(f"{turn}.log"))
            for file in files:
                file.write(b"half")
            self.member.put(version)
            self.member.hand_over()
            for number, file in enumerate(files):
                file.write(b" of %d\n" % number)
                lines += b"half of %d\n" % number
                self.await_stream(lines)
        self.assert_told(self.member, "event=mount_continued", 3)

    def switch(self, version):
        self.member.put(version)
        self.member.hand_over()

    def test_lines_that_it_has_stranded_are_sent_and_go_on_after_the_way_back(self):
        self.start(OLD)
        os.mkdir(self.member.path("app"))
        file = self.enterContext(open(self.member.path("app/spool/a.log"), "ab", buffering=0))
        self.shell("rmdir mnt/app; mkdir mnt/app")
        file.write(b"0\n")
        self.run_program([versions.program(NEW), "spool", "send", self.mount], status=1)
        self.assertIn("older version", self.complaint)
        self.switch(NEW)
        self.script(NEW, "clog spool send mnt")
        self.switch(OLD)
        file.write(b"1\n")
        until(lambda: read(self.member.path("app/stream")) == b"0\n1\n", 60, "the log has both lines")

    def test_no_open_joins_a_queue_that_it_has_shared(self):
        self.member.options += ("--allow-other", "--mode", "666")
        os.chmod(self.member.folder, 0o755)
        self.start(OLD)
        with acting_as(MATE):
            files = [self.open("a.log")]
        files.append(self.open("a.log"))
        self.switch(NEW)
        with acting_as(MATE):
            files.append(self.open("a.log"))
        files.append(self.open("a.log"))
        for number, file in enumerate(files):
            file.write(b"%d" % number)
        self.assertEqual([read(path) for path in queues(self.spool)], [b"01", b"2", b"3"])
        self.switch(OLD)
        lines = b""
        for file, line in zip([self.open("a.log"), *files[2:]], (b"01\n", b"2\n", b"3\n")):
            file.write(b"\n")
            os.fstat(file.fileno())
            lines += line
            self.await_stream(lines)


class History(from_070.WithIds, from_040.From040):
    def test_the_versions_take_turns_to_save_one_history(self):
        self.shell("mkdir old")
        lines = b""
        for member in OLD, NEW, OLD:
            self.start(member)
            for saver in OLD, NEW:
                line = f"{saver} at {member}\n".encode()
                self.shell("cat >> mnt/log/lines", feed=line)
                lines += line
                self.script(saver, "clog history save old log --now; clog trim log $(cat mnt/log/next)")
                self.assertEqual(int(read(self.member.path("log/readers/clog.history/offset"))), lines.count(b"\n"))
                for reader in OLD, NEW:
                    self.script(reader, "clog history check old --all")
                    self.assertEqual(self.script(reader, "clog read log 0.. --history old"), lines)
            self.assertEqual(self.member.stop(), 0)


if __name__ == "__main__":
    os.environ["CLOG_TEST_SEGMENT_MIB"] = "2"
    versions.main("0.8.0")
