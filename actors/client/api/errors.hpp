#pragma once

#include "actors/client/transport/call_status.hpp"
#include "actors/client/wire/messages.hpp"

#include <troupe/error.hpp>

namespace troupe::clients {

/// Returns the public error for a failed call.
kv::error error_of(const call_status& status);

/// The same for a read, subscription or wait, which has no outcome to be in doubt about.
kv::error read_error_of(call_status status);

kv::error lease_not_renewed();

/// Returns the public error for the response with which a server canceled a watch.
kv::error error_of(const wire::watch_response& canceled);

} // namespace troupe::clients
