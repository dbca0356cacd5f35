#pragma once

#include "apps/troupectl/command.hpp"
#include "messages/proto/keys.pb.h"

#include <vector>

namespace troupe::ctl {

std::vector<command> quota_commands();

/// Prints a table to `out`, and advice on the fullest folders to standard error.
void print_quota_usage(context& it,
                       const google::protobuf::RepeatedPtrField<troupepb::QuotaUsage>& folders,
                       std::ostream& out);

} // namespace troupe::ctl
