#include "actors/runtime/load/request_key.hpp"

#include "messages/rpc_table.hpp"
#include "messages/wire_reader.hpp"

#include <cstddef>
#include <initializer_list>

namespace troupe {

namespace {

/// Returns the first field that is present. Each path has the field numbers of nested messages.
std::string_view first_of_paths(std::string_view message,
                                std::initializer_list<std::initializer_list<unsigned>> paths) {
  for (const auto& path : paths) {
    auto field = message;
    for (const auto number : path)
      field = first_bytes_field(field, number);
    if (!field.empty())
      return field;
  }
  return {};
}

/// Returns `key` up to and including the first slash at or after `from`, or all of it.
std::string_view through_slash(std::string_view key, std::size_t from) {
  const auto slash = key.find('/', from);
  return slash == std::string_view::npos ? key : key.substr(0, slash + 1);
}

} // namespace

std::string_view first_bytes_field(std::string_view message, std::uint64_t number) {
  constexpr int max_fields = 512;
  etcd::wire_reader in{message};
  for (int i = 0; i < max_fields && in.next(); ++i)
    if (in.field() == number && in.is_length_delimited())
      return in.bytes();
  return {};
}

std::string_view first_key_of(rpc_method method, std::string_view message) {
  switch (rule_of(method).key) {
  case rpc_key::key_in_1:
    return first_bytes_field(message, 1);
  case rpc_key::key_in_2:
    return first_bytes_field(message, 2);
  case rpc_key::txn_key: // the range, put or delete of `success`, else `compare`
    return first_of_paths(message, {{2, 1, 1}, {2, 2, 1}, {2, 3, 1}, {1, 3}});
  case rpc_key::watch_key: // `events.kv`, else `create_request`
    return first_of_paths(message, {{11, 2, 1}, {1, 1}});
  case rpc_key::no_key:
    break;
  }
  return {};
}

std::string_view load_prefix_of(std::string_view key) {
  const auto folder = through_slash(key, 1);
  if (!folder.ends_with('/'))
    return key.substr(0, key.find_first_of("0123456789", 1));
  if (folder != "/registry/")
    return folder;
  const auto second = through_slash(key, folder.size());
  const bool is_api_group = second.find('.') != std::string_view::npos;
  return is_api_group ? through_slash(key, second.size()) : second;
}

std::string_view load_subprefix_of(std::string_view key) {
  return through_slash(key, load_prefix_of(key).size());
}

} // namespace troupe
