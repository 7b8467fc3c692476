"""The writers of a fault test that retry blindly: after any failure they send the same id again, mostly to another
member. Their histories are as ids_check.py describes.

    ids_client.py RUN CLOG LOG WRITERS SEED

RUN is the run's folder, and CLOG the program. RUN/ids/members has a line with the name and address of each member.
The writers are threads. Each ends after its first answer once RUN/ids has the file `stop`.
"""

import concurrent.futures
import contextlib
import http.client
import itertools
import json
import os
import random
import ssl
import subprocess
import sys
import time

from ids_check import records_of
from machine import GRPC_PORT, HTTP_PORT
from nemesis import wait
from network import grpc, log_pb2, stubs

TRY_S = 4
WINDOW_S = 300  # an id that has no answer by then may be forgotten, and the run fails
KINDS = ("http", "grpc", "member_mount", "http", "clog_mount", "grpc", "member_mount", "command")


class Writer:
    """Each method that is named for a kind makes one try, and gives the offset and whether it was a repeat."""

    def __init__(self, run, clog, log, number, seed):
        self.run, self.clog, self.log, self.number = run, clog, log, number
        self.kind = KINDS[number % len(KINDS)]
        self.dice = random.Random(f"{seed} ids {number}")
        self.context = ssl.create_default_context(cafile=f"{run}/app/ca.pem")
        self.context.load_cert_chain(f"{run}/app/cert.pem", f"{run}/app/key.pem")
        self.connection = None
        self.move()

    def move(self):
        if self.connection:
            self.connection.close()
        with open(f"{self.run}/ids/members", encoding="ascii") as members:
            self.member, self.address = self.dice.choice(members.readlines()).split()
        self.connection = None

    def patience_s(self):
        """Some tries are given up while their append is under way."""
        return self.dice.uniform(0.0005, 0.01) if self.dice.random() < 0.1 else TRY_S

    def http(self, name, records):
        if not self.connection:
            self.connection = http.client.HTTPSConnection(self.address, HTTP_PORT, timeout=TRY_S, context=self.context)
        self.connection.request("POST", f"/v1/logs/{self.log}/lines", b"".join(records), {"Idempotency-Key": name})
        self.connection.sock.settimeout(self.patience_s())
        answer = self.connection.getresponse()
        body = answer.read()
        if answer.status >= 500:
            raise OSError(body)
        assert answer.status == 201 and answer.headers["Clog-Id-Window"], (answer.status, body, answer.headers.items())
        return json.loads(body)["offset"], "Clog-Repeated" in answer.headers

    def grpc(self, name, records):
        if not self.connection:
            self.connection = grpc.secure_channel(f"{self.address}:{GRPC_PORT}",
                                                  stubs.Client.credentials(f"{self.run}/app"),
                                                  [("grpc.enable_retries", 0), ("grpc.use_local_subchannel_pool", 1)])
        request = log_pb2.ProduceRequest(log=self.log, values=records, id=name.encode())
        answer = stubs.log_pb2_grpc.LogStub(self.connection).ProduceOnce(request, timeout=self.patience_s())
        return answer.offset, answer.repeated

    def command(self, name, records):
        done = subprocess.run([self.clog, "append", "--lines", "--id", name, "--log", self.log, "--server",
                               f"{self.address}:{GRPC_PORT}", "--tls", f"{self.run}/app"], input=b"".join(records),
                              capture_output=True, timeout=5 * self.patience_s(), check=True)
        return int(done.stdout.split()[0]), b"repeated" in done.stderr

    def write(self, mount, name, record):
        with open(f"{self.run}/{mount}/mnt/{self.log}/once/{name}", "w+b", buffering=0) as file:
            assert file.write(record) == len(record)
            with contextlib.suppress(OSError, ValueError):  # the mount may be gone by now
                offset, *repeated = file.read().split()
                return int(offset), bool(repeated)
        return None, None

    def member_mount(self, name, records):
        return self.write(self.member, name, *records)

    def clog_mount(self, name, records):
        return self.write("elsewhere", name, *records)

    def append(self, name, count, history):
        """Tries until there is an answer, and sometimes goes on as if that had been lost."""
        end = time.monotonic() + WINDOW_S
        for tries in itertools.count():
            try:
                answer = getattr(self, self.kind)(name, records_of(name, count))
                print(json.dumps([name, count, tries, *answer]), file=history)
                if self.dice.random() < 0.8:
                    return
            except (OSError, http.client.HTTPException, grpc.RpcError, subprocess.SubprocessError) as error:
                assert time.monotonic() < end, f"{name} has no answer after {tries} tries: {error!r}"
                wait(0.1)
            self.move()

    def work(self):
        with open(f"{self.run}/ids/{self.number}.history", "x", encoding="ascii", buffering=1) as history:
            for number in itertools.count():
                count = 1 if self.kind.endswith("mount") else self.dice.choice((1, 1, 2, 9))
                self.append(f"{self.kind}-{self.number}-{number}", count, history)
                if os.path.exists(f"{self.run}/ids/stop"):
                    return
                wait(self.dice.uniform(0, 2 if self.kind == "command" else 0.5))


def main():
    run, clog, log, count, seed = sys.argv[1:]
    with concurrent.futures.ThreadPoolExecutor(int(count)) as pool:
        writers = [pool.submit(Writer(run, clog, log, number, seed).work) for number in range(int(count))]
        for writer in concurrent.futures.as_completed(writers):
            if writer.exception():
                sys.excepthook(None, writer.exception(), writer.exception().__traceback__)
                os._exit(1)


if __name__ == "__main__":
    main()
