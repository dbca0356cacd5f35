#include "apps/troupe-bench/load/object_text.hpp"

#include <algorithm>
#include <iterator>
#include <random>

namespace troupe::bench {

namespace {

constexpr std::uint64_t start_offsets = 1 << 20;

/// Appends bytes that are typical of protobuf with JSON in it. Earlier ones are more frequent.
void append_letters(std::string& to, std::uint64_t count, std::minstd_rand& engine) {
  using namespace std::string_view_literals;
  constexpr auto letters =
    "e\"ta:onrisc{}f-,lm.pdu/\n\x12g\0v1kby0h2\x1aRSAC3T8EI54N6_\bO7w9x*PD\\ \x10"sv;
  std::generate_n(std::back_inserter(to), count, [&] {
    const auto limit = engine() % letters.size();
    return letters[limit * (1 + (engine() % letters.size())) / letters.size()];
  });
}

std::uint64_t version_seed(std::uint64_t position, std::int64_t version) {
  return position + (static_cast<std::uint64_t>(version) << 32);
}

} // namespace

object_text::object_text(const object_profile& profile, std::uint64_t objects, std::uint64_t size,
                         bool compresses)
    : profile_{profile}, size_{size},
      positions_per_workload_{UINT64_MAX / (1 + (objects / profile.per_workload))} {
  if (!compresses)
    return;
  std::minstd_rand engine{1}; // NOLINT(cert-msc32-c,cert-msc51-cpp): equal values in every run
  while (text_.size() < start_offsets + size) {
    const auto bytes = 8 + (engine() % 32); // of a repetition; a new word has half as many
    if (text_.size() < 64 || engine() % 100 < profile.new_percent) {
      append_letters(text_, bytes / 2, engine);
    } else { // from nearby, so that the original is mostly in the same value
      const auto last = text_.size() - bytes;
      text_ += text_.substr(last - (engine() % std::min(last, 1 + (size / 4))), bytes);
    }
  }
  append_letters(letters_, start_offsets + size, engine);
}

std::string object_text::value(std::uint64_t position, std::int64_t version) const {
  if (text_.empty())
    return space_.value(version_seed(position, version), size_);
  const auto workload = position / positions_per_workload_;
  const auto shared = size_ * profile_.shared_percent / 100;
  std::string result;
  result.reserve(size_);
  result.append(text_, 0, shared);
  result.append(text_, space_.position(workload) % start_offsets, size_ - shared);
  overwrite(result, profile_.of_object, profile_.of_object.period / 2, position);
  overwrite(result, profile_.of_version, 0, version_seed(position, version));
  id(position, version).copy(result.data(), id_bytes);
  return result;
}

std::string object_text::id(std::uint64_t position, std::int64_t version) const {
  return space_.value(version_seed(position, version), std::min(id_bytes, size_));
}

void object_text::overwrite(std::string& value, object_profile::stripes where, std::uint64_t first,
                            std::uint64_t seed) const {
  auto from = space_.position(seed) % start_offsets;
  for (auto at = first; at < size_; at += where.period)
    from += letters_.copy(&value[at], std::min(where.bytes, size_ - at), from);
}

} // namespace troupe::bench
