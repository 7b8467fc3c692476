"""clog report has what a bug report needs, also without a leader or a server, and no secret and no record."""

import fcntl
import os
import pathlib
import platform
import re
import unittest.mock

import search_path  # noqa: F401
import member
from backup import AllInterfacesTest
from cluster import clog
from http_client import Door
from member import read
from wait import until

PRIVATE = "Zq7private"
USE = f"""clog queue create mail --attempts 1; echo {PRIVATE} >> mnt/mail/append
    clog read --reader mail/workers --exec 'cat >&2; exit 1'
    clog log create cfg --compact; clog key put {PRIVATE} {PRIVATE} --log cfg; clog key unlock {PRIVATE} --log cfg
    echo {PRIVATE} > mnt/cfg/keys/{PRIVATE}@7; echo {PRIVATE} > mnt/mail/retention; echo {PRIVATE} > mnt/acl
    echo {PRIVATE} > mnt/mail/due/{PRIVATE}; echo {PRIVATE} >> mnt/mail/once/{PRIVATE}
    echo {PRIVATE} <> mnt/mail/readers/workers/take >&0; echo age=7d > mnt/mail/retention
    clog token create ci --grant read --out token"""


class Report(AllInterfacesTest):
    def setUp(self):
        super().setUp()
        until(lambda: all(read(one.path("status/health")) == b"ok\n" for one in self.members), 60,
              "the new voters have reported")

    def add_member(self, number, *more):
        return super().add_member(number, "--trace", f"http://{self.net}.1:4318/{PRIVATE}", *more)

    def sections(self, *words, after=()):
        text = self.clog(*words, "report", *map(str, after)).decode()
        self.assertNotIn(PRIVATE, text)
        return dict(re.findall(r"^##? (.*)\n((?:(?!##? ).*\n)*)", text, re.M))

    def test_it_has_the_state_and_nothing_private(self):
        self.shell(f"clog() {{ {clog()} --server {self.net}.1 \"$@\"; }}; {USE}", quiet=False)
        Door(f"{self.net}.1:7480").post("/v1/logs/cfg/lines", PRIVATE + "\n", "text/plain")
        self.assertIn(PRIVATE, self.member.told())
        report = self.sections()
        version = self.clog("--version").split()[1].decode()
        self.assertRegex(report["clog report"], rf"clog +{version} \(commit \S+\)\nkernel +Linux ")
        self.assertRegex(report["status"], r"(?s)health +ok\n.*n3")
        self.assertRegex(report["member n1"],
                         rf"(?s)clogd +{version}.*{re.escape(platform.release())}.*filesystem +\w+ ")
        self.assertIn(self.member.data, report["options"])
        self.assertRegex(report["settings"], r"log mail first=0 next=\d+ age=7d\nreader mail/workers .*attempts=1")
        self.assertRegex(report["metrics"], r"(?m)^clog_\w+ [1-9]")
        self.assertRegex(report["recent events"], r"(?s)event=started.*event=dead_letter.*command=retain")
        self.assertNotIn(read(self.member.folder + "/token").decode().strip()[-16:], str(report))

    def test_it_needs_no_leader(self):
        for other in self.members[1:]:
            other.kill()
        until(lambda: self.leader(self.member) is None, 60, "there is no leader")
        report = self.sections()
        self.assertRegex(report["member n1"], "health +.*leader")
        self.assertIn("event=started", report["recent events"])
        self.assertIn("log log first=0", report["settings"])

    def test_a_part_that_cannot_be_had_is_replaced_by_the_reason(self):
        self.clog("token", "create", "ci", "--grant", "observe", "--out", self.member.folder + "/token")
        report = self.sections("--token-file", self.member.folder + "/token")
        self.assertRegex(report["status"], "health +ok")
        self.assertIn("lacks the right 'admin'", report["member"])
        report = self.sections("--server", f"{self.net}.9")
        self.assertIn("check that clogd is running", report["status"])
        self.assertIn("kernel", report["clog report"])

    def test_the_journal_helps_when_no_member_runs(self):
        program = pathlib.Path(self.member.folder, "journalctl")
        program.write_text(f"#!/bin/sh\necho \"$*\"; echo 'time=1 event=key_failed key={PRIVATE} log=cfg'\n")
        program.chmod(0o755)
        with unittest.mock.patch.dict(os.environ, PATH=f"{program.parent}:{os.environ['PATH']}"):
            journal = self.sections("--tls", "none")["this machine's journal"]
        self.assertRegex(journal, "--identifier=clogd.*\ntime=1 event=key_failed key=... log=cfg\n$")

    def test_a_dead_member_is_described_by_its_files(self):
        folder = pathlib.Path(self.member.folder)
        self.member.kill()
        (folder / "clogd.yaml").write_text(f"data: {self.member.data}\ntrace: http://127.0.0.1:4318/{PRIVATE}\n")
        events = [f"time={number} event=key_failed key={PRIVATE}\n" for number in range(250)]
        events[100] = f"time=100 event=key_failed text=\"{PRIVATE * 1000} {PRIVATE}\"\n"  # longer than a line may be
        (folder / "events").write_text("".join(events))
        before = {path: path.stat().st_mtime_ns for path in pathlib.Path(self.member.data).rglob("*")}
        with open(self.member.data + "/lock", "rb") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)  # as a member that starts does
            report = self.sections("--server", f"{self.net}.2", after=[self.member.data, "--events", folder / "events"])
        self.assertIn("n1", report["status"])
        self.assertRegex(report["events of the file"], r"(?s)^\(50 earlier .*\ntime=50 .*time=249 .* key=...\n\n$")
        self.assertRegex(report[f"configuration {self.member.data}/../clogd.yaml"], "trace: .*not shown")
        self.assertRegex(report["data folder " + self.member.data], r"(?s)Avail.* identity\n.* vote\n")
        self.assertIn(" base\n", report["files of the log"])
        self.assertEqual(before, {path: path.stat().st_mtime_ns for path in pathlib.Path(self.member.data).rglob("*")})

    def test_the_installed_member_needs_no_argument(self):
        folder = pathlib.Path(self.member.folder)
        (folder / "etc/clog").mkdir(parents=True)
        (folder / "etc/clog/clogd.yaml").write_text(f"data: {self.member.data}\nmode: seven\n")
        for program in "systemctl", "journalctl":
            (folder / program).write_text('#!/bin/sh\necho "$*"\n')
            (folder / program).chmod(0o755)
        script = f"mount -t overlay -o lowerdir={folder}/etc:/etc none /etc; {clog()} --tls none report"
        text = self.shell(f"PATH={folder}:$PATH unshare -m sh -c '{script}'").decode()
        self.assertRegex(text, r"## what the kernel says of clogd\n.*--dmesg")
        self.assertRegex(text, r"## this machine's service\nshow clogd .*Result")
        self.assertRegex(text, r"## configuration /etc/clog/clogd.yaml\n.*seven")
        self.assertRegex(text, rf"(?s)## data folder {self.member.data}\n.* identity\n")

    def test_mistakes_are_refused(self):
        for words, sentence in (("nowhere", "no such data folder 'nowhere'"), (". more", "unexpected argument 'more'"),
                                ("--events nothing", "cannot open nothing")):
            self.assertIn(sentence, self.shell(f"! {clog()} report {words} 2>&1").decode())


if __name__ == "__main__":
    member.main()
