"""Guards that look at the calling process hold for all users, also when clogd is not root."""

import errno
import os
import re
import signal
import subprocess
import sys
import unittest

import search_path  # noqa: F401
import member
from caller_setting import KNOWS_NAMES, ROOT, UNSEEN, by_setting
from member import read
from users import STRANGER, outcome, write

OLD = b"p, user:1, log, produce\n"
NEW = b"p, user:2, log, produce\n"
AS_STRANGER = ["setpriv", f"--reuid={STRANGER}", f"--regid={STRANGER}", "--clear-groups"]
# begin() writes the text without closing the file.
WRITER = """
import os, signal, sys, threading
def begin():
    os.write(os.open(sys.argv[1], os.O_WRONLY), sys.argv[2].encode())
def in_thread(function):
    thread = threading.Thread(target=function, daemon=True)
    thread.start()
    return thread
def more_threads():
    for _ in range(4):
        in_thread(signal.pause)
"""


class CallersTest(member.MemberTest):
    def new_member(self, name="one", *options):
        new = super().new_member(name, "--allow-other", "--mode", "666")
        os.chmod(new.folder, 0o755)
        return new

    def writer(self, script, status, name="acl", text=NEW):
        self.run_program([sys.executable, "-c", WRITER + script, self.member.path(name), text], status=status)

    def assert_list(self, text):
        """Once all that the writer's end may have set is committed."""
        write(self.member.path("log/first"), b"0\n")
        self.assertEqual(read(self.member.path("acl")), text)


class Guards(CallersTest):
    def test_a_killed_writer_leaves_the_old_list(self):
        write(self.member.path("acl"), OLD)
        scripts = ["begin()", "more_threads(); begin()", "more_threads(); in_thread(begin).join()",
                   "os.setgroups(range(70000, 72000)); begin()"]
        for script in scripts:
            for number in (signal.SIGKILL, signal.SIGTERM):
                self.writer(f"{script}; os.kill(os.getpid(), {number:d}); signal.pause()", -number)
                self.assert_list(by_setting(OLD, unseen=NEW))
        self.assert_told(self.member, "was killed before it closed the file", by_setting(2 * len(scripts), unseen=0))

    def test_a_killed_writer_leaves_the_old_retention(self):
        self.writer("begin(); os.kill(os.getpid(), 9)", -9, "log/retention", b"age=1d")
        self.assert_told(self.member, "was killed before it closed the file", by_setting(1, unseen=0))
        self.assertEqual(read(self.member.path("log/retention")), by_setting(b"all\n", unseen=b"age=1d\n"))

    def test_a_writer_that_leaves_the_close_to_the_kernel_sets_the_list(self):
        for script in ("begin(); os._exit(0)", "more_threads(); begin(); os._exit(0)",
                       "more_threads(); in_thread(begin).join(); os._exit(0)", "begin(); os.execvp('true', ['true'])"):
            write(self.member.path("acl"), OLD)
            self.writer(script, 0)
            self.assert_list(NEW)

    def test_mv_never_leaves_the_cluster_without_a_list(self):
        write(self.member.path("acl"), OLD)
        self.shell(f"printf '{NEW.decode()}' > policy; mv policy mnt/acl")
        self.assert_list(NEW)
        changes = ["yes", "yes"] if KNOWS_NAMES else ["yes", "no", "yes", "yes"]  # the old list is put back first
        self.assert_told(self.member, "event=access_changed", len(changes))
        self.assertEqual(re.findall(r"event=access_changed list=(\w+)", self.member.told()), changes)

    @unittest.skipUnless(UNSEEN, "the next test has the other settings")
    def test_a_write_that_ulimit_has_cut_is_stored_if_the_limit_cannot_be_seen(self):
        self.shell("ulimit -f 1; printf %3000s >> mnt/append", status=-signal.SIGXFSZ)
        self.assert_log([b" " * 1024])

    @unittest.skipIf(UNSEEN, "the test before has this setting")
    def test_a_write_that_ulimit_has_cut_is_refused(self):
        for user in ([], AS_STRANGER):
            for name in ("append", "log/lines"):
                self.run_program([*user, "bash", "-c", f"ulimit -f 1; printf %3000s >> mnt/{name}"], status=1)
                self.assertIn("File too large", self.complaint)
            self.run_program([*user, "bash", "-c", "ulimit -f 1; printf %1023s >> mnt/append"])
            lowers_it = "printf %1024s >> mnt/append; ulimit -f 1; printf %3000s >> mnt/append"
            self.run_program([*user, "bash", "-c", lowers_it], status=1)
        self.assert_log([b" " * 1023, b" " * 1024] * 2)


@unittest.skipIf(ROOT or UNSEEN, "/proc hides nothing from root, and a container has its own")
class Hidden(CallersTest):
    """/proc is mounted with hidepid, in this test's namespace."""

    def test_what_depends_on_the_process_is_refused_or_reported(self):
        write(self.member.path("acl"), OLD)
        self.shell(f"mount -t proc -o hidepid=2,gid={STRANGER} proc /proc")
        self.addCleanup(subprocess.run, ["umount", "-l", "/proc"], check=True, timeout=20)
        self.assertEqual(outcome(write, self.member.path("acl"), NEW), errno.EPERM)
        self.assertEqual(outcome(os.unlink, self.member.path("acl")), errno.EPERM)
        self.assertEqual(outcome(write, self.member.path("log/retention"), b"age=1d"), errno.EPERM)
        self.assert_told(self.member, "/proc is mounted with hidepid", 3)
        self.assert_list(OLD)
        write(self.member.path("log/retention"), b"age=1d\n")
        self.shell("printf %512s >> mnt/append")
        self.assert_log([b" " * 512])
        self.assert_told(self.member, "event=process_hidden", 1)


if __name__ == "__main__":
    member.main()
