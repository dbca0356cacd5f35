#pragma once

#include "apps/troupe/flags/settings.hpp"
#include "apps/troupe/options/server_options.hpp"

#include <vector>

/// Settings with which etcd starts although they are out of range or unused. Each function replaces
/// them with values that pass the checks, and adds a warning for each to `notices`.
namespace troupe::options {

void replace_unusable_values(settings& given, std::vector<notice>& notices);

/// For a member that has data: drops the invalid settings that only a first start reads.
void drop_unused_bootstrap_flags(settings& given, std::vector<notice>& notices);

/// A member that listens on 0.0.0.0 and advertises no peer URL gets those that --initial-cluster
/// lists for it. etcd takes the address of the default route, which must be the listed one.
void infer_advertised_peer_urls(settings& given, std::vector<notice>& notices);

} // namespace troupe::options
