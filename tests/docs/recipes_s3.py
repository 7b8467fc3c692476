"""The script of docs/operate/backup.md keeps a complete backup in a bucket, wherever it is interrupted.

The remote s3 is the local folder bucket. It does not replace files atomically, so interruptions come between files.
To count requests, it is a small server instead.
"""

import glob
import hashlib
import http.server
import os
import re
import threading
import urllib.parse

import machines
from machines import member
from pages import blocks, text

PAGE = "docs/operate/backup.md"
# Stops after one file, and fails if it has changed the bucket: so the script ends after each single change.
INTERRUPTED_RCLONE = """#!/bin/sh
list() { find bucket -type f -exec cksum {} + | sort; }
before=$(list)
/usr/bin/rclone --transfers 1 --max-transfer 1B --cutoff-mode soft --max-delete 1 --retries 1 "$@" &&
  [ "$before" = "$(list)" ]
"""


def files(folder):
    """The contents of a backup, by name."""
    return {name: member.read(f"{folder}/{name}") for pattern in ("state", "log/*")
            for name in glob.glob(pattern, root_dir=folder)}


class S3(http.server.BaseHTTPRequestHandler):
    """Enough of S3 for uploads. As there, a listing lacks the files' own times. The server has `objects`, with each
    one's size, ETag and time, and `requests`."""

    protocol_version = "HTTP/1.1"

    def log_message(self, *words):
        pass

    def key(self):
        return urllib.parse.urlsplit(self.path).path.partition("/my-bucket/")[2]

    def answer(self, status, size=0, tag="", time="", body=""):
        self.server.requests.append((self.command, self.key()))
        self.send_response(status)
        for header in {"Content-Length": size or len(body), "ETag": tag, "X-Amz-Meta-Mtime": time,
                       "Last-Modified": self.date_time_string()}.items():
            self.send_header(*header)
        self.end_headers()
        self.wfile.write(body.encode())

    def do_PUT(self):
        data = self.rfile.read(int(self.headers["Content-Length"]))
        tag = f'"{hashlib.md5(data).hexdigest()}"'
        self.server.objects[self.key()] = len(data), tag, self.headers["X-Amz-Meta-Mtime"]
        self.answer(200, tag=tag)

    def do_HEAD(self):
        found = self.server.objects.get(self.key(), ())
        self.answer(200 if found else 404, *found)

    def do_GET(self):
        prefix, = urllib.parse.parse_qs(urllib.parse.urlsplit(self.path).query)["prefix"]
        rows = (f"<Contents><Key>{key}</Key><Size>{size}</Size><ETag>{tag}</ETag>"
                "<LastModified>2000-01-01T00:00:00Z</LastModified></Contents>"
                for key, (size, tag, _) in sorted(self.server.objects.items()) if key.startswith(prefix))
        self.answer(200, body=f"<ListBucketResult>{''.join(rows)}</ListBucketResult>")


class Bucket(member.MemberTest):
    starts = False
    limit_s = 150

    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", "127.0.0.1:8400")
        self.member.start()
        self.folder = self.member.folder
        self.script = re.search(r"```sh\n(.*?)```", text(PAGE), re.S).group(1)
        self.download, = (block for _, block in blocks(PAGE, "Download it"))
        self.shell(f"mkdir bucket interrupted; printf '[s3]\\ntype = alias\\nremote = {self.folder}/bucket' > conf")
        with open(self.folder + "/interrupted/rclone", "w", encoding="ascii") as file:
            os.chmod(file.name, 0o755)
            file.write(INTERRUPTED_RCLONE)
        self.shell("echo a >> mnt/append; clog backup copy")
        self.assertEqual(self.upload(), 0)

    def recipe(self, script, folder, path="$PATH"):
        """Runs commands of the page on another folder. Returns their exit status; `output` has the rest."""
        self.assertIn("/mnt/backup/clog", script)
        return int(self.shell(f'PATH={path} RCLONE_CONFIG=conf sh -ec "$(cat)" > output 2>&1; echo $?',
                              feed=script.replace("/mnt/backup/clog", folder).encode(), seconds=120))

    def upload(self, path="$PATH"):
        return self.recipe(self.script, "copy", path)

    def in_bucket(self):
        return files(self.folder + "/bucket/my-bucket/clog")

    def restored(self):
        """Downloads, verifies and restores the bucket's backup. Returns the number of its records."""
        self.shell("rm -rf fetched restored")
        self.assertEqual(self.recipe(self.download, "fetched"), 0, member.read(self.folder + "/output"))
        return int(re.search(rb"(\d+) records restored", self.shell("clog restore fetched restored 2>&1")).group(1))

    def interrupt(self):
        """Runs the script up to its first change of the bucket. Returns the names of the changed files."""
        before = self.in_bucket()
        self.upload("interrupted:$PATH")
        return {name for name, _ in before.items() ^ self.in_bucket().items()}

    def upload_by_single_changes(self):
        """Returns the kind of each change, and the number of records that the bucket restores after it."""
        steps = []
        while changed := self.interrupt():
            name, = changed
            kind = name if name == "state" else "pack" if name in self.in_bucket() else "deletion"
            steps.append((kind, self.restored()))
        self.assertEqual(self.in_bucket(), files(self.folder + "/copy"))
        return steps

    def trimming(self):
        self.assertIn('clog backup "$folder"', self.script)
        self.script = self.script.replace('clog backup "$folder"', 'clog backup "$folder" --trim')

    def test_an_upload_may_be_interrupted_after_any_change(self):
        self.shell("echo b >> mnt/append")
        self.assertEqual(self.upload(), 0)
        self.trimming()
        self.shell("clog trim --all; mkdir mnt/big; for i in $(seq 6); do head -c 1000000 /dev/zero | "
                   "clog --log big append; done")
        self.assertEqual(self.upload_by_single_changes(),
                         [("pack", 2), ("pack", 2), ("state", 6), ("deletion", 6), ("deletion", 6)])

    def test_a_pack_whose_name_is_used_again_waits_for_the_new_state(self):
        self.trimming()
        self.shell("clog trim --all; clog backup copy --trim; echo b >> mnt/append; echo c >> mnt/append")
        self.assertEqual((self.interrupt(), self.restored()), ({"state"}, 0))
        self.assertEqual((self.upload(), self.restored()), (0, 2))

    def test_a_pack_that_is_rewritten_with_the_same_size_is_uploaded(self):
        """Its time may be any, as after a step of the clock."""
        self.trimming()
        sizes = {name: len(data) for name, data in self.in_bucket().items()}
        for time in ("2001-01-01", "2101-01-01"):
            before = self.in_bucket()
            self.shell("clog trim --all; clog backup copy --trim; echo b >> mnt/append; clog backup copy; "
                       f"touch -d {time} copy/log/*")
            self.assertEqual((self.upload(), self.restored()), (0, 1))
            self.assertEqual({name: len(data) for name, data in self.in_bucket().items()}, sizes)
            self.assertEqual(before.items() & self.in_bucket().items(), set())

    def test_a_pack_that_the_bucket_has_lost_precedes_the_state(self):
        self.shell("rm bucket/my-bucket/clog/log/*; echo b >> mnt/append; clog backup copy")
        self.assertEqual([self.interrupt() == {"state"} for _ in range(3)], [False, False, True])
        self.assertEqual(self.restored(), 2)

    def test_a_run_asks_only_about_its_new_pack(self):
        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), S3)
        server.objects, server.requests = {}, []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.server_close)
        self.addCleanup(server.shutdown)
        self.shell("cat > conf", feed=b"[s3]\ntype = s3\nprovider = Other\naccess_key_id = a\nsecret_access_key = b\n"
                                      b"endpoint = http://127.0.0.1:%d\n" % server.server_port)
        self.script = "unset AWS_CA_BUNDLE; export NO_PROXY=127.0.0.1\n" + self.script
        self.shell("yes $(printf %0999d 0) | head -n 30000 >> mnt/log/lines")
        self.assertEqual(self.upload(), 0, member.read(self.folder + "/output"))
        old = set(server.objects)
        self.assertGreater(len(old), 8)
        server.requests.clear()
        self.shell("echo b >> mnt/append")
        self.assertEqual(self.upload(), 0)
        new, = set(server.objects) - old
        self.assertEqual({key for _, key in server.requests if key.endswith(".pack")}, {new})
        self.assertLess(len(server.requests), 20, server.requests)

    def test_a_gap_is_reported_and_the_rest_uploaded(self):
        self.shell("echo b >> mnt/append; clog trim --all; echo c >> mnt/append")
        self.assertEqual((self.upload(), self.restored()), (1, 2))

    def test_the_bucket_keeps_a_pack_that_is_lost_for_good(self):
        self.shell("clog trim --all; rm copy/log/*; echo b >> mnt/append")
        self.assertEqual((self.upload(), self.restored()), (1, 2))

    def test_a_lost_folder_leaves_the_bucket_alone(self):
        before = self.in_bucket()
        for loss in ("rm -r copy/*", "rm -r copy"):
            self.shell(loss)
            self.assertNotEqual(self.upload(), 0)
            self.assertEqual(self.in_bucket(), before)
        self.assertEqual(self.recipe(self.download, "copy"), 0)
        self.shell("echo b >> mnt/append")
        self.assertEqual((self.upload(), self.restored()), (0, 2))


if __name__ == "__main__":
    machines.main()
