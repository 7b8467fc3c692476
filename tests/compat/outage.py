"""Loggers and other writers outlast an outage and long lines, on a member's mount and on a `clog mount`."""

import errno
import json
import os
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

from loggers import HERE, LoggersTest

import kernel  # of tests/system, which loggers puts on the path
import member
from effort import thorough_only
from member import read
from users import outcome, write
from wait import until

OPTIONS = ("--append-timeout", "never", "--long-lines", "split")
OUTAGE = "45s" if member.soak() else "12s"  # more than the usual timeout


def waits(child):
    return b"request_wait" in kernel.sleeps_in(child.pid)


class Outage(LoggersTest):
    options = OPTIONS

    def start_loggers(self):
        """Each has a log of its own, because other writers' records may come between the pieces of a line."""
        loggers = {}
        for mount in ("mnt", "far"):
            for library in ("winston", "pino"):
                name = f"{library}-{mount}"
                os.mkdir(f"{self.member.folder}/{mount}/{name}")
                loggers[name] = self.spawn(["node", HERE + "/logger.js", library, f"{mount}/{name}/lines", name],
                                           env=os.environ | {"NODE_PATH": HERE + "/../node/node_modules"},
                                           stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        for name in loggers:
            until(lambda name=name: int(read(self.member.path(name, "next"))) > 6, 60, f"{name} is past its long line")
        return loggers

    def check_logger(self, name, child):
        count = int(child.communicate(b"", 60)[0])
        self.assertEqual(child.returncode, 0, name)
        self.assertEqual(int(read(self.member.path(name, "next"))), count + 1, f"{name}: the long line is two records")
        lines = [json.loads(line) for line in read(self.member.path(name, "stream")).splitlines()]
        self.assertEqual([line["number"] for line in lines], list(range(count)), name)
        self.assertEqual(lines[3]["text"], "\u20ac" * 370000)
        read(self.member.path(name, "records/3")).decode()  # no character is cut

    def waiting(self, script):
        child = self.spawn(["bash", "-c", script], stderr=subprocess.PIPE)
        until(lambda: waits(child), what=f"{script} waits")
        return child

    def kill_writers(self, mount):
        """One waits in write(2); the other's unfinished line is appended only when it dies."""
        writer = self.waiting(f"echo killed {mount} >> {mount}/append")
        closer = self.spawn(["bash", "-c", f"exec >>{mount}/log/lines; printf '{mount};'; (echo >&2); read"],
                            stdin=subprocess.PIPE, stderr=subprocess.PIPE)
        closer.stderr.readline()
        for child in (writer, closer):
            child.kill()
            self.assertEqual(child.wait(60), -signal.SIGKILL)

    def test_writers_outlast_an_outage_and_a_handover(self):
        far = self.mount_far("far", *OPTIONS)
        self.mount_far("timed", "--append-timeout", OUTAGE)
        loggers = self.start_loggers()
        others = [other.process for other in self.members[1:]]
        for process in others:
            process.send_signal(signal.SIGSTOP)
            self.addCleanup(process.send_signal, signal.SIGCONT)
        timed = self.spawn(["bash", "-c", "echo timed >> timed/append"], stderr=subprocess.PIPE)
        patient = [self.waiting(f"echo waited {mount} >> {mount}/append") for mount in ("mnt", "far")]
        for mount in ("mnt", "far"):
            self.kill_writers(mount)
        for process in (self.member.process, far):
            process.send_signal(signal.SIGUSR2)
        until(lambda: all("event=handover_postponed" in said for said in (self.member.told(), self.far_said())))
        self.assertRegex(timed.communicate(timeout=100)[1], b"timed out|No route")
        self.assertEqual([child.poll() for child in (*patient, *loggers.values())], [None] * 6)

        for process in others:
            process.send_signal(signal.SIGCONT)
        self.assertEqual([child.wait(60) for child in patient], [0, 0])
        until(lambda: all("event=mount_continued" in said for said in (self.member.told(), self.far_said())), 60)
        for name, child in loggers.items():
            self.check_logger(name, child)
        stream = read(self.member.path("log/stream"))
        for text in (b"waited mnt", b"waited far", b"mnt;", b"far;"):
            self.assertEqual(stream.count(text), 1, text)
        for text in (b"killed mnt", b"killed far", b"timed"):
            self.assertLessEqual(stream.count(text), 1, text)

    @thorough_only("takes a minute")
    def test_a_full_buffer_refuses_the_rest_and_leaves_the_mount_readable(self):
        records = [b"%04d" % number * 250_000 for number in range(360)]  # the queue takes 67, the buffer 268
        for other in self.members[1:]:
            other.kill()
        with ThreadPoolExecutor(len(records)) as pool:
            writes = [pool.submit(outcome, write, self.member.path("log/append"), record) for record in records]
            until(lambda: sum(one.done() for one in writes) >= 25, 120, "those past the buffer are refused")
            self.assertNotEqual(read(self.member.path("status/health")), b"ok\n")
            for other in self.members[1:]:
                other.launch()
        refused = [one.result() == errno.EHOSTUNREACH for one in writes]
        self.assertEqual(sum(refused), 25)
        self.assertEqual(sorted(self.record(offset)[:4] for offset in range(self.next())),
                         [record[:4] for record, failed in zip(records, refused) if not failed])

    @thorough_only("takes a minute")
    def test_a_mount_without_servers_waits_until_they_return_or_it_stops(self):
        self.mount_far("far", *OPTIONS)
        stopped = self.mount_far("stopped", *OPTIONS)
        for other in self.members:
            other.kill()
        patient, failing = (self.waiting(f"echo {mount} >> {mount}/append") for mount in ("far", "stopped"))
        until(lambda: "event=server_lost" in self.far_said(), 60)
        self.kill_writers("far")
        reader = self.waiting("exec cat far/log/next")
        reader.kill()
        reader.wait(5)
        stopped.terminate()
        self.assertEqual((stopped.wait(60), failing.wait(60), patient.poll()), (0, 1, None))
        for other in self.members:
            other.launch()
        self.assertEqual(patient.wait(60), 0)
        self.shell("seq 300000 > many; cat many >> far/log/lines")  # more lines in a write than a batch takes
        stream = read(self.member.folder + "/far/log/stream")
        self.assertEqual((stream.count(b"far\n") - stream.count(b"killed far\n"), stream.count(b"stopped")), (1, 0))
        self.assertTrue(stream.endswith(read(self.member.folder + "/many")))


if __name__ == "__main__":
    member.main()
