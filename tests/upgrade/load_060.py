"""under_load.py from 0.6.0.

    load_060.py build/cmd/clogd
"""

import versions
from under_load import UnderLoad  # noqa: F401

if __name__ == "__main__":
    versions.main("0.6.0")
