"""Killed writers, lost locks and outages. ext4 has nothing to compare most of these with."""

from caller_setting import UNSEEN, by_setting
from cases import BIG, NEW, case, in_shells

# Makes the timeout above the shell expire, once it waits for that.
EXPIRE = "until grep -q ^State:.S /proc/$PPID/status; do :; done; kill -ALRM $PPID; while :; do :; done"
# cp has opened keys/b with O_EXCL and written to it, and goes on until descriptor 3 is closed.
CREATING = "mkfifo in; cp in keys/b & exec 3> in; cat big >&3"
CREATE = "echo new > new; await cp new other/b"
CHANGES = ("echo > keys/a", "echo >> keys/b", "rm -f keys/a", "mv keys/a keys/b", "flock -n keys/a true")
NGINX = """echo "pid pid; events {} include $PWD/keys/*.conf;" > conf; echo '# site' > keys/b.conf
try() { nginx -p . -e errors -c conf -qT 2> /dev/null | grep site || echo refused; }; try; pause; try; pause; try"""


def dropped(output):
    """What a case with a killed writer expects. Where the mount cannot see the kill, all is as on ext4."""
    return {} if UNSEEN else {"records": [], "output": output}


def killed(command, **more):
    in_shells(f"exec 2> /dev/null; {command} || echo failed; head -qn 1 keys/* other/*",
              **dropped("failed\nold\nold\n"), **more)


def ends_a_killed_creation(records):
    """Where the mount cannot see the kill, as much of `big` as cp has written comes first."""
    parts = [key for key, value in records[:-2] if BIG.startswith(value)]
    return parts == by_setting([], unseen=["b"]) and records[len(parts):] == [("b", NEW), ("b", None)]


def cut(script, output, records=(), options=()):
    case(script, list(records), output=output, cut=options)


def stale(script, output, records=()):
    cut(script, output, records, ("--stale-keys",))


case("sh -c 'echo half; kill $$' > keys/a & wait")
killed("$SH -c 'echo half; cat pause; kill -9 $$' > keys/a")
killed("$SH -c 'exec > keys/b; cat text pause; kill -9 $$'")
killed("$SH -c '{ echo half; cat pause; kill -9 $$; } >> keys/a'")
killed("$SH -c 'cat text pause; kill -9 $$' > keys/a")
TIMEOUT = f"/usr/bin/timeout 5m $SH -c 'cat text pause; {EXPIRE}' > keys/a"  # not busybox's own
killed(TIMEOUT, without="mksh")
# A shell that catches the signal and exits has finished, as on ext4. mksh always does so.
case(TIMEOUT + "; echo $?", shell="mksh")
in_shells("$SH -c 'trap \"exit 1\" TERM; echo half; kill $$; echo more' > keys/a; echo $?")
case("mkfifo in; tee keys/a keys/b < in > seen & exec 3> in; echo half >&3; await grep -qs half seen; echo more >&3; "
     "await grep -q more seen; pause; kill $!; wait; ls keys", **dropped("a\n"))
case(f"exec 2> /dev/null; {CREATING}; pause; kill $!; wait; {CREATE}; rm keys/b",
     ends_a_killed_creation, output="")

# An outage does not look like an empty folder, and nothing succeeds without effect.
cut("cat keys/a; pause; ls keys; stat -c %s keys/a; pause", "old\na\n4\n")
for command in "cat keys/a", "stat keys/b", *CHANGES:
    cut(f"pause; {{ {command}; }} 2>&1 | grep -om 1 'No route'; pause; cat keys/a", "No route\nold\n")
cut("exec 3< keys/a; pause; echo new > other/a; cat <&3; pause; cat keys/a", "old\nnew\n", [("a", NEW)])
cut(NGINX, "# site\nrefused\n# site\n", [("b.conf", b"# site\n")])

# With --stale-keys it can still be read, but not changed or locked.
stale("pause; echo new > other/a; ls keys; cat keys/a; pause; cat keys/a", "a\nold\nnew\n", [("a", NEW)])
stale(NGINX, "# site\n" * 3, [("b.conf", b"# site\n")])
for command in CHANGES:
    stale(f"pause; {{ {command}; }} 2> /dev/null || echo failed; pause", "failed\n")

# The lock of a member that is cut off passes to a waiter. Its old holder can no longer change the key.
cut("exec 9< keys/a; flock 9; pause; flock other/a tee other/a <<< new; pause; "
    "echo late | tee keys/a &> /dev/null || echo refused; exec 9<&-; flock keys/a cat keys/a",
    "new\nrefused\nnew\n", [("a", NEW)])
cut(f"exec 2> /dev/null; {CREATING}; pause; {CREATE}; pause; exec 3>&-; wait $! || echo refused; cat keys/b",
    "refused\nnew\n", [("b", NEW)])
