"""An open file of a key is one version, whoever else has the key open and however it was reached."""

import contextlib
import ctypes
import errno
import fcntl
import mmap
import os
import signal
import subprocess
import sys
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import search_path  # noqa: F401
import cluster
import member
from caller_setting import UNSEEN
from keeper import KeptMember
from keys_folder import Keys
from member import read
from users import outcome, write
from wait import until

HTTP = "127.0.0.1:8080"
LIBC = ctypes.CDLL(None)
MS_BIND, MNT_DETACH = 4096, 2
# Prints how many of its opens were exact, until its input ends. Each version has its own size and one repeated byte.
READERS = """
import mmap, os, sys, threading
def look():
    while not done:
        file = os.open(sys.argv[1], os.O_RDONLY)
        size, value = os.fstat(file).st_size, os.pread(file, 1 << 20, 0)
        with mmap.mmap(file, size, mmap.MAP_PRIVATE, mmap.PROT_READ) as mapped:
            assert mapped[:] == value == bytes([size % 251]) * size, (size, len(value))
        assert sizes.setdefault(os.getxattr(file, "user.clog.offset"), size) == size
        os.close(file)
        os.stat(sys.argv[1])
done, sizes = False, {}
threads = [threading.Thread(target=look) for _ in range(4)]
for thread in threads: thread.start()
print(flush=True)
sys.stdin.read()
done = True
for thread in threads: thread.join()
print(len(sizes))
"""


def view(file):
    """The size, the version and the bytes of an open file, each by another system call."""
    size = os.fstat(file).st_size
    with mmap.mmap(file, size, mmap.MAP_PRIVATE, mmap.PROT_READ) as mapped:
        return size, int(os.getxattr(file, "user.clog.offset")), os.pread(file, 99, 0), mapped[:]


def inode_at_open(path):
    with open(path, "rb") as file:
        return os.fstat(file.fileno()).st_ino


def in_thread(call, *arguments):
    with ThreadPoolExecutor(1) as pool:
        return pool.submit(call, *arguments).result()


class Versions(member.MemberTest):
    starts = False

    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, "--http", HTTP))
        return self.members[-1]

    def setUp(self):
        super().setUp()
        self.member.start()
        self.keys = Keys(self.mount, "cfg").create()
        self.path = self.keys.path("a")
        self.put(b"one")

    def put(self, value, key="a"):
        """Behind the mount's back."""
        request = urllib.request.Request(f"http://{HTTP}/v1/logs/cfg/keys/{key}", value, method="PUT")
        urllib.request.urlopen(request, timeout=60).close()

    def put_all(self, keys):
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(lambda key: self.put(b"new", key), keys))

    def open(self, path=None, flags=os.O_RDONLY):
        file = os.open(path or self.path, flags)
        self.addCleanup(os.close, file)
        return file

    def test_one_process_has_three_versions_and_a_draft_open(self):
        first = self.open()
        self.put(b"second")
        second = self.open()
        self.put(b"3")
        third, draft = self.open(), self.open(flags=os.O_RDWR)
        os.write(draft, b"a draft")
        for hands_over in False, True:
            inodes = [os.fstat(file).st_ino for file in (first, second, third)]
            if hands_over:
                self.member.hand_over()
            self.assertEqual([in_thread(view, file) for file in (first, second, third)],
                             [(3, 0, b"one", b"one"), (6, 1, b"second", b"second"), (1, 2, b"3", b"3")])
            self.assertEqual((in_thread(os.fstat, draft).st_size, os.pread(draft, 99, 0)), (7, b"a draft"))
            self.assertEqual([os.fstat(file).st_ino for file in (first, second, third)], inodes)
            self.assertEqual((len(set(inodes)), os.stat(self.path).st_ino), (3, inodes[2]))

    def test_many_open_versions_have_other_inode_numbers_than_the_first(self):
        with open(self.path, "rb") as first:
            for number in range(100):  # more than there are generations
                self.put(b"x" * (number + 1))
                self.assertNotEqual(os.fstat(self.open()).st_ino, os.fstat(first.fileno()).st_ino)
            self.assertEqual(view(first.fileno()), (3, 0, b"one", b"one"))

    def test_the_inode_number_stays_unless_a_reader_has_to_notice(self):
        inode = os.stat(self.path).st_ino
        self.put(b"two")
        self.assertEqual(os.stat(self.path).st_ino, inode)
        self.open()
        self.put(b"three")
        self.assertNotEqual(os.stat(self.path).st_ino, inode)

    def test_an_open_gets_the_inode_number_that_its_stat_has_shown(self):
        """cp and vim give up otherwise. That takes the id of the thread."""
        for flags in os.O_RDONLY, os.O_WRONLY:
            with open(self.path, "rb"):
                inode = os.stat(self.path).st_ino
                self.put(b"changed")
                self.assertEqual(os.fstat(self.open(flags=flags)).st_ino == inode, not UNSEEN)

    def test_other_lookups_between_a_stat_and_its_open_do_not_disturb_them(self):
        """Among so many keys, some have the same place in the mount's table of recent lookups."""
        names = [f"k{number}" for number in range(300)]
        paths = [self.keys.path(name) for name in names]
        self.put_all(names)
        for path in paths:
            self.open(path)
        shown = [os.stat(path).st_ino for path in paths]
        self.put_all(names)
        self.assertEqual({inode_at_open(path) == inode for path, inode in zip(paths, shown)}, {not UNSEEN})

    def test_threads_get_exact_versions_beside_a_writer_and_hand_overs(self):
        self.keys.put("a", b"\1")
        readers = self.spawn([sys.executable, "-c", READERS, self.path], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                             stderr=subprocess.PIPE)
        readers.stdout.readline()
        for number in range(1, 301):
            size = number * 7919 % 20000 + 1
            self.keys.put("a", bytes([size % 251]) * size)
            if number % 100 == 50:
                self.member.hand_over()
        seen, complaint = readers.communicate(b"", 120)
        self.assertEqual((readers.returncode, complaint), (0, b""))
        self.assertGreater(int(seen), 1)

    def test_a_reopened_draft_is_one_record(self):
        self.keys.news()
        with open(self.path, "wb", buffering=0) as file:
            again = f"/proc/self/fd/{file.fileno()}"
            file.write(b"lost")
            with open(again, "wb") as other:
                self.member.hand_over()
                other.write(b"new")
            with open(again, "ab") as other:
                other.write(b" value")
            self.assertEqual((read(again), read(self.path)), (b"new value", b"one"))
        self.assertEqual(self.keys.news(), [("a", b"new value")])

    def test_a_draft_that_was_closed_is_not_reopened(self):
        """A child keeps an unwritten draft from being committed at its close, so the commit is still under way."""
        self.spawn(["sleep", "infinity"])
        again = f"/proc/self/fd/{self.open()}"
        for number in range(200):
            os.close(os.open(again, os.O_WRONLY | os.O_TRUNC))
            with open(again, "wb", buffering=0) as file:
                self.keys.names()  # waits for that commit
                file.write(b"%d" % number)
            self.assertEqual(self.keys.get("a"), b"%d" % number)

    def test_an_ftruncate_that_waits_for_a_late_commit_changes_only_its_own_file(self):
        """The commits of b are late as in the test above. The newest file on the writer's node is a reader."""
        self.spawn(["sleep", "infinity"])
        again = f"/proc/self/fd/{self.open()}"
        writer = self.open(again, os.O_RDWR)
        self.open(again)
        for size in range(50):
            os.close(os.open(self.keys.path("b"), os.O_WRONLY | os.O_CREAT | os.O_TRUNC))
            os.ftruncate(writer, size)
            self.assertEqual((len(os.pread(writer, 99, 0)), self.keys.get("a")), (size, b"one"))

    def test_an_open_that_a_rename_overtakes_does_not_get_the_draft(self):
        """A lease stops the open after its lookup, and before the mount hears of it."""
        self.addCleanup(signal.signal, signal.SIGIO, signal.signal(signal.SIGIO, signal.SIG_IGN))
        with ThreadPoolExecutor(1) as pool, open(self.keys.path("b"), "wb", buffering=0) as draft:
            draft.write(b"a part")
            fcntl.fcntl(draft, fcntl.F_SETLEASE, fcntl.F_WRLCK)
            reader = pool.submit(outcome, read, self.keys.path("b"))
            until(lambda: fcntl.fcntl(draft, fcntl.F_GETLEASE) != fcntl.F_WRLCK)
            os.rename(self.keys.path("b"), self.keys.path("c"))
            fcntl.fcntl(draft, fcntl.F_SETLEASE, fcntl.F_UNLCK)
            self.assertEqual(reader.result(), errno.ENOENT)
            self.assertEqual(read(f"/proc/self/fd/{draft.fileno()}"), b"a part")
        self.assertEqual(self.keys.get("c"), b"a part")

    def test_an_appender_can_truncate_the_key_that_it_has_renamed(self):
        with open(self.path, "ab") as file:
            os.rename(self.path, self.keys.path("b"))
            file.truncate(2)
        self.assertEqual(self.keys.get("b"), b"on")

    def test_threads_that_create_one_name_have_a_draft_each(self):
        self.keys.news()
        with open(self.keys.path("b"), "wb", buffering=0) as first:
            first.write(b"the first")
            in_thread(self.keys.put, "b", b"2nd")
            self.assertEqual(os.fstat(first.fileno()).st_size, 9)
        self.assertEqual(self.keys.news(), [("b", b"2nd"), ("b", b"the first")])

    def test_a_truncation_does_not_undo_a_later_change(self):
        self.shell("( flock 9; echo inner > mnt/cfg/keys/a ) 9> mnt/cfg/keys/a")
        self.assertEqual(self.keys.get("a"), b"inner\n")
        with open(self.keys.path("b"), "wb"):
            os.rename(self.keys.path("b"), self.path)
        self.assertEqual(self.keys.get("a"), b"")

    def test_an_open_to_read_creates_the_key_at_once(self):
        self.keys.news()
        file = self.open(self.keys.path("b"), os.O_RDONLY | os.O_CREAT)
        self.assertEqual(self.keys.news(), [("b", b"")])
        self.put(b"new", "b")
        fcntl.flock(file, fcntl.LOCK_EX)
        self.assertEqual(view(file), (3, 2, b"new", b"new"))

    def test_a_name_that_is_being_created_is_free_again_after_a_rename_or_an_unlink(self):
        flags = os.O_WRONLY | os.O_CREAT | os.O_EXCL
        path = self.keys.path("lock")
        create = ["dd", "if=/dev/null", "of=" + path, "conv=excl", "status=none"]
        for end in os.unlink, lambda path: os.rename(path, self.keys.path("moved")):
            os.write(self.open(path, flags), b"draft")
            self.run_program(create, status=1)
            end(path)
            self.run_program(create)
            os.unlink(path)

    def test_a_contended_writer_wakes_the_watchers_of_the_file(self):
        self.keys.put("b", b"")
        watcher = self.spawn(["inotifywait", "-e", "close_write", self.keys.path("b")], stdout=subprocess.PIPE,
                             stderr=subprocess.PIPE)
        while b"established" not in watcher.stderr.readline():
            self.assertIsNone(watcher.poll())
        with open(self.keys.path("b"), "rb"):
            self.keys.put("b", b"new")
            self.assertIn(b"CLOSE_WRITE", watcher.communicate(timeout=60)[0])

    def test_fallocate_falls_back_on_writes(self):
        with open(self.path, "r+b") as file:
            os.posix_fallocate(file.fileno(), 0, 5000)
        self.assertEqual(self.keys.get("a"), b"one".ljust(5000, b"\0"))

    @contextlib.contextmanager
    def bound(self):
        target = self.member.folder + "/bound"
        open(target, "wb").close()
        subprocess.run(["mount", "--bind", self.path, target], check=True, timeout=60)
        try:
            yield target
        finally:
            subprocess.run(["umount", "--lazy", target], check=True, timeout=60)

    def test_a_bind_mount_follows_its_key_beside_readers_and_writers_by_path(self):
        with self.bound() as bound:
            self.assertEqual(os.stat(bound).st_size, 3)
            with open(self.path, "rb") as reader, open(self.path, "wb", buffering=0) as draft:
                draft.write(b"not committed")
                self.put(b"second")
                self.assertEqual((os.stat(bound).st_size, read(bound)), (6, b"second"))
                self.assertEqual(view(reader.fileno()), (3, 0, b"one", b"one"))
            self.assertEqual(os.stat(bound).st_size, 13)
            with open(bound, "wb") as file:
                file.write(b"through it")
            self.assertEqual(self.keys.get("a"), b"through it")


class AtAFollower(cluster.ClusterTest):
    count = 2
    certificates = False

    def test_keys_that_are_written_in_many_logs_at_once_can_be_bound_at_once(self):
        """If the mount took one for another member's, its events would drop the name from the kernel's cache."""
        def refusals(keys):
            target = f"{self.member.folder}/{os.path.basename(keys.log)}".encode()
            open(target, "wb").close()
            keys.put("a", b"new")
            os.utime(keys.path("a"), (1, 1))
            return sum(LIBC.mount(keys.path("a").encode(), target, None, ctypes.c_ulong(MS_BIND), None) != 0 or
                       LIBC.umount2(target, MNT_DETACH) != 0 for _ in range(100))
        logs = [Keys(self.members[1].mount, f"log{number}").create() for number in range(100)]
        with ThreadPoolExecutor(8) as pool:
            self.assertEqual(sum(pool.map(refusals, logs)), 0)


class Renewals(member.MemberTest):
    def setUp(self):
        super().setUp()
        self.keys = Keys(self.mount, "cfg").create()
        self.keys.put("a", b"value")
        self.keys.news()

    def test_touch_renews_only_keys_that_expire(self):
        self.shell("touch mnt/cfg/keys/a")
        self.assertEqual(self.keys.news(), [])
        write(self.keys.log + "/expire_keys", b"1")
        self.shell("cd mnt/cfg/keys; touch a; touch b; touch -c a c; touch -d yesterday a; touch -a a; chmod 600 a")
        self.assertEqual(self.keys.news(), [("a", b"value"), ("b", b""), ("a", b"value")])
        self.shell("echo new > new; cp -p new mnt/cfg/keys/a")
        self.assertEqual(self.keys.news(), [("a", b"new\n")])

    def test_an_open_file_renews_the_current_value_and_can_still_be_written(self):
        write(self.keys.log + "/expire_keys", b"1")
        with open(self.keys.path("a"), "r+b", buffering=0) as file:
            os.utime(file.fileno())
            file.write(b"V")
            os.fsync(file.fileno())
            self.keys.put("a", b"other")
            os.utime(file.fileno())
        with open(self.keys.path("a"), "rb") as file:
            os.unlink(self.keys.path("a"))
            self.assertEqual(outcome(os.utime, file.fileno()), errno.ENOENT)
        self.assertEqual([value for _, value in self.keys.news()], [b"value", b"Value", b"other", b"other", None])


if __name__ == "__main__":
    member.main()
