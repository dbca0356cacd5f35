#include "apps/troupectl/backup/backup_recorder.hpp"

#include "actors/api/edge/status_table.hpp"
#include "actors/node/data/seed.hpp"
#include "actors/runtime/files/temporary_file.hpp"
#include "actors/runtime/log/log.hpp"
#include "apps/troupectl/backup/background_job.hpp"
#include "apps/troupectl/backup/backup_catalog.hpp"
#include "apps/troupectl/backup/time_text.hpp"
#include "apps/troupectl/changes/change_source.hpp"
#include "apps/troupectl/go_text.hpp"

#include <algorithm>
#include <condition_variable>
#include <fmt/format.h>

namespace troupe::ctl {

namespace {

using std::chrono::steady_clock;
using troupepb::BackupBase;
using troupepb::BackupSegment;
using troupepb::ChangesResponse;
using troupepb::Position;

// In multiples of --interval.
constexpr int idle_intervals = 5;
constexpr int takeover_intervals = 10;
constexpr int expiry_intervals = 60;
constexpr int max_base_backoff_intervals = 300;

/// A segment ends with the page that reaches this size.
constexpr std::size_t segment_bytes = std::size_t{4} << 20;

bool is_same_cluster(const Position& a, const Position& b) {
  return a.cluster_id() == b.cluster_id()
         && (a.bootstrap_id() == b.bootstrap_id() || a.bootstrap_id() == 0
             || b.bootstrap_id() == 0);
}

/// Downloads and stores a base that is not older than `since`. Leaves its place in the backup,
/// apart from `replay_from`, to the caller.
BackupBase copy_base(change_source& from, backup_files& to, const Position& since,
                     std::uint64_t replay_from) {
  const auto file = temporary_file::unnamed(scratch_directory());
  BackupBase base;
  const auto& position = *base.mutable_position() = from.take_base(file.path());
  if (!is_same_cluster(position, since) || position.revision() < since.revision())
    throw call_failed(status_unavailable,
                      "the snapshot came from a member that is behind or in another cluster");
  base.set_replay_from(replay_from);
  base.set_complete(from.is_complete());
  to.upload_base(file.path(), base);
  return base;
}

/// Removes only files whose expiry the stored header `last` records, so that a crash cannot make
/// them look lost. Returns the oldest base that the next header should keep.
BackupBase expire_files(backup_files& files, const troupepb::SegmentHeader& last,
                        std::chrono::milliseconds keep) {
  const auto catalog = read_catalog(files);
  if (catalog.spans.empty() || catalog.tail.header.base().span() != last.base().span())
    return last.oldest_base();
  files.remove_before(last.oldest_base());
  const auto since_ms = wall_clock_ms() - keep.count();
  const auto& needed = oldest_needed_base(catalog.spans, since_ms);
  // Unreadable files, for example during an outage, can hide older bases that are still needed.
  return catalog.damage.empty() || needed.first_time_ms() <= since_ms ? needed : last.oldest_base();
}

class backup_recorder {
public:
  backup_recorder(context& it, const recorder_settings& settings, recorder_status& status,
                  std::stop_token stop)
      : it_(it), settings_(settings), status_(status), stop_(std::move(stop)),
        files_(open_files(stop_)) {}

  void run() {
    while (!stop_.stop_requested()) {
      const auto due = steady_clock::now() + settings_.interval;
      behind_ = false;
      attempt("failed to extend the backup; retrying", [this] { step(); });
      if (!behind_)
        sleep_until(due);
    }
  }

private:
  backup_files open_files(const std::stop_token& stop) const {
    return {settings_.location, [stop] { return stop.stop_requested(); }};
  }

  void sleep_until(steady_clock::time_point due) const {
    std::mutex mutex;
    std::unique_lock lock{mutex};
    std::condition_variable_any{}.wait_until(lock, stop_, due, [] { return false; });
  }

  /// Runs `work`, and logs a failure that a retry may cure.
  void attempt(std::string_view message, const std::function<void()>& work) try {
    work();
  } catch (const backup_refused&) {
    throw;
  } catch (const call_failed& error) {
    on_failure(message, it_.with_cause(error), static_cast<grpc_code>(error.status));
  } catch (const login_failed& error) {
    on_failure(message, it_.with_cause(error), static_cast<grpc_code>(error.status));
  } catch (const std::runtime_error& error) {
    on_failure(message, error.what(), grpc_code::unknown);
  }

  void on_failure(std::string_view message, const std::string& error, grpc_code code) {
    if (stop_.stop_requested())
      return;
    if (!has_stored_
        && (code == grpc_code::invalid_argument || code == grpc_code::permission_denied
            || code == grpc_code::unauthenticated))
      throw command_failed(exit_error, error + "; a backup needs a user with the role root");
    reopen_source_ |= code == grpc_code::unimplemented;
    healthy_ = false;
    ++status_.failures;
    log::warn(message, {{"error", error}});
  }

  void step() {
    if (!loaded_)
      load_tail();
    if (yielding_ && has_other_writer())
      return;
    if (reopen_source_)
      source_ = open_change_source(it_);
    reopen_source_ = false;
    const std::stop_callback cancel{stop_, [this] { source_->cancel(); }};
    if (continuity_ != ChangesResponse::OK)
      return start_span();
    collect_jobs();
    store_changes();
    // If this process was suspended, another one may have stored what looks like a gap.
    if (continuity_ != ChangesResponse::OK)
      loaded_ = false;
    if (loaded_)
      start_jobs();
  }

  void load_tail() {
    auto tail = read_tail(files_);
    const bool other_base = tail.header.base().file() != last_.base().file();
    if (other_base)
      discard_jobs();
    const bool extended = tail.number > last_.number() && tail.header.writer() != id_;
    if (other_base || extended)
      continuity_ = ChangesResponse::OK;
    if (tail.number == 0 && last_.number() > 0)
      log::error("the backup has disappeared; starting a new one");
    last_ = std::move(tail.header);
    last_.set_number(tail.number);
    if (tail.number == 0)
      continuity_ = ChangesResponse::DIVERGED;
    else if (!tail.damage.empty())
      on_gap(tail.damage);
    status_.complete_until_ms = last_.complete_until_ms();
    status_.revision = last_.position().revision();
    loaded_ = true;
  }

  /// Waits long enough for the writer of the last segment to add another, unless it is this
  /// process.
  bool has_other_writer() {
    if (last_.number() > 0 && last_.writer() != id_) {
      sleep_until(steady_clock::now()
                  + takeover_intervals * std::chrono::milliseconds{last_.interval_ms()});
      loaded_ = files_.last_segment_before() <= last_.number();
    }
    yielding_ = !loaded_;
    if (yielding_ && !standing_by_)
      log::warn("another process is writing the backup; standing by");
    standing_by_ = yielding_;
    return yielding_ || stop_.stop_requested();
  }

  void on_gap(const std::string& cause) {
    if (continuity_ != ChangesResponse::OK)
      return;
    continuity_ = ChangesResponse::GAP;
    ++status_.gaps;
    log::warn("the backup has a gap; taking a new base",
              {{"after-revision", last_.position().revision()}, {"cause", cause}});
  }

  void check_successor(const Position& now) {
    if (now.cluster_id() != settings_.accepted_cluster
        && !files_.exists(backup_files::restore_marker(now.cluster_id())))
      throw backup_refused(fmt::format(
        "the backup belongs to cluster {0:x}, but the endpoints serve another cluster ({1:x}{2}); "
        "use another location, or add --accept-cluster={1:x} to continue on a new timeline",
        last_.position().cluster_id(), now.cluster_id(),
        now.cluster_id() == last_.position().cluster_id() ? ", bootstrapped again" : ""));
  }

  /// Stores a base that does not continue the last segment.
  void start_span() {
    discard_jobs();
    const auto started_ms = wall_clock_ms();
    const auto now = source_->current();
    if (source_->is_complete() && now.bootstrap_id() == 0 && last_.position().bootstrap_id() != 0)
      throw call_failed(status_unavailable, "the cluster has no bootstrap ID yet");
    const bool other_cluster = last_.number() > 0 && !is_same_cluster(now, last_.position());
    if (other_cluster)
      check_successor(now);
    const bool new_timeline = other_cluster || continuity_ == ChangesResponse::DIVERGED
                              || now.revision() < last_.position().revision();
    // A trial restore must not take the backup from a cluster that is still running.
    if ((new_timeline && has_other_writer()) || !begin_base_attempt())
      return;
    auto base = copy_base(*source_, files_, now, last_.number() + 1);
    base.set_timeline(last_.base().timeline() + (new_timeline ? 1 : 0));
    base.set_span(draw_seed());
    BackupSegment segment;
    auto& header = *segment.mutable_header() = last_;
    *header.mutable_position() = base.position();
    header.set_complete_until_ms(started_ms);
    if (!append(segment, base))
      return;
    continuity_ = ChangesResponse::OK;
    behind_ = true;
    if (new_timeline)
      log::info("started a new timeline",
                {{"timeline", base.timeline()}, {"cluster-id", go::hex(now.cluster_id())}});
    if (!base.complete())
      log::warn("the cluster has no change feed: users and roles are stored only with each base, "
                "and etcd's v2 keys not at all");
    if (other_cluster)
      files_.target().remove(backup_files::restore_marker(now.cluster_id()));
  }

  /// A base loads the cluster, so attempts back off until changes follow a stored one.
  bool begin_base_attempt() {
    if (steady_clock::now() < base_due_)
      return false;
    base_due_ = steady_clock::now() + base_backoff_ * settings_.interval;
    base_backoff_ = std::min(2 * base_backoff_, max_base_backoff_intervals);
    return true;
  }

  /// Reads the changes after the last segment. Returns whether they reach the present.
  bool read_changes(BackupSegment& segment) {
    auto& header = *segment.mutable_header() = last_;
    for (std::size_t bytes = 0; bytes < segment_bytes;) {
      const auto asked_ms = wall_clock_ms();
      auto page = source_->read(header.position(), status_.complete_until_ms / 1000);
      if (page.outcome() == ChangesResponse::DIVERGED)
        continuity_ = page.outcome();
      else if (page.outcome() != ChangesResponse::OK)
        on_gap("the cluster no longer has the changes");
      if (continuity_ != ChangesResponse::OK)
        break;
      bytes += page.ByteSizeLong();
      for (auto& change : *page.mutable_changes())
        *segment.add_changes() = std::move(change);
      *header.mutable_position() = page.next();
      header.set_highest_revision(std::max(header.highest_revision(), page.current_revision()));
      if (!page.more()) {
        header.set_complete_until_ms(asked_ms);
        return true;
      }
    }
    return false;
  }

  void store_changes() {
    BackupSegment segment;
    const bool caught_up = read_changes(segment);
    // The read began after the new base was taken, so catching up means passing the base.
    const auto base = caught_up ? new_base_ : std::nullopt;
    const bool mark_due = base || !healthy_ || steady_clock::now() >= idle_mark_due_
                          || segment.header().position().index() != last_.position().index();
    if ((!segment.changes().empty() || (caught_up && mark_due)) && !append(segment, base))
      return;
    behind_ = !caught_up;
    if (!caught_up)
      return;
    status_.complete_until_ms = segment.header().complete_until_ms();
    if (std::exchange(base_is_fresh_, false)) {
      base_backoff_ = 1;
      base_due_ = {};
    }
    if (!std::exchange(healthy_, true))
      log::info("the backup is up to date", {{"revision", last_.position().revision()}});
  }

  /// Completes the header of the next segment, which introduces `base` if that is set.
  void stamp(troupepb::SegmentHeader& header, const std::optional<BackupBase>& base) const {
    const auto revision = header.position().revision();
    header.set_number(last_.number() + 1);
    header.set_time_ms(std::max(wall_clock_ms(), last_.time_ms()) + 1);
    header.set_highest_revision(std::max(header.highest_revision(), revision));
    header.set_writer(id_);
    header.set_interval_ms(settings_.interval.count());
    if (base) {
      auto& named = *header.mutable_base() = *base;
      named.set_first_segment(header.number());
      named.set_first_revision(revision);
      named.set_first_time_ms(header.time_ms());
    }
    if (!header.has_oldest_base())
      *header.mutable_oldest_base() = header.base();
    else if (oldest_needed_.first_segment() > header.oldest_base().first_segment())
      *header.mutable_oldest_base() = oldest_needed_;
  }

  /// Returns false if `last_` is no longer the end of the backup.
  bool append(BackupSegment& segment, const std::optional<BackupBase>& base) {
    stamp(*segment.mutable_header(), base);
    // After an exception, the segment may or may not exist.
    loaded_ = false;
    // The last segment is gone if the location was emptied or remounted, or if another writer has
    // expired it while this process was suspended.
    if ((continuity_ == ChangesResponse::OK && !files_.has_segment(last_.number()))
        || !files_.append(segment)) {
      yielding_ = true;
      healthy_ = false;
      return false;
    }
    loaded_ = has_stored_ = true;
    last_ = segment.header();
    idle_mark_due_ = steady_clock::now() + idle_intervals * settings_.interval;
    status_.complete_until_ms = last_.complete_until_ms();
    status_.revision = last_.position().revision();
    if (base) {
      log::info("stored a base", {{"file", base->file()},
                                  {"revision", base->position().revision()},
                                  {"bytes", base->size_bytes()}});
      new_base_.reset();
      base_is_fresh_ = true;
    }
    return true;
  }

  void start_jobs() {
    if (!base_job_.is_pending() && !new_base_
        && wall_clock_ms() - last_.base().first_time_ms() >= settings_.base_interval.count()
        && begin_base_attempt())
      base_job_ = background_job<BackupBase>{[this, last = last_](std::stop_token stop) {
        const auto source = open_change_source(it_);
        const std::stop_callback cancel{stop, [&] { source->cancel(); }};
        auto files = open_files(stop);
        // An unmounted directory must not be created again.
        files.read_head();
        auto base = copy_base(*source, files, last.position(), last.number() + 1);
        base.set_timeline(last.base().timeline());
        base.set_span(last.base().span());
        return base;
      }};
    if (!expiry_job_.is_pending() && steady_clock::now() >= expiry_due_) {
      expiry_due_ =
        steady_clock::now() + std::min(expiry_intervals * settings_.interval, settings_.keep);
      if (!files_.exists(last_.base().file())) {
        loaded_ = false;
        return on_gap("backup file " + last_.base().file() + " is missing");
      }
      expiry_job_ = background_job<BackupBase>{[this, last = last_](std::stop_token stop) {
        auto files = open_files(stop);
        return expire_files(files, last, settings_.keep);
      }};
    }
  }

  void collect_jobs() {
    if (base_job_.is_done())
      attempt("failed to take a base; retrying", [this] { new_base_ = base_job_.take(); });
    if (expiry_job_.is_done())
      attempt("failed to remove expired files; retrying",
              [this] { oldest_needed_ = expiry_job_.take(); });
    if (source_->is_complete() != last_.base().complete()
        || (new_base_ && new_base_->complete() != last_.base().complete())) {
      reopen_source_ = true;
      on_gap("the cluster was upgraded or downgraded");
    }
  }

  /// The results are valid only while this process's newest base is the backup's.
  void discard_jobs() {
    base_job_ = {};
    expiry_job_ = {};
    new_base_.reset();
    oldest_needed_.Clear();
  }

  context& it_;
  const recorder_settings& settings_;
  recorder_status& status_;
  const std::stop_token stop_;
  const std::uint64_t id_ = draw_seed();
  backup_files files_;
  std::unique_ptr<change_source> source_;
  bool reopen_source_ = true;

  /// The end of the backup. Must be read again unless `loaded_`.
  troupepb::SegmentHeader last_;
  bool loaded_ = false;
  /// Whether the cluster's history continues `last_`.
  ChangesResponse::Outcome continuity_ = ChangesResponse::OK;
  /// Whether the next step should follow without a pause.
  bool behind_ = false;
  bool has_stored_ = false;
  /// Whether the backup has caught up since the last failure.
  bool healthy_ = false;
  /// Whether another writer has added a segment, and whether that was logged.
  bool yielding_ = false;
  bool standing_by_ = false;
  steady_clock::time_point idle_mark_due_;

  /// Uploaded, but not yet named by a segment.
  std::optional<BackupBase> new_base_;
  /// Whether the backup has yet to catch up after its newest base.
  bool base_is_fresh_ = false;
  int base_backoff_ = 1;
  steady_clock::time_point base_due_;
  background_job<BackupBase> base_job_;

  BackupBase oldest_needed_;
  steady_clock::time_point expiry_due_;
  background_job<BackupBase> expiry_job_;
};

} // namespace

void record_backup(context& it, const recorder_settings& settings, recorder_status& status,
                   std::stop_token stop) {
  backup_recorder{it, settings, status, std::move(stop)}.run();
}

} // namespace troupe::ctl
