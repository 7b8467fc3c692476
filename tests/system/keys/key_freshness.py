"""Requests share the leader's answers (fs/keys/sightings.h), but no system call gets one from before it began."""

import errno
import fcntl
import itertools
import os
import subprocess

import search_path  # noqa: F401
from cluster import ClusterTest
from keys_folder import Keys
from member import main, read
from remote_mount import RemoteMount
from users import outcome

PORT = 8400
SIZES = 10, 8 << 10, (8 << 10) + 1, 100_000  # around the largest value that comes with its lookup


def create(path):
    open(path, "xb").close()


class Places(ClusterTest):
    """Keys change at one follower, and are used at the leader, the other follower and a `clog mount`."""

    certificates = False

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.{number}:{PORT}", *more)

    def setUp(self):
        super().setUp()
        self.far = Keys(self.members[2].mount, "cfg").create()
        remote = RemoteMount(self, "--server", f"{self.net}.2:{PORT}")
        self.places = [Keys(place.mount, "cfg") for place in (*self.members[:2], remote)]
        self.numbers = itertools.count()

    def change(self, name="a", size=10):
        value = b"%0*d" % (size, next(self.numbers))
        with open(self.far.path(name), "wb", buffering=0) as file:
            file.write(value)
            os.fsync(file.fileno())
        return value


class Opens(Places):
    def test_a_look_does_not_stand_in_for_a_later_call(self):
        for keys, size in itertools.product(self.places, SIZES):
            a, b = keys.path("a"), keys.path("b")
            self.assertFalse(os.path.exists(a))
            self.change()
            self.assertEqual(outcome(create, a), errno.EEXIST)
            value = self.change(size=size)
            self.assertEqual(read(a), value)
            os.stat(a)
            value = self.change(size=size)
            os.rename(a, b)
            self.assertEqual(self.far.get("b"), value)
            os.stat(b)
            os.unlink(self.far.path("b"))
            self.assertEqual(outcome(os.unlink, b), errno.ENOENT)

    def test_nor_for_an_open_without_a_lookup(self):
        bound = self.member.folder + "/bound"
        create(bound)
        self.change()
        for keys in self.places:
            with open(keys.path("a"), "rb") as file:
                self.assert_follows(keys, f"/proc/self/fd/{file.fileno()}")
            subprocess.run(["mount", "--bind", keys.path("a"), bound], check=True)
            try:
                self.assert_follows(keys, bound)
            finally:
                subprocess.run(["umount", "--lazy", bound], check=True)

    def assert_follows(self, keys, path):
        os.stat(path)
        for look, name in itertools.product((os.readlink, create, os.stat, read), (keys.path("a"), path)):
            outcome(look, name)
            value = self.change()
            self.assertEqual(read(path), value)

    def test_a_lock_shows_what_was_written_since_the_open(self):
        self.change()
        for keys, size in itertools.product(self.places, SIZES):
            with open(keys.path("a"), "rb", buffering=0) as file:
                value = self.change(size=size)
                fcntl.flock(file, fcntl.LOCK_EX)
                self.assertEqual(file.read(), value)

    def test_an_exclusive_creation_loses_to_a_write_since_its_open(self):
        for number, keys in enumerate(self.places):
            file = open(keys.path(str(number)), "xb", buffering=0)
            file.write(b"late")
            value = self.change(str(number))
            self.assertEqual((outcome(file.close), keys.get(str(number))), (errno.EEXIST, value))


class Listings(Places):
    def test_a_lister_gets_each_size_in_any_order_and_sees_its_mount_s_changes(self):
        sizes = {f"{number:03}{'%2F' * (number % 2)}{'x' * 240}": 10 + number for number in range(300)}  # three pages
        for name, size in sizes.items():
            self.change(name, size)
        for keys in self.places:
            folder = os.open(keys.folder, os.O_RDONLY)
            names = os.listdir(folder)
            self.assertEqual(names, list(sizes))
            for order in names, names[::-1], names[::7] + names:
                keys.put(order[5], b"own")
                sizes[order[5]] = 3
                self.assertEqual({name: os.stat(name, dir_fd=folder).st_size for name in order}, sizes)
            os.unlink(keys.path(names[-1]))
            del sizes[names[-1]]
            self.assertFalse(os.path.exists(keys.path(names[-1])))
            value = self.change(names[-2], sizes[names[-2]])
            self.assertEqual(keys.get(names[-2]), value)
            os.close(folder)


if __name__ == "__main__":
    main()
