"""Everyday commands take no more round trips than trip_cases.py allows."""

import search_path  # noqa: F401
import trip_cases
from cluster import PORT, ClusterTest
from effort import in_turn
from lockstep import Lockstep
from member import main
from remote_mount import RemoteMount

GRPC_PORT = 8400
TRIES = 20  # a count can only be too high


class Trips(ClusterTest):
    limit_s = 250
    election_ms = 5000

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.{number}:{GRPC_PORT}", *more)

    def setUp(self):
        lockstep = self.enterContext(Lockstep(PORT, GRPC_PORT))
        super().setUp()
        self.server, self.tls = f"{self.net}.1:{GRPC_PORT}", self.authority.name + "/admin"
        self.cert("client", self.authority.name + "/ca", "admin", "--out", self.tls)
        self.counter = trip_cases.Counter(lockstep, self.server, self.tls)
        self.counter.run(trip_cases.FILL, self.member.mount)

    def assert_trips(self, case, folder, ports, most):
        with self.subTest(case.what, folder=folder):
            self.assertIn(self.counter.least(case, folder, ports, TRIES, most), range(1, most + 1))

    def test_on_mounts(self):
        remote = RemoteMount(self, "--server", self.server, "--tls", self.tls)
        for turn, case in enumerate(trip_cases.ON_MOUNTS + trip_cases.LISTINGS):
            places = list(zip((*self.members[:2], remote), case.most))
            is_large = case.before in (trip_cases.TEXT, trip_cases.SHORT) or case in trip_cases.LISTINGS
            for place, most in in_turn(places, turn, 3) if is_large else places:
                self.assert_trips(case, place.mount, (PORT, GRPC_PORT), most)

    def test_of_commands(self):
        for case in trip_cases.COMMANDS:
            self.assert_trips(case, "/", (GRPC_PORT,), case.most[0] + trip_cases.TLS_TRIPS)
        ten = trip_cases.Case("the counter's own check", "for n in {1..10}; do echo a >> append; done", ())
        self.assertEqual(self.counter.least(ten, self.member.mount, (PORT,), TRIES, 10), 10)


if __name__ == "__main__":
    main(segment_mib=8)  # the counts are for a text that lies in one segment
