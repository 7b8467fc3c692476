"""--plaintext-from: stock clients in a neighbouring network namespace, at a member without TLS and at one with it."""

import json
import os
import subprocess
import sys

import search_path  # noqa: F401
from apart import run
from cluster import clog
from member import MemberTest, main, read
from wait import until

# The member's addresses. The neighbour's end in 2, and it asks from the one that is in the same network.
LISTED, LISTED6, UNLISTED = "10.97.0.1", "[fd00:97::1]", "10.96.0.1"
REFUSAL = "address is not listed in clogd's --plaintext-from"
RULES = "p, anonymous, log, produce\np, anonymous, log, consume\np, app, *, *\n"

# Prints the answer to a call, or why it failed.
GRPC = """import grpc, sys
for address, method, message in zip(*[iter(sys.argv[1:])] * 3):
    channel = grpc.insecure_channel(address, [("grpc.enable_http_proxy", 0)])
    try:
        print(channel.unary_unary("/log.v1.Log/" + method)(bytes.fromhex(message), timeout=30))
    except grpc.RpcError as error:
        print(error.code().name, error.details())
"""
RECORD = b"\n\x06\n\x04grpc".hex()


class Plaintext(MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        holder = self.spawn(["unshare", "--net", "sleep", "infinity"])
        net = f"/proc/{holder.pid}/ns/net"
        until(lambda: os.readlink(net) != os.readlink("/proc/self/ns/net"), what="it has a network of its own")
        self.neighbour = ["nsenter", "--net=" + net]
        run("ip", "link", "add", "cable", "type", "veth", "peer", "name", "eth0", "netns", str(holder.pid))
        self.addCleanup(run, "ip", "link", "delete", "cable")
        for inside, link, end in (([], "cable", 1), (self.neighbour, "eth0", 2)):
            run(*inside, "ip", "-batch", "-", feed=f"""address add 10.97.0.{end}/24 dev {link}
                address add 10.96.0.{end}/24 dev {link}
                address add fd00:97::{end}/64 dev {link} nodad
                link set {link} up
                link set lo up\n""")

    def start(self, everywhere, *options):
        self.configure("10.97.0.0/24, fd00:97::2")
        self.member.options = ("--config", self.config, "--grpc", everywhere + ":8400", "--http", everywhere + ":8080",
                               "--kafka", everywhere + ":9092", *options)
        self.member.start()
        self.assert_told(self.member, "level=warning event=plaintext_allowed")

    def configure(self, networks):
        self.config = self.member.folder + "/clogd.yaml"
        with open(self.config, "w", encoding="ascii") as file:
            file.write(f"plaintext-from: {networks}\n" if networks else "guard: yes\n")

    def local(self, *words, **options):
        return self.run_program([clog(), *words], quiet=False, **options).decode()

    def remote(self, *words, **options):
        return self.run_program([*self.neighbour, *words], quiet=False, **options).decode()

    def curl(self, host, *words, path="/v1/records", near=False):
        """Appends a record, and gives the status and the body."""
        command = ["curl", "-sg", "--noproxy", "*", "-w", "%{http_code}", "-d", "curl",
                   "-H", "Content-Type: application/octet-stream", *words, f"{host}:8080{path}"]
        answer = self.run_program(command if near else self.neighbour + command).decode()
        return int(answer[-3:]), answer[:-3]

    def assert_curl(self, status, text, *words, **options):
        found, body = self.curl(*words, **options)
        self.assertEqual(found, status, body)
        self.assertIn(text, body)

    def kcat(self, host, *words, **options):
        return self.remote("kcat", "-b", host + ":9092", *words, **options)

    def brokers(self, host):
        return [broker["name"] for broker in json.loads(self.kcat(host, "-LJ"))["brokers"]]

    def check_anonymous_has_only_what_names_it(self):
        for rules in (None, "p, *, *, *\np, user:*, *, *\np, cert:*, *, *\np, cert:anonymous, *, *\n"):
            if rules:
                self.local("acl", "set", "-", feed=rules.encode())
            self.assert_curl(403, "an anonymous client lacks the right 'produce'; send a token, "
                             "or add a rule for 'anonymous'", LISTED)
        # Root, from an address of this machine.
        self.assert_curl(403, "an anonymous client lacks the right", LISTED, near=True)
        self.kcat(LISTED, "-P", "-t", "log", feed=b"denied\n", status=1)
        self.assertIn("Topic authorization failed", self.complaint)
        self.remote(clog(), "--server", LISTED + ":8400", "append", feed=b"denied", status=1)
        self.assertIn("an anonymous client has no rights", self.complaint)

    def check_tokens(self):
        self.local("token", "create", "ci", "--grant", "produce", "--out", "token")
        token = read(self.member.folder + "/token").decode().strip()
        self.assert_curl(201, "offset", LISTED, "-H", "Authorization: Bearer " + token)
        self.kcat(LISTED, "-P", "-t", "log", "-X", "security.protocol=sasl_plaintext", "-X", "sasl.mechanism=PLAIN",
                  "-X", "sasl.username=any", "-X", "sasl.password=" + token, feed=b"sasl\n")
        append = [clog(), "append", "--token-file", "token", "--server"]
        self.remote(*append, LISTED + ":8400", feed=b"by accident", status=1)
        self.assertIn("use TLS (--tls DIR), or, only on a trusted network, specify the server as plaintext://",
                      self.complaint)
        self.remote(*append, f"plaintext://{LISTED}:8400", feed=b"token")
        return token

    def check_granted_clients(self):
        self.local("acl", "set", "-", feed=RULES.encode())
        self.assert_curl(201, "offset", LISTED)
        self.assert_curl(401, "token", LISTED, "-H", "Authorization: Bearer wrong")
        self.kcat(LISTED, "-P", "-t", "log", feed=b"kcat\n")
        self.remote(clog(), "--server", LISTED + ":8400", "append", feed=b"clog")
        produced, servers, refused = self.remote(sys.executable, "-c", GRPC, LISTED + ":8400", "Produce", RECORD,
                                                 LISTED + ":8400", "GetServers", "",
                                                 UNLISTED + ":8400", "Produce", RECORD).splitlines()
        self.assertEqual(produced, repr(b"\x08\x06"))
        self.assertIn(LISTED + ":8400", servers)
        self.assertIn("PERMISSION_DENIED", refused)
        self.assertEqual(self.brokers(LISTED), [LISTED + ":9092"])
        self.assertEqual(self.kcat(LISTED, "-C", "-t", "log", "-e", "-X", "fetch.wait.max.ms=10").split(),
                         ["curl", "sasl", "token", "curl", "kcat", "clog", "grpc"])

    def check_foreign_pages(self):
        self.assert_curl(403, "--http-name", LISTED, "-H", "Host: rebound.example:8080")
        for header in ("Origin: http://foreign.example", "Origin: null", f"Origin: https://{LISTED}:8080",
                       "Sec-Fetch-Site: cross-site"):
            self.assert_curl(403, "request refused", LISTED, "-H", header)
        self.assert_curl(201, "offset", LISTED, "-H", f"Origin: http://{LISTED}:8080")

    def check_other_networks(self, token):
        self.assert_curl(403, REFUSAL, UNLISTED, "-H", "Authorization: Bearer " + token)
        self.remote(clog(), "--server", UNLISTED + ":8400", "status", status=1)
        self.assertIn("this client's address is not in the server's --plaintext-from list", self.complaint)
        kcat = self.spawn([*self.neighbour, "kcat", "-b", UNLISTED + ":9092", "-L"], stderr=subprocess.DEVNULL)
        for event in ("http_refused", "rpc_refused", "kafka_refused"):
            until(lambda event=event: any(f"event={event} " in line and "10.96.0.2" in line and REFUSAL in line
                                          for line in self.member.told().splitlines()), what=event)
        kcat.kill()

    def check_all(self):
        self.check_anonymous_has_only_what_names_it()
        token = self.check_tokens()
        self.check_granted_clients()
        self.check_foreign_pages()
        self.check_other_networks(token)
        return token

    def test_a_member_without_tls(self):
        self.start("0.0.0.0")
        token = self.check_all()
        # A port forward arrives like this: from loopback, and as root.
        self.assert_curl(401, "--plaintext-from", "127.0.0.1", near=True)
        self.assert_curl(201, "offset", "127.0.0.1", "-H", "Authorization: Bearer " + token, near=True)
        self.configure("10.96.0.2, 127.0.0.1")
        self.member.hand_over()
        self.assert_curl(403, REFUSAL, LISTED)
        self.assert_curl(201, "offset", UNLISTED)
        self.assert_curl(403, "an anonymous client lacks the right 'admin'", "127.0.0.1", "-X", "PUT",
                         path="/v1/logs/new", near=True)
        self.assertIn(b'plaintext-from: "10.96.0.2, 127.0.0.1"', read(self.mount + "/status/config"))
        # The peers' port stays closed to other machines.
        self.run_program([*self.member.command()[:1], "--check", "--data", "other", "--peer", LISTED + ":7400",
                          "--plaintext-from", "10.97.0.0/24"], status=2)
        self.assertIn(f"--peer: cannot listen on {LISTED}:7400 without TLS", self.complaint)

    def test_a_member_with_tls_serves_both_kinds_at_one_port(self):
        self.local("cert", "init", "ca", "--cluster", "test")
        self.local("cert", "member", "ca", "one", "--host", LISTED, "--host", UNLISTED, "--out", "one")
        self.local("cert", "client", "ca", "app", "--out", "app")
        self.start("[::]", "--tls", self.member.folder + "/one")  # IPv4 clients have mapped addresses there
        self.check_all()
        self.assert_curl(201, "offset", LISTED6)
        self.kcat(LISTED6, "-P", "-t", "log", feed=b"six\n")
        self.assert_curl(403, REFUSAL, "127.0.0.1", near=True)
        for host in (LISTED, UNLISTED):
            self.assert_curl(201, "offset", "https://" + host, "--cacert", "app/ca.pem", "--cert", "app/cert.pem",
                             "--key", "app/key.pem")
            self.assert_curl(401, "authentication required", "https://" + host, "--cacert", "app/ca.pem")
        self.remote(clog(), "--server", LISTED + ":8400", "--tls", "app", "log", "create", "by-certificate")
        self.remote(clog(), "--server", f"plaintext://{LISTED}:8400", "--tls", "app", "status", status=2)
        self.assertIn("plaintext:// cannot be used together with TLS", self.complaint)
        self.configure(None)
        self.member.hand_over()
        self.assert_curl(400, "TLS is required on this port", LISTED)
        self.assert_told(self.member, "the peer does not use TLS, and clogd was started without --plaintext-from")


if __name__ == "__main__":
    main()
