#include "actors/relay/feed/upstream_events.hpp"

#include "actors/watch/events/event_encoding.hpp"

#include <string>
#include <utility>

namespace troupe::relays {

namespace {

/// Allocators add a header, or round up to size classes that are up to a quarter apart.
std::size_t allocation_of(std::size_t bytes) {
  return bytes + bytes / 8 + 16;
}

std::size_t heap_of(const mvcc::key_value& kv) {
  const auto of = [](const std::string& text) {
    return text.capacity() > std::string{}.capacity() ? allocation_of(text.capacity()) : 0;
  };
  return of(kv.key) + of(kv.value);
}

std::size_t heap_of(const blob& bytes) {
  constexpr std::size_t shared_string_bytes = 64;
  return shared_string_bytes + allocation_of(bytes.size());
}

mvcc::key_value take_entry(kv::entry& x) {
  return {std::move(x.key), std::move(x.value), x.create_revision,
          x.mod_revision,   x.version,          x.lease};
}

} // namespace

mvcc::key_value take_key_value(mvccpb::KeyValue& kv) {
  return {.key = std::move(*kv.mutable_key()),
          .value = std::move(*kv.mutable_value()),
          .create_revision = kv.create_revision(),
          .mod_revision = kv.mod_revision(),
          .version = kv.version(),
          .lease = lease_id{kv.lease()}};
}

event_list take_events(clients::wire::watch_response& response) {
  event_list result;
  result.reserve(response.events.size());
  for (auto& source : response.events) {
    auto& event = result.emplace_back();
    auto& change = event.change;
    if (source.deleted)
      change.kind = mvcc::event::type::deletion;
    change.kv = take_entry(source.current);
    change.at.main = change.kv.mod_revision;
    event.encoded_with_previous = event.encoded = watch::encode_event(change);
    if (source.previous) {
      event.previous = take_entry(*source.previous);
      event.encoded_with_previous = watch::encode_event(change, &*event.previous);
    }
  }
  number_events(result);
  return result;
}

void number_events(event_list& events) {
  revision before;
  for (auto& event : events) {
    auto& at = event.change.at;
    at.sub = at.main == before.main ? before.sub + 1 : 0;
    before = at;
  }
}

std::size_t footprint_of(const watch::batch_event& event) {
  // The integer is the event's entry in the key index of its block.
  auto bytes = allocation_of(sizeof(event) + sizeof(std::uint32_t)) + heap_of(event.change.kv)
               + heap_of(event.encoded);
  if (event.previous)
    bytes += heap_of(*event.previous) + heap_of(event.encoded_with_previous);
  return bytes;
}

} // namespace troupe::relays
