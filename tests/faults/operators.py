"""Faults that operators, disks and clocks cause: old copies put back, data folders moved, copies started beside
originals, new addresses, leaping clocks, slow disks, rot.

A member that has forgotten what it acknowledged counts as a lost disk until a leader has brought it up to date, and
clog survives the loss of a minority only: such a fault waits until the one before it is repaired (all_whole).
"""

import os
import shutil
import struct

from machine import ask, run, until

WHOLE_S = 180
# Of a store, as docs/internals/formats.md has it.
FRAME_SIZE, SESSION_SIZE, ITEM_SIZE = 88, 24, 8  # headers of frames and items, rows of sessions
STORE_BEGINS = 4096    # where the first frame is
MARK, SLOT = 512, 512  # where the durable mark is, and the size of each of its two slots
RECORDS = 1            # the type of a frame
RUN = struct.Struct("<IIIQQ")  # log, records, bytes, offset, position
LOGS = {0: "log", 1: "quiet"}  # by id: those whose records stay long enough to be read


def is_whole(machine):
    """True when a member is well: it is not on probation, and knows who leads. Others may be away."""
    health = machine.ask("status/health") or ""
    return health == "ok" or health.startswith("the voter")


def all_whole(harness):
    """Waits until no member's disk counts as lost."""
    until(lambda: all(map(is_whole, harness.members())), WHOLE_S, "all members are up to date")


def copy(source, target):
    """As an operator copies a folder, all of it on the disk."""
    run("cp", "-a", source, target)
    run("sync", "-f", target)


def put_back(machine, folder):
    """A stopped member's data folder is replaced by that copy, which lies on another disk: its own may have no room for
    both."""
    shutil.rmtree(machine.data)
    copy(folder, machine.data)
    shutil.rmtree(folder)


def restore_disk(harness):
    """A member's data folder is put back from an older copy."""
    all_whole(harness)
    machine = harness.dice.choice(harness.members())
    old = f"{machine.folder}/old"
    machine.stop()
    copy(machine.data, old)
    machine.start()
    harness.wait(harness.dice.uniform(1, 6))
    harness.dice.choice((machine.stop, machine.kill))()
    put_back(machine, old)
    machine.start()


def move(machine):
    """A stopped member's folder is copied, as if to a new disk."""
    copy(machine.data, f"{machine.folder}/new")
    put_back(machine, f"{machine.folder}/new")


def move_disks(harness):
    """One member, or all at once, move to new disks as planned."""
    all_whole(harness)
    members = harness.members()
    moving = members if harness.dice.random() < 0.5 else [harness.dice.choice(members)]
    for machine in moving:
        machine.stop()
    for machine in moving:
        move(machine)
    for machine in moving:
        machine.start()


def clone(harness):
    """A copy of a member runs beside it for a while, on its machine or on another one. The original is left alone:
    what a copy acknowledges in the place of a dead original is lost with the copy."""
    all_whole(harness)
    machine = harness.dice.choice(harness.members())
    place = harness.dice.choice(harness.members())
    machine.stop()
    copy(machine.data, f"{machine.folder}/cloned")
    machine.start()
    until(lambda: is_whole(machine), WHOLE_S, f"{machine.name} is back")
    twin = machine.start_clone(place)
    harness.wait(harness.dice.uniform(2, 8))
    status = twin.poll()
    if status is not None:
        raise AssertionError(f"a copy of {machine.name} ended by itself with status {status}")
    twin.kill()
    twin.wait(60)
    run("umount", "-l", f"{machine.folder}/clone")
    shutil.rmtree(f"{machine.folder}/cloned")


def change_addresses(harness):
    """One member, or all at once, come back at other addresses."""
    members = harness.members()
    moving = members if harness.dice.random() < 0.5 else [harness.dice.choice(members)]
    for machine in moving:
        machine.stop()
        machine.port += 1
    for machine in moving:
        machine.start([other for other in members if other is not machine])


def leap_clock(harness):
    """A member's clock leaps by hours while it runs, and is right after the next start."""
    machine = harness.dice.choice(harness.members())
    machine.stop()
    machine.set_clock(0)
    machine.start()
    harness.wait(harness.dice.uniform(0, 2))
    machine.set_clock(harness.dice.choice((-1, 1)) * harness.dice.uniform(1, 100))
    harness.wait(harness.dice.uniform(2, 6))
    machine.stop()
    machine.clock = None
    machine.start()


def slow_disk(harness):
    """Each fdatasync of a member takes long."""
    machine = harness.dice.choice(harness.members())
    tracer = machine.slow_syncs(harness.dice.randrange(50, 1000))
    harness.wait(harness.dice.uniform(2, 8))
    tracer.terminate()
    tracer.wait(60)


# Rot


def durable_end(store):
    """Where the part of a store ends that is known to be on the disk: the newer valid slot of its mark says so."""
    best = 0, STORE_BEGINS
    for slot in range(2):
        store.seek(MARK + slot * SLOT)
        magic, size, generation = struct.unpack("<4sIQ", store.read(16))
        value = store.read(56)
        if magic == b"CELL" and size == 56:
            best = max(best, (generation, struct.unpack_from("<Q", value, 48)[0]))
    return best[1]


def durable_records(path):
    """((log, offset), position, size) of the records in the durable part of a store."""
    found = []
    with open(path, "rb") as store:
        position, end = STORE_BEGINS, durable_end(store)
        while position < end:
            store.seek(position)
            header = store.read(FRAME_SIZE)
            kind, offset = header[5], struct.unpack_from("<Q", header, 24)[0]
            size, items, _, sessions = struct.unpack_from("<IIII", header, 56)
            if header[:4] != b"CLGF" or size < FRAME_SIZE:
                raise AssertionError(f"{path}: there is no frame at {position}")
            body, at = store.read(size - FRAME_SIZE), sessions * SESSION_SIZE
            places = []
            for _ in range(items if kind == RECORDS else 0):
                item = struct.unpack_from("<I", body, at)[0]
                places.append((position + FRAME_SIZE + at + ITEM_SIZE, item))
                at += ITEM_SIZE + item
            runs = list(RUN.iter_unpack(body[at:at + RUN.size * struct.unpack_from("<H", header, 6)[0]]))
            names = [(LOGS.get(log), first + i) for log, count, _, first, _ in runs or [(0, items, 0, offset, 0)]
                     for i in range(count)]
            found += [(name, *place) for name, place in zip(names, places) if name[0]]
            position += size
    return found


def rot(harness):
    """Some durable bytes of a member change while it is stopped. It gets them back from the others."""
    all_whole(harness)
    machine = harness.dice.choice(harness.members())
    # Nobody would read, and so find, damage in what is trimmed now or by the next trim.
    floor = {"log": int(until(lambda: machine.ask("log/next"), WHOLE_S)) * 3 // 4, "quiet": 0}
    machine.stop()
    log = f"{machine.data}/log"
    stores = sorted(name for name in os.listdir(log) if name[0].isdigit() and name.endswith(".store"))
    for name in harness.dice.sample(stores, len(stores)):
        path = f"{log}/{name}"
        found = [one for one in durable_records(path) if one[0][1] >= floor[one[0][0]]]
        if found:
            break
    damaged = harness.dice.sample(found, min(len(found), harness.dice.randrange(1, 20)))
    with open(path, "r+b") as store:
        for _, position, size in damaged:
            at = position + harness.dice.randrange(size)
            store.seek(at)
            byte = store.read(1)[0]
            store.seek(at)
            store.write(bytes([byte ^ 1 << harness.dice.randrange(8)]))
    run("sync", "-f", path)
    machine.start()
    # Who reads finds out, and the record is there again soon.
    for name, _, _ in damaged:
        until(lambda n=name: reads(machine, *n), WHOLE_S, f"record {name} of {machine.name} is mended")


def reads(machine, log, offset):
    """True when a member has a record, or it was trimmed."""
    return (ask("dd", "status=none", "of=/dev/null", "bs=2M", f"if={machine.mount}/{log}/records/{offset}") is not None
            or int(machine.ask(f"{log}/first") or 0) > offset)


FAULTS = {"restore_disk": restore_disk, "move_disks": move_disks, "clone": clone, "change_addresses": change_addresses,
          "leap_clock": leap_clock, "slow_disk": slow_disk, "rot": rot}
