"""`failing` in pages, `waiting`, `wake` and `release TIME` at a new member whose leader is 0.4.0; and 0.4.0's clog
on a reader with scheduled jobs.

    waiting_040.py build/cmd/clogd
"""

import json

import under_load
import versions  # before the next one: it puts tests/system on the path
from http_client import Door
from versions import NEW, OLD, program, until

READER = "/v1/logs/log/readers/r"


class Mixed(under_load.Serving):
    def add_member(self, number, *more):
        return super().add_member(number, "--http", f"{self.net}.{number}:7480")

    def clog(self, version, words, **options):
        return self.run_program([program(version), "--server", self.servers(8400, self.members[1:2]), *words.split()],
                                **options)

    def test_a_new_member_tells_what_its_leader_cannot_do(self):
        old, new, last = self.members
        door = Door(f"{self.net}.2:7480")

        def hand_back(word):
            receipt = door.ask("POST", READER + "/take").headers["Clog-Receipt"]
            return door.post(f"{READER}/{word}?receipt={receipt}", '{"pause_ms":3600000}', "application/json")

        def failing(query):
            page = door.get(f"{READER}/failing?{query}").json
            return [row["offset"] for row in page["failing"]], page.get("next_offset")
        self.clog(OLD, "append --lines", feed=b"a\nb\nc\nd\n")
        self.clog(OLD, "reader create r")
        self.clog(OLD, "reader delivery r in_flight=4 retry=1h")
        self.hand_over(new, NEW)
        self.let_lead(old)
        self.assertEqual([hand_back("retry").status for _ in range(3)], [204] * 3)
        self.assertEqual([failing("from=0"), failing("limit=2")], [([0, 1, 2], None), ([0, 1], 2)])
        self.assertIn(b"support paged listings of failing records", door.get(READER + "/failing?from=2").body)
        self.assertEqual(door.get(READER).json["waiting"], 3)
        for answer in door.get(READER + "/waiting"), door.ask("POST", READER + "/wake", "all"), hand_back("release"):
            self.assertEqual((answer.status, answer.json["error"]["code"]), (409, "EPROTONOSUPPORT"), answer.body)

        for member in old, last:
            self.hand_over(member, NEW)
        until(lambda: hand_back("release").status == 204, what="all members can raise the level")
        until(lambda: door.get(READER).json["waiting"] == 4, what="it is counted")
        self.assertEqual(failing("from=2"), ([2], None))
        self.assertEqual(self.clog(OLD, "reader failing r").count(b"attempts=1"), 3)
        listed = json.loads(self.clog(OLD, "reader list --json"))
        self.assertEqual((listed["lag"], listed["failing"]), (4, 3))


if __name__ == "__main__":
    versions.main("0.4.0")
