"""--check and a start agree on each kind of mistake, and a reload with one is refused while the member serves on.

clogd runs with the user and capabilities of the shipped unit, in a mount namespace where that user may open /dev/fuse.
"""

import os
import shutil
import signal
import socket
import subprocess

import search_path  # noqa: F401
import member
import unit_user
from cluster import clog, expired
from wait import until

AS_SERVICE = unit_user.command()
RIGHT = {"data": "data", "mount": "mnt", "allow-other": "yes", "name": "n1", "peer": "127.0.0.1:7400",
         "grpc": "127.0.0.1:8400", "http": "127.0.0.1:8080"}
TAKEN = ("127.0.0.2", 8080)  # by the test

# Keys that differ from RIGHT (None: left out), and words of the refusal.
MISTAKES = (
    ({"port": "80"}, "'port'"),
    ({"http": "0.0.0.0:8080"}, "HTTP: cannot listen on 0.0.0.0:8080 without TLS"),
    ({"grpc": "0.0.0.0:8400"}, "gRPC: cannot listen on 0.0.0.0:8400 without TLS"),
    ({"peer": "0.0.0.0:7400"}, "cannot listen on 0.0.0.0:7400 without TLS"),
    ({"peer": "0.0.0.0:7400", "tls": "n1"}, "--advertise"),
    ({"advertise": "300.0.0.1:7400"}, "invalid IPv4 address"),
    ({"grpc": "a..b:8400"}, "two dots in a row"),
    ({"grpc": "192.0.2.1:8400", "tls": "n1"}, "Cannot assign requested address"),
    ({"http": "127.0.0.1:80"}, "Permission denied"),
    ({"http": "127.0.0.2:8080"}, "already in use"),
    ({"http": "0.0.0.0:8080", "tls": "n1"}, "already in use"),
    ({"peer": "127.0.0.2:8080"}, "already in use"),
    ({"http": "127.0.0.1:8400"}, "already in use by --grpc"),
    ({"http-name": "a,,b"}, "expected NAME or NAME:PORT"),
    ({"name": "n2"}, "belongs to member 'n1', not 'n2'"),
    ({"join": "127.0.0.1:7401"}, "a one-member cluster of its own"),
    ({"tls": "none"}, "none/"),
    ({"tls": "n2"}, "the certificate belongs to member 'n2'"),
    ({"tls": "n2", "name": None}, "belongs to member 'n1', not 'n2'"),
    ({"tls": "client"}, "clogd needs a member certificate"),
    ({"tls": "foreign"}, "is for cluster 'other'"),
    ({"tls": "foreign", "peer": None}, "is for cluster 'other'"),
    ({"tls": "expired"}, "expired"),
    ({"jwt-keys": "none"}, "none: No such file"),
    ({"jwt-keys": "n1"}, "n1/ca.pem: contains no public key"),
    ({"trace": "collector"}, "invalid URL"),
    ({"trace": "https://127.0.0.1:4318"}, "cannot read this TLS file for the trace collector"),
    ({"data": "none/data"}, "cannot create the data folder"),
    ({"data": "roots/data"}, "Permission denied"),
    ({"data": "roots"}, "Permission denied"),
    ({"data": "n1"}, "not empty"),
    ({"data": "n1/ca.pem"}, "Not a directory"),
    ({"data": "rotten"}, "rotten/identity"),
    ({"mount": "none/mnt"}, "cannot create the folder"),
    ({"mount": "roots/mnt"}, "Permission denied"),
    ({"mount": "n1"}, "not empty"),
    ({"mount": "n1/ca.pem"}, "Not a directory"),
    ({"mount": "data/mnt"}, "cannot be inside the data folder"),
    ({"mount": "busy"}, "already a mount point"),
)
# A start accepts these, but the running member would be lost by them.
NOT_BY_RELOAD = (
    ({"data": "new"}, "changing the data folder requires a restart"),
    ({"mount": "mnt/log/readers"}, "inside another clog mount"),
)
# Each follows the one before. They reuse the running member's ports and folders.
CHANGES = (
    {},
    {"http": "127.0.0.1:8400", "grpc": "127.0.0.1:8080"},
    {"tls": "n1", "grpc": "0.0.0.0:8400", "peer": None},
    {"tls": "n1", "grpc": "127.0.0.1:8400", "mount": "[mnt, second]"},
    {"mount": "./mnt/"},
)


class Service(member.Member):
    """A member with a configuration file, whose paths start at its folder."""

    def __init__(self, name="one", *options):
        super().__init__(name, *options)
        unit_user.give(self.folder)
        shutil.copy(os.environ["CLOGD"], self.folder)  # that user may not get to where it was built
        self.configure({})

    def configure(self, changes):
        """Writes the file: RIGHT with these changes."""
        with open(self.folder + "/clogd.yaml", "w", encoding="ascii") as file:
            file.writelines(f"{key}: {value}\n" for key, value in (RIGHT | changes).items() if value is not None)

    def command(self):
        return [*AS_SERVICE, "env", "-C", self.folder, f"GCOV_PREFIX={self.folder}",
                "OTEL_EXPORTER_OTLP_CERTIFICATE=none", self.folder + "/clogd", "--config", "clogd.yaml"]

    def ask(self, command):
        """Runs a clogd that ends by itself, and gives its exit status and what it said."""
        done = subprocess.run(command, capture_output=True, text=True, timeout=60, check=False, cwd="/")
        return done.returncode, done.stderr

    def check(self):
        """What --check says."""
        return self.ask([*self.command(), "--check"])

    def reload(self, user=tuple(AS_SERVICE)):
        """What the unit's ExecReload= says."""
        return self.ask([*user, "env", f"GCOV_PREFIX={self.folder}", self.folder + "/clogd", "--reload",
                         str(self.process.pid)])


class Reload(member.MemberTest):
    """One member that runs, and the files for the mistakes."""

    def new_member(self, name="one", *options):
        self.members.append(Service(name, *options))
        return self.members[-1]

    def setUp(self):
        super().setUp()
        self.addCleanup(socket.create_server(TAKEN).close)
        self.shell(f"""set -e; exec >/dev/null
            {clog()} cert init ca --cluster clog; {clog()} cert init other --cluster other 2>&1
            for name in n1 n2; do {clog()} cert member ca $name --host 127.0.0.1 --out $name; done
            {clog()} cert member other n1 --host 127.0.0.1 --out foreign; {clog()} cert client ca alice --out client
            mkdir -m 755 roots busy rotten; mount -t tmpfs none busy; echo rot > rotten/identity
            echo first >> mnt/append""")
        expired(self.member.folder + "/ca", "clog", "n1", self.member.folder + "/expired")
        self.shell(f"chown -R {unit_user.UID} n1 n2 foreign client expired rotten")

    def assert_refused(self, outcome, words):
        """A check has failed with one sentence."""
        self.assertEqual(outcome[0], 2, outcome[1])
        self.assertRegex(outcome[1], rf"\Aclogd: [^\n]*({words})[^\n]*\n\Z")

    def test_a_check_and_a_start_refuse_the_same_with_the_same_sentence(self):
        self.assertEqual(self.member.stop(), 0)
        names = sorted(os.listdir(self.member.folder))
        for changes, words in MISTAKES:
            with self.subTest(changes=changes):
                self.member.configure(changes)
                checked = self.member.check()
                self.assert_refused(checked, words)
                status, said = self.member.ask(self.member.command())
                self.assertIn(status, (1, 2))
                self.assertEqual([line for line in said.splitlines(True) if line.startswith("clogd: ")], [checked[1]])
                self.assertEqual(sorted(os.listdir(self.member.folder)), names)
        self.member.configure({})
        self.assertEqual(self.member.check(), (0, ""))
        self.member.start()

    def test_a_reload_with_a_mistake_is_refused_and_the_member_serves_on(self):
        with open(self.member.path("append"), "ab", buffering=0) as append:
            for count, (changes, words) in enumerate(MISTAKES + NOT_BY_RELOAD, 1):
                self.member.configure(changes)
                refusal = self.member.reload()
                self.assert_refused(refusal, words)
                self.member.process.send_signal(signal.SIGUSR2)
                self.assert_told(self.member, "event=handover_refused", count)
                self.assertIn(refusal[1], self.member.told())
                append.write(b"on\n")
        self.assertEqual(self.member.told().count("event=started"), 1)

    def test_what_the_running_member_holds_is_no_obstacle(self):
        for count, changes in enumerate(CHANGES, 2):
            self.member.configure(changes)
            self.assertEqual(self.member.check(), (0, ""), changes)
            self.assertEqual(self.member.reload(), (0, ""), changes)
            self.assertEqual(self.member.told().count("event=stopped"), count - 1)
            self.assert_told(self.member, "event=started", count)
            self.assert_log([b"first\n"])

    def test_a_check_writes_nothing_beside_the_running_member(self):
        cells = [f"{self.member.data}/{name}" for name in ("identity", "vote", "birth", "stamps")]
        for path in cells:
            os.utime(path, (1, 1))
        self.assertEqual(self.member.check(), (0, ""))
        self.assertEqual([os.stat(path).st_mtime for path in cells], [1] * len(cells))

    def test_reloads_may_follow_each_other_at_once(self):
        self.assertEqual([self.member.reload() for _ in range(5)], [(0, "")] * 5)
        self.assert_told(self.member, "event=started", 6)

    def test_a_reload_fails_if_the_next_program_ends(self):
        program = self.member.folder + "/clogd"
        os.rename(program, program + ".real")
        with open(program, "w", encoding="ascii") as script:
            script.write('#!/bin/sh\ncase "$*" in *--check|--reload*) exec "$0.real" "$@"; esac\n')
        os.chmod(program, 0o755)
        status, said = self.member.reload()
        self.assertEqual((status, said.split(";")[0]), (1, f"clogd: process {self.member.process.pid} has exited"))
        self.member.ended()

    def test_the_folders_of_another_member_are_refused(self):
        other = self.new_member("two")
        other.configure({"peer": None, "grpc": None, "http": None})
        other.start()
        for changes, words in (({"mount": other.mount}, "already a mount point"),
                               ({"data": other.data, "mount": None}, "changing the data folder requires a restart")):
            self.member.configure(changes)
            self.assert_refused(self.member.reload(), words)

    def test_a_mount_needs_the_right_to_mount(self):
        self.assertEqual(self.member.stop(), 0)
        command = [word for word in self.member.command() if not word.startswith("--ambient-caps")]
        self.assert_refused(self.member.ask([*command, "--check"]), "not permitted to mount")
        self.assertEqual(self.member.ask(command)[0], 1)

    def test_only_a_member_of_the_same_user_is_signalled(self):
        self.assert_refused(self.member.reload(user=()), "run --reload as that user")
        stranger = self.spawn([*AS_SERVICE, "cat"], stdin=subprocess.PIPE)
        until(lambda: member.read(f"/proc/{stranger.pid}/cmdline") == b"cat\0", what="it runs")
        for pid, words in ((stranger.pid, "is not a running clogd"), (2**30, "No such process"),
                           ("0", "not a process id")):
            command = [*AS_SERVICE, self.member.folder + "/clogd", "--reload", str(pid)]
            self.assert_refused(self.member.ask(command), words)
        stranger.communicate(timeout=20)
        self.assertEqual(stranger.returncode, 0)


if __name__ == "__main__":
    unit_user.open_device()
    member.main()
