"""Lists the damage that damage.py does to a state, from the bytes of the victim's files."""

import collections
import random

import store_bytes
from damage_cluster import last_store
from store_bytes import CONFIGURATION, HEADER, PAGE, RECORDS

PAGES_OF_A_FRAME_MAX = 4  # of a longer frame, only the first and the last page are damaged
# These states differ from another one only in the last store.
STORE_ONLY = ("idle", "long_term", "growth_left_behind")
# In these, every known version of a page comes back, such as one with entries that were cut. Elsewhere only the last.
ALL_VERSIONS = ("cut", "small_appends")

# `pages` has the new bytes by position; an unreadable page is given as zeros. `order` names a function in damage.py.
Case = collections.namedtuple("Case", "name state kind file pages order")


def damaged(data, pages):
    """A file's bytes after the damage."""
    result = bytearray(data)
    for at, page in pages.items():
        result[at:at + len(page)] = page
    return bytes(result)


def flip(data, spans, dice):
    """Gives the pages after one bit has flipped in each span. Bytes that are 0 are mostly padding, and are spared."""
    result, places = bytearray(data), [dice.choice([at for at in span if data[at]] or span) for span in spans]
    for at in places:
        result[at] ^= 1 << dice.randrange(8)
    return {at: bytes(result[at:at + PAGE]) for at in {at // PAGE * PAGE for at in places}}


def slot(at):
    return range(at, at + store_bytes.SECTOR)


def file_targets(data):
    """Yields (name, span) for each page of a small file. In a cell, the span is its newer slot."""
    for at in range(0, len(data), PAGE):
        newer = store_bytes.newer_slot(data, at)
        yield f"page{at // PAGE}", range(at, min(at + PAGE, len(data))) if newer is None else slot(newer)


def notable_frames(store):
    """The frames at the log's end and those that Raft depends on, by name."""
    frames, mark = store_bytes.frames(store), store_bytes.newest_mark(store)
    below = [frame for frame in frames if frame.end <= mark.position]
    named = {frame: f"change{count}" for count, frame in enumerate(
        frame for frame in frames if frame.type == CONFIGURATION)}
    named |= {frame: "record" for frame in [frame for frame in below if frame.type == RECORDS][-1:]}
    named |= {frame: "term" for frame in [frame for frame in frames if frame.term == frames[-1].term][:1]
              if frame.type == store_bytes.BARRIER}
    named |= {frame: f"last{count or ''}" for count, frame in enumerate(frames[len(below):])}
    return {name: frame for frame, name in named.items()}


def store_targets(store):
    """Yields (name, span) for the parts of the last store. Each span lies within one page."""
    yield "head", range(store_bytes.HEAD_SIZE)
    for name, mark in zip(("mark", "near"), store_bytes.marks(store)):
        yield name, slot(mark.slot)
    for name, frame in notable_frames(store).items():
        body = frame.begin + HEADER.size
        for part, begin, end in (("header", frame.begin, body), ("body", body, frame.end)):
            pages = list(range(begin // PAGE * PAGE, end, PAGE)) if begin < end else []
            for count, at in enumerate(pages if len(pages) <= PAGES_OF_A_FRAME_MAX else [pages[0], pages[-1]]):
                yield f"{name}.{part}{count or ''}", range(max(at, begin), min(at + PAGE, end))


def older_pages(state, file, at):
    """The earlier versions of a page, the newest first."""
    now = state.files[file][at:at + PAGE]
    versions = (files[file][at:at + PAGE].ljust(len(now), b"\0") for files in reversed(state.older) if file in files)
    return [page for page in dict.fromkeys(versions) if page != now]


def page_damage(state, file, at):
    """Yields (suffix of the name, kind, pages) for each way to damage a whole page."""
    now, older = state.files[file][at:at + PAGE], older_pages(state, file, at)
    if any(now):
        yield "", "zeros", {at: bytes(len(now))}
    for age, page in enumerate(older if state.name in ALL_VERSIONS else older[:1]):
        if any(page):
            yield f"~{age + 1}" if age else "", "older", {at: page}
    yield "", "unreadable", {at: bytes(len(now))}


def several_bits(state, store):
    """Yields (name, spans) for damage in more than one place."""
    frames = notable_frames(store)
    bodies = {name: range(frame.begin + HEADER.size, frame.end) for name, frame in frames.items()}
    if state.name == "idle":
        yield "record+mark", [bodies["record"], slot(store_bytes.newest_mark(store).slot)]
    if state.name.startswith("growth"):
        yield "changes", [span for name, span in bodies.items() if name.startswith("change")][-3:]


def file_cases(state, file, seed):
    """Yields (name, kind, pages)."""
    data, is_last = state.files[file], file == last_store(state.files)
    if is_last:
        targets = list(store_targets(data))
    else:
        targets = [("head", range(store_bytes.HEAD_SIZE))] if file.endswith(".store") else list(file_targets(data))
    for name, spans in [*((name, [span]) for name, span in targets), *(several_bits(state, data) if is_last else ())]:
        yield name, "bit", flip(data, spans, random.Random(f"{seed} {state.name} {name}"))
    pages = collections.defaultdict(list)
    for name, span in targets:
        pages[span.start // PAGE * PAGE].append(name)
    for at, names in pages.items():
        parts = ",".join(dict.fromkeys(name.split(".")[0] for name in names))
        for suffix, kind, changed in page_damage(state, file, at):
            yield (f"{parts}@{at}" if is_last else parts) + suffix, kind, changed


def cases(state, seed):
    """Yields all cases of a state. A name is STATE:FILE:PARTS:KIND:ORDER."""
    store = last_store(state.files)
    order = "alone_first" if state.name.startswith("growth") else "good_last"
    # The control writes a page in place too, but changes nothing.
    same = {0: state.files[store][:PAGE]}
    yield Case(f"{state.name}:store:head:none:{order}", state.name, "none", store, same, order)
    for file in [store] if state.name in STORE_ONLY else sorted(state.files):
        for parts, kind, pages in file_cases(state, file, seed):
            label = "store" if file == store else file.replace("log/", "").lstrip("0")
            for one in (order, "good_briefly") if state.name == "long_term" and "term" in parts else (order,):
                yield Case(f"{state.name}:{label}:{parts}:{kind}:{one}", state.name, kind, file, pages, one)
