#include "storage/mvcc/lease_key.hpp"
#include "test/storage/backup_file.hpp"
#include "test/storage/engine_machine.hpp"
#include "test/storage/split_tables.hpp"
#include "test/support/sweep.hpp"

#include <atomic>
#include <cerrno>
#include <fstream>
#include <gtest/gtest.h>
#include <map>
#include <random>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace {

/// A read that includes this byte of this file fails with EIO.
std::atomic<ino_t> unreadable_inode = 0;
std::atomic<off_t> unreadable_offset = 0;

} // namespace

/// Replaces the C library's function for RocksDB.
extern "C" ssize_t pread(int fd, void* into, size_t bytes, off_t offset) {
  struct stat file{};
  if (offset <= unreadable_offset && unreadable_offset < offset + static_cast<off_t>(bytes)
      && fstat(fd, &file) == 0 && file.st_ino == unreadable_inode) {
    errno = EIO;
    return -1;
  }
  return syscall(SYS_pread64, fd, into, bytes, offset);
}

namespace troupe::mvcc {
namespace {

namespace fs = std::filesystem;
using storage::family;

const key_range all_keys{"", std::nullopt};
const std::string corrupt = "corrupt";

void commit(store& kv) {
  kv.commit({{1}, kv.applied().index + 1});
}

/// The result of `read`, or `corrupt` if it reports corruption.
std::string outcome_of(const std::function<std::string()>& read) {
  try {
    return read();
  } catch (const storage::storage_error& error) {
    EXPECT_EQ(error.code(), errc::data_damaged) << error.what();
    return corrupt;
  }
}

std::string history_of(const store& kv, std::int64_t first) {
  std::string seen;
  const auto result = kv.snapshot()->visit_events(first, kv.revision(), [&](event&& e) {
    seen += e.kv.key + e.kv.value;
    return true;
  });
  EXPECT_EQ(result, errc::none);
  return seen;
}

std::string backup_of(const store& kv) {
  return backup::take_backup(kv.pin(), 16 << 10);
}

enum class fault : std::uint8_t { flipped_byte, read_error };

/// Every column family is a level of several files. In `events` a range tombstone lies above it.
class corrupt_table : public testing::TestWithParam<fault> {
protected:
  static constexpr int records = 100;
  static constexpr std::int64_t floor = 10;

  corrupt_table() {
    write_records();
    files = storage::split_tables(machine.path("intact"), 16 << 10);
    const auto engine = machine.open("intact");
    store kv{*engine};
    kv.compact(floor);
    commit(kv);
  }

  ~corrupt_table() override {
    unreadable_inode = 0;
  }

  void write_records() {
    std::mt19937 random{1};
    const auto noise = [&] {
      std::string bytes(400, '\0');
      std::ranges::generate(bytes, [&] { return static_cast<char>(random()); });
      return bytes;
    };
    const auto engine = machine.open("intact");
    store kv{*engine};
    for (int i = 1; i <= records; ++i) {
      const auto key = "r" + std::to_string(1000 + i);
      kv.put(family::lease, lease_key(lease_id{i}), "lease");
      kv.begin()->put(keys.emplace_back(key + noise()), "value", lease_id{i}, false);
      for (const auto where : {family::auth, family::member, family::meta, family::v2})
        kv.put(where, key, noise());
      commit(kv);
    }
  }

  /// Runs every kind of scan on a copy of the database. Each result is named after its scan.
  std::map<std::string, std::string> scan_copy() {
    std::map<std::string, std::string> results;
    results["open"] = outcome_of([&] {
      const auto engine = machine.open("copy");
      store kv{*engine};
      scan(*engine, kv, results);
      return "opened";
    });
    return results;
  }

  void scan(storage::engine& engine, store& kv, std::map<std::string, std::string>& out) const {
    std::string seen;
    const auto note = [&](std::string_view key, std::string_view value) {
      seen.append(key).append(value);
      return true;
    };
    const auto run = [&](std::string_view name, const std::function<void()>& read) {
      out[std::string{name}] = outcome_of([&] {
        seen.clear();
        read();
        return seen;
      });
    };
    const auto range = [&] {
      kv.snapshot()->visit(all_keys, kv.revision(),
                           [&](const key_value_view& each) { return note(each.key, each.value); });
    };
    run("data", range);
    run("known keys", [&] {
      const std::vector<std::string_view> known{keys.begin(), keys.end()};
      engine.latest().visit_known(known, kv.revision(), true, note);
    });
    for (const auto where :
         {family::events, family::lease, family::auth, family::member, family::meta, family::v2})
      run(name(where), [&] { kv.visit(where, {}, std::nullopt, note); });
    run("lease walker", [&] {
      const auto walker = engine.latest().walk(family::lease);
      for (int i = 1; i <= records; ++i) {
        const auto attached = attachments_of(lease_id{i});
        walker->visit(attached.begin, *attached.end, note);
      }
    });
    run("count", [&] {
      while (kv.refine_counts(16)) {
      }
      seen = std::to_string(kv.keys().value());
    });
    run("watch", [&] { seen = history_of(kv, floor); });
    run("backup", [&] { seen = backup_of(kv); });
    run("hash", [&] {
      digest_walk walk{engine.latest(), kv.revision(), digest_walk::scope::everything};
      while (!walk.done())
        walk.step(SIZE_MAX);
      seen = std::to_string(walk.result());
    });
    run("defragment", [&] {
      kv.defragment();
      range();
      seen += history_of(kv, floor);
    });
    run("delete", [&] { seen = std::to_string(kv.begin()->delete_range(all_keys)); });
  }

  void copy_database() {
    unreadable_inode = 0;
    fs::remove_all(machine.path("copy"));
    fs::copy(machine.path("intact"), machine.path("copy"));
  }

  static void damage(const fs::path& path, off_t offset) {
    if (GetParam() == fault::read_error) {
      struct stat file{};
      ASSERT_EQ(stat(path.c_str(), &file), 0);
      unreadable_offset = offset;
      unreadable_inode = file.st_ino;
      return;
    }
    std::fstream file{path, std::ios::in | std::ios::out | std::ios::binary};
    const auto byte = file.seekg(offset).get();
    ASSERT_TRUE(file.seekp(offset).put(static_cast<char>(~byte)).flush());
  }

  storage::rocksdb_machine machine;
  std::vector<storage::table_file> files;
  std::vector<std::string> keys;
};

TEST_P(corrupt_table, every_scan_is_complete_or_reports_corruption) {
  copy_database();
  const auto intact = scan_copy();
  for (const auto& [name, result] : intact)
    ASSERT_NE(result, corrupt) << name;
  std::map<std::string, int> files_per_family;
  std::uint64_t candidates = 0;
  for (const auto& file : files) {
    const auto size = static_cast<off_t>(fs::file_size(machine.path("intact") / file.name));
    // The first data block of every file; once per family also a later block and the metadata.
    std::vector<off_t> offsets{20};
    if (++files_per_family[file.column_family] == 2)
      offsets.insert(offsets.end(), {size / 2, size - 400});
    for (const auto offset : offsets) {
      // Always the start of a family's second file, which a scan enters midway.
      if ((offsets.size() == 1 || offset != 20) && candidates++ % 5 >= test::sweep(5))
        continue;
      SCOPED_TRACE(file.column_family + " " + file.name + " at " + std::to_string(offset));
      copy_database();
      damage(machine.path("copy") / file.name, offset);
      auto results = scan_copy();
      for (const auto& [name, result] : results)
        EXPECT_TRUE(result == corrupt || result == intact.at(name)) << name << " is incomplete";
      if (offset == 20) {
        EXPECT_TRUE(results["open"] == corrupt || results[file.column_family] == corrupt);
      }
    }
  }
  EXPECT_EQ(files_per_family.size(), storage::family_count);
  for (const auto& [name, count] : files_per_family)
    EXPECT_GE(count, 2) << name;
}

INSTANTIATE_TEST_SUITE_P(faults, corrupt_table,
                         testing::Values(fault::flipped_byte, fault::read_error),
                         [](const auto& info) {
                           return info.param == fault::flipped_byte ? "flipped_byte" : "eio";
                         });

/// Records vanish or change without any read error.
class lost_record : public testing::Test {
protected:
  /// Revision 2 is compacted; 3 and 5 have one event, 4 has three.
  lost_record() {
    put({"base"});
    put({"a"});
    kv.compact(2);
    put({"b", "c", "d"});
    put({"a"});
  }

  void put(std::initializer_list<const char*> keys) {
    auto txn = kv.begin();
    for (const auto* key : keys)
      txn->put(key, "value", {}, false);
    txn.reset();
    commit(kv);
  }

  void erase_event(revision at) {
    batch->erase(family::events, event_key{at}.view());
    engine.write(*batch);
  }

  std::string watch() const {
    return outcome_of([&] { return history_of(kv, 2); });
  }

  std::string backup() const {
    return outcome_of([&] { return backup_of(kv); });
  }

  storage::memory_engine engine;
  store kv{engine};
  const std::unique_ptr<storage::write_batch> batch = engine.make_batch();
};

TEST_F(lost_record, intact_store_passes) {
  EXPECT_NE(watch(), corrupt);
  EXPECT_NE(backup(), corrupt);
}

TEST_F(lost_record, missing_revision_fails_watch_and_backup) {
  erase_event({3, 0});
  EXPECT_EQ(watch(), corrupt);
  EXPECT_EQ(backup(), corrupt);
}

TEST_F(lost_record, missing_newest_revision_fails_watch_and_backup) {
  erase_event({5, 0});
  EXPECT_EQ(watch(), corrupt);
  EXPECT_EQ(backup(), corrupt);
}

TEST_F(lost_record, missing_event_inside_a_transaction_fails_watch_and_backup) {
  erase_event({4, 1});
  EXPECT_EQ(watch(), corrupt);
  EXPECT_EQ(backup(), corrupt);
}

TEST_F(lost_record, missing_last_event_of_a_transaction_fails_backup) {
  erase_event({4, 2});
  EXPECT_EQ(backup(), corrupt);
}

TEST_F(lost_record, missing_key_fails_backup) {
  batch->erase_version("base", 2);
  engine.write(*batch);
  EXPECT_EQ(backup(), corrupt);
}

TEST_F(lost_record, changed_value_fails_backup) {
  std::string version;
  encode_version({4, 4, 1, {}}, "other", version);
  batch->put_version("c", 4, version);
  engine.write(*batch);
  EXPECT_EQ(backup(), corrupt);
}

/// Releases before the writer's check could produce such a file.
TEST(backup_with_a_gap, is_rejected_unless_the_hash_check_is_skipped) {
  backup::description about;
  about.revision = 3;
  auto file = backup::encode_header(about);
  std::string body;
  backup::append_record({backup::section::events, event_key{{3, 0}}.view(), "\2key", {}}, body);
  backup::content_counter counter{about};
  counter.add(backup::section::events, 1, body);
  backup::append_chunk(backup::section::events, 1, 1, body, file);
  backup::append_chunk(backup::section::end, 2, 0, backup::encode_contents(counter.so_far()), file);
  file.resize(2 * backup::file_alignment);
  backup::sha256 hash;
  hash.add(file);
  file += hash.digest();
  EXPECT_EQ(outcome_of([&] { return std::to_string(backup::verify(file).hash); }), corrupt);
  EXPECT_EQ(backup::verify(file, true).all_records(), 1U);
}

} // namespace
} // namespace troupe::mvcc
