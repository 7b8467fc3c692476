"""Runs the programs that the mount knows by name (fs/caller/programs.c) under names that mean nothing to it."""

import atexit
import codecs
import os
import pathlib
import shutil
import tempfile

KNOWN = "bash busybox cp dd du find install ksh ls lsof mv rm stat tar tee unlink vi vim".split()


def other_name(name):
    # busybox takes any name that does not begin so for one of its commands.
    return "busybox2" if name == "busybox" else "x" + codecs.encode(name, "rot13")


def put_on_path():
    """From now on, each of these names starts a script that replaces itself with the program under its other name."""
    folder = pathlib.Path(tempfile.mkdtemp(prefix="clog-names."))
    atexit.register(shutil.rmtree, folder)
    folder.chmod(0o755)
    for name in KNOWN:
        other = folder / other_name(name)
        other.symlink_to(shutil.which(name))
        (folder / name).write_text(f'#!/bin/sh\nexec {other} "$@"\n')
        (folder / name).chmod(0o755)
    os.environ["PATH"] = f"{folder}:{os.environ['PATH']}"
