#include "storage/v2/history.hpp"

namespace troupe::v2 {

history_writer::history_writer(mvcc::store& store, std::size_t max_bytes)
    : store_(store), max_bytes_(max_bytes), indexes_(read_indexes(store)) {
  for (auto index = indexes_.oldest; index <= indexes_.newest; ++index)
    bytes_ += sizes_.emplace_back(read_event_record(store, index).size());
}

std::size_t history_writer::append(const Event& event) {
  event.SerializeToString(&record_);
  while (!sizes_.empty()
         && (sizes_.size() == history_events || bytes_ + record_.size() > max_bytes_)) {
    // In a full ring the new event overwrites the oldest.
    if (sizes_.size() < history_events)
      store_.erase(storage::family::v2, history_key(indexes_.oldest));
    ++indexes_.oldest;
    bytes_ -= sizes_.front();
    sizes_.pop_front();
  }
  bytes_ += sizes_.emplace_back(record_.size());
  store_.put(storage::family::v2, history_key(++indexes_.newest), record_);
  store_.put(storage::family::v2, index_key, encode_indexes(indexes_));
  return record_.size();
}

void history_writer::skip_to(std::uint64_t index) {
  for (auto each = indexes_.oldest; each <= indexes_.newest; ++each)
    store_.erase(storage::family::v2, history_key(each));
  sizes_.clear();
  bytes_ = 0;
  indexes_ = {.oldest = index + 1, .newest = index};
  store_.put(storage::family::v2, index_key, encode_indexes(indexes_));
}

} // namespace troupe::v2
