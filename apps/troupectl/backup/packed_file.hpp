#pragma once

#include "apps/troupectl/target/backup_target.hpp"

/// The compressed and checksummed container of every file in a continuous backup.
namespace troupe::ctl {

/// A file of the backup is missing or corrupt. Unlike after a target_error, a retry does not help.
class backup_damaged : public command_failed {
public:
  explicit backup_damaged(const std::string& text) : command_failed(exit_error, text) {}
};

/// The backup belongs to another cluster, or has a newer format.
class backup_refused : public command_failed {
public:
  explicit backup_refused(const std::string& text) : command_failed(exit_error, text) {}
};

using byte_sink = std::function<void(std::string_view bytes)>;

/// Encodes the file `name`. `next` returns its content in pieces, and then an empty one.
void pack_stream(const std::string& name, const std::function<std::string_view()>& next,
                 const byte_sink& out);

std::string pack_bytes(const std::string& name, std::string_view content);

/// Passes a file's content to `out` in pieces. The content is verified only once this returns.
/// @throws backup_damaged, backup_refused, target_error
void unpack_file(backup_target& from, const std::string& name, const byte_sink& out);

} // namespace troupe::ctl
