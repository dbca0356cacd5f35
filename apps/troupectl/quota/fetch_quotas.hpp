#pragma once

#include "apps/troupectl/connection/client.hpp"
#include "messages/proto/keys.pb.h"

#include <chrono>

namespace troupe::ctl {

/// Returns the quotas that the user may see; none if the server lacks or denies the call. It waits
/// up to `patience` for figures and states that include all earlier writes. @throws call_failed
troupepb::ListQuotasResponse fetch_quotas(client& server,
                                          std::chrono::seconds patience = std::chrono::seconds{5});

} // namespace troupe::ctl
