"""Topics and consumer groups as units, in clog, HTTP and backups."""

import datetime
import json
import os
import subprocess

from kafka.protocol.admin import DescribeConfigsRequest

import search_path  # noqa: F401
from cluster import ClusterTest, clog
from http_client import Door
from kafka_groups import GRPC, QUICK, Group, Steps, kcat
from kafka_raw import ADDRESS, PORT, Raw
from member import MemberTest, main, read, root_only
from users import STRANGER
from wait import until


class Alone(MemberTest, Steps):
    starts = False

    def setUp(self):
        super().setUp()
        self.member.options = ("--kafka", ADDRESS, "--grpc", GRPC, "--http", "127.0.0.1:8080", "--allow-other",
                               "--mode", "666")
        self.member.start()
        self.door = Door("127.0.0.1:8080")

    def clog(self, words, status=0, **more):
        done = subprocess.run([clog(), "--server", GRPC, *words.split()], capture_output=True, text=True, timeout=90,
                              check=False, stdin=subprocess.DEVNULL, **more)
        self.assertEqual(done.returncode, status, done.stderr)
        return done

    def rows(self, words):
        return [line.split() for line in self.clog(words).stdout.splitlines()]

    def logs(self):
        return [row[0] for row in self.rows("log list")[1:]]

    def offsets(self, group="g"):
        return [row["offset"] for row in json.loads(self.clog(f"group show t {group} --json").stdout)["offsets"]]

    def kafka_retention(self):
        raw = Raw()
        self.addCleanup(raw.close)
        entries = raw.ask(DescribeConfigsRequest[0]([(2, "t", None)])).resources[0][4]
        return {name: value for name, value, *_ in entries if name in ("retention.ms", "clog.retention.mixed")}

    def test_a_topic_is_changed_as_a_whole_and_a_partition_says_so(self):
        self.clog("topic create t --partitions 3")
        self.fill_topic(3)
        self.assertIn("clog topic retain t", self.clog("--log t retain --age 1d").stderr)
        self.assertEqual(self.rows("topic list t")[1:], [["t", "3", "9", "36", "mixed"]])
        self.assertEqual(self.kafka_retention(), {"retention.ms": "-1", "clog.retention.mixed": "true"})
        self.assertEqual(self.door.ask("PATCH", "/v1/topics/t/retention", '{"seconds":86400}').json,
                         {"partitions": 3, "changed": 2})
        self.assertEqual(self.kafka_retention(), {"retention.ms": "86400000"})
        self.assertIn("removed the age limit", self.clog("topic retain t --bytes 1MB").stderr)
        self.clog("topic retain t --whole-parts yes")
        self.assertEqual(read(self.member.path("t@2/whole_parts")), b"1\n")
        self.clog("topic create t --partitions 5")
        self.assertEqual(self.rows("topic show t")[1], ["t", "5", "9", "36", "bytes=1000000"])
        self.assertIn("the number cannot be reduced", self.clog("topic create t --partitions 2", 1).stderr)
        for words in "read 0..", "tail", "status", "reader list", "reader create r", "read --reader r", "trim 0":
            self.assertIn("only to partition 0 of the topic 't', which has 5", self.clog("--log t " + words).stderr)
        self.assertEqual(self.clog("--log t@1 read 0..").stderr, "")
        self.assertIn("/v1/topics/t ", self.door.ask("PATCH", "/v1/logs/t@1/retention", "{}").json["note"])
        self.put("t/retention", "age=2d")
        until(lambda: "partition_changed" in str(self.member.told()), 30, "the mount has warned")

        self.assertIn("nothing was changed: t@2: the partition is not empty", self.clog("topic remove t", 1).stderr)
        self.assertIn("will no longer see the higher-numbered partitions", self.clog("log remove t@3").stderr)
        self.assertEqual([row[:2] for row in self.rows("topic list t")[1:]], [["t", "3"], ["t@4", "1"]])
        self.clog("reader create jobs")
        self.clog("reader delivery jobs attempts=1 dead_letter=t@1")
        self.assertIn("sends its dead letters to this topic", self.clog("topic remove t --force", 1).stderr)
        self.assertEqual(self.door.get("/v1/topics/t").json["records"], 9)
        self.clog("reader remove jobs")
        self.clog("topic create t2")
        self.clog("topic remove t --force")
        self.assertEqual(self.logs(), ["log", "t2"])
        self.assertIn("the topic 't' does not exist", self.clog("topic show t", 1).stderr)

    def test_a_group_moves_in_all_partitions_but_not_while_it_runs(self):
        self.fill_topic(3)
        middle = datetime.datetime.now(datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
        self.put("t@1/lines", "late\n")
        consumer = self.consumer(**{"client.id": "till\x1b\"1"})
        self.consume(consumer, 10)
        consumer.commit(asynchronous=False)
        self.put("t@2/lines", "a\nb\n")
        self.assertEqual(self.rows("group list")[1:], [["t", "g", "2", "3", "1", "stable"]])
        self.assertEqual(self.rows("group show t g")[-1][1:], ["till%1B%221", "/127.0.0.1", "0,1,2"])
        for words in "move t g first", "remove t g", "pause t g":
            self.assertIn("nothing was changed: the group 'g' is active", self.clog("group " + words, 1).stderr)
        self.assertIn("its next offset commit will undo this", self.clog("--log t reader move g 3").stderr)
        consumer.close()
        self.clog("--log t@2 reader remove g")
        self.clog("group move t g --since " + middle)
        self.assertEqual(self.offsets(), [3, 3, 3])
        found = self.run_program([*kcat(QUICK), "-e", "-D", "", "t"])
        self.assertEqual(sorted(found.split()), [b"a", b"b", b"late"])
        self.assertEqual(self.door.ask("PUT", "/v1/topics/t/groups/g/offset", "first").json["changed"], 3)
        self.assertEqual(self.door.ask("PUT", "/v1/topics/t/groups/g/offset", "first").json["changed"], 0)
        self.assertEqual(self.door.get("/v1/topics?prefix=t").json["topics"][0]["readers"]["max_lag"], 12)
        self.clog("topic trim t --all")
        self.clog("group move t g end")
        self.assertEqual(self.offsets(), [3, 4, 5])
        stranger = Group(self)  # whose subscription is unreadable
        self.assertEqual(stranger.join(), 0)
        self.assertEqual(self.door.ask("DELETE", "/v1/topics/t/groups/g").status, 409)
        stranger.leave()
        self.clog("group remove t g")
        self.assertIn("has no group 'g'", self.clog("group move t g end", 1).stderr)

    def test_a_compacted_topic_grows_replays_its_kept_records_and_is_removed(self):
        topic, ask = "/v1/topics/t", self.door.ask
        self.clog("topic create t --partitions 2")
        ask("PUT", "/v1/logs/t@1/compact", "true")
        self.assertIs(self.door.get(topic).json["mixed_compaction"], True)
        self.assertEqual(ask("PUT", topic + "/compact", "true").json["changed"], 1)
        self.clog("topic create t --partitions 3")
        for log in "t", "t@2":
            for key in "aabc":
                ask("PUT", f"/v1/logs/{log}/keys/{key}", key)
            self.assertEqual(ask("POST", f"/v1/logs/{log}/compaction").json["cut"], 3)
        shown = {"compact": True, "expire_keys": False, "records": 6, "bytes": 6, "kept_records": 4, "kept_bytes": 4}
        self.assertLessEqual(shown.items(), self.door.get(topic).json.items())
        self.assertEqual(len(self.run_program([*kcat(QUICK), "-o", "beginning", "-e", "t"]).split()), 6)
        self.clog("--log t@2 reader remove g")
        for words, offset in ("first", 0), ("end", 4), ("--since 1h", 1):
            self.clog("group move t g " + words)
            self.assertEqual(self.offsets(), [offset, 0, offset])
        self.assertEqual(self.door.get(topic + "/groups/g").json["offsets"][0]["lag"], 3)
        ask("PUT", "/v1/logs/t@2/expire_keys", "true")
        self.assertIn("nothing was changed: t: cannot trim a compacted log", self.clog("topic trim t --all", 1).stderr)
        self.assertEqual(ask("DELETE", topic).status, 409)
        self.assertEqual(ask("DELETE", topic + "?force=true").json["changed"], 3)
        self.assertEqual(self.logs(), ["log"])

    @root_only
    def test_rights_are_checked_for_all_partitions_first(self):
        self.fill_topic(3)
        self.clog("topic create secret --partitions 2")
        for log in "t", "t@1", "t@2", "secret":
            self.clog(f"--log {log} reader create g")
        self.clog("--log t reader keep g yes")
        self.put("acl", "p, user:0, *, admin\np, user:0, *, consume\n"
                 f"p, user:{STRANGER}, t, consume\np, user:{STRANGER}, secret@1, produce\n")
        self.assertEqual([json.loads(line)["name"] for line in self.strange("topic list --json").stdout.splitlines()],
                         ["secret@1", "t"])
        self.assertNotIn("secret", self.strange("group list").stdout)
        self.assertIn("nothing was changed: t: ", self.strange("group move t g end", 1).stderr)
        self.assertEqual(self.offsets(), [0, 0, 0])
        for words in "topic show secret", "topic show missing", "topic retain t --age 1s", "topic remove t --force":
            self.assertRegex(self.strange(words, 1).stderr, f"user {STRANGER} (lacks the right|has no rights)")

    def strange(self, words, status=0):
        return self.clog(words, status, user=STRANGER)

    def test_a_backup_of_a_topic_has_all_partitions(self):
        self.fill_topic(3)
        self.clog("topic create t2")
        folder = os.path.join(self.member.folder, "backup")

        def backup(more=""):
            return self.clog(f"backup {folder} --log t {more}")

        self.assertIn("has 9 records in 4 logs", backup().stdout)
        restored = self.run_program([clog(), "restore", folder, folder + ".data", "--log", "t"])
        self.assertIn(b"9 records restored", restored)
        self.clog("topic trim t --all")
        trimmed = backup("--trim")
        self.assertIn("has 6 records", trimmed.stdout)
        self.assertIn("--trim-topic", trimmed.stderr)
        self.assertIn("has 0 records", backup("--trim-topic").stdout)

    def test_long_lists_come_in_pages(self):
        self.clog("topic create t --partitions 1001")
        self.assertEqual([row[0] for row in self.rows("topic show t")[4:]], ["t", *(f"t@{i}" for i in range(1, 1001))])
        self.assertEqual([log["name"] for log in self.door.get("/v1/topics/t?from=9&limit=2").json["logs"]],
                         ["t@9", "t@10"])
        self.assertIn("too many logs (at most 10,000", self.clog("topic create u --partitions 9000", 1).stderr)
        self.assertEqual(self.door.ask("PUT", "/v1/topics/u?partitions=10001").status, 400)
        self.assertEqual(self.door.get("/v1/topics").json["count"], 2)


class Followers(ClusterTest, Steps):
    certificates = False

    def add_member(self, number, *more):
        kafka = ("--kafka", f"{self.net}.{number}:{PORT}") if number < 3 else ()
        return super().add_member(number, "--http", f"{self.net}.{number}:8080", *kafka, *more)

    def test_followers_know_that_a_group_runs(self):
        self.fill_topic(2)
        self.let_lead(self.members[0])
        consumer = self.consumer(f"{self.net}.1:{PORT}")
        self.consume(consumer, 6)
        consumer.commit(asynchronous=False)
        follower, without_kafka = doors = [Door(f"{self.net}.{number}:8080") for number in (2, 3)]
        for door in doors:
            self.assertEqual(door.ask("PUT", "/v1/topics/t/groups/g/offset", "first").status, 409)
        group = follower.get("/v1/topics/t/groups/g").json
        self.assertEqual((group["state"], [one["partitions"] for one in group["members"]]), ("stable", [[0, 1]]))
        self.assertEqual(without_kafka.get("/v1/topics/t/groups/g").json["state"], "unknown")
        consumer.close()
        self.assertEqual(follower.get("/v1/groups").json["groups"][0]["state"], "empty")
        until(lambda: follower.ask("PUT", "/v1/topics/t/groups/g/offset?since=1h").status == 200, 30, "it is moved")
        self.assertEqual(without_kafka.get("/v1/topics/t/groups/g").json["lag"], 6)


if __name__ == "__main__":
    main()
