"""A record of 1 MB takes seconds to cross a link that is slow one way. It crosses once, and consumers lose nothing."""

import json
import os
import subprocess
from typing import BinaryIO

import search_path  # noqa: F401
from cluster import PORT, ClusterTest, clog
from effort import thorough_only
from member import Member, main, mounts, read
from wait import until

GRPC = 8400
LARGE = b"x" * 1_000_000


def run(command: str) -> bytes:
    return subprocess.run(command, shell=True, check=True, timeout=30, stdout=subprocess.PIPE).stdout


class SlowLinks(ClusterTest):
    """The leader is n1."""

    certificates = False

    def add_member(self, number: int, *more: str) -> Member:
        return super().add_member(number, "--grpc", f"{self.net}.{number}:{GRPC}", *more)

    def narrow(self, match: str) -> None:
        """Packets that match share 1.3 Mbit/s."""
        self.addCleanup(run, "tc qdisc del dev lo root; nft delete table ip narrow")
        run("ip link set lo mtu 1500 gso_max_size 1500 && tc qdisc add dev lo root handle 1: htb &&"
            "tc class add dev lo parent 1: classid 1:1 htb rate 1300kbit &&"
            "tc qdisc add dev lo parent 1:1 handle 2: bfifo limit 30000 &&"
            "nft 'add table ip narrow; add chain ip narrow out { type filter hook output priority 0; };"
            f"""add rule ip narrow out {match} meta priority set "1:1"'""")

    def expect_once(self) -> None:
        queue, = (one for one in json.loads(run("tc -s -j qdisc show dev lo")) if one["kind"] == "bfifo")
        self.assertTrue(len(LARGE) < queue["bytes"] < 1.4 * len(LARGE), queue)

    def client_mount(self) -> str:
        path = self.member.folder + "/far"
        servers = ",".join(f"{self.net}.{number}:{GRPC}" for number in (1, 2, 3))
        self.spawn([clog(), "--server", servers, "mount", path], stderr=subprocess.DEVNULL)
        until(lambda: mounts(path))
        return path

    def consume(self, mount: str) -> list[BinaryIO]:
        """A worker and a holder get their input at the mount. Rivals wait at another member."""
        self.shell("cd mnt; mkdir jobs failed jobs/readers/{take,pending}; echo job >> jobs/append;"
                   "echo attempts=1 dead_letter=failed > jobs/readers/take/delivery")
        files: list[BinaryIO] = []
        for kind in "take", "pending":
            files.append(open(f"{mount}/jobs/readers/{kind}/{kind}", "r+b", buffering=0))
            self.addCleanup(files[-1].close)
            self.assertEqual(files[-1].read(), b"job\n")
            self.spawn(["cat", self.members[1].path("jobs/readers", kind, kind)], stdout=subprocess.DEVNULL)
        return files

    def expect_kept(self, files: list[BinaryIO]) -> None:
        for file in files:
            file.write(b"ok")
        self.assertEqual(read(self.member.path("failed/next")), b"0\n")
        self.assertEqual(self.member.told().count("event=leading"), 0)
        self.expect_once()

    def append(self, mount: str) -> None:
        handle = os.open(mount + "/append", os.O_WRONLY | os.O_APPEND)
        self.addCleanup(os.close, handle)
        os.write(handle, LARGE)

    def test_towards_the_leader(self) -> None:
        files = self.consume(self.members[2].mount)
        self.narrow(f"ip daddr {self.net}.1 tcp dport {PORT} tcp sport {self.port_of(self.members[2], 1)}")
        self.append(self.members[2].mount)
        self.expect_kept(files)

    def port_of(self, member: Member, number: int) -> str:
        """Of a member's connections to another one."""
        lines = run(f"ss -Htnp dst {self.address(number)}").decode().splitlines()
        ports = [line.split()[3].split(":")[1] for line in lines if f"pid={member.process.pid}," in line]
        return "{ " + ", ".join(ports) + " }"

    @thorough_only("tests/cluster has this case, too")
    def test_from_the_leader(self) -> None:
        files = self.consume(self.members[2].mount)
        self.narrow(f"ip daddr {self.net}.3 tcp dport {PORT}")
        self.append(self.members[2].mount)
        self.expect_kept(files)

    def test_from_a_client(self) -> None:
        mount = self.client_mount()
        files = self.consume(mount)
        self.narrow(f"tcp dport {GRPC}")
        self.append(mount)
        self.expect_kept(files)

    def test_to_a_client(self) -> None:
        mount = self.client_mount()
        files = self.consume(mount)
        self.append(self.member.mount)
        self.narrow(f"tcp sport {GRPC}")
        self.assertEqual(read(mount + "/records/0"), LARGE)
        self.expect_kept(files)

    @thorough_only("it takes long")
    def test_a_job_that_takes_longer_to_arrive_than_its_timeout(self) -> None:
        mount = self.client_mount()
        self.shell("cd mnt; mkdir failed log/readers/r;"
                   "echo timeout=2s attempts=1 dead_letter=failed > log/readers/r/delivery")
        self.append(self.member.mount)
        self.narrow(f"tcp sport {GRPC}")
        with open(mount + "/log/readers/r/take", "r+b", buffering=0) as take:
            self.assertEqual(take.read(), LARGE)
            self.expect_kept([take])


if __name__ == "__main__":
    main()
