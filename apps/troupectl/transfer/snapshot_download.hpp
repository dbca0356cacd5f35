#pragma once

#include "apps/troupectl/command.hpp"

#include <functional>
#include <string>
#include <string_view>

namespace troupe::ctl {

using snapshot_sink = std::function<void(std::string_view bytes)>;

/// Requests a snapshot on a new Maintenance.Snapshot stream, passes it to `write` in pieces, and
/// verifies its SHA-256. Shows progress.
/// @returns the server's storage version, which may be empty.
/// @throws call_failed; command_failed if the hash is missing or wrong.
std::string download_snapshot(context& it, stream& parts, const snapshot_sink& write,
                              bool troupe_format = false);

/// Downloads a snapshot into a file with mode 0600, in place. Troupe sends its own format
/// whatever its --snapshot-format. @throws as `download_snapshot`, and std::system_error.
void save_snapshot(context& it, client& from, const std::string& path);

} // namespace troupe::ctl
