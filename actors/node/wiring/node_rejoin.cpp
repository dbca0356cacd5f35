// The part of node::parts that detects unusable data and carries out --auto-rejoin.
#include "actors/node/data/bootstrap_id_file.hpp"
#include "actors/node/data/divergence_marker.hpp"
#include "actors/node/data/identity.hpp"
#include "actors/node/data/known_members.hpp"
#include "actors/node/data/log_directory.hpp"
#include "actors/node/data/member_directory.hpp"
#include "actors/node/data/old_files.hpp"
#include "actors/node/data/seed.hpp"
#include "actors/node/joining/directory_check.hpp"
#include "actors/node/joining/peer_survey.hpp"
#include "actors/node/joining/peer_url_matcher.hpp"
#include "actors/node/wiring/node_parts.hpp"
#include "actors/node/wiring/peering.hpp"
#include "actors/runtime/log/log.hpp"

#include <algorithm>
#include <filesystem>
#include <fmt/format.h>
#include <thread>
#include <utility>

namespace troupe {

namespace {

constexpr std::chrono::milliseconds rejoin_interval{200};

/// An unchanged reason for waiting is logged again after this many rounds.
constexpr std::size_t rounds_per_reminder = 150;

/// Longer than a peer keeps the connection of a machine that has vanished.
std::chrono::milliseconds refusal_delay(const node_config& config) {
  return std::chrono::seconds{4} + 3 * std::chrono::milliseconds{config.election_timeout_ms};
}

} // namespace

void node::parts::launch() {
  if (config.peer_tls)
    peer_certificates = std::make_shared<tls::tls_context>(*config.peer_tls);
  const auto root = absolute_path(config.data_dir);
  if (!config.auto_rejoin) {
    check_member_directory(root);
    return start();
  }
  config.on_fatal = [this, report = config.on_fatal](const std::string& reason) {
    if (std::error_code error;
        std::filesystem::exists(config.data_dir / data_directory::disowned_name, error)
        && !rejoining.exchange(true)) {
      log::error("the data directory is unusable; rejoining the cluster", {{"error", reason}});
      restarts.request();
    } else if (report) {
      report(reason);
    }
  };
  try {
    check_member_directory(root);
    if (config.initial_cluster.size() > 1 && !data_directory{*files, root.string()}.identity()) {
      if (config.force_new_cluster)
        throw launch_error{"--force-new-cluster needs a member's data, but " + root.string()
                           + " is empty: set the flag only on the surviving member"};
      check_new_wal_dir(absolute_path(config.wal_dir), root);
      rejoin();
    }
    start();
  } catch (const storage::storage_error& failure) {
    if (config.force_new_cluster || !can_rejoin_after(failure.code()))
      throw;
    log::error("the data directory is unusable; rejoining the cluster",
               {{"error", failure.what()}});
    end_core(std::chrono::milliseconds{0});
    failures = std::make_shared<failure_relay>();
    rejoin();
    start();
  }
}

bool node::parts::can_rejoin_after(errc failure) {
  const auto root = absolute_path(config.data_dir);
  const bool only_log_is_left =
    failure == errc::data_foreign && !std::filesystem::exists(root / data_directory::identity_name);
  if (failure != errc::data_damaged && failure != errc::data_outdated && !only_log_is_left)
    return false;
  const old_files old{*files, root, config.wal_dir};
  const auto has_peers = [](const configuration& each) { return each.members.size() > 1; };
  return (config.initial_cluster.size() > 1 || std::ranges::any_of(old.member_lists(), has_peers))
         && old.can_set_aside();
}

void node::parts::check_with_peers() {
  auto others = in_force(data);
  others.members.erase(data.identity.member);
  peer_survey survey{config, peer_certificates, time};
  survey.add(others);
  const directory_summary own{data.identity, data.features.bootstrap, data.hard.boot,
                              std::max(data.log->last().index, data.lost.last.index),
                              data.hard.term};
  const auto failure = survey.find_objection(
    [&](const auto& replies) { return check_directory(config, own, replies); });
  if (!failure)
    return;
  if (failure->code() == errc::data_outdated)
    data_directory{*files, data.directory}.disown(failure->what());
  throw storage::storage_error{*failure};
}

void node::parts::rejoin() {
  pins->clear();
  const auto root = absolute_path(config.data_dir);
  old_files old{*files, root, config.wal_dir};
  pins->pin(root.string());
  refuse_diverged(*files, root.string());
  const rejoin_attempt attempt{.new_id = make_rejoin_id(draw_seed()),
                               .has_data = old.can_set_aside(),
                               .stored = old.owner(),
                               .bootstrap = read_bootstrap_id(*files, root.string())};
  if (!attempt.has_data && !config.join_existing)
    verify_advertised_urls(listed_peer_urls(config), config.advertise_peer_urls);
  data_directory directory{*files, root.string()};
  if (config.wal_dir.empty() && directory.log_path() != root / "log")
    config.wal_dir = directory.log_path();
  if (attempt.has_data)
    old.prepare();
  // Keeps a restore out of the empty directory while this member waits.
  const auto lock = attempt.has_data ? nullptr : files->lock_directory(root.string());
  auto admitted = await_admission(attempt);
  pins->check();
  const auto& own = admitted.invited.identity;
  if (attempt.has_data)
    old.set_aside(own);
  else
    directory.found(own);
  log::info(
    own.joined ? "joining a cluster" : "founding a cluster: no initial member has data",
    {{"cluster-id", fmt::format("{:x}", own.cluster.value)}, {"local-member-id", hex(own.member)}});
  introduced = std::move(admitted.invited.others);
  founded_with = std::move(admitted.founded_with);
  prepared = false;
}

rejoin_decision node::parts::await_admission(rejoin_attempt attempt) {
  using action = rejoin_decision::action;
  auto status = configured_status(config);
  status.has_data = attempt.has_data;
  status.nonce = attempt.new_id.value;
  const auto port = open_waiting_port(config, std::move(status), peer_certificates, time);
  peer_survey survey{config, peer_certificates, time};
  for (const auto& members : old_files{*files, config.data_dir, config.wal_dir}.member_lists())
    survey.add(members);
  peer_url_matcher matcher;
  const auto same = [&](const std::string& a, const std::string& b) { return matcher.same(a, b); };
  std::string logged;
  for (auto refused_since = time->now(); !stopping; ++attempt.round) {
    const auto replies = survey.ask_all(true);
    for (const auto& reply : replies) {
      if (reply.is_etcd && std::ranges::none_of(replies, &peer::inquiry_result::is_running))
        refuse_etcd_peer("join", reply);
      if (reply.description)
        survey.add(
          decode_configuration(reply.description->configuration).value_or(configuration{}));
    }
    attempt.dialed_by = port->dialed_by();
    auto decision = decide_rejoin(config, attempt, replies, same);
    if (decision.next == action::join || decision.next == action::found)
      return decision;
    const auto dns_error = matcher.take_dns_error();
    if (!dns_error.empty())
      decision.why += " (" + dns_error + ")";
    if (decision.next != action::refuse)
      refused_since = time->now();
    if (time->now() - refused_since >= (dns_error.empty() ? refusal_delay(config) : dns_timeout)) {
      const auto why = "cannot rejoin: " + decision.why;
      if (decision.is_removed && dns_error.empty())
        throw storage::storage_error{errc::data_foreign, why};
      throw launch_error{why};
    }
    if (std::exchange(logged, decision.why) != decision.why
        || attempt.round % rounds_per_reminder == 0)
      log::warn("waiting to found or rejoin the cluster", {{"reason", decision.why}});
    if (attempt.round % rounds_per_reminder == 0)
      release_outdated_lock();
    if (decision.next == action::replace)
      survey.send(decision.via, decision.request);
    std::this_thread::sleep_for(rejoin_interval);
  }
  throw launch_error{"cannot rejoin: the node is shutting down"};
}

} // namespace troupe
