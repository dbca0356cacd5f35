#pragma once

#include "storage/v2/queries.hpp"
#include "storage/v2/tree.hpp"
#include "test/storage/engine_machine.hpp"
#include "test/support/text_message.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

namespace troupe::v2 {

/// Expiration times in the tests are this time, in the year 2001, plus a small number.
inline constexpr std::int64_t epoch = 1'000'000'000'000'000'000;

inline std::string expiring(std::int64_t at) {
  return " expiration: " + std::to_string(epoch + at);
}

/// Renders a node as `key=value created/modified @expiration [children]`; a directory ends in '/'.
inline std::string text_of(const Node& node) {
  auto text = node.key() + (node.dir() ? "/" : "") + (node.has_value() ? "=" + node.value() : "")
              + " " + std::to_string(node.created_index()) + "/"
              + std::to_string(node.modified_index());
  if (node.expiration() != 0)
    text += " @" + std::to_string(node.expiration() - epoch);
  for (const auto& child : node.nodes())
    text += " [" + text_of(child) + "]";
  return text;
}

inline std::string text_of(const Event& event) {
  return Event::Action_Name(event.action()) + " " + text_of(event.node())
         + (event.has_prev_node() ? " was " + text_of(event.prev_node()) : "")
         + (event.refresh() ? " refresh" : "");
}

inline std::string text_of(const Result& result) {
  if (result.error() != Result::NONE)
    return std::to_string(result.error()) + " " + result.cause();
  return result.has_event() ? text_of(result.event()) : "none";
}

/// A v2 tree that can be reopened. Requests are in protobuf's text format.
struct tree_member {
  explicit tree_member(tree_limits limits = {},
                       storage::engine_kind kind = storage::engine_kind::memory)
      : limits(limits), machine(storage::make_machine(kind)) {
    reopen();
  }

  void reopen() {
    keys.reset();
    store.reset();
    engine.reset();
    engine = machine->open("store");
    store = std::make_unique<mvcc::store>(*engine);
    keys = std::make_unique<tree>(*store, limits);
  }

  /// Writes to the open batch.
  std::string write(const std::string& request) const {
    return text_of(keys->apply(test::parse<Request>(request)));
  }

  std::shared_ptr<const applied_changes> commit() const {
    store->commit({{1}, store->applied().index + 1});
    return keys->take_changes();
  }

  std::string read(const std::string& request, listing_limit limit = {}) const {
    commit();
    const auto result = query(*engine->snapshot(), test::parse<Request>(request), limit);
    return result ? text_of(*result) : "too large";
  }

  /// Applies one expiry entry as a batch of its own, and returns its events.
  std::vector<std::string> expire(std::int64_t at) const {
    commit();
    keys->expire(epoch + at);
    std::vector<std::string> events;
    const auto applied = commit();
    for (const auto& done : applied->changes)
      events.push_back(text_of(done.event));
    return events;
  }

  tree_limits limits;
  std::unique_ptr<storage::engine_machine> machine;
  std::unique_ptr<storage::engine> engine;
  std::unique_ptr<mvcc::store> store;
  std::unique_ptr<tree> keys;
};

} // namespace troupe::v2
