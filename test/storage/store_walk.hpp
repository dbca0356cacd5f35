#pragma once

#include "test/storage/engine_machine.hpp"
#include "test/storage/random_rocksdb.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace troupe::mvcc {

/// A random history of writes, reads, compactions, crashes, checkpoints, backups and read errors.
struct walk_plan {
  storage::engine_kind kind = storage::engine_kind::rocksdb;
  /// Decides the workload and the options of the store and of RocksDB.
  std::uint64_t seed = 1;
  /// The seed and a step's number decide what the step does, so any of them can be left out.
  std::vector<std::uint64_t> steps;
  storage::deep_bug bug = storage::deep_bug::none;
};

struct walk_failure {
  std::uint64_t step = 0;
  std::string what;
};

/// Runs the history on a store and on `store_model`, and returns their first difference. RocksDB's
/// background threads are not deterministic, so a failure may need several runs to repeat.
std::optional<walk_failure> run_walk(const walk_plan& plan, storage::rocksdb_counters& counters);

} // namespace troupe::mvcc
