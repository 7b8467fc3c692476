"""A member under test: a real clogd on folders of its own, with its log mounted.

A test is a MemberTest. What it starts is ended and what it mounts is unmounted, however it ends; when it fails, what
clogd said is printed. A call into the mount cannot be interrupted while clogd owes the answer, so a test that is over
its time has its clogd killed: then the kernel answers, and the test fails.

With CLOG_TEST_LOG=NAME a log of that name is created and its folder bound over log/, so that a test of the mount runs on it.
The setting (caller_setting.py) decides which user clogd is, and what it sees of its callers.
A cluster starts at the highest level. A test that is about raising the level, or about a low one, sets level.

On a busy machine:
- A member that gets no processor for half a second causes an election. A test that must see no election or lost member
  but those that it causes sets election_ms. Users have no such option, because leases count in election timeouts, which
  must be the same on all members.
- The thread that writes the events may fall behind. Read them with told(), which waits for it. After a flood of events,
  call await_events before the step whose event you need, since a full backlog drops it.
- A transfer of leadership times out if a disk stalls. A test that only needs another leader calls let_lead.

Members have segments of 2 MiB, or 8 MiB when thorough, which spares the disk most of its work. main(segment_mib=N)
chooses another size. They have segments of the real size with CLOG_SOAK=1, on a filesystem of their own, and in a
script that ends with main(real_segments=True).
"""

import atexit
import contextlib
import ctypes
import errno
import faulthandler
import functools
import glob
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import threading
import unittest

import other_names
import pid_namespace
import unit_user
from caller_setting import RENAMED, UNSEEN
from effort import by_effort, soak, spare_allocations, thorough
from wait import STRETCH_MAX, Deadline, stretched, until

SEGMENT_VARIABLE, SMALL_SEGMENT_MIB = "CLOG_TEST_SEGMENT_MIB", by_effort(2, 8)
MNT_DETACH = 2
LOG = os.environ.get("CLOG_TEST_LOG", "log")
default_only = unittest.skipIf(LOG != "log", "it would notice the bind mount of CLOG_TEST_LOG")
# Only for scripts that meson.build runs as root, too.
root_only = unittest.skipIf(unit_user.WANTED, "it would notice the user or the options of the unit")


def sanitized():
    """True when the clogd under test is built with AddressSanitizer, which keeps freed memory for a while."""
    return has_sanitizer(os.environ["CLOGD"])


@functools.cache
def has_sanitizer(program):
    return b"__asan_init" in read(program)


def mounts(folder):
    """The ids of the mounts that lie on a folder, lowest first. Each mount has one of its own."""
    with open("/proc/self/mountinfo", encoding="utf-8", errors="surrogateescape") as lines:
        return sorted(int(line.split()[0]) for line in lines if line.split()[4] == folder)


def mounts_below(folder):
    """Where something is mounted in a folder, the deepest first."""
    with open("/proc/self/mountinfo", encoding="utf-8", errors="surrogateescape") as lines:
        places = [line.split()[4] for line in lines]
    return sorted((place for place in places if place.startswith(folder + "/")), reverse=True)


def read(path):
    """All bytes of a file, as one open, reads until the end, and a close give them."""
    with open(path, "rb", buffering=0) as file:
        return file.read()


def holds(path, text):
    """True when a file has these bytes. It may not be there yet, or be removed meanwhile."""
    try:
        return read(path) == text
    except OSError as error:
        if error.errno not in (errno.ENOENT, errno.EIDRM):
            raise
        return False


def await_events(process):
    """Waits until the process has written the events that it has sent. On a busy machine their thread falls behind."""
    def is_writing(stat):
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            return re.search(rb"\(clog-events\) [RD]", read(stat))
        return False
    if process and process.returncode is None:
        until(lambda: not any(map(is_writing, glob.glob(f"/proc/{process.pid}/task/*/stat"))), 60, "events are written")


@functools.cache
def shared_copy(path):
    """One copy of a program for all members of a script. They cannot link to the build's, since they change its owner."""
    folder = tempfile.mkdtemp(prefix="clog-program.")
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    return shutil.copy(path, folder)


def launching(command, unseen):
    """A context that gives the command to start: with `unseen`, in a PID namespace of its own."""
    assert unit_user.WANTED or not unseen, "in the setting root, a test has no mount namespace of its own"
    return pid_namespace.around(command) if unseen else contextlib.nullcontext(command)


class Member:
    """One clogd. Its data folder lives as long as the Member, its process from start to kill or stop."""

    def __init__(self, name="one", *options):
        self.name = name
        self.options = options  # more of them, besides its folders and name
        self.folder = os.path.realpath(tempfile.mkdtemp(prefix="clog-system."))
        self.data = self.folder + "/data"
        self.mount = self.folder + "/mnt"
        self.election_ms = None  # clogd's own
        self.level = None  # likewise
        self.listen_ms = 1  # for which a new folder waits for a call from another cluster; None: clogd's own time
        self.unseen = UNSEEN  # it runs in a PID namespace of its own
        self.process = None
        self.said_path = self.folder + "/said"
        self.said = ""
        self.switched = LOG == "log"
        self.switching = threading.Lock()

    def install(self, path):
        """Gives the path by which clogd's user can read a file of the build."""
        if not unit_user.WANTED:
            return path
        copy = os.path.join(self.folder, os.path.basename(path))
        if not os.path.exists(copy):
            os.link(shared_copy(path), copy)
        return copy

    def path(self, *names):
        """A path in the mount."""
        path = os.path.join(self.mount, *names)
        if self.switched or self.switch_log():
            return path
        return re.sub(r"/mnt/(log\b/?|(?=append|records))", f"/mnt/{LOG}/", path)

    def switch_log(self):
        """Puts CLOG_TEST_LOG in the place of log/. False while the mount does not show it."""
        other, place = f"{self.mount}/{LOG}", self.mount + "/log"
        with self.switching:
            if self.process and os.path.exists(other + "/first"):
                if not mounts(place):
                    subprocess.run(["mount", "--bind", other, place], check=True, timeout=20)
                self.switched = True
        return self.switched

    def command(self):
        """What starts it."""
        return [self.install(os.environ["CLOGD"]), "--data", self.data, "--mount", self.mount, "--name", self.name,
                *self.options]

    def as_unit(self, command):
        """Makes the command run as the unit's user, and gives that user the member's files. The mount belongs to root,
        unless the member serves gRPC: a `clog mount` has the same user, and needs the owner's rights."""
        owner = unit_user.UID if "--grpc" in command else 0
        unit_user.give(self.folder, *mounts_below(self.folder),
                       *(path for option, path in zip(command, command[1:]) if option == "--mount"))
        if "--tls" in command and os.path.isdir(certificates := command[command.index("--tls") + 1]):
            os.chmod(os.path.dirname(certificates), 0o755)
            unit_user.give(certificates)
        return [*unit_user.command(), *command, *([] if "--allow-other" in command else ["--allow-other"]),
                *([] if "--owner" in command else ["--owner", f"{owner}:0"])]

    def inherited(self):
        """Descriptors that the process gets besides the usual ones."""
        return ()

    def launch(self):
        """Starts the process, without waiting for anything."""
        self.switched = LOG == "log"
        environment = {key: value for key, value in os.environ.items() if not key.startswith("CLOG_")}
        if self.election_ms:
            environment["CLOG_TEST_ELECTION_MS"] = str(self.election_ms)
        if self.listen_ms:
            environment["CLOG_TEST_LISTEN_MS"] = str(self.listen_ms)
        if self.level:
            environment["CLOG_LEVEL"] = str(self.level)
        if SEGMENT_VARIABLE in os.environ and not os.path.ismount(self.data):
            environment[SEGMENT_VARIABLE] = os.environ[SEGMENT_VARIABLE]
        command = self.as_unit(self.command()) if unit_user.WANTED else self.command()
        with open(self.said_path, "ab") as said, launching(command, self.unseen) as command:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=said, stderr=said,
                                            env=environment, pass_fds=self.inherited())

    def start(self):
        """Starts it and waits until it leads."""
        if not os.path.exists("/dev/fuse"):
            raise AssertionError("there is no /dev/fuse here, so nothing can be mounted and nothing be tested")
        self.launch()
        until(self.leads, what="clogd mounts its log and leads")
        if not self.switched:
            os.makedirs(f"{self.mount}/{LOG}", exist_ok=True)
            until(self.switch_log)

    def leads(self):
        """True when the mount answers and says so."""
        if self.process.poll() is not None:
            raise AssertionError(f"clogd ended with status {self.ended()} before it led")
        try:
            return len(mounts(self.mount)) == 1 and read(self.path("leader/state")) == b"leader\n"
        except OSError:
            return False

    def kill(self):
        """Ends it as a crash would. Its mount stays, dead."""
        self.process.kill()
        self.process.wait(20)
        self.process = None

    def hand_over(self):
        """Has it start its program again and keep its mounts."""
        times = self.told().count("event=started")
        self.process.send_signal(signal.SIGUSR2)
        until(lambda: self.told().count("event=started") > times, 60, "the next program has started")

    def stop(self):
        """Asks it to end, waits, and gives its exit status."""
        self.process.terminate()
        return self.ended()

    def ended(self):
        """Waits for its end and gives its exit status."""
        status = self.process.wait(stretched(30))
        self.process = None
        return status

    def anonymous_kib(self):
        """The memory that is the process's own. 0 under AddressSanitizer, where that says nothing about clogd."""
        status = read(f"/proc/{self.process.pid}/status")
        return 0 if sanitized() else int(re.search(rb"^RssAnon:\s*(\d+) kB$", status, re.M)[1])

    def told(self):
        """All that it wrote to stdout and stderr so far."""
        await_events(self.process)
        with open(self.said_path, "a+", encoding="utf-8", errors="replace") as said:
            said.seek(0)
            return said.read()

    def close(self):
        """Ends what is left of it and removes its folders. Fails when a mount stays."""
        if self.process and self.process.poll() is None:
            self.process.kill()
            self.process.wait(20)
        self.said = self.told()
        for place in mounts_below(self.folder):
            ctypes.CDLL(None).umount2(os.fsencode(place), MNT_DETACH)
        if mounts_below(self.folder):
            raise AssertionError(f"{mounts_below(self.folder)} cannot be unmounted")
        self.unguard()
        shutil.rmtree(self.folder)

    def unguard(self):
        """Takes the immutable flag off all folders here: clogd guards those under its mounts while nothing is mounted."""
        subprocess.run(["chattr", "-R", "-f", "-i", self.folder], timeout=20, check=False, capture_output=True)


class MemberTest(unittest.TestCase):
    """A test with a member that leads, unless starts is False, for at most twice limit_s seconds, or longer on an
    overloaded machine."""

    limit_s = 60
    election_ms = None  # of all its members
    level = None  # at which a new cluster starts
    starts = True

    def setUp(self):
        self.late = False
        self.members = []
        self.children = []
        self.limit_s *= 5 if thorough() else 2
        self.over = threading.Event()
        threading.Thread(target=self.enforce_limit, daemon=True).start()
        self.addCleanup(self.end)
        self.member = self.new_member()
        self.mount = self.member.mount
        if self.starts:
            self.member.start()

    def run(self, result=None):
        result = result or self.defaultTestResult()
        before = len(result.failures) + len(result.errors)
        super().run(result)
        if len(result.failures) + len(result.errors) > before:
            for member in getattr(self, "members", []):
                print(f"---- {self.id()}: clogd {member.name} said:\n{member.said or '(nothing)'}----", file=sys.stderr)
        return result

    def new_member(self, name="one", *options):
        """A member that is closed with the test."""
        member = Member(name, *options)
        member.election_ms = self.election_ms
        member.level = self.level
        self.members.append(member)
        return member

    def assert_told(self, one, text, times=None):
        """That a member says this, so many times or at all. Its events are written a moment after what they tell of."""
        until(lambda: text in one.told() if times is None else one.told().count(text) == times, what=f"it says {text!r}")

    def enforce_limit(self):
        """The watchdog."""
        deadline = Deadline(self.limit_s)
        while not self.over.wait(1):
            if deadline.passed():
                self.give_up()
                return

    def give_up(self):
        """Ends all that the test may wait for."""
        self.late = True
        for process in [member.process for member in self.members] + self.children:
            if process and process.poll() is None:
                process.kill()
        # A mount that somebody keeps for the next clogd holds its callers until it is aborted.
        for place in [place for member in self.members for place in mounts_below(member.folder)]:
            subprocess.run(["umount", "--force", "--no-canonicalize", place], check=False, capture_output=True)

    def end(self):
        """Ends what the test started; the members last, for they answer what the others wait for."""
        dead = [member.name for member in self.members if member.process and member.process.poll() is not None]
        with contextlib.ExitStack() as stack:
            stack.callback(self.assertEqual, dead, [], "clogd ended by itself")
            stack.callback(self.assertFalse, self.late, f"the test was not done after {self.limit_s} s")
            stack.callback(self.over.set)
            for member in self.members:
                stack.callback(member.close)
            for child in self.children:
                stack.callback(child.wait, 20)
                if child.poll() is None:
                    child.kill()

    # Running programs

    def spawn(self, command, **options):
        """Starts a program in the folder that holds mnt; it is ended with the test."""
        options = {"cwd": self.member.folder, "stdin": subprocess.DEVNULL} | options
        child = subprocess.Popen(command, **options)
        self.children.append(child)
        return child

    def run_program(self, command, feed=b"", status=0, seconds=30, quiet=True, **options):
        """Runs a program in the folder that holds mnt, gives what it wrote to stdout, and fails when its exit status is
        not the expected one or, with status 0, when it complained although it should be quiet."""
        child = self.spawn(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE, **options)
        try:
            output, complaint = child.communicate(feed, seconds * STRETCH_MAX)  # or until the watchdog ends it
        except subprocess.TimeoutExpired:
            self.give_up()
            raise
        self.children.remove(child)
        self.assertEqual(child.returncode, status, f"{command}: {complaint.decode(errors='replace')}")
        if status == 0 and quiet:
            self.assertEqual(complaint, b"", f"{command} complained")
        self.complaint = complaint.decode(errors="replace")
        return output

    def shell(self, script, shell="bash", **options):
        """Runs a script as a user would type it, in the folder that holds mnt."""
        return self.run_program([shell, "-c", script], **options)

    # Looking at the log

    def next(self):
        """What log/next says."""
        return int(read(self.member.path("log/next")))

    def record(self, offset):
        """The bytes of one record."""
        return read(self.member.path("records", str(offset)))

    def assert_log(self, records, each=True):
        """The log holds just these records: by its ends, its listing, the joined stream and, with each, one by one."""
        self.assertEqual(read(self.member.path("log/first")), b"0\n")
        self.assertEqual(read(self.member.path("log/next")), b"%d\n" % len(records))
        self.assertEqual(os.listdir(self.member.path("records")), [str(offset) for offset in range(len(records))])
        self.assert_same(read(self.member.path("log/stream")), b"".join(records), "log/stream")
        self.assertEqual(os.stat(self.member.path("log/stream")).st_size, sum(map(len, records)))
        if not each:
            return
        for offset, record in enumerate(records):
            self.assert_same(self.record(offset), record, f"record {offset}")
            self.assertEqual(os.stat(self.member.path("records", str(offset))).st_size, len(record))

    def assert_same(self, found, expected, what):
        """Equal bytes; where they are not, says where, and not all of them."""
        if found == expected:
            return
        place = next((i for i, pair in enumerate(zip(found, expected)) if pair[0] != pair[1]),
                     min(len(found), len(expected)))
        near = slice(max(place - 20, 0), place + 40)
        self.fail(f"{what}: {len(found)} bytes, expected {len(expected)}; they differ from byte {place}: "
                  f"{found[near]!r}, expected {expected[near]!r}")


def enter_own_network():
    """Moves this process to a network namespace with nothing but a loopback interface: its ports are free, and stay so while
    other tests run."""
    clone_newnet = 0x40000000
    libc = ctypes.CDLL(None, use_errno=True)
    if libc.unshare(clone_newnet) != 0:
        raise OSError(ctypes.get_errno(), "a test needs a network of its own, and cannot have it")
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True, timeout=20)


def main(real_segments=False, segment_mib=SMALL_SEGMENT_MIB):
    """Runs the tests of a script. The first argument, or CLOGD in the environment, is the clogd to test."""
    if len(sys.argv) > 1 and os.path.isfile(sys.argv[1]):
        os.environ["CLOGD"] = os.path.realpath(sys.argv.pop(1))
    if not os.path.isfile(os.environ.get("CLOGD", "")):
        sys.exit("say which clogd to test: as the first argument, or as CLOGD in the environment")
    if not real_segments and not soak():
        os.environ[SEGMENT_VARIABLE] = str(segment_mib)
    spare_allocations()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended from outside"))
    faulthandler.register(signal.SIGTERM, all_threads=False, chain=True)  # shows where it hangs, also without the GIL
    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGQUIT):
        if signal.getsignal(number) == signal.SIG_IGN:  # as under nohup; unlike that, a handler is not inherited
            signal.signal(number, lambda *_: None)
    if os.geteuid() == 0:
        enter_own_network()
    if unit_user.WANTED:
        unit_user.open_device()
    if RENAMED:
        other_names.put_on_path()
    unittest.main(verbosity=2)
