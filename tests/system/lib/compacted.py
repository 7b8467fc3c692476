"""What the tests of compacted logs share: a model of the log, and damage."""

import base64
import glob
import json
import os

import search_path  # noqa: F401
from backup import BackupTest

TO_HEADER = -48  # from the value of a frame's first record into the frame's header, which has the record's time


def encoded(data):
    return None if data is None else base64.b64encode(data).decode()


def decoded(text):
    return None if text is None else base64.b64decode(text)


def rot(folder, needle, distance=0):
    """Changes a byte of every copy of a text in a folder's stores and packs, or the byte at this distance from it.
    Gives the number of copies."""
    count = 0
    for path in glob.glob(folder + "/log/*.store") + glob.glob(folder + "/log/*.pack"):
        with open(path, "r+b") as file:
            data, position = file.read(), -1
            while (position := data.find(needle, position + 1)) >= 0:
                os.pwrite(file.fileno(), bytes([data[position + distance] ^ 1]), position + distance)
                count += 1
    return count


class CompactedTest(BackupTest):
    """The log cfg, and in `records` each key and value that it has got, by offset. A tombstone's value is None."""

    def setUp(self):
        super().setUp()
        self.records = []

    def cfg(self, *words, **options):
        return self.clog("--log", "cfg", *words, **options)

    def put(self, *records, number=1):
        lines = (json.dumps({"key": encoded(key), "value": encoded(value)}) + "\n" for key, value in records)
        self.cfg("append", "--json", feed="".join(lines).encode(), number=number)
        self.records += records

    def compact(self, **options):
        return self.clog("log", "compact", "cfg", **options)

    def listed(self, name="cfg", number=1):
        return next(log for log in map(json.loads, self.clog("log", "list", "--json", number=number).splitlines())
                    if log["name"] == name)

    def assert_keys(self, start=0, end=None, name="cfg", number=1):
        """The log has only true records, and its keys are those of the records between two offsets."""
        current = {key: offset for offset, (key, _) in enumerate(self.records[:end]) if offset >= start and key}
        expected = {key: offset for key, offset in current.items() if self.records[offset][1] is not None}
        lines = self.clog("--log", name, "key", "list", "--json", number=number).splitlines()
        self.assertEqual({decoded(key["key"]): key["version"] for key in map(json.loads, lines)}, expected)
        lines = self.clog("--log", name, "read", "--kept", "--json", number=number).splitlines()
        found = {record["offset"]: (decoded(record.get("key")), decoded(record["value"]))
                 for record in map(json.loads, lines)}
        self.assertEqual([offset for offset, record in found.items() if record != self.records[offset]], [])
        self.assertLessEqual(set(expected.values()), set(found))
