"""Runs the kubeadm procedure of docs/migration.md, and its way back, on three nodes under a running kube-apiserver.

Usage: kubeadm_live_test.py TROUPECTL TROUPE
A node is a directory with kubeadm's manifest. The test acts as the kubelet, and runs programs in place of images.
"""

import json
import os
import re
import shutil
import subprocess
import sys

import yaml
from live_case import QUESTION, Background
from migration_case import TROUPE, TROUPECTL, MigrationCase, etcd_restore_tool, main

# isort: split
from api_server import ApiServer
from etcd_api import SOURCE_ROOT
from pki import Authority
from server_process import ETCD, founding, free_port, wait_until

PROGRAMS = {name: os.environ.get(name.upper().replace("-", "_")) or shutil.which(name)
            for name in ("kube-apiserver", "kubeadm", "kubectl", "pgrep")}
SECTION = (SOURCE_ROOT / "docs/migration.md").read_text().split("\n## Kubernetes\n")[1].split("\n## ")[0]
SETTINGS, MIGRATE, STOP, START, SAVE, STOP_TROUPE, RESTORE = re.findall(r"(?s)```bash\n(.*?)```", SECTION)
CONFIG_MAPS = "/api/v1/namespaces/default/configmaps"


def kubeadm_manifest(root):
    """The manifest of the node m1 at 10.0.0.1. With an exact version, kubeadm looks nothing up."""
    version = subprocess.check_output([PROGRAMS["kubeadm"], "version", "-o", "short"], text=True).strip()
    common = {"apiVersion": "kubeadm.k8s.io/v1beta4"}
    (root / "kubeadm.yaml").write_text(yaml.safe_dump_all([
        {**common, "kind": "InitConfiguration", "localAPIEndpoint": {"advertiseAddress": "10.0.0.1"},
         "nodeRegistration": {"name": "m1", "criSocket": "unix:///unused.sock"}},
        {**common, "kind": "ClusterConfiguration", "kubernetesVersion": version}]))
    subprocess.run(["unshare", "--map-root-user", PROGRAMS["kubeadm"], "init", "phase", "etcd", "local",
                    "--rootfs", root, "--config=/kubeadm.yaml"], check=True)
    return (root / "etc/kubernetes/manifests/etcd.yaml").read_text()


def on_node(node, text):
    return re.sub("/etc/kubernetes|/var/lib", lambda path: f"{node.directory}{path[0]}", text)


def manifest_path(node):
    return node.directory / "etc/kubernetes/manifests/etcd.yaml"


def install(node, manifest, ca):
    for directory in ("etc/kubernetes/manifests", "etc/kubernetes/pki/etcd", "var/lib"):
        (node.directory / directory).mkdir(parents=True)
    pki = node.directory / "etc/kubernetes/pki/etcd"
    shutil.copy(ca.root, pki / "ca.crt")
    for name in ("server", "peer", "healthcheck-client"):
        identity = ca.issue(f"{node.name}-{name}")
        shutil.copy(identity.certificate, pki / f"{name}.crt")
        shutil.copy(identity.key, pki / f"{name}.key")
    for old, new in (("2381", str(free_port())), ("https://127.0.0.1:2379,", ""), ("name=m1", f"name={node.name}"),
                     ("m1=https://10.0.0.1:2380", node.initial_cluster), ("10.0.0.1:2380", node.peer_address),
                     ("10.0.0.1:2379", node.address)):
        manifest = manifest.replace(old, new)
    manifest_path(node).write_text(on_node(node, manifest))


class Kubeadm(MigrationCase):
    def setUp(self):
        super().setUp()
        self.ca, manifest = Authority(self.home / "pki"), kubeadm_manifest(self.home)
        self.nodes, self.pods = founding(3, ETCD, self.home, authority=self.ca), {}
        for node in self.nodes:
            install(node, manifest, self.ca)
        self.sync_pods()

    def start_api_server(self):
        self.server = ApiServer(PROGRAMS["kube-apiserver"], self.home, self.ca, self.nodes)
        self.addCleanup(self.server.kill)
        wait_until(lambda: self.server.request("GET", "/readyz")[0] == 200, self.server.log_tail, 300)

    def sync_pods(self):
        for node in self.nodes:
            exists = manifest_path(node).exists()
            if not exists and node in self.pods:
                self.pods.pop(node).process.terminate()
            elif exists and node not in self.pods:
                (container,) = yaml.safe_load(manifest_path(node).read_text())["spec"]["containers"]
                command = [TROUPE, *container["command"][1:]]
                if not container["image"].startswith("troupe:"):
                    # etcd 3.4 lacks these two flags.
                    command = [ETCD, *(flag for flag in command[1:] if not re.match("--(feature|watch)-", flag))]
                self.pods[node] = Background(self, node.log_path, *command)

    def begin(self, node, step):
        script = on_node(node, SETTINGS + step).replace("$(hostname)", node.name)
        for number, member in enumerate(self.nodes, 1):
            script = script.replace(f"10.0.0.{number}:2379", member.address)
        for old, new in (("troupectl", TROUPECTL), ("kubectl", PROGRAMS["kubectl"]), ("etcdutl", etcd_restore_tool()),
                         ("deploy/", f"{SOURCE_ROOT}/deploy/")):
            script = script.replace(old, new)
        script = re.sub(r"--initial-cluster=\S+", f"--initial-cluster={node.initial_cluster}", script)
        script = script.replace("10.0.0.1:2380", node.peer_address)
        return Background(self, node.directory / "step.log", "bash", "-ec", f"cd {self.home}\n{script}")

    def run_everywhere(self, step):
        runs = [self.begin(node, step) for node in self.nodes]
        wait_until(lambda: self.sync_pods() or all(run.process.poll() is not None for run in runs), step, 120)
        for run in runs:
            run.finish()
        self.sync_pods()

    def create(self, name):
        body = {"metadata": {"name": name, "labels": {"test": "yes"}}}
        # 409: an earlier attempt was applied, but its response was lost.
        wait_until(lambda: self.server.request("POST", CONFIG_MAPS, body)[0] in (201, 409),
                   lambda: self.server.log_tail() + self.nodes.log_tail(), 180)
        return self.get(name)

    def get(self, name):
        status, body = self.server.request("GET", f"{CONFIG_MAPS}/{name}")
        self.assertEqual(status, 200, body)
        return json.loads(body)

    def assert_continues(self, objects, watch, name):
        """Creates one more object. The old ones keep their resource versions, and the watch goes on."""
        objects[name] = self.create(name)
        self.assertEqual({each: self.get(each) for each in objects}, objects)
        self.assertEqual(json.loads(watch.readline()), {"type": "ADDED", "object": objects[name]})

    def test_the_api_server_continues_on_troupe_and_can_return_to_etcd(self):
        self.start_api_server()
        connection, objects = self.server.connect(), {}
        self.addCleanup(connection.close)
        connection.request("GET", f"{CONFIG_MAPS}?watch=1&labelSelector=test&resourceVersion=0")
        watch = connection.getresponse()
        self.assert_continues(objects, watch, "before")

        runs = [self.begin(node, MIGRATE) for node in self.nodes]
        for node, run in zip(self.nodes, runs, strict=True):
            run.wait_for(QUESTION)
            self.assert_continues(objects, watch, f"during-{node.name}")
            os.write(run.process.stdin.fileno(), b"y\n")
        for run in runs:
            run.finish()
        self.run_everywhere(STOP)
        self.run_everywhere(START)
        self.assert_continues(objects, watch, "on-troupe")
        self.assertTrue(self.nodes[0].metric("troupe_cluster_feature_level"))

        self.server.kill()
        self.begin(self.nodes[0], SAVE).finish()
        self.run_everywhere(STOP_TROUPE)
        self.run_everywhere(RESTORE)
        self.start_api_server()
        self.create("back-on-etcd")
        self.assertEqual({name: self.get(name) for name in objects}, objects)
        self.assertFalse(self.nodes[0].metric("troupe_cluster_feature_level"))


if __name__ == "__main__":
    if not all(PROGRAMS.values()):
        print(f"skipped: needs {', '.join(PROGRAMS)} in PATH, or in variables such as KUBE_APISERVER")
        sys.exit(77)
    main()
