"""OpenTelemetry traces, as a collector gets them: it decodes them by OpenTelemetry's own definitions."""

import collections
import http.client
import http.server
import os
import re
import secrets
import ssl
import subprocess
import threading
from unittest import mock

from opentelemetry.proto.collector.trace.v1 import trace_service_pb2
from opentelemetry.proto.trace.v1 import trace_pb2

import search_path  # noqa: F401
from cluster import ClusterTest, clog
from member import MemberTest, main
from stubs import Client, request
from wait import until

SERVER, CLIENT, INTERNAL = (getattr(trace_pb2.Span, f"SPAN_KIND_{name}") for name in ("SERVER", "CLIENT", "INTERNAL"))
Span = collections.namedtuple("Span", "told member attributes")


class Collector:
    """Takes spans by OTLP over HTTP. What it answers can be changed."""

    def __init__(self, certificates=None):
        self.spans, self.requests, self.statuses, self.headers = [], 0, [], {}
        self.go_on = threading.Event()
        self.go_on.set()
        collector = self

        class Handler(http.server.BaseHTTPRequestHandler):
            """One connection."""
            protocol_version = "HTTP/1.1"

            def do_POST(self):  # pylint: disable=invalid-name
                body = self.rfile.read(int(self.headers["Content-Length"]))
                collector.requests += 1
                collector.headers = dict(self.headers)
                collector.go_on.wait(30)
                status = collector.statuses.pop(0) if collector.statuses else 200
                if status == 200 and self.path == "/v1/traces":
                    collector.take(body)
                self.send_response(status)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *arguments):  # pylint: disable=arguments-differ
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.server.daemon_threads = True
        self.url = f"{'https' if certificates else 'http'}://127.0.0.1:{self.server.server_port}"
        if certificates:  # those of a folder; its clients have to show one, too
            context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH, cafile=certificates + "/ca.pem")
            context.load_cert_chain(certificates + "/cert.pem", certificates + "/key.pem")
            context.verify_mode = ssl.CERT_REQUIRED
            self.server.socket = context.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def close(self):
        self.go_on.set()
        self.server.shutdown()
        self.server.server_close()

    def take(self, body):
        """Keeps the spans of a request."""
        for resource in trace_service_pb2.ExportTraceServiceRequest.FromString(body).resource_spans:
            about = attributes(resource.resource)
            assert about["service.name"] == "clogd", about
            for scope in resource.scope_spans:
                self.spans += [Span(span, about["service.instance.id"], attributes(span)) for span in scope.spans]

    def trace(self, trace):
        """The spans of a trace, by its id."""
        return [span for span in list(self.spans) if span.told.trace_id == trace]


def attributes(told):
    return {item.key: getattr(item.value, item.value.WhichOneof("value")) for item in told.attributes}


class Caller:
    """The span of a client."""

    def __init__(self, sampled=True):
        self.trace, self.span = secrets.token_bytes(16), secrets.token_bytes(8)
        self.parent = f"00-{self.trace.hex()}-{self.span.hex()}-{'01' if sampled else '00'}"


class Tracing(ClusterTest):
    limit_s = 100
    certificates = False

    def setUp(self):
        os.environ["OTEL_BSP_SCHEDULE_DELAY"] = "20"
        self.collector = Collector()
        self.addCleanup(self.collector.close)
        super().setUp()
        self.leader = self.leading()
        self.follower = next(member for member in self.members if member is not self.leader)
        self.client = Client(self.grpc(self.follower))
        self.addCleanup(self.client.close)

    def add_member(self, number, *more):
        host = f"{self.net}.{number}"
        return super().add_member(number, "--grpc", host + ":8400", "--http", host + ":8080", "--trace",
                                  self.collector.url, *more)

    def grpc(self, member):
        return f"{self.net}.{member.name[1:]}:8400"

    def produce(self, value, caller):
        """Appends a record by gRPC at a follower."""
        return self.client.log.Produce(request(value), timeout=30, metadata=[("traceparent", caller.parent)]).offset

    def http(self, member, method, path, body=None, **headers):
        connection = http.client.HTTPConnection(f"{self.net}.{member.name[1:]}", 8080, timeout=30)
        connection.request(method, path, body, {"Content-Type": "application/octet-stream", **headers})
        answer = connection.getresponse().read().decode()
        connection.close()
        return answer

    def lost(self, member):
        """How many spans a member could not send."""
        return int(re.search(r"^clog_lost_spans_total (\d+)$", self.http(member, "GET", "/metrics"), re.M).group(1))

    def spans(self, caller, count):
        """The spans below a client's, when so many have come, by who made them and their names."""
        until(lambda: len(self.collector.trace(caller.trace)) >= count, 20, f"{count} spans come")
        spans = {(span.member, span.told.name): span for span in self.collector.trace(caller.trace)}
        self.assertEqual(len(spans), count, list(spans))
        return spans

    def assert_under(self, child, parent, outlasts=False):
        """A span is the child of another one, and lies within it."""
        self.assertEqual(child.told.parent_span_id, parent.told.span_id)
        self.assertGreaterEqual(child.told.start_time_unix_nano, parent.told.start_time_unix_nano)
        self.assertGreaterEqual(child.told.end_time_unix_nano, child.told.start_time_unix_nano)
        if not outlasts:
            self.assertLessEqual(child.told.end_time_unix_nano, parent.told.end_time_unix_nano)

    def linked(self, span):
        """The spans that a span has links to."""
        def find():
            found = [other for link in span.told.links for other in self.collector.trace(link.trace_id)
                     if other.told.span_id == link.span_id]
            return found if len(found) == len(span.told.links) else None
        return until(find, 20, "the spans of the links come")

    def test_a_trace_leads_from_a_client_through_a_follower_to_the_leader(self):
        unsampled, caller = Caller(sampled=False), Caller()
        self.produce(b"not traced", unsampled)
        offset = self.produce(b"traced", caller)
        near, far = self.follower.name, self.leader.name
        spans = self.spans(caller, 7)
        entry = spans[near, "log.v1.Log/Produce"]
        self.assertEqual((entry.told.parent_span_id, entry.told.kind), (caller.span, SERVER))
        self.assertEqual((entry.attributes["clog.offset"], entry.attributes["rpc.grpc.status_code"]), (offset, 0))
        self.assert_under(spans[near, "queue"], entry)
        self.assert_under(spans[near, "forward"], entry)
        self.assertEqual(spans[near, "forward"].told.kind, CLIENT)
        append = spans[far, "append"]
        self.assert_under(append, spans[near, "forward"])
        self.assertEqual((append.told.kind, append.attributes["clog.member"]), (SERVER, near))
        for name in ("queue", "disk", "commit"):
            self.assert_under(spans[far, name], append)
        # The round that took it to a majority is a trace of its own; each links to the other.
        round_, = self.linked(spans[far, "commit"])
        self.assertEqual((round_.told.name, round_.member, round_.attributes["clog.records"]), ("round", far, 1))
        self.assertEqual([link.span_id for link in round_.told.links], [append.told.span_id])
        others = sorted(member.name for member in self.members if member is not self.leader)

        def replicated():
            return [span for span in self.collector.trace(round_.told.trace_id) if span.told.name == "replicate"]
        until(lambda: len(replicated()) == 2, 20, "both followers have it")
        self.assertEqual(sorted(span.attributes["clog.member"] for span in replicated()), others)
        for span in replicated():
            self.assert_under(span, round_, outlasts=True)
        self.assertEqual(self.collector.trace(unsampled.trace), [])
        self.assertEqual(self.collector.headers["Content-Type"], "application/x-protobuf")

    def test_http_and_the_mount_are_traced_and_joined_appends_share_a_round(self):
        caller = Caller()
        self.http(self.leader, "POST", "/v1/records", "by HTTP", traceparent=caller.parent)
        spans = self.spans(caller, 4)
        entry = spans[self.leader.name, "POST /v1/records"]
        self.assertEqual((entry.told.parent_span_id, entry.told.kind), (caller.span, SERVER))
        self.assertEqual(entry.attributes["http.response.status_code"], 201)
        for name in ("queue", "disk", "commit"):
            self.assert_under(spans[self.leader.name, name], entry)
        # clog passes on what its caller is in.
        caller = Caller()
        self.run_program([clog(), "--server", self.grpc(self.leader), "append"], b"by clog",
                         env={**os.environ, "TRACEPARENT": caller.parent})
        self.assertEqual(self.spans(caller, 4)[self.leader.name, "log.v1.Log/Produce"].told.parent_span_id, caller.span)
        # Whoever sends a malformed traceparent begins a new trace, as who sends none.
        self.http(self.leader, "POST", "/v1/records", "odd", traceparent=caller.parent.upper())
        with open(self.leader.path("append"), "wb", buffering=0) as file:
            file.write(b"by a file")

        def roots():
            return {span.told.name for span in list(self.collector.spans) if not span.told.parent_span_id}
        until(lambda: roots() >= {"POST /v1/records", "write", "round"}, 20, "the roots come")
        callers = [Caller() for _ in range(8)]
        calls = [self.client.log.Produce.future(request(b"joined"), metadata=[("traceparent", one.parent)], timeout=30)
                 for one in callers]
        self.assertEqual(len({call.result().offset for call in calls}), len(calls))
        rounds = []
        for one in callers:
            rounds += self.linked(self.spans(one, 7)[self.leader.name, "commit"])
        for one in rounds:
            self.assertEqual(len(one.told.links), sum(other.told.span_id == one.told.span_id for other in rounds))

    def test_a_collector_that_fails_loses_spans_and_delays_nobody(self):
        # It may be asked again after 503, and gets the same spans then.
        caller = Caller()
        self.collector.statuses = [503] * 2
        self.produce(b"tried again", caller)
        self.spans(caller, 7)
        # While it does not answer at all, more appends go through than there is room for spans.
        self.collector.go_on.clear()
        asked = self.collector.requests
        self.produce(b"held", Caller())
        until(lambda: self.collector.requests > asked, 20, "the collector is asked")
        offsets = [answer.offset for _ in range(30)
                   for answer in self.client.log.ProduceStream(map(request, [b"more"] * 100), timeout=30)]
        self.assertEqual(offsets, list(range(offsets[0], offsets[0] + 3000)))
        self.collector.go_on.set()
        # A refusal is for good, and told.
        before = self.lost(self.follower)
        self.collector.statuses = [400] * 100
        self.produce(b"refused", Caller())
        until(lambda: self.lost(self.follower) > before, 20, "the loss is counted")
        self.assert_told(self.follower, "event=spans_lost")
        # One that has gone keeps nobody from stopping.
        self.collector.close()
        self.produce(b"nobody there", Caller())
        self.follower.stop()


class Secure(MemberTest):
    """A member and a collector that show each other certificates."""

    starts = False

    def test_a_collector_has_to_be_trusted(self):
        ca, one = self.member.folder + "/ca", self.member.folder + "/one"
        for command in (["init", ca, "--cluster", "test"], ["member", ca, "one", "--host", "127.0.0.1", "--out", one]):
            subprocess.run([clog(), "cert", *command], check=True, timeout=30, stdout=subprocess.DEVNULL)
        collector = Collector(one)
        self.addCleanup(collector.close)
        environment = {"OTEL_BSP_SCHEDULE_DELAY": "20", "OTEL_BSP_EXPORT_TIMEOUT": "1",
                       "OTEL_EXPORTER_OTLP_ENDPOINT": collector.url,
                       "OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE": one + "/cert.pem",
                       "OTEL_EXPORTER_OTLP_CLIENT_KEY": one + "/key.pem"}
        with mock.patch.dict(os.environ, environment):
            self.member.start()
            self.shell("echo a >> mnt/append")
            until(lambda: "event=spans_lost" in self.member.told(), 20, "the system knows no such authority")
            self.assertEqual(self.member.stop(), 0)
            os.environ["OTEL_EXPORTER_OTLP_CERTIFICATE"] = one + "/ca.pem"
            self.member.start()
            self.shell("echo b >> mnt/append")
            until(lambda: any(span.told.name == "write" for span in list(collector.spans)), 20, "a span comes")


if __name__ == "__main__":
    main()
