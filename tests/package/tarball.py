"""The tarball, in a root folder that has nothing else but busybox: it does what the guide shows.

    tarball.py --build DIR     packs that build
    tarball.py --arch arm64    builds for another processor, which is then emulated
"""

import glob
import http.server
import os
import re
import shutil
import subprocess
import sys
import tempfile
import threading
import unittest

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE + "/../docs", HERE + "/../system/lib"]

import manual  # noqa: E402
from pages import ROOT  # noqa: E402
from scratch import Scratch, recipe  # noqa: E402
from watcher import Watcher  # noqa: E402
from wait import until  # noqa: E402

FOLDER = "CLOG_TEST_TARBALL"
# qemu-user shows its own command line in /proc, which --reload reads, and does not tell whose a TCP connection is.
EMULATED = "--arch" in sys.argv
ONE_MEMBER = recipe("docs/guide/install.md", "The tarball", "--mount")
THREE_MEMBERS = recipe("docs/guide/three-machines.md", "Three members on one machine", "--portable")


def run(*command):
    subprocess.run(command, check=True)


class Collector(http.server.BaseHTTPRequestHandler):
    bodies = []

    def do_POST(self):
        self.bodies.append(self.rfile.read(int(self.headers["Content-Length"])))
        self.send_response(200)
        self.send_header("Content-Length", "0")
        self.end_headers()


class Tarball(unittest.TestCase):
    def setUp(self):
        self.root = tempfile.mkdtemp(dir=os.environ[FOLDER])
        run("mount", "-t", "tmpfs", "root", self.root)
        for name in ("bin", "dev", "proc", "tmp", "a: home"):
            os.mkdir(f"{self.root}/{name}")
        shutil.copy("/bin/busybox", self.root + "/bin")
        run("chroot", self.root, "/bin/busybox", "--install", "-s", "/bin")
        run("mount", "-t", "proc", "proc", self.root + "/proc")
        for device in ("/dev/null", "/dev/fuse"):
            open(self.root + device, "w").close()
            run("mount", "--bind", device, self.root + device)
        tarball, = glob.glob(os.environ[FOLDER] + "/*.tar.gz")
        shutil.copy(tarball, self.root + "/a: home")
        self.addCleanup(until, lambda: not self.members(), 60, "the members have ended")
        self.addCleanup(lambda: [os.kill(pid, 15) for pid in self.members()])

    def members(self):
        """Their process ids, by the name that ps shows. The process namespace is this test's own."""
        found = subprocess.run(["pgrep", "-r", "R,S,D", "-x", "clogd"], stdout=subprocess.PIPE, check=False)
        return [int(pid) for pid in found.stdout.split()]

    def shell(self, script):
        """What a script prints there; it has to succeed."""
        with tempfile.TemporaryFile() as out:  # no pipe: members keep it open
            done = subprocess.run([shutil.which("chroot"), self.root, "/bin/sh", "-ec", f"cd '/a: home'\n{script}"],
                                  stdin=subprocess.DEVNULL, stdout=out, env={"PATH": "/bin"}, timeout=120, check=False)
            out.seek(0)
            said = out.read().decode()
        self.assertEqual(done.returncode, 0, f"{script}\n{said}")
        return said

    def await_mount(self, folder):
        until(lambda: self.shell(f"cat {folder}/status/health 2> /dev/null || true") == "ok\n", 60, "it is mounted")

    def libraries(self):
        with open(f"/proc/{min(self.members())}/maps", encoding="utf-8") as maps:
            return set(re.findall(r"/.*\.so.*", maps.read()))

    def test_two_commands_mount_a_log_that_outlasts_an_upgrade(self):
        self.assertEqual(len(ONE_MEMBER.splitlines()), 2)
        self.shell(ONE_MEMBER)
        watcher = self.enterContext(Watcher(self.root + "/a: home/mnt/log/stream"))
        self.assertEqual(self.shell("echo data >> mnt/append; cat mnt/records/0"), "data\n")
        watcher.wait_for("modify")
        self.assertFalse([path for path in self.libraries() if "libcurl" in path])

        member = min(self.members())
        reload = f"kill -USR2 {member}" if EMULATED else f"clog-*/bin/clogd --data data --mount mnt --reload {member}"
        with open(self.root + "/a: home/mnt/append", "ab", buffering=0) as log:
            self.shell(f"tar -xzf clog-*.tar.gz; {reload}")
            until(lambda: not [path for path in self.libraries() if "(deleted)" in path], 60, "the new program runs")
            log.write(b"more\n")
        watcher.wait_for("modify")
        self.assertEqual(self.shell("cat mnt/log/stream"), "data\nmore\n")
        self.assertEqual(min(self.members()), member)

    def test_at_most_eight_commands_start_three_members_with_tls(self):
        self.assertLessEqual(len(THREE_MEMBERS.splitlines()), 7)  # and one that unpacks
        self.assertNotRegex(THREE_MEMBERS, r"[;|]|&&")
        self.assertTrue(self.shell('tar -xzf clog-*.tar.gz; ln -s "$PWD"/clog-*/bin/* /bin\n' + THREE_MEMBERS)
                        .endswith("\none\n"))
        for name in ("n1", "n2", "n3"):
            self.await_mount(name + "/mnt")
            self.assertIn("\ntls: ", self.shell(f"cat {name}/mnt/status/config"))
        until(lambda: self.shell("clog-*/bin/clog member list").count("voter") == 3, 60, "all three vote")
        self.assertEqual(self.shell("clog-*/bin/clog read 0"), "one\n")

    def test_links_to_the_programs_work_and_traces_are_sent(self):
        collector = http.server.HTTPServer(("127.0.0.1", 0), Collector)
        threading.Thread(target=collector.serve_forever, daemon=True).start()
        self.shell(f"""
            tar -xzf clog-*.tar.gz
            ln -s "$PWD"/clog-*/bin/* /bin
            OTEL_BSP_SCHEDULE_DELAY=10 clogd --data data --mount mnt --grpc 127.0.0.1:8400 \\
                --trace http://127.0.0.1:{collector.server_port} &""")
        self.await_mount("mnt")
        self.assertIn("leader", self.shell("echo data >> mnt/append; clog member list --mount mnt"))
        if not EMULATED:
            self.assertEqual(self.shell("clog read 0"), "data\n")
        until(lambda: any(b"append" in body for body in Collector.bodies), 60, "the collector has a span")

    def test_it_has_the_licences(self):
        self.shell("tar -xzf clog-*.tar.gz")
        names = self.shell("cd clog-*/share/doc/clog; find . -type f -size +0").split()
        for name in ("LICENSE", "NOTICE", "LGPL-3", "licenses/libc6", "licenses/libssl3", "licenses/libraft-dev",
                     "licenses/common-licenses/LGPL-2.1"):
            self.assertTrue([found for found in names if found.startswith("./" + name)], name)
        self.assertRegex(self.shell("cat clog-*/share/doc/clog/licenses/SOURCES"), r"\nglibc 2\.\d+")


class Installed(unittest.TestCase):
    """The recipes of docs/guide/install.md and docs/operate/upgrading.md, on a scratch machine."""

    def setUp(self):
        self.machine = Scratch(self)
        tarball, = glob.glob(os.environ[FOLDER] + "/*.tar.gz")
        self.machine.put(tarball)
        self.name = os.path.basename(tarball)
        self.install = recipe("docs/guide/install.md", "The tarball", "/usr/local")

    def test_its_name_and_its_programs_have_the_version(self):
        version = subprocess.getoutput(ROOT + "/dev/version")
        self.assertEqual(self.name.split("-")[1], version)
        self.assertEqual(self.machine.shell("tar -xzf clog-*.tar.gz; clog-*/bin/clogd --version"), f"clogd {version}\n")

    def test_it_has_the_manual(self):
        self.machine.shell(self.install)
        manual.check(self.machine, "/usr/local")

    @unittest.skipIf(EMULATED, "--reload does not work under qemu-user")
    def test_its_service_is_upgraded_and_keeps_its_configuration_and_open_files(self):
        self.machine.shell(f"{self.install}\necho 'name: kept' >> /etc/clog/clogd.yaml\n{self.install}")
        self.machine.start_service("/usr/local/lib/systemd/system/clogd.service")
        self.machine.shell("test -d /mnt/clog/log/spool; test -x /usr/local/libexec/clog/clog-users")
        self.machine.shell(f"""exec 3>> /mnt/clog/append; echo before >&3
            {recipe("docs/operate/upgrading.md", "One member at a time", "tar ")}
            echo after >&3""")
        self.assertEqual(self.machine.shell("cat /mnt/clog/log/stream; ls /mnt/clog/cluster"), "before\nafter\nkept\n")
        self.assertNotRegex(self.machine.shell("cat /proc/$(pgrep -o -x clogd)/maps"), r"clogd\.bin \(deleted\)")


def enter(option, value):
    """Makes the tarball, and runs this script again in namespaces of its own."""
    namespaces = ["--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
    with tempfile.TemporaryDirectory(prefix="clog-tarball-test.") as folder:
        if option == "--arch":
            run(ROOT + "/dev/package", "--tarball", "--arch", value, "--output", folder)
            namespaces += ["--user", "--map-root-user"]  # which has a table of emulators of its own since Linux 6.7
        else:
            run(ROOT + "/dev/tarball", folder, subprocess.getoutput("dpkg --print-architecture"), value)
        return subprocess.run(["unshare", *namespaces, sys.executable, "-B", *sys.argv],
                              env=os.environ | {FOLDER: folder}, check=False).returncode


def emulate():
    tarball, = glob.glob(os.environ[FOLDER] + "/*.tar.gz")
    table = tempfile.mkdtemp(dir=os.environ[FOLDER])
    run("mount", "-t", "binfmt_misc", "emulators", table)
    cpu = tarball.removesuffix(".tar.gz").split("-")[-1]
    with open(f"/usr/lib/binfmt.d/qemu-{cpu}.conf") as rule, open(table + "/register", "w") as register:
        register.write(rule.read().strip())


if __name__ == "__main__":
    if len(sys.argv) != 3 or sys.argv[1] not in ("--build", "--arch"):
        sys.exit(__doc__)
    if FOLDER not in os.environ:
        sys.exit(enter(*sys.argv[1:]))
    run("ip", "link", "set", "lo", "up")
    if sys.argv[1] == "--arch":
        emulate()
    unittest.main(argv=sys.argv[:1], verbosity=2)
