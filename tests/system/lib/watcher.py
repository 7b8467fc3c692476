"""inotify, as a program uses it."""

import ctypes
import os
import select
import struct

from wait import stretched

KINDS = {0x2: "modify", 0x100: "create", 0x200: "delete"}
IN_ISDIR = 0x40000000
# For watchers that also want to know when their own file goes, and when folders come and go.
ALL_KINDS = KINDS | {0x400: "gone", IN_ISDIR | 0x100: "mkdir", IN_ISDIR | 0x200: "rmdir"}
HEAD = struct.Struct("iIII")
LIBC = ctypes.CDLL(None, use_errno=True)


class Watcher:
    """Watches one file or folder. An event is a kind, followed in a folder by a blank and the name."""

    def __init__(self, path, kinds=None):
        self.path = path
        self.kinds = kinds or KINDS
        mask = sum(kind for kind in self.kinds if not kind & IN_ISDIR)
        self.descriptor = LIBC.inotify_init1(os.O_CLOEXEC)
        if self.descriptor < 0 or LIBC.inotify_add_watch(self.descriptor, os.fsencode(path), mask) < 0:
            raise OSError(ctypes.get_errno(), "inotify", path)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        os.close(self.descriptor)

    def take(self, seconds=0):
        """The events that have come. Waits so long for the first."""
        data = os.read(self.descriptor, 1 << 20) if select.select([self.descriptor], [], [], seconds)[0] else b""
        events, position = [], 0
        while position < len(data):
            _, mask, _, size = HEAD.unpack_from(data, position)
            position += HEAD.size + size
            name = data[position - size:position].rstrip(b"\0").decode()
            if not name:  # it may be the folder's own event
                mask &= ~IN_ISDIR
            if mask in self.kinds:
                events.append(f"{self.kinds[mask]} {name}".strip())
        return events

    def wait_for(self, event):
        """Takes events until one begins so, and gives them without repetitions."""
        events = []
        while not any(found.startswith(event) for found in events):
            more = self.take(30)
            if not more:
                raise AssertionError(f"{self.path}: waited in vain for {event!r}, after {events}")
            events += more
        return list(dict.fromkeys(events))

    def wait_for_all(self, expected):
        """Takes events until all these have come, and gives them in their order."""
        events, missing = [], set(expected)
        while missing:
            more = self.take(stretched(30))
            if not more:
                raise AssertionError(f"{self.path}: waited in vain for {sorted(missing)[:9]}, after {events[-30:]}")
            events += more
            missing -= set(more)
        return events
