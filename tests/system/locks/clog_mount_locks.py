"""flock(2) and O_EXCL between two clog mounts, while their servers and they themselves come and go."""

import errno
import fcntl
import os
import signal
import subprocess

import search_path  # noqa: F401
import unit_user
from caller_setting import UNSEEN, seen_pid
from cluster import clog
from grpc_locks import Lockers, listed, prepare
from member import Member, main, mounts, read
from served import ServedTest
from stubs import clog_pb2
from wait import stretched, until


class Mount(Member):
    def __init__(self, name, servers, tls):
        super().__init__(name)
        self.options = ("--server", servers, "--tls", tls)
        self.key = self.mount + "/cfg/keys/k"

    def command(self):
        return [self.install(clog()), *self.options, "mount", "--allow-other", self.mount]

    def as_unit(self, command):
        unit_user.give(self.folder)
        os.chmod(os.path.dirname(self.options[-1]), 0o755)
        unit_user.give(self.options[-1])
        return [*unit_user.command(), *command]

    def hand_over(self):
        self.process.send_signal(signal.SIGUSR2)
        until(lambda: "event=mount_continued" in self.told(), 60, "the next program goes on")


def outcome(call, *arguments):
    try:
        call(*arguments)
    except OSError as error:
        return errno.errorcode[error.errno]
    return "done"


def write(path, text):
    with open(path, "wb", buffering=0) as file:
        file.write(text)


class Locks(Lockers, ServedTest):
    limit_s = 110

    def setUp(self):
        super().setUp()
        for member in self.members:
            member.key = member.path("cfg/keys/k")
        prepare(self.clients[0])
        self.let_lead(self.member)
        self.first = next(self.clients[0].clog.Watch(clog_pb2.WatchRequest())).leader
        self.a, self.b = self.new_mount("a"), self.new_mount("b")
        write(self.a.key, b"0")

    def add_member(self, number, *more):
        """At the local socket, a mount that runs as the unit's user is not the owner."""
        return super().add_member(number, "--allow-other", "--mode", "666", *more)

    def new_mount(self, name, servers=None):
        one = Mount(name, servers or ",".join(map(self.served, (1, 2, 3))), self.folder("app"))
        self.members.append(one)
        one.launch()
        until(lambda: mounts(one.mount), 60, "clog has mounted")
        return one

    def open(self, one, flags=os.O_RDONLY):
        return self.enterContext(open(os.open(one.key, flags), "rb", buffering=0))

    def hold(self, one, mode=fcntl.LOCK_EX):
        file = self.open(one)
        fcntl.flock(file, mode | fcntl.LOCK_NB)
        return file

    def wait_in(self, one):
        """A process that waits for the lock, and then prints the key."""
        waiter = self.spawn(["flock", one.key, "cat", one.key], stdout=subprocess.PIPE)
        until(lambda: (b"k", False) in listed(self.clients[2]), 60, "the leader knows the waiter")
        return waiter

    def outlast(self, trouble):
        """A holder and a waiter. The holder's write is fenced, so it succeeds only if the lock had no break."""
        held = self.hold(self.a)
        waiter = self.wait_in(self.b)
        trouble()
        write(self.a.key, b"1")
        self.assertEqual(outcome(self.hold, self.b), "EAGAIN")
        self.assertIsNone(waiter.poll())
        held.close()
        self.assertEqual(waiter.communicate(timeout=stretched(60))[0], b"1")

    def served_by_another(self, client):
        """Waits until both locks have left n1."""
        def moved():
            rows = client.clog.ListLocks(clog_pb2.LogRequest(log="cfg"), timeout=60).locks
            return len(rows) == 2 and self.first not in {row.member for row in rows}

        until(lambda: self.leader(self.members[1]) in ("n2", "n3"), 60, "another member leads")
        until(moved, 60, "the locks have moved")

    def test_locks_exclude_each_other_and_are_listed(self):
        shared = [self.hold(one, fcntl.LOCK_SH) for one in (self.a, self.b)]
        self.assertEqual(outcome(self.hold, self.members[1]), "EAGAIN")
        line = rf"mode=shared state=held member=n\d user=cert:app pid={seen_pid(os.getpid())} since=\S+ key=k\n"
        self.assertRegex(read(self.b.mount + "/cfg/locks").decode(), f"^{line}{line}$")
        for file in shared:
            fcntl.flock(file, fcntl.LOCK_UN)
        until(lambda: not listed(self.clients[0]))
        for _ in range(50):  # a try does not meet the lock that was ended before it
            fcntl.flock(shared[0], fcntl.LOCK_EX | fcntl.LOCK_NB)
            fcntl.flock(shared[0], fcntl.LOCK_UN)

    def test_a_name_is_created_once(self):
        flags = os.O_WRONLY | os.O_CREAT | os.O_EXCL
        with open(os.open(self.a.key + ".lock", flags), "wb") as file:
            self.assertEqual(outcome(os.open, self.b.key + ".lock", flags), "EEXIST")
            file.write(b"a")
        self.assertEqual(read(self.b.key + ".lock"), b"a")

    def test_a_counter_loses_no_increment(self):
        script = 'for i in $(seq 20); do flock "$0" sh -c \'n=$(cat "$0"); echo $((n + 1)) > "$0"\' "$0" || exit; done'
        counters = [self.spawn(["bash", "-c", script, one.key]) for one in (self.a, self.b, self.a, self.members[1])]
        self.assertEqual([counter.wait(stretched(100)) for counter in counters], [0] * 4)
        if UNSEEN:  # the last commit is late, and at another mount only a lock waits for it
            self.run_program(["flock", self.b.key, "true"])
        self.assertEqual(read(self.b.key), b"80\n")

    def test_they_outlast_a_transfer_and_a_hand_over_of_the_leader(self):
        def trouble():
            self.let_lead(self.members[1])
            self.served_by_another(self.clients[2])
            self.members[1].hand_over()

        self.outlast(trouble)

    def test_they_outlast_a_killed_leader(self):
        self.outlast(lambda: (self.members[0].kill(), self.served_by_another(self.clients[2])))

    def test_they_outlast_a_silent_leader(self):
        self.addCleanup(self.members[0].process.send_signal, signal.SIGCONT)
        self.outlast(lambda: (self.members[0].process.send_signal(signal.SIGSTOP),
                              self.served_by_another(self.clients[2])))

    def test_a_server_that_wakes_up_does_not_take_a_lock_back(self):
        """It then reads the request that the mount has since repeated elsewhere."""
        file = self.open(self.a)
        self.addCleanup(self.member.process.send_signal, signal.SIGCONT)
        self.member.process.send_signal(signal.SIGSTOP)
        fcntl.flock(file, fcntl.LOCK_EX)
        self.member.process.send_signal(signal.SIGCONT)
        until(lambda: self.leader(self.member) in ("n2", "n3"), 60, "n1 follows")
        self.assertEqual(self.locker(self.clients[0]).attempt(), "EBUSY")  # behind all that n1 has told the leader
        write(self.a.key, b"1")

    def test_they_outlast_a_restart_of_their_only_server(self):
        self.a, self.b = self.new_mount("c", "local/n2"), self.new_mount("d", "local/n2")
        self.outlast(lambda: (self.members[1].stop(), self.members[1].start()))

    def test_they_outlast_hand_overs_of_both_mounts(self):
        self.outlast(lambda: (self.a.hand_over(), self.b.hand_over()))

    def test_a_stopped_mount_loses_its_lock_and_cannot_write(self):
        held = self.hold(self.a)
        self.addCleanup(self.a.process.send_signal, signal.SIGCONT)
        writer = self.spawn(["flock", self.b.key, "sh", "-c", 'printf b > "$0"', self.b.key])
        self.a.process.send_signal(signal.SIGSTOP)
        self.assertEqual(writer.wait(stretched(60)), 0)
        self.a.process.send_signal(signal.SIGCONT)
        self.assertEqual((outcome(write, self.a.key, b"a"), read(self.b.key)), ("ENOLCK", b"b"))
        held.close()
        self.hold(self.a)

    def test_a_mount_that_was_stopped_while_it_got_the_lock_does_not_take_it(self):
        held = self.hold(self.a)
        waiter = self.wait_in(self.b)
        self.addCleanup(self.b.process.send_signal, signal.SIGCONT)
        self.b.process.send_signal(signal.SIGSTOP)
        fcntl.flock(held, fcntl.LOCK_UN)
        fcntl.flock(held, fcntl.LOCK_EX)
        self.b.process.send_signal(signal.SIGCONT)
        until(lambda: (b"k", False) in listed(self.clients[2]) or waiter.poll() is not None, 60, "it waits again")
        write(self.a.key, b"1")
        held.close()
        self.assertEqual(waiter.communicate(timeout=stretched(60))[0], b"1")


if __name__ == "__main__":
    main()
