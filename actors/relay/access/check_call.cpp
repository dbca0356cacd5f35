#include "actors/relay/access/check_call.hpp"

#include "actors/client/transport/call_of.hpp"
#include "messages/proto/relay.pb.h"

#include <algorithm>
#include <array>
#include <limits>
#include <utility>

namespace troupe::relays {

namespace {

template <class Request>
void set_keys(Request& request, const mvcc::key_range& range) {
  // A subscription may begin at the empty key, which requests cannot name and no event has.
  request.set_key(range.begin.empty() ? std::string(1, '\0') : range.begin);
  if (!range.single())
    request.set_range_end(range.end.value_or(std::string(1, '\0')));
}

class permission_check final : public clients::operation {
public:
  permission_check(clients::connection& upstream, std::vector<mvcc::key_range> ranges,
                   clients::call_options options, check_handler done)
      : upstream_(upstream), ranges_(std::move(ranges)), options_(std::move(options)),
        done_(std::move(done)) {
    etcdserverpb::TxnRequest request;
    for (const auto& range : ranges_)
      set_keys(*request.add_failure()->mutable_request_range(), range);
    call_ = upstream_.call(request, options_, [this](const auto& status, const auto&) {
      const auto error = auth_error_of(status);
      if (error != errc::no_space || ranges_.empty())
        finish(error, status);
      else if (ranges_.size() > 1)
        finish(errc::too_many_ops, status);
      else
        check_with_range();
    });
  }

private:
  /// Above its quota, etcd 3.4 refuses read-only transactions too. A Range at a future revision
  /// also fails without reading a key, but only after the permission check.
  void check_with_range() {
    etcdserverpb::RangeRequest request;
    set_keys(request, ranges_.front());
    request.set_revision(std::numeric_limits<std::int64_t>::max());
    call_ = upstream_.call(request, options_, [this](const auto& status, const auto&) {
      const auto error = auth_error_of(status);
      finish(error == errc::future_revision ? errc::none : error, status);
    });
  }

  /// The handler may destroy this object.
  void finish(errc result, const clients::call_status& status) {
    std::exchange(done_, nullptr)(result, status);
  }

  clients::connection& upstream_;
  std::vector<mvcc::key_range> ranges_;
  clients::call_options options_;
  check_handler done_;
  clients::operation_ptr call_;
};

} // namespace

clients::operation_ptr check_read_permission(clients::connection& upstream,
                                             std::vector<mvcc::key_range> ranges,
                                             clients::call_options options, check_handler done) {
  return std::make_unique<permission_check>(upstream, std::move(ranges), std::move(options),
                                            std::move(done));
}

clients::operation_ptr check_watch_permission(clients::connection& upstream,
                                              const access_check& check,
                                              clients::call_options options,
                                              watch_check_handler done) {
  troupepb::CheckWatchRequest request;
  for (const auto& range : check.ranges)
    set_keys(*request.add_ranges(), range);
  request.set_ticket(check.ticket);
  options.token = check.ticket.empty() ? check.token : "";
  return upstream.call(
    rpc_method::relay_check_watch, blob{request.SerializeAsString()}, std::move(options),
    [done = std::move(done)](const clients::call_status& status, const blob& bytes) {
      troupepb::CheckWatchResponse response;
      if (clients::connection::parse(bytes, response) && response.token_ttl_seconds() >= 0)
        done(status, {response.ticket(), std::chrono::seconds{response.token_ttl_seconds()}});
      else
        done(clients::connection::malformed_response(), {});
    });
}

errc auth_error_of(const clients::call_status& status) {
  if (status.ok())
    return errc::none;
  constexpr std::array kept{
    errc::permission_denied, errc::user_empty,  errc::invalid_auth_token, errc::auth_old_revision,
    errc::auth_not_enabled,  errc::auth_failed, errc::no_password_user,   errc::too_many_requests,
    errc::too_many_ops,      errc::no_space,    errc::future_revision};
  const auto error = cause_of(status.message);
  return std::ranges::contains(kept, error) ? error : errc::unhealthy;
}

} // namespace troupe::relays
