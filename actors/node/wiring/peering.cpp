#include "actors/node/wiring/peering.hpp"

#include "actors/node/data/seed.hpp"
#include "actors/node/joining/rejoin_rules.hpp"
#include "actors/node/wiring/core_settings.hpp"
#include "actors/runtime/log/log.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <mutex>
#include <set>
#include <utility>

namespace troupe {

namespace {

/// Hears of refused hellos, on any thread.
class refusals {
public:
  refusals(const opened_data& data, std::shared_ptr<failure_relay> ends,
           std::shared_ptr<peer::peer_counters> counters)
      : data_dir_(data.directory), ends_(std::move(ends)), counters_(std::move(counters)) {
    if (!data.identity.joined)
      for (const auto& [id, member] : in_force(data).members)
        if (!data.runs.contains(id))
          absent_founders_.insert(id);
  }

  void hear(member_id peer, hello_refusal reason, bool by_peer) {
    // What this member refuses others is in the log already, and theirs to mend.
    if (!by_peer || !is_first(peer, reason))
      return;
    auto advice = advice_on(reason, data_dir_);
    // The first bootstrap has seen the other founders run. The second has never seen this one.
    if (reason == hello_refusal::other_bootstrap && absent_founders_.contains(peer)
        && !was_let_in(peer))
      return ends_->report(fmt::format("founder {} holds the data of an older bootstrap: {}; {}",
                                       hex(peer), to_string(reason), advice),
                           errc::data_foreign);
    if (reason != hello_refusal::removed && ends_member(reason)) {
      ends_->report(
        fmt::format("peer {} rejected this member: {}; {}", hex(peer), to_string(reason), advice),
        was_let_in(peer) ? errc::internal : errc::data_outdated);
      return;
    }
    log::error("a peer rejected this member",
               {{"remote-peer-id", hex(peer)}, {"error", to_string(reason)}, {"advice", advice}});
    if (reason == hello_refusal::removed)
      ends_->report_removal();
  }

private:
  bool is_first(member_id peer, hello_refusal reason) {
    std::scoped_lock lock{mutex_};
    return told_.emplace(peer, reason).second;
  }

  /// Then it is not this member that has come with other data, but somebody else under its name.
  bool was_let_in(member_id peer) const {
    return counters_->of(peer)->disconnects.value() > 0;
  }

  std::string data_dir_;
  /// The members that had never run in this bootstrap when this founder started.
  std::set<member_id> absent_founders_;
  std::shared_ptr<failure_relay> ends_;
  std::shared_ptr<peer::peer_counters> counters_;
  std::mutex mutex_;
  /// Of members that this one was told of, so not many.
  std::set<std::pair<member_id, hello_refusal>> told_;
};

peer::peer_config peer_port_of(const node_config& config,
                               std::shared_ptr<tls::tls_context> certificates,
                               std::shared_ptr<const clock> time) {
  peer::peer_config result;
  for (const auto& address : config.listen_peer)
    result.listen.push_back({{address.host, address.port}, address.tls, address.unix_path});
  result.tls = std::move(certificates);
  result.local_address = config.peer_local_address;
  // A follower campaigns early when its link to the leader closes, so a link must tolerate silence
  // for at least an election timeout.
  const std::chrono::milliseconds timeout{config.election_timeout_ms};
  result.timing.silence = std::max(result.timing.silence, timeout);
  // A path that can carry a link can also open one, whose handshake takes two round trips.
  result.dial_patience = result.timing.silence;
  result.timing.greeting = 2 * result.timing.silence;
  // The margin covers other messages, and the lag of the confirmations.
  result.max_unconfirmed_bytes = peer_window_bytes(config) + (std::uint64_t{8} << 20);
  result.inline_actors = config.threads.inline_actors;
  result.seed = draw_seed();
  result.time = std::move(time);
  return result;
}

} // namespace

bool ends_member(hello_refusal reason) {
  return reason == hello_refusal::removed || reason == hello_refusal::older_boot
         || reason == hello_refusal::second_process;
}

std::string advice_on(hello_refusal reason, const std::string& data_dir) {
  switch (reason) {
  case hello_refusal::none:
    break;
  case hello_refusal::other_protocol:
    return "upgrade the members one at a time, and do not skip a release";
  case hello_refusal::other_cluster:
    return "one of the two members has a wrong peer URL or was bootstrapped with other flags: "
           "compare "
           "--initial-cluster and --initial-cluster-token of both";
  case hello_refusal::other_receiver:
    return "compare the peer URLs in the member list with each member's --listen-peer-urls";
  case hello_refusal::bad_id:
    return "no two members may have the same peer URLs";
  case hello_refusal::removed:
    return "move " + data_dir
           + " away: after --force-new-cluster on another member, it may have the only copy of "
             "some writes. To rejoin, add the member again (etcdctl member add)";
  case hello_refusal::older_boot:
    return data_dir
           + " was emptied or is an old copy: remove the member from the cluster, remove the "
             "directory, then add the member again";
  case hello_refusal::other_bootstrap:
    return "members that lost their data were started again with --initial-cluster-state new. "
           "Neither side's data was changed. Stop all members and back up "
           + data_dir
           + " and the peer's data directory. Start one member of the side to keep with "
             "--force-new-cluster, then add the others with empty data directories";
  case hello_refusal::older_release:
    return "upgrade this member to the release that the other members run";
  case hello_refusal::second_process:
    return data_dir
           + " was emptied or is a copy that is also running elsewhere: stop the other process, "
             "remove the "
             "member from the cluster, remove the directory, then add the member again";
  }
  return {};
}

std::unique_ptr<peer::peer_network>
open_peer_network(const node_config& config, const opened_data& data,
                  std::shared_ptr<tls::tls_context> certificates, std::shared_ptr<const clock> time,
                  std::shared_ptr<peer::peer_counters> counters,
                  std::map<member_id, configured_member> introduced,
                  std::shared_ptr<failure_relay> ends, std::shared_ptr<peer::link_filter> filter,
                  std::vector<std::uint64_t> founded_with) {
  auto result = peer_port_of(config, std::move(certificates), std::move(time));
  result.own = {data.identity.cluster, data.identity.member, data.hard.boot, data.incarnation,
                data.features};
  result.introduced = std::move(introduced);
  // For /members, until the log reaches the entry that added this member.
  if (!result.introduced.empty())
    result.introduced[data.identity.member] = {.peer_urls = config.advertise_peer_urls,
                                               .name = config.name};
  result.known_runs = data.runs;
  result.status = configured_status(config);
  result.status.has_data = data.identity.joined || data.log->last().index > log_index{1};
  result.status.founded_with = std::move(founded_with);
  result.filter = std::move(filter);
  result.counters = std::move(counters);
  auto heard = std::make_shared<refusals>(data, std::move(ends), result.counters);
  result.refused = [heard](member_id peer, hello_refusal reason, bool by_peer) {
    heard->hear(peer, reason, by_peer);
  };
  return std::make_unique<peer::peer_network>(std::move(result));
}

std::unique_ptr<peer::peer_network>
open_waiting_port(const node_config& config, rejoin_status_v1 status,
                  std::shared_ptr<tls::tls_context> certificates,
                  std::shared_ptr<const clock> time) {
  auto settings = peer_port_of(config, std::move(certificates), std::move(time));
  settings.status = std::move(status);
  auto result = std::make_unique<peer::peer_network>(std::move(settings));
  result->start({}, {});
  return result;
}

} // namespace troupe
