"""A receipt acknowledges only the record that it came with, and trouble inside clog uses up no attempts."""

import glob
import shutil
import subprocess
from typing import Any, Callable

import search_path  # noqa: F401
from cluster import clog
from grpc_work import Worker, which
from http_client import Answer, Door
from member import Member, MemberTest, main, mounts, read
from stubs import Client
from wait import until

GRPC = "127.0.0.1:8400"


class OneMember(MemberTest):
    """The log jobs, with a reader for each kind of consumer."""

    def new_member(self, name: str = "one", *options: str) -> Member:
        return super().new_member(name, "--grpc", GRPC, "--http", "127.0.0.1:7480", *options)

    def setUp(self) -> None:
        super().setUp()
        self.create()

    def create(self) -> None:
        self.shell("cd mnt; mkdir -p failed jobs/readers/{take,next,r};"
                   "echo in_flight=4 attempts=1 dead_letter=failed | tee jobs/readers/{take,r}/delivery")

    def post(self, path: str) -> Answer:
        return Door("127.0.0.1:7480").ask("POST", "/v1/logs/jobs/readers/" + path, Accept="application/octet-stream")

    def worker(self, **fields: Any) -> Worker:
        client = Client(GRPC)
        self.addCleanup(client.close)
        return Worker(client, log="jobs", **fields)

    def lags(self) -> list[int]:
        return [int(read(self.member.path("jobs/readers", name, "lag"))) for name in ("take", "next", "r")]

    def restart(self, meanwhile: Callable[[], object] = lambda: None) -> None:
        self.assertEqual(self.member.stop(), 0)
        meanwhile()
        self.member.start()


class Receipts(OneMember):
    def collect(self) -> None:
        """Gets a receipt of each kind for the job "old"."""
        self.shell("echo old >> mnt/jobs/append")
        self.take = self.post("take/take").headers["Clog-Receipt"]
        self.hold = self.post("next/next").headers["Clog-Receipt"]
        self.receipt = self.worker(take=1).next().receipt

    def expect_refused(self, status: int) -> None:
        """The job "new" has that offset now. Its readers belong to workers, and the leader knows no tokens."""
        self.shell("cd mnt/jobs; echo new >> append")
        self.post("take/take")
        self.worker(take=1).next()
        self.restart()
        self.assertEqual(self.post(f"take/ok?receipt={self.take}").status, status)
        answer = self.post(f"next/next?ack={self.hold}&wait=9")
        self.assertEqual(answer.status, 200 if status == 409 else 410)
        self.assertEqual(self.worker(ok=self.receipt).event(), "LOST")
        self.receipt.origin = 0  # as from version 0.3.0
        self.assertEqual(self.worker(ok=self.receipt).event(), "LOST")
        self.assertEqual(self.lags(), [1, 1, 1])

    def test_after_a_recovery(self) -> None:
        copy = self.member.folder + "/copy"
        self.restart(lambda: shutil.copytree(self.member.data, copy))
        self.collect()

        def recover() -> None:
            shutil.rmtree(self.member.data)
            shutil.move(copy, self.member.data)
            self.run_program([clog(), "recover", self.member.data, "--yes", "--force"], seconds=60)
        self.restart(recover)
        self.expect_refused(409)

    def test_after_a_restore(self) -> None:
        self.shell(f"{clog()} --server {GRPC} backup saved 2>&1")
        self.collect()

        def restore() -> None:
            shutil.rmtree(self.member.data)
            self.shell(f"{clog()} restore saved data --name one 2>&1")
        self.restart(restore)
        self.expect_refused(409)

    def test_after_the_log_was_made_again(self) -> None:
        self.collect()
        self.shell("cd mnt; echo 1 > jobs/first; rmdir jobs")
        self.create()
        self.expect_refused(410)

    def test_they_outlast_a_restart_also_if_they_name_no_cluster(self) -> None:
        self.collect()
        self.restart()
        self.receipt.origin = 0
        other_token = self.take[:8] + "0123456789abcdef" + self.take[24:]
        self.assertEqual(self.post(f"take/ok?receipt={other_token}").status, 204)
        self.assertEqual(self.post(f"next/release?ack={self.hold}").status, 200)
        self.assertEqual(self.worker(ok=self.receipt).close(), ["RESUMED", "ACKNOWLEDGED"])
        self.assertEqual(self.lags(), [0, 0, 0])


class Attempts(OneMember):
    def test_a_record_that_cannot_be_read_has_not_failed(self) -> None:
        self.shell("echo a rotten job >> mnt/jobs/append; echo more >> mnt/append")
        store, = (path for path in glob.glob(self.member.data + "/log/*.store") if b"rotten" in read(path))
        position = read(store).index(b"rotten")
        with open(store, "r+b", buffering=0) as file:
            file.seek(position)
            file.write(b"R")
            self.assertIn(b"Input/output error", self.shell("! cat mnt/jobs/readers/take/take 2>&1"))
            until(lambda: not read(self.member.path("jobs/readers/take/holders")), what="the record is handed back")
            file.seek(position)
            self.restart(lambda: file.write(b"r"))
        self.assertEqual(self.post("take/take?wait=9").headers["Clog-Attempt"], "1")

    def test_a_killed_mount_has_not_failed_but_a_worker_that_hangs_up_has(self) -> None:
        self.shell("echo job >> mnt/jobs/append")
        far = self.spawn([clog(), "--server", GRPC, "mount", "far"], stderr=subprocess.DEVNULL)
        until(lambda: mounts(self.member.folder + "/far"))
        handler = self.spawn(["sh", "-c", "exec 3<> far/jobs/readers/take/take; cat <&3; exec cat"],
                             stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        with handler.stdin, handler.stdout:
            self.assertEqual(handler.stdout.readline(), b"job\n")
            far.kill()
            worker = self.worker(take=1)
            self.assertEqual(which(worker.next()), (b"job\n", 1))
            worker.stream.cancel()
            self.assertEqual(self.post("take/take?wait=9").headers["Clog-Attempt"], "1")
        until(lambda: self.lags()[2] == 0, what="the worker's record is a dead letter")
        self.assertEqual(read(self.member.path("failed/next")), b"1\n")


if __name__ == "__main__":
    main()
