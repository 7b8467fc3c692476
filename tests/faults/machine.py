"""A machine for a member: a network namespace on the test's bridge, a small disk on a loop image, and a clogd.

Everything lies in the mount, network and process namespaces of the test's own (harness.py), which the kernel takes down
with it. The harness's process never touches a mount of a log: it asks by children, with a time to give up.
"""

import fcntl
import math
import os
import signal
import struct
import subprocess
import sys
import time

sys.path.insert(1, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "system/lib"))
from wait import stretched, until  # noqa: E402 pylint: disable=wrong-import-position

PORT, GRPC_PORT, HTTP_PORT, CLONE_PORT, KAFKA_PORT = 7400, 8400, 8080, 6400, 9092
FAKETIME = "/usr/$LIB/faketime/libfaketimeMT.so.1"
SHUTDOWN = 0x8004587D  # ioctl of ext4: from here on nothing more gets to the disk
NO_LOG_FLUSH = struct.pack("I", 2)
ASK_S, SET_UP_S = 5, 120
SPOOL_SIZE = 16 << 20  # so that a greedy user can fill it, but no other logger in any outage


def run(*command, feed=None):
    """Runs a program of the system; it has to succeed."""
    result = subprocess.run(command, input=feed, capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise AssertionError(f"{' '.join(command)}: {result.stderr.strip()}")
    return result.stdout


def unmount(place):
    """Waits until nothing uses the filesystem any longer."""
    until(lambda: subprocess.run(["umount", place], capture_output=True, check=False).returncode == 0, 60,
          f"{place} is unmounted")


def ask(*command, seconds=ASK_S):
    """What a program says that may hang on a mount; None when it fails, or has no answer in time."""
    child = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
    try:
        said = child.communicate(timeout=seconds)[0]
        return said.decode().strip() if child.returncode == 0 else None
    except subprocess.TimeoutExpired:
        child.kill()  # it ends when the mount answers
        return None


def set_up(what, script, *arguments):
    """Runs a script on a mount until it succeeds, before any fault. A try gets all the time there is: on a busy
    machine its steps take longer together than ASK_S, and the next try would begin with the first again."""
    until(lambda: ask("bash", "-ec", script, *arguments, seconds=stretched(SET_UP_S)) is not None, SET_UP_S, what)


class Elsewhere:
    """A mount by `clog mount`, which has the log over the network, from all members."""

    def __init__(self, folder, programs, addresses):
        self.name, self.folder, self.departed = "elsewhere", f"{folder}/elsewhere", False
        self.mount = f"{self.folder}/mnt"
        for name in (self.folder, self.mount):
            os.mkdir(name)
        with open(f"{self.folder}/said", "wb") as said:
            self.process = subprocess.Popen([programs[1], "mount", self.mount, "--server", addresses, "--tls", f"{folder}/app"],
                                            stdin=subprocess.DEVNULL, stdout=said, stderr=said)
        until(self.shows, 60, "clog mount shows the log")

    def shows(self):
        """True when it answers."""
        if self.process.poll() is not None:
            raise AssertionError(f"clog mount ended with status {self.process.returncode}")
        return ask("cat", f"{self.mount}/log/next") is not None

    def stop(self):
        """In order."""
        self.process.terminate()
        status = self.process.wait(60)
        if status != 0:
            raise AssertionError(f"clog mount ended with status {status} when it was asked to")


class Machine:
    """One, with its number. Its folder is for all of its files."""

    def __init__(self, number, folder, programs, disk_size, kafka):
        self.number, self.name = number, f"n{number}"
        self.address = f"10.99.0.{number}"
        self.folder = f"{folder}/{self.name}"
        self.disk, self.mount = f"{self.folder}/disk", f"{self.folder}/mnt"
        self.data = f"{self.disk}/data"
        self.clogd, self.clog, self.authority = programs
        self.port = PORT
        self.kafka = kafka    # whether it serves Kafka's clients
        self.options = []     # more for clogd
        self.seeds = ()       # machines to join at; kept for later starts, as a configuration file would
        self.clock = None     # a file that says how far its clock is off
        self.spool = None     # its folder, if the mount has one
        self.writers = []     # processes that write to the spool, and so use the disk
        self.cuts = []        # of the power: [start, end], ns
        self.process = None
        self.life = None      # since when the process shows its log, ns
        self.lives = []       # (start, end)
        self.stopped = False
        self.departed = False
        os.mkdir(self.folder)
        os.mkdir(self.disk)
        os.mkdir(self.mount)
        run("truncate", "-s", str(disk_size), f"{self.folder}/image")
        run("mkfs.ext4", "-q", "-m", "0", "-E", "nodiscard", f"{self.folder}/image")
        self.attach()
        self.join_network()
        run(self.clog, "cert", "member", self.authority, self.name, "--host", self.address, "--out",
            f"{self.folder}/tls")

    def attach(self):
        """The disk is there."""
        run("mount", "-o", "loop", f"{self.folder}/image", self.disk)

    def add_spool(self):
        """From the next start on. Spooled records name their host, so the machine also gets a host name."""
        self.spool = f"{self.disk}/spool"
        run("touch", f"/run/uts.{self.name}")
        run("unshare", f"--uts=/run/uts.{self.name}", "hostname", self.name)

    def vacate(self):
        """Ends the writers and removes a dead mount, since both keep the spool's files open. The process has ended."""
        for writer in self.writers:
            writer.terminate()
            writer.wait(60)
        if self.spool:
            subprocess.run(["umount", "--lazy", "--no-canonicalize", self.mount], capture_output=True, check=False)

    def join_network(self):
        """A namespace, and a cable from it to the bridge."""
        run("ip", "netns", "add", self.name)
        run("ip", "link", "add", f"b{self.number}", "type", "veth", "peer", "name", "eth0", "netns", self.name)
        run("ip", "link", "set", f"b{self.number}", "master", "bridge", "up")
        run("ip", "-n", self.name, "address", "add", f"{self.address}/24", "dev", "eth0")
        run("ip", "-n", self.name, "link", "set", "lo", "up")
        run("ip", "-n", self.name, "link", "set", "eth0", "up")
        self.nft("table ip cut { set from { type ipv4_addr; }; chain input { type filter hook input priority 0; "
                 "ip saddr @from drop; }; }")

    def nft(self, rules):
        """Changes this machine's filter."""
        run("nsenter", f"--net=/run/netns/{self.name}", "nft", "-f", "-", feed=rules.replace("; ", "\n") + "\n")

    def cut_from(self, others):
        """Nothing of these machines arrives here; none: everything does."""
        self.nft("flush set ip cut from")
        if others:
            self.nft(f"add element ip cut from {{ {', '.join(other.address for other in others)} }}")

    def slow(self, slow):
        """What leaves this machine is slow, or not."""
        change = ["replace", "dev", "eth0", "root", "tbf", "rate", "4mbit", "burst", "16kb", "latency", "300ms"]
        run("tc", "-n", self.name, "qdisc", *(change if slow else ["del", "dev", "eth0", "root"]))

    # The member

    def launch(self, seeds=()):
        """Starts clogd."""
        self.seeds = seeds or self.seeds
        clock = ["env", f"LD_PRELOAD={FAKETIME}", f"FAKETIME_TIMESTAMP_FILE={self.clock}", "FAKETIME_CACHE_DURATION=1",
                 "FAKETIME_DONT_FAKE_MONOTONIC=1"] if self.clock else []
        command = [*clock, self.clogd, "--data", self.data, "--mount",
                   self.mount, "--name", self.name, "--peer", f"{self.address}:{self.port}", "--tls",
                   f"{self.folder}/tls", "--grpc", f"{self.address}:{GRPC_PORT}", "--http",
                   f"{self.address}:{HTTP_PORT}", *self.options]
        if self.kafka:
            command += ["--kafka", f"{self.address}:{KAFKA_PORT}"]
        if self.seeds:
            command += ["--join", ",".join(f"{seed.address}:{seed.port}" for seed in self.seeds)]
        self.spawn(command)

    def spawn(self, command):
        """Starts the program that serves the mount."""
        if self.spool:
            command = [f"--uts=/run/uts.{self.name}", *command, "--spool", self.spool, "--spool-size",
                       str(SPOOL_SIZE), "--allow-other", "--mode", "666"]
        command = ["nsenter", f"--net=/run/netns/{self.name}", *command]
        with open(f"{self.folder}/said", "ab") as said:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=said, stderr=said)

    def start(self, seeds=(), seconds=60):
        """Starts it, and waits until its mount answers."""
        self.launch(seeds)
        until(self.shows, seconds, f"{self.name} shows its log")
        self.life = time.monotonic_ns()

    def shows(self):
        """True when the mount answers."""
        if self.process.poll() is not None:
            raise AssertionError(f"{self.name}: clogd ended by itself with status {self.process.returncode}")
        return ask("cat", f"{self.mount}/status/term", seconds=stretched(ASK_S)) is not None

    def end_life(self):
        """From here on its mount may be gone."""
        if self.life:
            self.lives.append((self.life, time.monotonic_ns()))
        self.life = None

    def downs(self):
        """(start, end) of the times between its lives, and after the last one."""
        starts = [start for start, _ in self.lives[1:]] + [math.inf]
        return [(end, start) for (_, end), start in zip(self.lives, starts)]

    def kill(self):
        """As a crash does. It may have exited already, as after a power cut, but must not have crashed by itself."""
        self.end_life()
        self.process.kill()
        status = self.process.wait(60)
        self.process = None
        self.stopped = False
        if status < 0 and status != -signal.SIGKILL:
            raise AssertionError(f"{self.name}: clogd has crashed with {signal.Signals(-status).name}")

    def stop(self, seconds=60):
        """In order."""
        self.end_life()
        self.process.terminate()
        status = self.process.wait(seconds)
        self.process = None
        if status != 0:
            raise AssertionError(f"{self.name}: clogd ended with status {status} when it was asked to")

    def hand_over(self):
        """It starts its program again, and keeps its mount."""
        def starts():
            with open(f"{self.folder}/said", "rb") as said:
                return said.read().count(b"event=started")
        before = starts()
        self.process.send_signal(signal.SIGUSR2)
        until(lambda: starts() > before and self.shows(), 60, f"{self.name} has handed over")

    def lose_power(self):
        """What was not synced is gone. Kill it afterwards, then restore."""
        self.end_life()
        self.cuts.append([time.monotonic_ns(), math.inf])
        handle = os.open(self.disk, os.O_RDONLY)
        try:
            fcntl.ioctl(handle, SHUTDOWN, NO_LOG_FLUSH)
        finally:
            os.close(handle)
        for writer in self.writers:
            writer.kill()

    def restore_power(self):
        """The disk as the power cut left it."""
        self.vacate()
        unmount(self.disk)
        self.attach()
        self.cuts[-1][1] = time.monotonic_ns()

    def start_clone(self, place):
        """Starts a second clogd on the copy of the data folder, "cloned", on another machine or this one."""
        mount = f"{self.folder}/clone"
        os.makedirs(mount, exist_ok=True)
        command = ["nsenter", f"--net=/run/netns/{place.name}", self.clogd, "--data", f"{self.folder}/cloned", "--mount",
                   mount, "--name", self.name, "--peer", f"{place.address}:{CLONE_PORT}", "--tls", f"{self.folder}/tls"]
        with open(f"{self.folder}/said.clone", "ab") as said:
            twin = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=said, stderr=said)
        until(lambda: twin.poll() is not None or ask("cat", f"{mount}/status/term"), 60, "the copy shows its log")
        return twin

    def set_clock(self, hours):
        """From the next start on its clock follows this; it is so many hours off."""
        self.clock = f"{self.folder}/clock"
        with open(self.clock + ".new", "w", encoding="ascii") as file:
            file.write(f"{hours * 3600:+.0f}\n")
        os.rename(self.clock + ".new", self.clock)

    def slow_syncs(self, delay_ms):
        """Each fdatasync takes that much longer while the tracer that this gives runs. The main thread is not traced."""
        pid = self.process.pid
        threads = [thread for thread in os.listdir(f"/proc/{pid}/task") if thread != str(pid)]
        return subprocess.Popen(["strace", "-qq", "-o", "/dev/null", "-e", "trace=fdatasync", "-e",
                                 f"inject=fdatasync:delay_exit={delay_ms * 1000}", "-p", ",".join(threads)],
                                stdin=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def fill(self, leave=16 << 20):
        """Nearly no room is left on the disk."""
        free = os.statvfs(self.disk)
        run("fallocate", "-l", str(max(free.f_bavail * free.f_frsize - leave, 4096)), f"{self.disk}/filler")

    def empty(self):
        """There is room again."""
        if os.path.exists(f"{self.disk}/filler"):
            os.unlink(f"{self.disk}/filler")

    # Asking

    def ask(self, path):
        """What a file of the mount says, or None."""
        return ask("cat", f"{self.mount}/{path}")

    def leader(self):
        """The name of the leader that this member knows, or None."""
        said = ask("readlink", f"{self.mount}/leader")
        return os.path.basename(said) if said else None


class Outpost(Machine):
    """A machine that runs `clog mount` with a spool in place of clogd. Its seeds are its servers."""

    def launch(self, seeds=()):
        self.seeds = seeds or self.seeds
        self.spawn([self.clog, "mount", self.mount, "--tls", f"{os.path.dirname(self.folder)}/app", "--server",
                    ",".join(f"{seed.address}:{GRPC_PORT}" for seed in self.seeds)])

    def shows(self):
        """True when the mount answers, which needs no server."""
        if self.process.poll() is not None:
            raise AssertionError(f"{self.name}: clog mount ended by itself with status {self.process.returncode}")
        return self.ask("status/spool") is not None
