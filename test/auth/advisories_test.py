"""Regression tests for etcd's published advisories on authentication and permissions. See docs/internals/testing.md."""

import http.client

import websocket
from auth_case import AuthCase, log_lines, main
from auth_client import BAD_TOKEN, DENIED, LOGIN_FAILED, NO_USER, OK, new_request, password_of, prefix
from pki import CLIENT, Authority
from server_process import wait_until

NO_PASSWORD_USER = "UNKNOWN auth: authentication failed, password was given for no password user"
REFUSED = "user name is empty|invalid auth token|permission denied"


def put(key, **fields):
    return {"request_put": {"key": key, **fields}}


def nested(depth, branch, **innermost):
    """A transaction with `innermost` at `depth`, reached through `branch` at each level."""
    return innermost if depth == 1 else {branch: [{"request_txn": nested(depth - 1, branch, **innermost)}]}


class Advisories(AuthCase):
    def lines_about(self, user, condition):
        """Waits for the log lines about `user` that meet `condition`."""

        def found():
            return [line for line in log_lines(self.server) if line.get("user-name") == user and condition(line)]

        wait_until(found, self.server.log_tail)
        return found()

    def test_cve_2018_16886_gateway_does_not_act_as_the_server_certificate(self):
        authority = Authority(self.directory / "pki")
        (server,) = self.members(1, *authority.issue("server", common_name="root").server_flags())
        server.client_scheme = "https"
        server.tls = authority.issue("nameless", common_name="", usage=CLIENT)
        self.start([server])
        root = self.connect(server).enable_auth()
        for method, fields in ("KV/Put", {"key": b"k"}), ("KV/Range", {"key": b"k"}), ("Auth/UserList", {}):
            self.assertEqual(root.with_token(None).over_gateway().status(method, **fields), NO_USER)
            self.assertEqual(root.over_gateway().status(method, **fields), OK)

        # The client's own common name is a user over gRPC, and is ignored by the gateway.
        named = self.connect(server, tls=authority.issue("root", usage=CLIENT))
        self.assertEqual(named.status("Auth/UserList"), OK)
        root.add_user("alice", prefix("READWRITE", b"a/"))
        self.assertEqual(named.over_gateway().status("Auth/UserList"), NO_USER)
        alice = named.over_gateway().login("alice")
        self.assertEqual([alice.status("KV/Put", key=key) for key in (b"a/k", b"k")], [OK, DENIED])

    def test_cve_2020_15115_empty_password_allows_no_login(self):
        root = self.single()
        root.call("Auth/UserAdd", name="empty", password="")
        for password in "", "x":
            self.assertEqual(root.status("Auth/Authenticate", name="empty", password=password), LOGIN_FAILED)
        root.call("Auth/UserChangePassword", name="empty", password="x")
        self.assertEqual(root.login("empty", "x").status("Auth/UserGet", name="empty"), OK)

    def test_ghsa_vjg6_93fv_qv64_login_of_a_user_without_password_is_refused_and_logged_as_such(self):
        root = self.single()
        root.call("Auth/UserAdd", name="robot", password="ignored", options={"no_password": True})
        passwords = ("", "ignored", "changed")
        root.call("Auth/UserChangePassword", name="robot", password="changed")
        for password in passwords:
            self.assertEqual(root.status("Auth/Authenticate", name="robot", password=password), NO_PASSWORD_USER)
        for line in self.lines_about("robot", lambda line: line["msg"] == "failed to authenticate a user"):
            self.assertIn("user without a password", line["reason"])

    def test_cve_2026_33413_member_list_alarm_compact_and_leases_need_an_identity(self):
        root = self.single()
        root.call("Lease/LeaseGrant", ID=1, TTL=3600)
        revision = root.call("KV/Put", key=b"k", lease=1).header.revision
        requests = [
            ("Cluster/MemberList", {}),
            ("Maintenance/Alarm", {"action": "GET"}),
            ("Maintenance/Alarm", {"action": "ACTIVATE", "alarm": "NOSPACE", "memberID": 1}),
            ("KV/Compact", {"revision": revision}),
            ("Lease/LeaseGrant", {"TTL": 3600}),
            ("Lease/LeaseKeepAlive", {"ID": 1}),
            ("Lease/LeaseTimeToLive", {"ID": 1}),
            ("Lease/LeaseLeases", {}),
            ("Lease/LeaseRevoke", {"ID": 1}),
        ]
        for method, fields in requests:
            with self.subTest(method=method):
                self.assertEqual(root.with_token(None).status(method, **fields), NO_USER)
                self.assertEqual(root.with_token("unknown.1").status(method, **fields), BAD_TOKEN)
        self.assertEqual([each.ID for each in root.call("Lease/LeaseLeases").leases], [1])
        self.assertEqual(list(root.call("Maintenance/Alarm").alarms), [])
        self.assertEqual(root.status("KV/Range", key=b"k", revision=1), OK)

    def test_cve_2026_33343_nested_transactions_are_checked_in_both_branches(self):
        members = self.start(self.members(3))
        root = self.connect(members[0]).enable_auth()
        alice = root.add_user("alice", prefix("READWRITE", b"a/"))
        revision = root.call("KV/Put", key=b"secret", value=b"v").header.revision

        def requests(key):
            operations = put(key), {"request_range": {"key": key}}, {"request_delete_range": {"key": key}}
            innermost = [{"compare": [{"key": key}]}]
            innermost += [{branch: [each]} for branch in ("success", "failure") for each in operations]
            # With no comparison, the branch `failure` is not taken.
            shapes = [(depth, branch) for depth in (1, 2, 3) for branch in ("success", "failure")]
            return [nested(depth, branch, **each) for depth, branch in shapes for each in innermost]

        callers = [self.connect(member, alice.token) for member in members]
        for caller in callers:
            for request in requests(b"secret"):
                self.assertEqual(caller.status("KV/Txn", **request), DENIED, request)
        for caller in callers:
            self.assertEqual(caller.call("KV/Range", key=b"a/k").header.revision, revision)
        for request in requests(b"a/k"):
            self.assertEqual(alice.status("KV/Txn", **request), OK, request)

    def test_cve_2026_44283_options_of_a_put_inside_a_transaction_are_checked(self):
        root = self.single()
        alice = root.add_user("alice", prefix("WRITE", b"a/"))
        foreign, own = 1, 2
        for lease, key in (foreign, b"secret"), (own, b"a/k"):
            root.call("Lease/LeaseGrant", ID=lease, TTL=3600)
            revision = root.call("KV/Put", key=key, value=b"v", lease=lease).header.revision
        delete = {"request_delete_range": {"key": b"a/k", "prev_kv": True}}
        for depth in 1, 3:
            for operation in put(b"a/k", prev_kv=True), put(b"a/k", lease=foreign), delete:
                self.assertEqual(alice.status("KV/Txn", **nested(depth, "success", success=[operation])), DENIED)
        self.assertEqual(root.call("KV/Range", key=b"a/k").header.revision, revision)
        self.assertEqual(alice.status("KV/Txn", success=[put(b"a/other", lease=own)]), OK)

    def test_etcd_3_7_5_an_empty_range_end_that_is_sent_names_one_key(self):
        root = self.single()
        alice = root.add_user("alice", {"permType": "READWRITE", "key": b"a"})
        # Encoders leave an empty field out, so these are written by hand.
        one_key = b"\x0a\x01a\x12\x00"

        def field(number, body):
            return bytes([number << 3 | 2, len(body)]) + body

        for key in b"secret", b"a":
            root.call("KV/Put", key=key, value=key)
        found = [alice.send_bytes("KV/Range", one_key).response,
                 alice.send_bytes("KV/RangeStream", one_key).response.range_response,
                 alice.send_bytes("KV/Txn", field(2, field(1, one_key))).response.responses[0].response_range,
                 alice.over_gateway().send_bytes("KV/Range", b'{"key": "YQ==", "range_end": ""}').response]
        self.assertEqual([[kv.key for kv in each.kvs] for each in found], 4 * [[b"a"]])
        equal = new_request("KV/Txn", compare=[{"key": b"a", "target": "VALUE", "value": b"a"}]).compare[0]
        self.assertTrue(alice.send_bytes("KV/Txn", field(1, equal.SerializeToString() + b"\x82\x04\x00"))
                        .response.succeeded)
        watch = alice.begin("Watch/Watch", field(1, one_key + b"\x18\x01"))
        next(watch)
        self.assertEqual([each.kv.key for each in alice.finish("Watch/Watch", watch).response.events], [b"a"])
        for caller, method, request in [(alice, "KV/DeleteRange", one_key),
                                        (alice, "KV/Txn", field(2, field(3, one_key))),
                                        (alice.over_gateway(), "KV/DeleteRange", b'{"key": "YQ==", "range_end": ""}')]:
            root.call("KV/Put", key=b"a")
            self.assertEqual(caller.send_bytes(method, request).status, OK)
            self.assertEqual([kv.key for kv in root.call("KV/Range", key=b"a", range_end=b"z").kvs], [b"secret"])

    def test_etcd_3_7_6_no_header_gives_a_gateway_call_the_rights_of_the_server(self):
        authority = Authority(self.directory / "pki")
        (server,) = self.members(1, *authority.issue("server", common_name="root").server_flags())
        server.client_scheme = "https"
        server.tls = authority.issue("nameless", common_name="", usage=CLIENT)
        self.start([server])
        alice = self.connect(server).enable_auth().add_user("alice", prefix("READ", b"a/"))
        forged = [{}, {"Accept": ""}, {"Accept": "*/*"}, {"Connection": "Accept", "Accept": "*/*"},
                  {"Grpc-Metadata-Grpcgateway-Accept": ""}, {"Grpc-Metadata-Token": "", "Grpc-Metadata-User": "root"}]
        routes = {"kv/range": '{"key": "aw=="}', "watch": '{"create_request": {"key": "aw=="}}', "auth/user/list": "{}",
                  "maintenance/snapshot": "{}", "lock/lock": '{"name": "aw=="}', "election/leader": '{"name": "aw=="}'}
        for route, body in routes.items():
            for headers in (each | token for each in forged for token in ({}, {"Authorization": alice.token})):
                with self.subTest(route=route, headers=headers):
                    connection = http.client.HTTPSConnection(server.address, context=server.tls.context())
                    self.addCleanup(connection.close)
                    connection.request("POST", f"/v3/{route}", body, headers)
                    self.assertRegex(connection.getresponse().readline().decode(), REFUSED)
            socket = websocket.create_connection(f"wss://{server.address}/v3/{route}", suppress_origin=True,
                                                 sslopt={"context": server.tls.context()})
            self.addCleanup(socket.close)
            socket.send(body)
            self.assertRegex(socket.recv(), REFUSED)

    def test_a_narrower_grant_takes_rights_away(self):
        root = self.single()
        alice = root.add_user("alice", {"permType": "READ", "key": b"cfg"}, prefix("READWRITE", b"cfg"))
        self.assertEqual(alice.status("KV/Put", key=b"cfg/x"), OK)
        root.call("Auth/RoleGrantPermission", name="alice", perm=prefix("READ", b"cfg"))
        self.assertEqual([alice.status(method, key=b"cfg/x") for method in ("KV/Put", "KV/Range")], [DENIED, OK])
        self.assertEqual(len(root.call("Auth/RoleGet", role="alice").perm), 2)

    def test_a_password_is_not_cut_at_a_zero_byte_and_not_silently_at_72_bytes(self):
        root = self.single()
        self.assertEqual(root.status("Auth/Authenticate", name="root", password=password_of("root") + "\0x"),
                         LOGIN_FAILED)
        self.assertEqual(root.status("Auth/UserAdd", name="long", password="x" * 73),
                         "UNKNOWN bcrypt: password length exceeds 72 bytes")
        root.call("Auth/UserAdd", name="long", password="x" * 72)
        root.login("long", "x" * 72)
        self.assertEqual(root.status("Auth/Authenticate", name="long", password="x" * 71), LOGIN_FAILED)


if __name__ == "__main__":
    main()
