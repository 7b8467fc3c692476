"""clog history save and check, with a folder as the place."""

import glob
import json
import os
import random
import re
import shutil
import socket
import subprocess
import time

import search_path  # noqa: F401
import member
from backup_gaps import GapTest, large
from compacted import TO_HEADER, rot
from history_case import DAY_NS, HistoryTest, WithHistory, decode, lines, pass_midnight, stamp
from member import read, sanitized
from searching import record
from wait import until

LACKS = "warning: old/orders/.* lacks records that were saved before, .*"
INCOMPLETE = "\nclog: the history is incomplete; .*"


class Files(HistoryTest):
    def test_files_end_where_the_stream_passes_the_span_and_the_last_one_waits(self):
        self.put(0, 20, size=130)
        self.assertEqual(self.save(), "orders: 16 records saved; the history ends below offset 16, and 4 newer records "
                                      "wait (--now saves them)\n")
        self.assertEqual((self.ranges(), self.reader()), ([(0, 7), (8, 15)], 16))
        self.assertIn("0 records saved; the history ends below offset 16, and 4 newer", self.save())
        self.assertEqual(self.save("orders --now"), "orders: 4 records saved; the history ends below offset 20\n")
        self.put(20, 32, size=130)
        self.save()
        self.assertEqual((self.ranges(), self.reader()), ([(0, 7), (8, 15), (16, 19), (20, 23), (24, 30)], 31))
        self.assertEqual(self.plain(), lines(0, 31, 130))
        self.assertEqual({oct(os.stat(path).st_mode & 0o777) for path in self.files()}, {"0o600"})
        self.assertEqual(self.shell("find old -type f ! -name '*.zst'"), b"")

    def test_the_files_are_as_the_manual_specifies_them(self):
        self.span = 1 << 24
        self.put(0, 2)
        self.say("trim orders 1")
        self.clog("append", "--log", "orders", "--json", feed=record(b"\0\xff", 5, host=b"h") + record(b""))
        self.save("orders --now")
        path, = self.files()
        ids, offset, position, records = decode(read(path))
        times = [os.stat(self.member.path(f"orders/records/{n}")).st_mtime_ns for n in (1, 2, 3)]
        self.assertEqual([row[:2] for row in records], list(zip(times, (lines(1, 2), b"\0\xff", b""))))
        self.assertEqual([b"clog.host" in row[2] for row in records], [False, True, False])
        self.assertEqual((offset, position), (1, 100))
        self.assertEqual(path, f"{self.old}/orders/{ids[0]}-{ids[1]}/{1:020}.{stamp(times[0])}/"
                               f"{1:020}-{3:020}.{stamp(times[0])}.zst")

    def test_records_without_bytes_end_a_file_by_its_table(self):
        self.clog("append", "--log", "orders", "--json", feed=record(b"", note=b"x" * 280) * 9)
        self.save()
        self.assertEqual(self.ranges(), [(0, 3), (4, 7)])

    def test_a_file_has_one_day_and_a_subfolder_one_month(self):
        if sanitized():
            self.skipTest("libfaketime and AddressSanitizer both replace clock_gettime")
        self.assertEqual(self.member.stop(), 0)
        shutil.rmtree(self.member.data)
        library, = glob.glob("/usr/lib/*/faketime/libfaketimeMT.so.1")
        plain, today_ns = self.member.command, time.time_ns() // DAY_NS * DAY_NS
        for number, day in enumerate(("2026-03-30", "2026-03-31", "2026-04-01")):
            self.member.command = lambda day=day: ["env", "LD_PRELOAD=" + library, f"FAKETIME=@{day} 23:00:00",
                                                   "TZ=UTC", "FAKETIME_DONT_FAKE_MONOTONIC=1", *plain()]
            self.member.start()
            self.put(2 * number, 2 * number + 2, "log")
            self.assertEqual(self.member.stop(), 0)
        self.member.command = plain
        self.member.start()
        self.assertEqual(self.save("log"), "log: 6 records saved; the history ends below offset 6\n", "its day is over")
        self.put(6, 7, "log")
        self.assertIn("1 newer record waits", self.save("log"))
        self.save("log --now")
        today = stamp(today_ns)[:10]
        self.assertEqual([re.findall(r"\.([\d-]+)T", path) for path in self.files("log")],
                         [["2026-03-30"] * 2, ["2026-03-30", "2026-03-31"], ["2026-04-01"] * 2, [today] * 2])
        self.say("trim 7")
        self.assertEqual(self.say("read --since 2026-03-31 --until 2026-04-01 --history old"), lines(2, 4))

    def test_a_log_with_a_cap_is_not_left_full(self):
        self.say("retain orders --cap 2000")
        self.put(0, 4)
        self.assertIn("4 newer records wait", self.save())
        self.put(4, 5)
        self.save()
        self.assertEqual(self.ranges(), [(0, 4)])

    def test_large_files_that_do_not_compress_stay_within_the_memory(self):
        self.span, dice = 1 << 24, random.Random(1)
        data = b"".join(dice.randbytes(999_999).replace(b"\n", b" ") + b"\n" for _ in range(110))
        self.clog("append", "--lines", "--log", "orders", feed=data)
        for command in ("history save old orders --now", "trim orders 110", "read orders 0.. --history old",
                        "history check old --all"):
            with open(self.member.folder + "/out", "wb") as out:
                child = subprocess.Popen(["/usr/bin/time", "-f", "%M", "-o", self.member.folder + "/peak",
                                          self.program(), *self.target, *command.split()],
                                         stdout=out, cwd=self.member.folder, env=self.environment())
            self.assertEqual(child.wait(300), 0)
            self.assertLess(0 if sanitized() else int(read(self.member.folder + "/peak")), 128 << 10, command)
            if command.startswith("read"):
                self.assert_same(read(out.name), data, command)
        self.assertEqual(len(self.files()), 7)

    @staticmethod
    def program():
        return os.path.join(os.path.dirname(os.environ["CLOGD"]), "clog")


class Logs(HistoryTest):
    def test_names_topics_and_patterns_choose_the_logs(self):
        self.shell("cd mnt; mkdir orders@1 web1 web2 -- -x other; for log in ./orders* ./web* ./-x other log; do "
                   "echo $log >> $log/lines; done")
        self.assertEqual(re.findall(r"^\S+(?=: 1 )", self.save("--now -- orders web* -x"), re.M),
                         ["orders", "orders@1", "web1", "web2", "-x"])
        self.assertEqual(sorted(os.listdir(self.old)), ["-x", "orders", "orders@1", "web1", "web2"])
        self.assertEqual(os.listdir(self.member.path("other/readers")), [])
        self.assertIn("other: 1 record ", self.save("--now typo other", status=1,
                                                    warns="no such log 'typo'" + INCOMPLETE))
        self.save("--now new* log", warns="no log matches 'new\\*'")
        self.assertEqual(self.plain("log"), b"log\n")

    def test_mistakes_leave_no_reader(self):
        for words, status, cause in (("nowhere orders", 1, "nowhere: no such folder; mount its disk, or create it"),
                                     ("s3:bucket/clog orders", 1, "for a bucket, write rclone:REMOTE:PATH"),
                                     ("s3://bucket orders", 1, "for a bucket, write rclone:REMOTE:PATH"),
                                     ("mnt/orders orders", 1, "cannot save to a FUSE mount"),
                                     ("said orders", 1, "Not a directory"),
                                     ("rclone:old orders", 2, "invalid place 'rclone:old'"),
                                     ("rclone:./a:b orders", 2, "invalid place"),
                                     ("rclone:--config=x: orders", 2, "invalid place"),
                                     ("x" * 2047 + " orders", 2, "expected a name of 1 to 2046 bytes"),
                                     ("old", 2, "expected 'save PLACE LOG...'"),
                                     ("old ../orders", 2, "expected names without paths"),
                                     ("old ..", 1, "nothing was saved"),
                                     ("old orders --all", 2, "name them as '*'")):
            self.say("history save " + words, status=status)
            self.assertIn(cause, self.complaint, words)
        self.assertEqual((os.listdir(self.member.path("orders/readers")), os.listdir(self.old)), ([], []))

    def test_the_reader_admits_no_job_that_is_due_beyond_the_retention(self):
        self.say("retain orders --age 1h")
        self.save()
        self.say("append --log orders --due 2h", feed=b"x", status=1)
        self.assertIn("before it is due", self.complaint)
        self.shell("mkdir mnt/orders/readers/r; echo 1 > mnt/orders/readers/r/keep")
        self.shell("echo in_flight=2 > mnt/orders/readers/clog.history/delivery")
        self.assertEqual(self.say("append --log orders --due 2h", feed=b"x"), b"0\n")

    def test_a_compacted_log_keeps_every_change_and_says_so(self):
        self.say("log create cfg --compact")
        self.save("cfg", warns="warning: 'cfg' is compacted: .* erasing a value does not reach it")
        for value in "secret", "b", "c":
            self.say(f"--log cfg key put k {value}")
        self.say("log compact cfg", status=1)
        self.assertIn("'clog.history' is at offset 0; copy them to the history with", self.complaint)
        self.save("cfg --now")
        self.say("log compact cfg", warns="warning: .* its history keeps the old values")
        self.assertEqual(self.say("read cfg 0.. --history old --offsets"), b"0\tsecret\n1\tb\n2\tc\n")

    def test_keep_comes_back_and_a_pause_is_an_error(self):
        self.save()
        self.say("reader keep orders/clog.history no")
        self.say("reader pause orders/clog.history")
        self.save(status=1, warns="cannot save 'orders': its reader is paused; run 'clog reader resume .*")
        self.assertEqual(read(self.member.path("orders/readers/clog.history/keep")), b"1\n")

    def test_a_pattern_saves_what_may_be_read_and_says_that_more_is_withheld(self):
        self.save()
        self.shell(f"clog() {{ {Files.program()} \"$@\"; }}; clog cert init ca --cluster clog; "
                   "clog cert member ca one --host 127.0.0.1 --out one; clog cert client ca saver --out saver; "
                   "printf 'p, saver, orders, %s\\n' admin consume > policy; cp policy mnt/acl", quiet=False)
        self.assertEqual(self.member.stop(), 0)
        self.member.options += ("--tls", self.member.folder + "/one")
        self.member.start()
        self.target += ("--tls", "saver")
        self.assertRegex(self.save("*", warns="a pattern matches only .* others are withheld"),
                         r"\Aorders: 0 records .*\n\Z")
        self.save("log", status=1, warns="cannot save 'log': .*")

    def test_a_terminal_shows_the_progress(self):
        self.put(0, 20)
        command = " ".join((Files.program(), *self.target, "history save old orders"))
        output = self.run_program(["script", "-qec", command, "/dev/null"], env=self.environment() | {"TERM": "xterm"})
        self.assertIn(b"\rorders: 50%, 10 records, 0 MB", output)


class Proof(HistoryTest):
    def setUp(self):
        super().setUp()
        self.put(0, 45)
        self.save()

    def rewind(self, offset):
        """As if a run had been killed before it acknowledged its files."""
        self.say(f"reader move orders/clog.history {offset}")

    def check(self, more="", **options):
        """The lines without the life, and with a file's offsets as its name."""
        output = self.say("history check old " + more, **options).decode()
        return [re.sub(r"^\S+ | in \d+\..*| of .*", "", line) for line in output.splitlines()]

    def test_a_check_connects_to_no_server(self):
        with socket.create_server(("127.0.0.1", 0)) as server:
            target = "--server", "plaintext://127.0.0.1:%d" % server.getsockname()[1]
            for more in "", "orders --all":
                self.assertEqual(self.check(more, target=target), ["records 0..39 in 4 files"])
            server.setblocking(False)
            self.assertRaises(BlockingIOError, server.accept)

    def test_retention_frees_only_what_is_saved(self):
        self.put(45, 70)
        self.say("retain orders --bytes 100")
        until(lambda: read(self.member.path("orders/first")) == b"40\n")
        self.save()
        until(lambda: read(self.member.path("orders/first")) == b"69\n")
        self.assertEqual(self.plain(), lines(0, 70))

    def test_bad_and_missing_files_are_written_again_and_good_ones_stay(self):
        self.save("orders --now")
        self.put(45, 60)
        before = self.files()
        self.flip(before[0])
        os.remove(before[1])
        os.truncate(before[2], 0)
        leftover = f"{os.path.dirname(before[1])}/.unfinished-{10:020}.abcdef"
        shutil.copy(before[3], leftover)
        inodes = [os.stat(path).st_ino for path in before[3:]]
        self.assertEqual(self.check(status=1), ["missing 10..19", "damaged 20..29", "records 0..44 in 4 files"])
        self.assertEqual(self.check("--all", status=1),
                         ["damaged 0..9", "missing 10..19", "damaged 20..29", "records 0..44 in 4 files"])
        self.assertIn("run 'clog reader move LOG/clog.history first'", self.complaint)
        self.rewind("first")
        self.assertIn("60 records saved", self.save())
        self.assertEqual(self.ranges(), [(0, 9), (10, 19), (20, 29), (30, 39), (40, 44), (45, 49), (50, 59)])
        self.assertEqual((self.plain(), os.path.exists(leftover)), (lines(0, 60), False))
        self.assertEqual([os.stat(path).st_ino for path in before[3:]], inodes)
        self.assertEqual(self.check("orders --all"), ["records 0..59 in 7 files"])

    def test_a_trim_by_hand_is_a_gap_that_is_reported_once(self):
        self.put(45, 58)
        self.say("trim orders 52", warns=".*clog.history.*")
        self.save(status=1, warns="the history of 'orders' lacks records 40 to 51, which the cluster has already "
                                  "trimmed" + INCOMPLETE)
        self.put(58, 60)
        self.save()
        self.assertEqual(self.check(status=1), ["missing 40..51", "records 0..59 in 6 files"])

    def test_files_whose_records_are_trimmed_count_if_they_are_intact(self):
        self.flip(self.files()[3])
        self.rewind(0)
        self.say("trim orders 35", warns=".*")
        self.save(status=1, warns=".*zst is damaged\n.* 'orders' lacks records 30 to 34, .*" + INCOMPLETE)
        self.assertEqual(self.ranges(), [(0, 9), (10, 19), (20, 29), (30, 39), (35, 39), (40, 44)])
        self.say("trim orders 45")
        self.assertEqual(self.say("read orders 35.. --history old"), lines(35, 45))

    def test_the_place_and_not_the_reader_says_where_to_go_on(self):
        self.say("trim orders 5")
        self.shell("mv old older; mkdir old")
        self.save(warns=LACKS)
        self.assertEqual(self.plain(), lines(5, 45))
        self.put(45, 70)
        self.say("reader move orders/clog.history end")
        self.flip(self.files()[-1])
        self.save("orders --now", warns=LACKS)
        self.assertEqual(self.plain(), lines(5, 70))

    def test_a_run_without_a_due_file_saves_what_the_end_of_the_place_has_lost(self):
        for lose in os.remove, lambda path: os.truncate(path, 0), lambda _: shutil.rmtree(self.old + "/orders"):
            lose(self.files()[-1])
            self.assertIn("the history ends below offset 45\n", self.save(warns=LACKS))
            self.assertEqual(self.plain(), lines(0, 45))
            self.assertEqual(self.save(), "orders: 0 records saved; the history ends below offset 45\n")

    def test_a_run_without_a_due_file_fails_if_the_lost_end_is_trimmed(self):
        self.save("orders --now")
        self.say("trim orders 45")
        os.remove(self.files()[-1])
        self.save(status=1, warns=LACKS + "\nclog: the history of 'orders' lacks records 40 to 44, .*" + INCOMPLETE)

    def test_after_a_trim_of_all_records_a_run_names_the_true_end(self):
        self.say("trim orders 45", warns=".*clog.history.*")
        self.save(status=1, warns="the history of 'orders' lacks records 40 to 44, .*" + INCOMPLETE)
        self.assertEqual(self.save(), "orders: 0 records saved; the history ends below offset 40\n")

    def test_nothing_is_overwritten_that_may_be_right(self):
        life = tuple(map(int, self.files()[0].split("/")[-3].split("-")))
        first_ns, now_ns = decode(read(self.files()[0]))[3][0][0], time.time_ns()
        self.put(45, 50)
        for count, version, cause in ((10, 1, "has other records than the cluster; .* move this life's folder .*"),
                                      (11, 1, "has records past the log's end; .* move this life's folder .*"),
                                      (10, 2, "was written by a newer version of clog")):
            path = self.write("orders", 40, [(now_ns, b"x\n")] * count, life, (0, first_ns), version=version)
            before = read(path)
            self.save(status=1, warns=f"cannot save 'orders': old/orders/.*zst {cause}")
            self.assertEqual((read(path), self.reader()), (before, 40))
            os.remove(path)

    def test_a_full_or_failing_disk_releases_nothing(self):
        self.put(45, 100)
        for call, error, cause in (("write", "ENOSPC", "No space left"), ("fsync", "EIO", "Input/output error")):
            only = ["-e", f"trace={call}", "-e", f"inject={call}:error={error}"]
            self.shell("mount --bind old old; mount -t tmpfs -o size=4k tmpfs old/orders/*/*/; "
                       "head -c 4096 /dev/zero > $(echo old/orders/*/*/)full" if call == "write" else "true")
            tracing = [] if call == "write" else ["strace", "-f", "-o", "/dev/null", *only]
            self.run_program([*tracing, Files.program(), *self.target, "history", "save", "old", "orders"], status=1,
                             env=self.environment() | {"ASAN_OPTIONS": "detect_leaks=0"})
            self.assertRegex(self.complaint, f"cannot write old/orders/.*: {cause}")
            self.assertEqual(self.shell("find old -name '.unfinished*'"), b"")
            self.shell("umount -R old" if call == "write" else "true")
            self.assertEqual((self.reader(), len(self.files())), (40, 4))

    def test_a_file_and_its_folders_are_synced_before_they_count(self):
        self.put(45, 50)
        self.run_program(["strace", "-f", "-y", "-o", "trace", "-e", "trace=fsync,rename,fadvise64", Files.program(),
                          *self.target, "history", "save", "old", "orders"],
                         env=self.environment() | {"ASAN_OPTIONS": "detect_leaks=0"})
        calls = re.findall(r"(\w+)\((?:\d+<[^>]*/old([^>]*)>)?", read(self.member.folder + "/trace").decode())
        self.assertEqual([(call, path.count("/")) for call, path in calls],
                         [("fsync", 4), ("rename", 0), ("fsync", 4), *(("fsync", depth) for depth in range(4)),
                          ("fadvise64", 4), ("fadvise64", 4)])

    def test_check_lists_records_that_are_there_twice_and_needs_no_cluster(self):
        self.shell("mv old older; mkdir old")
        self.span = 1500
        self.rewind(0)
        self.save()
        self.shell("cp older/orders/*/*/*10-*.zst old/orders/*/*/; mkdir old/lost+found old/.x; touch old/notes")
        self.assertEqual(self.member.stop(), 0)
        self.assertEqual(self.check("--all"), ["twice 10..14", "twice 15..19", "records 0..44 in 4 files"])
        self.assertEqual(self.say("read 0.. --history " + glob.glob(self.old + "/orders/*")[0]), lines(0, 45))
        self.assertEqual(self.check("orders web", status=1)[-1], "records 0..44 in 4 files")
        self.assertIn("old/ has no history of 'web'", self.complaint)
        self.say("history check data", status=1, warns="data/ has no history")


class FullDisk(HistoryTest):
    span = 1 << 24

    def test_a_save_frees_a_member_that_its_reader_has_filled(self):
        self.assertEqual(self.member.stop(), 0)
        self.shell("mount -t tmpfs -o size=420m tmpfs data")
        self.member.start()
        self.shell("mkdir mnt/orders; echo bytes=1MB > mnt/orders/retention")
        self.save()
        self.shell("yes $(printf %0999d 0) | head -c 500000000 >> mnt/orders/lines", status=1)
        self.assertIn("No space left", self.complaint)
        size = os.path.getsize(self.member.path("orders/stream"))
        self.save("orders --now")
        until(lambda: self.shell("echo more 2> /dev/null >> mnt/orders/append; echo $?") == b"0\n", 60, "it has room")
        self.assertEqual(self.shell("zstd -dc old/orders/*/*/*.zst | wc -c"), b"%d\n" % size)


class Compressed(HistoryTest):
    def test_blocks_of_packs_give_the_same_records(self):
        self.span = 300_000
        self.say("compression zstd")
        self.clog("append", "--lines", "--log", "orders", "--header", "a=b", feed=lines(0, 20_000))
        until(lambda: self.put(0, 20_000, "log") or glob.glob(self.member.data + "/log/*.pack"), 120, "there is a pack")
        expected = self.say("read orders 0.. --json")
        self.save("orders --now")
        self.assertEqual(self.say("read orders 0.. --history old"), lines(0, 20_000), "it fits the cluster's records")
        self.say("trim orders 20000")
        self.assert_same(self.say("read orders 0.. --json --history old"), expected, "the history")


class HiddenTimes(HistoryTest):
    def test_the_history_finds_a_time_that_damage_hides_in_the_cluster(self):
        times = []  # before each ten lines
        for first in range(0, 40, 10):
            times.append(time.time_ns())
            self.put(first, first + 10)
        self.save("orders --now")
        for first in 10, 20:
            self.assertTrue(rot(self.member.data, lines(first, first + 1), TO_HEADER))
        forms = {f"--since {times[2]}": lines(20, 40), f"--until {times[2]}": lines(0, 20)}
        for form, expected in forms.items():
            self.assertEqual(self.say(f"read orders {form} --history old"), expected)
        self.shell("rm -r old/orders")
        for form in forms:
            self.say(f"read orders {form} --history old", status=1, warns="cannot read the log 'orders': .*corrupt.*")


class Damage(WithHistory, GapTest):
    span = 1 << 20

    def test_a_damaged_record_ends_the_file_and_the_history_makes_up_for_it(self):
        pass_midnight()
        self.target = ("--server", f"{self.net}.1:8400")
        self.shell("mkdir old mnt/orders")
        for number in range(6):
            self.clog("--log", "orders", "append", feed=large(number))
        self.flip(b"<3>", 50_000)
        for _ in range(2):
            self.say("history save old orders", status=1, warns="cannot save 'orders': cannot read record 3: .*")
            self.assertEqual(self.reader(), 3)
        self.assertEqual(self.say("read orders 0.. --history old", status=1), b"".join(map(large, range(3))))
        self.assertIn("cannot read record 3 of the log 'orders'", self.complaint)
        self.flip(b"<3>", 50_000)
        self.say("history save old orders --now")
        self.flip(b"<3>", 50_000)
        self.shell("mkdir clog; echo history: ../old > clog/config.yaml")
        self.variables = {"XDG_CONFIG_HOME": self.member.folder}
        self.assertEqual([json.loads(line)["offset"] for line in self.say("read orders 0.. --json").splitlines()],
                         list(range(6)))


if __name__ == "__main__":
    member.main()
