#include "apps/troupe-bench/fleet/failover_channel.hpp"

#include "actors/client/dial/dialing.hpp"
#include "actors/grpc/status_table.hpp"
#include "apps/troupe-bench/scenarios/scenarios.hpp"
#include "apps/troupe-bench/transport/wire.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace troupe::bench {

namespace {

// gRPC's defaults. The first backoff is one second, without jitter.
constexpr std::chrono::seconds connect_timeout{20};
constexpr double backoff_multiplier = 1.6, backoff_jitter = 0.2;

} // namespace

std::vector<resolved_endpoint> resolve(const std::vector<endpoint>& endpoints,
                                       nanoseconds timeout) {
  std::vector<resolved_endpoint> result;
  for (const auto& each : endpoints) {
    const auto socket = dial::open_socket(each, timeout);
    peer::socket_address address{.size = sizeof(sockaddr_storage)};
    if (getpeername(socket.get(), reinterpret_cast<sockaddr*>(&address.bytes), &address.size) != 0)
      fail_system("cannot connect to " + each.name());
    result.push_back({each, address});
  }
  return result;
}

failover_channel::failover_channel(channel_group& group, std::uint64_t number)
    : group_{group}, user_{group.chosen.user, group.chosen.password} {
  user_.set_token(group.first_token);
  for (const auto& each : group.endpoints)
    endpoints_.push_back(&each);
  std::swap(endpoints_.front(), endpoints_[number % endpoints_.size()]);
  std::shuffle(endpoints_.begin() + 1, endpoints_.end(), group.random);
}

bool failover_channel::poll(instant now) {
  if (connection_ != nullptr) {
    const auto& failure = connection_->failure();
    if (failure.empty() && (connection_->ready() || now < connect_deadline_))
      return connection_->ready();
    group_.last_failure = failure.empty() ? "the handshake timed out" : failure;
    disconnect();
  }
  while (connection_ == nullptr && now >= connect_at_)
    connect(now);
  return false;
}

void failover_channel::disconnect() {
  if (connection_ == nullptr)
    return;
  const bool established = connection_->ready();
  group_.loop.close(*connection_);
  connection_ = nullptr;
  if (!established)
    return on_connect_failed(clock::now());
  ++group_.lost_connections;
  failures_ = 0;
}

void failover_channel::connect(instant now) {
  const auto& [name, address] = *endpoints_.front();
  unique_socket socket{
    ::socket(address.bytes.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
  if (!socket)
    fail_system("cannot open a socket for each of --clients");
  peer::set_connection_options(socket.get(), std::chrono::minutes{2});
  if (::connect(socket.get(), reinterpret_cast<const sockaddr*>(&address.bytes), address.size) != 0
      && errno != EINPROGRESS) {
    group_.last_failure = std::strerror(errno);
    return on_connect_failed(now);
  }
  connection_ =
    &group_.loop.adopt(std::move(socket), name, usual_window, user_, connection::on_loss::record);
  connect_deadline_ = now + connect_timeout;
}

void failover_channel::on_connect_failed(instant now) {
  ++group_.failed_connects;
  std::ranges::rotate(endpoints_, endpoints_.begin() + 1);
  if (++failures_ % endpoints_.size() != 0)
    return;
  const auto retries = failures_ / endpoints_.size() - 1;
  const auto seconds =
    std::min(std::pow(backoff_multiplier, retries), in_seconds(group_.max_backoff));
  std::uniform_real_distribution jitter{1 - backoff_jitter, 1 + backoff_jitter};
  connect_at_ = now + seconds_of(retries == 0 ? seconds : seconds * jitter(group_.random));
}

connection::stream& failover_channel::open(rpc_method method, std::string_view message, bool last,
                                           message_handler on_message, end_handler on_end) {
  auto free = std::ranges::find_if(listeners_, [](const listener& each) { return !each.end; });
  auto& to = free == listeners_.end() ? listeners_.emplace_back() : *free;
  to.message = std::move(on_message);
  to.end = std::move(on_end);
  return connection_->open(method, message, last, to);
}

void failover_channel::log_in(instant now, end_handler on_end) {
  if (!user_.enabled())
    return on_end({}, now);
  ++group_.logins;
  std::string request;
  encode_authenticate(group_.chosen.user, group_.chosen.password, request);
  open(
    rpc_method::auth_authenticate, request, true,
    [this](std::string_view response, instant) { user_.set_token(decode_token(response)); },
    [on_end = std::move(on_end)](const stream_end& end, instant at) {
      on_end(errc_of(end.message) == errc::auth_not_enabled ? stream_end{} : end, at);
    });
}

} // namespace troupe::bench
