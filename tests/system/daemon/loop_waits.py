"""While something that clogd asks does not answer, only those wait who need the answer."""

import contextlib
import os
import shutil
import signal
import subprocess
import sys

import search_path  # noqa: F401
import jwt
import kernel
from cluster import clog
from member import MemberTest, holds, main, read
from users import STRANGER, write
from wait import stretched, until

ALICE = ["setpriv", f"--reuid={STRANGER}", f"--regid={STRANGER}", "--clear-groups"]
WORKER = """
import os, sys
take = os.open("mnt/log/readers/r/take", os.O_RDWR)
print(os.read(take, 100).decode(), flush=True)
sys.stdin.read()
os.write(take, b"ok")
"""
WRITERS = """
import os, sys, threading
files = [os.open("mnt/log/append", os.O_WRONLY) for _ in range(10)]
for file in files:
    os.write(file, b"first")
sys.stdin.read()
for file in files:
    threading.Thread(target=os.write, args=(file, bytes(1000000))).start()
"""
# `working` makes the kernel take the file for longer than that.
FAR_READER = """
import os, threading
take = os.open("mnt/log/readers/r/take", os.O_RDWR)
os.read(take, 1)
def read_far():
    while True:
        for advice in os.POSIX_FADV_DONTNEED, os.POSIX_FADV_WILLNEED:
            os.posix_fadvise(take, 1 << 50, 4096, advice)
threading.Thread(target=read_far, daemon=True).start()
for _ in range(1000):
    os.fstat(take)
    os.write(take, b"working")
    os.write(take, b"working")
"""


def errands(pid):
    """The server of a process's errands, and then its runners."""
    found = []
    for child in read(f"/proc/{pid}/task/{pid}/children").split():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if read(f"/proc/{int(child)}/comm") == b"clog-errand\n":
                found += [int(child), *errands(int(child))]
    return found


def waits_for_fuse(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return kernel.sleeps_in(pid) == b"request_wait_answer"
    return False


def has_ended(pid):
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return b"State:\tZ" in read(f"/proc/{pid}/status")
    return True


@contextlib.contextmanager
def stopped(*pids):
    for pid in pids:
        os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


class Waits(MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        self.folder = self.member.folder
        os.chmod(self.folder, 0o755)

    def start(self, *options):
        self.member.options = options
        self.member.start()
        self.shell("mkdir mnt/cfg; echo 1 > mnt/cfg/compact")

    def elsewhere(self, text):
        """Gives a file with that text on another filesystem, which hangs while self.other is stopped."""
        self.other = self.new_member("other")
        self.other.start()
        write(self.other.path("append"), text)
        return self.other.path("log/stream")

    def replace(self, path, text):
        """The member sees such a file at that path."""
        command, source = self.member.command, self.elsewhere(text)
        self.shell(f"mkdir {self.mount}.d; mount -t tmpfs --make-shared tmpfs {self.mount}.d; ln -s mnt.d/mnt mnt")
        self.mount = self.member.mount = self.mount + ".d/mnt"
        script = f'mount --make-private "$(stat -c %m {path})" && mount --bind {source} {path} && exec "$@"'
        self.member.command = lambda: ["unshare", "-m", "--propagation", "unchanged", "sh", "-c", script, "sh",
                                       *command()]

    def assert_serves_while_an_errand_hangs(self):
        until(lambda: any(map(waits_for_fuse, errands(self.member.process.pid))), what="an errand hangs")
        self.assertEqual(self.shell("echo on > mnt/cfg/keys/k; cat mnt/cfg/keys/k"), b"on\n")

    def start_with_alice(self):
        self.replace("/etc/passwd", f"root:x:0:0::/:\nalice:x:{STRANGER}:{STRANGER}::/:\n".encode())
        self.start("--allow-other", "--mode", "666", "--http", "127.0.0.1:8080", "--grpc", "127.0.0.1:8400")
        write(self.member.path("acl"), b"p, user:alice, *, *\n")

    def test_a_slow_user_directory_holds_up_only_its_user(self):
        self.start_with_alice()
        shutil.copy(clog(), self.folder)
        with stopped(self.other.process.pid):
            users = [self.spawn([*ALICE, "sh", "-c", script], stdout=subprocess.DEVNULL, env={"PATH": "/usr/bin"})
                     for script in ("echo a >> mnt/append",
                                    "curl -fsS -H content-type:application/octet-stream -d b 127.0.0.1:8080/v1/records",
                                    "echo c | ./clog append --server 127.0.0.1:8400")]
            self.assert_serves_while_an_errand_hangs()
            until(lambda: waits_for_fuse(users[0].pid) and self.shell("ss -Htn dport 8080"))
        self.assertEqual([user.wait(stretched(30)) for user in users], [0, 0, 0])
        self.assertEqual(self.next(), 3)

    def test_only_8_mib_of_a_users_requests_wait_for_its_name(self):
        self.start_with_alice()
        writers = self.spawn([*ALICE, sys.executable, "-c", WRITERS], stdin=subprocess.PIPE)
        until(lambda: self.next() == 10)
        write(self.member.path("acl"), b"p, user:alice, log, produce\n")
        with stopped(self.other.process.pid):
            writers.stdin.close()
            until(lambda: self.next() == 12, what="two are judged by the last name")
        until(lambda: self.next() == 20)

    def test_a_worker_that_reads_past_its_job_does_not_hang_the_member(self):
        self.start()
        self.shell("mkdir mnt/log/readers/r; printf job >> mnt/append")
        self.run_program([sys.executable, "-c", FAR_READER])

    def test_a_named_user_keeps_a_job_over_a_hand_over(self):
        self.start_with_alice()
        self.shell("mkdir mnt/log/readers/r; printf job >> mnt/append")
        worker = self.spawn([*ALICE, sys.executable, "-c", WORKER], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.assertEqual(self.enterContext(worker.stdout).readline(), b"job\n")
        self.member.hand_over()
        worker.stdin.close()
        self.assertEqual(worker.wait(stretched(30)), 0)
        self.assertEqual(read(self.member.path("log/readers/r/offset")), b"1\n")

    def test_a_hung_file_of_hosts_does_not_stop_the_mount(self):
        self.replace("/etc/hosts", b"127.0.0.1 seed.test\n")
        self.member.options = ("--peer", "127.0.0.1:7401", "--join", "seed.test:7402")
        self.member.launch()
        self.assert_told(self.member, "event=started")
        with stopped(self.other.process.pid):
            until(lambda: any(map(waits_for_fuse, errands(self.member.process.pid))), what="the lookup hangs")
            self.assertIn(b"seed.test", read(self.member.path("status/config")))

    def test_a_key_on_a_hung_filesystem_is_loaded_when_that_answers(self):
        key = jwt.Key(self.folder + "/private", self.folder + "/public")
        source = self.elsewhere(read(key.public))
        os.mkdir(self.folder + "/jwt")
        self.start("--jwt-keys", self.folder + "/jwt")
        with stopped(self.other.process.pid):
            os.symlink(source, self.folder + "/jwt/k.pem")
            self.assert_serves_while_an_errand_hangs()
        self.assert_told(self.member, "event=jwt_keys_loaded")
        with stopped(self.other.process.pid):
            self.assert_serves_while_an_errand_hangs()
            processes = errands(self.member.process.pid)
            self.member.kill()
            until(lambda: all(map(has_ended, processes)), what="nothing is left of it")

    def test_events_wait_for_a_hung_file_without_the_member(self):
        events, command = self.elsewhere(b"\n"), self.member.command
        self.member.command = lambda: ["sh", "-c", 'exec "$@" 2>> "$0"', self.other.path("append"), *command()]
        self.start("--inotify", "no")
        with stopped(self.other.process.pid):
            self.shell("mkdir mnt/a mnt/b; echo x >> mnt/b/append")
        until(lambda: b"event=log_created log=b" in read(events))

    def test_links_into_the_own_mount_are_not_followed(self):
        self.shell(f"mkdir jwt; {clog()} cert init ca --cluster c; {clog()} cert member ca one --host one --out tls",
                   quiet=False)
        self.start("--jwt-keys", self.folder + "/jwt", "--tls", self.folder + "/tls")
        self.shell("cp tls/cert.pem mnt/cfg/keys/; mv tls/cert.pem .; ln -s ../mnt/cfg/keys/cert.pem tls/")
        until(lambda: b"cert.pem: the file is inside clog's own mount" in
              read(self.member.path("status/health")))
        self.shell("mv cert.pem tls/; ln -s ../mnt/cfg/keys/k.pem jwt/")
        self.assert_told(self.member, "event=jwt_key_ignored")
        self.shell("mkdir bound; mount --bind mnt/cfg bound; ln -s ../bound/keys/k.pem jwt/b.pem")
        self.member.hand_over()
        self.assert_told(self.member, "b.pem: cannot read the key: the file is inside clog's own mount")
        self.shell("rm jwt/b.pem; umount -l bound")
        self.assertEqual(self.member.stop(), 0)
        self.member.start()

    def test_a_script_that_cannot_be_examined_publishes_no_half_value(self):
        self.start()
        write(self.folder + "/script", b"#!/bin/bash\nread; echo a >&3; echo b >&3; read", os.O_CREAT)
        script = self.spawn(["sh", "-c", "exec 3> mnt/cfg/keys/k; echo; exec ./script"], stdin=subprocess.PIPE,
                            stdout=subprocess.PIPE)
        self.enterContext(script.stdout).readline()
        with stopped(*errands(self.member.process.pid)):
            os.write(script.stdin.fileno(), b"\n")
            self.assert_told(self.member, "event=caller_unknown")
            write(self.member.path("append"))
        script.stdin.close()
        until(lambda: holds(self.member.path("cfg/keys/k"), b"a\nb\n") and script.poll() is not None)
        self.assertEqual(read(self.member.path("cfg/next")), b"1\n")

    def test_killed_errands_are_replaced(self):
        self.start()
        processes = until(lambda: errands(self.member.process.pid))
        os.kill(processes[0], signal.SIGKILL)
        until(lambda: all(map(has_ended, processes)))
        self.assertEqual(self.shell("echo on > mnt/cfg/keys/k; cat mnt/cfg/keys/k"), b"on\n")
        self.assertEqual(self.member.stop(), 0)
        self.assertNotIn("caller_unknown", self.member.told())


if __name__ == "__main__":
    main()
