"""HTTP's answers fit the last release's openapi.yaml.

    answers.py build/cmd/clogd
"""

import functools
import os
import subprocess
import sys
import unittest

import yaml

import released
import versions  # before the next ones: it puts tests/system on the path
import http_described
from http_client import Door
from withheld_views import Furnished

SOURCE = released.source(released.LAST)


def load(root):
    return yaml.load(versions.read(root + "/docs/openapi.yaml"), yaml.CSafeLoader)


def objects(description):
    """The schemas of the objects in all answers, by their places."""
    def walk(node, place):
        while isinstance(node, dict) and "$ref" in node:
            node = functools.reduce(dict.get, node["$ref"].split("/")[1:], description)
        if isinstance(node, dict) and node.get("type") == "object":
            yield place, node
        for key, part in node.items() if isinstance(node, dict) else enumerate(node) if isinstance(node, list) else ():
            yield from walk(part, (*place, key))

    return {place: node for place, node in walk(description["paths"], ()) if place[2] == "responses"}


class Plain(unittest.TestCase):
    def test_the_description_lets_answers_gain_fields_and_requires_no_new_one(self):
        old, new = objects(load(SOURCE)), objects(load(released.ROOT))
        self.assertEqual([place for place in new if new[place].get("additionalProperties") is False], [])
        self.assertTrue(old)
        for place, before in old.items():
            for name in new[place].get("properties", {}):
                if name not in before.get("properties", {}):
                    self.assertNotIn(name, new[place].get("required", ()), place)

    def test_the_requests_of_the_releases_own_test_get_the_described_answers(self):
        subprocess.run([sys.executable, "-B", SOURCE + "/tests/system/http/http_described.py", os.environ["CLOGD"],
                        "-k", "test_answers"], check=True)


class NarrowRights(Furnished, http_described.Judging):
    def test_every_user_gets_the_described_answers(self):
        self.description = load(SOURCE)
        for path, methods in self.description["paths"].items():
            if "get" not in methods or path.endswith("/tail"):
                continue
            target = path.format(log="orders", topic="orders", offset=3, key="k",
                                 reader="of-orders" if "/groups/" in path else "billing")
            for user, token in self.tokens.items():
                with self.subTest(user=user, path=path):
                    self.judge(path, "GET", Door(self.host + ":7480").get(target, Authorization="Bearer " + token))


if __name__ == "__main__":
    versions.main(released.LAST)
