"""Judges the times and attempts with which the jobs of jobs.py were delivered.

    jobs_check.py FOLDER

FOLDER has files *.history. Each line is a kind and these fields. Times are in ns since 1970.

    due JOB EARLIEST LATEST     the job was appended, and its due time lies between these two
    delivery ...                the fields of Delivery
    fault BEGIN END             END is when all members were well again
    overload FACTOR             the machine has had so much more work than processors
"""

import bisect
import collections
import glob
import sys

from mixed_check import CLOCK_NS

SECOND_NS = 10**9
FAILURES = 2  # of every third job
RETRY_NS, RETRY_MOST_NS = SECOND_NS, 2 * SECOND_NS  # the reader's retry=
JITTER = 1.1
ON_TIME_NS = SECOND_NS  # by which a job may be late without a fault
LEASE_NS = 3 * SECOND_NS  # for which a leader waits for a member that may have jobs
CAUGHT_UP_COUNT = 20  # so many deliveries in a row are on time once a fault's backlog is gone
SHOWN_MAX = 5
OK, RETRY, RELEASE, NONE = "ok", "retry", "release", "none"

# A worker asked for a job, got it, said a word with a pause, and had the answer. `attempt` is 0 and the word NONE if it
# lost the job before it could ask for that number. `error` is the answer's errno, or 0. A retry without a pause has
# the reader's own.
Delivery = collections.namedtuple("Delivery", "job attempt word pause error asked got said answered")


def failures_of(job):
    """A worker fails as long as the attempt is not above this."""
    return FAILURES if job % 3 == 0 else 0


def own_pause(attempt):
    return min(RETRY_NS << max(attempt - 1, 0), RETRY_MOST_NS)


def follows(later, earlier):
    """Whether a delivery was certainly made after the word for another one. A worker that has waited for long may be
    at a member that had stood still with the job in its hands."""
    prompt = later.got - later.asked < SECOND_NS
    return later.asked > earlier.answered or prompt and later.got > earlier.said


def earliest_after(one):
    """When the job may come again, if that word has taken effect."""
    pause = one.pause or own_pause(one.attempt)
    if one.word == RETRY and one.error:  # the close may have counted in its place
        pause = min(pause, own_pause(one.attempt))
    return one.said + pause - CLOCK_NS


def latest_after(one):
    """When it has to."""
    own = int(own_pause(one.attempt) * JITTER)
    return one.answered + (max(one.pause, own) if one.error else one.pause or own)


class Checker:
    def __init__(self, count, notes):
        self.count, self.overload = count, 1.0
        self.dues, self.faults = {}, []
        self.deliveries = collections.defaultdict(list)
        self.complaints = collections.defaultdict(list)
        self.waits = []  # (got, ready, job) of all deliveries
        self.worst_ns = 0  # the most that a job was late outside of the faults and their backlogs
        for kind, *fields in notes:
            if kind == "due":
                self.dues[fields[0]] = fields[1:]
            elif kind == "delivery":
                self.deliveries[fields[0]].append(Delivery(*fields))
            elif kind == "fault":
                self.faults.append(tuple(fields))
            else:
                self.overload = max(self.overload, float(fields[0]))

    def complain(self, kind, one, sentence):
        self.complaints[kind].append(f"job {one.job}, attempt {one.attempt}: {sentence}")

    def check_after(self, one, word):
        """A word that was confirmed holds for all later deliveries."""
        if word.word == OK:
            self.complain("repeated", one, "it came again after it was done")
        elif word.word == RELEASE and one.got < earliest_after(word):
            self.complain("early", one, f"{(earliest_after(word) - one.got) / 1e9:.3f} s before its release had ended")
        elif 0 < one.attempt < word.attempt + (word.word == RETRY):
            self.complain("attempt_lost", one, f"it came after `{word.word}` for attempt {word.attempt}")

    def check_attempt(self, one, others):
        """An attempt after the first needs a failure before it, and that one's pause."""
        causes = [other for other in others if other.said < one.got and
                  (other.word == NONE or other.word == RETRY and other.attempt == one.attempt - 1)]
        if not causes:
            self.complain("attempt_added", one, "no worker has failed at the attempt before")
        elif one.got < (earliest := min(map(earliest_after, causes))):
            self.complain("early", one, f"{(earliest - one.got) / 1e9:.3f} s before its pause had ended")

    def check_job(self, job):
        deliveries = sorted(self.deliveries[job], key=lambda one: one.got)
        if not any(one.word == OK for one in deliveries):
            self.complaints["lost"].append(f"no worker has finished job {job}")
        earliest, ready = self.dues[job]
        for one in deliveries:
            others = [other for other in deliveries if other is not one]
            if one.got < earliest:
                self.complain("early", one, f"{(earliest - one.got) / 1e9:.3f} s before its due time")
            if one.attempt > 1:
                self.check_attempt(one, others)
            for other in others:
                if not other.error and follows(one, other):
                    self.check_after(one, other)
            self.waits.append((one.got, ready, job))
            ready = max(ready, latest_after(one))

    def excuses(self):
        """The periods of the faults, each with a lease, and until its backlog was gone. That may take as long again."""
        periods = []
        for begin, end in sorted(self.faults):
            end += LEASE_NS
            limit, in_a_row = end + int((end - begin) * self.overload), 0
            for index in range(bisect.bisect(self.waits, (end,)), len(self.waits)):
                got, ready, _ = self.waits[index]
                if got - ready > ON_TIME_NS:
                    end, in_a_row = min(got, limit), 0
                elif (in_a_row := in_a_row + 1) == CAUGHT_UP_COUNT:
                    break
                if got > limit:
                    break
            periods.append((max(begin, periods[-1][1]) if periods else begin, end))
        return [(begin, end) for begin, end in periods if begin < end]

    def check_lateness(self):
        self.waits.sort()
        periods = self.excuses()
        for got, ready, job in self.waits:
            excused = sum(max(0, min(got, end) - max(ready, begin)) for begin, end in periods)
            late = got - ready - excused
            self.worst_ns = max(self.worst_ns, late)
            if late > ON_TIME_NS * self.overload:
                self.complaints["late"].append(f"job {job} was {(got - ready) / 1e9:.1f} s late, and faults explain "
                                               f"{excused / 1e9:.1f} s")

    def check(self):
        """Gives the count of broken promises."""
        if sorted(self.dues) != list(range(self.count)):
            self.complaints["idle"].append(f"{len(self.dues)} jobs of {self.count} were appended")
        for job in self.deliveries.keys() - self.dues.keys():
            self.complaints["foreign"].append(f"nobody has appended job {job}")
        for job in self.dues:
            self.check_job(job)
        self.check_lateness()
        return sum(map(len, self.complaints.values()))

    def report(self):
        """Prints what it has seen and found."""
        everything = [one for deliveries in self.deliveries.values() for one in deliveries]
        words = collections.Counter(one.word + (f" with errno {one.error}" if one.error else "") for one in everything)
        print(f"{len(self.dues)} jobs, {len(everything)} deliveries:",
              ", ".join(f"{count} {word}" for word, count in sorted(words.items())))
        if lates := sorted(max(0, got - ready) / 1e9 for got, ready, _ in self.waits):
            print(f"late by {lates[len(lates) // 2]:.2f} s in the median, and {lates[-1]:.2f} s at most; outside of "
                  f"{len(self.faults)} faults and their backlogs by {self.worst_ns / 1e9:.2f} s at most, on a machine "
                  f"with an overload of {self.overload:.1f}")
        for kind, sentences in sorted(self.complaints.items()):
            print(f"{kind}, {len(sentences)} times:", *sentences[:SHOWN_MAX], sep="\n  ")


def load(folder):
    """Yields the notes of all histories."""
    for path in glob.glob(f"{folder}/*.history"):
        with open(path, encoding="ascii") as file:
            yield from ([int(word) if word.lstrip("-").isdigit() else word for word in line.split()] for line in file)


def judge(folder):
    """Checks and reports. Gives the count of broken promises."""
    with open(f"{folder}/count", encoding="ascii") as file:
        checker = Checker(int(file.read()), load(folder))
    broken = checker.check()
    checker.report()
    print(f"{broken} promises broken to jobs that wait", flush=True)
    return broken


if __name__ == "__main__":
    sys.exit(1 if judge(sys.argv[1]) else 0)
