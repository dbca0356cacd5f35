#include <algorithm>
#include <bit>
#include <cmath>
#include <fmt/format.h>
#include <stdexcept>
#include <troupe/mesh/state_codec.hpp>

namespace troupe::meshes {

namespace {

constexpr unsigned state_format = 1;

/// A head holds a smaller argument itself. From here on, 1, 2, 4 or 8 bytes follow.
constexpr unsigned first_long_argument = 24;
constexpr char float64_head = '\xfb';
constexpr const char* other_type = "it was stored as another type";

} // namespace

std::string write_stored(const reminder_times& reminders, state_type type, const void* state,
                         const unknown_fields& kept) {
  state_writer writer;
  writer.write_head(cbor_type::array, 3);
  writer.write(state_format);
  writer.write(reminders);
  type.write(writer, state, kept);
  return std::move(writer.bytes);
}

reminder_times read_stored(std::string_view value, state_type type, void* state,
                           unknown_fields& kept) {
  state_reader reader{value};
  unsigned format = 0;
  reader.read_size(1, SIZE_MAX);
  reader.read(format);
  state_reader::require(format == state_format, "it has a newer format; upgrade this process");
  reminder_times reminders;
  reader.read(reminders);
  type.read(reader, state, kept);
  state_reader::require(reader.rest_.empty(), "bytes follow the value");
  return reminders;
}

void state_writer::write_head(cbor_type type, std::uint64_t argument) {
  const auto size =
    argument < first_long_argument ? 0U : std::bit_ceil((std::bit_width(argument) + 7U) / 8U);
  bytes +=
    static_cast<char>(std::to_underlying(type) << 5U
                      | (size == 0 ? argument : first_long_argument + std::countr_zero(size)));
  write_big_endian(argument, size);
}

void state_writer::write_big_endian(std::uint64_t value, unsigned size) {
  while (size > 0)
    bytes += static_cast<char>(value >> (8 * --size));
}

void state_writer::write_float(double value) {
  bytes += float64_head;
  write_big_endian(std::bit_cast<std::uint64_t>(value), sizeof value);
}

void state_writer::write_string(cbor_type type, std::string_view value) {
  write_head(type, value.size());
  bytes += value;
}

void state_reader::require(bool holds, const char* problem) {
  if (!holds)
    throw std::runtime_error{problem};
}

std::string_view state_reader::take(std::uint64_t size) {
  require(size <= rest_.size(), "the value is cut short");
  return std::exchange(rest_, rest_.substr(size)).substr(0, size);
}

std::pair<cbor_type, std::uint64_t> state_reader::read_head() {
  const unsigned first = static_cast<unsigned char>(take(1).front());
  std::uint64_t argument = first & 31U;
  require(argument < first_long_argument + 4, other_type);
  if (argument >= first_long_argument)
    argument = std::ranges::fold_left(
      take(std::uint64_t{1} << (argument - first_long_argument)), std::uint64_t{0},
      [](std::uint64_t high, unsigned char low) { return high << 8U | low; });
  return {static_cast<cbor_type>(first >> 5U), argument};
}

std::uint64_t state_reader::read_head(cbor_type expected) {
  const auto [type, argument] = read_head();
  require(type == expected, other_type);
  return argument;
}

std::size_t state_reader::read_size(std::size_t least, std::size_t most) {
  const auto size = read_head(cbor_type::array);
  require(size >= least && size <= most, "it was stored with another number of elements");
  return size;
}

std::uint64_t state_reader::read_integer(std::int64_t least, std::uint64_t most) {
  const auto [type, argument] = read_head();
  const bool is_negative = type == cbor_type::negative;
  require(is_negative || type == cbor_type::natural, other_type);
  require(is_negative ? std::cmp_less_equal(argument, -(least + 1)) : argument <= most,
          "the stored number is out of range");
  return is_negative ? ~argument : argument;
}

double state_reader::read_float(bool is_single) {
  require(rest_.starts_with(float64_head), other_type);
  const auto value = std::bit_cast<double>(read_head().second);
  require(!is_single || std::isnan(value) || static_cast<float>(value) == value,
          "the stored number does not fit a float");
  return value;
}

void state_reader::skip_value() {
  for (std::uint64_t left = 1; left > 0; --left) {
    const auto [type, argument] = read_head();
    if (type == cbor_type::bytes || type == cbor_type::text)
      take(argument);
    else if (type == cbor_type::array || type == cbor_type::map)
      left +=
        std::min<std::uint64_t>(argument, rest_.size() + 1) * (type == cbor_type::map ? 2 : 1);
  }
}

void state_reader::read_fields(std::span<const std::string_view> names, unknown_fields* kept,
                               const std::function<void(std::size_t)>& read_field) {
  std::size_t found = 0;
  std::optional<std::string_view> unknown;
  for (auto left = read_head(cbor_type::map); left > 0; --left) {
    const auto start = rest_;
    const auto name = take(read_head(cbor_type::text));
    if (const auto known = std::ranges::find(names, name); known != names.end()) {
      ++found;
      try {
        read_field(static_cast<std::size_t>(known - names.begin()));
      } catch (const std::runtime_error& error) {
        throw std::runtime_error{fmt::format("{}: {}", name, error.what())};
      }
      continue;
    }
    unknown = name;
    skip_value();
    if (kept != nullptr) {
      ++kept->count;
      kept->bytes += start.substr(0, start.size() - rest_.size());
    }
  }
  // Beside a new field it may have been renamed, and the new one would start from its default.
  if (unknown && (kept == nullptr || found < names.size()))
    throw std::runtime_error{
      fmt::format("the type lacks the stored field {:?}; add it again", unknown->substr(0, 200))};
}

} // namespace troupe::meshes
