"""Threads that use the folders `keys` and `other`. The argument names the function to run; only faults are printed."""

import contextlib
import fcntl
import itertools
import mmap
import os
import subprocess
import sys
import threading

FOLDERS = ("keys", "other") * 2
TURNS = 5
READS = 40
COPIES = 100


def together(work, arguments):
    threads = [threading.Thread(target=work, args=(argument,)) for argument in arguments]
    for thread in threads:
        thread.start()
    for thread in threads:
        thread.join()


def contents(path):
    with open(path, "rb") as file:
        return file.read()


def put(path, value):
    with open(path, "wb") as file:
        file.write(value)


def write():
    """Each step of a file is another thread's, and children inherit the files until they execute."""
    files = {}
    together(lambda name: files.update({name: open("keys/" + name, "wb", buffering=0)}), "abcd")
    together(lambda name: (files[name].write(b"one\n"), subprocess.run(["true"], check=True)), "abcd")
    contents("pause")
    together(lambda name: files[name].write(name.encode()), "abcd")
    together(lambda name: files[name].close(), "abcd")
    print([contents("other/" + name) for name in "abcd"])


def count(add):
    together(lambda folder: [add(folder + "/n") for _ in range(TURNS)], FOLDERS)


def following(value):
    if int(value) == 9:
        contents("pause")
    return b"%d\n" % (int(value) + 1)


def locked():
    def add(path):
        with open(path, "r+b") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            value = following(file.read())
            file.seek(0)
            file.write(value)
    count(add)


def lockfile():
    def add(path):
        for tries in itertools.count(1):
            with contextlib.suppress(FileExistsError), open(path + ".lock", "xb") as file:
                file.write(following(contents(path)))
                break
            threading.Event().wait(0.005 * tries)
        os.rename(path + ".lock", path)
    count(add)


def compare():
    def add(path):
        while True:
            with open(path, "rb") as file:
                value, version = int(file.read()), int(os.getxattr(file.fileno(), "user.clog.offset"))
            with contextlib.suppress(FileExistsError):
                return put(f"{path}@{version}", b"%d\n" % (value + 1))
    count(add)


def value_of(number):
    return b"%d\n" % number * (1 + number * 613 % 3000)


def rewrite(folder, number):
    put(folder + "/v", value_of(number))


def rename(folder, number):
    put(folder + "/v.tmp", value_of(number))
    with contextlib.suppress(OSError):  # gives ext4 the attribute that keys/ has of itself
        os.setxattr(folder + "/v.tmp", "user.clog.offset", b"%d" % number)
    os.rename(folder + "/v.tmp", folder + "/v")


@contextlib.contextmanager
def busy_writer(replace):
    """Replaces `v` again and again, at each member in turn."""
    def work():
        number = 0
        while not done.is_set():
            number += 1
            replace(FOLDERS[number % 2], number)
            changed.set()
    done, changed, writer = threading.Event(), threading.Event(), threading.Thread(target=work)
    replace("keys", 0)
    writer.start()
    try:
        yield changed
    finally:
        done.set()
        writer.join()
        os.unlink("keys/v")


def check_open_file(descriptor, versions):
    """All ways to look at it show the same version."""
    size, version = os.fstat(descriptor).st_size, os.getxattr(descriptor, "user.clog.offset")
    value = os.read(descriptor, 1 << 20)
    assert value == value_of(int(value.split()[0])), "read gives a part of a value"
    assert size == len(value) == os.fstat(descriptor).st_size, "fstat gives another version's size"
    assert versions.setdefault(version, value) == value, "fgetxattr gives another value's version"
    assert version == os.getxattr(descriptor, "user.clog.offset"), "the version changes"
    with mmap.mmap(descriptor, 0, mmap.MAP_PRIVATE, mmap.PROT_READ) as view:
        assert view[:] == value, "mmap gives other bytes"
    with open(os.memfd_create("sent"), "rb") as sent:
        os.sendfile(sent.fileno(), descriptor, 0, 1 << 20)
        assert os.pread(sent.fileno(), 1 << 20, 0) == value, "sendfile gives other bytes"


def read(replace):
    def work(_):
        for turn in range(READS):
            with open("keys/v", "rb") as file:
                if turn % 10 == 0:  # however the threads are scheduled, some files outlast a change
                    changed.clear()
                    assert changed.wait(600)
                check_open_file(file.fileno(), versions)
    versions = {}
    with busy_writer(replace) as changed:
        together(work, range(4))


def copy(program):
    """cp gives up if the file that it has opened has another inode number than the name had a moment before."""
    with busy_writer(rewrite):
        for _ in range(COPIES):
            with open("keys/v", "rb"):
                subprocess.run([program, "keys/v", "copy"], check=True)
            value = contents("copy")
            assert value == value_of(int(value.split()[0])), "the copy is a part of a value"


{"write": write, "locked": locked, "lockfile": lockfile, "compare": compare, "copy": copy,
 "read-renamed": lambda: read(rename), "read-rewritten": lambda: read(rewrite)}[sys.argv[1]](*sys.argv[2:])
