"""Nothing that a mount has acknowledged goes back when the next clogd takes it over, even if no leader answers."""

import os
import signal
import struct
import subprocess

import search_path  # noqa: F401
import member
from cluster import ClusterTest
from keeper import KeptMember
from wait import until

# A change, a command that shows it without asking the leader, and its output. N differs from round to round.
CHANGES = (
    ("mkdir N", "ls | grep -x N", "N\n"),
    ("seq 3 >> N/lines", "cat N/stream N/records/2", "1\n2\n3\n3\n"),
    ("echo 1 > N/first", "cat N/first N/stream", "1\n2\n3\n"),
    ("echo bytes=1G > N/retention", "cat N/retention", "bytes=1GiB\n"),
    ("echo 3 > N/first; rmdir N", "ls | grep -cx N; true", "0\n"),
    ("echo 'p, cert:N, log, consume' > acl", "cat acl", "p, cert:N, log, consume\n"),
)


class State(ClusterTest):
    """Two members, which are both needed for a quorum."""

    count = 2
    certificates = False

    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, *options))
        return self.members[-1]

    def give_up(self):
        super().give_up()
        for each in self.members:
            each.keeper.drop()

    def crash(self, one):
        """Kills a member and starts its successor."""
        times = one.told().count("event=started")
        until(lambda: "applied" in one.keeper.kept, what="its descriptors are stored")
        one.kill()
        one.launch()
        until(lambda: one.told().count("event=started") > times, 60, "the next process has started")

    def test_each_kind_of_change_stays(self):
        other, one = self.members
        for name, replace in (("reloaded", KeptMember.hand_over), ("crashed", self.crash)):
            for row in CHANGES:
                change, look, shown = (text.replace("N", name) for text in row)
                self.shell(change, cwd=one.mount)
                other.process.send_signal(signal.SIGSTOP)
                replace(one)
                self.assertEqual(self.shell(look, cwd=one.mount).decode(), shown, change)
                other.process.send_signal(signal.SIGCONT)

    def test_a_readers_place_stays(self):
        other, one = self.members
        self.shell("seq 3 >> log/lines; mkdir log/readers/r; echo 2 > log/readers/r/offset", cwd=one.mount)
        other.kill()
        one.hand_over()
        until(lambda: one.told().count("event=health") and self.leader(one) is None, what="it misses the leader")
        self.assertEqual(member.read(one.path("log/readers/r/offset")), b"2\n")

    def test_a_note_that_does_not_fit_the_log_commits_nothing(self):
        leader, other = self.members
        self.shell("echo first >> append", cwd=leader.mount)
        applied = int(member.read(leader.path("status/commit")))
        other.kill()
        writer = self.spawn(["sh", "-c", "echo second >> append"], cwd=leader.mount, stderr=subprocess.DEVNULL)
        until(lambda: writer.poll() is not None or int(member.read(leader.path("self/match"))) > applied,
              what="the entry is on the leader's disk alone, or it leads no more")
        # The next entry with this one's checksum: as if the note were about another log.
        note = leader.keeper.kept["applied"]
        os.pwrite(note, struct.pack("Q", struct.unpack("Q", os.pread(note, 8, 0))[0] + (1 << 32)), 0)
        self.crash(leader)
        self.assertLessEqual(int(member.read(leader.path("status/commit"))), applied)

    def test_a_log_that_was_created_during_the_change_is_found(self):
        third = self.add_member(3)
        third.launch()
        self.wait_for_voters(3)
        third.kill()
        os.mkdir(self.member.path("new"))
        third.launch()
        self.assert_told(third, "event=started", 2)
        self.assertTrue(os.path.isdir(third.path("new")))


if __name__ == "__main__":
    member.main()
