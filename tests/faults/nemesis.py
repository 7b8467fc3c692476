"""The trouble: kinds of faults, and a schedule of them that a seed draws. A fault is made, lasts a while, and is undone
before the next one; so that a majority is able to work again and again."""

import collections
import glob
import os
import random
import time

import links
import losses
import operators
from machine import ask, until

MACHINES_MAX = 9  # of one run, with those whose members were removed: each has clients that go on


def wait(seconds):
    """Lets time pass."""
    end = time.monotonic() + seconds
    until(lambda: time.monotonic() > end, seconds + 60)


def note_failover(harness, machine):
    """The leader is about to end."""
    harness.failovers.append((time.monotonic_ns(), machine.name))


def kill(harness, machine):
    """A crash, and a start."""
    machine.kill()
    wait(harness.dice.uniform(0, 3))
    machine.start()


def kill_any(harness):
    kill(harness, harness.dice.choice(harness.members()))


def kill_leader(harness):
    """A crash of whoever leads."""
    machine = until(harness.leader, 60, "there is a leader")
    note_failover(harness, machine)
    kill(harness, machine)


def kill_all(harness):
    """A crash of all at once."""
    for machine in harness.members():
        machine.end_life()
        machine.process.kill()
    for machine in harness.members():
        machine.kill()
        machine.start()


def pause(harness):
    """A member that does nothing for a while, and then goes on as if nothing had been."""
    machine = harness.dice.choice(harness.members())
    machine.stopped = True
    machine.process.send_signal(19)
    wait(harness.dice.uniform(0.2, 5))
    machine.process.send_signal(18)
    machine.stopped = False


def divide(harness):
    """Two halves that do not hear each other."""
    members = harness.members()
    harness.dice.shuffle(members)
    part = harness.dice.randrange(1, len(members))
    for machine in members:
        machine.cut_from(members[part:] if machine in members[:part] else members[:part])
    wait(harness.dice.uniform(1, 8))
    for machine in members:
        machine.cut_from([])


def isolate_leader(harness):
    """The leader hears nobody, and nobody hears it."""
    machine = until(harness.leader, 60, "there is a leader")
    others = [other for other in harness.members() if other is not machine]
    note_failover(harness, machine)
    machine.cut_from(others)
    for other in others:
        other.cut_from([machine])
    wait(harness.dice.uniform(2, 8))
    for other in harness.members():
        other.cut_from([])


def deafen(harness):
    """A member does not hear another one, or any, and is heard."""
    members = harness.members()
    machine = harness.dice.choice(members)
    others = [other for other in members if other is not machine]
    machine.cut_from(others if harness.dice.random() < 0.5 else [harness.dice.choice(others)])
    wait(harness.dice.uniform(1, 8))
    machine.cut_from([])


def slow(harness):
    """All that a member says is slow."""
    machine = harness.dice.choice(harness.members())
    machine.slow(True)
    wait(harness.dice.uniform(2, 6))
    machine.slow(False)


def cut_power(harness):
    """A machine's power is cut."""
    machine = harness.dice.choice(harness.members())
    machine.lose_power()
    machine.kill()
    machine.restore_power()
    machine.start()


def cut_all_power(harness):
    """That of all, at once. An outpost starts first, and so without a server."""
    machines = harness.outposts + harness.members()
    for machine in machines:
        machine.lose_power()
    for machine in machines:
        machine.kill()
        machine.restore_power()
    for machine in machines:
        machine.start()


def fill_disk(harness):
    """The disks of one or all are full, for a while."""
    members = harness.members()
    full = members if harness.dice.random() < 0.5 else [harness.dice.choice(members)]
    for machine in full:
        machine.fill()
    wait(harness.dice.uniform(2, 8))
    for machine in full:
        machine.empty()


def restart(harness):
    """A member is stopped in order, and started."""
    machine = harness.dice.choice(harness.members())
    machine.stop()
    machine.start()


def join(harness):
    """A member more, with clients."""
    if len(harness.members()) < 5 and len(harness.machines) < MACHINES_MAX:
        harness.add_clients(harness.add_machine(), ("append", "lines", "read"))
    else:
        remove(harness)


def remove(harness):
    """A member is removed while it runs; its clogd is ended then."""
    if len(harness.members()) <= 3 and len(harness.machines) < MACHINES_MAX:
        join(harness)
        operators.all_whole(harness)
    members = harness.members()
    if len(members) <= 3:
        restart(harness)
        return
    machine = harness.dice.choice(members[1:])
    others = [other for other in members if other is not machine]
    machine.end_life()  # it may not get what it acknowledges last: the leader sends it nothing once it is removed
    until(lambda: ask("rmdir", f"{harness.dice.choice(others).mount}/cluster/{machine.name}") is not None
          or all(machine.name not in (ask("ls", f"{other.mount}/cluster") or machine.name) for other in others),
          60, f"{machine.name} is removed")
    machine.departed = True
    if machine.process.poll() is None:
        machine.kill()


def transfer(harness):
    """Leadership is handed over."""
    leader = until(harness.leader, 60, "there is a leader")
    others = [other for other in harness.members() if other is not leader]
    machine = harness.dice.choice(others)
    ask("sh", "-c", f"echo leader > {leader.mount}/cluster/{machine.name}/role")
    wait(0.5)


def segments(machine):
    """The first entries of its segments, lowest first."""
    return sorted(int(os.path.basename(path).split(".")[0]) for path in glob.glob(f"{machine.data}/log/0*.store"))


def renice_clients(harness, nice):
    """Clients take most of the processors' time, unless they are nicer than the members."""
    for *_, process in harness.clients:
        os.setpriority(os.PRIO_PROCESS, process.pid, os.nice(0) + nice)


def outrun(harness):
    """While a member is down, a busy log fills segments and is trimmed, until the others have archived the other logs'
    records and deleted the entries that it lacks. It has to fetch those records, and may lose its power meanwhile."""
    operators.all_whole(harness)
    machine = harness.dice.choice(harness.members())
    others = [other for other in harness.members() if other is not machine]
    busy = f"{others[0].mount}/busy"
    machine.kill()
    last = max(segments(one)[-1] for one in harness.members())

    def flood():
        write = f"dd if=/dev/zero of={busy}/append bs=1000000 count=2 oflag=append conv=notrunc"
        ask("sh", "-c", f"mkdir -p {busy}; cat {busy}/next > {busy}/first; for i in $(seq 12); do {write} & done; wait")
        return all(segments(other)[0] > last for other in others)

    renice_clients(harness, 15)
    until(flood, operators.WHOLE_S, "the others have deleted what it lacks")
    renice_clients(harness, 0)
    harness.say(f"{machine.name} is outrun after {others[0].ask('busy/next')} MB")
    ask("rmdir", busy)
    machine.start()
    if harness.dice.random() < 0.5:
        wait(harness.dice.uniform(0, 0.5))
        machine.lose_power()
        machine.kill()
        machine.restore_power()
        machine.start()
    until(lambda: min(segments(machine), default=0) > last and glob.glob(f"{machine.data}/log/*.pack"),
          operators.WHOLE_S, f"{machine.name} has the archived records")


FAULTS = {"kill": kill_any, "kill_leader": kill_leader, "kill_all": kill_all, "pause": pause, "divide": divide,
          "isolate_leader": isolate_leader, "deafen": deafen, "slow": slow, "cut_power": cut_power,
          "cut_all_power": cut_all_power, "fill_disk": fill_disk, "restart": restart, "join": join, "remove": remove,
          "transfer": transfer, "outrun": outrun, "backlog": lambda harness: harness.delivery.backlog(),
          **links.FAULTS, **operators.FAULTS, **losses.FAULTS}


def schedule(options):
    """Yields the kinds of faults: each of them once in a round, in an order that only the seed decides. There is one
    round, unless the options give a time."""
    kinds = list(options.faults)
    dice, begin = random.Random(options.seed), time.monotonic()
    while kinds:
        dice.shuffle(kinds)
        # First, so that all other faults meet members with archives.
        for kind in sorted(kinds, key=lambda kind: kind != "outrun"):
            yield kind
            if options.seconds and time.monotonic() - begin > options.seconds:
                return
        if not options.seconds:
            return


def trouble(harness):
    """Makes the faults that the harness's options ask for. Gives the count of each kind."""
    counts = collections.Counter()
    for kind in schedule(harness.options):
        wait(harness.dice.uniform(0.5, 2))
        harness.before_fault(kind)
        harness.say(kind)
        harness.faults[kind](harness)
        counts[kind] += 1
        harness.after_fault()
    return counts
