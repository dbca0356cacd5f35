#pragma once

#include "actors/node/node_config.hpp"
#include "messages/ids.hpp"

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace troupe {

/// The id that etcd derives for a member of the first configuration: the first 8 bytes, big-endian,
/// of SHA-1 over its sorted peer URLs and the cluster token (etcd-compatible, so that tools find
/// the ids they know).
member_id derive_member_id(std::vector<std::string> peer_urls, std::string_view cluster_token);

/// Returns this member's URLs as `config.initial_cluster` spells them, or the advertised URLs if it
/// has no entry with the member's name. As in etcd, the member id is derived from these.
const std::vector<std::string>& listed_peer_urls(const node_config& config);

/// The id of the cluster that these members found: the same over their sorted ids, 8 bytes each.
cluster_id derive_cluster_id(std::vector<member_id> members);

/// Returns `witness_response::location`. Witness records store it, so it must never change.
std::uint64_t derive_witness_location(cluster_id witness, const std::string& key);

} // namespace troupe
