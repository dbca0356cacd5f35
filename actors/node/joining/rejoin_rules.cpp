#include "actors/node/joining/rejoin_rules.hpp"

#include "actors/node/data/identity.hpp"
#include "actors/node/data/opened_data.hpp"
#include "actors/peer/replacement.hpp"
#include "actors/raft/core/quorum.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <map>
#include <tuple>
#include <utility>

namespace troupe {

namespace {

/// Orders the configurations of one cluster by age.
auto progress_of(const configuration& members) {
  return std::tuple{members.removed.size(), members.everyone().size(), members.voters().size()};
}

/// Evaluates one round of replies.
class rejoin_round {
public:
  rejoin_round(const node_config& config, const rejoin_attempt& attempt,
               std::span<const peer::inquiry_result> replies, const url_equality& same)
      : config_(config), attempt_(attempt), replies_(replies), same_(same) {
    const auto expected = attempt.stored         ? attempt.stored->cluster
                          : config.join_existing ? cluster_id{}
                                                 : founding_identity(config).cluster;
    const auto is_own = [&](const auto& reply) {
      return reply.belongs_to(expected, attempt.bootstrap);
    };
    // The URL of a former member may serve another cluster by now.
    const bool ignores_others = std::ranges::any_of(replies, is_own);
    for (const auto& reply : replies) {
      if (!reply.is_running() || (ignores_others && !is_own(reply)))
        continue;
      running_[reply.description->member] = &reply;
      auto members = decode_configuration(reply.description->configuration);
      if (members && progress_of(*members) > progress_of(now_)) {
        now_ = std::move(*members);
        newest_ = &reply;
      }
    }
  }

  rejoin_decision decide() const {
    if (!config_.join_existing && !attempt_.has_data)
      if (auto founding = try_founding(); founding.next == action::found || !newest_)
        return founding;
    if (!newest_)
      return waiting("no running member answers");
    if (auto mismatch = cluster_mismatch(); !mismatch.empty())
      return refusal(std::move(mismatch));
    // The old and the new member have the same peer URLs until the change is complete.
    if (now_.is_joint() && now_.has_witness())
      return waiting("a membership change is in progress");
    if (now_.contains(attempt_.new_id))
      return join_as(attempt_.new_id);
    const bool removed = now_.removed.contains(attempt_.new_id);
    if (!removed && attempt_.stored && attempt_.stored->member == attempt_.new_id)
      return waiting("no member that answers has applied this member's addition yet");
    const auto old_id = member_with_own_urls(config_, now_, same_);
    if (removed || old_id == member_id{})
      return {
        .next = action::refuse,
        .why = fmt::format(
          "this member was permanently removed from the cluster, or never added. To add it, run "
          "`troupectl member add {} --peer-urls={}` and start it with an empty data directory",
          config_.name, fmt::join(listed_peer_urls(config_), ",")),
        .is_removed = attempt_.stored && now_.removed.contains(attempt_.stored->member)};
    if (auto objection = objection_to_replacing(old_id); !objection.empty())
      return refusal(std::move(objection));
    return succeed(old_id);
  }

private:
  using action = rejoin_decision::action;

  static rejoin_decision refusal(std::string why) {
    return {.next = action::refuse, .why = std::move(why)};
  }

  rejoin_decision waiting(std::string why) const {
    for (const auto& reply : replies_)
      if (!reply.description)
        why += "; " + reply.error;
      else if (!reply.is_running() && reply.status.nonce != attempt_.new_id.value)
        why +=
          fmt::format("; {} has {} data", reply.url, reply.status.has_data ? "unusable" : "no");
    return {.next = action::wait, .why = std::move(why)};
  }

  rejoin_decision join_as(member_id id) const {
    invitation invited{{newest_->description->cluster, id, true}, now_.everyone()};
    invited.others.erase(id);
    return {.next = action::join, .invited = std::move(invited)};
  }

  rejoin_decision try_founding() const {
    const auto own = founding_identity(config_);
    rejoin_decision result{.next = action::found, .invited = {own, {}}};
    // A faster founder has made the check below, with this process. It may have data by now.
    for (const auto& [id, reply] : running_)
      if (reply->description->cluster == own.cluster
          && std::ranges::count(reply->status.founded_with, attempt_.new_id.value) > 0) {
        result.founded_with = reply->status.founded_with;
        return result;
      }
    std::vector<std::string> missing;
    for (const auto& listed : config_.initial_cluster) {
      const auto id = derive_member_id(listed.peer_urls, config_.cluster_token);
      // Matched by id, because a stale DNS record may lead to another member.
      const auto empty = std::ranges::find_if(replies_, [&](const auto& reply) {
        return reply.description && reply.status.founder == id && !reply.status.has_data
               && (!reply.is_running() || reply.description->cluster == own.cluster)
               && peer::observation_of(reply.status, own.member).boot == boot_count{};
      });
      if (empty != replies_.end())
        result.founded_with.push_back(empty->status.nonce);
      else if (id != own.member)
        missing.push_back(listed.name);
    }
    if (missing.empty())
      return result;
    return waiting(fmt::format("founding a cluster needs every initial member to confirm that it "
                               "has the same --initial-cluster-token and no data; waiting for {}",
                               fmt::join(missing, ", ")));
  }

  std::string cluster_mismatch() const {
    const auto cluster = attempt_.stored ? attempt_.stored->cluster : newest_->description->cluster;
    const auto bootstrap = attempt_.bootstrap ? attempt_.bootstrap : newest_->status.bootstrap;
    for (const auto& [id, reply] : running_)
      if (!reply->belongs_to(cluster, bootstrap))
        return describe_mismatch(attempt_.stored ? config_.data_dir.string() : newest_->url,
                                 cluster, *reply);
    if (attempt_.has_data || config_.join_existing || founding_identity(config_).cluster == cluster)
      return {};
    // The flags no longer give the id of a cluster that was restored or has other members now.
    for (const auto& [id, reply] : running_)
      if (reply->status.token_hash == configured_status(config_).token_hash)
        return {};
    return fmt::format("cluster ID mismatch: {} belongs to cluster {:x}, which has another "
                       "--initial-cluster-token; correct this member's flags",
                       newest_->url, cluster.value);
  }

  std::string objection_to_replacing(member_id old_id) const {
    if (const auto& stored = attempt_.stored;
        stored && stored->member != old_id && !now_.removed.contains(stored->member))
      return fmt::format("the local files belong to member {}, but the peer URLs to member {}: "
                         "check --data-dir and --wal-dir",
                         hex(stored->member), hex(old_id));
    for (const auto& [id, name] : newest_->description->started)
      if (id == old_id && name != config_.name)
        return fmt::format("member {} has these peer URLs, but its name is {}: check --name",
                           hex(old_id), name);
    for (const auto& [id, reply] : running_)
      if (id == old_id || peer::observation_of(reply->status, old_id).connected)
        return fmt::format("member {} with these peer URLs still answers, according to {}: stop "
                           "that process, or give this one its own name and peer URLs",
                           hex(old_id), reply->url);
    return {};
  }

  /// Returns whether `member add` made this id, which gives no name, and no process has used it.
  bool is_unused(member_id id) const {
    const auto& started = newest_->description->started;
    return now_.everyone().at(id).name.empty() && !now_.is_voter(id)
           && std::ranges::count(started, id, &started_member::member) == 0
           && std::ranges::none_of(running_, [&](const auto& each) {
                const auto seen = peer::observation_of(each.second->status, id);
                return seen.is_voter || seen.boot != boot_count{};
              });
  }

  /// Returns the voters that decide about the replacement of `old_id`. The survivor of a pair may
  /// be asked alone: its change is committed only if it gets the witness's lock.
  raft::electorate voters_for(member_id old_id) const {
    auto voters = raft::electorate_of(now_);
    if (!now_.has_witness())
      return voters;
    const auto absent =
      std::ranges::find_if(voters.incoming, [&](member_id id) { return !running_.contains(id); });
    if (absent != voters.incoming.end())
      std::erase(voters.incoming, now_.is_voter(old_id) ? old_id : member_id{*absent});
    return voters;
  }

  /// A process that the cluster cannot reach would take the place of `id` and never receive the
  /// log.
  std::string reachability_problem(member_id id) const {
    if (raft::is_quorum(voters_for(id), [&](member_id peer) {
          const auto dialed = attempt_.dialed_by.find(peer);
          return dialed != attempt_.dialed_by.end() && dialed->second == id;
        }))
      return {};
    return fmt::format(
      "rejoining needs a quorum of the other members to reach this process at {}. If this "
      "persists, check --listen-peer-urls, DNS and firewalls, and that the URL is this host's",
      fmt::join(now_.everyone().at(id).peer_urls, ","));
  }

  /// Takes the place of `old_id`.
  rejoin_decision succeed(member_id old_id) const {
    const auto voters = voters_for(old_id);
    const auto runs = [&](member_id id) { return running_.contains(id); };
    if (!raft::is_quorum(voters, runs))
      return waiting(fmt::format(
        "rejoining needs a quorum: {} of the {} voters must run with their data. If that data is "
        "lost, restore a backup, or restart a survivor with --force-new-cluster and add the others",
        raft::majority_of(voters.incoming.size()), voters.incoming.size()));
    // One member of a pair cannot vouch for an id: the other may have taken the lock and used it.
    if (raft::is_quorum(raft::electorate_of(now_), runs) && is_unused(old_id)
        && !(attempt_.stored && attempt_.stored->member == old_id)) {
      auto alone = config_;
      // The usual flags may list members that have left since.
      std::erase_if(alone.initial_cluster,
                    [&](const auto& listed) { return listed.name != config_.name; });
      const auto judged = judge_answer(alone, *newest_->description, std::nullopt, same_);
      if (!judged.invited)
        return refusal(judged.why);
      auto problem = reachability_problem(old_id);
      return problem.empty() ? join_as(old_id) : waiting(std::move(problem));
    }
    std::vector<member_id> accepting;
    for (const auto& [id, reply] : running_)
      if (reply->status.accepts_rejoin)
        accepting.push_back(id);
    if (!raft::is_quorum(voters,
                         [&](member_id id) { return std::ranges::count(accepting, id) > 0; }))
      return waiting(fmt::format(
        "rejoining needs --auto-rejoin on a quorum of the other members, and TLS to those that "
        "have peer TLS. Enable it there, or run `troupectl member replace {}`",
        config_.name));
    if (auto problem = reachability_problem(old_id); !problem.empty())
      return waiting(std::move(problem));
    return {.next = action::replace,
            .why = fmt::format("asking the cluster to replace member {} with {}", hex(old_id),
                               hex(attempt_.new_id)),
            .request = {newest_->description->cluster, old_id, attempt_.new_id, config_.name},
            .via = running_.at(accepting[attempt_.round % accepting.size()])->url};
  }

  const node_config& config_;
  const rejoin_attempt& attempt_;
  std::span<const peer::inquiry_result> replies_;
  const url_equality& same_;
  std::map<member_id, const peer::inquiry_result*> running_;
  /// The reply with the newest configuration, which is `now_`. Null if none has one.
  const peer::inquiry_result* newest_ = nullptr;
  configuration now_;
};

} // namespace

rejoin_status_v1 configured_status(const node_config& config) {
  return {.accepts_rejoin = config.auto_rejoin,
          .founder = derive_member_id(listed_peer_urls(config), config.cluster_token),
          .token_hash = derive_member_id({}, config.cluster_token).value};
}

rejoin_decision decide_rejoin(const node_config& config, const rejoin_attempt& attempt,
                              std::span<const peer::inquiry_result> replies,
                              const url_equality& same) {
  return rejoin_round{config, attempt, replies, same}.decide();
}

} // namespace troupe
