"""Certificates while members run: an authority is replaced, one runs out, and one lies where Kubernetes puts it."""

import os
import re
import shutil
import subprocess
import threading

import search_path  # noqa: F401
import member
from cluster import ClusterTest, clog, expired
from member import mounts, read
from wait import until


def issuer(folder):
    """Who a member's certificate is by, as openssl tells keys apart."""
    told = subprocess.run(["openssl", "x509", "-in", folder + "/cert.pem", "-noout", "-ext", "authorityKeyIdentifier"],
                          check=True, timeout=30, capture_output=True, text=True).stdout
    return told.splitlines()[1].strip()


class Authority(ClusterTest):
    """As docs/operate/cluster.md has it."""

    limit_s = 120

    def folder(self, name):
        return f"{self.authority.name}/{name}"

    def trust(self, *authorities):
        """Gives all members these authorities, and waits until they have taken them."""
        text = b"".join(read(self.folder(authority) + "/ca.pem") for authority in authorities)
        for one in self.members:
            folder = self.folder(one.name)
            with open(folder + "/fresh", "wb") as file:
                file.write(text)
            self.taken(one, lambda folder=folder: os.rename(folder + "/fresh", folder + "/ca.pem"))

    def taken(self, one, change):
        """Changes files of a member's, and waits until it has taken them."""
        before = one.told().count("event=certificates_loaded")
        change()
        until(lambda: one.told().count("event=certificates_loaded") > before, 20, f"{one.name} takes its files")

    def append_until(self, done, one, records):
        """What a writer does all the while: nothing may fail."""
        while not done.is_set():
            with open(one.path("append"), "ab", buffering=0) as file:
                file.write(b"%d" % len(records))
            records.append(one.name)

    def test_an_authority_is_replaced_without_an_outage(self):
        done, records = threading.Event(), {one.name: [] for one in self.members}
        writers = [threading.Thread(target=self.append_until, args=(done, one, records[one.name]))
                   for one in self.members]
        for writer in writers:
            writer.start()
        self.cert("init", self.folder("new"), "--cluster", "test")
        before = issuer(self.folder("n1"))
        self.trust("ca", "new")
        for number, one in enumerate(self.members, 1):
            words = (one.name, "--host", f"{self.net}.{number}", "--out", self.folder(one.name))
            self.taken(one, lambda words=words: self.cert("member", self.folder("new"), *words))
            self.assertNotEqual(issuer(self.folder(one.name)), before)
            self.assertEqual(read(self.folder(one.name) + "/ca.pem").count(b"BEGIN"), 2)
        self.trust("new")
        done.set()
        for writer in writers:
            writer.join(30)
        self.wait_for_equal_logs()
        self.assertEqual(self.next(), sum(map(len, records.values())))
        self.assertTrue(all(records.values()), "every writer wrote")
        # Nobody is cut off when all begin anew: each knows who leads.
        for one in self.members:
            self.assertEqual(one.stop(), 0)
        for one in self.members:
            one.launch()
        self.wait_for_voters(3)


class OneMember(ClusterTest):
    """One that has nobody to look at its certificates for."""

    count = 1

    def add_member(self, number, *more):
        made = super().add_member(number, *more)
        made.options = ("--tls", self.folder("secret"), "--grpc", f"{self.net}.1:8400")
        self.put("1", 600)
        os.symlink("..data/tls.crt", self.folder("secret/tls.crt"))
        os.symlink("..data/tls.key", self.folder("secret/tls.key"))
        os.symlink("..data/ca.crt", self.folder("secret/ca.crt"))
        return made

    def folder(self, name):
        return f"{self.authority.name}/{name}"

    def put(self, version, seconds):
        """Puts a certificate that ends then where Kubernetes would."""
        fresh = self.folder("secret/..") + version
        os.makedirs(fresh)
        expired(self.folder("ca"), "test", "n1", self.folder("made"), seconds)
        for name, secret in (("ca.pem", "ca.crt"), ("cert.pem", "tls.crt"), ("key.pem", "tls.key")):
            shutil.copy(f"{self.folder('made')}/{name}", f"{fresh}/{secret}")
            os.chmod(f"{fresh}/{secret}", 0o440)
        os.symlink(".." + version, self.folder("secret/..fresh"))
        os.rename(self.folder("secret/..fresh"), self.folder("secret/..data"))

    def left(self, mount):
        """What the metrics in a mount say."""
        found = re.search(rb"^clog_certificate_seconds (-?\d+)$", read(mount + "/status/metrics"), re.M)
        return int(found.group(1)) if found else None

    def test_a_certificate_runs_out_and_is_renewed(self):
        self.assert_told(self.member, f"level=warning event=certificate_ends file={self.folder('secret/tls.crt')} end=")
        self.assertTrue(0 < self.left(self.member.mount) <= 600)
        health = self.member.mount + "/status/health"
        until(lambda: read(health).startswith(b"a certificate used by this member expires on "), 20,
              "its health says so")
        client = self.member.folder + "/client"
        with open(self.member.folder + "/client.said", "wb") as said:
            self.spawn([clog(), "--server", f"{self.net}.1:8400", "--tls", self.folder("secret"), "mount", client],
                       stderr=said)
        until(lambda: len(mounts(client)) == 1, 20, "the client has mounted")
        until(lambda: self.left(client), 20, "the client knows its certificate")
        self.assertTrue(0 < self.left(client) <= 600)
        until(lambda: b"event=certificate_ends" in read(said.name), 20, "the client tells of it")
        until(lambda: read(client + "/status/health").startswith(b"a certificate used by this mount expires on "), 20,
              "the client's health says so")
        self.put("2", 86400)
        for mount in (self.member.mount, client):
            until(lambda mount=mount: self.left(mount) > 600, 20, "the renewed one is taken")
        until(lambda: read(health) == b"ok\n", 20, "it is healthy again")
        self.assert_told(self.member, "event=certificate_ends", 1)

        # Files that do not load are a warning at both, for as long as they are there.
        healths = {health: b"member", client + "/status/health": b"mount"}
        os.rename(self.folder("secret/tls.crt"), self.folder("away"))
        for path, who in healths.items():
            until(lambda: re.match(b"this %s rejected its new TLS files .*cert.pem: No such file" % who, read(path)),
                  20, path)
        with open(client + "/append", "ab", buffering=0) as file:
            file.write(b"it still works")
        os.rename(self.folder("away"), self.folder("secret/tls.crt"))
        until(lambda: all(read(path) == b"ok\n" for path in healths), 20, "both are healthy again")
        self.assert_told(self.member, "event=certificates_kept", 1)
        self.assertEqual(read(said.name).count(b"event=certificates_kept"), 1)


if __name__ == "__main__":
    member.main()
