#include "apps/troupectl/changes/etcd_queries.hpp"

#include "apps/troupectl/connection/key_request.hpp"
#include "storage/mvcc/digest.hpp"

#include <algorithm>
#include <future>

namespace troupe::ctl {

namespace {

constexpr auto probed_key = "troupectl";

} // namespace

pb::ResponseHeader catch_up(client& member) {
  return member.call(probe_request(probed_key)).header();
}

std::optional<pb::RangeResponse> range_unless_compacted(client& from,
                                                        const pb::RangeRequest& request) try {
  return from.call(request);
} catch (const call_failed& error) {
  if (error.cause != errc::compacted)
    throw;
  return std::nullopt;
}

std::int64_t read_compact_revision(client& from, std::int64_t known) {
  auto compacted = std::max<std::int64_t>(known, 1);
  if (range_unless_compacted(from, probe_request(probed_key, compacted)))
    return known;
  auto readable = catch_up(from).revision();
  while (readable - compacted > 1) {
    const auto middle = compacted + (readable - compacted) / 2;
    (range_unless_compacted(from, probe_request(probed_key, middle)) ? readable : compacted) =
      middle;
  }
  return readable;
}

std::map<std::int64_t, std::int64_t> read_granted_ttls(client& from,
                                                       const std::vector<std::int64_t>& leases) {
  constexpr std::size_t concurrent_calls = 32;
  std::map<std::int64_t, std::int64_t> ttls;
  for (std::size_t first = 0; first < leases.size(); first += concurrent_calls) {
    const auto end = std::min(first + concurrent_calls, leases.size());
    auto pending = end - first;
    std::promise<void> finished;
    const auto all_finished = finished.get_future();
    clients::call_status failure;
    const auto on_response = [&](const clients::call_status& status,
                                 const pb::LeaseTimeToLiveResponse& response) {
      if (!status.ok())
        failure = status;
      else if (response.grantedttl() > 0)
        ttls[response.id()] = response.grantedttl();
      if (--pending == 0)
        finished.set_value();
    };
    std::vector<clients::operation_ptr> calls;
    from.on_loop([&](clients::connection& connection) {
      const auto deadline = connection.loop().now() + from.options().command_timeout;
      pb::LeaseTimeToLiveRequest request;
      for (auto i = first; i < end; ++i) {
        request.set_id(leases[i]);
        calls.push_back(connection.call(request, {.deadline = deadline}, on_response));
      }
    });
    all_finished.wait();
    from.on_loop([&](clients::connection&) { calls.clear(); });
    if (!failure.ok())
      throw call_failed(failure);
  }
  return ttls;
}

std::uint64_t pair_hash(const mvccpb::KeyValue& pair) {
  return mvcc::hash_of({pair.key(), pair.value(), pair.create_revision(), pair.mod_revision(),
                        pair.version(), lease_id{pair.lease()}});
}

} // namespace troupe::ctl
