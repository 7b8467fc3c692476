"""Jobs for later in the mount: due/, `release TIME`, and the files waiting and wake."""

import errno
import os
import re

import search_path  # noqa: F401
import member
import users
from cluster import clog
from member import read
from mount_queue import SHELLS, QueueTest
from remote_mount import RemoteMount
from users import outcome, write
from wait import until


class Mounts(QueueTest):
    """Scripts find the log in $L and the reader in $R, in a member's mount or in that of clog."""
    top = "mnt"

    def new_member(self, name="one", *options):
        return super().new_member(name, "--grpc", "127.0.0.1:8400", *options)

    def setUp(self):
        if self.top == "far":
            self.top = "mnt"
            super().setUp()
            self.top, self.far = "far", RemoteMount(self)
        else:
            super().setUp()

    def at(self, *names):
        return os.path.join(self.member.folder, self.top, *names)

    def path(self, *names):
        return self.at("log/readers/billing", *names)

    def command(self, script, shell):
        return [*shell, "-c", f"L={self.top}/log; R=$L/readers/billing; {script}"]

    def sh(self, script, shell=("bash",), **options):
        return self.run_program(self.command(script, shell), **options).decode()

    def told(self):
        return self.far.told() if self.top == "far" else self.member.told()

    def assert_says(self, text):
        until(lambda: text in self.told(), what=f"the mount says {text!r}")


class Later(Mounts):
    def due(self, offset):
        return os.getxattr(self.at(f"log/records/{offset}"), "user.clog.header.clog.due").decode()

    def waiting(self, suffix=""):
        """Offset, attempts, cause and reason of each row. A row may end with the suffix."""
        text = read(self.path("waiting")).decode().replace(suffix + "\n", "\n", 1)
        rows = re.findall(r'^offset=(\d+) attempts=(\d+) next=\S+ why=(\w+)(?: reason="(.*)")?$', text, re.M)
        self.assertEqual(len(rows), text.count("\n"), text)
        return [(int(offset), int(attempts), why, reason) for offset, attempts, why, reason in rows]

    def work(self):
        return self.sh("{ cat && echo ok >&0; } <> $R/take")

    def assert_idle(self):
        with self.open(flags=os.O_NONBLOCK) as take:
            self.assertIsNone(take.read(9))


class AtAMember(Later):
    def test_a_write_to_due_is_one_record_with_that_time(self):
        for shell in SHELLS:
            self.sh("echo a >> $L/due/10m; echo b > $L/due/2127-01-01T09:00", shell)
        self.sh("""printf 'c\\nd\\n' > job; cp -p job $L/due/1h; set -C; echo e > "$L/due/2 days"; touch $L/due/5s
            sh -c 'echo f > /dev/stdout' >> $L/due/3h
            exec 3<> $L/due/4h; echo g >&3; read -r offset <&3; [ $offset = 9 ]""")
        with open(self.at("log/due/90s"), "ab", buffering=0) as file:
            self.assertEqual([file.write(b"\0h"), file.write(b"i")], [2, 1])
        self.assertEqual([read(self.at(f"log/records/{offset}")) for offset in range(self.next())],
                         [b"a\n", b"b\n"] * 3 + [b"c\nd\n", b"e\n", b"f\n", b"g\n", b"\0h", b"i"])
        self.assertEqual([self.due(offset) for offset in (0, *range(6, 12))], "10m 1h 2d 3h 4h 90s 90s".split())
        self.assertRegex(self.due(1), r"^2127-01-01T09:00(:00)?Z$")

    def test_due_lists_nothing_and_takes_only_times(self):
        os.mkdir(self.at("more"))
        self.assertEqual(self.sh("ls $L | grep -x due; ls -A $L/due; grep -r x $L/due; cp -r $L/due copy"), "due\n")
        for name in "soon", "600", "2027-13-01", ".10m.swp":
            self.assertEqual(outcome(open, self.at("log/due", name), "ab"), errno.EINVAL, name)
        self.assert_says("event=due_refused log=log due=soon uid=0 reason=")
        self.assertEqual([outcome(call, self.at("log/due/1h")) for call in (os.stat, read, os.unlink, os.mkdir)],
                         [errno.ENOENT] * 3 + [errno.EPERM])
        self.assertEqual(outcome(write, self.at("log/due/1h"), bytes(1_044_481), os.O_CREAT), errno.EMSGSIZE)
        self.assertEqual(self.next(), 0)

    def test_each_log_has_its_own_due(self):
        self.sh("cd $L/..; mkdir more more/readers/r; echo a >> more/due/1h; echo 0 > more/readers/r/wake")
        self.assertEqual((read(self.at("more/stream")), self.next()), (b"a\n", 0))
        self.assertEqual(self.sh("{ cat && echo ok >&0; } <> $L/../more/readers/r/take"), "a\n")

    def test_a_time_that_retention_would_overtake_is_refused(self):
        self.sh("echo age=1h > $L/retention")
        self.assertEqual(outcome(write, self.at("log/due/2h"), b"a", os.O_CREAT), errno.ERANGE)
        self.assert_says("event=due_refused")
        self.sh("echo 1 > $R/keep; echo a >> $L/due/2h")

    def test_jobs_wait_until_their_time_or_a_wake(self):
        self.sh("echo late >> $L/due/1h; echo soon >> $L/due/50ms; echo now >> $L/append")
        self.assertEqual(sorted([self.work(), self.work()]), ["now\n", "soon\n"])
        self.sh("echo all > $R/wake")
        self.assert_idle()
        self.assertEqual((self.waiting(), read(self.path("failing"))), ([(0, 0, "due", "")], b""))
        self.sh("cut -d ' ' -f 1 $R/waiting | cut -d = -f 2 > $R/wake")
        self.assertEqual((self.work(), self.waiting(), self.place()), ("late\n", [], 3))

    def test_release_with_a_time_costs_no_attempt(self):
        self.sh("mkdir $L/../dead; echo attempts=1 dead_letter=dead > $R/delivery; echo a >> $L/append")
        for shell in SHELLS:
            self.assertEqual(self.sh("""{ cat; echo release 1h rate limit >&0 && ! echo ok 2> /dev/null >&0
                } <> $R/take""", shell), "a\n")
            self.assertEqual(self.waiting(), [(0, 0, "release", "rate limit")])
            self.assert_idle()
            self.sh("echo 0 >> $R/wake", shell)
        with self.open() as take:
            self.assertEqual((take.read(), take.write(b"release 20ms")), (b"a\n", 12))
        self.assertEqual((self.numbers(self.open()), read(self.at("dead/next"))), ([0, 1], b"0\n"))

    def test_a_release_that_cannot_put_a_job_off_bars_ok(self):
        with self.open(flags=os.O_NONBLOCK) as take:
            self.assertEqual([outcome(take.write, b"release 1h"), outcome(take.read)], [errno.ENODATA, errno.ECANCELED])
        self.append(b"a\n")
        with self.open() as take:
            take.read()
            self.assertEqual([outcome(take.write, word) for word in (b"release soon", b"ok", b"release")],
                             [errno.EINVAL, errno.EALREADY, 0])
        with self.open("pending") as pending:
            pending.read()
            self.assertEqual([outcome(pending.write, word) for word in (b"release 1h", b"ok", b"ok 1")],
                             [errno.EINVAL, errno.EALREADY, errno.EALREADY])
        self.assert_says("'release TIME' works only on the 'take' file")
        self.assertEqual(self.place(), 0)

    def test_wake_takes_offsets_or_all(self):
        self.sh("""echo in_flight=4 retry=1h > $R/delivery; seq 0 2 >> $L/lines
            for _ in 0 1 2; do { cat; echo retry later down >&0; } <> $R/take; done""")
        self.assertEqual(self.waiting(), [(offset, 1, "retry", "down") for offset in range(3)])
        for text in b"al", b"all 1", b"1 all", b"all1", b"3", b"-1":
            self.assertEqual(outcome(write, self.path("wake"), text), errno.EINVAL, text)
        self.assertEqual(outcome(write, self.path("skip"), b"all"), errno.EINVAL)
        self.assert_idle()
        self.assertEqual(self.sh("echo 1 > $R/wake; cat $R/wake") + self.work(), "1\n")
        self.sh("echo ' all # the shop is back' > $R/wake")
        self.assertEqual(sorted([self.work(), self.work()]), ["0\n", "2\n"])

    def test_a_holder_is_warned_of_once_for_each_reader(self):
        self.sh("""mkdir $L/readers/plain; echo delay=1h > $R/delivery; echo a >> $L/append
            cat $L/readers/plain/pending $R/pending $R/pending""")
        self.assert_told(self.member, "event=holder_ignores_times log=log reader=billing")
        self.assertNotIn("event=holder_ignores_times log=log reader=plain", self.member.told())
        self.assertEqual(self.sh("echo b >> $L/due/1h; head -n 2 $L/readers/plain/follow"), "a\nb\n")
        self.assert_told(self.member, "event=holder_ignores_times log=log reader=plain")
        self.assert_told(self.member, "event=holder_ignores_times", 2)


@member.default_only
class OverTheNetwork(AtAMember):
    top = "far"


class Continuing(Later):
    def test_open_files_outlast_a_hand_over(self):
        self.sh("echo a >> $L/due/1h")
        with open(self.at("log/due/2h"), "a+b", buffering=0) as due, open(self.path("waiting"), "rb") as waiting, \
                open(self.path("wake"), "wb", buffering=0) as wake:
            due.write(b"b")
            self.member.hand_over()
            self.assertEqual((due.read(), due.write(b"c"), due.read()), (b"1\n", 1, b"2\n"))
            self.assertRegex(waiting.read(), rb'^offset=0 attempts=0 .* why=due reason=""\n$')
            wake.write(b"0")
        self.assertEqual((self.due(2), self.work(), [row[0] for row in self.waiting()]), ("2h", "a\n", [1, 2]))

    def test_writers_with_different_times_do_not_mix_them_up(self):
        script = "for _ in $(seq 25); do echo {0}h >> $L/due/{0}h || exit; done"
        writers = [self.spawn(self.command(script.format(hours), ["dash"])) for hours in (1, 2, 3) * 2]
        self.assertEqual([writer.wait(60) for writer in writers], [0] * 6)
        self.assertEqual([self.due(offset) for offset in range(150)], read(self.at("log/stream")).decode().split())

    def test_waiting_lists_the_first_4096(self):
        self.run_program([clog(), "append", "--lines", "--header", "clog.due=1h"], feed=b"job\n" * 4100)
        until(lambda: read(self.path("waiting")).endswith(b" omitted=4\n"), what="the jobs are counted")
        self.assertEqual([row[0] for row in self.waiting(" omitted=4")], list(range(4096)))


@member.default_only
class Rights(Later):
    def new_member(self, name="one", *options):
        return super().new_member(name, "--allow-other", "--mode", "0666")

    def test_due_is_producing_and_wake_is_consuming(self):
        os.chmod(self.member.folder, 0o755)
        self.sh("echo a >> $L/due/1h")
        write(self.at("acl"), b"p, user:%d, log, consume\np, user:%d, log, produce\np, user:%d, log, read\n"
              % (users.MATE, users.STRANGER, users.OWNER))
        calls = [(write, self.at("log/due/1h"), b"b", os.O_CREAT), (read, self.path("waiting")),
                 (write, self.path("wake"), b"0")]
        self.assertEqual([user.outcomes(calls) for user in (users.OTHER, users.OWNING, users.IN_GROUP)],
                         [[0, errno.EACCES, errno.EACCES], [errno.EACCES, 0, errno.EACCES], [errno.EACCES, 0, 0]])


if __name__ == "__main__":
    member.main()
