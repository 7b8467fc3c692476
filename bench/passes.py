"""What compaction costs for each appended record, with few keys and with many."""

import re
import tempfile
from typing import Any

from appends import RECORD_SIZE
from keys import LOG, compacted
from members import cpu_s, program, read, say, shell

KEY_COUNTS = (1_000_000, 10_000_000)
BATCH_COUNT = 1_000_000  # records
HISTORY = "bytes=1MiB"
STRIDE = 7_368_787  # a prime, which scatters the keys
PATIENCE_S = 3600


def write_all(member: Any, key_count: int) -> None:
    """Gives every key a value."""
    line = b"key-%012d:" + b"v" * RECORD_SIZE + b"\n"
    command = ["kcat", "-P", "-b", member.kafka, "-t", LOG, "-K:", "-Xsecurity.protocol=ssl", "-Xlinger.ms=50",
               f"-Xssl.ca.location={member.client}/ca.pem", f"-Xssl.certificate.location={member.client}/cert.pem",
               f"-Xssl.key.location={member.client}/key.pem"]
    for first in range(0, key_count, BATCH_COUNT):
        with tempfile.NamedTemporaryFile() as lines:
            lines.writelines(line % (at * STRIDE % key_count) for at in range(first, key_count)[:BATCH_COUNT])
            lines.flush()
            say(*command, "-l", lines.name)


def events(member: Any) -> list[dict[str, int]]:
    """The numbers that each pass has reported."""
    return [{name: int(number) for name, number in re.findall(r" (\w+)=(\d+)", line)}
            for line in re.findall("event=log_compacted.*", member.told())]


def peak_mb(member: Any) -> float:
    return int(re.findall(rb"VmHWM:\s*(\d+)", read(f"/proc/{member.process.pid}/status"))[0]) * 1024 / 1e6


def measure(table: Any, key_count: int, automatic: bool) -> None:
    """Writes all keys twice. A last pass by command leaves the same log in either case."""
    with compacted(1) as (member,):
        if automatic:
            shell(f"echo {HISTORY} > {member.path(LOG, 'retention')}")
        for forced in (not automatic, True):
            write_all(member, key_count)
            if forced:
                say(program("clog"), "--server", member.grpc, "--tls", member.client, "log", "compact", LOG,
                    seconds=PATIENCE_S)
        used_s, memory_mb = cpu_s([member]), peak_mb(member)
        member.stop()  # so that all events are written
        made, appended = events(member), 2 * key_count
    kept = made[-1]["kept"]
    # The last record stays in the history, and the value that it replaces is gone.
    if kept != key_count - 1:
        raise AssertionError(f"the last pass has kept {kept} records, and not {key_count - 1}")
    reads = sum(event["read"] + event["scanned"] for event in made)
    table.row(f"{key_count:,}", f"`{HISTORY}`" if automatic else "command", len(made),
              f"{sum(event['kept'] for event in made) / appended:.2f}", f"{reads / appended:.1f}",
              f"{used_s / appended * 1e6:.1f}", f"{memory_mb:.0f}")


def passes(table: Any, scale: float) -> None:
    """The part of that name."""
    table.title("compaction at one member; copies, reads and time are for each appended record", "keys", "passes by",
                "passes", "copies", "reads", "processor with the append, µs", "peak memory, MB")
    for automatic in (False, True):
        for key_count in KEY_COUNTS:
            measure(table, int(key_count * scale), automatic)
