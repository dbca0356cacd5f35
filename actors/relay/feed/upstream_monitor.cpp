#include "actors/relay/feed/upstream_monitor.hpp"

#include <algorithm>
#include <chrono>
#include <fmt/format.h>
#include <functional>

namespace troupe::relays {

namespace {

constexpr std::chrono::seconds poll_interval{1};
constexpr std::chrono::milliseconds failed_read_delay{500};
constexpr std::size_t max_unpublished_reads = 1024;
/// A larger put might never be read back within the timeout, which would stall all watches.
constexpr std::size_t max_witness_bytes = std::size_t{2} << 20;

std::string digest_of(const std::string& value) {
  return std::to_string(std::hash<std::string>{}(value));
}

bool has_witness(const etcdserverpb::RangeResponse& response, const mvcc::key_value& witness) {
  if (response.kvs_size() != 1)
    return false;
  const auto& kv = response.kvs(0);
  return kv.mod_revision() == witness.mod_revision && kv.version() == witness.version
         && digest_of(kv.value()) == witness.value;
}

std::string restored_before(std::int64_t main) {
  return "the upstream cluster was restored: it no longer has revision " + std::to_string(main)
         + " as the relay received it";
}

} // namespace

std::uint64_t upstream_monitor::request_read() {
  return requested_ = started_ + 1;
}

std::uint64_t upstream_monitor::on_watch_created(const etcdserverpb::ResponseHeader& header) {
  check_cluster(header);
  return to_verify_ = request_read();
}

void upstream_monitor::on_watch_response(const etcdserverpb::ResponseHeader& header,
                                         const event_list& events) {
  note(header);
  has_seen_progress_ |= events.empty();
  // An earlier put may have been overwritten within its transaction.
  if (events.empty() || events.back().change.kind != mvcc::event::type::put)
    return;
  const auto& kv = events.back().change.kv;
  if (kv.key.size() + kv.value.size() > max_witness_bytes)
    return;
  if (!witness_ || witness_->mod_revision < kv.mod_revision)
    witness_ = {.key = kv.key,
                .value = digest_of(kv.value),
                .mod_revision = kv.mod_revision,
                .version = kv.version};
}

std::optional<etcdserverpb::RangeRequest> upstream_monitor::next_read(time_point now,
                                                                      std::int64_t acknowledged) {
  const bool wanted = requested_ > succeeded_ && problem_.empty();
  if (running_ || (!wanted && now < next_poll_))
    return std::nullopt;
  ++started_;
  running_ = running_read{.least_revision = std::max(newest_, acknowledged)};
  etcdserverpb::RangeRequest request;
  if (witness_ && to_verify_ > succeeded_) {
    running_->witness = witness_;
    request.set_key(witness_->key);
    request.set_revision(witness_->mod_revision);
  } else {
    request.set_key(key_);
    request.set_count_only(true);
  }
  return request;
}

void upstream_monitor::on_read(const clients::call_status& status,
                               const etcdserverpb::RangeResponse& response, time_point now) {
  const auto read = *std::exchange(running_, std::nullopt);
  if (!status.ok()) {
    on_failure(status, read, now);
    return;
  }
  const auto found = response.header().revision();
  if (found < read.least_revision)
    mismatch_ = restored_before(read.least_revision);
  else if (read.witness && !has_witness(response, *read.witness))
    mismatch_ = restored_before(read.witness->mod_revision);
  check_cluster(response.header());
  if (!mismatch_.empty())
    return;
  header_ = response.header();
  note(header_);
  succeeded_ = started_;
  problem_.clear();
  next_poll_ = now + poll_interval;
  if (unpublished_.size() == max_unpublished_reads)
    unpublished_.pop_back();
  unpublished_.push_back({succeeded_, found});
}

void upstream_monitor::on_failure(const clients::call_status& status, const running_read& read,
                                  time_point now) {
  if (read.witness && errc_of(status.message) == errc::future_revision) {
    mismatch_ = restored_before(read.witness->mod_revision);
  } else if (read.witness && errc_of(status.message) == errc::compacted) {
    witness_.reset();
  } else {
    problem_ = "cannot read the upstream's revision: "
               + (status.connection_problem.empty() ? status.message : status.connection_problem);
    next_poll_ = now + failed_read_delay;
  }
}

std::uint64_t upstream_monitor::last_read_within(std::int64_t published) {
  for (; !unpublished_.empty() && unpublished_.front().found <= published; unpublished_.pop_front())
    last_within_ = unpublished_.front().number;
  return last_within_;
}

void upstream_monitor::check_cluster(const etcdserverpb::ResponseHeader& header) {
  // etcd's grpc-proxy may send an empty header.
  if (succeeded_ == 0 || header.cluster_id() == 0 || header.cluster_id() == header_.cluster_id())
    return;
  mismatch_ =
    fmt::format("the upstream cluster was replaced: its cluster ID changed from {:x} to {:x}",
                header_.cluster_id(), header.cluster_id());
}

void upstream_monitor::note(const etcdserverpb::ResponseHeader& header) {
  newest_ = std::max(newest_, header.revision());
  term_ = std::max(term_, header.raft_term());
}

} // namespace troupe::relays
