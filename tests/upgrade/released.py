"""A release, built from this repository's history: what upgrades begin with."""

import os
import subprocess
import sys

COMMIT = "0a3fa208"
ROOT = os.path.join(os.path.dirname(os.path.realpath(__file__)), "..", "..")
TARGETS = ("cmd/clogd", "cmd/clog", "lib/libclog.so.0.1.0")


def run(*command, **options):
    """Runs a program that must succeed."""
    return subprocess.run(command, check=True, cwd=ROOT, **options)


def build(folder, commit=COMMIT, targets=TARGETS):
    """Builds what users had into the folder, unless it is there; gives where its sources and its programs are."""
    source, programs = folder + "/source", folder + "/build"
    if subprocess.run(["git", "cat-file", "-e", commit + "^{commit}"], cwd=ROOT, check=False).returncode != 0:
        sys.exit(f"upgrades are tested from commit {commit}, which this clone lacks: git fetch --unshallow")
    if not os.path.exists(programs + "/build.ninja"):
        os.makedirs(source, exist_ok=True)
        run("tar", "-x", "-C", source, input=run("git", "archive", commit, stdout=subprocess.PIPE).stdout)
        run("meson", "setup", "-Doptimization=0", "-Ddebug=false", programs, source)
    run("ninja", "--quiet", "-C", programs, *targets)
    return source, programs
