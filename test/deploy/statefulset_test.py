"""Runs the pods of deploy/kubernetes, without and with TLS. Usage: statefulset_test.py IMAGE_DIRECTORY"""

import json
import shutil
import signal

from containers import DEPLOY, ImageCase, main, new_address, program, run
from pods import Kubelet, probe, render, selects, volume_shell

NAMESPACE = "storage"


class Plain(ImageCase):
    overlay, scheme = "base", "http"

    def setUp(self):
        super().setUp()
        self.objects = render(KUBECTL, self.overlay)
        self.members = self.objects["StatefulSet", "troupe"]["spec"]
        self.names = [f"troupe-{n}" for n in range(self.members["replicas"])]
        self.kubelet, self.pods = Kubelet(self.directory, NAMESPACE), {}

    def host_name(self, name):
        return f"{name}.{self.members['serviceName']}.{NAMESPACE}.svc"

    def dns_name(self, name):
        return f"{self.host_name(name)}.cluster.local"

    def peer_url(self, name):
        return f"{self.scheme}://{self.host_name(name)}:2380"

    def schedule(self, name, address=None):
        """Starts a pod, but does not publish its address."""
        spec = self.kubelet.spec(self.members["template"]["spec"], name, self.members["volumeClaimTemplates"])
        self.pods[name] = self.start(spec, address or new_address())
        return self.pods[name]

    def publish(self, *names):
        for name in names:
            self.dns.move_host(self.dns_name(name), self.pods[name].host.address)

    def delete(self, name):
        pod = self.pods.pop(name)
        self.assertEqual(pod.stop(), 0, pod.log())
        pod.host.unplug()
        return pod.host.address

    def lose_node(self, name):
        pod = self.pods.pop(name)
        pod.host.unplug()
        pod.stop(signal.SIGKILL)
        return pod.host.address

    def passes(self, name, kind):
        return probe(self.members["template"]["spec"]["containers"][0], kind, self.pods[name].host.address)

    def wait_for(self, kind, *names):
        for name in names:
            self.pods[name].wait_until(lambda name=name: self.passes(name, kind), f"{kind} of {name}")

    def start_all(self):
        for name in self.names:
            self.schedule(name)
        self.publish(*self.names)
        self.wait_for("readinessProbe", *self.names)

    def write_through_each(self, value):
        """Each running member must take a write, which all of them then return."""
        self.wait_for("readinessProbe", *self.pods)
        for name, pod in self.pods.items():
            pod.wait_until(lambda pod=pod, name=name: pod.exec("troupectl", "put", name, value).returncode == 0, "put")
        for name, pod in self.pods.items():
            values = pod.output("troupectl", "get", "--prefix", "--print-value-only", "troupe-").splitlines()
            self.assertEqual(values.count(value), len(self.pods))
            self.assertTrue(self.passes(name, "livenessProbe"))

    def status(self, name):
        return json.loads(self.pods[name].output("troupectl", "endpoint", "status", "-w", "json"))[0]["Status"]

    def leader_first(self):
        def follows(name):
            status = self.status(name)
            return status["leader"] != status["header"]["member_id"]
        return sorted(self.pods, key=follows)

    def back_up(self, **env):
        pod = self.objects["CronJob", "troupe-backup"]["spec"]["jobTemplate"]["spec"]["template"]["spec"]
        spec = self.kubelet.spec(pod, "troupe-backup")
        spec.env |= env
        job = self.start(spec, new_address())
        return job.wait(), job.log()

    def backups(self):
        return sorted(path.name for path in self.kubelet.claim("troupe-backups").glob("*.db"))

    def test_services_and_budget_select_only_the_members(self):
        headless = self.objects["Service", self.members["serviceName"]]["spec"]
        self.assertEqual((headless["clusterIP"], headless["publishNotReadyAddresses"]), ("None", True))
        self.assertEqual(self.members["podManagementPolicy"], "Parallel")
        backup = self.objects["CronJob", "troupe-backup"]["spec"]["jobTemplate"]["spec"]["template"]
        for selector in (headless["selector"], self.objects["Service", "troupe"]["spec"]["selector"],
                         self.objects["PodDisruptionBudget", "troupe"]["spec"]["selector"]["matchLabels"]):
            self.assertTrue(selects(selector, self.members["template"]))
            self.assertFalse(selects(selector, backup))

    def test_pods_start_in_any_order_before_their_names_resolve(self):
        self.dns.failing = True
        self.wait_for_lookups(self.schedule("troupe-2"), self.dns_name("troupe-0"))
        self.dns.failing = False
        self.wait_for_lookups(self.schedule("troupe-0"), self.dns_name("troupe-2"))
        self.publish(*self.pods)
        first = self.pods["troupe-0"]
        first.wait_until(lambda: "waiting for troupe-1;" in first.log(), "founding waits for the third pod")
        self.assertFalse(self.passes("troupe-0", "readinessProbe"))

        self.schedule("troupe-1")
        self.wait_for_lookups(self.pods["troupe-1"], self.dns_name("troupe-1"))
        self.publish("troupe-1")
        self.write_through_each("three")
        self.pods["troupe-1"].output("troupectl", "endpoint", "health", "--cluster")
        self.assertTrue(self.pods["troupe-1"].healthy())

    def test_running_peers_follow_a_pod_to_its_new_address(self):
        self.start_all()
        moved, other, _ = self.leader_first()
        self.lose_node(moved)
        self.write_through_each("without the leader")
        self.wait_for_lookups(self.schedule(moved), self.dns_name(moved))
        self.publish(moved)
        self.write_through_each("moved")
        self.delete(other)
        self.write_through_each("the moved member is in the quorum")

    def test_two_pods_swap_addresses_while_the_third_runs(self):
        self.start_all()
        self.write_through_each("before")
        first, second, third = self.leader_first()
        addresses = self.lose_node(first), self.delete(second)
        self.pods[third].wait_until(lambda: not self.passes(third, "readinessProbe"), "the quorum is lost")
        self.assertTrue(self.passes(third, "livenessProbe"))
        self.schedule(first, addresses[1])
        self.wait_for_lookups(self.schedule(second, addresses[0]), self.dns_name(first))
        self.publish(first, second)
        self.write_through_each("swapped")

    def test_all_pods_restart_at_new_addresses(self):
        self.start_all()
        self.pods["troupe-0"].output("troupectl", "put", "k", "v")
        for name in self.names:
            self.lose_node(name)
        self.dns.reset()
        for name in reversed(self.names):
            self.schedule(name)
        self.wait_for_lookups(self.pods["troupe-0"], self.dns_name("troupe-2"))
        self.publish(*self.names)
        self.write_through_each("restarted")
        self.assertEqual(self.pods["troupe-2"].output("troupectl", "get", "k"), "k\nv\n")

    def test_a_pod_that_lost_its_volume_is_replaced(self):
        self.start_all()
        self.write_through_each("before")
        member_id = self.status("troupe-1")["header"]["member_id"]
        self.lose_node("troupe-1")
        shutil.rmtree(self.kubelet.claim("data-troupe-1"))
        self.write_through_each("without it")
        self.kubelet.config_maps["troupe-bootstrap"] = {"state": "existing"}
        self.schedule("troupe-1")
        self.publish("troupe-1")
        self.write_through_each("replaced")
        self.assertNotEqual(self.status("troupe-1")["header"]["member_id"], member_id)

    def test_backup_job_keeps_the_newest_backups_which_restore_the_cluster(self):
        self.start_all()
        self.pods["troupe-0"].output("troupectl", "put", "k", "saved")
        old = [f"troupe-2020010{day}T000000Z.db" for day in range(1, 9)]
        self.kubelet.claim("troupe-backups").mkdir(parents=True)
        for name in [*old, "troupe-mine.db"]:
            (self.kubelet.claim("troupe-backups") / name).touch()
        self.dns.move_host(f"troupe.{NAMESPACE}.svc.cluster.local", self.pods["troupe-1"].host.address)

        self.assertEqual(self.back_up(KEEP="0"), (1, "KEEP must be a positive number\n"))
        self.assertNotEqual(self.back_up(ETCDCTL_ENDPOINTS="troupe:1")[0], 0)
        self.assertEqual(self.backups(), [*old, "troupe-mine.db"])
        status, log = self.back_up()
        self.assertEqual(status, 0, log)
        *kept, newest, foreign = self.backups()
        self.assertEqual((kept, foreign), (old[2:], "troupe-mine.db"))

        self.pods["troupe-0"].output("troupectl", "put", "k", "lost")
        cluster = ",".join(f"{name}={self.peer_url(name)}" for name in self.names)
        for name in self.names:
            self.delete(name)
        self.dns.reset()
        for name in self.names:
            claim = self.kubelet.claim(f"data-{name}")
            shell = self.start(self.kubelet.spec(volume_shell(claim.name)["spec"], "troupe-shell"), new_address())
            shutil.copyfile(self.kubelet.claim("troupe-backups") / newest, claim / "backup.db")
            shell.output("sh", "-c", '[ ! -e data ] || mv -T data "data.before-$(date -u +%Y%m%dT%H%M%SZ)"')
            shell.output("troupectl", "snapshot", "restore", "backup.db", "--data-dir=data", f"--name={name}",
                         f"--initial-advertise-peer-urls={self.peer_url(name)}", f"--initial-cluster={cluster}")
        self.kubelet.config_maps["troupe-bootstrap"] = {"state": "existing"}
        self.start_all()
        self.assertEqual(self.pods["troupe-2"].output("troupectl", "get", "k"), "k\nsaved\n")


class Tls(Plain):
    overlay, scheme = "tls", "https"

    def setUp(self):
        super().setUp()
        run(DEPLOY / "kubernetes/tls/make-certificates", NAMESPACE, self.directory / "pki")
        for name in ("server", "peer", "client"):
            self.kubelet.secrets[f"troupe-{name}-tls"] = self.directory / "pki" / name

    def test_clients_need_a_certificate_and_probes_need_no_login(self):
        self.start_all()
        pod = self.pods["troupe-0"]
        anonymous = pod.exec("env", "-u", "ETCDCTL_CERT", "-u", "ETCDCTL_KEY", "troupectl", "get", "k")
        self.assertNotEqual(anonymous.returncode, 0)
        for command in ("user add root --no-password", "user grant-role root root", "auth enable"):
            pod.output("troupectl", *command.split())
        self.write_through_each("authenticated")
        self.dns.move_host(f"troupe.{NAMESPACE}.svc.cluster.local", pod.host.address)
        status, log = self.back_up()
        self.assertEqual(status, 0, log)


if __name__ == "__main__":
    KUBECTL = program("kubectl")
    main()
