#!/usr/bin/env python3
"""Appends each line of stdin as one record, and prints "ID OFFSET". The line's first word is its id.
../README.md describes the environment."""

import http.client
import json
import os
import re
import signal
import ssl
import sys
import time
from collections import deque
from pathlib import Path
from urllib.parse import urlsplit

STOP = {signal.SIGTERM, signal.SIGINT}
tls = ssl.create_default_context(cafile=os.environ["CLOG_CA_FILE"])
members = deque(http.client.HTTPSConnection(urlsplit(url).netloc, timeout=15, context=tls)
                for url in os.environ["CLOG_URLS"].split(","))


def append(key: str, record: bytes) -> int:
    """Tries the members in turn. The id makes that safe, even if an earlier try was committed."""
    deadline = time.monotonic() + 120  # well inside the five minutes for which the cluster remembers an id
    while time.monotonic() < deadline:
        member = members[0]
        token = Path(os.environ["CLOG_TOKEN_FILE"]).read_text().strip()  # each time, so that you can replace it
        try:
            member.request("POST", f"/v1/logs/{os.environ['CLOG_LOG']}/records", record, {
                "Authorization": f"Bearer {token}", "Idempotency-Key": key, "Content-Type": "application/octet-stream"})
            answer = member.getresponse()
            body = answer.read().decode(errors="replace").strip()
            if answer.status == 201:
                if "Clog-Id-Window" not in answer.headers:
                    print(f"WARNING: ids are off in this cluster, so a retry can duplicate '{key}'", file=sys.stderr)
                return json.loads(body)["offset"]
            if answer.status < 500 and answer.status not in (408, 429):
                sys.exit(f"cannot append '{key}': {answer.status} {body}")
            raise http.client.HTTPException(f"{answer.status} {body}")
        except ssl.SSLCertVerificationError as error:
            sys.exit(f"{member.host}:{member.port}: {error}")
        except (OSError, http.client.HTTPException) as error:
            print(f"{member.host}:{member.port}: {error}", file=sys.stderr)
        member.close()
        members.rotate(-1)
        time.sleep(1)
    sys.exit(f"gave up on '{key}' after two minutes; it may or may not be in the log")


for number in STOP:
    signal.signal(number, lambda *_: sys.exit())
for line in sys.stdin.buffer:
    signal.pthread_sigmask(signal.SIG_BLOCK, STOP)  # finish this record first
    if not (word := re.match(rb"[\w.:-]+(?= |$)", line)):
        sys.exit("invalid line: expected an id of letters, digits and _.:- as its first word")
    key = word[0].decode()
    print(key, append(key, line.rstrip(b"\n") + b"\n"), flush=True)
    signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP)
