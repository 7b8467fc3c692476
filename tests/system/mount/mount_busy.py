"""Many writers at once: the link append rotates, and answers go out together, or one by one without io_uring."""

import concurrent.futures
import errno
import os

import search_path  # noqa: F401
import member
import users
from member import read
from wait import until


class Busy(member.MemberTest):
    def new_member(self, name="one", *options):
        return super().new_member(name, "--allow-other", "--mode", "0666")

    def targets(self, count):
        return {os.readlink(self.member.path("append")) for _ in range(count)}

    def alias(self):
        return until(lambda: self.targets(200) - {"log/append"}, 60, "the link rotates").pop()

    def test_a_resolved_path_stays_as_good_as_append(self):
        alias = self.alias()
        self.assertTrue(os.path.samefile(self.member.path(alias), self.member.path("log/append")))
        self.assertNotIn(os.path.basename(alias), os.listdir(self.member.path("log")))
        self.shell(f"ulimit -f 1; for i in 1 2 3; do printf %700s >> mnt/{alias} || exit; done")
        os.chmod(self.member.folder, 0o755)
        for user in (users.OTHER, users.IN_GROUP):  # as shutil.copy does
            self.assertEqual(user.outcomes([(os.chmod, self.member.path(alias), 0o600)]), [0])
        until(lambda: self.targets(1) == {"log/append"}, what="the link comes to rest")
        self.member.stop()
        self.member.start()
        self.assertEqual(self.shell(f"exec 3<>mnt/{alias}; echo a >&3; cat <&3"), b"3\n")
        self.assert_log([b" " * 700] * 3 + [b"a\n"])
        for name in (".ap", ".ap1000", ".ap-01", ".apFFF"):
            self.assertEqual(users.outcome(os.stat, self.member.path("log", name)), errno.ENOENT)

    def test_the_link_passes_over_an_open_name_also_after_a_handover(self):
        with open(self.member.path("log/.ap001"), "wb"):
            for _ in range(2):
                seen = set()
                until(lambda: seen.update(self.targets(200)) or "log/.ap002" in seen, 60)
                self.assertNotIn("log/.ap001", seen)
                self.member.hand_over()

    def append_together(self):
        """Each writer is told the size of its own record, and each record is there once."""
        def append(record):
            with open(self.member.path("append"), "ab", buffering=0) as log:
                return log.write(record)
        before = len(read(self.member.path("log/stream")))
        records = [b"x" * size + b"\n" for size in range(300)]
        with concurrent.futures.ThreadPoolExecutor(32) as pool:
            self.assertEqual(list(pool.map(append, records)), list(map(len, records)))
        self.assertEqual(sorted(read(self.member.path("log/stream"))[before:].splitlines(True)), records)

    def test_writes_are_answered_whatever_becomes_of_io_uring(self):
        trace, pid = self.member.folder + "/trace", self.member.process.pid
        for fault in ("io_uring_setup:error=EPERM", "io_uring_enter:error=ENOMEM:when=2"):
            strace = self.spawn(["strace", "-q", "-o", trace, "-e", "trace=/io_uring", "-e", "inject=" + fault,
                                 "-p", str(pid)])
            until(lambda: b"TracerPid:\t0" not in read(f"/proc/{pid}/status"), what="strace attaches")
            self.member.hand_over()
            until(lambda: self.append_together() or b"= -1" in read(trace), 60, "the call has failed")
            self.append_together()
            strace.terminate()
            strace.wait(20)
            self.assertIn(b"= -1", read(trace).rsplit(b"io_uring_", 1)[1], "it tried again")


if __name__ == "__main__":
    member.main()
