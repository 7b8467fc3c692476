"""Who can lock a key with flock(1), in which logs, and who does not wait for locks."""

import errno
import fcntl
import os
import subprocess

import search_path  # noqa: F401
import member
import users
from keys_folder import Keys
from locker import EX, NB, Locker
from member import read
from mount_locks import ADDRESS, BUSY, TwoMounts, listed
from remote_mount import RemoteMount
from users import outcome, write
from wait import until

AS_FLOCK_DOES = os.O_RDONLY | os.O_CREAT


class PlainLog(TwoMounts):
    def setUp(self):
        super().setUp()
        self.keys = Keys(self.mount, "cfg").create(compact=False)

    def test_a_lock_covers_all_mounts_and_appends_nothing(self):
        far = RemoteMount(self, "--server", ADDRESS).mount
        for name in "nightly", "nightly.tmp":
            holder = Locker(self, f"{far}/cfg/keys/{name}", AS_FLOCK_DOES)
            self.assertEqual(holder.flock(EX), 0)
            self.assert_listed(self.second, (name, "exclusive", "held", holder.pid))
            for mount in self.mount, self.second, far:
                self.run_program(["flock", "-n", f"{mount}/cfg/keys/{name}", "true"], status=1)
            holder.kill()
            self.run_program(["flock", self.keys.path(name), "true"])
        self.assertEqual(self.member.stop(), 0)  # which appends the temporary files that are left
        self.member.start()
        self.assertEqual(read(self.keys.log + "/next"), b"0\n")

    def test_empty_files_stay_records(self):
        self.shell("""set -e; cd mnt/cfg/keys; touch touched; : > truncated; ( flock 9 ) 9> written
                      flock job sh -c 'echo data | tee job'""")
        os.close(os.open(self.keys.path("unlocked"), AS_FLOCK_DOES))
        until(lambda: read(self.keys.log + "/next") == b"5\n")
        self.assertEqual(sorted(self.keys.news()), [("job", b"data\n"), ("touched", b""), ("truncated", b""),
                                                    ("unlocked", b""), ("written", b"")])

    def test_a_file_that_is_opened_before_a_hand_over_and_locked_after_it_appends_nothing(self):
        holder = Locker(self, self.keys.path("k"), AS_FLOCK_DOES)
        self.member.hand_over()
        self.assertEqual((holder.flock(EX), holder.close(), self.keys.news()), (0, 0, []))

    def test_a_child_of_the_holder_is_excluded(self):
        self.shell("cd mnt/cfg/keys; ( flock 9 && flock -n -E 7 k true ) 9> k; test $? = 7")


class Rights(TwoMounts):
    def allow(self, right):
        write(self.member.path("acl"), b"p, user:%d, cfg, %s\n" % (users.STRANGER, right.encode()), os.O_TRUNC)

    def as_user(self, *command):
        return subprocess.run(command, user=users.STRANGER, group=users.ELSEWHERE, cwd="/", capture_output=True,
                              timeout=60, check=False)

    def errors(self):
        return self.as_user("cat", self.member.path("status/errors")).stdout.decode()

    def try_each_right(self):
        for right in "produce", "consume":
            self.allow(right)
            for name in "k", "missing":
                with self.subTest(right=right, name=name):
                    holder = Locker(self, self.keys.path(name), AS_FLOCK_DOES, users.STRANGER)
                    self.assertEqual(holder.flock(EX), 0)
                    elsewhere = f"{self.second}/cfg/keys/{name}"
                    self.assertEqual(self.as_user("flock", "-n", elsewhere, "true").returncode, 1)
                    holder.kill()
                    self.assertEqual(self.as_user("flock", self.keys.path(name), "true").returncode, 0)
        self.assertEqual(self.keys.news(), [])

    def test_either_right_is_enough_and_changes_nothing(self):
        self.create()
        self.keys.news()
        self.try_each_right()

    def test_so_it_is_in_a_plain_log(self):
        self.keys = Keys(self.mount, "cfg").create(compact=False)
        self.try_each_right()

    def test_a_producer_cannot_read_the_file_that_it_locks(self):
        path = self.create()
        self.allow("produce")
        holder = Locker(self, path, AS_FLOCK_DOES, users.STRANGER)
        self.assertEqual([holder.flock(EX), holder.call("os.read(fd, 9)")], [0, errno.EACCES])

    def test_a_consumer_cannot_write_through_the_file_that_it_locks(self):
        self.create()
        self.allow("consume")
        for name in "missing", "a.tmp":
            script = f"flock {self.keys.path(name)} sh -c 'echo x > /dev/fd/3'"
            self.assertIn(b"Permission denied", self.as_user("sh", "-c", script).stderr)
        self.assertEqual(self.keys.names(), ["k"])

    def test_a_refusal_names_the_missing_right(self):
        self.create()
        for right, name, script, reason in (("read", "k", "flock {} true", "'consume' or 'produce'"),
                                            ("read", "missing", "flock {} true", "'consume' or 'produce'"),
                                            ("consume", "missing", "flock 9 9> {}", "'produce'"),
                                            ("produce", "k", "flock 9 9>> {}", "'read'")):
            self.allow(right)
            self.assertNotEqual(self.as_user("sh", "-c", script.format(self.keys.path(name))).returncode, 0)
            self.assertRegex(self.errors(), f"cfg/keys/{name}: .*the right {reason}.*\n$")

    def test_so_it_does_where_the_mode_lets_nobody_else_write(self):
        path = self.create()
        self.assertEqual(self.member.stop(), 0)
        self.member.options = ("--allow-other",)
        self.member.start()
        self.assertEqual(self.as_user("flock", path, "true").returncode, 0)
        self.assertNotEqual(self.as_user("flock", self.keys.path("missing"), "true").returncode, 0)
        self.assertRegex(self.errors(), "cfg/keys/missing: .*--mode gives this user no right to write")


class Grace(TwoMounts):
    election_ms = 5000  # so that the grace outlasts the test

    def test_a_creation_that_waits_holds_up_nobody_else_and_stores_nothing_if_it_is_killed(self):
        holder = Locker(self, self.create(), os.O_RDONLY)
        self.assertEqual(holder.flock(EX), 0)
        self.member.hand_over()
        copier = self.spawn(["cp", "/etc/passwd", self.keys.path("fresh")])
        until(lambda: ("fresh", "creation", "waiting") in [row[:3] for row in listed(self.mount)], 60, "cp waits")
        self.keys.put("k", b"new")
        self.keys.put("other", b"")
        os.unlink(self.keys.path("other"))
        self.assertEqual((self.keys.get("k"), self.keys.names(), copier.poll()), (b"new", ["k"], None))
        self.assertEqual(outcome(fcntl.flock, self.enterContext(open(self.keys.path("k"), "rb")), EX | NB), BUSY)
        copier.kill()
        copier.wait(60)
        self.assert_listed(self.mount, ("k", "exclusive", "held", holder.pid))
        self.assertEqual(self.keys.names(), ["k"])


if __name__ == "__main__":
    member.main()
