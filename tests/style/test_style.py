"""The rules of the house are tested by breaking them: each breach is found on its line, and nothing else is."""

import os
import subprocess
import sys
import tempfile
import unittest

import rules
import style

DOOR = """\
/* log: a log. */
#ifndef CLOG_LOG_LOG_H
#define CLOG_LOG_LOG_H

#include <stdint.h>

#include "base/error/error.h"

struct log;
struct uv_loop_s;

#define LOG_SIZE_MAX (1u << 20) /* bytes */

/* Two that share
 * a comment. */
#define LOG_A 1
#define LOG_B \\
	2

typedef void (*log_done_cb)(struct log *log, void *arg);

/* What a log is. */
struct log_stat {
	uint64_t first;
};
void log_stat(const struct log *log, struct log_stat *stat);

enum log_type {
	LOG_RECORDS, /* records */
};

#ifdef __GNUC__
/* In one line. */
static inline int log_one(void)
{
	return 1;
}
#endif

#endif
"""

SOURCE = """\
#include "log/store.h"

#include <string.h>

#include "log/log.h"

/* Neither strcpy(a, b) nor #include "fs/fs.h" nor { counts in a comment, */ // nor sprintf(here), \\
   nor atoi(there), nor typedef int x;
static const char *const text = "strcpy(a, b) \\" { // sprintf(x) /*";
static const char quote = '"', brace = '{', tick = '\\'';

#define TWICE(call) \\
	do {        \\
		call;   \\
		call;   \\
	} while (0)

#if defined(A)
static int add(int a)
{
#else
static int add(int a, int b)
{
#endif
	return a;
}

static int (*choose(int which))(int)
{
	struct chooser c = {.strtok = 1};
	c.strtok(1);
	(&c)->gets(2);
	my_strcpy(text, quote);
	return add;
}

struct table tables[] = {
	{1, 2},
	{3, 4},
};
"""


def function(lines, name="long_one"):
    """A function of so many lines, its first and last counted."""
    return f"int {name}(\n\tint a)\n{{\n" + "\ta++;\n" * (lines - 4) + "}\n"


def header(path, body):
    name = "CLOG_" + path.upper().replace("/", "_").replace(".", "_")
    return f"#ifndef {name}\n#define {name}\n{body}\n#endif\n"


class Rules(unittest.TestCase):
    def breaches(self, files):
        """What the checker says about a tree of these files."""
        with tempfile.TemporaryDirectory(prefix="clog-style-") as root:
            for path, text in files.items():
                os.makedirs(os.path.dirname(os.path.join(root, path)), exist_ok=True)
                with open(os.path.join(root, path), "wb") as file:
                    file.write(text if isinstance(text, bytes) else text.encode())
            found, count = style.check_tree(root)
            self.assertEqual(count, len(files))
            return found

    def assert_fine(self, path, text):
        self.assertEqual(self.breaches({path: text}), [])

    def assert_breach(self, path, text, line, words):
        found = self.breaches({path: text})
        self.assertEqual(len(found), 1, found)
        self.assertTrue(found[0].startswith(f"{path}:{line}: "), found)
        self.assertIn(words, found[0])

    def test_a_good_tree_passes(self):
        self.assertEqual(self.breaches({"log/log.h": DOOR, "log/store.c": SOURCE, "README.md": "# clog\n"}), [])

    def test_files_over_800_lines(self):
        self.assert_fine("log/long.c", "int a;\n" * 800)
        self.assert_breach("log/long.c", "int a;\n" * 801, 801, "801 lines")
        self.assert_breach("log/long.c", "int a;\n" * 800 + "int a;", 801, "801 lines")

    def test_functions_over_60_lines(self):
        self.assert_fine("log/long.c", "int a;\n" + function(60) + function(60, "other"))
        self.assert_breach("log/long.c", "int a;\n\n" + function(61), 3, "long_one has 61 lines")
        self.assert_breach("tests/log/long.c", function(10, "short_one") + function(61), 11, "long_one has 61")

    def test_functions_over_60_lines_however_they_are_braced(self):
        body = "\ta++;\n" * 70
        self.assert_breach("log/long.c", "int long_one(int a) {\n" + body + "}\n", 1, "long_one has 72 lines")
        self.assert_breach("log/long.c", "int (*long_one(int a))(int)\n{\n" + body + "}\n", 1, "long_one has")
        self.assert_breach("log/long.c", 'int f(void)\n{\n\treturn "{";\n}\n' + function(61), 5, "long_one has")
        unbalanced = "#if A\nint f(int a)\n{\n#else\nint f(void)\n{\n#endif\n}\n"
        self.assert_breach("log/long.c", unbalanced + function(61), 9, "long_one has")
        self.assert_breach("log/long.c", "#define OPEN \\\n\t{\n" + function(61), 3, "long_one has")
        attribute = "__attribute__((format(printf, 1, 2)))\n"
        self.assert_breach("log/long.c", attribute + function(61), 1, "long_one has 62 lines")

    def test_tables_are_not_functions(self):
        table = "static struct x table[] = {\n" + "\t{f(1), (int)2},\n" * 70 + "};\n"
        self.assert_fine("log/table.c", table)
        self.assert_fine("log/table.c", "struct x {\n" + "\tint (*f)(int a);\n" * 70 + "};\n")

    def test_includes_past_a_door(self):
        self.assert_breach("fs/tree.c", 'int a;\n#include "service/private.h"\n', 2, "private to service/")
        self.assert_breach("cmd/daemon/clogd.c", '#include "fs/node.h"\n', 1, "private to fs/")
        self.assert_breach("bench/append.c", '#include "log/store.h"\n', 1, "private to log/")
        self.assert_fine("log/store.c", '#include "log/index.h"\n')
        self.assert_fine("tests/log/test_store.c", '#include "log/store.h"\n#include "tests/disk/disk.h"\n')

    def test_includes_up_or_sideways(self):
        for room, other in (
            ("log", "service"),
            ("service", "log"),
            ("fs", "cluster"),
            ("fs", "log"),
            ("rpc", "fs"),
            ("cluster", "fs"),
            ("cluster", "auth"),
            ("client", "cluster"),
            ("auth", "observe"),
            ("error", "log"),
            ("service", "gate"),
            ("lib", "gate"),
        ):
            here, there = rules.folder_of(room), rules.folder_of(other)
            include = f'#include "{there}/{other}.h"\n'
            self.assert_breach(f"{here}/one.c", include, 1, f"{here}/ may not depend on {there}/")
        for other in ("cmd", "tests", "bench", "examples"):
            self.assert_breach("fs/one.c", f'#include "{other}/{other}.h"\n', 1, f"private to {other}/")

    def test_includes_in_their_order(self):
        for room, others in (
            ("error", ()),
            ("log", ("error",)),
            ("cluster", ("log", "service", "observe", "tls", "proto", "error")),
            ("fs", ("service", "auth", "observe", "error")),
            ("client", ("service", "tls", "proto", "error")),
            ("cmd", ("cluster", "fs", "rpc", "client", "service", "log", "auth", "observe", "error")),
            ("examples", ("log", "client")),
        ):
            includes = "".join(f'#include "{rules.folder_of(other)}/{other}.h"\n' for other in others)
            self.assert_fine(f"{rules.folder_of(room)}/one.c", includes)

    def test_layers_within_a_room(self):
        self.assert_breach("cluster/machine/one.c", '#include "cluster/state.h"\n', 1, "may not depend on cluster/state.h")
        self.assert_breach("cluster/data/one.c", '#include "cluster/raft/raft.h"\n', 1, "cluster/data/ may not depend")
        self.assert_breach("cmd/tool/one.c", '#include "cmd/options/options.h"\n', 1, "cmd/tool/ may not depend")
        self.assert_fine("cluster/raft/one.c", '#include "cluster/machine/machine.h"\n#include "cluster/message.h"\n')

    def test_only_owners_change_the_fields_of_a_cluster(self):
        for change in ("F = 1", "F.a[i + 1].b |= 2", "F.a++", "--F.a", "memset(&F, 0, 1)", "struct a *a = &F.a"):
            for field, owner, others in (
                ("cluster->appends", "cluster/append", ("cluster", "cluster/peers")),
                ("cluster->commit", "cluster", ("cluster/logs", "cluster/retention")),
                ("cluster->readers", "cluster/readers", ("cluster/core", "cluster/commands", "cluster/queue")),
                ("peer->lost", "cluster/peers", ("cluster", "cluster/members")),
            ):
                text = f"void f(void)\n{{\n\t{change.replace('F', field)};\n}}\n"
                self.assert_fine(owner + "/a.c", text)
                for other in others:
                    self.assert_breach(other + "/a.c", text, 3, f"only the files in {owner}/ change {field}")

    def test_the_core_and_the_commands_change_the_member_itself(self):
        for folder in ("cluster/core", "cluster/commands"):
            self.assert_fine(folder + "/a.c", "void f(void)\n{\n\tcluster->commit = 1;\n}\n")

    def test_everyone_reads_the_fields_of_a_cluster(self):
        for read in ("a = F == 1", "a = F <= 1", "a = F != 1", "a[F.b] = 1", "const struct a *a = &F", "f(&F.a)"):
            self.assert_fine("cluster/a.c", f"void f(void)\n{{\n\t{read.replace('F', 'cluster->logs')};\n}}\n")

    def test_crowded_folders(self):
        self.assertEqual(list(rules.folders([f"log/{i}.c" for i in range(40)] + ["log/a.h", ".ci/run"])), [])
        self.assertIn("log/ has 41 C sources", *rules.folders([f"log/{i}.c" for i in range(41)]))
        self.assertIn("17 folders", *rules.folders([f"{i}/a" for i in range(17)]))

    def test_system_tests_lie_in_folders_and_differ_in_name(self):
        fine = [f"tests/system/{name}" for name in ("meson.build", "a/search_path.py", "b/search_path.py", "a/x.py")]
        self.assertEqual(list(rules.system_tests([*fine, "tests/cmd/x.py"])), [])
        self.assertIn("folder of its subject", *rules.system_tests([*fine, "tests/system/y.js"]))
        self.assertIn("a/x.py has the same name", *rules.system_tests([*fine, "tests/system/b/x.py"]))

    def test_includes_that_are_not_from_the_root(self):
        self.assert_breach("log/store.c", '#include "index.h"\n', 1, "not a path from the root")
        self.assert_breach("log/store.c", '#include "../fs/fs.h"\n', 1, "not a path from the root")
        self.assert_breach("log/store.c", '#include "log/../fs/fs.h"\n', 1, "not a path from the root")
        self.assert_breach("log/store.c", "#include <log/index.h>\n", 1, "in quotes")
        self.assert_breach("log/store.c", "#include HEADER\n", 1, "names its file")

    def test_includes_are_seen_however_they_are_written(self):
        self.assert_breach("log/store.c", '/* why */ #\tinclude /* x */ "fs/fs.h"\n', 1, "may not depend on fs/")
        self.assert_fine("log/store.c", '/*\n#include "fs/fs.h"\n*/\n')

    def test_doors_that_include_what_is_behind_them(self):
        for name in ("uv.h", "fuse_lowlevel.h", "fuse.h", "fuse3/fuse.h"):
            self.assert_breach("fs/fs.h", header("fs/fs.h", f"#include <{name}>"), 3, "a door does not include")
        found = self.breaches({"cluster/cluster.h": header("cluster/cluster.h", "#include <raft.h>")})
        self.assertTrue(any("a door does not include raft.h" in line for line in found), found)
        self.assert_breach("log/log.h", header("log/log.h", '#include "log/store.h"'), 3, "a door includes no private")
        self.assert_fine("fs/node.h", header("fs/node.h", "#include <fuse_lowlevel.h>\n#include <uv.h>"))

    def test_raft_is_included_in_one_file(self):
        self.assert_breach("cluster/append/append.c", "#include <raft.h>\n", 1, "raft.h is included by")
        self.assert_breach("cmd/daemon/clogd.c", '#include <raft.h>\n', 1, "raft.h is included by")
        self.assert_fine("cluster/raft/raft_core.h", header("cluster/raft/raft_core.h", "#include <raft.h>"))
        self.assert_fine("tests/cluster/test_raft.c", "#include <raft.h>\n")
        self.assert_fine("cluster/append/append.c", '#include "cluster/raft/raft.h"\n')

    def test_banned_calls(self):
        for name in ("strcpy", "strcat", "sprintf", "vsprintf", "atoi", "atol", "gets", "strtok", "alloca"):
            self.assert_breach("log/a.c", f"int a;\nint f(void)\n{{\n\treturn {name}(b);\n}}\n", 4, f"{name} is banned")
        self.assert_breach("tests/log/a.c", "#define COPY(a, b) \\\n\tstrcpy\t(a, b)\n", 2, "strcpy is banned")
        self.assert_fine("log/a.c", "int a = snprintf(b) + strtok_r(c) + x.gets(d) + x->gets(e) + my_atoi(f);\n")

    def test_json_is_not_made_by_printf(self):
        for text in r'{\"name\":\"%s\"}', r',\"%s\":%u':
            self.assert_breach("net/http/a.c", f'int a;\nint b = printf("{text}");\n', 2, "write JSON with")
            self.assert_fine("tests/net/a.c", f'int b = printf("{text}");\n')
        self.assert_fine("net/http/a.c", r'int b = printf("expected {\"offset\":N}");' + "\n")

    def test_only_one_folder_looks_at_callers(self):
        for code in '#include "fs/caller/process.h"', 'int a = open("/proc/1/comm");', "int a = programs_have(b);":
            self.assert_breach("fs/keys/a.c", f"int b;\n{code}\n", 2, "only fs/caller/")
            self.assert_fine("fs/caller/a.c", code + "\n")
        self.assert_fine("fs/mount/a.c", 'int a = open("/proc/self/mountinfo");\n')
        self.assert_fine("fs/caller/programs.c", "char *a[] = {" + '"cp",' * 32 + "};\n")
        self.assert_breach("fs/caller/programs.c", "char *a[] = {" + '"cp",' * 33 + "};\n", 1, "no further program")

    def test_only_one_file_answers_the_kernel_with_an_error(self):
        self.assert_breach("fs/keys/a.c", "int a = fuse_reply_err(b, c);\n", 1, "reply_refusal")
        self.assert_fine("fs/reply.c", "int a = fuse_reply_err(b, c);\n")

    def test_typedefs(self):
        self.assert_breach("log/a.c", "int b;\ntypedef struct a a;\n", 2, "typedef")
        self.assert_breach("log/a.c", "typedef struct {\n\tint a;\n} a;\n", 1, "typedef")
        self.assert_breach("log/a.c", "typedef int (*handler)(int a);\n", 1, "typedef")
        self.assert_breach("log/a.c", "typedef int a_cb;\n", 1, "typedef")
        self.assert_fine("log/a.c", "typedef struct x *(*handle_cb)(\n\tint (*a)(int), void *arg);\n")

    def test_names_with_get(self):
        self.assert_breach("log/a.c", "int a;\nstatic int get_size(int a)\n{\n}\n", 2, "get_size")
        self.assert_breach("log/a.h", header("log/a.h", "int log_get_size(int a);"), 3, "log_get_size")
        self.assert_breach("log/a.c", "#define GET_X 1\n#define get_x(a) (a)\n", 2, "get_x")
        self.assert_breach("log/a.c", "struct x {\n\tint (*get_size)(int a);\n};\n", 2, "get_size")
        sentence = "static void others_do_not_get_in(void **state)\n{\n}\n"
        self.assert_fine("tests/fs/a.c", sentence)
        self.assert_breach("fs/a.c", sentence, 1, "others_do_not_get_in")
        self.assert_breach("tests/fs/a.c", "int get_a(void)\n{\n}\n", 1, "get_a")
        self.assert_fine("log/a.c", "int target_size(int a)\n{\n\treturn uv_handle_get_data(a);\n}\n")

    def test_guards(self):
        self.assert_breach("log/store.h", "#ifndef STORE_H\n#define STORE_H\n#endif\n", 1, "CLOG_LOG_STORE_H")
        self.assert_breach("log/store.h", "int a;\n", 1, "CLOG_LOG_STORE_H")
        self.assert_breach("log/store.h", "#pragma once\n", 1, "CLOG_LOG_STORE_H")
        late = "#include <a.h>\n#ifndef CLOG_LOG_STORE_H\n#define CLOG_LOG_STORE_H\n#endif\n"
        self.assert_breach("log/store.h", late, 1, "CLOG_LOG_STORE_H")
        self.assert_fine("tests/log/disk.h", header("tests/log/disk.h", ""))

    def test_doors_without_comments(self):
        for declared in (
            "int log_open(int a);",
            "int log_open(int a,\n\tint b);",
            "struct log_x {\n\tint a;\n};",
            "enum { LOG_A };",
            "#define LOG_A 1",
            "extern int log_level;",
            "static inline int log_a(void)\n{\n\treturn 1;\n}",
        ):
            self.assert_breach("log/log.h", header("log/log.h", declared), 3, "has a comment above it or beside")
            self.assert_breach("log/log.h", header("log/log.h", "/* far */\n\n" + declared), 5, "has a comment")
            self.assert_fine("log/log.h", header("log/log.h", "/* near */\n" + declared))
            self.assert_fine("log/store.h", header("log/store.h", declared))
        beside = "#define LOG_A 1 /* beside */\n#define LOG_B 2"
        self.assert_breach("log/log.h", header("log/log.h", beside), 4, "LOG_B")
        shared = "/* shared */\n#define LOG_A 1\n#define LOG_B 2\n\n#define LOG_C 3"
        self.assert_breach("log/log.h", header("log/log.h", shared), 7, "LOG_C")
        opening = "/* log: a log. */\n#ifndef CLOG_LOG_LOG_H\n#define CLOG_LOG_LOG_H\nint log_open(int a);\n#endif\n"
        self.assert_breach("log/log.h", opening, 4, "has a comment")

    def test_empty_names(self):
        self.assert_breach("log/util.c", "int a;\n", 1, "does not name what it holds")
        self.assert_breach("log/store_helpers.h", header("log/store_helpers.h", ""), 1, "store_helpers.h does not")
        self.assert_breach("tests/common/disk.py", "", 1, "common does not name")
        self.assert_fine("docs/commonplace.md", "miscellany\n")

    def test_places_that_are_no_room(self):
        self.assert_breach("docs/append.c", "int a;\n", 1, "none of them")
        self.assert_breach("append.c", "int a;\n", 1, "none of them")

    def test_sleeps_in_tests(self):
        for call in ("sleep(1)", "usleep (9)", "nanosleep(&t, NULL)", "clock_nanosleep(1, 0, &t, NULL)", "uv_sleep(3)"):
            self.assert_breach("tests/log/a.c", f"int f(void)\n{{\n\treturn {call};\n}}\n", 3, "does not")
            self.assert_fine("cmd/commands/clog.c", f"int f(void)\n{{\n\treturn {call};\n}}\n")
        self.assert_fine("tests/log/a.c", "int a = b->sleep(1) + no_sleep(2); /* sleep(1) */\n")
        for code in ("import time\ntime.sleep(1)\n", "from time import sleep\nsleep(1)\n"):
            self.assert_breach("tests/system/b/a.py", code, 2, "does not sleep")
            self.assert_fine("tests/system/lib/wait.py", code)
            self.assert_fine("dev/wait.py", code)
        self.assert_breach("tests/system/b/a", "#!/usr/bin/python3\nimport time\ntime.sleep(1)\n", 3, "does not sleep")
        self.assert_fine("tests/system/b/a.py", '"""time.sleep(1)"""  # time.sleep(1)\n')
        self.assert_breach("tests/system/b/a.py", "def (:\n", 1, "not Python")

    def test_sleeps_in_shell(self):
        for code in ("sleep 1", "a; sleep 1", "while ! a; do sleep 1; done", "(/bin/sleep 1)", "a && sleep 2"):
            self.assert_breach("tests/system/b/a.sh", f"set -e\n{code}\n", 2, "does not sleep")
            self.assert_breach("tests/system/b/a", f"#!/bin/bash\n{code}\n", 2, "does not sleep")
            self.assert_fine("dev/run", f"#!/bin/bash\n{code}\n")
        self.assert_fine("tests/system/b/a.sh", "# sleep 1\necho no_sleep asleep sleepless\n")

    def test_a_sub_folder_uses_only_what_its_main_header_says(self):
        def found(says, code):
            main = f"/* Frames.\n *\n * {says} */\n" + header("log/frame/frame.h", "")
            return self.breaches({"log/frame/frame.h": main, "log/frame/a.c": code, "log/log.c": function(4, "log_open"),
                                  "log/repair/mend.c": function(4, "mend_all")})

        refused = ["log/frame/a.c:1: log/frame/ may not use log/repair/mend.c: see log/frame/frame.h"]
        self.assertEqual(found("May use: nothing.", "int a = log_open(b.mend_all); /* mend_all() */\n"), [])
        self.assertEqual(found("May use: nothing.", "int a = mend_all(1);\n"), refused)
        self.assertEqual(found("May use: nothing.\n *\n * repair/ calls it.", "void *a = mend_all;\n"), refused)
        self.assertEqual(found("May use: repair/.", "int a = mend_all(1);\n"), [])
        self.assertEqual(found("May use: repair/mend.c.", '#include "log/repair/mend.h"\n'), [])
        self.assertEqual(found("May use: repair/mend.c.", '#include "log/repair/scrub.h"\n'),
                         [refused[0].replace("mend.c", "scrub.h"),
                          "log/frame/frame.h:3: log/frame/ does not use log/repair/mend"])
        self.assertIn("needs a paragraph", found("", "")[0])

    def test_a_new_sub_folder_needs_a_main_header(self):
        for path in ("log/new/a.c", "log/frame/a.c"):
            self.assertIn("needs a main header", self.breaches({path: "int a;\n"})[0])

    def test_the_compiler_chooses_the_order_of_no_two_draws(self):
        def found(statement, path="tests/sim/a.c"):
            others = "int roll(void)\n{\n\treturn dice_next();\n}\nstruct host host = {.random = roll};\n" \
                     "static int own(void)\n{\n\treturn roll();\n}\n"
            return self.breaches({path: f"void f(void)\n{{\n\t{statement}\n}}", "tests/disk/b.c": others})

        for statement in ("g(roll(), 1, roll());", "a = roll() + 2 * (b ? roll() : 0);", "a[roll()] ^= b ? 0 : roll();",
                          "a = (struct a){.b = roll(), .c = {roll()}};", "int a[] = {roll(), host->random()};",
                          "if (roll() < g(dice_next())) a = 1;", "return MIN(roll(), roll());",
                          "(*g)(roll(), roll());"):
            self.assertEqual([line.split(" ")[0] for line in found(statement)], ["tests/sim/a.c:3:"], statement)
        for statement in ("roll(); roll();", "int a = roll(), b = roll();", "g(roll() ? roll() : roll(), h());",
                          "a = roll() && (roll() || roll());", "roll(roll());", "if (roll()) a[roll()] = 1;",
                          "for (a = roll(); roll(); roll()) { roll(); } roll();", "return (roll(), roll());",
                          "if (a) { if (b) { roll(); } } else { roll(); }", "g(own(), own());"):
            self.assertEqual(found(statement), [], statement)
        self.assertEqual(found("g(roll(), roll());", "tests/log/a.c"), [])

    def test_hosts_and_paths(self):
        host, path = "deb.debian" ".org", "/wo" "rk/main"
        self.assert_breach("dev/deps", f"#!/bin/sh\necho http://{host}/debian\n", 2, host)
        self.assert_breach("docs/a.md", "x\ny " + "registry.npm" "js.org\n", 2, "registry's host")
        self.assert_breach("docs/a.md", f"x\n\ncd {path}\n", 3, "path of the machine")
        self.assert_breach("tests/fuzz/corpus/a", b"\xff\n\0-I" + path.encode() + b"\xfe", 2, "path of the machine")
        self.assert_fine("docs/a.md", "https://www.debian.org/ ./work and networks/work.md\n")

    def test_files_that_are_not_text(self):
        self.assert_fine("tests/fuzz/corpus/store/1", bytes(range(256)))
        self.assert_fine("log/a.c", b'/* caf\xe9 */\nstatic const char *a = "\xff\xfe";\n')

    def test_the_command_says_what_is_wrong(self):
        command = [sys.executable, "-B", os.path.join(os.path.dirname(os.path.abspath(__file__)), "style.py")]
        with tempfile.TemporaryDirectory(prefix="clog-style-") as root:
            empty = subprocess.run(command + [root], capture_output=True, text=True)
            self.assertEqual((empty.returncode, "no files to look at" in empty.stdout), (1, True))
            os.mkdir(os.path.join(root, "log"))
            path = os.path.join(root, "log", "a.c")
            with open(path, "w") as file:
                file.write("int a;\n")
            good = subprocess.run(command + [root], capture_output=True, text=True)
            self.assertEqual((good.returncode, good.stdout), (0, "1 files, 0 breaches\n"))
            with open(path, "a") as file:
                file.write("int b = atoi(c);\n")
            bad = subprocess.run(command + [root], capture_output=True, text=True)
            self.assertEqual((bad.returncode, bad.stdout), (1, "log/a.c:2: atoi is banned\n1 files, 1 breaches\n"))

    def test_what_git_ignores_is_not_looked_at(self):
        with tempfile.TemporaryDirectory(prefix="clog-style-") as root:
            subprocess.run(["git", "init", "-q", root], check=True)
            for path, text in ((".gitignore", "/build*/\n"), ("build/a.c", "int a;\n"), ("log/a.c", "int a;\n")):
                os.makedirs(os.path.dirname(os.path.join(root, path)), exist_ok=True)
                with open(os.path.join(root, path), "w") as file:
                    file.write(text)
            self.assertEqual(style.tracked(root), [".gitignore", "log/a.c"])


if __name__ == "__main__":
    unittest.main()
