"""The pages of the manual, and the commands that they show.

An indented block holds commands, and a test runs them. Everything else (syntax, output, the text of a file) is fenced.
A block whose first line begins with `$ ` is a transcript: what follows a command is its stdout and stderr, as a
person sees them. Transcripts run at one member: the README and the guide share theirs, and each other page gets a new
one. Every other block has a comment before it that says where it runs:

    <!-- run: member -->                    at the page's member, in order with the transcripts (test_commands.py)
    <!-- run: n1 -->                        on that machine of the guide's cluster, by MachinesTest.follow (machines.py)
    <!-- run: tests/system/http/proxies.py -->   by that test, which takes it from the page
    <!-- not run: the reason -->
"""

import glob
import os
import re

ROOT = os.path.realpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
PAGES = sorted(glob.glob("*.md", root_dir=ROOT) + glob.glob("docs/**/*.md", root_dir=ROOT, recursive=True))
MACHINES = ("n1", "n2", "n3", "n4", "admin")
NOT_RUN = "not run"
MARK = re.compile(r"<!-- (?:run: (\S+)|not run: .+) -->$")


def text(path):
    """A file of the checkout."""
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


def sources(*patterns):
    """The files that match, joined."""
    paths = [path for pattern in patterns for path in sorted(glob.glob(pattern, root_dir=ROOT, recursive=True))]
    return "\n".join(text(path) for path in paths)


def reference(name):
    """A page of the reference."""
    return text(f"docs/reference/{name}.md")


def rows(name, heading):
    """The cells of the tables directly under a heading, without their heads."""
    section = re.search(rf"^#+ {re.escape(heading)}\n(.*?)(?=^#|\Z)", reference(name), re.M | re.S)[1]
    body = re.sub(r"^\|.*\n\| --- .*\n", "", section, flags=re.M)
    return [[cell.strip() for cell in line.split("|")[1:-1]] for line in body.splitlines() if line.startswith("|")]


def guide():
    """The guide's pages, in the order of their links to the next one."""
    page = "docs/guide/install.md"
    yield page
    while link := re.search(r"^Next: \[.*\]\((.*)\)", text(page), re.M):
        page = "docs/guide/" + link.group(1)
        yield page


def headings(page):
    """What the fragment of a link to it may be."""
    lines = re.findall(r"^#+ (.*)$", re.sub(r"```.*?```", "", text(page), flags=re.S), re.M)
    return {re.sub(r"[^\w\- ]", "", line.lower()).replace(" ", "-") for line in lines}


def sections(page):
    """The indented blocks of a page, each with its heading and its place (None where it has no comment)."""
    heading, place, lines = None, None, []
    for line in re.sub(r"^```.*?^```", "fenced", text(page), flags=re.S | re.M).splitlines() + ["end"]:
        if line.startswith("    ") or (lines and not line):
            lines.append(line[4:])
            continue
        if lines:
            yield heading, place, "\n".join(lines).rstrip()
            place, lines = None, []
        if mark := MARK.match(line):
            place = mark.group(1) or NOT_RUN
        elif line.startswith("#"):
            heading = line.lstrip("# ")


def blocks(page, heading=None):
    """The indented blocks of a page, or those directly under a heading, each with its place."""
    return [(place, block) for under, place, block in sections(page) if heading in (None, under)]


def program(page, mark):
    """The fenced program with these words in it."""
    found, = [source for source in re.findall(r"^```\w+\n(.*?)^```", text(page), re.S | re.M) if mark in source]
    return found


def commands(block):
    """The commands of a transcript, each with the lines that it shows."""
    shown = []
    for line in block.splitlines():
        if line.startswith("$ ") and shown and re.fullmatch(r"\w+=\$\(.*\)", shown[-1][0]):
            shown[-1] = (f"{shown[-1][0]}\n{line[2:]}", [])  # each command gets a new shell, which lacks the variable
        elif line.startswith("$ "):
            shown.append((line[2:], []))
        else:
            shown[-1][1].append(line)
    return shown


def at_a_member(page):
    """What a page has done at one member: scripts with the lines that they show, or None where it does not say."""
    for place, block in blocks(page):
        if block.startswith("$ ") and place in (None, "member"):
            yield from commands(block)
        elif place == "member":
            yield block, None
