"""The limits in the manual are those of the constants in the code."""

import re
import unittest

from pages import reference, rows, sources

UNITS = {"": 1, "KiB": 1 << 10, "MiB": 1 << 20, "GiB": 1 << 30, "ms": 1, "s": 1000, "minutes": 60000}
# For each section of limits.md: how each row begins, and the constants behind all of its numbers. A name that several
# files define has its file before it. A plain number has no constant: the comment says where it comes from.
LIMITS = {
    "Records and logs": {
        "record": "0 SERVICE_RECORD_SIZE_MAX",
        "a record's key": "SERVICE_HEADERS_MAX SERVICE_ATTRIBUTES_SIZE_MAX",
        "logs besides": "SERVICE_LOGS_MAX",
        "name of a log": "SERVICE_LOG_NAME_SIZE-1 SERVICE_ID_SIZE_MAX",
        "[ids": "SERVICE_IDS_MAX",
        "time for an append": "CLUSTER_DEADLINE_MS SERVICE_ID_DEADLINE_MS",
        "time that a read": "REFRESH_ELECTIONS CLIENT_REFRESH_MS CLUSTER_DEADLINE_MS",
    },
    "The cluster": {
        "members": "SERVICE_MEMBERS_MAX",
        "voters": "SERVICE_VOTERS_MAX CLUSTER_VOTERS",
        "appends waiting": "CLUSTER_QUEUE_SIZE_MAX CLUSTER_QUEUE_COUNT_MAX",
        "commands": "COMMANDS_MAX",
        "settings": "SERVICE_SETTINGS_MAX SERVICE_VALUE_SIZE_MAX SERVICE_SETTINGS_SIZE_MAX",
        "keys for": "KEYS_MAX KEYS_FILE_SIZE_MAX",
        "networks in": "ACCEPTOR_NETWORKS_MAX",
        "disk kept free": "CLUSTER_RESERVE_SIZE",
        "`ulimit -f`": "LOG_SEGMENT_SIZE_DEFAULT+2**20",  # check_largest in log/open.c
        "`ulimit -Hn`": "CLUSTER_LOG_DESCRIPTORS+CLUSTER_PEER_DESCRIPTORS+CHANNELS_DESCRIPTORS",
    },
    "Keys": {
        "[indexed]": "SERVICE_KEYS_MAX SERVICE_KEYS_SIZE_MAX",
        "retries": "SERVICE_KEY_TRIES_MAX",
        "[locks]": "SERVICE_LOCKS_MAX",
        "name of a locked key": "SERVICE_LOCK_KEY_MAX",
        "rows in a listing": "SERVICE_LOCK_ROWS_MAX",
    },
    "Readers and producers": {
        "named readers": "SERVICE_READERS_MAX",
        "processes that hold": "SERVICE_HOLDS_MAX",
        "takes": "SERVICE_TAKES_MAX",
        "`in_flight`": "SERVICE_IN_FLIGHT_MAX",
        "a failed attempt's": "SERVICE_FAILURE_SIZE-1",
        "timed-out": "SERVICE_LATE_MAX",
        "sessions": "MACHINE_SESSIONS_MAX SERVICE_SESSION_BATCHES DEDUP_SIZE_MAX",
        "idempotent": "PRODUCERS_MAX SERVICE_PRODUCER_BATCHES",
    },
    "Jobs that wait": {
        "waiting jobs": "SERVICE_WAITING_MAX SERVICE_WAITING_MAX/2",
        "acknowledged ranges": "SERVICE_RANGES_SIZE_MAX",
        "marks": "SERVICE_MARKS_MAX MARKS_SHARED_MAX MARKS_WAITING_MAX SERVICE_PROBE_MS",
        "logs at which": "cluster/queue/slips.c:LOGS_MAX",
        "first attempts": "SERVICE_BRAKE_FAILURES",
        "rows in a listing": "SERVICE_FAILING_MAX",
    },
    "A mount": {
        "mounts": "CONFIG_MOUNTS_MAX",
        "writes waiting": "WAIT_WRITES_MAX WAIT_WRITES_SIZE_MAX WAIT_WRITES_SIZE_MAX*WAIT_OUTAGE_FACTOR FS_DEADLINE_MS",
        "lines queued": "BUFFERED_WINDOW_SIZE BUFFERED_POOL_SIZE",
        "closed files with": "SPOOL_QUEUES_MAX",
        "files in all": "SPOOL_NAMES_MAX SPOOL_NAME_MAX",
        "unfinished lines": "POOLS_PIECES_SIZE",
        "open files": "KEEP_FILES_MAX",
        "open `stream`": "STREAM_OPENS_MAX",
        "open `take`": "JOB_SLOTS_MAX",
        "copies of": "MAPPED_SIZE_MAX MAPPED_FILES_MAX",
        "memory for": "POOLS_MEMORY_SIZE/2 POOLS_MEMORY_SIZE",
        "temporary files": "KEYS_TEMPORARY_MAX/2 KEYS_TEMPORARY_MAX",
        "locks on keys": "LOCKS_KEYS_MAX/2 LOCKS_KEYS_MAX",
        "other locks": "LOCKS_LOCAL_MAX/2 LOCKS_LOCAL_MAX",
        "individually": "KEYS_IDLE_MAX",
        "users tracked": "WATCHED_AUDIENCE_MAX",
        "a seek": "SEEK_SIZE_MAX",
    },
    "HTTP": {
        "request line": "HTTP_HEADER_SIZE_MAX HTTP_HEADERS_MAX HTTP_HEADER_MS",
        "bearer": "AUTH_BEARER_SIZE_MAX",
        "a key in a URL": "HTTP_HEADER_SIZE_MAX-AUTH_BEARER_SIZE_MAX-1024",  # 1 KiB for the other headers
        "`If-Match`": "HTTP_WORD_SIZE-1",
        "batch": "HTTP_BATCH_COUNT_MAX HTTP_BATCH_SIZE_MAX HTTP_BODY_SIZE_MAX",
        "`POST /v1/lines`": "HTTP_LINES_COUNT_MAX HTTP_BODY_SIZE_MAX SERVICE_BATCH_SIZE_MAX",
        "body of": "HTTP_ONE_SIZE_MAX",
        "gzip": "",
        "all bodies": "HTTP_BODIES_SIZE_MAX 503",  # the status
        "time for a body": "HTTP_BODY_MS 1000 HTTP_BODY_RATE",  # the rate is for a second
        "JSON": "HTTP_JSON_DEPTH_MAX HTTP_BATCH_COUNT_MAX",
        "`Clog-Key`": "HTTP_ATTRIBUTES_SHOWN_MAX",
        "a consumer's": "HTTP_CONSUMER_S_MAX*1000",
    },
    "The dashboard": {
        "matches": "net/http/dashboard/finder.js:MATCHES_MAX",
        "text to find": "net/http/dashboard/search.js:SEARCH_TEXT_MAX",
        "a host or file": "net/http/dashboard/finder.js:LABEL_MAX",
        "lead of": "net/http/dashboard/sources.js:SEARCH_LEAD_MS",
        "logs checked": "net/http/dashboard/queues.js:QUEUE_LOGS_MAX",
    },
    "gRPC": {
        "calls at once": "RPC_STREAMS_MAX RPC_CALLS_MAX RPC_CALLS_SURE",
        "message": "FRAMING_SIZE_MAX REQUEST_HEADERS_SIZE_MAX",
        "incomplete": "RPC_CONNECTION_INPUT_SIZE_MAX RPC_INPUT_SIZE_MAX",
        "`values`": "BATCH_VALUES_MAX",
        "unacknowledged": "RPC_PIPELINE_COUNT RPC_PIPELINE_SIZE SERVICE_SESSION_BATCHES",
        "takes": "WORK_TAKES_MAX",
        "bytes from": "SERVICE_READ_SIZE_MAX",
        "`Consume`": "RPC_ANSWER_MS",
        "stream resets": "RPC_RESETS_MAX RPC_RESETS_PER_S",
        "frames": "RPC_CHATTER_MAX RPC_CHATTER_PER_S",
    },
    "Kafka": {
        "a topic": "SERVICE_PARTITIONS_MAX SERVICE_TOPIC_SIZE_MAX",
        "a topic's": "SERVICE_CONFIG_SIZE_MAX SERVICE_CONFIG_LIST_SIZE_MAX LIST_EDITS_MAX",
        "stored settings": "SERVICE_ALL_CONFIGS_SIZE",
        "request": "KAFKA_REQUEST_SIZE_MAX KAFKA_SMALL_SIZE SCHEMA_ITEMS_MAX KAFKA_ARRIVAL_MS KAFKA_MEMORY_SIZE_MAX",
        "batch": "SERVICE_BATCH_SIZE_MAX",
        "Fetch": "KAFKA_FETCH_SIZE_MAX KAFKA_FETCH_WAIT_MAX_MS",
    },
    "Consumer groups": {
        "groups with": "GROUP_COUNT_MAX",
        "members": "GROUP_MEMBERS_MAX GROUP_ALL_MEMBERS_MAX",
        "a member's subscriptions": "GROUP_DATA_SIZE_MAX GROUP_ALL_DATA_SIZE",
        "a member's assignment": "GROUP_PROTOCOLS_MAX",
        "groups that": "GROUP_ROSTER_SIZE_MAX SERVICE_ROSTER_SIZE_MAX SERVICE_ROSTERS_SIZE_MAX",
        "`session.timeout.ms`": "GROUP_SESSION_MIN_MS GROUP_SESSION_MAX_MS",
        "`group.instance.id`": "GROUP_INSTANCE_SIZE-1",
        "a commit's": "SERVICE_METADATA_SIZE_MAX SERVICE_METADATA_OWN_SIZE SERVICE_METADATA_SHARED_SIZE",
        "one listing": "TOPIC_ADMIN_GROUPS_MAX",
    },
    "Client": {
        "server": "CLIENT_SERVERS_MAX CLIENT_CONNECT_MS",
        "`config.yaml`": "TARGET_FILE_SIZE_MAX",
        "a call": "CLIENT_DEADLINE_MS",
        "unanswered appends": "CLIENT_QUEUE_SIZE_MAX CLIENT_QUEUE_COUNT_MAX",
        "unanswered reads": "CLIENT_TASKS_MAX",
        "readers": "CLIENT_HOLDS_MAX",
        "takes": "CLIENT_TAKES_MAX CLIENT_QUEUES_MAX",
        "batch": "CLOG_BATCH_COUNT_MAX CLOG_BATCH_SIZE_MAX",
        "batches of": "cmd/append/append_lines.c:FLIGHTS_MAX APPEND_LINES_COUNT_MAX",
        "its whole input": "APPEND_WHOLE_COUNT_MAX APPEND_WHOLE_SIZE_MAX",
        "records that `--merge`": "LANES_MEMORY_SIZE",
        "records that `--written`": "SORTER_MEMORY_SIZE SORTER_MEMORY_SIZE*SORTER_RUNS_MAX",
        "a file of": "HISTORY_FILE_SPAN HISTORY_FILE_SIZE_MAX LIFE_FOLDER_FILES_MAX",
        "files of history": "TRANSFERS_MAX TRANSFERS_SIZE_MAX",
        "history that": "PLAYBACK_MEMORY_SIZE",
        "entries in": "PLACE_ENTRIES_MAX",
        "a run of rclone": "PLACE_TIMEOUT_S*1000",
        "`--where`": "SELECTION_WHERES_MAX",
        "host or file": "LABEL_WORD_SIZE_MAX",
    },
}
# The section "Leases" of locks.md, in the same way.
LEASES = {
    "time for which a member keeps its locks": "LOCKS_LEASE_AT_MEMBER LOCKS_LEASE_AT_MEMBER*CLUSTER_ELECTION_MS",
    "wait for a new lock": "LOCKS_LEASE_AT_LEADER LOCKS_LEASE_AT_LEADER*CLUSTER_ELECTION_MS",
}
# The rows of "Connections", with a constant for each of HTTP, gRPC and Kafka.
TIMEOUTS = ["HTTP_HEADER_MS ACCEPTOR_STRANGER_MS ACCEPTOR_STRANGER_MS", "HTTP_STALL_MS RPC_SILENCE_MS KAFKA_SILENCE_MS",
            "HTTP_IDLE_MS RPC_IDLE_MS KAFKA_IDLE_MS"]
# The numbers outside tables: the words around each, and the constants that it must equal.
SENTENCES = {
    "holds all {:,} takes": "SERVICE_TAKES_MAX",
    "a second one can get {:,} ": "SERVICE_TAKES_MAX/8/2",  # POOL_SIZES
    "a third one {:,}.": "SERVICE_TAKES_MAX/8/4",
    "the pause ends after {} s": "FS_DEADLINE_MS/1000",
    "accepts {:,} connections": "HTTP_CONNECTIONS_MAX RPC_CONNECTIONS_MAX KAFKA_CONNECTIONS_MAX",
    "the clients get {} ms together": "TURN_NS/10**6",
    "follow each other within {} µs": "TURN_YIELD_NS/1000",
    "an eighth of the limit, but at least {} MiB": "CEILING_BAND_SIZE/2**20",
    "requests of up to {} KiB": "CEILING_SMALL_SIZE/2**10",
    "more than {} connections": "ACCEPTOR_SPARED",
    # Indexes and their reserve, paused passes, an estimate, and a scan's keys, slots and marks.
    "compacted logs, up to {} MiB": "(SERVICE_KEYS_SIZE_MAX+INDEX_RESERVE_SIZE+PASS_PAUSED_SIZE_MAX+"
                                    "ESTIMATE_TABLE_SIZE_MAX+NEWEST_ROWS_SIZE_MAX+NEWEST_KEYS_MAX*8+"
                                    "NEWEST_MARKS_MAX/4)/2**20",
    # A link for each receipt, and the buckets.
    "at the leader, up to {} MiB": "(RECEIPTS_CAPACITY*(RECEIPT_SIZE+4)+4*2**21)/2**20",
}
# The rows of "Memory", and the bytes of each pool in them. Each pool counts in whole MiB. A reserve is 5/32 of its
# pool (POOL_SIZES), or 3/2 of one of SERVICE_RESERVE_PARTS of its budget.
HTTP_TLS, RPC_TLS, KAFKA_TLS = 29_000, 55_000, 32_000  # for an idle connection, as measured in sizing.md
TLS = f"(HTTP_CONNECTIONS_MAX*{HTTP_TLS}+RPC_CONNECTIONS_MAX*{RPC_TLS}+KAFKA_CONNECTIONS_MAX*{KAFKA_TLS})"
MEMORY = {
    "idle TLS connections": {
        "within the limits": TLS,
        "above them": f"{TLS}*5/32+HTTP_QUEUED_MAX*{HTTP_TLS}+RPC_OVERFLOW_MAX*{RPC_TLS}+"
                      f"KAFKA_OVERFLOW_MAX*{KAFKA_TLS}",
    },
    "incoming requests": {
        "HTTP's bodies, with their reserve": "HTTP_BODIES_SIZE_MAX*37/32",
        "gRPC's incomplete messages, with their reserve": "RPC_INPUT_SIZE_MAX*37/32",
        "gRPC's decoding": "ARENA_SIZE",
        "Kafka's requests": "SERVICE_REQUESTS_SIZE",
        "their reserve": "SERVICE_REQUESTS_SIZE*3/2/SERVICE_RESERVE_PARTS",
        "Kafka's small requests": "SERVICE_OVERDRAFT_SIZE",
        "Kafka's read-ahead": "KAFKA_UNREAD_SIZE",
        "Kafka's decompression": "2*SERVICE_BATCH_SIZE_MAX",
    },
    "writes that wait": {
        "appends at the member, with their reserve": "CLUSTER_QUEUE_SIZE_MAX*37/32",
        "writes in a mount": "WAIT_WRITES_SIZE_MAX",
        "requests that wait for a late commit or a restart": "WAIT_PARKED_SIZE_MAX",
        "lines in buffered, with their reserve": "BUFFERED_POOL_SIZE*37/32",
        "unfinished lines, with their reserve": "POOLS_PIECES_SIZE*37/32",
    },
    "answers and reads": {
        "answers with records for network clients": "SERVICE_ANSWERS_SIZE",
        "their reserve": "SERVICE_ANSWERS_SIZE*3/2/SERVICE_RESERVE_PARTS",
        "answers without records": "SERVICE_OVERDRAFT_SIZE",
        "disk reads, of 4 MiB each": "DISK_READS_MAX*4*2**20",
        "copies of records for open take, pending and follow files": "SERVICE_COPIES_SIZE",
    },
    "indexes, sessions and the program": {
        "indexes of segments": "LOG_POOL_SIZE_DEFAULT",
        "directories of packs": "LOG_POOL_SIZE_DEFAULT/2",
        "clients' sessions": "DEDUP_SIZE_MAX",
        "the program itself": "4*2**20",
    },
    "Kafka's consumer groups": {
        "members' data, with its reserve": "GROUP_ALL_DATA_SIZE*37/32",
        "stored copies": "SERVICE_ROSTERS_SIZE_MAX",
        "their compression": "GROUP_ROSTER_SIZE_MAX",
    },
    "entries in transit, per follower": {"the window": "FLOW_WINDOW_SIZE"},
}


def definitions(*patterns):
    """The constants in these files. Of two definitions the first counts: the second is the simulator's."""
    text = sources(*patterns).replace("\\\n", " ")
    in_scripts = re.findall(r"^const (\w+) = (\d+);", text, re.M)
    return dict(reversed(re.findall(r"^#define (\w+) +(.*?)(?:/\*|$)", text, re.M) + in_scripts))


DEFINITIONS = definitions(*(f"{folder}/**/*.[ch]" for folder in "base client cluster cmd fs log net service".split()))


def value(expression):
    """What an expression of constants comes to."""
    if ":" in expression:
        path, name = expression.split(":")
        return value(definitions(path)[name])
    plain = re.sub(r"(?<=\d)[uU]\b|\(size_t\)", "", expression)
    plain = re.sub(r"[A-Z]\w+", lambda name: str(value(DEFINITIONS[name[0]])), plain)
    return int(eval(plain, {"__builtins__": {}}))


def quantities(cell):
    """The numbers in a text, in bytes or milliseconds where they have a unit."""
    found = re.findall(r"\b(\d[\d,]*)(?: (KiB|MiB|GiB|ms|s|minutes)\b)?", cell)
    return {int(number.replace(",", "")) * UNITS[unit] for number, unit in found}


class Limits(unittest.TestCase):
    text = " ".join(reference("limits").split())

    def check_row(self, row, start, expressions):
        with self.subTest(row=row[0]):
            self.assertTrue(row[0].startswith(start), f"expected the row that begins with '{start}'")
            self.assertEqual(quantities(row[1]), {value(one) for one in expressions.split()})

    def test_each_limit_is_that_of_its_constant(self):
        for heading, limits in LIMITS.items():
            with self.subTest(section=heading):
                for row, (start, expressions) in zip(rows("limits", heading), limits.items(), strict=True):
                    self.check_row(row, start, expressions)

    def test_the_leases_of_locks_are_those_of_their_constants(self):
        for start, expressions in LEASES.items():
            row, = [row for row in rows("locks", "Leases") if row[0].startswith(start)]
            self.check_row(row, start, expressions)

    def test_the_timeouts_of_connections_are_those_of_their_constants(self):
        self.assertEqual([[quantities(cell) for cell in row[1:]] for row in rows("limits", "Connections")],
                         [[{value(name)} for name in names.split()] for names in TIMEOUTS])

    def test_the_numbers_in_sentences_are_those_of_their_constants(self):
        for words, expressions in SENTENCES.items():
            for expression in expressions.split():
                with self.subTest(words=words):
                    self.assertTrue(words.format(value(expression)) in self.text, f"expected {value(expression)}")

    def test_the_pools_add_up(self):
        parts = {row: sum(value(size) >> 20 for size in pools.values()) for row, pools in MEMORY.items()}
        self.assertEqual({row: int(size) for row, size in rows("limits", "Memory")}, parts)
        total = sum(parts.values()) + parts["entries in transit, per follower"]  # there are two followers
        self.assertTrue(f"add up to {total:,} MiB" in self.text, f"expected {total}")
        bands = 2048 // value("CEILING_MARGIN_PARTS") + 2048 // value("CEILING_RESERVE_PARTS")
        self.assertLessEqual(total, 2048 - bands)
        self.assertIn("| memory | 2 GiB", sources("docs/operate/sizing.md"))
        for manifest in "deploy/helm/values.yaml", "deploy/kubernetes/base/statefulset.yaml":
            self.assertIn("limits: {memory: 2048Mi}", sources(manifest))


if __name__ == "__main__":
    unittest.main(verbosity=2)
