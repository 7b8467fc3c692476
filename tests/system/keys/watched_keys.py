"""Watchers of keys/ learn of changes whose records their mount never reads, and of removals that have no record."""

import base64
import contextlib
import ctypes
import json
import os
import random
import subprocess

import search_path  # noqa: F401
import member
import users
import watched_places
from effort import thorough_only
from handover import RESENDS
from member import read, soak
from users import write
from wait import until
from watcher import Watcher

LAG_MAX = 65_536
INDEX_KEYS_MAX = 1 << 20
KEYS_SIZE_MAX = 64 << 20
MS_REMOUNT = 32


class Keys:
    """The log cfg, whose keys are older than the watch on its folder. No program has looked them up."""

    def begin(self, *names, expire=False):
        self.marks = 0
        self.clog("log", "create", "cfg", "--compact")
        if expire:
            write(self.member.path("cfg/expire_keys"), b"1")
        self.put(*names)
        read(self.here + "/cfg/first")  # brings that mount up to date, or the keys would be news to it
        self.follow()

    def follow(self):
        """Watches the folder, and waits until the mount's table has all keys. Until then a trim raises an event
        without a name. The first mark's event ends the listing, and the mount reads the second only after its sweep."""
        self.folder = self.watch("cfg/keys")
        self.expect()
        self.expect()

    def append(self, names, value):
        lines = (json.dumps({"key": base64.b64encode(name.encode()).decode(), "value": value}) for name in names)
        self.clog("--log", "cfg", "append", "--json", feed="\n".join(lines).encode(), seconds=60)

    def put(self, *names):
        self.append(names, "MQ==")

    def remove(self, *names):
        self.append(names, None)

    def flood(self):
        self.clog("--log", "cfg", "append", "--lines", "--key", "load", feed=b"x\n" * (LAG_MAX + 5000))

    def end_offset(self):
        return read(self.member.path("cfg/next")).strip().decode()

    def trim(self, offset):
        self.clog("--log", "cfg", "trim", offset)

    def expect(self, *events, maybe=()):
        """These come, and no others before those of a later change."""
        found = self.folder.wait_for_all(events)
        self.marks += 1
        self.put(f"mark{self.marks}")
        found += self.folder.wait_for_all([f"modify mark{self.marks}"])
        self.assertEqual({event for event in found if " mark" not in event} - set(maybe), set(events))


class Cases(Keys):
    def change_unseen(self, hide):
        self.begin("changed", "removed", "same", "load", "watched", "watched-removed", "watched-same")
        changed, removed, same = (self.watch("cfg/keys/watched" + suffix) for suffix in ("", "-removed", "-same"))
        with self.away():
            self.put("changed", "watched", "a/new")
            self.remove("removed", "watched-removed")
            hide()
        self.expect("modify changed", "modify watched", "create a%2Fnew", "modify a%2Fnew", "delete removed",
                    "delete watched-removed", "modify load", maybe=["modify"])
        self.assertEqual([set(file.take()) for file in (changed, removed, same)], [{"modify"}, {"gone"}, set()])
        self.assertNotIn("inotify_failed", self.member.told())

    def test_changes_before_a_flood(self):
        self.change_unseen(self.flood)

    def test_changes_before_a_pass(self):
        self.change_unseen(lambda: (self.put("load", "load"), self.clog("log", "compact", "cfg")))

    def test_a_trim_takes_keys_and_tombstones_but_no_renewed_key(self):
        self.begin("expired", "renewed", "removed", "watched", "watched-renewed", expire=True)
        expired, renewed = self.watch("cfg/keys/watched"), self.watch("cfg/keys/watched-renewed")
        with self.away():
            self.remove("removed")
            end = self.end_offset()
            self.put("renewed", "watched-renewed")
            self.trim(end)
        self.expect("delete expired", "delete removed", "delete watched", "modify renewed", "modify watched-renewed",
                    maybe=["modify"])
        self.assertEqual([set(file.take()) for file in (expired, renewed)], [{"gone"}, {"modify"}])

    def test_keys_go_and_come_with_compaction_and_go_with_their_log(self):
        self.begin("a", "b")
        file = self.watch("cfg/keys/a")
        write(self.member.path("cfg/compact"), b"0")
        self.folder.wait_for_all(["delete a", "delete b"])
        self.assertEqual(file.take(), ["gone"])
        write(self.member.path("cfg/compact"), b"1")
        self.expect("create a", "modify a", "create b", "modify b", maybe=["modify"])
        file = self.watch("cfg/keys/b")
        with self.away():
            self.clog("log", "remove", "cfg", "--force")
            self.clog("log", "create", "cfg", "--compact")
            self.put("a")
        self.folder.wait_for_all(["delete a", "delete b"])
        self.assertEqual((file.take(), os.listdir(self.here + "/cfg/keys")), (["gone"], ["a"]))
        self.follow()
        self.assertNotIn("inotify_failed", self.member.told())

    def change_at_random(self, choices):
        names = choices.sample("abcdefghijkl", choices.randint(1, 4))
        step = choices.choice(["put"] * 6 + ["remove"] * 3 + ["trim"] * 2 + ["pass", "toggle", "flood"])
        if step in ("put", "remove"):
            getattr(self, step)(*names)
        elif step == "trim":
            end = self.end_offset()
            self.put(*names)
            self.trim(end)
        elif step == "pass":
            self.put("load")
            self.clog("log", "compact", "cfg")
        elif step == "toggle":
            write(self.member.path("cfg/compact"), b"0")
            write(self.member.path("cfg/compact"), b"1")
        else:
            self.flood()

    def test_a_copy_that_follows_only_named_events_is_right(self):
        seed = int(os.environ.get("CLOG_SEED", random.randrange(1 << 32)))
        print(f"CLOG_SEED={seed}")
        choices, copy = random.Random(seed), {}
        self.begin(expire=True)

        def version(name):
            with contextlib.suppress(FileNotFoundError):
                return os.getxattr(self.member.path("cfg/keys", name), "user.clog.offset")
            return None

        def is_right():
            for event in self.folder.take():
                kind, _, name = event.partition(" ")
                if name:
                    copy[name] = version(name) if kind != "delete" else None
            actual = {name: version(name) for name in os.listdir(self.member.path("cfg/keys")) if "mark" not in name}
            return {name: found for name, found in copy.items() if found and "mark" not in name} == actual
        for _ in range(60 if soak() else 4):
            for context in self.away, contextlib.nullcontext:
                with context():
                    for _ in range(choices.randint(1, 4)):
                        self.change_at_random(choices)
                until(is_right, 30, lambda: f"{copy} is right")


class AtAMember(Cases, watched_places.AtAMember):
    def test_a_trim_deletes_the_keys_that_were_not_renewed_just_before(self):
        names = [f"renewed{number}" for number in range(2000)]  # more than one batch
        self.begin("expired", *names, expire=True)
        with self.away():
            end = self.end_offset()
            self.put(*names)
            self.trim(end)
        self.expect("delete expired", *(f"modify {name}" for name in names))
        self.put("expired")
        self.expect("create expired", "modify expired")

    def test_a_retention_expires_keys_as_inotifywait_node_and_watchdog_see(self):
        self.begin("old", expire=True)
        programs = [
            (["inotifywait", "-m", "mnt/cfg/keys"], b"DELETE old"),
            (["node", "-e", "require('fs').watch('mnt/cfg/keys', console.log)"], b"rename old"),
            (["/usr/bin/python3", "-uc", "from watchdog.observers import Observer\n"
              "class Shows: dispatch = staticmethod(lambda event: print(event.event_type, event.src_path))\n"
              "observer = Observer(); observer.schedule(Shows, 'mnt/cfg/keys'); observer.start(); observer.join()"],
             b"deleted mnt/cfg/keys/old")]
        paths = [f"{self.member.folder}/{number}.out" for number in range(len(programs))]
        for path, (command, _) in zip(paths, programs):
            with open(path, "wb") as output:
                self.spawn(command, stdout=output, stderr=subprocess.DEVNULL)
        until(lambda: self.put("ready") or all(b"ready" in read(path) for path in paths), 60, "they watch")
        write(self.member.path("cfg/retention"), b"age=1s")
        until(lambda: all(line in read(path) for path, (_, line) in zip(paths, programs)), 60, "they report it")

    def test_a_key_that_comes_back_is_created_although_a_program_has_found_it_first(self):
        self.begin("a")
        write(self.member.path("cfg/compact"), b"0")
        self.folder.wait_for_all(["delete a", "modify"])
        with self.away():
            write(self.member.path("cfg/compact"), b"1")
            os.stat(self.member.path("cfg/keys/a"))
        self.expect("create a", "modify a")

    def test_a_key_that_is_open_in_two_versions_is_gone_at_their_close(self):
        self.begin()
        for remove in self.remove, lambda name: os.unlink(f"{self.folder.path}/{name}"):
            self.put("a")
            file = self.watch("cfg/keys/a")
            with open(file.path, "rb") as old:
                self.put("a")
                file.wait_for_all(["modify"])
                with open(file.path, "rb"):
                    later = self.watch("cfg/keys/a")
                    remove("a")
                    self.folder.wait_for_all(["delete a"])
                    self.expect(maybe=["modify a", "create a"])
                    self.assertEqual((old.read(), os.fstat(old.fileno()).st_nlink), (b"1", 0))
            for watcher in file, later:
                watcher.wait_for_all(["gone"])

    def test_a_watch_on_a_key_outlasts_the_kernels_memory_of_the_folder(self):
        self.clog("log", "create", "cfg", "--compact")
        self.put("a")
        file = self.watch("cfg/keys/a")
        for _ in range(2):
            # A remount evicts the names that are not in use.
            self.assertEqual(ctypes.CDLL(None).mount(None, self.here.encode(), None, MS_REMOUNT, None), 0)
            self.put("a")
            file.wait_for_all(["modify"])

    def test_after_a_crash_removals_may_have_no_name(self):
        self.begin("changed", "removed", "load")
        with self.away():
            self.put("changed")
            self.remove("removed")
            self.flood()
            self.member.kill()
        self.member.start()
        if not RESENDS:  # the mount is a new one, and needs a new watch
            self.assert_told(self.member, "event=mount_not_continued")
            self.folder = self.watch("cfg/keys")
            self.put("changed")
        self.folder.wait_for_all(["modify changed"] + ["modify"] * RESENDS)


class Limits(Keys, watched_places.AtAMember):
    options = ("--allow-other", "--mode", "666")

    def test_past_the_limit_an_expiry_has_no_name_but_reaches_the_keys_file(self):
        lost, watched, renewed = (letter * 250 for letter in "xyz")  # they are listed last
        self.begin(lost, watched, renewed, "0", *(f"{number:0250}" for number in range(KEYS_SIZE_MAX // 2 // 320)),
                   expire=True)
        files = [self.watch("cfg/keys/" + name) for name in (watched, renewed)]
        self.put(renewed)
        self.expect("modify " + renewed)
        self.trim("4")
        self.expect("modify", "delete 0", "delete " + watched)
        self.assertEqual([set(file.take()) for file in files], [{"gone"}, {"modify"}])

    @thorough_only("it takes a million keys")
    def test_keys_that_cannot_be_listed_get_their_events_from_all_records(self):
        self.begin(*map(str, range(INDEX_KEYS_MAX + 1)))
        with self.away():
            self.put("new")
            self.remove("7")
            self.flood()
        self.expect("create new", "modify new", "delete 7", "create load", "modify load")

    def test_removals_have_no_names_while_a_producer_may_be_watching(self):
        self.shell(f"echo 'p, user:{users.STRANGER}, cfg, produce' > mnt/acl")
        self.begin("expired", "watched", "load", "last", expire=True)
        self.assertEqual(users.OTHER.outcomes([(Watcher, self.folder.path)]), [0])
        expired, last = self.watch("cfg/keys/watched"), self.watch("cfg/keys/last")
        self.trim("2")
        expired.wait_for_all(["gone"])
        with self.away():
            self.put("secret", "last")
            self.flood()
        last.wait_for_all(["modify"])
        self.clog("log", "remove", "cfg", "--force")
        last.wait_for_all(["gone"])
        self.assertEqual({event for event in self.folder.take() if " mark" not in event}, {"modify"})


class OverAHandOver(Cases, watched_places.OverAHandOver):
    pass


class AtAClient(Cases, watched_places.AtAClient):
    pass


class AtAFollower(Cases, watched_places.AtAFollower):
    pass


if __name__ == "__main__":
    member.main()
