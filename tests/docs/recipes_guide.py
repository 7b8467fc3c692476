"""The guide's programs work as its pages show them, at the member that docs/guide/start.md starts."""

import os
import re
import select
import signal
import subprocess
import urllib.request

import machines
from machines import member, until
from pages import ROOT, at_a_member, blocks, program, text

HERE = "tests/docs/recipes_guide.py"
START = "docs/guide/start.md"
WRITING = "docs/guide/writing.md"
KAFKA = "docs/guide/kafka.md"


class Guide(member.MemberTest):
    starts = False
    limit_s = 120

    def setUp(self):
        super().setUp()
        start, = [block for place, block in blocks(START) if place == HERE]
        pid = int(self.shell(start))
        process = os.pidfd_open(pid)
        self.addCleanup(os.close, process)
        self.addCleanup(until, lambda: select.select([process], [], [], 0)[0], 60, "it has ended")
        self.addCleanup(os.kill, pid, signal.SIGTERM)

    def follow(self, page, mark):
        """Runs the page's commands that have these words in them."""
        for script, _ in at_a_member(page):
            if mark in script:
                self.shell(script)

    def python(self, page, mark):
        return self.run_program(["python3", "-c", program(page, mark)]).decode()

    def test_the_dashboard_is_where_the_page_says(self):
        address, = re.findall(r"`(http://\S+)`", text(START))
        with urllib.request.urlopen(address, timeout=30) as page:
            self.assertIn(b"<title>", page.read())

    def test_python_and_node_append_a_record_each(self):
        self.assertEqual(self.python(WRITING, "order 1001"), "offset 0\n")
        self.run_program(["node", "-e", program(WRITING, "order 1002")])
        self.assert_log([b"order 1001 paid\n", b"order 1002 paid\n"])

    def test_generated_stubs_append(self):
        os.symlink(ROOT + "/proto", self.member.folder + "/proto")
        self.follow(WRITING, "protoc ")
        self.assertEqual(self.python(WRITING, "import grpc"), "0 b'order 1003 paid\\n'\n")
        self.assert_log([b"order 1003 paid\n"])

    def consume(self, count):
        """What Kafka's consumer prints for so many records, before Ctrl-C stops it."""
        consumer = self.spawn(["env", "--default-signal=INT", "python3", "-c", program(KAFKA, "import Consumer")],
                              stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True)
        printed = [consumer.stdout.readline().rstrip() for _ in range(count)]
        until(lambda: self.shell("cat mnt/orders/readers/warehouse/lag 2> /dev/null || true") == b"0\n", 60,
              "it has committed")
        consumer.send_signal(signal.SIGINT)
        self.assertEqual(consumer.communicate(timeout=60)[0], "")
        return printed

    def test_kafkas_consumer_gets_what_was_produced_and_resumes_after_its_commits(self):
        self.follow(START, "mnt/orders")
        self.assertEqual(self.python(KAFKA, "import Producer"), "offset 2\n")
        self.assertEqual(self.consume(3), [r"0 None b'1001 ann tea\n'", r"1 None b'1002 bob coffee\n'",
                                           "2 b'ann' b'1016 ann coffee'"])
        self.shell("echo jam >> mnt/orders/append")
        self.assertEqual(self.consume(1), [r"3 None b'jam\n'"])


if __name__ == "__main__":
    machines.main()
