"""Fault tests: members with disks and networks of their own, clients, trouble, and the checker.

    run.py BUILD [--seconds N] [--seed S] [--members N] [--writers N] [--faults KIND,...] [--kafka] [--keep FOLDER]

brings up a cluster, lets clients use two logs through all mounts, makes each kind of fault in the order that the seed says, puts
everything right, waits until appends succeed at each member again, stops all, and gives the history and the members'
logs to the checker. Prints what was done, and exits 1 when anything was not as it has to be. Every kind
of consumer works on a third log (delivery_load.py), and every interface on the keys of a fourth (keys_load.py).
Loggers write to `buffered` in a fifth (buffered_load.py), and writers retry blindly with ids in a sixth (ids_load.py).
Several users write to `spool/` in a seventh, beside a greedy one (spool_load.py), and programs with threads use every
kind of file (threads_load.py). With --kafka, Kafka's producers and a consumer group work, too (kafka_load.py). With
--compress, compression is on, and segments are so small that most records end up in compressed packs.
"""

import os
import statistics
import subprocess
import sys
import time

import buffered_load
import check
import delivery_load
import freshness
import harness
import ids_load
import kafka_load
import keys_load
import nemesis
import operations
import spool_load
import stores
import threads_load
from machine import GRPC_PORT, Elsewhere, ask, until

HERE = os.path.dirname(os.path.abspath(__file__))
KINDS = ("append", "open", "lines", "at", "read", "probe", "tail")
NETWORK_KINDS = ("session", "session", "produce", "consume", "follow")
ELSEWHERE_KINDS = ("append", "lines", "at", "read", "probe")  # at a mount that has the log over the network
QUIET_KINDS = ("append", "lines", "at", "read", "tail", "probe", "probe")  # of the log "quiet", which is never trimmed
LIGHT_KINDS = ("append", "probe", "trim", "produce")  # all that --light starts of the kinds above
WRITERS = ("append", "open", "lines", "session", "produce")
HEAL_S = 120
FAULTS = nemesis.FAULTS | buffered_load.FAULTS | spool_load.FAULTS


class Harness(harness.Harness):
    """The cluster and its clients."""

    faults = FAULTS

    def __init__(self, options):
        super().__init__(options)
        self.stop = f"{self.folder}/stop"
        self.runs = {"log": self.folder, "quiet": f"{self.folder}/quiet"}  # each log is checked by itself
        for folder in self.runs.values():
            for name in ("history", "stores"):
                os.makedirs(f"{folder}/{name}")
        self.delivery = delivery_load.Load(self)
        self.keys = keys_load.Load(self)
        self.buffered = buffered_load.Load(self)
        self.spools, self.spool = True, spool_load.Load(self)
        self.ids = ids_load.Load(self)
        self.threads = threads_load.Load(self)
        self.kafka = kafka_load.Load(self) if options.kafka else None
        self.results = ["history", "stores", "lives", "quiet", "delivery", "keys", "buffered", "spool", "ids",
                        *(["kafka"] if self.kafka else [])]

    def chosen(self, kinds):
        """Those of these kinds of clients that this run has."""
        return [kind for kind in kinds if kind in LIGHT_KINDS or not self.options.light]

    def add_clients(self, machine, kinds=KINDS, log="log"):
        """Clients of its mount, a process each."""
        for kind in self.chosen(kinds):
            number = len(self.clients) + 1
            command = [sys.executable, "-B", f"{HERE}/client.py", kind, f"{machine.mount}/{log}",
                       f"{self.runs[log]}/history/{number:03}.history", str(number), machine.name,
                       str(self.options.seed), self.stop]
            self.clients.append((machine, kind, number, subprocess.Popen(command, stdin=subprocess.DEVNULL)))

    def add_network_clients(self):
        """Clients of all members, from a machine of their own that hears all of them."""
        addresses = ",".join(f"{machine.address}:{GRPC_PORT}" for machine in self.machines)
        for kind in self.chosen(NETWORK_KINDS):
            number = len(self.clients) + 1
            command = [sys.executable, "-B", f"{HERE}/network.py", kind, addresses, f"{self.folder}/app",
                       f"{self.folder}/history/{number:03}.history", str(number), str(self.options.seed), self.stop]
            self.clients.append((None, kind, number, subprocess.Popen(command, stdin=subprocess.DEVNULL)))
        self.elsewhere = Elsewhere(self.folder, self.programs, addresses)
        self.add_clients(self.elsewhere, ELSEWHERE_KINDS)

    def begin(self):
        """The cluster and its clients, all of which have begun."""
        since = time.monotonic_ns()
        self.start_members()
        os.mkdir(f"{self.folder}/starting")  # clients go slowly meanwhile, which leaves the processors to those that start
        for machine in self.machines:
            self.add_clients(machine)
        for i in range(self.options.writers):
            self.add_clients(self.machines[i % len(self.machines)], ("append",))
        if self.options.trim:
            self.add_clients(self.machines[0], ("trim",))
        self.add_network_clients()
        until(lambda: self.acknowledged_since(since) == self.wanted(), HEAL_S, "appends succeed")
        # Under load, so that the first segment has frames of both versions.
        until(lambda: ask("mkdir", "-p", f"{self.machines[0].mount}/quiet") is not None, HEAL_S, "there are many logs")
        until(lambda: self.agree("quiet"), HEAL_S, "all members know it")
        if self.options.compress:
            switch = f"echo zstd > {self.machines[0].mount}/status/compression"
            until(lambda: ask("sh", "-c", switch) is not None, HEAL_S, "compression is on")
        for i, kind in enumerate(QUIET_KINDS):
            self.add_clients(self.machines[i % len(self.machines)], (kind,), "quiet")
        until(lambda: int(self.machines[0].ask("quiet/next") or 0), HEAL_S, "the quiet log has records")
        self.buffered.begin()
        self.spool.begin()
        self.ids.begin()
        self.delivery.begin()
        self.keys.begin()
        self.threads.begin()
        if self.kafka:
            self.kafka.begin()
        os.rmdir(f"{self.folder}/starting")
        self.say(f"{self.options.members} members, {len(self.clients)} clients")

    def before_fault(self, kind):
        self.threads.before_fault()
        self.buffered.look()

    def after_fault(self):
        self.keys.follow_members()
        self.buffered.follow_members()
        self.spool.after_fault()
        self.ids.follow_members()
        # Otherwise the next fault might free a client that is stuck.
        if self.kafka and self.dice.random() < 0.5:
            self.kafka.await_progress()

    def wanted(self):
        """What acknowledged_since gives when all is well."""
        return ({machine.name for machine in self.members()} | {self.elsewhere.name} |
                {operations.NETWORK + kind for kind in self.chosen(NETWORK_KINDS) if kind in WRITERS})

    def acknowledged_since(self, since):
        """Machines through whose mounts, or clients of the network by which, an append has succeeded that began after
        that."""
        found = set()
        for machine, kind, number, process in self.clients:
            if process.poll():
                raise AssertionError(f"client {number} ({kind}) ended with status {process.returncode}")
            path = f"{self.folder}/history/{number:03}.history"
            if kind not in WRITERS or machine and machine.departed or not os.path.exists(path):
                continue
            _, done = operations.load(path, lambda _: None)
            if any(one.status == "ok" and one.start > since for one in done[-50:] if one.kind in operations.WRITES):
                found.add(machine.name if machine else operations.NETWORK + kind)
        return found

    def converge(self):
        """Appends succeed at each member, and all show the same log once the clients have stopped."""
        since = time.monotonic_ns()
        until(lambda: self.acknowledged_since(since) >= self.wanted(), HEAL_S, "appends succeed at each member again")
        self.say("appends succeed at each member again")
        with open(self.stop, "wb"):
            pass
        for machine, kind, number, process in self.clients:
            status = process.wait(60)
            if status != 0 and not (machine and machine.departed):
                place = machine.name if machine else "the network"
                raise AssertionError(f"client {number} ({kind} on {place}) ended with status {status}")
        self.spool.stop()
        self.buffered.converge()
        self.spool.converge()
        self.ids.converge()
        self.delivery.converge()
        if self.kafka:
            self.kafka.converge()
        self.threads.converge()
        self.keys.converge()
        until(lambda: all(map(self.agree, self.runs)), HEAL_S, "all members show the same logs")
        self.say(f"all members show {self.members()[0].ask('log/next')} records")
        if self.options.compress:
            metrics = (self.members()[0].ask("status/metrics") or "").splitlines()
            self.say(", ".join(line for line in metrics if line.startswith("clog_archive_")))

    def finish(self):
        """Stops the members, and lets the checker judge. Gives the count of broken promises."""
        self.elsewhere.stop()
        for machine in self.outposts + self.members():
            machine.stop()
        broken = sum(self.judge(log, folder) for log, folder in self.runs.items())
        broken += self.delivery.judge() + self.keys.judge() + self.buffered.judge() + self.ids.judge()
        broken += self.spool.judge()
        broken += self.kafka.judge() if self.kafka else 0
        return broken + (not self.verify())

    def judge(self, log, folder):
        """The count of promises that were broken in one log."""
        with open(f"{folder}/lives", "w", encoding="ascii") as file:
            for machine in self.machines:
                file.writelines(f"{machine.name} {start} {end}\n" for start, end in machine.lives)
            # What one member has acknowledged to who comes over the network, all of them have.
            file.write(f"{operations.NETWORK} 0 0\n{self.elsewhere.name} 0 0\n")
        checker = check.Checker()
        for machine in self.machines:
            name = machine.name + (".departed" if machine.departed else "")
            try:
                stores.dump(f"{self.options.build}/tests/faults/dump_log", machine.data,
                            f"{folder}/stores/{name}", log)
            except AssertionError as error:
                checker.complain("damaged", f"{name}: {error}")
        checker.load(folder)
        broken = checker.check()
        if not any(freshness.certainty(probe) == "sure" for probe in checker.operations(*freshness.PROBES)):
            checker.complain("stale", "no read had the leader's word")
            broken += 1
        checker.report()
        print(f"{broken} promises broken in {log}", flush=True)
        if log == "log":
            self.tell_failover(checker)
        return broken

    def tell_failover(self, checker):
        """How long after each leader's end the next append was accepted by another member."""
        accepted = sorted((one.end, one.start, one.member) for one in checker.operations("append", "lines")
                          if one.status == "ok")
        times = []
        for killed, name in self.failovers:
            end = next((end for end, start, member in accepted if start > killed and member != name), None)
            if end:
                times.append((end - killed) / 1e6)
        if len(times) > 1:
            times.sort()
            print(f"after {len(times)} ends of a leader the next append that began then was accepted after "
                  f"{statistics.median(times):.0f} ms (p50), {times[min(len(times) - 1, len(times) * 99 // 100)]:.0f} ms "
                  f"(p99), {times[-1]:.0f} ms (most)")

    def abort(self):
        self.threads.abort()


def main():
    parser = harness.parser(__doc__, FAULTS)
    parser.add_argument("--writers", type=int, default=0, help="more of them, in turn at the members' mounts")
    parser.add_argument("--light", action="store_true", help="fewer clients of plain logs, for a busy machine")
    parser.add_argument("--trim", action="store_true")
    parser.add_argument("--kafka", action="store_true", help="always with CLOG_SOAK=1")
    parser.add_argument("--compress", action="store_true")
    options = parser.parse_args()
    if os.environ.get("CLOG_SOAK") == "1":
        options.kafka = True
    if not options.inside:
        print(f"seed {options.seed}", flush=True)
        return harness.enter([*sys.argv, "--seed", str(options.seed)]).wait()
    if options.compress:
        os.environ["CLOG_TEST_SEGMENT_MIB"] = "2"
    return Harness(options).go()


if __name__ == "__main__":
    sys.exit(main())
