"""clog backup, restore, verify and recover with many logs."""

import glob
import json
import os
import shutil
import signal
import time

import search_path  # noqa: F401
from backup import BackupTest
from member import main, read
from wait import until

LARGE = (b"x" * 999_999 + b"\n") * 10


def without_ages(listed):
    """The rows of a list of readers, with only the part of their ages that time does not change."""
    return [row | {"age_ms": row["age_ms"] > 0} for row in map(json.loads, listed.splitlines())]


class ManyLogsTest(BackupTest):
    """A member with logs that are trimmed, retained, empty and emptied."""

    count = 1

    def setUp(self):
        super().setUp()
        self.taken = []
        self.folder = self.member.folder + "/backup"
        self.shell("cd mnt && mkdir orders empty emptied && seq 3 > log/lines && seq 5000 > orders/lines && "
                   "echo last order >> orders/append && echo 10 > orders/first && echo age=30d > orders/retention && "
                   "seq 7 > emptied/lines && echo 7 > emptied/first")
        self.clog("--log", "orders", "reader", "create", "billing", "20")

    def shown(self, number=1):
        """All that users see of the logs at a member."""
        listed = self.clog("log", "list", "--json", number=number)
        names = [json.loads(line)["name"] for line in listed.splitlines()]
        return (listed, self.clog("read", "0..", "--json", number=number),
                self.clog("--log", "orders", "read", "10..", "--json", number=number),
                without_ages(self.clog("--log", "orders", "reader", "list", "--json", number=number)),
                [os.stat(self.members[number - 1].path(name, "stream")).st_size for name in names])

    def restore(self, source, feed=b""):
        """The member is replaced by a restored one. Gives its old data folder."""
        old = self.member.folder + "/old"
        self.assertEqual(self.member.stop(), 0)
        os.rename(self.member.data, old)
        self.clog("restore", source, self.member.data, "--name", "n1", feed=feed)
        self.member.start()
        return old

    def queue(self):
        """What users see of the reader billing."""
        return [read(self.member.path("orders/readers/billing", name))
                for name in ("offset", "lag", "skipped", "delivery")]

    def take(self):
        """Takes a record of billing: gives the open file, its bytes and its attempt."""
        file = open(self.member.path("orders/readers/billing/take"), "r+b", buffering=0)
        self.taken.append(file)
        self.addCleanup(file.close)
        return file, file.read(), int(os.getxattr(file.fileno(), "user.clog.attempt"))


class Logs(ManyLogsTest):
    def test_a_folder_is_continued_restored_and_joined(self):
        self.assertEqual(self.clog("backup", self.folder),
                         b"4994 records copied; the backup has 4994 records in 4 logs\n")
        self.shell("cd mnt && mkdir late && echo a > late/lines && echo b > orders/lines")
        self.clog("--log", "orders", "reader", "move", "billing", "30")
        self.clog("--log", "orders", "retain", "--whole-parts", "yes")
        self.assertRegex(self.clog("backup", self.folder), b"^2 records copied")
        self.assertIn(b"4996 records in 5 logs, all whole", self.clog("verify", self.folder))
        before = self.shown()
        old = self.restore(self.folder)
        self.assertEqual(self.shown(), before)
        self.add_member(2).launch()
        until(lambda: os.path.exists(self.members[1].path("late/records/0")), what="the new member has the logs")
        self.assertEqual(self.shown(2), before)
        self.assertEqual(self.clog("--log", "emptied", "append", feed=b"x"), b"7\n")
        self.clog("log", "create", "later")
        self.assertRegex(self.clog("backup", self.folder), b"^1 records copied.* 6 logs")
        self.clog("--log", "orders", "trim", "20", status=1)  # not a whole part
        self.assertEqual(read(self.member.path("orders/first")), b"10\n")
        # One has in its segments what the others have in packs.
        said = self.clog("verify", "--any-cluster", old, self.members[1].data, self.folder)
        self.assertRegex(said, rb"(?s)(499\d records compared, the same.*){2}")
        self.assertIn(b"backup has the log later\n", said)

    def test_a_stream_is_checked_and_restored(self):
        stream, before = self.clog("backup", "-"), self.shown()
        self.assertEqual(self.clog("verify", "-", feed=stream), b"stdin: 4994 records in 4 logs, all whole\n")
        self.clog("verify", "-", feed=stream[:-1], status=1)
        self.clog("restore", "-", self.folder, feed=stream[:-1], status=1)
        self.assertFalse(os.path.exists(self.folder + "/identity"))
        self.restore("-", stream)
        self.assertEqual(self.shown(), before)

    def test_logs_are_cut_at_one_moment(self):
        """A writer takes turns between two logs that are on different pages of a listing."""
        self.shell("cd mnt && mkdir a && seq 300 | xargs -P 10 -n 30 mkdir && mkdir z")
        self.spawn(["sh", "-c", "while echo >> mnt/a/append && echo >> mnt/z/append; do :; done"])
        until(lambda: int(read(self.member.path("z/next"))), what="it writes")
        for _ in range(5):
            self.clog("backup", self.folder)
            digest = self.clog("verify", "--digest", self.folder).decode()
            first, second = (int(digest.split(f"name {name}\n")[1].split()[3]) for name in "az")
            self.assertIn(first - second, (0, 1))

    def test_records_and_logs_go_only_with_trim(self):
        self.clog("--log", "empty", "append", "--lines", feed=LARGE * 2)
        self.clog("backup", self.folder)
        self.shell("echo 20 > mnt/empty/first && rmdir mnt/empty")
        self.assertIn(b"5014 records in 4 logs", self.clog("backup", self.folder))
        for script, sentence in (("echo > mnt/log/lines && echo 4 > mnt/log/first",
                                  "records 3 to 3 of the log 'log' were trimmed"),
                                 ("mkdir mnt/empty", "'empty' was removed and replaced by a new log")):
            self.shell(script)
            self.clog("backup", self.folder, status=1)
            self.assertIn(sentence, self.complaint)
        self.assertIn(b"5014 records in 6 logs, all whole", self.clog("verify", self.folder))
        self.clog("backup", "--trim", self.folder)
        self.assertIn(b"4991 records in 4 logs, all whole", self.clog("verify", self.folder))
        self.assertLess(sum(map(os.path.getsize, glob.glob(self.folder + "/log/*"))), 8 << 20)

    def test_a_log_may_be_trimmed_while_it_is_copied(self):
        self.clog("--log", "empty", "append", "--lines", feed=LARGE)
        # The pipe holds the backup up.
        stream = self.shell(f"$(dirname $CLOGD)/clog --server {self.net}.1:8400 backup - 2> said | "
                            "{ head -c 500000; echo 8 > mnt/empty/first; cat; }")
        self.restore("-", stream)
        self.assertEqual(read(self.member.path("empty/first")), b"8\n")
        self.assertEqual(self.clog("--log", "empty", "read", "8.."), LARGE[:2_000_000])

    def test_an_empty_cluster_does_not_empty_the_backup(self):
        self.shell("echo 3 > mnt/log/first")
        self.clog("backup", self.folder)
        self.assertEqual(self.member.stop(), 0)
        shutil.rmtree(self.member.data)
        self.member.start()
        self.clog("backup", "--trim", self.folder, status=1)
        self.assertIn("a backup of a different cluster", self.complaint)

    def test_digests_compare_each_log(self):
        self.assertEqual(self.member.stop(), 0)
        digest = self.clog("verify", "--digest", self.member.data)
        self.assertIn(b"4994 records compared, the same",
                      self.clog("verify", self.member.data, "/dev/stdin", feed=digest))
        checksum = digest.split(b"\n10 4096 ")[1][:8]
        said = self.clog("verify", self.member.data, "/dev/stdin", feed=digest.replace(checksum, b"0" * 8), status=1)
        self.assertIn(b"differ in records 10 to 4095 of the log 'orders'\n", said)
        lines = digest.splitlines(True)
        for i in range(len(lines)):
            self.clog("verify", "/dev/stdin", feed=b"".join(lines[:i] + lines[i + 1:]), status=1)

    def test_recover_counts_and_keeps_all_logs(self):
        before = self.shown()
        self.assertEqual(self.member.stop(), 0)
        said = self.clog("recover", self.member.data)
        self.assertIn(b"next offset   3\n", said)
        self.assertIn(b"logs          4, with 4994 records\n", said)
        self.assertNotRegex(said, b"damaged|missing")
        self.clog("recover", self.member.data, "--yes", "--force")
        self.member.start()
        self.assertEqual(self.shown(), before)
        self.assertEqual(self.clog("--log", "orders", "append", feed=b"x"), b"5001\n")

    def test_damaged_and_lost_packs_are_found(self):
        self.restore("-", self.clog("backup", "-"))
        data = self.member.data
        pack, = glob.glob(data + "/log/*.pack")
        whole = read(pack)
        self.member.process.send_signal(signal.SIGSTOP)  # its scrub could repair the first flaw before verify sees it
        for position, sentence in ((len(whole) - 1, b"found 1 damaged place"),
                                   (whole.index(b"last order"),
                                    rb"damaged records? between offsets \d+ and 5000 of the log 'orders'")):
            with open(pack, "wb") as file:
                file.write(whole[:position] + bytes([whole[position] ^ 1]) + whole[position + 1:])
            self.assertRegex(self.clog("verify", data, status=1), sentence)
        self.member.process.send_signal(signal.SIGCONT)
        self.assertIn(b"3 records in 4 logs", self.clog("backup", self.folder, status=1))
        self.assertIn("cannot read record 10 of the log 'orders'", self.complaint)
        self.assertEqual(self.member.stop(), 0)
        self.assertIn(b"warning: 1 files of old records are damaged", self.clog("recover", data))
        os.remove(pack)
        self.assertIn(b"found 3 damaged records between offsets 0 and 2\n", self.clog("verify", data, status=1))
        self.assertIn(b"warning: this member is missing records in 2 logs", self.clog("recover", data))


class Readers(BackupTest):
    """Only the default log, which alone would be restored at the first level."""

    count = 1

    def test_readers_keep_their_places(self):
        self.shell("seq 5 > mnt/log/lines")
        for words in ("create", "billing", "3"), ("keep", "billing", "yes"), ("create", "done", "end"):
            self.clog("reader", *words)
        before, stream = self.clog("reader", "list", "--json"), self.clog("backup", "-")
        self.assertEqual(self.member.stop(), 0)
        shutil.rmtree(self.member.data)
        self.clog("restore", "-", self.member.data, "--name", "n1", feed=stream)
        self.member.start()
        self.assertEqual(without_ages(self.clog("reader", "list", "--json")), without_ages(before))
        self.assertEqual(self.clog("read", "--reader", "billing"), b"4\n5\n")
        self.clog("reader", "create", "new")


class Rights(BackupTest):
    """A client with a certificate."""

    count = 1
    certificates = True

    def test_hidden_logs_are_not_left_out_silently(self):
        tls = self.authority.name + "/ops"
        self.cert("client", self.authority.name + "/ca", "ops", "--out", tls)
        backup = "--tls", tls, "backup", self.member.folder + "/backup"
        self.shell("mkdir mnt/hidden && echo a > mnt/hidden/lines && echo 'p, ops, log, *' > mnt/acl")
        self.clog(*backup, status=1)
        self.assertIn("does not have access to every log", self.complaint)
        self.assertRegex(self.clog(*backup, "--permitted-only"), b"^0 records")
        self.clog("--tls", tls, "acl", "set", "-", feed=b"p, ops, log, *\np, ops, *, observe\n")
        self.clog(*backup, status=1)
        self.assertIn("lacks the right", self.complaint)
        self.clog("--tls", tls, "acl", "set", "-", feed=b"p, ops, log, admin\np, ops, *, consume\n")
        self.assertIn(b"1 records in 2 logs", self.clog(*backup))
        self.shell("echo b > mnt/hidden/lines && echo 'p, ops, hidden, consume' > mnt/acl")
        self.assertRegex(self.clog(*backup, "--log", "hidden", "--records-only"), b"^1 records copied")


class OldFormats(ManyLogsTest):
    """A backup uses the oldest format that holds what the cluster has."""

    level = 1

    def test_skipped_records_are_reported_and_need_no_new_format(self):
        self.clog("--log", "orders", "reader", "create", "ahead", "30")
        self.clog("--quiet", "--log", "orders", "trim", "27")
        self.assertEqual(self.complaint, "clog: the reader 'billing' lost 7 records that it had not handled yet\n")
        self.clog("--quiet", "--log", "orders", "trim", "31")
        self.assertEqual(self.complaint, "clog: the reader 'ahead' lost 1 record that it had not handled yet\n"
                                         "clog: the reader 'billing' lost 4 records that it had not handled yet\n")
        metrics = read(self.member.path("status/metrics"))
        self.assertIn(b"\nclog_skipped_records_total 12\n", metrics)
        self.assertIn(b'\nclog_reader_skipped_records{log="orders",reader="billing"} 11\n', metrics)
        for fields in ("reader=billing records=7 total=7", "reader=ahead records=1 total=1"):
            self.assert_told(self.member, "event=records_skipped log=orders " + fields)
        stream = self.clog("backup", "-")
        self.assertNotIn(b"CLOGBACK\3", stream)
        self.restore("-", stream)
        self.assertEqual(self.queue()[2], b"11\n")

    def test_a_work_queue_goes_on_after_a_restore(self):
        self.clog("backup", self.folder)
        self.shell("cd mnt/orders && echo 22 > first && "
                   "echo in_flight=4 timeout=5m attempts=9 dead_letter=empty > readers/billing/delivery")
        taken = [self.take() for _ in range(4)]
        for file, _, _ in taken[1:3]:
            file.write(b"ok")
        taken[3][0].close()
        while (again := self.take())[1] != b"26\n":
            pass
        self.assertEqual(again[2], 2)
        before = self.queue()
        self.assertEqual(before[:3], [b"22\n", b"4977\n", b"2\n"])
        stream = self.clog("backup", "-")
        self.assertEqual(stream[:10], b"CLOGBACK\3\0")
        self.clog("verify", "-", feed=stream)
        self.clog("backup", self.folder)
        for file in self.taken:
            file.close()
        self.restore(self.folder)
        self.assertEqual(self.queue(), before)
        self.assertEqual(sorted(self.take()[1:] for _ in range(4)),
                         [(b"23\n", 1), (b"26\n", 2), (b"27\n", 1), (b"28\n", 1)])

    def test_retries_delays_and_pauses_are_restored_and_only_they_need_the_new_format(self):
        def version(*steps):
            for step in steps:
                self.clog("--log", "orders", *step.split())
            stream = self.clog("backup", "-")
            self.clog("verify", "-", feed=stream)
            return stream[stream.rindex(b"CLOGBACK") + 8]

        self.assertEqual(version("reader pause billing"), 5)
        self.assertEqual(version("reader resume billing"), 1)
        self.assertEqual(version("reader delivery billing in_flight=4"), 3)
        file = self.take()[0]
        file.write(b"retry 1d")
        file.close()
        self.assertEqual(version(), 5)
        self.assertEqual(version("append --key k --null", "reader pause billing",
                                 "reader delivery billing --change retry=1ms..1s delay=1ms"), 6)
        before = self.queue()
        self.clog("backup", self.folder)
        old = self.restore(self.folder)
        self.assertEqual(self.queue(), before)
        self.assertIn(b'"paused":true', self.clog("--log", "orders", "reader", "list", "--json"))
        self.clog("--log", "orders", "reader", "resume", "billing")
        self.assertEqual(self.take()[1:], (b"22\n", 1))
        failing = json.loads(self.clog("--log", "orders", "reader", "failing", "billing", "--json"))
        self.assertEqual((failing["offset"], failing["attempts"]), (20, 1))
        self.assertGreater(failing["next"], time.strftime("%FT%TZ", time.gmtime(time.time() + 12 * 3600)))
        self.assertIn(b"the same", self.clog("verify", "--any-cluster", old, self.folder))
        self.assertRegex(self.clog("backup", self.folder), b"^0 records copied")


if __name__ == "__main__":
    main()
