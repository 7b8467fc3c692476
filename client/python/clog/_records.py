"""Records, and their JSON (docs/reference/attributes.md)."""

import json
from base64 import b64decode, b64encode
from collections.abc import Iterable, Mapping
from dataclasses import KW_ONLY, dataclass
from datetime import datetime, timedelta
from typing import Any

Data = bytes | bytearray | memoryview | str
Headers = Mapping[str, Data | None] | Iterable[tuple[str, Data | None]]
Due = str | datetime | timedelta


@dataclass(frozen=True)
class Message:
    """A record to append. Text is stored as UTF-8, and the value None makes a tombstone.
    `due` is when workers may get it, such as "10m"."""

    value: Data | None
    _: KW_ONLY
    key: Data | None = None
    headers: Headers = ()
    due: Due | None = None


@dataclass(frozen=True)
class Record:
    """A record in a log. `time` is that of its append. Names of headers may repeat."""

    offset: int
    value: bytes | None
    key: bytes | None
    headers: list[tuple[str, bytes | None]]
    time: datetime
    producer_time: datetime | None


@dataclass(frozen=True)
class Job(Record):
    """A record that a worker has taken. Attempts count from 1."""

    attempt: int


@dataclass(frozen=True)
class Entry(Record):
    """A key's current record. `tag` identifies this version in a condition."""

    tag: str


def to_bytes(data: Data) -> bytes:
    if isinstance(data, str):
        return data.encode(errors="surrogateescape")
    if isinstance(data, bytes | bytearray | memoryview):
        return bytes(data)
    raise TypeError(f"expected bytes or str, not {type(data).__name__}")


def time_text(time: Due) -> str:
    """A datetime without a zone is local time, as elsewhere in Python."""
    if isinstance(time, timedelta):
        return f"{max(time // timedelta(milliseconds=1), 0)}ms"
    return time.astimezone().isoformat() if isinstance(time, datetime) else time


def to_base64(data: Data | None) -> str:
    return "null" if data is None else f'"{b64encode(to_bytes(data)).decode()}"'


def encode(message: Message | Data) -> str:
    """Returns a line of a batch. It is JSON that needs no escaping, since all texts are in base64."""
    if not isinstance(message, Message):
        return to_base64(to_bytes(message)) + "\n"
    headers = list(message.headers.items() if isinstance(message.headers, Mapping) else message.headers)
    if message.due is not None:
        headers = [pair for pair in headers if pair[0] != "clog.due"] + [("clog.due", time_text(message.due))]
    pairs = ",".join(f'{{"name_base64":{to_base64(name)},"value":{to_base64(value)}}}' for name, value in headers)
    return f'{{"value":{to_base64(message.value)},"key":{to_base64(message.key)},"headers":[{pairs}]}}\n'


def from_base64(text: str | None) -> bytes | None:
    return None if text is None else b64decode(text)


def decode(text: bytes) -> dict[str, Any]:
    """Returns the fields of a Record."""
    fields = json.loads(text)
    produced = fields.get("producer_time")
    headers = [(one["name"] if "name" in one else b64decode(one["name_base64"]).decode(errors="surrogateescape"),
                from_base64(one["value"])) for one in fields.get("headers", ())]
    return {"offset": fields["offset"], "value": from_base64(fields["value"]), "key": from_base64(fields.get("key")),
            "headers": headers, "time": datetime.fromisoformat(fields["time"]),
            "producer_time": produced and datetime.fromisoformat(produced)}
