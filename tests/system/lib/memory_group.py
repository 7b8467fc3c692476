"""A memory cgroup below the test's own, of version 1 or 2."""

import contextlib
import os
import re

from member import read
from wait import until


class MemoryGroup:
    """Raises OSError where the test may not create one."""

    def __init__(self, limit_mib):
        lines = [line.split(":", 2) for line in read("/proc/self/cgroup").decode().splitlines()]
        old = [path for _, controllers, path in lines if "memory" in controllers.split(",")]
        own = "/sys/fs/cgroup/memory" + old[0] if old else "/sys/fs/cgroup" + lines[-1][2]
        self.folder = f"{own}/clog-{os.getpid()}"
        self.limit, self.events = ("limit_in_bytes", "oom_control") if old else ("max", "events")
        os.mkdir(self.folder)
        try:
            self.resize(limit_mib)
        except OSError:
            self.close()
            raise

    def resize(self, limit_mib):
        with open(f"{self.folder}/memory.{self.limit}", "r+", encoding="ascii") as file:
            file.write(str(limit_mib << 20))

    def enter(self, command):
        """Makes a command run in the group."""
        return ["sh", "-c", 'echo $$ > "$0/cgroup.procs" && exec "$@"', self.folder, *command]

    def kills(self):
        return int(re.search(rb"^oom_kill (\d+)", read(f"{self.folder}/memory.{self.events}"), re.M)[1])

    def close(self):
        def is_removed():
            with contextlib.suppress(OSError):
                os.rmdir(self.folder)
            return not os.path.exists(self.folder)
        until(is_removed, 30, "the cgroup is empty")
