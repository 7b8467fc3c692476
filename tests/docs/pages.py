"""The pages of the manual, and the commands that they show.

A block of commands is run when its first line begins with `$ ` (a transcript: what follows a command is its output),
or when a comment before it says where: `<!-- run: n1 -->`.
"""

import os
import re

ROOT = os.path.realpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", ".."))
PAGES = ["README.md", "CONTRIBUTING.md"] + sorted(
    "docs/" + name for name in os.listdir(os.path.join(ROOT, "docs")) if name.endswith(".md"))
MARK = re.compile(r"<!-- run: (\w+) -->$")


def text(path):
    """A file of the checkout."""
    with open(os.path.join(ROOT, path), encoding="utf-8") as file:
        return file.read()


def headings(page):
    """What the fragment of a link to it may be."""
    lines = re.findall(r"^#+ (.*)$", re.sub(r"```.*?```", "", text(page), flags=re.S), re.M)
    return {re.sub(r"[^\w\- ]", "", line.lower()).replace(" ", "-") for line in lines}


def blocks(page):
    """The indented blocks of a page, each with where it is run (None: nowhere)."""
    place, lines = None, []
    for line in text(page).splitlines() + ["end"]:
        if line.startswith("    ") or (lines and not line):
            lines.append(line[4:])
            continue
        if lines:
            yield place, "\n".join(lines).rstrip()
            place, lines = None, []
        mark = MARK.match(line)
        if mark:
            place = mark.group(1)


def commands(block):
    """The commands of a transcript, each with the lines that it shows."""
    shown = []
    for line in block.splitlines():
        if line.startswith("$ "):
            shown.append((line[2:], []))
        else:
            shown[-1][1].append(line)
    return shown


def at_a_member(page):
    """What a page has done at one member: scripts with the lines that they show, or None where it does not say."""
    for place, block in blocks(page):
        if block.startswith("$ "):
            yield from commands(block)
        elif place == "member":
            yield block, None


def on_machines(page):
    """The scripts that a page has run on machines, by their names."""
    return [(place, block) for place, block in blocks(page) if place not in (None, "member", "tarball")]
