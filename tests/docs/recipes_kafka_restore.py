"""A restore keeps for Kafka's clients what docs/operate/backup.md says."""

import confluent_kafka
from confluent_kafka.admin import AdminClient, NewTopic

import machines
from machines import member

from kafka_groups import Group  # of tests/system, which machines puts on the path
from kafka_raw import ADDRESS, Raw, batch, record

OFFSET_OUT_OF_RANGE, UNKNOWN_MEMBER_ID = 1, 25


class Restore(member.MemberTest):
    starts = False
    limit_s = 120

    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", "127.0.0.1:8400", "--kafka", ADDRESS)
        self.member.start()

    def restore(self):
        """Replaces the member by one that is restored from the folder copy."""
        self.member.stop()
        self.shell("rm -r data; clog restore copy data --name one 2>&1")
        self.member.start()

    def raw(self):
        raw = Raw()
        self.addCleanup(raw.close)
        return raw

    def test_topics_and_their_records_are_kept(self):
        admin = AdminClient({"bootstrap.servers": ADDRESS, "log_level": 0})
        admin.create_topics([NewTopic("t", 3, 1, config={"retention.bytes": "50000000"})])["t"].result(60)
        brokers = set(admin.list_topics(timeout=60).brokers)
        self.shell(f"printf 'k:v\\ngone:\\n' | kcat -b {ADDRESS} -P -t t -p 1 -K : -Z -H a=b -H a=c")
        show = f"kcat -q -b {ADDRESS} -C -t t -e -f '%p %o %k %S %s %h %T\\n'; cat mnt/t{{,@1,@2}}/retention"
        before = self.shell(show)
        self.assertRegex(before, rb"^1 0 k 1 v a=b,a=c \d+\n1 1 gone -1  a=b,a=c \d+\n")
        self.assertIn(b"has 2 records", self.shell("clog backup copy > /dev/null; clog backup part --log t"))
        self.restore()
        self.assertEqual(self.shell(show), before)
        after = AdminClient({"bootstrap.servers": ADDRESS}).list_topics(timeout=60)
        self.assertEqual(len(after.topics["t"].partitions), 3)
        self.assertFalse(brokers & set(after.brokers))

    def test_a_group_keeps_its_offsets_and_loses_its_members(self):
        self.shell("mkdir mnt/t; printf 'a\\nb\\n' >> mnt/t/lines")
        old = Group(self)
        self.assertEqual((old.join(), old.commit(1)), (0, [0]))
        self.shell("clog backup copy; echo lost >> mnt/t/append")
        self.assertEqual(old.commit(3), [0])
        self.restore()
        old.raw = self.raw()
        self.assertEqual((old.described()[2], old.offset()), ("Empty", (1, 0)))
        self.assertEqual((old.heartbeat(), old.commit(2)), (UNKNOWN_MEMBER_ID, [UNKNOWN_MEMBER_ID]))
        self.assertEqual(old.raw.fetch("t", 3)[0][0], OFFSET_OUT_OF_RANGE)
        self.shell("printf 'c\\nd\\n' >> mnt/t/lines")
        self.assertEqual(old.raw.values("t", 3), [b"d\n"], "a consumer that kept its position skips c")
        self.assertEqual(self.shell(f"kcat -q -b {ADDRESS} -G g t -e -D ''", seconds=120), b"b\nc\nd\n")

    def test_producers_continue_and_a_retry_is_appended_again(self):
        producer, errors = confluent_kafka.Producer({"bootstrap.servers": ADDRESS, "enable.idempotence": True,
                                                     "log_level": 0, "reconnect.backoff.max.ms": 200}), []

        def send(value):
            producer.produce("t", value, on_delivery=lambda error, _: errors.append(error))
            producer.flush(100)

        send(b"kept")
        raw = self.raw()
        retried = batch(record(b"retried"), producer=(raw.producer(), 0, 0))
        self.assertEqual([raw.produce("t", retried) for _ in range(2)], [(0, 1)] * 2)
        self.shell("clog backup copy")
        send(b"lost")
        self.restore()
        send(b"new")
        self.assertEqual(self.raw().produce("t", retried), (0, 3))
        self.assertEqual(errors, [None] * 3)
        self.assertEqual(self.raw().values("t"), [b"kept", b"retried", b"new", b"retried"])

    def test_a_new_producer_is_not_taken_for_one_from_before_the_restore(self):
        self.shell("echo a >> mnt/append; clog backup copy")
        raw = self.raw()
        old = {raw.producer() for _ in range(20)}
        self.restore()
        raw = self.raw()
        self.assertFalse(old & {raw.producer() for _ in range(20)})


if __name__ == "__main__":
    machines.main()
