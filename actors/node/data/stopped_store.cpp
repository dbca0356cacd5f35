#include "actors/node/data/stopped_store.hpp"

#include "actors/node/data/data_directory.hpp"
#include "actors/node/data/etcd_files.hpp"
#include "actors/node/data/file_owner.hpp"
#include "actors/node/data/installation.hpp"
#include "actors/node/data/log_directory.hpp"
#include "actors/node/data/log_recovery.hpp"
#include "actors/node/data/quarantine.hpp"
#include "storage/engine/rocksdb_engine.hpp"
#include "storage/storage_error.hpp"

#include <utility>

namespace troupe {

stopped_store::stopped_store(const std::filesystem::path& data_dir)
    : root_(absolute_path(data_dir)) {
  const std::filesystem::path root = root_;
  const auto directory = data_directory::existing(files_, root.string());
  if (!std::filesystem::exists(root / "state/CURRENT") || !directory.identity()) {
    refuse_etcd_data(root);
    throw storage::storage_error{errc::data_foreign, root.string() + " holds no member's data"};
  }
  // A separate --wal-dir may not be mounted here. RocksDB has a lock of its own.
  if (const auto log = directory.log_path(); log_owner(files_, log))
    lock_ = files_.lock_directory(log);
  const auto record = quarantine{files_, root.string()}.read();
  if ((record && record->active) || installation{files_, root.string()}.decided())
    throw storage::storage_error{errc::data_outdated,
                                 root.string()
                                   + ": the store is due to be replaced with the leader's; start "
                                     "the member first"};
  owner_.directory = directory.state_path();
  engine_ = std::make_unique<storage::rocksdb_engine>(owner_.directory, storage::rocksdb_options{});
  store_ = std::make_unique<mvcc::store>(*engine_, mvcc::store_options{});
}

void stopped_store::defragment() {
  store_->defragment();
  if (!std::exchange(lock_, nullptr))
    return;
  const auto directory = data_directory::existing(files_, root_);
  const auto identity = directory.identity().value_or(data_identity{});
  const auto flushed = store_->flushed();
  const owner_keeper log_owner{directory.log_path()};
  const auto log = recover_log(files_, root_,
                               {.cluster = identity.cluster,
                                .member = identity.member,
                                .return_entries = false,
                                .held = flushed})
                     .found.log;
  if (log->term_of(flushed.index) != flushed.term)
    return;
  log->begin_erasure();
  log->release(flushed);
}

stopped_store::owner_keeper::~owner_keeper() {
  give_to_owner(directory);
}

} // namespace troupe
