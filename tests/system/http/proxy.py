"""Proxies of others, to stand before a member under test."""

import contextlib
import subprocess

import search_path  # noqa: F401
from wait import until


def start(test, folder, command, door):
    """Starts a proxy in a folder, where proxy.log has what it says, and gives its door once that lets somebody in."""
    with open(folder + "/proxy.log", "ab") as log:
        proxy = test.spawn(command, cwd=folder, stdout=log, stderr=subprocess.STDOUT)

    def listens():
        if proxy.poll() is not None:
            with open(folder + "/proxy.log", encoding="utf-8") as said:
                raise AssertionError(f"{command[0]} ended: {said.read()}")
        with contextlib.suppress(OSError), contextlib.closing(door.socket()):
            return True
        return False
    until(listens, 20, f"{command[0]} listens")
    return door


def stop(test):
    """Ends the proxies, and what else the test has started."""
    for child in test.children:
        child.terminate()
        child.wait(20)
    test.children.clear()
