"""docs/openapi.yaml and the manual agree with the table of HTTP's routes, and an incomplete row does not compile.

    test_routes.py CC...
"""

import os
import pathlib
import re
import subprocess
import sys
import tempfile
import unittest

from pages import ROOT, reference

sys.path.append(os.path.join(ROOT, "docs"))
from routes import DESCRIPTION, page, query, served  # noqa: E402  # it makes the tables of docs/reference/http.md

CC = sys.argv[1:] or ["cc"]


class Described(unittest.TestCase):
    maxDiff = None
    routes = served()
    operations = {(method, path): item[method] for path, item in DESCRIPTION["paths"].items()
                  for method in item if method != "parameters"}

    def test_paths_and_methods(self):
        self.assertEqual(set(self.operations), set(self.routes))

    def test_the_page_is_made_from_the_table(self):
        self.assertEqual(reference("http"), page(reference("http")), "run docs/routes.py")

    def test_only_public_routes_need_no_credentials(self):
        self.assertEqual({route for route, operation in self.operations.items() if operation.get("security") == []},
                         {route for route, rows in self.routes.items() if any(row.right == "PUBLIC" for row in rows)})

    def test_bodies(self):
        for route, rows in self.routes.items():
            if rows[0].body != "OPTIONAL":
                with self.subTest(route):
                    self.assertEqual("requestBody" in self.operations[route], rows[0].body != "NONE")

    def test_query_parameters(self):
        for (method, path), rows in self.routes.items():
            names = {word.split("=")[0] for row in rows for word in re.split(", | or ", row.query) if word}
            if rows[0].body == "RECORDS":
                names -= {"from", "limit"}  # accepted for old clients, but without effect
            if "{log}" in path and not (rows[0].scope == "LOG" and ".creates" in rows[0].options):
                names.add("id")
            with self.subTest((method, path)):
                self.assertEqual({one["name"] for one in query(method, path)}, names)


class Compiled(unittest.TestCase):
    def compiles(self, row):
        with tempfile.TemporaryDirectory() as folder:
            rows = pathlib.Path(folder, "net/http/routes.def")
            rows.parent.mkdir(parents=True)
            rows.write_text(f"ROUTE({row})\n")
            command = [*CC, "-fsyntax-only", "-std=gnu23", "-D_GNU_SOURCE", "-I", folder, "-I.",
                       "net/http/http_route.c"]
            return subprocess.run(command, cwd=ROOT, capture_output=True).returncode == 0

    def test_a_row_needs_every_column(self):
        columns = ["GET", "LOG", '"/new"', "READ", "NONE", "http_new", '""', ".lists = true"]
        self.assertTrue(self.compiles(", ".join(columns)))
        for i, column in enumerate(columns[:-1]):
            with self.subTest(without=column):
                self.assertFalse(self.compiles(", ".join(columns[:i] + columns[i + 1:])))

    def test_a_right_has_no_default(self):
        for right in ("", "0", "NONE"):
            self.assertFalse(self.compiles(f'GET, LOG, "/new", {right}, NONE, http_new, ""'), right)


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1])
