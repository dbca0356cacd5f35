#include "apps/troupectl/transfer/range_pages.hpp"

#include "apps/troupectl/text/key_range.hpp"

#include <algorithm>
#include <span>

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
    : from_(from), wanted_(wanted), pager_(request_for(wanted)) {}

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

bool range_pages::read_single_keys(pb::RangeResponse& page) {
  const auto rest = std::span{*wanted_.only}.subspan(single_keys_read_);
  pb::TxnRequest request;
  for (const auto& key : rest.first(std::min(rest.size(), reads_per_txn_))) {
    auto& read = *request.add_success()->mutable_request_range();
    read.set_key(key);
    read.set_revision(wanted_.revision);
  }
  page.Clear();
  if (rest.empty())
    return false;
  try {
    auto response = from_.call(request);
    for (auto& each : *response.mutable_responses())
      for (auto& found : *each.mutable_response_range()->mutable_kvs())
        *page.add_kvs() = std::move(found);
    single_keys_read_ += static_cast<std::size_t>(request.success_size());
  } catch (const call_failed& error) {
    // The server's limit may be lower, or the response too large.
    reads_per_txn_ = static_cast<std::size_t>(request.success_size()) / 2;
    const auto code = static_cast<grpc_code>(error.status);
    if (reads_per_txn_ == 0
        || (code != grpc_code::invalid_argument && code != grpc_code::resource_exhausted))
      throw;
  }
  return true;
}

bool range_pages::next(pb::RangeResponse& page) {
  if (wanted_.only)
    return read_single_keys(page);
  if (pager_.done())
    return false;
  page = read();
  pager_.advance(page);
  return !page.kvs().empty();
}

} // namespace troupe::ctl
