#!/usr/bin/env python3
"""Takes jobs from a queue, one at a time, until SIGTERM or SIGINT. ../README.md describes the environment."""

import os
import sys

sys.dont_write_bytecode = True
sys.path.insert(0, os.path.join(os.path.dirname(__file__), "../../client/python"))  # or install the package
import clog  # noqa: E402


def handle(job: clog.Job) -> None:
    """Your work goes here; raise an exception if it fails. A job can come twice, so make it safe to repeat."""
    if not job.value:
        raise ValueError("the job is empty")
    with open(sys.stdout.fileno(), "wb", closefd=False) as output:
        output.write(job.value)


try:
    clog.Client().work(f"{os.environ['CLOG_LOG']}/{os.environ['CLOG_READER']}", handle)
except clog.Error as error:
    sys.exit(str(error))
