"""What the tests of the dashboard share: members that serve HTTP, a browser, and ways to look at its page."""

import itertools
import os

from chromium import Browser
from cluster import ClusterTest
from http_client import Door
from wait import until

PORT = 7480
AXE = os.path.join(os.path.dirname(os.path.abspath(__file__)), "../../node/node_modules/axe-core/axe.min.js")
WIDTHS = (640, 375, 320)  # the first is also 1280 at a zoom of 200 %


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

    def press(self, *keys):
        """Presses keys, wherever the focus is."""
        steps = [{"type": kind, "value": key} for key in keys for kind in ("keyDown", "keyUp")]
        self.browser.call("POST", "/actions", {"actions": [{"type": "key", "id": "keys", "actions": steps}]})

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
        for scheme, width in (("light", 1280), ("dark", 375)):
            self.emulate(scheme, width)
            found = self.browser.run("const {violations} = await axe.run();"
                                     "return violations.map(rule => [rule.help, rule.nodes.map(node => node.html)])")
            self.assertEqual(found, [], f"{name}, {scheme}, {width} px")
        for scheme, width in itertools.product(("light", "dark"), (1280, 375)):
            self.picture(f"{name}-{width}-{scheme}", scheme, width)
        self.emulate("light", 1280)

    def picture(self, name, scheme, width):
        folder = os.environ.get("CLOG_PICTURES")
        if folder:
            self.emulate(scheme, width)
            self.emulate(scheme, width, self.browser.run("return document.documentElement.scrollHeight"))
            self.browser.shoot(os.path.join(folder, name + ".png"))
