"""gRPC's client for Node.js at a member: calls, streams, errors, and a member that ends, dies or hangs."""

import os
import re
import signal
import subprocess

import search_path  # noqa: F401
from member import MemberTest, main

ADDRESS = "127.0.0.1:8403"
PROGRAM = os.path.join(os.path.dirname(os.path.realpath(__file__)), "grpc_js.js")
ROOT = os.path.join(os.path.dirname(PROGRAM), "../../..")
# What the manual's worker takes for granted. It ends at the record "end".
AROUND = f"""
const others = require('node:module').createRequire('{ROOT}/tests/node/package.json');
const grpc = others('@grpc/grpc-js');
const {{ log }} = grpc.loadPackageDefinition(others('@grpc/proto-loader').loadSync('{ROOT}/proto/log.proto'));
const stub = new log.v1.Log('{ADDRESS}', grpc.credentials.createInsecure());
async function handle(value) {{
  if (String(value) === 'end\\n') process.exit(0);
  require('node:fs').writeSync(1, value);
  return String(value) !== 'bad\\n';
}}
"""


class Node(MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        self.member.options = ("--grpc", ADDRESS)
        self.member.start()

    def play(self, part):
        """Runs a part of the program, and does to the member what it says."""
        with self.spawn(["node", PROGRAM, ADDRESS, part], stdout=subprocess.PIPE, text=True) as program:
            for line in program.stdout:
                getattr(self, line.strip())()
            self.assertEqual(program.wait(30), 0)

    def restart(self):
        self.assertEqual(self.member.stop(), 0)
        self.member.start()

    def crash(self):
        self.member.kill()
        self.member.start()

    def hang(self):
        self.member.process.send_signal(signal.SIGSTOP)

    def wake(self):
        self.member.process.send_signal(signal.SIGCONT)

    def test_calls_and_their_errors(self):
        self.play("calls")

    def test_streams(self):
        self.play("streams")

    def test_a_work_queue(self):
        os.mkdir(self.member.path("log/readers/r"))
        self.play("work")

    def test_the_manuals_worker(self):
        with open(ROOT + "/docs/reference/grpc.md", encoding="utf-8") as page:
            program, = re.findall(r"^```js\n(.*?)^```", page.read(), re.M | re.S)
        self.shell("mkdir mnt/jobs mnt/failed mnt/jobs/readers/resize; printf 'a\\nbad\\nend\\n' >> mnt/jobs/lines;"
                   "echo attempts=2 dead_letter=failed > mnt/jobs/readers/resize/delivery")
        self.assertEqual(self.run_program(["node", "-e", AROUND + program]), b"a\nbad\nbad\n")

    def test_health_is_watched_over_a_restart(self):
        self.play("health")

    def test_it_connects_again(self):
        self.play("reconnect")

    def test_keepalives_find_a_member_that_hangs(self):
        self.play("keepalive")

    def test_too_many_pings_are_answered_with_the_reason(self):
        self.play("pings")
        self.assert_told(self.member, "reason=too_many_pings")


if __name__ == "__main__":
    main()
