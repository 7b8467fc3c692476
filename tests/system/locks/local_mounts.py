"""Below level 5, clog status and clog cluster raise name every mount, whichever member they ask."""

import json
import os

import search_path  # noqa: F401
import cluster
import member
from named_mounts import client, errors, named, own
from remote_mount import RemoteMount
from wait import until

TERMINAL = {"CLOG_TERMINAL": "1"}


class BelowLevel5(cluster.ClusterTest):
    certificates = False
    level = 4

    def add_member(self, number, *more):
        added = super().add_member(number, "--grpc", f"{self.net}.{number}:8400", *more)
        added.options += ("--mount", added.folder + "/second")
        return added

    def server(self, one):
        return f"{self.net}.{one.name[1:]}:8400"

    def clog(self, one, *words, **options):
        return self.run_program([cluster.clog(), "--server", self.server(one), *words], **options).decode()

    def status(self, one, *options):
        return named("\n".join(json.loads(self.clog(one, *options, "status", "--json"))["mount_caveats"]))

    def await_named(self, places):
        expected = sorted(("low-level", place) for place in places)
        until(lambda: all(self.status(one) == expected for one in self.members if one.process), 60,
              f"all members name {expected}")
        return expected

    def own_places(self):
        return [own(one, folder) for one in self.members if one.process
                for folder in (one.mount, one.folder + "/second")]

    def test_each_mount_is_named_while_it_lasts_and_until_the_raise(self):
        far = RemoteMount(self, "--server", self.server(self.member), name="far\n\033[2J")
        folder = self.member.folder + "/far\\x0a\\x1b[2J"
        self.let_lead(self.members[1])
        expected = self.await_named([*self.own_places(), client(self.members[1], folder)])
        self.assertEqual(named(self.clog(self.member, "status", env=TERMINAL)), expected)
        self.assertEqual(far.stop(), 0)
        self.assertEqual(self.members[2].stop(), 0)
        self.await_named(self.own_places())

        self.members[2].launch()
        expected = self.await_named(self.own_places())
        self.assertEqual(named(self.clog(self.member, "status")), [], "a script gets what it has always got")
        for level, left in ("4", expected), ("5", []):
            printed = self.clog(self.member, "cluster", "raise", level, quiet=False, env=TERMINAL)
            self.assertRegex(printed, rf"\Alevel {level}: .*\n\Z")
            self.assertEqual(named(self.complaint), left)
        self.await_named([])

    def test_only_an_observer_learns_of_mounts(self):
        tokens = {}
        for right in "observe", "produce":
            tokens[right] = f"{self.member.folder}/{right}"
            with open(os.open(tokens[right], os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="ascii") as file:
                file.write(self.clog(self.member, "token", "create", right, "--grant", right, quiet=False))
        expected = self.await_named(self.own_places())
        self.assertEqual(self.status(self.member, "--token-file", tokens["observe"]), expected)
        self.assertEqual(self.status(self.member, "--token-file", tokens["produce"]), [])

    def test_the_user_of_flock_finds_the_reason_in_status_errors(self):
        self.shell("mkdir mnt/cfg; echo 1 > mnt/cfg/compact; echo v > mnt/cfg/keys/k; cat mnt/cfg/keys/k")
        self.assertEqual(errors(self.member), "")
        self.shell("flock mnt/cfg/keys/k true")
        self.assertRegex(errors(self.member),
                         r"\A\S+ cfg/keys/k: flock has locked the key only on this mount: .*'clog cluster raise'\n\Z")


if __name__ == "__main__":
    member.main()
