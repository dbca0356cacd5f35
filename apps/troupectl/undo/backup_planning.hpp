#pragma once

#include "apps/troupectl/undo/undo_planner.hpp"

namespace troupe::ctl {

/// Plans an undo with the earlier state from the continuous backup at --from. Refuses a backup of
/// another cluster, unless --accept-cluster names it.
void plan_from_backup(context& it, const std::vector<paged_range>& ranges, undo_planner& planner);

} // namespace troupe::ctl
