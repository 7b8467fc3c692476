"""A request that takes long to decode does not hold the loop: a small one that comes after it is appended first."""

import gzip

import search_path  # noqa: F401
from crowd import HTTP_PORT, LARGE, CrowdTest, http_request
from kafka_raw import Raw, batch, produce_request, record
from member import main, read
from wait import until

WORDS = b" ".join(b"%x" % (number * 2654435761 % 2**32) for number in range(120_000))[:LARGE]


def post(path, body, kind="application/json"):
    return http_request(path, "POST", f"Content-Type: {kind}\r\nContent-Length: {len(body)}\r\n") + body


class Large(CrowdTest):
    limit_s = 120

    def setUp(self):
        super().setUp()
        self.member.start()

    def kafka(self):
        client = Raw()
        self.addCleanup(client.close)
        client.topic("log")
        return client

    def outcome(self, client, sent):
        """A Produce's error code and offset."""
        return tuple(client.receive(*sent).topics[0][1][0][1:3])

    def test_kafka_keeps_the_order_of_a_connection_and_lets_others_pass(self):
        slow, quick = self.kafka(), self.kafka()
        large = batch(*[record(bytes(LARGE))] * 15, flags=1, pack=gzip.compress)
        with self.together():
            until(lambda: b") T " in read(f"/proc/{self.member.process.pid}/stat"), 30, "the member has stopped")
            sent = [slow.send(produce_request("log", data)) for data in (large, batch(record(b"after")), large)]
            other = quick.send(produce_request("log", batch(record(b"other"))))
        self.assertEqual(self.outcome(quick, other), (0, 0))
        self.assertEqual([self.outcome(slow, one) for one in sent], [(0, 1), (0, 16), (0, 17)])
        self.assertEqual(self.record(31), bytes(LARGE))

    def test_a_large_batch_of_kafka_is_refused_as_a_small_one_is(self):
        client = self.kafka()
        records = [record(WORDS)] * 3
        for data, code in ((batch(*records, count=4), 87), (batch(*records * 6, flags=1, pack=gzip.compress), 10),
                           (batch(*records, flags=1, pack=lambda plain: gzip.compress(plain)[:-9]), 2)):
            self.assertEqual(self.outcome(client, client.send(produce_request("log", data)))[0], code)
        self.assertEqual(self.outcome(client, client.send(produce_request("log", batch(*records)))), (0, 0))

    def test_a_large_batch_is_appended_although_its_producer_has_gone(self):
        client = self.kafka()
        client.send(produce_request("log", batch(*[record(bytes(LARGE))] * 15, flags=1, pack=gzip.compress), acks=0))
        client.close()
        until(lambda: self.next() == 15, 60, "the batch is appended")

    def test_a_long_string_of_json_lets_others_pass(self):
        body = gzip.compress(b'[{"value":"%s"}]' % (b"\\u0041" * (LARGE // 3 * 4)))
        slow, quick = self.connect(HTTP_PORT), self.connect(HTTP_PORT)
        slow.sendall(post("/v1/records", body, "application/json\r\nContent-Encoding: gzip"))
        quick.sendall(post("/v1/lines", b"other\n", "text/plain"))
        self.assertEqual((quick.recv(12), slow.recv(12)), (b"HTTP/1.1 201",) * 2)
        self.assert_log([b"other\n", bytes(LARGE // 3 * 3)])


if __name__ == "__main__":
    main(real_segments=True)
