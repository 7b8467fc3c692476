"""examples/python/move_topic.py moves a topic and its groups, by the steps of docs/operate/from-kafka.md. A second
clogd plays Kafka, with a topic whose offsets have gaps and do not begin at 0."""

import shutil
import subprocess

import machines
from machines import member
from pages import ROOT, blocks

from kafka_groups import Group  # of tests/system, which machines puts on the path
from kafka_raw import Raw, batch, record
from wait import until

PAGE = "docs/operate/from-kafka.md"
OLD, NEW = "127.0.0.2", "127.0.0.1"
SHOW = "for p in 0 1 2; do kcat -q -b {}:9092 -C -t orders -p $p -e -f '%p %k %S %s %h %T\\n'; done"


class Move(member.MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", f"{NEW}:8400", "--kafka", f"{NEW}:9092")
        self.member.start()
        self.new_member("old", "--grpc", f"{OLD}:8400", "--kafka", f"{OLD}:9092", "--kafka-partitions", "3").start()
        self.old = Raw(OLD)
        self.addCleanup(self.old.close)
        self.old.topic("orders")
        shutil.copy(ROOT + "/examples/python/move_topic.py", self.member.folder)
        (_, commands), = blocks(PAGE)
        self.commands = commands.replace("kafka1", OLD).replace("n1:", NEW + ":").replace("python3", "/usr/bin/python3")

    def produce(self, partition, keys):
        records = [record(b"%d" % i if i != 4 else None, key.encode(), [(b"h", b"x")], i) for i, key in enumerate(keys)]
        self.assertEqual(self.old.produce("orders", batch(*records), partition=partition)[0], 0)

    def test_records_keep_their_places_and_groups_go_on_where_they_were(self):
        self.assertEqual(self.old.edit("orders", ("cleanup.policy", 0, "compact,delete"))[0], 0)
        self.produce(0, "abacad")
        self.produce(1, "abcdef")
        self.shell(f"clog --server {OLD}:8400 log compact orders", quiet=False)
        self.assertEqual(self.old.delete_records("orders", 2, partition=1), (0, 2))
        program = self.spawn(["bash", "-ec", self.commands], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        until(lambda: member.holds(self.member.path("orders@1/next"), b"4\n"), 60, "it has caught up")
        self.produce(0, "xy")
        self.assertEqual(Group(self, "billing", OLD).commit(4, 1, topic="orders"), [0, 0])
        self.assertEqual(Group(self, "shipping", OLD).commit(8, 5, 0, topic="orders"), [0, 0, 0])
        program.communicate(b"\n", 120)
        self.assertEqual(program.returncode, 0)
        self.assertEqual(self.shell(SHOW.format(NEW)), self.shell(SHOW.format(OLD)))
        for group, count in ("billing", 8), ("shipping", 1):
            left = [sorted(self.shell(f"kcat -q -b {host}:9092 -G {group} -X auto.offset.reset=earliest -e "
                                      "-f '%p %k %s\\n' orders", seconds=120).splitlines()) for host in (OLD, NEW)]
            self.assertEqual((left[1], len(left[1])), (left[0], count))
        self.shell(self.commands.splitlines()[1], status=1)
        self.assertIn("empty and with 3 partitions", self.complaint)


if __name__ == "__main__":
    machines.main()
