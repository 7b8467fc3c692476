"""The user and the capabilities that the systemd unit gives clogd. Members have them in every setting but root."""

import ctypes
import os
import pathlib
import re
import secrets
import stat
import subprocess

from caller_setting import ROOT

WANTED = not ROOT
UID = 61000  # stands for the user clog, whom the machine need not have
UNIT = pathlib.Path(__file__).resolve().parents[3] / "deploy/systemd/clogd.service.in"


def setting(key):
    return re.search(rf"^{key}=(.*)$", UNIT.read_text(encoding="utf-8"), re.MULTILINE)[1]


def capabilities(key):
    """A set of the unit's, as setpriv takes it."""
    return ",".join(["-all", *("+" + name.removeprefix("CAP_").lower() for name in setting(key).split())])


def command():
    """What goes before a command to run it as the unit would."""
    ambient = capabilities("AmbientCapabilities")
    return ["setpriv", f"--reuid={UID}", f"--regid={UID}", "--clear-groups", "--no-new-privs", f"--inh-caps={ambient}",
            f"--ambient-caps={ambient}", f"--bounding-set={capabilities('CapabilityBoundingSet')}"]


def give(folder, *spared):
    """Makes a folder and its files the user's. Does not look at the spared paths: a mount may not answer."""
    for path in {folder, *(os.path.join(folder, name) for name in os.listdir(folder))} - set(spared):
        os.chown(path, UID, UID, follow_symlinks=False)


def give_all(folder):
    """Makes a folder the user's, with all that is below it, unless the setting is root."""
    if WANTED:
        subprocess.run(["chown", "-R", f"{UID}:{UID}", folder], check=True, timeout=60)


def open_device():
    """Moves this process to a mount namespace in which all users may open /dev/fuse, as Debian sets it up."""
    clone_newns = 0x20000
    if ctypes.CDLL(None, use_errno=True).unshare(clone_newns) != 0:
        raise OSError(ctypes.get_errno(), "a test needs a mount namespace of its own, and cannot have it")
    subprocess.run(["mount", "--make-rprivate", "/"], check=True, timeout=20)
    if os.stat("/dev/fuse").st_mode & 0o666 == 0o666:
        return
    device, here = os.stat("/dev/fuse"), f"/tmp/clog-fuse.{secrets.token_hex(8)}"  # pids repeat across namespaces
    os.mknod(here, stat.S_IFCHR | 0o600, device.st_rdev)
    try:
        os.chmod(here, 0o666)
        subprocess.run(["mount", "--bind", here, "/dev/fuse"], check=True, timeout=20)
    finally:
        os.unlink(here)
