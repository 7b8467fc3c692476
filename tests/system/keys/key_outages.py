"""keys/ without a leader: it shows the last known keys, and serves their values only if it was told to."""

import errno
import os
from concurrent.futures import ThreadPoolExecutor

import search_path  # noqa: F401
import cluster
import member
from keys_folder import Keys
from member import read
from remote_mount import RemoteMount
from users import outcome
from wait import until

ADDRESS = "127.0.0.1:8404"


def unconfirmed(mount):
    return int(read(mount + "/status/metrics").split(b"\nclog_unconfirmed_reads_total ")[1].split()[0])


def outcomes(*calls):
    """Each refusal takes 10 s, so they wait side by side."""
    with ThreadPoolExecutor(len(calls)) as pool:
        return list(pool.map(lambda call: outcome(*call), calls))


class Outages(cluster.ClusterTest):
    count = 2
    certificates = False

    def add_member(self, number, *more):
        return super().add_member(number, *more, *(("--grpc", ADDRESS) if number == 1 else ("--stale-keys",)))

    def setUp(self):
        super().setUp()
        self.strict = Keys(self.member.mount, "cfg").create()
        self.strict.put("a", b"old")
        self.strict.put("b", b"longer")
        self.lenient = Keys(self.members[1].mount, "cfg")
        self.assertEqual(self.lenient.get("b"), b"longer")

    def far(self, name, *options):
        return Keys(RemoteMount(self, "--server", ADDRESS, *options, name=name).mount, "cfg")

    def assert_lists(self, keys):
        self.assertEqual({name: os.stat(keys.path(name)).st_size for name in keys.names()}, {"a": 3, "b": 6})

    def test_a_mount_lists_the_last_known_keys_and_opens_none(self):
        keys = self.strict
        self.members[1].kill()
        until(lambda: not os.path.exists(self.member.mount + "/leader"), what="the member has no leader")
        self.assert_lists(keys)
        self.assertEqual(outcomes((keys.get, "a"), (keys.put, "a", b"new"), (os.stat, keys.path("c")),
                                  (os.unlink, keys.path("b"))), [errno.EHOSTUNREACH] * 4)

    def test_stale_keys_are_served_and_counted_but_not_written(self):
        keys, mount = self.lenient, self.members[1].mount
        self.member.kill()
        until(lambda: not os.path.exists(mount + "/leader"), what="the member has no leader")
        self.assert_lists(keys)
        before = unconfirmed(mount)
        self.assertEqual((keys.get("a"), outcome(keys.get, "c")), (b"old", errno.ENOENT))
        self.assertGreater(unconfirmed(mount), before)
        self.assertEqual(outcomes((keys.put, "a", b"new"), (keys.put, "a", b"new", "r+b"), (keys.put, "c", b"new")),
                         [errno.EHOSTUNREACH] * 3)

    def test_a_clog_mount_without_a_leader_and_without_a_server(self):
        strict, lenient = self.far("strict"), self.far("lenient", "--stale-keys")
        self.assertEqual((strict.names(), lenient.names()), (["a", "b"], ["a", "b"]))
        self.members[1].kill()
        until(lambda: not any(os.path.exists(keys.log + "/../leader") for keys in (strict, lenient)),
              what="the mounts have no leader")
        self.assert_lists(strict)
        self.assertEqual(lenient.get("a"), b"old")
        self.member.kill()
        with ThreadPoolExecutor() as pool:
            opened = pool.submit(outcome, strict.get, "a")
            self.assertEqual((strict.names(), opened.result()), (["a", "b"], errno.EHOSTUNREACH))


if __name__ == "__main__":
    member.main()
