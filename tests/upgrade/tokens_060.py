"""A token is replaced under clients of 0.6.0, and under today's clients at a member of 0.6.0.

    tokens_060.py build/cmd/clogd
"""

import versions  # before the next ones: it puts tests/system on the path
from long_calls import CredentialsTest, LongCalls
from versions import OLD, Installed, program, until


class OldMember(CredentialsTest):
    def new_member(self, name="one", *options):
        self.members.append(Installed(name, *options))
        self.members[-1].level = None
        return self.members[-1]

    def test_a_client_does_not_take_hidden_logs_for_removed(self):
        self.use_token("old")
        calls = LongCalls(self)
        self.use_token("new")
        self.set("token/old")
        calls.assert_continued_as("token:new")
        calls.finish()


class OldClient(CredentialsTest):
    def has_read(self, child):
        """Whether strace has seen the follower open its token file a second time."""
        return versions.read(f"{self.member.folder}/{child}.trace").count(b"O_RDONLY") > 1

    def test_followers_go_on_with_a_replacement_and_still_end_without_one(self):
        self.use_token("old")
        children = {}
        for log in "mail", "log":
            with open(f"{self.member.folder}/{log}.out", "wb") as out:
                children[log] = self.spawn(
                    ["strace", "-D", "-o", log + ".trace", "-e", "trace=openat", "-P", self.token_file, program(OLD),
                     "--server", self.served(1), "--tls", self.own, "--token-file", self.token_file, "--log", log,
                     "read", "-f", "0.."], stdout=out, stderr=out)

        def pass_a_record(count):
            for log in children:
                self.shell(f"echo a >> mnt/{log}/append")
                path = f"{self.member.folder}/{log}.out"
                until(lambda: versions.read(path).count(b"\n") >= count)
                self.assertEqual(versions.read(path), count * b"a\n")
        pass_a_record(1)
        self.use_token("new")
        until(lambda: all(map(self.has_read, children)), what="they have the new token")
        self.set("token/old")
        pass_a_record(2)
        self.set("token/new")
        until(lambda: [child.poll() for child in children.values()] == [1, 1], what="both have failed")


if __name__ == "__main__":
    versions.main("0.6.0")
