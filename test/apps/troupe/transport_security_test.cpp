#include "test/apps/troupe/options_fixture.hpp"

#include <gmock/gmock.h>

namespace troupe::options {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::StartsWith;
using flag_list = std::vector<std::string>;

flag_list operator+(flag_list first, const flag_list& second) {
  first.insert(first.end(), second.begin(), second.end());
  return first;
}

flag_list clients_at(const std::string& urls, const flag_list& more = {}) {
  return flag_list{"--name=n", "--listen-client-urls=" + urls, "--advertise-client-urls=" + urls}
         + more;
}

flag_list tls_clients(const flag_list& more = {}) {
  return clients_at("https://127.0.0.1:1", {"--cert-file=c", "--key-file=k"}) + more;
}

flag_list https_peers(const flag_list& more = {}) {
  return flag_list{"--name=n", "--listen-peer-urls=https://10.0.0.1:1",
                   "--initial-advertise-peer-urls=https://10.0.0.1:1",
                   "--initial-cluster=n=https://10.0.0.1:1,b=https://10.0.0.2:1"}
         + more;
}

flag_list tls_peers(const flag_list& more = {}) {
  return https_peers({"--peer-cert-file=c", "--peer-key-file=k", "--peer-trusted-ca-file=a"})
         + more;
}

std::vector<std::string> warnings_of(const flag_list& flags) {
  std::vector<std::string> result;
  for (const auto& one : accept(flags).notices)
    if (one.at == log::level::warn)
      result.push_back(one.message);
  return result;
}

TEST(client_tls, a_certificate_alone_verifies_no_client) {
  const auto node = accept(tls_clients()).node;
  EXPECT_THAT(node.listen_client, ElementsAre(listen_address{"127.0.0.1", 1, true}));
  ASSERT_TRUE(node.client_tls);
  EXPECT_EQ(node.client_tls->certificate, "c");
  EXPECT_EQ(node.client_tls->key, "k");
  EXPECT_FALSE(node.client_tls->client_certificates);
  EXPECT_FALSE(node.peer_tls);
  EXPECT_THAT(warnings_of(tls_clients()), IsEmpty());
}

TEST(client_tls, a_ca_demands_certificates_and_client_cert_auth_makes_them_users) {
  auto node = accept(tls_clients({"--trusted-ca-file=a"})).node;
  EXPECT_TRUE(node.client_tls->client_certificates);
  EXPECT_FALSE(node.client_tls->clients_at_home);
  EXPECT_FALSE(node.client_cert_auth);
  node = accept(tls_clients({"--trusted-ca-file=a", "--client-cert-auth", "--client-crl-file=r",
                             "--client-cert-allowed-hostname=x,y"}))
           .node;
  EXPECT_TRUE(node.client_cert_auth);
  EXPECT_EQ(node.client_tls->crl, "r");
  EXPECT_THAT(node.client_tls->allowed_hosts, ElementsAre("x", "y"));
}

TEST(client_tls, restrictions_without_a_ca_are_refused) {
  for (const std::string flag : {"--client-cert-auth", "--client-crl-file=r",
                                 "--client-cert-allowed-cn=x", "--client-cert-allowed-hostname=x"})
    EXPECT_THAT(read(tls_clients({flag})).error, HasSubstr("requires --trusted-ca-file")) << flag;
}

TEST(client_tls, incomplete_or_contradictory_flags_are_refused) {
  for (const std::string flag :
       {"--listen-client-urls=", "--listen-client-http-urls=", "--listen-metrics-urls="})
    EXPECT_EQ(read({flag + "unixs://s", "--advertise-client-urls=http://a:1"}).error,
              "TLS key/cert (--cert-file, --key-file) must be provided for client url unixs://s "
              "with HTTPS scheme");
  EXPECT_THAT(read(tls_clients({"--key-file="})).error,
              StartsWith("KeyFile and CertFile must both be present[key: , cert: c]"));
  EXPECT_THAT(read(tls_clients({"--client-cert-file=x"})).error,
              HasSubstr("must both be present or both absent"));
  EXPECT_THAT(read(tls_clients({"--trusted-ca-file=a", "--client-cert-allowed-cn=x",
                                "--client-cert-allowed-hostname=y"}))
                .error,
              HasSubstr("mutually exclusive"));
}

TEST(client_tls, plaintext_urls_with_certificate_flags_warn_and_stay_open) {
  const auto flags =
    clients_at("http://127.0.0.1:1", {"--cert-file=c", "--key-file=k", "--client-cert-auth"});
  EXPECT_FALSE(accept(flags).node.client_tls);
  EXPECT_FALSE(accept(flags).node.client_cert_auth);
  EXPECT_THAT(warnings_of(flags), ElementsAre(HasSubstr("ignoring key and cert files"),
                                              HasSubstr("ignoring client cert auth")));
}

TEST(client_tls, refuses_verification_flags_on_a_reachable_port_without_tls) {
  for (const std::string flag : {"--trusted-ca-file=a", "--client-cert-auth", "--client-crl-file=r",
                                 "--client-cert-allowed-cn=x", "--client-cert-allowed-hostname=x"})
    EXPECT_THAT(read(clients_at("http://10.0.0.1:1", {flag})).error,
                HasSubstr("cannot protect http://10.0.0.1:1"))
      << flag;
  EXPECT_FALSE(
    accept(clients_at("http://10.0.0.1:1", {"--client-cert-auth=false"})).node.client_tls);
  const flag_list files{"--cert-file=c", "--key-file=k", "--trusted-ca-file=a"};
  EXPECT_TRUE(accept(clients_at("http://10.0.0.1:1,https://10.0.0.1:2", files)).node.client_tls);
}

TEST(client_tls, an_https_metrics_url_uses_the_client_certificate) {
  const auto node =
    accept({"--listen-metrics-urls=https://127.0.0.1:1", "--cert-file=c", "--key-file=k"}).node;
  EXPECT_TRUE(node.listen_metrics.at(0).tls);
  EXPECT_EQ(node.client_tls->certificate, "c");
}

TEST(listen_urls, take_unix_sockets_and_one_address_with_both_schemes) {
  const auto node =
    accept(clients_at("http://localhost:1,https://localhost:1,unix://h:2,unix:///a/b,unixs:/c",
                      {"--auto-tls"}))
      .node;
  EXPECT_EQ(node.listen_client, (std::vector<listen_address>{{"127.0.0.1", 1, false},
                                                             {"127.0.0.1", 1, true},
                                                             {"", 0, false, "/a/b"},
                                                             {"", 0, false, "h:2"},
                                                             {"", 0, true, "/c"}}));
  EXPECT_THAT(node.advertise_client_urls, Contains("unixs:/c"));
  EXPECT_THAT(read(clients_at("unix://")).error, HasSubstr("must name a socket"));
}

TEST(listen_urls, http_listeners_need_an_address_of_their_own) {
  const std::string flag = "--listen-client-http-urls=";
  EXPECT_THAT(accept(tls_clients({flag + "https://127.0.0.1:2"})).node.listen_client_http,
              ElementsAre(listen_address{"127.0.0.1", 2, true}));
  EXPECT_THAT(read(tls_clients({flag + "http://127.0.0.1:1"})).error,
              StartsWith("cannot bind both --listen-client-urls and --listen-client-http-urls"));
  EXPECT_EQ(read({flag + "http://foo:1"}).error, "expected IP in URL for binding (http://foo:1)");
}

TEST(auto_tls, names_the_hosts_of_the_listen_urls) {
  const auto flags =
    clients_at("https://localhost:1,https://localhost:2,https://[::1]:1,unixs://n1:1",
               {"--auto-tls", "--self-signed-cert-validity=3"});
  const auto wanted = accept(flags).node.client_tls->self_signed;
  ASSERT_TRUE(wanted);
  EXPECT_THAT(wanted->hosts, ElementsAre("::1", "localhost", "n1"));
  EXPECT_EQ(wanted->validity_years, 3U);
  EXPECT_THAT(warnings_of(flags), ElementsAre(HasSubstr("does not authenticate this member")));
  EXPECT_THAT(read(flags + flag_list{"--self-signed-cert-validity=0"}).error,
              StartsWith("--self-signed-cert-validity must be between 1 and"));
}

TEST(auto_tls, given_certificates_win) {
  EXPECT_FALSE(accept(tls_clients({"--auto-tls"})).node.client_tls->self_signed);
  EXPECT_THAT(warnings_of(tls_clients({"--auto-tls"})),
              ElementsAre("ignoring client auto TLS since certs given"));
  EXPECT_THAT(warnings_of(tls_peers({"--peer-auto-tls"})),
              ElementsAre("ignoring peer auto TLS since certs given"));
}

TEST(auto_tls, still_verifies_clients_but_not_peers) {
  EXPECT_TRUE(accept(clients_at("https://localhost:1", {"--auto-tls", "--trusted-ca-file=a"}))
                .node.client_tls->client_certificates);
  const auto flags = https_peers({"--peer-auto-tls"});
  EXPECT_FALSE(accept(flags).node.peer_tls->client_certificates);
  EXPECT_THAT(warnings_of(flags), ElementsAre(StartsWith("peer traffic is not authenticated")));
}

TEST(peer_tls, refuses_verification_flags_that_would_verify_no_peer) {
  for (const std::string flag :
       {"--peer-trusted-ca-file=a", "--peer-client-cert-auth", "--peer-crl-file=r",
        "--peer-cert-allowed-cn=x", "--peer-cert-allowed-hostname=x"}) {
    EXPECT_THAT(read(https_peers({"--peer-auto-tls", flag})).error,
                HasSubstr("cannot verify peers with --peer-auto-tls"))
      << flag;
    EXPECT_THAT(read({"--listen-peer-urls=http://10.0.0.1:1", flag}).error,
                HasSubstr("cannot protect http://10.0.0.1:1"))
      << flag;
  }
}

TEST(tls_protocol, applies_to_both_ports) {
  const std::string suite = "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256";
  const auto node =
    accept(tls_clients(tls_peers({"--cipher-suites=" + suite, "--tls-max-version=TLS1.2"}))).node;
  for (const auto& port : {*node.client_tls, *node.peer_tls}) {
    EXPECT_THAT(port.cipher_suites, ElementsAre(suite));
    EXPECT_EQ(port.max_version, tls::version::tls1_2);
  }
  EXPECT_EQ(accept(tls_peers({"--tls-min-version=TLS1.3"})).node.peer_tls->min_version,
            tls::version::tls1_3);
}

TEST(tls_protocol, is_checked_even_without_tls) {
  EXPECT_THAT(read({"--cipher-suites=X"}).error, StartsWith("unexpected TLS cipher suite \"X\""));
  EXPECT_THAT(read({"--tls-min-version=TLS1.1"}).error, HasSubstr("unexpected TLS version"));
  EXPECT_EQ(read({"--tls-min-version=TLS1.3", "--tls-max-version=TLS1.2"}).error,
            "min version (TLS1.3) is greater than max version (TLS1.2)");
  EXPECT_EQ(read({"--tls-min-version=TLS1.3", "--cipher-suites=TLS_AES_128_GCM_SHA256"}).error,
            "cipher suites cannot be configured when only TLS1.3 is enabled");
}

TEST(peer_tls, a_ca_enables_mutual_tls) {
  auto options = accept(tls_peers()).node.peer_tls;
  ASSERT_TRUE(options);
  EXPECT_EQ(options->certificate, "c");
  EXPECT_EQ(options->key, "k");
  EXPECT_EQ(options->ca, "a");
  EXPECT_TRUE(options->client_certificates);
  EXPECT_TRUE(options->clients_at_home);
  EXPECT_THAT(warnings_of(tls_peers()), IsEmpty());
  options =
    accept(tls_peers({"--peer-client-cert-auth", "--peer-crl-file=r", "--peer-cert-allowed-cn=x,y",
                      "--peer-cert-allowed-hostname=h", "--peer-skip-client-san-verification",
                      "--peer-client-cert-file=cc", "--peer-client-key-file=ck"}))
      .node.peer_tls;
  EXPECT_EQ(options->crl, "r");
  EXPECT_THAT(options->allowed_common_names, ElementsAre("x", "y"));
  EXPECT_THAT(options->allowed_hosts, ElementsAre("h"));
  EXPECT_FALSE(options->clients_at_home);
  EXPECT_EQ(options->client_certificate, "cc");
  EXPECT_EQ(options->client_key, "ck");
}

TEST(peer_tls, incomplete_flags_are_refused) {
  EXPECT_THAT(read(https_peers()).error, StartsWith("KeyFile and CertFile must both be present"));
  EXPECT_THAT(read(tls_peers({"--peer-client-key-file=k"})).error, HasSubstr("or both absent"));
  EXPECT_THAT(read(tls_peers({"--peer-trusted-ca-file=", "--peer-client-cert-auth"})).error,
              StartsWith("--peer-client-cert-auth requires --peer-trusted-ca-file"));
}

TEST(peer_tls, unauthenticated_peers_are_warned_of) {
  const auto warned = ElementsAre(StartsWith("peer traffic is not authenticated"));
  EXPECT_THAT(warnings_of(tls_peers({"--peer-trusted-ca-file="})), warned);
  const flag_list plain{"--name=n", "--initial-cluster=n=http://localhost:2380,b=http://b:1"};
  EXPECT_THAT(warnings_of(plain), IsEmpty());
  EXPECT_THAT(warnings_of(plain + flag_list{"--listen-peer-urls=http://10.0.0.1:1"}), warned);
}

TEST(peer_tls, plaintext_urls_with_certificate_flags_warn_and_stay_open) {
  const flag_list flags{"--name=n", "--peer-cert-file=c", "--peer-key-file=k"};
  EXPECT_FALSE(accept(flags).node.peer_tls);
  EXPECT_THAT(warnings_of(flags), ElementsAre(HasSubstr("ignoring key and cert files")));
}

TEST(peer_tls, mixing_schemes_needs_a_listener_for_each) {
  const auto mixed = tls_peers({"--initial-cluster=n=https://10.0.0.1:1,b=http://b:1"});
  EXPECT_THAT(read(mixed).error,
              StartsWith("--initial-cluster http://b:1: all peer URLs must use the same scheme"));
  EXPECT_THAT(read({"--initial-cluster=default=http://localhost:2380,b=https://b:1"}).error,
              StartsWith("--initial-cluster https://b:1: all peer URLs must use the same scheme"));
  EXPECT_THAT(
    accept(mixed + flag_list{"--listen-peer-urls=https://10.0.0.1:1,http://10.0.0.1:2"})
      .node.listen_peer,
    ElementsAre(listen_address{"10.0.0.1", 2, false}, listen_address{"10.0.0.1", 1, true}));
}

TEST(auth_flags, reach_the_node) {
  const auto node = accept({"--auth-token=jwt,a=b", "--auth-token-ttl=7", "--bcrypt-cost=4"}).node;
  EXPECT_EQ(node.auth_token, "jwt,a=b");
  EXPECT_EQ(node.auth_token_ttl.count(), 7);
  EXPECT_EQ(node.bcrypt_cost, 4U);
  EXPECT_EQ(accept({"--auth-token-ttl=0"}).node.auth_token_ttl.count(), 300);
}

TEST(auth_flags, an_invalid_bcrypt_cost_selects_the_default_with_a_warning) {
  for (const std::string cost : {"0", "3", "32"}) {
    const flag_list flags{"--name=n", "--bcrypt-cost=" + cost};
    EXPECT_EQ(accept(flags).node.bcrypt_cost, 10U);
    EXPECT_THAT(warnings_of(flags), ElementsAre(StartsWith("use default bcrypt cost")));
  }
}

} // namespace
} // namespace troupe::options
