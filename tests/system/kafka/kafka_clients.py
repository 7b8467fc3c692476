"""Kafka's clients with their default settings. What one of them or the mount wrote, the others read byte for byte."""

import json
import os
import re
import socket
import subprocess

import confluent_kafka
import kafka

import search_path  # noqa: F401
from cluster import clog
from kafka_raw import ADDRESS, NODE
from member import MemberTest, holds, main, read
from wait import until

HERE = os.path.dirname(os.path.realpath(__file__))
TIME_MS = 1_600_000_000_123
# Key, value, headers, time.
RECORDS = [(None, b"plain", [], TIME_MS),
           (b"", b"", [("empty", b"")], TIME_MS - 5000),
           (b"gone", None, [], TIME_MS + 1),
           (bytes(range(256)), bytes(range(256)) * 3, [("twice", b"1"), ("twice", b"\0\xff"), ("ключ", b"\n")], 1),
           (b"k", b"ends\n", [], TIME_MS),
           (None, b"\n\n", [], TIME_MS)]
NULL_HEADER = (None, b"x", [("null", None)], TIME_MS)  # of the clients, only librdkafka can send it


def joined(records):
    return b"".join(value.removesuffix(b"\n") + b"\n" for _, value, _, _ in records if value is not None)


def as_json(records):
    def text(data):
        return None if data is None else data.hex()
    return [[text(key), text(value), [[name, text(data)] for name, data in headers], time_ms]
            for key, value, headers, time_ms in records]


class Clients(MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        self.member.options = ("--kafka", ADDRESS)
        self.member.start()

    def confluent_send(self, topic, records, **settings):
        producer, errors = confluent_kafka.Producer({"bootstrap.servers": ADDRESS, **settings}), []
        for key, value, headers, time_ms in records:
            producer.produce(topic, value, key, headers=headers, timestamp=time_ms,
                             on_delivery=lambda error, _: errors.append(error))
        producer.flush(30)
        self.assertEqual(errors, [None] * len(records))

    def confluent_read(self, topic, count):
        consumer = confluent_kafka.Consumer({"bootstrap.servers": ADDRESS, "group.id": "confluent",
                                             "auto.offset.reset": "earliest"})
        consumer.subscribe([topic])
        found = consumer.consume(count, 30)
        consumer.close()
        return [(one.key(), one.value(), one.headers() or [], one.timestamp()[1]) for one in found]

    def assert_mount_has(self, topic, records):
        self.assertEqual(read(self.member.path(topic, "stream")), joined(records))
        self.assertEqual([read(self.member.path(topic, "records", str(i))) for i in range(len(records))],
                         [value or b"" for _, value, _, _ in records])

    def test_kcat_and_the_mount(self):
        kcat = f"kcat -q -b {ADDRESS}"
        self.assertEqual(self.shell(f"echo hello | {kcat} -P -t orders; cat mnt/orders/stream"), b"hello\n")
        self.shell(f"echo world >> mnt/orders/append; echo k: | {kcat} -P -t orders -K : -Z -H a=b")
        self.assertEqual(self.shell(f"{kcat} -C -t orders -e -f '%o %K %k %S %s %h;'"),
                         b"0 -1  5 hello ;1 -1  6 world\n ;2 1 k -1  a=b;")

    def test_confluent_kafka_with_each_codec(self):
        records = [*RECORDS, NULL_HEADER, (None, b"compressible " * 1000, [], TIME_MS)]
        for codec in "none", "gzip", "snappy", "lz4", "zstd":
            self.confluent_send("t", records, **({} if codec == "none" else {"compression.codec": codec,
                                                                             "enable.idempotence": True}))
        self.assertEqual(self.confluent_read("t", 5 * len(records)), 5 * records)
        self.assert_mount_has("t", 5 * records)
        self.assertEqual(read(self.member.path("t/readers/confluent/lag")), b"0\n")

    def test_kafka_python(self):
        self.confluent_send("t", [NULL_HEADER])
        producer = kafka.KafkaProducer(bootstrap_servers=ADDRESS)
        sent = [producer.send("t", value, key, headers, timestamp_ms=ms) for key, value, headers, ms in RECORDS]
        self.assertEqual([one.get(30).offset for one in sent], list(range(1, 1 + len(RECORDS))))
        producer.close()
        consumer = kafka.KafkaConsumer("t", bootstrap_servers=ADDRESS, group_id="python", auto_offset_reset="earliest",
                                       consumer_timeout_ms=30000)
        found = [next(consumer) for _ in range(1 + len(RECORDS))]
        consumer.close()
        self.assertEqual([(one.key, one.value, one.headers, one.timestamp) for one in found], [NULL_HEADER, *RECORDS])
        self.assert_mount_has("t", [NULL_HEADER, *RECORDS])

    def test_kafkajs(self):
        self.confluent_send("t", [NULL_HEADER])
        printed = self.run_program([*NODE, HERE + "/kafka_js.js", ADDRESS, "t", str(1 + len(RECORDS))],
                                   json.dumps(as_json(RECORDS)).encode(), seconds=60)
        self.assertEqual(json.loads(printed), as_json([NULL_HEADER, *RECORDS]))
        self.assert_mount_has("t", [NULL_HEADER, *RECORDS])

    def test_idempotent_producers_go_on_in_a_topic_that_replaces_theirs(self):
        producer, errors = confluent_kafka.Producer({"bootstrap.servers": ADDRESS, "enable.idempotence": True,
                                                     "batch.num.messages": 1}), []
        node = self.spawn(["node", HERE + "/kafka_js_producer.js", ADDRESS, "t"], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, bufsize=0)
        for turn in b"a", b"b":
            values = [b"%s%d" % (turn, i) for i in range(20)]
            for value in values:
                producer.produce("t", value, on_delivery=lambda error, _: errors.append(error))
            producer.flush(60)
            node.stdin.write(turn + b"\n")
            self.assertEqual(node.stdout.readline(), b"20\n")
            self.assertEqual(read(self.member.path("t/stream")).split(), [*values, turn])
            self.shell("cat mnt/t/next > mnt/t/first; rmdir mnt/t; mkdir mnt/t")
        self.assertEqual(errors, [None] * 40)

    def test_rsyslog_writes_and_reads(self):
        folder = self.member.folder
        os.mkdir(self.member.path("in"))
        with open(folder + "/rsyslog.conf", "w", encoding="utf-8") as file:
            file.write(f"""
                module(load="imuxsock" SysSock.Name="{folder}/socket")
                module(load="omkafka")
                module(load="imkafka")
                template(name="text" type="string" string="%rawmsg%")
                template(name="line" type="string" string="%rawmsg%\\n")
                ruleset(name="in") {{ action(type="omfile" file="{folder}/copied" template="line") }}
                input(type="imkafka" broker="{ADDRESS}" topic="in" consumergroup="rsyslog" ruleset="in"
                      confParam=["auto.offset.reset=earliest"])
                if $rawmsg contains "sent" then action(type="omkafka" broker="{ADDRESS}" topic="out" template="text")
            """)
        self.spawn(["rsyslogd", "-n", "-f", folder + "/rsyslog.conf", "-i", folder + "/pid"])
        until(lambda: os.path.exists(folder + "/socket"), 60, "rsyslogd listens")
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as sender:
            for i in range(3):
                sender.sendto(b"<13>sent %d" % i, folder + "/socket")
        self.shell("printf 'one\\ntwo\\n' >> mnt/in/lines")
        for path, text in [(self.member.path("out/stream"), b"<13>sent 0\n<13>sent 1\n<13>sent 2\n"),
                           (folder + "/copied", b"one\ntwo\n")]:
            until(lambda path=path, text=text: holds(path, text), 60, f"{path} has {text}")


class ReadySettings(MemberTest):
    starts = False

    def clog(self, words, status=0):
        self.run_program([clog(), *words.split()], status=status, quiet=False)

    def texts(self):
        """The three files, without their certificates."""
        return [re.sub("-----BEGIN.*", "", read(f"{self.member.folder}/admin/{name}").decode())
                for name in ("kcat.sh", "librdkafka.json", "java.properties")]

    def test_a_renewal_replaces_the_brokers_only_on_request(self):
        self.clog("cluster init --kafka n1 n2 n3")
        self.shell("echo client.id=mine >> admin/java.properties; printf 'n1:9092\\nn4:9092\\n' > ca/kafka")
        before = self.texts()
        self.assertEqual([text.count("n1:9092,n2:9092,n3:9092") for text in before], [1, 1, 1])
        self.clog("cert renew ca admin")
        self.assertEqual(self.texts(), before)
        self.clog("cert renew --kafka ca admin n1")
        self.assertEqual(self.texts(), [text.replace("n2:9092,n3:9092", "n4:9092") for text in before])
        self.assertEqual(self.shell("stat -c %a admin/kcat.sh admin/java.properties"), b"755\n600\n")
        self.assertNotIn("kcat.sh", os.listdir(self.member.folder + "/n1"))
        os.remove(self.member.folder + "/ca/kafka")
        self.clog("cert renew --kafka ca admin", status=1)
        self.assertIn("ca/kafka: missing or empty", self.complaint)


if __name__ == "__main__":
    main()
