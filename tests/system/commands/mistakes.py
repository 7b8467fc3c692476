"""A newcomer's mistakes with clog: each message gives the cause and the next step, and that step is safe."""

import contextlib
import os
import re
import shlex
import subprocess

import search_path  # noqa: F401
from backup import AllInterfacesTest
from cluster import clog
from member import main, read

# The command line | its exit status | the cause | the next step
MISTAKES = """
key set a b | 2 | unknown command 'key set' | 'key put'
key del a | 2 | 'key del' | 'key remove'
put a b | 2 | unknown command 'put' | 'key put'
create orders | 2 | unknown command | 'log create' or 'reader create'
ls | 2 | unknown command | 'log list'
cat orders | 2 | unknown command | (did you mean 'read'?)
publish | 2 | unknown command | 'append'
start | 2 | unknown command | clogd --help
umount mnt | 2 | unknown command | 'umount DIR'
sing | 2 | unknown command | lists the commands
--json status | 2 | unknown option | go after its name
--host n1 status | 2 | unknown option | --server
--tls status | 2 | missing command | next word
log | 2 | missing subcommand | list, create, compact, remove
log orders | 2 | unknown command 'log orders' | list, create
log rename a b | 2 | 'log rename' | --json
topic describe orders | 2 | 'topic describe' | 'topic show'
reader seek orders/r 0 | 2 | 'reader seek' | 'reader move'
member add n2 | 2 | 'member add' | --join
queue push jobs x | 2 | 'queue push' | clog append
acl add alice | 2 | 'acl add' | clog acl show > FILE
cluster status | 2 | 'cluster status' | 'clog status'
log create | 2 | missing NAME | clog log create NAME
log create a b | 2 | unexpected argument 'b' | clog log create NAME
log create --name a | 2 | unknown option '--name' | clog log create NAME
log create --log a | 2 | does not accept --log | clog log create NAME
log create a --force | 2 | does not accept --force | clog log create NAME
log create a --age 1d | 2 | unknown option | clog retain LOG
topic create a 3 | 2 | unexpected argument '3' | --partitions N
topic trim orders | 2 | missing --all | clog topic retain
group show orders | 2 | too few arguments | TOPIC GROUP
token create a read | 2 | unexpected argument 'read' | --grant
retain orders 7d | 2 | unexpected argument '7d' | --age TIME
retain orders --ttl 7d | 2 | unknown option | --age
retain orders --age | 2 | needs a value | --age TIME
trim orders 7d | 2 | invalid offset | clog help retain
restore copy | 2 | too few arguments | the data folder to create
tail -20 | 2 | unknown option '-2' | -n N
tail --topic orders | 2 | unknown option | --log NAME
tail -s n1 | 2 | unknown option '-s' | --server
read orders --from-beginning | 2 | unknown option | 0..
read --log orders | 2 | missing OFFSET | 'clog read orders 0..'
read orders 1 3 | 2 | unexpected argument '3' | 5..9
read orders/r | 2 | invalid log name | --reader LOG/NAME
reader create orders r | 2 | invalid position 'r' | write orders/r
trim orders --age 7d | 2 | unknown option | clog retain LOG --age
stop | 2 | unknown command | SIGTERM
reader pause orders r | 2 | unexpected argument 'r' | write orders/r
reader delivery orders/r --timeout 5m | 2 | unknown option | --change timeout=5m
key put cfg a b | 2 | unexpected argument 'b' | --log
key lock a true | 2 | missing '--' | -- COMMAND
key lock a -- no-such-program | 127 | cannot run | check its path
append --log orders 'hello world' | 1 | No such file | clog append --log orders
append --log orders hello world | 2 | unexpected argument | echo TEXT
append orders | 1 | No such file | --log orders
append . | 1 | Is a directory | name a file
append --due 9am | 2 | time of day | 09:00
append --due 'tomorrow 9am' | 2 | time of day | 09:00
append --due 2027/01/02 | 2 | a date | YYYY-MM-DD
append --log orders --at 1 | 1 | nothing was appended | already exists at offset 1
append --log orders --at 9 | 1 | ends before | clog status orders
append --log ordres | 1 | no such log | clog log list
read orders 0 | 1 | was trimmed | from that offset
read 2 | 1 | does not exist yet | this is the default log
read --reader r | 1 | 'log' has no reader | clog reader list --all
trim orders 9 | 1 | past the end | clog status orders
log create orders | 1 | already exists | another name
log remove orders | 1 | not empty | --force, which deletes
log compact orders | 1 | not compacted | name a compacted log
reader create orders/r | 1 | already exists | clog reader list orders
key get a | 1 | not compacted | instead of 'log' with --log
key get b --log cfg | 3 | no such key | clog key list --log cfg
key put a 2 --log cfg --if-absent | 4 | at version 0 | --with-version
key unlock a --log cfg | 3 | nobody holds | clog key locks --log cfg
topic show none | 1 | does not exist | clog topic list
topic remove orders | 1 | not empty | deletes its records
group show orders none | 1 | has no group | clog group list
transfer n9 | 1 | no such member | clog member list
member remove n1 | 1 | still needs | it is the last voter
token revoke none | 1 | no such token | clog token list
token create t --grant read | 1 | already exists | another name
token create u --grant read --out token | 1 | already exists | another path
--token-file token append | 1 | lacks the right | --grant
--token-file none status | 1 | No such file | contains the token
--token-file old status | 1 | was revoked | clog token create
--tls none status | 1 | No such file | clog cert client
--tls admin status | 1 | does not use TLS | check --server
--server 8400 status | 2 | missing host | localhost:8400
--server HOST:7480 status | 1 | serves HTTP | --grpc
--server http://HOST:7480 status | 2 | invalid server | --grpc
acl set - | 1 | line 1 | p, alice, orders, produce
acl set /dev/null | 1 | is empty | every certificate all rights
cert init ca | 1 | already exists | another folder
cert client admin a --out a | 1 | No such file | the CA's folder
backup admin | 1 | not a backup | empty folder
restore admin new | 1 | not a backup | data folder second
verify admin | 1 | not a member's | --data
"""


class Mistakes(AllInterfacesTest):
    count = 1

    def setUp(self):
        super().setUp()
        self.host = f"{self.net}.1"
        self.enterContext(contextlib.chdir(self.member.folder))

    def test_each_message_has_the_cause_and_the_next_step(self):
        for words in ("log create orders", "append --log orders --lines", "trim orders 1", "reader create orders/r",
                      "log create cfg --compact", "key put a 1 --log cfg", "token create t --grant read --out token",
                      "token create old --grant read --out old", "token revoke old", "cluster init first"):
            self.clog(*words.split(), feed=b"a\nb\nc\n")
        before = self.clog("log", "list", "--json")
        advised = set()
        for row in MISTAKES.strip().splitlines():
            words, status, cause, step = row.split(" | ")
            with self.subTest(words):
                self.clog(*shlex.split(words.replace("HOST", self.host)), status=int(status), feed=b"x")
                self.assertRegex(self.complaint, f"{re.escape(cause)}.*{re.escape(step)}")
                advised.update(re.findall(r"'clog ([a-z0-9 ./-]+)(?<! -f)'", self.complaint))
        for words in advised:  # whatever can be copied from a message as it stands
            subprocess.run([clog(), *words.split()], env=os.environ | {"CLOG_SERVER": self.host}, input=b"",
                           capture_output=True, timeout=60, check=False)
        self.assertEqual(self.clog("log", "list", "--json"), before)

    def test_a_person_hears_of_a_wrong_port_while_clog_waits(self):
        for port in 9092, 7400:
            with subprocess.Popen([clog(), "--server", f"{self.host}:{port}", "status"], stderr=subprocess.PIPE,
                                  env=os.environ | {"CLOG_TERMINAL": "1"}) as child:
                line = child.stderr.readline()
                child.kill()
            self.assertRegex(line, b"waiting up to .* closed the connection immediately; use the port of .*--grpc")

    def test_a_new_client_has_settings_which_apply_to_a_host_without_a_port(self):
        self.clog("cluster", "init", "first", "second:7500")
        self.clog("cert", "client", "ca", "alice", "--out", "clog")
        self.assertIn(b'tls: .\nserver: "first:8400,second:8500"\n', read("clog/config.yaml"))
        self.clog("--server", self.host, "status")
        done = subprocess.run([clog(), "--server", self.host, "status"], capture_output=True, timeout=60, check=False,
                              env=os.environ | {"XDG_CONFIG_HOME": os.getcwd()})
        self.assertIn(b":8400: the peer does not use TLS", done.stderr)

    def test_long_cells_widen_their_columns(self):
        for name in "a", "b" * 63:
            self.clog("token", "create", name, "--grant", "produce,read,consume,observe,admin")
            os.makedirs(f"fake/cluster/{name}")
            with open(f"fake/cluster/{name}/address", "w", encoding="ascii") as file:
                file.write(f"{name}:7400\n")
        for words in "token list", "member list --mount fake":
            lines = self.clog(*words.split()).splitlines()
            self.assertEqual((len(lines), len({line.rindex(b" ") for line in lines})), (3, 1), lines)


if __name__ == "__main__":
    main()
