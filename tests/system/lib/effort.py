"""How much a test does. There are three efforts, and each includes the one before it.

    usual             dev/test
    CLOG_THOROUGH=1   dev/soak release: every case, in all its rounds
    CLOG_SOAK=1       dev/soak HOURS: many more rounds, and sizes as in production

Only an amount may depend on CLOG_SOAK. A case or an assertion that did so would not run before a release.
"""

import ctypes
import os
import unittest

M_PERTURB = -6


def soak():
    return os.environ.get("CLOG_SOAK") == "1"


def thorough():
    return soak() or os.environ.get("CLOG_THOROUGH") == "1"


def by_effort(usual, when_thorough, in_a_soak=None):
    return in_a_soak if soak() and in_a_soak is not None else when_thorough if thorough() else usual


def in_turn(variants, turn, turns):
    """All variants for a thorough test. Otherwise a part of them, such that so many turns in a row have each once."""
    return list(variants) if thorough() else list(variants)[turn % turns::turns]


def thorough_only(reason):
    """Marks a case, or a class of them, that dev/test leaves to the release check."""
    return unittest.skipUnless(thorough(), f"{reason}; CLOG_THOROUGH=1 runs it")


def spare_allocations():
    """meson has malloc fill new and freed memory. That touches each page of the large buffers that clog mostly leaves
    unused, so tests that start many programs keep it only when they are thorough."""
    if not thorough() and os.environ.pop("MALLOC_PERTURB_", None):
        ctypes.CDLL(None).mallopt(M_PERTURB, 0)
