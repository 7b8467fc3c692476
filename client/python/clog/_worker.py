"""Takes jobs, renews their leases while the handler runs, and reports the results.

Each slot has two threads: one talks to the cluster, and the other runs the handler. A lease is at the member that
answered last, and outlasts that member by only 3 s. So requests with a receipt leave a silent member after a second.
"""

import contextlib
import inspect
import json
import queue
import signal
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

from ._errors import DeadLetter, Error, Retry
from ._members import Members, Request, logger
from ._records import Job, decode

RENEW_S = 0.5
LEASE_WAIT_S = 1
TAKE_S = 2  # short, because a stop waits for it
REASON_MAX = 200
JSON = {"Accept": "application/json", "Content-Type": "application/json"}

Handler = Callable[[Job], object]


class Result(NamedTuple):
    word: str
    details: dict[str, Any] | None = None


def run(handler: Handler, job: Job) -> Result:
    try:
        if inspect.iscoroutine(returned := handler(job)):  # it has not done its work yet
            import asyncio
            asyncio.run(returned)
        return Result("ok")
    except Retry as error:
        pause = {} if error.pause_ms is None else {"pause_ms": error.pause_ms}
        return Result("retry", {"reason": str(error)[:REASON_MAX], **pause})
    except DeadLetter as error:
        return Result("fail", {"reason": str(error)[:REASON_MAX], "final": True})
    except BaseException as error:  # also sys.exit(), which would end only this thread
        logger.warning("attempt %d of job %d has failed", job.attempt, job.offset, exc_info=True)
        return Result("retry", {"reason": f"{type(error).__name__}: {error}"[:REASON_MAX]})


class Runner:
    """A thread that runs job after job, so that a handler can keep a connection in it. None ends it."""

    def __init__(self, handler: Handler) -> None:
        self.jobs: queue.SimpleQueue[Job | None] = queue.SimpleQueue()
        self.results: queue.SimpleQueue[Result] = queue.SimpleQueue()
        threading.Thread(target=self.serve, args=(handler,), name="clog-handler", daemon=True).start()

    def serve(self, handler: Handler) -> None:
        while job := self.jobs.get():
            self.results.put(run(handler, job))


class Worker:
    def __init__(self, members: Members, reader: str, handler: Handler, limit: float,
                 stop: threading.Event | None) -> None:
        self.members, self.reader, self.handler, self.limit, self.stop = members, reader, handler, limit, stop
        self.signalled = False
        self.errors: list[Exception] = []

    def stops(self) -> bool:
        return self.signalled or bool(self.errors) or (self.stop is not None and self.stop.is_set())

    def take(self) -> tuple[Job, str] | None:
        request = Request("POST", f"{self.reader}/take?wait={TAKE_S}", headers=JSON, waits_for_space=True)
        try:
            answer = self.members.call(request, lambda _: self.stops())
        except Error:
            if self.stops():
                return None
            raise
        if answer.response.status != 200:
            return None
        headers = answer.response.headers
        return Job(**decode(answer.body), attempt=int(headers["Clog-Attempt"])), headers["Clog-Receipt"]

    def say(self, receipt: str, result: Result, gives_up: Callable[[float], bool]) -> None:
        body = json.dumps(result.details).encode() if result.details else b""
        self.members.call(Request("POST", f"{self.reader}/{result.word}?receipt={receipt}", body, JSON,
                                  wait_s=LEASE_WAIT_S, waits_for_space=True), gives_up)

    def await_result(self, runner: Runner, receipt: str) -> Result | None:
        """None at the limit. Even JOB_LOST does not end the renewals: an abandoned one may have overtaken this one."""
        end = time.monotonic() + self.limit
        while True:
            with contextlib.suppress(queue.Empty):
                return runner.results.get(timeout=RENEW_S)
            if time.monotonic() > end:
                return None
            with contextlib.suppress(Error):
                self.say(receipt, Result("working"), lambda _: not runner.results.empty() or time.monotonic() > end)

    def serve(self) -> None:
        runner = Runner(self.handler)
        try:
            while not self.stops():
                if not (taken := self.take()):
                    continue
                job, receipt = taken
                runner.jobs.put(job)
                if not (result := self.await_result(runner, receipt)):
                    reason = f"the handler did not finish within {self.limit:g} s"
                    logger.warning("attempt %d of job %d has failed: %s", job.attempt, job.offset, reason)
                    result = Result("retry", {"reason": reason})
                    runner.jobs.put(None)  # a thread cannot be stopped, so a new one takes its place
                    runner = Runner(self.handler)
                try:
                    self.say(receipt, result, lambda spent: self.stops() and spent > self.members.timeout)
                except Error as error:
                    logger.warning("the result of job %d was not confirmed, so it may come again: %s",
                                   job.offset, error)
        except Exception as error:
            self.errors.append(error)
        finally:
            runner.jobs.put(None)

    @contextlib.contextmanager
    def stopped_by_signals(self) -> Iterator[None]:
        """The first signal puts the previous handlers back, so the second has its usual effect."""
        def restore() -> None:
            for number, handler in previous.items():
                signal.signal(number, handler or signal.SIG_DFL)  # None if C code has set it

        def caught(*_: object) -> None:
            self.signalled = True
            restore()

        listens = self.stop is None and threading.current_thread() is threading.main_thread()
        previous = {number: signal.getsignal(number) for number in (signal.SIGTERM, signal.SIGINT) if listens}
        try:
            for number in previous:
                signal.signal(number, caught)
            yield
        finally:
            self.signalled = True
            restore()

    def work(self, jobs: int) -> None:
        slots = [threading.Thread(target=self.serve, name="clog-lease", daemon=True) for _ in range(jobs)]
        with self.stopped_by_signals():
            for slot in slots:
                slot.start()
            for slot in slots:
                while slot.is_alive():
                    slot.join(RENEW_S)  # a signal that another thread has got does not end a wait
        if self.errors:
            raise self.errors[0]
