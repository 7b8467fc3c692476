"""Kafka's protocol request by request: versions, refusals, limits, waiting, and what a leader change does."""

import contextlib
import gzip
import os
import random
import signal
import struct
import subprocess

import lz4.frame
import snappy
import zstandard
from kafka.codec import snappy_encode
from kafka.protocol.admin import ApiVersionRequest
from kafka.protocol.fetch import FetchRequest
from kafka.protocol.metadata import MetadataRequest
from kafka.protocol.offset import OffsetRequest
from kafka.protocol.produce import ProduceRequest

import search_path  # noqa: F401
from cluster import ClusterTest
from kafka_raw import ADDRESS, PORT, InitProducerRequest, Raw, batch, fetch_request, produce_request, record, unpacked
from member import MemberTest, main, read
from wait import until

RECORD_SIZE_MAX = 1044480
CODECS = [(1, gzip.compress), (2, snappy.compress), (2, snappy_encode), (3, lz4.frame.compress),
          (4, zstandard.compress)]


class Listener(MemberTest):
    starts = False
    options = ()

    def setUp(self):
        super().setUp()
        self.member.options = ("--kafka", ADDRESS, *self.options)
        self.member.start()
        self.raw = self.connect()
        self.raw.topic("t")

    def connect(self):
        raw = Raw()
        self.addCleanup(raw.close)
        return raw


class Versions(Listener):
    def test_a_newer_client_learns_the_versions_and_stays_connected(self):
        self.raw.socket.sendall(self.raw.frame(18, 5, b"\0\2c\2v\0"))
        answer = self.raw.receive(self.raw.number, ApiVersionRequest[0].RESPONSE_TYPE)
        self.assertEqual(answer.error_code, 35)
        for wanted in (0, 0, 10), (1, 4, 12), (2, 0, 6), (3, 0, 11), (18, 0, 4), (22, 0, 4):
            self.assertIn(wanted, answer.api_versions)
        self.raw.socket.sendall(self.raw.frame(18, 3, b"\0\2c\2v\0"))
        ranges = b"".join(struct.pack(">hhhx", *one) for one in answer.api_versions)
        self.assertEqual(self.raw.receive(self.raw.number),
                         bytes([0, 0, len(answer.api_versions) + 1]) + ranges + bytes(5))

    def test_every_version_has_its_layout(self):
        for version in range(3, 8):
            self.assertEqual(self.raw.produce("t", batch(record(b"x")), version=version), (0, version - 3))
        for version in range(6):
            answer = self.raw.ask(MetadataRequest[version](["t"], *[False] * (version >= 4)))
            self.assertEqual((answer.brokers[0][1:3], answer.topics[0][:2]), (("127.0.0.1", PORT), (0, "t")))
        for version in range(4, 11):
            part = (0, *[-1] * (version >= 9), 3, *[0] * (version >= 5), 1000)
            fields = (-1, 0, 1, 1000, 0, *(0, -1) * (version >= 7), [("t", [part])], *[[]] * (version >= 7))
            found = self.raw.ask(FetchRequest[version](*fields)).topics[0][1][0]
            self.assertEqual((found[:4], [one.offset for one in unpacked(found[-1])]), ((0, 0, 5, 5), [3, 4]))
        self.assertEqual(self.raw.ask(OffsetRequest[0](-1, [("t", [(0, -1, 1)])])).topics, [("t", [(0, 0, [5])])])
        self.assertEqual(self.raw.ask(OffsetRequest[1](-1, [("t", [(0, -2)])])).topics, [("t", [(0, 0, -1, 0)])])

    def test_an_empty_list_means_all_topics_only_in_version_0(self):
        def listed(request):
            return sorted(topic[1] for topic in self.raw.ask(request).topics)
        self.assertEqual(listed(MetadataRequest[0]([])), ["log", "t"])
        self.assertEqual(listed(MetadataRequest[1](None)), ["log", "t"])
        self.assertEqual(listed(MetadataRequest[1]([])), [])

    def test_topics_are_created_only_on_request_and_with_good_names(self):
        self.assertEqual(self.raw.topic("new", create=False), (3, []))
        self.assertEqual(self.raw.ask(MetadataRequest[1](["new"])).topics[0][0], 0)
        self.assertEqual(self.raw.topic("x" * 249)[0], 0)
        for name in "status", "", ".hidden", "a b", "t@1", "a%41", "x" * 250, "../t":
            self.assertEqual(self.raw.topic(name), (17, []), name)
            self.assertEqual(self.raw.produce(name, batch(record(b"x"))), (17, -1), name)
        self.assertEqual(self.raw.produce("absent", batch(record(b"x"))), (3, -1))
        self.assertEqual(self.raw.produce("t", batch(record(b"x")), partition=1), (3, -1))


class Unasked(Listener):
    options = ("--kafka-auto-create", "no")

    def test_no_topic_is_created(self):
        self.assertEqual(self.raw.topic("t"), (3, []))
        os.mkdir(self.member.path("t"))
        self.assertEqual(self.raw.topic("t")[0], 0)


class Producing(Listener):
    def test_all_codecs_and_the_bound_on_their_output(self):
        records = [record(b"%d" % i * 50) for i in range(1000)]
        huge = [record(bytes(1_000_000))] * 17
        for i, (codec, pack) in enumerate(CODECS):
            self.assertEqual(self.raw.produce("t", batch(*records, flags=codec, pack=pack)), (0, 1000 * i))
            self.assertEqual(self.raw.values("t", 1000 * i), [b"%d" % i * 50 for i in range(1000)])
            self.assertEqual(self.raw.produce("t", batch(*huge, flags=codec, pack=pack)), (10, -1))
            cut = batch(*records, flags=codec, pack=lambda data, pack=pack: pack(data)[:-5])
            self.assertEqual(self.raw.produce("t", cut), (2, -1))

    def test_refused_batches_append_nothing(self):
        good, fine = batch(record(b"x")), record(b"fine")
        for code, data in [(2, good[:-1] + b"\1"), (43, good[:16] + b"\1" + good[17:]), (87, good + good), (87, None),
                           (87, good[:30]), (87, batch()), (87, batch(fine, count=2)), (87, batch(fine, b"\2\0")),
                           (87, batch(fine, record(b"", headers=[(b"h", b"")] * 65))),
                           (87, batch(fine, record(b"", headers=[(None, b"")]))),
                           (87, batch(fine, record(b"", key=bytes(65536)))), (87, batch(fine, producer=(5, -1, 0))),
                           (10, batch(fine, record(bytes(RECORD_SIZE_MAX)), flags=4, pack=zstandard.compress)),
                           (32, batch(fine, time_ms=-2)), (32, batch(fine, time_ms=1 << 62)),
                           (53, batch(fine, flags=16)), (76, batch(fine, flags=5))]:
            self.assertEqual(self.raw.produce("t", data), (code, -1), data and data[:80])
        self.assertEqual(self.raw.produce("t", good, acks=2), (21, -1))
        self.assertEqual(self.raw.ask(InitProducerRequest("transaction", 0)).error, 53)
        self.assertEqual(self.raw.offset("t", -1), (0, -1, 0))
        self.assert_told(self.member, 'topic=t reason="the record batch is corrupt (checksum mismatch)"')

    def test_what_just_fits(self):
        values = [bytes(RECORD_SIZE_MAX - 1), bytes(RECORD_SIZE_MAX - 1) + b"\n"]
        records = [*map(record, values), record(b"", key=bytes(60000), headers=[(b"h", None)] * 64)]
        self.assertEqual(self.raw.produce("t", batch(*records, time_ms=0, flags=4, pack=zstandard.compress)), (0, 0))
        self.assertTrue(self.raw.values("t") == values)
        last = self.raw.fetch("t", 2)[0][2][0]
        self.assertEqual((last.timestamp, last.key, last.headers), (0, bytes(60000), [("h", None)] * 64))

    def test_a_producer_appends_once_and_in_order(self):
        producer = self.raw.producer()

        def send(epoch, sequence):
            return self.raw.produce("t", batch(record(b"%d" % sequence), producer=(producer, epoch, sequence)))
        self.assertNotEqual(self.raw.producer(), producer)
        self.assertEqual(send(0, 1), (45, -1))
        self.assertEqual([send(0, i) for i in range(7)], [(0, i) for i in range(7)])
        self.member.kill()
        self.member.start()
        self.raw = self.connect()
        self.assertEqual([send(0, i) for i in (6, 2, 1, 8)], [(0, 6), (0, 2), (46, -1), (45, -1)])
        self.assertEqual([send(1, 0), send(0, 7)], [(0, 7), (47, -1)])

    def test_batches_behind_one_that_must_be_repeated_get_its_error(self):
        producer = self.raw.producer()
        batches = [batch(record(b"%d" % i), producer=(producer, 0, i)) for i in range(3)]
        sent = [self.raw.send(produce_request("t", data)) for data in (batches[0][:-1] + b"\1", *batches[1:])]
        self.assertEqual([self.raw.receive(*one).topics[0][1][0][1] for one in sent], [2, 2, 2])
        self.assertEqual([self.raw.produce("t", data) for data in batches], [(0, 0), (0, 1), (0, 2)])

    def test_a_forgotten_producer_goes_on_only_at_its_oldest_batch(self):
        producer = self.raw.producer()
        batches = [batch(record(b"%d" % i), producer=(producer, 0, i)) for i in range(4)]
        self.assertEqual(self.raw.produce("t", batches[0]), (0, 0))
        self.assertEqual((self.raw.delete_topic("t"), self.raw.create_topic("t")), (0, 0))
        for _ in range(4):  # for as long as batch 1 fails, the ones behind it must fail, too
            self.assertEqual([self.raw.produce("t", data)[0] for data in (batches[1][:-1] + b"\1", *batches[2:])],
                             [2, 6, 6])
        rounds = [[self.raw.produce("t", data) for data in batches[1:]] for _ in range(2)]
        self.assertEqual(rounds[-1], [(0, 0), (0, 1), (0, 2)])
        self.assertEqual(self.raw.values("t"), [b"1", b"2", b"3"])

    def test_pipelined_requests_are_answered_in_order(self):
        requests = [produce_request("t", batch(record(b"%d" % i))) for i in range(1500)]
        requests.append(fetch_request("t", [1499]))
        first = self.raw.number + 1
        self.raw.socket.sendall(b"".join(map(self.raw.encode, requests)))
        for i in range(1500):
            self.assertEqual(self.raw.receive(first + i, requests[0].RESPONSE_TYPE).topics[0][1][0][1:3], (0, i))
        self.assertEqual(self.raw.fetched((first + 1500, requests[-1].RESPONSE_TYPE))[0][2][0].value, b"1499")

    def test_more_than_the_queue_holds_waits_its_turn(self):
        request = ProduceRequest[7](None, -1, 30000, [("t", [(0, batch(record(b"x")))] * 34000)])
        first = self.raw.number + 1
        self.raw.socket.sendall(b"".join(self.raw.frame(0, 7, body) for body in [request.encode()] * 3))
        for i in range(3):
            parts = self.raw.receive(first + i)[11:-4]
            self.assertEqual([part[1:3] for part in struct.iter_unpack(">ihqqq", parts)],
                             [(0, 34000 * i + k) for k in range(34000)])

    def test_acks_0_has_no_answer_and_outlasts_its_connection(self):
        leaving = self.connect()
        leaving.socket.sendall(b"".join(leaving.encode(produce_request("t", batch(record(b"x")), acks=0))
                                        for _ in range(1200)))
        leaving.close()
        until(lambda: self.raw.offset("t", -1)[2] == 1200)
        self.raw.send(produce_request("t", batch(record(b"last")), acks=0))
        self.assertEqual(self.raw.values("t", 1200), [b"last"])
        self.raw.send(produce_request("absent", batch(record(b"x")), acks=0))
        self.assertTrue(self.raw.is_closed())


class Fetching(Listener):
    options = ("--kafka-partitions", "3")

    def test_sizes_and_turns(self):
        for partition in range(3):
            self.raw.produce("t", batch(*[record(bytes(1000))] * 10), partition=partition)

        def counts(**limits):
            return [len(part[2]) for part in self.raw.fetch("t", 0, 0, 0, **limits)]
        self.assertEqual([counts(), counts(each=1), counts(each=2500)], [[10] * 3, [1] * 3, [2] * 3])
        self.assertEqual([counts(most=1) for _ in range(4)], [[1, 0, 0], [0, 1, 0], [0, 0, 1], [1, 0, 0]])
        self.assertEqual(read(self.member.path("t@2/next")), b"10\n")

    def test_what_is_gathered_ahead_serves_only_the_fetch_that_fits(self):
        for partition in range(3):
            self.raw.produce("t", batch(*[record(b"%d %03d" % (partition, i) + bytes(1000)) for i in range(100)]),
                             partition=partition)
        self.assertEqual([len(part[2]) for part in self.raw.fetch("t", 0, each=5000)], [4])
        until(lambda: int(read(self.member.path("status/metrics")).split(b"\nclog_read_records_total ")[1].split()[0])
              >= 8, what="it reads the next records unasked")
        dice, offsets, each = random.Random(1), [0, 0, 0], 5000
        for _ in range(300):
            for partition, (error, end, records) in enumerate(self.raw.fetch("t", *offsets, each=each)):
                self.assertEqual((error, end), (0, 100))
                self.assertEqual([(one.offset, one.value[:5]) for one in records],
                                 [(i, b"%d %03d" % (partition, i))
                                  for i in range(offsets[partition], min(offsets[partition] + each // 1100, 100))])
                offsets[partition] = offsets[partition] + len(records) if dice.random() < 0.8 else dice.randrange(100)
            each = dice.choice([5000] * 5 + [2500])
        for change, error in ("echo 50 > mnt/t/first", 1), ("echo 100 > mnt/t@2/first; rmdir mnt/t@2", 3):
            self.raw.fetch("t", 60 if error == 3 else 0, 0, 0, each=2500)
            self.shell(change)
            answer = self.raw.fetch("t", 62 if error == 3 else 2, 2, 2, each=2500)
            self.assertEqual(answer[2 if error == 3 else 0], (error, -1, []))

    def test_a_request_behind_a_waiting_fetch_starts_after_it(self):
        requests = [fetch_request("t", [0], wait_ms=200_000, least=1), fetch_request("t", [0], wait_ms=0)]
        first = self.raw.number + 1
        self.raw.socket.sendall(b"".join(map(self.raw.encode, requests)))
        self.connect().produce("t", batch(record(b"late")))
        for number, request in enumerate(requests, first):
            self.assertEqual(self.raw.fetched((number, request.RESPONSE_TYPE))[0][2][0].value, b"late")

    def test_it_waits_for_enough_records(self):
        other = self.connect()
        self.assertEqual(self.raw.fetch("t", 0, wait_ms=30), [(0, 0, [])])
        sent = self.raw.send(fetch_request("t", [0, 0], wait_ms=200_000, least=1000))
        other.produce("t", batch(record(b"small")))
        self.shell("head -c 1000 /dev/zero >> mnt/t@1/append")
        self.assertEqual([[one.value for one in part[2]] for part in self.raw.fetched(sent)],
                         [[b"small"], [bytes(1000)]])

    def test_waiting_ends_with_the_topic_and_with_the_member(self):
        sent = self.raw.send(fetch_request("t", [0, 0, 0], wait_ms=200_000))
        self.connect().topic("t")
        os.rmdir(self.member.path("t@2"))
        self.assertEqual([part[0] for part in self.raw.fetched(sent)], [0, 0, 3])
        sent = self.raw.send(fetch_request("t", [0], wait_ms=200_000))
        self.connect().topic("t")
        self.assertEqual(self.member.stop(), 0)
        self.assertEqual(self.raw.fetched(sent), [(0, 0, [])])
        self.assertTrue(self.raw.is_closed())

    def test_offsets_by_time_and_out_of_range(self):
        self.assertEqual(self.raw.edit("t", ("message.timestamp.type", 0, "LogAppendTime"))[0], 0)
        self.raw.produce("t", batch(record(b"old"), record(b"old")))
        _, appended_ms, _ = self.raw.offset("t", 0)
        self.assertEqual(self.raw.offset("t", appended_ms + 1), (0, -1, -1))
        until(lambda: self.raw.produce("t", batch(record(b"new"))) and self.raw.offset("t", appended_ms + 1)[2] >= 2)
        self.assertEqual(self.raw.offset("t", appended_ms), (0, appended_ms, 0))
        self.assertEqual(self.raw.offset("t", (1 << 63) - 1), (0, -1, -1))
        self.shell("echo 1 > mnt/t/first")
        self.assertEqual(self.raw.offset("t", -2), (0, -1, 1))
        for offset in 0, -5, 1 << 40:
            self.assertEqual(self.raw.fetch("t", offset), [(1, -1, [])])


class Hostile(Listener):
    def test_a_malformed_request_closes_only_its_connection(self):
        frame = self.raw.frame
        many = struct.pack(">i", 65537) + b"\0\0" * 65537
        for data in [b"get / HTTP/1.1\r\n\r\n", struct.pack(">i", -1), struct.pack(">i", 3), b"\1\0\0\1",
                     frame(999, 0, b""), frame(3, 12, b""), frame(1, 3, b""), frame(3, 1, b"\x7f\xff\xff\xff"),
                     frame(3, 1, b"\0\0\0\1\0\5ab"), frame(3, 1, b"\0\0\0\1\0\3a\0b"), frame(3, 1, many)]:
            other = self.connect()
            other.socket.sendall(data)
            self.assertTrue(other.is_closed(), data[:30])
        self.assertEqual(self.raw.topic("t")[0], 0)
        self.assert_told(self.member,
                         'reason="unsupported version 12 of Kafka API key 3 (Metadata)"')

    def test_a_request_may_come_byte_by_byte(self):
        request = produce_request("t", batch(record(b"slow")))
        for byte in self.raw.encode(request):
            self.raw.socket.sendall(bytes([byte]))
        self.assertEqual(self.raw.receive(self.raw.number, request.RESPONSE_TYPE).topics[0][1][0][1:3], (0, 0))

    def test_a_client_that_reads_nothing_gets_no_more_made(self):
        def fetched():
            return int(next(line for line in read(self.member.path("status/metrics")).split(b"\n")
                            if line.startswith(b"clog_read_records_total")).split()[1])
        self.raw.produce("t", batch(record(bytes(1_000_000)), flags=4, pack=zstandard.compress))
        deaf = self.connect()
        deaf.socket.sendall(b"".join(deaf.encode(fetch_request("t", [0])) for _ in range(500)))
        until(fetched)
        for _ in range(50):
            self.raw.topic("t")
        self.assertLess(fetched(), 50)

    def test_large_requests_wait_for_memory_and_small_ones_pass(self):
        holders = [self.connect() for _ in range(3)]
        for holder in holders:
            holder.topic("t")
            holder.socket.sendall(struct.pack(">i", 16 << 20))
        self.raw.topic("t")
        large = self.connect()
        sent = large.send(produce_request("t", batch(record(bytes(40000)))))
        self.assertEqual(self.raw.produce("t", batch(record(b"small"))), (0, 0))
        holders[0].close()
        self.assertEqual(large.receive(*sent).topics[0][1][0][1:3], (0, 1))


class FullDisk(Listener):
    def new_member(self, *arguments):
        member = super().new_member(*arguments)
        os.mkdir(member.data)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "size=320m,mode=700", "none", member.data], check=True)
        return member

    def test_producers_are_told_to_repeat_and_go_on_after_a_trim(self):
        producer, sequence = self.raw.producer(), 0

        def send(at):
            return self.raw.produce("t", batch(*[record(bytes(1_000_000))] * 4, producer=(producer, 0, at), flags=4,
                                               pack=zstandard.compress))
        while (answer := send(sequence))[0] == 0:
            sequence += 4
        self.assertEqual([answer, send(sequence + 4)], [(56, -1)] * 2)
        self.assertEqual(self.raw.values("t", sequence - 1), [bytes(1_000_000)])
        self.shell(f"echo {sequence} > mnt/t/first")
        until(lambda: send(sequence) == (0, sequence))


class Three(ClusterTest):
    certificates = False

    def add_member(self, number, *more):
        return super().add_member(number, "--kafka", f"{self.net}.{number}:{PORT}", *more)

    def connect(self, member):
        raw = Raw(f"{self.net}.{member.name[1:]}")
        self.addCleanup(raw.close)
        return raw

    def test_only_the_leader_serves_records_and_the_next_one_knows_its_producers(self):
        leader = self.leading()
        other = self.connect(next(member for member in self.members if member is not leader))
        until(lambda: other.topic("t")[0] == 0)
        until(lambda: len(other.ask(MetadataRequest[1](["t"])).brokers) == 3, what="the followers have met")
        answer = other.ask(MetadataRequest[1](["t"]))
        hosts = {broker[0]: broker[1] for broker in answer.brokers}
        self.assertEqual(len(hosts), 3)
        self.assertEqual(hosts[answer.topics[0][3][0][2]], f"{self.net}.{leader.name[1:]}")
        data = batch(record(b"once"), producer=(other.producer(), 0, 0))
        self.assertEqual([other.produce("t", data), other.fetch("t", 0), other.offset("t", -1)],
                         [(6, -1), [(6, -1, [])], (6, -1, -1)])
        self.assertEqual(self.connect(leader).produce("t", data), (0, 0))
        leader.kill()
        raw = self.connect(self.leading())
        self.assertEqual([raw.produce("t", data), raw.values("t")], [(0, 0), [b"once"]])

    def test_a_new_member_sends_clients_away_until_it_knows_the_topics(self):
        raw = self.connect(self.leading())
        until(lambda: raw.topic("t")[0] == 0)
        for member in self.members:
            member.process.send_signal(signal.SIGSTOP)
        new = self.add_member(4)
        new.launch()
        self.assert_told(new, "event=started")
        raw = self.connect(new)
        raw.send(MetadataRequest[1](["t"]))
        self.assertTrue(raw.is_closed())
        self.assert_told(new, "has not received the list of topics yet")

    def test_a_leader_without_a_majority_vouches_for_no_end_and_then_sends_clients_away(self):
        leader = self.leading()
        first, second, third = (self.connect(leader) for _ in range(3))
        until(lambda: first.topic("t")[0] == 0)
        for member in self.members:
            if member is not leader:
                member.process.send_signal(signal.SIGSTOP)
        sent = [first.send(fetch_request("t", [5])), second.send(OffsetRequest[1](-1, [("t", [(0, -1)])])),
                third.send(MetadataRequest[1](["absent"]))]
        self.assertEqual(first.fetched(sent[0]), [(6, -1, [])])
        self.assertEqual(second.receive(*sent[1]).topics, [("t", [(0, 6, -1, -1)])])
        self.assertEqual(third.receive(*sent[2]).topics[0][0], 5)

        def is_sent_away():
            with contextlib.closing(Raw(first.socket.getpeername()[0])) as raw:
                raw.send(ApiVersionRequest[0]())
                return raw.is_closed()
        until(is_sent_away)


if __name__ == "__main__":
    main()
