#include "storage/v2/records.hpp"

#include <algorithm>
#include <boost/endian/conversion.hpp>

namespace troupe::v2 {

namespace {

constexpr std::size_t number_bytes = sizeof(std::uint64_t);

void append_big_endian(std::string& bytes, std::uint64_t number) {
  boost::endian::native_to_big_inplace(number);
  bytes.append(reinterpret_cast<const char*>(&number), sizeof number);
}

[[noreturn]] void fail_decoding() {
  throw storage::storage_error{errc::data_damaged,
                               "the database is corrupt: cannot decode a record of the v2 keys"};
}

std::uint64_t big_endian_at(std::string_view bytes, std::size_t offset) {
  if (bytes.size() < offset + number_bytes)
    fail_decoding();
  return boost::endian::load_big_u64(reinterpret_cast<const unsigned char*>(bytes.data() + offset));
}

std::size_t depth_of(std::string_view path) {
  return static_cast<std::size_t>(std::ranges::count(path, '/'));
}

} // namespace

// The depth comes first, so that a listing does not scan the descendants of the children.
std::string node_key(std::string_view path) {
  return std::string{'n', static_cast<char>(depth_of(path))}.append(path);
}

child_range::child_range(std::string_view directory)
    : begin(node_key(std::string{directory} + '/')), end(begin) {
  ++end.back();
}

std::string history_key(std::uint64_t index) {
  std::string key = "h";
  append_big_endian(key, index % history_events);
  return key;
}

std::string expiration_key(const expiration_entry& entry) {
  std::string key{expiration_prefix};
  append_big_endian(key, static_cast<std::uint64_t>(entry.time));
  return key.append(entry.path);
}

expiration_entry decode_expiration_key(std::string_view key) {
  return {static_cast<std::int64_t>(big_endian_at(key, expiration_prefix.size())),
          key.substr(expiration_prefix.size() + number_bytes)};
}

std::string encode_indexes(const index_range& indexes) {
  std::string record;
  append_big_endian(record, indexes.oldest);
  append_big_endian(record, indexes.newest);
  return record;
}

index_range decode_indexes(std::string_view record) {
  return {big_endian_at(record, 0), big_endian_at(record, number_bytes)};
}

void decode_record(std::string_view record, google::protobuf::MessageLite& message) {
  if (!message.ParseFromArray(record.data(), static_cast<int>(record.size())))
    fail_decoding();
}

failure check_path(const Request& request) {
  const auto path = path_of(request);
  if (!request.path().starts_with('/') || path.ends_with('/')
      || path.find("//") != std::string_view::npos)
    return {Result::INVALID_FIELD, "the key must be an absolute path without empty elements"};
  // The limits apply to the key that is created, or no request could name it.
  const std::size_t added = request.op() == Request::CREATE_IN_ORDER ? 1 : 0;
  if (path.size() + added * (1 + in_order_digits) > max_path_bytes)
    return {Result::INVALID_FIELD,
            "the key is longer than " + std::to_string(max_path_bytes) + " bytes"};
  if (depth_of(path) + added > max_path_depth)
    return {Result::INVALID_FIELD,
            "the key has more than " + std::to_string(max_path_depth) + " path elements"};
  return {};
}

} // namespace troupe::v2
