#include "actors/node/data/known_members.hpp"

#include "messages/proto/record.pb.h"
#include "storage/fs/whole_file.hpp"
#include "storage/storage_error.hpp"

#include <utility>

namespace troupe {

namespace {

constexpr const char* members_name = "members";

} // namespace

known_members known_from(const members_applied& members) {
  known_members result{.now = members.now, .runs = {}};
  for (const auto& [member, published] : members.published)
    result.runs[member] = published.run;
  return result;
}

void encode(const known_members& what, record::KnownMembers& to) {
  to.set_configuration(std::string{encode(what.now).view()});
  for (const auto& [member, run] : what.runs) {
    (*to.mutable_boots())[member.value] = run.boot.value;
    (*to.mutable_incarnations())[member.value] = run.incarnation;
  }
}

std::optional<known_members> decode(const record::KnownMembers& from) {
  auto now = decode_configuration(blob{from.configuration()});
  if (!now)
    return std::nullopt;
  known_members result{.now = std::move(*now), .runs = {}};
  for (const auto& [member, boot] : from.boots())
    result.runs[{member}].boot = {boot};
  for (const auto& [member, incarnation] : from.incarnations())
    result.runs[{member}].incarnation = incarnation;
  return result;
}

void note_members(storage::file_system& files, const std::string& directory,
                  const known_members& what) {
  record::KnownMembers stored;
  encode(what, stored);
  storage::write_checked_file(files, directory, members_name, stored.SerializeAsString());
}

std::optional<known_members> noted_members(storage::file_system& files,
                                           const std::string& directory) {
  record::KnownMembers stored;
  const auto bytes = storage::read_intact_file(files, directory, members_name);
  return bytes && stored.ParseFromString(*bytes) ? decode(stored) : std::nullopt;
}

void check_not_removed(const configuration& known, member_id own, const std::string& directory) {
  // Start scripts match etcd's text.
  if (known.removed.contains(own))
    throw storage::storage_error{
      errc::data_foreign,
      directory
        + ": the member has been permanently removed from the cluster: move the directory away, "
          "add the member again (etcdctl member add), and start it with --initial-cluster-state "
          "existing"};
}

} // namespace troupe
