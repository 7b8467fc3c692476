"""All users of one log of mixed.py, a thread for each role. They note what they learn (mixed_check.py).

    mixed_client.py FOLDER SEED

They work through the faults, and until each role has had TURNS good turns after them. Then the writers end, the
consumers get to the log's end, and mixed_ending.py takes over.
"""

import contextlib
import errno
import itertools
import os
import select
import sys
import threading
import time
import traceback

from confluent_kafka import TIMESTAMP_LOG_APPEND_TIME, Consumer

import records
from delivery_check import POISON, is_poison
from features import CAP_SIZE, DELIVERY, effective
from kafka_client import connection_settings
from keys_check import ANY, NONE
from mixed_ending import Ending
from mixed_user import STUCK_S, WORK, Ended, Stuck, User, name_of

TURNS, REST_S = 2, 0.5
KEYS, LAG_MAX = 5, 12  # writers wait for the workers, so that a slow machine builds no backlog
FILL_COUNT = 8  # values that fill a cap
PART_COUNT = 17  # values of the largest size that fill a part
LATER_MS = 400  # of a due time, and of `release TIME`
CONSUMERS = ("http_worker", "mount_worker", "shipper", "group")


class Role(User):
    """The method play_NAME is one turn of a role. It gives whether the role has done its work."""

    origins = {}  # value -> the offset at which a worker has first got it
    unreleased = set()  # values that a worker shall put off

    def __init__(self, name, *arguments):
        self.name, self.turns, self.bulk_count = name, 0, 0
        super().__init__(*arguments)
        self.positions = {}  # part -> how much of it is shipped
        self.consumer = self.mounted = None

    def move(self, place):
        super().move(place)
        if self.name == "due":
            self.way.put_headers["Clog-Headers"] = f"clog.due={LATER_MS}ms"

    def play(self):
        while True:
            calm = not self.in_trouble()
            if getattr(self, f"play_{self.name}")() and calm:
                self.turns += 1
            rest_s = 0 if self.name in CONSUMERS else REST_S if self.name == "writer" else 2 * REST_S
            self.pause(self.dice.uniform(0, 2 * rest_s) * (0.2 if calm and self.turns < TURNS else self.where("pace")))

    def await_room(self):
        self.await_workers(self.look()["next_offset"] - LAG_MAX)

    def play_writer(self):
        self.await_room()
        for user in (self, self.mounted):
            key, condition = f"k{self.dice.randrange(KEYS)}", ANY
            if self.has("compact"):
                version = user.do("get", key).version
                condition = self.dice.choice((ANY, NONE if version is None or self.has("redrive") else version))
            user.do("put", key, condition, user.value(POISON if self.dice.random() < 0.2 else 0))
        return self.surely(self.dice.choice(("put", "remove")), f"k{self.dice.randrange(KEYS)}")

    def play_filler(self):
        """Its turns together write more than the limits hold, and leave one current value."""
        self.await_room()
        return [self.surely("put", "large", size=CAP_SIZE // FILL_COUNT) for _ in range(FILL_COUNT // TURNS + 1)]

    def play_bulk(self):
        """Writes past the end of the first part, for a shipper of parts that neither an age nor a cap ends."""
        while self.bulk_count < PART_COUNT:
            self.surely("put", "bulk", size=records.SIZE_MAX)
            self.bulk_count += 1
            self.pause(REST_S if self.in_trouble() else 0)
        return self.surely("put", "bulk")

    def play_long_lines(self):
        """A shipper's batch. A compacted log refuses it, because a piece of a line would become the key's value."""
        body = b"=\n" + b"=" * (records.SIZE_MAX + 9) + b"\n=\n"

        def attempt():
            start, outcome = time.monotonic_ns(), "ok"
            try:
                return self.way.request("POST", "lines", body, {"Clog-Key": "line"})
            except OSError as error:
                outcome = "refused" if error.errno in self.refusals else "unknown"
                if error.errno == errno.EMSGSIZE:
                    outcome = "refused"
                    if not self.has("compact"):
                        self.event("failed", "line_refused", f"a long line blocks its batch: {error}")
                    return True
                if error.errno != errno.EDQUOT:
                    raise
            finally:
                self.event("sent", start, len(body), outcome)
            self.make_room()
            self.pause(REST_S)
        rests = self.dice.random() < 0.95 if self.in_trouble() else self.turns
        return rests or self.insist(attempt, "the log accepts a long line")

    def play_due(self):
        """Its jobs have due times, and later ones overtake them."""
        self.await_room()
        return [self.surely("put", "later", place) for place in (0, POISON)]

    def play_release(self):
        """A worker puts its job off once, unless a limit has dropped that before."""
        self.await_room()
        self.unreleased.add(value := name_of(data := self.value()))
        if (one := self.do("put", "later", ANY, data)).outcome != "ok":
            return self.make_room()
        self.await_workers(one.version + 1)
        return value not in self.unreleased

    def play_wake(self):
        """Its job waits, unless the workers are quicker."""
        self.await_room()
        offset = self.surely("put", "woken", POISON).version
        self.ask("GET", f"{WORK}/waiting")
        self.ask("POST", f"{WORK}/wake", self.dice.choice((offset, "all")))
        return True

    def handle(self, offset, attempt, data, asked, say):
        """A poison job fails until it is a dead letter, or else once. After a redrive it succeeds."""
        value = name_of(data)
        self.event("taken", offset, value, asked)
        if value in self.unreleased:
            self.unreleased.discard(value)
            say("release", LATER_MS)
            return False
        poison = is_poison(value or "") and self.origins.setdefault(value, offset) == offset
        if not poison or attempt > 1 and not self.has("dead_letter"):
            self.event("handled", offset)
            say("ok")
            self.event("done", offset)
            return True
        if self.has("timeout") and self.dice.random() < 0.1:
            self.pause(DELIVERY["timeout"]["timeout_ms"] / 1000 + REST_S)
        say("retry")
        return False

    def play_http_worker(self):
        def say(word, pause_ms=0):
            self.once("POST", f"{WORK}/{word}?receipt={receipt}", {"pause_ms": pause_ms} if pause_ms else None)

        asked = time.monotonic_ns()
        try:
            answer, data = self.way.request("POST", f"{WORK}/take?wait=1&lease=5", None, {})
            receipt, offset, attempt = (answer.getheader(f"Clog-{name}") for name in ("Receipt", "Offset", "Attempt"))
            return receipt and self.handle(int(offset), int(attempt), data, asked, say)
        except OSError:
            self.leave()
            return self.pause()

    def play_mount_worker(self):
        def say(word, pause_ms=0):
            os.write(file.fileno(), (f"{word} {pause_ms}ms" if pause_ms else word).encode())

        asked, path = time.monotonic_ns(), f"{self.dice.choice(self.where('mount'))}/{self.log}/{WORK}/take"
        with contextlib.suppress(OSError), open(os.open(path, os.O_RDWR | os.O_NONBLOCK), "r+b", buffering=0) as file:
            while (data := file.read()) is None:
                select.select([file], [], [], REST_S)
                self.pause(0)
            offset, attempt = (int(os.getxattr(file.fileno(), f"user.clog.{name}")) for name in ("offset", "attempt"))
            return self.handle(offset, attempt, data, asked, say)
        return self.pause()

    def play_shipper(self):
        """It knows files by their names, as the manual advises."""
        self.pause(REST_S / 2)
        folder = f"{self.dice.choice(self.where('mount'))}/{self.log}/parts"
        with contextlib.suppress(OSError):
            for part in os.listdir(folder):
                with open(f"{folder}/{part}", "rb") as file:
                    file.seek(self.positions.get(part, 0))
                    for line in itertools.takewhile(lambda line: line.endswith(b"\n"), file):
                        self.event("shipped", int(part.split(".")[0]), name_of(line))
                        self.positions[part] = file.tell()
            return bool(self.positions)

    def play_group(self):
        if self.consumer is None:
            self.consumer = Consumer({**connection_settings(",".join(self.where("kafka")), self.tls),
                                      "group.id": self.log, "auto.offset.reset": "earliest",
                                      "auto.commit.interval.ms": 300, "session.timeout.ms": 10_000})
            self.consumer.subscribe([self.log])
        message = self.consumer.poll(REST_S)
        if message is None or message.error():
            return False
        self.event("consumed", message.offset(), name_of(message.value()))
        if self.has("append_time") and message.timestamp()[0] != TIMESTAMP_LOG_APPEND_TIME:
            self.note("", f"the group does not see the append time of record {message.offset()}")
        return True

    def play_pause(self):
        self.ask("PUT", f"{WORK}/paused", True)
        self.pause(self.dice.uniform(0, 2 * REST_S))
        self.ask("PUT", f"{WORK}/paused", False)
        return True

    def play_passes(self):
        """Each one meets a job that has to be tried again."""
        self.await_room()
        self.surely("put", "waiting", POISON)
        self.surely("put", "after")
        return self.run_pass()

    def play_redrive(self):
        """Two jobs fail, and the user corrects or removes the key of one."""
        self.surely("put", "outdated", POISON)
        self.await_workers(self.surely("put", "current", POISON).version + 1)
        self.surely(("put", "remove")[self.turns % 2], "outdated")
        sent = self.ask("POST", f"{WORK}/redrive")["sent"]
        for key in ("outdated", "current") if self.has("compact") else ():
            self.surely("get", key)
        return sent

    def play_backup(self):
        self.back_up(self.name)
        return True

    play_log_backup = play_backup


class Team:
    """The threads. The first failure ends them all."""

    def __init__(self, folder, seed):
        self.writers_end, self.consumers_end, self.failed = (threading.Event() for _ in range(3))
        self.chief = Ending(folder, 1, seed, self.failed)
        names = ["writer", "http_worker", "mount_worker", *(["filler"] if self.chief.has("bytes", "cap") else []),
                 *sorted(name for name in effective(self.chief.features) if hasattr(Role, f"play_{name}"))]
        if self.chief.features & {"whole_parts", "shipper", "age", "cap"} == {"whole_parts", "shipper"}:
            names.append("bulk")
        self.roles = [Role(name, folder, number, seed, self.consumers_end if name in CONSUMERS else self.writers_end)
                      for number, name in enumerate(names, 3)]
        self.roles[0].mounted = User(folder, 2, seed, self.writers_end, "mount")
        self.threads = [threading.Thread(target=self.guard, args=(role.name, role.play)) for role in self.roles]

    def guard(self, name, work):
        try:
            work()
        except Ended:
            pass
        except Exception as error:
            self.chief.event("failed", "stuck" if isinstance(error, Stuck) else "surprise",
                             f"{name}: {error if isinstance(error, Stuck) else traceback.format_exc(-3)}")
            self.failed.set()

    def stop(self, event):
        event.set()
        for role, thread in zip(self.roles, self.threads):
            if role.ended is event:
                self.chief.insist(lambda: not thread.is_alive(), f"{role.name} ends")

    def work(self):
        chief = self.chief
        for thread in self.threads:
            thread.start()
        for role, count in itertools.product(self.roles, range(TURNS)):
            chief.insist(lambda: role.turns > count, f"{role.name} does its work", 2 * STUCK_S)
            if chief.has(role.name):
                chief.event("used", role.name)
        self.stop(self.writers_end)
        chief.drain()

    def run(self):
        self.guard("the users", self.work)
        self.chief.ended = threading.Event()
        self.guard("the end", lambda: (self.stop(self.writers_end), self.stop(self.consumers_end)))
        self.guard("the dead letters", self.chief.note_letters)
        if not self.failed.is_set():
            for role in self.roles:
                if role.consumer is not None:
                    role.consumer.close()
            self.guard("the ending", self.chief.end)


if __name__ == "__main__":
    Team(*sys.argv[1:]).run()
    os._exit(0)  # without waiting for threads that are stuck
