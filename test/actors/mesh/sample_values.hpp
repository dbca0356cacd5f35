#pragma once

#include <array>
#include <bit>
#include <caf/all.hpp>
#include <cmath>
#include <deque>
#include <limits>
#include <list>
#include <map>
#include <random>
#include <set>
#include <unordered_map>

namespace troupe::test {

/// A floating-point value that is compared by its bits; a `long double` NaN only by its sign.
template <class T>
struct exact {
  T value = 0;

  bool operator==(const exact& other) const {
    if constexpr (std::is_same_v<T, long double>)
      return std::signbit(value) == std::signbit(other.value)
             && (value == other.value || (std::isnan(value) && std::isnan(other.value)));
    else
      return std::bit_cast<std::array<char, sizeof(T)>>(value)
             == std::bit_cast<std::array<char, sizeof(T)>>(other.value);
  }

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, exact& x) {
    return f(x.value);
  }
};

/// A value of each type that CAF serializes. No default may show through.
struct sample {
  std::tuple<std::int8_t, std::int16_t, std::int32_t, std::int64_t> with_sign;
  std::tuple<std::uint8_t, std::uint16_t, std::uint32_t, std::uint64_t> without_sign;
  std::tuple<bool, char, wchar_t, char16_t, char32_t, std::byte, caf::atom_value> small;
  std::tuple<exact<float>, exact<double>, exact<long double>> real;
  std::string text = "default";
  std::u16string text16 = u"default";
  std::u32string text32 = U"default";
  std::tuple<caf::timespan, caf::timestamp, caf::duration, std::chrono::sys_days,
             std::chrono::duration<float>, std::chrono::duration<double, std::milli>>
    times;
  std::vector<char> bytes = {'d'};
  std::vector<bool> flags;
  std::vector<exact<double>> numbers = {{}};
  std::tuple<std::list<int>, std::deque<int>, std::set<int>, std::array<int, 2>> sequences;
  std::multimap<int, exact<float>> ordered;
  std::unordered_map<std::string, int> hashed;
  caf::optional<exact<double>> maybe = exact<double>{};
  caf::variant<int, std::string, exact<double>> choice;
  caf::config_value setting;

  bool operator==(const sample&) const = default;

  template <class Inspector>
  friend typename Inspector::result_type inspect(Inspector& f, sample& x) {
    return f(x.with_sign, x.without_sign, x.small, x.real, x.text, x.text16, x.text32, x.times,
             x.bytes, x.flags, x.numbers, x.sequences, x.ordered, x.hashed, x.maybe, x.choice,
             x.setting);
  }

  friend std::string to_string(const sample&) {
    return "sample";
  }
};

/// Draws values, and favors the limits of their types.
class sample_source {
public:
  /// With `only_ordinary`, a floating-point value is a normal number or +0.
  explicit sample_source(std::uint64_t seed, bool only_ordinary = false)
      : random_{seed}, only_ordinary_{only_ordinary} {}

  template <class T>
  T integer() {
    using limits = std::numeric_limits<T>;
    return std::array{limits::min(), limits::max(), T{}, static_cast<T>(random_()),
                      static_cast<T>(random_())}[random_() % 5];
  }

  template <class T>
  T real() {
    using limits = std::numeric_limits<T>;
    const auto fraction = std::generate_canonical<T, limits::digits>(random_);
    const auto exponent = static_cast<int>(random_() % limits::max_exponent);
    const std::array values{T{},
                            limits::min(),
                            limits::max(),
                            fraction,
                            std::ldexp(fraction, exponent),
                            std::ldexp(fraction, -exponent),
                            limits::min() * fraction,
                            std::ldexp(limits::min(), -exponent % limits::digits) * fraction,
                            limits::denorm_min(),
                            limits::infinity(),
                            limits::quiet_NaN(),
                            limits::signaling_NaN()};
    const T drawn = values[random_() % values.size()];
    const T result = random_() % 2 == 0 ? drawn : -drawn;
    return only_ordinary_ && !std::isnormal(result) ? T{} : result;
  }

  template <class Sequence>
  Sequence sequence() {
    Sequence result(random_() % 3 == 0 ? 0 : random_() % 200, {});
    for (auto&& each : result)
      each = integer<typename Sequence::value_type>();
    return result;
  }

  sample draw() {
    using namespace std::chrono;
    // CAF compares these with `==`.
    const auto number = [this](auto value) { return std::isnan(value) ? 1 : value; };
    sample x{.with_sign = {integer<std::int8_t>(), integer<std::int16_t>(), integer<std::int32_t>(),
                           integer<std::int64_t>()},
             .without_sign = {integer<std::uint8_t>(), integer<std::uint16_t>(),
                              integer<std::uint32_t>(), integer<std::uint64_t>()},
             .small = {integer<bool>(), integer<char>(), integer<wchar_t>(), integer<char16_t>(),
                       integer<char32_t>(), std::byte{integer<std::uint8_t>()},
                       caf::atom_value{integer<std::uint64_t>()}},
             .real = {{real<float>()}, {real<double>()}, {real<long double>()}},
             .text = sequence<std::string>(),
             .text16 = sequence<std::u16string>(),
             .text32 = sequence<std::u32string>(),
             .times = {nanoseconds{integer<std::int64_t>()},
                       caf::timestamp{nanoseconds{integer<std::int64_t>()}},
                       caf::duration{caf::time_unit::seconds, integer<std::uint32_t>()},
                       sys_days{days{integer<int>()}}, duration<float>{number(real<float>())},
                       duration<double, std::milli>{number(real<double>())}},
             .bytes = sequence<std::vector<char>>(),
             .flags = sequence<std::vector<bool>>(),
             .numbers = {},
             .sequences = {sequence<std::list<int>>(),
                           sequence<std::deque<int>>(),
                           {integer<int>(), integer<int>()},
                           {integer<int>(), integer<int>()}},
             .maybe = caf::none,
             .setting = caf::config_value{number(real<double>())}};
    for (auto count = random_() % 4; count > 0; --count) {
      x.numbers.push_back({real<double>()});
      x.ordered.emplace(integer<bool>(), exact<float>{real<float>()});
      x.hashed[sequence<std::string>()] = integer<int>();
      x.maybe = exact<double>{real<double>()};
    }
    if (integer<bool>())
      x.choice = exact<double>{real<double>()};
    else if (integer<bool>())
      x.choice = sequence<std::string>();
    return x;
  }

private:
  std::mt19937_64 random_;
  bool only_ordinary_;
};

inline sample sample_of(std::uint64_t seed) {
  return sample_source{seed}.draw();
}

} // namespace troupe::test
