"""What the pages show at one member is what happens: their commands are run, and print what the pages say."""

import os
import re
import shlex
import shutil

import machines
from machines import member
from pages import PAGES, ROOT, at_a_member, guide, text

from wait import Deadline  # of tests/system, which machines puts on the path

ONLY_LOOKS = re.compile(r"(?!.*(take|pending|follow))(cat|cut|ls|sed|grep) [^<>;&]*")
LOCKS = "docs/guide/locks.md"
STORY = ["README.md", *guide()]


class Member(member.MemberTest):
    """The pages' commands at a member named myhost, with gRPC, HTTP and Kafka. CLOG_PAGE picks one page, or with any
    page of the guide all of them."""

    starts = False
    limit_s = 180

    def seen(self, script):
        """The lines that a person at a terminal sees, and one more if the script fails."""
        typed = f"(export CLOG_TERMINAL=1 TZ=UTC\n{script}\n) 2>&1 || echo [failed with $?]"
        return self.shell(typed, quiet=False).decode().splitlines()

    def check(self, script, output):
        if output is None:  # it only has to succeed, and not to complain
            self.shell(script)
            return
        said, deadline = self.seen(script), Deadline(10)
        # Some effects, such as a dead letter, come a moment after their command has returned.
        while said != output and ONLY_LOOKS.fullmatch(script) and not deadline.passed():
            said = self.seen(script)
        self.assertEqual(said, output)

    def test_commands_print_what_the_pages_show(self):
        tried = 0
        for pages in [STORY, *([page] for page in PAGES if page not in STORY)]:
            shown = [(page, *command) for page in pages for command in at_a_member(page)]
            if not shown or os.environ.get("CLOG_PAGE", pages[0]) not in pages:
                continue
            self.member = self.new_member("myhost", "--grpc", "127.0.0.1:8400", "--http", "127.0.0.1:8080",
                                          "--kafka", "127.0.0.1:9092")
            self.member.options += ("--spool", self.member.folder + "/data.spool")
            self.member.start()
            os.symlink(ROOT + "/proto", self.member.folder + "/proto")
            os.symlink(os.path.dirname(os.path.dirname(os.environ["CLOGD"])), self.member.folder + "/build")
            for page, script, output in shown:
                with self.subTest(page=page, script=script):
                    self.check(script, output)
            tried += len(shown)
            self.assertEqual(self.member.stop(), 0)
        self.assertGreater(tried, 0)

    def test_compare_and_set_changes_nothing_if_it_got_no_tag(self):
        script, = [script for script, _ in at_a_member("docs/reference/http.md") if "If-Match" in script]
        get, put = script.splitlines()
        self.member = self.new_member("myhost", "--http", "127.0.0.1:8080")
        self.member.start()
        key = "mnt/cfg/keys/theme%2Fcolour"
        self.assertEqual(self.shell(f"mkdir mnt/cfg; echo 1 > mnt/cfg/compact; {get}; echo theirs > {key}\n"
                                    f"{put} > /dev/null; cat {key}"), b"theirs\n")

    def test_a_fencing_token_keeps_a_late_holder_out(self):
        script, = [script for script, _ in at_a_member(LOCKS) if "CLOG_FENCE" in script]
        update = script[script.index("sh -c"):]
        self.member = self.new_member("myhost")
        self.member.start()
        late = int(self.shell("mkdir mnt/config; clog --log config key lock report -- printenv CLOG_FENCE"))
        show = "sqlite3 reports.db 'SELECT token FROM report'"
        token = self.shell(f"{script}\n{show}")
        self.assertGreater(int(token), late)
        self.assertEqual(self.shell(f"CLOG_FENCE={late} {update}\n{show}"), token)

    def test_three_crontabs_make_one_run_each_night(self):
        """The first attempt of each night fails. One run is so late that it has the date of the night before."""
        line, = re.findall(r"^0 3 \* \* \* +([^%\n]*)$", text(LOCKS), re.M)  # cron would turn a % into a newline
        self.member = self.new_member("myhost")
        self.member.start()
        self.shell("clog log create config --compact; mkdir bin\n"
                   "echo 'echo $NOW >> attempts; [ $(($(wc -l < attempts) % 2)) = 0 ]' > backup\n"
                   f"echo 'exec {shutil.which('date')} -d $NOW $@' > bin/date; chmod +x backup bin/date")
        for times in "04T00:00:00 04T00:00:01 04T00:01:00", "05T00:00:00 05T00:00:01 05T00:01:00 04T23:59:59":
            self.shell(f"for t in {times}; do PATH=bin:$PATH NOW=2027-01-$t sh -c {shlex.quote(line)} & done; wait")
        self.assertEqual(self.shell("cut -c 9-10 attempts"), b"04\n04\n05\n05\n")
        self.assertIn(" --wait-all ", line)

    def test_each_unit_signals_only_its_main_process(self):
        """That process passes the signal on, or lets its children finish."""
        units = [unit for page in PAGES for unit in re.findall(r"```ini\n(.*?)```", text(page), re.S)
                 if "ExecStart=" in unit]
        self.assertTrue(units)
        self.assertEqual([unit for unit in units if "\nKillMode=mixed\n" not in unit], [])

    def test_the_entry_point_turns_only_a_stop_into_success(self):
        script, = re.findall(r"```sh\n(.*?)```", text("docs/operate/upgrading-older.md"), re.S)
        self.member = self.new_member("myhost")
        self.member.start()
        self.shell("mkdir mnt/log/readers/r; echo job > mnt/log/append")
        consume = f"unshare --pid --fork --mount-proc sh -c {shlex.quote(script)} sh read --reader r -f"
        self.shell(f"{consume} --attempts 1 --exec false", status=1)
        self.assertEqual(self.shell(f"{consume} --exec 'kill 1; cat' 2> /dev/null; echo $?; cat mnt/log/readers/r/lag"),
                         b"job\n0\n0\n")


if __name__ == "__main__":
    machines.main()
