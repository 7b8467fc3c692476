"""Today's clog read --exec at a member of 0.4.0, which cannot put a job off.

    exec_040.py build/cmd/clogd
"""

import subprocess

import versions  # before the next one: it puts tests/system on the path
from member import MemberTest
from versions import NEW, Installed, program, read, until

SERVER = "127.0.0.1:8400"


class Release(MemberTest):
    starts = False

    def new_member(self, name="one", *options):
        self.members.append(Installed(name, "--grpc", SERVER))
        return self.members[-1]

    def test_the_word_is_repeated_until_the_member_is_upgraded(self):
        self.member.start()
        workers = {}
        for log, options in ("held", ()), ("taken", ("--jobs=3",)):
            self.shell(f"mkdir -p mnt/{log}/readers/r; echo job >> mnt/{log}/append\n"
                       f"[ {log} = held ] || echo in_flight=3 > mnt/{log}/readers/r/delivery")
            worker = workers[log] = self.spawn(
                [program(NEW), "--server", SERVER, "--log", log, "read", "--reader=r", *options,
                 "--exec", "cat; echo release 1h not yet >&0"], stdout=subprocess.PIPE, stderr=subprocess.PIPE)
            self.addCleanup(worker.stdout.close)
            self.addCleanup(worker.stderr.close)
            self.assertIn(b"cannot save the delay", worker.stderr.readline())
            until(lambda: read(self.member.path(log, "readers/r/holders")), what="it has the job again")
        self.member.put(NEW)
        self.member.hand_over()
        for log, worker in workers.items():
            self.assertEqual((worker.wait(), worker.stdout.read()), (0, b"job\n"))
            self.assertRegex(read(self.member.path(log, "readers/r/waiting")), rb'^offset=0 attempts=0 .*"not yet"\n$')


if __name__ == "__main__":
    versions.main("0.4.0")
