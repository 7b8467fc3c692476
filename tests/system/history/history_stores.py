"""History through rclone, and through kills and outages. The release check also uses a real S3 server."""

import glob
import json
import os
import random
import re
import shutil
import signal
import subprocess

import search_path  # noqa: F401
import member
import object_store
from cluster import ClusterTest
from effort import thorough_only
from history_case import HistoryTest, WithHistory, lines, pass_midnight
from member import read
from searching import PIPES
from wait import until

SEED = int(os.environ.get("CLOG_SEED") or random.randrange(1 << 32))


def is_running(pid):
    try:
        return b") Z " not in read(f"/proc/{pid}/stat")
    except (FileNotFoundError, ProcessLookupError):
        return False


class WithStore:
    kind = object_store.WebDav

    def open_store(self):
        self.store = self.kind(self.member.folder + "/store")
        self.addCleanup(self.store.kill)
        self.store.start()
        self.variables = self.store.environment
        return self.store.place


class WebDav(WithStore, HistoryTest):
    def setUp(self):
        super().setUp()
        self.place = self.open_store()

    def test_logs_with_any_name_are_saved_checked_and_read(self):
        names = ["--config", "-v", "x" * 255, "orders@1"]
        for number, log in enumerate(names):
            os.mkdir(self.member.path(log))
            self.clog("append", "--lines", "--log=" + log, feed=lines(15 * number, 15 * number + 15), quiet=False)
        self.say(f"history save {self.place} --now -- {' '.join(names)}")
        for log in names:
            self.shell(f"echo 15 > mnt/{log}/first")
        self.assertEqual(self.say(f"read --merge * 0.. --history {self.place}"), lines(0, 60))
        self.assertEqual(self.say(f"history check {self.place} --all").count(b"records 0..14 in 2 files"), 4)
        self.store.download(self.old)
        self.assertEqual(sorted(os.listdir(self.old)), sorted(names))
        life, = os.listdir(self.old + "/-v")
        self.assertEqual(self.say(f"read 3..4 --history {self.place}/-v/{life}"), lines(18, 20))

    def test_an_outage_releases_nothing_and_a_follow_outlasts_it(self):
        self.put(0, 20)
        self.say(f"history save {self.place} orders")
        self.say("trim orders 20")
        self.put(20, 40)
        self.store.kill()
        self.say(f"history save {self.place} orders", status=1, warns="cannot list rclone:.*connection refused")
        self.assertEqual(self.reader(), 20)
        self.assertEqual(self.say(f"read orders 20.. --history {self.place}", warns=".*; reading from the cluster .*"),
                         lines(20, 40))
        self.say(f"read orders 0.. --history {self.place}", status=1, warns="cannot read record 0 .*connection refused")
        follow = self.begin("read", "orders", "0..", "-f", "--history", self.place, **PIPES)
        self.assertRegex(follow.stderr.readline(), b"connection refused; trying again\n")
        self.store.start()
        self.assertEqual(follow.stdout.read(4000), lines(0, 40))
        follow.kill()
        follow.communicate()


@thorough_only("needs dev/deps s3")
class S3(WebDav):
    kind = object_store.S3

    def test_a_file_costs_four_requests_to_save_and_two_to_read(self):
        counter = object_store.Counter(self.store)
        self.addCleanup(counter.close)
        self.put(0, 205)
        self.say(f"history save {self.place} orders")
        requests = counter.take()
        self.assertIn(requests.pop("PUT"), range(20, 25), "a store that has just started refuses a few")
        self.assertEqual(requests, {"HEAD": 2 * 20, "GET": 20 + 2})
        self.say(f"history save {self.place} orders")
        self.assertEqual(counter.take(), {"GET": 3}, "a run without work")
        self.say("trim orders 200")
        self.assertEqual(self.say(f"read orders 0.. --history {self.place}"), lines(0, 205))
        self.assertEqual(counter.take(), {"HEAD": 20, "GET": 20 + 2})
        self.assertEqual(self.say(f"read orders 123 --history {self.place}"), lines(123, 124))
        self.assertEqual(counter.take(), {"HEAD": 1, "GET": 1 + 2})


class Amazon(WithStore, HistoryTest):
    kind = object_store.Amazon

    def setUp(self):
        super().setUp()
        self.place = self.open_store()

    def test_a_bucket_with_object_lock_takes_a_large_file_in_one_request(self):
        self.span, data = 1 << 24, random.Random(1).randbytes(900_000)
        for _ in range(8):
            self.clog("append", "--log", "orders", feed=data)
        self.say(f"history save {self.place} orders --now")
        self.say("trim orders 8")
        self.assert_same(self.say(f"read orders 0.. --history {self.place}"), data * 8, "the history")
        self.assertEqual(self.store.requests["PUT"], 1)

    def test_a_bucket_that_encrypts_by_default_needs_no_setting(self):
        self.store.encrypts = True
        self.put(0, 10)
        self.assertIn(b"10 records saved", self.say(f"history save {self.place} orders"))

    def test_rclones_own_encryption_works_with_object_lock(self):
        self.variables = self.variables | {
            "RCLONE_CONFIG_C_TYPE": "crypt", "RCLONE_CONFIG_C_REMOTE": "store:bucket/clog",
            "RCLONE_CONFIG_C_PASSWORD": self.shell("rclone obscure made-up").decode().strip()}
        self.put(0, 10)
        self.assertIn(b"10 records saved", self.say("history save rclone:c: orders"))

    def test_errors_keep_their_cause_also_with_the_longest_name(self):
        log = "x" * 255
        os.mkdir(self.member.path(log))
        self.put(0, 10, log)
        self.say(f"history save {self.place} {log}")
        self.say(f"trim {log} 10")
        self.put(10, 20, log)
        denial = f"User: arn:aws:iam::123456789012:user/saver may not write arn:aws:s3:::{log} because of a boundary"
        for verb, refusal, words, cause in (
                ("GET", ("InvalidObjectState", "no"), f"read {log} 0.. --history {self.place}", "Object in GLACIER"),
                ("PUT", ("AccessDenied", denial), f"history save {self.place} {log}", "AccessDenied: .* a boundary"),
                ("LIST", ("InvalidAccessKeyId", "No such key."), f"history check {self.place}", "KeyId: No such key")):
            self.store.refusals = {verb: refusal}
            self.say(words, status=1, warns=f".*rclone:store:bucket.*: rclone exited with status 1: .*{cause}.*")


class Settings(HistoryTest):
    """The remote `r` is an alias of `inner`, which is one of the folder `old`."""

    def round_trip(self):
        self.put(0, 10)
        self.say("history save rclone:r: orders")
        self.assertEqual(self.plain(), lines(0, 10))
        self.say("trim orders 10")
        self.assertEqual(self.say("read orders 0.. --history rclone:r:"), lines(0, 10))

    def test_variables_describe_remotes_and_change_nothing_else(self):
        flags = ("EXCLUDE=*.zst INCLUDE=x MAX_AGE=1ms MIN_AGE=1h MAX_SIZE=1B MAX_DEPTH=0 PROGRESS=true DRY_RUN=true "
                 "HEAD=5 OFFSET=1 DISCARD=true SEPARATOR=| CSV=true DIRS_ONLY=true DIR_SLASH=false ABSOLUTE=true "
                 "USE_JSON_LOG=true LOG_FILE=rclone.log INTERACTIVE=true STATS=1ms VERBOSE=2 QUIET=true SIZE=1 "
                 "MAX_TRANSFER=1B ERROR_ON_NO_TRANSFER=true CONFIG_R_GLOBAL.DRY_RUN=true CONFIG=/dev/null "
                 f"CONFIG_R_TYPE=alias CONFIG_R_REMOTE=inner: CONFIG_INNER_TYPE=alias ALIAS_REMOTE={self.old}")
        self.variables = dict(("RCLONE_" + flag).split("=") for flag in flags.split()) | {"INVOCATION_ID": "1"}
        self.round_trip()
        self.say("history check rclone:typo:", status=1,
                 warns="cannot list rclone:typo:: rclone exited with status 1: Failed to create .* section in config.*")

    def test_a_remotes_own_flags_change_nothing_either(self):
        """rclone obeys them from version 1.71. For older ones, the script shows what it is given."""
        with open(self.member.folder + "/rclone.conf", "w", encoding="ascii") as file:
            file.write("[r]\ntype = alias\nremote = inner:\nglobal.progress = true\nglobal.timeout = 1m\n"
                       f"[inner]\ntype = alias\nremote = {self.old}\nglobal.dry_run = true\nglobal.max_depth = 0\n")
        self.script("rclone", f'cp /proc/$$/environ environ; exec {shutil.which("rclone")} "$@"')
        self.shell("sed -i 1s/sh/bash/ bin/rclone")  # dash would drop variables with a dot
        self.variables |= {"RCLONE_CONFIG": file.name, "RCLONE_BWLIMIT": "10M"}
        self.round_trip()
        self.assertEqual(set(re.findall(r"RCLONE_([^=]+=)", read(self.member.folder + "/environ").decode())),
                         {"CONFIG=", "BWLIMIT=", "CONFIG_R_GLOBAL.PROGRESS=", "CONFIG_INNER_GLOBAL.DRY_RUN=",
                          "CONFIG_INNER_GLOBAL.MAX_DEPTH="})


class Misbehaving(HistoryTest):
    """rclone's remote is the folder `old`, and a script stands between clog and rclone."""

    def setUp(self):
        super().setUp()
        self.variables = {"RCLONE_CONFIG": "/dev/null", "RCLONE_CONFIG_R_TYPE": "alias",
                          "RCLONE_CONFIG_R_REMOTE": self.old}
        self.put(0, 30)

    def on_second_file(self, verb, action):
        self.script("rclone", f"""cat > input.$$
            case "$* $(head -c 20 input.$$)" in *" {verb} "*{10:020}-*|*" {verb} "*" {10:020}") {action};; esac
            exec /usr/bin/rclone "$@" < input.$$""")

    def save(self, **options):
        return self.say("history save rclone:r: orders", **options).decode()

    def test_a_success_of_rclone_proves_nothing(self):
        for verb, action, cause in (("rcat", "exit 0", "is empty or missing"),
                                    ("rcat", "printf x | dd of=input.$$ seek=30 bs=1 conv=notrunc", "is damaged"),
                                    ("cat", '/usr/bin/rclone "$@" < input.$$ | head -c -1; exit', "is damaged")):
            self.on_second_file(verb, action)
            self.save(status=1, warns=f"cannot save 'orders': the store has not kept what was written: .*zst {cause}")
            self.assertEqual(self.reader(), 10)
        self.on_second_file("none", ":")
        self.assertIn("20 records saved", self.save())
        self.assertEqual(self.plain(), lines(0, 30))

    def test_a_failure_is_repeated_and_its_text_stays_one_line(self):
        self.on_second_file("rcat", "echo >> tries; printf '2026/03/01 12:00:00 Failed: a\\nb\\033[31m\\n' >&2; exit 1")
        self.save(status=1, warns=r".*cannot write rclone:r:orders/.*: rclone exited with status 1: Failed: a b\?\[31m")
        self.assertEqual(read(self.member.folder + "/tries"), b"\n" * 3)
        self.on_second_file("rcat", "mkdir failed && exit 5")
        self.save()
        self.assertEqual(self.reader(), 30)

    def hang(self):
        """Makes the upload of the second file wait for a line in the pipe `go`."""
        self.shell("mkfifo go")
        self.on_second_file("rcat", "echo $$ > pid.new; mv pid.new pid; read line < go")

    def hanging(self):
        until(lambda: os.path.exists(self.member.folder + "/pid"))
        return int(read(self.member.folder + "/pid"))

    def test_rclone_has_a_deadline(self):
        self.script("rclone", "mkfifo go; echo $$ > pid; exec >&-; read line < go")
        self.variables["CLOG_RCLONE_TIMEOUT"] = "1s"
        self.save(status=1, warns="cannot list rclone:r:: rclone timed out after 1s; .*CLOG_RCLONE_TIMEOUT")
        self.variables["CLOG_RCLONE_TIMEOUT"] = "soon"
        self.save(status=2, warns="invalid CLOG_RCLONE_TIMEOUT 'soon': .*")

    def test_rclone_dies_with_its_saver_and_the_next_one_waits_for_that(self):
        self.hang()
        first = self.begin("history", "save", "rclone:r:", "orders")
        pid = self.hanging()
        until(lambda: self.reader() == 10)
        self.on_second_file("none", ":")
        self.variables["CLOG_TERMINAL"] = "1"
        second = self.begin("history", "save", "rclone:r:", "orders", **PIPES)
        self.assertEqual(second.stderr.readline(), b"clog: waiting for another process that saves 'orders'\n")
        first.kill()
        until(lambda: not is_running(pid))
        self.assertIn(b"20 records saved", second.communicate(timeout=120)[0])
        self.assertEqual(self.plain(), lines(0, 30))

    def test_a_saver_whose_reader_was_moved_back_starts_over(self):
        self.hang()
        saver = self.begin("history", "save", "rclone:r:", "orders", **PIPES)
        self.hanging()
        until(lambda: self.reader() == 10)
        self.flip(self.files()[0])
        self.say("reader move orders/clog.history 0")
        self.shell("echo > go")
        self.assertEqual((saver.communicate(timeout=120)[1], saver.returncode), (b"", 0))
        self.assertEqual((self.plain(), self.reader()), (lines(0, 30), 30))

    def test_a_read_ends_without_waiting_for_the_files_that_it_fetches_ahead(self):
        self.save()
        self.shell("mkfifo go")
        self.on_second_file("cat", "read line < go")
        self.assertEqual(self.say("read orders 0.. -n 2 --history rclone:r:"), lines(0, 2))

    def test_a_listing_is_bounded_and_its_names_lead_nowhere(self):
        self.script("rclone", "seq 100001 | sed 's/^/1;/'")
        self.save(status=1, warns="rclone:r:: too many files in one folder .at most 100000.")
        self.script("rclone", "yes")
        self.save(status=1, warns="rclone:r:: too many files in one folder .*")
        self.script("rclone", "echo \"$*\" >> calls; printf '0;../\\n0;a/../../b/\\n0;/\\n;\\nrubbish\\n0;a b/\\n'")
        self.say("history check rclone:r:", status=1, warns="rclone:r: has no history")
        self.assertEqual(read(self.member.folder + "/calls").count(b"\n"), 1)

    def test_a_place_that_does_not_exist_gets_a_warning(self):
        self.say("history save rclone:r:new orders", warns="rclone:r:new/ does not exist yet; .* but no bucket")
        self.assertEqual(self.shell("zstd -dc old/new/orders/*/*/*"), lines(0, 30))

    def test_a_missing_rclone_is_named(self):
        self.variables["PATH"] = self.old
        self.save(status=1, warns="cannot run rclone, which rclone:r: needs; install it, or check PATH")


class Faults(WithStore, WithHistory, ClusterTest):
    """Two savers under a tiny retention are killed again and again, while a writer and a follower go on."""

    certificates = False
    limit_s = 300
    span = 20_000
    saver_count, options = 2, ()
    batch = 1000  # about the lines that are written before each kill

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.{number}:8400")

    def setUp(self):
        pass_midnight()
        super().setUp()
        print("seed", SEED)
        self.dice = random.Random(SEED)
        self.target = ("--server", ",".join(f"{self.net}.{number}:8400" for number in (1, 2, 3)))
        self.old = self.member.folder + "/old"
        self.shell("mkdir old mnt/orders")
        self.place = self.open_store() if self.kind else self.old
        self.count_written = 0

    def write(self):
        count = self.dice.randrange(self.batch // 2, 3 * self.batch // 2)
        self.writer.stdin.write(lines(self.count_written, self.count_written + count))
        self.writer.stdin.flush()
        self.count_written += count

    def saver(self):
        with open(self.member.folder + "/savers", "ab") as said:
            return self.begin("history", "save", self.place, "orders", *self.options, stdout=said, stderr=said)

    def replenish(self, savers):
        savers[:] = [saver for saver in savers if saver.poll() is None]
        savers += [self.saver() for _ in range(self.saver_count - len(savers))]
        return savers

    def kill_one(self, savers):
        """Waits until one of them has stored a file, and kills it a random number of system calls later. Returns
        whether it was still running."""
        def calls(saver):
            return sum(map(int, re.findall(rb"sysc.: (\d+)", read(f"/proc/{saver.pid}/io"))))

        def has_ended():
            return any(saver.poll() is not None for saver in savers)

        def offset():
            return json.loads(self.say("reader list orders --json"))["offset"]

        before = offset()
        until(lambda: has_ended() or offset() != before, 120)
        if has_ended():
            return False
        victim = max(savers, key=calls)
        wanted = calls(victim) + self.dice.randrange(50)
        until(lambda: has_ended() or calls(victim) >= wanted, 120)
        victim.kill()
        return victim.wait(20) == -signal.SIGKILL

    def set_store(self, is_up):
        if self.kind:
            self.store.start() if is_up else self.store.kill()
        else:
            os.rename(*(self.old + ".away", self.old)[::1 if is_up else -1])

    def test_the_history_equals_the_input(self):
        self.say(f"history save {self.place} orders")
        self.say("retain orders --bytes 1000")
        self.writer = self.begin("append", "--lines", "--wait", "--log", "orders", stdin=subprocess.PIPE,
                                 stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        followed, complaints = self.member.folder + "/followed", self.member.folder + "/complaints"
        with open(followed, "wb") as output, open(complaints, "wb") as said:
            follow = self.begin("read", "orders", "0..", "-f", "--history", self.place, stdout=output, stderr=said)
        self.write()
        until(lambda: os.path.getsize(followed))
        follow.send_signal(signal.SIGSTOP)
        savers = []
        for kills in range(1, 31):
            until(lambda: self.write() or self.kill_one(self.replenish(savers)), 120, "a saver is killed at work")
            if kills == 10:
                self.set_store(is_up=False)
                until(lambda: self.write() or self.replenish(savers)[0].wait(300) == 1, 120, "a saver fails")
                follow.send_signal(signal.SIGCONT)
                until(lambda: b"trying again" in read(complaints), 120, "the follower meets the outage")
                self.set_store(is_up=True)
            if kills in (17, 24):
                follow.send_signal(signal.SIGSTOP if kills == 17 else signal.SIGCONT)
            if kills == 20:
                self.write()
                self.replenish(savers)
                leader = self.leading()
                leader.kill()
            if kills == 25:
                leader.launch()
        self.writer.stdin.close()
        self.assertEqual(self.writer.wait(120), 0)
        for saver in savers:
            saver.wait(300)
        self.say(f"history save {self.place} orders --now")
        until(lambda: int(read(self.leading().path("orders/first"))) >= self.count_written - 12, 60, "all is trimmed")
        expected = lines(0, self.count_written)
        self.assert_same(self.say(f"read orders 0.. --history {self.place}"), expected, "clog read")
        self.assertRegex(self.say(f"history check {self.place} --all").decode(), r"\A\S+ records 0\.\..*\n\Z")
        if self.kind:
            self.store.download(self.old)
        self.assert_same(self.shell("zstd -dc old/orders/*/*/*.zst"), expected, "zstd -dc")
        self.assertEqual(glob.glob(self.old + "/*/*/*/.unfinished*"), [])
        until(lambda: os.path.getsize(followed) >= len(expected) or follow.poll() is not None, 120, "it has followed")
        self.assert_same(read(followed), expected, f"clog read --follow, which said {read(complaints)}")
        self.assertNotRegex(read(self.member.folder + "/savers").decode(), "lacks|other records|past the log's end")


class FaultsInAFolder(Faults):
    kind, span = None, 2000


@thorough_only("it adds only --now")
class FaultsOfOneSaver(FaultsInAFolder):
    """Each run ends its last file elsewhere. Two that compete for it could both store theirs."""

    saver_count, options = 1, ("--now",)


@thorough_only("needs dev/deps s3")
class FaultsInS3(Faults):
    kind = object_store.S3


if __name__ == "__main__":
    member.main()
