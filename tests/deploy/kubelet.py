"""The manifests that mount, on a real kubelet.

    kubelet.py BUILD PROGRAMS SYSTEM [TEST...]

It runs the sidecar example and the chart with hostMount, kills their processes and deletes their pods. That takes about
three minutes, and needs root and cgroups of version 1. It is written for Kubernetes 1.34 and containerd 1.6.

PROGRAMS is the folder of api_server.py. It or the PATH also needs kubelet and kube-scheduler (conda-forge's
kubernetes-node and kubernetes-server), and Debian's containerd and runc. PROGRAMS/cni is a link to the folder of
Debian's containernetworking-plugins.

The images are made of the build and of SYSTEM, which must be the Debian release that made the build:

    debootstrap --variant=minbase bookworm SYSTEM

The script runs itself in mount, network, process and cgroup namespaces of its own, which the kernel takes down with it.
"""

import os
import signal
import subprocess
import sys
import unittest

import yaml

import node
from api_server import SPACE, WORK, apply, documented, get, must, names, shell, soon, start_control_plane
from manifests import DEPLOY, ROOT, run

# Its writer is killed when it has written a part.
HALF = """cd /shared/log; echo old > cfg/keys/k
perl -e 'open F, ">cfg/keys/k"; syswrite F, "half"; kill 9, $$' || cat cfg/keys/k"""


def setUpModule():  # pylint: disable=invalid-name
    os.mkdir(WORK)
    os.symlink(ROOT + "/deploy", WORK + "/deploy")
    start_control_plane("persistentvolume-binder", "root-ca-cert-publisher")
    must("kubectl create namespace clog\n" + documented("clog cert init"))
    Pods.node = node.Node(*(os.path.abspath(sys.argv[i]) for i in (2, 3, 1)))


def example():
    """The pod with the sidecar."""
    with open(DEPLOY + "/kubernetes/examples/sidecar.yaml", encoding="utf-8") as file:
        return yaml.safe_load(file)


def inside(pod, script, container="app"):
    """What a script prints in a container; it has to succeed."""
    return must(f"kubectl -n clog exec -i {pod} -c {container} -- sh -e <<'END'\n{script}\nEND")


def pid_of(pattern):
    """The one process of the node whose command line begins so."""
    return int(run("pgrep", "-f", "^" + pattern))


class Pods(unittest.TestCase):
    """Each test begins with an empty node."""

    node = None
    volumes = 0

    def setUp(self):
        self.addCleanup(must, "helm list -q -n clog | xargs -r helm uninstall -n clog\n"
                              "kubectl -n clog delete pods,pvc --all --timeout=120s")

    def install(self, values):
        """Installs the chart, and waits for its first member."""
        for _ in range(3):
            Pods.volumes += 1
            must(f"install -d -o 7400 -g 7400 {SPACE}/volumes/{self.volumes}")
            apply({"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": f"volume-{self.volumes}"},
                   "spec": {"capacity": {"storage": "10Gi"}, "accessModes": ["ReadWriteOnce"],
                            "hostPath": {"path": f"{SPACE}/volumes/{self.volumes}"}}})
        must("helm install clog deploy/helm -n clog --set certManager=false,resources.requests.cpu=10m," + values)
        self.await_ready("clog-0")

    def await_ready(self, pod):
        """Until all of its containers are."""
        def is_ready():
            self.node.publish()
            return shell(f"kubectl -n clog wait --for=condition=ready --timeout=2s pod/{pod}").returncode == 0

        soon(is_ready, f"{pod} is ready")

    def delete(self, pod, options=""):
        """The pod goes away, and so do its volumes."""
        folder = "/var/lib/kubelet/pods/" + get("pod " + pod)["metadata"]["uid"]
        must(f"kubectl -n clog delete pod {pod} --timeout=90s {options}")
        soon(lambda: not os.path.exists(folder), "the kubelet has removed the pod's folder")


class Sidecar(Pods):
    """The example, with a cluster of one."""

    def setUp(self):
        super().setUp()
        self.install("replicas=1")
        apply(example())
        self.await_ready("app")

    def freeze_the_cluster(self):
        """It answers no more."""
        member = pid_of("clogd --data")
        self.addCleanup(shell, f"kill -CONT {member}")  # unless its liveness probe has ended it
        os.kill(member, signal.SIGSTOP)

    def test_a_killed_writer_leaves_the_key_alone(self):
        inside("app", "cd /shared/log; mkdir cfg; echo 1 > cfg/compact", "clog")
        self.assertEqual(inside("app", HALF), "old\n")
        self.assertIn("Read-only", inside("app", "mkdir /shared/plain 2>&1 || true"))
        self.delete("app")

    def test_it_is_deleted_while_an_append_waits(self):
        inside("app", "echo one >> /shared/log/append")
        self.freeze_the_cluster()
        inside("app", "(trap '' TERM; echo two >> /shared/log/append) > /dev/null 2>&1 &")
        self.delete("app", "--grace-period=1")

    def test_it_is_deleted_while_the_sidecar_is_dead(self):
        self.freeze_the_cluster()  # so the next sidecar does not replace the dead mount
        os.kill(pid_of("clog mount"), signal.SIGKILL)
        soon(lambda: "not connected" in inside("app", "cat /shared/log/log/next 2>&1 || true"), "the mount is dead")
        self.delete("app")

    def test_the_application_gets_the_mount_of_the_next_sidecar(self):
        os.kill(pid_of("clog mount"), signal.SIGKILL)
        soon(lambda: get("pod app")["status"]["initContainerStatuses"][-1]["restartCount"], "it is restarted")
        self.await_ready("app")
        inside("app", "echo again >> /shared/log/append")
        self.delete("app")


class HostMount(Pods):
    """The chart with hostMount."""

    def test_it_sees_the_processes_of_other_pods_and_survives_a_kill(self):
        self.install("replicas=1,hostMount=true,args={--mode=666}")
        pod = example()
        pod["spec"] = {"containers": pod["spec"]["containers"], "terminationGracePeriodSeconds": 1,
                       "volumes": [{"name": "shared", "hostPath": {"path": "/run/clog"}}]}
        apply(pod)
        self.await_ready("app")
        must("cd /run/clog/log; mkdir cfg; echo 1 > cfg/compact")
        self.assertEqual(inside("app", HALF), "old\n")
        os.kill(pid_of("clogd --data"), signal.SIGKILL)
        soon(lambda: "old" in inside("app", "cat /shared/log/cfg/keys/k || true"), "the mount is back")
        must("kubectl -n clog scale statefulset clog --replicas=0\n"
             "kubectl -n clog wait --for=delete --timeout=90s pod/clog-0")
        self.assertEqual(os.listdir("/run/clog"), [])

    def test_no_second_member_gets_the_node(self):
        def is_refused(pod):
            return pod in names("pods") and "anti-affinity" in str(get("pod " + pod)["status"])

        self.install("replicas=1,hostMount=true")
        must("kubectl -n clog scale statefulset clog --replicas=2\n"
             "helm install other deploy/helm -n clog --set certManager=false,replicas=1,hostMount=true")
        soon(lambda: is_refused("clog-1") and is_refused("other-0"), "the scheduler says why they wait")
        self.await_ready("clog-0")


def enter():
    """Runs this script again, in cgroups and namespaces of its own, and gives its status."""
    if "memory" not in node.hierarchies():
        sys.exit("this test needs cgroups of version 1")
    with node.own_cgroups() as folders:
        join = "".join(f"echo $$ > {folder}/cgroup.procs; " for folder in folders)
        with subprocess.Popen(["sh", "-ec", join + 'exec "$@"', "sh", "unshare", "--mount", "--net", "--pid",
                               "--cgroup", "--fork", "--kill-child", "--mount-proc", "sh", "-c", '"$@"; exit', "init",
                               sys.executable, "-B", *sys.argv, "--inside"]) as child:
            for number in (signal.SIGTERM, signal.SIGINT):
                signal.signal(number, lambda *_: child.kill())
            return child.wait()


def main():
    """Runs the tests."""
    if sys.argv[-1] != "--inside":
        sys.exit(enter() if len(sys.argv) > 3 else __doc__)
    folders = f"{os.path.abspath(sys.argv[1])}/cmd:{os.path.abspath(sys.argv[2])}:{os.environ['PATH']}"
    os.environ.clear()  # nothing that could name another cluster
    os.environ.update(PATH=folders, HOME=SPACE, KUBECONFIG=SPACE + "/kubeconfig")
    node.isolate()
    unittest.main(argv=[sys.argv[0], *sys.argv[4:-1]], verbosity=2)


if __name__ == "__main__":
    main()
