"""The dashboard shows a reader's waiting jobs, and wakes them. CLOG_PICTURES names a folder for pictures of it."""

import json

import search_path  # noqa: F401
import member
from dashboard_case import DashboardTest
from http_client import encode
from wait import until

JSON = "application/json"
TAB, ENTER = "\ue004", "\ue007"
SEND = "/v1/logs/mail/readers/send"
LATER = [{"name": "clog.due", "text": "30d"}]
REASON = "<img src=x onerror=document.title='owned'> 429 from the shop"


class Waiting(DashboardTest):
    count = 1

    def setUp(self):
        super().setUp()
        self.http = self.door(self.member)
        self.http.create_log("mail")
        self.http.ask("PUT", SEND)
        self.http.ask("PUT", SEND + "/delivery", "in_flight=4 retry=1h")

    def append(self, count, **more):
        records = [{"value": encode(b"job"), **more}] * count
        self.assertEqual(self.http.post("/v1/logs/mail/records", json.dumps(records), JSON).status, 201)

    def take(self):
        return self.http.ask("POST", SEND + "/take?lease=600").headers

    def hand_back(self, word, **body):
        answer = self.http.post(f"{SEND}/{word}?receipt={self.take()['Clog-Receipt']}", json.dumps(body), JSON)
        self.assertEqual(answer.status, 204)

    def test_jobs_are_shown_and_woken(self):
        self.append(3)
        self.append(1, headers=LATER)
        self.hand_back("release", pause_ms=600000, reason=REASON)
        self.hand_back("retry", reason="503")
        self.hand_back("retry")
        self.open(self.member, "/ui#log=mail&reader=send")
        self.shows("#reader", "2 failed, 1 postponed and 1 scheduled", "4 waiting jobs", "in_flight=4 retry=1h")
        rows = self.rows("#waiting tbody")
        self.assertEqual([row[:3:2] + row[4:6] for row in rows],
                         [["0", "0", "postponed", REASON], ["1", "1", "failed", "503"], ["2", "1", "failed", "–"],
                          ["3", "0", "scheduled", "–"]])
        self.assertRegex(rows[3][3], r"\S .*\d\d:\d\d:\d\d$")  # with its day
        self.assertEqual(self.browser.run("return document.images.length"), 0)
        self.inspect("waiting")

        self.browser.click("[aria-label='Wake job 3']")
        self.shows("#acted", "Job 3 is due now")
        self.assertEqual(self.take()["Clog-Offset"], "3")
        self.shows("#waiting tbody", "running")
        self.browser.click("[aria-label='Wake job 3']")
        self.shows("#acted", "Job 3 was not waiting")
        self.browser.click("#reader-wake")
        self.shows("#confirm", "Wake the failed jobs of send?")
        self.press(TAB, ENTER)
        self.shows("#acted", "Woke 2 failed jobs")
        self.assertEqual({self.take()["Clog-Offset"] for _ in range(2)}, {"1", "2"})
        self.assertEqual(self.http.ask("POST", SEND + "/take?wait=0").status, 204)

    def test_the_row_of_a_reader_names_the_job_that_holds_retention_back(self):
        self.http.ask("PUT", SEND + "/keep", "true")
        self.append(1, headers=LATER)
        self.append(2)
        self.take()
        self.http.ask("PUT", "/v1/logs/mail/retention", '{"bytes": 3, "seconds": 0}', Content_Type=JSON)
        self.open(self.member, "/ui#log=mail")
        self.shows("#readers tbody", "keep, offset 0, due ", "holds 6 B past the retention")

    def test_a_job_that_failed_and_was_then_put_off_is_shown_as_postponed(self):
        self.append(1)
        self.hand_back("retry", pause_ms=0, reason="503")
        self.hand_back("release", pause_ms=600000, reason="rate limit")
        self.open(self.member, "/ui#log=mail&reader=send")
        self.shows("#reader-waiting", "1 postponed")
        self.assertEqual([row[:3:2] + row[4:6] for row in self.rows("#waiting tbody")],
                         [["0", "1", "postponed", "rate limit"]])

    def test_many_scheduled_jobs_hide_no_failing_one(self):
        self.append(1200, headers=LATER)
        self.append(1)
        self.hand_back("retry", reason="the last one")
        until(lambda: self.http.get(SEND).json["waiting"] == 1201, what="all are counted")
        self.open(self.member, "/ui#log=mail&reader=send")
        self.shows("#reader", "1 failing and 1,200 scheduled or postponed. The table shows 1,001")
        self.browser.click("#waiting th:nth-child(3) button")
        self.shows("#waiting tbody tr", "failed", "the last one")
        self.inspect("waiting-many")


if __name__ == "__main__":
    member.main()
