"""How troupectl reads endpoints, and how it reports one that it cannot use."""

import base64
import itertools
import json
import socket
import unittest.mock
from concurrent.futures import ThreadPoolExecutor

from command_case import ENVIRONMENT, CommandCase, main

# isort: split
from raw_grpc import HEADERS, PREFACE, SETTINGS, frame
from tcp_forwarder import forwarder

SHORT_TIMEOUTS = ("--dial-timeout=300ms", "--command-timeout=300ms")


class Connection(CommandCase):
    def closed_port(self):
        """Returns an address that refuses connections until the test ends."""
        holder = self.enterContext(socket.socket())
        holder.bind(("127.0.0.1", 0))
        return f"127.0.0.1:{holder.getsockname()[1]}"

    def test_every_command_shows_why_it_cannot_connect(self):
        exit_codes = {
            "get a": 1,
            "get a --user=u:p": 2,
            "lease grant 5": 1,
            "lease revoke 1": 1,
            "lease timetolive 1": 2,
            "lease list": 2,
            "lease keep-alive 1": 2,
            "lease keep-alive 1 --once": 2,
            "lock l": 1,
            "elect e --listen": 1,
            "member list": 1,
            "endpoint health": 1,
            "endpoint health --user=u:p": 1,
            "endpoint health --cluster": 1,
            "endpoint status": 1,
            "endpoint status --user=u:p": 1,
            "endpoint hashkv": 1,
            "defrag": 1,
            "snapshot save backup": 5,
            "snapshot save backup2 --user=u:p": 5,
            "check perf": 1,
            "downgrade cancel": 1,
            "du": 1,
            "export": 1,
        }
        address = self.closed_port()

        def run(line):
            return self.ctl(*line.split(), *SHORT_TIMEOUTS, endpoints=address, code=exit_codes[line])[1]

        with ThreadPoolExecutor(4) as pool:
            for line, error in zip(exit_codes, pool.map(run, exit_codes), strict=True):
                self.assertIn("Connection refused", error, line)

    def test_etcdctl_logs_the_cause_and_keeps_its_short_error(self):
        _, error = self.ctl(
            "lease", "grant", "5", *SHORT_TIMEOUTS, endpoints=self.closed_port(), program=self.etcdctl, code=1
        )
        warning, error = error.splitlines(keepends=True)
        self.assertIn("connection refused", json.loads(warning)["error"])
        self.assertEqual(error, "Error: failed to grant lease (context deadline exceeded)\n")

    def test_call_and_stream_that_meet_a_goaway_are_sent_again(self):
        goaway, connections = 7, itertools.count()

        def refuse_every_other_connection(client):
            if next(connections) % 2:
                return True
            client.sendall(frame(SETTINGS, 0, 0))
            with client.makefile("rb") as received:
                received.read(len(PREFACE))
                while (head := received.read(9))[3] != HEADERS:
                    received.read(int.from_bytes(head[:3]))
                client.sendall(frame(goaway, 0, 0, bytes(8)))
                received.read()
            return False

        address = self.enterContext(forwarder(self.server.address, refuse_every_other_connection))
        self.ctl("put", "once", "1", endpoints=address)
        self.assertIn('"version":1,', self.ctl("get", "once", "--stream", "-w=json", endpoints=address)[0])

    def proxy(self, response):
        """Returns the address of an HTTP proxy that leads to the server, and its requests."""
        requests = []

        def handshake(client):
            with client.makefile("rb", buffering=0) as received:
                requests.append(b"".join(itertools.takewhile(bytes.strip, received)).decode())
                client.sendall(response)
                if not response:
                    received.read()
            return b" 200 " in response

        return self.enterContext(forwarder(self.server.address, handshake)), requests

    def through_proxy(self, url, *arguments, **options):
        # Without a proxy this host name fails, because nothing serves DNS on that port.
        endpoint = f"dns://{self.closed_port()}/member.test:2379"
        with unittest.mock.patch.dict(ENVIRONMENT, HTTPS_PROXY=url, NO_PROXY="other.test"):
            return self.ctl(*arguments, endpoints=endpoint, **options)

    def test_https_proxy_gets_a_connect_request_with_the_name_and_the_credentials(self):
        address, requests = self.proxy(b"HTTP/1.1 200 Connection established\r\n\r\n")
        self.assertEqual(self.through_proxy(f"http://user:p%40ss@{address}", "put", "a", "1"), ("OK\n", ""))
        self.assertTrue(requests[0].startswith("CONNECT member.test:2379 HTTP/1.1\r\n"), requests)
        self.assertIn(f"Proxy-Authorization: Basic {base64.b64encode(b'user:p@ss').decode()}\r\n", requests[0])
        # This command also reads the metrics page.
        self.assertIn("runs Troupe", self.through_proxy(address, "downgrade", "validate", "3.6")[1])

    def test_failure_of_a_proxy_is_reported_without_its_password(self):
        for cause, address in {
            "407 Who": self.proxy(b"HTTP/1.1 407 Who\r\n\r\n")[0],
            "CONNECT timed out": self.proxy(b"")[0],
            "Connection refused": self.closed_port(),
            "must be http://": "127.0.0.1:99999",
        }.items():
            timeouts = ("--dial-timeout=1s", "--command-timeout=2s" if "timed" in cause else "--command-timeout=1s")
            _, error = self.through_proxy(f"http://user:secret@{address}", "get", "a", *timeouts, code=1)
            self.assertRegex(error, f"HTTPS_PROXY.*{cause}")
            self.assertNotIn("secret", error)

    def test_malformed_endpoint_is_refused_without_waiting(self):
        host, port = self.server.address.split(":")
        for endpoint in (
            host,
            f"http://{host}",
            f"{host}:",
            f"{host}:{int(port) + 65536}",
            f"{host}:{port}x",
            f"{host}:{port}:{port}",
            f"{host} {port}",
            f"htp://{host}:{port}",
            f"http:/{host}:{port}",
            "unix:",
        ):
            with self.subTest(endpoint):
                _, error = self.ctl("get", "a", "--command-timeout=1h", endpoints=endpoint, code=128)
                self.assertIn(f'Error: malformed endpoint "{endpoint}"', error)
        self.assertIn("malformed endpoint", self.ctl("make-mirror", host, code=128)[1])

    def test_malformed_endpoint_hides_a_password(self):
        _, error = self.ctl("get", "a", endpoints="http://root:secret@127.0.0.1", code=128)
        self.assertIn('malformed endpoint "***@127.0.0.1"', error)

    def test_accepts_the_spellings_of_etcdctl(self):
        address = self.server.address
        port = address.split(":")[1]
        for endpoint in (
            f":{port}",
            f"http://:{port}",
            f"HTTP://{address}",
            f"http://u:p@{address}/v3?x",
            f"{address},",
        ):
            with self.subTest(endpoint):
                self.assertEqual(self.ctl("put", "a", "1", endpoints=endpoint), ("OK\n", ""))

    def test_malformed_endpoint_in_a_list_is_skipped_with_a_warning(self):
        endpoints = f"127.0.0.1,{self.server.address}"
        output, error = self.ctl("put", "a", "1", endpoints=endpoints)
        self.assertEqual(output, "OK\n")
        self.assertIn('Warning: malformed endpoint "127.0.0.1"', error)
        for command in ("health", "status"):
            self.assertIn(self.server.address, self.ctl("endpoint", command, endpoints=endpoints, code=1)[0])

    def test_get_with_stream_prints_what_get_prints(self):
        for key in "abc":
            self.ctl("put", f"large/{key}", input=b"v" * 600_000)
        for flags in ([], ["--limit=2", "-w=json"], ["--count-only", "-w=fields"]):
            get = ("get", "large/", "--prefix", *flags)
            self.assertEqual(self.ctl(*get, "--stream", "--max-recv-bytes=1500000"), self.ctl(*get))
        self.assertIn("Unimplemented", self.ctl("get", "a", "--stream", "--order=DESCEND", code=1)[1])

    def test_options_lists_the_global_flags(self):
        self.assertRegex(self.ctl("options", program=self.etcdctl)[0], "(?s)--auth-jwt-token.*--write-out")

    def test_help_can_be_a_key_or_a_value(self):
        self.ctl("put", "help", "help")
        self.assertEqual(self.ctl("get", "help")[0], "help\nhelp\n")


if __name__ == "__main__":
    main()
