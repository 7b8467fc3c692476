"""Runs a test of the last release, and succeeds if just its cases in exceptions.toml fail, in the listed way.

    judge.py NAME COMMAND...
"""

import collections
import pathlib
import re
import subprocess
import sys
import tomllib

KINDS = "a corrected wrong result", "an addition", "a test of internals"
Row = collections.namedtuple("Row", "tests case fails_with kind reason races", defaults=[False])


def parse(text):
    document = tomllib.loads(text)
    rows = [Row(**row) for row in document.pop("exception", [])]
    if document:
        raise ValueError(f"expected only [[exception]], but found {list(document)}")
    for row in rows:
        if not all(row[:-1]) or row.kind not in KINDS or not re.fullmatch(r"\w+\.test\w*", row.case):
            raise ValueError(f"invalid {row}: expected no empty field, a case Class.test, and a kind among {KINDS}")
    return rows


def load():
    return parse(pathlib.Path(__file__).with_name("exceptions.toml").read_text(encoding="utf-8"))


def faults(rows, status, report):
    """What is wrong with a run, given its exit status and unittest's report."""
    failures = re.split(r"^={70}\n(?:FAIL|ERROR): ", report, flags=re.M)[1:]
    verdicts = re.findall(r"^Ran \d+ tests? in .*\n\n(.*)", report, re.M)
    counted = sum(map(int, re.findall(r"(?:\(|, )(?:failures|errors|unexpected successes)=(\d+)", "".join(verdicts))))
    if len(verdicts) != 1 or counted != len(failures) or status != bool(failures):
        return [f"the test ended with status {status}, and without a report that explains it"]

    def covers(row, failure):
        return re.match(rf"\w+ \(\w+\.{re.escape(row.case)}\)", failure) and row.fails_with in failure

    return ([f"no exception covers {failure.splitlines()[0]}" for failure in failures
             if not any(covers(row, failure) for row in rows)] +
            [f"stale exception: {row.case} did not fail with '{row.fails_with}'" for row in rows
             if not row.races and not any(covers(row, failure) for failure in failures)])


def main(name, *command):
    report = []
    with subprocess.Popen(command, stderr=subprocess.PIPE, text=True, errors="replace") as test:
        for line in test.stderr:
            sys.stderr.write(line)
            report.append(line)
    sys.exit("\n".join(faults([row for row in load() if name in row.tests], test.returncode, "".join(report))) or 0)


if __name__ == "__main__":
    main(*sys.argv[1:])
