#include "apps/troupectl/target/backup_target.hpp"

#include "apps/troupectl/target/directory_target.hpp"
#include "apps/troupectl/target/s3_target.hpp"

#include <cstdlib>

namespace troupe::ctl {

std::unique_ptr<backup_target> open_target(const std::string& location,
                                           std::function<bool()> canceled) {
  if (is_s3_location(location))
    return open_s3_target(
      parse_s3_settings(location, [](const char* name) { return std::getenv(name); }),
      std::move(canceled));
  // The text omits the location, because a URL may contain a password.
  require_usage(!location.empty() && !location.starts_with("s3:") && !location.contains("://"),
                "the backup location must be a directory or s3://BUCKET/PREFIX");
  return open_directory_target(location);
}

} // namespace troupe::ctl
