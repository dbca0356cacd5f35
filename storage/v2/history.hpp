#pragma once

#include "storage/mvcc/store.hpp"
#include "storage/v2/records.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>

namespace troupe::v2 {

/// Writes the v2 index and the ring of the most recent events into the store's open batch.
class history_writer {
public:
  /// @param store outlives the writer.
  /// @param max_bytes the oldest events are dropped beyond this size, except for the newest one.
  /// Otherwise deleted values could keep a full store from getting below its quota.
  history_writer(mvcc::store& store, std::size_t max_bytes);

  /// The index of the newest event; 0 before the first.
  std::uint64_t index() const {
    return indexes_.newest;
  }

  /// Stores the event with index `index() + 1`. @returns its size in bytes.
  std::size_t append(const Event& event);

  /// Drops all events, and continues after `index`. @pre index >= this->index().
  void skip_to(std::uint64_t index);

private:
  mvcc::store& store_;
  std::size_t max_bytes_;
  index_range indexes_;
  /// Of the stored events, oldest first.
  std::deque<std::size_t> sizes_;
  std::size_t bytes_ = 0;
  std::string record_;
};

/// Returns the record of an event. @pre the index record of `source` covers `index`.
/// @throws storage_error data_damaged if it is missing.
template <class Source>
std::string read_event_record(const Source& source, std::uint64_t index) {
  std::string record;
  if (!source.get(storage::family::v2, history_key(index), record))
    throw storage::storage_error{errc::data_damaged, "the database is corrupt: v2 event "
                                                       + std::to_string(index) + " is missing"};
  return record;
}

} // namespace troupe::v2
