"""How many FUSE requests it takes to read a key, and to open one from many threads."""

import os
import re
import threading
import urllib.request
from concurrent.futures import ThreadPoolExecutor

import search_path  # noqa: F401
from keys_folder import Keys
from member import MemberTest, main
from users import outcome

HTTP = "127.0.0.1:8080"
RUNS = 20
CAT_REQUESTS = 8  # as in version 0.4.0
THREADS = 300
OPEN_REQUESTS = 30  # for an open that the kernel has to retry, with room for a few lookups that it repeats


class Requests(MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        self.member.options = ("--http", HTTP, "--inotify", "no")  # the mount raises events by requests of its own
        self.member.start()
        self.keys = Keys(self.mount, "cfg").create()
        self.folder = os.open(self.keys.folder, os.O_PATH)
        self.addCleanup(os.close, self.folder)

    def total(self):
        """The count so far. It includes one request of its own, which queues behind a RELEASE that is on its way."""
        os.fstatvfs(self.folder)
        with urllib.request.urlopen(f"http://{HTTP}/metrics", timeout=60) as answer:
            return int(re.search(rb"^clog_fuse_requests_total (\d+)$", answer.read(), re.M)[1])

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
        def open_key(_):
            start.wait()
            return os.open(self.keys.path("a"), os.O_RDWR)

        self.keys.put("a", b"blue\n")
        start, counts = threading.Barrier(THREADS), []
        for _ in range(3):
            before = self.total()
            with ThreadPoolExecutor(THREADS) as pool:
                files = list(pool.map(open_key, range(THREADS)))
            counts.append(self.total() - before)
            for size, file in enumerate(files):
                os.ftruncate(file, size)
            self.assertEqual([os.fstat(file).st_size for file in files], list(range(THREADS)), "each has its own node")
            os.unlink(self.keys.path("a"))
            for file in files:
                outcome(os.close, file)
            self.keys.put("a", b"blue\n")
        self.assertLess(min(counts), OPEN_REQUESTS * THREADS, counts)


if __name__ == "__main__":
    main()
