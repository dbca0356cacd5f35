#include "test/storage/random_rocksdb.hpp"

#include <cerrno>
#include <fstream>
#include <rocksdb/compaction_filter.h>
#include <rocksdb/db.h>
#include <rocksdb/file_system.h>
#include <rocksdb/listener.h>
#include <system_error>
#include <thread>

namespace troupe::storage {
namespace {

class counting_listener final : public rocksdb::EventListener {
public:
  counting_listener(rocksdb_counters& counters, deep_bug bug) : counters_(counters), bug_(bug) {}

  // Unlike OnCompactionCompleted, it is also called for CompactFiles.
  void OnSubcompactionCompleted(const rocksdb::SubcompactionJobInfo& info) override {
    if (info.cf_name == name(family::data))
      ++counters_.compactions_into_level.at(info.output_level);
  }

  void OnBlobFileCreated(const rocksdb::BlobFileCreationInfo& info) override {
    const bool collects = info.reason == rocksdb::BlobFileCreationReason::kCompaction;
    ++(collects ? counters_.blob_files_rewritten : counters_.blob_files_flushed);
    if (collects && bug_ == deep_bug::blob_collection)
      std::fstream{info.file_path}.seekp(70) << "damage";
  }

  void OnBlobFileDeleted(const rocksdb::BlobFileDeletionInfo& /*info*/) override {
    ++counters_.blob_files_deleted;
  }

private:
  rocksdb_counters& counters_;
  deep_bug bug_;
};

class lossy_last_level final : public rocksdb::CompactionFilter {
public:
  const char* Name() const override {
    return "LossyLastLevel";
  }

  bool Filter(int level, const rocksdb::Slice& /*key*/, const rocksdb::Slice& value,
              std::string* /*new_value*/, bool* /*value_changed*/) const override {
    return level >= 5 && value.size() % 8 == 0;
  }
};

} // namespace

struct random_rocksdb::faults {
  std::atomic<int> countdown = 0;
  std::atomic<bool> is_io_error = false;
  /// The default value stands for all threads.
  std::atomic<std::thread::id> thread;
};

class random_rocksdb::faulty_file final : public rocksdb::FSRandomAccessFileOwnerWrapper {
public:
  faulty_file(std::unique_ptr<rocksdb::FSRandomAccessFile> file, random_rocksdb& owner)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), owner_(owner) {}

  rocksdb::IOStatus Read(std::uint64_t offset, std::size_t bytes, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* debug) const override {
    auto status = target()->Read(offset, bytes, options, result, scratch, debug);
    auto& planned = *owner_.faults_;
    const std::thread::id thread = planned.thread;
    if (result->empty() || (thread != std::thread::id{} && thread != std::this_thread::get_id())
        || --planned.countdown != 0)
      return status;
    ++owner_.counters_.read_faults;
    if (planned.is_io_error)
      return rocksdb::IOStatus::IOError("While pread", std::generic_category().message(EIO));
    scratch[result->size() / 2] ^= 0x10;
    return status;
  }

private:
  random_rocksdb& owner_;
};

class random_rocksdb::faulty_files final : public rocksdb::FileSystemWrapper {
public:
  faulty_files(const std::shared_ptr<rocksdb::FileSystem>& files, random_rocksdb& owner)
      : FileSystemWrapper(files), owner_(owner) {}

  const char* Name() const override {
    return "FaultyFiles";
  }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* debug) override {
    auto status = target()->NewRandomAccessFile(path, options, file, debug);
    if (status.ok())
      *file = std::make_unique<faulty_file>(std::move(*file), owner_);
    return status;
  }

private:
  random_rocksdb& owner_;
};

random_rocksdb::random_rocksdb(rocksdb_counters& counters, deep_bug bug)
    : counters_(counters), bug_(bug), faults_(std::make_unique<faults>()) {}

random_rocksdb::~random_rocksdb() = default;

rocksdb_options random_rocksdb::draw(std::mt19937_64& random) {
  rocksdb_options options{.memory_bytes = std::size_t{2} << (20 + random() % 5),
                          .write_buffer_bytes = std::size_t{128} << (10 + random() % 5),
                          .background_jobs = 2 + static_cast<int>(random() % 3),
                          .skiplist_memtable = random() % 5 == 0,
                          .manifest_bytes = std::uint64_t{4} << (10 + random() % 11),
                          .yields_to_writes = random() % 4 == 0};
  // Only the common limit may seal memtables: the engine's markers depend on that.
  const std::size_t arena_bytes = options.write_buffer_bytes / 32;
  const std::uint64_t file_bytes = std::uint64_t{2} << (10 + random() % 7);
  const std::uint64_t blob_bytes = std::uint64_t{64} << (2 * (random() % 4));
  const auto level_ratio = static_cast<double>(2 + random() % 3);
  const auto l0_files = static_cast<int>(2 + random() % 7);
  options.adjust = [=, this](rocksdb::DBOptions& database, auto& families) {
    database.listeners.push_back(std::make_shared<counting_listener>(counters_, bug_));
    const auto files = std::make_shared<faulty_files>(database.env->GetFileSystem(), *this);
    database.env = environments_.emplace_back(rocksdb::NewCompositeEnv(files)).get();
    for (auto& [family_name, each] : families) {
      each.arena_block_size = arena_bytes;
      each.target_file_size_base = file_bytes;
      each.max_bytes_for_level_base = 2 * file_bytes;
      each.max_bytes_for_level_multiplier = level_ratio;
      each.level0_file_num_compaction_trigger = l0_files;
      each.min_blob_size = blob_bytes;
      each.blob_file_size = 16 * file_bytes;
      static const lossy_last_level lossy;
      if (bug_ == deep_bug::last_level && family_name == name(family::data))
        each.compaction_filter = &lossy;
    }
  };
  return options;
}

void random_rocksdb::fail_read(int nth, threads where) {
  faults_->countdown = 0;
  faults_->thread = where == threads::all ? std::thread::id{} : std::this_thread::get_id();
  faults_->is_io_error = nth % 2 == 1;
  faults_->countdown = nth;
}

} // namespace troupe::storage
