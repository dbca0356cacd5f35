"""`troupe gateway start`, in front of plain sockets and of a member."""

import os
import signal
import socket
import struct
import unittest
from concurrent.futures import ThreadPoolExecutor

from relay_case import TROUPE, RelayCase

# isort: split
from pki import Authority
from relay_process import TcpGateway
from server_process import Server, free_port, wait_until

socket.setdefaulttimeout(60)


class Gateway(RelayCase):
    def gateway(self, ports, *flags):
        endpoints = [f"--endpoints=http://localhost:{port}" for port in ports]
        return self.enterContext(TcpGateway(TROUPE, self.directory / "gateway", [*endpoints, *flags]))

    def listen(self, port, **options):
        return self.enterContext(socket.create_server(("127.0.0.1", port), **options))

    def dial(self, gateway):
        return self.enterContext(socket.create_connection(gateway.address.split(":")))

    def tunnel(self, gateway, listener):
        """Returns both ends of a new connection, which must arrive at `listener`."""
        return self.dial(gateway), self.enterContext(listener.accept()[0])

    def test_passes_mutual_tls_through_and_ends_on_a_signal(self):
        member = self.enterContext(Server(TROUPE, self.directory / "member").secure(Authority(self.directory / "pki")))
        gateway = self.gateway([], f"--endpoints={member.url}")
        self.connect(gateway, tls=member.tls).call("KV/Put", key=b"k")
        gateway.signal(signal.SIGTERM)
        self.assertEqual(gateway.wait_end(), 0)

    def test_takes_turns_and_uses_a_failed_endpoint_only_as_the_last_resort(self):
        ports = [free_port() for _ in range(3)]
        gateway = self.gateway(ports, "--retry-delay=1h")
        healthy = [self.listen(port) for port in ports[1:]]
        self.tunnel(gateway, healthy[0])
        recovered = self.listen(ports[0])
        for listener in healthy[::-1] * 2:
            self.tunnel(gateway, listener)
        for listener in healthy:
            listener.close()
        self.tunnel(gateway, recovered)
        recovered.close()
        self.assertEqual(self.dial(gateway).recv(1), b"")

    def test_skips_a_silent_endpoint_and_returns_to_it_after_the_delay(self):
        ports = [free_port(), free_port()]
        silent, healthy = self.listen(ports[0], backlog=0), self.listen(ports[1])
        self.enterContext(socket.create_connection(silent.getsockname()))  # fills the backlog
        gateway = self.gateway(ports, "--retry-delay=1ns")
        self.tunnel(gateway, healthy)
        silent.accept()[0].close()
        self.tunnel(gateway, silent)

    def test_forwards_large_transfers_half_closes_and_resets_without_leaking(self):
        port = free_port()
        listener, gateway = self.listen(port), self.gateway([port])
        idle = len(os.listdir(f"/proc/{gateway.pid}/fd"))
        ends, data = self.tunnel(gateway, listener), os.urandom(16 << 20)
        for sender, receiver in ends, ends[::-1]:
            with ThreadPoolExecutor() as pool, receiver.makefile("rb") as stream:
                received = pool.submit(stream.read)
                sender.sendall(data)
                sender.shutdown(socket.SHUT_WR)
                self.assertTrue(received.result() == data)
        client, server = self.tunnel(gateway, listener)
        client.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        client.close()
        self.assertEqual(server.recv(1), b"")
        wait_until(lambda: len(os.listdir(f"/proc/{gateway.pid}/fd")) == idle, "all sockets are closed")

    def test_refuses_wrong_flags_and_its_own_address(self):
        gateway = TcpGateway(TROUPE, self.directory / "gateway")
        self.addCleanup(gateway.kill)
        for flag, code, text in [("--help", 0, "--retry-delay"),
                                 ("--endpoint=a", 2, "did you mean --endpoints"),
                                 ("--listen-addr=nowhere", 1, "must have the form host:port"),
                                 ("--endpoints=", 1, "no endpoints found"),
                                 ("--endpoints=unix://socket", 1, "has no TCP port"),
                                 (f"--endpoints=localhost:{gateway.address.split(':')[1]}", 1, "own --listen-addr")]:
            gateway.arguments = [flag]
            gateway.start()
            self.assertEqual(gateway.wait_end(), code)
            self.assertIn(text, gateway.log_path.read_text())


if __name__ == "__main__":
    unittest.main()
