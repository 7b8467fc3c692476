"""systemctl for the machines of machines.py, which have no systemd. It does what the units in deploy/systemd say.

It knows enable, disable (both with --now), start, stop, restart, reload, is-active, is-enabled and daemon-reload.
A start waits for READY=1 and fails if the program ends first. A supervisor process starts a failed program again. There
is no descriptor store and no D-Bus, so only a reload keeps a mount in use.

A unit's state is in $MACHINES/HOST/units/UNIT: `journal` has its output, `pids` its supervisor and its program, and the
supervisor holds `lock` for as long as it lives.
"""

import contextlib
import fcntl
import os
import re
import select
import shlex
import signal
import socket
import subprocess
import sys

UNITS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "deploy", "systemd")


class Unit:
    """A service on this machine."""

    def __init__(self, name):
        self.name = name.removesuffix(".service")
        template, at, instance = self.name.partition("@")
        paths = [f"/etc/systemd/system/{self.name}.service", f"{UNITS}/{template}{at}.service.in",
                 f"/lib/systemd/system/{self.name}.service"]
        path = next(filter(os.path.exists, paths), None) or sys.exit(f"Unit {self.name}.service not found.")
        with open(path, encoding="utf-8") as file:
            self.text = file.read().replace("@bindir@/", "").replace("%i", instance)
        self.text = self.text.replace("%f", "/" + instance.replace("-", "/"))
        self.state = f"{os.environ['MACHINES']}/{socket.gethostname()}/units/{self.name}"
        os.makedirs(self.state, exist_ok=True)
        self.journal = open(self.state + "/journal", "ab")

    def settings(self, key):
        return re.findall(rf"^{key}=(.*)$", self.text, re.M)

    def spawn(self, line, **variables):
        """Starts the command of an Exec line, with the unit's user, capabilities and environment."""
        environment = {"PATH": os.environ["PATH"]} | variables
        for path in self.settings("EnvironmentFile"):
            with open(path, encoding="utf-8") as file:
                environment |= {key: value.strip('"') for key, value in re.findall(r"^(\w+)=(.*)$", file.read(), re.M)}
        prefix, line = re.match(r"([-+]*)(.*)", line).groups()
        command = shlex.split(re.sub(r"\$(\w+)", lambda name: environment.get(name[1], ""), line))
        for user in [] if "+" in prefix else self.settings("User"):
            names = " ".join(self.settings("AmbientCapabilities")).lower().split()
            allowed = ",".join(["-all", *("+" + name.removeprefix("cap_") for name in names)])
            command = ["setpriv", f"--reuid={user}", f"--regid={user}", "--init-groups", "--no-new-privs",
                       f"--inh-caps={allowed}", f"--ambient-caps={allowed}", f"--bounding-set={allowed}", *command]
        return subprocess.Popen(command, env=environment, cwd="/", umask=0o077, stdin=subprocess.DEVNULL,
                                stdout=self.journal, stderr=self.journal)

    def succeed(self, key, **variables):
        """Runs the lines of a key until one fails."""
        return all(self.spawn(line, **variables).wait() == 0 or line.startswith("-") for line in self.settings(key))

    def prepare(self):
        """Makes the state directory. Like systemd, it gives all of it to the user if the top is somebody else's."""
        for name in self.settings("StateDirectory"):
            path, user = "/var/lib/" + name, self.settings("User")[0]
            subprocess.run(["sh", "-ec", f'mkdir -p {path}; chmod {self.settings("StateDirectoryMode")[0]} {path}\n'
                            f'[ "$(stat -L -c %U {path})" = {user} ] || chown -RH {user}: {path}'], check=True)
        self.succeed("ExecStartPre")

    def supervise(self, report):
        """Runs the program until it ends for good. Writes to report whether its first start has succeeded."""
        stopping, wake = os.pipe()
        signal.signal(signal.SIGTERM, lambda *_: os.write(wake, b"x"))
        notify = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        notify.bind("")

        def tell(result):
            with contextlib.suppress(BrokenPipeError):  # systemctl reads only the first
                os.write(report, result)

        while True:
            self.prepare()
            program = self.spawn(self.settings("ExecStart")[0], NOTIFY_SOCKET="@" + notify.getsockname()[1:].decode())
            with open(self.state + "/pids", "w", encoding="ascii") as pids:
                pids.write(f"{os.getpid()} {program.pid}")
            if self.settings("Type") != ["notify"]:
                tell(b"y")
            ended = os.pidfd_open(program.pid)
            while select.select([notify, ended, stopping], [], [])[0] == [notify]:
                if b"READY=1" in notify.recv(4096).split():
                    tell(b"y")
            os.close(ended)
            program.terminate()
            while program.poll() is None:  # it must not block on a full socket
                if select.select([notify], [], [], 0.01)[0]:
                    notify.recv(4096)
            tell(b"n")
            final = [0, *map(int, self.settings("RestartPreventExitStatus"))]
            if program.returncode in final or not self.settings("Restart"):
                return
            if select.select([stopping], [], [], int((self.settings("RestartSec") or [0])[0]))[0]:
                return

    def pids(self):
        """The supervisor and the program, or None if the unit is not active."""
        with open(self.state + "/lock", "ab") as lock:
            try:
                fcntl.flock(lock, fcntl.LOCK_SH | fcntl.LOCK_NB)
                return None
            except BlockingIOError:
                with open(self.state + "/pids", encoding="ascii") as pids:
                    return [int(pid) for pid in pids.read().split()]

    def start(self):
        if self.pids():
            return True
        result, report = os.pipe()
        if os.fork() == 0:
            os.setsid()
            os.close(result)
            for standard in (0, 1, 2):
                os.dup2(self.journal.fileno(), standard)
            with open(self.state + "/lock", "ab") as lock:
                fcntl.flock(lock, fcntl.LOCK_EX)
                self.supervise(report)
            os._exit(0)
        os.close(report)
        with open(result, "rb", buffering=0) as answer:
            return answer.read(1) == b"y"

    def stop(self):
        if pids := self.pids():
            os.kill(pids[0], signal.SIGTERM)
            with open(self.state + "/lock", "ab") as lock:
                fcntl.flock(lock, fcntl.LOCK_SH)
        return True

    def restart(self):
        return self.stop() and self.start()

    def reload(self):
        pids = self.pids()
        return bool(pids) and self.succeed("ExecReload", MAINPID=str(pids[1]))

    def enable(self):
        with open(self.state + "/enabled", "ab"):
            return "--now" not in sys.argv or self.start()

    def disable(self):
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.state + "/enabled")
        return "--now" not in sys.argv or self.stop()


def main():
    verb, *names = (word for word in sys.argv[1:] if word != "--now")
    for unit in map(Unit, names):
        if verb == "is-active":
            print("active" if (active := unit.pids()) else "inactive")
            sys.exit(0 if active else 3)
        if verb == "is-enabled":
            print("enabled" if (enabled := os.path.exists(unit.state + "/enabled")) else "disabled")
            sys.exit(0 if enabled else 1)
        if verb not in ("enable", "disable", "start", "stop", "restart", "reload"):
            sys.exit(f"this stand-in for systemctl does not know {verb}")
        before = os.path.getsize(unit.state + "/journal")
        if not getattr(unit, verb)():
            with open(unit.state + "/journal", encoding="utf-8", errors="replace") as journal:
                journal.seek(before)
                sys.exit(f"Job for {unit.name}.service failed:\n{journal.read()}")


if __name__ == "__main__":
    main()
