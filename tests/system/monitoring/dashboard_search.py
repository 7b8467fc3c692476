"""The dashboard searches several logs within a range of time. CLOG_PICTURES names a folder for pictures of it."""

import datetime
import json
import socket
import tempfile
import urllib.parse

import search_path  # noqa: F401
import jwt
import member
from dashboard_case import DashboardTest
from http_client import encode
from wait import until

JSON = "application/json"
MARKUP = "<img src=x onerror=alert(1)>"
# As in the page's scripts.
MATCHES_MAX, LABEL_MAX, SEARCH_TEXT_MAX, SEARCH_STEP, SEARCH_LANES, LEAD_MINUTES = 1000, 100, 200, 100000, 3, 60
# Holds back each request for records that has a text in its URL, until release().
HOLD = """const real = window.fetch, text = arguments[0], gate = new Promise(resolve => window.release = resolve);
window.held = 0;
window.fetch = (url, options) => options.method !== 'GET' || !url.includes(text) ? real(url, options)
  : new Promise((resolve, reject) => {
    held++;
    options.signal.addEventListener('abort', () => reject(options.signal.reason));
    gate.then(() => resolve(real(url, options)));
  });"""


def minutes_from_now(minutes):
    return (datetime.datetime.now(datetime.timezone.utc) + datetime.timedelta(minutes=minutes)).isoformat()


def line(text, host=None, file=None, **more):
    labels = (("clog.host", host), ("clog.file", file))
    headers = [{"name": name, "value": encode(value.encode())} for name, value in labels if value]
    return {"value": encode(text.encode() + b"\n"), "headers": headers, **more}


class Search(DashboardTest):
    count = 1
    limit_s = 120

    def add_member(self, number, *more):
        keys = self.enterContext(tempfile.TemporaryDirectory(prefix="clog-keys."))
        self.key = jwt.Key(keys + "/private", keys + "/first.pem")
        one = super().add_member(number, "--jwt-keys", keys, *more)
        one.options += ("--spool", one.folder + "/spool")
        return one

    def setUp(self):
        super().setUp()
        self.http = self.door(self.member)
        for name in ("web", "web2", "app"):
            self.http.create_log(name)
        self.open(self.member, "/ui#search=")

    def append(self, log, *records):
        """Appends a batch, and gives its time."""
        answer = self.http.post(f"/v1/logs/{log}/records", json.dumps(records), JSON)
        self.assertEqual(answer.status, 201, answer.body)
        return self.http.get(f"/v1/logs/{log}/records/{answer.json['offset']}", Accept=JSON).json["time"]

    def fill(self, log, count):
        lines = "".join(f"line {n}\n" for n in range(count))
        self.assertEqual(self.http.post(f"/v1/logs/{log}/lines", lines, "text/plain").status, 201)

    def trim(self, log, below):
        self.assertEqual(self.http.ask("DELETE", f"/v1/logs/{log}/records?below={below}").status, 200)

    def begin(self, logs, text="", since="1h", until="", time=""):
        self.browser.run("for (const [name, value] of Object.entries(arguments[0])) at('find-' + name).value = value",
                         {"logs": logs, "text": text, "since": since, "until": until, "time": time})
        self.browser.click("#find-start")

    def outcome(self):
        until(lambda: self.browser.run("return !at('found').hidden && at('find-cancel').hidden"), 60, "the search ends")
        return self.browser.text("#find-state")

    def search(self, *arguments, **fields):
        self.begin(*arguments, **fields)
        return self.outcome()

    def texts(self):
        return [row[-1] for row in self.rows("#matches")]

    def hold(self, text):
        self.browser.run(HOLD, text)

    def wait_for_held(self, count=1):
        until(lambda: self.browser.run("return held") >= count, 60, "the search has come to the held request")

    def sign_in(self, *rules):
        acl = "".join(f"p, jwt:ann, {rule}\n" for rule in rules)
        self.assertEqual(self.http.ask("PUT", "/v1/acl", acl).status, 200)
        expiry = int(datetime.datetime.now().timestamp()) + 3600
        token = self.key.sign("first", {"sub": "ann", "aud": "clog", "exp": expiry})
        self.addCleanup(self.browser.run, "sessionStorage.clear()")
        self.browser.type("#token", token)
        return token

    def test_logs_topics_and_patterns_give_one_view_in_order_of_time(self):
        self.http.ask("PUT", "/v1/topics/orders?partitions=2")
        for n, log in enumerate(("web", "orders@1", "app", "web2", "orders", "web")):
            self.append(log, line(f"GET /cart/{n} Error 500", f"host{n}", "access.log"), line("GET / 200"))
        self.append("app", line("päärynä", key=encode(b"error")), {"value": None})
        self.open(self.member, "/ui#topic=orders")
        self.browser.click("#to-search")
        self.shows("#find", "Logs or topics")
        self.inspect("search-form")
        self.browser.type("#find-logs", ", web*, web app")
        self.browser.type("#find-text", "error\n")
        self.assertEqual(self.outcome(), "7 matches.")
        rows = self.rows("#matches")
        self.assertEqual([row[1] for row in rows], ["web", "orders@1", "app", "web2", "orders", "web", "app"])
        self.assertEqual([rows[1][2:], rows[6][2:]],
                         [["host1", "access.log", "GET /cart/1 Error 500"], ["", "", "error päärynä"]])
        self.assertRegex(rows[0][0], r"\d\d:\d\d:\d\d\.\d{3}$")
        self.assertEqual(self.browser.text("#matches mark"), "Error")
        self.shows("#find-scope", "Read 14 records in 5 logs, for those appended from")
        self.inspect("search-result")

        self.browser.click("#matches tr:nth-child(2) a")
        self.shows("#record", "Record 0", "/cart/1")
        self.browser.run("history.back()")
        self.shows("#found", "7 matches.", "/cart/5")
        for logs, text, outcome in (("orders@1", "", "2 matches."), ("app", "PÄÄ", "1 match."),
                                    ("app", "", "4 matches."), ("*b*2", "", "2 matches."), ("*", ".*", "No matches.")):
            self.assertEqual(self.search(logs, text), outcome, logs)

    def test_a_range_has_both_its_ends_and_nothing_else(self):
        for n in range(5):
            self.append("web", line(str(n), producer_time=f"2001-06-15T14:0{n}:00Z"))
        self.search("web", since="2001-06-15 14:01", until="2001-06-15 15:03+01:00", time="written")
        self.assertEqual(self.texts(), ["1", "2", "3"])
        times = []
        while len({time[:23] for time in times}) < 7:  # the page's times have milliseconds
            times.append(self.append("app", line(str(len(times)))))
        distinct = sorted({time[:23] for time in times})
        self.search("app", since=distinct[2] + "Z", until=distinct[4] + "999Z")
        self.assertEqual(self.texts(), [str(n) for n, time in enumerate(times) if time[:23] in distinct[2:5]])

    def test_late_lines_are_found_and_sorted_by_the_time_of_their_write(self):
        self.append("web", line("second", producer_time=minutes_from_now(-29)), line("without such a time"))
        self.fill("app", 3000)
        self.append("app", line("third", producer_time=minutes_from_now(-28)),
                    line("first", producer_time=minutes_from_now(-30)))
        self.assertEqual(self.search("web,app", since="31m", until="27 minutes ago"), "No matches.")
        self.shows("#find-scope", "search by the time of the write")
        self.assertEqual(self.search("web,app", since="31m", until="27 minutes ago", time="written"), "3 matches.")
        self.assertEqual(self.texts(), ["first", "second", "third"])
        self.search("web", time="written")
        self.assertEqual(self.texts(), ["second", "without such a time"])

    def test_the_lines_of_a_spool_have_their_host_and_file(self):
        self.shell("echo spooled >> mnt/web/spool/access.log")
        until(lambda: self.http.get("/v1/logs/web").json["next_offset"], 20, "the line is appended")
        self.assertEqual(self.search("web", time="written"), "1 match.")
        self.assertEqual(self.rows("#matches")[0][1:], ["web", socket.gethostname(), "access.log", "spooled"])

    def test_a_producers_clock_may_be_ahead_up_to_a_limit(self):
        for minutes, outcome in ((LEAD_MINUTES - 1, "1 match."), (LEAD_MINUTES + 1, "No matches.")):
            time = minutes_from_now(minutes)
            self.append("web", line("early", producer_time=time))
            self.assertEqual(self.search("web", since=time, until=time, time="written"), outcome)

    def test_labels_stay_text_in_their_own_frames(self):
        self.append("web", line("GET /index.html 200", "web3", "access.log"),
                    line(MARKUP, MARKUP, "a\tb\nc\x1b[31m"),
                    line("x\u202etxt.exe\nweb db1 forged", "web3 File secret.log", "\u202e\u2067gol.a"),
                    line("שלום 500", "שלום", "1.log"),
                    line("z" + "\u0301\u0316" * 100, "h" + "\u0301" * 60, "f"),
                    line("long " * 400 + "end", "h" * (LABEL_MAX + 1), "f" * LABEL_MAX))
        self.assertEqual(self.search("web"), "6 matches.")
        rows = [row[2:] for row in self.rows("#matches")]
        self.assertEqual(rows[1:3], [[MARKUP, "a·b·c·[31m", MARKUP],
                                     ["web3 File secret.log", "··gol.a", "x·txt.exe↵web db1 forged"]])
        self.assertEqual(rows[5][:2], ["h" * LABEL_MAX + "…", "f" * LABEL_MAX])
        self.assertIn("(2004 bytes)", rows[5][2])
        self.assertEqual(self.browser.run("return document.images.length"), 0)
        self.inspect("search-hostile")

    def test_the_link_gives_a_colleague_the_same_result(self):
        self.append("web", line("a&b #1"), line("other"))
        token = self.sign_in("*, read")
        self.addCleanup(self.browser.command, "Emulation.setTimezoneOverride", timezoneId="")
        self.browser.command("Emulation.setTimezoneOverride", timezoneId="Asia/Kolkata")
        # The browser's clock is a day ahead of the member's.
        self.browser.run("const now = Date.now; Date.now = () => now() + 864e5")
        self.assertEqual(self.search("web, app", "a&b #", time="written"), "1 match.")
        link = self.browser.run("return at('find-link').href")
        self.assertEqual(link, self.browser.run("return location.href"))
        self.assertNotIn(token, link)
        fields = dict(urllib.parse.parse_qsl(link.split("#")[1]))
        since, end = (datetime.datetime.fromisoformat(fields.pop(name)) for name in ("since", "until"))
        self.assertEqual((end - since).total_seconds(), 3600)
        self.assertEqual(fields, {"search": "web, app", "text": "a&b #", "time": "written"})

        self.append("web", line("a&b #2", producer_time=(end + datetime.timedelta(milliseconds=1)).isoformat()))
        self.browser.command("Emulation.setTimezoneOverride", timezoneId="America/Lima")
        self.browser.open("about:blank")
        self.browser.open(link)
        self.assertEqual((self.outcome(), self.texts()), ("1 match.", ["a&b #1"]))
        logs, text, time, shown = self.browser.run(
            "return ['logs', 'text', 'time', 'until'].map(name => at('find-' + name).value)")
        self.assertEqual((logs, text, time, datetime.datetime.fromisoformat(shown)),
                         ("web, app", "a&b #", "written", end))

    def test_times_are_typed_as_elsewhere_in_clog(self):
        self.addCleanup(self.browser.command, "Emulation.setTimezoneOverride", timezoneId="")
        self.browser.command("Emulation.setTimezoneOverride", timezoneId="Europe/Berlin")
        valid = {"now": "18T09:00:00", "1h": "18T08:00:00", "-1h 30m": "18T07:30:00", "2 days ago": "16T09:00:00",
                 "2026-12-17": "17T00:00:00", "20261217": "17T00:00:00", "2026-12-17T09:00Z": "17T09:00:00",
                 "2026-12-17 09:00:30.5+01:00": "17T08:00:30.5", "today": "17T23:00:00", "9:30": "18T08:30:00",
                 "yesterday 17:30": "17T16:30:00", "yesterday 17:30 UTC": "17T17:30:00", "23:00-1000": "18T09:00:00",
                 "1797584400": "18T09:00:00", "@1797584400.5": "18T09:00:00.5", "1797584400250": "18T09:00:00.25"}
        invalid = ["5", "1M", "1 fortnight", "24:00", "2026-02-30", "2026-13-01", "9999-01-01", "T", "-", "1h x"]
        found = self.browser.run("return arguments[0].map(text => parseWhen(text, 1797584400000))", [*valid, *invalid])
        expected = [1000 * datetime.datetime.fromisoformat(f"2026-12-{time}Z").timestamp() for time in valid.values()]
        self.assertEqual(dict(zip([*valid, *invalid], found)),
                         dict(zip(valid, expected)) | dict.fromkeys(invalid))

    def test_mistakes_are_named(self):
        self.append("web", line("found"))
        for fields, words in (({"logs": "web,none"}, "The log 'none' does not exist."),
                              ({"logs": "../status"}, "Invalid log name '../status'."),
                              ({"logs": ","}, "Enter the names"),
                              ({"logs": "web", "since": "soon"}, "Invalid time 'soon'"),
                              ({"logs": "web", "until": "2h"}, "The range ends before it begins."),
                              ({"logs": "web", "text": "x" * (SEARCH_TEXT_MAX + 1)}, "The text is too long")):
            self.assertIn(words, self.search(**fields))
            self.assertEqual(self.texts(), [])
        self.assertEqual(self.search("web", "x" * SEARCH_TEXT_MAX), "No matches.")
        self.assertEqual(self.search("web,db*"), "1 match. The result may be incomplete.")
        self.shows("#find-notes", "No log matches db*.")

    def test_a_named_log_must_be_readable_and_a_pattern_names_no_other(self):
        for log in ("web", "web2", "app"):
            self.append(log, line("in " + log))
        self.assertEqual(self.search("*"), "3 matches.")
        self.sign_in("web, read", "web2, produce")
        self.shows("#find-state", "1 match. The result may be incomplete.")
        self.shows("#find-notes", "withheld")
        self.assertNotRegex(self.browser.run("return at('found').textContent"), "web2|in app")
        for log in ("web2", "app"):
            self.assertEqual(self.search("web," + log), f"You need the right 'read' to see the records of '{log}'.")

    def test_a_range_that_a_trim_has_cut_says_so(self):
        self.append("web", line("trimmed"))
        oldest = self.append("web", line("oldest"))
        self.trim("web", 1)
        self.assertEqual(self.search("web,app"), "1 match. The result may be incomplete.")
        self.shows("#find-notes", "The range begins before the oldest record of web.")
        self.inspect("search-cut")
        later = datetime.datetime.fromisoformat(oldest) + datetime.timedelta(milliseconds=2)
        self.assertEqual(self.search("web,app", since=later.isoformat(), until=minutes_from_now(1)), "No matches.")

    def test_a_trim_and_a_removal_during_the_search_are_reported(self):
        for log in ("web", "app"):
            self.fill(log, 10)
        self.hold("/records?from=")
        self.begin("web,app")
        self.wait_for_held(2)
        self.trim("web", 8)
        self.trim("app", 10)
        self.assertEqual(self.http.ask("DELETE", "/v1/logs/app").status, 200)
        self.http.create_log("app")
        self.fill("app", 10)
        self.browser.run("release()")
        self.assertEqual(self.outcome(), "2 matches. The result may be incomplete.")
        self.assertEqual(self.texts(), ["line 8", "line 9"])
        self.shows("#find-notes", "Records of web were trimmed during the search", "Removed during the search: app.")

    def test_an_answer_that_breaks_off_is_resumed_or_reported(self):
        self.fill("web", 10)
        # Each answer ends within its third line, and record 6 never comes.
        self.browser.run("""const real = window.fetch;
          window.fetch = async (url, options) => {
            const answer = await real(url, options);
            if (!url.includes('/records?from=')) return answer;
            const lines = (await answer.text()).split('\\n').slice(0, url.includes('from=6') ? 0 : 2);
            return new Response([...lines, '{"offs'].join('\\n'));
          }""")
        self.assertEqual(self.search("web"), "6 matches. The result may be incomplete.")
        self.shows("#find-notes", "web at record 6")

    def test_a_search_shows_its_progress_and_can_be_cancelled(self):
        self.fill("web", 2 * SEARCH_STEP)
        self.hold(f"from={SEARCH_STEP}&")
        for outcome in ("Cancelled.", "The member did not respond."):
            self.begin("web", "2345")
            self.shows("#find-scope", "50 %: read 100,000 of 200,000 records in 1 log.")
            self.assertEqual((self.browser.run("return at('find-bar').value"), len(self.texts())), (0.5, 20))
            if outcome == "Cancelled.":
                self.inspect("search-progress")
                self.browser.click("#find-cancel")
            else:
                self.member.kill()
                self.browser.run("release()")
            self.assertEqual(self.outcome(), outcome + " The result is incomplete: 20 matches so far.")

    def test_few_logs_are_read_at_once_and_leaving_ends_the_search(self):
        self.http.ask("PUT", "/v1/topics/orders?partitions=5")
        for log in ("orders", *(f"orders@{n}" for n in range(1, 5))):
            self.fill(log, 1)
        self.hold("/records?from=")
        self.begin("orders")
        self.shows("#find-scope", "0 %: read 0 of 5 records in 5 logs.")
        self.browser.click("#find-top a")
        self.shows("#logs", "orders")
        self.assertEqual(self.browser.run("release(); await nextTask(); return held"), SEARCH_LANES)

    def test_a_search_that_stops_at_its_limit_says_so_and_can_go_on(self):
        self.fill("web", MATCHES_MAX)
        self.assertEqual(self.search("web"), "1,000 matches.")
        self.assertFalse(self.browser.run("return at('find-later').checkVisibility()"))
        self.fill("app", 2 * MATCHES_MAX + 1)  # all at one time
        for time in ("", "written"):
            self.begin("app,web", time=time)
            for log, first in (("web", 0), ("app", 0), ("app", MATCHES_MAX)):
                until(lambda: [row[1::3] for row in self.rows("#matches")[:1]] == [[log, f"line {first}"]], 60)
                self.assertEqual(self.outcome(), "Stopped at the limit: these are only the first 1,000 matches.")
                self.assertEqual([(row[1], row[4]) for row in self.rows("#matches")],
                                 [(log, f"line {first + n}") for n in range(MATCHES_MAX)])
                self.browser.click("#find-later")
            self.shows("#found", "1 match.", f"line {2 * MATCHES_MAX}")

    def test_the_page_keeps_only_what_it_shows_of_large_records(self):
        for _ in range(40):
            self.assertEqual(self.http.post("/v1/logs/web/records", b"x" * 900000).status, 201)
        self.assertEqual(self.search("web", "x" * 100), "40 matches.")
        self.browser.command("HeapProfiler.collectGarbage")
        used = self.browser.command("Runtime.getHeapUsage")
        self.assertLess(used["usedSize"] + used.get("backingStorageSize", 0), 20e6)


class CutOff(DashboardTest):
    def test_a_member_without_a_leader_says_that_it_may_lack_records(self):
        self.assertEqual(self.door(self.member).post("/v1/records", b"found").status, 201)
        for other in self.members[1:]:
            other.kill()
        self.open(self.member)
        self.shows("#health", "no leader")
        self.open(self.member, "/ui#search=log&since=1h")
        self.shows("#found", "1 match. The result may be incomplete.", "No leader has confirmed")


if __name__ == "__main__":
    member.main()
