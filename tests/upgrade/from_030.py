"""under_load.py from 0.3.0, whose members know neither each other's versions nor a command to raise the level.

    from_030.py build/cmd/clogd
"""

import json
import os

import under_load
import versions
from versions import NEW, NUMBERS, OLD, program, read


class UnderLoad(under_load.UnderLoad):
    delivery = "in_flight=4"
    top_level = 3

    def assert_status(self, status):
        answering = next(one for one in self.members if one.name == status["server"])
        self.assertEqual({one["name"]: one["version"] for one in status["members"]},
                         {one.name: NUMBERS[one.version] if answering.version == NEW else None
                          for one in self.members})
        self.assertEqual(status["level"], 3)
        old = "|".join(one.name for one in self.members if one.version == OLD)
        if answering.version == NEW and old:
            self.assertRegex(status["level_text"], f"^cannot be raised to 5: member ({old}) runs clog 0.3.0")
        else:
            self.assertNotIn("cannot", status["level_text"] or "")


class Levels(under_load.Serving):
    def test_one_upgraded_member_raises_the_level_and_can_go_back(self):
        last = self.members[-1]
        command = [program(NEW), "--server", self.servers(8400, [last])]
        self.assertIn(b"\nlevel    1\n", self.run_program([*command, "status"]))
        self.run_program([*command, "cluster", "raise"], status=1)
        self.assertIn("does not support raising the cluster's format level; upgrade it", self.complaint)
        self.hand_over(last, NEW)
        self.assertIs(self.leading(), self.member)
        self.run_program([*command, "cluster", "raise"], status=1)
        self.assertIn("nothing was changed", self.complaint)
        printed = self.run_program([*command, "cluster", "raise", "3"], quiet=False)
        self.assertIn(b"no longer downgrade to 0.2.0", printed)
        self.assertRegex(self.complaint, r"\Aclog: old-mount: .*\(member n3\).*\n\Z")
        self.assertEqual(read(last.path("status/level")), b"3\n")
        listed = self.run_program([program(NEW), "member", "list", "--json", "--mount", self.member.mount])
        self.assertEqual([json.loads(line)["version"] for line in listed.splitlines()], [None] * 3)
        self.hand_over(last, OLD)
        self.assertFalse(os.path.exists(last.path("status/level")))
        self.assertEqual(self.status_at(self.servers(8400, [last]))["level"], 3)

    def test_an_open_file_that_is_new_makes_the_old_version_replace_the_mount(self):
        """If it kept the mount, 0.3.0 would abort at the file's next read or at its close."""
        last = self.members[-1]
        for name in "status/level", "self/version", "status/compression":
            self.hand_over(last, NEW)
            with open(last.path(name), "rb", buffering=0) as file:
                last.put(OLD)
                last.hand_over()
                self.wait_for_voters(3)
                self.assertRaises(OSError, file.read)
            self.settle()
            self.assertIsNone(last.process.poll())


if __name__ == "__main__":
    versions.main("0.3.0")
