"""Programs that save a position and resume there: across trims, their own restarts and those of clogd."""

import glob
import os
import re
import signal
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "system/lib"))

import member  # noqa: E402
from member import read  # noqa: E402
from users import write  # noqa: E402
from wait import until  # noqa: E402
from watching import syslog_ng_command  # noqa: E402

RSYSLOG = """global(workDirectory="{folder}")
module(load="imfile")
input(type="imfile" File="{source}" Tag="log")
template(name="line" type="string" string="%msg%\\n")
action(type="omfile" file="{folder}/out" template="line")
"""
SYSLOG_NG = """@version: current
source in {{ {source} flags(no-parse) follow-freq(0.1)); }};
destination out {{ file("{folder}/out" template("$MESSAGE\\n")); }};
log {{ source(in); destination(out); flags(flow-control); }};
"""


class Program:
    """A daemon, or a job that runs to its end each time. It writes the lines to files whose names begin with `out`."""

    def __init__(self, test, name, command, daemon=False, configuration=""):
        self.test, self.name, self.daemon, self.process = test, name, daemon, None
        self.folder = f"{test.member.folder}/{name}"
        self.command = command(self.folder) if callable(command) else command
        os.mkdir(self.folder)
        with open(self.folder + "/cfgfile", "w", encoding="ascii") as file:
            file.write(configuration.replace("FOLDER", self.folder))

    def run(self):
        script = f"cd {self.folder}; PATH=$PATH:/usr/sbin; "
        if not self.daemon:
            self.test.shell(script + self.command)
        elif self.process is None:
            self.process = self.test.spawn(["bash", "-c", f"{script} exec {self.command} 2>> said"])

    def stop(self):
        if self.process is not None:
            self.process.terminate()
            self.process.wait(60)
        self.process = None

    def lines(self):
        paths = sorted(glob.glob(self.folder + "/out") + glob.glob(self.folder + "/out.d/*"))
        return [int(number) for number in re.findall(rb"(?m)^line (\d+) \.+$", b"".join(map(read, paths)))]

    def wait_for_rounds(self):
        """Waits until a program that polls has done so several times."""
        def switches():
            return int(re.search(rb"\nvoluntary_ctxt_switches:\s*(\d+)", read(f"/proc/{self.process.pid}/status"))[1])
        enough = switches() + self.test.SWITCHES[self.name]
        until(lambda: switches() >= enough, 60, self.name + " polls")


class Resuming(member.MemberTest):
    limit_s = 280
    SWITCHES = {"tail": 100, "busybox": 8}

    def setUp(self):
        super().setUp()
        self.first, self.count = 0, 0  # the offset of line 0, and the number of lines

    def add(self, count):
        numbers = range(self.count, self.count + count)
        write(self.member.path("log/lines"), b"".join((b"line %d " % n).ljust(99, b".") + b"\n" for n in numbers))
        self.count += count

    def trim(self, line):
        write(self.member.path("log/first"), b"%d" % (self.first + line))

    def restart(self):
        self.assertEqual(self.member.stop(), 0)
        self.member.start()

    def shippers(self, rsyslog_source, syslog_ng_source):
        return [Program(self, "rsyslog", "rsyslogd -n -f $PWD/cfgfile -i NONE", True,
                        RSYSLOG.format(folder="FOLDER", source=rsyslog_source)),
                Program(self, "syslog-ng", syslog_ng_command, True,
                        SYSLOG_NG.format(folder="FOLDER", source=syslog_ng_source))]

    def ship(self, programs, count, stop=False):
        """Appends lines, and runs the programs until each has shipped the last one. None may have skipped any."""
        self.add(count)
        for program in programs:
            program.run()
        for program in programs:
            until(lambda one=program: self.count - 1 in one.lines(), 60, f"{program.name} ships the last line")
            until(lambda one=program: set(one.lines()) == set(range(self.count)), 10, f"{program.name} skips none")
            if stop:
                program.stop()

    def assert_each_once(self, programs):
        for program in programs:
            self.assertEqual(sorted(program.lines()), list(range(self.count)), program.name)

    def test_on_stream_none_skips_a_line_and_those_that_stay_running_repeat_none(self):
        stream = self.member.path("log/stream")
        shippers = self.shippers(stream, f'file("{stream}"')
        jobs = [Program(self, name, f"{name} -f {stream} -o state >> out") for name in ("logtail", "logtail2")]
        tails = [Program(self, "tail", f"tail -n +1 -s 0.02 -F {stream} >> out", True),
                 Program(self, "busybox", f"busybox tail -n +1 -F {stream} >> out", True)]
        self.ship(shippers + jobs + tails, 200)
        for first, event in (50, lambda: None), (100, self.member.hand_over):
            self.trim(first)
            event()
            self.ship(shippers + tails, 10)
            for tail in tails:
                tail.wait_for_rounds()
        self.ship(shippers + tails, 10, stop=True)
        self.assert_each_once(shippers + tails)
        self.ship(shippers + jobs, 200, stop=True)

        self.trim(300)
        self.restart()
        self.ship(shippers + jobs, 400)
        self.trim(400)
        for shipper in shippers:  # a reload opens the file anew in the same process
            shipper.process.send_signal(signal.SIGHUP)
        self.ship(shippers + jobs, 200, stop=True)

        # Without a trim they resume exactly.
        self.ship(shippers + jobs, 10, stop=True)
        before = [len(program.lines()) for program in shippers + jobs]
        self.restart()
        self.ship(shippers + jobs, 10, stop=True)
        self.assertEqual([len(program.lines()) - 10 for program in shippers + jobs], before)

    def test_on_parts_each_gets_every_line_once(self):
        for size in [1 << 19] * 31 + [(1 << 19) - 15_000]:
            write(self.member.path("log/append"), bytes(size))
        self.first = self.next()
        self.trim(0)
        write(self.member.path("log/whole_parts"), b"1")
        parts = self.member.path("log/parts")
        programs = self.shippers(parts + "/*.log", f'wildcard-file(base-dir("{parts}") filename-pattern("*.log")') + [
            Program(self, "logtail", f'for part in {parts}/*; do logtail -f $part -o "${{part##*/}}"; done >> out'),
            Program(self, "rsync", f"rsync -r --append {parts}/ out.d")]
        self.ship(programs, 100, stop=True)
        self.trim(50)
        self.ship(programs, 100, stop=True)
        self.assertEqual(len(os.listdir(parts)), 2)
        self.trim(180)
        self.restart()
        self.assertEqual(len(os.listdir(parts)), 1)
        self.ship(programs, 200, stop=True)
        self.assert_each_once(programs)

    def test_rsync_append_goes_by_the_size_alone_even_if_a_plain_file_is_replaced(self):
        """So no inode number can save it on stream, and the manual sends it to parts/."""
        self.assertEqual(self.shell("printf 'a\\nb\\n' > plain; rsync --append plain copy; printf 'b\\nc\\nd\\n' > new;"
                                    "touch -d tomorrow new; mv new plain; rsync --append plain copy; cat copy"),
                         b"a\nb\nd\n")


if __name__ == "__main__":
    member.main()
