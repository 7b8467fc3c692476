"""The limits in the manual are those of the constants in the code."""

import re
import unittest

from pages import reference, rows, sources

UNITS = {"": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "ms": 1, "s": 1000, "minutes": 60000}
# For each section of limits.md: how a row begins, and the constants that it states.
LIMITS = {
    "Records and logs": {
        "record": "SERVICE_RECORD_SIZE_MAX",
        "a record's key": "SERVICE_HEADERS_MAX SERVICE_ATTRIBUTES_SIZE_MAX",
        "logs besides": "SERVICE_LOGS_MAX",
        "name of a log": "SERVICE_LOG_NAME_SIZE-1",
        "time for an append": "CLUSTER_DEADLINE_MS",
        "time that a read": "REFRESH_ELECTIONS CLIENT_REFRESH_MS",
        "a member's requests": "REFRESH_BURST 1000/REFRESH_GAP_MS REFRESH_SAVED_MAX",
    },
    "Keys": {
        "[indexed]": "SERVICE_KEYS_MAX SERVICE_KEYS_SIZE_MAX INDEX_RESERVE_SIZE",
        "passes of compaction": "PASS_PAUSED_MAX PASS_PAUSED_SIZE_MAX",
        "[locks]": "SERVICE_LOCKS_MAX",
        "the name of a locked key": "SERVICE_LOCK_KEY_MAX",
        "the host name of a lock's holder": "SERVICE_MACHINE_SIZE-1",
        "rows in a listing of locks": "SERVICE_LOCK_ROWS_MAX",
        "time for which a member keeps its locks": "LOCKS_LEASE_AT_MEMBER LOCKS_LEASE_AT_MEMBER*CLUSTER_ELECTION_MS",
        "wait for a new lock": "LOCKS_LEASE_AT_LEADER LOCKS_LEASE_AT_LEADER*CLUSTER_ELECTION_MS",
    },
    "Readers and producers": {
        "named readers": "SERVICE_READERS_MAX",
        "processes that hold": "SERVICE_HOLDS_MAX",
        "takes": "SERVICE_TAKES_MAX",
        "`in_flight`": "SERVICE_IN_FLIGHT_MAX",
        "sessions": "MACHINE_SESSIONS_MAX SERVICE_SESSION_BATCHES DEDUP_SIZE_MAX",
        "idempotent": "PRODUCERS_MAX SERVICE_PRODUCER_BATCHES",
        "forgotten": "REWIND_WATCHES_MAX",
    },
    "Jobs that wait": {
        "waiting jobs": "SERVICE_WAITING_MAX SERVICE_WAITING_MAX/2",
        "acknowledged ranges": "SERVICE_RANGES_SIZE_MAX",
        "marks": "SERVICE_MARKS_MAX MARKS_SHARED_MAX",
        "marks in all": "MARKS_WAITING_MAX",
        "logs at which": "SERVICE_LOGS_MAX/10*9",
        "first attempts": "SERVICE_BRAKE_FAILURES",
        "rows in a listing": "SERVICE_FAILING_MAX",
    },
    "The cluster": {
        "voters": "SERVICE_VOTERS_MAX",
        "members": "SERVICE_MEMBERS_MAX",
        "removed members": "DEPARTED_MAX",
        "networks in": "ACCEPTOR_NETWORKS_MAX",
        "members promoted": "CLUSTER_VOTERS",
        "appends waiting": "CLUSTER_QUEUE_SIZE_MAX CLUSTER_QUEUE_COUNT_MAX",
        "commands": "COMMANDS_MAX",
        "records that a leader": "ROOM_AHEAD_SIZE_MAX",
        "settings": "SERVICE_SETTINGS_MAX SERVICE_VALUE_SIZE_MAX SERVICE_SETTINGS_SIZE_MAX",
        "keys for": "KEYS_MAX KEYS_FILE_SIZE_MAX",
    },
    "The disk": {
        "disk kept free": "CLUSTER_RESERVE_SIZE",
        "disk held": "PACK_GROWTH_SHARE",
    },
    "A mount": {
        "mounts": "CONFIG_MOUNTS_MAX",
        "writes waiting": "WAIT_WRITES_MAX WAIT_WRITES_SIZE_MAX WAIT_WRITES_SIZE_MAX*WAIT_OUTAGE_FACTOR",
        "lines queued": "BUFFERED_WINDOW_SIZE BUFFERED_POOL_SIZE",
        "processes that": "CLOSERS_MAX",
        "files open": "KEEP_FILES_MAX",
        "open `stream`": "STREAM_OPENS_MAX",
        "copies of": "MAPPED_SIZE_MAX MAPPED_FILES_MAX",
        "open `take`": "JOB_SLOTS_MAX",
        "readers of": "STREAM_AHEAD_COUNT AHEAD_MS",
        "versions of": "WATCHED_FILES_MAX-2",
        "watched files": "WATCHED_KEPT_MAX WATCHED_KEPT_MAX/2",
        "[locks]": "SERVICE_LOCKS_MAX/2 SERVICE_LOCKS_MAX",
        "other locks": "LOCKS_LOCAL_MAX/2 LOCKS_LOCAL_MAX",
        "a seek": "SEEK_SIZE_MAX",
        "[ranges": "KEEP_WINDOWS_MAX",
    },
    "The process": {
        "open files": "WANTED",
        "mounts of a caller": "REACH_MOUNTS_MAX",
        "logs with": "SERVICE_FIGURE_LOGS_MAX",
        "events": "OBSERVE_BACKLOG_SIZE",
    },
    "HTTP": {
        "[connections]": "HTTP_CONNECTIONS_MAX",
        "request line": "HTTP_HEADER_SIZE_MAX HTTP_HEADERS_MAX HTTP_HEADER_MS",
        "batch": "HTTP_BATCH_COUNT_MAX HTTP_BATCH_SIZE_MAX HTTP_BODY_SIZE_MAX",
        "`POST /v1/lines`": "HTTP_LINES_COUNT_MAX HTTP_BODY_SIZE_MAX SERVICE_BATCH_SIZE_MAX",
        "body of": "HTTP_ONE_SIZE_MAX",
        "`Clog-Key`": "HTTP_ATTRIBUTES_SHOWN_MAX",
        "all bodies": "HTTP_BODIES_SIZE_MAX",
        "time for a body": "HTTP_BODY_MS HTTP_BODY_RATE",
        "JSON": "HTTP_JSON_DEPTH_MAX",
        "client that": "HTTP_STALL_MS",
        "idle": "HTTP_IDLE_MS",
        "chunk": "HTTP_CHUNKS_EXTRA_MAX",
        "pipelined": "HTTP_EARLY_SIZE_MAX",
        "a consumer's": "HTTP_CONSUMER_S_MAX*1000",
    },
    "gRPC": {
        "[connections]": "RPC_CONNECTIONS_MAX",
        "handshake": "ACCEPTOR_STRANGER_MS",
        "calls at once": "RPC_STREAMS_MAX RPC_CALLS_MAX RPC_CALLS_SURE",
        "message": "FRAMING_SIZE_MAX REQUEST_HEADERS_SIZE_MAX",
        "incomplete": "RPC_CONNECTION_INPUT_SIZE_MAX RPC_INPUT_SIZE_MAX RPC_CALL_SIZE",
        "unacknowledged": "RPC_PIPELINE_COUNT RPC_PIPELINE_SIZE SERVICE_SESSION_BATCHES",
        "takes": "WORK_TAKES_MAX",
        "`values`": "BATCH_VALUES_MAX",
        "bytes from": "SERVICE_READ_SIZE_MAX",
        "answers waiting": "RPC_OUTPUT_SIZE",
        "client that": "RPC_SILENCE_MS",
        "idle": "RPC_IDLE_MS",
        "stream resets": "RPC_RESETS_MAX RPC_RESETS_PER_S",
        "frames": "RPC_CHATTER_MAX RPC_CHATTER_PER_S",
        "`Consume`": "RPC_ANSWER_MS",
        "bearer": "AUTH_BEARER_SIZE_MAX",
    },
    "Kafka": {
        "[connections]": "KAFKA_CONNECTIONS_MAX",
        "handshake": "ACCEPTOR_STRANGER_MS",
        "a topic": "SERVICE_PARTITIONS_MAX SERVICE_TOPIC_SIZE_MAX",
        "a topic's": "SERVICE_CONFIG_SIZE_MAX SERVICE_CONFIG_LIST_SIZE_MAX LIST_EDITS_MAX",
        "stored settings": "SERVICE_ALL_CONFIGS_SIZE",
        "request": "KAFKA_REQUEST_SIZE_MAX KAFKA_SMALL_SIZE SCHEMA_ITEMS_MAX KAFKA_ARRIVAL_MS",
        "batch": "SERVICE_BATCH_SIZE_MAX",
        "decompression": "KAFKA_DECOMPRESS_TICK_SIZE KAFKA_TICK_MS",
        "Produce": "KAFKA_PIPELINE_COUNT KAFKA_PIPELINE_SIZE",
        "records in": "KAFKA_FETCH_SIZE_MAX",
        "a Fetch's": "KAFKA_FETCH_WAIT_MAX_MS",
        "client that": "KAFKA_SILENCE_MS",
        "idle": "KAFKA_IDLE_MS",
    },
    "Consumer groups": {
        "consumer groups": "GROUP_COUNT_MAX",
        "members": "GROUP_MEMBERS_MAX GROUP_ALL_MEMBERS_MAX",
        "a member's subscriptions": "GROUP_DATA_SIZE_MAX GROUP_ALL_DATA_SIZE",
        "groups that": "GROUP_ROSTER_SIZE_MAX SERVICE_ROSTER_SIZE_MAX SERVICE_ROSTERS_SIZE_MAX",
        "a member's assignment": "GROUP_PROTOCOLS_MAX",
        "`session.timeout.ms`": "GROUP_SESSION_MIN_MS GROUP_SESSION_MAX_MS",
        "one listing": "TOPIC_ADMIN_GROUPS_MAX",
        "committed": "SERVICE_READERS_MAX",
    },
    "Client": {
        "server": "CLIENT_SERVERS_MAX",
        "`config.yaml`": "TARGET_FILE_SIZE_MAX",
        "a call": "CLIENT_DEADLINE_MS",
        "unanswered appends": "CLIENT_QUEUE_SIZE_MAX CLIENT_QUEUE_COUNT_MAX",
        "unanswered reads": "CLIENT_TASKS_MAX",
        "readers": "CLIENT_HOLDS_MAX",
        "takes": "CLIENT_TAKES_MAX CLIENT_QUEUES_MAX",
        "batch": "CLOG_BATCH_COUNT_MAX CLOG_BATCH_SIZE_MAX CLIENT_BATCH_SIZE",
        "an answer": "SERVICE_READ_SIZE_MAX CLIENT_ANSWER_SIZE_MAX-SERVICE_READ_SIZE_MAX",
        "connecting": "CLIENT_CONNECT_MS",
    },
    "Memory": {
        "answers": "SERVICE_ANSWERS_SIZE>>20 SERVICE_OVERDRAFT_SIZE>>20",
        "copies": "SERVICE_COPIES_SIZE>>20",
        "HTTP's": "HTTP_BODIES_SIZE_MAX>>20",
        "gRPC's": "RPC_INPUT_SIZE_MAX>>20 ARENA_SIZE>>20",
        "Kafka's requests": "SERVICE_REQUESTS_SIZE>>20 SERVICE_OVERDRAFT_SIZE>>20 KAFKA_UNREAD_SIZE>>20",
        "Kafka's consumer": "GROUP_ALL_DATA_SIZE>>20 SERVICE_ROSTERS_SIZE_MAX>>20 GROUP_ROSTER_SIZE_MAX>>20",
        "reserves for answers": "SERVICE_ANSWERS_SIZE*3/2/SERVICE_RESERVE_PARTS/2**20 HTTP_BODIES_SIZE_MAX*5>>25 "
                                "RPC_INPUT_SIZE_MAX*5>>25 SERVICE_REQUESTS_SIZE*3/2/SERVICE_RESERVE_PARTS/2**20",
        "appends": "CLUSTER_QUEUE_SIZE_MAX>>20 CLUSTER_QUEUE_SIZE_MAX*5>>25",
        "writes": "WAIT_WRITES_SIZE_MAX>>20 WAIT_PARKED_SIZE_MAX>>20",
        "lines": "BUFFERED_POOL_SIZE>>20 BUFFERED_POOL_SIZE*5>>25",
        "entries": "FLOW_WINDOW_SIZE>>20",
        "clients' sessions": "DEDUP_SIZE_MAX>>20",
        "indexes": "LOG_POOL_SIZE_DEFAULT>>20",
    },
}


def definitions():
    """The constants of the product. Of two definitions the first counts: the second is the simulator's."""
    code = sources(*(f"{folder}/**/*.[ch]" for folder in "base client cluster cmd fs log net service".split()))
    return dict(reversed(re.findall(r"^#define (\w+) +(.*?)(?:/\*|$)", code.replace("\\\n", " "), re.M)))


DEFINITIONS = definitions()


def value(expression):
    """What an expression of constants comes to."""
    plain = re.sub(r"(?<=\d)[uU]\b|\(size_t\)", "", expression)
    plain = re.sub(r"[A-Z]\w+", lambda name: str(value(DEFINITIONS[name[0]])), plain)
    return int(eval(plain, {"__builtins__": {}}))


def quantities(cell):
    """The numbers in a text, in bytes or milliseconds where they have a unit."""
    found = re.findall(r"(\d[\d,]*)(?: (KiB|MiB|GiB|ms|s|minutes)\b)?", cell)
    return {int(number.replace(",", "")) * UNITS[unit] for number, unit in found}


class Limits(unittest.TestCase):
    def test_each_limit_is_that_of_its_constant(self):
        for heading, limits in LIMITS.items():
            for start, expressions in limits.items():
                with self.subTest(section=heading, row=start):
                    row = next(row for row in rows("limits", heading) if row[0].startswith(start))
                    self.assertLessEqual({value(one) for one in expressions.split()}, quantities(row[1]))

    def test_the_pools_add_up(self):
        total = sum(int(number) for row in rows("limits", "Memory") for number in re.findall(r"\d+", row[1]))
        second_follower = value("FLOW_WINDOW_SIZE>>20")
        self.assertIn(f"add up to {total + second_follower:,} MiB", " ".join(reference("limits").split()))


if __name__ == "__main__":
    unittest.main(verbosity=2)
