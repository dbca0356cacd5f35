// Fuzzes the restore of a backup, and the replay of a continuous backup's changes. A storage_error
// is the only permitted failure. An input is a backup without its SHA-256, or else a series of
// changes, each after a byte with its length.

#include "messages/ensure.hpp"
#include "storage/changes/replayer.hpp"
#include "storage/engine/memory_engine.hpp"
#include "storage/mvcc/lease_key.hpp"
#include "test/fuzz/encoded_seeds.hpp"
#include "test/storage/backup_file.hpp"

#include <cstdint>
#include <google/protobuf/stubs/logging.h>

namespace {

using namespace troupe;

/// Three revisions of two keys, a lease, a compaction and plain records.
std::vector<troupepb::Change> sample_changes(std::uint32_t feature_level) {
  std::vector<troupepb::Change> changes(3);
  const auto add = [&](std::int64_t revision, const char* key, std::int64_t version) {
    auto& change = changes.at(revision - 2);
    change.set_revision(revision);
    auto& event = *change.add_events();
    event.set_type(version == 0 ? mvccpb::Event::DELETE : mvccpb::Event::PUT);
    event.mutable_kv()->set_key(key);
    event.mutable_kv()->set_value("value");
    event.mutable_kv()->set_lease(5);
    event.mutable_kv()->set_create_revision(2);
    event.mutable_kv()->set_mod_revision(revision);
    event.mutable_kv()->set_version(version);
  };
  add(2, "a", 1);
  add(2, "b", 1);
  add(3, "a", 2);
  add(3, "a", 3);
  add(4, "b", 0);
  changes[0].set_feature_level(feature_level);
  *changes[0].add_records() = changes::lease_granted({5}, 60);
  changes[1].add_cleared(troupepb::RecordWrite::V2);
  auto& record = *changes[1].add_records();
  record.set_family(troupepb::RecordWrite::AUTH);
  record.set_key("record");
  changes[2].set_compact_revision(2);
  return changes;
}

void restore(std::string file, storage::engine& engine) {
  backup::sha256 hash;
  hash.add(file);
  file += hash.digest();
  backup::backup_reader reader{"the input", backup::source_of(file)};
  backup::restore_state(reader, engine);
}

void replay(std::string_view changes, storage::engine& engine) {
  changes::replayer replayer{engine};
  while (!changes.empty()) {
    const auto bytes = changes.substr(1, changes[0] & 0xff);
    changes.remove_prefix(1 + bytes.size());
    if (troupepb::Change change; change.ParseFromString(std::string{bytes}))
      replayer.apply(change);
  }
  replayer.finish({});
}

/// Reads, changes and saves all of the store.
void use(storage::engine& engine) {
  mvcc::store store{engine};
  const auto first = std::max<std::int64_t>(store.compacted(), 1);
  store.snapshot()->visit_events(first, store.revision(), [](mvcc::event&&) { return true; });
  store.begin()->put("a", "new", {}, true);
  store.begin()->delete_range({});
  store.commit({{1}, {1}});
  backup::verify(backup::take_backup(store.pin(), 256));
}

} // namespace

std::vector<std::string> encoded_seeds() {
  std::vector<std::string> seeds;
  for (const std::uint32_t feature_level : {0, 4}) {
    storage::memory_engine engine;
    changes::replayer replayer{engine};
    std::string series;
    for (const auto& change : sample_changes(feature_level)) {
      replayer.apply(change);
      const auto file = backup::take_backup(replayer.store().pin(), 64);
      seeds.push_back(file.substr(0, file.size() - backup::sha256_bytes));
      series += static_cast<char>(change.ByteSizeLong()) + change.SerializeAsString();
    }
    seeds.push_back(series);
  }
  return seeds;
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  static const google::protobuf::LogSilencer no_utf8_warnings;
  const std::string input{reinterpret_cast<const char*>(data), size};
  storage::memory_engine engine;
  const bool is_backup = size >= backup::header_bytes;
  bool is_accepted = false;
  try {
    is_backup ? restore(input, engine) : replay(input, engine);
    is_accepted = true;
    use(engine);
  } catch (const storage::storage_error&) {
    // A restore copies the records as they are, so a later read may still find one corrupt.
    ensure(is_backup || !is_accepted, "a replayed store is consistent");
  }
  return 0;
}
