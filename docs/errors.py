#!/usr/bin/env python3
"""Makes the tables of docs/reference/errors.md from base/error/refusals.def."""

import ast
import dataclasses
import os
import re

from events import ROOT, fill_tables, table

PAGE = os.path.join(ROOT, "docs", "reference", "errors.md")
NOT_FOUND = 5


@dataclasses.dataclass
class Refusal:
    """A row of refusals.def. A status of 0 means that the interface does not report it."""
    section: str
    name: str
    errno: str
    is_usual: bool
    http: int
    grpc: int
    cause: str
    kafka: str = ""


def source(*path: str) -> str:
    with open(os.path.join(ROOT, *path), encoding="utf-8") as file:
        return file.read()


def macros() -> list[tuple[str, list[str], dict[str, str]]]:
    """Each macro's name, arguments and named members. Without comments, directives and dots, the file is Python."""
    text = re.sub(r"/\*.*?\*/|^#[^\n]*", "", source("base", "error", "refusals.def"), flags=re.S | re.M)
    found = []
    for line in ast.parse(re.sub(r"(?<=\s)\.(\w+) = ", r"\1=", text)).body:
        assert isinstance(line, ast.Expr) and isinstance(line.value, ast.Call) and isinstance(line.value.func, ast.Name)
        args = [arg.id if isinstance(arg, ast.Name) else str(ast.literal_eval(arg)) for arg in line.value.args]
        named = {str(member.arg): str(ast.literal_eval(member.value)) for member in line.value.keywords}
        found.append((line.value.func.id, args, named))
    return found


def refusals() -> list[Refusal]:
    lines = macros()
    statuses = {args[1]: (int(args[2]), int(args[3])) for macro, args, _ in lines if macro == "ERRNO"}
    found: list[Refusal] = []
    section = ""
    for macro, args, named in lines:
        if macro == "SECTION":
            section = args[0]
        elif macro == "MANUAL":
            found[-1].kafka, found[-1].cause = args
        else:
            http, grpc = statuses.get(args[1], (0, 0)) if section != "Connections" else (0, 0)
            if macro == "CAUSE" and args[1] == "ENOENT":
                grpc = NOT_FOUND  # the errno's status suits only an offset
            cause = re.sub(r"(?<!\w)'([^']+)'", r"`\1`", args[-1])
            found.append(Refusal(section, args[0], args[1], macro == "ERRNO", int(named.get("http", http)), grpc,
                                 cause))
    return found


def section_table(rows: list[Refusal]) -> list[str]:
    """The table of a section, without the columns that are empty in it."""
    grpc = {int(number): f"`{name}`"
            for name, number in re.findall(r"STATUS_(\w+) = ([1-9]\d*)", source("net", "rpc", "status.h"))}
    lines = [["name", "errno", "HTTP", "gRPC", "Kafka", "cause"],
             *([f"`{row.name}`", row.errno, str(row.http or ""), grpc.get(row.grpc, ""), row.kafka, row.cause]
               for row in rows)]
    head, *body = ([cell for column, cell in enumerate(line) if any(other[column] for other in lines[1:])]
                   for line in lines)
    return table(" | ".join(head), body)


def page(text: str) -> str:
    rows = refusals()
    return fill_tables(text, {f"## {section}": section_table([row for row in rows if row.section == section])
                              for section in {row.section for row in rows} if section})


if __name__ == "__main__":
    made = page(source(PAGE))
    with open(PAGE, "w", encoding="utf-8") as out:
        out.write(made)
