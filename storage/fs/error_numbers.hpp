#pragma once

#include "messages/errc.hpp"

#include <array>
#include <cerrno>
#include <utility>

namespace troupe::storage {

/// What a failed read or write says about the disk, for Troupe's own files and for RocksDB's.
inline constexpr auto disk_errors = std::to_array<std::pair<int, errc>>({
  {ENOSPC, errc::disk_full},
  {EDQUOT, errc::disk_full}, // the volume's quota
  {EIO, errc::data_damaged},
  {ENODATA, errc::data_damaged}, // a medium error in a direct read
  {EILSEQ, errc::data_damaged},  // the device's integrity check
  {EBADMSG, errc::data_damaged}, // the file system's checksum
  {EUCLEAN, errc::data_damaged}, // the file system's structure
});

/// Returns the meaning of an errno. Only the read of an existing file proves damage.
constexpr errc meaning_of(int error, bool is_read = false) {
  for (const auto& [number, meaning] : disk_errors)
    if (number == error && (is_read || meaning != errc::data_damaged))
      return meaning;
  return errc::io_error;
}

} // namespace troupe::storage
