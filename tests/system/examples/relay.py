"""An HTTPS proxy in front of a member, by which a test decides the fate of each request."""

import contextlib
import http.client
import http.server
import ssl
import threading

from http_client import Answer


def refusal(status):
    """An answer in place of the member's."""
    return Answer(status, {}, b"try again")


class Request(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(OSError, http.client.HTTPException):  # the client or the member has gone
            super().handle()

    def do_POST(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.paths.append(self.path)
        answer = self.server.rule(self)
        if answer is None:
            self.close_connection = True
            return
        self.send_response_only(answer.status)
        for name, text in (dict(answer.headers) | {"Content-Length": len(answer.body)}).items():
            self.send_header(name, text)
        self.end_headers()
        self.wfile.write(answer.body)

    do_PUT = do_POST

    def forward(self):
        """Gives the member's answer."""
        return self.server.door.ask(self.command, self.path, self.body, **self.headers)


class Relay(http.server.ThreadingHTTPServer):
    """Listens at the member's address, with its certificate. rule(request) gives the answer, or None to hang up."""

    def __init__(self, door, certificates, rule):
        super().__init__((door.host, 0), Request)
        tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        tls.load_cert_chain(certificates + "/cert.pem", certificates + "/key.pem")
        self.socket = tls.wrap_socket(self.socket, server_side=True, do_handshake_on_connect=False)
        self.door, self.rule, self.paths = door, rule, []
        self.url = f"https://{door.host}:{self.server_address[1]}"
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def server_bind(self):
        self.socket.bind(self.server_address)  # without the lookup of a host name
        self.server_address = self.socket.getsockname()

    def close(self):
        self.shutdown()
        self.server_close()
