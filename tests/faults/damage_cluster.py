"""The three members of one case of damage.py.

Their data folders share an ext4 on a loop image. A copy of that image keeps the times of its files, so clogd cannot
tell it from the original (cluster/data/birth.h). The members have no mounts, and the same addresses in every case, so
each process that runs cases needs a network of its own.
"""

import ctypes
import os
import shutil
import subprocess

import damage_client
from machine import GRPC_PORT, HTTP_PORT, PORT, run, until

DISK_SIZE = "400M"
SEGMENT_MIB = 2
WAIT_S = 60
CLONE_NEWNS, CLONE_NEWNET = 0x20000, 0x40000000


def enter_own_namespaces():
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.unshare(CLONE_NEWNS | CLONE_NEWNET) != 0:
        raise OSError(ctypes.get_errno(), "cannot create namespaces")
    run("ip", "link", "set", "lo", "up")


def last_store(files):
    """Its name, among the names of the files in a data folder."""
    return max(name for name in files if name.startswith("log/0") and name.endswith(".store"))


class Member:
    def __init__(self, number, cluster):
        self.name, self.address, self.cluster = f"n{number}", f"127.0.0.{number}", cluster
        self.data, self.said_path = f"{cluster.disk}/{self.name}", f"{cluster.folder}/{self.name}.said"
        self.process = None

    def launch(self):
        command = [f"{self.cluster.build}/cmd/clogd", "--data", self.data, "--name", self.name,
                   "--peer", f"{self.address}:{PORT}", "--http", f"{self.address}:{HTTP_PORT}",
                   "--grpc", f"{self.address}:{GRPC_PORT}",
                   *([] if self.name == "n1" else ["--join", f"127.0.0.1:{PORT}"])]
        with open(self.said_path, "ab") as said:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=said, stderr=said,
                                            env=os.environ | {"CLOG_TEST_SEGMENT_MIB": str(SEGMENT_MIB)})

    def try_start(self):
        """False if it exits instead."""
        self.launch()
        until(lambda: self.process.poll() is not None or self.cluster.client.status(self), 2 * WAIT_S,
              f"{self.name} starts or exits")
        return self.process.poll() is None

    def start(self):
        if not self.try_start():
            raise AssertionError(f"{self.name} does not start")

    def stop(self):
        self.process.terminate()
        until(lambda: self.process.poll() is not None, WAIT_S, f"{self.name} stops")

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()

    def said(self):
        with open(self.said_path, "a+", encoding="utf-8", errors="replace") as said:
            said.seek(0)
            return said.read()

    def events(self):
        return damage_client.events(self.said())

    def has_logged(self, *names):
        return any(event["event"] in names for event in self.events())

    def files(self):
        """The contents of its files by name, without those whose bytes mean nothing."""
        found = {}
        for name in [*os.listdir(self.data), *(f"log/{name}" for name in os.listdir(f"{self.data}/log"))]:
            if name in ("log", "witness", "log/reserve", "log/overflow", "log/prepared.store") or name.endswith(".new"):
                continue
            try:
                with open(f"{self.data}/{name}", "rb") as file:
                    found[name] = file.read()
            except FileNotFoundError:
                pass  # the member has just deleted it
        return found

    def store(self):
        """The bytes of its last store."""
        files = self.files()
        return files[last_store(files)]


class Cluster:
    """A context, in which the disk is mounted. It is empty, or a copy of `image`."""

    def __init__(self, build, folder, client, image=None):
        self.build, self.folder, self.client = build, folder, client
        self.disk, self.image = f"{folder}/disk", f"{folder}/image"
        self.members = [Member(number, self) for number in (1, 2, 3)]
        os.makedirs(self.disk)
        if image:
            run("cp", "--sparse=always", image, self.image)
        else:
            run("mkfs.ext4", "-q", "-b", "4096", "-N", "256", "-J", "size=4", "-E", "nodiscard,lazy_itable_init=0",
                self.image, DISK_SIZE)

    def attach(self):
        run("mount", "-o", "loop", self.image, self.disk)

    def detach(self):
        for member in self.members:
            member.kill()
        for place in (self.disk, f"{self.folder}/btrfs"):  # see losses.spoil
            until(lambda: not os.path.ismount(place)
                  or subprocess.run(["umount", place], capture_output=True, check=False).returncode == 0,
                  WAIT_S, f"{place} is unmounted")

    def __enter__(self):
        self.attach()
        return self

    def __exit__(self, *_):
        self.detach()
        shutil.rmtree(self.folder)

    def report(self):
        """What the members have said."""
        return "".join(f"---- {member.name} said:\n" + "".join(member.said().splitlines(keepends=True)[-40:])
                       for member in self.members)

    def command(self, member, *arguments):
        """Runs clog. True if it succeeds."""
        command = [f"{self.build}/cmd/clog", "--server", f"{member.address}:{GRPC_PORT}", *arguments]
        return subprocess.run(command, capture_output=True, check=False).returncode == 0
