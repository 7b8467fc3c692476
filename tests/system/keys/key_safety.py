"""A key's value outlasts changes of its log's settings, and conditions from the past."""

import ctypes
import errno
import os
import shutil

from grpc import StatusCode
from kafka.admin import ConfigResource, KafkaAdminClient

import search_path  # noqa: F401
import unit_user
from backup import AllInterfacesTest
from client_keys import Bytes, ask, open_library
from clog_logs import U64, Record
from cluster import clog
from http_client import Door
from member import main, read
from remote_mount import RemoteMount
from stubs import Client
from wait import until

LOG = "/v1/logs/cfg"
LIFTED = "the log now keeps all records: turning off compaction also removed its retention limits"
EXPOSED = "so retention can delete a key's current value"


class KeysTest(AllInterfacesTest):
    count = 1

    def setUp(self):
        super().setUp()
        self.door = Door(self.net + ".1:7480")
        self.create()

    def create(self):
        self.clog("log", "create", "cfg", "--compact")
        self.cfg("key", "put", "steady", "value")

    def cfg(self, *words, **options):
        return self.clog("--log", "cfg", *words, **options)


class Retention(KeysTest):
    def put(self, path, body):
        answer = self.door.ask("PUT", path, body, Content_Type="application/json")
        self.assertEqual(answer.status, 200, answer.body)
        return answer.headers.get("clog-warning", "")

    def said(self, words):
        self.clog("--quiet", *words.split())
        return self.complaint

    def limits(self):
        return self.door.get(LOG + "/retention").json

    def test_every_interface_lifts_the_limits_with_compact(self):
        self.cfg("key", "put", "other", "x" * 100)
        ways = [lambda: self.shell("echo 0 > mnt/cfg/compact"),
                lambda: self.assertIn(LIFTED, self.said("--log cfg retain --compact no")),
                lambda: self.assertIn(LIFTED, self.said("topic retain cfg --compact no")),
                lambda: self.assertIn(LIFTED, self.put(LOG + "/compact", "false")),
                lambda: self.put("/v1/topics/cfg/compact", "false")]
        for count, switch_off in enumerate(ways, 1):
            self.assertEqual(self.said("--log cfg retain --bytes 1 --age 1s --cap 1000000"), "")
            switch_off()
            self.assertEqual(self.limits(), {"bytes": 0, "seconds": 0, "cap": 1000000})
            self.assert_told(self.member, 'event=retention_warning log=cfg reason="' + LIFTED, count)
            self.assertEqual(self.said("--log cfg retain --compact yes"), "")
            self.assertEqual(self.cfg("key", "get", "steady"), b"value")

    def test_settings_that_ask_for_expiry_hold_and_warn_in_every_order(self):
        self.cfg("key", "put", "other", "x")
        self.clog("log", "compact", "cfg")
        for words, warns in (("--age 1h", False), ("--expire-keys yes", True), ("--age 2h", True),
                             ("--compact no", True), ("--age 3h", True), ("--compact yes", True),
                             ("--expire-keys no", False)):
            self.assertEqual(EXPOSED in self.said("--log cfg retain " + words), warns, words)
            self.assertNotEqual(self.limits()["seconds"], 0)
        self.assert_told(self.member, "event=retention_warning", 5)
        self.assertIn(EXPOSED, self.said("topic retain cfg --expire-keys yes"))

    def test_the_policy_delete_keeps_kafkas_meaning(self):
        admin = KafkaAdminClient(bootstrap_servers=self.net + ".1:9092")
        self.addCleanup(admin.close)
        admin.alter_configs([ConfigResource("topic", "cfg", {"cleanup.policy": "delete", "retention.ms": "3600000"})])
        self.assertEqual((self.door.get(LOG + "/compact").json, self.limits()["seconds"]), (False, 3600))


class Tags(KeysTest):
    def ask(self, method, **fields):
        client = Client(self.net + ".1:8400")
        try:
            return ask(client, method, **fields)
        finally:
            client.close()

    def tag(self, key):
        """A key's tag, on which all interfaces agree."""
        tag = int(os.getxattr(self.member.path("cfg/keys", key), "user.clog.tag"))
        self.assertEqual([int(self.cfg("key", "get", key, "--print-tag").split()[0]),
                          self.ask("GetKey", key=key.encode()).tag,
                          self.ask("ListKeys", prefix=key.encode()).keys[0].tag], [tag] * 3)
        return tag

    def outdated_by(self, go_back):
        """A value is lost, and another gets its version. No condition from the first may change the second."""
        version = self.cfg("key", "put", "k", "lost")
        tag, etag = self.tag("k"), self.door.get(LOG + "/keys/k").headers["etag"]
        self.assertIn("key version numbers may be reused", go_back())
        self.assertEqual(self.cfg("key", "put", "k", "new"), version)
        for words in (("put", "k", "x"), ("put", "k", "x", "--append"), ("remove", "k"), ("rename", "k", "l")):
            self.cfg("key", *words, "--if-version", str(tag), status=4)
        name = self.member.path(f"cfg/keys/k@{tag}")
        self.assertRaises(FileExistsError, open, name, "wb")
        self.assertRaises(FileExistsError, os.rename, self.member.path("cfg/keys/steady"), name)
        self.assertEqual(self.ask("DeleteKey", key=b"k", condition={"tag": tag})[0], StatusCode.ALREADY_EXISTS)
        self.assertEqual(self.door.ask("PUT", LOG + "/keys/k", "x", If_Match=etag).status, 412)
        self.assertEqual(read(self.member.path("cfg/keys/k")), b"new")

    def replace(self, make):
        self.assertEqual(self.member.stop(), 0)
        shutil.rmtree(self.member.data)
        make()
        unit_user.give_all(self.member.data)
        self.member.start()
        return self.complaint

    def test_a_current_tag_is_a_condition_everywhere(self):
        self.shell(f"echo a | tee mnt/cfg/keys/steady@{self.tag('steady')}")
        self.shell(f"cd mnt/cfg/keys; echo b > new; mv new steady@{self.tag('steady')}")
        self.cfg("key", "put", "steady", "c", "--append", "--if-version", str(self.tag("steady")))
        self.ask("PutKey", key=b"steady", value=b"d", append=True, condition={"tag": self.tag("steady")})
        self.assertEqual(self.ask("DeleteKey", key=b"steady", condition={"tag": 0})[0], StatusCode.INVALID_ARGUMENT)
        self.assertEqual(self.cfg("key", "get", "steady"), b"b\ncd")

    def test_a_remote_mount_has_the_same_tags(self):
        far = RemoteMount(self, "--server", self.net + ".1:8400")
        self.addCleanup(far.stop)
        keys = far.mount + "/cfg/keys/"
        until(lambda: os.path.exists(keys), what="the mount shows the log")
        for _ in range(2):
            tag = int(os.getxattr(keys + "steady", "user.clog.tag"))
            self.assertEqual(tag, self.tag("steady"))
            self.shell(f"echo a | tee {keys}steady@{tag}")
            self.assertRaises(FileExistsError, open, f"{keys}steady@{tag}", "wb")

    def test_the_library_makes_the_same_tags(self):
        (lib, log), key, record = open_library(self, self.net + ".1:8400"), Bytes(b"steady"), Record()
        lib.clog_key_tag.restype = U64
        self.assertEqual(lib.clog_key_tag(U64(1), U64(2**60 + 1)), 0x1779b97f4a7c16)  # users store tags
        self.assertEqual(lib.clog_key_get(log, key, 0, ctypes.byref(record)), 0)
        tag = lib.clog_key_tag(U64(record.numbers[0]), U64(record.numbers[2]))
        self.assertEqual(tag, self.tag("steady"))
        self.assertEqual([-lib.clog_key_put(log, key, key, None, U64(tag), None) for _ in range(2)], [0, errno.EEXIST])

    def test_a_restore_keeps_only_the_tags_of_restored_values(self):
        steady = self.tag("steady")
        self.cfg("key", "put", "k", "old")
        for restore in (self.clog, self.cfg):
            stream = self.clog("backup", "-")
            self.outdated_by(lambda: self.replace(
                lambda: restore("restore", "-", self.member.data, "--name", "n1", feed=stream)))
            self.assertEqual(self.tag("steady"), steady)
            self.clog("log", "compact", "cfg")
        self.cfg("key", "remove", "steady", "--if-version", str(steady))

    def test_a_recovery(self):
        behind = self.member.folder + "/behind"
        self.assertEqual(self.member.stop(), 0)
        shutil.copytree(self.member.data, behind, symlinks=True)
        self.member.start()

        def recover():
            os.rename(behind, self.member.data)
            self.clog("recover", self.member.data, "--yes", "--force")
        self.outdated_by(lambda: self.replace(recover))

    def test_a_log_that_is_created_again(self):
        def create_again():
            remove = f"{clog()} --server {self.net}.1:8400 log remove cfg --force"
            said = self.run_program(["script", "-qec", remove, "/dev/null"]).decode()  # only a terminal is warned
            self.create()
            until(lambda: os.path.exists(self.member.path("cfg/keys/steady")), what="the mount has the new log")
            return said
        self.outdated_by(create_again)


if __name__ == "__main__":
    main()
