"""flock(2) in a mount: on keys, in the whole cluster, and on all other files."""

import errno
import fcntl
import os
import random
import resource
import signal

import search_path  # noqa: F401
import cluster
import member
import users
from caller_setting import UNSEEN
from handover import RESENDS
from keeper import KeptMember
from keys_folder import Keys
from locker import EX, NB, SH, UN, Locker
from member import read, soak
from remote_mount import RemoteMount
from users import outcome, write
from wait import until

ADDRESS = "127.0.0.1:8404"
BUSY = errno.EWOULDBLOCK
KEYS_SHARE = 2048  # locks on keys that the first user gets
LOCAL_SHARE = 32768  # and all other locks
LONG_NAME = "n" * 255
SEED = int(os.environ.get("CLOG_SEED", random.randrange(1 << 32)))


def listed(mount, log="cfg"):
    """The rows of a log's file locks, each as its key, mode, state and pid."""
    rows = [dict(field.split("=", 1) for field in line.split(" ", 6))
            for line in read(f"{mount}/{log}/locks").decode().splitlines()]
    return [(row["key"], row["mode"], row["state"], int(row["pid"])) for row in rows]


class Locking:
    """What all tests here use."""

    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, *options))
        self.members[-1].election_ms = self.election_ms
        self.members[-1].level = self.level
        return self.members[-1]

    def give_up(self):
        super().give_up()
        for each in self.members:
            each.keeper.drop()

    def create(self):
        self.keys = Keys(self.member.mount, "cfg").create()
        self.keys.put("k", b"old")
        return self.keys.path("k")

    def lockers(self, path, count, flags=os.O_RDONLY):
        return [Locker(self, path, flags) for _ in range(count)]

    def assert_listed(self, mount, *rows):
        until(lambda: sorted(listed(mount)) == sorted(rows), 30, lambda: f"{listed(mount)} become {rows}")

    def crash(self, one):
        times = one.told().count("event=mount_continued")
        until(lambda: "applied" in one.keeper.kept, what="its descriptors are stored")
        one.kill()
        one.launch()
        self.assert_told(one, "event=mount_continued", times + 1)

    def compare_with_a_disk(self, paths, settle=lambda held: None):
        """Makes the same random calls on these openings of one file, and on a file of the local disk."""
        print(f"CLOG_SEED={SEED}", flush=True)
        dice, plain = random.Random(SEED), self.member.folder + "/plain"
        write(plain, flags=os.O_CREAT)
        pairs = [[open(name, "rb", buffering=0) for name in (plain, path)] for path in paths]
        held, seen = set(), set()
        for step in range(3000 if soak() else 200):
            number, operation = dice.randrange(len(pairs)), dice.choice((SH | NB, EX | NB, EX | NB, UN, None))
            if operation is None:
                for file in pairs[number]:
                    file.close()
                pairs[number] = [open(name, "rb", buffering=0) for name in (plain, paths[number])]
                held.discard(number)
            else:
                expected, found = (outcome(fcntl.flock, file, operation) for file in pairs[number])
                self.assertEqual(found, expected, f"step {step}: {operation} by {number} at {paths[number]}")
                (held.add if found == 0 and operation != UN else held.discard)(number)
                seen.add(found)
            settle(len(held))
        self.assertEqual(seen, {0, BUSY})
        for file in sum(pairs, []):
            file.close()

    def try_waiting(self, path):
        """What is the same on every file."""
        holder, first, second, killed = self.lockers(path, 4)
        self.assertEqual(holder.flock(EX), 0)
        killed.wait(EX).kill()
        first.wait(EX).child.send_signal(signal.SIGUSR1)
        self.assertEqual(first.outcome(), errno.EINTR)
        self.run_program(["flock", "-w", "0.05", "-E", "7", path, "true"], status=7)
        first.wait(SH)
        second.wait(SH)
        holder.kill()
        self.assertEqual((first.outcome(), second.outcome()), (0, 0))
        first.wait(EX)
        self.assertEqual((second.close(), first.outcome(), first.flock(EX | NB)), (0, 0, 0))
        self.run_program(["flock", "-sn", path, "true"], status=1)
        self.assertEqual((first.flock(SH | NB), first.flock(UN)), (0, 0))
        # A lock belongs to the open file, whoever has taken it; and it is free as soon as that is closed.
        self.shell(f"""set -e; exec 8< {path} 9< {path}; flock 8
            flock 9 & one=$!; flock 9 & two=$!; flock -u 8; wait $one; wait $two
            flock -n 8 && exit 1; exec 9<&-; flock -n 8; exec 8<&-
            for i in $(seq 20); do flock -n {path} true; done""")

    def try_restart(self, path, restart):
        """Holders keep their locks, and waiters go on waiting."""
        holder, exclusive, signalled, other = self.lockers(path, 4)
        self.assertEqual(holder.flock(SH), 0)
        exclusive.wait(EX)
        signalled.wait(EX)
        for _ in range(2):
            restart()
            self.assertEqual(other.flock(EX | NB), BUSY)
        signalled.child.send_signal(signal.SIGUSR1)
        self.assertEqual(signalled.outcome(), errno.EINTR)
        self.assertFalse(exclusive.answered())
        holder.kill()
        self.assertEqual((exclusive.outcome(), other.flock(SH | NB)), (0, BUSY))
        self.assertEqual((exclusive.flock(UN), other.flock(EX | NB), other.close()), (0, 0, 0))


class OtherFiles(Locking, member.MemberTest):
    """Their locks cover the mount, and are as the kernel's."""

    def setUp(self):
        super().setUp()
        write(self.member.path("log/append"))
        self.paths = [self.member.path("log", name) for name in ("next", "records/0", "stream", "follow")]

    def test_locks_that_do_not_wait_are_as_on_a_disk(self):
        for path in self.paths:
            self.compare_with_a_disk([path] * 3)

    def test_waiting_is_as_on_a_disk(self):
        write(self.member.folder + "/plain", flags=os.O_CREAT)
        for path in self.member.folder + "/plain", *self.paths[:2]:
            self.try_waiting(path)
            holder, waiter, late = self.lockers(path, 3)
            self.assertEqual(holder.flock(EX), 0)
            waiter.wait(EX)
            self.assertEqual((holder.flock(SH | NB), late.flock(SH | NB)), (0, 0), "both pass a waiter")
            self.assertEqual((holder.close(), late.close(), waiter.outcome()), (0, 0, 0))

    def test_they_outlast_a_hand_over(self):
        self.try_restart(self.paths[1], self.member.hand_over)
        self.assertNotIn("mount_without_flock", self.member.told())

    def test_they_outlast_a_crash(self):
        if RESENDS:
            self.try_restart(self.paths[0], lambda: self.crash(self.member))
        else:
            holder, = self.lockers(self.paths[0], 1)
            self.assertEqual(holder.flock(EX), 0)
            self.member.crash_and_mount_anew(self)
            other, = self.lockers(self.paths[0], 1)
            self.assertEqual((holder.flock(EX), other.flock(EX | NB)), (errno.ENOTCONN, 0))

    def test_a_lock_is_free_when_its_close_returns(self):
        """Also behind many other closes, which the kernel reports later."""
        with open(self.paths[0], "rb", buffering=0) as next_one:
            for _ in range(20):
                files = [os.open(self.paths[0], os.O_RDONLY) for _ in range(200)]
                fcntl.flock(files[-1], EX)
                for file in files:
                    os.close(file)
                self.assertEqual([outcome(fcntl.flock, next_one, one) for one in (EX | NB, UN)], [0, 0])

    def test_their_number_is_limited(self):
        lockers = self.lockers(self.paths[0], LOCAL_SHARE // 2048)
        for locker in lockers:
            locker.send(f"[libc.flock(os.open({self.paths[1]!r}, 0), {SH}) for _ in range(2048)]")
        self.assertEqual({locker.outcome() for locker in lockers}, {0})
        self.assertEqual(lockers[0].flock(SH), errno.ENOLCK)
        lockers[1].kill()
        self.assertEqual(lockers[0].flock(SH), 0)

    def test_a_waiter_does_not_hold_up_a_stop(self):
        holder, waiter = self.lockers(self.paths[0], 2)
        self.assertEqual(holder.flock(EX), 0)
        waiter.wait(EX)
        self.assertEqual((self.member.stop(), waiter.outcome()), (0, errno.EHOSTUNREACH))


class TwoMounts(Locking, member.MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        self.second = self.member.folder + "/second"
        os.mkdir(self.second)
        self.member.options = ("--grpc", ADDRESS, "--mount", self.second, "--allow-other", "--mode", "666")
        os.chmod(self.member.folder, 0o755)
        self.member.start()

    def try_keys(self, path):
        self.compare_with_a_disk([path] * 3)
        self.try_waiting(path)


class BelowLevel5(TwoMounts):
    level = 4

    def test_below_level_5_a_lock_covers_the_mount_and_follows_a_raise(self):
        path = self.create()
        self.try_keys(path)
        self.try_restart(path, self.member.hand_over)
        self.assertRegex(self.member.told(), "event=lock_local log=cfg key=k uid=0 .*clog cluster raise")
        self.assertEqual(self.member.told().count("event=lock_local"), 2, "one of each process that has given a lock")
        holder = Locker(self, path, os.O_RDWR)
        self.assertEqual((holder.flock(EX), holder.put(b"new")), (0, 0))
        self.assertEqual((listed(self.mount), read(self.member.path("status/level"))),
                         ([("k", "exclusive", "held", holder.pid)], b"4\n"))
        self.assertEqual((listed(self.mount, "log"), listed(self.second)), ([], []))
        write(self.member.path("status/level"), b"5")
        self.assert_listed(self.second, ("k", "exclusive", "held", holder.pid))
        self.run_program(["flock", "-n", self.second + "/cfg/keys/k", "true"], status=1)
        self.assertEqual(holder.put(b"newer"), 0)


class AtAMember(TwoMounts):
    def test_locks_on_keys_are_as_on_a_disk(self):
        self.try_keys(self.create())
        self.assert_listed(self.mount)
        self.assertNotIn("event=lock_", self.member.told())

    def test_shared_locks_do_not_starve_an_exclusive_one(self):
        holder, exclusive, late = self.lockers(self.create(), 3)
        self.assertEqual(holder.flock(SH), 0)
        exclusive.wait(EX)
        self.assertEqual(late.flock(SH | NB), BUSY)
        late.wait(SH)
        self.assertEqual(listed(self.mount), [("k", "shared", "held", holder.pid),
                                              ("k", "exclusive", "waiting", exclusive.pid),
                                              ("k", "shared", "waiting", late.pid)])
        self.assertEqual((holder.flock(UN), exclusive.outcome(), late.answered()), (0, 0, False))
        self.assertEqual((exclusive.flock(UN), late.outcome()), (0, 0))

    def test_a_creation_and_a_flock_do_not_exclude_each_other(self):
        self.create()
        path = self.keys.path("new")
        creator = Locker(self, path, os.O_WRONLY | os.O_CREAT | os.O_EXCL)
        self.assertEqual(creator.flock(EX | NB), 0)
        self.member.hand_over()
        self.assert_listed(self.second, *[("new", mode, "held", creator.pid) for mode in ("creation", "exclusive")])
        for mount in self.mount, self.second:
            self.assertEqual(outcome(write, mount + "/cfg/keys/new", b"", os.O_CREAT | os.O_EXCL), errno.EEXIST)
        creator.kill()
        self.assert_listed(self.second)

    def test_a_user_gets_only_a_share_of_the_locks(self):
        path = self.create()
        other = Locker(self, path, os.O_RDONLY, users.STRANGER)
        files = [self.enterContext(open(path, "rb", buffering=0)) for _ in range(KEYS_SHARE + 1)]
        self.assertEqual([outcome(fcntl.flock, file, SH) for file in files], [0] * KEYS_SHARE + [errno.ENOLCK])
        self.assertIn(b"too many locks on keys in this mount", read(self.mount + "/status/errors"))
        self.assertEqual((other.flock(SH), outcome(fcntl.flock, files[0], SH)), (0, 0))
        lines = read(self.keys.log + "/locks").splitlines()
        self.assertEqual((len(lines), lines[-1]), (1025, b"omitted=1025"))
        self.assertEqual((other.close(), outcome(fcntl.flock, files[0], UN), outcome(fcntl.flock, files[-1], SH)),
                         (0, 0, 0))

    def test_a_lock_needs_a_right_and_ends_with_it(self):
        path = self.create()
        holder, waiter = (Locker(self, path, os.O_RDONLY, users.STRANGER) for _ in range(2))
        self.assertEqual(holder.flock(EX), 0)
        waiter.wait(EX)
        write(self.member.path("acl"), b"p, user:%d, cfg, read\n" % users.STRANGER, os.O_TRUNC)
        self.assertEqual((waiter.outcome(), waiter.flock(SH | NB)), (errno.EACCES, errno.EACCES))
        self.assert_told(self.member, f"event=lock_lost log=cfg key=k uid={users.STRANGER} pid={holder.pid}")
        self.run_program(["flock", "-n", path, "true"])

    def test_locks_on_a_long_name_outlast_a_hand_over(self):
        self.create()
        self.keys.put(LONG_NAME, b"")
        self.try_restart(self.keys.path(LONG_NAME), self.member.hand_over)
        self.assert_listed(self.mount)
        self.assertNotIn("event=lock_", self.member.told())

    def test_a_clog_mount_shares_the_locks_and_keeps_them_over_a_hand_over(self):
        path, client = self.create(), RemoteMount(self, "--server", ADDRESS)
        far = client.mount
        self.try_keys(far + "/cfg/keys/k")
        self.try_restart(far + "/cfg/keys/k", client.hand_over)
        there, here = Locker(self, far + "/cfg/keys/k", os.O_RDWR), Locker(self, path, os.O_RDONLY)
        self.assertEqual(there.flock(EX), 0)
        here.wait(EX)
        for restart in client.hand_over, self.member.hand_over:
            restart()
            self.assertEqual((there.put(b"new"), here.answered()), (0, False))
        self.assert_listed(far, ("k", "exclusive", "held", there.pid), ("k", "exclusive", "waiting", here.pid))
        self.assertEqual((there.close(), here.outcome()), (0, 0))
        self.assertNotIn("event=lock_", client.told())


class InACluster(Locking, cluster.ClusterTest):
    certificates = False
    limit_s = 90

    def setUp(self):
        super().setUp()
        self.create()
        self.paths = [each.path("cfg/keys/k") for each in self.members]
        until(lambda: all(member.holds(path, b"old") for path in self.paths), what="all members have the key")

    def contend(self, holder_at, waiter_at):
        """Gives a holder at one member, and a waiter at another."""
        holder, waiter = (Locker(self, self.paths[number], os.O_RDWR) for number in (holder_at, waiter_at))
        self.assertEqual(holder.flock(EX), 0)
        waiter.wait(EX)
        self.assert_contend(holder, waiter)
        return holder, waiter

    def assert_contend(self, holder, waiter):
        self.assert_listed(self.leading().mount, ("k", "exclusive", "held", holder.pid),
                           ("k", "exclusive", "waiting", waiter.pid))
        self.assertFalse(waiter.answered())

    def assert_passes_on(self, holder, waiter):
        self.assert_contend(holder, waiter)
        self.assertEqual((holder.put(b"first"), holder.close(), waiter.outcome(), waiter.put(b"second")), (0, 0, 0, 0))
        self.assertNotIn("event=lock_lost", "".join(each.told() for each in self.members))

    def test_three_members_lock_as_one_disk(self):
        # An unlock returns before the leader has heard of it.
        self.compare_with_a_disk(self.paths * 2, lambda held: until(lambda: len(listed(self.member.mount)) == held))

    def test_a_counter_loses_no_increment(self):
        script = "for i in $(seq 10); do flock k sh -c 'n=$(cat k) && echo $((n + 1)) > k' || exit; done"
        self.keys.put("k", b"0\n")
        adders = [self.spawn(["sh", "-c", script], cwd=os.path.dirname(path)) for path in self.paths * 2]
        self.assertEqual([adder.wait(150) for adder in adders], [0] * 6)
        if UNSEEN:  # the last commit is late, and at another mount only a lock waits for it
            self.run_program(["flock", self.keys.path("k"), "true"])
        self.assertEqual([value for _, value in self.keys.news()[1:]], [b"%d\n" % number for number in range(61)])

    def test_a_waiter_elsewhere_comes_before_the_next_one_here(self):
        holder, far = self.contend(1, 2)
        near = Locker(self, self.paths[1], os.O_RDWR).wait(EX)
        holder.kill()
        self.assertEqual(far.outcome(), 0)
        self.assert_passes_on(far, near)

    def test_a_lock_outlasts_elections(self):
        holder, waiter = self.contend(1, 2)
        self.let_lead(self.members[1])
        self.assert_contend(holder, waiter)
        self.let_lead(self.members[0])
        self.members[0].kill()
        self.assert_passes_on(holder, waiter)

    def test_holder_and_waiter_outlast_hand_overs(self):
        holder, waiter = self.contend(1, 0)
        for each in self.members:
            each.hand_over()
            self.assert_contend(holder, waiter)
        self.assert_passes_on(holder, waiter)

    def test_a_lock_outlasts_a_crash_of_its_member(self):
        holder, waiter = self.contend(1, 2)
        if RESENDS:
            self.crash(self.members[1])
            self.assert_contend(holder, waiter)
            holder.kill()
        else:
            self.members[1].crash_and_mount_anew(self)
            self.assertEqual(holder.flock(EX), errno.ENOTCONN)
        self.assertEqual(waiter.outcome(), 0)
        self.assertNotIn("event=lock_lost", self.members[1].told())

    def test_a_lock_ends_with_its_member(self):
        _, waiter = self.contend(1, 2)
        self.members[1].kill()
        self.members[1].keeper.drop()
        self.assertEqual(waiter.outcome(), 0)
        last = Locker(self, self.paths[0], os.O_RDONLY).wait(EX)
        self.members[1].launch()
        self.wait_for_voters(3)
        self.assertEqual((self.members[2].stop(), last.outcome()), (0, 0))

    def test_a_holder_that_was_cut_off_cannot_commit(self):
        holder, waiter = self.contend(1, 2)
        cut_off, neighbour = self.members[1], Locker(self, self.paths[1], os.O_RDWR)
        cut_off.process.send_signal(signal.SIGSTOP)
        self.assertEqual((waiter.outcome(), waiter.put(b"new"), waiter.close()), (0, 0, 0))
        cut_off.process.send_signal(signal.SIGCONT)
        self.assertEqual(holder.put(b"stale"), errno.ENOLCK)
        self.assert_told(cut_off, f"event=lock_lost log=cfg key=k uid=0 pid={holder.pid}")
        cut_off.hand_over()
        self.assertEqual((holder.flock(EX), neighbour.flock(EX | NB), outcome(write, self.paths[1])),
                         (errno.ENOLCK, BUSY, errno.ENOLCK))
        self.assertEqual(self.keys.get("k"), b"new")
        holder.kill()
        self.assertEqual((neighbour.flock(EX), neighbour.put(b"newer"), self.keys.get("k")), (0, 0, b"newer"))

    def test_without_a_leader_only_a_lock_that_waits_is_not_refused(self):
        hasty, patient = self.lockers(self.paths[0], 2)
        for each in self.members[1:]:
            each.kill()
        until(lambda: self.leader(self.member) is None, what="the leader steps down")
        self.assertEqual(hasty.flock(EX | NB), errno.EHOSTUNREACH)
        patient.wait(EX)
        self.member.hand_over()
        self.members[1].launch()
        self.assertEqual(patient.outcome(), 0)


if __name__ == "__main__":
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    member.main()
