"""clog as a program: certificates, the members as files tell of them, help, and how it ends."""

import os
import shutil
import subprocess
import sys
import tempfile
import unittest

CLOG = os.path.join(os.path.dirname(os.path.abspath(sys.argv[1])), "clog")


class ClogTest(unittest.TestCase):
    def setUp(self):
        self.folder = tempfile.mkdtemp(prefix="clog-test-")
        self.addCleanup(shutil.rmtree, self.folder)

    def run_clog(self, *words, **more):
        more.setdefault("stdout", subprocess.PIPE)
        done = subprocess.run([CLOG, *words], stdin=subprocess.DEVNULL, stderr=subprocess.PIPE, timeout=60, check=False,
                              cwd=self.folder, text=True, **more)
        return done.returncode, done.stdout, done.stderr

    def done(self, *words, said=None):
        """It succeeds, and a terminal shows only the line that says what it has changed. Returns stdout."""
        status, output, sentence = self.run_clog(*words, env={**os.environ, "CLOG_TERMINAL": "1"} if said else None)
        self.assertEqual((status, sentence), (0, f"clog: {said}\n" if said else ""), words)
        return output

    def refused(self, status, sentence, *words):
        """It ends with the status and one line that has the sentence."""
        found, output, line = self.run_clog(*words)
        self.assertEqual((found, output), (status, ""), line)
        self.assertRegex(line, r"\Aclog: [^\n]+\n\Z")
        self.assertIn(sentence, line)

    def path(self, *parts):
        return os.path.join(self.folder, *parts)


class Words(ClogTest):
    def test_help_is_printed_wherever_it_is_asked_for(self):
        for words in ((), ("cert",), ("cert", "init"), ("cert", "member", "ca", "n1"), ("member",), ("member", "list"),
                      ("transfer",), ("transfer", "n1")):
            self.assertRegex(self.done(*words, "--help"), rf"\A{' '.join(['clog', *words[:1]])}: ")
        self.assertEqual(self.run_clog(), (2, self.done("--help"), ""))
        self.assertRegex(self.done("--version"), r"\Aclog \d+\.\d+\.\d+\n\Z")

    def test_what_cannot_be_printed_is_a_failure_and_said(self):
        os.makedirs(self.path("mount", "cluster"))
        for words in (("--help",), ("--version",), ("cert", "--help"), ("member", "list", "--mount", "mount")):
            with open("/dev/full", "wb") as full:
                status, _, sentence = self.run_clog(*words, stdout=full)
            self.assertEqual(status, 1, words)
            self.assertIn("No space left on device", sentence)

    def test_wrong_words_are_named(self):
        for sentence, *words in (
                ("unknown command 'sing'", "sing"),
                ("missing subcommand after 'clog cert': expected one of init, member, client, renew, install", "cert"),
                ("'cert sing': expected one of init, ", "cert", "sing"),
                ("at least one folder to renew", "cert", "renew", "ca"), ("missing DIR", "cert", "install"),
                ("does not accept --cluster, --host", "cert", "renew", "ca", "n1", "--host", "h"),
                ("--new-key works only with 'clog cert renew'", "cert", "install", "n1", "--new-key"),
                ("--kafka works only with 'clog cert renew'", "cert", "install", "n1", "--kafka"),
                ("missing CADIR", "cert", "init"), ("missing --cluster NAME", "cert", "init", "ca"),
                ("unknown option '--sing'", "cert", "init", "--sing"),
                ("--cluster needs a value", "cert", "init", "ca", "--cluster"),
                ("unexpected argument 'x'", "cert", "init", "ca", "x", "--cluster", "prod"),
                ("'.' is not a valid cluster name", "cert", "init", "ca", "--cluster", "."),
                ("invalid --days '0': expected a whole number of days from 1 to 36500",
                 "cert", "init", "ca", "--cluster", "prod", "--days", "0"),
                ("invalid --days '36h'", "cert", "init", "ca", "--cluster", "prod", "--days", "36h"),
                ("does not accept --out or --host", "cert", "init", "ca", "--cluster", "prod", "--out", "x"),
                ("a name for the certificate", "cert", "member", "ca"),
                ("missing --out DIR", "cert", "member", "ca", "n1"),
                ("missing --host HOST", "cert", "member", "ca", "n1", "--out", "n1"),
                ("--host works only with 'clog cert member'", "cert", "client", "ca", "c1", "--out=c1", "--host=h"),
                ("--cluster works only with 'clog cert init'", "cert", "client", "ca", "c1", "--out=c1", "--cluster=x"),
                ("expected one of list, ", "member"), ("unexpected argument 'n1'", "member", "list", "n1"),
                ("expected voter, standby or spare", "member", "role", "n1", "king"),
                ("invalid member name '../n1'", "member", "remove", "../n1"),
                ("expected the name of one member", "transfer"),
                ("invalid format level '99': expected 1 to", "cluster", "init", "n1", "--level", "99"),
                ("unexpected argument 'orders' (did you mean --log orders?)", "append", "orders", "file"),
                ("unexpected argument 'cfg' (did you mean --log cfg?)", "key", "get", "cfg", "colour"),
                ("unexpected argument '6'", "read", "5", "6"), ("run 'clog read orders 0..'", "read", "orders"),
                ("conflicting log names 'a' and 'b'", "--log", "a", "tail", "b"),
                ("conflicting log names 'a' and 'b'", "read", "a", "--reader", "b/r"),
                ("conflicting log names 'a' and 'b'", "reader", "pause", "b/r", "--log=a"),
                ("the log name is empty", "trim", "", "--all"), ("the log name is empty", "reader", "remove", "/r"),
                ("either the first offset to keep or --all", "trim", "5", "--all"),
                ("'--compact=maybe': expected yes or no", "log", "create", "x", "--compact=maybe"),
                ("--expire-keys needs --compact", "topic", "create", "x", "--expire-keys"),
                ("cannot be combined with other settings", "retain", "--compact", "--expire-keys"),
                ("--json does not take a value", "tail", "--json=1")):
            self.refused(2, sentence, *words)
        self.assertEqual(os.listdir(self.folder), [])

    def test_a_new_cluster_has_a_level_only_if_it_is_asked_for(self):
        for folder, words, lines in (("a", (), []), ("b", ("--level", "3"), ["level: 3\n"])):
            os.mkdir(self.path(folder))
            subprocess.run([CLOG, "cluster", "init", "n1", *words], cwd=self.path(folder), stdout=subprocess.DEVNULL,
                           timeout=60, check=True)
            with open(self.path(folder, "n1", "clogd.yaml"), encoding="utf-8") as file:
                self.assertEqual([line for line in file if "level" in line], lines)


class Certificates(ClogTest):
    def setUp(self):
        super().setUp()
        self.done("cert", "init", "ca", "--cluster", "prod", said="created a CA for the cluster 'prod' in ca")

    def test_certificates_are_made(self):
        self.done("cert", "member", "ca", "n1", "--host", "n1", "--host", "127.0.0.1", "--out", "n1", "--days", "1w",
                  said="wrote a certificate for the member 'n1' to n1")
        ends = [subprocess.run(["openssl", "x509", "-in", self.path("n1", "cert.pem"), "-checkend", str(days * 86400)],
                               stdout=subprocess.DEVNULL, timeout=30, check=False).returncode for days in (6, 8)]
        self.assertEqual(ends, [0, 1])
        self.done("cert", "--quiet", "client", "ca", "c1", "--out", "c1")
        for folder in ("n1", "c1"):
            self.assertEqual(sorted(os.listdir(self.path(folder))), ["ca.pem", "cert.pem", "key.pem"])
            self.assertEqual(os.stat(self.path(folder, "key.pem")).st_mode & 0o777, 0o600)
        self.assertEqual(sorted(os.listdir(self.path("ca"))), ["ca-key.pem", "ca.pem"])

    def test_an_authority_is_not_replaced(self):
        self.refused(1, "ca/ca.pem already exists; refusing to overwrite", "cert", "init", "ca", "--cluster", "prod")

    def test_an_authority_that_a_crash_left_unfinished_is_made(self):
        os.unlink(self.path("ca", "ca.pem"))
        self.done("cert", "init", "ca", "--cluster", "prod", said="created a CA for the cluster 'prod' in ca")

    def test_a_host_with_a_port_is_refused(self):
        self.refused(2, "host 'n1:7400': specify it without a port", "cert", "member", "ca", "n1", "--host", "n1:7400",
                     "--out", "n1")
        self.assertFalse(os.path.exists(self.path("n1")))

    def test_what_is_not_there_is_named(self):
        self.refused(1, "nowhere/ca.pem: No such file", "cert", "client", "nowhere", "c1", "--out", "c1")
        self.refused(1, "a/b: cannot create the folder", "cert", "client", "ca", "c1", "--out", "a/b")


class Members(ClogTest):
    """The files of a mount, as plain files."""

    def setUp(self):
        super().setUp()
        for name in ("n1", "n2"):
            os.makedirs(self.path("mount", "cluster", name))
            for file, text in (("address", f"{name}:7400"), ("role", "voter"), ("state", "up"), ("match", "17"),
                               ("lag", "0"), ("id", "5")):
                with open(self.path("mount", "cluster", name, file), "w", encoding="utf-8") as out:
                    out.write(text + "\n")

    def test_members_are_listed(self):
        with open(self.path("mount", "cluster", "n1", "version"), "w", encoding="utf-8") as out:
            out.write("0.4.0\n")
        lines = self.done("member", "list", "--mount", "mount").splitlines()
        self.assertEqual([line.split() for line in lines],
                         [["NAME", "ADDRESS", "ROLE", "STATE", "MATCH", "LAG", "ID", "VERSION"],
                          ["n1", "n1:7400", "voter", "up", "17", "0", "5", "0.4.0"],
                          ["n2", "n2:7400", "voter", "up", "17", "0", "5", "-"]])

    def test_a_member_that_has_just_gone_is_no_failure(self):
        os.unlink(self.path("mount", "cluster", "n2", "match"))
        self.assertEqual(self.done("member", "list", "--mount", "mount").splitlines()[2].split()[4], "-")

    def test_what_cannot_be_opened_or_read_is_a_failure(self):
        self.refused(1, "nowhere/cluster: No such file", "member", "list", "--mount", "nowhere")
        path = self.path("mount", "cluster", "n2", "match")
        os.unlink(path)
        os.mkdir(path)
        self.refused(1, "n2/match: Is a directory", "member", "list", "--mount", "mount")
        os.rmdir(path)
        os.symlink("match", path)
        self.refused(1, "n2/match: Too many levels", "member", "list", "--mount", "mount")

    def test_roles_are_written(self):
        for words, role, said in ((("member", "role", "n1", "standby"), "standby", "a standby"),
                                  (("transfer", "n1"), "leader", "the leader")):
            with open(self.path("mount", "cluster", "n1", "role"), "w", encoding="utf-8"):
                pass
            self.done(*words, "--mount", "mount", said=f"the member 'n1' is now {said}")
            with open(self.path("mount", "cluster", "n1", "role"), encoding="utf-8") as file:
                self.assertEqual(file.read(), role)
        self.refused(1, "no such member 'n3'", "transfer", "n3", "--mount", "mount")
        self.refused(1, "no such member 'n3'", "member", "remove", "n3", "--mount", "mount")


if __name__ == "__main__":
    unittest.main(argv=sys.argv[:1], verbosity=2)
