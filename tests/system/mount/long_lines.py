"""Lines that are too long for a record, in each mode and by each way in; and input that is not lines of text."""

import base64
import gzip
import json

import search_path  # noqa: F401
from backup import AllInterfacesTest
from http_client import Door
from member import main, read
from users import write

MOST = 1_044_480
# The longest line that fits, the shortest that does not, and one with a character across the first border.
RECORDS = [b'{}\n', b'["' + b"x" * (MOST - 5) + b'"]\n', b'["' + b"x" * (MOST - 4) + b'"]', b"\n",
           b'["' + b"x" * (MOST - 3), "\u20ac".encode() + b"x" * (MOST - 3), b'"]\n', b"[]\n"]
TEXT = b"".join(RECORDS)


class LinesTest(AllInterfacesTest):
    count = 1

    def post(self, body=TEXT, kind="text/plain", log="log", **headers):
        return Door(self.net + ".1:7480").post(f"/v1/logs/{log}/lines", body, kind, **headers)


class Refuse(LinesTest):
    def test_a_refused_batch_is_reported_once_with_its_remedy(self):
        self.assertEqual(self.post().status, 413)
        self.assertEqual(self.post(gzip.compress(TEXT), Content_Encoding="gzip").status, 413)
        self.assertEqual(self.next(), 0)
        self.clog("append", "--lines", feed=TEXT, status=1)
        self.assertRegex(self.complaint, "2 lines were appended.*--split")
        self.assertEqual(self.member.stop(), 0)
        self.assertEqual(self.member.told().count("event=lines_refused"), 1)
        self.assertRegex(self.member.told(), "lines_refused log=log address=127.* status=413 .*line 3 .*--long-lines")


class Formats(LinesTest):
    def test_http_refuses_what_is_not_text_and_clog_warns(self):
        for data, name in (gzip.compress(b"a\nb\n", mtime=0), "gzip"), ("a\nb".encode("utf-16"), "UTF-16"):
            before = self.next()
            self.assertEqual((self.post(data).status, self.next()), (415, before))
            self.clog("append", "--lines", feed=data)
            self.assertEqual(self.complaint.count("looks like " + name), 1)
            self.assertEqual(b"".join(read(self.member.path("records", str(offset)))
                                      for offset in range(before, self.next())), data)

    def test_only_http_adds_a_last_newline(self):
        self.post(b"a")
        self.clog("append", "--lines", feed=b"b")
        self.assertNotIn("looks like", self.complaint)
        write(self.member.path("log/lines"), b"c")
        self.assertEqual([read(self.member.path("records", offset)) for offset in "012"], [b"a\n", b"b", b"c"])


class Split(LinesTest):
    def add_member(self, number, *more):
        return super().add_member(number, "--long-lines", "split", *more)

    def test_all_ways_make_the_same_records(self):
        ways = [self.post, lambda: self.post(TEXT[:-1]), lambda: self.post(kind="application/json"),
                lambda: self.post(gzip.compress(TEXT), Content_Encoding="gzip"),
                lambda: self.shell("cat > mnt/log/lines", feed=TEXT),
                lambda: self.clog("append", "--lines", "--split", feed=TEXT),
                lambda: self.clog("append", "--lines", "--split", "--key", "k", feed=TEXT)]
        for way in ways:
            way()
        self.assert_log(RECORDS * len(ways))

    def test_pieces_have_the_attributes_and_a_repeat_adds_nothing(self):
        self.assertEqual([self.post(Clog_Expected_Offset="0", Clog_Key="k").status for _ in range(2)], [201, 412])
        rows = map(json.loads, self.clog("read", "0..", "--json").splitlines())
        self.assertEqual([base64.b64decode(row["key"]) for row in rows], [b"k"] * len(RECORDS))

    def test_pieces_do_not_count_as_lines(self):
        self.assertEqual(self.post(TEXT + b"\n" * (262_144 - 5)).json["count"], 262_144 + 3)

    def test_a_body_beyond_the_limit_is_reported(self):
        self.assertEqual(self.post(gzip.compress(b"x" * (13 << 20)), Content_Encoding="gzip").status, 413)
        self.assert_told(self.member, 'status=413 reason="the request body is too large after decompression')

    def test_no_piece_becomes_the_value_of_a_key(self):
        line = b"x" * MOST + b"\n"
        self.clog("log", "create", "cfg", "--compact")
        self.assertEqual(self.post(line, log="cfg", Clog_Key="k").status, 413)
        self.clog("--log", "cfg", "append", "--lines", "--split", "--key", "k", feed=line, status=1)
        self.assertEqual(read(self.member.path("cfg/next")), b"0\n")


if __name__ == "__main__":
    main()
