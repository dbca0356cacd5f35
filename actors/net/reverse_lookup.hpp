#pragma once

#include <string>
#include <vector>

namespace troupe::peer {

/// Returns the first name of an IP address without its final dot, or nothing. Blocks.
std::vector<std::string> first_name_of_address(const std::string& address);

/// Returns all names of an address from the source of its `first` name: as in Go, either /etc/hosts
/// or DNS. Blocks.
std::vector<std::string> all_names_of_address(const std::string& address, const std::string& first);

} // namespace troupe::peer
