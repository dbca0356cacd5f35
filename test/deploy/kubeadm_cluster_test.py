"""Runs docs/operate/kubeadm.md on Kubernetes nodes. Usage: kubeadm_cluster_test.py TROUPE TROUPECTL"""

import pathlib
import sys
import unittest

import yaml

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
import container_image
import kubernetes_node
from deadlines import PATIENCE_SECONDS
from kubeadm_case import ApiClient, KubeadmCase, blocks
from systemd_host import wait_until

INIT_SETTINGS, JOIN_SETTINGS, UPGRADE_SETTINGS = map(yaml.safe_load, blocks("kubeadm.md", "yaml"))
_, INIT, LIST_MEMBERS, JOIN, RESET, UPGRADE_FIRST, UPGRADE_OTHER = blocks("kubeadm.md", "sh")
IMAGE = container_image.default_tag()


class Kubeadm(KubeadmCase):
    def setUp(self):
        super().setUp()
        self.node = self.add_node().init(INIT_SETTINGS, command=INIT)
        self.assertTrue(self.store_is_troupe(self.node))

    def scale(self, replicas):
        """Returns the set of the UIDs of the Deployment's pods, once they are ready."""
        def ready_pods():
            pods = self.node.get("pods", "-l", "app=idle")["items"]
            ready = [pod for pod in pods if pod["status"].get("containerStatuses", [{}])[0].get("ready")]
            return len(ready) == replicas and {pod["metadata"]["uid"] for pod in ready}

        wait_until(lambda: self.node.kubectl("scale", "deployment/idle", f"--replicas={replicas}"), "the API server")
        return wait_until(ready_pods, f"{replicas} ready pods", 10 * PATIENCE_SECONDS, interval=2)

    def members(self):
        """The name of each member, and whether it is a learner."""
        listing = wait_until(lambda: self.node.shell(LIST_MEMBERS), "the member list", interval=2)
        return sorted((fields[2], fields[5]) for fields in (line.split(", ") for line in listing.splitlines()))

    def test_a_deployment_survives_kills_of_the_store_and_of_the_node(self):
        node = self.node
        node.shell(f"kubectl create deployment idle --image={kubernetes_node.TOOLS_IMAGE} -- sleep infinity")
        pods, client, api_server = self.scale(2), ApiClient(self, node), self.pid_of(node, "kube-apiserver")

        node.kill_container("etcd-cp1", "etcd", "kube-system")
        client.wait_for_a_write()
        self.assertLess(pods, self.scale(3))
        self.assertEqual(self.pid_of(node, "kube-apiserver"), api_server)
        names = client.acknowledged().keys()
        wait_until(lambda: names <= client.watched().keys(), "the watch to deliver every write")
        print(f"kill -9 paused writes for {client.longest_pause():.1f} s")

        node.crash()
        node.boot()
        self.assertLess(pods, self.scale(4))
        self.assert_no_write_is_lost(node, client)

    def test_an_upgrade_without_the_patch_is_rolled_back(self):
        node, client = self.node, ApiClient(self, self.node)
        (image,) = (name for name in node.run("kubeadm", "config", "images", "list", "--config=kubeadm.yaml").split()
                    if "/etcd:" in name)
        node.load_programs(image, etcd=kubernetes_node.ETCD)
        with self.assertRaisesRegex(AssertionError, "rolled the state back to pre-upgrade state"):
            node.upgrade({"kind": "UpgradeConfiguration", "timeouts": {"upgradeManifests": "90s"}},
                         command=UPGRADE_FIRST)
        client.wait_for_a_write()
        self.assertTrue(self.store_is_troupe(node))
        self.assert_no_write_is_lost(node, client)

    def test_upgrades_change_the_image_and_a_reset_deletes_the_data(self):
        node, client = self.node, ApiClient(self, self.node)
        for image, command in ((f"{IMAGE}-a", UPGRADE_FIRST), (f"{IMAGE}-b", UPGRADE_OTHER)):
            node.tag_image(IMAGE, image)
            node.run("sed", "-i", f"s/image: .*/image: {image}/", "/etc/kubernetes/patches/etcd.yaml")
            node.upgrade(UPGRADE_SETTINGS, command=command)
            pod = node.get("-n", "kube-system", "pod/etcd-cp1")
            self.assertEqual((pod["spec"]["containers"][0]["image"], pod["status"]["phase"]), (image, "Running"))
            client.wait_for_a_write()
            print(f"an upgrade paused writes for up to {client.longest_pause():.1f} s")
        self.assert_no_write_is_lost(node, client)

        node.shell(RESET)
        self.assertIsNone(self.pid_of(node, "etcd"))
        self.assertEqual(node.run("ls", "-A", "/var/lib/etcd"), "")

    def test_a_second_node_joins_as_a_voter(self):
        client = ApiClient(self, self.node)
        second = self.add_node().join(self.node, JOIN_SETTINGS, command=JOIN)
        self.assertEqual(self.members(), [("cp1", "false"), ("cp2", "false")])
        self.assertTrue(self.store_is_troupe(second))
        client.wait_for_a_write()
        self.assert_no_write_is_lost(second, client)


if __name__ == "__main__":
    kubernetes_node.require("buildah", "busybox")
    Kubeadm.programs = sys.argv[1:3]
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
