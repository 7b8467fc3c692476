"""Members whose version changes, and what the tests of upgrades do with them."""

import json
import os
import shutil
import subprocess
import sys

sys.path.insert(1, os.path.join(os.path.dirname(os.path.realpath(__file__)), "..", "system/lib"))
import search_path  # noqa: E402,F401
import member as members  # noqa: E402
import released  # noqa: E402
from member import Member, read  # noqa: E402
from wait import until  # noqa: E402
from writing import WritingTest  # noqa: E402

OLD, NEW = "old", "new"
BUILDS = {}  # the build folder of each
NUMBERS = {}  # and its version, as clog member list shows it


def program(version, name="clog"):
    return f"{BUILDS[version]}/cmd/{name}"


class Installed(Member):
    """A member whose program is replaced at its path, as by a package. It begins with the old one."""

    def __init__(self, name, *options):
        super().__init__(name, *options)
        self.program = self.folder + "/clogd"
        self.level = 1  # a cluster that the new version creates can then go back, too
        self.put(OLD)

    def put(self, version):
        self.version = version
        shutil.copy(program(version, "clogd"), self.program + ".new")
        os.rename(self.program + ".new", self.program)

    def command(self):
        return [self.program, *super().command()[1:]]


class UpgradeTest(WritingTest):
    """A cluster that begins with the old version."""

    member_class = Installed

    def new_member(self, name="one", *options):
        self.members.append(self.member_class(name, *options))
        return self.members[-1]

    def settle(self):
        """Waits until all are healthy, and each upgraded member shows what every member runs."""
        def shown(one):
            return [read(one.path("cluster", other.name, "version")).decode().strip() for other in self.members]

        until(lambda: all(read(one.path("status/health")) == b"ok\n" for one in self.members), 60, "all are ok")
        running = [NUMBERS[one.version] for one in self.members]
        until(lambda: all(shown(one) == running for one in self.members if one.version == NEW), 60,
              f"all show the versions {running}")

    def restart(self, member, version):
        self.assertEqual(member.stop(), 0)
        member.put(version)
        member.launch()
        self.wait_for_voters(self.count)
        self.settle()

    def hand_over(self, member, version):
        """The mount and its open files stay."""
        continued = member.told().count("event=mount_continued")
        member.put(version)
        member.hand_over()
        self.assert_told(member, "event=mount_continued", continued + 1)
        self.settle()

    def assert_old_refuses_data(self, member):
        """The old version refuses the member's data folder and changes nothing. Then the new one starts again."""
        self.assertEqual(member.stop(), 0)
        before = self.shell(f"cksum {member.data}/log/0*")
        member.put(OLD)
        member.launch()
        self.assertEqual(member.ended(), 1)
        self.assertIn("newer", member.told().splitlines()[-1])
        self.assertEqual(self.shell(f"cksum {member.data}/log/0*"), before)
        member.put(NEW)
        member.launch()

    def status_at(self, server, *options):
        """What today's clog status shows."""
        return json.loads(self.run_program([program(NEW), "--server", server, *options, "status", "--json"]))


def main(old):
    """Runs a script's tests between a release and the clogd that is the first argument."""
    if len(sys.argv) < 2 or not os.path.isfile(sys.argv[1]):
        sys.exit("say which clogd to test, as the first argument")
    BUILDS.update({OLD: released.build(old), NEW: os.path.dirname(os.path.dirname(os.path.realpath(sys.argv[1])))})
    said = subprocess.run([sys.argv[1], "--version"], check=True, capture_output=True, text=True).stdout
    NUMBERS.update({OLD: old, NEW: said.split()[1]})
    members.main(real_segments=True)
