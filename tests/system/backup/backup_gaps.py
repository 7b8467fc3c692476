"""Backups of logs with gaps and damage, and of clusters that are not the folder's."""

import glob
import json
import os
import re
import shutil

import search_path  # noqa: F401
from backup import BackupTest
from member import main, read

SIZE = 100_000  # of a record that shares no block with the next but one


def large(number):
    return b"<%d>" % number + b"." * SIZE + b"\n"


class GapTest(BackupTest):
    """One member, and a folder for its backups."""

    count = 1

    def setUp(self):
        super().setUp()
        self.folder = self.member.folder + "/backup"

    def backup(self, *more, status=0):
        return self.clog("backup", self.folder, *more, status=status)

    def replace(self, source=None, feed=b""):
        """A new cluster takes the member's place: a restored one, or an empty one."""
        self.assertEqual(self.member.stop(), 0)
        shutil.rmtree(self.member.data)
        if source:
            self.clog("restore", source, self.member.data, "--name", "n1", feed=feed)
        self.member.start()

    def logs(self):
        """Each log's name without a fragment's number, its first offset, and its bytes."""
        names = [json.loads(line)["name"] for line in self.clog("log", "list", "--json").splitlines()]
        return sorted((re.sub(r"-\d+$", "", name), int(read(self.member.path(name, "first"))),
                       read(self.member.path(name, "stream"))) for name in names)

    def flip(self, needle, distance=0):
        """Changes a byte near a text in the member's store; a second call changes it back."""
        store, = glob.glob(self.member.data + "/log/0*.store")
        with open(store, "r+b") as file:
            position = file.read(8 << 20).index(needle) + len(needle) + distance
            byte = os.pread(file.fileno(), 1, position)
            os.pwrite(file.fileno(), bytes([byte[0] ^ 1]), position)


class History(GapTest):
    """Trims and removals between two backups."""

    def test_gaps_and_reused_names_cost_no_record(self):
        self.shell("cd mnt && mkdir audit debug again && seq 3 | tee audit/lines debug/lines again/lines")
        self.backup()
        self.shell("cd mnt && echo 4 > audit/lines && echo 3 > audit/first && seq 4 6 > debug/lines && "
                   "echo 5 > debug/first && echo age=30d > debug/retention && "
                   "echo 3 > again/first && rmdir again && mkdir again && echo new > again/lines")
        self.assertRegex(self.backup(status=1), b"^3 records copied")
        self.assertIn("records 3 to 4 of the log 'debug' were trimmed", self.complaint)
        self.assertIn("'again' was removed and replaced by a new log", self.complaint)
        self.shell("cd mnt && seq 7 8 > debug/lines && echo 7 > debug/first")
        self.backup(status=1)
        self.backup()
        self.assertIn(b"13 records in 7 logs, all whole", self.clog("verify", self.folder))
        self.assertRegex(self.complaint,
                         r"records 5 to 5 of the log 'debug' are stored as a separate log, 'debug.old-\d+")
        expected = [("again", 0, b"new\n"), ("again.old", 0, b"1\n2\n3\n"), ("audit", 0, b"1\n2\n3\n4\n"),
                    ("debug", 7, b"8\n"), ("debug.old", 0, b"1\n2\n3\n"), ("debug.old", 5, b"6\n"), ("log", 0, b"")]
        for _ in range(2):  # the fragments of a restored cluster are not saved twice
            self.replace(self.folder)
            self.assertRegex(self.complaint, r"again.old-\d+' holds records 0 to 2 of a removed log")
            self.assertEqual(self.logs(), expected)
            self.assertEqual(self.shell("cat mnt/debug*/retention").count(b"age"), 1)
            self.assertRegex(self.backup(), b"^0 records copied; the backup has 13 records in 7 logs")
        self.assertIn(b"13 records compared, the same", self.clog("verify", self.folder, self.member.data))
        self.assertIn(b"13 records in 7 logs", self.backup("--trim"))

    def test_a_single_log_is_restored_with_its_gap(self):
        self.shell("seq 2 > mnt/log/lines")
        self.backup()
        self.shell("seq 3 5 > mnt/log/lines && echo 4 > mnt/log/first")
        self.backup(status=1)
        self.replace(self.folder)
        self.assertEqual(self.logs(), [("log", 4, b"5\n"), ("log.old", 0, b"1\n2\n")])
        self.assertEqual(os.stat(self.member.path("log/stream")).st_size, 2)
        self.assertEqual(self.clog("append", feed=b"x"), b"5\n")

    def test_a_stream_of_a_single_log_outlives_a_trim(self):
        self.clog("append", "--lines", feed=b"".join(map(large, range(60))))
        stream = self.shell(f"$(dirname $CLOGD)/clog --server {self.net}.1:8400 backup - 2> said | "
                            "{ head -c 500000; echo 58 > mnt/log/first; cat; }")
        self.replace("-", stream)
        self.assertEqual(self.logs(), [("log", 58, large(58) + large(59))])


class Crowded(GapTest):
    """As many logs as a cluster can have, which HTTP creates fastest."""

    def add_member(self, number, *more):
        return super().add_member(number, "--http", f"{self.net}.{number}:8080", *more)

    def test_a_backup_at_the_limit_of_logs_goes_on_with_those_that_fit(self):
        self.shell("cd mnt && mkdir gone && echo a | tee gone/lines log/lines")
        self.backup()
        self.shell("cd mnt && echo 1 > gone/first && rmdir gone && "
                   "curl -fZ --no-progress-meter --parallel-max 100 --noproxy '*' -X PUT "
                   f"'{self.net}.1:8080/v1/logs/[1-10000]' > /dev/null && "
                   "echo b > 1/lines && seq 2 > log/lines && echo 2 > log/first")
        self.assertRegex(self.backup(status=1), b"^2 records copied; the backup has 4 records in 10001 logs")
        self.assertEqual(self.complaint.count("the backup holds too many logs"), 2)
        self.shell("cd mnt && echo c > 1/lines && seq 2 > log/lines && echo 4 > log/first")
        self.assertRegex(self.backup(status=1), b"^1 records copied; the backup has 5 records in 10001 logs")
        self.assertIn("the log 'log' was only partly copied", self.complaint)
        self.assertIn(b"3 records in 10001 logs", self.backup("--trim"))


class Damage(GapTest):
    """Records that the only member cannot read."""

    def damage(self, log, *numbers):
        for number in range(8):
            self.clog("--log", log, "append", feed=large(number))
        for number in numbers:
            self.flip(b"<%d>" % number, SIZE // 2)

    def test_a_folder_skips_damage_and_closes_the_gap_later(self):
        self.shell("mkdir mnt/orders && echo whole > mnt/log/lines")
        self.damage("orders", 0, 3, 4, 7)
        for copied in b"5 records", b"0 records":
            self.assertRegex(self.backup(status=1), b"^" + copied + b" copied; the backup has 5 records in 4 logs")
            gaps = re.findall(r"cannot read record (\d) of the log 'orders'(?: or the following records up to (\d))?",
                              self.complaint)
            self.assertEqual(gaps, [("0", ""), ("3", "4"), ("7", "")])
        shutil.copytree(self.folder, self.folder + "-damaged")
        for number in 0, 3, 4, 7:
            self.flip(b"<%d>" % number, SIZE // 2)
        self.assertRegex(self.backup(), b"^4 records copied; the backup has 9 records in 2 logs")
        self.assertIn(b"compared, the same", self.clog("verify", self.folder, self.member.data))
        self.replace(self.folder + "-damaged")
        self.assertEqual(self.logs(), [("log", 0, b"whole\n"), ("orders", 8, b""),
                                       ("orders.old", 1, large(1) + large(2)), ("orders.old", 5, large(5) + large(6))])

    def test_a_damaged_last_record_does_not_block_the_next_backup(self):
        self.damage("log")
        self.backup()
        self.flip(b"<7>", SIZE // 2)
        self.clog("append", feed=b"more")
        self.assertRegex(self.backup(), b"^1 records copied; the backup has all below offset 9")

    def test_a_stream_skips_damage(self):
        self.damage("log", 2, 5)
        stream = self.clog("backup", "-", status=1)
        self.assertIn(b"6 records in 3 logs, all whole", self.clog("verify", "-", feed=stream))
        self.assertIn("records 3 to 4 of the log 'log' are stored as a separate log", self.complaint)
        self.replace("-", stream)
        self.assertEqual(self.logs(), [("log", 6, large(6) + large(7)), ("log.old", 0, large(0) + large(1)),
                                       ("log.old", 3, large(3) + large(4))])

    def test_a_member_that_has_lost_track_of_its_logs_is_saved(self):
        self.shell("cd mnt && mkdir a hidden-by-damage && seq 2 > a/lines && echo old > hidden-by-damage/lines")
        self.shell("echo 'p, ops, *, *' > mnt/acl")
        self.backup()
        self.shell("echo 3 > mnt/a/lines")
        self.clog("--log", "a", "reader", "create", "billing", "1")
        self.shell("echo 4 > mnt/a/lines")
        self.member.kill()
        self.flip(b"hidden-by-damag")  # the entry that created it
        self.member.start()
        self.clog("--log", "a", "append", feed=b"refused", status=1)
        self.backup("--trim", status=1)
        self.assertIn("may be missing records, logs and readers", self.complaint)
        self.replace(self.folder)
        self.assertEqual(self.logs(), [("a", 0, b"1\n2\n3\n4\n"), ("hidden-by-damage", 0, b"old\n"), ("log", 0, b"")])
        self.assertIn(b"billing", self.clog("--log", "a", "reader", "list"))
        self.assertEqual(self.clog("acl", "show"), b"p, ops, *, *\n")


class Clusters(GapTest):
    """Clusters that have trimmed all that the folder has, so that no record tells them apart."""

    def setUp(self):
        super().setUp()
        self.shell("mkdir mnt/orders && seq 3 > mnt/orders/lines")
        self.backup()

    def test_another_cluster_is_refused(self):
        before = read(self.folder + "/state")
        self.replace()
        self.shell("mkdir mnt/orders && seq 9 > mnt/orders/lines")
        for first in 3, 5:
            self.clog("--log", "orders", "trim", str(first))
            for more in [], ["--trim"]:
                self.backup(*more, status=1)
                self.assertIn("a backup of a different cluster", self.complaint)
                self.assertEqual(read(self.folder + "/state"), before)
        self.assertRegex(self.backup("--same-cluster", status=1), b"^4 records copied; the backup has 7 records")

    def test_a_restored_and_a_recovered_cluster_go_on(self):
        self.replace(self.folder)
        self.shell("echo 4 > mnt/orders/lines && echo 3 > mnt/orders/first")
        self.assertRegex(self.backup(), b"^1 records copied")
        self.assertEqual(self.member.stop(), 0)
        self.clog("recover", self.member.data, "--yes", "--force")
        self.member.start()
        self.shell("echo 5 > mnt/orders/lines && echo 4 > mnt/orders/first")
        self.assertRegex(self.backup(), b"^1 records copied; the backup has 5 records")

    def test_a_folder_without_ids_goes_on_where_a_log_adjoins(self):
        state = read(self.folder + "/state")
        with open(self.folder + "/state", "wb") as file:  # as older versions write it
            file.write(state[:state.rindex(b"CLOGBACK")])
        self.shell("echo 4 > mnt/orders/lines && echo 3 > mnt/orders/first")
        self.assertRegex(self.backup(), b"^1 records copied; the backup has 4 records")


class Rights(GapTest):
    """A client with a certificate."""

    certificates = True

    def test_trim_keeps_what_the_client_cannot_see(self):
        tls = self.authority.name + "/ops"
        self.cert("client", self.authority.name + "/ca", "ops", "--out", tls)
        self.shell("cd mnt && mkdir hidden gone && echo a | tee hidden/lines gone/lines && echo 'p, ops, *, *' > acl")
        self.clog("--tls", tls, "--log", "hidden", "reader", "create", "billing")
        self.clog("--tls", tls, "backup", self.folder)
        self.shell("cd mnt && echo 1 > gone/first && rmdir gone && printf 'p, ops, log, *\\np, ops, gone, *\\n' > acl")
        said = self.clog("--tls", tls, "backup", self.folder, "--permitted-only", "--trim")
        self.assertIn(b"1 records in 2 logs", said)
        self.assertIn(b"billing", read(self.folder + "/state"))


if __name__ == "__main__":
    main()
