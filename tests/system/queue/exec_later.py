"""clog read --exec: settings that change while it runs, and jobs for later."""

import json
import os
import re
import signal

import search_path  # noqa: F401
from clog_client import ADDRESS
from clog_exec import ExecTest, write
from cluster import clog
from full_disk import fill, mount
from member import main, read
from wait import until

# Prints each run, and then runs the record as a script.
COMMAND = 'echo $CLOG_OFFSET.$CLOG_ATTEMPT; eval "$(cat)"'
HOLD_AND_TAKES = (), ("--jobs=1",)


class LaterTest(ExecTest):
    def file(self, name):
        return self.member.path(self.log, "readers/r", name)

    def set(self, name, text):
        write(self.file(name), text.encode())

    def add(self, record, *options):
        self.clog("--log", self.log, "append", *options, feed=record)

    def holds(self):
        return read(self.file("holders")).startswith(b"reader=")

    def follow(self, *options):
        """Starts a worker, and waits until it holds the reader."""
        worker = self.start(COMMAND, "-f", *options)
        until(self.holds)
        return worker

    def expect(self, worker, *runs):
        self.assertEqual([worker.stdout.readline().decode().strip() for _ in runs], list(runs))

    def stop(self, worker):
        """Stops a worker, which must have run nothing else. Gives its stderr."""
        worker.terminate()
        printed = worker.stdout.read()
        said = worker.stderr.read()
        self.assertEqual((worker.wait(), printed), (-signal.SIGTERM, b""), said)
        return said

    def waiting(self):
        """The offset, failed attempts and reason of each waiting job."""
        rows = map(json.loads, self.clog("--log", self.log, "reader", "waiting", "r", "--json").splitlines())
        return [(row["offset"], row["attempts"], row.get("reason") or "") for row in rows]


class Settings(LaterTest):
    def test_a_failing_job_becomes_a_dead_letter_without_running_again(self):
        self.queue(b"true", b"echo retry 1h no route >&0", b"true")
        worker = self.follow()
        self.expect(worker, "0.1", "1.1")
        self.assertIn(b"attempt 1 failed", worker.stderr.readline())
        self.set("delivery", "attempts=1 dead_letter=dead")
        self.expect(worker, "2.1")
        until(lambda: self.lag() == 0)
        self.assertEqual(self.letters(), [(1, 1, "no route")])
        self.stop(worker)

    def test_a_job_keeps_its_pause_and_later_ones_pass_it(self):
        self.queue(b"echo retry 1h no route >&0", b"true")
        worker = self.follow()
        self.assertIn(b"attempt 1 failed", worker.stderr.readline())
        self.set("delivery", "in_flight=2")
        self.expect(worker, "0.1", "1.1")
        until(lambda: re.match(rb'offset=0 attempts=1 next=2.*reason="no route"', read(self.file("failing"))))
        self.stop(worker)

    def test_a_running_command_finishes_and_counts(self):
        for options in (), ("-f",):
            self.queue()
            gate = self.gate()
            for record in b"true", b"cat " + gate.encode(), b"true":
                self.add(record)
            worker = self.start(COMMAND, *options)
            self.expect(worker, "0.1", "1.1")
            self.set("delivery", "in_flight=2")
            write(gate, b"")
            self.expect(worker, "2.1")
            until(lambda: self.lag() == 0)
            if options:
                until(lambda: not self.holds())
                self.assertEqual(self.stop(worker), b"")
            else:
                self.assertEqual((worker.wait(), worker.stdout.read(), worker.stderr.read()), (0, b"", b""))

    def test_a_delay_applies_to_the_very_next_job(self):
        for _ in range(5):
            self.queue(b"true")
            worker = self.follow()
            self.expect(worker, "0.1")
            until(lambda: self.lag() == 0)
            self.set("delivery", "delay=1h")
            write(self.member.path(self.log, "append"), b"true")
            until(lambda: not self.holds())
            self.assertEqual(self.lag(), 1)
            self.stop(worker)
        printed = self.shell(f"{clog()} --server {ADDRESS} --log {self.log} read --reader r 2>&1")
        self.assertRegex(printed, b"^clog: warning: ignoring the reader's 'delay' setting: [^\n]*\ntrue$")

    def test_a_worker_that_waits_for_the_reader_changes_too(self):
        self.queue()
        gate = self.gate()
        workers = [self.follow(), self.start(COMMAND, "-f")]
        self.set("delivery", "in_flight=2")
        self.add(b"cat " + gate.encode())
        self.add(b"echo > " + gate.encode())
        until(lambda: self.lag() == 0)
        self.assertCountEqual([worker.stdout.readline() for worker in workers], [b"0.1\n", b"1.1\n"])

    def test_a_timeout_alone_keeps_the_hold(self):
        self.queue()
        worker = self.follow()
        self.set("delivery", "timeout=1h")
        self.add(b"true")
        self.expect(worker, "0.1")
        self.assertTrue(self.holds())

    def test_a_skip_a_move_or_a_trim_ends_a_holders_pause(self):
        for name, text in ("skip", "0"), ("offset", "1"), ("../../first", "1"):
            self.queue(b"echo retry 1h >&0", b"true")
            worker = self.follow()
            self.assertIn(b"attempt 1 failed", worker.stderr.readline())
            write(os.path.normpath(self.file(name)), text.encode())
            self.expect(worker, "0.1", "1.1")
            self.stop(worker)

    def test_pausing_the_reader_ends_a_run_that_waits_for_a_retry(self):
        for options in HOLD_AND_TAKES:
            self.queue(b"echo retry 1h >&0")
            worker = self.start(COMMAND, *options)
            self.assertIn(b"attempt 1 failed", worker.stderr.readline())
            self.set("paused", "1")
            self.assertEqual((worker.wait(), worker.stdout.read()), (0, b"0.1\n"))

    def test_a_new_dead_letter_log_takes_a_record_that_cannot_be_run(self):
        self.queue(b"true")
        worker = self.start(COMMAND, "-f", "--jobs=1")
        self.expect(worker, "0.1")
        self.set("delivery", "attempts=1 dead_letter=dead")
        self.add(b"exit 127")
        self.add(b"true")
        self.expect(worker, "1.1", "2.1")
        self.assertEqual(self.letters(), [(1, 1, "status 127")])


class Later(LaterTest):
    def test_the_first_job_with_a_due_time_waits_under_a_running_holder(self):
        self.queue()
        worker = self.follow()
        self.add(b"true", "--due=1h")
        self.add(b"true")
        self.expect(worker, "1.1")
        self.clog("--log", self.log, "reader", "wake", "r", "0")
        self.expect(worker, "0.1")
        self.assertEqual(self.stop(worker), b"")

    def test_release_puts_a_job_off_at_no_attempt(self):
        for options in HOLD_AND_TAKES:
            self.queue(b"echo release 1h not yet >&0", b"true")
            worker = self.start(COMMAND, "-f", *options)
            self.expect(worker, "0.1", "1.1")
            self.assertEqual(self.waiting(), [(0, 0, "not yet")])
            self.clog("--log", self.log, "reader", "wake", "r", "0")
            self.expect(worker, "0.1")
            self.assertEqual(self.stop(worker), b"")

    def test_a_job_that_was_put_off_comes_by_itself(self):
        for options in HOLD_AND_TAKES:
            self.queue(b"[ -e once ] && rm once || { : > once; echo release 300ms >&0; }")
            worker = self.start(COMMAND, "-f", "--attempts=1", *options)
            self.expect(worker, "0.1", "0.1")
            until(lambda: self.lag() == 0)
            self.assertEqual(self.stop(worker), b"")

    def test_without_follow_it_ends_when_only_jobs_for_later_are_left(self):
        for options in HOLD_AND_TAKES:
            self.queue(b"echo release 1h >&0", b"true")
            self.assertEqual((self.work(COMMAND, *options), self.said), (b"0.1\n1.1\n", b""))
            self.assertEqual((self.work(COMMAND, *options), self.lag()), (b"", 1))
            self.add(b"true", "--due=1h")
            self.add(b"[ $CLOG_ATTEMPT = 2 ] || echo retry 700ms >&0")
            self.add(b"echo true >> mnt/%s/append" % self.log.encode())
            self.assertCountEqual(self.work(COMMAND, *options).split(), [b"3.1", b"3.2", b"4.1"])
            self.assertEqual(self.lag(), 3)

    def test_it_ends_when_a_job_that_has_failed_is_put_off(self):
        self.queue(b"[ $CLOG_ATTEMPT = 2 ] && echo release 1h >&0")
        self.assertEqual(self.work(COMMAND, "--jobs=1"), b"0.1\n0.2\n")
        self.assertEqual(self.work(COMMAND), b"")

    def test_it_counts_more_jobs_for_later_than_one_listing_has(self):
        self.queue()
        self.clog("--log", self.log, "append", "--lines", "--due=1h", feed=b"true\n" * 5000)
        self.add(b"[ $CLOG_ATTEMPT = 2 ] || echo retry 700ms >&0")
        self.assertEqual((self.work(COMMAND), self.lag()), (b"5000.1\n5000.2\n", 5000))


class FullDisk(LaterTest):
    def new_member(self, name="one", *options):
        member = super().new_member(name, *options)
        mount(member, "-t", "tmpfs", "-o", "size=360m", "none")
        return member

    def test_release_neither_stops_the_worker_nor_runs_the_job_again(self):
        self.clog("cluster", "raise")
        self.queue(b"echo release 1h >&0", b"true", b"echo release 1h >&0", b"true")
        for size in 1000000, 50000, 1000, 1:
            fill(self.member.path("append"), bytes(size))
        worker = self.start(COMMAND, "-f")
        self.expect(worker, "0.1", "1.1", "2.1", "3.1")
        until(lambda: self.lag() == 2)
        self.assertEqual([row[:2] for row in self.waiting()], [(0, 0), (2, 0)])
        self.stop(worker)
        self.assertEqual(self.work(COMMAND, "--jobs=1"), b"")


class FirstLevel(LaterTest):
    level = 1

    def test_a_worker_that_may_not_take_waits_with_the_job(self):
        self.queue(b"[ -e once ] || { : > once; echo release 300ms >&0; }", b"true")
        self.clog("token", "create", "worker", "--grant", "consume", "--out", token := self.member.folder + "/token")
        self.assertEqual(self.work(COMMAND, "--token-file", token), b"0.1\n0.1\n1.1\n")
        self.assertRegex(self.said,
                         b"^clog: the cluster cannot delay postponed jobs, so this worker will do it locally[^\n]*\n$")
        self.assertEqual(read(self.member.path("status/level")), b"2\n")


if __name__ == "__main__":
    main()
