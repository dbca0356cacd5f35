// The change source for a cluster that serves Changes.Read.

#include "actors/grpc/status_table.hpp"
#include "apps/troupectl/changes/change_source.hpp"
#include "apps/troupectl/transfer/snapshot_download.hpp"
#include "storage/backup/backup_file.hpp"

#include <algorithm>
#include <exception>
#include <utility>
#include <vector>

namespace troupe::ctl {

namespace {

/// Uses one member at a time. It has a client for each, because their journals differ.
class troupe_source final : public change_source {
public:
  explicit troupe_source(context& it) : it_(it), options_(it.connection()) {
    const client any_member{options_}; // logs in for all clients
    for (auto options = options_; const auto& endpoint : options_.endpoints) {
      options.endpoints = {endpoint};
      if (!options.addresses().empty())
        members_.push_back(std::make_unique<client>(timed_by_progress(options)));
    }
  }

  bool is_complete() const override {
    return true;
  }

  troupepb::Position current() override {
    return call_any({}).next();
  }

  troupepb::Position take_base(const std::string& path) override {
    for (auto attempts = members_.size();; use_next_member()) {
      // A snapshot is a local read, so first make sure that the member is up to date.
      const auto before = current();
      try {
        save_snapshot(it_, *members_.at(used_), path);
        return position_of(path, before);
      } catch (const call_failed&) {
        if (--attempts == 0)
          throw;
      }
    }
  }

  troupepb::ChangesResponse read(const troupepb::Position& after,
                                 std::int64_t stored_until) override {
    troupepb::ChangesRequest request;
    *request.mutable_after() = after;
    request.set_stored_until(stored_until);
    request.set_base_failing(base_failing_);
    request.set_expiry_failing(expiry_failing_);
    return call_any(request);
  }

  void report_failing(bool base, bool expiry) override {
    base_failing_ = base;
    expiry_failing_ = expiry;
  }

  void cancel() override {
    for (const auto& member : members_)
      member->cancel();
  }

private:
  static constexpr std::chrono::nanoseconds failover_timeout = std::chrono::milliseconds{700};

  troupepb::Position position_of(const std::string& path, const troupepb::Position& before) {
    const auto base = backup::backup_reader{path, backup::open_file(path).from}.about();
    if (base.cluster.value != before.cluster_id() || base.applied.index.value < before.index())
      throw call_failed(status_unavailable, "the snapshot came from a member that is behind");
    troupepb::ChangesRequest request;
    request.set_position_only(true);
    auto& position = *request.mutable_after() = before;
    position.set_revision(base.revision);
    position.set_index(base.applied.index.value);
    position.clear_members_hash();
    const auto response = call_any(request);
    return response.outcome() == troupepb::ChangesResponse::OK ? response.next() : position;
  }

  /// Tries each member once. Reports a gap only if no reachable member has the changes.
  troupepb::ChangesResponse call_any(const troupepb::ChangesRequest& request) {
    std::optional<troupepb::ChangesResponse> gap;
    std::exception_ptr failure;
    for (std::size_t tried = 0; tried < members_.size(); ++tried, use_next_member()) {
      try {
        auto page =
          call(request, gap || members_.size() == 1 ? options_.command_timeout : timeout_);
        if (page.outcome() != troupepb::ChangesResponse::GAP)
          return page;
        // A new base is expensive, so the members before this one get the full timeout too.
        if (!std::exchange(gap, std::move(page)))
          tried = 0;
      } catch (const call_failed& error) {
        if (error.status == status_canceled)
          throw;
        // A refusal says more than an unreachable member.
        if (!failure
            || (error.status != status_unavailable && error.status != status_deadline_exceeded))
          failure = std::current_exception();
      }
    }
    if (gap)
      return *gap;
    timeout_ = std::min(2 * timeout_, options_.command_timeout);
    std::rethrow_exception(failure);
  }

  troupepb::ChangesResponse call(const troupepb::ChangesRequest& request,
                                 std::chrono::nanoseconds timeout) {
    const auto start = std::chrono::steady_clock::now();
    troupepb::ChangesResponse response;
    members_.at(used_)->call(rpc_method::changes_read, request, response, timeout);
    const auto took = std::chrono::steady_clock::now() - start;
    timeout_ = std::max(failover_timeout, std::min(2 * took, options_.command_timeout));
    return response;
  }

  void use_next_member() {
    used_ = (used_ + 1) % members_.size();
  }

  context& it_;
  const client_options options_;
  std::vector<std::unique_ptr<client>> members_;
  std::size_t used_ = 0;
  bool base_failing_ = false;
  bool expiry_failing_ = false;
  /// How long a member may be silent before the next one is tried. It adapts to a slow network.
  std::chrono::nanoseconds timeout_ = options_.command_timeout;
};

} // namespace

std::unique_ptr<change_source> open_change_source(context& it) {
  auto source = std::make_unique<troupe_source>(it);
  try {
    source->current();
  } catch (const call_failed& error) {
    if (error.status != static_cast<int>(grpc_code::unimplemented))
      throw;
    return open_etcd_source(it);
  }
  return source;
}

} // namespace troupe::ctl
