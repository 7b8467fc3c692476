"""Workers in bash, dash, Python and Node at three members, while workers are killed and stopped and leaders are killed.

With CLOG_THOROUGH=1 members hand over their mounts, too. CLOG_SOAK=1 goes on for a minute, and CLOG_SECONDS=600 for
so long."""

import collections
import contextlib
import os
import random
import re
import signal
import sys
import time

import search_path  # noqa: F401
import member
from cluster import ClusterTest
from effort import thorough
from member import read
from users import outcome, write
from wait import until

SECONDS = int(os.environ.get("CLOG_SECONDS", 60 if member.soak() else 0))
READERS = {"ordered": 1, "wide": 8}  # and their in_flight
POISON = 50  # a record that is divisible by it makes every handler fail
SLOW = 10  # and with these the handlers take 0.1 s, in which the faults hit them
BACKLOG = 25  # records in one append

# Each worker has the arguments TAKE JOURNAL, and appends "open ID", "got ID RECORD" and "ok ID RECORD" to the journal.
SHELL = """turn=0; while :; do turn=$((turn + 1)); echo open $$.$turn >> $2
  { read -r record && echo got $$.$turn $record >> $2 && [ $((record %% %d)) != 0 ] &&
    { [ $((record %% %d)) != 0 ] || sleep 0.1; } && echo ok >&0 && echo ok $$.$turn $record >> $2; } <> $1 || sleep 0.05
done""" % (POISON, SLOW)
PYTHON = """import itertools, os, sys, time
journal = open(sys.argv[2], "ab", buffering=0)
for turn in itertools.count():
    name = b"%%d.%%d" %% (os.getpid(), turn)
    journal.write(b"open %%s\\n" %% name)
    try:
        with open(sys.argv[1], "r+b", buffering=0) as take:
            record = int(take.read())
            journal.write(b"got %%s %%d\\n" %% (name, record))
            if record %% %d:
                time.sleep(0 if record %% %d else 0.1)
                take.write(b"ok")
                journal.write(b"ok %%s %%d\\n" %% (name, record))
    except OSError:
        time.sleep(0.05)
""" % (POISON, SLOW)
NODE = """const fs = require('fs'), [, path, journal] = process.argv;
const sleep = ms => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
for (let turn = 0; ; turn++) {
  const note = (what, record = '') => fs.appendFileSync(journal, `${what} ${process.pid}.${turn} ${record}\\n`);
  let take;
  note('open');
  try {
    take = fs.openSync(path, 'r+');
    const record = parseInt(fs.readFileSync(take));
    note('got', record);
    if (record %% %d) { sleep(record %% %d ? 0 : 100); fs.writeSync(take, 'ok'); note('ok', record); }
  } catch { sleep(50); }
  try { if (take) fs.closeSync(take); } catch {}
}""" % (POISON, SLOW)
PROGRAMS = (["bash", "-c", SHELL, "bash"], ["dash", "-c", SHELL, "dash"], [sys.executable, "-c", PYTHON],
            ["node", "-e", NODE])


@member.default_only
class Workers(ClusterTest):
    limit_s = 120 + SECONDS
    certificates = False

    def start_worker(self, reader, program, one):
        command = [*program, one.path("log/readers", reader, "take"), f"{self.member.folder}/{reader}"]
        with open(os.devnull, "wb") as nowhere:
            return self.spawn(command, stderr=nowhere)

    def lags(self):
        return [int(read(self.leading().path("log/readers", reader, "lag"))) for reader in READERS]

    def holders(self, reader):
        """The offsets of the records in hand, by their workers' pids; none during an election."""
        with contextlib.suppress(OSError):
            text = read(self.leading().path("log/readers", reader, "holders")).decode()
            return {int(pid): int(offset) for offset, pid in re.findall(r"offset=(\d+) .* pid=(\d+)", text)}
        return {}

    def busy_worker(self, reader, workers):
        """Appends records, each of which is its offset, until a worker is seen with a slow one. Gives its index."""
        pids = [worker.pid for worker in workers]

        def find():
            leader = self.leading()
            with contextlib.suppress(OSError):
                if max(self.lags()) < BACKLOG:
                    first = int(read(leader.path("log/next")))
                    write(leader.path("log/lines"), b"".join(b"%d\n" % (first + number) for number in range(BACKLOG)))
            return [pids.index(pid) for pid, offset in self.holders(reader).items()
                    if offset % SLOW == 0 and pid in pids]
        return until(find, 90, "a worker is busy")[0]

    def cause_faults(self, workers, places, chance):
        readers = list(READERS)
        killed = self.busy_worker(chance.choice(readers), workers)
        workers[killed].kill()
        workers[killed].wait(20)
        workers[killed] = self.start_worker(*places[killed])
        reader = chance.choice(readers)
        stopped = workers[self.busy_worker(reader, workers)]
        stopped.send_signal(signal.SIGSTOP)
        until(lambda: stopped.pid not in self.holders(reader), 60, "the stopped worker has no record")
        stopped.send_signal(signal.SIGCONT)
        if thorough() or SECONDS:
            places[self.busy_worker(chance.choice(readers), workers)][2].hand_over()
        self.busy_worker(chance.choice(readers), workers)
        leader = self.leading()
        leader.kill()
        leader.launch()
        until(lambda: outcome(read, leader.path("log/next")) == 0, 60, "the member is back")

    def journal(self, reader):
        """Gives the records whose ok returned, and checks that none was given to a take that was opened later."""
        done, opened, got = {}, {}, collections.Counter()
        lines = read(f"{self.member.folder}/{reader}").decode().splitlines()
        highest, floor = -1, {}
        for moment, (what, take, *rest) in enumerate(map(str.split, lines)):
            if what == "open":
                opened[take], floor[take] = moment, highest
                continue
            record = int(rest[0])
            if what == "ok":
                self.assertNotIn(record, done, f"{reader}: two workers have acknowledged it")
                done[record] = moment
                continue
            got[record] += 1
            self.assertLess(opened[take], done.get(record, len(lines)), f"{reader}: {record} came again after its ok")
            if READERS[reader] == 1:
                self.assertGreaterEqual(record, floor[take], f"{reader}: out of order")
            highest = max(highest, record)
        return done, got

    def check(self, reader, count, kills):
        done, got = self.journal(reader)
        dead = [int(line) for line in read(self.leading().path(reader + "-dead/stream")).split()]
        self.assertEqual(len(dead), len(set(dead)), f"{reader}: a record was set aside twice")
        self.assertEqual(set(dead) & set(done), set(), f"{reader}: set aside after its ok")
        self.assertLessEqual(set(range(0, count, POISON)), set(dead))
        self.assertEqual(set(range(count)) - set(got) - set(dead), set(), f"{reader}: no worker has seen these")
        # A worker that is killed in its ok, or whose member is, cannot note it.
        unnoted = set(range(count)) - set(done) - set(dead)
        self.assertLessEqual(len(unnoted), kills * len(PROGRAMS), unnoted)
        print(f"{reader}: {count} records, {len(done)} acknowledged, {len(unnoted)} in an ok that a kill cut short, "
              f"{len(dead)} set aside, {sum(got.values()) - len(got)} repeats")

    def test_every_record_is_acknowledged_once_or_set_aside(self):
        seed = int(os.environ.get("CLOG_SEED", random.randrange(1 << 32) if member.soak() else 1))
        print("CLOG_SEED =", seed)
        chance = random.Random(seed)
        for reader, in_flight in READERS.items():
            self.shell(f"mkdir mnt/{reader}-dead mnt/log/readers/{reader};"
                       f"echo in_flight={in_flight} timeout=1s attempts=3 "
                       f"dead_letter={reader}-dead > mnt/log/readers/{reader}/delivery")
        places = [(reader, program, self.members[(number + turn) % 3])
                  for turn, reader in enumerate(READERS) for number, program in enumerate(PROGRAMS)]
        workers = [self.start_worker(*place) for place in places]
        end, kills = time.monotonic() + SECONDS, 0
        while kills == 0 or time.monotonic() < end:
            self.cause_faults(workers, places, chance)
            kills += 2
        self.busy_worker("ordered", workers)
        until(lambda: self.lags() == [0, 0], 90, "all is handled")
        for worker in workers:
            worker.kill()
            worker.wait(20)
        for reader in READERS:
            self.check(reader, self.next(), kills + 1)
        print(f"{kills // 2} kills each of a worker and of the leader")


if __name__ == "__main__":
    member.main()
