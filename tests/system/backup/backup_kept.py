"""Backups of compacted logs, and what clog verify and clog recover say about their kept records."""

import json
import os
import random
import re
import shutil
import subprocess
import threading

import search_path  # noqa: F401
import cluster
from compacted import CompactedTest, rot
from effort import thorough_only
from member import main, read
from wait import until

long_test = thorough_only("it is a rarer case")


def large(mark):
    """A value that shares no block of the disk with the next but one."""
    return b"." * 50_000 + b"<%s>" % mark + b"." * 50_000


class KeptTest(CompactedTest):
    count = 1

    def setUp(self):
        super().setUp()
        self.folder = self.member.folder + "/backup"
        self.clog("log", "create", "cfg", "--compact")

    def backup(self, *more, status=0):
        return self.clog("backup", self.folder, *more, status=status)

    def replace(self, source, *more, feed=b""):
        self.assertEqual(self.member.stop(), 0)
        shutil.rmtree(self.member.data)
        self.clog("restore", source, self.member.data, "--name", "n1", *more, feed=feed)
        self.member.start()

    def names(self):
        return sorted(json.loads(line)["name"] for line in self.clog("log", "list", "--json").splitlines())

    def stalled_stream(self):
        """Begins a stream, which stands still until the returned function reads it to its end."""
        child = self.spawn([cluster.clog(), "--server", f"{self.net}.1:8400", "backup", "-"], stdout=subprocess.PIPE,
                           stderr=subprocess.PIPE, bufsize=0)
        head = b""
        while len(head) < 100_000:
            head += child.stdout.read(4096) or self.fail(child.stderr.read())

        def finish():
            rest, said = child.communicate(timeout=300)
            self.assertEqual(child.returncode, 0, said)
            return head + rest
        return finish


class Passes(KeptTest):
    def test_a_folder_follows_passes_and_restores_the_same_keys(self):
        self.put((b"a", b"1"), (b"gone", b"2"), (b"a", b"3"), (b"empty", b""), (b"b", b"4"))
        self.cfg("append", "--lines", "--key", "line", "--header", "h=v", feed=b"5\n")
        self.records.append((b"line", b"5\n"))
        self.assertRegex(self.backup(), b"^6 records copied; the backup has 6 records in 2 logs")
        for value in b"6", b"7":
            self.put((b"gone", None), (b"b", value), (b"last", value))
            self.compact()
        self.cfg("reader", "create", "slow")
        self.cfg("reader", "move", "slow", "2")
        self.assertRegex(self.backup(), b"^6 records copied; the backup has 6 records in 2 logs")
        self.put((b"a", b"8"))
        self.assertRegex(self.backup(), b"^1 records copied")
        self.assertIn(b"7 records in 2 logs, all whole", self.clog("verify", self.folder))
        self.assertEqual(self.complaint, "")
        self.assertRegex(self.clog("verify", self.folder, self.member.data), rb"^.*: [12] records compared, the same$")
        with open(self.member.folder + "/digest", "wb") as digest:
            digest.write(self.clog("verify", "--digest", self.member.data))
        self.assertRegex(self.clog("verify", self.member.data, digest.name), b"compared, the same\n$")
        before = self.cfg("read", "--kept", "--json"), self.listed()
        self.replace(self.folder)
        self.assertEqual((self.cfg("read", "--kept", "--json"), self.listed()), before)
        self.assertEqual(self.names(), ["cfg", "log"])
        self.assertEqual(json.loads(self.cfg("reader", "list", "--json"))["offset"], 2)
        self.assert_keys()
        self.assertRegex(self.backup(), b"^0 records copied")
        self.cfg("reader", "remove", "slow")
        self.put((b"empty", None), (b"c", b"9"))
        self.compact()
        self.assert_keys()
        self.assertEqual(self.member.stop(), 0)
        self.assertEqual(json.loads(self.clog("recover", self.member.data, "--json"))["logs"], 2)

    def test_a_stream_that_a_pass_overtakes_ends_at_a_later_moment(self):
        keys = [b"%d" % i for i in range(30)]
        self.put(*((key, large(key)) for key in keys))
        self.compact()
        finish = self.stalled_stream()
        # The first key is in the stream by now. The pass drops the old values of the others before they are.
        self.put((keys[0], None), *((key, b"new") for key in keys[20:]), (b"last", b"x"))
        self.compact()
        self.replace("-", "--log", "cfg", feed=finish())
        self.assert_keys()

    @long_test
    def test_a_stream_of_the_only_log_survives_its_first_pass(self):
        self.clog("log", "remove", "cfg")
        self.clog("append", "--lines", feed=(large(b"") + b"\n") * 30)
        finish = self.stalled_stream()
        self.clog("retain", "--compact", "yes")
        for value in "1", "2":
            self.clog("key", "put", "a", value)
        self.clog("log", "compact", "log")
        before = self.clog("read", "--kept", "--json")
        self.replace("-", feed=finish())
        self.assertTrue(self.clog("read", "--kept", "--json") == before)
        self.assertEqual(self.clog("key", "get", "a"), b"2")

    @long_test
    def test_backups_beside_a_writer_and_passes_have_one_moment(self):
        seed = int(os.environ.get("CLOG_SEED", random.randrange(1 << 32)))
        print(f"CLOG_SEED={seed}")
        chance, over, failures = random.Random(seed), threading.Event(), []

        def write():
            try:
                while not over.is_set():
                    self.put(*((b"%d" % chance.randrange(2000), chance.choice([None] + 4 * [chance.randbytes(4000)]))
                               for _ in range(200)))
                    self.clog("append", feed=b"x")
                    self.compact()
            except AssertionError as failure:
                failures.append(failure)

        writer = threading.Thread(target=write)
        writer.start()
        copies = []
        try:
            for count in range(1000, 9000, 1000):
                until(lambda least=count: len(self.records) >= least or failures, 120, "the writer goes on")
                self.backup()
                copies.append((shutil.copytree(self.folder, f"{self.folder}-{len(copies)}"), b""))
                copies.append(("-", self.clog("backup", "-")))
        finally:
            over.set()
            writer.join()
        self.assertEqual(failures, [])
        for source, feed in copies:
            self.replace(source, feed=feed)
            end = self.listed()["next"]
            self.assert_keys(end=end)
            self.assertIn(self.listed("log")["next"], ((end - 1) // 200, end // 200))


class Flags(KeptTest):
    @long_test
    def test_kept_records_outlast_the_flag_a_trim_and_the_log(self):
        self.put((b"a", b"1"), (b"b", b"2"), (b"a", b"3"), (b"c", b"4"))
        self.compact()
        self.cfg("retain", "--compact", "no")
        self.backup()
        before = self.cfg("read", "--kept", "--json"), self.listed()
        self.replace(self.folder)
        self.assertEqual((self.cfg("read", "--kept", "--json"), self.listed()), before)
        self.cfg("append", "--lines", feed=b"5\n6\n")
        self.cfg("trim", "5")
        self.backup(status=1)
        self.assertIn("records 4 to 4 of the log 'cfg' were trimmed", self.complaint)
        self.clog("log", "remove", "cfg", "--force")
        self.clog("log", "create", "cfg", "--compact")
        self.backup(status=1)
        self.replace(self.folder)
        olds = [self.clog("--log", name, "read", "--kept", "--json") for name in self.names() if ".old-" in name]
        self.assertEqual(len(olds), 2)
        self.assertIn(before[0], olds)

    @long_test
    def test_a_removed_log_keeps_its_keys_under_another_name(self):
        self.put((b"a", b"1"), (b"b", b"2"), (b"a", b"3"), (b"c", b"4"))
        self.compact()
        self.backup()
        self.clog("log", "remove", "cfg", "--force")
        self.clog("log", "create", "cfg")
        self.backup(status=1)
        self.replace(self.folder)
        self.assert_keys(name=self.names()[1])
        self.assertNotIn("compact", self.listed())

    @long_test
    def test_trimmed_keys_do_not_come_back(self):
        self.cfg("retain", "--compact", "no")
        self.put((b"early", b"1"), (b"a", b"2"), (b"b", b"3"), (b"c", b"4"), (b"d", b"5"))
        self.backup()
        self.cfg("trim", "1")
        for flag in "--compact", "--expire-keys":
            self.cfg("retain", flag, "yes")
        self.compact()
        self.backup()
        self.cfg("trim", "2")
        self.backup()
        self.replace(self.folder)
        self.assert_keys(start=2)
        self.assertTrue(self.listed()["expire_keys"])
        self.assertEqual(self.clog("--log", self.names()[1], "read", "0..3"), b"1234")

    @long_test
    def test_a_companion_makes_way_for_a_new_log(self):
        self.put((b"a", b"1"), (b"b", b"2"))
        self.compact()
        self.backup()
        for number in range(8200):
            os.mkdir(self.member.path(f"{number}"))
        self.assertRegex(self.backup(), b"^0 records copied; the backup has 2 records in 8202 logs")
        self.replace(self.folder)
        self.assert_keys()


class Damage(KeptTest):
    def fill(self):
        self.put(*((b"%d" % i, large(b"%d" % i)) for i in range(8)))

    def assert_lacks_only(self, *offsets):
        for offset in offsets:
            self.records[offset] = (None, None)
        self.assert_keys()

    @long_test
    def test_a_first_backup_skips_only_the_damaged_records(self):
        self.put(*[(b"2", b"old")] * 100)
        self.records[:] = [(None, None)] * 100
        self.fill()
        self.compact()
        self.put((b"8", large(b"8")), (b"9", large(b"9")))
        self.assertEqual((rot(self.member.data, b"<2>"), rot(self.member.data, b"<8>")), (2, 1))
        self.assertRegex(self.clog("verify", self.member.data, status=1),
                         rb"found 1 damaged record between offsets 0 and 6 in the compacted part of the log 'cfg'")
        self.backup(status=1)
        self.assertEqual(re.findall(r"offsets (\d+) and (\d+)", self.complaint), [("102", "102"), ("108", "108")])
        self.replace(self.folder)
        self.assert_lacks_only(102, 108)

    @long_test
    def test_damage_does_not_cost_a_value_that_the_folder_has(self):
        self.fill()
        self.backup()
        self.compact()
        self.put((b"a", b"1"))
        self.assertEqual(rot(self.member.data, b"<2>"), 2)
        self.backup(status=1)
        self.assertIn("was not updated: a record is damaged on every member", self.complaint)
        self.replace(self.folder)
        self.assert_keys()
        self.assertEqual(read(self.member.path("status/health")), b"ok\n")


if __name__ == "__main__":
    main()
