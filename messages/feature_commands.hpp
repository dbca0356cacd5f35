#pragma once

#include "messages/blob.hpp"
#include "messages/command.hpp"
#include "messages/ensure.hpp"

#include <boost/endian/conversion.hpp>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

/// Log entry payloads that start with fixed numbers, each 8 bytes little-endian.
namespace troupe {

inline void append_number(std::string& bytes, std::uint64_t number) {
  boost::endian::native_to_little_inplace(number);
  bytes.append(reinterpret_cast<const char*>(&number), sizeof number);
}

inline std::uint64_t number_at(std::string_view bytes, std::size_t position) {
  const auto offset = position * sizeof(std::uint64_t);
  ensure(bytes.size() >= offset + sizeof(std::uint64_t), "a log entry is well formed");
  return boost::endian::load_little_u64(
    reinterpret_cast<const unsigned char*>(bytes.data() + offset));
}

/// The command that raises the cluster feature level.
inline blob encode_raise_feature_level(std::uint32_t level) {
  std::string body;
  append_number(body, level);
  return encode_command(command_kind::raise_feature_level, body);
}

inline std::uint64_t decode_raise_feature_level(const blob& body) {
  return number_at(body.view(), 0);
}

/// From this feature level on, the hash of the records does not depend on the first configuration,
/// which each founder makes from its own flags. Below it, healthy members may differ in that hash.
inline constexpr std::uint32_t records_rehash_level = 4;

/// The live keys, and their bytes, that one transaction may read. 0: no limit.
struct txn_read_limit {
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0;
};

/// @param request an encoded etcdserverpb.TxnRequest.
inline blob encode_limited_txn(const txn_read_limit& limit, std::string_view request) {
  std::string bytes;
  bytes.reserve(1 + sizeof limit + request.size());
  bytes.push_back(static_cast<char>(command_kind::limited_txn));
  append_number(bytes, limit.keys);
  append_number(bytes, limit.bytes);
  bytes.append(request);
  return blob{std::move(bytes)};
}

/// Turns a `limited_txn` into the plain `txn` that it holds and returns its limit.
inline txn_read_limit unwrap_limited_txn(command& what) {
  const txn_read_limit limit{number_at(what.body.view(), 0), number_at(what.body.view(), 1)};
  what = {command_kind::txn, what.body.slice(2 * sizeof(std::uint64_t))};
  return limit;
}

} // namespace troupe
