"""A command sends its first questions together. If several are refused, it reports the reason that counts."""

import concurrent.futures
import threading

import grpc

import search_path  # noqa: F401
from clog_client import ADDRESS, ClientTest
from member import MemberTest, main
from stubs import clog_pb2

WAIT_S = 60


class Refuser(grpc.GenericRpcHandler):
    """Refuses each call with the name of its method. The others wait until `first` is answered."""

    def __init__(self, first):
        self.first = first
        self.answered = threading.Event()

    def watch(self, request, context):
        over = threading.Event()
        context.add_callback(over.set)
        yield clog_pb2.State(changes={"logs": [{"id": 1, "name": "orders"}]}).SerializeToString()
        over.wait(WAIT_S)

    def refuse(self, method, context):
        if method == self.first:
            context.add_callback(self.answered.set)
        else:
            self.answered.wait(WAIT_S)
        context.set_trailing_metadata([("clog-errno", "EACCES")])
        context.abort(grpc.StatusCode.PERMISSION_DENIED, f"no right to {method}")

    def service(self, details):
        method = details.method.rpartition("/")[2]
        if method == "Watch":
            return grpc.unary_stream_rpc_method_handler(self.watch)
        return grpc.unary_unary_rpc_method_handler(lambda _, context: self.refuse(method, context))


class EarlyRefusals(ClientTest, MemberTest):
    starts = False

    def test_a_later_refusal_does_not_replace_the_reason(self):
        for words, method in (("trim --all", "CommandOn"), ("key get colour", "ReadCompacted"),
                              ("key rename a b", "ReadCompacted"), ("reader remove mail", "ListReaders")):
            with self.subTest(words):
                server = grpc.server(concurrent.futures.ThreadPoolExecutor(8), [Refuser(method)])
                server.add_insecure_port(ADDRESS)
                server.start()
                try:
                    self.clog("--log", "orders", *words.split(), status=1)
                finally:
                    server.stop(0).wait()
                self.assertIn(f"no right to {method}", self.complaint)


if __name__ == "__main__":
    main()
