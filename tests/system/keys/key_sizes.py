"""sendfile(2) goes by the kernel's size of a key, which must be that of the value that was opened (fs/keys/sizes.c)."""

import os
import signal
import subprocess

import search_path  # noqa: F401
from cluster import ClusterTest
from kernel import sleeps_in
from keys_folder import Keys
from member import main, read
from wait import until
from watched_places import stopped, toucher_of
from watcher import Watcher

IN_CLOSE_WRITE = 0x8


class Sizes(ClusterTest):
    """A key changes at the leader, and a follower has it bound."""

    certificates = False
    election_ms = 5000

    def setUp(self):
        super().setUp()
        self.far = Keys(self.member.mount, "cfg").create()
        self.store("a", b"old")
        self.follower = self.members[1]
        self.near = Keys(self.follower.mount, "cfg")
        self.watcher = self.enterContext(Watcher(self.near.folder, {IN_CLOSE_WRITE: "written"}))
        self.store("b", b"starts the toucher")
        self.watcher.wait_for("written b")
        self.toucher = toucher_of(self.follower.process)
        self.bound = self.member.folder + "/bound"
        open(self.bound, "xb").close()
        subprocess.run(["mount", "--bind", self.near.path("a"), self.bound], check=True)
        self.addCleanup(subprocess.run, ["umount", "--lazy", self.bound], check=True)

    def store(self, name, value):
        """A close alone may commit late."""
        with open(self.far.path(name), "wb", buffering=0) as file:
            file.write(value)
            os.fsync(file.fileno())

    def change(self, value):
        self.store("a", value)
        self.near.get("b")  # the follower catches up, but does not look at the key

    def begin_cat(self):
        cat = self.spawn(["busybox", "cat", self.bound], stdout=subprocess.PIPE)
        until(lambda: cat.poll() is not None or sleeps_in(cat.pid) == b"request_wait_answer", what="cat asks the mount")
        return cat

    def test_a_touch_overtakes_an_open(self):
        for value in b"longer", b"several pages" * 1000, b"short", b"", b"again":
            with stopped(self.toucher):
                self.change(value)
                with stopped(self.member.process.pid):
                    cat = self.begin_cat()
                    os.kill(self.toucher, signal.SIGCONT)
                    self.watcher.wait_for("written a")
            self.assertEqual(cat.communicate()[0], value)

    def test_beside_a_writer(self):
        self.spawn(["bash", "-c", f"while :; do printf %0$((n++ * 37 % 200))d 1 > {self.far.path('a')}; done"])
        source, sink = os.pipe()
        self.addCleanup(os.close, source)
        self.addCleanup(os.close, sink)
        for path in self.far.path("a"), self.near.path("a"):
            for _ in range(500):
                file = os.open(path, os.O_RDONLY)  # Python's open() calls fstat, which would refresh the size
                try:
                    self.assertEqual(os.read(source, os.sendfile(sink, file, 0, 1000)), os.read(file, 1000))
                finally:
                    os.close(file)

    def test_a_stopped_toucher_holds_nobody_for_ever(self):
        with stopped(self.toucher):
            self.change(b"first")
            cat = self.begin_cat()
            self.near.get("b")
            cat.kill()
            cat.communicate()
            self.assertEqual(read(self.bound), b"first")
            self.change(b"second")
            cat = self.begin_cat()
            self.near.get("b")
            self.follower.hand_over()
            self.assertEqual(cat.communicate()[0], b"second")


if __name__ == "__main__":
    main()
