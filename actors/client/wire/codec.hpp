#pragma once

#include "messages/ids.hpp"
#include "messages/varint.hpp"
#include "messages/wire_reader.hpp"

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

/// Protobuf's wire format for plain structs. The client cannot use libprotobuf: a process can load
/// only one version of it, and Debian's archive cannot be linked into a shared library.
namespace troupe::clients::wire {

/// Returns a message whose fields are numbered from 1. It refers to lvalues and owns rvalues.
template <class... Fields>
std::tuple<Fields...> message(Fields&&... fields) {
  return std::tuple<Fields...>{std::forward<Fields>(fields)...};
}

/// In a message, sets the number of the next field.
struct from {
  std::uint64_t number;
};

/// Makes a struct a message. A specialization has `static auto fields(auto& x)`, which returns one.
template <class T>
struct schema {
  static auto fields(auto& x) -> decltype(x.fields()) {
    return x.fields();
  }
};

namespace detail {

template <class T, template <class...> class Template>
inline constexpr bool is_a = false;
template <class... Arguments, template <class...> class Template>
inline constexpr bool is_a<Template<Arguments...>, Template> = true;

template <class T>
concept number = std::is_integral_v<T> || std::is_enum_v<T>;

template <class T>
void for_each_field(T& x, auto visit) {
  using plain = std::remove_const_t<T>;
  if constexpr (is_a<plain, std::tuple>) {
    std::uint64_t next = 1;
    const auto step = [&]<class Field>(Field& field) {
      if constexpr (std::is_same_v<const Field, const from>)
        next = field.number;
      else
        visit(next++, field);
    };
    std::apply([&](auto&... fields) { (step(fields), ...); }, x);
  } else {
    auto fields = schema<plain>::fields(x);
    for_each_field(fields, visit);
  }
}

/// Omits a default value, unless it is an element or an optional.
template <class T>
void write(std::uint64_t field, const T& x, std::string& out, bool is_explicit = false) {
  constexpr unsigned length_delimited = 2;
  if constexpr (is_a<T, std::vector>) {
    for (const auto& element : x)
      write(field, element, out, true);
  } else if constexpr (is_a<T, std::optional>) {
    if (x)
      write(field, *x, out, true);
  } else if constexpr (is_a<T, strong_number>) {
    write(field, x.value, out, is_explicit);
  } else if constexpr (std::is_same_v<T, std::chrono::seconds>) {
    write(field, x.count(), out, is_explicit);
  } else if constexpr (number<T>) {
    if (const auto value = static_cast<std::uint64_t>(x); is_explicit || value != 0) {
      append_varint(field << 3, out);
      append_varint(value, out);
    }
  } else if constexpr (std::is_convertible_v<T, std::string_view>) {
    if (is_explicit || !x.empty()) {
      append_varint(field << 3 | length_delimited, out);
      append_varint(x.size(), out);
      out += x;
    }
  } else {
    append_varint(field << 3 | length_delimited, out);
    const auto begin = out.size();
    for_each_field(x, [&](std::uint64_t inner, const auto& value) { write(inner, value, out); });
    std::string length;
    append_varint(out.size() - begin, length);
    out.insert(begin, length);
  }
}

template <class T>
bool read_message(std::string_view bytes, T& x);

/// Repeated numbers must not be packed. No response has any.
template <class T>
bool read(etcd::wire_reader& in, T& x) {
  if constexpr (is_a<T, std::vector>)
    return read(in, x.emplace_back());
  else if constexpr (is_a<T, std::optional>)
    return read(in, x.emplace());
  else if constexpr (is_a<T, strong_number>)
    return read(in, x.value);
  else if constexpr (number<T> || std::is_same_v<T, std::chrono::seconds>)
    x = static_cast<T>(in.signed_number());
  else if constexpr (std::is_same_v<T, std::string>)
    x = in.bytes();
  else
    return read_message(in.bytes(), x);
  return true;
}

template <class T>
bool read_message(std::string_view bytes, T& x) {
  etcd::wire_reader in{bytes};
  bool is_valid = true;
  while (is_valid && in.next())
    for_each_field(x, [&, found = in.field()](std::uint64_t field, auto& value) {
      if (field == found)
        is_valid = read(in, value);
    });
  return is_valid && !in.failed();
}

} // namespace detail

template <class Message>
std::string encode(const Message& x) {
  std::string out;
  detail::for_each_field(
    x, [&](std::uint64_t field, const auto& value) { detail::write(field, value, out); });
  return out;
}

/// Adds the fields in `bytes` to `x`, and skips unknown ones. Returns false if they are malformed.
template <class Message>
[[nodiscard]] bool decode(std::string_view bytes, Message&& x) {
  return detail::read_message(bytes, x);
}

} // namespace troupe::clients::wire
