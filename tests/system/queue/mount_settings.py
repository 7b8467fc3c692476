"""A text that is written to delivery or retention applies as a whole or not at all."""

import errno
import os
import re
import subprocess
import sys

import search_path  # noqa: F401
import member
import users
from caller_setting import UNSEEN, by_setting
from cluster import ClusterTest
from keeper import KeptMember
from member import read
from mount_later import Mounts
from mount_queue import SHELLS
from users import outcome
from wait import until

OLD = "in_flight=16 delay=1h\n"
LINES, NEW = r"'in_flight=32\ntimeout=5m\n\n# why\ndelay=1h\n'", "in_flight=32 timeout=5m delay=1h\n"
FIRST_ERROR = by_setting("", unseen=r"\S+ \.: the mount cannot see callers .*\n")  # of each user


class Settings(Mounts):
    marks = 0

    def setUp(self):
        super().setUp()
        self.deliver(OLD)

    def delivery(self):
        return read(self.path("delivery")).decode()

    def start(self, script, shell=("bash",)):
        """Starts a script, and waits until it has said `open` on descriptor 8. It goes on when its input ends."""
        process = self.spawn(self.command("exec 8>&1; " + script, shell), stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.addCleanup(process.communicate)
        self.assertEqual(process.stdout.readline(), b"open\n")
        return process

    def applied(self, name):
        """The texts that the mount has put in force."""
        self.sh("echo 0 > $L/first")
        self.marks += 1
        until(lambda: self.told().count("event=admin_done file=log/first") == self.marks)
        return re.findall(rf"event=admin_done file=\S*/{name} text=(.*?) uid=", self.told())


class AtAMember(Settings):
    def test_lines_apply_in_one_step(self):
        python = f"{sys.executable} -uc 'print(\"in_flight=32\"); print(\"timeout=5m\"); print(\"delay=1h\")'"
        pieces = "for line in in_flight=32 timeout=5m delay=1h; do %s $line; done"
        scripts = [f"printf {LINES} > $R/delivery", f"printf {LINES} >> $R/delivery", f"{python} > $R/delivery",
                   pieces % "echo" + " > $R/delivery",
                   pieces % "/bin/echo" + " > $R/delivery", pieces % "/bin/echo" + " | cat > $R/delivery"]
        kept = f"exec 3> $R/delivery; printf {LINES} >&3"
        relayed = pieces % "/bin/echo" + " | tee $R/delivery > /dev/null"
        stepwise = by_setting([], renamed=[relayed], unseen=[kept, relayed])  # these look like any other program there
        scripts += [script for script in (kept, relayed) if script not in stepwise]
        for shell in SHELLS:
            for script in scripts:
                self.assertEqual(self.sh(script + "; cat $R/delivery", shell), NEW, (shell, script))
                self.deliver(OLD)
        self.assertEqual(len(self.applied("delivery")), 1 + 2 * len(SHELLS) * len(scripts))
        for script in stepwise:
            self.assertEqual(self.sh(script + "; cat $R/delivery"), NEW, script)
            self.deliver(OLD)

    def test_a_retention_applies_in_one_step(self):
        self.assertEqual(self.sh(r"printf 'bytes=1GiB\nage=7d\ncap=2GiB\n' > $L/retention; cat $L/retention"),
                         "bytes=1GiB age=7d cap=2GiB\n")
        self.sh(r"printf 'age=2h\nbytes=2Gb\ncap=none\n' >> $L/retention", status=1)
        self.assertEqual((read(self.at("log/retention")), len(self.applied("retention"))),
                         (b"bytes=1GiB age=7d cap=2GiB\n", 1))

    def test_a_shell_hears_of_each_refusal_and_nothing_changes(self):
        self.sh("echo age=2h > $L/retention")
        long = "# %s\\n" % ("x" * 300)
        refused = {"in_flight=0": "Invalid argument", "attempts=15": "Invalid argument", "delay=2h": "Invalid argument",
                   "attempts=1 dead_letter=log": "Invalid argument", "attempts=1 dead_letter=missing": "No such file",
                   r"attempts=15\ndead_letter=log": "Invalid argument", long * 2: "Invalid argument"}
        for shell in SHELLS:
            for text, error in refused.items():
                for lines in text, rf"timeout=5m\n{text}\nretry=1s":
                    self.sh(f"printf '{lines}\\n' > $R/delivery", shell, status=1)
                    self.assertEqual(self.delivery(), OLD, (shell, lines))
                    self.assertIn(error if shell == ["bash"] else "", self.complaint)
            self.sh("echo age=1h > $L/retention", shell, status=1)
        self.assertEqual((len(self.applied("delivery")), len(self.applied("retention"))), (1, 1))
        self.assert_says("but the reader 'billing' delays them by 1h;")

    def test_a_shell_that_keeps_the_file_open_goes_on_after_a_refusal(self):
        for shell in SHELLS:
            self.assertEqual(self.sh("""exec 5> $R/delivery; echo in_flight=2 >&5; cat $R/delivery
                ! echo in_flight=0 2> /dev/null >&5 && echo in_flight=3 >&5; cat $R/delivery""", shell),
                             "in_flight=2\nin_flight=3\n", shell)

    def test_a_line_that_repeats_a_setting_begins_a_new_text(self):
        self.assertEqual(self.sh(r"""printf 'in_flight=2 timeout=1s\nin_flight=3\n' >> $R/delivery; cat $R/delivery
            for n in 4 5 6; do echo in_flight=$n; done > $R/delivery; cat $R/delivery"""),
                         "in_flight=3 timeout=1s delay=1h\nin_flight=6\n")

    def test_lines_apply_once_their_writer_falls_silent(self):
        self.start("{ echo in_flight=2; /bin/echo open >&8; read go; } > $R/delivery")
        until(lambda: self.delivery() == "in_flight=2\n")

    def test_a_killed_writer_changes_nothing(self):
        self.sh("{ echo in_flight=2; kill -9 $$; } > $R/delivery", status=-9)
        self.assert_says("event=callers_foreign" if UNSEEN else "was killed before it closed the file")
        self.assertEqual(self.delivery(), by_setting(OLD, unseen="in_flight=2\n"))

    def test_each_write_of_a_program_that_has_opened_the_file_applies_at_once(self):
        with open(self.path("delivery"), "wb", buffering=0) as file:
            for text, error, result in ((b"in_flight=2\n", 0, "in_flight=2\n"), (b"x\n", errno.EINVAL, "in_flight=2\n"),
                                        (b"in_flight=3", 0, "in_flight=3\n")):
                self.assertEqual((outcome(file.write, text), self.delivery()), (error, result))

    def test_the_reason_of_each_refusal_can_be_read_in_the_mount(self):
        self.assertRegex(read(self.at("status/errors")).decode(), rf"\A{FIRST_ERROR}\Z")
        cases = {"echo age=7x > $L/retention": "log/retention: invalid value for 'age': unknown unit 'x'",
                 "echo maybe > $R/keep": "log/readers/billing/keep: invalid value 'maybe': expected yes or no",
                 "echo attempts=3 > $R/delivery": "log/readers/billing/delivery: 'attempts' and 'dead_letter' must",
                 "echo attempts=3 dead_letter=no > $R/delivery": "log/readers/billing/delivery: the dead-letter log",
                 "echo 99999 > $L/first": "log/first: the offset is past the end of the log",
                 "echo x > $R/skip": "log/readers/billing/skip: the text contains something that is not a valid offset",
                 "echo 99999 > $R/skip": "log/readers/billing/skip: the log has no record at that offset",
                 "echo x > $L/due/soon": "log/due: invalid due time 'soon'",
                 "echo x > $L/keys/a@b@": "log/keys/a@b%40: invalid condition",
                 "echo 'p, x' > $L/../acl": "acl: line 1: invalid rule",
                 r"mkdir $L/../$'a\nb'": r"a\x0ab: a log name must be",
                 "mkdir $L/../c; echo on > $L/../c/compact; echo x >> $L/../c/append": "c/append: a compacted log"}
        for script, line in cases.items():
            self.sh(script, status=1)
            self.assertRegex(self.sh("tail -n 1 $L/../status/errors"), r"\A[-0-9]{10}T[:0-9]{8}Z " + re.escape(line))

    def test_a_switch_takes_each_spelling(self):
        for word, shown in zip("yes no TRUE false on Off 1 0".split(), "10101010"):
            self.assertEqual(self.sh(f"for f in $L/whole_parts $R/keep; do echo {word} > $f; cat $f; done"),
                             f"{shown}\n{shown}\n")

    def test_help_names_every_file_and_grep_does_not_find_it(self):
        text = read(self.at("status/help")).decode()
        self.assertEqual((read(self.at("log/help")).decode(), read(self.path("help")).decode()), (text, text))
        names = {*os.listdir(self.at("log")), *os.listdir(self.path()), "follow", "take", "pending"} - {"help"}
        self.assertEqual(names - set(re.findall(r"\w+", text)), set())
        self.sh("grep -r workers $L", status=1)


@member.default_only
class OverTheNetwork(AtAMember):
    top = "far"


class Continuing(Settings):
    def test_lines_apply_in_one_step_across_a_hand_over(self):
        # The comments keep the writer from falling silent, however long the hand-over takes to begin.
        writer = self.start("""{ echo in_flight=32; /bin/echo open >&8
            until read -t 0.5; [ $? = 1 ]; do echo '#'; done; echo timeout=5m; echo delay=1h; } > $R/delivery""")
        self.member.hand_over()
        writer.communicate(timeout=60)  # no line, since bash loses one that arrives just as `read` times out
        self.assertEqual((writer.wait(20), self.delivery(), len(self.applied("delivery"))), (0, NEW, 2))


@member.default_only
class Crashing(Settings):
    def new_member(self, name="one", *options):
        self.members.append(KeptMember(name, *options))
        return self.members[-1]

    def test_the_rest_of_a_text_does_not_apply_after_a_crash(self):
        writer = self.start("""{ echo in_flight=32; /bin/echo open >&8
            until read -t 0.5; [ $? = 1 ]; do echo '#'; done; echo timeout=5m; } > $R/delivery 2> /dev/null""")
        self.member.kill()
        self.member.start()
        writer.communicate(timeout=60)
        self.assertEqual((writer.wait(60), self.delivery()), (1, OLD))


@member.default_only
class Refusals(Settings):
    def new_member(self, name="one", *options):
        return super().new_member(name, "--allow-other", "--mode", "0666")

    def test_a_shell_hears_of_missing_rights(self):
        os.chmod(self.member.folder, 0o755)
        self.sh(f"mkdir mnt/dead; echo 'p, user:{users.MATE}, log, consume' > mnt/acl")
        shell = ["setpriv", "--reuid", str(users.MATE), "--regid", str(users.GROUP), "--clear-groups", "bash"]
        self.sh(r"printf 'timeout=1s\nattempts=1 dead_letter=dead\nretry=1s\n' > $R/delivery", shell, status=1)
        self.assertIn("Permission denied", self.complaint)
        self.assertEqual(self.sh(r"printf 'timeout=1s\nretry=1s\n' >> $R/delivery; cat $R/delivery", shell),
                         "in_flight=16 timeout=1s retry=1s delay=1h\n")

    def test_a_user_with_a_right_on_any_log_reads_only_their_own_refusals(self):
        os.chmod(self.member.folder, 0o755)
        self.sh(f"mkdir mnt/mine; echo 'p, user:{users.MATE}, mine, produce' > mnt/acl")
        self.sh("echo secret > mnt/mine/compact", status=1)
        mate, stranger = (["setpriv", "--reuid", str(uid), "--regid", str(users.GROUP), "--clear-groups", "bash"]
                          for uid in (users.MATE, users.STRANGER))
        self.sh("echo x > mnt/mine/due/soon", mate, status=1)
        self.assertRegex(self.sh("cat mnt/status/errors", mate),
                         rf"\A{FIRST_ERROR}\S+ mine/due: invalid due time 'soon'.*\n\Z")
        self.assertIn("append", self.sh("cat mnt/mine/help", mate))
        self.assertRegex(self.sh("cat mnt/status/errors"),
                         rf"\A{FIRST_ERROR}\S+ mine/compact: invalid value 'secret'.*\n\Z")
        for shell, name in (mate, "health"), (mate, "config"), (stranger, "help"):
            self.sh("cat mnt/status/" + name, shell, status=1)
            self.assertIn("Permission denied", self.complaint)


@member.default_only
class Outage(ClusterTest):
    count = 2

    def test_a_shell_hears_that_there_is_no_majority(self):
        self.let_lead(self.members[0])
        self.shell("mkdir mnt/log/readers/r; echo delay=1s > mnt/log/readers/r/delivery")
        texts = ("retention", "bytes=1GiB"), ("retention", "age=1h"), ("readers/r/delivery", "in_flight=2")
        writers = [self.spawn(["bash", "-c", f"exec 5> mnt/log/{name}; echo open; read go; echo {text} >&5"],
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL)
                   for name, text in texts]
        self.assertEqual([writer.stdout.readline() for writer in writers], [b"open\n"] * 3)
        self.members[1].kill()
        for writer in writers:
            writer.stdin.close()
            writer.stdout.close()
        self.assertEqual([writer.wait(60) for writer in writers], [1] * 3)
        self.members[0].kill()


if __name__ == "__main__":
    member.main()
