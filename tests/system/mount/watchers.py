"""inotify events for stream, since/ and parts/, and the process that raises them."""

import contextlib
import errno
import os
import pwd
import signal
import stat
import subprocess
import time

import search_path  # noqa: F401
import cluster
import member
import unit_user
import users
from effort import thorough
from handover import RESENDS
from keeper import KeptMember
from member import read, root_only, soak
from users import outcome, write
from wait import until
from watcher import Watcher

ADDRESS = "127.0.0.1:8404"
RECORD = b"x" * 999_999 + b"\n"  # parts begin at the offsets 16, 33 and 50
TIMES = 100 if soak() else 3  # of kills, and of hand-overs


def part(offset):
    return f"{offset:020}.log"


def state(pid):
    """A process's state as ps shows it; None once it is gone."""
    with contextlib.suppress(FileNotFoundError, ProcessLookupError):
        return read(f"/proc/{pid}/stat").rpartition(b")")[2].split()[0].decode()
    return None


def children(process):
    """All but the server of errands, which is the first."""
    return [int(pid) for pid in read(f"/proc/{process.pid}/task/{process.pid}/children").split()][1:]


class Watching(member.MemberTest):
    log = "log"

    def watch(self, name, mount=None):
        return self.enterContext(Watcher(f"{mount or self.mount}/{self.log}/{name}"))

    def append(self, count=1, record=RECORD):
        for _ in range(count):
            write(f"{self.mount}/{self.log}/append", record)

    def trim(self, offset):
        write(f"{self.mount}/{self.log}/first", b"%d" % offset)

    def assert_woken(self, *watchers):
        """Each gets another event after an append."""
        for watcher in watchers:
            watcher.take()
        self.append(record=b"more\n")
        for watcher in watchers:
            watcher.wait_for("modify")

    def follow_a_life(self, mount):
        """All kinds of events, in the order of a rotated file."""
        stream, folder, parts = self.watch("stream", mount), self.watch("", mount), self.watch("parts", mount)
        first = self.watch("parts/" + part(0), mount)
        self.append()
        self.assertEqual([watcher.wait_for("modify") for watcher in (stream, first, parts)],
                         [["modify"], ["modify"], [f"modify {part(0)}"]])
        folder.wait_for("modify stream")
        self.append(33)
        self.assertEqual(parts.wait_for(f"modify {part(33)}"), [
            f"modify {part(0)}", f"create {part(16)}", f"modify {part(16)}", f"create {part(33)}",
            f"modify {part(33)}"])
        since = self.watch("since/now", mount)
        self.trim(20)
        self.assertEqual(parts.wait_for(f"create {part(20)}"),
                         [f"delete {part(0)}", f"delete {part(16)}", f"create {part(20)}"])
        path = f"{mount}/{self.log}/parts/"
        self.assertEqual([(name, os.path.getsize(path + name)) for name in os.listdir(path)],
                         [(part(20), 13 * len(RECORD)), (part(33), len(RECORD))])
        self.assertEqual([outcome(os.stat, path + part(offset)) for offset in (0, 16)], [errno.ENOENT] * 2)
        folder.take()
        self.assert_woken(stream, since, self.watch("stream", mount))
        self.assertLessEqual(set(folder.wait_for("modify stream")), {"modify stream", "modify append", "modify first"})
        self.trim(35)
        self.assertEqual([event for event in parts.wait_for(f"create {part(35)}") if "modify" not in event],
                         [f"delete {part(20)}", f"delete {part(33)}", f"create {part(35)}"])
        self.assert_woken(stream, since, parts)
        self.assertNotIn("inotify_failed", self.member.told())


class Events(Watching):
    starts = False

    def start(self, *options):
        self.member.options = options
        self.member.start()

    def far(self, *options):
        """Gives the folder of a clog mount."""
        folder = self.member.folder + "/far"
        with open(folder + ".said", "wb") as said:
            self.spawn([cluster.clog(), "--server", ADDRESS, "mount", *options, folder], stderr=said)
        until(lambda: b"event=mounted" in read(folder + ".said"), what="clog mount has mounted")
        return folder

    def requests(self):
        metrics = read(self.member.path("status/metrics"))
        return int(metrics.split(b"\nclog_fuse_requests_total ")[1].split()[0])

    def test_at_a_member(self):
        self.start()
        self.follow_a_life(self.mount)

    @root_only
    def test_of_another_log_at_a_clog_mount(self):
        self.start("--grpc", ADDRESS)
        self.log = "orders"
        os.mkdir(self.member.path(self.log))
        self.follow_a_life(self.far())

    @root_only
    def test_a_clog_mount_keeps_watchers_over_a_hand_over_and_is_never_busy(self):
        self.start("--grpc", ADDRESS)
        self.spawn(["sh", "-c", "while echo x; do :; done >> mnt/append"])
        for _ in range(TIMES):
            far = self.far()
            with Watcher(far + "/log/stream") as stream, Watcher(far + "/log/parts") as parts:
                self.assert_woken(stream, parts)
                self.children[-1].send_signal(signal.SIGUSR2)
                until(lambda far=far: b"event=mount_continued" in read(far + ".said"), 60, "the next clog serves")
                self.assert_woken(stream, parts)
                toucher, = children(self.children[-1])
                self.shell("umount far")
                self.assertEqual(self.children.pop().wait(30), 0)
                self.assertIsNone(state(toucher))

    def test_parts_that_were_there_before_the_watch_are_deleted_but_not_created(self):
        self.start()
        self.append(34)
        parts = self.watch("parts")
        self.append()
        self.assertEqual(parts.wait_for(f"modify {part(33)}"), [f"modify {part(33)}"])
        self.trim(33)
        self.assertEqual(parts.wait_for(f"delete {part(16)}"), [f"delete {part(0)}", f"delete {part(16)}"])

    def test_parts_come_and_go_when_their_borders_move(self):
        self.start()
        self.shell("cd mnt/log; mkdir readers/hold; echo 1 > readers/hold/keep; echo 1 > whole_parts")
        parts = self.watch("parts")
        self.append(record=b"old\n")
        old = os.path.getmtime(self.member.path("records/0"))
        until(lambda: time.time() > old + 1.1)
        self.append(record=b"new\n")
        self.shell("echo age=1s > mnt/log/retention")
        parts.wait_for(f"create {part(1)}")
        self.shell("echo age=1d > mnt/log/retention")
        parts.wait_for(f"delete {part(1)}")
        self.assert_woken(self.watch("parts/" + part(0)))
        self.assertEqual(os.listdir(self.member.path("log/parts")), [part(0)])
        self.assertEqual(outcome(os.stat, self.member.path("log/parts", part(1))), errno.ENOENT)

    def test_a_log_that_is_created_again_has_events(self):
        self.start()
        self.log = "orders"
        for _ in range(2):
            os.mkdir(self.member.path(self.log))
            self.assert_woken(self.watch("stream"), self.watch("parts"))
            self.trim(1)
            os.rmdir(self.member.path(self.log))

    @root_only
    def test_the_switch_turns_them_off(self):
        self.start("--grpc", ADDRESS, "--inotify", "no")
        silent = [self.watch("stream"), self.watch("stream", self.far("--inotify", "no"))]
        self.assertIn(b"inotify: no\n", read(self.member.path("status/config")))
        self.append()
        until(lambda: os.path.getsize(silent[1].path) > 0)
        self.assertEqual([watcher.take() for watcher in silent], [[], []])
        self.assertEqual([children(process) for process in (self.member.process, self.children[0])], [[], []])

    def test_files_that_nobody_has_looked_up_cost_no_process(self):
        self.start()
        self.append(3)
        self.assertEqual(self.next(), 3)
        self.assertEqual(children(self.member.process), [])

    def test_streams_that_nobody_watches_stop_costing(self):
        """Nor do they crowd a watcher out: the long mode makes more than a log may have."""
        self.start()
        kept = self.watch("since/now")
        with open(self.member.path("append"), "wb", buffering=0) as append:
            for number in range(1100 if thorough() else 40):
                append.write(b"x")
                os.stat(self.member.path(f"log/since/@{4_000_000_000 + number}"))
            self.assert_woken(kept, self.watch("since/0"))

            def cheap():
                before = self.requests()
                for _ in range(5):
                    append.write(b"x")
                    kept.wait_for("modify")
                return self.requests() - before < 200
            until(cheap, 30)
        self.assertNotIn("inotify_failed", self.member.told())

    def test_a_killed_toucher_is_replaced(self):
        self.start()
        stream = self.watch("stream")
        self.assert_woken(stream)
        toucher, = children(self.member.process)
        self.assertEqual(read(f"/proc/{toucher}/comm"), b"clog-inotify\n")
        os.kill(toucher, signal.SIGKILL)
        until(lambda: state(toucher) is None, what="it is reaped")
        self.assert_woken(stream)

    def test_files_of_a_filesystem_over_the_mount_are_left_alone(self):
        self.start()
        stream = self.watch("stream")
        with open(self.member.path("append"), "wb", buffering=0) as append:
            self.shell("mount -t tmpfs none mnt && mkdir mnt/log && touch -d @1 mnt/log/stream")
            append.write(b"one\n")
            self.assert_told(self.member, "the mount has been moved, or another file system was mounted over it")
            self.assertEqual(os.path.getmtime(self.member.path("log/stream")), 1)
            self.shell("umount mnt")
        stream.wait_for("modify")


class Unprivileged(Watching):
    """clogd runs as the unit's user. The mount belongs to another, and is closed to that user."""

    starts = False

    def start(self, owner, mode):
        self.member.options = ("--allow-other", "--owner", owner, "--mode", mode)
        os.chmod(self.member.folder, 0o755)
        self.member.start()

    def test_others_gain_and_lose_nothing(self):
        nobody = pwd.getpwnam("nobody")
        self.start(f"{nobody.pw_uid}:{nobody.pw_gid}", "660")
        self.follow_a_life(self.mount)
        parts, stream = self.member.path("log/parts/"), self.member.path("log/stream")
        refusals = (errno.EPERM, errno.EACCES)
        changes = [(os.mknod, parts + part(99)), (os.unlink, parts + part(35)), (os.utime, stream, (1, 1))]
        reads = [(read, stream), (os.listdir, parts), (os.stat, parts + part(35))]
        writer = self.spawn(["sh", "-c", "while echo x; do :; done >> mnt/append"])
        for user, may in ((users.User(nobody.pw_uid, nobody.pw_gid), True),
                          (users.User(users.MATE, nobody.pw_gid), True),
                          (users.User(unit_user.UID, unit_user.UID), False), (users.OTHER, False)):
            # The kernel answers a stat by itself, and cannot tell clogd's own user from the toucher.
            calls = reads[:2] if user.uid == unit_user.UID else reads
            self.assertEqual(set(user.outcomes(calls * 100)), {0 if may else errno.EACCES})
            self.assertLessEqual(set(user.outcomes(changes * 100)), set(refusals))
        self.assertIsNone(writer.poll())
        self.assertEqual(outcome(os.stat, self.member.path(".inotify")), errno.ENOENT)
        self.assertEqual({(found.st_uid, stat.S_IMODE(found.st_mode) & 0o027)
                          for found in map(os.stat, (self.mount, parts, stream))},
                         {(nobody.pw_uid, 0)})
        found = os.stat(self.member.path("log"))  # in which producers may rename `buffered`
        self.assertEqual((found.st_uid, stat.S_IMODE(found.st_mode)), (nobody.pw_uid, 0o770))

    def test_an_owner_who_would_lose_access_gets_a_warning_instead(self):
        self.start(f"{users.OWNER}:{users.GROUP}", "600")
        self.assert_told(self.member, "add group or other read permission to --mode")


class Restarts(Watching):
    """Under a service manager, while one program appends and another keeps the toucher at work."""

    limit_s = 120

    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, *options))
        return self.members[-1]

    def setUp(self):
        super().setUp()
        self.append(2, b"first\n")
        self.watchers = [self.watch("stream"), self.watch("parts")]
        self.trim(1)
        self.watchers += [self.watch("stream"), self.watch("since/now")]

    @contextlib.contextmanager
    def load(self):
        """Gives the toucher's pid. Appends go on until the block ends, whether they succeed or not."""
        # Not a thread: the next clogd would inherit its file, and before Linux 5.16 wait for itself to close it.
        loop = f"until read -t 0; do echo load >> {self.mount}/{self.log}/append; done 2> /dev/null"
        with self.spawn(["bash", "-c", loop], stdin=subprocess.PIPE):
            self.watchers[0].wait_for("modify")
            yield until(lambda: children(self.member.process))[0]

    def assert_ends_cleanly(self):
        """Nothing keeps the mount busy, although the toucher has just worked."""
        self.assertNotIn("inotify_failed", self.member.told())
        self.append()
        self.shell("umount mnt")
        self.assertEqual(self.member.ended(), 0)

    def test_watchers_outlast_hand_overs(self):
        for _ in range(TIMES):
            with self.load() as toucher:
                self.member.hand_over()
            self.assertIn(state(toucher), (None, "Z"))
            self.assert_woken(*self.watchers)
        self.assert_ends_cleanly()

    def test_watchers_outlast_kills(self):
        for _ in range(TIMES):
            with self.load() as toucher:
                self.member.kill()
                self.member.start()
            until(lambda toucher=toucher: state(toucher) in (None, "Z"), what="the toucher has ended")
            if not RESENDS:  # the mount is a new one, and needs a new watch
                self.watchers = [self.watch("stream")]
            self.assert_woken(*self.watchers)
        self.assert_ends_cleanly()

    def test_a_kill_that_loses_the_mount_leaves_nothing(self):
        for _ in range(TIMES):
            until(lambda: len(self.member.keeper.kept) == 4)
            self.member.keeper.drop()
            with self.load() as toucher:
                self.member.kill()
            until(lambda toucher=toucher: state(toucher) in (None, "Z"), what="the toucher has ended")
            self.shell("umount mnt")
            self.member.start()
            self.watchers = [self.watch("stream")]

    def test_a_trim_right_after_a_hand_over_deletes_what_the_previous_process_knew(self):
        self.append(17)
        parts = self.watchers[1]
        parts.wait_for(f"modify {part(18)}")
        self.member.hand_over()
        self.trim(19)
        self.assertEqual([event for event in parts.wait_for(f"create {part(19)}") if "modify" not in event],
                         [f"delete {part(1)}", f"delete {part(18)}", f"create {part(19)}"])


if not unit_user.WANTED:
    del Unprivileged

if __name__ == "__main__":
    member.main()
