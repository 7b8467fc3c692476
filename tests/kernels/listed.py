"""Each case that asks for the kernel's version runs under an old kernel, and each case that is listed for one exists.

    listed.py 'SCRIPT [CASE...]'...      the rows of meson.build
"""

import pathlib
import re
import sys

SYSTEM = pathlib.Path(__file__).resolve().parents[1] / "system"
VERSION = r"RELEASE [<>]"


def cases(text):
    """Yields the name and the text of each case in a script."""
    for group in re.split(r"^(?=\w)", text, flags=re.M):
        for method in re.split(r"^    def ", group, flags=re.M)[1:]:
            if method.startswith("test_"):
                yield re.match(r"class (\w+)", group)[1] + "." + method.partition("(")[0], method


def main():
    texts = {path.stem: path.read_text(encoding="utf-8") for path in SYSTEM.glob("*/*.py")}
    constants = re.findall(rf"^([A-Z_]+) = .*{VERSION}", "".join(texts.values()), re.M)
    assert "RESENDS" in constants, constants
    asks = re.compile("|".join([VERSION, *constants]))
    listed = {f"{script}.{name}".rstrip(".") + "."
              for script, *names in map(str.split, sys.argv[1:]) for name in names or [""]}
    known = {f"{script}.{name}.": body for script, text in texts.items() for name, body in cases(text)}
    faults = [f"{name[:-1]} does not exist" for name in listed if not any(one.startswith(name) for one in known)]
    faults += [f"{name[:-1]} depends on the kernel's version: list it in tests/kernels/meson.build"
               for name, body in known.items() if asks.search(body) and not name.startswith(tuple(listed))]
    sys.exit("\n".join(faults) or 0)


if __name__ == "__main__":
    main()
