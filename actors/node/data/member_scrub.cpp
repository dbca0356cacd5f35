#include "actors/node/data/member_scrub.hpp"

#include "actors/node/data/data_directory.hpp"
#include "actors/runtime/log/log.hpp"
#include "storage/fs/whole_file.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <iterator>
#include <sstream>
#include <utility>

namespace troupe {

namespace {

constexpr const char* scrub_name = "scrub";
constexpr const char* scrub_format = "troupe-scrub-1";

auto file_lister(const storage::rocksdb_engine& engine, std::string log_path) {
  return [&engine, log_path = std::move(log_path)] {
    auto files = engine.stored_files();
    std::ranges::move(storage::segment_files(log_path), std::back_inserter(files));
    return files;
  };
}

} // namespace

storage::scrub_progress read_scrub(storage::file_system& files, const std::string& data_dir) try {
  std::istringstream lines{storage::read_checked_file(files, data_dir, scrub_name).value_or("")};
  lines.imbue(std::locale::classic());
  storage::scrub_progress progress;
  std::string text;
  if (!(lines >> text >> progress.started >> progress.finished) || text != scrub_format)
    return {};
  std::getline(lines.ignore(), progress.position);
  while (std::getline(lines, text))
    progress.damaged.insert(text);
  return progress;
} catch (const storage::storage_error&) {
  return {};
}

void forget_scrub(storage::file_system& files, const std::string& data_dir) {
  storage::remove_whole_file(files, data_dir, scrub_name);
}

member_scrub::member_scrub(storage::file_system& files, std::string data_dir,
                           storage::rocksdb_engine& engine, std::chrono::seconds period,
                           metrics::maintenance_counters& counters)
    : files_(files), data_dir_(std::move(data_dir)), engine_(engine), counters_(counters),
      scrubber_(file_lister(engine, data_directory::existing(files, data_dir_).log_path()),
                (period.count() > 0 ? period : std::chrono::days{1}).count(),
                read_scrub(files, data_dir_)) {
  publish();
}

bool member_scrub::step(std::int64_t unix_seconds) try {
  take_read_failure(unix_seconds);
  const auto before = scrubber_.progress();
  for (const auto& error : scrubber_.step(unix_seconds)) {
    counters_.damage_found.add();
    log::error("found a damaged file; check the disk. A member with peers replaces a damaged store "
               "by itself. For a lone member, see `troupectl salvage --help`",
               {{"error", error}});
  }
  for (const auto& error : scrubber_.take_skipped())
    log::error("the scrub cannot read a file, and skips it in this pass", {{"error", error}});
  if (scrubber_.damaged_store_files() > 0)
    unlocated_since_.reset();
  publish();
  const auto& now = scrubber_.progress();
  if (now != before)
    storage::write_checked_file(files_, data_dir_, scrub_name,
                                fmt::format("{} {} {}\n{}\n{}", scrub_format, now.started,
                                            now.finished, now.position,
                                            fmt::join(now.damaged, "\n")));
  return now.finished != before.finished;
} catch (const storage::storage_error& failure) {
  log::warn("failed to continue the scrub", {{"error", failure.what()}});
  return false;
}

bool member_scrub::is_store_damaged() const {
  const auto& progress = scrubber_.progress();
  return scrubber_.damaged_store_files() > 0
         || (unlocated_since_ && *unlocated_since_ <= progress.started && !scrubber_.is_in_pass());
}

void member_scrub::take_read_failure(std::int64_t now) {
  constexpr std::int64_t log_interval_seconds = 60;
  auto error = engine_.take_damage();
  if (!error)
    return;
  if (now - logged_at_ >= log_interval_seconds || now < logged_at_) {
    logged_at_ = now;
    log::error("failed to read the store; verifying its files", {{"error", *error}});
  }
  // An I/O error may be transient, so it counts only if the scrub meets it too.
  if (!unlocated_since_ && error->contains("Corruption: "))
    unlocated_since_ = now;
  scrubber_.request_pass(std::move(*error));
}

void member_scrub::publish() {
  const auto& progress = scrubber_.progress();
  const auto of_store = scrubber_.damaged_store_files();
  counters_.last_scrub.set(progress.finished);
  counters_.damaged_store_files.set(std::max<std::int64_t>(of_store, unlocated_since_ ? 1 : 0));
  counters_.damaged_log_files.set(std::ssize(progress.damaged) - of_store);
}

} // namespace troupe
