#pragma once

#include "apps/troupe/flag_table.hpp"

#include <span>

namespace troupe::options {

/// The flags that etcd has deprecated or removed: the last of `flag_sections`.
std::span<const flag> deprecated_flags();

} // namespace troupe::options
