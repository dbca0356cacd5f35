#pragma once

#include "apps/troupectl/command.hpp"
#include "storage/etcd/export_snapshot.hpp"

namespace troupe::ctl {

/// Prints what the etcd snapshot at `path` holds, how to restore it, and warnings.
void print_conversion(context& it, const etcd::export_report& report, const std::string& path);

} // namespace troupe::ctl
