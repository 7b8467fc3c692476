"""The dashboard, as people see it who watch over a cluster or look for a record.

CLOG_PICTURES names a folder for pictures of it.
"""

import json
import os
import re
import shutil
import signal
import urllib.parse

import search_path  # noqa: F401
import member
from dashboard_case import DashboardTest
from http_client import encode, together
from wait import until

JSON = "application/json"
TAB, ENTER, ESCAPE = "\ue004", "\ue007", "\ue00c"


class Watched(DashboardTest):
    """Three members, of which one after the other goes away."""

    limit_s = 90

    def check_history(self, leader, follower):
        """A follower counts what the leader takes, and its page shows that on opening."""
        def counted(query=""):
            samples = self.door(follower).get("/v1/history" + query).json["samples"]
            return [sample["records"] for sample in samples if "records" in sample]
        for name in ("clicks", "clicks@1"):
            self.door(leader).create_log(name)
        until(counted, 30, "the follower counts")
        for name, number in (("clicks", 30), ("clicks@1", 12), ("log", 1)):
            self.door(leader).post(f"/v1/logs/{name}/records", json.dumps([encode(b"x")] * number), JSON)
        until(lambda: sum(counted()) == 43, 20, "it has counted all records")
        self.assertEqual([sum(counted(query)) for query in ("?topic=clicks", "?log=clicks@1")], [42, 12])
        for query, status in (("topic=none", 404), ("log=none", 404), ("log=log&topic=log", 400),
                              ("log=" + "x" * 256, 400)):
            self.assertEqual(self.door(follower).get("/v1/history?" + query).status, status, query)
        # The browser's clock is a day ahead of the member's.
        self.open(follower, "/ui#topic=clicks")
        self.browser.run("const now = Date.now; Date.now = () => now() + 864e5; start()")
        self.shows("#health", "ok")
        total = "return Math.round(samples.reduce((sum, s) => sum + s.records * (s.to - s.from) / 1000, 0))"
        self.assertEqual(self.browser.run(total), 42)
        self.assertTrue(self.browser.run("return ['throughput', 'syncs'].every(id => at(id).querySelector('.line'))"))

    def test_members_that_go_away_and_come_back(self):
        leader = self.leading()
        own, other = [one for one in self.members if one is not leader]
        self.check_history(leader, own)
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
        until(lambda: re.fullmatch(r"[\d.]+ records per second at \d\d:\d\d:\d\d", self.browser.run(step_back)), 20,
              "the graph names an earlier rate")
        self.inspect("healthy")

        # The leader dies: all goes on, and yet all is not well.
        leader.kill()
        self.shows("#health", "voter unreachable")
        self.shows("#notice", leader.name, "cannot be reached")
        row = next(line for line in self.rows("#members") if line[0].startswith(leader.name))
        self.assertIn("unreachable", row[1])
        self.assertIn("voter, version " + self.browser.text("#version"), row[1])
        self.assertRegex(row[2], r"^(unknown|at least [1-9])[^$]*last seen at \d\d:\d\d:\d\d$")
        until(lambda: self.browser.text("#leader") in (own.name, other.name), 20, "the next leader is shown")
        self.inspect("leader-killed")

        # The majority is lost: the page has the member's own sentence.
        other.kill()
        self.shows("#health", "no leader")
        self.shows("#notice", "The cluster has no leader")

        # The page's own member hangs, with its connections open.
        own.process.send_signal(signal.SIGSTOP)
        self.shows("#health", "no response")
        self.shows("#notice", f"{own.name} has not responded since")
        self.assertIn("as of", self.browser.text("#members-title"))
        own.process.send_signal(signal.SIGCONT)
        self.shows("#health", "no leader")

        # It dies.
        own.kill()
        self.shows("#health", "no response")
        self.assertTrue(self.browser.run("return document.title").startswith("no response"))
        self.shows("#throughput .when", "no data")
        self.inspect("dead")
        for one in (leader, other, own):
            one.launch()
        self.shows("#health", "ok")
        self.assertEqual(self.browser.text("#notice"), "")
        self.assertEqual(self.door(own).post("/v1/records", b"all are back").status, 201)
        # In one step, because the new record's rate is about to reorder the rows.
        self.browser.run("document.querySelector(arguments[0]).click()", "#logs tbody a[href='#log=log']")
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
        self.shows("#missing", "There is no record 9 yet. The newest record is 3.")
        self.search("one")
        self.shows("#missing", "Invalid offset: expected a whole number")
        self.inspect("missing")
        self.assertEqual(self.door(self.member).ask("DELETE", "/v1/records?below=2").status, 200)
        self.search("0")
        self.shows("#missing", "Record 0 was trimmed. The oldest record is 2.")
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

    def test_keys_are_listed_compacted_and_changed_on_condition(self):
        door, keys, markup = self.door(self.member), "/v1/logs/log/keys/", "<img src=x onerror=alert(1)>"
        for name in ["..", "..", urllib.parse.quote(markup), *(f"job/{n}" for n in range(10))]:
            door.ask("PUT", keys + "?name=" + name, markup, Clog_Headers="by=ann")
        self.open(self.member, "/ui#log=log")
        self.shows("#keys-offer", "Compaction")
        self.browser.click("#keys-offer")
        for control, sentence in ("#flag-compact", "compact is on"), ("#compact-now", "11 records (308 B) kept"):
            self.browser.click(control)
            self.browser.click("#confirm-yes")
            self.shows("#keys", sentence, "Page 1. The log has 12 keys.", markup)
        self.browser.click("#keys td button")
        self.shows("#key-about", "Version 1,")
        self.inspect("compacted")
        door.ask("PUT", keys + "?name=..", "newer", Clog_Headers="by=bob")
        self.browser.click("#key-save")
        self.shows("#keys", "The key was not saved. Precondition failed")
        self.browser.click("#keys td button")
        self.shows("#key-about", "Version 13,")
        self.browser.type("#key-value", " é")
        self.browser.click("#key-save")
        self.shows("#keys", "The key was saved.")
        until(lambda: self.browser.run("return at('key').hidden"), 20, "the form has closed")
        stored = door.get(keys + "?name=..")
        self.assertEqual((stored.body.decode(), stored.headers["Clog-Headers"]), ("newer é", "by=bob"))
        self.browser.click("#keys .pages button[value='1']")
        self.shows("#keys", "Page 2.", "job/9")
        self.assertEqual(self.browser.run("return document.images.length"), 0)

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
                         ["shop-9870", "23 B", "unlimited", "2", "billing", "–"])
        self.assertEqual(first_by(4)[3], "unlimited")
        self.assertEqual(first_by(4)[:4:3], ["shop-5000", "2h, 2MB"])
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
        self.shows("#readers", "mail")
        billing, mail = self.rows("#readers tbody")
        self.assertEqual((billing[0], billing[2], *billing[4:]), ("billing", f"{end - 3:,}", *"000003"))
        self.assertEqual(mail[:3] + mail[4:], ["mail", "240", f"{end - 240:,}", *"110000"])
        self.browser.click("#readers tbody tr:last-child a")
        self.shows("#reader", f"user:{os.getuid()} on n1", "no dead-letter log", "No waiting jobs")

        # The filter finds records that were not in the list, and new ones.
        self.browser.type("#text", "<B>tea</b> (1+\n")
        self.shows("#records", "(1+1) 100", "(1+1) 200")
        append(b"no match", b"x" * 5000 + b"<b>tea</b> (1+2)")
        self.assertNotRegex(self.shows("#records", "(1+2)"), "no match|coffee|more")
        marks = "return [...document.querySelectorAll('#records span *')].map(mark => mark.tagName + mark.innerText)"
        self.assertEqual(self.browser.run(marks), ["MARK<b>tea</b> (1+"] + ["MARK<b>Tea</b> (1+"] * 2)

        self.browser.type("#since", door.get(orders + "/records/10", Accept=JSON).json["time"] + "\n")
        self.shows("#scope", f"3 matching records among 10 to {end + 1}", "This is the end of the log")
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

    def test_a_queue_is_paused_and_its_jobs_are_skipped_and_redriven(self):
        door, send = self.door(self.member), "/v1/logs/mail/readers/send"
        reason = "<img src=x onerror=document.title='owned'> 503 \u202efrom the shop"
        for name in ("mail", "failed"):
            door.create_log(name)
        door.post("/v1/logs/mail/records", json.dumps([encode(b"job %d" % n) for n in range(5)]), JSON)
        door.ask("PUT", send)
        door.ask("PUT", send + "/delivery", '{"in_flight":4,"attempts":5,"dead_letter":"failed"}', Content_Type=JSON)
        receipts = [door.ask("POST", send + "/take?lease=600").headers["Clog-Receipt"] for _ in range(4)]
        retry = ("retry", {"reason": reason, "pause_ms": 600000})
        for receipt, (word, body) in zip(receipts, (retry, retry, ("fail", {"final": True}))):
            self.assertEqual(door.post(f"{send}/{word}?receipt={receipt}", json.dumps(body), JSON).status, 204)
        self.open(self.member)
        self.shows("#logs tbody", "2\u00a0failing")
        self.open(self.member, "/ui#log=mail&reader=send")
        self.shows("#reader", "1 in failed", "2 waiting jobs")
        self.assertEqual(self.rows("#readers tbody")[0][4:], ["1", "1", "2", "2", "1", "0"])
        self.assertEqual([row[:3:2] + row[4:] for row in self.rows("#waiting tbody")],
                         [[offset, "1", "failed", reason.replace("\u202e", ""), "Wake", "Skip"] for offset in "01"])
        self.assertEqual(self.browser.run("return document.images.length"), 0)
        self.inspect("queue")

        # All of it by keys. The dialog begins on Cancel.
        self.browser.run("document.querySelector('#reader-title').focus()")
        self.press(TAB, ENTER)
        self.shows("#readers tbody", "send paused")
        self.assertIs(door.get(send + "/paused").json, True)
        self.browser.run("document.querySelector('#waiting td:last-child button').focus()")
        for refusal in (ENTER, ESCAPE):
            self.press(ENTER)
            self.shows("#confirm", "Skip job 0?")
            self.press(refusal)
        self.assertEqual(door.get(send + "/skipped").json, 0)
        self.press(ENTER)
        self.inspect("confirm")
        self.press(TAB, ENTER)
        self.shows("#reader", "Job 0 was skipped", "1 waiting job")
        self.assertEqual([row["offset"] for row in door.get(send + "/failing").json["failing"]], [1])
        self.browser.run("document.querySelector('#reader-pause').focus()")
        self.press(ENTER)
        self.shows("#reader", "was resumed", "Pause")
        self.press(TAB, ENTER)
        self.shows("#confirm", "cannot be undone")
        self.press(TAB, ENTER)
        self.shows("#reader", "Sent 1 dead letter back", "0 in failed")
        self.assertEqual(door.get("/v1/logs/mail/records/5").body, b"job 2")

        # Someone who may only read.
        made = door.post("/v1/tokens", '{"name":"viewer","grants":["read","observe"]}', JSON)
        self.browser.type("#token", made.json["token"])
        self.shows("#reader", "1 waiting job")
        self.browser.click("#reader-pause")
        self.shows("#acted", "The reader was not paused", "admin", "(403)")
        self.assertIs(door.get(send + "/paused").json, False)
        self.browser.click("#waiting td:last-child button")
        self.shows("#confirm", "Skip job 1?")
        self.press(TAB, ENTER)
        self.shows("#acted", "lacks the right 'consume'", "(403)")
        self.assertEqual(door.get(send + "/skipped").json, 1)
        door.ask("DELETE", send)
        self.assertNotIn("Pause", self.shows("#reader", "does not exist"))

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


class Topics(DashboardTest):
    """One member that serves Kafka."""

    count = 1

    def add_member(self, number, *more):
        return super().add_member(number, "--kafka", f"{self.net}.{number}:9092", *more)

    def test_a_topic_and_its_group_are_shown_and_changed_as_units(self):
        door, orders, client = self.door(self.member), "/v1/topics/orders", "<img src=x>"
        self.assertLess(door.ask("PUT", orders + "?partitions=6").status, 300)
        for number, name in enumerate(["orders"] + [f"orders@{n}" for n in range(1, 6)]):
            door.post(f"/v1/logs/{name}/records", json.dumps([encode(b"order")] * (number + 1)), JSON)
            door.ask("PUT", f"/v1/logs/{name}/readers/billing")
        door.ask("PUT", "/v1/logs/orders@2/retention", '{"bytes":0,"seconds":7200}', Content_Type=JSON)
        self.spawn(["kcat", "-b", f"{self.net}.1:9092", "-q", "-X", "client.id=" + client, "-G", "live", "orders"])
        self.open(self.member)
        self.shows("#logs-count", "1 log and 1 topic")
        self.assertIn(["orders 6\u00a0partitions", "105 B", "mixed", "21", "billing", "–"],
                      [row[:1] + row[2:] for row in self.rows("#logs tbody")])
        self.browser.type("#log-filter", "orders\n")
        self.shows("#groups", "billing", "21")
        self.assertEqual([row[1] for row in self.rows("#partitions tbody")], list("123456"))
        self.browser.run("location.hash += '&group=live'")
        self.shows("#group", "stable", client, "0–5", "Stop the group's members")
        self.assertEqual(self.browser.run("return document.images.length"), 0)
        self.inspect("topic")
        self.assertIn("(409)", self.move("1h", "was not moved"))

        self.browser.type("#groups tbody a[href$=billing]", "\n")
        self.shows("#group", "Group billing", "total lag 21")
        self.move(door.get("/v1/logs/orders@4/records/0", Accept=JSON).json["time"], "was moved", "6 partitions")
        self.shows("#group", "total lag 11")
        self.assertEqual([row[3] for row in self.rows("#places tbody")], list("000056"))
        self.move("2001-01-02", "since 2001-01-02 (UTC)")
        self.shows("#group", "total lag 21")
        self.check_retention(door, orders)

    def move(self, time, *outcome):
        self.browser.run("at('move-time').value = ''; at('move-time').focus()")
        self.press(*time, ENTER)
        self.shows("#confirm", "Move group")
        self.press(TAB, ENTER)
        return self.shows("#moved", *outcome)

    def retain(self, age):
        """Types an age into the dialog."""
        self.shows("#retention-change", "Change")
        self.browser.run("at('retention-change').focus()")
        self.press(ENTER)
        self.shows("#keep", "each of the 6 partitions")
        self.browser.run("document.activeElement.select()")
        self.press(*age, ENTER)

    def check_retention(self, door, orders):
        def ages():
            return {log["retention"]["seconds"] for log in door.get(orders).json["logs"]}
        self.retain("7d")
        self.shows("#confirm", "older than 7d", "cannot be undone")
        self.press(ESCAPE)
        self.assertEqual(ages(), {0, 7200})
        self.press(ENTER)
        self.shows("#confirm", "Change the retention of orders?")
        # A question that follows a cancelled one at once gets its own answer.
        self.browser.run("at('confirm').addEventListener('close', () => at('confirm-title').append('!'), {once: true});"
                         "at('confirm').close(); changeRetention()")
        self.shows("#confirm", "orders?!")
        self.press(TAB, ENTER)
        self.shows("#retained", "is now 7d")
        self.assertEqual(ages(), {7 * 86400})

        # A partition's page changes the topic, too.
        self.browser.type("#partitions tbody tr:last-child a", "\n")
        self.shows("#log-title", "orders@5", "partition 5 of the topic")
        self.retain("8 days")
        self.press(TAB, ENTER)
        self.shows("#retained", "of orders is now 8d")
        made = door.post("/v1/tokens", '{"name":"viewer","grants":["read"]}', JSON)
        self.browser.type("#token", made.json["token"])
        self.shows("#notice", "the right 'observe'")
        self.retain("9d")
        self.press(TAB, ENTER)
        self.shows("#keep-told", "was not changed", "admin", "(403)")
        self.assertEqual(ages(), {8 * 86400})


class Space(DashboardTest):
    count = 1

    def test_compression_and_caps_are_shown(self):
        self.shell("cd mnt && echo zstd > status/compression && echo cap=1GB > log/retention && "
                   f"yes $(seq 99) | head -c {6 * (64 if member.soak() else 8)}M >> log/lines")
        self.open(self.member)
        self.assertRegex(self.shows("#disk-packs", "compressed"), r"^[\d.]+ MB compressed to [\d.]+ kB$")
        self.open(self.member, "/ui#log=log")
        self.shows("#retention", "cap 1GB")


if __name__ == "__main__":
    member.main()
