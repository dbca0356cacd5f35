"""The base of tests that run the manual's kubeadm commands on Kubernetes nodes, while clients use the API."""

import itertools
import json
import pathlib
import re
import subprocess
import tempfile
import textwrap
import unittest

import container_image
import machine_state
from deadlines import PATIENCE_SECONDS
from kubernetes_node import KubernetesNode
from systemd_host import Testbed, wait_until

PKI = "/etc/kubernetes/pki"
CURL = (f"curl -sfN --cacert {PKI}/ca.crt --cert {PKI}/apiserver-kubelet-client.crt "
        f"--key {PKI}/apiserver-kubelet-client.key")
# A request does not wait for the one before, so the first response after an outage comes at once.
WRITE = """for ((i = 0; ; i++)); do
  test -e /run/stop-writing && break
  name=$HOSTNAME-$$-$i
  {CURL} --max-time 5 -o /dev/null {url} --json '{{"metadata": {{"name": "'$name'", "labels": {{"test": ""}}}}}}' &&
    echo $name $EPOCHREALTIME &
  sleep 0.4
done; wait; rm /run/stop-writing"""


def blocks(page, language, heading=None):
    """The code blocks of a page of the manual, or of one of its sections."""
    text = (container_image.ROOT / "docs/operate" / page).read_text()
    if heading:
        text = text.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    return [textwrap.dedent(block) for block in re.findall(rf"(?s)```{language}\n(.*?)```", text)]


class ApiClient:
    """Creates ConfigMaps through the API server of a node, and watches them."""

    def __init__(self, case, node):
        self._node = node
        url = f"https://{node.address}:6443/api/v1/namespaces/default/configmaps"
        self._writer, self._writes = self._start(case, WRITE.format(CURL=CURL, url=url))
        _, self._events = self._start(case, f"{CURL} '{url}?watch=1&labelSelector=test&timeoutSeconds=3600'")
        self.wait_for_a_write()

    def _start(self, case, script):
        output = case.enterContext(tempfile.NamedTemporaryFile())  # noqa: SIM115
        process = subprocess.Popen(self._node.command("bash", "-c", script), stdin=subprocess.DEVNULL, stdout=output)
        case.processes.append(process)
        return process, pathlib.Path(output.name)

    def acknowledged(self):
        """The time of each successful response, by the name of the ConfigMap."""
        return {name: float(time) for name, time in re.findall(r"(\S+) (\S+)\n", self._writes.read_text())}

    def watched(self):
        """The ConfigMaps that the watch has delivered, by name. It does not reconnect."""
        events = map(json.loads, re.findall(r".*\n", self._events.read_text()))
        return {event["object"]["metadata"].get("name"): event["object"] for event in events}

    def wait_for_a_write(self):
        # More than can have been on their way.
        count = len(self.acknowledged()) + 15
        wait_until(lambda: len(self.acknowledged()) > count, f"writes through {self._node.name}", 10 * PATIENCE_SECONDS)

    def longest_pause(self):
        return max(after - before for before, after in itertools.pairwise(sorted(self.acknowledged().values())))

    def stop_writing(self):
        self._node.run("touch", "/run/stop-writing")
        self._writer.wait(timeout=5 * PATIENCE_SECONDS)


class KubeadmCase(unittest.TestCase):
    programs = ()  # troupe and troupectl

    @classmethod
    def setUpClass(cls):
        directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.image = container_image.make_archive(directory / "troupe.tar", *cls.programs)

    def setUp(self):
        self.processes = []  # They end with their nodes.
        self.addCleanup(lambda: [process.wait() for process in self.processes])
        self.enterContext(machine_state.unchanged())
        self.testbed = self.enterContext(Testbed())
        self.addCleanup(self._print_diagnostics)

    def _print_diagnostics(self):
        for node in self.testbed.hosts:
            print(node.diagnostics() if node.pid else f"{node.name} is not running")

    def add_node(self):
        """A node with Troupe's image and the manual's patch."""
        name = f"cp{len(self.testbed.hosts) + 1}"
        node = KubernetesNode(self.testbed, name, mounts={"/deploy": container_image.ROOT / "deploy"}).boot()
        node.load_image(self.image)
        node.shell(*blocks("kubeadm.md", "sh", "The patch"))
        return node

    def config_maps(self, node):
        listing = wait_until(lambda: node.get("configmaps", "-l", "test", "--show-managed-fields"), "the API server")
        return {each["metadata"]["name"]: each for each in listing["items"]}

    def assert_no_write_is_lost(self, node, *clients):
        acknowledged = {name for client in clients for name in client.acknowledged()}
        self.assertEqual(acknowledged - self.config_maps(node).keys(), set())

    def store_is_troupe(self, node):
        return "troupe_cluster_feature_level" in node.run("curl", "-sS", "http://127.0.0.1:2381/metrics")

    def pid_of(self, node, component):
        return node.container_pid(f"{component}-{node.name}", component, "kube-system")
