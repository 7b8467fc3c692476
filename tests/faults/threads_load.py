"""The programs with threads of a fault test (threads_run.py). They take turns, so that each fault meets one."""

import random

import threads_run
from machine import ask, until
from threads_run import LANGUAGES, STUCK_S, Program

HEALED_ROUNDS_MAX = 5  # after the faults, until one has no error: a busy machine still has elections


class Load:
    """The programs."""

    def __init__(self, harness):
        self.harness, self.dice = harness, random.Random(harness.options.seed)
        self.program = None
        self.rounds = self.errors = 0

    def servers(self):
        return [*self.harness.members(), self.harness.elsewhere]

    def begin(self):
        threads_run.prepare(self.harness.machines[0].mount)

    def start(self):
        language = LANGUAGES[(self.harness.options.seed + self.rounds) % len(LANGUAGES)]
        self.program = Program(language, self.dice.choice(self.servers()).mount, self.dice)

    def finish(self):
        """Gives the round's errors."""
        self.program.wait()
        errors, self.program = self.program.judge(), None
        self.rounds += 1
        self.errors += len(errors)
        return errors

    def before_fault(self):
        """Fails if a mount or the program hangs, because the fault might free them."""
        for server in self.servers():
            until(lambda: ask("cat", f"{server.mount}/status/version"), STUCK_S, f"{server.name} answers")
        if self.program:
            self.program.await_step()
            if not self.program.has_ended():
                return
            self.finish()
        self.start()

    def converge(self):
        """Each program has had a round, and the last one has got no error."""
        self.finish()
        for _ in range(HEALED_ROUNDS_MAX):
            self.start()
            if not (errors := self.finish()) and self.rounds >= len(LANGUAGES):
                break
        assert not errors, f"programs with threads still get errors: {errors}"
        self.harness.say(f"{self.rounds} rounds of programs with threads, in which {self.errors} steps met a fault")

    def abort(self):
        """After a failure. A member that waits for its own caller would outlive the test's namespaces."""
        for server in filter(None, [*self.harness.machines, *self.harness.outposts, self.harness.elsewhere]):
            if server.process:
                print(f"---- {server.name} is in:\n{threads_run.stacks(server.process.pid)}", flush=True)
            threads_run.abort(server.mount)
