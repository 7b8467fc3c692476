"""Every mutant is caught: the unit test that its row names passes without it, and fails with it.

    catch.py build/tests/mutants                     checks that, and that every hook in cluster/ has a row
    catch.py build/tests/mutants MUTANT [TEST...]    prints a case that catches it, of each test or of these
"""

import os
import re
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
ROOT = HERE.parent.parent
TABLE = "".join(path.read_text() for path in [HERE / "mutants.c", *sorted(HERE.glob("*.def"))])
ROWS = dict(re.findall(r'\{\.name = "(\w+)",([^}]*)\}', TABLE))


def run(program, **chosen):
    """Runs a test up to its first failure. Returns whether it passed, and the cases that began."""
    environment = {"CLOG_SEED": "1", "CMOCKA_TEST_ABORT": "1", **chosen}
    done = subprocess.run([program], env=environment, capture_output=True, text=True, errors="replace", check=False)
    return done.returncode == 0, re.findall(r"^\[ RUN +\] (\w+)$", done.stdout, re.M)


def complaint(folder, name):
    """Why the mutant does not count as caught, or None."""
    named = re.search(r'\.test = "(\w+)/(\w+)"', ROWS[name])
    if not named:
        return "its row names no test"
    program, case = named.groups()
    if run(folder / program, CLOG_CASE=case) != (True, [case]):
        return f"{program}/{case} does not exist, or fails without it"
    if run(folder / program, CLOG_CASE=case, CLOG_MUTANT=name) != (False, [case]):
        return f"{program}/{case} does not catch it"
    return None


def hooks_without_row():
    mutations = set(re.findall(r"^\tMUTANT_(\w+),", (ROOT / "cluster/mutant.h").read_text(), re.M)) - {"NONE"}
    shims = set(re.findall(r"^\t(SHIM_\d+) =", (ROOT / "cluster/raft/shim.h").read_text(), re.M))
    assert mutations and shims
    return sorted((mutations | shims) - set(re.findall(r"(?:INSIDE\(|\.shims_off = )(\w+)", "".join(ROWS.values()))))


def check(folder):
    missed = [f"{name}: {why}" for name in ROWS if (why := complaint(folder, name))]
    unused = [f"{hook}: no mutant switches it on" for hook in hooks_without_row()]
    print(*missed, *unused, f"{len(ROWS) - len(missed)} of {len(ROWS)} mutants are caught", sep="\n")
    return not missed and not unused


def suggest(folder, name, *tests):
    if name not in ROWS:
        sys.exit(f"there is no mutant named {name}")
    found = False
    for test in tests or sorted(path.name for path in folder.iterdir() if path.is_file() and os.access(path, os.X_OK)):
        passed, cases = run(folder / test, CLOG_MUTANT=name)
        if not passed:
            found = True
            print(f'.test = "{test}/{cases[-1]}",', flush=True)
    return found


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    sys.exit(not (suggest if sys.argv[2:] else check)(Path(sys.argv[1]).resolve(), *sys.argv[2:]))
