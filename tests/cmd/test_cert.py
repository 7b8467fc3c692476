"""clog cert on folders that are in use: renewing, installing, and the names that commands take from what is there."""

import glob
import os
import resource
import shutil
import signal
import ssl
import struct
import subprocess
import sys
import unittest

from test_clog import CLOG, ClogTest

ACL = "system.posix_acl_access"


def limit_files(size):
    """For preexec_fn: writes past a size fail, as on a full disk."""
    signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    resource.setrlimit(resource.RLIMIT_FSIZE, (size, size))


class CertTest(ClogTest):
    def setUp(self):
        super().setUp()
        self.done("cert", "init", "ca", "--cluster", "prod")
        self.done(*"cert member ca n1 --host n1.example --host 10.0.0.1 --host ::1 --out n1 --days 7".split())
        self.done("cert", "client", "ca", "app", "--out", "app")
        self.put("n1/clogd.yaml", "kafka: n1:9092\n")

    def text(self, *paths):
        texts = []
        for path in paths:
            with open(self.path(path), encoding="ascii") as file:
                texts.append(file.read())
        return "".join(texts)

    def put(self, path, text):
        with open(self.path(path), "w", encoding="utf-8", newline="") as file:
            file.write(text)

    def files(self, folder):
        """Each file's inode, which shows whether it was replaced, with its owner, group and mode."""
        found = {name: os.stat(self.path(folder, name)) for name in os.listdir(self.path(folder))}
        return {name: (one.st_ino, (one.st_uid, one.st_gid, one.st_mode)) for name, one in found.items()}

    def assert_replaced(self, folder, before, *names):
        """Just these files are new, and all have their old owners and modes."""
        after = self.files(folder)
        self.assertEqual({name: one[1] for name, one in after.items()}, {name: one[1] for name, one in before.items()})
        self.assertEqual({name for name in after if after[name] != before[name]}, set(names))

    def openssl(self, words):
        return subprocess.run(["openssl", *words.split()], cwd=self.folder, check=True, timeout=30, capture_output=True,
                              text=True).stdout

    def assert_usable(self, folder):
        self.openssl(f"verify -CAfile {folder}/ca.pem {folder}/cert.pem")
        self.assertEqual(self.openssl(f"x509 -in {folder}/cert.pem -noout -pubkey"),
                         self.openssl(f"pkey -in {folder}/key.pem -pubout"))

    def warned(self, *words):
        """It succeeds: stderr."""
        status, _, said = self.run_clog(*words)
        self.assertEqual(status, 0, said)
        return said


class Renew(CertTest):
    def test_only_the_certificate_changes_and_it_keeps_its_names(self):
        names = "x509 -in n1/cert.pem -noout -subject -ext subjectAltName,extendedKeyUsage"
        os.chmod(self.path("n1/cert.pem"), 0o440)
        if os.geteuid() == 0:
            os.chown(self.path("n1/cert.pem"), 1234, 4321)
        before, named = self.files("n1"), self.openssl(names)
        self.assertRegex(self.done("cert", "renew", "ca", "n1", "app"),
                         r"\An1: member n1 of the cluster prod at n1.example, 10.0.0.1, ::1, until [-\d]{10}\n"
                         r"app: client app of the cluster prod, until [-\d]{10}\n\Z")
        self.assert_replaced("n1", before, "cert.pem")
        self.assertEqual(self.openssl(names), named)
        self.openssl(f"x509 -in n1/cert.pem -noout -checkend {364 * 86400}")
        self.assert_usable("n1")
        self.assert_usable("app")

    def test_a_new_key_keeps_its_owner_and_mode_but_not_an_unsafe_one(self):
        os.chmod(self.path("n1/key.pem"), 0o400)
        if os.geteuid() == 0:
            os.chown(self.path("n1/key.pem"), 1234, 4321)
        os.chmod(self.path("app/key.pem"), 0o644)
        before, key = self.files("n1"), self.text("n1/key.pem")
        self.done("cert", "renew", "ca", "n1", "app", "--new-key")
        self.assert_replaced("n1", before, "cert.pem", "key.pem")
        self.assertNotEqual(self.text("n1/key.pem"), key)
        self.assert_usable("n1")
        self.assertEqual(os.stat(self.path("app/key.pem")).st_mode & 0o777, 0o600)

    def test_an_acl_stays(self):
        entries = ((1, 6, -1), (2, 4, 1234), (4, 0, -1), (0x10, 4, -1), (0x20, 0, -1))  # u::rw,u:1234:r,g::,m::r,o::
        acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)
        os.setxattr(self.path("n1/cert.pem"), ACL, acl)
        self.done("cert", "renew", "ca", "n1")
        self.assertEqual(os.getxattr(self.path("n1/cert.pem"), ACL), acl)

    def test_the_key_may_stay_elsewhere_but_must_fit_if_it_is_there(self):
        os.rename(self.path("n1/key.pem"), self.path("kept"))
        self.done("cert", "renew", "ca", "n1")
        shutil.copy(self.path("app/key.pem"), self.path("n1"))
        self.refused(1, "n1/key.pem does not match the certificate", "cert", "renew", "ca", "n1")
        os.rename(self.path("kept"), self.path("n1/key.pem"))
        self.assert_usable("n1")

    def test_an_expired_certificate_is_renewed(self):
        self.openssl("req -new -key app/key.pem -subj /CN=app -out csr "
                     "-addext subjectAltName=URI:clog://prod/client/app")
        self.openssl("x509 -req -in csr -CA ca/ca.pem -CAkey ca/ca-key.pem -copy_extensions copy -set_serial 1 -days 0 "
                     "-out app/cert.pem")
        self.assertRaises(subprocess.CalledProcessError, self.openssl, "x509 -in app/cert.pem -noout -checkend 1")
        self.assertIn("is valid for 365 days (the old", self.warned("cert", "renew", "ca", "app"))
        self.assert_usable("app")

    def test_a_full_disk_changes_nothing(self):
        before = self.files("n1")
        for words in ("renew ca n1", "renew ca n1 --new-key", "member ca n1 --host n1 --out n1"):
            # The key fits, and the certificate does not.
            status, _, said = self.run_clog("cert", *words.split(), preexec_fn=lambda: limit_files(400))
            self.assertEqual(status, 1)
            self.assertIn("cannot write the file", said)
            self.assert_replaced("n1", before)

    def test_what_an_interrupted_run_left_is_no_obstacle(self):
        before = self.files("n1")
        self.put("n1/cert.pem.new", "-----BEGIN CERT")
        self.done("cert", "renew", "ca", "n1")
        self.assert_replaced("n1", before, "cert.pem")

    def test_a_folder_that_fails_does_not_stop_the_others(self):
        before = self.files("n1")
        status, output, said = self.run_clog("cert", "renew", "ca", "n9", "n1")
        self.assertEqual((status, output[:4]), (1, "n1: "))
        self.assertEqual(said, "clog: n9: No such file or directory\nclog: 1 of 2 folders could not be renewed\n")
        self.assert_replaced("n1", before, "cert.pem")
        self.assertFalse(os.path.exists(self.path("n9")))

    def test_another_authority_needs_the_same_cluster_trust_and_a_new_key(self):
        self.warned("cert", "init", "other", "--cluster", "test")
        self.warned("cert", "init", "new")
        before = self.files("n1")
        self.refused(1, "n1 is for the cluster 'prod', but the CA is for the cluster 'test'", "cert", "renew", "other",
                     "n1", "--new-key")
        self.refused(1, "n1/ca.pem trusts only a different CA", "cert", "renew", "new", "n1", "--new-key")
        self.put("n1/ca.pem", self.text("ca/ca.pem", "new/ca.pem"))
        self.refused(1, "use --new-key to reissue", "cert", "renew", "new", "n1")
        self.assert_replaced("n1", before)
        self.done("cert", "renew", "new", "n1", "--new-key")
        self.openssl("verify -CAfile new/ca.pem n1/cert.pem")

    def test_a_lifetime_is_shortened_only_on_request(self):
        def days(folder):
            lines = self.openssl(f"x509 -in {folder}/cert.pem -noout -dates").splitlines()
            begin, end = (ssl.cert_time_to_seconds(line.split("=")[1]) for line in lines)
            return (end - begin) // 86400

        self.done("cert", "renew", "ca", "n1", "--days", "1825")
        self.done("cert", "renew", "ca", "app", "--days", "7")
        self.assertEqual(self.warned("cert", "renew", "ca", "n1", "app"),
                         "clog: the new certificate in app is valid for 365 days (the old one was for 7); "
                         "use --days to set a different lifetime\n")
        self.done("cert", "renew", "ca", "n1", "app", "--new-key")
        self.assertEqual((days("n1"), days("app")), (1825, 365))
        self.assertIn("earlier than the old one", self.warned(*"cert member ca n1 --host n1 --out n1".split()))

    def test_an_authority_that_ends_sooner_is_named(self):
        self.warned("cert", "init", "short", "--days", "30")
        self.done("cert", "client", "short", "c", "--out", "c", "--days", "7")
        self.assertIn("because the CA expires then; replace the CA", self.warned("cert", "renew", "short", "c"))
        self.assertEqual(self.openssl("x509 -in c/cert.pem -noout -enddate"),
                         self.openssl("x509 -in short/ca.pem -noout -enddate"))
        self.refused(1, "it is already valid until the CA expires", "cert", "renew", "short", "c")

    def test_links_stay_and_so_do_the_names_of_a_secret(self):
        os.mkdir(self.path("links"))
        for name, secret in (("ca.pem", "ca.crt"), ("cert.pem", "tls.crt"), ("key.pem", "tls.key")):
            os.symlink("../n1/" + name, self.path("links", secret))
        os.symlink("links", self.path("linked"))
        before = self.files("n1")
        self.done("cert", "renew", "ca", "linked", "--new-key")
        self.assert_replaced("n1", before, "cert.pem", "key.pem")
        self.assertEqual([os.path.islink(path) for path in glob.glob(self.path("links/*"))], [True] * 3)
        if os.geteuid() == 0:
            os.lchown(self.path("links/tls.crt"), 1234, 1234)
            self.refused(1, "symbolic link to another user's file", "cert", "renew", "ca", "links")

    def test_a_secret_of_kubernetes_is_left_to_it(self):
        os.mkdir(self.path("secret"))
        os.rename(self.path("app"), self.path("secret/..data"))
        for name in ("ca.pem", "cert.pem", "key.pem"):
            os.symlink("..data/" + name, self.path("secret", name))
        self.refused(1, "is part of a Kubernetes secret", "cert", "renew", "ca", "secret")


class Install(CertTest):
    def setUp(self):
        super().setUp()
        shutil.copytree(self.path("n1"), self.path("etc"))
        self.before = self.files("etc")

    def install(self, text, folder="etc"):
        done = subprocess.run([CLOG, "cert", "install", folder], input=text.encode(), capture_output=True, timeout=60,
                              check=False, cwd=self.folder)
        return done.returncode, done.stderr.decode()

    def test_a_certificate_is_installed_also_as_an_editor_saved_it(self):
        self.done("cert", "renew", "ca", "n1")
        self.assertEqual(self.install("\ufeff" + self.text("n1/cert.pem").replace("\n", "\r\n")), (0, ""))
        self.assert_replaced("etc", self.before, "cert.pem")
        self.assertEqual(self.text("etc/cert.pem"), self.text("n1/cert.pem"))

    def test_each_part_finds_its_file_and_a_lost_host_is_named(self):
        self.warned(*"cert member ca n1 --host n1.example --host ::1 --out n1".split())
        self.assertEqual(self.install(self.text("n1/key.pem", "n1/ca.pem", "n1/cert.pem")),
                         (0, "clog: unlike the old certificate, the new one in etc is not valid for the "
                             "host '10.0.0.1'\n"))
        self.assert_replaced("etc", self.before, "ca.pem", "cert.pem", "key.pem")
        for name in ("ca.pem", "cert.pem", "key.pem"):
            self.assertEqual(self.text("etc/" + name), self.text("n1/" + name))

    def test_a_broken_folder_is_repaired(self):
        self.put("etc/cert.pem", "")
        self.assertEqual(self.install(self.text("n1/cert.pem")), (0, ""))
        self.assert_usable("etc")

    def test_a_folder_without_a_certificate_takes_authorities(self):
        self.warned("cert", "init", "new")
        os.unlink(self.path("app/cert.pem"))
        self.assertEqual(self.install(self.text("ca/ca.pem", "new/ca.pem"), "app"), (0, ""))
        self.assertEqual(self.text("app/ca.pem"), self.text("ca/ca.pem", "new/ca.pem"))

    def test_a_folder_goes_to_a_new_authority_in_one_step(self):
        """As the manual says for an authority that has expired."""
        self.warned("cert", "init", "new")
        shutil.copy(self.path("new/ca.pem"), self.path("n1"))
        self.done("cert", "renew", "new", "n1", "--new-key")
        self.assertEqual(self.install(self.text("n1/ca.pem", "n1/cert.pem", "n1/key.pem")), (0, ""))
        self.openssl("verify -CAfile new/ca.pem etc/cert.pem")

    def test_what_would_break_the_folder_changes_nothing(self):
        self.warned("cert", "init", "new")
        self.done("cert", "renew", "ca", "n1", "--new-key")
        whole = self.text("n1/cert.pem", "n1/key.pem")
        for text, sentence in (("", "is empty"), ("kafka: n1:9092\n", "no certificate in PEM"),
                               (whole[:-60], "is truncated"), (whole[:300], "is truncated"),
                               ("x" * (256 * 1024 + 1), "at most 262144 bytes"),
                               (self.text("n1/key.pem"), "a key without its certificate"),
                               (whole + self.text("app/key.pem"), "one key"),
                               (whole + self.text("app/cert.pem"), "than one member or client"),
                               (self.text("n1/cert.pem"), "does not match the certificate"),
                               (self.text("app/cert.pem", "app/key.pem"),
                                "keep the name 'n1' (cluster 'prod'), but it is for 'app' (cluster 'prod')"),
                               (self.text("new/ca.pem"), "cannot be loaded: etc/cert.pem")):
            status, said = self.install(text)
            self.assertEqual(status, 1, sentence)
            self.assertIn(sentence, said)
            self.assert_replaced("etc", self.before)


class Names(CertTest):
    def test_a_new_authority_is_for_the_cluster_that_is_there(self):
        self.assertIn("cluster name 'prod' from ./ca", self.warned("cert", "init", "new"))
        self.assertIn("URI:clog://prod\n", self.openssl("x509 -in new/ca.pem -noout -ext subjectAltName"))
        self.done("cert", "init", "same", "--cluster", "prod")
        self.assertIn("will reject certificates made with --cluster clog",
                      self.warned("cert", "init", "other", "--cluster", "clog"))

    def test_issuing_over_a_folder_says_what_changes(self):
        self.warned("cert", "init", "other", "--cluster", "test")
        said = self.warned(*"cert member other n2 --host N1.example --host ::1 --out n1".split()).splitlines()
        self.assertEqual(len(said), 4, said)
        for line, words in zip(said, ("a different cluster ('test'), so the members of 'prod' will reject it",
                                      "now belongs to the member 'n2'",
                                      "is not valid for the host '10.0.0.1'", "n1/clogd.yaml would overwrite")):
            self.assertIn(words, line)

    def test_a_restore_takes_the_names_of_the_member_whose_folder_it_fills(self):
        """The backup is missing, which restore finds out later. The manual's recipe is tested with a real one."""
        def said(*words):
            return self.run_clog("restore", "nothing", *words)[2]
        self.assertIn(": member 'n1', cluster 'prod'", said("n1/data"))
        self.assertIn("its cluster name is 'prod', but you specified 'clog'", said("n1/data", "--cluster", "clog"))
        self.assertNotIn("certificate", said("n1/data", "--cluster", "prod", "--name", "n1") + said("app/data"))


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
