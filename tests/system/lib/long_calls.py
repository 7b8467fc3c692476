"""Every kind of long call of clog under one credential, and a cluster in which a test replaces that credential."""

import fcntl
import os
import shutil
import subprocess
import time

import jwt
from cluster import clog
from locker import EX, Locker
from member import read, sanitized
from mount_readers import waits_in_follow
from served import ServedTest
from users import write
from wait import until

FAKETIME = "/usr/$LIB/faketime/libfaketimeMT.so.1"
RULES = "p, app, *, *\np, jwt:*, *, *\n"


class CredentialsTest(ServedTest):
    """The log mail has the reader `hold`, and the queues `exec` and `take`. `own` is the client's folder."""

    count = 1
    election_ms = 2000
    leaps = False  # the test moves the members' wall clock

    def add_member(self, number, *more):
        if self.leaps and number == 1:
            os.mkdir(self.folder("keys"))
            self.key = jwt.Key(self.folder("a.key"), self.folder("keys/a.pem"))
            more += ("--jwt-keys", self.folder("keys"))
        added = super().add_member(number, *more)
        if self.leaps:
            self.set_clock(0)
            command = added.command
            added.command = lambda: ["env", f"LD_PRELOAD={FAKETIME}", f"FAKETIME_TIMESTAMP_FILE={self.folder('clock')}",
                                     "FAKETIME_NO_CACHE=1", "FAKETIME_DONT_FAKE_MONOTONIC=1", *command()]
        return added

    def setUp(self):
        if self.leaps and sanitized():
            self.skipTest("libfaketime and AddressSanitizer both replace clock_gettime")
        super().setUp()
        self.own, self.token_file = self.folder("own"), self.folder("token")
        os.mkdir(self.own)
        shutil.copy(self.folder("ca/ca.pem"), self.own)
        self.shell("cd mnt; mkdir mail mail/readers/{hold,exec,take} cfg; echo 1 > cfg/compact; echo > cfg/keys/file;"
                   "for r in exec take; do echo in_flight=1 timeout=9h > mail/readers/$r/delivery; done")
        self.allow("")

    def allow(self, rules):
        write(self.member.path("acl"), (RULES + rules).encode(), os.O_TRUNC)

    def put(self, path, text):
        with open(path + ".new", "w", encoding="ascii") as file:
            os.chmod(file.name, 0o600)
            file.write(text)
        os.rename(file.name, path)

    def set_clock(self, hours):
        self.put(self.folder("clock"), f"+{hours}h\n")

    def web_token(self, name, hours):
        return self.key.sign("a", {"sub": name, "aud": "test", "exp": int(time.time()) + 3600 * hours})

    def use_token(self, name, grants="produce,consume"):
        self.put(self.token_file, self.make_token(name, grants))

    def use_certificate(self, name):
        self.cert("client", self.folder("ca"), name, "--out", self.folder(name))
        for file in "cert.pem", "key.pem":
            os.rename(self.folder(f"{name}/{file}"), f"{self.own}/{file}")


class LongCalls:
    """Followers, a reader's holder, workers with a job in hand, and holders of locks: as commands and on a mount."""

    FOLLOWERS = "tail", "default", "hold", "cat"

    def __init__(self, test, program=None):
        self.test, self.folder, self.processes, self.lines = test, test.member.folder, {}, b""
        self.clog = [program or clog(), "--server", test.served(1), "--tls", test.own]
        self.clog += ["--token-file", test.token_file] * os.path.exists(test.token_file)
        self.gate = test.enterContext(open(self.folder + "/gate", "wb"))
        fcntl.flock(self.gate, EX)
        os.mkdir(self.folder + "/far")
        self.start("mount", *self.clog, "mount", "far")
        self.start("tail", *self.clog, "--log", "mail", "read", "-f", "0..")
        self.start("default", *self.clog, "read", "-f", "0..")
        self.start("hold", *self.clog, "read", "mail", "--reader", "hold", "--follow")
        self.start("exec", *self.clog, "read", "mail", "--reader", "exec", "--follow", "--jobs=1",
                   "--exec", "cat; flock gate true")
        self.start("lock", *self.clog, "--log", "cfg", "key", "lock", "command", "--",
                   "sh", "-c", "echo in; flock gate true")
        self.await_all(lambda: "event=mounted" in self.said("mount"), "clog has mounted")
        self.start("cat", "cat", "far/mail/follow")
        self.start("take", "bash", "-ec", "while :; do { cat; flock gate true; echo ok >&0; }"
                   " <> far/mail/readers/take/take; done")
        self.locker = Locker(test, self.folder + "/far/cfg/keys/file", os.O_RDWR)
        test.assertEqual(self.locker.flock(EX), 0)
        until(lambda: waits_in_follow(self.processes["cat"]), what="cat waits")
        self.pass_a_record()
        self.await_all(lambda: all(map(self.output, ("exec", "take", "lock"))), "the jobs and the command run")

    def start(self, name, *command):
        with open(f"{self.folder}/{name}.out", "wb") as out, open(f"{self.folder}/{name}.err", "wb") as err:
            self.processes[name] = self.test.spawn(command, stdout=out, stderr=err)

    def output(self, name):
        return read(f"{self.folder}/{name}.out")

    def said(self, name):
        return read(f"{self.folder}/{name}.err").decode()

    def await_all(self, condition, what):
        """Waits for the condition, while no process may end."""
        def check():
            ended = {name: self.said(name) for name, child in self.processes.items() if child.poll() is not None}
            self.test.assertFalse(ended)
            return condition()
        until(check, 30, what)

    def pass_a_record(self):
        """Appends through the client's mount. Every follower has then had each record once."""
        line = b"%d\n" % len(self.lines)
        self.lines += line
        for log in "mail", "log":
            write(f"{self.folder}/far/{log}/append", line)
        self.await_all(lambda: all(self.output(name) == self.lines for name in self.FOLLOWERS), "all have followed")

    def holders(self):
        paths = "cfg/locks", "mail/readers/exec/holders", "mail/readers/take/holders"
        return b"".join(read(self.test.member.path(path)) for path in paths).decode()

    def assert_continued_as(self, principal):
        self.pass_a_record()
        self.await_all(lambda: self.holders().count(principal) == 4, self.holders)
        self.pass_a_record()

    def finish(self):
        """Lets the jobs and the command end. No job has run twice, no lock was lost, and nobody has complained."""
        lock = self.processes.pop("lock")
        self.gate.close()
        self.test.assertEqual((lock.wait(600), self.said("lock")), (0, ""))
        self.test.assertEqual(self.locker.put(b"still mine"), 0)
        for name in "exec", "take":
            lag = self.test.member.path(f"mail/readers/{name}/lag")
            self.await_all(lambda: read(lag) == b"0\n", "the jobs are done")
            self.test.assertEqual(self.output(name), self.lines)
        self.test.assertEqual("".join(self.said(name) for name in self.processes if name != "mount"), "")

    def last_words(self, *names):
        """Waits until these have failed, and gives what each has said."""
        for name in names:
            until(lambda: self.processes[name].poll() is not None, 30, f"{name} ends")
            self.test.assertNotEqual(self.processes.pop(name).returncode, 0, name)
        return [self.said(name) for name in names]

    def can_read_mount(self):
        return subprocess.run(["cat", self.folder + "/far/mail/stream"], capture_output=True, timeout=600,
                              check=False).stdout == self.lines
