"""HTTP with TLS at a leader and a follower of three members: certificates, who may ask, and what followers do."""

import itertools
import json
import ssl
import subprocess

import yaml

import search_path  # noqa: F401
import member
from cluster import ClusterTest, clog
from http_described import DESCRIPTION
from http_client import Door, Events, WebSocket, client_context, encode
from member import read
from stubs import NOT_SERVING, SERVING, Client
from wait import until


class HttpCluster(ClusterTest):
    """Three members with certificates that serve HTTP."""

    limit_s = 90

    def add_member(self, number, *more):
        own = f"{self.net}.{number}"
        return super().add_member(number, "--http", own + ":7480", "--grpc", own + ":8400", *more)

    def door(self, number, tls):
        """The door of a member."""
        return Door(f"{self.net}.{number}:7480", tls)

    def check_keys(self, doors):
        """Each member shows at once what another one has changed, under the same tag."""
        key = "/v1/logs/cfg/keys/a"
        doors[0].create_log("cfg")
        doors[0].ask("PUT", "/v1/logs/cfg/compact", "true")
        tag = doors[1].ask("PUT", key, "first", If_None_Match="*").headers["ETag"]
        for writer, reader in itertools.permutations(doors, 2):
            old, tag = tag, writer.ask("PUT", key, tag, If_Match=tag).headers["ETag"]
            found = reader.get(key)
            self.assertEqual((found.body.decode(), found.headers["ETag"]), (old, tag))
            self.assertEqual(reader.ask("DELETE", key, If_Match=old).status, 412)
        self.assertEqual([door.ask("POST", "/v1/logs/cfg/compaction").json["cut"] for door in doors], [6] * 3)

    def test_three_members_with_certificates(self):
        folder = self.authority.name
        self.cert("client", folder + "/ca", "ann", "--out", folder + "/ann")
        ann, nobody = client_context(folder + "/ann"), client_context(authority=folder + "/ann")
        doors = [self.door(number, ann) for number in (1, 2, 3)]

        # Appended at each, read at each: what a member acknowledged it shows.
        for offset, door in enumerate(doors):
            self.assertEqual(door.post("/v1/records", b"%d" % offset).json, {"offset": offset, "count": 1})
            self.assertEqual(door.get(f"/v1/records/{offset}").body, b"%d" % offset)
        self.wait_for_equal_logs()
        tags = {door.get("/v1/records/1").headers["ETag"] for door in doors}
        self.assertEqual(len(tags), 1, "a record has one tag, whichever member is asked")
        leader = self.leader(self.member)
        self.assertEqual([door.get("/v1/members").json["leader"] for door in doors], [leader] * 3)
        self.assertEqual([door.get("/v1/status").json["name"] for door in doors], ["n1", "n2", "n3"])
        self.assertEqual(doors[1].post("/v1/records", b"x", Clog_Expected_Offset="1").code, "EEXIST")

        self.check_keys(doors)

        # A tail at a follower tells what was appended at the leader.
        follower = next(number for number in (1, 2, 3) if f"n{number}" != leader)
        events = Events(self.door(follower, ann), "/v1/tail?from=3")
        socket = WebSocket(self.door(follower, ann), "/v1/tail?from=3")
        self.assertTrue(socket.open, socket.status)
        self.assertEqual(self.door(int(leader[1]), ann).post("/v1/records", b"told").status, 201)
        self.assertEqual(json.loads(events.next()["data"])["value"], encode(b"told"))
        self.assertEqual(json.loads(socket.next()[1])["offset"], 3)
        events.close()
        socket.close()

        # Nobody gets nothing but the probes; who has another authority's certificate, no connection.
        stranger = self.door(1, nobody)
        with open(DESCRIPTION, encoding="utf-8") as file:
            described = yaml.load(file, yaml.CSafeLoader)
        for path, methods in described["paths"].items():
            if "get" in methods:
                answer = stranger.get(path.format(offset=0, log="log", reader="r", topic="log", key="k"))
                everybody = methods["get"].get("security", described["security"]) == []
                self.assertEqual(answer.status, 200 if everybody else 401, path)
                self.assertTrue(everybody or answer.code == "EKEYREJECTED", path)
        self.assertEqual(stranger.post("/v1/records", b"x").status, 401)
        self.cert("init", folder + "/other", "--cluster", "test")
        self.cert("client", folder + "/other", "eve", "--out", folder + "/eve")
        eve = client_context(folder + "/eve")
        eve.load_verify_locations(folder + "/ann/ca.pem")
        with self.assertRaises((ssl.SSLError, ConnectionError)):
            self.door(1, eve).get("/livez")
        old = client_context(folder + "/ann")
        old.maximum_version = ssl.TLSVersion.TLSv1_2
        with self.assertRaises((ssl.SSLError, ConnectionError)):
            self.door(1, old).get("/livez")

        # Who speaks HTTP/1.0 says so when TLS begins.
        probe = ["curl", "--http1.0", "-s", "--cacert", folder + "/ann/ca.pem", f"https://{self.net}.1:7480/livez"]
        self.assertEqual(subprocess.run(probe, stdout=subprocess.PIPE, timeout=30, check=True).stdout, b"alive\n")

        # A member's new certificate is taken without a restart.
        def serial():
            with self.door(1, ann).socket() as wire:
                return wire.getpeercert()["serialNumber"]
        before = serial()
        self.issue(1)
        until(lambda: serial() != before, 20, "the new certificate is shown")
        self.assertEqual(doors[0].get("/v1/records/0").body, b"0")

    def test_a_removed_member_is_ready_nowhere(self):
        folder = self.authority.name
        self.cert("client", folder + "/ca", "ann", "--out", folder + "/ann")
        gone = next(member for member in self.members if member is not self.leading())
        address = f"{self.net}.{gone.name[1]}"
        door = Door(address + ":7480", client_context(folder + "/ann"))
        grpc = Client(address + ":8400", folder + "/ann")
        self.addCleanup(grpc.close)
        until(lambda: (door.get("/readyz").status, grpc.check()) == (200, SERVING), 30, "it is ready")
        self.run_program([clog(), "member", "remove", gone.name, "--mount", self.leading().mount])
        until(lambda: door.get("/readyz").status == 503, 30, "it knows")
        sentence = b"this member was removed from the cluster and no longer accepts appends\n"
        self.assertEqual(door.get("/readyz").body, sentence)
        self.assertEqual(read(gone.path("status/health")), sentence)
        self.assertEqual(grpc.check(), NOT_SERVING)


if __name__ == "__main__":
    member.main()
