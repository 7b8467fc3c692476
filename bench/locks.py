"""flock(2) on a key: a free lock and a waiter beside one append, and flock(1) beside `etcdctl lock`."""

import fcntl
import functools
import multiprocessing
import statistics
import subprocess
import time
from multiprocessing.connection import Connection
from typing import Any, Callable, Iterator

import peers
import seen
from appends import RECORD_SIZE
from members import program, say, shell
from sites import Row, Site

LOG = "locks"
LEADER, FOLLOWER, OTHER_FOLLOWER = range(3)


def key(member: Any) -> str:
    """The one that is locked."""
    return str(member.path(LOG, "keys", "nightly"))


def with_key(site: Site) -> None:
    """Fails unless a lock covers the cluster: one that covers a mount would be much faster."""
    leader = site.start(doors=True)
    say(program("clog"), "--server", leader.grpc, "--tls", leader.client, "cluster", "raise")
    shell(f"cd {leader.mount}; mkdir {LOG}; echo 1 > {LOG}/compact; echo x | tee {key(leader)} > /dev/null")
    for one, other in zip(site.members, site.members[1:] + site.members[:1]):
        shell(f"flock {key(one)} flock --nonblock --conflict-exit-code 0 {key(other)} false")


def median_ms(site: Site, step: Callable[[], object]) -> float:
    """Repeats a step for the length of a turn."""
    times: list[float] = []
    end = time.monotonic() + site.seconds
    while (begin := time.monotonic()) < end:
        step()
        times.append(time.monotonic() - begin)
    return statistics.median(times) * 1000


def free_ms(member: int, site: Site) -> float:
    """Lock and unlock, on a file that stays open."""
    with open(key(site.members[member]), "rb", buffering=0) as file:
        def step() -> None:
            fcntl.flock(file, fcntl.LOCK_EX)
            fcntl.flock(file, fcntl.LOCK_UN)
        return median_ms(site, step)


def append_ms(member: int, site: Site) -> float:
    """By the same loop."""
    with open(site.members[member].path("log", "append"), "ab", buffering=0) as file:
        return median_ms(site, functools.partial(file.write, bytes(RECORD_SIZE)))


def wait(path: str, pipe: Connection) -> None:
    """The waiter's process. For each request it takes the lock, and answers with the time at which it got it."""
    with open(path, "rb", buffering=0) as file:
        while pipe.recv():
            fcntl.flock(file, fcntl.LOCK_EX)
            granted = time.monotonic()
            fcntl.flock(file, fcntl.LOCK_UN)
            pipe.send(granted)


def waiter_ms(member: int, site: Site) -> float:
    """From the beginning of an unlock at a member until flock(2) returns at a follower."""
    ours, theirs = multiprocessing.Pipe()
    waiter = multiprocessing.Process(target=wait, args=(key(site.members[OTHER_FOLLOWER]), theirs), daemon=True)
    waiter.start()
    theirs.close()
    times = []
    with ours, open(key(site.members[member]), "rb", buffering=0) as file:
        for _ in range(int(site.seconds * 50)):
            fcntl.flock(file, fcntl.LOCK_EX)
            ours.send(True)
            if ours.poll(seen.PAUSE_S):
                raise ValueError("the waiter has not waited")
            begin = time.monotonic()
            fcntl.flock(file, fcntl.LOCK_UN)
            times.append(ours.recv() - begin)
        ours.send(False)
    waiter.join()
    return float(statistics.median(times)) * 1000


def idle_append_ms(member: int, site: Site) -> float:
    """After the same pause as the waiter's."""
    return statistics.median(seen.measure(site.members[member], lambda _offset: None, int(site.seconds * 50))[1])


def beside_etcd(site: Site) -> None:
    """All builds share one etcd."""
    with_key(site)
    if not peers.etcd_leader():
        site.stack.enter_context(peers.etcd(site.folder))


def command_ms(site: Site, *command: str) -> float:
    """A whole process, from its start to its end."""
    return median_ms(site, lambda: subprocess.run(command, stdin=subprocess.DEVNULL, check=True))


def rows() -> Iterator[Row]:
    """With the lock's holder at the leader, and at a follower."""
    bind = functools.partial
    places = ("", "the leader", LEADER), ("-far", "a follower", FOLLOWER)
    for suffix, place, member in places:
        yield Row(f"lock-free{suffix}", f"flock(2) and unlock of a free key at {place}; an append there", "ms",
                  with_key, bind(free_ms, member), bind(append_ms, member), has_records=False)
    for suffix, place, member in places:
        yield Row(f"lock-waiter{suffix}", f"from an unlock at {place} to a waiter at another member; an append there",
                  "ms", with_key, bind(waiter_ms, member), bind(idle_append_ms, member), has_records=False)
    yield Row("lock-command", "`flock KEY true` at the leader; `etcdctl lock NAME true` at etcd's", "ms",
              beside_etcd, lambda site: command_ms(site, "flock", key(site.members[LEADER]), "true"),
              lambda site: command_ms(site, "etcdctl", "--endpoints", peers.etcd_leader(), "lock", "nightly", "true"),
              has_records=False)
