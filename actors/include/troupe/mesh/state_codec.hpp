#pragma once

#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <ranges>
#include <span>
#include <string>
#include <string_view>
#include <troupe/mesh/layout.hpp>
#include <tuple>
#include <type_traits>
#include <utility>
#include <variant>

/// Internal: encodes the state of a durable actor as CBOR, with the names of its fields. See "Mesh"
/// in storage/format.md.
namespace troupe::meshes {

enum class cbor_type : std::uint8_t { natural, negative, bytes, text, array, map, tag, simple };

/// The stored fields that a state's type lacks, still encoded.
struct unknown_fields {
  std::size_t count = 0;
  std::string bytes;
};

template <class T>
concept stored_as_integer = (std::is_integral_v<T> || std::is_enum_v<T>) && sizeof(T) <= 8;

template <class T>
concept stored_as_float = std::is_same_v<T, float> || std::is_same_v<T, double>;

template <class T>
concept stored_as_sequence = std::ranges::range<T> && !std::ranges::view<T>
                             && !std::is_same_v<std::ranges::range_value_t<T>, T>;

template <class T>
inline constexpr std::size_t field_count =
  std::tuple_size_v<decltype(fields_of(std::declval<T>()))>;

template <class T>
concept stored_as_struct = field_count<T> > 0 || std::is_empty_v<T>;

template <class T>
using integer_of =
  std::conditional_t<std::is_enum_v<T>, std::underlying_type<T>, std::type_identity<T>>::type;

template <class T>
std::span<const std::string_view> field_names() {
  static const auto names = []<std::size_t... Is>(std::index_sequence<Is...>) {
    return std::array<std::string_view, sizeof...(Is)>{
      name_of_field<&get<Is>(fields_of(specimen<T>.value))>()...};
  }(std::make_index_sequence<field_count<T>>{});
  return names;
}

class state_writer;
class state_reader;

/// Erases the type of a state.
struct state_type {
  void (*write)(state_writer&, const void*, const unknown_fields&);
  void (*read)(state_reader&, void*, unknown_fields&);
};

/// By name, in milliseconds since 1970.
using reminder_times = std::map<std::string, std::int64_t>;

/// Convert between a state and the value of its key. The second throws as `state_reader` does.
std::string write_stored(const reminder_times& reminders, state_type type, const void* state,
                         const unknown_fields& kept);
reminder_times read_stored(std::string_view value, state_type type, void* state,
                           unknown_fields& kept);

class state_writer {
public:
  std::string bytes;

  template <class T>
  void write(const T& value, const unknown_fields& kept = {}) {
    if constexpr (stored_as_integer<T>) {
      // NOLINTNEXTLINE(bugprone-signed-char-misuse): the sign is stored.
      const auto bits = static_cast<std::uint64_t>(value);
      const bool is_negative = std::is_signed_v<integer_of<T>> && (bits >> 63) != 0;
      write_head(is_negative ? cbor_type::negative : cbor_type::natural,
                 is_negative ? ~bits : bits);
    } else if constexpr (stored_as_float<T>) {
      write_float(value);
    } else if constexpr (std::is_same_v<T, std::string>) {
      write_string(cbor_type::bytes, value);
    } else if constexpr (is_one_of<T, std::chrono::duration>) {
      write_all(value.count(), T::period::num, T::period::den);
    } else if constexpr (is_one_of<T, std::chrono::time_point>) {
      write(value.time_since_epoch());
    } else if constexpr (is_one_of<T, std::optional>) {
      value ? write_all(*value) : write_all();
    } else if constexpr (is_one_of<T, std::variant>) {
      std::visit([&](const auto& held) { write_all(value.index(), held); }, value);
    } else if constexpr (is_one_of<T, std::pair, std::tuple>) {
      std::apply([this](const auto&... parts) { write_all(parts...); }, value);
    } else if constexpr (stored_as_sequence<T>) {
      write_head(cbor_type::array, std::ranges::size(value));
      for (const auto& element : value)
        write(element);
    } else if constexpr (stored_as_struct<T>) {
      write_head(cbor_type::map, field_count<T> + kept.count);
      std::apply(
        [this, name = field_names<T>().begin()](const auto&... fields) mutable {
          ((write_string(cbor_type::text, *name++), write(fields)), ...);
        },
        fields_of(value));
      bytes += kept.bytes;
    } else {
      static_assert(false, "a durable state cannot contain this type; see troupe::durable");
    }
  }

  void write_head(cbor_type type, std::uint64_t argument);

private:
  template <class... Ts>
  void write_all(const Ts&... values) {
    write_head(cbor_type::array, sizeof...(Ts));
    (write(values), ...);
  }

  void write_float(double value);
  void write_string(cbor_type type, std::string_view value);
  void write_big_endian(std::uint64_t value, unsigned size);
};

/// Its functions throw `std::runtime_error` with the field and the reason, unless the stored value
/// fits its type without a loss.
class state_reader {
public:
  explicit state_reader(std::string_view bytes) : rest_{bytes} {}

  /// A field that is not stored keeps its value. `kept` gets the unknown fields of `value` itself.
  template <class T>
  void read(T& value, unknown_fields* kept = nullptr) {
    if constexpr (stored_as_integer<T>) {
      using limits = std::numeric_limits<integer_of<T>>;
      value = static_cast<T>(read_integer(limits::min(), limits::max()));
    } else if constexpr (stored_as_float<T>) {
      value = static_cast<T>(read_float(std::is_same_v<T, float>));
    } else if constexpr (std::is_same_v<T, std::string>) {
      value = take(read_head(cbor_type::bytes));
    } else if constexpr (is_one_of<T, std::chrono::duration>) {
      std::tuple<typename T::rep, std::intmax_t, std::intmax_t> stored;
      read(stored);
      value = T{get<0>(stored)};
      require(stored == std::tuple{get<0>(stored), T::period::num, T::period::den},
              "it was stored in another unit");
    } else if constexpr (is_one_of<T, std::chrono::time_point>) {
      typename T::duration since_epoch{};
      read(since_epoch);
      value = T{since_epoch};
    } else if constexpr (is_one_of<T, std::optional>) {
      value.reset();
      if (read_size(0, 1) == 1)
        read(value.emplace());
    } else if constexpr (is_one_of<T, std::variant>) {
      read_size(2, 2);
      emplace_at(value, read_integer(0, std::variant_size_v<T> - 1));
      std::visit([this](auto& held) { read(held); }, value);
    } else if constexpr (is_one_of<T, std::pair, std::tuple>) {
      read_size(std::tuple_size_v<T>, std::tuple_size_v<T>);
      std::apply([this](auto&... parts) { (read(writable(parts)), ...); }, value);
    } else if constexpr (stored_as_sequence<T>) {
      read_sequence(value);
    } else if constexpr (stored_as_struct<T>) {
      read_fields(field_names<T>(), kept, [&](std::size_t index) {
        std::apply(
          [&](auto&... fields) { ((index-- == 0 ? read(writable(fields)) : void()), ...); },
          fields_of(value));
      });
    }
  }

private:
  friend reminder_times read_stored(std::string_view, state_type, void*, unknown_fields&);

  /// For the results of `fields_of`, and the key of a map's element before it is inserted.
  template <class T>
  static T& writable(const T& field) {
    return const_cast<T&>(field);
  }

  template <class T>
  void read_sequence(T& all) {
    if constexpr (requires { all.clear(); }) {
      all.clear();
      for (auto left = read_size(0, rest_.size()); left > 0; --left) {
        std::ranges::range_value_t<T> element{};
        read(element);
        all.insert(all.end(), std::move(element));
      }
    } else {
      read_size(std::ranges::size(all), std::ranges::size(all));
      for (auto& element : all)
        read(element);
    }
  }

  static void require(bool holds, const char* problem);
  /// Reads the head of an array, and returns its size.
  std::size_t read_size(std::size_t least, std::size_t most);
  std::string_view take(std::uint64_t size);
  std::pair<cbor_type, std::uint64_t> read_head();
  std::uint64_t read_head(cbor_type expected);
  /// Returns a negative number in two's complement.
  std::uint64_t read_integer(std::int64_t least, std::uint64_t most);
  double read_float(bool is_single);
  void read_fields(std::span<const std::string_view> names, unknown_fields* kept,
                   const std::function<void(std::size_t)>& read_field);
  void skip_value();

  std::string_view rest_;
};

template <class State>
inline constexpr state_type state_type_of{
  [](state_writer& to, const void* value, const unknown_fields& kept) {
    to.write(*static_cast<const State*>(value), kept);
  },
  [](state_reader& from, void* value, unknown_fields& kept) {
    from.read(*static_cast<State*>(value), &kept);
  }};

} // namespace troupe::meshes
