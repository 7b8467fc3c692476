"""Locks, races between the two members, and programs with threads (programs/)."""

import os

from cases import NEW, OLD, case, counts_to, in_shells, values
from member import soak

FIRST_SEED = int(os.environ.get("CLOG_SEED", "1"))
SEEDS = range(FIRST_SEED, FIRST_SEED + (40 if soak() else 2))
PROGRAMS = ("threads-go", "node $PROGRAMS/threads.js", "python3 -IS $PROGRAMS/threads.py")
GO, NODE, PYTHON = PROGRAMS
EXCLUSIVE = "dd if=text of=keys/b conv=excl status=none"
TRY = "try() { flock -n $1 other/a true && echo free || echo held; }; "


def at_both(work):
    """Four processes at once, two at each member. $k is the folder, and $w a name for the process."""
    return f"w=0; for k in keys other keys other; do w=$((w + 1)); {{ {work}; }} & done; wait"


def grows_by_a_setting(records):
    return [value.count(b"=") for value in values(records, "ini")] == list(range(1, 13))


def are_whole(records):
    """The values of threads.py's writer: a number in a line, as often as that number says."""
    found = [value.split() for key, value in records if key in ("v", "v.tmp") and value is not None]
    return found and all(words and words == [words[0]] * (1 + int(words[0]) * 613 % 3000) for words in found)


# flock(2)
case(TRY + "exec 9< keys/a; try -x; flock 9; pause; try -x; try -s; flock -u 9; try -x")
case(TRY + "exec 9< keys/a; flock -s 9; pause; try -s; try -x; flock -x 9; try -s; exec 9<&-; flock other/a echo free")
case("flock keys/a flock -n keys/a true || echo held; flock keys/a flock -w 0.05 other/a true || echo held")
case("flock keys/b sh -c 'cat pause; flock -n other/b true || echo held'; flock other/b echo free")
case("exec 9> keys/b; flock 9; pause; flock -n other/b true || echo held; exec 9>&-; flock other/b echo free",
     lambda records: set(records) == {("b", b"")})
case("exec 9< keys/a; flock 9; flock other/a cat other/a 9<&- & pause; echo new > keys/a; exec 9<&-; wait")
case(TRY + "exec 9< keys/a; flock 9; cat stuck & exec 9<&-; pause; try -x; kill $!; flock other/a echo free")
case("exec 9>> keys/a; flock 9; echo more >&9; pause; flock -u 9; cat other/a")
case("exec 9< keys/a; echo new > other/a; pause; flock 9; cat <&9")
case("echo 0 > keys/n; " + at_both("for i in 1 2 3 4 5; do flock $k/n $SH -c "
                                   "\"n=\\$(cat $k/n); [ \\$n != 9 ] || cat pause; echo \\$((n + 1)) > $k/n\"; done"),
     counts_to(20))
in_shells("echo 0 > keys/n; " + at_both("for i in 1 2; do (flock 9; read -r n < $k/n; echo $((n + 1)) > $k/n) "
                                        "9> $k/lock; done"), counts_to(8))

# O_EXCL
in_shells(at_both("(set -C; echo new > $k/b) 2> /dev/null && echo won"), [("b", b""), ("b", NEW)])
case(at_both("dd if=text of=$k/b conv=excl 2> /dev/null && echo won"), like=EXCLUSIVE)
case(EXCLUSIVE)
case(at_both("for i in 1 2 3; do await git config --file $k/ini a.b$w$i c 2> /dev/null; done") +
     "; git config --file keys/ini --list | sort; rm keys/ini",
     lambda records: records[-1:] == [("ini", None)] and grows_by_a_setting(records[:-1]))

# Without a lock
case(at_both("for i in 1 2 3; do echo $w$i >> $k/a; done") + "; sort other/a; echo old > keys/a",
     lambda records: [value.count(b"\n") for _, value in records] == [*range(2, 14), 1] and records[-1][1] == OLD)

for program in PROGRAMS:
    case(program + " write")
    case(f"echo 0 > keys/n; {program} lockfile", counts_to(20))
for program in GO, PYTHON:  # Node has neither flock(2) nor extended attributes
    case(f"echo 0 > keys/n; {program} locked", counts_to(20))
    case(f"echo 0 > keys/n; {program} compare; cat other/n; rm keys/n",
         lambda records: counts_to(20)(records[:-1]), output="20\n")
case(PYTHON + " read-renamed", are_whole)
case(PYTHON + " read-rewritten", are_whole, output="")
case(PYTHON + " copy cp", are_whole, output="", needs_pids=True)

# Odd orders of calls. The records of calls.py are left open: a close of a duplicate may commit, or not.
for seed in SEEDS:
    case(f"python3 -BS $PROGRAMS/calls.py {seed}", lambda records: {key for key, _ in records} <= set("abc"))
    case(f"python3 -BS $PROGRAMS/chaos.py {seed}; echo old > keys/a",
         lambda records: not any((value or b"").strip(b"x\0old\n") for _, value in records), output="")
