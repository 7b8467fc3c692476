"""Clients that keep running while a restore or a recovery replaces their cluster."""

import errno
import os
import shutil

import search_path  # noqa: F401
import cluster
from backup import BackupTest
from member import main, mounts, read
from scribe import Scribe, await_backlog
from wait import until


class ReplacedTest(BackupTest):
    """Runs clients in the background."""

    def client(self, name, *words, servers=(1,)):
        """Starts clog, which writes to the files NAME.out and NAME.err."""
        addresses = ",".join(f"{self.net}.{number}:8400" for number in servers)
        path = f"{self.member.folder}/{name}"
        with open(path + ".out", "wb") as out, open(path + ".err", "wb") as err:
            return self.spawn([cluster.clog(), "--server", addresses, *words], stdout=out, stderr=err)

    def file(self, name):
        """A file beside the first member's mount; None while it cannot be read."""
        try:
            return read(f"{self.member.folder}/{name}")
        except OSError:
            return None

    def assert_gives_up(self, name, child, printed):
        self.assertEqual(child.wait(30), 1)
        self.assertIn(b"the cluster was replaced", self.file(name + ".err"))
        self.assertEqual(self.file(name + ".out"), printed)


class Restored(ReplacedTest):
    """A cluster of one."""

    count = 1

    def restore(self, backup):
        """The stopped member comes back as a new cluster."""
        shutil.rmtree(self.member.data)
        self.clog("restore", backup, self.member.data, "--name", "n1")
        self.member.start()

    def test_followers_fail_and_a_mount_starts_afresh(self):
        backup, remote = self.member.folder + "/backup", self.member.folder + "/remote"
        self.shell("mkdir mnt/early && echo saved >> mnt/append")
        self.clog("reader", "create", "billing")
        self.clog("backup", backup)
        self.shell("mkdir mnt/lost && echo lost >> mnt/append")
        mount = self.client("mount", "mount", remote)
        until(lambda: self.file("remote/log/records/1") == b"lost\n", what="the mount has cached the record")
        tail = self.client("tail", "tail", "-f")
        reader = self.client("reader", "read", "--reader", "billing", "--follow")
        until(lambda: self.file("tail.out") == self.file("reader.out") == b"saved\nlost\n", what="they follow")
        with open(remote + "/log/append", "ab", buffering=0) as stale:
            self.assertEqual(self.member.stop(), 0)
            self.restore(backup)
            self.shell("mkdir mnt/fresh && seq 3 > mnt/log/lines")
            self.assertRaises(OSError, stale.write, b"for the old cluster")

        self.assert_gives_up("tail", tail, b"saved\nlost\n")
        self.assert_gives_up("reader", reader, b"saved\nlost\n")
        self.assertEqual(self.clog("read", "--reader", "billing"), b"saved\n1\n2\n3\n")
        until(lambda: self.file("remote/log/records/1") == b"1\n", what="the mount shows the new cluster")
        self.assertEqual({"early", "lost", "fresh"} & set(os.listdir(remote)), {"early", "fresh"})
        self.assertIn(b"event=cluster_replaced", self.file("mount.err"))
        mount.terminate()
        self.assertEqual(mount.wait(30), 0)
        self.assertFalse(mounts(remote))

    def test_lines_that_wait_for_the_old_cluster_are_reported_and_not_sent_to_the_new_one(self):
        backup, remote = self.member.folder + "/backup", self.member.folder + "/remote"
        self.shell("echo saved >> mnt/append && mkfifo pipe")
        self.clog("backup", backup)
        mount = self.client("mount", "mount", remote)
        until(lambda: self.file("remote/log/next") == b"1\n", what="it has mounted")
        scribe = Scribe(self, remote + "/log/buffered")
        scribe.does("write(file, b'lost\\n'); fsync(file)")
        piped = self.client("piped", "append", "--lines", "--wait", self.member.folder + "/pipe")
        with open(self.member.folder + "/pipe", "wb", buffering=0) as pipe:
            pipe.write(b"lost\n")
            until(lambda: self.next() == 3)
            self.assertEqual(self.member.stop(), 0)
            pipe.write(b"waits\n")
            scribe.begin("write(file, b'waits'); fsync(file)")
            await_backlog(remote, 6)  # with the newline that the fsync has added
            self.restore(backup)
            self.assert_gives_up("piped", piped, b"2 1\n")
        self.assertEqual(scribe.outcome(), errno.EIO)
        until(lambda: self.file("remote/log/next") == b"1\n", what="a new mount shows the new cluster")
        self.assertEqual(scribe.tries("close(file)"), errno.ENOTCONN)
        Scribe(self, remote + "/log/buffered").does("write(file, b'new\\n'); close(file)")
        self.assert_log([b"saved\n", b"new\n"])
        mount.terminate()
        self.assertEqual(mount.wait(30), 0)
        self.assertRegex(self.file("mount.err"), b"event=buffered_lost .* lines=1 reason=.the cluster was replaced")


class Recovered(ReplacedTest):
    """Three members, of which one becomes a cluster of its own."""

    def test_a_stray_is_skipped_until_the_old_cluster_has_no_leader(self):
        self.clog("append", feed=b"before\n")
        self.wait_for_equal_logs()
        tail = self.client("tail", "tail", "-f", servers=(1, 2, 3))
        until(lambda: self.file("tail.out"), what="it follows")
        stray = self.members[2]
        self.assertEqual(stray.stop(), 0)
        self.clog("recover", stray.data, "--yes", "--force")
        stray.start()
        self.assert_told(stray, "event=stray_member")
        self.clog("cluster", "override", number=3)
        printed = b"before\n"
        for number in range(10):  # reads go to all servers in turn
            self.clog("append", feed=b"stray\n", number=3)
            self.clog("append", feed=b"%d\n" % number)
            printed += b"%d\n" % number
            until(lambda: len(self.file("tail.out")) >= len(printed), what="it goes on")
        self.assertEqual(self.members[1].stop(), 0)  # the first member runs on, without a majority
        self.assert_gives_up("tail", tail, printed)


if __name__ == "__main__":
    main()
