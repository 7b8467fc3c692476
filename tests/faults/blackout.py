"""After a power cut of all members under load, any majority elects a leader.

    blackout.py BUILD [--rounds N] [--seed S] [--keep FOLDER]

In each round all three members lose power, and only two start again. They must accept an append without the third,
and nobody may go on probation. Then the third returns, and all must have every acknowledged record.

Later rounds first append and trim large records, so that stores are reused without zeroing. A shutdown of ext4 seldom
tears a write. So in most rounds strace holds each member before a sync, and only some sectors of that write reach the
disk.
"""

import argparse
import collections
import contextlib
import glob
import itertools
import os
import random
import re
import ssl
import subprocess
import sys
import threading

import damage_check
import harness
import losses
import store_bytes
from damage_client import Client, events
from machine import until
from store_bytes import PAGE, SECTOR

from member import await_events  # machine has put it on the search path
from wait import stretched

SEGMENT_MIB = 4
ROLLING_SIZE = 500_000  # of a record; stores are reused only while writes are large
# The ranges of record sizes, one for each writer.
TINY = [(64, 200), (64, 200), (400, 700)]  # small enough for the near mark
SMALL = [(64, 200), (600, 3000), (600, 3000), (2000, 20_000)]
MEDIUM = [(64, 200), (5000, 30_000), (5000, 30_000), (30_000, 140_000)]  # these begin in a reused store
LARGE = [(64, 200), (200_000, 400_000), (200_000, 400_000), (300_000, 600_000)]  # after MEDIUM, just before a plain cut
# Rounds, as (the writers, whether the last writes are torn). The first quarter of a run takes them from EARLY, while
# stores are still zeroed. The lengths are no multiples of three, so each kind of round meets different absent members.
EARLY = [(SMALL, True), (TINY, True), (SMALL, False), (SMALL, True)]
LATE = [(MEDIUM, True), (SMALL, True), (MEDIUM, False), (MEDIUM, True), (TINY, True), (MEDIUM, True), (MEDIUM, False)]
APPENDS = 40  # that are acknowledged before a cut
WAIT_S = 120


def last_store(machine):
    """Its bytes. A running member may delete a store meanwhile."""
    while True:
        with contextlib.suppress(FileNotFoundError), open(losses.stores(machine)[-1], "rb") as file:
            return file.read()


def has_room_in_reused_store(machine):
    store = last_store(machine)
    return store_bytes.frames_end(store) < len(store) // 2 and store_bytes.is_reused(store)


def said(machine):
    await_events(machine.process)
    with open(f"{machine.folder}/said", encoding="utf-8", errors="replace") as file:
        return collections.Counter(event["event"] for event in events(file.read()))


class Load:
    """A context in which writers append, each through another member in turn."""

    def __init__(self, test, writers):
        self.test, self.over, self.acknowledged, self.tries = test, threading.Event(), [], [0] * len(writers)
        self.writers = writers
        self.threads = [threading.Thread(target=self.write, args=(number, random.Random(test.dice.random())),
                                         daemon=True) for number in range(len(writers))]

    def write(self, number, dice):
        while not self.over.is_set():
            size = dice.randrange(*self.writers[number])
            if self.test.client.append(dice.choice(self.test.machines), size, seconds=stretched(1)):
                self.acknowledged.append(number)
            self.tries[number] += 1

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *_):
        self.over.set()
        for thread in self.threads:
            thread.join()


def hold(machine, calls, *options):
    """Keeps these system calls from beginning, except on the loop. Gives the tracer, and a function for its output."""
    trace, pid = f"{machine.folder}/trace", machine.process.pid
    threads = [os.path.basename(path) for path in glob.glob(f"/proc/{pid}/task/*") if not path.endswith(f"/{pid}")]
    with open(trace, "w+", encoding="utf-8") as file:
        tracer = subprocess.Popen(["strace", "-y", "-e", f"trace={calls}", "-e", f"inject={calls}:delay_enter=3600s",
                                   *options, "-p", ",".join(threads)], stdin=subprocess.DEVNULL, stderr=file)

    def traced():
        if tracer.poll() is not None:
            raise AssertionError(f"strace ended with status {tracer.returncode}")
        with open(trace, encoding="utf-8") as file:
            return file.read()
    until(lambda: traced().count("attached") >= len(threads), WAIT_S, "strace is attached")
    return tracer, traced


def release(tracers):
    for tracer in tracers:
        tracer.kill()
        tracer.wait()


def hold_sync(machine, load):
    """Keeps the member's next sync from beginning, and gives the tracer. Returns once that has happened, or each writer
    has made a few more tries: a member writes nothing while the others are held."""
    tracer, traced = hold(machine, "fdatasync")
    tries = list(load.tries)
    until(lambda: re.search(r"\d\.store>", traced()) or all(now > then + 2 for now, then in zip(load.tries, tries)),
          WAIT_S, f"{machine.name} is held before a sync")
    return tracer


def tear(path, written, dice):
    """Writes back some of the sectors that the disk has not got."""
    with open(path, "r+b") as file:
        stored = file.read()
        lost = [at for at in range(0, min(len(stored), len(written)), SECTOR)
                if stored[at:at + SECTOR] != written[at:at + SECTOR]]
        frames = [at for at in lost if at >= PAGE]
        if not frames:
            return
        gap = dice.choice(frames)
        arrives = dice.choice([lambda at: at != gap, lambda at: at // PAGE != gap // PAGE, lambda at: at < gap,
                               lambda at: at != gap and dice.random() < 0.5])
        for at in filter(arrives, lost):
            os.pwrite(file.fileno(), written[at:at + SECTOR], at)
        os.fsync(file.fileno())


class Harness(harness.Harness):
    """The cluster and its client."""

    def __init__(self, options):
        super().__init__(options)
        os.environ["CLOG_TEST_SEGMENT_MIB"] = str(SEGMENT_MIB)
        context = ssl.create_default_context(cafile=f"{self.folder}/app/ca.pem")
        context.load_cert_chain(f"{self.folder}/app/cert.pem", f"{self.folder}/app/key.pem")
        self.history = damage_check.History()
        self.client = Client(self.history, 1, context)
        self.counts = collections.Counter()

    def cut_power(self):
        for machine in self.machines:
            machine.lose_power()
        for machine in self.machines:
            machine.kill()
            machine.restore_power()

    def cut_power_within_writes(self, load):
        """The members are killed before the shutdown, so that the page cache shows what they have last written."""
        leader = until(self.leader, WAIT_S, "there is a leader")
        tracers = [hold_sync(machine, load) for machine in sorted(self.machines, key=lambda one: one is leader)]
        for machine in self.machines:
            machine.process.kill()
        release(tracers)
        for machine in self.machines:
            machine.kill()
            path, written = losses.stores(machine)[-1], last_store(machine)
            machine.lose_power()
            machine.restore_power()
            if os.path.exists(path):
                tear(path, written, self.dice)

    def roll(self):
        """Appends large records until each member has begun another store. They take turns, so that none lags."""
        before, turns = {losses.stores(machine)[-1] for machine in self.machines}, itertools.cycle(self.machines)
        until(lambda: self.client.append(next(turns), ROLLING_SIZE) and
              before.isdisjoint(losses.stores(machine)[-1] for machine in self.machines), WAIT_S, "new stores begin")

    def reuse_stores(self):
        """A store is reused only if it is trimmed before a blank one is prepared, which follows the seal of the last
        full one. So that seal is held until the trim. A load alone hits this moment only on a fast machine."""
        self.roll()
        tracers = [hold(machine, "all", "-P", losses.stores(machine)[-1].removesuffix("store") + "index.new")[0]
                   for machine in self.machines]
        self.roll()
        until(lambda: self.client.trim(self.machines[0], self.history.floor().next), WAIT_S, "the log is trimmed")
        for machine in self.machines:
            until(lambda: (answer := self.client.read(machine)) and answer.confirmed, WAIT_S,
                  f"{machine.name} has applied the trim")
        release(tracers)
        self.roll()
        return all(map(has_room_in_reused_store, self.machines))

    def black_out(self, writers, tears):
        if writers is MEDIUM:
            until(self.reuse_stores, WAIT_S, "the members reuse stores")
        with Load(self, writers) as load:
            until(lambda: len(load.acknowledged) >= APPENDS and len(set(load.acknowledged)) == len(writers), WAIT_S,
                  "all writers append")
            if writers is MEDIUM and not tears:
                load.writers, tries = LARGE, load.tries[-1]
                until(lambda: load.tries[-1] > tries + 1, WAIT_S, "large records are on their way")
            if tears:
                self.cut_power_within_writes(load)
            else:
                self.cut_power()

    def check(self, members):
        """These members accept appends, and have all acknowledged records that were not trimmed."""
        for machine in members:
            until(lambda: self.client.append(machine, 100) or self.expect_no_probation(), WAIT_S,
                  f"{machine.name} accepts an append, with {len(members)} members running")
        for machine in members:
            until(lambda: (answer := self.client.read(machine)) and damage_check.is_complete(answer), WAIT_S,
                  f"{machine.name} serves its whole log")
        self.expect_no_probation()
        first = self.history.trimmed
        broken = list(damage_check.breaches(self.history, [machine.name for machine in members], first))
        if broken:
            raise AssertionError("\n".join(broken))
        return sum(offset >= first for offset, _ in self.history.acknowledged)

    def expect_no_probation(self):
        for machine in self.machines:
            if said(machine)["probation"]:
                raise AssertionError(f"{machine.name} is on probation after a power cut")

    def round(self, number):
        early = -(-self.options.rounds // 4)
        writers, tears = EARLY[number % len(EARLY)] if number < early else LATE[(number - early) % len(LATE)]
        absent = self.machines[number % len(self.machines)]
        present = [machine for machine in self.machines if machine is not absent]
        self.black_out(writers, tears)
        stores = {machine: last_store(machine) for machine in self.machines}
        torn = [machine for machine in self.machines if store_bytes.is_torn(stores[machine])]
        reused = all(store_bytes.is_reused(stores[machine]) for machine in present)
        self.say(f"round {number + 1}: {absent.name} stays away; stores are {'' if reused else 'not '}reused; "
                 f"torn at {', '.join(machine.name for machine in torn) or 'no member'}")
        dropped = {machine: said(machine)["log_end_dropped"] for machine in torn}
        for machine in present:
            machine.start()
        self.check(present)
        absent.start()
        for machine in torn:
            until(lambda: said(machine)["log_end_dropped"] > dropped[machine], WAIT_S,
                  f"{machine.name} reports its torn write")
        self.counts.update({
            "rounds": 1, "rounds on reused stores": reused, "starts": len(self.machines),
            "starts with a torn write after a plain shutdown": 0 if tears else len(torn),
            "starts with a torn write after a held sync": len(torn) if tears else 0,
            "starts with a torn write in a reused store": sum(store_bytes.is_reused(stores[one]) for one in torn),
            "rounds with a torn write in the majority": any(machine in torn for machine in present),
            "acknowledged records compared": self.check(self.machines)})

    def has_enough(self):
        """Whether a round ends on reused stores, and with a torn write, depends on timing. So there may be more."""
        rounds = self.options.rounds
        return (self.counts["rounds"] >= rounds and 2 * self.counts["rounds on reused stores"] >= self.counts["rounds"]
                and 4 * self.counts["rounds with a torn write in the majority"] >= rounds)

    def go(self):
        try:
            self.start_members()
            for number in itertools.takewhile(lambda _: not self.has_enough(), range(2 * self.options.rounds + 8)):
                self.round(number)
            self.counts["events log_end_dropped"] = sum(said(machine)["log_end_dropped"] for machine in self.machines)
            print(*(f"{count:8} {name}" for name, count in self.counts.items()), sep="\n")
            if not self.has_enough():
                raise AssertionError("too few rounds had reused stores or torn writes")
        except AssertionError:
            self.tell_all()
            raise
        finally:
            if self.options.keep:
                self.keep()
        return 0


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=os.path.abspath)
    parser.add_argument("--seed", type=int, default=os.environ.get("CLOG_SEED", random.SystemRandom().getrandbits(31)))
    parser.add_argument("--rounds", type=int, default=20)
    parser.add_argument("--keep", type=os.path.abspath, help="copy the members' data and events into this folder")
    parser.add_argument("--inside", action="store_true", help=argparse.SUPPRESS)
    parser.set_defaults(members=3, kafka=False)
    options = parser.parse_args()
    if not options.inside:
        print(f"seed {options.seed}", flush=True)
        return harness.enter([*sys.argv, "--seed", str(options.seed)]).wait()
    return Harness(options).go()


if __name__ == "__main__":
    sys.exit(main())
