"""Named readers and times through clog's own client: the commands and libclog."""

import ctypes
import errno
import json
import os
import shlex
import signal
import subprocess

import search_path  # noqa: F401
from clog_client import ADDRESS
from clog_logs import U64, LogsTest, Options, Record
from cluster import clog
from member import main, mounts
from wait import until


class ReadersTest(LogsTest):
    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", ADDRESS)
        self.member.start()
        self.clog("append", "--lines", feed=b"a\nb\n$(exit 1)\n")
        self.clog("reader", "create", "r")

    def readers(self, *more):
        return {reader["name"]: [reader["offset"], reader["lag"], reader["keep"]]
                for reader in map(json.loads, self.clog(*more, "reader", "list", "--json").splitlines())}

    def merged(self, *words):
        """Runs clog, and gives stdout and stderr together."""
        return self.shell(shlex.join([clog(), *self.target, *words]) + " 2>&1")

    def follow(self, *more, **options):
        process = self.begin("read", "--reader", "r", "-f", *more, stdout=subprocess.PIPE, **options)
        self.addCleanup(process.stdout.close)
        return process


class Readers(ReadersTest):
    def test_a_reader_goes_on_where_it_stopped(self):
        many = b"".join(b"%d\n" % number for number in range(30000))
        self.assertEqual(self.clog("read", "--reader", "r"), b"a\nb\n$(exit 1)\n")
        self.assertEqual(self.clog("read", "--reader", "r"), b"")
        self.clog("append", "--lines", feed=many)
        self.assertEqual(self.readers(), {"r": [3, 30000, False]})
        self.assertEqual(self.clog("read", "--reader", "r"), many)
        self.assertEqual(self.clog("read", "3..30001"), many[:-6])
        self.clog("reader", "move", "r", "first")
        self.assertIn(b"reader 'r' lost 30002 records", self.merged("trim", "30002"))
        self.assertEqual(json.loads(self.clog("reader", "list", "--json"))["skipped"], 30002)
        self.assertEqual(self.merged("read", "--reader", "r", "--offsets"),
                         b"clog: the records before offset 30002 were trimmed before they could be read\n"
                         b"30002\t29999\n")

    def test_places_times_and_settings(self):
        self.clog("append", feed=b"late")
        when = json.loads(self.clog("read", "3", "--json"))["time"]
        self.assertEqual([self.clog("read", "--since", since) for since in (when, "1h")],
                         [b"late", b"a\nb\n$(exit 1)\nlate"])
        with self.begin("read", "--since", "2200-01-01", stdout=subprocess.PIPE, stderr=subprocess.PIPE) as future:
            printed, said = future.communicate(timeout=30)
        self.assertEqual((future.returncode, printed), (0, b""))
        self.assertIn(b"is in the future", said)
        for words in ("reader create e end", f"reader create t --since {when}", "reader create o 1",
                      "reader keep o yes", "reader remove r", "log create x", "--log x reader create o",
                      "--log x retain --whole-parts yes", "retain --whole-parts yes", "retain --whole-parts no"):
            self.clog(*words.split())
        self.assertEqual(self.readers(), {"e": [4, 0, False], "o": [1, 3, True], "t": [3, 1, False]})
        self.assertEqual(self.readers("--log", "x"), {"o": [0, 0, False]})
        self.assertEqual({name: row[5:] for name, row in self.logs().items()}, {"log": [], "x": [True]})

    def test_mistakes_are_named(self):
        run = "read --reader r --exec "
        for words, sentence in (("reader create r", "already"), ("reader move r 4", "past the end"),
                                ("reader remove x", "no reader 'x'"), ("read --reader x", "no reader 'x'"),
                                (run + "true --dead-letter x", "no such log 'x'"), (run + "/nowhere", "cannot run")):
            self.fails(words, sentence)
        for words, sentence in (("reader", "one of list"), ("reader move r", "first"),
                                ("reader keep r 2", "yes|no"),
                                ("reader create a/b/c", "1 to 255"), ("read --since soon", "--since 'soon': "),
                                ("read 0 --reader r", "only one starting point: OFFSET, --since or --reader"),
                                ("read 0 --exec true", "needs --reader"),
                                ("read 0 -f", "open-ended range"), ("read --reader r --attempts 1", "need --exec"),
                                (run + "true --attempts 0", "at least 1"),
                                (run + "true --dead-letter log", "being read"),
                                (run + "true --jobs 1025", "1 to 1024"), ("read --reader r --jobs 1", "need --exec"),
                                ("retain --whole-parts=2", "yes or no")):
            self.fails(words, sentence, 2)
        self.assertEqual(self.readers(), {"r": [0, 3, False]})

    def test_what_is_not_written_is_not_acknowledged(self):
        self.shell(f"{clog()} --server {ADDRESS} read --reader r > /dev/full", status=1)
        self.assertEqual(self.readers()["r"][0], 0)
        follower = self.follow()
        follower.stdout.read(14)
        follower.stdout.close()
        self.assertEqual((follower.wait(20), self.readers()["r"][0]), (-signal.SIGPIPE, 3))

    def test_a_command_is_retried_and_its_record_moved_aside(self):
        words = ("read", "--reader", "r", "--exec", 'printf "$CLOG_OFFSET.$CLOG_ATTEMPT "; grep -v b', "--attempts=2")
        self.assertEqual(self.clog(*words, status=1), b"0.1 a\n1.1 1.2 ")
        self.clog("log", "create", "failed")
        self.assertRegex(self.merged(*words, "--dead-letter=failed"),
                         rb"^1.1 .*\n1.2 .*attempt 2 failed with status 1\n"
                         rb".*was moved to the dead-letter log.*\n2.1 \$\(exit 1\)\n$")
        self.assertEqual((self.clog("--log=failed", "read", "0.."), self.readers()["r"][0]), (b"b\n", 3))

    def test_a_signal_lets_the_command_finish(self):
        self.clog("read", "--reader", "r", "--exec", "kill $PPID", status=-signal.SIGTERM)
        self.assertEqual(self.readers()["r"][0], 1)

    def test_a_frozen_holder_is_replaced_and_hands_out_no_more(self):
        first = self.follow("--exec", "cat; [ $CLOG_OFFSET != 0 ] || kill -STOP $PPID")
        self.assertEqual(first.stdout.readline(), b"a\n")
        second = self.follow()
        self.assertEqual(second.stdout.read(14), b"a\nb\n$(exit 1)\n")
        first.send_signal(signal.SIGCONT)
        second.terminate()
        second.wait(20)
        self.clog("append", feed=b"new\n")
        self.assertEqual(first.stdout.readline(), b"new\n")
        self.clog("reader", "move", "r", "1")
        self.assertEqual(first.stdout.readline(), b"b\n")
        self.clog("reader", "remove", "r")
        self.assertEqual(first.wait(20), 1)

    def holders(self):
        return [json.loads(line) for line in self.clog("reader", "holders", "r", "--json").splitlines()]

    def test_delivery_is_shown_and_replaced(self):
        self.clog("log", "create", "failed")
        self.assertEqual(self.clog("reader", "delivery", "r"), b"in_flight=1\n")
        self.clog(*"reader delivery r dead_letter=failed timeout = 1m 30s IN_FLIGHT=1024 attempts=5".split())
        for settings, sentence in (("in_flight=1025", "1 to 1024"), ("in_flight=0", "1 to 1024"),
                                   ("x=1", "invalid setting 'x=1'"),
                                   ("timeout=5", "unit"), ("attempts=1", "set together"), ("default --json", "usage:"),
                                   ("timeout=1s timeout=2s", "more than once"),
                                   ("attempts=1 dead_letter=a/b", "1 to 255")):
            self.fails("reader delivery r " + settings, sentence, 2)
        self.fails("reader delivery r attempts=1 dead_letter=x", "no such log 'x'")
        self.fails("reader delivery r attempts=1 dead_letter=log", "own")
        self.assertEqual(self.clog("reader", "delivery", "r"),
                         b"in_flight=1024 timeout=90s attempts=5 dead_letter=failed\n")
        self.clog("reader", "delivery", "r", "default", quiet=False)
        self.assertEqual(self.complaint,
                         "clog: removed in_flight=1024 timeout=90s attempts=5 dead_letter=failed\n")
        self.assertEqual(json.loads(self.clog("reader", "delivery", "r", "--json")),
                         {"in_flight": 1, "timeout_ms": 0, "attempts": 0, "dead_letter": ""})

    def test_jobs_run_at_once_and_a_signal_lets_them_finish(self):
        self.clog("reader", "delivery", "r", "in_flight=3")
        gate = self.member.folder + "/gate"
        workers = self.follow("--jobs=3", "--exec",
                              f"cat; until [ -e {gate}$CLOG_OFFSET ]; do kill -0 $PPID || exit; sleep 0.05; done")
        self.assertCountEqual([workers.stdout.readline() for _ in range(3)], [b"a\n", b"b\n", b"$(exit 1)\n"])
        self.assertEqual([(row["offset"], row["attempt"], row["member"], row["pid"]) for row in self.holders()],
                         [(offset, 1, "one", workers.pid) for offset in range(3)])
        self.shell(f"touch {gate}1")
        until(lambda: self.readers()["r"] == [0, 2, False])
        workers.terminate()
        self.shell(f"touch {gate}0 {gate}2")
        self.assertEqual((workers.wait(20), self.readers()["r"], self.holders()), (-signal.SIGTERM, [3, 0, False], []))

    def test_jobs_end_when_the_records_of_their_start_are_handled(self):
        command = f"[ $CLOG_OFFSET.$CLOG_ATTEMPT != 2.1 ] && {clog()} --server {ADDRESS} append"
        self.assertRegex(self.merged("read", "--reader=r", "--jobs=2", "--exec", command),
                         rb"^.*the reader allows only 1 at a time.*\n3\n4\n.*attempt 1 failed.*\n5\n$")
        self.assertEqual(self.readers()["r"], [3, 3, False])
        self.fails("read --reader r --jobs 1 --exec /nowhere", "cannot run")
        self.assertEqual(self.clog("read", "--reader=r", "--jobs=1", "--attempts=2", "--exec",
                                   "echo $CLOG_ATTEMPT; false", status=1), b"1\n2\n")

    def test_a_record_that_kills_its_consumer_is_moved_aside(self):
        self.clog("log", "create", "failed")
        words = ("read", "--reader=r", "--attempts=1", "--dead-letter=failed", "--exec", "grep -v b || kill -9 $PPID")
        self.assertEqual(self.clog(*words, status=-signal.SIGKILL), b"a\n")
        self.assertRegex(self.merged(*words), rb"^clog: record 1 was moved to the dead-letter log.*\n\$\(exit 1\)\n$")
        self.assertEqual(self.clog("--log=failed", "read", "0.."), b"b\n")

    def test_a_hung_command_loses_its_record_and_the_readers_attempts_count(self):
        self.clog("log", "create", "failed")
        self.clog(*"reader delivery r timeout=1s attempts=1 dead_letter=failed".split())
        command = f"[ $CLOG_OFFSET != 0 ] || {clog()} --server {ADDRESS} --log failed tail --from 0 -f | head -1"
        self.assertRegex(self.merged("read", "--reader=r", "--exec", command),
                         rb"record 0 may be delivered again: .*timed out")
        self.assertEqual((self.clog("--log=failed", "read", "0"), self.readers()["r"][0]), (b"a\n", 3))

    def test_a_mount_over_the_network_has_readers_parts_and_times(self):
        far = self.member.folder + "/far"
        mount = self.begin("mount", far, stderr=subprocess.DEVNULL)
        until(lambda: mounts(far))
        self.assertEqual(self.shell("cd far/log; cat parts/*.log since/1h; mkdir readers/m; rmdir readers/r;"
                                    "ls readers; echo 1 > readers/m/offset; cat readers/m/lag;"
                                    "{ read -r x; read -r y; } < readers/m/follow; echo $x"),
                         b"a\nb\n$(exit 1)\n" * 2 + b"m\n2\nb\n")
        mount.terminate()
        self.assertEqual(mount.wait(20), 0)
        until(lambda: self.readers() == {"m": [2, 1, False]}, what=self.readers)  # the commit may follow

    def test_the_library(self):
        path = os.path.join(os.path.dirname(clog()), "../client/lib/libclog.so.0.1.0")
        if b"san_" in self.run_program(["nm", "-D", path]):
            self.skipTest("Python cannot load a library with a sanitizer")
        lib, ref, record, offset = ctypes.CDLL(path), ctypes.byref, Record(), U64()
        options, (log, one, two) = ref(Options(ADDRESS.encode())), (ctypes.c_void_p() for _ in range(3))

        def take(reader, timeout_ms=20000):
            return -lib.clog_reader_next(reader, timeout_ms, ref(record)) or ctypes.string_at(record.data, record.size)
        self.assertEqual([-lib.clog_reader_open(ref(one), options, None, name, None) for name in (b"x", b"r")],
                         [errno.ENOENT, 0])
        self.assertEqual(take(one), b"a\n")
        lib.clog_reader_acknowledge(one)
        until(lambda: self.readers()["r"][0] == 1)  # without a further call
        self.assertEqual(lib.clog_reader_open(ref(two), options, b"log", b"r", None), 0)
        self.assertEqual([take(two, 300), take(one), lib.clog_reader_close(one), take(two)],
                         [errno.EAGAIN, b"b\n", 0, b"b\n"])
        lib.clog_reader_acknowledge(two)
        self.assertEqual((lib.clog_reader_close(two), self.readers()["r"][0]), (0, 2))
        self.assertEqual(lib.clog_open(ref(log), options, None), 0)
        self.addCleanup(lib.clog_close, log)
        self.assertEqual([lib.clog_reader_create(log, b"z", U64(1)), lib.clog_reader_create(log, b"a", U64(0)),
                          lib.clog_reader_move(log, b"a", U64(3)), lib.clog_reader_keep(log, b"z", 1),
                          lib.clog_reader_remove(log, b"r"), lib.clog_whole_parts(log, 1),
                          lib.clog_seek(log, U64(2**63), ref(offset)), offset.value], [0] * 7 + [3])
        self.assertEqual(self.readers(), {"a": [3, 0, False], "z": [1, 2, True]})
        for words in ("remove a", "remove z", "create z", "create b"):
            self.clog("reader", *words.split())
        names, each = [], ctypes.CFUNCTYPE(ctypes.c_int, ctypes.POINTER(ctypes.c_char_p), ctypes.c_void_p)
        lib.clog_reader_list(log, each(lambda info, _: names.append(info[0]) or 0), None)
        self.assertEqual(names, [b"b", b"z"])


class LowLevel(ReadersTest):
    level = 1

    def test_only_takes_raise_the_level_and_they_need_admin_for_it(self):
        self.clog("log", "create", "failed")
        self.clog("read", "--reader=r", "--attempts=2", "--exec", "true")
        self.clog("reader", "move", "r", "0")
        for name, grant in ("reads", "consume"), ("works", "consume,produce"):
            self.clog("token", "create", name, "--grant", grant, "--out", f"{self.member.folder}/{name}")
        run = f"read --reader r --exec false --attempts 2 --dead-letter failed --token-file {self.member.folder}/"
        self.fails(run + "reads", "cannot use the dead-letter log")
        self.fails(run + "works --jobs 1", "an administrator must start the first one")
        self.assertRegex(self.merged(*(run + "works").split()),
                         rb"^clog: the cluster cannot count failed attempts, so this worker will do it locally")
        self.assertEqual(self.clog("--log=failed", "read", "0.."), b"a\nb\n$(exit 1)\n")


if __name__ == "__main__":
    main()
