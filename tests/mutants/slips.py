"""The assertions of the state machines catch slips: small wrong edits, each of which must abort a test.

    slips.py                    only checks that each edit still applies to its source
    slips.py build [SLIP...]    links each test with an edited copy of the source, and runs it

A row has the edit, a test, and the assertion that must fail. If you change such a line, the test slips_apply fails
until you update the row.
"""

import json
import os
import re
import shlex
import subprocess
import sys
import tempfile
from collections import namedtuple
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]

# `right` in the source becomes `wrong`. Then `program` must fail an assertion that contains the given text. For clogd,
# `script` is the system test that runs it, and its case.
Slip = namedtuple("Slip", "source right wrong program assertion script", defaults=[None])

SLIPS = {
    "pass_trims_records_before_their_copies": Slip(
        "cluster/keys/pass.c", "trim_source(cluster, pass->first_copy)", "trim_source(cluster, pass->at)",
        "tests/cluster/cluster_test_passes", "place.offset <= first_needed"),
    "pass_misnumbers_its_input": Slip(
        "cluster/keys/pass.c", "? pass->turn - pass->copies.first_offset : 0", "? pass->turn : 0",
        "tests/cluster/cluster_test_passes", "pass->at.number == pass->read_count"),
    "emptied_index_stays_in_the_totals": Slip(
        "cluster/keys/index.c", "index_room_count(index, false);\n\ttable_discard(", "table_discard(",
        "tests/cluster/cluster_test_races", "indexes->count == count"),
    "narrow_index_takes_all_keys": Slip(
        "cluster/keys/index.c", "key.data == NULL || !covers(index, key)", "key.data == NULL",
        "tests/cluster/cluster_test_letters", "index->table.count <= index->only.count"),
    "group_remembers_a_returned_leader": Slip(
        "net/kafka/groups/group.c", "group->returned = false;", "",
        "tests/net/kafka/kafka_group_moves_test", "!group->returned"),
    "resumed_group_leaves_a_sync_waiting": Slip(
        "net/kafka/groups/group.c", "else if (group_phase(group->state) ==", "else if (group->state ==",
        "tests/net/kafka/kafka_group_moves_test", "member->waiter == NULL || gathers"),
    "kafka_request_stays_counted": Slip(
        "net/kafka/request.c", "count(request, 0);", "",
        "cmd/clogd", "connection->request_size ==", ("kafka/kafka_wire.py", "ends_with_the_topic_and_with_the_member")),
    "kafka_request_overtakes_a_waiting_one": Slip(
        "net/kafka/request.c", "last->proceeded && last->api->key == schema_load(request->bytes, 2)", "true",
        "cmd/clogd", "request == request->connection->last", ("kafka/kafka_wire.py", "behind_a_waiting_fetch")),
    "kafka_request_runs_before_it_is_resumed": Slip(
        "net/kafka/request.c", "move(request, REQUEST_RUNNING);\n\trequest->then", "request->then",
        "cmd/clogd", "(moves)[request->stage]", ("kafka/kafka_wire.py", "it_waits_for_enough_records")),
    "frame_counts_one_row_for_all_producers": Slip(
        "cluster/append/propose.c", "row_count += rows_of(batch)", "row_count++",
        "tests/cluster/cluster_test_produce", "== gathering->row_count"),
    "condition_overlooks_gathered_records": Slip(
        "cluster/append/propose.c", "tail.next_offset + gathering->count", "tail.next_offset",
        "tests/cluster/cluster_test_conditional", "offset == batch->expected"),
    "key_is_committed_from_its_last_sync": Slip(
        "fs/keys/close.c", "key_file_appends(file) ? file->content.size : 0", "file->content.size",
        "cmd/clogd", "is_consistent(file)", ("keys/mount_keys.py", "all_uses_and_the_events_of_failures")),
    "closed_key_keeps_its_temporary_content": Slip(
        "fs/keys/nodes.c", "nodes_empty(fs, &node->content, &node->charge);\n\t\tnodes_move", "nodes_move",
        "cmd/clogd", "node->content.size == 0", ("keys/mount_keys.py", "all_uses_and_the_events_of_failures")),
    "lock_is_unknown_to_be_in_the_cluster": Slip(
        "fs/locks/flock_claim.c", "lock->reach = LOCK_OFFERED;", "(void)0;",
        "cmd/clogd", "lock->reach == LOCK_OFFERED", ("locks/mount_locks.py", "a_creation_and_a_flock")),
    "spoiled_list_is_applied": Slip(
        "fs/files/draft.c", "kept->dirty && !draft->spoiled ? GUESS_ENDS", "kept->dirty ? GUESS_ENDS",
        "cmd/clogd", "!draft->spoiled && !draft->lost", ("mount/callers.py", "a_killed_writer_leaves_the_old_list")),
}


def compile_text(build, source, text, output):
    """Compiles a text with the flags that the product has for that source."""
    rows = json.loads((build / "compile_commands.json").read_text())
    row = next(row for row in rows if row["file"].endswith("/" + source) and not row["output"].startswith("tests/"))
    words = shlex.split(row["command"])
    subprocess.run([*words[:words.index("-MD")], "-w", "-xc", "-c", "-", "-o", output], input=text, text=True,
                   cwd=build, check=True)


def link(build, program, objects, output):
    """Links a program of the build again. The objects come first, so they replace those in its libraries."""
    words = shlex.split(subprocess.check_output(["ninja", "-t", "commands", "-s", program], cwd=build, text=True))
    at = words.index("-o") + 1
    subprocess.run([*words[:at], output, *objects, *words[at + 1:]], cwd=build, check=True)


def failed_assertions(build, slip, text):
    with tempfile.TemporaryDirectory() as folder:
        edited, program = Path(folder, "edited.o"), Path(folder, Path(slip.program).name)
        compile_text(build, slip.source, text, edited)
        link(build, slip.program, [edited], program)
        command = [program]
        if slip.script:
            command = [sys.executable, "-B", ROOT / "tests/system" / slip.script[0], program, "-k", slip.script[1]]
        done = subprocess.run(command, env={**os.environ, "CLOG_SEED": "1"}, cwd=folder, capture_output=True,
                              text=True, errors="replace", check=False)
    return re.findall(r"Assertion `(.*?)' failed", done.stdout + done.stderr)


def complaint(build, slip):
    """Why the slip does not count as caught, or None."""
    text = (ROOT / slip.source).read_text()
    if text.count(slip.right) != 1:
        return f"{slip.source} must contain {slip.right!r} exactly once; update the row in {__file__}"
    if build is None:
        return None
    failed = failed_assertions(build, slip, text.replace(slip.right, slip.wrong))
    if any(slip.assertion in assertion for assertion in failed):
        return None
    return f"{slip.program} does not fail the assertion {slip.assertion!r}; it fails {failed or 'none'}"


if __name__ == "__main__":
    folder = Path(sys.argv[1]).resolve() if sys.argv[1:] else None
    names = sys.argv[2:] or SLIPS
    missed = [f"{name}: {why}" for name in names if (why := complaint(folder, SLIPS[name]))]
    print(*missed, f"{len(names) - len(missed)} of {len(names)} slips {'are caught' if folder else 'apply'}", sep="\n")
    sys.exit(bool(missed))
