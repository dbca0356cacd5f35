"""WebSockets on the JSON gateway, with the client library websocket-client. Usage: websocket_test.py TROUPE"""

import base64
import http.client
import json
import signal
import socket
import sys
import tempfile
import unittest
from contextlib import closing
from pathlib import Path

import websocket

sys.path.insert(0, str(Path(__file__).resolve().parents[3] / "support"))
import pki
from auth_client import CHEAP_HASHES, Caller, prefix
from deadlines import PATIENCE_SECONDS
from relay_process import Relay
from server_process import ETCD, Server, wait_until

WATCHERS = "etcd_debugging_mvcc_watcher_total"


def b64(data):
    return base64.b64encode(data).decode()


def ask(stream, **request):
    stream.send(json.dumps(request))
    return json.loads(stream.recv())


def close_status(stream):
    opcode, payload = stream.recv_data()
    return int.from_bytes(payload[:2], "big") if opcode == websocket.ABNF.OPCODE_CLOSE else payload


class WebSockets(unittest.TestCase):
    def setUp(self):
        self.directory = Path(self.enterContext(tempfile.TemporaryDirectory(prefix="troupe-websocket-")))

    def start(self, *flags):
        return self.enterContext(Server(TROUPE, self.directory / "troupe", flags))

    def open(self, server, path="/v3/watch", **options):
        host, port = server.address.split(":")
        connection = self.enterContext(socket.create_connection((host, int(port)), PATIENCE_SECONDS))
        if server.tls:
            connection = self.enterContext(server.tls.context().wrap_socket(connection, server_hostname=host))
        return websocket.create_connection(f"ws://{server.address}{path}", PATIENCE_SECONDS, socket=connection,
                                           skip_utf8_validation=True, suppress_origin="origin" not in options,
                                           **options)

    def status(self, server, **options):
        try:
            return self.open(server, **options).getstatus()
        except websocket.WebSocketBadStatusException as refusal:
            return refusal.status_code

    def conversation(self, server):
        """Returns the responses to a watch and to lease renewals, with only the revision of each header."""
        caller = self.enterContext(Caller(server))
        watch = self.open(server)
        seen = [ask(watch, create_request={"key": b64(b"k"), "watch_id": 7})]
        caller.call("KV/Put", key=b"k", value=b"v")
        seen.append(json.loads(watch.recv()))
        seen.append(ask(watch, progress_request={}))
        watch.ping("hello")
        self.assertEqual(watch.recv_data(control_frame=True), (websocket.ABNF.OPCODE_PONG, b"hello"))
        watch.send_binary(b'{"cancel_request":{"watch_id":7}}')
        seen.append(json.loads(watch.recv()))
        caller.call("Lease/LeaseGrant", ID=5, TTL=600)
        renewals = self.open(server, "/v3beta/lease/keepalive")
        seen += [ask(renewals, ID=lease) for lease in (5, 5, 6)]
        return [{**each["result"], "header": each["result"]["header"]["revision"]} for each in seen]

    def test_streams_are_those_of_etcd_on_a_member_and_through_a_relay(self):
        expected = self.conversation(self.enterContext(Server(ETCD, self.directory / "etcd")))
        self.assertEqual(self.conversation(self.start()), expected)
        member = self.enterContext(Server(TROUPE, self.directory / "upstream"))
        relay = self.enterContext(Relay(TROUPE, self.directory / "relay", [member]))
        self.assertEqual(self.conversation(relay), expected)

    def test_other_calls_get_one_message_and_the_size_limit_of_http(self):
        server = self.start()
        value = b64(b"v" * 1_500_000)
        put = self.open(server, "/v3/kv/put")
        self.assertIn("header", ask(put, key=b64(b"k"), value=value))
        self.assertEqual(close_status(put), 1000)
        get = self.open(server, "/v3/kv/range")
        get.send('{"key":')
        get.send('"aw=="}')
        self.assertTrue(json.loads(get.recv())["kvs"][0]["value"] == value)
        self.assertEqual(close_status(get), 1000)
        too_large = ask(self.open(server, "/v3/kv/put"), key=b64(b"k"), value=b64(b"v" * 1_600_000))
        self.assertEqual(too_large["message"], "etcdserver: request is too large")
        announced = self.open(server)
        announced.sock.sendall(b"\x81\xff" + (16 << 20).to_bytes(8, "big"))
        self.assertEqual(close_status(announced), 1009)
        self.assertEqual(json.loads(self.open(server, "/v3/nothing").recv())["code"], 5)
        bad = self.open(server)
        bad.send("nonsense")
        self.assertEqual(json.loads(bad.recv())["code"], 3)

    def test_a_watch_ends_with_its_client_or_with_an_error_at_sigterm(self):
        server = self.start()
        polite, abrupt, staying = (self.open(server) for _ in range(3))
        for watch in (polite, abrupt, staying):
            self.assertTrue(ask(watch, create_request={"key": b64(b"k")})["result"]["created"])
        polite.send_close()
        self.assertEqual(polite.recv_frame().opcode, websocket.ABNF.OPCODE_CLOSE)
        abrupt.shutdown()
        wait_until(lambda: server.metric(WATCHERS) == 1, "one watcher")
        server.signal(signal.SIGTERM)
        self.assertEqual(json.loads(staying.recv())["error"]["code"], 14)
        self.assertEqual(close_status(staying), 1001)
        self.assertNotIn("WebSocket", server.log_path.read_text())

    def test_a_watcher_that_does_not_read_is_paused_and_misses_nothing(self):
        server = self.start()
        caller = self.enterContext(Caller(server))
        watch = self.open(server)
        ask(watch, create_request={"key": b64(b"k")})
        written = []

        def is_paused():
            written.extend(caller.call("KV/Put", key=b"k", value=b"v" * 500_000).header.revision for _ in range(8))
            return server.metric("etcd_debugging_mvcc_slow_watcher_total") == 1

        wait_until(is_paused, "a paused watcher")
        received = []
        while len(received) < len(written):
            received += [int(event["kv"]["mod_revision"]) for event in json.loads(watch.recv())["result"]["events"]]
        self.assertEqual(received, written)

    def test_the_rules_for_hosts_and_origins_apply_to_the_handshake(self):
        server = self.start("--cors=http://listed.example", "--host-whitelist=127.0.0.1")
        self.assertEqual(self.status(server, origin="http://other.example"), 403)
        self.assertEqual(self.status(server, origin="http://listed.example"), 101)
        self.assertEqual(self.status(server, origin=server.url), 101)
        self.assertEqual(self.status(server, host="other.example"), 421)
        for fields in ({"Sec-WebSocket-Version": "8", "Sec-WebSocket-Key": "a2V5"}, {"Sec-WebSocket-Version": "13"}):
            with closing(http.client.HTTPConnection(server.address, timeout=PATIENCE_SECONDS)) as connection:
                connection.request("GET", "/v3/watch", None, {"Connection": "Upgrade", "Upgrade": "websocket"} | fields)
                self.assertEqual(connection.getresponse().status, 400)

    def test_by_default_only_the_servers_own_pages_can_use_it(self):
        def send(server, method, path, **fields):
            with closing(http.client.HTTPConnection(server.address, timeout=PATIENCE_SECONDS)) as connection:
                connection.request(method, path, '{"key":"YQ=="}' if method == "POST" else None, fields)
                response = connection.getresponse()
                self.assertIsNone(response.headers["Access-Control-Allow-Origin"])
                return response.status

        member = self.start("--enable-v2")
        foreign = "http://other.example"
        for server in member, self.enterContext(Relay(TROUPE, self.directory / "relay", [member])):
            self.assertEqual([self.status(server, origin=each) for each in (foreign, server.url)], [403, 101])
            self.assertEqual([send(server, "POST", "/v3/kv/range", Origin=each) for each in (foreign, server.url)],
                             [403, 200])
            self.assertEqual(send(server, "POST", "/v3/kv/range", Host="any.example"), 200)
            self.assertEqual(send(server, "POST", "/v3/kv/range", Host="other.example", Origin=foreign), 403)
        # Without CORS headers, the browser keeps a response from the page.
        methods = {"POST": 403, "PUT": 403, "DELETE": 403, "OPTIONS": 200, "GET": 404}
        self.assertEqual({each: send(member, each, "/v2/keys/k", Origin=foreign) for each in methods}, methods)

    def test_a_foreign_page_cannot_use_the_client_certificate(self):
        server = Server(TROUPE, self.directory / "troupe").secure(pki.Authority(self.directory / "ca"), peers=False)
        self.enterContext(server)
        self.assertEqual(self.status(server, origin="https://other.example"), 403)
        watch = self.open(server, origin=server.url)
        self.assertTrue(ask(watch, create_request={"key": b64(b"k")})["result"]["created"])

    def test_the_token_comes_from_a_header_a_subprotocol_or_a_cookie(self):
        server = self.start(CHEAP_HASHES, "--cors=*")
        token = self.enterContext(Caller(server)).enable_auth().add_user("alice", prefix("READ", b"a/")).token

        def refusal(key, **options):
            return ask(self.open(server, **options), create_request={"key": b64(key)})["result"].get("cancel_reason")

        cookie = f"theme=dark; token={token}"
        for options in ({"header": {"Authorization": token}}, {"subprotocols": ["Bearer", token]},
                        {"cookie": cookie}, {"cookie": cookie, "origin": server.url}):
            with self.subTest(options):
                self.assertIsNone(refusal(b"a/1", **options))
                self.assertIn("permission denied", refusal(b"b/1", **options))
        self.assertIn("user name is empty", refusal(b"a/1"))
        self.assertIn("user name is empty", refusal(b"a/1", cookie=cookie, origin="http://other.example"))


if __name__ == "__main__":
    TROUPE = sys.argv.pop(1)
    unittest.main()
