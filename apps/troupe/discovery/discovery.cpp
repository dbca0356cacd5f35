#include "apps/troupe/discovery/discovery.hpp"

#include "actors/net/endpoint.hpp"
#include "actors/node/data/data_directory.hpp"
#include "actors/node/data/etcd_files.hpp"
#include "actors/node/data/known_members.hpp"
#include "actors/node/data/member_directory.hpp"
#include "actors/node/launch_error.hpp"
#include "actors/runtime/log/log.hpp"
#include "apps/troupe/discovery/srv_discovery.hpp"
#include "apps/troupe/discovery/v3_discovery.hpp"
#include "storage/fs/posix_file_system.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <filesystem>

namespace troupe {

namespace {

void discover(const options::discovery_options& wanted, node_config& config) {
  if (wanted.srv)
    discover_by_srv(*wanted.srv, config);
  else
    discover_by_service(*wanted.service, config);
}

/// Returns whether the member began to join, and stopped before it applied its own addition.
bool is_still_joining(const std::string& data_dir) try {
  storage::posix_file_system disk;
  const auto identity = data_directory{disk, data_dir}.identity();
  if (!identity || !identity->joined)
    return false;
  const auto known = noted_members(disk, data_dir);
  return !known || !known->now.contains(identity->member);
} catch (const storage::storage_error&) {
  // The node reports that, or rejoins.
  return false;
}

/// A joining member asks the others for the member list again, unless its log has that already.
void resume_joining(const options::discovery_options& wanted, node_config& config) try {
  discover(wanted, config);
} catch (const std::runtime_error& error) {
  log::warn(wanted.srv ? "failed to resolve during SRV discovery" : "discovery failed",
            {{"error", error.what()}});
}

void check_discovered_schemes(const node_config& config) {
  const auto is_usable = [&](const std::string& url) {
    const auto to = peer::parse_endpoint(url);
    return to && std::ranges::count(config.listen_peer, to->tls, &listen_address::tls) > 0;
  };
  for (const auto& member : config.initial_cluster)
    if (std::ranges::none_of(member.peer_urls, is_usable))
      throw launch_error{"discovered the peer URL " + member.peer_urls.front()
                         + ", but no URL in --listen-peer-urls has its scheme; to mix plaintext "
                           "and TLS, listen on one URL of each kind"};
}

} // namespace

void discover_cluster(const options::discovery_options& wanted, node_config& config) {
  if (!wanted.srv && !wanted.service)
    return;
  // DNS is not authenticated, and a public CA certifies any host that a forged record could name.
  // The rule outlasts the bootstrap, because the peer URLs from the records do.
  if (wanted.srv && config.peer_tls && config.peer_tls->ca.empty())
    config.peer_tls->server_name = wanted.srv->server_name();
  if (std::filesystem::exists(config.data_dir / data_directory::identity_name)) {
    if ((wanted.srv || config.auto_rejoin) && is_still_joining(config.data_dir))
      resume_joining(wanted, config);
    else
      log::info("discovery is ignored since cluster already initialized",
                {{"data-dir", config.data_dir}});
    return;
  }
  refuse_etcd_data(config.data_dir);
  // With --auto-rejoin, a log in member/ may be all that is left of a member.
  if (!config.auto_rejoin)
    check_member_directory(config.data_dir);
  discover(wanted, config);
  check_discovered_schemes(config);
}

} // namespace troupe
