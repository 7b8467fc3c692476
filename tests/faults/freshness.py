"""Reads are linearizable: each shows at least the records that any member had acknowledged or shown before it began.

A mount without a leader answers from what it has, and counts that in its metrics. Such a read is "unsure", and exempt.
"""

import bisect
import itertools
import math

import operations

PROBES = ("has", "size")


def certainty(operation):
    """Of a probe that was answered, "sure" or "unsure"; else None."""
    return operation.came[2] if operation.kind in PROBES and operation.status == "ok" else None


def bounds(operation, ends, trimmed):
    """The least and the most records that the log had by an operation's answer. ends has the stream's size after each
    record, and is empty where the log was trimmed."""
    if operation.kind in operations.WRITES:
        return (0 if operation.found is None else operation.found + len(operation.sizes)), math.inf
    if operation.kind == "next":
        return int(operation.came[1]), int(operation.came[1])
    if operation.kind == "size":
        count = bisect.bisect_right(ends, int(operation.came[1]))
        return (count, count) if ends else (0, math.inf)
    offset = int(operation.asked[0])
    if operation.kind == "read" or operation.came[1] == "1":
        return offset + 1, math.inf
    return 0, offset if offset >= trimmed(operation.end) else math.inf


def is_in_one_life(checker, operation):
    """While a member's process is gone its folder is empty."""
    lives = checker.lives.get(operation.member, ())
    return any(start <= operation.start and operation.end <= end for start, end in lives)


def check(checker, stores):
    """Goes through all answers in the order of time."""
    trims = [trim for trim in checker.operations("trim") if trim.status != "refused"]
    whole = None if trims else next((store for store in stores if store.first == 0 and not store.departed), None)
    ends = list(itertools.accumulate(size for _, _, size, _ in whole.each())) if whole else []

    def trimmed(until):
        return max((int(trim.asked[0]) for trim in trims if trim.start <= until), default=0)

    done = checker.operations(*operations.WRITES, *PROBES, "read", "next")
    answers = [(operation, *bounds(operation, ends, trimmed)) for operation in done if operation.status == "ok"]
    ended = sorted(answers, key=lambda answer: answer[0].end)
    shown, by, i = 0, None, 0
    for operation, _, most in sorted(answers, key=lambda answer: answer[0].start):
        while ended[i][0].end < operation.start:
            if ended[i][1] > shown:
                by, shown, _ = ended[i]
            i += 1
        if most < shown and certainty(operation) != "unsure" and is_in_one_life(checker, operation):
            checker.complain("stale", f"{operation.name()} on {operation.member} showed at most {most} records, after "
                                      f"{by.name()} on {by.member} had shown {shown}")
