"""dev/run and dev/deps, in a checkout whose build is done."""

import os
import re
import shutil
import signal
import socket
import sys
import urllib.request

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE + "/../docs", HERE + "/../system"]

import member  # noqa: E402
from pages import blocks  # noqa: E402
from wait import until  # noqa: E402


class Run(member.MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        self.checkout = self.member.folder
        os.makedirs(self.checkout + "/build/cmd")
        os.mkdir(self.checkout + "/dev")
        for name in ("run", "deps"):
            shutil.copy(f"{HERE}/../../dev/{name}", self.checkout + "/dev")
        for name in ("clogd", "clog"):
            shutil.copy(os.path.join(os.path.dirname(os.environ["CLOGD"]), name), self.checkout + "/build/cmd")
        self.write("build/build.ninja", "build cmd/clogd cmd/clog: phony\n")

    def write(self, name, text):
        with open(f"{self.checkout}/{name}", "w") as file:
            file.write(text)

    def said(self):
        return member.read(self.checkout + "/out").decode()

    def start(self, *command):
        with open(self.checkout + "/out", "wb") as out:
            process = self.spawn(command, cwd=self.checkout, stdout=out, stderr=out)
        self.addCleanup(process.wait, 60)
        self.addCleanup(process.terminate)
        until(lambda: "Ctrl-C" in self.said() or process.poll() is not None, 60, "it has said what to do")
        self.assertIsNone(process.poll(), self.said())
        return process

    def follow_its_advice(self):
        script = "\n".join(re.findall(r"^  (.*)$", self.said(), re.M))
        return self.shell(f"cd {self.checkout}; set -e\n{script}").decode()

    def test_one_member_grows_to_three(self):
        shown, = [block for place, block in blocks("README.md") if place == "tests/package/dev_run.py"]
        process = self.start("bash", "-c", "exec " + shown)
        self.assertIn("data\n", self.follow_its_advice())
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(60), 0)

        process = self.start("dev/run", "--members", "3")
        until(lambda: self.shell(f"cat {self.checkout}/mnt/cluster/*/role") == b"voter\n" * 3, 60, "all three vote")
        self.assertEqual(member.read(self.checkout + "/mnt3/records/0"), b"data\n")
        dashboards = re.findall(r"dashboard (\S+)", self.said())
        self.assertEqual(len(dashboards), 3)
        for address in dashboards:
            with urllib.request.urlopen(address, timeout=30) as page:
                self.assertEqual(page.status, 200)
        process.send_signal(signal.SIGTERM)
        self.assertEqual(process.wait(60), 0)
        self.assertEqual(member.mounts_below(self.checkout), [])

        refused = self.run_program([self.checkout + "/dev/run"], status=1)
        self.assertEqual(refused, b"")

    def test_a_plain_user_on_another_system_without_fuse_gets_the_rest(self):
        self.write("os-release", "ID=fedora\nPRETTY_NAME=Fedora\n")
        self.shell(f"chown -R nobody {self.checkout}")
        with socket.create_server(("127.0.0.1", 8400)):
            self.start("unshare", "--mount", "sh", "-ec", """
                mount --bind os-release /etc/os-release
                mount --bind os-release /dev/fuse
                exec setpriv --reuid nobody --regid nogroup --clear-groups env PATH=/usr/bin:/bin dev/run""")
            self.assertIn("nothing is mounted", self.said())
            self.assertIn("gRPC 127.0.0.1:8401", self.said())
            self.assertIn("data\n", self.follow_its_advice())

    def test_another_system_without_the_libraries_gets_a_command_that_helps(self):
        self.write("os-release", "ID=fedora\nPRETTY_NAME=Fedora\n")
        said = self.shell(f"""cd {self.checkout}
            unshare --mount sh -c 'mount --bind os-release /etc/os-release; PKG_CONFIG_LIBDIR=/none dev/run 2>&1'
            echo status $?""").decode()
        self.assertRegex(said, r"Fedora lacks: libuv, .*raft = 0\.22\.1")
        self.assertIn(f" run --rm -v {self.checkout}:/clog:z debian:12 /clog/dev/package --tarball\n", said)
        self.assertTrue(said.endswith("status 1\n"), said)


if __name__ == "__main__":
    member.main()
