#include "storage/repair/rocksdb_files.hpp"

#include "storage/checkpoint/state_files.hpp"
#include "storage/engine/engine.hpp"
#include "storage/engine/rocksdb_comparator.hpp"
#include "storage/engine/rocksdb_database.hpp"
#include "storage/engine/rocksdb_options.hpp"
#include "storage/fs/crc32c.hpp"
#include "storage/fs/posix_file_system.hpp"
#include "storage/fs/read_only_file_system.hpp"
#include "storage/fs/whole_file.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <array>
#include <bit>
#include <boost/endian/conversion.hpp>
#include <fstream>
#include <google/protobuf/io/coded_stream.h>
#include <map>
#include <optional>
#include <ranges>
#include <rocksdb/db.h>
#include <rocksdb/sst_file_reader.h>
#include <span>
#include <string_view>
#include <vector>

// The layouts are those of RocksDB's blob_log_format.h, log_format.h and version_edit.h.

namespace troupe::storage {

namespace {

constexpr std::size_t blob_header_bytes = 30;
constexpr std::size_t blob_record_bytes = 32;
constexpr std::size_t blob_footer_bytes = 32;
/// The ids of the column families that have blob files.
constexpr unsigned char data_id = 1;
constexpr unsigned char blobs_id = 1 + family_count;

/// Magic number, version 1, the column family, no TTL, LZ4, and an empty expiration range.
std::array<unsigned char, blob_header_bytes> blob_header(unsigned char family_id) {
  return {0x37, 0x8f, 0x24, 0, 1, 0, 0, 0, family_id, 0, 0, 0, 0, 4};
}

std::uint32_t masked_crc(std::span<const std::byte> bytes) {
  return std::rotr(crc32c(bytes), 15) + 0xa282ead8U;
}

template <class Number>
Number number_at(std::span<const std::byte> bytes, std::size_t at) {
  return boost::endian::endian_load<Number, sizeof(Number), boost::endian::order::little>(
    reinterpret_cast<const unsigned char*>(bytes.subspan(at).data()));
}

/// Returns the id of the column family in a blob file's header, unless that is damaged.
std::optional<unsigned char> family_of_blobs(const file& content) {
  if (content.size() < blob_header_bytes + blob_footer_bytes)
    return std::nullopt;
  std::array<unsigned char, blob_header_bytes> header{};
  content.read(0, std::as_writable_bytes(std::span{header}));
  for (const auto id : {data_id, blobs_id})
    if (header == blob_header(id))
      return id;
  return std::nullopt;
}

bool has_blob_frame(const file& content) {
  if (!family_of_blobs(content))
    return false;
  std::array<std::byte, blob_footer_bytes> footer{};
  content.read(content.size() - footer.size(), footer);
  return number_at<std::uint32_t>(footer, 28) == masked_crc(std::span{footer}.first(28));
}

/// RocksDB reads no blob of a file whose header or footer is damaged, so such a file is copied and
/// gets new ones. @param family_id a guess, which an intact header replaces.
void link_blob_file(const std::filesystem::path& from, const std::filesystem::path& to,
                    unsigned char& family_id) {
  try {
    const auto content = read_only_file_system{}.open(from.string(), open_mode::existing);
    family_id = family_of_blobs(*content).value_or(family_id);
    if (has_blob_frame(*content))
      return std::filesystem::create_symlink(from, to);
  } catch (const storage_error&) { // NOLINT(bugprone-empty-catch)
    // The copy keeps what comes before the unreadable block.
  }
  std::array<unsigned char, blob_footer_bytes> footer{0x37, 0x8f, 0x24};
  boost::endian::store_little_u32(&footer[28],
                                  masked_crc(std::as_bytes(std::span{footer}.first(28))));
  std::ofstream copy{to, std::ios::binary};
  copy << std::ifstream{from, std::ios::binary}.rdbuf();
  copy.clear();
  copy.write(reinterpret_cast<const char*>(footer.data()), footer.size());
  copy.seekp(0).write(reinterpret_cast<const char*>(blob_header(family_id).data()),
                      blob_header_bytes);
}

/// Opens a table file with the comparator that it was written with.
rocksdb::Status open_table(const std::string& path, std::optional<rocksdb::SstFileReader>& reader) {
  rocksdb::Options options;
  if (auto status = reader.emplace(options).Open(path); !status.ok())
    return status;
  if (reader->GetTableProperties()->column_family_name != name(family::data))
    return rocksdb::Status::OK();
  options.comparator = versioned_comparator();
  return reader.emplace(options).Open(path);
}

std::string problem_of(const rocksdb::Status& status, const std::string& path) {
  if (status.IsIOError() && to_error(status, "").code() != errc::data_damaged)
    check(status, "verify " + path);
  return status.ok() ? "" : status.ToString();
}

/// One record of a manifest. Numbers are varints, and texts have their length in front.
class version_edit {
public:
  template <class... Field>
  explicit version_edit(const Field&... fields) {
    (add(fields), ...);
  }

  const std::string& bytes() const {
    return bytes_;
  }

  /// Each record gets a block of its own, so none has to be split.
  void append_to(std::string& manifest) const {
    constexpr std::size_t log_block_bytes = 32768;
    manifest.resize((manifest.size() + log_block_bytes - 1) / log_block_bytes * log_block_bytes);
    const auto typed = '\1' + bytes_;
    std::array<unsigned char, 6> header{};
    boost::endian::store_little_u32(header.data(), masked_crc(std::as_bytes(std::span{typed})));
    boost::endian::store_little_u16(&header[4], static_cast<std::uint16_t>(bytes_.size()));
    manifest.append(header.begin(), header.end()).append(typed);
  }

private:
  void add(std::uint64_t number) {
    std::array<std::uint8_t, 10> varint{};
    bytes_.append(varint.data(), google::protobuf::io::CodedOutputStream::WriteVarint64ToArray(
                                   number, varint.data()));
  }

  void add(std::string_view text) {
    add(text.size());
    bytes_ += text;
  }

  std::string bytes_;
};

enum edit_tag : std::uint16_t {
  end_of_fields = 1,
  log_number = 2,
  next_file_number = 3,
  last_sequence = 4,
  oldest_blob_file = 4,
  new_table_file = 103,
  column_family = 200,
  new_column_family = 201,
  new_blob_file = 400,
};

} // namespace

std::string table_file_problem(const std::string& path) {
  std::optional<rocksdb::SstFileReader> reader;
  auto status = open_table(path, reader);
  if (status.ok() && reader)
    status = reader->VerifyChecksum();
  return problem_of(status, path);
}

std::string blob_file_problem(const file& content) {
  if (!has_blob_frame(content))
    return "invalid header or footer";
  const auto end = content.size() - blob_footer_bytes;
  std::vector<std::byte> bytes;
  std::array<std::byte, blob_record_bytes> head{};
  for (std::uint64_t at = blob_header_bytes; at < end; at += head.size() + bytes.size()) {
    content.read(at, head);
    const auto size = number_at<std::uint64_t>(head, 0) + number_at<std::uint64_t>(head, 8);
    const bool has_head =
      number_at<std::uint32_t>(head, 24) == masked_crc(std::span{head}.first(24));
    bytes.resize(has_head && size < end - at ? size : 0);
    content.read(at + head.size(), bytes);
    if (bytes.empty() || number_at<std::uint32_t>(head, 28) != masked_crc(bytes))
      return "invalid blob at byte " + std::to_string(at);
  }
  return "";
}

std::string manifest_problem(const std::filesystem::path& path) {
  std::vector<std::string> families;
  const auto status = rocksdb::DB::ListColumnFamilies({}, path.parent_path().string(), &families);
  return status.ok() ? "" : "it or CURRENT is unreadable: " + problem_of(status, path.string());
}

// All tables go to level 0, where iterators merge them by the sequence numbers in their keys, and
// ignore the bounds and the order that the manifest claims. The versions in `blobs` and `values`
// never change, so with the widest bounds a point lookup finds them too.
bool rebuild_manifest(const std::filesystem::path& from, const std::filesystem::path& to) {
  posix_file_system files;
  std::string manifest;
  std::map<std::string, std::uint64_t> ids;
  for (std::size_t i = 0; i < all_family_count; ++i) {
    ids.emplace(family_name(i), i + 1);
    version_edit{column_family, i + 1, new_column_family, family_name(i)}.append_to(manifest);
  }
  std::map<std::uint64_t, std::string> blob_files;
  // The family of each table file, by its number and name.
  std::map<std::pair<std::uint64_t, std::string>, std::uint64_t> tables;
  bool has_all = true;
  for (const auto& file : files.list(from.string())) {
    const auto number = std::strtoull(file.c_str(), nullptr, 10);
    if (is_store_file(file) && file.ends_with(".blob"))
      blob_files.emplace(number, file);
    if (!is_store_file(file) || !file.ends_with(".sst"))
      continue;
    if (std::optional<rocksdb::SstFileReader> table;
        open_table((from / file).string(), table).ok() && table
        && ids.contains(table->GetTableProperties()->column_family_name))
      tables[{number, file}] = ids.at(table->GetTableProperties()->column_family_name);
    else
      has_all = false;
  }
  // A file with a damaged header most likely belongs to the family of the one before it.
  auto family_id = std::ranges::contains(std::views::values(tables), blobs_id) ? blobs_id : data_id;
  std::map<std::uint64_t, std::uint64_t> oldest_blobs;
  for (const auto& [number, file] : blob_files) {
    link_blob_file(std::filesystem::absolute(from / file), to / file, family_id);
    oldest_blobs.emplace(family_id, number);
    const auto size = std::filesystem::file_size(from / file);
    const auto overhead = std::min<std::uint64_t>(size, blob_header_bytes + blob_footer_bytes);
    version_edit{column_family, family_id, new_blob_file, number, 1U, size - overhead, "", "", 0U}
      .append_to(manifest);
  }
  const std::string lowest(16, '\0');
  const auto highest = std::string(256, '\xff') + lowest;
  for (const auto& [table, id] : tables) {
    const auto& [number, file] = table;
    std::filesystem::create_symlink(std::filesystem::absolute(from / file), to / file);
    version_edit{column_family,    id,
                 new_table_file,   0U,
                 number,           std::filesystem::file_size(from / file),
                 lowest,           id >= blobs_id ? highest : lowest,
                 number,           number,
                 oldest_blob_file, version_edit{oldest_blobs[id]}.bytes(),
                 end_of_fields}
      .append_to(manifest);
  }
  constexpr auto beyond_all = rocksdb_database::rebuilt_sequence;
  version_edit{log_number, 0U, next_file_number, beyond_all, last_sequence, beyond_all}.append_to(
    manifest);
  write_whole_file(files, to.string(), "MANIFEST-000001", std::as_bytes(std::span{manifest}));
  write_whole_file(files, to.string(), "CURRENT",
                   std::as_bytes(std::span{std::string_view{"MANIFEST-000001\n"}}));
  return has_all;
}

} // namespace troupe::storage
