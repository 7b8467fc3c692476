"""Counts the round trips of a command, without a clock.

A relay carries all TCP connections to some ports. While a command runs, it holds their bytes back until every process
sleeps, and then delivers them all: that is one step, and two steps are a round trip. So messages that travel side by
side count once. TCP's own handshake and windows do not count.

A count is never too low. It is too high if a heartbeat travels while the command waits for a timer, or if the machine
stalls, so take the least of several. The relay needs a network namespace of its own, and sees only the descendants of
this process.
"""

import contextlib
import glob
import os
import select
import socket
import subprocess
import threading
import time

MARK = 7  # of the relay's own connections, which are not redirected
STEP_S_MAX = 0.5  # a busy process must not hold back the heartbeats for longer


def activity(pid):
    """How often each thread below a process has run. Raises OSError if one of them is awake, or has just ended."""
    counts = []
    for task in glob.glob(f"/proc/{pid}/task/*"):
        if pid != os.getpid():
            with open(task + "/status", "rb") as file:
                status = file.read()
            # In state D, clogd waits for its disk, and any other program for a mount.
            if b"State:\tR" in status or (b"State:\tD" in status and status.startswith(b"Name:\tclogd\n")):
                raise BlockingIOError
            counts.append(status[status.index(b"voluntary_ctxt_switches"):])
        with open(task + "/children", "rb") as file:
            for child in file.read().split():
                counts += activity(int(child))
    return counts


def all_sleep():
    try:
        return activity(os.getpid()) == activity(os.getpid())
    except OSError:
        return False


class Way:
    """One direction of a connection."""

    def __init__(self, port, sink):
        self.port, self.sink = port, sink
        self.data = bytearray()
        self.released = 0  # bytes of the data that may go on
        self.ended = False


class Lockstep(contextlib.AbstractContextManager):
    """Relays the connections to these ports that are made while it exists."""

    def __init__(self, *ports):
        self.listeners = {socket.create_server(("", 0)): port for port in ports}
        self.ways = {}  # by the socket that they come from
        self.held_ports, self.command, self.steps, self.step_s = (), None, 0, 0.0
        self.closing = False
        rules = "".join(f"tcp dport {port} meta mark != {MARK} dnat to :{listener.getsockname()[1]}; "
                        for listener, port in self.listeners.items())
        subprocess.run(["nft", f"table ip lockstep {{ chain out {{ type nat hook output priority 0; {rules} }}; }}"],
                       check=True)
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def __exit__(self, *_):
        self.closing = True
        self.thread.join()
        for link in *self.listeners, *self.ways:
            link.close()
        subprocess.run(["nft", "delete table ip lockstep"], check=True)

    def count(self, script, ports, **options):
        """Runs a script, which must succeed, and gives its round trips on the connections to these ports."""
        with subprocess.Popen(["bash", "-ec", f"read -r; {script}"], stdin=subprocess.PIPE, **options) as command:
            self.command, self.steps, self.step_s = None, 0, time.monotonic()
            self.held_ports = ports
            os.write(command.stdin.fileno(), b"\n")
            self.command = command
            os.waitid(os.P_PID, command.pid, os.WEXITED | os.WNOWAIT)
            self.held_ports, self.command, steps = (), None, self.steps
        if command.returncode != 0:
            raise subprocess.CalledProcessError(command.returncode, script)
        return steps // 2

    def accept(self, listener):
        near, far, port = listener.accept()[0], socket.socket(), self.listeners[listener]
        far.setsockopt(socket.SOL_SOCKET, socket.SO_MARK, MARK)
        if far.connect_ex((near.getsockname()[0], port)) != 0:
            near.close()
            far.close()
            return
        for source, sink in (near, far), (far, near):
            source.setblocking(False)
            source.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            self.ways[source] = Way(port, sink)

    def receive(self, source):
        way, data = self.ways[source], b""
        with contextlib.suppress(ConnectionError):
            data = source.recv(1 << 20)
        way.data += data
        way.ended = not data

    def send(self, source):
        way = self.ways[source]
        if way.port not in self.held_ports:
            way.released = len(way.data)
        try:
            sent = way.sink.send(way.data[:way.released]) if way.released else 0
        except BlockingIOError:
            return
        except ConnectionError:
            sent = way.released
        del way.data[:sent]
        way.released -= sent
        if way.ended and not way.data:
            for link in source, way.sink:
                del self.ways[link]
                link.close()

    def move(self, timeout_s):
        """Moves the bytes that may move. Returns whether there were any."""
        sources = [source for source, way in self.ways.items() if not way.ended]
        sinks = [way.sink for way in self.ways.values() if way.released]
        ready = select.select([*self.listeners, *sources], sinks, [], timeout_s)[0]
        for source in ready:
            (self.accept if source in self.listeners else self.receive)(source)
        for source in list(self.ways):
            if source in self.ways:
                self.send(source)
        return bool(ready or sinks)

    def is_running(self):
        command = self.command
        try:
            return command and not os.waitid(os.P_PID, command.pid, os.WEXITED | os.WNOWAIT | os.WNOHANG)
        except ChildProcessError:
            return False

    def run(self):
        while not self.closing:
            holds = any(way.data for way in self.ways.values())
            if self.move(0.0005 if holds else 0.05) or not holds:
                continue
            if (time.monotonic() > self.step_s + STEP_S_MAX or all_sleep() and not self.move(0)) and self.is_running():
                self.steps += 1
                self.step_s = time.monotonic()
                for way in self.ways.values():
                    way.released = len(way.data)
