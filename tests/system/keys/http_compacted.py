"""Compacted logs over HTTP: keys, their conditions and listings, and passes."""

import gzip
import json
import urllib.parse

import search_path  # noqa: F401
import member
from http_calls import LARGEST, HttpTest
from http_client import encode, together

LOG = "/v1/logs/cfg"
KEY = LOG + "/keys/a"


def quote(key):
    return urllib.parse.quote(key, safe="")


class Keys(HttpTest):
    """One member with a compacted log."""

    def setUp(self):
        super().setUp()
        self.create()

    def create(self):
        self.door.create_log("cfg")
        self.assertEqual(self.put(LOG + "/compact", "true").status, 200)

    def put(self, path, body=b"x", **headers):
        return self.door.ask("PUT", path, body, **headers)

    def names(self, query=""):
        """All pages of a listing."""
        pages, path = [], LOG + "/keys?" + query if query else LOG + "/keys"
        while path:
            page = self.door.get(path).json
            pages.append([urllib.parse.unquote_to_bytes(key["name"]) for key in page["keys"]])
            path = page.get("next")
        return pages

    def check_names(self):
        keys = sorted([b"", b".", b"..", b"a/../b", b"a b", b"a+b", b"a\0", b'"\\\r\n<b>', bytes(range(256))])
        for key in keys:
            self.assertEqual(self.put(f"{LOG}/keys/?name={quote(key)}", key).status, 200)
        for key in keys[1:]:
            self.assertEqual(self.door.get(f"{LOG}/keys/{quote(key)}").body, key)
        self.assertEqual(self.names(), [keys])
        self.assertEqual(self.names("limit=1"), [[key] for key in keys])
        self.assertEqual(self.names("prefix=a&limit=3"), [[b"a\0", b"a b", b"a+b"], [b"a/../b"]])
        self.assertEqual(self.names(urllib.parse.urlencode({"prefix": "a "})), [[b"a b"]])
        self.assertIn("?name=", self.door.ask("DELETE", LOG + "/keys/").json["error"]["message"])

    def check_values(self):
        page = b"<script>alert(1)</script>"
        made = self.put(KEY, page, Content_Type="text/html", Clog_Headers="Content-Type=text/html")
        found = self.door.get(KEY, Accept="text/html")
        self.assertEqual((found.body, found.headers["Clog-Offset"]), (page, str(made.json["version"])))
        for name, value in {"Content-Type": "application/octet-stream", "X-Content-Type-Options": "nosniff",
                            "Cache-Control": "private, no-cache", "ETag": made.headers["ETag"], "Last-Modified": None,
                            "Clog-Headers": "Content-Type=text/html", "Clog-Unconfirmed": None}.items():
            self.assertEqual(found.headers[name], value)
        head = self.door.ask("HEAD", KEY + "?stale=true")
        self.assertEqual((head.headers["Content-Length"], head.headers["Clog-Unconfirmed"]), (str(len(page)), "true"))
        self.assertEqual(self.door.get(LOG + "/keys?prefix=a&limit=1").json["keys"], [
            {"name": "a", "version": made.json["version"], "size": len(page), "time": found.headers["Clog-Time"],
             "etag": made.headers["ETag"]}])
        packed = gzip.compress(bytes(LARGEST))
        for body, headers in (b"", {}), (bytes(LARGEST), {}), (packed, {"Content_Encoding": "gzip"}):
            self.assertEqual(self.put(KEY, body, **headers).status, 200)
            self.assertEqual(self.door.get(KEY).body, bytes(LARGEST if body else 0))
        self.refuse(self.put(KEY, bytes(LARGEST + 1)), 413, "EMSGSIZE")
        self.refuse(self.put(KEY, gzip.compress(bytes(LARGEST + 1)), Content_Encoding="gzip"), 413, "EMSGSIZE")
        for headers in ({"Clog_Key": "b"}, {"Clog_Null": "true"}, {"Clog_Expected_Offset": "0"},
                        {"Content_Range": "bytes 1-1/2"}):
            self.refuse(self.put(KEY, **headers), 400, "EINVAL")

    def check_a_long_listing(self):
        self.door.post(LOG + "/records", json.dumps([{"key": encode(b"n%04d" % i), "value": ""} for i in range(1001)]),
                       "application/json")
        self.assertEqual([len(page) for page in self.names("prefix=n&limit=5000")], [1000, 1])

    def test_keys_and_values_are_any_bytes(self):
        self.check_names()
        self.check_values()
        self.check_a_long_listing()

    def check_conditions(self):
        self.refuse(self.door.get(KEY, If_Match="*"), 404, "ENOENT")
        self.refuse(self.put(KEY, If_Match="*"), 412, "ENOENT")
        self.refuse(self.door.ask("DELETE", KEY, If_Match="*"), 412, "ENOENT")
        first = self.put(KEY, If_None_Match="*")
        self.assertEqual(first.status, 201)
        for match, none_match, reading, changing in (
                ("NOW", None, 200, 200), ("OLD", None, 412, 412), ("OLD, NOW", None, 200, 200), ("*", None, 200, 200),
                ("W/NOW", None, 412, 412), ("", None, 412, 412), (None, "*", 304, 412), (None, "OLD", 200, 200),
                (None, "OLD,W/NOW", 304, 412), ("NOW", "NOW", 304, 412), ("OLD", "OLD", 412, 412)):
            now = self.put(KEY).headers["ETag"]
            headers = {name: text.replace("NOW", now).replace("OLD", first.headers["ETag"])
                       for name, text in (("If_Match", match), ("If_None_Match", none_match)) if text is not None}
            self.assertEqual(self.door.get(KEY, **headers).status, reading, headers)
            answer = self.put(KEY, **headers)
            self.assertEqual((answer.status, answer.headers["ETag"] == now), (changing, changing == 412), headers)
        in_json = self.door.get(KEY, Accept="application/json")
        self.assertEqual(self.door.get(KEY, If_None_Match=in_json.headers["ETag"]).status, 200)
        self.assertEqual(self.door.ask("DELETE", KEY, If_Match=in_json.headers["ETag"]).status, 200)
        self.refuse(self.door.get(KEY), 404, "ENOENT")
        return first.headers["ETag"]

    def check_renames(self):
        self.refuse(self.door.ask("POST", KEY + "?to=b"), 404, "ENOENT")
        other = self.put(LOG + "/keys/b").headers["ETag"]
        own = self.put(KEY, b"moved").headers["ETag"]
        self.refuse(self.door.ask("POST", KEY + "?to=b&replace=false"), 409, "EEXIST")
        self.refuse(self.door.ask("POST", KEY + "?to=b", If_Match=other), 412, "EEXIST")
        self.refuse(self.door.ask("POST", KEY + "?to=a"), 400, "EINVAL")
        self.refuse(self.door.post(KEY + "?to=b", b"", "text/plain", User_Agent="Mozilla/5.0"), 415, "EINVAL")
        self.assertEqual(self.door.ask("POST", KEY + "?to=b", If_Match=own).status, 200)
        self.assertEqual(self.door.ask("POST", LOG + "/keys/b?to=c&replace=false").status, 200)
        self.assertEqual((self.names(), self.door.get(LOG + "/keys/c").body), ([[b"c"]], b"moved"))

    def check_rights(self):
        """A refusal by a condition would tell a producer what it may not read."""
        for grants, status in (["produce"], 403), (["consume"], 403), (["produce", "consume"], 200):
            token = self.door.post("/v1/tokens", json.dumps({"name": "-".join(grants), "grants": grants}),
                                   "application/json").json["token"]
            for headers in {"If_Match": "*"}, {"If_None_Match": '"none"'}:
                self.assertEqual(self.put(LOG + "/keys/c", Authorization="Bearer " + token, **headers).status, status)
            self.assertEqual(self.put(LOG + "/keys/c?upsert=true", Authorization="Bearer " + token).status, status)

    def count(self):
        for _ in range(10):
            status = 412
            while status == 412:
                found = self.door.get(KEY)
                status = self.put(KEY, str(int(found.body) + 1), If_Match=found.headers["ETag"]).status
            self.assertEqual((status, self.put(LOG + "/keys/c", If_Match="*").status), (200, 200))

    def test_a_change_happens_only_if_its_condition_holds(self):
        first = self.check_conditions()
        self.check_renames()
        self.check_rights()
        self.put(KEY, "0")
        together(*[self.count] * 4)
        self.assertEqual(self.door.get(KEY).body, b"40")
        self.assertIn("/compact", self.door.ask("DELETE", LOG).json["error"]["advice"])
        self.put(LOG + "/compact", "false")
        self.door.remove_log("cfg")
        self.create()
        self.assertEqual(self.put(KEY).json, {"version": 0})
        self.refuse(self.put(KEY, If_Match=first), 412, "EEXIST")

    def test_only_an_upsert_says_that_it_created_the_key(self):
        self.assertEqual(self.put(LOG + "/keys/plain").status, 200)
        self.assertEqual([self.put(KEY + "?upsert=true", value).status for value in "12"], [201, 200])
        self.assertEqual(self.door.get(KEY).body, b"2")
        self.door.ask("DELETE", KEY)
        self.assertEqual(self.put(KEY + "?upsert=yes").status, 201)
        self.refuse(self.put("/v1/logs/log/keys/job?upsert=true"), 409, "EMEDIUMTYPE")

    def test_settings_take_the_forms_that_people_type(self):
        for path in LOG, "/v1/topics/cfg":
            for word, value in ("yes\n", True), ("OFF", False), ("1", True), ("no", False):
                self.assertEqual(self.put(path + "/whole_parts", word).status, 200)
                self.assertIs(self.door.get(LOG + "/whole_parts").json, value)
        self.door.ask("PATCH", LOG + "/retention", '{"bytes":"50MiB","seconds":"7d"}')
        self.assertEqual(self.door.get(LOG + "/retention").json, {"bytes": 50 << 20, "seconds": 604800})
        token = self.door.post("/v1/tokens", '{"name":"a","grants":["read"],"seconds":"1h"}', "application/json").json
        self.assertEqual(token["until"] - token["created"], 3600)
        self.put(KEY, "a", Clog_Newline="on")
        self.assertEqual(self.door.get(KEY + "?stale=no").headers["Clog-Newline"], "true")

    def check_a_plain_log(self):
        self.assertEqual(self.put("/v1/logs/log/keys/job", b"work").json, {"version": 0})
        self.assertEqual(self.door.get("/v1/logs/log/records/0").headers["Clog-Key"], "job")
        for answer in (self.door.get("/v1/logs/log/keys/job"), self.door.get("/v1/logs/log/keys"),
                       self.put("/v1/logs/log/keys/job", If_None_Match="*"),
                       self.door.ask("POST", "/v1/logs/log/compaction")):
            self.refuse(answer, 409, "EMEDIUMTYPE")
        self.assertNotIn("compact", self.door.get("/v1/logs/log").json)

    def test_a_pass_keeps_current_values_and_refusals_say_what_to_do(self):
        self.check_a_plain_log()
        tags = [self.put(f"{LOG}/keys/{key}", key * 3).headers["ETag"] for key in "aaabbc"]
        self.assertEqual(self.door.ask("POST", LOG + "/compaction?below=2&wait=0").json["cut"], 2)
        self.assertEqual(self.door.ask("POST", LOG + "/compaction").json,
                         {"done": True, "cut": 5, "kept_records": 2, "kept_bytes": 6})
        shown = {"compact": True, "expire_keys": False, "kept_records": 2, "start_offset": 0, "first_offset": 5}
        self.assertLessEqual(shown.items(), self.door.get(LOG).json.items())
        self.assertEqual(self.put(KEY, If_Match=tags[2]).status, 200)
        for answer, status, advice in ((self.door.post(LOG + "/records", b"x"), 400, "Clog-Key"),
                                       (self.door.post(LOG + "/lines", b"x\n"), 400, "Clog-Key"),
                                       (self.door.ask("DELETE", LOG + "/records?below=6"), 403, "/expire_keys")):
            self.assertEqual(answer.status, status)
            self.assertIn("compacted", answer.json["error"]["message"])
            self.assertIn(advice, answer.json["error"]["advice"])
        self.put(LOG + "/expire_keys", "true")
        self.assertEqual(self.door.ask("DELETE", LOG + "/records?below=6").status, 200)
        self.assertEqual(self.names(), [[b"a"]])


if __name__ == "__main__":
    member.main()
