"""The writers of a fault test that retry blindly, with ids, through every interface that takes one."""

import os
import subprocess
import sys

import ids_check
import stores
from buffered_check import rows
from machine import ask, run, until

HERE = os.path.dirname(os.path.abspath(__file__))
LOG = "retried"
WRITERS = 16
STUCK_S = 120


class Load:
    """One process has all writers."""

    def __init__(self, harness):
        self.harness, self.folder = harness, f"{harness.folder}/ids"
        self.process = None
        os.mkdir(self.folder)

    def begin(self):
        harness = self.harness
        log = f"{harness.machines[0].mount}/{LOG}"
        until(lambda: ask("mkdir", "-p", log) is not None and harness.agree(LOG), STUCK_S, "there is a log for ids")
        self.follow_members()
        self.process = subprocess.Popen([sys.executable, "-B", f"{HERE}/ids_client.py", harness.folder,
                                         harness.programs[1], LOG, str(WRITERS), str(harness.options.seed)],
                                        stdin=subprocess.DEVNULL)

    def follow_members(self):
        with open(f"{self.folder}/members.new", "w", encoding="ascii") as file:
            file.writelines(f"{machine.name} {machine.address}\n" for machine in self.harness.members())
        os.rename(f"{self.folder}/members.new", f"{self.folder}/members")

    def has_enough(self):
        """Whether the writers have done what the checker expects of even the shortest run."""
        if self.process.poll() is not None:
            raise AssertionError(f"the retriers ended with status {self.process.returncode}")
        names = [name for name, *_ in rows(f"{self.folder}/*.history")]
        return len(set(names)) >= ids_check.LEAST["ids"] and len(names) - len(set(names)) >= ids_check.LEAST["repeats"]

    def converge(self):
        """Each writer gets an answer for its last id."""
        until(self.has_enough, STUCK_S, "the retriers get on")
        run("touch", f"{self.folder}/stop")
        if self.process.wait(STUCK_S) != 0:
            raise AssertionError(f"the retriers ended with status {self.process.returncode}")
        until(lambda: self.harness.agree(LOG), STUCK_S, "all members show the same retried records")

    def judge(self):
        """The count of broken promises. The members have stopped."""
        stores.dump(f"{self.harness.options.build}/tests/faults/dump_log",
                    self.harness.dice.choice(self.harness.members()).data, f"{self.folder}/log", LOG)
        return ids_check.judge(self.folder)
