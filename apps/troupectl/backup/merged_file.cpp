#include "apps/troupectl/backup/merged_file.hpp"

#include "apps/troupectl/backup/segment_names.hpp"

#include <charconv>
#include <ctime>
#include <numeric>
#include <sstream>

namespace troupe::ctl {

namespace {

// The ustar format of POSIX.
constexpr std::size_t tar_block_bytes = 512;
constexpr std::size_t tar_size_offset = 124;
constexpr std::size_t tar_size_digits = 11;
constexpr std::size_t tar_checksum_offset = 148;

/// Holds the index of any folder, even uncompressed.
constexpr std::size_t max_index_bytes = 16 << 10;

std::uint64_t padded_size(std::uint64_t bytes) {
  return (bytes + tar_block_bytes - 1) / tar_block_bytes * tar_block_bytes;
}

std::string tar_header(const std::string& name, std::uint64_t size_bytes) {
  std::string header(tar_block_bytes, '\0');
  const auto set = [&](std::size_t offset, const std::string& field) {
    header.replace(offset, field.size(), field);
  };
  set(0, name);
  set(100, "0000600"); // mode
  set(108, "0000000"); // owner
  set(116, "0000000"); // group
  set(tar_size_offset, fmt::format("{:011o}", size_bytes));
  set(136, fmt::format("{:011o}", std::time(nullptr)));
  set(tar_checksum_offset, std::string(8, ' '));
  set(156, "0"); // a regular file
  set(257, "ustar");
  set(263, "00");
  const auto sum = std::accumulate(header.begin(), header.end(), 0);
  set(tar_checksum_offset, fmt::format("{:06o}", sum) + '\0');
  return header;
}

} // namespace

std::vector<segment_extent> read_merged_index(backup_target& from, std::uint64_t number) {
  const auto name = merged_name(number);
  const auto start = from.read(name, 0, tar_block_bytes + max_index_bytes);
  if (!start)
    return {};
  if (start->size() < tar_block_bytes)
    throw corrupt_file_error(name, "it is truncated");
  // A wrong size makes the index fail its checksum.
  std::size_t index_bytes = 0;
  const auto* size_field = start->data() + tar_size_offset;
  std::from_chars(size_field, size_field + tar_size_digits, index_bytes, 8);
  std::istringstream sizes{
    unpack_bytes(name, std::string_view{*start}.substr(tar_block_bytes, index_bytes))};
  std::vector<segment_extent> extents;
  auto end = tar_block_bytes + padded_size(index_bytes);
  for (auto each = first_in_folder(number); each <= last_in_folder(number); ++each) {
    std::uint64_t size_bytes = 0;
    if (!(sizes >> size_bytes) || size_bytes > UINT32_MAX)
      throw corrupt_file_error(name, "invalid index");
    extents.push_back({each, size_bytes, end + tar_block_bytes});
    end += tar_block_bytes + padded_size(size_bytes);
  }
  return extents;
}

merged_writer::merged_writer(backup_target& to, const std::vector<segment_extent>& segments) {
  const auto name = merged_name(segments.front().number);
  std::string index;
  for (const auto& each : segments)
    index += std::to_string(each.size_bytes) + '\n';
  file_ = to.create(name);
  add_member("index", pack_bytes(name, index, packed_format::extended));
}

void merged_writer::add(std::uint64_t number, std::string_view file) {
  add_member(segment_name(number), file);
}

void merged_writer::commit() {
  file_->write(std::string(2 * tar_block_bytes, '\0'));
  file_->commit();
}

void merged_writer::add_member(const std::string& name, std::string_view bytes) {
  file_->write(tar_header(name, bytes.size()));
  file_->write(bytes);
  file_->write(std::string(padded_size(bytes.size()) - bytes.size(), '\0'));
}

} // namespace troupe::ctl
