"""Runs the static pod that kubeadm writes for etcd from the image. Usage: kubeadm_image_test.py IMAGE_DIRECTORY"""

import json

import yaml
from containers import DEPLOY, GATEWAY, ImageCase, main, program, run
from pods import Kubelet, probe

PKI = "/etc/kubernetes/pki/etcd"
ETCDCTL = ["etcdctl", "--endpoints=https://127.0.0.1:2379", f"--cacert={PKI}/ca.crt",
           f"--cert={PKI}/healthcheck-client.crt", f"--key={PKI}/healthcheck-client.key"]


class Kubeadm(ImageCase):
    def static_pod(self, **settings):
        """Has kubeadm write its keys, data directory and manifest below the test's directory."""
        run("cp", "-r", DEPLOY / "kubernetes/kubeadm", self.directory / "patches")
        # With an exact version, kubeadm looks nothing up.
        version = run(KUBEADM, "version", "-o", "short").strip()
        common = {"apiVersion": "kubeadm.k8s.io/v1beta4"}
        (self.directory / "kubeadm.yaml").write_text(yaml.safe_dump_all([
            {**common, "kind": "InitConfiguration", "localAPIEndpoint": {"advertiseAddress": GATEWAY},
             "nodeRegistration": {"name": "cp1", "criSocket": "unix:///unused.sock"}, **settings},
            {**common, "kind": "ClusterConfiguration", "kubernetesVersion": version}]))
        for phase in ("certs etcd-ca", "certs etcd-server", "certs etcd-peer", "certs etcd-healthcheck-client",
                      "etcd local"):
            run(KUBEADM, "init", "phase", *phase.split(), "--rootfs", self.directory, "--config=/kubeadm.yaml")
        return yaml.safe_load((self.directory / "etc/kubernetes/manifests/etcd.yaml").read_text())["spec"]

    def start_pod(self, pod):
        self.assertTrue(pod["hostNetwork"])
        return self.start(Kubelet(self.directory, "kube-system").spec(pod, "etcd-cp1"))

    def test_the_patched_pod_passes_its_probes_and_serves(self):
        pod = self.static_pod(patches={"directory": "/patches"})
        (etcd,) = pod["containers"]
        self.assertEqual((etcd["image"].split(":")[0], etcd["command"][0]), ("troupe", "etcd"))
        container = self.start_pod(pod)
        for name in ("startupProbe", "livenessProbe", "readinessProbe"):
            container.wait_until(lambda name=name: probe(etcd, name, GATEWAY), name)
        container.output(*ETCDCTL, "put", "/registry/k", "v")
        self.assertEqual(container.stop(), 0)

        container.start().wait_until(lambda: probe(etcd, "readinessProbe", GATEWAY), "ready after a restart")
        self.assertEqual(container.output(*ETCDCTL, "get", "/registry/k"), "/registry/k\nv\n")
        (member,) = json.loads(container.output(*ETCDCTL, "member", "list", "-w", "json"))["members"]
        self.assertEqual((member["name"], member["peerURLs"]), ("cp1", [f"https://{GATEWAY}:2380"]))

    def test_without_the_patch_the_image_user_may_not_read_the_files(self):
        container = self.start_pod(self.static_pod())
        self.assertEqual(container.wait(), 1)
        self.assertIn("permission denied", container.log().lower())


if __name__ == "__main__":
    KUBEADM = program("kubeadm")
    main()
