"""What reaches the disk for what is appended: three members on a disk of their own, a loop image, whose writes the kernel
counts. (What it counts of a process is no use: to touch a large page of the page cache counts as writing all of it.)"""

import atexit
import contextlib
import errno
import functools
import os
import tempfile
import time

from appends import RECORD_SIZE
from members import cluster, program, say, until

IMAGE_SIZE = 16 << 30
QUIET_S = 0.5
SECTOR_SIZE = 512
ZEROS = bytes(4 << 20)
# The options of mkfs that leave the image written, and the kernel nothing to initialize later.
MKFS_OPTIONS = {"ext4": ("-F", "-i", 1 << 18, "-E", "nodiscard,lazy_itable_init=0,lazy_journal_init=0"),
                "xfs": ("-f", "-K")}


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


@functools.cache
def image() -> str:
    """The path of the one image of this process. Every block of it is written. Otherwise a sync would also have to
    allocate blocks of the image, which slows whichever program comes to them first."""
    handle, path = tempfile.mkstemp(prefix="clog-bench.")
    atexit.register(os.unlink, path)
    os.ftruncate(handle, IMAGE_SIZE)
    os.close(handle)
    fill_holes(path)
    return path


@contextlib.contextmanager
def disk_of_its_own(filesystem="ext4"):
    """A new filesystem. Temporary folders lie on it; gives its device. A caller that is on it already stays there."""
    mount = image() + ".mount"
    with contextlib.ExitStack() as stack:
        if not os.path.ismount(mount):
            os.mkdir(mount)
            stack.callback(os.rmdir, mount)
            say("mkfs." + filesystem, "-q", *MKFS_OPTIONS[filesystem], image())
            fill_holes(image())  # mkfs clears some ranges, such as the journal, by marking them as unwritten
            say("mount", "-o", "loop", image(), mount)
            stack.callback(say, "umount", mount)
            stack.callback(setattr, tempfile, "tempdir", tempfile.tempdir)
            tempfile.tempdir = mount
        yield os.path.basename(say("findmnt", "-no", "SOURCE", mount).strip())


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
