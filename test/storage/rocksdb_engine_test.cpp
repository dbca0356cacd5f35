// What only the RocksDB engine has: processes that are killed, files that are damaged, a disk that
// refuses.
#include "storage/checkpoint/state_files.hpp"
#include "storage/engine/rocksdb_engine.hpp"
#include "storage/engine/rocksdb_options.hpp"
#include "test/storage/engine_machine.hpp"
#include "test/support/deadlines.hpp"
#include "test/support/sweep.hpp"

#include <algorithm>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <fstream>
#include <functional>
#include <future>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <mutex>
#include <random>
#include <set>
#include <string>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <thread>
#include <unistd.h>

namespace troupe::storage {
namespace {

namespace fs = std::filesystem;

/// A child process with its standard output, killed at the end.
class child {
public:
  child(const char* program, const std::string& argument) {
    int out[2];
    if (::pipe(out) != 0)
      throw std::runtime_error{"pipe"};
    pid_ = ::fork();
    if (pid_ == 0) {
      ::dup2(out[1], STDOUT_FILENO);
      ::close(out[0]);
      ::close(out[1]);
      ::execl(program, program, argument.c_str(), nullptr);
      ::_exit(127);
    }
    ::close(out[1]);
    output_ = ::fdopen(out[0], "r");
  }

  ~child() {
    kill();
    std::fclose(output_);
  }

  child(const child&) = delete;
  child& operator=(const child&) = delete;

  /// The number in the next line "flushed n"; 0 at the end of the output.
  std::int64_t flushed() {
    char line[100];
    long long n = 0;
    if (!std::fgets(line, sizeof line, output_) || std::sscanf(line, "flushed %lld", &n) != 1)
      return 0;
    return n;
  }

  void kill() {
    if (pid_ <= 0)
      return;
    ::kill(pid_, SIGKILL);
    ::waitpid(pid_, nullptr, 0);
    pid_ = 0;
  }

private:
  pid_t pid_ = 0;
  std::FILE* output_ = nullptr;
};

TEST(rocksdb_engine, a_killed_process_leaves_one_cut_through_all_families) {
  rocksdb_machine machine;
  std::mt19937 random{20};
  std::int64_t before = 0;
  for (auto rounds = test::sweep(8); rounds > 0; --rounds) {
    child writer{ENGINE_WRITER, machine.path("store").string()};
    std::int64_t flushed = before;
    for (auto lines = 1 + random() % 6; lines > 0; --lines) {
      flushed = writer.flushed();
      ASSERT_GT(flushed, before);
    }
    ::usleep(random() % 30'000);
    writer.kill();
    for (auto n = writer.flushed(); n > 0; n = writer.flushed())
      flushed = n;
    const auto store = machine.open("store");
    const auto number = store->durable("n");
    ASSERT_TRUE(number.has_value());
    const auto last = std::stoll(*number);
    EXPECT_GE(last, flushed);
    before = last;
    std::string value;
    for (auto where :
         {family::events, family::lease, family::auth, family::member, family::meta, family::v2}) {
      EXPECT_TRUE(store->latest().get(where, "n", value));
      EXPECT_EQ(value, *number) << name(where);
    }
    EXPECT_EQ(store->latest().get_version("last", INT64_MAX, value), read_view::found::yes);
    EXPECT_EQ(value, *number);
    EXPECT_LE(store->floor(), last);
    for (auto n = std::max<std::int64_t>({1, store->floor(), last - 40}); n <= last; ++n) {
      EXPECT_EQ(store->latest().get_version("key" + std::to_string(n % 50), n, value),
                read_view::found::yes);
      EXPECT_EQ(std::stoll(value), n);
    }
  }
}

TEST(rocksdb_engine, a_store_of_an_earlier_format_goes_on_as_it_is) {
  rocksdb_machine machine;
  auto store = machine.open("store");
  {
    const auto batch = store->make_batch();
    batch->put(family::meta, format_key, "1");
    store->write(*batch);
  }
  std::string value;
  for (std::int64_t at = 2; at <= 4; ++at) {
    store.reset();
    store = machine.open("store");
    const auto batch = store->make_batch();
    batch->put_version("a", at, std::to_string(at));
    store->write(*batch);
    store->raise_floor(at - 1);
    for (std::int64_t old = at - 1; old <= at; ++old) {
      EXPECT_EQ(store->latest().get_version("a", old, value),
                old < 2 ? read_view::found::no : read_view::found::yes);
      EXPECT_TRUE(old < 2 || value == std::to_string(old));
    }
  }
  EXPECT_EQ(store->floor(), 3);
  EXPECT_TRUE(store->latest().get(family::meta, format_key, value));
  EXPECT_EQ(value, "2");
}

TEST(rocksdb_engine, a_checkpoint_beside_batches_is_one_cut_through_all_families) {
  rocksdb_machine machine;
  const auto store = machine.open("store");
  std::jthread writer{[&](const std::stop_token& stop) {
    const auto batch = store->make_batch();
    for (std::int64_t n = 1; !stop.stop_requested(); ++n) {
      const auto number = std::to_string(n);
      batch->clear();
      batch->put_version("first", n, number);
      for (int i = 0; i < 20'000; ++i)
        batch->put(family::lease, std::to_string(i), number);
      batch->put(family::v2, "last", number);
      store->write(*batch);
    }
  }};
  std::jthread flusher{[&](const std::stop_token& stop) {
    while (!stop.stop_requested())
      store->flush();
  }};
  for (int i = 0; i < 10; ++i) {
    const auto name = "copy" + std::to_string(i);
    store->checkpoint(machine.path(name));
    const auto copy = machine.open(name);
    std::string first;
    std::string last;
    copy->latest().get_version("first", INT64_MAX, first);
    copy->latest().get(family::v2, "last", last);
    ASSERT_EQ(first, last);
  }
}

TEST(rocksdb_engine, writes_continue_during_the_compaction_of_a_range_without_recent_writes) {
  struct writing_listener : rocksdb::EventListener {
    void OnCompactionBegin(rocksdb::DB*, const rocksdb::CompactionJobInfo& info) override {
      if (info.compaction_reason != rocksdb::CompactionReason::kManualCompaction || done.valid())
        return;
      done = std::async(std::launch::async, write);
      has_written = done.wait_for(test::patience()) == std::future_status::ready;
    }

    std::function<void()> write;
    std::future<void> done;
    bool has_written = false;
  };

  const auto listener = std::make_shared<writing_listener>();
  rocksdb_machine machine;
  machine.options.adjust = [&](rocksdb::DBOptions& database, auto& /*families*/) {
    database.listeners.push_back(listener);
  };
  const auto store = machine.open("store");
  // Random and inline, so that `data` is too large to be rewritten as a whole.
  std::mt19937 random{1};
  const auto batch = store->make_batch();
  for (int i = 0; i < 10'000; ++i) {
    std::string value(400, 0);
    std::ranges::generate(value, [&] { return static_cast<char>(random()); });
    batch->put_version("k" + std::to_string(i), 2, value);
  }
  store->write(*batch);
  store->flush();
  batch->clear();
  batch->put_version("other", 3, "value");
  listener->write = [&] { store->write(*batch); };

  store->compact_keys("k", "l");
  ASSERT_TRUE(listener->done.valid());
  listener->done.get();
  EXPECT_TRUE(listener->has_written);
}

TEST(rocksdb_engine, the_manifest_does_not_grow_with_the_number_of_flushes) {
  rocksdb_machine machine;
  constexpr std::uint64_t limit = 16 << 10;
  rocksdb_engine store{machine.path("store"), {.manifest_bytes = limit}};
  for (std::int64_t at = 2; at < 60; ++at) {
    const auto batch = store.make_batch();
    batch->put_version("key", at, "value");
    store.write(*batch);
    store.flush();
    ASSERT_LT(store.stored_files().front().bytes, 2 * limit);
  }
}

TEST(rocksdb_engine, the_directory_is_the_owners_alone) {
  rocksdb_machine machine;
  fs::create_directories(machine.path("store"));
  fs::permissions(machine.path("store"), fs::perms::all);
  const auto store = machine.open("store");
  EXPECT_EQ(fs::status(machine.path("store")).permissions(), fs::perms::owner_all);
  store->checkpoint(machine.path("copy"));
  EXPECT_EQ(fs::status(machine.path("copy")).permissions(), fs::perms::owner_all);
}

errc refusal(rocksdb_machine& machine, std::string* text = nullptr) {
  try {
    machine.open("store");
    return errc::none;
  } catch (const storage_error& error) {
    if (text)
      *text = error.what();
    return error.code();
  }
}

TEST(rocksdb_engine, ignores_other_files_and_has_none_that_looks_like_a_log) {
  rocksdb_machine machine;
  fs::create_directories(machine.path("store"));
  const std::set<std::string> foreign{"letter.txt", "20270106.log", "1.sst", "LOG.old.1",
                                      "CURRENT.bak"};
  for (const auto& name : foreign)
    std::ofstream{machine.path("store") / name} << "dear";
  for (const int revision : {2, 3}) {
    const auto store = machine.open("store");
    const auto batch = store->make_batch();
    batch->put_version("a", revision, "v");
    store->write(*batch);
    store->compact(true);
    std::set<std::string> others;
    for (const auto& entry : fs::directory_iterator{machine.path("store")})
      if (const auto name = entry.path().filename().string();
          !is_store_file(name) || name.ends_with(".log"))
        others.insert(name);
    EXPECT_EQ(others, foreign);
  }
}

TEST(rocksdb_engine, refuses_to_flush_once_its_manifest_is_removed) {
  rocksdb_machine machine;
  const auto store = machine.open("store");
  const auto batch = store->make_batch();
  for (const auto* name : {"LOCK", "MANIFEST-"}) {
    for (const auto& entry : fs::directory_iterator{machine.path("store")})
      if (entry.path().filename().string().starts_with(name))
        fs::remove(entry);
    batch->clear();
    batch->put(family::meta, name, "v");
    store->write(*batch);
    if (name == std::string_view{"LOCK"})
      EXPECT_NO_THROW(store->flush());
    else
      EXPECT_THROW(store->flush(), storage_error);
  }
}

TEST(rocksdb_engine, a_missing_data_file_is_refused) {
  rocksdb_machine machine;
  {
    const auto store = machine.open("store");
    const auto batch = store->make_batch();
    batch->put_version("a", 2, "v");
    store->write(*batch);
  }
  for (const auto& entry : fs::directory_iterator{machine.path("store")})
    if (entry.path().extension() == ".sst")
      fs::remove(entry.path());
  EXPECT_THAT(refusal(machine), testing::AnyOf(errc::data_damaged, errc::io_error));
}

TEST(rocksdb_engine, a_flipped_bit_is_damage_and_never_an_answer) {
  rocksdb_machine machine;
  {
    const auto store = machine.open("store");
    const auto batch = store->make_batch();
    for (int i = 0; i < 200; ++i)
      batch->put_version("key" + std::to_string(i), 2, std::string(500, 'v'));
    store->write(*batch);
  }
  fs::path largest;
  for (const auto& entry : fs::directory_iterator{machine.path("store")})
    if (entry.path().extension() == ".sst"
        && (largest.empty() || entry.file_size() > fs::file_size(largest)))
      largest = entry.path();
  std::fstream file{largest, std::ios::in | std::ios::out | std::ios::binary};
  file.seekg(2000);
  const auto byte = static_cast<char>(file.get() ^ 4);
  file.seekp(2000);
  file.put(byte);
  file.close();
  try {
    const auto store = machine.open("store");
    store->latest().visit_versions({}, std::nullopt, 2, [](auto, std::string_view value) {
      EXPECT_EQ(value, std::string(500, 'v'));
      return true;
    });
    FAIL() << "read";
  } catch (const storage_error& error) {
    EXPECT_EQ(error.code(), errc::data_damaged) << error.what();
  }
}

/// No file of this process grows beyond `bytes`; writes beyond fail as on a broken disk.
class file_size_limit {
public:
  explicit file_size_limit(rlim_t bytes) {
    ::signal(SIGXFSZ, SIG_IGN);
    ::getrlimit(RLIMIT_FSIZE, &before_);
    const rlimit limit{bytes, before_.rlim_max};
    ::setrlimit(RLIMIT_FSIZE, &limit);
  }

  ~file_size_limit() {
    ::setrlimit(RLIMIT_FSIZE, &before_);
  }

private:
  rlimit before_{};
};

TEST(rocksdb_engine, what_the_disk_cannot_read_is_damage) {
  const auto code_of = [](const char* what, const char* why) {
    return to_error(rocksdb::Status::IOError(what, why), "compaction").code();
  };
  EXPECT_EQ(code_of("While pread offset 0 len 1", "Input/output error"), errc::data_damaged);
  EXPECT_EQ(code_of("While pread offset 0 len 1", "Too many open files"), errc::io_error);
  EXPECT_EQ(code_of("While pwrite", "Input/output error"), errc::io_error);
}

TEST(rocksdb_engine, a_failed_flush_is_told_and_final) {
  rocksdb_machine machine;
  std::atomic<int> told = 0;
  rocksdb_options options;
  options.listener.on_background_error = [&](const storage_error& error) {
    EXPECT_EQ(error.code(), errc::io_error);
    ++told;
  };
  auto store = std::make_unique<rocksdb_engine>(machine.path("store"), options);
  const auto batch = store->make_batch();
  batch->put(family::meta, "n", "1");
  store->write(*batch);
  store->flush();
  {
    const file_size_limit limit{200'000};
    batch->clear();
    batch->put(family::meta, "n", "2");
    std::mt19937 random{1};
    for (int i = 0; i < 500; ++i) {
      std::string noise(1000, ' ');
      for (auto& byte : noise)
        byte = static_cast<char>(random());
      batch->put_version("key" + std::to_string(i), 2, noise);
    }
    store->write(*batch);
    EXPECT_THROW(store->flush(), storage_error);
    EXPECT_GE(told, 1);
  }
  EXPECT_EQ(store->durable("n"), "1");
  EXPECT_THROW(store->write(*batch), storage_error);
  EXPECT_THROW(store->flush(), storage_error);
  store.reset();
  EXPECT_EQ(machine.open("store")->durable("n"), "1");
}

TEST(rocksdb_engine, what_it_has_flushed_by_itself_is_durable) {
  const rocksdb_machine machine;
  rocksdb_engine store{machine.path("store"), {.write_buffer_bytes = 1 << 20}};
  auto batch = store.make_batch();
  batch->put(family::meta, "n", std::string(1000, 'v'));
  // Writes wait for flushes long before their number is reached.
  for (int written = 0; written < 100'000 && !store.durable("n"); ++written)
    store.write(*batch);
  EXPECT_TRUE(store.durable("n"));
}

TEST(rocksdb_engine, every_flush_covers_all_families) {
  for (const std::size_t buffer_bytes : {600 << 10, 2 << 20}) {
    const rocksdb_machine machine;
    // A flush reports the beginning for each of its families, and later the end for each,
    // unless an earlier flush has taken its memtables.
    std::mutex mutex;
    std::string reports;
    rocksdb_options options{.write_buffer_bytes = buffer_bytes};
    options.listener.on_flush = [&](bool begins) {
      const std::scoped_lock lock{mutex};
      reports += begins ? 'b' : 'e';
    };
    {
      rocksdb_engine store{machine.path("store"), options};
      auto write = [&, revision = 1](std::size_t value_bytes) mutable {
        const auto batch = store.make_batch();
        batch->put_version("k", ++revision, std::string(value_bytes, 'v'));
        store.write(*batch);
      };
      for (int i = 0; i < 30; ++i) // automatic flushes
        write(buffer_bytes / 8);
      std::atomic<bool> done = false;
      const std::jthread keeper{[&] {
        for (int i = 0; i < 8; ++i)
          i % 4 == 0 ? store.compact(true) : store.flush();
        done = true;
      }};
      for (; !done; std::this_thread::sleep_for(std::chrono::milliseconds{5}))
        write(10);
    }
    EXPECT_THAT(reports, testing::MatchesRegex("((b{7})+(e{7})+){4,}(b{7})*")) << buffer_bytes;
  }
}

TEST(rocksdb_engine, compactions_can_be_cancelled) {
  rocksdb_machine machine;
  const auto store = machine.open("store");
  const auto batch = store->make_batch();
  batch->put_version("a", 2, "v");
  store->write(*batch);
  static_cast<rocksdb_engine&>(*store).cancel_compactions();
  store->compact(true);
  std::string value;
  EXPECT_EQ(store->latest().get_version("a", 2, value), read_view::found::yes);
}

} // namespace
} // namespace troupe::storage
