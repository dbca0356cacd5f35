#include "actors/node/data/quarantine.hpp"

#include "messages/proto/record.pb.h"
#include "storage/fs/whole_file.hpp"
#include "storage/storage_error.hpp"

#include <utility>

namespace troupe {

namespace {

constexpr const char* file_name = "quarantine";

std::optional<quarantine_record> parse(const std::string& bytes) {
  record::Quarantine stored;
  if (!stored.ParseFromString(bytes))
    return std::nullopt;
  auto members = decode(stored.members());
  if (!members)
    return std::nullopt;
  return quarantine_record{.active = stored.active(),
                           .reason = stored.reason(),
                           .rebuilds = stored.rebuilds(),
                           .applied = {{stored.applied_term()}, {stored.applied_index()}},
                           .members = std::move(*members),
                           .may_reopen = stored.may_reopen()};
}

} // namespace

quarantine::quarantine(storage::file_system& files, std::string directory)
    : files_(files), directory_(std::move(directory)) {}

std::optional<quarantine_record> quarantine::read() const try {
  const auto bytes = storage::read_checked_file(files_, directory_, file_name);
  if (!bytes)
    return std::nullopt;
  auto result = parse(*bytes);
  if (!result)
    throw storage::storage_error{errc::data_damaged, directory_ + "/" + file_name + " is damaged"};
  return result;
} catch (const storage::storage_error& failure) {
  if (failure.code() != errc::data_damaged)
    throw;
  throw storage::storage_error{failure.code(),
                               failure.what() + std::string{": delete it and start again"}};
}

void quarantine::begin(const std::string& reason, entry_id applied, const known_members& members,
                       bool may_reopen) {
  const auto before = read();
  write({.active = true,
         .reason = reason,
         .rebuilds = before ? before->rebuilds : 0,
         .applied = applied,
         .members = members,
         .may_reopen = may_reopen});
}

void quarantine::cancel() {
  deactivate(0);
}

void quarantine::end() {
  deactivate(1);
}

void quarantine::deactivate(std::uint32_t rebuilds) {
  auto now = read();
  if (!now || !now->active)
    return;
  now->active = false;
  now->rebuilds += rebuilds;
  write(*now);
}

void quarantine::forget() {
  storage::remove_whole_file(files_, directory_, file_name);
}

void quarantine::write(const quarantine_record& what) {
  record::Quarantine stored;
  stored.set_active(what.active);
  stored.set_reason(what.reason);
  stored.set_rebuilds(what.rebuilds);
  stored.set_applied_term(what.applied.term.value);
  stored.set_applied_index(what.applied.index.value);
  stored.set_may_reopen(what.may_reopen);
  encode(what.members, *stored.mutable_members());
  storage::write_checked_file(files_, directory_, file_name, stored.SerializeAsString());
}

} // namespace troupe
