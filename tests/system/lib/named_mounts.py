"""The mounts that clog names because flock(2) in them does not lock for the cluster."""

import re
import socket

LINE = re.compile(r"(?:clog: |mount    )?([a-z-]+): flock on a key does not lock for the cluster in (.*?): (.*)")
REMEDIES = {"old-mount": "stop and start", "old-client": "upgrade it", "old-member": "upgrade it",
            "low-level": "clog cluster raise"}


def named(text):
    """Sorted pairs of cause and place from clog's output, without clients' addresses. Each must have its remedy."""
    rows = [found.groups() for found in map(LINE.fullmatch, text.splitlines()) if found]
    assert all(REMEDIES[cause] in advice for cause, _, advice in rows), text
    return sorted((cause, re.sub(r" from [\d.]+:\d+", "", place)) for cause, place, _ in rows)


def own(member, folder=None):
    """The place of a member's mount."""
    return f"{socket.gethostname()}:{folder or member.mount} (member {member.name})"


def client(member, folder=None, user="user:0"):
    """The place of a `clog mount` that is connected to a member. An old one does not tell its folder."""
    at = f" at {socket.gethostname()}:{folder}" if folder else ""
    return f"the 'clog mount' of {user}{at} (member {member.name})"


def errors(one):
    """A member's status/errors, without the misses of the fixture, which polls for the leader and the members."""
    with open(one.path("status/errors"), encoding="utf-8") as file:
        return "".join(line for line in file if not line.split()[1].startswith(("leader:", "cluster/")))
