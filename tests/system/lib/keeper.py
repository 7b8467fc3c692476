"""What systemd does for a service with a descriptor store: keeps the descriptors it is given, and passes them on."""

import contextlib
import os
import socket
import subprocess
import threading

from member import Member
from wait import until

FIRST = 3  # where a process looks for them
ENDED = b"not connected|connection abort"  # a call after the end of its mount, or during it


class Keeper:
    """A notification socket, and the descriptors that came by it."""

    def __init__(self, folder):
        self.path = folder + "/notify"
        self.kept = {}
        self.settled = threading.Semaphore(0)
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)
        self.socket.bind(self.path)
        self.thread = threading.Thread(target=self.keep, daemon=True)
        self.thread.start()

    def keep(self):
        while True:
            message, descriptors, _, _ = socket.recv_fds(self.socket, 4096, 8)
            said = dict(line.split("=", 1) for line in message.decode().splitlines())
            if said.get("STOP"):
                return
            if said.get("SETTLE"):
                self.settled.release()
            if said.get("FDSTOREREMOVE") and said["FDNAME"] in self.kept:
                os.close(self.kept.pop(said["FDNAME"]))
            for descriptor in descriptors:
                if said["FDNAME"] in self.kept:
                    os.close(self.kept[said["FDNAME"]])
                self.kept[said["FDNAME"]] = descriptor

    def send(self, message):
        with contextlib.closing(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM)) as end:
            end.sendto(message, self.path)

    def settle(self):
        """Waits until all that was sent is handled, as systemd does before it takes note of a process's end."""
        self.send(b"SETTLE=1")
        assert self.settled.acquire(timeout=20), "the keeper answers"

    def close(self):
        self.send(b"STOP=1")
        self.thread.join(20)
        self.socket.close()
        self.drop()

    def drop(self):
        """Closes them: a mount that nobody serves is dead then."""
        while self.kept:
            os.close(self.kept.popitem()[1])


class KeptMember(Member):
    """A member whose mounts are kept while it is dead."""

    def __init__(self, name="one", *options):
        super().__init__(name, *options)
        self.keeper = Keeper(self.folder)

    def command(self):
        """Bash puts the descriptors in their places, but out of one another's way first. A copy that stayed open would
        keep alive a mount that the process gives up."""
        self.keeper.settle()
        kept = self.keeper.kept
        moves = [(200 + place, descriptor) for place, descriptor in enumerate(kept.values())]
        moves += [(FIRST + place, 200 + place) for place in range(len(kept))]
        script = f"export NOTIFY_SOCKET={self.keeper.path}; "
        script += "".join(f"exec {place}<&{descriptor}-; " for place, descriptor in moves)
        if kept:
            script += f"export LISTEN_PID=$$ LISTEN_FDS={len(kept)} LISTEN_FDNAMES={':'.join(kept)}; "
        return ["bash", "-c", script + 'exec "$@"', "bash", *super().command()]

    def inherited(self):
        return tuple(self.keeper.kept.values())

    def crash_and_mount_anew(self, test, path=None, first=b""):
        """A crash under a kernel before 6.9. A program that has read the first bytes of a file can read no more."""
        script = f'exec 3< "$0"; dd bs=1 count={len(first)} status=none <&3; echo; read go; dd status=none <&3'
        holder = test.spawn(["sh", "-c", script, path or self.path("log/stream")], stdin=subprocess.PIPE,
                            stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        test.assertEqual(holder.stdout.readline(), first + b"\n")
        times = self.told().count("event=mount_not_continued")
        until(lambda: "applied" in self.keeper.kept, what="its descriptors are stored")
        started = self.told().count("event=started")
        self.kill()
        self.launch()
        test.assert_told(self, "event=started", started + 1)
        test.assertEqual(self.told().count("event=mount_not_continued"), times + 1)
        test.assertRegex(holder.communicate(b"\n")[1], ENDED)

    def close(self):
        self.keeper.close()
        super().close()
