"""gRPC's client for C++: the program of docs/reference/grpc.md, built by the commands there."""

import os
import re

import search_path  # noqa: F401
from member import MemberTest, main

ROOT = os.path.realpath(os.path.join(os.path.dirname(os.path.realpath(__file__)), "../../.."))
ADDRESS = "127.0.0.1:8404"
BUILD_S = 120


class Cpp(MemberTest):
    starts = False
    limit_s = 150

    def test_the_example_is_built_as_the_page_says_and_works(self):
        with open(ROOT + "/docs/reference/grpc.md", encoding="utf-8") as page:
            commands = re.search(r"^## C\+\+$.*?\n\n((?:    [^\n]+\n)+)", page.read(), re.M | re.S)[1]
        for folder in ("examples", "proto"):
            os.symlink(f"{ROOT}/{folder}", f"{self.member.folder}/{folder}")
        self.run_program(["bash", "-ec", commands], seconds=BUILD_S)
        self.member.options = ("--grpc", ADDRESS)
        self.member.start()
        self.assertEqual(self.run_program(["./grpc_example", ADDRESS]), b"0: one\n1: two\n2: three\n")


if __name__ == "__main__":
    main()
