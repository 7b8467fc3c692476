"""Runs the programs with threads in threads/ on a mount, and checks what they have read (threads_plan.py).

This process never touches the mount, so it can report a hang."""

import contextlib
import errno
import functools
import json
import os
import pathlib
import random
import subprocess
import sys
import tempfile

import threads_plan
from machine import ask, set_up, until

PROGRAMS = pathlib.Path(__file__).resolve().parent / "threads"
LANGUAGES = ("go", "node", "python")
LOG = "threads"
STUCK_S = 30  # in which a program must finish another step


@functools.cache
def workplace():
    """A folder with the built Go program, which lasts as long as this process."""
    folder = tempfile.TemporaryDirectory(prefix="clog-threads.")
    subprocess.run(["go", "build", "-o", "program", PROGRAMS / "program.go"], cwd=folder.name, check=True,
                   env=os.environ | {"GOCACHE": f"{folder.name}/cache", "GOPROXY": "off"})
    return folder


def prepare(mount):
    """Creates the logs that the programs use."""
    assert not threads_plan.missing_kinds(), f"add {threads_plan.missing_kinds()} to KINDS in threads_plan.py"
    workplace()
    set_up("the programs with threads have their logs", threads_plan.SETUP, f"{mount}/{LOG}", threads_plan.VALUE)


def stacks(pid):
    """Where the threads of a process are in the kernel. That file waits for an execve, so a child reads it."""
    lines = []
    for task in sorted(pathlib.Path(f"/proc/{pid}/task").glob("*")):
        frames = (ask("cat", task / "stack") or "").split()[1::2]
        lines.append(f"  thread {task.name}: {' '.join(frame.split('+')[0] for frame in frames[:8])}")
    return "\n".join(lines)


def abort(mount):
    """Ends the FUSE connection of this mount, which frees processes that SIGKILL does not end."""
    ask("umount", "--force", "--no-canonicalize", mount)


class Program:
    """One process with one plan."""

    def __init__(self, language, mount, dice):
        self.name, folder = f"the {language} program on {mount}", workplace().name
        plan = threads_plan.make(dice, mount, LOG, language)
        self.lists = *plan["threads"], plan["last"]
        self.steps = {step["number"]: step for steps in self.lists for step in steps}
        self.output = pathlib.Path(folder, f"{language}.out")
        self.output.write_bytes(b"")
        pathlib.Path(folder, f"{language}.json").write_text(json.dumps(plan), encoding="utf-8")
        command = {"go": ["./program"], "node": ["node", PROGRAMS / "program.js"],
                   "python": [sys.executable, "-IS", PROGRAMS / "program.py"]}[language]
        with self.output.open("ab") as output:
            self.process = subprocess.Popen([*command, f"{language}.json"], cwd=folder, stdin=subprocess.DEVNULL,
                                            stdout=output, env=os.environ | {"UV_THREADPOOL_SIZE": "8"})

    def has_ended(self):
        return self.process.poll() is not None

    def next_steps(self):
        """The first unfinished one of each list."""
        done = {int(line.split()[0]) for line in self.output.read_bytes().splitlines()}
        rests = ([step for step in steps if step["number"] not in done] for steps in self.lists)
        return [f"{rest[0]['way']} of {rest[0]['kind']}" for rest in rests if rest]

    def await_step(self):
        """Fails if it hangs."""
        size = self.output.stat().st_size
        until(lambda: self.has_ended() or self.output.stat().st_size > size, STUCK_S,
              lambda: f"{self.name} hangs in {self.next_steps()}:\n{stacks(self.process.pid)}")

    def wait(self):
        while not self.has_ended():
            self.await_step()

    def judge(self):
        """Fails if it has read anything wrong. Gives the errors that only a fault explains."""
        assert self.process.returncode == 0, f"{self.name} ended with status {self.process.returncode}"
        lines, errors, wrong = self.output.read_text(encoding="ascii").splitlines(), [], []
        assert len(lines) == len(self.steps), f"{self.name} has left steps out"
        for number, code, data in (line.split(" ") for line in lines):
            step, text = self.steps[int(number)], bytes.fromhex(data).decode("latin-1")
            if int(code) not in (0, *step["errors"]):
                errors.append(f"{step['way']} of {step['path']}: {errno.errorcode[int(code)]}")
            elif step["kind"] == "ROOT" and not text:
                errors.append("nothing is mounted")
            elif code == "0" and not threads_plan.is_right(step, text):
                wrong.append(f"{step['way']} of {step['path']}: {len(text)} bytes, {text[:40]!r} ... {text[-20:]!r}")
        assert not wrong, "\n  ".join([f"{self.name} has read something wrong:", *wrong])
        return errors


def exercise(mount, rounds, server=None, languages=LANGUAGES):
    """Runs each program so many times, on a mount without faults. After a hang it prints the stacks of the process
    `server`, and aborts the mount."""
    seed = int(os.environ.get("CLOG_SEED", random.getrandbits(31)))
    print(f"seed {seed}", flush=True)
    dice = random.Random(seed)
    prepare(mount)
    for language in rounds * languages:
        program = Program(language, mount, dice)
        with contextlib.ExitStack() as failure:
            failure.callback(program.process.wait, STUCK_S)
            failure.callback(abort, mount)
            failure.callback(program.process.kill)
            if server:
                failure.callback(lambda: print(f"the server:\n{stacks(server)}", flush=True))
            program.wait()
            failure.pop_all()
        errors = program.judge()
        assert not errors, "\n  ".join([f"{program.name} got errors:", *errors])
