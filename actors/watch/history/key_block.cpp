#include "actors/watch/history/key_block.hpp"

#include <algorithm>
#include <numeric>
#include <utility>

namespace troupe::watch {

namespace {

std::size_t memory_of(const batch_event& event) {
  auto bytes = sizeof(event) + event.change.kv.key.size() + event.change.kv.value.size()
               + event.encoded.size() + event.encoded_with_previous.size();
  if (event.previous)
    bytes += event.previous->key.size() + event.previous->value.size();
  return bytes;
}

} // namespace

void key_block::add(revision at, const mvcc::event_record& record) {
  entries_.push_back({.at = at,
                      .offset = text_.size(),
                      .key_size = static_cast<std::uint32_t>(record.key.size()),
                      .replaced_size = static_cast<std::uint32_t>(record.replaced.size()),
                      .kind = record.kind});
  text_.append(record.key).append(record.replaced);
}

void key_block::build_index() {
  entries_.shrink_to_fit();
  text_.shrink_to_fit();
  by_key_.resize(entries_.size());
  std::iota(by_key_.begin(), by_key_.end(), 0U);
  std::ranges::stable_sort(by_key_, {}, [this](std::uint32_t i) { return record_of(i).key; });
  for (std::uint32_t rank = 0; rank < by_key_.size(); ++rank)
    entries_[by_key_[rank]].rank = rank;
}

void key_block::visit(const watch_interest& interest, std::int64_t first,
                      const std::function<bool(std::uint32_t)>& show) const {
  const auto find = [this](std::string_view key) {
    return std::ranges::lower_bound(by_key_, key, {},
                                    [this](std::uint32_t i) { return record_of(i).key; });
  };
  const auto from = find(interest.keys.begin);
  const auto to = interest.keys.end ? find(*interest.keys.end) : by_key_.end();
  if (from >= to)
    return;
  const auto [lowest, highest] = std::ranges::minmax(std::ranges::subrange{from, to});
  const auto end = entries_.begin() + highest + 1;
  auto next = std::ranges::lower_bound(entries_.begin() + lowest, end, first, {},
                                       [](const entry& x) { return x.at.main; });
  for (; next != end; ++next) {
    const auto sorted = by_key_.begin() + next->rank;
    const bool is_deletion = next->kind == mvcc::event_record::type::deletion;
    if (from <= sorted && sorted < to && (is_deletion ? interest.deletions : interest.puts)
        && !show(*sorted))
      return;
  }
}

std::vector<std::uint32_t> key_block::final_puts(const mvcc::key_range& keys, std::int64_t first,
                                                 std::int64_t last) const {
  std::vector<std::uint32_t> result;
  for (auto i = by_key_.begin(); i != by_key_.end(); ++i) {
    const auto record = record_of(*i);
    const auto main = entries_[*i].at.main;
    if (keys.contains(record.key) && record.kind != mvcc::event_record::type::deletion
        && first <= main && main <= last
        && (i + 1 == by_key_.end() || record_of(i[1]).key != record.key))
      result.push_back(*i);
  }
  return result;
}

mvcc::event_record key_block::record_of(std::uint32_t position) const {
  const auto& x = entries_[position];
  const auto* key = text_.data() + x.offset;
  return {x.kind, {key, x.key_size}, {key + x.key_size, x.replaced_size}};
}

const batch_event* key_block::find_value(std::uint32_t position) const {
  const auto found = values_.find(position);
  return found == values_.end() ? nullptr : &found->second;
}

const batch_event* key_block::find_value_before(std::uint32_t position) const {
  const auto rank = entries_[position].rank;
  const auto* before = rank == 0 ? nullptr : find_value(by_key_[rank - 1]);
  return before != nullptr && before->change.kv.key == record_of(position).key ? before : nullptr;
}

const batch_event& key_block::store_value(std::uint32_t position, batch_event event) {
  if (const auto* replaced = find_value(position))
    value_bytes_ -= memory_of(*replaced);
  value_bytes_ += memory_of(event);
  return values_.insert_or_assign(position, std::move(event)).first->second;
}

const blob* key_block::find_encoding(std::uint32_t position) const {
  return encodings_.empty() || encodings_[position].empty() ? nullptr : &encodings_[position];
}

void key_block::store_encoding(std::uint32_t position, blob encoded) {
  constexpr std::size_t owner_bytes = 48;
  encodings_.resize(entries_.size());
  value_bytes_ += encoded.size() + owner_bytes;
  encodings_[position] = std::move(encoded);
}

void key_block::drop_values() {
  encodings_ = std::vector<blob>{};
  values_.clear();
  value_bytes_ = 0;
}

std::size_t key_block::bytes() const {
  return (2 * sizeof(*this)) + (entries_.size() * (sizeof(entry) + sizeof(std::uint32_t)))
         + (encodings_.size() * sizeof(blob)) + text_.size() + value_bytes_;
}

} // namespace troupe::watch
