"""A restarted member does not know at first which of its last records are committed: whoever asks for them waits."""

import os
import subprocess

import search_path  # noqa: F401
import member
from cluster import ClusterTest
from wait import until


class Undecided(ClusterTest):
    """Two members, which are both needed for a quorum."""

    count = 2
    certificates = False

    def test_what_was_acknowledged_is_never_missing_after_a_restart(self):
        one, two = self.members
        self.run_program(["sh", "-c", f"echo data >> {two.path('append')}"])
        for each in self.members:
            each.kill()
        two.launch()
        until(lambda: self.shows_log(two), what="the second member has its mount")
        commands = (["cat", two.path("records/0")], ["cat", two.path("log/stream")], ["ls", two.path("log/records")])
        readers = [self.spawn(command, stdout=subprocess.PIPE) for command in commands]
        one.launch()
        self.assertEqual([reader.communicate(timeout=30)[0] for reader in readers], [b"data\n", b"data\n", b"0\n"])

    def shows_log(self, which):
        """Whether its new mount answers."""
        try:
            return os.listdir(which.path("status")) != []
        except OSError:
            return False


if __name__ == "__main__":
    member.main()
