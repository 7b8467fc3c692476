"""The ways of docs/guide/writing.md to repeat an append that timed out leave one record: the page's own script with
an id, and its steps for a conditional append in the mount, with clog and over HTTP."""

import os
import re
import subprocess
import sys

import search_path  # noqa: F401
import cluster
from member import main, read
from wait import until

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "../..", "docs"))
from pages import blocks  # noqa: E402  pylint: disable=wrong-import-position

LARGE = 20000  # bytes of a packet that does not get through
RECORD = "order 17 " + "x" * 3 * LARGE
LOCAL = re.compile(r"127\.0\.0\.1:(8400|8080)")
# Each script takes the record as its last word.
SHOWN, = [block for place, block in blocks("docs/guide/writing.md") if place == "member" and "append_once()" in block]
BY_ID = SHOWN.rpartition("\n")[0] + "\nappend_once mnt/log"
BY_MOUNT = """
append_once() {
  local n found
  n=$(cat mnt/log/next) || return
  until echo "$1" | dd of="mnt/log/records/$n" conv=excl bs=1M iflag=fullblock status=none; do
    found=$(cat "mnt/log/records/$n") || { sleep 1; continue; }
    [ "$found" != "$1" ] || break
    n=$(cat mnt/log/next) || return
  done
  echo "$n"
}
append_once"""
BY_CLOG = """
next() { clog status | awk '$1 == "next" { print $2; found = 1 } END { exit !found }'; }
append_once() {
  local n found
  n=$(next) || return
  until echo "$1" | clog append --at "$n"; do
    found=$(clog read "$n") || { sleep 1; continue; }
    [ "$found" != "$1" ] || { echo "$n"; break; }
    n=$(next) || return
  done
}
append_once"""
BY_HTTP = """
cat > append_once.py <<'END'
import json, sys, time, urllib.error, urllib.request

def call(path, body=None, headers={}):
    request = urllib.request.Request("http://127.0.0.1:8080/v1/" + path, body, headers)
    try:
        with urllib.request.urlopen(request) as answer:
            return answer.status, answer.read()
    except urllib.error.HTTPError as error:
        return error.code, error.read()
    except OSError as error:                                # the connection broke
        return 0, str(error).encode()

def append_once(record):
    offset = json.loads(call("status")[1])["next_offset"]
    while True:
        status, answer = call("records", record, {"Content-Type": "application/octet-stream",
                                                  "Clog-Expected-Offset": str(offset)})
        if status == 201:
            return offset
        print(status, answer.decode(), file=sys.stderr)
        status, found = call(f"records/{offset}")
        if status == 200 and found == record:               # an earlier try is there
            return offset
        if status == 200:                                   # another writer's record is there
            offset = json.loads(call("status")[1])["next_offset"]
        else:                                               # not known yet
            time.sleep(1)

print(append_once(sys.argv[1].encode()))
END
python3 append_once.py"""


class ExactlyOnce(cluster.ClusterTest):
    """Three members, between which large records get lost and small ones do not."""

    certificates = False
    limit_s = 90

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.{number}:8400", "--http", f"{self.net}.{number}:8080",
                                  *more)

    def cut(self, *members):
        """Loses large packets to these members."""
        hosts = ", ".join(f"{self.net}.{member.name[1:]}" for member in members)
        rules = (f"add table ip cut\nadd chain ip cut input {{ type filter hook input priority 0; }}\n"
                 f"add rule ip cut input ip daddr {{ {hosts} }} tcp dport {cluster.PORT} ip length > {LARGE} drop\n")
        self.run_program(["nft", "-f", "-"], rules.encode())

    def begin_recipe(self, member, script, words):
        """Runs a recipe at a member until it complains of a time-out, which it is to get over."""
        environment = {key: value for key, value in os.environ.items() if not key.startswith("CLOG_")}
        host = f"{self.net}.{member.name[1:]}"
        environment["CLOG_SERVER"] = host + ":8400"
        environment["PATH"] = os.path.dirname(cluster.clog()) + ":" + environment["PATH"]
        with open(member.folder + "/complaint", "wb") as complaint:
            child = self.spawn(["bash", "-c", LOCAL.sub(rf"{host}:\1", script) + f' "{RECORD}"'], cwd=member.folder,
                               stdout=subprocess.PIPE, stderr=complaint, env=environment)
        until(lambda: words in read(member.folder + "/complaint"), 60, f"it says {words}")
        return child

    def finish_recipe(self, child, other=()):
        """The network is whole again: the record gets there, once, beside those of others."""
        self.run_program(["nft", "delete", "table", "ip", "cut"])
        offset = int(child.communicate(timeout=60)[0].split()[0])
        self.assertEqual(child.returncode, 0)
        self.wait_for_equal_logs()
        for member in self.members:
            lines = read(member.path("log/stream")).decode().splitlines()
            self.assertEqual(sorted(lines), sorted([RECORD, *other]))
            self.assertEqual(lines[offset], RECORD)

    def run_at_a_follower(self, script):
        follower = next(member for member in self.members if member is not self.leading())
        self.cut(follower)
        child = self.begin_recipe(follower, script, b"Connection timed out")
        self.assertEqual(read(self.leading().path("records/0")).decode(), RECORD + "\n")
        self.finish_recipe(child)

    def test_a_shell_at_a_follower_whose_record_got_there(self):
        self.run_at_a_follower(BY_MOUNT)

    def test_the_same_with_an_id(self):
        self.run_at_a_follower(BY_ID)

    def test_a_program_over_http_whose_offset_another_writer_took(self):
        leader = self.leading()
        others = [member for member in self.members if member is not leader]
        self.cut(*others)
        child = self.begin_recipe(leader, BY_HTTP, b"504 ")
        self.shell(f"echo other >> {others[0].mount}/append")
        self.assertEqual(read(others[0].path("records/0")), b"other\n")
        self.finish_recipe(child, ["other"])

    def test_clog_that_gave_up(self):
        self.cut(*self.members)
        child = self.begin_recipe(self.leading(), BY_CLOG, b"unknown")
        self.finish_recipe(child)


if __name__ == "__main__":
    main()
