#include "storage/etcd/import.hpp"

#include "messages/feature_level.hpp"
#include "storage/backup/backup_format.hpp"
#include "storage/etcd/import_check.hpp"
#include "storage/etcd/import_plan.hpp"
#include "storage/etcd/migration_fence.hpp"
#include "storage/etcd/plain_records.hpp"
#include "storage/mvcc/event_sequence.hpp"
#include "storage/mvcc/lease_key.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

namespace troupe::etcd {

namespace {

using storage::family;

/// Reports what the file holds that is not imported, and refuses a CORRUPT alarm.
void inspect_source(const database& from, const import_options& options, import_report& report) {
  for (auto& name : from.pages().bucket_names())
    if (std::ranges::find(bucket::all, name) == std::end(bucket::all))
      report.unknown_buckets.push_back(std::move(name));
  report.cluster_version = from.find(bucket::cluster, cluster_version_key).value_or("");
  std::vector<std::uint64_t> corrupt;
  for (auto records = from.pages().open(bucket::alarm); records.next();) {
    const auto alarm = decode_alarm(records.key());
    if (!alarm)
      from.file().fail_damaged("cannot decode an alarm");
    if (alarm->type == alarm_record::corrupt)
      corrupt.push_back(alarm->member.value);
    report.alarms.push_back(*alarm);
  }
  if (is_migration_fence(corrupt))
    std::erase_if(report.alarms, [](const auto& one) { return one.type == alarm_record::corrupt; });
  else if (!options.ignore_corrupt_alarm)
    throw storage::storage_error{
      errc::data_damaged,
      from.file().path()
        + " has a CORRUPT alarm: the etcd members disagreed about their data; use a member that "
          "is known to be good, and pass --ignore-corrupt-alarm"};
}

/// Writes the records of the file into the engine, in batches.
class store_filler {
public:
  store_filler(const import_plan& plan, storage::engine& to, std::size_t batch_bytes,
               import_report& report)
      : plan_(plan), compacted_(plan.from.compacted()), to_(to), batch_bytes_(batch_bytes),
        report_(report), batch_(to.make_batch()), sequence_(compacted_, compacted_) {}

  /// @returns `state_digest::keys` of the new store.
  std::uint64_t run(const progress_callback& on_progress) {
    progress_meter meter{on_progress, phase::write, plan_.from.pages().bytes()};
    convert_plain_records(
      plan_.from,
      [this](family where, std::string_view key, std::string_view value) {
        put(where, key, value);
        write_if_full();
      },
      report_);
    database::key_cursor records{plan_.from, meter};
    for (key_record record; records.next(record);) {
      add(record);
      write_if_full();
    }
    if (plan_.keeps_history && !sequence_.complete_through(plan_.index.revision()))
      fail_gap();
    to_.write(*batch_);
    report_.content_digest = encode_number(static_cast<std::uint64_t>(report_.revision))
                             + encode_number(static_cast<std::uint64_t>(compacted_))
                             + encode_number(content_.records);
    meter.finish();
    return content_.keys;
  }

private:
  /// A put of the current revision.
  struct open_put {
    revision at;
    mvcc::event_record::type kind;
    std::string version;
  };

  void add(const key_record& record) {
    const auto& kv = record.kv;
    if (record.kind != key_record::type::marker && record.at.main > compacted_)
      ++report_.changes;
    if (plan_.is_version(record)) {
      encode_put(kv, version_);
      batch_->put_version(kv.key, record.at.main, version_);
      content_.put(family::data, kv.key, version_);
      if (plan_.index.is_live(record))
        add_live_key(kv);
    }
    if (plan_.is_event(record))
      add_event(record);
    else if (plan_.keeps_history && record.kind == key_record::type::marker
             && record.at.main > compacted_)
      skip_to(record.at.main);
  }

  /// Only an export of Troupe has a marker above the floor.
  void skip_to(std::int64_t resumed) {
    if (resumed < sequence_.expected())
      fail_gap();
    skipped_.add({sequence_.expected() - 1, resumed});
    put(family::meta, mvcc::skipped_key, skipped_.encode());
    sequence_ = {resumed + 1, compacted_};
  }

  void add_live_key(const mvcc::key_value_view& kv) {
    content_.replace(0, mvcc::hash_of(kv));
    if (plan_.has_lease(kv.lease))
      put(family::lease, mvcc::attachment_key(kv.lease, kv.key), {});
    else if (kv.lease != lease_id{})
      ++report_.keys_without_lease;
  }

  void add_event(const key_record& record) {
    const auto key = record.kv.key;
    auto at = record.at;
    // etcd's compaction leaves gaps in the sub-revisions of the compaction revision itself.
    if (at.main == compacted_)
      at.sub = events_at_floor_++;
    if (!sequence_.accept(at))
      fail_gap();
    if (std::exchange(open_revision_, at.main) != at.main)
      open_puts_.clear();
    // `data` has one version per key and revision; an earlier one moves into its event.
    if (const auto earlier = open_puts_.find(key); earlier != open_puts_.end()) {
      put_event(earlier->second.at, {earlier->second.kind, key, earlier->second.version});
      open_puts_.erase(earlier);
    }
    const auto kind = event_type(record);
    put_event(at, {kind, key, {}});
    if (record.kind == key_record::type::deletion)
      batch_->erase_version(key, at.main);
    else if (!plan_.index.is_live(record))
      open_puts_.emplace(key, open_put{at, kind, version_});
  }

  mvcc::event_record::type event_type(const key_record& record) const {
    using type = mvcc::event_record::type;
    const bool deletion = record.kind == key_record::type::deletion;
    // At the compaction revision the key's previous record may be gone.
    const bool existed = record.at.main == compacted_ ? deletion || record.kv.version > 1
                                                      : plan_.index.follows_put(record);
    if (!deletion)
      return existed ? type::update : type::create;
    if (!existed)
      fail_history("revision " + std::to_string(record.at.main)
                   + " deletes a key that does not exist");
    return type::deletion;
  }

  void put_event(revision at, const mvcc::event_record& event) {
    mvcc::encode_event(event, event_);
    put(family::events, mvcc::event_key{at}.view(), event_);
  }

  void put(family where, std::string_view key, std::string_view value) {
    batch_->put(where, key, value);
    content_.put(where, key, value);
  }

  void write_if_full() {
    if (batch_->bytes() < batch_bytes_)
      return;
    to_.write(*batch_);
    batch_->clear();
  }

  [[noreturn]] void fail_gap() const {
    fail_history("the history has a gap at or just before revision "
                 + std::to_string(sequence_.expected()));
  }

  [[noreturn]] void fail_history(const std::string& what) const {
    plan_.from.file().fail_damaged(what
                                   + "; use another member, or restore only the current keys with "
                                     "--bump-revision and --mark-compacted");
  }

  const import_plan& plan_;
  const std::int64_t compacted_;
  storage::engine& to_;
  const std::size_t batch_bytes_;
  import_report& report_;
  const std::unique_ptr<storage::write_batch> batch_;
  mvcc::event_sequence sequence_;
  mvcc::skipped_revisions skipped_;
  /// `records` is a chain over everything written.
  mvcc::state_digest content_;
  std::int64_t events_at_floor_ = 0;
  std::int64_t open_revision_ = 0;
  /// By key. Bounded by the size of one etcd transaction.
  std::map<std::string, open_put, std::less<>> open_puts_;
  std::string version_;
  std::string event_;
};

} // namespace

bool is_etcd_file(const std::string& path) {
  // A backup may contain a bbolt database as a value, where a meta page could be.
  const input_file file{path};
  std::string start;
  file.append(0, std::min<std::uint64_t>(file.size(), backup::magic.size()), start);
  return start != backup::magic && bbolt_reader::recognizes(file);
}

import_report import_database(const database& from, storage::engine& to,
                              const backup::restore_rules& rules, const import_options& options) {
  import_report report;
  inspect_source(from, options, report);
  from.check_pages(options.on_progress);
  const record_index index{from, INT64_MAX, options.on_progress};
  report.revision = index.revision();
  report.compacted = from.compacted();
  report.keys = index.live_keys();
  auto end = backup::plan_restore(to, {report.revision, report.compacted}, rules);
  const import_plan plan{from, index, report.leases, !rules.mark_compacted};
  end.digest = {.keys = store_filler{plan, to, rules.batch_bytes, report}.run(options.on_progress)};
  report.state = backup::finish_restore(to, end, auth_feature_level);
  check_import(plan, to.latest(), options.on_progress);
  return report;
}

} // namespace troupe::etcd
