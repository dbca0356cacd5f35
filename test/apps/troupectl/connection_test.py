"""How troupectl reads endpoints, and how it reports one that it cannot use."""

import json
import socket
from concurrent.futures import ThreadPoolExecutor

from command_case import CommandCase, main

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
