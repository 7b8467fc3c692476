"""The machines n1 to n4 and admin, on which tests follow the manual's recipes.

All of it happens in namespaces of the test's own, which the kernel takes down with it.
"""

import contextlib
import fcntl
import glob
import os
import shutil
import signal
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "system/lib"))

import search_path  # noqa: E402,F401
import member  # noqa: E402
from pages import MACHINES, ROOT, blocks  # noqa: E402
from unit_user import open_device  # noqa: E402
from wait import STRETCH_MAX, until  # noqa: E402

START_PAGE = "docs/guide/three-machines.md"
INSIDE = "CLOG_TEST_INSIDE"
SERVICE = ROOT + "/deploy/systemd"
# scp FILE... MACHINE:FOLDER
COPY = """#!/bin/bash
to=${!#}
set -- "${@:1:$#-1}"
exec nsenter --target="$(cat "$MACHINES/${to%%:*}/pid")" --mount cp "${@/#/$PWD/}" "${to#*:}"
"""
# ssh MACHINE COMMAND
LOGIN = """#!/bin/bash
exec nsenter --target="$(cat "$MACHINES/$1/pid")" --mount --uts --net bash -ec "$2"
"""
SYSTEMCTL = f"""#!/bin/sh
exec /usr/bin/python3 -BS {ROOT}/tests/docs/systemctl.py "$@"
"""
# journalctl -u UNIT, and options that change nothing here
JOURNALCTL = """#!/bin/sh
exec cat "$MACHINES/$(hostname)/units/$2/journal"
"""


def run(*command, **options):
    """A program that has to succeed."""
    subprocess.run(command, check=True, timeout=60, **options)


def kill_members():
    """Ends every clogd in this process namespace, which is the test's own."""
    def alive():
        return subprocess.run(["pkill", "-KILL", "-r", "R,S,D", "-x", "clogd"], check=False, timeout=20).returncode == 0
    until(lambda: not alive(), 20, "all members are gone")


class Machine:
    """A machine as far as a member can tell: its own network, name, /etc, /mnt, /var/lib and /var/spool."""

    def __init__(self, number, name, folder):
        self.name = name
        self.folder = f"{folder}/{name}"
        for part in ("home", "etc", "work", "mnt", "lib", "spool"):
            os.makedirs(f"{self.folder}/{part}")
        run("ip", "netns", "add", name)
        run("ip", "link", "add", f"b{number}", "type", "veth", "peer", "name", "eth0", "netns", name)
        run("ip", "link", "set", f"b{number}", "master", "bridge", "up")
        run("ip", "-n", name, "address", "add", f"10.98.0.{number}/24", "dev", "eth0")
        for link in ("lo", "eth0"):
            run("ip", "-n", name, "link", "set", link, "up")
        begin = (f"hostname {name} && cd {self.folder} && mount --bind mnt /mnt && mount --bind lib /var/lib && "
                 "mount --bind spool /var/spool && "
                 f"mount -t overlay etc -o lowerdir=/etc,upperdir=$PWD/etc,workdir=$PWD/work /etc && "
                 f"sed 's/.* {name}$/127.0.1.1 {name}/' {folder}/hosts > /etc/hosts &&"  # as Debian's installer does
                 f"systemd-sysusers {SERVICE}/sysusers.conf 2> /dev/null &&"  # as the package does
                 f"systemd-tmpfiles --create {SERVICE}/tmpfiles.conf && echo ready && exec cat")
        self.holder = subprocess.Popen(["nsenter", f"--net=/run/netns/{name}", "unshare", "--mount", "--uts",
                                        "sh", "-c", begin], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        if self.holder.stdout.readline() != b"ready\n":
            raise AssertionError(f"{name} cannot be set up")

    def shell(self, script, status=0):
        """Runs a script there, as a user would, and gives what it says."""
        with open(self.folder + "/said", "w+b") as said:  # no pipe: members that it starts keep it open
            done = subprocess.run(["nsenter", f"--target={self.holder.pid}", "--mount", "--uts", "--net",
                                   "bash", "-ec", f"cd {self.folder}/home\n{script}"],
                                  stdin=subprocess.DEVNULL, stdout=said, stderr=said,
                                  env=os.environ | {"TMPDIR": self.folder, "HOME": self.folder + "/home",
                                                    "XDG_CONFIG_HOME": ""}, timeout=60 * STRETCH_MAX, check=False)
            said.seek(0)
            text = said.read().decode(errors="replace")
        if done.returncode != status:
            raise AssertionError(f"{self.name}: {script}\nended with {done.returncode}: {text}")
        return text

    def health(self):
        """What status/health says there, or the error that reading it gives."""
        try:
            return member.read(self.path("/mnt/clog/status/health")).decode().strip()
        except OSError as error:
            return str(error)

    def wait_for_health(self, text="ok", seconds=60):
        """Waits until status/health is "ok", or contains another text."""
        try:
            until(lambda: self.health() == text if text == "ok" else text in self.health(), seconds)
        except AssertionError:
            events = self.journal()[-3000:]
            raise AssertionError(f"{self.name} says {self.health()!r}, not {text!r}:\n{events}") from None

    def path(self, path):
        """The path by which the test reaches a file of this machine."""
        return f"/proc/{self.holder.pid}/root{path}"

    def journal(self, unit="clogd"):
        """All that a service has written to stdout and stderr there."""
        with contextlib.suppress(FileNotFoundError):
            return member.read(f"{self.folder}/units/{unit}/journal").decode(errors="replace")
        return ""

    def cut_power(self):
        """Kills its services, which stay down until somebody starts them. Their mounts stay, dead."""
        for unit in glob.glob(self.folder + "/units/*"):
            with open(unit + "/lock", "ab") as lock:
                with contextlib.suppress(BlockingIOError):
                    fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
                    continue
                for pid in member.read(unit + "/pids").split():
                    with contextlib.suppress(ProcessLookupError):
                        os.kill(int(pid), signal.SIGKILL)
                fcntl.flock(lock, fcntl.LOCK_SH)


class MachinesTest(member.MemberTest):
    """The recipes of a page, on machines that know nothing of each other but the names."""

    page = None
    starts = False
    limit_s = 120

    def setUp(self):
        super().setUp()
        folder = self.member.folder
        os.mkdir(folder + "/bin")
        self.provide("scp", COPY)
        self.provide("ssh", LOGIN)
        self.provide("systemctl", SYSTEMCTL)
        self.provide("journalctl", JOURNALCTL)
        os.chmod(folder, 0o755)
        for program in ("clogd", "clog"):  # from where the user clog may not look, perhaps
            shutil.copy(os.path.join(os.path.dirname(os.environ["CLOGD"]), program), folder + "/bin")
        os.environ["MACHINES"] = folder
        path = os.environ["PATH"]
        self.addCleanup(os.environ.__setitem__, "PATH", path)
        os.environ["PATH"] = f"{folder}/bin:{path}"
        self.addCleanup(kill_members)
        # Members that are killed leave the folders under their mounts guarded.
        self.addCleanup(subprocess.run, ["chattr", "-R", "-f", "-i", folder], timeout=20, check=False)
        run("ip", "link", "add", "bridge", "type", "bridge")
        run("ip", "link", "set", "bridge", "up")
        with open(folder + "/hosts", "w", encoding="ascii") as hosts:
            hosts.write("127.0.0.1 localhost\n")
            hosts.writelines(f"10.98.0.{i} {name}\n" for i, name in enumerate(MACHINES, 1))
        self.machines = {name: Machine(number, name, folder) for number, name in enumerate(MACHINES, 1)}
        for machine in self.machines.values():
            self.children.append(machine.holder)
            self.addCleanup(machine.cut_power)
            with open(machine.folder + "/pid", "w", encoding="ascii") as pid:
                pid.write(str(machine.holder.pid))

    def provide(self, name, script):
        """Puts a program of the test's own before the system's."""
        path = f"{self.member.folder}/bin/{name}"
        with open(path, "w", encoding="ascii") as program:
            program.write(script)
        os.chmod(path, 0o755)

    def voters(self):
        """How many there are, as n1 says."""
        return self.machines["n1"].shell("cat /mnt/clog/cluster/*/role 2> /dev/null || true").count("voter")

    def wait_for_health(self, *names):
        """Waits until these members, or n1 to n3, are healthy."""
        for name in names or MACHINES[:3]:
            self.machines[name].wait_for_health()

    def follow(self, heading, page=None, step=lambda: None):
        """Runs the blocks under a heading, each on its machine and followed by step. Returns what each has printed."""
        printed = []
        for place, script in blocks(page or self.page, heading):
            if place in MACHINES:
                printed.append(self.machines[place].shell(script))
                step()
        self.assertTrue(printed, f"{page or self.page} has no commands for a machine under {heading!r}")
        return printed

    def found_cluster(self):
        """Sets up n1, n2, n3 and the client on admin, as the guide does."""
        self.follow("Three machines with TLS", START_PAGE,
                    lambda: until(lambda: self.voters() == 3, 30, "three members vote"))
        self.follow("A client", START_PAGE)


def main():
    """Runs the tests of a script in namespaces of their own, with clog and clogd in the PATH."""
    if INSIDE not in os.environ:
        again = ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc", sys.executable, "-B"]
        sys.exit(subprocess.run(again + sys.argv, env=os.environ | {INSIDE: "1"}, check=False).returncode)
    run("mount", "--make-rprivate", "/")
    run("mount", "-t", "tmpfs", "run", "/run")
    run("ip", "link", "set", "lo", "up")
    open_device()
    os.environ["PATH"] = f"{os.path.dirname(os.path.realpath(sys.argv[1]))}:/usr/bin:{os.environ['PATH']}"
    member.main()
