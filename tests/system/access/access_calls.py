"""For each row of the manual's tables of rights (docs/reference/rights.md), its calls on every interface.

LOG is a log that access_commands.py has prepared as the row's `given` says. It has three records with the key k,
and the reader r at offset 1. Each call gets an unchanged one.
"""

import collections

from kafka.protocol import admin, commit, group

import search_path  # noqa: F401
from kafka_raw import batch, record
from service_tables import LOG_FLAGS

# events: the commands that its calls may report as admin_done. given: one of GIVEN; in RAISING the default log, or an
# early one whose records have no keys. The calls are written as
#   mount: (VERB, PATH, TEXT), in a member's mount and in clog mount      http: "METHOD PATH BODY"
#   grpc: (METHOD, FIELDS)      kafka: (a method of Raw or a kind of request, ARGUMENTS...)      clog: its arguments
Row = collections.namedtuple("Row", "events given mount http grpc kafka clog", defaults=["", "plain"] + [()] * 5)
GIVEN = ("plain", "empty", "compact", "keep", "paused", "dead_letter", "locked", "saved")
END, TRIM, RETAIN, SET_ROLE, REMOVE, TRANSFER, SET = range(7)
L, T = "/v1/logs/LOG", "/v1/topics/LOG"
R, G, FOLDER = L + "/readers/r", T + "/groups/r", "LOG/readers/r/"
ONE = {"value": b"x"}
DELIVERY = "in_flight=2 timeout=1h retry=1s delay=1s"
DEAD_LETTER = "attempts=2 dead_letter=log"


def log(method, **fields):
    return method, {"log": "LOG", **fields}


def reader(method, **fields):
    return log(method, reader="r", **fields)


def topic(kind, **fields):
    return "Topics", {"kind": kind, "topic": "LOG", **fields}


def cat(folder, names):
    return [("cat", folder + name) for name in names.split()]


def get(start, ends):
    return [f"GET {start}{end}" for end in ends.split()]


def on_log(*commands):
    return ["--log LOG " + command for command in commands]


def commit_at(offset):
    return commit.OffsetCommitRequest[2], "r", -1, "", -1, [("LOG", [(0, offset, "")])]


def together(given, *rows):
    return Row(" ".join(row.events for row in rows), given,
               *([call for row in rows for call in getattr(row, name)] for name in Row._fields[2:]))


def only_first(row, given):
    """For what a cluster can do only once."""
    return Row(row.events, given, *(calls[:1] for calls in row[2:]))


def reader_flag(flag, on, verb, end=""):
    return Row(flag + "_reader", "plain" if on else flag,
               mount=[("echo", FOLDER + flag, str(int(on)))],
               http=[f"PUT {start}/{flag} {str(on).lower()}" for start in (R, G)],
               grpc=[reader("SetFlag", flag=flag, on=on), topic("SET_FLAG", group="r", flag=flag, on=on)],
               clog=[f"--log LOG reader {verb} r {end}", f"group {verb} LOG r {end}"])


def log_flag(flag):
    option = f"--{flag.replace('_', '-')} yes"
    return Row(flag, mount=[("echo", "LOG/" + flag, "1")], http=[f"PUT {start}/{flag} true" for start in (L, T)],
               grpc=[log("SetFlag", flag=flag, on=True), topic("SET_FLAG", flag=flag, on=True)],
               clog=["--log LOG retain " + option, "topic retain LOG " + option])


def delivery(text, **fields):
    return Row("delivery", mount=[("echo", FOLDER + "delivery", text)],
               http=[f"{method} {R}/delivery {text}" for method in ("PUT", "PATCH")],
               grpc=[reader(method, delivery=fields) for method in ("SetDelivery", "ChangeDelivery")],
               clog=on_log("reader delivery r " + text))


CREATE = Row("create_reader", mount=[("mkdir", "LOG/readers/new")], http=[f"PUT {L}/readers/new"],
             grpc=[log("CreateReader", reader="new")], clog=on_log("reader create new"))
MOVE = Row("move_reader", mount=[("echo", FOLDER + "offset", "0")], http=[f"PUT {R}/offset 0", f"PUT {G}/offset first"],
           grpc=[reader("MoveReader"), topic("MOVE_GROUP", group="r")], kafka=[commit_at(0), commit_at(-2)],
           clog=["--log LOG reader move r 0", "group move LOG r first"])
SKIP = Row("skip", mount=[("echo", FOLDER + "skip", "2")], http=[f"POST {R}/skip 2"],
           grpc=[reader("SkipRecord", offset=2)], clog=on_log("reader skip r 2"))
WAKE = Row("wake", mount=[("echo", FOLDER + "wake", "2"), ("echo", FOLDER + "wake", "all")],
           http=[f"POST {R}/wake 2", f"POST {R}/wake all"],
           grpc=[reader("WakeRecords", offset=2), reader("WakeRecords", all=True)],
           clog=on_log("reader wake r 2", "reader wake r all"))
DELIVER = delivery("in_flight=2", in_flight=2)
REMOVE_READER = Row("remove_reader", mount=[("rmdir", FOLDER)], http=["DELETE " + R, "DELETE " + G],
                    grpc=[reader("RemoveReader"), topic("REMOVE_GROUP", group="r")],
                    kafka=[(admin.DeleteGroupsRequest[0], ["r"])],
                    clog=["--log LOG reader remove r", "group remove LOG r"])

# Features whose first use raises the level, named as in docs/operate/upgrading.md. These come first, in this order.
RAISING = {
    "named readers": only_first(CREATE, "default"),
    "a `delivery` setting": only_first(DELIVER, "early"),
    "`skip`": only_first(SKIP, "early"),
    "`wake`": only_first(WAKE, "early"),
}
IN_SPOOL = ("create", "LOG/spool/GRANTS", "x")  # only its owner may open such a file
ROWS = {
    "see a log or topic in listings, with its ends and settings": Row(
        mount=[("ls", "LOG")], http=get("", f"/v1/logs /v1/topics /v1/queues /v1/dead-letters {L} {T}"),
        grpc=[log("FindLog"), ("ListLogs", {}), topic("LIST"), topic("SHOW"), topic("COUNT")],
        kafka=[("topic", "LOG"), (admin.DescribeConfigsRequest[0], [(2, "LOG", None)]), ("log_dirs",)],
        clog=["log list", "queue list", "topic list", "topic show LOG"]),
    "append": Row(
        mount=[("echo", "LOG/append", "x"), ("echo", "LOG/lines", "x"), ("echo", "LOG/buffered", "x"),
               ("create", "LOG/due/1h", "x"), ("create", "LOG/once/id", "x"), IN_SPOOL],
        http=['POST / {"record":{"value":"eA=="}}', f'POST {L}/records [{{"value":"eA=="}}]', f"POST {L}/lines {{}}"],
        grpc=[("OpenSession", {"key": 7}),
              *(log(method, record=ONE)
                for method in ("Produce", "ProduceTo", "ProduceAttributed", "ProduceFenced", "ProduceStream")),
              log("ProduceOnce", record=ONE, id=b"id")],
        kafka=[("produce", "LOG", batch(record(b"x"))), ("new_producer",)], clog=on_log("append", "append --id id")),
    "read records, and ask for a log's ends or retention alone": Row(
        mount=[*cat("LOG/", "first next retention stream records/1"), ("poll", "LOG/follow"),
               ("ls", "LOG/records"), ("ls", "LOG/parts"), ("cat", "LOG/since/1h")],
        http=['GET / {"offset":0}', *get(L, "/records /records/1 /tail /retention")],
        grpc=[("Command", {"kind": END}), log("CommandOn", kind=END), ("Read", {}), log("ReadFrom"), log("Consume"),
              log("ConsumeStream")],
        kafka=[("offset", "LOG", -1), ("fetch", "LOG", 0)],
        clog=on_log("read 0..", "tail", "backup - --records-only")),
    "save history": Row(given="saved", clog=["history save . LOG"]),
    "create a log or topic": Row(
        "create_log", mount=[("mkdir", "LOG-new")], http=[f"PUT {L}-new", f"PUT {T}?partitions=2"],
        grpc=[("CreateLog", {"log": "LOG-new"}), topic("CREATE", partitions=2)],
        kafka=[("create_topic", "LOG-new"), (admin.CreatePartitionsRequest[0], [("LOG", (2, None))], 0, False)],
        clog=["log create LOG-new", "topic create LOG-new"]),
    "remove a log or topic": Row(
        "remove_log", "empty", mount=[("rmdir", "LOG")], http=["DELETE " + L, "DELETE " + T],
        grpc=[log("RemoveLog"), topic("REMOVE")], kafka=[("delete_topic", "LOG")],
        clog=["log remove LOG", "topic remove LOG"]),
    "trim": Row(
        "trim", mount=[("echo", "LOG/first", "1")],
        http=[f"DELETE {L}/records?below=1", f"DELETE {T}/records?force=true"],
        grpc=[log("CommandOn", kind=TRIM, offset=1), topic("TRIM")], kafka=[("delete_records", "LOG", 1)],
        clog=["--log LOG trim 1", "topic trim LOG --all"]),
    "use `clog trim --all`": Row("trim", clog=on_log("trim --all")),
    "set the retention, the cap, or a topic's settings": Row(
        "retain", mount=[("echo", "LOG/retention", "all")],
        http=[f'{method} {start}/retention {{"bytes":0,"seconds":3600}}'
              for method in ("PUT", "PATCH") for start in (L, T)],
        grpc=[log("CommandOn", kind=RETAIN), log("ChangeRetention", cap=1 << 30), topic("RETAIN", retain_ns=1 << 50)],
        kafka=[("edit", "LOG", ("retention.ms", 0, "3600000")),
               (admin.AlterConfigsRequest[0], [(2, "LOG", [("retention.ms", "3600000")])], False)],
        clog=["--log LOG retain --cap 1GiB", "topic retain LOG --age 1h"]),
    "request a reassignment of a topic's replicas": Row(kafka=[("reassign", "LOG")]),
    "show a log's flags": Row(mount=cat("LOG/", " ".join(LOG_FLAGS)), http=get(L + "/", " ".join(LOG_FLAGS))),
    "set a log's flags": together(
        "plain", *map(log_flag, LOG_FLAGS),
        Row(grpc=[log("SetWholeParts", whole_parts=True)], kafka=[("edit", "LOG", ("cleanup.policy", 0, "compact"))])),
    "compact a log now": Row("compact_now", "compact", http=[f"POST {L}/compaction?below=0"],
                             grpc=[log("CompactLog", below=0)], clog=["log compact LOG"]),
    "check whether a compaction has left old values": Row(given="compact", grpc=[log("CheckCompaction", below=0)]),

    "find the members, as every client does": Row(
        mount=cat("status/", "help errors"),
        grpc=[("GetServers", {}), ("Watch", {}), ("SetPace", {})],
        kafka=[("describe_cluster",), ("reassignments",)],
        clog=["status", "member list", "compression", "ids"]),
    "read the status and the metrics": Row(
        mount=[*cat("status/", "health metrics version config term commit level compression ids"),
               *cat("cluster/one/", "id address role state match lag version"), ("ls", "leader"), ("ls", "self")],
        http=["GET /metrics", *get("/v1/", "members status history level compression ids")]),
    "raise the level, switch compression, or set the window of ids": Row(
        "raise compression ids",
        mount=[("echo", "status/level", "3"), ("echo", "status/compression", "none"), ("echo", "status/ids", "5m")],
        http=["PUT /v1/level 3", "PUT /v1/compression none", "PUT /v1/ids 5m"],
        grpc=[("RaiseLevel", {"level": 3}), ("SetCompression", {"codec": "none"}),
              ("SetIdWindow", {"window_ms": 300_000})],
        clog=["cluster raise 3", "compression none", "ids 5m"]),
    # The only member refuses these, but only to a caller who has the right.
    "change the members or the leader": Row(
        "set_role transfer remove_member",
        mount=[("echo", "cluster/one/role", "spare"), ("echo", "cluster/one/role", "leader"), ("rmdir", "cluster/one")],
        grpc=[("Command", {"kind": kind, "member": 7}) for kind in (SET_ROLE, TRANSFER, REMOVE)],
        clog=["member role one spare", "transfer one", "member remove one"]),
    "override a stray member": Row("override_stray", grpc=[("OverrideStray", {})], clog=["cluster override"]),
    "show the access list and the tokens": Row(
        mount=[("cat", "acl")], http=get("/v1/", "acl tokens"), grpc=[("GetSettings", {})],
        clog=["acl show", "token list"]),
    "get the member's part of a bug report": Row(grpc=[("Report", {})]),

    "read or list keys": Row(
        given="compact", mount=[("cat", "LOG/keys/k")], http=get(L, "/keys /keys/k"),
        grpc=[log("GetKey", key=b"k"), log("ListKeys"), log("ReadCompacted", kind=7, key=b"k")],
        clog=on_log("key get k", "key list")),
    "set or remove a key": Row(
        given="compact", mount=[("create", "LOG/keys/new", "v")], http=[f"PUT {L}/keys/k v", f"DELETE {L}/keys/k"],
        grpc=[log("PutKey", key=b"k"), log("DeleteKey", key=b"k")], clog=on_log("key put k v", "key remove k")),
    "change a key with a condition, add to its value, or rename it": Row(
        given="compact", mount=[("mv", "LOG/keys/k")], http=[f"POST {L}/keys/k?to=new"],
        grpc=[log("PutKey", key=b"new", condition={"exists": False}), log("PutKey", key=b"k", append=True),
              log("RenameKey", key=b"k", new_key=b"new"), log("DeleteKey", key=b"k", condition={"exists": True}),
              log("ProduceByKey", records=[{"attributes": {"key": b"new"}}]),
              log("ProduceFenced", records=[{"attributes": {"key": b"new"}}], by_key=True)],
        clog=on_log("key put new v --if-absent", "key rename k new")),
    "lock a key": Row(given="compact", mount=[("flock", "LOG/keys/k")], grpc=[log("Lock", token=7, key=b"k")],
                      clog=on_log("key lock k -- true")),
    "get a fencing token for your lock": Row(given="locked", grpc=[log("Fence", token="TOKEN")]),
    "break a lock": Row("break_locks", "locked", http=[f"DELETE {L}/locks?name=k"], grpc=[log("BreakLocks", key=b"k")],
                        clog=on_log("key unlock k")),
    "list the locks": Row(given="compact", mount=cat("LOG/", "locks"), http=get(L, "/locks"), grpc=[log("ListLocks")],
                          clog=on_log("key locks")),

    "list readers and groups, with their offsets and settings": Row(
        mount=[("ls", "LOG/readers"), *cat(FOLDER, "offset lag skipped delivery keep paused")],
        http=[*get("", f"{L}/readers {R} /v1/groups {T}/groups {G}"),
              *get(R + "/", "offset skipped outcomes handled delivery keep paused")],
        grpc=[log("ListReaders"), topic("LIST_GROUPS"), topic("SHOW_GROUP", group="r")],
        kafka=[(commit.GroupCoordinatorRequest[0], "r"), (commit.OffsetFetchRequest[1], "r", [("LOG", [0])]),
               (admin.ListGroupsRequest[0],), (admin.DescribeGroupsRequest[0], ["r"])],
        clog=[*on_log("reader list", "reader delivery r"), "group list", "group show LOG r",
              # This one finds nothing to change. queue/clog_queue.py tries the rights for its other steps.
              "queue create LOG/r --in-flight 1 --timeout none --retry none --attempts none --keep no"]),
    "create a reader": CREATE,
    "hold a reader": Row(
        mount=cat(FOLDER, "follow pending"), http=[f"POST {R}/next", f"POST {R}/release?ack=HELD"],
        grpc=[reader("ConsumeReader"), log("HoldReader", reader_id="ID", token=7)],
        clog=on_log("read --reader r -n 1")),
    "be a member of a Kafka group": Row(
        kafka=[(group.JoinGroupRequest[0], "r", 10000, "stranger", "consumer", [("range", b"")]),
               (group.SyncGroupRequest[0], "r", 1, "stranger", []), (group.HeartbeatRequest[0], "r", 1, "stranger"),
               (group.LeaveGroupRequest[0], "r", "stranger")]),
    "move a reader, or commit an offset": MOVE,
    "remove a reader": together("plain", REMOVE_READER, Row(kafka=[("delete_offset", "r", "LOG"), commit_at(-1)])),
    "set `keep`": together("plain", reader_flag("keep", True, "keep", "yes"),
                           Row(grpc=[reader("KeepReader", keep=True)])),
    "change a reader that has `keep`": together("keep", MOVE, SKIP, WAKE, DELIVER),
    "remove a reader that has `keep`": together("keep", REMOVE_READER),
    "pause a reader": reader_flag("paused", True, "pause"),
    "resume a reader": reader_flag("paused", False, "resume"),
    "change a paused reader": together("paused", MOVE, SKIP, WAKE, DELIVER, Row(kafka=[commit_at(-1)])),
    "remove a paused reader": together("paused", REMOVE_READER),

    "see `holders`, `failing` and `waiting`": Row(
        given="keep", mount=cat(FOLDER, "holders failing waiting"), http=get(R, "/holders /failing /waiting"),
        grpc=[reader("ListHolders"), reader("ListFailing"), reader("ListWaiting")],
        clog=on_log("reader holders r", "reader failing r", "reader waiting r")),
    "take a record and answer for it": Row(
        mount=cat(FOLDER, "take"),
        http=[f"POST {R}/take",
              *(f"POST {R}/{word}?receipt=TAKEN" for word in ("ok", "working", "release", "retry", "fail"))],
        grpc=[reader("Work", take=1)]),
    "skip a record": SKIP,
    "wake records": WAKE,
    "set a reader's delivery": delivery(DELIVERY, in_flight=2, retry_ns=10**9, delay_ns=10**9),
    "set `dead_letter` or `attempts`": delivery(DEAD_LETTER, attempts=2, dead_letter="log"),
    "redrive dead letters": Row("redrive", "dead_letter", http=[f"POST {R}/redrive"], grpc=[reader("Redrive")],
                                clog=on_log("reader redrive r")),

    "change the access list and the tokens": Row(
        "set", mount=[("create", "acl", "RULES")],
        http=["PUT /v1/acl RULES", "DELETE /v1/acl", 'POST /v1/tokens {"name":"t","grants":["read"]}',
              "DELETE /v1/tokens/t"],
        grpc=[("Command", {"kind": SET, "key": "acl", "setting": b"p, a, b, read"})],
        clog=["acl set -", "acl unset", "token create t --grant read", "token revoke t"]),
}
