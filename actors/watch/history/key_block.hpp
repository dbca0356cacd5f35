#pragma once

#include "actors/watch/event_batch.hpp"
#include "actors/watch/watch_interest.hpp"
#include "storage/mvcc/record.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <unordered_map>
#include <vector>

namespace troupe::watch {

/// The keys of all events of consecutive revisions, indexed by key. It has values only for the
/// events that a watcher has read. An event is named by its position in the block.
class key_block {
public:
  /// Appends an event. Call `build_index` after the last one.
  void add(revision at, const mvcc::event_record& record);
  void build_index();

  /// Shows the events of `interest` from revision `first` on, in order, until `show` returns false.
  void visit(const watch_interest& interest, std::int64_t first,
             const std::function<bool(std::uint32_t position)>& show) const;

  /// Returns the puts of `keys` from revision `first` to `last` that no later event of the block
  /// replaces, ordered by key.
  std::vector<std::uint32_t> final_puts(const mvcc::key_range& keys, std::int64_t first,
                                        std::int64_t last) const;

  revision revision_of(std::uint32_t position) const {
    return entries_[position].at;
  }

  /// @pre the block is not empty.
  revision last_revision() const {
    return entries_.back().at;
  }

  mvcc::event_record record_of(std::uint32_t position) const;

  /// Returns the event with its value, or null if it has not been stored.
  const batch_event* find_value(std::uint32_t position) const;
  /// The same for the previous event of the same key.
  const batch_event* find_value_before(std::uint32_t position) const;
  const batch_event& store_value(std::uint32_t position, batch_event event);
  /// The same for the encoding of a put alone, which takes a third of the memory.
  const blob* find_encoding(std::uint32_t position) const;
  void store_encoding(std::uint32_t position, blob encoded);
  void drop_values();

  std::size_t bytes() const;

private:
  struct entry {
    revision at;
    /// Of the key in `text_`. The record's `replaced` follows it.
    std::size_t offset = 0;
    std::uint32_t key_size = 0;
    std::uint32_t replaced_size = 0;
    /// The position in `by_key_`.
    std::uint32_t rank = 0;
    mvcc::event_record::type kind = {};
  };

  std::vector<entry> entries_;
  std::string text_;
  /// Positions, ordered by key and then by revision.
  std::vector<std::uint32_t> by_key_;
  std::unordered_map<std::uint32_t, batch_event> values_;
  /// By position; empty if none is stored.
  std::vector<blob> encodings_;
  std::size_t value_bytes_ = 0;
};

} // namespace troupe::watch
