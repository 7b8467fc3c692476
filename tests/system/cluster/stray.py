"""A member that is restored or recovered beside the others is a second cluster, and says so."""

import json
import shutil

import search_path  # noqa: F401
from cluster import ClusterTest, clog
from member import main, read
from wait import until


class Stray(ClusterTest):
    limit_s = 90
    certificates = False

    def add_member(self, number, *more):
        if self.certificates:
            self.issue(number)
            more += ("--tls", f"{self.authority.name}/n{number}")
        host = f"{self.net}.{number}"
        first = ("--join", ",".join(map(self.address, (1, 2, 3)))) if number > 1 else ()
        return self.new_member(f"n{number}", "--peer", self.address(number), "--grpc", host + ":8400", *first, *more)

    def health(self, member):
        return read(member.path("status/health")).decode()

    def await_health(self, text, *members):
        until(lambda: all(self.health(member).startswith(text) for member in members), 30, f"the health is {text!r}")

    def go_astray(self, member):
        self.assertEqual(member.stop(), 0)
        self.run_program([clog(), "recover", member.data, "--yes"], quiet=False)
        member.start()

    def test_it_is_never_ok_beside_the_others_and_can_join_them_again(self):
        first, second, third = self.members
        self.go_astray(third)
        self.assertNotEqual(self.health(third), "ok\n")
        self.await_health("this member is a cluster of its own", third)
        self.assert_told(third, "event=stray_member", 1)
        self.assertIn(b"\nclog_ready 0\n", read(third.path("status/metrics")))
        self.shell(f"rmdir {first.mount}/cluster/n3")
        self.await_health("ok\n", first, second)
        self.shell(f"echo still >> {second.mount}/append")

        self.assertEqual(third.stop(), 0)
        shutil.rmtree(third.data)
        third.launch()
        self.wait_for_voters(3)
        self.await_health("ok\n", *self.members)


class WithCertificates(Stray):
    certificates = True


class Majority(Stray):
    test_it_is_never_ok_beside_the_others_and_can_join_them_again = None

    def test_a_restored_member_is_ok_once_the_others_have_stopped(self):
        first, second, third = self.members
        self.run_program([clog(), "--server", f"{self.net}.1:8400", "backup", "copy"], quiet=False)
        self.assertEqual(third.stop(), 0)
        shutil.rmtree(third.data)
        self.run_program([clog(), "restore", "copy", third.data, "--name", "n3"], quiet=False)
        third.options += ("--bootstrap",)
        third.start()
        self.await_health("this member is a cluster of its own", third)
        status = self.spawn([clog(), "--server", f"{self.net}.3:8400", "status", "--json"], stdout=-1).communicate()[0]
        self.assertEqual(json.loads(status)["health"], "stray")
        self.assertEqual(second.stop(), 0)
        self.await_health("ok\n", third)
        self.assertNotIn("event=peer_unreachable member=0", third.told().split("event=started")[-1])

    def test_two_strays_are_no_majority_for_each_other(self):
        first, second, third = self.members
        self.go_astray(third)
        self.await_health("this member is a cluster of its own", third)
        self.go_astray(second)
        self.await_health("ok\n", second, third)


if __name__ == "__main__":
    main()
