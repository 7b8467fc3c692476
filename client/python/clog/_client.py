"""The client's calls. Each makes a request, and says whether it is safe to repeat."""

import enum
import itertools
import json
import os
import re
import ssl
import threading
import time
import uuid
from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from pathlib import Path
from typing import Self
from urllib.parse import quote, urlencode

from ._errors import Error, Refused
from ._members import PAUSE_S, VERDICT_WAIT_S, WAIT_S, Answer, Members, Repeat, Request, logger
from ._records import Data, Due, Entry, Headers, Message, Record, decode, encode, time_text, to_bytes
from ._worker import Handler, Worker

JOBS_MAX = 128  # with many more threads, one interpreter renews their leases too late
IDS_OFF = "ids are off in this cluster: they prevent no duplicates, and unknown outcomes are not retried"


class Condition(enum.Enum):
    NONE = enum.auto()


def log_path(log: str) -> str:
    if "/" in log:  # a member decodes the path before it splits it
        raise ValueError(f"invalid name of a log: {log!r}")
    return "/v1/logs/" + quote(log)


def key_path(log: str, key: Data) -> str:
    return f"{log_path(log)}/keys/?name={quote(to_bytes(key), safe='')}"


class Client:
    """A client of one cluster. Threads may share it, and it survives a fork.

    `urls`, `ca_file` and `token_file` default to CLOG_URLS, CLOG_CA_FILE and CLOG_TOKEN_FILE. The token's file is read
    for each request. `tls` replaces the TLS settings, as for a client certificate. A call tries the members in turn for
    `timeout` seconds, and then raises Refused or UnknownOutcome.
    """

    def __init__(self, urls: str | Sequence[str] | None = None, *, ca_file: str | os.PathLike[str] | None = None,
                 token_file: str | os.PathLike[str] | None = None, token: str | None = None,
                 tls: ssl.SSLContext | None = None, timeout: float = 120) -> None:
        urls = os.environ.get("CLOG_URLS", "") if urls is None else urls
        if not (urls := urls.replace(",", " ").split() if isinstance(urls, str) else urls):
            raise ValueError("no members: set CLOG_URLS to https://HOST:PORT,..., or pass the URLs")
        if not timeout > 0:
            raise ValueError("invalid timeout: expected a number of seconds above 0")
        if tls is None:
            tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            if ca_file := ca_file or os.environ.get("CLOG_CA_FILE"):
                tls.load_verify_locations(cadata=Path(ca_file).read_text(encoding="ascii", errors="ignore"))
            else:
                tls.load_default_certs()
        token_file = token_file or os.environ.get("CLOG_TOKEN_FILE")
        self._members = Members(urls, tls, Path(token_file).absolute() if token is None and token_file else token,
                                timeout)
        self.id_window: int | None = None
        """For how many seconds its id protected the last append: 0 if ids were off, None before the first."""

    def close(self) -> None:
        """Closes the idle connections."""
        self._members.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def append(self, log: str, value: Data | None, *, key: Data | None = None, headers: Headers = (),
               due: Due | None = None, id: str | None = None, at_least_once: bool = False) -> int:
        """Appends a record once, and returns its offset when a majority has it on disk.

        `id` defaults to a random one. Pass your own to make a repeat safe after a crash of this program.
        `at_least_once` also retries an unknown outcome while ids are off, and waits at a full disk or cap.
        """
        if value is not None and key is None and not headers and due is None:
            return self._append(log, to_bytes(value), "application/octet-stream", id, at_least_once)
        return self.append_batch(log, [Message(value, key=key, headers=headers, due=due)], id=id,
                                 at_least_once=at_least_once)

    def append_batch(self, log: str, messages: Iterable[Message | Data], *, id: str | None = None,
                     at_least_once: bool = False) -> int:
        """Appends all records or none, at consecutive offsets, and returns the first."""
        if isinstance(messages, str | bytes):
            raise TypeError("expected a list of records")
        return self._append(log, "".join(map(encode, messages)).encode(), "application/x-ndjson", id, at_least_once)

    def _append(self, log: str, body: bytes, kind: str, id: str | None, at_least_once: bool) -> int:
        id = str(uuid.uuid4()) if id is None else id
        if not re.fullmatch(r"[^\0-\x1f\x7f]+", id):
            raise ValueError(f"invalid id {id!r}: expected a text without control characters")
        path = log_path(log) + "/records"
        headers = {"Content-Type": kind, "Idempotency-Key": to_bytes(f'"{id}"').decode("latin-1")}
        answer = None
        try:
            if at_least_once:
                answer = self._members.call(Request("POST", path, body, headers, waits_for_space=True))
            elif self.id_window != 0:
                answer = self._protected(Request("POST", path + "?once=true", body, headers, Repeat.WITH_ID))
            answer = answer or self._members.call(Request("POST", path, body, headers, Repeat.NEVER, VERDICT_WAIT_S))
        except Error as error:
            error.id = id
            raise
        window = int(answer.response.headers.get("Clog-Id-Window", 0))
        if window == 0 and self.id_window != 0 and not at_least_once:
            logger.warning(IDS_OFF)
        self.id_window = window
        return int(json.loads(answer.body)["offset"])

    def _protected(self, request: Request) -> Answer | None:
        """None if ids are off, or the member is too old for ?once. Nothing was appended then."""
        try:
            return self._members.call(request)
        except Refused as error:
            if error.name not in ("IDS_OFF", "INVALID_REQUEST"):
                raise
            return None

    def read(self, log: str, *, start: int | None = None, since: str | datetime | None = None,
             follow: bool = False) -> Iterator[Record]:
        """Yields the records from the offset `start` or the time `since`, by default from the oldest.

        It ends at the records that existed when it began. With `follow` it waits for more, through any outage.
        Raises Refused with TRIMMED, LOG_REMOVED or OTHER_CLUSTER rather than skip a record.
        """
        query = {"from": start, "since": since and time_text(since)}
        end, heard = None, time.monotonic()
        gives_up = (lambda _: False) if follow else None
        # A tail skips trimmed records, and stays silent at a member that is cut off. So after any event or silence a
        # range follows, which a leader must confirm, and which fails with the right error.
        for route in itertools.cycle(("records", "tail") if follow else ("records",)):
            began, before = time.monotonic(), query["from"]
            text = urlencode({name: value for name, value in query.items() if value is not None}, quote_via=quote)
            request = Request("GET", f"{log_path(log)}/{route}{text and '?'}{text}", streams=True)
            answer = self._members.call(request, gives_up)
            headers, broken = answer.response.headers, None
            if route == "records":
                offset = int(headers["Clog-First-Offset"])
                end = int(headers["Clog-Next-Offset"]) if follow or end is None else end
                query = {"from": offset, "id": headers["Clog-Log-Id"], "cluster": headers["Clog-Cluster"]}
            try:
                for line in self._members.lines(answer):
                    if line.startswith(b"event:") or (offset == end and not follow):
                        break
                    if (line := line.removeprefix(b"data: ")).startswith(b"{"):
                        record = Record(**decode(line))
                        query["from"] = offset = record.offset + 1
                        yield record
                        heard = time.monotonic()
            except Error as error:
                broken = error
            finally:
                answer.response.close()
                answer.connection.close()
            if route == "records" and end is not None and offset < end:
                broken = broken or Refused(f"{answer.member.url}: the answer was cut short", "MEMBER_FAILED")
                if not follow and time.monotonic() - heard > self._members.timeout:
                    raise Refused(f"cannot read the record at offset {offset}: {broken}", broken.name)
                self._members.failed(answer.member, broken)
                if offset == before:  # a range cannot say why it breaks, but a request for the one record does
                    path = f"{log_path(log)}/records/{offset}?id={query['id']}&cluster={query['cluster']}"
                    self._members.call(Request("GET", path), gives_up)
            elif not follow:
                return
            if offset == before and (route == "tail" or broken):
                time.sleep(max(began + PAUSE_S - time.monotonic(), 0))

    def get(self, log: str, key: Data) -> Entry | None:
        """Returns the key's latest value in a compacted log, or None if there is no such key."""
        try:
            answer = self._members.call(Request("GET", key_path(log, key), headers={"Accept": "application/json"}))
        except Refused as error:
            if error.name != "NO_SUCH_KEY":
                raise
            return None
        return Entry(**decode(answer.body), tag=answer.response.headers["ETag"].replace("-json", ""))

    def put(self, log: str, key: Data, value: Data, *, if_tag: str | None | Condition = Condition.NONE) -> str:
        """Sets a key, and returns its new tag. With `if_tag`, the key must have that tag, or for None must not exist.
        Otherwise this raises Refused with VERSION_MISMATCH or NO_SUCH_KEY."""
        return str(self._change("PUT", log, key, to_bytes(value), if_tag).response.headers["ETag"])

    def delete(self, log: str, key: Data, *, if_tag: str | None | Condition = Condition.NONE) -> None:
        """Removes a key, if it exists. `if_tag` is as for put."""
        self._change("DELETE", log, key, b"", if_tag)

    def _change(self, method: str, log: str, key: Data, value: bytes, if_tag: str | None | Condition) -> Answer:
        """Only a tag makes a repeat safe. Without one, it could undo the change of another client."""
        request = Request(method, key_path(log, key), value, {}, Repeat.NEVER, VERDICT_WAIT_S)
        if if_tag is None:
            request.headers = {"If-None-Match": "*"}
        elif if_tag is not Condition.NONE:
            if not re.fullmatch(r'"[\w-]+"', if_tag, re.ASCII):
                raise ValueError(f"invalid tag {if_tag!r}: expected one from get or put")
            request.headers, request.repeat, request.wait_s = {"If-Match": if_tag}, Repeat.ALWAYS, WAIT_S
        return self._members.call(request)

    def work(self, queue: str, handler: Handler, *, jobs: int = 1, limit: float = 3600,
             stop: threading.Event | None = None) -> None:
        """Calls handler(job) for the jobs of the queue "LOG/READER", in `jobs` threads, through any outage.

        A job is done when its handler returns. An exception is a failed attempt; see also Retry and DeadLetter.
        So is a handler that takes over `limit` seconds, although its thread runs on.
        After SIGTERM or SIGINT, or if `stop` is given only once that is set, it finishes its jobs and returns.
        """
        if not (names := re.fullmatch(r"([^/]+)/([^/]+)", queue)):
            raise ValueError(f"invalid queue {queue!r}: expected LOG/READER, such as 'mail/workers'")
        if not 1 <= jobs <= JOBS_MAX or not limit > 0:
            raise ValueError(f"invalid jobs or limit: expected 1 to {JOBS_MAX} jobs, and a limit above 0")
        if not callable(handler):
            raise TypeError("the handler is not callable")
        Worker(self._members, f"{log_path(names[1])}/readers/{quote(names[2])}", handler, limit, stop).work(jobs)
