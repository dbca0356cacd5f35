#pragma once

#include "apps/troupectl/target/backup_target.hpp"
#include "apps/troupectl/target/s3_settings.hpp"

namespace troupe::ctl {

/// Stores each file as an S3 object. Refuses to write to a server that ignores If-None-Match.
std::unique_ptr<backup_target> open_s3_target(s3_settings settings, std::function<bool()> canceled);

/// Counts the failed S3 requests that the process has retried. A retry hides an outage from the
/// caller for minutes, so metrics must add these. Thread-safe.
std::uint64_t s3_retried_attempts();

} // namespace troupe::ctl
