"""What clog restore does with records that are past their retention: it warns, keeps them, or leaves them out."""

import glob
import json
import os
import re
import shutil
import subprocess

import search_path  # noqa: F401
from backup_gaps import GapTest
from member import main, read, sanitized
from wait import until

ADVICE = "clog: to keep these records, restore with --no-retention"
PART_SIZE = 16 << 20
FOREVER = "age=36500d"


def lines(begin, end, size=10):
    return b"".join(b"%0*d\n" % (size - 1, number) for number in range(begin, end))


class RetentionTest(GapTest):
    def text(self, *names):
        return read(self.member.path(*names)).decode().strip()

    def first(self, log):
        return int(self.text(log, "first"))

    def fill(self, log, count, size=10, *options):
        """Appends records of one size, each with its offset."""
        os.makedirs(self.member.path(log), exist_ok=True)
        begin = int(self.text(log, "next"))
        self.clog("--log", log, "append", "--lines", *options, feed=lines(begin, begin + count, size))

    def retain(self, log, retention, first):
        """Sets a retention, and waits until it has trimmed the log to `first`."""
        self.shell(f"echo {retention} > mnt/{log}/retention")
        until(lambda: self.first(log) == first, what=f"{log} begins at {first}")

    def restore(self, *options, source=None, status=0):
        """Replaces the member's data, without starting it. Returns the number of restored records."""
        if self.member.process:
            self.assertEqual(self.member.stop(), 0)
        shutil.rmtree(self.member.data, ignore_errors=True)
        said = self.clog("restore", "-" if source else self.folder, self.member.data, "--name", "n1", *options,
                         feed=source or b"", status=status)
        return int(said.split()[0])

    def listed(self, verb):
        """The numbers of records that the restore has reported, by log, without a fragment's number."""
        rows = re.findall(rf"^clog: {verb} (\d+) records \(\w+\) of the log '(.*?)(?:-\d+)?'$", self.complaint, re.M)
        self.assertEqual(ADVICE in self.complaint, verb == "retention will trim" and bool(rows), self.complaint)
        return {name: int(count) for count, name in rows}

    def warned(self, *options, source=None):
        self.restore(*options, source=source)
        return self.listed("retention will trim")

    def left_out(self, *options):
        self.restore("--trim", *options)
        self.assertNotIn("retention will trim", self.complaint)
        return self.listed("leaving out")

    def flip_in_backup(self, needle):
        pack, = (path for path in glob.glob(self.folder + "/log/*.pack") if needle in read(path))
        with open(pack, "r+b") as file:
            file.seek(read(pack).index(needle))
            file.write(b"x")


class Sizes(RetentionTest):
    def test_the_default_log_alone(self):
        """It is restored as Raft entries, unlike several logs."""
        self.fill("log", 1000)
        self.backup()
        self.retain("log", "bytes=1005", 899)
        self.backup()
        before = self.shell("find backup -type f | sort | xargs cksum")
        self.assertEqual(self.restore(), 1000)
        self.assertIn("clog: retention will trim 899 records (8990B) of the log 'log'\n" + ADVICE + "; --trim ",
                      self.complaint)
        self.assertEqual(self.restore("--no-retention"), 1000)
        self.assertEqual(self.listed("retention will trim"), {})
        self.member.start()
        self.assertEqual((self.text("log/retention"), self.logs()), ("all", [("log", 0, lines(0, 1000))]))
        self.assertEqual(self.left_out(), {"log": 899})
        self.assertEqual(self.shell("find backup -type f | sort | xargs cksum"), before)
        self.member.start()
        self.assertEqual((self.text("log/retention"), self.logs()), ("bytes=1005", [("log", 899, lines(899, 1000))]))
        self.fill("log", 1)
        self.assertRegex(self.backup(), b"^1 records copied")
        self.assertIn(b"1001 records from offset 0 on, all whole", self.clog("verify", self.folder))

    def test_trim_leaves_each_log_and_reader_as_the_cluster_had_it(self):
        logs = {"over": ("bytes=800", 20), "slack": ("bytes=889", 0), "beyond": ("bytes=888", 11),
                "capped": ("bytes=950 cap=1000", 5), "kept": ("bytes=100", 30), "free": ("all", 0)}
        for log in logs:
            self.fill(log, 100)
        self.shell("cd mnt; mkdir kept/readers/r over/readers/{behind,ahead,queue}; echo 1 > kept/readers/r/keep; "
                   "echo 30 > kept/readers/r/offset; cd over/readers; echo 5 > behind/offset; echo 50 > ahead/offset; "
                   "echo in_flight=8 > queue/delivery; echo 2 > queue/skip; echo 60 > queue/skip")
        self.backup()
        for log, (retention, first) in logs.items():
            self.retain(log, retention, first)
        self.backup()

        def shown():
            return self.logs(), {path: read(path) for name in ("offset", "skipped", "lag")
                                 for path in glob.glob(self.member.path("*/readers/*", name))}

        before, trimmed = shown(), {log: first for log, (_, first) in logs.items() if first}
        self.assertEqual(self.warned(), trimmed)
        self.assertEqual(self.warned("--log", "over"), {"over": 20})
        self.assertEqual(self.left_out("--log", "over"), {"over": 20})
        self.assertEqual(self.left_out(), trimmed)
        self.member.start()
        self.assertEqual(shown(), before)
        self.assertRegex(self.backup(), b"^0 records copied; the backup has 600 records")
        self.backup("--trim")
        self.assertEqual(self.warned(), {})
        self.assertEqual(self.left_out(), {})
        self.assertIn("--trim has nothing to leave out: retention would have kept all", self.complaint)

    def test_whole_parts_stay(self):
        size = 100_000
        for log, count in ("long", 400), ("short", 20):
            self.fill(log, count, size)
            self.shell(f"echo 1 > mnt/{log}/whole_parts")
        self.backup()
        self.retain("short", "bytes=1MB", 0)
        self.retain("long", "bytes=10MB", PART_SIZE // size)
        self.backup()
        self.assertEqual(self.warned(), {"long": PART_SIZE // size})
        self.assertEqual(self.left_out(), {"long": PART_SIZE // size})

    def test_fragments_follow_their_log_and_removed_logs_their_own_retention(self):
        for log in "gaps", "manual", "removed", "reused":
            self.fill(log, 50)
        self.backup()
        for log in "gaps", "manual":
            self.fill(log, 30)
            self.clog("trim", log, "60")
        self.retain("removed", "bytes=100", 40)
        self.backup(status=1)
        self.fill("gaps", 20)
        self.clog("trim", "gaps", "90")
        self.retain("gaps", "bytes=300", 90)
        self.shell("cd mnt; echo 50 | tee removed/first reused/first; rmdir removed reused; mkdir reused")
        self.backup(status=1)
        self.assertEqual(self.warned(), {"removed": 40})
        self.restore("--trim")
        self.assertEqual(re.findall(r"leaving out (\d+) records .* '([a-z.]+)", self.complaint),
                         [("40", "removed"), ("50", "gaps.old"), ("10", "gaps.old")])
        self.member.start()
        self.assertEqual([(name, first, len(data) // 10) for name, first, data in self.logs()],
                         [("gaps", 90, 10), ("gaps.old", 70, 10), ("log", 0, 0), ("manual", 60, 20),
                          ("manual.old", 0, 50), ("removed", 40, 10), ("reused", 0, 0), ("reused.old", 0, 50)])
        self.assertRegex(self.backup(), b"^0 records copied; the backup has 250 records")

    def test_damage_matters_only_in_records_that_stay(self):
        size = 100_000
        self.fill("big", 40, size)
        self.backup()
        self.retain("big", "bytes=3MB", 10)
        self.backup()
        for offset in 0, 5:
            self.flip_in_backup(lines(offset, offset + 1, size))
        self.assertEqual(self.left_out(), {"big": 10})
        self.flip_in_backup(lines(20, 21, size))
        self.assertEqual(self.restore("--trim", "--salvage", status=1), 29)
        self.assertEqual(self.restore("--no-retention", "--salvage", status=1), 37)
        self.member.start()
        self.assertEqual((self.first("big"), self.text("big/retention")), (21, "all"))

    def test_a_long_list_is_cut(self):
        logs = [f"log{number}" for number in range(12)]
        for log in logs:
            self.fill(log, 3)
        self.backup()
        for log in logs:
            self.retain(log, "bytes=10", 2)
        self.backup()
        for listing in self.warned, self.left_out:
            self.assertEqual(listing(), dict.fromkeys(logs[:10], 2))
            self.assertIn("clog: and so on: 24 records of 12 logs in all\n", self.complaint)

    def test_no_retention_removes_all_limits(self):
        limits = {"log": "all", "sized": "all", "keys": FOREVER, "history": FOREVER, "expiring": FOREVER}
        self.shell("cd mnt; mkdir keys history expiring; echo 1 | tee {keys,history,expiring}/compact "
                   "expiring/expire_keys; echo age=1d | tee {log,history,expiring}/retention")
        self.fill("sized", 100)
        self.backup()
        self.retain("sized", "bytes=100 cap=500", 90)
        self.backup()
        stream = self.clog("backup", "-")
        for source, count in (None, 100), (stream, 10):
            for options in (), ("--salvage",), ("--log", "sized"):
                with self.subTest(stream=bool(source), options=options):
                    self.assertEqual(self.restore("--no-retention", *options, source=source), count)
                    self.member.start()
                    self.fill("sized", 1)
                    for log in ("sized",) if "--log" in options else limits:
                        self.assertEqual((self.text(log, "retention"), self.text(log, "expire_keys")),
                                         (limits[log], "0"))

    def test_a_full_disk_names_the_options_that_help(self):
        def advice(*options, source=None):
            self.clog("restore", "-" if source else self.folder, disk + "/data", "--name", "n1", *options, status=1,
                      feed=source or b"")
            self.assertIn("No space left on device", self.complaint)
            self.assertEqual(os.listdir(disk), [])
            return re.findall(r"--[a-z-]+", self.complaint)

        disk = self.member.folder + "/disk"
        os.mkdir(disk)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=4m", "none", disk], check=True, timeout=20)
        self.addCleanup(subprocess.run, ["umount", disk], check=True, timeout=20)
        self.fill("big", 100, 100_000)
        self.backup()
        self.assertEqual(advice(), ["--log"])
        self.assertEqual(advice(source=self.clog("backup", "-")), ["--log"])
        self.retain("big", "bytes=1MB", 90)
        self.backup()
        self.assertEqual(advice(), ["--trim", "--log"])
        self.assertEqual(advice("--log", "big"), ["--trim"])
        self.assertEqual(advice("--no-retention"), ["--log"])
        self.assertRegex(self.clog("restore", self.folder, disk + "/data", "--name", "n1", "--trim"), b"^10 records")

    def test_the_options_exclude_each_other(self):
        self.clog("restore", self.folder, self.member.folder + "/new", "--trim", "--no-retention", status=2)
        self.assertIn("--no-retention and --trim cannot be used together", self.complaint)

    def test_the_shortest_abbreviation_of_name_keeps_its_meaning(self):
        self.backup()
        said = self.clog("restore", self.folder, self.member.folder + "/new", "--n", "n7")
        self.assertIn(b"the data folder of n7,", said)


class FirstLevel(RetentionTest):
    level = 1

    def test_a_cluster_that_trims_whole_segments_had_more(self):
        self.fill("log", 100)
        self.retain("log", "bytes=100", 0)
        self.backup()
        self.assertEqual((self.warned(), self.left_out()), ({}, {}))


class Ages(RetentionTest):
    """A member judges old records by their times only an hour after its start, so none is trimmed here."""

    def setUp(self):
        if sanitized():
            self.skipTest("libfaketime and AddressSanitizer both replace clock_gettime")
        super().setUp()
        self.plain = self.member.command
        self.member.kill()
        shutil.rmtree(self.member.data)

    def on_day(self, day):
        """Restarts the member so many days from today."""
        library, = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        if self.member.process:
            self.assertEqual(self.member.stop(), 0)
        self.member.command = lambda: ["env", "LD_PRELOAD=" + library, f"FAKETIME={day:+}d",
                                       "FAKETIME_DONT_FAKE_MONOTONIC=1", *self.plain()]
        self.member.start()
        self.member.command = self.plain

    def test_trim_goes_by_the_backups_time_and_the_warning_by_todays(self):
        days = {-100: ("week", "idle", "parts", "year"), -95: ("parts",), -92: ("parts",), -89: ("week", "parts"),
                -84: ("other",)}
        for day, logs in days.items():
            self.on_day(day)
            for log in logs:
                self.fill(log, 10)
        self.shell("cd mnt; echo 1 > parts/whole_parts; echo age=7d | tee {week,idle,parts}/retention; "
                   "echo age=365d > year/retention")
        self.backup()
        stream = self.clog("backup", "-")
        for source in None, stream:
            self.assertEqual(self.warned(source=source), {"week": 20, "idle": 10, "parts": 40})
            self.assertEqual("--trim" in self.complaint, source is None)
        self.assertEqual(self.restore("--trim", source=stream), 90)
        self.assertIn("a stream holds only what the cluster had", self.complaint)
        self.assertEqual(self.left_out("--log", "idle"), {"idle": 10})
        self.assertEqual(self.left_out(), {"week": 10, "idle": 10, "parts": 20})
        self.on_day(5)
        self.fill("other", 1)
        self.assertRegex(self.backup(), b"^1 records copied")
        self.assertEqual(self.left_out(), {"week": 10, "idle": 10}, "a time in the future does not count")

    def test_readers_count_what_the_restore_leaves_out(self):
        self.on_day(-10)
        self.fill("jobs", 90)
        self.on_day(0)
        self.fill("jobs", 10)
        self.shell("cd mnt/jobs/readers; mkdir plain queue; echo 5 > plain/offset; echo in_flight=8 > queue/delivery; "
                   "for job in 2 90 95; do echo $job > queue/skip; done; echo age=7d > ../retention")
        self.backup()

        def shown():
            return [int(self.text("jobs/readers", reader, name))
                    for reader in ("plain", "queue") for name in ("offset", "skipped", "lag")]

        self.clog("trim", "jobs", "90")
        trimmed = shown()
        self.assertEqual(trimmed, [5, 85, 10, 91, 92, 8])
        self.assertEqual(self.left_out(), {"jobs": 90})
        self.member.start()
        self.assertEqual(shown(), trimmed)

    def test_waiting_jobs_stay_if_they_would_become_dead_letters(self):
        queues = dict.fromkeys(("retried", "released", "due", "idle"), "attempts=3 dead_letter=failed") | {"lossy": ""}
        self.on_day(-10)
        self.fill("failed", 1)
        for log, delivery in queues.items():
            self.fill(log, 100, 10, *["--due=30d"] * (log == "due"))
            self.shell(f"cd mnt/{log}/readers; mkdir r; echo 7 > r/offset; echo retry=1d {delivery} > r/delivery")
        self.on_day(0)
        self.fill("failed", 1)
        for log, answer in ("retried", "retry"), ("released", "release 1d"), ("lossy", "retry"):
            self.shell(f"exec 3<> mnt/{log}/readers/r/take; cat <&3; echo {answer} >&3")
        for log in queues:
            self.retain(log, "age=7d", 0)
        self.backup()
        self.assertEqual(self.warned(), dict.fromkeys(queues, 100))
        self.assertEqual(self.left_out(), {"retried": 7, "released": 7, "due": 7, "idle": 100, "lossy": 100})
        self.member.start()
        for log, offsets in ("retried", [7]), ("released", [7]), ("lossy", []):
            rows = self.clog("--log", log, "reader", "waiting", "r", "--json").splitlines()
            self.assertEqual([json.loads(row)["offset"] for row in rows], offsets)

    def test_a_stream_of_the_default_log(self):
        self.on_day(-10)
        self.fill("log", 10)
        self.on_day(0)
        self.fill("log", 5)
        self.retain("log", "age=7d", 0)
        stream = self.clog("backup", "-")
        self.assertEqual(self.warned(source=stream), {"log": 10})
        self.assertEqual(self.restore("--no-retention", source=stream), 15)
        self.member.start()
        self.assertEqual(self.text("log/retention"), "all")

    def test_compacted_logs_stay_whole(self):
        logs = "history", "expiring"
        self.on_day(-10)
        for log in logs:
            self.clog("log", "create", log, "--compact")
            for key in "abca":
                self.fill(log, 1, 10, "--key", key)
            self.clog("log", "compact", log)
        self.on_day(0)
        for log in logs:
            self.fill(log, 1, 10, "--key", "d")
        self.shell("cd mnt; echo 1 > expiring/expire_keys; echo age=7d | tee {history,expiring}/retention")
        self.backup()
        self.assertEqual((self.warned(), self.left_out()), ({"expiring": 3}, {}))
        self.restore("--no-retention")
        self.member.start()
        for log in logs:
            kept = self.clog("read", log, "0..", "--kept", "--json").splitlines()
            self.assertEqual([json.loads(line)["offset"] for line in kept], [1, 2, 3, 4])


if __name__ == "__main__":
    main()
