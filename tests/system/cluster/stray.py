"""A founder with an empty disk, or a member that is restored or recovered beside the others, takes nobody's place."""

import errno
import json
import os
import shutil
import subprocess
import urllib.error
import urllib.request

import search_path  # noqa: F401
import kafka_raw
import package_case
from cluster import ClusterTest, clog
from member import main, read
from spooled import Spooling, add
from wait import until

STRAY = "this member is a cluster of its own"
FOR_EVER_MS = 60_000  # of listening, so that only a call ends it


class StrayTest(ClusterTest):
    limit_s = 90
    certificates = False
    tls = ()

    def add_member(self, number, *more):
        if self.certificates:
            self.issue(number)
            more += ("--tls", f"{self.authority.name}/n{number}")
        host = f"{self.net}.{number}"
        first = ("--join", ",".join(map(self.address, (1, 2, 3)))) if number > 1 else ()
        return self.new_member(f"n{number}", "--peer", self.address(number), "--grpc", host + ":8400",
                               "--http", host + ":8080", "--kafka", host + ":9092", *first, *more)

    def command(self, numbers, *words):
        return [clog(), "--server", ",".join(f"{self.net}.{number}:8400" for number in numbers), *self.tls, *words]

    def ask(self, numbers, *words, **options):
        return self.run_program(self.command(numbers, *words), quiet=False, **options)

    def health(self, member):
        return read(member.path("status/health")).decode()

    def await_health(self, text, *members):
        until(lambda: all(self.health(member).startswith(text) for member in members), 30, f"the health is {text!r}")

    def await_leader(self, member):
        until(lambda: self.leader(member) in ("n2", "n3"), 60, "the others have a leader")

    def lose_disk(self, member, listen_ms=FOR_EVER_MS):
        self.assertEqual(member.stop(), 0)
        shutil.rmtree(member.data)
        member.listen_ms = listen_ms

    def recover(self, member, listen_ms=FOR_EVER_MS):
        self.assertEqual(member.stop(), 0)
        self.run_program([clog(), "recover", member.data, "--yes"], quiet=False)
        member.listen_ms = listen_ms

    def assert_refused(self, call, *arguments):
        with self.assertRaises(OSError) as caught:
            call(*arguments)
        self.assertEqual(caught.exception.errno, errno.EHOSTUNREACH)

    def http(self, path, body=None, **headers):
        """The status and the refusal of a request to n1."""
        request = urllib.request.Request(f"http://{self.net}.1:8080{path}", body, headers)
        try:
            with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=60) as answer:
                return answer.status, None
        except urllib.error.HTTPError as error:
            with error:
                return error.code, error.headers["Clog-Refusal"]


class EmptyFounder(package_case.Scenarios, StrayTest):
    def test_every_interface_refuses_and_every_client_goes_on(self):
        first, second, _ = self.members
        token = self.ask([2], "token", "create", "app", "--grant", "produce,read").decode().strip()
        self.lose_disk(first, listen_ms=None)
        first.start()
        self.assert_refused(add, first.path("append"), b"lost\n")  # it waits for the call
        self.assertTrue(self.health(first).startswith(STRAY))
        self.assert_told(first, "event=stray_member", 1)
        self.assertIn(b"\nclog_ready 0\n", read(first.path("status/metrics")))

        for name in "log/stream", "log/next", "log/follow", "log/records/0", "acl", "orders/stream":
            self.assert_refused(read, first.path(name))
        self.assert_refused(os.mkdir, first.path("orders"))
        self.assertIn(b"this member is stray", read(first.path("status/errors")))

        for headers in {}, {"Authorization": "Bearer " + token}:
            for path, body in ("/v1/lines", b"lost\n"), ("/v1/records?cluster=7", None), ("/v1/logs/a/tail", None):
                self.assertEqual(self.http(path, body, **headers), (503, "MEMBER_STRAY"))
        self.assertEqual([self.http(path)[0] for path in ("/readyz", "/livez", "/v1/status", "/metrics")],
                         [503, 200, 200, 200])

        kafka = kafka_raw.Raw(f"{self.net}.1")
        self.addCleanup(kafka.close)
        kafka.send(kafka_raw.produce_request("log", kafka_raw.batch(kafka_raw.record(b"lost"))))
        self.assertTrue(kafka.is_closed())
        self.assert_told(first, "this member is stray: it runs")

        for words in ("append",), ("read", "0"), ("log", "create", "orders"):
            self.ask([1], *words, feed=b"lost\n", status=1)
            self.assertIn("this member is stray", self.complaint)
        self.assertEqual(json.loads(self.ask([1], "status", "--json"))["health"], "stray")

        self.await_leader(second)
        for number in range(6):  # a client begins with any server
            self.ask([1, 2, 3], "append", feed=b"%d\n" % number)
        with open(second.folder + "/hosts", "w", encoding="ascii") as hosts:  # the stray member's address comes first
            hosts.write(f"{self.net}.1 all.test\n{self.net}.2 all.test\n")
        self.shell(f"unshare --mount sh -c 'mount --bind {hosts.name} /etc/hosts && "
                   f"echo name | {clog()} --server all.test append'")
        remote = second.folder + "/remote"
        mount = self.spawn(self.command([1, 2], "mount", remote), stderr=subprocess.DEVNULL)
        until(lambda: os.path.exists(remote + "/append"), what="it has mounted")
        add(remote + "/append", b"mount\n")
        mount.terminate()
        self.assertEqual(mount.wait(30), 0)
        urls = [f"http://{self.net}.{number}:8080" for number in (1, 2)]
        self.in_both(lambda language: package_case.Driver(self, language, urls, token=token)
                     .call("append", "log", b"package\n"))
        self.assertEqual(read(second.path("log/stream")), b"0\n1\n2\n3\n4\n5\nname\nmount\n" + 2 * b"package\n")

    def test_it_stays_stray_without_the_others_and_stands_in_for_no_backup(self):
        first, second, third = self.members
        self.lose_disk(first)
        first.start()
        self.await_health(STRAY, first)
        for member in self.members:
            self.assertEqual(member.stop(), 0)
        first.listen_ms = 1
        first.start()
        self.assertTrue(self.health(first).startswith(STRAY))
        backup = self.spawn(self.command([1, 2], "backup", "copy"), stdout=subprocess.DEVNULL)
        self.ask([1, 2], "cluster", "override", status=2)
        second.launch()
        third.launch()
        self.await_leader(second)
        self.assertEqual(backup.wait(60), 0)
        self.ask([2], "backup", "copy")  # it is a backup of their cluster
        self.ask([2], "cluster", "override", status=1)
        self.assertIn("the server is not stray", self.complaint)


class Spool(Spooling, StrayTest):
    def test_lines_wait_until_the_machine_has_rejoined(self):
        first, second, _ = self.members
        self.mount = first.mount
        self.shell("mkdir mnt/app")
        for log in "log", "app":
            add(self.at("a", log), b"before\n")
            self.await_stream(b"before\n", log)
        self.lose_disk(first)
        first.restart()
        for log in "log", "app":
            add(self.at("a", log), b"early\n")
        self.await_health(STRAY, first)
        for log in "log", "app":
            add(self.at("b", log), b"late\n")
        self.assertIn(b"0 records copied", self.ask([1], "backup", "copy"))

        self.lose_disk(first)
        first.options += ("--join", self.address(2))
        first.restart()
        self.await_health("ok\n", *self.members)
        for log in "log", "app":
            self.await_stream(b"before\nearly\nlate\n", log)


class LateCall(StrayTest):
    def test_a_member_that_has_served_ends_its_readers_and_keeps_its_records_for_a_backup(self):
        first, second, _ = self.members
        for member in self.members[1:]:
            self.assertEqual(member.stop(), 0)
        self.lose_disk(first, listen_ms=500)
        first.start()
        appends = [self.spawn(self.command([1], "append", "/etc/passwd"), stdout=subprocess.DEVNULL),
                   self.spawn(["sh", "-c", "echo mount >> mnt/append"])]
        self.assertEqual(self.http("/v1/lines", b"http\n")[0], 201)
        self.assertEqual([append.wait(30) for append in appends], [0, 0])
        records = read(first.path("log/stream"))
        followers = [self.spawn(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) for command in (
            ["cat", "mnt/log/follow"], ["curl", "-sN", "--noproxy", "*", f"http://{self.net}.1:8080/v1/tail?from=0"])]
        with open(first.path("append"), "ab", buffering=0) as file:
            until(lambda: os.path.exists(f"/proc/{followers[0].pid}/fd/3"), what="cat has opened the file")
            followers[1].stdout.readline()
            second.launch()  # it has no leader
            self.await_health(STRAY, first)
            self.assert_refused(file.write, b"lost\n")
        for follower in followers:
            follower.communicate(timeout=60)
        self.assertEqual(followers[0].returncode, 1)

        self.ask([1], "backup", "copy")
        self.assertIn("the member is stray", self.complaint)
        self.ask([1], "cluster", "override")
        self.assertEqual(read(first.path("log/stream")), records)
        self.assertIn(b"0 records copied; the backup has all below offset 3", self.ask([1], "backup", "copy"))


class Recovered(StrayTest):
    def test_a_cluster_with_a_leader_stops_it_until_it_is_overridden(self):
        first, second, third = self.members
        self.recover(third)
        third.options = third.options[:-2]  # without --join
        third.start()
        self.await_health(STRAY, third)
        self.ask([3], "cluster", "override")
        self.assert_told(third, "command=override_stray", 1)
        self.assertRegex(third.told(), r"event=admin_done .*command=override_stray .*other=[1-9]")
        self.assertEqual(third.stop(), 0)
        refusals = third.told().count("event=peer_refused")
        third.start()
        until(lambda: third.told().count("event=peer_refused") > refusals, what="the others have called again")
        self.assertEqual(self.health(third), "ok\n")
        self.ask([3], "append", feed=b"mine\n")

    def test_a_cluster_without_a_leader_does_not(self):
        first, second, third = self.members
        self.assertEqual(second.stop(), 0)
        self.assertEqual(third.stop(), 0)
        until(lambda: self.leader(first) is None, what="n1 has no leader")
        self.run_program([clog(), "recover", third.data, "--yes"], quiet=False)
        third.start()
        self.assert_told(third, "members 'n1' and 'n3' belong to different clusters")
        self.await_health("ok\n", third)
        self.ask([3], "append", feed=b"mine\n")


class Disaster(StrayTest):
    def test_a_restored_member_serves_and_misses_nobody_on_its_join_list(self):
        third = self.members[2]
        self.ask([1], "backup", "copy")
        for member in self.members[:2]:
            self.assertEqual(member.stop(), 0)
        self.lose_disk(third, listen_ms=500)
        self.run_program([clog(), "restore", "copy", third.data, "--name", "n3"], quiet=False)
        third.options += ("--bootstrap",)
        before = len(third.told())
        third.start()
        self.ask([3], "append", feed=b"mine\n")
        self.assertEqual(self.health(third), "ok\n")
        self.assertNotIn("event=peer_unreachable", third.told()[before:])


class Restored(StrayTest):
    certificates = True

    def test_its_join_list_stops_it_although_nobody_calls_and_it_can_join_again(self):
        first, second, third = self.members
        self.cert("client", self.authority.name + "/ca", "admin", "--out", self.authority.name + "/admin")
        self.tls = ("--tls", self.authority.name + "/admin")
        self.ask([1], "backup", "copy")
        self.lose_disk(third)
        self.shell(f"rmdir {first.mount}/cluster/n3")
        self.run_program([clog(), "restore", "copy", third.data, "--name", "n3", "--cluster", "test"], quiet=False)
        third.options += ("--bootstrap",)
        third.start()
        self.await_health(STRAY, third)
        self.await_health("ok\n", first, second)

        self.lose_disk(third)
        third.launch()
        self.wait_for_voters(3)
        self.await_health("ok\n", *self.members)


if __name__ == "__main__":
    main()
