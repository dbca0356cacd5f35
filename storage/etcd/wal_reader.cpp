#include "storage/etcd/wal_reader.hpp"

#include "messages/wire_reader.hpp"
#include "storage/etcd/database.hpp"
#include "storage/fs/input_file.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <charconv>
#include <cstring>
#include <filesystem>
#include <vector>

namespace troupe::etcd {

namespace {

using storage::storage_error;

struct wal_file {
  std::uint64_t sequence = 0;
  /// The log's next index when the file was started.
  std::uint64_t first_index = 0;
  std::string path;
};

/// The files named SEQUENCE-INDEX.wal, in order.
std::vector<wal_file> list_wal_files(const std::string& directory) {
  std::vector<wal_file> files;
  std::error_code error;
  for (std::filesystem::directory_iterator found{directory, error}, end; !error && found != end;
       found.increment(error)) {
    const auto name = found->path().filename().string();
    if (name.size() != 37 || name[16] != '-' || !name.ends_with(".wal"))
      continue;
    const auto sequence = parse_file_number(name.substr(0, 16));
    const auto index = parse_file_number(name.substr(17, 16));
    if (sequence && index)
      files.push_back({*sequence, *index, found->path().string()});
  }
  if (error && error != std::errc::no_such_file_or_directory)
    throw storage_error{errc::io_error, directory + ": " + error.message()};
  if (files.empty())
    throw storage_error{errc::data_foreign,
                        "there is no etcd WAL in " + directory
                          + "; if etcd ran with --wal-dir, pass that directory as --etcd-wal-dir"};
  std::ranges::sort(files, {}, &wal_file::sequence);
  return files;
}

/// Returns whether an entry may change keys, leases or auth. An unknown request counts as a write.
bool is_write(std::string_view request) {
  // The fields of InternalRaftRequest for: its id, v2, range, alarm, lease checkpoint, its header,
  // login, auth status, reads of users and roles, cluster version, member attributes, downgrade.
  constexpr std::uint64_t harmless[] = {1,    2,    3,    10,   11,   100,  1012, 1013,
                                        1102, 1106, 1107, 1202, 1300, 1301, 1302};
  bool write = false;
  wire_reader fields{request};
  while (fields.next()) {
    // A v2 request without the envelope; it always has a number in field 5.
    if (fields.field() == 5 && !fields.is_length_delimited())
      return false;
    write = write || std::ranges::find(harmless, fields.field()) == std::end(harmless);
  }
  return write || fields.failed();
}

/// An interrupted write leaves a sector of the preallocated file as it was: all zeros.
bool is_torn(std::uint64_t offset, std::string_view bytes) {
  constexpr std::uint64_t sector_bytes = 512;
  while (!bytes.empty()) {
    const auto part = bytes.substr(0, sector_bytes - offset % sector_bytes);
    if (part.find_first_not_of('\0') == std::string_view::npos)
      return true;
    bytes.remove_prefix(part.size());
    offset += part.size();
  }
  return false;
}

class wal_scanner {
public:
  explicit wal_scanner(std::uint64_t applied_index) : applied_index_(applied_index) {}

  void scan(const input_file& file, bool is_last) {
    std::string bytes;
    for (std::uint64_t offset = 0; offset + sizeof(std::uint64_t) <= file.size();) {
      std::uint64_t frame = 0;
      bytes.clear();
      file.append(offset, sizeof frame, bytes);
      std::memcpy(&frame, bytes.data(), sizeof frame);
      if (frame == 0)
        return;
      const auto where = "the record at offset " + std::to_string(offset);
      const auto length = frame & ((std::uint64_t{1} << 56) - 1);
      const auto padded = length + (frame >> 63 != 0 ? frame >> 56 & 7 : 0);
      offset += sizeof frame;
      if (padded > file.size() - offset) {
        if (is_last)
          return;
        file.fail_damaged(where + " extends beyond the end of the file");
      }
      bytes.clear();
      file.append(offset, padded, bytes);
      if (!take_record(std::string_view{bytes}.substr(0, length))) {
        if (is_last && is_torn(offset, bytes))
          return;
        file.fail_damaged(where + " is malformed or has a wrong checksum");
      }
      offset += padded;
    }
  }

  wal_summary summary() const {
    auto result = summary_;
    result.last_index = std::max(result.last_index, result.snapshot_index);
    return result;
  }

private:
  enum record_type : std::uint8_t { metadata = 1, entry, hard_state, checksum, snapshot };

  /// The fields 1 to 4 of a message, which is all that the WAL's messages need.
  struct message {
    std::uint64_t numbers[5] = {};
    std::string_view bytes[5];
  };

  static std::optional<message> parse(std::string_view serialized) {
    message result;
    wire_reader fields{serialized};
    while (fields.next()) {
      if (fields.field() >= std::size(result.numbers))
        continue;
      if (fields.is_length_delimited())
        result.bytes[fields.field()] = fields.bytes();
      else
        result.numbers[fields.field()] = fields.number();
    }
    return fields.failed() ? std::nullopt : std::optional{result};
  }

  bool take_record(std::string_view bytes) {
    const auto record = parse(bytes);
    if (!record)
      return false;
    const auto type = record->numbers[1];
    const auto data = record->bytes[3];
    // The first record of a file carries the checksum of all earlier files.
    if (!crc_ && type == checksum)
      crc_ = static_cast<std::uint32_t>(record->numbers[2]);
    crc_ = extend_crc(crc_.value_or(0), data);
    const auto body = parse(data);
    if (*crc_ != record->numbers[2] || !body)
      return false;
    if (type == metadata) {
      summary_.member = {body->numbers[1]};
      summary_.cluster = {body->numbers[2]};
    } else if (type == entry) {
      take_entry(body->numbers[3], body->numbers[1] == 0 ? body->bytes[4] : std::string_view{});
    } else if (type == snapshot) {
      summary_.snapshot_index = std::max(summary_.snapshot_index, body->numbers[1]);
    }
    return type >= metadata && type <= snapshot;
  }

  /// @param request empty for a membership change.
  void take_entry(std::uint64_t index, std::string_view request) {
    // An entry replaces the one of its index and all later ones.
    if (summary_.first_write && index <= *summary_.first_write)
      summary_.first_write.reset();
    summary_.last_index = index;
    if (!summary_.first_write && index > applied_index_ && is_write(request))
      summary_.first_write = index;
    // A v2 request has its method and path in the fields 2 and 3. Clients' keys are below /1.
    if (const auto v2 = parse(request); v2 && v2->bytes[3].starts_with("/1/"))
      summary_.has_v2_write |= v2->bytes[2] == "PUT" || v2->bytes[2] == "POST";
  }

  const std::uint64_t applied_index_;
  std::optional<std::uint32_t> crc_;
  wal_summary summary_;
};

} // namespace

std::optional<std::uint64_t> parse_file_number(std::string_view digits) {
  std::uint64_t number = 0;
  const auto parsed = std::from_chars(digits.data(), digits.data() + digits.size(), number, 16);
  if (digits.size() != 16 || parsed.ptr != digits.data() + digits.size())
    return std::nullopt;
  return number;
}

wal_summary read_wal(const std::string& directory, std::uint64_t applied_index,
                     std::uint64_t v2_index) {
  const auto files = list_wal_files(directory);
  auto first = files.size() - 1;
  while (first > 0 && files[first].first_index > std::min(applied_index, v2_index))
    --first;
  if (files[first].first_index > applied_index && files[first].first_index - applied_index > 1)
    throw storage_error{errc::data_outdated, "the WAL in " + directory + " starts at index "
                                               + std::to_string(files[first].first_index)
                                               + ", but the database ends at index "
                                               + std::to_string(applied_index)
                                               + "; use another member, or take a snapshot"};
  wal_scanner scanner{applied_index};
  for (auto i = first; i < files.size(); ++i) {
    const input_file file{files[i].path};
    if (i > first && files[i].sequence != files[i - 1].sequence + 1)
      file.fail_damaged("the WAL file before it is missing");
    scanner.scan(file, i + 1 == files.size());
  }
  auto summary = scanner.summary();
  if (files[first].first_index > 0)
    summary.last_index = std::max(summary.last_index, files[first].first_index - 1);
  return summary;
}

} // namespace troupe::etcd
