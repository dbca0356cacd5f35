#pragma once

#include "apps/troupectl/backup/zstd_frame.hpp"
#include "apps/troupectl/target/backup_target.hpp"

/// The compressed and checksummed container of the unencrypted files in a continuous backup.
namespace troupe::ctl {

/// A file of the backup is missing or corrupt. Unlike after a target_error, a retry does not help.
class backup_damaged : public command_failed {
public:
  explicit backup_damaged(const std::string& text) : command_failed(exit_error, text) {}
};

backup_damaged missing_file_error(const std::string& name);
backup_damaged corrupt_file_error(const std::string& name, const std::string& problem);
backup_refused newer_format_error(const std::string& name);

/// The containers are alike. A file has the lowest format whose readers may use it.
enum class packed_format : char {
  original = 1,
  /// The backup may have encrypted and merged files.
  extended = 2,
};

/// The most that one request reads of a file.
inline constexpr std::size_t read_step_bytes = std::size_t{8} << 20;

/// Like `backup_target::read`, but throws backup_damaged if the file is missing.
std::string read_required(backup_target& from, const std::string& name, std::uint64_t offset,
                          std::size_t max_bytes);

/// Encodes the file `name`.
void pack_stream(const std::string& name, const piece_source& next, const byte_sink& out,
                 packed_format format = packed_format::original);

std::string pack_bytes(const std::string& name, std::string_view content,
                       packed_format format = packed_format::original);

/// Passes a file's content to `out` in pieces. The content is verified only once this returns.
/// @throws backup_damaged, backup_refused, target_error
void unpack_file(backup_target& from, const std::string& name, const byte_sink& out);

/// Reverts `pack_bytes`. @throws backup_damaged, backup_refused
std::string unpack_bytes(const std::string& name, std::string_view packed);

} // namespace troupe::ctl
