"""Whatever one user of a mount fills, the others go on working, and that user's status/errors names the limit."""

import errno
import os
import resource
import signal
import subprocess

import search_path  # noqa: F401
import member
from cluster import ClusterTest
from effort import thorough_only
from handover import RESENDS
from keeper import KeptMember
from member import read
from remote_mount import RemoteMount
from users import MATE, OWNER, STRANGER, write
from wait import until

GREEDY, MODEST = STRANGER, MATE
SHARED = ("--allow-other", "--mode", "666", "--owner", f"{OWNER}:{OWNER}")
ADDRESS = "127.0.0.1:8400"
RECORD_MAX = 1_044_480
PER_PROCESS = min(resource.getrlimit(resource.RLIMIT_NOFILE)[1], 1 << 17) - 64
# Evaluates each line of its input, and prints the result. fill() gives how many calls succeeded, and the next's errno.
PROGRAM = """
import mmap, os, resource, sys, threading
resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
maps, failures = {}, []

def fill(call, count):
    for done in range(count):
        try:
            call()
        except OSError as error:
            return done, error.errno
    return count, 0

def opener(path, flags=os.O_RDONLY):
    return lambda: os.open(path, flags)

def touch(path):
    if path not in maps:
        file = os.open(path, os.O_RDONLY)
        maps[path] = file, mmap.mmap(file, 0, mmap.MAP_SHARED, mmap.PROT_READ)
    file, pages = maps[path]
    pages.madvise(mmap.MADV_DONTNEED)
    os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)
    return pages[0]

def write_beside(path, data, count):
    for file in [os.open(path, os.O_WRONLY) for _ in range(count)]:
        threading.Thread(target=lambda f=file: failures.append(fill(lambda: os.write(f, data), 1)[1])).start()

for line in sys.stdin:
    print(eval(line), flush=True)
os._exit(0)
"""


class Process:
    """A process of a user in a mount. It keeps all that it opens until it ends."""

    def __init__(self, test, uid, mount):
        self.child = test.spawn(["/usr/bin/python3", "-c", PROGRAM], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                                bufsize=0, cwd=mount, user=uid, group=uid, extra_groups=[])
        test.addCleanup(self.child.stdin.close)
        test.addCleanup(self.child.stdout.close)

    def __call__(self, expression):
        self.child.stdin.write(expression.encode() + b"\n")
        return eval(self.child.stdout.readline())

    def end(self):
        self.child.kill()
        self.child.wait(60)


class Sharing:
    def user(self, uid, script):
        return self.shell(script, cwd=self.mount, user=uid, group=uid, extra_groups=[]).decode()

    def fill(self, call, limit, error):
        """Has the greedy user make a call up to the limit, in as many processes as that takes."""
        processes = []
        for done in range(0, limit, PER_PROCESS):
            processes.append(Process(self, GREEDY, self.mount))
            count = min(PER_PROCESS, limit - done)
            self.assertEqual(processes[-1](f"fill({call}, {count})"), (count, 0))
        self.assertEqual(processes[-1](f"fill({call}, 1)"), (0, error) if error else (1, 0))
        return processes

    def assert_explained(self, path, limit):
        last = self.user(GREEDY, "tail -n 1 status/errors")
        self.assertRegex(last, rf"Z {path}: .*{limit}.*; 'user:{GREEDY}' uses the most\n")

    def assert_others_work(self):
        self.assertEqual(self.user(MODEST, "echo job >> jobs/append; cat jobs/records/0 status/errors; "
                                           "{ cat <&3; echo ok >&3; } 3<> jobs/readers/r/take"), "job\njob\n")

    def assert_owners_work(self):
        for uid in 0, OWNER:
            rules = "".join(f"p, user:{user}, *, {right}\n" for user in (GREEDY, MODEST, uid + 1)
                            for right in ("produce", "consume", "read", "observe"))
            shown = self.user(uid, f"cat status/health status/errors; printf '{rules}' > acl; cat acl")
            self.assertEqual(shown, "ok\n" + rules)


class Alone(Sharing, member.MemberTest):
    starts = False

    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, *SHARED, "--grpc", ADDRESS))
        return self.members[-1]

    def setUp(self):
        super().setUp()
        os.chmod(self.member.folder, 0o755)
        self.member.start()
        self.shell("cd mnt; mkdir jobs jobs/readers/r log/readers/idle")

    def give_up(self):
        super().give_up()
        self.member.keeper.drop()

    def crash(self):
        times = self.member.told().count("event=started")
        until(lambda: "applied" in self.member.keeper.kept, what="its descriptors are stored")
        self.member.kill()
        self.member.launch()
        until(lambda: self.member.told().count("event=started") > times, 60, "the next process has started")

    def check(self, pool, call, limit, error, path, text):
        """Fills a pool, and checks its accounts in this clogd, after a hand-over and after a crash."""
        greedy = self.fill(call, limit, error)
        modest = Process(self, MODEST, self.mount)
        self.assert_told(self.member, f"event=limit_reached pool={pool} ")
        for replace in [lambda: None, self.member.hand_over] + [self.crash] * RESENDS:
            replace()
            self.assertEqual(greedy[-1](f"fill({call}, 1)"), (0, error) if error else (1, 0))
            self.assert_explained(path, text)
            self.assertIn(f'clog_limit_refusals_total{{pool="{pool}"}}'.encode(), read(self.mount + "/status/metrics"))
            self.assertEqual(modest(f"fill({call}, 2)"), (2, 0))
        until(lambda: read(self.mount + "/status/health") == b"ok\n")
        self.assert_others_work()
        self.assert_owners_work()
        self.assertNotIn("mount_not_continued", self.member.told())
        for process in greedy:
            process.end()
        again = Process(self, GREEDY, self.mount)
        until(lambda: again(f"fill({call}, 1)") == (1, 0))


class Pools(Alone):
    def test_take_files(self):
        self.check("mount_jobs", "opener('log/readers/idle/take')", 16384, errno.ENFILE, "log/readers/idle/take",
                   "at most 16,384")

    def test_streams(self):
        self.check("mount_streams", "opener('log/stream')", 4096, 0, "log/stream", "at most 4,096")

    def test_texts(self):
        count = (64 << 20) // len(read(self.mount + "/status/help"))
        self.check("mount_memory", "opener('status/help')", count, errno.ENOMEM, "status/help", "at most 64 MiB")

    def test_a_long_list_of_errors_opens_at_the_limit_on_memory(self):
        count = (64 << 20) // len(read(self.mount + "/status/help"))
        greedy = self.fill("opener('status/help')", count, errno.ENOMEM)[-1]
        for _ in range(16):
            self.assertEqual(greedy("fill(opener('status/help'), 1)"), (0, errno.ENOMEM))
        self.assertEqual(greedy("fill(opener('status/errors'), 64)"), (64, 0))
        self.assertEqual(self.user(GREEDY, "grep -c 'memory quota' status/errors"), "16\n")

    def test_copies_of_mapped_files(self):
        count = (68 << 20) // RECORD_MAX
        for _ in range(count + 2):
            write(self.mount + "/append", b"x" * RECORD_MAX)
        greedy, modest = Process(self, GREEDY, self.mount), Process(self, MODEST, self.mount)
        self.assertEqual(greedy(f"{{touch(f'records/{{n}}') for n in range({count})}}"), {ord("x")})
        self.assertEqual((modest(f"touch('records/{count}')"), self.user(GREEDY, "cat status/errors")), (ord("x"), ""))
        self.member.hand_over()
        greedy(f"touch('records/{count + 1}')")
        self.assert_explained("log/records", "at most 68 MiB")
        write(self.mount + "/log/first", b"%d" % (count + 2))
        self.assertEqual((modest(f"touch('records/{count}')"), greedy("touch('records/0')")), (ord("x"),) * 2)

    def test_a_record_that_is_too_large(self):
        self.user(GREEDY, f"! head -c {RECORD_MAX + 1} /dev/zero | dd of=append bs=2M iflag=fullblock 2> /dev/null")
        self.assertRegex(self.user(GREEDY, "cat status/errors"), r"^\S+ log/append: record too large .*\n$")


class BelowAClogMount(Alone):
    """The limits of the client, which the users of a `clog mount` share."""

    def setUp(self):
        super().setUp()
        self.mount = RemoteMount(self, "--server", ADDRESS, *SHARED).mount

    def test_holds(self):
        greedy = Process(self, GREEDY, self.mount)
        self.assertEqual(greedy("fill(opener('log/readers/idle/pending'), 2049)"), (2049, 0))
        self.assert_explained("log/readers/idle/pending", "at most 2,048")
        self.assert_others_work()
        self.assertEqual(self.user(OWNER, "cat status/health status/errors"), "ok\n")


class OpenFiles(Alone):
    limit_s = 180

    @thorough_only("opens 262,144 files")
    def test_open_files(self):
        self.check("mount_files", "opener('log/follow')", 262144, errno.ENFILE, "log/follow", "at most 262,144")


class InAnOutage(Sharing, ClusterTest):
    """Two members, which are both needed for a quorum."""

    count = 2
    certificates = False

    def new_member(self, name="one", *options):
        return super().new_member(name, *options, *SHARED, "--append-timeout", "never")

    def test_waiting_writes(self):
        one, other = self.members
        os.chmod(one.folder, 0o755)
        self.mount = one.mount
        greedy, modest = Process(self, GREEDY, self.mount), Process(self, MODEST, self.mount)
        other.process.send_signal(signal.SIGSTOP)
        self.addCleanup(other.process.send_signal, signal.SIGCONT)
        # 64 MiB wait at the member, and 256 MiB in the mount.
        greedy(f"write_beside('append', bytes({RECORD_MAX}), 340)")
        until(lambda: greedy("failures"), 60, "the mount has no more room for this user")
        modest("write_beside('append', b'modest', 1)")
        self.assertEqual(greedy("fill(lambda: os.write(os.open('append', os.O_WRONLY), bytes(1_000_000)), 1)"),
                         (0, errno.EHOSTUNREACH))
        self.assert_explained("log/append", "at most 256 MiB")
        self.assertNotEqual(self.user(OWNER, "cat status/health"), "")
        refused = 340 - (64 << 20) // RECORD_MAX - (256 << 20) // RECORD_MAX
        until(lambda: greedy("failures") == [errno.EHOSTUNREACH] * refused, 60, "just those past the limit fail")
        greedy.end()
        other.process.send_signal(signal.SIGCONT)
        self.assertEqual(until(lambda: modest("failures"), 60), [0])


if __name__ == "__main__":
    member.main()
