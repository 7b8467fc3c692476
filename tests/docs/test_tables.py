"""The tables of the reference agree with those of the code: settings, files, requests and errors."""

import glob
import os
import re
import sys
import unittest

import yaml

from pages import ROOT, reference, rows, sources, text

sys.path.append(os.path.join(ROOT, "docs"))
import errors  # noqa: E402  # it makes docs/reference/errors.md


class Settings(unittest.TestCase):
    """The places that a row of service/flags.h or service/readers/delivery.h does not reach by itself."""

    def assert_has(self, path, words):
        with self.subTest(path):
            self.assertTrue(words in text(path), f"{path} lacks {words}")

    def test_each_flag_of_a_log_is_everywhere(self):
        flags = re.findall(r"\tFLAG\(\w+, (\w+),", text("service/flags.h").split("SERVICE_READER_FLAGS")[0])
        self.assertIn("compact", flags)
        for flag in flags:
            self.assert_has("docs/openapi.yaml", f"/v1/logs/{{log}}/{flag}:")
            self.assert_has("docs/openapi.yaml", f"/v1/topics/{{topic}}/{flag}:")
            self.assert_has("docs/internals/formats.md", f"`{flag}`")
            self.assert_has("tests/sim/features/table.h", f'"{flag}"')

    def test_each_delivery_setting_is_everywhere(self):
        fields = re.findall(r'\tFIELD\(\w+, "(\w+)".*"(\w+)"', text("service/readers/delivery.h"))
        keys = {json for _, json in fields}
        schemas = yaml.load(text("docs/openapi.yaml"), yaml.CSafeLoader)["components"]["schemas"]
        self.assertEqual(set(schemas["Delivery"]["properties"]), keys | {"withheld"})
        for event in "admin_done", "admin_failed":
            row = reference("events").split(f"| `{event}` |")[1].split("\n")[0]
            self.assertEqual(keys - set(re.findall(r"\w+", row)), set(), f"{event} lacks these: run docs/events.py")
        for key, _ in fields:
            self.assert_has("docs/reference/queues.md", f"{key}=")
            if key not in ("attempts", "dead_letter"):  # these are the feature dead_letters
                self.assert_has("tests/sim/features/table.h", f'"{key}"')


class Interfaces(unittest.TestCase):
    def test_the_mount_has_the_files_of_its_page(self):
        nodes = re.findall(r'\[NODE_\w+\] = \{"(\w+)", NODE_(\w+)', text("fs/node.c"))
        flags = re.findall(r"^\s*\w+\([A-Z_]+, (\w+), \"", text("service/flags.h"), re.M)
        self.assertIn("whole_parts", flags)
        names = {name for name, _ in nodes} | set(flags) | {"acl"}
        shown = {word for row in rows("mount", "The mount") for span in re.findall(r"`([^`]+)`", " ".join(row))
                 for word in re.findall(r"[a-z_]+", span)}
        self.assertEqual(shown, names)

    def test_every_call_of_grpc_has_a_comment(self):
        """The manual leaves the calls to the .proto files."""
        services = sources("proto/log.proto", "proto/clog.proto")
        calls = set(re.findall(r"^ *rpc (\w+)\(", services, re.M))
        self.assertIn("Produce", calls)
        self.assertEqual(set(re.findall(r"^ *// .*\n *rpc (\w+)\(", services, re.M)), calls)

    def test_kafka_has_the_requests_and_versions_of_its_page(self):
        found = re.findall(r'struct api \w+ = \{\s*"(\w+)",\s*\d+,\s*(\d+),\s*(\d+)', sources("net/kafka/**/*.c"))
        served = {name: (int(oldest), int(newest)) for name, oldest, newest in found}
        served["Produce"] = (3, served["Produce"][1])  # the older ones are only advertised
        shown = {}
        for row in rows("kafka", "Requests"):
            for names, oldest, newest in re.findall(r"((?:[A-Za-z]+, )*[A-Za-z]+) (\d+)(?:–(\d+))?", row[1]):
                shown |= {name: (int(oldest), int(newest or oldest)) for name in names.split(", ")}
        self.assertEqual(shown, served)


class Errors(unittest.TestCase):
    def test_the_page_is_made_from_the_table(self):
        self.assertEqual(reference("errors"), errors.page(reference("errors")), "run docs/errors.py")

    def test_the_codes_of_kafka(self):
        cases = re.findall(r"((?:\tcase E\w+:.*\n)+)\t\treturn KAFKA_(\w+);", text("net/kafka/codes.c"))
        codes = {errno: code for labels, code in cases for errno in re.findall(r"case (\w+)", labels)}
        # A Fetch past the end and a login have codes of their own, and so have the requests of net/kafka/admin/admin.c.
        own = {"NO_RECORD_YET": "OFFSET_OUT_OF_RANGE", "NOT_AUTHENTICATED": "SASL_AUTHENTICATION_FAILED",
               "INVALID_REQUEST": "INVALID_REQUEST",
               **dict.fromkeys(("LOG_NOT_EMPTY", "NOT_ALLOWED"), "POLICY_VIOLATION")}
        shown = [row for row in errors.refusals() if row.kafka]
        self.assertGreater(len(shown), 20)
        for row in shown:
            with self.subTest(row.name):
                self.assertEqual(row.kafka.removeprefix("KAFKA_"), own.get(row.name) or codes[row.errno])

    def test_every_name_is_used(self):
        code = "".join(text(path) for path in glob.glob("[a-s]*/**/*.[ch]", root_dir=ROOT, recursive=True)
                       if not path.startswith("build"))
        used = set(re.findall(r"REFUSAL_(\w+)", code))
        self.assertEqual([row.name for row in errors.refusals() if not row.is_usual and row.name not in used], [])


if __name__ == "__main__":
    unittest.main(verbosity=2)
