"""A credential is replaced under running clients. With a valid replacement every long call goes on; without one it
ends, and its message names the credential."""

import ctypes
import errno
import os
import re
import signal
import ssl
import time

import confluent_kafka
import grpc

import search_path  # noqa: F401
import jwt
import member
from clog_logs import Options, Record
from cluster import clog
from http_client import Door, client_context
from kafka_raw import Raw
from kafka_tables import send
from locker import EX, NB, Locker
from long_calls import CredentialsTest, LongCalls
from member import read, sanitized
from stubs import clog_pb2
from users import outcome, write
from wait import until


class Ending(CredentialsTest):
    def assert_all_end(self, calls, cause):
        said = calls.last_words("tail", "default", "hold", "lock")
        until(lambda: not calls.holders(), 60, calls.holders)
        calls.gate.close()
        for text in said + calls.last_words("exec"):
            self.assertRegex(text, cause)
            self.assertNotIn("removed", text)
        self.assertIn("Permission denied", calls.last_words("cat", "take")[0])
        self.assertRegex(read(calls.folder + "/far/status/errors").decode(), "mail/follow.*" + cause)
        self.assertNotEqual(calls.locker.put(b"late"), 0)


class Replacing(CredentialsTest):
    count = 3

    def test_a_token_is_revoked_as_soon_as_the_next_one_is_in_place(self):
        self.use_token("t0")
        until(self.is_committed)
        calls = LongCalls(self)
        other = Locker(self, self.member.path("cfg/keys/other"), os.O_RDWR | os.O_CREAT)
        self.assertEqual(other.flock(EX), 0)
        for number in 1, 2:
            self.use_token(f"t{number}")
            self.set(f"token/t{number - 1}")
            calls.assert_continued_as(f"token:t{number}")
        self.assertEqual(other.put(b"not adopted"), 0)
        self.assertEqual(Locker(self, calls.folder + "/far/cfg/keys/other", os.O_RDWR).flock(EX | NB), errno.EAGAIN)
        calls.finish()

    def test_a_certificate_gives_way_to_one_with_another_name(self):
        self.allow("p, cert:*, *, *\n")
        self.use_certificate("c0")
        calls = LongCalls(self)
        for name, left in ("c1", ""), ("c2", "p, cert:*, other, consume\n"):  # the old one keeps no right, or some
            self.allow("p, cert:*, *, *\n")
            until(lambda: all(b"cert:*" in read(one.path("acl")) for one in self.members))
            self.use_certificate(name)
            self.allow(f"p, {name}, *, *\n{left}")
            calls.assert_continued_as("cert:" + name)
        calls.finish()


class NewKey(CredentialsTest):
    """Only the leader has fetched the issuer's new key."""

    count = 2

    def add_member(self, number, *more):
        keys = self.folder(f"keys{number}")
        os.mkdir(keys)
        self.key = jwt.Key(keys + ".key", keys + "/a.pem")
        return super().add_member(number, "--jwt-keys", keys, *more)

    def appended_at_the_leader(self):
        metrics = member.read(self.members[1].path("status/metrics"))
        return int(re.search(rb"^clog_appended_records_total (\d+)", metrics, re.M)[1])

    def test_the_leader_decides_about_a_replacement(self):
        self.use_token("old")
        self.let_lead(self.members[1])
        calls = LongCalls(self)

        def all_reach_the_leader():
            """Until a client does, a follower has the last word."""
            connected = self.run_program(["ss", "-Htn", "state", "established", "dst", self.served(2)]).count(b"\n")
            before = self.appended_at_the_leader()
            calls.pass_a_record()
            return connected >= 6 and self.appended_at_the_leader() > before

        until(all_reach_the_leader, 60, "the six clients are connected to the leader")
        self.put(self.token_file, self.web_token("new", 1))
        self.set("token/old")
        calls.assert_continued_as("jwt:new")
        calls.finish()


class Revoking(Ending):
    def test_without_a_replacement_all_ends_and_a_mount_recovers_with_a_late_one(self):
        self.use_token("old")
        calls = LongCalls(self)
        self.set("token/old")
        self.assert_all_end(calls, f"(the token 'old' .* revoked|was revoked .token file: {self.token_file})")
        self.use_token("late")
        until(calls.can_read_mount, what="the mount works again")

    def test_a_replacement_has_only_its_own_rights(self):
        self.allow("p, old, *, *\np, new, other, *\n")
        self.use_certificate("old")
        calls = LongCalls(self)
        self.use_certificate("new")
        self.allow("p, new, other, *\n")
        for text in calls.last_words("tail", "default", "hold", "lock"):
            self.assertRegex(text, "the certificate 'new' (has no rights|lacks the right)")
        calls.last_words("cat")
        self.assertIn(b"certificate or token has lost its rights", read(calls.folder + "/far/status/errors"))

    def test_a_bad_replacement_takes_no_lock_while_the_old_token_is_valid(self):
        self.use_token("old")
        calls = LongCalls(self)
        self.put(self.token_file, "clog_" + "A" * 43)
        self.assertIn(self.token_file, calls.last_words("hold")[0])
        until(lambda: outcome(write, calls.folder + "/far/log/append") == errno.EACCES, what="the mount has it")
        self.assertEqual(calls.holders().count("token:old"), 4)
        calls.gate.close()
        self.assertEqual(calls.processes["lock"].wait(600), 0)

    def test_a_watch_is_denied_without_reporting_a_removal(self):
        client = self.client(1, token=self.make_token("old", "consume"))
        streams = [client.clog.Watch(clog_pb2.WatchRequest(**fields), timeout=600)
                   for fields in ({"log": "mail"}, {"all_logs": True})]
        withheld = [next(stream).withheld for stream in streams]
        self.set("token/old")
        for stream, before in zip(streams, withheld):
            with self.assertRaisesRegex(grpc.RpcError, "the token 'old' .* revoked"):
                for state in stream:
                    self.assertEqual((list(state.changes.vacated), state.withheld), ([], before))

    def test_a_handle_of_the_library_goes_on_with_an_early_or_a_late_replacement(self):
        if sanitized():
            self.skipTest("Python cannot load a library with a sanitizer")
        lib = ctypes.CDLL(os.path.join(os.path.dirname(clog()), "../client/lib/libclog.so.0.1.0"))
        lib.clog_sentence.restype = ctypes.c_char_p
        log, offset, ref = ctypes.c_void_p(), ctypes.c_uint64(), ctypes.byref
        self.use_token("t0")
        options = Options(self.served(1).encode(), (self.own.encode(), self.token_file.encode()))
        self.assertEqual(lib.clog_open_log(ref(log), ref(options), b"mail", None), 0)
        self.addCleanup(lib.clog_close, log)

        def following():
            return -lib.clog_next(log, ref(offset), 100000, ref(Record()))
        self.use_token("t1")
        self.set("token/t0")
        self.assertEqual((lib.clog_append(log, b"a", ctypes.c_size_t(1), None), following()), (0, 0))
        self.set("token/t1")
        self.assertEqual(following(), errno.EACCES)
        self.assertIn(self.token_file.encode(), lib.clog_sentence(log))
        self.use_token("t2")
        write(self.member.path("mail/append"))
        self.assertEqual((following(), offset.value), (0, 2))


class Expiring(Ending):
    leaps = True

    def add_member(self, number, *more):
        return super().add_member(number, "--http", f"{self.net}.1:7480", "--kafka", f"{self.net}.1:9092", *more)

    def test_a_web_token_is_renewed_once_and_then_not(self):
        self.put(self.token_file, self.web_token("first", 1))
        calls = LongCalls(self)
        self.put(self.token_file, self.web_token("second", 3))
        self.set_clock(2)
        calls.assert_continued_as("jwt:second")
        self.set_clock(4)
        self.assert_all_end(calls, f"the token has expired .token file: {self.token_file}")

    def test_leases_over_http_outlast_an_expiry_but_not_a_revocation(self):
        door = Door(f"{self.net}.1:7480", client_context(self.folder("app")))

        def post(token, path):
            return door.ask("POST", "/v1/logs/mail/readers/" + path, Authorization="Bearer " + token)
        old, new, revoked = self.web_token("a", 1), self.web_token("a", 3), self.make_token("gone", "consume")
        write(self.member.path("mail/append"))
        job, held = post(old, "take/take"), post(old, "hold/next?lease=600")
        self.assertEqual((job.status, held.status, post(revoked, "exec/take").status), (200, 200, 200))
        self.set_clock(2)
        self.set("token/gone")
        until(lambda: post(new, "exec/take").status == 200, 60, "the revoked worker has lost its job")
        for reader in "take", "hold":
            self.assertIn(b"jwt:a", read(self.member.path(f"mail/readers/{reader}/holders")))
        working = "take/working?receipt=" + job.headers["clog-receipt"]
        self.assertEqual([post(token, working).status for token in (old, new)], [401, 204])

    def test_librdkafka_logs_in_again_and_keeps_its_assignment(self):
        token, given, assigned = self.web_token("a", 1), [], []

        def refresh(_):
            given.append(token)
            return token, time.time() + 2
        consumer = confluent_kafka.Consumer({
            "bootstrap.servers": f"{self.net}.1:9092", "ssl.ca.location": self.own + "/ca.pem", "log_level": 0,
            "security.protocol": "sasl_ssl", "sasl.mechanism": "OAUTHBEARER", "oauth_cb": refresh, "group.id": "g",
            "auto.offset.reset": "earliest"})
        self.addCleanup(consumer.close)
        consumer.subscribe(["mail"], on_assign=lambda *_: assigned.append(True))
        for offset in 0, 1:
            write(self.member.path("mail/append"))
            message = until(lambda: consumer.consume(1, 0.1), 60, "a record arrives")[0]
            self.assertEqual((message.error(), message.offset()), (None, offset))
            token = self.web_token("a", 3)
            until(lambda: consumer.poll(0.1) is None and token in given, what="it has the new token")
            self.set_clock(2)
        self.assertEqual(assigned, [True])


class Waiting(CredentialsTest):
    count, leaps, election_ms = 2, True, 10000

    def add_member(self, number, *more):
        return super().add_member(number, "--kafka", f"{self.net}.{number}:9092", *more)

    def test_kafka_lists_nothing_as_gone_when_the_token_expires_during_a_request(self):
        raw = Raw(f"{self.net}.1", ssl.create_default_context(cafile=self.own + "/ca.pem"))
        self.addCleanup(raw.close)
        self.assertEqual(raw.log_in("PLAIN", "\0a\0" + self.web_token("a", 1))[0], 0)

        def requests():
            return re.search(rb"^clog_kafka_requests_total.*", read(self.member.path("status/metrics")), re.M)[0]
        before = requests()
        self.members[1].process.send_signal(signal.SIGSTOP)
        answer = send(raw, "Metadata", topics=None)
        until(lambda: requests() != before, what="the request waits for a majority")
        self.set_clock(2)
        self.members[1].process.send_signal(signal.SIGCONT)
        if raw.input.peek(1):  # the wait has timed out before the expiry
            self.assertIn("mail", [topic["name"] for topic in answer()["topics"]])
        else:
            self.assert_told(self.member, "the client's token has expired")


if __name__ == "__main__":
    member.main()
