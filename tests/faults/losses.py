"""Faults that take a part of a member's data folder: a page that the disk cannot read, and a last store that is
gone or cut short. Like those of operators.py, each waits until the one before it is repaired."""

import fcntl
import mmap
import os
import struct
from typing import Any

import operators
from machine import Machine, run, unmount, until

FIBMAP = 1  # ioctl: the block of the disk that has a block of a file
PAGE_SIZE = 4096


def stores(machine: Machine) -> list[str]:
    """The paths of its stores, oldest first."""
    log = f"{machine.data}/log"
    return [f"{log}/{name}" for name in sorted(os.listdir(log)) if name[0].isdigit() and name.endswith(".store")]


def durable_end(path: str) -> int:
    """Where the frames end that the store's mark covers."""
    with open(path, "rb") as store:
        return int(operators.durable_end(store))


def probations(machine: Machine) -> int:
    """How often it has said that it goes on probation."""
    with open(f"{machine.folder}/said", "rb") as said:
        return said.read().count(b"event=probation ")


def take_down(harness: Any) -> Machine:
    """Stops or kills any member, once all are well."""
    operators.all_whole(harness)
    machine: Machine = harness.dice.choice(harness.members())
    harness.dice.choice((machine.stop, machine.kill))()
    return machine


def spoil(machine: Machine, path: str, position: int) -> None:
    """Makes the page of a file a bad sector: reads fail until it is written again. For that the image of the machine's
    disk moves onto a Btrfs, which then finds a wrong checksum there. The member is down."""
    image, outer, below = (f"{machine.folder}/{name}" for name in ("image", "btrfs.image", "btrfs"))
    with open(path, "rb") as spoiled:
        os.fsync(spoiled.fileno())
        block = struct.unpack("i", fcntl.ioctl(spoiled, FIBMAP, struct.pack("i", position // PAGE_SIZE)))[0]
    unmount(machine.disk)
    if not os.path.exists(outer):
        run("truncate", "-s", str(4 * os.path.getsize(image)), outer)
        run("mkfs.btrfs", "-q", outer)
        os.mkdir(below)
        run("mount", "-o", "loop", outer, below)
        run("cp", "--sparse=always", image, below)
        run("ln", "-sf", f"{below}/image", image)
    needle = os.urandom(PAGE_SIZE)
    with open(image, "r+b") as file:
        os.pwrite(file.fileno(), needle, block * PAGE_SIZE)
    unmount(below)  # the loop device lets go of the image a moment later
    with open(outer, "r+b") as file, mmap.mmap(file.fileno(), 0) as medium:
        medium[medium.find(needle)] ^= 1
    run("mount", "-o", "loop", outer, below)
    machine.attach()


def is_readable(path: str, position: int) -> bool:
    """True when the page can be read from the disk, whatever the page cache holds, or the file is gone."""
    try:
        with open(os.open(path, os.O_RDONLY | os.O_DIRECT), "rb") as file, mmap.mmap(-1, PAGE_SIZE) as aligned:
            os.preadv(file.fileno(), [aligned], position)
    except OSError:
        return not os.path.exists(path)
    return True


def bad_sector(harness: Any) -> None:
    """A page that a start reads becomes unreadable: of a cell, or of the last store. The member writes it anew."""
    machine = take_down(harness)
    path, position = stores(machine)[-1], 0
    kind = harness.dice.choice(("frames", "frames", "end", "head", "cell"))
    if kind == "cell":
        path = f"{machine.data}/{harness.dice.choice(('identity', 'vote', 'stamps', 'log/base'))}"
    elif kind != "head":
        end = durable_end(path) - 1
        position = (end if kind == "end" else harness.dice.randint(0, end)) // PAGE_SIZE * PAGE_SIZE
    harness.say(f"{machine.name} cannot read {os.path.basename(path)} at {position}")
    with open(path, "rb") as file:
        zeros = not any(os.pread(file.fileno(), PAGE_SIZE, position))
    machine.vacate()
    spoil(machine, path, position)
    if is_readable(path, position):
        raise AssertionError(f"{path} can still be read at {position}")
    machine.start()
    if not zeros:
        until(lambda: is_readable(path, position), operators.WHOLE_S, f"{machine.name} has repaired the page")
    operators.all_whole(harness)
    # A page of zeros loses nothing, so the member leaves it alone. But a later fault may copy the file.
    if zeros and not is_readable(path, position):
        with open(path, "r+b") as file:
            os.pwrite(file.fileno(), bytes(PAGE_SIZE), position)
            os.fsync(file.fileno())


def lose_last_store(harness: Any) -> None:
    """The last store is deleted or cut short, and the checkpoint goes too. The member must start on probation."""
    machine = take_down(harness)
    *others, last = stores(machine)
    if others and harness.dice.random() < 0.7:
        os.unlink(last)
    else:
        os.truncate(last, harness.dice.randint(operators.STORE_BEGINS, durable_end(last)))
    run("rm", "-f", f"{machine.data}/log/checkpoint")
    run("sync", "-f", machine.data)
    before = probations(machine)
    machine.start()
    until(lambda: probations(machine) > before, 60, f"{machine.name} goes on probation")
    operators.all_whole(harness)


FAULTS = {"bad_sector": bad_sector, "lose_last_store": lose_last_store}
