#include "apps/troupectl/changes/hidden_key.hpp"

#include "apps/troupectl/changes/etcd_queries.hpp"
#include "apps/troupectl/connection/blocking_watch.hpp"
#include "storage/backup/sha256.hpp"

namespace troupe::ctl {

namespace {

/// Returns the last event of `revision`, or nothing if etcd no longer has the revision's events.
std::optional<mvccpb::Event> last_event_at(client& from, std::int64_t revision) {
  // Older releases lose the deletions at the compaction revision.
  if (read_compact_revision(from, 0) >= revision)
    return std::nullopt;
  pb::WatchCreateRequest request;
  request.set_key(std::string(1, '\0'));
  request.set_range_end(request.key());
  request.set_start_revision(revision);
  blocking_watch watch{from, request};
  pb::WatchResponse response;
  while (response.events().empty()) {
    if (!watch.wait(from.options().command_timeout) || !watch.next(response))
      throw call_failed(status_deadline_exceeded,
                        "the watch did not deliver revision " + std::to_string(revision));
    if (response.compact_revision() != 0)
      return std::nullopt;
    if (response.canceled())
      throw call_failed(status_permission_denied, cancel_reason(response));
  }
  std::optional<mvccpb::Event> last;
  for (const auto& event : response.events())
    if (event.kv().mod_revision() == revision)
      last = event;
  return last;
}

} // namespace

// A longer digest would confirm a guess of the key and its value.
void hide_last_key(troupepb::Position& position) {
  if (position.last_key().empty())
    return;
  backup::sha256 hash;
  hash.add(std::to_string(position.last_key_hash()) + ' ' + position.last_key());
  std::uint64_t digest = 1; // 0 means unknown
  for (const unsigned char byte : hash.digest().substr(0, 2))
    digest = digest << 8 | byte;
  position.clear_last_key();
  position.set_last_key_hash(digest);
}

bool recover_last_key(client& from, troupepb::Position& position) {
  if (!position.last_key().empty() || position.last_key_hash() == 0)
    return true;
  const auto digest = position.last_key_hash();
  position.clear_last_key_hash();
  const auto event = last_event_at(from, position.revision());
  if (!event)
    return true;
  position.set_last_key(event->kv().key());
  position.set_last_key_hash(event->type() == mvccpb::Event::PUT ? pair_hash(event->kv()) : 0);
  auto hidden = position;
  hide_last_key(hidden);
  return hidden.last_key_hash() == digest;
}

} // namespace troupe::ctl
