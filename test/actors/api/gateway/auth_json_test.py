"""Compares the JSON of every Auth route with etcd's. Usage: auth_json_test.py TROUPE"""

import http.client
import json
import os
import pathlib
import sys
import tempfile
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[3] / "support"))
from deadlines import PATIENCE_SECONDS
from server_process import ETCD, Server

BINARY = os.path.abspath(sys.argv.pop(1))


def post(server, route, request, headers):
    """Returns the status and the JSON of the response."""
    connection = http.client.HTTPConnection(server.address, timeout=PATIENCE_SECONDS)
    try:
        connection.request("POST", f"/v3/{route}", json.dumps(request), headers)
        response = connection.getresponse()
        body = response.read()
        return response.status, json.loads(body) if body.startswith(b"{") else None
    finally:
        connection.close()


class AuthJson(unittest.TestCase):
    def setUp(self):
        root = self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-auth-json-"))
        self.servers = [self.enterContext(Server(program, f"{root}/{name}", ["--bcrypt-cost=4"]))
                        for name, program in (("etcd", ETCD), ("troupe", BINARY))]
        self.tokens = {}
        self.token_header = "Authorization"

    def same(self, route, status=200, /, **request):
        """Sends a request to both servers and compares the responses, except for ids and tokens."""
        bodies = []
        for server in self.servers:
            headers = {self.token_header: self.tokens[server]} if server in self.tokens else {}
            actual, body = post(server, route, request, headers)
            if server is self.servers[0] and route == "auth/status" and actual == 404:
                return  # etcd 3.4 has no AuthStatus
            # The gateway of Debian's etcd sends 412 for FAILED_PRECONDITION.
            self.assertEqual(400 if actual == 412 and server is self.servers[0] else actual, status, (route, body))
            if "token" in body:
                self.tokens[server] = body.pop("token")
            if "header" in body:
                body["header"] = sorted(body["header"])
            bodies.append(body if status == 200 else (body["code"], body["message"]))
        self.assertEqual(*bodies, route)

    def test_every_auth_route_responds_as_in_etcd(self):
        self.same("auth/status")
        self.same("auth/enable", 400)
        self.same("auth/user/add", name="root", password="p")
        self.same("auth/user/add", name="alice", password="pä\"ss")
        self.same("auth/user/add", name="by-certificate", options={"no_password": True})
        self.same("auth/user/add", 400, name="alice", password="p")
        for role in ("root", "app"):
            self.same("auth/role/add", name=role)
        self.same("auth/role/grant", name="app", perm={"key": "YQ=="})
        self.same("auth/role/grant", name="app", perm={"permType": "READWRITE", "key": "Yg==", "range_end": "Yw=="})
        self.same("auth/role/grant", name="app", perm={"permType": 1, "key": "ZA==", "rangeEnd": "AA=="})
        self.same("auth/role/get", role="app")
        self.same("auth/user/grant", user="root", role="root")
        self.same("auth/user/grant", user="alice", role="app")
        self.same("auth/user/get", name="alice")
        self.same("auth/user/list")
        self.same("auth/role/list")
        self.same("auth/enable")

        self.same("auth/authenticate", 400, name="alice", password="wrong")
        self.same("auth/authenticate", name="alice", password="pä\"ss")
        self.same("kv/range", key="YQ==")
        self.same("kv/put", 403, key="YQ==")
        self.tokens = dict.fromkeys(self.servers, "invalid")
        self.same("kv/range", 401, key="YQ==")
        self.tokens = {}

        self.token_header = "Grpc-Metadata-Token"
        self.same("auth/authenticate", name="root", password="p")
        self.same("auth/status")
        self.same("auth/user/changepw", name="alice", password="new")
        self.same("auth/role/revoke", role="app", key="Yg==", range_end="Yw==")
        self.same("auth/role/get", role="app")
        self.same("auth/user/revoke", name="alice", role="app")
        self.same("auth/role/delete", role="app")
        self.same("auth/user/delete", name="alice")
        self.same("auth/user/get", 400, name="alice")
        self.same("auth/disable")


if __name__ == "__main__":
    unittest.main()
