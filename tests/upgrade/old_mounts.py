"""clog status and clog cluster raise name the mounts in which an older version keeps flock(2) from the cluster.

    old_mounts.py build/cmd/clogd
"""

import os
import shutil
import signal

import released
import versions  # before the next ones: it puts tests/system on the path
from handover import RESENDS
from keeper import KeptMember
from member import mounts
from named_mounts import client, errors, named, own
from versions import NEW, OLD, program, until


class KeptMount(KeptMember):
    """A `clog mount` whose descriptors are kept as systemd keeps them."""

    def __init__(self, server, source):
        super().__init__("far")
        self.server, self.program = server, self.folder + "/clog"
        self.put(source)

    def put(self, source):
        shutil.copy(source, self.program + ".new")
        os.rename(self.program + ".new", self.program)

    def command(self):
        keeping = super().command()[:4]
        return [*keeping, self.program, "--server", self.server, "mount", self.mount]


class OldMounts(versions.UpgradeTest):
    certificates = False
    limit_s = 300

    def add_member(self, number, *more):
        added = super().add_member(number, "--grpc", f"{self.net}.{number}:8400", *more)
        added.options += ("--mount", added.folder + "/second")
        return added

    def server(self, one):
        return f"{self.net}.{one.name[1:]}:8400"

    def clog(self, one, *words):
        """The mounts that the command names on stderr. Its stdout must not change."""
        printed = self.run_program([program(NEW), "--server", self.server(one), *words], quiet=False)
        self.assertNotIn(b"flock", printed)
        return named(self.complaint)

    def await_named(self, expected, members=None):
        def names(one):
            return named("\n".join(self.status_at(self.server(one))["mount_caveats"]))

        until(lambda: all(names(one) == sorted(expected) for one in members or self.members), 60,
              f"the members name {expected}")

    def own_mounts(self, cause, members):
        return [(cause, own(one, folder)) for one in members for folder in (one.mount, one.folder + "/second")]

    def upgrade(self, members):
        for one in members:
            one.put(NEW)
            one.hand_over()
            self.settle()

    def replace_mounts(self):
        for one in self.members:
            self.restart(one, NEW)
        self.let_lead(self.member)
        self.assertEqual(self.clog(self.member, "cluster", "raise"), [])

    def mount_afar(self, source):
        far = KeptMount(self.server(self.member), source)
        self.addCleanup(far.close)
        far.launch()
        until(lambda: mounts(far.mount), 60, "clog has mounted")
        return far

    def test_members_and_their_mounts_are_named_through_an_upgrade(self):
        first, *others = self.members
        old = [("old-member", f"any mount of member {one.name}") for one in self.members]
        self.await_named(old)
        self.upgrade(others)
        self.let_lead(first)
        self.await_named(old[:1] + self.own_mounts("old-mount", others), others)
        self.upgrade([first])
        self.await_named(self.own_mounts("old-mount", self.members))
        for words in ["status"], ["cluster", "raise"]:
            self.assertEqual(self.clog(first, *words), sorted(self.own_mounts("old-mount", self.members)))
        self.restart(first, NEW)
        self.await_named(self.own_mounts("old-mount", others))
        self.assertNotIn("peer_refused", "".join(one.told() for one in self.members))

        self.shell("mkdir mnt/cfg; echo 1 > mnt/cfg/compact; echo v > mnt/cfg/keys/k; flock mnt/cfg/keys/k true")
        self.assertEqual(errors(first), "")
        for one, use in zip(others, ("cat cfg/keys/k", "echo v > cfg/keys/new")):
            until(lambda one=one: os.path.exists(one.path("cfg/keys/k")), what="it has the key")
            self.assertEqual(errors(one), "")
            for _ in range(2):
                self.shell(f"cd {one.mount}; {use}")
                self.assertRegex(errors(one),
                                 r"\A\S+ \.: flock on a key does not lock for the cluster: .*stop and start.*\n\Z")

    def test_a_clog_mount_is_named_until_it_is_new_and_has_mounted_anew(self):
        self.replace_mounts()
        far = self.mount_afar(program(OLD))
        self.await_named([("old-client", client(self.member))])
        self.assertEqual(self.clog(self.member, "cluster", "raise"), [("old-client", client(self.member))])
        until(lambda: "applied" in far.keeper.kept, what="its descriptors are stored")
        far.put(program(NEW))
        far.process.send_signal(signal.SIGUSR2)
        self.await_named([("old-mount", client(self.member, far.mount))])
        self.let_lead(self.members[2])
        moved = [("old-mount", client(self.members[2], far.mount))]
        self.await_named(moved)

        far.kill()
        self.await_named([])
        far.launch()  # with the kept descriptors
        self.assert_told(far, *(("event=mount_continued", 2) if RESENDS else ("event=mounted", 2)))
        self.await_named(moved if RESENDS else [])
        self.assertEqual(far.stop(), 0)
        far.launch()
        self.assert_told(far, "event=mounted", 2 if RESENDS else 3)
        self.await_named([])

    def test_0_5_0_is_named_as_a_client_and_as_a_member_but_its_mount_is_sound(self):
        self.replace_mounts()
        build, last = released.build("0.5.0"), self.members[2]
        far = self.mount_afar(build + "/cmd/clog")
        self.assertEqual(last.stop(), 0)
        shutil.copy(build + "/cmd/clogd", last.program)
        last.launch()
        self.await_named([("old-client", client(self.member)), ("old-member", "any mount of member n3")],
                         self.members[:2])
        self.assertNotIn("peer_refused", last.told())
        far.put(program(NEW))
        far.process.send_signal(signal.SIGUSR2)
        self.assert_told(far, "event=mount_continued")
        self.upgrade([last])
        self.await_named([])


if __name__ == "__main__":
    versions.main("0.4.0")
