"""The tables of docs/reference/programs.md, made from the cases.

    table.py [--write] FILE

fails when the file has other tables than the cases make; with --write it puts those in their place.
"""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "system/lib"))

import appending  # noqa: E402,F401
import growing  # noqa: E402,F401
import keyed  # noqa: E402,F401
import reading  # noqa: E402,F401
import trimming  # noqa: E402,F401
import watching  # noqa: E402,F401
from cases import CASES, KEYS, WATCH  # noqa: E402

BEGIN = "<!-- made by tests/compat/table.py -->\n"
END = "<!-- end -->\n"
OF_LOGS = [case for case in CASES if case.phase != KEYS]


def cell(text):
    """Text in a cell: a bar would end it."""
    return " ".join(text.split()).replace("|", "\\|")


# What most programs do, by what comes of it: they are listed together, with an example.
COMMON = {
    "one record": "`echo data >> mnt/append`",
    "one record per line": "`cat text >> mnt/log/lines`",
    "records that join to the same bytes": "`cp blob mnt/append`",
    "the same output as for plain files": "`grep -c word mnt/log/stream`",
    "the offset of the record": "`exec 3<>mnt/append; echo data >&3; read -r offset <&3`",
    "the record, if it gets the offset 42, or an error": "`set -C; echo data > mnt/records/42`",
    "each line, once": "`while read -r line; do ...; done < mnt/log/follow`",
    "shows all records as they come, each once": "`tail -f mnt/log/stream`",
    "shows new records, each once": "`cat mnt/log/follow`",
    "goes on with new records, each once": "`tail -f mnt/log/stream` while the log is trimmed",
}


def programs(cases):
    return ", ".join(sorted({case.program for case in cases}))


def common():
    """A row for each common use, with the programs that do it."""
    for result, example in COMMON.items():
        cases = [case for case in OF_LOGS if case.works and case.result == result]
        yield f"| {example} | {result} | {programs(cases)} |\n"


def rows(cases):
    """A row for each program and what comes of it, with all that it comes of."""
    grouped = {}
    for case in sorted(cases, key=lambda case: case.program):  # and else in their order
        grouped.setdefault((case.program, case.result), []).append(case.use)
    for (program, result), uses in grouped.items():
        yield f"| {program} | {'<br>'.join(map(cell, uses))} | {cell(result)} |\n"


def tables():
    """What works, and what does not."""
    return ("## What works\n\n| use | result | programs |\n| --- | --- | --- |\n" + "".join(common()) +
            "| `cp text keys/` | a record in a [drop folder](keys.md#drop-folders) | " +
            programs(case for case in CASES if case.phase == KEYS) + " |\n"
            "\n## Watchers\n\nThese programs follow a log by [inotify](mount.md#inotify).\n\n"
            "| program | use | result |\n| --- | --- | --- |\n" +
            "".join(rows(case for case in CASES if case.phase == WATCH)) +
            "\n## What does not work\n\n| program | use | why |\n| --- | --- | --- |\n" +
            "".join(rows(case for case in CASES if not case.works)))


def main():
    write, path = sys.argv[1] == "--write", sys.argv[-1]
    with open(path, encoding="utf-8") as file:
        before, rest = file.read().split(BEGIN)
    after = rest.split(END)[1]
    made = before + BEGIN + "\n" + tables() + "\n" + END + after
    if write:
        with open(path, "w", encoding="utf-8") as file:
            file.write(made)
    elif before + BEGIN + rest != made:
        sys.exit(f"{path}: the tables are not what the cases say; tests/compat/table.py --write {path} mends it")


if __name__ == "__main__":
    main()
