"""Installs the manual with every file that it links to. Each keeps its path in the checkout, so the links work.

    install_manual.py FOLDER     meson install runs it; FOLDER is relative to the prefix, or absolute
"""

import os
import re
import shutil
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parent.parent
PAGES = ["README.md", "CHANGELOG.md", "SECURITY.md", "docs/guide", "docs/operate", "docs/reference", "docs/internals"]
# The recipes for monitoring and Kubernetes use these folders without linking to them.
USED = ["deploy/grafana", "deploy/helm", "deploy/kubernetes", "deploy/prometheus"]


def files() -> set[Path]:
    """The manual's files. A link that leads nowhere does not fail an installation: tests/docs reports it."""
    found: set[Path] = set()
    waiting = [ROOT / name for name in PAGES + USED]
    while waiting:
        path = waiting.pop().resolve()
        if path in found or ROOT not in path.parents or path.name == "__pycache__":
            continue
        if path.is_dir():
            waiting += path.iterdir()
        elif path.is_file():
            found.add(path)
            if path.suffix == ".md":
                links = re.findall(r"\]\(([^)#:\s]+)[)#]", path.read_text(encoding="utf-8"))
                waiting += [path.parent / link for link in links]
    return found


def install(folder: Path) -> None:
    os.umask(0o022)
    for path in files():
        copy = folder / path.relative_to(ROOT)
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(path, copy)


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    if os.path.isabs(sys.argv[1]):
        install(Path(os.environ.get("DESTDIR", "") + sys.argv[1]))
    else:
        install(Path(os.environ["MESON_INSTALL_DESTDIR_PREFIX"], sys.argv[1]))
