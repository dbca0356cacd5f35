#include "actors/net/socket.hpp"
#include "actors/peer/inquiry.hpp"
#include "test/actors/peer/certificates.hpp"
#include "test/actors/peer/member_stand_in.hpp"
#include "test/actors/peer/raw_client.hpp"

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

} // namespace
} // namespace troupe::peer
