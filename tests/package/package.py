"""The Debian package: it is built, has what docs/guide/install.md says, and is installed, upgraded, removed and
purged in a folder that stands for a machine's root. The manual's recipes run on a scratch machine."""

import functools
import glob
import os
import re
import shutil
import stat
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import manual
from scratch import Scratch, recipe

ROOT = os.path.realpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
VERSION = sys.argv[1]
GIVEN = sys.argv[2:3]  # a package to test instead of a new one
FOLDER = tempfile.TemporaryDirectory(prefix="clog-package-test.")
# The releases that had a package. In the first two the configuration was a conffile, and both have the version 0.2.0.
OLD = {"0.2.0": "437e8d9", "0.3.0": "70faffe", "0.4.0": "b2c2f98b", "0.5.0": "a2ac433c", "0.6.0": "87499093",
       "0.7.0": "8af4cc33", "0.8.0": "f3cd7794"}
CONFIGURATION = "/etc/clog/clogd.yaml"
EXAMPLE = Path(ROOT, "deploy/systemd/clogd.yaml").read_bytes()
EDITED = b"data: /var/lib/clog\r\npeer: n1:7400 # \xff\njoin: n2:7400"


def run(*command, **options):
    """What a program prints; it has to succeed."""
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False, **options)
    if done.returncode != 0:
        raise AssertionError(f"{command}: {done.returncode}: {done.stdout}")
    return done.stdout


def tearDownModule():
    FOLDER.cleanup()


@functools.cache
def current():
    """The package of this checkout. It has no optimisation and no debugging information, which takes half the time."""
    if GIVEN:
        return os.path.abspath(GIVEN[0])
    run(ROOT + "/dev/package", "--output", FOLDER.name, env=os.environ | {
        "DEB_BUILD_OPTIONS": "noopt noautodbgsym", "DEB_CFLAGS_STRIP": "-g"})
    package, = glob.glob(FOLDER.name + "/*.deb")
    return package


@functools.cache
def released(version):
    """A release's package without the programs, made by its own debian/ and deploy/."""
    source = Path(FOLDER.name, version, "clog")
    source.mkdir(parents=True)
    run("git", "archive", "--output", source / "tar", OLD[version],
        "debian", "deploy", "meson_options.txt", "LICENSE", "NOTICE", cwd=ROOT)
    run("tar", "-xf", "tar", cwd=source)
    (source / "meson.build").write_text("project('clog')\nmanual_dir = 'share/doc/clog'\nsubdir('deploy/systemd')\n")
    run("dpkg-buildpackage", "--build=binary", "--no-sign", "--no-check-builddeps", "--no-pre-clean", cwd=source)
    package, = source.parent.glob("*.deb")
    return str(package)


@functools.cache
def later(change="true"):
    """A later release's package, with another example. A shell command may change it further."""
    tree = tempfile.mkdtemp(dir=FOLDER.name) + "/tree"
    run("dpkg-deb", "--raw-extract", current(), tree)
    run("sh", "-ec", f"""sed -i 's/^Version: .*/Version: 99.0.0/' DEBIAN/control
        for example in $(find . -name clogd.yaml); do echo 'inotify: no' >> $example; done
        {change}""", cwd=tree)
    run("dpkg-deb", "-Znone", "--build", tree)
    return tree + ".deb"


class InFolder(unittest.TestCase):
    def setUp(self):
        self.package = current()
        self.root = tempfile.mkdtemp(dir=FOLDER.name)
        self.addCleanup(shutil.rmtree, self.root)
        os.makedirs(self.root + "/var/lib/dpkg/updates")
        for name, content in {"mnt/.keep": "", "var/lib/dpkg/status": "", "var/lib/dpkg/available": "",
                              "etc/passwd": "root:x:0:0::/root:/bin/sh\n", "etc/group": "root:x:0:\n"}.items():
            self.write(name, content)

    def dpkg(self, *words):
        """Runs dpkg on the folder, with the package's scripts. A question fails it, whatever dpkg.cfg says."""
        return run("dpkg", "--root=" + self.root, "--force-script-chrootless", "--force-depends", "--force-not-root",
                   "--refuse-confold,confnew,confdef", "--log=/dev/null", *words, stdin=subprocess.DEVNULL)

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


class Package(InFolder):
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
                        "/usr/share/doc/clog/NOTICE", "/usr/share/doc/clog/LGPL-3",
                        "/usr/share/doc/clog/GPL-3", "/etc/clog/clogd.yaml", "/usr/libexec/clog/clog-users"):
            with self.subTest(pattern=pattern):
                self.assertTrue([place for place in places if re.fullmatch(pattern, place)])
        self.assertEqual(self.mode("/etc/clog"), ("0o750", "root", "clog"))
        self.assertEqual(self.mode("/mnt/clog"), ("0o755", "clog", "clog"))
        self.assertEqual(self.mode("/var/spool/clog"), ("0o700", "clog", "clog"))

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
        self.assertEqual(run("systemd-analyze", "verify", "--man=no", "--root=" + self.root, "clog-history.service",
                             "clog-history.timer"), "")
        self.assertFalse(os.path.lexists(self.path("/etc/systemd/system/timers.target.wants/clog-history.timer")))

    def test_only_a_removal_interrupts_the_saving_of_history(self):
        scripts = run("dpkg", "--info", self.package, "postinst", "prerm", "postrm")
        self.assertEqual(re.findall(r"(?:invoke|systemctl) (.*clog-history.*)", scripts),
                         ["stop clog-history.timer clog-history.service"])
        self.assertEqual(run("dpkg-deb", "--field", self.package, "Suggests"), "rclone, zstd\n")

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
        self.assertFalse(os.path.exists(self.path("/var/spool/clog")))
        self.assertTrue(os.path.exists(self.path("/var/lib/clog/store")))

    def test_purging_keeps_unsent_lines(self):
        self.dpkg("--install", self.package)
        self.write("var/spool/clog/member/lines", "unsent\n")
        self.dpkg("--purge", "clog")
        self.assertTrue(os.path.exists(self.path("/var/spool/clog/member/lines")))


class Configuration(InFolder):
    """The package asks nothing about the configuration, and never changes it."""

    def file(self):
        return Path(self.path(CONFIGURATION))

    def edit(self):
        self.file().parent.mkdir(exist_ok=True)
        self.file().write_bytes(EDITED)
        self.file().chmod(0o640)

    def link(self):
        """To a file that is not there at the moment, as on a volume that is not mounted."""
        self.file().unlink()
        self.file().symlink_to("elsewhere.yaml")

    def state(self):
        """All files of /etc/clog: their inodes, modes and bytes."""
        return {path.name: (path.lstat().st_ino, path.lstat().st_mode, path.is_symlink() or path.read_bytes())
                for path in self.file().parent.iterdir()}

    def assert_kept(self, *words):
        before = self.state()
        self.assertNotIn("warning: unable to delete", self.dpkg(*words))
        self.assertEqual(self.state(), before)

    def assert_fails(self, complaint, *words):
        with self.assertRaisesRegex(AssertionError, complaint):
            self.dpkg(*words)

    def test_a_first_installation_creates_it_even_without_usr_share_doc(self):
        self.dpkg("--path-exclude=/usr/share/doc/*", "--install", self.package)
        self.assertEqual((list(self.state()), self.file().read_bytes()), (["clogd.yaml"], EXAMPLE))
        self.assertEqual(self.mode(CONFIGURATION), ("0o644", "root", "root"))

    def test_a_first_installation_keeps_one_that_is_there(self):
        """As after 0.1.0, which was installed from source, or after clog cluster init."""
        self.edit()
        self.assert_kept("--install", self.package)

    def test_upgrades_and_reinstallations_keep_it(self):
        changes = {"untouched": lambda: None, "edited": self.edit, "deleted": lambda: self.file().unlink(),
                   "a link": self.link}
        for version in (*OLD, VERSION):
            for name, change in changes.items():
                with self.subTest(first=version, configuration=name):
                    self.setUp()
                    self.dpkg("--install", released(version) if version in OLD else self.package)
                    change()
                    self.assert_kept("--install", self.package)
                    self.assert_kept("--install", later())

    def test_it_outlasts_a_removal_but_not_a_purge(self):
        for first in (released("0.3.0"), self.package):
            with self.subTest(first=first):
                self.dpkg("--install", first)
                self.edit()
                self.assert_kept("--remove", "clog")
                self.assert_kept("--install", self.package)
                self.assert_kept("--remove", "clog")
                self.assert_kept("--install", self.package)
                self.dpkg("--purge", "clog")
                self.assertFalse(self.file().parent.exists())
        self.dpkg("--install", self.package)
        self.assertEqual(self.file().read_bytes(), EXAMPLE)

    def test_an_upgrade_that_fails_keeps_it(self):
        self.dpkg("--install", released("0.3.0"))
        self.edit()
        before = self.state()
        for script in ("preinst", "postinst"):  # dpkg rolls the first back, and leaves the second half done
            broken = later(f"printf '#!/bin/sh\\nexit 7\\n' > DEBIAN/{script}; chmod 755 DEBIAN/{script}")
            self.assert_fails("exit status 7", "--install", broken)
            self.assertEqual(self.state(), before)
        self.assert_kept("--install", self.package)

    def test_it_finishes_an_upgrade_that_stopped_at_the_question_of_an_old_package(self):
        self.dpkg("--install", released("0.2.0"))
        self.edit()
        self.assert_fails("conffile prompt", "--install", released("0.3.0"))
        self.dpkg("--install", self.package)
        self.assertEqual(self.file().read_bytes(), EDITED)

    def test_the_way_back_keeps_it_and_so_does_the_next_upgrade(self):
        _, *options, _ = recipe("docs/operate/upgrading.md", "The way back").split()
        for first in (released("0.3.0"), self.package):
            for version in OLD:
                with self.subTest(first=first, back=version):
                    self.setUp()
                    self.dpkg("--install", first)
                    self.edit()
                    self.dpkg("--install", self.package)
                    self.dpkg(*options, released(version))
                    self.assertEqual(self.file().read_bytes(), EDITED)
                    self.assert_kept("--install", self.package)


class Recipes(unittest.TestCase):
    def setUp(self):
        self.machine = Scratch(self)

    def follow(self, package, page, heading, having=""):
        self.machine.shell("rm -f clog_*.deb")
        shutil.copy(package, self.machine.path("/tmp/clog_1.deb"))
        self.machine.shell(recipe(page, heading, having))

    def test_it_is_installed_with_its_manual_and_uninstalled(self):
        self.follow(current(), "docs/guide/install.md", "The Debian package")
        manual.check(self.machine, "/usr")
        self.machine.start_service("/lib/systemd/system/clogd.service")
        self.assertEqual(self.machine.shell("echo data >> /mnt/clog/append; clog read 0"), "data\n")
        self.machine.shell("test -d /mnt/clog/log/spool; systemctl stop clogd")

        places = ["/usr/bin/clogd", CONFIGURATION, "/var/lib/clog", "/var/spool/clog"]
        left = list(places)
        table = Path(ROOT, "docs/guide/install.md").read_text().partition("## Uninstalling")[2]
        for command in re.findall(r"^\| `(.*?)` \|", table, re.M):
            self.machine.shell("yes | " + command)
            del left[0]
            self.assertEqual([place for place in places if os.path.exists(self.machine.path(place))], left)
        self.assertEqual(left, [])

    def test_it_is_upgraded_and_goes_back(self):
        self.follow(released("0.2.0"), "docs/guide/install.md", "The Debian package")
        configuration = Path(self.machine.path(CONFIGURATION))
        configuration.write_bytes(EDITED)
        for package, version, *section in ((current(), VERSION, "One member at a time", "apt "),
                                           (released("0.3.0"), "0.2.0", "The way back")):
            self.follow(package, "docs/operate/upgrading.md", *section)
            self.assertEqual(self.machine.shell("dpkg-query -W -f '${Status} ${Version}' clog"),
                             "install ok installed " + version)
            self.assertEqual(configuration.read_bytes(), EDITED)


if __name__ == "__main__":
    sys.argv = sys.argv[:1]
    unittest.main(verbosity=2)
