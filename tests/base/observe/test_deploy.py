"""deploy/ fits the metrics that there are, and its alerts do what their tests say."""

import json
import os
import re
import subprocess
import sys
import tempfile
import unittest

import yaml

ROOT = os.path.realpath(os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "..", ".."))
sys.path += [os.path.join(ROOT, "docs"), os.path.join(ROOT, "tests", "docs")]
import events  # noqa: E402
from pages import headings  # noqa: E402


def text(path):
    """A file of deploy/."""
    with open(os.path.join(ROOT, "deploy", path), encoding="utf-8") as file:
        return file.read()


def alerts():
    return [rule for group in yaml.safe_load(text("prometheus/clog.rules.yml"))["groups"] for rule in group["rules"]]


def panels():
    """The dashboard's expressions, by the titles of their panels."""
    return [(panel["title"], target["expr"].replace("$__rate_interval", "1m"))
            for panel in json.loads(text("grafana/clog.json"))["panels"] for target in panel.get("targets", [])]


class Deploy(unittest.TestCase):
    def promtool(self, *arguments):
        done = subprocess.run(["promtool", *arguments], cwd=os.path.join(ROOT, "deploy", "prometheus"),
                              capture_output=True, text=True, check=False,
                              env=os.environ | {"GOGC": "1000", "GOMAXPROCS": "1"})  # it needs less processor time so
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)

    def test_the_example_can_be_read(self):
        self.promtool("check", "config", "--syntax-only", "prometheus.yml")

    def test_each_alert_fires_when_it_should(self):
        self.promtool("test", "rules", "clog.tests.yml")
        tested = set(re.findall(r'alertname="(\w+)"|alertname: (\w+)', text("prometheus/clog.tests.yml")))
        self.assertEqual({first or second for first, second in tested}, {alert["alert"] for alert in alerts()})

    def test_each_panel_asks_what_can_be_asked(self):
        rules = [{"record": f"panel:{i}", "expr": expression} for i, (_, expression) in enumerate(panels())]
        self.assertGreater(len(rules), 20)
        with tempfile.NamedTemporaryFile("w", suffix=".yml") as file:
            yaml.safe_dump({"groups": [{"name": "panels", "rules": rules}]}, file)
            file.flush()
            self.promtool("check", "rules", file.name)

    def test_metrics_are_those_that_members_tell(self):
        known = {metric.name: metric for metric in events.metrics()}
        asked = panels() + [(alert["alert"], alert["expr"]) for alert in alerts()]
        for title, expression in asked:
            for name, matchers in re.findall(r"\b((?:clog|process)_\w+)(\{[^}]*\})?", expression):
                with self.subTest(title=title, metric=name):
                    base = re.sub(r"_(bucket|sum|count)$", "", name)
                    self.assertIn(base, known)
                    self.assertEqual(base != name, known[base].kind == "histogram")
                    labels = set(re.findall(r"(\w+)[=!]", matchers)) - {"cluster", "job"}
                    self.assertLessEqual(labels, set(known[base].labels))

    def test_alerts_name_sections_of_the_manual(self):
        for alert in alerts():
            with self.subTest(alert=alert["alert"]):
                page, _, section = alert["annotations"]["manual"].partition("#")
                self.assertTrue(os.path.exists(os.path.join(ROOT, page)))
                self.assertTrue(not section or section in headings(page), f"{page} has no section {section}")


if __name__ == "__main__":
    unittest.main(verbosity=2)
