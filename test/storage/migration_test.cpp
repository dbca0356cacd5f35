#include "storage/engine/value_reference.hpp"
#include "test/storage/backup_file.hpp"
#include "test/storage/value_store.hpp"

#include <atomic>
#include <cstdlib>
#include <gtest/gtest.h>
#include <rocksdb/db.h>
#include <rocksdb/file_system.h>

namespace troupe::storage {
namespace {

/// From one operation on, no write reaches the disk: it is full, or the process is gone.
class interrupted_files final : public rocksdb::FileSystemWrapper {
public:
  using FileSystemWrapper::FileSystemWrapper;

  const char* Name() const override {
    return "InterruptedFiles";
  }

  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* debug) override {
    auto status = next();
    if (status.ok())
      status = target()->NewWritableFile(path, options, file, debug);
    if (status.ok())
      *file = std::make_unique<failing_file>(std::move(*file), *this);
    return status;
  }

  rocksdb::IOStatus DeleteFile(const std::string& path, const rocksdb::IOOptions& options,
                               rocksdb::IODebugContext* debug) override {
    const auto status = next();
    return status.ok() || is_full ? target()->DeleteFile(path, options, debug) : status;
  }

  std::atomic<std::int64_t> operations_left = INT64_MAX;
  std::atomic<bool> is_full = false;

private:
  class failing_file final : public rocksdb::FSWritableFileOwnerWrapper {
  public:
    failing_file(std::unique_ptr<FSWritableFile> file, interrupted_files& disk)
        : FSWritableFileOwnerWrapper(std::move(file)), disk_(disk) {}

    using FSWritableFileOwnerWrapper::Append;

    rocksdb::IOStatus Append(const rocksdb::Slice& data, const rocksdb::IOOptions& options,
                             rocksdb::IODebugContext* debug) override {
      const auto status = disk_.next();
      return status.ok() ? target()->Append(data, options, debug) : status;
    }

  private:
    interrupted_files& disk_;
  };

  rocksdb::IOStatus next() {
    if (--operations_left >= 0)
      return rocksdb::IOStatus::OK();
    return is_full ? rocksdb::IOStatus::NoSpace("No space left on device")
                   : rocksdb::IOStatus::IOError("killed");
  }
};

/// A store of format 4 with history above and below its floor, in several slices of a migration.
struct migration : testing::Test, value_store {
  static constexpr int keys = 150;

  migration() {
    open("old");
    raise_level(minimum_feature_level);
    for (int i = 0; i < 4 * keys; ++i) {
      change(i);
      if (i == 2 * keys)
        compact(kv->revision() - (keys / 2));
    }
    for (auto at = kv->compacted(); at <= kv->revision(); at += 100)
      hashes[at] = hash_at(disk->latest(), at);
    raise_level();
    close();
  }

  void change(int number) const {
    const auto key = "key" + std::to_string(number * 7 % keys);
    if (number % 11 == 0) {
      kv->begin()->delete_range(mvcc::key_range::of(key, {}));
      return commit();
    }
    const std::size_t bytes = number % 4 == 0 ? 100 + number : 40'000;
    put(key, number % 7 == 0 ? random_value(number, bytes) : similar_value(number, bytes));
  }

  void open_copy() {
    close();
    remove_all(machine.path("store"));
    copy(machine.path("old"), machine.path("store"));
    open();
  }

  void migrate_beside_writes() {
    while (disk->migrate())
      change(static_cast<int>(kv->revision()));
  }

  void expect_whole() const {
    for (const auto& [at, hash] : hashes) {
      EXPECT_EQ(hash_at(disk->latest(), at), hash) << at;
      EXPECT_EQ(hash_at(disk->latest().heads(), at), hash) << at;
    }
    // A backup reads every version, and compares them with the digest.
    backup::take_backup(kv->pin(), 1 << 20);
  }

  int unmoved_versions() const {
    int count = 0;
    disk->latest().heads().visit_all_versions({}, {}, false, [&](auto, auto, auto record) {
      count += record && place_of(*record) != value_place::data;
      return true;
    });
    return count;
  }

  std::map<std::int64_t, std::uint64_t> hashes;
};

TEST_F(migration, moves_all_history_frees_the_old_files_and_does_not_count_its_copies) {
  open_copy();
  const auto old_bytes = disk->sizes().on_disk;
  const auto pinned = kv->pin();
  EXPECT_GT(unmoved_versions(), keys);
  std::vector<double> progress;
  while (const auto done = disk->migrate()) {
    progress.push_back(*done);
    EXPECT_LT(disk->sizes().total(), old_bytes + (old_bytes / 20));
    if (progress.size() % 2 == 0)
      disk->flush();
    EXPECT_LT(disk->sizes().on_disk, old_bytes + (old_bytes / 50));
    expect_whole();
  }
  EXPECT_GE(progress.size(), 3U);
  EXPECT_TRUE(std::ranges::is_sorted(progress) && progress.front() < 0.9);
  EXPECT_EQ(unmoved_versions(), 0);
  EXPECT_LT(disk->sizes().on_disk, old_bytes * 2 / 3);
  EXPECT_EQ(hash_at(pinned->view(), kv->revision()), kv->digest().keys);
}

TEST_F(migration, is_reported_as_unfinished_from_the_start_and_during_a_stop) {
  const auto left = [&] {
    return dynamic_cast<rocksdb_engine&>(*disk).statistics().migration_left;
  };
  open_copy();
  EXPECT_EQ(left(), 1);
  disk->migrate();
  disk->cancel_compactions();
  EXPECT_TRUE(disk->migrate());
  open();
  migrate_beside_writes();
  EXPECT_EQ(left(), 0);
  open();
  EXPECT_EQ(left(), 0);
}

TEST_F(migration, resumes_where_it_was_and_does_not_run_again) {
  open_copy();
  int all_steps = 0;
  while (disk->migrate())
    ++all_steps;
  open_copy();
  int steps = 0;
  for (; disk->migrate() && steps < 2 * all_steps; ++steps)
    open();
  EXPECT_EQ(steps, all_steps);
  open();
  EXPECT_FALSE(disk->migrate());
  EXPECT_EQ(unmoved_versions(), 0);
}

TEST_F(migration, moves_a_key_whose_history_is_larger_than_a_slice) {
  open("long");
  raise_level(minimum_feature_level);
  for (int i = 0; i < 200; ++i)
    put("key", similar_value(i, 60'000));
  hashes.clear();
  for (std::int64_t at = 2; at <= kv->revision(); ++at)
    hashes[at] = hash_at(disk->latest(), at);
  raise_level();
  while (disk->migrate())
    open("long");
  EXPECT_EQ(unmoved_versions(), 0);
  expect_whole();
}

TEST_F(migration, survives_a_kill_or_a_full_disk_at_any_write) {
  std::shared_ptr<interrupted_files> files;
  std::vector<std::unique_ptr<rocksdb::Env>> environments;
  machine.options.write_buffer_bytes = 4 << 20;
  machine.options.adjust = [&](rocksdb::DBOptions& database, auto&) {
    files = std::make_shared<interrupted_files>(database.env->GetFileSystem());
    database.env = environments.emplace_back(rocksdb::NewCompositeEnv(files)).get();
  };
  open_copy();
  const std::int64_t before = files->operations_left;
  migrate_beside_writes();
  const auto operations = before - files->operations_left;
  const std::uint64_t seeds = std::getenv("TROUPE_FULL_SWEEPS") != nullptr ? 200 : 4;
  for (std::uint64_t seed = 0; seed < seeds; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    std::mt19937_64 random{seed};
    open_copy();
    for (int failure = 0; failure < 2; ++failure) {
      files->is_full = random() % 2 == 0;
      files->operations_left = static_cast<std::int64_t>(random() % operations);
      try {
        migrate_beside_writes();
      } catch (const storage_error& error) {
        EXPECT_NE(error.code(), errc::data_damaged) << error.what();
      }
      open();
      expect_whole();
    }
    migrate_beside_writes();
    expect_whole();
    EXPECT_EQ(unmoved_versions(), 0);
  }
  close();
}

} // namespace
} // namespace troupe::storage
