#include "apps/troupe-bench/load/object_text.hpp"

#include <algorithm>
#include <array>
#include <random>

namespace troupe::bench {

namespace {

constexpr std::uint64_t start_offsets = 1 << 20;
constexpr std::uint64_t bytes_per_id = 200;

} // namespace

object_text::object_text(std::uint64_t size, bool compresses) : size_{size} {
  std::mt19937 engine{1}; // NOLINT(cert-msc32-c,cert-msc51-cpp): equal values in every run
  const auto word = [&] {
    std::string result(12 + (engine() % 16), ' ');
    std::ranges::generate(result, [&] { return static_cast<char>('a' + (engine() % 26)); });
    return '"' + result + '"';
  };
  std::array<std::string, 24> fields;
  for (auto& each : fields)
    each = word().append(":").append(word()).append(",");
  while (compresses && fields_.size() < start_offsets + size)
    fields_ += fields[engine() % fields.size()];
}

std::string object_text::value(std::uint64_t number, std::int64_t version) const {
  if (fields_.empty())
    return random(number, version, size_);
  auto result = fields_.substr(number * 10'007 % start_offsets, size_);
  const auto ids = random(number, version, (1 + (size_ / bytes_per_id)) * id_bytes);
  for (std::uint64_t at = 0; at < size_; at += bytes_per_id)
    ids.copy(&result[at], std::min(id_bytes, size_ - at), at / bytes_per_id * id_bytes);
  return result;
}

std::string object_text::id(std::uint64_t number, std::int64_t version) const {
  return random(number, version, std::min(id_bytes, size_));
}

std::string object_text::random(std::uint64_t number, std::int64_t version,
                                std::uint64_t bytes) const {
  return space_.value(number + (static_cast<std::uint64_t>(version) << 32), bytes);
}

} // namespace troupe::bench
