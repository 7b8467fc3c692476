"""The programs of 0.3.0 meet the features of level 4: as clients, and on the way back.

    with_030.py build/cmd/clogd
"""

import errno

import released
import versions  # before the next ones: it puts tests/system on the path
from member import MemberTest, mounts
from users import outcome
from versions import NEW, OLD, Installed, program, read, until

SERVER = "127.0.0.1:8400"


def append(path):
    with open(path, "ab", buffering=0) as file:
        file.write(b"record\n")


class Served(MemberTest):
    starts = False
    limit_s = 120

    def new_member(self, name="one", *options):
        self.members.append(Installed(name, "--grpc", SERVER))
        return self.members[-1]

    def setUp(self):
        super().setUp()
        self.member.put(NEW)
        self.member.start()

    def script(self, text, **options):
        """Runs it with $old and $new as the two versions of clog."""
        return self.shell(f"set -e; export CLOG_SERVER={SERVER}; old={program(OLD)} new={program(NEW)}\n{text}",
                          **options)


class Clients(Served):
    def far(self, version):
        folder = f"{self.member.folder}/{version}"
        self.spawn([released.build(version) + "/cmd/clog", "--server", SERVER, "mount", folder])
        until(lambda: mounts(folder), 60, "it has mounted")
        return folder

    def test_refused_appends_are_final_in_each_version(self):
        self.script("cd mnt; mkdir capped keyed; echo cap=1 > capped/retention; echo 1 > keyed/compact\n"
                    "echo full >> capped/append")
        for version, errors in ("0.3.0", [errno.ENOSPC, errno.EINVAL, 0]), ("0.4.0", [errno.EDQUOT, errno.ENODATA, 0]):
            far = self.far(version)
            self.assertEqual([outcome(append, f"{far}/{log}/append") for log in ("capped", "keyed", "log")], errors)
        self.script("echo more | $old --log capped append", status=1)
        self.assertIn("has reached its size cap", self.complaint)

    def test_a_worker_runs_no_job_before_its_delay(self):
        self.script("mkdir mnt/log/readers/r; echo first >> mnt/append")
        running = self.spawn([program(OLD), "--server", SERVER, "read", "--reader", "r", "-f", "--exec", "true"])
        until(lambda: read(self.member.path("log/readers/r/offset")) == b"1\n", what="it works")
        self.script("echo delay=1h > mnt/log/readers/r/delivery")
        self.assertEqual(running.wait(20), 1)
        self.assertEqual(self.script("echo job >> mnt/append; $old read --reader r --exec cat", status=1), b"")
        self.assertIn("upgrade the client (or use --jobs 1 as a workaround)", self.complaint)
        self.assertEqual(outcome(read, self.far("0.3.0") + "/log/readers/r/pending"), errno.EINVAL)
        self.assertEqual(read(self.far("0.4.0") + "/log/readers/r/pending"), b"job\n")
        self.assertEqual(self.script("echo delay=1ms > mnt/log/readers/r/delivery\n"
                                     "$old read --reader r --jobs 1 --exec cat"), b"job\n")


class WayBack(Served):
    def assert_refused(self, backup):
        self.script(f"$old restore {backup} $(mktemp -d -p .) --name one", status=1)
        self.assertRegex(self.complaint, "newer")

    def assert_restores(self, backup, stream):
        self.assertEqual(self.member.stop(), 0)
        self.script(f"rm -r {self.member.data}; $old restore {backup} {self.member.data} --name one")
        self.member.put(OLD)
        self.member.start()
        self.assertEqual(read(self.member.path("log/stream")), stream)

    def test_a_backup_is_refused_until_the_cap_is_lifted(self):
        self.script("echo one >> mnt/append; $old backup hourly; $new retain --cap 1GiB; $new backup hourly")
        self.assert_refused("hourly")
        self.script("$new retain --cap none; $new backup hourly")
        self.assert_restores("hourly", b"one\n")

    def test_compression_spoils_a_folder_for_good_but_not_its_copy_or_a_new_one(self):
        self.script("echo one >> mnt/append; $old backup hourly; cp -a hourly aside\n"
                    "$new compression zstd; seq 20000 >> mnt/log/lines; $new backup hourly")
        self.assert_refused("hourly")
        self.script("$new compression none; $new backup hourly; $new backup fresh")
        self.assert_refused("hourly")
        self.assert_restores("fresh", read(self.member.path("log/stream")))
        self.assert_restores("aside", b"one\n")


if __name__ == "__main__":
    released.build("0.4.0")
    versions.main("0.3.0")
