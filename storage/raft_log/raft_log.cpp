#include "storage/raft_log/raft_log.hpp"

#include "messages/ensure.hpp"
#include "storage/raft_log/raft_log_recovery.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace troupe::storage {
namespace {

// More would hold disk space that the machine may need elsewhere.
constexpr std::size_t spare_files = 2;

constexpr std::uint64_t max_pieces_per_chore = 4;

/// The unit in which the next segment is filled with zeros.
std::uint64_t fill_piece_bytes(const raft_log_options& options) {
  return std::max<std::uint64_t>(options.fill_bytes, block_bytes);
}

/// Room for the batch, padding included; a cut record for each group is counted in.
std::size_t batch_bytes(std::span<const log_group> groups) {
  auto bytes = batch_record_bytes + hard_state_record_bytes + groups.size() * cut_record_bytes;
  for (const auto& group : groups)
    for (const auto& x : group.entries)
      bytes += entry_record_bytes + x.payload.size();
  return round_up_to_block(bytes);
}

bool is_empty(const log_group& group) {
  return !group.state && group.entries.empty();
}

/// Whether the segment's entries average more than 16 KiB. Zero-filling doubles the bytes written
/// to a new file, and for such entries that takes longer than growing the file with each batch.
bool has_large_entries(const log_segment& newest, log_index last) {
  constexpr std::uint64_t large_entry_bytes = std::uint64_t{16} << 10;
  const auto entries = last - newest.base().index;
  return entries > 0 && newest.end() / entries > large_entry_bytes;
}

void check_groups(std::span<const log_group> groups, log_index before, log_index last) {
  for (const auto& group : groups) {
    if (group.entries.empty())
      continue;
    auto next = group.entries.front().id.index;
    ensure(next > before, "released entries are not written again");
    ensure(next <= last + 1, "first new index <= last index + 1");
    for (const auto& x : group.entries) {
      ensure(x.id.index == next, "entries are consecutive");
      next = next + 1;
    }
    last = group.entries.back().id.index;
  }
}

} // namespace

raft_log::raft_log(file_system& files, std::string directory, const raft_log_options& options,
                   std::unique_ptr<directory_lock> lock)
    : files_(files), directory_(std::move(directory)), options_(options), lock_(std::move(lock)) {}

recovered_log raft_log::open(file_system& files, const std::string& directory,
                             const raft_log_options& options) {
  ensure(options.segment_bytes >= 2 * block_bytes, "a segment has room for a batch");
  ensure(options.segment_bytes % block_bytes == 0,
         "the segment size is a multiple of the block size");
  ensure(options.fill_bytes % block_bytes == 0,
         "the zero-fill size is a multiple of the block size");
  files.make_directory(directory);
  auto lock = files.lock_directory(directory);
  auto found = recover_raft_log(files, directory, options);
  std::unique_ptr<raft_log> log{new raft_log{files, directory, options, std::move(lock)}};
  log->segments_ = std::move(found.segments);
  log->spare_paths_ = std::move(found.spare_paths);
  log->index_ = std::move(found.index);
  log->state_ = found.state;
  log->newest_ = found.newest;
  log->highest_ = found.highest;
  log->position_ = found.position;
  log->closed_ = found.closed;
  log->options_.accept = nullptr;
  if (!log->segments_.empty()) {
    log->options_.salt = found.salt;
    log->options_.suffix =
      log->segments_.back().path().ends_with(segment_suffix) ? segment_suffix : old_segment_suffix;
  }
  // The batches behind the damage stay as they are, for salvage.
  if (log->segments_.empty() || found.lost.was_synced)
    log->start_segment();
  auto before = log->before_first();
  return {.log = std::move(log),
          .state = found.state,
          .before_first = before,
          .entries = std::move(found.entries),
          .torn_tail = !found.lost.place.empty(),
          .damage = std::move(found.damage)};
}

template <class Operation>
void raft_log::change(Operation operation) {
  refuse_if_failed();
  try {
    operation();
  } catch (const std::exception& error) {
    failure_ = error.what();
    throw;
  }
}

void raft_log::refuse_if_failed() const {
  if (!failure_.empty())
    throw storage_error{
      errc::io_error, directory_ + ": the Raft log is closed after an earlier error: " + failure_};
}

void raft_log::append(const std::optional<hard_state>& state, std::span<const entry> entries) {
  std::array groups{log_group{state, entries}};
  append(groups);
}

void raft_log::append(std::span<const log_group> groups) {
  check_groups(groups, before_first().index, last().index);
  refuse_if_failed();
  if (std::all_of(groups.begin(), groups.end(), is_empty))
    return;
  change([&] {
    if (segments_.back().end() > first_batch_offset && is_full(batch_bytes(groups)))
      start_segment();
    write_batch(groups);
    if (segments_.back().storage().is_removed())
      restore_segments();
  });
}

void raft_log::keep_files(bool renames) {
  change([&] {
    if (renames && options_.suffix != segment_suffix && !chore_is_out_) {
      drop_next_file();
      options_.suffix = segment_suffix;
    }
    restore_segments();
  });
}

// Oldest first: after a crash, the newest segment's suffix shows that the renaming is incomplete.
void raft_log::restore_segments() {
  for (auto& each : segments_) {
    const bool is_removed = each.storage().is_removed();
    if (const auto path = path_of(each.number()); is_removed || each.path() != path)
      each.move_to(files_, directory_, path);
    restored_ += is_removed ? 1 : 0;
  }
}

void raft_log::drop_next_file() {
  if (std::exchange(next_file_, nullptr))
    move_if_present(files_, path_of(segments_.back().number() + 1), {});
}

void raft_log::begin_erasure() {
  wants_erasure_ = chore_is_out_;
  if (wants_erasure_)
    return;
  change([&] {
    drop_next_file();
    for (auto& each : released_)
      each.reusable = false;
    for (auto& path : std::exchange(spare_paths_, {}))
      released_.push_back({std::move(path), {}, false});
    start_segment();
    erased_before_ = segments_.back().number();
    erasure_end_ = last().index;
  });
}

void raft_log::write_batch(std::span<const log_group> groups) {
  auto& current = segments_.back();
  auto number = highest_ + 1;
  const auto plain_bytes = batch_bytes(groups);
  batch_writer writer{buffer_.obtain(plain_bytes), current.stamp(), number};
  // No batch takes less than a block.
  const bool compresses = plain_bytes > block_bytes && current.format() > plain_raft_log_format;
  const auto old_padding = std::exchange(padding_from_, SIZE_MAX);
  stage(groups, writer, compresses ? &compressor_ : nullptr);
  if (std::ranges::any_of(groups, [](const log_group& group) { return group.state.has_value(); }))
    writer.add(state_);
  auto blocks = writer.finish(newest_, last(), plain_bytes > block_bytes ? SIZE_MAX : old_padding);
  if (plain_bytes <= block_bytes)
    padding_from_ = writer.position();
  current.write_batch(blocks);
  newest_ = highest_ = number;
  position_ += blocks.size();
  closed_ = groups.empty();
}

/// Adds the entries to the batch and the index, in runs that may span groups. Only the newest hard
/// state is kept.
void raft_log::stage(std::span<const log_group> groups, batch_writer& writer,
                     batch_compressor* compressor) {
  const auto& current = segments_.back();
  std::vector<const entry*> run;
  std::uint64_t run_bytes = 0;
  const auto end_run = [&] {
    if (run.front()->id.index <= last().index)
      cut_to(run.front()->id.index - 1, writer);
    const auto begin = writer.position();
    const bool is_compressed = writer.add(run, last(), compressor);
    index_.append(run.back()->id, {.segment = current.number(),
                                   .offset = current.end() + begin,
                                   .bytes = writer.position() - begin,
                                   .position = position_,
                                   .count = run.size(),
                                   .is_compressed = is_compressed});
    run.clear();
    run_bytes = 0;
  };
  for (const auto& group : groups) {
    state_ = group.state.value_or(state_);
    state_.settled &= group.entries.empty();
    for (const auto& x : group.entries) {
      if (!run.empty()
          && (run_bytes >= run_bytes_limit || x.id.term != run.back()->id.term
              || x.id.index != run.back()->id.index + 1))
        end_run();
      run.push_back(&x);
      run_bytes += entry_record_bytes + x.payload.size();
    }
  }
  if (!run.empty())
    end_run();
}

void raft_log::cut_to(log_index last, batch_writer& writer) {
  entry_id kept{index_.term_of(last).value(), last};
  writer.add_cut(kept);
  index_.cut(kept);
  for (auto& x : segments_)
    if (x.base().index > last)
      x.set_base(kept);
}

void raft_log::close_batch() {
  refuse_if_failed();
  if (closed_)
    return;
  change([&] {
    if (is_full(block_bytes))
      start_segment(); // its header certifies as well
    else
      write_batch({});
  });
}

bool raft_log::needs_preparing() const {
  return !has_large_entries(segments_.back(), last().index)
         && segments_.back().needs_filling(options_.fill_bytes, options_.segment_bytes);
}

void raft_log::prepare_ahead() {
  change([&] {
    if (!needs_preparing())
      return;
    try {
      segments_.back().fill_ahead(options_.fill_bytes, options_.segment_bytes);
    } catch (const storage_error& failure) {
      // The next write may need less.
      if (failure.code() != errc::disk_full)
        throw;
    }
  });
}

bool raft_log::is_full(std::uint64_t more) const {
  return segments_.back().end() + more > options_.segment_bytes && !makes_next_file_;
}

std::string raft_log::path_of(segment_number number) const {
  return directory_ + "/" + segment_file_name(number, options_.suffix);
}

void raft_log::start_segment() {
  auto number = segments_.empty() ? segment_number{1} : segments_.back().number() + 1;
  segment_description description{
    .cluster = options_.cluster,
    .member = options_.member,
    .salt = options_.salt,
    .number = highest_ + 1,
    .previous = newest_,
    .before = last(),
    .state = state_,
    .format = options_.suffix == segment_suffix ? raft_log_format : plain_raft_log_format};
  auto path = path_of(number);
  const bool is_ready = next_file_ != nullptr;
  lacks_room_ = false;
  auto storage = is_ready ? std::move(next_file_) : take_file(path);
  auto block = buffer_.obtain(block_bytes);
  padding_from_ = SIZE_MAX;
  encode_segment_header(block, number, description);
  storage->write_durable(0, block);
  if (!is_ready)
    files_.sync_directory(directory_);
  segments_.emplace_back(path, std::move(storage), number, description);
  newest_ = highest_ = description.number;
  position_ += first_batch_offset;
  closed_ = true;
}

std::unique_ptr<file> raft_log::take_file(const std::string& path) {
  const bool is_reused =
    !spare_paths_.empty() && move_if_present(files_, spare_paths_.back(), path);
  if (!spare_paths_.empty())
    spare_paths_.pop_back();
  return files_.open(path, is_reused ? open_mode::existing : open_mode::create);
}

void raft_log::release(entry_id upto) {
  auto known = term_of(upto.index);
  ensure(!known || *known == upto.term, "the released entry's term matches the log");
  while (release_oldest(upto, upto.index, {})) {
  }
}

bool raft_log::release_oldest(entry_id upto, log_index kept_behind, const log_retention& kept) {
  ensure(upto.index <= last().index, "only entries of the log are released");
  refuse_if_failed();
  const auto end = index_.last_in(segments_.front().number());
  const bool needless = end <= kept_behind || bytes_since(before_first().index) > kept.most_bytes;
  if (segments_.size() == 1 || end > upto.index || !needless
      || (bytes_since(end) < kept.newest_bytes && segments_.front().number() >= erased_before_))
    return false;
  change([&] { recycle_oldest(); });
  return true;
}

void raft_log::skip_to(entry_id at) {
  if (term_of(at.index) == at.term)
    return release(at);
  change([&] {
    index_ = raft_log_index{at};
    // What a new file begins with counts, whatever the files before it hold.
    start_segment();
    for (auto& x : segments_)
      x.set_base(at);
    while (segments_.size() > 1)
      recycle_oldest();
  });
}

void raft_log::recycle_oldest() {
  const auto& oldest = segments_.front();
  const bool reusable =
    oldest.number() >= erased_before_ && oldest.storage().size() <= options_.segment_bytes;
  released_.push_back({oldest.path(), oldest.number(), reusable});
  index_.forget(oldest.number(), segments_[1].base());
  segments_.pop_front();
  while (!leaves_chores_ && !released_.empty()) {
    auto chore = next_chore().value();
    chore.run();
    take_back(std::move(chore));
  }
}

/// The next file is begun when the present one is half full, and keeps step with that. All at once
/// it would take the disk, or a processor, from the writes for a tenth of a second.
std::uint64_t raft_log::next_file_bytes_due() const {
  constexpr std::uint64_t zeros_per_written_byte = 3;
  const auto written = segments_.back().end();
  const auto half = options_.segment_bytes / 2;
  if (!leaves_chores_ || lacks_room_ || written < half)
    return 0;
  const auto piece = fill_piece_bytes(options_);
  const auto pieces = has_large_entries(segments_.back(), last().index)
                        ? 1
                        : 1 + (written - half) * zeros_per_written_byte / piece;
  return std::min(pieces * piece, options_.segment_bytes);
}

/// Files are released one at a time, oldest first and synced: a gap between them always means
/// damage.
std::optional<log_chore> raft_log::next_chore() {
  if (chore_is_out_)
    return std::nullopt;
  log_chore chore{.files = &files_, .directory = directory_};
  // The newest segment cannot end while a chore has the next file. So such chores are short, and
  // none follows once it is full.
  const auto filled = next_file_ ? next_file_bytes_ : 0;
  const auto piece = fill_piece_bytes(options_);
  const auto due = std::min(next_file_bytes_due(), filled + (max_pieces_per_chore * piece));
  const bool needs_next = due > filled && !(next_file_ && is_full(block_bytes));
  if (needs_next && (!spare_paths_.empty() || released_.empty())) {
    chore.to = path_of(segments_.back().number() + 1);
    chore.bytes = due;
    chore.is_next = true;
    chore.made = std::move(next_file_);
    if (!chore.made && !spare_paths_.empty()) {
      chore.from = std::move(spare_paths_.back());
      spare_paths_.pop_back();
    }
  } else if (!released_.empty()) {
    const auto& oldest = released_.front();
    chore.from = oldest.path;
    if (oldest.reusable && spare_paths_.size() < spare_files)
      chore.to = directory_ + "/" + spare_file_name(oldest.number);
    released_.pop_front();
  } else {
    return std::nullopt;
  }
  chore_is_out_ = true;
  makes_next_file_ = chore.is_next;
  return chore;
}

void raft_log::take_back(log_chore done) {
  chore_is_out_ = false;
  makes_next_file_ = false;
  if (done.is_next) {
    next_file_ = std::move(done.made);
    next_file_bytes_ = done.from.empty() ? done.bytes : options_.segment_bytes;
    lacks_room_ = !next_file_;
  } else if (!done.to.empty()) {
    spare_paths_.push_back(std::move(done.to));
  }
  if (wants_erasure_)
    begin_erasure();
}

std::uint64_t raft_log::bytes_since(log_index index) const {
  if (index >= last().index)
    return 0;
  return position_ - index_.find(std::max(index, before_first().index) + 1).position;
}

const log_segment& raft_log::segment(segment_number number) const {
  return segments_.at(number - segments_.front().number());
}

std::vector<entry> raft_log::read(log_index first, log_index last, std::uint64_t max_bytes) const {
  ensure(first < last && last <= this->last().index + 1, "a read asks for entries of the log");
  refuse_if_failed();
  std::vector<entry> result;
  auto budget = max_bytes;
  while (first < last) {
    const auto& run = index_.find(first);
    auto had = result.size();
    auto run_end = std::min(last, run.last() + 1);
    read_run(run, first, run_end, budget, result);
    first = first + (result.size() - had);
    if (first < run_end)
      break; // the budget is used up
  }
  return result;
}

void raft_log::read_run(const log_run& run, log_index first, log_index last, std::uint64_t& budget,
                        std::vector<entry>& result) const {
  const auto& from = segment(run.segment);
  std::vector<std::byte> bytes(run.bytes);
  bytes.resize(from.storage().read(run.offset, bytes));
  std::span<const std::byte> rest{bytes};
  std::string plain;
  if (run.is_compressed) {
    plain = decompress_records(decode_record(rest, from.stamp().seed).value_or(record_view{}));
    rest = std::as_bytes(std::span{plain});
  }
  for (auto index = run.first; index < last; index = index + 1) {
    auto record = decode_record(rest, from.stamp().seed);
    if (!record || record->type != record_type::entry || record->id != entry_id{run.term, index}
        || record->cluster != options_.cluster || record->member != options_.member)
      throw storage_error{errc::data_damaged, from.path() + ": Raft log entry "
                                                + std::to_string(index.value) + " is corrupt"};
    rest = rest.subspan(record->bytes());
    if (index < first)
      continue;
    auto size = record->bytes() - entry_record_bytes;
    if (size > budget && !result.empty())
      return;
    budget -= std::min<std::uint64_t>(size, budget);
    result.push_back(entry_of(*record).value());
  }
}

} // namespace troupe::storage
