"""The shipped alerts about jobs, evaluated by promtool on the metrics of a real member."""

import collections
import os
import re

import yaml

import search_path  # noqa: F401
from clog_client import ADDRESS
from clog_logs import LogsTest
from http_client import Door
from member import main
from wait import until

HTTP = "127.0.0.1:7480"
RULES = os.path.abspath(os.path.join(os.path.dirname(__file__), "../../../deploy/prometheus/clog.rules.yml"))
SCRAPES = 16  # which promtool takes to be two minutes apart


class JobAlerts(LogsTest):
    def take(self, log):
        return self.door.ask("POST", f"/v1/logs/{log}/readers/r/take?wait=60").headers["Clog-Receipt"]

    def answer(self, log, receipt, word, body=""):
        path = f"/v1/logs/{log}/readers/r/{word}?receipt={receipt}"
        self.assertEqual(self.door.post(path, body, "application/json").status, 204)

    def start_job(self, log, failures):
        """Appends a job, lets it fail, and returns the receipt of its next attempt."""
        self.clog("--log", log, "append", feed=b"job")
        for _ in range(failures):
            self.answer(log, self.take(log), "retry")
        return self.take(log)

    def scrape(self, failing):
        def sample():
            found = dict(re.findall(r"^(clog_reader_\S+) (\S+)$", self.door.get("/metrics").body.decode(), re.M))
            return all(found[f'clog_reader_failing_records{{log="{log}",reader="r"}}'] == str(count)
                       for log, count in failing.items()) and found
        return until(sample)

    def test_a_far_job_neither_mutes_nor_raises_an_alert(self):
        self.member.options = ("--grpc", ADDRESS, "--http", HTTP)
        self.member.start()
        self.door = Door(HTTP)
        for log in "poisoned", "flaky":
            self.door.create_log(log)
            self.door.ask("PUT", f"/v1/logs/{log}/readers/r")
            self.clog("--log", log, *"reader delivery r in_flight=9 retry=1ms..1ms".split())
            self.answer(log, self.start_job(log, 0), "release", '{"pause_ms":"720h"}')
        self.start_job("poisoned", 3)
        series = collections.defaultdict(lambda: ["_"] * SCRAPES)
        for number in range(SCRAPES):
            # Other jobs fail once and then succeed: at every scrape, or at every other one.
            jobs = {log: self.start_job(log, 1) for log in ("flaky", "poisoned")[:1 + number % 2]}
            for name, value in self.scrape({"flaky": 1, "poisoned": 1 + number % 2}).items():
                series[name][number] = value
            for log, receipt in jobs.items():
                self.answer(log, receipt, "ok")
        alert = 'ALERTS{alertname="ClogJobsFailing",alertstate="firing",log="poisoned",reader="r",severity="warning"}'
        test = {"interval": "2m",
                "input_series": [{"series": name, "values": " ".join(values)} for name, values in series.items()],
                "promql_expr_test": [{"expr": 'ALERTS{alertstate="firing"}', "eval_time": "30m",
                                      "exp_samples": [{"labels": alert, "value": 1}]}]}
        path = self.member.folder + "/alerts.yml"
        with open(path, "w", encoding="utf-8") as file:
            yaml.safe_dump({"rule_files": [RULES], "tests": [test]}, file)
        self.run_program(["promtool", "test", "rules", path], quiet=False)


if __name__ == "__main__":
    main()
