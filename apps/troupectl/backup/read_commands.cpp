// `troupectl backup list`, `verify`, `restore` and `export`.

#include "actors/runtime/text/count_text.hpp"
#include "apps/troupectl/backup/commands.hpp"
#include "apps/troupectl/backup/restore_records.hpp"
#include "apps/troupectl/backup/scratch_store.hpp"
#include "apps/troupectl/backup/time_selection.hpp"
#include "apps/troupectl/command_line/time_text.hpp"
#include "apps/troupectl/encryption/key_flags.hpp"
#include "apps/troupectl/etcdctl/snapshot_convert.hpp"
#include "apps/troupectl/system/interrupt.hpp"
#include "apps/troupectl/system/output_path.hpp"
#include "apps/troupectl/text/go_text.hpp"

#include <algorithm>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <ostream>
#include <set>

namespace troupe::ctl {

const std::string& backup_location(const context& it, const std::string& flag_name) {
  // The error does not quote the argument, which may be a URL with a password.
  if (!it.arguments.empty() || it.flags().text(flag_name).empty())
    refuse_usage(fmt::format("expected --{0}=DIRECTORY or --{0}=s3://BUCKET/PREFIX, and no "
                             "arguments; quote a value that contains spaces",
                             flag_name));
  return it.flags().text(flag_name);
}

std::chrono::milliseconds period_flag(const context& it, std::string_view name) {
  const auto& text = it.flags().text(name);
  const auto period = parse_period(text);
  if (!period || period->count() == 0)
    refuse_usage(fmt::format("--{} must be a positive duration such as 30s, 6h or 7d, not {}", name,
                             go::quote(text)));
  return *period;
}

namespace {

const std::vector<flag> backup_read_flags{
  {"from", flag_kind::text, "", "Location of the backup: a directory or s3://BUCKET/PREFIX"},
};

const std::vector<flag> backup_verify_flags{backup_read_flags.front(), identity_flag};

std::span<const flag> backup_restore_flags() {
  static const auto all = [] {
    std::vector<flag> flags{
      backup_read_flags.front(),
      identity_flag,
      {"accept-nearby", flag_kind::boolean, "false",
       "With --time: restore the nearest earlier moment if the backup lacks that time"},
      {"segment", flag_kind::count, "0",
       "Moment to restore, as printed by the first member's restore"},
      as_is_flag,
      {"revision", flag_kind::integer, "0", "Revision to restore (default: the newest)"},
      {"time", flag_kind::text, "",
       "Time to restore: '10m ago', RFC 3339, or local '[DATE] 14:05'"},
      {"timeline", flag_kind::count, "0", "Timeline to restore, as shown by 'backup list'"}};
    flags.insert(flags.end(), snapshot_restore_flags.begin(), snapshot_restore_flags.end());
    std::ranges::find(flags, "skip-hash-check", &flag::name)->help =
      "Accepted as by 'snapshot restore'; checksums are always verified";
    std::ranges::sort(flags, {}, &flag::name);
    return flags;
  }();
  return all;
}

std::span<const flag> backup_export_flags() {
  static const auto all = [] {
    std::vector<flag> flags{drop_v2_flag};
    for (const auto* name :
         {"accept-nearby", "from", "identity", "revision", "segment", "time", "timeline"})
      flags.push_back(*std::ranges::find(backup_restore_flags(), name, &flag::name));
    flags.push_back({"to", flag_kind::text, "", "Path to the new snapshot file"});
    return flags;
  }();
  return all;
}

/// Runs `work` on the backup of --from, until a signal arrives.
int with_backup(context& it, const std::function<void(backup_restorer&, restore_progress&)>& work) {
  restore_progress shown(it);
  interrupt_on_hangup();
  const interrupt on_signal([&] { shown.cancel(); });
  try {
    backup_restorer from{it, shown, backup_location(it, "from")};
    work(from, shown);
    return exit_success;
  } catch (...) {
    if (shown.canceled())
      throw command_failed(exit_interrupted, "interrupted; nothing was changed");
    rethrow_restore_error();
  }
}

using pause_list = std::vector<troupepb::BackupPause>;

std::string span_json(const backup_catalog& catalog, const backup_span& span,
                      const pause_list& pauses) {
  std::vector<std::string> objects;
  for (const auto& pause : pauses)
    objects.push_back(fmt::format(
      R"({{"from_revision":{},"until_revision":{},"from_time":"{}","until_time":"{}"}})",
      pause.from_revision(), pause.until_revision(), catalog.wall_text(pause.from_ms()),
      catalog.wall_text(pause.until_ms())));
  const auto& first = span.bases.front();
  return fmt::format(
    R"({{"timeline":{},"cluster_id":"{:x}","first_revision":{},"last_revision":{},)"
    R"("first_time":"{}","last_time":"{}","bases":{},"pauses":[{}]}})",
    span.timeline(), span.end.position().cluster_id(), first.first_revision(),
    span.end.position().revision(), catalog.wall_text(first.first_time_ms()),
    catalog.wall_text(span.end.time_ms()), span.bases.size(), fmt::join(objects, ","));
}

std::string span_lines(const backup_catalog& catalog, const backup_span& span,
                       const pause_list& pauses) {
  auto text = fmt::format("{}, cluster {:x}, {}", span_text(catalog, span),
                          span.end.position().cluster_id(), count_text(span.bases.size(), "base"));
  for (const auto& pause : pauses)
    text += fmt::format("\n  pause: revisions {} to {}, {} to {}", pause.from_revision(),
                        pause.until_revision(), catalog.wall_text(pause.from_ms()),
                        catalog.wall_text(pause.until_ms()));
  return text;
}

void list_spans(context& it, backup_restorer& from, bool json) {
  const auto& catalog = from.catalog();
  auto damage = catalog.damage;
  pause_list pauses;
  try {
    pauses = read_pauses(from.files(), catalog);
  } catch (const backup_damaged& error) {
    damage.emplace_back(error.what());
  }
  for (const auto& span : catalog.spans) {
    auto own = pauses;
    std::erase_if(own, [&](const auto& pause) {
      return pause.first_segment() < span.bases.front().first_segment()
             || pause.first_segment() > span.end.number();
    });
    it.out << (json ? span_json(catalog, span, own) : span_lines(catalog, span, own)) << '\n';
  }
  if (!damage.empty())
    from.fail(damage.front(), {});
}

/// Restores one base with the changes up to the next one.
void verify_base(context& it, backup_restorer& from, const restore_progress& shown,
                 const backup_span& span, std::size_t index) {
  const auto& base = span.bases[index];
  backup_moment moment{{base}, span.end, span.end.position().revision()};
  if (index + 1 < span.bases.size()) {
    moment.end.set_number(span.bases[index + 1].first_segment());
    moment.revision = span.bases[index + 1].first_revision();
  }
  const auto hashes_before = from.matched_hashes();
  scratch_store{from, moment}.check_keys(shown);
  it.out << fmt::format("Verified timeline {}, revisions {} to {}; ", base.timeline(),
                        base.first_revision(), moment.revision)
         << (base.complete()
               ? fmt::format("hashes matched: {}\n", from.matched_hashes() - hashes_before)
               : "the cluster provided no hashes\n")
         << std::flush;
}

void verify_backup(context& it, backup_restorer& from, const restore_progress& shown) {
  std::set<std::string> checked;
  bool damaged = false;
  const auto check = [&](const std::function<void()>& work, const std::function<bool()>& is_kept) {
    try {
      work();
    } catch (const backup_damaged& error) {
      // A running writer may have removed expired files meanwhile.
      if (is_kept()) {
        damaged = true;
        it.err << it.for_err(error.what()) << '\n';
      }
    }
  };
  auto& files = from.files();
  for (const auto& span : from.catalog().spans) {
    for (std::size_t index = 0; index < span.bases.size(); ++index) {
      const auto& base = span.bases[index];
      checked.insert(base.file());
      check([&] { verify_base(it, from, shown, span, index); },
            [&] {
              const auto now = read_catalog(files);
              return now.spans.empty() || !now.damage.empty()
                     || now.spans.front().bases.front().first_segment() <= base.first_segment();
            });
    }
  }
  for (const auto& name : files.bases_and_markers())
    if (!checked.contains(name))
      check([&] { files.check(name); }, [&] { return files.exists(name); });
  for (const auto& damage : from.catalog().damage)
    it.err << it.for_err(damage) << '\n';
  if (damaged || !from.catalog().damage.empty())
    from.fail("the backup is damaged", {});
  it.out << "The backup is intact\n";
}

moment_query restore_query_of(const flag_values& flags) {
  require_usage(!flags.given("revision") || !flags.given("time"),
                "set only one of --revision and --time");
  require_usage(!flags.given("segment") || (!flags.given("revision") && !flags.given("time")),
                "--segment cannot be used with --revision or --time");
  require_usage(!flags.boolean("accept-nearby") || flags.given("time"),
                "--accept-nearby requires --time");
  moment_query query{.timeline = flags.count("timeline"),
                     .accept_nearby = flags.boolean("accept-nearby")};
  if (flags.given("segment"))
    query.segment = flags.count("segment");
  if (flags.given("revision"))
    query.revision = flags.integer("revision");
  if (flags.given("time"))
    query.time_ms = parse_time(flags.text("time"), wall_clock_ms());
  return query;
}

/// Returns flags that select the same state later, when the backup has grown.
std::string repeatable_flags(const backup_moment& moment) {
  return moment.by_revision && moment.revision < moment.end.position().revision()
           ? fmt::format("--timeline={} --revision={}", moment.end.base().timeline(),
                         moment.revision)
           : fmt::format("--segment={}", moment.end.number());
}

/// The restore is complete, so a failure is only a warning.
void record_restore(context& it, backup_files& files, std::uint64_t cluster) try {
  write_restore_marker(files, cluster);
} catch (const command_failed& error) {
  it.err << fmt::format("Warning: {}. The restore is complete, but to continue this backup, "
                        "'backup run' needs --accept-cluster={:x}\n",
                        it.for_err(error.what()), cluster);
}

void warn_of_earlier_timelines(context& it, const backup_catalog& catalog, std::uint64_t timeline) {
  if (catalog.spans.front().timeline() == timeline)
    return;
  it.err
    << "Warning: this passes over an earlier history of the cluster, which --timeline selects:\n";
  for (const auto& span : catalog.spans)
    if (span.timeline() != timeline)
      it.err << "  " << span_text(catalog, span) << '\n';
}

/// Finds the moment, and describes it on `out`.
backup_moment announce_moment(context& it, std::ostream& out, backup_restorer& from,
                              const moment_query& query) {
  if (query.time_ms)
    out << "Understood --time as " << time_text(*query.time_ms) << '\n';
  auto moment = from.find(query);
  out << "Restoring " << moment_text(from.catalog(), moment) << '\n' << std::flush;
  if (!query.revision && !query.time_ms && !query.segment && query.timeline == 0)
    warn_of_earlier_timelines(it, from.catalog(), moment.end.base().timeline());
  return moment;
}

void warn_of_partial_base(context& it, const backup_moment& moment, std::int64_t base_revision) {
  if (!moment.end.base().complete())
    it.err << "Warning: the cluster had no change feed, so users and roles are those of revision "
           << base_revision << ", and etcd's v2 keys are missing\n";
}

void restore_member(context& it, backup_restorer& from, const moment_query& query,
                    const restore_order& order) {
  const auto moment = announce_moment(it, it.out, from, query);
  auto made = from.restore(moment, order);
  record_restore(it, from.files(), made.identity.cluster.value);
  it.out << "Restored to " << it.for_out(order.data_dir) << '\n';
  made.imported.reset(); // it describes only the base
  print_restored(it, made);
  print_recovery(it, order);
  if (order.initial_cluster.size() > 1)
    it.out << "Restore the other members with " << repeatable_flags(moment)
           << "\nThese flags replace --time and --revision.\n";
  warn_of_partial_base(it, moment, made.from.revision);
  warn_of_single_member(it, order, made);
}

int backup_list(context& it) {
  const bool json = it.json_lines();
  return with_backup(it,
                     [&](backup_restorer& from, restore_progress&) { list_spans(it, from, json); });
}

int backup_verify(context& it) {
  return with_backup(
    it, [&](backup_restorer& from, restore_progress& shown) { verify_backup(it, from, shown); });
}

int backup_restore(context& it) try {
  backup_location(it, "from");
  const auto query = restore_query_of(it.flags());
  auto order = restore_order_of(it);
  order.recovery = recovery_of(it);
  check_restore_order(order);
  return with_backup(
    it, [&](backup_restorer& from, restore_progress&) { restore_member(it, from, query, order); });
} catch (...) {
  rethrow_restore_error();
}

int backup_export(context& it) {
  const auto& path = it.flags().text("to");
  const auto query = restore_query_of(it.flags());
  auto& notes = it.json_lines() ? it.err : it.out;
  require_usage(!path.empty() && !is_s3_location(path),
                "expected --to=FILE, the path to the new snapshot");
  refuse_member_files(path);
  return with_backup(it, [&](backup_restorer& from, restore_progress& shown) {
    // Reports an unusable path before the long replay.
    static_cast<void>(etcd::staged_file{path});
    const auto moment = announce_moment(it, notes, from, query);
    auto saved = temporary_file::unnamed(scratch_directory());
    scratch_store{from, moment}.save(saved, shown);
    const auto report =
      etcd::export_snapshot(saved.path(), path,
                            {.on_progress = std::bind_front(&restore_progress::update, &shown),
                             .drop_v2 = it.flags().boolean("drop-v2")});
    shown.hide();
    print_conversion(it, report, path);
    constexpr std::int64_t margin = 1'000'000'000;
    const auto later = from.catalog().tail.header.highest_revision() - moment.revision;
    notes << "For Kubernetes, add --bump-revision=" << later + margin << " --mark-compacted\n"
          << "If etcd's tool lacks these flags, restart all of Kubernetes' components instead.\n";
    warn_of_partial_base(it, moment, moment.bases.back().position().revision());
  });
}

} // namespace

command backup_list_command() {
  return {"backup list",
          "--from <location>",
          "Lists the restorable spans of a backup, and their pauses",
          backup_list,
          backup_read_flags,
          "backup list --from=/var/backups/troupe\n"
          "backup list --from=s3://backups/prod -o json",
          "Reads only a few files; 'backup verify' reads all."};
}

command backup_verify_command() {
  return {
    "backup verify",
    "--from <location>",
    "Checks a backup by restoring it to a temporary directory",
    backup_verify,
    backup_verify_flags,
    "backup verify --from=/var/backups/troupe",
    "Restores each base with its changes in $TMPDIR, or /var/tmp, and compares the keys with the\n"
    "hashes that were recorded from the cluster."};
}

command backup_restore_command() {
  return {
    "backup restore",
    "--from <location> [options]",
    "Makes a data directory from any revision or time in a backup",
    backup_restore,
    backup_restore_flags(),
    "backup restore --from=/var/backups/troupe --data-dir=/var/lib/troupe\n"
    "backup restore --from=/var/backups/troupe --revision=1200 --data-dir=/var/lib/troupe\n"
    "backup restore --from=s3://backups/prod --time=14:05 --data-dir=/var/lib/troupe",
    "The directory belongs to a member of a new cluster, as after 'snapshot restore'. Restore\n"
    "every member to the same moment: the first restore prints the flags for the others."};
}

command backup_export_command() {
  return {"backup export",
          "--from <location> --to <file> [options]",
          "Writes any revision or time in a backup as a snapshot for etcd",
          backup_export,
          backup_export_flags(),
          "backup export --from=/var/backups/troupe --to=etcd.db\n"
          "backup export --from=s3://backups/prod --time=14:05 --to=etcd.db",
          "Needs no server. The snapshot is that of 'snapshot convert', and its file must not "
          "exist yet.\n"
          "The moment is restored in $TMPDIR, or /var/tmp, which needs room for twice the store."};
}

} // namespace troupe::ctl
