"""Locks over gRPC by a stock client, and their listings by gRPC, HTTP and clog."""

import json
import os
import queue
import secrets
import signal
import subprocess
import sys

import grpc
from grpc import StatusCode

import search_path  # noqa: F401
import stubs
from cluster import clog
from http_client import Door
from member import MemberTest, main
from served import ServedTest
from stubs import clog_pb2, log_pb2
from wait import until

ADDRESS, HTTP = "127.0.0.1:8400", "127.0.0.1:7480"


class Locker:
    """A call of Lock."""

    def __init__(self, client):
        self.requests, self.held = queue.Queue(), {}
        self.stream = client.clog.Lock(iter(self.requests.get, None), timeout=100)

    def send(self, **fields):
        self.requests.put(clog_pb2.LockRequest(**fields))

    def ask(self, key=b"k", **fields):
        """Gives the fields of the request."""
        fields = {"token": secrets.randbits(63) + 1, "log": "cfg", "key": key, "mode": "EXCLUSIVE"} | fields
        self.send(**fields)
        return fields

    def news(self):
        """The answers, without those that only change a grant."""
        for answer in self.stream:
            if answer.event == answer.HELD and answer.token in self.held:
                self.held[answer.token]["grant"] = answer.grant
            else:
                yield answer

    def outcome(self, lock):
        """The next answer, which is about that lock: HELD or an errno. It notes what resumes the lock."""
        answer = next(self.news())
        assert answer.token == lock["token"], answer
        if answer.event == answer.HELD:
            self.held[answer.token] = lock
            lock.update(grant=answer.grant, since_ns=answer.since_ns)
        return answer.error or answer.Event.Name(answer.event)

    def attempt(self, key=b"k", **fields):
        return self.outcome(self.ask(key, **fields))

    def take(self, key=b"k", **fields):
        lock = self.ask(key, **fields)
        outcome = self.outcome(lock)
        assert outcome == "HELD", outcome
        return lock

    def close(self):
        self.requests.put(None)
        return list(self.news())

    def cancel(self):
        self.stream.cancel()
        self.requests.put(None)


def failure(call, *arguments):
    try:
        call(*arguments)
    except grpc.RpcError as error:
        return error.code(), dict(error.trailing_metadata()).get("clog-errno")
    return None


def fenced(client, *locks, **more):
    record = {"value": b"v", "attributes": {"key": b"k"}}
    return client.log.ProduceFenced(log_pb2.ProduceRequest(
        log="cfg", records=[record], locks=[lock["token"] for lock in locks], **more), timeout=60).offset


def fence(client, lock):
    return client.clog.Fence(clog_pb2.LockRequest(log="cfg", token=lock["token"]), timeout=60).value


def break_locks(client, fields):
    """Gives the process ids of the holders."""
    return [row.pid for row in client.clog.BreakLocks(clog_pb2.LockRequest(log="cfg", **fields), timeout=60).locks]


def listed(client):
    return [(row.key, row.held) for row in client.clog.ListLocks(clog_pb2.LogRequest(log="cfg"), timeout=60).locks]


def prepare(client):
    client.clog.CreateLog(clog_pb2.LogRequest(log="cfg"))
    client.clog.SetFlag(clog_pb2.ReaderRequest(log="cfg", flag="compact", on=True))


class Lockers:
    def locker(self, client):
        locker = Locker(client)
        self.addCleanup(locker.cancel)
        return locker


class OneMember(Lockers, MemberTest):
    starts = False

    def start(self, level=5):
        self.member.level = level
        self.member.options = ("--grpc", ADDRESS, "--http", HTTP)
        self.member.start()
        self.client = stubs.Client(ADDRESS)
        self.addCleanup(self.client.close)
        prepare(self.client)
        return self.locker(self.client), self.locker(self.client)

    def clog(self, *arguments, **options):
        return self.run_program([clog(), "--server", ADDRESS, "--log", "cfg", "key", "locks", *arguments], **options)

    def test_modes_and_waiting(self):
        one, other = self.start()
        first, _ = one.take(mode="SHARED"), other.take(mode="SHARED")
        self.assertEqual([one.attempt(), one.attempt(mode="CREATION"), other.attempt(mode="CREATION"),
                          one.attempt(log=""), one.attempt(b"")], ["EBUSY", "HELD", "EBUSY", "HELD", "HELD"])
        waiter = one.ask(wait=True)
        one.send(action="UNLOCK", token=first["token"])
        one.send(action="CHECK", clock=77)
        answer = next(one.news())
        self.assertEqual((answer.event, answer.clock), (answer.LEASE, 77))
        self.assertIn(answer.lease_ms, range(1, 6001))
        self.assertEqual(other.close(), [])
        self.assertEqual(one.outcome(waiter), "HELD")
        for _ in range(50):  # a try does not meet the lock that was ended before it
            one.send(action="UNLOCK", token=one.take(b"again")["token"])

    def test_refusals(self):
        one, _ = self.start(level=4)
        self.assertEqual((one.attempt(), listed(self.client), self.clog()), ("EPROTONOSUPPORT", [], b""))
        self.assertEqual(self.shell("cat mnt/status/level"), b"4\n")
        self.shell("echo 5 > mnt/status/level; mkdir mnt/gone")
        self.assertEqual([one.attempt(log="none"), one.attempt(log_id=9), one.attempt(grant=9),
                          one.attempt(b"k" * 255)], ["EIDRM", "EIDRM", "ENOLCK", "HELD"])
        lock = one.take(log="gone")
        self.assertEqual(one.attempt(token=lock["token"]), "EINVAL")
        self.shell("rmdir mnt/gone")
        self.assertEqual(one.outcome(lock), "EIDRM")
        for flaw in {"token": 0}, {"key": b"k" * 256}, {"mode": 3}, {"mode": -1}, {"action": 4}, {"log": "a/b"}:
            locker = self.locker(self.client)
            self.assertEqual(failure(locker.outcome, locker.ask(**flaw)), (StatusCode.INVALID_ARGUMENT, "EINVAL"), flaw)

    def test_the_fence(self):
        one, _ = self.start()
        lock, second = one.take(), one.take(b"l")
        self.assertEqual([fenced(self.client, lock), fenced(self.client, lock, second, expected_offset=1, by_key=True)],
                         [0, 1])
        self.assertEqual(failure(lambda: fenced(self.client, lock, expected_offset=0, by_key=True))[1], "EEXIST")
        one.send(action="UNLOCK", token=lock["token"])
        one.take()
        for locks in [lock], [second, lock]:
            self.assertEqual(failure(fenced, self.client, *locks), (StatusCode.FAILED_PRECONDITION, "ENOLCK"))
        for locks in [{"token": 0}], [second] * 3:
            self.assertEqual(failure(fenced, self.client, *locks), (StatusCode.INVALID_ARGUMENT, "EINVAL"))
        self.assertEqual(fenced(self.client, second), 2)

    def test_listings(self):
        one, other = self.start()
        one.take(b'b \n"\xff', pid=7)
        one.take(b"a", mode="SHARED", pid=8)
        other.ask(b"a", wait=True, pid=9)
        until(lambda: listed(self.client) == [(b"a", True), (b"a", False), (b'b \n"\xff', True)])
        rows = Door(HTTP).ask("GET", "/v1/logs/cfg/locks").json
        self.assertEqual(rows, {"locks": list(map(json.loads, self.clog("--json").splitlines())), "omitted": 0})
        self.assertEqual([list(row.values())[:-1] for row in rows["locks"]],
                         [["a", "shared", "held", "one", "user:0", 8],
                          ["a", "exclusive", "waiting", "one", "user:0", 9],
                          ['b %0A"%FF', "exclusive", "held", "one", "user:0", 7]])
        self.assertEqual(self.clog().decode().splitlines(), [
            "mode={mode} state={state} member={member} user={user} pid={pid} since={since} key={name}".format(**row)
            for row in rows["locks"]])

    def test_a_holders_machine_is_listed_as_bounded_text(self):
        one, _ = self.start()
        one.take(machine=b'web 1\n"\xff' + b"x" * 300)
        shown = "web?1???" + "x" * 56
        self.assertEqual(self.client.clog.ListLocks(clog_pb2.LogRequest(log="cfg")).locks[0].machine, shown)
        self.assertEqual(Door(HTTP).ask("GET", "/v1/logs/cfg/locks").json["locks"][0]["machine"], shown)
        for line in self.clog(), self.shell("cat mnt/cfg/locks"):
            self.assertEqual(line.decode().split()[2::4], [f"member={self.member.name},machine={shown}", "key=k"])

    def test_clog_gives_its_host_name_if_that_is_not_the_members(self):
        self.start()
        command = f"{clog()} --server {ADDRESS} --log cfg key lock k -- cut -d ' ' -f 3 mnt/cfg/locks"
        self.assertEqual(self.shell(command).decode(), f"member={self.member.name}\n")
        self.assertEqual(self.shell(f'unshare --uts sh -c "echo web7 > /proc/sys/kernel/hostname; {command}"').decode(),
                         f"member={self.member.name},machine=web7\n")

    def test_fencing_tokens_rise_and_append_nothing(self):
        one, _ = self.start()
        tokens = []
        for _ in range(3):
            lock = one.take(wait=True)
            tokens.append(fence(self.client, lock))
            one.send(action="UNLOCK", token=lock["token"])
        self.assertTrue(0 < tokens[0] < tokens[1] < tokens[2] < 2 ** 63, tokens)
        one.take(wait=True)
        self.assertEqual(failure(fence, self.client, lock), (StatusCode.FAILED_PRECONDITION, "ENOLCK"))
        self.assertEqual(Door(HTTP).ask("GET", "/v1/logs/cfg").json["next_offset"], 0)
        self.assertNotIn("command=fence", self.member.told())

    def test_an_administrator_breaks_locks(self):
        one, other = self.start()
        key, door = b"a b\n\0\xff", Door(HTTP)
        locks = [one.take(key, mode="SHARED", pid=pid) for pid in (7, 8)]
        waiter = other.ask(key, wait=True, pid=9)
        until(lambda: len(listed(self.client)) == 3)
        for nobody in {"key": b"k"}, {"key": b"k" * 300}, {"key": key, "pid": 9}:
            self.assertEqual(failure(break_locks, self.client, nobody), (StatusCode.NOT_FOUND, "ESRCH"))
        for query, status in (("", 400), ("?name=k&pid=4294967296", 400), ("?name=" + "k" * 256, 400), ("?name=", 404),
                              ("?name=k", 404)):
            self.assertEqual(door.ask("DELETE", "/v1/logs/cfg/locks" + query).status, status, query)
        self.assertEqual(break_locks(self.client, {"key": key, "pid": 7}), [7])
        self.assertEqual([one.outcome(locks[0]), one.attempt(**locks[0])], ["ECANCELED"] * 2)
        self.assertGreater(fence(self.client, locks[1]), 0)
        answer = door.ask("DELETE", "/v1/logs/cfg/locks?name=a+b%0A%00%FF&pid=8").json
        self.assertEqual([row["pid"] for row in answer["locks"]], [8])
        self.assertEqual([one.outcome(locks[1]), other.outcome(waiter)], ["ECANCELED", "HELD"])
        self.assertRegex(self.member.told(), r'admin_done .*command=break_locks key="a b%0A%00%FF" .*pid=8 broken=1')

    def test_clog_breaks_a_lock_and_says_whose(self):
        one, _ = self.start()
        unlock = [clog(), "--server", ADDRESS, "--log", "cfg", "key", "unlock", "k"]
        self.run_program(unlock, status=3)
        self.assertEqual(self.complaint, "clog: cannot break the lock on 'k': nobody holds a lock on the key; "
                                         "see 'clog key locks --log cfg'\n")
        lock = one.take(pid=7, machine=b"web1")
        self.run_program([*unlock, "--pid", "8"], status=3)
        self.assertIn("no process with that pid holds a lock on the key", self.complaint)
        self.run_program([*unlock, "--pid", "0"], status=2)
        listing = self.clog()
        self.assertEqual(self.run_program([*unlock, "--pid", "7"]), listing)
        self.assertEqual(one.outcome(lock), "ECANCELED")

    def test_the_limits(self):
        one, other = self.start()
        locks = [one.ask(b"%04d" % number + b"\n" * 251) for number in range(4096)]
        self.assertEqual({answer.event for answer, _ in zip(one.stream, locks[1:])}, {clog_pb2.LockResponse.HELD})
        self.assertEqual(other.attempt(), "EOVERFLOW")
        self.assertRegex(self.shell("! flock mnt/cfg/keys/k true 2>&- && cat mnt/status/errors").decode(),
                         "cfg/keys/k: cannot lock the key: too many locks .*4,096")
        answer = self.client.clog.ListLocks(clog_pb2.LogRequest(log="cfg"))
        self.assertEqual(([row.key for row in answer.locks], answer.value),
                         ([lock["key"] for lock in locks[:1024]], 4096))
        rows = Door(HTTP).ask("GET", "/v1/logs/cfg/locks").json
        self.assertEqual((len(rows["locks"]), rows["omitted"]), (1024, 3072))
        self.assertEqual(len(self.clog(quiet=False).splitlines()), 1024)
        self.assertEqual(self.complaint, "clog: showing only the first 1024 of 4096 locks\n")

    def test_a_lock_is_resumed_after_a_hand_over(self):
        one, _ = self.start()
        lock = one.take()
        self.member.hand_over()
        self.assertEqual(failure(next, one.news()), (StatusCode.UNAVAILABLE, "ESHUTDOWN"))
        client = stubs.Client(ADDRESS)
        self.addCleanup(client.close)
        self.assertEqual(self.locker(client).attempt(**lock), "HELD")
        self.assertEqual(fenced(client, lock), 0)

    def test_a_silent_client_loses_its_lock(self):
        one, _ = self.start()
        program = "import grpc_locks as g, stubs; l = g.Locker(stubs.Client(g.ADDRESS)); l.take(); input(0)"
        holder = self.spawn([sys.executable, "-Bc", program], cwd=os.path.dirname(os.path.realpath(__file__)),
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.enterContext(holder.stdin)
        self.assertEqual(self.enterContext(holder.stdout).read(1), b"0")
        holder.send_signal(signal.SIGSTOP)
        self.assertEqual([one.attempt(), one.attempt(wait=True)], ["EBUSY", "HELD"])


class ThreeMembers(Lockers, ServedTest):
    def setUp(self):
        super().setUp()
        prepare(self.clients[0])

    def test_a_lock_moves_between_calls_and_members(self):
        one, two, three = map(self.locker, self.clients)
        lock = two.take()
        self.assertEqual(one.attempt(), "EBUSY")
        two.cancel()
        self.assertEqual([three.attempt(**lock), one.attempt()], ["HELD", "EBUSY"])
        beside = self.locker(self.clients[2])
        self.assertEqual([beside.attempt(**lock), three.outcome(lock)], ["HELD", "ENOLCK"])
        beside.send(action="LEAVE", token=lock["token"])
        self.assertEqual(beside.close(), [])
        self.assertEqual([one.attempt(), one.attempt(**lock | {"grant": 0})], ["EBUSY", "HELD"])  # as if HELD was lost
        self.assertEqual(fenced(self.clients[1], lock), 0)
        one.cancel()
        three.send(action="UNLOCK", **lock)
        self.assertEqual(three.attempt(), "HELD")

    def test_a_late_copy_of_a_request_does_not_free_the_lock(self):
        one, two, three = map(self.locker, self.clients)
        three.take(b"other")
        lock = two.take(wait=True)
        three.held[lock["token"]] = three.ask(**lock | {"grant": 0})  # it may be granted before it is left
        three.send(action="LEAVE", token=lock["token"])  # as the end of its call would
        three.take(b"behind it")
        self.assertEqual([one.attempt(), self.locker(self.clients[0]).attempt(**lock)], ["EBUSY", "HELD"])

    def test_a_vanished_client_loses_its_lock_for_good(self):
        one, two, three = map(self.locker, self.clients)
        lock = two.take()
        two.cancel()
        self.assertEqual(three.attempt(wait=True), "HELD")
        three.close()
        self.assertEqual(one.attempt(**lock), "ENOLCK")
        self.assertEqual(failure(fenced, self.clients[1], lock)[1], "ENOLCK")

    def test_one_client_cannot_take_all_locks_from_another(self):
        self.cert("client", self.authority.name + "/ca", "job", "--out", self.folder("job"))
        self.set("acl", b"p, app, *, *\np, job, cfg, produce\n")
        client = self.client(1, "job")
        job, other = self.locker(client), self.locker(self.clients[1])
        locks = [job.ask(b"%d" % number) for number in range(4097)]
        answers = [answer for _, answer in zip(locks, job.stream)]
        refusals = [(answer.token, answer.error, answer.reason) for answer in answers if answer.error]
        self.assertEqual(refusals, [(locks[-1]["token"], "EOVERFLOW",
                                     "too many locks (at most 4,096); 'cert:job' uses the most")])
        self.assertEqual(other.attempt(), "HELD")
        # The right to lock is enough for a fencing token, and not for breaking a lock.
        self.assertGreater(fence(client, locks[0]), 0)
        self.assertEqual(failure(break_locks, client, {"key": b"k"}), (StatusCode.PERMISSION_DENIED, "EACCES"))

    def test_revoking_the_right_ends_the_locks_in_that_log(self):
        self.cert("client", self.authority.name + "/ca", "job", "--out", self.folder("job"))
        rules = b"p, app, *, *\np, job, log, consume\n"
        self.set("acl", rules + b"p, job, cfg, produce\n")
        job, other = self.locker(self.client(1, "job")), self.locker(self.clients[1])
        lock, kept = job.take(), job.take(log="log")
        self.assertEqual([row.user for row in self.clients[2].clog.ListLocks(clog_pb2.LogRequest(log="cfg")).locks],
                         ["cert:job"])
        self.set("acl", rules + b"p, job, cfg, read\n")
        self.assertEqual([job.outcome(lock), job.attempt(**lock), job.attempt(log="none")], ["EACCES"] * 3)
        self.assertEqual([other.attempt(wait=True), other.attempt(log="log")], ["HELD", "EBUSY"])
        self.set("acl", b"p, app, *, *\n")
        self.assertIn(failure(job.outcome, kept), [None, (StatusCode.PERMISSION_DENIED, "EACCES")])
        self.assertEqual(other.attempt(log="log", wait=True), "HELD")


if __name__ == "__main__":
    main()
