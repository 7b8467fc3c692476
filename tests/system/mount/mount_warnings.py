"""A natural mistake that succeeds on a mount says what it did in status/errors, and the correct way says nothing."""

import search_path  # noqa: F401
import member
from cluster import clog
from mount_later import Mounts
from wait import until

SETUP = """mkdir orders plain cfg beats drop drop/readers/r orders/readers/r; echo yes > cfg/compact
            echo yes > beats/compact; echo yes > beats/expire_keys; echo a > beats/keys/a; echo a > beats/keys/b
            echo 1 > beats/first; echo blue > cfg/keys/colour; seq 3 >> orders/lines; ls plain/readers
            $CLOG --server 127.0.0.1:8400 queue create mail > /dev/null; seq 3 >> mail/lines"""
# The correct way, the mistake, and a pattern for its line.
MISTAKES = [
    ("cat mail/stream; { cat && echo ok >&0; } <> mail/readers/workers/take", "head -c 2 mail/readers/workers/follow",
     "mail/readers/workers/follow: .*marks the queue's jobs as done, from offset 1 on"),
    ("head -n 3 orders/readers/r/follow", "printf x >> drop/append; head -c 1 drop/readers/r/follow",
     "drop/readers/r/follow: a record does not end with a newline"),
    ("cat orders/next > orders/readers/r/offset", "echo 1 > orders/readers/r/offset",
     "orders/readers/r/offset: the reader has moved back from offset 3 to 1"),
    ("echo age=7d > orders/retention; echo bytes=1GB >> orders/retention", "echo bytes=2GB > orders/retention",
     "orders/retention: '>' replaces all the settings, so it has removed age"),
    ("echo in_flight=4 > orders/readers/r/delivery; echo timeout=5m >> orders/readers/r/delivery",
     "echo in_flight=8 > orders/readers/r/delivery", "orders/readers/r/delivery: '>' .*removed timeout"),
    ("mkdir timeout-log; echo timeout=5m attempts=3 dead_letter=timeout-log > drop/readers/r/delivery",
     "echo attempts=4 dead_letter=timeout-log > drop/readers/r/delivery", "drop/readers/r/delivery: .*removed timeout"),
    ("echo bytes=1GB age=7d > drop/retention; echo bytes=1GB age=none > drop/retention; echo age=7d >> drop/retention",
     "echo 'bytes=2GB # more storage' > drop/retention", "drop/retention: '>' .*removed age"),
    *((f"exec 3<> plain/{name}; cat <&3; cat plain/stream", f"! grep ERROR plain/{name}", f"plain/{name}: .*'stream'")
      for name in ("append", "lines", "buffered")),
    ("echo x >> plain/append; cat plain/parts/*", "cat orders/parts/*", "orders/parts: .*'whole_parts'"),
    ("head -c 65536 /dev/zero > ../piece; cp ../piece plain/append",
     "dd if=/dev/zero of=plain/append bs=64K count=2 status=none", "plain/append: .*in pieces"),
    ("echo job > drop/keys/1001", "set -C; echo job > drop/keys/1002", "drop/keys/1002: 'set -C' guards nothing"),
    ("echo x > cfg/keys/host", "echo x > plain/keys/host", "plain/keys/host: .*makes no key"),
    ("touch cfg/keys/new; touch cfg/keys/colour", "false > cfg/keys/colour || :",
     "cfg/keys/colour: the key is now empty"),
    ("{ echo a; echo b; } > cfg/keys/list", "{ echo a; echo x > /dev/null; echo b; } > cfg/keys/list",
     "cfg/keys/list: a part of the value was stored"),
    ("touch beats/keys/b; touch -c beats/keys/a", "touch beats/keys/a", "beats/keys/a: .*created without a value"),
    ("flock cfg/keys/lock true", "flock orders/append true", "orders/append: flock on this file excludes nobody"),
    ("echo no > plain/compact", "echo no > cfg/compact", "cfg/compact: .*keys"),
    ("{ echo 'p, user:0, *, *'; echo 'p, bob, *, read'; } > acl",
     "{ echo 'p, user:0, *, *'; echo x > /dev/null; echo 'p, bob, *, read'; } > acl",
     "acl: a part of the list was applied"),
]


class AtAMember(Mounts):
    def errors(self):
        return [line for line in self.sh(f"cat {self.top}/status/errors").splitlines() if ": no such key" not in line]

    def lines_after(self, script, warns=False):
        def new():
            return [line.split(" ", 1)[1] for line in self.errors() if line not in before]
        before = self.errors()
        self.sh(f"cd {self.top}; set -e; {script}")
        return until(new, what="there is a line") if warns else new()  # some closes return before their commit

    def test_each_mistake_succeeds_and_gets_one_warning(self):
        self.assertEqual(self.lines_after(f"CLOG={clog()}; {SETUP}"), [])
        for correct, mistake, pattern in MISTAKES:
            with self.subTest(mistake):
                self.assertEqual(self.lines_after(correct), [])
                (line,) = self.lines_after(mistake, warns=True)
                self.assertRegex(line, "^" + pattern)

    def test_a_repeated_warning_pushes_out_no_refusal(self):
        self.lines_after("mkdir plain; ls plain/readers; ! rm log/stream 2>&-")
        self.lines_after("for i in $(seq 100); do echo x > plain/keys/$i; done", warns=True)
        self.assertRegex(self.sh(f"cat {self.top}/status/errors"), r"^\S+ log/stream: .*\n\S+ plain/keys/.*\n$")


class AtAClient(AtAMember):
    top = "far"


if __name__ == "__main__":
    member.main()
