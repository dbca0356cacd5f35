#include "actors/node/joining/joining.hpp"

#include "actors/node/data/etcd_files.hpp"
#include "actors/node/data/identity.hpp"
#include "actors/node/joining/peer_url_matcher.hpp"
#include "actors/node/launch_error.hpp"
#include "actors/peer/inquiry.hpp"
#include "actors/runtime/log/log.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <chrono>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <thread>
#include <utility>
#include <vector>

namespace troupe {

namespace {

/// For each step of one request to a peer.
constexpr std::chrono::milliseconds inquiry_timeout{1000};

/// A member that was just added may not be known to every peer yet. Waits for DNS do not count.
constexpr std::chrono::seconds join_timeout{5};
constexpr std::chrono::milliseconds retry_interval{200};

using url_list = std::vector<std::string>;

bool share_a_url(const url_list& a, const url_list& b, const url_equality& same) {
  return std::ranges::find_first_of(a, b, std::cref(same)) != a.end();
}

/// The member that has one of `urls`; 0 if there is none, or if several resolve to their addresses.
/// Equal texts come first, so that DNS is used only where it is needed.
member_id member_at(const configuration& now, const url_list& urls, const url_equality& same) {
  for (const auto& [id, member] : now.members)
    if (share_a_url(member.peer_urls, urls, std::equal_to<>{}))
      return id;
  std::vector<member_id> found;
  for (const auto& [id, member] : now.members)
    if (share_a_url(member.peer_urls, urls, same))
      found.push_back(id);
  return found.size() == 1 ? found.front() : member_id{};
}

bool is_own(const node_config& config, const founding_member& listed) {
  return listed.peer_urls == listed_peer_urls(config);
}

/// One for each URL of the other members in --initial-cluster.
std::vector<peer::inquiry> inquiries_of(const node_config& config,
                                        const std::shared_ptr<tls::tls_context>& tls,
                                        const std::shared_ptr<const clock>& time) {
  std::vector<peer::inquiry> result;
  for (const auto& listed : config.initial_cluster)
    if (!is_own(config, listed))
      for (const auto& url : listed.peer_urls)
        result.push_back(inquiry_to(url, config, tls, time));
  return result;
}

judged_answer refused(std::string why, bool final) {
  return {.invited = std::nullopt, .why = std::move(why), .final = final};
}

bool has_run(const description_v1& said, member_id id) {
  return std::ranges::count(said.started, id, &started_member::member) > 0;
}

/// Of another member that goes by this name already; 0 if there is none.
member_id namesake(const node_config& config, const configuration& now, const description_v1& said,
                   member_id own) {
  for (const auto& started : said.started)
    if (started.member != own && started.name == config.name)
      return started.member;
  for (const auto& [id, member] : now.members)
    if (id != own && !has_run(said, id) && member.name == config.name)
      return id;
  return {};
}

void refuse_if_bootstrapped(const node_config& config, member_id own, const description_v1& said) {
  const auto now = decode_configuration(said.configuration);
  if (!now || (now->contains(own) && !has_run(said, own)))
    return;
  throw launch_error{fmt::format(
    "member {0:x} has already been bootstrapped, but {1} holds no data: its log and votes are "
    "lost. Bring its data directory back, or {2} and start it with an empty data directory and "
    "--initial-cluster-state existing",
    own.value, config.data_dir.string(),
    now->contains(own)
      ? fmt::format("replace it (troupectl member replace {:x}), which needs a quorum,", own.value)
      : std::string{"add it again (etcdctl member add)"})};
}

} // namespace

member_id member_with_own_urls(const node_config& config, const configuration& now,
                               const url_equality& same) {
  const auto id = member_at(now, listed_peer_urls(config), same);
  return id != member_id{} ? id : member_at(now, config.advertise_peer_urls, same);
}

peer::inquiry inquiry_to(const std::string& url, const node_config& config,
                         const std::shared_ptr<tls::tls_context>& tls,
                         const std::shared_ptr<const clock>& time) {
  const bool allows_plaintext = !std::ranges::all_of(config.listen_peer, &listen_address::tls);
  const auto to = peer::parse_endpoint(url);
  return {url, allows_plaintext && to && !to->tls ? nullptr : tls, time, inquiry_timeout,
          config.peer_local_address};
}

void refuse_etcd_peer(const char* action, const peer::inquiry_result& reply) {
  throw launch_error{
    fmt::format("cannot {}: {}; Troupe and etcd members cannot be in one cluster. {}", action,
                reply.error, etcd_migration_advice)};
}

std::string describe_mismatch(const std::string& subject, cluster_id cluster,
                              const peer::inquiry_result& other) {
  const auto theirs = other.description->cluster;
  return fmt::format(
    "{}: {} belongs to cluster {:x}, and {} to cluster {:x}. No data was changed. Check "
    "--initial-cluster, and that the right volumes are mounted",
    to_string(theirs == cluster ? hello_refusal::other_bootstrap : hello_refusal::other_cluster),
    subject, cluster.value, other.url, theirs.value);
}

judged_answer judge_answer(const node_config& config, const description_v1& said,
                           const std::optional<data_identity>& known, const url_equality& same) {
  const auto now = decode_configuration(said.configuration);
  const auto cluster = fmt::format("cluster {:x}", said.cluster.value);
  if (!now)
    return refused(cluster + " is still bootstrapping and has no member list yet", false);
  if (known && (known->cluster != said.cluster || now->removed.contains(known->member)))
    return refused(
      fmt::format("{} holds data of member {:x} of cluster {:x}, which {}: add the member again "
                  "(etcdctl member add) and start it with an empty data directory",
                  config.data_dir.string(), known->member.value, known->cluster.value,
                  known->cluster == said.cluster
                    ? "was permanently removed"
                    : "is not the cluster that --initial-cluster points to"),
      true);
  const auto id = member_with_own_urls(config, *now, same);
  if (id == member_id{})
    return refused(
      fmt::format("no member of {0} has the peer URLs {1}: add this member first "
                  "(etcdctl member add {2} --peer-urls={1}), or start it with the URLs "
                  "that it was added with",
                  cluster, fmt::join(listed_peer_urls(config), ","), config.name),
      false);
  if (known && known->member != id)
    return refused(fmt::format("{} holds data of member {:x}, but these peer URLs belong to member "
                               "{:x}: start it with an empty data directory",
                               config.data_dir.string(), known->member.value, id.value),
                   true);
  for (const auto& listed : config.initial_cluster)
    if (!is_own(config, listed) && member_at(*now, listed.peer_urls, same) == member_id{})
      return refused(
        fmt::format("--initial-cluster lists {}={}, which is not a member of {}: compare it with "
                    "`etcdctl member list`",
                    listed.name, fmt::join(listed.peer_urls, ","), cluster),
        false);
  if (!known && has_run(said, id))
    return refused(fmt::format("member {0:x} of {1} has run before, but {2} holds no data: its log "
                               "and votes are lost. Bring its data directory back, or replace it "
                               "(troupectl member replace {0:x}), which needs a quorum",
                               id.value, cluster, config.data_dir.string()),
                   true);
  if (const auto other = namesake(config, *now, said, id); other != member_id{})
    return refused(fmt::format("member {:x} of {} already has the name {}: start this member with "
                               "another --name",
                               other.value, cluster, config.name),
                   true);
  invitation result{.identity = {said.cluster, id}, .others = now->everyone()};
  result.others.erase(id);
  return {.invited = std::move(result), .why = {}};
}

bool is_newer(const description_v1& a, const description_v1& b) {
  const auto removals = [](const description_v1& said) {
    const auto now = decode_configuration(said.configuration);
    return now ? now->removed.size() : 0;
  };
  return a.cluster == b.cluster && removals(a) > removals(b);
}

invitation ask_to_join(const node_config& config, const std::optional<data_identity>& known,
                       const std::shared_ptr<tls::tls_context>& tls,
                       const std::shared_ptr<const clock>& time) {
  auto peers = inquiries_of(config, tls, time);
  if (peers.empty())
    throw launch_error{"cannot join: --initial-cluster lists no other member to ask"};
  peer_url_matcher matcher;
  const auto same = [&](const std::string& a, const std::string& b) { return matcher.same(a, b); };
  const auto dns_deadline = time->now() + dns_timeout;
  auto deadline = time->now() + join_timeout;
  for (;;) {
    std::string why;
    bool waits_for_dns = false;
    std::optional<description_v1> newest;
    for (auto& member : peers) {
      const auto reply = member.ask();
      if (reply.is_etcd)
        refuse_etcd_peer("join", reply);
      if (!reply.description) {
        why += (why.empty() ? "cannot fetch cluster info from peer urls: " : "; ") + reply.error;
        waits_for_dns = waits_for_dns || reply.resolving || reply.verifying;
        continue;
      }
      if (!reply.is_running()) {
        why += (why.empty() ? "" : "; ") + reply.url + " waits to found or rejoin a cluster";
        continue;
      }
      if (!newest || is_newer(*reply.description, *newest))
        newest = reply.description;
    }
    if (newest) {
      auto judged = judge_answer(config, *newest, known, same);
      if (judged.invited)
        return std::move(*judged.invited);
      if (judged.final && known)
        throw storage::storage_error{errc::data_foreign, "cannot join: " + judged.why};
      if (judged.final)
        throw launch_error{"cannot join: " + judged.why};
      const auto dns_error = matcher.take_dns_error();
      waits_for_dns = !dns_error.empty();
      why = judged.why + (waits_for_dns ? " (" + dns_error + ")" : "");
    }
    if (waits_for_dns && time->now() < dns_deadline)
      deadline = time->now() + join_timeout;
    if (time->now() >= deadline)
      throw launch_error{"cannot join: " + why};
    log::debug("failed to join the cluster; retrying", {{"error", why}});
    std::this_thread::sleep_for(retry_interval);
  }
}

std::optional<invitation> check_founding(const node_config& config, const data_identity& own,
                                         const std::shared_ptr<tls::tls_context>& tls,
                                         const std::shared_ptr<const clock>& time) {
  auto peers = inquiries_of(config, tls, time);
  const auto deadline = time->now() + dns_timeout;
  bool answered = false;
  while (!peers.empty() && !answered && time->now() < deadline) {
    std::vector<peer::inquiry> unresolved;
    for (auto& member : peers) {
      const auto reply = member.ask();
      if (reply.is_etcd)
        refuse_etcd_peer("bootstrap", reply);
      if (reply.description && reply.description->cluster == own.cluster) {
        if (auto invited = judge_answer(config, *reply.description, std::nullopt).invited;
            invited && invited->identity.member != own.member)
          return invited;
        refuse_if_bootstrapped(config, own.member, *reply.description);
        answered = true;
      }
      if (reply.resolving)
        unresolved.push_back(std::move(member));
    }
    peers = std::move(unresolved);
  }
  return std::nullopt;
}

} // namespace troupe
