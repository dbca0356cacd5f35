#pragma once

#include "storage/fs/file_system.hpp"
#include "storage/raft_log/raft_log_record.hpp"

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::storage {

/// The newest format that this code reads and writes.
inline constexpr std::uint32_t raft_log_format = 2;
/// The format of release 0.6, without `compressed_entries` records.
inline constexpr std::uint32_t plain_raft_log_format = 1;

/// The first block of a segment describes it; batches follow.
inline constexpr std::uint64_t first_batch_offset = block_bytes;

inline constexpr std::string_view segment_suffix = ".seg";
/// Required below `segment_name_feature_level`. Cleanup jobs delete such files.
inline constexpr std::string_view old_segment_suffix = ".log";

/// "00000000000000a1.seg", and ".spare" for a file that waits to be used again.
std::string segment_file_name(segment_number number, std::string_view suffix = segment_suffix);
std::string spare_file_name(segment_number number);
std::optional<segment_number> parse_segment_file_name(std::string_view name);
std::optional<segment_number> parse_spare_file_name(std::string_view name);

/// Whether this is the name of a segment or a spare.
bool is_log_file(std::string_view name);

/// Fills the first block of a segment. @pre block.size() == block_bytes.
void encode_segment_header(std::span<std::byte> block, segment_number number,
                           const segment_description& x);

/// What the first block says; empty if it is not whole or belongs to another segment.
/// @throws storage_error `data_newer`, naming the version that wrote the file.
std::optional<segment_description> read_segment_header(const file& from, const std::string& path,
                                                       segment_number number);

/// A batch as read from a file. The views point into `bytes`, which a move does not move.
struct stored_batch {
  batch_frame frame;
  std::vector<std::byte> bytes;
  std::vector<record_view> records;
};

/// The batch that starts at `offset`; empty if there is no whole and sound one. What is allocated
/// is bounded by the size of the file.
/// @param buffer the bytes of an earlier batch, whose memory is reused.
std::optional<stored_batch> read_batch(const file& from, std::uint64_t offset,
                                       const record_stamp& stamp,
                                       std::vector<std::byte> buffer = {});

/// One file of the log, open. Knows where its next batch goes.
class log_segment {
public:
  /// @pre what `description` says stands in the file's first block.
  log_segment(std::string path, std::unique_ptr<file> storage, segment_number number,
              const segment_description& description);

  const std::string& path() const {
    return path_;
  }

  segment_number number() const {
    return number_;
  }

  const record_stamp& stamp() const {
    return stamp_;
  }

  std::uint32_t format() const {
    return format_;
  }

  const file& storage() const {
    return *storage_;
  }

  /// Where the next batch starts; a whole number of blocks.
  std::uint64_t end() const {
    return end_;
  }

  void set_end(std::uint64_t end) {
    end_ = end;
  }

  /// The entry before the first that is read when reading starts with this segment.
  entry_id base() const {
    return base_;
  }

  void set_base(entry_id base) {
    base_ = base;
  }

  /// Returns when the batch is on disk.
  void write_batch(std::span<const std::byte> blocks);

  /// Writes zeros behind what is written, so that later batches overwrite instead of growing the
  /// file (DESIGN 4): one step. @pre needs_filling().
  void fill_ahead(std::uint64_t step_bytes, std::uint64_t segment_bytes);

  /// Whether less than a step is left ahead.
  bool needs_filling(std::uint64_t step_bytes, std::uint64_t segment_bytes) const {
    return filled_ < end_ + step_bytes && filled_ < segment_bytes;
  }

  /// Writes once more what stands from `begin` to end(), see `file::write_durable`.
  /// The padding after `used_bytes` is zeroed, as releases up to 0.5 require. It is ignored for the
  /// header.
  void rewrite(std::uint64_t begin, std::uint64_t used_bytes);

  /// Gives the file the name `path`, in `directory`, durably. If another program has removed the
  /// file, its content is copied there.
  void move_to(file_system& files, const std::string& directory, const std::string& path);

private:
  std::string path_;
  std::unique_ptr<file> storage_;
  segment_number number_;
  record_stamp stamp_;
  std::uint32_t format_;
  entry_id base_;
  std::uint64_t end_ = first_batch_offset;
  /// The file's size in whole blocks.
  std::uint64_t filled_;
};

} // namespace troupe::storage
