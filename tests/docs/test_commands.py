"""What the pages show is what happens: their commands are run, and print what the pages say.

All of it happens in namespaces of the test's own, which the kernel takes down with it.
"""

import os
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "system"))

import member  # noqa: E402
from pages import PAGES, ROOT, at_a_member, on_machines  # noqa: E402
from unit_user import open_device  # noqa: E402
from wait import until  # noqa: E402

INSIDE = "CLOG_TEST_INSIDE"
SERVICE = ROOT + "/deploy/systemd"
# scp FILE... MACHINE:FOLDER
COPY = """#!/bin/bash
to=${!#}
set -- "${@:1:$#-1}"
exec nsenter --target="$(cat "$MACHINES/${to%%:*}/pid")" --mount cp "${@/#/$PWD/}" "${to#*:}"
"""
# ssh MACHINE COMMAND
LOGIN = """#!/bin/bash
exec nsenter --target="$(cat "$MACHINES/$1/pid")" --mount --uts --net bash -ec "$2"
"""
# systemctl restart clogd, where there is no systemd: as its unit says.
START = f"""#!/bin/bash
[ "$1" = restart ] || exit 0
eval "$(sed -n 's/^ExecStartPre=-+//p' {SERVICE}/clogd.service.in)"
install -d -o clog -g clog -m 700 /var/lib/clog
setpriv --reuid clog --regid clog --init-groups --inh-caps +sys_admin,+linux_immutable \\
  --ambient-caps +sys_admin,+linux_immutable clogd --config /etc/clog/clogd.yaml &
"""


def run(*command, **options):
    """A program that has to succeed."""
    subprocess.run(command, check=True, timeout=60, **options)


class Member(member.MemberTest):
    """Each page's commands at a new member, named myhost, with gRPC and HTTP."""

    starts = False

    def test_commands_print_what_the_pages_show(self):
        tried = 0
        for page in PAGES:
            shown = list(at_a_member(page))
            if not shown:
                continue
            self.member = self.new_member("myhost", "--grpc", "127.0.0.1:8400", "--http", "127.0.0.1:8080")
            self.member.start()
            os.symlink(ROOT + "/proto", self.member.folder + "/proto")
            for script, output in shown:
                with self.subTest(page=page, script=script):
                    said = self.shell(script).decode().splitlines()
                    self.assertEqual(said, said if output is None else output)
            tried += len(shown)
            self.assertEqual(self.member.stop(), 0)
        self.assertGreater(tried, 20)


def kill_members():
    """Ends every clogd in this process namespace, which is the test's own."""
    def alive():
        return subprocess.run(["pkill", "-KILL", "-r", "R,S,D", "-x", "clogd"], check=False, timeout=20).returncode == 0
    until(lambda: not alive(), 20, "all members are gone")


class Machine:
    """A machine as far as a member can tell: its own network, name, /etc, /mnt and /var/lib."""

    def __init__(self, number, name, folder):
        self.name = name
        self.folder = f"{folder}/{name}"
        for part in ("home", "etc", "work", "mnt", "lib"):
            os.makedirs(f"{self.folder}/{part}")
        run("ip", "netns", "add", name)
        run("ip", "link", "add", f"b{number}", "type", "veth", "peer", "name", "eth0", "netns", name)
        run("ip", "link", "set", f"b{number}", "master", "bridge", "up")
        run("ip", "-n", name, "address", "add", f"10.98.0.{number}/24", "dev", "eth0")
        for link in ("lo", "eth0"):
            run("ip", "-n", name, "link", "set", link, "up")
        begin = (f"hostname {name} && cd {self.folder} && mount --bind mnt /mnt && mount --bind lib /var/lib && "
                 f"mount -t overlay etc -o lowerdir=/etc,upperdir=$PWD/etc,workdir=$PWD/work /etc && "
                 f"sed 's/.* {name}$/127.0.1.1 {name}/' {folder}/hosts > /etc/hosts &&"  # as Debian's installer does
                 f"systemd-sysusers {SERVICE}/sysusers.conf 2> /dev/null &&"  # as the package does
                 f"systemd-tmpfiles --create {SERVICE}/tmpfiles.conf && echo ready && exec cat")
        self.holder = subprocess.Popen(["nsenter", f"--net=/run/netns/{name}", "unshare", "--mount", "--uts",
                                        "sh", "-c", begin], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        if self.holder.stdout.readline() != b"ready\n":
            raise AssertionError(f"{name} cannot be set up")

    def shell(self, script, status=0):
        """Runs a script there, as a user would, and gives what it says."""
        with open(self.folder + "/said", "w+b") as said:  # no pipe: members that it starts keep it open
            done = subprocess.run(["nsenter", f"--target={self.holder.pid}", "--mount", "--uts", "--net",
                                   "bash", "-ec", f"cd {self.folder}/home\n{script}"],
                                  stdin=subprocess.DEVNULL, stdout=said, stderr=said,
                                  env=os.environ | {"TMPDIR": self.folder, "HOME": self.folder + "/home",
                                                    "XDG_CONFIG_HOME": ""}, timeout=60, check=False)
            said.seek(0)
            text = said.read().decode(errors="replace")
        if done.returncode != status:
            raise AssertionError(f"{self.name}: {script}\nended with {done.returncode}: {text}")
        return text


class Cluster(member.MemberTest):
    """docs/start.md, on machines that know nothing of each other but the names."""

    starts = False
    limit_s = 120

    def setUp(self):
        super().setUp()
        folder = self.member.folder
        os.mkdir(folder + "/bin")
        self.provide("scp", COPY)
        self.provide("ssh", LOGIN)
        self.provide("systemctl", START)
        os.chmod(folder, 0o755)
        for program in ("clogd", "clog"):  # from where the user clog may not look, perhaps
            shutil.copy(os.path.join(os.path.dirname(os.environ["CLOGD"]), program), folder + "/bin")
        os.environ["MACHINES"] = folder
        path = os.environ["PATH"]
        self.addCleanup(os.environ.__setitem__, "PATH", path)
        os.environ["PATH"] = f"{folder}/bin:{path}"
        self.addCleanup(kill_members)
        # Members that are killed leave the folders under their mounts guarded.
        self.addCleanup(subprocess.run, ["chattr", "-R", "-f", "-i", folder], timeout=20, check=False)
        run("ip", "link", "add", "bridge", "type", "bridge")
        run("ip", "link", "set", "bridge", "up")
        names = ("n1", "n2", "n3", "admin")
        with open(folder + "/hosts", "w", encoding="ascii") as hosts:
            hosts.write("127.0.0.1 localhost\n" + "".join(f"10.98.0.{i} {name}\n" for i, name in enumerate(names, 1)))
        self.machines = {name: Machine(number, name, folder) for number, name in enumerate(names, 1)}
        for machine in self.machines.values():
            self.children.append(machine.holder)
            with open(machine.folder + "/pid", "w", encoding="ascii") as pid:
                pid.write(str(machine.holder.pid))

    def provide(self, name, script):
        """Puts a program of the test's own before the system's."""
        path = f"{self.member.folder}/bin/{name}"
        with open(path, "w", encoding="ascii") as program:
            program.write(script)
        os.chmod(path, 0o755)

    def voters(self):
        """How many there are, as n1 says."""
        return self.machines["n1"].shell("cat /mnt/clog/cluster/*/role 2> /dev/null || true").count("voter")

    def test_a_newcomer_gets_to_a_cluster_by_the_page_alone(self):
        shown = on_machines("docs/start.md")
        self.assertGreater(len(shown), 3)
        for place, script in shown:
            self.machines[place].shell(script)
            until(lambda: self.voters() == 3, 30, "three members vote")
        admin = self.machines["admin"]
        server = "clog --server n2:8400"
        self.assertIn("hello", admin.shell(f"{server} --tls alice read 0"))
        until(lambda: "p, admin" in admin.shell(f"{server} acl show"), 30, "n2 has the list")
        self.assertIn("not permitted", admin.shell(f"{server} --tls alice acl show", status=1))
        self.assertIn("n3", admin.shell(f"{server} status"))
        for name in ("n1", "n2", "n3"):  # followers too, and the service's user too
            self.assertIn("p, admin", self.machines[name].shell("clog acl show"))
            self.machines[name].shell("echo local | setpriv --reuid clog --regid clog --init-groups clog append")


def enter():
    """Runs this script again in namespaces of its own, and gives its status."""
    return subprocess.run(["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc",
                           sys.executable, "-B", *sys.argv], env=os.environ | {INSIDE: "1"}, check=False).returncode


if __name__ == "__main__":
    if INSIDE not in os.environ:
        sys.exit(enter())
    run("mount", "--make-rprivate", "/")
    run("mount", "-t", "tmpfs", "run", "/run")
    run("ip", "link", "set", "lo", "up")
    open_device()
    os.environ["PATH"] = f"{os.path.dirname(os.path.realpath(sys.argv[1]))}:/usr/bin:{os.environ['PATH']}"
    member.main()
