"""What 0.7.0 has stored opens whole, its clients go on working, and members and mounts can go back: with append ids,
`once/` and `buffered`, and from a spool.

    from_070.py build/cmd/clogd
"""

import errno
import os
import signal

import from_040
import from_050
import from_060
import released
import under_load
import versions  # before the next ones: it puts tests/system on the path
from from_060 import Formats  # noqa: F401
from http_client import Door
from member import mounts
from old_mounts import KeptMount
from once import write_once
from spooled import PASSES, queues
from users import outcome
from versions import BUILDS, NEW, NUMBERS, OLD, program, read, until

SESSION = from_050.SESSION + """
    clog ids 1h; clog log create orders
    for try in 1 2; do echo paid | clog --log orders append --id a --key k --header h=v; done
    for try in 1 2; do printf 'packed\\nsent\\n' | clog --log orders append --lines --id b; done
"""
STATE = from_050.STATE + """
    cat status/ids
    clog --log orders read 0..2 --json
"""
# It appends one record with an id, and prints the offset and whether that was a repeat.
ONCE_C = b"""
#include <clog.h>
#include <stdio.h>

int main(int argc, char **argv)
{
    struct clog_log *log;
    const struct clog_options options = {.servers = argv[1]};
    const struct clog_bytes id = {"a", 1}, record = {"x", 1};
    uint64_t offset;
    int repeated;
    if (clog_open(&log, &options, NULL) || clog_append_once(log, id, &record, NULL, 1, &offset, &repeated))
        return 1;
    printf("%d %d", (int)offset, repeated);
    return 0;
}
"""


class WithIds(from_050.Level5):
    session, state_script = SESSION, STATE


class Data(WithIds, from_050.Data):
    def repeat(self, client):
        """Repeats the session's appends with ids, and gives their offsets."""
        return self.script(client, "echo paid | clog --log orders append --id a --key k --header h=v;"
                                   "printf 'packed\\nsent\\n' | clog --log orders append --lines --id b").split()

    def test_each_version_knows_the_ids_that_the_other_has_stored(self):
        offsets = self.repeat(OLD)
        for turn, version in enumerate((NEW, OLD, NEW)):
            self.assertEqual(write_once(self.member.path(f"orders/once/{turn}"), b"more\n"), (3 + turn, False))
            self.member.kill()
            self.start(version)
            self.assertEqual([self.repeat(OLD), self.repeat(NEW)], [offsets] * 2)
            for earlier in range(turn + 1):
                self.assertEqual(write_once(self.member.path(f"orders/once/{earlier}"), b"more\n"), (3 + earlier, True))
        self.assertEqual(self.shell("cat mnt/status/ids mnt/orders/stream"),
                         b"1h\npaid\npacked\nsent\n" + b"more\n" * 3)


class Clients(WithIds, from_060.Clients):
    def test_each_clog_mount_has_buffered_and_once_at_the_other_versions_member(self):
        for client, member in (OLD, NEW), (NEW, OLD):
            self.start(member)
            self.script(member, "clog ids on")
            far = f"{self.member.folder}/far-{client}"
            mount = self.spawn([program(client), "--server", from_040.SERVER, "mount", far])
            until(lambda: mounts(far), 60, "clog has mounted")
            self.shell(f"seq 2 >> {far}/log/buffered")
            self.assertEqual([write_once(far + "/log/once/a", b"x\n") for _ in range(2)], [(2, False), (2, True)])
            self.assertEqual(read(self.member.path("log/stream")), b"1\n2\nx\n")
            mount.terminate()
            self.assertEqual(mount.wait(60), 0)
            self.wipe()

    def test_the_new_clog_searches_the_old_members_logs(self):
        self.start(OLD)
        self.shell("mkdir mnt/a mnt/b; n=0; for log in a b a a; do echo $((++n)) >> mnt/$log/lines; done")
        self.assertEqual(self.script(NEW, "clog read --merge a,b --since 1h --written; clog tail --merge '?' -n 3"),
                         b"1\n2\n3\n4\n2\n3\n4\n")

    def test_a_program_repeats_an_append_with_the_other_library(self):
        self.start(NEW)
        self.script(NEW, "clog ids on")
        self.run_program(["cc", "-o", "once", "-I", released.source(NUMBERS[OLD]) + "/client/lib",
                          "-xc", "-", "-xnone", BUILDS[OLD] + "/client/lib/libclog.so.0"], feed=ONCE_C)
        printed = [self.run_program(["./once", from_040.SERVER], env={"LD_LIBRARY_PATH": BUILDS[one] + "/client/lib"})
                   for one in (OLD, NEW, OLD)]
        self.assertEqual(printed, [b"0 0", b"0 1", b"0 1"])


class HandOvers(from_060.HandOvers):
    test_a_members_buffered_goes_back_as_lines = None

    def assert_buffered_and_once_go_both_ways(self, mount, change):
        """Each version opens files, and the other one goes on with them."""
        self.script(OLD, "clog ids on")
        until(lambda: read(mount + "/status/ids") == b"5m\n", what="the mount knows that ids are on")
        for version in NEW, OLD:
            log = f"{mount}/{version}"
            os.mkdir(log)
            buffered, written, unwritten = (self.enterContext(open(f"{log}/{name}", mode, buffering=0)) for name, mode
                                            in (("buffered", "ab"), ("once/a", "w+b"), ("once/b", "w+b")))
            written.write(b"a\n")
            buffered.write(b"one\ntw")
            change(version)
            self.assertEqual((written.read(), outcome(written.write, b"more\n")), (b"0\n", errno.EPERM))
            buffered.write(b"o\nthree")
            os.fsync(buffered.fileno())
            unwritten.write(b"b\n")
            self.assertEqual((unwritten.read(), write_once(log + "/once/a", b"a\n")), (b"4\n", (0, True)))
            self.assertEqual(read(self.member.path(version, "stream")), b"a\none\ntwo\nthree\nb\n")

    def test_a_members_buffered_and_once_go_both_ways(self):
        self.start(OLD)
        self.assert_buffered_and_once_go_both_ways(self.mount, self.change)

    def test_the_old_version_refuses_an_open_range_of_time_and_passes_it_on(self):
        self.start(NEW)
        self.shell("seq 3 >> mnt/log/lines")
        with open(self.member.path("log/since/1h..now"), "rb", buffering=0) as file:
            self.shell("echo later >> mnt/log/lines")
            self.assertEqual(file.read(2), b"1\n")
            self.change(OLD)
            self.assertEqual(outcome(file.read, 2), errno.ESTALE)
            self.change(NEW)
            self.assertEqual(file.readall(), b"2\n3\n")

    def test_a_clog_mounts_buffered_and_once_go_both_ways(self):
        def change(version):
            times = far.told().count("event=mount_continued")
            far.put(program(version))
            far.process.send_signal(signal.SIGUSR2)
            self.assert_told(far, "event=mount_continued", times + 1)

        self.start(OLD)
        far = KeptMount(from_040.SERVER, program(OLD))
        self.members.append(far)
        far.launch()
        until(lambda: mounts(far.mount) and "applied" in far.keeper.kept, 60, "clog has mounted")
        self.assert_buffered_and_once_go_both_ways(far.mount, change)


class Spool(WithIds, from_040.From040):
    """The configuration file turns the spool on and off, as an operator would."""

    def configure(self, version, has_spool):
        with open(self.member.folder + "/clogd.yaml", "w", encoding="utf-8") as file:
            file.write(f"spool: {self.member.folder}/spool\n" if has_spool else "guard: yes\n")
        self.member.put(version)

    def setUp(self):
        super().setUp()
        self.member.options += ("--config", self.member.folder + "/clogd.yaml")
        self.path = self.member.path("log/spool/a.log")

    def await_stream(self, lines):
        until(lambda: read(self.member.path("log/stream")) == lines, 60, f"the log has {lines}")

    def test_a_mount_of_the_old_version_gets_a_spool_without_passthrough(self):
        self.configure(OLD, False)
        self.member.start()
        self.configure(NEW, True)
        self.member.hand_over()
        self.shell(f"echo one >> {self.path}")
        self.await_stream(b"one\n")
        self.assertIn(b"passthrough needs a new mount" if PASSES else b"needs Linux",
                      read(self.member.path("status/spool")))

    def test_the_way_back_is_refused_while_files_are_open_or_unsent(self):
        def assert_refused(version, cause):
            self.configure(version, False)
            self.run_program([program(version, "clogd"), "--reload", str(self.member.process.pid)], status=1)
            self.assertIn("log/spool/a.log " + cause, self.complaint)

        self.configure(NEW, True)
        self.member.start()
        with open(self.path, "ab", buffering=0) as file:
            assert_refused(OLD, "is open")
            self.shell("echo yes > mnt/log/compact")
            file.write(b"one\n")
        until(lambda: b"4 bytes" in read(self.member.path("status/spool")))
        assert_refused(NEW, "has unsent lines")
        self.shell("echo no > mnt/log/compact")
        self.await_stream(b"one\n")
        until(lambda: not queues(self.member.folder + "/spool"), what="nothing is left")
        self.configure(OLD, False)
        self.member.hand_over()
        self.assert_told(self.member, "event=mount_continued", 1)
        self.assertEqual(outcome(os.stat, self.path), errno.ENOENT)
        # The kernel still treats the mount as one with passthrough.
        self.shell("echo two > mnt/append; echo three >> mnt/log/buffered; mkdir mnt/cfg; echo yes > mnt/cfg/compact;"
                   "echo long > mnt/cfg/keys/a; truncate -s 2 mnt/cfg/keys/a; chown 0 mnt/log/lines")
        self.assertEqual(self.shell("cat mnt/log/stream mnt/cfg/keys/a"), b"one\ntwo\nthree\nlo")

    def test_unsent_lines_wait_for_the_next_upgrade(self):
        self.configure(NEW, True)
        self.member.start()
        with open(self.path, "ab", buffering=0) as file:
            self.shell("echo yes > mnt/log/compact")
            file.write(b"one\n")
        for version, lines in (OLD, b""), (NEW, b"one\n"):
            self.assertEqual(self.member.stop(), 0)
            self.configure(version, version == NEW)
            self.member.start()
            self.shell("echo no > mnt/log/compact")
            self.await_stream(lines)


class Mixed(under_load.Serving):
    count = 2
    test_fencing_tokens_rise_with_any_client_and_leader = \
        from_060.Mixed.test_fencing_tokens_rise_with_any_client_and_leader

    def add_member(self, number, *more):
        return super().add_member(number, "--http", f"{self.net}.{number}:7480", *more)

    def post(self, member, name):
        """Gives the offset, and whether it was a repeat."""
        answer = Door(self.servers(7480, [member])).post("/v1/records", b"x\n", Idempotency_Key=name)
        self.assertEqual((answer.status, answer.headers.get("clog-id-window")), (201, "300"), answer.body)
        return answer.json["offset"], answer.headers.get("clog-repeated") == "true"

    def test_a_repeat_is_recognized_through_any_member_and_leader(self):
        self.shell("echo 5m > mnt/status/ids")
        self.hand_over(self.members[1], NEW)
        for turn, leader in enumerate((*self.members, self.member)):
            self.let_lead(leader)
            self.assertEqual(self.post(self.members[1 - turn % 2], str(turn)), (turn, False))
            for member in self.members:
                self.assertEqual([self.post(member, str(earlier)) for earlier in range(turn + 1)],
                                 [(earlier, True) for earlier in range(turn + 1)])
        self.assertEqual(self.next(), 3)

    def test_history_is_saved_from_either_version_with_a_warning_while_an_older_member_remains(self):
        save = [program(NEW), "--server", self.servers(8400, self.members), "history", "save", "old", "log", "--now"]
        self.shell("mkdir old")
        for turn, older in enumerate((*self.members, None)):
            self.shell(f"echo {turn} >> mnt/log/lines")
            self.run_program(save, quiet=older is None)
            if older:
                self.assertRegex(self.complaint, r"\Aclog: warning: the member 'n.' runs 0.7.0; .* due beyond .*\n\Z")
                self.hand_over(older, NEW)
        self.shell("echo 3 > mnt/log/first")
        self.assertEqual(self.run_program([*save[:3], "read", "0..", "--history", "old"]), b"0\n1\n2\n")

    def test_buffered_lines_arrive_once_while_the_versions_take_turns_to_lead(self):
        self.hand_over(self.members[1], NEW)
        files = {one.name: self.enterContext(open(one.path("log/buffered"), "ab", buffering=0)) for one in self.members}
        for turn, leader in enumerate((self.members[1], self.member, self.members[1])):
            for name, file in files.items():
                file.write(f"{name} {turn}\n".encode())
            self.let_lead(leader)
        for file in files.values():
            os.fsync(file.fileno())
        lines = read(self.member.path("log/stream")).decode().splitlines()
        self.assertEqual(sorted(lines, key=lambda line: line.split()[0]),
                         [f"{name} {turn}" for name in files for turn in range(3)])


if __name__ == "__main__":
    os.environ["CLOG_TEST_SEGMENT_MIB"] = "2"
    versions.main("0.7.0")
