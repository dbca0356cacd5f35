#include "apps/troupectl/backup/backup_recorder.hpp"

#include "actors/grpc/status_table.hpp"
#include "actors/node/data/seed.hpp"
#include "actors/runtime/log/log.hpp"
#include "actors/runtime/sleep_until.hpp"
#include "apps/troupectl/backup/background_job.hpp"
#include "apps/troupectl/backup/backup_expiry.hpp"
#include "apps/troupectl/backup/retention_keeper.hpp"
#include "apps/troupectl/backup/time_selection.hpp"
#include "apps/troupectl/backup/volume_record.hpp"
#include "apps/troupectl/changes/change_source.hpp"
#include "apps/troupectl/command_line/time_text.hpp"
#include "apps/troupectl/text/go_text.hpp"
#include "storage/fs/temporary_file.hpp"

#include <algorithm>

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
constexpr int report_intervals = 10;
constexpr int max_base_backoff_intervals = 300;

/// A segment ends with the page that reaches this size.
constexpr std::size_t segment_bytes = std::size_t{4} << 20;

/// A base counts as failing once it is this late. The alert TroupeBackupBaseOverdue agrees.
constexpr std::int64_t max_base_delay_ms = 3'600'000;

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
  constexpr std::int64_t log_interval_ms = 10'000;
  to.upload_base(file.path(), base, [&, logged_ms = uptime_ms()](std::uint64_t bytes) mutable {
    if (uptime_ms() - logged_ms < log_interval_ms)
      return;
    logged_ms = uptime_ms();
    log::info("storing a base", {{"bytes", bytes}, {"total-bytes", base.size_bytes()}});
  });
  return base;
}

class backup_recorder {
public:
  backup_recorder(context& it, const recorder_settings& settings, recorder_status& status,
                  std::stop_token finish, std::stop_token stop)
      : it_(it), settings_(settings), status_(status), finish_(std::move(finish)),
        stop_(std::move(stop)), files_(settings.open_files(stop_)), retention_(settings, status) {}

  bool run() {
    using namespace std::chrono_literals;
    while (!finish_.stop_requested()) {
      const auto started = steady_clock::now();
      run_step();
      // Starts early, so that the next segment has its time within one interval of this read.
      const auto lead = std::min(settings_.interval / 4, settings_.interval / 25 + read_duration_);
      if (!behind_)
        sleep_until(started + settings_.interval - lead, finish_);
    }
    if (standing_by_)
      return true;
    for (finishing_ = true; !stop_.stop_requested();) {
      run_step();
      if (caught_up_) {
        files_.update_head();
        return true;
      }
      if (!behind_)
        sleep_until(steady_clock::now() + 100ms, stop_);
    }
    return false;
  }

private:
  /// Returns the backup time.
  std::int64_t now_ms() {
    const auto now = read_clocks();
    if (const auto step_ms = update_clock(clock_, last_.time_ms(), now); step_ms != 0) {
      ++status_.clock_steps;
      log::warn("the wall clock has stepped; bases and expiry ignore the step",
                {{"seconds", static_cast<double>(step_ms) / 1000}});
    }
    return clock_.boot_ms() + now.uptime_ms;
  }

  void run_step() {
    behind_ = caught_up_ = may_write_ = false;
    const bool succeeded = attempt("failed to extend the backup; retrying", [this] { step(); });
    if (finish_.stop_requested() || yielding_)
      return;
    // Also after a failed write, because the target may be full.
    if (may_write_)
      attempt("failed to check the newest base; retrying", [this] { tend_retention(); });
    if (!succeeded)
      report_failure();
  }

  /// Runs `work`. Logs a failure that a retry may cure, and returns false.
  bool attempt(std::string_view message, const std::function<void()>& work) {
    try {
      work();
      return true;
    } catch (const backup_refused&) {
      throw;
    } catch (const call_failed& error) {
      on_failure(message, it_.with_cause(error), static_cast<grpc_code>(error.status));
    } catch (const login_failed& error) {
      on_failure(message, it_.with_cause(error), static_cast<grpc_code>(error.status));
    } catch (const std::runtime_error& error) {
      on_failure(message, error.what(), grpc_code::unknown);
    }
    return false;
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

  void open_source() {
    if (reopen_source_)
      source_ = open_change_source(it_);
    reopen_source_ = false;
  }

  /// Each read also reports the backup's state to the member, for `troupectl status`.
  ChangesResponse read_page(const Position& after) {
    const auto now = uptime_ms();
    const auto base_delay_ms = now - status_.base_stored_ms - settings_.base_interval.count();
    source_->report_failing(base_failed_ || base_delay_ms > max_base_delay_ms,
                            status_.expiry_failing);
    const auto stored_until_ms = wall_clock_ms() - (now - status_.complete_until_ms);
    return source_->read(after, complete_ms_ == 0 ? 1 : stored_until_ms / 1000);
  }

  /// A step can fail before it reads, and a member that has restarted knows of no backup.
  void report_failure() {
    if (steady_clock::now() < report_due_)
      return;
    try {
      open_source();
      const std::stop_callback cancel{stop_, [this] { source_->cancel(); }};
      if (source_->is_complete())
        read_page(source_->current());
    } catch (const std::runtime_error& error) {
      log::debug("failed to report the backup's state to the cluster", {{"error", error.what()}});
    }
    report_due_ = steady_clock::now() + report_intervals * settings_.interval;
  }

  void step() {
    if (!loaded_)
      load_tail();
    if (yielding_ && has_other_writer())
      return;
    open_source();
    const std::stop_callback cancel{stop_, [this] { source_->cancel(); }};
    if (continuity_ != ChangesResponse::OK)
      return start_span();
    collect_base();
    store_changes();
    // If this process was suspended, another one may have stored what looks like a gap.
    if (continuity_ != ChangesResponse::OK)
      loaded_ = false;
    if (loaded_ && !finishing_)
      start_base();
  }

  void load_tail() {
    auto tail = read_tail(files_);
    if (tail.number == 0)
      check_volume(settings_.location);
    const bool other_base = tail.header.base().file() != last_.base().file();
    if (other_base) {
      discard_base();
      retention_.discard();
      base_failed_ = false;
    }
    const bool extended = tail.number > last_.number() && tail.header.writer() != id_;
    if (other_base || extended)
      continuity_ = ChangesResponse::OK;
    if (tail.number == 0 && last_.number() > 0)
      log::error("the backup has disappeared; starting a new one");
    // Otherwise this process knows more than the header does.
    if (other_base || tail.header.time_ms() != last_.time_ms()) {
      clock_ = tail.header.clock();
      complete_ms_ = tail.header.complete_until_ms();
    }
    last_ = std::move(tail.header);
    last_.set_number(tail.number);
    if (tail.number == 0)
      continuity_ = ChangesResponse::DIVERGED;
    else if (!tail.damage.empty())
      on_gap(tail.damage);
    publish_progress();
    loaded_ = true;
  }

  void publish_progress() {
    if (last_.number() > 0) {
      now_ms();
      status_.complete_until_ms = complete_ms_ - clock_.boot_ms();
      status_.base_stored_ms = last_.base().first_time_ms() - clock_.boot_ms();
    }
    // Last, so that the ages are known once there is a revision.
    status_.revision = last_.position().revision();
  }

  /// Waits long enough for the writer of the last segment to add another, unless it is this
  /// process.
  bool has_other_writer() {
    if (last_.number() > 0 && last_.writer() != id_) {
      if (!standing_by_)
        log::info("waiting to see whether another process is writing the backup");
      sleep_until(steady_clock::now()
                    + takeover_intervals * std::chrono::milliseconds{last_.interval_ms()},
                  finish_);
      if (finish_.stop_requested())
        return true;
      loaded_ = files_.last_segment_before() <= last_.number();
    }
    yielding_ = !loaded_;
    if (yielding_ && !standing_by_)
      log::warn("another process is writing the backup; standing by");
    standing_by_ = yielding_;
    return yielding_;
  }

  void on_gap(const std::string& cause) {
    if (continuity_ != ChangesResponse::OK)
      return;
    continuity_ = ChangesResponse::GAP;
    ++status_.gaps;
    log::warn("the backup has a gap; taking a new base",
              {{"after-revision", last_.position().revision()}, {"cause", cause}});
  }

  /// Returns false while another process is writing the previous timeline.
  bool may_start_timeline(const Position& now) {
    if (last_.number() > 0)
      check_new_timeline(files_, last_, last_.writer() == id_, now, settings_.accepted);
    if (!has_other_writer())
      return true;
    // Both clusters are running, so this one is a trial. It must never take over by itself.
    if (standing_by_)
      files_.target().remove(backup_files::restore_marker(now.cluster_id()));
    return false;
  }

  /// Stores a base that does not continue the last segment.
  void start_span() {
    discard_base();
    const auto started_ms = now_ms();
    const auto now = source_->current();
    if (source_->is_complete() && now.bootstrap_id() == 0 && last_.position().bootstrap_id() != 0)
      throw call_failed(status_unavailable, "the cluster has no bootstrap ID yet");
    const bool other_cluster = last_.number() > 0 && !is_same_cluster(now, last_.position());
    const bool new_timeline = other_cluster || continuity_ == ChangesResponse::DIVERGED
                              || now.revision() < last_.position().revision();
    if (new_timeline && !may_start_timeline(now))
      return;
    may_write_ = true;
    if (!begin_base_attempt())
      return;
    base_failed_ = true; // until `append` succeeds
    auto base = copy_base(*source_, files_, now, last_.number() + 1);
    base.set_timeline(last_.base().timeline() + (new_timeline ? 1 : 0));
    base.set_span(draw_seed());
    BackupSegment segment;
    auto& header = *segment.mutable_header() = last_;
    *header.mutable_position() = base.position();
    header.set_complete_until_ms(started_ms);
    header.clear_unchanged_until_ms();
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
    header.set_complete_until_ms(complete_ms_);
    for (std::size_t bytes = 0; bytes < segment_bytes;) {
      const auto asked_ms = now_ms();
      auto page = read_page(header.position());
      read_duration_ = std::chrono::milliseconds{std::max<std::int64_t>(now_ms() - asked_ms, 0)};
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
    may_write_ = continuity_ == ChangesResponse::OK;
    auto& header = *segment.mutable_header();
    header.set_unchanged_until_ms(segment.changes().empty() ? header.complete_until_ms()
                                                            : complete_ms_);
    // The read began after the new base was taken, so catching up means passing the base.
    const auto base = caught_up ? new_base_ : std::nullopt;
    const bool mark_due = base || !healthy_ || finishing_ || steady_clock::now() >= idle_mark_due_
                          || header.position().index() != last_.position().index();
    if ((!segment.changes().empty() || (caught_up && mark_due)) && !append(segment, base))
      return;
    behind_ = !caught_up;
    if (!caught_up)
      return;
    caught_up_ = true;
    complete_ms_ = header.complete_until_ms();
    publish_progress();
    if (std::exchange(base_is_fresh_, false)) {
      base_backoff_ = 1;
      base_due_ = {};
    }
    if (!std::exchange(healthy_, true))
      log::info("the backup is up to date", {{"revision", last_.position().revision()},
                                             {"keep-seconds", last_.keep_ms() / 1000}});
  }

  /// Starts or extends a pause if the changes of this segment are a few intervals late.
  void note_pause(troupepb::SegmentHeader& header) const {
    if (header.time_ms() - complete_ms_ <= 3 * allowed_lag_ms(last_.interval_ms()))
      return;
    auto& pause = *header.mutable_last_pause();
    if (pause.from_ms() != complete_ms_) {
      pause.set_from_ms(complete_ms_);
      pause.set_from_revision(last_.position().revision());
      pause.set_first_segment(header.number());
    }
    pause.set_until_ms(header.time_ms());
    pause.set_until_revision(header.position().revision());
  }

  /// Completes the header of the next segment, which introduces `base` if that is set.
  void stamp(troupepb::SegmentHeader& header, const std::optional<BackupBase>& base) {
    const auto revision = header.position().revision();
    header.set_number(last_.number() + 1);
    header.set_time_ms(std::max(now_ms(), last_.time_ms()) + 1);
    header.set_highest_revision(std::max(header.highest_revision(), revision));
    header.set_writer(id_);
    header.set_interval_ms(settings_.interval.count());
    if (base) {
      auto& named = *header.mutable_base() = *base;
      named.set_first_segment(header.number());
      named.set_first_revision(revision);
      named.set_first_time_ms(header.time_ms());
      named.set_unmeasured_ms(clock_.unmeasured_ms());
    }
    if (!header.has_oldest_base())
      *header.mutable_oldest_base() = header.base();
    else if (retention_.oldest_base().first_segment() > header.oldest_base().first_segment())
      *header.mutable_oldest_base() = retention_.oldest_base();
    header.set_keep_ms(settings_.keep.value_or(stored_retention(header, header.time_ms())).count());
    trim_clock(clock_, header.oldest_base().first_time_ms());
    *header.mutable_clock() = clock_;
  }

  /// Returns false if `last_` is no longer the end of the backup.
  bool append(BackupSegment& segment, const std::optional<BackupBase>& base) {
    stamp(*segment.mutable_header(), base);
    if (!segment.changes().empty())
      note_pause(*segment.mutable_header());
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
    if (base || !has_stored_)
      record_volume(settings_.location);
    loaded_ = has_stored_ = true;
    last_ = segment.header();
    idle_mark_due_ = steady_clock::now() + idle_intervals * settings_.interval;
    complete_ms_ = last_.complete_until_ms();
    publish_progress();
    if (base) {
      log::info("stored a base", {{"file", base->file()},
                                  {"revision", base->position().revision()},
                                  {"bytes", base->size_bytes()}});
      new_base_.reset();
      base_is_fresh_ = true;
      base_failed_ = false;
    }
    return true;
  }

  void start_base() {
    if (!base_job_.is_pending() && !new_base_
        && (now_ms() - last_.base().first_time_ms() >= settings_.base_interval.count()
            || !files_.has_current_recipients(last_.base()))
        && begin_base_attempt())
      base_job_ = background_job<BackupBase>{[this, last = last_](std::stop_token stop) {
        const auto source = open_change_source(it_);
        const std::stop_callback cancel{stop, [&] { source->cancel(); }};
        auto files = settings_.open_files(stop);
        // After this read, an unmounted directory is not created again.
        if (!files.has_segment(last.number()))
          throw target_error("the backup has disappeared");
        auto base = copy_base(*source, files, last.position(), last.number() + 1);
        base.set_timeline(last.base().timeline());
        base.set_span(last.base().span());
        return base;
      }};
  }

  void tend_retention() {
    // The base that did not fit may fit now.
    if (retention_.collect() && base_failed_)
      base_due_ = {};
    if (last_.number() == 0 || !retention_.is_due())
      return;
    if (continuity_ == ChangesResponse::OK && !files_.exists(last_.base().file())) {
      loaded_ = false;
      return on_gap("backup file " + last_.base().file() + " is missing");
    }
    retention_.start(last_, clock_, now_ms());
  }

  void collect_base() {
    if (base_job_.is_done())
      base_failed_ =
        !attempt("failed to take a base; retrying", [this] { new_base_ = base_job_.take(); });
    if (source_->is_complete() != last_.base().complete()
        || (new_base_ && new_base_->complete() != last_.base().complete())) {
      reopen_source_ = true;
      on_gap("the cluster was upgraded or downgraded");
    }
  }

  /// A base is valid only while this process's newest base is the backup's.
  void discard_base() {
    base_job_ = {};
    new_base_.reset();
  }

  context& it_;
  const recorder_settings& settings_;
  recorder_status& status_;
  const std::stop_token finish_;
  const std::stop_token stop_;
  const std::uint64_t id_ = draw_seed();
  backup_files files_;
  std::unique_ptr<change_source> source_;
  bool reopen_source_ = true;

  /// The end of the backup. Must be read again unless `loaded_`.
  troupepb::SegmentHeader last_;
  bool loaded_ = false;
  troupepb::BackupClock clock_;
  /// The state of `last_` was still current at this backup time; 0 if the backup is empty.
  std::int64_t complete_ms_ = 0;
  /// Whether the cluster's history continues `last_`.
  ChangesResponse::Outcome continuity_ = ChangesResponse::OK;
  /// Whether the next step should follow without a pause.
  bool behind_ = false;
  /// Whether the step has stored every write that preceded it.
  bool caught_up_ = false;
  /// Whether the step has found that the backup belongs to the cluster.
  bool may_write_ = false;
  bool finishing_ = false;
  bool has_stored_ = false;
  /// Whether the backup has caught up since the last failure.
  bool healthy_ = false;
  /// Whether another writer has added a segment, and whether that was logged.
  bool yielding_ = false;
  bool standing_by_ = false;
  steady_clock::time_point idle_mark_due_;
  steady_clock::time_point report_due_;
  std::chrono::milliseconds read_duration_{0};

  /// Uploaded, but not yet named by a segment.
  std::optional<BackupBase> new_base_;
  /// Whether the backup has yet to catch up after its newest base.
  bool base_is_fresh_ = false;
  bool base_failed_ = false;
  int base_backoff_ = 1;
  steady_clock::time_point base_due_;
  background_job<BackupBase> base_job_;

  retention_keeper retention_;
};

} // namespace

bool record_backup(context& it, const recorder_settings& settings, recorder_status& status,
                   std::stop_token finish, std::stop_token stop) {
  return backup_recorder{it, settings, status, std::move(finish), std::move(stop)}.run();
}

} // namespace troupe::ctl
