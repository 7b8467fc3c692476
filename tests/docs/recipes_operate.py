"""An operator's recipes, in the order of a cluster's life. Each runs on what the last one left.

After each recipe every member must be healthy, take an append, and have all records that were acknowledged so far.
"""

import glob
import json
import re
import sys

import machines
from machines import until
from member import read
from pages import ROOT, blocks, text

CLUSTER = "docs/operate/cluster.md"
DISKS = "docs/operate/disks.md"
DISASTERS = "docs/operate/disasters.md"
MONITORING = "docs/operate/monitoring.md"
HEALTH = "docs/reference/health.md"
LIMIT_S = 60


def fenced(page, language, word):
    """The fenced block of a page that has a word."""
    return next(block for block in re.findall(rf"```{language}\n(.*?)\n```", text(page), re.S) if word in block)


class Operate(machines.MachinesTest):
    limit_s = 280

    def test_the_recipes_keep_a_cluster_working_through_its_life(self):
        self.found()
        for recipe in (self.service, self.serve_kafka, self.start_prometheus, self.add, self.remove, self.mount_at_boot,
                       self.monitor, self.change_the_leader, self.change_hosts, self.refuse_a_key, self.renew,
                       self.renew_a_client, self.replace_the_authority, self.restart,
                       self.lose_a_disk, self.repair_damage, self.start_an_old_copy, self.lose_power,
                       self.lose_the_majority, self.move, self.replace, self.enlarge_disks, self.fill_the_disks):
            print(recipe.__name__, file=sys.stderr)
            recipe()
            self.assert_works()

    # What the recipes are judged by

    def members_listed(self):
        lines = self.admin.shell("clog member list --json 2> /dev/null || true").splitlines()
        return {one["name"]: one for one in map(json.loads, lines)}

    def wait_for_voters(self, *names):
        def roles():
            return {name: one["role"] for name, one in self.members_listed().items()}
        until(lambda: roles() == dict.fromkeys(names, "voter"), LIMIT_S, f"the members are the voters {names}")

    def assert_works(self):
        self.wait_for_health(*(machine.name for machine in self.serving))
        for machine in self.serving:
            self.append(machine)
        for machine in self.serving:
            self.assertEqual(read(machine.path("/mnt/clog/log/stream")).decode(), self.records, machine.name)
        self.assertEqual(self.admin.shell("clog read 0.."), self.records)

    def append(self, machine):
        record = f"record {self.records.count('record')} through {machine.name}"
        machine.shell(f"echo {record} >> /mnt/clog/append")
        self.records += record + "\n"

    def count(self, event):
        return [machine.journal().count(f"event={event} ") for machine in self.serving]

    def wait_for_event(self, event, before):
        """Waits until each member has logged an event again."""
        until(lambda: all(now > then for now, then in zip(self.count(event), before)), LIMIT_S, event)

    def wait_for_trust(self, authorities):
        """Waits until every member accepts the clients of just these authorities, and no others."""
        def accepts(machine, authority):
            return self.admin.shell(f"clog --quiet cert client {authority} admin --out probe > /dev/null\n"
                                    "curl -so /dev/null -w '%{http_code}' --cacert ~/.config/clog/ca.pem --cert "
                                    f"probe/cert.pem --key probe/key.pem https://{machine.name}:8443/metrics || true")
        until(lambda: all((accepts(machine, authority) == "200") == (authority in authorities)
                          for machine in self.serving for authority in ("old-ca", "ca")), LIMIT_S, authorities)

    def query(self, expression):
        """The values that Prometheus gives."""
        answer = self.admin.shell(f"curl -sf 127.0.0.1:9090/api/v1/query --data-urlencode 'query={expression}' || true")
        return [one["value"][1] for one in json.loads(answer)["data"]["result"]] if answer else []

    def metric(self, machine, name):
        return float(re.search(rf"^{re.escape(name)} (.*)$", read(machine.path("/mnt/clog/status/metrics")).decode(),
                               re.M)[1])

    def let_lead(self, name):
        """A transfer times out while a disk stalls, so it is repeated."""
        until(lambda: "refused" not in self.admin.shell(f"clog transfer {name} || echo refused"), LIMIT_S,
              f"{name} takes over")

    def wait_for_lag(self, total):
        """Waits until the group billing has so many records left."""
        until(lambda: sum(int(read(self.n2.path(f"/mnt/clog/{log}/readers/billing/lag")))
                          for log in ("orders", "orders@1")) == total, LIMIT_S, f"billing lags by {total}")

    def consume(self, count):
        """The next records for the group billing, which commits them."""
        return self.admin.shell(f"admin/kcat.sh -q -G billing -X auto.offset.reset=earliest -c {count} orders "
                                "2> /dev/null")

    # The recipes

    def found(self):
        self.found_cluster()
        self.n1, self.n2, self.n3, self.n4, self.admin = self.machines.values()
        self.serving = [self.n1, self.n2, self.n3]
        self.wait_for_health()
        self.records = self.admin.shell("clog read 0..")
        self.admin.shell("printf 'p, admin, *, *\\np, app, log, produce\\np, app, log, consume\\n' | clog acl set -")

    def service(self):
        said, = self.follow("As a service", CLUSTER)
        self.assertRegex(said, r"(?s)^ok\n.*event=started")
        self.assertEqual(self.follow("Health", MONITORING), ["ok\n"])

    def restart(self):
        before = self.count("mount_continued")
        with open(self.n2.path("/mnt/clog/append"), "wb", buffering=0) as held:
            self.follow("Restarts", CLUSTER)
            held.write(b"by a file that stayed open\n")
        self.records += "by a file that stayed open\n"
        self.wait_for_event("mount_continued", before)

    def serve_kafka(self):
        self.admin.shell("rm ca/kafka admin/kcat.sh")
        for machine in self.serving:  # as without --kafka
            machine.shell("sed -i /^kafka:/d /etc/clog/clogd.yaml; systemctl reload clogd")
            machine.wait_for_health()
        said, = self.follow("Serving Kafka's clients", CLUSTER)
        self.assertEqual(sorted(re.findall(r"broker \d+ at (\S+)", said)), ["n1:9092", "n2:9092", "n3:9092"])
        self.admin.shell("clog log create orders; clog log create orders@1\n"
                         "for p in 0 1; do echo a | admin/kcat.sh -P -t orders -p $p; done")
        self.assertEqual(self.consume(2), "a\na\n")
        self.admin.shell("seq 2 | admin/kcat.sh -P -t orders -p 0; seq 3 | admin/kcat.sh -P -t orders -p 1")

    def start_prometheus(self):
        self.admin.shell(f"mount -t tmpfs doc /usr/share/doc; ln -s {ROOT} /usr/share/doc/clog\n"  # as in the package
                         "install -d -o prometheus /var/lib/prometheus")
        self.follow("Prometheus", MONITORING)

    def monitor(self):
        until(lambda: self.query('clog_health{state="ok"}') == ["1"] * 3, LIMIT_S, "Prometheus scrapes all members")
        self.assertIn("ClogNoLeader", self.admin.shell("curl -sf 127.0.0.1:9090/api/v1/rules"))
        said, = self.follow("Kafka", MONITORING)
        self.assertRegex(said, r"\norders +billing +5 ")
        self.assertEqual(re.findall(r"(?m)^ *\d +(\S+) +\d+ +\d+ +(\d+)$", said), [("orders", "2"), ("orders@1", "3")])
        self.assertEqual(self.query(fenced(MONITORING, "promql", "orders")), ["5"])
        self.assertEqual(len(self.query('clog_connections{interface="kafka"}')), 3)
        self.admin.shell("systemctl stop prometheus")

    def change_the_leader(self):
        """Kafka's clients carry on: the group neither rebalances nor repeats or misses a record."""
        self.let_lead("n1")
        self.admin.shell("touch consumed; admin/kcat.sh -u -G billing orders > consumed 2> group & echo $! > consumer")
        until(lambda: len(self.admin.shell("cat consumed").split()) == 5, LIMIT_S, "the group has read its backlog")
        self.follow("Changing the leader", CLUSTER)
        until(lambda: self.n2.shell("cat /mnt/clog/self/state") == "leader\n", LIMIT_S, "n2 has got its votes")
        self.admin.shell("echo later | admin/kcat.sh -P -t orders")
        until(lambda: "later" in self.admin.shell("cat consumed"), LIMIT_S, "the group follows the leader")
        self.assertEqual(sorted(self.admin.shell("cat consumed").split()), ["1", "1", "2", "2", "3", "later"])
        self.assertEqual(self.admin.shell("cat group").count("assigned:"), 1)
        self.admin.shell("kill $(cat consumer)")
        self.wait_for_lag(0)

    def add(self):
        self.follow("Adding a member", CLUSTER)
        self.serving.append(self.n4)
        self.wait_for_voters(*(machine.name for machine in self.serving))
        until(lambda: " at n4:9092" in self.admin.shell("admin/kcat.sh -L"), LIMIT_S, "n4 is a broker")

    def remove(self):
        self.follow("Removing a member", CLUSTER)
        self.serving.remove(self.n4)
        self.wait_for_voters("n1", "n2", "n3")
        self.n4.shell("systemctl is-active clogd", status=3)

    def mount_at_boot(self):
        self.follow("Mounting at boot", CLUSTER)
        self.append(self.n4)
        self.n4.shell("systemctl disable --now clog-mount@mnt-clog\n"
                      f"echo '{fenced(CLUSTER, 'text', 'fuse.clog')}' > /etc/fstab\n"
                      "mount --bind $MACHINES/bin /usr/local/bin; mount /mnt/clog")
        self.append(self.n4)
        self.assertEqual(self.n4.shell("runuser -u nobody cat /mnt/clog/log/stream; umount /mnt/clog"), self.records)

    def served(self, part=""):
        """The certificates that the members present, or a part of each."""
        return [self.admin.shell(f"openssl s_client -connect {machine.name}:8443 2> /dev/null | openssl x509 {part}")
                for machine in self.serving]

    def wait_until_served(self):
        issued = [self.admin.shell(f"cat {machine.name}/cert.pem") for machine in self.serving]
        until(lambda: self.served() == issued, LIMIT_S, "the members present their new certificates")

    def kept(self):
        """What no renewal may change."""
        return self.served("-noout -ext subjectAltName") + [
            machine.shell("cd /etc/clog; stat -c '%n %U %G %a' *; cat clogd.yaml") for machine in self.serving]

    def change_hosts(self):
        self.follow("Changing a member's hosts", CLUSTER)
        self.wait_until_served()
        self.assertIn("DNS:n1, DNS:n1.example.com", self.kept()[0])

    def refuse_a_key(self):
        """The member warns, and stays ready."""
        self.n2.shell("chmod 644 /etc/clog/key.pem")
        self.n2.wait_for_health("/etc/clog/key.pem is accessible to other users")
        self.assertIn('"certificate_refused"', self.admin.shell("clog --server n2:8400 status --json"))
        self.admin.shell("curl -fsS --cacert admin/ca.pem https://n2:8443/readyz")
        self.n2.shell("chmod 600 /etc/clog/key.pem")

    def renew(self):
        def certificates():
            return {self.admin.shell(f"cat {folder}/cert.pem") for folder in ("n1", "n2", "n3", "~/.config/clog")}
        kept, old = self.kept(), certificates()
        self.follow("Certificates", CLUSTER)
        self.assertFalse(old & certificates())
        self.wait_until_served()
        self.assertEqual(self.kept(), kept)

    def renew_a_client(self):
        """The service's user can still read the files that root has installed."""
        old = self.admin.shell("cat app/cert.pem")
        self.follow("Renewing a client's certificate", CLUSTER)
        self.assertNotEqual(self.n4.shell("cat /etc/clog/client/cert.pem"), old)
        self.assertEqual(self.n4.shell("runuser -u clog -- clog --server n1:8400 --tls /etc/clog/client read 0.."),
                         self.records)

    def replace_the_authority(self):
        kept, keys = self.kept(), self.served("-noout -pubkey")
        steps = iter([lambda: self.wait_for_trust(["old-ca", "ca"]), self.wait_until_served,
                      lambda: self.wait_for_trust(["ca"])])
        self.follow("Replacing the authority", CLUSTER, lambda: (next(steps)(), self.assert_works()))
        self.assertEqual(self.kept(), kept)
        self.assertFalse(set(keys) & set(self.served("-noout -pubkey")))
        self.admin.shell("for n in n1 n2 n3 admin; do cmp ca/ca.pem $n/ca.pem; done")
        self.assertIn("n3:9092", self.admin.shell("admin/kcat.sh -L"))

    def lose_a_disk(self):
        old = self.members_listed()["n2"]["id"]
        self.follow("Lost disk", DISASTERS)
        until(lambda: self.members_listed().get("n2", {"id": old})["id"] != old, LIMIT_S, "n2 has a new id")
        self.wait_for_voters("n1", "n2", "n3")

    def repair_damage(self):
        self.follow("Damage", DISKS)
        self.n2.shell("systemctl stop clogd")  # or the scrub may repair the damage before verify sees it
        store = sorted(glob.glob(self.n2.path("/var/lib/clog/log/*.store")))[0]
        with open(store, "r+b") as file:
            file.seek(file.read(1 << 20).index(b"record 0 "))
            file.write(b"X")
        with self.assertRaisesRegex(AssertionError, r"(?s)ended with 1: .*damaged"):
            self.follow("Damage", DISKS)
        self.n2.shell("systemctl start clogd; cat /mnt/clog/log/stream || true")
        until(lambda: "event=log_mended" in self.n2.journal(), LIMIT_S, "n2 repairs the record")
        self.follow("Damage", DISKS)

    def start_an_old_copy(self):
        self.n3.shell("systemctl stop clogd; cp -a /var/lib/clog /var/lib/copy; systemctl start clogd")
        self.assert_works()
        self.n3.shell("systemctl stop clogd")
        self.n1.wait_for_health(re.search(r'"(the voter n3 .*?)"', text(HEALTH))[1])
        self.n3.shell("rm -r /var/lib/clog; mv /var/lib/copy /var/lib/clog; systemctl start clogd")
        until(lambda: re.search(r"(?s)event=probation .*event=probation_over", self.n3.journal()), LIMIT_S, "probation")

    def lose_power(self):
        """It also shows that the members start with the certificates that the recipes have left."""
        for machine in self.serving:
            machine.cut_power()
        for machine in reversed(self.serving):
            machine.shell("systemctl start clogd")

    def lose_the_majority(self):
        self.admin.shell("echo unread | admin/kcat.sh -P -t orders")
        self.let_lead("n2")
        self.n1.cut_power()
        self.n3.cut_power()
        self.n2.wait_for_health("the cluster has no leader")
        self.assertEqual(self.n2.shell("cat /mnt/clog/log/stream"), self.records)
        steps = iter([lambda: None, lambda: self.append(self.n2), lambda: self.wait_for_voters("n1", "n2", "n3")])
        shown, *_ = self.follow("Lost majority", DISASTERS, lambda: next(steps)())
        self.assertRegex(shown, r"last term +\d+\nlast entry +\d+")
        self.assertIn("p, app, log, produce", self.admin.shell("clog acl show"))
        self.assertIn("prometheus", self.admin.shell("clog token list"))
        self.assertEqual(self.consume(1), "unread\n")

    def move(self):
        old = self.members_listed()["n3"]["id"]
        self.follow("Moving a member", CLUSTER)
        self.serving[2] = self.n4
        until(lambda: (old, "n4:7400") in [(one["id"], one["address"]) for one in self.members_listed().values()],
              LIMIT_S, "the same member has a new address")
        until(lambda: " at n4:9092" in self.admin.shell("admin/kcat.sh -L 2> /dev/null"), LIMIT_S, "n3 advertises it")
        self.assertEqual(self.admin.shell("clog --server n4:8400 read 0.."), self.records)

    def replace(self):
        """The machine to which n3 has moved dies, and a new one with its name becomes the member n4."""
        self.n4.cut_power()
        self.serving.remove(self.n4)
        self.n4.shell("umount -l /mnt/clog; rm -r /var/lib/clog /etc/clog/*")
        self.n1.wait_for_health("the voter n3 cannot be reached")
        self.follow("Replacing a member", CLUSTER)
        self.wait_for_voters("n1", "n2")
        self.add()

    def enlarge_disks(self):
        """The new disks of n1 and n2 are as small as the page allows, for the next recipe."""
        said, = self.follow("Disk space", DISKS)
        self.assertRegex(said, r"\nlog .* bytes=10737418240 age=604800s")
        self.assertRegex(said, r"\norders@1 .* bytes=10737418240 age=604800s")
        self.assertEqual(self.follow("Compression", DISKS), ["zstd\n"])
        self.follow("Caps", DISKS)
        until(lambda: "cap=20GiB" in self.n1.shell("cat /mnt/clog/log/retention"), LIMIT_S, "the log has the cap")
        for machine in (self.n1, self.n2):
            machine.shell("mkdir /mnt/ssd; mount -t tmpfs -o size=400M,mode=755 ssd /mnt/ssd")
        self.follow("A larger disk", DISKS)
        self.n2.shell(blocks(DISKS, "A larger disk")[0][1])
        for machine in (self.n1, self.n2):
            until(lambda: re.search(r"(?s)data=/mnt/ssd/clog.*event=probation_over", machine.journal()), LIMIT_S,
                  machine.journal)

    def fill_the_disks(self):
        def refusals():
            return sum(self.metric(machine, 'clog_append_errors_total{reason="disk_full"}') for machine in self.serving)
        self.admin.shell("echo waiting | admin/kcat.sh -P -t orders; clog log create bulk")
        self.let_lead("n4")
        self.assertIn("No space left", self.n4.shell("dd if=/dev/zero of=/mnt/clog/bulk/append bs=1000000", status=1))
        self.n4.wait_for_health("out of disk space on this member, or on a majority")
        self.assertEqual(self.consume(1), "waiting\n")
        self.wait_for_lag(0)
        before = refusals()
        self.admin.shell("head -c 900000 /dev/zero > big; touch producer\n"
                         "admin/kcat.sh -P -t orders -p 0 -d msg big 2> producer &")
        until(lambda: "Disk error" in self.admin.shell("cat producer"), LIMIT_S, "the producer is refused")
        self.assertGreater(refusals(), before)
        self.follow("Full disk", DISKS)
        self.wait_for_lag(1)  # the producer's retry has succeeded


if __name__ == "__main__":
    machines.main()
