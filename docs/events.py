#!/usr/bin/env python3
"""Makes the tables of docs/reference/events.md from events.def and metrics.def in base/observe/.

    docs/events.py           writes them
    docs/events.py --check   says how the page differs from what would be written, and fails if it does
"""

import ast
import difflib
import itertools
import os
import re
import sys
from typing import NamedTuple

ROOT = os.path.realpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), ".."))
PAGE = os.path.join(ROOT, "docs", "reference", "events.md")


class Event(NamedTuple):
    """A row of events.def."""
    watched: bool
    name: str
    levels: str
    fields: list[str]
    meaning: str


class Metric(NamedTuple):
    """A row of metrics.def."""
    name: str
    kind: str
    labels: list[str]
    meaning: str


def rows(name: str) -> list[tuple[str, list[str]]]:
    """The macros of a table with the texts that they are given: C's are Python's, too."""
    with open(os.path.join(ROOT, "base", "observe", name), encoding="utf-8") as file:
        calls = ast.parse(re.sub(r"/\*.*?\*/", "", file.read(), flags=re.S)).body
    found = []
    for call in calls:
        assert isinstance(call, ast.Expr) and isinstance(call.value, ast.Call) and isinstance(call.value.func, ast.Name)
        found.append((call.value.func.id, [arg.value for arg in call.value.args if isinstance(arg, ast.Constant)]))
    return found


def events() -> list[Event]:
    with open(os.path.join(ROOT, "service", "readers", "delivery.h"), encoding="utf-8") as file:
        delivery = " ".join(re.findall(r'\tFIELD\(.*"(\w+)"', file.read()))
    return [Event(macro == "WATCH", name, levels, fields.replace("DELIVERY", delivery).split(), meaning)
            for macro, (name, levels, fields, meaning) in rows("events.def")]


def metrics() -> list[Metric]:
    return [Metric(name, kind, labels.split(), meaning)
            for _, (name, kind, labels, meaning) in rows("metrics.def")]


def code(words: list[str]) -> str:
    return ", ".join(f"`{word}`" for word in words)


def table(head: str, lines: list[list[str]]) -> list[str]:
    """A table in Markdown; head has the columns' names, with bars between."""
    return [f"| {head} |", "|" + " --- |" * (head.count("|") + 1),
            *("|" + "".join(f" {cell} |" if cell else " |" for cell in line) for line in lines)]


def event_table(watched: bool, level: str) -> list[str]:
    """The events whose usual level begins with this letter."""
    chosen = (event for event in events() if event.watched == watched and event.levels[0] == level)
    alike = itertools.groupby(chosen, lambda event: event[3:])
    return table("event | fields | meaning",
                 [[code([event.name for event in group]), code(fields), meaning] for (fields, meaning), group in alike])


def metric_table(kind: str) -> list[str]:
    return table("metric | meaning",
                 [[code([metric.name + ("{%s}" % ",".join(metric.labels) if metric.labels else "")]), metric.meaning]
                  for metric in metrics() if metric.kind == kind])


def page(text: str) -> str:
    tables = {"### Errors": event_table(True, "e"), "### Warnings": event_table(True, "w"),
              "## Other errors": event_table(False, "e"), "## Other warnings": event_table(False, "w"),
              "## Information": event_table(False, "i"), "### Gauges": metric_table("gauge"),
              "### Counters": metric_table("counter"), "### Histograms": metric_table("histogram")}
    assert all(event.levels[0] != "i" for event in events() if event.watched), "no table has such an event"
    return fill_tables(text, tables)


def fill_tables(text: str, tables: dict[str, list[str]]) -> str:
    """The text with the first table under each of these headings made anew. Other tables stay."""
    lines: list[str] = []
    fresh: list[str] = []
    for is_table, block in itertools.groupby(text.splitlines(), lambda line: line.startswith("|")):
        if is_table:
            lines += fresh or block
            fresh = []
        else:
            for line in block:
                lines.append(line)
                fresh = tables.pop(line, fresh)
    assert not tables and not fresh, "the page has not all of its headings and tables"
    return "\n".join(lines) + "\n"


def main() -> int:
    with open(PAGE, encoding="utf-8") as file:
        text = file.read()
    made = page(text)
    if sys.argv[1:] != ["--check"]:
        with open(PAGE, "w", encoding="utf-8") as file:
            file.write(made)
        return 0
    difference = list(difflib.unified_diff(text.splitlines(), made.splitlines(), PAGE, "made", n=0))
    print("\n".join(difference))
    if difference:
        print("docs/reference/events.md is not what docs/events.py makes of base/observe/*.def: run docs/events.py")
    return 1 if difference else 0


if __name__ == "__main__":
    sys.exit(main())
