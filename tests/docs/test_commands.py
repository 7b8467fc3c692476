"""What the pages show at one member is what happens: their commands are run, and print what the pages say."""

import os
import re

import machines
from machines import member
from pages import PAGES, ROOT, at_a_member

from wait import Deadline  # of tests/system, which machines puts on the path

ONLY_LOOKS = re.compile(r"(?!.*(take|pending|follow))(cat|ls|sed|grep) [^<>;&]*")


class Member(member.MemberTest):
    """Each page's commands at a new member, named myhost, with gRPC, HTTP and Kafka. CLOG_PAGE picks one page."""

    starts = False
    limit_s = 180

    def test_commands_print_what_the_pages_show(self):
        tried = 0
        for page in [os.environ["CLOG_PAGE"]] if "CLOG_PAGE" in os.environ else PAGES:
            shown = list(at_a_member(page))
            if not shown:
                continue
            self.member = self.new_member("myhost", "--grpc", "127.0.0.1:8400", "--http", "127.0.0.1:8080",
                                          "--kafka", "127.0.0.1:9092")
            self.member.start()
            os.symlink(ROOT + "/proto", self.member.folder + "/proto")
            for script, output in shown:
                with self.subTest(page=page, script=script):
                    said, deadline = self.shell(script).decode().splitlines(), Deadline(10)
                    # Some effects, such as a dead letter, come a moment after their command has returned.
                    while output not in (None, said) and ONLY_LOOKS.fullmatch(script) and not deadline.passed():
                        said = self.shell(script).decode().splitlines()
                    self.assertEqual(said, said if output is None else output)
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

    def test_a_fencing_token_is_the_version_of_the_holders_own_write(self):
        script, = [script for script, _ in at_a_member("docs/guide/keys.md") if "token=" in script]
        self.member = self.new_member("myhost", "--grpc", "127.0.0.1:8400")
        self.member.start()
        self.shell("mkdir mnt/cfg; echo 1 > mnt/cfg/compact; clog cluster raise")
        rival = "echo theirs | clog --log cfg key put nightly > /dev/null && cat mnt/cfg/keys/nightly > /dev/null"
        for token in 0, 2:
            self.assertIn(b" token = %d " % token, self.shell(script.replace("token=", f"{rival} && token=")))


if __name__ == "__main__":
    machines.main()
