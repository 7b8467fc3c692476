"""The recipes of docs/operate/access.md, in the page's order: each admits its client, and no further than it says."""

import json
import os
import re
import time

import machines
from machines import member, until
from pages import blocks, text

import jwt  # of tests/system, which machines puts on the path

MEMBERS = ("n1", "n2", "n3")
CLAIMS = {"iss": "https://login.example.com", "aud": "shop", "sub": "bob"}


class Access(machines.MachinesTest):
    page = "docs/operate/access.md"
    limit_s = 200

    def settle(self):
        """Waits until all members are healthy and have applied the same commits."""
        self.wait_for_health()
        paths = [self.machines[name].path("/mnt/clog/status/commit") for name in MEMBERS]
        until(lambda: len(set(map(member.read, paths))) == 1, 60, "the members agree")
        for name in MEMBERS:  # a follower applies a commit only after its own sync, which a listing waits for
            os.listdir(self.machines[name].path("/mnt/clog"))

    def admin(self, script, status=0):
        return self.machines["admin"].shell(script, status)

    def assert_denied(self, script):
        self.assertRegex(self.admin(script, status=1), "permission denied|has no rights")

    def with_jwt(self, token):
        """The start of a command that shows this token."""
        self.admin(f"umask 77; echo {token} > jwt")
        return "clog --tls authority --token-file jwt --log orders"

    def test_each_recipe_admits_its_client(self):
        self.found_cluster()
        for step in (self.certificate, self.access_list, self.token, self.provider, self.own_key, self.shared_mount,
                     self.kafka, self.events):
            step()

    def certificate(self):
        self.follow("Give a client a certificate", step=self.settle)
        self.assertEqual(self.admin("clog --tls alice --log orders read 0.."), "first\n")
        self.admin("clog --tls alice token list")

    def access_list(self):
        self.follow("Write an access list", step=self.settle)
        self.admin("clog --tls alice status; echo second | clog --tls alice --log orders append")
        self.assert_denied("echo no | clog --tls alice append")
        self.assert_denied("clog --tls alice token list")
        self.assertIn("--force", self.admin("grep -v admin policy | clog acl set -", status=1))
        self.assertIn("line 2", self.admin("printf 'p, admin, *, *\\np, alice\\n' | clog acl set -", status=1))
        self.assertEqual(self.machines["n2"].shell("clog acl show"), self.admin("cat policy"))

    def token(self):
        # Without the administrator's settings, which name the servers.
        client = "XDG_CONFIG_HOME=/nowhere clog --server n1,n2,n3 --tls authority --token-file ci.token --log orders"
        checks = iter([lambda: self.assertRegex(self.admin("clog token list"), "ci .*produce"),
                       lambda: self.assert_denied(f"{client} read 0"),
                       lambda: self.assertIn("token", self.admin(f"echo no | {client} append", status=1))])
        self.follow("Issue and revoke a token", step=lambda: (self.settle(), next(checks)()))
        self.assertEqual(self.admin("clog --log orders read 0.."), "first\nsecond\nbuilt\n")

    def provider(self):
        folder = self.member.folder
        key = jwt.Key(folder + "/idp.key", folder + "/idp.public")
        with open(folder + "/jwks", "w", encoding="ascii") as file:
            json.dump({"keys": [key.jwk("a")]}, file)
        script = re.search(r"```sh\n(.*?)```", text(self.page), re.S).group(1)
        self.assertIn("https://login.example.com/jwks", script)
        self.provide("clog-keys", script.replace("https://login.example.com/jwks", f"file://{folder}/jwks"))
        for name in MEMBERS:
            self.machines[name].shell("mkdir -p /etc/cron.d")
        for name in MEMBERS[1:]:
            self.machines[name].shell(dict(blocks(self.page, "Accept JWTs"))["n1"])
            self.settle()
        self.follow("Accept JWTs", step=self.settle)
        claims = CLAIMS | {"exp": int(time.time()) + 3600}
        self.assertEqual(self.admin(self.with_jwt(key.sign("a", claims)) + " read 0"), "first\n")
        self.assert_denied("echo no | " + self.with_jwt(key.sign("a", claims)) + " append")
        self.assert_denied(self.with_jwt(key.sign("a", claims | {"sub": "eve"})) + " read 0")
        self.assertIn("audience", self.admin(self.with_jwt(key.sign("a", claims | {"aud": "x"})) + " read 0", status=1))

    def own_key(self):
        self.follow("Sign JWTs yourself")
        signed = jwt.signed("key1", CLAIMS | {"exp": int(time.time()) + 3600}, "ES256")
        parsed = self.admin(f"printf %s {signed} | openssl dgst -sha256 -sign issuer.key |"
                            "openssl asn1parse -inform DER")
        signature = b"".join(int(number, 16).to_bytes(32, "big") for number in re.findall(r"INTEGER +:(\w+)", parsed))
        client = self.with_jwt(f"{signed}.{jwt.encode(signature)}")
        for name in MEMBERS:
            until(lambda: self.admin(f"{client} --server {name}:8400 read 0 || true") == "first\n", 60,
                  f"{name} has loaded the key")

    def shared_mount(self):
        self.follow("Share a mount", step=self.settle)
        self.assertEqual(self.admin("clog --log orders read 3"), "paid\n")
        for user, script in (("www-data", "cat /mnt/clog/orders/stream"), ("www-data", "echo no >> /mnt/clog/append"),
                             ("nobody", "echo no >> /mnt/clog/orders/append")):
            said = self.machines["n1"].shell(f"runuser -u {user} -- bash -c '{script}'", status=1)
            self.assertIn("Permission denied", said)

    def kafka(self):
        printed = self.follow("Admit Kafka's clients", step=self.settle)
        self.assertIn("\nshipped\n", printed[-1])
        for kcat, topic in (("kcat -F billing.conf -b n1:9092", "orders"), ("alice/kcat.sh", "log")):
            said = self.admin(f"echo no | {kcat} -P -t {topic}", status=1)
            self.assertIn("Topic authorization failed", said)
        self.assertEqual(self.admin("stat -c %a billing.conf"), "600\n")

    def events(self):
        self.machines["n1"].shell("clog log create audited")
        until(lambda: "key=audited" in (said := self.machines["n1"].journal()) or "log=audited" in said, 60)
        printed, = self.follow("Find out who was denied, and who changed what")
        self.assertRegex(printed, "event=denied .*principal=user:")
        self.assertRegex(printed, "event=admin_done .*command=create_log.*audited")


if __name__ == "__main__":
    machines.main()
