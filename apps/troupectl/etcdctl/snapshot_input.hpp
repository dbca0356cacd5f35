#pragma once

#include "apps/troupectl/transfer/restoring.hpp"

#include <filesystem>
#include <functional>

namespace troupe::ctl {

/// Calls `read` with the snapshot `path`. If that is an age file, passes a copy without a name
/// instead, decrypted with the keys of --identity.
/// @param place is called only for an age file, and returns a path on the copy's file system.
/// @throws command_failed, restore_canceled, and the errors of `rethrow_restore_error`.
void with_plain_snapshot(const context& it, const std::string& path, restore_progress& shown,
                         const std::function<std::filesystem::path()>& place,
                         const std::function<void(const std::string&)>& read);

} // namespace troupe::ctl
