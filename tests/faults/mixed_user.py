"""A user of one log of mixed.py: requests that outlast faults, the log's settings, and commands that must be refused.

The log's folder is RUN/mixed/LOG. In RUN/mixed, the file `trouble` exists while there are faults.
"""

import base64
import contextlib
import errno
import json
import os
import subprocess
import time

import keys_client
import records
from delivery_check import job_of
from features import CAP_SIZE, DELIVERY, FLAGS, RETENTION, SETTINGS, effective
from keys_check import ANY
from keys_client import REFUSED, UNKNOWN
from mixed_check import LINE
from wait import Deadline

WORK = "readers/work"
PASSING = (*REFUSED, *UNKNOWN, errno.EPROTONOSUPPORT)  # the last: a member is away while the level has to rise
STUCK_S, PAUSE_S, PAUSE_MAX_S = 40, 0.1, 1


class Stuck(Exception):
    pass


class Ended(Exception):
    """The user's work is over."""


def name_of(data):
    """The VALUE of mixed_check.py."""
    return job_of(data) or (f"garbled: {data[:40]!r}" if data.strip(b"=\n") else LINE) if data else None


def decode(text):
    return base64.b64decode(text or "")


class User(keys_client.Client):
    """For one thread. Once the event `ended` is set, its next pause raises Ended."""

    refusals = (*REFUSED, errno.EDQUOT, errno.EPROTONOSUPPORT)

    def __init__(self, folder, number, seed, ended, kind="http"):
        super().__init__(kind, folder, number, seed, os.path.normpath(f"{folder}/../../app"))
        self.log, self.ended = os.path.basename(folder), ended
        self.dead = f"/v1/logs/{self.log}.dead"
        self.dice.seed(f"{seed} {self.log} {number}")
        with open(f"{folder}/features", encoding="ascii") as file:
            self.features = set(json.load(file))
        self.leave()

    def has(self, *features):
        """Whether the log has any of these."""
        return not self.features.isdisjoint(features)

    def event(self, kind, *fields):
        with open(f"{self.folder}/events", "ab", buffering=0) as file:
            file.write(json.dumps([kind, time.monotonic_ns(), *fields]).encode() + b"\n")

    def note(self, _, line):
        self.event("failed", "surprise", line)

    def where(self, kind):
        with open(f"{self.folder}/../places", encoding="utf-8") as file:
            return json.load(file)[kind]

    def places(self):
        return self.where(self.kind)

    def leave(self):
        self.move(self.dice.choice(self.places()))

    def in_trouble(self):
        """User 0 is the harness, which acts only between faults."""
        return self.client != 0 and os.path.exists(f"{self.folder}/../trouble")

    def pause(self, seconds=PAUSE_S):
        if self.ended.wait(seconds):
            raise Ended

    def insist(self, attempt, what, seconds=STUCK_S):
        """Gives the first true result. The time for it begins when the faults are over."""
        deadline, last, pause_s = Deadline(seconds), "", PAUSE_S / 4
        while not deadline.passed():
            try:
                if result := attempt():
                    return result
            except OSError as error:
                if error.errno not in PASSING:
                    raise
                last = f"; the last error was {error}"
                self.leave()
            self.pause(pause_s := min(1.3 * pause_s, PAUSE_MAX_S))
            if self.in_trouble():
                deadline = Deadline(seconds)
        raise Stuck(f"waited in vain until {what}{last}")

    def once(self, method, path, body=None):
        """One request. Gives the values of its answer's lines."""
        answer, text = self.way.request(method, path, None if body is None else json.dumps(body).encode(),
                                        {} if body is None else {"Content-Type": "application/json"})
        if answer.getheader("Clog-Unconfirmed"):
            raise keys_client.failure(errno.EHOSTUNREACH)
        return [json.loads(line) for line in text.splitlines()]

    def rows(self, method, path, body=None):
        return self.insist(lambda: [self.once(method, path, body)], f"{method} {path} is answered")[0]

    def ask(self, method, path, body=None):
        return next(iter(self.rows(method, path, body)), None)

    def create(self, path):
        with contextlib.suppress(FileExistsError):
            self.ask("PUT", path)

    def remove(self, path):
        with contextlib.suppress(FileNotFoundError):
            self.ask("DELETE", path)

    def clog(self, *arguments):
        """Runs the command until it succeeds, and gives its output."""
        def attempt():
            environment = {**os.environ, "CLOG_SERVER": ",".join(self.where("grpc")), "CLOG_TLS": self.tls}
            result = subprocess.run([self.where("clog"), *arguments], env=environment, capture_output=True, check=False)
            if result.returncode != 0:
                raise OSError(errno.EIO if result.returncode == 1 else errno.EINVAL, result.stderr)
            return result
        return self.insist(attempt, f"clog {' '.join(arguments)} succeeds").stdout

    def look(self):
        """The log as HTTP shows it."""
        shown = self.ask("GET", "")
        self.event("first", shown["first_offset"])
        return shown

    def run_pass(self):
        """Returns whether the pass is over. It also is if a reader has kept an old value readable."""
        try:
            done = self.ask("POST", "compaction?wait=5")["done"]
        except OSError as error:
            if error.errno != errno.ETXTBSY:
                raise
            done = True
        self.look()
        return done

    def back_up(self, role):
        self.clog("backup", f"{self.folder}/{role}", "--trim", *(["--log", self.log] if role == "log_backup" else []))

    # Writing

    def value(self, place=0, size=0):
        return records.payload(self.client, next(self.numbers), place, size or self.dice.randrange(100, 1000))

    def do(self, action, key, condition=ANY, data=None):
        one = super().do(action, key, condition, data)
        if action != "get":
            self.event("sent", one.start, len(data or ""), one.outcome)
        if one.outcome not in ("ok", "mismatch"):
            self.leave()
        return one

    def make_room(self):
        """After a refusal. The user raises a cap only if no setting promises to free the log. A limit on bytes keeps
        the record that crosses it, and a long line alone exceeds the cap."""
        frees = self.has("age", "compact") or self.has("bytes") and not self.has("long_lines")
        if self.has("cap") and not frees:
            self.ask("PATCH", "retention", {"cap": self.look()["bytes"] + CAP_SIZE})

    def surely(self, action, key, place=0, size=0):
        """An operation on a key, until it succeeds."""
        def attempt():
            one = self.do(action, key, ANY, self.value(place, size) if action == "put" else None)
            return one if one.outcome == "ok" else self.make_room()
        return self.insist(attempt, f"the log accepts a {action} of the key {key}")

    def await_workers(self, end):
        self.insist(lambda: self.ask("GET", WORK)["offset"] >= end, f"the workers get to offset {end}")

    # Settings

    def setting(self, feature):
        """The method, path and body that switch it on."""
        if feature in RETENTION:
            return "PATCH", "retention", RETENTION[feature]
        if feature in DELIVERY:
            named = {"dead_letter": f"{self.log}.dead"} if feature == "dead_letter" else {}
            return "PATCH", f"{WORK}/delivery", {**DELIVERY[feature], **named}
        return "PUT", f"{WORK}/keep" if feature == "keep" else feature, True

    def set_up(self):
        """Creates the log, and gives it its settings in an order of its own. Nobody else uses the cluster meanwhile."""
        for path in ("", self.dead, WORK):
            self.create(path)
        self.try_refusals(self.wrong_commands(), lambda: {**self.state(), "level": self.ask("GET", "/v1/level")})
        for feature in filter(self.has, self.dice.sample(SETTINGS, len(SETTINGS))):
            if feature == "idle_reader":
                self.create("readers/idle")
            else:
                self.ask(*self.setting(feature))

    def confirm_settings(self):
        """They have held through the run. Only that makes them count as used."""
        for feature in effective(self.features) & set(SETTINGS):
            path, expected = ("readers/idle/keep", False) if feature == "idle_reader" else self.setting(feature)[1:]
            found = self.ask("GET", path)
            if isinstance(expected, dict):
                found = {name: found.get(name) for name in expected}
            if feature == "cap":  # which make_room may have raised
                found["cap"] = min(found["cap"] or 0, CAP_SIZE)
            self.event("compared", "setting_lost", feature, expected, found)
            self.event("used", feature)

    def settings(self, log=""):
        self.ask("GET", log)  # for which the member catches up with the leader
        return {name: self.ask("GET", os.path.join(log, name)) for name in (*FLAGS, "retention")}

    def readers(self, log=""):
        path = os.path.join(log, "readers")
        return {one["name"]: {name: self.ask("GET", f"{path}/{one['name']}/{name}")
                              for name in ("keep", "paused", "delivery")} for one in self.ask("GET", path)["readers"]}

    def state(self):
        """What stays the same while nobody changes the log."""
        logs = self.ask("GET", f"/v1/logs?prefix={self.log}")["logs"]
        return {**self.settings(), "readers": self.readers(), "dead_readers": self.readers(self.dead),
                "ends": {one["name"]: one["next_offset"] for one in logs},
                "first_letter": self.ask("GET", self.dead)["first_offset"]}

    # Refusals

    def wrong_commands(self):
        """For any log. Each has a part that could be done."""
        yield "PATCH", f"{WORK}/delivery", {"retry_ms": 70, "retry_most_ms": 70, "attempts": 9, "dead_letter": "absent"}
        yield "PUT", "readers/absent/paused", True
        yield "PUT", "readers/ahead?from=1000000000"
        yield "POST", "readers/absent/redrive", {"dead_letter": f"{self.log}.dead"}

    def conflicting_commands(self):
        """Those that this log's settings forbid."""
        if self.has("age") and not self.has("keep"):
            yield "PATCH", f"{WORK}/delivery", {"in_flight": 9, "delay_ms": 3_600_000}
        if self.has("dead_letter"):
            yield "DELETE", f"/v1/topics/{self.log}.dead?force=true"
        else:
            yield "POST", f"{WORK}/redrive"
        if self.has("compact"):
            yield "POST", "records", [{"key": "azA=", "value": "eA=="}, {"value": "eA=="}]
        else:
            yield "POST", "compaction"
        if self.has("compact") and not self.has("expire_keys"):
            yield "DELETE", f"/v1/topics/{self.log}/records?force=true"

    def try_refusals(self, commands, state):
        after = state()
        for command in commands:
            before, what = after, " ".join(command[:2])
            with contextlib.suppress(OSError):
                self.note("", f"{what} was not refused: {self.ask(*command)}")
            self.event("compared", "left_behind", f"after the refused {what}", before, after := state())
