#pragma once

#include "messages/v2.hpp"
#include "storage/mvcc/store.hpp"
#include "storage/v2/history.hpp"
#include "storage/v2/records.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::v2 {

/// Bounds the work and memory of one log entry. Results depend on these values, so only tests may
/// use others than the defaults.
struct tree_limits {
  /// The descendants of a directory that one event may remove, and the bytes of their paths.
  std::size_t removed_nodes = 1'000'000;
  std::size_t removed_path_bytes = std::size_t{64} << 20;
  /// An expiry entry ends after the event that reaches this many nodes, or bytes of events.
  std::size_t expiry_nodes = 10'000;
  std::size_t expiry_bytes = std::size_t{16} << 20;
  /// The size of the encoded events in the history.
  std::size_t history_bytes = std::size_t{16} << 20;
};

/// Applies v2 log entries to the store's open batch. Deterministic: time comes only from the
/// entries. Used by the store's writer thread.
class tree {
public:
  /// @param store outlives the tree, which is the only writer of its `v2` family.
  explicit tree(mvcc::store& store, tree_limits limits = {});

  /// Executes a write, and leaves the Raft fields of the result unset. A write that fails changes
  /// nothing. @pre is_write(request).
  Result apply(const Request& request);

  /// Removes nodes that expire at `now` or earlier, oldest first, up to the limits of one entry.
  void expire(std::int64_t now);

  history_writer& history() {
    return history_;
  }

  /// Ends a batch. Returns its changes, or null if it had no v2 entry.
  std::shared_ptr<const applied_changes> take_changes();

  /// Estimates the memory that the changes since `take_changes` hold.
  std::size_t pending_bytes() const {
    return pending_bytes_;
  }

  /// The earliest expiration time as of the last `take_changes`; 0 if no node has a TTL.
  std::int64_t next_expiration() const {
    return next_expiration_;
  }

  /// Whether the last `expire` stopped at a limit with nodes still due.
  bool has_expiry_backlog() const {
    return backlog_;
  }

private:
  /// The descendants of a directory, each after its own descendants.
  struct descendants {
    std::vector<std::string> paths;
    std::vector<std::int64_t> expirations;
    std::size_t path_bytes = 0;
  };

  failure execute(const Request& request, change& out);
  failure create(const Request& request, std::string_view path, Event& event);
  failure update(const Request& request, std::string_view path, Event& event);
  failure remove(const Request& request, std::string_view path, change& out);
  outcome_counts& counts_of(Request::Op op);

  /// Expires the node of one record of the expiration index. @returns the nodes removed.
  std::size_t expire_node(const std::string& key, bool oversized);
  void record_expiry(std::string_view path, descendants below);

  /// Collects up to `max_nodes` descendants. Returns false if there are more.
  bool collect(std::string_view directory, std::size_t max_nodes, descendants& found) const;
  /// Removes `out.event.prev_node` with its descendants, and completes the event.
  void erase_tree(descendants below, change& out);
  void put_node(const Node& node);
  void erase_node(std::string_view path, std::int64_t expiration);
  /// Updates the expiration index for a node. A time of 0 means no TTL.
  void move_expiration(std::string_view path, std::int64_t from, std::int64_t to);
  /// Moves `expirations_from_` to the first record of the expiration index. Returns false if there
  /// is none. @param value receives the record's value.
  bool seek_expiration(std::string& value);
  void refresh_next_expiration();
  void record(change done);

  mvcc::store& store_;
  tree_limits limits_;
  history_writer history_;
  write_counts counts_;

  /// No key of the expiration index is below it. Seeks start here, past RocksDB's tombstones.
  std::string expirations_from_{expiration_prefix};
  /// The first key of the expiration index may have changed since `next_expiration_` was set.
  bool expirations_changed_ = true;
  std::int64_t next_expiration_ = 0;
  bool backlog_ = false;

  // The current batch.
  bool has_entries_ = false;
  std::vector<change> changes_;
  std::size_t pending_bytes_ = 0;
};

} // namespace troupe::v2
