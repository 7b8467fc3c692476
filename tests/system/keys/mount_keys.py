"""The folder keys/: at a member, at a follower and at a clog mount."""

import ctypes
import errno
import fcntl
import os
import subprocess
import unittest

import search_path  # noqa: F401
import cluster
import member
import users
from caller_setting import UNSEEN, by_setting
from effort import thorough
from handover import RESENDS
from keeper import ENDED, KeptMember
from keys_folder import Keys
from member import read, root_only, soak
from remote_mount import RemoteMount
from users import outcome, write
from wait import until
from watcher import Watcher

ADDRESS = "127.0.0.1:8404"
VALUE_MAX = 1_044_480
MEMORY_MAX = 64 << 20
TEMPORARY_MAX = 1024
MKSTEMP = os.O_RDWR | os.O_CREAT | os.O_EXCL
LIBC = ctypes.CDLL(None, use_errno=True)


def rename_if_absent(source, target):
    here = -100  # AT_FDCWD
    failed = LIBC.renameat2(here, source.encode(), here, target.encode(), 1) != 0
    return ctypes.get_errno() if failed else 0


def metric(mount, name):
    return int(read(mount + "/status/metrics").split(b"\n" + name + b" ")[1].split()[0])


class Uses:
    """What holds at any mount. `here` is that mount, and `there` another one, or the same."""

    def in_folder(self, keys, script, **options):
        return self.shell(f"cd {keys.folder} && {script}", **options)

    def try_all(self, mount, other):
        for use in (self.values, self.versions, self.conditions, self.renames, self.closes, self.watching):
            with self.subTest(use=use.__name__):
                use(Keys(mount, use.__name__).create(), Keys(other, use.__name__))
        self.dropping(Keys(mount, "jobs").create(compact=False))

    def values(self, here, there):
        here.put("a", b"one")
        self.assertEqual((there.names(), there.get("a"), there.version("a")), (["a"], b"one", 0))
        there.put("a", b" two", "ab")
        here.put("a", b"ON", "r+b")
        os.truncate(here.path("a"), 5)
        self.assertEqual(os.stat(there.path("a")).st_size, 5)
        os.unlink(there.path("a"))
        self.assertEqual([outcome(call, here.path("a")) for call in (os.stat, read, os.unlink)], [errno.ENOENT] * 3)
        self.assertEqual(here.news(),
                         [("a", b"one"), ("a", b"one two"), ("a", b"ONe two"), ("a", b"ONe t"), ("a", None)])
        names = ["%2E", ".env", "50% ü", "a%2Fb", "v%402", "x" * 255]
        for name in names:
            here.put(name, b"")
        self.assertEqual((here.names(), there.names()), (names, names))  # the first waits for commits after their close
        self.assertEqual([key for key, _ in here.news()], [".", ".env", "50% ü", "a/b", "v@2", "x" * 255])
        here.put("big", bytes(VALUE_MAX))
        self.assertEqual(outcome(here.put, "big", b"x" * (VALUE_MAX + 1)), errno.EMSGSIZE)
        self.assertEqual(there.get("big"), bytes(VALUE_MAX))

    def versions(self, here, there):
        """An open file keeps its version, size included, and nobody sees a draft."""
        here.put("a", b"the first")
        with open(here.path("a"), "wb", buffering=0) as draft, open(here.path("a"), "rb", buffering=0) as old:
            draft.write(b"new")
            self.assertEqual((here.get("a"), os.fstat(draft.fileno()).st_size), (b"the first", 3))
            os.fsync(draft.fileno())
            self.assertEqual((there.get("a"), os.stat(here.path("a")).st_size, here.version("a")), (b"new", 3, 1))
            self.assertEqual((os.fstat(old.fileno()).st_size, os.getxattr(old.fileno(), "user.clog.offset"),
                              old.read()),
                             (9, b"0", b"the first"))
        self.assertEqual(len(here.news()), 2)
        adders = [self.spawn(["sh", "-c", f"for i in 1 2 3 4 5; do echo {n}$i >> {keys.path('all')}; done"])
                  for n, keys in enumerate([here, there] * 2)]
        self.assertEqual([adder.wait() for adder in adders], [0] * 4)
        there.names()  # waits for commits that follow their close
        self.assertEqual(sorted(here.get("all").split()), [b"%d%d" % (n, i) for n in range(4) for i in range(1, 6)])

    def conditions(self, here, there):
        here.put("a@none", b"0")
        self.assertEqual([outcome(there.put, name, b"no") for name in ("a@none", "a@1", "b@0")], [errno.EEXIST] * 3)
        self.assertEqual([outcome(there.put, name, b"no") for name in ("a@", "@0")], [errno.EINVAL] * 2)
        there.put("a@0", b"1")
        # Each of these passes its check at the open, and is overtaken before the close.
        for name, mode, key in ("a@1", "wb", "a"), ("a", "r+b", "a"), ("b", "xb", "b"), ("c@none", "wb", "c"):
            loser = open(here.path(name), mode)
            loser.write(b"lost")
            self.run_program(["tee", there.path(key)], b"won", close_fds=True)
            self.assertEqual((outcome(loser.close), here.get(key)), (errno.EEXIST, b"won"))
        racers = [self.spawn(["sh", "-C", "-c", f"echo {n} > {keys.path('lock')}"], stderr=subprocess.DEVNULL)
                  for n, keys in enumerate([here, there] * 2)]
        winners = [b"%d\n" % n for n, racer in enumerate(racers) if racer.wait() == 0]
        self.assertEqual(winners, [here.get("lock")])

    def renames(self, here, there):
        here.put("a", b"1")
        here.put("b", b"2")
        self.assertEqual(rename_if_absent(here.path("a"), here.path("b")), errno.EEXIST)
        self.assertEqual(outcome(os.rename, here.path("a"), here.path("b@0")), errno.EEXIST)
        os.rename(here.path("a"), here.path("b@1"))
        self.assertEqual(rename_if_absent(here.path("b"), here.path("c")), 0)
        self.assertEqual(here.news()[2:], [("b", b"1"), ("a", None), ("c", b"1"), ("b", None)])
        with open(here.path("new"), "wb") as file:  # renamed before its buffer is written
            file.write(b"late")
            os.chmod(here.path("new"), 0o600)
            os.rename(here.path("new"), here.path("c"))
        with open(here.path("regretted"), "wb") as file:
            file.write(b"never")
            os.unlink(here.path("regretted"))
        self.assertEqual((here.news(), there.names()), ([("c", b"late")], ["c"]))

    def closes(self, here, _):
        """Only the close that completes a file commits it."""
        script = "'echo a; echo note >&2; echo b'"
        self.in_folder(here, f"{{ echo a; /bin/echo b; }} > group; : > empty; bash -c {script} 2> /dev/null > script")
        self.assertEqual(here.news(), [("group", b"a\nb\n"), ("empty", b""), ("script", b"a\nb\n")])
        for name in "group", "new":
            killed = self.spawn(["tee", here.path(name)], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            with killed.stdin, killed.stdout:
                for _ in range(2):  # it writes to its output first
                    os.write(killed.stdin.fileno(), b"half")
                    os.read(killed.stdout.fileno(), 4)
                is_shown = UNSEEN and name == "new"  # a new file is there for its writer, who could be anybody
                self.assertEqual(outcome(os.stat, here.path("new")), 0 if is_shown else errno.ENOENT)
                killed.kill()
                killed.wait()
        halves = [(name, value[:4]) for name, value in here.news()]  # the second write may have come, or not
        self.assertEqual((halves, here.get("group")[:4]),
                         by_setting(([], b"a\nb\n"), unseen=([("group", b"half"), ("new", b"half")], b"half")))

    def watching(self, here, there):
        with Watcher(here.folder) as folder:
            there.put("a", b"1")
            self.assertEqual(folder.wait_for("modify a"), ["create a", "modify a"])
            with Watcher(here.path("a")) as file, open(here.path("a"), "rb"):
                for value in b"2", b"3":  # the second finds the name at another node
                    there.put("a", value)
                    file.wait_for("modify")
                    self.assertEqual(here.get("a"), value)
                    file.take()
            os.rename(there.path("a"), there.path("b"))
            if here.log != there.log:
                self.assertIn("create b", folder.wait_for("delete a"))

    def dropping(self, jobs):
        self.in_folder(jobs, "echo 1 > a; echo 2 > a; echo 3 >> a; { echo 4; echo >&2; echo 5; } 2> /dev/null > b")
        jobs.put("c.tmp", b"6")
        self.assertEqual((jobs.names(), jobs.get("c.tmp")), (["c.tmp"], b"6"))
        os.replace(jobs.path("c.tmp"), jobs.path("c"))
        self.assertEqual(jobs.news(), [("a", b"1\n"), ("a", b"2\n"), ("a", b"3\n"), ("b", b"4\n5\n"), ("c", b"6")])
        self.assertEqual((jobs.names(), outcome(jobs.get, "a"), outcome(jobs.get, "c")),
                         ([], errno.ENOENT, errno.ENOENT))
        self.assertEqual(outcome(jobs.put, "a@none", b""), errno.EMEDIUMTYPE)


class AtAMember(member.MemberTest, Uses):
    starts = False

    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", ADDRESS, "--allow-other", "--mode", "666")
        os.chmod(self.member.folder, 0o755)
        self.member.start()

    def clog(self, log, *words, **options):
        return self.run_program([cluster.clog(), "--server", ADDRESS, "--log", log, *words], **options)

    def test_all_uses_and_the_events_of_failures(self):
        self.try_all(self.mount, self.mount)
        self.assert_told(self.member, "event=callers_foreign" if UNSEEN else "was killed before it closed the file")
        self.assert_told(self.member, "the key does not have the expected version")
        self.assertGreaterEqual(metric(self.mount, b'clog_events_total{event="key_failed"}'), by_setting(6, unseen=4))
        self.assertNotIn("inotify_failed", self.member.told())

    def test_writes_after_a_killed_writer_fail_for_good(self):
        """Not with EINTR, after which most programs try again."""
        self.shell("cd mnt; mkdir cfg; echo 1 > cfg/compact; echo old > cfg/keys/a")
        path = self.mount + "/cfg/keys/a"
        with open(path, "wb", buffering=0) as file:
            subprocess.run(["sh", "-c", "echo half; kill -9 $$"], stdout=file, timeout=60, check=False)
            calls = (LIBC.write, b"more", 4), (LIBC.ftruncate, ctypes.c_long(7))
            errors = [ctypes.get_errno() if call(file.fileno(), *more) < 0 else 0 for call, *more in calls]
        self.assertEqual((errors, read(path)), by_setting(([errno.EIO] * 2, b"old\n"), unseen=([0, 0], b"half\nmo")))

    def test_all_uses_at_a_clog_mount(self):
        far = RemoteMount(self, "--server", ADDRESS)
        self.try_all(far.mount, self.mount)
        self.assertEqual(outcome(write, far.mount + "/values/append"), errno.ENODATA)
        self.assert_told(far, "event=append_keyless")

    def test_a_listing_has_each_key_once_and_leaves_out_long_names(self):
        keys = Keys(self.mount, "cfg").create()
        names = [f"{number:0200}" for number in range(20000 if soak() else 400)]
        for name in names:
            keys.put(name, b"v")
        self.clog("cfg", "key", "put", "0/" + "0" * 300, "long")
        found = []
        with os.scandir(keys.folder) as entries:
            for entry in entries:
                self.assertEqual((entry.stat().st_size, entry.stat().st_ino), (1, entry.inode()))
                found.append(entry.name)
                if len(found) % 100 == 0:
                    os.unlink(entry.path)
                    self.assertEqual(outcome(os.stat, entry.path), errno.ENOENT)
        self.assertEqual(found, names)
        self.assert_told(self.member, "event=key_unlisted")

    def test_the_other_files_of_a_compacted_log(self):
        keys = Keys(self.mount, "cfg").create()
        keys.put("a", b"1")
        self.assertEqual([read(f"{keys.log}/{name}") for name in ("compact", "expire_keys")], [b"1\n", b"0\n"])
        self.assertEqual([outcome(write, f"{keys.log}/{name}", b"1\n") for name in ("append", "lines", "first")],
                         [errno.ENODATA, errno.ENODATA, errno.EPERM])
        self.assert_told(self.member, "event=append_keyless")
        self.assert_told(self.member, "event=admin_failed file=cfg/first")
        self.assertEqual(outcome(os.rmdir, keys.log), errno.ENOTEMPTY)
        write(keys.log + "/expire_keys", b"1")
        write(keys.log + "/first", b"1")
        self.assertEqual(keys.names(), [])
        draft = open(keys.path("a"), "wb")
        draft.write(b"2")
        os.rmdir(keys.log)
        self.assertEqual(outcome(draft.close), errno.EIDRM)

    def test_open_files_and_temporary_ones_have_limits(self):
        keys = Keys(self.mount, "cfg").create()
        keys.put("big", bytes(VALUE_MAX))
        files = [open(keys.path("big"), "rb") for _ in range(MEMORY_MAX >> 20)]
        self.assertEqual(outcome(keys.get, "big"), errno.ENOMEM)
        for file in files:
            file.close()
        until(lambda: outcome(keys.get, "big") == 0)
        jobs = Keys(self.mount, "jobs").create(compact=False)
        for number in range(TEMPORARY_MAX):
            os.close(os.open(jobs.path(f"tmp{number}"), MKSTEMP, 0o600))
        self.assertEqual(outcome(os.open, jobs.path("tmp"), MKSTEMP, 0o600), errno.ENFILE)
        self.assertEqual((len(jobs.names()), jobs.news()), (TEMPORARY_MAX, []))
        self.assertEqual(self.member.stop(), 0)  # nobody has renamed them, so they become jobs now
        self.member.start()
        self.assertEqual((int(read(jobs.log + "/next")), jobs.names()), (TEMPORARY_MAX, []))

    def test_rights_are_the_logs(self):
        self.assertEqual(self.member.stop(), 0)
        self.member.options += ("--inotify", "no")  # see the next test
        self.member.start()
        keys = Keys(self.mount, "cfg").create()
        keys.put("a", b"secret")
        jobs = Keys(self.mount, "jobs").create(compact=False)
        jobs.put("a.tmp", b"root's")
        producer, consumer, both = (users.User(uid, uid) for uid in (61011, 61012, 61013))
        rules = [(producer, "produce"), (consumer, "consume"), (both, "produce"), (both, "consume")]
        self.shell("cat > mnt/acl", feed="".join(f"p, user:{user.uid}, *, {right}\n" for user, right in rules).encode())
        calls = [(keys.get, "a"), (keys.names,), (keys.put, "a", b"1", "ab"), (keys.put, "a@0", b"2"),
                 (keys.put, "a", b"3"), (os.utime, keys.path("a"), (1, 1)), (os.unlink, keys.path("a"))]
        no = errno.EACCES
        self.assertEqual(users.OTHER.outcomes(calls), [no] * 7)
        self.assertEqual(consumer.outcomes(calls[:5] + calls[6:]), [0, 0, no, no, no, no])
        self.assertEqual(producer.outcomes(calls), [errno.ENOENT, no, no, no, 0, 0, no])
        self.assertEqual(both.outcomes([*calls, (jobs.get, "a.tmp")]), [0, 0, 0, errno.EEXIST, 0, 0, 0, errno.ENOENT])
        self.assertEqual([value for _, value in keys.news()], [b"secret", b"3", b"31", b"3", None])

        def version():
            with open(keys.path("a"), "wb") as file:
                os.getxattr(file.fileno(), "user.clog.offset")
        self.assertEqual(producer.outcomes([(version,)]), [no])

    @root_only  # any other clogd has to show itself as the owner for a moment
    def test_the_event_for_a_write_leaves_the_file_its_writers(self):
        """The event looks the file up, too. cp -p needs to own the file."""
        keys = Keys(self.mount, "cfg").create()
        write(self.member.path("acl"), b"p, user:61011, *, produce\n")
        calls = [(keys.put, "a", b"3")] + [(os.utime, keys.path("a"), (1, 1))] * 20
        self.assertEqual(set(users.User(61011, 61011).outcomes(calls * 200)), {0})

    def test_a_job_that_was_created_to_be_read_can_be_reopened_locked_and_written(self):
        os.mkdir(self.member.path("jobs"))
        first = os.open(self.member.path("jobs/keys/job"), os.O_RDONLY | os.O_CREAT)
        with open(f"/proc/self/fd/{first}", "wb", buffering=0) as file:
            os.close(first)
            read(self.member.path("jobs/next"))  # by now the mount has seen the release
            file.truncate(0)
            fcntl.flock(file, fcntl.LOCK_EX)
            file.write(b"work\n")
        self.assertEqual(read(self.member.path("jobs/stream")), b"work\n")


class SeveralUsers(member.MemberTest):
    """No user takes what belongs to all, or learns names from events."""

    starts = False
    producer, consumer = users.User(61011, 61011), users.User(61012, 61012)

    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, *options))
        return self.members[-1]

    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", ADDRESS, "--allow-other", "--mode", "666")
        os.chmod(self.member.folder, 0o755)
        self.member.start()
        self.keys = Keys(self.mount, "cfg").create()
        self.elsewhere("put", "a", "1")  # before the kernel knows the folder, so without events

    def grant(self, *rules):
        self.shell("cat > mnt/acl", feed="".join(f"p, user:{user.uid}, *, {right}\n" for user, right in rules).encode())

    def elsewhere(self, *words):
        self.run_program([cluster.clog(), "--server", ADDRESS, "--log", "cfg", "key", *words])

    def test_temporary_files_leave_memory_for_others_also_after_a_hand_over(self):
        jobs = Keys(self.mount, "jobs").create(compact=False)
        puts = [(jobs.put, f"{number}.part", bytes(600_000)) for number in range(66)]
        self.assertEqual(self.producer.outcomes(puts[:65]), [0] * 64 + [errno.ENOMEM])
        self.assertEqual(self.consumer.outcomes(puts[:33]), [0] * 32 + [errno.ENOMEM])
        self.assert_told(self.member, "has reached the mount's memory quota")
        self.member.hand_over()
        self.assertEqual((self.keys.get("a"), len(jobs.names())), (b"1", 98))
        self.assertEqual(self.producer.outcomes([puts[65], (self.keys.get, "a"), (jobs.names,)]), [errno.ENOMEM, 0, 0])
        for name in jobs.names():
            os.unlink(jobs.path(name))
        self.assertEqual(self.producer.outcomes(puts[:1]), [0])

    def test_one_user_cannot_take_all_temporary_files_or_all_open_keys(self):
        jobs = Keys(self.mount, "jobs").create(compact=False)
        puts = [(jobs.put, f"{number}.part", b"") for number in range(TEMPORARY_MAX + 1)]
        self.assertEqual(self.producer.outcomes(puts), [0] * TEMPORARY_MAX + [errno.ENFILE])
        self.assert_told(self.member, "event=limit_reached pool=mount_temporary_files")
        self.keys.put("big", bytes(VALUE_MAX))
        for _ in range(MEMORY_MAX >> 20):
            self.enterContext(open(self.keys.path("big"), "rb"))
        self.assertEqual(self.consumer.outcomes([puts[0], (self.keys.get, "big"), (self.keys.names,)]), [0, 0, 0])

    def test_a_watch_takes_a_right(self):
        self.grant((self.producer, "produce"), (self.consumer, "consume"))
        os.stat(self.keys.folder)  # so that the kernel knows it
        self.assertEqual(users.OTHER.outcomes([(Watcher, self.keys.folder)]), [errno.EACCES])
        self.assertEqual(self.consumer.outcomes([(Watcher, self.keys.folder)]), [0])
        looks = [(os.stat, f"{self.keys.log}/{name}") for name in ("parts", "readers")]
        for user in self.consumer, self.producer:  # as `ls -l` does
            self.assertEqual(user.outcomes(looks), [0, 0])
        with Watcher(self.keys.folder) as folder:
            self.elsewhere("put", "b", "1")
            self.assertEqual(folder.wait_for("modify b"), ["create b", "modify b"])

    def test_events_have_no_names_while_a_producer_may_be_watching(self):
        self.grant((self.producer, "produce"))
        with Watcher(self.keys.folder) as folder:
            self.assertEqual(self.producer.outcomes([(Watcher, self.keys.folder)]), [0])
            self.keys.put("own", b"")  # the kernel names it anyway
            folder.wait_for("modify own")
            with Watcher(self.keys.path("a")) as file:
                self.elsewhere("put", "a", "2")
                file.wait_for("modify")
            self.assertEqual(set(folder.take()) - {"modify own"}, {"modify"})
            self.assert_told(self.member, "events for cfg/keys will omit key names to hide them from user 61011")
            self.member.hand_over()
            self.elsewhere("put", "secret", "1")
            self.assertEqual(folder.wait_for("modify"), ["modify"])
            self.grant((self.producer, "*"))
            self.elsewhere("put", "b", "1")
            folder.wait_for("create b")

    def test_events_have_no_names_once_a_watcher_has_lost_its_right(self):
        with Watcher(self.keys.folder) as folder:
            self.assertEqual(self.consumer.outcomes([(Watcher, self.keys.folder)]), [0])
            self.elsewhere("put", "b", "1")
            folder.wait_for("modify b")
            self.grant((self.producer, "produce"))
            self.elsewhere("remove", "b")
            self.assertEqual(folder.wait_for(""), ["modify"])


class AtAFollower(cluster.ClusterTest, Uses):
    certificates = False

    def test_all_uses_and_an_outage(self):
        leader = self.leading()
        follower, third = (one for one in self.members if one is not leader)
        self.try_all(follower.mount, leader.mount)
        if thorough():  # each waits 10 s for a leader
            leader.kill()
            third.kill()
            for log in "values", "jobs":
                self.assertEqual(outcome(os.open, Keys(follower.mount, log).path("a"), os.O_WRONLY | os.O_CREAT),
                                 errno.EHOSTUNREACH)
            self.assertEqual(Keys(follower.mount, "jobs").names(), [])


class Restarts(member.MemberTest):
    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, *options))
        return self.members[-1]

    def setUp(self):
        super().setUp()
        self.keys = Keys(self.mount, "cfg").create()
        self.keys.put("a", b"old")
        self.folder = self.enterContext(Watcher(self.keys.folder))
        self.reader = self.enterContext(open(self.keys.path("a"), "rb", buffering=0))

    def test_open_files_and_watchers_outlast_a_hand_over(self):
        keys = self.keys
        draft = self.enterContext(open(keys.path("a"), "wb", buffering=0))
        draft.write(b"half")
        jobs = Keys(self.mount, "jobs").create(compact=False)
        jobs.put("b.tmp", b"kept")
        keys.put("b", b"")
        with os.scandir(keys.folder) as entries, Watcher(keys.path("a")) as file:
            self.assertEqual(next(entries).name, "a")
            self.member.hand_over()
            self.assert_told(self.member, "event=mount_continued")
            self.assertEqual([entry.name for entry in entries], ["b"])
            draft.write(b" and half")
            file.take()
            draft.close()
            file.wait_for("modify")
        os.rename(jobs.path("b.tmp"), jobs.path("b"))
        keys.put("c", b"")  # without a write, so only the mount raises the event
        self.folder.wait_for("modify c")
        self.assertEqual((self.reader.read(), keys.get("a"), jobs.news()), (b"old", b"half and half", [("b", b"kept")]))

    @unittest.skipIf(UNSEEN, "the mount does not outlive a crash")
    def test_a_crash_fails_open_files_and_leaves_the_old_value(self):
        # Not this process: the next clogd would inherit the draft, and wait for itself to answer the close.
        writer = self.spawn(["tee", self.keys.path("a")], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE)
        for _ in range(2):  # it writes to its output first
            os.write(writer.stdin.fileno(), b"half")
            os.read(writer.stdout.fileno(), 4)
        if RESENDS:
            self.member.kill()
            self.member.start()
            self.assertEqual(outcome(self.reader.read, 1), errno.EIO)
            self.assertIn(b"Input/output error", writer.communicate()[1])
            self.assert_told(self.member, "clogd crashed while the file was being written")
            self.keys.put("b", b"")
            self.folder.wait_for("modify b")
        else:
            self.reader.close()  # as for the draft: before Linux 5.16 every close waits for an answer
            self.member.crash_and_mount_anew(self, self.keys.path("a"), b"o")
            self.assertRegex(writer.communicate()[1], ENDED)
        self.assertEqual(self.keys.get("a"), b"old")


if __name__ == "__main__":
    member.main()
