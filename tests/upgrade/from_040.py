"""What 0.4.0 has stored opens whole, and its clients go on working: with every feature of level 4.

    from_040.py build/cmd/clogd
"""

import errno
import glob
import os
import shutil
import subprocess

import released
import versions  # before the next one: it puts tests/system on the path
from member import MemberTest, mounts
from mount_mapped import Mapping, page_after
from mount_parts import SIZE, lines
from users import outcome, write
from versions import BUILDS, NEW, NUMBERS, OLD, Installed, program, read, until

SERVER = "127.0.0.1:8400"
LINES = b"".join(b"%0999d\n" % i for i in range(16000))  # eight segments
# A user's commands, whose output scripts may rely on.
SESSION = """
    clog log create --compact cfg
    for colour in red blue; do clog --log cfg key put colour $colour; done
    clog --log cfg key put gone 1; clog --log cfg key remove gone; clog --log cfg key put size 9
    clog --log cfg key put size 10 --if-absent || echo refused with $?
    clog log compact cfg
    clog --log cfg key list; clog --log cfg key get colour
    clog log create jobs; clog log create dead
    clog --log jobs retain --age 9d --cap 1GiB
    printf '%s\\n' hopeless later good untouched | clog --log jobs append --lines --key k --header h=v
    clog --log jobs reader create crew
    clog --log jobs reader delivery crew in_flight=4 retry=1h attempts=5 dead_letter=dead
    clog --log jobs reader create idle; clog --log jobs reader skip idle 0; clog --log jobs reader pause idle
    clog --log jobs read 0..
    clog compression zstd
"""
STATE = """
    for log in cfg jobs dead; do clog --log $log read 0.. --kept --json; done
    cd mnt
    grep '' cfg/keys/* {cfg,jobs}/{first,next,compact,retention} jobs/readers/*/{offset,delivery,paused}
    grep '' status/compression
"""


class From040(MemberTest):
    starts = False
    limit_s = 150
    session, state_script = SESSION, STATE

    def new_member(self, name="one", *options):
        self.members.append(Installed(name, "--grpc", SERVER, *options))
        return self.members[-1]

    def script(self, version, text):
        return self.shell(f'set -e; clog() {{ {program(version)} --server {SERVER} "$@"; }}\n{text}', quiet=False)

    def start(self, version):
        self.member.put(version)
        self.member.start()

    def wipe(self):
        self.assertEqual(self.member.stop(), 0)
        shutil.rmtree(self.member.data)

    def take(self, job, answer):
        with open(self.member.path("jobs/readers/crew/take"), "r+b", buffering=0) as take:
            self.assertEqual(take.read(), job + b"\n")
            take.write(answer + b"\n")


class Data(From040):
    def setUp(self):
        super().setUp()
        self.start(OLD)
        self.script(OLD, self.session)
        for job, answer in (b"hopeless", b"fail"), (b"later", b"retry 1d"), (b"good", b"ok"):
            self.take(job, answer)
        until(lambda: read(self.member.path("dead/stream")) == b"hopeless\n", what="there is a dead letter")
        self.use_newest_features()
        self.shell("cat > mnt/log/lines", feed=LINES)
        until(lambda: glob.glob(self.member.data + "/log/*.pack") and
              not glob.glob(self.member.data + f"/log/{1:020}.store"), 60, "the first segment is compressed")
        self.state = self.script(OLD, self.state_script)
        self.assertIn(b"cfg/keys/colour:blue\n", self.state)

    def use_newest_features(self):
        """For a later release."""

    def assert_whole(self):
        self.assertEqual(self.script(OLD, self.state_script), self.state)
        self.assert_same(read(self.member.path("log/stream")), LINES, "log/stream")

    def work_on(self):
        """The job that is put off goes on waiting, and the one that is done does not come again."""
        self.take(b"untouched", b"ok")
        self.script(NEW, "clog --log cfg key put size 11; clog log compact cfg")
        self.state = self.script(NEW, self.state_script)

    def test_its_data_folder_opens_after_a_crash_and_can_go_back(self):
        self.member.kill()
        self.assertEqual(*(self.run_program([program(one), "verify", "--digest", "data"]) for one in (OLD, NEW)))
        self.start(NEW)
        self.assert_whole()
        self.work_on()
        self.assertEqual(self.member.stop(), 0)
        self.start(OLD)
        self.assert_whole()

    def restore(self, taker, restorer):
        self.script(taker, f"clog backup {taker}")
        self.wipe()
        self.run_program([program(restorer), "restore", taker, "data", "--name", "one"], quiet=False)
        self.start(restorer)
        self.assert_whole()

    def test_each_version_restores_the_backup_of_the_other(self):
        self.restore(OLD, NEW)
        self.work_on()
        self.restore(NEW, OLD)


class Trims(From040):
    def change(self, version):
        self.member.put(version)
        self.member.hand_over()

    def trim(self, offset):
        write(self.member.path("log/first"), b"%d" % offset)

    def test_followers_and_mappings_go_on_over_hand_overs_both_ways(self):
        self.start(OLD)
        with open(self.member.path("log/lines"), "wb") as log:
            log.write(lines(0, 300))
        stream = self.enterContext(open(self.member.path("log/stream"), "rb", buffering=0))
        inode = os.stat(stream.name).st_ino
        mapping = Mapping(self, self.member.path(f"log/parts/{0:020}.log"), lines(0, 279))
        for first, versions_in_turn in (10, [NEW]), (20, [OLD, NEW]):
            for version in versions_in_turn:
                self.change(version)
            self.trim(first)
            self.assertEqual(os.stat(stream.name).st_ino, inode)
            self.assertTrue(mapping.reads(page_after(first * SIZE)))
            copied = Mapping(self, self.member.path(f"log/parts/{first:020}.log"), lines(first, 279))
            self.assertTrue(copied.reads(0, 1))
        self.assert_told(self.member, "event=mount_continued", 3)

    def test_files_that_it_does_not_know_do_no_harm_on_the_way_back(self):
        self.start(OLD)
        self.shell("mkdir mnt/jobs mnt/jobs/readers/r; echo in_flight=2 > mnt/jobs/readers/r/delivery")
        append = self.enterContext(open(self.member.path("jobs/append"), "wb", buffering=0))
        self.change(NEW)
        files = ("due/1h", "wb"), ("readers/r/wake", "wb"), ("readers/r/waiting", "rb")
        due, wake, waiting = (self.enterContext(open(self.member.path("jobs", name), mode, buffering=0))
                              for name, mode in files)
        # 0.4.0 must not take a delivery that waits for its close for an access list.
        script = "{ until read -t 0.5; [ $? = 1 ]; do echo '#'; done; } > mnt/jobs/readers/r/delivery"
        writer = self.spawn(["bash", "-c", script], stdin=subprocess.PIPE)
        until(lambda: b"pos:\t0" not in read(f"/proc/{writer.pid}/fdinfo/1"))
        self.change(OLD)
        writer.communicate()
        self.assertEqual([outcome(due.write, b"early"), outcome(wake.write, b"all"), outcome(waiting.read, 9)],
                         [errno.EPERM, errno.EPERM, errno.ESTALE])
        self.assertNotEqual(outcome(open, self.member.path("jobs/due/1h"), "wb"), 0)
        wake.close()
        append.write(b"a")
        self.change(NEW)
        due.write(b"b")
        self.assertEqual(os.getxattr(self.member.path("jobs/records/1"), "user.clog.header.clog.due"), b"1h")
        self.assertEqual(self.shell("cat mnt/acl mnt/jobs/stream mnt/jobs/readers/r/delivery"), b"abin_flight=2\n")
        self.assert_told(self.member, "event=mount_continued", 3)


class Clients(From040):
    def test_commands_print_the_same_with_any_client_and_member(self):
        printed = []
        for client, member in (OLD, OLD), (OLD, NEW), (NEW, OLD), (NEW, NEW):
            self.start(member)
            printed.append(self.script(client, self.session))
            self.wipe()
        self.assertIn(b"hopeless\nlater\n", printed[0])
        self.assertEqual(printed, printed[:1] * 4)

    def test_its_clog_mount_works_at_a_new_member(self):
        self.start(NEW)
        self.script(NEW, self.session)
        self.spawn([program(OLD), "--server", SERVER, "mount", "far"])
        until(lambda: mounts(self.member.folder + "/far"), 60, "clog has mounted")
        self.assertEqual(self.shell("echo green > far/cfg/keys/colour; cat mnt/cfg/keys/colour;"
                                    "{ cat; echo ok >&0; } <> far/jobs/readers/crew/take;"
                                    "cat mnt/jobs/readers/crew/offset"), b"green\nhopeless\n1\n")

    def test_a_new_clog_mount_locks_for_itself_at_an_old_member(self):
        self.start(OLD)
        self.script(OLD, self.session)
        self.spawn([program(NEW), "--server", SERVER, "mount", "far"])
        until(lambda: mounts(self.member.folder + "/far"), 60, "clog has mounted")
        self.assertEqual(self.shell("k=far/cfg/keys/colour; flock $k sh -c \"flock -n $k true || echo green > $k\";"
                                    "cat mnt/cfg/keys/colour"), b"green\n")
        self.run_program([program(NEW), "--server", SERVER, "--log", "cfg", "key", "locks"], status=1)
        self.assertIn("does not support locks; upgrade it", self.complaint)

    def test_a_program_that_was_built_for_its_library_runs_with_either(self):
        source, printed, symbols = released.source(NUMBERS[OLD]), [], []
        example, = glob.glob(source + "/*/client_example.c")  # in docs/ or examples/
        self.run_program(["cc", "-o", "example", example, "-I", source + "/client/lib",
                          BUILDS[OLD] + "/client/lib/libclog.so.0"])
        for folder in BUILDS[OLD] + "/client/lib", BUILDS[NEW] + "/client/lib":
            self.start(NEW)
            printed.append(self.run_program(["./example", SERVER], env={"LD_LIBRARY_PATH": folder}))
            symbols.append(set(self.run_program(["nm", "-Dj", "--defined-only", folder + "/libclog.so.0"]).split()))
            self.assertGreater(self.next(), 0)
            self.wipe()
        self.assertEqual(*printed)
        self.assertLessEqual(*symbols)


if __name__ == "__main__":
    os.environ["CLOG_TEST_SEGMENT_MIB"] = "2"
    versions.main("0.4.0")
