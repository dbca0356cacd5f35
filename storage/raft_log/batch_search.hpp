#pragma once

#include "storage/fs/file_system.hpp"
#include "storage/raft_log/raft_log_record.hpp"

#include <cstdint>
#include <optional>
#include <vector>

namespace troupe::storage {

/// The records of one batch that pass their checksums. The batch itself may be damaged.
struct batch_remains {
  std::uint64_t offset = 0;
  /// The first block at which the next batch can start.
  std::uint64_t end = 0;
  batch_number number;
  std::optional<batch_frame> frame;
  std::vector<entry> entries;
  std::optional<hard_state> state;

  /// A lower bound of the log's last entry after the batch; exact if there is a frame.
  entry_id last() const {
    if (frame)
      return frame->last;
    return entries.empty() ? entry_id{} : entries.back().id;
  }
};

/// Returns the first batch of a segment that starts in [from, to), has a number above `after`, and
/// whose first or second record is readable. @pre `from` is a multiple of the block size.
/// @throws storage_error if the file cannot be read.
std::optional<batch_remains> find_batch(const file& segment, const record_stamp& stamp,
                                        batch_number after, std::uint64_t from,
                                        std::uint64_t to = UINT64_MAX);

} // namespace troupe::storage
