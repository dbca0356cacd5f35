#pragma once

#include "messages/snapshot.hpp"
#include "storage/fs/file_system.hpp"

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::storage {

/// A state that comes from another member, file by file, in a directory beside the own one. It has
/// no effect before it is installed. Everything throws storage_error if the disk fails.
class incoming_state {
public:
  /// Makes the directory, with mode 0700; what an earlier process left in it is removed.
  /// @param on_demand does that only when the first transfer begins.
  incoming_state(file_system& files, std::string directory, bool on_demand = false);

  /// From now on these files are expected. Those of `kept` are there already, from before; whatever
  /// else there is goes.
  void begin(std::vector<snapshot_file> expected, const std::set<std::uint32_t>& kept);

  /// On disk at the latest when the file is checked: pieces that follow each other are written
  /// together, since each write is a sync, which others on the same disk wait for too. @pre the
  /// piece lies within the file.
  void write(std::uint32_t file, std::uint64_t offset, std::string_view bytes);

  /// Whether this file has the length and the checksum that were announced, read from the disk.
  bool check(std::uint32_t file);

  /// The names are on disk too: the directory is whole. @pre every file has been checked.
  void seal();

private:
  struct open_file {
    std::unique_ptr<file> content;
    /// What is not written yet, and where it goes.
    std::uint64_t offset = 0;
    std::string pending;
  };

  open_file& open(std::uint32_t number);
  static void flush(open_file& what);
  std::string path(const std::string& name) const {
    return directory_ + "/" + name;
  }

  file_system& files_;
  const std::string directory_;
  const bool on_demand_;
  bool created_ = false;
  std::vector<snapshot_file> expected_;
  std::map<std::uint32_t, open_file> open_;
};

/// CRC-32C of all that a file holds.
std::uint32_t checksum_of(const file& content);

} // namespace troupe::storage
