"""Judges the file to which commands append while they run under one lock.

Each line is `NAME TOKEN`: the name of one run of a command, and its CLOG_FENCE. The kernel orders the appends, so no
clock is needed: two runs have overlapped if one of them has a line between two lines of the other.
"""

import itertools
from typing import Iterable, Iterator


def holds(lines: Iterable[str]) -> list[tuple[str, int]]:
    """Gives a name and a token for each unbroken sequence of lines from one run."""
    return [(line.split()[0], int(line.split()[1])) for line, _ in itertools.groupby(lines)]


def breaches(lines: Iterable[str]) -> Iterator[str]:
    """Yields a sentence for each broken promise."""
    seen: set[str] = set()
    last_name, last_token = "nobody", 0
    for name, token in holds(lines):
        if name in seen:
            yield f"{name} was still running after {last_name} had begun"
        elif token <= last_token:
            yield f"{name} got the token {token}, after {last_name} had {last_token}"
        seen.add(name)
        last_name, last_token = name, token
    if not seen:
        yield "no command has run"
