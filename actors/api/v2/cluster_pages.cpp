#include "actors/api/v2/cluster_pages.hpp"

#include "actors/api/v2/responses.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/text/json_string.hpp"
#include "actors/runtime/text/rfc3339.hpp"
#include "messages/peer.hpp"
#include "messages/proto/rpc.pb.h"

#include <algorithm>
#include <chrono>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <iterator>
#include <utility>
#include <vector>

namespace troupe::v2_http {

namespace {

std::string json_strings(std::vector<std::string> texts) {
  std::ranges::transform(texts, texts.begin(), json_string);
  return fmt::format("[{}]", fmt::join(texts, ","));
}

std::string member_object(member_id id, const std::vector<std::string>& peer_urls,
                          const published_member& published) {
  return fmt::format(R"({{"id":"{}","name":{},"peerURLs":{},"clientURLs":{}}})", hex(id),
                     json_string(published.name), json_strings(peer_urls),
                     json_strings(published.client_urls));
}

http_response added_member(std::string_view message) {
  etcdserverpb::MemberAddResponse response;
  if (!response.ParseFromString(std::string{message}))
    return message_response(500, "Internal Server Error");
  const auto& urls = response.member().peerurls();
  return json_response(201, member_object({response.member().id()}, {urls.begin(), urls.end()}, {})
                              + '\n');
}

std::string follower_stats(const peer::peer_figures& figures) {
  std::uint64_t samples = 0;
  for (std::size_t i = 0; i <= peer::round_trip_histogram::bounds::count; ++i)
    samples += figures.round_trip.in_bucket(i);
  const auto total_ms = static_cast<double>(figures.round_trip.sum()) / 1e6;
  return fmt::format(
    R"({{"latency":{{{}}},"counts":{{"fail":{}}}}})",
    samples == 0 ? "" : fmt::format(R"("average":{:.6f})", total_ms / static_cast<double>(samples)),
    figures.sent_failures.value());
}

http_response store_stats(const store_counts& counts) {
  const auto& writes = counts.writes;
  std::string json = "{";
  for (const auto& [name, outcomes] : {std::pair{"gets", counts.gets},
                                       {"sets", writes.sets},
                                       {"delete", writes.deletes},
                                       {"update", writes.updates},
                                       {"create", writes.creates},
                                       {"compareAndSwap", writes.compare_and_swaps},
                                       {"compareAndDelete", writes.compare_and_deletes}})
    json +=
      fmt::format(R"("{0}Success":{1},"{0}Fail":{2},)", name, outcomes.success, outcomes.fail);
  json += fmt::format(R"("expireCount":{},"watchers":{}}})", writes.expirations, counts.watchers);
  return json_response(200, std::move(json));
}

} // namespace

cluster_pages::cluster_pages(local_member self, std::int64_t unix_ns)
    : self_(std::move(self)), started_ns_(unix_ns), leader_since_ns_(unix_ns) {}

void cluster_pages::note_leader(std::int64_t unix_ns) {
  const member_id leader{static_cast<std::uint64_t>(self_.counters->raft.leader.value())};
  if (std::exchange(leader_, leader) != leader)
    leader_since_ns_ = unix_ns;
}

http_response cluster_pages::success(route kind, std::string_view message,
                                     const store_counts& counts, std::int64_t unix_ns) {
  note_leader(unix_ns);
  switch (kind) {
  case route::add_member:
    return added_member(message);
  case route::members:
    return member_list();
  case route::leader:
    return leader();
  case route::machines:
    return machines();
  case route::self_stats:
    return self_stats(unix_ns);
  case route::leader_stats:
    return leader_stats();
  case route::store_stats:
    return store_stats(counts);
  default:
    return {.status = 204};
  }
}

http_response cluster_pages::failure(const routed_call& call, errc error,
                                     const std::string& cause) const {
  switch (error) {
  case errc::member_not_found:
    if (members_.now.removed.contains(call.member))
      return message_response(410, "Member permanently removed: " + hex(call.member));
    return message_response(404, "No such member: " + hex(call.member));
  case errc::peer_url_exists:
    return message_response(409, "membership: peerURL exists");
  case errc::member_bad_urls:
    return message_response(400, cause);
  default:
    return json_response(
      500, fmt::format(R"({{"message":"Internal Server Error","cause":{}}})", json_string(cause)));
  }
}

std::string cluster_pages::member_json(member_id id, const configured_member& member) const {
  const auto published = members_.published.find(id);
  return member_object(id, member.peer_urls,
                       published != members_.published.end() ? published->second
                                                             : published_member{member.name});
}

http_response cluster_pages::member_list() const {
  std::vector<std::string> members;
  for (const auto& [id, member] : members_.now.everyone())
    members.push_back(member_json(id, member));
  return json_response(200, fmt::format("{{\"members\":[{}]}}\n", fmt::join(members, ",")));
}

http_response cluster_pages::leader() const {
  const auto members = members_.now.everyone();
  const auto found = members.find(leader_);
  if (found == members.end())
    return message_response(503, "During election");
  return json_response(200, member_json(leader_, found->second) + '\n');
}

http_response cluster_pages::machines() const {
  std::vector<std::string> urls;
  for (const auto& [id, published] : members_.published)
    if (members_.now.contains(id))
      std::ranges::copy(published.client_urls, std::back_inserter(urls));
  std::ranges::sort(urls);
  return {.content_type = "text/plain; charset=utf-8",
          .body = fmt::to_string(fmt::join(urls, ", "))};
}

http_response cluster_pages::self_stats(std::int64_t unix_ns) const {
  return json_response(
    200, fmt::format(R"({{"name":{},"id":"{}","state":"{}","startTime":"{}",)"
                     R"("leaderInfo":{{"leader":"{}","uptime":"{}","startTime":"{}"}}}})",
                     json_string(self_.name), hex(self_.id),
                     leader_ == self_.id ? "StateLeader" : "StateFollower",
                     rfc3339_nano(started_ns_), leader_ == member_id{} ? "" : hex(leader_),
                     log::show(std::chrono::nanoseconds{unix_ns - leader_since_ns_}),
                     rfc3339_nano(leader_since_ns_)));
}

http_response cluster_pages::leader_stats() const {
  if (leader_ != self_.id)
    return message_response(403, "not current leader");
  std::vector<std::string> followers;
  for (const auto& [id, member] : members_.now.everyone())
    if (const auto figures = self_.peers && id != self_.id ? self_.peers->find(id) : nullptr)
      followers.push_back(fmt::format("\"{}\":{}", hex(id), follower_stats(*figures)));
  return json_response(200, fmt::format(R"({{"leader":"{}","followers":{{{}}}}})", hex(self_.id),
                                        fmt::join(followers, ",")));
}

} // namespace troupe::v2_http
