#pragma once

#include <string>
#include <vector>

namespace troupe::peer {

/// Returns all names of an IP address, without final dots. As in Go, they come from /etc/hosts or
/// from DNS, whichever is the first in nsswitch.conf to know the address. Blocks.
std::vector<std::string> names_of_address(const std::string& address);

} // namespace troupe::peer
