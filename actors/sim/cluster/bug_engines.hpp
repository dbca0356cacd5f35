#pragma once

#include "actors/sim/cluster/planted_bugs.hpp"
#include "storage/engine/memory_engine.hpp"
#include "storage/engine/memory_state_files.hpp"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>

namespace troupe::sim {

/// An engine on a simulated machine, as the machine sees it.
class crashable_engine : public storage::memory_engine {
public:
  using memory_engine::memory_engine;

  /// See memory_engine: goes back to the flush point that lies `back` before the last, or to the
  /// oldest there is.
  virtual void crash(std::size_t back) {
    memory_engine::crash(std::min(back, flush_points() - 1));
  }

  virtual void flush_silently() {
    memory_engine::flush_silently();
  }
};

std::unique_ptr<crashable_engine> open_engine(storage::memory_disk& disk,
                                              const std::string& directory, planted_bug bug,
                                              std::uint64_t seed);

/// The stores on `disk` as files, for their way between members.
std::shared_ptr<storage::state_files> state_files_of(planted_bug bug, storage::memory_disk& stores,
                                                     storage::file_system& incoming);

} // namespace troupe::sim
