"""Runs a relay as a process on a free loopback port. It has the methods of server_process.Server.

    with Server(TROUPE, directory / "m1") as member, Relay(TROUPE, directory / "r1", [member]) as relay:
        ... relay.address, relay.metric(...), relay.kill(), relay.start() ...

    Relay(TROUPE, directory, [member]).secure(authority)     # mutual TLS on the relay's own client port
"""

import urllib.error
import urllib.request

from deadlines import PATIENCE_SECONDS
from server_process import Server, ServerFailed, wait_until


class Relay(Server):
    """`troupe relay`. `upstreams` are servers, relays or URLs; `arguments` are added to the usual flags."""

    is_member = False

    def __init__(self, binary, directory, upstreams, arguments=(), environment=None):
        super().__init__(binary, directory, arguments, environment)
        self.name = self.directory.name
        self.upstreams = list(upstreams)

    def secure(self, authority, mutual=True):
        super().secure(authority, mutual, peers=False)
        if mutual:
            self.arguments.remove("--client-cert-auth")  # a relay takes no user from a certificate
        return self

    @property
    def endpoints(self):
        return ",".join(each if isinstance(each, str) else each.url for each in self.upstreams)

    def _flags(self):
        return ["relay", "--endpoints", self.endpoints, "--listen-client-urls", self.url]

    def health(self):
        """The HTTP status of /health, or None if the relay does not respond."""
        context = self.tls.context() if self.tls else None
        try:
            with urllib.request.urlopen(f"{self.url}/health", timeout=PATIENCE_SECONDS, context=context) as page:
                return page.status
        except urllib.error.HTTPError as error:
            return error.code
        except OSError:
            return None

    def wait_listening(self, timeout_seconds=PATIENCE_SECONDS):
        """Waits for the client port, which opens without an upstream too."""
        self._wait_health(lambda status: status is not None, "listens", timeout_seconds)

    def wait_ready(self, timeout_seconds=PATIENCE_SECONDS):
        self._wait_health(lambda status: status == 200, "is healthy", timeout_seconds)

    def _wait_health(self, accept, what, timeout_seconds):
        def reached():
            if not self.running:
                raise ServerFailed(f"{self.name} ended with {self.wait_end()}\n{self.log_tail()}")
            return accept(self.health())

        wait_until(reached, lambda: f"{self.name} {what}\n{self.log_tail()}", timeout_seconds)


class GrpcProxy(Relay):
    """`grpc-proxy start`, of troupe or of etcd."""

    def _flags(self):
        # etcd's proxy connects to the address that it advertises, by default a fixed port.
        return ["grpc-proxy", "start", "--endpoints", self.endpoints, "--listen-addr", self.address,
                "--advertise-client-url", self.address]


class TcpGateway(Server):
    """`gateway start`. `arguments` must name its endpoints."""

    is_member = False

    def _flags(self):
        return ["gateway", "start", "--listen-addr", self.address]

    def wait_ready(self, timeout_seconds=PATIENCE_SECONDS):
        wait_until(lambda: b"ready to proxy client requests" in self._log_of_this_run(), self.log_tail, timeout_seconds)


class Group:
    """Servers or relays side by side, as one target for troupe-bench. Metrics and CPU time are sums."""

    def __init__(self, servers):
        self._servers = list(servers)
        self.address = ",".join(server.address for server in self._servers)
        self.pid = self._servers[0].pid

    def metric(self, name):
        return sum(server.metric(name) for server in self._servers)

    def cpu_seconds(self):
        return sum(server.cpu_seconds() for server in self._servers)
