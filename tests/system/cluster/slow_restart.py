"""A member starts again while its kernel still sends, over a slow link, what the previous process wrote."""

import json

import search_path  # noqa: F401
import slow_links
from cluster import PORT, ClusterTest
from copied_disk import health
from member import main, read
from slow_links import LARGE, run
from wait import until

UNSENT_SIZE = 100_000  # the link needs twice as long for this as a refused process would need to give up


class SlowRestart(ClusterTest):
    """n3's connection to the leader, n1, is slow and stays so."""

    certificates = False
    election_ms = 3000  # n1 must stay the leader
    port_of = slow_links.SlowLinks.port_of

    def congest(self) -> None:
        """Returns when n3's socket holds much of a large append."""
        ports = self.port_of(self.members[2], 1)
        self.addCleanup(run, "tc qdisc del dev lo root; nft delete table ip narrow")
        run("ip link set lo mtu 1500 gso_max_size 1500 && tc qdisc add dev lo root handle 1: htb &&"
            "tc class add dev lo parent 1: classid 1:1 htb rate 130kbit &&"
            "tc qdisc add dev lo parent 1:1 handle 2: bfifo limit 9000 &&"
            "nft 'add table ip narrow; add chain ip narrow out { type filter hook output priority 0; };"
            f"""add rule ip narrow out tcp dport {PORT} tcp sport {ports} meta priority set "1:1"'""")
        with open(self.member.folder + "/large", "wb") as large:
            large.write(LARGE)
        self.spawn(["sh", "-c", f"dd if=large bs=1M >> {self.members[2].path('append')} 2> /dev/null"])
        until(lambda: self.unsent() > UNSENT_SIZE, 60, "the socket is full")

    def unsent(self) -> int:
        """The bytes in the fullest socket to n1."""
        lines = run(f"ss -Htn state all dst {self.address(1)}").decode().splitlines()
        return max(int(line.split()[2]) for line in lines)

    def crossed(self) -> int:
        """The bytes that have crossed the slow link."""
        queue, = (one for one in json.loads(run("tc -s -j qdisc show dev lo")) if one["kind"] == "bfifo")
        return int(queue["bytes"])

    def assert_back(self) -> None:
        third = self.members[2]
        until(lambda: "event=duplicate_" in third.told() or health(third) == "ok\n", 60, "n3 is back")
        self.assertNotIn("event=duplicate_", third.told())
        self.shell(f"echo back >> {third.path('append')}")
        self.assertIn(b"back\n", read(self.member.path("log/stream")))
        self.assertNotIn("event=duplicate_", third.told())


class Restarts(SlowRestart):
    def test_after_a_crash(self) -> None:
        self.congest()
        self.members[2].kill()
        self.members[2].launch()
        self.assert_back()

    def test_after_a_crash_at_a_new_address(self) -> None:
        self.congest()
        self.members[2].kill()
        self.members[2].options = ("--peer", self.address(4), "--join", self.address(1))
        self.members[2].launch()
        self.assert_back()

    def test_after_a_reload(self) -> None:
        self.congest()
        self.members[2].hand_over()
        self.assert_back()


class RestartsWithCertificates(SlowRestart):
    certificates = True
    test_after_a_crash = Restarts.test_after_a_crash


if __name__ == "__main__":
    main()
