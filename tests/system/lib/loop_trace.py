"""Traces the thread of an event loop, and finds the system calls that may wait for another process or filesystem.

    with LoopTrace(test, pid) as trace:
        ...
    test.assertEqual(trace.breaches(), [])

Everything is a breach that the lists below do not allow. docs/internals/design.md has the rule and its reasons."""

import os
import re
import subprocess
import tempfile

from wait import stretched, until

# Calls that name no file. The loop sleeps only in epoll, and in futex for a lock of its own process.
PLAIN = set("""epoll_wait epoll_pwait epoll_ctl futex restart_syscall sched_yield brk munmap mremap madvise mprotect
    mincore getpid gettid getuid geteuid getgid getegid getrandom getrusage sysinfo uname prlimit64 clock_gettime
    kill tgkill pidfd_open rt_sigaction rt_sigprocmask rt_sigreturn io_uring_enter eventfd2 memfd_create pipe2
    socket socketpair bind accept4 shutdown getsockopt setsockopt getsockname getpeername
    sendto sendmsg recvfrom recvmsg""".split())
# Calls that are allowed only if their arguments match. The background pauses on one descriptor, for under 1 ms.
CONDITIONAL = {"poll": r"\], \d+, 0\)", "ppoll": r"tv_sec=0, tv_nsec=0|\], 1, \{tv_sec=0, tv_nsec=\d{1,6}\}",
               "wait4": "WNOHANG", "preadv2": "RWF_NOWAIT",
               "mmap": "MAP_ANONYMOUS", "clone": "CLONE_THREAD", "clone3": "CLONE_THREAD",
               "connect": r"AF_INET|EINPROGRESS"}
# Calls that are allowed on FILES.
ON_FILES = set("""openat close read readv write writev pread64 pwrite64 lseek fstat newfstatat statx getdents64 fcntl
    ioctl mmap ftruncate fallocate""".split())
FILES = [r"(socket|pipe|anon_inode|pidfd|pid):.*", "/dev/(fuse|urandom)", "/memfd:.*",
         r"/proc/\d+(/task/\d+)?/(status|comm|limits|children)", r"/proc/\d+/task",
         r"/sys/fs/cgroup/(.*/)?memory\.(stat|max|high)"]
OWN_FILES = "/proc/(self|{pid})/(stat|statm|fd)"


def file_of(call, arguments):
    """The file that a call works on, from the arguments as `strace -y` shows them; "" if there is none."""
    descriptor = re.search(r"<([^>]*)>", arguments)
    name = re.search(r', "([^"]*)"', arguments) if call in ("openat", "newfstatat", "statx") else None
    path = descriptor[1] if descriptor else ""
    return os.path.join(path, name[1]) if name and name[1] else path


def breaches(lines, pid, allowed=()):
    """One of the lines for each kind of breach. `allowed` has patterns for further lines that are none."""
    files, found = re.compile("|".join([*FILES, OWN_FILES.format(pid=pid)])), {}
    for line in lines:
        call, _, arguments = line.partition("(")
        if call in PLAIN or line.endswith("<detached ...>"):
            continue
        if call in CONDITIONAL and re.search(CONDITIONAL[call], arguments):
            continue
        file = file_of(call, arguments)
        if not (call in ON_FILES and files.fullmatch(file)) and not any(re.match(one, line) for one in allowed):
            found.setdefault((call, re.sub(r"\d+", "N", file)), line)
    return list(found.values())


class LoopTrace:
    """strace on one thread, by default the first of its process. `test` is a member.MemberTest."""

    def __init__(self, test, pid, thread=None, options=()):
        self.options = options  # more of them for strace
        self.test, self.pid, self.thread = test, pid, thread or pid
        self.path = tempfile.mkdtemp(dir=test.member.folder) + "/trace"
        self.strace = None
        self.lines = []

    def is_attached(self):
        self.test.assertIsNone(self.strace.poll(), "strace cannot attach")
        return os.path.exists(self.path) and os.path.getsize(self.path) > 0

    def __enter__(self):
        self.strace = self.test.spawn(["strace", "-qq", "-y", "-s", "0", "-e", "signal=none", "-o", self.path,
                                       *self.options, "-p", str(self.thread)], stderr=subprocess.DEVNULL)
        until(self.is_attached, what="strace attaches")
        return self

    def __exit__(self, *_):
        self.strace.terminate()
        self.strace.wait(stretched(20))
        with open(self.path, encoding="utf-8", errors="replace") as trace:
            self.lines = trace.read().splitlines()

    def breaches(self, allowed=()):
        return breaches(self.lines, self.pid, allowed)
