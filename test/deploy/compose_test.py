"""Runs the image alone, and as the services of deploy/compose.yaml. Usage: compose_test.py IMAGE_DIRECTORY"""

import json
import subprocess

from containers import DEPLOY, ImageCase, Spec, http_ok, main, new_address, program


class Image(ImageCase):
    def start_alone(self, **env):
        mounts = [self.named_volume("data", target) for target in self.config["Volumes"]]
        container = self.start(Spec(env=env, mounts=mounts), new_address())
        container.wait_until(container.healthy, "the health check passes")
        return container

    def test_default_command_keeps_its_data_in_the_volume(self):
        container = self.start_alone()
        self.assertEqual(container.output("id", "-un"), "troupe\n")
        self.assertIn("Read-only file system", container.exec("touch", "/tmp/file").stderr)
        self.assertIn("etcd Version: 3.", container.output("etcd", "--version"))
        container.output("etcdctl", "put", "k", "v")
        container.output("etcdutl", "version")
        self.assertEqual(container.stop(), 0)
        self.assertFalse(container.healthy())

        container = self.start_alone(ETCD_LISTEN_CLIENT_URLS="http://0.0.0.0:2379",
                                     ETCD_ADVERTISE_CLIENT_URLS="http://localhost:2379")
        self.assertEqual(container.output("troupectl", "get", "k"), "k\nv\n")
        self.assertTrue(http_ok(f"http://{container.host.address}:2379/readyz"))

    def test_health_check_logs_in_with_etcdctl_user(self):
        container = self.start_alone(ETCD_BCRYPT_COST="4")
        for command in ("user add root:secret", "user grant-role root root", "auth enable"):
            container.output("troupectl", *command.split())
        self.assertFalse(container.healthy())
        container.spec.env["ETCDCTL_USER"] = "root:secret"
        self.assertTrue(container.healthy())


class Compose(ImageCase):
    def up(self, name):
        """Starts a service at a new address. As with Docker, its name resolves only from then on."""
        service = self.services[name]
        self.assertTrue(service["read_only"])
        mounts = [self.named_volume(each["source"], each["target"]) for each in service["volumes"]]
        address = new_address()
        self.dns.move_host(name, address)
        return self.start(Spec(service["command"], service["environment"], mounts), address)

    def test_services_form_a_cluster_that_survives_down_and_up(self):
        rendered = subprocess.check_output([COMPOSE, "--file", DEPLOY / "compose.yaml", "config", "--format=json"])
        self.services = json.loads(rendered)["services"]
        n3 = self.up("n3")
        self.wait_for_lookups(n3, "n1")
        self.assertFalse(n3.healthy())
        members = [n3, self.up("n2"), self.up("n1")]
        for member in members:
            member.wait_until(member.healthy, "the health check passes")
        n3.wait_until(lambda: n3.exec("troupectl", "endpoint", "health", "--cluster").returncode == 0, "all members")
        self.assertEqual(n3.output("troupectl", "member", "list").count(", started, "), 3)
        n3.output("troupectl", "put", "k", "v")

        self.assertEqual([member.stop() for member in members], [0, 0, 0])
        self.dns.reset()
        members = {name: self.up(name) for name in self.services}
        for name, member in members.items():
            member.wait_until(member.healthy, "the health check passes")
            self.assertEqual(member.output("troupectl", "get", "k"), "k\nv\n")
            (port,) = self.services[name]["ports"]
            self.assertTrue(http_ok(f"http://{member.host.address}:{port['target']}/readyz"))


if __name__ == "__main__":
    COMPOSE = program("docker-compose")
    main()
