"""Groups of three Kafka clients with their default settings, while the leader is killed, replaced and handed over.

Each change has a partition of its own, which was quiet until then and has no committed offset. CLOG_SOAK=1 makes 20
changes of each kind.
"""

import os
import sys

import search_path  # noqa: F401
from cluster import ClusterTest
from kafka_groups import Group
from kafka_raw import PORT, Raw, batch, record
from member import main, read, soak
from wait import until

HERE = os.path.dirname(os.path.realpath(__file__))
CLIENTS = {"librdkafka": [sys.executable, HERE + "/kafka_consumer.py", "librdkafka"],
           "kafka-python": [sys.executable, HERE + "/kafka_consumer.py", "kafka-python"],
           "kafkajs": ["node", HERE + "/kafka_js_consumer.js"]}
MEMBERS = 2  # of each group
BUSY = 2  # partitions that get a record with each change
ROUNDS = 20 if soak() else 1


class Failover(ClusterTest):
    certificates = False
    limit_s = 300 * ROUNDS

    def add_member(self, number, *more):
        return super().add_member(number, "--kafka", f"{self.net}.{number}:{PORT}", *more)

    def told(self, client, kind):
        """What follows the word `kind` in the lines of a group's members."""
        lines = [line.partition(" ") for i in range(MEMBERS)
                 for line in read(f"{self.members[0].folder}/{client}.{i}").decode().split("\n")[:-1]]
        return [rest for word, _, rest in lines if word == kind]

    def append(self, member, partitions, name):
        """Gives the records, once all are acknowledged. One whose outcome is unknown is sent again."""
        def sent(partition):
            try:
                with open(member.path(f"t@{partition}" if partition else "t", "append"), "ab", 0) as file:
                    return file.write(f"{name}.{partition}\n".encode())
            except OSError:
                return False
        for partition in partitions:
            until(lambda partition=partition: sent(partition), 60, "a record is appended")
        return {f"{name}.{partition}" for partition in partitions}

    def receive(self, records):
        for client in CLIENTS:
            until(lambda client=client: records <= set(self.told(client, "record")), 120, f"{client} has {records}")

    def join(self, client, servers):
        for i in range(MEMBERS):
            with open(f"{self.member.folder}/{client}.{i}", "wb") as output:
                self.spawn([*CLIENTS[client], servers, "t"], stdout=output)

    def see_reading(self, client):
        """Its members start at the end, and tell nobody when they have found it."""
        watcher = Group(self, client, f"{self.net}.{self.members.index(self.leading()) + 1}")

        def reading():
            _, _, state, _, _, members = watcher.described()
            if (state, len(members)) != ("Stable", MEMBERS):
                return False
            return self.append(self.member, range(BUSY), client) <= set(self.told(client, "record"))
        until(reading, 120, f"the members of {client} read")

    def start_groups(self, partitions):
        for i in range(partitions):
            os.mkdir(self.member.path(f"t@{i}" if i else "t"))
        servers = ",".join(f"{self.net}.{number}:{PORT}" for number in (1, 2, 3))
        for client in CLIENTS:
            self.join(client, servers)
        for client in CLIENTS:
            self.see_reading(client)
        # By the last of these each member has committed, and so has told of its generation.
        for name in "second", "third":
            self.receive(self.append(self.member, range(BUSY), name))

    def kill(self, leader, _):
        leader.kill()

    def transfer(self, _, other):
        self.let_lead(other)

    def hand_over(self, leader, _):
        leader.hand_over()

    def rebalances(self):
        return {client: len(self.told(client, "rebalance")) for client in CLIENTS}

    def test_no_commit_raises_no_record_is_skipped_and_planned_changes_rebalance_nothing(self):
        changes = [self.transfer, self.hand_over] * ROUNDS + [self.kill] * ROUNDS
        self.start_groups(BUSY + len(changes))
        rebalances = self.rebalances()
        for i, change in enumerate(changes):
            leader = self.leading()
            other = self.members[self.members.index(leader) - 1]
            records = self.append(other, range(BUSY), f"before{i}")
            change(leader, other)
            records |= self.append(other, [BUSY + i, *range(BUSY)], f"after{i}")
            if leader.process is None:
                leader.launch()
            self.wait_for_voters(3)
            self.receive(records)
            self.assertEqual([self.told(client, "raised") for client in CLIENTS], [[]] * len(CLIENTS))
            if i < 2 * ROUNDS:
                self.assertEqual(self.rebalances(), rebalances, f"change {i} was planned")
        print("rebalances after kills:", {name: count - rebalances[name] for name, count in self.rebalances().items()})

    def test_a_batch_that_overtakes_one_at_the_last_leader_is_retried(self):
        def send(raw, producer, sequence):
            return raw.produce("t", batch(record(b"%d" % sequence), producer=(producer, 0, sequence)))
        os.mkdir(self.member.path("t"))
        first, second = (Raw(f"{self.net}.{number}") for number in (1, 2))
        self.addCleanup(first.close)
        self.addCleanup(second.close)
        producer = second.producer()
        for sequence in 0, 3:  # each term anew
            self.let_lead(self.members[0])
            self.assertEqual(send(first, producer, sequence), (0, sequence))
            self.let_lead(self.members[1])
            self.assertEqual(send(first, producer, sequence + 1), (6, -1))
            self.assertEqual(send(second, producer, sequence + 2), (6, -1))
            self.assertEqual(send(second, second.producer(), 1), (45, -1))
            for again in sequence + 1, sequence + 2:
                self.assertEqual(send(second, producer, again), (0, again))
            until(lambda: send(second, producer, 9) == (45, -1), 60, "a gap that stays is reported")


if __name__ == "__main__":
    main()
