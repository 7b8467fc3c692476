"""Compares what the clients of a counter were told with the key's history.

Each attempt has a name: its client's number and the time at which it began. A client notes `NAME begun`, and later
`NAME OUTCOME ERROR`. The value that an attempt writes is `COUNT NAME`, and the history begins with FIRST.
"""

import collections
import re

BEGUN, DONE, REFUSED, UNKNOWN = "begun", "done", "refused", "unknown"  # the outcome of a killed attempt stays BEGUN
FIRST = f"{0:9} 00-{0:020}\n"
Attempt = collections.namedtuple("Attempt", "outcome error")


def load(path):
    """A client's attempts by name, the oldest first."""
    with open(path, encoding="utf-8") as file:
        notes = [line[:-1].split(" ", 2) for line in file if line.endswith("\n")]
    return {name: Attempt(outcome, "".join(error)) for name, outcome, *error in notes}


def begin_ns(name):
    return int(name.split("-")[1])


def breaches(values, attempts):
    """Yields a sentence for each broken promise. The values are those of all the key's records, in order."""
    if values[:1] != [FIRST]:
        yield "the history does not begin with 0"
    last, stored = 0, collections.Counter()
    for offset, value in enumerate(values[1:], 1):
        if not (match := re.fullmatch(r" *(\d+) (\S+)\n", value)) or match[2] not in attempts:
            yield f"nobody has written {value!r}, at offset {offset}"
            continue
        if int(match[1]) != last + 1:
            yield f"{match[2]} has written {match[1]} after {last}, at offset {offset}"
        last = int(match[1])
        stored[match[2]] += 1
    for name, attempt in attempts.items():
        if stored[name] not in {DONE: (1,), REFUSED: (0,)}.get(attempt.outcome, (0, 1)):
            yield f"{name} is stored {stored[name]} times, and its outcome was: {attempt.outcome} {attempt.error}"
