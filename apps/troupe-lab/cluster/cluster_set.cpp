#include "apps/troupe-lab/cluster/cluster_set.hpp"

#include <algorithm>
#include <fmt/ranges.h>
#include <fstream>
#include <poll.h>
#include <random>
#include <ranges>

namespace troupe::lab_cluster {

namespace {

namespace fs = std::filesystem;

constexpr std::chrono::seconds max_founder_gap{3};

/// Copies the settings that a client can observe.
void copy_client_settings(const node_config& from, node_config& to) {
  const auto fields = [](auto& of) {
    return std::tie(of.quota_bytes, of.max_txn_ops, of.max_request_bytes, of.max_concurrent_streams,
                    of.keepalive, of.auto_compaction, of.json_gateway, of.cors, of.host_whitelist,
                    of.watch_progress_notify_interval, of.client_tls, of.client_cert_auth,
                    of.auth_token, of.auth_token_ttl, of.bcrypt_cost, of.enable_v2);
  };
  fields(to) = fields(from);
  // One port serves all listeners, with or without TLS.
  std::set<bool> uses_tls;
  for (const auto* listeners :
       {&from.listen_client, &from.listen_client_http, &from.listen_metrics})
    for (const auto& each : *listeners)
      uses_tls.insert(each.tls);
  const auto own = std::exchange(to.listen_client, {}).front();
  for (const bool tls : uses_tls)
    to.listen_client.push_back({own.host, own.port, tls});
}

} // namespace

cluster_set::cluster_set(fault_script script, std::uint16_t first_port, bool serves_v2,
                         run_log& log)
    : script_{std::move(script)}, serves_v2_{serves_v2}, log_{log},
      main_{std::make_shared<fault_scheduler>(
        script_,
        cluster_settings{.first_port = first_port,
                         .configure = [=](node_config& own) { own.enable_v2 = serves_v2; }},
        log)} {
  main_->resume();
}

cluster_settings cluster_set::settings_for(const started_cluster& of) const {
  auto urls = of.urls | std::views::values | std::ranges::to<std::vector>();
  urls.resize(member_count, std::string{urls.front()});
  return {.label = "etcd at " + urls.front() + ": ",
          .configure =
            [wanted = of.settings, serves_v2 = serves_v2_](node_config& own) {
              copy_client_settings(*wanted, own);
              own.enable_v2 = own.enable_v2 || serves_v2;
            },
          .advertised_urls = urls};
}

bool cluster_set::has_ended_process() const {
  for (const auto& each : started_)
    for (const int connection : each->data_dirs_by_connection | std::views::keys)
      if (pollfd closed{connection, POLLRDHUP, 0}; ::poll(&closed, 1, 0) > 0)
        return true;
  return false;
}

cluster_set::started_ptr cluster_set::find_or_add(const node_config& wanted, int connection) {
  fs::create_directories(wanted.data_dir);
  const auto directory = fs::canonical(wanted.data_dir);
  const auto refusal = [&](const char* problem) {
    return cluster_error{fmt::format("cannot use {:?}: {}", directory.string(), problem)};
  };
  std::unique_lock lock{mutex_};
  // Otherwise a new cluster would be taken for one that the suite has just stopped.
  has_detached_.wait(lock, [this] { return !has_ended_process(); });
  auto found = std::ranges::find_if(
    started_, [&](const started_ptr& each) { return fs::exists(directory / each->marker); });
  if (found != started_.end() ? !(*found)->data_dirs.contains(directory)
                              : fs::exists(directory / "member") || fs::exists(directory / "state"))
    throw refusal("the lab cannot open copied or restored data; start on an empty directory");
  if (found == started_.end())
    found = std::ranges::find_if(started_, [&](const started_ptr& each) {
      return !each->data_dirs_by_connection.empty() && each->founders.size() > 1
             && each->founders == wanted.initial_cluster && each->token == wanted.cluster_token;
    });
  if (found == started_.end()) {
    if (wanted.join_existing)
      throw cluster_error{"the lab's etcd cannot join a cluster, or change its members"};
    std::random_device random;
    found = started_.insert(found, std::make_shared<started_cluster>(
                                     fmt::format("troupe-lab-{:08x}{:08x}", random(), random()),
                                     wanted.initial_cluster, wanted.cluster_token));
  }
  auto& to = **found;
  if (std::ranges::contains(to.data_dirs_by_connection | std::views::values, directory))
    throw refusal("another etcd is running on it");
  if (!std::ofstream{directory / to.marker})
    throw refusal("it is not writable");
  to.data_dirs.insert(directory);
  to.data_dirs_by_connection[connection] = directory;
  return *found;
}

void cluster_set::retire_deleted() {
  const std::scoped_lock lock{mutex_};
  std::erase_if(started_, [this](const started_ptr& each) {
    const auto is_kept = [&](const fs::path& directory) {
      std::error_code ignored;
      return fs::exists(directory / each->marker, ignored);
    };
    if (!each->data_dirs_by_connection.empty() || std::ranges::any_of(each->data_dirs, is_kept))
      return false;
    if (each->faults) {
      retired_.merge(each->faults->finish());
      retired_outage_ += each->faults->outage();
    }
    return true;
  });
}

void cluster_set::attach(const node_config& wanted, int connection,
                         const std::function<void(const std::string&)>& serve) {
  retire_deleted();
  const auto to = find_or_add(wanted, connection);
  const std::shared_ptr<void> detach{nullptr, [&](void*) {
                                       const std::scoped_lock lock{mutex_};
                                       to->data_dirs_by_connection.erase(connection);
                                       has_detached_.notify_all();
                                     }};
  std::unique_lock own_lock{to->mutex};
  to->urls.try_emplace(wanted.name, wanted.advertise_client_urls.at(0));
  to->has_new_url.notify_all();
  // The member list cannot change later, so the launch waits a while for the other founders.
  while (!to->faults && to->urls.size() < to->founders.size()
         && to->has_new_url.wait_for(own_lock, max_founder_gap) == std::cv_status::no_timeout) {
  }
  if (to->running == 0)
    *to->settings = wanted;
  if (!to->faults) {
    auto launched = std::make_shared<fault_scheduler>(script_, settings_for(*to), log_);
    const std::scoped_lock lock{mutex_};
    to->faults = std::move(launched);
  } else if (to->running == 0) {
    to->faults->set_suspended(false);
  }
  if (to->running++ == 0 && !is_calm_)
    to->faults->resume();
  const auto position = std::distance(to->urls.begin(), to->urls.find(wanted.name));
  own_lock.unlock();
  serve(to->faults->endpoints().at(position % member_count));
  own_lock.lock();
  if (--to->running == 0)
    to->faults->set_suspended(true);
}

std::vector<cluster_set::scheduler_ptr> cluster_set::all() const {
  std::vector result{main_};
  const std::scoped_lock lock{mutex_};
  for (const auto& each : started_)
    if (each->faults)
      result.push_back(each->faults);
  return result;
}

std::string cluster_set::inject(const fault& one) {
  const auto clusters = all();
  std::vector<std::string> hits;
  for (const auto& each : clusters)
    if (each != main_ || clusters.size() == 1 || each->was_connected())
      hits.push_back(each->inject(one));
  std::erase(hits, "");
  return fmt::to_string(fmt::join(hits, "\n"));
}

void cluster_set::calm() {
  is_calm_ = true;
  std::ranges::for_each(all(), &fault_scheduler::calm);
}

void cluster_set::resume() {
  is_calm_ = false;
  std::ranges::for_each(all(), &fault_scheduler::resume);
}

milliseconds cluster_set::outage() const {
  const std::scoped_lock lock{mutex_};
  auto sum = retired_outage_ + main_->outage();
  for (const auto& each : started_)
    sum += each->faults ? each->faults->outage() : milliseconds{};
  return sum;
}

bool cluster_set::has_failed() const {
  return std::ranges::any_of(all(), &fault_scheduler::has_failed);
}

fault_scheduler::summary cluster_set::finish() {
  fault_scheduler::summary result;
  for (const auto& each : all())
    result.merge(each->finish());
  const std::scoped_lock lock{mutex_};
  result.merge(retired_);
  return result;
}

} // namespace troupe::lab_cluster
