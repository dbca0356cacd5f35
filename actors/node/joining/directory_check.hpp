#pragma once

#include "actors/node/data/data_directory.hpp"
#include "actors/node/node_config.hpp"
#include "actors/peer/inquiry.hpp"
#include "storage/storage_error.hpp"

#include <optional>
#include <span>

namespace troupe {

/// A data directory that was just opened. Its member has not sent a message in this boot.
struct directory_summary {
  data_identity identity;
  bootstrap_id bootstrap;
  boot_count boot;
  log_index last;
  term_t term;
};

/// Compares the directory with what the peers remember of its member. Returns `data_outdated` for
/// an old copy. With --auto-rejoin, that includes the directory of a member that was replaced, and
/// the result is `data_foreign` if a quorum of another cluster answers instead. Pure.
std::optional<storage::storage_error>
check_directory(const node_config& config, const directory_summary& own,
                std::span<const peer::inquiry_result> replies);

/// Whether the members that replied are a quorum of the cluster as `one` describes it. Pure.
/// @param also a member that counts without a reply.
bool is_part_of_quorum(const peer::inquiry_result& one, std::span<const peer::inquiry_result> all,
                       member_id also = {});

} // namespace troupe
