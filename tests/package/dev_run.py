"""dev/run and dev/deps, in a checkout whose build is done."""

import contextlib
import fcntl
import os
import re
import shutil
import signal
import socket
import subprocess
import sys
import urllib.request

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE + "/../docs", HERE + "/../system/lib"]

import member  # noqa: E402
from pages import at_a_member, blocks, commands as transcript  # noqa: E402
from wait import until  # noqa: E402


def shown(page):
    """The blocks that a page leaves to this test."""
    return [block for place, block in blocks(page) if place == "tests/package/dev_run.py"]


class Run(member.MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        self.checkout = self.member.folder
        os.makedirs(self.checkout + "/build/cmd")
        os.mkdir(self.checkout + "/dev")
        for name in ("run", "deps", "compiler"):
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

    def running(self):
        """The processes that run the checkout's clogd."""
        found = []
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError):
                if os.readlink(f"/proc/{pid}/exe") == self.checkout + "/build/cmd/clogd":
                    found.append(int(pid))
        return found

    def type_in(self, *scripts):
        """Runs scripts in one shell without a pause, and kills what they leave behind when the test ends."""
        self.addCleanup(lambda: [os.kill(pid, signal.SIGKILL) for pid in self.running()])
        return self.shell("\n".join(["set -e", *scripts]), seconds=90).decode()

    def test_the_readme_works_in_one_shell_and_umount_stops_it(self):
        commands, outputs = zip(*at_a_member("README.md"))
        said = self.type_in(shown("README.md")[0], *commands).replace(socket.gethostname() + "\n", "myhost\n")
        self.assertEqual(said.partition("The records stay in data.\n")[2].strip().splitlines(), sum(outputs, []))
        self.assertIn(f"run 'umount mnt' or 'kill {min(self.running())}'", said)
        self.assertIn(b"event=started", member.read(self.checkout + "/build/clogd.log"))
        self.shell("umount mnt")
        until(lambda: not self.running(), 60, "clogd has ended")

    def test_the_readmes_writer_outlasts_the_leader_beside_the_first_server(self):
        first, demo = shown("README.md")
        (start, write, compare, stop), outputs = zip(*transcript(demo))
        self.type_in(first, start)
        self.assertEqual(self.shell("cat demo/mnt2/cluster/*/role"), b"voter\n" * 3)
        leader = "readlink demo/mnt2/leader || true"
        until(lambda: self.shell(f"echo leader 2>&- > demo/mnt/self/role; {leader}") == b"cluster/n1\n", 60,
              "the first member leads, even if a busy machine has caused an election")
        self.assertEqual(self.type_in(write, compare).splitlines(), sum(outputs, []))
        self.assertNotEqual(self.shell(leader), b"cluster/n1\n")
        self.type_in(stop, "umount mnt")
        until(lambda: not self.running(), 60, "all members have ended")
        self.shell("rm -r demo")

    def test_the_guides_shop_grows_to_three_members_and_outlasts_the_first(self):
        grow, fail = shown("docs/guide/three-machines.md")
        orders = [command for command, _ in at_a_member("docs/guide/start.md")]
        self.assertIn("gRPC 127.0.0.1:8400, Kafka 127.0.0.1:9092, dashboard http://127.0.0.1:8080/ui\nmount mnt2",
                      self.type_in(*shown("docs/guide/start.md"), *orders, grow))
        until(lambda: self.shell("build/cmd/clog member list").count(b"voter") == 3, 60, "all three vote")
        self.assertEqual(self.type_in(fail), "1001 ann tea\n1002 bob coffee\n1017 bob tea\n")
        self.shell("umount mnt2 mnt3")
        until(lambda: not self.running(), 60, "all members have ended")

    def test_it_waits_for_a_member_that_is_still_stopping(self):
        self.type_in("dev/run --background", "umount mnt")
        with open(self.checkout + "/data/lock", "rb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            process = self.spawn(["dev/run", "--background"], stdout=subprocess.DEVNULL)
            waiter = re.compile(rb"-> FLOCK .*:%d " % os.fstat(lock.fileno()).st_ino)
            until(lambda: waiter.search(member.read("/proc/locks")), 60, "it waits for the data folder")
        self.assertEqual(process.wait(60), 0)
        self.shell("umount mnt")
        until(lambda: not self.running(), 60, "clogd has ended")

    def test_a_start_in_the_background_that_fails_says_why_and_leaves_no_member(self):
        self.write("data2", "a file")
        self.assertRegex(self.type_in("dev/run --background --members 2 2>&1 || echo status $?"),
                         r"(?s)data2.*\nstatus [12]\n$")
        until(lambda: not self.running(), 60, "the first member has ended")

    def test_one_member_grows_to_three(self):
        process = self.start("dev/run")
        self.assertIn("hello\n", self.follow_its_advice())
        process.send_signal(signal.SIGINT)
        self.assertEqual(process.wait(60), 0)

        process = self.start("dev/run", "--members", "3")
        until(lambda: self.shell(f"cat {self.checkout}/mnt/cluster/*/role") == b"voter\n" * 3, 60, "all three vote")
        self.assertEqual(member.read(self.checkout + "/mnt3/records/0"), b"hello\n")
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
            self.assertIn("hello\n", self.follow_its_advice())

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
