"""The round trips of everyday commands. tests/system/lib/lockstep.py counts them."""

import os
from typing import Any

from members import GRPC_PORT, PORT, cluster
from seen import client_mount

import trip_cases
from lockstep import Lockstep

ALL_PORTS = PORT, GRPC_PORT


def trips(table: Any, tries: int) -> None:
    """The part of that name."""
    with Lockstep(*ALL_PORTS) as lockstep, cluster(3, doors=True) as members, client_mount(members[0]) as remote:
        leader = members[0]
        counter = trip_cases.Counter(lockstep, leader.grpc, leader.client)
        counter.run(trip_cases.FILL, leader.mount)
        table.title("round trips beyond TCP and TLS", "command", "to the leader", "with those between members")
        for case in trip_cases.COMMANDS:
            table.row(case.what, *(counter.least(case, "/", ports, tries) - trip_cases.TLS_TRIPS
                                   for ports in ((GRPC_PORT,), ALL_PORTS)))
        table.title(f"round trips with {os.environ['CLOGD']}", "command", "the leader", "a follower", "`clog mount`")
        for case in trip_cases.ON_MOUNTS + trip_cases.LISTINGS:
            table.row(case.what, *(counter.least(case, mount, ALL_PORTS, tries)
                                   for mount in (leader.mount, members[1].mount, remote)))
