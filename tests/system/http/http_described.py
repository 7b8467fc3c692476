"""docs/openapi.yaml says what the server does: each path and method that it has is there, no other is, and all answers have
the shape, the type and the status that it tells."""

import json
import os
import random
import subprocess

import yaml

import search_path  # noqa: F401
import member
from http_client import Door, Events, encode
from service_tables import LOG_FLAGS

DESCRIPTION = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../..", "docs", "openapi.yaml")
METHODS = ("GET", "HEAD", "POST", "PUT", "DELETE", "PATCH")


class Judging:
    """Compares answers with self.description."""

    def resolve(self, node):
        while "$ref" in node:
            found = self.description
            for part in node["$ref"].removeprefix("#/").split("/"):
                found = found[part]
            node = found
        return node

    def check(self, schema, value, where):
        """The value is what the schema says, and has nothing that it does not say, even if it allows more."""
        schema = self.resolve(schema)
        if value is None:
            self.assertTrue(schema.get("nullable"), where)
            return
        types = {"object": dict, "array": list, "string": str, "integer": int, "boolean": bool,
                 "number": int if type(value) is int else float}
        self.assertIs(type(value), types[schema["type"]], where)
        if schema["type"] == "object":
            self.assertEqual(set(schema.get("required", ())) - set(value), set(), where)
            self.assertEqual(set(value) - set(schema.get("properties", ())), set(), f"{where} tells what is not described")
            for name, part in value.items():
                self.check(schema["properties"][name], part, f"{where}.{name}")
        elif schema["type"] == "array":
            for part in value:
                self.check(schema["items"], part, where + "[]")
        elif "enum" in schema:
            self.assertIn(value, schema["enum"], where)
        elif schema["type"] == "integer":
            self.assertGreaterEqual(value, schema.get("minimum", 0), where)

    def judge(self, path, method, answer, lines=False):
        """An answer is one of those that are described."""
        responses = self.description["paths"][path][method.lower()]["responses"]
        response = self.resolve(responses.get(str(answer.status), responses.get("default", {})))
        where = f"{method} {path} {answer.status}"
        self.assertTrue(response, f"{where} is not described")
        for name, header in response.get("headers", {}).items():
            lasts = name == "Last-Modified" and "{log}" not in path and member.LOG == "log"
            if self.resolve(header).get("required", True) or lasts:
                self.assertIn(name, answer.headers, where)
        if "content" not in response:
            self.assertEqual(answer.body, b"", where)
            return
        kind = answer.headers["Content-Type"].split(";")[0]
        self.assertIn(kind, response["content"], where)
        if kind == "application/json":
            self.check(response["content"][kind]["schema"], answer.json, where)
        for line in answer.body.splitlines() if lines else ():
            self.check(response["content"][kind]["schema"], json.loads(line), where)


class Described(member.MemberTest, Judging):
    """One member, asked for all that is described."""

    def new_member(self, name="one", *options):
        self.address = f"127.{random.randint(1, 254)}.{random.randint(0, 254)}.1:7480"
        self.door = Door(self.address)
        return super().new_member(name, "--http", self.address, *options)

    def setUp(self):
        super().setUp()
        with open(DESCRIPTION, encoding="utf-8") as file:
            self.description = yaml.load(file, yaml.CSafeLoader)

    def test_answers_are_as_they_are_described(self):
        record = json.dumps({"record": {"value": encode(b"data")}})
        self.judge("/", "POST", self.door.post("/", record, "application/json"))
        self.judge("/", "GET", self.door.ask("GET", "/", '{"offset":0}'))
        self.judge("/", "GET", self.door.ask("GET", "/", '{"offset":7}'))
        self.judge("/v1/records", "POST", self.door.post("/v1/records", b"data"))
        self.judge("/v1/records", "POST", self.door.post("/v1/records", b"data", Clog_Expected_Offset="0"))
        self.judge("/v1/lines", "POST", self.door.post("/v1/lines", b"a\nb", "text/plain"))
        self.judge("/v1/records", "GET", self.door.get("/v1/records"), lines=True)
        self.judge("/v1/records", "GET", self.door.get("/v1/records", Accept="application/octet-stream"))
        one = self.door.get("/v1/records/0")
        self.judge("/v1/records/{offset}", "GET", one)
        self.judge("/v1/records/{offset}", "GET", self.door.get("/v1/records/0", If_None_Match=one.headers["ETag"]))
        self.judge("/v1/records/{offset}", "GET", self.door.get("/v1/records/0", Accept="application/json"))
        self.judge("/v1/records/{offset}", "GET", self.door.get("/v1/records/9"))
        for path in ("/v1/members", "/v1/status", "/v1/history", "/metrics", "/livez", "/readyz", "/ui",
                     "/v1/retention", "/v1/tokens", "/v1/dead-letters"):
            self.judge(path, "GET", self.door.get(path))
        for method, body in ("GET", None), ("PUT", "1"), ("PUT", "0"):
            self.judge("/v1/level", method, self.door.ask(method, "/v1/level", body))
        self.judge("/v1/acl", "GET", self.door.get("/v1/acl"))
        kept = json.dumps({"bytes": 1 << 30, "seconds": 0})
        for method in "PUT", "PATCH":
            self.judge("/v1/retention", method, self.door.ask(method, "/v1/retention", kept, Content_Type="application/json"))
        token = json.dumps({"name": "ci", "grants": ["produce"], "seconds": 60})
        for _ in ("it is made", "there is one"):
            self.judge("/v1/tokens", "POST", self.door.post("/v1/tokens", token, "application/json"))
        self.judge("/v1/tokens", "GET", self.door.get("/v1/tokens"))
        self.judge("/v1/tokens/{name}", "DELETE", self.door.ask("DELETE", "/v1/tokens/ci"))
        self.judge("/v1/acl", "PUT", self.door.ask("PUT", "/v1/acl", "p, cert:ann, *, consume\n"))
        self.judge("/v1/acl", "GET", self.door.get("/v1/acl"))
        self.judge("/v1/acl", "DELETE", self.door.ask("DELETE", "/v1/acl"))
        self.judge("/v1/records", "DELETE", self.door.ask("DELETE", "/v1/records?below=1"))
        self.door.post("/v1/records", b"data")
        events = Events(self.door, "/v1/tail?from=1")
        content = self.description["paths"]["/v1/tail"]["get"]["responses"]["200"]["content"]
        self.assertEqual([events.answer.headers["Content-Type"]], list(content))
        self.check(content["text/event-stream"]["schema"], json.loads(events.next()["data"]), "an event")
        events.close()

    def test_answers_about_topics_are_as_they_are_described(self):
        topic, group = "/v1/topics/{topic}", "/v1/topics/{topic}/groups/{reader}"
        for method, path, body, status in (
                ("GET", topic, None, 404), ("PUT", topic + "?partitions=2", None, 200),
                ("PUT", "/v1/logs/{log}/readers/{reader}", None, 201), ("GET", "/v1/topics", None, 200),
                ("GET", topic, None, 200), ("GET", "/v1/groups", None, 200), ("GET", topic + "/groups", None, 200),
                ("GET", group, None, 200), ("PUT", topic + "/retention", '{"bytes":0,"seconds":9000}', 200),
                ("PUT", topic + "/compact", "true", 200), ("PUT", topic + "/expire_keys", "true", 200),
                ("PUT", topic + "/append_time", "false", 200),
                ("GET", topic, None, 200),
                ("PUT", topic + "/whole_parts", "true", 200), ("PUT", group + "/offset", "7", 400),
                ("PUT", group + "/offset", "end", 200), ("PUT", group + "/keep", "true", 200),
                ("PUT", group + "/paused", "true", 200), ("DELETE", group, None, 200),
                ("DELETE", topic + "/records", None, 400), ("DELETE", topic + "/records?force=true", None, 200),
                ("DELETE", topic, None, 200)):
            answer = self.door.ask(method, path.format(topic="t", log="t", reader="g"), body)
            self.assertEqual(answer.status, status, (method, path, answer.body))
            self.judge(path.split("?")[0], method, answer)

    def test_answers_about_logs_are_as_they_are_described(self):
        for method, rest, body, status in (
                ("PUT", "", None, 201), ("PUT", "", None, 409), ("POST", "/records", '[""]', 201), ("GET", "", None, 200),
                ("GET", "/records", None, 200), ("GET", "/records/{offset}", None, 200), ("GET", "/retention", None, 200),
                ("PUT", "/retention", '{"bytes":0,"seconds":0}', 200), ("DELETE", "/records?below=1", None, 200),
                ("PATCH", "/retention", '{"seconds":60}', 200), ("PATCH", "/retention", '{"seconds":null}', 200),
                ("PUT", "/compact", "true", 200), ("GET", "/compact", None, 200), ("PUT", "/keys/{key}", "1", 200),
                ("GET", "/keys/{key}", None, 200), ("POST", "/keys/{key}?to=b", None, 200), ("GET", "/keys", None, 200),
                ("DELETE", "/keys/{key}", None, 200), ("POST", "/compaction", None, 200), ("GET", "/locks", None, 200),
                ("PUT", "/expire_keys", "true", 200), ("GET", "/expire_keys", None, 200),
                ("PUT", "/append_time", "false", 200), ("GET", "/append_time", None, 200),
                ("DELETE", "/records?below=5", None, 200), ("DELETE", "", None, 200)):
            answer = self.door.ask(method, "/v1/logs/shop" + rest.format(offset=0, key="a"), body,
                                   Content_Type="application/json")
            self.assertEqual(answer.status, status, answer.body)
            self.judge("/v1/logs/{log}" + rest.partition("?")[0], method, answer)
            self.judge("/v1/logs", "GET", self.door.get("/v1/logs"))

    def test_answers_about_flags_are_as_they_are_described(self):
        self.door.ask("PUT", "/v1/logs/shop")
        for flag in LOG_FLAGS:
            for method, path, body in (("PUT", "/v1/logs/{log}/", "true"), ("GET", "/v1/logs/{log}/", None),
                                       ("PUT", "/v1/topics/{topic}/", "false")):
                answer = self.door.ask(method, path.format(log="shop", topic="shop") + flag, body)
                self.assertEqual(answer.status, 200, (method, path, flag, answer.body))
                self.judge(path + flag, method, answer)

    def test_answers_about_readers_are_as_they_are_described(self):
        self.door.post("/v1/logs/log/records", b"data")
        self.door.ask("PUT", "/v1/logs/failed")
        one, receipt = "/readers/{reader}", ""
        for method, rest, body, status in (
                ("PUT", one, None, 201), ("GET", one, None, 200), ("GET", "/readers", None, 200),
                ("POST", one + "/next", None, 200), ("POST", one + "/next?wait=0&ack={ack}", None, 204),
                ("POST", one + "/release?ack={ack}", None, 200), ("PUT", one + "/offset", "0", 200),
                ("GET", one + "/offset", None, 200), ("PUT", one + "/keep", "true", 200), ("GET", one + "/keep", None, 200),
                ("PUT", "/whole_parts", "true", 200), ("GET", "/whole_parts", None, 200),
                ("PUT", one + "/delivery", "in_flight=2", 200), ("GET", one + "/delivery", None, 200),
                ("PATCH", one + "/delivery", "retry=1s delay=1s", 200), ("GET", one + "/delivery", None, 200),
                ("PATCH", one + "/delivery", '{"retry_ms":0,"delay_ms":null}', 200),
                ("POST", one + "/take", None, 200), ("POST", one + "/fail?receipt={ack}", None, 204),
                ("POST", one + "/take", None, 200), ("POST", one + "/release?receipt={ack}", None, 204),
                ("POST", one + "/take", None, 200), ("GET", one + "/failing", None, 200),
                ("POST", one + "/retry?receipt={ack}", '{"pause_ms":0,"reason":"no"}', 204),
                ("POST", one + "/take", None, 200),
                ("POST", one + "/release?receipt={ack}", '{"pause_ms":600000,"reason":"later"}', 204),
                ("GET", one + "/waiting?from=0&limit=1", None, 200), ("POST", one + "/wake", '"all"', 200),
                ("POST", one + "/wake", "0", 200),
                ("GET", one + "/failing", None, 200), ("PUT", one + "/paused", "false", 200),
                ("GET", one + "/paused", None, 200),
                ("POST", one + "/take", None, 200), ("GET", one + "/holders", None, 200),
                ("GET", one + "/outcomes", None, 200), ("GET", one + "/handled?from=0", None, 200),
                ("POST", one + "/working?receipt={ack}", None, 204), ("POST", one + "/ok?receipt={ack}", None, 204),
                ("POST", one + "/skip", "0", 200),
                ("POST", one + "/take?wait=0", None, 204), ("GET", one + "/skipped", None, 200),
                ("POST", one + "/redrive", '{"dead_letter":"failed"}', 200), ("DELETE", one, None, 200)):
            answer = self.door.ask(method, "/v1/logs/log" + rest.format(reader="r", ack=receipt), body)
            self.assertEqual(answer.status, status, answer.body)
            self.judge("/v1/logs/{log}" + rest.partition("?")[0], method, answer, lines="/take" not in rest)
            self.judge("/v1/queues", "GET", self.door.get("/v1/queues"))
            receipt = answer.headers["Clog-Receipt"] or receipt

    def test_the_description_is_valid(self):
        validator = os.path.join(os.path.dirname(DESCRIPTION), "../tests/node/node_modules/.bin/validate-api")
        command = ["/usr/bin/env", "node", validator, DESCRIPTION]
        said = subprocess.run(command, capture_output=True, timeout=60, check=False)
        self.assertEqual(said.returncode, 0, said.stdout.decode() + said.stderr.decode())

    def test_paths_and_methods_are_those_that_are_described(self):
        for path, described in self.description["paths"].items():
            known = {name.upper() for name in described if name != "parameters"}
            known |= {"HEAD"} & {"HEAD" for name in known if name == "GET"}
            path = path.format(offset=0, name="none", log="none", reader="none", topic="none", key="none")
            for method in METHODS:
                if method == "HEAD" or (path, method) == ("/v1/tail", "GET"):
                    continue
                status = self.door.ask(method, path).status
                self.assertEqual(status == 405, method not in known, f"{method} {path}")
            told = self.door.ask("OPTIONS", path)
            self.assertEqual({name.strip() for name in told.headers["Allow"].split(",")}, known | {"OPTIONS"}, path)


if __name__ == "__main__":
    member.main()
