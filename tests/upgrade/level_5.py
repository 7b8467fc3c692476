"""Beside 0.4.0: the right `read`, which it cannot parse, and topics' settings, which it cannot store.

    level_5.py build/cmd/clogd
"""

import errno

from kafka.protocol.admin import CreateTopicsRequest

import from_040
import under_load
import versions  # before the next one: it puts tests/system on the path
from kafka_raw import Raw
from member import mounts
from users import outcome, write
from versions import NEW, OLD, program, read, until

BEFORE, AFTER = b"p, user:61001, *, *\n", b"p, user:61001, *, *\np, user:61002, *, read\n"


class Members(under_load.Serving):
    def clog(self, member, words, **options):
        return self.run_program([program(NEW), "--server", self.servers(8400, [member]), *words.split()], **options)

    def assert_all_show(self, name, text):
        until(lambda: all(read(one.path(name)) == text for one in self.members), what=f"{name} is {text}")

    def test_only_the_first_grant_of_read_ends_the_way_back(self):
        self.assertIn(b"level 4:", self.clog(self.member, "cluster raise"))
        _, new, last = self.members
        for member in self.member, new:
            self.hand_over(member, NEW)
        for leader in last, self.member:
            self.let_lead(leader)
            self.assertEqual(outcome(write, new.path("acl"), BEFORE), 0)
            self.assertEqual(outcome(write, new.path("acl"), AFTER), errno.EPROTONOSUPPORT)
            for words in "acl set -", "token create viewer --grant read":
                self.clog(leader, words, feed=AFTER, status=1)
                self.assertRegex(self.complaint, "the action is none of|does not support the right 'read'|"
                                                 "too old to support the 'read' right")
            self.assert_all_show("acl", BEFORE)
        self.assert_told(new, "member 'n3' runs an old version of clog that does not support the right 'read'; "
                         "upgrade it", 2)
        self.assertNotIn("access_failed", last.told())

        for version in NEW, OLD, NEW:
            self.restart(last, version)
        self.assertEqual(outcome(write, new.path("acl"), AFTER), 0)
        self.assert_all_show("acl", AFTER)
        self.assert_all_show("status/level", b"5\n")
        self.assertEqual(last.stop(), 0)
        last.put(OLD)
        self.run_program(last.command(), status=1)
        self.assertIn("newer", self.complaint)
        last.put(NEW)
        last.launch()
        self.wait_for_voters(3)

    def test_topics_take_settings_during_the_upgrade_and_keep_the_way_back(self):
        first, second, last = self.members
        large, week = ("max.message.bytes", 0, "2097152"), ("delete.retention.ms", 0, "604800000")
        for member in first, second:
            self.hand_over(member, NEW)
        self.let_lead(first)
        raw = Raw(f"{self.net}.1")
        self.addCleanup(raw.close)
        topic = ("t", 2, 1, [], [("cleanup.policy", "compact"), week[::2]])
        self.assertEqual(raw.ask(CreateTopicsRequest[0]([topic], 0)).topic_errors, [("t", 0)])
        self.assert_told(first, "delete.retention.ms was not saved, although the request reported success: "
                                "member 'n3' runs an old version")
        for leader in last, first:
            self.let_lead(leader)
            self.assertEqual(raw.edit("t", large), (0, None))
            self.assertIn("upgrade it", raw.edit("t", week, ("cleanup.policy", 2, "delete"))[1])
        self.assert_all_show("t/compact", b"1\n")
        self.assert_all_show("t/expire_keys", b"0\n")
        write(first.path("append"), b"x")
        for version in NEW, OLD, NEW:
            self.restart(last, version)
            self.assertEqual(raw.edit("t", large), (0, None))
        self.assertEqual(raw.edit("t", week), (0, None))
        self.assert_all_show("status/level", b"5\n")
        self.assertIn(b"604800000", self.clog(last, "topic show t"))

    def test_a_backup_that_lacks_the_settings_of_topics_succeeds_with_one_warning(self):
        def warnings_after_backup(version, folder):
            self.run_program([program(version), "--server", self.servers(8400, [self.member]), "backup", folder],
                             quiet=False)
            self.clog(self.member, f"log create {folder}")  # its event follows those of the backup
            self.assert_told(self.member, f"log={folder}")
            return "".join(one.told() for one in self.members).count("event=backup_incomplete")

        for member in self.members:
            self.hand_over(member, NEW)
        self.let_lead(self.member)
        for words in "log create t --compact", "log create u --compact":
            self.clog(self.member, words)
        self.clog(self.member, "cluster raise", quiet=False)
        self.assertRegex(self.complaint, r"\A(clog: old-mount: .*\n)+\Z")
        self.assertEqual(warnings_after_backup(OLD, "unset"), 0)
        raw = Raw(f"{self.net}.1")
        self.addCleanup(raw.close)
        for topic in "t", "u":
            self.assertEqual(raw.edit(topic, ("delete.retention.ms", 0, "604800000")), (0, None))
        self.assertEqual(warnings_after_backup(NEW, "whole"), 0)
        self.assertEqual(warnings_after_backup(OLD, "lacking"), 1)
        self.clog(self.member, "status", quiet=False)
        self.assertIn("its client is too old to back up Kafka topic settings", self.complaint)


class Clients(from_040.From040):
    def setUp(self):
        super().setUp()
        self.start(NEW)
        write(self.member.path("acl"), AFTER)
        self.script(NEW, "echo x >> mnt/append; clog token create viewer --grant read --out token")

    def test_its_clients_read_with_such_a_token(self):
        self.spawn([program(OLD), "--server", from_040.SERVER, "--token-file", "token", "mount", "far"])
        until(lambda: mounts(self.member.folder + "/far"), 60, "clog has mounted")
        self.assertEqual(self.script(OLD, "cat far/log/stream; clog --token-file token read 0; clog acl show"),
                         b"x\nx\n" + AFTER)
        self.assertEqual(outcome(write, self.member.folder + "/far/acl", AFTER), errno.EINVAL)
        self.assertIn(b"damaged", self.script(OLD, "clog token list"))

    def test_a_restore_gives_level_5_and_one_by_the_old_version_denies_access(self):
        self.script(OLD, "clog backup - > old")
        self.script(NEW, "clog backup new")
        self.wipe()
        for source in "- < old", "new":
            self.shell(f"{program(NEW)} restore {source} data --name one", quiet=False)
            self.member.put(OLD)
            self.run_program(self.member.command(), status=1)
            self.assertIn("newer", self.complaint)
            self.start(NEW)
            self.assertEqual(self.script(NEW, "cat mnt/status/level; clog --token-file token read 0"), b"5\nx\n")
            self.wipe()
        self.shell(f"{program(OLD)} restore new data --name one", quiet=False)
        self.start(OLD)
        self.assert_told(self.member, "event=access_failed")
        self.assertEqual(self.script(OLD, "clog --token-file token read 0 || echo denied; clog read 0"), b"denied\nx\n")
        self.assertEqual(outcome(write, self.member.path("acl"), BEFORE), 0)


class Founding(versions.UpgradeTest):
    """A cluster that the new version creates."""

    count = 1

    def begin(self, *options):
        """Three members without data, of which the first has the new version. No member runs."""
        self.assertEqual(self.members[0].stop(), 0)
        self.members.pop().close()
        for number in 1, 2, 3:
            self.add_member(number, *options)
        self.member = self.members[0]
        self.member.put(NEW)
        self.member.level = None
        self.count = 3

    def assert_forms_at(self, level):
        for member in self.members:
            member.launch()
        self.wait_for_voters(3)
        write(self.members[2].path("append"), b"x\n")
        self.assertEqual(read(self.members[2].path("status/level")), b"%d\n" % level)

    def test_old_members_join_a_cluster_that_was_started_at_their_level(self):
        self.begin()
        self.member.level = 4
        self.assert_forms_at(4)

    def test_first_members_of_both_versions_start_at_the_level_that_all_understand(self):
        self.begin()
        for member in self.members:
            member.options += ("--bootstrap", "--join", ",".join(self.address(number) for number in (1, 2, 3)))
        self.assert_forms_at(4)

    def test_an_old_member_hears_why_it_cannot_join(self):
        self.begin()
        self.member.start()
        self.members[1].launch()
        self.assert_told(self.members[1], "too old for this cluster's format level (5); upgrade it")


if __name__ == "__main__":
    versions.main("0.4.0")
