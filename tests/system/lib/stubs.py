"""gRPC's stock client, with stubs that are made from proto/ when they are asked for."""

import atexit
import os
import subprocess
import sys
import tempfile

import grpc

from member import LOG

PROTO = os.path.join(os.path.dirname(os.path.realpath(__file__)), "../../../proto")

# Otherwise each fork waits for gRPC's threads to end, now and then for ever. No child of a test uses gRPC.
os.environ["GRPC_ENABLE_FORK_SUPPORT"] = "0"


def generate():
    """Makes the stubs and imports them."""
    folder = tempfile.TemporaryDirectory(prefix="clog-stubs.")
    atexit.register(folder.cleanup)
    plugin = subprocess.run(["which", "grpc_python_plugin"], check=True, capture_output=True, text=True).stdout.strip()
    subprocess.run(["protoc", "--proto_path", PROTO, "--python_out", folder.name, "--grpc_python_out", folder.name,
                    "--plugin=protoc-gen-grpc_python=" + plugin, "log.proto", "health.proto", "clog.proto", "reflection.proto"], check=True, timeout=60)
    sys.path.insert(0, folder.name)
    sys.dont_write_bytecode = True


generate()
import clog_pb2  # noqa: E402
import clog_pb2_grpc  # noqa: E402
import health_pb2  # noqa: E402
import health_pb2_grpc  # noqa: E402
import log_pb2  # noqa: E402
import log_pb2_grpc  # noqa: E402
import reflection_pb2  # noqa: E402
import reflection_pb2_grpc  # noqa: E402

SERVING = health_pb2.HealthCheckResponse.SERVING
NOT_SERVING = health_pb2.HealthCheckResponse.NOT_SERVING
DEADLINE_S = 600  # the test's watchdog comes first


class Redirected:
    """A channel on which requests that name no log go to CLOG_TEST_LOG."""

    def __init__(self, channel):
        self.channel = channel

    @staticmethod
    def serialize(message):
        # Of a field that is there twice the last one counts.
        default = type(message)(log=LOG).SerializeToString() if hasattr(message, "log") else b""
        return default + message.SerializeToString()

    def __getattr__(self, kind):
        return lambda path, **more: getattr(self.channel, kind)(path, **{**more, "request_serializer": self.serialize})


class Bearer(grpc.UnaryUnaryClientInterceptor, grpc.UnaryStreamClientInterceptor, grpc.StreamUnaryClientInterceptor,
             grpc.StreamStreamClientInterceptor):
    """Adds a token's header to each call.

    gRPC's call credentials send the same header, but can deadlock gRPC 1.51: one of its threads needs the GIL to free
    them, while closing the last channel holds the GIL and waits for those threads."""

    def __init__(self, token):
        self.header = ("authorization", "Bearer " + token)

    def intercept(self, proceed, details, sent):
        return proceed(details._replace(metadata=[*(details.metadata or ()), self.header]), sent)

    intercept_unary_unary = intercept_unary_stream = intercept_stream_unary = intercept_stream_stream = intercept


class Client:
    """A channel to a member, and its calls."""

    def __init__(self, address, tls=None, name=None, token=None, bare=False, options=()):
        """With the certificate that is in a folder, by the name of the server; with a token instead; or, bare, as nobody."""
        options = [("grpc.max_receive_message_length", 2 << 20), ("grpc.max_send_message_length", 3 << 20),
                   ("grpc.enable_retries", 0), ("grpc.use_local_subchannel_pool", 1), *options]
        if tls:
            options += [("grpc.ssl_target_name_override", name)] if name else []
            self.channel = grpc.secure_channel(address, self.credentials(tls, token or bare), options)
            if token:
                self.channel = grpc.intercept_channel(self.channel, Bearer(token))
        else:
            self.channel = grpc.insecure_channel(address, options)
        channel = self.channel if LOG == "log" else Redirected(self.channel)
        self.log = log_pb2_grpc.LogStub(channel)
        self.health = health_pb2_grpc.HealthStub(self.channel)
        self.clog = clog_pb2_grpc.ClogStub(channel)

    @staticmethod
    def credentials(folder, bare=False):
        """Those of a folder that clog cert made; bare: without a certificate."""
        def content(name):
            with open(os.path.join(folder, name), "rb") as file:
                return file.read()
        if bare:
            return grpc.ssl_channel_credentials(content("ca.pem"))
        return grpc.ssl_channel_credentials(content("ca.pem"), content("key.pem"), content("cert.pem"))

    def close(self):
        self.channel.close()

    def produce(self, value, timeout=DEADLINE_S, **more):
        """Appends a record and gives its offset."""
        return self.log.Produce(request(value, **more), timeout=timeout).offset

    def consume(self, offset, timeout=DEADLINE_S):
        """Gives a record."""
        return self.log.Consume(log_pb2.ConsumeRequest(offset=offset), timeout=timeout).record

    def follow(self, offset, timeout=DEADLINE_S):
        """Gives an iterator over records, which cancel() ends."""
        return self.log.ConsumeStream(log_pb2.ConsumeRequest(offset=offset), timeout=timeout)

    def produce_all(self, requests, timeout=DEADLINE_S):
        """Appends what requests gives, and gives an iterator over the answers."""
        return self.log.ProduceStream(requests, timeout=timeout)

    def servers(self):
        return self.log.GetServers(log_pb2.GetServersRequest(), timeout=DEADLINE_S).servers

    def check(self, service="", timeout=DEADLINE_S):
        """The status of a service."""
        return self.health.Check(health_pb2.HealthCheckRequest(service=service), timeout=timeout).status

    def watch(self, service="", timeout=DEADLINE_S):
        """Gives an iterator over the statuses of a service."""
        return self.health.Watch(health_pb2.HealthCheckRequest(service=service), timeout=timeout)


def request(value, **more):
    """A request to append a record."""
    return log_pb2.ProduceRequest(record=log_pb2.Record(value=value), **more)
