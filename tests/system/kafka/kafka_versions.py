"""Every version of every request gets an answer, was compared with Kafka's definitions, and is an input of the fuzzer.

After a change of a request's table it fails until you have run kafka_definitions.py, and then this script with
CLOG_RECORD=1, which writes those inputs anew."""

import os
import struct

import search_path  # noqa: F401
from kafka_definitions import DIGEST_FILE, digest
from kafka_raw import ADDRESS, Raw, batch, record
from kafka_tables import Code, ask, fields, tables, versions
from member import MemberTest, main, read

CORPUS = os.path.join(os.path.dirname(DIGEST_FILE), "../..", "fuzz", "corpus", "fuzz_kafka_requests")
SEPARATOR = b"\xff<=>"
VALUES = {"batch": batch(record(b"v")), "transaction": None, "instance": None, "member": "", "acks": -1, "index": 0,
          "unread": None, "offset": 0, "session": 0, "generation": -1, "type": 2, "session_ms": 6000, "size_max": 1000,
          "leader_epoch": -1}
SECURITY_DISABLED, UNSUPPORTED_VERSION = 54, 35


def sample(schema, version):
    """A message with one item in each array."""
    def value(field):
        if field["name"] in VALUES and field["type"] != "array":
            return VALUES[field["name"]]
        if field["type"] == "array":
            return [sample(field["items"], version)]
        return 1 if field["type"].startswith("int") else "t"

    if schema is None:
        return {}
    found = {field["name"]: value(field) for field in fields(schema, version)}
    return found.popitem()[1] if schema["plain"] else found


def fuzz_input(name, api):
    """It creates the topic, and then has each version. A second login would end the connection."""
    def request(name, version):
        code = Code(name, version)
        head = struct.pack(">hhih", code.api["key"], version, 1, -1)
        return head + code.request(sample(code.api["Request"], version))

    if name.startswith("Sasl"):
        login = [request("SaslHandshake", 1).replace(b"\0\1t", b"\0\5PLAIN")] * (name == "SaslAuthenticate")
        return {f"{name}-{version}": b"\1" + SEPARATOR.join([*login, request(name, version)])
                for version in versions(api)}
    return {name: b"\1" + SEPARATOR.join([request("Metadata", 4), *(request(name, one) for one in versions(api))])}


class Versions(MemberTest):
    starts = False

    def connect(self):
        raw = Raw()
        self.addCleanup(raw.close)
        return raw

    def start(self):
        self.member.options = ("--kafka", ADDRESS)
        self.member.start()
        return self.connect()

    def test_the_tables_were_compared_with_kafkas_definitions(self):
        self.assertEqual(read(DIGEST_FILE).decode(), digest(tables()), "run tests/system/kafka/kafka_definitions.py")

    def test_the_fuzzer_starts_from_every_version(self):
        for name, api in tables().items():
            for file_name, data in fuzz_input(name, api).items():
                if os.environ.get("CLOG_RECORD"):
                    with open(os.path.join(CORPUS, file_name), "wb") as file:
                        file.write(data)
                self.assertEqual(read(os.path.join(CORPUS, file_name)), data, file_name)

    def test_every_version_is_answered(self):
        raw = self.start()
        listed = {one.key: (one.oldest, one.newest) for one in ask(raw, "ApiVersions").ranges}
        self.assertEqual(listed, {api["key"]: (api["oldest"], api["oldest"] + api["advertised"] - 1)
                                  for api in tables().values() if api["advertised"]})
        for name, api in tables().items():
            for version in versions(api):
                message = sample(api["Request"], version)
                if name == "JoinGroup":
                    message |= {"group": f"g{version}"}
                with self.subTest(name=name, version=version):
                    raw.topic("t")
                    ask(self.connect() if name.startswith("Sasl") else raw, name, version, **message)
        self.assertNotIn("malformed", self.member.told())

    def test_a_request_that_clog_lacks_gets_an_error_and_an_event(self):
        raw = self.start()
        answer = ask(raw, "DescribeAcls", 1)
        self.assertEqual(answer.error, SECURITY_DISABLED)
        self.assertIn("clog acl", answer.message)
        self.assert_told(self.member, "does not support DescribeAcls requests")
        answer = ask(raw, "AlterUserScramCredentials", unread_list=[{"name": "ann"}])
        self.assertEqual([(one.name, one.error) for one in answer.list], [("ann", UNSUPPORTED_VERSION)])
        self.assertEqual(raw.topic("t")[0], 0)

    def test_only_librdkafka_is_offered_the_new_group_protocol_and_then_refused(self):
        def keys(name, version):
            raw.socket.sendall(raw.frame(18, 3, bytes([0, len(name) + 1, *name, len(version) + 1, *version, 0])))
            answer = raw.receive(raw.number)
            return {struct.unpack_from(">h", answer, 3 + 7 * row)[0] for row in range(answer[2] - 1)}
        raw = self.start()
        usual = {one.key for one in ask(raw, "ApiVersions").ranges}
        self.assertEqual([keys(name, b"3.0") for name in (b"kgo", b"sarama", b"apache-kafka-java")], [usual] * 3)
        self.assertEqual([keys(b"librdkafka", b"2.14"), keys(b"confluent-kafka-go", b"2.14"),
                          keys(b"kcat", b"1.7.1-librdkafka-2.0.2")], [usual | {68}] * 3)
        answer = ask(raw, "ConsumerGroupHeartbeat", 1)
        self.assertEqual((answer.error, answer.absent), (UNSUPPORTED_VERSION, -1))
        self.assertIn("group.protocol=classic", answer.message)
        self.assert_told(self.member, "group.protocol=classic")

    def test_a_malformed_request_is_named_with_its_field(self):
        raw = self.start()
        raw.socket.sendall(raw.frame(12, 4, b"\0\2g\0\0\0\1\xff"))
        self.assertTrue(raw.is_closed())
        self.assert_told(self.member, "Heartbeat request is malformed at or after the field member")


if __name__ == "__main__":
    main()
