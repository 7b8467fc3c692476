"""spool/ without a majority or a server, on a member and on `clog mount`."""

import errno
import json
import os
import re
import socket
import subprocess
import time
import urllib.error
import urllib.request

import search_path  # noqa: F401
import member
import users
from cluster import ClusterTest
from member import read
from remote_mount import RemoteMount
from scribe import Scribe, metric, numbered
from spooled import Spooling, add, queues, seconds_of
from users import outcome
from wait import until

MIB = 1 << 20
ALICE = users.User(users.MATE, users.GROUP)


class OutageTest(Spooling, ClusterTest):
    """The writers use the mount of n1, which leads at first."""

    certificates = False
    limit_s = 120

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.{number}:8400", "--spool-size", "8MiB")

    def setUp(self):
        super().setUp()
        self.owner, self.mount, self.spool = self.member, self.member.mount, self.member.spool
        os.mkdir(self.mount + "/app")

    def server(self):
        return f"{self.net}.1:8400"

    def reader(self):
        return self.leading()

    def begin_outage(self):
        for one in self.members[1:]:
            one.kill()

    def end_outage(self):
        for one in self.members:
            if one.process is None:
                one.restart()
        self.wait_for_voters(3)

    def restart_owner(self):
        self.assertEqual(self.member.stop(), 0)
        self.member.restart()

    def rotate(self, first):
        """All that a daemon does with its log. It writes three lines."""
        self.shell(f"""cd {self.mount}/app/spool && mkdir -p "$PWD" && echo {first} >> a.log && sync a.log &&
            mv a.log a.log.1 && echo {first + 1} > a.log && chmod 640 a.log && chown {ALICE.uid} a.log && ls -l &&
            : > a.log && rm a.log.1 && flock a.log echo {first + 2} >> a.log""")


class Outages(OutageTest):
    def test_no_call_waits_and_each_line_keeps_its_time(self):
        self.rotate(0)
        self.await_stream(b"0\n1\n2\n", "app")
        self.begin_outage()
        # The last close begins a late commit, for which this user's other calls in the mount wait.
        Scribe(self, self.mount + "/log/buffered").does("write(file, b'unfinished'); close(file)")
        times = []
        for first in 3, 6:
            times.append(time.time())
            self.rotate(first)
            self.await_gauge("clog_spool_bytes", 2 * first)
            times.append(time.time())
            until(lambda: not os.path.exists(self.mount + "/leader"), what="the mount has no leader")
        until(lambda: "12 bytes for 'app' have waited" in self.status(), what=self.status)
        self.end_outage()
        self.await_stream(b"0\n1\n2\n3\n4\n5\n6\n7\n8\n", "app")
        seen = [seconds_of(one["producer_time"]) for one in self.records("app")[3:]]
        in_order = [times[0], *seen[:3], times[1], times[2], *seen[3:], times[3]]
        self.assertEqual(in_order, sorted(in_order))

    def test_logs_and_rights_outlast_a_restart_without_a_majority(self):
        self.shell(f"echo 'p, user:{ALICE.uid}, app, produce' > mnt/acl")
        self.assertEqual(ALICE.outcomes([(add, self.at("alice", "app"), b"0\n")]), [0])
        self.begin_outage()
        self.restart_owner()
        self.assertEqual(ALICE.outcomes([(add, self.at("alice", "app"), b"1\n")]), [0])
        self.rotate(2)
        self.restart_owner()
        self.end_outage()
        self.await_stream(b"0\n1\n2\n3\n4\n", "app")

    def test_the_user_with_the_most_loses_their_oldest_lines(self):
        self.assertEqual(ALICE.outcomes([(add, self.at("alice", "app"), b"first\n")]), [0])
        self.await_stream(b"first\n", "app")
        self.begin_outage()
        self.assertEqual(ALICE.outcomes([(add, self.at("alice", "app"), b"alice\n")]), [0])
        flood, quiet = self.open("flood", log="app"), self.open("quiet", log="app")
        for turn in range(40):
            flood.write(numbered(turn * 1024, 1024, 1024))
            until(lambda: metric(self.mount, "clog_spool_bytes") <= 9 * MIB, 60, "lines are dropped")
        quiet.write(b"quiet\n")
        until(lambda: sum(os.stat(path).st_blocks for path in queues(self.spool)) * 512 < 10 * MIB, 60, "it is freed")
        found = self.shell(f"grep -hz . {self.spool}/app.*/*-* | grep -a -e alice -e quiet -e '^0*40959$'")
        self.assertEqual([line.lstrip(b"0\0") for line in found.splitlines()], [b"alice", b"40959", b"quiet"])
        self.restart_owner()
        lost_before = sum(map(int, re.findall(r"event=spool_lost .* lines=(\d+)", self.said)))
        self.end_outage()
        until(lambda: self.stream("app").endswith(b"quiet\n"), 60)
        records = self.records("app")
        losses = [json.loads(one["text"]) for one in records if "clog.lost" in one]
        kept = [int(one["text"]) for one in records if one["text"][0] == "0"]
        self.assertEqual([one["text"] for one in records if one["clog.file"] == "alice"], ["first\n", "alice\n"])
        self.assertEqual((kept, kept[-6000:]), (sorted(set(kept)), list(range(40960 - 6000, 40960))))
        self.assertEqual(sum(one["lines"] for one in losses), 40960 - len(kept))
        self.assertEqual({(one["file"], one["bytes"] // one["lines"]) for one in losses}, {("flood", 1024)})
        self.assertGreater(lost_before, 30000)

    @property
    def said(self):
        return self.owner.told()

    def test_a_killed_leader_costs_no_line(self):
        self.let_lead(self.members[1])
        writer = Scribe(self, self.at("a", "app"), os.O_CREAT)
        writer.begin("until_stop(lambda n: (write(file, numbered(n, 1)), fsync(file)))")
        until(lambda: self.stream("app"))
        self.members[1].kill()
        before = len(self.stream("app"))
        until(lambda: len(self.stream("app")) > before + 1600, 60)
        self.shell(": > stop")
        self.assertEqual(writer.outcome(), 0)
        until(lambda: not queues(self.spool), 60, "all is sent")
        stream = self.stream("app")
        self.assert_same(stream, numbered(0, len(stream) // 16), "the stream")
        writer.does(f"assert turns == {len(stream) // 16}")


class ClientTest(OutageTest):
    METRICS = "127.0.0.1:9100"

    def setUp(self):
        super().setUp()
        self.spool, self.earlier = self.member.folder + "/far-spool", ""
        servers = ",".join(f"{self.net}.{number}:8400" for number in (1, 2, 3))
        self.owner = RemoteMount(self, "--server", servers, "--spool", self.spool, "--spool-size", "8MiB",
                                 "--allow-other", "--mode", "666", "--metrics", self.METRICS, *self.credentials())
        self.mount = self.owner.mount

    def credentials(self):
        return ()

    def restart_owner(self):
        self.assertEqual(self.owner.stop(), 0)
        self.earlier += self.owner.told()
        self.owner.launch()

    @property
    def said(self):
        return self.earlier + self.owner.told()


class OutagesOverTheNetwork(ClientTest, Outages):
    def test_it_starts_without_a_server_and_offers_the_logs_that_it_has_used(self):
        os.mkdir(self.mount + "/unused")
        self.rotate(0)
        self.await_stream(b"0\n1\n2\n", "app")
        for one in self.members:
            one.kill()
        self.restart_owner()
        self.rotate(3)
        self.assertEqual({"app", "unused"} & set(os.listdir(self.mount)), {"app"})
        self.assertIn("spool", os.listdir(self.mount + "/status"))
        unknown = [self.spawn(["cat", f"{self.mount}/{log}/next"], stdout=subprocess.PIPE, stderr=subprocess.PIPE)
                   for log in ("log", "app", "unused")]
        for cat in unknown:
            self.assertRegex(b"".join(cat.communicate()), b"^cat: .*No route to host")
        self.end_outage()
        self.await_stream(b"0\n1\n2\n3\n4\n5\n", "app")
        self.assertEqual(read(self.mount + "/unused/next"), b"0\n")

    def test_prometheus_and_clog_status_see_its_waiting_lines(self):
        def get(path):
            direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
            with direct.open(f"http://{self.METRICS}{path}") as got:
                return got.read().decode()
        self.begin_outage()
        add(self.at("a", "app"), b"one\n")
        for _ in range(40):  # idle connections keep nobody out
            self.enterContext(socket.create_connection(("127.0.0.1", 9100)))
        until(lambda: re.search(r"^clog_spool_age_seconds [1-9]", get("/metrics"), re.M))
        self.assertRegex(get("/metrics"), "(?m)^clog_spool_bytes 4$")
        self.assertNotIn('"app"', get("/metrics"))
        self.assertRaisesRegex(urllib.error.HTTPError, "404", get, "/v1/logs")
        self.clog("status")
        self.assertIn(f"spool: {self.mount}: 4 bytes for 'app' have waited", self.complaint)


class WithAToken(ClientTest):
    def credentials(self):
        self.token = self.member.folder + "/token"
        self.put_token("reader", "read,observe")
        return "--token-file", self.token

    def put_token(self, name, grants):
        with open(self.token + ".new", "wb", opener=lambda path, flags: os.open(path, flags, 0o600)) as file:
            file.write(self.clog("token", "create", name, "--grant", grants))
        os.rename(self.token + ".new", self.token)

    def test_lines_stay_while_the_mount_lacks_the_right(self):
        add(self.at("a", "app"), b"one\n")
        self.await_gauge("clog_spool_held_bytes", 4)
        self.restart_owner()
        self.assertEqual(outcome(add, self.at("a", "app"), b"x\n"), errno.EACCES)
        self.assertIn("lacks the right 'produce'", self.errors())
        self.put_token("writer", "produce,read,observe")
        self.await_gauge("clog_spool_held_bytes", 0)
        add(self.at("a", "app"), b"two\n")
        self.await_stream(b"one\ntwo\n", "app")


class Replaced(ClientTest):
    count = 1

    def test_lines_reach_no_other_cluster(self):
        add(self.at("a", "app"), b"old\n")
        self.await_stream(b"old\n", "app")
        self.assertEqual(self.member.stop(), 0)
        self.restart_owner()
        add(self.at("a", "app"), b"late\n")
        self.shell("rm -r data")
        self.member.start()
        os.mkdir(self.member.mount + "/app")
        self.assert_told(self.owner, "event=mounted", 2)
        self.await_gauge("clog_spool_held_bytes", 5)
        add(self.at("a", "app"), b"new\n")
        self.await_stream(b"new\n", "app")


if __name__ == "__main__":
    member.main()
