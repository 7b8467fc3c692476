"""JSON Web Tokens of an identity provider, whose keys the script in docs/operate/access.md fetches for a member."""

import http.server
import json
import os
import re
import subprocess
import threading
import time

import search_path  # noqa: F401
import jwt
import member
from cluster import clog
from http_client import Door
from wait import until

ROOT = os.path.realpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../.."))
ACCOUNT = "system:serviceaccount:shop:web"


class Provider(http.server.ThreadingHTTPServer):
    """Serves a set of keys at /jwks, on loopback."""

    def __init__(self):
        super().__init__(("127.0.0.1", 8181), Answer)
        self.status, self.text = 200, ""
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def publish(self, *keys):
        self.status, self.text = 200, json.dumps({"keys": keys})

    def stop(self):
        self.shutdown()
        self.server_close()


class Answer(http.server.BaseHTTPRequestHandler):
    def do_GET(self):  # pylint: disable=invalid-name
        self.send_response(self.server.status if self.path == "/jwks" else 404)
        self.end_headers()
        self.wfile.write(self.server.text.encode())

    def log_message(self, *_):  # pylint: disable=arguments-differ
        pass


class WebTokens(member.MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        self.provider = Provider()
        self.addCleanup(self.provider.stop)
        self.folder = self.member.folder + "/keys"
        os.mkdir(self.folder)
        self.keys = [
            jwt.Key(f"{self.member.folder}/{name}.key", f"{self.member.folder}/{name}.public") for name in "ab"]
        self.member.options = ("--http", "127.0.0.1:8080", "--grpc", "127.0.0.1:8400", "--jwt-keys", self.folder,
                               "--jwt-issuer", "https://idp", "--jwt-audience", "shop")
        self.provider.publish(self.keys[0].jwk("a"))
        self.assertEqual(self.fetch(), 0)
        self.member.start()
        with open(self.member.folder + "/policy", "w", encoding="ascii") as policy:
            policy.write(f"p, jwt:{ACCOUNT}, log, observe\np, jwt:{'s' * 255}, log, observe\n")
        self.shell("cp policy mnt/acl")
        self.door = Door("127.0.0.1:8080")
        self.claims = {"iss": "https://idp", "aud": ["shop", "other"], "sub": ACCOUNT, "exp": int(time.time()) + 600}

    def fetch(self):
        """Runs the script that the page shows; its exit status."""
        with open(ROOT + "/docs/operate/access.md", encoding="utf-8") as page:
            script = re.search(r"^```sh\n(.*?)^```", page.read(), re.M | re.S).group(1)
        for shown, here in (("https://login.example.com/jwks", "http://127.0.0.1:8181/jwks"),
                            ("/etc/clog/keys", self.folder)):
            self.assertIn(shown, script)
            script = script.replace(shown, here)
        with open(self.member.folder + "/clog-keys", "w", encoding="ascii") as file:
            file.write(script)
        os.chmod(file.name, 0o755)
        return subprocess.run([file.name], timeout=60, check=False, capture_output=True).returncode

    def status(self, token):
        """How a request with a token is answered."""
        return self.door.get("/v1/status", Authorization="Bearer " + token).status

    def test_the_keys_follow_the_provider(self):
        old, new = (key.sign(name, self.claims) for name, key in zip("ab", self.keys))
        self.assertEqual((self.status(old), self.status(new)), (200, 401))
        self.provider.publish(self.keys[1].jwk("b"), {"kty": "oct", "k": "AAAA"})
        self.assertEqual(self.fetch(), 0)
        until(lambda: self.status(new) == 200, 20, "the new key is taken")
        self.assertEqual(self.status(old), 401)

    def test_an_unusable_key_costs_only_itself(self):
        self.provider.publish({"kty": "RSA", "kid": "weak", "n": "AQ", "e": "AQAB"}, self.keys[1].jwk("b"))
        self.assertEqual(self.fetch(), 0)
        self.member.hand_over()
        self.assert_told(self.member, "event=jwt_key_ignored")
        self.assertEqual(self.status(self.keys[1].sign("b", self.claims)), 200)

    def test_a_provider_in_trouble_changes_nothing(self):
        token = self.keys[0].sign("a", self.claims)
        before = os.stat(self.folder + "/idp.jwks")
        self.assertEqual(self.fetch(), 0)
        for status, text in ((500, self.provider.text), (200, ""), (200, "<html>"), (200, '{"keys": []}'), (200, "{}"),
                             (200, self.provider.text[:100])):
            self.provider.status, self.provider.text = status, text
            self.assertNotEqual(self.fetch(), 0, text)
        self.assertEqual(os.stat(self.folder + "/idp.jwks"), before)
        # What gets there by another way leaves the keys that were in use.
        with open(self.folder + "/idp.jwks", "w", encoding="ascii") as file:
            file.write("<html>")
        self.assert_told(self.member, "event=jwt_keys_kept")
        self.assertEqual(self.status(token), 200)

    def token_file(self, token):
        """The path of a file with a token."""
        with open(self.member.folder + "/token", "w", encoding="ascii") as file:
            os.chmod(file.name, 0o600)
            file.write(token)
        return file.name

    def test_tokens_of_up_to_16_kib_pass_every_interface(self):
        tokens = [self.keys[0].sign("a", self.claims | {"groups": "g" * size}) for size in (7500, 11800, 12300)]
        self.assertEqual([len(token) >> 10 for token in tokens], [10, 15, 16])
        for token in tokens[:2]:
            answer = self.door.get("/v1/status", Authorization="Bearer " + token, Cookie="c" * 7000)
            self.assertEqual(answer.status, 200)
            self.run_program([clog(), "--token-file", self.token_file(token), "append", "-"], b"x", status=1)
            self.assertIn(ACCOUNT + "' lacks the right 'produce'", self.complaint)
        self.assertEqual((self.status(tokens[2]), self.status("x" * 25000)), (401, 431))

    def test_token_files_as_kubernetes_mounts_them(self):
        path, volume = self.token_file(self.keys[0].sign("a", self.claims)), self.member.folder + "/volume"
        os.mkdir(volume)
        script = """mount -t tmpfs token "$1"; install -o "$3" -m "$4" "$2" "$1/token"; mount -o "remount,bind,$5" "$1"
                    exec "$6" --token-file "$1/token" append -"""
        for owner, mode, mount, accepted in (("0", "644", "ro", True), ("1000", "640", "ro", True),
                                             ("0", "666", "ro", False), ("0", "644", "rw", False)):
            done = subprocess.run(["unshare", "--mount", "sh", "-ec", script, "-", volume, path, owner, mode, mount,
                                   clog()], input="x", capture_output=True, text=True, timeout=60, check=False)
            self.assertIn(ACCOUNT + "' lacks the right 'produce'" if accepted else "chmod 600", done.stderr)

    def test_who_is_let_in(self):
        for claims, status in (({"sub": "s" * 255}, 200), ({"sub": "s" * 256}, 401), ({"sub": "eve"}, 403),
                               ({"iss": "https://other"}, 401), ({"iss": None}, 401), ({"aud": "shop"}, 200),
                               ({"aud": "other"}, 401)):
            self.assertEqual(self.status(self.keys[0].sign("a", self.claims | claims)), status, claims)
        # The whole name and the reason get to the client.
        path = self.token_file(self.keys[0].sign("a", self.claims | {"sub": "s" * 255}))
        self.run_program([clog(), "--token-file", path, "append", "-"], b"x", status=1)
        self.assertIn("s" * 255 + "' lacks the right 'produce'", self.complaint)
        unnamed = {name: value for name, value in self.claims.items() if name != "aud"}
        self.assertEqual(self.status(self.keys[0].sign("a", unnamed)), 401)
        self.assertEqual(self.status(self.keys[0].sign("a", self.claims, typ="application/at+JWT")), 200)
        self.assertEqual(self.status(self.keys[0].sign("a", self.claims, typ="logout+jwt")), 401)
        self.assertEqual(self.member.stop(), 0)
        self.member.options += ("--jwt-any-audience",)
        self.member.start()
        until(lambda: self.status(self.keys[0].sign("a", unnamed)) == 200, 20, "it is let in")


if __name__ == "__main__":
    member.main()
