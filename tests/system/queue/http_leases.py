"""The leases of HTTP's workers and consumers over reloads and restarts."""

import json

import search_path  # noqa: F401
import member
from http_calls import HttpTest
from http_client import Door
from http_logs import ORDERS, MembersTest
from http_readers import BYTES, READER, ack, fill, holders, say, work
from keeper import KeptMember
from wait import until

LONG = "wait=60&lease=600"
AUDIT = ORDERS + "/readers/audit"


class Unmounted(KeptMember):
    """A member without a mount, whose descriptors are kept as by systemd."""

    def command(self):
        return [word for word in super().command() if word not in ("--mount", self.mount)]


class Alone(HttpTest):
    """A cluster of one."""

    starts = False

    def setUp(self):
        super().setUp()
        self.member = Unmounted("one", *self.member.options)
        self.members.append(self.member)
        self.member.launch()
        self.assert_told(self.member, "event=started")
        fill(self.door)
        self.door.ask("PUT", READER + "/delivery", "in_flight=8")

    def test_leases_outlast_reloads_and_every_word_counts(self):
        door = self.door
        door.ask("PUT", AUDIT)
        held = door.ask("POST", f"{AUDIT}/next?{LONG}", **BYTES)
        jobs = [work(door, LONG) for _ in range(4)]
        self.member.hand_over()
        self.member.hand_over()
        self.refuse(door.ask("POST", AUDIT + "/next?wait=4"), 409, "EBUSY")  # longer than a new leader's grace
        self.assertEqual((work(door).status, holders(door)), (204, [(offset, 1, "user:0") for offset in range(4)]))
        for word, job in zip(("working", "ok", "release", "retry", "fail"), (jobs[0], *jobs)):
            self.assertEqual(say(door, word, job).status, 204, word)
        again = [work(door, LONG) for _ in range(3)]
        self.assertEqual({job.body: job.headers["Clog-Attempt"] for job in again}, {b"b": "1", b"c": "2", b"d": "2"})
        self.assertEqual(door.ask("POST", AUDIT + "/next" + ack(held), **BYTES).body, b"b")

    def test_a_lease_still_ends_with_its_time_or_its_token(self):
        door = self.door
        for name in "revoked", "valid":
            made = door.post("/v1/tokens", json.dumps({"name": name, "grants": ["consume"]}), "application/json")
            door.ask("POST", f"{READER}/take?{LONG}", Authorization="Bearer " + made.json["token"])
        work(door, LONG)
        work(door, "wait=60&lease=2")
        self.member.hand_over()
        self.assertEqual(work(door, LONG).body, b"d")
        self.assertEqual([row[2] for row in holders(door)], ["token:revoked", "token:valid", "user:0", "user:0"])
        door.ask("DELETE", "/v1/tokens/revoked")
        self.assertEqual([work(door, LONG).body, work(door).status], [b"a", 204])

    def test_a_worker_goes_on_with_a_new_token_after_a_revocation(self):
        door = self.door
        made = door.post("/v1/tokens", json.dumps({"name": "old", "grants": ["consume"]}), "application/json")
        token = {"Authorization": "Bearer " + made.json["token"]}
        job = door.ask("POST", f"{READER}/take?{LONG}", **token)
        door.ask("PUT", AUDIT)
        door.ask("POST", f"{AUDIT}/next?{LONG}", **token)
        door.ask("DELETE", "/v1/tokens/old")
        self.assertEqual(door.ask("POST", f"{AUDIT}/next?{LONG}").status, 200, "the member has seen the revocation")
        self.assertEqual([say(door, word, job).status for word in ("working", "ok")], [204, 204])

    def test_a_restart_that_keeps_the_descriptors_keeps_the_leases(self):
        work(self.door, LONG)
        keeper = self.member.keeper
        keeper.settle()
        kept, keeper.kept = keeper.kept, {}  # without D-Bus, clogd assumes a final stop and has them closed
        self.assertEqual(self.member.stop(), 0)
        keeper.settle()
        keeper.kept = kept
        self.member.launch()
        self.assert_told(self.member, "event=started", 2)
        until(lambda: holders(self.door) == [(0, 1, "user:0")], what="the new process holds the job")


class Members(MembersTest):
    """Three members."""

    certificates = False
    election_ms = 1000  # a reload may then take 5 s

    def test_jobs_outlast_reloads_of_a_follower_and_the_leader(self):
        self.let_lead(self.member)
        doors = [Door(f"{self.net}.{number}:7480") for number in (1, 2, 3)]
        fill(doors[0])
        doors[0].ask("PUT", READER + "/delivery", "in_flight=8")
        jobs = [work(door, LONG) for door in doors[:2] * 2]
        self.members[1].hand_over()
        self.members[0].hand_over()
        self.assertEqual(work(doors[2], "wait=7").status, 204)
        for word, job, at in zip(("ok", "working", "retry", "release"), jobs, (0, 1, 2, 0)):
            self.assertEqual(say(doors[at], word, job).status, 204, word)


if __name__ == "__main__":
    member.main()
