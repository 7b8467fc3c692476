"""Importing this module puts lib/ and the other folders of tests/system on Python's search path.

Each folder has a symbolic link to it, and each test imports it first. A test then runs as a plain script, and imports
shared modules and other tests by their bare names. So no two files in these folders may have the same name.
A new folder needs the link: ln -s ../lib/search_path.py tests/system/FOLDER/
"""

import pathlib
import sys

LIB = pathlib.Path(__file__).resolve().parent
sys.path[1:1] = [str(link.parent) for link in sorted(LIB.parent.glob("*/search_path.py"))]
