#include "apps/troupectl/keeping_alive.hpp"

#include <algorithm>
#include <atomic>

namespace troupe::ctl {

namespace {

constexpr int status_not_found = 5;

void pause_until(lease_clock::time_point end, const std::function<bool()>& stopped) {
  while (!stopped() && lease_clock::now() < end)
    std::this_thread::sleep_for(
      std::min<lease_clock::duration>(std::chrono::milliseconds{100}, end - lease_clock::now()));
}

/// Asks for a renewal on `connection` and waits for it.
/// @throws call_failed if the stream ends before.
pb::LeaseKeepAliveResponse renew(std::unique_ptr<stream> connection, std::int64_t lease) {
  pb::LeaseKeepAliveRequest request;
  request.set_id(lease);
  pb::LeaseKeepAliveResponse response;
  if (!connection->write(request) || !connection->read(response)) {
    connection->finish();
    throw call_failed(status_unavailable, "the server closed the lease keep-alive stream");
  }
  return response;
}

bool may_come_back(const call_failed& error) {
  return error.status == status_unavailable || error.status == status_deadline_exceeded;
}

} // namespace

pb::LeaseKeepAliveResponse keep_alive_once(client& to, std::int64_t lease) {
  auto response =
    retry_expired_token([&] { return renew(to.open(rpc_method::lease_keep_alive), lease); });
  if (response.ttl() <= 0)
    throw call_failed(status_not_found, "etcdserver: requested lease not found");
  return response;
}

void keep_alive(client& to, std::int64_t lease, lease_clock::time_point valid_until,
                const renewal_handler& on_renewal, const std::function<bool()>& stopped) {
  std::optional<call_failed> tls_failure; // since the last renewal
  while (!stopped() && lease_clock::now() < valid_until) {
    auto sent = lease_clock::now();
    try {
      auto response = retry_expired_token([&] {
        // Half of what is left: the other half is for another member, if this one is silent.
        const auto timeout = (valid_until - lease_clock::now()) / 2;
        return renew(to.open(rpc_method::lease_keep_alive, true, timeout), lease);
      });
      tls_failure.reset();
      if (response.ttl() <= 0)
        return;
      std::chrono::seconds ttl{response.ttl()};
      valid_until = sent + ttl;
      on_renewal(response, valid_until);
      pause_until(lease_clock::now() + std::chrono::milliseconds{ttl} / 3, stopped);
    } catch (const call_failed& error) {
      if (!may_come_back(error))
        throw;
      if (!error.tls_problem.empty())
        tls_failure = error;
      pause_until(std::min(valid_until, lease_clock::now() + std::chrono::milliseconds{500}),
                  stopped);
    }
  }
  if (tls_failure && !stopped())
    throw call_failed{*tls_failure};
}

lease_session::lease_session(client& to, std::int64_t ttl_seconds, std::function<void()> on_lost) {
  pb::LeaseGrantRequest request;
  request.set_ttl(ttl_seconds);
  auto sent = lease_clock::now();
  auto granted = to.call(request);
  lease_ = granted.id();
  valid_until_ = sent + std::chrono::seconds{granted.ttl()};
  keeper_ = std::thread([this, &to, on_lost = std::move(on_lost)] {
    try {
      keep_alive(
        to, lease_, valid_until_, [this](const auto&, auto until) { valid_until_ = until; },
        [this] { return stopped_.load(); });
    } catch (const call_failed&) {
      // As good as gone: nothing renews it any more.
    }
    if (!stopped_)
      on_lost();
  });
}

lease_session::~lease_session() {
  stopped_ = true;
  keeper_.join();
}

} // namespace troupe::ctl
