#include "actors/watch/events/packed_interest.hpp"

#include <algorithm>
#include <new>
#include <string>

namespace troupe::watch {

packed_interest::packed_interest(const watch_interest& interest) {
  const auto& keys = interest.keys;
  const bool has_end = keys.end && !keys.single();
  const auto end = has_end ? std::string_view{*keys.end} : std::string_view{};
  flags_ = static_cast<std::uint8_t>(
    (interest.puts ? with_puts : 0) | (interest.deletions ? with_deletions : 0)
    | (interest.previous ? with_previous : 0) | (interest.crosses_skips ? 0 : no_skips)
    | (keys.single() ? single_key : 0) | (has_end ? with_end : 0));
  keys_ = new (::operator new(sizeof(key_block) + keys.begin.size() + end.size()))
    key_block{.first_size = static_cast<std::uint32_t>(keys.begin.size()),
              .end_size = static_cast<std::uint32_t>(end.size())};
  std::ranges::copy(end, std::ranges::copy(keys.begin, keys_->bytes()).out);
}

watch_interest packed_interest::unpack() const {
  watch_interest result{.keys = {},
                        .puts = puts(),
                        .deletions = deletions(),
                        .previous = previous(),
                        .crosses_skips = (flags_ & no_skips) == 0};
  result.keys.begin = first_key();
  if (is_single_key())
    result.keys.end = result.keys.begin + '\0';
  else if ((flags_ & with_end) != 0)
    result.keys.end.emplace(keys_->bytes() + keys_->first_size, keys_->end_size);
  return result;
}

} // namespace troupe::watch
