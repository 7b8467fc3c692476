"""The examples of the reference that need a cluster, or that are programs."""

import contextlib
import queue
import secrets
import re
import shlex

import machines
from machines import member, until
from pages import blocks, text
from stubs import Client, clog_pb2, log_pb2


def fenced(page, language):
    """A page's fenced blocks in that language."""
    return re.findall(rf"^```{language}\n(.*?)^```", text(page), re.M | re.S)


class Clog(machines.MachinesTest):
    """One cluster serves all pages, because founding it takes most of the time."""

    page = "docs/reference/clog.md"

    def test_the_examples_for_a_cluster(self):
        self.found_cluster()
        self.wait_for_health()
        for example in (self.mount_by_type, self.verify, self.check, self.configure, self.log_in):
            with self.subTest(example=example.__name__):
                example()

    def mount_by_type(self):
        admin = self.machines["admin"]
        admin.shell(f"mount --bind {self.member.folder}/bin /usr/local/bin")
        before = admin.shell("clog read 0..")
        self.follow("fstab and mount(8)")
        self.assertEqual(admin.shell("clog read 0.."), before + "hello\n")
        self.assertNotIn("/mnt/logs", admin.shell("cat /proc/mounts"))

    def verify(self):
        said, = self.follow("clog verify")
        self.assertIn("n2.digest", said)
        self.assertIn("same", said)

    def check(self):
        n1 = self.machines["n1"]
        self.follow("Checking and reloading", "docs/reference/clogd.md")
        (_, command), = blocks("docs/reference/clogd.md", "Checking and reloading")
        n1.shell("cp /etc/clog/clogd.yaml good.yaml; echo 'colour: red' >> /etc/clog/clogd.yaml")
        self.assertIn("colour", n1.shell(command, status=2))
        n1.shell("cat good.yaml > /etc/clog/clogd.yaml")

    def configure(self):
        daemon, = fenced("docs/reference/clogd.md", "yaml")
        self.machines["n4"].shell(f"echo {shlex.quote(daemon)} > clogd.yaml; clogd --config clogd.yaml --check")
        client, = fenced(self.page, "yaml")
        said = self.machines["admin"].shell(f"""
            mkdir -p secrets other/clog
            clog token create reader --grant consume --out secrets/clog-token
            cp ~/.config/clog/ca.pem other/clog
            echo {shlex.quote(client)} > other/clog/config.yaml""")
        self.assertEqual(said, "")
        script = "XDG_CONFIG_HOME=$PWD/other clog tail -n 1 || true"
        until(lambda: self.machines["admin"].shell(script) == "hello\n", 30, "the token is valid at every member")

    def log_in(self):
        admin = self.machines["admin"]
        admin.shell("clog token create kafka --grant consume --out ~/.config/clog/token")
        (_, commands), = blocks("docs/reference/kafka.md", "Logging in")
        script = f"cd ~/.config/clog; set +e\n{commands}\ntrue"
        until(lambda: admin.shell(script).count('topic "log" with 1 partitions') == 2, 60, "both logins list the topic")


class Enough(Exception):
    """Ends an example's endless loop."""


class Grpc(member.MemberTest):
    starts = False
    address = "127.0.0.1:8400"

    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", self.address)
        self.member.start()
        self.client = Client(self.address)
        self.addCleanup(self.client.close)

    def example(self, mark, last=None):
        """Runs the program that has this mark until it gets the record `last`. Returns the records that it handled."""
        handled = []

        def handle(record):
            if record == last:
                raise Enough
            handled.append(record)
            return record != b"bad\n"

        program, = [block for block in fenced("docs/reference/grpc.md", "python") if mark in block]
        with contextlib.suppress(Enough):
            exec(program, {"stub": self.client.log, "log_pb2": log_pb2, "queue": queue, "handle": handle,
                           "admin": self.client.clog, "clog_pb2": clog_pb2, "secrets": secrets})
        return handled

    def test_keys_and_headers(self):
        self.example("Attributes")
        record = self.client.log.Consume(log_pb2.ConsumeRequest(offset=0), timeout=30).record
        self.assertEqual((record.value, record.attributes.key, record.attributes.headers[0].value),
                         (b"tea", b"customer-7", b"shop"))

    def test_keys_of_a_compacted_log(self):
        self.shell("mkdir mnt/cfg; echo 1 > mnt/cfg/compact")
        self.example("PutKey")
        record = self.client.log.GetKey(log_pb2.GetKeyRequest(log="cfg", key=b"colour"), timeout=30).record
        self.assertEqual((record.offset, record.value), (1, b"red"))

    def test_a_lock(self):
        self.shell("mkdir mnt/cfg; echo 1 > mnt/cfg/compact")
        self.example("LockRequest")
        self.assertEqual(self.shell("cat mnt/cfg/keys/nightly"), b"done")

    def test_a_named_reader(self):
        self.shell("mkdir mnt/orders mnt/orders/readers/billing; printf 'a\\nb\\nend\\n' >> mnt/orders/lines")
        self.assertEqual(self.example("ConsumeReader", b"end\n"), [b"a\n", b"b\n"])

    def test_a_worker(self):
        self.shell("mkdir mnt/jobs mnt/failed mnt/jobs/readers/resize; printf 'a\\nbad\\nend\\n' >> mnt/jobs/lines;"
                   "echo attempts=2 dead_letter=failed > mnt/jobs/readers/resize/delivery")
        self.assertEqual(self.example("Work", b"end\n"), [b"a\n", b"bad\n", b"bad\n"])
        self.assertEqual(self.shell("cat mnt/failed/stream"), b"bad\n")


if __name__ == "__main__":
    machines.main()
