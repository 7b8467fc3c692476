"""Starts a program as a container would: as process 1 of a PID namespace, with a /proc of its own."""

import contextlib
import ctypes
import os
import subprocess

CLONE_NEWPID = 0x20000000
LIBC = ctypes.CDLL(None, use_errno=True)
OWN_PROC = ["unshare", "--mount", "--propagation", "unchanged", "sh", "-c",
            'mount --make-private /proc && mount -t proc proc /proc && exec "$@"', "sh"]


def check(result):
    if result != 0:
        raise OSError(ctypes.get_errno(), "cannot start a program in a PID namespace of its own")


@contextlib.contextmanager
def around(command):
    """Gives the command to start, which must be this thread's only new process until the block ends.

    No process stands between the test and the program, so its pid and its signals work as usual. Its mounts appear
    here, too. The test must have a mount namespace of its own (unit_user.open_device)."""
    subprocess.run(["mount", "--make-rshared", "/"], check=True, timeout=60)
    own = os.open("/proc/self/ns/pid", os.O_RDONLY)
    try:
        check(LIBC.unshare(CLONE_NEWPID))
        yield [*OWN_PROC, *command]
    finally:
        check(LIBC.setns(own, CLONE_NEWPID))
        os.close(own)
