// The change source for a cluster that serves Changes.Read.

#include "actors/api/edge/status_table.hpp"
#include "apps/troupectl/changes/change_source.hpp"
#include "apps/troupectl/commands/snapshot_download.hpp"
#include "storage/backup/backup_file.hpp"

#include <algorithm>
#include <vector>

namespace troupe::ctl {

namespace {

class troupe_source final : public change_source {
public:
  explicit troupe_source(context& it) : it_(it) {
    auto options = it.connection();
    do {
      clients_.push_back(std::make_unique<client>(options));
      std::ranges::rotate(options.endpoints, options.endpoints.begin() + 1);
    } while (clients_.size() < options.endpoints.size());
  }

  bool is_complete() const override {
    return true;
  }

  troupepb::Position current() override {
    return call({}).next();
  }

  troupepb::Position take_base(const std::string& path) override {
    // A snapshot is a local read, so first make sure that the member is up to date.
    const auto before = current();
    save_snapshot(it_, *clients_[preferred_], path);
    const auto base =
      troupe::backup::backup_reader{path, troupe::backup::open_file(path).from}.about();
    if (base.cluster.value != before.cluster_id() || base.applied.index.value < before.index())
      throw call_failed(status_unavailable, "the snapshot came from a member that is behind");
    troupepb::ChangesRequest request;
    request.set_position_only(true);
    auto& position = *request.mutable_after() = before;
    position.set_revision(base.revision);
    position.set_index(base.applied.index.value);
    position.clear_members_hash();
    const auto response = call(request);
    return response.outcome() == troupepb::ChangesResponse::OK ? response.next() : position;
  }

  troupepb::ChangesResponse read(const troupepb::Position& after,
                                 std::int64_t stored_until) override {
    troupepb::ChangesRequest request;
    *request.mutable_after() = after;
    request.set_stored_until(stored_until);
    auto page = call(request);
    // Another member's journal may reach further back, for example in a rolling restart.
    for (std::size_t other = 0; other < clients_.size(); ++other) {
      if (page.outcome() != troupepb::ChangesResponse::GAP || other == preferred_)
        continue;
      try {
        page = call_on(other, request);
        if (page.outcome() == troupepb::ChangesResponse::OK)
          preferred_ = other;
      } catch (const call_failed& error) {
        if (error.status == status_canceled)
          throw;
      }
    }
    return page;
  }

  void cancel() override {
    for (const auto& each : clients_)
      each->cancel();
  }

private:
  troupepb::ChangesResponse call(const troupepb::ChangesRequest& request) {
    try {
      return call_on(preferred_, request);
    } catch (const call_failed&) {
      preferred_ = (preferred_ + 1) % clients_.size();
      throw;
    }
  }

  troupepb::ChangesResponse call_on(std::size_t number, const troupepb::ChangesRequest& request) {
    auto& member = *clients_[number];
    troupepb::ChangesResponse response;
    member.call(rpc_method::changes_read, request, response, member.options().command_timeout);
    return response;
  }

  context& it_;
  /// Each starts at another endpoint, connects on first use, and fails over to the others.
  std::vector<std::unique_ptr<client>> clients_;
  std::size_t preferred_ = 0;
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
