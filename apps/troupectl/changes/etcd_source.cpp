#include "apps/troupectl/changes/etcd_source.hpp"

#include "apps/troupectl/changes/etcd_queries.hpp"
#include "apps/troupectl/changes/hidden_key.hpp"
#include "apps/troupectl/connection/key_request.hpp"
#include "apps/troupectl/transfer/snapshot_download.hpp"
#include "storage/backup/backup_file.hpp"
#include "storage/changes/replayer.hpp"
#include "storage/etcd/database.hpp"
#include "storage/etcd/import.hpp"
#include "storage/mvcc/digest.hpp"

#include <algorithm>

namespace troupe::ctl {

namespace {

template <class Request>
Request for_all_keys() {
  Request request;
  request.set_key(std::string(1, '\0'));
  request.set_range_end(request.key());
  return request;
}

troupepb::Position position_of_etcd_file(const std::string& path) {
  const etcd::database file{path};
  const etcd::progress_callback silent;
  etcd::progress_meter meter{silent, etcd::phase::scan, file.pages().bytes()};
  etcd::database::key_cursor records{file, meter};
  troupepb::Position position;
  position.set_revision(std::max<std::int64_t>(file.compacted(), 1));
  for (etcd::key_record record; records.next(record);) {
    if (record.at.main < position.revision())
      continue;
    position.set_revision(record.at.main);
    position.mutable_last_key()->assign(record.kv.key);
    position.set_last_key_hash(record.kind == etcd::key_record::type::put ? mvcc::hash_of(record.kv)
                                                                          : 0);
  }
  return position;
}

} // namespace

etcd_source::etcd_source(context& it, bool with_leases)
    : it_(it), with_leases_(with_leases), client_(timed_by_progress(it.connection())) {}

troupepb::Position etcd_source::current() {
  const auto header = catch_up(client_);
  troupepb::Position position;
  position.set_cluster_id(header.cluster_id());
  position.set_revision(header.revision());
  return position;
}

troupepb::Position etcd_source::take_base(const std::string& path) {
  const auto cluster = current().cluster_id();
  save_snapshot(it_, client_, path);
  troupepb::Position position;
  if (etcd::is_etcd_file(path))
    position = position_of_etcd_file(path);
  else
    position.set_revision(
      troupe::backup::backup_reader{path, troupe::backup::open_file(path).from}.about().revision);
  position.set_cluster_id(cluster);
  return position;
}

troupepb::ChangesResponse etcd_source::read(const troupepb::Position& after, std::int64_t) {
  const auto now = current();
  page out;
  out.set_current_revision(now.revision());
  *out.mutable_next() = after;
  const bool same_history = continues(after, now) && recover_last_key(client_, *out.mutable_next());
  try {
    if (same_history && seek(after.revision()) && fill(out))
      return out;
  } catch (const call_failed&) {
    at_ = {};
    throw;
  }
  at_ = {};
  out.set_outcome(same_history ? page::GAP : page::DIVERGED);
  out.clear_changes();
  *out.mutable_next() = now;
  return out;
}

void etcd_source::cancel() {
  canceled_ = true;
  client_.cancel();
}

// A restored etcd keeps its cluster ID, and may have passed the old revision again.
bool etcd_source::continues(const troupepb::Position& after, const troupepb::Position& now) {
  if (after.cluster_id() != now.cluster_id() || after.revision() > now.revision())
    return false;
  if (after.last_key().empty())
    return true;
  const auto found =
    range_unless_compacted(client_, key_request(after.last_key(), after.revision()));
  return !found || (found->kvs().empty() ? 0 : pair_hash(found->kvs(0))) == after.last_key_hash();
}

std::optional<std::int64_t> etcd_source::count_keys(std::int64_t revision) {
  auto request = for_all_keys<pb::RangeRequest>();
  request.set_count_only(true);
  request.set_revision(revision);
  const auto response = range_unless_compacted(client_, request);
  return response ? std::optional{response->count()} : std::nullopt;
}

bool etcd_source::seek(std::int64_t revision) {
  // Between pages, events wait here. With more, the watch falls behind in etcd's history.
  constexpr std::size_t max_queued_bytes = 16 << 20;
  if (at_.watch != nullptr && at_.revision == revision)
    return true;
  at_ = {};
  auto request = for_all_keys<pb::WatchCreateRequest>();
  request.set_start_revision(revision + 1);
  at_.watch = std::make_unique<blocking_watch>(client_, request, nullptr, max_queued_bytes);
  const auto keys = count_keys(revision);
  at_.keys = keys.value_or(0);
  at_.revision = at_.counted_revision = revision;
  return keys.has_value();
}

// Grants precede the page's events and the ends of leases follow them, so that a key has its lease
// at every revision.
bool etcd_source::fill(page& out) {
  constexpr std::size_t page_bytes = 1 << 20;
  const auto listed = with_leases_ ? add_grants(out) : std::set<std::int64_t>{};
  for (std::size_t bytes = 0; at_.revision < out.current_revision();) {
    if (bytes >= page_bytes) {
      out.set_more(true);
      return true;
    }
    if (!receive() || !add_revision(out))
      return false;
    bytes += out.changes().rbegin()->ByteSizeLong();
  }
  troupepb::Change last;
  if (with_leases_)
    end_leases(listed, last);
  if (!add_compaction(last))
    return false;
  if (last.ByteSizeLong() > 0) {
    last.set_revision(at_.revision);
    *out.add_changes() = std::move(last);
  }
  return true;
}

bool etcd_source::receive() {
  using namespace std::chrono_literals;
  const auto started = std::chrono::steady_clock::now();
  const auto& options = client_.options();
  while (at_.consumed == at_.response.events_size()) {
    if (canceled_)
      throw call_failed(status_canceled, "CANCELLED");
    if (!at_.watch->wait(100ms)) {
      if (std::chrono::steady_clock::now()
          < std::max(started, options.progress->last()) + 3 * options.command_timeout)
        continue;
      throw call_failed(status_deadline_exceeded,
                        "the watch did not deliver revision " + std::to_string(at_.revision + 1));
    }
    at_.consumed = 0;
    if (!at_.watch->next(at_.response) || at_.response.compact_revision() != 0)
      return false;
    if (at_.response.canceled())
      throw call_failed(status_permission_denied, cancel_reason(at_.response));
  }
  return true;
}

bool etcd_source::add_revision(page& out) {
  auto& events = *at_.response.mutable_events();
  auto& change = *out.add_changes();
  change.set_revision(++at_.revision);
  while (at_.consumed < events.size() && events[at_.consumed].kv().mod_revision() == at_.revision) {
    auto& event = events[at_.consumed++];
    if (event.type() == mvccpb::Event::DELETE)
      --at_.keys;
    else if (event.kv().version() == 1)
      ++at_.keys;
    *change.add_events() = std::move(event);
  }
  if (change.events().empty())
    return false;
  const auto& last = *change.events().rbegin();
  auto& next = *out.mutable_next();
  next.set_revision(at_.revision);
  next.set_last_key(last.kv().key());
  next.set_last_key_hash(last.type() == mvccpb::Event::PUT ? pair_hash(last.kv()) : 0);
  return true;
}

// If the compaction has already passed this page, a later page reports and checks it.
bool etcd_source::add_compaction(troupepb::Change& out) {
  const auto compacted = read_compact_revision(client_, at_.compact_revision);
  if (compacted == at_.compact_revision || compacted > at_.revision)
    return true;
  if (compacted > at_.counted_revision) {
    const auto keys = count_keys(at_.revision);
    if (!keys)
      return true;
    if (*keys != at_.keys)
      return false;
    at_.counted_revision = at_.revision;
  }
  at_.compact_revision = compacted;
  out.set_compact_revision(compacted);
  return true;
}

/// Returns the IDs of all leases.
std::set<std::int64_t> etcd_source::add_grants(page& out) {
  const auto response = client_.call(pb::LeaseLeasesRequest{});
  // The page must reach the deletions of the leases that are no longer listed.
  out.set_current_revision(std::max(out.current_revision(), response.header().revision()));
  std::set<std::int64_t> listed;
  std::vector<std::int64_t> added;
  for (const auto& lease : response.leases()) {
    listed.insert(lease.id());
    if (!at_.leases.contains(lease.id()))
      added.push_back(lease.id());
  }
  troupepb::Change change;
  change.set_revision(at_.revision);
  for (const auto& [id, ttl_seconds] : read_granted_ttls(client_, added)) {
    at_.leases.insert(id);
    at_.new_leases[id] = ttl_seconds;
    *change.add_records() = changes::lease_granted(lease_id{id}, ttl_seconds);
  }
  if (!change.records().empty())
    *out.add_changes() = std::move(change);
  return listed;
}

void etcd_source::end_leases(const std::set<std::int64_t>& listed, troupepb::Change& out) {
  // A new cursor does not know the leases of the base or of earlier pages.
  if (!std::exchange(at_.leases_replaced, true))
    out.add_cleared(troupepb::RecordWrite::LEASE);
  // The grants are repeated, also for a base that lies within the page.
  for (const auto& [id, ttl_seconds] : std::exchange(at_.new_leases, {}))
    *out.add_records() = changes::lease_granted(lease_id{id}, ttl_seconds);
  for (const auto id : at_.leases)
    if (!listed.contains(id))
      *out.add_records() = changes::lease_ended(lease_id{id});
  std::erase_if(at_.leases, [&](std::int64_t id) { return !listed.contains(id); });
}

std::unique_ptr<change_source> open_etcd_source(context& it) {
  return std::make_unique<etcd_source>(it, true);
}

} // namespace troupe::ctl
