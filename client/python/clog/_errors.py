"""The errors of a request, and the exceptions by which a handler chooses the fate of its job."""

from datetime import timedelta

PAUSE_MS_MAX = 2**63 // 10**6


class Error(Exception):
    """A request has failed. Act on `name`, such as "NO_SUCH_LOG"; it is empty if a proxy has answered.
    `status` is that of HTTP, or 0 without an answer. `id` is that of a failed append."""

    id: str | None = None

    def __init__(self, message: str, name: str = "", status: int = 0) -> None:
        super().__init__(message)
        self.name, self.status = name, status


class Refused(Error):
    """Nothing has changed, so the request is safe to send again."""


class UnknownOutcome(Error):
    """The change may have taken effect, or may still do so."""


class Retry(Exception):
    """Raised by a handler: the attempt has failed, and the job comes again `after` so many seconds."""

    def __init__(self, reason: str = "", after: float | timedelta | None = None) -> None:
        super().__init__(reason)
        seconds = after.total_seconds() if isinstance(after, timedelta) else after
        self.pause_ms = None if seconds is None else round(min(max(seconds * 1000, 0), PAUSE_MS_MAX))


class DeadLetter(Exception):
    """Raised by a handler: the job goes to the queue's dead-letter log now. Without one, the attempt has failed."""
