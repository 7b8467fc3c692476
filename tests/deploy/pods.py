"""Pods of a StatefulSet as Kubernetes would run them, from its objects alone: each a process in namespaces of its own,
with the arguments, user, rights, volumes and probes that the objects give it, and a new address each time. Names and
endpoints follow what happens a while later. Seconds in the objects are SPEED times shorter here, except time-outs.
"""

import http.client
import os
import re
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import threading
import time

from manifests import run

sys.path.insert(1, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "system/lib"))
from wait import until  # noqa: E402 pylint: disable=wrong-import-position

SPEED = 10
NAMES_LAG_S, ENDPOINTS_LAG_S = 0.5, 1 / SPEED  # until they have followed
NAMESPACE = "clog"
NODE = "10.244.0.1"  # where kubelet and the names' server are
ROOT = """
mount -t tmpfs pod "$1"; cd "$1"; shift
mkdir usr etc dev proc opt
for name in bin sbin lib lib64; do [ ! -e /$name ] || cp -a /$name .; done
mount --bind -o ro /usr usr; mount --rbind /dev dev; mount -t proc proc proc; mount --bind -o ro "$1" opt; shift
cp "$1/resolv.conf" "$1/hosts" etc; shift
while [ "$1" != -- ]; do
  mkdir -p ".$2"; mount --bind "$1" ".$2"; [ "$3" = rw ] || mount -o remount,bind,ro ".$2"; shift 3
done; shift
[ "$1" != ro ] || mount -o remount,ro .; shift
exec chroot . "$@"
"""


class Cluster:
    """The nodes' network, the names, and what the objects ask for."""

    def __init__(self, folder, build, objects):
        self.folder, self.build, self.objects = folder, build, objects
        self.set = objects["StatefulSet", "clog"]["spec"]
        self.pods, self.count = [], 0  # all that there ever were
        self.killed = []               # by their probes, or since they did not end in time
        self.names_text = None
        run("ip", "link", "set", "lo", "up")
        run("ip", "link", "add", "bridge", "type", "bridge")
        run("ip", "address", "add", NODE + "/16", "dev", "bridge")
        run("ip", "link", "set", "bridge", "up")
        self.names = folder + "/names"
        with open(self.names, "w", encoding="ascii"):
            pass
        self.dns = subprocess.Popen(
            ["dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--user=root",
             "--pid-file=", "--addn-hosts=" + self.names, "--address=/#/", "--listen-address=" + NODE,
             "--bind-interfaces"])
        until(self.answers, 30, "dnsmasq listens")  # from then on SIGHUP does not end it
        self.ended = threading.Event()
        self.publisher = threading.Thread(target=self.publish, daemon=True)
        self.publisher.start()

    def answers(self):
        """Whether the names' server is there."""
        try:
            socket.create_connection((NODE, 53), 5).close()
            return True
        except OSError:
            return False

    def issue(self):
        """Makes the secrets that cert-manager would, of the Certificates."""
        clog, authority = self.build + "/cmd/clog", self.folder + "/authority"
        run(clog, "cert", "init", authority, "--cluster", "clog")
        for (kind, _), one in self.objects.items():
            if kind != "Certificate" or "uris" not in one["spec"]:
                continue
            spec = one["spec"]
            (uri,) = spec["uris"]
            what, name = re.fullmatch(r"clog://clog/(member|client)/(.+)", uri).groups()
            hosts = [word for host in spec.get("dnsNames", ()) for word in ("--host", host)]
            made, secret = f"{self.folder}/made.{name}", f"{self.folder}/secrets/{spec['secretName']}"
            run(clog, "cert", what, authority, name, *hosts, "--out", made)
            os.makedirs(secret)
            for own, key in (("ca.pem", "ca.crt"), ("cert.pem", "tls.crt"), ("key.pem", "tls.key")):
                os.rename(f"{made}/{own}", f"{secret}/{key}")

    def publish(self):
        """Keeps the names up to date."""
        while not self.ended.wait(0.05):
            lines = []
            for (kind, name), one in self.objects.items():
                if kind != "Service" or one["spec"].get("clusterIP") != "None":
                    continue
                early = one["spec"].get("publishNotReadyAddresses", False)
                lines += [f"{pod.address} {pod.name}.{name}.{NAMESPACE}.svc.cluster.local\n" for pod in list(self.pods)
                          if pod.was("up" if early else "ready", time.monotonic() - NAMES_LAG_S)]
            if "".join(lines) != self.names_text:
                self.names_text = "".join(lines)
                with open(self.names, "w", encoding="ascii") as file:
                    file.write(self.names_text)
                self.dns.send_signal(signal.SIGHUP)

    def endpoints(self):
        """Where the Service for clients sends them."""
        return [pod.address for pod in list(self.pods) if pod.was("ready", time.monotonic() - ENDPOINTS_LAG_S)]

    def create(self, ordinal):
        """Starts a pod."""
        self.count += 1
        pod = Pod(self, ordinal, f"10.244.1.{self.count}")
        self.pods.append(pod)
        return pod

    def run_job(self, name, spec):
        """Runs the pod of a job to its end, which has to be a success."""
        self.count += 1
        pod = Job(self, None, f"10.244.1.{self.count}", name, spec)
        try:
            if pod.process.wait(60) != 0:
                raise AssertionError(f"{name} failed: {pod.told()}")
        finally:
            pod.kill()

    def roll(self):
        """Replaces one pod after the other, the last one first, as for a new template."""
        for ordinal in reversed(range(self.set["replicas"])):
            self.running(ordinal).delete()
            self.await_ready(self.create(ordinal))

    def await_ready(self, *pods):
        """Until they have been ready for as long as the set wants."""
        least_s = self.set["minReadySeconds"] / SPEED
        until(lambda: all(pod.state == "ready" and time.monotonic() - pod.changes[-1][0] > least_s for pod in pods), 60,
              f"{', '.join(pod.name for pod in pods)} are ready")

    def running(self, ordinal):
        """The pod of that number."""
        return next(pod for pod in reversed(self.pods) if pod.ordinal == ordinal)

    def end(self):
        """Ends all of it."""
        self.ended.set()
        for pod in self.pods:
            pod.kill()
        self.dns.kill()
        self.dns.wait()


class Pod:
    """One life of one pod."""

    def __init__(self, cluster, ordinal, address, name=None, spec=None):
        self.cluster, self.ordinal, self.address = cluster, ordinal, address
        self.name = name or f"clog-{ordinal}"
        self.spec = spec or cluster.set["template"]["spec"]
        (self.container,) = self.spec["containers"]
        self.folder = f"{cluster.folder}/pods/{self.name}.{address}"
        self.changes = []  # (when, state)
        self.probes = {"startupProbe": 0, "livenessProbe": 0, "readinessProbe": 0}  # how many were made
        self.set_state("up")
        self.ending = threading.Event()
        os.makedirs(self.folder + "/root")
        self.join_network()
        self.process = self.start()
        self.kubelet = threading.Thread(target=self.watch, daemon=True)
        self.kubelet.start()

    @property
    def state(self):
        """up, ready, or gone."""
        return self.changes[-1][1]

    def set_state(self, state):
        """Notes it, if it is news."""
        if not self.changes or self.state != state:
            self.changes.append((time.monotonic(), state))

    def was(self, state, at):
        """Whether it was in that state, or a better one, then."""
        states = [found for when, found in self.changes if when <= at]
        return bool(states) and states[-1] in (("up", "ready") if state == "up" else (state,))

    def join_network(self):
        """A namespace, and a cable from it to the bridge."""
        number = self.address.rsplit(".", 1)[1]
        self.net = "pod" + number
        run("ip", "netns", "add", self.net)
        run("ip", "link", "add", "b" + number, "type", "veth", "peer", "name", "eth0", "netns", self.net)
        run("ip", "link", "set", "b" + number, "master", "bridge", "up")
        run("ip", "-n", self.net, "address", "add", self.address + "/16", "dev", "eth0")
        run("ip", "-n", self.net, "link", "set", "lo", "up")
        run("ip", "-n", self.net, "link", "set", "eth0", "up")

    def volume(self, name):
        """The folder of a volume, with the owner that fsGroup gives it."""
        group = self.spec["securityContext"]["fsGroup"]
        volume = next((volume for volume in self.spec["volumes"] if volume["name"] == name),
                      {"persistentVolumeClaim": {"claimName": f"{name}-{self.name}"}})  # of the set's templates
        if volume.keys() & {"persistentVolumeClaim", "ephemeral", "emptyDir"}:
            claim = volume.get("persistentVolumeClaim", {}).get("claimName", f"{self.name}-{name}")
            folder = f"{self.cluster.folder}/claims/{claim}"  # it outlives the pod
            os.makedirs(folder, exist_ok=True)
            os.chown(folder, 0, group)
            os.chmod(folder, 0o2775)
            return folder
        folder = f"{self.folder}/{name}"
        os.makedirs(folder + "/..first")
        os.symlink("..first", folder + "/..data")
        (options,) = (value for key, value in volume.items() if key != "name")
        for source in options.get("sources", [volume]):
            for origin, item in self.files(source):
                path = f"{folder}/..first/{item}"
                os.makedirs(os.path.dirname(path), exist_ok=True)
                shutil.copy(f"{self.cluster.folder}/secrets/{origin}", path)
                token = "serviceAccountToken" in source
                os.chown(path, self.spec["securityContext"]["runAsUser"] if token else 0, group)
                os.chmod(path, (0o600 if token else options.get("defaultMode", 0o644)) | 0o440)
                top = item.split("/")[0]
                if not os.path.lexists(f"{folder}/{top}"):
                    os.symlink("..data/" + top, f"{folder}/{top}")
        return folder

    def files(self, source):
        """What a secret, a ConfigMap or a token puts into a volume: (path below secrets/, path in the volume)."""
        if "serviceAccountToken" in source:
            return [("tokens/" + source["serviceAccountToken"]["audience"], source["serviceAccountToken"]["path"])]
        source = source.get("secret") or source["configMap"]
        name = source.get("secretName") or source["name"]
        items = source.get("items") or [{"key": key, "path": key}
                                        for key in os.listdir(f"{self.cluster.folder}/secrets/{name}")]
        return [(f"{name}/{item['key']}", item["path"]) for item in items]

    def start(self):
        """The container's process."""
        fields = {"metadata.name": self.name, "metadata.namespace": NAMESPACE}
        self.variables = {"PATH": "/opt:/usr/sbin:/usr/bin:/sbin:/bin"}

        def expand(text):
            return re.sub(r"\$\((\w+)\)", lambda found: self.variables[found[1]], text)

        for one in self.container.get("env", ()):
            self.variables[one["name"]] = expand(one["value"]) if "value" in one \
                else fields[one["valueFrom"]["fieldRef"]["fieldPath"]]
        words = map(expand, self.container["command"] + self.container.get("args", []))
        zone = f"{NAMESPACE}.svc.cluster.local"
        with open(self.folder + "/resolv.conf", "w", encoding="ascii") as file:
            file.write(f"search {zone} svc.cluster.local cluster.local\nnameserver {NODE}\noptions ndots:5\n")
        with open(self.folder + "/hosts", "w", encoding="ascii") as file:
            own = f"{self.name}.{self.cluster.set['serviceName']}.{zone} {self.name}"
            file.write(f"127.0.0.1 localhost\n{self.address} {own}\n")
            file.writelines(f"{address} clog\n" for address in self.cluster.endpoints()[:1])  # the Service
        mounts = [word for mount in self.container["volumeMounts"]
                  for word in (self.volume(mount["name"]), mount["mountPath"], "ro" if mount.get("readOnly") else "rw")]
        user, rights = self.spec["securityContext"], self.container["securityContext"]
        assert user["runAsNonRoot"] and not rights["allowPrivilegeEscalation"]
        assert rights["capabilities"]["drop"] == ["ALL"]
        command = ["nsenter", f"--net=/run/netns/{self.net}", "unshare", "--mount", "sh", "-ec", ROOT, "pod",
                   self.folder + "/root", self.cluster.build + "/cmd", self.folder, *mounts, "--",
                   "ro" if rights["readOnlyRootFilesystem"] else "rw",
                   "setpriv", f"--reuid={user['runAsUser']}", f"--regid={user['runAsGroup']}",
                   f"--groups={user['fsGroup']}", "--bounding-set=-all", "--inh-caps=-all", "--no-new-privs", *words]
        with open(self.folder + "/said", "wb") as said:
            return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=said, stderr=said,
                                    env=self.variables)

    def execute(self, *words):
        """Runs a program in the container, as kubectl exec does, and gives what it says."""
        inside = ["nsenter", f"--target={self.process.pid}", "--mount", "--net", "--root", "--wd=/"]
        done = subprocess.run([*inside, *words], env=self.variables, capture_output=True, text=True, check=False,
                              timeout=60)
        if done.returncode != 0:
            raise AssertionError(f"{self.name}: {words}: {done.stderr}")
        return done.stdout

    # What kubelet does

    def probe(self, kind):
        """Asks as the probe of that kind does."""
        probe = self.container[kind]
        get = probe["httpGet"]
        (port,) = (one["containerPort"] for one in self.container["ports"] if one["name"] == get["port"])
        assert get["scheme"] == "HTTPS"
        context = ssl._create_unverified_context()  # pylint: disable=protected-access
        connection = http.client.HTTPSConnection(self.address, port, timeout=probe["timeoutSeconds"], context=context)
        try:
            connection.request("GET", get["path"])
            return 200 <= connection.getresponse().status < 400
        except (OSError, http.client.HTTPException):
            return False
        finally:
            connection.close()

    def watch(self):
        """Probes it, and kills it where they say so."""
        failures, due = dict.fromkeys(self.probes, 0), dict.fromkeys(self.probes, 0)
        started = False
        while not self.ending.wait(0.05):
            for kind, probe in [(kind, self.container[kind]) for kind in failures]:
                if started == (kind == "startupProbe") or time.monotonic() < due[kind]:
                    continue
                due[kind] = time.monotonic() + probe["periodSeconds"] / SPEED
                failures[kind] = 0 if self.probe(kind) else failures[kind] + 1
                self.probes[kind] += 1
                started = started or failures[kind] == 0
                if kind == "readinessProbe" and not self.ending.is_set():
                    if failures[kind] == 0:
                        self.set_state("ready")
                    elif failures[kind] >= probe["failureThreshold"]:
                        self.set_state("up")
                elif failures[kind] >= probe["failureThreshold"]:
                    self.cluster.killed.append((self.name, kind))
                    self.process.kill()
                    return

    def delete(self):
        """Ends it as for an update or a drained node."""
        self.ending.set()
        self.kubelet.join()
        self.set_state("gone")
        program, seconds = self.container["lifecycle"]["preStop"]["exec"]["command"]
        assert program == "sleep"
        self.execute(program, str(float(seconds) / SPEED))
        self.process.terminate()
        try:
            status = self.process.wait(self.spec["terminationGracePeriodSeconds"] - float(seconds))
            if status != 0:
                raise AssertionError(f"{self.name} ended with status {status}")
        except subprocess.TimeoutExpired:
            self.cluster.killed.append((self.name, "terminationGracePeriodSeconds"))
        self.kill()

    def kill(self):
        """Ends it as the loss of its node does."""
        self.ending.set()
        self.kubelet.join()
        self.set_state("gone")
        if self.process.poll() is None:
            self.process.kill()
            self.process.wait()
        subprocess.run(["ip", "netns", "delete", self.net], check=False, capture_output=True)

    def lose_claims(self):
        """Its volumes are gone, too."""
        for claim in self.cluster.set["volumeClaimTemplates"]:
            shutil.rmtree(f"{self.cluster.folder}/claims/{claim['metadata']['name']}-{self.name}")

    def told(self):
        """What it said."""
        with open(self.folder + "/said", encoding="utf-8", errors="replace") as said:
            return said.read()


class Job(Pod):
    """The pod of a job, which has no probes."""

    def watch(self):
        pass
