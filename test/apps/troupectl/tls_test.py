"""troupectl over TLS and Unix sockets. Usage: tls_test.py TROUPECTL SERVER [TEST ...]"""

import datetime
import pathlib
import tempfile

from secured import PASSWORD, ROOT, SERVER, Case, ctl, enable_auth, main, succeed

# isort: split
import pki
from server_process import Server, wait_until

# A failed handshake is retried until the timeout.
BRIEFLY = ("--dial-timeout=1s", "--command-timeout=1s")
# make-mirror has to read its source before it fails at the destination.
TIME_FOR_SOURCE = "--command-timeout=5s"


class TlsCase(Case):
    def assert_fails(self, pattern, *arguments, code=1):
        got, output = ctl(*BRIEFLY, *arguments)
        self.assertRegex(output, pattern)
        self.assertEqual(got, code, output)


class MutualTls(TlsCase):
    @classmethod
    def setUpClass(cls):
        directory = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.ca = pki.Authority(directory / "ca")
        cls.foreign = pki.Authority(directory / "foreign").issue("foreign")
        cls.server = Server(SERVER, directory / "server").secure(cls.ca, peers=False)
        cls.server.arguments.append(
            f"--listen-client-urls={cls.server.url},unix://plain:1,unixs://localhost:1,unixs://other:1")
        cls.enterClassContext(cls.server)
        cls.endpoint = f"--endpoints={cls.server.url}"
        cls.flags = cls.server.tls.ctl_flags()
        cls.trust, cls.identity = cls.flags[:2], cls.flags[2:]

    def test_each_endpoint_form_connects(self):
        sockets = self.server.directory
        for endpoint, flags in ((self.server.url, self.flags), (self.server.address, self.flags),
                                (f"unix://{sockets}/plain:1", []), (f"unixs://{sockets}/localhost:1", self.flags),
                                (f"unix://{sockets}/localhost:1", self.flags)):
            with self.subTest(endpoint):
                self.assertEqual(succeed("put", "a", "1", f"--endpoints={endpoint}", *flags), "OK\n")

    def test_flags_come_from_the_environment(self):
        own = self.server.tls
        variables = {"ETCDCTL_CERT": str(own.certificate), "ETCDCTL_KEY": str(own.key)}
        for trust in ({"ETCDCTL_CACERT": str(own.ca)}, {"SSL_CERT_FILE": str(own.ca)},
                      {"ETCDCTL_INSECURE_SKIP_TLS_VERIFY": "true"}):
            with self.subTest(trust):
                self.assertEqual(ctl(self.endpoint, "put", "a", "1", environment=variables | trust), (0, "OK\n"))

    def test_certificate_of_an_intermediate_ca_is_sent_with_its_chain(self):
        leaf = pki.Authority(self.directory / "intermediate", parent=self.ca).issue("leaf", key_type="rsa")
        self.assertEqual(succeed(self.endpoint, *leaf.ctl_flags(), "put", "a", "1"), "OK\n")

    def test_skip_verify_accepts_any_ca_and_name(self):
        self.assertEqual(succeed(f"--endpoints=unixs://{self.server.directory}/other:1", *self.identity,
                                 "--cacert", str(self.foreign.ca), "--insecure-skip-tls-verify", "put", "a", "1"),
                         "OK\n")

    def test_failed_handshake_names_cause_and_flag(self):
        sockets = self.server.directory
        cases = [
            ("certificate is not trusted.*--cacert", self.endpoint, *self.identity),
            ("requires a client certificate.*--cert and --key", self.endpoint, *self.trust),
            ("rejected the client certificate.*--cert", self.endpoint, *self.trust, *self.foreign.ctl_flags()[2:]),
            ("certificate is not valid for other;", f"--endpoints=unixs://{sockets}/other:1", *self.flags),
            ("did not respond with TLS", f"--endpoints=unix://{sockets}/plain:1", *self.flags),
            ("expects TLS; use an https:// endpoint and --cacert", f"--endpoints={self.server.address}"),
        ]
        for pattern, *flags in cases:
            with self.subTest(pattern):
                self.assert_fails(f"^Error: context deadline exceeded: .*{pattern}", "get", "a", *flags)

    def test_every_kind_of_command_reports_a_failed_handshake(self):
        commands = (["lease", "grant", "5"], ["lease", "keep-alive", "1"], ["endpoint", "health"],
                    ["endpoint", "status"], ["lock", "a"], ["watch", "a"], ["get", "a", ROOT],
                    ["snapshot", "save", str(self.directory / "backup")])
        for each in [self.background(self.endpoint, *BRIEFLY, *command) for command in commands]:
            each.wait_for("certificate is not trusted")

    def test_unusable_files_are_refused_before_connecting(self):
        own = self.server.tls
        for pattern, *flags in (
            ("open /nonexistent: no such file", "--cacert=/nonexistent"),
            ("--cacert .*: no PEM certificate found", f"--cacert={own.key}"),
            ("KeyFile and CertFile must both be present", f"--cert={own.certificate}"),
            ("--key .*: no unencrypted PEM private key", f"--cert={own.certificate}", f"--key={own.certificate}"),
            ("--key .* does not match --cert", f"--cert={own.certificate}", f"--key={self.foreign.key}"),
        ):
            with self.subTest(pattern):
                self.assert_fails(pattern, self.endpoint, "get", "a", *flags, code=128)

    def test_check_datascale_reads_metrics_over_tls(self):
        # It reads the metrics before its first put.
        before = self.server.metric("etcd_mvcc_put_total")
        check = self.background(self.endpoint, *self.flags, "check", "datascale")
        wait_until(lambda: self.server.metric("etcd_mvcc_put_total") > before, check.output)
        self.assertNotIn("FAIL", check.output())


class ServerVerification(TlsCase):
    def setUp(self):
        super().setUp()
        self.ca = pki.Authority(self.directory / "ca")
        self.foreign = pki.Authority(self.directory / "foreign")
        self.trust = self.ca.anonymous().ctl_flags()

    def serve(self, name, identity=None):
        """Starts a server whose key "who" has the value `name`."""
        server = Server(SERVER, self.directory / name, ["--bcrypt-cost=4"])
        if identity:
            server.client_scheme = "https"
            server.arguments += identity.server_flags(mutual=False)
        self.enterContext(server)
        self.admin(server, "put", "who", name)
        return server

    def admin(self, server, *arguments):
        return succeed(f"--endpoints={server.url}", "--insecure-skip-tls-verify", *arguments)

    def restart_with(self, server, identity):
        server.kill()
        server.arguments = identity.server_flags(mutual=False)
        server.start()
        server.wait_ready()

    def test_expired_or_misnamed_certificate_is_refused(self):
        expired = self.serve("expired", self.ca.issue("expired", lifetime=datetime.timedelta(hours=-1)))
        misnamed = self.serve("misnamed", self.ca.issue("misnamed", hosts=["other.example"]))
        self.assert_fails("certificate has expired.*certificate is not valid for 127.0.0.1",
                          f"--endpoints={expired.url},{misnamed.url}", *self.trust, "get", "who")

    def test_intermediate_ca_is_a_trust_anchor(self):
        intermediate = pki.Authority(self.directory / "intermediate", parent=self.ca)
        server = self.enterContext(Server(SERVER, self.directory / "server").secure(intermediate, peers=False))
        flags = (f"--endpoints={server.url}", f"--cacert={intermediate.certificate}", "put", "a", "1")
        self.assertEqual(succeed(*flags, *server.tls.ctl_flags()[2:]), "OK\n")
        self.assert_fails("requires a client certificate", *flags)

    def test_cve_2020_15136_every_listed_endpoint_is_verified(self):
        trusted = self.serve("trusted", self.ca.issue("trusted"))
        untrusted = self.serve("untrusted", self.foreign.issue("untrusted"))
        self.assertEqual(succeed(f"--endpoints={untrusted.url},{trusted.url}", *self.trust, "get", "who"),
                         "who\ntrusted\n")
        # The source's flags, which would accept this destination, do not apply to it.
        self.assert_fails("not trusted.*--dest-cacert", f"--endpoints={trusted.url}", "--insecure-skip-tls-verify",
                          f"--cacert={self.foreign.root}", "make-mirror", untrusted.url,
                          f"--dest-cacert={self.ca.root}", TIME_FOR_SOURCE)
        trusted.kill()
        self.assert_fails(f"{untrusted.address} failed: .*not trusted", f"--endpoints={trusted.url},{untrusted.url}",
                          *self.trust, "put", "who", "leaked")
        self.assertEqual(self.admin(untrusted, "get", "who"), "who\nuntrusted\n")

    def test_ghsa_j86v_2vjr_fg8f_https_endpoint_without_tls_is_refused(self):
        plain, source = self.serve("plain"), self.serve("source")
        self.assert_fails("did not respond with TLS.*http://", f"--endpoints=https://{plain.address}",
                          "put", "who", "x")
        self.assert_fails("did not respond with TLS", f"--endpoints={source.url}", "make-mirror",
                          f"https://{plain.address}", TIME_FOR_SOURCE)
        self.assertEqual(self.admin(plain, "get", "who"), "who\nplain\n")

    def test_ghsa_h8g9_6gvh_5mrc_every_reconnection_is_verified(self):
        changing, other = self.serve("changing", self.ca.issue("changing")), self.serve("other")
        watch = self.background(f"--endpoints={changing.url}", *self.trust, *BRIEFLY, "watch", "who", "--rev=1")
        inbound = self.background(f"--endpoints={other.url}", "make-mirror", changing.url,
                                  "--prefix=in/", f"--dest-cacert={self.ca.root}")
        outbound = self.background(f"--endpoints={changing.url}", *self.trust, "make-mirror",
                                   other.url, "--prefix=who")
        self.admin(other, "put", "in/a", "1")
        watch.wait_for("changing")
        wait_until(lambda: self.admin(changing, "get", "in/a"), inbound.output)
        wait_until(lambda: "changing" in self.admin(other, "get", "who"), outbound.output)

        self.restart_with(changing, self.foreign.issue("foreign"))
        self.admin(changing, "put", "who", "impostor")
        self.admin(other, "put", "in/b", "2")
        for each in (watch, inbound, outbound):
            each.wait_for("certificate is not trusted")
        self.assertNotIn("impostor", watch.output() + self.admin(other, "get", "who"))
        self.assertEqual(self.admin(changing, "get", "in/b"), "")

        self.restart_with(changing, self.ca.issue("renewed"))
        watch.wait_for("impostor")

    def test_new_connection_uses_renewed_files(self):
        server = self.enterContext(Server(SERVER, self.directory / "server").secure(self.ca, peers=False))
        succeed(f"--endpoints={server.url}", *server.tls.ctl_flags(), "put", "who", "accepted")
        own = self.ca.issue("expired-client", lifetime=datetime.timedelta(hours=-1))
        watch = self.background(f"--endpoints={server.url}", *own.ctl_flags(), *BRIEFLY, "watch", "who", "--rev=1")
        watch.wait_for("rejected the client certificate")
        renewed = self.ca.issue("renewed-client")
        pki.install(own.certificate, renewed.certificate)
        watch.wait_for("failed to reload the TLS files")
        pki.install(own.key, renewed.key)
        watch.wait_for("accepted")

    def test_make_mirror_has_separate_credentials_for_each_side(self):
        source = self.serve("source", self.ca.issue("source"))
        destination = Server(SERVER, self.directory / "destination", ["--bcrypt-cost=4"])
        self.enterContext(destination.secure(self.foreign, peers=False))
        own = destination.tls
        flags = (f"--endpoints={destination.url}", *own.ctl_flags())
        succeed(*flags, "user", "add", "mirror:other")
        succeed(*flags, "role", "add", "mirror")
        succeed(*flags, "role", "grant-permission", "mirror", "write", "", "--prefix")
        succeed(*flags, "user", "grant-role", "mirror", "mirror")
        enable_auth(*flags)
        enable_auth(f"--endpoints={source.url}", *self.trust)
        mirror = self.background(f"--endpoints={source.url}", *self.trust, ROOT, "make-mirror", destination.address,
                                 f"--dest-cacert={own.ca}", f"--dest-cert={own.certificate}", f"--dest-key={own.key}",
                                 "--dest-user=mirror", "--dest-password=other")
        wait_until(lambda: "source" in succeed(*flags, ROOT, "get", "who"), mirror.output)
        self.admin(source, ROOT, "put", "who", "changed")
        wait_until(lambda: "changed" in succeed(*flags, ROOT, "get", "who"), mirror.output)
        self.assertNotIn(PASSWORD, mirror.output())


if __name__ == "__main__":
    main()
