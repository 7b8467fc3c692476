"""The Debian package: it is built, has what docs/install.md says, and is installed, removed and purged in a folder that
stands for a machine's root."""

import os
import re
import shutil
import stat
import subprocess
import sys
import tempfile
import unittest

ROOT = os.path.realpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
VERSION = sys.argv[1]
GIVEN = sys.argv[2:3]  # a package to test instead of a new one


def run(*command, **options):
    """What a program prints; it has to succeed."""
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, **options)
    if done.returncode != 0:
        raise AssertionError(f"{command}: {done.returncode}: {done.stdout}")
    return done.stdout


class Package(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.mkdtemp(prefix="clog-package-test.")
        cls.addClassCleanup(shutil.rmtree, cls.folder)
        if not GIVEN:  # without optimisation and debugging information: that takes half the time
            run(ROOT + "/dev/package", "--output", cls.folder, env=os.environ | {
                "DEB_BUILD_OPTIONS": "noopt noautodbgsym", "DEB_CFLAGS_STRIP": "-g"})
        package, = GIVEN or [os.path.join(cls.folder, name) for name in os.listdir(cls.folder)]
        cls.package = package

    def setUp(self):
        self.root = tempfile.mkdtemp(dir=self.folder)
        os.makedirs(self.root + "/var/lib/dpkg/updates")
        for name, content in {"mnt/.keep": "", "var/lib/dpkg/status": "", "var/lib/dpkg/available": "",
                              "etc/passwd": "root:x:0:0::/root:/bin/sh\n", "etc/group": "root:x:0:\n"}.items():
            self.write(name, content)

    def dpkg(self, *words):
        """Runs dpkg on the folder, with the package's scripts."""
        return run("dpkg", "--root=" + self.root, "--force-script-chrootless", "--force-depends", "--force-not-root",
                   "--log=/dev/null", *words)

    def path(self, name):
        return self.root + name

    def files(self):
        return [os.path.join(place, name) for place, _, names in os.walk(self.root) for name in names]

    def write(self, name, content):
        path = os.path.join(self.root, name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="ascii") as file:
            file.write(content)

    def mode(self, name):
        """The mode of a file, and the names of its owner and group in that root."""
        status, names = os.stat(self.path(name)), []
        for table, number in (("passwd", status.st_uid), ("group", status.st_gid)):
            with open(self.path("/etc/" + table), encoding="ascii") as lines:
                names += [line.split(":")[0] for line in lines if line.split(":")[2] == str(number)]
        return (oct(stat.S_IMODE(status.st_mode)), *names)

    def test_lintian_finds_nothing(self):
        self.assertEqual(run("lintian", "--allow-root", "--fail-on", "error,warning", self.package), "")

    def test_it_has_the_version_of_the_programs(self):
        self.assertEqual(run("dpkg-deb", "--field", self.package, "Version").strip(), VERSION)

    def test_it_brings_what_keeps_files_open_over_a_reload_and_a_restart(self):
        self.assertIn("procps", run("dpkg-deb", "--field", self.package, "Depends"))
        self.assertIn("dbus-system-bus", run("dpkg-deb", "--field", self.package, "Recommends"))

    def test_it_has_what_a_user_needs(self):
        self.dpkg("--install", self.package)
        places = [path[len(self.root):] for path in self.files()]
        for pattern in ("/usr/bin/clogd", "/usr/bin/clog", "/usr/include/clog.h", r"/usr/lib/.*/libclog\.so\.0",
                        r"/usr/lib/.*/pkgconfig/clog\.pc", r"/usr/share/man/man8/clogd\.8\.gz",
                        r"/usr/share/man/man1/clog\.1\.gz", "/usr/share/bash-completion/completions/clog",
                        "/usr/share/doc/clog/NOTICE", r"/usr/share/doc/clog/LGPL-3(\.gz)?",
                        r"/usr/share/doc/clog/GPL-3(\.gz)?", "/etc/clog/clogd.yaml"):
            with self.subTest(pattern=pattern):
                self.assertTrue([place for place in places if re.fullmatch(pattern, place)])
        self.assertEqual(self.mode("/etc/clog"), ("0o750", "root", "clog"))
        self.assertEqual(self.mode("/mnt/clog"), ("0o755", "clog", "clog"))

    def test_the_service_is_valid_and_waits_for_the_operator(self):
        self.dpkg("--install", self.package)
        unit, = [path for path in self.files() if path.endswith("/clogd.service")]
        for target in ("sysinit", "basic", "shutdown", "network-online", "nss-lookup", "time-sync", "multi-user"):
            self.write(f"{os.path.dirname(unit)}/{target}.target", "[Unit]\n")
        self.write("bin/kill", "")
        os.chmod(self.path("/bin/kill"), 0o755)
        self.assertEqual(run("systemd-analyze", "verify", "--man=no", "--root=" + self.root, "clogd.service"), "")
        self.assertEqual(run("systemd-analyze", "verify", "--man=no", "--root=" + self.root,
                             "clog-mount@mnt-clog.service"), "")
        self.assertFalse(os.path.lexists(self.path("/etc/systemd/system/multi-user.target.wants/clogd.service")))

    def test_an_upgrade_restarts_a_running_service_and_a_removal_stops_it(self):
        for name, action in {"postinst": "try-restart", "prerm": "stop"}.items():
            script = run("dpkg", "--info", self.package, name)
            self.assertRegex(script, f"deb-systemd-invoke {action} '?clogd.service")
            self.assertIn("'clog-mount@*.service'", script)

    def test_removing_keeps_the_configuration_and_purging_the_log(self):
        self.dpkg("--install", self.package)
        self.write("var/lib/clog/store", "")
        self.write("etc/clog/key.pem", "")
        self.dpkg("--remove", "clog")
        self.assertFalse(os.path.exists(self.path("/usr/bin/clogd")))
        self.assertEqual(sorted(os.listdir(self.path("/etc/clog"))), ["clogd.yaml", "key.pem"])
        self.dpkg("--purge", "clog")
        self.assertFalse(os.path.exists(self.path("/etc/clog")))
        self.assertFalse(os.path.exists(self.path("/mnt/clog")))
        self.assertTrue(os.path.exists(self.path("/var/lib/clog/store")))


if __name__ == "__main__":
    sys.argv = sys.argv[:1]
    unittest.main(verbosity=2)
