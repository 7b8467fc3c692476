#!/usr/bin/env python3
"""Appends each line of stdin as one record, and prints "ID OFFSET". The line's first word is its id.
../README.md describes the environment."""

import os
import re
import signal
import sys

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../../client/python"))  # or install the package
import clog  # noqa: E402

STOP = {signal.SIGTERM, signal.SIGINT}
for number in STOP:
    signal.signal(number, lambda *_: sys.exit())
try:
    client = clog.Client()
    for line in sys.stdin.buffer:
        signal.pthread_sigmask(signal.SIG_BLOCK, STOP)  # finish this record first
        if not (word := re.match(rb"(?:\xef\xbb\xbf)?([\w.:-]+)(?=[ \t\r]|$)", line)):
            sys.exit("invalid line: expected an id of letters, digits and _.:- as its first word")
        id = word[1].decode()
        offset = client.append(os.environ["CLOG_LOG"], line.rstrip(b"\n") + b"\n", id=id, at_least_once=True)
        if not client.id_window:
            print(f"WARNING: ids are off in this cluster, so a retry can duplicate '{id}'", file=sys.stderr)
        print(id, offset, flush=True)
        signal.pthread_sigmask(signal.SIG_UNBLOCK, STOP)
except clog.Error as error:
    sys.exit(f"cannot append '{error.id}': {error}")
