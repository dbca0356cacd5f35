#pragma once

#include "apps/troupectl/changes/change_source.hpp"
#include "apps/troupectl/connection/blocking_watch.hpp"

#include <atomic>
#include <map>
#include <optional>
#include <set>

namespace troupe::ctl {

/// Follows etcd's keys with a watch, and polls its leases and its compaction revision.
///
/// Older releases lose events silently: whole revisions of a starved watch, and deletions at the
/// compaction revision. So revisions must be consecutive, and the number of keys is checked after
/// each compaction. Either failure is a gap.
class etcd_source final : public change_source {
public:
  etcd_source(context& it, bool with_leases);

  bool is_complete() const override {
    return false;
  }

  troupepb::Position current() override;
  troupepb::Position take_base(const std::string& path) override;
  troupepb::ChangesResponse read(const troupepb::Position& after, std::int64_t) override;
  void cancel() override;

private:
  using page = troupepb::ChangesResponse;

  /// The state between two pages. It is rebuilt after a failure, and for another position.
  struct cursor {
    std::int64_t revision = 0;
    std::unique_ptr<blocking_watch> watch;
    /// The watch's last response, of which the first `consumed` events are in pages.
    pb::WatchResponse response;
    int consumed = 0;
    /// The number of keys at `revision` according to the events, and when etcd last confirmed it.
    std::int64_t keys = 0;
    std::int64_t counted_revision = 0;
    std::int64_t compact_revision = 0;
    std::set<std::int64_t> leases;
    /// The TTLs in seconds of the leases that were found since the last complete page.
    std::map<std::int64_t, std::int64_t> new_leases;
    /// Whether a page has replaced all earlier leases, so that differences suffice.
    bool leases_replaced = false;
  };

  bool continues(const troupepb::Position& after, const troupepb::Position& now);
  std::optional<std::int64_t> count_keys(std::int64_t revision);
  std::set<std::int64_t> add_grants(page& out);
  void end_leases(const std::set<std::int64_t>& listed, troupepb::Change& out);

  // These return false for a gap.
  bool seek(std::int64_t revision);
  bool fill(page& out);
  bool receive();
  bool add_revision(page& out);
  bool add_compaction(troupepb::Change& out);

  context& it_;
  const bool with_leases_;
  client client_;
  std::atomic<bool> canceled_ = false;
  cursor at_;
};

} // namespace troupe::ctl
