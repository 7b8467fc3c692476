"""The commands of docs/reference/tracing.md bring spans to a collector."""

import os
import subprocess

import machines
from machines import member, until
from pages import blocks
from tracing import Collector


class Tracing(member.MemberTest):
    starts = False

    def test_an_append_begins_a_trace_or_joins_its_callers(self):
        start, curl, append = (block for _, block in blocks("docs/reference/tracing.md"))
        collector = Collector()
        self.addCleanup(collector.close)
        self.assertIn("http://127.0.0.1:4318", start)
        self.spawn(start.replace("http://127.0.0.1:4318", collector.url).split(), stderr=subprocess.DEVNULL,
                   env=os.environ | {"OTEL_BSP_SCHEDULE_DELAY": "20"})
        until(lambda: self.shell("curl -s http://127.0.0.1:8080/readyz -w '%{http_code}' || true").endswith(b"200"),
              60, "clogd is ready")
        self.shell(f"{{ {curl}; }} 2>&1; {append}")

        def names(trace):
            return {span.told.name for span in collector.trace(trace)}

        steps = {"queue", "disk", "commit"}
        until(lambda: any(names(span.told.trace_id) == {"POST /v1/records", *steps} for span in list(collector.spans)),
              60, "curl's append has a trace")
        until(lambda: names(bytes.fromhex(append.split("-")[1])) > steps, 60, "clog's append is in the caller's trace")


if __name__ == "__main__":
    machines.main()
