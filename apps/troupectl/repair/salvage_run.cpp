// A salvage has five steps:
//
// 1. Open each member's store twice: with its own manifest, and with one that is rebuilt from its
//    table files. If a log begins with the first entry, an empty store is a source too.
// 2. Read the intact entries of all Raft logs, and join them into one log.
// 3. Merge the stores. The base is the one that the log brings furthest, and the others fill what
//    it cannot read. If gaps remain, try the other exact stores that the log brings as far.
// 4. Replay the log on the merged store up to the first hole. Keep the later puts for `import`.
// 5. Check that enough logs were complete to hold every acknowledged write.
//
// Steps 3 to 5 add a shortfall for each possible loss.

#include "apps/troupectl/repair/salvage_run.hpp"

#include "actors/node/data/bootstrap_id_file.hpp"
#include "actors/node/data/data_directory.hpp"
#include "actors/node/data/directory_upkeep.hpp"
#include "actors/node/data/known_members.hpp"
#include "actors/node/data/log_recovery.hpp"
#include "actors/node/data/quarantine.hpp"
#include "actors/storage/command_labels.hpp"
#include "actors/storage/kv_command.hpp"
#include "actors/storage/store_core.hpp"
#include "apps/troupectl/system/scratch_directory.hpp"
#include "apps/troupectl/text/json_line.hpp"
#include "storage/backup/backup_writer.hpp"
#include "storage/engine/memory_engine.hpp"
#include "storage/repair/file_check.hpp"
#include "storage/repair/rocksdb_files.hpp"
#include "storage/requests/command_envelope.hpp"
#include "storage/requests/membership.hpp"

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <fmt/format.h>
#include <set>
#include <tuple>
#include <utility>

namespace troupe::ctl {

namespace {

namespace fs = std::filesystem;
using storage::family;

/// Whether the manifest lists a file that is gone. An old manifest does too, but then a newer file
/// exists.
bool has_lost_file(const storage::rocksdb_engine& engine, const std::string& directory) {
  const auto number_of = [](const fs::path& path) {
    return std::strtoull(path.filename().c_str(), nullptr, 10);
  };
  std::uint64_t newest = 0;
  bool lacks_one = false;
  for (const auto& file : engine.stored_files()) {
    newest = std::max<std::uint64_t>(newest, number_of(file.path));
    lacks_one |= !fs::exists(file.path);
  }
  return lacks_one
         && std::ranges::none_of(fs::directory_iterator{directory}, [&](const auto& file) {
              return file.path().extension() == ".sst" && number_of(file.path()) > newest;
            });
}

bool has_diverged(member_files& member) try {
  const auto record = quarantine{member.files, member.root}.read();
  return record && record->active && !record->may_reopen;
} catch (const storage::storage_error&) {
  return false;
}

/// A bound that ends in a zero byte is the position right after a key.
std::string describe_keys(const mvcc::merge_gap& gap) {
  const auto bound = [](const std::string& key, const char* at, const char* after) {
    const bool is_after = key.ends_with('\0');
    return fmt::format(" {} \"{}\"", is_after ? after : at,
                       key.substr(0, key.size() - (is_after ? 1 : 0)));
  };
  return fmt::format("{}{}{} may be missing or outdated",
                     gap.begin.empty() && !gap.end ? "Any of the keys" : "The keys",
                     gap.begin.empty() ? "" : bound(gap.begin, "from", "after"),
                     gap.end ? bound(*gap.end, "before", "up to and including") : "");
}

/// A gap loses data only in a family that a restore keeps.
bool is_loss(const mvcc::merge_gap& gap) {
  return gap.where == family::data || gap.where == family::lease || gap.where == family::auth
         || gap.where == family::v2;
}

/// @pre `is_loss(gap)`
std::string describe(const mvcc::merge_gap& gap) {
  switch (gap.where) {
  case family::data:
    return describe_keys(gap);
  case family::lease:
    return "Some leases may be missing or outdated. Keys whose lease is lost get one of an hour";
  case family::auth:
    return "Users, roles and quotas may be missing or outdated, and authentication may be off";
  default:
    return "The keys of the v2 API are lost";
  }
}

/// A store with all of its history compacted.
class compacted_state final : public mvcc::pinned {
public:
  explicit compacted_state(std::unique_ptr<mvcc::pinned> stored)
      : stored_(std::move(stored)), state_(stored_->state()) {
    state_.compacted = state_.revision;
  }

  const mvcc::store_state& state() const override {
    return state_;
  }

  const storage::read_view& view() const override {
    return stored_->view();
  }

private:
  std::unique_ptr<mvcc::pinned> stored_;
  mvcc::store_state state_;
};

} // namespace

salvage_run::salvage_run(const std::vector<std::string>& directories, std::function<void()> poll)
    : poll_(std::move(poll)), scratch_(scratch_directory(), "troupectl-") {
  bool has_first_segment = false;
  std::optional<std::string> wal_dir;
  if (std::ranges::any_of(directories, has_segments))
    wal_dir = "";
  for (const auto& directory : directories) {
    auto& member = members_.emplace_back(directory, wal_dir);
    if (!member.state.empty())
      add_store(member);
    has_first_segment |= !member.log.empty() && fs::exists(storage::segment_path(member.log, {1}));
    poll_();
  }
  log_index applied{has_first_segment ? 0 : UINT64_MAX};
  for (const auto& each : sources_)
    if (each.copy.state.revision != mvcc::state_copy::unknown_revision)
      applied = std::min(applied, each.copy.state.applied.index);
  std::vector<storage::salvaged_log> logs(1);
  for (auto& member : members_)
    if (!member.log.empty())
      logs.push_back(read_log(member, applied));
  check_same_cluster(logs);
  log_ = storage::join_logs(std::move(logs));
  // A log that begins with the first entry needs no store.
  auto empty = std::make_unique<storage::memory_engine>();
  const mvcc::state_copy nothing{.view = &empty->latest(),
                                 .state = {.digest = mvcc::state_digest{}}};
  if (applied == log_index{} && log_.entries.contains(log_index{1}))
    sources_.push_back({std::move(empty), nothing, true});
  if (sources_.empty())
    throw command_failed(exit_error, "no store is readable, and no Raft log begins with the first "
                                     "entry: add other members' directories, or restore a backup");
  merge_best();
  replay();
  check_coverage();
}

void salvage_run::add_store(member_files& member) {
  const auto add = [&](const std::string& directory, bool is_rebuilt, bool is_exact) {
    try {
      auto engine = open_damaged(directory);
      auto copy = mvcc::state_copy::of(engine->latest());
      storage::check_feature_level(copy.feature_level, directory);
      copy.is_exact &= is_exact;
      const bool is_whole = !has_lost_file(*engine, directory);
      sources_.push_back({std::move(engine), copy, is_rebuilt});
      return is_whole;
    } catch (const storage::storage_error& failure) {
      if (failure.code() != errc::data_damaged)
        throw;
      return true;
    }
  };
  const bool is_trusted = !has_diverged(member);
  const bool is_whole = add(member.state, false, is_trusted);
  const auto rebuilt = scratch_.path() + "/" + std::to_string(members_.size());
  fs::create_directory(rebuilt);
  add(rebuilt, true, storage::rebuild_manifest(member.state, rebuilt) && is_whole && is_trusted);
}

storage::salvaged_log salvage_run::read_log(member_files& member, log_index applied) {
  poll_();
  auto log = storage::read_salvageable(member.log, applied);
  try {
    log.last = std::max(log.last, read_lost_tail(member.files, member.root).last);
    const auto owner = log_owner(member.files, member.log).value_or(data_identity{}).member;
    if (!log.may_lack_end && (owner == member_id{} || !logged_.contains(owner)))
      logged_.insert(owner);
  } catch (const storage::storage_error& failure) {
    if (failure.code() != errc::data_damaged)
      throw;
  }
  return log;
}

void salvage_run::check_same_cluster(const std::vector<storage::salvaged_log>& logs) {
  std::set<cluster_id> clusters{cluster_id{}};
  std::set<std::uint64_t> bootstraps{0};
  for (const auto& log : logs)
    clusters.insert(log.cluster);
  for (auto& member : members_)
    bootstraps.insert(read_bootstrap_id(member.files, member.root).value);
  if (clusters.size() > 2 || bootstraps.size() > 2)
    throw command_failed(exit_error, "the directories belong to different clusters");
}

// Every acknowledged write is in the logs of a majority, or in one log of a pair with a witness.
void salvage_run::check_coverage() {
  auto members = apply::stored_configuration(*store_, log_.cluster);
  for (auto& member : members_)
    if (const auto noted = noted_members(member.files, member.root);
        noted && members.members.empty())
      members = noted->now;
  const auto voters = members.voters();
  const auto needed = members.has_witness() ? voters.size() : (voters.size() + 1) / 2;
  const auto read = std::ranges::count_if(
    logged_, [&](member_id id) { return id == member_id{} || voters.contains(id); });
  if (log_.last.index < store_->applied().index)
    shortfalls_.emplace_back(
      "No Raft log reaches the store, so the newest writes may be missing. If a member has a "
      "--wal-dir, pass that directory too");
  else if (voters.empty())
    shortfalls_.emplace_back(
      "The list of members is unreadable, so another member may have newer writes");
  else if (std::cmp_less(read, needed))
    shortfalls_.push_back(fmt::format(
      "The log is complete for only {} of {} voters, so the newest writes may be missing", read,
      voters.size()));
}

log_index salvage_run::reach_of(const source& base) const {
  const auto& state = base.copy.state;
  return state.revision == mvcc::state_copy::unknown_revision
           ? log_index{}
           : log_.reach_from(state.applied.index);
}

std::vector<mvcc::merge_gap> salvage_run::merge(const source& base) {
  std::vector copies{base.copy};
  for (const auto& other : sources_)
    if (&other != &base)
      copies.push_back(other.copy);
  const auto directory = scratch_.path() + "/merged";
  engine_.reset();
  fs::remove_all(directory);
  engine_ = std::make_unique<storage::rocksdb_engine>(
    directory, storage::rocksdb_options{.yields_to_writes = false});
  auto gaps = mvcc::merge_states(copies, *engine_, mvcc::merge_scope::newest_keys, poll_);
  std::erase_if(gaps, std::not_fn(is_loss));
  return gaps;
}

// An older store may be whole where a newer one is not, and the log brings it just as far.
void salvage_run::merge_best() {
  const auto rank = [&](const source& one) {
    return std::tuple{reach_of(one), one.copy.is_exact, !one.is_rebuilt, one.copy.state.applied};
  };
  sources_.sort([&](const source& a, const source& b) { return rank(a) > rank(b); });
  const auto* base = &sources_.front();
  auto gaps = merge(*base);
  const auto* merged = base;
  for (const auto& other : sources_)
    if (!gaps.empty() && &other != base && other.copy.is_exact
        && reach_of(other) == reach_of(*base)) {
      merged = &other;
      if (merge(other).empty()) {
        base = merged;
        gaps.clear();
      }
    }
  if (merged != base)
    merge(*base);
  if (!base->copy.is_exact)
    shortfalls_.emplace_back(
      "The store lacks a table file, so leases, users and roles may be outdated");
  const auto batch = engine_->make_batch();
  for (const auto& gap : gaps) {
    if (const auto text = describe(gap); std::ranges::count(shortfalls_, text) == 0)
      shortfalls_.push_back(text);
    // Its records refer to each other, so a part of them is of no use.
    if (gap.where == family::v2)
      engine_->latest().visit(family::v2, {}, std::nullopt,
                              [&](std::string_view key, std::string_view) {
                                batch->erase(family::v2, key);
                                return true;
                              });
  }
  engine_->write(*batch);
  store_ = std::make_unique<mvcc::store>(*engine_);
  if (reach_of(*base) == log_index{}) {
    shortfalls_.emplace_back("The store's position in the Raft log is unreadable, so writes since "
                             "its last flush are missing");
    log_.entries.clear();
    log_.last = {};
  }
}

// An entry behind a hole is not applied: its conditions may rest on the lost ones.
void salvage_run::replay() {
  apply::store_core core{*store_, {.cluster = log_.cluster}};
  for (auto next = log_.entries.end();
       (next = log_.entries.find(store_->applied().index + 1)) != log_.entries.end(); poll_())
    core.execute({.entries = {{.what = next->second}}});
  const auto applied = store_->applied().index;
  auto end = log_.last.index;
  for (auto& member : members_)
    end = std::max(end, read_log_end(member.files, member.root));
  if (applied < end)
    shortfalls_.push_back(
      fmt::format("Entry {} of the Raft log is unreadable, and the log ends with entry {}",
                  applied.value + 1, end.value));
  for (auto left = log_.entries.upper_bound(applied); left != log_.entries.end(); ++left)
    if (auto what = decode_command(left->second.payload);
        what && left->second.kind == entry_kind::command) {
      if (const auto parsed = apply::parse_kv_command(*what))
        std::visit([&](const auto& command) { keep_unapplied(command.first); }, *parsed);
      apply::unwrap(*what);
      shortfalls_.push_back(
        fmt::format("Entry {} is not applied: {}", left->first.value, apply::summary_of(*what)));
    }
}

void salvage_run::keep_unapplied(const etcdserverpb::PutRequest& put) {
  if (!put.ignore_value())
    unapplied_[put.key()] = json_line({put.key(), put.value(), put.lease()}, false);
}

void salvage_run::keep_unapplied(const etcdserverpb::DeleteRangeRequest& deletion) {
  const auto range = mvcc::key_range::of(deletion.key(), deletion.range_end());
  for (auto at = unapplied_.lower_bound(range.begin);
       at != unapplied_.end() && range.contains(at->first);)
    at = unapplied_.erase(at);
}

// The outcome of a comparison is unknown.
void salvage_run::keep_unapplied(const etcdserverpb::TxnRequest& txn) {
  if (!txn.compare().empty())
    return;
  for (const auto& op : txn.success())
    if (op.has_request_put())
      keep_unapplied(op.request_put());
    else if (op.has_request_delete_range())
      keep_unapplied(op.request_delete_range());
}

void salvage_run::save(temporary_file& file) const {
  backup::backup_writer writer{std::make_unique<compacted_state>(store_->pin()),
                               {.cluster = log_.cluster, .now = std::time(nullptr)}};
  for (std::string piece; !writer.done(); piece.clear()) {
    poll_();
    writer.next(piece);
    file.write(piece);
  }
  file.write(writer.digest());
}

} // namespace troupe::ctl
