"""Exchanges JWTs and bcrypt hashes with etcd in both directions.

Usage: etcd_exchange_test.py AUTH_CRYPTO_TOOL [unittest arguments]
"""

import contextlib
import os
import re
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "support"))

from etcd_api import Client, EtcdApi
from pki import openssl
from server_process import ETCD, Server

FAST_START = ["--bcrypt-cost=4", "--heartbeat-interval=10", "--election-timeout=100"]
# Quotes and characters that Go's JSON encoder escapes.
USER = 'a"<é>\\'


def tool(*arguments):
    """Returns the tool's output, or None if its check failed."""
    result = subprocess.run([TOOL, *arguments], stdout=subprocess.PIPE, encoding="utf-8", check=False)
    if result.returncode == 1:
        return None
    result.check_returncode()
    return result.stdout


class Exchange(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-exchange-")))

    @contextlib.contextmanager
    def etcd(self, name, *flags):
        with Server(ETCD, self.directory / name, [*FAST_START, *flags]) as server:
            with contextlib.closing(Client(server.address)) as self.client:
                yield server

    def send(self, method, request, token=None):
        return self.client.call(method, request.SerializeToString(), metadata=[("token", token)] if token else [])

    def call(self, method, request, token=None):
        answer = self.send(method, request, token)
        self.assertTrue(answer.ok, f"{method}: {answer.text}")
        return answer.payload

    def enable_auth(self, passwords):
        """Adds each user with the role root."""
        self.call("Auth/RoleAdd", API.AuthRoleAddRequest(name="root"))
        for user, password in passwords.items():
            self.call("Auth/UserAdd", API.AuthUserAddRequest(name=user, password=password))
            self.call("Auth/UserGrantRole", API.AuthUserGrantRoleRequest(user=user, role="root"))
        self.call("Auth/AuthEnable", API.AuthEnableRequest())

    def login(self, user, password):
        """Returns the token, or None."""
        answer = self.send("Auth/Authenticate", API.AuthenticateRequest(name=user, password=password))
        return API.AuthenticateResponse.FromString(answer.payload).token if answer.ok else None

    def exchange_tokens(self, method, key):
        option = f"jwt,sign-method={method},priv-key={key}"
        with self.subTest(method), self.etcd(method, f"--auth-token={option}"):
            self.enable_auth({"root": "secret", USER: "secret"})
            claims = tool("verify", option, self.login(USER, "secret"))
            self.assertIsNotNone(claims)
            revision, user = claims.split(" ")
            self.assertEqual(user, USER)

            put = API.PutRequest(key=b"key")
            self.call("KV/Put", put, tool("sign", option, USER, revision))
            # etcd read both claims.
            older = tool("sign", option, USER, str(int(revision) - 1))
            self.assertEqual(self.send("KV/Put", put, older).text, "etcdserver: revision of auth store is old")
            stranger = tool("sign", option, "stranger", revision)
            self.assertEqual(self.send("KV/Put", put, stranger).code, "PERMISSION_DENIED")

    def test_hmac_tokens(self):
        key = self.directory / "secret"
        key.write_bytes(os.urandom(200) + b"\0\n")
        for method in ("HS256", "HS384", "HS512"):
            self.exchange_tokens(method, key)

    def test_rsa_tokens(self):
        key = self.directory / "rsa.key"
        openssl("genrsa", "-out", key, "2048")
        for method in ("RS256", "RS384", "RS512", "PS256", "PS384", "PS512"):
            self.exchange_tokens(method, key)

    def test_ecdsa_tokens(self):
        for method, curve in (("ES256", "prime256v1"), ("ES384", "secp384r1"), ("ES512", "secp521r1")):
            key = self.directory / f"{curve}.key"
            openssl("ecparam", "-name", curve, "-genkey", "-noout", "-out", key)
            self.exchange_tokens(method, key)

    def test_eddsa_tokens(self):
        if re.search(rb"Version: 3\.[45]\.", subprocess.check_output([ETCD, "--version"])):
            self.skipTest("EdDSA needs etcd 3.6")
        key = self.directory / "ed25519.key"
        openssl("genpkey", "-algorithm", "ed25519", "-out", key)
        self.exchange_tokens("EdDSA", key)

    def test_bcrypt_hashes(self):
        # etcd 3.4 has no call that reads or sets a hash, so this edits its database file.
        old = {"root": "secret", "accents": "pässwörd", "longest": "x" * 72, "short": "1"}
        new = {"root": "other", "accents": "nëw", "longest": "y" * 72, "short": ""}
        with self.etcd("hashes") as server:
            self.enable_auth(old)
            server.signal(signal.SIGTERM)
            server.wait_end()
        database = server.data_dir / "member/snap/db"
        content = database.read_bytes()
        hashes = set(re.findall(rb"\$2a\$04\$[./A-Za-z0-9]{53}", content))
        for user, password in old.items():
            matching = [each for each in hashes if tool("check", password, each) is not None]
            self.assertEqual(len(matching), 1, user)
            content = content.replace(matching[0], tool("hash", new[user]).encode())
        database.write_bytes(content)

        with server, contextlib.closing(Client(server.address)) as self.client:
            for user in old:
                self.assertIsNotNone(self.login(user, new[user]), user)
                self.assertIsNone(self.login(user, old[user]), user)


if __name__ == "__main__":
    TOOL = sys.argv.pop(1)
    API = EtcdApi()
    unittest.main(verbosity=2)
