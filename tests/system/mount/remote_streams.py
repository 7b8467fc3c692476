"""A `clog mount` serves small reads of a stream from larger pieces (fs/files/stream_cache.h), and nobody can tell."""

import errno
import os
import random

import search_path  # noqa: F401
from cluster import ClusterTest
from member import main, read
from remote_mount import RemoteMount
from users import outcome, write
from wait import until

PORT = 8400
TEXT = b"".join(b"%099d\n" % number for number in range(50_000))


class Pieces(ClusterTest):
    count = 1

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.1:{PORT}", *more)

    def setUp(self):
        super().setUp()
        tls = self.authority.name + "/app"
        self.cert("client", self.authority.name + "/ca", "app", "--out", tls)
        self.far = RemoteMount(self, "--server", f"{self.net}.1:{PORT}", "--tls", tls).mount
        self.file = self.filled("a", TEXT)
        self.assertEqual(os.pread(self.file, 100, 0), TEXT[:100])

    def filled(self, log, text):
        self.shell(f"cd {self.far}; mkdir {log}; cat > {log}/lines", feed=text)
        return self.enterContext(open(f"{self.far}/{log}/stream", "rb", buffering=0)).fileno()

    def test_more_readers_than_pieces_get_their_own_bytes(self):
        texts = {self.file: TEXT, self.filled("b", TEXT[700:]): TEXT[700:]}
        chance = random.Random(1)
        places = [(file, chance.randrange(len(TEXT))) for file in texts for _ in range(20)]
        for _ in range(1000):
            file, position = places.pop(chance.randrange(len(places)))
            size = chance.choice((1, 128, 4096, 65536, 131072))
            self.assert_same(os.pread(file, size, position), texts[file][position:position + size], "a read")
            places.append((file, (position + size) % len(TEXT)))

    def test_a_piece_does_not_hide_new_records(self):
        self.assertEqual(os.pread(self.file, 4096, len(TEXT) - 100), TEXT[-100:])
        write(self.member.path("a/append"), b"new\n")
        self.assertEqual(read(self.far + "/a/next"), b"50001\n")  # an open file does not ask the leader itself
        self.assertEqual(os.pread(self.file, 4096, len(TEXT)), b"new\n")
        self.assertEqual(os.pread(self.file, 4096, len(TEXT) - 100), TEXT[-100:] + b"new\n")

    def test_nor_outlive_its_records(self):
        write(self.far + "/a/first", b"10")
        self.assertEqual(outcome(os.pread, self.file, 100, 100), errno.ESTALE)
        self.shell(f"echo 50000 > {self.far}/a/first; rmdir {self.far}/a")
        self.assertEqual(os.pread(self.filled("a", b"again\n"), 100, 0), b"again\n")

    def test_nor_the_right_to_read(self):
        write(self.member.path("acl"), b"p, cert:app, log, *\np, cert:app, a, produce\n")
        write(self.member.path("append"), b"later")
        until(lambda: read(self.far + "/log/next") == b"1\n", what="the mount has heard of the list")
        self.assertEqual(outcome(os.pread, self.file, 100, 100), errno.EACCES)


if __name__ == "__main__":
    main()
