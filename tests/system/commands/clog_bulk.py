"""clog read and clog backup with many records, for which several reads are under way."""

import base64
import glob
import json
import random

import search_path  # noqa: F401
import member
from client_attributes import AttributesTest, Attributes


def make_records(seed):
    """Stretches of very different sizes, so that no range is like the one before it."""
    dice, records = random.Random(seed), []
    for size, count in ((100, 9000), (0, 3000), (2000, 400), (20, 9000), (400_000, 3), (300, 4000)):
        records += [dice.randbytes(dice.randint(size // 2, size)) for _ in range(count)]
    return records + [b"", b""]


class Bulk(AttributesTest):
    def fill(self, records, attributes=None):
        for at in range(0, len(records), 500):
            self.produce([(value, attributes) for value in records[at:at + 500]])

    def test_every_record_comes_once_and_in_order(self):
        records = make_records(1)
        self.fill(records)
        self.fill([b"line"] * 2000, Attributes(newline=True))
        stream = records + [b"line\n"] * 2000
        for words, first, end in (("0..", 0, None), ("7..20000", 7, 20001), ("9001.. -n 15000", 9001, 24001)):
            self.assertTrue(self.clog("read", *words.split()) == b"".join(stream[first:end]), words)
        lines = [json.loads(line) for line in self.clog("read", "3..", "--json").splitlines()]
        self.assertEqual([line["offset"] for line in lines], list(range(3, len(stream))))
        self.assertTrue([base64.b64decode(line["value"]) for line in lines] == records[3:] + [b"line"] * 2000)
        self.clog("restore", "-", "other", "--name", "one", feed=self.clog("backup", "-"))
        self.assertEqual(self.member.stop(), 0)
        self.assertIn(str(len(stream)), self.clog("verify", "--any-cluster", self.member.data, "other").decode())

    def test_records_that_are_larger_than_a_read(self):
        dice = random.Random(3)
        records = [dice.randbytes(size) for size in (200_000, 1_040_000, 9, 600_000, 600_000, 0, 1_040_000, 9, 9)]
        for value in records:
            self.fill([value])
        for first in range(4):
            self.assertTrue(self.clog("read", f"{first}..") == b"".join(records[first:]), first)

    def test_damage_ends_the_output_after_the_last_whole_record(self):
        records, damaged = make_records(2)[:12400], 12300
        self.fill(records)
        for path in glob.glob(self.member.data + "/log/*"):
            with open(path, "r+b") as file:
                if (at := file.read().find(records[damaged])) >= 0:
                    file.seek(at)
                    file.write(bytes([records[damaged][0] ^ 1]))
        self.assertTrue(self.clog("read", "0..", status=1) == b"".join(records[:damaged]))
        self.assertIn(f"cannot read record {damaged}:", self.complaint)
        self.assertEqual(len(self.clog("read", "0..", "--json", status=1).splitlines()), damaged)
        self.clog("backup", "saved", status=1)
        self.assertIn(f"{len(records) - 1} records", self.clog("verify", "saved").decode())


if __name__ == "__main__":
    member.main()
