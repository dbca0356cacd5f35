#pragma once

#include "apps/troupectl/transfer/range_pages.hpp"
#include "messages/proto/keys.pb.h"

#include <cstdint>
#include <functional>
#include <string>

namespace troupe::ctl {

/// Passes on the entries of `keys` from revision `first` to `last` (0: the current one), oldest
/// first. A revision may come in several parts. Returns the last page, whose header has the last
/// revision, with the `previous_revision` of the first page.
/// @param needs_authors fails unless the user may see them.
/// @throws command_failed, call_failed
troupepb::LogResponse for_each_log_entry(client& server, const paged_range& keys,
                                         std::int64_t first, std::int64_t last, bool needs_authors,
                                         const std::function<void(troupepb::LogEntry&)>& visit);

/// Whether `who` is the author's name, its address, or both as NAME@ADDRESS.
bool is_by(const troupepb::Author& author, const std::string& who);

} // namespace troupe::ctl
