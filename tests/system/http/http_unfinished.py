"""An answer that breaks off, at a damaged record, is one that broke off to everybody, also behind nginx and HAProxy."""

import contextlib
import glob
import http.client

import search_path  # noqa: F401
import member
import proxy
from cluster import ClusterTest
from http_client import Door, client_context

NGINX = """
daemon off;
master_process off;
pid nginx.pid;
error_log stderr;
events {}
http {
    access_log off;
    %s
}
"""
HAPROXY = """
defaults
    mode http
    timeout connect 10s
    timeout client 10s
    timeout server 10s
"""


def is_whole(door, version=11):
    """Whether a client takes a range of records for whole; version 10 asks by HTTP/1.0."""
    with contextlib.closing(door.connect()) as connection:
        connection._http_vsn, connection._http_vsn_str = version, f"HTTP/1.{version % 10}"
        connection.request("GET", "/v1/records", headers={"Host": f"{door.host}:{door.port}"} if version == 10 else {})
        try:
            answer = connection.getresponse()
            return answer.read() != b"" and answer.status == 200
        except (http.client.HTTPException, OSError):
            return False


class Unfinished(ClusterTest):
    """A member with TLS and, besides it, one without, of whose records one is damaged."""

    count = 1

    def add_member(self, number, *more):
        return super().add_member(number, "--http", f"{self.net}.{number}:7480", *more)

    def start_proxies(self, address, folder):
        """nginx by HTTP/1.0, its default, and by 1.1; HAProxy. With a folder of certificates by TLS."""
        scheme, certificate, tls = "http", "", ""
        if folder:
            scheme, tls = "https", f"ssl ca-file {folder}/ca.pem crt {self.folder}/both.pem"
            certificate = f"proxy_ssl_certificate {folder}/cert.pem; proxy_ssl_certificate_key {folder}/key.pem;"
        with open(self.folder + "/nginx.conf", "w", encoding="ascii") as file:
            file.write(NGINX % f"""proxy_ssl_protocols TLSv1.3; {certificate}
                server {{ listen 8001; location / {{ proxy_pass {scheme}://{address}; }} }}
                server {{ listen 8002; location / {{ proxy_pass {scheme}://{address}; proxy_http_version 1.1; }} }}""")
        with open(self.folder + "/haproxy.cfg", "w", encoding="ascii") as file:
            file.write(f"{HAPROXY}\nlisten log\n    bind 127.0.0.1:8003\n    server one {address} {tls}\n")
        nginx = ["nginx", "-p", self.folder, "-c", "nginx.conf"]
        haproxy = proxy.start(self, self.folder, ["haproxy", "-db", "-f", "haproxy.cfg"], Door("127.0.0.1:8003"))
        return [proxy.start(self, self.folder, nginx, Door("127.0.0.1:8001")), Door("127.0.0.1:8002"), haproxy]

    def damage(self, one, text):
        """Writes over a record's first byte in a member's store."""
        for path in glob.glob(one.data + "/log/*.store"):
            with open(path, "r+b") as file:
                place = file.read().find(text)
                if place >= 0:
                    file.seek(place)
                    file.write(b"!")

    def test_everybody_sees_that_an_answer_broke_off(self):
        folder = self.authority.name + "/ann"
        self.cert("client", self.authority.name + "/ca", "ann", "--out", folder)
        plain = self.new_member("plain", "--http", "127.0.0.1:7481")
        plain.start()
        secured = Door(f"{self.net}.1:7480", client_context(folder))
        for origin, door, tls in ((self.member, secured, folder), (plain, Door("127.0.0.1:7481"), None)):
            self.folder = origin.folder
            if tls:
                with open(self.folder + "/both.pem", "wb") as both:
                    both.write(member.read(folder + "/cert.pem") + member.read(folder + "/key.pem"))
            for number in range(8):
                self.assertEqual(door.post("/v1/records", b"record %d" % number + bytes(200_000)).status, 201)
            doors = [door, *self.start_proxies(f"{door.host}:{door.port}", tls)]
            # Proxies themselves cannot tell it to clients of HTTP/1.0.
            ways = [(door, 10), *((one, 11) for one in doors)]
            self.assertEqual([is_whole(*way) for way in ways], [True] * 5)
            self.damage(origin, b"record 6")
            self.assertEqual([is_whole(*way) for way in ways], [False] * 5)
            proxy.stop(self)


if __name__ == "__main__":
    member.main()
