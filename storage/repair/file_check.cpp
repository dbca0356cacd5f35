#include "storage/repair/file_check.hpp"

#include "storage/fs/crc32c.hpp"
#include "storage/fs/read_only_file_system.hpp"
#include "storage/raft_log/batch_search.hpp"
#include "storage/raft_log/raft_log_segment.hpp"
#include "storage/repair/rocksdb_files.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <filesystem>
#include <memory>
#include <optional>
#include <span>
#include <utility>

namespace troupe::storage {

namespace {

[[noreturn]] void fail_check(const std::string& path, const std::string& what) {
  throw storage_error{errc::data_damaged, path + " is damaged: " + what};
}

std::shared_ptr<file> open_uncached(const std::string& path) {
  return read_only_file_system{}.open(path, open_mode::existing);
}

std::optional<segment_number> segment_number_of(const std::filesystem::path& path) {
  return parse_segment_file_name(path.filename().string());
}

class checksum_check {
public:
  checksum_check(stored_file expected, std::shared_ptr<file> content)
      : expected_(std::move(expected)), content_(std::move(content)) {}

  bool operator()(std::int64_t& budget) {
    std::vector<std::byte> piece(std::min<std::uint64_t>(expected_.bytes, 256 << 10));
    for (; offset_ < expected_.bytes; offset_ += piece.size()) {
      if (budget <= 0)
        return false;
      const auto count = content_->read(offset_, piece);
      checksum_ = crc32c(std::span{piece}.first(count), checksum_);
      budget -= static_cast<std::int64_t>(count);
    }
    if (checksum_ != expected_.checksum)
      fail_check(expected_.path, "its checksum differs from the one recorded when it was written");
    return true;
  }

private:
  stored_file expected_;
  std::shared_ptr<file> content_;
  std::uint64_t offset_ = 0;
  std::uint32_t checksum_ = 0;
};

/// Follows the chain of batches. The last batch of the log is left out: it may be a torn write.
class segment_check {
public:
  segment_check(std::string path, segment_number number) : path_(std::move(path)) {
    const auto next = segment_path(std::filesystem::path{path_}.parent_path(), number + 1);
    if (std::error_code missing; std::filesystem::exists(next, missing))
      next_ = read_segment_header(*open_uncached(next), next, number + 1);
    const auto header = read_segment_header(*content_, path_, number);
    // A file for the next segment has no header yet.
    const auto previous = segment_path(next.parent_path(), number - 1);
    if (std::error_code missing; !header && (next_ || !std::filesystem::exists(previous, missing)))
      fail_check(path_, "the segment header is unreadable");
    if (header) {
      stamp_ = {header->cluster, header->member, record_seed(number, header->salt)};
      newest_ = header->number;
    }
  }

  bool operator()(std::int64_t& budget) {
    for (std::vector<std::byte> buffer; stamp_ && (!next_ || next_->previous != newest_);) {
      if (budget <= 0)
        return false;
      auto batch = read_batch(*content_, offset_, *stamp_, std::exchange(buffer, {}));
      if (!batch || batch->frame.previous != newest_)
        return check_end(*stamp_);
      newest_ = batch->frame.number;
      offset_ += batch->bytes.size();
      budget -= static_cast<std::int64_t>(batch->bytes.size());
      buffer = std::move(batch->bytes);
    }
    return true;
  }

private:
  bool check_end(const record_stamp& stamp) const {
    constexpr std::uint64_t look_ahead_bytes = std::uint64_t{8} << 20;
    const auto later =
      find_batch(*content_, stamp, newest_, offset_ + block_bytes, offset_ + look_ahead_bytes);
    if (!next_ && !(later && later->frame))
      return true;
    // The writer may have added both batches just now.
    if (const auto again = read_batch(*open_uncached(path_), offset_, stamp);
        !again || again->frame.previous != newest_)
      fail_check(path_, "invalid batch at byte " + std::to_string(offset_));
    return true;
  }

  std::string path_;
  std::shared_ptr<file> content_ = open_uncached(path_);
  std::optional<segment_description> next_;
  std::optional<record_stamp> stamp_;
  batch_number newest_;
  std::uint64_t offset_ = first_batch_offset;
};

} // namespace

file_check start_check(const stored_file& what) {
  if (const auto number = segment_number_of(what.path))
    return segment_check{what.path, *number};
  const auto content = open_uncached(what.path);
  const bool is_table = what.path.ends_with(".sst");
  const bool is_blob = what.path.ends_with(".blob");
  if (const auto size = content->size();
      is_table || is_blob ? size != what.bytes : size < what.bytes)
    fail_check(what.path, "it has " + std::to_string(size) + " bytes instead of "
                            + std::to_string(what.bytes));
  if (what.checksum)
    return checksum_check{what, content};
  return [=](std::int64_t& budget) {
    budget -= static_cast<std::int64_t>(what.bytes);
    const auto problem = is_blob    ? blob_file_problem(*content)
                         : is_table ? table_file_problem(what.path)
                                    : manifest_problem(what.path);
    if (!problem.empty())
      fail_check(what.path, problem);
    return true;
  };
}

void check_file(const stored_file& what) {
  auto budget = INT64_MAX;
  start_check(what)(budget);
}

std::filesystem::path segment_path(const std::filesystem::path& directory, segment_number number) {
  const auto old = directory / segment_file_name(number, old_segment_suffix);
  std::error_code missing;
  return std::filesystem::exists(old, missing) ? old : directory / segment_file_name(number);
}

bool is_log_segment(const std::string& path) {
  return segment_number_of(path).has_value();
}

std::vector<stored_file> segment_files(const std::string& directory) {
  std::vector<stored_file> result;
  for (const auto& name : read_only_file_system{}.list(directory))
    if (is_log_segment(name))
      result.push_back({(std::filesystem::path{directory} / name).string()});
  return result;
}

} // namespace troupe::storage
