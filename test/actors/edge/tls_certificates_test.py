"""The certificates that the client port accepts, and their reload. Usage: tls_certificates_test.py TROUPE"""

import ssl
import time
import unittest
from datetime import timedelta

from tls_case import TlsCase, free_address, pki, wait_until

FAILED = "failed to reload client certificates"


class Formats(TlsCase):
    """etcd accepts all of these too."""

    def test_key_types_and_encodings(self):
        self.start()
        for key_type, traditional in (("rsa", False), ("rsa", True), ("ec", True), ("ed25519", False)):
            with self.subTest(key_type=key_type, traditional=traditional):
                identity = self.ca.issue(f"{key_type}-{traditional}", key_type=key_type)
                pki.install(self.own.certificate, identity.certificate)
                self.own.key.write_text(pki.openssl("pkey", "-in", identity.key, *["-traditional"] * traditional))
                self.assertTrue(self.accepts(identity))
                self.assertIn((("commonName", f"{key_type}-{traditional}"),),
                              self.connect_tls().getpeercert()["subject"])

    def test_intermediates_and_one_file_for_key_and_chain(self):
        intermediate = pki.Authority(self.directory / "intermediate", parent=self.ca)
        issued = intermediate.issue("server")
        parameters = self.directory / "parameters.pem"
        parameters.write_text(pki.openssl("ecparam", "-name", "prime256v1"))
        both = pki.install(self.directory / "both.pem", parameters, issued.key, issued.certificate)
        self.own = pki.Identity(self.ca.root, both, both)
        self.start()
        self.assertTrue(self.accepts(intermediate.issue("bob")))

    def test_client_certificates_with_unusual_extensions(self):
        self.start()
        for extensions in ("", "keyUsage=keyEncipherment", "extendedKeyUsage=anyExtendedKeyUsage", "nsCertType=server"):
            with self.subTest(extensions):
                (self.directory / "extensions").write_text(extensions)
                pki.openssl("x509", "-req", "-in", self.alice.key.with_suffix(".csr"), "-CA", self.ca.certificate,
                            "-CAkey", self.ca.directory / "ca.key", "-extfile", self.directory / "extensions",
                            "-out", self.alice.certificate)
                self.assertTrue(self.accepts(self.alice))


class Reload(TlsCase):
    def served_name(self):
        return dict(field for (field,) in self.connect_tls().getpeercert()["subject"])["commonName"]

    def test_a_swapped_kubernetes_secret_counts_for_the_next_handshake_on_every_listener(self):
        secret = self.directory / "secret"
        names = ("ca.crt", "tls.crt", "tls.key")

        def publish(version, identity):
            (secret / version).mkdir(parents=True)
            for name, source in zip(names, (identity.ca, identity.certificate, identity.key), strict=True):
                pki.install(secret / version / name, source)
            (secret / "..data_tmp").symlink_to(version)
            (secret / "..data_tmp").replace(secret / "..data")

        publish("..1", self.own)
        for name in names:
            (secret / name).symlink_to(f"..data/{name}")
        self.own = pki.Identity(*(secret / name for name in names))
        http, metrics = free_address(), free_address()
        self.start(f"--listen-client-http-urls=https://{http}", f"--listen-metrics-urls=https://{metrics}")
        established = self.client()
        self.assertTrue(self.put(established))

        ca = pki.Authority(self.directory / "next")
        bob = ca.issue("bob")
        former = pki.Identity(ca.root, self.alice.certificate, self.alice.key)
        publish("..2", ca.issue("server"))
        for address in (http, metrics):
            self.assertTrue(self.accepts(bob, address))
            self.assertFalse(self.accepts(former, address))
        self.assertTrue(self.put(self.client(identity=bob)))
        self.assertFalse(self.put(self.client(identity=former)))
        self.assertTrue(self.put(established))
        self.logged("reloaded client certificates")

    def test_a_half_replaced_pair_keeps_the_last_good_one(self):
        self.start()
        renewed = self.ca.issue("renewed")
        pki.install(self.own.certificate, renewed.certificate)
        self.assertIn(str(self.own.key), self.logged(FAILED)["error"])
        self.assertEqual(self.served_name(), "server")
        self.assertEqual(self.server.metric("troupe_client_certificate_reload_failing"), 1)
        pki.install(self.own.key, renewed.key)
        self.assertEqual(self.served_name(), "renewed")
        self.assertEqual(self.server.metric("troupe_client_certificate_reload_failing"), 0)
        self.assertEqual(self.server.metric("troupe_client_certificate_reloads_total"), 2)
        self.assertEqual(len(self.log_lines(FAILED)), 1)

    def test_a_missing_ca_file_or_a_broken_crl_admits_no_one_new(self):
        bob = self.ca.issue("bob")
        crl = self.ca.crl([bob], "DER")
        ca_file = pki.install(self.directory / "ca.pem", self.ca.root)
        self.own = pki.Identity(ca_file, self.own.certificate, self.own.key)
        self.start(f"--client-crl-file={crl}")
        self.own.ca.unlink()
        crl.write_bytes(crl.read_bytes()[:-10])
        self.assertEqual([self.accepts(each) for each in (self.alice, bob, self.ca.anonymous())], [True, False, False])
        self.logged(FAILED, str(crl))
        self.logged(FAILED, str(self.own.ca))


class Expiry(TlsCase):
    def test_both_ports_export_expiry_and_warn_ahead_of_it(self):
        peer = self.ca.issue("peer", lifetime=timedelta(days=5))
        self.server.peer_scheme = "https"
        self.start(*peer.peer_flags())
        self.assertEqual(self.logged("TLS certificate expires soon")["path"], str(peer.certificate))

        def expiry(port, file):
            page = self.curl(*self.alice.ctl_flags(), f"{self.server.url}/metrics").stdout
            name = f'troupe_{port}_certificate_expiry_timestamp_seconds{{file="{file}"}} '
            return float(page.split(name)[1].split()[0])

        day = 86_400
        self.assertEqual(expiry("client", "certificate"),
                         ssl.cert_time_to_seconds(self.connect_tls().getpeercert()["notAfter"]))
        self.assertAlmostEqual(expiry("peer", "certificate"), time.time() + 5 * day, delta=600)
        for port in ("client", "peer"):
            self.assertAlmostEqual(expiry(port, "ca"), time.time() + pki.LIFETIME.days * day, delta=600)
        self.assertEqual(self.log_lines("expires soon", '"port":"client"'), [])

        pki.install(self.own.certificate, peer.certificate)
        pki.install(self.own.key, peer.key)
        self.logged("expires soon", '"port":"client"')
        wait_until(lambda: expiry("client", "certificate") == expiry("peer", "certificate"), "the new expiry")


if __name__ == "__main__":
    unittest.main()
