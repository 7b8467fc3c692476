"""docs/guide/three-machines.md leads a newcomer to a cluster."""

import re
import shlex

import machines
from machines import until
from pages import text

# Produces by the page's line for confluent-kafka, and prints the outcome.
PRODUCER = """import json
from confluent_kafka import Producer
producer = {}
producer.produce("orders", "scone", on_delivery=lambda error, record: print(error or "delivered"))
producer.flush(30)
"""


class Start(machines.MachinesTest):
    page = "docs/guide/three-machines.md"

    def test_a_newcomer_gets_to_a_cluster_by_the_page_alone(self):
        # Its name is its real address, which its certificate lacks. The others' are 127.0.1.1.
        self.machines["n1"].shell("sed -i s/127.0.1.1/10.98.0.1/ /etc/hosts")
        steps, _ = self.follow("Three machines with TLS", step=self.wait_for_health)
        self.follow("A client")
        self.assertIn("started", self.follow("A mount on the client")[0].splitlines())
        token, = self.follow("The dashboard")
        self.assertEqual(self.follow("Kafka's clients"), ["tea\n"])
        self.follow("An access list")
        admin = self.machines["admin"]
        server = "clog --server n2:8400"
        self.assertIn("hello", admin.shell(f"{server} --tls alice read 0"))
        until(lambda: "p, admin" in admin.shell(f"{server} acl show"), 30, "n2 has the list")
        self.assertIn("the certificate 'alice' lacks the right 'admin'",
                      admin.shell(f"{server} --tls alice acl show", status=1))
        self.assertIn("n3", admin.shell(f"{server} status"))
        for name in ("n1", "n2", "n3"):  # followers too, and the service's user too
            until(lambda: "p, admin" in self.machines[name].shell("clog acl show"), 30, f"{name} has the list")
            self.machines[name].shell("echo local | setpriv --reuid clog --regid clog --init-groups clog append")
        self.use_the_dashboard(steps, re.search(r"^\S+$", token, re.M).group())
        self.use_a_copied_folder()
        self.advertise_wrongly()

    def use_the_dashboard(self, steps, token):
        admin = self.machines["admin"]
        address, = re.findall(r"`(https://\S+)/ui`", text(self.page))
        shown = admin.shell("openssl s_client -connect n1:8443 2> /dev/null | openssl x509 -noout -fingerprint -sha256")
        self.assertIn(f"{address}/ui  {shown.split('=')[1].replace(':', '').lower()}", steps)
        curl = f"curl -s --cacert admin/ca.pem -o page -w '%{{http_code}} ' {address}"
        bearer = f"-H 'Authorization: Bearer {token}'"
        self.assertEqual(admin.shell(f"{curl}/ui; {curl}/v1/status; {curl}/v1/status {bearer}; {curl}/v1/logs {bearer};"
                                     f"{curl}/v1/logs/new -X PUT {bearer}"), "200 401 200 200 403 ")

    def use_a_copied_folder(self):
        """At another machine and under another name, after a renewal with a new key."""
        admin, far = self.machines["admin"], self.machines["n4"]
        before = admin.shell("echo client.id=mine >> alice/java.properties; chmod 640 alice/java.properties\n"
                             "cat alice/java.properties")
        after = admin.shell("clog cert renew ca alice --new-key > renewed; cat alice/java.properties")
        self.assertEqual(re.sub("-----BEGIN.*", "", after), re.sub("-----BEGIN.*", "", before))
        for name in ("ca", "cert", "key"):
            self.assertIn("=" + admin.shell(f"cat alice/{name}.pem").replace("\n", "\\n") + "\n", after)
        self.assertEqual(admin.shell("stat -c %a alice/java.properties alice/librdkafka.json"), "640\n600\n")
        admin.shell(f"mv alice '{far.folder}/home/my keys'")
        line = re.search(r"`(Producer.*)`", text(self.page)).group(1).replace("admin", "my keys")
        self.assertEqual(far.shell(f"/usr/bin/python3 -c {shlex.quote(PRODUCER.format(line))}"), "delivered\n")
        self.assertEqual(far.shell("cd /; ~/'my keys'/kcat.sh -C -t orders -e -q"), "tea\ncoffee\nscone\n")

    def advertise_wrongly(self):
        n2 = self.machines["n2"]
        n2.shell("echo 'kafka-advertise: other:9092' >> /etc/clog/clogd.yaml; systemctl reload clogd")
        until(lambda: "event=kafka_host_uncertified address=other:9092" in n2.journal(), 30, n2.journal)
        n2.wait_for_health()  # it may be a proxy
        n2.shell("sed -i '/^kafka-advertise:/d; s/^kafka:.*/kafka: 10.98.0.2:9092/' /etc/clog/clogd.yaml\n"
                 "systemctl reload clogd")
        n2.wait_for_health("directed to 10.98.0.2:9092, but this member's certificate does not cover")
        until(lambda: "10.98.0.2:9092" in n2.shell("clog status --server local/n2"), 30, "clog status says it, too")


if __name__ == "__main__":
    machines.main()
