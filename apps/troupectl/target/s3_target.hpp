#pragma once

#include "apps/troupectl/target/backup_target.hpp"
#include "apps/troupectl/target/s3_settings.hpp"

namespace troupe::ctl {

/// Stores each file as an S3 object. Refuses to write to a server that ignores If-None-Match.
std::unique_ptr<backup_target> open_s3_target(s3_settings settings, std::function<bool()> canceled);

} // namespace troupe::ctl
