#pragma once

#include "apps/troupectl/command.hpp"
#include "messages/proto/keys.pb.h"

#include <vector>

namespace troupe::ctl {

std::vector<command> quota_commands();

void print_quota_usage(context& it,
                       const google::protobuf::RepeatedPtrField<troupepb::QuotaUsage>& folders);

} // namespace troupe::ctl
