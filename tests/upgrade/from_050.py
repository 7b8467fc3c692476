"""What 0.5.0 has stored opens whole, its clients go on working, and a member can go back: with the features of level 5.

    from_050.py build/cmd/clogd
"""

import errno
import os

from kafka.admin import ConfigResource, ConfigResourceType, KafkaAdminClient

import backups
import from_040
import versions  # before the next ones: it puts tests/system on the path
from locker import EX, NB, Locker
from users import outcome, write
from versions import NEW, OLD, read, until

# The kept records of cfg are 1, 3 and 4, and the reader is below them.
KEPT = """
    clog log create --compact cfg
    for value in a0 b1 a2 c3 a4 d5; do echo $value | clog --log cfg append --key ${value%?}; done
    clog log compact cfg
    clog --log cfg reader create cache; clog --log cfg reader move cache 0
"""
LIST = b"p, user:61003, *, read\n"
SESSION = from_040.SESSION + f"""
    printf '{LIST.decode()}' | clog acl set -
    clog log create later; clog --log later reader create crew; clog --log later reader delivery crew in_flight=2
    echo tomorrow | clog --log later append --due 1d
    echo put off | clog --log later append
    clog --log cfg key locks
"""
STATE = from_040.STATE + """
    cat acl status/level later/stream
    grep -o '^offset=[0-9]*\\|attempts=[0-9]*' {jobs,later}/readers/crew/waiting
    clog topic show later
"""


class Level5:
    session, state_script = SESSION, STATE

    def new_member(self, name="one", *options):
        return super().new_member(name, "--kafka", "127.0.0.1:9092", *options)


class Data(Level5, from_040.Data):
    def use_newest_features(self):
        with open(self.member.path("later/readers/crew/take"), "r+b", buffering=0) as take:
            self.assertEqual(take.read(), b"put off\n")
            take.write(b"release 1d\n")
        admin = KafkaAdminClient(bootstrap_servers="127.0.0.1:9092")
        admin.alter_configs([ConfigResource(ConfigResourceType.TOPIC, "later", configs={"segment.ms": "86400000"})])
        admin.close()
        state = self.script(OLD, STATE)
        for part in LIST, b"\n5\n", b"waiting:offset=0", b"waiting:offset=1", b"segment.ms":
            self.assertIn(part, state)


class Clients(Level5, from_040.Clients):
    test_a_new_clog_mount_locks_for_itself_at_an_old_member = None

    def test_a_locked_command_gets_no_fencing_token_from_an_old_member(self):
        self.start(OLD)
        self.script(OLD, "clog cluster raise")
        said = self.script(NEW, "export CLOG_FENCE=1; clog key lock k -- sh -c 'echo ${CLOG_FENCE-unset}'")
        self.assertEqual(said, b"unset\n")
        self.assertIn("CLOG_FENCE is not set", self.complaint)

    def test_only_a_new_client_reads_kept_records_at_either_member(self):
        self.start(OLD)
        self.script(OLD, KEPT)
        for member in OLD, NEW:
            for client, expected in (NEW, b"b1 c3 a4 d5"), (OLD, b"d5"):
                said = self.script(client, "clog --log cfg reader move cache 0; clog --log cfg read --reader cache")
                self.assertEqual(said.split(), expected.split())
                self.assertEqual(read(self.member.path("cfg/readers/cache/offset")), b"6\n")
            self.member.put(NEW)
            self.member.hand_over()


class Folders(from_040.From040):
    test_its_folder_is_repaired_and_stays_its_own = backups.Backups.test_its_folder_is_repaired_and_stays_its_own
    back_up, restore = backups.Backups.back_up, backups.Backups.restore


class HandOvers(Level5, from_040.From040):
    def change(self, version):
        self.member.put(version)
        self.member.hand_over()

    def test_a_lock_and_an_open_key_go_both_ways(self):
        self.start(OLD)
        self.script(OLD, SESSION)
        path = self.member.path("cfg/keys/colour")
        holder, other = Locker(self, path, os.O_RDONLY), Locker(self, path, os.O_RDONLY)
        self.assertEqual(holder.flock(EX), 0)
        with open(self.member.path("cfg/keys/size"), "ab", buffering=0) as key:
            for version in NEW, OLD, NEW:
                key.write(b"0")
                self.change(version)
                self.assertEqual(other.flock(EX | NB), errno.EWOULDBLOCK)
        self.assertEqual(read(self.member.path("cfg/keys/size")), b"9000")
        self.assert_told(self.member, "event=mount_continued", 3)

    def test_a_lock_in_a_plain_log_reaches_the_cluster_and_stays_on_the_way_back(self):
        self.start(OLD)
        self.shell("mkdir mnt/plain; echo 5 > mnt/status/level")
        holder = Locker(self, self.member.path("plain/keys/k"), os.O_RDONLY | os.O_CREAT)
        self.assertEqual((holder.flock(EX), self.script(OLD, "clog --log plain key locks")), (0, b""))
        for version in NEW, OLD:
            self.change(version)
            until(lambda: b"state=held" in self.script(OLD, "clog --log plain key locks"), what="the leader lists it")
        holder.kill()
        until(lambda: self.script(OLD, "clog --log plain key locks") == b"", what="the lock has ended")

    def test_a_follow_among_kept_records_goes_both_ways(self):
        self.start(NEW)
        self.script(NEW, KEPT)
        with open(self.member.path("cfg/readers/cache/follow"), "rb", buffering=0) as follow:
            self.assertEqual((follow.read(3), follow.read(1)), (b"b1\n", b"c"))
            self.change(OLD)
            self.change(NEW)
            self.assertEqual((follow.read(2), follow.read(1)), (b"3\n", b"a"))
            self.change(OLD)
            self.assertEqual((outcome(follow.read, 9), follow.read(9)), (errno.ESTALE, b"d5\n"))

    def test_a_removed_list_and_a_copy_under_way_do_no_harm_on_the_way_back(self):
        self.start(NEW)
        acl = self.member.path("acl")
        write(acl, LIST)
        with open(acl, "wb", buffering=0) as file:
            os.fchmod(file.fileno(), 0o644)
            self.shell("rm mnt/acl")
            self.change(OLD)
            self.assertEqual(outcome(file.write, b"p, *, *, read\n"), 0)
        self.assertEqual(read(acl), b"p, *, *, read\n")
        self.assert_told(self.member, "event=mount_continued", 1)


if __name__ == "__main__":
    os.environ["CLOG_TEST_SEGMENT_MIB"] = "2"
    versions.main("0.5.0")
