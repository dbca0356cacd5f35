#include "actors/edge/sockets/client_doorman.hpp"

#include <caf/io/abstract_broker.hpp>
#include <caf/io/network/default_multiplexer.hpp>
#include <caf/io/network/doorman_impl.hpp>
#include <caf/io/network/stream_impl.hpp>
#include <caf/io/scribe.hpp>
#include <caf/make_counted.hpp>
#include <caf/policy/tcp.hpp>
#include <cerrno>
#include <sys/socket.h>
#include <vector>

namespace troupe {

namespace {

namespace network = caf::io::network;

/// CAF's TCP policy, except that the end of the input is not a failure, and that all sockets of a
/// thread share the read buffer. Each poll event gets one read: CAF's epoll is level-triggered.
class half_close_policy : public caf::policy::tcp {
public:
  half_close_policy(caf::io::scribe& owner, network::default_multiplexer& multiplexer)
      : owner_(owner), multiplexer_(multiplexer) {}

  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): CAF binds policies statically.
  network::rw_state read_some(std::size_t& /*size*/, int socket, void* /*buffer*/,
                              std::size_t /*capacity*/) {
    thread_local std::vector<char> input(client_read_bytes);
    const auto result = ::recv(socket, input.data(), input.size(), 0);
    if (result < 0 && errno != EAGAIN && errno != EINTR)
      return network::rw_state::failure;
    if (result >= 0) {
      owner_.rd_buf().assign(input.begin(), input.begin() + result);
      owner_.consume(&multiplexer_, nullptr, static_cast<std::size_t>(result));
    }
    return network::rw_state::indeterminate;
  }

private:
  caf::io::scribe& owner_;
  network::default_multiplexer& multiplexer_;
};

/// CAF's own scribe has no parameter for the policy.
class client_scribe final : public caf::io::scribe {
public:
  client_scribe(network::default_multiplexer& multiplexer, int socket)
      : scribe(network::conn_hdl_from_socket(socket)),
        stream_(multiplexer, socket, *this, multiplexer) {}

  void configure_read(caf::io::receive_policy::config) override {
    stream_.configure_read(caf::io::receive_policy::at_most(1)); // its buffer is not used
    if (!launched_)
      stream_.start(this);
    launched_ = true;
  }

  void ack_writes(bool enable) override {
    stream_.ack_writes(enable);
  }

  std::vector<char>& wr_buf() override {
    return stream_.wr_buf();
  }

  std::vector<char>& rd_buf() override {
    thread_local std::vector<char> received;
    return received;
  }

  void flush() override {
    stream_.flush(this);
  }

  void graceful_shutdown() override {
    stream_.graceful_shutdown();
    detach(&stream_.backend(), false);
  }

  void add_to_loop() override {
    stream_.activate(this);
  }

  void remove_from_loop() override {
    stream_.passivate();
  }

  std::string addr() const override {
    const auto address = network::remote_addr_of_fd(stream_.fd());
    return address ? *address : "";
  }

  std::uint16_t port() const override {
    const auto number = network::remote_port_of_fd(stream_.fd());
    return number ? *number : 0;
  }

private:
  network::stream_impl<half_close_policy> stream_;
  bool launched_ = false;
};

/// Accepts until the backlog is empty or the broker halts it. CAF accepts one connection per poll
/// event, and every busy socket gets a turn between two of those.
class client_doorman final : public network::doorman_impl {
public:
  using doorman_impl::doorman_impl;

  bool new_connection() override {
    if (detached())
      return false;
    auto& multiplexer = acceptor_.backend();
    for (auto socket = acceptor_.accepted_socket(); socket >= 0;
         socket = ::accept4(acceptor_.fd(), nullptr, nullptr, SOCK_CLOEXEC)) {
      network::keepalive(socket, true);
      parent()->add_scribe(caf::make_counted<client_scribe>(multiplexer, socket));
      if (!doorman::new_connection(&multiplexer, network::conn_hdl_from_socket(socket)) || halted_
          || detached())
        return false;
    }
    return true;
  }

  void add_to_loop() override {
    halted_ = false;
    doorman_impl::add_to_loop();
  }

  void remove_from_loop() override {
    halted_ = true;
    doorman_impl::remove_from_loop();
  }

private:
  bool halted_ = false;
};

} // namespace

caf::io::accept_handle add_client_doorman(caf::io::abstract_broker& broker, int descriptor) {
  auto& multiplexer = dynamic_cast<network::default_multiplexer&>(broker.backend());
  broker.add_doorman(caf::make_counted<client_doorman>(multiplexer, descriptor));
  return network::accept_hdl_from_socket(descriptor);
}

} // namespace troupe
