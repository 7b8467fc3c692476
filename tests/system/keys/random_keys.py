"""Open keys behave as key_model.py predicts, through failing commits, renames, other writers, kills and hand-overs.

    random_keys.py build/cmd/clogd

Each round starts a member, and two processes take random steps in one folder keys/. After each step, the result of the
call and the log's new records must be those of the model. A round that fails is shrunk to the steps that it needs.

The processes open, write, truncate, sync, duplicate, lock, rename and remove files, in a compacted log or a drop
folder. Some calls and hand-overs arrive during a commit. If you change what an open key does, change the model too.

CLOG_SEED repeats the steps. CLOG_SOAK=1 plays twenty times as many rounds.
"""

import base64
import collections
import contextlib
import json
import os
import random
import select
import signal
import string
import subprocess
import sys

import search_path  # noqa: F401
import member
from caller_setting import SEES_FILES
from effort import by_effort, thorough
from handover import RESENDS
from http_client import Door
from keeper import KeptMember
from key_model import ANY, SLOTS, LeftOut, Model, allowed, digest, process
from wait import until

ROUNDS, STEPS = 24, 200
SHRINKS_MAX = 400  # rounds that are played to shrink a failure
ADDRESS, LOG = "127.0.0.1:7480", "/v1/logs/cfg"
LARGE = 600000  # two of them are too large for a value
COPY = -1  # a slot that the model does not use
NAMES = ["a", "a", "b", "b", "c", "s.tmp", "s.tmp", "t.tmp"]
CONDITIONAL = ["a@none", "a@now", "b@none", "b@now", "a@0"]
CHOICES = {"slot": range(2 * SLOTS), "owner": range(2), "key": "aabbc", "own": NAMES + list(range(2 * SLOTS)),
           "mode": ["r", "r+", "r+", "c", "c+", "w", "w+", "a", "a+", "a+", "x", "x+"],
           "lock": ["ex", "ex", "sh", "un"], "letter": string.ascii_letters, "position": [0, 0, 2, 9],
           "size": [1, 3, 7] * 5 + [LARGE], "length": [0, 0, 2, 5, 12] * 3 + [LARGE, 2 * LARGE], "few": [0, 4],
           "yes": [False, True], "mostly": [False, True, True], "seldom": [False] * 4 + [True],
           "then": ["write"] * 6 + ["unlock"] * 4 + ["hand_over"]}
# Each step's weight and arguments. "own" is a name, or a slot that stands for the present name of its file.
KINDS = {"open": (28, "slot name mode"), "close": (10, "slot"), "write": (20, "slot position letter size"),
         "fsync": (10, "slot"), "read": (5, "slot"), "size": (1, "slot"), "cat": (1, "owner name"),
         "ftruncate": (6, "slot length"), "truncate": (1, "owner name length"), "dup": (5, "slot slot"),
         "flock": (16, "slot lock"), "unlink": (3, "owner own"), "rename": (16, "owner own name mostly"),
         "child": (2, "slot letter few yes"), "overlap": (10, "slot then letter"), "put": (9, "key letter size"),
         "delete": (2, "key"), "move": (2, "key key"), "cap": (2, "seldom"), "kill": (1, "owner"),
         "hand_over": (1.5, ""), "crash": (0.5, "")}
ALWAYS = ("open", "close", "write")
MUST_HAPPEN = ["close EEXIST", "fsync EEXIST", "close EDQUOT", "fsync EDQUOT", "write EMSGSIZE", "open EEXIST",
               "flock EAGAIN", "rename EEXIST", "overlap", "reload", "unlock with changes", "temporary file stored",
               *(f"{kind} ok" for kind in ("rename", "unlink", "put", "delete", "move", "child", "dup", "ftruncate")),
               *(f"{kind} with changes" for kind in ("rename", "unlink", "put", "kill", "hand_over", "crash"))]


class Name(str):
    """An argument that is a name in keys/."""


def new_model(drop):
    return Model(drop, sees_files=SEES_FILES, outlives_crash=RESENDS)


def predict(model, step):
    """Takes a step in the model. Gives the call's arguments, with names as the mount needs them, and its results."""
    kind, *arguments = step
    named = []
    for choice, argument in zip(KINDS[kind][1].split(), arguments):
        if choice in ("name", "own"):
            key, condition = model.name(argument)
            argument = Name(key if condition == ANY else f"{key}@{condition}")
        named.append(argument)
    return named, allowed(getattr(model, kind), *arguments)


def draw(chance, choices, kind, model):
    """A step of a kind. Most steps concern the newest open file, so that much happens in its life."""
    words = KINDS[kind][1].split()
    arguments = [chance.choice(choices[word]) for word in words]
    if model.slots and kind != "open" and chance.random() < 0.7:
        slot, file = list(model.slots.items())[-1]
        for word, value in {"slot": slot, "own": slot, "owner": file.owner, "key": file.inode.key}.items():
            if word in words:
                arguments[words.index(word)] = value
    return (kind, *arguments)


def plan(chance, drop, happened):
    """The steps of a round. It favours some kinds, modes and names, so that these meet more often."""
    weights = [weight * chance.choice([0.3, 1, 1] if kind in ALWAYS else [0, 1, 1, 1, 3])
               for kind, (weight, _) in KINDS.items()]
    choices = CHOICES | {"mode": chance.sample(CHOICES["mode"], 4) + ["c+"],
                         "name": NAMES * 2 + CONDITIONAL * chance.randrange(2)}
    model, steps, files_max = new_model(drop), [], chance.choice([2, 3, 3, 2 * SLOTS])

    def add(step):
        has_changes = any(file.dirty and not file.lost for file in model.slots.values())
        _, results = predict(model, step)
        steps.append(step)
        happened.update([step[0], f"{step[0]} {results[0]}"] + [f"{step[0]} with changes"] * has_changes)

    while len(steps) < STEPS:
        kind = chance.choices(list(KINDS), weights)[0]
        step = draw(chance, choices, "close" if kind == "open" and len(model.slots) >= files_max else kind, model)
        with contextlib.suppress(LeftOut):
            add(step)
            if kind == "flock" and step[2] != "un":  # which may have changed the content
                add(("read" if model.slots[step[1]].reads else "size", step[1]))
    happened.update(model.met)
    return steps


def agrees(found, results):
    """A step with several calls has a list of results for each."""
    if isinstance(found, list) and isinstance(results[0], list):
        return len(found) == len(results[0]) and all(map(agrees, found, results[0]))
    return found in results


class Differs(Exception):
    pass


class Round:
    """A member, and the two processes that use its mount."""

    def __init__(self, test, drop):
        self.test, self.drop, self.door, self.callers = test, drop, Door(ADDRESS), {}
        self.member = (KeptMember if RESENDS else member.Member)("one", "--http", ADDRESS)
        self.member.election_ms = 6000  # a lock's lease is ten times that, so it outlasts a slow restart
        test.members.append(self.member)
        self.member.start()
        self.door.create_log("cfg")
        self.http("PUT", "/compact", json.dumps(not drop))
        self.http("POST", "/records", new_model(drop).records[0][1], Clog_Key="first",
                  Content_Type="application/octet-stream")
        self.http("PUT", "/readers/keeper")  # so that compaction drops no record
        self.http("PUT", "/readers/keeper/keep", "true")

    def end(self):
        # A process that exits waits for the answers to its closes, unless the mount is dead.
        self.test.members.remove(self.member)
        self.member.close()
        for owner in list(self.callers):
            self.kill(owner)

    def http(self, method, path, body=None, **headers):
        answer = self.door.ask(method, LOG + path, body, **{"Content_Type": "application/json", **headers})
        if answer.status >= 300 and answer.code != "EDQUOT":
            raise AssertionError(f"{method} {path}: {answer.body}")
        return "ok" if answer.status < 300 else answer.code

    def records(self, first):
        answer = self.door.get(f"{LOG}/records?from={first}")
        return [(base64.b64decode(record["key"]).decode(), record["value"] and base64.b64decode(record["value"]))
                for record in map(json.loads, answer.body.splitlines())]

    def call(self, owner, *call):
        if owner not in self.callers:
            program = os.path.join(os.path.dirname(os.path.abspath(__file__)), "key_caller.py")
            self.callers[owner] = self.test.spawn([sys.executable, "-BS", program], stdin=subprocess.PIPE,
                                                  stdout=subprocess.PIPE, bufsize=0)
        caller = self.callers[owner]
        caller.stdin.write(json.dumps(call).encode() + b"\n")
        while not select.select([caller.stdout], [], [], 0.1)[0]:
            if self.member.process.poll() is not None:
                raise Differs(f"clogd has ended with status {self.member.process.returncode}")
        return json.loads(caller.stdout.readline())

    def take(self, kind, arguments, slots):
        """Takes a step, and gives its result. slots: those that are open."""
        arguments = [self.member.path("cfg/keys", one) if isinstance(one, Name) else one for one in arguments]
        if kind == "crash":
            return self.crash(slots)
        if hasattr(self, kind):
            result = getattr(self, kind)(*arguments) or "ok"
        elif KINDS[kind][1].startswith("owner"):
            result = self.call(arguments[0], kind, *arguments[1:])
        else:
            result = self.call(process(arguments[0]), kind, *arguments)
        if kind in ("close", "kill"):
            self.await_releases()
        return result

    def await_releases(self):
        """The kernel sends its requests in order, and a listing waits for a commit that follows its close. In a drop
        folder only a lookup does. Elsewhere a lookup would change which node the next open gets."""
        if self.drop:
            self.call("looker", "look_up", *(self.member.path("cfg/keys", key) for key in "abc"))
        else:
            self.call("looker", "list", self.member.path("cfg/keys"))

    def put(self, key, letter, size):
        return self.http("PUT", f"/keys/{key}", letter * size, Content_Type="application/octet-stream")

    def delete(self, key):
        return self.http("DELETE", f"/keys/{key}")

    def move(self, key, to):
        return self.http("POST", f"/keys/{key}?to={to}")

    def cap(self, capped):
        return self.http("PATCH", "/retention", json.dumps({"cap": int(capped)}))

    def kill(self, owner):
        with self.callers.pop(owner) as caller:
            caller.kill()
        self.test.children.remove(caller)

    def hand_over(self):
        self.member.hand_over()
        until(self.member.leads)

    def crash(self, slots):
        self.member.kill()
        self.member.start()
        if RESENDS:
            return "ok"
        results = [self.call(process(slot), "fsync", slot) for slot in slots]
        for owner in list(self.callers):
            self.kill(owner)
        return results

    def begin(self, owner, *calls):
        """Returns once a new thread waits in the first of these calls."""
        thread, descriptor = self.call(owner, "begin", *calls)
        until(lambda: member.read(f"/proc/{thread}/syscall").split()[1:2] == [b"%#x" % descriptor])

    def overlap(self, slot, then, letter):
        """clogd is paused while the calls begin, so it finds the second as soon as it has started the commit."""
        owner, clogd = process(slot), self.member.process
        starts = self.member.told().count("event=started")
        self.call(owner, "dup", slot, COPY)
        clogd.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, clogd.pid, os.WSTOPPED)
        self.begin(owner, ("close", COPY))
        if then == "write":
            self.begin(owner, ("write", slot, 0, letter, 2), ("fsync", slot))
        elif then == "unlock":
            self.begin(owner, ("flock", slot, "un"))
        else:
            clogd.send_signal(signal.SIGUSR2)
        clogd.send_signal(signal.SIGCONT)
        results = self.call(owner, "join")
        if then == "hand_over":
            until(lambda: self.member.told().count("event=started") > starts and self.member.leads())
        return results


def shown(records):
    return [(key, None if value is None else digest(value or b"")) for key, value in records]


class ModelTest(member.MemberTest):
    starts = False
    limit_s = 180

    def play(self, drop, steps):
        """Gives None if the mount agrees with the model, and else the steps so far and a report."""
        model, taken, lines = new_model(drop), [], []
        world = Round(self, drop)
        try:
            for step in steps:
                first, slots = len(model.records), list(model.slots)
                try:
                    arguments, results = predict(model, step)
                except LeftOut:
                    continue
                taken.append(step)
                lines.append(f"    {step[0]}{tuple(arguments)}")
                found = world.take(step[0], arguments, slots)
                records, expected = shown(world.records(first)), shown(model.records[first:])
                lines[-1] += f" = {found}" + f", stores {records}" * bool(records)
                if not agrees(found, results) or records != expected:
                    raise Differs(f"expected one of {results}, and to store {expected}")
            return None
        except (Differs, OSError) as difference:
            return taken, "\n".join([*lines, str(difference), "clogd said:", world.member.told()])
        finally:
            world.end()


class RandomKeys(ModelTest):
    def shrink(self, drop, steps, report):
        """Leaves out ever smaller pieces, as long as the rest still fails."""
        size, tries = len(steps), 0
        while size > 1:
            size, end = (size + 1) // 2, len(steps) - 1
            while end > 0 and tries < SHRINKS_MAX:
                begin, tries = max(end - size, 0), tries + 1
                steps, report = self.play(drop, steps[:begin] + steps[end:]) or (steps, report)
                end = min(begin, len(steps) - 1)
        return report

    def test_the_mount_agrees_with_the_model(self):
        seed = int(os.environ.get("CLOG_SEED", random.randrange(1 << 32)))
        print(f"CLOG_SEED={seed}", flush=True)
        chance, happened, number = random.Random(seed), collections.Counter(), 0
        rounds = by_effort(ROUNDS // 6, ROUNDS, 20 * ROUNDS)
        while number < rounds or not all(happened[one] for one in MUST_HAPPEN):
            self.assertLess(number, 40 * ROUNDS, [one for one in MUST_HAPPEN if not happened[one]])
            drop, number = number % 4 == 3, number + 1
            steps = plan(chance, drop, planned := collections.Counter())
            if number > rounds and not thorough() and all(happened[one] or not planned[one] for one in MUST_HAPPEN):
                continue  # it has none of the steps that are still missing
            happened.update(planned)
            if failure := self.play(drop, steps):
                place = f"round {number} of seed {seed}, in {'a drop folder' if drop else 'a compacted log'}"
                print(f"{place}:\n{failure[1]}", flush=True)
                self.fail(f"{place}, shrunk:\n{self.shrink(drop, *failure)}")
        print(f"{number} rounds planned, of {STEPS} steps:", ", ".join(f"{happened[one]} {one}" for one in MUST_HAPPEN))


class Sequences(ModelTest):
    """Steps that a seed meets only now and then."""

    def agree(self, *steps, drop=False):
        if failure := self.play(drop, steps):
            self.fail(failure[1])

    def test_a_renamed_file_is_still_open_after_the_close_of_a_duplicate(self):
        for between in [], [("hand_over",)], [("size", 0)], [("rename", 0, "b", "c", True)]:
            self.agree(("open", 0, "a", "w"), ("dup", 0, 1), ("rename", 0, "a", "b", True), *between, ("close", 1),
                       ("write", 0, 0, "x", 3), ("close", 0), drop=True)

    def test_the_close_of_a_child_does_not_use_up_the_error_of_a_crash(self):
        self.agree(("open", 0, "a", "w"), ("write", 0, 0, "x", 3), ("crash",), ("child", 0, "y", 0, False),
                   ("close", 0))

    def test_a_rename_does_not_let_an_outdated_edit_replace_a_later_value(self):
        for mode in "r+", "a+", "w+":
            self.agree(("put", "a", "o", 3), ("open", 0, "a", mode), ("put", "a", "n", 7), ("write", 0, 0, "x", 1),
                       ("rename", 0, "a", "b", True), ("close", 0))

    def test_a_truncation_does_not_bring_back_a_value_that_another_writer_has_replaced(self):
        self.agree(("put", "a", "o", 3), ("open", 0, "a", "a+"), ("put", "a", "n", 7), ("write", 0, 0, "x", 1),
                   ("fsync", 0), ("hand_over",), ("ftruncate", 0, 1), ("close", 0))

    def test_a_cap_does_not_hide_a_conflict(self):
        for between in [], [("put", "a", "n", 7)]:
            self.agree(("open", 0, "a@none", "w"), *between, ("cap", True), ("write", 0, 0, "x", 1), ("close", 0))

    def test_a_new_lock_file_is_empty_for_its_creator_until_it_is_written(self):
        self.agree(("open", 0, "a", "w"), ("cat", 0, "a"), ("flock", 0, "ex"), ("cat", 0, "a"), ("cat", 1, "a"),
                   ("open", 1, "a", "c"), ("write", 0, 0, "x", 1), ("cat", 0, "a"), ("close", 0), ("close", 1))


if __name__ == "__main__":
    member.main()
