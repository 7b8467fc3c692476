"""Waiting for something to come true. The only place in these tests that sleeps."""

import os
import time

STRETCH_MAX = 15
PAUSE_MIN_S, PAUSE_MAX_S = 0.005, 0.05


def stretched(seconds):
    """A deadline for an idle machine, made as much longer as the processors are overloaded now."""
    return seconds * min(max(1, os.getloadavg()[0] / len(os.sched_getaffinity(0))), STRETCH_MAX)


class Deadline:
    """So many seconds from now, stretched by the highest load that is seen meanwhile."""

    def __init__(self, seconds):
        self.begin = time.monotonic()
        self.idle_s = self.seconds = seconds

    def passed(self):
        self.seconds = max(self.seconds, stretched(self.idle_s))
        return time.monotonic() - self.begin > self.seconds


def until(condition, seconds=20, what=""):
    """Gives the first true value of condition(), asked again and again; fails when it stays false until the Deadline. `what` says
    what was awaited; it may be a function."""
    deadline = Deadline(seconds)
    while True:
        value = condition()
        if value:
            return value
        if deadline.passed():
            raise AssertionError(f"waited {deadline.seconds:.0f} s in vain: {what() if callable(what) else what or condition}")
        # A long wait asks less often, and so takes at most an eighth longer.
        time.sleep(min(max((time.monotonic() - deadline.begin) / 8, PAUSE_MIN_S), PAUSE_MAX_S))
