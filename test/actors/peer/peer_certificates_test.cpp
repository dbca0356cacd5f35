/// Who gets through over TLS, without actors.

#include "actors/runtime/log/log.hpp"
#include "test/actors/peer/certificates.hpp"
#include "test/actors/peer/member_stand_in.hpp"
#include "test/actors/peer/open_door.hpp"
#include "test/actors/peer/raw_client.hpp"

#include <atomic>
#include <fstream>
#include <future>
#include <gtest/gtest.h>
#include <poll.h>

namespace troupe::peer {
namespace {

using namespace std::chrono_literals;

class certificates_test : public ::testing::Test {
protected:
  tls::tls_options options_for(const certificate_files& files) {
    return {.certificate = files.certificate, .key = files.key, .ca = ours.file()};
  }

  std::shared_ptr<tls::tls_context> context_for(const certificate_files& files) {
    return std::make_shared<tls::tls_context>(options_for(files));
  }

  /// Whether a client with these certificates gets through a door with those; if so, says its first
  /// message. @param why what the client hears.
  bool gets_through(open_door& door, const std::shared_ptr<tls::tls_context>& client,
                    std::string& why) {
    auto opened = dial(door.address(), client, why);
    if (!opened)
      return false;
    auto before = door.count();
    auto bytes = opening();
    std::size_t moved = 0;
    opened->tls->write(bytes.data(), bytes.size(), moved);
    // A refused client is disconnected, at the latest at the acceptor's deadline.
    while (!door.await_guests(before + 1, 5ms))
      if (is_closed(opened->socket, 0ms))
        return false;
    return true;
  }

  bool gets_through(const std::shared_ptr<tls::tls_context>& server,
                    const std::shared_ptr<tls::tls_context>& client) {
    open_door door{server};
    std::string why;
    return gets_through(door, client, why);
  }

  temp_directory directory;
  certificate_authority ours{directory.path / "ours"};
  certificate_authority theirs{directory.path / "theirs"};
  certificate_files good = ours.issue();
};

TEST_F(certificates_test, members_of_one_authority_reach_each_other) {
  EXPECT_TRUE(gets_through(context_for(good), context_for(ours.issue())));
}

TEST_F(certificates_test, a_client_of_another_authority_is_refused) {
  auto foreign = theirs.issue();
  auto options = options_for(foreign);
  EXPECT_FALSE(
    gets_through(context_for(good), std::make_shared<tls::tls_context>(std::move(options))));
}

TEST_F(certificates_test, a_server_of_another_authority_is_refused) {
  auto foreign = theirs.issue();
  tls::tls_options options{
    .certificate = foreign.certificate, .key = foreign.key, .ca = theirs.file()};
  options.client_certificates = false;
  open_door door{std::make_shared<tls::tls_context>(std::move(options))};
  std::string why;
  EXPECT_FALSE(gets_through(door, context_for(good), why));
  EXPECT_NE(why.find("certificate"), std::string::npos) << why;
}

TEST_F(certificates_test, a_client_without_certificate_is_refused) {
  open_door door{context_for(good)};
  // OpenSSL's own client, which has none.
  auto command = "openssl s_client -connect " + to_string(door.address()) + " -CAfile "
                 + ours.file().string() + " </dev/null >/dev/null 2>&1";
  [[maybe_unused]] auto result = std::system(command.c_str());
  EXPECT_FALSE(door.await_guests(1, 200ms));
  std::string why;
  EXPECT_TRUE(gets_through(door, context_for(good), why)) << why;
}

TEST_F(certificates_test, old_versions_of_tls_are_refused) {
  open_door door{context_for(good)};
  auto with = [&](const std::string& version) {
    auto command = "openssl s_client -connect " + to_string(door.address()) + " -CAfile "
                   + ours.file().string() + " -cert " + good.certificate.string() + " -key "
                   + good.key.string() + " " + version
                   + " -cipher 'DEFAULT@SECLEVEL=0' </dev/null >/dev/null 2>&1";
    return std::system(command.c_str()) == 0;
  };
  EXPECT_FALSE(with("-tls1_1"));
  EXPECT_TRUE(with("-tls1_2"));
}

TEST_F(certificates_test, a_revoked_certificate_is_refused_also_by_an_expired_list) {
  auto revoked = ours.issue();
  for (int valid_seconds : {3600, -60}) {
    auto options = options_for(good);
    options.crl = ours.revoke("crl.pem", {revoked.serial}, valid_seconds);
    auto server = std::make_shared<tls::tls_context>(std::move(options));
    EXPECT_FALSE(gets_through(server, context_for(revoked))) << valid_seconds;
    EXPECT_TRUE(gets_through(server, context_for(ours.issue()))) << valid_seconds;
  }
}

TEST_F(certificates_test, whom_a_revoked_authority_vouches_for_is_refused) {
  certificate_authority below{directory.path / "below", ours};
  auto guest = below.issue();
  for (bool revoked : {false, true}) {
    auto options = options_for(good);
    options.crl = ours.revoke("crl.pem", {revoked ? below.serial() : 0});
    // The lists of all authorities in one file.
    std::ofstream{options.crl, std::ios::app} << std::ifstream{below.revoke("crl.pem", {})}.rdbuf();
    EXPECT_EQ(gets_through(std::make_shared<tls::tls_context>(options), context_for(guest)),
              !revoked);
  }
}

TEST_F(certificates_test, an_expired_certificate_is_refused) {
  EXPECT_FALSE(gets_through(context_for(good), context_for(ours.issue({.valid_seconds = -60}))));
}

TEST_F(certificates_test, the_server_must_be_named_as_its_url) {
  auto elsewhere = ours.issue({.alternative_names = "DNS:other.example,IP:10.1.1.1"});
  open_door door{context_for(elsewhere)};
  std::string why;
  EXPECT_FALSE(gets_through(door, context_for(good), why));
  EXPECT_NE(why.find("IP address mismatch"), std::string::npos) << why;
}

TEST_F(certificates_test, only_the_allowed_name_gets_through) {
  auto options = options_for(good);
  options.allowed_common_names = {"colleague", "friend"};
  auto server = std::make_shared<tls::tls_context>(options);
  EXPECT_TRUE(gets_through(server, context_for(ours.issue({.common_name = "friend"}))));
  EXPECT_FALSE(gets_through(server, context_for(ours.issue({.common_name = "friend2"}))));
  options.allowed_common_names.clear();
  options.allowed_hosts = {"door.example", "peer.example"};
  options.clients_at_home = false;
  server = std::make_shared<tls::tls_context>(options);
  EXPECT_TRUE(
    gets_through(server, context_for(ours.issue({.alternative_names = "DNS:peer.example"}))));
  EXPECT_FALSE(gets_through(server, context_for(ours.issue())));
}

TEST(origin, the_local_address_is_the_first_routable_ip_address) {
  EXPECT_EQ(
    local_address_of({"http://a:1", "http://127.0.0.2:1", "http://[0::0]:1", "unix://10.0.0.1:1"}),
    "");
  EXPECT_EQ(local_address_of({"http://0.0.0.0:1", "https://[fd00::1]:1", "http://10.0.0.1:1"}),
            "fd00::1");
}

TEST(origin, a_certificate_is_for_an_address_by_itself_or_by_names_that_lead_there) {
  const name_service system{[](const std::string& address) {
                              return address == "10.0.0.1" ? std::vector<std::string>{"a.example"}
                                                           : std::vector<std::string>{};
                            },
                            [](const std::string& name) {
                              return name == "b.example"
                                       ? std::vector<std::string>{"10.0.0.9", "10.0.0.2"}
                                       : std::vector<std::string>{};
                            }};
  auto belongs = [&](const tls::certificate_names& names, const std::string& address) {
    return belongs_to(names, address, system);
  };
  EXPECT_TRUE(belongs({}, "10.0.0.1")) << "it is for nobody in particular";
  EXPECT_TRUE(belongs({{"10.0.0.1"}, {}}, "10.0.0.1"));
  EXPECT_FALSE(belongs({{"10.0.0.1"}, {}}, "10.0.0.2"));
  EXPECT_TRUE(belongs({{}, {"a.example"}}, "10.0.0.1")) << "the address leads to the name";
  EXPECT_TRUE(belongs({{}, {"*.example"}}, "10.0.0.1"));
  EXPECT_FALSE(belongs({{}, {"*.example"}}, "10.0.0.2"));
  EXPECT_TRUE(belongs({{}, {"c.example", "b.example"}}, "10.0.0.2")) << "the name leads there";
  EXPECT_TRUE(belongs({{"10.0.0.1"}, {"b.example"}}, "10.0.0.2"));
  EXPECT_FALSE(belongs({{"10.0.0.1"}, {"b.example"}}, "10.0.0.3"));
}

/// A name server that takes longer than a caller waits: else no call would ever get through.
TEST(origin, who_calls_again_finds_the_answer_to_its_last_call) {
  std::promise<void> answer;
  std::atomic<int> asked = 0;
  origin_checks checks{{[](const std::string&) { return std::vector<std::string>{}; },
                        [&, ready = answer.get_future().share()](const std::string&) {
                          ++asked;
                          ready.wait();
                          return std::vector<std::string>{"10.0.0.1"};
                        }}};
  const tls::certificate_names names{{}, {"a.example"}};
  const auto first = checks.of(names, "10.0.0.1", time_point{1h});
  EXPECT_FALSE(first.result());
  const auto second = checks.of(names, "10.0.0.1", time_point{1h} + 3s);
  answer.set_value();
  pollfd over{second.descriptor(), POLLIN, 0};
  ASSERT_EQ(poll(&over, 1, 20'000), 1);
  EXPECT_EQ(second.result(), true);
  EXPECT_EQ(checks.of(names, "10.0.0.1", time_point{1h} + 6s).result(), true);
  EXPECT_EQ(asked, 1);
  const auto later = checks.of(names, "10.0.0.1", time_point{1h} + 70s);
  over = {later.descriptor(), POLLIN, 0};
  ASSERT_EQ(poll(&over, 1, 20'000), 1);
  EXPECT_EQ(asked, 2) << "names move";
}

TEST_F(certificates_test, a_client_comes_from_where_its_certificate_is_for) {
  EXPECT_TRUE(gets_through(context_for(good), context_for(ours.issue({.alternative_names = ""}))));
  auto elsewhere = context_for(ours.issue({.alternative_names = "IP:10.1.1.1"}));
  EXPECT_FALSE(gets_through(context_for(good), elsewhere));
  auto options = options_for(good);
  options.clients_at_home = false;
  EXPECT_TRUE(gets_through(std::make_shared<tls::tls_context>(options), elsewhere));
  auto by_name = context_for(ours.issue({.alternative_names = "DNS:localhost"}));
  EXPECT_TRUE(gets_through(context_for(good), by_name)) << "asks the system";
}

TEST_F(certificates_test, plain_against_tls_fails_in_both_directions) {
  open_door secured{context_for(good)};
  auto plain = connect_to(secured.address().port);
  auto bytes = opening();
  send(plain.get(), bytes.data(), bytes.size(), 0);
  EXPECT_TRUE(is_closed(plain));
  EXPECT_EQ(secured.count(), 0u);
  open_door unsecured;
  std::string why;
  EXPECT_FALSE(dial(unsecured.address(), context_for(good), why, {.patience = 2s}));
  EXPECT_EQ(unsecured.count(), 0u);
}

TEST_F(certificates_test, a_member_with_tls_opens_no_connection_without) {
  open_door door;
  dialer way{{{door.address(), false}}, {}, std::make_shared<real_clock>(), context_for(good)};
  std::string why;
  EXPECT_FALSE(way.dial(why));
  EXPECT_THAT(why, testing::HasSubstr("without TLS"));
}

// A failed handshake must not end another connection of the thread (caf::openssl did).
TEST_F(certificates_test, failed_handshakes_do_not_harm_those_beside_them) {
  open_door door{context_for(good)};
  std::string why;
  auto healthy = dial(door.address(), context_for(good), why);
  ASSERT_TRUE(healthy) << why;
  for (int i = 0; i < 5; ++i) {
    auto garbage = connect_to(door.address().port);
    send(garbage.get(), "GET / HTTP/1.1\r\n\r\n", 18, 0);
    is_closed(garbage, 1s);
  }
  auto bytes = opening();
  std::size_t moved = 0;
  EXPECT_EQ(healthy->tls->write(bytes.data(), bytes.size(), moved), tls::outcome::done);
  EXPECT_TRUE(door.await_guests(1));
}

TEST_F(certificates_test, a_silent_client_ends_by_the_deadline_of_its_handshake) {
  open_door door{context_for(good), {}, 300ms};
  auto silent = connect_to(door.address().port);
  auto cpu = cpu_used();
  EXPECT_TRUE(is_closed(silent));
  EXPECT_LT(cpu_used() - cpu, 100ms);
}

TEST_F(certificates_test, new_files_count_at_once_and_bad_ones_leave_the_old_in_use) {
  auto options = options_for(good);
  options.certificate = directory.path / "own.pem";
  options.key = directory.path / "own.key";
  auto use = [&](const certificate_files& files) {
    auto overwrite = std::filesystem::copy_options::overwrite_existing;
    std::filesystem::copy_file(files.key, options.key, overwrite);
    std::filesystem::copy_file(files.certificate, options.certificate, overwrite);
  };
  use(good);
  auto context = std::make_shared<tls::tls_context>(options);
  auto pem = [&] {
    std::ifstream file{good.certificate};
    return std::string{std::istreambuf_iterator<char>{file}, {}};
  }();
  std::ofstream{options.certificate} << pem.substr(0, pem.size() / 2);
  const auto log_file = directory.path / "log";
  log::configure({.outputs = {log_file.string()}});
  EXPECT_TRUE(gets_through(context, context_for(ours.issue())));
  log::configure({});
  std::string logged;
  std::getline(std::ifstream{log_file}, logged, '\0');
  EXPECT_NE(logged.find("own.pem"), std::string::npos) << logged;
  EXPECT_TRUE(context->reloads().failing) << "half written";
  context->maintain();
  EXPECT_EQ(context->reloads().refused, 1u) << "each change counts once";
  const auto loaded = context->reloads().loaded;
  use(ours.issue({.alternative_names = "DNS:other.example"}));
  context->maintain();
  EXPECT_FALSE(context->reloads().failing);
  EXPECT_EQ(context->reloads().loaded, loaded + 1);
  EXPECT_FALSE(gets_through(context, context_for(good))) << "the new one is for another host";
  std::filesystem::permissions(options.key, std::filesystem::perms::owner_read);
  context->maintain();
  EXPECT_FALSE(context->reloads().failing);
  EXPECT_EQ(context->reloads().loaded, loaded + 2) << "it may be readable only now";
}

TEST_F(certificates_test, files_that_cannot_be_used_are_named) {
  auto message = [&](auto change) -> std::string {
    auto options = options_for(good);
    change(options);
    try {
      tls::tls_context{options};
    } catch (const tls::tls_error& error) {
      return error.what();
    }
    return {};
  };
  EXPECT_THAT(message([](auto& x) { x.certificate = "/nowhere/a.pem"; }),
              testing::HasSubstr("/nowhere/a.pem"));
  EXPECT_THAT(message([](auto& x) { x.ca = "/nowhere/ca.pem"; }),
              testing::HasSubstr("/nowhere/ca.pem"));
  EXPECT_THAT(message([](auto& x) { x.crl = "/nowhere/crl.pem"; }),
              testing::HasSubstr("/nowhere/crl.pem"));
  auto other = ours.issue();
  EXPECT_THAT(message([&](auto& x) { x.key = other.key; }), testing::HasSubstr("mismatch"));
}

} // namespace
} // namespace troupe::peer
