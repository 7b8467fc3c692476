"""Members' versions and the cluster's level, as each interface shows and raises them."""

import errno
import json
import os

import grpc

import search_path  # noqa: F401
import full_disk
import stubs
from cluster import ClusterTest, clog
from http_client import Door
from member import MemberTest, main, mounts, read
from stubs import clog_pb2
from wait import until

RAISED = b"level 5: members need clog 0.5.0 or later, so you can no longer downgrade to 0.4.0\n"
HINT = "can be raised to 5: 'clog cluster raise' enables all features and rules out a downgrade"


class Steps:
    level = 1
    server = "127.0.0.1:8400"

    def clog(self, *words, server=None, **options):
        return self.run_program([clog(), "--server", server or self.server, *words], **options)

    def level_of(self, member):
        return read(member.path("status/level"))

    def refusal(self, path, text):
        with self.assertRaises(OSError) as raised:
            full_disk.write(path, text)
        return raised.exception.errno

    def mount_far(self, server):
        """Starts clog mount, and gives its folder."""
        folder = self.member.folder + "/far"
        self.spawn([clog(), "--server", server, "mount", folder])
        until(lambda: mounts(folder), 60, "clog mounts the log")
        return folder


class Alone(Steps, MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", self.server, "--http", "127.0.0.1:8080")
        self.door = Door("127.0.0.1:8080")

    def assert_level(self, level):
        self.assertEqual(self.level_of(self.member), b"%d\n" % level)
        self.assertIn(b"\nclog_level %d\n" % level, read(self.member.path("status/metrics")))
        self.assertEqual(self.door.get("/v1/level").json, level)
        ours, theirs = json.loads(self.clog("status", "--json")), self.door.get("/v1/status").json
        self.assertEqual((ours["level"], theirs["level"], ours["level_text"]), (level, level, theirs["level_text"]))

    def test_a_new_cluster_has_the_highest_level_and_hardly_mentions_it(self):
        self.member.level = None
        self.member.start()
        self.assert_level(5)
        self.assertIn(b"\nlevel    5\n\n", self.clog("status"))
        self.assertNotIn("level_raised", self.member.told())

    def test_a_copy_of_a_new_clusters_log_has_no_parts_as_in_the_releases(self):
        self.member.level = None
        self.member.start()
        self.assertEqual(self.shell("echo needle >> mnt/append; grep -rl needle mnt/log | sort; ls mnt/log/parts"),
                         b"mnt/log/records/0\nmnt/log/stream\n00000000000000000000.log\n")
        os.mkdir(self.member.path("log/readers/r"))
        self.assertIn("parts", os.listdir(self.member.path("log")))

    def test_a_cluster_that_has_run_keeps_its_level(self):
        self.member.level = 4
        self.member.start()
        self.assertIn(b"\nlevel: 4\n", read(self.member.path("status/config")))
        self.member.kill()
        self.member.level = None
        self.member.start()
        self.assert_level(4)

    def test_a_low_level_rises_without_a_command(self):
        self.member.start()
        self.assert_level(1)
        self.assertIn(f"\nhealth   ok\nlevel    1 ({HINT})\n\nNAME ", self.clog("status").decode())
        self.assertEqual(self.clog("cluster", "raise", "1"), b"level 1\n")
        os.mkdir(self.member.path("orders"))
        self.assert_level(2)
        self.clog("append", "--key", "k", feed=b"x")
        self.assert_level(3)
        self.assertIn(f"\nlevel    3 ({HINT})\n", self.clog("status").decode())
        self.shell("mkdir mnt/log/readers/r && echo retry=1s > mnt/log/readers/r/delivery")
        self.shell("echo 'p, read, *, *' > mnt/acl")
        self.assert_level(4)
        self.shell("echo 'p, ann, *, read' > mnt/acl")
        self.assert_level(5)
        self.assertIn(b"\nlevel    5\n\n", self.clog("status"))

    def test_raising_keeps_the_records_never_lowers_and_lasts(self):
        self.member.start()
        self.shell("seq 3 > mnt/log/lines")
        self.assertEqual(self.door.ask("PUT", "/v1/level", "2\n").json, 2)
        self.assert_level(2)
        self.assertEqual(self.clog("cluster", "raise"), RAISED)
        commit = read(self.member.path("status/commit"))
        self.assertEqual(self.clog("cluster", "raise", "2"), RAISED)
        self.assertEqual(self.door.ask("PUT", "/v1/level", "3").json, 5)
        self.shell("echo 1 > mnt/status/level")
        self.assertEqual(read(self.member.path("status/commit")), commit)
        with open(self.member.path("status/level"), "r+b", buffering=0) as file:
            self.member.hand_over()
            self.assertEqual((file.read(), file.write(b"3\n")), (b"5\n", 2))
        self.member.kill()
        self.member.start()
        self.assert_log([b"1\n", b"2\n", b"3\n"])
        self.assert_level(5)

    def test_a_level_that_does_not_exist_is_refused(self):
        self.member.start()
        client = stubs.Client(self.server)
        self.addCleanup(client.close)
        for word in "0", "6", "4294967299", "-1", "three", "":
            self.clog("cluster", "raise", "--", word, status=2)
            self.assertIn("supports levels 1 to 5", self.complaint)
            self.assertEqual(self.refusal(self.member.path("status/level"), word.encode() + b"\n"), errno.EINVAL)
            self.assertEqual(self.door.ask("PUT", "/v1/level", word).status, 400)
        self.assert_told(self.member, 'file=status/level text=6 uid=0 error="Invalid argument" reason="unknown f')
        self.assertIn(b"supports levels 1 to 5", self.door.ask("PUT", "/v1/level", "6").body)
        for level in 0, 6:
            with self.assertRaises(grpc.RpcError) as raised:
                client.clog.RaiseLevel(clog_pb2.RaiseLevelRequest(level=level), timeout=60)
            self.assertEqual(raised.exception.code(), grpc.StatusCode.INVALID_ARGUMENT)
            self.assertIn("supports levels 1 to 5", raised.exception.details())
        self.assert_level(1)
        self.assertEqual(client.clog.RaiseLevel(clog_pb2.RaiseLevelRequest(level=2), timeout=60).value, 2)

    def test_a_full_disk_is_no_obstacle(self):
        full_disk.mount(self.member, "-t", "tmpfs", "-o", "size=400m", "none")
        self.member.start()
        for size in full_disk.MIB, 1:
            full_disk.fill(self.member.data + "/other", bytes(size))
        for size in full_disk.RECORD, 16 << 10, 1 << 10:
            full_disk.fill(self.member.path("append"), bytes(size))
        self.assertEqual(self.clog("cluster", "raise"), RAISED)
        self.member.kill()
        self.member.start()
        self.assert_level(5)

    def test_a_restored_cluster_has_at_least_the_level_that_its_data_needs(self):
        self.member.start()
        for level, step in ((1, "echo x >> mnt/append"), (2, "mkdir mnt/a"), (3, f"{clog()} append --key k --null"),
                            (4, f"{clog()} reader create r && {clog()} reader pause r"),
                            (5, "echo 'p, ann, *, read' > mnt/acl")):
            self.clog("cluster", "raise")
            self.shell(step, env={**os.environ, "CLOG_SERVER": self.server})
            self.clog("backup", f"copy{level}")
            self.assertEqual(self.member.stop(), 0)
            self.shell(f"rm -r data && {clog()} restore copy{level} data --name one 2>&1")  # it may warn of the owner
            self.member.start()
            self.assert_level(level)
            self.assertEqual(self.record(0), b"x\n")

    def test_a_restored_cluster_starts_at_the_highest_level_with_all_that_it_had(self):
        def shown():
            names = "first", "next", "retention", "stream", "records/2"
            return [read(self.member.path("log", name)) for name in names]

        self.member.start()
        self.shell("seq 5 > mnt/log/lines; echo 2 > mnt/log/first; echo age=7d bytes=1GiB > mnt/log/retention")
        for level in 1, 5:
            self.assert_level(level)
            before, time_ns = shown(), os.stat(self.member.path("log/stream")).st_mtime_ns
            self.clog("backup", f"copy{level}")
            self.assertEqual(self.member.stop(), 0)
            self.shell(f"rm -r data && {clog()} restore copy{level} data --name one 2>&1")
            self.member.level = None
            self.member.start()
            self.assert_level(5)
            self.assertEqual((shown(), os.stat(self.member.path("log/stream")).st_mtime_ns), (before, time_ns))
            self.shell("echo more >> mnt/append")
            self.member.kill()
            self.member.start()
            self.assertEqual(shown()[3], before[3] + b"more\n")


class Three(Steps, ClusterTest):
    certificates = False

    def add_member(self, number, *more):
        host = f"{self.net}.{number}"
        self.server = self.net + ".1:8400"
        return super().add_member(number, "--grpc", host + ":8400", "--http", host + ":8080", *more)

    def versions(self, *words):
        return [json.loads(line)["version"] for line in self.run_program([clog(), "member", "list", "--json", *words])
                .splitlines()]

    def test_each_interface_shows_the_versions(self):
        version = read(self.member.path("status/version")).decode().strip()
        for number, member in enumerate(self.members, 1):
            until(lambda member=member: self.versions("--mount", member.mount) == [version] * 3, 60, "it has heard all")
            listed = Door(f"{self.net}.{number}:8080").get("/v1/members").json["members"]
            self.assertEqual([one["version"] for one in listed], [version] * 3)
        self.assertEqual(self.versions("--server", self.server), [version] * 3)
        self.assertEqual(self.versions("--mount", self.mount_far(self.server)), [version] * 3)
        self.assertEqual([line.split()[7] for line in self.clog("member", "list").decode().splitlines()],
                         ["VERSION"] + [version] * 3)

        # The last known version stays, but not over a restart.
        second, third = self.members[1:]
        third.kill()
        until(lambda: read(second.path("cluster/n3/state")) == b"unreachable\n", 60, "n3 is missed")
        self.assertEqual(self.versions("--mount", second.mount), [version] * 3)
        second.kill()
        second.launch()
        self.wait_for_voters(3)
        until(lambda: self.versions("--mount", second.mount) == [version, version, None], 60, "n3's is unknown")

    def test_raising_needs_every_member_and_outlasts_the_leader(self):
        first, second, third = self.members
        far = self.mount_far(f"{self.net}.2:8400")
        third.kill()
        cause = "member n3 is unreachable; start it or remove it (all members must be online to raise the format level)"
        until(lambda: all(read(one.path("cluster/n3/state")) == b"unreachable\n" for one in (first, second)), 60,
              "n3 is missed")
        self.assertIn(f"level    1 (cannot be raised to 5: {cause}", self.clog("status").decode())
        self.clog("cluster", "raise", status=1)
        self.assertIn("nothing was changed: ", self.complaint)
        self.assertIn(cause, self.complaint)
        self.assertEqual(self.refusal(second.path("status/level"), b"2\n"), errno.EPROTONOSUPPORT)
        self.assert_told(second, cause)
        answer = Door(f"{self.net}.2:8080").ask("PUT", "/v1/level", "3")
        self.assertEqual((answer.status, cause.encode() in answer.body), (409, True))
        self.assertEqual(read(far + "/status/level"), b"1\n")

        third.launch()
        self.wait_for_voters(3)
        until(lambda: all(b"can be raised" in self.clog("status", server=f"{self.net}.{n}:8400") for n in (1, 2)), 60,
              "n3 is back")
        self.assertEqual(self.shell("echo 5 > far/status/level; cat far/status/level"), b"5\n")
        leader = self.leading()
        leader.kill()
        until(lambda: all(self.level_of(one) == b"5\n" for one in self.members if one.process), 60, "all have it")
        self.leading()
        self.assertEqual(self.clog("cluster", "raise", server=f"{self.net}.{1 if leader is third else 3}:8400"), RAISED)

    def test_a_spare_shows_no_level_that_may_be_out_of_date(self):
        spare = self.members[2]
        self.clog("member", "role", "n3", "spare")
        until(lambda: self.level_of(spare) == b"\n", 60, "the spare does not know")
        self.assertEqual(Door(f"{self.net}.3:8080").ask("PUT", "/v1/level", "3").json, 3)
        self.assertEqual((self.level_of(self.leading()), self.level_of(spare)), (b"3\n", b"\n"))


if __name__ == "__main__":
    main()
