"""Damage in a backup itself: later runs find and repair it, and clog restore --salvage saves the rest."""

import glob
import json
import os
import re
import shutil
import subprocess

import search_path  # noqa: F401
import cluster
from backup_gaps import GapTest, large
from backup_kept import KeptTest
from backup_kept import large as large_value
from compacted import rot
from effort import by_effort, in_turn
from member import main, read

HEAD = 32  # bytes before a chunk's contents
RECORDS, END, SLIPS = 2, 3, 5  # kinds of chunks


def flipped(data, position):
    return data[:position] + bytes([data[position] ^ 1]) + data[position + 1:]


def write(path, data):
    with open(path, "wb") as file:
        file.write(data)


def flip(path, position):
    write(path, flipped(read(path), position % os.path.getsize(path)))


def chunks(stream, kind):
    """Where a stream's chunks of a kind begin."""
    found, position = [], 0
    while position < len(stream):
        found += [position] * (stream[position + 10] == kind)
        position += HEAD + int.from_bytes(stream[position + 12:position + 16], "little")
    return found


def records(*numbers):
    return b"".join(map(large, numbers))


class RotTest(GapTest):
    """The folder has eight records of `orders`, each in a block of its own, and one of `log`."""

    def setUp(self):
        super().setUp()
        self.shell("mkdir mnt/orders && echo whole > mnt/log/lines")
        self.order(*range(8))
        self.backup()
        self.pack, = self.packs()

    def order(self, *numbers):
        self.clog("--log", "orders", "append", "--lines", feed=records(*numbers))

    def packs(self):
        return sorted(glob.glob(self.folder + "/log/*.pack"))

    def rot(self, *numbers):
        self.assertEqual([rot(self.folder, b"<%d>" % number) for number in numbers], [1] * len(numbers))

    def ranges(self, words):
        found = re.findall(rf"records (\d+) to (\d+) of the log 'orders' are {words}", self.complaint)
        return [(int(first), int(last)) for first, last in found]

    def traced(self, *options):
        """Runs a backup under strace, where LeakSanitizer cannot work."""
        return subprocess.run(["strace", "-f", "-qq", "-o", "/dev/null", "-E", "LSAN_OPTIONS=detect_leaks=0", *options,
                               cluster.clog(), "--server", f"{self.net}.1:8400", "backup", self.folder],
                              capture_output=True, timeout=60, check=False)

    def assert_refused(self, source, feed=b""):
        self.clog("restore", source, self.member.folder + "/refused", feed=feed, status=1)
        self.assertIn("use --salvage", self.complaint)
        self.assertFalse(os.path.exists(self.member.folder + "/refused"))

    def salvage(self, source, *more, feed=b"", status=1):
        """As replace. The restore's messages stay in `complaint`, and its logs are returned."""
        self.assertEqual(self.member.stop(), 0)
        shutil.rmtree(self.member.data)
        self.clog("restore", source, self.member.data, "--name", "n1", "--salvage", *more, feed=feed, status=status)
        said = self.complaint
        self.assertIn(b"all whole", self.clog("verify", self.member.data))
        self.member.start()
        logs = self.logs()
        self.complaint = said
        return logs

    def assert_restores(self, count):
        self.assertIn(b"all whole", self.clog("verify", self.folder))
        self.replace(self.folder)
        self.assertEqual(self.logs(), [("log", 0, b"whole\n"), ("orders", 0, records(*range(count)))])


class Repair(RotTest):
    def test_any_damage_to_any_file_is_repaired(self):
        harms = [lambda path, at=at: flip(path, at) for at in (0, 8, 12, 45, 100, -1, -45)]
        harms += [lambda path: flip(path, os.path.getsize(path) // 2), os.remove, lambda path: os.truncate(path, 0),
                  lambda path: os.truncate(path, os.path.getsize(path) // 3)]
        shutil.copytree(self.folder, self.folder + "-whole")
        self.order(8)
        self.assertEqual(sorted(os.listdir(self.folder)), ["backup.lock", "checked", "log", "state", "state.new"])
        paths = self.pack, *(f"{self.folder}/{name}" for name in ("state", "state.new", "checked"))
        for turn, path in enumerate(paths):
            for number, harm in in_turn(enumerate(harms), turn, 3):
                with self.subTest(path=path, harm=number):
                    shutil.rmtree(self.folder)
                    shutil.copytree(self.folder + "-whole", self.folder)
                    harm(path)
                    self.assertRegex(self.backup(), b"^1 records copied")
                    self.assertEqual("repaired" in self.complaint, path.endswith(("pack", "state")), self.complaint)
                    self.assertIn(b"10 records in 2 logs, all whole", self.clog("verify", self.folder))
                    self.assertEqual(read(self.folder + "/state"), read(self.folder + "/state.new"))
        self.assert_restores(9)

    def test_first_middle_and_last_records_come_back_as_they_were(self):
        self.rot(0, 3, 4, 7)
        self.backup()
        self.assertIn("repaired 4 damaged or missing records of the log 'orders'", self.complaint)
        self.backup()
        self.assertEqual(self.complaint, "")
        self.assertEqual(self.member.stop(), 0)
        self.assertIn(b"9 records compared, the same", self.clog("verify", self.folder, self.member.data))

    def test_compressed_packs_are_repaired(self):
        self.clog("compression", "on")
        shutil.rmtree(self.folder)
        self.backup()
        self.assertLess(os.path.getsize(self.pack), 100_000)
        flip(self.pack, os.path.getsize(self.pack) // 2)
        self.assert_refused(self.folder)
        self.backup()
        self.assert_restores(8)

    def test_pages_that_the_disk_cannot_read_are_repaired(self):
        done = self.traced("-P", self.pack, "-e", "inject=pread64:error=EIO:when=3+")  # after its head and directory
        self.assertEqual(done.returncode, 0, done.stderr)
        self.assertIn(b"repaired 8 damaged", done.stderr)
        self.assertNotIn(self.pack, self.packs())
        self.assert_restores(8)

    def test_a_pack_that_the_disk_cannot_open_is_replaced(self):
        done = self.traced("-P", self.pack, "-e", "inject=openat:error=EIO")
        self.assertEqual(done.returncode, 0, done.stderr)
        os.remove(self.pack)
        self.assert_restores(8)

    def test_a_repair_may_be_killed_at_any_step(self):
        self.clog("--log", "orders", "trim", "2")
        self.rot(5)
        flip(self.pack, 0)
        flip(self.folder + "/state", 40)
        shutil.copytree(self.folder, self.folder + "-damaged")
        for calls in "/^rename", "/^unlink", "pwrite64", "fsync":
            for count in range(1, 100, by_effort(3, 1)):
                shutil.rmtree(self.folder)
                shutil.copytree(self.folder + "-damaged", self.folder)
                if self.traced("-e", f"inject={calls}:signal=KILL:when={count}").returncode == 0:
                    break
                self.backup()
                self.assertIn(b"9 records in 2 logs, all whole", self.clog("verify", self.folder))
            self.assertIn(count, range(2, 97))

    def test_what_the_cluster_has_trimmed_is_reported_by_every_run(self):
        self.clog("--log", "orders", "trim", "3")
        self.rot(2, 3, 4)
        for number in 8, 9:
            self.order(number)
            self.assertRegex(self.backup(status=1), b"^1 records copied")
            self.assertEqual(self.ranges("damaged or missing"), [(2, 2)])
        shutil.copytree(self.folder, self.folder + "-damaged")
        self.backup("--trim")
        self.assertIn(b"8 records in 2 logs, all whole", self.clog("verify", self.folder))
        self.assertEqual(self.salvage(self.folder + "-damaged"),
                         [("log", 0, b"whole\n"), ("orders", 3, records(*range(3, 10))),
                          ("orders.old", 0, records(0, 1))])

    def test_a_repair_goes_around_the_damage_of_the_cluster(self):
        self.rot(2, 3, 4)
        self.flip(b"<3>", 50_000)
        self.backup(status=1)
        self.assertEqual(self.ranges("damaged or missing"), [(3, 3)])

    def test_a_lost_pack_can_come_back(self):
        self.clog("--log", "orders", "trim", "3")
        os.rename(self.pack, self.folder + "-pack")
        self.backup(status=1)
        self.assertEqual(self.ranges("damaged or missing"), [(0, 2)])
        self.assertNotIn(self.pack, self.packs())
        os.rename(self.folder + "-pack", self.pack)
        self.backup()
        self.assert_restores(8)

    def test_a_backup_of_one_log_reports_the_damage_of_the_others(self):
        self.rot(3)
        self.backup("--log", "log", status=1)
        self.assertIn("only a backup of that log can repair them", self.complaint)
        self.backup("--log", "orders")
        self.assert_restores(8)

    def test_other_records_at_the_same_offsets_repair_nothing(self):
        shutil.copytree(self.folder, self.folder + "-older")
        self.order(8)
        self.backup()
        self.replace(self.folder + "-older")
        self.order(9)
        self.rot(8)
        self.backup(status=1)
        self.assertIn("it has record 8 of the log 'orders', but the cluster does not", self.complaint)

    def test_each_run_checks_the_next_part(self):
        self.shell("mkdir mnt/bulk; for i in $(seq 75); do head -c 1000000 /dev/zero; done > mnt/bulk/append")
        self.order(8, 9)
        self.backup()
        self.order(10, 11)
        self.backup("--check-all")
        self.clog("--log", "orders", "trim", "1")
        self.rot(0, 10)
        for repairs in False, True, False:
            self.backup(status=1)  # also while the first pack is not in the part
            self.assertEqual("repaired 1 " in self.complaint, repairs, self.complaint)
        self.order(12, 13)
        self.backup("--check-all", status=1)
        self.rot(12)
        self.backup("--check-all", status=1)
        self.assertIn("repaired 1 ", self.complaint)


class Salvage(RotTest):
    def test_the_records_around_gaps_are_saved(self):
        self.shell("mkdir mnt/orders/readers/billing")
        self.backup()
        self.rot(0, 3, 4, 7)
        self.assert_refused(self.folder)
        self.assertEqual(self.salvage(self.folder),
                         [("log", 0, b"whole\n"), ("orders", 8, b""),
                          ("orders.old", 1, records(1, 2)), ("orders.old", 5, records(5, 6))])
        self.assertEqual(self.ranges("lost"), [(0, 0), (3, 4), (7, 7)])
        self.assertIn("records 5 to 6 of the log 'orders' are stored as a separate log", self.complaint)
        self.assertEqual(os.listdir(self.member.path("orders/readers")), ["billing"])
        self.assertEqual(self.clog("--log", "orders", "append", feed=b"x"), b"8\n")

    def test_only_the_gaps_of_the_chosen_log_count(self):
        self.rot(3)
        self.assertEqual(self.salvage(self.folder, "--log", "log", status=0), [("log", 0, b"whole\n")])
        self.assertEqual(self.salvage(self.folder, "--log", "orders"),
                         [("log", 0, b""), ("orders", 4, records(4, 5, 6, 7)), ("orders.old", 0, records(0, 1, 2))])

    def test_the_copy_of_the_state_stands_in(self):
        flip(self.folder + "/state", 40)
        self.assertIn(b"state is damaged", self.clog("verify", self.folder, status=1))
        self.replace(self.folder)
        self.assertIn("its copy was used", self.complaint)
        self.assertEqual(self.logs(), [("log", 0, b"whole\n"), ("orders", 0, records(*range(8)))])

    def test_without_any_state_the_records_are_saved_under_other_names(self):
        self.rot(3)
        os.remove(self.folder + "/state.new")
        for harm in lambda path: flip(path, 40), os.remove:
            harm(self.folder + "/state")
            self.backup(status=1)
            self.assertIn("back up into an empty folder", self.complaint)
            self.assert_refused(self.folder)
        self.assertEqual(self.salvage(self.folder), [("log", 0, b"whole\n"), ("unnamed-1.old", 0, records(0, 1, 2)),
                                                     ("unnamed-1.old", 4, records(4, 5, 6, 7))])
        self.assertIn("and so is the access list", self.complaint)

    def test_a_stream_loses_only_its_damaged_chunks(self):
        self.order(*range(8, 16))
        stream = self.clog("backup", "-")
        (middle, following), (end,) = chunks(stream, RECORDS)[1:3], chunks(stream, END)
        first, *_, last = map(int, re.findall(rb"<(\d+)>\.\.", stream[middle:following]))
        log, before = ("log", 0, b"whole\n"), records(*range(first))
        whole = [log, ("orders", 0, records(*range(16)))]
        holed = [log, ("orders", last + 1, records(*range(last + 1, 16))), ("orders.old", 0, before)]
        gap = f"records {first} to {last} of the log 'orders' are lost"
        for damaged, logs, said in ((flipped(stream, 3), whole, None), (flipped(stream, 40), whole, None),
                                    (flipped(stream, middle + 13), holed, gap),
                                    (flipped(stream, middle + 999), holed, gap),
                                    (flipped(stream, end + 40), whole, "the end of the stream is lost"),
                                    (stream[:middle + 999], [log, ("orders", 0, before)], "the end of the stream")):
            self.assert_refused("-", damaged)
            found = self.salvage("-", feed=damaged, status=int(said is not None))
            self.assertTrue(found == logs, [(name, offset, len(data)) for name, offset, data in found])
            self.assertIn(said or "", self.complaint)

    def test_a_backup_within_a_record_is_not_taken_for_a_part_of_the_stream(self):
        self.clog("append", feed=self.clog("backup", "-", "--log", "log"))
        stream = self.clog("backup", "-")
        for damaged, said in ((flipped(stream, chunks(stream, RECORDS)[0]), "parts of another one"),
                              (b"x" * 99, "not a backup")):
            self.clog("restore", "-", self.member.folder + "/refused", "--salvage", feed=damaged, status=1)
            self.assertIn(said, self.complaint)

    def test_jobs_behind_the_gap_keep_waiting_and_lost_waits_are_reported(self):
        self.shell("cd mnt/orders; mkdir readers/w; echo in_flight=4 > readers/w/delivery; "
                   "for word in 'retry 1h' ok ok ok 'retry 1h' ok; do "
                   "{ cat > /dev/null; echo $word >&0; } <> readers/w/take; done")
        self.backup()
        stream = self.clog("backup", "-")
        self.salvage("-", feed=flipped(stream, chunks(stream, SLIPS)[0] + HEAD))
        self.assertIn("jobs may run early", self.complaint)
        self.rot(2)
        self.salvage(self.folder)
        self.assertRegex(read(self.member.path("orders/readers/w/failing")), b"^offset=4 attempts=1 .*\n$")
        self.assertEqual(read(self.member.path("orders/readers/w/take")), large(6))


class Keys(KeptTest):
    """The records 0 to 2 of `cfg` are kept ones, and 3 to 7 are not."""

    def setUp(self):
        super().setUp()
        self.put(*((b"%d" % i, large_value(b"%d" % i)) for i in range(4)))
        self.compact()
        self.put(*((b"%d" % i, large_value(b"%d" % i)) for i in range(4, 8)))
        self.backup()

    def salvage(self, source, feed=b""):
        self.assertEqual(self.member.stop(), 0)
        shutil.rmtree(self.member.data)
        self.clog("restore", source, self.member.data, "--name", "n1", "--salvage", feed=feed, status=1)
        self.member.start()

    def test_kept_records_are_copied_again(self):
        self.assertEqual((rot(self.folder, b"<1>"), rot(self.folder, b"<6>")), (1, 1))
        self.backup()
        self.assertIn("the compacted part of the log 'cfg' is damaged", self.complaint)
        self.assertIn(b"all whole", self.clog("verify", self.folder))
        self.replace(self.folder)
        self.assert_keys()

    def test_no_log_gets_the_place_of_lost_kept_records(self):
        for pack in glob.glob(self.folder + "/log/*"):
            os.remove(pack)
        self.shell("mkdir mnt/other; echo yes > mnt/other/compact; echo value > mnt/other/keys/k")
        self.clog("log", "compact", "other")
        self.backup("--log", "other", status=1)
        self.assertIn("3 records in the compacted part of the log 'cfg' are damaged or missing", self.complaint)
        self.backup()
        self.replace(self.folder)
        self.assert_keys()

    def test_only_the_damaged_keys_are_lost(self):
        self.assertEqual((rot(self.folder, b"<1>"), rot(self.folder, b"<6>")), (1, 1))
        self.salvage(self.folder)
        self.assertIn("keys may be missing or have older values", self.complaint)
        self.records[1] = self.records[6] = (None, None)
        self.assertEqual(self.names(), ["cfg", "log"])
        self.assert_keys()
        self.put((b"4", b"new"))
        self.compact()
        self.assert_keys()

    def test_a_stream_without_its_end_has_the_keys_so_far(self):
        stream = self.clog("backup", "-")
        self.salvage("-", stream[:chunks(stream, END)[0]])
        self.assert_keys()

    def test_kept_records_are_saved_without_a_state(self):
        for name in "state", "state.new":
            os.remove(f"{self.folder}/{name}")
        self.salvage(self.folder)
        lines = b"".join(self.clog("--log", name, "read", "--since", "1970-01-01T00:00:00Z", "--json")
                         for name in self.names()).splitlines()
        self.assertEqual(len({json.loads(line)["key"] for line in lines}), 8)


if __name__ == "__main__":
    main()
