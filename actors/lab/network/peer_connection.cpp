#include "actors/lab/network/peer_connection.hpp"

#include "actors/lab/network/gateway.hpp"
#include "actors/runtime/monotonic_clock.hpp"

#include <caf/io/middleman.hpp>
#include <caf/io/scribe.hpp>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>
#include <chrono>
#include <fmt/format.h>
#include <random>
#include <utility>

namespace troupe::lab::detail {

namespace {

/// For each of the TCP connection, CAF's handshake and the identity.
constexpr std::chrono::seconds connect_timeout{2};

} // namespace

peer_connection::peer_connection(caf::actor_system& system, caf::actor broker,
                                 peer_description peer, event_log& log)
    : system_{system}, broker_{std::move(broker)}, peer_{std::move(peer)}, log_{log},
      dialer_{{{.where = peer_.address}},
              {.patience = connect_timeout, .silence = 5 * connect_timeout},
              std::make_shared<monotonic_clock>(),
              nullptr},
      thread_{[this](const std::stop_token& stop) { run(stop); }} {}

void peer_connection::send(caf::message message) {
  const std::scoped_lock lock{state_->mutex};
  if (state_->gateway) {
    caf::anon_send(state_->gateway, std::move(message));
    return;
  }
  if (state_->backlog.size() == max_backlog)
    state_->backlog.pop_front();
  state_->backlog.push_back(std::move(message));
}

void peer_connection::run(const std::stop_token& stop) {
  std::minstd_rand random{std::random_device{}()};
  while (!stop.stop_requested()) {
    if (auto gateway = connect()) {
      report("peer", "is connected");
      std::unique_lock lock{state_->mutex};
      state_->gateway = gateway;
      for (auto& message : std::exchange(state_->backlog, {}))
        caf::anon_send(gateway, std::move(message));
      lock.unlock();
      // Runs when the connection is lost, or at once if it is lost already.
      gateway->attach_functor([weak = std::weak_ptr{state_}] {
        if (const auto state = weak.lock()) {
          const std::scoped_lock guard{state->mutex};
          state->gateway = nullptr;
          state->changed.notify_all();
        }
      });
      lock.lock();
      if (!state_->changed.wait(lock, stop, [&] { return !state_->gateway; }))
        return;
      lock.unlock();
      report("peer", "is disconnected");
    }
    // Random, because CAF may close both connections if two nodes connect to each other at once.
    const std::chrono::milliseconds pause{std::uniform_int_distribution{50, 200}(random)};
    std::unique_lock lock{state_->mutex};
    state_->changed.wait_for(lock, stop, pause, [] { return false; });
  }
}

caf::actor peer_connection::connect() {
  std::string error;
  auto opened = dialer_.dial(error);
  if (!opened) {
    report("peer", "is unreachable, retrying: " + error);
    return nullptr;
  }
  const caf::scoped_actor self{system_, true};
  caf::actor gateway;
  self
    ->request(broker_, connect_timeout, caf::connect_atom::value,
              system_.middleman().backend().new_scribe(opened->socket.release()),
              peer_.address.port)
    .receive(
      [&](const caf::node_id&, const caf::strong_actor_ptr& published,
          const std::set<std::string>&) { gateway = caf::actor_cast<caf::actor>(published); },
      [](const caf::error&) {});
  std::string identity;
  if (gateway)
    self->request(gateway, connect_timeout, identify_atom::value)
      .receive([&](const std::string& answer) { identity = answer; }, [](const caf::error&) {});
  if (identity == peer_.identity)
    return gateway;
  if (identity.empty())
    report("peer", "does not answer as a lab node, retrying");
  else
    report("error",
           fmt::format("is {}, but should be {}; check --peers and --serve, and run the same build",
                       identity, peer_.identity));
  return nullptr;
}

void peer_connection::report(std::string_view kind, const std::string& status) {
  if (std::exchange(status_, status) != status)
    log_.print(kind, fmt::format("{} at {} {}", peer_.name, to_string(peer_.address), status));
}

} // namespace troupe::lab::detail
