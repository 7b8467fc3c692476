""".ci/run, dev/test and dev/deps, with scripts in the place of the programs that they call."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent.parent


class Scripts(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="it's a ")))
        for name in ".ci", "dev":
            shutil.copytree(ROOT / name, self.folder / name)
        (self.folder / "bin").mkdir()

    def fake(self, name, script):
        (self.folder / name).write_text(f'#!/bin/sh\necho {Path(name).name} "$@" >>calls\n{script}\n')
        (self.folder / name).chmod(0o755)

    def run_there(self, *command):
        (self.folder / "calls").write_text("")
        done = subprocess.run(command, cwd=self.folder, env={"PATH": f"{self.folder}/bin:{os.environ['PATH']}"},
                              capture_output=True, text=True, check=False)
        return done, (self.folder / "calls").read_text().splitlines()


class Gate(Scripts):
    def run_gate(self, failing, failure):
        for name in "dev/deps", "dev/lint", "dev/test", "dev/soak", "bin/python3":
            self.fake(name, f'[ "$(wc -l <calls)" != {failing} ] || {{ {failure}; }}; echo 2 passed, 0 failed')
        return self.run_there(".ci/run")

    def test_a_failed_stage_ends_it(self):
        done, stages = self.run_gate(0, "false")
        self.assertEqual((done.returncode, done.stdout.splitlines()[-1]), (0, f"{2 * len(stages)} passed, 0 failed"))
        self.assertIn("test", stages)
        for failure in "echo 1 passed, 1 failed; exit 1", "echo 1 passed, 0 failed; exit 1", "kill -9 $$":
            for count in range(1, len(stages) + 1):
                done, calls = self.run_gate(count, failure)
                self.assertEqual((done.returncode, calls), (1, stages[:count]))


class Test(Scripts):
    def run_test(self, script, then="true"):
        """Runs dev/test on a project whose one test is the script."""
        self.fake("dev/deps", "")
        (self.folder / "meson_options.txt").write_text("option('tests', type: 'boolean')\n")
        (self.folder / "meson.build").write_text(
            f"project('one')\ntest('one', find_program('/bin/sh'), args: ['-ec', '{script}'])\n")
        done, _ = self.run_there(shutil.which("unshare"), "--mount", "sh", "-c", f"dev/test && {then}")
        return done.returncode, done.stdout.splitlines()[-1]

    def test_what_a_test_mounts_is_its_own(self):
        result = self.run_test("mkdir place; mount -t tmpfs none place; touch place/file", "[ ! -e build/place/file ]")
        self.assertEqual(result, (0, "1 passed, 0 failed"))

    def test_tests_run_where_no_namespace_is_to_be_had(self):
        self.fake("bin/unshare", "exit 1")
        self.assertEqual(self.run_test("true"), (0, "1 passed, 0 failed"))

    def test_a_failure_is_counted(self):
        self.assertEqual(self.run_test("false"), (1, "0 passed, 1 failed"))

    def test_it_keeps_what_dev_run_has_compiled_and_prints_the_time(self):
        self.fake("dev/deps", '[ "$1" = --check ] && exit 1; echo missing: kcat')
        (self.folder / "one.c").write_text("int main(void) { return 0; }\n")
        (self.folder / "meson_options.txt").write_text("option('tests', type: 'boolean')\n")
        (self.folder / "meson.build").write_text(
            "project('one', 'c')\none = executable('one', 'one.c')\nif get_option('tests')\ntest('one', one)\nendif\n")
        done, _ = self.run_there("sh", "-c", "meson setup -Dtests=false build && ninja -C build")
        self.assertIn("Compiling", done.stdout)
        done, _ = self.run_there("dev/test")
        self.assertNotIn("Compiling", done.stdout)
        self.assertRegex(done.stdout, r"(?s)^missing: kcat\n.*\n\d+ s, and \d+ s of processor.*\n1 passed, 0 failed\n$")


class Deps(Scripts):
    def install(self, failures):
        """On a Debian 13 that lacks meson and npm's packages, where each download fails so many times."""
        flaky = f'[ "$(grep -cxF -- "$(tail -n 1 calls)" calls)" -gt {failures} ]'
        self.fake("bin/dpkg-query", 'shift 3; printf "ii %s\\n" "$@" | grep -vx "ii meson"')
        for name, script in ("apt-get", flaky), ("npm", flaky), ("sleep", ""):
            self.fake("bin/" + name, script)
        (self.folder / "release").write_text("ID=debian\nVERSION_CODENAME=trixie\n")
        return self.run_there("unshare", "--mount", "--net", "sh", "-ec",
                              "mount --bind release /etc/os-release; mount -t tmpfs none /usr/sbin; dev/deps")

    def test_downloads_are_tried_again(self):
        done, calls = self.install(failures=4)
        self.assertEqual(done.returncode, 0, done.stderr)
        for download in "apt-get update", "apt-get install", "npm ci":
            self.assertEqual(sum(call.startswith(download) for call in calls), 5, download)

    def test_it_gives_up_and_names_the_package(self):
        done, _ = self.install(failures=5)
        self.assertEqual(done.returncode, 1)
        self.assertIn("could not install: meson", done.stderr)


if __name__ == "__main__":
    unittest.main(verbosity=2)
