"""The loops of clogd and clog mount make no system call that may wait for another process or filesystem."""

import contextlib
import os
import signal
import sys
import unittest
from unittest import mock

import search_path  # noqa: F401
import jwt
from cluster import clog
from loop_trace import LoopTrace, breaches
from member import holds, main, read
from served import ServedTest
from tracing import Collector
from users import OTHER, write
from wait import until

sys.path.append(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../..", "faults"))
from threads_run import exercise  # noqa: E402

# The first event for a watcher executes the program again. Mapping or closing a file of the log reads nothing.
ALLOWED = [r"clone3?\(.*CLONE_VFORK", r"(mmap|close)\(.*/data/log/"]
SCRIPT = """#!/bin/bash
set -e; cd "$1"; mkdir "$2" "$2/readers/r"; cd "$2"; echo 1 > compact
echo a > keys/a; { echo b; /bin/echo c; } >> keys/a; : > keys/empty; (set -C; echo x > keys/lock)
cp keys/a keys/b; install keys/a keys/b; mv keys/b keys/c; rm keys/c
sh -c 'exec 3> keys/killed; echo half >&3; kill -9 $$' || :
sh -c 'exec 3> retention; printf age=1d >&3; kill -9 $$' || :
{ stat -L /dev/stdin; echo working >&0; cat; echo ok >&0; } <> readers/r/take
{ read -r _; read -r -t 0 || :; } < readers/r/follow
cat since/1h "since/$(date +%F)" ../status/*
"""


class Judge(unittest.TestCase):
    def test_it_finds_the_calls_that_have_hung_a_loop(self):
        wrong = [*(f'openat(AT_FDCWD</>, "{path}", O_RDONLY) = 9' for path in
                   ("/proc/8/cmdline", "/proc/8/stat", "/proc/8/fd", "/proc/8/mountinfo", "/etc/passwd", "jwt")),
                 'openat(9</proc/8/fdinfo>, "3", O_RDONLY) = 10', 'readlink("/proc/8/cwd", ""..., 1) = 1',
                 'newfstatat(AT_FDCWD</>, "tls/ca.pem", {}, 0) = 0', 'pread64(5</d/log/0.store>, ""..., 9, 0) = 9',
                 'connect(9<socket:[1]>, {sa_family=AF_UNIX, sun_path="/var/run/nscd/socket"}, 110) = 0',
                 "wait4(8, NULL, 0, NULL) = 8", "poll([...], 1, 1000) = 1", "fdatasync(5</d/log/0.store>) = 0"]
        right = ['openat(AT_FDCWD</>, "/proc/8/status", O_RDONLY) = 9', 'read(9</proc/7/stat>, ""..., 9) = 9']
        self.assertEqual(breaches(wrong + right, 7), wrong)


class Loops(ServedTest):
    count = 2
    election_ms = 5000
    limit_s = 120

    def add_member(self, number, *more):
        os.makedirs(self.folder("jwt"), exist_ok=True)
        new = super().add_member(number, "--http", f"{self.net}.{number}:8080", "--kafka", f"{self.net}.{number}:9092",
                                 "--jwt-keys", self.folder("jwt"), "--allow-other", "--mode", "666")
        os.chmod(new.folder, 0o755)
        if number == 1:
            self.start_collector()
        return new

    def start_collector(self):
        tls = self.folder("collector")
        self.cert("member", self.folder("ca"), "collector", "--host", "127.0.0.1", "--out", tls)
        self.collector = Collector(tls)
        self.addCleanup(self.collector.close)
        settings = {"ENDPOINT": self.collector.url, "CERTIFICATE": tls + "/ca.pem", "CLIENT_KEY": tls + "/key.pem",
                    "CLIENT_CERTIFICATE": tls + "/cert.pem"}
        self.enterContext(mock.patch.dict(os.environ, {"OTEL_EXPORTER_OTLP_" + key: settings[key] for key in settings},
                                          OTEL_BSP_SCHEDULE_DELAY="200"))

    def use_files(self, mount, log):
        write(self.folder("script"), SCRIPT.encode(), os.O_CREAT)
        self.run_program([self.folder("script"), mount, log], quiet=False)
        self.assertEqual(sorted(os.listdir(f"{mount}/{log}/keys")), ["a", "empty", "lock"])
        exercise(mount, 1, languages=("python",))

    def use_network(self):
        app, host = self.folder("app"), f"{self.net}.1"
        self.shell(f"""set -e; echo local | {clog()} append
            for path in metrics v1/status v1/records/0; do
                curl -fsS --cacert {app}/ca.pem --cert {app}/cert.pem --key {app}/key.pem https://{host}:8080/$path
            done
            kafka="kcat -q -b {host}:9092 -t log -X security.protocol=ssl -X ssl.ca.location={app}/ca.pem
                -X ssl.certificate.location={app}/cert.pem -X ssl.key.location={app}/key.pem"
            echo kafka | $kafka -P; $kafka -C -c 1""")

    def change_credentials(self, mount):
        self.issue(1)
        jwt.Key(self.folder("private"), self.folder("jwt/k.pem"))
        self.members[1].process.send_signal(signal.SIGHUP)
        for member in self.members:
            self.assert_told(member, "event=certificates_loaded")
            self.assert_told(member, "event=jwt_keys_loaded")
        os.chmod(self.folder("token"), 0o666)
        until(lambda: b"chmod 600" in read(mount + "/status/health"))

    def test_a_leader_a_follower_and_clog_mount(self):
        mount = self.member.folder + "/elsewhere"
        write(self.folder("token"), self.make_token("mount", "produce,consume,observe,admin").encode(), os.O_CREAT)
        os.chmod(self.folder("token"), 0o600)
        # Nobody listens at the name, so it is looked up again and again.
        client = self.spawn([clog(), "mount", mount, "--server", self.served(1) + ",localhost:1", "--tls",
                             self.folder("app"), "--token-file", self.folder("token")])
        until(lambda: holds(mount + "/log/first", b"0\n"))
        with contextlib.ExitStack() as stack:
            traces = [stack.enter_context(LoopTrace(self, process.pid))
                      for process in (client, *(member.process for member in self.members))]
            self.use_files(self.member.mount, "one")
            self.use_files(mount, "two")
            write(self.member.path("acl"), b"p, user:nobody, *, *\np, user:*, *, produce\np, cert:app, *, *\n")
            self.assertEqual(OTHER.outcomes([(write, self.member.path("log/append"))]), [0])
            self.use_network()
            self.change_credentials(mount)
            self.shell("""set -e; echo zstd > mnt/status/compression
                dd if=/dev/zero of=mnt/append bs=1000000 count=30 status=none; cat mnt/log/stream > /dev/null
                cat mnt/log/next > mnt/log/first""")
            self.let_lead(self.members[1])
            until(lambda: self.collector.spans)
        self.assertTrue(all(any("/dev/fuse" in line for line in trace.lines) for trace in traces))
        found = [line for trace in traces for line in trace.breaches(ALLOWED)]
        self.assertFalse(found, "\n".join(["", *found]))


if __name__ == "__main__":
    main()
