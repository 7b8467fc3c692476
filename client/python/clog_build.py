"""Builds the package for pip (PEP 517).

pip would have to download any other backend, and setuptools writes into the source folder. This one also works without
a network, and from the installed manual, which is read-only.
"""

import base64
import hashlib
import io
import tarfile
import tomllib
import zipfile
from pathlib import Path

PROJECT = tomllib.loads(Path("pyproject.toml").read_text(encoding="utf-8"))["project"]
STEM = f"{PROJECT['name'].replace('-', '_')}-{PROJECT['version']}"
SOURCES = {path.as_posix(): path.read_bytes() for path in [*sorted(Path("clog").glob("*.py")), Path("clog/py.typed")]}
FIELDS = {"Name": "name", "Version": "version", "Summary": "description", "License-Expression": "license",
          "Requires-Python": "requires-python"}
METADATA = "".join(["Metadata-Version: 2.4\n", *(f"{field}: {PROJECT[key]}\n" for field, key in FIELDS.items()),
                    *(f"Classifier: {text}\n" for text in PROJECT["classifiers"])]).encode()
WHEEL = b"Wheel-Version: 1.0\nGenerator: clog_build\nRoot-Is-Purelib: true\nTag: py3-none-any\n"


def build_wheel(wheel_directory: str, config_settings: object = None, metadata_directory: object = None) -> str:
    info, name, record = STEM + ".dist-info", STEM + "-py3-none-any.whl", ""
    with zipfile.ZipFile(Path(wheel_directory, name), "w") as wheel:
        for path, data in (SOURCES | {info + "/METADATA": METADATA, info + "/WHEEL": WHEEL}).items():
            wheel.writestr(zipfile.ZipInfo(path), data)
            digest = base64.urlsafe_b64encode(hashlib.sha256(data).digest()).decode().rstrip("=")
            record += f"{path},sha256={digest},{len(data)}\n"
        wheel.writestr(zipfile.ZipInfo(info + "/RECORD"), f"{record}{info}/RECORD,,\n")
    return name


def build_sdist(sdist_directory: str, config_settings: object = None) -> str:
    tools = {path: Path(path).read_bytes() for path in ("pyproject.toml", "clog_build.py")}
    with tarfile.open(Path(sdist_directory, STEM + ".tar.gz"), "w:gz") as archive:
        for path, data in (SOURCES | tools | {"PKG-INFO": METADATA}).items():
            entry = tarfile.TarInfo(f"{STEM}/{path}")
            entry.size = len(data)
            archive.addfile(entry, io.BytesIO(data))
    return STEM + ".tar.gz"
