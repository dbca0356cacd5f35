#include "actors/node/joining/directory_check.hpp"

#include "actors/node/joining/joining.hpp"
#include "actors/peer/replacement.hpp"
#include "actors/raft/core/quorum.hpp"

#include <algorithm>
#include <fmt/format.h>

namespace troupe {

namespace {

/// Returns an empty text if the peer has no evidence against the directory.
std::string evidence_of(const node_config& config, const directory_summary& own,
                        const peer::inquiry_result& reply) {
  const auto seen = peer::observation_of(reply.status, own.identity.member);
  if (seen.boot >= own.boot)
    return to_string(hello_refusal::older_boot);
  if (seen.acknowledged > own.last)
    return fmt::format("the Raft log lacks entries that this member has acknowledged ({} to {})",
                       own.last.value + 1, seen.acknowledged.value);
  // An uncommitted tail can make the copy's log long enough.
  if (seen.term > own.term)
    return fmt::format("the Raft log lacks entries that this member has acknowledged in term {}",
                       seen.term.value);
  const auto now = decode_configuration(reply.description->configuration);
  if (config.auto_rejoin && now && now->removed.contains(own.identity.member)
      && member_with_own_urls(config, *now) != member_id{})
    return "the member has been replaced";
  return {};
}

} // namespace

bool is_part_of_quorum(const peer::inquiry_result& one, std::span<const peer::inquiry_result> all,
                       member_id also) {
  const auto now = decode_configuration(one.description->configuration);
  return now
         && raft::is_quorum(raft::electorate_of(*now),
                            [&](member_id id) {
                              return id == also || std::ranges::any_of(all, [&](const auto& other) {
                                       return other.belongs_to(one.description->cluster,
                                                               one.status.bootstrap)
                                              && other.description->member == id;
                                     });
                            })
         && now->members.size() > 1;
}

std::optional<storage::storage_error>
check_directory(const node_config& config, const directory_summary& own,
                std::span<const peer::inquiry_result> replies) {
  const auto path = config.data_dir.string();
  bool has_peer = false;
  for (const auto& reply : replies) {
    if (!reply.belongs_to(own.identity.cluster, own.bootstrap))
      continue;
    has_peer = true;
    if (const auto evidence = evidence_of(config, own, reply); !evidence.empty())
      return storage::storage_error{
        errc::data_outdated,
        fmt::format("peer {} rejected this member: {}; {} was emptied or is an old copy: run "
                    "`troupectl member replace {}` and start it with an empty data directory. If "
                    "the others have no quorum without it, see `troupectl status` there",
                    hex(reply.description->member), evidence, path, config.name)};
  }
  for (const auto& reply : replies)
    if (config.auto_rejoin && !has_peer && reply.is_running() && is_part_of_quorum(reply, replies))
      return storage::storage_error{errc::data_foreign,
                                    describe_mismatch(path, own.identity.cluster, reply)};
  return std::nullopt;
}

} // namespace troupe
