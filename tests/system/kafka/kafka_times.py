"""A search by time finds records by the time that consumers see, and does not read the log through."""

import os
import random
import re

import search_path  # noqa: F401
from cluster import clog
from kafka_raw import ADDRESS, Raw, batch, record
from kafka_tables import ask
from member import MemberTest, main, read
from wait import until

BEGIN_MS = 1_600_000_000_000
GRPC = "127.0.0.1:8400"


class Times(MemberTest):
    def new_member(self, name="one", *options):
        return super().new_member(name, "--kafka", ADDRESS, "--grpc", GRPC)

    def setUp(self):
        super().setUp()
        self.connect()

    def connect(self):
        self.raw = Raw()
        self.addCleanup(self.raw.close)
        self.raw.topic("t")

    def restart(self):
        self.member.stop()
        self.member.start()
        self.connect()

    def produce(self, *deltas_ms, value=b"v", key=None):
        data = batch(*(record(value, key, delta_ms=delta) for delta in deltas_ms), time_ms=BEGIN_MS)
        answer = ask(self.raw, "Produce", acks=-1, topics=[{"name": "t", "partitions": [{"batch": data}]}])
        self.assertEqual(answer.topics[0].partitions[0].error, 0)
        return answer.topics[0].partitions[0]

    def assert_searches_agree_with_a_consumer(self, first=0):
        seen = [(one.timestamp, one.offset) for one in self.raw.fetch("t", first)[0][2]]
        for time_ms in {0} | {one + more for one, _ in seen for more in (0, 1)}:
            expected = next((one for one in seen if one[0] >= time_ms), (-1, -1))
            self.assertEqual(self.raw.offset("t", time_ms), (0, *expected), time_ms)

    def test_times_in_any_order_with_records_from_the_mount_and_a_trim(self):
        dice = random.Random(41)
        for _ in range(10):
            self.produce(*(dice.randrange(100000) for _ in range(10)))
        self.shell("echo now >> mnt/t/append")
        self.produce(5, 200000)
        self.assert_searches_agree_with_a_consumer()
        self.restart()
        self.assertEqual(self.raw.delete_records("t", 55), (0, 55))
        self.assert_searches_agree_with_a_consumer(55)

    def test_records_that_compaction_has_kept(self):
        self.assertEqual(self.raw.edit("t", ("cleanup.policy", 0, "compact"))[0], 0)
        for delta, key in (10, b"a"), (50, b"b"), (30, b"c"), (20, b"b"), (40, b"a"):
            self.produce(delta, key=key)
        self.run_program([clog(), "--server", GRPC, "log", "compact", "t"], quiet=False)
        self.assertEqual(self.raw.offset("t", BEGIN_MS + 35), (0, BEGIN_MS + 40, 4))
        self.assert_searches_agree_with_a_consumer()

    def test_a_topic_can_ask_for_the_time_of_the_append(self):
        self.assertEqual(self.produce(1).append_time_ms, -1)
        self.assertEqual(self.raw.edit("t", ("message.timestamp.type", 0, "LogAppendTime"))[0], 0)
        told_ms = self.produce(2, 3).append_time_ms
        seen = self.raw.fetch("t", 1)[0][2]
        self.assertEqual([(one.timestamp_type, one.timestamp) for one in seen], [(1, told_ms)] * 2)
        self.assertGreater(told_ms, BEGIN_MS + 3)
        self.assert_searches_agree_with_a_consumer()
        self.run_program([clog(), "--server", GRPC, "topic", "create", "t", "--partitions", "2"])
        self.assertEqual(read(self.member.path("t@1/append_time")), b"1\n")
        self.run_program([clog(), "--server", GRPC, "topic", "retain", "t", "--append-time", "no"], quiet=False)
        self.assertEqual(self.raw.offset("t", BEGIN_MS + 3), (0, BEGIN_MS + 3, 2))

    def mebibytes_read_for_the_last(self):
        def total():
            return int(re.search(rb"rchar: (\d+)", read(f"/proc/{self.member.process.pid}/io"))[1])

        before = total()
        self.assertEqual(self.raw.offset("t", BEGIN_MS + 159), (0, BEGIN_MS + 159, 159))
        return (total() - before) >> 20

    def test_the_index_spares_reading_also_after_a_restart_and_damage_to_it_is_harmless(self):
        for delta in range(160):
            self.produce(delta, value=bytes(1 << 19))
        self.assertLess(self.mebibytes_read_for_the_last(), 16)
        path = self.member.data + "/times"
        until(lambda: os.path.exists(path) and os.path.getsize(path) >= 16 + 19 * 32, 60, "the index is saved")
        self.restart()
        self.assertLess(self.mebibytes_read_for_the_last(), 16)
        self.member.stop()
        with open(path, "r+b") as file:
            file.seek(16 + 19 * 32 + 16 - 32)
            file.write(bytes(8))
        self.member.start()
        self.connect()
        self.assertGreater(self.mebibytes_read_for_the_last(), 40)
        self.assertLess(self.mebibytes_read_for_the_last(), 16)


if __name__ == "__main__":
    main()
