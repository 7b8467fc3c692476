"""Compares what the producers of a fault test were told with what each kind of consumer received.

    delivery_check.py FOLDER

FOLDER has a file CLIENT.history for each client, and `dead`, the stream of the dead-letter log. A history's line is a
kind, the time in ns, and these words:

    acknowledged JOB                 to a producer. A job without this line or the next has an unknown outcome
    refused JOB
    received JOB READER ASKED        by a consumer, which had asked for it at that time in ns
    done JOB READER                  its acknowledgement has succeeded
    garbled TEXT READER              it received bytes that nobody sent

A job is CLIENT.NUMBER.PLACE, and its record is records.payload(CLIENT, NUMBER, PLACE, SIZE). The handlers of the reader
"take" fail exactly for the jobs whose place is POISON, and that reader allows one attempt.
"""

import collections
import glob
import sys

import records

READERS = ("take", "pending", "follow", "grpc_take", "grpc_hold", "http_take", "http_hold")
POISON = 1
SHOWN_MAX = 5  # complaints of a kind


def job_of(record):
    """The name of a record's job, or None if nobody sent these bytes."""
    words = records.parse(record)
    return "%d.%d.%d" % words[:3] if words and record == records.payload(*words) else None


def is_poison(job):
    return job.endswith(f".{POISON}")


class Checker:
    """One run."""

    def __init__(self, folder):
        self.complaints = collections.defaultdict(list)
        self.told = {"acknowledged": set(), "refused": set()}
        self.received = {reader: collections.defaultdict(list) for reader in READERS}  # job -> when it was asked for
        self.done = {reader: {} for reader in READERS}                                 # job -> when, at first
        for path in glob.glob(f"{folder}/*.history"):
            with open(path, encoding="utf-8") as file:
                for line in file:
                    self.take(*line.split())
        with open(f"{folder}/dead", "rb") as file:
            self.dead = collections.Counter(map(job_of, file))

    def take(self, kind, when, job, reader=None, asked=None):
        if kind == "received":
            self.received[reader][job].append(int(asked))
        elif kind == "done":
            self.done[reader][job] = min(int(when), self.done[reader].get(job, int(when)))
        elif kind == "garbled":
            self.complaints["garbled"].append(f"{reader} received {job}")
        else:
            self.told[kind].add(job)

    def check_reader(self, reader):
        received, complaints = self.received[reader], self.complaints
        for job in self.told["acknowledged"] - received.keys():
            complaints["missed"].append(f"{reader} never received {job}, which was acknowledged")
        for job in self.told["refused"] & received.keys():
            complaints["refused"].append(f"{reader} received {job}, which was refused")
        for job, when in self.done[reader].items():
            if max(received[job]) > when:
                complaints["repeated"].append(f"{reader} received {job} again after it was done")

    def check_dead_letters(self):
        for job, count in self.dead.items():
            if job is None or not is_poison(job):
                self.complaints["blamed"].append(f"{job} is a dead letter, and no handler failed for it")
            elif count > 1:
                self.complaints["doubled"].append(f"{job} is a dead letter {count} times")
        for job in filter(is_poison, self.told["acknowledged"] - self.dead.keys()):
            self.complaints["dropped"].append(f"{job} has failed, and is no dead letter")

    def check(self):
        """Gives the count of broken promises."""
        for reader in READERS:
            self.check_reader(reader)
        self.check_dead_letters()
        if not self.told["acknowledged"] or not self.dead:
            self.complaints["idle"].append("there was no job, or no dead letter")
        return sum(map(len, self.complaints.values()))

    def report(self):
        """Prints what it has seen and found."""
        again = sum(len(times) - 1 for jobs in self.received.values() for times in jobs.values())
        print(f"checked for {len(READERS)} kinds of consumers: {len(self.told['acknowledged'])} jobs acknowledged, "
              f"{len(self.told['refused'])} refused, {len(self.dead)} dead letters, {again} deliveries repeated")
        for kind, sentences in sorted(self.complaints.items()):
            print(f"{kind}, {len(sentences)} times:", *sorted(sentences)[:SHOWN_MAX], sep="\n  ")


def judge(folder):
    """Checks and reports. Gives the count of broken promises."""
    checker = Checker(folder)
    broken = checker.check()
    checker.report()
    print(f"{broken} promises broken on the way to consumers", flush=True)
    return broken


if __name__ == "__main__":
    sys.exit(1 if judge(sys.argv[1]) else 0)
