"""The states in which damage.py stops a cluster.

In each, the *victim* and the *good* member have acknowledged records that the *stale* member lacks. A state is checked
in the files afterwards, and built again if a slow machine has spoiled it.
"""

import collections
import os
import signal

import store_bytes
from damage_check import History, last_write
from damage_client import Client
from damage_cluster import WAIT_S, Cluster, last_store
from machine import run, until
from store_bytes import BARRIER, CONFIGURATION, PAGE, frames, frames_end

TRIES = 5
LARGE = [100_000] * 12  # the sizes of records that a leader sends in a message of their own

# `victim`, `good` and `stale` are indexes of members. `files` are the victim's, and `older` their earlier versions, the
# oldest first. `elects`: without damage, the victim and the stale member accept appends.
State = collections.namedtuple("State", "name image history victim good stale files older elects")


class Missed(AssertionError):
    """The cluster is not in the wanted state."""


def expect(condition, what):
    if not condition:
        raise Missed(f"it is not true that {what}")


class Builder:
    """The steps that states are made of."""

    def __init__(self, cluster):
        self.cluster, self.client = cluster, cluster.client
        self.good, self.victim, self.stale = cluster.members
        self.older, self.elects = [], True

    def append(self, member, *sizes):
        until(lambda: self.client.append(member, *sizes), WAIT_S, f"{member.name} accepts an append")

    def append_in_vain(self, *sizes):
        """The victim leads without a majority, and stores an entry that cannot commit."""
        entry = self.last_entry()
        self.remember()
        self.client.append(self.victim, *sizes, seconds=0.05)
        until(lambda: self.last_entry() > entry or not self.leads(self.victim), WAIT_S, "it stores it, or steps down")
        expect(self.last_entry() > entry, "the victim has an entry that cannot commit")

    def command(self, member, *arguments):
        until(lambda: self.cluster.command(member, *arguments), WAIT_S, f"clog {' '.join(arguments)} succeeds")

    def leads(self, member):
        return self.client.status(member).get("state") == "leader"

    def let_lead(self, member):
        def leads():
            if not self.leads(member):
                self.cluster.command(member, "transfer", member.name)
            return self.leads(member)
        until(leads, WAIT_S, f"{member.name} leads")

    def join(self):
        for member in self.cluster.members[1:]:
            member.start()
        until(lambda: all(self.client.voters(member) == 3 for member in self.cluster.members), WAIT_S, "all vote")

    def remember(self):
        self.older.append(self.victim.files())

    def settle(self):
        """Waits until the victim's mark covers all its frames, and remembers its files."""
        until(lambda: not last_write(self.victim.store()), WAIT_S, "the mark catches up")
        self.remember()

    def restart_victim(self):
        """Gives its files an older version. Waits for its checkpoint, which is then the last one for a minute."""
        self.append(self.victim, 100, 100)
        self.victim.stop()
        self.remember()
        self.victim.start()
        self.append(self.victim, 100)
        until(lambda: "log/scrub" in (files := self.victim.files())
              and files.get("log/checkpoint") != self.older[-1].get("log/checkpoint"),
              2 * WAIT_S, "the victim saves a checkpoint")

    def begin(self, leader):
        """Three voters, of which the stale one is then down."""
        self.cluster.members[0].start()
        self.join()
        self.restart_victim()
        self.let_lead(leader)
        self.fill_page()
        self.stale.kill()

    def fill_page(self):
        """Appends until the frames end where a page ends."""
        def filled():
            self.append(self.victim, 104)
            self.settle()
            last = frames(self.victim.store())[-1]
            overhead = last.end - last.begin - 104
            self.append(self.victim, 104 + -(last.end + overhead + 104) % PAGE)
            self.settle()
            return frames_end(self.victim.store()) % PAGE == 0
        until(filled, WAIT_S, "the frames fill a page")

    def kill_after(self, step, fits=lambda store: True):
        """Kills all members right after a step. It is repeated until the victim's mark lags at that moment."""
        def caught():
            self.settle()
            done = step()
            self.victim.process.send_signal(signal.SIGSTOP)
            os.waitid(os.P_PID, self.victim.process.pid, os.WSTOPPED)
            store = self.victim.store()
            if done and last_write(store) and fits(store):
                return True
            self.victim.process.send_signal(signal.SIGCONT)
            return False
        until(caught, WAIT_S, "the victim is stopped before its mark catches up")
        self.kill_all()

    def kill_after_append(self, *sizes):
        self.kill_after(lambda: self.client.append(self.victim, *sizes))

    def kill_all(self):
        for member in (self.victim, self.good, self.stale):
            member.kill()

    def await_frame(self, kind, entry):
        """Until the victim has a later frame of this type."""
        until(lambda: any(frame.type == kind and frame.entry > entry for frame in frames(self.victim.store())), WAIT_S)
        return True

    def last_entry(self):
        return frames(self.victim.store())[-1].entry

    def grow(self):
        """The victim founds the cluster, and the changes of members begin a page."""
        self.victim.start()
        self.restart_victim()
        self.fill_page()
        self.join()
        self.append(self.victim, 5000)
        self.settle()

    def expect_checkpoint_of_one(self):
        changes = [frame.entry for frame in frames(self.victim.store()) if frame.type == CONFIGURATION]
        saved = self.victim.files()["log/checkpoint"]
        expect(store_bytes.number(saved, saved.index(b"CLOGMACH") + 16) < changes[1], "the checkpoint has one member")


# ---- The states ----

def append(build):
    """A follower's last write has several pages, and shares the first with an earlier write."""
    build.begin(build.good)
    build.append(build.victim, 200)
    build.kill_after_append(3000, 3000, 3000)


def small_appends(build):
    """The leader's newest mark is the near mark."""
    def step():
        for _ in range(3):
            build.append(build.victim, 64)
        build.remember()
        return build.client.append(build.victim, 64)
    build.begin(build.victim)
    for _ in range(20):
        build.append(build.victim, 64)
    build.kill_after(step, lambda store: store_bytes.newest_mark(store).slot > PAGE)


def idle(build):
    """The mark has caught up with a follower's last write."""
    build.begin(build.good)
    build.settle()
    build.append(build.victim, 200)
    until(lambda: not last_write(build.victim.store()), WAIT_S, "the mark catches up")
    build.kill_all()


def election(build):
    """The victim has just been elected, and its last write is the first entry of its term."""
    def step():
        build.let_lead(build.good)
        build.append(build.victim, 200)
        build.settle()
        entry = build.last_entry()
        return build.cluster.command(build.good, "transfer", build.victim.name) and build.await_frame(BARRIER, entry)
    build.begin(build.good)
    build.kill_after(step)


def long_term(build):
    """One page has the first entry of the victim's term, and the header of a large append. Entries that never commit
    follow."""
    build.begin(build.good)
    build.stale.start()
    build.fill_page()
    begin = frames_end(build.victim.store())
    build.let_lead(build.victim)
    build.append(build.stale, 100)
    until(lambda: frames_end(build.stale.store()) == frames_end(build.victim.store()), WAIT_S, "all have that record")
    build.stale.kill()
    build.append(build.victim, *LARGE)
    build.good.kill()
    build.append_in_vain(5000)
    build.append_in_vain(100)
    build.kill_all()
    found = frames(build.victim.store())
    first = next(frame for frame in found if frame.term == found[-1].term)
    expect(first.begin == begin and found[-1].end > frames_end(build.good.store()), "the term has its own pages")


def cut(build):
    """The victim has led, and a new leader has replaced its last entries."""
    build.begin(build.victim)
    build.good.kill()
    build.append_in_vain(5000, 5000, 5000)
    build.remember()
    build.victim.kill()
    build.good.start()
    build.stale.start()
    build.append(build.good, 100)
    build.let_lead(build.good)
    build.stale.kill()
    build.victim.start()
    build.append(build.victim, 200)
    build.kill_after_append(3000, 3000)
    expect(build.victim.has_logged("log_cut"), "the victim's log was cut")


def demotion(build):
    """A follower's last write is a change of members, which takes the stale member's vote."""
    def step():
        if build.client.voters(build.good) < 3:
            build.stale.start()
            build.command(build.good, "member", "role", build.stale.name, "voter")
            until(lambda: build.client.voters(build.good) == 3, WAIT_S, "all vote again")
            build.stale.kill()
        build.append(build.victim, 200)
        build.settle()
        entry = build.last_entry()
        return (build.cluster.command(build.good, "member", "role", build.stale.name, "standby")
                and build.await_frame(CONFIGURATION, entry))
    build.begin(build.good)
    build.kill_after(step)
    build.elects = False


def growth(build):
    """The victim has grown from a cluster of one since its last checkpoint."""
    build.victim, build.good, build.stale = build.cluster.members
    build.grow()
    build.stale.kill()
    build.append(build.victim, 200)
    build.kill_after_append(200)
    build.expect_checkpoint_of_one()


def growth_left_behind(build):
    """The same with two logs, but the victim dies first, and the others go on. Here the victim is the member that lacks
    records."""
    build.victim, build.good, build.stale = build.cluster.members
    build.victim.start()
    build.command(build.victim, "log", "create", "other")
    build.victim.stop()
    build.grow()
    build.older.pop()
    build.victim.kill()
    build.append(build.good, 200, 200)
    build.kill_all()
    build.expect_checkpoint_of_one()


def trim(build):
    """The victim has deleted segments that the stale member never had, and still has a full one."""
    def stores():
        return sorted(name for name in build.victim.files() if name.endswith(".store"))
    build.begin(build.good)
    for _ in range(9):
        build.append(build.victim, 600_000)
    build.settle()
    kept = stores()[-2]
    offset = store_bytes.number(build.victim.files()[kept], 32) + 1
    until(lambda: build.client.trim(build.victim, offset), WAIT_S, "the log is trimmed")
    until(lambda: stores()[0] == kept, WAIT_S, "the victim deletes segments")
    build.kill_after_append(200)
    expect({".index", ".state"} <= {os.path.splitext(name)[1] for name in build.victim.files()}, "it has an index")


STATES = {state.__name__: state for state in (append, small_appends, idle, election, long_term, cut, demotion, growth,
                                              growth_left_behind, trim)}


def build_once(name, programs, folder):
    with Cluster(programs, f"{folder}/{name}", Client(History(), 1)) as cluster:
        build, history = Builder(cluster), cluster.client.history
        try:
            STATES[name](build)
            files = build.victim.files()
            lacking = build.victim if name == "growth_left_behind" else build.stale
            expect(frames(lacking.store())[-1].entry < frames(build.good.store())[-1].entry, "one is behind")
            expect(not any(member.has_logged("probation") for member in cluster.members), "nobody is on probation")
            expect(all(store_bytes.is_whole(files[last_store(files)], frame)
                       for frame in frames(files[last_store(files)])), "the victim's frames are whole")
        except AssertionError as error:
            raise type(error)(f"state {name}: {error}\n{cluster.report()}") from None
        cluster.detach()
        run("mv", cluster.image, f"{folder}/{name}.image")
    roles = map(cluster.members.index, (build.victim, build.good, build.stale))
    return State(name, f"{folder}/{name}.image", history, *roles, files, build.older, build.elects)


def build_state(name, programs, folder):
    """Gives the State, whose image is in the folder."""
    for _ in range(TRIES - 1):
        try:
            return build_once(name, programs, folder)
        except Missed as error:
            print(str(error).splitlines()[0] + "; trying again", flush=True)
    return build_once(name, programs, folder)
