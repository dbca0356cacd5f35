#include "storage/requests/range_stream.hpp"

#include "messages/ensure.hpp"

#include <limits>
#include <utility>

namespace troupe::read {

using etcdserverpb::RangeResponse;

range_stream::range_stream(std::shared_ptr<const mvcc::source> source,
                           const etcdserverpb::RangeRequest& request, std::size_t target_bytes)
    : source_(std::move(source)), target_bytes_(target_bytes), keys_only_(request.keys_only()),
      count_only_(request.count_only()),
      at_(request.revision() > 0 ? request.revision() : source_->revision()),
      header_revision_(source_->revision()),
      rest_(mvcc::key_range::of(request.key(), request.range_end())),
      limit_(request.limit() > 0 ? request.limit() : std::numeric_limits<std::int64_t>::max()) {}

errc range_stream::next(range_encoder& keys, RangeResponse& response) {
  ensure(!done(), "a finished stream is not read again");
  auto error = source_->check(at_);
  if (error == errc::none)
    error = count_only_ ? count_only(response) : next_page(keys, response);
  if (error != errc::none)
    source_.reset();
  return error;
}

errc range_stream::count_only(RangeResponse& response) {
  std::int64_t count = 0;
  auto error = source_->count(rest_, at_, count);
  response.mutable_header()->set_revision(header_revision_);
  response.set_count(count);
  source_.reset();
  return error;
}

errc range_stream::next_page(range_encoder& keys, RangeResponse& response) {
  bool more = false;
  std::size_t bytes = 0;
  auto error =
    source_->scan(mvcc::key_range{rest_}, at_, !keys_only_, [&](const mvcc::key_value_view& kv) {
      more = sent_ == limit_ || bytes >= target_bytes_;
      if (more) {
        rest_.begin = kv.key;
        return false;
      }
      bytes += keys.add(kv, !keys_only_);
      ++sent_;
      return true;
    });
  if (error != errc::none)
    return error;
  if (more && sent_ < limit_)
    return errc::none;
  std::int64_t left = 0;
  if (more)
    error = source_->count(rest_, at_, left);
  response.mutable_header()->set_revision(header_revision_);
  response.set_more(more);
  response.set_count(sent_ + left);
  source_.reset();
  return error;
}

} // namespace troupe::read
