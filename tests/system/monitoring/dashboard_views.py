"""The dashboard shows a topic's records, dead letters and locks, keeps its token, and gives each lag one value.

CLOG_PICTURES names a folder for pictures of it.
"""

import fcntl
import json
import os
import urllib.parse

import search_path  # noqa: F401
import member
from cluster import clog
from dashboard_case import PORT, DashboardTest
from http_client import encode
from users import STRANGER
from wait import until

GONE = "retried or discarded"
JSON = "application/json"
MARKUP = "<img src=x onerror=alert(1)>"
SEND = "/v1/logs/mail/readers/send"


class Views(DashboardTest):
    count = 1

    def setUp(self):
        super().setUp()
        self.http = self.door(self.member)

    def add_member(self, number, *more):
        """Leaves other users to the access list."""
        return super().add_member(number, "--allow-other", "--mode", "666", *more)

    def append(self, log, *values, **more):
        records = [{"value": encode(value.encode()), **more} for value in values]
        self.assertEqual(self.http.post(f"/v1/logs/{log}/records", json.dumps(records), JSON).status, 201)

    def token(self, name, *grants):
        return self.http.post("/v1/tokens", json.dumps({"name": name, "grants": grants}), JSON).json["token"]

    def all_of(self, selector, field="innerText"):
        return self.browser.run("return [...document.querySelectorAll(arguments[0])].map(one => one[arguments[1]])",
                                selector, field)

    def test_a_topic_shows_the_latest_records_of_its_partitions(self):
        self.http.ask("PUT", "/v1/topics/orders?partitions=13")
        self.open(self.member, "/ui#topic=orders")
        self.shows("#latest-scope", "No records in partitions 0–11.")
        self.append("orders@2", *(f"tea {n}" for n in range(20)))
        self.shows("#latest", "tea 19")
        self.append("orders", MARKUP, key=encode(MARKUP.encode()))
        self.append("orders@12", "on the next page")
        self.shows("#latest", MARKUP)
        self.assertEqual(self.all_of("#latest .value"),
                         [f"{MARKUP} {MARKUP}"] + [f"tea {n}" for n in range(19, 10, -1)])
        self.assertEqual(self.all_of("img"), [])
        self.inspect("topic-records")

        self.browser.click("#latest-pause")
        self.append("orders@2", "while paused")
        self.shows("#topic-records", "23 records")
        self.append("orders@2", "still paused")
        self.shows("#topic-records", "24 records")
        self.assertNotIn("paused", self.browser.text("#latest"))
        self.browser.click("#latest-pause")
        self.shows("#latest", "while paused", "still paused")
        self.http.ask("DELETE", "/v1/logs/orders@2/records?below=21")
        until(lambda: len(self.all_of("#latest li")) == 2, 20, "the trimmed records are gone")
        self.browser.click("#partitions .pages [value='1']")
        self.shows("#latest", "partition 12", "on the next page")
        self.browser.click("#latest a")
        self.shows("#bytes-shown", "on the next page")

        self.browser.type("#token", self.token("writer", "produce"))
        self.browser.run("location.hash = 'topic=orders'")
        self.shows("#latest-scope", "You need the right 'read' to see records.")
        self.assertEqual(self.all_of("#latest li"), [])

    def test_a_log_is_called_a_log_and_a_work_queue_is_no_empty_group(self):
        self.http.create_log("mail")
        self.http.ask("PUT", SEND)
        self.append("mail", "a job")
        self.assertEqual(self.http.ask("POST", SEND + "/take?lease=600").status, 200)
        self.open(self.member)
        self.shows("#logs-count", "2 logs")
        self.assertNotRegex(self.browser.text("main"), "(?i)topic|partition")
        self.open(self.member, "/ui#topic=mail")
        self.shows("#groups", "1 worker")
        self.assertEqual(self.rows("#groups tbody"), [["send", "1", "named reader", "1 worker", "–"]])
        self.shows("#latest", "a job")
        self.assertNotRegex(self.browser.text("main"), "(?i)topic|partition|empty")
        self.inspect("log-as-groups")

    def test_a_lag_has_one_value_when_it_changes_between_two_requests(self):
        self.http.ask("PUT", "/v1/topics/orders?partitions=2")
        self.http.ask("PUT", "/v1/logs/orders/readers/billing")
        self.append("orders", *["order"] * 75)
        self.open(self.member, "/ui#topic=orders&group=billing")
        self.shows("#group-lag", "total lag 75")
        # The reader catches up after the page has asked for the topic, and before it asks for the group. Later
        # requests for the topic get no answer, so the page stays as those two have left it.
        self.browser.run("""const real = fetch;
            let moved = false;
            window.fetch = async (path, options) => {
              if (path !== '/v1/topics/orders') return real(path, options);
              if (moved) return new Promise(() => {});
              moved = true;
              const answer = await real(path, options);
              await real('/v1/logs/orders/readers/billing/offset?from=75', {method: 'PUT'});
              return answer;
            };""")
        self.shows("#group-lag", "total lag 0")
        self.assertEqual(self.rows("#groups tbody")[0][:2], ["billing", "0"])
        self.assertNotIn("lag", self.browser.text("#partitions"))

    def test_dead_letters_are_marked_with_their_reason_and_origin(self):
        for name in ("mail", "failed"):
            self.http.create_log(name)
        self.http.ask("PUT", SEND)
        self.http.ask("PUT", SEND + "/delivery", "attempts=5 dead_letter=failed")
        self.append("mail", "first job", "second job")
        for body in ({"reason": MARKUP + " no such user"}, {}):
            receipt = self.http.ask("POST", SEND + "/take?lease=600").headers["Clog-Receipt"]
            self.http.post(f"{SEND}/fail?receipt={receipt}", json.dumps({"final": True, **body}), JSON)
        until(lambda: self.http.get(SEND).json["dead"] == 2, what="both are dead letters")
        self.open(self.member)
        self.shows("#logs tbody", "2\u00a0dead")
        self.assertEqual([(row[0], row[-1]) for row in self.rows("#logs tbody") if "dead" in str(row)],
                         [("failed dead\u00a0letters", "2\u00a0dead")])

        self.append("failed", "plain record")
        self.append("failed", "forged", headers=[{"name": "clog." + name, "text": MARKUP}
                                                 for name in ("log", "reader", "offset", "attempts")])
        self.open(self.member, "/ui#log=failed")
        self.shows("#letter-log", "Dead-letter log of the reader mail/send.")
        self.shows("#records", "forged")
        self.assertEqual([" ".join(text.split()) for text in self.all_of("#records .value")], [
            f"forged dead letter no reason given from {MARKUP}/{MARKUP}", "plain record",
            "second job dead letter no reason given from mail/send, record 1, after 1 attempt",
            f"first job dead letter {MARKUP} no such user from mail/send, record 0, after 1 attempt"])
        self.assertEqual(self.all_of("img, #records li:first-child .letter a"), [])
        self.browser.type("#text", "such user")
        until(lambda: self.all_of("#records mark") == ["such user"], 20, "the filter finds the reason")
        self.browser.click("#records a")
        self.shows("#record-letter", "dead letter", MARKUP, "mail/send")
        self.inspect("dead-letters")
        self.browser.click("#record-letter a[href*=offset]")
        self.shows("#log-name", "mail")
        self.shows("#bytes-shown", "first job")
        self.assertNotIn("dead letter", self.browser.text("main").lower())

    def test_a_single_dead_letter_is_retried_or_discarded(self):
        def marks():
            return self.all_of("#records .letter strong")[::-1]

        def act(offset, button, answer="#confirm-yes"):
            self.open(self.member, f"/ui#log=failed&offset={offset}")
            self.shows("#bytes-shown", f"job {offset}")
            self.shows("#letter-actions", "Retry", "Discard")
            self.browser.click(button)
            self.shows("#confirm", f"dead letter {offset}?")
            self.browser.click(answer)
        for name in ("mail", "failed"):
            self.http.create_log(name)
        self.http.ask("PUT", SEND)
        self.http.ask("PUT", SEND + "/delivery", "attempts=5 dead_letter=failed")
        self.append("mail", *(f"job {offset}" for offset in range(4)))
        for _ in range(4):
            receipt = self.http.ask("POST", SEND + "/take?lease=600").headers["Clog-Receipt"]
            self.http.post(f"{SEND}/fail?receipt={receipt}", '{"final": true}', JSON)
        until(lambda: self.http.get(SEND).json["dead"] == 4, what="all are dead letters")

        act(3, "#letter-discard", "#confirm button:not(#confirm-yes)")
        self.inspect("dead-letter")
        act(2, "#letter-discard")
        self.shows("#letter-acted", "Dead letter 2 was discarded.")
        self.shows("#record-letter", GONE)
        act(1, "#letter-retry")
        self.shows("#letter-acted", "1 ")
        self.shows("#record-letter", GONE)
        self.assertTrue(self.browser.run("return at('letter-actions').hidden"))
        self.assertEqual(self.shell("cat mnt/mail/next mnt/mail/records/4"), b"5\njob 1")
        self.assertEqual(self.http.get(SEND).json["dead"], 2)

        self.open(self.member, "/ui")
        self.open(self.member, "/ui#log=failed")
        until(lambda: marks() == ["dead letter", GONE, GONE, "dead letter"], 20, "the list shows which have gone")
        self.http.post(SEND + "/redrive", "{}", JSON)
        until(lambda: marks() == [GONE] * 4, 20, "the list follows a redrive from elsewhere")
        self.assertEqual(self.shell("cat mnt/mail/next mnt/mail/records/{4,5,6}"), b"7\njob 1job 0job 3")

    def test_dead_letter_logs_are_listed_only_for_those_who_may_see_both_logs(self):
        for name in ("mail", "failed"):
            self.http.create_log(name)
        for reader in (SEND, "/v1/logs/mail/readers/plain"):
            self.http.ask("PUT", reader)
        self.http.ask("PUT", SEND + "/delivery", "attempts=5 dead_letter=failed")
        self.append("failed", "a letter")
        row = {"log": "mail", "reader": "send", "dead_letter": "failed", "dead": 1}
        for rules, rows in ((["*, read"], [row]), (["mail, read", "failed, produce"], [row]), (["mail, read"], []),
                            (["failed, read", "mail, produce"], []), (["*, observe"], []), (["nowhere, read"], [])):
            acl = "".join(f"p, user:{STRANGER}, {rule}\n" for rule in rules)
            self.assertEqual(self.http.ask("PUT", "/v1/acl", acl).status, 200)
            url = f"http://{self.net}.1:{PORT}/v1/dead-letters"
            body, status = self.run_program([
                "setpriv", f"--reuid={STRANGER}", "--regid=65534", "--clear-groups",
                "curl", "-qs", "--noproxy", "*", "-w", " %{http_code}", url]).rsplit(maxsplit=1)
            mark = {} if rules == ["*, read"] else {"withheld": ["readers"]}
            self.assertEqual((int(status), json.loads(body)), (200, {"readers": rows} | mark), rules)

    def test_the_token_outlasts_a_reload_until_the_user_signs_out(self):
        token = self.token("viewer", "read")
        self.open(self.member)
        self.shows("#health", "ok")
        self.browser.type("#token", token)
        self.shows("#health", "limited access")
        self.browser.call("POST", "/refresh", {})
        self.shows("#health", "limited access")
        self.assertNotIn(token, self.browser.run("return location.href + document.documentElement.outerHTML +"
                                                 "document.cookie + JSON.stringify(localStorage) + at('token').value"))
        self.assertEqual(self.browser.text("#login"), "Sign out")
        self.inspect("signed-in")
        self.http.ask("DELETE", "/v1/tokens/viewer")
        self.shows("#health", "token rejected")
        self.shows("#login", "Token", "Sign out")
        self.browser.click("#sign-out")
        self.shows("#health", "ok")
        self.browser.type("#token", "pasted “by mistake”")
        self.assertEqual(self.browser.run("return sessionStorage.length"), 0)
        self.browser.call("POST", "/refresh", {})
        self.shows("#health", "ok")

    def test_a_retention_is_typed_and_shown_as_in_the_mount(self):
        def submit(age, size):
            self.browser.run("[at('keep-seconds').value, at('keep-bytes').value] = arguments", age, size)
            self.browser.click("#keep-save")

        def reopen():
            self.shows("#retention-change", "Change")
            self.browser.click("#retention-change")
            self.shows("#keep", "Retention of log")
        self.shell("echo age=7d bytes=50MiB > mnt/log/retention")
        self.open(self.member, "/ui#log=log")
        self.shows("#retention", "7d, 50MiB")
        reopen()
        self.assertEqual(self.all_of("#keep input", "value"), ["7d", "50MiB"])
        submit("30", "50MiB")
        self.shows("#keep-told", "The age needs a unit, such as 30d")
        submit("7d", "10 parsecs")
        self.browser.click("#confirm-yes")
        self.shows("#keep-told", "The retention was not changed.", "parsecs")
        self.inspect("retention")
        submit("1d 12h", "1.5 GB")
        self.shows("#confirm", "older than 1d 12h", "the log exceeds 1.5 GB")
        self.browser.click("#confirm-yes")
        self.shows("#retained", "is now 36h, 1500MB.")
        self.assertEqual(self.http.get("/v1/retention").json, {"seconds": 129600, "bytes": 1500000000})
        reopen()
        submit("none", "")
        self.shows("#retained", "is now unlimited.")


class Locks(DashboardTest):
    """Three members, because the leader only hears of waiters on other machines than the holder's."""

    def add_member(self, number, *more):
        return super().add_member(number, "--grpc", f"{self.net}.{number}:8400", *more)

    def test_locks_are_shown_with_their_holders_and_waiters(self):
        n1, n2, n3 = self.members
        self.shell("mkdir mnt/cfg; echo 1 > mnt/cfg/compact")
        self.door(n1).ask("PUT", "/v1/logs/cfg/keys/" + urllib.parse.quote(MARKUP), "x")
        self.open(n3, "/ui#log=cfg")
        self.shows("#locks", "No locks.")
        with open(n1.path("cfg/keys", MARKUP), "rb") as held:
            fcntl.flock(held, fcntl.LOCK_EX)
            waiter = self.spawn(["flock", "--no-fork", "--shared", n2.path("cfg/keys", MARKUP), "sleep", "600"])
            self.shows("#locks", "2 locks: 1 held, 1 waiting")
            user = f"user:{os.getuid()} pid\u00a0"
            self.assertEqual([row[:5] for row in self.rows("#locks tbody")],
                             [[MARKUP, "held", "exclusive", f"{user}{os.getpid()}", "n1"],
                              [MARKUP, "waiting", "shared", f"{user}{waiter.pid}", "n2"]])
            self.assertEqual(self.browser.run("return document.images.length"), 0)
            self.inspect("locks")
        self.shows("#locks", "1 lock: 1 held, 0 waiting", "shared")
        self.open(n3, "/ui#log=log")
        self.shows("#keys-offer", "Compaction")
        self.assertNotIn("Locks", self.browser.text("main"))
        self.spawn(["unshare", "--uts", "sh", "-c", 'echo web7 > /proc/sys/kernel/hostname; exec "$@"', "sh",
                    clog(), "--server", f"{self.net}.2:8400", "key", "lock", "k", "--", "sleep", "600"])
        self.shows("#locks", "1 lock: 1 held", "for\u00a0web7")


if __name__ == "__main__":
    member.main()
