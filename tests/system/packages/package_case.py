"""Runs a scenario with the packages for Python and Node, side by side, each installed outside the checkout.

A driver reads calls as lines of JSON: [name, arguments, options], with Python's names. It answers each with a line that
has `result` or `error`, after one for each `record` or `job`. Bytes are {"hex": ...}, and times {"date": ...}.
The first word of a job says what the handler does. "wait FILE" and "block FILE" wait for a lock on that file.
SIGUSR2 sets the driver's clock five minutes ahead, as if the machine had been suspended.
"""

import atexit
import fcntl
import functools
import json
import os
import shutil
import socket
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from examples import WAIT_S, ExampleTest
from member import read
from wait import STRETCH_MAX, until

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
LANGUAGES = "python", "node"


def run(*command, cwd=None, status=0, **variables):
    done = subprocess.run(command, cwd=cwd, env=os.environ | variables, capture_output=True, text=True, timeout=600)
    assert done.returncode == status, f"{command}:\n{done.stdout}{done.stderr}"
    return done.stdout


def pip(*words, cwd=None):
    return run(sys.executable, "-m", "pip", "--isolated", "--no-cache-dir", *words, "--no-index", cwd=cwd)


def npm(*words, cwd):
    return run("npm", *words, "--offline", "--no-audit", "--no-fund", "--cache", f"{cwd}/.npm", cwd=cwd)


@functools.cache
def installed():
    """A folder with both packages and the drivers."""
    folder = Path(tempfile.mkdtemp(prefix="clog-packages."))
    atexit.register(shutil.rmtree, folder)
    pip("install", "--target", folder, ROOT / "client/python")
    (folder / "package.json").write_text("{}")
    npm("install", "--install-links", ROOT / "client/node", cwd=folder)
    for name in "driver.py", "driver.mjs":
        shutil.copy(HERE / name, folder)
    return folder


class Failure(Exception):
    """What a call has raised. `kind` is Refused, UnknownOutcome, or Mistake for any other error."""

    def __init__(self, *fields):
        super().__init__(*fields)
        self.kind, self.name, self.message, self.id = fields


class Driver:
    """A program with a client. It is blocked while the test leaves its messages unread."""

    def __init__(self, test, language, urls, **options):
        command = {"python": [sys.executable, "driver.py"], "node": ["node", "driver.mjs"]}[language]
        environment = {"PATH": os.environ["PATH"], "TZ": "Asia/Tokyo", "CLOG_URLS": ",".join(urls)} | test.variables
        self.log = tempfile.mktemp(dir=test.member.folder)
        own, other = socket.socketpair()
        own.settimeout(WAIT_S * STRETCH_MAX)
        with own, other, open(self.log, "wb") as log:
            self.process = test.spawn(command, cwd=installed(), env=environment, stdin=subprocess.PIPE, stdout=other,
                                      stderr=log)
            self.messages = own.makefile()
        test.addCleanup(self.messages.close)
        test.addCleanup(self.process.stdin.close)
        self.call("create", **options)

    def said(self):
        return read(self.log).decode(errors="replace")

    def start(self, name, *arguments, **options):
        line = json.dumps([name, arguments, options], default=lambda data: {"hex": data.hex()})
        self.process.stdin.write(line.encode() + b"\n")
        self.process.stdin.flush()
        return self

    def message(self):
        line = self.messages.readline()
        assert line, f"the driver has ended. It said:\n{self.said()}"
        message = json.loads(line, object_hook=lambda item: bytes.fromhex(item["hex"]) if "hex" in item else item)
        (kind, content), = message.items()
        if kind == "error":
            raise Failure(*content)
        return kind, content

    def expect(self, wanted):
        kind, content = self.message()
        assert kind == wanted, f"expected {wanted}, but got {kind} {content}. It said:\n{self.said()}"
        return content

    def call(self, name, *arguments, **options):
        return self.start(name, *arguments, **options).expect("result")

    def rest(self):
        """The records or jobs until the call returns."""
        found = []
        while (message := self.message())[0] != "result":
            found.append(message[1])
        return found

    def failure(self):
        try:
            return self.rest()
        except Failure as failure:
            return failure

    def stop(self):
        """Ends a worker, and gives the jobs that it has started since the test last looked."""
        self.process.terminate()
        jobs = self.rest()
        self.process.stdin.close()
        assert until(lambda: self.process.poll() is not None, WAIT_S) and self.process.returncode == 0, self.said()
        return jobs


class Scenarios:
    """A part of a MemberTest."""

    variables = {}

    def in_both(self, case):
        installed()
        with ThreadPoolExecutor(len(LANGUAGES)) as pool:
            runs = {language: pool.submit(case, language) for language in LANGUAGES}
        for language, one in runs.items():
            if error := one.exception():
                error.add_note(f"with the package for {language}")
                raise error
        return {language: one.result() for language, one in runs.items()}

    def gate(self):
        """A locked file, for which handlers wait until it is closed."""
        gate = open(tempfile.mktemp(dir=self.member.folder), "w")
        self.addCleanup(gate.close)
        fcntl.flock(gate, fcntl.LOCK_EX)
        return gate

    def assert_fails(self, driver, kind, name, text="."):
        failure = driver.failure()
        self.assertIsInstance(failure, Failure)
        self.assertEqual((failure.kind, failure.name), (kind, name), failure.message)
        self.assertRegex(failure.message, text)
        return failure


class PackageTest(Scenarios, ExampleTest):
    """Members with TLS, a token that may produce and consume, and a queue for each language."""

    def setUp(self):
        super().setUp()
        self.token = Path(self.folder, "token")
        self.renew_token("app")
        self.variables = {"CLOG_CA_FILE": self.folder + "/admin/ca.pem", "CLOG_TOKEN_FILE": str(self.token)}

    def renew_token(self, name):
        made = self.admin.post("/v1/tokens", json.dumps({"name": name, "grants": ["produce", "consume"]}),
                               "application/json")
        until(self.is_committed, WAIT_S, "all members know the token")
        self.token.with_suffix(".new").write_text(made.json["token"] + "\n")
        self.token.with_suffix(".new").rename(self.token)

    def driver(self, language, *urls, **options):
        return Driver(self, language, urls or [self.url(self.member)], **options)

    def values(self, log):
        return [record["value"] for record in self.driver("python").start("read", log).rest()]

    def await_lag(self, log, lag):
        until(lambda: self.reader(log, "lag") == lag, WAIT_S, f"the queue {log} has {lag} jobs left")
