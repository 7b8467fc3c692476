#!/usr/bin/env python3
"""Makes the tables of requests in docs/reference/http.md from net/http/routes.def and openapi.yaml's summaries."""

import itertools
import os
import re
from typing import Any, NamedTuple

import yaml  # type: ignore[import]

from errors import source
from events import ROOT, table

PAGE = os.path.join(ROOT, "docs", "reference", "http.md")
DESCRIPTION: dict[str, Any] = yaml.load(source("docs", "openapi.yaml"), yaml.CSafeLoader)
PREFIXES = {"CLUSTER": "", "LOG": "/v1/logs/{log}", "READER": "/v1/logs/{log}/readers/{reader}",
            "TOPIC": "/v1/topics/{topic}", "GROUP": "/v1/topics/{topic}/groups/{reader}"}
HEADINGS = {"A log": ["LOG"], "A reader": ["READER"], "A topic": ["TOPIC", "GROUP"], "The cluster": ["CLUSTER"]}


class Row(NamedTuple):
    """A row of routes.def."""
    method: str
    scope: str
    path: str
    right: str
    body: str
    handler: str
    query: str
    options: str


def served() -> dict[tuple[str, str], list[Row]]:
    """The rows for each method and path that is served, both spelled as in openapi.yaml."""
    text = source("net", "http", "routes.def")
    pattern = r'^ROUTE\((\w+), (\w+), "(.*?)", (\w+), (\w+), (\w+), "(.*?)"([^)]*)\)'.replace(" ", r"\s+")
    rows = [Row(*found) for found in re.findall(pattern, text, re.M)]
    assert len(rows) == text.count("\nROUTE")
    of_logs, of_readers = (re.findall(r"^\tFLAG\(\w+, (\w+),", part, re.M)
                           for part in source("service", "flags.h").split("#define SERVICE_READER_FLAGS("))
    routes: dict[tuple[str, str], list[Row]] = {}
    for row in rows:
        flags = of_readers if row.scope in ("READER", "GROUP") else of_logs
        for prefix in [PREFIXES[row.scope]] + ["/v1"] * (".short_path" in row.options):
            for path in sorted({row.path.replace("{flag}", flag) for flag in flags}):
                routes.setdefault((row.method.lower(), prefix + path), []).append(row)
    return routes


def query(method: str, path: str) -> list[dict[str, Any]]:
    """The query parameters that openapi.yaml gives a request."""
    item = DESCRIPTION["paths"][path]
    shared = DESCRIPTION["components"]["parameters"]
    parameters = [shared[one["$ref"].split("/")[-1]] if "$ref" in one else one
                  for one in item.get("parameters", []) + item[method].get("parameters", [])]
    return [one for one in parameters if one["in"] == "query"]


def request_table(scopes: list[str]) -> list[str]:
    """A path's methods share a line and the first one's summary, unless one is a POST or requires a parameter.

    Adjacent lines with the same summary become one."""
    prefix = PREFIXES[scopes[0]]
    lines: dict[tuple[str, str, bool], list[str]] = {}
    for (method, path), rows in served().items():
        if rows[0].scope in scopes and path.startswith(prefix):
            required = "".join(f"?{one['name']}=" for one in query(method, path) if one.get("required"))
            lines.setdefault((path, required, method == "post"), []).append(method)
    requests = [(f"`{', '.join(methods).upper()} {path.removeprefix(prefix) or prefix}{required}`",
                 DESCRIPTION["paths"][path][methods[0]]["summary"])
                for (path, required, _), methods in lines.items()]
    return table("request | summary", [[", ".join(request for request, _ in alike), summary]
                                       for summary, alike in itertools.groupby(requests, lambda line: line[1])])


def page(text: str) -> str:
    for heading, scopes in HEADINGS.items():
        old = re.search(rf"^### {heading}\n[^|]*((?:\|.*\n)+)", text, re.M)
        assert old, f"the page has no table under the heading '{heading}'"
        text = text[:old.start(1)] + "\n".join(request_table(scopes)) + "\n" + text[old.end(1):]
    return text


if __name__ == "__main__":
    made = page(source(PAGE))
    with open(PAGE, "w", encoding="utf-8") as out:
        out.write(made)
