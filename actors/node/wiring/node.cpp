#include "actors/node/node.hpp"

#include "actors/net/tls/tls_context.hpp"
#include "actors/node/config/config_check.hpp"
#include "actors/node/config/self_signed.hpp"
#include "actors/node/data/etcd_files.hpp"
#include "actors/node/data/file_owner.hpp"
#include "actors/node/data/log_directory.hpp"
#include "actors/node/data/nested_directory.hpp"
#include "actors/node/wiring/node_parts.hpp"
#include "actors/runtime/counters/measured_storage.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/monotonic_clock.hpp"
#include "actors/runtime/resources/descriptor_limit.hpp"
#include "actors/runtime/resources/thread_defaults.hpp"
#include "actors/watch/remote/remote_port.hpp"
#include "messages/ensure.hpp"
#include "messages/type_ids.hpp"
#include "storage/checkpoint/state_files.hpp"
#include "storage/fs/posix_file_system.hpp"
#include "storage/fs/standard_streams.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <caf/scoped_actor.hpp>
#include <caf/send.hpp>
#include <exception>
#include <filesystem>
#include <fmt/format.h>
#include <mutex>
#include <system_error>
#include <thread>
#include <utility>

namespace troupe {

namespace {

/// Keeps a node from serving an empty store, under etcd's ids, in place of etcd's data.
void check_for_etcd(const std::filesystem::path& data_dir) {
  if (std::filesystem::exists(data_dir / data_directory::identity_name)) {
    if (holds_etcd_data(data_dir))
      log::warn("the data directory also holds etcd data (member/), which Troupe does not serve; "
                "etcd can start here until its files are moved away",
                {{"data-dir", data_dir}, {"advice", etcd_migration_advice}});
    return;
  }
  refuse_etcd_data(data_dir);
  refuse_etcd_sibling(data_dir);
}

std::shared_ptr<const auth::jwt_codec> load_jwt_codec(const std::string& auth_token) try {
  return auth::make_jwt_codec(auth_token);
} catch (const std::invalid_argument& failure) {
  throw launch_error{std::string{"--auth-token: "} + failure.what()};
}

void default_peer_listeners_to_tls(node_config& config) {
  if (config.peer_tls && std::ranges::none_of(config.listen_peer, &listen_address::tls))
    for (auto& address : config.listen_peer)
      address.tls = true;
}

/// Replaces a `scheduler_workers` of 0 with the default, and logs the size of each pool.
void resolve_threads(thread_config& threads) {
  const auto cpus = available_cpus();
  const auto defaults = thread_defaults_for(cpus);
  if (threads.scheduler_workers == 0)
    threads.scheduler_workers = defaults.scheduler_workers;
  log::info("sized the thread pools", {{"available-cpus", cpus},
                                       {"scheduler-workers", threads.scheduler_workers},
                                       {"client-io-threads", std::max(threads.edge_systems, 1U)},
                                       {"point-readers", threads.point_readers},
                                       {"password-workers", threads.password_workers}});
}

/// To be called before `file_system::make_directory` restricts the directory.
void warn_of_open_directory(const std::filesystem::path& path) {
  using std::filesystem::perms;
  std::error_code missing;
  const auto mode = std::filesystem::status(path, missing).permissions();
  if (!missing && (mode & (perms::group_all | perms::others_all)) != perms::none)
    log::warn(
      "directory is accessible to other users; restricting it to mode 0700 if this user owns it",
      {{"path", path}, {"mode", fmt::format("{:04o}", static_cast<unsigned>(mode))}});
}

void prepare_auto_tls(storage::file_system& files, const std::filesystem::path& data_dir,
                      const char* port, std::optional<tls::tls_options>& options) {
  if (!options || !options->self_signed)
    return;
  auto directory = absolute_path(data_dir);
  files.make_directory(directory.string());
  for (const auto* name : {data_directory::fixtures_name, port}) {
    directory /= name;
    warn_of_open_directory(directory);
    files.make_directory(directory.string());
  }
  use_self_signed_certificate(files, directory, *options);
}

} // namespace

std::unique_ptr<node> node::launch(node_config config) {
  std::unique_ptr<node> result;
  node_internals::launch(std::move(config), {}, result);
  return result;
}

void node_internals::stop(node& member) {
  member.parts_->end(std::chrono::milliseconds{0});
}

std::shared_ptr<const embedded::port> node_internals::port_of(const node& member) {
  return member.parts_->attachments.embedded_port;
}

void node_internals::launch(node_config config, node_attachments attachments,
                            std::unique_ptr<node>& result) try {
  check_config(config);
  default_peer_listeners_to_tls(config);
  resolve_threads(config.threads);
  reserve_standard_streams();
  raise_descriptor_limit();
  result = std::unique_ptr<node>{new node{std::make_unique<node::parts>()}};
  const auto& parts = result->parts_;
  parts->attachments = std::move(attachments);
  parts->time = config.time ? config.time : std::make_shared<monotonic_clock>();
  parts->files = config.files ? config.files : std::make_shared<storage::posix_file_system>();
  parts->files = metrics::measure(parts->files, parts->pins, {parts->time, parts->counters});
  parts->states = std::make_shared<storage::directory_state_files>(*parts->files);
  parts->jwt = load_jwt_codec(config.auth_token);
  parts->witness_settings = load_witness_target(config.witness);
  parts->config = std::move(config);
  parts->queue_callbacks();
  try {
    prepare_nested_directory(*parts->files, absolute_path(parts->config.data_dir));
    check_for_etcd(absolute_path(parts->config.data_dir));
    std::filesystem::create_directories(absolute_path(parts->config.data_dir).parent_path());
    // A volume without modes also leaves a new directory open.
    if (!std::filesystem::exists(parts->config.data_dir))
      parts->files->make_directory(absolute_path(parts->config.data_dir).string());
    warn_of_open_directory(parts->config.data_dir);
    prepare_auto_tls(*parts->files, parts->config.data_dir, "client", parts->config.client_tls);
    prepare_auto_tls(*parts->files, parts->config.data_dir, "peer", parts->config.peer_tls);
    // A restart may be asked for at once.
    const std::scoped_lock lock{parts->mutex};
    const visit short_one;
    parts->launch();
  } catch (const std::runtime_error& failure) {
    parts->release_outdated_lock();
    check_owner(failure.what(), parts->config.data_dir, parts->config.wal_dir);
    throw;
  }
} catch (const storage::storage_error& failure) {
  // The server chooses its exit status by the cause.
  std::throw_with_nested(launch_error{failure.what()});
} catch (const tls::tls_error& failure) {
  throw launch_error{failure.what()};
} catch (const watch::remote_port_error& failure) {
  throw launch_error{failure.what()};
} catch (const invariant_error& failure) {
  throw launch_error{failure.what()};
} catch (const std::system_error& failure) {
  throw launch_error{failure.what()};
}

node::node(std::unique_ptr<parts> parts) : parts_(std::move(parts)) {}

node::~node() {
  // A running callback may still call this node.
  parts_->close(std::chrono::milliseconds{0});
  parts_.reset();
  // The program may now destroy what its log callback uses.
  log::flush();
}

void node::shutdown(std::chrono::milliseconds drain) {
  parts_->hand_over();
  parts_->close(drain);
}

member_id node::id() const {
  return parts_->own_id;
}

cluster_id node::cluster() const {
  return parts_->own_cluster;
}

std::vector<listen_address> node::client_addresses() const {
  const std::scoped_lock lock{parts_->mutex};
  return parts_->config.listen_client;
}

std::vector<listen_address> node::http_addresses() const {
  const std::scoped_lock lock{parts_->mutex};
  return parts_->config.listen_client_http;
}

std::vector<listen_address> node::metrics_addresses() const {
  const std::scoped_lock lock{parts_->mutex};
  return parts_->config.listen_metrics;
}

bool node::await_ready(std::chrono::milliseconds patience) const {
  constexpr std::chrono::milliseconds between{5};
  for (auto waited = std::chrono::milliseconds{0};; waited += between) {
    bool ready = false;
    {
      const std::scoped_lock lock{parts_->mutex};
      const visit short_one;
      if (!parts_->actors.service)
        return false;
      caf::scoped_actor self{*parts_->core};
      self->request(parts_->actors.service, patience, service::get_readiness{})
        .receive([&](bool answer) { ready = answer; }, [](const caf::error&) {});
    }
    if (ready)
      parts_->may_replay = false;
    if (ready || waited >= patience)
      return ready;
    std::this_thread::sleep_for(between);
  }
}

std::vector<listen_address> node::subscription_addresses() const {
  const std::scoped_lock lock{parts_->mutex};
  return parts_->config.listen_subscription;
}

watch::subscription node::subscribe(watch::watch_interest interest, std::int64_t start_revision,
                                    watch::subscriber_callbacks calls) {
  return parts_->subscribers->add(std::move(interest), start_revision, std::move(calls));
}

} // namespace troupe
