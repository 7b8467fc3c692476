"""The inode number of stream: it changes with a trim, except for a process that follows an open stream."""

import errno
import http.client
import itertools
import os
import resource
import subprocess

import search_path  # noqa: F401
import handover
import member
import users
from cluster import clog
from keeper import KeptMember
from member import read
from users import outcome, write
from wait import until

OPENS_MAX = 4096
NGINX = """user root; daemon off; master_process off; pid {folder}/nginx.pid; events {{}}
http {{
  access_log off; open_file_cache max=100 inactive=1h; open_file_cache_valid 0; {options}
  client_body_temp_path t; proxy_temp_path t; fastcgi_temp_path t; uwsgi_temp_path t; scgi_temp_path t;
  server {{ listen 127.0.0.1:{port}; root {log}; }}
}}
"""


@member.default_only
class StreamInode(member.MemberTest):
    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, "--grpc", "127.0.0.1:8400", "--allow-other", "--mode", "0640",
                                       "--owner", f"0:{users.GROUP}"))
        return self.members[-1]

    def setUp(self):
        super().setUp()
        self.shell("seq 99 >> mnt/log/lines")
        self.stream, self.first = self.member.path("log/stream"), 0

    def trim(self):
        self.first += 1
        write(self.member.path("log/first"), b"%d" % self.first)

    def mine(self):
        listed, = (entry.inode() for entry in os.scandir(self.member.path("log")) if entry.name == "stream")
        self.assertEqual(listed, os.stat(self.stream).st_ino)
        return listed

    def others(self, path="mnt/log/stream"):
        return int(self.shell("stat -c %i " + path))

    def open(self):
        return self.enterContext(open(self.stream, "rb", buffering=0))

    def holder(self):
        """Another process that has the stream open."""
        process = self.spawn(["tail", "-n", "1", "-f", self.stream], stdout=subprocess.PIPE)
        self.addCleanup(process.stdout.close)
        self.assertEqual(process.stdout.readline(), b"99\n")
        return process

    def test_each_trim_gives_a_new_number_that_is_the_same_on_every_mount(self):
        self.spawn([clog(), "mount", "far"], stderr=subprocess.DEVNULL)
        until(lambda: member.mounts(self.member.folder + "/far"))
        self.shell("mkdir mnt/other; seq 99 >> mnt/other/lines")
        seen = []
        for _ in range(4):
            self.assertEqual(self.others("far/log/stream"), self.mine())
            seen += [self.mine(), self.others("mnt/other/stream"), self.others("mnt/log/since/1h")]
            self.trim()
            write(self.member.path("other/first"), b"%d" % self.first)
        self.assertEqual(len(set(seen)), len(seen))
        self.assertLess(max(seen), 1 << 53)

    def test_a_process_keeps_its_number_until_it_has_closed_the_last_file(self):
        before, old = self.mine(), self.open()
        self.trim()
        new = self.open()
        self.assertEqual({self.mine(), os.fstat(old.fileno()).st_ino, os.fstat(new.fileno()).st_ino}, {before})
        self.assertNotEqual(self.others(), before)
        old.close()
        self.assertEqual(self.mine(), before)
        new.close()
        self.assertEqual(self.mine(), self.others())

    def test_only_a_file_that_is_followed_keeps_the_number(self):
        sink = self.enterContext(open(self.member.folder + "/sink", "wb")).fileno()
        uses = (  # None: it keeps the number only without O_NONBLOCK
            ("read to the end", True, lambda fd, size: os.read(fd, size + 1)),
            ("fstat again", True, lambda fd, size: os.fstat(fd)),
            ("seek to the end", True, lambda fd, size: os.lseek(fd, 0, os.SEEK_END)),
            ("still catching up", True, lambda fd, size: [os.pread(fd, 10, at) for at in (50, 60)]),
            ("go back after the end", True, lambda fd, size: [os.read(fd, size + 1), os.pread(fd, 10, 50)]),
            ("nothing", None, lambda fd, size: None),
            ("stat by path", None, lambda fd, size: [os.stat(self.stream) for _ in range(3)]),
            ("open again", None, lambda fd, size: open(self.stream, "rb").close()),
            ("read its size", False, lambda fd, size: [os.read(fd, 10), os.read(fd, size - 10)]),
            ("read ranges", False, lambda fd, size: [os.pread(fd, 10, at) for at in (60, 50, 60)]),
            ("sendfile", False, lambda fd, size: os.sendfile(sink, fd, 0, size)))
        for (name, keeps, use), flags in itertools.product(uses, (0, os.O_NONBLOCK)):
            with self.subTest(name, flags=flags):
                keeps = not flags if keeps is None else keeps
                fd = os.open(self.stream, os.O_RDONLY | flags)
                try:
                    before = os.fstat(fd)
                    use(fd, before.st_size)
                    self.trim()
                    self.assertEqual(self.mine(), before.st_ino if keeps else self.others())
                    os.pread(fd, 1000, 50)
                    self.assertEqual(self.mine(), before.st_ino if keeps else self.others(), "it does not go back")
                finally:
                    os.close(fd)

    def test_a_follower_that_a_trim_has_overtaken_sees_the_new_number(self):
        file = self.open()
        file.read()
        self.shell("seq 100 102 >> mnt/log/lines")
        self.first = 100
        self.trim()
        self.assertEqual(outcome(file.read, 1), errno.ESTALE)
        self.assertEqual(self.mine(), self.others())

    def test_nginx_serves_what_cat_shows(self):
        def ask(port, method="GET", **headers):
            connection = http.client.HTTPConnection("127.0.0.1", port, timeout=30)
            try:
                connection.request(method, "/stream", headers=headers)
                answer = connection.getresponse()
                return answer.status, answer.read()
            finally:
                connection.close()
        folder = self.member.folder
        kinds = {9001: "sendfile on;", 9002: "sendfile off;", 9003: "sendfile on; disable_symlinks on;"}
        self.shell("seq 100 30000 >> mnt/log/lines")
        for port, options in kinds.items():
            self.shell(f"cat > {port}.conf", feed=NGINX.format(
                folder=folder, options=options, port=port, log=self.member.path("log")).encode())
            self.spawn(["nginx", "-p", folder, "-c", f"{folder}/{port}.conf", "-e", "stderr"])
            until(lambda port=port: outcome(ask, port, "HEAD") == 0, what="nginx listens")
        for event in lambda: None, lambda: self.shell("seq 9 >> mnt/log/lines"), self.member.hand_over:
            for requests in 1, 3:
                self.trim()
                event()
                for port in list(kinds) * requests:
                    self.assertEqual(ask(port), (200, read(self.stream)), kinds[port])
        self.trim()
        for port, options in kinds.items():
            self.assertEqual(ask(port, Range="bytes=9000-9099"), (206, read(self.stream)[9000:9100]), options)

    def test_processes_of_one_user_are_told_apart(self):
        for mine_is_first in True, False:
            file, holder = (self.open(), self.holder()) if mine_is_first else (self.holder(), self.open())[::-1]
            before, later = self.mine(), self.holder()
            self.trim()
            holder.kill()
            holder.wait()
            self.assertEqual(self.mine(), before)
            file.close()
            self.assertEqual((self.mine(), later.poll()), (self.others(), None))

    def test_each_open_file_has_its_openers_rights(self):
        def read_twice():
            with open(self.stream, "rb") as one, open(self.stream, "rb") as two:
                assert one.read() == two.read()
        os.chmod(self.member.folder, 0o755)
        for user in users.IN_GROUP, users.IN_GROUP_BESIDES:
            self.assertEqual(user.outcomes([(read_twice,)]), [0])

    def test_past_the_limit_files_open_and_their_number_changes(self):
        limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (limits[1], limits[1]))
        self.addCleanup(resource.setrlimit, resource.RLIMIT_NOFILE, limits)
        script = f"import os; [os.open('{self.stream}', 0) for _ in range({OPENS_MAX})]; print(flush=True); input()"
        crowd = self.spawn(["python3", "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        crowd.stdout.readline()
        self.assertEqual(self.open().read(2), b"1\n")
        self.trim()
        self.assertEqual(self.mine(), self.others())
        crowd.communicate(b"\n")

    def go_on_after(self, restart):
        self.trim()
        before, files = self.mine(), [self.open(), self.open()]
        self.trim()
        restart()
        self.assertEqual((self.mine(), os.pread(files[1].fileno(), 2, 2)), (before, b"3\n"))
        for file in files:
            file.close()
        self.assertNotEqual(self.mine(), before)
        self.assertEqual(self.mine(), self.others())

    def test_a_hand_over_keeps_the_numbers(self):
        self.go_on_after(self.member.hand_over)

    def test_so_does_a_crash_under_systemd(self):
        if handover.RESENDS:
            self.go_on_after(lambda: (self.member.kill(), self.member.start()))
        else:
            self.trim()
            self.member.crash_and_mount_anew(self)
            self.assertEqual(self.mine(), self.others())


if __name__ == "__main__":
    member.main()
