#pragma once

#include "storage/fs/file_system.hpp"

#include <cstddef>
#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace troupe::storage {

/// Whether the directory has such a name.
bool holds_name(const file_system& files, const std::string& directory, std::string_view name);

/// Makes or replaces a file; durable when it returns. After a crash before that the file is as it
/// was, or whole. Beside it the name with ".new" is ours.
void write_whole_file(file_system& files, const std::string& directory, const std::string& name,
                      std::span<const std::byte> bytes);

/// The same with a CRC-32C in front, for content that must be right or not be taken.
void write_checked_file(file_system& files, const std::string& directory, const std::string& name,
                        std::string_view content);

/// Returns the bytes that `write_checked_file` writes.
std::string with_checksum(std::string_view content);

/// What was written so. @returns empty if there is no such file. @throws storage_error
/// data_damaged.
std::optional<std::string> read_checked_file(file_system& files, const std::string& directory,
                                             const std::string& name);

/// As `read_checked_file`, but a damaged file counts as missing.
std::optional<std::string> read_intact_file(file_system& files, const std::string& directory,
                                            const std::string& name);

/// Removes a file if it exists. The removal is durable on return.
void remove_whole_file(file_system& files, const std::string& directory, const std::string& name);

/// Copies a file to a new name. The content is durable on return; the caller syncs the directory.
void copy_file(file_system& files, const std::string& from, const std::string& to);
void copy_file(file_system& files, const file& source, const std::string& to);

} // namespace troupe::storage
