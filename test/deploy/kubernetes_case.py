"""The base of tests that run the manual's Kubernetes commands on a real node, with the image of the given programs.

All cases of a program share one node. Each gets a new namespace `troupe` and works in a directory like the source tree.
"""

import itertools
import json
import os
import pathlib
import re
import shutil
import sys
import time
import unittest

ROOT = pathlib.Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / "test/support"))
import container_image
import kubernetes_node
import minio_server
import systemd_host
from deadlines import LONG_TIMEOUTS, PATIENCE_SECONDS
from systemd_host import Testbed, wait_until

SOURCE = "/root/troupe"
IMAGE = f"localhost/{container_image.default_tag()}"
CLIENT_TLS = {"ETCDCTL_CACERT": "/etc/troupe/client/ca.crt", "ETCDCTL_CERT": "/etc/troupe/client/tls.crt",
              "ETCDCTL_KEY": "/etc/troupe/client/tls.key"}
WRITER = """trap exit TERM; n=0
while :; do n=$((n + 1)); troupectl put "written/$n" "$n" >/dev/null 2>&1 && echo "$n $(date +%s)"; sleep 0.2; done"""

DIAGNOSTICS = """exec 2>&1; kubectl get pods,pvc; kubectl get events --sort-by=.lastTimestamp | tail -n 15
tail -n 8 /var/log/pods/troupe_*/*/*.log | cut -c -500"""


def block(page, text):
    """The first code block of a page that contains `text`, for the registry `localhost`."""
    blocks = re.findall(r"(?ms)^```\w*\n(.*?)^```", (ROOT / "docs/operate" / page).read_text())
    return next(each for each in blocks if text in each).replace("REGISTRY", "localhost")


def find_program(name):
    variable = name.upper()
    return os.environ.get(variable) or shutil.which(name) or systemd_host.skip(f"needs {name} in PATH or in {variable}")


class KubernetesCase(unittest.TestCase):
    node = None

    def setUp(self):
        self.node.add_volumes(14)
        self.node.shell(f"rm -rf /root/pki {SOURCE}/backup.db /var/lib/minio/backups/prod")
        self.addCleanup(self.delete_namespace)

    def delete_namespace(self):
        def is_gone():
            # Unless the namespace changes, its controller may look at it only every 5 minutes.
            self.node.attempt("kubectl", "annotate", "--overwrite", "namespace/troupe", f"seen={time.time()}")
            return not self.node.kubectl("get", "namespace/troupe", "--ignore-not-found")
        self.node.kubectl("delete", "namespace/troupe", "--ignore-not-found", "--wait=false")
        wait_until(is_gone, "the deletion of the namespace", interval=3)

    def run(self, result=None):
        """Adds the state of the pods to a failure, before the cleanup deletes them."""
        method = getattr(self, self._testMethodName)

        def diagnosed():
            try:
                method()
            except AssertionError:
                print(self.node.attempt("bash", "-c", DIAGNOSTICS).stdout, flush=True)
                raise
        setattr(self, self._testMethodName, diagnosed)
        return super().run(result)

    def shell(self, script):
        started = time.monotonic()
        output = self.node.shell(f"cd {SOURCE}\n{script}", timeout=30 * PATIENCE_SECONDS)
        print(f"{time.monotonic() - started:4.0f} s: {script.strip().splitlines()[-1][:110]}", flush=True)
        return output

    def assert_refused(self, script, text):
        with self.assertRaises(AssertionError) as raised:
            self.shell(script)
        self.assertIn(text, str(raised.exception).partition("ended with status")[2])

    def restrict_namespace(self):
        self.node.kubectl("label", "namespace", "troupe", "pod-security.kubernetes.io/enforce=restricted")

    def write_backup_env(self, **more):
        variables = {"AWS_ENDPOINT_URL": f"http://{self.node.address}:9000", **more,
                     "AWS_ACCESS_KEY_ID": minio_server.ACCESS_KEY, "AWS_SECRET_ACCESS_KEY": minio_server.SECRET_KEY}
        self.node.write(f"{SOURCE}/backup.env", "".join(f"{name}={value}\n" for name, value in variables.items()))

    def start_pod(self, name, command, env):
        self.node.kubectl("create", "-f", "-", input=json.dumps({
            "apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {
                "restartPolicy": "Never", "enableServiceLinks": False, "terminationGracePeriodSeconds": 1,
                "securityContext": {"runAsNonRoot": True, "fsGroup": 10001,
                                    "seccompProfile": {"type": "RuntimeDefault"}},
                "containers": [{
                    "name": name, "image": IMAGE, "command": command,
                    "env": [{"name": key, "value": value} for key, value in env.items()],
                    "resources": {"requests": {"cpu": "50m"}},
                    "securityContext": {"allowPrivilegeEscalation": False, "capabilities": {"drop": ["ALL"]}},
                    "volumeMounts": [{"name": "tls", "mountPath": "/etc/troupe/client"}]}],
                "volumes": [{"name": "tls", "secret": {"secretName": "troupe-client-tls", "optional": True}}]}}))

    def start_writer(self, **env):
        """Starts the pod `client`, which puts one new key after another through the Service."""
        self.start_pod("client", ["sh", "-c", WRITER], {"ETCDCTL_ENDPOINTS": "http://troupe.troupe.svc:2379"} | env)
        self._reported = 0
        wait_until(self.acknowledged, "the first write", interval=2)

    def acknowledged(self):
        """The number and the time of each successful put."""
        return [tuple(map(int, line.split())) for line in self.node.kubectl("logs", "client").splitlines()]

    def ctl(self, *arguments):
        return self.node.kubectl("exec", "client", "--", "troupectl", *LONG_TIMEOUTS,
                                 *arguments)

    def assert_writes_survive(self, expected=None):
        """The cluster takes new writes, and has all that it has acknowledged, or else those in `expected`."""
        count = len(self.acknowledged())
        writes = wait_until(lambda: len(now := self.acknowledged()) > count and now, "another write", interval=2)
        stored = wait_until(lambda: self.ctl("get", "written/", "--prefix", "--print-value-only"), "a read", interval=2)
        self.assertEqual({number for number, _ in expected or writes} - set(map(int, stored.split())), set())
        new, self._reported = writes[max(self._reported - 1, 0):], len(writes)
        pause = max((later - earlier for (_, earlier), (_, later) in itertools.pairwise(new)), default=0)
        print(f"        {len(new)} writes, {new[-1][0] - new[0][0] + 1 - len(new)} failed, longest pause {pause} s",
              flush=True)

    def members(self):
        """Returns the cluster's id, and the id of each started voter by its name."""
        listed = json.loads(wait_until(lambda: self.ctl("member", "list", "-w", "json"), "the members", interval=2))
        return listed["header"]["cluster_id"], {
            each.get("name", "") if not each.get("isLearner") else "learner": each["ID"] for each in listed["members"]}

    def wait_for_log(self, source, text):
        wait_until(lambda: text in self.node.kubectl("logs", source), f"{text!r} from {source}", interval=2)

    def wait_for_members(self, count):
        """Returns `members()` once exactly the first `count` pods exist, are ready and up to date, and vote."""
        def settled():
            found = self.node.get("statefulset", "troupe")
            status = found["status"]
            return (status["observedGeneration"] == found["metadata"]["generation"]
                    and [status.get(key) for key in ("replicas", "readyReplicas", "updatedReplicas")] == [count] * 3
                    and not any("deletionTimestamp" in self.node.get("pod", name)["metadata"] for name in names)
                    and sorted(self.members()[1]) == names)
        names = [f"troupe-{n}" for n in range(count)]
        wait_until(settled, f"{count} members", timeout=10 * PATIENCE_SECONDS, interval=3)
        return self.members()

    def assert_replaces_a_lost_volume(self, page, count):
        cluster, before = self.members()
        self.shell(block(page, "delete pvc/data-troupe-1"))
        wait_until(lambda: self.members()[1]["troupe-1"] != before["troupe-1"], "a new member", interval=3)
        now = self.wait_for_members(count)
        self.assertEqual(now, (cluster, before | {"troupe-1": now[1]["troupe-1"]}))
        self.assert_writes_survive()


def main(*programs):
    """Takes TROUPE and TROUPECTL from the arguments. `programs` are further ones that the node needs."""
    kubernetes_node.require()
    for name in ("buildah", "busybox"):
        find_program(name)
    mounts = {f"/usr/local/bin/{name}": find_program(name) for name in ("minio", *programs)}
    mounts[f"{SOURCE}/deploy"] = ROOT / "deploy"
    with Testbed() as testbed:
        archive = container_image.make_archive(testbed.directory / "image", sys.argv.pop(1), sys.argv.pop(1), IMAGE)
        node = kubernetes_node.KubernetesNode(testbed, "node", mounts, packages=["openssl"]).boot()
        node.load_image(archive)
        for tag in (container_image.default_tag(), "localhost/troupe:next"):
            node.tag_image(IMAGE, tag)
        node.init()
        node.run("mkdir", "-p", "/var/lib/minio/backups")
        node.run("systemd-run", f"--setenv=MINIO_ROOT_USER={minio_server.ACCESS_KEY}", "--setenv=MINIO_BROWSER=off",
                 f"--setenv=MINIO_ROOT_PASSWORD={minio_server.SECRET_KEY}", "--setenv=MINIO_UPDATE=off",
                 "--setenv=HOME=/root", "minio", "server", "--quiet", "/var/lib/minio")
        KubernetesCase.node = node
        unittest.main(verbosity=2)
