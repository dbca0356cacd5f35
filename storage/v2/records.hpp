#pragma once

#include "messages/v2.hpp"
#include "storage/engine/engine.hpp"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

/// The records of the `v2` family, as described in storage/format.md, and the lookups that reads
/// and writes share. The path of the root is empty here. A `Source` is a `storage::read_view` or an
/// `mvcc::store`. Decoding throws storage_error data_damaged.
namespace troupe::v2 {

inline constexpr std::string_view index_key = "index";
inline constexpr std::string_view expiration_prefix = "e";
inline constexpr std::string_view expiration_end = "f";
/// The length of the name of an in-order key.
inline constexpr std::size_t in_order_digits = 20;

/// The indexes of the events in the history. `newest` is the index of the store.
struct index_range {
  std::uint64_t oldest = 1;
  std::uint64_t newest = 0;
};

/// A node with a TTL. The view points into the key that it was decoded from.
struct expiration_entry {
  std::int64_t time = 0;
  std::string_view path;
};

std::string node_key(std::string_view path);
std::string history_key(std::uint64_t index);
std::string expiration_key(const expiration_entry& entry);
expiration_entry decode_expiration_key(std::string_view key);
std::string encode_indexes(const index_range& indexes);
index_range decode_indexes(std::string_view record);
void decode_record(std::string_view record, google::protobuf::MessageLite& message);

/// Returns the path in a key that `node_key` made.
inline std::string_view path_of_node_key(std::string_view key) {
  return key.substr(2);
}

/// @pre `path` is not the root.
inline std::string_view parent_of(std::string_view path) {
  return path.substr(0, path.rfind('/'));
}

/// Returns the path of a request, with the root as an empty path.
inline std::string_view path_of(const Request& request) {
  return request.path() == "/" ? std::string_view{} : std::string_view{request.path()};
}

/// A v2 error, or none.
struct failure {
  Result::Error error = Result::NONE;
  std::string cause;

  explicit operator bool() const {
    return error != Result::NONE;
  }
};

/// Checks the form of the request's path, and its limits.
failure check_path(const Request& request);

template <class Source>
index_range read_indexes(const Source& source) {
  std::string record;
  return source.get(storage::family::v2, index_key, record) ? decode_indexes(record)
                                                            : index_range{};
}

/// Loads the node at `path`, with its key. Returns false if there is none.
template <class Source>
bool load_node(const Source& source, std::string_view path, Node& node) {
  if (path.empty()) {
    node.Clear();
    node.set_dir(true);
    return true;
  }
  std::string record;
  if (!source.get(storage::family::v2, node_key(path), record))
    return false;
  decode_record(record, node);
  node.set_key(path.data(), path.size());
  return true;
}

/// Loads the node at `path`. Fails with KEY_NOT_FOUND and the shortest prefix that is missing, or
/// with NOT_A_DIRECTORY and the file that the path runs through.
template <class Source>
failure find_node(const Source& source, std::string_view path, Node& node) {
  if (load_node(source, path, node))
    return {};
  Node ancestor;
  while (!load_node(source, parent_of(path), ancestor))
    path = parent_of(path);
  return ancestor.dir() ? failure{Result::KEY_NOT_FOUND, std::string{path}}
                        : failure{Result::NOT_A_DIRECTORY, ancestor.key()};
}

/// The keys of the children of one directory, hidden ones included: [begin, end).
struct child_range {
  explicit child_range(std::string_view directory);

  std::string begin;
  std::string end;
};

} // namespace troupe::v2
