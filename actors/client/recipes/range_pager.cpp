#include "actors/client/recipes/range_pager.hpp"

#include <algorithm>

namespace troupe::clients {

namespace {

constexpr std::int64_t first_page_pairs = 100;
constexpr std::int64_t max_page_pairs = 10'000;
constexpr std::int64_t page_bytes = 4 << 20;

} // namespace

range_pager::range_pager(kv::range range)
    : request_{std::move(range)},
      max_limit_{request_.range.limit > 0 ? request_.range.limit : max_page_pairs} {
  request_.range.limit = std::min(first_page_pairs, max_limit_);
}

void range_pager::advance(const wire::range_response& page) {
  constexpr std::size_t overhead = 16;
  std::size_t bytes = 0;
  for (const auto& pair : page.entries)
    bytes += pair.key.size() + pair.value.size() + overhead;
  advance_past({page.header.revision, page.count,
                page.more && bytes > 0 ? &page.entries.back().key : nullptr,
                bytes / std::max<std::size_t>(page.entries.size(), 1)});
}

void range_pager::advance_past(const page_summary& page) {
  auto& range = request_.range;
  if (count_ == 0)
    count_ = page.count;
  if (range.revision <= 0)
    range.revision = page.revision;
  done_ = page.last_key == nullptr;
  if (done_)
    return;
  range.keys.key = *page.last_key + '\0';
  range.limit = std::clamp<std::int64_t>(page_bytes / static_cast<std::int64_t>(page.pair_bytes), 1,
                                         max_limit_);
}

bool range_pager::shrink_after(grpc_code failure) {
  auto& limit = request_.range.limit;
  if (failure != grpc_code::resource_exhausted || limit == 1)
    return false;
  limit = std::max<std::int64_t>(limit / 4, 1);
  return true;
}

} // namespace troupe::clients
