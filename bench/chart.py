"""Latency against throughput, beside Redis, etcd and NATS: a table, and the chart of docs/operate/sizing.md."""

import contextlib
import math
import os
import statistics
import tempfile
from typing import Any, Iterator, NamedTuple

import peers
from members import cluster
from rpc import load_by

PATH = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "docs", "operate", "speed.svg")
IN_FLIGHT = (1, 4, 16, 64, 256)
WIDTH, HEIGHT = 760, 420
LEFT, RIGHT, TOP, BOTTOM = 56, 560, 56, 372  # of the plot
GREY = "#79818b"  # like the lines' colours, it is readable on white and on black


class Line(NamedTuple):
    """A contender."""

    kind: str  # of rpc.load_by
    name: str
    colour: str
    dashes: str


LINES = (Line("mount", "clog, the mount", "#2f81f7", "none"), Line("grpc", "clog, gRPC", "#1a9c62", "none"),
         Line("http", "clog, HTTP", "#a06be8", "none"), Line("redis", "Redis, synced, WAIT 1", "#e5484d", "7 4"),
         Line("etcd", "etcd", "#b9820a", "10 3 2 3"), Line("nats", "NATS (does not sync)", GREY, "2 4"))
SYNCED_NATS = Line("nats", "NATS, always synced", "#d6589f", "2 4")


class Axis:
    """A logarithmic one, which ends at round numbers."""

    def __init__(self, values: list[float], begin: int, end: int) -> None:
        steps = [digit * 10.0 ** power for power in range(-3, 8) for digit in (1, 2, 5)]
        low = max(step for step in steps if step < min(values))
        high = min(step for step in steps if step > max(values))
        self.ticks = [step for step in steps if low <= step <= high]
        self.begin, self.end = begin, end

    def place(self, value: float) -> int:
        """In pixels."""
        share = math.log(value / self.ticks[0]) / math.log(self.ticks[-1] / self.ticks[0])
        return round(self.begin + share * (self.end - self.begin))


def text(x: float, y: float, words: str, more: str = "") -> str:
    """An element."""
    return f'<text x="{x:g}" y="{y:g}"{more and " " + more}>{words}</text>'


def draw(points: dict[Line, list[tuple[float, float]]]) -> Iterator[str]:
    """The lines of the SVG file, for points of records/s and ms."""
    across = Axis([rate for line in points.values() for rate, _ in line], LEFT, RIGHT)
    up = Axis([ms for line in points.values() for _, ms in line], BOTTOM, TOP)
    yield (f'<svg xmlns="http://www.w3.org/2000/svg" width="{WIDTH}" height="{HEIGHT}" viewBox="0 0 {WIDTH} {HEIGHT}" '
           f'font-family="sans-serif" font-size="13" fill="{GREY}">')
    yield text(LEFT, 20, "Appends of 100 bytes to three members", 'font-size="15" font-weight="bold"')
    yield text(LEFT, 40, f"The dots are {', '.join(map(str, IN_FLIGHT[:-1]))} and {IN_FLIGHT[-1]} in flight. "
               "Lower and further right is better.")
    grid = "".join([*(f"M{across.place(tick)} {TOP}V{BOTTOM}" for tick in across.ticks),
                    *(f"M{LEFT} {up.place(tick)}H{RIGHT}" for tick in up.ticks)])
    yield f'<path d="{grid}" stroke="{GREY}" stroke-opacity=".25"/>'
    for tick in across.ticks:
        yield text(across.place(tick), BOTTOM + 18, f"{tick / 1000:g}", 'text-anchor="middle"')
    for tick in up.ticks:
        yield text(LEFT - 8, up.place(tick) + 4, f"{tick:g}", 'text-anchor="end"')
    yield text((LEFT + RIGHT) / 2, HEIGHT - 8, "thousand records a second", 'text-anchor="middle"')
    yield text(-(TOP + BOTTOM) / 2, 16, "median latency, ms", 'text-anchor="middle" transform="rotate(-90)"')
    for number, (line, values) in enumerate(points.items()):
        places, y = [(across.place(rate), up.place(ms)) for rate, ms in values], TOP + 10 + 24 * number
        yield (f'<g fill="{line.colour}"><path d="M{"L".join(f"{x} {y}" for x, y in places)}M{RIGHT + 14} {y}h28" '
               f'fill="none" stroke="{line.colour}" stroke-width="2" stroke-dasharray="{line.dashes}"/>')
        yield "".join(f'<circle cx="{x}" cy="{y}" r="3.5"/>' for x, y in places)
        yield text(RIGHT + 48, y + 4, line.name) + "</g>"
    yield "</svg>"


def chart(table: Any, seconds: float, turns: int) -> None:
    """All run side by side, and are loaded in turns."""
    lines = (*LINES, SYNCED_NATS) if peers.nats_syncs_in_groups() else LINES
    loads: dict[Line, dict[int, list[Any]]] = {line: {count: [] for count in IN_FLIGHT} for line in lines}
    with contextlib.ExitStack() as stack:
        folder = stack.enter_context(tempfile.TemporaryDirectory(prefix="clog-bench."))
        clog = stack.enter_context(cluster(3, doors=True))[0]
        others = {name: stack.enter_context(getattr(peers, name)(folder))[0] for name in ("redis", "etcd", "nats")}
        servers = {line: others.get(line.kind, clog) for line in LINES}
        if SYNCED_NATS in lines:
            servers[SYNCED_NATS] = stack.enter_context(peers.nats(folder, synced=True))[0]
        for _ in range(turns):
            for count in IN_FLIGHT:
                for line in lines:
                    loads[line][count].append(load_by(line.kind, servers[line], count, seconds))

    def median(line: Line, count: int, field: str) -> float:
        return float(statistics.median(getattr(load, field)[0] for load in loads[line][count]))
    table.title("records/s, and the median / p99 in ms", "in flight", *map(str, IN_FLIGHT))
    for line in lines:
        table.row(line.name, *(f"{median(line, count, 'rates'):,.0f} ({median(line, count, 'halves'):.2f} / "
                               f"{median(line, count, 'lates'):.1f})" for count in IN_FLIGHT))
    points = {line: [(median(line, count, "rates"), median(line, count, "halves")) for count in IN_FLIGHT]
              for line in lines}
    with open(PATH, "w", encoding="ascii") as file:
        file.writelines(element + "\n" for element in draw(points))
