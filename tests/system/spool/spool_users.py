"""spool/ keeps its users apart: each has a queue of their own, and nobody can map one."""

import contextlib
import ctypes
import errno
import fcntl
import os
import subprocess
import threading

import search_path  # noqa: F401
import member
import users
from caller_setting import UNSEEN
from member import MemberTest, read
from scribe import metric
from spooled import APPEND, PASSES, Spooling, add, queues
from users import acting_as, outcome
from wait import until

ROOT, ALICE, BOB = 0, users.MATE, users.STRANGER
PROT_READ, MAP_SHARED = 1, 1
LIBC = ctypes.CDLL(None, use_errno=True)
LIBC.mmap.restype = ctypes.c_ssize_t
LIBC.mmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int, ctypes.c_int, ctypes.c_int, ctypes.c_long]
LIBC.munmap.argtypes = [ctypes.c_ssize_t, ctypes.c_size_t]


def mapping_error(file):
    """Python's own mmap would refuse an empty file without asking the kernel."""
    address = LIBC.mmap(None, 4096, PROT_READ, MAP_SHARED, file.fileno(), 0)
    return ctypes.get_errno() if address == -1 else LIBC.munmap(address, 4096)


def reopened(file):
    return f"/proc/self/fd/{file.fileno()}"


class UsersTest(Spooling, MemberTest):
    def open_as(self, uid, path, flags=APPEND):
        with acting_as(uid):
            file = open(os.open(path, flags | os.O_CREAT, 0o644), "wb", buffering=0)
        self.addCleanup(file.close)
        return file

    def bytes_by_user(self):
        """What the queues have, for each user who has written."""
        found = {}
        for path in queues(self.member.spool):
            with contextlib.suppress(FileNotFoundError):
                uid = int(os.path.basename(path).split("-")[1])
                found[uid] = found.get(uid, b"") + read(path)
        return {uid: data for uid, data in found.items() if data}

    def assert_passes(self, file):
        before = metric(self.mount, "clog_fuse_requests_total")
        for _ in range(200):
            file.write(b".")
        self.assertEqual(metric(self.mount, "clog_fuse_requests_total") - before < 200, PASSES)

    def await_lines(self, *lines):
        until(lambda: self.stream().count(b"\n") >= len(lines), what=self.stream)
        self.assertEqual(sorted(self.stream().replace(b".", b"").split()), sorted(lines))


class Queues(UsersTest):
    def test_root_the_owner_and_the_next_owner_have_a_queue_each(self):
        path = self.at("a")
        files = {ALICE: self.open_as(ALICE, path), ROOT: self.open_as(ROOT, path)}
        os.chown(path, BOB, -1)
        files[BOB] = self.open_as(BOB, path)
        for turn in range(3):
            for uid, file in files.items():
                file.write(b"%d," % uid)
                self.assertEqual((os.fstat(file.fileno()).st_ino, os.fstat(file.fileno()).st_nlink),
                                 (os.stat(path).st_ino, 1))
            self.assertEqual(self.bytes_by_user(), {uid: b"%d," % uid * (turn + 1) for uid in files})
            if turn == 0 or not PASSES:
                self.member.hand_over()
            elif turn == 1:
                until(lambda: "applied" in self.member.keeper.kept, what="its descriptors are stored")
                self.member.kill()
                self.member.restart()
        for uid in ROOT, BOB:
            again = self.open_as(uid, path)
            self.assert_passes(again)
            again.write(b"end\n")
        files[ALICE].close()
        self.await_lines(b"0,0,0,end", b"%d," % BOB * 3 + b"end", b"%d," % ALICE * 3)

    def test_a_master_and_its_workers_all_have_passthrough_after_a_rotation(self):
        """As nginx, whose master opens the file, gives it to the workers' user, and has them open it."""
        path = self.at("access.log")
        for chowns_first in False, True:  # as logrotate's `create` does
            if chowns_first:
                os.rename(path, path + ".1")
                add(path, b"", os.O_RDWR | os.O_EXCL)
                os.chown(path, ALICE, -1)
            master = self.open_as(ROOT, path)
            os.chown(path, ALICE, -1)
            for file in master, self.open_as(ALICE, path), self.open_as(ALICE, path):
                self.assert_passes(file)
                file.write(b"x\n")
                self.assertTrue(os.path.samefile(reopened(file), path))
        self.await_lines(*[b"x"] * 6)

    def test_a_file_that_is_opened_again_through_proc_goes_to_the_openers_queue(self):
        roots = self.open_as(ROOT, self.at("a"))
        os.chown(self.at("a"), ALICE, -1)
        alices = self.open_as(ALICE, reopened(roots))
        roots.write(b"root")
        alices.write(b"alice")
        self.assertEqual(self.bytes_by_user(), {ROOT: b"root", ALICE: b"alice"})
        roots.close()
        self.await_lines(b"root")
        until(lambda: len(queues(self.member.spool)) == 1, what="root's queue is gone")
        self.member.hand_over()
        self.open_as(ROOT, reopened(alices)).write(b"later\n")
        alices.write(b"\n")
        self.await_lines(b"root", b"later", b"alice")

    def test_a_line_that_cannot_be_ended_is_joined_to_no_other(self):
        first = self.open_as(ROOT, self.at("a"))
        first.write(b"one")
        queue, = queues(self.member.spool)
        subprocess.run(["chattr", "+i", queue], check=True)
        try:
            first.close()
            until(lambda: outcome(add, self.at("a"), b"") == errno.EPERM, what="the open is refused")
            self.assertIn("cannot end the last writer's line", self.errors())
        finally:
            subprocess.run(["chattr", "-i", queue], check=True)
        add(self.at("a"), b"two\n")
        self.await_lines(b"one", b"two")


class Mappings(UsersTest):
    def test_no_file_can_be_mapped_whichever_was_opened_first(self):
        kinds = (APPEND, os.O_RDWR, os.O_RDONLY, os.O_WRONLY, os.O_RDWR | os.O_APPEND)
        for order in kinds, kinds[::-1]:
            files = {flags: self.open_as(ALICE, self.at(str(order[0])), flags) for flags in order}
            self.assert_passes(files[APPEND])
            files[os.O_RDWR].write(b"x\n")
            self.assertEqual([mapping_error(files[flags]) for flags in kinds],
                             [errno.EACCES, errno.ENODEV, errno.ENODEV, errno.EACCES, errno.ENODEV])
            self.assertEqual(os.read(files[os.O_RDONLY].fileno(), 10), b"")
        self.await_lines(b"x", b"x")
        self.assertNotIn("Stale", self.errors())

    def test_an_inherited_descriptor_cannot_be_opened_for_reading(self):
        roots = self.open_as(ROOT, self.at("a"))
        os.chown(self.at("a"), ALICE, -1)
        refusal = (errno.ESTALE if UNSEEN else errno.EACCES) if PASSES else 0
        for uid in ROOT, ALICE:
            for flags in os.O_RDWR, os.O_RDONLY:
                self.assertEqual(outcome(self.open_as, uid, reopened(roots), flags), refusal)
        self.assertEqual("open it write-only, or by its path" in self.errors(), refusal == errno.EACCES)
        self.assertEqual(mapping_error(self.open_as(ALICE, self.at("a"), os.O_RDWR)), errno.ENODEV)

    def test_opens_of_all_kinds_succeed_side_by_side(self):
        path, failures = self.at("a"), []
        add(path, b"")
        os.chown(path, ALICE, -1)

        def log(uid, flags):
            with acting_as(uid):
                failures.extend(filter(None, (outcome(add, path, b"x\n", flags) for _ in range(100))))
        threads = [threading.Thread(target=log, args=(uid, flags)) for uid in (ROOT, ALICE)
                   for flags in (APPEND, APPEND, os.O_RDWR)]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(failures, [])
        self.await_lines(*[b"x"] * 600)

    def test_flock_excludes_across_users_and_kinds_of_open(self):
        alices = self.open_as(ALICE, self.at("a"))
        others = [self.open_as(ROOT, self.at("a")), self.open_as(ALICE, self.at("a"), os.O_RDONLY)]
        for holder, *waiters in (alices, *others), others:
            fcntl.flock(holder, fcntl.LOCK_EX)
            for file in waiters:
                self.assertEqual(outcome(fcntl.flock, file, fcntl.LOCK_EX | fcntl.LOCK_NB), errno.EAGAIN)
            holder.close()
        fcntl.flock(others[1], fcntl.LOCK_EX)


if __name__ == "__main__":
    member.main()
