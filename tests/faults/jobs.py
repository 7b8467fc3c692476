"""Jobs with random due times, a third of which fail twice, through faults. None may be lost, early, later than the
faults explain, or counted wrong.

    jobs.py BUILD [--jobs N] [--spread SECONDS] [--seconds N] [--seed S] [--faults KIND,...] [--keep FOLDER]

The members and the faults are those of run.py. Workers use every member's mount, and a `clog mount`. jobs_check.py
judges what they got.
"""

import os
import subprocess
import sys
import time

import counter
import harness
import jobs_check
import nemesis
import operators
from jobs_client import LOG, READER, note
from machine import GRPC_PORT, HTTP_PORT, Elsewhere, set_up, until
from wait import stretched

HERE = os.path.dirname(os.path.abspath(__file__))
STUCK_S = 120
CALM_S = 4  # after each fault, besides the pause before the next one: longer than a lease, so that a late job shows
FAULT_S = 12  # about what a fault takes with both; the due times are spread over that time for each
DELIVERY = f"in_flight=256 retry={jobs_check.RETRY_NS}ns..{jobs_check.RETRY_MOST_NS}ns"
# Two need the clients of run.py. A clock that leaps makes jobs early and late by its hours, as the manual says.
FAULTS = {kind: fault for kind, fault in nemesis.FAULTS.items() if kind not in ("backlog", "rot", "leap_clock")}
FAULTS["hand_over"] = counter.hand_over


class Harness(harness.Harness):
    """The cluster and its clients."""

    faults = FAULTS

    def __init__(self, options):
        super().__init__(options)
        self.home, self.results = f"{self.folder}/jobs", ["jobs"]
        self.producer = self.fault_ns = None
        self.spread_s = options.spread or options.seconds or FAULT_S * max(1, len(options.faults))
        os.mkdir(self.home)
        with open(f"{self.home}/count", "w", encoding="ascii") as file:
            print(options.jobs, file=file)

    def note(self, *words):
        with open(f"{self.home}/harness.history", "ab") as history:
            note(history, *words)

    def spawn(self, kind, name, *arguments):
        command = [sys.executable, "-B", f"{HERE}/jobs_client.py", kind, f"{self.home}/{name}.history",
                   *map(str, (self.options.seed, *arguments))]
        self.clients.append((f"the client {name}", subprocess.Popen(command, stdin=subprocess.DEVNULL)))
        return self.clients[-1][1]

    def add_clients(self, machine, _kinds=()):
        self.spawn("work", machine.name, machine.mount)

    def addresses(self, port):
        return ",".join(f"{machine.address}:{port}" for machine in self.machines)

    def ask(self, path):
        """What any member shows."""
        for name, process in *self.clients, *((machine.name, machine.process) for machine in self.members()):
            if process.poll():
                raise AssertionError(f"{name} ended with status {process.returncode}")
        return self.dice.choice(self.members()).ask(path)

    def begin(self):
        self.start_members()
        set_up("there is a queue",
               f"cd {self.machines[0].mount}; mkdir -p {READER}; echo {DELIVERY} > {READER}/delivery")
        self.elsewhere = Elsewhere(self.folder, self.programs, self.addresses(GRPC_PORT))
        for machine in *self.machines, self.elsewhere:
            self.add_clients(machine)
        self.producer = self.spawn("produce", "producer", self.addresses(HTTP_PORT), f"{self.folder}/app",
                                   self.options.jobs, self.spread_s)
        until(lambda: int(self.ask(f"{LOG}/next") or 0), STUCK_S, "there are jobs")

    def before_fault(self, kind):
        self.fault_ns = time.time_ns()

    def after_fault(self):
        operators.all_whole(self)
        self.note("fault", self.fault_ns, time.time_ns())
        self.wait(CALM_S)
        self.note("overload", stretched(1))
        self.say(f"{self.ask(f'{READER}/lag')} jobs are open")

    def converge(self):
        until(lambda: self.ask(f"{READER}/offset") == str(self.options.jobs) or self.wait(0.2),
              self.spread_s + STUCK_S,
              lambda: f"all jobs are done; these wait:\n{(self.ask(f'{READER}/waiting') or '')[:1000]}")
        until(lambda: self.producer.poll() == 0, STUCK_S, "the producer ends")
        self.note("overload", stretched(1))
        for name, process in self.clients:
            process.terminate()
            if process.wait(STUCK_S) != 0:
                raise AssertionError(f"{name} ended with status {process.returncode}")
        for name, text in ("lag", "0"), ("skipped", "0"), ("failing", ""), ("waiting", ""):
            until(lambda name=name, text=text: self.ask(f"{READER}/{name}") == text, STUCK_S, f"{name} is '{text}'")
        until(lambda: self.agree(LOG), STUCK_S, "all members show the same log")

    def finish(self):
        """Gives the count of broken promises."""
        for machine in self.elsewhere, *self.members():
            machine.stop()
        return jobs_check.judge(self.home) + (not self.verify())

    def abort(self):
        pass


def main():
    parser = harness.parser(__doc__, FAULTS)
    parser.add_argument("--jobs", type=int, default=100_000)
    parser.add_argument("--spread", type=int, help="seconds in which the jobs fall due; by default those of the faults")
    options = parser.parse_args()
    options.kafka = False
    if not options.inside:
        print(f"seed {options.seed}", flush=True)
        return harness.enter([*sys.argv, "--seed", str(options.seed)]).wait()
    return Harness(options).go()


if __name__ == "__main__":
    sys.exit(main())
