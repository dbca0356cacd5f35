#include "actors/node/witness/witness_client.hpp"

#include "actors/client/transport/grpc_channel.hpp"
#include "actors/node/data/identity.hpp"

#include <algorithm>
#include <utility>

namespace troupe {

namespace {

/// Each check adds an entry to the witness's Raft log, but no revision.
constexpr std::chrono::minutes write_check_interval{1};

/// Leaves time for a login, however short the election timeout is.
constexpr std::chrono::milliseconds min_witness_silence{2000};

etcdserverpb::TxnRequest witness_txn(const std::string& key, const witness_request& request,
                                     bool checks_writes) {
  etcdserverpb::TxnRequest txn;
  if (request.next) {
    auto& compare = *txn.add_compare();
    compare.set_key(key);
    if (request.expected) {
      compare.set_target(etcdserverpb::Compare::VALUE);
      compare.set_value(encode(*request.expected));
    } else {
      compare.set_target(etcdserverpb::Compare::CREATE);
      compare.set_create_revision(0);
    }
    auto& put = *txn.add_success()->mutable_request_put();
    put.set_key(key);
    put.set_value(encode(*request.next));
  } else if (checks_writes) {
    // This branch never runs, but permissions and alarms are checked for both.
    txn.add_failure()->mutable_request_put()->set_key(key);
  }
  (request.next ? txn.add_failure() : txn.add_success())->mutable_request_range()->set_key(key);
  return txn;
}

} // namespace

witness_client::witness_client(witness_target target, cluster_id own_cluster,
                               std::chrono::milliseconds election_timeout, response_handler respond)
    : target_{std::move(target)}, own_cluster_{own_cluster}, election_timeout_{election_timeout},
      respond_{std::move(respond)} {
  reconnect();
}

witness_client::~witness_client() {
  stop();
}

void witness_client::stop() {
  loop_->post([this] {
    call_.reset();
    connection_.reset();
    respond_ = nullptr;
  });
  loop_->stop();
}

void witness_client::submit(const witness_request& request) {
  const std::scoped_lock lock{mutex_};
  if (!std::exchange(queued_, request))
    loop_->post([this] { send_queued(); });
}

void witness_client::reconnect() {
  auto transport = target_.transport;
  transport.dial_timeout = 2 * election_timeout_;
  connection_ = std::make_unique<clients::connection>(
    loop_, clients::make_grpc_channels(loop_, target_.addresses, transport),
    clients::connection_options{.user = target_.user,
                                .password = target_.password,
                                .connect_timeout = 2 * election_timeout_,
                                .spread = spread_++});
  reconnect_at_ = time_point::max();
}

void witness_client::send_queued() {
  std::unique_lock lock{mutex_};
  const auto request = std::exchange(queued_, std::nullopt);
  lock.unlock();
  if (!request || !connection_)
    return;
  call_.reset();
  const auto now = loop_->now();
  if (now >= reconnect_at_)
    reconnect();
  if (reconnect_at_ == time_point::max())
    reconnect_at_ = now + std::max(2 * election_timeout_, min_witness_silence);
  const bool checks_writes = now >= write_check_at_;
  // The member gives up after five timeouts, and would not learn the reason.
  call_ = connection_->call(
    witness_txn(target_.key, *request, checks_writes), {.deadline = now + 4 * election_timeout_},
    [this, sent = *request, checks_writes](const auto& status, const auto& result) {
      const bool is_transient =
        status.code == grpc_code::unavailable || status.code == grpc_code::deadline_exceeded;
      if (!status.ok() && !is_transient)
        write_check_at_ = time_point::min();
      else if (status.ok() && checks_writes)
        write_check_at_ = loop_->now() + write_check_interval;
      if (status.code != grpc_code::deadline_exceeded || !status.connection_problem.empty())
        reconnect_at_ = time_point::max();
      finish(sent, status, result);
    });
}

void witness_client::finish(const witness_request& request, const clients::call_status& status,
                            const etcdserverpb::TxnResponse& result) {
  const auto fail = [&](const std::string& why) {
    respond_({.id = request.id, .error = "witness request failed: " + why});
  };
  if (!status.ok())
    return fail(with_witness_flag_names(
      status.connection_problem.empty() ? status.message : status.connection_problem));
  const cluster_id cluster{result.header().cluster_id()};
  if (cluster == own_cluster_)
    return fail("the witness has this member's own cluster ID; use another cluster, founded with "
                "other peer URLs or another --initial-cluster-token");
  witness_response response{.id = request.id,
                            .location = derive_witness_location(cluster, target_.key)};
  if (request.next && result.succeeded()) {
    response.swapped = true;
    response.value = encode(*request.next);
  } else if (result.responses_size() != 1 || !result.responses(0).has_response_range()) {
    return fail(clients::connection::malformed_response().message);
  } else if (const auto& found = result.responses(0).response_range(); found.kvs_size() > 0) {
    response.value = found.kvs(0).value();
  }
  respond_(std::move(response));
}

} // namespace troupe
