"""A producer or consumer of a fault test's jobs, as the manual shows them. It notes what it learns (delivery_check.py).

    delivery_client.py KIND WHERE FOLDER CLIENT SEED CLOG TLS

KIND is "producer" or a reader's name. WHERE has the mounts, or the servers, that it tries in turn. A producer ends once
FOLDER/stop is there, and sends large jobs without a pause while FOLDER/flood is. Consumers rest for that time, and end
by a signal.
"""

import contextlib
import errno
import http.client
import itertools
import os
import random
import signal
import ssl
import subprocess
import sys
import time

import records
from delivery_check import POISON, is_poison, job_of
from machine import until

REFUSALS = (errno.ENOSPC, errno.EHOSTUNREACH, errno.ESHUTDOWN, errno.EAGAIN)
PAUSE_S = 0.3  # between jobs, and after an error. A worker on a busy machine does only a few a second
HTTP_S = 15


def pause():
    end = time.monotonic() + PAUSE_S
    until(lambda: time.monotonic() > end, 60)


class Client:
    """A method for each kind does its work until an error, or for one turn."""

    def __init__(self, kind, folder, client, seed, clog, tls):
        self.kind, self.folder, self.client, self.clog, self.tls = kind, folder, int(client), clog, tls
        self.dice = random.Random(f"{seed} delivery {client}")
        self.history = open(f"{folder}/{client}.history", "w", encoding="utf-8", buffering=1)
        self.numbers = itertools.count()
        self.receipt = ""

    def note(self, kind, *words):
        self.history.write(" ".join(map(str, (kind, time.monotonic_ns(), *words))) + "\n")

    def floods(self):
        return os.path.exists(f"{self.folder}/flood")

    def receive(self, record, asked):
        """Handles a record, and gives its job."""
        job = job_of(record)
        self.note(*(("received", job, self.kind, asked) if job else ("garbled", record[:40].hex() or "-", self.kind)))
        return job or ""

    def rest(self):
        while self.floods():
            pause()

    def producer(self, mount):
        place = POISON if self.dice.random() < (0.03 if self.floods() else 0.1) else 0
        size = 1_000_000 if self.floods() else self.dice.randrange(records.SIZE_MIN, 2000)
        words = (self.client, next(self.numbers), place)
        with open(f"{mount}/jobs/append", "r+b", buffering=0) as file:
            try:
                file.write(records.payload(*words, size))
                self.note("acknowledged", "%d.%d.%d" % words)
            except OSError as error:
                if error.errno in REFUSALS:
                    self.note("refused", "%d.%d.%d" % words)
                if error.errno == errno.ENOSPC and self.floods():
                    os.close(os.open(f"{self.folder}/full", os.O_CREAT))
                raise
        if not self.floods():
            pause()

    def take(self, mount):
        while not self.floods():
            asked = time.monotonic_ns()
            with open(f"{mount}/jobs/readers/take/take", "r+b", buffering=0) as file:
                job = self.receive(file.read(), asked)
                if not is_poison(job):
                    file.write(b"ok")
                    self.note("done", job, self.kind)

    def pending(self, mount):
        """It reads ahead, and now and then gives up in the middle."""
        asked, path = time.monotonic_ns(), f"{mount}/jobs/readers/pending/pending"
        with open(os.open(path, os.O_RDWR), "rb") as file:
            for line in file:
                if self.dice.random() < 0.02:
                    return
                job = self.receive(line, asked)
                os.write(file.fileno(), b"ok 1")
                self.note("done", job, self.kind)
        pause()

    def follow(self, mount):
        with open(f"{mount}/jobs/readers/follow/follow", "rb") as file:
            for line in file:
                self.receive(line, 0)
                self.rest()

    def read_from_clog(self, servers, *options):
        command = [self.clog, "--server", servers, "--tls", self.tls, "--log", "jobs", "read", "--reader", self.kind]
        with subprocess.Popen([*command, "-f", *options], stdout=subprocess.PIPE, stderr=subprocess.DEVNULL) as child:
            for line in child.stdout:
                self.receive(line, 0)
                self.rest()

    def grpc_take(self, servers):
        self.read_from_clog(servers, "--exec", "cat")

    def grpc_hold(self, servers):
        self.read_from_clog(servers)

    @contextlib.contextmanager
    def poster(self, server):
        """Gives a function that posts to the reader, and returns the receipt and the body."""
        context = ssl.create_default_context(cafile=f"{self.tls}/ca.pem")
        context.load_cert_chain(f"{self.tls}/cert.pem", f"{self.tls}/key.pem")

        def post(verb):
            connection.request("POST", f"/v1/logs/jobs/readers/{self.kind}/{verb}",
                               headers={"Accept": "application/octet-stream"})
            answer = connection.getresponse()
            body = answer.read()
            if answer.status >= 300:
                raise OSError(body)
            return answer.getheader("Clog-Receipt"), body
        with contextlib.closing(http.client.HTTPSConnection(server, timeout=HTTP_S, context=context)) as connection:
            yield post

    def http_take(self, server):
        with self.poster(server) as post:
            while not self.floods():
                asked = time.monotonic_ns()
                receipt, record = post("take?wait=2&lease=5")
                if receipt:
                    job = self.receive(record, asked)
                    post(f"ok?receipt={receipt}")
                    self.note("done", job, self.kind)

    def http_hold(self, server):
        with self.poster(server) as post:
            while not self.floods():
                receipt, body = post(f"next?wait=2&ack={self.receipt}")
                for line in body.splitlines(keepends=True):
                    self.receive(line, 0)
                self.receipt = receipt


def main():
    kind, where, *arguments = sys.argv[1:]
    client, interrupts = Client(kind, *arguments), []
    signal.signal(signal.SIGINT, lambda *_: interrupts.append(True))
    for place in itertools.cycle([where] if kind.startswith("grpc") else where.split(",")):
        if interrupts or kind == "producer" and os.path.exists(f"{client.folder}/stop"):
            return
        if kind != "producer":
            client.rest()
        try:
            getattr(client, kind)(place)
        except (OSError, http.client.HTTPException):
            pause()


if __name__ == "__main__":
    main()
