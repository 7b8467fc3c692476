"""Input as people have it, on one member: lines over HTTP, foreign JSON, typed settings, and clog on a terminal."""

import errno
import gzip
import json
import os
import pty
import select
import socket
import subprocess

import search_path  # noqa: F401
from cluster import clog
from http_client import Door
from member import MemberTest, main, read

SERVER, HTTP = "127.0.0.1:8400", "127.0.0.1:8080"
COMPLETION = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..", "docs", "clog.bash")
BODY_SIZE_MAX, LINES_COUNT_MAX = 12 << 20, 256 << 10
DEADLINE_S = 60


class Input(MemberTest):
    def new_member(self, name="one", *options):
        self.door = Door(HTTP)
        return super().new_member(name, "--grpc", SERVER, "--http", HTTP)

    def clog(self, *words, feed=b"", status=0):
        done = subprocess.run([clog(), "--server", SERVER, *words], input=feed, capture_output=True,
                              timeout=DEADLINE_S, check=False)
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stdout, done.stderr.decode()

    def records(self, log):
        printed, _ = self.clog("--log", log, "read", "0..", "--json", "--text")
        return [json.loads(line) for line in printed.splitlines()]

    def lines_look_as_those_of_the_mount(self):
        text = b'a\r\n\n{"value":"abcd"}\n'
        self.shell("mkdir mnt/filed mnt/posted")
        with open(self.member.path("filed/lines"), "wb") as file:
            file.write(text * 3)
        url = f"http://{HTTP}/v1/logs/posted/lines"
        for more, body in (([], text), (["-H", "Transfer-Encoding: chunked"], text[:-1]),
                           (["-H", "Content-Encoding: gzip"], gzip.compress(text))):
            self.run_program(["curl", "-fsS", *more, "--data-binary", "@-", url], body)
        filed, posted = ([record | {"time": 0} for record in self.records(log)] for log in ("filed", "posted"))
        self.assertEqual((len(posted), posted), (9, filed))
        answer = self.door.post("/v1/logs/posted/lines", '[{"a":1},\n {"a":2}]', "application/json", Clog_Key="k")
        self.assertEqual((answer.json, answer.headers["Location"]),
                         ({"offset": 9, "count": 2}, "/v1/logs/posted/records/9"))
        self.assertEqual([(record["key_text"], record["text"]) for record in self.records("posted")[9:]],
                         [("k", '{"a":1}\n'), ("k", '{"a":2}\n')])

    def a_body_is_appended_whole_or_refused(self):
        self.door.create_log("bulk")
        path, packed = "/v1/logs/bulk/lines", {"Content_Encoding": "gzip"}
        largest = (b"x" * (BODY_SIZE_MAX // LINES_COUNT_MAX - 1) + b"\n") * LINES_COUNT_MAX
        for body, kind, headers, status, cause in (
                (gzip.compress(largest + b"x", 1), "text/plain", packed, 413, "after decompression (at most 12582912"),
                (largest + b"x", "text/plain", {}, 413, "too large (at most 12582912"),
                (b"a\n" + b"x" * (1 << 20), "text/plain", {}, 413, "line 2"),
                (gzip.compress(b"a\n")[:-1], "text/plain", packed, 400, "unexpected end of data"),
                (b"a\nb\nc\n", "text/plain", packed, 400, "cannot decompress the request body as gzip"),
                (gzip.compress(b"a\n"), "text/plain", {}, 415, "Content-Encoding: gzip"),
                (gzip.compress(gzip.compress(b"a\n")), "text/plain", packed, 415, "gzip data, not text"),
                (b"a\n", "text/plain", {"Content_Encoding": "zstd"}, 415, "unsupported Content-Encoding: use gzip"),
                (b"a\n", "multipart/form-data", {}, 415, "text/plain"),
                (b"a\n", "text/plain", {"User_Agent": "Mozilla/5.0"}, 415, "browser"),
                (b"a\n", "text/plain", {"Origin": "http://shop.test"}, 403, "cross-origin request"),
                (b"a\n", "text/plain", {"Clog_Null": "true"}, 400, "Clog-Null")):
            answer = self.door.post(path, body, kind, **headers)
            self.assertEqual(answer.status, status, answer.body)
            self.assertIn(cause, answer.json["error"]["message"])
        answer = self.door.post(path, gzip.compress(largest, 1), "application/x-ndjson", **packed)
        self.assertEqual(answer.json, {"offset": 0, "count": LINES_COUNT_MAX})

    def foreign_json_is_refused_or_warned_of(self):
        self.door.create_log("own")
        for line, status in (('{"level":"info","value":"abcd","time":1}', 400), ('{"text":"hi","user":1}', 400),
                             ('{"key":1}', 400), ('{"time":1,"value":"1234"}', 400), ('{"value":"high"}', 201)):
            answer = self.door.post("/v1/logs/own/records", line, "application/x-ndjson")
            self.assertEqual(answer.status, status)
            self.assertIn("/v1/lines", answer.headers["Clog-Warning"] or answer.json["error"]["advice"])
        self.assert_told(self.member, "input_ambiguous log=own")
        _, said = self.clog("--log", "own", "append", "--json", feed=b'{"offset":3,"text":"hi","user":1}')
        self.assertRegex(said, "line 1: ignoring the field 'user'.*use --lines")

    def settings_take_comments_and_commas(self):
        self.shell("mkdir mnt/jobs mnt/jobs/readers/r && seq 3 > mnt/jobs/lines")
        for name, text, shown in (
                ("retention", "\ufeff# a week\r\nbytes=1GiB, # or so, age=1d\r\nage=7d;\r\n", "bytes=1GiB age=7d"),
                ("readers/r/delivery", "# slow\nin-flight=4,timeout=5m # why\n", "in_flight=4 timeout=5m"),
                ("readers/r/keep", "# on\n1 # for now\r\n", "1"), ("readers/r/offset", " 2 # done\r\n", "2"),
                ("retention", "bytes=1.000MB\n", "bytes=1000000")):
            for pieces in [text], text.splitlines(keepends=True):
                with open(self.member.path("jobs/" + name), "wb", buffering=0) as file:
                    for piece in pieces:
                        file.write(piece.encode())
                self.assertEqual(read(self.member.path("jobs/" + name)).decode(), shown + "\n")
        self.assert_told(self.member, "'1.000' is ambiguous and was read as the decimal number 1;")
        for name, text in ("retention", b"bytes=1,5GB\n"), ("first", b"0,001\n"), ("readers/r/skip", b"0,002\n"):
            with self.assertRaises(OSError) as refusal, open(self.member.path("jobs/" + name), "wb", 0) as file:
                file.write(text)
            self.assertEqual(refusal.exception.errno, errno.EINVAL)
        self.assert_told(self.member, "in a number is ambiguous")
        self.shell("echo '2, # not 7' > mnt/jobs/readers/r/skip")
        self.assertEqual(read(self.member.path("jobs/readers/r/offset")), b"3\n")
        self.assertIn("write 1500", self.clog("--log", "jobs", "retain", "--bytes", "1.500GB")[1])
        self.assertEqual(self.clog("--quiet", "--log", "jobs", "retain", "--bytes", "0.500GB")[1], "")
        answer = self.door.ask("PATCH", "/v1/logs/jobs/readers/r/delivery", "timeout=2.000ms # short")
        self.assertIn("write 2000", answer.headers["Clog-Warning"])
        self.clog("acl", "set", "-", feed=b"p\t*\t\t*\t*\t\np;a,*,*\n")
        self.assertEqual(self.clog("acl", "show")[0], b"p,*,\t*,*\t\np,a,*,*\n")
        self.clog("acl", "unset")

    def on_terminal(self, command):
        """Starts a program on a terminal of its own. Returns a function that types keys, and reads up to a text."""
        screen, terminal = pty.openpty()
        self.addCleanup(os.close, screen)
        self.addCleanup(os.close, terminal)
        variables = {"PATH": os.path.dirname(clog()) + ":" + os.environ["PATH"], "TERM": "dumb", "PS1": "> ",
                     "INPUTRC": "/dev/null", "HISTFILE": "", "HOME": self.member.folder}
        self.spawn(command, stdin=terminal, stdout=terminal, stderr=terminal, env=variables, cwd=self.member.path(""),
                   start_new_session=True)

        def exchange(keys, end):
            os.write(screen, keys.encode())
            seen = b""
            while end not in seen:
                self.assertTrue(select.select([screen], [], [], DEADLINE_S)[0], seen[-500:])
                seen += os.read(screen, 1 << 16)
            return seen.replace(b"\r\n", b"\n")
        return exchange

    def only_a_terminal_gets_escapes(self):
        self.door.create_log("odd")
        value = "\x1b[2J\u202e\x9b" + "€" * 100_000 + "end\n"
        self.clog("--log", "odd", "append", "--key", "\u202e", "--header", "\x9b=\u2066", feed=value.encode())
        self.assertEqual(self.clog("--log", "odd", "read", "0")[0], value.encode())
        command = [clog(), "--server", SERVER, "--log", "odd", "read", "0.."]
        self.assert_same(self.on_terminal(command)("", b"\n"), b"\\u001b[2J\\u202e\\u009b" + value[6:].encode(), "text")
        shown = self.on_terminal([*command, "--json", "--text"])("", b"\n").decode()
        self.assertNotRegex(shown, "[\x1b\x9b\u202e\u2066]")
        self.assertEqual([json.loads(shown)], self.records("odd"))
        self.assertIn(b"'a\\u202e'", self.on_terminal([clog(), "a\u202e"])("", b"\n"))

    def typos_get_a_suggestion(self):
        for words, nearest in (("apend", "'append'"), ("help raed", "'read'"), ("reader craete r", "'reader create'"),
                               ("tail --folow", "--follow"), ("log ls", "'log list'")):
            self.assertIn(f"(did you mean {nearest}?)", self.clog(*words.split(), status=2)[1])

    def bash_completes_names(self):
        self.shell("mkdir mnt/orders mnt/orders@1 mnt/orders@1/readers/billing")
        silent = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        exchange = self.on_terminal(["bash", "--norc", "-i"])
        # Ctrl-T prints the line and empties it. clog gets no limit on its time, unless the server is the silent one.
        exchange(f""". {COMPLETION}; bind -x '"\\C-t": echo "<$READLINE_LINE>$((6 * 7))"; READLINE_LINE='; """
                 """timeout() { shift 3; "$@"; }; echo $((7 * 7))ready\n""", b"49ready")
        told = f"clog --server {SERVER} "
        for typed, added in ((told + "--log ord", "ers"), (told + "--log=orders@", "1 "),
                             (told + "log remove orders@", "1 "), (told + "transfer ", "one "),
                             (f"clog --server={SERVER} --log orders@1 reader pause b", "illing "),
                             (told + "--log 'orders@1' read --reader ", "billing "),
                             (told + "topic show ord", "ers "), (told + "group show orders b", "illing "),
                             (told + "--log '$(mkdir evaluated)' reader move ", ""),
                             (f"unset -f timeout\nclog --server 127.0.0.1:{silent.getsockname()[1]} --log ord", "")):
            line = typed.rpartition("\n")[2] + added
            self.assertIn(f"<{line}>42".encode(), exchange(typed + "\t\x14", b">42"))
        self.assertFalse(os.path.exists(self.member.path("evaluated")))

    def test_input_as_people_have_it(self):
        for case in (self.lines_look_as_those_of_the_mount, self.a_body_is_appended_whole_or_refused,
                     self.foreign_json_is_refused_or_warned_of, self.settings_take_comments_and_commas,
                     self.only_a_terminal_gets_escapes, self.typos_get_a_suggestion, self.bash_completes_names):
            with self.subTest(case.__name__):
                case()


if __name__ == "__main__":
    main()
