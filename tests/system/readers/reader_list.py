"""The readers' activity, as clog, libclog, gRPC, HTTP and the metrics show it."""

import ctypes
import json
import os

import search_path  # noqa: F401
from clog_client import ADDRESS
from clog_logs import U64, LogsTest, Options
from cluster import clog
from http_client import Door
from member import main, read
from users import STRANGER
from wait import until

HTTP = "127.0.0.1:7480"
MAIL = "/v1/logs/mail/readers/send"
FIGURES = ("paused", "workers", "in_flight", "failing", "dead")
LAST = ("age_ms", "waiting")


class Info(ctypes.Structure):
    _fields_ = [("name", ctypes.c_char_p), ("offset", U64), ("keep", ctypes.c_int), ("paused", ctypes.c_int),
                ("lag", U64), ("skipped", U64), *((name, ctypes.c_int64) for name in (*FIGURES[1:], *LAST))]


class Listings(LogsTest):
    def setUp(self):
        """mail's reader `send` is paused, with one dead letter, one record in flight, and one that has failed."""
        super().setUp()
        self.member.options = ("--grpc", ADDRESS, "--http", HTTP, "--allow-other")
        self.member.start()
        self.door = door = Door(HTTP)
        for name in ("mail", "failed", "audit"):
            door.create_log(name)
        for path in (MAIL, "/v1/logs/audit/readers/archive", "/v1/logs/log/readers/z"):
            door.ask("PUT", path)
        self.clog("--log=mail", "append", "--lines", feed=b"a\nb\nc\nd\n")
        self.clog(*"--log=mail reader delivery send in_flight=4 attempts=9 dead_letter=failed".split())
        self.clog("--log=failed", "append", feed=b"dead\n")
        receipts = [door.ask("POST", MAIL + "/take").headers["Clog-Receipt"] for _ in range(2)]
        self.assertEqual(door.ask("POST", f"{MAIL}/fail?receipt={receipts[0]}").status, 204)
        self.clog(*"--log=mail reader pause send".split())
        until(lambda: door.get(MAIL).json["failing"] == 1)

    def listed(self, *more):
        return [json.loads(line) for line in self.clog("reader", "list", "--json", *more).splitlines()]

    def from_library(self, path):
        lib, log, found = ctypes.CDLL(path), ctypes.c_void_p(), {}
        options = Options(ADDRESS.encode())
        self.assertEqual(lib.clog_open_log(ctypes.byref(log), ctypes.byref(options), b"mail", None), 0)
        self.addCleanup(lib.clog_close, log)

        @ctypes.CFUNCTYPE(ctypes.c_int, ctypes.POINTER(Info), ctypes.c_void_p)
        def each(info, _):
            found.update((name, getattr(info[0], name)) for name, _ in Info._fields_)
            return 0
        self.assertEqual(lib.clog_reader_list(log, each, None), 0)
        return found

    def test_all_interfaces_agree_and_new_figures_come_last(self):
        library = os.path.join(os.path.dirname(clog()), "../client/lib/libclog.so.0.1.0")
        rows = [*self.listed("--log=mail"), self.door.get(MAIL).json,
                *self.door.get("/v1/logs/mail/readers").json["readers"]]
        if b"san_" not in self.run_program(["nm", "-D", library]):  # Python cannot load a sanitizer
            rows.append(self.from_library(library))
        self.assertEqual(list(rows[0]), ["name", "offset", "lag", "keep", "skipped", *FIGURES, *LAST])
        for row in rows:
            self.assertEqual([row[name] for name in ("lag", *FIGURES, "waiting")], [4, True, 1, 1, 1, 1, 1])
            self.assertGreater(row["age_ms"], 0)
        self.assertRegex(self.clog("--log=mail", "reader", "list").decode(), r"^NAME .* AGE\nsend .* \d+s\n$")
        on_terminal = ["env", "CLOG_TERMINAL=1", clog(), *self.target, "--log=mail", "reader", "list"]
        self.assertRegex(self.run_program(on_terminal).decode(),
                         r"^NAME     OFFSET        LAG  KEEP    SKIPPED  PAUSED WORKERS IN_FLIGHT FAILING +DEAD +AGE"
                         r" WAITING\n"
                         r"send          0          4  no            0  yes +1 +1 +1 +1 +\d+s +1\n$")
        metrics = read(self.member.path("status/metrics")).decode()
        for name in ("paused", "workers", "in_flight_records", "failing_records", "waiting_records", "dead_records"):
            self.assertIn(f'\nclog_reader_{name}{{log="mail",reader="send"}} 1\n', metrics)
        self.assertIn('\nclog_reader_age_seconds{log="audit",reader="archive"} 0\n', metrics)

    def test_all_logs_are_listed_as_far_as_the_caller_may_see_them(self):
        self.assertEqual([(row["log"], row["name"], row["dead"]) for row in self.listed("--all")],
                         [("audit", "archive", 0), ("log", "z", 0), ("mail", "send", 1)])
        self.fails("reader list --all --log mail", "--all cannot be used together with a log name", 2)
        self.fails("reader holders z --all", "usage: clog reader holders", 2)
        rules = f"p, user:{os.getuid()}, *, *\np, user:{STRANGER}, mail, consume\np, user:{STRANGER}, audit, produce\n"
        self.assertEqual(self.door.ask("PUT", "/v1/acl", rules).status, 200)
        stranger = ["setpriv", f"--reuid={STRANGER}", f"--regid={STRANGER}", "--clear-groups"]
        shown = self.run_program([*stranger, clog(), *self.target, "reader", "list", "--all"], quiet=False).decode()
        self.assertRegex(self.complaint, "^clog: readers and groups are withheld .*\n$")
        self.assertRegex(shown, r"^LOG  NAME .*\nmail send .* yes +1 +1 +1 +\? +\d+s\n$")
        self.assertIsNone(json.loads(self.run_program([*stranger, "curl", "-s", HTTP + MAIL]))["dead"])
        self.assertNotIn("denied", self.member.told())


if __name__ == "__main__":
    main()
