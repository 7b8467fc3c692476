#!/usr/bin/env python3
"""Takes jobs from a queue, one at a time, until SIGTERM or SIGINT. ../README.md describes the environment."""

import http.client
import json
import os
import signal
import ssl
import sys
import time
from collections import deque
from pathlib import Path
from urllib.parse import urlsplit

READER = f"/v1/logs/{os.environ['CLOG_LOG']}/readers/{os.environ['CLOG_READER']}"
tls = ssl.create_default_context(cafile=os.environ["CLOG_CA_FILE"])
members = deque(http.client.HTTPSConnection(urlsplit(url).netloc, timeout=15, context=tls)
                for url in os.environ["CLOG_URLS"].split(","))


def handle(job: bytes) -> None:
    """Your work goes here; raise an exception if it fails. A job can come twice, so make it safe to repeat."""
    if not job:
        raise ValueError("the job is empty")
    with open(sys.stdout.fileno(), "wb", closefd=False) as output:
        output.write(job)


def post(path: str, body: str = "", tries: int = 1) -> tuple[int, str, bytes]:
    """Tries the members in turn. Returns the status, the receipt and the body; the status is 0 if all tries failed."""
    for _ in range(tries):
        member = members[0]
        token = Path(os.environ["CLOG_TOKEN_FILE"]).read_text().strip()  # each time, so that you can replace it
        try:
            member.request("POST", f"{READER}/{path}", body,
                           {"Authorization": f"Bearer {token}", "Content-Type": "application/json"})
            answer = member.getresponse()
            data = answer.read()
            if answer.status < 300 or (answer.status == 409 and "receipt=" in path):
                return answer.status, answer.getheader("Clog-Receipt", ""), data
            problem = f"{answer.status} {data.decode(errors='replace').strip()}"
            if answer.status < 500 and answer.status not in (408, 429):
                sys.exit(f"{member.host}:{member.port}: {problem}")
            raise http.client.HTTPException(problem)
        except ssl.SSLCertVerificationError as error:
            sys.exit(f"{member.host}:{member.port}: {error}")
        except (OSError, http.client.HTTPException) as error:
            print(f"{member.host}:{member.port}: {error}", file=sys.stderr)
        member.close()
        members.rotate(-1)
        time.sleep(1)
    return 0, "", b""


signals: list[int] = []
for stop in signal.SIGTERM, signal.SIGINT:
    signal.signal(stop, lambda number, _: signals.append(number))
while not signals:
    status, receipt, job = post("take?wait=2s")  # a short wait, because a stop lets it finish
    if status != 200:
        continue
    try:
        handle(job)
        result, details = "ok", ""
    except Exception as error:
        result, details = "retry", json.dumps({"reason": f"{error!r:.200}"})
    # Any member accepts the receipt. 409 means that the lease has ended, or that an earlier try got through.
    if post(f"{result}?receipt={receipt}", details, tries=10)[0] != 204:
        print("the job's result was not confirmed, so it may come again", file=sys.stderr)
