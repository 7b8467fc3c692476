"""The programs of the guide's page on reading that run until they are stopped."""

import contextlib
import os
import re
import signal

import machines
import pages
from machines import member, until

READING = "docs/guide/reading.md"


def script(page, heading):
    (_, block), = pages.blocks(page, heading)
    return block


def fenced(page, kind):
    block, = re.findall(rf"```{kind}\n(.*?)```", pages.text(page), re.S)
    return block


class Readers(member.MemberTest):
    def start(self, *command):
        """Runs a program whose output is appended to the file `out`."""
        with open(self.member.folder + "/out", "ab") as out:
            process = self.spawn(command, stdout=out, start_new_session=True)
        self.addCleanup(self.kill, process)
        return process

    def kill(self, process):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait(30)

    def output(self):
        return member.read(self.member.folder + "/out").decode().splitlines()

    def expect(self, *lines):
        until(lambda: len(self.output()) >= len(lines), 60, f"the output is {lines}")
        self.assertEqual(self.output(), list(lines))

    def test_tail_and_follow_show_new_records(self):
        self.shell("mkdir mnt/orders")
        for number, command in enumerate(script(READING, "Watching new records").splitlines()):
            process = self.start("bash", "-c", command)
            until(lambda n=number: self.shell(f"echo {n} >> mnt/orders/append") or str(n) in self.output(), 60, command)
            self.kill(process)

    def test_rsyslog_ships_the_parts(self):
        self.shell("mkdir mnt/web; echo 1 > mnt/web/whole_parts; echo old >> mnt/web/append")
        folder = self.member.folder
        with open(folder + "/rsyslog.conf", "w", encoding="ascii") as file:
            file.write(f'global(workDirectory="{folder}")\n')
            file.write(fenced(READING, "text").replace("/mnt/clog", self.mount))
            file.write('template(name="line" type="string" string="%msg%\\n")\n'
                       f'action(type="omfile" file="{folder}/out" template="line")\n')
        self.start("rsyslogd", "-n", "-f", folder + "/rsyslog.conf", "-i", folder + "/rsyslog.pid")
        self.expect("old")
        self.shell("echo new >> mnt/web/append")
        self.expect("old", "new")

    def test_the_next_loop_gets_the_record_at_which_the_first_was_killed(self):
        self.shell("mkdir -p mnt/orders/readers/report; printf '%s\\n' a b c >> mnt/orders/lines")
        loop = script(READING, "A loop that keeps running")
        first = self.start("bash", "-c", 'handle() { echo "first $1"; cat; [ "$1" != b ] || sleep infinity; }\n' + loop)
        self.expect("first a", "first b")
        until(lambda: member.read(self.member.path("orders/readers/report/offset")) == b"1\n")
        self.start("bash", "-c", 'handle() { echo "second $1"; }\n' + loop)
        self.kill(first)
        self.shell("echo d >> mnt/orders/append")
        self.expect("first a", "first b", "second b", "second c", "second d")

    def test_the_next_loop_gets_the_record_whose_handler_failed(self):
        self.shell("mkdir -p mnt/orders/readers/report; printf '%s\\n' a b c >> mnt/orders/lines")
        loop = script(READING, "A loop that keeps running")
        self.assertEqual(self.shell('handle() { echo "$1"; [ "$1" != b ]; }\n' + loop), b"a\nb\n")
        self.assertEqual(self.shell('handle() { echo "$1"; false; }\n' + loop), b"b\n")


if __name__ == "__main__":
    machines.main()
