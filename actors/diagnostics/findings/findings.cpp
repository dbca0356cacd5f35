#include "actors/diagnostics/findings/findings.hpp"

#include "actors/diagnostics/findings/witness_pair.hpp"
#include "storage/quota/verdict.hpp"

#include <algorithm>
#include <cstdint>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <functional>
#include <map>
#include <set>
#include <tuple>
#include <utility>
#include <vector>

namespace troupe::diagnostics {

namespace {

using troupepb::ClusterStatus;
using troupepb::Finding;
using troupepb::MemberStatus;

// docs/operate/troubleshooting.md lists these thresholds.
constexpr std::int64_t minute = 60, hour = 60 * minute, day = 24 * hour;
constexpr std::uint64_t max_lag = 5000;
constexpr std::uint64_t max_fsync_us = 50'000, min_fsyncs = 10;
constexpr std::uint32_t max_elections = 3;
constexpr std::uint64_t min_round_trips_per_timeout = 10;
constexpr std::uint64_t quota_warning_percent = 80;
constexpr std::uint64_t mib = 1 << 20, ample_disk_bytes = 2048 * mib;
constexpr std::int64_t max_history = 100'000;
constexpr std::int64_t certificate_warning = 14 * day;
constexpr std::int64_t max_backup_age = 5 * minute;
/// The members report up to a second apart, and in whole seconds.
constexpr std::int64_t max_clock_difference = 3;

struct remedy {
  std::string advice;
  std::vector<std::string> commands = {};
};

Finding& add(ClusterStatus& cluster, const char* kind, Finding::Severity severity,
             const std::string& title, const remedy& fix) {
  auto& finding = *cluster.add_findings();
  finding.set_kind(kind);
  finding.set_severity(severity);
  finding.set_title(title);
  finding.set_advice(fix.advice);
  finding.mutable_commands()->Add(fix.commands.begin(), fix.commands.end());
  return finding;
}

void add(ClusterStatus& cluster, const char* kind, Finding::Severity severity,
         const MemberStatus& member, const std::string& problem, const remedy& fix) {
  add(cluster, kind, severity, display_name(member) + " " + problem, fix).set_member(member.id());
}

std::string span_text(std::int64_t seconds) {
  if (seconds >= 2 * day)
    return fmt::format("{} days", seconds / day);
  return seconds >= 2 * hour ? fmt::format("{} hours", seconds / hour)
                             : fmt::format("{} min", seconds / minute);
}

bool is_connected(const MemberStatus& member) {
  return member.state() != MemberStatus::UNREACHABLE && member.state() != MemberStatus::UNSTARTED;
}

bool is_working(const MemberStatus& member) {
  return is_connected(member) && member.state() != MemberStatus::SILENT
         && member.degradation().empty() && !member.quarantined();
}

bool may_be_intact(const MemberStatus& member) {
  return is_connected(member) && !member.quarantined() && member.damaged_store_files() == 0;
}

/// Returns by how many the voters that satisfy `counts` exceed a quorum.
int spare_voters(const ClusterStatus& cluster, bool (*counts)(const MemberStatus&)) {
  int survivors = 0;
  for (const auto& member : witness_pair(cluster))
    survivors += counts(member.self) && member.survives_peer() ? 1 : 0;
  if (survivors > 0)
    return survivors - 1;
  int voters = 0, counted = 0;
  for (const auto& member : cluster.members()) {
    voters += member.learner() ? 0 : 1;
    counted += !member.learner() && counts(member) ? 1 : 0;
  }
  return counted - (voters / 2) - 1;
}

/// Returns the member with the highest `figure`. @pre There is a member.
template <class Figure>
const MemberStatus& highest(const ClusterStatus& cluster, Figure figure) {
  return *std::max_element(
    cluster.members().begin(), cluster.members().end(),
    [&](const auto& a, const auto& b) { return std::invoke(figure, a) < std::invoke(figure, b); });
}

std::string server_program(const ClusterStatus& cluster) {
  return highest(cluster, &MemberStatus::version).version().starts_with("etcd") ? "etcd" : "troupe";
}

std::uint64_t quota_percent(const MemberStatus& member) {
  return member.quota_bytes() > 0
           ? 100 * member.db_bytes() / static_cast<std::uint64_t>(member.quota_bytes())
           : 0;
}

/// Adds a membership change to `advice`, unless the cluster could not commit it.
remedy or_change(const ClusterStatus& cluster, const std::string& advice, const char* condition,
                 const char* change, const MemberStatus& member) {
  if (cluster.failures_tolerated() < 0)
    return {advice};
  return {advice + " " + condition, {fmt::format("troupectl member {} {:x}", change, member.id())}};
}

/// Moves the leadership away from a slow leader if a voter is faster; otherwise looks for load.
remedy relieve(const ClusterStatus& cluster, const MemberStatus& slow, const std::string& advice) {
  for (const auto& other : cluster.members())
    if (slow.id() == cluster.leader() && other.id() != slow.id() && !other.learner()
        && is_working(other) && other.fsync_us() <= max_fsync_us && other.lag() <= max_lag)
      return {advice + " Meanwhile, let another member lead:",
              {fmt::format("troupectl move-leader --find-leader {:x}", other.id())}};
  return {advice + " To see whether a client overloads it:", {"troupectl top --once"}};
}

/// @pre Of a pair, `member` is the only one that is connected, and it cannot commit alone.
void report_stopped_pair(ClusterStatus& cluster, const pair_member& member) {
  const auto peer = display_name(member.peer);
  const auto* newest = &member.self;
  for (const auto& other : cluster.members())
    if (other.learner() && other.commit_index() > newest->commit_index())
      newest = &other;
  const remedy fix{
    fmt::format(
      "Start {0} or repair the network. Check its status first: it may still be serving. "
      "Only if it is lost for good, restart {1} as below, which "
      "loses all writes that {0} committed alone. With --config-file, set the flag there:",
      peer, display_name(*newest)),
    {"troupe ITS_USUAL_FLAGS --force-new-cluster"}};
  if (member.self.witness() == MemberStatus::WITNESS_HELD_BY_PEER)
    add(cluster, "locked_out", Finding::CRITICAL, member.self,
        "refuses writes: " + peer + " holds the witness's lock, or has newer writes", fix);
  else
    add(cluster, "no_quorum", Finding::CRITICAL, member.self,
        "has no quorum: it needs " + peer + " or a usable witness", fix);
}

void check_witness(ClusterStatus& cluster) {
  const auto pair = witness_pair(cluster);
  for (const auto& self : cluster.members())
    if (const auto peer = std::ranges::find_if(
          cluster.members(),
          [&](const auto& other) {
            return other.id() != self.id() && (!other.learner() || other.awaits_promotion());
          });
        self.alone() && peer != cluster.members().end())
      add(cluster, "single_copy", Finding::DEGRADED, self,
          "commits without " + display_name(*peer) + ", so new writes are on one disk",
          {"If it fails before its peer has caught up, the cluster stops until it returns. If its "
           "disk is lost, so are those writes."});
  for (const auto& [self, peer] : pair) {
    const auto problem = witness_problem_of(self);
    if (!problem)
      continue;
    const bool is_shared = self.witness() == peer.witness();
    auto title = is_shared ? "Neither member can use the witness"
                           : display_name(self) + " cannot use the witness";
    if (cluster.failures_tolerated() >= 0)
      title += ", so the next failure will stop the cluster";
    if (is_working(peer) && pair_member{peer, self}.survives_peer())
      title += " if it hits " + display_name(peer);
    add(cluster, problem->kind, Finding::WARNING, title, {problem->advice})
      .set_member(is_shared ? 0 : self.id());
    if (is_shared)
      break;
  }
}

void check_quorum(ClusterStatus& cluster) {
  const auto elections = highest(cluster, &MemberStatus::recent_elections).recent_elections();
  const bool lacks_quorum = spare_voters(cluster, is_connected) < 0;
  if (const auto pair = witness_pair(cluster); lacks_quorum && !pair.empty())
    report_stopped_pair(cluster, pair[is_connected(pair[0].self) ? 0 : 1]);
  else if (lacks_quorum)
    add(
      cluster, "no_quorum", Finding::CRITICAL,
      "No quorum: this member cannot reach a majority of the voters",
      {"Start the others or repair the network. Check their status first: they may have a "
       "quorum without this member. Only if they are lost for good, restart the survivor with the "
       "least lag as below, which can lose acknowledged writes and splits the cluster if they "
       "return. With --config-file, set the flag there:",
       {server_program(cluster) + " ITS_USUAL_FLAGS --force-new-cluster"}});
  else if (cluster.members_size() > 1 && std::ranges::none_of(cluster.members(), may_be_intact))
    add(
      cluster, "all_damaged", Finding::CRITICAL, "No reachable member has an undamaged store",
      {"They repair each other if each record is intact on one of them. Start any stopped member. "
       "Pause the writers, because a write to a key that all have lost stops the cluster. If this "
       "lasts, stop all members, and see `troupectl salvage --help`."});
  else if (cluster.leader() == 0
           && highest(cluster, &MemberStatus::lacks_log_tail).lacks_log_tail())
    add(cluster, "log_tail_lost", Finding::CRITICAL,
        highest(cluster, &MemberStatus::lacks_log_tail),
        "cannot read the end of its Raft log, and no member that has it is elected",
        {"Start any stopped member. After a power cut or a full disk, wait for ten election "
         "timeouts. If this lasts while all run, stop them, and see `troupectl salvage --help`."});
  else if (cluster.leader() == 0)
    add(cluster, "no_leader", Finding::CRITICAL, "There is no leader",
        {"An election normally ends within seconds. If not, check the members' logs, for example "
         "for rejected peer certificates."});
  if (elections > max_elections)
    add(cluster, "frequent_elections", Finding::WARNING,
        fmt::format("{} elections in the last 10 minutes", elections),
        {"Unless you restarted members, look for slow disks, a lossy network or starved CPUs, or "
         "raise --election-timeout."});
}

/// Only the links between voters matter for elections.
void check_election_timeout(ClusterStatus& cluster) {
  for (const auto& member : cluster.members())
    if (member.id() == cluster.header().member_id() && member.learner())
      return;
  const auto round_trip_ms = [](const MemberStatus& to) {
    return to.learner() ? 0 : to.round_trip_us() / 1000;
  };
  const auto& farthest = highest(cluster, round_trip_ms);
  const auto needed_ms = min_round_trips_per_timeout * round_trip_ms(farthest);
  if (cluster.election_timeout_ms() == 0 || cluster.election_timeout_ms() >= needed_ms)
    return;
  // Rounded up with a margin, so that jitter does not bring the warning back.
  constexpr std::uint64_t step_ms = 500, max_timeout_ms = 50'000;
  const auto advised_ms = std::min((needed_ms * 11 / 10 / step_ms + 1) * step_ms, max_timeout_ms);
  add(cluster, "short_election_timeout", Finding::WARNING, farthest,
      fmt::format("has a round-trip time of {} ms, too long for an election timeout of {} ms",
                  round_trip_ms(farthest), cluster.election_timeout_ms()),
      {"The timeout should be at least 10 round trips. Unless the link is only congested, restart "
       "the members one at a time with this flag, or set it in their --config-file:",
       {fmt::format("troupe ITS_OTHER_FLAGS --election-timeout={}", advised_ms)}});
}

void check_contact(ClusterStatus& cluster, const MemberStatus& member) {
  if (member.state() == MemberStatus::UNREACHABLE)
    add(cluster, "member_down", Finding::DEGRADED, member, "is unreachable",
        or_change(cluster, "Start it or repair its network.",
                  "If its data is lost, run this and start it with an empty directory:", "replace",
                  member));
  else if (member.state() == MemberStatus::UNSTARTED)
    add(cluster, "member_unstarted",
        member.learner() && !member.awaits_promotion() ? Finding::WARNING : Finding::DEGRADED,
        member, "was added but has not started",
        or_change(cluster,
                  "Start it. If it runs, read its log first: it may hold the data of an earlier "
                  "cluster.",
                  "If it is not needed:", "remove", member));
  else if (member.state() == MemberStatus::SILENT)
    add(cluster, "member_silent", Finding::DEGRADED, member,
        "is connected but does not report its status",
        {"It is paused or overloaded. Check its log and its CPU load."});
  else
    add(cluster, "member_unchecked", Finding::WARNING, member,
        "is connected to its peers but does not respond at its client URLs",
        {"Check its --advertise-client-urls, and whether this host may reach them."});
}

void check_files(ClusterStatus& cluster, const MemberStatus& member) {
  if (member.damaged_store_files() > 0)
    add(cluster, "store_damaged", Finding::DEGRADED, member, "has a damaged store",
        {cluster.members_size() > 1
           ? "It serves what it can read, and repairs itself from another member once its disk has "
             "room for a second copy. Its log names the file. Check its disk."
           : "Reads of the damaged part fail, and so do writes to it. Its log names the "
             "file. Check its disk, and restore a backup or see `troupectl salvage --help`."});
  if (member.damaged_log_files() > 0)
    add(
      cluster, "log_damaged", Finding::WARNING, member, "has a damaged Raft log segment",
      {"It keeps running, and releases the segment as the log grows. Its log names the file. Check "
       "its disk."});
}

void check_disk_space(ClusterStatus& cluster, const MemberStatus& member) {
  // Compactions and snapshots need room for a second copy of the store.
  if (const auto left = member.disk_available_bytes();
      left < member.disk_bytes() / 10 && left < member.db_bytes() + ample_disk_bytes)
    add(cluster, "disk_nearly_full", Finding::WARNING, member,
        fmt::format("has only {} MiB left on a disk of {} MiB", left / mib,
                    member.disk_bytes() / mib),
        {"It stops when the disk is full. Remove other files, or enlarge the volume."});
  if (member.migration_postponed())
    add(
      cluster, "migration_postponed", Finding::WARNING, member,
      "cannot convert its store to the new format",
      {"It keeps serving, and tries again each minute. Its log says how much disk space it needs, "
       "or which file is damaged."});
}

void check_peer_urls(ClusterStatus& cluster, const MemberStatus& member) {
  const auto& listed = member.peer_urls();
  if (!listed.empty() && !member.started_peer_urls().empty()
      && std::ranges::find_first_of(listed, member.started_peer_urls()) == listed.end())
    add(cluster, "peer_url_changed", Finding::WARNING, member,
        fmt::format("is listed at {}, but was started for {}", fmt::join(listed, ","),
                    fmt::join(member.started_peer_urls(), ",")),
        {"Its peers stay connected, but will dial the listed URLs after a restart. Restart it "
         "with those. If they are wrong, correct them first:",
         {fmt::format("troupectl member update {:x} --peer-urls=URLS", member.id())}});
}

void check_progress(ClusterStatus& cluster, const MemberStatus& member) {
  if (member.quarantined())
    add(cluster, "member_quarantined", Finding::DEGRADED, member,
        "found its data corrupt and is quarantined",
        or_change(cluster, "It fetches another member's state by itself. Check its disk.",
                  "If this lasts, stop it, run this and start it with an empty directory:",
                  "replace", member));
  // `locked_out` explains why such a member refuses calls.
  else if (!member.degradation().empty()
           && (member.witness() != MemberStatus::WITNESS_HELD_BY_PEER || member.leader() != 0))
    add(cluster, "member_sick", Finding::DEGRADED, member, "is sick: " + member.degradation(),
        or_change(cluster, "It recovers by itself when the cause ends.",
                  "If it cannot be repaired, remove it and add another:", "remove", member));
  else if (member.leader() == 0 && cluster.leader() != 0)
    add(cluster, "member_leaderless", Finding::DEGRADED, member, "has no contact with the leader",
        {"Unless it has just started, check the network between their peer URLs."});
  else if (member.lag() > max_lag)
    add(cluster, "member_lagging", Finding::WARNING, member,
        fmt::format("is {} entries behind", member.lag()),
        relieve(cluster, member, "If the lag does not shrink, check its disk and network."));
  else if (member.recent_fsyncs() >= min_fsyncs && member.fsync_us() > max_fsync_us)
    add(cluster, "slow_disk", Finding::WARNING, member,
        fmt::format("has a slow disk: an fsync takes {} ms", member.fsync_us() / 1000),
        relieve(cluster, member,
                "Stop it, move its log directory to a faster disk, and start it with --wal-dir set "
                "to that place."));
  if (member.learner() && !member.awaits_promotion() && is_working(member)
      && member.lag() <= max_lag)
    add(cluster, "forgotten_learner", Finding::WARNING, member,
        "has caught up but is still a learner",
        or_change(cluster, "It does not vote.", "Unless that is intended:", "promote", member));
}

void check_certificate(ClusterStatus& cluster, const MemberStatus& member,
                       const troupepb::CertificateExpiry& expiry) {
  const auto left = expiry.time() - cluster.time();
  if (left >= certificate_warning)
    return;
  const auto* prefix = expiry.port() == "peer" ? "peer-" : "";
  const auto when = left > 0 ? "expires in " + span_text(left) : "has expired";
  if (expiry.self_signed())
    return add(cluster, "certificate_expiry", Finding::WARNING, member,
               fmt::format("has a certificate from --{}auto-tls that {}", prefix, when),
               {"Only those who verify it are affected. For a new one, delete fixtures/ in the "
                "member's data directory and restart it."});
  const auto* flag = expiry.file() == "ca"            ? "trusted-ca"
                     : expiry.file() == "certificate" ? "cert"
                                                      : "client-cert";
  add(cluster, "certificate_expiry", left > 0 ? Finding::WARNING : Finding::DEGRADED, member,
      fmt::format("has a certificate in --{}{}-file that {}", prefix, flag, when),
      {"Renew it and replace the file, and its key if that changes. No restart is needed:",
       {"cp RENEWED_FILE CURRENT_FILE"}});
}

remedy free_space(const ClusterStatus& cluster) {
  const auto& newest = highest(cluster, &MemberStatus::revision);
  remedy fix{"See what fills it, and discard the history. That ends all undo without a backup. If "
             "live keys fill it, raise --quota-backend-bytes, or delete some and get the status "
             "again for a newer revision:",
             {"troupectl du"}};
  if (newest.revision() > newest.compact_revision())
    fix.commands.push_back(fmt::format("troupectl compaction --physical {}", newest.revision()));
  fix.commands.emplace_back("troupectl defrag --cluster --command-timeout=1h");
  return fix;
}

void check_alarms_and_quota(ClusterStatus& cluster) {
  std::set<int> types;
  std::set<std::string> full;
  for (const auto& alarm : cluster.alarms()) {
    types.insert(alarm.alarm());
    const auto owner = std::ranges::find(cluster.members(), alarm.memberid(), &MemberStatus::id);
    if (alarm.alarm() == etcdserverpb::NOSPACE)
      full.insert(owner != cluster.members().end() ? display_name(*owner)
                                                   : fmt::format("{:x}", alarm.memberid()));
  }
  const bool corrupt = types.erase(etcdserverpb::CORRUPT) != 0;
  if (corrupt)
    add(cluster, "alarm_corrupt", Finding::CRITICAL, "All writes are refused (CORRUPT alarm)",
        {"A member's data is corrupt, or a migration has fenced this cluster; keep that fence "
         "unless you abandon the migration. Start any stopped member: a majority repairs the wrong "
         "one. Of two members, compare the keys, remove the wrong one while it runs, and keep its "
         "directory. Restore a lone member from a backup. Only then run 'troupectl alarm disarm'. "
         "To compare them:",
         {"troupectl endpoint hashkv --cluster"}});
  const auto& fullest = highest(cluster, quota_percent);
  auto fix = free_space(cluster);
  if (corrupt)
    fix.advice = "Clear the CORRUPT alarm first. " + fix.advice;
  if (types.erase(etcdserverpb::NOSPACE) != 0) {
    if (!corrupt) // The command clears all alarms.
      fix.commands.emplace_back("troupectl alarm disarm");
    add(cluster, "alarm_nospace", Finding::CRITICAL,
        fmt::format("The store is full, so puts are refused (NOSPACE alarm of {})",
                    fmt::join(full, ", ")),
        fix);
  } else if (quota_percent(fullest) >= quota_warning_percent) {
    add(cluster, "quota_nearly_full", Finding::WARNING, fullest,
        fmt::format("uses {}% of its quota", quota_percent(fullest)), fix);
  }
  if (!types.empty())
    add(cluster, "alarm_unknown", Finding::DEGRADED, "An unknown alarm is raised",
        {"It makes /health fail. To see it:", {"troupectl alarm list"}});
}

void check_prefix_quotas(ClusterStatus& cluster) {
  using troupepb::QuotaUsage;
  for (const auto& each : cluster.quotas()) {
    const remedy fix{each.advice(), {"troupectl quota list"}};
    const auto title = fmt::format("{:?} uses {}% of its quota", each.folder(), each.percent());
    if (each.state() != QuotaUsage::OPEN)
      add(cluster, "prefix_full", Finding::WARNING,
          fmt::format("{}, and refuses {}", title, quota::refused_puts(each.state())), fix);
    else if (std::cmp_greater_equal(each.percent(), quota_warning_percent))
      add(cluster, "prefix_nearly_full", Finding::WARNING, title, fix);
  }
  for (const auto& prefix : cluster.overflowing_quotas())
    add(cluster, "quota_overflow", Finding::WARNING,
        fmt::format("The quota {:?} matches over 100,000 folders, and the others have no limit",
                    prefix),
        {"Limit their parent folder as a whole. Deleted folders count until the next compaction.",
         {"troupectl quota set PARENT --bytes=SIZE"}});
}

void check_roles(ClusterStatus& cluster) {
  for (const auto& role : cluster.conflicting_roles())
    add(cluster, "conflicting_grants", Finding::WARNING,
        fmt::format("The role {:?} has two grants for one range, and the rights of both", role),
        {"Find the range, and grant the intended permission again once all members are upgraded:",
         {"troupectl role get ROLE"}});
}

void check_clocks(ClusterStatus& cluster) {
  const auto& ahead = highest(cluster, &MemberStatus::time);
  const auto& behind = highest(cluster, [](const MemberStatus& member) {
    return std::pair{member.time() != 0, -member.time()};
  });
  if (const auto difference = ahead.time() - behind.time(); difference > max_clock_difference)
    add(
      cluster, "clock_difference", Finding::WARNING,
      fmt::format("The clock of {} is {} ahead of that of {}", display_name(ahead),
                  difference < 2 * minute ? fmt::format("{} s", difference) : span_text(difference),
                  display_name(behind)),
      {"The recorded times of changes are wrong. Synchronize the clocks."});
}

void check_compaction(ClusterStatus& cluster) {
  const auto& newest = highest(cluster, [](const MemberStatus& member) {
    return std::pair{member.compact_revision() != 0, member.revision()};
  });
  if (newest.compact_revision() == 0
      || highest(cluster, &MemberStatus::auto_compaction).auto_compaction())
    return;
  // A client such as Kubernetes may compact. Members forget when it did as they restart.
  const auto quiet_since = std::max(newest.start_time(), newest.compaction_time());
  if (newest.compact_revision() > 0 && (quiet_since == 0 || cluster.time() - quiet_since < hour))
    return;
  const auto kept =
    newest.revision()
    - std::max<std::int64_t>({newest.compact_revision(), newest.resumed_revision(), 1});
  const auto obsolete = kept - newest.keys();
  // Kubernetes first compacts after 10 minutes. By then it has few revisions per key.
  const bool is_due = cluster.time() - quiet_since > 15 * minute || obsolete > 100 * newest.keys();
  const auto percent = quota_percent(highest(cluster, quota_percent));
  if ((obsolete < max_history || !is_due) && (obsolete <= newest.keys() || percent < 50))
    return;
  remedy fix{"Start the members with --auto-compaction-retention=1h."};
  if (percent < quota_warning_percent) { // Otherwise another finding compacts further.
    fix.advice += " To discard all but the newest tenth now:";
    fix.commands = {fmt::format("troupectl compaction {}", newest.revision() - (kept / 10))};
  }
  add(cluster, "no_compaction", Finding::WARNING,
      fmt::format("The history is not being compacted: it has {} revisions", kept), fix);
}

/// Returns "A on m1, m2; B on m3" if the members that have a value differ in it; otherwise "".
std::string differences(const ClusterStatus& cluster,
                        std::string (*value_of)(const MemberStatus&)) {
  std::map<std::string, std::vector<std::string>> names;
  for (const auto& member : cluster.members())
    if (const auto value = value_of(member); !value.empty())
      names[value].push_back(display_name(member));
  std::vector<std::string> groups;
  groups.reserve(names.size());
  for (const auto& [value, members] : names)
    groups.push_back(fmt::format("{} on {}", value, fmt::join(members, ", ")));
  return groups.size() > 1 ? fmt::to_string(fmt::join(groups, "; ")) : "";
}

void check_equal_settings(ClusterStatus& cluster) {
  if (const auto found = differences(cluster, [](const MemberStatus& of) { return of.version(); });
      !found.empty())
    add(cluster, "mixed_versions", Finding::WARNING, "The members run different versions: " + found,
        {"Install the newest release on the others, and restart one at a time. With systemd:",
         {"systemctl restart " + server_program(cluster)}});
  const auto quota_of = [](const MemberStatus& of) -> std::string {
    if (of.quota_bytes() > 0)
      return fmt::format("{} bytes", of.quota_bytes());
    return of.quota_bytes() < 0 ? "none" : "";
  };
  if (const auto found = differences(cluster, quota_of); !found.empty())
    add(cluster, "unequal_quotas", Finding::WARNING, "The members have different quotas: " + found,
        {"The smallest one stops the puts of the whole cluster. Restart the members one at a time "
         "with the same --quota-backend-bytes."});
}

void check_backup(ClusterStatus& cluster) {
  // A member keeps its last report, so one from a clock that was ahead must not hide later ones.
  const auto& newest = highest(cluster, [&](const MemberStatus& member) {
    const auto time = member.backup_time();
    return std::tuple{time > 0, time <= cluster.time() + max_backup_age, time};
  });
  if (newest.backup_time() == 0)
    return;
  if (const auto age = cluster.time() - newest.backup_time(); age > max_backup_age)
    add(cluster, "stale_backup", Finding::WARNING,
        "The continuous backup has stored nothing "
          + (newest.backup_time() == 1 ? "since it started" : "for " + span_text(age)),
        {"Check its log, its target and its clock. If it has stopped, start it again:",
         {"troupectl backup run --to=LOCATION"}});
  else if (-age > max_backup_age)
    add(cluster, "backup_clock", Finding::WARNING,
        "The clock of the continuous backup is ahead by " + span_text(-age),
        {"Synchronize the clocks of its host and of the members."});
  if (newest.backup_base_failing())
    add(cluster, "backup_base_failing", Finding::WARNING,
        "The continuous backup cannot store a new base",
        {"Check its log, and the free space in its TMPDIR and its target."});
  if (newest.backup_expiry_failing())
    add(cluster, "backup_expiry_failing", Finding::WARNING,
        "The continuous backup cannot remove expired files, or merge old ones",
        {"Check its log, and whether it may write and delete files in its target."});
}

/// A member that is quarantined for good closes its peer connections.
bool is_isolated_by_quarantine(const ClusterStatus& cluster) {
  return std::count_if(cluster.members().begin(), cluster.members().end(), is_connected) == 1
         && highest(cluster, is_connected).quarantined();
}

void derive_figures(ClusterStatus& cluster) {
  auto& members = *cluster.mutable_members();
  std::sort(members.pointer_begin(), members.pointer_end(),
            [](const auto* a, const auto* b) { return display_name(*a) < display_name(*b); });
  const auto committed = highest(cluster, &MemberStatus::commit_index).commit_index();
  for (auto& member : members)
    if (member.state() == MemberStatus::OK)
      member.set_lag(committed - std::min(committed, member.applied_index()));
  const auto led_term = [](const MemberStatus& of) { return of.leader() != 0 ? of.term() : 0; };
  cluster.set_leader(highest(cluster, led_term).leader());
  cluster.set_failures_tolerated(spare_voters(cluster, is_working));
}

} // namespace

std::string display_name(const MemberStatus& member) {
  return member.name().empty() ? fmt::format("{:x}", member.id()) : member.name();
}

void assess(ClusterStatus& cluster) {
  if (cluster.members().empty())
    return;
  derive_figures(cluster);
  if (is_isolated_by_quarantine(cluster)) {
    add(cluster, "member_quarantined", Finding::DEGRADED, highest(cluster, is_connected),
        "found its data corrupt, is quarantined, and reaches no peer",
        {"It cannot judge the cluster. Check its log, and run this command at another member."});
    return cluster.set_degraded(true);
  }
  check_quorum(cluster);
  check_election_timeout(cluster);
  for (const auto& member : cluster.members()) {
    if (member.state() == MemberStatus::OK)
      check_progress(cluster, member);
    else
      check_contact(cluster, member);
    check_files(cluster, member);
    check_disk_space(cluster, member);
    check_peer_urls(cluster, member);
    for (const auto& expiry : member.certificates())
      check_certificate(cluster, member, expiry);
  }
  check_witness(cluster);
  check_compaction(cluster);
  check_alarms_and_quota(cluster);
  check_prefix_quotas(cluster);
  check_roles(cluster);
  check_clocks(cluster);
  check_equal_settings(cluster);
  check_backup(cluster);
  auto& findings = *cluster.mutable_findings();
  std::stable_sort(findings.pointer_begin(), findings.pointer_end(),
                   [](const auto* a, const auto* b) { return a->severity() > b->severity(); });
  cluster.set_degraded(!findings.empty() && findings[0].severity() != Finding::WARNING);
}

} // namespace troupe::diagnostics
