"""Members that come back at other addresses: the others find them, appends go on, and all list the new addresses."""

import os
import subprocess

import search_path  # noqa: F401
from cluster import PORT, ClusterTest, clog
from member import main, read
from wait import until


class Moved(ClusterTest):
    """Three members, each of which can be restarted elsewhere."""

    certificates = False

    def move(self, number, *seeds):
        """Starts a member that was stopped at a new address, which it gives."""
        member, address = self.members[number - 1], f"{self.net}.{100 + number}:{PORT}"
        member.options = ("--peer", address, *(("--join", ",".join(seeds)) if seeds else ()))
        member.launch()
        return address

    def append(self, member, record):
        """Appends at a member, which may still have to find out who leads."""
        until(lambda: self.leader(member), 30, f"{member.name} knows who leads")
        with open(member.path("append"), "ab", buffering=0) as file:
            file.write(record)

    def wait_for_addresses(self, *addresses):
        """Waits until the members are listed where they are now, at each of them."""
        def listed(member):
            said = subprocess.run([clog(), "member", "list", "--mount", member.mount], capture_output=True, timeout=30,
                                  check=False, text=True).stdout.split()
            return all(address in said for address in addresses)
        until(lambda: all(map(listed, self.members)), 30, f"all list {', '.join(addresses)}")

    def test_one_comes_back_elsewhere(self):
        self.append(self.members[2], b"before\n")
        self.assertEqual(self.members[2].stop(), 0)
        new = self.move(3)  # it knows the others, and they hear from it
        self.append(self.members[2], b"after\n")
        self.wait_for_addresses(self.address(1), self.address(2), new)
        self.wait_for_equal_logs()
        self.assertEqual(read(self.members[0].path("log/stream")), b"before\nafter\n")

    def test_all_come_back_elsewhere(self):
        """The last one is told of the first, and another one leads: it is shown the way there."""
        self.append(self.member, b"before\n")
        if self.leading() is not self.members[1]:
            until(self.hand_over, 30, "n2 leads")
        for member in self.members:
            self.assertEqual(member.stop(), 0)
        first = self.move(1)
        second = self.move(2, first)
        until(lambda: self.leader(self.member), 30, "two of them have a leader")
        until(self.hand_over, 30, "n2 leads")
        third = self.move(3, first)
        for member in self.members:
            self.append(member, member.name.encode() + b"\n")
        self.wait_for_addresses(first, second, third)
        self.wait_for_equal_logs()
        self.assertEqual(read(self.member.path("log/stream")), b"before\nn1\nn2\nn3\n")

    def hand_over(self):
        """Makes n2 lead. False while it does not."""
        if self.leader(self.members[0]) == "n2":
            return True
        try:
            handle = os.open(self.member.path("cluster/n2/role"), os.O_WRONLY | os.O_TRUNC)
            try:
                os.write(handle, b"leader\n")
            finally:
                os.close(handle)
        except OSError:
            pass  # it cannot be done just now
        return False


if __name__ == "__main__":
    main()
