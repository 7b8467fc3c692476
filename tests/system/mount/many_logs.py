"""Many logs as folders, at the mounts of three members and of one."""

import errno
import os
import select
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

import search_path  # noqa: F401
import cluster
import member
from member import read
from users import OTHER, STRANGER, outcome, write

TOP = {"acl", "append", "cluster", "leader", "log", "records", "self", "status"}
LOGS_MAX = 10000


def opened(test, path, flags=os.O_RDONLY):
    """A descriptor that is closed with the test."""
    handle = os.open(path, flags)
    test.addCleanup(os.close, handle)
    return handle


def logs(one):
    """The names of the logs that were created."""
    return set(os.listdir(one.mount)) - TOP


def whole(one, name):
    """A log's joined records, no older than the call."""
    read(one.path(name, "next"))
    return read(one.path(name, "stream"))


class Three(cluster.ClusterTest):
    def test_logs_made_anywhere_keep_their_records_apart_over_a_failover(self):
        names = [f"log-{number}" for number in range(60)]
        for number, name in enumerate(names):
            os.mkdir(self.members[number % 3].path(name))
            write(self.members[(number + 1) % 3].path(name, "append"), name.encode())

        def fill(name):
            for one in self.members:
                write(one.path(name, "lines"), f"{one.name}\n{name}\n".encode())
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(fill, names))
        leader = self.leading()
        leader.kill()
        os.mkdir(self.leading().path("late"))
        leader.launch()
        self.wait_for_voters(3)
        for one in self.members:
            self.assertEqual(whole(one, "log"), b"")
            self.assertEqual(logs(one), {"late", *names})
            for name in names:
                self.assertEqual(whole(one, name), f"{name}n1\n{name}\nn2\n{name}\nn3\n{name}\n".encode())
                self.assertEqual(read(one.path(name, "records/6")), f"{name}\n".encode())

    def test_a_log_that_is_made_again_elsewhere_is_another_log(self):
        _, here, there = self.members
        os.mkdir(there.path("orders"))
        write(here.path("orders/append"), b"old")
        self.assertEqual(read(here.path("orders/records/0")), b"old")
        writers = [opened(self, here.path("orders", name), os.O_WRONLY) for name in ("append", "lines", "first")]
        readers = [opened(self, here.path("orders", name)) for name in ("stream", "follow")]
        with self.spawn(["cat"], stdin=readers[1], stdout=subprocess.PIPE, stderr=subprocess.PIPE) as cat:
            write(there.path("orders/append"), b"last\n")
            self.assertEqual(cat.stdout.readline(), b"last\n")
            self.assertEqual(outcome(os.rmdir, there.path("orders")), errno.ENOTEMPTY)
            self.assert_told(there, "run 'cat next > first'")
            self.shell("cat orders/next > orders/first && rmdir orders && mkdir orders", cwd=there.mount)
            self.assertIn(b"Identifier removed", cat.stderr.read())
        write(there.path("orders/append"), b"new")
        self.assertEqual(whole(here, "orders"), b"new")
        self.assertEqual(read(here.path("orders/records/0")), b"new")
        self.assertEqual([outcome(os.write, handle, b"1\n") for handle in writers], [errno.EIDRM] * 3)
        self.assertEqual([outcome(os.read, handle, 9) for handle in readers], [errno.EIDRM] * 2)


class One(member.MemberTest):
    def new_member(self, name="one", *options):
        """Its data is in memory: 10,000 syncs in a row take a minute on a busy disk."""
        made = super().new_member(name, "--allow-other", "--mode", "666", *options)
        os.mkdir(made.data)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=700", "tmpfs", made.data], check=True, timeout=20)
        return made

    def test_each_log_has_its_own_files_and_settings(self):
        path = self.member.path
        self.shell("mkdir a b; seq 3 > a/lines; seq 3 > b/lines; echo 2 > a/first; echo age=7d > ../policy; "
                   "mv ../policy b/retention", cwd=self.mount)
        self.assertEqual(os.listdir(path("a")), os.listdir(path("log")))
        self.assertEqual(self.shell("cat mnt/{log,a,b}/{first,retention}"), b"0\nall\n2\nall\n0\nage=7d\n")
        folders = ("", "log", "a", "b", "a/records", "b/records")
        entries = [entry for name in folders for entry in os.scandir(path(name))]
        self.assertEqual([entry.inode() for entry in entries], [os.lstat(entry).st_ino for entry in entries])
        self.assertEqual(len({entry.inode() for entry in entries}), len(entries))
        for name, code in (("a", errno.EEXIST), (".a", errno.EINVAL), ("a@0", errno.EINVAL), ("x" * 63, 0),
                           ("x" * 256, errno.ENAMETOOLONG), ("a/b", errno.EPERM)):
            self.assertEqual(outcome(os.mkdir, path(name)), code, name)

    def test_rights_on_one_log_give_none_on_another(self):
        path = self.member.path
        os.chmod(self.member.folder, 0o755)
        self.shell("mkdir mine secret; echo x | tee {mine,secret,log}/append; cat */records/0", cwd=self.mount)
        write(path("acl"), f"p, user:{STRANGER}, mine, *\n".encode())
        for name, code in (("mine", 0), ("secret", errno.EACCES), ("log", errno.EACCES)):
            calls = [(read, path(name, "records/0")), (read, path(name, "stream")), (write, path(name, "append")),
                     (os.open, path(name, "follow"), os.O_RDONLY), (os.listdir, path(name, "records")),
                     (os.getxattr, path(name, "records/0"), "user.clog.crc32c")]
            self.assertEqual(OTHER.outcomes(calls), [code] * len(calls), name)
        self.assertEqual(OTHER.outcomes([(os.mkdir, path("new")), (os.rmdir, path("secret"))]), [errno.EACCES] * 2)
        self.assertEqual(set(self.shell("ls mnt", user=STRANGER).decode().split()) - TOP, {"mine"})

    def test_open_files_far_into_a_log_survive_a_handover(self):
        path = self.member.path
        self.shell("mkdir big; dd if=/dev/zero of=big/append bs=1000000 count=17 status=none; echo 17 > big/first",
                   cwd=self.mount)
        readers = [opened(self, path("big", name)) for name in ("stream", "follow")]
        lines = opened(self, path("big/lines"), os.O_WRONLY)
        os.write(lines, b"before, ")
        self.member.process.send_signal(signal.SIGUSR2)
        self.assert_told(self.member, "event=mount_continued")
        os.write(lines, b"after\n")
        self.assertEqual([os.read(handle, 99) for handle in readers], [b"before, after\n"] * 2)

    def test_as_many_logs_as_there_may_be_are_listed_and_followed(self):
        path = self.member.path
        names = [str(number) for number in range(LOGS_MAX)]
        for name in names:
            os.mkdir(path(name))
        member.await_events(self.member.process)  # or their backlog may be full, and drop the next one
        self.assertEqual(outcome(os.mkdir, path("more")), errno.EMLINK)
        self.assert_told(self.member, "too many logs (at most 10,000")
        self.assertEqual(sorted(os.listdir(self.mount)), sorted([*TOP, *names]))
        follows = {name: opened(self, path(name, "follow")) for name in names[::20]}
        with select.epoll() as poll:
            for handle in follows.values():
                poll.register(handle, select.EPOLLIN)
            write(path("7000/append"))
            self.assertEqual(poll.poll(20), [(follows["7000"], select.EPOLLIN)])
            self.assertEqual(os.read(follows["7000"], 99), b"data\n")
            os.rmdir(path("20"))
            self.assertEqual(poll.poll(20), [(follows["20"], select.EPOLLIN)])
        os.mkdir(path("more"))


if __name__ == "__main__":
    member.main()
