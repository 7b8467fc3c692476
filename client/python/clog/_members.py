"""Sends a request to the members in turn. Only this file decides whether to try again:

1. A temporary refusal is repeated, and so is a request that was never sent.
2. An unknown outcome is repeated only as the request's Repeat allows. From then on every failure is an unknown outcome,
   since the earlier try may still take effect.
3. A wrong token or CA fails at once, unless the token was replaced during the try. Once the credentials have worked,
   they get time to be replaced.
"""

import contextlib
import enum
import http.client
import itertools
import json
import logging
import math
import os
import random
import re
import socket
import ssl
import time
from collections import deque
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import urlsplit

from ._errors import Error, Refused, UnknownOutcome

WAIT_S = 5  # for a sign of life, before a request that is safe to repeat moves on
VERDICT_WAIT_S = 15  # for other requests; a member itself gives up after 10 s
LATER_WAIT_FACTOR = 2  # after the first round, for slow links. With more, a hung member could cost a lease
PAUSE_S = 0.5  # between rounds, on average
ID_S = 240  # for which an id is repeated; the shortest window is five minutes
TOKEN_GRACE_S = 10
IDLE_S = 50  # for which a connection is kept; load balancers drop it after 60 s
BODY_RATE = 64 << 10  # the slowest upload that a member accepts, in bytes a second
BODY_SIZE_MAX = 12 << 20  # a member would hang up on a far larger body, which looks like an unknown outcome
LINE_SIZE_MAX = 4 << 20  # above the JSON of any record
READ_SIZE = 256 << 10
UNSENT = {ssl.SSLCertVerificationError: "CERTIFICATE_UNTRUSTED", socket.gaierror: "HOST_NOT_FOUND",
          TimeoutError: "CONNECT_TIMED_OUT", ConnectionError: "CONNECTION_REFUSED",
          ssl.SSLEOFError: "CONNECTION_REFUSED", ssl.SSLError: "PEER_LACKS_TLS", Exception: "NO_ROUTE_TO_HOST"}

logger = logging.getLogger("clog")


class Repeat(enum.Enum):
    """Whether to repeat a request whose outcome is unknown."""

    NEVER = enum.auto()
    WITH_ID = enum.auto()  # within the window, and with the same token, because an id belongs to a principal
    ALWAYS = enum.auto()


@dataclass
class Request:
    method: str
    path: str
    body: bytes = b""
    headers: Mapping[str, str] = field(default_factory=dict)
    repeat: Repeat = Repeat.ALWAYS
    wait_s: float = WAIT_S
    waits_for_space: bool = False
    streams: bool = False  # the caller reads the body, with Members.lines


@dataclass
class Answer:
    member: "Member"
    connection: http.client.HTTPConnection
    response: http.client.HTTPResponse
    body: bytes


def is_open(idle: socket.socket) -> bool:
    try:
        idle.setblocking(False)
        idle.recv(1)
    except OSError as error:
        return isinstance(error, BlockingIOError | ssl.SSLWantReadError)
    return False


class Member:
    def __init__(self, url: str, tls: ssl.SSLContext) -> None:
        self.url, self.parts, self.tls = url, urlsplit(url), tls
        if not re.fullmatch(r"https?://[^/?#@\s]+/?", url) or self.parts.port == 0:
            raise ValueError(f"invalid URL {url!r}: expected https://HOST:PORT")
        self.idle: deque[tuple[http.client.HTTPConnection, int, float]] = deque()
        self.reported: tuple[str, int] | None = None  # its last failure, so that an outage is logged once

    def connection(self) -> http.client.HTTPConnection:
        """A connection that the member has closed would make the outcome unknown, so idle ones are checked first."""
        with contextlib.suppress(IndexError):
            while True:
                connection, pid, since = self.idle.pop()
                if pid == os.getpid() and time.monotonic() - since < IDLE_S and is_open(connection.sock):
                    return connection
                connection.close()
        if self.parts.scheme == "http":
            return http.client.HTTPConnection(self.parts.netloc)
        return http.client.HTTPSConnection(self.parts.netloc, context=self.tls)

    def ask(self, request: Request, token: str | None, wait_s: float) -> Answer:
        """One try."""
        connection, sent = self.connection(), False
        headers = {**request.headers, **({"Authorization": f"Bearer {token}"} if token else {})}
        with contextlib.ExitStack() as cleanup:
            cleanup.callback(connection.close)
            try:
                if not connection.sock:
                    connection.timeout = wait_s
                    connection.connect()
                connection.sock.settimeout(wait_s + len(request.body) / BODY_RATE)
                sent = True
                connection.request(request.method, request.path, request.body or None, headers)
                response = cleanup.enter_context(connection.getresponse())
                streams = request.streams and response.status == 200
                body = b"" if streams else response.read()
            except (OSError, http.client.HTTPException) as error:
                raise self.lost(error, sent, request.method != "GET") from error
            if request.method == "GET" and "Clog-Unconfirmed" in response.headers:
                raise Refused(f"{self.url}: no leader has confirmed the answer", "NO_LEADER", 503)
            if streams:
                cleanup.pop_all()
            elif connection.sock is not None:
                cleanup.pop_all()
                self.idle.append((connection, os.getpid(), time.monotonic()))
        if response.status >= 300:
            raise self.refusal(response, body, request.method != "GET")
        return Answer(self, connection, response, body)

    def lost(self, cause: Exception, sent: bool, changes: bool) -> Error:
        name = "TIMED_OUT" if isinstance(cause, TimeoutError) else "MEMBER_FAILED"
        if not sent:
            name = next(name for kind, name in UNSENT.items() if isinstance(cause, kind))
        return (UnknownOutcome if sent and changes else Refused)(f"{self.url}: {cause}", name)

    def refusal(self, response: http.client.HTTPResponse, body: bytes, changes: bool) -> Error:
        name = response.headers.get("Clog-Refusal", "")
        try:
            error = json.loads(body)["error"]
            text, unknown = f"{error['message']} ({name}); {error['advice']}", error["unknown"]
        except (ValueError, TypeError, KeyError):  # from a proxy
            text, unknown = repr(body[:200].decode(errors="replace")), True
        kind = UnknownOutcome if unknown and changes else Refused
        return kind(f"{self.url}: {response.status} {text}", name, response.status)


class Members:
    def __init__(self, urls: Sequence[str], tls: ssl.SSLContext, token: str | Path | None, timeout: float) -> None:
        self.all = [Member(url, tls) for url in urls]
        self.token, self.timeout = token, timeout
        self.current = self.all[0]
        self.proven = False  # a request has succeeded
        for url in urls:
            if token and not re.match(r"https:|http://(localhost|127(\.\d+){3}|\[::1\])(:|/|$)", url):
                raise ValueError(f"invalid URL {url!r}: a token for another machine needs https")

    def close(self) -> None:
        for member in self.all:
            while member.idle:
                member.idle.pop()[0].close()

    def read_token(self) -> str | None:
        token = self.token
        try:
            token = token.read_text(encoding="utf-8-sig", errors="replace") if isinstance(token, Path) else token
        except OSError as error:
            raise Refused(f"cannot read the token: {error}", "NO_CREDENTIALS") from error
        if token is not None and not re.fullmatch(r"[!-~]+", token := token.strip()):
            raise Refused("invalid token: expected a single word of ASCII", "NO_CREDENTIALS")
        return token

    def is_replaced(self, token: str | None) -> bool:
        try:
            return self.read_token() != token
        except Refused:
            return False

    def failed(self, member: Member, error: Error) -> None:
        """Lets later requests begin at the next member."""
        if self.current is member:
            self.current = self.all[(self.all.index(member) + 1) % len(self.all)]
        if member.reported != (error.name, error.status):
            member.reported = error.name, error.status
            logger.warning("%s", error)

    def is_temporary(self, error: Error, request: Request, tries: int) -> bool:
        if error.name in ("CERTIFICATE_UNTRUSTED", "PEER_LACKS_TLS"):  # perhaps only at this member
            return self.proven or tries < len(self.all)
        if error.status == 507:
            return request.waits_for_space
        return error.status in (0, 408, 429) or error.status >= 500

    def call(self, request: Request, gives_up: Callable[[float], bool] | None = None) -> Answer:
        """Tries until gives_up(seconds since the call) is true, by default for the client's timeout."""
        if len(request.body) > BODY_SIZE_MAX:
            raise Refused(f"the request is too large (at most {BODY_SIZE_MAX} bytes)", "TOO_LARGE")
        began, first, token = time.monotonic(), self.all.index(self.current), None
        began_at = time.time()  # this clock also counts while the machine is suspended
        wait_max_s = math.inf if gives_up else self.timeout
        denied: float | None = None
        doubt: Error | None = None
        for tries in itertools.count(1):
            member = self.all[(first + tries - 1) % len(self.all)]
            factor = LATER_WAIT_FACTOR if tries > len(self.all) else 1
            bound = doubt is not None and request.repeat is Repeat.WITH_ID
            try:
                token = token if bound else self.read_token()
                answer = member.ask(request, token, min(request.wait_s * factor, wait_max_s))
                self.proven, member.reported = True, None
                return answer
            except Error as caught:
                error = caught
            if error.status == 401 or error.name == "NO_CREDENTIALS":
                denied = denied or time.monotonic()
                patient = self.proven and time.monotonic() - denied < TOKEN_GRACE_S
                again = not bound and (patient or self.is_replaced(token))
            else:
                again, denied = self.is_temporary(error, request, tries), None
            if again:
                self.failed(member, error)
            doubt = doubt or (error if isinstance(error, UnknownOutcome) else None)
            if not again or (doubt and request.repeat is Repeat.NEVER):
                break
            if tries % len(self.all) == 0:
                time.sleep(PAUSE_S * random.uniform(0.5, 1.5))
            spent = time.monotonic() - began
            expired = doubt and request.repeat is Repeat.WITH_ID and max(spent, time.time() - began_at) > ID_S
            if expired or (gives_up(spent) if gives_up else spent > self.timeout):
                break
        if doubt:
            raise UnknownOutcome(f"the outcome is unknown: {error}", error.name, error.status) from doubt
        raise error

    def lines(self, answer: Answer) -> Iterator[bytes]:
        """Yields the whole lines of a stream, and raises an Error if it breaks or falls silent."""
        rest = b""
        try:
            while len(rest) <= LINE_SIZE_MAX and (piece := answer.response.read1(READ_SIZE)):
                *whole, rest = (rest + piece).split(b"\n")
                yield from whole
        except (OSError, http.client.HTTPException) as error:
            raise answer.member.lost(error, True, False) from error
