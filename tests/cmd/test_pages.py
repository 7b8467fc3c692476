"""The man pages, the help, the completion and the example configuration describe the options that the programs have."""

import os
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

CLOGD = os.path.abspath(sys.argv[1])
CLOG = os.path.join(os.path.dirname(CLOGD), "clog")
DOCS = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", "docs")

sys.path.append(DOCS)
import commands  # noqa: E402  # it reads the table of clog's commands

TABLE = commands.Table(commands.read(commands.TABLE))
COMMANDS = [command.name for command in TABLE.commands]
# The words for each page of the help.
PAGES = [[command.name, *verb] for command in TABLE.commands for verb in [[], *([each.word] for each in command.verbs)]]


def text(name):
    with open(os.path.join(DOCS, name), encoding="utf-8") as file:
        return file.read()


def options(words):
    return set(re.findall(r"--[a-z][a-z-]*", words))


def listed(program):
    """The options that --help lists."""
    return options(subprocess.run([program, "--help"], stdout=subprocess.PIPE, check=True, timeout=30, text=True).stdout)


def printed(*words):
    return subprocess.run([CLOG, *words], stdout=subprocess.PIPE, check=True, timeout=30, text=True).stdout


def described(page):
    """The options of a page in mdoc."""
    found = set()
    for line in text(page).splitlines():
        if line.startswith(".") and not line.startswith((".Bl", ".Bd")):
            found |= {"-" + word for word in re.findall(r"(?<=\s)-[a-z][a-z-]*", line)}
    return found


def completed(*words):
    """What bash offers after these words, the last of which is begun."""
    script = f'. "{DOCS}/clog.bash"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _$1; printf "%s\\n" "${{COMPREPLY[@]}}"'
    return subprocess.run(["bash", "-c", script, "-", *words], stdout=subprocess.PIPE, check=True, timeout=30,
                          text=True).stdout.split()


class Example(unittest.TestCase):
    """deploy/systemd/clogd.yaml, which the package installs as the configuration."""

    def setUp(self):
        self.example = text("../deploy/systemd/clogd.yaml")

    def test_it_has_a_key_for_every_option(self):
        keys = re.findall(r"^#?([a-z][a-z0-9-]*):", self.example, re.M)
        known = listed(CLOGD) - {"--background", "--check", "--config", "--help", "--reload", "--version"}
        self.assertEqual(sorted("--" + key for key in keys), sorted(known))

    def test_clogd_takes_all_of_it(self):
        everything = re.sub(r"^#([a-z][a-z0-9-]*:)", r"\1", self.example, flags=re.M)
        with tempfile.NamedTemporaryFile("w", suffix=".yaml") as file:
            file.write(everything.replace("owner: clog:clog", "owner: root:root"))
            file.flush()
            # It looks at the folders after the options, and before it touches anything.
            refused = subprocess.run([CLOGD, "--config", file.name, "--data", "/nowhere", "--mount", "/nowhere"],
                                     stderr=subprocess.PIPE, timeout=30, text=True, check=False)
        self.assertIn("--data and --mount cannot be the same folder", refused.stderr)


class Pages(unittest.TestCase):
    def test_the_pages_have_the_options_that_help_lists(self):
        self.assertEqual(listed(CLOGD) - described("clogd.8"), set())

    def test_each_command_has_its_own_help_with_an_example(self):
        for page in PAGES:
            said = {printed("help", *page), printed("--server", "x:1", *page, "--help")}
            self.assertEqual(len(said), 1)
            own, example = said.pop().split("\nExample:\n")
            self.assertRegex(own, rf"\Aclog {' '.join(page)}: ")
            self.assertRegex(example, rf"clog .*\b{' '.join(page)}\b")
            self.assertLessEqual(options(example), options(own))
            self.assertEqual(set(re.findall(r"^(?:Usage:| ) clog (\w+)", own, re.M)), {page[0]})

    def test_each_help_fits_a_screen(self):
        for page, height, width in [([], 36, 80), *((page, 40, 100) for page in [["options"], *PAGES])]:
            lines = printed("help", *page).splitlines()
            self.assertLessEqual(len(lines), height, page)
            self.assertLessEqual(max(map(len, lines)), width, page)
            self.assertNotIn("clog", [line.strip() for line in lines], page)

    def test_the_overview_has_a_line_for_each_command(self):
        self.assertEqual([*re.findall(r"^.{8} ([a-z]+)  ", printed("--help"), re.M), "help", "version"], COMMANDS)

    def test_the_pages_have_no_others(self):
        self.assertEqual(described("clogd.8") - listed(CLOGD), set())

    def test_the_files_that_are_made_from_the_table_of_commands_are_up_to_date(self):
        done = subprocess.run([sys.executable, "-B", os.path.join(DOCS, "commands.py"), "--check"],
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT, timeout=30, text=True, check=False)
        self.assertEqual(done.returncode, 0, done.stdout)

    def test_a_new_option_is_one_row(self):
        row = 'OPTION(TOKEN_NOTE, "note", \'z\', "old|new", "is remembered")\n'
        table = commands.Table(commands.read(commands.TABLE).replace("OPTION(TOKEN_TTL,", row + "OPTION(TOKEN_TTL,"))
        made = {path: make(table, commands.read(path)) for path, make in commands.FILES.items()}
        self.assertRegex(commands.help_source(table),
                         r"clog token create .*(\n.*)?\[-z old\|new \| --note old\|new\]")
        self.assertRegex(commands.help_source(table), r"-z, --note old\|new +is remembered")
        self.assertRegex(made["docs/clog.1"], r"\.It Fl z .* Fl -note .*\nIs remembered")
        self.assertRegex(made["docs/clog.bash"], r"token/\*\) .* -z --note ")
        self.assertRegex(made["docs/clog.bash"], r"-z \| --note\) .*'old new'")
        self.assertIn(r"`token create --note old\|new` | is remembered |", made["docs/reference/clog.md"])

    @unittest.skipUnless(shutil.which("groff"), "there is no groff")
    def test_the_pages_are_mdoc(self):
        for page in ("clog.1", "clogd.8"):
            done = subprocess.run(["groff", "-mdoc", "-Tascii", "-ww", os.path.join(DOCS, page)], stdout=subprocess.PIPE,
                                  stderr=subprocess.PIPE, timeout=60, check=True, text=True)
            self.assertEqual(done.stderr, "")

    def test_the_completion_offers_what_there_is(self):
        offered = set(completed("clog", ""))
        self.assertEqual(offered - options(" ".join(offered)), set(COMMANDS))
        for page in PAGES:
            offered |= set(completed("clog", *page, "")) | set(completed("clog", *page, "x", ""))
        self.assertEqual({word for word in offered if word.startswith("--")},
                         options("".join(printed("help", *page) for page in PAGES)))
        self.assertEqual(set(completed("clogd", "-")), listed(CLOGD))

    def test_the_completion_knows_what_comes_before(self):
        self.assertEqual(completed("clog", "--server", "x:1", "ta"), ["tail"])
        self.assertEqual(completed("clog", "token", "re"), ["revoke"])
        self.assertEqual(completed("clog", "token", "create", "x", "--grant", "pro"), ["produce"])
        self.assertEqual(completed("clog", "append", "--l"), ["--lines"])
        self.assertEqual(completed("clog", "tail", "-n"), ["-n"])
        self.assertEqual(completed("clog", "log", "--compact", "yes", "cr"), ["create"])


if __name__ == "__main__":
    sys.argv = sys.argv[:1]
    unittest.main(verbosity=2)
