#include "apps/troupectl/backup/backup_restorer.hpp"

#include "apps/troupectl/backup/backup_clock.hpp"
#include "apps/troupectl/backup/discarded_history.hpp"
#include "apps/troupectl/backup/time_selection.hpp"
#include "apps/troupectl/encryption/key_flags.hpp"
#include "storage/changes/replayer.hpp"
#include "storage/etcd/schema.hpp"
#include "storage/fs/temporary_file.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <boost/algorithm/string/replace.hpp>
#include <fmt/format.h>
#include <ostream>
#include <ranges>

namespace troupe::ctl {

backup_restorer::backup_restorer(context& it, restore_progress& shown, const std::string& location)
    : it_(it), shown_(shown),
      files_(
        location, [&shown] { return shown.canceled(); }, keyring_of(it.flags())),
      catalog_(read_catalog(files_)) {
  if (catalog_.tail.number == 0)
    throw command_failed(exit_error, "there is no continuous backup at " + location);
}

backup_moment backup_restorer::find(const moment_query& query) try {
  auto moment = query.time_ms ? select_time(files_, catalog_, *query.time_ms, query.timeline,
                                            query.accept_nearby)
                              : find_moment(files_, find_span(catalog_, query), query);
  for (const auto& damage : catalog_.damage)
    warn(damage);
  if (moment.is_nearby)
    warn("the backup does not have the state at that time; using a nearby moment");
  return moment;
} catch (const backup_damaged& error) {
  auto failed = query;
  if (query.time_ms) {
    const auto times = backup_times_of(catalog_.tail.header.clock(), *query.time_ms);
    failed.time_ms = times.empty() ? 0 : times.front();
  }
  fail(error.what(), failed);
}

restored_directory backup_restorer::restore(const backup_moment& moment, restore_order order) try {
  for (auto base = moment.bases.rbegin();; ++base) {
    auto file = temporary_file::unnamed(std::filesystem::absolute(order.data_dir));
    try {
      std::uint64_t done = 0;
      files_.read_base(*base, [&](std::string_view bytes) {
        file.write(bytes);
        shown_.update("downloaded", done += bytes.size(), base->size_bytes());
      });
    } catch (const backup_damaged& error) {
      if (base + 1 == moment.bases.rend())
        throw;
      warn(fmt::format("{}; replaying from the base before it", error.what()));
      continue;
    }
    order.backup = file.path();
    const auto name = "backup file " + base->file();
    order.confirm_import = [&](const etcd::import_report& report) {
      if (std::ranges::contains(report.alarms, etcd::alarm_record::corrupt,
                                &etcd::alarm_record::type))
        warn(name
             + " has a CORRUPT alarm: the etcd members disagreed about their data. "
               "'backup restore' needs --ignore-corrupt-alarm for it");
    };
    order.replay = [&](changes::replayer& store, const auto&, auto&) {
      const auto last = replay(*base, moment, store);
      if (order.recovery)
        *order.recovery = describe_discarded(files_, catalog_, moment, last, store.store());
    };
    try {
      return run_restore(order, shown_);
    } catch (const storage::storage_error& error) {
      throw storage::storage_error{
        error.code(), boost::replace_first_copy(std::string{error.what()}, order.backup, name)};
    }
  }
} catch (const backup_damaged& error) {
  fail(error.what(), {.segment = moment.bases.back().first_segment()});
}

troupepb::BackupSegment backup_restorer::read_segment(const troupepb::BackupBase& base,
                                                      std::uint64_t number) {
  auto segment = files_.read_segment(number);
  if (segment.header().base().span() != base.span())
    throw backup_damaged(fmt::format("backup segment {} belongs to another backup", number));
  return segment;
}

std::uint64_t backup_restorer::replay(const troupepb::BackupBase& base, const backup_moment& moment,
                                      changes::replayer& store) {
  shown_.hide();
  progress line(it_, "revisions replayed");
  const auto first_revision = store.revision();
  auto number = base.replay_from();
  files_.read_ahead(number, moment.end.number());
  try {
    for (; number <= moment.end.number(); ++number) {
      auto segment = read_segment(base, number);
      for (auto& change : *segment.mutable_changes()) {
        if (change.revision() > moment.revision && store.revision() == moment.revision)
          return number;
        apply(base, change, store);
      }
      line.update(store.revision() - first_revision, moment.revision - first_revision);
    }
  } catch (const backup_damaged& error) {
    if (!moment.by_revision || store.revision() != moment.revision)
      throw;
    line.hide();
    warn(fmt::format("{}; the keys are complete, but changes to leases, users, roles and v2 keys "
                     "after the write of revision {} may be missing",
                     error.what(), moment.revision));
  } catch (const storage::storage_error& error) {
    if (error.code() != errc::data_damaged)
      throw;
    rejected_segment_ = number;
    throw backup_damaged(fmt::format("backup segment {}: {}", number, error.what()));
  }
  if (store.revision() != moment.revision) {
    rejected_segment_ = moment.end.number();
    throw backup_damaged(fmt::format("the changes end at revision {} instead of {}",
                                     store.revision(), moment.revision));
  }
  return std::min(number, moment.end.number());
}

void backup_restorer::apply(const troupepb::BackupBase& base, troupepb::Change& change,
                            changes::replayer& store) {
  if (!changes::is_after(change, base.position())) {
    if (base.complete() || !change.events().empty())
      return;
    // A polled lease can be newer than the base although its revision is older. Repeating all
    // lease changes in order is harmless.
    change.set_revision(store.revision());
    change.clear_keys_hash();
  }
  store.apply(change);
  matched_hashes_ += change.keys_hash() != 0 ? 1 : 0;
}

std::optional<troupepb::SegmentHeader>
backup_restorer::last_intact(const troupepb::BackupBase& base, std::uint64_t last) {
  std::optional<troupepb::SegmentHeader> intact;
  try {
    files_.check(base.file());
    files_.read_ahead(base.replay_from(), last);
    for (auto number = base.replay_from(); number <= last && number != rejected_segment_;
         ++number) {
      const auto header = files_.read_header(number);
      if (header.base().span() != base.span())
        break;
      if (number >= base.first_segment())
        intact = header;
    }
    return intact;
  } catch (const backup_damaged&) {
    return intact;
  }
}

void backup_restorer::fail(const std::string& damage, const moment_query& query) {
  shown_.hide();
  if (const auto now = read_catalog(files_); !now.spans.empty() && !catalog_.spans.empty()) {
    const auto& oldest = now.spans.front().bases.front();
    if (now.damage.empty() && starts_after(oldest, query)
        && oldest.first_segment() > catalog_.spans.front().bases.front().first_segment())
      throw backup_damaged("the moment expired while it was being read. The backup now starts with "
                           + span_text(now, now.spans.front()));
  }
  for (const auto& span : std::views::reverse(catalog_.spans)) {
    for (const auto& base : std::views::reverse(span.bases)) {
      if (starts_after(base, query) || (query.timeline != 0 && query.timeline < base.timeline()))
        continue;
      if (const auto end = last_intact(base, span.end.number()))
        throw backup_damaged(fmt::format(
          "{}; the last restorable revision is {} (timeline {}, --time={})", damage,
          end->position().revision(), base.timeline(), catalog_.wall_text(end->time_ms())));
    }
  }
  throw backup_damaged(damage + "; there is no restorable revision before it");
}

void backup_restorer::warn(const std::string& text) {
  shown_.hide();
  it_.err << "Warning: " << it_.for_err(text) << '\n';
}

} // namespace troupe::ctl
