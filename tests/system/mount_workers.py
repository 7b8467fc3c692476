"""Workers in bash, dash, Python and Node at three members, while workers are killed and stopped and leaders are killed.

CLOG_SOAK=1 goes on for a minute, and CLOG_SECONDS=600 for so long; then members hand over their mounts, too."""

import collections
import contextlib
import os
import random
import signal
import sys
import time

import member
from cluster import ClusterTest
from member import read
from users import outcome, write
from wait import until

SECONDS = int(os.environ.get("CLOG_SECONDS", 60 if member.soak() else 0))
READERS = {"ordered": 1, "wide": 8}  # and their in_flight
POISON = 50  # a record that is divisible by it makes every handler fail
BACKLOG = 100 if SECONDS else 30  # records in one append

# Each worker has the arguments TAKE JOURNAL, and appends "open ID", "got ID RECORD" and "ok ID RECORD" to the journal.
SHELL = """turn=0; while :; do turn=$((turn + 1)); echo open $$.$turn >> $2
  { read -r record && echo got $$.$turn $record >> $2 && [ $((record %% %d)) != 0 ] && echo ok >&0 &&
    echo ok $$.$turn $record >> $2; } <> $1 || sleep 0.05
done""" % POISON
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
                take.write(b"ok")
                journal.write(b"ok %%s %%d\\n" %% (name, record))
    except OSError:
        time.sleep(0.05)
""" % POISON
NODE = """const fs = require('fs'), [, path, journal] = process.argv;
for (let turn = 0; ; turn++) {
  const note = (what, record = '') => fs.appendFileSync(journal, `${what} ${process.pid}.${turn} ${record}\\n`);
  let take;
  note('open');
  try {
    take = fs.openSync(path, 'r+');
    const record = parseInt(fs.readFileSync(take));
    note('got', record);
    if (record %% %d) { fs.writeSync(take, 'ok'); note('ok', record); }
  } catch { Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 50); }
  try { if (take) fs.closeSync(take); } catch {}
}""" % POISON
PROGRAMS = (["bash", "-c", SHELL, "bash"], ["dash", "-c", SHELL, "dash"], [sys.executable, "-c", PYTHON], ["node", "-e", NODE])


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

    def advance(self):
        """Appends records, each of which is its offset, and waits until both readers have handled some."""
        leader = self.leading()
        with contextlib.suppress(TimeoutError):
            first = int(read(leader.path("log/next")))
            write(leader.path("log/lines"), b"".join(b"%d\n" % number for number in range(first, first + BACKLOG)))
        until(lambda: max(self.lags()) <= BACKLOG * 2 // 3, 90, "the workers go on")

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
            self.shell(f"mkdir mnt/{reader}-dead mnt/log/readers/{reader}; echo in_flight={in_flight} timeout=1s attempts=3 "
                       f"dead_letter={reader}-dead > mnt/log/readers/{reader}/delivery")
        places = [(reader, program, self.members[(number + turn) % 3])
                  for turn, reader in enumerate(READERS) for number, program in enumerate(PROGRAMS)]
        workers = [self.start_worker(*place) for place in places]
        end, kills = time.monotonic() + SECONDS, 0
        while kills == 0 or time.monotonic() < end:
            self.advance()
            killed, stopped = chance.sample(range(len(workers)), 2)
            workers[killed].kill()
            workers[stopped].send_signal(signal.SIGSTOP)
            self.advance()
            workers[killed].wait(20)
            workers[killed] = self.start_worker(*places[killed])
            workers[stopped].send_signal(signal.SIGCONT)
            self.advance()
            if SECONDS:
                chance.choice(self.members).hand_over()
                self.advance()
            leader = self.leading()
            leader.kill()
            leader.launch()
            until(lambda: outcome(read, leader.path("log/next")) == 0, 60, "the member is back")
            kills += 2
        self.advance()
        until(lambda: self.lags() == [0, 0], 90, "all is handled")
        for worker in workers:
            worker.kill()
            worker.wait(20)
        for reader in READERS:
            self.check(reader, self.next(), kills + 1)
        print(f"{kills // 2} kills each of a worker and of the leader")


if __name__ == "__main__":
    member.main()
