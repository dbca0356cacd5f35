#pragma once

namespace troupe::dial {

/// Lets gRPC resolve single-label host names if resolv.conf has `search .`, as systemd-resolved
/// writes it. c-ares 1.18 appends that domain to such a name and rejects the result.
///
/// Sets RES_OPTIONS unless it is set, so only a program's main() may call this, before it starts a
/// thread. gRPC's native resolver is no alternative: one slow lookup blocks all other endpoints.
void work_around_root_search_domain();

} // namespace troupe::dial
