"""The features that meet on a log of mixed.py: their dice, their pairs, and how a failure shrinks."""

import itertools
import random

AGE_S, BYTES_SIZE, CAP_SIZE = 3, 32 << 10, 256 << 10
FLAGS = ("compact", "expire_keys", "whole_parts", "append_time")
RETENTION = {"age": {"seconds": AGE_S}, "bytes": {"bytes": BYTES_SIZE}, "cap": {"cap": CAP_SIZE}}
DELIVERY = {"in_flight": {"in_flight": 4}, "timeout": {"timeout_ms": 1500}, "delay": {"delay_ms": 200},
            "retry": {"retry_ms": 50, "retry_most_ms": 200}, "dead_letter": {"attempts": 2}}
SETTINGS = (*FLAGS, *RETENTION, *DELIVERY, "keep", "idle_reader")  # mixed_user.py
ROLES = ("pause", "redrive", "passes", "shipper", "group", "backup", "log_backup", "long_lines", "due", "release",
         "wake")  # mixed_client.py
ENDINGS = ("partitions", "compact_off", "recreate")  # mixed_ending.py
OF_CLUSTER = ("compression", "top_level")  # all logs of a run have them, or none
ALL = (*SETTINGS, *ROLES, *ENDINGS, *OF_CLUSTER)
# Without the second, the first has no effect, or is refused. It is tried nevertheless, but meets nothing.
NEEDS = {"expire_keys": "compact", "passes": "compact", "compact_off": "compact", "redrive": "dead_letter"}
CANDIDATES = 50  # rolls for each log of a cover


def text(features):
    return ",".join(name for name in ALL if name in features) or "none"


def effective(features):
    return {name for name in features if NEEDS.get(name, name) in features}


def roll(seed, number, force=(), without=()):
    """The features of a run's log. Each has dice of its own, so an option changes only those that it names."""
    return {name for name in ALL if name in force or name not in without and
            random.Random(f"{seed} {name} {'' if name in OF_CLUSTER else number}").random() < 0.5}


def pairs(features, used):
    """What a log with these features covers, if it has used those. One feature can hide another's fault, as keep does,
    so "A without B" counts beside "A with B"."""
    return ({(a, "with", b) for a, b in itertools.combinations(sorted(used), 2)} |
            {(a, "without", b) for a in used for b in ALL if b not in features and b not in OF_CLUSTER})


def possible_pairs(force=(), without=()):
    most = set(ALL) - set(without)
    logs = [most, *(most - {name} for name in most if name not in force)]
    return set().union(*(pairs(log, effective(log)) for log in logs))


def cover(seed, force=(), without=()):
    """The features of as many logs as it takes to have all possible pairs."""
    force = {*force, *OF_CLUSTER} - set(without)
    logs, missing = [], possible_pairs(force, without)
    rolls = (roll(seed, number, force, without) for number in itertools.count())
    while missing:
        logs.append(max(itertools.islice(rolls, CANDIDATES), key=lambda log: len(missing & pairs(log, effective(log)))))
        missing -= pairs(logs[-1], effective(logs[-1]))
    return logs


def shrink(items, fails):
    """Leaves out all items, then halves, and at last single ones, as long as fails(the rest). Gives that rest."""
    size = len(items)
    while size:
        for part in [items[i:i + size] for i in range(0, len(items), size)]:
            if fails(rest := [item for item in items if item not in part]):
                items = rest
        size //= 2
    return items
