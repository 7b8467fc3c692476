"""A reader as a lock across machines, at three members, with and without faults.

`clog key lock` has replaced this recipe. A reader of an empty log is a lock because only one process can hold its
pending. The lock lasts until the last process closes the file. It also passes on in a failover, and at once if the
mount stops or somebody writes `offset`. The old holder gets no signal and keeps running, but its `echo working >&0`
then fails, unless it has written `ok`. The log must stay empty, or the reader's timeout would apply to the lock. The
reader is created once beforehand: while nothing is mounted, a `mkdir -p` in the job could create plain folders.

Every job appends its name to a journal ten times a second. Two jobs have overlapped if a name comes back after
another one. CLOG_THOROUGH=1 adds random faults for three minutes, or for CLOG_SECONDS; CLOG_SEED repeats them."""

import contextlib
import errno
import itertools
import os
import random
import signal
import subprocess
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import search_path  # noqa: F401
import kernel
import member
import unit_user
from apart import NET, ApartTest
from effort import thorough_only  # noqa: E402
from member import read
from remote_mount import RemoteMount
from users import outcome, write
from wait import until

READER = "mnt/locks/readers/nightly"
# Recipes from the manuals of 0.5.0 and 0.6.0. Users have copied them, so they must keep working.
PLAIN = "{ cat > /dev/null && job; } <> mnt/locks/readers/nightly/pending"
TOKEN = """{ cat > /dev/null &&
  { echo "locked by $(uname -n)" >&3 && read -r token <&3; } 3<> mnt/results/append &&
  echo working >&0 &&
  job "$token"
} <> mnt/locks/readers/nightly/pending"""
CONDITIONAL = """job() {
  offset=$1
  while result=$(compute); do
    offset=$((offset + 1))
    (set -C; echo "$result" > "mnt/results/records/$offset") || return
  done
}"""
WITH_LOCK = """#!/bin/bash
# usage: with-lock READER COMMAND...
exec 9<> "$1/pending" && cat <&9 > /dev/null || exit
shift
set -m                                      # the job and the watchdog get a process group each
(sleep 5 && exec "$@") &
job=$!
while kill -0 "$job" 2> /dev/null && echo working >&9; do echo; sleep 0.5; done |
  { while read -r -t 3; do :; done; kill -KILL -- "-$job" 2> /dev/null; } &
set +m
trap 'kill -- "-$job"' HUP INT TERM
wait "$job"
"""
FENCED = CONDITIONAL + '\ncompute() { TICKS=1 command job && echo "$token"; }\n' + TOKEN
GUARDED = f"with-lock {READER} job"
PROGRAMS = {
    "with-lock": WITH_LOCK,
    # It ends after $TICKS pauses, or when the test tells it to.
    "job": """#!/bin/sh
while echo "$NAME" >> "$JOURNAL" && [ "$TICKS" != 0 ] && [ ! -e "$JOURNAL.$NAME" ]; do
  sleep "${PAUSE:-0.1}"; TICKS=$((${TICKS:--1} - 1))
done
"""}
LONGER_THAN_A_LEASE = 50  # ticks
DEADLINE_S = 60


def overlaps(names):
    """The jobs that went on after another one had begun, each with the line at which it did."""
    latest, seen, found = None, set(), {}
    for line, name in enumerate(names):
        if name not in seen:
            latest = name
            seen.add(name)
        elif name != latest:
            found.setdefault(name, line)
    return found


def waits_in_mount(pid):
    return b"request_wait_answer" in kernel.sleeps_in(pid)


class Far(RemoteMount):
    """A `clog mount`, with as much of a Member's interface as the faults need."""

    name = "far"

    def __init__(self, test):
        self.folder, tls = test.member.folder + "/far", test.authority.name + "/far"
        os.mkdir(self.folder)
        test.cert("client", test.authority.name + "/ca", "far", "--out", tls)
        unit_user.give_all(tls)
        servers = ",".join(f"{NET}.{number}:8400" for number in (1, 2, 3))
        super().__init__(test, "--server", servers, "--tls", tls, name="far/mnt")


class LockTest(ApartTest):
    limit_s = 120

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{NET}.{number}:8400", *more)

    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="clog-lock.", ignore_cleanup_errors=True)
        self.addCleanup(folder.cleanup)  # a job that is left ends when it cannot write its journal
        super().setUp()
        self.folder, self.numbers = folder.name, itertools.count()
        for name, text in PROGRAMS.items():
            with open(f"{self.folder}/{name}", "w", encoding="utf-8") as program:
                program.write(text)
            os.chmod(program.name, 0o755)
        self.shell(f"mkdir -p {READER} mnt/results")

    def roles(self):
        """The leader, then the followers."""
        leader = self.leading()
        return [leader, *(one for one in self.members if one is not leader)]

    def contend(self, place, script=PLAIN, shell=("bash",), journal="journal", **variables):
        """Runs a script beside the mount of a member or a Far."""
        name = f"{place.name}.{next(self.numbers)}"
        variables |= {"NAME": name, "JOURNAL": f"{self.folder}/{journal}",
                      "PATH": f"{self.folder}:{os.environ['PATH']}"}
        process = self.spawn([*shell, "-c", script], cwd=place.folder, env=os.environ | variables,
                             start_new_session=True, stderr=subprocess.DEVNULL)
        process.name = name
        self.addCleanup(self.send, process, signal.SIGKILL)
        return process

    def send(self, process, number):
        """Signals a contender with its children."""
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, number)

    def journal(self, name="journal"):
        with contextlib.suppress(FileNotFoundError):
            return read(f"{self.folder}/{name}").decode().split()
        return []

    def runs(self, process, ticks=1):
        """Waits until a contender's job has written so many more lines."""
        goal = self.journal().count(process.name) + ticks
        until(lambda: self.journal().count(process.name) >= goal, DEADLINE_S, f"{process.name} runs")
        return process

    def waiter(self, place, script=PLAIN):
        """A contender whose cat waits for the lock."""
        def waits():
            with contextlib.suppress(FileNotFoundError, ProcessLookupError):
                return any(read(f"/proc/{pid}/comm") == b"cat\n" and waits_in_mount(pid)
                           for pid in read(f"/proc/{process.pid}/task/{process.pid}/children").decode().split())
            return False
        process = self.contend(place, script)
        until(waits, DEADLINE_S, f"{process.name} waits")
        return process

    def finish(self, *processes):
        """Tells jobs to end. They have to succeed."""
        for process in processes:
            open(f"{self.folder}/journal.{process.name}", "wb").close()
        for process in processes:
            self.assertEqual(process.wait(DEADLINE_S), 0, process.name)

    @contextlib.contextmanager
    def checker(self, process):
        """Gives a function that writes `working` to a contender's lock, and returns 0 or the errno."""
        handle = os.open(f"/proc/{process.pid}/fd/0", os.O_WRONLY | os.O_APPEND)
        try:
            yield lambda: outcome(os.write, handle, b"working\n")
        finally:
            outcome(os.close, handle)

    @contextlib.contextmanager
    def fault(self, kind, place):
        """The fault lasts as long as the block."""
        def send(number):
            return lambda: place.process.send_signal(number)
        begin, end = {"cut": lambda: (place.cut, place.mend), "kill": lambda: (place.kill, place.launch),
                      "stop": lambda: (place.stop, place.launch),
                      "pause": lambda: (send(signal.SIGSTOP), send(signal.SIGCONT))}[kind]()
        begin()
        try:
            yield
        finally:
            end()
        for one in self.members:
            until(lambda one=one: outcome(read, one.path("locks/next")) == 0, DEADLINE_S, f"{one.name} has a leader")

    def assert_exclusive(self, journal="journal"):
        self.assertEqual(overlaps(self.journal(journal)), {})


class WithoutFaults(LockTest):
    def test_contenders_at_all_members_and_a_clog_mount_take_turns(self):
        turns = f"own=$NAME; for turn in 1 2 3 4 5; do NAME=$own.$turn; {PLAIN} || exit; done"
        contenders = [self.contend(place, turns, shell, TICKS="1", PAUSE="0.02") for place in [*self.members, Far(self)]
                      for shell in (["bash"], ["dash"], ["busybox", "sh"])]
        self.assertEqual({process.wait(DEADLINE_S) for process in contenders}, {0})
        self.assertEqual(len(set(self.journal())), 5 * len(contenders))
        self.assert_exclusive()

    def test_the_lock_lasts_until_the_last_descriptor_is_closed(self):
        one, two, three = self.members
        write(f"{one.folder}/{READER}/delivery", b"timeout=100ms\n")  # it has no effect on an empty log
        holder = self.runs(self.contend(one))
        self.assertRegex(read(f"{two.folder}/{READER}/holders").decode(), f"^reader=0 .* pid={holder.pid} ")
        self.assertEqual(self.contend(two, PLAIN.replace("cat", "timeout 0.2 cat")).wait(DEADLINE_S), 124)
        second = self.waiter(two)
        holder.kill()  # only the shell: its child has the file, too
        self.runs(holder, LONGER_THAN_A_LEASE)
        self.assertNotIn(second.name, self.journal())
        self.send(holder, signal.SIGKILL)
        self.runs(second)
        third = self.waiter(three, PLAIN.replace("job;", "{ job < /dev/null & };"))
        self.finish(second)
        self.assertEqual(third.wait(DEADLINE_S), 0)
        self.assert_exclusive()
        self.runs(self.contend(one))
        self.runs(third)  # a child without the descriptor does not keep the lock

    def test_a_move_a_timeout_with_records_and_a_removal_end_the_lock(self):
        one, two, three = self.members
        reader = f"{three.folder}/{READER}"
        holder = self.runs(self.contend(one))
        with self.checker(holder) as check:
            second = self.waiter(two)
            self.assertEqual(check(), 0)
            write(reader + "/offset", b"0\n")
            self.runs(second)
            self.assertEqual(check(), errno.ECANCELED)
        self.finish(holder, second)

        write(three.path("locks/append"), b"a record\n")
        holder = self.runs(self.contend(one))
        with self.checker(holder) as check:
            second = self.waiter(two)
            write(reader + "/delivery", b"timeout=1s\n")
            self.runs(second)
            self.assertEqual(check(), errno.ECANCELED)
        self.finish(holder, second)

        write(reader + "/delivery", b"default\n")
        holder = self.runs(self.contend(three))
        with self.checker(holder) as check:
            second = self.waiter(two)
            os.rmdir(reader)
            self.assertEqual((second.wait(DEADLINE_S), check()), (1, errno.EIDRM))
        self.assertNotIn(second.name, self.journal())


class Faults(LockTest):
    def test_the_lock_stays_through_elections_and_hand_overs(self):
        far = Far(self)
        for at_far in False, True:
            leader, follower, other = self.roles()
            place = far if at_far else follower
            holder = self.runs(self.contend(place))
            waiters = [self.waiter(one) for one in (follower, other, far)]
            with self.checker(holder) as check:
                with self.fault("kill", leader):
                    self.leading()
                    self.runs(holder, LONGER_THAN_A_LEASE)
                waiters.append(self.waiter(leader))
                for one in self.members + [far] * at_far:
                    one.hand_over()
                    self.assertEqual(check(), 0)
                if at_far:
                    leader = self.leading()
                    waiters = [process for process in waiters if not process.name.startswith(leader.name)]
                    with self.fault("stop", leader):
                        self.runs(holder, LONGER_THAN_A_LEASE)
                        self.assertEqual(check(), 0)
            self.assertEqual({process.name for process in waiters} & set(self.journal()), set())
            self.finish(holder, *waiters)
        self.assert_exclusive()

    def test_a_holder_whose_member_fails_runs_beside_the_next_and_can_notice(self):
        far = Far(self)
        for kind, role, error in (("cut", 1, errno.ECANCELED), ("cut", 0, errno.ECANCELED), ("kill", 1, errno.ENOTCONN),
                                  ("stop", 1, errno.ENOTCONN), ("kill", 3, errno.ENOTCONN)):
            roles = [*self.roles(), far]
            holder = self.runs(self.contend(roles[role]))
            second = self.waiter(roles[2])
            with self.checker(holder) as check:
                with self.fault(kind, roles[role]):
                    self.runs(second)
                    self.runs(holder)
                    if (kind, role) == ("cut", 1):
                        self.assertEqual(check(), errno.ETIMEDOUT)
                self.finish(second)
                self.assertEqual(check(), error, (kind, role))
            self.assertIn(holder.name, overlaps(self.journal()))
            self.finish(holder)

    def test_a_member_or_clog_mount_that_wakes_from_a_pause_does_not_confirm_a_lost_lock(self):
        """A process that is paused between two requests serves the next one before it looks at its timers."""
        def keep_busy(place, done):
            while not done.is_set():
                outcome(read, place.folder + "/mnt/self/state")

        far = Far(self)
        for role in 1, 0, 3:
            roles, done = [*self.roles(), far], threading.Event()
            holder = self.runs(self.contend(roles[role]))
            second = self.waiter(roles[2])
            with self.checker(holder) as check, ThreadPoolExecutor() as pool, ThreadPoolExecutor(1) as writer:
                thread = writer.submit(threading.get_native_id).result()
                for _ in range(4):
                    pool.submit(keep_busy, roles[role], done)
                try:
                    self.runs(holder)
                    with self.fault("pause", roles[role]):
                        done.set()
                        self.runs(second)
                        self.runs(holder)
                        checked = writer.submit(check)
                        until(lambda thread=thread: waits_in_mount(thread), what="the write waits")
                finally:
                    done.set()
                self.finish(second)
                self.assertIn(checked.result(), [errno.ECANCELED, errno.ETIMEDOUT], role)
                self.assertEqual(check(), errno.ECANCELED)
            self.finish(holder)

    def test_a_holder_keeps_the_lock_after_an_outage_if_nobody_has_taken_it(self):
        follower = self.roles()[1]
        holder = self.runs(self.contend(follower))
        with self.checker(holder) as check:
            with self.fault("cut", follower):
                self.runs(holder, LONGER_THAN_A_LEASE)
            self.assertEqual(check(), 0)


class SaferForms(LockTest):
    def test_with_lock_kills_the_job_before_the_next_one_starts(self):
        place = self.members[0]
        holder = self.runs(self.contend(place, GUARDED))
        for kind, other in zip(("cut", "pause", "stop"), (self.members[1], self.members[2], self.members[0])):
            second = self.waiter(other, GUARDED)
            with self.fault(kind, place):
                self.runs(second)
                self.assertEqual(holder.wait(DEADLINE_S), 128 + signal.SIGKILL, kind)
            holder, place = second, other
        self.finish(holder)
        self.assert_exclusive()

    def test_with_lock_passes_on_signals_and_the_status_and_leaves_nothing_running(self):
        one, two, three = self.members
        holder = self.runs(self.contend(one, GUARDED))
        second = self.waiter(two, f"with-lock {READER} sh -c 'TICKS=1 job; job & exit 7'")
        holder.terminate()
        self.assertEqual((holder.wait(DEADLINE_S), second.wait(DEADLINE_S)), (128 + signal.SIGTERM, 7))
        self.finish(self.runs(self.contend(three, GUARDED), 5))
        self.assert_exclusive()

    def test_a_fenced_holder_appends_nothing_after_the_next_one_has_begun(self):
        _, follower, other = self.roles()
        holder = self.runs(self.contend(follower, FENCED), 5)
        second = self.waiter(other, FENCED)
        self.send(holder, signal.SIGSTOP)  # it sleeps through the outage, as a frozen machine would
        with self.fault("cut", follower):
            self.runs(second, 5)
        self.send(holder, signal.SIGCONT)
        self.assertEqual(holder.wait(DEADLINE_S), 1)
        self.runs(second, 5)
        self.assertEqual(self.fenced_holders(other), 2)

    def fenced_holders(self, one):
        """Checks that each result has the token of the last holder before it. Returns how many holders have results."""
        token, tokens = None, set()
        for offset, record in enumerate(read(one.path("results/stream")).splitlines()):
            if record.startswith(b"locked by "):
                token = offset
            else:
                self.assertEqual(int(record), token, f"record {offset}")
                tokens.add(token)
        return len(tokens)

    @thorough_only("it takes three minutes")
    def test_random_faults(self):
        """Each form has a lock of its own. A plain job may overlap only after a fault of its own mount."""
        seed = int(os.environ.get("CLOG_SEED", random.randrange(1 << 32)))
        print(f"CLOG_SEED={seed}", flush=True)
        chance, places, faults = random.Random(seed), [*self.members, Far(self)], []
        forms = {"plain": PLAIN, "guarded": GUARDED, "fenced": FENCED}
        for (form, script), place in itertools.product(forms.items(), places):
            self.shell(f"mkdir -p mnt/locks/readers/{form}")
            script = script.replace("nightly", form).replace("TICKS=1", "((offset < token + 30)) && TICKS=1")
            loop = f"own=$NAME; for ((turn = 0; ; turn++)); do NAME=$own.$turn; ({script}) || sleep 0.2; done"
            self.contend(place, loop, journal=form, TICKS=str(chance.randint(40, 90)))

        def progress(form):
            jobs = len(set(self.journal(form)))
            until(lambda: len(set(self.journal(form))) > jobs, DEADLINE_S, f"another {form} job begins")

        end = time.monotonic() + int(os.environ.get("CLOG_SECONDS", 180))
        while time.monotonic() < end:
            form = chance.choice(["plain", "guarded"])
            progress(form)
            holder = next(place for place in places if self.journal(form)[-1].startswith(place.name))
            place = chance.choice([holder, holder, self.leading(), chance.choice(places)])
            kind = chance.choice(["pause", "kill", "stop", "hand over", "move"] + ["cut"] * 2 * (place in self.members))
            print(f"{kind} {place.name}; {holder.name} has the {form} lock", flush=True)
            if kind == "hand over":
                place.hand_over()
            elif kind == "move":
                offset = place.folder + "/mnt/locks/readers/guarded/offset"
                until(lambda offset=offset: outcome(write, offset, b"0\n") == 0)
            else:
                first = len(self.journal("plain"))
                with self.fault(kind, place):
                    progress(chance.choice(list(forms)))
                faults.append((place.name, first, len(self.journal("plain"))))
        for form in forms:
            progress(form)
        self.assert_exclusive("guarded")
        plain = self.journal("plain")
        for name, line in overlaps(plain).items():
            self.assertTrue(any(name.startswith(place) and first <= line and plain.index(name) <= last
                                for place, first, last in faults), f"{name} overlapped without a fault")
        print(f"{len(set(plain))} plain jobs, of which {len(overlaps(plain))} overlapped after a fault;",
              f"{len(set(self.journal('guarded')))} under with-lock; {self.fenced_holders(self.leading())} fenced")


if __name__ == "__main__":
    member.main()
