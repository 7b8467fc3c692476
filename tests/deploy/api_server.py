"""The commands of docs/operate/kubernetes.md against a real API server, with admission and controllers but no node.

    api_server.py BUILD PROGRAMS [TEST...]

PROGRAMS is a folder with etcd, kube-apiserver, kube-controller-manager, kubectl and helm. The script runs itself in
mount, network and process namespaces of its own, which the kernel takes down with it, and has its own kubeconfig.
It needs root, and is written for Kubernetes 1.34 and Helm 4.2. rehearsal.py runs the pods' commands in place of a node.
"""

import base64
import json
import os
import re
import secrets
import subprocess
import sys
import unittest

import yaml

from manifests import INTO_BUCKET, INTO_CLAIM, ROOT, run
from rehearsal import SPACE, enter, until

sys.path.append(ROOT + "/tests/docs")
from pages import blocks  # noqa: E402

BLOCKS = [block for place, block in blocks("docs/operate/kubernetes.md") if place == "tests/deploy/api_server.py"]
UNUSED = set(BLOCKS)
SERVER = "https://127.0.0.1:6443"
ISSUER = "https://kubernetes.default.svc.cluster.local"
WORK = SPACE + "/work"  # where the page's commands run
CLAIMS = [f"data-clog-{ordinal}" for ordinal in range(5)]
SERVERS = []


def start(*command):
    """Starts a server, which ends with the namespaces."""
    with open(f"{SPACE}/{os.path.basename(command[0])}.log", "wb") as log:
        SERVERS.append(subprocess.Popen(command, stdout=log, stderr=log))
    return SERVERS[-1]


def shell(script):
    """Runs commands; the result has their status and output."""
    return subprocess.run(["bash", "-ec", script], cwd=WORK, capture_output=True, text=True, timeout=300, check=False)


def must(script):
    """What commands print; they have to succeed."""
    done = shell(script)
    if done.returncode != 0:
        raise AssertionError(f"{script}: {done.stderr}{done.stdout}")
    return done.stdout


def soon(condition, what):
    """Waits for the control plane."""
    return until(condition, 180, what)


def documented(words):
    """The block of commands on the page that has these words."""
    (block,) = (block for block in BLOCKS if words in block)
    UNUSED.discard(block)
    return block


def get(what):
    """An object, or a list of them."""
    return json.loads(must(f"kubectl -n clog get {what} -o json"))


def names(what):
    """The names of objects."""
    return sorted(item["metadata"]["name"] for item in get(what)["items"])


def apply(one):
    """Creates an object."""
    must(f"kubectl -n clog apply -f - <<'END'\n{json.dumps(one)}\nEND")


def start_control_plane(*more_controllers):
    """etcd, the API server and the controllers, on loopback."""
    token, key = secrets.token_hex(16), SPACE + "/accounts.key"
    run("openssl", "genrsa", "-out", key, "2048")
    with open(SPACE + "/users.csv", "w", encoding="ascii") as file:
        file.write(f"{token},admin,admin,system:masters\n")
    with open(os.environ["KUBECONFIG"], "w", encoding="ascii") as file:
        os.chmod(file.name, 0o600)
        yaml.safe_dump({
            "apiVersion": "v1", "kind": "Config", "current-context": "trial",
            "clusters": [{"name": "trial",
                          "cluster": {"server": SERVER, "certificate-authority": SPACE + "/tls/apiserver.crt"}}],
            "users": [{"name": "admin", "user": {"token": token}}],
            "contexts": [{"name": "trial", "context": {"cluster": "trial", "user": "admin"}}]}, file)
    start("etcd", "--data-dir", SPACE + "/etcd", "--listen-client-urls", "http://127.0.0.1:2379",
          "--advertise-client-urls", "http://127.0.0.1:2379")
    start("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", f"--cert-dir={SPACE}/tls",
          "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", "--endpoint-reconciler-type=none",
          "--service-cluster-ip-range=10.96.0.0/24", f"--token-auth-file={SPACE}/users.csv",
          "--authorization-mode=RBAC", "--allow-privileged", f"--service-account-issuer={ISSUER}",
          f"--service-account-key-file={key}", f"--service-account-signing-key-file={key}")
    soon(lambda: shell("kubectl get --raw /readyz").returncode == 0, "the API server is ready")
    start("kube-controller-manager", "--kubeconfig=" + os.environ["KUBECONFIG"], "--leader-elect=false",
          "--secure-port=0", "--controllers=statefulset,job,serviceaccount,garbagecollector,pvc-protection,"
          + ",".join(("ephemeral-volume", *more_controllers)))


def setUpModule():  # pylint: disable=invalid-name
    os.mkdir(WORK)
    for folder in ("deploy", "dev"):
        os.symlink(f"{ROOT}/{folder}", f"{WORK}/{folder}")
    start_control_plane()
    # The operators' kinds, without their schemas, which manifests.py checks.
    for group, kind in (("cert-manager.io", "Certificate"), ("cert-manager.io", "Issuer"),
                        ("monitoring.coreos.com", "ServiceMonitor"), ("monitoring.coreos.com", "PrometheusRule")):
        schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
        apply({"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition",
               "metadata": {"name": f"{kind.lower()}s.{group}"},
               "spec": {"group": group, "scope": "Namespaced", "names": {"kind": kind, "plural": kind.lower() + "s"},
                        "versions": [{"name": "v1", "served": True, "storage": True, "schema": schema}]}})
    must("kubectl wait --for=condition=established crd --all\n" + documented("helm install").splitlines()[0] + "\n"
         "kubectl label namespace clog pod-security.kubernetes.io/enforce=restricted")
    soon(lambda: names("serviceaccounts") == ["default"], "the controllers run")


def tearDownModule():  # pylint: disable=invalid-name
    if UNUSED and not sys.argv[3:-1]:
        raise AssertionError(f"no test has run these commands of the page: {UNUSED}")


class Trial(unittest.TestCase):
    """Each test begins with a release of five members that has values of the operator's."""

    def setUp(self):
        self.addCleanup(must, "helm uninstall clog -n clog\n"
                              "kubectl -n clog delete cronjobs,jobs,pods,pvc,configmaps,secrets --all")
        must(documented("helm install").splitlines()[1] + " --set image=own:1,cluster=prod,serviceMonitor=true")
        must(documented("replicas=5"))
        soon(lambda: len(names("pods")) == 5, "the members' pods are admitted")

    def members(self):
        """The number of pods and their container."""
        spec = get("statefulset clog")["spec"]
        return spec["replicas"], spec["template"]["spec"]["containers"][0]

    def refuse(self, options, complaint):
        """An upgrade fails, and changes nothing."""
        before = get("statefulset clog")["spec"], get("certificates")
        done = shell("helm upgrade clog deploy/helm -n clog " + options)
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(complaint, done.stderr)
        self.assertEqual((get("statefulset clog")["spec"], get("certificates")), before)

    def test_upgrades_keep_values_and_members(self):
        self.assertEqual(self.members()[1]["image"], "own:1")
        must(documented("image=clog"))
        replicas, container = self.members()
        self.assertEqual((replicas, container["image"]), (5, "clog:" + must("dev/version").strip()))
        self.refuse("--set image=own:2", "from 5 members to 3")
        self.refuse("--set replicas=5", "from prod to clog")
        self.refuse("--reuse-values --set replica=3", "replica")
        self.refuse("--reuse-values --set 'replicas=3,removedMembers={clog-4}'", "from 5 members to 3")
        must("kubectl -n clog scale statefulset clog --replicas=0")
        self.refuse("--reuse-values --set replicas=2", "from 5 members to 2")

    def test_it_shrinks_and_grows_as_documented(self):
        must(re.sub(r".* exec .*\n", "", documented("member remove")))  # no container runs
        self.assertEqual((self.members()[0], names("pvc")), (3, CLAIMS[:3]))
        self.refuse("--reuse-values --set replicas=5", "includes clog-3")
        must(documented("replicas=5").strip() + " --set-json 'removedMembers=[]'")
        self.refuse("--reuse-values --set replicas=3", "from 5 members to 3")

    def end_job(self, name, phase):
        """Waits until a job's pod is admitted, and reports its end as kubelet would."""
        (pod,) = soon(lambda: names(f"pods -l job-name={name}"), f"the pod of {name} is admitted")
        must(f"""kubectl -n clog patch pod {pod} --subresource=status -p '{{"status": {{"phase": "{phase}"}}}}'""")

    def test_backup_and_restore_run_under_restricted(self):
        must("kubectl -n clog apply -f deploy/kubernetes/examples/backup.yaml\n"
             "kubectl -n clog create job backup --from=cronjob/clog-backup")
        self.end_job("backup", "Succeeded")
        old = {claim["metadata"]["uid"] for claim in get("pvc")["items"]}
        with subprocess.Popen(["bash", "-c", documented("examples/restore.yaml")], cwd=WORK) as recipe:
            try:
                self.end_job("clog-restore-check", "Succeeded")
                self.end_job("clog-restore", "Succeeded")
                self.assertEqual(recipe.wait(120), 0)
            finally:
                recipe.kill()
        soon(lambda: names("pvc") == CLAIMS[:3], "the members have claims")
        self.assertFalse(old & {claim["metadata"]["uid"] for claim in get("pvc")["items"]})

    def test_history_is_saved_under_restricted(self):
        for name, values in (("claim", INTO_CLAIM), ("bucket", INTO_BUCKET + ",history.claim=")):
            must(f"helm upgrade clog deploy/helm -n clog --reset-then-reuse-values --set '{values}'\n"
                 f"kubectl -n clog create job {name} --from=cronjob/clog-history")
            self.end_job(name, "Succeeded")

    def test_a_failed_check_leaves_the_volumes(self):
        script = documented("examples/restore.yaml").replace("--timeout=1h", "--timeout=10s")
        with subprocess.Popen(["bash", "-c", script], cwd=WORK) as recipe:
            self.end_job("clog-restore-check", "Failed")
            self.assertNotEqual(recipe.wait(120), 0)
        self.assertEqual(self.members()[0], 5)
        self.assertLessEqual(set(CLAIMS), set(names("pvc")))

    def test_the_other_examples_are_accepted(self):
        privileged = shell("kubectl -n clog apply -f deploy/kubernetes/examples/sidecar.yaml")
        self.assertIn("violates PodSecurity", privileged.stderr)
        must("kubectl -n default apply --dry-run=server -f deploy/kubernetes/examples/sidecar.yaml\n"
             + documented("apply -k") + " --dry-run=server\n"
             "kubectl -n clog create -f deploy/kubernetes/examples/token.yaml")
        self.end_job("clog-hello", "Succeeded")
        must(documented("PrometheusRule"))
        with open(ROOT + "/deploy/prometheus/clog.rules.yml", encoding="utf-8") as rules:
            self.assertEqual(get("prometheusrule clog")["spec"], yaml.safe_load(rules))

    def test_a_lost_disk_gets_a_new_claim_and_pod(self):
        def uids():
            return {one["metadata"]["uid"] for one in get("pvc/data-clog-1 pod/clog-1")["items"]}

        old = uids()
        must(documented("delete pod clog-1"))
        soon(lambda: "data-clog-1" in (claims := names("pvc")) and len(claims) == 5 and len(names("pods")) == 5
             and not old & uids(), "clog-1 has a new pod and a new claim")

    def test_certificates_by_hand_fill_the_secrets_and_can_be_renewed(self):
        def secret(name, key):
            return base64.b64decode(get(f"secret clog-{name}-tls")["data"][key]).decode()

        must(documented("clog cert init"))
        authority, old = secret("0", "ca.crt"), secret("0", "tls.crt")
        must("kubectl -n clog delete secret clog-{0,1,2,ops}-tls\n" + documented("clog cert init"))
        self.assertNotEqual(secret("0", "tls.crt"), old)
        for name in ("0", "1", "2"):
            must(f"openssl verify -CAfile <(echo '{authority}') -verify_hostname clog-{name}.clog-peers.clog.svc "
                 f"<<< '{secret(name, 'tls.crt')}'")
        must(documented("clog-authority"))
        self.assertEqual(get("configmap clog-authority")["data"], {"ca.crt": authority})

    def test_a_member_accepts_the_token_of_a_service_account(self):
        must(documented("openid/v1/jwks"))
        options = [word for word in self.members()[1]["args"] if word.startswith("--jwt")]
        self.assertEqual(options, ["--jwt-keys=/etc/clog/keys", "--jwt-issuer=" + ISSUER])
        os.mkdir(WORK + "/keys")
        for name, text in get("configmap clog-jwt-keys")["data"].items():
            with open(f"{WORK}/keys/{name}", "w", encoding="ascii") as file:
                file.write(text)
        member = start("clogd", f"--data={WORK}/data", "--grpc=127.0.0.1:8400", f"--jwt-keys={WORK}/keys", options[1])
        self.addCleanup(member.wait)
        self.addCleanup(member.terminate)
        rule = "p, jwt:system:serviceaccount:clog:default, log, produce"
        soon(lambda: shell(f"echo '{rule}' | clog acl set -").returncode == 0, "clogd has the access list")
        append = "umask 77; kubectl -n clog create token default {} > token; echo x | clog --token-file token append"
        self.assertEqual(must(append.format("--audience clog")), "0\n")
        self.assertIn("a different audience", shell(append.format("")).stderr)


if __name__ == "__main__":
    if sys.argv[-1] != "--inside":
        sys.exit(enter() if len(sys.argv) > 2 else __doc__)
    folders = f"{os.path.abspath(sys.argv[1])}/cmd:{os.path.abspath(sys.argv[2])}:{os.environ['PATH']}"
    os.environ.clear()  # nothing that could name another cluster
    os.environ.update(PATH=folders, HOME=SPACE, KUBECONFIG=SPACE + "/kubeconfig", CLOG_SERVER="127.0.0.1:8400")
    run("mount", "--make-rprivate", "/")
    run("mount", "-t", "tmpfs", "space", SPACE)
    run("ip", "link", "set", "lo", "up")
    unittest.main(argv=[sys.argv[0], *sys.argv[3:-1]], verbosity=2)
