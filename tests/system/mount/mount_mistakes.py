"""Each mistake on a mount leaves its cause and the next step in status/errors, and that step works."""

import os

import search_path  # noqa: F401
import member
import users
from cluster import clog
from member import read
from mount_later import Mounts
from wait import until

SHOP = """mkdir orders cfg plain orders/readers/r; echo yes > cfg/compact; echo blue > cfg/keys/colour
          for i in 0 1 2; do echo $i >> orders/append; done; echo 1 > orders/first"""
# The mistake, a pattern for the last line, and a script that follows its advice.
MISTAKES = [
    ("echo x >> orders/stream", "orders/stream: this file is read-only; .*'append'", "echo x >> orders/append"),
    ("echo x >> orders/apend", "orders/apend: cannot create a file here.*'append'", "cat orders/help"),
    ("echo x >> ordres/append", "ordres: no such log; .*mkdir", "mkdir ordres; echo x >> ordres/append"),
    ("touch app.log", "app.log: cannot create a file at the top .*mkdir", "mkdir app.log"),
    ("cat help", r"help: no such log; .*\.help", "cmp .help status/help; mkdir help"),
    ("cat orders/tail", "orders/tail: a log has no such file; .*'follow'", ""),
    ("mkdir orders/eu", "orders/eu: cannot create a folder here; .*at the top", ""),
    ("mv orders sales", "orders: cannot rename a log; .*'cat OLD/stream > NEW/lines'",
     "mkdir sales; cat orders/stream > sales/lines; cmp orders/stream sales/stream"),
    ("mv orders/lines orders/lines.1", "orders/lines: cannot rename this file; .*use 'buffered'",
     "mv orders/buffered orders/buffered.1"),
    ("rm sales/stream", "sales/stream: a log's own files .*for good, run 'cat next > first'", ""),
    ("rmdir sales", "sales: the log is not empty; .*for good", "(cd sales; cat next > first); rmdir sales"),
    ("rmdir status", "status: this is a fixed part", ""),
    ("rm orders/retention", "orders/retention: cannot remove a setting; write 'all'", "echo all > orders/retention"),
    ("ln -s orders o", "o: cannot create links", ""),
    ("mkfifo orders/p", "orders/p: cannot create pipes", ""),
    ("chmod 777 orders", "orders: cannot change the mode.*--mode", ""),
    ("echo 99 > orders/first", "orders/first: the offset is past the end .*deleted for good", ""),
    ("truncate -s 0 orders/stream", "orders/stream: this file is read-only; .*for good.*'first'", ""),
    ("echo retry=3 > orders/readers/r/delivery", "orders/readers/r/delivery: .*'attempts' is the number", ""),
    ("echo age=7d > orders/retention; echo size=1GB > orders/retention", "orders/retention: invalid .*use '>>'",
     "echo bytes=1GB >> orders/retention; grep age=7d orders/retention"),
    ("mkdir full; echo age=1h cap=1KB > full/retention; for i in 1 2 3; do seq 200 >> full/append; done",
     "full/append: .*size cap; .*cap=.* with '>>'",
     "echo cap=1MB >> full/retention; seq 200 >> full/append; grep age=1h full/retention"),
    ("echo x > full/due/2h", "full/due: .*before it is due; .*age=.* with '>>'",
     "echo age=1d >> full/retention; echo x > full/due/2h; grep cap= full/retention"),
    ("echo tries=3 > orders/readers/r/delivery", "orders/readers/r/delivery: invalid .*use '>>'", ""),
    ("echo x > orders/due/02.01.2027", "orders/due: .*YYYY-MM-DD", ""),
    ("echo 7 > orders/next", "orders/next: this file is read-only; only appends", ""),
    ("cat orders/records/0", "orders/records/0: the record was trimmed; .*'first'",
     "cat orders/records/$(cat orders/first)"),
    ("cat orders/records/99", "orders/records/99: no record at that offset yet; .*'next'", ""),
    ("cat orders/records/01", "orders/records/01: .*leading zeros", ""),
    ("rm orders/records/1", "orders/records/1: cannot remove a single record; .*for good", ""),
    ("echo x > orders/records/1", "orders/records/1: records cannot be changed", ""),
    ("echo x > orders/records/50", r"orders/records/50: cannot create .*\(set -C\)", ""),
    ("set -C; echo x > orders/records/50", "orders/records: the expected offset is past the end .*'next'",
     "set -C; echo x > orders/records/$(cat orders/next)"),
    ("setfattr -n user.a -v b orders/records/1", "orders/records/1: extended attributes are read-only", ""),
    ("getfattr -n user.a orders/records/1", "orders/records/1: no such extended attribute", ""),
    ("dd if=/dev/zero of=orders/append bs=1M count=1", "orders/append: record too large .*smaller", ""),
    ("cat orders/since/lunch", "orders/since/lunch: .*expected", "cat orders/since/1h"),
    ("cat orders/due/10m", "orders/due/10m: files in due/ can only be written", ""),
    ("cat orders/once/a", "orders/once/a: files in once/ can only be written", ""),
    ("{ echo a; echo b; } > orders/once/a", "orders/once.*: a record must come in a single write.*cp",
     "printf 'a\\nb\\n' > ../order; cp ../order orders/once/b"),
    ("mkdir orders/once/a", "orders/once/a: once/ cannot have folders", ""),
    ("mkdir cfg/keys/db", "cfg/keys/db: keys/ cannot have folders; .*db%2Fhost", "echo x > cfg/keys/db%2Fhost"),
    ("cat cfg/keys/color", "cfg/keys/color: no such key; list keys/", ""),
    ("echo x > cfg/keys/colour@none", "cfg/keys/colour: the key exists.*user.clog.offset",
     "echo x > cfg/keys/colour@$(getfattr --only-values -n user.clog.offset cfg/keys/colour)"),
    ("echo x > cfg/keys/ann@shop@", "cfg/keys/ann.*: invalid condition .*%40", "echo x > cfg/keys/ann%40shop%40"),
    ("echo blue > plain/keys/colour; cat plain/keys/colour", "plain/keys/colour: the log is not compacted.*mkdir",
     "grep blue plain/records/0"),
    ("cat plain/keys/size", "plain/keys/size: the log is not compacted", ""),
    ("flock cfg/keys/colour flock -n cfg/keys/colour true", "cfg/keys/colour: somebody else holds the lock", ""),
    ("cat orders/readers/w/take", "orders/readers/w: no such reader; .*mkdir", ""),
    ("touch orders/readers/w", "orders/readers/w: a reader is a folder; .*mkdir", "mkdir orders/readers/w"),
    ("mv orders/readers/r orders/readers/s", "orders/readers/r: cannot rename a reader",
     "cd orders/readers; mkdir s; cat r/offset > s/offset"),
    ("echo 1 > orders/readers/r/ack", "orders/readers/r/ack: cannot create anything .*'ok'", ""),
    ("echo 0 > orders/readers/r/lag", "orders/readers/r/lag: this file is read-only; .*'offset'", ""),
    ("echo ok > orders/readers/r/take", "orders/readers/r/take: nothing to acknowledge; .*<> FILE",
     "{ cat && echo ok >&0; } <> orders/readers/r/take"),
    ("{ cat; echo retry >&0; echo ok >&0; } <> orders/readers/r/take", "orders/readers/r/take: .*has its answer", ""),
    ("rmdir cfg", "cfg: the log is not empty; .*keys for good, run 'echo no > compact; cat next > first'",
     "(cd cfg; echo no > compact; cat next > first); rmdir cfg"),
    ("mkdir cluster/two", "cluster/two: cannot create anything in cluster/; .*--join", ""),
    ("echo leader > cluster/one/state", "cluster/one/state: this file is read-only; .*'role'", ""),
    ("mkdir gone; exec 3> gone/append; rmdir gone; echo x >&3", r"\?/append: the log .*was removed; open", ""),
]


class AtAMember(Mounts):
    def inside(self, script, *shell, **options):
        return self.sh(f"cd {self.top}; set -e; {script}", *shell, **options)

    def errors(self, *shell):
        return [line.split(" ", 1)[1] for line in self.sh(f"cat {self.top}/status/errors", *shell).splitlines()]

    def test_each_mistake_gets_its_reason_and_the_advice_works(self):
        self.inside(SHOP)
        for mistake, line, remedy in MISTAKES:
            with self.subTest(mistake):
                self.inside(mistake, status=1)
                self.assertRegex(self.errors()[-1], "^" + line)
                self.inside(remedy)

    def test_correct_use_leaves_no_line(self):
        self.inside(SHOP + """; ls -lR > /dev/null; test ! -e .git; cp -p orders/records/1 cfg/keys/a
                    mv cfg/keys/a cfg/keys/b; sed -i s/1/2/ cfg/keys/b; flock cfg/keys/lock rm cfg/keys/b
                    echo x > cfg/keys/c@none; echo x > orders/due/1h; cp orders/records/1 plain/keys/job
                    cp orders/records/1 orders/once/a; { cat && echo ok >&0; } <> orders/readers/r/take""")
        self.assertEqual(self.errors(), [])

    def test_a_name_that_has_appeared_is_not_reported_as_missing(self):
        self.inside("test ! -e log/records/0; echo x >> append; test -e log/records/0")
        self.assertEqual(self.errors(), [])

    def test_a_program_that_polls_for_names_pushes_out_no_refusal(self):
        self.inside("! rm log/stream 2>&-; for i in $(seq 40); do test ! -e log/records/$i; done")
        self.assertEqual([line.split(":")[0] for line in self.errors()],
                         ["log/stream", *(f"log/records/{offset}" for offset in range(37, 41))])

    def test_a_full_list_of_waiting_jobs_says_how_many_it_omits(self):
        def last_row():
            with self.open(flags=os.O_NONBLOCK) as take:
                self.assertIsNone(take.read(9))
            rows = read(self.path("waiting")).decode().splitlines()
            return rows[-1] if len(rows) == 4096 else ""

        for count, end in (4096, ' reason=""'), (7, ' reason="" omitted=7'):
            self.sh(f"seq {count} | {clog()} --server 127.0.0.1:8400 append --lines --due 1d")
            until(lambda: last_row().endswith(end), 60, "the list ends with" + end)
        self.assertRegex(last_row(), "^offset=4095 ")


class AtAClient(AtAMember):
    top = "far"


class Denials(Mounts):
    errors = AtAMember.errors

    def new_member(self, name="one", *options):
        return super().new_member(name, "--allow-other", "--mode", "0666")

    def test_a_chmod_that_would_hide_a_key_gets_a_warning(self):
        self.sh("echo yes > $L/compact; echo x > $L/keys/secret; chmod 644 $L/keys/secret")
        self.assertEqual(self.errors(), [])
        self.sh("chmod 600 $L/keys/secret; chmod 640 $L/keys/secret")
        (line,) = self.errors()
        self.assertRegex(line, "^log/keys: chmod does not make a key private; 'acl'")

    def test_a_denial_names_the_right_even_to_a_user_without_any(self):
        os.chmod(self.member.folder, 0o755)
        self.sh(f"mkdir mnt/orders; echo 'p, user:{users.MATE}, orders, read' > mnt/acl; test ! -e mnt/secret")
        for uid, right in (users.MATE, "produce"), (users.STRANGER, r"\w+"):
            shell = ["setpriv", "--reuid", str(uid), "--regid", str(users.GROUP), "--clear-groups", "bash"]
            self.sh("echo x >> mnt/orders/append", shell, status=1)
            (line,) = set(self.errors(shell))  # some kernels repeat a lookup that was denied
            self.assertRegex(line, f"^orders/append: .* lacks the right '{right}' on the log 'orders'; .*access list")


if __name__ == "__main__":
    member.main()
