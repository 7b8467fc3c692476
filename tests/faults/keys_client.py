"""A client of a fault test's compacted log. It notes what it learns (keys_check.py).

    keys_client.py KIND FOLDER CLIENT SEED TLS

The kinds mount, elsewhere (a `clog mount`), http and grpc read and change keys, and passes asks for one pass after the
other. They move among the places that FOLDER/places lists for their kind, until FOLDER/stop is there. The kind audit
reads every key at every mount once, and fails unless all list exactly the keys that they have values for.
FOLDER/cuts gets a line for each pass, and FOLDER/surprises one for each error that no fault explains.
"""

import contextlib
import errno
import functools
import glob
import http.client
import itertools
import json
import os
import random
import ssl
import sys
import time

import keys_check
import records
from delivery_check import job_of
from keys_check import ANY, NONE, SOME, Operation
from machine import until

LOG = "values"
KNOWN = "known"  # a condition: the last version that the client has learnt
REFUSED = (errno.ENOSPC, errno.EHOSTUNREACH, errno.ESHUTDOWN, errno.EAGAIN, errno.ECONNREFUSED, errno.EUCLEAN)
UNKNOWN = (errno.ETIMEDOUT, errno.ECONNABORTED, errno.ENOTCONN, errno.EIO, errno.EBADMSG)
TICK_S, BURST = 0.5, 4  # all clients begin a few operations at the same moments, so that a small load collides
HOT_KEYS, NEW_KEY_S = 2, 5  # the older keys are seldom changed, so that their values go through many passes
CALL_S, STUCK_S = 15, 120


def failure(code):
    return OSError(code, os.strerror(code))


@functools.cache
def tls_context(tls):
    context = ssl.create_default_context(cafile=f"{tls}/ca.pem")
    context.load_cert_chain(f"{tls}/cert.pem", f"{tls}/key.pem")
    return context


class Mount:
    """A way to the keys. Its methods raise OSError, or give the version if they learn it; get adds the value."""

    removals = (SOME,)  # the conditions that it has for them

    def __init__(self, place, _, log):
        self.path = f"{place}/{log}/keys"

    @contextlib.contextmanager
    def folder(self):
        """Names are looked up in the open folder, so that a missing mount does not pass for a missing key."""
        try:
            folder = os.open(self.path, os.O_RDONLY | os.O_DIRECTORY)
        except OSError:
            raise failure(errno.ECONNREFUSED) from None
        try:
            yield folder
        finally:
            os.close(folder)

    def get(self, key):
        with self.folder() as folder, open(os.open(key, os.O_RDONLY, dir_fd=folder), "rb", buffering=0) as file:
            return int(os.getxattr(file.fileno(), "user.clog.offset")), file.read()

    def put(self, key, condition, value):
        name, flags = key if condition == ANY else f"{key}@{condition}", os.O_WRONLY | os.O_CREAT | os.O_TRUNC
        with self.folder() as folder, open(os.open(name, flags, 0o644, dir_fd=folder), "wb") as file:
            file.write(value)

    def remove(self, key, _):
        with self.folder() as folder:
            os.unlink(key, dir_fd=folder)

    def listing(self):
        """A tuple of the set of keys, or None after an error."""
        with contextlib.suppress(OSError):
            return (set(os.listdir(self.path)),)

    def close(self):
        pass


class Http:
    removals = (ANY, SOME, KNOWN)
    tags = {}  # version -> ETag, of all members

    def __init__(self, place, tls, log):
        self.connection = http.client.HTTPSConnection(place, timeout=CALL_S, context=tls_context(tls))
        self.log, self.close = log, self.connection.close
        self.put_headers = {"Content-Type": "application/octet-stream"}

    def request(self, method, path, body, headers):
        """Gives the answer and its body. The path lies below the log's, unless it begins with a slash."""
        try:
            self.connection.request(method, os.path.join("/v1/logs", self.log, path).rstrip("/"), body, headers)
            answer = self.connection.getresponse()
            body = answer.read()
        except ConnectionRefusedError:
            raise
        except (OSError, http.client.HTTPException):
            raise failure(errno.ECONNABORTED) from None
        if answer.status >= 300:
            raise OSError(getattr(errno, json.loads(body)["error"]["code"]), body)
        return answer, body

    def call(self, method, path, condition=ANY, body=None):
        headers = {"Accept": "application/octet-stream"}
        if body:
            headers |= self.put_headers
        if condition != ANY:
            headers["If-None-Match" if condition == NONE else "If-Match"] = self.tags.get(condition, "*")
        answer, body = self.request(method, path, body, headers)
        version = int(answer.getheader("Clog-Offset", -1))
        self.tags[version] = answer.getheader("ETag")
        return version, body

    def get(self, key):
        return self.call("GET", f"keys/{key}")

    def put(self, key, condition, value):
        return self.call("PUT", f"keys/{key}", condition, value)[0]

    def remove(self, key, condition):
        return self.call("DELETE", f"keys/{key}", condition)[0]


class Grpc:
    removals = (ANY, SOME, KNOWN)

    def __init__(self, place, tls, log):
        import stubs  # which takes a second, and only this kind needs
        self.stubs, self.client = stubs, stubs.Client(place, tls)
        self.log, self.close = log, self.client.channel.close

    def call(self, method, key, condition=ANY, **fields):
        if condition != ANY:
            fields["condition"] = {"exists": condition == SOME} if condition in (SOME, NONE) else {"version": condition}
        request = getattr(self.stubs.log_pb2, f"{method}Request")(log=self.log, key=key.encode(), **fields)
        try:
            return getattr(self.client.log, method)(request, timeout=CALL_S)
        except self.stubs.grpc.RpcError as error:
            name = dict(error.trailing_metadata() or ()).get("clog-errno", "ECONNABORTED")
            raise OSError(getattr(errno, name), error.details()) from None

    def get(self, key):
        record = self.call("GetKey", key).record
        return record.offset, record.value

    def put(self, key, condition, value):
        return self.call("PutKey", key, condition, value=value).version

    def remove(self, key, condition):
        return self.call("DeleteKey", key, condition).version


WAYS = {"mount": Mount, "elsewhere": Mount, "audit": Mount, "http": Http, "passes": Http, "grpc": Grpc}


class Client:
    log, refusals = LOG, REFUSED

    def __init__(self, kind, folder, client, seed, tls):
        self.kind, self.folder, self.client, self.tls = kind, folder, int(client), tls
        self.dice = random.Random(f"{seed} keys {client}")
        self.history = open(f"{folder}/{client}.history", "w", encoding="utf-8", buffering=1)
        self.numbers = itertools.count()
        self.versions = {}  # key -> the last one that this client has learnt
        self.place = self.way = None

    def places(self):
        with open(f"{self.folder}/places", encoding="utf-8") as file:
            return json.load(file)[self.kind]

    def note(self, name, line):
        with open(f"{self.folder}/{name}", "a", encoding="utf-8") as file:
            print(line, file=file)

    def move(self, place):
        if self.way:
            self.way.close()
        self.place, self.way = place, WAYS[self.kind](place, self.tls, self.log)

    def size(self):
        roll = self.dice.random()
        if roll < 0.002:
            return records.SIZE_MAX
        return self.dice.randrange(records.SIZE_MIN, 50_000 if roll < 0.05 else 400)

    def value(self):
        return records.payload(self.client, next(self.numbers), 0, self.size())

    def do(self, action, key, condition=ANY, data=None):
        """Makes one operation, and notes and gives it."""
        data = data or self.value() if action == "put" else None
        arguments = {"get": (), "put": (condition, data), "remove": (condition,)}[action]
        start, outcome, version = time.monotonic_ns(), "ok", None
        try:
            answer = getattr(self.way, action)(key, *arguments)
            version, data = answer if action == "get" else (answer, data)
        except OSError as error:
            if error.errno in self.refusals + UNKNOWN:
                outcome = "refused" if error.errno in self.refusals else "unknown"
            elif error.errno in (errno.EEXIST, errno.ENOENT) and condition != ANY:
                outcome = "mismatch"
            elif (action, error.errno) != ("get", errno.ENOENT):
                outcome = "unknown"
                self.note("surprises", f"{action} of {key} if {condition} at {self.place}: {error}")
        end = time.monotonic_ns()
        value = None if data is None else job_of(data) or f"garbled: {len(data)} bytes, {data[:40]!r}"
        one = Operation(self.kind, self.place, key, action, condition, start, end, outcome, value, version)
        self.history.write(json.dumps(one) + "\n")
        if value and version is not None:
            self.versions[key] = version
        return one

    def step(self):
        """One or two operations. Gives whether the place has answered."""
        newest = HOT_KEYS + int((time.time() - os.path.getmtime(f"{self.folder}/begun")) / NEW_KEY_S)
        cold = self.dice.random() < 0.25
        key = f"k{self.dice.randrange(0 if cold else newest - HOT_KEYS, newest)}"
        what = self.dice.choices(("get", "put", "create", "swap", "remove"), (40 if cold else 3, 1, 2, 3, 2))[0]
        if what in ("swap", "remove") and self.dice.random() < 0.8:  # or the version is an old one
            self.do("get", key)
        action, condition = {"get": ("get", ANY), "put": ("put", ANY), "create": ("put", NONE),
                             "swap": ("put", self.versions.get(key, NONE)),
                             "remove": ("remove", self.dice.choice(self.way.removals))}[what]
        one = self.do(action, key, self.versions.get(key, SOME) if condition == KNOWN else condition)
        return one.outcome in ("ok", "mismatch")

    def run_pass(self):
        """Gives whether it has succeeded, and notes its cut then."""
        try:
            answer = json.loads(self.way.call("POST", "compaction?wait=5")[1])
        except OSError as error:
            if error.errno not in REFUSED + UNKNOWN:
                self.note("surprises", f"a pass at {self.place}: {error}")
            return False
        if answer["done"]:
            self.note("cuts", answer["cut"])
        return answer["done"]

    def work(self):
        well = False
        while not os.path.exists(f"{self.folder}/stop"):
            if not well or self.dice.random() < 0.2:
                self.move(self.dice.choice(self.places()))
            tick = (time.monotonic() // TICK_S + 1) * TICK_S
            until(lambda: time.monotonic() >= tick, STUCK_S)
            well = self.run_pass() if self.kind == "passes" else all(self.step() for _ in range(BURST))

    def audit(self):
        keys = {one.key for path in glob.glob(f"{self.folder}/*.history") for one in keys_check.load(path)}
        listings = []
        for place in self.places():
            self.move(place)
            found = [until(lambda: (one := self.do("get", key)).outcome == "ok" and one, STUCK_S, f"{place} has {key}")
                     for key in keys]
            listings += [{one.key for one in found if one.value}, until(self.way.listing, STUCK_S)[0]]
            if differing := set.union(*listings) - set.intersection(*listings):
                raise AssertionError(f"at {place}, listings and reads disagree on {sorted(differing)}")


def main():
    client = Client(*sys.argv[1:])
    if client.kind == "audit":
        client.audit()
    else:
        client.work()


if __name__ == "__main__":
    main()
