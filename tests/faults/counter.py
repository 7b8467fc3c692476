"""Eight processes on three members add to one counter under flock, through faults. No increment may be lost.

    counter.py BUILD [--seconds N] [--seed S] [--faults KIND,...] [--elsewhere] [--keep FOLDER]

The members and most faults are those of run.py. The faults named *_holder first stop a client between its read and
its write, so that they certainly meet a lock. After each fault every client must succeed again. counter_check.py
judges the key's history.
"""

import collections
import itertools
import os
import signal
import subprocess
import sys
import time

import counter_check
import counter_client
import harness
import nemesis
from counter_check import DONE
from machine import GRPC_PORT, Elsewhere, run, set_up, until

HERE = os.path.dirname(os.path.abspath(__file__))
LOG, CLIENTS = "counter", 8
ELSEWHERE_KINDS = ("tee", "replace")
STUCK_S = 120
SHOWN_MAX = 20


class Client:
    """A process group that adds through one mount."""

    def __init__(self, number, kind, machine, folder):
        self.number, self.kind, self.machine, self.folder = number, kind, machine, folder
        run("touch", f"{folder}/{number}.history")
        self.start()

    def __str__(self):
        return f"client {self.number} ({self.kind} at {self.machine.name})"

    def start(self):
        command = [sys.executable, "-B", f"{HERE}/counter_client.py", self.kind, f"{self.machine.mount}/{LOG}/keys",
                   self.folder, str(self.number)]
        self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, start_new_session=True)

    def attempts(self):
        if self.process.poll():
            raise AssertionError(f"{self} ended with status {self.process.returncode}")
        return counter_check.load(f"{self.folder}/{self.number}.history")

    def await_success(self, since_ns):
        """Of an attempt that began after that time."""
        until(lambda: any(attempt.outcome == DONE and counter_check.begin_ns(name) > since_ns
                          for name, attempt in self.attempts().items()), STUCK_S,
              lambda: f"{self} adds again; its last attempts: {list(self.attempts().items())[-3:]}")

    def freeze(self):
        """Returns when it holds the lock, has read the counter, and is stopped."""
        run("touch", f"{self.folder}/{self.number}.trap")
        until(lambda: os.waitid(os.P_PID, self.process.pid, os.WSTOPPED | os.WNOHANG), STUCK_S, f"{self} gets the lock")

    def thaw(self):
        os.killpg(self.process.pid, signal.SIGCONT)

    def last_name(self):
        return list(self.attempts())[-1]

    def await_answer(self, name):
        """Gives that attempt once it has ended."""
        until(lambda: self.attempts()[name].outcome != counter_check.BEGUN, STUCK_S, f"{self} has an answer")
        return self.attempts()[name]

    def kill(self):
        """Another process takes its place."""
        os.killpg(self.process.pid, signal.SIGKILL)
        until(lambda: self.process.poll() is not None, STUCK_S, f"{self} ends")
        self.start()


# ---- Faults ----

def hand_over(test):
    """Each member starts its program again, and keeps its mount."""
    for machine in test.dice.sample(test.members(), len(test.members())):
        machine.hand_over()


def kill_clients(test):
    """Wherever they are: most wait for the lock."""
    for client in test.dice.sample(test.adders, len(test.adders)):
        test.wait(test.dice.uniform(0, 0.2))
        client.kill()


def kill_holder(test):
    test.freeze().kill()


def survived(fault):
    """Makes a fault that a lock has to survive."""
    def meet(test):
        holder = test.freeze()
        name = holder.last_name()
        fault(test)
        holder.thaw()
        if (attempt := holder.await_answer(name)).outcome != DONE:
            raise AssertionError(f"{holder} has lost its lock: {attempt.error}")
    return meet


def outlast(test, begin, end, kinds=(*counter_client.SHELL_KINDS, "replace")):
    """The holder's member is away until others have added, and the holder's write must fail. No such holder writes in
    place, since that would fail without any fence."""
    holder = test.freeze(lambda client: client.kind in kinds and client.machine in test.machines)
    name = holder.last_name()
    begin(holder)
    since_ns = time.monotonic_ns()
    for client in test.adders:
        if client.machine is not holder.machine:
            client.await_success(since_ns)
    end(holder)
    holder.thaw()
    if (attempt := holder.await_answer(name)).outcome == DONE:
        raise AssertionError(f"{holder} has written without its lock")
    test.say(f"{holder} was told: {attempt.error}")


def isolate(test, machine):
    """None heals all links."""
    for one in test.members():
        one.cut_from([other for other in test.members() if (other is machine) != (one is machine)])


def isolate_holder(test):
    outlast(test, lambda holder: isolate(test, holder.machine), lambda _: isolate(test, None))


def delay_holder(test):
    """Its member takes the write while it still believes in the lock, so only the leader can refuse it."""
    def begin(holder):
        isolate(test, holder.machine)
        holder.thaw()
    outlast(test, begin, lambda _: isolate(test, None), ("replace",))


def pause_holder(test):
    outlast(test, lambda holder: holder.machine.process.send_signal(signal.SIGSTOP),
            lambda holder: holder.machine.process.send_signal(signal.SIGCONT))


def crash_holder(test):
    outlast(test, lambda holder: holder.machine.kill(), lambda holder: holder.machine.start())


FAULTS = {kind: nemesis.FAULTS[kind] for kind in ("kill", "kill_leader", "kill_all", "pause", "divide", "deafen",
                                                  "slow", "isolate_leader", "cut_power", "restart", "transfer")}
FAULTS |= {"hand_over": hand_over, "kill_clients": kill_clients, "kill_holder": kill_holder,
           "stop_holder": survived(lambda test: test.wait(test.dice.uniform(1, 15))),
           "transfer_holder": survived(nemesis.transfer), "hand_over_holder": survived(hand_over),
           "isolate_holder": isolate_holder, "delay_holder": delay_holder, "pause_holder": pause_holder,
           "crash_holder": crash_holder}


class Harness(harness.Harness):
    """The cluster and its clients."""

    faults = FAULTS

    def __init__(self, options):
        super().__init__(options)
        self.adders, self.results = [], ["clients"]
        os.mkdir(f"{self.folder}/clients")

    def begin(self):
        self.start_members()
        first = self.machines[0]
        log = f"{first.mount}/{LOG}"
        set_up("there is a compacted log", f"mkdir -p {log}; echo 1 > {log}/compact; echo age=30d > {log}/retention")
        run("tee", f"{log}/keys/n", feed=counter_check.FIRST)
        until(lambda: self.agree(LOG), STUCK_S, "all members know it")
        for number, kind, machine in zip(range(1, CLIENTS + 1), itertools.cycle(counter_client.KINDS),
                                         itertools.cycle(self.machines)):
            self.adders.append(Client(number, kind, machine, f"{self.folder}/clients"))
        if self.options.elsewhere:
            addresses = ",".join(f"{machine.address}:{GRPC_PORT}" for machine in self.machines)
            self.elsewhere = Elsewhere(self.folder, self.programs, addresses)
            for number, kind in enumerate(ELSEWHERE_KINDS, CLIENTS + 1):
                self.adders.append(Client(number, kind, self.elsewhere, f"{self.folder}/clients"))
        self.after_fault()
        if errors := {attempt.error for attempt in self.attempts().values()} - {""}:
            raise AssertionError(f"errors without a fault: {errors}")

    def attempts(self):
        return {name: attempt for client in self.adders for name, attempt in client.attempts().items()}

    def freeze(self, fits=lambda client: True):
        """Gives a client that is stopped while it holds the lock."""
        holder = self.dice.choice(list(filter(fits, self.adders)))
        holder.freeze()
        return holder

    def before_fault(self, kind):
        pass

    def after_fault(self):
        since_ns = time.monotonic_ns()
        for client in self.adders:
            client.await_success(since_ns)

    def converge(self):
        run("touch", f"{self.folder}/clients/stop")
        until(lambda: all(client.process.poll() is not None for client in self.adders), STUCK_S, "the clients end")
        until(lambda: self.agree(LOG), STUCK_S, "all members show the same log")

    def finish(self):
        """Gives the count of broken promises."""
        attempts, log = self.attempts(), f"{self.machines[0].mount}/{LOG}"
        values = run("cat", f"{log}/stream").splitlines(keepends=True)
        broken = list(counter_check.breaches(values, attempts))
        if int(run("cat", f"{log}/next")) != len(values):
            broken.append("the history has empty records")
        broken += [f"{machine.name} does not show the last value" for machine in self.members()
                   if run("cat", f"{machine.mount}/{LOG}/keys/n") != values[-1]]
        for attempt, count in collections.Counter(attempts.values()).most_common():
            print(f"{count:8} {attempt.outcome} {attempt.error}")
        print(f"the counter is {values[-1].split()[0]}; {len(broken)} promises broken", *broken[:SHOWN_MAX], sep="\n  ")
        for machine in filter(None, (self.elsewhere, *self.members())):
            machine.stop()
        return len(broken)

    def abort(self):
        pass


def main():
    parser = harness.parser(__doc__, FAULTS)
    parser.add_argument("--elsewhere", action="store_true", help="two more processes, at a `clog mount`")
    options = parser.parse_args()
    options.kafka = False
    if not options.inside:
        print(f"seed {options.seed}", flush=True)
        return harness.enter([*sys.argv, "--seed", str(options.seed)]).wait()
    return Harness(options).go()


if __name__ == "__main__":
    sys.exit(main())
