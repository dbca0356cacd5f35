#pragma once

#include "messages/proto/keys.pb.h"
#include "storage/auth/auth_state.hpp"

#include <string_view>

namespace troupe::quota {

/// Returns the quotas and folders of a report in which the caller may read or write a key, with
/// advice. It keeps the first `most` of those folders that overlap `prefix`.
troupepb::ListQuotasResponse visible_part(const troupepb::ListQuotasResponse& report,
                                          const auth::permissions& granted, int most,
                                          std::string_view prefix = {});

} // namespace troupe::quota
