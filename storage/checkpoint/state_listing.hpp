#pragma once

#include "storage/checkpoint/state_files.hpp"
#include "storage/fs/stored_file.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace troupe::storage {

/// Finds out what the files of a checkpoint are: names, lengths, and checksums, for which each has
/// to be read. That takes minutes where the state is large, so it goes piece by piece, and whoever
/// does it hears in between that it is to end. Everything throws storage_error.
class state_listing {
public:
  /// @param from outlives this.
  /// @param recorded files that have a checksum here are not read. So their checksums are those of
  /// the files as they were written, and a receiver rejects a damaged one.
  state_listing(state_files& from, std::string checkpoint,
                const std::vector<stored_file>& recorded = {});

  /// Reads `bytes` more, or to the end. @returns whether everything has been read.
  bool advance(std::uint64_t bytes);

  /// @pre everything has been read.
  const std::vector<snapshot_file>& files() const {
    return files_;
  }

private:
  state_files& from_;
  const std::string checkpoint_;
  std::vector<snapshot_file> files_;
  std::map<std::string, std::uint32_t> recorded_;
  /// The file that is being read, and how much of it has been.
  std::size_t file_ = 0;
  std::uint64_t offset_ = 0;
};

} // namespace troupe::storage
