"""A reader with more acknowledged ranges than level 4 allows: health at that limit, and holders beyond it."""

import json

import grpc

import search_path  # noqa: F401
from grpc_readers import named
from jobs_network import JobsTest
from member import main
from stubs import clog_pb2
from wait import until

MARKS_MAX = 4096
RECORDS = 4 * MARKS_MAX + 100  # three pages of ranges


class OpenJobs(JobsTest):
    level = 4

    def skip(self, offsets):
        for start in range(0, len(offsets), 64):
            for call in [self.admin.SkipRecord.future(named(offset=offset)) for offset in offsets[start:start + 64]]:
                call.result()

    def health(self):
        status = json.loads(self.clog("status", "--json"))
        return status["health"], status["health_text"]

    def test_health_advises_a_raise_and_a_holder_then_passes_over_all_ranges(self):
        self.append(*(b"%d\n" % offset for offset in range(4, RECORDS)))
        job = self.post("/take")
        self.assertEqual(self.post(f"/release?receipt={job.headers['Clog-Receipt']}").status, 204)
        odd = range(1, RECORDS, 2)
        self.skip(odd[:MARKS_MAX - 1])
        until(lambda: self.health()[0] == "queue_stopped", what="health reports the queue")
        self.assertRegex(self.health()[1], r"^reader 'r' of log 'log' .*run 'clog cluster raise' to allow more$")
        self.assertEqual(self.door.get("/v1/status").json["health"], "queue_stopped")
        self.assertEqual((self.door.get("/readyz").status, self.door.get("/readyz").body), (200, b"ready\n"))
        self.clog("cluster", "raise", quiet=False)
        until(lambda: self.health() == ("ok", "ok"), what="health is ok again")
        self.skip(odd[MARKS_MAX - 1:])

        # A client that asks for no further pages would run the later records again.
        request = clog_pb2.HoldRequest(reader_id=self.reader().id, token=7, pauses=True)
        with self.assertRaisesRegex(grpc.RpcError, "upgrade the client"):
            until(lambda: self.admin.HoldReader(request).held, what="it is refused")
        request.release = True
        self.admin.HoldReader(request)
        self.assertEqual(self.clog("read", "--reader", "r", quiet=False).split(),
                         [b"a", b"c"] + [b"%d" % offset for offset in range(4, RECORDS, 2)])
        self.assertEqual(self.reader().offset, RECORDS)


if __name__ == "__main__":
    main()
