"""clog, libclog and clogd find the names that the system finds. The test has its own DNS server and files in /etc."""

import ctypes
import os
import socket
import socketserver
import struct
import subprocess
import sys
import threading

import search_path  # noqa: F401
import member
from cluster import clog
from wait import until

A, SRV = 1, 33
ZONE = {("n1.shop.test", A): socket.inet_aton("127.0.0.1"),
        ("_clog._tcp.shop.test", SRV): struct.pack(">3H", 0, 0, 7400) + b"\2n1\4shop\4test\0"}
CODES = {"shop": 0, "nodata": 0, "servfail": 2, "refused": 5, "silent": None}  # for the names in DOMAIN.test
NXDOMAIN = 3


class Answer(socketserver.BaseRequestHandler):
    def handle(self):
        query, server = self.request
        labels, at = [], 12
        while query[at]:
            labels.append(query[at + 1:at + 1 + query[at]].decode().lower())
            at += 1 + query[at]
        kind = int.from_bytes(query[at + 1:at + 3], "big")
        code, data = CODES.get("".join(labels[-2:-1]), NXDOMAIN), ZONE.get((".".join(labels), kind))
        record = struct.pack(">3HIH", 0xc00c, kind, 1, 0, len(data)) + data if data else b""
        if code is not None:
            head = query[:2] + struct.pack(">5H", 0x8180 | code, 1, bool(data), 0, 0)
            server.sendto(head + query[12:at + 5] + record, self.client_address)


def configure(lines):
    with open("/etc/resolv.conf", "w", encoding="ascii") as file:
        file.write(f"nameserver 127.0.0.1\noptions timeout:1 attempts:1\n{lines}\n")


class Names(member.MemberTest):
    starts = False

    def setUp(self):
        super().setUp()
        server = self.enterContext(socketserver.UDPServer(("127.0.0.1", 53), Answer))
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.shutdown)
        self.member.options = ("--grpc", "127.0.0.1:8400", "--peer", "127.0.0.1:7400")
        self.member.start()

    def test_clog_searches_on_after_a_domain_that_fails(self):
        for name, lines in (("n1", "search servfail.test shop.test"), ("n1", "search nodata.test gone.test shop.test"),
                            ("n1.shop.test", "search refused.test\noptions ndots:5"),
                            ("n1.shop.test", "search silent.test\noptions ndots:5")):
            with self.subTest(lines):
                configure(lines)
                self.run_program([clog(), "--server", name + ":8400", "append"], b"a", quiet=False)

    def test_a_member_joins_by_srv_records_behind_such_a_domain(self):
        configure("search servfail.test shop.test\noptions ndots:5")
        self.new_member("two", "--peer", "127.0.0.1:7401", "--join", "dns:_clog._tcp:1").launch()
        until(lambda: os.path.exists(self.member.path("cluster/two")), 60, "it has joined")

    def test_the_library_finds_such_a_name_and_stays_loaded_for_its_threads(self):
        if member.sanitized():
            self.skipTest("Python cannot load a library with a sanitizer")
        configure("search servfail.test shop.test")
        library = ctypes.CDLL(os.path.join(os.path.dirname(clog()), "../client/lib/libclog.so.0.1.0"))
        log, options, sentence = ctypes.c_void_p(), (ctypes.c_char_p * 4)(b"n1:8400"), ctypes.create_string_buffer(4096)
        self.assertEqual(library.clog_open(ctypes.byref(log), options, sentence), 0, sentence.value)
        library.clog_close(log)
        ctypes.CDLL(None).dlclose(ctypes.c_void_p(library._handle))
        self.assertIn(b"libclog.so", member.read("/proc/self/maps"))

    def test_the_cause_is_told_if_nobody_finds_a_name(self):
        configure("search gone.test")
        other = self.new_member("two", "--peer", "127.0.0.1:7401", "--join", "n1:7400,n1.servfail.test.:7400")
        other.launch()
        self.assert_told(other, "n1: host name not found")
        self.assert_told(other, "the DNS servers are unreachable or failing")


if __name__ == "__main__":
    if os.environ.get("CLOG_APART") != "1":
        os.execvpe("unshare", ["unshare", "--mount", sys.executable, "-B", *sys.argv], os.environ | {"CLOG_APART": "1"})
    subprocess.run(["sh", "-ec", "mount -t tmpfs none /mnt; cd /mnt; touch hosts resolv.conf;"
                    "echo 'hosts: files dns' >nsswitch.conf;"
                    "for name in *; do mount --bind $name /etc/$name; done; umount -l /mnt"], check=True, timeout=20)
    member.main()
