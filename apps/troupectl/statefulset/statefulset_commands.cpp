// `troupectl statefulset`: the controller and the pod hooks of the Helm chart. See
// docs/operate/helm.md.

#include "actors/runtime/sleep_until.hpp"
#include "apps/troupectl/etcdctl/endpoints.hpp"
#include "apps/troupectl/statefulset/commands.hpp"
#include "apps/troupectl/statefulset/member_set.hpp"
#include "apps/troupectl/statefulset/rollout_repair.hpp"
#include "apps/troupectl/system/interrupt.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "apps/troupectl/transfer/metrics_page.hpp"
#include "apps/troupectl/transfer/restoring.hpp"
#include "storage/fs/posix_file_system.hpp"

#include <algorithm>
#include <filesystem>
#include <fmt/chrono.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <functional>
#include <map>
#include <ostream>
#include <stop_token>
#include <utility>

namespace troupe::ctl {

namespace {

constexpr flag account_dir_flag{"service-account-dir", flag_kind::text,
                                "/var/run/secrets/kubernetes.io/serviceaccount",
                                "Directory with the pod's token, ca.crt and namespace"};
constexpr flag pair_flag{"pair", flag_kind::boolean, "false",
                         "The members have a witness, so two pods found the cluster, not three"};
constexpr flag poll_interval_flag{"interval", flag_kind::duration, "1s", "Time between checks"};

/// The result of one check.
struct poll_result {
  std::string message;
  bool done = false;
};

/// Repeats `check` until it is done, and prints its message or error whenever that changes.
/// Returns false after a signal.
bool poll_until_done(context& it, const std::function<poll_result()>& check) {
  const auto interval = it.flags().duration("interval");
  require_usage(interval.count() > 0, "--interval must be positive");
  std::stop_source stop;
  const interrupt on_signal([&] { stop.request_stop(); });
  for (std::string printed; !stop.stop_requested();) {
    poll_result result;
    try {
      result = check();
    } catch (const call_failed& failure) {
      result.message = "waiting for the cluster: " + it.with_cause(failure);
    } catch (const login_failed& failure) {
      result.message = "cannot log in: " + it.with_cause(failure);
    } catch (const command_failed&) {
      throw;
    } catch (const std::runtime_error& failure) {
      result.message = std::string{"retrying: "} + failure.what();
    }
    if (std::exchange(printed, result.message) != result.message)
      it.out << it.for_out(result.message) << '\n' << std::flush;
    if (result.done)
      return true;
    sleep_until(std::chrono::steady_clock::now() + interval, stop.get_token());
  }
  return false;
}

member_set open_member_set(context& it, const std::string& name) try {
  return {{it.flags().text("service-account-dir"), it.connection().command_timeout},
          name,
          it.flags().boolean("pair") ? 2U : 3U};
} catch (const std::runtime_error& failure) {
  throw command_failed(exit_error, failure.what());
}

const std::string& object_name(const context& it, const std::string& expected) {
  const auto is_allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '-';
  };
  if (it.arguments.size() != 1 || it.arguments[0].empty()
      || !std::ranges::all_of(it.arguments[0], is_allowed))
    refuse_usage("expected one argument: " + expected);
  return it.arguments[0];
}

/// Returns the StatefulSet and the ordinal of the pod that the argument names.
std::pair<member_set, std::size_t> open_own_pod(context& it) {
  const std::string expected = "the name of a StatefulSet's pod, such as troupe-0";
  const auto& name = object_name(it, expected);
  const auto dash = name.rfind('-');
  const auto ordinal = go::parse_uint(name.substr(dash + 1), 10);
  if (dash == name.npos || dash == 0 || !ordinal.problem.empty())
    refuse_usage("expected one argument: " + expected);
  return {open_member_set(it, name.substr(0, dash)), ordinal.value};
}

/// Makes at most one membership change per step. It keeps no state, so it may be killed at any
/// time. Several may run: the cluster rejects a repeated change and a second learner.
class membership_controller {
public:
  membership_controller(context& it, member_set objects, std::vector<std::string> peer_urls)
      : it_(it), objects_(std::move(objects)), peer_urls_(std::move(peer_urls)) {}

  /// Returns what it did, or why it waits.
  std::string step() {
    pb::MemberListRequest list;
    list.set_linearizable(true);
    const auto listed = it_.client().call(list);
    member_ordinals members;
    members_by_pod by_pod;
    std::vector<std::string> foreign;
    for (const auto& member : listed.members()) {
      const auto url = std::ranges::find_first_of(peer_urls_, member.peerurls());
      if (url == peer_urls_.end()) {
        foreign.push_back(go::hex(member.id()));
        continue;
      }
      const auto ordinal = static_cast<std::size_t>(url - peer_urls_.begin());
      (member.islearner() ? members.learners : members.voters).insert(ordinal);
      by_pod[ordinal] = member;
    }
    // Before any member is added, so that emptied founders never found a cluster beside it.
    objects_.record(members, peer_urls_.front());
    if (!foreign.empty())
      return fmt::format("changing nothing while members have other peer URLs than the pods: {}",
                         fmt::join(foreign, ", "));
    const auto size = objects_.wanted_size();
    if (!size)
      return "changing nothing while the StatefulSet is deleted or scaled to 0";
    if (by_pod.rbegin()->first >= *size)
      return remove_one(by_pod, *size);
    if (!members.learners.empty())
      return promote(by_pod, *members.learners.begin());
    for (std::size_t ordinal = 0; ordinal < std::min(*size, peer_urls_.size()); ++ordinal)
      if (!members.contains(ordinal))
        return add_learner(ordinal);
    return fmt::format("the cluster has {} members{}", by_pod.size(),
                       *size > by_pod.size() ? ", the maximum: scale the StatefulSet back" : "");
  }

private:
  using members_by_pod = std::map<std::size_t, pb::Member>;

  bool responds(const pb::Member& member) try {
    if (member.clienturls().empty())
      return false;
    const auto status = probe_client(it_, member.clienturls(0)).call(pb::StatusRequest{});
    return status.header().member_id() == member.id() && status.leader() != 0;
  } catch (const call_failed&) {
    return false;
  }

  /// The leader's own check counts a member that has just failed, and any learner that caught up.
  bool has_quorum(const members_by_pod& members) {
    std::size_t voters = 0;
    std::size_t responding = 0;
    for (const auto& [ordinal, member] : members) {
      if (!member.islearner()) {
        ++voters;
        responding += responds(member) ? 1 : 0;
      }
    }
    return responding > voters / 2;
  }

  std::string remove_one(const members_by_pod& members, std::size_t size) {
    for (auto each = members.rbegin(); each != members.rend() && each->first >= size; ++each) {
      auto remaining = members;
      remaining.erase(each->first);
      if (!has_quorum(remaining))
        continue;
      pb::MemberRemoveRequest request;
      request.set_id(each->second.id());
      it_.client().call(request);
      return "removed " + objects_.pod_name(each->first);
    }
    return "waiting to remove a member: too few of the others respond to form a quorum";
  }

  std::string promote(members_by_pod members, std::size_t ordinal) {
    auto& learner = members.at(ordinal);
    learner.set_islearner(false);
    if (!responds(learner) || !has_quorum(members))
      return "waiting to promote " + objects_.pod_name(ordinal)
             + ": it or a quorum does not respond";
    pb::MemberPromoteRequest request;
    request.set_id(learner.id());
    it_.client().call(request);
    return "promoted " + objects_.pod_name(ordinal);
  }

  std::string add_learner(std::size_t ordinal) {
    pb::MemberAddRequest request;
    request.add_peerurls(peer_urls_[ordinal]);
    request.set_islearner(true);
    it_.client().call(request);
    return "added " + objects_.pod_name(ordinal) + " as a learner";
  }

  context& it_;
  member_set objects_;
  std::vector<std::string> peer_urls_;
};

/// Decides when the member of a terminating pod can stop without costing the quorum.
class stop_gate {
public:
  stop_gate(context& it, member_set objects, std::size_t own)
      : it_(it), objects_(std::move(objects)), own_(own) {}

  poll_result check() {
    const auto now = std::chrono::steady_clock::now();
    const auto denied_since = std::exchange(denied_since_, std::nullopt).value_or(now);
    const auto confirmed_denials = std::exchange(confirmed_denials_, 0);
    try {
      return check_quorum();
    } catch (const kubernetes_denied& failure) {
      // An uninstall deletes the service account. An API server also denies while it starts, and
      // each request may reach another one.
      denied_since_ = denied_since;
      if (objects_.api().is_ready())
        confirmed_denials_ = confirmed_denials + 1;
      if (confirmed_denials_ < 5 && now - denied_since < it_.flags().duration("denied-timeout"))
        throw;
      return {std::string{"stopping: "} + failure.what(), true};
    }
  }

private:
  poll_result check_quorum() {
    const bool had_quorum = std::exchange(had_quorum_, false);
    const auto size = objects_.wanted_size();
    if (!size)
      return {"stopping: the StatefulSet is deleted or scaled to 0", true};
    const auto voters = objects_.recorded_members().voters;
    if (!voters.contains(own_))
      return {"stopping: this pod is not a voter", true};
    const auto now = std::chrono::steady_clock::now();
    if (is_ready(objects_.pod(own_)))
      last_ready_ = now;
    else if (now - last_ready_ >= it_.flags().duration("unready-timeout"))
      return {"stopping: this member is not ready", true};
    if (own_ >= *size)
      return {"waiting for the controller to remove this member"};
    const auto staying = std::ranges::count_if(voters, [&](std::size_t other) {
      if (other == own_ || other >= *size)
        return false;
      const auto pod = objects_.pod(other);
      // Pods that terminate together stop in descending order.
      return (!pod.terminating || other < own_) && is_ready(pod);
    });
    const auto count = fmt::format("{} of {} voters stay ready", staying, voters.size());
    had_quorum_ = std::cmp_greater(staying, voters.size() / 2);
    if (voters.size() == 2 && staying == 1) {
      had_quorum_ = can_commit_alone(own_ == *voters.begin() ? *voters.rbegin() : *voters.begin());
      if (!had_quorum_)
        return {"waiting to keep the quorum: the other member cannot take the witness's lock"};
    }
    if (!had_quorum_)
      return {"waiting to keep the quorum: " + count};
    // A pod that passed its gate just before this one began to terminate is still ready.
    return {(had_quorum ? "stopping: " : "checking again: ") + count, had_quorum};
  }

  /// The pod's Ready condition lags behind /readyz, by many seconds if its node is down.
  bool is_ready(const member_pod& pod) const {
    return http_status(page_of(pod, "/readyz")) == 200;
  }

  /// `other` may not have seen yet that this member holds the lock, so both are asked.
  bool can_commit_alone(std::size_t other) const {
    const auto holds_lock = [](const std::string& page) {
      return metric_value(page, R"(troupe_witness_state{state="held"})") > 0
             || metric_value(page, "troupe_witness_alone") > 0;
    };
    const auto page = page_of(objects_.pod(other), "/metrics");
    const auto own_page = page_of(objects_.pod(own_), "/metrics");
    return holds_lock(page)
           || (metric_value(page, R"(troupe_witness_state{state="ready"})") > 0 && !own_page.empty()
               && !holds_lock(own_page));
  }

  /// Returns the HTTP response from the pod's metrics port, or an empty string.
  std::string page_of(const member_pod& pod, const std::string& path) const {
    const dial::address metrics{.host = pod.ip,
                                .port = std::to_string(it_.flags().count("metrics-port"))};
    const auto timeout = it_.connection().dial_timeout;
    try {
      return pod.ip.empty() ? "" : fetch_page(metrics, nullptr, timeout, "GET " + path);
    } catch (const std::runtime_error&) {
      return {};
    }
  }

  context& it_;
  member_set objects_;
  std::size_t own_;
  bool had_quorum_ = false; // at the previous check
  std::optional<std::chrono::steady_clock::time_point> denied_since_;
  int confirmed_denials_ = 0; // consecutive ones, each followed by a ready API server
  std::chrono::steady_clock::time_point last_ready_ = std::chrono::steady_clock::now();
};

const std::vector<flag> statefulset_control_flags{
  poll_interval_flag,
  pair_flag,
  {"peer-urls", flag_kind::list, "", "Peer URL of each pod that may be a member, from pod 0 on"},
  account_dir_flag,
  {"unready-timeout", flag_kind::duration, "20s",
   "Delete a pod of an old revision once it has not been ready for this long"},
};

const std::vector<flag> statefulset_before_start_flags{poll_interval_flag, pair_flag,
                                                       account_dir_flag};

const std::vector<flag> statefulset_before_stop_flags{
  {"denied-timeout", flag_kind::duration, "30s",
   "Let the member stop anyway once the Kubernetes API has denied access for this long"},
  poll_interval_flag,
  {"metrics-port", flag_kind::count, "2381", "Port on which each pod serves /readyz over HTTP"},
  pair_flag,
  account_dir_flag,
  {"unready-timeout", flag_kind::duration, "10s",
   "Let the member stop anyway once it has not been ready for this long"},
};

int statefulset_control(context& it) {
  const auto name = object_name(it, "the name of a StatefulSet");
  auto peer_urls = it.flags().list("peer-urls");
  auto objects = open_member_set(it, name);
  if (peer_urls.size() < objects.founding_pods())
    refuse_usage(fmt::format("--peer-urls needs at least {} URLs", objects.founding_pods()));
  rollout_repair repair{objects, peer_urls.size(), it.flags().duration("unready-timeout")};
  membership_controller controller{it, std::move(objects), std::move(peer_urls)};
  std::string repaired;
  poll_until_done(it, [&] {
    if (const auto done = repair.step(); std::exchange(repaired, done) != done && !done.empty())
      it.out << it.for_out(done) << '\n' << std::flush;
    return poll_result{controller.step()};
  });
  return exit_success;
}

int statefulset_before_start(context& it) {
  const auto own = open_own_pod(it);
  const auto check = [&]() -> poll_result {
    if (own.second < own.first.founding_pods() || own.first.recorded_members().contains(own.second))
      return {"starting: this pod is a member", true};
    return {"waiting for the controller to add this member"};
  };
  return poll_until_done(it, check) ? exit_success : exit_interrupted;
}

int statefulset_before_stop(context& it) {
  auto [objects, ordinal] = open_own_pod(it);
  stop_gate gate{it, std::move(objects), ordinal};
  return poll_until_done(it, [&] { return gate.check(); }) ? exit_success : exit_interrupted;
}

/// Fails while a member runs on `data`. Works on corrupt data too.
std::unique_ptr<storage::directory_lock> lock_log(storage::file_system& files,
                                                  const std::filesystem::path& data) {
  auto log = data / "log";
  try {
    if (const auto recorded = data_directory::existing(files, data).log_path();
        std::filesystem::is_directory(recorded))
      log = recorded;
  } catch (const storage::storage_error&) { // NOLINT(bugprone-empty-catch): a corrupt identity
  }
  std::filesystem::create_directory(log);
  return files.lock_directory(log);
}

int statefulset_replace_data(context& it) try {
  namespace fs = std::filesystem;
  require_usage(!it.arguments.empty() && it.arguments.size() <= 2,
                "expected a data directory, and at most one more");
  const auto data = (fs::absolute(it.arguments[0]) / "").lexically_normal().parent_path();
  const bool has_new = it.arguments.size() == 2;
  if (has_new && !fs::exists(fs::path{it.arguments[1]} / data_directory::identity_name))
    throw command_failed(exit_error, it.arguments[1] + " holds no member's data");
  storage::posix_file_system files;
  std::unique_ptr<storage::directory_lock> lock;
  if (fs::exists(data)) {
    if (has_new && *fs::relative(it.arguments[1], data).begin() != "..")
      refuse_usage("the restored data must be outside " + data.string());
    lock = lock_log(files, data);
    const auto aside =
      fmt::format("{}.before-{:%Y%m%dT%H%M%S}Z", data.string(), fmt::gmtime(std::time(nullptr)));
    fs::rename(data, aside);
    it.out << "Moved the previous data to " << it.for_out(aside) << '\n';
  }
  if (has_new)
    fs::rename(it.arguments[1], data);
  files.sync_directory(data.parent_path());
  return exit_success;
} catch (...) {
  rethrow_restore_error();
}

} // namespace

std::vector<command> statefulset_commands() {
  return {
    {"statefulset", "<subcommand>", "Commands that the pods of the Helm chart run"},
    {"statefulset control", "--peer-urls <URLs> [options] <name>",
     "Keeps the membership equal to the replica count of a StatefulSet", statefulset_control,
     statefulset_control_flags,
     "statefulset control troupe --peer-urls=http://a:2380,http://b:2380,http://c:2380",
     "Adds one learner at a time and promotes it, and removes the members of surplus pods. The\n"
     "founding pods always stay members. Records the members in the ConfigMap NAME-bootstrap.\n"
     "Deletes pods that stay unready on an old revision, so that an update needs no quorum."},
    {"statefulset before-start", "[options] <pod>", "Waits until a pod has been added as a member",
     statefulset_before_start, statefulset_before_start_flags, "statefulset before-start troupe-3"},
    {"statefulset before-stop", "[options] <pod>",
     "Waits until the cluster keeps its quorum without a pod", statefulset_before_stop,
     statefulset_before_stop_flags, "statefulset before-stop troupe-2",
     "A pod beyond the replica count waits until its member is removed. No pod waits if the\n"
     "StatefulSet is deleted or scaled to 0."},
    {"statefulset replace-data",
     "<data-dir> [<restored-dir>]",
     "Moves a stopped member's data aside, and restored data into its place",
     statefulset_replace_data,
     {},
     "statefulset replace-data data data.restored",
     "The previous data is kept in DATA-DIR.before-TIME. Fails while a member uses it."},
  };
}

} // namespace troupe::ctl
