"""Commands under `clog key lock` on three members append to a file outside clog, through faults. No two may overlap.

    locked.py BUILD [--seconds N] [--seed S] [--faults KIND,...] [--flock] [--keep FOLDER]

Each member's machine has two clients: one knows all members, and one uses only the member's local socket. The members
and most faults are those of run.py. The faults named *_holder first make a command keep the lock, so that they
certainly meet one. After each fault every client must succeed again. locked_check.py judges the file.
"""

import argparse
import collections
import contextlib
import os
import signal
import subprocess
import sys
from typing import Any, Callable

import harness
import locked_check
import nemesis
from counter import hand_over, isolate
from machine import GRPC_PORT, Machine, run, set_up, until

HERE = os.path.dirname(os.path.abspath(__file__))
STUCK_S = 120
SHOWN_MAX = 20
LOOP = 'until [ -e stop ]; do "$@"; echo $? >> $0.statuses; done'


def read(path: str) -> str:
    with open(path, encoding="utf-8") as file:
        return file.read()


class Client:
    """A shell that runs the command under the lock again and again, in a member's network."""

    def __init__(self, name: str, machine: Machine, folder: str, lock: list[str]) -> None:
        self.name, self.machine, self.path = name, machine, f"{folder}/{name}"
        self.clog = self.guard = self.command = 0  # the pids of the last run that was trapped
        run("touch", self.path + ".statuses")
        command = [*lock, sys.executable, "-BS", f"{HERE}/locked_command.py", folder, name]
        with open(self.path + ".said", "ab") as said:
            self.process = subprocess.Popen(["nsenter", f"--net=/run/netns/{machine.name}", "sh", "-c", LOOP, name,
                                             *command], cwd=folder, stdin=subprocess.DEVNULL, stderr=said)

    def statuses(self) -> list[str]:
        return read(self.path + ".statuses").split()

    def trap(self) -> None:
        """Returns when its command runs, and will go on until release."""
        run("touch", self.path + ".trap")
        until(lambda: os.path.exists(self.path + ".trapped"), STUCK_S, f"{self.name} gets the lock")
        self.guard, self.command = map(int, read(self.path + ".trapped").split())
        self.clog = int(read(f"/proc/{self.guard}/stat").split()[3])

    def release(self) -> None:
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.path + ".trapped")


class Harness(harness.Harness):
    """The cluster and its clients."""

    def __init__(self, options: argparse.Namespace) -> None:
        super().__init__(options)
        self.faults, self.results = FAULTS, ["clients"]
        self.place = f"{self.folder}/clients"
        self.lockers: list[Client] = []
        os.mkdir(self.place)
        run("touch", f"{self.place}/work")

    def begin(self) -> None:
        self.start_members()
        set_up("there is a compacted log", f"cd {self.machines[0].mount}; mkdir -p cfg; echo 1 > cfg/compact")
        until(lambda: self.agree("cfg"), STUCK_S, "all members know the log")
        addresses = ",".join(f"{machine.address}:{GRPC_PORT}" for machine in self.machines)
        for machine in self.machines:
            for kind, target in ("all", [addresses, "--tls", f"{self.folder}/app"]), ("local", ["local"]):
                lock = [self.programs[1], "--server", *target, "--log", "cfg", "key", "lock", "job", "--"]
                if self.options.flock:
                    lock = ["flock", f"{machine.mount}/cfg/keys/job"]
                self.lockers.append(Client(f"{machine.name}.{kind}", machine, self.place, lock))
        self.after_fault()
        if failures := {status for client in self.lockers for status in client.statuses()} - {"0"}:
            raise AssertionError(f"exit statuses without a fault: {failures}")

    def await_successes(self, clients: list[Client]) -> None:
        """Waits for a success of each client, in a run that begins after this call."""
        counts = {client: len(client.statuses()) + 1 for client in clients}
        for client, count in counts.items():
            until(lambda: "0" in client.statuses()[count:], STUCK_S,
                  lambda: f"{client.name} succeeds again; it said: {read(client.path + '.said')[-500:]}")

    def trap(self, kind: str = "") -> Client:
        """Gives a client of this kind, or of any, whose command keeps the lock."""
        holder = self.dice.choice([client for client in self.lockers if client.name.endswith(kind)])
        holder.trap()
        return holder

    def before_fault(self, kind: str) -> None:
        if kind in nemesis.FAULTS and self.dice.random() < 0.5:
            self.trap()

    def after_fault(self) -> None:
        for client in self.lockers:
            client.release()
        self.await_successes(self.lockers)

    def converge(self) -> None:
        run("touch", f"{self.place}/stop")
        until(lambda: all(client.process.poll() is not None for client in self.lockers), STUCK_S, "the clients end")

    def finish(self) -> int:
        """Gives the count of broken promises."""
        lines = read(f"{self.place}/work").splitlines()
        broken = [text for text in locked_check.breaches(lines) if not (self.options.flock and "token" in text)]
        if self.machines[0].ask("cfg/next") != "0":
            broken.append("locking has changed the log")
        statuses = collections.Counter(status for client in self.lockers for status in client.statuses())
        print("exit statuses:", ", ".join(f"{status} {count} times" for status, count in statuses.most_common()))
        print(f"{len(set(lines))} holds; {len(broken)} promises broken", *broken[:SHOWN_MAX], sep="\n  ")
        for machine in self.members():
            machine.stop()
        return len(broken)

    def abort(self) -> None:
        pass


# ---- Faults ----

Fault = Callable[[Harness], None]
Step = Callable[[Harness, Client], Any]


def survived(fault: Fault) -> Fault:
    """Makes a fault that must not end the command of a client that knows all members."""
    def meet(test: Harness) -> None:
        holder = test.trap("all")
        count = len(holder.statuses())
        fault(test)
        holder.release()
        if (status := until(lambda: holder.statuses()[count:], STUCK_S, f"{holder.name} ends")[0]) != "0":
            raise AssertionError(f"{holder.name} ended with status {status}: {read(holder.path + '.said')[-500:]}")
    return meet


def outlasted(begin: Step, end: Step, kind: str = "") -> Fault:
    """Makes a fault that lasts until the clients of the other machines have worked."""
    def meet(test: Harness) -> None:
        holder = test.trap(kind)
        begin(test, holder)
        test.await_successes([client for client in test.lockers if client.machine is not holder.machine])
        end(test, holder)
    return meet


def send(number: int, *roles: str) -> Step:
    """Signals some of the holder's processes, if they still exist."""
    def step(_: Harness, holder: Client) -> None:
        for role in roles:
            with contextlib.suppress(ProcessLookupError):
                os.kill(holder.machine.process.pid if role == "member" else getattr(holder, role), number)
    return step


def stopped(*roles: str, kind: str = "") -> Fault:
    return outlasted(send(signal.SIGSTOP, *roles), send(signal.SIGCONT, *roles), kind)


def killed(*roles: str) -> Fault:
    """All are stopped first, so that none can react to the death of another."""
    return outlasted(lambda *at: [send(number, *roles)(*at) for number in (signal.SIGSTOP, signal.SIGKILL)], send(0))


FAULTS: dict[str, Fault] = {
    **{kind: nemesis.FAULTS[kind] for kind in ("kill", "kill_leader", "kill_all", "pause", "divide", "deafen", "slow",
                                               "isolate_leader", "cut_power", "restart", "transfer")},
    "elect_holder": survived(nemesis.kill_leader),
    "transfer_holder": survived(nemesis.transfer),
    "hand_over_holder": survived(hand_over),
    "isolate_holder": outlasted(lambda test, holder: isolate(test, holder.machine),
                                lambda test, _: isolate(test, None)),
    "pause_holder": stopped("member", kind="local"),
    "crash_holder": outlasted(lambda _, holder: holder.machine.kill(), lambda _, holder: holder.machine.start(),
                              "local"),
    "kill_holder": killed("clog"),
    "kill_guard_holder": killed("guard"),
    "kill_both_holder": killed("guard", "clog"),
    "stop_holder": stopped("clog"),
    "stop_guard_holder": stopped("guard"),
    "stop_all_holder": stopped("command", "guard", "clog"),
}


def main() -> int:
    parser = harness.parser(__doc__, FAULTS)
    parser.add_argument("--flock", action="store_true",
                        help="use flock(1) on the mounts instead, which fails with --faults isolate_holder")
    options = parser.parse_args()
    options.kafka = False
    if not options.inside:
        print(f"seed {options.seed}", flush=True)
        return int(harness.enter([*sys.argv, "--seed", str(options.seed)]).wait())
    return int(Harness(options).go())


if __name__ == "__main__":
    sys.exit(main())
