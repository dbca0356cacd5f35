#pragma once

#include "apps/troupectl/command.hpp"
#include "storage/etcd/export_snapshot.hpp"

namespace troupe::ctl {

inline constexpr flag drop_v2_flag{"drop-v2", flag_kind::boolean, "false",
                                   "Leave out the keys of the v2 API, instead of refusing"};

/// Prints what the etcd snapshot at `path` holds, how to restore it, and warnings.
void print_conversion(context& it, const etcd::export_report& report, const std::string& path);

} // namespace troupe::ctl
