"""Jobs that wait, and the many marks between them, in clog backup, restore, verify and recover."""

import concurrent.futures
import datetime
import glob
import json
import os
import shutil

import grpc

import search_path  # noqa: F401
from backup import BackupTest
from member import main, read
from stubs import Client, clog_pb2, log_pb2
from wait import until

MARKS_PAGE, WAITING_PAGE = 22288, 4096
BLOCK_SIZE = 65536  # of a pack
DUE = {"headers": [{"name": b"clog.due", "value": b"1d"}]}


def named(reader="r", log="jobs", **more):
    return clog_pb2.ReaderRequest(log=log, reader=reader, **more)


class JobsBackupTest(BackupTest):
    """The log `jobs` has the reader r."""

    count = 1
    level = 1  # so that a restored member shows the level that its backup needs

    def setUp(self):
        super().setUp()
        self.folder = self.member.folder + "/backup"
        self.shell("cd mnt; mkdir -p jobs/readers/r; echo in_flight=8 retry=1d > jobs/readers/r/delivery")
        self.connect()

    def connect(self):
        self.client = Client(f"{self.net}.1:8400")
        self.addCleanup(self.client.close)
        self.admin = self.client.clog

    def append(self, count, log="jobs", **more):
        for at in range(0, count, 1000):
            records = [{"value": b"job\n", **more}] * min(1000, count - at)
            self.client.log.ProduceAttributed(log_pb2.ProduceRequest(log=log, records=records))

    def answer(self, word, log="jobs"):
        """Takes a job, and gives its offset and attempt."""
        with open(self.member.path(log, "readers/r/take"), "r+b", buffering=0) as take:
            take.read()
            numbers = tuple(int(os.getxattr(take.fileno(), "user.clog." + name)) for name in ("offset", "attempt"))
            take.write(word.encode())
        return numbers

    def skip(self, offsets, reader="r", log="jobs"):
        for at in range(0, len(offsets), 100):
            for call in [self.admin.SkipRecord.future(named(reader, log, offset=offset))
                         for offset in offsets[at:at + 100]]:
                call.result()

    def waiting(self):
        """The rows that clog lists."""
        return list(map(json.loads, self.clog("--log", "jobs", "reader", "waiting", "r", "--json").splitlines()))

    def assert_waiting(self, expected):
        """A leader keeps times to the millisecond, so a row may show the neighbouring second."""
        rows = self.waiting()
        self.assertEqual([row | {"next": 0} for row in rows], [row | {"next": 0} for row in expected])
        for pair in zip(rows, expected):
            now, then = (datetime.datetime.fromisoformat(row["next"]) for row in pair)
            self.assertLessEqual(abs((now - then).total_seconds()), 1, pair)

    def marks(self):
        """The places by name, and all marks as reader, offset, count and attempts."""
        marks, page = [], {}
        while True:
            answer = self.admin.ListReaders(named("", with_marks=True, with_pauses=True, backup_level=5, **page))
            marks += zip(*[iter(answer.marks)] * 4)
            if not answer.more_marks:
                return {reader.name: reader.offset for reader in answer.readers}, marks
            page = {"marks_reader": marks[-1][0], "marks_from": marks[-1][1] + marks[-1][2]}

    def ask_as_040(self, log="jobs"):
        return self.admin.ListReaders(named("", log, with_marks=True, with_pauses=True))

    def status_level(self):
        return int(read(self.member.path("status/level")))

    def restore(self, source, *only):
        self.assertEqual(self.member.stop(), 0)
        shutil.rmtree(self.member.data)
        path, feed = ("-", source) if isinstance(source, bytes) else (source, b"")
        said = self.clog(*only, "restore", path, self.member.data, "--name", "n1", feed=feed)
        self.member.start()
        self.connect()
        return said

    def fill(self):
        """Jobs 0, 2 and 3 wait after a word, and 4 for its time. Job 1 is done."""
        self.clog("cluster", "raise")
        self.append(4)
        for word in "retry 2h the mail server is down", "ok", "release 3h not yet", "retry":
            self.answer(word)
        self.append(1, attributes=DUE)
        rows = self.waiting()
        self.assertEqual([(row["offset"], row["attempts"], row["why"]) for row in rows],
                         [(0, 1, "retry"), (2, 0, "release"), (3, 1, "retry"), (4, 0, "due")])
        self.assertEqual(rows[0]["reason"], "the mail server is down")
        return rows


class Waiting(JobsBackupTest):
    def test_times_attempts_and_reasons_survive(self):
        self.clog("backup", self.folder)
        before = self.fill()
        stream = self.clog("backup", "-")
        self.assertIn(b"5 records in 2 logs, all whole", self.clog("verify", "-", feed=stream))
        self.clog("backup", self.folder)
        self.assertIn(b"5 records in 2 logs, all whole", self.clog("verify", self.folder))
        for source, only in (stream, ()), (stream, ("--log", "jobs")), (self.folder, ()):
            self.assertIn(b"5 records restored", self.restore(source, *only))
            reader, = self.admin.ListReaders(named("")).readers
            self.assertEqual((self.status_level(), reader.waiting, reader.failing, reader.handled), (5, 4, 2, 1))
            self.assert_waiting(before)
        self.append(1)
        self.assertEqual(self.answer("ok"), (5, 1))
        self.admin.WakeRecords(named(offset=0))
        self.assertEqual(self.answer("ok"), (0, 2))
        self.clog("backup", self.folder)
        self.restore(self.folder)
        self.assert_waiting(before[1:])

    def test_members_that_join_a_restored_cluster_get_its_agenda(self):
        before = self.fill()
        self.restore(self.clog("backup", "-"))
        for number in 2, 3:
            self.add_member(number).launch()
        self.wait_for_voters(3)
        self.wait_for_equal_logs()
        self.assertIn(b"5 records compared, the same", self.clog("verify", *(one.data for one in self.members)))
        self.let_lead(self.members[2])
        self.assert_waiting(before)

    def test_woken_jobs_stay_due(self):
        self.fill()
        self.clog("--log", "jobs", "reader", "wake", "r", "all")
        self.admin.WakeRecords(named(offset=4))
        self.restore(self.clog("backup", "-"))
        self.assertEqual(sorted(self.answer("ok") for _ in range(3)), [(0, 2), (3, 2), (4, 1)])
        self.assertEqual([row["offset"] for row in self.waiting()], [2])

    def test_a_due_time_holds_for_a_reader_that_comes_after_the_restore(self):
        self.clog("backup", self.folder)
        self.append(1, "log", attributes=DUE)
        self.append(1, "log")
        self.shell("mkdir mnt/log/readers/idle")
        self.clog("backup", self.folder)
        self.assertFalse(self.admin.ListReaders(named("", "log")).readers[0].has_agenda)
        self.restore(self.folder)
        self.shell("mkdir mnt/log/readers/r")
        self.assertEqual(self.answer("ok", "log"), (1, 1))

    def assert_refused_as_put_off(self):
        with self.assertRaisesRegex(grpc.RpcError, "too old to back up postponed jobs"):
            self.ask_as_040()

    def test_an_older_client_is_warned_of_failed_jobs_and_refused_once_one_is_put_off(self):
        self.clog("cluster", "raise")
        self.append(1)
        self.answer("retry")
        answer = self.ask_as_040()
        self.assertEqual(list(answer.marks), [answer.readers[0].id, 0, 1, 1])
        self.admin.WakeRecords(named(offset=0))
        self.answer("release 1d")
        self.assert_refused_as_put_off()
        self.restore(self.clog("backup", "-"))
        self.assert_refused_as_put_off()

    def test_the_level_is_5_only_while_a_job_waits(self):
        self.append(1)
        self.answer("release 1d")
        self.clog("backup", self.folder)
        stream = self.clog("backup", "-")
        self.assert_refused_as_put_off()
        self.ask_as_040("log")
        self.skip([0])
        until(lambda: self.admin.ListReaders.future(named("", with_marks=True, with_pauses=True)).exception() is None,
              what="an older client has nothing to lose")
        self.clog("backup", self.folder)
        self.assertEqual(read(self.folder + "/state")[:10], b"CLOGBACK\5\0")
        for source, only, level in (self.folder, (), 4), (stream, (), 5), (stream, ("--log", "log"), 2):
            self.restore(source, *only)
            self.assertEqual(self.status_level(), level)

    def test_an_older_client_gets_no_backup_of_due_times(self):
        self.append(1, attributes=DUE)
        with self.assertRaisesRegex(grpc.RpcError, "too old to back up the due times"):
            self.ask_as_040()

    def test_a_folder_keeps_the_slips_of_other_logs_and_does_not_grow(self):
        self.fill()
        self.append(200)
        for number in range(200):
            self.answer(f"retry 1d reason {number}")
        self.append(WAITING_PAGE, attributes=DUE)
        before = self.waiting()
        self.assertEqual(len(before), WAITING_PAGE + 204)
        self.assertEqual([row["reason"] for row in before[4:204]], [f"reason {number}" for number in range(200)])
        sizes = set()
        for only in (), (), ("--log", "log"), ("--log", "jobs"), ("--log", "log"):
            self.clog(*only, "backup", self.folder)
            sizes.add(sum(map(os.path.getsize, [self.folder + "/state", *glob.glob(self.folder + "/log/*.pack")])))
        self.assertLess(max(sizes), 1.1 * min(sizes))
        self.restore(self.folder)
        self.assert_waiting(before)
        read_bytes = int(read(f"/proc/{self.member.process.pid}/io").split()[1])
        self.assertLess(read_bytes, 100 * BLOCK_SIZE, "the reasons take far fewer reads than a block for each")

    def test_verify_and_recover_count_no_slips_and_find_their_damage(self):
        before = self.fill()
        self.restore(self.clog("backup", "-"))
        self.clog("backup", self.folder)
        self.assertEqual(self.member.stop(), 0)
        data = self.member.data
        self.assertIn(b"5 records in 2 logs, all whole", self.clog("verify", data))
        digest = self.clog("verify", "--digest", data)
        self.assertIn(b"name jobs/agenda.", digest)
        for other in "/dev/stdin", self.folder:
            self.assertRegex(self.clog("verify", data, other, feed=digest), b"^[^\n]* 5 records compared, the same\n$")
        pack, = (path for path in glob.glob(data + "/log/*.pack") if b"the mail server" in read(path))
        os.rename(pack, self.folder + "/aside")
        self.assertRegex(self.clog("verify", data, status=1),
                         b"damaged records? between offsets 0 and 3 in the waiting-job data of the log 'jobs'")
        self.assertIn(b"warning: jobs may run early after recovery: this member is missing the retry times and "
                      b"attempt counts of 1 reader", self.clog("recover", data))
        os.rename(self.folder + "/aside", pack)
        said = self.clog("recover", data, "--yes", "--force")
        self.assertIn(b"logs          2, with 5 records\n", said)
        self.assertNotRegex(said, b"damaged|missing")
        self.member.start()
        self.assert_waiting(before)


class Relay(grpc.GenericRpcHandler):
    """Passes calls on to the member, but first does something when a client asks for a later page of marks. The
    answers get the relay's address in place of the member's, so that the client stays."""

    def __init__(self, channel, action):
        self.channel, self.action = channel, action

    def service(self, handler_call_details):
        method = handler_call_details.method

        def call(requests, context):
            request = next(requests)
            if method.endswith("/ListReaders") and clog_pb2.ReaderRequest.FromString(request).marks_reader:
                self.action()
            answers = self.channel.unary_stream(method)(request)
            context.add_callback(answers.cancel)
            try:
                yield from (answer.replace(b".1:8400", b".9:8400") for answer in answers)
            except grpc.RpcError as error:
                context.set_trailing_metadata(error.trailing_metadata())
                context.abort(error.code(), error.details())
        return grpc.stream_stream_rpc_method_handler(call)


class Marks(JobsBackupTest):
    limit_s = 150

    def back_up_around(self, action):
        """Gives a stream, of which the second page of marks is from after the action."""
        server = grpc.server(concurrent.futures.ThreadPoolExecutor(8), [Relay(self.client.channel, action)])
        server.add_insecure_port(f"{self.net}.9:8400")
        server.start()
        try:
            return self.clog("backup", "-", number=9)
        finally:
            server.stop(0).wait()

    def test_marks_come_in_pages_while_the_reader_moves(self):
        count = 2 * (MARKS_PAGE + 10)
        self.clog("cluster", "raise")
        self.append(count)
        self.shell("mkdir -p mnt/jobs/readers/after mnt/other/readers/r; seq 3 > mnt/other/lines")
        self.skip([5], "after")
        self.skip([1], log="other")
        self.skip(range(1, count, 2))
        places, marks = before = self.marks()
        self.assertEqual((places, len(marks)), ({"r": 0, "after": 0}, MARKS_PAGE + 11))
        with self.assertRaisesRegex(grpc.RpcError, "too old to back up a reader that has so many waiting jobs"):
            self.ask_as_040()
        self.assertEqual(len(self.ask_as_040("other").marks), 4)
        self.clog("backup", self.folder)
        self.clog("--log", "other", "backup", self.folder)
        self.assertIn(b"all whole", self.clog("verify", self.folder))

        edge, after = 2 * MARKS_PAGE, marks[-1]  # the first page ends there
        for action, expected in [
                (lambda: self.skip([2, edge]), (places, [*marks[:MARKS_PAGE - 1], (after[0] - 1, edge - 1, 3, 0),
                                                         *marks[MARKS_PAGE + 1:]])),
                (lambda: self.admin.MoveReader(named(offset=edge + 4, on=True)),
                 ({"r": edge + 4, "after": 0}, marks[MARKS_PAGE + 2:])),
                (lambda: [self.admin.MoveReader(named(offset=offset)) for offset in (2, 0)],
                 (places, [*marks[:MARKS_PAGE], after])),
                (lambda: self.admin.RemoveReader(named()), (places, [*marks[:MARKS_PAGE], after]))]:
            self.restore(self.folder)
            self.assertEqual((self.status_level(), self.marks()), (5, before))
            self.restore(self.back_up_around(action))
            self.assertEqual(self.marks(), expected)

    def test_an_older_client_gets_no_backup_of_more_marks_than_it_holds_in_all(self):
        self.clog("cluster", "raise")
        for log in "abcd":
            self.shell(f"mkdir -p mnt/{log}/readers/r; seq 6200 > mnt/{log}/lines")
            self.ask_as_040("a")
            self.skip(range(1, 6200, 2), log=log)
        with self.assertRaisesRegex(grpc.RpcError, "too old to back up a reader that has so many waiting jobs"):
            self.ask_as_040("a")
        self.ask_as_040("jobs")


if __name__ == "__main__":
    main()
