#include "actors/net/tls/cipher_suites.hpp"
#include "actors/net/tls/tls_context.hpp"
#include "actors/runtime/log/log.hpp"
#include "test/actors/net/tls_fixture.hpp"

#include <boost/algorithm/string/replace.hpp>
#include <fstream>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sstream>
#include <sys/resource.h>
#include <sys/socket.h>

namespace troupe::tls {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

std::string text_of(const std::filesystem::path& file) {
  std::ostringstream text;
  text << std::ifstream{file}.rdbuf();
  return text.str();
}

/// Replaces `file` by a rename, so its inode changes even within one tick of the file system clock.
void install(const std::filesystem::path& file, const std::string& text) {
  const auto temporary = file.string() + ".new";
  std::ofstream{temporary} << text;
  std::filesystem::rename(temporary, file);
}

/// The server's reason to refuse `client`; empty if the handshake succeeds.
std::string refusal(tls_context& context, const test::memory_client& client) {
  stream server{context};
  return client.connect(server) == outcome::done ? "" : "refused: " + server.state().why();
}

std::string refusal(tls_context& context, const peer::certificate_files& client) {
  return refusal(context, test::memory_client{client});
}

/// Both ends of a handshake over a socket pair.
struct socket_handshake {
  socket_handshake(tls_context& accepting, tls_context& connecting, const std::string& host) {
    int ends[2] = {-1, -1};
    socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends);
    const unique_socket first{ends[0]};
    const unique_socket second{ends[1]};
    auto server = accepting.accept(first.get());
    auto client = connecting.connect(second.get(), host);
    for (int round = 0; round < 3 && !succeeded && error.empty(); ++round) {
      const bool connected = client.handshake() == outcome::done;
      succeeded = server.handshake() == outcome::done && connected;
      error = client.why() + server.why();
    }
    client_name = server.verified_common_name();
    server_name = client.verified_common_name();
  }

  bool succeeded = false;
  std::string error;
  std::string client_name;
  std::string server_name;
};

struct tls_contexts : test::tls_fixture {
  tls_contexts() {
    log::configure({.outputs = {log_file.string()}});
  }

  ~tls_contexts() override {
    log::configure({});
  }

  std::size_t logged(std::string_view message) const {
    log::flush();
    std::size_t count = 0;
    std::ifstream lines{log_file};
    for (std::string line; std::getline(lines, line);)
      count += line.contains(message) ? 1 : 0;
    return count;
  }

  std::string start_error() const {
    try {
      const tls_context context{options};
    } catch (const tls_error& error) {
      return error.what();
    }
    return {};
  }

  std::filesystem::path log_file = directory.path / "log";
};

TEST_F(tls_contexts, reports_the_common_name_only_of_a_verified_client) {
  tls_context mutual{options};
  stream verified{mutual};
  ASSERT_EQ(test::memory_client{alice}.connect(verified), outcome::done);
  EXPECT_EQ(verified.state().verified_common_name(), "alice");

  stream refused{mutual};
  peer::certificate_authority other{directory.path / "other"};
  ASSERT_EQ(test::memory_client{other.issue()}.connect(refused), outcome::failed);
  EXPECT_EQ(refused.state().verified_common_name(), "");
  EXPECT_THAT(refused.state().why(), HasSubstr("unknown authority (subject \"CN=member\""));

  options.client_certificates = false;
  tls_context one_way{options};
  stream unverified{one_way};
  ASSERT_EQ(test::memory_client{alice}.connect(unverified), outcome::done);
  EXPECT_EQ(unverified.state().verified_common_name(), "");
}

TEST_F(tls_contexts, needs_a_ca_only_to_verify_clients) {
  options.ca.clear();
  EXPECT_THAT(start_error(), HasSubstr("trusted CA file is required"));
  options.client_certificates = false;
  tls_context context{options, port::client};
  EXPECT_EQ(refusal(context, peer::certificate_files{}), "");
}

TEST_F(tls_contexts, presents_the_client_certificate_on_outgoing_connections) {
  options.client_certificate = alice.certificate;
  options.client_key = alice.key;
  tls_context context{options};
  const socket_handshake result{context, context, "localhost"};
  EXPECT_EQ(result.client_name, "alice") << result.error;
  EXPECT_EQ(result.server_name, "server");
}

TEST_F(tls_contexts, only_a_self_signed_member_skips_verifying_the_server) {
  options.ca.clear();
  options.client_certificates = false;
  tls_context verifying{options};
  EXPECT_THAT(socket_handshake(verifying, verifying, "localhost").error,
              HasSubstr("unknown authority"));
  options.self_signed = self_signed_options{};
  tls_context trusting{options};
  const socket_handshake result{verifying, trusting, "elsewhere.example"};
  EXPECT_TRUE(result.succeeded) << result.error;
  EXPECT_EQ(result.server_name, "");
}

TEST_F(tls_contexts, offers_http2_before_http1_on_the_client_port) {
  tls_context context{options, port::client};
  const auto selected = [&](std::string_view offer) -> std::string {
    const test::memory_client client{alice};
    SSL_set_alpn_protos(client.ssl(), reinterpret_cast<const unsigned char*>(offer.data()),
                        static_cast<unsigned>(offer.size()));
    if (auto why = refusal(context, client); !why.empty())
      return why;
    const unsigned char* name = nullptr;
    unsigned size = 0;
    SSL_get0_alpn_selected(client.ssl(), &name, &size);
    return {name, name + size};
  };
  EXPECT_EQ(selected("\x08http/1.1\x02h2"), "h2");
  EXPECT_EQ(selected("\x08http/1.1"), "http/1.1");
  EXPECT_THAT(selected("\x04imap"), HasSubstr("no application protocol"));
}

TEST_F(tls_contexts, keeps_to_the_configured_versions) {
  const auto negotiated = [&](int client_max) {
    tls_context context{options};
    const test::memory_client client{alice};
    SSL_set_max_proto_version(client.ssl(), client_max);
    return refusal(context, client).empty() ? SSL_version(client.ssl()) : 0;
  };
  EXPECT_EQ(negotiated(TLS1_3_VERSION), TLS1_3_VERSION);
  EXPECT_EQ(negotiated(TLS1_2_VERSION), TLS1_2_VERSION);
  options.min_version = version::tls1_3;
  EXPECT_EQ(negotiated(TLS1_2_VERSION), 0);
  options.max_version = version::tls1_2;
  EXPECT_THAT(start_error(), HasSubstr("minimum TLS version is above"));
  options.min_version = version::tls1_2;
  EXPECT_EQ(negotiated(TLS1_3_VERSION), TLS1_2_VERSION);
}

TEST_F(tls_contexts, selects_cipher_suites_by_their_iana_names) {
  options.max_version = version::tls1_2;
  const auto negotiated = [&](const std::string& name) -> std::string {
    options.cipher_suites = {"TLS_RSA_WITH_RC4_128_SHA", "TLS_AES_128_GCM_SHA256", name};
    tls_context context{options};
    const test::memory_client client{alice};
    const auto why = refusal(context, client);
    return why.empty() ? SSL_CIPHER_standard_name(SSL_get_current_cipher(client.ssl())) : why;
  };
  for (const auto* name :
       {"TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256", "TLS_ECDHE_ECDSA_WITH_AES_256_CBC_SHA"})
    EXPECT_EQ(negotiated(name), name);
  EXPECT_EQ(negotiated("TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305"),
            "TLS_ECDHE_ECDSA_WITH_CHACHA20_POLY1305_SHA256");
  EXPECT_THAT(negotiated("TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"), HasSubstr("no shared cipher"));
}

TEST_F(tls_contexts, rejects_cipher_suites_that_cannot_work) {
  EXPECT_TRUE(is_cipher_suite("TLS_ECDHE_RSA_WITH_3DES_EDE_CBC_SHA"));
  EXPECT_FALSE(is_cipher_suite("ECDHE-RSA-AES128-GCM-SHA256"));
  options.cipher_suites = {"TLS_NONE"};
  EXPECT_EQ(start_error(), "unexpected TLS cipher suite \"TLS_NONE\"");
  options.cipher_suites = {"TLS_AES_128_GCM_SHA256"};
  EXPECT_EQ(start_error(), "");
  options.max_version = version::tls1_2;
  EXPECT_THAT(start_error(), HasSubstr("none of the cipher suites"));
}

TEST_F(tls_contexts, allowed_hosts_never_match_the_common_name) {
  options.allowed_hosts = {"app.example", "10.0.0.1"};
  const auto by_common_name = ca.issue({.common_name = "app.example", .alternative_names = ""});
  for (const auto which : {port::client, port::peer}) {
    tls_context context{options, which};
    for (const auto* names : {"DNS:app.example", "DNS:APP.example", "IP:10.0.0.1"})
      EXPECT_EQ(refusal(context, ca.issue({.alternative_names = names})), "") << names;
    EXPECT_THAT(refusal(context, by_common_name), HasSubstr("allowed hostname"));
  }
}

TEST_F(tls_contexts, an_intermediate_ca_is_a_trust_anchor) {
  peer::certificate_authority intermediate{directory.path / "intermediate", ca};
  options.ca = intermediate.file();
  tls_context context{options};
  EXPECT_EQ(refusal(context, intermediate.issue()), "");
  EXPECT_NE(refusal(context, alice), "");
}

TEST_F(tls_contexts, trusts_two_cas_with_the_same_subject) {
  peer::certificate_authority next{directory.path / "next" / "ca"};
  peer::certificate_authority impostor{directory.path / "impostor" / "ca"};
  options.ca = directory.path / "bundle.pem";
  install(options.ca, text_of(ca.file()) + text_of(next.file()));
  tls_context context{options};
  EXPECT_EQ(refusal(context, alice), "");
  EXPECT_EQ(refusal(context, next.issue()), "");
  EXPECT_NE(refusal(context, impostor.issue()), "");
}

TEST_F(tls_contexts, a_revoked_leaf_does_not_revoke_an_intermediate_with_its_serial_number) {
  peer::certificate_authority intermediate{directory.path / "intermediate", ca};
  options.crl = intermediate.revoke("crl.pem", {intermediate.serial()});
  tls_context context{options};
  auto leaf = intermediate.issue();
  if (leaf.serial == intermediate.serial())
    leaf = intermediate.issue();
  EXPECT_EQ(refusal(context, leaf), "");
}

TEST_F(tls_contexts, a_peer_completes_its_chain_from_the_ca_file) {
  peer::certificate_authority intermediate{directory.path / "intermediate", ca};
  const auto leaf = intermediate.issue();
  const auto chain = text_of(leaf.certificate);
  install(leaf.certificate, chain.substr(0, chain.find("-----BEGIN", 1)));
  install(directory.path / "both.pem", text_of(ca.file()) + text_of(intermediate.file()));
  tls_context member{
    {.certificate = leaf.certificate, .key = leaf.key, .ca = directory.path / "both.pem"}};
  tls_context other{options};
  EXPECT_TRUE((socket_handshake{other, member, "localhost"}.succeeded));
}

TEST_F(tls_contexts, retries_a_file_that_could_not_be_opened) {
#ifdef __SANITIZE_ADDRESS__
  GTEST_SKIP() << "UBSan needs a free descriptor to check a vtable pointer";
#endif
  options.crl = ca.revoke("crl.pem", {});
  tls_context context{options};
  install(options.crl, text_of(ca.revoke("alice.pem", {alice.serial})));
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  const rlimit none{0, limit.rlim_max};
  setrlimit(RLIMIT_NOFILE, &none);
  context.maintain();
  setrlimit(RLIMIT_NOFILE, &limit);
  EXPECT_TRUE(context.reloads().failing);
  context.maintain(std::chrono::system_clock::now());
  EXPECT_THAT(refusal(context, alice), HasSubstr("revoked"));
}

TEST_F(tls_contexts, a_crl_of_any_issuer_revokes_by_serial_number) {
  peer::certificate_authority other{directory.path / "other"};
  options.crl = other.revoke("crl.pem", {alice.serial, ca.serial()});
  tls_context context{options};
  EXPECT_THAT(refusal(context, alice), HasSubstr("certificate revoked (subject \"CN=alice\""));
  EXPECT_EQ(refusal(context, ca.issue()), "") << "the CA's own serial number is not compared";
}

TEST_F(tls_contexts, a_bad_file_keeps_its_last_good_version_and_blocks_no_other) {
  options.crl = directory.path / "crl.pem";
  install(options.crl, text_of(ca.revoke("empty.pem", {})));
  tls_context context{options, port::client};
  const auto next = ca.issue({.common_name = "next"});
  install(own.certificate, text_of(next.certificate));
  EXPECT_EQ(socket_handshake(context, context, "localhost").server_name, "server");
  EXPECT_TRUE(context.reloads().failing);

  install(options.crl, text_of(ca.revoke("alice.pem", {alice.serial})));
  EXPECT_THAT(refusal(context, alice), HasSubstr("revoked"));
  context.maintain();
  EXPECT_TRUE(context.reloads().failing);
  EXPECT_EQ(logged("failed to reload client certificates"), 1U);

  install(own.key, text_of(next.key));
  EXPECT_EQ(socket_handshake(context, context, "localhost").server_name, "next");
  EXPECT_FALSE(context.reloads().failing);

  install(options.crl, "");
  EXPECT_THAT(refusal(context, alice), HasSubstr("revoked"));
  EXPECT_EQ(context.reloads().loaded, 2U);
  EXPECT_EQ(context.reloads().refused, 2U);
}

TEST_F(tls_contexts, a_truncated_bundle_is_not_reloaded_in_part) {
  const peer::certificate_authority other{directory.path / "other"};
  const auto pem = text_of(ca.file());
  tls_context context{options};
  for (const auto size : {3UL, 20UL, pem.size() / 2, pem.size() - 22, pem.size() - 2}) {
    install(options.ca, text_of(other.file()) + pem.substr(0, size));
    EXPECT_EQ(refusal(context, alice), "") << size;
  }
  EXPECT_EQ(context.reloads().refused, 5U);
  EXPECT_GT(logged("may be half-written"), 0U);
}

TEST_F(tls_contexts, warns_of_damaged_blocks_and_still_reloads_their_file) {
  peer::certificate_authority next{directory.path / "next"};
  const std::string damaged = "-----BEGIN CERTIFICATE-----\nMIIB\n";
  install(options.ca, damaged + text_of(ca.file()) + damaged);
  tls_context context{options};
  EXPECT_EQ(logged(options.ca.string() + ": skipped the PEM block at line"), 2U);
  install(options.ca, text_of(next.file()) + text_of(options.ca));
  EXPECT_EQ(refusal(context, next.issue()), "");
}

TEST_F(tls_contexts, names_the_encoding_of_a_pem_file_in_utf16) {
  std::string wide = "\xff\xfe";
  for (const char each : text_of(ca.file()))
    wide += {each, '\0'};
  options.ca = directory.path / "wide.pem";
  install(options.ca, wide);
  EXPECT_THAT(start_error(), testing::AllOf(HasSubstr("wide.pem"), HasSubstr("PEM text in UTF-8")));
}

TEST_F(tls_contexts, never_skips_a_damaged_crl) {
  options.crl = ca.revoke("crl.pem", {});
  install(options.crl, text_of(options.crl) + text_of(options.crl).substr(0, 99));
  EXPECT_THAT(start_error(), HasSubstr("crl.pem"));
}

TEST_F(tls_contexts, names_the_cas_of_the_current_file) {
  const auto first = text_of(ca.file());
  const auto second = text_of(peer::certificate_authority{directory.path / "next"}.file());
  for (const auto which : {port::client, port::peer}) {
    tls_context context{options, which};
    const auto named = [&](const std::string& bundle, int version) {
      install(options.ca, bundle);
      const test::memory_client client{alice};
      SSL_set_max_proto_version(client.ssl(), version);
      EXPECT_EQ(refusal(context, client), "");
      return sk_X509_NAME_num(SSL_get0_peer_CA_list(client.ssl()));
    };
    EXPECT_EQ(named(first, TLS1_3_VERSION), 1);
    EXPECT_EQ(named(first + second + first, TLS1_2_VERSION), 2);
    EXPECT_EQ(named(text_of(alice.certificate), TLS1_3_VERSION), 2)
      << "a trusted leaf and its issuer";
  }
}

TEST_F(tls_contexts, check_lists_all_errors_and_warnings) {
  const auto foreign = peer::certificate_authority{directory.path / "other"}.issue();
  const auto refused = testing::Contains(HasSubstr("would refuse"));
  EXPECT_THAT(check(options, port::peer).warnings, testing::Not(refused));
  options.client_certificate = foreign.certificate;
  options.client_key = foreign.key;
  EXPECT_THAT(check(options, port::peer).errors, testing::IsEmpty());
  EXPECT_THAT(check(options, port::peer).warnings, refused);

  options.key = alice.key;
  options.ca = directory.path;
  options.cipher_suites = {"TLS_NONE"};
  const auto result = check(options, port::client);
  EXPECT_THAT(result.errors,
              testing::ElementsAre(HasSubstr("key mismatch"), HasSubstr("Is a directory"),
                                   HasSubstr("TLS_NONE")));
  EXPECT_THAT(result.warnings, testing::Contains(HasSubstr("expires soon")));
}

TEST_F(tls_contexts, a_client_finds_a_system_ca_in_any_file_of_the_directory) {
  tls_context server_context{options, port::client};
  load_report report;
  const auto pair = read_key_pair(alice.certificate, alice.key, report);
  const auto error_for = [&](const std::string& host) {
    stream client{client_context{pair, {}, false}, host};
    stream server{server_context};
    std::vector<char> sent;
    for (auto* side : {&client, &server, &client}) {
      const auto received = std::exchange(sent, {});
      std::string_view input{received.data(), received.size()};
      side->handshake(input, sent);
    }
    EXPECT_TRUE(client.state().peer_speaks_tls());
    return client.state().verify_error();
  };
  EXPECT_EQ(error_for("localhost"), X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY);
  const auto system_ca = directory.path / "any name";
  install(system_ca, text_of(ca.file()));
  setenv("SSL_CERT_DIR", ("/nowhere:" + directory.path.string()).c_str(), 1);
  EXPECT_EQ(error_for("localhost"), X509_V_OK);
  EXPECT_EQ(error_for("10.0.0.1"), X509_V_ERR_HOSTNAME_MISMATCH);
  install(system_ca,
          boost::replace_all_copy(text_of(ca.file()), "CERTIFICATE", "DISABLED CERTIFICATE"));
  EXPECT_EQ(error_for("localhost"), X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY);
  unsetenv("SSL_CERT_DIR");
}

TEST_F(tls_contexts, warns_of_expiry_once_per_interval) {
  const auto now = std::chrono::system_clock::now();
  const auto soon = ca.issue({.common_name = "soon", .valid_seconds = 600});
  options = {.certificate = soon.certificate, .key = soon.key, .client_certificates = false};
  tls_context context{options, port::client};
  const auto expiries = context.expiries();
  ASSERT_EQ(expiries.size(), 1U);
  EXPECT_EQ(expiries[0].subject, "CN=soon");
  EXPECT_GE(expiries[0].unix_seconds, std::chrono::system_clock::to_time_t(now + 599s));
  EXPECT_LE(expiries[0].unix_seconds, std::time(nullptr) + 600);

  const auto warns_from = now - tls_context::warning_period + 1h;
  context.maintain(warns_from - 2h);
  EXPECT_EQ(logged("expires soon"), 0U);
  context.maintain(warns_from);
  context.maintain(warns_from + 59min);
  EXPECT_EQ(logged("expires soon"), 1U);
  context.maintain(warns_from + 1h);
  EXPECT_EQ(logged("expires soon"), 2U);
  context.maintain(now + 1h);
  EXPECT_EQ(logged("has expired"), 1U);
}

} // namespace
} // namespace troupe::tls
