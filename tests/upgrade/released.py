"""The releases, built from this repository's history: what upgrades begin with.

    released.py [VERSION...]      builds these, or all, into build-released-VERSION; a test does that when it needs one
"""

import fcntl
import os
import subprocess
import sys

ROOT = os.path.realpath(os.path.join(os.path.dirname(os.path.realpath(__file__)), "..", ".."))
# Each version's commit, and the targets that tests use.
RELEASES = {
    "0.1.0": ("0a3fa208", "cmd/clogd", "cmd/clog", "lib/libclog.so.0.1.0"),
    "0.2.0": ("437e8d9", "cmd/clogd"),
    "0.3.0": ("70faffe", "cmd/clogd", "cmd/clog"),
    "0.4.0": ("b2c2f98b", "cmd/clogd", "cmd/clog", "client/lib/libclog.so.0.1.0"),
    "0.5.0": ("a2ac433c", "cmd/clogd", "cmd/clog", "client/lib/libclog.so.0.1.0"),
    "0.6.0": ("87499093", "cmd/clogd", "cmd/clog", "client/lib/libclog.so.0.1.0"),
    "0.7.0": ("8af4cc33", "cmd/clogd", "cmd/clog", "client/lib/libclog.so.0.1.0"),
    "0.8.0": ("f3cd7794", "cmd/clogd", "cmd/clog", "client/lib/libclog.so.0.1.0"),
}
LAST = list(RELEASES)[-1]


def run(*command, **options):
    """Runs a program that must succeed."""
    return subprocess.run(command, check=True, cwd=ROOT, **options)


def source(version):
    """The folder of a release's sources, once it is built."""
    return f"{ROOT}/build-released-{version}/source"


def extract(version, folder):
    """Writes a release's files into a folder."""
    commit = RELEASES[version][0]
    if subprocess.run(["git", "cat-file", "-e", commit + "^{commit}"], cwd=ROOT, check=False).returncode != 0:
        sys.exit(f"upgrades are tested from commit {commit}, which this clone lacks: git fetch --unshallow")
    run("tar", "-x", "-C", folder, input=run("git", "archive", commit, stdout=subprocess.PIPE).stdout)


def unpack(version):
    """Writes a release's sources. Its tests and benchmarks stay out of the build, which saves configuring them."""
    extract(version, source(version))
    for unused in ("tests", "bench"):
        os.truncate(f"{source(version)}/{unused}/meson.build", 0)


def build(version, optimized=False):
    """Builds a release unless that is done, and gives its build folder. Of tests that run side by side, one builds.
    Benchmarks want it optimized."""
    _, *targets = RELEASES[version]
    folder = os.path.dirname(source(version))
    built = folder + ("/build-optimized" if optimized else "/build")
    os.makedirs(source(version), exist_ok=True)
    with open(folder + "/lock", "w", encoding="ascii") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not os.path.exists(built + "/build.ninja"):
            unpack(version)
            run("meson", "setup", f"-Doptimization={2 if optimized else 0}", "-Ddebug=false", "-Dwerror=false", built,
                source(version), stdout=subprocess.DEVNULL)
        run("ninja", "--quiet", "-j", str(len(os.sched_getaffinity(0))), "-C", built, *targets)
    return built


if __name__ == "__main__":
    for wanted in sys.argv[1:] or RELEASES:
        build(wanted)
