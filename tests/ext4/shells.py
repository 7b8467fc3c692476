"""Redirections, in each shell."""

from caller_setting import by_setting
from cases import NEW, OLD, TEXT, by_rename, case, in_shells

INNER = "{ echo one; echo note >&2; echo two; } > keys/a"
KEPT = "exec 3> keys/a; echo one >&3; echo two >&3"


def seen(script, records=None, **more):
    """Once the script has ended, the other member must have what it wrote."""
    in_shells(script + "; cksum other/*", records, **more)


seen("echo new > keys/a; echo new > keys/b; cat text > keys/c")
seen("echo more >> keys/a; echo new >> keys/b")
seen("echo one >> keys/a; echo two >> other/a; cat text >> keys/a",
     [("a", OLD + b"one\n"), ("a", OLD + b"one\ntwo\n"), ("a", OLD + b"one\ntwo\n" + TEXT)])
seen("cat > keys/a <<END\none\n$(echo two)\nEND\ntrue")
seen("cat text > keys/a.tmp && pause && mv keys/a.tmp keys/a", by_rename("a.tmp", TEXT))
seen("while read -r line; do echo \"$line\"; pause; echo again; done < keys/a > keys/b")
in_shells(": > keys/a; : >> keys/b; cat /dev/null > keys/c; false > keys/d; wc -c keys/*")
in_shells(": >> keys/a; cat /dev/null >> keys/a")
in_shells("exec cat text pause text > keys/a")

# Groups
seen("{ echo one; pause; echo two; } > keys/a")
seen("{ pause; cat text; echo one; cat text; } > keys/a")
seen("{ cat text; pause; cat text; } >> keys/a")
seen("(echo one; cat text; pause; echo two) > keys/a")
seen("for i in 1 2 3; do echo $i; env echo $i; done > keys/a")
seen("{ echo one; ls missing; pause; echo two; } > keys/a 2>&1")
seen("{ echo one; echo two | cat; pause; cat text | cat; echo three; } > keys/a", like=INNER)
seen("{ cat text & wait; echo two; } > keys/a")
seen("$SH -c 'echo one; cat pause; echo two' > keys/a")
in_shells("mkfifo go; { (read -r x < go; echo late) & echo early; } > keys/a; pause; echo > go; wait",
          [*by_setting([("a", b"early\n")], unseen=[]), ("a", b"early\nlate\n")])

# A program that a signal ends is not always a writer that was killed.
seen("{ echo one; yes 2> /dev/null | head -n 2; } > keys/a", like=INNER)
seen("{ echo one; timeout 0.01 cat stuck || echo two; } > keys/a")

# Inner redirections
in_shells(INNER)
seen("{ echo one; echo inner > keys/b; pause; echo two; } > keys/a", like=INNER)
seen("{ echo one; x=$(echo two); pause; echo $x; } > keys/a", like=INNER)
seen("f() { echo one; cat text > /dev/null; pause; echo two; }; f > keys/a", like=INNER)
seen("$SH -c 'echo one; echo note >&2; cat pause; echo two' > keys/a", like=INNER)
seen("{ echo note >&2; pause; echo one; } > keys/a")

# Descriptors that stay open
case(KEPT)
for opening in ("exec 3> keys/a; echo one >&3; pause; echo two >&3",
                "exec 3>> keys/a; cat text >&3; pause; cat text >&3", "exec 3<> keys/a; pause; printf N >&3"):
    seen(opening + "; exec 3>&-", like=KEPT, without="mksh")
    case(opening + "; exec 3>&-", like=KEPT, shell="mksh")  # it keeps a duplicate until it exits
in_shells("exec 3> keys/a; exec 4>&3 3>&-; pause; echo one >&4")
in_shells("exec > keys/a; echo one; cat text; pause; echo two")
in_shells("exec 3< keys/a; echo new > other/b; mv other/b other/a; pause; cat - keys/a <&3", by_rename("b", NEW))
in_shells("exec 3< keys/a; rm other/a; pause; cat <&3; ls keys")

# /dev/stdout opens the file again.
seen("cp text /dev/stdout > keys/a")
seen("{ pause; echo new > /dev/stdout; } > keys/b")
seen("{ echo one; pause; tee -a /dev/stdout < text > /dev/null; echo two; } >> keys/a", like=INNER)
seen("dd if=text of=/dev/fd/3 status=none 3> keys/a")
in_shells("{ pause; cat /dev/stdin; } < keys/a")

# set -C creates the key at the open, because a shell ignores the errors of close(2).
seen("set -C; echo new > keys/b; echo new >| keys/a", [("b", b""), ("b", NEW), ("a", NEW)])
seen("set -C; (echo new > keys/a) || echo refused")
seen("set -C; { pause; $SH -C -c 'echo two > other/b' 2> /dev/null || echo refused; } > keys/b",
     [("b", b""), ("b", b"refused\n")])
in_shells("set -C; : > keys/b; (: > other/b) || echo refused; rm keys/b; echo new > other/b",
          [("b", b""), ("b", None), ("b", b""), ("b", NEW)])
