#pragma once

#include "messages/auth.hpp"
#include "messages/ids.hpp"
#include "messages/proto/auth_record.pb.h"

namespace troupe::apply {

/// Writes the audit record of an auth command that was applied at `index`. Every member logs it,
/// and logs it again when it replays the entry after a restart. Logins are logged at debug level.
void log_auth_change(const record::AuthCommand& command, const caller& sender, log_index index);

} // namespace troupe::apply
