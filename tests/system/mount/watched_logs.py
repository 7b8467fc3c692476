"""Watchers of a mount's top folder learn of logs that are created or removed elsewhere."""

import errno
import os
import subprocess
import threading

import search_path  # noqa: F401
import member
import users
import watched_places
from handover import RESENDS
from member import read, soak
from users import outcome, write
from wait import until
from watched_places import toucher_of

ROUNDS = 300 if soak() else 15


class Logs:
    def setUp(self):
        super().setUp()
        self.marks = 0
        self.top = self.watch("")

    def news(self):
        """The events before those of a later change."""
        events = []
        for _ in range(2):  # the first may overtake others of its round
            self.marks += 1
            self.clog("log", "create", f"mark{self.marks}")
            events += self.top.wait_for_all([f"mkdir mark{self.marks}"])
        return [event for event in events if " mark" not in event and " busy" not in event]

    def logs(self):
        return sorted(name for name in os.listdir(self.member.mount) if name.partition("-")[0] == "app")


class Cases(Logs):
    def test_logs_come_and_go_and_come_again(self):
        for name in "app-again", "app-gone", "app-same":
            self.clog("log", "create", name)
        self.assertEqual(sorted(self.news()), ["mkdir app-again", "mkdir app-gone", "mkdir app-same"])
        with self.away():
            for words in "remove app-again", "create app-again", "remove app-gone", "create app-new":
                self.clog("log", *words.split())
        events = self.news()
        self.assertEqual(sorted(events), ["mkdir app-again", "mkdir app-new", "rmdir app-again", "rmdir app-gone"])
        self.assertLess(events.index("rmdir app-again"), events.index("mkdir app-again"))
        self.assertEqual(self.logs(), ["app-again", "app-new", "app-same"])
        self.assertEqual([outcome(read, f"{self.here}/app-{name}/first") for name in ("again", "new", "same", "gone")],
                         [0, 0, 0, errno.ENOENT])
        self.assertNotIn("inotify_failed", self.member.told())

    def test_changes_through_the_mount_have_their_events_once(self):
        for _ in range(ROUNDS):
            os.mkdir(self.here + "/app")
            os.rmdir(self.here + "/app")
        self.assertEqual(self.news(), ["mkdir app", "rmdir app"] * ROUNDS)


class AtAMember(Cases, watched_places.AtAMember):
    def test_a_log_that_is_in_use_before_its_events_stays_usable(self):
        done = threading.Event()

        def look():
            while not done.is_set():
                outcome(os.stat, self.here + "/app/first")
        self.clog("log", "create", "app")
        self.news()
        thread = threading.Thread(target=look)
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(done.set)
        for _ in range(ROUNDS):
            with self.away():
                self.clog("log", "remove", "app")
                self.clog("log", "create", "app")
                until(lambda: outcome(read, self.here + "/app/first") == 0)
                folder = os.open(self.here + "/app", os.O_RDONLY)
            self.assertEqual(self.top.wait_for_all(["rmdir app", "mkdir app"]).count("rmdir app"), 1)
            self.assertIn("first", os.listdir(folder))
            self.assertEqual(os.readlink(f"/proc/self/fd/{folder}"), self.here + "/app")
            os.close(folder)
        self.assertNotIn("inotify_failed", self.member.told())

    def test_a_stray_toucher_changes_no_log(self):
        os.mkdir(self.here + "/app")
        script = ("import os, sys; open('/proc/self/comm', 'w').write('clog-inotify')\n"
                  "getattr(os, sys.argv[1])(sys.argv[2])")
        for call, name in ("mkdir", "mnt/app-new"), ("rmdir", "mnt/app"):
            self.run_program(["/usr/bin/python3", "-c", script, call, name], status=1)
            self.assertIn("Operation not permitted", self.complaint)
        self.assertEqual(self.logs(), ["app"])

    def test_after_a_crash_the_stand_in_reports_changes(self):
        self.news()
        with self.away():
            self.clog("log", "create", "app")
            self.member.kill()
        self.member.start()
        if RESENDS:
            self.top.wait_for_all(["mkdir .logs", "rmdir .logs"])
        else:  # the mount is a new one, and needs a new watch
            self.assert_told(self.member, "event=mount_not_continued")
            top = self.watch("")
            self.assertIn("app", os.listdir(self.here))
            self.clog("log", "create", "later")
            top.wait_for("mkdir later")

    def test_a_mount_whose_logs_change_only_through_it_needs_no_process(self):
        os.mkdir(self.here + "/app")
        self.member.hand_over()
        os.rmdir(self.here + "/app")
        self.assertEqual((self.logs(), toucher_of(self.member.process)), ([], None))


class Shared(Logs, watched_places.AtAMember):
    """Other users may enter the mount."""

    options = ("--allow-other", "--mode", "666")

    def test_a_name_needs_a_rule_for_all_users(self):
        self.assertEqual(self.news(), [])
        self.shell(f"printf 'p, user:{users.STRANGER}, *, read\\np, user:*, app-open, read\\n' > mnt/acl")
        self.top.take()
        for verb, event in ("create", "mkdir"), ("remove", "rmdir"):
            self.clog("log", verb, "app-secret")
            self.assertEqual(self.top.wait_for_all(["rmdir .logs"]), ["mkdir .logs", "rmdir .logs"])
            self.assertEqual(outcome(os.stat, self.here + "/.logs"), errno.ENOENT)
            self.clog("log", verb, "app-open")
            self.assertEqual(self.top.wait_for_all([event + " app-open"]), [event + " app-open"])

    def test_rsyslog_ships_new_logs_with_and_without_names(self):
        folder, shipped = self.member.folder, self.member.folder + "/out/shipped"
        os.mkdir(folder + "/out")
        write(shipped, b"", os.O_CREAT)
        # rsyslog looks again at any event in a folder above the logs, so it gets a quiet path.
        write(folder + "/rsyslog.conf", f"""
global(workDirectory="{folder}/out")
module(load="imfile")
template(name="line" type="string" string="%msg%\\n")
ruleset(name="ship") {{ action(type="omfile" file="{shipped}" template="line") }}
input(type="imfile" File="/mnt/app-*/parts/*.log" Tag="log" ruleset="ship")
""".encode(), os.O_CREAT)

        def ship(log, line):
            self.clog("log", "create", log)
            self.clog("--log", log, "append", feed=line)
            until(lambda: line in read(shipped), 30, f"rsyslog ships {line}")
        rsyslog = self.spawn(["unshare", "-m", "sh", "-c", "mount --bind mnt /mnt && "
                              f"exec rsyslogd -n -f {folder}/rsyslog.conf -i {folder}/out/pid"],
                             stderr=subprocess.DEVNULL)
        ship("app-1", b"first\n")
        self.clog("log", "create", "app-again")
        ship("app-2", b"new\n")
        self.clog("log", "remove", "app-again")
        ship("app-again", b"again\n")
        self.shell(f"echo 'p, user:{users.STRANGER}, app-1, read' > mnt/acl")
        ship("app-3", b"secret\n")
        rsyslog.terminate()
        rsyslog.wait()
        self.assertEqual(read(shipped), b"first\nnew\nagain\nsecret\n")


class OverAHandOver(Cases, watched_places.OverAHandOver):
    pass


class AtAClient(Cases, watched_places.AtAClient):
    pass


class AtAFollower(Cases, watched_places.AtAFollower):
    pass


if __name__ == "__main__":
    member.main()
