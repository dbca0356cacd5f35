#pragma once

#include "messages/raft.hpp"
#include "storage/fs/block_buffer.hpp"
#include "storage/fs/file_system.hpp"
#include "storage/raft_log/log_chore.hpp"
#include "storage/raft_log/raft_log_index.hpp"
#include "storage/raft_log/raft_log_segment.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

namespace troupe::storage {

/// What the unreadable parts of a log may have held beyond the readable ones.
struct lost_tail {
  /// The highest entry that they name.
  entry_id last;
  /// A later batch proves that they were on disk. Otherwise they may be a torn write.
  bool was_synced = false;
  /// A term, vote and boot count that are safe to continue with.
  hard_state state;
  /// The file and the position. Empty if the whole tail is readable.
  std::string place;
};

struct raft_log_options {
  /// Stamped into every record; a log of another cluster or member is refused.
  cluster_id cluster;
  member_id member;
  /// What clients must not be able to guess; only a new log takes it.
  std::uint64_t salt = 0;
  /// A segment grows beyond this only for a single batch that is larger. Whole blocks, at least 2.
  std::uint64_t segment_bytes = std::uint64_t{64} << 20;
  /// How far a file is filled with zeros ahead, whole blocks.
  std::uint64_t fill_bytes = std::uint64_t{1} << 20;
  /// `open` returns what it finds. A log that is kept for members that lag behind may be larger
  /// than memory: who does not need all of it reads what it needs.
  bool return_entries = true;
  /// The state machine has everything up to this entry on disk. Damage that costs nothing else does
  /// not keep a log from being opened: it begins behind it.
  entry_id held;
  /// Of a new log's segments. An existing log keeps its own until `keep_files` changes it. Segments
  /// that begin with `old_segment_suffix` are not compressed, so that release 0.6 can read them.
  std::string_view suffix = segment_suffix;
  /// Called with what is readable, before any file changes; throws to refuse the log. If it is
  /// null, a log whose lost tail `was_synced` is refused.
  std::function<void(const raft_log_index&, const lost_tail&)> accept;
};

/// How much of a log stays for members that lag behind. What a restart needs stays in any case, and
/// counts. The sizes are those in the files, after compression.
struct log_retention {
  /// Of what is known to be needed, at most: else a member that is away would fill the disk.
  std::uint64_t most_bytes = 0;
  /// Of the newest entries, always: whoever leads next may find somebody behind.
  std::uint64_t newest_bytes = 0;
};

/// What one `persist` message wants to be on disk.
struct log_group {
  /// Present if it changed.
  std::optional<hard_state> state;
  /// Consecutive. If the first one's index is already in the log, the log is cut there first.
  std::span<const entry> entries;
};

struct recovered_log;

/// The only write-ahead log of a node: what Raft must not forget (DESIGN 6.1, format.md). Entries
/// are counted without gaps; what their terms mean is not known here.
///
/// One thread at a time. When an operation throws storage_error the log is done: every later call
/// throws too, and only a new `open` can tell what is on disk.
class raft_log {
public:
  /// Takes the lock of the directory, makes it if it is missing (its parent must exist), and reads
  /// what is there. Everything returned is on disk.
  /// @throws storage_error `data_locked`, `data_damaged`, `data_newer`, `data_foreign`, or a
  /// failure of the disk. Damaged, newer and foreign data is left as it is.
  static recovered_log open(file_system& files, const std::string& directory,
                            const raft_log_options& options);

  raft_log(const raft_log&) = delete;
  raft_log& operator=(const raft_log&) = delete;

  /// Writes all groups, in order, as one batch with one sync; when it returns they are on disk, all
  /// of them. After a crash before that there are all or none. Nothing to write is no I/O.
  /// @pre each group's entries start behind before_first() and at most one behind the last entry.
  void append(std::span<const log_group> groups);
  void append(const std::optional<hard_state>& state, std::span<const entry> entries);

  /// Call when no batch waits: makes damage of the last batch tell itself from a torn write. One
  /// more block and sync, once after each batch; no I/O when called again.
  void close_batch();

  /// Call when the answers to a batch have left: writes zeros ahead in steps, so that a later batch
  /// need not grow the file. Often no I/O.
  void prepare_ahead();

  /// Whether `prepare_ahead` would write.
  bool needs_preparing() const;

  /// Call about once a second: restores the segments that another program has removed. `append`
  /// does that too, before it returns, if the segment that it wrote is gone.
  /// @param renames gives all segments the suffix `segment_suffix`.
  void keep_files(bool renames);

  /// Returns how many removed segments were restored since the last call.
  std::size_t take_restored() {
    return std::exchange(restored_, 0);
  }

  /// Starts a segment in a new file. The files that exist now are deleted instead of reused, as
  /// soon as they are released, and `log_retention::newest_bytes` does not keep them.
  void begin_erasure();

  /// The last entry in those files.
  log_index erasure_end() const {
    return erasure_end_;
  }

  /// Whether an erasure, or the removal of a released file, waits for a chore.
  bool has_files_to_remove() const {
    return wants_erasure_ || chore_is_out_ || !released_.empty();
  }

  /// The entry right before the first that can be read.
  entry_id before_first() const {
    return index_.before_first();
  }

  /// The last entry, or before_first() if there is none.
  entry_id last() const {
    return index_.last();
  }

  const hard_state& state() const {
    return state_;
  }

  /// Empty if `index` is before before_first() or behind last().
  std::optional<term_t> term_of(log_index index) const {
    return index_.term_of(index);
  }

  /// Entries in [first, last), at least one; at most `max_bytes` of plain payload unless the
  /// first is larger. @pre before_first().index < first < last <= last().index + 1.
  /// @throws storage_error `data_damaged` if a record is not what was written.
  std::vector<entry> read(log_index first, log_index last, std::uint64_t max_bytes) const;

  /// Entries up to `upto` are not needed any more: files with nothing behind it are used again.
  /// Entries may stay readable. @pre upto.index <= last().index; and the log's own pair.
  void release(entry_id upto);

  /// The same for the oldest file alone, so that nobody has to wait for many, and within what is
  /// to stay for others: of entries behind `kept_behind` it is known that somebody needs them.
  /// @returns whether it was released.
  bool release_oldest(entry_id upto, log_index kept_behind, const log_retention& kept);

  /// The state machine got everything up to `at` from elsewhere (paper 7): the log begins behind
  /// it. Entries behind it stay if the log holds `at` itself; else nothing of it leads to that
  /// state and all of it goes. The hard state stays. After a crash before this returns the log is
  /// as it was, or as it should be.
  void skip_to(entry_id at);

  /// From now on files are made, recycled and removed by whoever takes `next_chore`: nothing else
  /// waits for that.
  void leave_chores() {
    leaves_chores_ = true;
  }

  /// What can be done now, one at a time; look again after a write, a release and `take_back`.
  /// While a chore has the file that is written next the present one may outgrow a segment's size.
  std::optional<log_chore> next_chore();

  /// The chore has been run.
  void take_back(log_chore done);

  /// Bytes in the files from the batch of entry `index` + 1 to the end: what a restart reads again
  /// if the state machine holds everything up to `index`. 0 if nothing is behind it.
  std::uint64_t bytes_since(log_index index) const;

private:
  raft_log(file_system& files, std::string directory, const raft_log_options& options,
           std::unique_ptr<directory_lock> lock);

  /// A file that nothing of the log is in any more.
  struct released_file {
    std::string path;
    segment_number number;
    bool reusable;
  };

  std::string path_of(segment_number number) const;
  /// Whether `more` bytes belong into the next segment.
  bool is_full(std::uint64_t more) const;
  std::uint64_t next_file_bytes_due() const;
  void start_segment();
  void drop_next_file();
  void restore_segments();
  std::unique_ptr<file> take_file(const std::string& path);
  void write_batch(std::span<const log_group> groups);
  void stage(std::span<const log_group> groups, batch_writer& writer, batch_compressor* compressor);
  void cut_to(log_index last, batch_writer& writer);
  void recycle_oldest();
  const log_segment& segment(segment_number number) const;
  void read_run(const log_run& run, log_index first, log_index last, std::uint64_t& budget,
                std::vector<entry>& result) const;

  /// Runs one operation that changes the disk; if it fails the log is done.
  template <class Operation>
  void change(Operation operation);
  void refuse_if_failed() const;

  file_system& files_;
  std::string directory_;
  raft_log_options options_;
  std::unique_ptr<directory_lock> lock_;
  /// Never empty once open; the last one is written to.
  std::deque<log_segment> segments_;
  std::vector<std::string> spare_paths_;
  std::deque<released_file> released_;
  /// That of the next segment, ready to be written; or null.
  std::unique_ptr<file> next_file_;
  /// How far chores have filled it; a spare counts as whole.
  std::uint64_t next_file_bytes_ = 0;
  bool leaves_chores_ = false;
  bool chore_is_out_ = false;
  bool makes_next_file_ = false;
  /// For a whole file ahead of time: the next one grows as it is written.
  bool lacks_room_ = false;
  std::size_t restored_ = 0;
  /// An erasure begins when the running chore is back.
  bool wants_erasure_ = false;
  /// The segments before this one are being erased.
  segment_number erased_before_;
  log_index erasure_end_;
  raft_log_index index_{entry_id{}};
  hard_state state_;
  batch_number newest_;
  /// At least `newest_`; the next batch is the one after it.
  batch_number highest_;
  /// Bytes of all segments since the oldest one at open, up to the end of the newest batch.
  std::uint64_t position_ = 0;
  bool closed_ = true;
  block_buffer buffer_;
  /// After a batch of one block: where its padding begins in `buffer_`.
  std::size_t padding_from_ = SIZE_MAX;
  batch_compressor compressor_;
  /// Why the log is done; empty while it is not.
  std::string failure_;
};

struct recovered_log {
  std::unique_ptr<raft_log> log;
  hard_state state;
  /// The entry right before the first that the log holds.
  entry_id before_first;
  /// Everything behind it, if that was asked for.
  std::vector<entry> entries;
  /// The last batch is incomplete, and was dropped.
  bool torn_tail = false;
  /// Damage that was skipped because it cost no entry that the state machine lacks; else empty.
  std::string damage;
};

} // namespace troupe::storage
