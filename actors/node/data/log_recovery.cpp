#include "actors/node/data/log_recovery.hpp"

#include "actors/node/data/data_directory.hpp"
#include "actors/node/data/directory_upkeep.hpp"
#include "actors/node/data/known_members.hpp"
#include "actors/runtime/log/log.hpp"
#include "storage/fs/whole_file.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <sstream>

namespace troupe {

namespace {

constexpr const char* lost_tail_name = "lost-tail";
constexpr const char* lost_tail_format = "troupe-lost-tail-1";

void write_lost_tail(storage::file_system& files, const std::string& data_dir,
                     const storage::lost_tail& lost) {
  storage::write_checked_file(files, data_dir, lost_tail_name,
                              fmt::format("{} {} {} {:d} {} {} {}\n", lost_tail_format,
                                          lost.last.term.value, lost.last.index.value,
                                          lost.was_synced, lost.state.term.value,
                                          lost.state.voted_for.value, lost.state.boot.value));
}

/// Raises the term, the vote and the boot count to those of `least`.
void raise_to(hard_state& state, const hard_state& least) {
  if (least.term > state.term || (least.term == state.term && state.voted_for == member_id{})) {
    state.term = least.term;
    state.voted_for = least.voted_for;
  }
  state.boot = std::max(state.boot, least.boot);
}

void report_lost_tail(const storage::lost_tail& lost, entry_id readable, bool has_peers) {
  const auto index = lost.last.index.value;
  if (lost.last <= readable)
    return;
  if (!has_peers)
    log::error("dropped an unreadable write at the end of the Raft log. If no power cut or crash "
               "interrupted it, an acknowledged write is lost; check the disk",
               {{"damage", lost.place}, {"last-index", index}});
  else if (lost.was_synced)
    log::error("the Raft log is damaged. This member votes only for a member that has the lost "
               "entries, and fetches them again. If no member has them, see `troupectl salvage`",
               {{"damage", lost.place}, {"last-index", index}});
  else
    log::warn("dropped an unreadable write at the end of the Raft log. It may have been "
              "acknowledged, so this member votes only for a member that has it. If no leader is "
              "elected, start the remaining members, or use --force-new-cluster",
              {{"damage", lost.place}, {"last-index", index}});
}

} // namespace

storage::lost_tail read_lost_tail(storage::file_system& files, const std::string& data_dir) {
  storage::lost_tail lost;
  const auto text = storage::read_checked_file(files, data_dir, lost_tail_name);
  std::istringstream words{text.value_or("")};
  words.imbue(std::locale::classic());
  std::string format;
  words >> format >> lost.last.term.value >> lost.last.index.value >> lost.was_synced
    >> lost.state.term.value >> lost.state.voted_for.value >> lost.state.boot.value;
  if (text && (!words || format != lost_tail_format))
    throw storage::storage_error{errc::data_damaged, data_dir + "/lost-tail is damaged"};
  return lost;
}

member_log recover_log(storage::file_system& files, const std::string& data_dir,
                       storage::raft_log_options options,
                       const decltype(storage::raft_log_options::accept)& check_state) try {
  const auto noted = noted_members(files, data_dir);
  const bool has_peers = noted && noted->now.voters().size() > 1;
  const auto held = options.held;
  // With peers, the leader has the entries, and refuses a member that forgot them.
  const auto recorded = has_peers ? log_index{} : read_log_end(files, data_dir);
  member_log result{.lost = read_lost_tail(files, data_dir)};
  auto& lost = result.lost;
  options.accept = [&](const storage::raft_log_index& index, const storage::lost_tail& now) {
    const auto readable = std::max(index.last(), held);
    if (!has_peers && now.was_synced && now.last > readable)
      throw storage::storage_error{errc::data_damaged,
                                   now.place + ": the Raft log has lost acknowledged entries"};
    if (recorded > readable.index)
      throw storage::storage_error{
        errc::data_damaged,
        fmt::format("the Raft log has lost acknowledged entries: it ends with entry {}, but had "
                    "reached entry {}. A file is damaged, truncated or an old copy. To serve what "
                    "is left, delete {}/log-end",
                    readable.index.value, recorded.value, data_dir)};
    const bool was_missing = lost.last > readable;
    lost.was_synced = now.was_synced || (was_missing && lost.was_synced);
    lost.last = std::max(lost.last, now.last);
    raise_to(lost.state, now.state);
    if (check_state)
      check_state(index, lost);
    // The next append overwrites the evidence.
    if (!now.place.empty()) {
      lost.place = now.place;
      write_lost_tail(files, data_dir, lost);
    } else if (lost.last <= held) {
      storage::remove_whole_file(files, data_dir, lost_tail_name);
    }
    report_lost_tail(lost, readable, has_peers);
  };
  auto& found = result.found;
  found =
    storage::raft_log::open(files, data_directory::existing(files, data_dir).log_path(), options);
  if (!found.damage.empty())
    log::error("skipped damage in the Raft log; no entry is lost. Check the disk",
               {{"damage", found.damage}});
  raise_to(found.state, lost.state);
  found.state.settled &= lost.last <= found.log->last();
  return result;
} catch (const storage::storage_error& failure) {
  if (failure.code() != errc::data_damaged)
    throw;
  throw damage_error(failure.what(), data_dir);
}

} // namespace troupe
