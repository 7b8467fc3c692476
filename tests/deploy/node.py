"""A Kubernetes node for kubelet.py: containerd, a kubelet, a scheduler and a name server, beside api_server.py's
control plane. It keeps to the namespaces and the cgroups of the trial."""

import contextlib
import hashlib
import json
import os
import re
import shutil
import signal
import tarfile

from api_server import SPACE, get, must, shell, soon, start
from manifests import ROOT, run

NAME, ADDRESS = "localhost", "10.244.0.1"
SOCKET = "/run/containerd/containerd.sock"
# A kubelet sets these for the whole machine.
SYSCTLS = ("vm/overcommit_memory", "vm/panic_on_oom", "kernel/panic", "kernel/panic_on_oops",
           "kernel/keys/root_maxkeys", "kernel/keys/root_maxbytes")
PAUSE = ["perl", "-e", "$SIG{CHLD} = 'IGNORE'; $SIG{TERM} = sub { exit }; sleep while 1"]
CONTAINERD = """version = 2
disabled_plugins = ["io.containerd.internal.v1.opt"]
[plugins."io.containerd.grpc.v1.cri"]
sandbox_image = "pause:1"
restrict_oom_score_adj = true
cni = {{bin_dir = "{programs}/cni", conf_dir = "{space}/cni"}}
"""
NETWORK = {"cniVersion": "0.4.0", "name": "pods", "type": "bridge", "bridge": "pods",
           "ipam": {"type": "host-local", "subnet": "10.244.0.0/24", "gateway": ADDRESS}}
KUBELET = {"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration", "address": "127.0.0.1",
           "authentication": {"anonymous": {"enabled": True}, "webhook": {"enabled": False}},
           "authorization": {"mode": "AlwaysAllow"}, "containerRuntimeEndpoint": "unix://" + SOCKET,
           "clusterDNS": [ADDRESS], "clusterDomain": "cluster.local", "resolvConf": "", "failSwapOn": False,
           "makeIPTablesUtilChains": False, "oomScoreAdj": 0, "volumePluginDir": SPACE + "/plugins"}


def write(path, text):
    """Makes a file, with its folder, and gives its path."""
    os.makedirs(os.path.dirname(path), exist_ok=True)
    with open(path, "w", encoding="ascii") as file:
        file.write(text)
    return path


def hierarchies():
    """This process's cgroup in each hierarchy of version 1, by the hierarchy's folder."""
    with open("/proc/self/cgroup", encoding="ascii") as file:
        return dict(re.findall(r"^\d+:(?:name=)?([a-z_,]+):(.*)$", file.read(), re.M))


@contextlib.contextmanager
def own_cgroups():
    """Makes a cgroup below each of this process's, and gives their folders. The pods' cgroups go into them."""
    folders = [f"/sys/fs/cgroup/{name}{path}/clog-node.{os.getpid()}" for name, path in hierarchies().items()]
    try:
        for folder in folders:
            os.mkdir(folder)
            for name in ("cpuset.cpus", "cpuset.mems") if os.path.exists(folder + "/cpuset.cpus") else ():
                shutil.copyfile(f"{folder}/../{name}", f"{folder}/{name}")
        yield folders
    finally:
        for folder in folders:
            for below, _, _ in os.walk(folder, topdown=False):
                soon(lambda below=below: not run("cat", below + "/tasks"), "the node's processes are gone")
                os.rmdir(below)


def isolate():
    """Covers what a node would change on this machine. Needs mount and cgroup namespaces."""
    run("mount", "--make-rprivate", "/")
    for folder in (SPACE, "/run", "/var/lib", "/var/log", "/sys/fs/cgroup"):
        run("mount", "-t", "tmpfs", "-o", "mode=755", "node", folder)
    for name in hierarchies():
        os.mkdir("/sys/fs/cgroup/" + name)
        run("mount", "-t", "cgroup", "-o", name.replace("systemd", "name=systemd"), "cgroup", "/sys/fs/cgroup/" + name)
    for name in SYSCTLS:
        run("mount", "--bind", write(f"{SPACE}/sysctls/{name}", "0\n"), "/proc/sys/" + name)
    run("mount", "--make-rshared", "/")
    run("ip", "link", "set", "lo", "up")
    run("ip", "link", "add", "pods", "up", "type", "bridge")
    run("ip", "address", "add", ADDRESS + "/24", "dev", "pods")


def import_images(system, build):
    """One layer with a Debian system and the build's programs serves for all images."""
    programs = [f"{build}/cmd/{name}" for name in ("clog", "clogd")]
    os.mkdir(SPACE + "/image")
    with tarfile.open(SPACE + "/image/layer.tar", "w") as layer:
        layer.add(system, ".")
        for program in programs:
            layer.add(program, "usr/bin/" + os.path.basename(program))
        for library in set(re.findall(r"=> (\S+)", run("ldd", *programs))):
            if not os.path.lexists(system + library):
                layer.add(os.path.realpath(library), "usr/lib/" + os.path.basename(library))
    with open(SPACE + "/image/layer.tar", "rb") as file:
        digest = hashlib.file_digest(file, "sha256").hexdigest()
    write(SPACE + "/image/config.json", json.dumps({
        "architecture": run("dpkg", "--print-architecture").strip(), "os": "linux",
        "config": {"Env": ["PATH=/usr/sbin:/usr/bin"], "Cmd": PAUSE},
        "rootfs": {"type": "layers", "diff_ids": ["sha256:" + digest]}}))
    tags = ["clog:" + run(ROOT + "/dev/version").strip(), "debian:12-slim", "pause:1"]
    write(SPACE + "/image/manifest.json",
          json.dumps([{"Config": "config.json", "RepoTags": tags, "Layers": ["layer.tar"]}]))
    must(f"tar -c -C {SPACE}/image manifest.json config.json layer.tar | ctr -n k8s.io images import -")


class Node:
    """The node, ready for pods."""

    def __init__(self, programs, system, build):
        write(SPACE + "/cni/pods.conf", json.dumps(NETWORK))
        settings = write(SPACE + "/containerd.toml", CONTAINERD.format(programs=programs, space=SPACE))
        start("containerd", "--config", settings)
        soon(lambda: os.path.exists(SOCKET), "containerd listens")
        import_images(system, build)
        self.names = start("dnsmasq", "--keep-in-foreground", "--conf-file=/dev/null", "--no-resolv", "--no-hosts",
                           "--user=root", "--pid-file=", "--addn-hosts=" + write(SPACE + "/names", ""),
                           "--address=/#/", "--listen-address=" + ADDRESS, "--bind-interfaces")
        access = "--kubeconfig=" + os.environ["KUBECONFIG"]
        start("kube-scheduler", access, "--leader-elect=false", "--secure-port=0")
        start("kubelet", access, "--config=" + write(SPACE + "/kubelet.json", json.dumps(KUBELET)),
              "--hostname-override=" + NAME, "--node-ip=" + ADDRESS)
        soon(lambda: shell(f"kubectl wait --for=condition=ready node/{NAME}").returncode == 0, "the node is ready")
        must(f"kubectl taint node {NAME} node.kubernetes.io/not-ready-")

    def publish(self):
        """Gives the members their names. The Service's name leads straight to them, since no proxy runs."""
        pods = get("pods -l app.kubernetes.io/instance=clog")["items"]
        zone = "clog.svc.cluster.local"
        write(SPACE + "/names", "".join(f"{address} {pod['metadata']['name']}.clog-peers.{zone} clog.{zone}\n"
                                        for pod in pods if (address := pod["status"].get("podIP"))))
        self.names.send_signal(signal.SIGHUP)
