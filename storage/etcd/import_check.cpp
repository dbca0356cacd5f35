#include "storage/etcd/import_check.hpp"

#include "storage/etcd/plain_records.hpp"
#include "storage/mvcc/digest.hpp"
#include "storage/mvcc/lease_key.hpp"
#include "storage/storage_error.hpp"

#include <algorithm>
#include <functional>

namespace troupe::etcd {

namespace {

using storage::family;

class import_checker {
public:
  // The file and the store each count for half of the progress.
  import_checker(const import_plan& plan, const storage::read_view& store,
                 const progress_callback& on_progress)
      : plan_(plan), store_(store),
        meter_(on_progress, phase::verify, 2 * plan.from.pages().bytes()),
        records_(plan.from, meter_) {}

  void run() {
    check_history();
    check_versions();
    check_plain_records();
    meter_.finish();
  }

private:
  void check_history() {
    key_record record;
    store_.visit(family::events, {}, std::nullopt,
                 [&](std::string_view key, std::string_view value) {
                   require(next_event(record), "the history");
                   check_event(record, mvcc::decode_event_key(key), mvcc::decode_event(value));
                   return true;
                 });
    require(!next_event(record), "the history");
  }

  /// Reads the file up to its next event, and adds up all records on the way.
  bool next_event(key_record& record) {
    while (records_.next(record)) {
      if (record.kind == key_record::type::put && plan_.index.is_live(record))
        add_live_key(record.kv);
      if (plan_.is_event(record))
        return true;
      if (plan_.is_version(record))
        versions_hash_ += mvcc::hash_of(record.kv);
    }
    return false;
  }

  void add_live_key(const mvcc::key_value_view& kv) {
    keys_hash_ += mvcc::hash_of(kv);
    if (plan_.has_lease(kv.lease))
      attachments_hash_ += std::hash<std::string_view>{}(mvcc::attachment_key(kv.lease, kv.key));
  }

  void check_event(const key_record& record, revision at, const mvcc::event_record& event) {
    const bool deletion = record.kind == key_record::type::deletion;
    require(at.main == record.at.main && event.key == record.kv.key
              && (at.sub == record.at.sub || at.main == plan_.from.compacted())
              && deletion == (event.kind == mvcc::event_record::type::deletion),
            "the history");
    if (deletion)
      return;
    const auto hash = mvcc::hash_of(record.kv);
    if (event.replaced.empty())
      versions_hash_ += hash;
    else
      require(hash == mvcc::hash_of_version(event.key, event.replaced), "a past version of a key");
  }

  void check_versions() {
    std::uint64_t live_hash = 0;
    std::uint64_t all_hash = 0;
    std::string previous;
    auto done = plan_.from.pages().bytes();
    store_.visit_all_versions(
      {}, std::nullopt, /*fill_cache=*/false,
      [&](std::string_view key, std::int64_t at, std::optional<std::string_view> version) {
        if (version) {
          mvcc::key_head head;
          mvcc::decode_head(*version, head);
          require(at == head.mod_revision || (at == 0 && is_compacted(head.mod_revision)),
                  "the revision of a version");
          const auto hash = mvcc::hash_of_version(key, *version);
          all_hash += hash;
          live_hash += key != previous ? hash : 0;
          meter_.update(done += key.size() + version->size());
        }
        previous = key;
        return true;
      });
    require(live_hash == keys_hash_, "the current keys");
    require(all_hash == versions_hash_, "a past version of a key");
  }

  bool is_compacted(std::int64_t at) const {
    return !plan_.keeps_history || at <= plan_.from.compacted();
  }

  void check_plain_records() {
    std::uint64_t expected = 0;
    std::string found;
    import_report unused;
    convert_plain_records(
      plan_.from,
      [&](family where, std::string_view key, std::string_view value) {
        require(store_.get(where, key, found) && found == value, "a lease, user or role");
        ++expected;
      },
      unused);
    std::uint64_t stored = 0;
    std::uint64_t hash = 0;
    for (const auto where : {family::lease, family::auth})
      store_.visit(where, {}, std::nullopt, [&](std::string_view key, std::string_view) {
        if (where == family::lease && mvcc::is_attachment(key))
          hash += std::hash<std::string_view>{}(key);
        else
          ++stored;
        return true;
      });
    require(stored == expected, "the number of leases, users and roles");
    require(hash == attachments_hash_, "the keys of the leases");
  }

  void require(bool equal, const char* what) const {
    if (!equal)
      throw storage::storage_error{
        errc::data_damaged, "the imported store differs from " + plan_.from.file().path() + " in "
                              + what + "; check the disk, and that the file is not being modified"};
  }

  const import_plan& plan_;
  const storage::read_view& store_;
  progress_meter meter_;
  database::key_cursor records_;
  // Of the file.
  std::uint64_t keys_hash_ = 0;
  std::uint64_t versions_hash_ = 0;
  std::uint64_t attachments_hash_ = 0;
};

} // namespace

void check_import(const import_plan& plan, const storage::read_view& store,
                  const progress_callback& on_progress) {
  import_checker{plan, store, on_progress}.run();
}

} // namespace troupe::etcd
