"""under_load.py from 0.7.0.

    load_070.py build/cmd/clogd
"""

import versions
from under_load import UnderLoad  # noqa: F401

if __name__ == "__main__":
    versions.main("0.7.0")
