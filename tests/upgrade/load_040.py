"""under_load.py from 0.4.0, whose highest level is 4.

    load_040.py build/cmd/clogd
"""

import under_load
import versions


class UnderLoad(under_load.UnderLoad):
    top_level = 4


if __name__ == "__main__":
    versions.main("0.4.0")
