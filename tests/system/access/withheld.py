"""What a user may not see is never shown as zero, empty or healthy: on every interface, each narrow user's view is
compared with the administrator's. withheld_views.py has the cluster and the comparison."""

import contextlib
import ctypes
import errno
import json
import os
import re
import struct
import subprocess
import unittest

import grpc
from google.protobuf.json_format import MessageToDict
from kafka.protocol import admin, commit, offset

import search_path  # noqa: F401
import member
from chromium import Browser
from clog_logs import Record
from cluster import clog
from dashboard_case import DashboardTest
from grpc_work import Options, library
from http_client import Door
from kafka_raw import Raw
from stubs import clog_pb2
from wait import until
from withheld_views import DENIED, FILES, GRANTS, LOGS, NARROW, Furnished, faults, marking, of_file, of_metrics

ROOT = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..")
ADMITTED = [user for user in NARROW if GRANTS[user]]  # the others cannot even connect
TABLES = ["status", "status orders", "member list", "log list", "reader list --all", "topic list", "group list",
          *(command.replace("LOG", log) for log in ("log", "orders") for command in (
              "read LOG 1..", "tail LOG", "reader list LOG", "topic show LOG", "group list LOG",
              "group show LOG of-LOG", "--log LOG key list", "--log LOG reader delivery billing"))]
COMMANDS = [*TABLES, *(command + " --json" for command in TABLES), "compression", "read -n 2", "key get k", "key locks",
            "reader holders billing", "reader failing billing", "reader waiting billing", "token list"]
# The fields that each bit of Withheld stands for.
BITS = {1: "address pinned match lag version level", 4: "logs", 8: "logs", 16: "dead_letter",
        2: "first_offset next_offset stream_begin stream_end time_ns retain_bytes retain_ns flags compacted kept_count "
           "kept_size"}


def of_message(fields, bits=0):
    """Turns the bits of a message of gRPC into marks, also in the messages within it."""
    if isinstance(fields, list):
        return [of_message(item, bits) for item in fields]
    if not isinstance(fields, dict):
        return fields
    bits |= fields.pop("withheld", 0)
    marks = [name for bit, names in BITS.items() if bits & bit for name in names.split()]
    return marking({key: of_message(value, bits & ~2) for key, value in fields.items()}, *marks)


def of_document(document):
    """A list's count is that of its rows."""
    return marking(document, "count") | {"count": None} if {"count", "withheld"} <= document.keys() else document


class Comparison(unittest.TestCase):
    def test_a_blank_passes_only_with_its_mark(self):
        truth = {"next": 4, "health": "full", "logs": [{"name": "a", "lag": 1}, {"name": "b", "lag": 2}]}
        for change in {"next": 0}, {"next": None}, {"health": "ok"}, {"logs": []}, {"logs": truth["logs"][:1]}:
            self.assertTrue(faults(truth | change, truth), change)
        self.assertFalse(faults(truth | {"next": None, "logs": truth["logs"][1:], "withheld": ["next", "logs"]}, truth))
        self.assertTrue(faults(truth | {"logs": [{"name": "a", "lag": 0}], "withheld": ["logs"]}, truth))


class Interfaces(Furnished):
    def test_all(self):
        # They share the cluster. Only the last one changes it.
        for check in (self.mounts, self.commands, self.http, self.grpc, self.kafka, self.dashboard, self.library,
                      self.changes_of_rights):
            with self.subTest(check.__name__):
                check()

    def mounts(self):
        self.compare(self.by_mount, FILES)
        views = self.compare(self.by_clog_mount, FILES, ADMITTED)
        self.assertEqual([views["producer", name] for name in ("orders/first", "cluster/n3/state", "cluster/n3/lag")],
                         [["1"], ["unreachable"], ["withheld"]])
        self.assertIn(('clog_log_next_offset{log="orders"}', "4"), views["producer", "status/metrics"]["rows"])
        self.assertIn(("clog_logs", "4"), views["shipper", "status/metrics"]["rows"])
        self.shell("ls -l producer > /dev/null")

    def commands(self):
        views = self.compare(self.by_clog, COMMANDS, ADMITTED)
        self.compare(self.by_clog, ["status", "read 1.."], ["stranger"])
        self.compare(lambda user, command: self.by_clog(user, command, terminal="yes"), TABLES[:7], ["producer"])
        for user in ("admin", *ADMITTED):
            self.mount_for(user)
        through_mount = self.compare(self.by_clog, ["member list --mount USER", "member list --mount USER --json"],
                                     ADMITTED)
        self.assertNotIn(DENIED, through_mount.values())
        self.assertEqual(self.by_clog("producer", "bench --read --records 1"), DENIED)
        status, = views["producer", "status --json"]["rows"]
        self.assertEqual((status["leader"], status["health"], status["next"], status["withheld"][:3]),
                         ("n1", "voter_unreachable", None, ["first", "next", "bytes"]))
        self.assertEqual([row[0] for row in views["reader", "log list"]["rows"]], ["NAME", "orders"])
        self.assertNotIn("withheld", views["shipper", "log list"])

    def by_http(self, user, path):
        answer = Door(self.host + ":7480").ask("GET", path, Authorization="Bearer " + self.tokens[user])
        if answer.status != 200:
            return DENIED if answer.status == 403 else answer.status
        if path == "/metrics":
            return of_metrics(answer.body.decode())
        return of_document(answer.json) if answer.body.startswith(b"{") and b"\n{" not in answer.body else answer.body

    def http(self):
        """Every route that shows something."""
        starts = {"LOG": "/v1/logs/LOG", "READER": "/v1/logs/LOG/readers/billing", "TOPIC": "/v1/topics/LOG",
                  "GROUP": "/v1/topics/LOG/groups/of-LOG", "CLUSTER": ""}
        routes = re.findall(r'^ROUTE\(GET, (\w+), "([^"]*)"', member.read(ROOT + "/net/http/routes.def").decode(), re.M)
        paths = {(starts[scope] + path).replace("LOG", log).format(flag="keep" if scope == "READER" else "compact",
                                                                   offset=1, key="k")
                 for scope, path in routes for log in LOGS if path not in ("/", "/ui", "/tail")}
        views = self.compare(self.by_http, sorted(paths))
        self.assertEqual([log["withheld"] for log in views["producer", "/v1/logs"]["logs"]], [["readers"]])
        self.assertNotIn("withheld", views["shipper", "/v1/logs"])
        path = "/v1/logs/orders/readers/billing/delivery"
        edited = {key: value for key, value in views["consumer", path].items() if key in ("in_flight", "withheld")}
        answer = Door(self.host + ":7480").ask("PATCH", path, json.dumps(edited), Content_Type="application/json",
                                               Authorization="Bearer " + self.tokens["consumer"])
        self.assertEqual((answer.status, edited["withheld"]), (200, ["dead_letter"]), "an answer can be sent back")

    def by_grpc(self, user, question):
        method, kind, fields = json.loads(question)
        client, options = self.client(user)
        try:
            answer = getattr(client.clog, method)(getattr(clog_pb2, kind + "Request")(**fields), **options)
            answer = next(answer) if method == "Watch" else answer
        except grpc.RpcError as error:
            return DENIED if error.code() == grpc.StatusCode.PERMISSION_DENIED else error.details()
        finally:
            client.close()
        if method == "Topics":
            return of_document(json.loads(answer.json))
        return of_message(MessageToDict(answer, preserving_proto_field_name=True))

    def grpc(self):
        calls = [("Watch", "Watch", {}), ("Watch", "Watch", {"all_logs": True}), ("ListLogs", "ListLogs", {}),
                 ("ListLogs", "ListLogs", {"with_readers": True}), ("Topics", "Topic", {"kind": "LIST"}),
                 ("Topics", "Topic", {"kind": "LIST_GROUPS"})]
        for log in LOGS:
            calls += [("FindLog", "Log", {"log": log}), ("ListLocks", "Log", {"log": log}),
                      ("ListReaders", "Reader", {"log": log, "with_activity": True}),
                      ("Topics", "Topic", {"kind": "SHOW", "topic": log}),
                      ("Topics", "Topic", {"kind": "COUNT", "topic": log})]
        self.compare(self.by_grpc, [json.dumps(call) for call in calls])

    def by_kafka(self, user, question):
        kind, log = question.split()
        group = "of-" + log
        with contextlib.closing(Raw(self.host)) as kafka:
            if kafka.log_in("PLAIN", "\0any\0" + self.tokens[user])[0] != 0:
                return DENIED
            if kind == "dirs":
                partition_0 = struct.pack(f">ih{len(log)}sii", 1, len(log), log.encode(), 1, 0)
                kafka.socket.sendall(kafka.frame(35, 0, partition_0))
                answer = kafka.receive(kafka.number)
                return answer if answer[4:8] != bytes(4) else DENIED  # which this version tells by having no folder
            answer = repr(kafka.ask({
                "end": offset.OffsetRequest[2](-1, 0, [(log, [(0, -1)])]),
                "offset": commit.OffsetFetchRequest[3](group, [(log, [0])]),
                "offsets": commit.OffsetFetchRequest[3](group, None),
                "group": admin.DescribeGroupsRequest[1]([group]),
                "configs": admin.DescribeConfigsRequest[0]([(2, log, None)])}[kind]))
        return DENIED if re.search(r"error_code=(29|30|31)\b", answer) else answer

    def kafka(self):
        views = self.compare(self.by_kafka, [f"{kind} {log}" for kind in "end offset offsets group configs dirs".split()
                                             for log in LOGS])
        self.assertNotIn(DENIED, [view for (user, question), view in views.items()
                                  if user == "reader" and question.endswith(" orders")])

    def dashboard(self):
        page = DashboardTest()
        page.browser = Browser()
        self.addCleanup(page.browser.close)
        page.browser.open(f"http://{self.host}:7480/ui")
        known, partly = ["3", "billing", "no\xa0worker"], ["3", "billing", "none visible"]
        for user, total, readers, tiles in (("admin", "4 logs", known, ["4", "3"]),
                                            ("monitor", "1 log; others are withheld", partly, ["1 visible", "≥\xa03"]),
                                            ("reader", "1 log; others are withheld", known, []),
                                            ("producer", "1 log; others are withheld", ["withheld"] * 3, []),
                                            ("shipper", "4 logs", ["withheld"] * 3, [])):
            page.browser.run("sessionStorage.setItem('clog-token', arguments[0])", self.tokens[user])
            page.browser.call("POST", "/refresh", {})
            page.shows("#health", "voter unreachable" if tiles else "limited access")
            self.assertEqual(page.shows("#logs-count", total), total)
            until(lambda: next(row[-3:] for row in page.rows("#logs tbody") if row[0] in ("log", "orders")) == readers,
                  30, f"{user} sees {readers}")
            self.assertEqual(page.browser.run("return ['#all-logs', '#all-lag'].map(id => document.querySelector(id))"
                                              ".filter(tile => tile.checkVisibility())"
                                              ".map(tile => tile.closest('dd').innerText)"), tiles)
            page.picture("withheld-" + user, "light", 1280)

    def by_library(self, user, question):
        lib, log, record, number = library(), ctypes.c_void_p(), Record(), ctypes.c_uint64(1)
        options = Options(f"{self.host}:8400".encode(), None, f"{self.member.folder}/{user}.token".encode())
        call, name = question.split()
        status = lib.clog_open_log(ctypes.byref(log), ctypes.byref(options), name.encode(), None)
        if status == 0:
            status = {"next": lambda: lib.clog_next(log, ctypes.byref(number), 10000, ctypes.byref(record)),
                      "ends": lambda: lib.clog_ends(log, None, ctypes.byref(number)),
                      "seek": lambda: lib.clog_seek(log, ctypes.c_uint64(1), ctypes.byref(number)),
                      "flag": lambda: lib.clog_flag(log, None, b"compact", ctypes.byref(number))}[call]()
            lib.clog_close(log)
        return number.value if status == 0 else DENIED if status == -errno.EACCES else errno.errorcode[-status]

    def library(self):
        self.compare(self.by_library, [f"{call} {log}" for call in ("next", "ends", "seek", "flag") for log in LOGS],
                     ADMITTED)

    def changes_of_rights(self):
        """Clients that stay connected learn what they have gained or lost."""
        folder = self.mount_for("producer")
        tail = self.spawn([clog(), *self.target("admin"), "tail", "-f", "-n", "1"], stdout=subprocess.PIPE,
                          stderr=subprocess.PIPE)
        self.assertEqual(tail.stdout.readline(), b"3\n")
        self.set_rights(GRANTS | {"producer": "*, *", "admin": "orders, *"})
        self.assertIn(b"permission denied", tail.communicate(timeout=60)[1])
        names = ("log/first", "cluster/n1/lag")
        until(lambda: [of_file(f"{folder}/{name}") for name in names] == [["1"], ["0"]], 60, "the rights are gained")
        self.set_rights(GRANTS)
        until(lambda: [of_file(f"{folder}/{name}") for name in names] == [DENIED, ["withheld"]], 60, "they are lost")


if __name__ == "__main__":
    member.main()
