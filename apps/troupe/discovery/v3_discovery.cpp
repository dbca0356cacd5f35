#include "apps/troupe/discovery/v3_discovery.hpp"

#include "actors/client/api/backend.hpp"
#include "actors/client/transport/grpc_channel.hpp"
#include "actors/node/data/identity.hpp"
#include "actors/node/launch_error.hpp"
#include "actors/runtime/log/log.hpp"

#include <algorithm>
#include <filesystem>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <map>
#include <set>
#include <thread>
#include <utility>

namespace troupe {

namespace {

constexpr std::chrono::seconds first_backoff{2};
constexpr std::chrono::seconds max_backoff{256};

client connect_to(const options::discovery_service& service) {
  const auto addresses =
    dial::parse_addresses(service.endpoints, !service.insecure_transport || service.tls.any());
  // The endpoint is not shown: it might contain a password.
  if (!std::ranges::all_of(addresses, &dial::address::is_well_formed))
    throw launch_error{"each of --discovery-endpoints must be host:port, or an http, https, unix "
                       "or unixs URL"};
  clients::grpc_options settings{.dial_timeout = service.dial_timeout,
                                 .keepalive_time = service.keepalive_time,
                                 .keepalive_timeout = service.keepalive_timeout,
                                 .tls_flag_prefix = service.tls.prefix};
  if (std::ranges::any_of(addresses, &dial::address::tls))
    settings.credentials = dial::load_credentials(service.tls);
  auto loop = clients::make_thread_loop();
  auto channels = clients::make_grpc_channels(loop, addresses, settings);
  using std::chrono::milliseconds;
  return clients::make_client(
    {std::move(loop), std::move(channels)},
    {.timeout = std::chrono::ceil<milliseconds>(service.dial_timeout)
                + std::chrono::ceil<milliseconds>(service.request_timeout),
     .user = service.user,
     .password = service.password});
}

/// Returns "name=url,name=url", the value of a member's key.
std::string registration_of(const founding_member& member) {
  return fmt::format("{}={}", member.name, fmt::join(member.peer_urls, "," + member.name + "="));
}

/// The inverse of `registration_of`. @throws launch_error
founding_member parse_registration(const std::string& value) {
  founding_member result;
  for (const auto& part : options::split_list(value)) {
    const auto equals = part.find('=');
    const auto name = part.substr(0, equals);
    const auto urls = options::parse_urls(part.substr(equals + 1));
    if (equals == std::string::npos || name.empty() || !urls.problem.empty()
        || (!result.name.empty() && name != result.name))
      throw launch_error{"discovery: invalid peer URL in the registration \"" + value + "\""};
    result.name = name;
    result.peer_urls.push_back(urls.urls.front().to_string());
  }
  std::ranges::sort(result.peer_urls);
  return result;
}

void refuse_duplicates(const std::vector<founding_member>& members) {
  std::set<std::string> names;
  std::set<std::string> urls;
  for (const auto& member : members) {
    if (!names.insert(member.name).second)
      throw launch_error{"discovery: two members have the name \"" + member.name
                         + "\"; give each its own --name"};
    for (const auto& url : member.peer_urls)
      if (!urls.insert(url).second)
        throw launch_error{"discovery cluster has duplicate url " + url};
  }
}

/// One member's view of the keys under /_etcd/registry/TOKEN.
class registry {
public:
  registry(const options::discovery_service& service, founding_member self)
      : store_{connect_to(service)}, self_{std::move(self)},
        size_key_{key_of(service.token, "_config/size")},
        members_prefix_{key_of(service.token, "members/")},
        own_id_{fmt::format("{:x}", derive_member_id(self_.peer_urls, service.token).value)} {}

  /// Registers this member and returns the complete cluster. May be repeated after a failure.
  /// @throws kv::error, launch_error
  std::vector<founding_member> join() {
    const auto size = read_size();
    auto updates = store_.follow(kv::prefix(members_prefix_));
    for (;;) {
      apply(updates.next());
      auto members = first_members(size);
      const auto own = registered_.find(members_prefix_ + own_id_);
      if (own != registered_.end() && parse_registration(own->second.value) != self_)
        throw launch_error{fmt::format(
          "discovery: duplicate member: these peer URLs are already registered as \"{}\"; use "
          "other URLs, or delete /_etcd/registry/<token>/members/{} if that entry is stale",
          own->second.value, own_id_)};
      if (members.size() == size && std::ranges::count(members, self_) == 0)
        throw launch_error{fmt::format(
          "discovery: cluster is full (size {}); add this member with `member add` and start it "
          "with --initial-cluster, or use a new token for a new cluster",
          size)};
      if (own == registered_.end())
        members.push_back(self_);
      refuse_duplicates(members);
      if (own == registered_.end())
        register_self();
      else if (members.size() == size)
        return members;
      else
        log::info("waiting for peers from discovery service",
                  {{"clusterSize", size}, {"found-peers", members.size()}});
    }
  }

private:
  /// Like etcd, drops a token's redundant slashes.
  static std::string key_of(const std::string& token, const std::string& suffix) {
    return std::filesystem::path{"/_etcd/registry/" + token + "/" + suffix}.lexically_normal();
  }

  std::size_t read_size() const {
    const auto found = store_.get(size_key_);
    if (!found)
      throw launch_error{"discovery: size key not found; check --discovery-token, and put the "
                         "number of members into /_etcd/registry/<token>/_config/size"};
    const auto size = options::parse_decimal(found->value).value_or(0);
    if (size <= 0)
      throw launch_error{"discovery: size key is bad: \"" + found->value
                         + "\" is not a positive integer"};
    return static_cast<std::size_t>(size);
  }

  void register_self() const {
    store_.put(members_prefix_ + own_id_, registration_of(self_));
    log::info("register member itself successfully",
              {{"member-id", own_id_}, {"memberInfo", registration_of(self_)}});
  }

  void apply(const kv::changes& update) {
    if (update.reset)
      registered_.clear();
    for (const auto& event : update.events) {
      const auto& entry = event.current;
      registered_.erase(entry.key);
      if (event.deleted)
        continue;
      const bool valid = entry.value.contains('=');
      if (valid)
        registered_[entry.key] = entry;
      log::write(
        valid ? log::level::info : log::level::warn,
        valid ? "found peer from discovery service"
              : "invalid peer info returned from discovery service",
        {{"member-id", entry.key.substr(members_prefix_.size())}, {"memberInfo", entry.value}});
    }
  }

  /// More than `size` members may register at the same time. The earliest ones form the cluster.
  std::vector<founding_member> first_members(std::size_t size) const {
    std::multimap<std::int64_t, std::string> by_revision;
    for (const auto& [key, entry] : registered_)
      by_revision.emplace(entry.create_revision, entry.value);
    std::vector<founding_member> result;
    for (const auto& [revision, value] : by_revision)
      if (result.size() < size)
        result.push_back(parse_registration(value));
    return result;
  }

  client store_;
  founding_member self_;
  std::string size_key_;
  std::string members_prefix_;
  std::string own_id_;
  std::map<std::string, kv::entry> registered_;
};

} // namespace

void discover_by_service(const options::discovery_service& service, node_config& config) {
  registry members{service, {config.name, config.advertise_peer_urls}};
  log::info("Bootstrapping cluster using v3 discovery.",
            {{"discovery-endpoints", dial::redacted(service.endpoints)}});
  for (auto backoff = first_backoff;; backoff = std::min(2 * backoff, max_backoff)) {
    try {
      config.initial_cluster = members.join();
      config.cluster_token = service.token;
      log::info("found all needed peers from discovery service",
                {{"clusterSize", config.initial_cluster.size()}});
      return;
    } catch (const kv::error& error) {
      if (error.code() == kv::error_code::unauthenticated && !service.user.empty())
        throw launch_error{"discovery: failed to log in as --discovery-user: "
                           + std::string{error.what()}};
      log::warn("retry connecting to discovery service",
                {{"error", error.what()}, {"backoff", backoff}});
    }
    std::this_thread::sleep_for(backoff);
  }
}

} // namespace troupe
