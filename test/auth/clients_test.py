"""Stock etcdctl, curl and grpcio on a cluster of three with TLS and auth, by password and by certificate."""

import base64
import json
import os
import subprocess

from auth_case import AuthCase, main
from auth_client import BAD_TOKEN, CHEAP_HASHES, DENIED, NO_USER, OK, password_of, prefix
from deadlines import LONG_TIMEOUTS, PATIENCE_SECONDS
from pki import CLIENT, Authority
from server_process import DIE_WITH_PARENT, founding

ENVIRONMENT = {"PATH": os.environ["PATH"], "ETCDCTL_API": "3"}


def run(command):
    return subprocess.run(command, capture_output=True, text=True, timeout=2 * PATIENCE_SECONDS, env=ENVIRONMENT,
                          check=False)


class Clients(AuthCase):
    def found(self, mutual):
        self.authority = Authority(self.directory / "pki")
        self.cluster = founding(3, self.troupe, self.directory, [CHEAP_HASHES])
        for member in self.cluster:
            member.secure(self.authority, mutual=mutual, peers=False)
        self.start(self.cluster)

    def etcdctl(self, *arguments, tls=None):
        endpoints = ",".join(member.url for member in self.cluster)
        return ["etcdctl", f"--endpoints={endpoints}", *LONG_TIMEOUTS,
                *(tls or self.cluster[0].tls).ctl_flags(), *arguments]

    def succeeds(self, *arguments, tls=None):
        done = run(self.etcdctl(*arguments, tls=tls))
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def fails(self, text, *arguments, tls=None):
        done = run(self.etcdctl(*arguments, tls=tls))
        self.assertNotEqual(done.returncode, 0, done.stdout)
        self.assertIn(text, done.stderr)

    def test_etcdctl_sets_up_auth_and_works_with_a_password(self):
        self.found(mutual=False)
        root, alice = "--user=root:secret", "--user=alice:hidden"
        self.succeeds("user", "add", "root:secret")
        self.succeeds("auth", "enable")  # adds and grants the role root
        self.succeeds(root, "user", "add", "alice:hidden")
        self.succeeds(root, "role", "add", "app")
        self.succeeds(root, "role", "grant-permission", "app", "readwrite", "a/", "--prefix")
        self.succeeds(root, "user", "grant-role", "alice", "app")
        self.assertEqual(self.succeeds(root, "user", "list"), "alice\nroot\n")
        self.assertIn("[a/, a0) (prefix a/)", self.succeeds(alice, "role", "get", "app"))

        self.succeeds(alice, "put", "a/k", "v")
        self.assertEqual(self.succeeds(alice, "get", "a/", "--prefix"), "a/k\nv\n")
        watch = [*DIE_WITH_PARENT, *self.etcdctl(alice, "watch", "a/", "--prefix", "--rev=1")]
        with subprocess.Popen(watch, stdout=subprocess.PIPE, text=True, env=ENVIRONMENT) as watching:
            lines = [watching.stdout.readline() for _ in range(3)]
            watching.kill()
        self.assertEqual(lines, ["PUT\n", "a/k\n", "v\n"])
        self.assertEqual(self.succeeds(alice, "lock", "a/lock", "echo", "locked"), "locked\n")
        self.succeeds(root, "endpoint", "health")

        self.fails("permission denied", alice, "put", "b", "v")
        self.fails("user name is empty", "get", "a/k")
        self.fails("authentication failed", "--user=alice:wrong", "get", "a/k")
        self.succeeds(root, "auth", "disable")
        self.succeeds("put", "b", "v")

    def test_curl_logs_in_over_both_http_versions(self):
        self.found(mutual=False)
        self.connect(self.cluster[0]).enable_auth().add_user("alice", prefix("READWRITE", b"a/"))

        def post(version, member, path, body, *headers):
            done = run(["curl", "--silent", "--show-error", "--noproxy", "*", f"--http{version}",
                        *member.tls.ctl_flags(), *(f"-H{each}" for each in headers), "--data", json.dumps(body),
                        "--write-out", "\n%{http_version} %{http_code}", f"{member.url}/v3/{path}"])
            self.assertEqual(done.returncode, 0, done.stderr)
            text, trailer = done.stdout.rsplit("\n", 1)
            self.assertEqual(trailer.split()[0], version)
            return int(trailer.split()[1]), json.loads(text)

        own, foreign = ({"key": base64.b64encode(key).decode()} for key in (b"a/k", b"b"))
        first, second, _ = self.cluster
        for version in "1.1", "2":
            _, login = post(version, first, "auth/authenticate", {"name": "alice", "password": password_of("alice")})
            token = f"Authorization: {login['token']}"
            self.assertEqual(post(version, second, "kv/put", own, token)[0], 200)
            self.assertEqual(post(version, second, "kv/range", own, token)[1]["count"], "1")
            self.assertEqual(post(version, second, "kv/put", foreign, token)[0], 403)
            self.assertEqual(post(version, second, "kv/put", own, "Authorization: unknown.1")[0], 401)
            self.assertEqual(post(version, second, "kv/put", own)[0], 400)

    def test_the_common_name_of_a_certificate_is_a_user(self):
        self.found(mutual=True)
        root = self.connect(self.cluster[0]).enable_auth()
        root.add_user("alice", prefix("READWRITE", b"a/"))
        root.call("Auth/UserAdd", name="robot", options={"no_password": True})
        root.call("Auth/UserGrantRole", user="robot", role="alice")
        names = ("root", "robot", "stranger", "")
        tls = {name: self.authority.issue(f"cn-{name}", common_name=name, usage=CLIENT) for name in names}
        for member in self.cluster:
            as_root, robot, stranger, nameless = (self.connect(member, tls=tls[name]) for name in names)
            self.assertEqual(as_root.status("Auth/UserList"), OK)
            self.assertEqual([robot.status("KV/Put", key=key) for key in (b"a/k", b"b")], [OK, DENIED])
            self.assertFalse(robot.call("Watch/Watch", create_request={"key": b"a/k"}).canceled)
            self.assertTrue(robot.call("Watch/Watch", create_request={"key": b"b"}).canceled)
            self.assertEqual(stranger.status("KV/Range", key=b"a/k"), DENIED)
            self.assertEqual(stranger.status("Cluster/MemberList"), OK)
            self.assertEqual(nameless.status("KV/Range", key=b"a/k"), NO_USER)
            # A token takes precedence, and a bad one does not fall back to the certificate.
            self.assertEqual(as_root.login("alice").status("Auth/UserList"), DENIED)
            self.assertEqual(as_root.with_token("unknown.1").status("Auth/UserList"), BAD_TOKEN)
        self.succeeds("put", "a/k", "v", tls=tls["robot"])
        self.fails("permission denied", "put", "b", "v", tls=tls["robot"])

    def test_a_common_name_is_no_user_without_client_cert_auth(self):
        authority = Authority(self.directory / "pki")
        (server,) = self.members(1, f"--trusted-ca-file={authority.certificate}")
        server.secure(authority, mutual=False, peers=False).tls = authority.issue("root", usage=CLIENT)
        self.start([server])
        root = self.connect(server).enable_auth()
        self.assertEqual(root.with_token(None).status("Auth/UserList"), NO_USER)
        self.assertEqual(root.over_gateway().status("Auth/UserList"), OK)


if __name__ == "__main__":
    main()
