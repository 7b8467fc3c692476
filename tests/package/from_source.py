"""docs/reference/building.md installs clog from source, and uninstalls it."""

import subprocess
import unittest

import manual
from scratch import ROOT, Scratch, recipe

PAGE = "docs/reference/building.md"


class FromSource(unittest.TestCase):
    def test_it_is_installed_runs_as_a_service_and_is_uninstalled(self):
        machine = Scratch(self)
        subprocess.run(["bash", "-ec", 'git ls-files -z --cached --others --exclude-standard | '
                        'tar -c --null -T - --ignore-failed-read | tar -x -C "$0"', machine.path("/tmp")],
                       cwd=ROOT, check=True)
        files = "find /usr/local -path '*clog*' ! -type d | sort"
        before = machine.shell(files)

        # Without optimisation it takes half the time.
        machine.shell("export CFLAGS='-O0 -g0'\n" + recipe(PAGE, "Installing with Meson", "meson install"))
        manual.check(machine, "/usr/local")
        machine.shell("\n".join(recipe("docs/guide/install.md", "The tarball", "sysusers").splitlines()[-2:]))
        machine.start_service("/usr/local/lib/systemd/system/clogd.service")
        self.assertEqual(machine.shell("echo data >> /mnt/clog/append; clog read 0; systemctl stop clogd"), "data\n")

        machine.shell(recipe(PAGE, "Installing with Meson", "uninstall"))
        self.assertEqual(machine.shell(files), before)


if __name__ == "__main__":
    unittest.main(verbosity=2)
