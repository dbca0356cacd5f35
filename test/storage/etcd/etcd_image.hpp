#pragma once

#include "messages/proto/auth.pb.h"
#include "storage/backup/sha256.hpp"
#include "storage/etcd/bbolt_format.hpp"
#include "storage/etcd/database.hpp"
#include "storage/etcd/schema.hpp"
#include "storage/fs/temporary_directory.hpp"
#include "storage/storage_error.hpp"

#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <system_error>
#include <vector>

/// Builds etcd's files in memory, with layouts and faults that the product's writer never makes.
namespace troupe::etcd::fixture {

/// A bbolt database. As in bbolt, a small bucket is inline.
struct bbolt_image {
  using records = std::map<std::string, std::string>;

  std::string build() const {
    std::string file(2 * std::size_t{page_bytes}, '\0');
    std::vector<element> headers;
    for (const auto& [name, content] : buckets) {
      std::vector<element> leaves;
      for (const auto& [key, value] : content)
        leaves.push_back({key, value});
      const auto single = page(0, bbolt::leaf_page, leaves, 0);
      const bool is_inline = single.size() <= page_bytes / 4;
      const bbolt::bucket_header header{is_inline ? 0 : append_tree(file, leaves, 0)};
      headers.push_back({name, std::string{bbolt::bytes_of(header)} + (is_inline ? single : "")});
    }
    bbolt::meta meta{.page_bytes = page_bytes};
    meta.root.root = append_tree(file, headers, bbolt::bucket_flag);
    meta.pages = file.size() / page_bytes;
    for (meta.txid = 0; meta.txid < 2; ++meta.txid)
      write_meta(file, meta.txid, meta);
    return file;
  }

  /// Stores a meta page with a correct checksum.
  void write_meta(std::string& file, std::uint64_t id, bbolt::meta meta) const {
    meta.checksum = bbolt::checksum_of(meta);
    store(file, id * page_bytes, bbolt::page_header{id, bbolt::meta_page});
    store(file, id * page_bytes + sizeof(bbolt::page_header), meta);
  }

  bbolt::meta read_meta(const std::string& file, std::uint64_t id) const {
    return load<bbolt::meta>(file, id * page_bytes + sizeof(bbolt::page_header));
  }

  template <class T>
  static void store(std::string& file, std::size_t offset, const T& value) {
    file.replace(offset, sizeof value, bbolt::bytes_of(value));
  }

  template <class T>
  static T load(const std::string& file, std::size_t offset) {
    T value;
    std::memcpy(&value, file.data() + offset, sizeof value);
    return value;
  }

  std::uint32_t page_bytes = 1024;
  /// The number of elements of a full page.
  std::size_t fanout = 4;
  std::map<std::string, records> buckets;

private:
  struct element {
    std::string key;
    std::string value;
    std::uint64_t child = 0;
  };

  std::string page(std::uint64_t id, std::uint16_t kind, const std::vector<element>& elements,
                   std::uint32_t flags) const {
    const auto narrow = [](std::size_t number) { return static_cast<std::uint32_t>(number); };
    std::string table;
    std::string content;
    for (const auto& [key, value, child] : elements) {
      const auto at =
        narrow(elements.size() * bbolt::element_bytes - table.size() + content.size());
      if (kind == bbolt::leaf_page)
        table +=
          bbolt::bytes_of(bbolt::leaf_element{flags, at, narrow(key.size()), narrow(value.size())});
      else
        table += bbolt::bytes_of(bbolt::branch_element{at, narrow(key.size()), child});
      content += key + value;
    }
    const bbolt::page_header header{id, kind, static_cast<std::uint16_t>(elements.size()),
                                    narrow((15 + table.size() + content.size()) / page_bytes)};
    return std::string{bbolt::bytes_of(header)} + table + content;
  }

  /// Appends the leaves, then each level of branches. @returns the root page.
  std::uint64_t append_tree(std::string& file, std::vector<element> level,
                            std::uint32_t flags) const {
    for (auto kind = bbolt::leaf_page;; kind = bbolt::branch_page) {
      std::vector<element> parents;
      for (std::size_t first = 0; first < level.size() || parents.empty(); first += fanout) {
        const std::vector<element> part{level.data() + first,
                                        level.data() + std::min(first + fanout, level.size())};
        const auto id = file.size() / page_bytes;
        file += page(id, kind, part, flags);
        file.resize((file.size() + page_bytes - 1) / page_bytes * page_bytes);
        parents.push_back({part.empty() ? "" : part.front().key, "", id});
      }
      if (parents.size() == 1)
        return parents.front().child;
      level = std::move(parents);
    }
  }
};

/// An etcd database, with the operations that fill its buckets.
struct etcd_image : bbolt_image {
  etcd_image() {
    for (const auto name : bucket::all)
      buckets[std::string{name}];
  }

  void set(std::string_view bucket, std::string_view key, std::string_view value) {
    buckets[std::string{bucket}][std::string{key}] = value;
  }

  void put(revision at, const std::string& key, const std::string& value, lease_id lease = {}) {
    auto& [created, version] = heads.try_emplace(key, at.main, 0).first->second;
    set(bucket::key, encode_revision({at, false}),
        encode_key_value({key, value, created, at.main, ++version, lease}));
  }

  void erase(revision at, const std::string& key) {
    heads.erase(key);
    set(bucket::key, encode_revision({at, true}), encode_key_value({.key = key}));
  }

  /// Removes a record, as a compaction does.
  void drop(revision at) {
    for (const bool deletion : {false, true})
      buckets["key"].erase(encode_revision({at, deletion}));
  }

  void schedule_compaction(std::int64_t at) {
    set(bucket::meta, scheduled_compaction_key, encode_revision({{at, 0}}));
  }

  void grant(const lease_record& lease) {
    set(bucket::lease, encode_number(static_cast<std::uint64_t>(lease.id.value)),
        encode_lease(lease));
  }

  void add_user(const std::string& name, const std::vector<std::string>& roles) {
    authpb::User user;
    user.set_name(name);
    user.set_password("hash of " + name);
    user.mutable_roles()->Add(roles.begin(), roles.end());
    set(bucket::users, name, user.SerializeAsString());
  }

  /// The role may read and write each of `keys`.
  void add_role(const std::string& name, const std::vector<std::string>& keys) {
    authpb::Role role;
    role.set_name(name);
    for (const auto& key : keys) {
      auto& permission = *role.add_keypermission();
      permission.set_permtype(authpb::Permission::READWRITE);
      permission.set_key(key);
    }
    set(bucket::roles, name, role.SerializeAsString());
  }

  /// The create revision and version of each existing key.
  std::map<std::string, std::pair<std::int64_t, std::int64_t>> heads;
};

inline std::string with_trailer(const std::string& database) {
  backup::sha256 hash;
  hash.add(database);
  return database + hash.digest();
}

inline std::string varint(std::uint64_t number) {
  std::string bytes;
  for (; number >= 0x80; number >>= 7)
    bytes += static_cast<char>(number | 0x80);
  return bytes + static_cast<char>(number);
}

inline std::string number_field(std::uint64_t field, std::uint64_t number) {
  return varint(field << 3) + varint(number);
}

inline std::string bytes_field(std::uint64_t field, const std::string& bytes) {
  return varint(field << 3 | 2) + varint(bytes.size()) + bytes;
}

/// The current file of an etcd WAL, of member 7 in cluster 9.
struct wal_image {
  wal_image() {
    start_file();
  }

  void start_file() {
    bytes.clear();
    record(4, "");
    record(1, number_field(1, 7) + number_field(2, 9));
  }

  void record(std::uint64_t type, const std::string& data) {
    crc = extend_crc(crc, data);
    const auto body = number_field(1, type) + number_field(2, crc) + bytes_field(3, data);
    const std::uint64_t padding = (8 - body.size() % 8) % 8;
    const std::uint64_t frame = body.size() | (padding == 0 ? 0 : (0x80 | padding) << 56);
    bytes += std::string{bbolt::bytes_of(frame)} + body + std::string(padding, '\0');
  }

  void entry(std::uint64_t index, const std::string& request, std::uint64_t type = 0) {
    record(2, number_field(1, type) + number_field(2, 1) + number_field(3, index)
                + bytes_field(4, request));
  }

  /// An InternalRaftRequest with a header and the given field.
  static std::string request(std::uint64_t field, const std::string& body = "") {
    return bytes_field(field, body) + bytes_field(100, number_field(1, 1));
  }

  std::string bytes;
  std::uint32_t crc = 0;
};

/// A temporary directory.
class scratch {
public:
  std::string path(const std::string& name = "") const {
    return (root_ / name).string();
  }

  /// @returns the file's path.
  std::string write(const std::string& name, const std::string& bytes) const {
    std::filesystem::create_directories((root_ / name).parent_path());
    std::filesystem::remove(root_ / name);
    std::ofstream{root_ / name, std::ios::binary} << bytes;
    return path(name);
  }

private:
  temporary_directory temporary_{std::filesystem::temp_directory_path(), "troupe_etcd_"};
  std::filesystem::path root_ = temporary_.path();
};

/// The message of the storage_error that `action` throws; empty if it succeeds.
template <class Action>
std::string error_of(const Action& action) {
  try {
    action();
  } catch (const storage::storage_error& error) {
    return error.what();
  }
  return "";
}

} // namespace troupe::etcd::fixture
