"""clog read --exec of 0.4.0 cannot see due times. Today's members refuse it on a queue that has them, and only there.

    due_old_workers.py build/cmd/clogd
"""

import os
import subprocess

import under_load
import versions
from versions import NEW, OLD, program, read, until

REFUSAL = "too old to honor the due times of this queue's jobs; upgrade the client (or use --jobs 1"


class Today(versions.Installed):
    def __init__(self, name, *options):
        super().__init__(name, *options)
        self.put(NEW)


class OldWorkers(under_load.Serving):
    member_class = Today

    def command(self, log, *words):
        """With several servers, the client holds the reader at the leader but reads from each in turn."""
        return [program(OLD), "--server", self.servers(8400), "--log", log, "read", "--reader=r", *words]

    def create(self, log, delivery="timeout=5m"):
        self.shell(f"mkdir mnt/{log} mnt/{log}/readers/r && echo {delivery} > mnt/{log}/readers/r/delivery")

    def follow(self, log, handler):
        worker = self.spawn(self.command(log, "-f", "--exec", handler), stdout=subprocess.PIPE, stderr=subprocess.PIPE)
        self.addCleanup(worker.stdout.close)
        self.addCleanup(worker.stderr.close)
        self.shell(f"echo now >> mnt/{log}/append")
        self.assertEqual(worker.stdout.readline(), b"now\n")
        return worker

    def assert_refused(self, worker, log):
        """The worker has run no other job, and only the due one is left."""
        self.assertEqual(worker.stdout.readline(), b"")
        self.assertIn(REFUSAL, worker.stderr.read().decode())
        self.assertEqual(worker.wait(), 1)
        until(lambda: read(self.member.path(log, "readers/r/lag")) == b"1\n", what="its first job is acknowledged")

    def test_it_is_refused_only_on_a_queue_with_due_times(self):
        self.create("queue")
        self.create("plain", "default")
        self.shell("echo now >> mnt/queue/append")
        self.assertEqual(self.run_program(self.command("queue", "--exec=cat")), b"now\n")
        self.shell("echo later >> mnt/queue/due/1h; echo later >> mnt/plain/due/1h; echo now >> mnt/queue/append")
        self.assertEqual(self.run_program(self.command("queue", "--exec=cat"), status=1), b"")
        self.assertIn(REFUSAL, self.complaint)
        self.assertEqual(self.run_program(self.command("plain")), b"later\n")
        worker = self.spawn(self.command("queue", "--exec=cat", "--jobs=1", "-f"), stdout=subprocess.PIPE)
        self.addCleanup(worker.stdout.close)
        self.assertEqual(worker.stdout.readline(), b"now\n")

    def test_a_follower_never_runs_the_first_due_job(self):
        for log in "a", "b", "c":
            self.create(log)
            worker = self.follow(log, "cat")
            self.shell(f"echo later >> mnt/{log}/due/1h")
            self.assert_refused(worker, log)

    def test_a_running_job_is_still_acknowledged(self):
        self.create("queue")
        gate = os.path.join(self.member.folder, "gate")
        os.mkfifo(gate)
        worker = self.follow("queue", "cat; cat gate")
        self.shell("echo later >> mnt/queue/due/1h")
        # This read ends only after the time that old workers get to renew their holds.
        for version in OLD, NEW:
            command = [program(version), "--server", self.servers(8400), "--log", "queue", "read", "1.."]
            self.assertEqual(self.run_program(command), b"later\n")
        open(gate, "wb").close()
        self.assert_refused(worker, "queue")


if __name__ == "__main__":
    versions.main("0.4.0")
