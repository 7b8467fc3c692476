"""Judges what members have answered after damage or a power cut, and what the damaged member has logged.

Records are compared by their digests. The rules for answers:
- Every acknowledged record is at its offset, in each answer that has the offset.
- An offset has one content, whoever is asked and whenever.
- An answer that is not marked as unconfirmed shows every append and trim that was acknowledged before the request.
- The last answer of each member is confirmed and complete.

One kind of damage cannot be told from a torn write: see is_ambiguous. It may cost the records of that write.
"""

import collections

from store_bytes import PAGE, SECTOR, frames_end, newest_mark, number

# `first` and `next` are the log's ends, and `records` has digests by offset. `floor` has the ends that had been
# acknowledged when the request began.
Answer = collections.namedtuple("Answer", "member confirmed first next records floor")
Ends = collections.namedtuple("Ends", "first next")
REPAIRS = {"log_damaged", "log_mended", "log_end_dropped", "file_damaged", "file_repaired"}
OUTCOMES = ("unharmed", "repaired", "probation", "refused", "ambiguous")
DROPPED_FIELDS = {"first_entry", "last_entry", "first_offset", "next_offset", "reason"}


class History:
    """What clients were told."""

    def __init__(self):
        self.acknowledged = []  # (offset, digest)
        self.doubtful = []      # the same, for records that ambiguous damage may have taken
        self.trimmed = 0        # the offset of the last acknowledged trim
        self.answers = []

    def floor(self):
        return Ends(self.trimmed, max((offset + 1 for offset, _ in self.acknowledged), default=0))

    def doubt(self, first):
        """The records that have been acknowledged from this offset on may be lost."""
        self.doubtful += [pair for pair in self.acknowledged if pair[0] >= first]
        self.acknowledged = [pair for pair in self.acknowledged if pair[0] < first]

    def last_answers(self):
        return {answer.member: answer for answer in self.answers}

    def lost_doubtful(self):
        return any(answer.records.get(offset) != digest
                   for answer in self.last_answers().values() for offset, digest in self.doubtful)


def contradictions(history):
    """Yields a sentence for each broken promise that no later answer can make good."""
    contents, doubtful = collections.defaultdict(dict), set(history.doubtful)
    for offset, digest in history.acknowledged:
        contents[offset][digest] = "was acknowledged"
    for answer in history.answers:
        for offset, digest in answer.records.items():
            if (offset, digest) not in doubtful:
                contents[offset].setdefault(digest, f"was served by {answer.member}")
    for offset, sources in sorted(contents.items()):
        if len(sources) > 1:
            yield f"two contents at offset {offset}: one " + ", and another ".join(sources.values())
    yield from sorted({f"stale answer: {answer.member} has confirmed the offsets {answer.first} to {answer.next}, "
                       f"after {answer.floor.first} to {answer.floor.next} were acknowledged"
                       for answer in history.answers
                       if answer.confirmed and (answer.first < answer.floor.first or answer.next < answer.floor.next)})


def is_complete(answer):
    return answer.confirmed and all(offset in answer.records for offset in range(answer.first, answer.next))


def breaches(history, members, first):
    """Yields a sentence for each broken promise. These members must have all records from the offset `first` on."""
    yield from contradictions(history)
    if not any(offset >= first for offset, _ in history.acknowledged):
        yield "nothing to check: no acknowledged record is left"
    last = history.last_answers()
    for member in members:
        if member not in last or not is_complete(last[member]):
            yield f"no complete answer: {member} does not serve its whole log"
        elif lost := [offset for offset, digest in history.acknowledged
                      if offset >= first and last[member].records.get(offset) != digest]:
            yield f"lost records: {member} lacks {len(lost)}, from offset {min(lost)} on"


# ---- Damage to the last store ----

def last_write(store):
    """The positions of the frames past the newest mark."""
    mark = newest_mark(store)
    return range(mark.position, frames_end(store)) if mark else range(0)


def differs(one, other, span):
    return one[span.start:span.stop] != other[span.start:span.stop]


def is_ambiguous(before, written, damaged, unreadable):
    """Whether a power cut during the last write could have left these bytes. The arguments are the store before that
    write, after it, and after the damage; and whether the damage is a read error."""
    span = last_write(written)
    if unreadable or not span or differs(written, damaged, range(PAGE, span.start)):
        return False
    if (number(written, span.start, len(span)) ^ number(damaged, span.start, len(span))).bit_count() == 1:
        return False
    shares = [slice(max(at, span.start), min(at + SECTOR, span.stop))
              for at in range(span.start // SECTOR * SECTOR, span.stop, SECTOR)]
    return any(damaged[share] != written[share] and (damaged[share] == before[share] or not any(damaged[share]))
               for share in shares)


def required_events(written, damaged, ambiguous):
    """The events that a member must log if it starts on this damage. An unreadable page is given as zeros."""
    mark, left = newest_mark(written), newest_mark(damaged)
    if left is None or not differs(written, damaged, range(left.position, frames_end(written))):
        return set()
    # Without the mark of its last write, a member cannot know which entries that write had.
    dropped = set() if differs(written, damaged, range(mark.slot, mark.slot + SECTOR)) else {"log_end_dropped"}
    return dropped if ambiguous else dropped | {"probation"}


def event_breaches(events, required, forbidden):
    """Yields a sentence for each broken promise. An event is a dictionary of its fields."""
    names = {event["event"] for event in events}
    yield from (f"missing event: {name}" for name in sorted(required - names))
    yield from (f"needless event: {name}" for name in sorted(forbidden & names))
    for event in events:
        if event["event"] == "log_end_dropped" and (missing := DROPPED_FIELDS - set(event)):
            yield f"missing fields: log_end_dropped lacks {', '.join(sorted(missing))}"


def outcome(events, refused, ambiguous):
    names = {event["event"] for event in events}
    if refused or ambiguous:
        return "refused" if refused else "ambiguous"
    return "probation" if "probation" in names else "repaired" if names & REPAIRS else "unharmed"
