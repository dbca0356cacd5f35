"""Peer transports and auto TLS, with real processes. Usage: tls_cluster_test.py TROUPE"""

import os
import pathlib
import shutil
import signal
import socket
import ssl
import stat
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "support"))
from deadlines import PATIENCE_SECONDS
from etcd_api import Client
from pki import CLIENT, SERVER, Authority, Identity, install, openssl
from running_cluster import API, Running, until
from server_process import Server, founding, free_port

PROGRAM = os.path.abspath(sys.argv.pop(1))
FAST = ["--heartbeat-interval=50", "--election-timeout=500"]


def call(member, method, request):
    client = Client(member.address, tls=member.tls)
    answer = client.call(method, request.SerializeToString())
    client.close()
    return answer


def handshake(address, context):
    """Returns the TLS version and the cipher suite."""
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), PATIENCE_SECONDS) as plain, \
            context.wrap_socket(plain, server_hostname=host) as secured:
        return secured.version(), secured.cipher()[0]


def mode_of(path):
    return stat.S_IMODE(path.stat().st_mode)


class Case(Running):
    def setUp(self):
        super().setUp()
        self.ca = Authority(self.directory / "pki")

    def members(self, count, scheme, arguments=()):
        """Not started yet. Those with a Unix scheme have their socket in the test's directory."""
        members = founding(count, PROGRAM, self.directory, [*FAST, *arguments], scheme)
        if scheme.startswith("unix"):
            for member in members:
                member.peer_address = f"{self.directory}/{member.name}.sock"
            for member in members:
                member.initial_cluster = ",".join(f"{each.name}={each.peer_url}" for each in members)
        return members

    def assert_connected(self, members):
        for member in members:
            until(lambda member=member: call(member, "KV/Put", API.PutRequest(key=b"k")).ok, member.log_tail)
            until(lambda member=member: member.metric("etcd_network_active_peers") == len(members) - 1, member.log_tail)

    def wait_logged(self, member, text):
        until(lambda: text in member.log_path.read_text(), member.log_tail)


class UnixPeers(Case):
    def test_a_cluster_forms_and_replaces_the_socket_of_a_killed_member(self):
        members = self.members(3, "unix")
        self.start(members)
        self.assert_connected(members)
        members[0].kill()
        self.start(members[:1])
        self.assert_connected(members)
        members[0].signal(signal.SIGTERM)
        self.assertEqual(members[0].wait_end(), 0)
        self.assertFalse(os.path.exists(members[0].peer_address))

    def test_a_member_joins_over_unixs_only_with_a_trusted_certificate(self):
        first, second = self.members(2, "unixs")
        first.initial_cluster = None
        first.arguments += self.ca.issue("m1").peer_flags()
        self.start([first])
        self.assertTrue(call(first, "Cluster/MemberAdd", API.MemberAddRequest(peerURLs=[second.peer_url])).ok)
        foreign = Authority(self.directory / "foreign").issue("m2")
        second.arguments += ["--initial-cluster-state=existing",
                             *Identity(self.ca.root, foreign.certificate, foreign.key).peer_flags()]
        self.addCleanup(second.kill)
        second.start()
        self.wait_logged(first, "rejected connection on peer endpoint")
        second.kill()
        second.arguments += self.ca.issue("m2").peer_flags()
        self.start([second])
        self.assert_connected([first, second])


class PeerCertificates(Case):
    def test_outgoing_connections_use_the_peer_client_certificate(self):
        members = self.members(2, "https")
        for member in members:
            outgoing = self.ca.issue(f"{member.name}-out", usage=CLIENT)
            member.arguments += [*self.ca.issue(member.name, usage=SERVER).peer_flags(),
                                 f"--peer-client-cert-file={outgoing.certificate}",
                                 f"--peer-client-key-file={outgoing.key}"]
        self.start(members)
        self.assert_connected(members)

    def test_without_a_ca_file_the_system_cas_verify_peers(self):
        members = self.members(2, "https")
        for member in members:
            own = self.ca.issue(member.name)
            member.arguments += [f"--peer-cert-file={own.certificate}", f"--peer-key-file={own.key}"]
            member.environment = {"SSL_CERT_FILE": self.ca.root}
        self.start(members)
        self.assert_connected(members)
        self.wait_logged(members[0], "peer traffic is not authenticated")

    def test_a_der_crl_keeps_a_revoked_member_out(self):  # CVE-2026-59818
        crl = install(self.directory / "crl", self.ca.crl([], "DER"))
        first, second = members = self.members(2, "https")
        revoked = self.ca.issue("m2")
        first.arguments += [*self.ca.issue("m1").peer_flags(), f"--peer-crl-file={crl}"]
        second.arguments += revoked.peer_flags()
        self.start(members)
        self.assert_connected(members)
        install(crl, self.ca.crl([revoked], "DER"))
        second.kill()
        until(lambda: first.metric("etcd_network_active_peers") == 0, "a lost link")
        second.start()
        until(lambda: any("rejected connection" in line and "revoked" in line
                          for line in first.log_path.read_text().splitlines()), first.log_tail)
        self.assertEqual(first.metric("etcd_network_active_peers"), 0)

    def test_versions_and_cipher_suites_apply_to_the_peer_port(self):
        own = self.ca.issue("m1")
        members = self.members(2, "https", [*own.peer_flags(), "--tls-max-version=TLS1.2",
                                            "--cipher-suites=TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305"])
        self.start(members)
        self.assert_connected(members)
        first = members[0]
        self.assertEqual(handshake(first.peer_address, own.context()), ("TLSv1.2", "ECDHE-ECDSA-CHACHA20-POLY1305"))
        first.kill()
        first.arguments = [*FAST, *own.peer_flags(), "--tls-min-version=TLS1.3"]
        first.start()
        self.wait_logged(first, "rejected connection on peer endpoint")
        self.assertEqual(handshake(first.peer_address, own.context())[0], "TLSv1.3")
        older = own.context()
        older.maximum_version = ssl.TLSVersion.TLSv1_2
        self.assertRaises(OSError, handshake, first.peer_address, older)

    def test_a_plaintext_cluster_moves_to_tls_one_member_at_a_time(self):
        members = self.members(3, "http")
        self.start(members)
        secure = {member: f"https://127.0.0.1:{free_port()}" for member in members}

        def restart(member, *arguments):
            member.kill()
            member.arguments += arguments
            self.start([member])
            self.assert_connected(members)

        for member in members:
            restart(member, f"--listen-peer-urls={member.peer_url},{secure[member]}",
                    *self.ca.issue(member.name).peer_flags())
        for member in members:
            request = API.MemberUpdateRequest(ID=int(self.id_of(member), 16), peerURLs=[secure[member]])
            until(lambda member=member, request=request: call(member, "Cluster/MemberUpdate", request).ok, "the update")
        for member in members:
            restart(member, f"--listen-peer-urls={secure[member]}", f"--initial-advertise-peer-urls={secure[member]}")

    def test_a_member_that_was_down_finds_the_new_peer_urls_of_the_others(self):
        members = self.members(3, "http")
        self.start(members)
        self.assert_connected(members)
        absent, *others = members
        absent.kill()
        for member in others:
            url = f"http://127.0.0.1:{free_port()}"
            request = API.MemberUpdateRequest(ID=int(self.id_of(member), 16), peerURLs=[url])
            until(lambda member=member, request=request: call(member, "Cluster/MemberUpdate", request).ok, "the update")
            member.kill()
            member.arguments += [f"--listen-peer-urls={url}", f"--initial-advertise-peer-urls={url}"]
            self.start([member])
        self.start([absent])
        self.assert_connected(members)


class AutoTls(Case):
    def test_members_with_self_signed_peer_certificates_form_a_cluster(self):
        members = self.members(3, "https", ["--peer-auto-tls"])
        self.start(members)
        self.assert_connected(members)
        self.wait_logged(members[0], "peer traffic is not authenticated")
        own = Identity(members[0].data_dir / "fixtures/peer/cert.pem")
        self.assertEqual(handshake(members[0].peer_address, own.context())[0], "TLSv1.3")

    def auto_tls_server(self, *arguments):
        server = Server(PROGRAM, self.directory, ["--auto-tls", *arguments])
        server.client_scheme = "https"
        server.tls = Identity(server.data_dir / "fixtures/client/cert.pem")
        return server

    def test_the_client_certificate_is_created_once_and_again_after_its_removal(self):
        server = self.auto_tls_server("--self-signed-cert-validity=2")
        self.start([server])
        certificate = server.tls.ca
        text = openssl("x509", "-in", certificate, "-noout", "-text", "-nameopt", "compat")
        for expected in ("Subject: O=etcd\n", "P-521", "CA:TRUE", "IP Address:127.0.0.1"):
            self.assertIn(expected, text.replace("/O=", "O="))
        openssl("x509", "-in", certificate, "-noout", "-checkend", str(729 * 86400))
        self.assertRaises(RuntimeError, openssl, "x509", "-in", certificate, "-noout", "-checkend", str(731 * 86400))
        self.assertEqual(server.metric("etcd_server_has_leader"), 1)
        first = certificate.read_bytes()
        server.kill()
        self.start([server])
        self.assertEqual(certificate.read_bytes(), first)
        server.kill()
        shutil.rmtree(certificate.parent)
        self.start([server])
        self.assertNotEqual(certificate.read_bytes(), first)
        self.assertEqual(server.metric("etcd_server_has_leader"), 1)

    def test_open_directories_are_reported_and_restricted(self):  # CVE-2020-15113
        server = self.auto_tls_server()
        directories = [server.data_dir, server.data_dir / "fixtures", server.data_dir / "fixtures/client"]
        for directory in directories:
            directory.mkdir()
            directory.chmod(0o777)
        self.start([server])
        self.assertEqual(server.log_path.read_text().count("directory is accessible to other users"), 3)
        self.assertEqual([mode_of(each) for each in directories], [0o700] * 3)
        self.assertEqual(mode_of(directories[-1] / "key.pem"), 0o600)


if __name__ == "__main__":
    unittest.main()
