"""The objects of deploy/kubernetes, rehearsed: what happens to pods happens to processes (pods.py) while clients append
through the Service.

    rehearsal.py BUILD

runs itself in mount, network and process namespaces of its own, which the kernel takes down with it.
"""

import base64
import glob
import http.client
import json
import os
import random
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import unittest

import manifests
from manifests import run
from pods import NODE, Cluster, until

import jwt  # of tests/system, which pods puts on the path

SPACE = "/mnt"  # a disk in memory goes there
WRITERS = 4
ACCOUNT = "system:serviceaccount:clog:default"


class Client:
    """Appends through the Service, with a connection for each record, until it is stopped."""

    def __init__(self, cluster, number):
        self.cluster, self.number = cluster, number
        self.written = {}   # offset: record
        self.failed = []    # (record, why)
        self.longest_s = 0  # that an append took
        self.stopping = False
        secret = f"{cluster.folder}/secrets/clog-ops-tls"
        self.context = ssl.create_default_context(cafile=secret + "/ca.crt")
        self.context.load_cert_chain(secret + "/tls.crt", secret + "/tls.key")
        self.dice = random.Random(number)
        self.thread = threading.Thread(target=self.write, daemon=True)
        self.thread.start()

    def connect(self, address):
        """To a member, whose certificate has the Service's name."""
        connection = http.client.HTTPSConnection("clog.clog.svc", 8443, timeout=5, context=self.context)
        connection._create_connection = lambda _, *more: socket.create_connection((address, 8443), *more)
        return connection

    def write(self):
        """One after the other."""
        while not self.stopping:
            record = f"{self.number} {len(self.written) + len(self.failed)}"
            address = self.dice.choice(until(self.cluster.endpoints, 60, "a pod is ready"))
            connection, begun = self.connect(address), time.monotonic()
            try:
                connection.request("POST", "/v1/records", record, {"Content-Type": "application/octet-stream"})
                answer = connection.getresponse()
                text = answer.read()
                if answer.status != 201:
                    raise OSError(f"{answer.status} {text}")
                self.written[json.loads(text)["offset"]] = record
                self.longest_s = max(self.longest_s, time.monotonic() - begun)
            except (OSError, http.client.HTTPException) as error:
                self.failed.append((record, f"{address}: {error!r}"))
            finally:
                connection.close()

    def stop(self):
        """Waits for its end."""
        self.stopping = True
        self.thread.join(30)


class Rehearsal(unittest.TestCase):
    """A life of three pods."""

    def setUp(self):
        with tempfile.TemporaryDirectory(prefix="clog-tools.") as tools:
            manifests.unpack(tools, "kubectl", "helm")
            self.savers = [manifests.chart(tools, "--set", values)
                           for values in (manifests.INTO_CLAIM, manifests.INTO_BUCKET)]
            objects = self.savers[0] | manifests.kustomize(tools, "jwt")
        self.cluster = Cluster(SPACE, BUILD, objects)
        self.addCleanup(self.cluster.end)
        self.cluster.issue()
        self.issue_token()
        self.clients, self.seen, self.begun = [], 0, time.monotonic()

    def issue_token(self):
        """Makes a service account's token, and the ConfigMaps of docs/operate/kubernetes.md."""
        secrets = SPACE + "/secrets"
        key = jwt.Key(SPACE + "/issuer.key", SPACE + "/issuer.public")
        claims = {"iss": "https://kubernetes.default.svc.cluster.local", "aud": ["clog"], "sub": ACCOUNT,
                  "exp": int(time.time()) + 3600}
        for path, text in (("clog-jwt-keys/kubernetes.jwks", json.dumps({"keys": [key.jwk("a")]})),
                           ("tokens/clog", key.sign("a", claims))):
            os.mkdir(os.path.dirname(f"{secrets}/{path}"))
            with open(f"{secrets}/{path}", "w", encoding="ascii") as file:
                file.write(text)
        os.mkdir(secrets + "/clog-authority")
        shutil.copy(secrets + "/clog-ops-tls/ca.crt", secrets + "/clog-authority")

    def run(self, result=None):
        result = super().run(result)
        for pod in self.cluster.pods if not result.wasSuccessful() else ():
            print(f"---- {pod.name} at {pod.address} said:\n{pod.told()[-6000:]}", file=sys.stderr)
        return result

    def say(self, text):
        """With the time since the beginning, and what clients could not append since the last call, which it gives."""
        failures = [failure for client in self.clients for failure in client.failed]
        new, self.seen = failures[self.seen:], len(failures)
        written = sum(len(client.written) for client in self.clients)
        print(f"{time.monotonic() - self.begun:6.2f} {text}: {written} records, {len(new)} failures, the longest took "
              f"{max((client.longest_s for client in self.clients), default=0):.2f} s", flush=True)
        return new

    def wait_for_more(self, more=30):
        """Until each client has written so many more."""
        marks = [len(client.written) + more for client in self.clients]
        until(lambda: all(len(client.written) >= mark for client, mark in zip(self.clients, marks)), 60,
              "each client gets on")

    def records(self, pod):
        """All that a member has."""
        connection = self.clients[0].connect(pod.address)
        connection.request("GET", "/v1/records?from=0")
        lines = connection.getresponse().read().splitlines()
        connection.close()
        return [base64.b64decode(json.loads(line)["value"]).decode() for line in lines]

    def test_a_life_of_three_pods(self):
        cluster = self.cluster
        # The first start: one pod finds no node for a while. The others wait for it, and are not killed for that.
        pods = [cluster.create(0), cluster.create(1)]
        patience = pods[0].container["livenessProbe"]["failureThreshold"] + 1
        until(lambda: all(pod.probes["livenessProbe"] > patience for pod in pods), 60, "both were probed often")
        self.assertEqual([pod.state for pod in pods], ["up", "up"])
        cluster.await_ready(*pods, cluster.create(2))
        until(lambda: pods[1].execute("clog", "member", "list").count("voter") == 3, 30, "all vote")
        self.say("the cluster is founded")
        kcat = ("cd $CLOG_TLS; kcat -L -b clog-1.clog-peers.clog.svc:9092 -X security.protocol=ssl "
                "-X ssl.ca.location=ca.crt -X ssl.certificate.location=tls.crt -X ssl.key.location=tls.key")
        until(lambda: pods[1].execute("sh", "-c", kcat).count(".clog-peers.clog.svc:9092") > 3, 30,
              "each pod is a broker under its own name")
        self.clients = [Client(cluster, number) for number in range(WRITERS)]
        self.wait_for_more()

        # An update, under load.
        cluster.roll()
        self.wait_for_more()
        self.assertEqual(self.say("each pod was replaced"), [])

        # The founder's node is lost, with its disk.
        lost = cluster.running(0)
        lost.kill()
        lost.lose_claims()
        cluster.await_ready(cluster.create(0))
        self.wait_for_more()
        self.say("a lost one was replaced")

        # All begin anew, elsewhere.
        for ordinal in range(3):
            cluster.running(ordinal).kill()
        cluster.await_ready(*(cluster.create(ordinal) for ordinal in range(3)))
        self.wait_for_more()
        self.say("all were restarted")

        for client in self.clients:
            client.stop()
        self.assertEqual(cluster.killed, [])
        self.assert_written()
        self.say("all is there")

        self.back_up_and_restore()
        self.say("a backup was restored")
        self.use_the_sidecar()
        self.use_a_token()
        self.say("the example clients appended")
        self.save_history()
        self.say("history was saved")

    def run_example(self, name):
        """Runs the job of a file in examples/."""
        self.cluster.run_job(name, manifests.example_pod(name))

    def back_up_and_restore(self):
        """The jobs of the manual's recipe, in its order."""
        self.run_example("backup")
        self.run_example("restore-check")
        for ordinal in range(3):
            self.cluster.running(ordinal).kill()
            self.cluster.running(ordinal).lose_claims()
        self.run_example("restore")
        self.cluster.await_ready(*(self.cluster.create(ordinal) for ordinal in range(3)))
        self.assert_written()

    def use_the_sidecar(self):
        """The sidecar's command mounts the log, and the application's user appends. After a kill, the first
        container's command leaves a volume that can be removed."""
        spec, pod = manifests.example_pod("sidecar"), self.cluster.running(0)
        words = " ".join(spec["initContainers"][1]["command"][1:])
        for shown, here in (("/shared", SPACE + "/shared"), ("clog:8400", pod.address + ":8400"),
                            ("/etc/clog/tls", SPACE + "/secrets/clog-ops-tls")):
            words = words.replace(shown, here)
        os.mkdir(SPACE + "/shared")
        user = spec["containers"][0]["securityContext"]
        self.assertNotEqual(user["runAsUser"], 0)
        with subprocess.Popen([BUILD + "/cmd/clog", *words.split()]) as sidecar:
            try:
                until(lambda: os.path.ismount(SPACE + "/shared/log"), 60, "the log is mounted")
                run("setpriv", f"--reuid={user['runAsUser']}", f"--regid={user['runAsGroup']}", "--clear-groups",
                    "sh", "-ec", f"cd {SPACE}/shared/log; echo app >> append; head -c 1 log/stream")
            finally:
                sidecar.kill()
        words = [word.replace("/shared", SPACE + "/shared") for word in spec["initContainers"][0]["command"]]
        with subprocess.Popen(words, start_new_session=True) as last:
            try:
                until(lambda: subprocess.run(["pgrep", "--parent", str(last.pid)], capture_output=True,
                                             check=False).stdout, 60, "it waits")
                last.terminate()
                self.assertEqual(last.wait(60), 0)
            finally:
                os.killpg(last.pid, signal.SIGKILL)
        shutil.rmtree(SPACE + "/shared")

    def use_a_token(self):
        """The job without a certificate is refused until the access list names its service account."""
        self.assertRaisesRegex(AssertionError, ACCOUNT + "' has no rights", self.run_example, "token")
        pod = self.cluster.running(0)
        pod.execute("sh", "-c", f"printf 'p, cert:*, *, *\\np, jwt:{ACCOUNT}, log, produce\\n' | clog acl set -")
        self.run_example("token")
        until(lambda: self.records(pod)[-1] == "hello\n", 30, "the record is there")

    def save_history(self):
        """The chart's job saves one log into a claim and another through rclone, with the manual's rights."""
        os.mkdir(SPACE + "/secrets/rclone")
        with open(SPACE + "/secrets/rclone/rclone.conf", "w", encoding="ascii") as file:
            file.write(f"[store]\ntype = webdav\nurl = http://{NODE}:8900\n")
        os.makedirs(SPACE + "/store/bucket")
        store = self.enterContext(subprocess.Popen(["rclone", "serve", "webdav", "--config=", f"--addr={NODE}:8900",
                                                    f"--cache-dir={SPACE}/cache", SPACE + "/store"]))
        self.addCleanup(store.kill)
        until(lambda: run("ss", "-Hltn", "sport = 8900"), 30, "the store listens")
        for found, log, folder in zip(self.savers, ("a", "b"), ("claims/old", "store/bucket")):
            rules = f"p, cert:clog-0, *, *\np, history, {log}, admin\np, history, {log}, consume"
            self.cluster.running(0).execute("sh", "-ec", f"echo '{rules}' | clog acl set -; clog log create {log}\n"
                                                         f"echo old | clog append --log {log}")
            spec = manifests.history_pod(found)["spec"]
            spec["containers"][0]["command"].append("--now")  # a file of today's records is not finished
            spec["containers"][0]["args"][-1] = log
            self.cluster.run_job("history", spec)
            self.assertEqual(run("zstd", "-dc", *glob.glob(f"{SPACE}/{folder}/{log}/*/*/*.zst")), "old\n")

    def assert_written(self):
        """Each member has what was acknowledged, where it was, and each record at most once."""
        written = {offset: record for client in self.clients for offset, record in client.written.items()}
        running = [self.cluster.running(ordinal) for ordinal in range(3)]
        until(lambda: len({len(self.records(pod)) for pod in running}) == 1, 30, "all have the same log")
        for pod in running:
            found = self.records(pod)
            self.assertEqual({offset: found[offset] for offset in written}, written)
            self.assertEqual(len(set(found)), len(found))


def enter():
    """Runs this script again, in namespaces of its own, and gives its status."""
    child = subprocess.Popen(["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc",
                              sys.executable, "-B", *sys.argv, "--inside"])
    signal.signal(signal.SIGTERM, lambda *_: child.kill())
    signal.signal(signal.SIGINT, lambda *_: child.kill())
    return child.wait()


if __name__ == "__main__":
    if sys.argv[-1] != "--inside":
        sys.exit(enter())
    BUILD = os.path.abspath(sys.argv[1])
    run("mount", "--make-rprivate", "/")
    run("mount", "-t", "tmpfs", "run", "/run")
    run("mount", "-t", "tmpfs", "-o", "size=90%", "space", SPACE)
    unittest.main(argv=sys.argv[:1], verbosity=2)
