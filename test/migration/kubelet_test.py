"""Runs the kubeadm procedure of docs/operate/migration.md, and its ways back, on Kubernetes nodes.

Usage: kubelet_test.py TROUPECTL TROUPE
"""

import concurrent.futures
import re

from migration_case import TROUPE, TROUPECTL, etcd_restore_tool, main

# isort: split
import kubernetes_node
from kubeadm_case import ApiClient, KubeadmCase, blocks
from systemd_host import wait_until

(SETTINGS, REMOVE_MIRROR_PODS, MIGRATE, SWITCH, REMOVE_POLICY,
 LIFT_FENCE, STOP_API_SERVER, CONVERT, RESTORE) = blocks("migration.md", "bash", "Kubernetes")


class Kubelet(KubeadmCase):
    programs = (TROUPE, TROUPECTL)

    def found_cluster(self, size):
        self.first = self.add_node().init()
        self.nodes = [self.first, *(self.add_node().join(self.first) for _ in range(1, size))]
        for node in self.nodes:
            node.install_program("troupectl", TROUPECTL)
            node.install_program("etcdutl", etcd_restore_tool())
        self.assert_store(troupe=False)

    def run_on(self, node, block, answer=""):
        """Runs a block of the manual, which has the addresses of three nodes and the peer URL of the first."""
        script = (SETTINGS + block).replace("peer-urls=https://10.0.0.1", f"peer-urls=https://{node.address}")
        if len(self.nodes) == 1:
            script = re.sub(r",(cp\d=)?https://10\.0\.0\.[23]:\d+", "", script)
        return node.run("bash", "-ec", script, input=answer)

    def run_everywhere(self, block, answer=""):
        with concurrent.futures.ThreadPoolExecutor(len(self.nodes)) as pool:
            list(pool.map(lambda node: self.run_on(node, block, answer), self.nodes))

    def assert_store(self, troupe):
        self.assertEqual({self.store_is_troupe(node) for node in self.nodes}, {troupe})

    def mirror_pod_images(self):
        pods = self.first.get("pods", "-n", "kube-system", "-l", "component=etcd")["items"]
        return [pod["spec"]["containers"][0]["image"].split(":")[0] for pod in pods]

    def migrate(self):
        api_servers = [self.pid_of(node, "kube-apiserver") for node in self.nodes]
        clients = [ApiClient(self, node) for node in self.nodes]
        self.run_on(self.first, REMOVE_MIRROR_PODS)
        self.assertEqual(self.mirror_pod_images(), [])
        self.run_everywhere(MIGRATE, "y\n")
        self.run_everywhere(SWITCH)
        for client in clients:
            client.wait_for_a_write()
        for client in clients:
            client.stop_writing()
        print(f"writes paused for {', '.join(f'{client.longest_pause():.1f} s' for client in clients)}")
        self.assert_store(troupe=True)
        self.assertEqual([self.pid_of(node, "kube-apiserver") for node in self.nodes], api_servers)
        for node, client in zip(self.nodes, clients, strict=True):
            # The policy refused each of the kubelet's calls, so none waited for the store.
            failures = re.findall(r"Failed \w+ (?:a )?mirror pod.*pod=\"kube-system/etcd-.*", node.journal("kubelet"))
            self.assertEqual([line for line in failures if re.search("(?i)timeout|deadline", line)], [])
            self.assertIn("no mirror pods during the migration", failures[-1])
            self.assert_no_write_is_lost(node, *clients)
            wait_until(lambda node=node, client=client: client.watched() == self.config_maps(node),
                       "the watch to deliver every object, with its resource version")

        self.run_on(self.first, REMOVE_POLICY)
        wait_until(lambda: self.mirror_pod_images() == ["troupe"] * len(self.nodes), "the mirror pods", interval=3)

    def return_to_etcd(self):
        objects = self.config_maps(self.first)
        self.run_everywhere(STOP_API_SERVER)
        self.run_on(self.first, CONVERT)
        self.first.copy_out("etcd.db", self.testbed.directory / "etcd.db")
        for node in self.nodes[1:]:
            node.copy_in(self.testbed.directory / "etcd.db", "etcd.db")
        self.run_everywhere(RESTORE)
        self.assertEqual(self.config_maps(self.first), objects)
        ApiClient(self, self.nodes[-1])
        self.assert_store(troupe=False)

    def test_one_node_gives_up_then_migrates_and_returns(self):
        self.found_cluster(1)
        client = ApiClient(self, self.first)
        self.run_everywhere(MIGRATE, "y\n")
        self.run_everywhere(LIFT_FENCE)
        client.wait_for_a_write()
        client.stop_writing()
        self.migrate()
        self.assert_no_write_is_lost(self.first, client)
        self.return_to_etcd()

    def test_three_nodes_migrate_and_return(self):
        self.found_cluster(3)
        self.migrate()
        self.return_to_etcd()


if __name__ == "__main__":
    kubernetes_node.require("buildah", "busybox")
    main()
