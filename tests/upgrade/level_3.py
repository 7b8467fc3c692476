"""A cluster of 0.2.0 is upgraded one member after the other while it is written to, and the new members serve Kafka's
clients. Reading leaves the way back open. Keys and Kafka's producers need the last upgrade, and end it.

    level_3.py build/cmd/clogd
"""

import re
import subprocess

import versions
from versions import NEW, NUMBERS, OLD, Installed, UpgradeTest, program, read, until

LINES = b"".join(b"%d\n" % i for i in range(1, 101))


class Versioned(Installed):
    """A member that has --kafka while it runs today's build."""

    def __init__(self, name, *options):
        super().__init__(name, *options)
        host = options[options.index("--peer") + 1].split(":")[0] if options else None
        self.kafka, self.grpc = f"{host}:9092", f"{host}:8400"

    def command(self):
        more = ["--kafka", self.kafka] if self.version == NEW else []
        return [*super().command(), "--grpc", self.grpc, *more]


class Level3(UpgradeTest):
    certificates = False
    limit_s = 150
    member_class = Versioned

    def change(self, member, version):
        """One member gets another version, while there are writers at the others."""
        writers = self.writers([other for other in self.members if other is not member], f".{len(self.written)}")
        self.wait_for_more(writers, 10)
        self.restart(member, version)
        self.wait_for_more(writers, 10)
        for writer in writers:
            writer.stop()
        self.written += writers

    def kcat(self, *words, **options):
        return self.run_program(["kcat", "-q", "-b", self.member.kafka, "-t", "orders", *words], **options)

    def append_key(self, member, **options):
        return self.run_program([program(NEW), "--server", member.grpc, "--log", "orders", "append", "--key", "k"],
                                feed=b"keyed\n", **options)

    def assert_kafka_reads(self):
        self.assertEqual(self.kcat("-C", "-e", "-D", ""), LINES)
        self.assertIn(b"3 brokers" if self.members[2].version == NEW else b"2 brokers", self.kcat("-L"))

    def assert_keys_are_refused(self):
        """The old member must not append the record without its key, either."""
        for member in self.members:
            self.append_key(member, status=1)
            self.assertRegex(self.complaint, "nothing was appended: .* runs an old(er)? version of clog")

    def assert_producers_are_refused(self):
        """A plain one fails at once. An idempotent one asks for its id until it gives up; the member says why."""
        command = ["kcat", "-b", self.member.kafka, "-t", "orders", "-P", self.member.path("orders/records/0")]
        self.run_program(command, status=1)
        self.assertIn("Message format on broker does not support request", self.complaint)
        waiting = self.spawn([*command, "-X", "enable.idempotence=true"], stderr=subprocess.DEVNULL)
        sentence = "member 'n3' runs an old version of clog that does not support Kafka producers"
        until(lambda: any(sentence in member.told() for member in self.members), 30, "a member says why")
        waiting.kill()
        waiting.wait(30)

    def assert_held_back(self):
        """The member of 0.2.0 prevents the higher levels, and not the level that the cluster has."""
        cause = "member n3 runs clog 0.2.0, but format level 5 requires 0.5.0 or later; upgrade it"
        status = self.status_at(self.member.grpc)
        self.assertEqual((status["level"], [one["version"] for one in status["members"] if one["name"] != "n3"]),
                         (2, [NUMBERS[NEW]] * 2))
        self.assertRegex(status["level_text"], "^cannot be raised to 5: " + cause)
        command = [program(NEW), "--server", self.member.grpc, "cluster", "raise"]
        self.run_program(command, status=1)
        self.assertIn(cause, self.complaint)
        self.assertIn(b"no longer downgrade to 0.1.0", self.run_program([*command, "2"]))

    def assert_no_way_back(self, member):
        """0.2.0 can neither join nor open a data folder, and harms nothing."""
        late = self.add_member(4)
        late.launch()
        until(lambda: re.search("'n4' cannot join: .* format level .3.", late.told()), 30, "it is told why")
        late.kill()
        self.members.pop().close()
        self.assert_old_refuses_data(member)
        self.wait_for_voters(3)

    def test_only_the_first_key_or_producer_ends_the_way_back(self):
        self.shell("mkdir mnt/orders && seq 100 > mnt/orders/lines")
        self.written, last = [], self.members[-1]
        self.assertIsNone(self.status_at(last.grpc)["level"])  # 0.2.0 does not say
        for member in self.members[:-1]:
            self.change(member, NEW)
        for leader in last, self.member:
            self.let_lead(leader)
            self.assert_keys_are_refused()
            self.assert_held_back()
        self.assert_producers_are_refused()
        self.assert_kafka_reads()
        self.change(last, NEW)
        self.assert_kafka_reads()

        for version in (OLD, NEW):
            for member in self.members:
                self.change(member, version)
                self.assertEqual(read(member.path("orders/stream")), LINES)

        writers = self.writers(self.members, ".raised")
        self.wait_for_more(writers, 10)
        self.kcat("-P", "-K", ":", "-X", "enable.idempotence=true", feed=b"a:produced\n")
        self.assertEqual(self.append_key(last), b"101\n")
        self.wait_for_more(writers, 10)
        self.assert_written(self.written + writers)
        self.assert_no_way_back(last)
        self.let_lead(last)
        self.assertEqual(self.kcat("-C", "-e", "-o", "100", "-f", "%k=%s;"), b"a=produced;k=keyed\n;")


if __name__ == "__main__":
    versions.main("0.2.0")
