"""Copies of a member's data folder: putting an old one back loses no acknowledged record, and one that runs beside the
original is kept out."""

import os
import shutil
import subprocess
import threading

import search_path  # noqa: F401
from cluster import ClusterTest
from member import main, read
from wait import until


def copy(source, target):
    """As an operator copies a folder."""
    subprocess.run(["cp", "-a", source, target], check=True, timeout=30)


def health(member):
    """What a member says of itself."""
    try:
        return read(member.path("status/health")).decode()
    except OSError:
        return ""


class CopiedDisk(ClusterTest):
    certificates = False

    def append(self, member, record):
        """Appends at a member that may just have lost its leader."""
        until(lambda: self.leader(member), 30, f"{member.name} knows who leads")
        with open(member.path("append"), "ab", buffering=0) as file:
            file.write(record)

    def test_an_old_copy_is_put_back_while_who_knows_better_is_away(self):
        first, second, third = self.members
        self.append(first, b"before\n")
        self.wait_for_equal_logs()
        self.assertEqual(third.stop(), 0)
        copy(third.data, third.folder + "/old")
        third.launch()
        self.wait_for_voters(3)
        self.assertEqual(second.stop(), 0)
        acknowledged = [b"acknowledged %d\n" % i for i in range(3)]
        for record in acknowledged:
            self.append(first, record)
        for member in (third, first):
            self.assertEqual(member.stop(), 0)
        shutil.rmtree(third.data)
        os.rename(third.folder + "/old", third.data)

        # Two of three, of which one has forgotten what the other never had: they elect nobody.
        second.launch()
        third.launch()
        until(lambda: "event=probation " in third.told() and "may be incomplete or outdated" in health(third), 30,
              "n3 notices")
        late = threading.Thread(target=self.append, args=(second, b"late\n"), daemon=True)
        late.start()
        until(lambda: all("event=peer_connected" in member.told().rpartition("event=started")[2]
                          for member in (second, third)), 30, "they hear each other")
        self.assertEqual([self.leader(second), self.leader(third)], [None, None])
        first.launch()
        late.join(40)
        self.append(third, b"after\n")
        self.wait_for_equal_logs()
        for member in self.members:
            self.assertEqual(read(member.path("log/stream")),
                             b"".join([b"before\n", *acknowledged, b"late\n", b"after\n"]), member.name)
        until(lambda: health(third) == "ok\n", 30, "n3 is as good as the others again")

    def test_a_copy_that_runs_beside_the_original_is_kept_out(self):
        original = self.members[1]
        # Each leader hears the original. A member that had not yet would admit the copy, since that came first.
        self.let_lead(self.members[2])
        self.append(original, b"0\n")
        twin = self.new_member("n2", "--peer", self.address(4))
        until(lambda: os.path.exists(original.data + "/log/prepared.store"), 30, "no file is being renamed")
        copy(original.data, twin.data)
        twin.launch()
        for i in range(1, 4):
            self.append(original, b"%d\n" % i)
        for one, other in ((original, self.address(4)), (twin, self.address(2))):
            until(lambda m=one, a=other: f"event=duplicate_member name=n2 address={a}" in m.told(), 30,
                  "an event tells of the other one")
            until(lambda m=one, a=other: "member is running twice" in health(m) and a in health(m), 30,
                  "health names the other one")
        self.append(original, b"4\n")
        self.assert_told(twin, "event=duplicate_shut_out", 1)
        # The copy does not take the original's place.
        self.assertEqual(original.stop(), 0)
        until(lambda: "n2 cannot be reached" in health(self.members[0]), 30, "the others miss the original")
        original.launch()
        until(lambda: health(original) == "ok\n", 30, "the original is back")
        self.assertIn("member is running twice", health(twin))
        self.assertNotIn("event=probation", original.told())
        self.assertEqual(twin.stop(), 0)
        until(lambda: health(original) == "ok\n", 30, "it is over")
        self.append(original, b"5\n")
        self.assertEqual(read(original.path("log/stream")), b"0\n1\n2\n3\n4\n5\n")


if __name__ == "__main__":
    main()
