"""Runs deploy/kubernetes under a real kubelet, with the commands of deployment.md and backup-targets.md.

Usage: kustomize_test.py TROUPE TROUPECTL [Plain | Tls]
"""

import re

import yaml
from kubernetes_case import CLIENT_TLS, KubernetesCase, block, main, wait_until

PAGE = "deployment.md"


class Plain(KubernetesCase):
    overlay, scheme, client = "base", "http", {}  # noqa: RUF012

    def create_secrets(self):
        pass

    def back_up(self):
        """Runs the manual's commands, with the name of the new backup. Returns the function `shell` and the files."""
        commands, _, fetch = block(PAGE, "shell()").partition("kubectl cp")
        files = re.findall(r"(?m)^troupe-\w+\.db$", self.shell(commands))
        self.shell("kubectl cp" + fetch.replace("troupe-TIME.db", max(name for name in files if "T" in name)))
        return commands.partition("kubectl create job")[0], files

    def test_founds_updates_rejoins_backs_up_and_restores(self):
        kustomization = yaml.safe_load(block(PAGE, "resources:").replace("/base ", f"/{self.overlay} "))
        self.node.write("/root/my-troupe/kustomization.yaml", yaml.safe_dump(kustomization))
        session = block(PAGE, "apply -k ../my-troupe").splitlines()
        create, apply = (line[2:] for line in session if line.startswith("$ "))
        output = self.shell(create)
        self.restrict_namespace()
        self.node.kubectl("config", "set-context", "--current", "--namespace", "troupe")
        self.create_secrets()
        output += self.shell(apply)
        self.assertEqual(output.splitlines(), [line for line in session if not line.startswith("$ ")])
        self.shell(block(PAGE, "rollout status"))
        client = {"ETCDCTL_ENDPOINTS": f"{self.scheme}://troupe.troupe.svc.cluster.local:2379", **self.client}
        self.start_writer(**client)
        founded = self.wait_for_members(3)

        self.write_backup_env(BACKUP_TO="s3://backups/prod", **client)
        self.shell(block("backup-targets.md", "apply -k"))
        self.create_secrets()
        kustomization["images"][0]["newTag"] = "next"
        self.node.write("/root/my-troupe/kustomization.yaml", yaml.safe_dump(kustomization))
        self.assertIn("statefulset.apps/troupe configured", self.shell(apply))
        self.assertEqual(self.wait_for_members(3), founded)
        self.assert_replaces_a_lost_volume(PAGE, 3)
        listing = "kubectl exec deploy/troupe-continuous-backup -- troupectl backup list --from=s3://backups/prod"
        wait_until(lambda: "timeline 1" in self.shell(listing), "the continuous backup", interval=3)
        self.shell("kubectl rollout status deploy/troupe-continuous-backup --timeout=5m")

        functions, _ = self.back_up()
        old = [f"troupe-2020010{day}T000000Z.db" for day in range(1, 9)]
        self.shell(f"{functions}shell troupe-backups\n"
                   f"kubectl exec troupe-shell -- sh -c 'for f in {' '.join(old)} troupe-mine.db; do : > $f; done'")
        saved = self.acknowledged()
        _, files = self.back_up()
        self.assertEqual((len(files), files[:5], files[-1]), (8, old[3:], "troupe-mine.db"))

        self.ctl("put", "late", "lost")
        self.shell(functions + block(PAGE, "snapshot restore").replace("http:", f"{self.scheme}:"))
        self.assertNotEqual(self.wait_for_members(3)[0], founded[0])
        self.assertEqual(self.ctl("get", "late"), "")
        self.assert_writes_survive(saved)

        self.shell("kubectl delete -k ../my-troupe")
        self.shell("kubectl get pvc/troupe-backups pvc/data-troupe-0")


class Tls(Plain):
    overlay, scheme, client = "tls", "https", CLIENT_TLS

    def create_secrets(self):
        self.shell(block(PAGE, "make-certificates"))


if __name__ == "__main__":
    main()
