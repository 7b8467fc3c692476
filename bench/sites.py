"""What the rows of targets.py are made of."""

import contextlib
import os
import tempfile
from typing import Any, Callable, NamedTuple

from appends import make_lines
from members import cluster
from reads import timed

MB_A_SECOND = 160  # the size of a turn of bulk writes or of reads, for each second that a turn should take


class Site:
    """What one build of clogd is measured on. A setup adds the members, and whatever its rows need."""

    def __init__(self, clogd: str, seconds: float, scale: float, stack: contextlib.ExitStack) -> None:
        self.clogd, self.seconds, self.stack = clogd, seconds, stack
        self.scale = scale  # of the counts that a row names; below 1 only to see that it works
        self.folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="clog-bench."))
        self.text = self.folder + "/text"
        self.members: list[Any] = []
        self.alone: Any = None
        self.queues: dict[int, Any] = {}
        self.queries: dict[str, str] = {}
        self.device = self.net = ""
        self.remark = ""  # A measurement may leave one, to be printed beside its figure.
        self.missed = False  # It may also declare the goal missed, whatever the figure.

    def scaled(self, count: int) -> int:
        """A count that a row names."""
        return max(1, int(count * self.scale))

    def start(self, count: int = 3, clogd: str = "", **options: Any) -> Any:
        """Starts a cluster, of this build unless another clogd is named, and gives its leader."""
        os.environ["CLOGD"] = clogd or self.clogd
        self.members = self.stack.enter_context(cluster(count, **options))
        return self.members[0]

    def make_text(self, line_size: int) -> None:
        """The input of one turn."""
        make_lines(self.text, int(self.seconds * MB_A_SECOND * 1e6 / line_size), line_size)

    def path(self, name: str) -> str:
        """A file of the log at the leader."""
        return str(self.members[0].path("log", name))

    def speed(self, script: str) -> float:
        """MB/s of a script that handles the whole text."""
        return os.path.getsize(self.text) / 1e6 / float(timed(script))


class Row(NamedTuple):
    """Each row gets new sites, so that it finds nothing that an earlier one has left."""

    key: str
    what: str
    unit: str  # of a rate, it ends in "/s". Of all other figures, less is better
    setup: Callable[[Site], object]
    measure: Callable[[Site], float]
    baseline: Callable[[Site], float] | None
    has_records: bool = True  # otherwise there is no processor time for each
    once: bool = False  # It has one turn, because its result is already the worst of many events.
