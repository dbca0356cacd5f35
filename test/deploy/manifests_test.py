"""Applies deploy/kubernetes to a kube-apiserver that runs on Troupe. Usage: manifests_test.py TROUPE"""

import json
import os
import pathlib
import subprocess
import sys
import tempfile
import unittest

from containers import DEPLOY, program, run
from pods import render, volume_shell

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "support"))
from api_server import ApiServer
from pki import Authority
from server_process import founding, wait_until


class Manifests(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        ca = Authority(cls.directory / "pki")
        (member,) = cls.enterClassContext(founding(1, PROGRAM, cls.directory, authority=ca))
        cls.server = ApiServer(APISERVER, cls.directory, ca, [member])
        cls.addClassCleanup(cls.server.kill)
        wait_until(lambda: cls.server.request("GET", "/readyz")[0] == 200, cls.server.log_tail, 300)
        (cls.directory / "kubeconfig").touch()

    def kubectl(self, *arguments, document=None):
        """Returns the exit status and the output."""
        admin = self.server.admin
        done = subprocess.run(
            [KUBECTL, f"--kubeconfig={self.directory}/kubeconfig", f"--cache-dir={self.directory}/cache",
             f"--server={self.server.url}", f"--certificate-authority={admin.ca}",
             f"--client-certificate={admin.certificate}", f"--client-key={admin.key}", "--warnings-as-errors",
             f"--namespace={self.namespace}", *arguments],
            input=json.dumps(document), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        return done.returncode, done.stdout

    def succeed(self, *arguments, document=None):
        status, output = self.kubectl(*arguments, document=document)
        self.assertEqual(status, 0, output)
        return output

    def create_namespace(self, name):
        self.namespace = name
        self.succeed("create", "namespace", name)
        self.succeed("label", "namespace", name,
                     *(f"pod-security.kubernetes.io/{mode}=restricted" for mode in ("enforce", "warn")))
        self.succeed("create", "serviceaccount", "default")

    def create_pod(self, name, spec):
        """The level is enforced only on pods, and no controller creates them here."""
        pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": spec}
        return self.kubectl("create", "--validate=strict", "-f", "-", document=pod)

    def apply(self, overlay):
        output = self.succeed("apply", "--validate=strict", "-k", DEPLOY / "kubernetes" / overlay)
        print(output)
        objects = render(KUBECTL, overlay)
        self.assertEqual(output.count(" created\n"), len(objects))
        member = objects["StatefulSet", "troupe"]["spec"]["template"]["spec"]
        member.setdefault("volumes", []).append({"name": "data", "persistentVolumeClaim": {"claimName": "data"}})
        backup = objects["CronJob", "troupe-backup"]["spec"]["jobTemplate"]["spec"]["template"]["spec"]
        for name, spec in (("member", member), ("backup", backup)):
            self.assertEqual(self.create_pod(name, spec), (0, f"pod/{name} created\n"))

    def test_accepts_the_base(self):
        self.create_namespace("plain")
        self.apply("base")
        self.succeed("create", "--validate=strict", "-f", "-", document=volume_shell("troupe-backups"))

    def test_accepts_the_tls_overlay_and_its_secrets(self):
        self.create_namespace("tls")
        run(DEPLOY / "kubernetes/tls/make-certificates", self.namespace, self.directory / "secrets")
        for name in ("server", "peer", "client"):
            self.succeed("create", "secret", "generic", f"troupe-{name}-tls",
                         f"--from-file={self.directory}/secrets/{name}")
        self.apply("tls")

    def test_accepts_the_continuous_backup(self):
        self.create_namespace("continuous")
        self.succeed("apply", "--validate=strict", "-k", DEPLOY / "kubernetes/continuous-backup")
        (deployment,) = render(KUBECTL, "continuous-backup").values()
        self.assertEqual(self.create_pod("backup", deployment["spec"]["template"]["spec"]), (0, "pod/backup created\n"))

    def test_rejects_an_unknown_field_and_a_pod_below_the_restricted_level(self):
        self.create_namespace("control")
        spec = volume_shell("claim")["spec"]
        self.assertIn('unknown field "spec.misspelled"', self.create_pod("a", spec | {"misspelled": 1})[1])
        del spec["securityContext"]["seccompProfile"]
        self.assertIn('forbidden: violates PodSecurity "restricted', self.create_pod("b", spec)[1])


if __name__ == "__main__":
    PROGRAM, KUBECTL, APISERVER = os.path.abspath(sys.argv.pop(1)), program("kubectl"), program("kube-apiserver")
    unittest.main()
