#include "apps/troupectl/backup/retention_keeper.hpp"

#include "actors/runtime/log/log.hpp"
#include "apps/troupectl/backup/backup_expiry.hpp"

#include <algorithm>

namespace troupe::ctl {

bool retention_keeper::is_due() const {
  return !expiry_job_.is_pending() && std::chrono::steady_clock::now() >= due_;
}

void retention_keeper::start(const troupepb::SegmentHeader& last,
                             const troupepb::BackupClock& clock, std::int64_t now_ms) {
  constexpr int expiry_intervals = 60;
  const auto keep = settings_.keep.value_or(stored_retention(last, now_ms));
  due_ = std::chrono::steady_clock::now() + std::min(expiry_intervals * settings_.interval, keep);
  expiry_job_ = background_job<expiry_result>{
    [this, last, keep, now_ms, unmeasured_ms = clock.unmeasured_ms()](std::stop_token stop) {
      auto files = settings_.open_files(stop);
      const auto catalog = read_catalog(files);
      if (catalog.spans.empty() || catalog.tail.header.base().span() != last.base().span())
        return expiry_result{last.oldest_base()};
      const auto& oldest = oldest_kept_base(catalog, now_ms - keep.count(), unmeasured_ms);
      return expiry_result{oldest, expire_before(files, catalog, oldest)};
    }};
  if (!merge_job_.is_pending())
    merge_job_ = background_job<void>{
      [this](std::stop_token stop) { settings_.open_files(stop).merge_segments(); }};
}

bool retention_keeper::collect() {
  const auto succeeds = [this](std::string_view message, const auto& take) {
    try {
      take();
      return true;
    } catch (const std::runtime_error& error) {
      ++status_.failures;
      log::warn(message, {{"error", error.what()}});
      return false;
    }
  };
  expiry_result result{oldest_base_};
  if (merge_job_.is_done())
    merge_failed_ = !succeeds("failed to merge segments; retrying", [this] { merge_job_.take(); });
  if (expiry_job_.is_done())
    expiry_failed_ =
      !succeeds("failed to remove expired files; retrying", [&] { result = take_expiry(); });
  status_.expiry_failing = merge_failed_ || expiry_failed_;
  oldest_base_ = result.oldest;
  if (result.removed.bases + result.removed.segments > 0)
    log::info("removed expired files", {{"bases", result.removed.bases},
                                        {"segments", result.removed.segments},
                                        {"oldest-timeline", oldest_base_.timeline()},
                                        {"oldest-revision", oldest_base_.first_revision()}});
  return result.removed.bases > 0;
}

void retention_keeper::discard() {
  expiry_job_ = {};
  oldest_base_.Clear();
}

retention_keeper::expiry_result retention_keeper::take_expiry() try {
  return expiry_job_.take();
} catch (const backup_damaged&) {
  // Each pass would download the damaged base again.
  due_ = std::chrono::steady_clock::now()
         + std::min<std::chrono::milliseconds>(settings_.base_interval, std::chrono::hours{1});
  throw;
}

} // namespace troupe::ctl
