"""`buffered` in a cluster of one: lines, rotation, caps and full disks, losses, and restarts."""

import errno
import os
import signal
import subprocess

import search_path  # noqa: F401
import kernel
import member
import users
from cluster import clog
from keeper import KeptMember
from member import read
from remote_mount import RemoteMount
from scribe import Scribe, await_backlog, metric, numbered
from wait import until

RECORD_MAX = 1_044_480
BATCH_COUNT = 65536
SHARED = ("--allow-other", "--mode", "660", "--owner", f"{users.OWNER}:{users.GROUP}")


class BufferedTest(member.MemberTest):
    """The log `web`, in self.mount. self.server serves that mount."""

    options = ()

    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, "--grpc", "127.0.0.1:8400", *self.options))
        return self.members[-1]

    def setUp(self):
        super().setUp()
        self.server = self.member
        os.mkdir(self.member.path("web"))

    def scribe(self, flags=0, **options):
        return Scribe(self, self.mount + "/web/buffered", flags, **options)

    def records(self):
        folder = self.member.path("web/records")
        return [read(f"{folder}/{name}") for name in os.listdir(folder)]

    def stream(self):
        return read(self.member.path("web/stream"))

    def errors(self):
        return read(self.mount + "/status/errors").decode()

    def set_cap(self, cap):
        users.write(self.member.path("web/retention"), b"cap=%s\n" % cap)

    def keep_a_line(self, scribe):
        """Leaves the line "kept" queued at the log's cap."""
        scribe.write(b"kept")
        self.set_cap(b"1KiB")
        users.write(self.member.path("web/append"), b"x" * 1023 + b"\n")
        self.assertEqual(scribe.tries("fsync(file)"), errno.ETIMEDOUT)
        self.assertEqual(metric(self.mount, "clog_buffered_bytes"), 5)

    def assert_loss(self, scribe, lines, reason):
        self.assert_told(self.server, "event=buffered_lost", 1)
        self.assertRegex(self.server.told(), f"_lost file=.*/buffered uid=\\d+ lines={lines} reason=.{reason}")
        self.assertEqual(metric(self.mount, "clog_buffered_lost_total"), lines)
        self.assert_spoiled(scribe)

    def assert_spoiled(self, scribe):
        for call in "fsync(file)", "close(dup(file))", "fsync(file)":
            self.assertEqual(scribe.tries(call), errno.EIO, call)


class OverTheNetwork:
    def setUp(self):
        super().setUp()
        self.server = RemoteMount(self)
        self.mount = self.server.mount


class Lines(BufferedTest):
    def test_lines_arrive_without_a_call_that_waits(self):
        scribe = self.scribe()
        scribe.write(b"one\ntwo\n\nthr")
        until(lambda: self.records() == [b"one\n", b"two\n", b"\n"])
        scribe.write(b"ee\n")
        until(lambda: self.records()[3:] == [b"three\n"])

    def test_many_writes_share_a_sync(self):
        syncs = metric(self.member.mount, "clog_sync_seconds_count")
        self.scribe().does("[write(file, numbered(n, 1)) for n in range(3000)]; close(file)")
        self.assertEqual(self.stream(), numbered(0, 3000))
        self.assertLess(metric(self.member.mount, "clog_sync_seconds_count") - syncs, 1500)

    def test_fsync_and_o_sync_end_a_piece_and_its_newline_makes_no_empty_record(self):
        scribe = self.scribe()
        scribe.does("write(file, b'one\\ntw'); fsync(file)")
        self.assertEqual(self.records(), [b"one\n", b"tw\n"])
        scribe.does("write(file, b'\\n\\n'); fsync(file); fsync(file)")
        self.assertEqual(self.records()[2:], [b"\n"])
        self.scribe(os.O_SYNC).write(b"three\nfo")
        self.assertEqual(self.records()[3:], [b"three\n", b"fo\n"])

    def test_processes_that_share_an_open_file_are_one_writer_until_its_last_close(self):
        self.shell("{ env printf a; printf b; env printf 'c\\n'; env printf d >> /dev/stdout; } >> "
                   f"{self.mount}/web/buffered")
        until(lambda: sorted(self.records()) == [b"abc\n", b"d\n"])

    def test_a_killed_writers_piece_is_a_line_of_its_own(self):
        scribe = self.scribe()
        scribe.write(b"one\ntw")
        scribe.process.kill()
        until(lambda: self.stream() == b"one\ntw\n")

    def test_a_long_line_is_split_between_characters(self):
        for flags in 0, os.O_SYNC:
            first = len(self.records())
            self.scribe(flags).does(f"write(file, 'é'.encode() * {RECORD_MAX} + b'end\\n'); close(file)")
            half = "é".encode() * (RECORD_MAX // 2 - 1) + b"\n"
            self.assertTrue(self.records()[first:] == [half, half, "ééend\n".encode()])

    def test_more_than_a_window_and_more_lines_than_a_batch_takes(self):
        self.scribe().does("write(file, b'\\n' * 200000); write(file, numbered(0, 40000, 1000)); fsync(file)")
        self.assert_same(self.stream(), b"\n" * 200000 + numbered(0, 40000, 1000), "the stream")
        self.assertEqual(read(self.member.path("web/next")), b"240000\n")
        await_backlog(self.mount, 0)

    def test_at_a_cap_lines_are_kept_and_writes_fail(self):
        self.set_cap(b"1KiB")
        scribe = self.scribe()
        scribe.does(f"write(file, numbered(0, {BATCH_COUNT + 10}, 8))")
        for call, error in (("fsync(file)", errno.ETIMEDOUT), ("write(file, b'refused\\n')", errno.EDQUOT),
                            ("close(file)", errno.ETIMEDOUT)):
            self.assertEqual(scribe.tries(call), error, call)
        self.assertEqual(self.scribe().tries("write(file, b'refused\\n')"), errno.EDQUOT)
        self.assertRegex(self.errors(), "web/buffered: .*the log has reached its size cap")
        self.assertRegex(self.errors(), "web/buffered: the lines are not appended yet.*they stay queued")
        await_backlog(self.mount, 80)
        self.set_cap(b"1GiB")
        await_backlog(self.mount, 0)
        self.scribe().does("write(file, b'again\\n'); close(file)")
        self.assert_same(self.stream(), numbered(0, BATCH_COUNT + 10, 8) + b"again\n", "the stream")
        self.assertEqual(metric(self.mount, "clog_buffered_lost_total"), 0)

    def test_an_fsync_fails_with_the_lines_of_another_open_file(self):
        writer, syncer = self.scribe(), self.scribe()
        self.keep_a_line(writer)
        self.assertEqual(syncer.tries("fsync(file)"), errno.ETIMEDOUT)
        syncer.does("close(dup(file))")
        self.set_cap(b"none")
        syncer.does("fsync(file)")
        self.assertEqual(self.records()[-1], b"kept\n")

    def test_a_process_that_wrote_nothing_does_not_fail_for_one_that_has_gone(self):
        """On one processor, the next process gets the lock owner of the last."""
        scribe = self.scribe()
        scribe.does("os.sched_setaffinity(0, [min(os.sched_getaffinity(0))])")
        scribe.does("subprocess.run(['printf', 'gone'], stdout=file, check=True)")
        self.keep_a_line(self.scribe())
        self.assertEqual(scribe.tries("fsync(file)"), errno.ETIMEDOUT)
        scribe.does("for _ in range(20): subprocess.run(['sleep', '0'], stdout=file, check=True)")

    def test_unfinished_lines_have_a_limit(self):
        files = [os.open(f"{self.mount}/web/{name}", os.O_WRONLY) for name in ("lines", "buffered") * 35]
        outcomes = [users.outcome(os.write, file, b"x" * 1_000_000) for file in files]
        self.assertEqual(outcomes[67:], [errno.ENOMEM] * 3)
        self.assertRegex(self.errors(), r"lines without a newline .*at most 64 MiB")
        for file in files[:2]:
            os.write(file, b"\n")
        for file in files[68:]:
            os.write(file, b"y" * 1_000_000)
        for file in files:
            os.close(file)
        until(lambda: self.stream().count(b"x") == 67_000_000 and self.stream().count(b"y") == 2_000_000, 60)

    def test_an_fsync_succeeds_as_soon_as_there_is_room(self):
        scribe = self.scribe()
        self.keep_a_line(scribe)
        self.set_cap(b"1GiB")
        scribe.does("fsync(file)")
        self.assertEqual(self.records()[1:], [b"kept\n"])

    def test_a_removed_log_is_a_loss_only_if_lines_were_waiting(self):
        scribe, idle = self.scribe(), self.scribe()
        self.keep_a_line(scribe)
        self.run_program([clog(), "log", "remove", "web", "--force"], quiet=False)
        self.assert_loss(scribe, 1, "the log was removed")
        self.assertEqual(scribe.tries("write(file, b'more\\n')"), errno.EIDRM)
        idle.does("close(file)")

    def test_a_compacted_log_refuses_writes(self):
        users.write(self.member.path("web/compact"), b"yes\n")
        scribe = self.scribe()
        scribe.tries("write(file, b'one\\n'); fsync(file)")
        for _ in range(2):
            self.assertEqual(scribe.tries("write(file, b'two\\n')"), errno.ENODATA)
        self.assertIn("accepts only records with a key", self.errors())

    def test_a_hand_over_passes_the_piece_on_and_keeps_lines_that_cannot_be_appended(self):
        scribe = self.scribe()
        scribe.write(b"one\ntw")
        self.server.hand_over()
        scribe.does("write(file, b'o\\n'); fsync(file)")
        self.keep_a_line(scribe)
        self.server.process.send_signal(signal.SIGUSR2)
        self.assert_told(self.server, "web/buffered has lines that cannot be appended yet: the log has reached")
        self.assertEqual(self.server.told().count("event=mount_continued"), 1)
        self.assertEqual(read(self.mount + "/web/next"), b"3\n")
        self.set_cap(b"1GiB")
        self.assert_told(self.server, "event=mount_continued", 2)
        scribe.does("close(file)")
        self.assertEqual([record for record in self.records() if len(record) < 9], [b"one\n", b"two\n", b"kept\n"])

    def test_busy_writers_go_through_hand_overs(self):
        scribes = [self.scribe() for _ in range(2)]
        for scribe in scribes:
            scribe.begin("until_stop(lambda n: write(file, numbered(7 * n, 7)[:-5])"
                         " + write(file, numbered(7 * n, 7)[-5:]))")
        for _ in range(3):
            size = len(self.stream())
            until(lambda: os.stat(self.member.path("web/stream")).st_size > size)
            self.server.hand_over()
        self.shell(": > stop")
        self.assertEqual([scribe.outcome() for scribe in scribes], [0, 0])
        expected = [0, 0]  # the next number of each writer
        for line in self.stream().splitlines():
            self.assertEqual(len(line), 15)
            expected[expected.index(int(line))] += 1
        for scribe in scribes:
            scribe.does(f"assert 7 * turns in {expected}")

    def test_a_thousand_open_files_keep_their_lines_whole_and_in_order_through_a_hand_over(self):
        scribe = self.scribe()
        scribe.does("files = [os.open(sys.argv[1], os.O_WRONLY) for _ in range(1000)]")
        scribe.does("for n, one in enumerate(files): write(one, b'%d first\\n%d sec' % (n, n))")
        self.server.hand_over()
        scribe.does("for one in files: write(one, b'ond\\n')")
        scribe.does("for one in files: close(one)")
        self.assertEqual(sorted(self.stream().splitlines(), key=lambda line: int(line.split()[0])),
                         [b"%d %s" % (number, word) for number in range(1000) for word in (b"first", b"second")])

    def test_a_stop_appends_all_lines_and_pieces(self):
        scribe = self.scribe()
        scribe.does("write(file, numbered(0, 8000, 1000) + b'last')")
        self.assertEqual(self.server.stop(), 0)
        self.assertNotIn("buffered_lost", self.server.told())
        if not self.member.process:
            self.member.start()
        self.assert_same(self.stream(), numbered(0, 8000, 1000) + b"last\n", "the stream")

    def test_a_stop_reports_lines_that_cannot_be_appended(self):
        self.keep_a_line(self.scribe())
        self.assertEqual(self.server.stop(), 0)
        self.assertRegex(self.server.told(), "event=buffered_lost file=web/buffered uid=0 lines=1 reason=.the log has")


class LinesOverTheNetwork(OverTheNetwork, Lines):
    pass


class AtAMember(BufferedTest):
    options = SHARED

    def test_a_producer_rotates_without_effect(self):
        folder, producer = self.mount + "/web/", users.IN_GROUP
        os.chmod(self.member.folder, 0o755)
        names, scribe = os.listdir(folder), self.scribe()
        renames = (("buffered", "buffered.1", 0), ("buffered", "buffered.1", 0), ("buffered.1", "x", errno.ENOENT),
                   ("buffered", "lines", errno.EPERM), ("buffered", "keys/a", errno.EPERM),
                   ("lines", "lines.1", errno.EPERM), ("retention", "x", errno.EPERM))
        self.assertEqual(producer.outcomes([(os.rename, folder + old, folder + new) for old, new, _ in renames]),
                         [error for *_, error in renames])
        self.assertEqual(producer.outcomes([(os.unlink, folder + "retention"), (os.mkdir, folder + "x"),
                                            (os.rmdir, folder + "readers"), (os.chmod, folder, 0o777)]),
                         [errno.EACCES, errno.EPERM, errno.EPERM, errno.EPERM])
        told = self.shell("cat mnt/status/errors", user=producer.uid, group=producer.gid).decode()
        self.assertRegex(told, "web/buffered: the rename had no effect.*'retention'")
        self.assertRegex(told, "web/lines: cannot rename this file; .*'buffered'")
        self.assertEqual((os.listdir(folder), os.stat(folder + "buffered").st_size), (names, 0))
        scribe.does("write(file, b'old\\n'); fsync(file)")
        self.shell("echo new > mnt/web/buffered")
        self.assertEqual(self.stream(), b"old\nnew\n")
        users.write(self.member.path("acl"), b"p, user:%d, web, read\n" % producer.uid)
        self.assertEqual(producer.outcomes([(os.rename, folder + "buffered", folder + "x")]), [errno.EACCES])

    def test_lines_names_buffered_when_it_stores_a_piece(self):
        self.shell("echo whole >> mnt/web/lines")
        self.assertEqual(self.errors().count("buffered"), 0)
        self.shell("printf one >> mnt/web/lines; printf two >> mnt/web/lines")
        self.assertEqual(self.stream(), b"whole\nonetwo")
        self.assertEqual(self.errors().count("web/lines: stored a line without its newline"), 1)
        self.assertIn("'buffered' adds the newline", self.errors())

    def test_a_removed_right_drops_the_lines_and_the_loss_outlasts_a_hand_over(self):
        os.chmod(self.member.folder, 0o755)
        scribe = self.scribe(user=users.MATE, group=users.GROUP)
        self.keep_a_line(scribe)
        users.write(self.member.path("acl"), b"p, user:%d, web, read\n" % users.MATE)
        self.assert_loss(scribe, 1, "permission denied")
        self.set_cap(b"1GiB")
        users.write(self.member.path("acl"), b"p, user:%d, web, produce\n" % users.MATE)
        self.member.hand_over()
        scribe.write(b"later\n")
        self.assert_spoiled(scribe)
        self.assertEqual(self.records()[1:], [b"later\n"])
        self.scribe().does("write(file, b'new\\n'); close(file)")

    def test_a_crash_spoils_only_the_files_that_had_something_to_lose(self):
        if kernel.RELEASE < (6, 9):
            self.skipTest("a crash ends the mount's open files")
        clean, mid_line, queued, closed = (self.scribe() for _ in range(4))
        clean.does("write(file, b'clean\\n'); fsync(file)")
        mid_line.write(b"begin")
        closed.write(b"gone")
        self.keep_a_line(queued)
        closed.does("close(file)")
        await_backlog(self.mount, 10)
        until(lambda: "applied" in self.member.keeper.kept, what="its descriptors are stored")
        self.member.kill()
        self.member.start()
        self.set_cap(b"1GiB")
        self.assert_told(self.member, "lines=1 reason=\"the process that served the mount has crashed", 3)
        self.assertEqual(metric(self.mount, "clog_buffered_lost_total"), 3)
        clean.does("write(file, b'on\\n'); close(file)")
        mid_line.write(b"ning\nnext\n")
        self.assert_spoiled(mid_line)
        self.assert_spoiled(queued)
        self.assertEqual([record for record in self.records() if len(record) < 9], [b"clean\n", b"on\n", b"next\n"])

    def test_a_reload_by_command_fails_with_the_cause(self):
        self.keep_a_line(self.scribe())
        self.run_program([os.environ["CLOGD"], "--reload", str(self.member.process.pid)], status=1)
        self.assertRegex(self.complaint, "web/buffered has lines that cannot be appended yet: the log has reached its")
        self.assertNotIn("event=stopping", self.member.told())

    def test_clog_status_shows_what_waits(self):
        self.keep_a_line(self.scribe())
        await_backlog(self.mount, 5, seconds=1)
        self.run_program([clog(), "status"], quiet=False)
        notice = r"buffered: 1 line \(5 bytes\) is only in memory; the oldest has waited for [1-9]\d* s"
        self.assertRegex(self.complaint, notice)
        self.assertRegex(self.run_program([clog(), "status", "--json"], quiet=False).decode(), notice)


class FullDisk(BufferedTest):
    starts = False

    def setUp(self):
        member.MemberTest.setUp(self)
        os.mkdir(self.member.data)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=640m", "none", self.member.data], check=True, timeout=20)
        self.member.start()
        os.mkdir(self.member.path("web"))

    def test_accepted_lines_are_appended_when_there_is_room(self):
        self.shell("cat /dev/zero > data/other", status=1)
        scribe = self.scribe()
        scribe.begin("for n in range(0, 10**6, 500): write(file, numbered(n, 500, 1000))")
        self.assertEqual(scribe.outcome(), errno.ENOSPC)
        self.assertEqual(scribe.tries("fsync(file)"), errno.ETIMEDOUT)
        os.unlink(self.member.data + "/other")
        await_backlog(self.mount, 0)
        scribe.does("write(file, b'%d\\n' % n); close(file)")
        *lines, accepted = self.stream().splitlines(keepends=True)
        self.assert_same(b"".join(lines), numbered(0, int(accepted), 1000), "the stream")


if __name__ == "__main__":
    member.main()
