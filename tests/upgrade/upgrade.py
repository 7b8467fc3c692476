"""A cluster of the first release is upgraded to today's build, one member after the other, while it is written to; one
member goes back; and the first new log ends the way back.

    upgrade.py build/cmd/clogd
"""

import http.client
import os
import re
import subprocess
import time

import released
import versions  # before the next ones: it puts tests/system on the path
from http_client import Door, client_context
from member import MemberTest
from versions import BUILDS, NEW, OLD, Installed, UpgradeTest, program, read, until
from writing import Writer

HERE = os.path.dirname(os.path.realpath(__file__))
LIST = b"p, app, *, *\np, cert:*, log, observe\n"
with open(released.ROOT + "/docs/operate/upgrading.md", encoding="utf-8") as page:
    WAIT = next(line for line in page if line.startswith("    until "))  # for a member that was upgraded


class HttpWriter(Writer):
    """Appends over HTTP."""

    def __init__(self, member, tag, door):
        self.door = door
        super().__init__(member, tag)

    def write_all(self):
        try:
            while not self.stopping:
                record = b"%s %d\n" % (self.tag, len(self.written))
                begin = time.monotonic()
                answer = self.door.post("/v1/records", record)
                if answer.status != 201:
                    raise OSError(f"{answer.status}: {answer.body}")
                self.longest_s = max(self.longest_s, time.monotonic() - begin)
                self.written.append(record)
        except (OSError, http.client.HTTPException) as error:
            self.error = error


class Program:
    """A program with libclog that appends through whichever member there is, from the first upgrade to the last."""

    longest_s = 0.0

    def __init__(self, test, tag, library, servers):
        self.tag, self.written, self.error = tag, [], None
        self.child = test.spawn([test.member.folder + "/appender", servers, test.app, tag.decode()],
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE,
                                env={"LD_LIBRARY_PATH": library})

    def stop(self):
        """Ends it, and gives what it says it has written."""
        if not self.written:
            output, complaint = self.child.communicate(timeout=60)
            if self.child.returncode != 0:
                self.error = complaint.decode()
            self.written = [b"%s %d\n" % (self.tag, i) for i in range(int(output or 0))]
        return self.written


class Upgrade(UpgradeTest):
    """Three members of the first release, with certificates that it made, an access list, a token and a retention."""

    limit_s = 180

    def setUp(self):
        super().setUp()
        self.app = self.authority.name + "/app"
        self.cert("client", self.authority.name + "/ca", "app", "--out", self.app)
        self.context = client_context(self.app)
        with open(self.app + "/list", "wb") as file:
            file.write(LIST)
        self.clog(OLD, self.member, "acl", "set", self.app + "/list")
        self.token = self.clog(OLD, self.member, "token", "create", "ci", "--grant", "produce,consume").decode().strip()
        with open(self.member.path("log/retention"), "w", encoding="ascii") as retention:
            retention.write("bytes=10GiB age=7d\n")

    def cert(self, *arguments):
        subprocess.run([program(OLD), "cert", *arguments], check=True, timeout=30,
                       stdout=subprocess.DEVNULL)

    def add_member(self, number, *more):
        own = f"{self.net}.{number}"
        return super().add_member(number, "--http", own + ":7480", "--grpc", own + ":8400", *more)

    # Clients

    def server(self, member):
        return f"{self.net}.{member.name[1:]}:8400"

    def door(self, member, context=None):
        return Door(f"{self.net}.{member.name[1:]}:7480", context or self.context)

    def clog(self, version, member, *words, **options):
        """What a version's clog says at a member."""
        command = [program(version), "--server", self.server(member), "--tls", self.app]
        return self.run_program([*command, *words], **options)

    def everywhere(self, members, tag):
        """Writers through these members' mounts, and over HTTP."""
        return self.writers(members, tag) + [
            HttpWriter(member, (member.name + tag + ".http").encode(), self.door(member)) for member in members]

    def settings(self, member):
        """What a member knows of the access list, the tokens and the retention."""
        tokens = self.clog(OLD, member, "token", "list")
        self.assertIn(b"ci", tokens)
        return self.clog(OLD, member, "acl", "show"), tokens, read(member.path("log/retention"))

    def assert_clients(self):
        """Each version's clog can do all at each member, of whatever version that is; and so can the token."""
        for member in self.members:
            for version in (OLD, NEW):
                said = f"{version} at {member.name}, {member.version}\n"
                offset = self.clog(version, member, "append", feed=said.encode()).decode().strip()
                # clog reads at any member.
                places = [one.path("records", offset) for one in self.members]
                until(lambda p=places: all(map(os.path.exists, p)), 30, "all have it")
                self.assertEqual(self.clog(version, member, "read", offset).decode(), said)
                self.assertEqual(self.clog(version, member, "member", "list").count(b" voter "), 3, said)
                self.assertIn(b"health   ok\n", self.clog(version, member, "status"), said)
            answer = self.door(member, client_context(authority=self.app)).post(
                "/v1/records", b"token\n", Authorization="Bearer " + self.token)
            self.assertEqual(answer.status, 201, answer.body)

    # Members

    def change(self, member, version):
        """One member gets another version, as docs/operate/upgrading.md says, while there are writers at the others."""
        others = [other for other in self.members if other is not member]
        writers = self.everywhere(others, f".without.{member.name}.{len(self.written)}")
        self.wait_for_more(writers, 10)
        self.assertEqual(member.stop(), 0)
        self.wait_for_more(writers, 10)
        member.put(version)
        member.launch()
        self.wait_for_voters(3)
        self.shell(WAIT.replace("/mnt/clog", member.mount))
        self.settle()
        self.end_writers(writers)

    def end_writers(self, writers):
        """Lets them write some more, and ends them before their members are stopped."""
        self.wait_for_more(writers, 10)
        for writer in writers:
            writer.stop()
        self.written += writers

    # Many logs

    def assert_no_new_log(self, leader):
        """Under this leader the upgraded first member refuses a new log, and names a member of the first release."""
        self.let_lead(leader)
        self.end_writers(self.writers(self.members, f".refused.{len(self.written)}"))  # it has heard all
        names = "|".join(member.name for member in self.members if member.version == OLD)
        sentence = f"member '({names})' runs an old version of clog that does not support multiple logs"
        told = len(self.member.told())
        self.assertRaises(OSError, os.mkdir, self.member.path("orders"))
        until(lambda: re.search(sentence, self.member.told()[told:]), 30, "it says why")
        self.clog(NEW, self.member, "log", "create", "orders", status=1)
        self.assertRegex(self.complaint, sentence)
        self.clog(NEW, self.member, "cluster", "raise", "2", status=1)
        self.assertRegex(self.complaint,
                         f"member ({names}) runs clog 0.1.0, but format level 2 requires 0.2.0 or later")

    def create_first_log(self):
        """Under load. Clients of the first release go on with their log."""
        writers = self.everywhere(self.members, ".first.log")
        self.wait_for_more(writers, 10)
        self.shell("mkdir mnt/orders && seq 3 > mnt/orders/lines")
        self.end_writers(writers)
        self.assert_clients()
        for member in self.members:
            self.assertEqual(read(member.path("orders/stream")), b"1\n2\n3\n")

    def assert_no_way_back(self, member):
        """The first release can neither join nor open a data folder, and harms nothing."""
        late = self.add_member(4)
        late.launch()
        until(lambda: "'n4' cannot join: its clogd is too old" in late.told(), 30, "it is told why")
        late.kill()
        self.assertNotIn("n4", os.listdir(self.member.path("cluster")))
        self.assert_old_refuses_data(member)
        self.wait_for_voters(3)
        self.assertEqual(self.clog(NEW, member, "--log", "orders", "append", feed=b"4\n"), b"3\n")

    def test_members_are_upgraded_one_by_one_and_one_goes_back(self):
        self.run_program(["cc", "-o", self.member.folder + "/appender", HERE + "/appender.c",
                          "-I", released.source("0.1.0") + "/lib",
                          BUILDS[OLD] + "/lib/libclog.so.0.1.0"])
        servers = ",".join(map(self.server, self.members))
        self.written = [Program(self, b"old.library", BUILDS[OLD] + "/lib", servers),
                        Program(self, b"new.library", BUILDS[NEW] + "/client/lib", servers)]
        before = self.settings(self.member)
        self.assertEqual(before[0], LIST)
        for member in self.members:
            self.change(member, NEW)
            self.assert_clients()
            if member is not self.members[-1]:
                self.assert_no_new_log(self.member)
        for member in self.members:
            self.assertEqual(self.settings(member), before)

        # The way back: the member of the first release follows, leads, and is upgraded again.
        back = self.members[1]
        self.change(back, OLD)
        self.assert_clients()
        transfer = [program(NEW), "--server", self.server(self.member), "--tls", self.app, "transfer", back.name]
        until(lambda: self.spawn(transfer).wait() == 0, 90, "a transfer succeeds")  # it times out while a disk stalls
        until(lambda: all(self.leader(member) == back.name for member in self.members), 30, "it leads")
        self.end_writers(self.everywhere(self.members, ".led.by.old"))
        self.assert_no_new_log(back)
        self.change(back, NEW)
        self.create_first_log()
        self.assertEqual(self.settings(back), before)
        self.assert_written(self.written)
        self.assert_no_way_back(back)


class Store(MemberTest):
    """A member alone."""

    starts = False

    def new_member(self, name="one", *options):
        new = Installed(name, *options)
        self.members.append(new)
        return new

    def test_a_store_of_the_first_release_is_read_and_written_on(self):
        records = [b"%d\n" % i * i for i in range(1, 300)]
        self.member.start()
        for record in records:
            with open(self.member.path("append"), "ab", buffering=0) as append:
                append.write(record)
        self.member.kill()
        self.assertEqual(self.digest(OLD), self.digest(NEW))
        self.member.put(NEW)
        self.member.start()
        self.assert_log(records)
        self.shell("echo more >> mnt/append")
        self.assertEqual(self.member.stop(), 0)
        # And back.
        self.member.put(OLD)
        self.member.start()
        self.assert_log([*records, b"more\n"])

    def test_a_backup_of_the_first_release_is_restored_for_it(self):
        clog = program(NEW)
        self.member.options = ("--grpc", "127.0.0.1:8400")
        self.member.start()
        self.shell(f"seq 3 > mnt/log/lines && echo 4 >> mnt/append && {clog} --server 127.0.0.1:8400 backup copy")
        self.assertEqual(self.member.stop(), 0)
        self.assertIn(b"compared, the same", self.shell(f"{clog} verify data copy /dev/stdin", feed=self.digest(OLD)))
        self.shell(f"rm -r data && {clog} restore copy data --name one 2>&1")  # it may warn of the owner
        self.member.start()
        self.assert_log([b"1\n", b"2\n", b"3\n", b"4\n"])

    def digest(self, version):
        return self.run_program([program(version), "verify", "--digest", self.member.data])


if __name__ == "__main__":
    versions.main("0.1.0")
