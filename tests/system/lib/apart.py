"""A cluster whose members have a network each: a namespace with a cable to the test's bridge. What is cut there is cut
for that member alone."""

import os
import subprocess

import unit_user
from cluster import PORT, ClusterTest
from member import Member
from wait import until

NET = "10.98.0"


def run(*command, feed=None):
    """Runs a program that has nothing to say."""
    subprocess.run(command, input=feed, text=True, check=True, timeout=30)


class Apart(Member):
    """A member in a network namespace, which a process holds."""

    holder = None

    def command(self):
        return super().command() if unit_user.WANTED else [*self.inside(), *super().command()]

    def as_unit(self, command):
        return [*self.inside(), *super().as_unit(command)]  # only root can enter it

    def inside(self):
        """What runs a program in its network."""
        return ["nsenter", f"--net=/proc/{self.holder.pid}/ns/net"]

    def connect(self, address):
        """Makes the namespace, and gives it the address."""
        self.holder = subprocess.Popen(["unshare", "--net", "sleep", "infinity"])
        own = os.readlink("/proc/self/ns/net")
        until(lambda: os.readlink(f"/proc/{self.holder.pid}/ns/net") != own, what="it has a network of its own")
        run("ip", "link", "add", self.name, "type", "veth", "peer", "name", "eth0", "netns", str(self.holder.pid))
        run("ip", "link", "set", self.name, "master", "bridge", "up")
        run(*self.inside(), "ip", "address", "add", f"{address}/24", "dev", "eth0")
        run(*self.inside(), "ip", "link", "set", "lo", "up")
        run(*self.inside(), "ip", "link", "set", "eth0", "up")

    def cut(self):
        """Nothing that members say to each other comes in or goes out any more."""
        run(*self.inside(), "nft", "-f", "-", feed="".join(
            f"add table ip cut\nadd chain ip cut {way} {{ type filter hook {way} priority 0; }}\n"
            f"add rule ip cut {way} tcp dport {PORT} drop\nadd rule ip cut {way} tcp sport {PORT} drop\n"
            for way in ("input", "output")))

    def mend(self):
        """Its network is whole again."""
        run(*self.inside(), "nft", "delete", "table", "ip", "cut")

    def close(self):
        super().close()
        if self.holder:
            subprocess.run(["ip", "link", "delete", self.name], check=False, timeout=30)
            self.holder.kill()
            self.holder.wait(20)


class ApartTest(ClusterTest):
    """A test with such members."""

    def network(self):
        run("ip", "link", "add", "bridge", "type", "bridge")
        self.addCleanup(run, "ip", "link", "delete", "bridge")
        run("ip", "link", "set", "bridge", "up")
        run("ip", "address", "add", NET + ".254/24", "dev", "bridge")
        return NET

    def new_member(self, name="one", *options):
        if name == "one":
            return super().new_member(name, *options)
        new = Apart(name, *options)
        self.members.append(new)
        new.connect(f"{NET}.{name[1:]}")
        return new
