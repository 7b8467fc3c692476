"""The pages' links lead somewhere, and the names in them are those of the code."""

import os
import re
import subprocess
import sys
import unittest

from pages import PAGES, ROOT, headings, text

sys.path.append(os.path.join(ROOT, "docs"))
import commands  # noqa: E402  # it reads the table of clog's commands
import errors  # noqa: E402  # it makes docs/reference/errors.md
import events  # noqa: E402  # it makes docs/reference/events.md

CLOGD = os.path.abspath(sys.argv[1])
SOURCES = (".c", ".h", ".py", ".proto", ".build", ".html", "")  # the last one: the scripts of dev/ and bench/
EVENT = re.compile(r"(?:observe_event(?:_fields)?|event_format)\(([^;]*?),\s*"
                   r"((?:&?OBSERVE_(?:TEXT|NUMBER)|fields)[^;]*);", re.S)
MODULES = sorted({"base", "net"} |
                 {entry.name for entry in os.scandir(ROOT) if os.path.exists(f"{entry.path}/meson.build")})


def source_files():
    """The files of code."""
    for folder in [module for module in MODULES if module != "docs"] + ["dev"]:
        for place, folders, names in os.walk(os.path.join(ROOT, folder)):
            folders[:] = [name for name in folders if name not in ("corpus", "__pycache__", "node_modules")]
            for name in names:
                if os.path.splitext(name)[1] in SOURCES:
                    yield os.path.relpath(os.path.join(place, name), ROOT)


CODE = {path: text(path) for path in source_files()}
STEMS = {folder + "/" + os.path.splitext(os.path.basename(path))[0] for path in CODE for folder in path.split("/")[:-1]}
# What the code says, the names of files, and those of tests, such as log_crash for tests/log/crash_test.c.
WORDS = set(re.findall(r"\w+", "\n".join([*CODE.values(), *STEMS]))) | {
    stem.removesuffix("_test").replace("/", "_") for stem in STEMS}
FOREIGN = {"sys_admin", "linux_immutable",
           "CMOCKA_TEST_ABORT", "ec_paramgen_curve", "--cpp", "--gdb", "--cert", "--key", "group_wait", "--from-file",
           "--reset-then-reuse-values", "--set-json", "--raw", "--ignore-not-found", "--no-mmap",
           "--wait", "--replicas", "--for", "--timeout", "--strip-components",
           "--no-overwrite-dir", "--force-confold", "--branch", "--enable-static", "--disable-shared", "--disable-uv",
           "--subnet", "--network", "--rm", "--now", "--only-values", "SASL_PLAINTEXT",
           "--retry-max-time", "--retry-all-errors", "--retry-delay",
           "POD_NAME", "YOUR_IMAGE"}  # names of others' programs


def spans(page):
    """The pieces of code in a page: between backticks, and the lines of its blocks."""
    prose = re.sub(r"```.*?```", "", text(page), flags=re.S).replace("\\|", "|")
    lines = re.findall(r"^    (.*)$", prose.replace("\\\n", " "), re.M)
    return re.findall(r"`([^`\n]+)`", re.sub(r"^    .*$", "", prose, flags=re.M)) + lines


def options(words):
    return set(re.findall(r"(?<![\w-])--[a-z][a-z-]*", words))


def listed(program):
    """The options that --help lists."""
    return options(subprocess.run([program, "--help"], capture_output=True, check=True, timeout=30, text=True).stdout)


def declared():
    """The options of all commands of clog. Its parser and its help are made from the same table."""
    table = commands.Table(commands.read(commands.TABLE))
    rows = [*table.common.values(), *(option for command in table.commands for option in command.options)]
    return {spelling for option in rows for spelling in option.spellings} | set(commands.BUILT_IN)


def value(name):
    """What a constant of the code is."""
    source = next(source for source in CODE.values() if f"#define {name} " in source)
    words = re.search(rf"#define {name} +([^/\n]*)", source).group(1)
    words = re.sub(r"[A-Z]\w+", lambda match: str(value(match.group())), re.sub(r"(?<=\d)u\b", "", words))
    return eval(words, {"__builtins__": {}})  # pylint: disable=eval-used


class Names(unittest.TestCase):
    def test_links_lead_somewhere(self):
        for page in PAGES:
            for target in re.findall(r"\]\(([^)\s]+)\)", text(page)):
                path, _, fragment = target.partition("#")
                path = os.path.normpath(os.path.join(os.path.dirname(page), path)) if path else page
                with self.subTest(page=page, target=target):
                    self.assertTrue(os.path.exists(os.path.join(ROOT, path)), "there is no such file")
                    if fragment:
                        self.assertIn(fragment, headings(path))

    def test_other_files_cite_pages_that_exist(self):
        cited = subprocess.run(["grep", "-rIoE", "--exclude-dir=node_modules", "--exclude=test_style.py",
                                r"docs/[a-z/-]+\.md(#[a-z0-9-]+)?", *MODULES, "dev", "deploy", "debian"],
                               cwd=ROOT, capture_output=True, check=True, text=True)
        for line in sorted(set(cited.stdout.splitlines())):
            page, _, fragment = line.partition(":")[2].partition("#")
            with self.subTest(line=line):
                self.assertIn(page, PAGES)
                self.assertTrue(not fragment or fragment in headings(page), "the page has no such heading")

    def test_the_readme_leads_to_a_list_of_all_pages(self):
        self.assertIn("](docs/README.md)", text("README.md"))
        links = re.findall(r"\]\(([\w./-]+\.md)\)", text("docs/README.md"))
        linked = {os.path.normpath("docs/" + link) for link in links}
        self.assertEqual(set(PAGES) - linked, {"README.md", "docs/README.md"})

    def test_the_manual_stays_short(self):
        """Words are counted as by wc."""
        self.assertLessEqual(sum(len(text(page).split()) for page in PAGES if page.startswith("docs/")), 100_000)

    def test_options_are_those_of_the_programs(self):
        known = {"clogd": listed(CLOGD), "clog": declared()}
        others = options("\n".join(CODE.values())) | known["clogd"] | known["clog"] | FOREIGN
        for page in PAGES:
            for span in spans(page):
                used = re.match(r"(?:\$ )?(?:.*\| )?(clogd?) ", span)
                with self.subTest(page=page, code=span):
                    self.assertEqual(options(span.split(" #")[0]) - (known[used.group(1)] if used else others), set())
        described = re.findall(r"^\| (`--.*?) \|", text("docs/reference/clogd.md"), re.M)
        self.assertEqual(options(" ".join(described)), known["clogd"])

    def test_the_table_of_events_has_those_that_are_sent(self):
        table = {event.name: event for event in events.events()}
        sent, fields = {}, {}
        for path in CODE:
            for head, rest in [] if path.startswith("tests/") else EVENT.findall(CODE[path]):
                levels = {level[0].lower() for level in re.findall(r"OBSERVE_([A-Z]+)", head)} - {"d"}
                for name in re.findall(r'"(\w+)"', head) if levels else []:
                    sent[name] = sent.get(name, set()) | levels
                    fields[name] = fields.get(name, set()) | set(re.findall(r'OBSERVE_(?:TEXT|NUMBER)\("(\w+)"', rest))
        self.assertGreater(len(sent), 40)
        self.assertEqual(set(table), set(sent), "base/observe/events.def has one row for each event of the code")
        for name, event in table.items():
            with self.subTest(event=name):
                self.assertLessEqual(set(event.levels), sent[name])
                self.assertLessEqual(fields[name], set(event.fields))
                self.assertLessEqual(set(event.fields), WORDS)

    def test_the_table_of_metrics_has_all_that_members_tell(self):
        table = {metric.name for metric in events.metrics()}
        told = set(re.findall(r'add(?:_labelled)?\(&?\w+, "(\w+)"', CODE["service/figures.c"]))
        self.assertGreater(len(told), 15)
        self.assertLessEqual({"clog_" + name for name in told}, table)

    def test_the_page_of_events_is_made_from_the_tables(self):
        page = text("docs/reference/events.md")
        self.assertEqual(page, events.page(page), "run docs/events.py")

    def test_making_a_page_keeps_its_hand_written_tables(self):
        own = "| a |\n| --- |\n| b |\n"
        page = f"# Page\n\n{own}\n## Made\n\n| old |\n| --- |\n\n{own}\n## Other\n\n{own}"
        self.assertEqual(events.fill_tables(page, {"## Made": ["| new |", "| --- |"]}), page.replace("old", "new"))

    def test_constants_have_the_values_that_the_pages_say(self):
        units = {"": 1, "ms": 1, "s": 1000, "KiB": 1 << 10, "MiB": 1 << 20}
        told = re.findall(r"^\| `([A-Z_]+)` \| ([\d,]+) ?(\w*) \|", text("docs/internals/protocol.md"), re.M)
        self.assertGreaterEqual(len(told), 3)
        for name, number, unit in told:
            with self.subTest(name=name):
                self.assertEqual(value(name), int(number.replace(",", "")) * units[unit])

    def test_constants_files_and_other_names_are_in_the_code(self):
        known = WORDS | FOREIGN | {row.name for row in (*events.metrics(), *errors.refusals())}
        for page in PAGES:
            for span in spans(page):
                with self.subTest(page=page, code=span):
                    for name in re.findall(r"(?<![\w./-])[A-Za-z]\w*_\w+(?![\w/-])", span):
                        self.assertTrue(name in known, f"{name} is not in the code")
                    for path in re.findall(r"(?<![\w./-])(\w+/[\w./-]*\w)(?![*<\w])", span):
                        if path.split("/")[0] in MODULES + ["dev"] and "." in path:
                            self.assertTrue(os.path.exists(os.path.join(ROOT, path)), f"there is no {path}")


if __name__ == "__main__":
    sys.argv = sys.argv[:1]
    unittest.main(verbosity=2)
