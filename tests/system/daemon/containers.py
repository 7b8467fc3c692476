"""The programs in a container: they behave as process 1 must, and a stop takes the mount off before SIGKILL comes."""

import errno
import os
import signal
import subprocess

import search_path  # noqa: F401
import cluster
from member import MemberTest, holds, main, mounts, read
from wait import stretched, until

ADDRESS, PEER, OTHER_PEER = "127.0.0.1:8404", "127.0.0.1:7401", "127.0.0.1:7402"
CONTAINER = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc", "--propagation", "unchanged"]


def children(pid):
    """Those of all its threads, zombies too."""
    found = subprocess.run(["pgrep", "--parent", str(pid)], capture_output=True, check=False, timeout=20)
    return {int(word) for word in found.stdout.split()}


def waits_for_a_write(pid):
    """Whether the process sleeps in a call with the arguments of a write of four bytes to stdout."""
    return read(f"/proc/{pid}/syscall").split()[1:4:2] == [b"0x1", b"0x4"]


class Served(MemberTest):
    """A member with gRPC, and a place for another mount."""

    starts = False

    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", ADDRESS, "--peer", PEER)
        self.member.start()
        self.far = self.member.folder + "/far"

    @staticmethod
    def clog(*words):
        return [cluster.clog(), "--server", ADDRESS, *words]


class ProcessOne(Served):
    def contain(self, command):
        """Starts a command as process 1. Gives a process that ends with its status, and its pid here."""
        outer = self.spawn(CONTAINER + command, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)
        self.addCleanup(outer.stdin.close)
        (pid,) = until(lambda: children(outer.pid), what="the container has a process")
        until(lambda: len(os.listdir(f"/proc/{pid}/task")) > 1, what="its program runs")
        return outer, pid

    def enter(self, pid, *command):
        return self.run_program(["nsenter", f"--target={pid}", "--pid", "--mount", *command])

    def assert_reaps(self, pid):
        """An orphan of another session, as kubectl exec leaves one, does not stay a zombie."""
        orphan = self.enter(pid, "sh", "-c", "tail -f /dev/null > /dev/null 2>&1 & echo $!").decode().strip()
        self.enter(pid, "sh", "-c", f"kill -KILL {orphan}")
        until(lambda: not os.path.exists(f"/proc/{pid}/root/proc/{orphan}"), what="the orphan is reaped")

    def test_commands_reap_orphans_and_end_on_a_signal(self):
        self.shell("mkdir mnt/log/readers/r")
        for words in (("read", "0..", "--follow"), ("read", "--follow", "--reader", "r"), ("append", "--lines"),
                      ("read", "--follow", "--reader", "r", "--exec", "true"), ("bench", "--seconds=1h", "--rate=1")):
            for number in (signal.SIGTERM, signal.SIGINT):
                with self.subTest(words=words, signal=number):
                    outer, pid = self.contain(self.clog(*words))
                    self.assert_reaps(pid)
                    os.kill(pid, number)
                    self.assertEqual(outer.wait(stretched(30)), 128 + number)

    def test_a_mount_ends_while_it_waits_for_a_server(self):
        outer, pid = self.contain([cluster.clog(), "--server", "127.0.0.1:1", "mount", self.far, "--wait"])
        os.kill(pid, signal.SIGTERM)
        self.assertEqual(outer.wait(stretched(30)), 128 + signal.SIGTERM)

    def test_a_mount_reaps_and_stops_cleanly(self):
        outer, pid = self.contain(self.clog("mount", self.far))
        until(lambda: holds(f"/proc/{pid}/root{self.far}/log/first", b"0\n"), what="it has mounted")
        self.assert_reaps(pid)
        os.kill(pid, signal.SIGTERM)
        self.assertEqual(outer.wait(stretched(30)), 0)

    def test_clogd_stays_process_one_across_a_reload(self):
        clogd = os.environ["CLOGD"]
        outer, pid = self.contain([clogd, "--data", self.member.folder + "/other", "--mount", self.far])
        state = f"/proc/{pid}/root{self.far}/leader/state"
        until(lambda: holds(state, b"leader\n"), what="it leads")
        self.assert_reaps(pid)
        self.enter(pid, clogd, "--reload", "1")  # it needs the exit status of its own child, the check
        until(lambda: holds(state, b"leader\n"), what="it leads again")
        self.assert_reaps(pid)
        os.kill(pid, signal.SIGTERM)
        self.assertEqual(outer.wait(stretched(30)), 0)

    def test_a_worker_reaps_what_handlers_leave_and_keeps_their_statuses(self):
        self.shell("mkdir mnt/log/readers/w; seq 40 >> mnt/log/lines")
        handler = "(true &); echo $CLOG_OFFSET.$CLOG_ATTEMPT >> runs; [ $CLOG_OFFSET.$CLOG_ATTEMPT != 7.1 ]"
        _, pid = self.contain(self.clog("read", "--follow", "--reader", "w", "--exec", handler))
        until(lambda: holds(self.member.path("log/readers/w/lag"), b"0\n"), 60, "all jobs are done")
        self.assertCountEqual(read(self.member.folder + "/runs").decode().split(),
                              ["7.2", *(f"{offset}.1" for offset in range(40))])
        until(lambda: "Z" not in self.run_program(["ps", "-o", "state=", "--ppid", str(pid)]).decode(),
              what="no zombie is left")

    def test_a_second_signal_ends_a_worker_whose_handler_goes_on(self):
        self.shell("mkdir mnt/log/readers/w; echo job >> mnt/log/append")
        outer, pid = self.contain(self.clog("read", "--reader", "w", "--exec", "touch begun; tail -f /dev/null"))
        until(lambda: os.path.exists(self.member.folder + "/begun"), what="the handler runs")
        process = os.pidfd_open(pid)
        self.addCleanup(os.close, process)

        def has_ended():
            try:
                signal.pidfd_send_signal(process, signal.SIGTERM)
            except ProcessLookupError:
                return True
            return False

        until(has_ended, what="it ends")
        self.assertEqual(outer.wait(stretched(30)), 128 + signal.SIGTERM)


class Stop(Served):
    """The process of a mount gets SIGTERM while an append waits for a frozen member."""

    election_ms = 10000  # so that a leader without a quorum still takes the append

    def mount_far(self, *options):
        process = self.spawn(self.clog("mount", self.far, *options), stderr=subprocess.DEVNULL)
        until(lambda: holds(self.far + "/log/first", b"0\n"), what="it has mounted")
        return process

    def stop_during_an_append(self, process, folder, frozen):
        """Gives the writer, which still waits when the mount has come off."""
        writer = self.spawn(["sh", "-c", f"exec >> {folder}/log/append; echo >&2; read -r _; printf late"],
                            stdin=subprocess.PIPE, stderr=subprocess.PIPE)
        self.enterContext(writer.stderr).readline()
        frozen.send_signal(signal.SIGSTOP)
        self.addCleanup(frozen.send_signal, signal.SIGCONT)
        writer.stdin.close()
        until(lambda: waits_for_a_write(writer.pid), what="the append is in progress")
        read(folder + "/status/health")  # answered after the mount has taken the append
        process.terminate()
        until(lambda: not mounts(folder), what="the mount comes off")
        self.assertEqual((process.poll(), writer.poll()), (None, None))
        return writer

    def test_sigkill_leaves_nothing_and_acknowledges_nothing(self):
        process = self.mount_far()
        writer = self.stop_during_an_append(process, self.far, self.member.process)
        process.kill()
        self.assertEqual(writer.wait(stretched(30)), 1)
        self.assertFalse(os.path.lexists(self.far))

    def test_the_writer_gets_its_answer_and_the_next_mount_stays(self):
        os.mkdir(self.far)
        process = self.mount_far()
        writer = self.stop_during_an_append(process, self.far, self.member.process)
        with self.assertRaises(OSError) as raised:
            os.open(self.far + "/append", os.O_WRONLY | os.O_CREAT)
        self.assertIn(raised.exception.errno, (errno.EPERM, errno.ENOENT))  # the guard
        self.run_program(["mount", "-t", "tmpfs", "next", self.far])
        self.member.process.send_signal(signal.SIGCONT)
        self.assertEqual((writer.wait(stretched(30)), process.wait(stretched(30))), (0, 0))
        self.assert_log([b"late"])
        self.assertEqual(len(mounts(self.far)), 1)

    def test_a_member_without_a_quorum(self):
        other = self.new_member("two", "--peer", OTHER_PEER, "--join", PEER)
        other.launch()
        until(lambda: holds(self.member.path("cluster/two/role"), b"voter\n"), 60, "both vote")
        self.stop_during_an_append(self.member.process, self.mount, other.process)
        self.member.kill()
        self.assertFalse(os.path.lexists(self.mount))


if __name__ == "__main__":
    main()
