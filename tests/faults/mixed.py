"""Features that meet: real members under faults, with logs that have each feature on or off by its own dice.

    mixed.py BUILD [--logs N | --pairs] [--force FEATURE,...] [--without FEATURE,...] [--shrink]
    mixed.py BUILD --only FEATURE,... [--only FEATURE,...]

Every log has keyed writers and workers. features.py lists what else it may have, and mixed_check.py the promises.
The run reports the pairs of features that have met, and exits with 1 if a promise was broken.
"""

import errno
import json
import os
import re
import subprocess
import sys
import threading
import time

import features
import harness
import mixed_check
import nemesis
import operators
from machine import GRPC_PORT, HTTP_PORT, KAFKA_PORT, Elsewhere, run, until
from mixed_user import STUCK_S, Stuck, User

HERE = os.path.dirname(os.path.abspath(__file__))
LOGS_MAX = 100
ROOM_SIZE = 68 << 20  # that overflow leaves: what clogd keeps free, and two segments
BALLAST = "/v1/logs/ballast"
# The two that are left out need the clients of run.py.
FAULTS = {**{kind: fault for kind, fault in nemesis.FAULTS.items() if kind not in ("backlog", "rot")},
          "overflow": lambda mixed: mixed.overflow()}


class Harness(harness.Harness):
    faults = FAULTS

    def __init__(self, options, logs):
        super().__init__(options)
        self.logs, self.home = logs, f"{self.folder}/mixed"
        self.results, self.users, self.processes = ["mixed"], [], []
        self.features = set().union(*logs.values())
        self.member_options = ["--long-lines", "split"] if "long_lines" in self.features else []
        if "top_level" not in self.features:  # the other features then raise it as they need
            self.member_options += ["--level", "1"]
        options.kafka = "group" in self.features
        os.mkdir(self.home)
        run("ip", "link", "set", "lo", "up")
        run(self.programs[1], "cert", "member", self.programs[2], "restored", "--out", f"{self.home}/tls",
            *(f"--host=127.0.1.{number + 1}" for number in range(len(logs))))

    def addresses(self, port):
        return [f"{machine.address}:{port}" for machine in self.members()]

    def begin(self):
        self.start_members()
        self.elsewhere = Elsewhere(self.folder, self.programs, ",".join(self.addresses(GRPC_PORT)))
        self.follow_members()
        for log, chosen in self.logs.items():
            os.mkdir(f"{self.home}/{log}")
            with open(f"{self.home}/{log}/features", "w", encoding="ascii") as file:
                json.dump(sorted(chosen), file)
            self.users.append(User(f"{self.home}/{log}", 0, self.options.seed, threading.Event()))
        operator = self.users[0]
        if "top_level" in self.features:
            self.tell_logs("used", "top_level")
        for user in self.users:
            user.set_up()
        operator.create(BALLAST)
        if "compression" in self.features:
            operator.ask("PUT", "/v1/compression", "zstd")
        run("touch", f"{self.home}/trouble")
        self.processes = [subprocess.Popen([sys.executable, "-B", f"{HERE}/mixed_client.py", user.folder,
                                            str(self.options.seed)], stdin=subprocess.DEVNULL) for user in self.users]
        for user, process in zip(self.users, self.processes):
            user.insist(lambda: user.look()["next_offset"] or process.poll() is not None, f"{user.log} has records")
        if "compression" in self.features:
            self.compress()

    def tell_logs(self, *event):
        for user in self.users:
            user.event(*event)

    def add_ballast(self, size=1_000_000):
        """Appends a record that cannot be compressed, and gives the errno or 0."""
        try:
            self.users[0].way.call("POST", f"{BALLAST}/records", body=self.dice.randbytes(size))
        except OSError as error:
            self.users[0].leave()
            return error.errno
        return 0

    def drop_ballast(self):
        self.users[0].ask("DELETE", "/v1/topics/ballast/records?force=true")

    def compress(self):
        """Pushes all that the logs have now into compressed packs."""
        last = max(first for machine in self.members() for first in nemesis.segments(machine))

        def push():
            self.add_ballast()
            self.drop_ballast()
            return all(min(nemesis.segments(machine), default=0) > last for machine in self.members())
        self.users[0].insist(push, "the members have compressed their segments")
        self.tell_logs("used", "compression")

    def overflow(self):
        """A fault: records fill all disks. Keys can still be removed, since that is how their users make room."""
        users = [user for user in self.users if user.has("compact")]
        for user in users:
            user.do("put", "spare", data=user.value())
        for machine in self.members():
            machine.fill(ROOM_SIZE)
        # Each try begins with the largest record, since small ones cannot fill a segment that a trim frees meanwhile.
        until(lambda: all(self.add_ballast(10**power) == errno.ENOSPC for power in range(6, -1, -1)), STUCK_S,
              "the disks are full")
        for user in users:
            try:
                user.insist(lambda: user.do("remove", "spare").outcome == "ok", "a key is removed on a full disk")
            except Stuck as error:
                user.event("failed", "removal_refused", str(error))
                break
        for machine in self.members():
            machine.empty()

    def add_clients(self, *_):
        """A new member gets none of its own."""

    def before_fault(self, kind):
        self.full_since = kind in ("fill_disk", "overflow") and time.monotonic_ns()

    def after_fault(self):
        self.follow_members()
        if self.full_since:
            operators.all_whole(self)
            self.users[0].insist(lambda: not self.add_ballast(), "the disks have room again")
            self.drop_ballast()
            self.tell_logs("full", self.full_since)

    def follow_members(self):
        """Tells the users where the members are now, and to rest longer the more logs there are."""
        with open(f"{self.home}/places.new", "w", encoding="utf-8") as file:
            json.dump({"mount": [one.mount for one in (*self.members(), self.elsewhere)],
                       "http": self.addresses(HTTP_PORT), "grpc": self.addresses(GRPC_PORT),
                       "kafka": self.addresses(KAFKA_PORT), "clogd": self.programs[0], "clog": self.programs[1],
                       "pace": max(1, len(self.logs) / 2)}, file)
        os.rename(f"{self.home}/places.new", f"{self.home}/places")

    def converge(self):
        if "compression" in self.features and self.options.faults:
            self.compress()
        os.unlink(f"{self.home}/trouble")
        for log, process in zip(self.logs, self.processes):
            until(lambda: process.poll() is not None, 10 * STUCK_S, f"the users of {log} end")
            assert process.returncode == 0, f"the users of {log} ended with status {process.returncode}"
        self.say("all users have ended")

    def finish(self):
        """Gives the count of broken promises, and of missing pairs if those are demanded."""
        for server in (self.elsewhere, *self.members()):
            server.stop()
        said = run("cat", *(f"{machine.folder}/said" for machine in self.machines))
        for user in self.users:
            if re.search(rf"event=part_cut .*\b{user.log}\b", said):
                user.event("part_cut")
        broken, met = not self.verify(), set()
        for log, chosen in self.logs.items():
            checker = mixed_check.load(f"{self.home}/{log}")
            broken += checker.check()
            checker.report(log)
            met |= features.pairs(chosen, checker.used)
        possible = features.possible_pairs(self.options.force, self.options.without)
        for word in ("with", "without"):
            wanted = {pair for pair in possible if pair[1] == word}
            print(f"pairs of one feature {word} another: {len(wanted & met)} of {len(wanted)}")
        missing = sorted(possible - met) if self.options.pairs and not broken else []
        for pair in missing:
            print("never met:", *pair)
        print(f"{broken} promises broken", flush=True)
        return broken + len(missing)

    def abort(self):
        for process in self.processes:
            process.kill()


def plan(options):
    """The logs' names and features."""
    if options.only:
        shared = set(features.OF_CLUSTER) & set().union(*options.only)
        logs = [{*chosen, *shared} for chosen in options.only]
    elif options.pairs:
        logs = features.cover(options.seed, options.force, options.without)
    else:
        logs = [features.roll(options.seed, number, options.force, options.without) for number in range(options.logs)]
    return {f"mix{number:03}": chosen for number, chosen in enumerate(logs)}


def attempt(arguments, show):
    """One run. Gives its status, and (log, kind) of its broken promises."""
    child, broken = harness.enter(arguments, stdout=subprocess.PIPE, stderr=subprocess.STDOUT), []
    for line in child.stdout:
        line = line.decode(errors="replace")
        broken += re.findall(r"^broken in (\w+): (\w+)", line)
        if show:
            print(line, end="", flush=True)
    return child.wait(), broken


def shrink(options, chosen, kind):
    """Prints the smallest run of one log that has broken the same promise. A run that ends without a verdict has the
    kind None. Timing varies, so a rare failure may keep more than it needs."""
    def command(chosen, faults):
        return [sys.argv[0], options.build, "--seed", str(options.seed), "--members", str(options.members), "--seconds",
                str(options.seconds), "--only", features.text(chosen), "--faults", ",".join(faults) or "none"]

    def fails(chosen, faults):
        status, broken = attempt(command(chosen, faults), False)
        again = status != 0 and kind in ([found for _, found in broken] or [None])
        print("fails again:" if again else "does not:   ", *command(chosen, faults)[-4:], flush=True)
        return again

    if not fails(chosen, options.faults):
        return
    faults = features.shrink(options.faults, lambda rest: fails(chosen, rest))
    chosen = features.shrink(sorted(chosen), lambda rest: fails(rest, faults))
    print(f"{kind or 'the failure'} shrinks to: python3", *command(chosen, faults))


def main():
    parser, listed = harness.parser(__doc__, FAULTS), harness.names(features.ALL)
    choice = parser.add_mutually_exclusive_group()
    choice.add_argument("--logs", type=int, default=4, choices=range(1, LOGS_MAX + 1), metavar="N")
    choice.add_argument("--pairs", action="store_true", help="as many logs as all pairs need; fails unless all meet")
    choice.add_argument("--only", type=listed, action="append", help="a log with exactly these features")
    parser.add_argument("--force", type=listed, default=[], help="features of every log")
    parser.add_argument("--without", type=listed, default=[], help="features of no log")
    parser.add_argument("--shrink", action="store_true", help="after a failure, find the features and faults it needs")
    options = parser.parse_args()
    if set(options.force) & set(options.without) or options.only and options.force + options.without:
        parser.error("--force, --without and --only contradict each other")
    logs = plan(options)
    if options.inside:
        os.environ["CLOG_TEST_SEGMENT_MIB"] = "2"
        return Harness(options, logs).go()
    print(f"seed {options.seed}", *(f"{log} has {features.text(chosen)}" for log, chosen in logs.items()), sep="\n")
    status, broken = attempt([*sys.argv, "--seed", str(options.seed)], True)
    if status != 0 and options.shrink:
        log, kind = broken[0] if broken else (None, None)
        shrink(options, logs[log] if log else set().union(*logs.values()), kind)
    return status


if __name__ == "__main__":
    sys.exit(main())
