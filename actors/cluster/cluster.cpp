#include "actors/cluster/cluster_member.hpp"
#include "actors/cluster/leader_probe.hpp"
#include "actors/node/wiring/embedded_client.hpp"
#include "storage/fs/temporary_directory.hpp"

#include <algorithm>
#include <atomic>
#include <mutex>
#include <set>
#include <system_error>
#include <thread>
#include <troupe/cluster.hpp>
#include <utility>

namespace troupe {

namespace {

constexpr std::size_t max_cluster_members = 15;
constexpr std::chrono::milliseconds cluster_poll_interval{10};

temporary_directory make_cluster_directory(const std::filesystem::path& parent) try {
  return {parent.empty() ? std::filesystem::temp_directory_path()
                         : std::filesystem::absolute(parent),
          "troupe-cluster-"};
} catch (const std::filesystem::filesystem_error& error) {
  throw launch_error{"cannot use the temporary directory; check TMPDIR: " + error.code().message()};
} catch (const std::system_error& error) {
  throw launch_error{error.what()};
}

} // namespace

struct cluster::impl {
  explicit impl(cluster_options wanted)
      : options(std::move(wanted)), directory(make_cluster_directory(options.parent_dir)) {
    for (std::size_t i = 0; i < options.members; ++i)
      members.push_back(std::make_unique<clusters::cluster_member>(i, directory.path()));
  }

  ~impl() {
    probe_loop->stop();
  }

  clusters::cluster_member& at(std::size_t index) const {
    if (index >= members.size())
      throw std::out_of_range{"there is no member " + std::to_string(index)
                              + ": the cluster's members are numbered from 0 to "
                              + std::to_string(members.size() - 1)};
    return *members[index];
  }

  node_config configure(std::size_t index) const {
    auto config = at(index).default_config();
    if (options.configure)
      options.configure(index, config);
    config.advertise_client_urls.clear();
    if (!options.advertise_client_urls.empty())
      config.advertise_client_urls = {options.advertise_client_urls[index]};
    return config;
  }

  /// The first log entry lists the members' names and must be the same on all of them, so every
  /// member is configured before the first one starts.
  void bootstrap() const {
    std::vector<node_config> configs;
    for (std::size_t i = 0; i < members.size(); ++i) {
      configs.push_back(configure(i));
      members[i]->set_name(configs.back().name);
    }
    for (std::size_t i = 0; i < members.size(); ++i)
      members[i]->launch(std::move(configs[i]), members);
  }

  void throw_if_closing() const {
    if (closing)
      throw cluster_error{"the cluster is being destroyed"};
  }

  void throw_if_failed() const {
    throw_if_closing();
    for (std::size_t i = 0; i < members.size(); ++i)
      if (const auto reason = members[i]->failure())
        throw cluster_error{"member " + std::to_string(i) + " has failed: " + *reason};
  }

  /// Polls `done` until `options.timeout` has passed. @throws cluster_error
  void wait_for(const std::string& what, const std::function<bool()>& done) const {
    const auto start = std::chrono::steady_clock::now();
    for (throw_if_failed(); !done(); throw_if_failed()) {
      const auto waited = std::chrono::steady_clock::now() - start;
      if (std::chrono::floor<std::chrono::milliseconds>(waited) >= options.timeout)
        throw cluster_error{"timed out after " + std::to_string(options.timeout.count())
                            + " ms waiting for " + what};
      std::this_thread::sleep_for(cluster_poll_interval);
    }
  }

  bool are_partitioned(std::size_t a, std::size_t b) const {
    return group.contains(a) != group.contains(b);
  }

  void set_partition(std::set<std::size_t> one_side) {
    group = std::move(one_side);
    for (std::size_t i = 0; i < members.size(); ++i) {
      std::set<member_id> blocked;
      for (std::size_t other = 0; other < members.size(); ++other)
        if (are_partitioned(i, other))
          blocked.insert(members[other]->id());
      members[i]->attachments().link_filter->block(std::move(blocked));
    }
  }

  bool leads(std::size_t index) const {
    std::set<member_id> unreachable;
    {
      const std::scoped_lock lock{mutex};
      for (std::size_t other = 0; other < members.size(); ++other)
        if (members[other]->running() == nullptr || are_partitioned(index, other))
          unreachable.insert(members[other]->id());
      // The leader of a pair may do without its peer. The probe's linearizable read decides.
      if (members.size() == 2 && members[index]->has_witness())
        unreachable.clear();
    }
    return clusters::is_confirmed_leader(probe_loop, members[index]->attachments().embedded_port,
                                         unreachable);
  }

  const cluster_options options;
  const temporary_directory directory;
  /// Only a callback that the destructor waits for can see it set.
  std::atomic<bool> closing = false;
  /// Guards `group`, and of each member all but its attachments and its failure.
  mutable std::mutex mutex;
  std::vector<std::unique_ptr<clusters::cluster_member>> members;
  /// One side of the partition; empty if there is none.
  std::set<std::size_t> group;
  std::shared_ptr<clients::event_loop> probe_loop = clients::make_thread_loop();
};

std::unique_ptr<cluster> cluster::launch(std::size_t members) {
  return launch(cluster_options{.members = members});
}

std::unique_ptr<cluster> cluster::launch(cluster_options options) {
  if (options.members < 1 || options.members > max_cluster_members)
    throw std::invalid_argument{"a cluster has from 1 to " + std::to_string(max_cluster_members)
                                + " members, not " + std::to_string(options.members)};
  if (options.timeout.count() <= 0)
    throw std::invalid_argument{"cluster_options::timeout must be positive"};
  if (const auto urls = options.advertise_client_urls.size(); urls != 0 && urls != options.members)
    throw std::invalid_argument{"cluster_options::advertise_client_urls needs one URL per member"};
  auto state = std::make_unique<impl>(std::move(options));
  state->bootstrap();
  state->wait_for("all members to be ready", [&] {
    return std::ranges::all_of(state->members, [](const auto& each) {
      return each->running()->await_ready(std::chrono::milliseconds{100});
    });
  });
  return std::unique_ptr<cluster>{new cluster{std::move(state)}};
}

cluster::cluster(std::unique_ptr<impl> state) : impl_(std::move(state)) {}

cluster::~cluster() {
  // All members stop first, so that a callback's request fails instead of waiting for a quorum.
  std::vector<std::unique_ptr<node>> stopped;
  const std::scoped_lock lock{impl_->mutex};
  impl_->closing = true;
  for (const auto& each : impl_->members) {
    each->attachments().embedded_port->expect_successor(false);
    stopped.push_back(each->stop());
  }
}

std::size_t cluster::size() const {
  return impl_->members.size();
}

bool cluster::is_running(std::size_t index) const {
  const std::scoped_lock lock{impl_->mutex};
  return impl_->at(index).running() != nullptr;
}

node& cluster::member(std::size_t index) const {
  const std::scoped_lock lock{impl_->mutex};
  auto* result = impl_->at(index).running();
  if (result == nullptr)
    throw std::logic_error{"member " + std::to_string(index) + " is stopped"};
  impl_->throw_if_failed();
  return *result;
}

member_id cluster::id(std::size_t index) const {
  const std::scoped_lock lock{impl_->mutex};
  return impl_->at(index).id();
}

std::vector<std::string> cluster::endpoints() const {
  const std::scoped_lock lock{impl_->mutex};
  std::vector<std::string> result;
  result.reserve(size());
  for (const auto& each : impl_->members)
    result.push_back(each->client_url());
  return result;
}

client cluster::connect(const client_options& options) const {
  impl_->throw_if_failed();
  std::vector<std::shared_ptr<const embedded::port>> ports;
  ports.reserve(size());
  for (const auto& each : impl_->members)
    ports.emplace_back(each->attachments().embedded_port);
  return connect_embedded(ports, options);
}

client cluster::connect(std::size_t index, const client_options& options) const {
  const std::shared_ptr<const embedded::port> port = impl_->at(index).attachments().embedded_port;
  impl_->throw_if_failed();
  return connect_embedded({&port, 1}, options);
}

std::size_t cluster::leader() const {
  std::size_t index = 0;
  impl_->wait_for("a leader; is a quorum running and connected?", [&] {
    for (index = 0; index < size(); ++index)
      if (impl_->leads(index))
        return true;
    return false;
  });
  return index;
}

void cluster::stop(std::size_t index) {
  std::unique_ptr<node> stopped;
  const std::scoped_lock lock{impl_->mutex};
  stopped = impl_->at(index).stop();
}

void cluster::restart(std::size_t index) {
  std::unique_ptr<node> failed;
  std::unique_ptr<node> stopped;
  const std::scoped_lock lock{impl_->mutex};
  stopped = impl_->at(index).stop();
  impl_->throw_if_closing();
  try {
    impl_->at(index).launch(impl_->configure(index), impl_->members);
  } catch (...) {
    failed = impl_->at(index).stop();
    throw;
  }
}

void cluster::partition(const std::vector<std::size_t>& group) {
  for (const auto index : group)
    impl_->at(index);
  std::set<std::size_t> one_side{group.begin(), group.end()};
  if (one_side.empty() || one_side.size() == size())
    throw std::invalid_argument{"a partition needs at least one member on each side"};
  const std::scoped_lock lock{impl_->mutex};
  impl_->set_partition(std::move(one_side));
}

void cluster::heal() {
  const std::scoped_lock lock{impl_->mutex};
  impl_->set_partition({});
}

} // namespace troupe
