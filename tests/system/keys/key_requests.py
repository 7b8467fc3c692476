"""How many FUSE requests it takes to read a key, and to open one from many threads."""

import os
import re
import threading
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import search_path  # noqa: F401
from keys_folder import Keys
from member import MemberTest, main, read
from remote_mount import RemoteMount

HTTP, GRPC = "127.0.0.1:8080", "127.0.0.1:8404"
REQUESTS = rb"^clog_fuse_requests_total (\d+)$"
RUNS = 20
RELEASE = tuple(map(int, re.findall(r"\d+", os.uname().release)[:2]))
CAT_REQUESTS = 8 + (RELEASE < (5, 16))  # as in version 0.4.0; a kernel without FOPEN_NOFLUSH also sends a FLUSH
THREADS, ROUNDS = 300, 3
OPEN_REQUESTS = 40  # for an open that the kernel has to retry, with room for a few lookups that it repeats


class Requests(MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        # The mount raises inotify events by requests of its own.
        self.member.options = ("--http", HTTP, "--grpc", GRPC, "--inotify", "no")
        self.member.start()
        self.keys = Keys(self.mount, "cfg").create()
        self.folder = os.open(self.keys.folder, os.O_PATH)
        self.addCleanup(os.close, self.folder)

    def total(self):
        """The count so far. It includes one request of its own, which queues behind a RELEASE that is on its way."""
        os.fstatvfs(self.folder)
        with urllib.request.urlopen(f"http://{HTTP}/metrics", timeout=60) as answer:
            return int(re.search(REQUESTS, answer.read(), re.M)[1])

    def cat(self, name):
        before = self.total()
        self.assertEqual(self.run_program(["cat", self.keys.path(name)]), b"blue\n")
        return self.total() - before - 1

    def assert_few(self, counts):
        """Only the least counts, since caches of the folders above expire now and then."""
        self.assertIn(min(counts), range(1, CAT_REQUESTS + 1), counts)

    def test_cat_of_the_same_key(self):
        self.keys.put("a", b"blue\n")
        self.assert_few([self.cat("a") for _ in range(RUNS)])

    def test_the_first_cat_of_a_key_that_another_interface_has_written(self):
        for number in range(RUNS):
            request = urllib.request.Request(f"http://{HTTP}/v1/logs/cfg/keys/k{number}", b"blue\n", method="PUT")
            urllib.request.urlopen(request, timeout=60).close()
        self.assert_few([self.cat(f"k{number}") for number in range(RUNS)])

    def test_the_first_cat_of_a_new_version(self):
        counts = []
        for _ in range(RUNS):
            self.keys.put("a", b"blue\n")
            counts.append(self.cat("a"))
        self.assert_few(counts)

    def test_opens_at_the_same_moment_do_not_undo_each_other(self):
        """On a clog mount, whose reads of the key end together, so that all opens are retried at once."""
        def open_key(_):
            start.wait()
            return self.enterContext(open(far + "/cfg/keys/a", "r+b", buffering=0))

        def total():
            return int(re.search(REQUESTS, read(far + "/status/metrics"), re.M)[1])

        self.keys.put("a", b"blue\n")
        far, start = RemoteMount(self, "--server", GRPC).mount, threading.Barrier(THREADS)
        before = total()
        with ThreadPoolExecutor(THREADS) as pool:
            for _ in range(ROUNDS):
                self.assertEqual({file.read() for file in pool.map(open_key, range(THREADS))}, {b"blue\n"})
        self.assertLess(total() - before, OPEN_REQUESTS * THREADS * ROUNDS)


if __name__ == "__main__":
    main()
