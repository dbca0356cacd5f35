"""Regression tests for published advisories about TLS ports. Usage: tls_advisories_test.py TROUPE"""

import contextlib
import ssl
import struct
import unittest

from tls_case import REJECTED, TlsCase, free_address, pki, read_to_end  # Extends sys.path.

# isort: split
from raw_grpc import END_HEADERS, HEADERS, PREFACE, RST_STREAM, SETTINGS, frame, raise_descriptor_limit

CONTINUATION, CANCEL = 9, 8


def literal(name, value):
    """An HPACK literal without indexing."""
    return b"\0" + bytes([len(name)]) + name + bytes([len(value)]) + value


REQUEST = b"".join(literal(*field) for field in (
    (b":method", b"POST"), (b":scheme", b"https"), (b":path", b"/etcdserverpb.KV/Range"), (b":authority", b"test"),
    (b"content-type", b"application/grpc"), (b"te", b"trailers")))


def client_hello(version, suites):
    """A record that offers exactly these suites; current TLS libraries refuse to send some of them."""
    def vector(data):
        return struct.pack(">H", len(data)) + data

    extensions = (struct.pack(">H", 10) + vector(vector(struct.pack(">HH", 23, 29)))  # P-256 and X25519
                  + struct.pack(">H", 13) + vector(vector(struct.pack(">HH", 0x0804, 0x0401))))  # RSA with SHA-256
    body = (struct.pack(">H", version) + bytes(32) + b"\0" + vector(struct.pack(f">{len(suites)}H", *suites))
            + b"\1\0" + vector(extensions))
    return b"\x16\x03\x01" + vector(b"\1\0" + vector(body))


class Advisories(TlsCase):
    def test_cve_2026_59818_a_revoked_certificate_is_refused_at_every_port(self):
        revoked, good = self.ca.issue("revoked"), self.ca.issue("good")
        crl = pki.install(self.directory / "crl", self.ca.crl([], "DER"))
        http, metrics = free_address(), free_address()
        self.server.peer_scheme = "https"
        self.start(*self.own.peer_flags(), f"--client-crl-file={crl}", f"--peer-crl-file={crl}",
                   f"--listen-client-http-urls=https://{http}", f"--listen-metrics-urls=https://{metrics}")

        def peer_accepts(identity):
            # In TLS 1.2 the client's handshake ends only after the server has verified it.
            context = identity.context()
            context.maximum_version = ssl.TLSVersion.TLSv1_2
            with contextlib.suppress(ssl.SSLError, ConnectionError):
                context.wrap_socket(self.connect(self.server.peer_address), server_hostname="127.0.0.1").close()
                return True
            return False

        def accepted_by(identity):
            return [self.put(self.client(identity=identity)), self.accepts(identity, http),
                    self.accepts(identity, metrics), peer_accepts(identity)]

        self.assertEqual(accepted_by(revoked), [True] * 4)
        for form in ("DER", "PEM"):
            with self.subTest(form):
                pki.install(crl, self.ca.crl([revoked], form))
                self.assertEqual(accepted_by(revoked), [False] * 4)
                self.assertEqual(accepted_by(good), [True] * 4)
        self.logged(REJECTED, "certificate revoked", "CN=revoked")
        self.logged("rejected connection on peer endpoint", "certificate revoked", "CN=revoked")
        page = self.curl(*good.ctl_flags(), f"https://{metrics}/metrics").stdout
        self.assertIn("troupe_peer_tls_handshake_failures_total 2\n", page)

    def test_cve_2026_73500_unfinished_handshakes_are_closed_and_block_no_one(self):
        raise_descriptor_limit()
        self.own = self.ca.issue("rsa", key_type="rsa")
        self.start()
        established = self.client()
        self.assertTrue(self.put(established))
        silent = [self.connect() for _ in range(200)]
        # More than the cap of 512.
        stalled = [self.connect() for _ in range(600)]
        for connection in stalled:
            connection.sendall(b"\x16\x03\x01\x02\x00\x01")
        self.assertTrue(self.put(established))
        self.assertTrue(self.accepts(self.alice))
        self.logged(REJECTED, "stalled its handshake")
        for connection in silent + stalled:
            self.assertEqual(read_to_end(connection), b"")
        self.assertEqual(self.server.metric("troupe_client_tls_handshake_failures_total"), len(silent + stalled))
        self.assertTrue(self.put(established))

    def test_ghsa_5x4g_q5rc_36jp_weak_suites_and_old_versions_are_refused(self):
        self.own = self.ca.issue("rsa", key_type="rsa")
        self.server.peer_scheme = "https"
        self.start(*self.own.peer_flags())
        tls_1_0, tls_1_1, tls_1_2 = 0x0301, 0x0302, 0x0303
        handshake, alert = b"\x16", b"\x15"
        cases = {
            "ECDHE with AES-GCM": (tls_1_2, [0xC02F], handshake),
            "3DES": (tls_1_2, [0x000A, 0xC012], alert),
            "RC4": (tls_1_2, [0x0005, 0xC011], alert),
            "no forward secrecy": (tls_1_2, [0x009C, 0x002F], alert),
            "TLS 1.1": (tls_1_1, [0xC013, 0xC02F], alert),
            "TLS 1.0": (tls_1_0, [0xC013, 0xC02F], alert),
        }
        for address in (self.server.address, self.server.peer_address):
            for name, (version, suites, expected) in cases.items():
                with self.subTest(name, address=address):
                    connection = self.connect(address)
                    connection.sendall(client_hello(version, suites))
                    self.assertEqual(connection.recv(1), expected)

    def flood(self, frames):
        """Sends `frames` over HTTP/2 and TLS until the server closes the connection, which it must."""
        connection = self.connect_tls(protocols=("h2",))
        self.assertEqual(connection.selected_alpn_protocol(), "h2")
        with self.assertRaises((ssl.SSLError, ConnectionError)):
            connection.sendall(PREFACE + frame(SETTINGS, 0, 0))
            for each in frames:
                connection.sendall(each)
        self.logged("closed connection on client endpoint")
        self.assertTrue(self.put(self.client()))

    def test_cve_2023_44487_rapid_resets_close_the_connection(self):
        self.start()
        self.flood(b"".join(frame(HEADERS, END_HEADERS, stream, REQUEST)
                            + frame(RST_STREAM, 0, stream, struct.pack(">I", CANCEL))
                            for stream in range(first, first + 2000, 2))
                   for first in range(1, 4_000_000, 2000))

    def test_cve_2023_45288_endless_continuation_closes_the_connection(self):
        self.start()
        filler = frame(CONTINUATION, 0, 1, literal(b"x-filler", b"x" * 100) * 100)
        self.flood([frame(HEADERS, 0, 1, REQUEST), *[filler] * 20_000])


if __name__ == "__main__":
    unittest.main()
