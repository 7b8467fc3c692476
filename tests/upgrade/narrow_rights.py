"""Narrow rights between versions: a member of 0.5.0 marks nothing as withheld, and its client knows no marks."""

import os

import released
import versions  # before the next ones: it puts tests/system on the path
from wait import until
from withheld_views import CLUSTER_FILES, DENIED, Furnished, files_of

OLD = released.build("0.5.0") + "/cmd/"


class OldMembers(Furnished):
    def new_member(self, name="one", *options):
        made = super().new_member(name, *options)
        command = made.command
        made.command = lambda: [OLD + "clogd", *command()[1:]]
        return made

    def test_a_new_client_finds_out_what_they_withhold(self):
        users = ["producer", "shipper", "monitor"]
        self.compare(self.by_clog, ["read 1..", "tail", "member list", "member list --json"],
                     users)
        until(lambda: self.by_clog_mount("producer", "log/first") == DENIED, 60, "the mount has asked about log")
        self.compare(self.by_clog_mount, [name for name in files_of("log") + CLUSTER_FILES if "status/" not in name],
                     users)
        for user, health, end in (("producer", "withheld", None), ("shipper", "withheld", 4),
                                  ("monitor", "voter_unreachable", 4)):
            status, = self.by_clog(user, "status --json")["rows"]
            self.assertEqual((status["health"], status["next"]), (health, end))
        self.assertEqual(self.by_clog_mount("producer", "status/health")[0], "withheld:")
        self.assertNotIn("clog_peer_up", repr(self.by_clog_mount("producer", "status/metrics")))


class OldClient(Furnished):
    def test_it_gets_the_true_health_and_what_it_got_before(self):
        status, = self.by_clog("producer", "status orders --json", OLD + "clog")["rows"]
        self.assertEqual((status["health"], status["next"]), ("voter_unreachable", 4))
        self.assertEqual({row["name"]: row["state"] for row in status["members"]},
                         {"n1": "leader", "n2": "follower", "n3": "unreachable"})
        topic, = self.by_clog("producer", "topic list --json", OLD + "clog")["rows"]
        self.assertEqual((topic["name"], topic["withheld"]), ("orders", ["readers"]))
        folder = os.path.basename(self.mount_for("producer"))
        rows = self.by_clog("producer", f"member list --mount {folder} --json", OLD + "clog")["rows"]
        self.assertEqual([(row["name"], row["lag"]) for row in rows], [("n1", None), ("n2", None), ("n3", None)])


if __name__ == "__main__":
    versions.members.main()
