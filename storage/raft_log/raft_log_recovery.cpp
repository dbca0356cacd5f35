#include "storage/raft_log/raft_log_recovery.hpp"

#include "messages/peer.hpp"
#include "storage/raft_log/batch_search.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

namespace troupe::storage {
namespace {

constexpr std::uint64_t scan_bytes = std::uint64_t{256} << 10;

[[noreturn]] void fail_damaged(const std::string& path, const std::string& what) {
  throw storage_error{errc::data_damaged, path + ": the Raft log is corrupt: " + what};
}

std::string to_text(entry_id id) {
  return std::to_string(id.index.value) + " of term " + std::to_string(id.term.value);
}

bool is_zero_from(const file& from, std::uint64_t begin) {
  std::vector<std::byte> piece(scan_bytes);
  for (auto offset = begin; offset < from.size(); offset += piece.size())
    if (!all_zero(std::span{piece}.first(from.read(offset, piece))))
      return false;
  return true;
}

std::string invalid_batch_at(const log_segment& segment) {
  return "invalid batch at byte " + std::to_string(segment.end());
}

/// A file that carries the name of a segment.
struct candidate {
  segment_number number;
  std::string path;
  std::unique_ptr<file> storage;
  /// Empty if the first block is not a whole header of this segment, or cannot be read.
  std::optional<segment_description> header;
  std::optional<storage_error> unreadable;
};

class recovery {
public:
  recovery(file_system& files, const std::string& directory, const raft_log_options& options)
      : files_(files), directory_(directory), options_(options) {}

  recovery_result run() {
    find_files();
    check_owner();
    const auto first = check_numbers();
    auto unborn = take_unborn();
    for (auto i = first; i < candidates_.size(); ++i)
      read_segment(candidates_[i], i + 1 < candidates_.size() ? &candidates_[i + 1] : nullptr);
    if (!result_.segments.empty())
      settle_tail();
    if (options_.accept)
      options_.accept(result_.index, result_.lost);
    else if (result_.lost.was_synced)
      fail_damaged(result_.segments.back().path(),
                   invalid_batch_at(result_.segments.back()) + ", but a valid batch follows");
    // Oldest first: no gap would be left.
    for (const auto& x : candidates_)
      if (x.number < result_.segments.front().number())
        files_.remove(x.path);
    // What counts from now on must stay. All but the newest batch was synced before the next was
    // written; whether that one was, or failed to be, only the process before us knew.
    if (unborn)
      files_.remove(unborn->path);
    if (!result_.segments.empty())
      result_.segments.back().rewrite(newest_begin_, newest_bytes_);
    files_.sync_directory(directory_);
    return std::move(result_);
  }

private:
  void find_files() {
    auto names = files_.list(directory_);
    for (const auto& name : names) {
      auto path = directory_ + "/" + name;
      if (parse_spare_file_name(name)) {
        result_.spare_paths.push_back(path);
      } else if (auto number = parse_segment_file_name(name)) {
        candidates_.push_back(look_at(path, *number));
      }
    }
    if (candidates_.empty() && !result_.spare_paths.empty())
      throw storage_error{errc::data_foreign,
                          directory_ + ": contains no Raft log but other files ("
                            + result_.spare_paths.front()
                            + "); use an empty directory or the one with this member's log"};
  }

  /// What cannot be read may be needed by nobody.
  candidate look_at(const std::string& path, segment_number number) const {
    candidate found{number, path, files_.open(path, open_mode::existing), {}, {}};
    try {
      found.header = read_segment_header(*found.storage, path, number);
    } catch (const storage_error& failure) {
      if (failure.code() != errc::io_error)
        throw;
      found.unreadable = failure;
    }
    return found;
  }

  void check_owner() const {
    const auto [cluster, member] = std::pair{options_.cluster, options_.member};
    for (const auto& x : candidates_)
      if (x.header && (x.header->cluster != cluster || x.header->member != member))
        throw storage_error{errc::data_foreign,
                            x.path + ": this Raft log belongs to member " + hex(x.header->member)
                              + " of cluster " + hex(member_id{x.header->cluster.value})
                              + ", but this is member " + hex(member) + " of cluster "
                              + hex(member_id{cluster.value}) + "; check --data-dir and --wal-dir"};
  }

  /// @returns the first of the files that follow each other without a gap, all but the last with a
  /// header.
  std::size_t check_numbers() {
    for (auto i = candidates_.size(); i > 1; --i) {
      const auto& before = candidates_[i - 2];
      const auto& x = candidates_[i - 1];
      if (x.number != before.number + 1)
        leave_out_before(x, x.path, "the previous segment file is missing");
      else if (before.unreadable && !is_held_before(x))
        throw storage_error{*before.unreadable};
      else if (!before.header)
        leave_out_before(x, before.path,
                         "the segment header is unreadable, and a later segment exists");
      else
        continue;
      return i - 1;
    }
    return 0;
  }

  /// Whether the state machine has all that lies in the files before this one.
  bool is_held_before(const candidate& x) const {
    return x.header && x.header->before.index <= options_.held.index;
  }

  void leave_out_before(const candidate& x, const std::string& path, const std::string& what) {
    if (!is_held_before(x))
      fail_damaged(path, what);
    result_.damage = path + ": " + what;
  }

  /// The last file, if it was made but its header never reached the disk: nothing in it counts.
  std::optional<candidate> take_unborn() {
    if (candidates_.empty() || candidates_.back().header)
      return std::nullopt;
    if (candidates_.back().unreadable)
      throw storage_error{*candidates_.back().unreadable};
    auto last = std::move(candidates_.back());
    candidates_.pop_back();
    auto unborn = candidates_.empty() ? last.number == segment_number{1}
                                          && is_zero_from(*last.storage, first_batch_offset)
                                      : !holds_batch(last, *candidates_.back().header);
    if (!unborn)
      fail_damaged(last.path, "the segment header is unreadable");
    return last;
  }

  static bool holds_batch(const candidate& x, const segment_description& before) {
    record_stamp stamp{before.cluster, before.member, record_seed(x.number, before.salt)};
    return find_batch(*x.storage, stamp, before.number, first_batch_offset).has_value();
  }

  void read_segment(candidate& x, const candidate* next) {
    if (result_.segments.empty())
      begin_log(x);
    else
      check_continues(x);
    result_.newest = x.header->number;
    result_.closed = true;
    auto& segment =
      result_.segments.emplace_back(x.path, std::move(x.storage), x.number, *x.header);
    result_.position += first_batch_offset;
    newest_begin_ = 0;
    try {
      const auto may_skip = [&] {
        return next == nullptr
               || (next->header->previous != result_.newest && !is_held_before(*next));
      };
      while (read_next_batch(segment) || (may_skip() && skip_damage(segment))) {
      }
    } catch (const storage_error&) {
      // What the next file begins with shows that something is missing here.
      if (!next || !is_held_before(*next))
        throw;
    }
  }

  void begin_log(const candidate& x) {
    result_.index = raft_log_index{x.header->before};
    take_state(x.header->state);
    result_.salt = x.header->salt;
  }

  /// A segment's header certifies all that the segments before it held. If it begins behind an
  /// entry that they do not hold, nothing of theirs counts any more: see raft_log::skip_to.
  void check_continues(const candidate& x) {
    const auto& before = result_.segments.back();
    if (x.header->previous != result_.newest)
      return begin_anew(x, before.path(),
                        invalid_batch_at(before) + ", and a later segment exists");
    const auto begin = x.header->before;
    const bool skips = result_.index.term_of(begin.index) != begin.term;
    if ((begin != result_.index.last() && !skips) || x.header->salt != result_.salt
        || (x.header->state != result_.state && !lacks_state_))
      return begin_anew(x, x.path, "the segment does not continue the previous one");
    take_state(x.header->state);
    if (skips)
      restart_after(begin);
  }

  void take_state(const hard_state& state) {
    result_.state = state;
    lacks_state_ = false;
  }

  void restart_after(entry_id begin) {
    result_.index = raft_log_index{begin};
    result_.entries.clear();
    for (auto& segment : result_.segments)
      segment.set_base(begin);
  }

  void begin_anew(const candidate& x, const std::string& path, const std::string& what) {
    leave_out_before(x, path, what);
    result_.segments.clear();
    result_.entries.clear();
    begin_log(x);
  }

  bool read_next_batch(log_segment& segment) {
    auto batch = read_batch(segment.storage(), segment.end(), segment.stamp());
    if (!batch || batch->frame.previous != result_.newest || batch->frame.number <= result_.newest)
      return false;
    take_batch(segment, *batch, batch->records.begin());
    return true;
  }

  /// Continues with the next intact batch, if no entry that the state machine lacks is lost.
  bool skip_damage(log_segment& segment) {
    std::optional<batch_remains> found;
    std::optional<stored_batch> batch;
    for (auto from = segment.end(); !batch; from = found->end) {
      found = find_batch(segment.storage(), segment.stamp(), result_.newest, from);
      if (!found)
        return false;
      batch = read_batch(segment.storage(), found->offset, segment.stamp());
    }
    const auto last = result_.index.last();
    const auto held = options_.held;
    const auto& records = batch->records;
    auto first = records.begin();
    if (found->entries.empty() ? found->last() != last
                               : found->entries.front().id != entry_id{last.term, last.index + 1}) {
      first = std::ranges::find_if(records, [&](const record_view& record) {
        if (const auto before = entry_before(record))
          return before->index <= held.index && held.index < record.id.index;
        return record.type == record_type::entry && record.id.index == held.index + 1;
      });
      if (first == records.end() && found->last().index > held.index)
        return false;
      restart_after(first == records.end() ? found->last() : entry_before(*first).value_or(held));
    }
    result_.damage = segment.path() + ": " + invalid_batch_at(segment);
    lacks_state_ = true;
    segment.set_end(found->offset);
    take_batch(segment, *batch, first);
    return true;
  }

  /// Takes the batch at the segment's end. Of the records before `first`, only a hard state counts.
  void take_batch(log_segment& segment, const stored_batch& batch,
                  std::vector<record_view>::const_iterator first) {
    auto offset = segment.end() + batch_record_bytes;
    for (auto record = batch.records.begin(); record != batch.records.end(); ++record) {
      if (record >= first || record->type == record_type::hard_state)
        take(segment, *record, {segment.number(), offset, record->bytes(), result_.position});
      offset += record->bytes();
    }
    result_.newest = batch.frame.number;
    result_.closed = batch.records.empty();
    result_.position += batch.bytes.size();
    newest_begin_ = segment.end();
    newest_bytes_ = batch.frame.bytes;
    segment.set_end(newest_begin_ + batch.bytes.size());
  }

  void take(const log_segment& segment, const record_view& record, const record_place& place) {
    if (auto state = hard_state_of(record))
      take_state(*state);
    else if (auto x = entry_of(record))
      take_entry(segment, std::move(*x), place);
    else if (const auto before = entry_before(record))
      take_compressed(segment, record, before->index, place);
    else if (record.type == record_type::cut)
      take_cut(segment, record.id);
    else
      fail_damaged(segment.path(),
                   "record of unknown type at byte " + std::to_string(place.offset));
  }

  void take_entry(const log_segment& segment, entry&& x, const record_place& place) {
    if (x.id.index != result_.index.last().index + 1)
      fail_damaged(segment.path(),
                   "entry " + to_text(x.id) + " follows entry " + to_text(result_.index.last()));
    result_.index.append(x.id, place);
    result_.state.settled = false;
    if (options_.return_entries)
      result_.entries.push_back(std::move(x));
  }

  /// Decompresses only if the entries are wanted: a log may hold many times its size.
  void take_compressed(const log_segment& segment, const record_view& record, log_index before,
                       record_place place) {
    place.count = record.id.index - before;
    place.is_compressed = true;
    const auto entries =
      options_.return_entries ? decompress_entries(record, segment.stamp()) : std::vector<entry>{};
    if (before != result_.index.last().index || (options_.return_entries && entries.empty()))
      fail_damaged(segment.path(),
                   "invalid compressed entries at byte " + std::to_string(place.offset));
    result_.index.append(record.id, place);
    result_.state.settled = false;
    result_.entries.append_range(entries);
  }

  /// A cut below the oldest file's base is no damage: what lay there is released.
  void take_cut(const log_segment& segment, entry_id last) {
    auto& index = result_.index;
    auto known = index.term_of(last.index);
    if (last.index > index.last().index || (known && *known != last.term))
      fail_damaged(segment.path(),
                   "truncation to entry " + to_text(last) + ", which is not in the log");
    auto kept =
      last.index > index.before_first().index ? last.index - index.before_first().index : 0;
    if (options_.return_entries)
      result_.entries.erase(result_.entries.begin() + static_cast<std::ptrdiff_t>(kept),
                            result_.entries.end());
    index.cut(last);
    result_.state.settled = false;
    for (auto& x : result_.segments)
      if (x.base().index > last.index)
        x.set_base(last);
  }

  /// Finds out what the bytes behind the last readable batch may have held.
  void settle_tail() {
    const auto& segment = result_.segments.back();
    auto& lost = result_.lost;
    result_.highest = result_.newest;
    std::optional<hard_state> state;
    bool has_records = false;
    auto from = segment.end();
    while (const auto found =
             find_batch(segment.storage(), segment.stamp(), result_.highest, from)) {
      from = found->end;
      lost.place = segment.path() + ": " + invalid_batch_at(segment);
      lost.last = std::max(lost.last, found->last());
      // A batch is written only after its predecessor is on disk.
      lost.was_synced |=
        found->frame && (found->offset > segment.end() || found->frame->previous > result_.newest);
      has_records |= !found->frame || found->frame->records > 0;
      state = found->state ? found->state : state;
      result_.highest = found->number;
    }
    lost.state = state.value_or(result_.state);
    // A batch without entries was written for its hard state: a vote or a start.
    lacks_state_ |= (has_records || lost.was_synced) && lost.last <= result_.index.last();
    const auto term = std::max(lost.last, result_.index.last()).term;
    if (!state && (lacks_state_ || term > lost.state.term))
      lost.state = {.term = std::max(lost.state.term, term) + (lacks_state_ ? 1 : 0),
                    .voted_for = options_.member,
                    .boot = lost.state.boot + 1};
  }

  file_system& files_;
  std::string directory_;
  const raft_log_options& options_;
  std::vector<candidate> candidates_;
  /// Where the newest batch starts in the last segment.
  std::uint64_t newest_begin_ = 0;
  std::uint64_t newest_bytes_ = 0;
  /// A batch was skipped, and no hard state was read since.
  bool lacks_state_ = false;
  recovery_result result_;
};

} // namespace

recovery_result recover_raft_log(file_system& files, const std::string& directory,
                                 const raft_log_options& options) {
  return recovery{files, directory, options}.run();
}

} // namespace troupe::storage
