"""Mounts with watchers, which a test can keep from raising events while it changes things by gRPC."""

import contextlib
import glob
import os
import signal

import cluster
import member
from keeper import KeptMember
from member import read
from remote_mount import RemoteMount
from watcher import ALL_KINDS, Watcher

ADDRESS = "127.0.0.1:8404"


def toucher_of(process):
    """The pid of its child clog-inotify, or None."""
    for pid in b" ".join(map(read, glob.glob(f"/proc/{process.pid}/task/*/children"))).split():
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            if read(f"/proc/{int(pid)}/comm") == b"clog-inotify\n":
                return int(pid)
    return None


@contextlib.contextmanager
def stopped(pid):
    os.kill(pid, signal.SIGSTOP)
    try:
        yield
    finally:
        with contextlib.suppress(ProcessLookupError):
            os.kill(pid, signal.SIGCONT)


class Place:
    """`here` is the mount. It raises no events during away(), which needs an earlier event."""

    def clog(self, *words, **options):
        return self.run_program([cluster.clog(), "--server", ADDRESS, *words], quiet=False, **options)

    def watch(self, path):
        return self.enterContext(Watcher(f"{self.here}/{path}", ALL_KINDS))


class AtAMember(Place, member.MemberTest):
    """Its toucher falls behind."""

    options = ()

    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, "--grpc", ADDRESS, *self.options, *options))
        os.chmod(self.members[-1].folder, 0o755)
        return self.members[-1]

    def setUp(self):
        super().setUp()
        self.here = self.mount

    @contextlib.contextmanager
    def away(self):
        with stopped(toucher_of(self.member.process)):
            self.clog("log", "create", f"busy{len(os.listdir(self.here))}")  # a job that holds up all others
            yield


class OverAHandOver(AtAMember):
    """The next process has to raise the events."""

    @contextlib.contextmanager
    def away(self):
        with super().away():
            yield
            self.member.hand_over()


class AtAClient(Place, member.MemberTest):
    """A clog mount is stopped, and its server restarts meanwhile."""

    def new_member(self, name="one", *options):
        return super().new_member(name, "--grpc", ADDRESS, *options)

    def setUp(self):
        super().setUp()
        far = RemoteMount(self, "--server", ADDRESS)
        self.here, self.client = far.mount, far.process

    @contextlib.contextmanager
    def away(self):
        with stopped(self.client.pid):
            self.member.kill()
            self.member.start()
            yield


class AtAFollower(Place, cluster.ClusterTest):
    """A member is stopped, and catches up afterwards."""

    certificates = False

    def add_member(self, number, *more):
        return super().add_member(number, *more, *(("--grpc", ADDRESS) if number == 1 else ()))

    def setUp(self):
        super().setUp()
        self.let_lead(self.member)
        self.here = self.members[2].mount

    def away(self):
        return stopped(self.members[2].process.pid)
