"""What the members of a cluster say when one of them is lost, and when it is back: in the mount, over HTTP, in events.
How long it took is printed, and not judged; the election timeout is three times clogd's own."""

import errno
import os
import re
import signal
import time

import search_path  # noqa: F401
from apart import ApartTest, run
from cluster import clog
from http_client import Door, client_context
from member import MemberTest, main, read
from wait import until

HTTP = 7480
SEGMENT = 64 << 20  # bytes
WORD = "voter_unreachable"


class Watched(ApartTest):
    """Three members that serve HTTP."""

    limit_s = 90
    election_ms = 1500  # each loss is counted

    def setUp(self):
        super().setUp()
        until(lambda: all(read(one.path("status/health")) == b"ok\n" for one in self.members), 30, "all have met")
        self.cert("client", self.authority.name + "/ca", "ann", "--out", self.authority.name + "/ann")
        self.ann = client_context(self.authority.name + "/ann")

    def add_member(self, number, *more):
        return super().add_member(number, "--http", f"{self.net}.{number}:{HTTP}", *more)

    def door(self, member, path):
        """What a member answers to a request."""
        return Door(f"{self.net}.{member.name[1:]}:{HTTP}", self.ann, seconds=5).get(path)

    def ready(self, member):
        return self.door(member, "/readyz").status == 200

    def health(self, member):
        return self.door(member, "/v1/status").json["health"]

    def told_since(self, member, mark, *words):
        """True when the member has told an event with all these words."""
        return any(all(word in line for word in words) for line in member.told()[mark:].splitlines())

    def notice(self, what, signs):
        """Waits until all signs are there, and prints when each was first seen."""
        begin, seen = time.monotonic(), {}

        def look():
            for name, sign in signs.items():
                if name not in seen and sign():
                    seen[name] = time.monotonic() - begin
            return len(seen) == len(signs)
        until(look, 30, lambda: f"{what} is noticed by {set(signs) - set(seen)}")
        print(f"{what}: " + ", ".join(f"{name} {1000 * after:.0f} ms" for name, after in seen.items()), flush=True)

    def signs_of_loss(self, lost):
        """How the others say that one is lost: a voter, without which they go on."""
        signs = {}
        for one in self.members:
            if one is lost:
                continue
            mark = len(one.told())
            sentence = f"the voter {lost.name} cannot be reached; appends will stop if 1 more voter fails\n".encode()
            signs |= {
                f"{one.name} status/health": lambda o=one, s=sentence: read(o.path("status/health")) == s,
                f"{one.name} state": lambda o=one: read(o.path("cluster", lost.name, "state")) == b"unreachable\n",
                f"{one.name} /v1/status": lambda o=one: self.health(o) == WORD,
                f"{one.name} /metrics": lambda o=one: self.peer_up(o, lost) == "0",
                f"{one.name} event": lambda o=one, m=mark: self.told_since(o, m, "member_unreachable", lost.name),
                f"{one.name} health event": lambda o=one, m=mark: self.told_since(o, m, "event=health is=" + WORD),
                f"{one.name} /readyz": lambda o=one: self.ready(o),
            }
        return signs

    def signs_of_return(self, back):
        """How all say that it is over."""
        signs = {f"{back.name} status/health": lambda: read(back.path("status/health")) == b"ok\n"}
        for one in self.members:
            if one is back:
                continue
            mark = len(one.told())
            signs |= {
                f"{one.name} status/health": lambda o=one: read(o.path("status/health")) == b"ok\n",
                f"{one.name} /v1/status": lambda o=one: self.health(o) == "ok",
                f"{one.name} /metrics": lambda o=one: self.peer_up(o, back) == "1",
                f"{one.name} event": lambda o=one, m=mark: self.told_since(o, m, "member_reachable", back.name),
                f"{one.name} health event": lambda o=one, m=mark: self.told_since(o, m, "event=health is=ok"),
            }
        return signs

    def peer_up(self, member, other):
        """What the metrics have of another member; None where they have nothing."""
        page = self.door(member, "/metrics").body.decode()
        found = re.search(rf'^clog_peer_up{{peer="{other.name}"}} (\d)$', page, re.M)
        return found and found[1]

    def assert_told_once(self, lost, marks):
        """Each of the others has told once that it is lost, and once that it is back."""
        for one, mark in marks.items():
            if one is not lost:
                told = re.findall(rf"event=(member_\w*reachable) .* name={lost.name} ", one.told()[mark:])
                self.assertEqual(told, ["member_unreachable", "member_reachable"], one.name)

    def marks(self):
        return {member: len(member.told()) for member in self.members}

    def assert_lag(self, lost):
        """Of one that is away nobody says that it has all, though nothing was appended since."""
        for one in self.members:
            if one is not lost:
                self.assertGreater(int(read(one.path("cluster", lost.name, "lag"))), 0)
                told = {member["name"]: member for member in self.door(one, "/v1/members").json["members"]}
                self.assertEqual(told[lost.name]["state"], "unreachable")
                self.assertGreater(told[lost.name]["lag"], 0)

    def follower(self):
        leader = self.leading()
        return next(member for member in self.members if member is not leader)


class Lost(Watched):
    """One of them is lost, and comes back."""

    def test_a_network_that_is_cut_and_a_leader_that_is_killed(self):
        for lost in (self.follower(), self.leading()):
            marks = self.marks()
            signs = self.signs_of_loss(lost)
            signs[f"{lost.name} itself /readyz"] = lambda o=lost: not self.ready(o)
            signs[f"{lost.name} itself /v1/status"] = lambda o=lost: self.health(o) == "no_leader"
            lost.cut()
            self.notice(f"the network of {lost.name} is cut", signs)
            self.assert_lag(lost)
            signs = self.signs_of_return(lost)
            lost.mend()
            self.notice(f"{lost.name} has its network again", signs)
            self.assert_told_once(lost, marks)

        lost, marks = self.leading(), self.marks()
        signs = self.signs_of_loss(lost)
        lost.kill()
        self.notice("the leader is killed", signs)
        self.assert_lag(lost)
        signs = self.signs_of_return(lost)
        lost.launch()
        until(lambda: self.leader(lost), 30, "it serves, and knows a leader")
        self.notice("it is back", signs)
        self.assert_told_once(lost, marks)

    def test_a_member_that_stands_still(self):
        for lost in (self.follower(), self.leading()):
            marks = self.marks()
            signs = self.signs_of_loss(lost)
            lost.process.send_signal(signal.SIGSTOP)
            self.notice(f"{lost.name} stands still", signs)
            signs = self.signs_of_return(lost)
            lost.process.send_signal(signal.SIGCONT)
            self.notice(f"{lost.name} goes on", signs)
            self.assert_told_once(lost, marks)
            # It was not the others that were away.
            self.assertNotIn("member_unreachable", lost.told()[marks[lost]:])

    def test_a_disk_that_fails(self):
        lost, marks = self.follower(), self.marks()
        said = f"{lost.folder}/strace.said"
        with open(said, "wb") as output:
            strace = self.spawn(["strace", "-f", "-e", "signal=none", "-e", "trace=fdatasync,fsync", "-o", "/dev/null",
                                 "-e", "inject=fdatasync,fsync:error=EIO", "-p", str(lost.process.pid)], stderr=output)
        until(lambda: b"attached" in read(said) or strace.poll() is not None, what="strace attaches to clogd")
        signs = self.signs_of_loss(lost)
        signs[f"{lost.name} itself event"] = lambda: self.told_since(lost, marks[lost], "event=failed", "output error")
        self.shell("echo x >> mnt/append")
        self.notice(f"the disk of {lost.name} fails", signs)
        self.assertEqual(lost.ended(), 1)
        signs = self.signs_of_return(lost)
        lost.launch()
        until(lambda: self.leader(lost), 30, "it serves, and knows a leader")
        self.notice("it is back", signs)
        self.assert_told_once(lost, marks)


class Full(Watched):
    """Three members on disks in memory. One has no room for a second segment beside what clogd leaves free."""

    def add_member(self, number, *more):
        member = super().add_member(number, *more)
        os.mkdir(member.data)
        run("mount", "-t", "tmpfs", "-o", "size=186m" if number == 3 else "size=560m", "none", member.data)
        return member

    def test_a_disk_that_is_full(self):
        full = self.members[2]
        mark = len(full.told())
        full_signs = {
            "status/health": lambda: read(full.path("status/health")).startswith(b"out of disk space"),
            "/v1/status": lambda: self.health(full) == "full",
            "/readyz": lambda: not self.ready(full),  # it was ready only while it kept up
            "event": lambda: self.told_since(full, mark, "event=health is=full"),
        }

        def lacks_a_segment():
            """If its first entries came before a segment was prepared, that one is still spare: use it up."""
            if os.path.exists(full.data + "/log/prepared.store"):
                with open(self.member.path("append"), "ab", buffering=0) as append:
                    append.write(bytes(1_000_000))
            return "event=log_chore_failed" in full.told()
        until(lacks_a_segment, 30, "it says that the next segment has no room")
        # Something else takes what is left.
        with open(full.data + "/other", "wb") as other:
            disk = os.statvfs(full.data)
            os.posix_fallocate(other.fileno(), 0, disk.f_bavail * disk.f_bsize - 1_000_000)
        with open(self.member.path("append"), "ab", buffering=0) as append:
            for _ in range(SEGMENT // 1_000_000 + 4):
                append.write(bytes(1_000_000))
        self.notice("the disk of n3 is full", full_signs)
        mark = len(full.told())
        run("mount", "-o", "remount,size=600m", full.data)
        self.notice("it has room again", {
            "status/health": lambda: read(full.path("status/health")) == b"ok\n",
            "/v1/status": lambda: self.health(full) == "ok",
            "event": lambda: self.told_since(full, mark, "event=health is=ok"),
        })
        self.wait_for_equal_logs()


class Elsewhere(MemberTest):
    """A member alone, and a mount that has its log over the network."""

    starts = False

    def test_a_mount_without_a_server_does_not_say_that_all_is_well(self):
        server = "127.0.0.1:8400"
        self.member = self.new_member("n1", "--grpc", server)
        self.member.start()
        mount = self.member.folder + "/elsewhere"
        client = self.spawn([clog(), "--server", server, "mount", mount])

        def shows(*expected):
            try:
                return tuple(read(f"{mount}/{name}") for name in ("status/health", "cluster/n1/state")) == expected
            except OSError:
                return False
        until(lambda: shows(b"ok\n", b"leader\n"), 30, "the mount is there")
        self.member.kill()
        until(lambda: read(mount + "/status/health").startswith(b"cannot reach any server: "), 30, "it has noticed")
        self.assertTrue(read(mount + "/status/health").endswith(b"; reads may be stale\n"))
        self.assertEqual(read(mount + "/cluster/n1/state"), b"unreachable\n")
        self.assertNotEqual(read(mount + "/cluster/n1/lag"), b"0\n")
        self.member.launch()
        until(lambda: shows(b"ok\n", b"leader\n"), 30, "it is over")
        client.terminate()
        self.assertEqual(client.wait(30), 0)

    def test_a_mount_without_a_server_denies_no_reader_that_it_has_not_asked_for(self):
        server = "127.0.0.1:8400"
        self.member = self.new_member("n1", "--grpc", server)
        self.member.start()
        for folder in ("seen/readers/one", "unseen/readers/one", "empty"):
            os.makedirs(self.member.path(folder))
        mount = self.member.folder + "/elsewhere"
        client = self.spawn([clog(), "--server", server, "mount", mount])
        until(lambda: os.path.exists(mount + "/unseen"), 30, "the mount is there")

        def listing(folder):
            try:
                return os.listdir(f"{mount}/{folder}")
            except OSError as error:
                return error.errno
        self.assertEqual((listing("seen/readers"), listing("empty/readers")), (["one"], []))
        self.member.kill()
        self.assertEqual(listing("unseen/readers/one"), errno.EHOSTUNREACH)
        self.assertEqual(listing("unseen/readers"), errno.EHOSTUNREACH)
        self.assertEqual((listing("seen/readers"), listing("empty/readers"), listing("seen/readers/two")),
                         (["one"], [], errno.ENOENT))
        self.member.launch()
        until(lambda: listing("unseen/readers") == ["one"], 30, "it has learnt the readers")
        client.terminate()
        self.assertEqual(client.wait(30), 0)


if __name__ == "__main__":
    main()
