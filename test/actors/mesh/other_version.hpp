#pragma once

#include <troupe/mesh.hpp>

namespace troupe::test {

/// Hosts the singleton "bank", whose messages have changed their fields.
void host_other_version_of_bank(const mesh& host);

} // namespace troupe::test
