"""clog read --history, and other programs that read the files."""

import calendar
import glob
import os
import random
import re
import shutil
import signal
import subprocess
import time

import search_path  # noqa: F401
import member
from history_case import DAY_NS, SECOND_NS, HistoryTest, lines
from member import read, sanitized
from searching import PIPES, record

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
PAGE = ROOT + "/docs/operate/history.md"
MARCH_NS = calendar.timegm((2026, 3, 1, 0, 0, 0)) * SECOND_NS
ALONE = "only the history is read, so the newest records may be missing: "


class Forms(HistoryTest):
    def test_every_form_prints_what_the_cluster_printed_before_the_trim(self):
        dice, now_ns, times = random.Random(1), time.time_ns(), []
        self.shell("mkdir mnt/orders@1 mnt/web mnt/unsaved")
        for turn in range(12):
            times.append(time.time_ns())
            for log in dice.sample(("orders", "orders@1", "web", "unsaved"), 4):
                self.clog("append", "--log", log, "--json", feed=b"".join(
                    record(dice.choice((b"", b"\xff\0", b"a\nb", b"%d" % turn * 100 + b"\n")),
                           dice.choice((0, now_ns + dice.randrange(SECOND_NS))), host=dice.choice((b"a", b"b")))
                    for _ in range(dice.randrange(1, 9))))
            self.clog("append", "--lines", "--log", "orders", "--key", "k", feed=lines(0, 3))
            if turn == 8:
                self.save("orders web --now")
        between = f"--since {times[3]} --until {times[6]}"
        commands = [f"read {what} {form}" for what in ("orders 0..", "--merge * 0..")
                    for form in ("", "--json", "--json --text", "--offsets", "--label", "--where clog.host=a", "-n 7")]
        commands += ["read orders 5", "read orders 7..31", f"read orders {between}", "read web -n 9",
                     f"read orders@1 --until {times[2]}", f"read --merge orders,web {between} --json",
                     f"read web --since {times[8]}", f"read orders 3.. --until {times[4]}",
                     f"read --merge orders,web --since {now_ns} --written --label",
                     "read orders 4..40 --written --offsets", f"read --merge * --since {times[10]}"]
        expected = [(self.clog(*command.split(), quiet=False), self.complaint) for command in commands]
        for log in "orders", "orders@1", "web":
            self.clog("trim", log, str(self.reader(log) - (log == "web")), quiet=False)
        for command, (output, complaint) in zip(commands, expected):
            self.assertNotEqual(output, b"", command)
            self.assert_same(self.clog(*command.split(), "--history", "old", quiet=False), output, command)
            self.assertEqual(self.complaint, complaint, command)

    def test_kafkas_records_keep_the_newline_that_only_the_stream_has(self):
        self.assertEqual(self.member.stop(), 0)
        self.member.options += ("--kafka", "127.0.0.1:9092")
        self.member.start()
        self.shell("printf 'k:v\\nl:\\n' | kcat -b 127.0.0.1:9092 -P -t orders -K : -Z")
        expected = read(self.member.path("orders/stream")), self.say("read orders 0.. --json")
        self.save("orders --now")
        self.assertEqual(self.say("read orders 0.. --history old"), b"v\n", "it fits the cluster's records")
        self.say("trim orders 2")
        self.assertEqual((self.plain(), self.say("read orders 0.. --json --history old")), expected)
        self.assertEqual(self.say("read orders 0.. --history old"), b"v\n")

    def test_options_that_do_not_fit_are_refused(self):
        life = os.path.dirname(os.path.dirname(self.write("orders", 0, [(MARCH_NS, b"x")])))
        for words, status, cause in (("orders --history old --kept", 2, "cannot be used with --kept or --reader"),
                                     ("--history old --reader orders/r", 2, "cannot be used with --kept or --reader"),
                                     ("orders 0.. --life 7-1", 2, "--life needs --history"),
                                     ("orders 0.. --history old --life 7-1 -f", 2, "--follow needs the log's present"),
                                     (f"--merge orders 0.. --history {life}", 2, "need the whole place"),
                                     (f"web 0.. --history {life}", 2, "is a life of 'orders', not of 'web'"),
                                     ("orders 0.. --history old --life 8", 1, "choose one with --life: 7-1"),
                                     ("--log .. 0.. --history old --life 7", 1, "invalid log name '..'"),
                                     ("orders 0.. --history nowhere", 1, "nowhere: no such folder"),
                                     ("typo 0.. --history old", 1, "old/ has no history of 'typo'"),
                                     ("--merge orders,typo 0.. --history old", 1, "no such log 'typo'")):
            self.assertEqual(self.say("read " + words, status=status), b"")
            self.assertIn(cause, self.complaint, words)


class Seam(HistoryTest):
    def setUp(self):
        super().setUp()
        self.put(0, 55)
        self.save()
        self.say("trim orders 45")

    def test_a_range_past_the_end_fails_as_it_does_without_history(self):
        self.assertEqual(self.say("read orders 40..60 --history old", status=1,
                                  warns="record 55 does not exist yet: the next offset is 55.*"), lines(40, 55))

    def test_a_missing_empty_or_damaged_file_ends_the_read_and_none_of_it_is_printed(self):
        path = self.files()[2]
        whole, other = read(path), read(self.files()[3])
        for data, cause in ((None, "they are missing in old/orders/.*, whose next file begins at 20.*Z"),
                            (b"", ".*zst is empty or missing"), (whole[:-1], ".*zst is damaged"),
                            (whole + b"\n", ".*zst is damaged"), (other, ".*zst has other records than its name says"),
                            (whole[:20] + bytes([whole[20] ^ 4]) + whole[21:], ".*zst is damaged")):
            os.remove(path)
            if data is not None:
                with open(path, "wb") as file:
                    file.write(data)
            for words in "orders 0..", "orders 0.. -f", "--merge * 0..":
                self.assertEqual(self.say(f"read {words} --history old", status=1,
                                          warns=f"cannot read records 20 to 29 of the log 'orders': {cause}"),
                                 lines(0, 20))
            self.assertEqual(self.say("read orders 30.. --history old"), lines(30, 55))
            open(path, "ab").close()
        os.truncate(path, 35 << 20)
        self.say("read orders 20.. --history old", status=1, warns="cannot read records 20 to 29 .* is too large")

    def test_the_cluster_makes_up_for_a_file_only_as_far_as_it_has_its_records(self):
        self.flip(self.files()[4])
        self.assertEqual(self.say("read orders 46.. --history old", warns=".*damaged; reading from the cluster .*"),
                         lines(46, 55))
        self.say("read orders 39.. --history old", status=1, warns="cannot read records 40 to 44 .* is damaged")
        os.remove(self.files()[4])
        self.say("read orders 39.. --history old", status=1, warns="cannot read records 40 to 44 .* are missing .*")
        self.assertEqual(self.say("read orders 45.. --history old"), lines(45, 55))

    def test_an_offset_below_the_history_is_an_error_and_a_time_a_warning(self):
        os.remove(self.files()[0])
        self.assertEqual(self.say("read orders 0.. --history old", status=1, warns=".* records 0 to 9 .*"), b"")
        cut = "the range may be incomplete: old/ has no records of 'orders' before offset 10"
        self.assertEqual(self.say("read orders --since 1h --history old", warns=cut), lines(10, 55))
        self.assertEqual(self.say("read orders --until 1h --history old", warns=cut), b"")
        self.assertEqual(self.say("read --merge * 0.. --history old"), lines(10, 55))
        self.shell("rm -r old/orders")
        self.assertEqual(self.say("read orders --since 1h --history old", warns=cut.replace("10", "45")), lines(45, 55))

    def test_a_follow_that_retention_overtakes_returns_to_the_history(self):
        for words in "orders 0..", "--merge ord* 0..":
            end = int(read(self.member.path("orders/next")))
            follow = self.begin("read", *words.split(), "-f", "--history", "old", **PIPES)
            self.assertEqual(follow.stdout.read(100 * end), lines(0, end))
            for turn in range(3):
                follow.send_signal(signal.SIGSTOP)
                self.put(end, end + 32)
                self.save()
                self.say(f"trim orders {self.reader()}")
                follow.send_signal(signal.SIGCONT)
                self.assertEqual(follow.stdout.read(3200), lines(end, end + 32))
                end += 32
            follow.kill()
            self.assertEqual(follow.communicate(), (b"", b""))

    def test_a_follow_ends_at_records_that_nobody_has(self):
        follow = self.begin("read", "orders", "0..", "-f", "--history", "old", **PIPES)
        self.assertEqual(follow.stdout.read(5500), lines(0, 55))
        follow.send_signal(signal.SIGSTOP)
        self.put(55, 70)
        self.say("trim orders 60", warns=".*")
        follow.send_signal(signal.SIGCONT)
        output, complaint = follow.communicate(timeout=60)
        self.assertEqual((output, follow.returncode), (b"", 1))
        self.assertIn(b"cannot read records 55 to 59 of the log 'orders': they are missing", complaint)

    def test_the_place_in_the_users_file_serves_what_the_cluster_lacks(self):
        self.shell("mkdir clog mnt/orders/readers/r; echo history: ../old > clog/config.yaml")
        self.variables = {"XDG_CONFIG_HOME": self.member.folder}
        self.assertEqual(self.say("read orders 0.."), lines(0, 55))
        self.assertEqual(self.say("read orders --since 1h"), lines(0, 55))
        self.assertIn(b"records 0..49", self.say("history check"))
        self.say("read orders 0.. --history none", status=1, warns="record 0 was trimmed.*")
        self.flip(self.files()[4])
        for words in "orders 45..", "orders --kept", "--reader orders/r":
            self.assertEqual(self.say("read " + words), lines(45, 55))
        self.say("read typo 0..", status=1, warns="no such log 'typo'.*")
        self.shell("mv old gone")
        self.assertEqual(self.say("read orders 45.."), lines(45, 55))
        self.say("read orders 0..", status=1, warns="cannot read record 0 .*old/: no such folder.*")

    def test_it_works_when_the_cluster_or_the_log_is_gone(self):
        self.shell("mkdir mnt/web; echo w >> mnt/web/lines")
        self.save("web --now")
        self.say("log remove web --force")
        self.assertEqual(self.say("read web 0.. --history old", warns=ALONE + "no such log 'web'"), b"w\n")
        self.assertEqual(self.say("read --merge orders,web 0.. --history old", warns=".* shows no log 'web', .*"),
                         lines(0, 55) + b"w\n")
        self.assertEqual(self.member.stop(), 0)
        runs = {words: self.begin("read", *words.split(), "--history", "old", **PIPES)
                for words in ("orders 7..", "--merge * --since 1h", "orders 0.. -f", "orders 45..52")}
        results = {words: (*run.communicate(timeout=120), run.returncode) for words, run in runs.items()}
        self.assertEqual([(output, status) for output, _, status in results.values()],
                         [(lines(7, 50), 0), (lines(0, 50) + b"w\n", 0), (lines(0, 50), 1), (lines(45, 50), 1)])
        for _, complaint, _ in results.values():
            self.assertIn(ALONE.encode(), complaint)
        self.assertIn(b"record 50 is past the end of the history", results["orders 45..52"][1])

    def test_a_restore_begins_a_new_life_and_no_read_joins_the_two(self):
        self.say("backup copy")
        self.put(55, 60)
        self.save()
        old, = os.listdir(self.old + "/orders")
        self.assertEqual(self.member.stop(), 0)
        shutil.rmtree(self.member.data)
        self.clog("restore", "copy", "data", "--name", "one", target=(), quiet=False)
        self.member.start()
        self.put(100, 110)
        self.save(warns="warning: .* this is normal after a restore .*")
        others = f"; --life reads another life of this log: {old}"
        self.say("read orders 0.. --history old", status=1, warns="cannot read records 0 to 44 .*" + others)
        self.say("trim orders 65")
        self.assertEqual(self.say("read orders --since 1h --history old", warns=".* may be incomplete.*" + others),
                         lines(45, 55) + lines(100, 110))
        for words in (f"orders 0.. --history old --life {old}", f"0.. --history old/orders/{old}",
                      f"--merge * 0.. --history old --life {old.split('-')[0]}"):
            self.assertEqual(self.say("read " + words), lines(0, 60))
        self.say("log remove orders")
        self.say("read orders 0.. --history old", status=1, warns=f"{ALONE}.*\nclog: cannot tell which life .*{old}.*")
        self.say("log create orders")
        for words in "--since 1h", "0..":
            self.say(f"read orders {words} --history old", warns="the range may begin before this life of 'orders'; .*")


class Years(HistoryTest):
    """Histories that the test writes itself, of a cluster that is gone."""

    def read(self, words, **options):
        return self.say(f"read {words} --history old --life 7", **options)

    def test_any_range_of_time_gives_its_records(self):
        dice, records, time_ns = random.Random(2), [], MARCH_NS
        for offset in range(400):
            time_ns += dice.choice((0, 1, SECOND_NS // 3, SECOND_NS, DAY_NS // 5, 3 * DAY_NS))
            records.append((time_ns, b"%d\n" % offset))
        first, folder = 0, None
        for end in range(1, 401):
            if end == 400 or dice.random() < 0.3 or records[end][0] // DAY_NS != records[first][0] // DAY_NS:
                folder = folder if folder and dice.random() < 0.9 else (first, records[first][0])
                self.write("orders", first, records[first:end], folder=folder)
                first = end
        for _ in range(60):
            since, until_ = sorted(dice.choice(records)[0] + dice.choice((-1, 0, 1, SECOND_NS)) for _ in range(2))
            self.assertEqual(self.read(f"orders --since {since} --until {until_}"),
                             b"".join(value for time_ns, value in records if since <= time_ns <= until_), since)

    def test_a_gap_matters_only_to_a_range_that_it_may_touch(self):
        for day in 0, 1, 3:
            self.write("orders", 2 * day, [(MARCH_NS + day * DAY_NS + hour * 3600 * SECOND_NS, b"%d\n" % day)
                                           for hour in (6, 18)])
        self.assertEqual(self.read("orders --until 2026-03-02T12:00Z"), b"0\n0\n1\n")
        self.assertEqual(self.read("orders --since 2026-03-04T12:00Z"), b"3\n")
        for words, output in ("--since 2026-03-03", b""), ("--since 2026-03-02 --until 2026-03-04", b"1\n1\n"):
            self.assertEqual(self.read("orders " + words, status=1, warns="cannot read records 4 to 5 .* whose next "
                                                                          "file begins at 2026-03-04T060000Z"), output)

    def test_a_file_of_version_1_opens_whole(self):
        folder = f"{self.old}/log/118215931711593-0/{0:020}.2027-01-08T140224Z"
        os.makedirs(folder)
        shutil.copy(ROOT + "/tests/fuzz/corpus/fuzz_cmd_history/version-1",
                    f"{folder}/{0:020}-{3:020}.2027-01-08T140224Z.zst")
        self.assertEqual(self.say(f"read 0.. --json --text --history {folder}/..").decode().splitlines(), [
            r'{"offset":0,"text":"one\n","time":"2027-01-08T14:02:24.454120401Z"}',
            r'{"offset":1,"text":"two\n","time":"2027-01-08T14:02:24.454120401Z"}',
            r'{"offset":2,"text":"a\nb","time":"2027-01-08T14:02:24.569838241Z","key_text":"k",'
            r'"headers":[{"name":"h","text":"v"}],"producer_time":"2026-03-01T12:00:00.000000000Z"}',
            r'{"offset":3,"value":null,"time":"2027-01-08T14:02:24.588295965Z","key_text":"k"}'])

    def test_a_file_of_a_newer_version_is_named_so(self):
        self.write("orders", 0, [(MARCH_NS, b"x")], version=2)
        self.read("orders 0..", status=1, warns="cannot read record 0 .* was written by a newer version of clog")

    def test_a_merge_of_many_logs_with_large_records_stays_within_the_memory(self):
        records = {log: [(MARCH_NS + 200 * turn + log, b"%d %d " % (turn, log) + b"." * size + b"\n")
                         for turn, size in enumerate((*[2000] * 150, 1_000_000, 10, 900_000))] for log in range(200)}
        for log, own in records.items():
            self.write(f"web{log}", 0, own, (7, log))
        clog = os.path.join(os.path.dirname(os.environ["CLOGD"]), "clog")
        command = f"/usr/bin/time -f %M -o peak {clog} read --merge 'web*' 0.. --history old --life 7"
        expected = b"".join(b"%s %d\n" % (value[:value.index(b" .")], len(value) - 1)
                            for _, value in sorted(row for own in records.values() for row in own))
        self.assert_same(self.shell(f"set -o pipefail; ulimit -Sn 100; {command} | "
                                    "perl -nle '/^\\d+ \\d+/; print qq($& ), length'"), expected, "the merge")
        self.assertLess(0 if sanitized() else int(read(self.member.folder + "/peak")), 128 << 10)
        self.shell(f"TMPDIR=nowhere {command}", status=1)
        self.assertIn("nowhere: cannot keep the history of many logs in temporary files", self.complaint)


class OtherPrograms(HistoryTest):
    def test_the_manuals_commands_find_a_line(self):
        self.span = 100_000
        self.put(0, 10_000, size=20)
        self.save()
        recipe = re.search(r"history_reading.py -->\n\n((?:    .*\n)+)", read(PAGE).decode())[1]
        month = time.strftime("%Y-%m", time.gmtime())
        commands = recipe.replace("/mnt/old", "old").replace("2026-03", month).splitlines()
        self.assertEqual([command.split()[0] for command in commands], ["zstdgrep", "rg"])
        for command in commands:
            self.assertEqual(self.shell(command + " | cat").split(b":")[-1:], [lines(4242, 4243, 20)], command)
        self.assertEqual(subprocess.run(["zstd", "-tq", *glob.glob(self.old + "/*/*/*/*")], check=False).returncode, 0)


if __name__ == "__main__":
    member.main()
