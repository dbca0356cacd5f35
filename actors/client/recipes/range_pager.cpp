#include "actors/client/recipes/range_pager.hpp"

#include <algorithm>

namespace troupe::clients {

namespace {

constexpr std::int64_t first_page_pairs = 100;
constexpr std::int64_t max_page_pairs = 10'000;
constexpr std::int64_t page_bytes = 4 << 20;

} // namespace

range_pager::range_pager(pb::RangeRequest range)
    : request_{std::move(range)},
      max_limit_{request_.limit() > 0 ? request_.limit() : max_page_pairs} {
  request_.set_limit(std::min(first_page_pairs, max_limit_));
}

void range_pager::advance(const pb::RangeResponse& page) {
  if (count_ == 0)
    count_ = page.count();
  if (request_.revision() <= 0)
    request_.set_revision(page.header().revision());
  done_ = !page.more() || page.kvs().empty();
  if (done_)
    return;
  request_.set_key(page.kvs().rbegin()->key() + '\0');
  const auto pair_bytes = static_cast<std::int64_t>(page.ByteSizeLong()) / page.kvs_size();
  request_.set_limit(std::clamp<std::int64_t>(page_bytes / pair_bytes, 1, max_limit_));
}

bool range_pager::shrink_after(grpc_code failure) {
  if (failure != grpc_code::resource_exhausted || request_.limit() == 1)
    return false;
  request_.set_limit(std::max<std::int64_t>(request_.limit() / 4, 1));
  return true;
}

} // namespace troupe::clients
