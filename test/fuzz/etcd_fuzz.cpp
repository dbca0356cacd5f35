// Fuzzes the bbolt reader, the import and the WAL check. An input is a script of four-byte commands
// that build an etcd data directory and then corrupt its files. A storage_error is the only
// permitted failure, and a store that was imported must be consistent.

#include "messages/ensure.hpp"
#include "storage/auth/auth_store.hpp"
#include "storage/engine/memory_engine.hpp"
#include "storage/etcd/file_hashes.hpp"
#include "storage/etcd/import.hpp"
#include "storage/etcd/stopped_member.hpp"
#include "test/storage/backup_file.hpp"
#include "test/storage/etcd/etcd_image.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <google/protobuf/stubs/logging.h>
#include <string>
#include <vector>

namespace {

using namespace troupe;
using namespace troupe::etcd;
using namespace troupe::etcd::fixture;

struct patch {
  std::size_t page;
  std::size_t offset;
  std::uint8_t value;
};

struct script {
  void run(std::uint8_t command, std::uint8_t a, std::uint8_t b, std::uint8_t c) {
    const std::string name(1, static_cast<char>('a' + a % 8));
    const std::string raw{static_cast<char>(b), static_cast<char>(c)};
    switch (command % 16) {
    case 0:
    case 1:
      return image.put(advance(command), name, std::string(std::size_t{b} * 5, 'v'), {c % 4});
    case 2:
      if (image.heads.contains(name) || c == 0xff)
        image.erase(advance(command), name);
      return;
    case 3:
      return image.schedule_compaction(a);
    case 4:
      return image.drop({a, b % 4});
    case 5:
      return image.grant({{a % 4}, b, c});
    case 6:
      image.add_role(name, {raw, name});
      return image.add_user(b == 0 ? "root" : name, {"root", name});
    case 7:
      return image.set(bucket::auth, auth_enabled_key, std::string(1, static_cast<char>(a % 2)));
    case 8:
      return image.set(bucket::all[a % std::size(bucket::all)], raw, raw);
    case 9:
      rules = {.bump_revision = a % 2, .mark_compacted = a % 2 == 1, .batch_bytes = b};
      image.fanout = 2 + c % 8U;
      return;
    case 10: // the header and the first elements of a page
      return page_patches.push_back({a, b % 96U, c});
    case 11:
      return page_patches.push_back({a, std::size_t{b} * 4 + command / 16 % 4, c});
    case 12:
      return wal.entry(a % 8, c == 0 ? raw : wal_image::request(b), command / 128);
    case 13:
      return wal.record(a % 7, raw);
    case 14:
      wal.bytes[(std::size_t{a} * 256 + b) % wal.bytes.size()] = static_cast<char>(c);
      return;
    default:
      cut_bytes = std::size_t{a} * b;
    }
  }

  /// The next revision, or the next sub-revision if the command has its top bit set.
  revision advance(std::uint8_t command) {
    return at = command >= 128 && at.main > 1 ? revision{at.main, at.sub + 1}
                                              : revision{at.main + 1, 0};
  }

  std::string database_file() const {
    auto file = image.build();
    for (const auto& [page, offset, value] : page_patches)
      file[(page * image.page_bytes + offset) % file.size()] = static_cast<char>(value);
    // With a wrong checksum, a change of a meta page would get no further.
    image.write_meta(file, 1, image.read_meta(file, 1));
    return file.substr(0, file.size() - std::min(file.size(), cut_bytes));
  }

  etcd_image image;
  wal_image wal;
  backup::restore_rules rules;
  revision at{1, 0};
  std::vector<patch> page_patches;
  std::size_t cut_bytes = 0;
};

void check_import(const std::string& path, const backup::restore_rules& rules) {
  storage::memory_engine engine;
  import_report report;
  const auto error = error_of([&] { report = import_database(database{path}, engine, rules); });
  ensure(error.find("the imported store differs") == std::string::npos,
         "an import passes its own verification");
  if (!error.empty())
    return;
  mvcc::store store{engine};
  const auth::auth_store users{store};
  // A backup checks the history and the keys against the state hash.
  backup::verify(backup::take_backup(store.pin(), 4096));
  ensure(read_status(path).live_keys == report.keys, "status and import count the same keys");
  ensure(hash_kv(path).revision == report.revision, "HashKV and import agree on the revision");
}

} // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  constexpr std::size_t max_script_bytes = 256;
  static const scratch directory;
  static const google::protobuf::LogSilencer no_utf8_warnings;
  script input;
  for (std::size_t i = 0; i + 4 <= std::min(size, max_script_bytes); i += 4)
    input.run(data[i], data[i + 1], data[i + 2], data[i + 3]);
  check_import(directory.write("member/snap/db", input.database_file()), input.rules);
  directory.write("member/wal/0000000000000000-0000000000000000.wal", input.wal.bytes);
  error_of([] { stopped_member{directory.path()}; });
  return 0;
}
