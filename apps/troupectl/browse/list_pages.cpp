#include "apps/troupectl/browse/list_pages.hpp"

#include <algorithm>
#include <utility>

namespace troupe::ctl {

list_pages::list_pages(client& from, troupepb::ListRequest request)
    : from_(from), request_(std::move(request)) {
  request_.set_limit(10'000);
}

bool list_pages::next(troupepb::ListResponse& page) {
  if (ranges_)
    return next_from_range(page);
  if (done_)
    return false;
  if (!try_list(page)) {
    auto wanted = range_of_prefix(request_.prefix());
    wanted.revision = request_.revision();
    wanted.keys_only = !request_.sizes();
    ranges_.emplace(from_, wanted);
    return next_from_range(page);
  }
  if (request_.page_token().empty())
    count_ = page.count();
  if (request_.revision() <= 0)
    request_.set_revision(page.header().revision());
  request_.set_page_token(page.next_page_token());
  done_ = page.next_page_token().empty();
  return !page.entries().empty();
}

bool list_pages::try_list(troupepb::ListResponse& page) {
  for (;;) {
    try {
      page.Clear();
      from_.call(rpc_method::keys_list, request_, page, from_.options().command_timeout);
      return true;
    } catch (const call_failed& error) {
      const auto code = static_cast<grpc_code>(error.status);
      if (code == grpc_code::unimplemented && request_.page_token().empty())
        return false;
      if (code != grpc_code::resource_exhausted || request_.limit() == 1)
        throw;
      // The page may be above the client's or the server's limit on a response.
      request_.set_limit(std::max(request_.limit() / 4, 1U));
    }
  }
}

bool list_pages::next_from_range(troupepb::ListResponse& page) {
  pb::RangeResponse range;
  page.Clear();
  if (!ranges_->next(range))
    return false;
  for (const auto& kv : range.kvs()) {
    auto& entry = *page.add_entries();
    entry.set_key(kv.key());
    entry.set_count(1);
    if (request_.sizes())
      entry.set_size(static_cast<std::int64_t>(kv.key().size() + kv.value().size()));
  }
  return true;
}

} // namespace troupe::ctl
