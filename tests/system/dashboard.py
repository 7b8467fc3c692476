"""The dashboard, as people see it who watch over a cluster or look for a record.

CLOG_PICTURES names a folder for pictures of it.
"""

import itertools
import json
import os
import re
import shutil
import signal

import member
from chromium import Browser
from cluster import ClusterTest
from http_client import Door, encode, together
from wait import until

PORT = 7480
JSON = "application/json"
AXE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../node/node_modules/axe-core/axe.min.js")
WIDTHS = (640, 390, 320)  # the first is also 1280 at a zoom of 200 %


class DashboardTest(ClusterTest):
    """A test with members that serve HTTP, and a browser."""

    certificates = False

    @classmethod
    def setUpClass(cls):
        cls.browser = Browser()
        cls.addClassCleanup(cls.browser.close)
        with open(AXE, encoding="utf-8") as file:
            cls.axe = file.read()

    def add_member(self, number, *more):
        return super().add_member(number, "--http", f"{self.net}.{number}:{PORT}", *more)

    def door(self, one):
        return Door(f"{self.net}.{one.name[1:]}:{PORT}")

    def open(self, one, path="/ui"):
        self.browser.open(f"http://{self.net}.{one.name[1:]}:{PORT}{path}")

    def shows(self, selector, *texts):
        """Waits until an element shows all these texts, and gives what it shows."""
        script = "const found = document.querySelector(arguments[0]);" \
                 "return found.checkVisibility() ? found.innerText : ''"

        def found():
            shown = self.browser.run(script, selector)
            return shown if all(text in shown for text in texts) else None
        return until(found, 20, f"{selector} shows {texts}")

    def rows(self, selector):
        """What a table's body shows, by rows and cells."""
        return self.browser.run("const rows = [...document.querySelectorAll(arguments[0] + ' tr')];"
                                "return rows.map(row => [...row.cells].map(cell => cell.innerText))", selector)

    def emulate(self, scheme, width, height=900):
        self.browser.command("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": scheme}])
        self.browser.command("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1,
                             mobile=False)

    def inspect(self, name):
        """Nothing sticks out of the page, and axe finds no fault, wide and light or narrow and dark."""
        if not self.browser.run("return Boolean(window.axe)"):
            self.browser.run(self.axe)
        for width in WIDTHS:
            self.emulate("light", width)
            self.assertLessEqual(self.browser.run("return document.documentElement.scrollWidth"), width, name)
        for scheme, width in (("light", 1280), ("dark", 390)):
            self.emulate(scheme, width)
            found = self.browser.run("const {violations} = await axe.run();"
                                     "return violations.map(rule => [rule.help, rule.nodes.map(node => node.html)])")
            self.assertEqual(found, [], f"{name}, {scheme}, {width} px")
        for scheme, width in itertools.product(("light", "dark"), (1280, 390)):
            self.picture(f"{name}-{width}-{scheme}", scheme, width)
        self.emulate("light", 1280)

    def picture(self, name, scheme, width):
        folder = os.environ.get("CLOG_PICTURES")
        if folder:
            self.emulate(scheme, width, self.browser.run("return document.documentElement.scrollHeight"))
            self.browser.shoot(os.path.join(folder, name + ".png"))


class Watched(DashboardTest):
    """Three members, of which one after the other goes away."""

    limit_s = 90

    def test_members_that_go_away_and_come_back(self):
        leader = self.leading()
        own, other = [one for one in self.members if one is not leader]
        self.open(own)
        self.shows("#health", "ok")
        self.shows("#members", "leader", "follower", "voter")
        self.assertRegex(self.shows("#disk", "free"), r"^[\d.]+ [kMGTP]B free$")
        self.shows("#latency .when", "no appends through this member")
        self.assertEqual(self.door(own).post("/v1/records", b"hello").status, 201)
        until(lambda: self.browser.text("#latency [data-of=median]") != "–", 20, "the latency is shown")
        step_back = ("const plot = document.querySelector('#throughput .plot'); plot.focus();"
                     "plot.dispatchEvent(new KeyboardEvent('keydown', {key: 'ArrowLeft'}));"
                     "const said = plot.getAttribute('aria-valuetext'); plot.blur(); return said")
        # The overview's first sample has no rate: that takes two listings.
        until(lambda: re.fullmatch(r"[\d.]+ records a second at \d\d:\d\d:\d\d", self.browser.run(step_back)), 20,
              "the graph names an earlier rate")
        self.inspect("healthy")

        # The leader dies: all goes on, and yet all is not well.
        leader.kill()
        self.shows("#health", "voter unreachable")
        self.shows("#notice", leader.name, "cannot be reached")
        row = next(line for line in self.rows("#members") if line[0].startswith(leader.name))
        self.assertIn("unreachable", row[1])
        self.assertRegex(row[2], r"^(unknown|at least [1-9])[^$]*not heard since \d\d:\d\d:\d\d$")
        until(lambda: self.browser.text("#leader") in (own.name, other.name), 20, "the next leader is shown")
        self.inspect("leader-killed")

        # The majority is lost: the page has the member's own sentence.
        other.kill()
        self.shows("#health", "no leader")
        self.shows("#notice", "There is no leader")

        # The page's own member hangs, with its connections open.
        own.process.send_signal(signal.SIGSTOP)
        self.shows("#health", "no answer")
        self.shows("#notice", f"{own.name} has not answered since")
        self.assertIn("as of", self.browser.text("#members-title"))
        own.process.send_signal(signal.SIGCONT)
        self.shows("#health", "no leader")

        # It dies.
        own.kill()
        self.shows("#health", "no answer")
        self.assertTrue(self.browser.run("return document.title").startswith("no answer"))
        self.shows("#throughput .when", "no data")
        self.inspect("dead")
        for one in (leader, other, own):
            one.launch()
        self.shows("#health", "ok")
        self.assertEqual(self.browser.text("#notice"), "")
        self.assertEqual(self.door(own).post("/v1/records", b"all are back").status, 201)
        self.browser.click("#logs tbody a")
        self.shows("#records", "all are back")


class Alone(DashboardTest):
    """One member: its records by their offsets, and its latency."""

    count = 1

    def append(self, *records):
        for record in records:
            self.assertEqual(self.door(self.member).post("/v1/records", record).status, 201)

    def test_the_tail_starts_afresh_in_a_new_cluster(self):
        self.append(b"lost", b"lost")
        self.open(self.member, "/ui#log=log")
        self.shows("#records", "lost")
        self.assertEqual(self.member.stop(), 0)
        shutil.rmtree(self.member.data)
        self.member.start()
        self.append(b"fresh")
        self.assertNotIn("lost", self.shows("#records", "fresh"))

    def search(self, offset):
        self.browser.run("document.querySelector('#offset').value = ''")
        self.browser.type("#offset", offset)
        self.browser.click("#search button")

    def test_a_record_is_found_by_its_offset(self):
        numbers = b'{"id":12345678901234567890,"id":1.0,"e":{},"list":["a,\\"b",[]]}'
        self.append(b"first\n", numbers, b"\0\xff" + b"A" * 70000, b"last <b>one</b>")
        self.open(self.member, "/ui#offset=1")
        self.shows("#record-title", "Record 1")
        self.assertEqual(self.browser.text("#bytes-shown"), """{
  "id": 12345678901234567890,
  "id": 1.0,
  "e": {},
  "list": [
    "a,\\"b",
    []
  ]
}""")
        tag = self.door(self.member).get("/v1/records/1").headers["ETag"]
        self.assertEqual(self.browser.text("#record-checksum"), tag.strip('"').split("-")[1])
        self.assertEqual(self.browser.text("#record-size"), f"{len(numbers)} bytes")
        self.assertTrue(self.browser.run("return document.querySelector('#cut').hidden"))
        self.inspect("record")

        self.browser.click("#forms [value=text]")
        self.assertEqual(self.browser.text("#bytes-shown"), numbers.decode())
        self.browser.click("#following")
        self.shows("#record-title", "Record 2")
        self.browser.click("#forms [value=hex]")
        self.assertIn("00000  00 ff 41", self.browser.text("#bytes-shown"))
        self.assertFalse(self.browser.run("return document.querySelector('#cut').hidden"))
        self.assertEqual(self.download("record-2"), b"\0\xff" + b"A" * 70000)
        self.browser.click("#following")
        self.shows("#record-title", "Record 3")
        self.assertIsNone(self.browser.run("return document.querySelector('#following').getAttribute('href')"))
        self.browser.run("history.back()")
        self.shows("#record-title", "Record 2")

        self.search("9")
        self.shows("#missing", "There is no record 9 yet. The last one is 3.")
        self.search("one")
        self.shows("#missing", "An offset is a whole number")
        self.inspect("missing")
        self.assertEqual(self.door(self.member).ask("DELETE", "/v1/records?below=2").status, 200)
        self.search("0")
        self.shows("#missing", "Record 0 was trimmed. The first one kept is 2.")
        self.search("3")
        self.shows("#record-title", "Record 3")
        self.browser.click("#forms [value=text]")
        until(lambda: self.browser.text("#bytes-shown") == "last <b>one</b>", 20, "the record is shown")
        self.browser.click("#close")
        shown = self.browser.run("return [location.hash, document.querySelector('#record').hidden]")
        self.assertEqual(shown, ["#log=log", True])

    def test_a_record_is_appended_and_shown_with_its_key_and_headers(self):
        one, = self.members
        markup = "<img src=x onerror=alert(1)>é"
        self.open(one, "/ui#log=log")
        self.browser.click("#new summary")
        for field, text in (("key", markup), ("headers", f"{markup.replace('=', ':')}=a=b\nempty="), ("value", "tea")):
            self.browser.type("#new-" + field, text)
        self.browser.click("#append button")
        self.shows("#appended", "Appended as record 0")
        stored = self.door(one).get("/v1/records/0", Accept=JSON).json
        self.assertEqual((stored["key"], stored["value"]), (encode(markup.encode()), encode(b"tea\n")))
        self.browser.click("#appended a")
        self.shows("#record-key", markup)
        self.assertEqual(self.rows("#record-headers tbody"), [[markup.replace("=", ":"), "a=b"], ["empty", "empty"]])
        self.door(one).post("/v1/records", b"", Clog_Key="%ff%00", Clog_Null="true", Clog_Producer_Time="2001-06-15")
        self.shows("#records", markup + " tea", "null")
        self.inspect("keys")
        self.browser.click("#following")
        self.shows("#record", "hex ff 00", "tombstone", "2001")
        self.browser.type("#text", "onerror")
        until(lambda: self.browser.run("return document.querySelector('#records mark')?.innerText") == "onerror")
        self.assertEqual(self.browser.run("return document.querySelectorAll('img, #records li').length"), 1)

    def test_one_of_10000_logs_is_chosen(self):
        door = self.door(self.member)

        def create(first):
            requests = [f"PUT /v1/logs/shop-{n:04} HTTP/1.1\r\nHost: localhost\r\n" for n in range(first, 10000, 50)]
            answers = door.raw(("\r\n".join(requests) + "Connection: close\r\n\r\n").encode())
            self.assertEqual(answers.count(b" 201 Created"), len(requests))
        together(*(lambda first=first: create(first) for first in range(50)))
        refused = door.ask("PUT", "/v1/logs/more")
        self.assertEqual((refused.status, refused.code), (507, "EMLINK"))
        self.append(b"of the default log")
        for record in (b"first order", b"second order"):
            door.post("/v1/logs/shop-9870/records", record)
        door.ask("PUT", "/v1/logs/shop-9870/readers/billing")
        door.ask("PUT", "/v1/logs/shop-5000/retention", '{"bytes":2000000,"seconds":7200}', Content_Type=JSON)
        self.open(self.member)
        self.shows("#logs-count", "1–15 of 10,001 logs")
        self.shows("#tiles", "10,001", "billing in shop-9870")

        def first_by(column):
            self.browser.type(f"#logs th:nth-child({column}) button", "\n")
            return self.rows("#logs tbody")[0]
        self.assertEqual(first_by(5)[:1] + self.rows("#logs tbody")[0][2:],
                         ["shop-9870", "23 B", "unlimited", "2", "billing"])
        self.assertEqual(first_by(4)[3], "unlimited")
        self.assertEqual(first_by(4)[::3], ["shop-5000", "2 h, 2 MB"])
        self.assertEqual([first_by(column)[0] for column in (3, 1, 1)], ["shop-9870", "log", "shop-9999"])
        self.browser.click("#logs .pages [value='1']")
        self.assertEqual([row[0] for row in self.rows("#logs tbody")], [f"shop-{9984 - n}" for n in range(15)])
        self.inspect("logs")
        self.browser.type("#log-filter", "P-987")
        self.shows("#logs-count", "10 logs")
        self.browser.type("#log-filter", "0\n")
        self.assertNotIn("default", self.shows("#records", "second order"))
        self.shows("#count", "2 records")
        self.browser.click("#records a")
        self.shows("#bytes-shown", "second order")
        self.assertEqual(self.browser.run("return location.hash"), "#log=shop-9870&offset=1")

        door.remove_log("shop-9870")
        self.shows("#log-state", "was removed")
        self.shows("#next", "–")
        self.assertNotIn("order", self.browser.text("main"))
        door.create_log("shop-9870")
        door.post("/v1/logs/shop-9870/records", b"born again")
        self.shows("#records", "born again")
        self.browser.run("location.hash = 'log=..'")
        self.shows("#log-title", "invalid name", "does not exist")
        self.browser.click("#back")
        self.shows("#logs tbody", "shop-9870", "10 B")
        self.assertEqual(self.browser.run("return document.activeElement.id"), "logs-title")

    def test_a_busy_log_with_its_readers_and_a_search(self):
        door, orders = self.door(self.member), "/v1/logs/orders"

        def append(*records):
            answer = door.post(orders + "/records", json.dumps([encode(record) for record in records]), JSON)
            self.assertEqual(answer.status, 201)
        door.create_log("orders")
        append(*(b"old tea %d" % n for n in range(10)))
        append(*(b"new %s %d" % (b"coffee" if n % 100 else b"<b>Tea</b> (1+1)", n) for n in range(10, 250)))
        for reader in ("billing", "mail?from=240"):
            door.ask("PUT", f"{orders}/readers/{reader}")
        door.ask("DELETE", orders + "/records?below=3")
        self.assertEqual(door.ask("POST", orders + "/readers/mail/take").status, 200)
        self.open(self.member)

        def busy():
            append(b"more")
            return any(row[0] == "orders" and row[1] not in ("–", "0") for row in self.rows("#logs tbody")[:1])
        until(busy, 20, "the busy log comes first, with its rate")
        end = door.get(orders).json["next_offset"]
        self.browser.type("#logs tbody a", "\n")
        self.shows("#readers", "1 in flight")
        billing, mail = self.rows("#readers tbody")
        self.assertEqual((billing[0], *billing[2:]), ("billing", f"{end - 3:,}", "3", "–"))
        self.assertEqual(mail, ["mail", "240", f"{end - 240:,}", "0", f"user:{os.getuid()} on n1 1 in flight"])

        # The filter finds records that were not in the list, and new ones.
        self.browser.type("#text", "<B>tea</b> (1+\n")
        self.shows("#records", "(1+1) 100", "(1+1) 200")
        append(b"no match", b"x" * 5000 + b"<b>tea</b> (1+2)")
        self.assertNotRegex(self.shows("#records", "(1+2)"), "no match|coffee|more")
        marks = "return [...document.querySelectorAll('#records span *')].map(mark => mark.tagName + mark.innerText)"
        self.assertEqual(self.browser.run(marks), ["MARK<b>tea</b> (1+"] + ["MARK<b>Tea</b> (1+"] * 2)

        self.browser.type("#since", door.get(orders + "/records/10", Accept=JSON).json["time"] + "\n")
        self.shows("#scope", f"3 matching records among 10 to {end + 1}", "The log ends here")
        self.inspect("search")
        self.browser.type("#text", "\ue003" * 14)  # backspaces
        self.shows("#scope", "Records 10 to 109")
        self.browser.click("#later")
        self.shows("#scope", "Records 110 to 209")
        self.assertRegex(self.browser.text("#records"), r"^110\s[^$]*new coffee 209$")
        self.browser.type("#since", "<i>\n")
        self.shows("#scope", "(400)")
        self.browser.click("#live")
        self.shows("#records", "no match")

    def test_latency_comes_from_the_buckets_that_grew(self):
        self.open(self.member)
        text = 'clog_append_seconds_bucket{le="%s"} %d\n'
        before = "".join(text % bucket for bucket in (("0.001", 1000), ("0.01", 1000), ("+Inf", 1000)))
        now = "".join(text % bucket for bucket in (("0.001", 1090), ("0.01", 1100), ("+Inf", 1100)))
        found = self.browser.run("const read = text => histogram(text, 'clog_append_seconds');"
                                 "const [before, now] = [...arguments].map(read);"
                                 "return [.45, .99].map(part => quantile(before, now, part)).concat("
                                 "quantile(now, now, .5), quantile(new Map(), now, .5))", before, now)
        self.assertAlmostEqual(found[0], 0.0005)
        self.assertAlmostEqual(found[1], 0.0091)
        self.assertEqual(found[2:], [None, None])

    def download(self, name):
        """Clicks on the download, and gives the file."""
        folder = self.member.folder + "/downloads"
        os.mkdir(folder)
        self.browser.command("Browser.setDownloadBehavior", behavior="allow", downloadPath=folder)
        self.browser.click("#download")
        path = os.path.join(folder, name)
        # The browser holds the name with an empty file until it has all.
        until(lambda: os.path.exists(path) and os.path.getsize(path) > 0, 20, "the download is there")
        return member.read(path)


if __name__ == "__main__":
    member.main()
