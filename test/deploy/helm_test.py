"""Runs the Helm chart under a real kubelet, with the commands and values of docs/operate/helm.md.

Usage: helm_test.py TROUPE TROUPECTL [CLASS[.CASE] ...]
"""

import json
import re
import subprocess
import sys
import tempfile

import yaml
from kubernetes_case import CLIENT_TLS, PATIENCE_SECONDS, ROOT, KubernetesCase, block, container_image, main, wait_until

sys.path.insert(1, str(ROOT / "test/upgrade"))
import previous_release

PAGE = "helm.md"
UPGRADE = block(PAGE, "helm upgrade").strip()
UPGRADE_NOW = UPGRADE.removesuffix(" --wait")
INSTALL = block(PAGE, "helm install").splitlines()[0]
CONTROLLER = "deploy/troupe-controller"
RESTORE_BACKUP = block(PAGE, "troupe backup restore")
RESTORE_SNAPSHOT = block(PAGE, "troupe snapshot restore")


class Chart(KubernetesCase):
    def setUp(self):
        super().setUp()
        self.shell(block(PAGE, "create namespace"))
        self.restrict_namespace()
        self.values = {"resources": {"requests": {"cpu": "150m"}}}  # five members must fit on two cores
        self.set_values("repository:")

    def set_values(self, *examples, **values):
        """Adds the page's examples that contain these texts, and `values`, to the values file."""
        for text in examples:
            self.values |= yaml.safe_load(block(PAGE, text))
        self.values |= values
        self.node.write("/root/my-values.yaml", yaml.safe_dump(self.values))

    def set_tag(self, tag):
        self.set_values(image=self.values["image"] | {"tag": tag})

    def install(self, **client):
        self.assertIn("healthy", self.shell(block(PAGE, "helm install")))
        self.start_writer(**client)
        return self.wait_for_members(self.values.get("replicas", 3))

    def pods(self):
        """The members' pods, by name."""
        pods = self.node.get("pods", "-l", "app.kubernetes.io/component=server")["items"]
        return {each["metadata"]["name"]: each for each in pods}

    def runs(self):
        """Changes whenever a member restarts."""
        return {name: pod["status"]["containerStatuses"][0]["containerID"] for name, pod in self.pods().items()}

    def follow(self, pod):
        """Returns a function that waits for the end of the pod's member, and returns its log."""
        log = self.enterContext(tempfile.TemporaryFile("w+"))  # noqa: SIM115
        process = subprocess.Popen(self.node.command("kubectl", "logs", "-f", pod, "-c", "troupe"), stdout=log)
        wait_until(log.tell, f"the log of {pod}")

        def finish():
            process.wait(10 * PATIENCE_SECONDS)
            log.seek(0)
            return log.read()
        return finish

    def assert_removed_before_it_stopped(self, log):
        self.assertRegex(log, "permanently removed|stopping: this pod is not a voter")

    def save_snapshot(self):
        """Returns the writes that backup.db is known to have."""
        writes = self.acknowledged()
        self.shell("kubectl exec client -- troupectl snapshot save /tmp/backup.db\n"
                   "kubectl cp client:/tmp/backup.db backup.db")
        return writes

    def start_witness(self):
        """Sets the values of a pair, with the key /pair of a new witness. Returns the witness's URL."""
        self.start_pod("witness", ["troupe", "--data-dir=/tmp/data", "--listen-client-urls=http://0.0.0.0:2379",
                                   "--advertise-client-urls=http://localhost:2379"], {})
        self.shell("kubectl wait --for=condition=Ready --timeout=5m pod/witness")
        url = f"http://{self.node.get('pod', 'witness')['status']['podIP']}:2379"
        self.set_values(replicas=2, witness={"urls": [f"{url}/pair"]})
        return url

    def metrics(self, pod):
        return self.node.run("curl", "-sSf", "-m30", f"http://{self.pods()[pod]['status']['podIP']}:2381/metrics")

    def wait_for_witness(self, state="ready"):
        wait_until(lambda: all(f'troupe_witness_state{{state="{state}"}} 1' in self.metrics(pod)
                               for pod in ("troupe-0", "troupe-1")), f"the witness to be {state}", interval=2)

    def assert_survives_the_loss_of_pod_0(self):
        self.addCleanup(self.node.kubectl, "uncordon", "node")
        self.shell("kubectl cordon node; kubectl delete pod troupe-0 --grace-period=1")
        self.assert_writes_survive()
        self.shell("kubectl uncordon node")

    def wait_for_backup(self, location):
        """Returns the writes that the backup is known to have."""
        writes = self.acknowledged()
        revision = json.loads(self.ctl("get", "x", "-w", "json"))["header"]["revision"]
        listing = block(PAGE, "backup list").replace("s3://backups/prod", location)
        span = re.compile(r"(?m)^timeline \d+: revisions \d+ to (\d+)")
        wait_until(lambda: any(int(last) >= revision for last in span.findall(self.shell(listing))), "the backup",
                   interval=3)
        return writes

    def assert_waits_without_founding(self, *pods):
        for pod in pods:
            wait_until(lambda pod=pod: self.node.kubectl("logs", pod).count("waiting to found or rejoin") > 1,
                       f"{pod} to wait", interval=3)
            self.assertNotIn("founding a cluster", self.node.kubectl("logs", pod))


class Lifecycle(Chart):
    def test_scales_upgrades_rejoins_and_restores_under_writes(self):
        self.write_backup_env()
        self.shell(block(PAGE, "generic troupe-s3"))
        self.set_values("backup:", "scrapers:")
        cluster, founders = self.install()
        runs = self.runs()

        self.set_values("replicas: 5")
        self.shell(UPGRADE)
        self.assertEqual(len(self.members()[1]), 5)
        self.wait_for_log(CONTROLLER, "has 5 members")
        command, expected = block(PAGE, "kubectl logs").removeprefix("$ ").split("\n", 1)
        self.assertRegex(self.shell(command), "(?s)" + expected.replace("...\n", ".*"))
        self.assertEqual({pod["status"]["containerStatuses"][0]["restartCount"] for pod in self.pods().values()}, {0})
        self.assert_writes_survive()

        logs = [self.follow(pod) for pod in ("troupe-3", "troupe-4")]
        self.set_values(replicas=3)
        self.shell(UPGRADE)
        for log in logs:
            self.assert_removed_before_it_stopped(log())
        self.assertEqual(self.wait_for_members(3), (cluster, founders))
        self.assertEqual(self.runs(), runs)
        self.assert_writes_survive()

        self.set_values("quota-backend-bytes")
        self.set_tag("next")
        self.shell(UPGRADE)
        self.assertEqual(self.wait_for_members(3), (cluster, founders))
        self.assertEqual({pod["spec"]["containers"][0]["image"] for pod in self.pods().values()},
                         {"localhost/troupe:next"})
        self.assertIn('"quota-backend-bytes":4294967296', self.node.kubectl("logs", "troupe-0"))
        self.assert_writes_survive()

        self.assert_replaces_a_lost_volume(PAGE, 3)

        saved = self.wait_for_backup("s3://backups/prod")
        self.shell("kubectl delete pvc -l app.kubernetes.io/instance=troupe --wait=false\n"
                   "kubectl delete pod --grace-period=1 -l app.kubernetes.io/component=server")
        self.assert_waits_without_founding(*founders)
        self.shell(RESTORE_BACKUP)
        self.assertNotEqual(self.wait_for_members(3)[0], cluster)
        self.assert_writes_survive(saved)
        self.wait_for_backup("s3://backups/prod")
        self.assertIn("timeline 2", self.shell(block(PAGE, "backup list")))


class Updates(Chart):
    def test_keeps_the_quorum_with_a_bad_image_and_with_a_member_down(self):
        founded = self.install()
        runs = self.runs()
        self.set_values(tls={"enabled": True})
        self.assert_refused(UPGRADE, "tls.enabled cannot change")
        self.set_values(tls={})

        self.set_tag("missing")
        self.shell(UPGRADE_NOW)
        wait_until(lambda: "ErrImage" in json.dumps(self.pods().get("troupe-2")), "a failed pull", interval=2)
        self.assert_writes_survive()
        self.shell(block(PAGE, "helm rollback"))
        self.assertEqual(self.wait_for_members(3), founded)
        self.assertEqual(self.runs() | {"troupe-2": runs["troupe-2"]}, runs)

        self.addCleanup(self.node.kubectl, "uncordon", "node")
        self.shell("kubectl cordon node; kubectl delete pod troupe-0")
        self.assert_refused("kubectl drain node --pod-selector=statefulset.kubernetes.io/pod-name=troupe-1 "
                            "--timeout=15s", "disruption budget")
        self.set_tag("next")
        self.shell(UPGRADE_NOW)
        self.wait_for_log("troupe-2", "waiting to keep the quorum: 1 of 3")
        self.assert_writes_survive()
        self.shell("kubectl uncordon node")
        self.assertEqual(self.wait_for_members(3), founded)
        self.assert_writes_survive()

    def test_rolls_back_the_count_and_the_image_at_once_without_hooks(self):
        founded = self.install()
        self.set_values(replicas=5)
        self.set_tag("next")
        self.shell(f"{UPGRADE} --no-hooks --timeout=15m")
        first = self.wait_for_members(5)[1]
        founder, *surplus = (self.follow(f"troupe-{n}") for n in (2, 3, 4))
        self.shell("helm rollback troupe 1 --no-hooks")
        for log in surplus:
            self.assert_removed_before_it_stopped(log())
        self.assertIn("stopping: 2 of 3 voters stay ready", founder())
        self.assertEqual(self.wait_for_members(3), founded)
        self.assert_writes_survive()

        self.shell("kubectl scale statefulset/troupe --replicas=4")
        self.assertNotEqual(self.wait_for_members(4)[1]["troupe-3"], first["troupe-3"])
        self.assertIn("set-aside-1", self.shell("kubectl exec troupe-3 -- ls /var/lib/troupe/data"))
        self.set_values(replicas=3, image={"repository": "localhost/troupe"})
        self.shell(f"{UPGRADE} --force-conflicts")
        self.assertEqual(self.wait_for_members(3), founded)
        self.assert_writes_survive()

    def test_applies_without_a_release_and_survives_kubectl_scale(self):
        apply = block(PAGE, "helm template")
        self.set_values(replicas=5)
        self.shell(apply)
        self.start_writer()
        cluster, members = self.wait_for_members(5)

        self.shell("kubectl scale statefulset/troupe --replicas=1")
        self.wait_for_log("troupe-1", "waiting to keep the quorum: 1 of 3")
        self.assert_writes_survive()
        self.set_values(replicas=3)
        self.shell(apply)
        founded = cluster, {name: members[name] for name in sorted(members)[:3]}
        self.assertEqual(self.wait_for_members(3), founded)

        self.shell("kubectl delete pod -l app.kubernetes.io/component=server")
        self.assertEqual(self.wait_for_members(3), founded)
        self.assert_writes_survive()

        self.shell(block(PAGE, "make-certificates"))
        runs = self.runs()
        self.set_values("tls:")
        self.shell(apply)
        self.wait_for_log("troupe-2", "https://0.0.0.0:2380")
        self.assert_writes_survive()
        self.set_values(tls={})
        self.shell(apply)
        self.assertEqual(self.wait_for_members(3), founded)
        self.assertEqual(self.runs() | {"troupe-2": runs["troupe-2"]}, runs)
        self.assert_writes_survive()


class Reinstall(Chart):
    def uninstall(self, *lost):
        self.shell(block(PAGE, "helm uninstall") + "kubectl wait --for=delete pod -l app.kubernetes.io/instance=troupe "
                   "--timeout=5m")
        for n in lost:
            self.node.kubectl("delete", "pvc", f"data-troupe-{n}")

    def test_continues_the_cluster_with_lost_volumes_and_another_count(self):
        self.set_values(replicas=5)
        cluster, _ = self.install()
        self.uninstall(0)
        self.set_values(replicas=3)
        self.assert_refused(INSTALL, "Install with replicas=5")
        for replicas, lost in ((5, ()), (3, ()), (5, (1,))):
            self.set_values(replicas=replicas)
            if self.pods():
                self.uninstall(*lost)
            self.shell(INSTALL)
            self.assertEqual(self.wait_for_members(replicas)[0], cluster)
            self.assert_writes_survive()

    def test_founds_no_second_cluster_until_the_record_is_deleted(self):
        self.set_values(replicas=5)
        self.install()
        self.save_snapshot()
        self.uninstall(0, 1, 2)
        self.shell(INSTALL.removesuffix(" --wait"))
        self.assert_waits_without_founding("troupe-0", "troupe-1", "troupe-2")

        self.shell(RESTORE_SNAPSHOT)
        self.wait_for_members(5)
        self.assertEqual(self.ctl("get", "greeting"), "greeting\nhello\n")
        self.assertIn("data.before-", self.shell("kubectl exec troupe-4 -- ls /var/lib/troupe"))

        self.uninstall(*range(5))
        self.set_values(replicas=3)
        self.assert_refused(INSTALL, "delete configmap troupe-bootstrap")
        self.shell(block(PAGE, "delete configmap"))
        self.shell(INSTALL)
        self.wait_for_members(3)
        self.assertEqual(self.ctl("get", "greeting"), "")


class Security(Chart):
    def assert_relays_serve(self, scheme):
        self.ctl("put", "watched", "through a relay")
        revision = json.loads(self.ctl("get", "watched", "-w", "json"))["kvs"][0]["mod_revision"]
        watch = f"troupectl watch watched --rev={revision} & sleep 5; kill $!"
        relays = f"ETCDCTL_ENDPOINTS={scheme}://troupe-relay.troupe.svc:2379"
        wait_until(lambda: "through a relay" in self.node.kubectl("exec", "client", "--", "env", relays, "sh", "-c",
                                                                  watch), "an event")

    def test_tls_with_authentication_relays_and_a_backup_volume(self):
        self.shell(block(PAGE, "make-certificates") + block(PAGE, "generic troupe-auth"))
        self.node.kubectl("create", "-f", "-", input=json.dumps({
            "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "backups"},
            "spec": {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}}))
        self.set_values("tls:", "auth:", "relay:", backup={"enabled": True, "claim": "backups", "to": "/backup/prod"})
        password = self.shell("kubectl get secret troupe-auth -o jsonpath='{.data.root-password}' | base64 -d")
        cluster, _ = self.install(ETCDCTL_ENDPOINTS="https://troupe.troupe.svc.cluster.local:2379",
                                  ETCDCTL_USER=f"root:{password}", **CLIENT_TLS)
        self.assertIn("Status: true", self.ctl("auth", "status"))
        self.assert_refused("kubectl exec client -- env -u ETCDCTL_CERT -u ETCDCTL_KEY troupectl get x", "TLS")
        self.assert_refused("kubectl exec client -- env -u ETCDCTL_USER ETCDCTL_ENDPOINTS=https://troupe-relay:2379 "
                            "troupectl get x", "user name is empty")
        self.assert_relays_serve("https")

        self.shell(block(PAGE, "make-certificates"))
        self.set_values(replicas=5)
        self.shell(UPGRADE)
        self.assertEqual(self.wait_for_members(5)[0], cluster)
        self.assert_replaces_a_lost_volume(PAGE, 5)

        saved = self.wait_for_backup("/backup/prod")
        self.assert_refused(RESTORE_BACKUP.replace("s3://backups/prod", "/backup/typo"), "no volume was changed")
        self.assertEqual(self.wait_for_members(5)[0], cluster)
        self.shell(RESTORE_BACKUP.replace("s3://backups/prod", "/backup/prod"))
        self.assertNotEqual(self.wait_for_members(5)[0], cluster)
        self.assert_writes_survive(saved)
        self.assert_relays_serve("https")
        self.set_values(replicas=3)
        self.shell(UPGRADE)
        self.wait_for_members(3)

    def test_turns_authentication_on_and_off_on_a_running_cluster(self):
        password = " it's \"$(odd)\" \\n%s "
        self.node.kubectl("create", "secret", "generic", "troupe-auth", f"--from-literal=root-password={password}",
                          f"--from-literal=relay-password={password}2")
        founded = self.install(ETCDCTL_USER="root", ETCDCTL_PASSWORD=password.replace("$", "$$"))
        runs = self.runs()
        self.set_values("auth:", "relay:")
        self.shell(UPGRADE)
        self.assert_refused("kubectl exec client -- env -u ETCDCTL_USER -u ETCDCTL_PASSWORD troupectl get x",
                            "user name is empty")
        self.assert_relays_serve("http")
        self.shell(f"kubectl rollout restart {CONTROLLER}; kubectl rollout status {CONTROLLER}")
        self.ctl("auth", "disable")
        self.shell(block(PAGE, "helm rollback"))
        wait_until(lambda: "has 3 members" in self.node.kubectl("logs", CONTROLLER), "the controller", interval=2)
        self.assertEqual((self.members(), self.runs()), (founded, runs))
        self.assert_writes_survive()


class Pair(Chart):
    def wait_for_leader(self, pod):
        wait_until(lambda: re.search(r"(?m)^etcd_server_is_leader 1", self.metrics(pod)), f"{pod} to lead", interval=2)

    def test_fails_over_follows_priorities_changes_its_witness_and_restores(self):
        witness = self.start_witness()
        self.set_values(leaderPriorities=[200, 100])
        self.shell(INSTALL)
        self.start_writer()
        founded = self.wait_for_members(2)
        self.wait_for_witness()
        self.wait_for_leader("troupe-0")
        self.assert_survives_the_loss_of_pod_0()
        self.assertEqual(self.wait_for_members(2), founded)
        self.wait_for_leader("troupe-0")

        self.set_values(leaderPriorities=[100, 200])
        self.shell(UPGRADE)
        self.assertEqual(self.wait_for_members(2), founded)
        self.wait_for_leader("troupe-1")
        self.assert_writes_survive()

        moved = f"--set 'witness.urls={{{witness}/moved}}'"
        self.assert_refused(f"{UPGRADE} {moved}", "three members")
        self.shell(f"{UPGRADE} --set replicas=3")
        self.wait_for_members(3)
        self.wait_for_log(CONTROLLER, "has 3 members")
        self.shell(f"kubectl cordon node; {UPGRADE_NOW} --set replicas=3 {moved}")
        self.assert_refused(f"{UPGRADE} {moved}", "until the rollout has ended")
        self.shell("kubectl uncordon node")
        self.wait_for_members(3)
        self.shell(f"{UPGRADE} {moved}")
        self.assertEqual(self.wait_for_members(2), founded)
        self.wait_for_witness()
        self.assert_writes_survive()

        saved = self.save_snapshot()
        self.shell(RESTORE_SNAPSHOT)
        self.assertNotEqual(self.wait_for_members(2)[0], founded[0])
        self.assert_writes_survive(saved)
        self.wait_for_witness("foreign")
        self.shell("kubectl exec witness -- troupectl del /moved")
        self.wait_for_witness()


class Mistakes(Chart):
    def test_an_upgrade_corrects_a_wrong_image_and_a_backup_that_stores_nothing(self):
        self.shell(block(PAGE, "generic troupe-auth"))
        self.set_values("auth:")
        self.set_tag("missing")
        self.shell(INSTALL.removesuffix(" --wait"))
        wait_until(lambda: sum("ErrImage" in json.dumps(pod) for pod in self.pods().values()) == 3, "failed pulls",
                   interval=2)
        self.set_tag("next")
        self.shell(UPGRADE)
        self.assertIn("Status: true", self.shell(f"kubectl exec {CONTROLLER} -- troupectl auth status"))

        self.write_backup_env()
        self.shell(block(PAGE, "generic troupe-s3"))
        self.set_values("backup:")
        self.assert_refused(f"{UPGRADE} --set backup.to=s3://no-such-bucket/prod --timeout=45s", "UPGRADE FAILED")
        self.shell(UPGRADE)
        self.assertIn("timeline 1", self.shell(block(PAGE, "backup list")))

    def test_restores_beside_an_agent_but_never_under_a_running_member(self):
        apply = block(PAGE, "helm template").strip()
        self.shell(apply)
        self.start_writer()
        cluster, _ = self.wait_for_members(3)
        saved = self.save_snapshot()
        self.ctl("put", "late", "lost")
        self.assert_refused("""kubectl get configmap troupe-restore -o jsonpath='{.data.pod}' | sed s/@ORDINAL@/0/ |
              kubectl create -f -
            kubectl wait --for=condition=Ready --timeout=5m pod/troupe-restore
            kubectl cp backup.db troupe-restore:/var/tmp/backup.db
            kubectl exec troupe-restore -- sh /etc/troupe/restore/run snapshot restore backup.db""", "locked by")

        self.shell(f"while sleep 5; do {apply}; done >/dev/null 2>&1 &\ntrap 'kill $!' EXIT\n{RESTORE_SNAPSHOT}")
        self.assertNotEqual(self.wait_for_members(3)[0], cluster)
        self.assertEqual(self.ctl("get", "late"), "")
        self.assert_writes_survive(saved)

    def test_runs_as_a_dependency_and_grows_its_volumes(self):
        self.shell("rm -rf /root/shop; helm create /root/shop; cp -r deploy/helm/troupe /root/shop/charts")
        upgrade = "helm upgrade --install shop /root/shop -f ../my-values.yaml --wait"
        own, self.values = self.values, {"replicaCount": 0}
        self.set_values(troupe=own)
        self.assert_refused(upgrade, "needs troupe.fullnameOverride")
        self.set_values(troupe=(own := own | {"fullnameOverride": "troupe"}))
        self.shell(f"{upgrade}\nkubectl get service shop troupe")
        self.start_writer()
        founded, runs = self.wait_for_members(3), self.runs()
        self.wait_for_log(CONTROLLER, "has 3 members")
        self.assert_refused(f"{upgrade} --set troupe.fullnameOverride=other", "fullnameOverride cannot change")

        self.set_values(troupe=own | yaml.safe_load(block(PAGE, "size: 16Gi")))
        self.assert_refused(upgrade, "--cascade=orphan")
        self.shell(block(PAGE, "--cascade=orphan").replace(UPGRADE, upgrade))
        self.assertEqual({claim["spec"]["resources"]["requests"]["storage"] for claim in self.node.get("pvc")["items"]},
                         {"16Gi"})
        self.assertEqual((self.wait_for_members(3), self.runs()), (founded, runs))
        self.assert_writes_survive()


class Previous(Chart):
    """Starts from the chart and the programs of the previous release."""

    @classmethod
    def setUpClass(cls):
        programs = previous_release.build()
        cls.node.load_image(container_image.make_archive(cls.node.testbed.directory / "previous", programs / "troupe",
                                                         programs / "troupectl", "localhost/troupe:previous"))
        with tempfile.TemporaryDirectory() as directory:
            subprocess.run(["tar", "-x", "-C", directory], check=True,
                           input=previous_release.git_output("archive", previous_release.COMMIT, "deploy"))
            cls.node.copy_in(f"{directory}/deploy/helm/troupe", "/root/previous")

    def install_previous(self):
        self.set_tag("previous")
        self.shell(INSTALL.replace("deploy/helm/troupe", "/root/previous"))
        self.start_writer()
        return self.wait_for_members(self.values.get("replicas", 3))

    def assert_upgrades_in_place(self, founded):
        def objects():
            kinds = "statefulset,deployment,service,pvc,pdb,serviceaccount,role,configmap"
            return {(each["kind"], each["metadata"]["name"]): each["metadata"]["uid"]
                    for each in self.node.get(kinds)["items"]}
        before = objects()
        self.shell("helm upgrade troupe deploy/helm/troupe --reuse-values --set image.tag=next --wait --timeout=15m")
        self.assertEqual((self.wait_for_members(len(founded[1])), objects()), (founded, before))
        self.assert_writes_survive()

    def test_three_members_with_a_backup_upgrade_in_place(self):
        self.write_backup_env()
        self.shell(block(PAGE, "generic troupe-s3"))
        self.set_values("backup:")
        founded = self.install_previous()
        self.assert_upgrades_in_place(founded)
        self.wait_for_backup("s3://backups/prod")

    def test_a_pair_upgrades_in_place_with_its_witness_record(self):
        def created():
            record = json.loads(self.shell("kubectl exec witness -- troupectl get /pair -w json"))
            return record["kvs"][0]["create_revision"]
        self.start_witness()
        founded = self.install_previous()
        self.wait_for_witness()
        before = created()
        self.assert_upgrades_in_place(founded)
        self.wait_for_witness()
        self.assertEqual(created(), before)
        self.assert_survives_the_loss_of_pod_0()


class Zones(Chart):
    def test_the_scheduler_puts_one_member_in_each_zone(self):
        """The nodes are objects without a kubelet. Those in zone a are the largest, so they would be preferred."""
        self.addCleanup(self.shell, "kubectl delete node,pv -l zones=test --wait=false\n"
                                    "kubectl delete pod --all --force --grace-period=0")
        for name, cores in (("a1", 64), ("a2", 64), ("a3", 64), ("b1", 2), ("c1", 2)):
            labels = {"zones": "test", "kubernetes.io/hostname": name, "topology.kubernetes.io/zone": name[0]}
            room = {"pods": "100", "cpu": str(cores), "memory": f"{4 * cores}Gi"}
            self.node.kubectl("create", "-f", "-", input="\n".join(map(json.dumps, [
                {"apiVersion": "v1", "kind": "Node", "metadata": {"name": name, "labels": labels},
                 "status": {"allocatable": room, "capacity": room,
                            "conditions": [{"type": "Ready", "status": "True"}]}},
                {"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": name, "labels": labels},
                 "spec": {"storageClassName": "local", "capacity": {"storage": "8Gi"}, "accessModes": ["ReadWriteOnce"],
                          "hostPath": {"path": "/unused"}}}])))
        self.set_values(nodeSelector={"zones": "test"}, tolerations=[{"operator": "Exists"}])
        self.shell(INSTALL.removesuffix(" --wait"))
        nodes = wait_until(lambda: len(found := [pod["spec"].get("nodeName") for pod in self.pods().values()]) == 3
                           and all(found) and found, "the scheduler", interval=2)
        self.assertEqual(sorted(name[0] for name in nodes), ["a", "b", "c"])


if __name__ == "__main__":
    main("helm")
