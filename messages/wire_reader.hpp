#pragma once

#include "messages/varint.hpp"

#include <cstdint>
#include <string_view>

namespace troupe::etcd {

/// Iterates over the fields of a serialized protobuf message without a schema and without copying.
class wire_reader {
public:
  explicit wire_reader(std::string_view message) : rest_(message) {}

  /// Moves to the next field. @returns false at the end, or if the message is malformed.
  bool next() {
    std::uint64_t tag = 0;
    if (rest_.empty() || failed_)
      return false;
    failed_ = !take_varint(rest_, tag) || tag >> 3 == 0 || !take_value(tag & 7);
    field_ = tag >> 3;
    return !failed_;
  }

  std::uint64_t field() const {
    return field_;
  }

  bool is_length_delimited() const {
    return type_ == length_delimited;
  }

  /// The field's value. Asking for the wrong wire type marks the message as malformed.
  std::uint64_t number() {
    failed_ = failed_ || type_ != varint;
    return number_;
  }

  std::int64_t signed_number() {
    return static_cast<std::int64_t>(number());
  }

  std::string_view bytes() {
    failed_ = failed_ || type_ != length_delimited;
    return bytes_;
  }

  bool failed() const {
    return failed_;
  }

private:
  enum : std::uint8_t { varint = 0, fixed64 = 1, length_delimited = 2, fixed32 = 5 };

  bool take_bytes(std::uint64_t count) {
    if (count > rest_.size())
      return false;
    bytes_ = rest_.substr(0, count);
    rest_.remove_prefix(count);
    return true;
  }

  bool take_value(std::uint64_t type) {
    type_ = type;
    switch (type) {
    case varint:
      return take_varint(rest_, number_);
    case fixed64:
      return take_bytes(8);
    case length_delimited:
      return take_varint(rest_, number_) && take_bytes(number_);
    case fixed32:
      return take_bytes(4);
    default:
      return false;
    }
  }

  std::string_view rest_;
  std::uint64_t field_ = 0;
  std::uint64_t type_ = varint;
  std::uint64_t number_ = 0;
  std::string_view bytes_;
  bool failed_ = false;
};

} // namespace troupe::etcd
