"""What shells do with keys, locks, takes and drop folders, and how that differs by setting (caller_setting.py).

Each script runs in bash, in a folder of its own, which has:

    keys    the keys of a compacted log, in which `a` has the value `old`
    drop    a drop folder
    log     a log with the reader `log/readers/r`, which is also $R

What counts is the script's output, and then every new record of these three logs: `KEY=VALUE`, `KEY=-` for a
tombstone, or the bare value. A comma stands for a newline within a record.
"""

import os

import search_path  # noqa: F401
import member
from caller_setting import NAME, ROOT, SEES_FILES
from keys_folder import Keys
from member import read

PRELUDE = r"""R=log/readers/r
asleep() { until ls -l /proc/$1/fd 2> /dev/null | grep -q "$2" &&
  grep -qs request_wait_answer /proc/$1/wchan /proc/$1/stack; do :; done; }
twelve_times() { for j in 1 2 3 4; do (for i in 1 2 3; do "$@" || exit; done) & done; wait; }
"""
# Makes the timeout above this shell expire, once it waits for that.
EXPIRE = r"until grep -q ^State:.S /proc/$PPID/status; do :; done; kill -ALRM $PPID; while :; do :; done"
KILLED = f"timeout 1h sh -c 'echo half; {EXPIRE}'"
COUNTER = "echo 0 > keys/a; twelve_times flock keys/a sh -c 'n=$(cat keys/a) && echo $((n + 1)) "
COUNTED = " ".join(f"a={number}" for number in range(13))

# The script, its output and its records.
HABITS = {
    "put": ("echo new > keys/b; cat keys/b", "new", "b=new"),
    "append": ("echo more >> keys/a; cat keys/a", "old more", "a=old,more"),
    "remove": ("rm keys/a; test -e keys/a || echo gone", "gone", "a=-"),
    "truncate": (": > keys/a; wc -c < keys/a", "0", "a="),
    "touch": ("touch keys/b; test -e keys/b && echo there", "there", "b="),
    "exclusive": ("set -C; echo 1 > keys/b; cat keys/b; { echo 2 > keys/b; } 2> /dev/null || echo taken", "1 taken",
                  "b= b=1"),
    "sed": ("sed -i s/old/new/ keys/a; cat keys/a", "new", "sed=new a=new sed=-"),
    "mv": ("echo new > new; mv new keys/a; cat keys/a", "new", "a=new"),
    "install": ("echo new > new; install new keys/a; cat keys/a", "new", "a=new"),

    # Nobody sees a part of a value.
    "group": ("{ echo 1; cat keys/a >&3; /bin/echo 2; cat keys/a >&3; echo 3; } 3>&1 > keys/a", "old old", "a=1,2,3"),
    "group with a note": ("{ echo 1; /bin/echo 2; echo note >&2; echo 3; } > keys/a", "note", "a=1,2,3"),
    "group in dash": ("dash -c '{ echo 1; cat keys/a >&3; echo > /dev/null; cat keys/a >&3; echo 2; } 3>&1 > keys/a'",
                      "old old", "a=1,2"),
    "descriptor": ("exec 3> keys/a; echo 1 >&3; cat keys/a; echo 2 >&3; cat keys/a; exec 3>&-", "old old", "a=1,2"),
    "fork": ("perl -e 'open F, q(>keys/a); syswrite F, 1; system q(true); system q(cat keys/a); syswrite F, 2'", "old",
             "a=12"),
    "timeout": (f"{KILLED} > keys/a; cat keys/a", "old", ""),
    "kill": ("perl -e 'open F, q(>keys/a); syswrite F, qq(half\\n); kill 9, $$' & wait 2> /dev/null; cat keys/a", "old",
             ""),

    # An open file is one version.
    "reader": ("exec 3< keys/a; echo new > keys/a; cat - keys/a <&3", "old new", "a=new"),
    "longer beside a reader": ("exec 3< keys/a; echo longer > keys/a; wc -c < keys/a; cp keys/a copy; wc -c < copy;"
                               "stat -c %s keys/a", "7 7 7", "a=longer"),
    "shorter beside a reader": ("exec 3< keys/a; echo s > keys/a; cat keys/a; wc -c <&3", "s 4", "a=s"),

    # Locks
    "flock": ("flock keys/b sh -c 'flock -n keys/b echo free || echo busy'", "busy", "b="),
    "flock by descriptor": ("exec 9>> keys/a; flock 9; flock -n keys/a echo free || echo busy; exec 9>&-;"
                            "flock keys/a echo free", "busy free", ""),
    "counter by echo": (COUNTER + "> keys/a'", "", COUNTED),
    "counter by tee": (COUNTER + "| tee keys/a > /dev/null'", "", COUNTED),
    "once under a lock": ("twelve_times flock keys/a sh -c 'test -e keys/done || { echo run; touch keys/done; }'",
                          "run", "done="),
    "appenders": (": > keys/a; twelve_times eval 'echo x >> keys/a'", "",
                  " ".join("a=" + ",".join("x" * count) for count in range(13))),

    # Jobs
    "take": ("echo job >> log/append; { cat && echo ok >&0; } <> $R/take; cat $R/lag", "job 0", "job"),
    "take after a wait": ("{ [ -f /dev/stdin ] && timeout 1h cat && echo ok >&0; } <> $R/take & asleep $! take;"
                          "echo job >> log/append; wait; cat $R/lag", "job 0", "job"),
    "take without a read": ("echo job >> log/append; { [ -f /dev/stdin ] && /bin/true && echo ok >&0; } <> $R/take "
                            "2> /dev/null; echo $?; cat $R/lag", "0 0", "job"),
    "take that is ended": ("cat <> $R/take & asleep $! take; kill $!; wait $!; echo $?", "143", ""),
    "follow that times out": ("timeout 1h sh -c 'echo $$ > pid; exec cat log/follow' & until [ -s pid ]; do :; done;"
                              "asleep $(cat pid) follow; until grep -q ^State:.S /proc/$!/status; do :; done;"
                              "kill -ALRM $!; wait $!; echo $?", "124", ""),
    "pending": ("seq 2 >> log/lines; while read -r line; do echo $line; echo ok 1 >&0; done <> $R/pending; cat $R/lag",
                "1 2 0", "1 2"),
    "delivery": (r"printf 'in_flight=4\ntimeout=5m\n' > $R/delivery; cat $R/delivery", "in_flight=4 timeout=5m", ""),

    # A line or a dropped file is one record.
    "line of a group": ("{ printf 1; /bin/true; printf 2; /bin/true; echo; } >> log/lines", "", "12"),
    "line of a parent": (r"perl -e 'open F, q(>>log/lines); syswrite F, 1; system q(true); syswrite F, qq(2\n)'", "",
                         "12"),
    "drop by cat": ("seq 3 > text; cat text > drop/f", "", "f=1,2,3"),
    "drop by a group": ("{ echo 1; /bin/echo 2; echo > /dev/null; echo 3; } > drop/f", "", "f=1,2,3"),
    "drop by a loop": ("for i in 1 2 3; do echo $i; date > /dev/null; echo note >&2; done > drop/f 2> /dev/null", "",
                       "f=1,2,3"),
    "drop that times out": (f"{KILLED} > drop/f; echo $?", "124", ""),
}

UNTRACED, UNNAMED = "unit renamed", "unseen renamed"
# A habit, the settings in which it differs, and its output and records there.
DIFFERENCES = [
    # The mount cannot tell whether the shell has kept a duplicate, so the end of an inner redirection commits.
    ("group with a note", UNTRACED, "note", "a=1,2 a=1,2,3"),
    ("group in dash", UNTRACED, "1 1", "a=1 a=1,2"),
    ("descriptor", UNTRACED + " unseen", "1 1 2", "a=1 a=1,2"),
    # These remove the key first, and only their names say that they will create it again.
    ("mv", UNNAMED, "new", "a=- a=new"),
    ("install", UNNAMED, "new", "a=- a=new"),
    # A killed writer looks like one that has finished.
    ("timeout", "unseen", "half", "a=half"),
    ("kill", "unseen", "half", "a=half"),
    ("drop that times out", "unseen", "124", "f=half"),
    # The mount cannot tell that a handler has run, so it refuses `ok`.
    ("take without a read", "unseen", "1 1", "job"),
]


class Habits(member.MemberTest):
    def prepare(self, number):
        """Gives a folder as the head of this file describes it, and its logs."""
        folder = f"{self.member.folder}/habit{number}"
        keys, drop, log = (Keys(self.mount, f"{name}{number}").create(compact=name == "keys")
                           for name in ("keys", "drop", "log"))
        os.mkdir(folder)
        os.mkdir(log.log + "/readers/r")
        for name, target in ("keys", keys.folder), ("drop", drop.folder), ("log", log.log):
            os.symlink(target, f"{folder}/{name}")
        keys.put("a", b"old\n")
        keys.news()
        return folder, keys, drop, log

    def outcome(self, number, script):
        folder, keys, drop, log = self.prepare(number)
        output = self.shell(f"exec 2>&1; {PRELUDE}{script}", cwd=folder).decode()
        # The name of sed's temporary file goes on at random.
        records = [("sed" if key.startswith("sed") else key).encode() + b"=" + (b"-" if value is None else value)
                   for key, value in keys.news() + drop.news()]
        records += [read(f"{log.log}/records/{name}") for name in os.listdir(log.log + "/records")]
        return " ".join(output.split()), " ".join(",".join(record.decode().splitlines()) for record in records)

    def test_they_differ_only_as_listed(self):
        setting = "unit" if ROOT and not SEES_FILES else NAME
        listed = {name: tuple(outcome) for name, settings, *outcome in DIFFERENCES if setting in settings.split()}
        self.assertLessEqual(set(listed), set(HABITS))
        for number, (name, (script, *usual)) in enumerate(HABITS.items()):
            with self.subTest(name, script=script):
                self.assertEqual(self.outcome(number, script), listed.get(name, tuple(usual)))


if __name__ == "__main__":
    member.main()
