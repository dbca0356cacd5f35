#include "storage/etcd/schema.hpp"

#include "messages/varint.hpp"
#include "messages/wire_reader.hpp"

namespace troupe::etcd {

namespace {

constexpr std::size_t revision_bytes = 17;

void append_field(std::uint64_t field, std::int64_t number, std::string& out) {
  if (number == 0)
    return;
  append_varint(field << 3, out);
  append_varint(static_cast<std::uint64_t>(number), out);
}

void append_field(std::uint64_t field, std::string_view bytes, std::string& out) {
  if (bytes.empty())
    return;
  append_varint(field << 3 | 2, out);
  append_varint(bytes.size(), out);
  out += bytes;
}

} // namespace

std::string encode_number(std::uint64_t number) {
  std::string bytes;
  for (int shift = 56; shift >= 0; shift -= 8)
    bytes += static_cast<char>(number >> shift);
  return bytes;
}

std::optional<std::uint64_t> decode_number(std::string_view bytes) {
  if (bytes.size() != 8)
    return std::nullopt;
  std::uint64_t number = 0;
  for (const auto byte : bytes)
    number = number << 8 | static_cast<std::uint8_t>(byte);
  return number;
}

std::string encode_revision(const revision_key& key) {
  return encode_number(static_cast<std::uint64_t>(key.at.main)) + '_'
         + encode_number(static_cast<std::uint64_t>(key.at.sub)) + (key.deletion ? "t" : "");
}

std::optional<revision_key> decode_revision(std::string_view bytes) {
  const bool deletion = bytes.size() == revision_bytes + 1 && bytes.back() == 't';
  if ((bytes.size() != revision_bytes && !deletion) || bytes[8] != '_')
    return std::nullopt;
  const auto main = decode_number(bytes.substr(0, 8)).value_or(0);
  const auto sub = decode_number(bytes.substr(9, 8)).value_or(0);
  // The largest number is excluded so that every revision has a successor.
  if (main >= INT64_MAX || sub >= INT64_MAX)
    return std::nullopt;
  return revision_key{{static_cast<std::int64_t>(main), static_cast<std::int64_t>(sub)}, deletion};
}

std::string encode_key_value(const mvcc::key_value_view& kv) {
  constexpr std::size_t max_overhead_bytes = 64;
  std::string out;
  out.reserve(kv.key.size() + kv.value.size() + max_overhead_bytes);
  append_field(1, kv.key, out);
  append_field(2, kv.create_revision, out);
  append_field(3, kv.mod_revision, out);
  append_field(4, kv.version, out);
  append_field(5, kv.value, out);
  append_field(6, kv.lease.value, out);
  return out;
}

std::optional<mvcc::key_value_view> decode_key_value(std::string_view bytes) {
  mvcc::key_value_view kv;
  wire_reader fields{bytes};
  while (fields.next()) {
    switch (fields.field()) {
    case 1:
      kv.key = fields.bytes();
      break;
    case 2:
      kv.create_revision = fields.signed_number();
      break;
    case 3:
      kv.mod_revision = fields.signed_number();
      break;
    case 4:
      kv.version = fields.signed_number();
      break;
    case 5:
      kv.value = fields.bytes();
      break;
    case 6:
      kv.lease = {fields.signed_number()};
      break;
    default:
      break;
    }
  }
  return fields.failed() ? std::nullopt : std::optional{kv};
}

std::string encode_lease(const lease_record& lease) {
  std::string out;
  append_field(1, lease.id.value, out);
  append_field(2, lease.ttl_seconds, out);
  append_field(3, lease.remaining_ttl_seconds, out);
  return out;
}

std::optional<lease_record> decode_lease(std::string_view bytes) {
  lease_record lease;
  wire_reader fields{bytes};
  while (fields.next()) {
    if (fields.field() == 1)
      lease.id = {fields.signed_number()};
    else if (fields.field() == 2)
      lease.ttl_seconds = fields.signed_number();
    else if (fields.field() == 3)
      lease.remaining_ttl_seconds = fields.signed_number();
  }
  return fields.failed() ? std::nullopt : std::optional{lease};
}

std::string alarm_record::type_name() const {
  if (type == no_space)
    return "NOSPACE";
  return type == corrupt ? "CORRUPT" : std::to_string(type);
}

std::optional<alarm_record> decode_alarm(std::string_view bytes) {
  alarm_record alarm;
  wire_reader fields{bytes};
  while (fields.next()) {
    if (fields.field() == 1)
      alarm.member = {fields.number()};
    else if (fields.field() == 2)
      alarm.type = fields.number();
  }
  return fields.failed() ? std::nullopt : std::optional{alarm};
}

} // namespace troupe::etcd
