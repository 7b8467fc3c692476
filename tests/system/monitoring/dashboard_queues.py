"""The dashboard lists all queues, shows their jobs and outcomes, and searches older records.

CLOG_PICTURES names a folder for pictures of it.
"""

import json

import search_path  # noqa: F401
import member
from dashboard_case import DashboardTest
from http_client import encode
from wait import until

JSON = "application/json"
MARKUP = "<img src=x onerror=alert(1)>"
SEND = "/v1/logs/mail/readers/send"
JOB_TEXT, SHOWN, SEARCHED, SCANNED = 80, 100, 2000, 50000  # as in the page's scripts


class Mail(DashboardTest):
    """A cluster with the log `mail`."""

    limit_s = 120

    def setUp(self):
        super().setUp()
        self.http = self.door(self.member)
        self.http.create_log("mail")

    def append(self, *values, log="mail"):
        for start in range(0, len(values), 1000):
            records = json.dumps([encode(value.encode()) for value in values[start:start + 1000]])
            self.assertEqual(self.http.post(f"/v1/logs/{log}/records", records, JSON).status, 201)

    def create(self, reader, delivery):
        self.http.ask("PUT", reader)
        self.assertEqual(self.http.ask("PUT", reader + "/delivery", delivery).status, 200)

    def take(self, reader=SEND):
        return self.http.ask("POST", reader + "/take?lease=600").headers["Clog-Receipt"]

    def work(self, word, **body):
        answer = self.http.post(f"{SEND}/{word}?receipt={self.take()}", json.dumps(body) if body else "", JSON)
        self.assertEqual(answer.status, 204)

    def has_rows(self, table, columns, rows):
        until(lambda: [[row[i] for i in columns] for row in self.rows(table + " tbody")] == rows, 20,
              f"{table} has {rows}")


class Members(Mail):
    election_ms = 3000  # an election resets the counts of outcomes

    def test_every_member_shows_the_queues_and_their_jobs(self):
        self.http.create_log("failed")
        self.create(SEND, "in_flight=4 retry=1h attempts=5 dead_letter=failed")
        for reader in ("mail/readers/plain", "log/readers/bare"):
            self.http.ask("PUT", "/v1/logs/" + reader)
        self.append("a job", log="log")
        self.take("/v1/logs/log/readers/bare")
        self.append("a", "b", "c", "dead", MARKUP, "é" * (JOB_TEXT + 1), "to: \u202eann\n", "", "new")
        leader = self.leading()
        follower = next(one for one in self.members if one is not leader)
        self.open(follower, "/ui#log=mail&reader=send")
        self.shows("#jobs", "0 done, 0 failed")
        for _ in range(3):
            self.work("ok")
        self.work("fail", final=True)
        self.work("retry", reason="503 from the mail server")
        self.work("release", pause_ms=3600000)
        self.take()
        self.take()
        self.shows("#jobs", "3 done, 2 failed")
        self.assertTrue(self.browser.run("return Boolean(document.querySelector('#jobs .line-1'))"))
        self.assertNotIn("Disk syncs", self.browser.text("main"))
        self.inspect("jobs")
        for one in (leader, follower):
            counts = self.door(one).get(SEND + "/outcomes").json
            self.assertEqual((counts["done"], counts["failed"]), (3, 2))
            self.assertEqual(self.door(one).get("/v1/logs/mail/readers/plain/outcomes").json, {})
            self.open(one)
            self.has_rows("#queues", (0, 1, 3, 4, 5, 6, 7), [["mail/send", *"522121"], ["log/bare", *"111000"]])
            self.browser.type("#queues tbody a", "\n")
            self.has_rows("#running", (0, 1, 2), [["6", "to: ·ann", "1"], ["7", "empty", "1"]])
            self.has_rows("#waiting", (0, 1), [["4", MARKUP], ["5", "é" * JOB_TEXT + " …"]])
            self.assertEqual(self.browser.run("return document.images.length"), 0)

        # The next leader counts from 0, which leaves a gap and no negative rate.
        leader.kill()
        until(lambda: self.browser.run("return outcomes?.term > arguments[0]", counts["term"]), 60, "a new term")
        self.shows("#jobs", ": 0 done, 0 failed")
        self.browser.type("#reader-close", "\n")
        self.assertNotIn("Jobs per second", self.shows("#charts", "Disk syncs"))


class Alone(Mail):
    count = 1

    def test_later_pages_have_their_figures_and_texts(self):
        self.append(*(f"job {n}" for n in range(11)))
        for reader in [SEND] + [f"/v1/logs/log/readers/r{n}" for n in range(10)]:
            self.create(reader, "in_flight=16")
        self.append(*["job"] * 12, log="log")
        for _ in range(11):
            self.take()
        self.open(self.member)
        self.shows("#queues", "1–10 of 11 queues")
        self.inspect("queues")
        self.browser.type("#queues .pages [value='1']", "\n")
        self.has_rows("#queues", (0, 4), [["mail/send", "11"]])
        self.browser.type("#queues tbody a", "\n")
        self.shows("#running", "1–10 of 11 running jobs", "job 9")
        self.browser.type("#running .pages [value='1']", "\n")
        self.has_rows("#running", (0, 1), [["10", "job 10"]])

    def test_jobs_need_the_right_to_read(self):
        self.create(SEND, "in_flight=4 retry=1h")
        self.append("secret 0", "secret 1")
        self.work("retry")
        self.take()
        made = self.http.post("/v1/tokens", '{"name":"shop","grants":["produce","observe"]}', JSON).json["token"]
        self.assertEqual(self.http.get("/v1/queues", Authorization="Bearer " + made).json,
                         {"readers": [], "withheld": ["readers"]})
        self.open(self.member, "/ui#log=mail&reader=send")
        self.shows("#reader", "secret 0", "secret 1")
        self.addCleanup(self.browser.run, "sessionStorage.clear()")
        self.browser.type("#token", made)
        self.shows("#readers", "You need the right 'read'")
        self.assertNotIn("secret", self.browser.run("return document.querySelector('main').textContent"))

    def test_a_plain_log_has_no_card_of_keys_and_no_start(self):
        self.open(self.member, "/ui#log=mail")
        self.assertNotRegex(self.shows("main", "Compaction"), "Keys|Started")
        self.browser.type("#back", "\n")
        self.shows("#tiles", "Started")

    def older(self, *scope):
        """Goes on into older records, and gives their offsets."""
        self.browser.type("#older", "\n")
        self.shows("#scope", *scope)
        return self.browser.run("return [...document.querySelectorAll('#records a')].map(link => +link.innerText)")

    def test_a_search_goes_on_into_older_records(self):
        self.append(*[MARKUP] * 150, *["-"] * (SCANNED + SEARCHED))
        self.open(self.member, "/ui#log=mail")
        self.browser.run("at('text').value = 'onerror'; listRecords()")
        self.shows("#scope", f"from record {150 + SCANNED} onward", "Older records have not been searched")
        self.assertEqual(self.older(f"0 matching records among 150 to {149 + SCANNED}", "not been searched"), [])
        self.assertEqual(self.older("100 matching records among 50 to 149"), list(range(149, 49, -1)))
        self.assertEqual(self.browser.run("return document.images.length"), 0)
        self.inspect("older")
        self.http.ask("DELETE", "/v1/logs/mail/records?below=10")
        self.assertEqual(self.older("among 10 to 49", "The log has no older records"), list(range(49, 9, -1)))
        self.assertNotIn("Search older records", self.browser.text("main"))

        # Matches that the live list has no room for are not passed over.
        self.append(*[MARKUP] * (SHOWN + 1))
        self.browser.type("#live", "\n")
        end = 150 + SCANNED + SEARCHED
        self.shows("#records", str(end + SHOWN))
        self.shows("#scope", "The latest 100 matches")
        self.assertEqual(self.older("1 matching record among"), [end])


if __name__ == "__main__":
    member.main()
