"""A removal that is held back, and a script's draft, in a mount that goes between 0.4.0 and this version.

    removals.py build/cmd/clogd
"""

import os
import subprocess
import sys

import from_040
import versions  # before the next ones: it puts tests/system on the path
from keys_closes import PUPPET
from keys_folder import Keys
from versions import NEW, OLD

SCRIPT = "sh -c '/bin/echo 1; echo >&2; read x; /bin/echo 2' 2>&1 > mnt/cfg/keys/b"


class Mounts(from_040.From040):
    def test_tar_and_a_script_go_on_over_a_hand_over_in_both_directions(self):
        self.start(OLD)
        keys = Keys(self.mount, "cfg").create()
        keys.put("a", b"first")
        os.symlink(sys.executable, self.member.folder + "/tar")
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "text": True}
        for version in NEW, OLD, NEW:
            tar = self.spawn(["./tar", "-c", PUPPET], env={"PYTHONHOME": sys.base_prefix}, **pipes)
            script = self.spawn(["sh", "-c", SCRIPT], **pipes)
            print("os.unlink('mnt/cfg/keys/a')", file=tar.stdin, flush=True)
            self.assertEqual((tar.stdout.readline(), script.stdout.readline()), ("0\n", "\n"))
            self.member.put(version)
            self.member.hand_over()
            self.assertEqual(tar.communicate(f"put('mnt/cfg/keys/a', b'{version}')\n")[0], "0\n")
            script.communicate("\n")
            self.assertEqual((keys.get("a"), keys.get("b")), (str(version).encode(), b"1\n2\n"))
            os.unlink(keys.path("b"))
        self.assertNotIn("event=mount_not_continued", self.member.told())


if __name__ == "__main__":
    versions.main("0.4.0")
