#include "apps/troupectl/transfer/range_pages.hpp"

#include "apps/troupectl/text/key_range.hpp"

namespace troupe::ctl {

namespace {

/// Holds the largest key and value that a server accepts.
constexpr int greatest_answer = 129 << 20;

kv::range request_for(const paged_range& wanted) {
  kv::range request{.keys = wanted.key, .revision = wanted.revision, .keys_only = wanted.keys_only};
  request.keys.range_end = wanted.end;
  return request;
}

} // namespace

client_options bounded(client_options options) {
  if (options.max_receive_bytes == 0)
    options.max_receive_bytes = greatest_answer;
  return options;
}

paged_range range_of_prefix(const std::string& prefix) {
  return {prefix.empty() ? std::string(1, '\0') : prefix, prefix_end(prefix)};
}

range_pages::range_pages(client& from, const paged_range& wanted)
    : from_(from), pager_(request_for(wanted)) {}

pb::RangeResponse range_pages::read() {
  for (;;) {
    try {
      return from_.call(clients::generated<pb::RangeRequest>(pager_.request()));
    } catch (const call_failed& error) {
      if (!pager_.shrink_after(static_cast<grpc_code>(error.status)))
        throw;
    }
  }
}

bool range_pages::next(pb::RangeResponse& page) {
  if (pager_.done())
    return false;
  page = read();
  pager_.advance(page);
  return !page.kvs().empty();
}

} // namespace troupe::ctl
