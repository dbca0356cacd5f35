#pragma once

#include "apps/troupectl/backup/packed_file.hpp"
#include "apps/troupectl/encryption/age_keys.hpp"

/// The encrypted files of a continuous backup: age files with one more stanza, which needs no key
/// to read (storage/format.md). Reads throw backup_damaged, and backup_refused for a newer format
/// or if no identity matches.
namespace troupe::ctl {

/// Returns the file `name`, with `metadata` in clear and `content` encrypted.
std::string encrypt_segment(const std::string& name, std::string_view metadata,
                            std::string_view content, const std::vector<age::recipient>& to);

/// Verifies the checksum of a result of `encrypt_segment`, and returns its metadata.
std::string segment_metadata(const std::string& name, std::string_view file);

std::string decrypt_segment(const std::string& name, std::string_view file,
                            const std::vector<age::identity>& identities);

void encrypt_base(const std::string& name, const piece_source& next,
                  const std::vector<age::recipient>& to, const byte_sink& out);

/// Verifies the header of a result of `encrypt_base`, and returns its recipients as text.
std::vector<std::string> base_recipients(backup_target& from, const std::string& name);

/// Passes the content to `out` in pieces. It is known to be complete only once this returns.
void decrypt_base(backup_target& from, const std::string& name,
                  const std::vector<age::identity>& identities, const byte_sink& out);

} // namespace troupe::ctl
