"""Discovery by DNS SRV records, in namespaces that no query can leave. Usage: srv_discovery_test.py TROUPE TROUPECTL"""

import os
import pathlib
import socket
import subprocess
import sys
import unittest

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "faults"))
import namespaces  # noqa: E402
from discovering_member import Discovering, Member, member_id  # noqa: E402
from dns_server import SRV, DnsServer  # noqa: E402
from deadlines import PATIENCE_SECONDS  # noqa: E402
from pki import Authority  # noqa: E402
from relay_process import TcpGateway  # noqa: E402
from running_cluster import ENVIRONMENT, LONG_TIMEOUTS, etcdctl, until  # noqa: E402

PROGRAM, TROUPECTL = (os.path.abspath(path) for path in sys.argv[1:3])
DOMAIN = "cluster.test"
FAST_ELECTIONS = ("--heartbeat-interval=50", "--election-timeout=500")


def host_of(member):
    return f"{member.name}.{DOMAIN}"


def port_of(address):
    return int(address.split(":")[1])


def troupectl(*arguments, variables=None):
    return subprocess.run([TROUPECTL, *arguments], capture_output=True, text=True, timeout=2 * PATIENCE_SECONDS,
                          env=ENVIRONMENT | (variables or {}), check=False)


class Proxy(Member):
    def _flags(self):
        return ["grpc-proxy", "start", f"--listen-addr={self.address}", f"--discovery-srv={DOMAIN}"]


class WithDns(Discovering):
    program = PROGRAM
    dns = None

    def setUp(self):
        super().setUp()
        self.dns.reset()


class Bootstrap(WithDns):
    def member(self, number, *arguments, service="_etcd-server"):
        """Has a record, and like the other members port 2380 of an address of its own."""
        member = self.new_member(f"m{number}", f"--discovery-srv={DOMAIN}", *FAST_ELECTIONS, *arguments)
        member.peer_address = f"127.0.0.{number}:2380"
        member.peer_scheme = "https" if "-ssl" in service else "http"
        self.dns.add_host(host_of(member), f"127.0.0.{number}")
        self.dns.add_service(f"{service}._tcp.{DOMAIN}", host_of(member), 2380)
        return member

    def test_three_members_bootstrap_and_restart_without_dns_records(self):
        members = [self.member(number) for number in (1, 2, 3)]
        members[0].arguments.append(f"--initial-advertise-peer-urls=http://{host_of(members[0])}:2380")
        self.start(members)
        self.assert_one_cluster(
            members, {each.name: member_id(f"http://{host_of(each)}:2380", "etcd-cluster") for each in members})

        for member in members:
            member.kill()
        self.dns.records = [record for record in self.dns.records if record[1] != SRV]
        self.dns.queries.clear()
        self.start(members)
        self.assert_one_cluster(members)
        self.assertNotIn(SRV, [kind for _, kind in self.dns.queries])

    def test_a_member_with_data_starts_while_dns_fails(self):
        member = self.member(1)
        self.start([member])
        member.kill()
        self.dns.failing = True
        self.start([member])
        self.assert_one_cluster([member])

    def test_the_service_name_and_the_token_select_the_cluster(self):
        self.member(2)
        member = self.member(1, "--discovery-srv-name=blue", "--initial-cluster-token=t", service="_etcd-server-blue")
        self.start([member])
        self.assert_one_cluster([member], {"m1": member_id(f"http://m1.{DOMAIN}:2380", "t")})
        self.assertIn((f"_etcd-server-ssl-blue._tcp.{DOMAIN}", SRV), self.dns.queries)

    def test_skips_invalid_records_of_a_response_that_needs_tcp(self):
        for target in ".", *(f"a,b={number}.{DOMAIN}" for number in range(60)):
            self.dns.add_service(f"_etcd-server._tcp.{DOMAIN}", target, 2380)
        member = self.member(1)
        self.start([member])
        self.assert_one_cluster([member])
        self.assertNotIn("a,b=", member.log())

    def test_a_founder_counts_a_record_whose_host_does_not_resolve_yet(self):
        first, second = self.member(1), self.member(2)
        records = self.dns.records
        self.dns.records = [record for record in records if record[0] != host_of(second)]
        first.start()
        until(lambda: "failed to resolve URL Host" in first.log(), "the first member has read the records")
        self.dns.records = records
        self.start([second])
        self.assert_one_cluster([first, second])

    def test_an_added_member_joins_although_its_first_start_fails(self):
        members = [self.member(1), self.member(2)]
        self.start(members)
        joiner = self.member(3, "--initial-cluster-state=existing")
        add = ("--endpoints", members[0].address, "member", "add", "m3", f"--peer-urls=http://{host_of(joiner)}:2380")
        until(lambda: troupectl(*add).returncode == 0, "the cluster takes a new member")
        with socket.create_server(("127.0.0.3", 2380)):
            self.assert_refused(joiner, "in use")
        self.assertTrue((joiner.data_dir / "identity").exists())
        self.start([joiner])
        self.assert_one_cluster([*members, joiner])

    def test_names_the_cause_if_the_records_do_not_describe_this_member(self):
        member = self.new_member("m0", f"--discovery-srv={DOMAIN}")
        self.assert_refused(member, f"_etcd-server-ssl._tcp.{DOMAIN}: no such record", f"_etcd-server._tcp.{DOMAIN}")
        self.member(2)
        self.assert_refused(member, 'cannot find local etcd member "m0"', f"http://m2.{DOMAIN}:2380")
        self.dns.failing = True
        self.assert_refused(member, "the DNS server failed or did not answer")
        self.dns.failing = False

        self.dns.add_service(f"_etcd-server-ssl._tcp.{DOMAIN}", "localhost", port_of(member.peer_address))
        self.assert_refused(member, "cannot find local etcd member")
        self.assertIn("scheme mismatch", member.log())

        for alias in f"a.{DOMAIN}", f"b.{DOMAIN}":
            self.dns.add_host(alias, "127.0.0.1")
            self.dns.add_service(f"_etcd-server._tcp.{DOMAIN}", alias, port_of(member.peer_address))
        self.assert_refused(member, "all point to this member")
        self.assertFalse(member.data_dir.exists())

    def test_refuses_a_peer_whose_scheme_it_cannot_use(self):
        self.member(2, service="_etcd-server-ssl")
        self.assert_refused(self.member(1), f"https://m2.{DOMAIN}:2380", "--listen-peer-urls")

    def tls_members(self, hosts, with_ca):
        authority = Authority(self.directory / "pki")
        members = [self.member(number, service="_etcd-server-ssl") for number in (1, 2, 3)]
        for member in members:
            own = authority.issue(member.name, hosts=hosts(member))
            member.environment = {"SSL_CERT_FILE": authority.root}
            member.arguments += own.peer_flags() if with_ca else own.peer_flags()[:2]
        return members

    def test_without_a_ca_peers_accept_certificates_for_the_domain_also_after_a_restart(self):
        members = self.tls_members(lambda _: [DOMAIN], with_ca=False)
        for _ in range(2):
            self.start(members)
            self.assert_one_cluster(members)
            for member in members:
                member.kill()

    def test_without_a_ca_peers_reject_certificates_for_the_host_alone(self):
        members = self.tls_members(lambda member: [host_of(member)], with_ca=False)
        for member in members:
            member.start()
        until(lambda: any("hostname mismatch" in each.log() for each in members), members[0].log_tail)

    def test_with_a_ca_peers_need_no_certificate_for_the_domain(self):
        # On loopback, all connections come from 127.0.0.1.
        members = self.tls_members(lambda member: [host_of(member), "127.0.0.1"], with_ca=True)
        self.start(members)
        self.assert_one_cluster(members)


class Clients(WithDns):
    def serve(self, name, service, certificate=None, priority=0):
        """Starts a cluster of one member, whose key `name` has its name."""
        member = self.new_member(name, *(certificate.server_flags(mutual=False) if certificate else []))
        member.client_scheme = "https" if certificate else "http"
        self.start([member])
        etcdctl([member], *(["--cacert", str(certificate.ca)] if certificate else []), "put", "name", name)
        self.dns.add_host(host_of(member), "127.0.0.1")
        self.dns.add_service(f"{service}._tcp.{DOMAIN}", host_of(member), port_of(member.address), priority)
        return member

    def name(self, *arguments, variables=None):
        done = troupectl(*LONG_TIMEOUTS, *arguments, "get", "name", "--print-value-only", variables=variables)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout.strip()

    def assert_fails(self, text, *arguments):
        done = troupectl(*arguments, "get", "name")
        self.assertNotEqual(done.returncode, 0)
        self.assertIn(text, done.stderr)

    def proxy(self, *arguments, variables=None):
        proxy = Proxy(PROGRAM, self.directory / "proxy", arguments, variables)
        self.addCleanup(proxy.kill)
        return proxy

    def test_single_label_names_resolve_with_the_root_as_search_domain(self):
        member = self.serve("m1", "_etcd-client")
        self.dns.add_host("m1", "127.0.0.1")
        self.assertEqual(self.name(f"--endpoints=m1:{port_of(member.address)}"), "m1")
        self.dns.add_service(f"_etcd-client._tcp.{DOMAIN}", "m1", port_of(member.address))
        self.dns.move_host(host_of(member), "127.0.0.2")
        proxy = self.proxy("--insecure-discovery")
        self.start([proxy])
        self.assertEqual(self.name("--endpoints", proxy.address), "m1")

    def test_troupectl_uses_the_records_in_the_order_of_their_priority(self):
        self.assert_fails(f"_etcd-client._tcp.{DOMAIN}: no such record", "-d", DOMAIN)
        members = [self.serve("m2", "_etcd-client", priority=2), self.serve("m1", "_etcd-client", priority=1)]
        self.serve("blue", "_etcd-client-blue")
        for _ in range(2):
            lines = troupectl(*LONG_TIMEOUTS, "-d", DOMAIN, "endpoint", "status").stdout.splitlines()
            self.assertEqual([line.split(",")[0] for line in lines],
                             [f"http://{host_of(each)}:{port_of(each.address)}" for each in reversed(members)])
        self.assertEqual(self.name(f"--discovery-srv={DOMAIN}.", "--discovery-srv-name=blue"), "blue")
        variables = {"ETCDCTL_DISCOVERY_SRV": DOMAIN, "ETCDCTL_DISCOVERY_SRV_NAME": "blue"}
        self.assertEqual(self.name(variables=variables), "blue")

    def test_secure_discovery_in_troupectl_requires_tls_with_a_certificate_for_the_domain(self):
        authority = Authority(self.directory / "pki")
        flags = ["-d", DOMAIN, "--cacert", str(authority.root)]
        secure = [*flags, "--insecure-discovery=false"]
        self.serve("plain", "_etcd-client")
        self.assert_fails("ignoring discovered insecure endpoint", *secure)
        self.assert_fails("have no endpoint with TLS", *secure)
        self.serve("good", "_etcd-client-ssl", authority.issue("good", hosts=[DOMAIN, "127.0.0.1"]))
        self.assertEqual(self.name(*secure), "good")

        self.serve("host", "_etcd-client-ssl-host", authority.issue("host", hosts=[f"host.{DOMAIN}", "127.0.0.1"]))
        self.assertEqual(self.name(*flags, "--discovery-srv-name=host"), "host")
        self.assert_fails(f"not valid for the discovery domain {DOMAIN}", *secure, "--discovery-srv-name=host")

    def test_grpc_proxy_takes_plaintext_endpoints_only_with_insecure_discovery(self):
        self.assert_refused(self.proxy(), "no such record")
        self.serve("plain", "_etcd-client")
        self.assert_refused(self.proxy(), "--insecure-discovery")
        proxy = self.proxy("--insecure-discovery")
        self.start([proxy])
        self.assertEqual(self.name("--endpoints", proxy.address), "plain")

    def test_gateway_verifies_records_and_follows_their_priority(self):
        authority, other = (Authority(self.directory / name) for name in ("pki", "other"))
        self.serve("plain", "_etcd-client")
        for priority, (name, issuer) in enumerate([("forged", other), ("good", authority)], 1):
            self.serve(name, "_etcd-client-ssl", issuer.issue(name, hosts=[f"{name}.{DOMAIN}", "127.0.0.1"]), priority)
        for flag, scheme, name in [("--insecure-discovery", "http", "plain"), ("--retry-delay=1s", "https", "forged"),
                                   (f"--trusted-ca-file={authority.root}", "https", "good")]:
            with TcpGateway(PROGRAM, self.directory / "gateway", [f"--discovery-srv={DOMAIN}", flag]) as gateway:
                for _ in range(2):
                    self.assertEqual(
                        self.name(f"--endpoints={scheme}://{gateway.address}", "--insecure-skip-tls-verify"), name)

    def test_grpc_proxy_without_a_ca_verifies_the_domain(self):
        authority = Authority(self.directory / "pki")
        self.serve("good", "_etcd-client-ssl", authority.issue("good", hosts=[DOMAIN, "127.0.0.1"]))
        proxy = self.proxy(variables={"SSL_CERT_FILE": authority.root})
        self.start([proxy])
        self.assertEqual(self.name("--endpoints", proxy.address), "good")


if __name__ == "__main__":
    namespaces.enter()
    WithDns.dns = DnsServer()
    unittest.main(argv=[sys.argv[0], *sys.argv[3:]])
