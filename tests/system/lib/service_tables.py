"""The tables of settings in service/, so that tests cover a new row without being changed."""

import pathlib
import re


def table(header, beginning, pattern):
    """What the pattern finds in a paragraph of a header."""
    text = (pathlib.Path(__file__).resolve().parents[3] / "service" / header).read_text()
    rows = re.findall(pattern, re.sub(r"(?s)/\*.*?\*/", "", text.split(beginning, 1)[1].split("\n\n")[0]))
    assert rows, beginning
    return rows


LOG_FLAGS, READER_FLAGS = (table("flags.h", f"#define SERVICE_{owner}_FLAGS", r"FLAG\(\w+, (\w+)")
                           for owner in ("LOG", "READER"))
