"""A member that listens at its machine's own name, as /etc/hosts has it.

The test runs with an /etc/hosts of its own, on the network that member.main() makes.
"""

import os
import socket
import subprocess
import sys

import search_path  # noqa: F401
import member
from cluster import clog
from wait import until

MACHINE = "10.77.0.1"  # by which others reach this one


class OwnName(member.MemberTest):
    """One member, n1, at the name n1."""

    starts = False

    @classmethod
    def setUpClass(cls):
        subprocess.run(["ip", "address", "add", MACHINE + "/24", "dev", "lo"], check=True, timeout=20)

    def setUp(self):
        super().setUp()
        authority = self.member.folder + "/ca"
        for arguments in (("init", authority, "--cluster", "test"),
                          ("member", authority, "n1", "--host", "n1", "--out", self.member.folder + "/n1")):
            subprocess.run([clog(), "cert", *arguments], check=True, timeout=30, stdout=subprocess.DEVNULL)
        self.member.name = "n1"
        self.member.options = ("--tls", self.member.folder + "/n1", "--peer", "n1:7400", "--grpc", "n1:8400",
                               "--http", "n1:8080")

    def name(self, address):
        """Gives the machine's name an address."""
        with open("/etc/hosts", "w", encoding="ascii") as hosts:
            hosts.write(f"127.0.0.1 localhost\n{address} n1\n" if address else "127.0.0.1 localhost\n")

    def assert_reached(self, address, *ports):
        """The member takes connections there."""
        for port in ports:
            until(lambda: self.connects(address, port), what=f"somebody listens at {address}:{port}")

    def connects(self, address, port):
        """Whether somebody listens there."""
        try:
            socket.create_connection((address, port), 10).close()
            return True
        except ConnectionRefusedError:
            return False

    def test_others_reach_it_where_its_name_is_for_this_machine_alone(self):
        self.name("127.0.1.1")
        self.member.start()
        self.assert_reached(MACHINE, 7400, 8400, 8080)
        self.assert_told(self.member, "event=listening_everywhere", 3)
        self.assertEqual(member.read(self.member.path("self/address")), b"n1:7400\n")
        self.assertEqual(self.member.stop(), 0)

    def test_it_waits_for_a_name_that_nobody_knows_yet(self):
        self.name(None)
        self.member.options = self.member.options[:4]
        self.member.start()
        self.assert_told(self.member, "event=peer_address_unknown address=n1:7400")
        self.assertFalse(self.connects(MACHINE, 7400))
        self.name(MACHINE)
        self.assert_reached(MACHINE, 7400)
        self.shell("echo data >> mnt/append")
        self.assertEqual(self.member.stop(), 0)


if __name__ == "__main__":
    if os.environ.get("CLOG_APART") != "1":
        apart = ["unshare", "--mount", "--propagation", "private"]
        os.execvpe("unshare", [*apart, sys.executable, "-B", *sys.argv], os.environ | {"CLOG_APART": "1"})
    subprocess.run(["sh", "-ec", "mount -t tmpfs none /run;"
                    "touch /run/hosts /run/resolv.conf; mount --bind /run/hosts /etc/hosts;"
                    "mount --bind /run/resolv.conf /etc/resolv.conf"], check=True, timeout=20)
    member.main()
