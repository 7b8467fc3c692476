"""A client of clog, the replicated commit log, over HTTP. docs/reference/packages.md in clog's manual describes it.

    _client.py    Client: appending, reading and keys      _members.py   requests, and which of them to repeat
    _worker.py    jobs and their leases                    _records.py   records, and their JSON
    _errors.py    errors, and a handler's choices
"""

from ._client import Client
from ._errors import DeadLetter, Error, Refused, Retry, UnknownOutcome
from ._records import Entry, Job, Message, Record

__all__ = ["Client", "DeadLetter", "Entry", "Error", "Job", "Message", "Record", "Refused", "Retry", "UnknownOutcome"]
