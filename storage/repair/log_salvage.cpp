#include "storage/repair/log_salvage.hpp"

#include "storage/fs/read_only_file_system.hpp"
#include "storage/raft_log/batch_search.hpp"
#include "storage/raft_log/raft_log_segment.hpp"
#include "storage/repair/file_check.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <ranges>
#include <utility>

namespace troupe::storage {

namespace {

/// Shows zeros for the blocks that the disk cannot read.
class padded_file final : public file {
public:
  explicit padded_file(std::unique_ptr<file> content) : content_(std::move(content)) {}

  std::size_t read(std::uint64_t offset, std::span<std::byte> bytes) const override {
    bytes = bytes.first(std::min<std::uint64_t>(bytes.size(), size_ - std::min(offset, size_)));
    for (auto rest = bytes; !rest.empty();) {
      const auto part = rest.first(std::min(rest.size(), block_bytes - (offset % block_bytes)));
      try {
        content_->read(offset, part);
      } catch (const storage_error&) {
        std::ranges::fill(part, std::byte{});
        unreadable_end_ = std::max(unreadable_end_, offset + part.size());
      }
      offset += part.size();
      rest = rest.subspan(part.size());
    }
    return bytes.size();
  }

  void write_durable(std::uint64_t offset, std::span<const std::byte> bytes) override {
    content_->write_durable(offset, bytes);
  }

  std::uint64_t size() const override {
    return size_;
  }

  /// The end of the last block that a read has found unreadable; 0 without one.
  std::uint64_t unreadable_end() const {
    return unreadable_end_;
  }

private:
  mutable std::uint64_t unreadable_end_ = 0;
  const std::unique_ptr<file> content_;
  const std::uint64_t size_ = content_->size();
};

/// Adds a segment's batches. A misplaced block can put them out of order.
void read_batches(const std::string& path, log_index applied,
                  std::map<batch_number, batch_remains>& batches, salvaged_log& log) {
  const padded_file segment{read_only_file_system{}.open(path, open_mode::existing)};
  const auto number = parse_segment_file_name(std::filesystem::path{path}.filename().string());
  record_stamp stamp;
  if (const auto header = number ? read_segment_header(segment, path, *number) : std::nullopt) {
    stamp = {header->cluster, header->member, record_seed(*number, header->salt)};
    log.cluster = header->cluster;
    log.last = std::max(log.last, header->before);
  } else {
    std::array<std::byte, batch_record_bytes> first{};
    segment.read(first_batch_offset, first);
    stamp = infer_stamp(first);
    if (!decode_batch_frame(first, stamp)) {
      log.may_lack_end |= !all_zero(first) || segment.unreadable_end() > 0;
      return;
    }
  }
  std::uint64_t from = 0;
  while (auto found = find_batch(segment, stamp, {}, from)) {
    from = found->end;
    for (auto& one : found->entries)
      if (one.id.index <= applied)
        one.payload = {};
    log.last = std::max(log.last, found->last());
    if (auto& known = batches[found->number]; known.entries.size() <= found->entries.size())
      known = std::move(*found);
  }
  log.may_lack_end = segment.unreadable_end() > from;
}

void append(entry next, salvaged_log& log) {
  auto& entries = log.entries;
  const auto same = entries.find(next.id.index);
  // A lone member may have written the entry again, as an empty one.
  if (same != entries.end() && same->second.id == next.id) {
    same->second = std::move(next);
    return;
  }
  entries.erase(entries.lower_bound(next.id.index), entries.end());
  // A new leader may have replaced uncommitted entries in the records that are missing.
  if (const auto last = entries.empty() ? entry_id{} : entries.rbegin()->second.id;
      last.index + 1 < next.id.index && last.term != next.id.term)
    entries.erase(entries.upper_bound(log.commit), entries.end());
  entries.emplace(next.id.index, std::move(next));
}

} // namespace

salvaged_log read_salvageable(const std::string& directory, log_index applied) {
  salvaged_log log;
  std::map<batch_number, batch_remains> batches;
  for (const auto& segment : segment_files(directory))
    read_batches(segment.path, applied, batches, log);
  for (auto& [number, batch] : batches) {
    for (auto& next : batch.entries)
      append(std::move(next), log);
    if (batch.state && !log.entries.empty() && log.entries.rbegin()->second.id == batch.last())
      log.commit = std::max(log.commit, batch.state->commit);
  }
  return log;
}

salvaged_log join_logs(std::vector<salvaged_log> logs) {
  std::ranges::sort(logs, std::greater{}, &salvaged_log::last);
  auto result = std::move(logs.at(0));
  for (auto& other : logs | std::views::drop(1)) {
    bool matches = false;
    for (auto& [index, theirs] : other.entries | std::views::reverse) {
      // A term has one leader, so its entries never conflict.
      const auto ours = result.entries.lower_bound(index);
      const auto next = ours == result.entries.end() ? result.last : ours->second.id;
      matches |= index <= other.commit || (index <= next.index && theirs.id.term == next.term);
      if (matches)
        result.entries.try_emplace(index, std::move(theirs));
    }
  }
  return result;
}

} // namespace troupe::storage
