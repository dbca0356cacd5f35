#include "actors/node/data/received_state.hpp"

#include "actors/runtime/log/log.hpp"
#include "storage/engine/rocksdb_engine.hpp"
#include "storage/repair/file_check.hpp"
#include "storage/repair/state_merger.hpp"

#include <algorithm>
#include <array>
#include <filesystem>
#include <optional>
#include <utility>

namespace troupe {

namespace {

/// These engines run beside the member's own, outside its memory budget.
storage::rocksdb_options side_engine(storage::store_access access) {
  return {.memory_bytes = std::size_t{32} << 20, .access = access, .yields_to_writes = false};
}

std::string incoming_of(const opened_data& data) {
  return data.staging + "/" + storage::incoming_name;
}

/// Returns nothing if the two states lack a record in common, or are too far apart.
std::optional<entry_id> merge_with_own(const opened_data& data, storage::state_files& states,
                                       const std::string& merged,
                                       const std::function<void()>& poll) {
  const storage::rocksdb_engine received{incoming_of(data),
                                         side_engine(storage::store_access::salvage)};
  check_room_for_repair(data, 2 * received.sizes().on_disk);
  std::optional<storage::rocksdb_engine> closed;
  if (data.quarantine)
    closed.emplace(data.directory + "/state", side_engine(storage::store_access::salvage));
  const auto pinned = data.store->pin();
  std::array copies{mvcc::state_copy::of(closed ? closed->latest() : pinned->view()),
                    mvcc::state_copy::of(received.latest())};
  for (int order = 0; order < 2; ++order, std::swap(copies[0], copies[1])) {
    if (!copies[0].is_exact)
      continue;
    states.remove(merged);
    storage::rocksdb_engine to{merged, side_engine(storage::store_access::write)};
    if (mvcc::merge_states(copies, to, mvcc::merge_scope::with_history, poll).empty())
      return copies[0].state.applied;
  }
  return std::nullopt;
}

} // namespace

void check_room_for_repair(const opened_data& data, std::uint64_t bytes) {
  constexpr std::uint64_t reserve_bytes = std::uint64_t{128} << 20;
  if (std::error_code unknown;
      std::filesystem::space(data.staging, unknown).available < bytes + reserve_bytes)
    throw storage::storage_error{errc::disk_full, "repairing the store needs "
                                                    + std::to_string(bytes + reserve_bytes)
                                                    + " free bytes in " + data.staging};
}

void verify_received(const opened_data& data, const snapshot_offer& offer,
                     const std::function<void()>& poll) {
  const storage::rocksdb_engine received{incoming_of(data),
                                         side_engine(storage::store_access::read)};
  if (mvcc::state_copy::of(received.latest()).state.applied != offer.at)
    throw storage::storage_error{
      errc::data_damaged, incoming_of(data) + " does not end with the entry that was offered"};
  const auto& files = offer.files;
  for (const auto& stored : received.stored_files()) {
    poll();
    const auto offered = std::ranges::find(
      files, std::filesystem::path{stored.path}.filename().string(), &snapshot_file::name);
    if (offered == files.end() || offered->checksum != stored.checksum)
      storage::check_file(stored);
  }
}

entry_id merge_received(storage::file_system& disk, const opened_data& data,
                        const std::function<void()>& poll) {
  log::warn("the received snapshot is damaged too; merging it with this member's state");
  const auto merged = incoming_of(data) + ".tmp";
  storage::directory_state_files states{disk};
  try {
    const auto at = merge_with_own(data, states, merged, poll);
    if (!at)
      throw storage::storage_error{errc::data_damaged,
                                   "neither this member nor the sender can read some records"};
    states.install(merged, incoming_of(data));
    return *at;
  } catch (const std::runtime_error& failure) {
    states.remove(merged);
    throw storage::storage_error{errc::data_damaged, failure.what()};
  }
}

} // namespace troupe
