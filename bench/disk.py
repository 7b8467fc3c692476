"""What reaches the disk for what is appended: three members on a disk of their own, a loop image, whose writes the kernel
counts. (What it counts of a process is no use: to touch a large page of the page cache counts as writing all of it.)"""

import contextlib
import errno
import os
import subprocess
import tempfile
import time

from appends import RECORD_SIZE
from members import cluster, program, say, until

IMAGE_SIZE = 16 << 30
QUIET_S = 0.5
SECTOR_SIZE = 512
ZEROS = bytes(4 << 20)
# The options of mkfs that leave the image written, and the kernel nothing to initialize later. The first set that it
# accepts is used: assume_storage_prezeroed needs e2fsprogs 1.47.
MKFS_OPTIONS = {"ext4": (("-E", "nodiscard,assume_storage_prezeroed=1"),
                         ("-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=0")),
                "xfs": (("-K",),)}


def fill_holes(path: str) -> None:
    """Writes zeros into a file's holes, and into the blocks that are allocated but unwritten."""
    with open(path, "r+b", buffering=0) as file:
        fd, size, position = file.fileno(), os.path.getsize(path), 0
        os.fsync(fd)
        os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)  # a cached page would hide a hole
        while position < size and (position := os.lseek(fd, position, os.SEEK_HOLE)) < size:
            try:
                end = os.lseek(fd, position, os.SEEK_DATA)
            except OSError as error:
                if error.errno != errno.ENXIO:
                    raise
                end = size
            while position < end:
                position += os.pwrite(fd, ZEROS[:end - position], position)
        os.fsync(fd)
        os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)


def make_image(path: str, filesystem: str) -> None:
    """Every block of it is written. Otherwise a sync would also have to allocate blocks of the image, which slows
    whichever program comes to them first."""
    say("truncate", "-s", IMAGE_SIZE, path)
    fill_holes(path)
    for options in MKFS_OPTIONS[filesystem]:
        made = subprocess.run(["mkfs." + filesystem, "-q", *options, path], capture_output=True, text=True, check=False)
        if made.returncode == 0:
            break
    else:
        raise RuntimeError(f"mkfs.{filesystem} failed: {made.stderr}")
    fill_holes(path)  # mkfs clears some ranges, such as XFS's journal, by marking them as unwritten


@contextlib.contextmanager
def disk_of_its_own(filesystem="ext4"):
    """Temporary folders lie on it; gives its device."""
    with tempfile.TemporaryDirectory(prefix="clog-bench.") as folder:
        mount = folder + "/disk"
        os.mkdir(mount)
        make_image(folder + "/image", filesystem)
        say("mount", "-o", "loop", folder + "/image", mount)
        before, tempfile.tempdir = tempfile.tempdir, mount
        try:
            yield os.path.basename(say("findmnt", "-no", "SOURCE", mount).strip())
        finally:
            tempfile.tempdir = before
            subprocess.run(["umount", mount], check=True)


def written(device):
    """The bytes that were written to a device."""
    with open("/proc/diskstats", encoding="ascii") as lines:
        return next(int(line.split()[9]) for line in lines if line.split()[2] == device) * SECTOR_SIZE


def settled(device):
    """The same, once there are no more."""
    seen = [written(device), time.monotonic()]

    def quiet():
        now = written(device)
        if now != seen[0]:
            seen[:] = now, time.monotonic()
        return time.monotonic() > seen[1] + QUIET_S
    until(quiet, 60, "nothing more is written")
    return seen[0]


def reserved(members):
    """The bytes of the disk that the members' logs take."""
    total = 0
    for member in members:
        with os.scandir(os.path.join(member.data, "log")) as files:
            total += sum(file.stat().st_blocks * 512 for file in files)
    return total


def payload(member):
    """The bytes in the log."""
    return os.stat(member.path("log/stream")).st_size


def disk(table, seconds):
    """Few writers, and many."""
    table.title(f"bytes to the disks of 3 members for each byte of records, {RECORD_SIZE} B", "writers", "all",
                "less what the logs' files grew by")
    with disk_of_its_own() as device, cluster(3) as members:
        for writers in (1, 256):
            before, zeros, size = settled(device), reserved(members), payload(members[0])
            say(program("append"), members[0].path("log/append"), RECORD_SIZE, writers, seconds)
            size = payload(members[0]) - size
            taken = settled(device) - before
            grown = reserved(members) - zeros
            table.row(writers, f"{taken / size:.1f}", f"{(taken - grown) / size:.1f}")
