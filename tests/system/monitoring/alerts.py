"""Prometheus watches three members by the files in deploy/: its alerts say what is wrong, and when that is over, and
every panel of the dashboard has data."""

import json
import os
import re
import shutil
import subprocess
import urllib.error
import urllib.parse
import urllib.request

import search_path  # noqa: F401
import member
from cluster import ClusterTest, clog
from wait import until

DEPLOY = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..", "deploy")
SERVER = "127.0.0.1:9090"
DISK_SIZE = 150 << 20  # bytes of the third one's, in memory: room for two segments
LARGE = b"x" * 1000000


def text(path):
    """A file of deploy/."""
    with open(os.path.join(DEPLOY, path), encoding="utf-8") as file:
        return file.read()


def expressions():
    """What the dashboard asks, by its panels' titles."""
    for panel in json.loads(text("grafana/clog.json"))["panels"]:
        for target in panel.get("targets", []):
            yield panel["title"], target["expr"].replace("$__rate_interval", "10s").replace("$cluster", "main")


class Alerts(ClusterTest):
    """Three members with certificates and HTTP, the third on a disk of its own, and a Prometheus."""

    limit_s = 120

    def add_member(self, number, *more):
        own = f"{self.net}.{number}"
        made = super().add_member(number, "--http", own + ":8443", "--grpc", own + ":8400", *more)
        if number == 3:
            os.mkdir(made.data)
            subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={DISK_SIZE}", "tmpfs", made.data], check=True,
                           timeout=20)
        return made

    def start_prometheus(self):
        """As docs/operate/monitoring.md has it, with this test's names."""
        folder, authority = self.member.folder + "/prometheus", self.authority.name
        self.cert("client", authority + "/ca", "ops", "--out", authority + "/ops")
        os.mkdir(folder)
        self.run_program([clog(), "--server", f"{self.net}.1:8400", "--tls", authority + "/ops", "token", "create",
                          "prometheus", "--grant", "observe", "--ttl", "90d", "--out", folder + "/prometheus.token"])
        shutil.copy(authority + "/ops/ca.pem", folder)
        shutil.copy(os.path.join(DEPLOY, "prometheus", "clog.rules.yml"), folder)
        settings = re.sub(r"n(\d)\.example", self.net + r".\1", text("prometheus/prometheus.yml"))
        with open(folder + "/prometheus.yml", "w", encoding="utf-8") as file:
            file.write(settings)
        with open(folder + "/said", "wb") as said:
            self.spawn(["prometheus", "--config.file", folder + "/prometheus.yml", "--storage.tsdb.path",
                        folder + "/data", "--web.listen-address", SERVER], stdout=said, stderr=said)

    def ask(self, expression):
        """What Prometheus answers: labels and values. None while it does not."""
        query = urllib.parse.urlencode({"query": expression})
        try:
            with urllib.request.urlopen(f"http://{SERVER}/api/v1/query?{query}", timeout=20) as answer:
                return json.load(answer)["data"]["result"]
        except urllib.error.HTTPError as error:
            self.assertEqual(error.code, 503, f"{expression}: {error.read().decode()}")
        except urllib.error.URLError:  # it does not listen yet
            pass
        return None

    def firing(self):
        """The alerts that fire, each with the member that it is about."""
        found = [alert["metric"] for alert in self.ask('ALERTS{alertstate="firing"}') or []]
        return {(labels["alertname"], labels.get("peer") or labels.get("instance", "").removesuffix(":8443"))
                for labels in found}

    def wait_for_alerts(self, *expected):
        """Waits until these fire, whatever else does."""
        until(lambda: set(expected) <= self.firing(), 30, f"{expected} fire")

    def wait_for_peace(self):
        """Waits until all members answer, and nothing fires."""
        until(lambda: len(self.ask('up{job="clog"} == 1') or []) == 3 and not self.firing(), 60,
              "all members answer, and no alert fires")

    def test_what_is_wrong_is_told(self):
        small = self.members[2]
        address = {one: f"{self.net}.{one.name[1]}" for one in self.members}
        self.start_prometheus()
        self.wait_for_peace()
        os.mkdir(self.member.path("log/readers/billing"))
        os.mkdir(self.member.path("failed"))
        with open(self.member.path("log/readers/billing/delivery"), "wb", buffering=0) as file:
            file.write(b"attempts=3 dead_letter=failed")
        for one in self.members * 5:
            with open(one.path("append"), "wb", buffering=0) as file:
                file.write(b"record")
        with self.assertRaises(OSError), open(self.member.path("append"), "wb", buffering=0) as file:
            file.write(bytes(1044481))
        until(lambda: self.ask('clog_append_errors_total{reason="too_large"} == 1'), 10,
              "the record is counted as too large")
        for title, expression in expressions():
            with self.subTest(panel=title, expression=expression):
                until(lambda asked=expression: any(sample["value"][1] != "NaN" for sample in self.ask(asked)), 10,
                      "the panel has data")

        # The third one's disk is full, and then a larger one.
        def grow():
            with open(self.member.path("append"), "wb", buffering=0) as file:
                file.write(LARGE)
            return ("ClogDiskFull", address[small]) in self.firing()
        until(grow, 60, "the full disk is told of")
        subprocess.run(["mount", "-o", f"remount,size={10 * DISK_SIZE}", small.data], check=True, timeout=20)
        self.wait_for_peace()

        # A member is killed, then a second one: there is no majority. They come back.
        leader = self.leading()
        first, second = (one for one in self.members if one is not leader)
        first.kill()
        self.wait_for_alerts(("ClogMemberDown", address[first]), ("ClogPeerDown", first.name))
        with open(leader.path("append"), "wb", buffering=0) as file:
            file.write(b"what it lacks")
        gone = f'{{peer="{first.name}", instance="{address[leader]}:8443"}}'
        until(lambda: self.ask(f"clog_peer_lag_entries{gone} > 0 and clog_peer_last_contact_seconds{gone} > 1"), 20,
              "the leader tells how far behind the member is, and since when it is silent")
        second.kill()
        self.wait_for_alerts(("ClogNoLeader", ""), ("ClogMemberDown", address[second]))
        first.launch()
        second.launch()
        self.wait_for_peace()
        self.assertTrue(self.ask("sum(clog_elections_total) > 0"))


if __name__ == "__main__":
    member.main()
