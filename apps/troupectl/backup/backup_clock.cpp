#include "apps/troupectl/backup/backup_clock.hpp"

#include "actors/node/data/seed.hpp"
#include "apps/troupectl/command_line/time_text.hpp"

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <fstream>
#include <ranges>

namespace troupe::ctl {

namespace {

/// Backup time follows a smaller step.
constexpr std::int64_t min_step_ms = 50;
/// Bounds each header. The times of a dropped period can no longer be selected.
constexpr int max_clock_periods = 32;

std::int64_t newest_offset_ms(const troupepb::BackupClock& clock) {
  return clock.periods().empty() ? 0 : clock.periods().rbegin()->offset_ms();
}

void record_step(troupepb::BackupClock& clock, std::int64_t time_ms, std::int64_t offset_ms) {
  auto& periods = *clock.mutable_periods();
  if (periods.empty())
    periods.Add();
  for (int kept = 1; kept <= periods.size(); ++kept)
    if (std::abs(periods[kept - 1].offset_ms() - offset_ms) <= min_step_ms)
      return periods.DeleteSubrange(kept, periods.size() - kept);
  auto& added = *periods.Add();
  added.set_from_ms(time_ms);
  added.set_offset_ms(offset_ms);
  added.set_measured_from_ms(clock.measured_from_ms());
  if (periods.size() > max_clock_periods)
    periods.DeleteSubrange(0, 1);
}

std::string read_boot_id() {
  std::string id;
  std::ifstream{"/proc/sys/kernel/random/boot_id"} >> id;
  return id.empty() ? std::to_string(draw_seed()) : id;
}

} // namespace

std::int64_t uptime_ms() {
  timespec now{};
  ::clock_gettime(CLOCK_BOOTTIME, &now);
  return now.tv_sec * 1000 + now.tv_nsec / 1'000'000;
}

clock_reading read_clocks() {
  static const auto boot_id = read_boot_id();
  for (;;) {
    clock_reading now{.boot_id = boot_id};
    now.uptime_ms = uptime_ms();
    now.wall_ms = wall_clock_ms();
    // A preemption between the two reads would look like a step.
    if (uptime_ms() - now.uptime_ms < min_step_ms / 5)
      return now;
  }
}

std::int64_t update_clock(troupepb::BackupClock& clock, std::int64_t last_ms,
                          const clock_reading& now) {
  const auto by_wall_ms = now.wall_ms - newest_offset_ms(clock);
  auto time_ms = clock.boot_ms() + now.uptime_ms;
  if (clock.boot_id() != now.boot_id || time_ms < last_ms - min_step_ms) {
    time_ms = std::max(by_wall_ms, last_ms);
    clock.set_boot_id(now.boot_id);
    if (last_ms > 0) {
      clock.set_unmeasured_ms(clock.unmeasured_ms() + time_ms - last_ms);
      clock.set_measured_from_ms(time_ms);
    }
  }
  const auto step_ms = std::abs(by_wall_ms - time_ms) > min_step_ms ? by_wall_ms - time_ms : 0;
  if (step_ms != 0)
    record_step(clock, time_ms, now.wall_ms - time_ms);
  clock.set_boot_ms(now.wall_ms - newest_offset_ms(clock) - now.uptime_ms);
  return step_ms;
}

void trim_clock(troupepb::BackupClock& clock, std::int64_t oldest_ms) {
  while (clock.periods_size() > 1 && clock.periods(1).from_ms() <= oldest_ms)
    clock.mutable_periods()->DeleteSubrange(0, 1);
}

std::int64_t wall_time_at(const troupepb::BackupClock& clock, std::int64_t time_ms) {
  std::int64_t offset_ms = clock.periods().empty() ? 0 : clock.periods(0).offset_ms();
  for (const auto& period : clock.periods())
    if (period.from_ms() <= time_ms)
      offset_ms = period.offset_ms();
  return time_ms + offset_ms;
}

std::vector<std::int64_t> backup_times_of(const troupepb::BackupClock& clock,
                                          std::int64_t wall_ms) {
  if (clock.periods().empty())
    return {wall_ms};
  std::vector<std::int64_t> times;
  std::int64_t end_ms = INT64_MAX;
  for (const auto& period : std::views::reverse(clock.periods())) {
    const auto time_ms = wall_ms - period.offset_ms();
    if (time_ms >= period.measured_from_ms() && time_ms < end_ms)
      times.push_back(time_ms);
    end_ms = period.from_ms();
  }
  return times;
}

} // namespace troupe::ctl
