"""A list of all topics takes one pass over the logs. It must agree with what looking each topic up by name gives."""

import search_path  # noqa: F401
from http_client import Door
from kafka_raw import ADDRESS, Raw
from kafka_tables import ask
from member import MemberTest, main

LONG = "x" * 250  # too long for a topic
# Further partitions come both before and after the first.
LOGS = ("one", "three@2", "three@1", "three", "gap", "gap@1", "gap@3", "far", "far@99999", "headless@1", "log@1",
        LONG, LONG + "@1")
TOPICS = {"log": 2, "one": 1, "three": 3, "gap": 2, "far": 1}
LOOSE = ("gap@3", "far@99999", "headless@1", LONG, LONG + "@1")


class Listings(MemberTest):
    starts = False

    def setUp(self) -> None:
        super().setUp()
        self.member.options = ("--kafka", ADDRESS, "--http", "127.0.0.1:8080")
        self.member.start()
        self.door = Door("127.0.0.1:8080")
        for name in LOGS:
            self.assertEqual(self.door.ask("PUT", "/v1/logs/" + name).status, 201)

    def test_kafka_lists_the_partitions_up_to_the_first_gap(self) -> None:
        raw = Raw()
        self.addCleanup(raw.close)
        listed = ask(raw, "Metadata", topics=None).topics
        self.assertEqual({topic.name: len(topic.partitions) for topic in listed}, TOPICS)
        self.assertEqual(listed, ask(raw, "Metadata", topics=[{"name": topic.name} for topic in listed]).topics)

    def test_http_also_lists_the_logs_that_belong_to_no_topic(self) -> None:
        listed = self.door.get("/v1/topics").json["topics"]
        self.assertEqual([(topic["name"], topic["partitions"]) for topic in listed],
                         sorted({**TOPICS, **dict.fromkeys(LOOSE, 1)}.items()))
        listed = self.door.get("/v1/topics?prefix=three@").json["topics"]
        self.assertEqual([topic["name"] for topic in listed], ["three@1", "three@2"])


if __name__ == "__main__":
    main()
