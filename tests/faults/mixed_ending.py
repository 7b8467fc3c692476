"""What is done with a log of mixed.py once its writers have ended, so that its state can be compared exactly."""

import contextlib
import errno
import json
import os
import shutil
import subprocess
import time

import keys_check
from features import AGE_S, ENDINGS, effective
from keys_client import Mount
from machine import GRPC_PORT, HTTP_PORT, run
from mixed_user import STUCK_S, WORK, User, decode, name_of
from wait import stretched


class Ending(User):
    restored = None  # the places of a restored member, while the user talks to that

    def where(self, kind):
        return (self.restored or {}).get(kind) or super().where(kind)

    def drain(self):
        """The consumers get to the end. The last record removes a secret."""
        if self.has("pause"):
            self.ask("PUT", f"{WORK}/paused", False)
        self.secret = self.surely("put", "secret").value
        end = self.surely("remove", "secret").version + 1
        self.await_workers(end)
        if self.has("group"):
            self.insist(lambda: any(one["name"] == self.log and one["offset"] >= end
                                    for one in self.ask("GET", "readers")["readers"]), "the group gets to the end")
        self.look()
        self.event("drained", end, self.ask("GET", f"{WORK}/skipped"))

    def note_letters(self):
        for letter in self.rows("GET", f"{self.dead}/records"):
            headers = {header["name"]: decode(header["value"]) for header in letter["headers"]}
            data = decode(letter["value"])
            self.event("dead", int(headers["clog.offset"]), name_of(data), len(data))

    def audit(self):
        paths = [f"{self.folder}/{name}" for name in os.listdir(self.folder) if name.endswith(".history")]
        for key in {one.key for path in paths for one in keys_check.load(path)} if self.has("compact") else ():
            self.surely("get", key)

    def records(self):
        """By offset, with the kept ones."""
        rows = map(json.loads, self.clog("--log", self.log, "read", "--kept", "--json").splitlines())
        return {row["offset"]: {**row, "value": name_of(decode(row["value"]))} for row in rows}

    def expires(self):
        return self.has("age", "bytes") and (self.has("expire_keys") or not self.has("compact"))

    def end(self):
        self.confirm_settings()
        self.audit()
        self.try_refusals(self.conflicting_commands(), self.state)
        if self.has("compact") and self.has("passes") and not self.has("whole_parts"):  # which spares the last part
            self.forget_secret()
        for role in filter(self.has, ("backup", "log_backup")):
            self.restore(role)
        for feature in ENDINGS:
            if feature in effective(self.features):
                getattr(self, feature)()
                self.event("used", feature)

    def forget_secret(self):
        if self.has("idle_reader"):
            self.ask("PUT", "readers/idle/offset", self.look()["next_offset"])
        self.insist(self.run_pass, "a pass is done")
        found = [offset for offset, row in self.records().items() if row["value"] == self.secret]
        self.event("compared", "secret_survives", "after a removal and a forced pass", {"its records": []},
                   {"its records": found})

    # Conditions that outlive their log

    def mount(self):
        return Mount(self.dice.choice(self.where("mount")), None, self.log)

    def write_lock(self):
        """Gives the condition for that value which a program would remember: its tag, or without tags its version."""
        def condition(mount):
            with mount.folder() as folder, open(os.open("lock", os.O_RDONLY, dir_fd=folder), "rb") as file:
                tagged = "user.clog.tag" in os.listxattr(file.fileno())
                return int(os.getxattr(file.fileno(), "user.clog.tag" if tagged else "user.clog.offset"))

        def attempt():
            self.event("sent", time.monotonic_ns(), len('"mine"'), "unknown")
            try:
                self.once("PUT", "keys/lock", "mine")
                return [condition(self.mount())]
            except OSError as error:
                if error.errno not in (errno.EDQUOT, errno.ENOENT):  # the value may have expired already
                    raise
            return None
        return self.insist(attempt, "a lock is written and read")[0]

    def try_old_condition(self, condition, where):
        """Another value of the key is at the same offset now."""
        self.write_lock()
        with contextlib.suppress(FileExistsError):
            self.insist(lambda: [self.mount().put("lock", condition, b"stale")], "a conditional write is answered")
            self.event("failed", "old_version_wins", f"lock@{condition} has replaced another value {where}")

    # Restores

    @contextlib.contextmanager
    def restoring(self, role):
        """The user talks to a member that was restored from the role's backup."""
        folder, host = f"{self.folder}/restored", f"127.0.1.{int(self.log[-3:]) + 1}"
        os.makedirs(f"{folder}/mnt")
        run(self.where("clog"), "restore", f"{self.folder}/{role}", f"{folder}/data", "--name", "restored", "--cluster",
            "faults", *(["--log", self.log] if role == "log_backup" else []))
        places = {"http": f"{host}:{HTTP_PORT}", "grpc": f"{host}:{GRPC_PORT}", "mount": f"{folder}/mnt"}
        with open(f"{self.folder}/said", "ab") as said:
            member = subprocess.Popen([self.where("clogd"), "--data", f"{folder}/data", "--name", "restored", "--tls",
                                       f"{self.folder}/../tls", *(f"--{kind}={at}" for kind, at in places.items())],
                                      stdout=said, stderr=said)
        self.restored = {kind: [at] for kind, at in places.items()}
        self.leave()
        yield
        member.terminate()
        assert member.wait(stretched(STUCK_S)) == 0, "the restored member has failed"
        self.restored = None
        self.leave()
        run("chattr", "-i", f"{folder}/mnt")
        shutil.rmtree(folder)

    def contents(self, role):
        """What a restore must keep."""
        state = self.state() if role == "backup" else {**self.settings(), "readers": self.readers()}
        if self.has("compact") and not self.expires():
            state["keys"] = {one["name"]: [one["version"], one["size"], one["time"]]
                             for one in self.ask("GET", "keys")["keys"]}
        return {**state, "records": self.records(), "next": self.ask("GET", "")["next_offset"],
                "place": self.ask("GET", WORK)["offset"], "compression": self.ask("GET", "/v1/compression")}

    def restore(self, role):
        self.back_up(role)
        expected = self.contents(role)
        lost = self.write_lock() if self.has("compact") else None
        with self.restoring(role):
            found = self.contents(role)
            first = self.ask("GET", "")["first_offset"]
            if lost is not None:
                self.try_old_condition(lost, "after a restore")
        if self.has("age", "bytes", "cap"):  # both clusters go on trimming
            first = max(first, self.look()["first_offset"])
            for state in (expected, found):
                state["place"] = max(state["place"], first)
                state["records"] = {offset: row for offset, row in state["records"].items() if offset >= first}
        self.event("compared", "restore_differs", f"restored from the {role}", expected, found)

    # Endings

    def partitions(self):
        self.ask("PUT", f"/v1/topics/{self.log}?partitions=2")
        self.event("compared", "partition_differs", "a new partition", self.settings(),
                   self.settings(f"/v1/logs/{self.log}@1"))

    def compact_off(self):
        """The keys must come back, although retention has had its turn meanwhile, which another log shows."""
        witness = f"/v1/logs/{self.log}.witness"
        self.ask("PUT", "compact", False)
        if self.has("age", "bytes"):
            self.create(witness)
            self.ask("PATCH", f"{witness}/retention", {"seconds": AGE_S if self.has("age") else 1})
            self.ask("POST", f"{witness}/records", ["eA=="])
            self.insist(lambda: self.ask("GET", witness)["first_offset"], "retention trims another log")
        self.ask("PUT", "compact", True)
        self.audit()

    def replace_log(self):
        """A new log of the same name inherits nothing."""
        self.remove(f"/v1/topics/{self.log}?force=true")
        self.create("")
        self.event("compared", "inherited", "a log that was created again", [self.settings(self.dead), {}, {}],
                   [self.settings(), self.readers(), self.records()])
        self.ask("PUT", "compact", True)

    def recreate(self):
        self.replace_log()
        condition = self.write_lock()
        self.replace_log()
        self.try_old_condition(condition, "in a log that was created again")
