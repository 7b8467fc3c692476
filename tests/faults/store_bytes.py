"""Takes the bytes of a store apart, as docs/internals/formats.md describes them. It shares no code with clogd."""

import collections
import struct

from crc32c import crc32c

PAGE, SECTOR = 4096, 512
HEAD_SIZE, HEAD_MARK, CELL_SIZE = 64, 512, 1024
HEADER = struct.Struct("<4sBBHQQQQQQIIIIIIII")
RECORDS, CONTROL, BARRIER, CONFIGURATION = 1, 2, 3, 4  # types of frames
SESSION_SIZE, RUN_SIZE = 24, 28
NEAR = 4  # a flag of the mark

Frame = collections.namedtuple("Frame", "begin end type entry term first_offset previous chain")
# `slot` is where it is stored, and `position` where the frames end that it covers.
Mark = collections.namedtuple("Mark", "slot position next_offset near")


def number(data, at, size=8):
    return int.from_bytes(data[at:at + size], "little")


def newer_slot(data, cell):
    """The position of the slot that has the value of the cell at this position, or None."""
    valid = [at for at in (cell, cell + SECTOR)
             if data[at:at + 4] == b"CELL" and crc32c(data[at:at + 508]) == number(data, at + 508, 4)]
    return max(valid, key=lambda at: number(data, at + 8), default=None)


def mark_at(data, cell):
    at = newer_slot(data, cell)
    if at is None:
        return None
    return Mark(at, number(data, at + 64), number(data, at + 32), bool(number(data, at + 60, 4) & NEAR))


def marks(data):
    """The valid marks: the head's, and the near mark that it names."""
    head = mark_at(data, HEAD_MARK)
    near = head and head.near and mark_at(data, (head.position // PAGE + 2) * PAGE - CELL_SIZE)
    return [mark for mark in (head, near) if mark]


def newest_mark(data):
    return max(marks(data), key=lambda mark: mark.position, default=None)


def frame_at(data, at):
    """The frame whose valid header is here, or None."""
    header = data[at:at + HEADER.size]
    if len(header) < HEADER.size or header[:4] != b"CLGF" or crc32c(header[:-4]) != number(header, 84, 4):
        return None
    _, _, kind, _, entry, term, first_offset, _, _, _, size, _, _, _, _, previous, _, chain = HEADER.unpack(header)
    return Frame(at, at + size, kind, entry, term, first_offset, previous, chain)


def frames(data):
    """The frames whose headers form a chain from the store's base. The last ones may be torn."""
    found, at, chain = [], PAGE, number(data, 56, 4)
    while (frame := frame_at(data, at)) and frame.previous == chain:
        found.append(frame)
        at, chain = frame.end, frame.chain
    return found


def frames_end(data):
    return max((frame.end for frame in frames(data)), default=PAGE)


def is_whole(data, frame):
    """Whether the frame's items, session rows and runs have their checksums."""
    runs, items, sessions = (number(data, frame.begin + at, size) for at, size in ((6, 2), (60, 4), (68, 4)))
    rows = frame.begin + HEADER.size
    at = rows + sessions * SESSION_SIZE
    for offset in range(frame.first_offset, frame.first_offset + items):
        end, salt = at + 8 + number(data, at, 4), offset * 0x9e3779b97f4a7c15 >> 32 & 0xffffffff
        if end > frame.end or crc32c(data[at + 8:end]) ^ salt != number(data, at + 4, 4):
            return False
        at = end
    tables = data[rows:rows + sessions * SESSION_SIZE] + data[at:at + runs * RUN_SIZE]
    return crc32c(tables) == number(data, frame.begin + 72, 4)


def later_headers(data):
    """Yields the frames with a valid header that lie anywhere after the chain's end."""
    at = frames_end(data) - 1
    while (at := data.find(b"CLGF", at + 1)) > 0:
        if frame := frame_at(data, at):
            yield frame


def is_reused(data):
    """Whether frames of an earlier segment lie after the last frame."""
    return any(frame.entry <= number(data, 16) for frame in later_headers(data))


def is_torn(data):
    """Whether a frame past the mark is incomplete. A write that has left no header is not counted."""
    mark = newest_mark(data)
    return any(not is_whole(data, frame) for frame in frames(data) if frame.begin >= mark.position)
