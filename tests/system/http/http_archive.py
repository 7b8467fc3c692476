"""HTTP reads archived records a block at a time, not a block for each record."""

import contextlib
import glob
import json
import re

import search_path  # noqa: F401
import member
from http_calls import LARGEST, HttpTest
from http_client import Events, WebSocket, encode
from wait import until

RECORDS = [b"%d\n" % i for i in range(10_000)]
SEGMENT = 64 << 20


class Archive(HttpTest):
    """One member whose default log has all of its records in a pack."""

    def setUp(self):
        super().setUp()
        self.door.create_log("busy")
        self.door.post("/v1/records", json.dumps([encode(record) for record in RECORDS]), "application/json")
        first = min(glob.glob(f"{self.member.data}/log/0*.store"))
        for _ in range(3 * SEGMENT // LARGEST):
            self.assertEqual(self.door.post("/v1/logs/busy/records", bytes(LARGEST)).status, 201)
        self.door.remove_log("busy")
        until(lambda: first not in glob.glob(f"{self.member.data}/log/0*.store"), what="the first segment is deleted")
        self.assertTrue(glob.glob(f"{self.member.data}/log/*.pack"))

    def reads(self):
        """How many read calls the member has made."""
        with open(f"/proc/{self.member.process.pid}/io") as counters:
            return int(re.search(r"syscr: (\d+)", counters.read())[1])

    @contextlib.contextmanager
    def few_reads(self):
        before = self.reads()
        yield
        self.assertLess(self.reads() - before, len(RECORDS) // 10)

    def test_ranges_and_tails_read_many_records_at_once(self):
        values = [encode(record) for record in RECORDS]
        with self.few_reads():
            self.assertEqual(self.door.get("/v1/records", Accept="application/octet-stream").body, b"".join(RECORDS))
        with self.few_reads(), contextlib.closing(Events(self.door, "/v1/tail?from=0")) as events:
            self.assertEqual([json.loads(events.next()["data"])["value"] for _ in RECORDS], values)
        with self.few_reads(), contextlib.closing(WebSocket(self.door, "/v1/tail?from=0")) as socket:
            self.assertEqual([json.loads(socket.next()[1])["value"] for _ in RECORDS], values)


if __name__ == "__main__":
    member.main(real_segments=True)
