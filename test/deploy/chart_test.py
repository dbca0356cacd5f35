"""Renders the Helm chart, without a cluster. Usage: chart_test.py"""

import json
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

import yaml
from kubernetes_case import ROOT, block, find_program

CHART = ROOT / "deploy/helm/troupe"
EVERYTHING = {
    "tls": {"enabled": True, "certManager": {"enabled": True}}, "auth": {"enabled": True},
    "spread": {"zones": "required", "nodes": "required"},
    **{key: value for text in ("backup:", "relay:", "scrapers:", "monitoring:")
       for key, value in yaml.safe_load(block("helm.md", text)).items()}}
PAIR = yaml.safe_load(block("helm.md", "witness:"))


def helm(*arguments, values=None):
    return subprocess.run([HELM, *arguments, "--values=-"], input=json.dumps(values or {}),
                          text=True, capture_output=True)


def render(values, chart=CHART):
    """The objects of the release `db`, by kind and name."""
    done = helm("template", "db", chart, "--namespace=ns", values=values)
    assert done.returncode == 0, done.stderr
    return {(each["kind"], each["metadata"]["name"]): each for each in yaml.safe_load_all(done.stdout) if each}


def pod_templates(objects):
    return {name: each["spec"]["template"] for (kind, name), each in objects.items()
            if kind in ("StatefulSet", "Deployment")}


def selected(selector, objects):
    return {name for name, pod in pod_templates(objects).items()
            if selector.items() <= pod["metadata"]["labels"].items()}


class Chart(unittest.TestCase):
    def test_passes_helms_linter(self):
        done = helm("lint", "--strict", CHART, values=EVERYTHING)
        self.assertEqual(done.returncode, 0, done.stdout)

    def test_authentication_accepts_either_protection_of_the_peer_port(self):
        auth = yaml.safe_load(block("helm.md", "auth:"))
        self.assertIn(("NetworkPolicy", "db"), render(auth))
        self.assertNotIn(("NetworkPolicy", "db"), render({"auth": auth["auth"], "tls": {"enabled": True}}))

    def test_an_uninstall_deletes_no_volume_and_the_backup_keeps_its_retention(self):
        objects = render({"backup": {"enabled": True, "claim": "backups", "to": "/backup/prod"}})
        self.assertNotIn("PersistentVolumeClaim", {kind for kind, _ in objects})
        self.assertNotIn("persistentVolumeClaimRetentionPolicy", objects["StatefulSet", "db"]["spec"])
        self.assertNotIn("--keep", str(objects["Deployment", "db-backup"]))

    def test_the_replica_count_changes_nothing_else(self):
        three, five = (render(EVERYTHING | {"replicas": count}) for count in (3, 5))
        self.assertEqual(five["StatefulSet", "db"]["spec"].pop("replicas"), 5)
        del three["StatefulSet", "db"]["spec"]["replicas"]
        self.assertEqual(three, five)

    def test_a_pair_has_two_founders_and_mounts_the_witnesss_secrets(self):
        for values in (PAIR, EVERYTHING | PAIR):
            pods = pod_templates(render(values))
            self.assertEqual(pods, pod_templates(render(values | {"replicas": 3})))
            pod, control = pods["db"]["spec"], pods["db-controller"]["spec"]["containers"][0]["command"]
            (server,) = pod["containers"]
            flags = dict(each.split("=", 1) for each in server["args"])
            self.assertEqual([flags["--witness"], flags["--witness-user"]], [*PAIR["witness"]["urls"], "shop-17"])
            secrets = {each["name"]: each["secret"]["secretName"] for each in pod["volumes"]}
            mounts = {each["mountPath"]: secrets.get(each["name"]) for each in server["volumeMounts"]}
            self.assertEqual([mounts[flags[f"--witness-{kind}-file"].rpartition("/")[0]]
                              for kind in ("password", "trusted-ca", "cert", "key")],
                             ["witness-login", *["witness-tls"] * 3])
            founders = next(each["value"] for each in server["env"] if each["name"] == "ETCD_INITIAL_CLUSTER")
            self.assertEqual((founders.count("://"), control[-1].count("://")), (2, 3))
            for command in (control, pod["initContainers"][0]["command"], server["lifecycle"]["preStop"]):
                self.assertIn("--pair", str(command))

    def copy(self, *below):
        """A copy of the chart as `cp -r` makes it."""
        home = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        return shutil.copytree(CHART, home.joinpath(*below, "troupe"), symlinks=True)

    def refusal(self, values, existing, chart=None, root=None):
        """Helm's error, from a copy whose checks read the objects in `existing` instead of a cluster."""
        chart = chart or self.copy()
        checks = chart / "templates/checks.yaml"
        checks.write_text(re.sub(r'lookup \S+ ("\w+") \S+', r'index $.Values.global \1', checks.read_text()))
        objects = {kind: {name: each for (its_kind, name), each in existing.items() if its_kind == kind}
                   for kind in ("StatefulSet", "ConfigMap", "Pod")}
        return helm("template", "db", root or chart, values=values | {"global": objects}).stderr

    def test_the_witness_changes_only_with_three_members(self):
        three, other = PAIR | {"replicas": 3}, {"replicas": 2, "witness": {"urls": ["http://w:2379/k"]}}
        for before, pods, voters, after, refused in (
                ({}, {}, "0 1 2", three, False), (three, three, "0 1 2", PAIR, False),
                (PAIR, PAIR, "0 1", three, False), (three, three, "0 1 2", {}, False), ({}, {}, "0 1 2 3", {}, False),
                ({}, {}, "0 1 2", PAIR, True), (PAIR, PAIR, "0 1", {}, True), (PAIR, PAIR, "0 1", other, True),
                (three, three, "0 1 2 3", three, True), (three, other, "0 1 2", PAIR, True),
                (PAIR, PAIR, "0 1 2", {}, True)):
            pod = pod_templates(render(pods))["db"] | {"metadata": {"name": "db-0"}}
            error = self.refusal(after, render(before) | {("ConfigMap", "db-bootstrap"): {"data": {"voters": voters}},
                                                          ("Pod", "db-0"): pod})
            self.assertEqual((bool(error), "three members" in error), (refused, refused), error)

    def test_names_the_way_to_change_the_storage(self):
        for before, after, refused in (({"size": "1536Mi"}, {"size": "1.5Gi"}, False), ({}, {"size": "8G"}, True),
                                       ({"size": "8G"}, {"size": "8000M"}, False), ({}, {"className": "ssd"}, True),
                                       ({"className": "ssd"}, {"className": "ssd"}, False)):
            error = self.refusal({"storage": after}, render({"storage": before}))
            self.assertEqual((bool(error), "--cascade=orphan" in error), (refused, refused), error)

    def test_a_copy_has_the_alerts(self):
        self.assertEqual(render(EVERYTHING, self.copy()), render(EVERYTHING))

    def test_a_dependency_needs_a_name_unless_it_exists(self):
        chart = self.copy("charts")
        parent = chart.parents[1]
        (parent / "Chart.yaml").write_text("{apiVersion: v2, name: shop, version: 1.0.0}")
        own = EVERYTHING | {"fullnameOverride": "store", "openShift": True}
        (parent / "values.yaml").write_text(json.dumps({"troupe": own}))
        objects = render({}, parent)
        self.assertNotRegex(json.dumps(list(objects.values())), r"\bdb\b|runAsUser|runAsGroup|fsGroup\b")
        self.assertEqual(selected(objects["Service", "store"]["spec"]["selector"], objects), {"store"})
        (parent / "values.yaml").unlink()
        self.assertIn(("Service", "db"), render({}, parent))
        (parent / "Chart.yaml").write_text("{apiVersion: v2, name: db, version: 1.0.0}")
        self.assertIn(("Service", "db"), render({}, parent), "a wrapper has no names that could collide")
        (parent / "templates").mkdir()
        (parent / "templates/_helpers.tpl").write_text('{{ define "db.fullname" }}{{ .Release.Name }}{{ end }}')
        self.assertIn("needs troupe.fullnameOverride", self.refusal({}, {}, chart, parent))
        self.assertEqual(self.refusal({}, render({}), chart, parent), "")

    def test_relays_get_the_request_limit_and_a_list_is_joined(self):
        values = EVERYTHING | {"flags": {"max-request-bytes": 10 << 20},
                               "backup": EVERYTHING["backup"] | {"flags": {"encrypt-to": ["age1a", "age1b"]}}}

        def arguments(name, **more):
            return pod_templates(render(values | more))[name]["spec"]["containers"][0]["args"]
        self.assertIn("--encrypt-to=age1a,age1b", arguments("db-backup"))
        self.assertEqual(arguments("db-relay"), ["--max-request-bytes=10485760"])
        self.assertEqual(arguments("db-relay", relay={"replicas": 1, "flags": {"max-request-bytes": "1M"}}),
                         ["--max-request-bytes=1M"])

    def test_both_server_certificates_have_the_full_and_the_further_names(self):
        further = ["db.example.com", "192.0.2.1", "2001:DB8:0:0:0:0:0:1"]
        tls = {"enabled": True, "certManager": {"enabled": True, "extraNames": further}}
        spec = render({"clusterDomain": "k8s.test", "tls": tls})["Certificate", "db-server"]["spec"]
        self.assertLessEqual({"db.ns.svc.k8s.test", "db-relay.ns.svc.k8s.test", "db-4.db-members.ns.svc.k8s.test",
                              further[0]}, set(spec["dnsNames"]))
        self.assertEqual(spec["ipAddresses"], further[1:])
        with tempfile.TemporaryDirectory() as directory:
            subprocess.run(["env", "CLUSTER_DOMAIN=k8s.test", ROOT / "deploy/kubernetes/tls/make-certificates", "ns",
                            directory, "db", *further], check=True)
            text = subprocess.check_output(["openssl", "x509", "-noout", "-ext", "subjectAltName", "-in",
                                            f"{directory}/server/tls.crt"], text=True)
        self.assertEqual(set(re.findall(r"(?:DNS|IP Address):([^,\s]+)", text)),
                         {*spec["dnsNames"], *further, "127.0.0.1"})

    def test_each_pod_gets_its_own_priority(self):
        pod = pod_templates(render({"leaderPriorities": [4_000_000_000, 0], "witness": None}))["db"]
        command = [each.replace("exec troupe", "echo") for each in pod["spec"]["containers"][0]["command"]]
        flags = [subprocess.check_output([*command, "--x"], env={"ETCD_NAME": f"db-{n}"}, text=True) for n in range(3)]
        self.assertEqual(flags, ["--x --leader-priority=4000000000\n", "--x --leader-priority=0\n", "--x\n"])

    def test_refuses_bad_values(self):
        for values, text in (
                ({"replicas": 1}, "replicas"), ({"replicas": 7}, "replicas"), ({"replicas": None}, "replicas"),
                ({"replicas": 2}, "needs witness.urls"), (PAIR | {"replicas": 4}, "must be 2 or 3"),
                ({"witness": {"urls": ["https://w:2379"]}}, "urls"), ({"witness": {"caSecret": "x"}}, "witness.urls"),
                ({"witness": PAIR["witness"] | {"user": ""}}, "or neither"), ({"leaderPriorities": [-1]}, "Priorities"),
                ({"flags": {"witness": "x"}}, "cannot be set"), ({"flags": {"leader-priority": 1}}, "cannot be set"),
                ({"replicaCount": 5}, "replicaCount"), ({"tls": {"enable": True}}, "enable"),
                ({"auth": {"enabled": "false"}}, "enabled"), ({"image": {"tag": 0.5}}, "tag"),
                ({"image": {"repository": "troupe:next"}}, "repository"), ({"storage": {"size": "8GB"}}, "size"),
                ({"flags": {"--log-level": "debug"}}, "log-level"),
                ({"flags": {"force-new-cluster": True}}, "flags.force-new-cluster cannot be set"),
                ({"flags": {"initial-cluster-state": "new"}}, "cannot be set"),
                ({"relay": {"flags": {"endpoints": "x"}}}, "relay.flags.endpoints cannot be set"),
                ({"backup": {"enabled": True}}, "needs backup.to"), ({"backup": {"to": "/var/tmp/x"}}, "to"),
                ({"backup": {"enabled": True, "to": "/backup/x"}}, "needs backup.claim"),
                ({"auth": {"enabled": True}}, "through the peer port"),
                ({"tls": {"certManager": {"enabled": True}}}, "needs tls.enabled"),
                ({"networkPolicy": {"clients": [{"podSelector": {"app": "x"}}]}}, "app")):
            with self.subTest(values):
                done = helm("template", "db", CHART, values=values)
                self.assertNotEqual(done.returncode, 0)
                self.assertIn(text, done.stderr.partition("Error")[2])
        for name in ("1db", "a.b", "x" * 41):
            self.assertIn("must start with a letter", helm("template", name, CHART).stderr)

    def test_text_stays_text(self):
        text = "a: \"b\" 'c' {{ d }} #e\nmetadata:\n$(ETCD_NAME)"
        objects = render({"flags": {"cors": text, "auto-compaction-retention": None, "quota-backend-bytes": 2**33},
                          "podAnnotations": {"note": text}})
        pod = pod_templates(objects)["db"]
        self.assertEqual(pod["spec"]["containers"][0]["args"],
                         [f"--cors={text.replace('$', '$$')}", "--quota-backend-bytes=8589934592"])
        for each in (pod, yaml.safe_load(objects["ConfigMap", "db-restore"]["data"]["pod"])):
            self.assertEqual(each["metadata"]["annotations"], {"note": text})

    def test_a_package_has_the_alerts(self):
        with tempfile.TemporaryDirectory() as directory:
            output = subprocess.check_output([HELM, "package", CHART, "--destination", directory], text=True)
            rule = render(EVERYTHING, output.split()[-1])["PrometheusRule", "db"]
        self.assertEqual(rule["spec"], yaml.safe_load((ROOT / "deploy/monitoring/alerts.yml").read_text()))
        self.assertEqual(rule["metadata"]["labels"]["release"], "prometheus")

    def test_each_monitor_selects_one_workload_with_a_metrics_port(self):
        objects = render(EVERYTHING)
        for monitor, workload in (("db-etcd", "db"), ("db-relay", "db-relay"), ("db-backup", "db-backup")):
            spec = objects["PodMonitor", monitor]["spec"]
            self.assertEqual(selected(spec["selector"]["matchLabels"], objects), {workload})
            ports = pod_templates(objects)[workload]["spec"]["containers"][0]["ports"]
            self.assertIn({"name": spec["podMetricsEndpoints"][0]["port"], "containerPort": 2381}, ports)

    def test_the_network_policy_opens_each_port_only_to_its_sources(self):
        objects = render(EVERYTHING)
        policy, everyone = objects["NetworkPolicy", "db"]["spec"], set(pod_templates(objects))
        self.assertEqual(selected(policy["podSelector"]["matchLabels"], objects), everyone)
        rules = {rule["ports"][0]["port"]: (selected(rule["from"][0]["podSelector"]["matchLabels"], objects),
                                            rule["from"][1:]) for rule in policy["ingress"]}
        given = EVERYTHING["networkPolicy"]
        self.assertEqual(rules, {2379: (everyone, given["clients"]), 2380: ({"db"}, []),
                                 2381: ({"db"}, given["scrapers"])})

    def test_cert_manager_writes_each_mounted_secret_and_keeps_the_peers_ca_apart(self):
        for issuer in ({}, {"name": "corporate", "kind": "ClusterIssuer"}):
            objects = render(EVERYTHING | {"tls": {"enabled": True, "peerSecret": "mine",
                                                   "certManager": {"enabled": True, "issuerRef": issuer}}})
            issued = {each["spec"]["secretName"]: each["spec"] for (kind, _), each in objects.items()
                      if kind == "Certificate"}
            mounted = {volume["secret"]["secretName"] for pod in pod_templates(objects).values()
                       for volume in pod["spec"]["volumes"] if "secret" in volume}
            self.assertEqual(mounted, {name for name, spec in issued.items() if not spec.get("isCA")})
            self.assertEqual([issued[name]["issuerRef"] for name in ("mine", "db-server-tls", "db-client-tls")],
                             [{"name": "db-peer-ca"}, *[issuer or {"name": "db-client-ca"}] * 2])
            self.assertLessEqual({"db-4.db-members.ns.svc", "db.ns.svc", "db-relay.ns.svc"},
                                 set(issued["db-server-tls"]["dnsNames"]))


if __name__ == "__main__":
    HELM = find_program("helm")
    unittest.main()
