"""The workers of the guide and those of examples/ on a mount, and the settings that the guide gives a queue."""

import concurrent.futures
import contextlib
import os
import pathlib
import re
import signal
import subprocess
import sys
import unittest

import machines
import pages
from machines import member, until

QUEUES = "docs/guide/work-queues.md"
WORKERS = {"bash": "examples/shell/mount_worker.bash", "python": "examples/python/mount_worker.py",
           "js": "examples/node/mount_worker.js", "go": "examples/go/mount_worker/main.go"}
UNIT = "examples/systemd/resize@.service"
ADDRESS = "127.0.0.1:8400"
# The job `slow` says that it has begun, and goes on once the file `gate` exists. A signal makes it fail.
RESIZE = """#!/bin/bash
trap 'exit 1' INT TERM
cd "${0%/*}" && job=$(cat) || exit
echo "$job" >> begun
[ "$job" != bad ] || { echo 'one line' >&2; echo 'not a PNG' >&2; exit 3; }
while [ "$job" = slow ] && [ ! -e gate ]; do sleep 0.05; done
"""
# In each language the handler runs that script, and fails with its stderr.
HANDLERS = {
    "handler.py": """
import subprocess
def resize(job):
    done = subprocess.run("./resize", input=job, stderr=subprocess.PIPE)
    if done.returncode != 0:
        raise ValueError(done.stderr)
""",
    "handler.js": """
module.exports = job => new Promise((resolve, reject) =>
  require('child_process').execFile('./resize', error => error ? reject(error) : resolve())
    .stdin.end(job));
""",
    "handler.go": """package main
import ("bytes"; "errors"; "os/exec")
func resize(job []byte) error {
    command := exec.Command("./resize")
    command.Stdin = bytes.NewReader(job)
    if said, err := command.CombinedOutput(); err != nil {
        return errors.New(string(said))
    }
    return nil
}
"""}
SYSTEMCTL = "import sys, systemctl; systemctl.UNITS = sys.argv.pop(1); systemctl.main()"


class Worker:
    """A worker with a folder and a queue of its own. A job that fails once is a dead letter."""

    def __init__(self, test, name):
        self.test, self.name, self.process = test, name, None
        self.folder = pathlib.Path(test.member.folder, name)
        self.log = pathlib.Path(test.member.path("mail" if name == "exec" else name))
        self.reader = self.log / "readers" / ("workers" if name == "exec" else "resize")
        self.failed = pathlib.Path(test.member.path(name + "-failed"))
        for folder in self.folder, self.reader, self.failed:
            folder.mkdir(parents=True)
        (self.reader / "delivery").write_text(f"in_flight=4 attempts=1 dead_letter={self.failed.name}")
        self.save("resize", RESIZE)
        self.save("begun", "")
        self.command = self.install()

    def save(self, name, text):
        subprocess.run(["sh", "-c", 'cat > "$0" && chmod 777 "$0"', self.folder / name], input=text, text=True,
                       check=True)  # a thread that forks meanwhile must not keep it open: ETXTBSY

    def install(self):
        """Gives the command that starts it."""
        if self.name == "exec":
            (_, line), = [block for block in pages.blocks(QUEUES, "Doing a job") if block[0]]
            return ["sh", "-c", "exec " + line.replace("./send-mail", "./resize")]
        if self.name in ("bash", "unit"):
            self.save("worker", pages.text(WORKERS["bash"]))
            return ["./worker", self.reader, "./resize"]
        ending, program = {"python": ("py", sys.executable), "js": ("js", "node"), "go": ("go", None)}[self.name]
        self.save("worker." + ending, pages.text(WORKERS[self.name]))
        self.save("handler." + ending, HANDLERS["handler." + ending])
        if program:
            return [program, "worker." + ending, self.reader]
        subprocess.run(["go", "build", "-o", "worker", "worker.go", "handler.go"], cwd=self.folder, check=True,
                       env=os.environ | {"GOCACHE": f"{self.folder}/cache", "GOPROXY": "off"})
        return ["./worker", self.reader]

    def start(self):
        with open(self.folder / "said", "ab") as said:
            self.process = self.test.spawn(self.command, cwd=self.folder, stderr=said, start_new_session=True,
                                           env=os.environ | {"CLOG_SERVER": ADDRESS, "TMPDIR": str(self.folder)})
        self.test.addCleanup(self.kill, self.process)

    @staticmethod
    def kill(process):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)

    def begin(self, *jobs):
        """Adds jobs, and waits until the handler has begun them all."""
        before = self.begun()
        (self.log / "lines").write_text("".join(job + "\n" for job in jobs))
        self.expect(*before, *jobs)

    def begun(self):
        return (self.folder / "begun").read_text().split()

    def expect(self, *jobs):
        until(lambda: len(self.begun()) >= len(jobs), 60, f"{self.name} begins {jobs}")
        self.test.assertCountEqual(self.begun(), jobs, self.name)

    def drain(self):
        until(lambda: (self.reader / "lag").read_text() == "0\n", 60, f"{self.name} has done all jobs")

    def finish_slow_job(self, stop):
        """A stop of the worker alone lets its job succeed."""
        self.begin("slow")
        stop()
        self.save("gate", "")
        self.drain()

    def assert_ends(self):
        self.test.assertIn(self.process.wait(60), (0, -signal.SIGTERM), self.name)

    def assert_one_dead_letter(self):
        self.test.assertEqual((self.failed / "stream").read_text(), "bad\n", self.name)
        reason = os.getxattr(self.failed / "records/0", "user.clog.header.clog.reason")
        self.test.assertIn(b"not a PNG", reason, self.name)


class Workers(member.MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", ADDRESS, "--allow-other", "--mode", "666")
        self.member.start()

    def test_workers_report_reasons_outlast_clogd_and_stop_without_an_attempt(self):
        def before_restart(name):
            worker = Worker(self, name)
            worker.start()
            worker.begin("a", "bad", "b")
            worker.drain()
            return worker

        def after_restart(worker):
            worker.begin("c")
            worker.drain()  # some workers run several jobs at once, and the signal must find only the next
            worker.begin("slow")
            os.killpg(worker.process.pid, signal.SIGTERM)  # the handler fails, and its job comes again
            worker.assert_ends()
            worker.save("gate", "")
            worker.start()
            worker.expect("a", "bad", "b", "c", "slow", "slow")
            worker.drain()
            (worker.folder / "gate").unlink()
            worker.finish_slow_job(worker.process.terminate)
            worker.assert_ends()
            worker.start()
            worker.begin("d")
            worker.drain()
            worker.process.terminate()  # while it is idle
            until(lambda: worker.process.poll() is not None or worker.process.terminate(), 60, f"{worker.name} ends")
            worker.assert_one_dead_letter()

        with concurrent.futures.ThreadPoolExecutor(5) as pool:
            workers = list(pool.map(before_restart, ("go", "bash", "python", "js", "exec")))
            self.assertEqual(self.member.stop(), 0)
            self.member.start()
            list(pool.map(after_restart, workers))

    def test_a_handler_may_read_nothing_or_put_its_job_off(self):
        for name in "bash", "exec":
            worker = Worker(self, name)
            worker.save("resize", "#!/bin/sh\nif mkdir once; then echo a >> begun; echo release 1h >&0; "
                                  "else echo b >> begun; fi\n")
            worker.start()
            worker.begin("a")
            until(lambda: "why=release" in (worker.reader / "waiting").read_text(), 60, f"{name} has put a off")
            worker.begin("b")
            until(lambda: (worker.reader / "lag").read_text() == "1\n", 60, f"{name} has done b")
            self.assertRegex((worker.reader / "waiting").read_text(), r"^offset=0 attempts=0 .*\n$")
            self.assertEqual((worker.failed / "next").read_text(), "0\n")

    @member.root_only
    def test_the_unit_runs_a_worker_and_stops_it_in_order(self):
        worker = Worker(self, "unit")
        os.chmod(self.member.folder, 0o755)
        unit = pages.text(UNIT).replace("/usr/local/bin", str(worker.folder)).replace("/mnt/clog/jobs", str(worker.log))
        worker.save("resize@.service.in", unit.replace("User=resize", "User=daemon"))
        (worker.folder / "resize@.service").write_text(unit)
        self.run_program(["systemd-analyze", "verify", worker.folder / "resize@.service"])

        def systemctl(*words):
            return self.spawn([sys.executable, "-B", "-c", SYSTEMCTL, worker.folder, *words],
                              cwd=pages.ROOT + "/tests/docs", env=os.environ | {"MACHINES": str(worker.folder)})
        words = re.search(r"systemctl (enable .*)", unit).group(1).split()
        self.addCleanup(lambda: systemctl("stop", *words[2:]).wait(60))
        self.assertEqual(systemctl(*words).wait(60), 0)
        worker.begin("a", "bad", "b")
        worker.drain()
        stops = []

        def stop():
            stops.extend(systemctl("stop", name) for name in words[2:])
            until(lambda: any(one.poll() is not None for one in stops), 60, "the idle worker stops")
        worker.finish_slow_job(stop)
        self.assertEqual([one.wait(60) for one in stops], [0, 0])
        worker.assert_one_dead_letter()


class Settings(unittest.TestCase):
    def test_the_unit_signals_only_the_worker(self):
        self.assertIn("\nKillMode=mixed\n", pages.text(UNIT))

    def test_the_example_outlasts_an_hour_and_gives_up_within_three(self):
        units = {"s": 1, "m": 60, "h": 3600}
        line, = re.findall(r"set the delivery settings of .* to (.*)", pages.text(QUEUES))
        settings = dict(word.split("=") for word in line.split())
        first, most = (int(time[:-1]) * units[time[-1]] for time in settings["retry"].split(".."))
        pauses = sum(min(first << failures, most) for failures in range(int(settings["attempts"]) - 1))
        self.assertTrue(3600 < pauses < 3 * 3600, f"the pauses add up to {pauses} s")
        self.assertGreater(int(settings["in_flight"]), 1, "or a failing job holds up all others")


if __name__ == "__main__":
    machines.main()
