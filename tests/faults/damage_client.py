"""The client of damage.py and blackout.py: calls a member by HTTP, and notes the answers in a History."""

import base64
import contextlib
import hashlib
import http.client
import itertools
import json
import re

import records
from damage_check import Answer
from machine import HTTP_PORT

CALL_S = 120
FAILURES = (OSError, http.client.HTTPException)
NUMBERS = itertools.count()


def digest(value):
    return hashlib.blake2b(value, digest_size=12).digest()


def events(text):
    """The events in what a member has written, each as a dictionary."""
    return [dict(re.findall(r'(\w+)=("(?:[^"\\]|\\.)*"|\S*)', line)) for line in text.splitlines() if " event=" in line]


class Client:
    """Two clients never send the same record if they are in one process, or have different numbers."""

    def __init__(self, history, number, context=None):
        self.history, self.number, self.context = history, number, context

    def call(self, member, method, path, body=None, seconds=CALL_S):
        """Gives the response and as much of its body as has arrived, or (None, b"") after any other failure."""
        if self.context:
            connection = http.client.HTTPSConnection(member.address, HTTP_PORT, timeout=seconds, context=self.context)
        else:
            connection = http.client.HTTPConnection(member.address, HTTP_PORT, timeout=seconds)
        with contextlib.suppress(*FAILURES), contextlib.closing(connection):
            headers = {"Content-Type": "application/json"} if method == "PUT" else {}
            connection.request(method, f"/v1/{path}", body, headers)
            response, pieces = connection.getresponse(), []
            with contextlib.suppress(*FAILURES):
                while piece := response.read1():
                    pieces.append(piece)
            if response.status < 300:
                return response, b"".join(pieces)
        return None, b""

    def ask(self, member, path, method="GET", body=None, seconds=CALL_S):
        """The JSON of an answer, or None."""
        with contextlib.suppress(ValueError):
            return json.loads(self.call(member, method, path, body, seconds)[1])
        return None

    def status(self, member):
        return self.ask(member, "status") or {}

    def voters(self, member):
        return sum(one["role"] == "voter" for one in (self.ask(member, "members") or {"members": []})["members"])

    def append(self, member, *sizes, seconds=CALL_S):
        """Appends records of these sizes in one request. True if they were acknowledged in that time."""
        number = next(NUMBERS)
        values = [records.payload(self.number, number, place, size) for place, size in enumerate(sizes)]
        answer = self.ask(member, "lines", "POST", b"".join(values), seconds)
        if answer:
            self.history.acknowledged.extend(list(enumerate(map(digest, values), answer["offset"])))
        return bool(answer)

    def trim(self, member, offset):
        if done := bool(self.ask(member, f"records?below={offset}", "DELETE")):
            self.history.trimmed = offset
        return done

    def read(self, member):
        """Reads the whole log. Gives the Answer, or None."""
        floor = self.history.floor()
        response, body = self.call(member, "GET", "records")
        if not response:
            return None
        lines = map(json.loads, body.split(b"\n")[:-1])
        found = {line["offset"]: digest(base64.b64decode(line["value"])) for line in lines if "value" in line}
        ends = [int(response.getheader(f"Clog-{end}-Offset")) for end in ("First", "Next")]
        answer = Answer(member.name, not response.getheader("Clog-Unconfirmed"), *ends, found, floor)
        self.history.answers.append(answer)
        return answer
