#pragma once

#include "apps/troupectl/target/s3_settings.hpp"

namespace troupe::ctl {

/// Returns the keys of a profile in an AWS shared credentials file, from `read_text_file`. Pure.
/// @throws std::runtime_error, whose text has no value from the file.
s3_credentials parse_credentials_file(const std::string& text, const std::string& profile);

} // namespace troupe::ctl
