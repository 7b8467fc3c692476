"""What the programs in threads/ do with each kind of file of a mount, and what they must find there.

A step opens a file, uses it in one way, writes its text if it has one, and closes it unless it is `held`. The program
then prints the step's number, an errno and what it has read, in hex. A plan has these steps:

    threads   a list for each thread. Together they use every kind of file in every way
    busy      each is repeated by a thread of its own, until the process ends. They have no number and print nothing
    last      one thread performs them after all lists, and then calls execve with these files open"""

import collections
import errno
import itertools
import os
import pathlib
import re
import sys

sys.path.insert(1, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "system/lib"))

from service_tables import LOG_FLAGS  # noqa: E402

ROOT = pathlib.Path(__file__).resolve().parents[2]
THREADS = 4
LIMIT = 12288  # bytes that a step reads: whole lines
LINE = r"(?:(?P<word>\d{7}) (?P=word)\n)"
LINES, NUMBER = LINE + "*", r"\d+\n"
VALUE = "".join(f"{number:07} {number:07}\n" for number in range(600))
SETUP = """mkdir -p $0/readers/take $0/readers/pending $0/readers/follow $0/readers/idle $0-claims $0-keys
    echo in_flight=64 > $0/readers/take/delivery; echo 1 > $0-keys/compact
    for file in $0/append $0-keys/keys/fixed; do printf %s "$1" | dd of=$file bs=1M iflag=fullblock; done
    printf %s "$1" | head -n 200 > $0/lines"""

# `content` is a pattern. `text` is written to it; {line} is a new line. `errors` need no fault.
File = collections.namedtuple("File", "path content text errors", defaults=(None, ()))
Folder = collections.namedtuple("Folder", "path content errors", defaults=((),))
Link = collections.namedtuple("Link", "path content errors", defaults=((),))
# For settings of the whole cluster, which must stay as they are.
REFUSED = {"text": "nonsense\n", "errors": (errno.EINVAL,)}
# Of files that wait for records. Node does not repeat a read that SIGCHLD has interrupted.
WAITING = (errno.EAGAIN, errno.EINTR)
# A follow has a size, but no pages. In place of EAGAIN, fstat(2) of a take gives the size 0: then `ok` comes too early.
MAP_ERRORS = {"READER_FOLLOW": (errno.EFAULT,), "TAKE_JOB": (errno.ENODATA,)}
NO_SPOOL = (errno.ENOENT,)  # not every mount has one
IDLE = "{log}/readers/idle"

# By their names in fs/node.h and service/flags.h.
KINDS = {
    "ROOT": Folder("", ".*cluster.* log .*"),
    "APPEND_LINK": Link("append", r"log/(append|\.ap...)"),
    "RECORDS_LINK": Link("records", "log/records"),
    "LEADER": Link("leader", "cluster/.+"),
    "SELF": Link("self", "cluster/.+", (errno.ENOENT,)),
    "ACL": File("acl", ".*", "nonsense\n", (errno.EINVAL, errno.ENOENT, errno.EAGAIN)),  # clog mount cannot read it
    "LOG": Folder("{log}", "append .* stream .*"),
    "APPEND": File("{log}/append", "", "{line}"),
    "LINES": File("{log}/lines", "", "{line}{line}"),
    "BUFFERED": File("{log}/buffered", "", "{line}{line}"),
    "SPOOL": Folder("{log}/spool", r"(out\.log)?", NO_SPOOL),
    "SPOOL_FILE": File("{log}/spool/out.log", "", "{line}{line}", NO_SPOOL),
    "RECORDS": Folder("{log}/records", r"0( \d+)*"),
    "RECORD": File("{log}/records/0", VALUE),
    "CLAIM": File("{log}-claims/records/{claim}", "", "{line}", (errno.EEXIST, errno.ENXIO)),
    "STREAM": File("{log}/stream", VALUE + LINES),
    "FOLLOW": File("{log}/follow", LINES, None, WAITING),
    "FIRST": File("{log}/first", "0\n", "0\n"),
    "NEXT": File("{log}/next", NUMBER),
    "RETENTION": File("{log}/retention", "all\n", "all"),
    "CLUSTER": Folder("cluster", ".+"),
    "MEMBER": Folder("leader", "address .* state .*"),
    "MEMBER_ID": File("leader/id", r"\w+\n"),
    "MEMBER_ADDRESS": File("leader/address", r"(\S+:\d+)?\n?"),
    "MEMBER_ROLE": File("leader/role", "(voter|standby|spare)\n", **REFUSED),
    "MEMBER_STATE": File("leader/state", "(leader|follower|candidate|unreachable)\n"),
    "MEMBER_MATCH": File("leader/match", NUMBER),
    "MEMBER_LAG": File("leader/lag", NUMBER),
    "MEMBER_VERSION": File("leader/version", r"(\d+\.\d+\.\S+)?\n?"),
    "STATUS": Folder("status", ".* health .*"),
    "HEALTH": File("status/health", ".+\n"),
    "METRICS": File("status/metrics", "# .*clog_.*"),
    "VERSION": File("status/version", r".*\d+\.\d+\.\S+\n"),
    "CONFIG": File("status/config", ".*"),
    "TERM": File("status/term", NUMBER),
    "COMMIT": File("status/commit", NUMBER),
    "LEVEL": File("status/level", r"\d*\n?", **REFUSED),
    "COMPRESSION": File("status/compression", "(none|zstd)\n", **REFUSED),
    "IDS": File("status/ids", "(5m|off)\n", **REFUSED),
    "ERRORS": File("status/errors", r"(\S+ [^\n]+: [^\n]+\n)*"),
    "SPOOL_STATUS": File("status/spool", r"(spool: [^\n]+\n)+", None, NO_SPOOL),
    "HELP": File("status/help", ".*follow.*"),
    "LOG_HELP": Link("{log}/help", r"\.\./status/help"),
    "READER_HELP": Link(IDLE + "/help", r"\.\./\.\./\.\./status/help"),
    "PARTS": Folder("{log}/parts", "0.*"),
    "PART": File("{log}/parts/00000000000000000000.log", VALUE + LINES),
    "SINCE": Folder("{log}/since", ""),
    "SINCE_STREAM": File("{log}/since/100d", VALUE + LINES),
    "PERIOD": File("{log}/since/100d..tomorrow", VALUE + LINES),
    "DUE": Folder("{log}/due", ""),
    "DUE_FILE": File("{log}/due/1ms", "", "{line}"),
    "ONCE": Folder("{log}/once", ""),
    "ONCE_FILE": File("{log}/once/id", "", "{line}"),
    "KEYS": Folder("{log}-keys/keys", "fixed.*"),
    "KEY": File("{log}-keys/keys/fixed", VALUE),
    "LOCKS": File("{log}-keys/locks", "(mode=.*\n)*"),
    "OWN_KEY": File("{log}-keys/keys/own-{thread}", LINE + "?", "{line}", (errno.ENOENT,)),
    "EMPTY_KEY": File("{log}-keys/keys/mark-{thread}", "", "", (errno.ENOENT,)),
    "READERS": Folder("{log}/readers", "follow idle pending take"),
    "READER": Folder(IDLE, ".* offset .*"),
    "READER_FOLLOW": File("{log}/readers/follow/follow", LINES, None, WAITING),
    "READER_OFFSET": File(IDLE + "/offset", "0\n", "0\n"),
    "READER_LAG": File(IDLE + "/lag", NUMBER),
    "READER_TAKE": Link(IDLE + "/take", r"\..+"),
    "READER_PENDING": Link(IDLE + "/pending", r"\..+"),
    "TAKE_JOB": File("{log}/readers/take/take", LINES, "ok\n", WAITING),
    "PENDING_JOB": File("{log}/readers/pending/pending", LINES, "working\n", WAITING),
    "READER_DELIVERY": File(IDLE + "/delivery", ".*in_flight=1.*", "in_flight=1\n"),
    "READER_HOLDERS": File(IDLE + "/holders", ""),
    "READER_SKIPPED": File(IDLE + "/skipped", "0\n"),
    "READER_FAILING": File(IDLE + "/failing", ""),
    "READER_WAITING": File(IDLE + "/waiting", r"(offset=.*\n)*"),
    "READER_WAKE": File(IDLE + "/wake", "", "all\n"),
    "READER_SKIP": File(IDLE + "/skip", "", **REFUSED),
    "READER_KEEP": File(IDLE + "/keep", "0\n", "0\n"),
    "PAUSE_READER": File(IDLE + "/paused", "0\n", "0\n"),
    **{flag.upper(): File("{log}/" + flag, "0\n", "0\n") for flag in LOG_FLAGS},
}


def missing_kinds():
    """The kinds of files in the source that have no row above."""
    nodes = re.findall(r"^\tNODE_(\w+)(?: = \w+)?,", (ROOT / "fs/node.h").read_text(), re.M)
    flags = re.findall(r"^\tFLAG\((\w+),", (ROOT / "service/flags.h").read_text(), re.M)
    assert "KEY" in nodes and "COMPACT" in flags
    return {*nodes, *flags} - {"NONE", "KIND_COUNT", "EXTENDED", "KIND_LIMIT", "KEEP_READER", *KINDS}


def ways_of(kind):
    row = KINDS[kind]
    if not isinstance(row, File):
        return ["list" if isinstance(row, Folder) else "link"]
    return ["read", "map", "poll", "fork"] + ["write"] * (row.text is not None and not kind.endswith("_JOB"))


def make(dice, mount, log, name):
    """A plan for the program with that name. No two threads write the same key."""
    numbers, claims = itertools.count(1), itertools.count()

    def step(kind, way, thread, held=False):
        row, word = KINDS[kind], f"{dice.randrange(10 ** 7):07}"
        writes = way == "write" or kind == "CLAIM" or kind.endswith("_JOB")
        flags = os.O_WRONLY if way == "write" else os.O_RDWR if writes else os.O_RDONLY
        if kind == "CLAIM":
            flags |= os.O_CREAT | os.O_EXCL
        elif kind in ("DUE_FILE", "ONCE_FILE"):
            flags |= os.O_CREAT
        elif kind == "SPOOL_FILE":
            flags |= os.O_CREAT | dice.choice((0, os.O_APPEND))  # with and without passthrough
        elif writes and kind.endswith("_KEY"):
            flags |= os.O_CREAT | os.O_TRUNC
        errors = row.errors + (MAP_ERRORS.get(kind, ()) if way == "map" else ())
        path = row.path.format(log=log, thread=f"{name}-{thread}", claim=next(claims) if kind == "CLAIM" else 0)
        return {"number": next(numbers), "kind": kind, "way": way, "path": f"{mount}/{path}", "held": held,
                "flags": flags | os.O_NONBLOCK * (errno.EAGAIN in errors), "errors": errors,
                "text": row.text.format(line=f"{word} {word}\n") if writes else ""}

    uses = [(kind, way) for kind in KINDS for way in ways_of(kind)]
    uses += 8 * [("OWN_KEY", "write"), ("EMPTY_KEY", "write"), ("APPEND", "write"), ("STREAM", "read")]
    dice.shuffle(uses)
    steps = [step(*use, index % THREADS) for index, use in enumerate(uses)]
    last = [(kind, "write") for kind in ("OWN_KEY", "EMPTY_KEY", "LINES", "BUFFERED", "SPOOL_FILE", "RETENTION")]
    last += [(kind, "read") for kind in ("TAKE_JOB", "PENDING_JOB", "READER_FOLLOW", "STREAM")]
    return {"limit": LIMIT, "threads": [steps[thread::THREADS] for thread in range(THREADS)],
            "busy": [step("KEY", way, "busy") | {"number": 0} for way in ("map", "map", "poll")],
            "last": [step(*use, "last", held=True) for use in last]}


def is_right(step, text):
    """Whether a step may have read this. A mapping of a text that changes may have the size of another version."""
    changes = re.search(r"^leader/|^status/|/next$|/lag$", KINDS[step["kind"]].path)
    if step["way"] == "write" or (step["way"] == "map" and changes):
        return True
    return re.fullmatch(KINDS[step["kind"]].content, text, re.S)
