"""A cluster whose trusted CA is an intermediate one."""

import os
import re
import subprocess

import search_path  # noqa: F401
import member
from cluster import ClusterTest, clog
from member import read
from wait import until


class Intermediate(ClusterTest):
    """The cluster's CA, `ca`, is below `division` and `root`, and so is `sibling`. Folders trust only `ca`."""

    count = 2

    def folder(self, name):
        return f"{self.authority.name}/{name}"

    def make_ca(self, name, above, days):
        os.makedirs(self.folder(name), exist_ok=True)
        words = (f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days {days} -subj /CN={name} "
                 f"-addext subjectAltName=URI:clog://test -keyout {name}/ca-key.pem -out {name}/ca.pem "
                 + (f"-CA {above}/ca.pem -CAkey {above}/ca-key.pem" if above else ""))
        subprocess.run(words.split(), cwd=self.authority.name, check=True, timeout=60, capture_output=True)

    def add_member(self, number, *more):
        if number == 1:
            self.make_ca("root", None, 2)
            for name, above in ("division", "root"), ("ca", "division"), ("sibling", "division"):
                self.make_ca(name, above, 900)
        return super().add_member(number, "--grpc", f"{self.net}.{number}:8400", *more)

    def run_there(self, script, status=0):
        self.shell(f'set -e; clog() {{ "{clog()}" "$@"; }}; '
                   f'ask() {{ clog --server {self.net}.1:8400 --tls "$1" status; }}; {script}',
                   cwd=self.authority.name, status=status, quiet=False)
        return self.complaint

    def load(self, script):
        """Changes n1's files, and waits until it uses them."""
        before = self.member.told().count("event=certificates_loaded")
        self.run_there(script)
        self.assert_told(self.member, "event=certificates_loaded", before + 1)

    def days_left(self):
        return round(int(re.search(rb"^clog_certificate_seconds (\d+)$", read(self.member.path("status/metrics")),
                                   re.M)[1]) / 86400)

    def test_it_is_trusted_without_its_root_and_its_sibling_is_not(self):
        self.load("clog cert renew ca n1 --days 400")
        self.run_there("ask n2; clog cert member sibling n2 --host localhost --out other; "
                       "cat {sibling,division,root}/ca.pem >>other/cert.pem")
        self.assertIn("certificate", self.run_there("ask other", 1))
        self.run_there("cat {sibling,ca}/ca.pem | clog cert install other")
        self.assertIn("unknown ca", self.run_there("ask other", 1))
        self.run_there("openssl x509 -in other/cert.pem | cat - sibling/ca.pem | clog cert install other")
        for files in "other/{cert,key}.pem", "sibling/ca.pem":
            self.assertIn("nothing was installed", self.run_there(f"cat {files} | clog cert install n2", 1))

        # The CA's own expiry counts.
        again = ("openssl req -new -key ca/ca-key.pem -subj /CN=ca -addext basicConstraints=CA:TRUE | "
                 "openssl x509 -req -copy_extensions copy -CA division/ca.pem -CAkey division/ca-key.pem -days %d | "
                 "clog cert install n1")
        self.assertIn("has expired", self.run_there(again % 0, 1))
        self.load(again % 5)
        until(lambda: self.days_left() == 5)

        # So does that of a root in the file. A client that has only the root gets the chain up to it.
        self.load("cat {ca,division,root}/ca.pem | clog cert install n1")
        until(lambda: self.days_left() == 2)
        self.run_there("cat other/cert.pem {division,root}/ca.pem | clog cert install other; ask other")


if __name__ == "__main__":
    member.main()
