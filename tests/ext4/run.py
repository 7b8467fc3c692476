"""One run of a case in one folder, and what came of it."""

import contextlib
import errno
import os
import pathlib
import select
import signal
import subprocess

from cases import BIG, OLD, TEXT
from member import read
from wait import until

STEP_S = int(os.environ.get("CLOG_STEP_S", 40))  # from one pause to the next
PRELUDE = """pause() { read -r nothing < pause || :; }
await() { ms=0; until "$@"; do ms=$((ms < 500 ? ms + 5 : ms)); read -rt "$(printf 0.%03d $ms)" <> idle; done; }
"""


class Run:
    """`programs` has the PATH, and gives the programs in a script their names."""

    def __init__(self, case, programs, folder, keys, other):
        self.case = case
        self.programs = programs
        self.folder = pathlib.Path(folder)
        self.views = (keys, other)
        self.child = None
        self.paused = None  # our end of the FIFO
        self.status = None

    def start(self):
        self.folder.mkdir()
        for name, view in zip(("keys", "other"), self.views):
            (self.folder / name).symlink_to(view)
        for name, content in ("keys/a", OLD), ("text", TEXT), ("big", BIG):
            if name in self.case.script or name == "keys/a":
                (self.folder / name).write_bytes(content)
                os.utime(self.folder / name, (10**9, 10**9))
        for name in "pause", "stuck", "idle":
            os.mkfifo(self.folder / name)
        shell = self.programs.named(self.case.shell)
        environment = {"PATH": self.programs.path, "LC_ALL": "C", "TZ": "UTC", "HOME": str(self.folder), "SH": shell,
                       "PROGRAMS": self.programs.sources}
        with open(self.folder / "output", "ab") as output:
            self.child = subprocess.Popen([*shell.split(), "-c", PRELUDE + self.programs.named(self.case.script)],
                                          cwd=self.folder, env=environment, stdin=subprocess.DEVNULL, stdout=output,
                                          stderr=output, start_new_session=True)

    def advance(self):
        """Lets the script run until it pauses or ends. True if it has paused."""
        if self.child is None:
            self.start()
        else:
            os.mkfifo(self.folder / "pause.next")  # or the reader that is about to go on would pass for the next
            os.rename(self.folder / "pause.next", self.folder / "pause")
            os.close(self.paused)
            self.paused = None
        try:
            until(lambda: self.has_ended() or self.has_paused(), STEP_S)
        except AssertionError:
            self.status = "it hangs"
        if self.paused is None:
            self.end()
        return self.paused is not None

    def has_ended(self):
        """Waits a moment for that, and does not reap the shell."""
        with open(os.pidfd_open(self.child.pid), "rb", buffering=0) as process:
            waiter = select.poll()
            waiter.register(process, select.POLLIN)
            return bool(waiter.poll(20 if self.case.pauses() else 1000))

    def has_paused(self):
        try:
            self.paused = os.open(self.folder / "pause", os.O_WRONLY | os.O_NONBLOCK)
        except OSError as error:
            if error.errno != errno.ENXIO:
                raise
        return self.paused is not None

    def end(self):
        """Also ends what the script has left running. The shell is not reaped before, so its group is still its own."""
        if self.child is None or self.child.returncode is not None:
            return
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.child.pid, signal.SIGKILL)
        self.child.wait()
        self.status = self.status or self.child.returncode

    def outcome(self):
        """All aspects but the records. Names and contents are there twice, as each member shows them."""
        for view in self.views:
            os.listdir(view)  # waits for commits that follow their close
        files = [{name: read(f"{view}/{name}") if os.path.isfile(f"{view}/{name}") else None
                  for name in os.listdir(view)} for view in self.views]
        output = (self.folder / "output").read_text(errors="replace").replace(str(self.folder), ".")
        return {"status": self.status, "output": output, "names": [sorted(view) for view in files], "contents": files}
