#pragma once

#include "apps/troupectl/target/backup_target.hpp"

namespace troupe::ctl {

/// Replaces a leading "~/", which a shell leaves alone in `--flag=~/dir`, by $HOME.
/// @throws command_failed for "~user", or without $HOME.
std::string expand_home(const std::string& path);

/// Stores files with mode 0600 below `path`. The first write makes the directory and removes the
/// partial files of killed writers. If the directory vanishes after a read or write, as an
/// unmounted volume does, operations fail until it is back. Root gives new files the owner of the
/// existing ones.
std::unique_ptr<backup_target> open_directory_target(const std::string& path);

} // namespace troupe::ctl
