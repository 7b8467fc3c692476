"""spool/ at one member: records, names, rights, and what it costs."""

import errno
import fcntl
import glob
import os
import re
import socket
import time

import search_path  # noqa: F401
import kernel
import member
import users
from loop_trace import LoopTrace
from member import MemberTest, read
from scribe import metric, numbered
from spooled import APPEND, PASSES, Spooling, add, queues, seconds_of
from users import outcome
from wait import until

RECORD_MAX = 1044480
ALICE, BOB = users.User(users.MATE, users.GROUP), users.OTHER


class SpoolTest(Spooling, MemberTest):
    def new_member(self, name="one", *options):
        return super().new_member(name, "--grpc", self.server(), *options)


class Records(SpoolTest):
    def test_a_line_has_its_host_its_file_and_the_time_at_which_it_was_seen(self):
        before = time.time()
        add(self.at("access.log"), b"one\ntwo\n")
        self.await_stream(b"one\ntwo\n")
        records = self.records()
        self.assertEqual([(one["text"], one["clog.host"], one["clog.file"]) for one in records],
                         [(text, socket.gethostname(), "access.log") for text in ("one\n", "two\n")])
        self.assertTrue(before <= seconds_of(records[0]["producer_time"]) <= seconds_of(records[0]["time"]))

    def test_every_kind_of_open_appends_in_the_order_of_the_writes(self):
        kinds = (APPEND, os.O_WRONLY, os.O_RDWR, os.O_RDWR | os.O_APPEND, APPEND | os.O_TRUNC, APPEND | os.O_SYNC,
                 os.O_WRONLY | os.O_TRUNC | os.O_DSYNC)
        for order in kinds, kinds[::-1]:
            files = [self.open(f"{order[0]}.log", flags) for flags in order]
            for number, file in enumerate(files * 2):
                file.seek(0)
                file.write(b"%d\n" % number)
                file.truncate(0)
            self.assertEqual((read(self.at(f"{order[0]}.log")), os.fstat(files[0].fileno()).st_size), (b"", 0))
        self.await_stream(b"".join(b"%d\n" % number for number in range(2 * len(kinds))) * 2)

    def test_a_writer_that_clears_o_append_or_opens_its_file_again_overwrites_nothing(self):
        file = self.open("out")
        file.write(b"one\n")
        fcntl.fcntl(file, fcntl.F_SETFL, os.O_NONBLOCK)
        os.pwrite(file.fileno(), b"two\n", 0)
        self.run_program(["sh", "-c", 'exec >> mnt/log/spool/out; echo three > /dev/stdout; echo four'])
        self.await_stream(b"one\ntwo\nthree\nfour\n")

    def test_only_the_last_close_ends_an_unfinished_line(self):
        first, second = self.open("a"), self.open("a")
        first.write(b"one\ntw")
        os.fsync(first.fileno())
        first.close()
        self.await_stream(b"one\n")
        second.write(b"o\nthree")
        second.close()
        add(self.at("a"), b"four")
        add(self.at("a"), b"")
        self.await_stream(b"one\ntwo\nthree\nfour\n")

    def test_a_long_line_is_split_between_characters(self):
        fits, euros = b"x" * (RECORD_MAX - 1) + b"\n", "€".encode() * (RECORD_MAX // 3 + 10)
        file = self.open("a")
        for data in fits, euros, b"\n\0\xff\r\n\n":
            file.write(data)
        self.await_stream(fits + euros[:RECORD_MAX - 3] + b"\n" + euros[RECORD_MAX - 3:] + b"\n\0\xff\r\n\n")
        self.assertEqual(self.next(), 5)

    def test_sent_lines_take_no_room(self):
        file, lines = self.open("a"), numbered(0, 200000, 100)
        file.write(lines)
        self.await_stream(lines)
        until(lambda: os.stat(queues(self.member.spool)[0]).st_blocks * 512 < 5 << 20, what="the space is freed")
        file.close()
        until(lambda: not queues(self.member.spool), what="the closed file's queue is gone")


class BelowLevel3(SpoolTest):
    level = 2

    def test_records_have_no_attributes_and_the_level_stays(self):
        add(self.at("a"), b"one\n")
        self.await_stream(b"one\n")
        self.assertEqual(sorted(self.records()[0]), ["offset", "text", "time"])
        self.assertEqual(read(self.mount + "/status/level"), b"2\n")
        self.clog("status")
        self.assertIn("spool: below level 3, records have no attributes", self.complaint)


class Names(SpoolTest):
    def test_no_rotation_loses_repeats_or_garbles_a_line(self):
        old = self.open("a.log")
        old.write(b"1\n2")
        os.rename(self.at("a.log"), self.at("a.log.1"))
        old.write(b"\n")
        new = self.open("a.log", APPEND | os.O_EXCL)
        self.assertNotEqual(os.fstat(new.fileno()).st_ino, os.stat(self.at("a.log.1")).st_ino)
        self.assertEqual(os.fstat(old.fileno()).st_ino, os.stat(self.at("a.log.1")).st_ino)
        self.assertEqual(os.listdir(self.at("")), ["a.log.1", "a.log"])
        os.unlink(self.at("a.log.1"))
        old.write(b"3\n")
        self.assertEqual(os.fstat(old.fileno()).st_nlink, 0)
        new.write(b"4\n")
        os.truncate(self.at("a.log"), 0)
        add(self.at("b"), b"")
        self.assertEqual(outcome(kernel.renameat2, self.at("b"), self.at("a.log"), kernel.RENAME_NOREPLACE),
                         errno.EEXIST)
        os.rename(self.at("b"), self.at("a.log"))
        new.write(b"5\n")
        self.await_stream(b"1\n2\n3\n4\n5\n")
        self.assertEqual({one["clog.file"] for one in self.records()}, {"a.log"})
        self.assertEqual(os.listdir(self.at("")), ["a.log"])

    def test_locks_exclude(self):
        first, second = self.open("a.lck"), self.open("a.lck")
        fcntl.flock(first, fcntl.LOCK_EX)
        self.assertEqual(outcome(fcntl.flock, second, fcntl.LOCK_EX | fcntl.LOCK_NB), errno.EAGAIN)
        fcntl.lockf(first, fcntl.LOCK_EX)
        tries = "import fcntl; fcntl.lockf(open('mnt/log/spool/a.lck', 'a'), fcntl.LOCK_EX | fcntl.LOCK_NB)"
        self.run_program(["/usr/bin/python3", "-c", tries], status=1)
        first.close()
        fcntl.flock(second, fcntl.LOCK_EX)
        self.assertNotIn("excludes nobody", self.errors())

    def test_odd_names_stay_in_the_folder_and_in_the_header(self):
        names = ["-n", "...", "a b", "ä€", "x" * 200, "log", "state.0", "%s", "0" * 16 + ".times"]
        for name in names:
            add(self.at(name), b"x\n")
        self.await_stream(b"x\n" * len(names))
        self.assertEqual([one["clog.file"] for one in self.records()], names)
        self.member.hand_over()
        self.assertEqual(os.listdir(self.at("")), names)

    def test_refusals_have_their_reasons(self):
        add(self.at("a"), b"")
        os.mkdir(self.mount + "/other")
        for error, reason, call, *arguments in (
                (errno.EPERM, "turn the program's compression off", add, self.at("a.1.gz"), b""),
                (errno.EPERM, "turn the program's compression off", os.rename, self.at("a"), self.at("a.ZST")),
                (errno.ENAMETOOLONG, "at most 200 bytes", add, self.at("x" * 201), b""),
                (errno.EINVAL, "control characters", add, self.at("a\nb"), b""),
                (errno.EPERM, "spool/ cannot have folders", os.mkdir, self.at("b")),
                (errno.EPERM, "cannot create links", os.symlink, "a", self.at("b")),
                (errno.EXDEV, "into another log", os.rename, self.at("a"), self.at("a", "other")),
                (errno.EPERM, "only within its spool/", os.rename, self.at("a"), self.mount + "/log/keys/a")):
            self.assertEqual(outcome(call, *arguments), error, reason)
            self.assertIn(reason, self.errors().splitlines()[-1])
        self.assertEqual(os.listdir(self.at("")), ["a"])

    def test_at_the_limit_a_users_oldest_closed_file_goes(self):
        kept = self.open("open")
        for number in range(16384):
            add(self.at(str(number)), b"")
        self.assertEqual(os.listdir(self.at("")), ["open", *map(str, range(1, 16384))])
        self.assertEqual(ALICE.outcomes([(add, self.at("alice"), b"a\n")]), [0])
        self.await_stream(b"a\n")
        kept.write(b"b\n")
        self.await_stream(b"a\nb\n")


class Rights(SpoolTest):
    def test_only_the_owner_and_root_use_a_file(self):
        alices, bobs = self.at("alice"), self.at("bob")
        self.assertEqual(ALICE.outcomes([(add, alices, b"a\n"), (os.chmod, alices, 0o666)]), [0, 0])
        self.assertEqual(BOB.outcomes([(add, bobs, b""), (add, alices, b"b\n"), (read, alices), (os.unlink, alices),
                                       (os.rename, alices, self.at("c")), (os.rename, bobs, alices),
                                       (os.chown, alices, BOB.uid, -1)]), [0, *[errno.EACCES] * 5, errno.EPERM])
        os.chown(alices, BOB.uid, 4)
        self.member.stop()
        self.member.start()
        found = os.stat(alices)
        self.assertEqual((found.st_uid, found.st_gid, found.st_mode), (BOB.uid, 4, 0o100666))
        self.assertEqual((BOB.outcomes([(add, alices, b"b\n")]), ALICE.outcomes([(add, alices, b"c\n")])),
                         ([0], [errno.EACCES]))
        self.await_stream(b"a\nb\n")

    def test_the_lines_of_a_removed_right_stay_until_it_is_back(self):
        roots = self.open("shared")
        os.chown(self.at("shared"), ALICE.uid, -1)
        with users.acting_as(ALICE.uid):
            alices = self.open("shared")
        alices.write(b"1\n")
        self.await_stream(b"1\n")
        self.clog("status")
        self.assertEqual(self.complaint, "", "cron would mail it, although all is well")
        self.shell(f"echo 'p, user:{BOB.uid}, *, produce' > mnt/acl")
        self.assertEqual(ALICE.outcomes([(add, self.at("shared"), b"x\n"), (add, self.at("new"), b"x\n")]),
                         [errno.EACCES] * 2)
        alices.write(b"4\n")
        self.await_gauge("clog_spool_held_bytes", 2)
        roots.write(b"2\n")
        self.assertEqual(BOB.outcomes([(add, self.at("bob"), b"3\n")]), [0])
        self.await_stream(b"1\n2\n3\n")
        self.clog("status")
        self.assertRegex(self.complaint, "spool: 2 bytes for 'log' stay in .*their user lacks the right 'produce'")
        self.assert_told(self.member, "event=spool_held", 1)
        self.shell("echo 'p, user:*, *, produce' > mnt/acl")
        self.await_stream(b"1\n2\n3\n4\n")

    def test_the_lines_of_a_removed_log_reach_no_new_log_of_its_name(self):
        os.mkdir(self.mount + "/app")
        old = self.open("a", log="app")
        os.rmdir(self.mount + "/app")
        os.mkdir(self.mount + "/app")
        old.write(b"old\n")
        os.fsync(old.fileno())
        self.assertEqual(os.listdir(self.at("", "app")), [])
        add(self.at("a", "app"), b"new\n")
        old.close()
        for turn in range(2):
            self.await_stream(b"new\n", "app")
            self.await_gauge("clog_spool_held_bytes", 4)
            self.member.hand_over()
        folder = until(lambda: re.search(r"stay in (\S+): the log was removed", self.status()))[1]
        self.assertEqual(self.shell(f"cat {folder}/*-*; rm -r {folder}"), b"old\n")
        self.await_gauge("clog_spool_held_bytes", 0)

    def test_a_compacted_log_refuses_the_open_and_holds_the_lines_of_open_files(self):
        file = self.open("a")
        self.shell("echo yes > mnt/log/compact")
        self.assertEqual([outcome(add, self.at(name), b"x\n") for name in "ab"], [errno.ENODATA] * 2)
        file.write(b"one\n")
        self.await_gauge("clog_spool_held_bytes", 4)
        self.shell("echo no > mnt/log/compact")
        self.await_stream(b"one\n")

    def test_lines_wait_at_a_cap(self):
        self.fill_to_cap()
        add(self.at("a"), b"one\n")
        until(lambda: re.search("4 bytes for 'log' have waited .* cap", self.status()), what=self.status)
        self.shell("echo 2 > mnt/log/first")
        self.await_stream(b"one\n")


class Costs(SpoolTest):
    def test_appends_and_closes_send_no_request(self):
        file = self.open("a")
        file.write(b"x\n")
        before = metric(self.mount, "clog_fuse_requests_total")
        for _ in range(1000):
            file.write(b"x\n")
            os.close(os.dup(file.fileno()))
        requests = metric(self.mount, "clog_fuse_requests_total") - before
        self.assertIn(requests - (0 if PASSES else 1000), range(50))  # reading the metrics takes a few
        self.assertIn("by passthrough" if PASSES else "needs Linux 6.9", self.status())
        self.await_stream(b"x\n" * 1001)

    def test_many_files_and_opens_share_few_queues_and_ids(self):
        for number in range(600):
            add(self.at(str(number % 3)), b"x\n")
        self.await_stream(b"x\n" * 600)
        self.assertLess(len(queues(self.member.spool)), 60)
        self.assertLess(len({one["time"] for one in self.records()}), 200)

    def test_an_idle_spool_waits_for_an_event(self):
        def watches():
            return sum(b"inotify wd:" in read(path) for path in glob.glob(f"/proc/{self.member.process.pid}/fdinfo/*")
                       if os.path.exists(path))
        file = self.open("a")
        for count in 1, 2:
            until(lambda: outcome(watches) == 0 and watches(), what="the spool rests")
            file.write(b"x\n")
            self.await_stream(b"x\n" * count)

    def test_the_loop_never_touches_the_spools_folder(self):
        with LoopTrace(self, self.member.process.pid) as trace:
            for flags in APPEND, os.O_WRONLY | os.O_SYNC:
                add(self.at("a"), b"x\n", flags)
                os.chmod(self.at("a"), 0o600)
                os.rename(self.at("a"), self.at("b"))
                os.unlink(self.at("b"))
            self.await_stream(b"x\nx\n")
            until(lambda: not queues(self.member.spool), what="the queues are gone")
        self.assertEqual(trace.breaches([r"clone3?\(.*CLONE_VFORK"]), [])  # an errand about a reader


class Options(SpoolTest):
    def refusal(self, *options):
        self.run_program([os.environ["CLOGD"], "--data", "other", "--mount", "m", *options, "--check"], status=2)
        return self.complaint

    def test_an_unusable_spool_is_refused_with_its_cause(self):
        os.mkdir(self.member.folder + "/open")
        os.chmod(self.member.folder + "/open", 0o1777)
        for reason, *options in (("another process uses this spool", "--spool", self.member.spool),
                                 ("cannot be inside the mount", "--spool", "m/spool"),
                                 ("cannot create the spool", "--spool", "missing/spool"),
                                 ("it is not a folder", "--spool", "said"),
                                 ("all users may write to it", "--spool", "open"),
                                 ("at least 1MiB", "--spool", "s", "--spool-size", "1000")):
            self.assertIn(reason, self.refusal(*options))

    def test_the_spool_of_cluster_init_is_left_out_where_no_installation_provides_for_it(self):
        def has_spool_and_warning(preparation):
            script = f"""mount -t tmpfs none /var/spool; {preparation}
                "$CLOGD" --data other --mount m --guard no --spool /var/spool/clog/member 2> other.said &
                until ls m/status 2> /dev/null; do kill -0 $!; done; kill $!; wait $!"""
            names = self.run_program(["unshare", "--mount", "sh", "-ec", script]).split()
            return b"spool" in names, b"event=spool_unused" in read(self.member.folder + "/other.said")

        self.assertEqual(has_spool_and_warning(""), (False, True))
        self.assertEqual(has_spool_and_warning("mkdir /var/spool/clog"), (True, False))

    def test_a_mount_without_a_spool_has_no_such_folder(self):
        plain = member.Member("plain")
        self.members.append(plain)
        plain.start()
        self.assertEqual([outcome(os.stat, plain.path(name)) for name in ("log/spool", "status/spool")],
                         [errno.ENOENT] * 2)
        self.assertNotIn("spool", os.listdir(plain.path("log")) + os.listdir(plain.path("status")))
        self.assertIn("--spool DIR", read(plain.path("status/errors")).decode())
        self.assertIn("spool", os.listdir(self.mount + "/log"))

    def test_the_mounts_of_a_process_share_its_spool(self):
        second = self.member.folder + "/second"
        self.member.stop()
        self.member.options += ("--mount", second)
        self.member.start()
        until(lambda: member.mounts(second))
        here = self.open("a")
        with open(second + "/log/spool/a", "ab", buffering=0) as there:
            here.write(b"on")
            there.write(b"tw")
            self.member.hand_over()
            here.write(b"e\n")
            self.await_stream(b"one\n")
            there.write(b"o\n")
        self.await_stream(b"one\ntwo\n")


if __name__ == "__main__":
    member.main()
