#pragma once

#include "actors/node/node_config.hpp"
#include "apps/troupe/flags/problem_list.hpp"
#include "apps/troupe/flags/settings.hpp"

#include <vector>

/// Rules between settings. Each throws option_error (1), in etcd's words where etcd has them.
/// Functions with a `problem_list` run several rules through it.
namespace troupe::options {

/// Refuses the flags of features that Troupe lacks.
void check_nothing_missing(const settings& given, problem_list& problems);

/// Listen URLs name an IP address, localhost or a Unix socket; advertised URLs have a host.
void check_urls(const settings& given, problem_list& problems);

/// heartbeat > 0, election timeout at least five of them and at most 50 s.
void check_timing(const settings& given);

/// The name is not empty.
void check_name(const settings& given);

/// The state of the cluster, new or existing.
void check_cluster(const settings& given);

/// Checks --initial-cluster as far as possible without DNS: it lists this member with the ports
/// that it advertises, and no URL appears twice. As in etcd, only for a new member.
void check_founding(const settings& given);

/// Checks each count and size against the range in its row.
void check_ranges(const settings& given, problem_list& problems);

/// Names of modes; ranges of numbers.
void check_values(const settings& given, problem_list& problems);

/// The members of `initial-cluster` by name, or what it is by default: this member at its peer
/// URLs. A name may come with several URLs. @throws option_error (1) for a part without name or
/// URL.
std::vector<founding_member> founding_cluster(const settings& given);

} // namespace troupe::options
