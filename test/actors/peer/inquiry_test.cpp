#include "actors/net/socket.hpp"
#include "actors/peer/inquiry.hpp"
#include "actors/peer/peer_system.hpp"
#include "test/actors/peer/certificates.hpp"
#include "test/actors/peer/member_stand_in.hpp"
#include "test/actors/peer/raw_client.hpp"

#include <caf/event_based_actor.hpp>
#include <caf/io/middleman.hpp>
#include <csignal>
#include <gtest/gtest.h>
#include <poll.h>
#include <string_view>
#include <sys/socket.h>
#include <thread>

namespace troupe::peer {
namespace {

TEST(peer_inquiry, tls_peer_that_stops_reading_raises_no_sigpipe) {
  std::signal(SIGPIPE, SIG_DFL);
  const temp_directory directory;
  certificate_authority ca{directory.path / "ca"};
  const auto own = ca.issue();
  const auto context = std::make_shared<tls::tls_context>(
    tls::tls_options{.certificate = own.certificate, .key = own.key, .ca = ca.file()});

  // The peer stops reading after the ClientHello and responds with garbage. On a Unix socket,
  // sending the TLS alert then fails with EPIPE.
  const auto path = (directory.path / "peer").string();
  const auto listener = listen_on_path(path);
  const std::jthread mock_peer{[&] {
    pollfd waiting{listener.socket.get(), POLLIN, 0};
    ASSERT_EQ(poll(&waiting, 1, 30'000), 1);
    const unique_socket accepted{accept(waiting.fd, nullptr, nullptr)};
    char first = 0;
    ASSERT_EQ(recv(accepted.get(), &first, 1, 0), 1);
    shutdown(accepted.get(), SHUT_RD);
    const std::string_view unexpected_record{"\x17\x03\x03\x00\x01?", 6};
    send(accepted.get(), unexpected_record.data(), unexpected_record.size(), MSG_NOSIGNAL);
  }};

  inquiry member{"unixs://" + path, context, std::make_shared<real_clock>(),
                 std::chrono::seconds{30}};
  EXPECT_FALSE(member.ask().description);
}

struct silent_actor : caf::event_based_actor {
  using event_based_actor::event_based_actor;

  caf::behavior make_behavior() override {
    set_default_handler(caf::skip);
    return {[](bool) {}};
  }
};

// Under ASan this also checks that the unanswered requests leak nothing.
TEST(peer_inquiry, peer_that_answers_only_the_handshake_times_out) {
  peer_system_config config;
  caf::actor_system system{config};
  const auto silent = system.spawn<silent_actor>();
  const auto port = system.middleman().publish(silent, 0, "127.0.0.1");
  ASSERT_TRUE(port);

  inquiry member{"http://127.0.0.1:" + std::to_string(*port), nullptr,
                 std::make_shared<real_clock>(), std::chrono::milliseconds{500}};
  const auto result = member.ask();
  EXPECT_FALSE(result.description);
  EXPECT_NE(result.error.find("request_timeout"), std::string::npos) << result.error;
  caf::anon_send_exit(silent, caf::exit_reason::kill);
}

} // namespace
} // namespace troupe::peer
