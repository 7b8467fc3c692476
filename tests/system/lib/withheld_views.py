"""A cluster in which nothing is zero, empty or healthy, users with narrow rights, and what they see of it.

A view is DENIED, or a value like JSON in which an object's list "withheld" names its marked fields.
"""

import ctypes
import errno
import json
import os
import re
import subprocess
import tempfile
import time

import jwt
import stubs
from cluster import ClusterTest, clog
from kafka_raw import Raw
from kafka.protocol.commit import OffsetCommitRequest
from member import mounts, read
from wait import until

DENIED = "denied"
GRANTS = {"admin": "*, *", "producer": "orders, produce", "reader": "orders, read", "consumer": "orders, consume",
          "monitor": "log, observe", "shipper": "*, produce", "stranger": None}
NARROW = [name for name in GRANTS if name != "admin"]
UIDS = {name: 61200 + i for i, name in enumerate(GRANTS)}
LOGS = ("log", "orders", "secret")
CHANGING = {"age_ms", "span_ms", "samples"}  # from one look to the next
METRICS = re.compile(r"clog_(health|ready|members|peer_(up|lag)|first_|next_|stream_|logs?[ _]|kept_|reader(?!_age))")


def faults(seen, truth, path=""):
    """Where a view differs from the truth without saying so."""
    if seen in (DENIED, "withheld", "?", "dead_letter=?") or (path.endswith(".dead") and seen in (None, "-1")):
        return []
    if isinstance(seen, dict) and isinstance(truth, dict):
        marked = seen.get("withheld", [])
        checks = {key: marked_faults if key in marked else faults for key in {*seen, *truth} - CHANGING - {"withheld"}}
        return [fault for key in checks for fault in checks[key](seen.get(key), truth.get(key), f"{path}.{key}")]
    if isinstance(seen, list) and isinstance(truth, list) and len(seen) == len(truth):
        return [fault for i, pair in enumerate(zip(seen, truth)) for fault in faults(*pair, f"{path}[{i}]")]
    return [] if seen == truth else [f"{path}: {seen!r} in place of {truth!r}"]


def marked_faults(seen, truth, path):
    """A marked field may be blank, and a marked list may lack rows. What they do show must be true."""
    if isinstance(seen, list):
        return [f"{path}: the row {row!r} is wrong" for row in seen if all(faults(row, true) for true in truth)]
    return faults(seen, truth, path) if seen else []


def marking(view, *keys):
    return view | {"withheld": [*view.get("withheld", []), *keys]} if keys else view


def of_metrics(text):
    samples = dict(line.rsplit(" ", 1) for line in text.splitlines() if METRICS.match(line))
    return marking({"rows": sorted(samples.items())}, *["rows"] * ("\nclog_withheld{" in text))


def of_file(path):
    """The content of a file or folder, and a file's size."""
    try:
        if os.path.isdir(path) or path.endswith("/"):
            return sorted(os.listdir(path))
        text = read(path).decode()
        if path.endswith("/metrics"):
            return of_metrics(text)
        if re.search(r"/(records|keys)/", path):
            return [text, os.stat(path).st_size, {name: os.getxattr(path, name) for name in os.listxattr(path)}]
        return [text, os.stat(path).st_size] if path.endswith("/stream") else text.split()
    except OSError as error:
        return DENIED if error.errno == errno.EACCES else errno.errorcode[error.errno]


def files_of(log):
    names = "first next retention compact stream locks records/ records/1 parts/ keys/ keys/k readers/ readers/billing/"
    of_reader = "offset lag skipped delivery holders failing waiting paused keep"
    return [f"{log}/{name}" for name in names.split() + ["readers/billing/" + name for name in of_reader.split()]]


CLUSTER_FILES = ["cluster/", "status/health", "status/metrics", "status/term", "status/level",
                 *(f"cluster/n{i}/{name}" for i in (1, 2, 3)
                   for name in "id address role state match lag version".split())]
FILES = [name for log in LOGS for name in files_of(log)] + CLUSTER_FILES


class Furnished(ClusterTest):
    """n1 leads, and n3 is down. Each of LOGS has records, keys, the reader billing, and the Kafka group of its name."""

    certificates = False
    election_ms = 3000
    limit_s = 170

    def add_member(self, number, *more):
        if number == 1:
            self.keys = self.enterContext(tempfile.TemporaryDirectory(prefix="clog-keys."))
            self.key = jwt.Key(self.keys + "/private", self.keys + "/first.pem")
        host = f"{self.net}.{number}"
        return super().add_member(number, "--grpc", host + ":8400", "--http", host + ":7480", "--kafka", host + ":9092",
                                  "--jwt-keys", self.keys, "--allow-other", "--mode", "0666", *more)

    def setUp(self):
        super().setUp()
        self.host = self.net + ".1"
        os.chmod(self.member.folder, 0o755)
        self.tokens = {name: self.key.sign("first", {"sub": name, "aud": "clog", "exp": int(time.time()) + 86400})
                       for name in GRANTS}
        for name, token in self.tokens.items():
            with open(os.open(f"{self.member.folder}/{name}.token", os.O_WRONLY | os.O_CREAT, 0o600), "w") as file:
                file.write(token)
        self.shell("mkdir mnt/orders mnt/secret mnt/failed && echo letter >> mnt/failed/append")
        for log in LOGS:
            self.furnish(log)
        self.set_rights(GRANTS)
        self.members[2].stop()
        self.shell("echo letter >> mnt/failed/append")
        until(lambda: b"n3 cannot be reached" in read(self.member.path("status/health")), 60, "n3 is missed")

    def furnish(self, log):
        self.shell(f"cd mnt/{log} && echo early >> append && echo 1 > first && echo age=30d > retention && "
                   "mkdir readers/billing && echo attempts=3 dead_letter=failed > readers/billing/delivery && "
                   "echo 1 > compact && for i in 1 2 3; do echo $i > keys/k; done")
        kafka = Raw(self.host)
        self.addCleanup(kafka.close)
        commit = OffsetCommitRequest[2]("of-" + log, -1, "", -1, [(log, [(0, 2, "")])])
        until(lambda: kafka.ask(commit).topics[0][1][0][1] == 0, 60, "the group has an offset")

    def set_rights(self, grants):
        with open(self.member.folder + "/rules", "w", encoding="ascii") as file:
            file.writelines(f"p, {subject}, {grant}\n" for name, grant in grants.items() if grant
                            for subject in (f"jwt:{name}", f"user:{UIDS[name]}"))
        self.shell("cp rules mnt/acl")

    def compare(self, look, questions, users=NARROW):
        """Fails unless look(user, question) is truthful for all of them. Returns the views by user and question."""
        views, found = {}, []
        for question in questions:
            for _ in range(5):  # the truth may change meanwhile, as a follower's progress does
                truth = look("admin", question)
                seen = {user: look(user, question) for user in users}
                wrong = [f"{user}: {question}{fault}" for user in users for fault in faults(seen[user], truth)]
                if not wrong or not faults(look("admin", question), truth):
                    break
            self.assertNotIn(truth, (DENIED, *errno.errorcode.values()), question)
            self.assertNotIn("withheld", repr(truth), question)
            found += wrong + [f"{user}: {question} names a hidden log" for user in {*users} - {"monitor", "shipper"}
                              if "secret" in repr(seen[user]) and "secret" not in str(question)]
            views |= {(user, question): view for user, view in seen.items()}
        if found:
            self.fail("\n" + "\n".join(found))
        return views

    # ---- Ways to look ----

    def target(self, user):
        return ["--server", self.host + ":8400", "--token-file", user + ".token"]

    def by_clog(self, user, command, program=None, terminal=""):
        target = [] if "--mount" in command else self.target(user)
        ended = subprocess.run([program or clog(), *target, *command.replace("USER", user).split()], check=False,
                               cwd=self.member.folder, capture_output=True, text=True, timeout=120,
                               env=os.environ | ({"CLOG_TERMINAL": terminal} if terminal else {}))
        if ended.returncode != 0:
            return DENIED if re.search("lacks the right|has no right|ermission denied", ended.stderr) else ended.stderr
        rows = [json.loads(line) if "--json" in command else re.sub(r" \d+[sm]\b", " AGE", line).split()
                for line in ended.stdout.splitlines()]
        return marking({"rows": rows}, *["rows"] * ("withheld" in ended.stderr))

    def mount_for(self, user, program=None):
        """The folder of a clog mount with the user's token."""
        folder = f"{self.member.folder}/{user}"
        if not mounts(folder):
            self.spawn([program or clog(), *self.target(user), "mount", folder], stderr=subprocess.DEVNULL)
            until(lambda: mounts(folder), 60, "clog has mounted")
        return folder

    def by_clog_mount(self, user, name):
        return self.of_mount(self.mount_for(user), name)

    def by_mount(self, user, name):
        libc = ctypes.CDLL(None)
        libc.setfsuid(UIDS[user])
        try:
            return self.of_mount(self.member.mount, name)
        finally:
            libc.setfsuid(0)

    def of_mount(self, folder, name):
        view = of_file(f"{folder}/{name}")
        # A creation begins with the same lookup, so a producer must find no key. The folder tells it why.
        return of_file(f"{folder}/{os.path.dirname(name)}/") if view == "ENOENT" and "/keys/k" in name else view

    def client(self, user):
        client = stubs.Client(self.host + ":8400")
        self.addCleanup(client.close)
        return client, {"timeout": 60, "metadata": [("authorization", "Bearer " + self.tokens[user])]}
