"""Workers that take and acknowledge single records on three members, beside Redis streams, in turns."""

import functools
import shutil
import tempfile
from typing import Any, Iterator

from appends import RECORD_SIZE, Load
from members import cluster, program, say, shell
from peers import REDIS_PORT, PeerLoad, answers, redis
from sites import Row, Site

WORKERS = 64
RECORDS_A_SECOND = 400_000  # of a turn: more than anybody takes
SLOW_WORKERS, SLOW_MS = 16, 50
WAYS = {"grpc": "gRPC, one connection", "grpc-each": "gRPC, a connection each", "take": "`take` at the leader",
        "take-far": "`take` at a follower"}
FILL = "for i = 1, ARGV[1] do redis.call('XADD', 'log', '*', 'v', ARGV[2]) end"
cli = functools.partial(say, "redis-cli", "-p", REDIS_PORT)


class WorkLoad(Load):
    """Turns of bench_work, each from the log's beginning."""

    generator = "work"

    def run(self, *arguments: object) -> Any:
        shell(f"echo 0 > {self.members[0].path('log/readers/jobs/offset')}")
        return super().run(*arguments)


def fill(leader: Any, seconds: float) -> None:
    """The reader, and the records for a turn."""
    log = leader.path("log")
    shell(f"yes {'x' * (RECORD_SIZE - 1)} | head -n {int(RECORDS_A_SECOND * seconds)} > {log}/lines;"
          f"mkdir {log}/readers/jobs; echo in_flight={WORKERS} > {log}/readers/jobs/delivery")


def ways_at(members: list[Any]) -> dict[str, tuple[object, ...]]:
    """The ways to take records, with their arguments for bench_work."""
    leader, take = members[0], "log/readers/jobs/take"
    return dict(zip(WAYS.values(), (("grpc", leader.grpc, leader.client, WORKERS, 1),
                                    ("grpc", leader.grpc, leader.client, WORKERS, WORKERS),
                                    ("take", leader.path(take), WORKERS, 0),
                                    ("take", members[1].path(take), WORKERS, 0))))


def with_jobs(site: Site) -> None:
    """A cluster at its highest level."""
    leader = site.start(doors=True)
    say(program("clog"), "--server", leader.grpc, "--tls", leader.client, "cluster", "raise")
    fill(leader, site.seconds)


def jobs_s(way: str, site: Site) -> float:
    """One turn."""
    load = WorkLoad(site.members)
    load.turn(*ways_at(load.members)[way], seconds=site.seconds)
    return float(load.rate())


def fill_redis(seconds: float) -> None:
    """The group, and the records for a turn."""
    cli("CONFIG", "SET", "auto-aof-rewrite-percentage", 0)  # or it would rewrite what is filled in during a turn
    cli("DEL", "log")
    for _ in range(int(RECORDS_A_SECOND * seconds) // 50_000):
        cli("EVAL", FILL, 0, 50_000, "x" * RECORD_SIZE)
    cli("XGROUP", "CREATE", "log", "work", 0)
    PeerLoad().run("redis", REDIS_PORT, RECORD_SIZE, 1, 0.01)  # until a replica has all that


def redis_turn(load: Any, seconds: float) -> float:
    """From the stream's beginning. Gives the load's rate."""
    cli("XGROUP", "SETID", "log", "work", 0)
    load.turn("redis-work", REDIS_PORT, RECORD_SIZE, WORKERS, seconds=seconds)
    return float(load.rate())


def with_redis(site: Site) -> None:
    """All builds share one Redis."""
    fill(site.start(doors=True), site.seconds)
    if not answers("redis", REDIS_PORT, RECORD_SIZE, 1, 0.01):
        site.stack.enter_context(redis(site.folder))
        fill_redis(site.seconds)


def rows() -> Iterator[Row]:
    """While no job waits."""
    for key, way in WAYS.items():
        yield Row(f"jobs-{key}", f"{WORKERS} workers, {way}", "records/s", with_jobs, functools.partial(jobs_s, way),
                  None, has_records=False)
    yield Row("jobs-redis", f"{WORKERS} workers, {WAYS['grpc-each']}; Redis streams", "records/s", with_redis,
              functools.partial(jobs_s, WAYS["grpc-each"]), lambda site: redis_turn(PeerLoad(), site.seconds),
              has_records=False)


def beside_redis(table: Any, members: list[Any], seconds: float, turns: int) -> None:
    """The ways to take records, and Redis."""
    ways = ways_at(members)
    loads = {name: WorkLoad(members) for name in ways}
    with tempfile.TemporaryDirectory() as folder, redis(folder) as peers:
        other = PeerLoad(peers)
        fill_redis(seconds)
        for _ in range(turns):
            redis_turn(other, seconds)
            for name, arguments in ways.items():
                loads[name].turn(*arguments, seconds=seconds)
    for name, load in [("Redis: XREADGROUP, XACK, always + WAIT 1", other), *loads.items()]:
        table.row(name, load.spread(), load.times(), f"{load.rate() / other.rate():.2f}", load.cost())


def queues(table: Any, seconds: float, turns: int) -> None:
    """The part of that name."""
    table.title(f"{WORKERS} workers, three members, {RECORD_SIZE} B", "who", "records/s", "p50 / p99 ms", "times Redis",
                "server CPU s per million")
    with cluster(3, doors=True) as members:
        log = members[0].path("log")
        fill(members[0], seconds)
        if shutil.which("redis-server") is None:
            table.row("Redis: not installed", *[""] * 4)
        else:
            beside_redis(table, members, seconds, turns)
        one, many = WorkLoad(members), WorkLoad(members)
        for load, workers in (one, 1), (many, SLOW_WORKERS):
            load.turn("take", log + "/readers/jobs/take", workers, SLOW_MS, seconds=seconds)
        table.note(f"{SLOW_WORKERS} workers of {SLOW_MS} ms each: {many.rate():.0f} records/s; one: {one.rate():.0f}; "
                   f"{many.rate() / one.rate():.1f} times as many.")
