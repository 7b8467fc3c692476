"""A majority of the members is lost for good: one that is left becomes a cluster of its own, with all that it has, and
the others join it again."""

import os
import shutil
import subprocess

import search_path  # noqa: F401
from cluster import ClusterTest, clog
from member import main, read
from wait import until


class Recovery(ClusterTest):
    """One of two is lost."""

    limit_s = 90
    count = 2
    certificates = False

    def recover(self, *words, status=0):
        """Runs clog recover on the folder of the member that is left, and gives what it said."""
        done = subprocess.run([clog(), "recover", self.left.data, *words], stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, timeout=30, check=False, text=True)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def append(self, member, text):
        with open(member.path("append"), "ab", buffering=0) as append:
            append.write(text)

    def test_one_that_is_left_goes_on_and_the_others_join_it(self):
        lost, self.left = self.members[0], self.members[-1]
        self.append(lost, b"before\n")
        self.wait_for_equal_logs()  # the majority that has committed it need not include the one that is left
        until(lambda: os.path.exists(self.left.data + "/heard"), 20, "it is written down that there is a leader")
        self.assertIn("the data folder is in use by clogd", self.recover(status=1))
        for member in self.members[:-1]:
            member.kill()
        self.assertEqual(self.left.stop(), 0)

        said = self.recover()
        self.assertIn(f"member        {self.left.name}\n", said)
        self.assertIn("next offset   1\n", said)
        self.assertRegex(said, r"heard leader  \d+-\d+-\d+T")
        self.assertNotIn("warning", said)
        self.recover("--yes")
        self.left.start()
        self.append(self.left, b"after\n")
        self.assertEqual(read(self.left.path("log/stream")), b"before\nafter\n")

        lost.launch()
        until(lambda: "different clusters, which cannot be merged" in lost.told(), 20,
              "an old member is refused, and says why")
        lost.kill()
        self.assertEqual(self.voters(self.left), 1)

        shutil.rmtree(lost.data)
        lost.options += ("--join", self.address(self.count))
        lost.launch()
        self.wait_for_voters(2)
        self.append(lost, b"together\n")
        for member in (lost, self.left):
            until(lambda path=member.path("log/stream"): read(path) == b"before\nafter\ntogether\n", 20, "all is there")
            self.assertEqual(member.stop(), 0)
        done = subprocess.run([clog(), "verify", lost.data, self.left.data], stdout=subprocess.PIPE, timeout=30,
                              check=False, text=True)
        self.assertRegex(done.stdout, r": [23] records compared, the same\n$")
        self.assertEqual(done.returncode, 0)


class Restore(ClusterTest):
    count = 2
    certificates = False

    def test_a_member_that_had_joined_is_told_how_to_keep_the_records(self):
        first, added = self.members
        self.shell("echo saved >> mnt/append")
        self.assertEqual(first.stop(), 0)
        first.options += ("--grpc", f"{self.net}.1:8400")
        first.start()
        self.run_program([clog(), "--server", first.options[-1], "backup", added.folder + "/copy"])
        for member in self.members:
            member.kill()
            shutil.rmtree(member.data)
        self.run_program([clog(), "restore", added.folder + "/copy", added.data, "--name", added.name])
        added.launch()
        self.assertNotEqual(added.process.wait(20), 0)
        self.assertIn("remove the 'join' setting to keep its records", added.told())
        self.assertNotIn("empty", added.told())

        usual, at = added.options, added.options.index("--join")
        added.options = usual[:at] + usual[at + 2:]
        added.start()
        first.options += ("--join", self.address(2))
        first.launch()
        self.wait_for_voters(2)
        self.assertEqual(added.stop(), 0)
        added.options = usual
        added.start()
        self.assertEqual([read(one.path("log/stream")) for one in self.members], [b"saved\n"] * 2)


class OneOfThree(Recovery):
    """Two of three are lost."""

    count = 3


if __name__ == "__main__":
    main()
