"""Fencing tokens, broken locks and holders' machines beside members and clients of 0.5.0.

    locks_050.py build/cmd/clogd
"""

import errno
import os
import re

import under_load
import versions  # before the next ones: it puts tests/system on the path
import stubs
from grpc_locks import Lockers, failure, fence, prepare
from locker import EX, Locker
from member import mounts
from versions import NEW, OLD, program, read, until


class Mixed(Lockers, under_load.Serving):
    """n1 and n2 are upgraded, and n3 is not."""

    def setUp(self):
        super().setUp()
        self.clog(self.member, "cluster raise", version=OLD)
        prepare(self.client(self.member))
        for member in self.members[:2]:
            self.hand_over(member, NEW)
        self.let_lead(self.member)

    def let_lead(self, leader):
        """Also waits for a commit in its term. Until then it drops requests, and nobody repeats a break."""
        super().let_lead(leader)
        self.shell(f"echo ready >> {leader.path('log/append')}")

    def client(self, member):
        client = stubs.Client(self.servers(8400, [member]))
        self.addCleanup(client.close)
        return client

    def clog(self, member, words, version=NEW, **options):
        return self.run_program([program(version), "--server", self.servers(8400, [member]), *words.split()],
                                quiet=False, **options)

    def next_token(self, member):
        client = self.client(member)
        locker = self.locker(client)
        token = fence(client, locker.take(wait=True))
        locker.close()
        return token

    def test_tokens_rise_after_the_way_back_and_older_leaders_give_none(self):
        first, second, old = self.members
        before = self.next_token(second)
        self.let_lead(old)
        client = self.client(second)
        self.assertEqual(failure(fence, client, self.locker(client).take(b"other"))[1], "EPROTONOSUPPORT")
        for member in first, second:
            self.restart(member, OLD)
        self.restart(old, NEW)
        self.let_lead(old)
        self.assertGreater(self.next_token(old), before)

    def test_every_version_lists_the_locks_of_every_version(self):
        first, second, old = self.members
        self.locker(self.client(second)).take(b"a", machine=b"web1")
        self.locker(self.client(old)).take(b"b", machine=b"web2")
        for leader in first, old, second:
            self.let_lead(leader)
            for member in self.members:
                knows = NEW == leader.version == member.version
                wanted = [b"machine=web1"] * knows + [b"key=a", b"key=b"]
                until(lambda: re.findall(rb"(?:machine|key)=\S+", read(member.path("cfg/locks"))) == wanted,
                      60, f"{member.name} lists {wanted} under {leader.name}")

    def test_breaking_needs_a_new_leader_and_a_new_member(self):
        first, second, old = self.members
        at_old, at_new = self.locker(self.client(old)), self.locker(self.client(second))
        at_old.take(b"a")
        lock = at_new.take(b"b")
        self.clog(first, "--log cfg key unlock a", status=1)
        self.assertIn("member 'n3' runs an old version of clog that does not support breaking locks", self.complaint)
        self.let_lead(old)
        self.clog(second, "--log cfg key unlock b", status=1)
        self.assertIn("does not support breaking locks", self.complaint)
        self.let_lead(first)
        self.assertIn(b"key=b", self.clog(first, "--log cfg key unlock b"))
        self.assertEqual([at_new.outcome(lock), at_old.attempt(**lock)], ["ECANCELED", "ENOLCK"])
        self.let_lead(old)
        self.assertEqual([at_old.attempt(**lock), at_new.attempt(b"b", wait=True)], ["ENOLCK", "HELD"])
        self.assertEqual(at_new.attempt(b"a"), "EBUSY")

    def test_an_older_clog_mount_loses_a_broken_lock(self):
        folder = self.member.folder + "/far"
        self.spawn([program(OLD), "--server", self.servers(8400, [self.member]), "mount", folder])
        until(lambda: mounts(folder), 60, "clog has mounted")
        holder = Locker(self, folder + "/cfg/keys/k", os.O_RDWR | os.O_CREAT)
        self.assertEqual([holder.flock(EX), holder.put(b"held")], [0, 0])
        self.clog(self.member, f"--log cfg key unlock k --pid {holder.pid}")
        self.assertEqual(holder.put(b"late"), errno.ENOLCK)
        self.assertEqual(self.locker(self.client(self.member)).attempt(wait=True), "HELD")


if __name__ == "__main__":
    versions.main("0.5.0")
