"""What the package and the tarball must have of the manual. tests/docs checks the headings that links name."""

import gzip
import os
import re
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "docs"))

from pages import PAGES, ROOT  # noqa: E402

CITATION = re.compile(r"(?:file:\S*/share/doc/clog/)?([\w/-]+\.md)")


def read(path):
    return (gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes()).decode()


def citing(top, prefix, shell):
    """The texts that must cite a page and say where the manual is, by name."""
    commands = re.findall(r"^\w* +([a-z]+)  +[A-Z]", shell("clog help"), re.M)
    if len(commands) < 20:
        raise AssertionError(f"clog help lists only {commands}")
    details = {command: shell("clog help " + command) for command in commands}
    texts = {"clog help " + command: text for command, text in details.items() if ".md" in text}
    texts |= {command: shell(command) for command in ("clog help", "clogd --help", "clog help acl")}
    for pattern in ("share/man/man1/clog.1*", "share/man/man8/clogd.8*", "share/doc/clog/examples/clogd.yaml",
                    "share/doc/clog/examples/mount.conf", "share/doc/clog/examples/after-clog.conf",
                    "share/doc/clog/examples/history.conf"):
        path, = Path(top + prefix).glob(pattern)
        texts[pattern] = read(path)
    for unit in ("clogd.service", "clog-mount@.service", "clog-mount-settings@.service", "clog-history.service",
                 "clog-history.timer"):
        places = [Path(top + place, "lib/systemd/system", unit) for place in (prefix, "")]
        texts[unit] = read(next(filter(Path.exists, places)))
    return texts


def faults(top, prefix, shell):
    manual = Path(top + prefix, "share/doc/clog")
    pages = [page for page in PAGES if page.startswith("docs/")] + ["README.md", "CHANGELOG.md", "SECURITY.md"]
    for page in pages:
        if not (manual / page).is_file() or read(manual / page) != read(Path(ROOT, page)):
            yield f"{page} is missing or changed"
    for page in manual.rglob("*.md"):
        for link in re.findall(r"\]\((?!\w+:)([^)#\s]+)", read(page)):
            target = Path(os.path.normpath(page.parent / link))
            if manual not in target.parents or not target.exists():
                yield f"{page.relative_to(manual)} links to {link}, which is missing"
    texts = citing(top, prefix, shell)
    for name, text in texts.items():
        if not CITATION.search(text):
            yield f"{name} cites no page"
        if (f"file:{prefix}" if name.endswith((".service", ".timer")) else "/usr") + "/share/doc/clog" not in text:
            yield f"{name} does not say where the manual is"
    texts["the alerts"] = read(manual / "deploy/prometheus/clog.rules.yml")
    for name, text in texts.items():
        for page in CITATION.findall(text):
            if not (manual / page).is_file():
                yield f"{name} cites {page}, which is missing"


def check(machine, prefix):
    """Fails with all that is wrong with the manual of an installation on a scratch machine."""
    if found := list(faults(machine.path(""), prefix, machine.shell)):
        raise AssertionError("\n" + "\n".join(found))
