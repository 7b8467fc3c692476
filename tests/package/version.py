"""Everything carries the version of meson.build.

    version.py VERSION CLOGD
"""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path.insert(0, HERE + "/../docs")

from pages import PAGES, ROOT, text  # noqa: E402

VERSION, CLOGD = sys.argv[1:]


def run(*command):
    return subprocess.run(command, capture_output=True, text=True, timeout=120, check=False)


class Version(unittest.TestCase):
    def test_the_checked_in_files_agree(self):
        self.assertEqual(run(ROOT + "/dev/version").stdout, VERSION + "\n")
        checked = run(ROOT + "/dev/version", "--check")
        self.assertEqual((checked.returncode, checked.stderr), (0, ""))

    def test_the_programs_print_it(self):
        for name in ("clogd", "clog"):
            self.assertEqual(run(Path(CLOGD).with_name(name), "--version").stdout, f"{name} {VERSION}\n")

    def test_the_changelog_begins_with_it(self):
        self.assertEqual(re.search(r"^## (\S+)", text("CHANGELOG.md"), re.M)[1], VERSION)

    def test_users_pages_do_not_name_it(self):
        pages = [page for page in PAGES if page != "CHANGELOG.md" and not page.startswith("docs/internals/")]
        self.assertEqual([page for page in pages if re.search(rf"(?<![\d.]){re.escape(VERSION)}\b", text(page))], [])

    def test_one_command_carries_a_new_version_everywhere(self):
        copy = Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name in ("debian", "deploy", "dev", "client/python", "client/node"):
            shutil.copytree(f"{ROOT}/{name}", copy / name)
        shutil.copy(ROOT + "/Containerfile", copy)
        (copy / "meson.build").write_text(text("meson.build").replace(f"'{VERSION}'", "'10.20.30'"))

        refused = run(copy / "dev/version", "--check")
        self.assertEqual(refused.returncode, 1)
        self.assertIn("deploy/helm/Chart.yaml", refused.stderr)
        self.assertEqual(run(copy / "dev/version", "--write").returncode, 0)
        self.assertEqual(run(copy / "dev/version", "--check").returncode, 0)
        parsed = run("dpkg-parsechangelog", "-l", copy / "debian/changelog", "-S", "Version")
        self.assertEqual((parsed.stdout, parsed.stderr), ("10.20.30\n", ""))
        left = run("grep", "-rwF", VERSION, copy / "Containerfile", copy / "deploy", copy / "debian/changelog",
                   copy / "client")
        self.assertEqual(left.stdout, "")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
