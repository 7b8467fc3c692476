"""What writers of log/append get, beside the null filesystem and plain synced writes, in turns."""

import statistics
import tempfile

from members import cluster, cpu_s, null_filesystem, program, say

RECORD_SIZE = 100
WRITERS = (1, 16, 64, 256)


class Load:
    """Turns of bench_append, and what they cost the members."""

    generator = "append"

    def __init__(self, members=()):
        self.members, self.rates, self.halves, self.lates, self.latest = members, [], [], [], []
        self.cpu_s = self.count = 0

    def run(self, *arguments):
        """What the program says, and what that took of the members' processors."""
        cpu = cpu_s(self.members)
        said = say(program(self.generator), *arguments)
        return said, cpu_s(self.members) - cpu

    def turn(self, *arguments, seconds):
        """One more."""
        said, cpu = self.run(*arguments, seconds)
        rate, half, late, latest, _ = map(int, said.split())
        self.cpu_s += cpu
        self.count += rate * seconds
        self.rates.append(rate)
        self.halves.append(half / 1000)
        self.lates.append(late / 1000)
        self.latest.append(latest / 1000)

    def cost(self):
        """Seconds of the processor for a million records, of all members."""
        return f"{self.cpu_s / self.count * 1e6:.1f}"

    def rate(self):
        """Records a second."""
        return statistics.median(self.rates)

    def spread(self):
        """The median, and the least and the most."""
        return f"{self.rate():,.0f} ({min(self.rates):,} to {max(self.rates):,})"

    def times(self):
        """What half of the records, and 99 of 100, took at most."""
        return f"{statistics.median(self.halves):.2f} / {statistics.median(self.lates):.2f}"

    def all_times(self):
        """The same, and 999 of 1000."""
        return f"{self.times()} / {statistics.median(self.latest):.2f}"


def appends(table, count, seconds, turns):
    """Writers that wait for each record."""
    table.title(f"log/append, {count} member{'s with TLS' if count > 1 else ''}, {RECORD_SIZE} B",
                "writers", "records/s", "p50 / p99 ms", "null filesystem", "ratio", "plain write + fdatasync", "ratio",
                "server CPU s per million")
    with cluster(count) as members, null_filesystem() as null, tempfile.TemporaryDirectory() as folder:
        for writers in WRITERS:
            log, least, plain = Load(members), Load(), Load()
            for _ in range(turns):
                log.turn(members[0].path("log/append"), RECORD_SIZE, writers, seconds=seconds)
                least.turn(null.path("log/append"), RECORD_SIZE, writers, seconds=seconds / 2)
                plain.turn("--sync", folder + "/plain", RECORD_SIZE, 1, seconds=seconds / 2)
            table.row(writers, f"{log.rate():,.0f}", log.times(), f"{least.rate():,.0f}",
                      f"{log.rate() / least.rate():.2f}", f"{plain.rate():,.0f}", f"{log.rate() / plain.rate():.1f}",
                      log.cost())


def make_lines(path, count, size=RECORD_SIZE):
    """A file of so many numbered lines."""
    with open(path, "wb") as file:
        for first in range(0, count, 10000):
            file.write(b"".join(b"%0*d\n" % (size - 1, number) for number in range(first, min(first + 10000, count))))
