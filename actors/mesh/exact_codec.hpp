// CAF's binary format, with exact floating-point values. CAF's own serializer never returns from an
// infinity, and changes NaN, -0 and subnormal numbers. See "Mesh" in storage/format.md.

#pragma once

#include <array>
#include <bit>
#include <caf/expected.hpp>
#include <caf/stream_deserializer.hpp>
#include <caf/stream_serializer.hpp>
#include <charconv>
#include <cmath>
#include <spanstream>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::meshes {

/// Follows bytes that CAF would misread. Earlier releases refuse them, because bytes are left over.
inline constexpr std::string_view exact_suffix = "\377IEEE754";

class exact_serializer final : public caf::stream_serializer<std::stringbuf&> {
public:
  using stream_serializer::stream_serializer;

  bool needs_suffix = false;

private:
  using stream_serializer::apply_impl;

  template <class T>
  T noted(T x) {
    needs_suffix = needs_suffix || (!std::isnormal(x) && (x != 0 || std::signbit(x)));
    return x;
  }

  caf::error apply_impl(float& x) override {
    return apply_int(std::bit_cast<std::uint32_t>(noted(x)));
  }

  caf::error apply_impl(double& x) override {
    return apply_int(std::bit_cast<std::uint64_t>(noted(x)));
  }

  caf::error apply_impl(long double& x) override {
    std::array<char, 128> text{};
    const auto written =
      std::to_chars(text.begin(), text.end(), noted(x), std::chars_format::general,
                    std::numeric_limits<long double>::digits);
    return (*this)(std::string{text.data(), written.ptr});
  }
};

class exact_deserializer final : public caf::stream_deserializer<std::spanbuf&> {
public:
  exact_deserializer(caf::execution_unit* context, std::spanbuf& input, bool has_suffix)
      : stream_deserializer{context, input}, input_{input}, has_suffix_{has_suffix} {}

private:
  using stream_deserializer::apply_impl;

  template <class Bits, class T>
  caf::error read_float(T& x) {
    if (!has_suffix_)
      return apply_float(x);
    Bits bits = 0;
    auto failure = apply_int(bits);
    x = std::bit_cast<T>(bits);
    return failure;
  }

  caf::error apply_impl(float& x) override {
    return read_float<std::uint32_t>(x);
  }

  caf::error apply_impl(double& x) override {
    return read_float<std::uint64_t>(x);
  }

  caf::error apply_impl(long double& x) override {
    std::string text;
    const bool is_valid = !apply(text)
                          && std::from_chars(text.data(), text.data() + text.size(), x)
                               == std::from_chars_result{text.data() + text.size(), {}};
    return is_valid ? caf::error{} : caf::sec::invalid_argument;
  }

  /// The base class would allocate any size that the input names.
  caf::error apply_impl(std::string& x) override {
    std::size_t size = 0;
    if (begin_sequence(size) || std::cmp_greater(size, input_.in_avail()))
      return caf::sec::end_of_stream;
    x.resize(size);
    return apply_raw(size, x.data());
  }

  std::spanbuf& input_;
  bool has_suffix_;
};

/// Returns the bytes that `write(caf::serializer&)` produces, or its error. Without a context, CAF
/// refuses actor handles.
caf::expected<std::string> serialize_exactly(caf::execution_unit* context, const auto& write) {
  std::stringbuf output;
  exact_serializer sink{context, output};
  if (auto failure = write(sink))
    return failure;
  return std::move(output).str().append(sink.needs_suffix ? exact_suffix : "");
}

/// Fails unless `read(caf::deserializer&)` succeeds and uses all bytes.
caf::error deserialize_exactly(caf::execution_unit* context, std::string_view bytes,
                               const auto& read) {
  std::spanbuf input{{const_cast<char*>(bytes.data()), bytes.size()}, std::ios::in};
  exact_deserializer source{context, input, bytes.ends_with(exact_suffix)};
  if (auto failure = read(source))
    return failure;
  const auto rest = bytes.substr(bytes.size() - static_cast<std::size_t>(input.in_avail()));
  return rest.empty() || rest == exact_suffix ? caf::error{} : caf::sec::invalid_argument;
}

} // namespace troupe::meshes
