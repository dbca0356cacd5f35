#include "storage/mvcc/record.hpp"

#include "messages/ensure.hpp"
#include "messages/varint.hpp"
#include "storage/engine/value_reference.hpp"
#include "storage/storage_error.hpp"

#include <google/protobuf/io/coded_stream.h>
#include <utility>

namespace troupe::mvcc {

namespace {

using google::protobuf::io::CodedOutputStream;
using storage::storage_error;

[[noreturn]] void damaged(const char* what) {
  throw storage_error{errc::data_damaged,
                      std::string{"the database is corrupt: cannot decode "} + what};
}

std::uint8_t* put(std::uint8_t* to, std::int64_t number) {
  return CodedOutputStream::WriteVarint64ToArray(static_cast<std::uint64_t>(number), to);
}

bool take(std::string_view& from, std::int64_t& number) {
  std::uint64_t bits = 0;
  const bool is_whole = take_varint(from, bits);
  number = static_cast<std::int64_t>(bits);
  return is_whole;
}

void put_big_endian(char* to, std::uint64_t number) {
  for (int shift = 56; shift >= 0; shift -= 8)
    *to++ = static_cast<char>(number >> shift);
}

std::uint64_t big_endian(std::string_view bytes) {
  std::uint64_t number = 0;
  for (const auto byte : bytes.substr(0, 8))
    number = number << 8 | static_cast<std::uint8_t>(byte);
  return number;
}

void append_stamp(std::string_view stamp, std::string& out) {
  append_varint(stamp.size(), out);
  out += stamp;
}

std::string_view take_stamp(std::string_view& record) {
  std::uint64_t size = 0;
  if (!take_varint(record, size) || size >= record.size())
    damaged("a stamp");
  return std::exchange(record, record.substr(size)).substr(0, size);
}

/// A mod revision is never 0, so that byte marks a version with a stamp, or a reference.
std::string_view take_version_stamp(std::string_view& record) {
  if (!record.starts_with('\0'))
    return {};
  if (const auto reference = storage::value_reference::decode(record)) {
    record = reference->head;
    if (!record.starts_with('\0'))
      return {};
  }
  record.remove_prefix(1);
  return take_stamp(record);
}

constexpr char replaced_flag = 4;
constexpr char stamp_flag = 8;

} // namespace

void encode_version(const key_head& head, std::string_view value, std::string& out,
                    std::string_view stamp) {
  std::uint8_t bytes[4 * max_varint_bytes];
  auto* end = put(bytes, head.mod_revision);
  end = put(end, head.mod_revision - head.create_revision);
  end = put(end, head.version);
  end = put(end, head.lease.value);
  out.clear();
  out.reserve(3 + stamp.size() + static_cast<std::size_t>(end - bytes) + value.size());
  if (!stamp.empty())
    append_stamp(stamp, out += '\0');
  out.append(reinterpret_cast<const char*>(bytes), static_cast<std::size_t>(end - bytes));
  out.append(value);
}

std::string_view stamp_of_version(std::string_view record) {
  return take_version_stamp(record);
}

std::size_t decode_head(std::string_view record, key_head& head) {
  const auto size = record.size();
  take_version_stamp(record);
  std::int64_t age = 0;
  if (!take(record, head.mod_revision) || !take(record, age) || !take(record, head.version)
      || !take(record, head.lease.value))
    damaged("a version of a key");
  head.create_revision = head.mod_revision - age;
  return size - record.size();
}

key_value to_key_value(std::string_view key, std::string record) {
  key_head head;
  record.erase(0, decode_head(record, head));
  return {std::string{key},  std::move(record), head.create_revision,
          head.mod_revision, head.version,      head.lease};
}

key_value_view decode_version(std::string_view key, std::string_view record) {
  key_head head;
  const auto reference = storage::value_reference::decode(record);
  const auto version = reference ? reference->head : record;
  const auto value = version.substr(decode_head(version, head));
  return {key,
          value,
          head.create_revision,
          head.mod_revision,
          head.version,
          head.lease,
          reference ? reference->value_bytes : 0};
}

event_key::event_key(revision at) {
  put_big_endian(bytes_, static_cast<std::uint64_t>(at.main));
  put_big_endian(bytes_ + 8, static_cast<std::uint64_t>(at.sub));
}

revision decode_event_key(std::string_view key) {
  if (key.size() != 16)
    damaged("the revision of an event");
  return {static_cast<std::int64_t>(big_endian(key)),
          static_cast<std::int64_t>(big_endian(key.substr(8)))};
}

void encode_event(const event_record& event, std::string& out) {
  out.assign(1, static_cast<char>(static_cast<char>(event.kind)
                                  | (event.replaced.empty() ? 0 : replaced_flag)
                                  | (event.stamp.empty() ? 0 : stamp_flag)));
  if (!event.stamp.empty())
    append_stamp(event.stamp, out);
  if (!event.replaced.empty())
    append_varint(event.key.size(), out);
  out += event.key;
  out += event.replaced;
}

event_record decode_event(std::string_view record) {
  if (record.size() < 2 || static_cast<std::uint8_t>(record[0]) > 14 || (record[0] & 3) == 3)
    damaged("an event");
  const auto flags = record[0];
  record.remove_prefix(1);
  event_record event;
  event.kind = static_cast<event_record::type>(flags & 3);
  if ((flags & stamp_flag) != 0)
    event.stamp = take_stamp(record);
  if ((flags & replaced_flag) == 0) {
    event.key = record;
    return event;
  }
  std::uint64_t size = 0;
  if (!take_varint(record, size) || size == 0 || size > record.size())
    damaged("an event");
  event.key = record.substr(0, size);
  event.replaced = record.substr(size);
  return event;
}

std::string encode_state(const store_state& state) {
  std::string record(state.digest ? 48 : 32, '\0');
  put_big_endian(record.data(), static_cast<std::uint64_t>(state.revision));
  put_big_endian(record.data() + 8, static_cast<std::uint64_t>(state.compacted));
  put_big_endian(record.data() + 16, state.applied.term.value);
  put_big_endian(record.data() + 24, state.applied.index.value);
  if (state.digest) {
    put_big_endian(record.data() + 32, state.digest->keys);
    put_big_endian(record.data() + 40, state.digest->records);
  }
  return record;
}

store_state decode_state(std::string_view record) {
  if (record.size() != 48 && record.size() != 32)
    damaged("the state record");
  const auto number = [&](std::size_t place) {
    return static_cast<std::int64_t>(big_endian(record.substr(8 * place)));
  };
  store_state state{number(0),
                    number(1),
                    {term_t{static_cast<std::uint64_t>(number(2))},
                     log_index{static_cast<std::uint64_t>(number(3))}},
                    std::nullopt};
  if (record.size() == 48)
    state.digest = {.keys = static_cast<std::uint64_t>(number(4)),
                    .records = static_cast<std::uint64_t>(number(5))};
  return state;
}

} // namespace troupe::mvcc
