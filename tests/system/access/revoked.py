"""Access fails closed: a member without the list lets in only root and the owner, and whoever loses the right to
consume loses the named reader, too."""

import errno
import os
import select
import subprocess

import grpc

import search_path  # noqa: F401
import member
import users
from callers import AS_STRANGER
from cluster import ClusterTest, clog
from grpc_readers import Subscription, code
from http_client import Door, client_context
from mount_readers import waits_in_follow
from served import ServedTest
from users import GROUP, OTHER, OWNER, OWNING, STRANGER, outcome, write
from wait import until

OPEN = ("--allow-other", "--mode", "666", "--owner", f"{OWNER}:{GROUP}")


class Unknown(ClusterTest):
    """Members without TLS, whose files are everybody's by their mode. The list lets the stranger do everything."""

    certificates = False

    def add_member(self, number, *more):
        added = super().add_member(number, *OPEN, "--http", f"{self.net}.{number}:7480", *more)
        os.chmod(added.folder, 0o755)
        return added

    def consumes(self, user, one):
        """Whether the user may read on the mount and over HTTP."""
        host = f"{self.net}.{one.name[1:]}"

        def by_http():
            if Door(host + ":7480").get("/v1/retention").status != 200:
                raise OSError(errno.EACCES, "refused")
        codes = user.outcomes([(users.read, one.path("log/retention")), (by_http,)])
        self.assertLessEqual(set(codes), {0, errno.EACCES})
        return [found == 0 for found in codes]

    def assert_closed(self, one):
        until(lambda: self.consumes(OTHER, one) == [False, False], what=f"{one.name} refuses the stranger")
        calls = [(write, one.path("append")), (write, one.path("log/lines")), (users.read, one.path("log/stream")),
                 (users.read, one.path("records/0")), (os.listdir, one.path("records"))]
        self.assertEqual(OTHER.outcomes(calls), [errno.EACCES] * len(calls))
        self.assertEqual(self.consumes(OWNING, one), [True, True])
        self.assertEqual(outcome(users.read, one.path("status/health")), 0)

    def test_spare_removed_and_joining_members_let_no_stranger_in(self):
        write(self.member.path("append"), b"secret\n")
        write(self.member.path("acl"), b"p, user:%d, *, *\n" % STRANGER)
        last = self.members[2]
        until(lambda: member.read(last.path("acl")), what="the list has arrived")
        self.assertEqual(self.consumes(OTHER, last), [True, True])
        write(self.member.path("cluster/n3/role"), b"spare\n")
        self.assert_closed(last)
        write(self.member.path("cluster/n3/role"), b"voter\n")
        until(lambda: self.consumes(OTHER, last) == [True, True], what="the list is known again")
        os.rmdir(self.member.path("cluster/n3"))
        self.assert_closed(last)
        for one in self.members[:2]:
            one.kill()
        joining = self.add_member(4)
        joining.launch()
        self.assert_told(joining, "event=started")
        self.assert_closed(joining)


class Holds(ServedTest):
    """One member. The stranger and the certificate shop hold the reader r until the list changes."""

    count = 1

    def add_member(self, number, *more):
        added = super().add_member(number, *OPEN, "--http", f"{self.net}.{number}:7480", *more)
        os.chmod(added.folder, 0o755)
        return added

    def setUp(self):
        super().setUp()
        self.cert("client", self.folder("ca"), "shop", "--out", self.folder("shop"))
        self.follow = self.member.path("log/readers/r/follow")
        os.mkdir(os.path.dirname(self.follow))
        write(self.member.path("append"), b"a\n")
        self.allow()

    def allow(self):
        write(self.member.path("acl"), b"p, cert:app, *, *\np, cert:shop, log, consume\np, user:*, log, consume\n")

    def revoke(self):
        write(self.member.path("acl"), b"p, cert:app, *, *\n")

    def assert_passes_on(self):
        """Root waits for the reader, and after the revocation gets the record that the holder had in hand."""
        with open(self.follow, "rb", buffering=0) as follow:
            os.set_blocking(follow.fileno(), False)
            self.assertIsNone(follow.read(10))
            self.revoke()
            self.assertTrue(select.select([follow], [], [], 20)[0], "the reader is passed on")
            self.assertEqual(follow.read(10), b"a\n")

    def stranger(self, script):
        child = self.spawn([*AS_STRANGER, "bash", "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT)
        self.addCleanup(child.stdin.close)
        self.addCleanup(child.stdout.close)
        return child

    def test_an_idle_file_on_the_mount_which_goes_on_when_the_right_is_back(self):
        holder = self.stranger(f"exec 3<{self.follow}; read -u3 a; echo $a; read; read -u3 a; echo $a")
        self.assertEqual(holder.stdout.readline(), b"a\n")
        self.assert_passes_on()
        self.member.hand_over()
        self.assertEqual(self.shell(f"read line < {self.follow}; echo $line"), b"a\n")
        self.allow()
        self.assertEqual(holder.communicate(b"\n", 20)[0], b"a\n")

    def test_reads_that_wait_on_the_mount_end_without_a_new_record(self):
        readers = [self.stranger(f"exec cat {path}") for path in (self.follow, self.member.path("log/follow"))]
        self.assertEqual(readers[0].stdout.readline(), b"a\n")
        for reader in readers:
            until(lambda r=reader: waits_in_follow(r), what="cat waits")
        self.revoke()
        for reader in readers:
            self.assertIn(b"Permission denied", reader.communicate(timeout=20)[0])

    def test_a_lease_over_http(self):
        shop = Door(f"{self.net}.1:7480", client_context(self.folder("shop")))
        self.assertEqual(shop.ask("POST", "/v1/logs/log/readers/r/next?lease=600").status, 200)
        self.assert_passes_on()

    def test_a_stream_over_grpc(self):
        holder = Subscription(self.client(1, "shop"))
        self.addCleanup(holder.requests.put, None)
        self.assertEqual(holder.take(1), [0])
        self.assert_passes_on()
        self.assertEqual(code(holder.take, 1), grpc.StatusCode.PERMISSION_DENIED)

    def test_a_hold_that_clog_renews(self):
        holder = self.spawn([clog(), "--server", self.served(1), "--tls", self.folder("shop"), "read", "--reader=r",
                             "--exec", f"cat; exec tail -f /dev/null --pid {self.member.process.pid}"],
                            stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
        self.addCleanup(holder.stdout.close)
        self.assertEqual(holder.stdout.readline(), b"a\n")
        self.assert_passes_on()


if __name__ == "__main__":
    member.main()
