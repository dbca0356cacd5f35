#include "actors/client/dial/search_domain.hpp"

#include <cstdlib>
#include <resolv.h>
#include <string_view>

namespace troupe::dial {

void work_around_root_search_domain() {
  struct __res_state resolver = {};
  if (res_ninit(&resolver) != 0)
    return;
  const bool only_root = resolver.dnsrch[0] != nullptr && resolver.dnsrch[1] == nullptr
                         && std::string_view{resolver.dnsrch[0]} == ".";
  res_nclose(&resolver);
  // Tries each name as it is first. Without another search domain, that changes no answer.
  if (only_root)
    setenv("RES_OPTIONS", "ndots:0", 0);
}

} // namespace troupe::dial
