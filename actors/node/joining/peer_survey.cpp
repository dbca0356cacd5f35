#include "actors/node/joining/peer_survey.hpp"

#include "actors/node/joining/joining.hpp"

#include <algorithm>
#include <future>
#include <thread>
#include <utility>

namespace troupe {

peer_survey::peer_survey(const node_config& config, std::shared_ptr<tls::tls_context> tls,
                         std::shared_ptr<const clock> time)
    : config_(config), tls_(std::move(tls)), time_(std::move(time)) {
  // Without the flag, a member that has data ignores --initial-cluster.
  if (config.auto_rejoin && config.initial_cluster.size() > 1)
    for (const auto& listed : config.initial_cluster)
      add(listed.peer_urls);
}

void peer_survey::add(const configuration& members) {
  for (const auto& [id, member] : members.everyone())
    add(member.peer_urls);
}

void peer_survey::add(const std::vector<std::string>& urls) {
  for (const auto& url : urls)
    if (!peers_.contains(url))
      peers_.emplace(url, inquiry_to(url, config_, tls_, time_));
}

std::vector<peer::inquiry_result> peer_survey::ask_all(bool detect_etcd) {
  std::vector<std::future<peer::inquiry_result>> pending;
  pending.reserve(peers_.size());
  for (auto& each : peers_)
    pending.push_back(std::async(
      std::launch::async, [&each, detect_etcd] { return each.second.ask({}, detect_etcd); }));
  std::vector<peer::inquiry_result> result;
  result.reserve(pending.size());
  for (auto& each : pending)
    result.push_back(each.get());
  return result;
}

bool peer_survey::await_retry(const std::vector<peer::inquiry_result>& replies,
                              time_point deadline) const {
  if (time_->now() >= deadline || std::ranges::none_of(replies, [](const auto& reply) {
        return reply.resolving || reply.unverified;
      }))
    return false;
  std::this_thread::sleep_for(std::chrono::milliseconds{200});
  return true;
}

void peer_survey::send(const std::string& url, const rejoin_request_v1& request) {
  peers_.at(url).ask(request, false);
}

} // namespace troupe
