#pragma once

#include "apps/troupectl/command.hpp"

/// etcdutl's commands that work on a backup or on the store of a stopped member.
namespace troupe::ctl {

int offline_defrag(context& it);
int offline_hashkv(context& it);

} // namespace troupe::ctl
