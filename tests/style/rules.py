"""The rules of the house. Each takes what it judges and yields (line, sentence) for every breach."""

import ast
import collections
import functools
import os
import re

FILE_LINES_MAX = 800
FUNCTION_LINES_MAX = 60
TOP_FOLDERS_MAX = 16
FOLDER_SOURCES_MAX = 40

BASICS = ("error", "buffer", "chain", "state", "clock", "parse", "search", "hash", "json_out", "descriptor", "pool")
# What a room may include, by doors; everyone may include those of BASICS. None: everything.
ROOMS = {
    "error": set(),
    "buffer": set(),
    "chain": set(),
    "state": set(),
    "clock": set(),
    "parse": set(),
    "search": set(),
    "hash": set(),
    "descriptor": set(),
    "json_out": set(),
    "pool": set(),
    "log": set(),
    "service": {"trace"},
    "errand": set(),
    "fileset": {"errand"},
    "auth": {"errand", "fileset"},
    "observe": set(),
    "turn": {"observe"},
    "proto": set(),
    "trace": {"fileset", "observe", "proto"},
    "tls": {"fileset"},
    "channel": {"errand", "tls", "turn"},
    "cluster": {"log", "service", "observe", "tls", "proto", "channel", "trace", "turn"},
    "fs": {"errand", "service", "gate", "auth", "observe", "trace", "turn"},
    "acceptor": {"errand", "service", "auth", "observe", "tls", "channel", "turn"},
    "http": {"service", "gate", "topic_admin", "acceptor", "record_json", "auth", "observe",
             "tls", "channel", "trace", "turn"},
    "rpc": {"service", "gate", "topic_admin", "acceptor", "auth", "observe", "tls", "proto", "channel", "trace",
            "turn"},
    "kafka": {"service", "gate", "acceptor", "auth", "observe", "tls", "channel", "trace", "turn"},
    "client": {"fileset", "service", "tls", "proto", "channel", "trace"},
    "lib": {"service", "client"},
    "gate": {"service", "auth", "observe"},
    "record_json": {"service"},
    "topic_admin": {"service", "gate"},
    "cmd": None,
    "bench": None,
    "examples": None,
    "tests": None,
}
# Where the rooms are that are not at the top.
FOLDERS = {
    **{room: "base/" + room for room in (*BASICS, "errand", "fileset", "observe", "trace", "auth", "tls", "channel")},
    "turn": "base/turn",
    "acceptor": "net/acceptor",
    "http": "net/http",
    "rpc": "net/rpc",
    "kafka": "net/kafka",
    "gate": "service/gate",
    "record_json": "service/record_json",
    "topic_admin": "service/topic_admin",
    "lib": "client/lib",
}
# Layers within a room: what else of that room their files may include, folders and single headers.
CLUSTER_BASICS = {"cluster/cluster.h", "cluster/message.h", "cluster/mutant.h", "cluster/verdict.h"}
LAYERS = {
    "cluster/machine": CLUSTER_BASICS,
    "cluster/raft": CLUSTER_BASICS | {"cluster/machine"},
    "cluster/data": CLUSTER_BASICS | {"cluster/machine"},
    "cluster/transport": CLUSTER_BASICS | {"cluster/machine", "cluster/data"},
    "cmd/launcher": set(),
    "cmd/options": set(),
    "cmd/tool": set(),
    "cmd/lifecycle": {"cmd/options"},
    "cmd/daemon": {"cmd/options", "cmd/lifecycle"},
    "cmd/backup": {"cmd/tool"},
    "cmd/append": {"cmd/tool", "cmd/options"},
    "cmd/consume": {"cmd/tool", "cmd/options"},
    "cmd/lock": {"cmd/tool", "cmd/options"},
    "cmd/mount": {"cmd/tool", "cmd/options", "cmd/lifecycle"},
    "cmd/queue": {"cmd/tool"},
    "cmd/history": {"cmd/tool"},
    "cmd/search": {"cmd/history", "cmd/tool"},
    "cmd/commands": {"cmd/append", "cmd/backup", "cmd/consume", "cmd/lock", "cmd/queue", "cmd/tool", "cmd/options",
                     "cmd/history", "cmd/lifecycle", "cmd/mount", "cmd/search"},
    "cmd/report": {"cmd/commands/status.h", "cmd/tool", "cmd/options"},
}
# The main headers of sub-folders. Their paragraph "May use:" names the module's other sub-folders, or single files of
# those, that the folder may include or call. The files at the top of a module may use, and be used by, all of them.
MAIN_HEADERS = """
    log/archive/archive.h log/frame/frame.h log/reading/read.h log/segment/segment.h log/writing/job.h
    service/readers/readers.h service/text/text.h service/topics/topics.h
    net/http/admin/admin.h net/http/protocol/protocol.h net/http/readers/readers.h net/http/records/records.h
    net/kafka/admin/admin.h net/kafka/groups/coordinator.h net/kafka/records/records.h
    net/rpc/methods/methods.h
    fs/buffered/buffered.h fs/core/wait.h fs/jobs/job.h fs/locks/locks.h fs/spool/spool.h
""".split()
# Other sub-folders of modules need a main header, unless LAYERS or CLUSTER_OWNERS has them.
UNRESTRICTED = {"log/repair", "fs/caller", "fs/files", "fs/inotify", "fs/keys", "fs/mount"}
# The fields of struct cluster that a subfolder owns. The folders of CLUSTER_ITSELF own all others together.
CLUSTER_ITSELF = ("cluster", "cluster/commands", "cluster/core")
CLUSTER_OWNERS = {
    "appends": "cluster/append",
    "queues": "cluster/queue",
    "sessions": "cluster/session",
    "expiry": "cluster/retention",
    "excess": "cluster/retention",
    "scrub": "cluster/storage",
    **{group: "cluster/" + group for group in ("peers", "members", "logs", "storage", "readers", "keys", "locks")},
}
# Public headers that continue another one.
SECOND_DOORS = {
    f"{room}/{part}.h": f"{room}/{room.split('/')[-1]}.h"
    for room, parts in {
        "base/channel": "framing local",
        "base/error": "advice refusal",
        "base/observe": "durations limit",
        "base/pool": "ceiling",
        "client": "keeper",
        "fs": "stranded",
        "log": "blocks crc disk scrub space views",
        "service": "append attributes backlog budget change command compression cursor errors flags health ids keys "
                   "levels locks logs mounts read refresh times withheld topics/configs topics/topics "
                   "readers/activity readers/delivery readers/letters readers/queue readers/readers readers/rosters "
                   "readers/due readers/shift readers/slip readers/words "
                   "text/attribute_text text/key_name text/printable text/reader_text text/retention "
                   "readers/early readers/excess readers/notes text/lock_text text/text text/typed",
    }.items()
    for part in parts.split()
}
OUTSIDE = {"lib", "cmd", "bench", "examples", "tests"}  # no room includes these
MAY_INCLUDE_RAFT = {"cluster/raft/raft_core.h"}
GENERATED = re.compile(r"proto/\w+\.pb-c\.h")  # proto/ has no door: what it gives is made from its .proto files
CALLER_PRIVATE = {"fs/caller/process.h", "fs/caller/probe.h"}
# Of /proc, the rest of the mount reads only what describes itself or the kernel.
READS_CALLER = re.compile(r'"/proc/(?!self/|sys/|clog/)|\bfuse_req_getgroups\b|\bprograms_have\b')
PROGRAM_NAMES_MAX = 32
MAY_SLEEP = {"tests/system/lib/wait.py"}
EMPTY_NAMES = {"util", "utils", "misc", "common", "helper", "helpers"}

BANNED = re.compile(
    r"(?<!->)(?<![\w.])(strcpy|strcat|sprintf|vsprintf|atoi|atol|atoll|gets|strtok|alloca|strdupa|strndupa)\s*\("
)
PRINTED_JSON = re.compile(r'[{,]\\"[\w%]+\\":(?:\\")?%|\bjson_pack\(')
SLEEP = re.compile(r"(?<!->)(?<![\w.])(sleep|usleep|nanosleep|clock_nanosleep|thrd_sleep|uv_sleep)\s*\(")
SHELL_SLEEP = re.compile(r"(?:^|[;&|({`]|\b(?:do|then|else|if|while|until)\b)\s*(?:[\w./]*/)?u?sleep(?=\s|$)")
FIELD = r"\b(?P<base>cluster|peer)->(?P<field>\w+)(?:\.\w+|\[[^]]*\])*"
FIELD_CHANGES = [
    re.compile(FIELD + r"\s*(?:(?:[-+*/%|&^]|<<|>>)?=(?!=)|\+\+|--)"),
    re.compile(r"(?:\+\+|--|\bmem(?:set|cpy|move)\(\s*&?)" + FIELD),
    re.compile(r"(?<!const )\bstruct \w+ \*(?:const )?\w+ =\s*&" + FIELD),  # a pointer that allows changes
]
FORWARD = re.compile(r"(struct|union|enum) \w+$")
CALLBACK = re.compile(r"typedef [^()]+\(\s*\*\s*\w+_cb\s*\)\s*\(")
REGISTRIES = re.compile(
    rb"\b(?:(?:deb|ftp|security|archive|snapshot)(?:\.\w+)*\.(?:debian\.org|ubuntu\.com)"
    rb"|pypi\.org|files\.pythonhosted\.org|registry\.npmjs\.org|proxy\.golang\.org|crates\.io|rubygems\.org)\b"
)
MACHINE_PATHS = re.compile(rb"/(?:work|farm)/")


def folder_of(room):
    return FOLDERS.get(room, room)


@functools.cache
def room_of(path):
    for room, folder in FOLDERS.items():
        if path.startswith(folder + "/"):
            return room
    return path.split("/")[0] if "/" in path else None


def is_door(path):
    room = room_of(path)
    return room in ROOMS and room not in OUTSIDE and SECOND_DOORS.get(path, path) == f"{folder_of(room)}/{room}.h"


# ---- C ----


def place(source):
    if room_of(source.path) not in ROOMS:
        yield 1, "C is kept in the rooms that tests/style/rules.py lists, and this folder is none of them"


def file_length(source):
    if source.line_count() > FILE_LINES_MAX:
        yield FILE_LINES_MAX + 1, f"the file has {source.line_count()} lines; {FILE_LINES_MAX} are the most"


def function_length(source):
    for function in source.functions:
        lines = function.last - function.first + 1
        if lines > FUNCTION_LINES_MAX:
            yield function.first, f"{function.name()} has {lines} lines; {FUNCTION_LINES_MAX} are the most"


def _room_include(path, target):
    """Why the file may not include the header of a room, or None."""
    room, other = room_of(path), room_of(target)
    if other == room:
        layer, home = os.path.dirname(path), os.path.dirname(target)
        if layer in LAYERS and home != layer and LAYERS[layer].isdisjoint((home, target)):
            return f"{layer}/ may not depend on {target}"
        if is_door(path) and not is_door(target) and not target.endswith(".def"):
            return f"a door includes no private header of its room, and {target} is one"
        return None
    if room == "tests":
        return None
    allowed = ROOMS.get(room)
    if GENERATED.fullmatch(target) and (allowed is None or other in allowed):
        return None
    if not is_door(target):
        return f"{target} is private to {folder_of(other)}/; a room is entered by its door, {other}.h"
    if allowed is not None and other not in BASICS and other not in allowed:
        return f"{folder_of(room)}/ may not depend on {folder_of(other)}/"
    return None


def includes(source):
    for line, target in source.includes:
        if target is None:
            yield line, "an #include names its file"
            continue
        base = target.split("/")[-1]
        quoted = f'"{target}"' in source.text.split("\n")[line - 1]
        if base == "raft.h" and target != "cluster/raft/raft.h":
            if source.path not in MAY_INCLUDE_RAFT and room_of(source.path) != "tests":
                yield line, "raft.h is included by cluster/raft/raft_core.h alone"
        if is_door(source.path) and (base in ("raft.h", "uv.h") and "/" not in target or base.startswith("fuse")):
            yield line, f"a door does not include {base}: declare what it needs of it"
        if room_of(target) in ROOMS and ".." not in target.split("/"):
            if not quoted:
                yield line, f'a header of clog is included as "{target}", in quotes'
            reason = _room_include(source.path, target)
            if reason:
                yield line, reason
        elif quoted:
            yield line, f'"{target}" is not a path from the root of the repository, such as "log/log.h"'


def calls(source):
    for match in BANNED.finditer(source.code):
        yield source.line(match.start()), f"{match.group(1)} is banned"
    if room_of(source.path) not in ("tests", "bench"):
        for match in PRINTED_JSON.finditer(source.text):
            yield source.line(match.start()), "write JSON with base/json_out/, which escapes its strings"
    if room_of(source.path) == "tests":
        for match in SLEEP.finditer(source.code):
            yield source.line(match.start()), f"a test does not {match.group(1)}: wait for a condition, with a deadline"


def replies(source):
    if source.path.startswith("fs/") and source.path != "fs/reply.c":
        for match in re.finditer(r"\bfuse_reply_err\b", source.code):
            yield source.line(match.start()), "answer with reply_refusal, which leaves the reason in status/errors"


def callers(source):
    if source.path == "fs/caller/programs.c":
        if len(re.findall(r'(?<!#include )"[^"\s]+"', source.text)) > PROGRAM_NAMES_MAX:
            yield 1, "no further program gets a name: find a rule that needs none"
    elif source.path.startswith("fs/") and not source.path.startswith("fs/caller/"):
        lines = [line for line, target in source.includes if target in CALLER_PRIVATE]
        for line in lines + [source.line(match.start()) for match in READS_CALLER.finditer(source.text)]:
            yield line, "only fs/caller/ looks at a caller: ask it through caller.h"


def owners(source):
    folder = os.path.dirname(source.path)
    if folder not in (*CLUSTER_ITSELF, *CLUSTER_OWNERS.values()):
        return
    for pattern in FIELD_CHANGES:
        for match in pattern.finditer(source.code):
            owner = CLUSTER_OWNERS.get("peers" if match["base"] == "peer" else match["field"], "cluster")
            if owner != ("cluster" if folder in CLUSTER_ITSELF else folder):
                yield source.line(match.start()), f"only the files in {owner}/ change {match['base']}->{match['field']}"


def typedefs(source):
    for match in re.finditer(r"\btypedef\b[^;]*", source.flat):
        if not CALLBACK.match(" ".join(match.group().split())):
            yield source.line(match.start()), "only types of callbacks are named by a typedef, and end in _cb"


def names(source):
    found = [(item.first, item.name()) for item in source.functions]
    found += [(item.first, item.name()) for item in source.directives if re.match(r"#\s*define\b", item.text)]
    if source.path.endswith(".h"):
        found += [(item.first, item.name()) for item in source.declarations if not item.body]
    for match in re.finditer(r"\(\s*\*\s*(\w+)\s*\)\s*\(", source.flat):
        found.append((source.line(match.start()), match.group(1)))
    # A test's name is a sentence, in which something may get_in.
    pattern = r"get_" if room_of(source.path) == "tests" else r"(?:\w*_)?get_"
    for line, name in found:
        if name and re.match(pattern, name):
            yield line, f"{name}: no name has get_ in it; say what it gives"


def guard(source):
    if not source.path.endswith(".h"):
        return
    name = "CLOG_" + re.sub(r"\W", "_", source.path).upper()
    texts = [re.sub(r"#\s+", "#", item.text) for item in source.directives]
    if texts[:2] != [f"#ifndef {name}", f"#define {name}"] or not texts[-1].startswith("#endif"):
        yield (source.directives[0].first if texts else 1), f"the header's guard is {name}"


def door_comments(source):
    if not is_door(source.path):
        return
    items = sorted(source.declarations + source.directives[2:-1], key=lambda item: item.first)
    above = {last + 1 for _, last, alone in source.comments if alone}
    within = {line for first, last, _ in source.comments for line in range(first, last + 1)}
    end, shared = 0, False
    for item in items:
        shared = item.first in above or (shared and item.first == end + 1)
        end = item.last
        if re.match(r"#\s*include", item.text):
            shared = False
        if re.match(r"#\s*(?!define\b)|typedef\b|static_assert\b", item.text) or FORWARD.match(item.text):
            continue
        if not shared and within.isdisjoint(range(item.first, item.last + 1)):
            declared = item.text.split("{")[0].strip()
            yield item.first, f"what a door declares has a comment above it or beside it: {declared}"


C_RULES = (
    place,
    file_length,
    function_length,
    includes,
    calls,
    callers,
    replies,
    owners,
    typedefs,
    names,
    guard,
    door_comments,
)

# ---- Python and shell in tests/ ----


def python_sleep(path, text):
    if path in MAY_SLEEP:
        return
    try:
        tree = ast.parse(text)
    except SyntaxError as error:
        yield error.lineno or 1, f"this is not Python: {error.msg}"
        return
    for node in ast.walk(tree) if "sleep" in text else ():
        if isinstance(node, ast.Call):
            name = getattr(node.func, "attr", getattr(node.func, "id", None))
            if name == "sleep":
                yield node.lineno, "a test does not sleep: wait for a condition by tests/system/lib/wait.py"


def shell_sleep(path, text):
    for line, code in enumerate(text.split("\n"), 1):
        if not code.lstrip().startswith("#") and SHELL_SLEEP.search(code):
            yield line, "a test does not sleep: wait for a condition, with a deadline"


# ---- the tree ----


def folders(paths):
    """Yields a sentence for each breach."""
    top = {path.split("/")[0] for path in paths if "/" in path and not path.startswith(".")}
    if len(top) > TOP_FOLDERS_MAX:
        yield f"there are {len(top)} folders at the top; {TOP_FOLDERS_MAX} are the most"
    for folder, count in collections.Counter(os.path.dirname(path) for path in paths if path.endswith(".c")).items():
        if count > FOLDER_SOURCES_MAX:
            yield f"{folder}/ has {count} C sources; {FOLDER_SOURCES_MAX} are the most"


def system_tests(paths):
    """Yields a line for each breach. The folders of tests/system share one search path for their modules."""
    seen = {}
    for path in (path for path in paths if path.startswith("tests/system/")):
        folder, name = os.path.split(path)
        if folder == "tests/system" and name != "meson.build":
            yield f"{path}:1: a system test belongs in the folder of its subject, and a shared module in lib/"
        elif name.endswith(".py") and name != "search_path.py" and seen.setdefault(name, path) != path:
            yield f"{path}:1: {seen[name]} has the same name, so an import could find either"


def _uses(source, homes):
    """Yields (line, path) for what a file includes, and for the files that define the functions that it names."""
    yield from ((line, target) for line, target in source.includes if target)
    own = {function.name() for function in source.functions}
    for match in re.finditer(r"(?<![\w.])(?<!->)(?<!struct )(?<!enum )\w+", source.code):
        if match.group() in homes and match.group() not in own:
            yield source.line(match.start()), homes[match.group()]


def _sub_folder(header, sources):
    """Yields the breaches of one main header's paragraph. sources are those of its module."""
    folder, module = os.path.dirname(header.path), folder_of(room_of(header.path))
    paragraph = re.search(r"\* May use: (.*?)(?:\n \*\n|\*/)", header.text, re.S)
    if not paragraph:
        yield f'{header.path}:1: the main header of a folder needs a paragraph "May use: ..."'
        return
    allowed = {f"{module}/{name}" for name in re.findall(r"\w+/\w*", paragraph[1])}  # a file stands for .c and .h
    unused = set(allowed)
    homes = {function.name(): source.path for source in sources for function in source.functions
             if source.path.endswith(".h") or not function.text.startswith("static")}
    for source in (source for source in sources if os.path.dirname(source.path) == folder):
        for line, target in _uses(source, homes):
            if room_of(target) != room_of(source.path) or os.path.dirname(target) in (folder, module):
                continue
            names = {os.path.dirname(target) + "/", os.path.splitext(target)[0]}
            unused -= names
            if allowed.isdisjoint(names):
                yield f"{source.path}:{line}: {folder}/ may not use {target}: see {header.path}"
    for name in sorted(unused):
        yield f"{header.path}:{header.line(paragraph.start())}: {folder}/ does not use {name}"


def sub_folders(sources):
    """Yields a line for each breach. sources has all C files by their paths."""
    headers = {os.path.dirname(path): path for path in MAIN_HEADERS}
    exempt = {*map(folder_of, ROOMS), *LAYERS, *CLUSTER_ITSELF, *CLUSTER_OWNERS.values(), *UNRESTRICTED}
    for folder in sorted({os.path.dirname(path) for path in sources} - exempt):
        room = room_of(folder + "/")
        if headers.get(folder) in sources:
            module = [source for path, source in sources.items() if room_of(path) == room]
            yield from _sub_folder(sources[headers[folder]], module)
        elif ROOMS.get(room) is not None:
            yield f"{folder}/ needs a main header that MAIN_HEADERS in tests/style/rules.py lists"


# ---- every file ----


def file_name(path):
    for part in path.split("/"):
        for word in re.split(r"[._-]", part):
            if word.lower() in EMPTY_NAMES:
                yield 1, f"{part} does not name what it holds"
                return


def hosts_and_paths(data):
    for pattern, sentence in (
        (REGISTRIES, "no file names a package registry's host: {}"),
        (MACHINE_PATHS, "no file names a path of the machine it was written on: {}"),
    ):
        for match in pattern.finditer(data):
            yield data.count(b"\n", 0, match.start()) + 1, sentence.format(match.group().decode())
