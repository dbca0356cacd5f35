#pragma once

#include "messages/ids.hpp"
#include "messages/membership.hpp"
#include "storage/fs/file_system.hpp"

#include <map>
#include <optional>
#include <string>

namespace troupe {

namespace record {
class KnownMembers;
} // namespace record

/// What the state tells of the members, for one who has to do without it.
struct known_members {
  /// As of some applied entry.
  configuration now;
  /// The newest run with which each of them had published itself.
  std::map<member_id, member_run> runs;

  friend bool operator==(const known_members&, const known_members&) = default;
};

known_members known_from(const members_applied& members);

void encode(const known_members& what, record::KnownMembers& to);

/// The inverse; empty if the configuration is none.
std::optional<known_members> decode(const record::KnownMembers& from);

/// Keeps them in the file `members` of a node's data directory. Durable when it returns.
/// @throws storage_error.
void note_members(storage::file_system& files, const std::string& directory,
                  const known_members& what);

/// @returns empty if there are none, or the file is damaged. @throws storage_error.
std::optional<known_members> noted_members(storage::file_system& files,
                                           const std::string& directory);

/// @throws storage_error `data_foreign` if `own`, the member of `directory`, was removed.
void check_not_removed(const configuration& known, member_id own, const std::string& directory);

} // namespace troupe
