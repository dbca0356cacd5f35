#pragma once

#include "apps/troupectl/repair/member_files.hpp"
#include "messages/proto/rpc.pb.h"
#include "storage/fs/temporary_directory.hpp"
#include "storage/fs/temporary_file.hpp"
#include "storage/mvcc/store.hpp"
#include "storage/repair/log_salvage.hpp"
#include "storage/repair/state_merger.hpp"

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace troupe::ctl {

/// Rebuilds the newest state that the directories of stopped members hold between them, in a
/// temporary store. It merges their stores, and replays their Raft logs up to the first hole.
class salvage_run {
public:
  /// @param poll called often; may throw to cancel.
  /// @throws command_failed, std::runtime_error
  salvage_run(const std::vector<std::string>& directories, std::function<void()> poll);

  /// Writes a snapshot whose history counts as compacted.
  void save(temporary_file& file) const;

  std::int64_t revision() const {
    return store_->revision();
  }

  /// What the result lacks, one sentence each. Empty if it is complete.
  const std::vector<std::string>& shortfalls() const {
    return shortfalls_;
  }

  /// The unconditional puts after a hole in the log, by key, as lines for `import`.
  const std::map<std::string, std::string>& unapplied() const {
    return unapplied_;
  }

private:
  struct source {
    std::unique_ptr<storage::engine> engine;
    mvcc::state_copy copy;
    /// It has a manifest that was rebuilt from the table files.
    bool is_rebuilt = false;
  };

  void add_store(member_files& member);
  storage::salvaged_log read_log(member_files& member, log_index applied);
  void check_same_cluster(const std::vector<storage::salvaged_log>& logs);
  void check_coverage();
  log_index reach_of(const source& base) const;
  std::vector<mvcc::merge_gap> merge(const source& base);
  void merge_best();
  void replay();
  void keep_unapplied(const etcdserverpb::PutRequest& put);
  void keep_unapplied(const etcdserverpb::DeleteRangeRequest& deletion);
  void keep_unapplied(const etcdserverpb::TxnRequest& txn);

  const std::function<void()> poll_;
  const temporary_directory scratch_;
  std::list<member_files> members_;
  std::list<source> sources_;
  storage::salvaged_log log_;
  /// The members whose logs are readable at their ends; 0 for one that has no name.
  std::multiset<member_id> logged_;
  std::unique_ptr<storage::engine> engine_;
  std::unique_ptr<mvcc::store> store_;
  std::vector<std::string> shortfalls_;
  std::map<std::string, std::string> unapplied_;
};

} // namespace troupe::ctl
