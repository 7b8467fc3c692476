"""What a lost lock still does on its mount, and what ends it."""

import errno
import os
import signal

import search_path  # noqa: F401
import cluster
import member
import users
from keys_folder import Keys
from locker import EX, NB, SH, UN, Locker
from member import read
from mount_locks import ADDRESS, BUSY, Locking, TwoMounts, listed
from remote_mount import RemoteMount
from users import outcome, write
from wait import until


class Lost(Locking, cluster.ClusterTest):
    certificates = False
    limit_s = 90

    def add_member(self, number, *more):
        return super().add_member(number, "--allow-other", "--mode", "666", *more)

    def setUp(self):
        super().setUp()
        self.create()
        self.let_lead(self.member)
        self.paused = self.members[1]
        os.chmod(self.paused.folder, 0o755)
        self.there = Keys(self.paused.mount, "cfg")

    def hold(self, name, mode=EX, flags=os.O_RDWR, uid=None):
        self.keys.put(name, b"old")
        holder = Locker(self, self.there.path(name), flags, uid)
        self.assertEqual(holder.flock(mode), 0)
        return holder

    def lose_all(self, meanwhile=lambda: None):
        count = len(listed(self.member.mount))
        self.addCleanup(self.paused.process.send_signal, signal.SIGCONT)
        self.paused.process.send_signal(signal.SIGSTOP)
        meanwhile()
        until(lambda: not listed(self.member.mount), 60, "the leader has ended the locks")
        self.paused.process.send_signal(signal.SIGCONT)
        self.assert_told(self.paused, "event=lock_lost", count)
        until(lambda: outcome(read, self.there.log + "/locks") == 0, 60, "the member has a leader again")

    def change(self, name):
        return outcome(self.there.put, name, b"new")

    def test_no_failing_call_ends_the_fence(self):
        """Each holder has a key of its own, named after the call that fails."""
        calls = {"again": f"flock({EX})", "convert": f"flock({SH})", "try": f"flock({SH | NB})",
                 "commit": "put(b'stale')", "relock": f"os.write(fd, b'x'), flock({EX})",
                 "write-and-convert": f"os.write(fd, b'x'), flock({SH})", "rename": "os.rename('{0}', '{0}2')",
                 "remove": "os.unlink('{0}')", "duplicate": "os.write(fd, b'x'), os.close(os.dup(fd)), os.fsync(fd)"}
        holders = {name: self.hold(name) for name in calls}
        self.lose_all()
        for name, holder in holders.items():
            with self.subTest(name):
                self.assertEqual(holder.call(calls[name].format(self.there.path(name))), errno.ENOLCK)
                self.assertEqual((self.change(name), self.keys.get(name)), (errno.ENOLCK, b"old"))
        self.paused.hand_over()
        self.assert_listed(self.paused.mount, *[(name, "exclusive", "lost", one.pid) for name, one in holders.items()])
        for number, (name, holder) in enumerate(holders.items()):
            holder.flock(UN) if number % 2 else holder.kill()
            until(lambda name=name: self.change(name) == 0, what=f"{name} can be written")

    def test_nor_does_a_call_that_comes_before_the_mount_knows_of_the_loss(self):
        calls = {"again": EX, "convert": SH, "try": SH | NB}
        holders = {name: self.hold(name) for name in calls}
        self.lose_all(lambda: [holders[name].send(f"flock({mode})") for name, mode in calls.items()])
        for name, holder in holders.items():
            with self.subTest(name):
                self.assertEqual((holder.outcome(), self.change(name)), (errno.ENOLCK, errno.ENOLCK))

    def test_a_shared_lock_fences_only_if_its_holder_may_write_and_each_ends_with_its_right(self):
        rules = b"p, user:%d, cfg, consume\np, user:%d, cfg, consume\np, user:%d, cfg, produce\n"
        write(self.paused.path("acl"), rules % (users.STRANGER, users.MATE, users.MATE), os.O_TRUNC)
        reader = self.hold("reader", SH, os.O_RDONLY, users.STRANGER)
        writer = self.hold("writer", SH, os.O_RDONLY, users.MATE)
        alone = self.hold("alone", EX, os.O_RDONLY, users.STRANGER)
        self.lose_all()
        self.assertEqual([self.change(name) for name in ("reader", "writer", "alone")], [0, errno.ENOLCK, errno.ENOLCK])
        self.assertEqual(Locker(self, self.there.path("reader"), os.O_RDONLY).flock(EX | NB), BUSY)
        errors = self.run_program(["cat", self.paused.path("status/errors")], user=users.MATE)
        self.assertIn(b"cfg/keys/writer: process %d has lost its lock" % writer.pid, errors)
        self.paused.hand_over()
        self.assert_listed(self.paused.mount, ("reader", "shared", "lost", reader.pid),
                           ("writer", "shared", "lost", writer.pid), ("alone", "exclusive", "lost", alone.pid))
        write(self.paused.path("acl"), b"p, *, cfg, read\n", os.O_TRUNC)
        self.assert_listed(self.paused.mount)
        self.assertEqual([self.change(name) for name in ("reader", "writer", "alone")], [0, 0, 0])


class Broken(TwoMounts):
    def test_a_broken_lock_passes_on_also_within_its_mount_and_keeps_its_fence(self):
        self.create()
        for mount in self.mount, RemoteMount(self, "--server", ADDRESS).mount:
            path = mount + "/cfg/keys/k"
            hung, waiter = self.lockers(path, 2, os.O_RDWR)
            self.assertEqual(hung.flock(EX), 0)
            waiter.wait(EX)
            self.run_program([cluster.clog(), "--server", ADDRESS, "--log", "cfg", "key", "unlock", "k"])
            self.assertEqual(waiter.outcome(), 0)
            self.assertIn(b"has lost its lock: an administrator broke the lock", read(mount + "/status/errors"))
            self.member.hand_over()
            self.assert_listed(mount, ("k", "exclusive", "lost", hung.pid), ("k", "exclusive", "held", waiter.pid))
            self.assertEqual((hung.put(b"stale"), hung.flock(EX)), (errno.ENOLCK, errno.ENOLCK))
            self.assertEqual(waiter.flock(UN), 0)
            self.run_program(["flock", "-n", path, "true"])
            hung.kill()
            self.assertEqual((waiter.flock(EX), waiter.put(b"new"), waiter.close()), (0, 0, 0))


if __name__ == "__main__":
    member.main()
