#include "actors/api/gateway/json_body.hpp"

#include "actors/runtime/text/base64.hpp"
#include "messages/ensure.hpp"
#include "messages/varint.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <cstdint>
#include <google/protobuf/descriptor.h>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace troupe::gateway {

namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;

/// Bytes of a value that one step encodes; a multiple of 3, so that only the last step pads.
constexpr std::size_t base64_step_bytes = 12'288;

struct size_sink {
  void append(std::string_view part) {
    size += part.size();
  }

  void append_base64(std::string_view bytes) {
    size += base64_size(bytes);
  }

  std::size_t size = 0;
};

struct text_sink {
  void append(std::string_view part) {
    text.append(part);
  }

  void append_base64(std::string_view bytes) {
    troupe::append_base64(text, bytes);
  }

  std::string text;
};

template <class Sink, class Number>
void append_quoted(Sink& out, Number number) {
  std::array<char, 24> text{'"'};
  auto* end = std::to_chars(text.data() + 1, text.data() + text.size() - 1, number).ptr;
  *end = '"';
  out.append({text.data(), end + 1});
}

/// Converts an encoded message to JSON in steps of bounded size.
class json_cursor {
public:
  json_cursor(const Descriptor& type, std::string_view message) : open_{{&type, message}} {}

  bool done() const {
    return open_.empty();
  }

  /// Writes the next field, part of a value, or end of a message. @pre !done().
  /// @returns false at a field that is malformed or not covered.
  template <class Sink>
  bool step(Sink& out) {
    if (!value_.empty()) {
      continue_value(out);
      return true;
    }
    auto& message = open_.back();
    if (!message.rest.empty())
      return write_field(message, out);
    out.append(message.last == nullptr ? "{}" : message.last->is_repeated() ? "]}" : "}");
    open_.pop_back();
    return true;
  }

private:
  struct open_message {
    const Descriptor* type;
    std::string_view rest;
    /// The field written last; null before the opening brace.
    const FieldDescriptor* last = nullptr;
  };

  template <class Sink>
  bool write_field(open_message& message, Sink& out) {
    std::uint64_t tag = 0;
    std::uint64_t number = 0; // the value, or the length of what follows
    if (!take_varint(message.rest, tag) || tag > UINT32_MAX || !take_varint(message.rest, number))
      return false;
    const auto* field = message.type->FindFieldByNumber(static_cast<int>(tag >> 3));
    if (field == nullptr)
      return false;
    write_name(std::exchange(message.last, field), *field, out);
    const auto wire_type = tag & 7;
    if (wire_type == 0)
      return write_number(*field, number, out);
    if (wire_type != 2 || number > message.rest.size())
      return false;
    const auto content = message.rest.substr(0, number);
    message.rest.remove_prefix(number);
    if (field->type() == FieldDescriptor::TYPE_MESSAGE && !field->is_map()) {
      open_.push_back({field->message_type(), content});
      return true;
    }
    out.append("\"");
    value_ = content;
    continue_value(out);
    return field->type() == FieldDescriptor::TYPE_BYTES;
  }

  template <class Sink>
  static void write_name(const FieldDescriptor* last, const FieldDescriptor& field, Sink& out) {
    if (last == &field && field.is_repeated())
      return out.append(",");
    out.append(last == nullptr ? "{\"" : last->is_repeated() ? "],\"" : ",\"");
    out.append(field.name());
    out.append(field.is_repeated() ? "\":[" : "\":");
  }

  template <class Sink>
  static bool write_number(const FieldDescriptor& field, std::uint64_t number, Sink& out) {
    switch (field.type()) {
    case FieldDescriptor::TYPE_INT64:
      append_quoted(out, static_cast<std::int64_t>(number));
      return true;
    case FieldDescriptor::TYPE_UINT64:
      append_quoted(out, number);
      return true;
    case FieldDescriptor::TYPE_BOOL:
      out.append(number != 0 ? "true" : "false");
      return true;
    default:
      return false;
    }
  }

  template <class Sink>
  void continue_value(Sink& out) {
    const auto part = value_.substr(0, base64_step_bytes);
    value_.remove_prefix(part.size());
    out.append_base64(part);
    if (value_.empty())
      out.append("\"");
  }

  std::vector<open_message> open_;
  /// The rest of a bytes field whose text has begun.
  std::string_view value_;
};

class json_body final : public body_generator {
public:
  json_body(const Descriptor& type, blob message, std::size_t size)
      : message_(std::move(message)), cursor_(type, message_.view()), size_(size) {}

  std::size_t size() const override {
    return size_;
  }

  void generate(std::vector<char>& to, std::size_t length) override {
    while (length > 0) {
      if (taken_ == pending_.text.size())
        refill();
      const auto part = std::string_view{pending_.text}.substr(taken_, length);
      to.insert(to.end(), part.begin(), part.end());
      taken_ += part.size();
      length -= part.size();
    }
  }

private:
  void refill() {
    ensure(!cursor_.done(), "reads stay within the JSON body");
    pending_.text.clear();
    taken_ = 0;
    while (!cursor_.done() && pending_.text.size() < base64_step_bytes)
      ensure(cursor_.step(pending_), "the message was checked when it was measured");
  }

  const blob message_;
  json_cursor cursor_;
  const std::size_t size_;
  text_sink pending_;
  /// Bytes of `pending_` that have left.
  std::size_t taken_ = 0;
};

} // namespace

std::shared_ptr<body_generator> make_json_body(const Descriptor& type, blob message) {
  size_sink measured;
  for (json_cursor cursor{type, message.view()}; !cursor.done();)
    if (!cursor.step(measured))
      return nullptr;
  return std::make_shared<json_body>(type, std::move(message), measured.size);
}

} // namespace troupe::gateway
