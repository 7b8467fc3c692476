"""The leader's filesystem is frozen: another member takes over, and the first one keeps answering."""

import os
import subprocess

import search_path  # noqa: F401
from cluster import ClusterTest
from member import main, read
from wait import until


def run(*command):
    subprocess.run(command, check=True, timeout=60)


def health(member):
    return read(member.path("status/health")).decode()


class HungDisk(ClusterTest):
    certificates = False

    def add_member(self, number, *more):
        member = super().add_member(number, *more)
        if number == 1:
            image = member.folder + "/image"
            run("mkfs.ext4", "-q", "-E", "nodiscard", image, "400M")
            os.mkdir(member.data)
            run("mount", "-o", "loop", image, member.data)
        return member

    def append(self, member, record):
        with open(member.path("append"), "ab", buffering=0) as file:
            file.write(record)

    def test_appends_go_on_and_health_tells(self):
        hung, second, third = self.members
        self.append(second, b"before\n")
        self.assertEqual(self.leader(second), "n1")
        run("fsfreeze", "-f", hung.data)
        try:
            # Neither may reach its deadline of 10 s.
            self.append(second, b"first\n")
            self.append(third, b"second\n")
            until(lambda: "disk is hanging" in health(hung), what="it says so, from a loop that still runs")
            until(lambda: "member 'n1' has an unresponsive disk" in health(second), what="the others say so")
            self.assertEqual(read(hung.path("records/0")), b"before\n")
            self.assert_told(hung, "event=leader_resigns", 1)
        finally:
            run("fsfreeze", "-u", hung.data)
        until(lambda: all(health(member) == "ok\n" for member in self.members), 30, "all are well again")
        self.assertEqual(read(hung.path("log/stream")), b"before\nfirst\nsecond\n")


if __name__ == "__main__":
    main()
