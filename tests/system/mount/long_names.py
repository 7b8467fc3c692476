"""Names of 255 bytes, of partitions and with escapes, in every interface and over a backup."""

import errno
import json
import os
import urllib.parse

import search_path  # noqa: F401
import cluster
import member
from http_client import Door
from member import read
from users import outcome, write
from wait import until
from watcher import Watcher

GRPC, HTTP = "127.0.0.1:8400", "127.0.0.1:7480"
LOG, DEAD = "t" * 249 + "@99999", "d" * 255
READER = "%2Emy%20group" + "r" * 242


class AtLevel1(member.MemberTest):
    level = 1

    def test_only_such_a_name_raises_the_level(self):
        os.makedirs(self.member.path("x" * 63, "readers", "r" * 63))
        for name in ("a@", "a@0", "a@01", "a@1x", "a@1@2", "a@100000", "@1", "status@1", "Log@1", "a%20"):
            self.assertEqual(outcome(os.mkdir, self.member.path(name)), errno.EINVAL, name)
        for name in ("a%", "a%2", "a%2e", "a@1"):
            self.assertEqual(outcome(os.mkdir, self.member.path("log/readers", name)), errno.EINVAL, name)
        self.assert_told(self.member, "level_raised to=2")
        self.assertNotIn("level_raised to=3", self.member.told())
        os.mkdir(self.member.path("log/readers/a%20b"))
        self.assert_told(self.member, "level_raised to=3")
        os.mkdir(self.member.path("log@1"))


class Names(member.MemberTest):
    def new_member(self, name="one", *options):
        return super().new_member(name, "--grpc", GRPC, "--http", HTTP, *options)

    def clog(self, *words, feed=b""):
        return self.run_program([cluster.clog(), "--server", GRPC, *words], feed).decode()

    def test_the_longest_names_stay_whole(self):
        path, door = self.member.path, Door(HTTP)
        os.mkdir(path(LOG))
        self.clog("--log", LOG, "reader", "create", READER)
        self.clog("log", "create", DEAD)
        with Watcher(path(LOG, "stream")) as watcher:
            self.clog("--log", LOG, "append", feed=b"one\n")
            watcher.wait_for("modify")
        self.assertEqual(door.post(f"/v1/logs/{LOG}/records", b"two\n").headers["Location"],
                         f"/v1/logs/{LOG}/records/1")
        delivery = f"in_flight=1 attempts=3 dead_letter={DEAD}\n".encode()
        write(path(LOG, "readers", READER, "delivery"), delivery)
        write(path(LOG, "readers", READER, "offset"), b"1")
        self.assert_told(self.member, f"key={READER} log={LOG} offset=1")
        url = f"/v1/logs/{LOG}/readers/{urllib.parse.quote(READER)}"
        self.assertEqual(door.get(url).json["name"], READER)
        self.assertEqual(door.get(url + "/delivery").json["dead_letter"], DEAD)
        self.assertEqual([log["name"] for log in door.get("/v1/logs?prefix=" + LOG).json["logs"]], [LOG])
        self.assertIn(f'clog_reader_lag_records{{log="{LOG}",reader="{READER}"}} 1', door.get("/metrics").body.decode())
        self.assertIn(READER, self.clog("--log", LOG, "reader", "list"))
        self.clog("backup", "saved")
        self.assertEqual(self.member.stop(), 0)
        os.rename(self.member.data, self.member.data + ".old")
        self.run_program([cluster.clog(), "restore", "saved", self.member.data, "--name", "one"])
        self.run_program([cluster.clog(), "verify", "--any-cluster", self.member.data, self.member.data + ".old"])
        self.member.start()
        self.assertEqual(read(path(LOG, "stream")), b"one\ntwo\n")
        self.assertEqual(read(path(LOG, "readers", READER, "delivery")), delivery)

    @member.root_only
    def test_a_client_takes_full_pages_of_them(self):
        names = {f"{number:03}".ljust(255, "x") for number in range(260)}
        for name in names:
            os.mkdir(self.member.path(name))
        self.assertEqual({json.loads(line)["name"] for line in self.clog("log", "list", "--json").splitlines()},
                         names | {"log"})
        far = self.member.folder + "/far"
        with open(far + ".said", "wb") as said:
            self.spawn([cluster.clog(), "--server", GRPC, "mount", far], stderr=said)
        until(lambda: b"event=mounted" in read(far + ".said"), what="clog mount has mounted")
        self.assertLessEqual(names, set(os.listdir(far)))


if __name__ == "__main__":
    member.main()
