#include "actors/node/witness/witness_client.hpp"

#include "actors/client/transport/grpc_channel.hpp"
#include "actors/node/data/identity.hpp"
#include "actors/node/launch_error.hpp"
#include "actors/runtime/log/log.hpp"

#include <algorithm>
#include <filesystem>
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
  const auto compare = [&](etcdserverpb::Compare::CompareTarget target) {
    auto* added = txn.add_compare();
    added->set_key(key);
    added->set_target(target);
    return added;
  };
  if (request.next) {
    if (request.expected)
      compare(etcdserverpb::Compare::VALUE)->set_value(encode(*request.expected));
    if (!request.expected || request.next->is_bound())
      compare(etcdserverpb::Compare::CREATE)
        ->set_create_revision(static_cast<std::int64_t>(request.next->created));
    if (request.next->is_bound())
      compare(etcdserverpb::Compare::VERSION)
        ->set_version(static_cast<std::int64_t>(request.next->generation - 1));
    txn.add_failure()->mutable_request_range()->set_key(key);
    auto& put = *txn.add_success()->mutable_request_put();
    put.set_key(key);
    put.set_value(encode(*request.next));
  } else if (checks_writes) {
    // This branch never runs, but permissions, alarms and quotas are checked for it.
    txn.add_failure()->mutable_request_put()->set_key(key);
  }
  txn.add_success()->mutable_request_range()->set_key(key);
  return txn;
}

} // namespace

witness_client::witness_client(witness_target target, cluster_id own_cluster,
                               std::chrono::milliseconds election_timeout, response_handler respond)
    : target_{std::move(target)}, own_cluster_{own_cluster}, election_timeout_{election_timeout},
      respond_{std::move(respond)} {}

witness_client::~witness_client() {
  stop();
}

void witness_client::stop() {
  loop_->post([this] {
    hedge_timer_.reset();
    attempts_.clear();
    respond_ = nullptr;
  });
  loop_->stop();
}

void witness_client::submit(const witness_request& request) {
  const std::scoped_lock lock{mutex_};
  if (!std::exchange(queued_, request))
    loop_->post([this] { send_queued(); });
}

std::unique_ptr<clients::connection> witness_client::connect() {
  try {
    // A pipe can be read only once.
    if (std::error_code error; std::filesystem::is_regular_file(target_.password_file, error))
      target_.password = read_witness_password(target_.password_file);
  } catch (const launch_error& failure) {
    log::warn("failed to reload the witness's password; using the previous one",
              {{"error", failure.what()}});
  }
  auto transport = target_.transport;
  transport.dial_timeout = 2 * election_timeout_;
  return std::make_unique<clients::connection>(
    loop_, clients::make_grpc_channels(loop_, target_.addresses, transport),
    clients::connection_options{.user = target_.user,
                                .password = target_.password,
                                .connect_timeout = 2 * election_timeout_,
                                .spread = spread_++});
}

void witness_client::send_queued() {
  std::unique_lock lock{mutex_};
  const auto request = std::exchange(queued_, std::nullopt);
  lock.unlock();
  if (!request || !respond_)
    return;
  hedge_timer_.reset();
  attempts_.resize(1);
  auto& first = attempts_.front();
  first.call.reset();
  const auto now = loop_->now();
  if (!first.connection || now >= reconnect_at_) {
    first.connection = connect();
    reconnect_at_ = time_point::max();
  }
  if (reconnect_at_ == time_point::max())
    reconnect_at_ = now + std::max(2 * election_timeout_, min_witness_silence);
  // The member gives up after five timeouts, and would not learn the reason.
  send(*request, now + 4 * election_timeout_);
}

void witness_client::send(const witness_request& request, time_point deadline) {
  const auto index = attempts_.size() - 1;
  const bool checks_writes = loop_->now() >= write_check_at_;
  attempts_.back().call = attempts_.back().connection->call(
    witness_txn(target_.key, request, checks_writes), {.deadline = deadline},
    [=, this](const auto& status, const auto& result) {
      if (index > 0 && !status.ok())
        return;
      hedge_timer_.reset();
      schedule_checks(status, checks_writes);
      // A quota may have allowed no more than this write.
      if (request.next)
        write_check_at_ = time_point::min();
      std::swap(attempts_.front(), attempts_[index]);
      attempts_.resize(1);
      finish(request, status, result);
    });
  if (request.is_urgent && attempts_.size() < target_.addresses.size())
    hedge_timer_ = loop_->start_timer(loop_->now() + election_timeout_ / 4, [=, this] {
      attempts_.push_back({connect(), nullptr});
      send(request, deadline);
    });
}

void witness_client::schedule_checks(const clients::call_status& status, bool checked_writes) {
  const bool is_refused = !status.ok() && status.code != grpc_code::unavailable
                          && status.code != grpc_code::deadline_exceeded;
  if (is_refused)
    write_check_at_ = time_point::min();
  else if (status.ok() && checked_writes)
    write_check_at_ = loop_->now() + write_check_interval;
  // A new connection reads the password file again.
  if (is_refused && !target_.user.empty())
    reconnect_at_ = time_point::min();
  else if (status.code != grpc_code::deadline_exceeded || !status.connection_problem.empty())
    reconnect_at_ = time_point::max();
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
  const bool swapped = request.next && result.succeeded();
  const int last = swapped ? 1 : 0;
  if (result.responses_size() != last + 1 || !result.responses(last).has_response_range())
    return fail(clients::connection::malformed_response().message);
  witness_response response{.id = request.id,
                            .location = derive_witness_location(cluster, target_.key),
                            .swapped = swapped,
                            .position = {result.header().raft_term(),
                                         static_cast<std::uint64_t>(result.header().revision())}};
  for (const auto& found : result.responses(last).response_range().kvs()) {
    response.value = found.value();
    response.created = static_cast<std::uint64_t>(found.create_revision());
    response.version = static_cast<std::uint64_t>(found.version());
  }
  respond_(std::move(response));
}

} // namespace troupe
