"""How Kafka's clients log in under TLS, and what they may do then."""

import os
import shutil
import ssl
import subprocess
import time

import confluent_kafka
import kafka

import search_path  # noqa: F401
import jwt
from cluster import ClusterTest, clog
from kafka_raw import PORT, Raw, batch, produce_request, record
from kafka_tables import ask
from member import main, read
from users import write
from wait import until

LIST = (b"p, cert:n1, log, admin\np, cert:app, orders, produce\n"
        b"p, jwt:ann, orders, produce\np, jwt:ann, orders, consume\n")


class Logins(ClusterTest):
    count = 1

    def add_member(self, number, *more):
        self.broker, keys = f"{self.net}.1:{PORT}", self.folder("keys")
        os.mkdir(keys)
        return super().add_member(number, "--kafka", self.broker, "--grpc", f"{self.net}.1:8400",
                                  "--jwt-keys", self.make_key(keys), *more)

    def make_key(self, keys):
        self.key = jwt.Key(self.folder("a.key"), keys + "/a.pem")
        for path in keys, self.key.public:
            os.chmod(path, 0o755)
        return keys

    def setUp(self):
        super().setUp()
        self.ca = shutil.copy(self.folder("n1/ca.pem"), self.member.folder)
        for name in "orders", "orders@1", "secret":
            os.mkdir(self.member.path(name))
        write(self.member.path("acl"), LIST, os.O_TRUNC)

    def folder(self, name):
        return os.path.join(self.authority.name, name)

    def clog(self, *words):
        return self.run_program([clog(), "--server", f"{self.net}.1:8400", "--tls", self.folder("n1"),
                                 *words]).decode()

    def token(self, grants="produce,consume"):
        return self.clog("token", "create", "ci", "--grant", grants).split()[-1]

    def web_token(self, seconds=600):
        return self.key.sign("a", {"sub": "ann", "aud": "test", "exp": int(time.time()) + seconds})

    def raw(self):
        raw = Raw(f"{self.net}.1", ssl.create_default_context(cafile=self.ca))
        self.addCleanup(raw.close)
        return raw

    def kcat(self, topic, *settings):
        """Sends a line to partition 1; gives the complaint."""
        words = [word for setting in (f"ssl.ca.location={self.ca}", *settings) for word in ("-X", setting)]
        return subprocess.run(["kcat", "-P", "-b", self.broker, "-t", topic, "-p", "1", *words], input=b"line\n",
                              capture_output=True, timeout=60, check=False).stderr.decode()

    def test_librdkafka_with_a_certificate_a_token_and_a_web_token(self):
        self.cert("client", self.folder("ca"), "app", "--out", self.folder("app"))
        shown = ("security.protocol=ssl", f"ssl.certificate.location={self.folder('app/cert.pem')}",
                 f"ssl.key.location={self.folder('app/key.pem')}")
        plain = "security.protocol=sasl_ssl", "sasl.mechanism=PLAIN", "sasl.username=anything"
        self.assertEqual(self.kcat("orders", *shown), "")
        self.assertIn("Topic authorization failed", self.kcat("secret", *shown))
        self.assert_told(self.member, "door=kafka principal=cert:app action=any log=secret")
        self.assertEqual(self.kcat("orders", *plain, "sasl.password=" + self.token()), "")
        errors = []
        producer = confluent_kafka.Producer({
            "bootstrap.servers": self.broker, "ssl.ca.location": self.ca, "security.protocol": "sasl_ssl",
            "sasl.mechanism": "PLAIN", "sasl.username": "ci", "sasl.password": "wrong", "log_level": 0,
            "error_cb": lambda error: errors.append(error.str())})
        until(lambda: producer.poll(0.1) >= 0 and any("token" in error for error in errors), what="it shows the reason")
        producer = confluent_kafka.Producer({
            "bootstrap.servers": self.broker, "ssl.ca.location": self.ca, "security.protocol": "sasl_ssl",
            "sasl.mechanism": "OAUTHBEARER", "oauth_cb": lambda _: (self.web_token(), time.time() + 600)})
        producer.produce("orders", b"web", partition=1)
        self.assertEqual(producer.flush(30), 0)
        self.assertEqual(read(self.member.path("orders@1/stream")), b"line\nline\nweb\n")

    def test_kafka_python_sends_its_tokens_bare(self):
        web_token = self.web_token()
        provider = type("Provider", (), {"token": lambda _: web_token})()
        common = {"bootstrap_servers": self.broker, "security_protocol": "SASL_SSL", "ssl_cafile": self.ca}
        producer = kafka.KafkaProducer(sasl_mechanism="PLAIN", sasl_plain_username="ci",
                                       sasl_plain_password=self.token(), **common)
        self.addCleanup(producer.close)
        producer.send("orders", b"hello").get(30)
        consumer = kafka.KafkaConsumer("orders", sasl_mechanism="OAUTHBEARER", sasl_oauth_token_provider=provider,
                                       auto_offset_reset="earliest", consumer_timeout_ms=30000, **common)
        self.addCleanup(consumer.close)
        self.assertEqual((next(consumer).value, consumer.topics()), (b"hello", {"orders"}))

    def test_a_connection_ends_with_its_token(self):
        raw, token = self.raw(), self.token("produce")
        self.assertEqual(raw.log_in("OAUTHBEARER", f"n,,\1auth=Bearer {self.web_token()}\1\1")[0], 0)
        self.assertEqual(raw.fetch("orders", 0)[0][0], 0)
        self.assertEqual(raw.log_in("PLAIN", "\0ci\0" + token), (0, None, 0))
        self.assertEqual(raw.fetch("orders", 0)[0][0], 29)
        self.assertEqual(raw.produce("orders", batch(record(b"in time"))), (0, 0))
        self.clog("token", "revoke", "ci")
        raw.send(produce_request("orders", batch(record(b"late"))))
        self.assertTrue(raw.is_closed())
        self.assert_told(self.member, "the client's token has expired or was revoked")
        self.assertEqual(read(self.member.path("orders/stream")), b"in time\n")
        error, _, lifetime_ms = self.raw().log_in("PLAIN", "\0ann\0" + self.web_token())
        self.assertEqual((error, lifetime_ms > 0), (0, True))

    def test_an_id_reveals_no_name_and_grants_no_right(self):
        owner, ann = self.raw(), self.raw()
        owner.log_in("PLAIN", "\0ci\0" + self.token("admin"))
        ann.log_in("PLAIN", "\0ann\0" + self.web_token())
        ids = {topic.name: topic.id for topic in ask(owner, "Metadata").topics}
        topics = [{"id": ids["orders"]}, {"id": ids["secret"]}]
        self.assertEqual([(one.error, one.name) for one in ask(ann, "Metadata", topics=topics).topics],
                         [(0, "orders"), (29, "")])
        self.assertEqual(ask(ann, "Metadata", topics=[{"name": "secret"}]).topics[0].id, bytes(16))
        deleted = ask(ann, "DeleteTopics", topics=topics).topics
        self.assertEqual([one.error for one in deleted], [29, 29])
        self.assertNotIn("secret", repr(deleted))

    def test_nothing_is_served_before_a_login(self):
        token = self.token()
        for mechanism, message, error, words in (
                ("PLAIN", "\0ann\0" + self.web_token(-3600), 58, "has expired"), ("PLAIN", token, 58, "malformed"),
                ("PLAIN", "root\0ci\0" + token, 58, "authorization ID"), ("PLAIN", "", 58, "malformed"),
                ("OAUTHBEARER", "n,,\1host=a\1\1", 58, "no bearer token"), ("SCRAM-SHA-256", "", 33, "OAUTHBEARER"),
                (None, "\0ci\0" + token, 34, "SaslHandshake")):
            raw = self.raw()
            found = raw.log_in(mechanism, message)
            self.assertEqual((found[0], words in found[1], raw.is_closed()), (error, True, True), found)
        for data in self.raw().encode(produce_request("orders", batch(record(b"x")))), (32769).to_bytes(4, "big"):
            raw = self.raw()
            raw.socket.sendall(data)
            self.assertTrue(raw.is_closed())
        self.assertEqual(read(self.member.path("orders/stream")), b"")


if __name__ == "__main__":
    main()
