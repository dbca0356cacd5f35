#pragma once

#include "apps/troupe/flags/settings.hpp"

namespace troupe::options {

/// Returns `given` without the empty and zero values by which etcd selects a default.
settings with_defaults(settings given);

} // namespace troupe::options
